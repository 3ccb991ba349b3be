// SPDX-License-Identifier: ISC
#include "vm/replica/vm_replica_redo_format.h"

#include <string.h>

#include "lib/base/assert.h"
#include "lib/base/hash.h"

static const char magic[] = "ppn-redo";

enum {
    VERSION = 1,
    VERSION_AT = sizeof(magic) - 1,
    CHECKSUM_AT = VERSION_AT + 4,
    BASE_AT = CHECKSUM_AT + VM_CHECKSUM_BYTES, /* the checksum covers everything from here on */
    SEQUENCE_AT = BASE_AT + VM_CHECKSUM_BYTES,
    FILE_BYTES_AT = SEQUENCE_AT + 8,
    FACTS_SIZE_AT = FILE_BYTES_AT + 8,
    LIST_SIZE_AT = FACTS_SIZE_AT + 4,
    PAGES_SIZE_AT = LIST_SIZE_AT + 4
};
_Static_assert(PAGES_SIZE_AT + 4 == VM_REDO_HEADER, "the header ends with the three sizes");

static struct vm_checksum checksum_of(struct ppn_slice record)
{
    return vm_checksum_of(ppn_slice(record.data + BASE_AT, record.size - BASE_AT));
}

void vm_redo_encode(struct vm_redo_record *record, struct ppn_writer *writer)
{
    PPN_ASSERT(writer->size == 0);
    ppn_write(writer, ppn_slice(magic, VERSION_AT));
    ppn_write_u32(writer, VERSION);
    ppn_write(writer, ppn_slice(record->checksum.bytes, VM_CHECKSUM_BYTES));
    ppn_write(writer, ppn_slice(record->base.bytes, VM_CHECKSUM_BYTES));
    ppn_write_u64(writer, record->sequence);
    ppn_write_u64(writer, record->file_bytes);
    ppn_write_u32(writer, (uint32_t)record->facts.size);
    ppn_write_u32(writer, (uint32_t)record->list.size);
    ppn_write_u32(writer, (uint32_t)record->pages.size);

    ppn_write(writer, record->facts);
    ppn_write(writer, record->list);
    ppn_write(writer, record->pages);
    if (writer->overflow)
        return;

    record->checksum = checksum_of(ppn_written(writer));
    memcpy(writer->data + CHECKSUM_AT, record->checksum.bytes, VM_CHECKSUM_BYTES);
}

size_t vm_redo_size(const uint8_t header[static VM_REDO_HEADER], const struct vm_checksum *base)
{
    uint64_t size = (uint64_t)VM_REDO_HEADER + ppn_read_u32(header + FACTS_SIZE_AT) +
                    ppn_read_u32(header + LIST_SIZE_AT) + ppn_read_u32(header + PAGES_SIZE_AT);
    bool is_record = memcmp(header, magic, VERSION_AT) == 0 &&
                     ppn_read_u32(header + VERSION_AT) == VERSION && size <= VM_REDO_RECORD_MAX;

    return is_record && memcmp(header + BASE_AT, base->bytes, VM_CHECKSUM_BYTES) == 0 ? size : 0;
}

bool vm_redo_parse(struct ppn_slice bytes, struct vm_redo_record *record)
{
    if (bytes.size < VM_REDO_HEADER)
        return false;

    *record = (struct vm_redo_record){.sequence = ppn_read_u64(bytes.data + SEQUENCE_AT),
                                      .file_bytes = ppn_read_u64(bytes.data + FILE_BYTES_AT),
                                      .checksum = checksum_of(bytes)};
    memcpy(record->base.bytes, bytes.data + BASE_AT, VM_CHECKSUM_BYTES);
    if (vm_redo_size(bytes.data, &record->base) != bytes.size ||
        memcmp(record->checksum.bytes, bytes.data + CHECKSUM_AT, VM_CHECKSUM_BYTES) != 0)
        return false;

    record->facts =
        ppn_slice(bytes.data + VM_REDO_HEADER, ppn_read_u32(bytes.data + FACTS_SIZE_AT));
    record->list =
        ppn_slice(record->facts.data + record->facts.size, ppn_read_u32(bytes.data + LIST_SIZE_AT));
    record->pages =
        ppn_slice(record->list.data + record->list.size, ppn_read_u32(bytes.data + PAGES_SIZE_AT));
    return record->list.size % VM_CHECKSUMS_ENTRY == 0 &&
           record->pages.size % VM_REDO_PAGE_ENTRY == 0;
}

void vm_redo_mark_encode(const struct vm_checksum *record,
                         const uint8_t stamp[static VM_REDO_STAMP],
                         uint8_t mark[static VM_REDO_MARK])
{
    struct ppn_hash_key key = {ppn_read_u64(record->bytes), ppn_read_u64(record->bytes + 8)};
    struct ppn_writer writer = ppn_writer(mark, VM_REDO_MARK);

    ppn_write(&writer, ppn_slice(stamp, VM_REDO_STAMP));
    ppn_write_u64(&writer, ppn_hash64(key, ppn_slice(stamp, VM_REDO_STAMP)));
}

bool vm_redo_mark_parse(const struct vm_checksum *record, const uint8_t mark[static VM_REDO_MARK],
                        uint8_t stamp[static VM_REDO_STAMP])
{
    uint8_t expected[VM_REDO_MARK];
    vm_redo_mark_encode(record, mark, expected);
    if (memcmp(mark, expected, VM_REDO_MARK) != 0)
        return false;

    memcpy(stamp, mark, VM_REDO_STAMP);
    return true;
}
