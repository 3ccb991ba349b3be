// SPDX-License-Identifier: ISC
/* A pass over a large disk takes seconds, in which a guest allocates hundreds of clusters. The file
 * here grows like that in every pass. qcow2_check.py has the tests with real QEMU. */

#include <criterion/criterion.h>
#include <endian.h>
#include <stdlib.h>
#include <string.h>

#include "lib/image/check/qcow2_check.h"
#include "lib/image/image_qcow2_layout.h"

#define CLUSTER UINT64_C(65536)

enum { HEADER, REFCOUNT_TABLE, REFCOUNTS, L1, L2, FIRST_DATA };
enum { ENTRIES = 8192, GROWTH = 200 };

static uint8_t metadata[FIRST_DATA * CLUSTER];
static uint64_t allocated;

static void put(uint64_t offset, uint64_t value)
{
    uint64_t stored = htobe64(value);
    memcpy(metadata + offset, &stored, sizeof(stored));
}

static void count_reference(uint64_t cluster)
{
    metadata[REFCOUNTS * CLUSTER + 2 * cluster + 1] = 1;
}

static void create(void)
{
    put(0, UINT64_C(0x514649fb00000002));
    metadata[QCOW2_CLUSTER_BITS_AT + 3] = 16;
    metadata[QCOW2_L1_COUNT_AT + 3] = metadata[QCOW2_REFCOUNT_CLUSTERS_AT + 3] = 1;
    put(QCOW2_SIZE_AT, ENTRIES * CLUSTER);
    put(QCOW2_L1_AT, L1 * CLUSTER);
    put(QCOW2_REFCOUNTS_AT, REFCOUNT_TABLE * CLUSTER);

    put(REFCOUNT_TABLE * CLUSTER, REFCOUNTS * CLUSTER);
    put(L1 * CLUSTER, L2 * CLUSTER | QCOW2_ENTRY_COPIED);
    for (uint64_t cluster = HEADER; cluster < FIRST_DATA; cluster++)
        count_reference(cluster);
}

static void grow(void)
{
    cr_assert_lt(allocated + GROWTH, ENTRIES - GROWTH, "too many passes");

    for (unsigned i = 0; i < GROWTH; i++, allocated++) {
        count_reference(FIRST_DATA + allocated);
        put(L2 * CLUSTER + 8 * allocated, (FIRST_DATA + allocated) * CLUSTER | QCOW2_ENTRY_COPIED);
    }
}

static uint64_t file_size(void *context)
{
    (void)context;
    return (FIRST_DATA + allocated) * CLUSTER;
}

static bool read_file(void *context, uint64_t offset, uint8_t *bytes, size_t size)
{
    (void)context;
    if (offset == L2 * CLUSTER)
        grow();

    memset(bytes, 0, size);
    if (offset + size <= sizeof(metadata))
        memcpy(bytes, metadata + offset, size);
    return true;
}

static void *get_memory(void *context, size_t size)
{
    static uint64_t memory[CLUSTER];
    (void)context;

    cr_assert_leq(size, sizeof(memory));
    return memset(memory, 0, size);
}

static const struct qcow2_file file = {
    .size = file_size, .version = file_size, .read = read_file, .memory = get_memory};

TestSuite(growing_disk, .init = create);

Test(growing_disk, is_sound)
{
    cr_assert_eq(qcow2_check(&file).verdict, QCOW2_SOUND);
}

Test(growing_disk, hides_no_fault)
{
    put(FIRST_DATA * CLUSTER - 8, UINT64_C(1) << 40);

    struct qcow2_finding finding = qcow2_check(&file);
    cr_assert_eq(finding.verdict, QCOW2_BAD_L2);
    cr_assert_eq(finding.offset, FIRST_DATA * CLUSTER - 8);
}

Test(growing_disk, may_have_more_faults_than_a_list_holds)
{
    for (uint64_t i = 1; i <= GROWTH; i++)
        put(FIRST_DATA * CLUSTER - 8 * i, UINT64_C(1) << 40);

    cr_assert_eq(qcow2_check(&file).verdict, QCOW2_BAD_L2);
}
