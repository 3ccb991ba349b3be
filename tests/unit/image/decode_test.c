// SPDX-License-Identifier: ISC
/* Decodes files that QEMU wrote, and checks the fuzzer's properties on seeded random input. */

#include <criterion/criterion.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>
#include <zlib.h>

#include "../../fuzz/fuzz.h"
#include "lib/base/random.h"
#include "lib/image/image_qcow2_encode.h"

enum { MIB = 1 << 20, DISK_BYTES = 64 * MIB };

static int fd;
static uint8_t file[4 * MIB];
static size_t file_bytes;
static struct qcow2_header header;

static struct ppn_slice from(uint64_t offset)
{
    cr_assert_lt(offset, file_bytes);
    return ppn_slice(file + offset, file_bytes - offset);
}

/* Runs a QEMU tool on the file, and then loads the result. */
static void run(const char *program, const char *arguments)
{
    char command[512];
    (void)snprintf(command, sizeof(command), "%s /dev/fd/%d %s", program, fd, arguments);
    cr_assert_eq(system(command), 0, "%s", command); /* NOLINT(cert-env33-c) */

    file_bytes = (size_t)pread(fd, file, sizeof(file), 0);
    cr_assert_lt(file_bytes, sizeof(file));
    header = qcow2_decode_header(from(0));
}

static void create(const char *options)
{
    char program[256];

    fd = memfd_create("disk", 0);
    (void)snprintf(program, sizeof(program), "qemu-img create -q -f qcow2 -o %s", options);
    run(program, "64M");
}

static struct qcow2_raw_entry entry_at(uint64_t table, uint64_t index, size_t size)
{
    return qcow2_load_entry(ppn_slice(from(table + index * size).data, size));
}

static uint64_t pointer_at(struct qcow2_table table, uint64_t index)
{
    cr_assert_lt(index, table.count);
    struct qcow2_pointer pointer =
        qcow2_decode_pointer(entry_at(table.offset, index, QCOW2_ENTRY_BYTES).value);

    cr_assert(pointer.offset != 0 && pointer.strict_offset == pointer.offset);
    return pointer.offset;
}

static struct qcow2_mapping look_up(struct qcow2_table l1, uint64_t offset)
{
    uint64_t cluster = offset / header.cluster_bytes;
    uint64_t l2 = pointer_at(l1, cluster / header.l2_entries);

    return qcow2_decode_mapping(&header,
                                entry_at(l2, cluster % header.l2_entries, header.l2_entry_bytes));
}

static uint64_t refcount(uint64_t offset)
{
    return qcow2_decode_refcount(&header, from(pointer_at(header.refcounts, 0)),
                                 offset / header.cluster_bytes);
}

static bool has_name(uint64_t offset, size_t size, const char *name)
{
    return size == strlen(name) && memcmp(from(offset).data, name, size) == 0;
}

static struct qcow2_extension find_extension(enum qcow2_extension_type type)
{
    struct qcow2_extension extension = {.next_offset = header.header_bytes};

    do
        extension = qcow2_decode_extension(from(extension.next_offset), extension.next_offset);
    while (extension.type != type && extension.type != QCOW2_EXTENSION_END);
    return extension;
}

static void expect_compressed(struct qcow2_mapping mapping, uint8_t pattern)
{
    static uint8_t cluster[MIB];
    z_stream stream = {.next_in = file + mapping.offset,
                       .avail_in = (uInt)mapping.compressed_bytes,
                       .next_out = cluster,
                       .avail_out = sizeof(cluster)};

    cr_assert(mapping.compressed && mapping.offset < file_bytes);
    cr_assert_eq(inflateInit2(&stream, -12), Z_OK);
    cr_expect_eq(inflate(&stream, Z_FINISH), Z_STREAM_END);
    cr_expect(stream.total_out == header.cluster_bytes && cluster[0] == pattern);
    cr_expect_lt(stream.avail_in, 512, "the data ends in its last sector");
    (void)inflateEnd(&stream);
}

Test(qcow2_decode, finds_the_data_that_qemu_wrote)
{
    static const struct {
        const char *options;
        uint32_t version, cluster_bytes, refcount_bits;
    } formats[] = {{"compat=0.10", 2, 65536, 16},
                   {"cluster_size=512,refcount_bits=1", 3, 512, 1},
                   {"cluster_size=4k,refcount_bits=4", 3, 4096, 4},
                   {"cluster_size=128k,refcount_bits=64,extended_l2=on", 3, 131072, 64}};

    for (size_t i = 0; i < sizeof(formats) / sizeof(formats[0]); i++) {
        create(formats[i].options);
        run("qemu-io", "-c 'write -q -P7 1M 4k' -c 'write -q -c -P8 40M 128k'");
        cr_expect(header.has_magic && !header.encrypted && header.disk_bytes == DISK_BYTES);
        cr_expect_eq(header.version, formats[i].version);
        cr_expect_eq(header.cluster_bytes, formats[i].cluster_bytes);
        cr_expect_eq(header.refcount_bits, formats[i].refcount_bits);
        cr_expect_eq(find_extension(QCOW2_EXTENSION_BITMAPS).type, QCOW2_EXTENSION_END);

        struct qcow2_mapping data = look_up(header.l1, MIB);
        cr_expect(data.copied && !data.zero && from(data.offset).data[0] == 7);
        cr_expect_eq(refcount(data.offset), 1);
        cr_expect_eq(refcount(file_bytes + header.cluster_bytes), 0);
        expect_compressed(look_up(header.l1, (uint64_t)40 * MIB), 8);
        (void)close(fd);
    }
}

