// SPDX-License-Identifier: ISC
/* The formats of a replica. The samples are the seeds of its fuzzer, and show what version 1 is. */

#include <criterion/criterion.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "../../fuzz/fuzz.h"
#include "lib/base/random.h"
#include "lib/os/os_file.h"
#include "vm/increment/vm_checksums.h"
#include "vm/replica/vm_replica_facts.h"
#include "vm/replica/vm_replica_pack.h"
#include "vm/replica/vm_replica_redo_format.h"

static const struct ppn_request_id id = {{7}}, other_id = {{8}};

struct sample {
    uint8_t *bytes;
    size_t size;
};

static struct sample sample(const char *name)
{
    char path[OS_PATH_MAX];
    struct sample file = {0};
    cr_assert(!os_path_join(path, sizeof(path), SAMPLES, name));
    cr_assert(!os_file_read(path, 1 << 20, &file.bytes, &file.size, NULL));
    return file;
}

Test(replica_formats, no_flipped_bit_changes_the_state_unnoticed)
{
    struct sample file = sample("state");
    struct ppn_slice text = ppn_slice(file.bytes, file.size);
    struct vm_replica_facts facts;
    cr_assert_eq(vm_replica_facts_parse(text, &other_id, &facts), PPN_ERROR_INVALID);
    cr_assert_eq(vm_replica_facts_parse(text, &id, &facts), PPN_OK);
    cr_assert(facts.origin.epoch == 2 && facts.disk_bytes == 8 << 20);
    cr_assert_str_eq(facts.name, "web");
    char *again = vm_replica_facts_text(&id, &facts);
    cr_assert_str_eq(again, (const char *)file.bytes);
    for (size_t bit = 0; bit < 8 * file.size; bit++) {
        file.bytes[bit / 8] ^= (uint8_t)(1U << (bit % 8));
        cr_assert_neq(vm_replica_facts_parse(text, &id, &facts), PPN_OK, "bit %zu", bit);
        file.bytes[bit / 8] ^= (uint8_t)(1U << (bit % 8));
    }
    free(again);
    free(file.bytes);
}

Test(replica_formats, no_flipped_bit_changes_a_redo_record_or_its_mark_unnoticed)
{
    static const uint8_t entry[VM_CHECKSUMS_ENTRY] = {1}, stamp[VM_REDO_STAMP] = {2};
    uint8_t bytes[VM_REDO_PAGE], mark[VM_REDO_MARK], found[VM_REDO_STAMP];
    struct vm_redo_record parsed, record = {.base.bytes = {3},
                                            .sequence = 4,
                                            .file_bytes = 5,
                                            .facts = ppn_slice("{}", 2),
                                            .list = ppn_slice(entry, sizeof(entry))};
    struct ppn_writer writer = ppn_writer(bytes, sizeof(bytes));
    vm_redo_encode(&record, &writer);
    vm_redo_mark_encode(&record.checksum, stamp, mark);

    cr_assert(vm_redo_parse(ppn_written(&writer), &parsed) && parsed.file_bytes == 5);
    cr_assert(ppn_slice_equal(parsed.list, record.list));
    cr_assert(vm_redo_mark_parse(&parsed.checksum, mark, found) && found[0] == 2);
    cr_assert_eq(vm_redo_size(bytes, &record.checksum), 0);
    cr_assert(!vm_redo_mark_parse(&record.base, mark, found));

    for (size_t bit = 0; bit < 8 * writer.size; bit++) {
        uint8_t flip = (uint8_t)(1U << (bit % 8));
        bytes[bit / 8] ^= flip;
        mark[bit / 8 % sizeof(mark)] ^= flip;
        cr_assert(!vm_redo_parse(ppn_written(&writer), &parsed), "bit %zu", bit);
        cr_assert(!vm_redo_mark_parse(&record.checksum, mark, found), "bit %zu", bit);
        bytes[bit / 8] ^= flip;
        mark[bit / 8 % sizeof(mark)] ^= flip;
    }
}

Test(replica_formats, a_pack_must_be_complete_and_of_this_vm)
{
    static struct vm_replica_pack pack;
    struct sample file = sample("pack");
    cr_assert(!vm_replica_pack_parse(ppn_slice(file.bytes, file.size), &id, &pack, NULL));
    cr_assert(pack.seed.size == 4 && pack.firmware[VM_FIRMWARE_STATE_UEFI].size == 0);
    cr_assert_str_eq(pack.record.config.name, "web");
    cr_assert(vm_replica_pack_parse(ppn_slice(file.bytes, file.size), &other_id, &pack, NULL));
    for (size_t size = 0; size <= file.size + 1; size++)
        cr_assert_eq(vm_replica_pack_parse(ppn_slice(file.bytes, size), &id, &pack, NULL),
                     size == file.size ? PPN_OK : PPN_ERROR_INVALID);
    free(file.bytes);
}

