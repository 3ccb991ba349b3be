// SPDX-License-Identifier: ISC
/* The VM's machine: its guest, QEMU's bitmaps, sessions, and vm_increment_table.c. */

#include <unistd.h>

#include "lib/base/assert.h"
#include "world.h"

struct scrub_sum scrub_sum_of(const uint8_t *block)
{
    struct scrub_sum sum;
    memcpy(&sum, block, sizeof(sum));
    return sum;
}

/* ---- QEMU ---- */

void write_sector(struct block *block, uint32_t s, uint32_t value)
{
    block->data[s] = value;
    block->unmapped &= (uint8_t)~(1u << s);
    block->unreadable &= (uint8_t)(~(1u << s) | block->stuck);
}

static void copy_before_write(const struct world *world, struct session *stream, uint32_t b)
{
    if (!stream->saved[b])
        stream->scratch.at[b] = world->disk.at[b];
    stream->saved[b] = true;
}

void guest_write(struct world *world, uint32_t b, uint8_t sectors)
{
    bool discards = pick(world, 8) == 0;

    copy_before_write(world, &world->round, b);
    copy_before_write(world, &world->backup, b);
    for (uint32_t s = 0; s < SECTORS; s++) {
        if (!(sectors >> s & 1))
            continue;
        world->oracle.truth.at[b].data[s] = discards ? 0 : ++world->clock << ROT_BITS;
        write_sector(&world->disk.at[b], s, world->oracle.truth.at[b].data[s]);
    }

    world->resync_bitmap.sectors[b] |= sectors;
    for (uint32_t i = 0; i < BITMAPS; i++) {
        world->table_bitmaps[i].sectors[b] |= sectors;
        world->replica_bitmaps[i].sectors[b] |= sectors;
    }

    world->oracle.proven[b] = false;
    world->oracle.rotten[b] &= (uint8_t)~sectors;
    world->oracle.zeroed[b] &= (uint8_t)~sectors;
    world->oracle.touched[b] = ++world->clock;
}

struct bitmap *bitmap_find(struct bitmap *all, uint32_t point)
{
    for (uint32_t i = 0; i < BITMAPS; i++)
        if (point != 0 && all[i].point == point)
            return &all[i];
    return NULL;
}

uint32_t bitmap_add(struct world *world, struct bitmap *all)
{
    uint32_t i = 0;
    while (i < BITMAPS && all[i].point != 0)
        i++;

    PPN_ASSERT(i < BITMAPS);
    all[i] = (struct bitmap){.point = ++world->clock};
    return all[i].point;
}

void bitmap_keep_only(struct bitmap *all, uint32_t point, uint32_t other)
{
    for (uint32_t i = 0; i < BITMAPS; i++)
        if (all[i].point != point && all[i].point != other)
            all[i].point = 0;
}

bool metadata_passes(struct world *world)
{
    world->marked_corrupt |= world->corrupt;
    return !world->marked_corrupt;
}

/* ---- sessions ---- */

void session_begin(struct session *session, step_fn *const *steps)
{
    session->steps = steps;
    session->next = session->block = 0;
}

void session_go_to(struct session *session, step_fn *step)
{
    for (session->next = 0; session->steps[session->next] != step;)
        session->next++;
}

void session_repeat_for_blocks(struct session *session)
{
    session->block = (session->block + 1) % BLOCKS;
    session->next -= session->block != 0;
}

void session_step(struct world *world, struct session *session)
{
    if (world->marked_corrupt)
        session_end(world, session);
    else
        session->steps[session->next++](world, session);
}

void session_take_turn(struct world *world, struct session *session)
{
    if (world->writer)
        session->next--;
    else
        world->writer = session;
}

void session_end_turn(struct world *world, struct session *session)
{
    if (world->writer == session) {
        world->writer = NULL;
        world->paused = false;
    }
}

void session_end(struct world *world, struct session *session)
{
    /* The next advance may outdate what an interrupted round has read. */
    if (session == &world->round && world->writer == session)
        memset(world->oracle.seen, 0, sizeof(world->oracle.seen));

    session_end_turn(world, session);
    session->steps = NULL;
}

/* ---- the source table ---- */

uint32_t table_point(const struct session *session)
{
    uint32_t point;
    memcpy(&point, &session->source.table.header.point, sizeof(point));
    return point;
}

