// SPDX-License-Identifier: ISC
#pragma once

/* What this machine offers: the endpoints, labels and load that it tells the others. Pure; host_facts.c
 * measures and sends. */

#include "base/facts.h"
#include "os/os_net.h"

struct node_offer_endpoints {
    const struct ppn_endpoint *advertised; /* by a person */
    uint32_t advertised_count;
    const struct os_net_addresses *own;  /* of all interfaces */
    const char *mesh;                    /* the name of its interface */
    uint16_t port;                       /* of WireGuard */
    const struct ppn_endpoint *observed; /* by other members; NULL: none */
};

/* Sets the profile's candidates in the order above, each once, as many as fit. */
void node_offer_endpoints(const struct node_offer_endpoints *known, struct ppn_profile *profile);

/* Adds labels to the profile, as many as fit. A key that it has already keeps its value. */
void node_offer_labels(const struct ppn_label *labels, uint32_t count, struct ppn_profile *profile);

/* Takes from the load what VMs have or were promised. disk_bytes: what their disks may still grow. */
void node_offer_reserve(uint64_t memory_bytes, uint32_t vcpus, uint64_t disk_bytes,
                        struct ppn_load *load);

/* The load to tell; `said` is what the others know. Every change goes to every member, so small ones
 * are left out. */
struct ppn_load node_steady_load(const struct ppn_load *said, const struct ppn_load *measured,
                                 uint64_t memory_total_bytes);
