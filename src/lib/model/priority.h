// SPDX-License-Identifier: ISC
#pragma once

/* The order in which VMs start, and get memory when it is short. A start after a power cut, both
 * kinds of failover and `ppn what-if` all use it, so that the prediction comes true. Pure. */

#include <stddef.h>
#include <stdint.h>

#include "lib/base/id.h"
#include "lib/model/vm.h"

/* A VM's claim to the memory of one machine. */
struct ppn_claim {
    uint32_t priority;
    bool automatic;        /* it fails over without waiting for a person */
    uint64_t memory_bytes; /* of the guest */
    struct ppn_request_id id;
    uint64_t need_bytes; /* with overhead; only ppn_claims_grant reads it */
};

struct ppn_claim ppn_claim_of(const struct ppn_request_id *id, const struct ppn_demand *demand,
                              bool automatic);

/* Negative if `a` comes first: the higher priority, then automatic failover, then the smaller VM,
 * so that as many as possible run, and then the older one. */
int ppn_claim_compare(const struct ppn_claim *a, const struct ppn_claim *b);

/* Sorts the claims, and returns how much of the free memory they take. A claim that does not fit
 * takes nothing, so one oversized VM never keeps the others off. */
uint64_t ppn_claims_grant(struct ppn_claim *claims, size_t count, uint64_t free_bytes);
