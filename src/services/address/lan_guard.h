// SPDX-License-Identifier: ISC
#pragma once

/* VMs outlive ppn-node, and so does the program ppn-lan-guard. It sleeps until its daemon has
 * ended, and then continues the decision of services/address/core/routers.h with the routers that the daemon
 * knew. Behind any other router, it takes the LAN interfaces down and blocks the published ports.
 * It undoes that when the machine returns, and never stores a router.
 *
 * Each guard holds an open token file. The next guard gets a new file under the same name, and a
 * guard whose file has lost its name ends without touching anything. So at most one guard acts.
 *
 *   event                                  result
 *   the daemon restarts, or is upgraded    nothing closes, because the link and router are the same
 *   the next daemon fails before deciding  the previous guard continues
 *   the guard dies before its daemon       the daemon logs that, and starts another one
 *   an older release takes over            the guard leaves its interfaces and rules alone
 *   the package is removed                 debian/ppn.prerm ends the guard, whose pid is in the token */

#include "lib/base/limits.h"
#include "lib/os/os_file.h"
#include "lib/os/os_loop.h"
#include "services/address/router_probe.h"

enum { LAN_GUARD_FD_TOKEN = 3, LAN_GUARD_FD_DAEMON = 4 /* a pidfd */ };

/* The guard's standard input. It is not an argument, because every user can read those. */
struct lan_guard_input {
    struct router_probe probe;
    struct routers_record record;
    uint32_t guests[PPN_VMS_MAX]; /* as in struct routers_view */
    uint32_t guest_count;
};

struct lan_guard {
    struct os_loop *loop;
    char token[OS_PATH_MAX];
    bool needed;                  /* this machine has offered a service since it booted */
    struct os_child *child;       /* NULL: none runs */
    struct lan_guard_input input; /* of the last attempt to start one */
    struct ppn_instant retry_at;  /* if none runs */
};

/* The token is stored in the folder of `socket`. */
void lan_guard_open(struct lan_guard *guard, struct os_loop *loop, const char *socket);
/* Leaves the guard running. */
void lan_guard_close(struct lan_guard *guard);

/* Call it after each decision. It replaces the guard if the input has changed. `offers` says whether
 * this machine has a LAN interface or a published port now. */
void lan_guard_update(struct lan_guard *guard, const struct lan_guard_input *input, bool offers);
/* Ends any guard, on a machine whose services are meant for every network. */
void lan_guard_dismiss(struct lan_guard *guard);
