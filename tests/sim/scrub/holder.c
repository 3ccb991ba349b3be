// SPDX-License-Identifier: ISC
/* The replica's machine, as in vm_replica_check.c, vm_replica_apply.c and routes_replica.c. */

#include "base/assert.h"
#include "world.h"

void holder_scrub(struct world *world)
{
    struct holder *holder = &world->holder;

    for (uint32_t b = 0; b < BLOCKS; b++)
        holder->damaged |= holder->point != 0 && !has_sum(&holder->disk.at[b], holder->sums[b]);
}

/* A damaged replica gives up its checksums, and describes what it really has. */
void holder_survey(struct world *world)
{
    struct holder *holder = &world->holder;
    if (!holder->damaged)
        return;

    holder->surveyed = true;
    for (uint32_t b = 0; b < BLOCKS; b++) {
        holder->sums[b] = sum_of(&holder->disk.at[b]);
        if (holder->disk.at[b].unreadable)
            memset(&holder->sums[b], 0xff, sizeof(holder->sums[b]));
    }
}

static void keep_state(struct world *world)
{
    struct holder *holder = &world->holder;
    uint8_t number[10] = {[9] = (uint8_t)holder->point_count};
    struct vm_recovery_point point = {.id = ppn_request_id_make(world->now_unix_ms, number),
                                      .data_unix_ms = world->now_unix_ms};

    PPN_ASSERT(holder->point_count < POINTS_MAX);
    holder->states[holder->point_count++] = holder->disk;
    vm_recovery_points_add(&holder->points, &point);
}

/* Returns false if a new checksum would hide damage in the rest of a block. */
static bool merge(const struct holder *holder, const struct session *round, struct disk *merged)
{
    for (uint32_t b = 0; b < BLOCKS; b++) {
        uint8_t sectors = round->wanted.sectors[b];
        if (sectors && sectors != ALL_SECTORS && !has_sum(&holder->disk.at[b], holder->sums[b]))
            return false;

        for (uint32_t s = 0; s < SECTORS; s++) {
            if (sectors >> s & 1)
                write_sector(&merged->at[b], s, round->sent.at[b].data[s]);
        }
    }
    return true;
}

void holder_apply(struct world *world, const struct session *round)
{
    struct holder *holder = &world->holder;
    struct disk before = holder->disk, merged = holder->disk;
    bool resync = round->kind == RESYNC, changes = false;

    if (holder->away || (holder->damaged && !(resync && holder->surveyed)))
        return;
    if (!merge(holder, round, &merged)) {
        holder_scrub(world);
        return;
    }

    for (uint32_t b = 0; b < BLOCKS; b++) {
        if (round->wanted.sectors[b] && !has_sum(&merged.at[b], holder->sums[b])) {
            holder->sums[b] = sum_of(&merged.at[b]);
            holder->old.at[b] = before.at[b];
            changes = true;
        }
    }

    if (vm_recovery_point_is_needed(resync, !holder->damaged, changes))
        keep_state(world);
    if (resync && !holder->damaged && changes)
        oracle_resynced(world, &before);

    holder->disk = merged;
    holder->point = round->point;
    holder->damaged = holder->surveyed = false;
    world->tally->rounds++;
    world->tally->resyncs += resync;
}

/* It replays a block or forges one, and vouches for it. */
static void lie(struct world *world, struct fetch *fetch, uint32_t b)
{
    if (pick(world, 2))
        fetch->blocks.at[b] = world->holder.old.at[b];
    else
        fetch->blocks.at[b].data[pick(world, SECTORS)] = ++world->clock << ROT_BITS;

    fetch->listed[b] = sum_of(&fetch->blocks.at[b]);
    fetch->intact[b] = fetch->lied = true;
}

void holder_answer(struct world *world, struct fetch *fetch)
{
    const struct holder *holder = &world->holder;

    *fetch = (struct fetch){.outcome = holder->away ? SCRUB_REPLICA_AWAY : SCRUB_REPLICA_NONE};
    if (holder->away || holder->point == 0)
        return;

    fetch->outcome = SCRUB_REPLICA_READ;
    fetch->point = holder->point;
    fetch->blocks = holder->disk;
    fetch->has_list = !holder->surveyed;
    for (uint32_t b = 0; b < BLOCKS; b++) {
        fetch->listed[b] = holder->sums[b];
        fetch->intact[b] = !holder->surveyed && has_sum(&holder->disk.at[b], holder->sums[b]);
        if (holder->lies && pick(world, 2))
            lie(world, fetch, b);
    }
}
