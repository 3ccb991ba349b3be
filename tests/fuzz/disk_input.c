// SPDX-License-Identifier: ISC
#include <string.h>

#include "cli/image/disk_companion.h"
#include "cli/image/disk_kind.h"
#include "cli/image/disk_text.h"
#include "fuzz.h"
#include "lib/image/image_format.h"

static void as_file(const uint8_t *data, size_t size)
{
    size_t tail = size < DISK_SECTOR ? size : DISK_SECTOR;
    struct disk_sample sample = {ppn_slice(data, size < DISK_HEAD_MAX ? size : DISK_HEAD_MAX),
                                 ppn_slice(data + size - tail, tail), size};
    struct ppn_failure failure = {0};
    enum disk_kind kind = disk_kind_of(&sample);
    PPN_ASSERT(disk_companion_of("a.img", &sample) == NULL || kind == DISK_RAW ||
               kind == DISK_FOREIGN);
    for (struct ppn_slice rest = sample.head; rest.size > 0;)
        PPN_ASSERT(disk_companion_next_disk(&rest).size <= DISK_LINE_MAX);
    if (disk_kind_check_head(sample.head, &failure) == PPN_OK)
        PPN_ASSERT(kind != DISK_FOREIGN);
    if (disk_kind_check(&sample, &failure) == PPN_OK)
        PPN_ASSERT(size > 0 && kind != DISK_FOREIGN);
    else
        PPN_ASSERT(failure.text[0] != '\0');
}

static void as_descriptor(struct ppn_slice text)
{
    static struct disk_extents extents;
    PPN_ASSERT(disk_vmdk_code_page(text) <= 1258);
    if (disk_vmdk_extents(text, &extents, NULL) != PPN_OK)
        return;
    PPN_ASSERT(extents.count > 0);
    for (size_t i = 0; i < extents.count; i++) {
        PPN_ASSERT(strpbrk(extents.at[i].name, "/\\\"\n") == NULL);
        PPN_ASSERT(extents.at[i].offset + extents.at[i].sectors <= IMAGE_VIRTUAL_MAX / DISK_SECTOR);
    }
}

/* Each reader gets the same bytes. No extent leaves its folder, and each default name is valid. */
int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct ppn_slice text = ppn_slice(data, size);
    struct disk_digest digest;
    char path[DISK_LINE_MAX] = "", name[PPN_NAME_MAX + 1];
    as_file(data, size);
    as_descriptor(text);
    while (disk_manifest_next(&text, &digest, NULL) == PPN_OK)
        PPN_ASSERT(strlen(digest.hex) >= 40);
    memcpy(path, data, size < sizeof(path) ? size : sizeof(path) - 1);
    PPN_ASSERT(!disk_default_name(path, name) || ppn_image_name_valid(name));
    return 0;
}
