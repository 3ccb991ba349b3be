// SPDX-License-Identifier: ISC
#pragma once

/* What is different in a request for an encrypted VM. Its user-data, password and SSH keys are kept
 * out of the store: they are in memory alone until the VM's seed is sealed. If ppn-node restarts
 * before that, the request fails, and no VM is made without them. Pure. */

#include <stdbool.h>

#include "api/api_args.h"
#include "base/slice.h"
#include "base/vm.h"
#include "wire/vm.h"

#define NODE_SECRETS_LOST_TEXT                                                                     \
    "ppn-node restarted, and it stores no keys or user-data of an encrypted VM; repeat ppn run"

enum node_pool_encrypts { NODE_ENCRYPTS_NEVER, NODE_ENCRYPTS_IF_ASKED, NODE_ENCRYPTS_BY_DEFAULT };

/* Fills in what the request leaves open. `rights` are those of this node. CONFLICT: the pool has no
 * key. */
enum ppn_error node_run_encryption(const struct api_run *asked, enum node_pool_encrypts pool,
                                   uint32_t rights, struct ppn_vm_config *config,
                                   struct ppn_failure *failure) PPN_CHECK;

/* The encoded spec as it may be stored: the same, or a shorter one in `bytes`. */
struct ppn_slice node_spec_to_store(struct ppn_slice spec, uint8_t bytes[static WIRE_SPEC_MAX]);

/* Whether this spec was read back from the store, and had secrets. */
bool node_spec_lost_secrets(const struct ppn_vm_spec *spec);
