// SPDX-License-Identifier: ISC
#pragma once

/* Parses a WireGuard device's list of peers, as wireguard-go and the kernel report it. Both formats
 * are described at https://www.wireguard.com/xplatform/ and in the kernel's headers. Fields that
 * PPN does not use are skipped. Pure. */

#include "lib/base/slice.h"
#include "wg/wg.h"

/* Begin with a zeroed list whose `now` is set, and free `peers` at the end. */
struct wg_peer_list {
    struct wg_observed *peers;
    size_t count, capacity;
    struct ppn_wall now; /* the ages of handshakes refer to this time */
    /* IO: the device reported an error. CORRUPT: the answer is malformed. TOO_BIG: it has more than
     * WG_DEVICE_PEERS_MAX peers. NO_MEMORY. */
    enum ppn_error error;
    bool ended; /* the answer is complete, or has failed */
};

/* Adds a part of wireguard-go's answer to "get=1". Returns how many bytes it used, which excludes
 * an unfinished line. */
size_t wg_peer_list_add_text(struct wg_peer_list *list, struct ppn_slice text);

/* Adds one datagram of the kernel's answer to WG_CMD_GET_DEVICE. */
void wg_peer_list_add_netlink(struct wg_peer_list *list, struct ppn_slice datagram);

/* Finds the number of a generic netlink family in the answer to CTRL_CMD_GETFAMILY. Returns 0 if
 * there is none. */
uint16_t wg_netlink_family(struct ppn_slice datagram);
