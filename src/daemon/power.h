// SPDX-License-Identifier: ISC
#pragma once

/* Carries out host/power_policy.h: holds logind's sleep inhibitor, and shuts the guests down when
 * the battery is low. It writes battery_low and the facts for src/problem into the pool. */

#include "base/error.h"

struct node_pool;
struct node_power;
struct vm_host;

/* `pool` and `vms` must outlive it. NO_MEMORY. */
enum ppn_error node_power_open(struct node_pool *pool, struct vm_host *vms, struct node_power **out,
                               struct ppn_failure *failure) PPN_CHECK;
/* Releases the inhibitor. NULL is allowed. */
void node_power_close(struct node_power *power);
