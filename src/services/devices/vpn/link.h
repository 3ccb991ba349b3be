// SPDX-License-Identifier: ISC
#pragma once

/* The VPN's WireGuard interface. It has no address, and its peers are the VPN's devices. */

#include "lib/base/error.h"
#include "lib/os/os_loop.h"
#include "wg/wg.h"

struct node_pool;
struct vpn_link;

/* No hook is called from inside a function of this header, and no hook may close the link. */
struct vpn_link_hooks {
    void *context;
    /* Called when the interface has been created. If `failure` is set, the creation failed, and the
     * link cannot be used. */
    void (*made)(void *context, const struct ppn_failure *failure);
    /* One of these peers has sent an authenticated packet. */
    void (*heard)(void *context, const struct wg_observed *peers, size_t count);
};

enum ppn_error vpn_link_open(const struct node_pool *pool, const uint8_t key[static WG_KEY_SIZE],
                             const struct vpn_link_hooks *hooks, struct vpn_link **link,
                             struct ppn_failure *failure) PPN_CHECK;
/* Removes the interface. This function and the following ones accept NULL. */
void vpn_link_close(struct vpn_link *link);

bool vpn_link_is_up(const struct vpn_link *link);
bool vpn_link_has_key(const struct vpn_link *link, const uint8_t key[static WG_KEY_SIZE]);
/* Returns false if the device is not a peer. */
bool vpn_link_status(const struct vpn_link *link, const struct ppn_node_id *device,
                     struct wg_peer_status *status);
/* Sets the peers to the devices in the log, or to nobody if `devices` is false. */
void vpn_link_admit(struct vpn_link *link, bool devices);
