// SPDX-License-Identifier: ISC
#pragma once

/* Runs the KVM probe (lib/host/kvm.h) until it passes. It writes the results into the pool: the
 * profile's KVM level and isolation, and the facts for src/services/problem. */

#include "lib/host/kvm.h"
#include "lib/os/os_loop.h"
#include "services/problem/core/judge.h"

struct node_pool;

/* The caller embeds this struct, sets the first three fields and zeroes the rest. */
struct node_kvm {
    struct node_pool *pool;
    void *context;
    /* Called when the first probe ends, or a later probe has a different result. `cpu` is
     * borrowed. */
    void (*probed)(void *context, const char *cpu);

    struct host_kvm_probe *probe;
    struct host_kvm_report report; /* the report that is in effect */
    struct problem_kvm facts;
    uint32_t probes; /* probes that have finished since the result last changed; 0 at first */
    struct os_timer timer;
};

void node_kvm_start(struct node_kvm *kvm);
void node_kvm_stop(struct node_kvm *kvm);
