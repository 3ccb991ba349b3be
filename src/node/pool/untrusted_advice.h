// SPDX-License-Identifier: ISC
#pragma once

/* A step in a note about a VM becomes a button on Home, where it appears to be the pool's own
 * advice. So a member that is rented or does not have `operate` may only advise a read-only action,
 * or a harmless action on that same VM. */

#include "lib/base/advice.h"
#include "lib/model/vm.h"

struct node_pool;

/* Removes all other steps from such a member's advice about the VM with this name. The cause is
 * kept. */
struct ppn_advice node_untrusted_advice(struct ppn_advice advice, const char *vm);

/* Filters advice that `member` has sent, unless that member is trusted or is this machine. */
struct ppn_advice node_advice_from(const struct node_pool *pool, const struct ppn_node_id *member,
                                   struct ppn_advice advice, const char *vm);

/* Filters each note of a VM in an untrusted member's list. */
void node_untrusted_vm(struct ppn_vm_info *info);
