// SPDX-License-Identifier: ISC
#pragma once

/* Anti-entropy: two nodes find out which entries each of them lacks. One node says what it HAS: its
 * heads, and some older entries, fewer of them the older they are. The other node answers with
 * entries that are no ancestors of these, at most ADMISSION_SYNC_BATCH_MAX bytes at a time. The
 * receiver can ingest them in the order in which they come. After each answer it says again what it
 * has. If nothing is missing, the answer is empty. This works for an empty log, after a partition
 * and after a restore. Neither side keeps any state. */

#include <stdbool.h>
#include <stdint.h>

#include "admission/admission.h"

enum {
    ADMISSION_SYNC_HAVE_MAX = 64, /* ids in one HAVE */
    ADMISSION_SYNC_HEADS_MAX = 32,
    ADMISSION_SYNC_BATCH_MAX = 200 * 1024, /* bytes of envelopes in one answer */
    ADMISSION_SYNC_ENTRIES_MAX = 1024      /* envelopes in one answer */
};

struct admission_sync_have {
    struct ppn_hash network; /* zero: any network (a joiner without a token) */
    struct ppn_hash digest;
    uint32_t entry_count; /* of the whole log */
    uint32_t id_count;    /* 0: has nothing */
    struct ppn_hash ids[ADMISSION_SYNC_HAVE_MAX];
    /* The last entry of the peer's answer before; zero: none. The next answer goes on behind it. The ids
     * cannot name all heads, so without it the same entries could fill each answer. */
    struct ppn_hash after;
};

void admission_sync_have(const struct admission *log, struct admission_sync_have *have);

/* What to send, in this order: numbers for admission_record_at. */
struct admission_sync_batch {
    uint32_t count;
    uint32_t indexes[ADMISSION_SYNC_ENTRIES_MAX];
    uint32_t bytes; /* of them together */
    bool more;      /* there is more: ask again after these */
};

/* What the peer lacks that said `have`. CONFLICT: another network; NO_MEMORY. */
enum ppn_error admission_sync_answer(const struct admission *log,
                                     const struct admission_sync_have *have,
                                     struct admission_sync_batch *batch) PPN_CHECK;
