// SPDX-License-Identifier: ISC
/* ppn-sums compares a disk with a table of checksums, and lists what differs. See vm_checksums.h. */

#include <errno.h>
#include <sodium.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "lib/base/number.h"
#include "lib/os/os_clock.h"
#include "lib/os/os_sha256.h"
#include "lib/os/os_sparse.h"
#include "lib/unpack/confine.h"
#include "vm/disk/vm_chain.h"
#include "vm/increment/vm_sums_protocol.h"
#include "vm/increment/vm_sums_source.h"
#include "vm/job/vm_helper_child.h"
#include "vm/stream/vm_stream_file.h"

_Static_assert((int)VM_CHAIN_LAYERS_MAX == (int)VM_IMG_LAYERS_MAX, "the same layers");
enum { PAGE_CHECKSUMS = 256 };

static struct vm_checksums_request request;
static struct vm_checksums_answer answer;
static struct vm_chain *chain, *origin;
static FILE *list, *known_list;
static struct vm_checksums_entry known_entry = {.block =
                                                    UINT64_MAX}; /* the next one in that list */
static struct vm_sums_source source;
static struct vm_stream_file increment;
static uint64_t increment_bytes;
static uint8_t block_data[1 << VM_CHECKSUMS_BITS_MAX];

static _Noreturn void finish(enum ppn_error error, const char *words)
{
    answer.error = error;
    vm_helper_finish(&answer, sizeof(answer), words);
}

static struct vm_chain *open_state(const char *tag)
{
    struct vm_chain *state;
    struct ppn_failure failure = {0};

    if (vm_chain_open_fds(VM_CHECKSUMS_FD_FIRST_LAYER, request.formats, request.layer_count, &state,
                          &failure))
        finish(failure.code, failure.text);
    if (tag[0] && strcmp(tag, VM_CHECKSUMS_ACTIVE) != 0 && !vm_chain_use_snapshot(state, tag))
        finish(PPN_ERROR_INVALID, "the disk has no such snapshot");
    return state;
}

static void open_disk(void)
{
    if (request.direct)
        vm_chain_bypass_cache(VM_CHECKSUMS_FD_FIRST_LAYER, request.layer_count);

    chain = open_state(request.snapshot);
    origin = request.origin[0] ? open_state(request.origin) : NULL;
    answer.disk_bytes = vm_chain_disk_bytes(chain);
}

static bool base_differs(void)
{
    int fd = VM_CHECKSUMS_FD_FIRST_LAYER + (int)request.layer_count - 1;
    struct os_sha256 sha = {0};
    struct ppn_hash hash;
    os_sha256_begin(&sha);
    for (ssize_t got = 1; got > 0;) {
        got = pread(fd, block_data, sizeof(block_data), (off_t)sha.size_bytes);
        os_sha256_add(&sha, ppn_slice(block_data, got > 0 ? (size_t)got : 0));
    }
    os_sha256_end(&sha, &hash);
    return !ppn_hash_equal(&hash, &request.base_hash);
}

static void check_table(void)
{
    uint8_t header[VM_CHECKSUMS_HEADER];
    uint32_t bits = 0;
    if (os_sparse_read(VM_CHECKSUMS_FD_TABLE, 0, header, sizeof(header)) != 0 ||
        vm_checksums_header_parse(ppn_slice(header, sizeof(header)), &bits) ||
        bits != request.block_bits)
        finish(PPN_ERROR_INVALID, "the table of checksums is damaged, or of another version");
}

static struct vm_checksum table_sum(uint64_t block)
{
    static struct vm_checksum page[PAGE_CHECKSUMS];
    static uint64_t loaded = UINT64_MAX;
    uint64_t first = block - (block % PAGE_CHECKSUMS);
    if (request.has_table && loaded != first &&
        os_sparse_read(VM_CHECKSUMS_FD_TABLE, vm_checksums_offset(first), (uint8_t *)page,
                       sizeof(page)) != 0)
        finish(PPN_ERROR_INVALID, "the table of checksums cannot be read");
    loaded = first;
    return page[block - first];
}

