// SPDX-License-Identifier: ISC
#pragma once

/* Special rules for the request for an encrypted VM. Its user-data, password and SSH keys are never
 * stored: they stay in memory until the VM's seed disk is encrypted. If ppn-node restarts before
 * that, the request fails, so that no VM is created without them. Pure. */

#include "api/api_args.h"
#include "lib/base/slice.h"
#include "lib/model/vm.h"
#include "pool/wire/vm.h"

#define NODE_SECRETS_LOST                                                                          \
    PPN_ADVISED(PPN_ERROR_CANCELLED, PPN_NEXT(RUN),                                                \
                "ppn-node restarted, and it does not store the keys or user-data of an encrypted " \
                "VM; repeat {next}")

enum node_pool_encrypts { NODE_ENCRYPTS_NEVER, NODE_ENCRYPTS_IF_ASKED, NODE_ENCRYPTS_BY_DEFAULT };

/* Decides whether a new VM is encrypted, and where its replica may be, if the request does not say.
 * `rights` are this node's permissions. Fails with CONFLICT if the pool has no key. */
enum ppn_error node_run_encryption(const struct api_run *asked, enum node_pool_encrypts pool,
                                   uint32_t rights, struct ppn_vm_config *config,
                                   struct ppn_failure *failure) PPN_CHECK;

/* Returns the encoded spec as it may be stored: unchanged, or without its secrets in `bytes`. */
struct ppn_slice node_spec_to_store(struct ppn_slice spec, uint8_t bytes[static WIRE_SPEC_MAX]);

/* Whether this spec came from the store, and its secrets were removed before it was stored. */
bool node_spec_lost_secrets(const struct ppn_vm_spec *spec);
