// SPDX-License-Identifier: ISC
#include "services/address/core/ports.h"

#include <stdio.h>

enum { DEFAULT_MAILBOXES = 256, REPORT_PRESENT = 0x80 };

static struct address_range single(uint16_t port)
{
    return (struct address_range){port, port, port};
}

/* An older relay does not announce its last port, so only its first mailbox is sure to exist. */
static struct address_range mailboxes(const struct ppn_profile *profile)
{
    uint16_t first = (uint16_t)(profile->relay_port + 1), last = profile->relay_port_last;
    if (last >= first)
        return (struct address_range){first, last, last};

    int usual = profile->relay_port + DEFAULT_MAILBOXES;
    return (struct address_range){first, usual > UINT16_MAX ? UINT16_MAX : (uint16_t)usual, first};
}

struct address_ports address_ports_of(const struct ppn_profile *profile, uint16_t mesh_port)
{
    struct address_ports ports = {0};
    ports.ranges[ADDRESS_MESH] = ports.ranges[ADDRESS_JOIN] = single(mesh_port);
    if (profile->relay_port != 0) {
        ports.ranges[ADDRESS_RELAY] = single(profile->relay_port);
        ports.ranges[ADDRESS_MAILBOXES] = mailboxes(profile);
        ports.ranges[ADDRESS_FALLBACK] = single(profile->relay_tcp_port);
    }

    for (uint32_t port = 0; port < ADDRESS_PORTS; port++)
        ports.used |= ports.ranges[port].first != 0 ? 1U << port : 0;
    return ports;
}

void address_rule(const struct address_ports *ports, uint32_t set,
                  char text[static ADDRESS_RULE_TEXT])
{
    size_t size = 0;
    text[0] = '\0';
    set &= ports->used;

    for (uint32_t port = 0; port < ADDRESS_PORTS; port++) {
        if (!address_has(set, port))
            continue;

        struct address_range range = ports->ranges[port];
        while (port < ADDRESS_MAILBOXES && address_has(set, port + 1) &&
               ports->ranges[port + 1].first == range.last + 1)
            range.last = ports->ranges[++port].last;

        size +=
            (size_t)snprintf(text + size, ADDRESS_RULE_TEXT - size, "%s%s:%u", size > 0 ? "," : "",
                             address_has(ADDRESS_UDP, port) ? "udp" : "tcp", range.first);
        if (range.last != range.first)
            size += (size_t)snprintf(text + size, ADDRESS_RULE_TEXT - size, "-%u", range.last);
    }
}

uint32_t address_report(const struct ppn_node_id *relay, uint32_t closed)
{
    const uint8_t *id = relay->bytes;
    return (uint32_t)id[0] << 24 | (uint32_t)id[1] << 16 | (uint32_t)id[2] << 8 | REPORT_PRESENT |
           closed;
}

bool address_report_read(uint32_t report, const struct ppn_node_id *relay, uint32_t *closed)
{
    *closed = report & ADDRESS_ALL;
    return report / REPORT_PRESENT == address_report(relay, 0) / REPORT_PRESENT;
}
