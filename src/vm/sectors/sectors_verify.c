// SPDX-License-Identifier: ISC
/* Compares a frozen disk or a snapshot with its checksums, in the same order as the transfer that
 * is reading it. See vm/host/damage/vm_verifier.h. */

#include <stddef.h>
#include <stdlib.h>
#include <unistd.h>

#include "lib/base/number.h"
#include "vm/disk/vm_chain.h"
#include "vm/scrub/table/scrub_bitmap.h"
#include "vm/sectors/sectors_protocol.h"
#include "vm/sectors/stored_bitmap.h"

enum { POLL_US = 20000 };

static struct vm_chain *disk, *snapshot;
static struct scrub_table table = {.fd = SECTORS_FD_TABLE};
static struct scrub_table snapshot_table = {.fd = SECTORS_FD_SNAPSHOT_TABLE,
                                            .header.generation = SCRUB_TABLE_VERSION};
static struct sectors_progress progress;

static uint64_t offset_of(uint64_t block)
{
    return block << SCRUB_BLOCK_BITS;
}

/* Reports progress, and waits until the transfer is close to `position`. After a mismatch the
 * transfer has to be repeated anyway, so the rest is checked at full speed, and one repair can
 * cover all the damage. */
static void reach(uint64_t position, const struct sectors_answer *answer)
{
    size_t own = offsetof(struct sectors_progress, verified);

    progress.blocks++;
    if (answer->disk_count == 0)
        progress.verified = position;
    (void)!pwrite(SECTORS_FD_PROGRESS, (uint8_t *)&progress + own, sizeof(progress) - own,
                  (off_t)own);

    while (progress.verified > progress.wanted &&
           pread(SECTORS_FD_PROGRESS, &progress.wanted, sizeof(progress.wanted), 0) > 0 &&
           progress.verified > progress.wanted)
        (void)usleep(POLL_US);
}

static bool read_sum(struct vm_chain *chain, uint32_t block, struct scrub_sum *sum)
{
    static uint8_t data[SCRUB_BLOCK_BYTES];
    if (!vm_chain_read(chain, 0, offset_of(block), data, sizeof(data)))
        return false;

    *sum = scrub_sum_of(data);
    return true;
}

static void report(struct sectors_answer *answer, uint32_t block)
{
    if (answer->disk_count < SECTORS_PER_RUN)
        answer->disk_offsets[answer->disk_count++] = offset_of(block);
}

/* ---- a frozen disk, in the order of its file ---- */

static bool read_file(void *, uint64_t offset, uint8_t *bytes, size_t size)
{
    return pread(SECTORS_FD_DISK, bytes, size, (off_t)offset) == (ssize_t)size;
}

static bool load_table(uint64_t file_bytes, const struct scrub_bitmap *dirty)
{
    uint8_t header[SCRUB_TABLE_HEADER];
    char point[PPN_UUID_TEXT];
    if (pread(table.fd, header, sizeof(header), 0) != sizeof(header) ||
        !scrub_header_parse(header, &table.header))
        return false;

    ppn_request_id_text(&table.header.point, point);
    return stored_bitmap_read(&(struct image_reader){read_file, NULL, file_bytes}, point,
                              dirty->bits, dirty->blocks);
}

/* Returns the index of the slot that stores this block, or 0 if there is none. A slot is a 64 KiB
 * range of the file. */
static uint64_t slot_of(uint32_t block)
{
    uint64_t end = ppn_min(offset_of(block + 1), vm_chain_disk_bytes(disk)), file_offset = 0;

    for (uint64_t offset = offset_of(block); offset < end && file_offset == 0;
         offset += SECTOR_BYTES)
        file_offset = vm_chain_locate(disk, offset, 1);
    return file_offset >> SCRUB_BLOCK_BITS;
}

/* An unreadable block is reported only if it has no slot. The transfer notices bad sectors anyway,
 * but it would not notice a block that the tables have lost. */
static void verify_block(uint32_t block, uint64_t slot, struct sectors_answer *answer)
{
    struct scrub_entry entry = scrub_table_get(&table, block);
    struct scrub_sum sum;
    if (entry.knowledge != SCRUB_CURRENT || answer->disk_count == SECTORS_PER_RUN)
        return;

    reach(offset_of(slot), answer);
    if (read_sum(disk, block, &sum) ? !scrub_sum_equal(&sum, &entry.sum) : slot == 0)
        report(answer, block);
}

/* Verifies blocks without a slot first, and then the others in file order. `owners` maps each slot
 * to its block's number plus one. */
