// SPDX-License-Identifier: ISC
#pragma once

/* Collects the profile and the load of this machine: hardware, endpoints, labels, images and VMs.
 * It publishes them when they have changed enough to matter to other members. */

#include "lib/base/error.h"
#include "lib/model/facts.h"
#include "gossip/gossip.h"

struct node_host_facts;
struct node_pool;

struct node_host_facts_hooks {
    void *context;
    /* The endpoint at which other members see this machine. False: it is not known. */
    bool (*observed_endpoint)(void *context, struct ppn_endpoint *endpoint);
    /* Whether this machine reaches the member only through a relay, or not at all. */
    bool (*is_indirect)(void *context, const struct ppn_node_id *member);
    /* Sets the relay's ports and the images. */
    void (*add_services)(void *context, struct ppn_profile *profile);
    /* Adds the reservations of the VMs, and sets their number and digest. */
    void (*add_vms)(void *context, struct ppn_load *load);
    /* `body` is borrowed. */
    void (*publish)(void *context, enum gossip_plane plane, struct ppn_slice body);
    /* The regular collection has refreshed the pool's load. */
    void (*polled)(void *context);
    /* The first KVM probe ended, or a later one had another result. `cpu` is borrowed. */
    void (*kvm_probed)(void *context, const char *cpu);
};

struct node_host_facts_config {
    struct node_pool *pool; /* this flow writes its profile, load and disk_low */
    struct node_host_facts_hooks hooks;
};

enum ppn_error node_host_facts_open(const struct node_host_facts_config *config,
                                    struct node_host_facts **facts,
                                    struct ppn_failure *failure) PPN_CHECK;
/* Call it when gossip is open. Publishes profile and load now and after each change. */
void node_host_facts_publish(struct node_host_facts *facts);
void node_host_facts_close(struct node_host_facts *facts);
/* An input of the profile or the load changed. Collects both again before the loop sleeps. */
void node_host_facts_touch(struct node_host_facts *facts);