struct scrub_table table_of(const struct world *world, const struct session *session)
{
    return (struct scrub_table){.fd = world->table_unreadable ? -1 : world->table_fd,
                                .header = session->source.table.header};
}

void table_outdate(struct scrub_table *table, const struct bitmap *dirty)
{
    for (uint32_t b = 0; b < BLOCKS; b++) {
        if (dirty->sectors[b])
            scrub_table_outdate(table, b, b + 1);
    }
}

static void enter_point(struct session *session, uint32_t point)
{
    memcpy(&session->source.table.header.point, &point, sizeof(point));
    session->source.table.header.serial++;
}

static void store_header(struct world *world, struct session *session)
{
    table_sync(world, session);
    scrub_header_encode(&session->source.table.header, world->header);
    session->stored_point = table_point(session);
    world->deferred_from = world->deferred_to = 0;
}

void table_open(struct world *world, struct session *session)
{
    struct scrub_access *access = &session->source.table;

    session->opened = ++world->clock;
    access->writes = session != &world->backup;
    access->present = scrub_header_parse(world->header, &access->header) &&
                      bitmap_find(world->table_bitmaps, table_point(session));
    session->stored_point = table_point(session);
    if (access->present && world->deferred_from == session->stored_point &&
        bitmap_find(world->table_bitmaps, world->deferred_to))
        enter_point(session, world->deferred_to);

    access->damage.count = 0;
    for (uint32_t b = 0; b < BLOCKS; b++) {
        if (world->record.at[b] != SCRUB_HEALTHY)
            scrub_ranges_set(&access->damage, (struct scrub_range){b, b + 1, world->record.at[b]});
    }

    if (!access->writes) {
        if (!access->present && access->damage.count > 0)
            session_end(world, session);
        return;
    }

    bitmap_keep_only(world->table_bitmaps, access->present ? table_point(session) : 0,
                     session->stored_point);
    if (table_point(session) != session->stored_point &&
        (session != &world->round || session->kind != CHANGES))
        store_header(world, session);
    if (!access->present) {
        oracle_lose_checksums(world);
        access->header = (struct scrub_header){.generation = ppn_random_u64(&world->random)};
        access->present = true;
        session->next_point = bitmap_add(world, world->table_bitmaps);
        table_commit(world, session);
    }
}

/* A writer starts the next bitmap in the same transaction. */
void table_copy_bitmap(struct world *world, struct session *session)
{
    const struct bitmap *bitmap = bitmap_find(world->table_bitmaps, table_point(session));
    if (!session->source.table.present)
        return;
    if (!bitmap) {
        session_end(world, session);
        return;
    }

    session->dirty = *bitmap;
    if (session->source.table.writes)
        session->next_point = bitmap_add(world, world->table_bitmaps);
}

void table_sync(struct world *world, struct session *session)
{
    (void)session;
    memcpy(world->synced_header, world->header, sizeof(world->header));
    memset(world->synced_entries, 0, sizeof(world->synced_entries));
    (void)!pread(world->table_fd, world->synced_entries, sizeof(world->synced_entries),
                 SCRUB_TABLE_PAGE);
}

void table_commit(struct world *world, struct session *session)
{
    if (!session->source.table.present)
        return;

    enter_point(session, session->next_point);
    store_header(world, session);
    oracle_commit(world);
}

void table_commit_round(struct world *world, struct session *session)
{
    if (!session->source.table.present || session->kind != CHANGES || world->stopped ||
        table_point(session) != session->stored_point || pick(world, 2)) {
        table_commit(world, session);
        return;
    }

    enter_point(session, session->next_point);
    world->deferred_from = session->stored_point;
    world->deferred_to = session->next_point;
    /* The end of the daemon would cost the checksums that this round has computed. */
    memset(world->oracle.seen, 0, sizeof(world->oracle.seen));
}

void table_discard(struct world *world, struct session *session)
{
    session->source.table.present = false;
    if (!session->source.table.writes)
        return;

    (void)!ftruncate(world->table_fd, 0);
    memset(world->header, 0, sizeof(world->header));
    memset(world->oracle.proven, 0, sizeof(world->oracle.proven));
    world->table_unreadable = false;
    table_sync(world, session);
    oracle_lose_checksums(world);
}
