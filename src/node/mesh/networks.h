// SPDX-License-Identifier: ISC
#pragma once

/* The networks that this machine is in, and its default routes. Addresses in these networks can be
 * reached without a router. */

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "pool/admission/entry.h"
#include "lib/os/os_net.h"
#include "wg/path.h"

enum { NODE_NETWORKS_MAX = 32 };

struct node_network {
    uint8_t address[16]; /* of this machine; an IPv4 address is IPv4-mapped */
    uint8_t length;      /* of the prefix: up to 128, or up to 32 for IPv4; 0: none */
};

struct node_networks {
    size_t count;
    struct node_network list[NODE_NETWORKS_MAX];
    struct os_net_routes routes;
    struct admission_range guests; /* the IPv4 range of the pool's VMs; bits 0: not known */
};

/* Reads the networks again, except those of the mesh interface. True: a network or a default route
 * changed. */
bool node_networks_read(struct node_networks *networks, const char *mesh_interface);

bool node_networks_hold(const struct node_networks *networks, const uint8_t address[static 16]);

/* Like path_dialable, but also false for a VM's IPv4 address: WireGuard would send to itself. */
bool node_networks_dialable(const struct node_networks *networks,
                            const struct ppn_endpoint *endpoint, const uint8_t mesh[static 16]);
/* Writes the dialable endpoints of a profile for the path core. Returns their number. */
size_t node_networks_named(const struct node_networks *networks, const struct ppn_profile *profile,
                           const uint8_t mesh[static 16],
                           struct path_endpoint list[static PPN_ENDPOINTS_MAX]);
bool node_networks_have_ipv4(const struct node_networks *networks);
