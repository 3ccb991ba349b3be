// SPDX-License-Identifier: ISC
/* ppn-sums reads what QEMU reads, in every layout that an image may have. */

#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "lib/os/os_file.h"
#include "target_rig.h"

enum { WRITES = 6, TOP_BYTES = (6 * MIB) + 512 };

static const char *const layouts[] = {
    "cluster_size=64k", "compression_type=zstd", "extended_l2=on,cluster_size=128k",
    "cluster_size=512", "compat=0.10",           "cluster_size=2M"};
enum { LAYOUTS = sizeof(layouts) / sizeof(layouts[0]) };

static uint64_t below(uint64_t bound)
{
    return ppn_random_below(&target.random, bound);
}

static void scribble(const char *path, uint64_t disk_bytes)
{
    char commands[WRITES][64];
    const char *argv[(2 * WRITES) + 3] = {"qemu-io", path};
    for (uint32_t i = 0; i < WRITES; i++) {
        uint64_t size = 1 + below(i % 2 ? 300 * KIB : 5 * KIB);
        (void)snprintf(commands[i], sizeof(commands[i]), "write -q %s %" PRIu64 " %" PRIu64,
                       below(3) ? "-P 90" : "-z", below(disk_bytes - size), size);
        argv[2 + (2 * i)] = "-c";
        argv[3 + (2 * i)] = commands[i];
    }
    CHECK(run(argv));
}

static void make_overlay(const char *path, const char *lower, const char *layout, uint64_t bytes)
{
    char size[24];
    (void)snprintf(size, sizeof(size), "%" PRIu64, bytes);
    CHECK(RUN("qemu-img", "create", "-q", "-f", "qcow2", "-o", layout, "-F", "qcow2", "-b", lower,
              path, size));
    scribble(path, bytes);
}

static void merge(const char *table, uint32_t bits, uint64_t disk_bytes, bool from_scratch)
{
    CHECK(!rig.failure.code);
    CHECK(!vm_checksums_merge(
        &(struct vm_checksums_merging){table, "list", bits, disk_bytes, from_scratch, false, false},
        &rig.failure));
}

/* The base is compressed, and each layer is larger than the one below. */
static void make_chain(uint32_t round)
{
    CHECK(RUN("cp", "base.good", "plain.raw") && truncate("plain.raw", (off_t)3 * MIB) == 0);
    CHECK(RUN("qemu-io", "-f", "raw", "-c", "write -q -P 7 900k 1500k", "plain.raw"));
    CHECK(RUN("qemu-img", "convert", "-c", "-O", "qcow2", "-o", layouts[round % LAYOUTS],
              "plain.raw", "base.qcow2"));
    make_overlay("middle.qcow2", "base.qcow2", layouts[below(LAYOUTS)], (uint64_t)5 * MIB);
    make_overlay("top.qcow2", "middle.qcow2", layouts[(round + 2) % LAYOUTS], TOP_BYTES);
    CHECK(RUN("qemu-img", "convert", "-O", "raw", "top.qcow2", "flat.raw"));
}