/* Returns the first block from `block` on whose checksum is not zero, or else `blocks`. */
static uint64_t table_next(uint64_t block, uint64_t blocks)
{
    for (; request.has_table && block < blocks; block++) {
        if (block % PAGE_CHECKSUMS == 0) {
            uint64_t data = os_sparse_next_data(VM_CHECKSUMS_FD_TABLE, vm_checksums_offset(block));
            block = (data - VM_CHECKSUMS_HEADER) / VM_CHECKSUM_BYTES;
        }
        if (block >= blocks)
            break;
        struct vm_checksum sum = table_sum(block);
        if (!vm_checksum_is_zero(&sum))
            return block;
    }
    return blocks;
}

/* Returns the first block from `block` on that may differ. Each layer, and the table, is searched
 * again only after its last result has been passed, so that no long gap is searched twice. */
static uint64_t next_block(uint64_t block, uint64_t blocks)
{
    static uint64_t known[VM_IMG_LAYERS_MAX + 1]; /* each last result plus 1; the table is last */
    uint32_t sources = request.top_only ? 1 : request.layer_count + 1;
    uint64_t next = blocks;
    for (uint32_t i = 0; i < sources && next > block; i++) {
        if (known[i] <= block && i == request.layer_count)
            known[i] = table_next(block, blocks) + 1;
        else if (known[i] <= block)
            known[i] = (vm_chain_next(chain, i, block << request.block_bits, request.top_only) >>
                        request.block_bits) +
                       1;
        if (known[i] - 1 < next)
            next = known[i] - 1;
    }
    return next;
}

static struct vm_checksum read_sum(uint64_t block, uint32_t first_layer)
{
    size_t size = (size_t)1 << request.block_bits;
    if (!vm_chain_read(chain, first_layer, block << request.block_bits, block_data, size))
        return vm_checksum_unreadable();
    return vm_checksum_of(ppn_slice(block_data, size));
}

/* Leaves the block's content in block_data, unless its checksum is zero or unreadable. */
static struct vm_checksum disk_sum(uint64_t block, const struct vm_checksum *old)
{
    size_t size = (size_t)1 << request.block_bits;
    struct vm_chain_cover cover = vm_chain_cover(chain, block << request.block_bits, size);
    if (request.top_only && (cover.data || !cover.all))
        answer.top_bytes += size;
    if (cover.all && !cover.data)
        return (struct vm_checksum){0};
    if (request.top_only && !cover.all && !(request.incomplete && vm_checksum_is_zero(old))) {
        /* Without this check the new checksum would hide damage in the rest of the block. */
        struct vm_checksum below = read_sum(block, 1);
        if (!vm_checksum_matches(&below, old))
            return vm_checksum_unreadable();

        return vm_chain_overlay(chain, block << request.block_bits, block_data, size)
                   ? vm_checksum_of(ppn_slice(block_data, size))
                   : vm_checksum_unreadable();
    }
    return read_sum(block, 0);
}

static void write_data(uint64_t block)
{
    uint64_t offset = block << request.block_bits, size = UINT64_C(1) << request.block_bits;
    if (size > answer.disk_bytes - offset)
        size = answer.disk_bytes - offset;
    errno = ENOSPC; /* a short write sets no errno */
    if (pwrite(VM_CHECKSUMS_FD_DATA, block_data, size, (off_t)offset) != (ssize_t)size)
        finish(PPN_ERROR_IO, strerror(errno));
}

static void check_written(int number)
{
    if (number != 0)
        finish(number == ENOSPC ? PPN_ERROR_NO_SPACE : PPN_ERROR_IO, strerror(number));
}

