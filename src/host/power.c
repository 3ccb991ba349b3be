// SPDX-License-Identifier: ISC
#include <netinet/ether.h>
#include <stdio.h>
#include <string.h>

#include "base/name.h"
#include "host/facts.h"
#include "host/host_read.h"

#define SUPPLIES "/sys/class/power_supply"

/* The voltage only weighs one battery against another, so it need not be exact. */
enum { BATTERY_UNKNOWN = 255, ENTRY_MAX = 192, NOMINAL_VOLTS = 11, MINUTES_MAX = 6000 };

static bool word_is(const char *root, const char *directory, const char *entry, const char *file,
                    const char *word)
{
    char path[ENTRY_MAX], text[HOST_TEXT_MAX];
    snprintf(path, sizeof(path), "%s/%s/%s", directory, entry, file);
    return host_read(root, path, text) && strcmp(text, word) == 0;
}

static bool number_of(const char *root, const char *directory, const char *entry, const char *file,
                      uint64_t *value)
{
    char path[ENTRY_MAX];
    snprintf(path, sizeof(path), "%s/%s/%s", directory, entry, file);
    return host_read_number(root, path, value);
}

/* The energy in microwatt hours, or the power in microwatts; 0: unknown. A driver gives either that
 * or the charge and the current, and some give a discharge a minus sign. */
static double energy_of(const char *root, const char *entry, const char *in_watts,
                        const char *in_amperes)
{
    const char *files[] = {in_watts, in_amperes};
    for (size_t i = 0; i < 2; i++) {
        char path[ENTRY_MAX], text[HOST_TEXT_MAX];
        uint64_t value;
        snprintf(path, sizeof(path), SUPPLIES "/%s/%s", entry, files[i]);
        if (host_read(root, path, text) && host_number(text + (text[0] == '-'), &value))
            return (double)value * (i == 0 ? 1 : NOMINAL_VOLTS);
    }
    return 0;
}

/* A MacBook's `capacity` is a share of the design capacity, so a worn battery would seem nearly empty
 * when it is full. */
static bool percent_of(const char *root, const char *entry, double now, double full,
                       uint64_t *percent)
{
    if (now <= 0 || full <= 0)
        return number_of(root, SUPPLIES, entry, "capacity", percent) && *percent <= 100;
    *percent = now < full ? (uint64_t)(now * 100 / full) : 100;
    return true;
}

/* With several batteries the fullest one counts, because the machine runs until all are empty.
 * Batteries of devices such as a mouse (scope Device) are ignored. So are USB-C ports if there is an
 * adapter, because some are online while they give power. */
void host_power(const char *root, struct host_power *power)
{
    static const char supplies[] = SUPPLIES;
    struct host_names names;
    bool mains = false, adapter = false, port = false, discharging = false, battery = false;
    double energy = 0, rate = 0, full = 0, design = 0;
    *power = (struct host_power){.battery_percent = BATTERY_UNKNOWN};
    host_list(root, supplies, &names);
    for (uint32_t i = 0; i < names.count; i++) {
        const char *name = names.names[i];
        uint64_t value;
        if (word_is(root, supplies, name, "scope", "Device"))
            continue;
        if (!word_is(root, supplies, name, "type", "Battery")) {
            bool usb = word_is(root, supplies, name, "type", "USB");
            adapter |= word_is(root, supplies, name, "type", "Mains");
            if (number_of(root, supplies, name, "online", &value) && value != 0)
                *(usb ? &port : &mains) = true; /* 2 means a programmable voltage */
            continue;
        }
        battery = true;
        power->has_battery |= !word_is(root, supplies, name, "present", "0");
        double own = energy_of(root, name, "energy_now", "charge_now");
        double own_full = energy_of(root, name, "energy_full", "charge_full");
        energy += own;
        full += own_full;
        design += energy_of(root, name, "energy_full_design", "charge_full_design");
        if (word_is(root, supplies, name, "status", "Discharging")) {
            discharging = true;
            rate += energy_of(root, name, "power_now", "current_now");
        }
        if (percent_of(root, name, own, own_full, &value) &&
            (power->battery_percent == BATTERY_UNKNOWN || value > power->battery_percent))
            power->battery_percent = (uint8_t)value;
    }
    if (mains || (port && !adapter) || (battery && !discharging))
        power->power = PPN_POWER_MAINS;
    else if (discharging)
        power->power = PPN_POWER_BATTERY;
    power->worn = full > 0 && full < design / 2;
    if (power->power == PPN_POWER_BATTERY && energy > 0 && energy * 60 < rate * MINUTES_MAX)
        power->minutes = energy * 60 < rate ? 1 : (uint16_t)(energy * 60 / rate);
}

