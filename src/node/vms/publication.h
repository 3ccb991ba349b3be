// SPDX-License-Identifier: ISC
#pragma once

/* The signature of whoever asked for a published port. Each machine that answers checks it, so the
 * node that runs a VM opens no port elsewhere. Pure. */

#include <stdbool.h>
#include <stdint.h>

#include "lib/model/publication.h"
#include "lib/model/vm.h"

void node_publication_sign(const struct ppn_hash *network, const struct ppn_node_id *signer,
                           const uint8_t *secret_key, struct ppn_publication *publication);
bool node_publication_check(const struct ppn_hash *network,
                            const struct ppn_publication *publication);

/* Whether both lead to one guest. Any member can list a publication with any VM's id, but only the
 * VM's machine can list one with its address. */
bool node_publication_same_guest(const struct ppn_publication *a, const struct ppn_publication *b);

/* Corrects a config that is older than `later`. If that is an internal domain, it replaces the
 * public domain of the same name, and all else that would expose it is removed. */
void node_publication_keep_internal(struct ppn_vm_config *config,
                                    const struct ppn_publication *later);
