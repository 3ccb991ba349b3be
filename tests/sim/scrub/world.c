// SPDX-License-Identifier: ISC
/* Plays random events, then lets the world calm down, and checks that it recovers. */

#include "world.h"

#include <stdio.h>
#include <sys/mman.h>
#include <unistd.h>

#include "lib/base/assert.h"

enum { EVENTS = 600, STEPS_MAX = 200 };

/* ---- everyday events ---- */

/* Several steps at a time, so that one session can also overtake a whole other one. */
static void advance(struct world *world, struct session *session, step_fn *const *steps)
{
    if (!session->steps)
        session_begin(session, steps);
    for (uint32_t n = pick(world, 4) ? 1 : 1 + pick(world, 16); n > 0 && session->steps; n--)
        session_step(world, session);
}

static void replicate(struct world *world)
{
    advance(world, &world->round, round_steps);
}

static void back_up(struct world *world)
{
    advance(world, &world->backup, backup_steps);
}

static void scrub(struct world *world)
{
    bool sweeps = pick(world, 2);

    if (!world->scrub.steps)
        world->job.accepts = sweeps && pick(world, 3) == 0;
    advance(world, &world->scrub, sweeps ? sweep_steps : pass_steps);
}

static void write_data(struct world *world)
{
    uint32_t b = pick(world, BLOCKS);

    if (!world->stopped && !world->paused)
        guest_write(world, b, (uint8_t)(pick(world, 2) ? ALL_SECTORS : 1u << pick(world, SECTORS)));
}

static void pass_time(struct world *world)
{
    world->stored_record = world->record;
    world->now_unix_ms += pick(world, 24 * 3600 * 1000);
    (void)vm_recovery_points_expire(&world->target.points, world->now_unix_ms);
}

static void end_sessions(struct world *world)
{
    session_end(world, &world->round);
    session_end(world, &world->backup);
    session_end(world, &world->scrub);
}

static void stop_or_start(struct world *world)
{
    if (world->paused)
        return;

    end_sessions(world);
    world->stopped = !world->stopped || !metadata_passes(world);
}

/* ---- crashes ---- */

static void kill_daemon(struct world *world)
{
    end_sessions(world);
    world->record = world->stored_record;
    world->deferred_from = world->deferred_to = 0;
    memset(world->oracle.proven, 0, sizeof(world->oracle.proven));
    memset(world->oracle.rotten, 0, sizeof(world->oracle.rotten));
    world->tally->crashes++;
}

static void kill_qemu(struct world *world)
{
    end_sessions(world);
    bitmap_keep_only(world->table_bitmaps, 0, 0);
    bitmap_keep_only(world->replica_bitmaps, 0, 0);
    oracle_lose_checksums(world);
    world->stopped |= !metadata_passes(world);
}

/* The bitmaps survive if no QEMU has the disk open. Each page of the table may lose its last writes. */
static void cut_power(struct world *world)
{
    if (!world->stopped || world->writer)
        kill_qemu(world);
    kill_daemon(world);

    if (pick(world, 2))
        memcpy(world->header, world->synced_header, sizeof(world->header));
    if (pick(world, 2))
        (void)!pwrite(world->table_fd, world->synced_entries, sizeof(world->synced_entries),
                      SCRUB_TABLE_PAGE);
    table_sync(world, NULL);
    oracle_lose_checksums(world);
}

static void cut_network(struct world *world)
{
    world->target.away = !world->target.away && pick(world, 2);
    session_end(world, &world->round);
}

/* ---- decay ---- */

static void decay(struct world *world, struct disk *disk, bool unreadable)
{
    struct block *block = &disk->at[pick(world, BLOCKS)];
    uint32_t s = pick(world, SECTORS);
    if (block->unmapped >> s & 1)
        return;

    world->oracle.decays++;
    if (!unreadable) {
        /* The value is unique, so that one fault never undoes another. */
        block->data[s] = (block->data[s] >> ROT_BITS << ROT_BITS) | world->oracle.decays;
        return;
    }

    block->unreadable |= (uint8_t)(1u << s);
    if (disk == &world->disk && pick(world, 3) == 0)
        block->stuck |= (uint8_t)(1u << s);
}

static void flip_bit(struct world *world)
{
    decay(world, &world->disk, false);
}

static void lose_sector(struct world *world)
{
    decay(world, &world->disk, true);
}

