// SPDX-License-Identifier: ISC
#pragma once

/* Packs and reads the payload of each kind of entry; for this folder only. */

#include "pool/admission/entry.h"
#include "pool/admission/pack.h"

/* A valid name of 1 .. PPN_NAME_MAX. */
void admission_pack_name(struct admission_pack *pack, char *name);

void admission_pack_wg_proof(struct admission_pack *pack, struct admission_wg_proof *proof);

/* The payload of entry->kind. PPN_ERROR_VERSION: the kind is unknown. */
void admission_pack_payload(struct admission_pack *pack, struct admission_entry *entry);

/* Fails unless each item is greater than the one before. Compares `size` bytes; the items are
 * `stride` bytes apart, from `first` on. */
void admission_pack_ascending(struct admission_pack *pack, const void *first, uint32_t count,
                              uint32_t stride, uint32_t size);
