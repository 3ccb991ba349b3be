// SPDX-License-Identifier: ISC
#pragma once

/* One VM on a decaying disk, with a replica on another, and backups.
 *
 * The product's own code makes the decisions: vm/scrub/core, the source table (in a file in memory),
 * the verifier of streams, and the list of recovery points. The files here play QEMU, the disks and
 * the shells. A shell is a list of steps, and anything may happen between two of them.
 *
 * A sector is a number, and a block of four is its own checksum. The oracle knows what the guest has
 * written, and never looks at the table or the bitmaps.
 *
 * Not modelled: snapshots, base images, caches, the replica's journal, a backup's resync, and decay
 * in stored bitmaps. The metadata check finds every corruption, except an entry that merely unmaps
 * a block. */

#include <string.h>

#include "lib/base/random.h"
#include "vm/core/vm_recovery_point.h"
#include "vm/scrub/core/scrub_case.h"
#include "vm/stream/vm_stream_verify.h"

enum { BLOCKS = 3, SECTORS = 4, ALL_SECTORS = (1 << SECTORS) - 1, BITMAPS = 4, POINTS_MAX = 256 };
enum { ROT_BITS = 12 }; /* decay changes these bits of a sector; the others name its write */

struct block {
    uint32_t data[SECTORS];
    uint8_t unreadable;
    uint8_t stuck;    /* these stay unreadable until they are relocated */
    uint8_t unmapped; /* these read as zeros, and a repair cannot write them */
};

struct disk {
    struct block at[BLOCKS];
};

struct bitmap {
    uint32_t point; /* 0: unused */
    uint8_t sectors[BLOCKS];
};

struct record {
    enum scrub_state at[BLOCKS];
    bool corrupt[BLOCKS];
};

struct world;
struct session;
typedef void step_fn(struct world *world, struct session *session);

/* A round, a backup, or an activity of a scrub. */
struct session {
    step_fn *const *steps; /* NULL: it has ended */
    uint32_t next, block;

    struct vm_stream_source source; /* `table` is its access to the source table */
    uint32_t opened, stored_point, next_point;
    struct bitmap dirty; /* the copy of the table's bitmap */

    /* Only for a stream. */
    enum { CHANGES, RESYNC, FULL } kind;
    uint32_t point;
    struct bitmap wanted;
    bool saved[BLOCKS]; /* QEMU has copied the block to `scratch` before a write */
    struct disk scratch, truth, sent;
    struct vm_stream_verifier verifier;
};

struct fetch {
    enum scrub_replica outcome;
    uint32_t point;
    struct disk blocks;
    struct scrub_sum listed[BLOCKS];
    bool intact[BLOCKS], has_list, lied;
};

/* The daemon's memory of a scrub and its repairs. */
struct job {
    bool accepts, found[BLOCKS], damaged[BLOCKS], dirty[BLOCKS], unreplicated[BLOCKS];
    uint32_t writes;
    struct fetch fetch;
    struct disk read;
    struct scrub_entry entries[BLOCKS];
    struct scrub_case cases[BLOCKS];
};

struct target {
    uint32_t point; /* 0: it has no replica */
    bool away, lies, damaged, surveyed;
    struct disk disk, old; /* a liar replays `old` */
    struct scrub_sum sums[BLOCKS];
    struct vm_recovery_points points;
    uint32_t point_count;
    struct disk states[POINTS_MAX]; /* of the recovery points, by the last byte of their ids */
};

/* Times are values of world.clock. */
struct oracle {
    struct disk truth;
    uint8_t zeroed[BLOCKS];     /* sectors that were unmapped since their last write */
    uint32_t touched[BLOCKS];   /* the last write, or the last fault that may cost the checksum */
    uint32_t seen[BLOCKS];      /* the point as of which the source has read the block intact */
    uint32_t covered[BLOCKS];   /* since when it must have a checksum, unless touched later */
    uint32_t consented[BLOCKS]; /* the owner's last consent to its damage */
    bool proven[BLOCKS];        /* its damage was recorded, and its entry is unharmed since */
    uint8_t
        rotten[BLOCKS]; /* sectors whose wrong data was recorded, and has not been overwritten */
    uint32_t rotten_at[BLOCKS];
    bool was_intact[BLOCKS]; /* when a repair read it */
    struct disk examined;    /* the truth at that time */
    uint32_t decays;

