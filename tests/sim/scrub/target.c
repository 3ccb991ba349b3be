// SPDX-License-Identifier: ISC
/* The replica's machine, as in vm_replica_check.c, vm_replica_apply.c and routes_replica.c. */

#include "lib/base/assert.h"
#include "world.h"

void target_scrub(struct world *world)
{
    struct target *target = &world->target;

    for (uint32_t b = 0; b < BLOCKS; b++)
        target->damaged |= target->point != 0 && !has_sum(&target->disk.at[b], target->sums[b]);
}

/* A damaged replica discards its checksums, and describes what it really has. */
void target_survey(struct world *world)
{
    struct target *target = &world->target;
    if (!target->damaged)
        return;

    target->surveyed = true;
    for (uint32_t b = 0; b < BLOCKS; b++) {
        target->sums[b] = sum_of(&target->disk.at[b]);
        if (target->disk.at[b].unreadable)
            memset(&target->sums[b], 0xff, sizeof(target->sums[b]));
    }
}

static void keep_state(struct world *world)
{
    struct target *target = &world->target;
    uint8_t number[10] = {[9] = (uint8_t)target->point_count};
    struct vm_recovery_point point = {.id = ppn_request_id_make(world->now_unix_ms, number),
                                      .data_unix_ms = world->now_unix_ms};

    PPN_ASSERT(target->point_count < POINTS_MAX);
    target->states[target->point_count++] = target->disk;
    vm_recovery_points_add(&target->points, &point);
}

/* Returns false if a new checksum would hide damage in the rest of a block. */
static bool merge(const struct target *target, const struct session *round, struct disk *merged)
{
    for (uint32_t b = 0; b < BLOCKS; b++) {
        uint8_t sectors = round->wanted.sectors[b];
        if (sectors && sectors != ALL_SECTORS && !has_sum(&target->disk.at[b], target->sums[b]))
            return false;

        for (uint32_t s = 0; s < SECTORS; s++) {
            if (sectors >> s & 1)
                write_sector(&merged->at[b], s, round->sent.at[b].data[s]);
        }
    }
    return true;
}

void target_apply(struct world *world, const struct session *round)
{
    struct target *target = &world->target;
    struct disk before = target->disk, merged = target->disk;
    bool resync = round->kind == RESYNC, changes = false;

    if (target->away || (target->damaged && !(resync && target->surveyed)))
        return;
    if (!merge(target, round, &merged)) {
        target_scrub(world);
        return;
    }

    for (uint32_t b = 0; b < BLOCKS; b++) {
        if (round->wanted.sectors[b] && !has_sum(&merged.at[b], target->sums[b])) {
            target->sums[b] = sum_of(&merged.at[b]);
            target->old.at[b] = before.at[b];
            changes = true;
        }
    }

    if (vm_recovery_point_is_needed(resync, !target->damaged, changes))
        keep_state(world);
    if (resync && !target->damaged && changes)
        oracle_resynced(world, &before);

    target->disk = merged;
    target->point = round->point;
    target->damaged = target->surveyed = false;
    world->tally->rounds++;
    world->tally->resyncs += resync;
}

/* It replays a block or forges one, and vouches for it. */
static void lie(struct world *world, struct fetch *fetch, uint32_t b)
{
    if (pick(world, 2))
        fetch->blocks.at[b] = world->target.old.at[b];
    else
        fetch->blocks.at[b].data[pick(world, SECTORS)] = ++world->clock << ROT_BITS;

    fetch->listed[b] = sum_of(&fetch->blocks.at[b]);
    fetch->intact[b] = fetch->lied = true;
}

void target_answer(struct world *world, struct fetch *fetch)
{
    const struct target *target = &world->target;

    *fetch = (struct fetch){.outcome = target->away ? SCRUB_REPLICA_AWAY : SCRUB_REPLICA_NONE};
    if (target->away || target->point == 0)
        return;

    fetch->outcome = SCRUB_REPLICA_READ;
    fetch->point = target->point;
    fetch->blocks = target->disk;
    fetch->has_list = !target->surveyed;
    for (uint32_t b = 0; b < BLOCKS; b++) {
        fetch->listed[b] = target->sums[b];
        fetch->intact[b] = !target->surveyed && has_sum(&target->disk.at[b], target->sums[b]);
        if (target->lies && pick(world, 2))
            lie(world, fetch, b);
    }
}
