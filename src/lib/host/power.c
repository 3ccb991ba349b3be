// SPDX-License-Identifier: ISC
#include <netinet/ether.h>
#include <stdio.h>
#include <string.h>

#include "lib/base/name.h"
#include "lib/host/facts.h"
#include "lib/host/host_read.h"
#include "lib/os/os_file.h"

enum { ENTRY_MAX = 192 };
enum { STACKED_MAX = 8 }; /* the kernel's limit for interfaces on top of each other */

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

struct card_search {
    enum ppn_link link;
    char card[OS_PATH_MAX]; /* the sysfs folder of the wired card, if `link` is PPN_LINK_CABLE */
    unsigned depth;
};

/* Looks for a connected card in this interface, or beneath it if it is a bridge, a bond or a VLAN.
 * The first wired card wins. */
static void visit_interface(void *context, const char *folder)
{
    struct card_search *search = context;
    if (search->link == PPN_LINK_CABLE || host_is(folder, "operstate", "down") ||
        host_is(folder, "bonding_slave/state", "backup"))
        return;

    if (host_has(folder, "wireless") || host_has(folder, "phy80211")) {
        search->link = PPN_LINK_WIFI;
    } else if (host_has(folder, "device")) {
        search->link = PPN_LINK_CABLE;
        (void)ppn_text_copy(search->card, sizeof(search->card), folder);
    } else if (search->depth < STACKED_MAX) {
        search->depth++;
        host_each(folder, "/lower_*", visit_interface, search);
        search->depth--;
    }
}

static struct card_search default_card(const char *root)
{
    struct card_search search = {.link = PPN_LINK_UNKNOWN};
    char name[16], path[ENTRY_MAX];

    if (default_interface(root, name) && strchr(name, '/') == NULL && name[0] != '.') {
        (void)snprintf(path, sizeof(path), "/sys/class/net/%s", name);
        host_each(root, path, visit_interface, &search);
    }
    return search;
}

enum ppn_link host_link(const char *root)
{
    return default_card(root).link;
}

void host_wired_mac(const char *root, uint8_t mac[static PPN_MAC_SIZE])
{
    char text[HOST_TEXT_MAX];
    struct ether_addr address;
    struct card_search search = default_card(root);

    /* A cable can wake the machine even if Wi-Fi or a VPN has the default route. */
    host_each(root, "/sys/class/net/*", visit_interface, &search);
    if (search.link != PPN_LINK_CABLE)
        return;

    /* A bond overrides the addresses of its cards, but only while the machine is on. */
    bool known = host_attribute(search.card, "bonding_slave/perm_hwaddr", text) ||
                 host_attribute(search.card, "address", text);
    if (known && ether_aton_r(text, &address) != NULL)
        memcpy(mac, &address, PPN_MAC_SIZE);
}
