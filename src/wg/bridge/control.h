// SPDX-License-Identifier: ISC
#pragma once

/* The reports that a ppn-bridge sends to its ppn-node. They use a socket pair, descriptor
 * BRIDGE_CONTROL_FD of the bridge. ppn-node sends nothing. When the socket closes, the bridge ends.
 * Both programs come from the same build, so the format may change. */

#include <stdbool.h>
#include <stdint.h>

#include "lib/base/slice.h"

enum { BRIDGE_CONTROL_FD = 3, BRIDGE_TEXT = 96, BRIDGE_REPORT = 10 * 8 + BRIDGE_TEXT };

struct bridge_report {
    uint64_t open;           /* connections; at the node's end: 1 while the relay answers */
    uint64_t unanswered;     /* of these, without an answer so far */
    uint64_t refused;        /* connections, so far */
    uint64_t wireguard_port; /* node's end: the local port for the relay's WireGuard */
    uint64_t up_packets, up_bytes, down_packets, down_bytes; /* up: towards the relay */
    uint64_t dropped_packets, dropped_bytes;
    char text[BRIDGE_TEXT]; /* node's end: why there is no connection, or "" */
};

void bridge_report_write(struct ppn_writer *writer, const struct bridge_report *report);
void bridge_report_read(const uint8_t bytes[static BRIDGE_REPORT], struct bridge_report *report);
