// SPDX-License-Identifier: ISC
#include "vm/increment/vm_checksums.h"

#include <errno.h>
#include <fcntl.h>
#include <sodium.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "lib/os/os_file.h"

static const char magic[] = "ppn-sums";
enum { MAGIC_BYTES = sizeof(magic) - 1, VERSION = 1 };
_Static_assert(MAGIC_BYTES + 4 + 4 == VM_CHECKSUMS_HEADER, "magic, version and block bits");

struct vm_checksum vm_checksum_of(struct ppn_slice block)
{
    struct vm_checksum sum = {0};
    if (!ppn_all_zero(block.data, block.size))
        (void)crypto_generichash(sum.bytes, sizeof(sum.bytes), block.data, block.size, NULL, 0);
    return sum;
}

struct vm_checksum vm_checksum_unreadable(void)
{
    struct vm_checksum sum;
    memset(sum.bytes, UINT8_MAX, sizeof(sum.bytes));
    return sum;
}

bool vm_checksum_is_zero(const struct vm_checksum *sum)
{
    return ppn_all_zero(sum->bytes, sizeof(sum->bytes));
}

bool vm_checksum_is_unreadable(const struct vm_checksum *sum)
{
    struct vm_checksum unreadable = vm_checksum_unreadable();
    return memcmp(sum->bytes, unreadable.bytes, VM_CHECKSUM_BYTES) == 0;
}

bool vm_checksum_matches(const struct vm_checksum *a, const struct vm_checksum *b)
{
    return memcmp(a->bytes, b->bytes, VM_CHECKSUM_BYTES) == 0 && !vm_checksum_is_unreadable(a);
}

uint64_t vm_checksums_blocks(uint64_t disk_bytes, uint32_t block_bits)
{
    return disk_bytes == 0 ? 0 : ((disk_bytes - 1) >> block_bits) + 1;
}

uint64_t vm_checksums_offset(uint64_t block)
{
    return VM_CHECKSUMS_HEADER + (block * VM_CHECKSUM_BYTES);
}

void vm_checksums_header(uint32_t block_bits, uint8_t header[static VM_CHECKSUMS_HEADER])
{
    struct ppn_writer writer = ppn_writer(header, VM_CHECKSUMS_HEADER);
    ppn_write(&writer, ppn_slice(magic, MAGIC_BYTES));
    ppn_write_u32(&writer, VERSION);
    ppn_write_u32(&writer, block_bits);
}

enum ppn_error vm_checksums_header_parse(struct ppn_slice header, uint32_t *block_bits)
{
    if (header.size < VM_CHECKSUMS_HEADER || memcmp(header.data, magic, MAGIC_BYTES) != 0)
        return PPN_ERROR_INVALID;
    uint32_t version = ppn_read_u32(header.data + MAGIC_BYTES);
    uint32_t bits = ppn_read_u32(header.data + MAGIC_BYTES + 4);
    if (version > VERSION)
        return PPN_ERROR_VERSION;
    if (version == 0 || bits < VM_CHECKSUMS_BITS_MIN || bits > VM_CHECKSUMS_BITS_MAX)
        return PPN_ERROR_INVALID;
    *block_bits = bits;
    return PPN_OK;
}

void vm_checksums_entry_encode(const struct vm_checksums_entry *entry,
                               uint8_t bytes[static VM_CHECKSUMS_ENTRY])
{
    struct ppn_writer writer = ppn_writer(bytes, VM_CHECKSUMS_ENTRY);
    ppn_write_u64(&writer, entry->block);
    ppn_write(&writer, ppn_slice(entry->sum.bytes, VM_CHECKSUM_BYTES));
}

struct vm_checksums_entry vm_checksums_entry_decode(const uint8_t bytes[static VM_CHECKSUMS_ENTRY])
{
    struct vm_checksums_entry entry = {.block = ppn_read_u64(bytes)};
    memcpy(entry.sum.bytes, bytes + sizeof(uint64_t), VM_CHECKSUM_BYTES);
    return entry;
}

enum ppn_error vm_checksums_each(const char *list, uint64_t blocks, vm_checksums_each_fn *each,
                                 void *context, struct ppn_failure *failure)
{
    FILE *file = fopen(list, "re");
    if (!file)
        return os_fail(failure, "%s", list);
    enum ppn_error error = PPN_OK;
    for (uint64_t lowest = 0; !error;) {
        uint8_t bytes[VM_CHECKSUMS_ENTRY] = {0};
        size_t size = fread(bytes, 1, sizeof(bytes), file);
        struct vm_checksums_entry entry = vm_checksums_entry_decode(bytes);
        if (ferror(file)) {
            error = os_fail(failure, "%s", list);
            break;
        }
        if (size == 0)
            break;
        if (size < sizeof(bytes) || entry.block < lowest || entry.block >= blocks) {
            error = ppn_fail(failure, PPN_ERROR_INVALID, "%s is damaged", list);
            break;
        }
        error = each(context, &entry);
        lowest = entry.block + 1;
    }
    (void)fclose(file);
    return error;
}

struct table {
    const char *path;
    int fd;
    struct ppn_failure *failure;
};

static enum ppn_error put(const struct table *table, uint64_t offset, struct ppn_slice bytes)
{
    errno = ENOSPC; /* a short write sets no errno */
    if (pwrite(table->fd, bytes.data, bytes.size, (off_t)offset) != (ssize_t)bytes.size)
        return os_fail(table->failure, "%s", table->path);
    return PPN_OK;
}

static enum ppn_error put_entry(void *context, const struct vm_checksums_entry *entry)
{
    return put(context, vm_checksums_offset(entry->block),
               ppn_slice(entry->sum.bytes, VM_CHECKSUM_BYTES));
}

static enum ppn_error clear_entry(void *context, const struct vm_checksums_entry *entry)
{
    return put_entry(context, &(struct vm_checksums_entry){.block = entry->block});
}

enum ppn_error vm_checksums_merge(const struct vm_checksums_merging *merging,
                                  struct ppn_failure *failure)
{
    uint64_t blocks = vm_checksums_blocks(merging->disk_bytes, merging->block_bits);
    int flags = O_WRONLY | O_NOFOLLOW | O_CLOEXEC | (merging->from_scratch ? O_CREAT | O_TRUNC : 0);
    struct table table = {merging->table, open(merging->table, flags, 0600), failure};
    uint8_t header[VM_CHECKSUMS_HEADER];
    if (table.fd < 0)
        return os_fail(failure, "%s", table.path);
    vm_checksums_header(merging->block_bits, header);
    enum ppn_error error =
        merging->from_scratch ? put(&table, 0, ppn_slice(header, sizeof(header))) : PPN_OK;
    if (!error)
        error = vm_checksums_each(merging->list, blocks, merging->clears ? clear_entry : put_entry,
                                  &table, failure);
    if (!error && (ftruncate(table.fd, (off_t)vm_checksums_offset(blocks)) != 0 ||
                   (!merging->unsynced && fsync(table.fd) != 0)))
        error = os_fail(failure, "%s", table.path);
    close(table.fd);
    return error;
}