static void add_to_increment(uint64_t block, bool zeros)
{
    struct vm_extent extent = {zeros ? VM_EXTENT_ZERO : VM_EXTENT_DATA, block << request.block_bits,
                               UINT64_C(1) << request.block_bits, block_data};
    if (extent.bytes > answer.disk_bytes - extent.offset)
        extent.bytes = answer.disk_bytes - extent.offset;
    increment_bytes += zeros ? 0 : extent.bytes;
    check_written(vm_stream_file_add(&increment, &extent));
}

static void open_source(void)
{
    static struct scrub_piece piece;

    source = (struct vm_sums_source){.chain = chain,
                                     .access = &request.source,
                                     .table = {.fd = VM_CHECKSUMS_FD_SOURCE,
                                               .header = request.source.header,
                                               .piece = request.source.writes ? &piece : NULL}};
}

static void read_known(uint64_t lowest)
{
    uint8_t bytes[VM_CHECKSUMS_ENTRY] = {};
    size_t size = known_list ? fread(bytes, 1, sizeof(bytes), known_list) : 0;

    known_entry = vm_checksums_entry_decode(bytes);
    if (size == 0 && !(known_list && ferror(known_list)))
        known_entry.block = UINT64_MAX;
    else if (size < sizeof(bytes) || known_entry.block < lowest ||
             known_entry.block >= vm_checksums_blocks(answer.disk_bytes, request.block_bits))
        finish(PPN_ERROR_INVALID, "the list of checksums is damaged");
}

static void compare(uint64_t block)
{
    struct vm_checksum old = table_sum(block);
    struct vm_checksums_entry entry = {block, known_entry.sum};
    uint8_t bytes[VM_CHECKSUMS_ENTRY];
    bool is_known = known_entry.block == block;

    if (is_known)
        read_known(block + 1);
    else if (request.source.present)
        entry.sum = vm_sums_source_get(&source, (uint32_t)block, request.block_bits);
    else
        entry.sum = disk_sum(block, &old);
    if (!scrub_resyncs_block(source.mismatch ? SCRUB_MISMATCH : SCRUB_NEW,
                             is_known || !vm_checksum_matches(&entry.sum, &old)))
        return;
    if (request.incomplete && !request.top_only && !vm_checksum_is_zero(&old))
        entry.sum = vm_checksum_unreadable();
    if (answer.listed++ == 0)
        answer.first_block = block;
    if (vm_checksum_is_unreadable(&entry.sum)) {
        if (answer.unreadable++ == 0 && request.incomplete)
            answer.first_block = block;
    } else if (request.increment_bytes > 0) {
        add_to_increment(block, vm_checksum_is_zero(&entry.sum));
    } else if (request.has_data && !vm_checksum_is_zero(&entry.sum)) {
        write_data(block);
    }
    vm_checksums_entry_encode(&entry, bytes);
    if (list && fwrite(bytes, sizeof(bytes), 1, list) != 1)
        finish(PPN_ERROR_IO, strerror(errno));
}

static void compare_all(void)
{
    uint64_t blocks = vm_checksums_blocks(answer.disk_bytes, request.block_bits);
    struct ppn_instant end = ppn_after(os_clock_monotonic(), request.slice);
    read_known(request.first_block);
    for (uint64_t block = request.first_block; block < blocks; block++) {
        block = ppn_min(next_block(block, blocks), known_entry.block);
        if (block >= blocks)
            return;
        if (origin && vm_chain_unwritten(chain, origin, block << request.block_bits,
                                         (size_t)1 << request.block_bits))
            continue;
        if (request.direct && request.block_bits == SCRUB_BLOCK_BITS)
            vm_chain_read_ahead(chain, block << SCRUB_BLOCK_BITS);
        compare(block);
        bool full = request.increment_bytes > 0 && increment_bytes >= request.increment_bytes;
        if (block + 1 < blocks &&
            (full || (request.slice.ns > 0 && ppn_due(end, os_clock_monotonic())))) {
            answer.next_block = block + 1;
            return;
        }
    }
}

