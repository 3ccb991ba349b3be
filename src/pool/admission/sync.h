// SPDX-License-Identifier: ISC
#pragma once

/* Anti-entropy: two nodes find out which entries each of them lacks. One node sends a HAVE with the
 * ids of its heads, and some older entries, fewer of them the older they are. The other node
 * answers with entries that are not ancestors of these, at most ADMISSION_SYNC_BATCH_MAX bytes at a
 * time. The receiver can ingest them in the order in which they come. After each answer it sends a
 * new HAVE. If nothing is missing, the answer is empty. This works for an empty log, after a
 * partition and after a restore. Neither side keeps any state. */

#include <stdbool.h>
#include <stdint.h>

#include "pool/admission/admission.h"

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
    /* The last entry of the peer's previous answer; zero: none. The next answer continues after it.
     * `ids` may be too short for all heads, so without this field every answer could repeat the
     * same entries. */
    struct ppn_hash after;
};

void admission_sync_have(const struct admission *log, struct admission_sync_have *have);

/* The entries to send, in this order, as numbers for admission_record_at. */
struct admission_sync_batch {
    uint32_t count;
    uint32_t indexes[ADMISSION_SYNC_ENTRIES_MAX];
    uint32_t bytes; /* total size of the envelopes */
    bool more;      /* there is more: ask again after these */
};

/* Lists the entries that the sender of `have` lacks. CONFLICT: another network; INVALID: too many
 * ids. */
enum ppn_error admission_sync_answer(const struct admission *log,
                                     const struct admission_sync_have *have,
                                     struct admission_sync_batch *batch) PPN_CHECK;
