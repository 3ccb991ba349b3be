// SPDX-License-Identifier: ISC
#pragma once

/* Implements lib/host/power_policy.h: holds logind's sleep inhibitor, shuts the guests down when the
 * battery is low, and runs the waker. It writes battery_low, the profile's `wake`, the load's power
 * and lid, and the facts for src/services/problem into the pool.
 *
 * ppn-power.service keeps the folder `power` beside the daemon's socket, with a file for each
 * ability, and ppn-power-down.path watches for the file `request` there. So a daemon with another
 * socket, as in a test, can never suspend the machine that it runs on. */

#include "lib/base/error.h"

struct node_flows;
struct node_power;
struct vm_host;

/* `flows` and `vms` must outlive the result. Fails with NO_MEMORY. */
enum ppn_error node_power_open(const struct node_flows *flows, struct vm_host *vms,
                               struct node_power **out, struct ppn_failure *failure) PPN_CHECK;
/* Releases the inhibitor. NULL is allowed. */
void node_power_close(struct node_power *power);
