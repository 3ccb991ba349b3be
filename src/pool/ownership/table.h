// SPDX-License-Identifier: ISC
#pragma once

/* The highest ownership record of each VM. Pure; it checks no signature.
 *
 * The table grows with the number of VMs, never with the number of moves. The record of an ended VM
 * stays until OWNERSHIP_ENDED_MAX other VMs have ended after it, so that a machine that was off
 * cannot bring back an older record. Two tables that have seen the same records are equal, in
 * whatever order they saw them, unless one was full.
 *
 * To compare tables, the VMs are divided into buckets by the first bits of their ids, and each
 * bucket has a digest. */

#include <stdint.h>

#include "lib/model/ownership.h"

enum {
    OWNERSHIP_BUCKETS = 64,
    OWNERSHIP_LIVE_MAX = 65536,
    OWNERSHIP_LIVE_PER_ISSUER_MAX = 16384,
    OWNERSHIP_ENDED_MAX = 4096
};

struct ownership_row {
    struct ppn_ownership_record record;
    bool unwritten; /* the caller sets it until the row is stored; each change clears it */
};

/* A zeroed struct is an empty table. */
struct ownership_table {
    struct ownership_row **rows; /* by ascending id */
    uint32_t count, capacity, ended;
    uint64_t digests[OWNERSHIP_BUCKETS];
};

void ownership_table_free(struct ownership_table *table);

/* The index of the first row whose id is not below `vm`. */
uint32_t ownership_table_seek(const struct ownership_table *table, const struct ppn_request_id *vm);
struct ownership_row *ownership_table_row(const struct ownership_table *table,
                                          const struct ppn_request_id *vm);
const struct ppn_ownership_record *ownership_table_find(const struct ownership_table *table,
                                                        const struct ppn_request_id *vm);

/* Finds the first row from `at` on whose bucket has a different digest. Returns `count` if there is
 * none. */
uint32_t ownership_table_differing(const struct ownership_table *table,
                                   const uint64_t digests[static OWNERSHIP_BUCKETS], uint32_t at);

/* Whether the record is so old that the table may have forgotten the end of its VM. */
bool ownership_table_may_have_ended(const struct ownership_table *table,
                                    const struct ppn_ownership_record *record);

enum ownership_news {
    OWNERSHIP_NEW,
    OWNERSHIP_KNOWN,
    OWNERSHIP_OLD, /* the table has a higher record, or has forgotten VMs that ended later */
    OWNERSHIP_FULL
};
enum ownership_news ownership_table_news(const struct ownership_table *table,
                                         const struct ppn_ownership_record *record);

/* Stores the record if it is higher than the table's. The caller must first call
 * ownership_table_news, which checks the limits on live VMs. Returns true if another VM's row was
 * evicted, and then sets *dropped to that VM's id. */
bool ownership_table_put(struct ownership_table *table, const struct ppn_ownership_record *record,
                         struct ppn_request_id *dropped);
