// SPDX-License-Identifier: ISC
#pragma once

/* Keeps the user-data, the password and the SSH keys of a request for an encrypted VM out of the
 * store. They are in memory alone until the VM's seed is sealed. If ppn-node restarts before that,
 * the request fails, and no VM is made without them. */

#include <stdbool.h>

#include "base/slice.h"
#include "base/vm.h"
#include "wire/vm.h"

#define NODE_SECRETS_LOST_TEXT                                                                     \
    "ppn-node restarted, and it stores no keys or user-data of an encrypted VM; repeat ppn run"

/* The encoded spec as it may be stored: the same, or a shorter one in `bytes`. */
struct ppn_slice node_spec_to_store(struct ppn_slice spec, uint8_t bytes[static WIRE_SPEC_MAX]);

/* Whether this spec was read back from the store, and had secrets. */
bool node_spec_lost_secrets(const struct ppn_vm_spec *spec);
