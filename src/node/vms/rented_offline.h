// SPDX-License-Identifier: ISC
#pragma once

/* Remembers which VMs had --no-internet when their machine was marked as rented. From then on, the
 * provider can edit their records, so only the pool's own note counts (docs/internals/firewall.md).
 * The note is the shared setting "no-internet/VM-ID". */

#include "lib/base/id.h"
#include "node/pool/flows.h"

struct node_vm;

/* Call it as soon as a member's rights have changed, while its list is still the one from before. */
void node_offline_remember(const struct node_flows *flows, const struct ppn_node_id *member);

/* Whether the VM must have --no-internet when it comes from a rented machine. */
bool node_offline_required(const struct node_flows *flows, const struct ppn_request_id *vm);

/* Call it when the owner has given a VM on this machine internet access. */
void node_offline_forget(const struct node_flows *flows, const struct ppn_request_id *vm);

/* The same for a VM of another member, which may be unable to write shared settings. Call it
 * whenever such a VM has changed. */
void node_offline_review(const struct node_flows *flows, const struct node_vm *vm);
