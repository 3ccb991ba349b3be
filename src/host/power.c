// SPDX-License-Identifier: ISC
#include <netinet/ether.h>
#include <stdio.h>
#include <string.h>

#include "base/name.h"
#include "host/facts.h"
#include "host/host_read.h"

enum { ENTRY_MAX = 192 };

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
