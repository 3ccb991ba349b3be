// SPDX-License-Identifier: ISC
#pragma once

/* The signature of whoever asked for a published port. Each machine that answers checks it, so the
 * node that runs a VM opens no port elsewhere. Pure. */

#include <stdbool.h>
#include <stdint.h>

#include "lib/model/publication.h"

void node_publication_sign(const struct ppn_hash *network, const struct ppn_node_id *signer,
                           const uint8_t *secret_key, struct ppn_publication *publication);
bool node_publication_check(const struct ppn_hash *network,
                            const struct ppn_publication *publication);