static void agrees_with_qemu(uint32_t round)
{
    uint32_t bits = round % 3 == 2 ? 20 : 16;
    struct vm_checksums_config all = {.layers = {{"top.qcow2", IMAGE_QCOW2, false},
                                                 {"middle.qcow2", IMAGE_QCOW2, false},
                                                 {"base.qcow2", IMAGE_QCOW2, false}},
                                      .layer_count = 3,
                                      .block_bits = bits,
                                      .list = "list"};
    struct vm_checksums_config lower = all, top = all, flat = all;
    make_chain(round);

    all.data_fd = open("data.raw", O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
    struct vm_checksums_result result = run_sums(all);
    CHECK(result.disk_bytes == TOP_BYTES && result.unreadable == 0 && result.next_block == 0);
    merge("all.sums", bits, TOP_BYTES, true);
    CHECK(ftruncate(all.data_fd, TOP_BYTES) == 0 && close(all.data_fd) == 0);
    CHECK(RUN("cmp", "data.raw", "flat.raw"));

    /* A table that follows an increment is the one that is made from nothing. */
    memmove(lower.layers, lower.layers + 1, 2 * sizeof(lower.layers[0]));
    lower.layer_count = 2;
    merge("followed.sums", bits, run_sums(lower).disk_bytes, true);
    top.top_only = true;
    top.table = "followed.sums";
    merge("followed.sums", bits, run_sums(top).disk_bytes, false);
    CHECK(RUN("cmp", "followed.sums", "all.sums"));

    uint64_t offset = below(TOP_BYTES);
    flip("flat.raw", offset);
    flat.layers[0] = (struct vm_img_layer){.path = "flat.raw"};
    flat.layer_count = 1;
    flat.table = "all.sums";
    result = run_sums(flat);
    CHECK(result.listed == 1 && result.first_block == offset >> bits);
}

/* With the shortest slice it stops after each block that it has read, so the number of slices
 * measures the work. */
static uint32_t count_work(struct vm_checksums_config config)
{
    uint32_t slices = 0;
    config.slice = ppn_ns(1);
    do {
        config.first_block = run_sums(config).next_block;
        CHECK(!rig.failure.code && ++slices < 10);
    } while (config.first_block != 0);
    return slices;
}

static void skips_what_holds_nothing(void)
{
    struct vm_checksums_config config = {.layers = {{"huge.qcow2", IMAGE_QCOW2, false}},
                                         .layer_count = 1,
                                         .block_bits = 16,
                                         .list = "list"};
    CHECK(RUN("qemu-img", "create", "-q", "-f", "qcow2", "huge.qcow2", "1T"));
    CHECK(RUN("qemu-io", "-c", "write -q 1G 1k", "-c", "write -q 900G 1k", "huge.qcow2"));
    merge("huge.sums", 16, run_sums(config).disk_bytes, true);
    config.table = "huge.sums";
    CHECK(count_work(config) == 3);

    /* What only the table has is found too. */
    CHECK(RUN("qemu-img", "create", "-q", "-f", "qcow2", "huge.qcow2", "1T"));
    CHECK(run_sums(config).listed == 2 && count_work(config) == 3);
    config.top_only = true;
    CHECK(run_sums(config).listed == 0 && count_work(config) == 1);
    config.block_bits = 20;
    (void)run_sums(config);
    CHECK(rig.failure.code == PPN_ERROR_INVALID);
}

static void vouches_for_no_damage_beside_a_small_write(void)
{
    struct vm_checksums_config config = {
        .layers = {{.path = "plain.raw"}}, .layer_count = 1, .block_bits = 16, .list = "list"};
    CHECK(RUN("cp", "base.good", "plain.raw"));
    merge("plain.sums", 16, run_sums(config).disk_bytes, true);
    CHECK(
        RUN("qemu-img", "create", "-q", "-f", "qcow2", "-o", "cluster_size=4k", "top.qcow2", "1M"));
    CHECK(RUN("qemu-io", "-c", "write -q 0 4k", "top.qcow2"));
    config.layers[1] = config.layers[0];
    config.layers[0] = (struct vm_img_layer){.path = "top.qcow2", .format = IMAGE_QCOW2};
    config.layer_count = 2;
    config.table = "plain.sums";
    config.top_only = true;
    CHECK(run_sums(config).listed == 1 && run_sums(config).unreadable == 0);
    flip("plain.raw", (uint64_t)8 * KIB);
    CHECK(run_sums(config).unreadable == 1);
}

/* The table is of a state between the snapshot and the active disk, like a replica's. */
static void finds_a_snapshots_changes_in_the_tables(uint32_t round)
{
    struct vm_checksums_config config = {
        .layers = {{"top.qcow2", IMAGE_QCOW2, false}, {"base.qcow2", IMAGE_QCOW2, false}},
        .layer_count = 2,
        .block_bits = 16,
        .list = "list"};
    make_overlay("top.qcow2", "base.qcow2", layouts[2 + (round % 2)], TOP_BYTES);
    CHECK(RUN("qemu-io", "-c", "write -qz 0 128k", "top.qcow2"));
    CHECK(RUN("qemu-img", "snapshot", "-c", "old", "top.qcow2"));

    scribble("top.qcow2", TOP_BYTES);
    CHECK(RUN("qemu-io", "-c", "write -q 0 256k", "top.qcow2"));
    merge("between.sums", 16, run_sums(config).disk_bytes, true);
    CHECK(RUN("qemu-io", "-d", "unmap", "-c", "discard -q 0 256k", "top.qcow2"));
    CHECK(RUN("qemu-img", "snapshot", "-c", "new", "top.qcow2"));

    config.snapshot = "old";
    config.table = "between.sums";
    CHECK(run_sums(config).listed >= 4 && rename("list", "expected") == 0);
    config.origin = round % 3 ? VM_CHECKSUMS_ACTIVE : "new";
    CHECK(run_sums(config).listed >= 4 && RUN("cmp", "list", "expected"));

    /* Without a table, every block that is read and has data is listed. */
    config.table = NULL;
    uint64_t unshared = run_sums(config).listed;
    config.origin = NULL;
    CHECK(unshared < run_sums(config).listed);
}

void test_sums(uint32_t rounds)
{
    for (uint32_t round = 0; round < rounds; round++) {
        agrees_with_qemu(round);
        finds_a_snapshots_changes_in_the_tables(round);
    }
    skips_what_holds_nothing();
    vouches_for_no_damage_beside_a_small_write();
}
