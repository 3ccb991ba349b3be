// SPDX-License-Identifier: ISC
#include <sys/mman.h>
#include <unistd.h>

#include "fuzz.h"
#include "lib/unpack/unpack.h"
#include "vm/json/vm_manifest.h"

static struct ppn_slice file;
static uint64_t start;

static void check_manifest(struct ppn_slice text)
{
    static struct vm_manifest manifest, again;
    struct ppn_failure failure = {0};
    if (vm_manifest_parse(text, &manifest, &failure) != PPN_OK) {
        PPN_ASSERT(failure.text[0] != '\0');
        return;
    }
    json_t *object = vm_manifest_to_json(&manifest);
    PPN_ASSERT(vm_manifest_from_json(object, &again, NULL) == PPN_OK);
    PPN_ASSERT(memcmp(manifest.sizes, again.sizes, sizeof(again.sizes)) == 0);
    PPN_ASSERT(again.config.demand.encrypted == manifest.config.demand.encrypted);
    PPN_ASSERT(memcmp(&manifest.config.lock, &again.config.lock, sizeof(again.config.lock)) == 0);
    json_decref(object);
}

static void check_member(enum unpack_type type, uint64_t offset, struct ppn_slice payload)
{
    PPN_ASSERT(payload.size <= UNPACK_NAME_MAX && offset <= file.size);
    if (type == UNPACK_FILE) {
        start = offset;
        return;
    }
    PPN_ASSERT(type == UNPACK_END && offset <= file.size - start);
    check_manifest(ppn_slice(file.data + start, (size_t)offset));
}

static bool read_input(void *context, uint64_t offset, uint8_t *bytes, size_t size)
{
    (void)context;
    PPN_ASSERT(offset <= file.size && size <= file.size - offset);
    memcpy(bytes, file.data + offset, size);
    return true;
}

static void check_disk(void)
{
    static const struct ppn_vm_config plain, encrypted = {.demand.encrypted = true};
    struct image_reader disk = {.read = read_input, .size_bytes = file.size};
    PPN_ASSERT((vm_manifest_check_disk(&plain, &disk, NULL) == PPN_OK) !=
               (vm_manifest_check_disk(&encrypted, &disk, NULL) == PPN_OK));
}

/* A manifest, a disk, or a tar: each entry that is listed lies inside the file. */
int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct ppn_failure failure = {0};
    int fd = memfd_create("input", MFD_CLOEXEC);
    file = ppn_slice(data, size);
    check_manifest(file);
    check_disk();
    PPN_ASSERT(fd >= 0 && write(fd, data, size) == (ssize_t)size);
    PPN_ASSERT(unpack_members(fd, check_member, &failure) == PPN_OK || failure.text[0] != '\0');
    (void)close(fd);
    return 0;
}
