// SPDX-License-Identifier: ISC
/* Reads one slice of a disk or a snapshot. The guest may be writing meanwhile, so what is found is
 * only a suspicion, until the bitmaps have been consulted. */

#include <stdlib.h>

#include "lib/base/number.h"
#include "lib/os/os_clock.h"
#include "vm/scrub/helper/scrub_helper.h"

struct scan {
    struct scrub_helper *helper;
    uint32_t listed;  /* the first entry of the replica's list that has not been passed */
    uint64_t in_base; /* the next block that the base image has data for */
    struct vm_chain *newer;
    struct scrub_table newer_table;
};

enum ppn_error scrub_open_disk(struct scrub_helper *helper, const char *tag,
                               struct vm_chain **chain)
{
    struct vm_chain *opened = NULL;
    if (vm_chain_open_fds(SCRUB_FD_DISK, helper->order.formats, helper->order.layer_count, &opened,
                          &helper->failure))
        return helper->failure.code;

    free(*chain);
    *chain = opened;
    if (tag[0] && !vm_chain_use_snapshot(opened, tag))
        return ppn_fail(&helper->failure, PPN_ERROR_NOT_FOUND, "the disk has no such snapshot");
    return PPN_OK;
}

static void report(struct scrub_helper *helper, uint32_t block, uint32_t flags)
{
    helper->shared->found[helper->answer.count++] = (struct scrub_found){block, flags};
}

/* Returns whether the block is readable, and consistent with the table. */
static bool verify(struct scrub_helper *helper, uint32_t block, struct scrub_sum *sum)
{
    static uint8_t data[SCRUB_BLOCK_BYTES];
    uint64_t offset = (uint64_t)block << SCRUB_BLOCK_BITS;

    if (vm_chain_cover(helper->chain, offset, sizeof(data)).data)
        helper->answer.read_bytes += sizeof(data);
    if (!vm_chain_read(helper->chain, 0, offset, data, sizeof(data)))
        return false;

    *sum = scrub_sum_of(data);
    scrub_table_collect(&helper->table, block, data, sum);
    return scrub_table_learn(&helper->table, block, sum, &helper->order.table.damage) !=
           SCRUB_MISMATCH;
}

/* Returns the first block from `block` on that the replica lists and the base image has no data for,
 * or else `end`. If disk.qcow2 has lost such a block, the list may be its only trace. */
static uint32_t next_listed(struct scan *scan, uint32_t block, uint32_t end)
{
    const struct scrub_helper *helper = scan->helper;

    for (uint32_t i = scan->listed; i < helper->order.listed_count; i++) {
        uint32_t listed = ppn_read_u32(helper->shared->listed[i].block);
        if (listed < block || listed >= end)
            continue;
        if (helper->order.layer_count == 1)
            return listed;

        if (scan->in_base <= listed)
            scan->in_base =
                vm_chain_next(helper->chain, 1, scrub_sector_offset(listed, 0), false) >>
                SCRUB_BLOCK_BITS;
        if (scan->in_base != listed)
            return listed;
    }
    return end;
}

/* Visits the blocks that are in disk.qcow2, the table or the replica's list. Base images have their
 * own scrub. Each of the three is searched again only after its last result has been passed. */
static void walk(struct scan *scan, void (*visit)(struct scan *scan, uint32_t block))
{
    struct scrub_helper *helper = scan->helper;
    struct ppn_instant deadline = ppn_after(os_clock_monotonic(), helper->order.slice);
    uint32_t blocks = scrub_blocks(vm_chain_disk_bytes(helper->chain));
    uint32_t block = helper->order.first_block;
    uint32_t end = (uint32_t)ppn_min(helper->order.end_block, blocks);
    uint64_t in_disk = 0, in_table = 0, in_list = 0;

    while (block < end) {
        if (in_disk <= block)
            in_disk = vm_chain_next(helper->chain, 0, (uint64_t)block << SCRUB_BLOCK_BITS, false) >>
                      SCRUB_BLOCK_BITS;
        if (in_table <= block)
            in_table = scrub_table_next(&helper->table, block, end);
        if (in_list <= block)
            in_list = next_listed(scan, block, end);
        block = (uint32_t)ppn_min(in_disk, ppn_min(in_table, in_list));

        if (block < end)
            visit(scan, block++);
        if (helper->answer.count == SCRUB_FOUND_MAX || ppn_due(deadline, os_clock_monotonic()))
            break;
    }
    helper->answer.next_block = block < blocks ? block : 0;
}

/* ---- the current state ---- */

static struct scrub_sum replica_sum(struct scan *scan, uint32_t block)
{
    for (; scan->listed < scan->helper->order.listed_count; scan->listed++) {
        const struct scrub_listed *listed = &scan->helper->shared->listed[scan->listed];
        if (ppn_read_u32(listed->block) == block)
            return listed->sum;
        if (ppn_read_u32(listed->block) > block)
            break;
    }
    return (struct scrub_sum){0};
}

static void visit_current(struct scan *scan, uint32_t block)
{
    struct scrub_sum sum, theirs = replica_sum(scan, block);

    vm_chain_read_ahead(scan->helper->chain, scrub_sector_offset(block, 0));
    if (!verify(scan->helper, block, &sum))
        report(scan->helper, block, SCRUB_FLAG_DAMAGED);
    else if (scan->helper->order.has_replica && !scrub_sum_equal(&sum, &theirs))
        report(scan->helper, block, 0);
}

enum ppn_error scrub_scan(struct scrub_helper *helper)
{
    static struct scrub_piece piece;
    helper->table.piece = &piece;

    enum ppn_error error = scrub_open_disk(helper, "", &helper->chain);
    if (!error)
        walk(&(struct scan){.helper = helper}, visit_current);
    return error;
}

/* ---- snapshots ---- */

static bool is_shared(const struct scan *scan, uint32_t block)
{
    for (uint32_t sector = 0; sector < SCRUB_SECTORS; sector++) {
        uint64_t offset = scrub_sector_offset(block, sector);
        if (!vm_chain_shares(scan->helper->chain, scan->newer, offset, SCRUB_SECTOR_BYTES))
            return false;
    }
    return true;
}

/* A shared block has been read already. It inherits its checksum, which protects it once the guest
 * has overwritten the newer state. */
static void visit_snapshot(struct scan *scan, uint32_t block)
{
    static const struct scrub_ranges no_damage;
    struct scrub_helper *helper = scan->helper;
    struct scrub_entry newer = scrub_table_get(&scan->newer_table, block);
    struct scrub_sum sum;

    if (newer.knowledge == SCRUB_CURRENT && is_shared(scan, block) &&
        scrub_table_learn(&helper->table, block, &newer.sum, &no_damage) != SCRUB_MISMATCH)
        return;

    if (!verify(helper, block, &sum))
        report(helper, block, SCRUB_FLAG_DAMAGED);
}

enum ppn_error scrub_scan_snapshot(struct scrub_helper *helper)
{
    struct scan scan = {
        .helper = helper,
        .newer_table = {.fd = SCRUB_FD_OTHER, .header = helper->order.newer_header}};

    enum ppn_error error = scrub_open_disk(helper, helper->order.name, &helper->chain);
    if (error == PPN_ERROR_NOT_FOUND) {
        report(helper, 0, SCRUB_FLAG_DAMAGED);
        return PPN_OK;
    }
    if (error)
        return error;

    scan.newer_table.failed = scrub_open_disk(helper, helper->order.newer, &scan.newer) != PPN_OK;
    walk(&scan, visit_snapshot);
    free(scan.newer);
    return PPN_OK;
}