static void verify_slots(const struct scrub_bitmap *dirty, uint32_t *owners, uint64_t slots,
                         struct sectors_answer *answer)
{
    for (uint32_t block = 0;
         (block = scrub_table_next(&table, block, dirty->blocks)) < dirty->blocks; block++) {
        if (scrub_bitmap_has(dirty, block))
            continue;

        uint64_t slot = slot_of(block);
        if (slot > 0 && slot < slots && owners[slot] == 0)
            owners[slot] = block + 1;
        else
            verify_block(block, 0, answer);
    }

    for (uint64_t slot = 1; slot < slots; slot++)
        if (owners[slot] != 0)
            verify_block(owners[slot] - 1, slot, answer);
}

static enum ppn_error verify_file(struct sectors_answer *answer, struct ppn_failure *failure)
{
    uint64_t file_bytes = (uint64_t)lseek(SECTORS_FD_DISK, 0, SEEK_END);
    uint32_t blocks = scrub_blocks(vm_chain_disk_bytes(disk)), slots = scrub_blocks(file_bytes);
    struct scrub_bitmap dirty = {blocks, malloc((blocks / 8) + 1)};
    uint32_t *owners = calloc((size_t)slots + 1, sizeof(*owners)); /* the file may be empty */
    enum ppn_error error = PPN_OK;

    if (!dirty.bits || !owners)
        error = ppn_fail(failure, PPN_ERROR_NO_MEMORY, "out of memory");
    else if (load_table(file_bytes, &dirty))
        verify_slots(&dirty, owners, slots, answer);

    free(dirty.bits);
    free(owners);
    return error;
}

/* ---- a snapshot, in the order of the guest's disk ---- */

static bool is_shared(uint32_t block)
{
    for (uint64_t offset = offset_of(block); offset < offset_of(block + 1); offset += SECTOR_BYTES)
        if (!vm_chain_shares(snapshot, disk, offset, SECTOR_BYTES))
            return false;
    return true;
}

/* The disk's checksum applies to a block that the snapshot still shares with it. A newer entry does
 * not, because the file's tables may not show its write yet. */
static void verify_snapshot_block(const struct sectors_request *request, uint32_t block,
                                  struct sectors_answer *answer)
{
    struct scrub_entry own = scrub_table_get(&snapshot_table, block);
    struct scrub_entry current = scrub_table_get(&table, block);
    bool shared = is_shared(block);
    bool inherits =
        shared && current.knowledge == SCRUB_CURRENT && current.serial <= table.header.serial;
    bool recorded = shared && scrub_is_confirmed(scrub_ranges_state(&request->table.damage, block));
    struct scrub_sum sum;

    if ((!inherits && !recorded && own.knowledge != SCRUB_CURRENT) ||
        !read_sum(snapshot, block, &sum))
        return;

    if (recorded || (inherits && !scrub_sum_equal(&sum, &current.sum))) {
        report(answer, block);
    } else if (own.knowledge == SCRUB_CURRENT && !scrub_sum_equal(&sum, &own.sum)) {
        if (answer->snapshot_count == 0)
            answer->snapshot_offset = offset_of(block);
        answer->snapshot_count++;
    }
}

static enum ppn_error verify_snapshot(const struct sectors_request *request,
                                      struct sectors_answer *answer, struct ppn_failure *failure)
{
    if (vm_chain_open_fds(SECTORS_FD_DISK, request->formats, request->layer_count, &snapshot,
                          failure))
        return failure->code;
    if (!vm_chain_use_snapshot(snapshot, request->tag))
        return ppn_fail(failure, PPN_ERROR_NOT_FOUND, "the snapshot no longer exists");

    uint32_t end = scrub_blocks(vm_chain_disk_bytes(snapshot));
    uint64_t in_file = 0, in_table = 0, in_own = 0, data_blocks = 0;
    table.header = request->table.header;

    /* Each of the three sources is searched again only once `block` reaches its previous result. */
    for (uint32_t block = 0; block < end && answer->disk_count < SECTORS_PER_RUN; block++) {
        if (in_file <= block)
            in_file = vm_chain_next(snapshot, 0, offset_of(block), false) >> SCRUB_BLOCK_BITS;
        if (in_table <= block)
            in_table = scrub_table_next(&table, block, end);
        if (in_own <= block)
            in_own = scrub_table_next(&snapshot_table, block, end);
        block = (uint32_t)ppn_min(in_file, ppn_min(in_table, in_own));

        data_blocks += block == in_file;
        reach(offset_of(data_blocks), answer);
        if (block < end)
            verify_snapshot_block(request, block, answer);
    }
    return PPN_OK;
}

enum ppn_error sectors_verify(const struct sectors_request *request, struct sectors_answer *answer,
                              struct ppn_failure *failure)
{
    if (vm_chain_open_fds(SECTORS_FD_DISK, request->formats, request->layer_count, &disk, failure))
        return failure->code;
    return request->tag[0] ? verify_snapshot(request, answer, failure)
                           : verify_file(answer, failure);
}
