// SPDX-License-Identifier: ISC
/* ppn-scrub reads and repairs a disk for the daemon. See scrub_protocol.h. */

#include <errno.h>
#include <fcntl.h>
#include <libnbd.h>
#include <sodium.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include "lib/base/number.h"
#include "lib/os/os_file.h"
#include "lib/os/os_sparse.h"
#include "lib/unpack/confine.h"
#include "vm/increment/vm_checksums.h"
#include "vm/job/vm_helper_child.h"
#include "vm/scrub/core/scrub_case.h"
#include "vm/scrub/helper/scrub_helper.h"
#include "vm/scrub/table/scrub_bitmap.h"

_Static_assert(sizeof(struct scrub_sum) == sizeof(struct vm_checksum), "both sides compare them");
enum { PAGE_SUMS = 256 };

/* ---- bitmaps ---- */

static enum ppn_error read_bitmaps(struct scrub_helper *helper)
{
    static const char own[] = SCRUB_BITMAP_CONTEXT(SCRUB_BITMAP_TABLE);
    static const char theirs[] = SCRUB_BITMAP_CONTEXT(SCRUB_BITMAP_REPLICA);
    static struct scrub_bitmap dirty, unreplicated;
    const struct scrub_order *order = &helper->order;
    struct scrub_table *table = order->operation == SCRUB_OP_OUTDATE ? &helper->table : NULL;

    struct nbd_handle *nbd = nbd_create();
    if (!nbd || nbd_set_export_name(nbd, order->name) != 0 || nbd_add_meta_context(nbd, own) != 0 ||
        nbd_add_meta_context(nbd, theirs) != 0 || nbd_connect_socket(nbd, SCRUB_FD_OTHER) != 0 ||
        !scrub_bitmap_read(&dirty, nbd, own, table) ||
        (order->has_replica && !scrub_bitmap_read(&unreplicated, nbd, theirs, NULL)))
        return ppn_fail(&helper->failure, PPN_ERROR_IO, "cannot read a dirty bitmap from QEMU");
    (void)nbd_shutdown(nbd, 0);

    for (uint32_t i = 0; i < order->found_count + order->batch_count; i++) {
        struct scrub_found *found = i < order->found_count
                                        ? &helper->shared->found[i]
                                        : &helper->shared->batch[i - order->found_count].at;
        if (scrub_bitmap_has(&dirty, found->block))
            found->flags |= SCRUB_FLAG_DIRTY;
        if (!order->has_replica || scrub_bitmap_has(&unreplicated, found->block))
            found->flags |= SCRUB_FLAG_UNREPLICATED;
    }
    return PPN_OK;
}

/* ---- single blocks ---- */

/* The last sector of a disk may be short. */
static size_t sector_size(const struct scrub_helper *helper, uint64_t offset)
{
    uint64_t disk_bytes = vm_chain_disk_bytes(helper->chain);
    return offset < disk_bytes ? ppn_min(SCRUB_SECTOR_BYTES, disk_bytes - offset) : 0;
}

static void read_block(struct scrub_helper *helper, struct scrub_block *block)
{
    block->at.flags = block->unreadable = block->rewritable = 0;

    for (uint32_t sector = 0; sector < SCRUB_SECTORS; sector++) {
        uint64_t offset = scrub_sector_offset(block->at.block, sector);
        uint8_t *data = block->data + scrub_sector_offset(0, sector);

        if (vm_chain_locate(helper->chain, offset, sector_size(helper, offset)) != 0)
            block->rewritable |= 1u << sector;
        if (!vm_chain_read(helper->chain, 0, offset, data, SCRUB_SECTOR_BYTES)) {
            block->unreadable |= 1u << sector;
            memset(data, 0, SCRUB_SECTOR_BYTES);
        }
    }
    block->sum = scrub_sum_of(block->data);
}

static enum ppn_error examine_block(struct scrub_helper *helper, struct scrub_block *block)
{
    struct scrub_entry entry = scrub_table_get(&helper->table, block->at.block);

    block->knowledge = entry.knowledge;
    block->expected = entry.sum;
    read_block(helper, block);
    return PPN_OK;
}

static enum ppn_error write_sector(struct scrub_helper *helper, const struct scrub_block *block,
                                   uint32_t sector)
{
    uint64_t offset = scrub_sector_offset(block->at.block, sector);
    off_t file_offset = (off_t)vm_chain_locate(helper->chain, offset, sector_size(helper, offset));
    if (file_offset == 0)
        return ppn_fail(&helper->failure, PPN_ERROR_IO,
                        "a damaged block has moved within the file");

    const uint8_t *data = block->data + scrub_sector_offset(0, sector);
    if (!helper->order.relocates &&
        pwrite(SCRUB_FD_DISK, data, SCRUB_SECTOR_BYTES, file_offset) == SCRUB_SECTOR_BYTES)
        return PPN_OK;

    (void)!fallocate(SCRUB_FD_DISK, FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE, file_offset,
                     SCRUB_SECTOR_BYTES);
    errno = ENOSPC; /* a short write sets no errno */
    if (pwrite(SCRUB_FD_DISK, data, SCRUB_SECTOR_BYTES, file_offset) != SCRUB_SECTOR_BYTES)
        return os_fail(&helper->failure, "cannot write to the VM's disk");
    return PPN_OK;
}