/* Either the medium or a qcow2 table loses it. */
static void lose_block(struct world *world)
{
    uint32_t b = pick(world, BLOCKS);

    for (uint32_t s = 0; s < SECTORS; s++)
        if (world->oracle.truth.at[b].data[s] == 0 && !is_intact(world, b))
            return; /* the zeros might undo an earlier fault */

    world->disk.at[b] = (struct block){.unmapped = pick(world, 2) ? ALL_SECTORS : 0};
    world->oracle.zeroed[b] = ALL_SECTORS;
    world->oracle.decays++;
}

/* How the owner recovers from corrupt metadata. */
static void restore_in_place(struct world *world)
{
    if (!world->marked_corrupt)
        return;

    world->corrupt = world->marked_corrupt = false;
    kill_qemu(world);
    for (uint32_t b = 0; b < BLOCKS; b++)
        guest_write(world, b, ALL_SECTORS);
}

static void corrupt_metadata(struct world *world)
{
    world->corrupt = true;
}

static void decay_entry(struct world *world)
{
    uint32_t at = pick(world, BLOCKS * SCRUB_TABLE_ENTRY);
    uint8_t byte = 0;

    (void)!pread(world->table_fd, &byte, 1, SCRUB_TABLE_PAGE + at);
    byte++;
    (void)!pwrite(world->table_fd, &byte, 1, SCRUB_TABLE_PAGE + at);
    world->oracle.proven[at / SCRUB_TABLE_ENTRY] = false;
    world->oracle.touched[at / SCRUB_TABLE_ENTRY] = ++world->clock;
}

static void decay_table(struct world *world)
{
    if (pick(world, 2))
        world->header[pick(world, SCRUB_TABLE_HEADER)]++;
    else
        world->table_unreadable = true;
    oracle_lose_checksums(world);
}

static void decay_replica(struct world *world)
{
    world->oracle.decays++;
    if (pick(world, 4) == 0)
        world->target.sums[pick(world, BLOCKS)].bytes[SCRUB_SUM_BYTES - 1]++;
    else
        decay(world, &world->target.disk, pick(world, 2));
}

/* A replica with corrupt metadata is replaced, and its recovery points go with it. */
static void corrupt_replica(struct world *world)
{
    session_end(world, &world->round);
    world->target.point = world->target.points.count = 0;
    world->target.damaged = world->target.surveyed = false;
    world->oracle.promised_until_ms = 0;
}

/* ---- playing ---- */

#define EVENT(play, weight, optional) {#play, play, weight, optional}

/* Each world leaves out about half of the optional events, so that no fault always hides another. */
static const struct {
    const char *name;
    void (*play)(struct world *world);
    uint32_t weight;
    bool optional;
} events[] = {
    EVENT(replicate, 100, false),  EVENT(scrub, 150, false),
    EVENT(back_up, 40, true),      EVENT(write_data, 25, false),
    EVENT(target_scrub, 5, false), EVENT(pass_time, 10, false),
    EVENT(stop_or_start, 3, true), EVENT(restore_in_place, 30, false),
    EVENT(kill_daemon, 3, true),   EVENT(kill_qemu, 3, true),
    EVENT(cut_power, 3, true),     EVENT(cut_network, 4, true),
    EVENT(flip_bit, 6, true),      EVENT(lose_sector, 4, true),
    EVENT(lose_block, 2, true),    EVENT(corrupt_metadata, 1, true),
    EVENT(decay_entry, 3, true),   EVENT(decay_table, 2, true),
    EVENT(decay_replica, 4, true), EVENT(corrupt_replica, 1, true),
};
enum { KINDS = sizeof(events) / sizeof(events[0]) };

/* Prints the sessions' next steps. For each block, it then prints its state, and whether each sector
 * is right (.), wrong (x) or unreadable (?), on the disk and in the replica. */
static void trace(const struct world *world, const char *event)
{
    if (!world->traces)
        return;

    printf("%-17s round %2u backup %u %s %2u", event, world->round.steps ? world->round.next : 0,
           world->backup.steps ? world->backup.next : 0,
           world->scrub.steps == pass_steps ? "pass " : "sweep",
           world->scrub.steps ? world->scrub.next : 0);
    for (uint32_t b = 0; b < BLOCKS; b++) {
        const struct block *sides[] = {&world->disk.at[b], &world->target.disk.at[b]};

        printf(" | %-9s", scrub_state_name(world->record.at[b]));
        for (size_t i = 0; i < 2; i++) {
            putchar(' ');
            for (uint32_t s = 0; s < SECTORS; s++) {
                bool right = sides[i]->data[s] == world->oracle.truth.at[b].data[s];
                putchar(sides[i]->unreadable >> s & 1 ? '?' : "x."[right]);
            }
        }
    }
    putchar('\n');
}

