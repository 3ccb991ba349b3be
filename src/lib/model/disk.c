// SPDX-License-Identifier: ISC
#include "lib/model/disk.h"

#include <stdbool.h>

#include "lib/base/assert.h"
#include "lib/base/number.h"

#define MIB               (UINT64_C(1) << 20)
#define RESERVE_MIN_BYTES (UINT64_C(1) << 30)
#define RESERVE_MAX_BYTES (UINT64_C(16) << 30)

/* On a small disk, an eighth is less than what a move writes besides its overlays. */
#define MERGE_MARGIN_BYTES (32 * MIB)

enum { RESERVE_SHARE = 20, RESERVE_SMALL_SHARE = 4, NEEDED_SMALL_SHARE = 10 };

/* A floor is the free space that work must leave. It is a number of eighths of one of these. */
enum scale {
    RESERVE, /* 5 GiB on a disk of 100 GiB */
    NEEDED   /* 2 GiB there, and never more than the reserve */
};

enum reservations { LEAVES, BORROWS };

static const struct row {
    enum scale scale;
    unsigned eighths;
    enum reservations reservations;
} rows[PPN_WORKS] = {
    [PPN_WORK_UPLOAD] = {RESERVE, 8, LEAVES},
    [PPN_WORK_IMPORT] = {RESERVE, 8, LEAVES},
    [PPN_WORK_ENCRYPTION] = {RESERVE, 8, LEAVES},
    [PPN_WORK_UNTRASH] = {RESERVE, 8, LEAVES},
    [PPN_WORK_RESERVATION] = {RESERVE, 8, LEAVES},

    [PPN_WORK_NEW_REPLICA] = {NEEDED, 8, LEAVES},

    /* These stop above the floor of PPN_WORK_GUEST, so that they never keep a guest paused. */
    [PPN_WORK_SNAPSHOT] = {NEEDED, 7, BORROWS},
    [PPN_WORK_BACKUP] = {NEEDED, 6, BORROWS},
    [PPN_WORK_REPLICA_GROWTH] = {NEEDED, 6, LEAVES},
    [PPN_WORK_REPLICATION] = {NEEDED, 5, BORROWS},
    [PPN_WORK_ARRIVAL] = {NEEDED, 5, BORROWS},

    /* A resync must work wherever a normal round does, so its tables get an eighth of their own. */
    [PPN_WORK_RESYNC] = {NEEDED, 4, BORROWS},
    [PPN_WORK_RECOVERY] = {NEEDED, 4, LEAVES},
    [PPN_WORK_REPAIR] = {NEEDED, 4, BORROWS},

    /* These have no floor, because they are the ways out of a full disk or a dead machine. */
    [PPN_WORK_EVACUATION] = {NEEDED, 0, BORROWS},
    [PPN_WORK_CLEANUP] = {NEEDED, 0, BORROWS},
    [PPN_WORK_FAILOVER] = {NEEDED, 0, BORROWS},

    /* New headroom stops an eighth early, so that a cancelled move can still merge its overlays. */
    [PPN_WORK_THIN_URGENT] = {NEEDED, 5, LEAVES},
    [PPN_WORK_THIN] = {NEEDED, 4, LEAVES},
    [PPN_WORK_MERGE] = {NEEDED, 4, LEAVES},
    [PPN_WORK_GUEST] = {NEEDED, 4, BORROWS},
};

uint64_t ppn_disk_reserve(uint64_t total_bytes)
{
    uint64_t least = total_bytes > 0 ? ppn_min(total_bytes / RESERVE_SMALL_SHARE, RESERVE_MIN_BYTES)
                                     : RESERVE_MIN_BYTES;

    return ppn_max(least, ppn_min(total_bytes / RESERVE_SHARE, RESERVE_MAX_BYTES));
}

static uint64_t floor_bytes(const struct row *row, uint64_t total_bytes)
{
    uint64_t reserve = ppn_disk_reserve(total_bytes), bytes = reserve;

    if (row->scale == NEEDED)
        bytes = ppn_min(bytes, ppn_min(total_bytes / NEEDED_SMALL_SHARE, PPN_DISK_NEEDED_BYTES));
    uint64_t result = bytes * row->eighths / 8;
    if (row != &rows[PPN_WORK_THIN_URGENT])
        return result;

    uint64_t for_merge = (bytes * rows[PPN_WORK_MERGE].eighths / 8) + MERGE_MARGIN_BYTES;
    return ppn_min(ppn_max(result, for_merge), reserve);
}

/* A move preallocates the blocks that QEMU writes (os_space_preallocate), so it can use root's. */
static struct ppn_disk_figures as_seen_by(enum ppn_work work, struct ppn_disk_figures figures)
{
    if (work == PPN_WORK_EVACUATION) {
        figures.free_bytes += figures.root_bytes;
        figures.root_bytes = figures.deficit_bytes = 0;
    }
    return figures;
}

uint64_t ppn_disk_allowance(enum ppn_work work, struct ppn_disk_figures figures)
{
    PPN_ASSERT(work < PPN_WORKS);
    figures = as_seen_by(work, figures);

    uint64_t usable = ppn_minus(figures.free_bytes, floor_bytes(&rows[work], figures.total_bytes));
    if (rows[work].reservations == BORROWS)
        return usable;

    /* A VM keeps the use of its own reservation, even if the disk can no longer honour them all. */
    return ppn_max(ppn_minus(usable, figures.reserved_bytes), ppn_min(usable, figures.own_bytes));
}

/* Sizes can come from peers, so the sum must not wrap. */
static uint64_t add(uint64_t a, uint64_t b)
{
    return a + ppn_min(b, UINT64_MAX - a);
}

uint64_t ppn_disk_shortage(enum ppn_work work, struct ppn_disk_figures figures, uint64_t bytes)
{
    if (bytes <= ppn_disk_allowance(work, figures))
        return 0;

    figures = as_seen_by(work, figures);
    bool exceeds_own = rows[work].reservations == LEAVES && bytes > figures.own_bytes;
    uint64_t needed =
        add(bytes, floor_bytes(&rows[work], figures.total_bytes) + figures.deficit_bytes);
    return ppn_max(add(needed, exceeds_own ? figures.reserved_bytes : 0) - figures.free_bytes, 1);
}

uint64_t ppn_disk_shortage_mib(enum ppn_work work, struct ppn_disk_figures figures, uint64_t bytes)
{
    uint64_t shortage = ppn_disk_shortage(work, figures, bytes);

    return shortage > 0 ? ((shortage - 1) / MIB) + 1 : 0;
}

uint64_t ppn_disk_reservable(uint64_t total_bytes, uint64_t unreserved_bytes)
{
    struct ppn_disk_figures figures = {.total_bytes = total_bytes, .free_bytes = unreserved_bytes};

    return ppn_disk_allowance(PPN_WORK_RESERVATION, figures);
}

/* A small disk has small steps. Otherwise rounding could hide all the space above its reserve. */
uint64_t ppn_disk_announced_step(uint64_t total_bytes)
{
    enum { SHARE = 128, MIN_BYTES = 8 << 20, MAX_BYTES = 1 << 30 };
    uint64_t step = MAX_BYTES;

    while (step > MIN_BYTES && step > total_bytes / SHARE)
        step /= 2;
    return step;
}

uint64_t ppn_disk_default(uint64_t most_bytes)
{
    return most_bytes < PPN_DISK_DEFAULT_BYTES ? most_bytes >> 30 << 30 : PPN_DISK_DEFAULT_BYTES;
}
