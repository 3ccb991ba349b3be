// SPDX-License-Identifier: ISC
#include <string.h>

#include "fuzz.h"
#include "lib/image/image_boot.h"
#include "lib/image/image_format.h"
#include "lib/image/image_iso.h"
#include "lib/image/image_qcow2.h"

struct file {
    struct ppn_slice start;
    uint64_t size_bytes, reads, read_bytes;
};

/* The input is repeated, so that a small one also fills the offsets that its tables point to. */
static bool read_file(void *context, uint64_t offset, uint8_t *bytes, size_t size)
{
    struct file *file = context;
    PPN_ASSERT(size > 0 && size <= IMAGE_READ_MAX);
    PPN_ASSERT(offset < file->size_bytes && size <= file->size_bytes - offset);
    file->reads++;
    file->read_bytes += size;
    for (size_t done = 0, piece; done < size; done += piece) {
        size_t at = (offset + done) % file->start.size;
        piece = file->start.size - at < size - done ? file->start.size - at : size - done;
        memcpy(bytes + done, file->start.data + at, piece);
    }
    return true;
}

static void as_disk(struct file file)
{
    struct ppn_failure failure = {0};
    struct image_reader reader = {read_file, &file, file.size_bytes};
    struct image_boot boot = image_boot_classify(&reader);
    PPN_ASSERT(boot.kind != IMAGE_BOOT_UNREAD && file.reads <= IMAGE_BOOT_READS_MAX);
    if (image_boot_check(&boot, &failure) != PPN_OK)
        PPN_ASSERT(strstr(failure.text, "boot=unchecked)") != NULL);
}

static void as_qcow2(struct file file)
{
    struct ppn_failure failure = {0};
    struct image_facts facts;
    struct image_qcow2_cluster last_cluster;
    struct image_reader reader = {read_file, &file, file.size_bytes};
    if (image_inspect(file.start, file.size_bytes, &facts, &failure) != PPN_OK ||
        facts.format != IMAGE_QCOW2)
        return;
    if (image_qcow2_check(&reader, &last_cluster, &failure) == PPN_OK)
        PPN_ASSERT(last_cluster.offset + last_cluster.size_bytes <= facts.virtual_bytes);
    PPN_ASSERT(file.read_bytes <= file.size_bytes + IMAGE_SECTOR);
}

static void as_iso(struct file file)
{
    struct ppn_failure failure = {0};
    struct image_reader reader = {read_file, &file, file.size_bytes};
    enum ppn_firmware firmware;
    enum ppn_error error = image_iso_firmware(&reader, &firmware, &failure);
    PPN_ASSERT(error == PPN_OK || (error == PPN_ERROR_INVALID && failure.text[0] != '\0'));
    PPN_ASSERT(file.read_bytes <= 5 << 20);
}

/* The first byte chooses the size of the file. */
int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct file file = {.start = ppn_slice(data, size)};
    uint64_t choice = fuzz_choice(&file.start);
    file.size_bytes = (1 + choice * choice / 4) * IMAGE_SECTOR;
    if (file.start.size == 0)
        return 0;
    as_disk(file);
    as_qcow2(file);
    as_iso(file);
    return 0;
}
