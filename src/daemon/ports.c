// SPDX-License-Identifier: ISC
#include "daemon/ports.h"

#include <stdio.h>

#include "lib/base/limits.h"
#include "node/mesh/bridge.h"
#include "services/devices/vpn/settings.h"

enum { FREE_FOR_ALL = 1024 }; /* every user may bind this port and higher ones */

static void add(struct os_port_range *ranges, uint32_t *count, uint16_t first, uint16_t last)
{
    if (last >= FREE_FOR_ALL)
        ranges[(*count)++] = (struct os_port_range){first, last};
}

uint32_t node_ports_guarded(const struct node_options *options,
                            struct os_port_range ranges[static OS_PORT_RANGES_MAX])
{
    uint32_t count = 0;
    add(ranges, &count, PPN_PORT_PEER, PPN_PORT_PEER);
    add(ranges, &count, PPN_PORT_PROBE_REQUEST, PPN_PORT_PROBE_REQUEST);
    add(ranges, &count, options->listen.port, options->listen.port);
    /* A machine without a relay needs these too: if UDP is blocked, its bridge listens there. */
    add(ranges, &count, options->relay_port, options->relay_port_last);
    add(ranges, &count, options->relay_tcp_port, options->relay_tcp_port);
    add(ranges, &count, VPN_PORT, VPN_PORT);
    return count;
}

int node_ports_command(const struct node_options *options)
{
    struct os_port_range ranges[OS_PORT_RANGES_MAX] = {0};
    struct ppn_failure failure = {0};
    uint32_t count = options->guard_ports ? node_ports_guarded(options, ranges) : 0;
    if (os_port_guard(ranges, count, NODE_BRIDGE_UID, &failure) != PPN_OK) {
        (void)fprintf(stderr, "ppn-node: %s\n", failure.text);
        return 1;
    }
    (void)printf("%s", count > 0 ? "only root may use these ports:" : "all ports are free");
    for (uint32_t i = 0; i < count; i++)
        (void)printf(" %u-%u", ranges[i].first, ranges[i].last);
    (void)putchar('\n');
    return 0;
}
