// SPDX-License-Identifier: ISC
#pragma once

/* Reads this machine's link and router from the kernel, as input for services/address/core/routers.h. */

#include "lib/base/id.h"
#include "lib/model/mac.h"
#include "services/address/core/routers.h"
#include "vm/net/vm_router.h"

/* Set the first four fields, and zero the rest. */
struct router_probe {
    struct ppn_hash network; /* the pool's id */
    /* The salt of the keys' own fingerprints, so that these tell a thief nothing more. */
    struct ppn_node_id salt;
    uint64_t boot; /* a hash of the kernel's boot id */
    bool is_stationary;

    struct vm_router router;
    char interface[OS_INTERFACE_NAME_MAX + 1]; /* the last one that had the default route */
};

/* Returns a view without guests and members. `lan` is the present result of os_net_lan, and
 * `stored_link` is that of struct routers_record. */
struct routers_view router_probe_read(struct router_probe *probe, const struct os_net_lan *lan,
                                      uint64_t stored_link);

/* The fingerprint that a device with this MAC address would have as the present gateway. */
uint32_t router_probe_fingerprint(const struct router_probe *probe,
                                  const uint8_t mac[static PPN_MAC_SIZE]);