bool host_lid_closed(const char *root)
{
    static const char lids[] = "/proc/acpi/button/lid";
    struct host_names names;
    host_list(root, lids, &names);
    for (uint32_t i = 0; i < names.count; i++) {
        char path[ENTRY_MAX], text[HOST_TEXT_MAX];
        snprintf(path, sizeof(path), "%s/%s/state", lids, names.names[i]);
        if (host_read(root, path, text) && strstr(text, "closed") != NULL)
            return true;
    }
    return false;
}

/* Finds the interface of the default route with the lowest metric in /proc/net/route. If there is
 * none, it looks in /proc/net/ipv6_route. */
static bool default_interface(const char *root, char name[static 16])
{
    char text[HOST_TEXT_MAX], *state = NULL;
    uint64_t best = 0;
    name[0] = '\0';
    if (host_read(root, "/proc/net/route", text)) {
        for (char *line = strtok_r(text, "\n", &state); line != NULL;
             line = strtok_r(NULL, "\n", &state)) {
            char interface[16], destination[9], mask[9], digits[11];
            uint64_t metric;
            if (sscanf(line, "%15s %8s %*s %*s %*s %*s %10s %8s", interface, destination, digits,
                       mask) == 4 &&
                host_number(digits, &metric) && strcmp(destination, "00000000") == 0 &&
                strcmp(mask, "00000000") == 0 && (name[0] == '\0' || metric < best)) {
                best = metric;
                (void)ppn_text_copy(name, 16, interface);
            }
        }
    }
    if (name[0] != '\0' || !host_read(root, "/proc/net/ipv6_route", text))
        return name[0] != '\0';
    for (char *line = strtok_r(text, "\n", &state); line != NULL;
         line = strtok_r(NULL, "\n", &state)) {
        char destination[33], length[3], interface[16];
        if (sscanf(line, "%32s %2s %*s %*s %*s %*s %*s %*s %*s %15s", destination, length,
                   interface) == 3 &&
            strspn(destination, "0") == 32 && strcmp(length, "00") == 0 &&
            strcmp(interface, "lo") != 0)
            (void)ppn_text_copy(name, 16, interface);
    }
    return name[0] != '\0';
}

static enum ppn_link default_card(const char *root, char card[static ENTRY_MAX])
{
    char name[16], path[ENTRY_MAX];
    struct host_names ports, names;
    if (!default_interface(root, name) || strchr(name, '/') != NULL || name[0] == '.')
        return PPN_LINK_UNKNOWN;
    /* A bridge has the type of its first port that does not belong to a VM. */
    snprintf(path, sizeof(path), "/sys/class/net/%s/brif", name);
    host_list(root, path, &ports);
    bool device = false;
    for (uint32_t port = 0; port == 0 || (!device && port < ports.count); port++) {
        snprintf(card, ENTRY_MAX, "/sys/class/net/%s", ports.count > 0 ? ports.names[port] : name);
        host_list(root, card, &names);
        for (uint32_t i = 0; i < names.count; i++) {
            if (strcmp(names.names[i], "wireless") == 0 || strcmp(names.names[i], "phy80211") == 0)
                return PPN_LINK_WIFI;
            device = device || strcmp(names.names[i], "device") == 0;
        }
    }
    return device ? PPN_LINK_CABLE : PPN_LINK_UNKNOWN;
}

enum ppn_link host_link(const char *root)
{
    char card[ENTRY_MAX];
    return default_card(root, card);
}

void host_wired_mac(const char *root, uint8_t mac[static PPN_MAC_SIZE])
{
    char card[ENTRY_MAX], path[ENTRY_MAX + sizeof("/address")], text[HOST_TEXT_MAX];
    struct ether_addr address;
    if (default_card(root, card) != PPN_LINK_CABLE)
        return;
    snprintf(path, sizeof(path), "%s/address", card);
    if (host_read(root, path, text) && ether_aton_r(text, &address) != NULL)
        memcpy(mac, &address, PPN_MAC_SIZE);
}