Test(qcow2_decode, zero_clusters_and_subclusters)
{
    create("compat=1.1");
    run("qemu-io", "-c 'write -q -z 0 64k'");
    cr_expect(look_up(header.l1, 0).zero && !look_up(header.l1, MIB).zero);

    create("extended_l2=on,cluster_size=128k");
    run("qemu-io", "-c 'write -q 4k 8k' -c 'write -q -z 124k 4k'");
    cr_expect_eq(look_up(header.l1, 0).allocated, 6);
    cr_expect_eq(look_up(header.l1, 0).zeroed, 1U << 31);
}

Test(qcow2_decode, features)
{
    create("compression_type=zstd,lazy_refcounts=on");
    cr_expect(header.features.compression && header.has_compression_type);
    cr_expect(header.compression == QCOW2_ZSTD && !header.features.dirty);

    run("! qemu-io", "-c 'write -q 0 4k' -c 'sigraise 9' 2>/dev/null");
    cr_expect(header.features.dirty && !header.features.corrupt && !header.features.unknown);

    char options[64];
    (void)snprintf(options, sizeof(options), "data_file=/dev/fd/%d", memfd_create("data", 0));
    create(options);
    cr_expect(header.features.data_file);
    cr_expect_eq(find_extension(QCOW2_EXTENSION_DATA_FILE).type, QCOW2_EXTENSION_DATA_FILE);

    create("backing_file=base,backing_fmt=raw -u");
    cr_expect(has_name(header.backing_name_offset, header.backing_name_bytes, "base"));
}

Test(qcow2_decode, snapshots)
{
    create("compat=1.1");
    run("qemu-io", "-c 'write -q -P1 0 4k'");
    run("qemu-img snapshot -c odd-length", "");
    run("qemu-io", "-c 'write -q -P2 0 4k' -c 'truncate 128M'");
    run("qemu-img snapshot -c second", "");
    cr_assert_eq(header.snapshots.count, 2);

    struct qcow2_snapshot first =
        qcow2_decode_snapshot(from(header.snapshots.offset), header.snapshots.offset);
    cr_expect(has_name(first.name_offset, first.name_bytes, "odd-length"));
    cr_expect(first.has_disk_bytes && first.disk_bytes == DISK_BYTES);
    cr_expect_eq(from(look_up(first.l1, 0).offset).data[0], 1);

    struct qcow2_snapshot second =
        qcow2_decode_snapshot(from(first.next_offset), first.next_offset);
    struct qcow2_mapping shared = look_up(header.l1, 0);
    cr_expect(has_name(second.name_offset, second.name_bytes, "second"));
    cr_expect_eq(second.disk_bytes, (uint64_t)2 * DISK_BYTES);
    cr_expect_eq(look_up(second.l1, 0).offset, shared.offset);
    cr_expect(!shared.copied && refcount(shared.offset) == 2);
}

Test(qcow2_decode, bitmaps)
{
    create("compat=1.1");
    run("qemu-img bitmap --add --disable -g 4k", "disabled");
    run("qemu-img bitmap --add -g 64k", "changes");
    run("qemu-io", "-c 'write -q 128k 4k'");
    struct qcow2_extension extension = find_extension(QCOW2_EXTENSION_BITMAPS);
    cr_assert(header.has_bitmaps && extension.directory.count == 2);
    cr_expect(!extension.has_wrong_length && !extension.has_reserved_bits);

    uint64_t at = extension.directory.offset;
    for (int i = 0; i < 2; i++) {
        struct qcow2_bitmap bitmap = qcow2_decode_bitmap(from(at), at);
        uint64_t entry = entry_at(bitmap.table.offset, 0, QCOW2_ENTRY_BYTES).value;
        uint64_t bits = qcow2_decode_bitmap_cluster(entry).strict_offset;

        cr_expect(has_name(bitmap.name_offset, bitmap.name_bytes,
                           bitmap.recording ? "changes" : "disabled"));
        cr_expect(!bitmap.in_use && !bitmap.has_other_flags && bitmap.table.count == 1);
        cr_expect_eq(bitmap.granularity_bits, bitmap.recording ? 16 : 12);
        cr_expect(bitmap.recording ? from(bits).data[0] == 1 << 2 : bits == 0);
        at = bitmap.next_offset;
    }
    cr_expect_eq(at, extension.directory.offset + extension.directory_bytes);
}

/* Each input is a valid header and random bytes, with a few flipped bits, cut to a random length. */
Test(qcow2_decode, properties_hold_for_random_input)
{
    struct ppn_random random;
    uint8_t bytes[256];
    ppn_random_init(&random, 1);

    for (uint32_t round = 0; round < 5000; round++) {
        struct qcow2_new_file valid = {.disk_bytes = ppn_random_u64(&random),
                                       .cluster_bits = QCOW2_CLUSTER_BITS_MIN + round % 13,
                                       .features.extended_l2 = round % 2};
        for (size_t i = 0; i < sizeof(bytes); i++)
            bytes[i] = (uint8_t)ppn_random_u64(&random);
        qcow2_encode_header(&valid, bytes);

        for (uint32_t i = 0; i < round % 8; i++)
            bytes[ppn_random_below(&random, QCOW2_HEADER_BYTES)] ^= 1
                                                                    << ppn_random_below(&random, 8);
        cr_assert_eq(LLVMFuzzerTestOneInput(bytes, ppn_random_below(&random, sizeof(bytes) + 1)),
                     0);
    }
}
