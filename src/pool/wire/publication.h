// SPDX-License-Identifier: ISC
#pragma once

/* Encodes and decodes a publication. It is sent in the list of a node's VMs, and in PUBLISH and
 * PUBLISHED frames. */

#include "lib/model/publication.h"
#include "pool/wire/codec.h"

enum {
    WIRE_PUBLICATION_MAX = 1 + 3 * WIRE_SIZE_BIN16 + 2 * WIRE_SIZE_U16 + WIRE_SIZE_BOOL +
                           2 * WIRE_SIZE_BIN32 + WIRE_SIZE_BIN16 + WIRE_SIZE_U8 +
                           WIRE_SIZE_SIGNATURE + 2 + PPN_DOMAIN_MAX + WIRE_SIZE_UINT
};

/* The publication is one field of the enclosing array. */
void wire_publication(struct wire_codec *c, struct ppn_publication *publication);