static enum ppn_error write_block(struct scrub_helper *helper, struct scrub_block *block)
{
    if (!(block->at.flags & SCRUB_FLAG_WRITE))
        return PPN_OK;

    for (uint32_t sector = 0; sector < SCRUB_SECTORS; sector++)
        if ((block->to_write >> sector & 1) && write_sector(helper, block, sector))
            return helper->failure.code;

    struct scrub_entry entry = {.knowledge = block->knowledge, .sum = block->expected};
    block->sum = scrub_sum_of(block->data);
    if (scrub_write_changes_entry(&entry, &block->sum))
        scrub_table_put(&helper->table, block->at.block, &block->sum);
    return PPN_OK;
}

static enum ppn_error for_batch(struct scrub_helper *helper,
                                enum ppn_error (*each)(struct scrub_helper *, struct scrub_block *))
{
    enum ppn_error error = scrub_open_disk(helper, "", &helper->chain);
    for (uint32_t i = 0; !error && i < helper->order.batch_count; i++)
        error = each(helper, &helper->shared->batch[i]);
    return error;
}

/* ---- on the replica's machine ---- */

static enum ppn_error read_replica_block(struct scrub_helper *helper, struct scrub_block *block)
{
    read_block(helper, block);

    if (os_sparse_read(SCRUB_FD_TABLE, vm_checksums_offset(block->at.block), block->expected.bytes,
                       SCRUB_SUM_BYTES) != 0 ||
        !scrub_sum_equal(&block->sum, &block->expected))
        block->at.flags = SCRUB_FLAG_DAMAGED;
    return PPN_OK;
}

static enum ppn_error list_checksums(struct scrub_helper *helper)
{
    struct scrub_sum page[PAGE_SUMS];
    uint64_t block = helper->order.first_block;

    while (helper->answer.count + PAGE_SUMS <= SCRUB_LISTED_MAX) {
        uint64_t offset = os_sparse_next_data(SCRUB_FD_TABLE, vm_checksums_offset(block));
        if (offset == UINT64_MAX)
            return PPN_OK;
        if (os_sparse_read(SCRUB_FD_TABLE, offset, (uint8_t *)page, sizeof(page)) != 0)
            return ppn_fail(&helper->failure, PPN_ERROR_IO, "cannot read the replica's checksums");

        block = (offset - VM_CHECKSUMS_HEADER) / VM_CHECKSUM_BYTES;
        for (size_t i = 0; i < PAGE_SUMS; i++, block++) {
            if (ppn_all_zero(page[i].bytes, SCRUB_SUM_BYTES))
                continue;
            struct scrub_listed *listed = &helper->shared->listed[helper->answer.count++];
            struct ppn_writer writer = ppn_writer(listed->block, sizeof(listed->block));
            ppn_write_u32(&writer, (uint32_t)block);
            listed->sum = page[i];
        }
    }
    helper->answer.next_block = block;
    return PPN_OK;
}

/* ---- the program ---- */

static enum ppn_error run(struct scrub_helper *helper)
{
    switch (helper->order.operation) {
    case SCRUB_OP_SCAN:
        return scrub_scan(helper);
    case SCRUB_OP_SCAN_SNAPSHOT:
        return scrub_scan_snapshot(helper);
    case SCRUB_OP_OUTDATE:
    case SCRUB_OP_FILTER:
        return read_bitmaps(helper);
    case SCRUB_OP_EXAMINE:
        return for_batch(helper, examine_block);
    case SCRUB_OP_WRITE:
        return for_batch(helper, write_block);
    case SCRUB_OP_LIST:
        return list_checksums(helper);
    case SCRUB_OP_READ:
        return for_batch(helper, read_replica_block);
    }
    return PPN_ERROR_INVALID;
}

static enum ppn_error prepare(struct scrub_helper *helper)
{
    const struct scrub_order *order = &helper->order;

    helper->table = (struct scrub_table){.fd = SCRUB_FD_TABLE, .header = order->table.header};
    helper->shared =
        mmap(NULL, sizeof(*helper->shared), PROT_READ | PROT_WRITE, MAP_SHARED, SCRUB_FD_SHARED, 0);
    if (helper->shared == MAP_FAILED || sodium_init() < 0)
        return ppn_fail(&helper->failure, PPN_ERROR_NO_MEMORY, "out of memory");

    /* The page cache may hold a wrong or failed read, which QEMU would continue to get. */
    if (order->operation == SCRUB_OP_EXAMINE)
        (void)posix_fadvise(SCRUB_FD_DISK, 0, 0, POSIX_FADV_DONTNEED);
    if (order->slice.ns > 0)
        vm_helper_lower_priority();
    vm_chain_bypass_cache(SCRUB_FD_DISK, order->layer_count);

    unpack_confine();
    return PPN_OK;
}

int main(int argc, char **)
{
    static struct scrub_helper helper;

    vm_helper_begin(argc, &helper.order, sizeof(helper.order), SCRUB_PROTOCOL);
    helper.answer.failed = prepare(&helper) || run(&helper);
    helper.answer.table_failed = !scrub_table_flush(&helper.table);

    vm_helper_finish(&helper.answer, sizeof(helper.answer),
                     helper.answer.failed ? helper.failure.text : "");
}