Test(replica_formats, a_sum_is_blake2b_or_one_of_two_marks)
{
    static const uint8_t zeros[100];
    char hex[(2 * VM_CHECKSUM_BYTES) + 1];
    struct vm_checksum abc = vm_checksum_of(ppn_slice("abc", 3)),
                       unreadable = vm_checksum_unreadable();
    struct vm_checksum nothing = vm_checksum_of(ppn_slice(zeros, sizeof(zeros)));
    ppn_hex(abc.bytes, sizeof(abc.bytes), hex);
    cr_assert_str_eq(hex, "cf4ab791c62b8d2b2109c90275287816"); /* b2sum -l 128 */
    cr_assert(vm_checksum_is_zero(&nothing) && vm_checksum_matches(&nothing, &nothing));
    cr_assert(!vm_checksum_matches(&abc, &nothing) &&
              !vm_checksum_matches(&unreadable, &unreadable));
}

Test(replica_formats, a_newer_table_is_told_from_a_damaged_one)
{
    struct sample file = sample("sums");
    struct ppn_slice header = ppn_slice(file.bytes, file.size);
    uint32_t bits = 0;
    cr_assert(!vm_checksums_header_parse(header, &bits) && bits == VM_REPLICA_BLOCK_BITS);
    file.bytes[VM_CHECKSUMS_HEADER - 1] = VM_CHECKSUMS_BITS_MAX + 1;
    cr_assert_eq(vm_checksums_header_parse(header, &bits), PPN_ERROR_INVALID);
    file.bytes[VM_CHECKSUMS_HEADER - 5] = 2;
    cr_assert_eq(vm_checksums_header_parse(header, &bits), PPN_ERROR_VERSION);
    free(file.bytes);
}

static enum ppn_error count_entry(void *context, const struct vm_checksums_entry *entry)
{
    *(uint64_t *)context += entry->block;
    return PPN_OK;
}

/* A compromised ppn-sums can write any list. */
Test(replica_formats, a_list_must_rise_and_stay_inside_the_disk)
{
    enum { BLOCKS = 6, ENTRIES = 3 };
    char path[] = "/tmp/ppn-list.XXXXXX";
    int fd = mkstemp(path);
    struct ppn_random random;
    ppn_random_init(&random, 1);
    for (uint32_t round = 0; round < 1000; round++) {
        uint8_t bytes[ENTRIES * VM_CHECKSUMS_ENTRY];
        uint64_t blocks[ENTRIES], sum = 0;
        for (size_t i = 0; i < ENTRIES; i++) {
            blocks[i] = ppn_random_below(&random, BLOCKS + 1);
            vm_checksums_entry_encode(&(struct vm_checksums_entry){.block = blocks[i]},
                                      bytes + (i * VM_CHECKSUMS_ENTRY));
        }
        size_t size = sizeof(bytes) - (round % 4 == 0);
        cr_assert(pwrite(fd, bytes, size, 0) == (ssize_t)size && ftruncate(fd, (off_t)size) == 0);
        bool valid = size == sizeof(bytes) && blocks[0] < blocks[1] && blocks[1] < blocks[2] &&
                     blocks[2] < BLOCKS;
        cr_assert_eq(vm_checksums_each(path, BLOCKS, count_entry, &sum, NULL),
                     valid ? PPN_OK : PPN_ERROR_INVALID);
        cr_assert(!valid || sum == blocks[0] + blocks[1] + blocks[2]);
    }
    cr_assert(close(fd) == 0 && unlink(path) == 0);
}

Test(replica_formats, the_properties_of_the_fuzzer_hold_for_spoiled_samples)
{
    static const char *const names[] = {"disk", "compressed", "pack", "state", "snapshot"};
    struct ppn_random random;
    ppn_random_init(&random, 2);
    for (uint32_t round = 0; round < 750; round++) {
        struct sample file = sample(names[round % 5]);
        /* The header and the tables of these disks begin at sectors. */
        for (uint32_t i = 0; i < 3; i++) {
            size_t at =
                (ppn_random_below(&random, 16) * 512) + ppn_random_below(&random, i ? 16 : 112);
            file.bytes[at % file.size] ^= (uint8_t)(1U << ppn_random_below(&random, 8));
        }
        cr_assert_eq(LLVMFuzzerTestOneInput(file.bytes, file.size - (round % 7)), 0);
        free(file.bytes);
    }
}
