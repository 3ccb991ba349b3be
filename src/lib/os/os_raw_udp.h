// SPDX-License-Identifier: ISC
#pragma once

/* Sends and receives UDP datagrams on a port that another socket (WireGuard's) owns. It uses raw
 * sockets for IPv4 and IPv6. A classic BPF filter in the kernel passes only datagrams for that port
 * that begin with one chosen byte. So WireGuard's own packets cost nothing here. The owner of the
 * port also gets the chosen datagrams and must ignore them. Needs CAP_NET_RAW. */

#include <stdbool.h>
#include <stdint.h>

#include "lib/base/error.h"
#include "lib/model/facts.h"
#include "lib/base/slice.h"
#include "lib/os/os_loop.h"
#include "lib/os/os_udp.h"

enum { OS_RAW_UDP_DATAGRAM_MAX = 9000 };

struct os_raw_udp;

struct os_raw_udp_config {
    uint16_t port;
    uint8_t first_byte;
    os_udp_receive_fn *on_receive; /* must not close the socket */
    void *context;
};

/* One family may be missing on the machine. PERMISSION: no CAP_NET_RAW. */
enum ppn_error os_raw_udp_open(struct os_loop *loop, const struct os_raw_udp_config *config,
                               struct os_raw_udp **raw, struct ppn_failure *failure) PPN_CHECK;
void os_raw_udp_close(struct os_raw_udp *raw);

/* Sends without fragmentation (RFC 8899 section 3). TOO_BIG: the datagram exceeds the MTU of the
 * local link. PPN_ERROR_IO: it was dropped for another reason. */
enum ppn_error os_raw_udp_send(struct os_raw_udp *raw, const struct ppn_endpoint *to,
                               struct ppn_slice datagram) PPN_CHECK;

/* Sends to all machines on one link, from `source`, which is an address of that interface: to
 * 255.255.255.255, or with IPv6 to ff02::1. Routers forward neither. UNSUPPORTED: the link has no
 * broadcasts, as with a VPN's tunnel. */
enum ppn_error os_raw_udp_broadcast(struct os_raw_udp *raw, const char *interface,
                                    const uint8_t source[static 16], uint16_t port,
                                    struct ppn_slice datagram) PPN_CHECK;
