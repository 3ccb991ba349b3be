// SPDX-License-Identifier: ISC
#pragma once

/* Chooses the endpoints, labels and load that this machine publishes. These functions are pure;
 * host_facts.c measures and sends. */

#include "lib/model/facts.h"
#include "lib/os/os_net.h"

struct node_offer_endpoints {
    const struct ppn_endpoint *advertised; /* from the setting `advertise` */
    uint32_t advertised_count;
    const struct os_net_addresses *own;  /* of all interfaces */
    const char *mesh;                    /* the name of the mesh interface */
    uint16_t port;                       /* of WireGuard */
    const struct ppn_endpoint *observed; /* by other members; NULL: none */
};

/* Sets the profile's candidates in the order above, each once, as many as fit. */
void node_offer_endpoints(const struct node_offer_endpoints *known, struct ppn_profile *profile);

/* Whether the machine itself, not its router, has a public IPv4 address. IPv6 is ignored, because
 * machines at home have public IPv6 addresses too. */
bool node_offer_has_public_address(const struct node_offer_endpoints *known);

/* Adds labels to the profile, as many as fit. A key that it has already keeps its value. */
void node_offer_labels(const struct ppn_label *labels, uint32_t count, struct ppn_profile *profile);

/* Reserves resources in the load for existing or promised VMs. disk_bytes: the possible growth of
 * their disks. */
void node_offer_reserve(uint64_t memory_bytes, uint32_t vcpus, uint64_t disk_bytes,
                        struct ppn_load *load);

/* Returns the load to publish; `said` was published last. Every change goes to every member, so
 * small changes are left out. */
struct ppn_load node_steady_load(const struct ppn_load *said, const struct ppn_load *measured,
                                 const struct ppn_profile *profile);
