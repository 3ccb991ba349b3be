// SPDX-License-Identifier: ISC
/* The guest and QEMU. A request reaches the disk's file first, and the sender afterwards. Like a file
 * system, the guest never has two writes to one block in flight. */

#include "world.h"

bool disk_covers(const struct disk *disk, const struct disk *older)
{
    bool covers = true;
    for (unsigned i = 0; i < BLOCKS; i++)
        covers &= disk->blocks[i] >= older->blocks[i];
    return covers;
}

void disk_merge(struct disk *disk, const struct disk *other)
{
    for (unsigned i = 0; i < BLOCKS; i++)
        disk->blocks[i] = (uint16_t)later(disk->blocks[i], other->blocks[i]);
}

static uint16_t new_write(struct world *world, unsigned block)
{
    struct guest *guest = &world->guest;
    check(world, guest->write_count < WRITES_MAX - BLOCKS, "a world has too many writes");
    world->writes[++guest->write_count] = (struct write){.flushed = guest->flushed,
                                                         .previous = guest->begun.blocks[block],
                                                         .replaced_ms = NEVER,
                                                         .obsolete_ms = NEVER};
    guest->begun.blocks[block] = guest->write_count;
    return guest->write_count;
}

static void note_finished(struct world *world, unsigned block, uint16_t write)
{
    for (uint16_t old = write; old > world->guest.finished.blocks[block];) {
        old = world->writes[old].previous;
        world->writes[old].replaced_ms = world->now_ms;
    }
    world->guest.finished.blocks[block] = write;
}

static void note_flushed(struct world *world, const struct disk *disk)
{
    for (unsigned block = 0; block < BLOCKS; block++) {
        for (uint16_t old = disk->blocks[block]; old > world->guest.flushed.blocks[block];) {
            old = world->writes[old].previous;
            world->writes[old].obsolete_ms = world->now_ms;
        }
    }
    disk_merge(&world->guest.flushed, disk);
    world->data_changed = true;
}

/* A guest that boots relies on all that it finds. */
void guest_launch(struct world *world)
{
    struct guest *guest = &world->guest;
    trace(world, "the guest boots");
    for (unsigned block = 0; block < BLOCKS; block++) {
        if (guest->file.blocks[block] == 0)
            guest->file.blocks[block] = new_write(world, block);
        note_finished(world, block, guest->file.blocks[block]);
    }
    note_flushed(world, &guest->file);
    guest->synced = guest->file;
    guest->runs = true;
    wake(world, GUEST, world->now_ms);
}

/* What a torn block has afterwards counts as a new write, which fits only with the rest of this disk. */
static void tear_file(struct world *world)
{
    struct guest *guest = &world->guest;
    unsigned first = guest->write_count + 1u;
    for (unsigned block = 0; block < BLOCKS; block++)
        if (guest->file.blocks[block] != guest->synced.blocks[block] && chance(world, 60))
            guest->file.blocks[block] = new_write(world, block);
    for (unsigned write = first; write <= guest->write_count; write++)
        world->writes[write].flushed = guest->file;
    guest->synced = guest->file;
    count(world, CASE_SOURCE_TORN, first <= guest->write_count);
}

void guest_kill(struct world *world, bool power)
{
    world->guest.runs = world->guest.filtered = false;
    memset(world->guest.requests, 0, sizeof(world->guest.requests));
    memset(world->bitmaps, 0, sizeof(world->bitmaps));
    if (power)
        tear_file(world);
}

void guest_finish(struct world *world, struct request *request)
{
    trace(world, "the guest finishes %s %d", request->write != 0 ? "write" : "flush",
          request->write);
    check_wait(world, request);
    if (request->write != 0)
        note_finished(world, request->block, request->write);
    else
        note_flushed(world, &request->covers);
    request->stage = REQUEST_FREE;
}

static void begin_request(struct world *world)
{
    struct guest *guest = &world->guest;
    struct request *request = guest->requests;
    unsigned block = (unsigned)within(world, BLOCKS);
    bool flush = chance(world, guest->flush_percent);
    while (request < guest->requests + REQUESTS_MAX && request->stage != REQUEST_FREE)
        request++;
    for (const struct request *other = guest->requests; other < guest->requests + REQUESTS_MAX;
         other++)
        if (!flush && other->stage != REQUEST_FREE && other->write == guest->begun.blocks[block])
            return;
    if (request == guest->requests + REQUESTS_MAX)
        return;
    *request = (struct request){.stage = REQUEST_BEGUN,
                                .write = flush ? 0 : new_write(world, block),
                                .block = block,
                                .covers = guest->finished,
                                .due_ms = after(world, 1, 100) - 1};
}

static void advance(struct world *world, struct request *request)
{
    struct guest *guest = &world->guest;
    if (request->stage == REQUEST_BEGUN && has_come(world, request->due_ms)) {
        if (request->write != 0)
            guest->file.blocks[request->block] = request->write;
        else
            disk_merge(&guest->synced, &request->covers);
        request->stage = REQUEST_IN_FILE;
        request->due_ms = after(world, 1, 300) - 1;
    }
    if (request->stage == REQUEST_IN_FILE && has_come(world, request->due_ms)) {
        request->stage = REQUEST_QUEUED;
        request->turn = ++guest->turns;
        request->began_ms = world->now_ms;
        if (guest->filtered)
            wake(world, SENDER, world->now_ms);
    }
    if (request->stage == REQUEST_QUEUED && !guest->filtered)
        guest_finish(world, request);
}

void guest_step(struct world *world)
{
    struct guest *guest = &world->guest;
    if (!guest->runs)
        return;
    while (has_come(world, guest->next_ms)) {
        begin_request(world);
        guest->next_ms =
            world->now_ms + 1 + within(world, chance(world, 75) ? 12 : guest->pause_ms);
    }
    for (unsigned i = 0; i < REQUESTS_MAX; i++)
        advance(world, &guest->requests[i]);
}
