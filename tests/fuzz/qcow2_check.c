// SPDX-License-Identifier: ISC
/* Checks and salvages any file. A check must never write, and must always reach a verdict on a file
 * that is not changing. */

#include <stdlib.h>
#include <string.h>

#include "fuzz.h"
#include "lib/base/assert.h"
#include "lib/image/check/qcow2_check.h"

struct disk {
    uint8_t *bytes;
    size_t size;
    void *memory;
};

static uint64_t size_of(void *context)
{
    return ((const struct disk *)context)->size;
}

static bool read_disk(void *context, uint64_t offset, uint8_t *bytes, size_t size)
{
    const struct disk *disk = context;
    PPN_ASSERT(size <= QCOW2_READ_MAX && offset <= INT64_MAX);

    memset(bytes, 0, size);
    if (offset < disk->size)
        memcpy(bytes, disk->bytes + offset,
               size < disk->size - offset ? size : disk->size - offset);
    return true;
}

static void write_disk(void *context, uint64_t offset, uint64_t value)
{
    const struct disk *disk = context;
    PPN_ASSERT(offset < disk->size + 16);

    for (uint64_t i = 0; i < 8 && offset + i < disk->size; i++)
        disk->bytes[offset + i] = (uint8_t)(value >> (56 - 8 * i));
}

static void keep(void *context, uint64_t offset, uint64_t size)
{
    PPN_ASSERT(offset < size_of(context) && offset % size == 0);
}

static bool has_space(void *context, uint64_t bytes)
{
    (void)context;
    (void)bytes;
    return true;
}

static void *get_memory(void *context, size_t size)
{
    struct disk *disk = context;
    free(disk->memory);
    disk->memory = calloc(1, size);
    return disk->memory;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct disk disk = {.bytes = malloc(size + 1), .size = size};
    struct qcow2_file file = {&disk, size_of, size_of,   read_disk, get_memory,
                              NULL,  keep,    has_space, NULL};
    uint64_t lost_bytes = 0;
    PPN_ASSERT(disk.bytes);
    memcpy(disk.bytes, data, size);

    enum qcow2_verdict verdict = qcow2_check(&file).verdict;
    PPN_ASSERT(verdict != QCOW2_UNDECIDED);

    file.write = write_disk;
    enum qcow2_verdict salvage = qcow2_salvage(&file, &lost_bytes).verdict;
    PPN_ASSERT(verdict != QCOW2_SOUND || (salvage == QCOW2_SOUND && lost_bytes == 0));

    free(disk.memory);
    free(disk.bytes);
    return 0;
}