    int64_t promised_until_ms; /* `promised` is the state before the first of several resyncs */
    struct disk promised;
};

struct tally {
    uint64_t rounds, resyncs, backups, refusals, scrubs, repairs, acceptances, crashes;
};

struct world {
    struct ppn_random random;
    uint32_t clock; /* it also supplies unique numbers */
    int64_t now_unix_ms;
    bool traces;
    const char *broken;
    struct tally *tally;

    struct disk disk;
    bool stopped, paused;
    bool corrupt, marked_corrupt; /* the qcow2 tables; a running QEMU has good ones in its cache */
    struct bitmap table_bitmaps[BITMAPS], replica_bitmaps[BITMAPS], resync_bitmap;

    int table_fd;
    bool table_unreadable;
    uint8_t header[SCRUB_TABLE_HEADER], synced_header[SCRUB_TABLE_HEADER];
    uint8_t synced_entries[BLOCKS * SCRUB_TABLE_ENTRY];
    uint32_t deferred_from, deferred_to; /* an advance that only the daemon knows of */
    struct record record, stored_record;

    struct session round, backup, scrub;
    const struct session *writer; /* rounds and the visits of a scrub take turns */
    struct job job;
    struct target target;
    struct oracle oracle;
};

static inline uint32_t pick(struct world *world, uint32_t count)
{
    return (uint32_t)ppn_random_below(&world->random, count);
}

static inline struct scrub_sum sum_of(const struct block *block)
{
    return scrub_sum_of((const uint8_t *)block->data);
}

static inline bool has_sum(const struct block *block, struct scrub_sum sum)
{
    return !block->unreadable && memcmp(block->data, &sum, sizeof(sum)) == 0;
}

/* world.c. Returns the broken invariant, or NULL. */
const char *world_play(uint64_t seed, bool traces, struct tally *tally);

/* source.c: QEMU, the table's file, and what all sessions share. */
void write_sector(struct block *block, uint32_t s, uint32_t value);
void guest_write(struct world *world, uint32_t b, uint8_t sectors);
struct bitmap *bitmap_find(struct bitmap *all, uint32_t point);
uint32_t bitmap_add(struct world *world, struct bitmap *all);
void bitmap_keep_only(struct bitmap *all, uint32_t point, uint32_t other);
bool metadata_passes(struct world *world);

void session_begin(struct session *session, step_fn *const *steps);
void session_go_to(struct session *session, step_fn *step);
void session_repeat_for_blocks(struct session *session);
step_fn session_step, session_end, session_take_turn, session_end_turn;

uint32_t table_point(const struct session *session);
struct scrub_table table_of(const struct world *world, const struct session *session);
void table_outdate(struct scrub_table *table, const struct bitmap *dirty);
step_fn table_open, table_copy_bitmap, table_sync, table_commit, table_commit_round, table_discard;

/* streams.c and scrubs.c */
extern step_fn *const round_steps[], *const backup_steps[];
extern step_fn *const pass_steps[], *const sweep_steps[];

/* target.c */
void target_scrub(struct world *world);
void target_survey(struct world *world);
void target_apply(struct world *world, const struct session *round);
void target_answer(struct world *world, struct fetch *fetch);

/* oracle.c */
void check(struct world *world, bool holds, const char *otherwise);
bool is_intact(const struct world *world, uint32_t b);
bool is_covered(const struct world *world, uint32_t b);
void oracle_lose_checksums(struct world *world);
void oracle_read(struct world *world, const struct session *session, uint32_t b, uint32_t point);
void oracle_commit(struct world *world);
void oracle_sent(struct world *world, const struct session *stream, uint32_t b);
void oracle_evaluated(struct world *world, uint32_t b, enum scrub_state state);
void oracle_rewrite(struct world *world, uint32_t b);
void oracle_resynced(struct world *world, const struct disk *before);
void oracle_check_promise(struct world *world);
