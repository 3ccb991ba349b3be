// SPDX-License-Identifier: ISC
#pragma once

/* A record of a shared setting in memory, with its parsed value and history. Only
 * shared_settings.c uses it. */

#include "pool/shared/shared_merge.h"
#include "pool/wire/shared.h"

struct node_pool;

struct shared_row {
    struct wire_shared record;     /* its slices point into `bytes` */
    struct shared_version version; /* all NULL if the value is withheld */
    bool unwritten;
    uint8_t bytes[];
};

/* Copies the record. Returns NULL if its body is not JSON, or if memory runs out. */
struct shared_row *shared_row_new(const struct wire_shared *record);
/* Completes and signs a record that has its name, revision, audience and signer. The history is
 * left out if it is NULL or does not fit beside the value. Returns NULL if the value is too large,
 * or if memory runs out. */
struct shared_row *shared_row_sign(const struct node_pool *pool, struct wire_shared record,
                                   const struct shared_version *version);
/* NULL is allowed. */
void shared_row_free(struct shared_row *row);