static void extract(uint64_t block)
{
    struct vm_checksum expected = table_sum(block), found = read_sum(block, 0);
    answer.listed++;
    if (vm_checksum_matches(&found, &expected))
        add_to_increment(block, vm_checksum_is_zero(&found));
    else if (answer.unreadable++ == 0)
        answer.first_block = block;

    if (increment_bytes > request.increment_bytes)
        check_written(ENOSPC);
}

/* The list may describe a disk that has grown since, so it may continue past the end of this one. */
static void each_listed(void (*visit)(uint64_t block))
{
    uint64_t blocks = vm_checksums_blocks(answer.disk_bytes, request.block_bits), lowest = 0;
    uint8_t bytes[VM_CHECKSUMS_ENTRY];
    for (off_t at = 0;; at += VM_CHECKSUMS_ENTRY) {
        ssize_t got = pread(VM_CHECKSUMS_FD_LIST, bytes, sizeof(bytes), at);
        if (got == 0)
            return;
        if (got != VM_CHECKSUMS_ENTRY || vm_checksums_entry_decode(bytes).block < lowest)
            finish(PPN_ERROR_INVALID, "the list of blocks is damaged");

        uint64_t block = vm_checksums_entry_decode(bytes).block;
        if (block >= blocks)
            return;
        visit(block);
        lowest = block + 1;
    }
}

static void verify_below(uint64_t block)
{
    struct vm_checksum expected = table_sum(block), found = read_sum(block, 1);

    if (!vm_checksum_matches(&found, &expected) && answer.listed++ == 0)
        answer.first_block = block;
}

static void verify_if_not_in_top(uint64_t block)
{
    struct vm_chain_cover cover =
        vm_chain_cover(chain, block << request.block_bits, (size_t)1 << request.block_bits);

    if (!cover.all && !cover.data)
        verify_below(block);
}

/* Either file may have been damaged, so a block is verified if it is in the top layer or in the
 * list. */
static void verify_commit(void)
{
    uint64_t blocks = vm_checksums_blocks(answer.disk_bytes, request.block_bits);

    for (uint64_t block = next_block(0, blocks); block < blocks;
         block = next_block(block + 1, blocks))
        verify_below(block);
    each_listed(verify_if_not_in_top);
}

static void confine(void)
{
    if (request.background)
        vm_helper_lower_priority();
    if (request.has_list)
        list = fdopen(VM_CHECKSUMS_FD_LIST, "w");
    if (request.has_known)
        known_list = fdopen(VM_CHECKSUMS_FD_KNOWN, "r");
    if (sodium_init() < 0 || (request.has_list && !list) || (request.has_known && !known_list))
        finish(PPN_ERROR_IO, "out of memory");
    unpack_confine();
}

int main(int argc, char **)
{
    vm_helper_begin(argc, &request, sizeof(request), VM_CHECKSUMS_PROTOCOL);
    confine();
    if (!ppn_hash_is_zero(&request.base_hash))
        answer.base_differs = base_differs();
    open_disk();
    open_source();
    if (request.has_table)
        check_table();
    struct vm_stream_progress empty = {.disk_bytes = answer.disk_bytes};
    if (request.increment_bytes > 0)
        check_written(answer.disk_bytes > VM_STREAM_DISK_MAX
                          ? EFBIG
                          : vm_stream_file_open(&increment, VM_CHECKSUMS_FD_INCREMENT, &empty));
    increment.out.use = request.increment_use;
    if (request.extract)
        each_listed(extract);
    else if (request.committed)
        verify_commit();
    else
        compare_all();
    if (request.increment_bytes > 0)
        check_written(vm_stream_file_finish(&increment));
    if (list && fflush(list) != 0)
        finish(PPN_ERROR_IO, strerror(errno));
    (void)scrub_table_flush(&source.table); /* a lost checksum does no harm; it is computed again */
    finish(PPN_OK, "");
}
