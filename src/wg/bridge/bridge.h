// SPDX-License-Identifier: ISC
#pragma once

/* The parts of ppn-bridge: both ends of a connection, and the socket to ppn-node. */

#include <stdint.h>

#include "lib/base/error.h"
#include "lib/model/facts.h"
#include "lib/os/os_loop.h"
#include "wg/bridge/control.h"

struct bridge_pipe;

/* Ends the loop when ppn-node ends. */
enum ppn_error bridge_pipe_open(struct os_loop *loop, struct bridge_pipe **pipe,
                                struct ppn_failure *failure) PPN_CHECK;
/* Does nothing while the last report was not read. */
void bridge_pipe_report(struct bridge_pipe *pipe, const struct bridge_report *report);

struct bridge_serve_config {
    uint16_t port;      /* TCP, every address; 0: `behind` is used */
    const char *behind; /* a UNIX socket where a proxy passes connections on (lib/os/os_proxied.h) */
    uint32_t proxy;     /* the group that may connect there */
    uint16_t wireguard; /* UDP port of this machine's node */
    uint16_t relay_first, relay_last;
    uint32_t user; /* the process becomes this user once the port is open; 0: no change */
};
/* Serves until the process ends. EXISTS: the port is in use. */
enum ppn_error bridge_serve(struct os_loop *loop, struct bridge_pipe *pipe,
                            const struct bridge_serve_config *config,
                            struct ppn_failure *failure) PPN_CHECK;

struct bridge_connect_config {
    struct ppn_endpoint to;
    struct ppn_endpoint local; /* address on the loopback, one for each relay; the port is unused */
    uint16_t
        wireguard; /* UDP port of this machine's node; packets from other local ports are ignored */
    uint16_t relay_port;
};
enum ppn_error bridge_connect(struct os_loop *loop, struct bridge_pipe *pipe,
                              const struct bridge_connect_config *config,
                              struct ppn_failure *failure) PPN_CHECK;