static void play_events(struct world *world)
{
    uint32_t limits[KINDS], total = 0;

    for (uint32_t i = 0; i < KINDS; i++) {
        if (!events[i].optional || pick(world, 2))
            total += events[i].weight * (1 + pick(world, 4));
        limits[i] = total;
    }

    for (uint32_t n = 0; n < EVENTS && !world->broken; n++) {
        uint32_t i = 0;
        for (uint32_t drawn = pick(world, total); i + 1 < KINDS && drawn >= limits[i];)
            i++;

        events[i].play(world);
        oracle_check_promise(world);
        trace(world, events[i].name);
    }
}

static void complete(struct world *world, struct session *session, step_fn *const *steps)
{
    session_begin(session, steps);
    for (uint32_t n = 0; session->steps && !world->broken; n++) {
        session_step(world, session);
        check(world, n < STEPS_MAX, "a session never ends");
    }
    if (!world->broken)
        trace(world, "calm");
}

/* The first pass may only find out that the table is unreadable. */
static void scrub_twice(struct world *world)
{
    complete(world, &world->scrub, pass_steps);
    complete(world, &world->scrub, pass_steps);
    complete(world, &world->scrub, sweep_steps);
}

static void check_repairs(struct world *world)
{
    const struct target *target = &world->target;
    const struct bitmap *unsent = bitmap_find(world->replica_bitmaps, target->point);
    bool detectable[BLOCKS], repairable[BLOCKS];

    for (uint32_t b = 0; b < BLOCKS; b++) {
        struct scrub_sum truth = sum_of(&world->oracle.truth.at[b]);
        bool spare = target->point != 0 && !world->disk.at[b].unmapped &&
                     has_sum(&target->disk.at[b], truth);
        bool comparable = spare && unsent && !unsent->sectors[b] && !target->surveyed &&
                          scrub_sum_equal(&target->sums[b], &truth);

        detectable[b] = is_covered(world, b) || comparable;
        repairable[b] = is_covered(world, b) && spare;
    }

    scrub_twice(world);
    for (uint32_t b = 0; b < BLOCKS; b++) {
        bool intact = is_intact(world, b), healthy = world->record.at[b] == SCRUB_HEALTHY;
        check(world, !repairable[b] || (intact && healthy), "repairable damage is not repaired");
        check(world, !detectable[b] || intact || !healthy, "a scrub misses detectable damage");
        check(world, !world->disk.at[b].unreadable || !healthy, "a scrub misses a bad sector");
    }
}

/* Once the owner accepts what is left, the disk and the replica become equal and stay free of
 * problems. */
static void check_recovery(struct world *world)
{
    for (uint32_t n = 0; n < 2; n++) {
        world->job.accepts = true;
        complete(world, &world->scrub, sweep_steps);
        world->job.accepts = false;

        target_scrub(world);
        complete(world, &world->round, round_steps);
        complete(world, &world->scrub, pass_steps);
    }

    for (uint32_t b = 0; b < BLOCKS; b++) {
        check(world, world->record.at[b] == SCRUB_HEALTHY && !world->disk.at[b].unreadable,
              "accepted damage remains");
        check(world, has_sum(&world->target.disk.at[b], sum_of(&world->disk.at[b])),
              "the replica ends up different from the disk");
    }
}

const char *world_play(uint64_t seed, bool traces, struct tally *tally)
{
    static struct world world;

    memset(&world, 0, sizeof(world));
    ppn_random_init(&world.random, seed);
    world.traces = traces;
    world.tally = tally;
    world.target.lies = pick(&world, 4) == 0;
    world.table_fd = memfd_create("table", 0);
    PPN_ASSERT(world.table_fd >= 0);

    play_events(&world);

    end_sessions(&world);
    world.target.away = world.target.lies = world.job.accepts = false;
    if (!metadata_passes(&world))
        restore_in_place(&world);
    check_repairs(&world);
    check_recovery(&world);

    close(world.table_fd);
    return world.broken;
}
