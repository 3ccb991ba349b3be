// SPDX-License-Identifier: ISC
#include "lib/image/image_iso.h"

#include <string.h>

#include "lib/base/number.h"
#include "lib/base/step.h"

enum {
    BLOCK = 2048,
    FIRST_DESCRIPTOR = 16 * BLOCK,
    TYPE_BOOT = 0,
    TYPE_PRIMARY = 1,
    TYPE_END = 255,
    VOLUME_BLOCKS_AT = 80,
    BLOCK_BYTES_AT = 128,
    CATALOG_AT = 71
};

/* The boot catalog and a FAT directory both have entries of this size. */
enum { ENTRY = 32 };

enum {
    ENTRY_VALIDATION = 1,
    ENTRY_BOOTABLE = 0x88,
    ENTRY_SECTION = 0x90,
    ENTRY_LAST_SECTION = 0x91,
    ENTRY_START_AT = 8,
    PLATFORM_PC = 0,
    PLATFORM_EFI = 0xef
};

/* Tools write the directories of an EFI boot image before its files, so they are near its start. */
enum { LOADER_SEARCH_BYTES = 1024 * 1024, PIECE = 32 * 1024, EFI_IMAGES_MAX = 4 };

static bool has_identifier(struct ppn_slice header, size_t at, const char *identifier)
{
    return header.size >= at + 1 + strlen(identifier) &&
           memcmp(header.data + at + 1, identifier, strlen(identifier)) == 0;
}

/* Finds the volume descriptor of this type; NULL if the header has none. */
static const uint8_t *descriptor(struct ppn_slice header, uint8_t type)
{
    for (size_t at = FIRST_DESCRIPTOR; at + BLOCK <= header.size; at += BLOCK) {
        if (!has_identifier(header, at, "CD001") || header.data[at] == TYPE_END)
            break;
        if (header.data[at] == type &&
            (type != TYPE_BOOT || has_identifier(header, at, "CD001\1EL TORITO SPECIFICATION")))
            return header.data + at;
    }
    return NULL;
}

enum image_cd image_iso_kind(struct ppn_slice header)
{
    if (!has_identifier(header, FIRST_DESCRIPTOR, "CD001") &&
        !has_identifier(header, FIRST_DESCRIPTOR, "BEA01"))
        return IMAGE_CD_NONE;
    return descriptor(header, TYPE_BOOT) != NULL ? IMAGE_CD_BOOTS : IMAGE_CD_DATA;
}

enum ppn_error image_iso_check_size(struct ppn_slice header, uint64_t file_bytes,
                                    struct ppn_failure *failure)
{
    const uint8_t *primary = descriptor(header, TYPE_PRIMARY);
    uint64_t volume_bytes = FIRST_DESCRIPTOR + BLOCK; /* the minimum for any disc */
    if (primary != NULL)
        volume_bytes = (uint64_t)(uint32_t)ppn_read_little(primary + VOLUME_BLOCKS_AT, 4) *
                       (uint32_t)ppn_read_little(primary + BLOCK_BYTES_AT, 2);
    if (file_bytes >= volume_bytes)
        return PPN_OK;
    return ppn_fail(failure, PPN_ERROR_INVALID,
                    "the ISO is incomplete: the file is cut off after %llu of %llu bytes; download "
                    "or copy it again",
                    (unsigned long long)file_bytes, (unsigned long long)volume_bytes);
}

struct reading {
    const struct image_reader *iso;
    bool failed;
};

/* Returns fewer than `size` bytes at the end of the file, and none after a failed read. */
static struct ppn_slice read_at(struct reading *reading, uint64_t offset, uint8_t *bytes,
                                size_t size)
{
    const struct image_reader *iso = reading->iso;
    uint64_t left = offset < iso->size_bytes ? iso->size_bytes - offset : 0;
    size = left < size ? (size_t)left : size;
    if (size > 0 && !iso->read(iso->context, offset, bytes, size))
        reading->failed = true;
    return ppn_slice(bytes, reading->failed ? 0 : size);
}

/* Whether the FAT image at this offset contains loaders, but none for x86-64. */
static bool is_for_other_cpu(struct reading *reading, uint64_t offset)
{
    static const char *const others[] = {"BOOTIA32EFI", "BOOTAA64EFI", "BOOTARM EFI"};
    uint8_t bytes[PIECE];
    bool other = false;
    for (uint64_t done = 0; done < LOADER_SEARCH_BYTES; done += PIECE) {
        struct ppn_slice piece = read_at(reading, offset + done, bytes, sizeof(bytes));
        for (size_t at = 0; at + ENTRY <= piece.size; at += ENTRY) {
            if (memcmp(bytes + at, "BOOTX64 EFI", strlen("BOOTX64 EFI")) == 0)
                return false;
            for (size_t i = 0; i < sizeof(others) / sizeof(others[0]); i++)
                other |= memcmp(bytes + at, others[i], strlen(others[i])) == 0;
        }
    }
    return other;
}

struct loaders {
    bool bios, uefi, other;
};

static struct loaders read_catalog(struct reading *reading, uint64_t offset)
{
    uint8_t bytes[BLOCK];
    struct loaders found = {0};
    struct ppn_slice catalog = read_at(reading, offset, bytes, sizeof(bytes));
    if (catalog.size < ENTRY || bytes[0] != ENTRY_VALIDATION || bytes[ENTRY - 2] != 0x55 ||
        bytes[ENTRY - 1] != 0xaa)
        return found;
    uint8_t platform = bytes[1];
    uint32_t searched = 0;
    for (size_t at = ENTRY; at + ENTRY <= catalog.size; at += ENTRY) {
        const uint8_t *entry = bytes + at;
        if (entry[0] == ENTRY_SECTION || entry[0] == ENTRY_LAST_SECTION)
            platform = entry[1];
        if (entry[0] != ENTRY_BOOTABLE)
            continue;
        if (platform == PLATFORM_PC)
            found.bios = true;
        else if (platform == PLATFORM_EFI && searched++ < EFI_IMAGES_MAX &&
                 !is_for_other_cpu(reading,
                                   (uint64_t)(uint32_t)ppn_read_little(entry + ENTRY_START_AT, 4) *
                                       BLOCK))
            found.uefi = true;
        else
            found.other = true;
    }
    return found;
}

enum ppn_error image_iso_firmware(const struct image_reader *iso, enum ppn_firmware *firmware,
                                  struct ppn_failure *failure)
{
    uint8_t bytes[IMAGE_HEADER_MAX];
    struct reading reading = {.iso = iso};
    struct ppn_slice header = read_at(&reading, 0, bytes, sizeof(bytes));
    const uint8_t *boot = descriptor(header, TYPE_BOOT);
    struct loaders found = {0};
    if (boot != NULL)
        found = read_catalog(&reading,
                             (uint64_t)(uint32_t)ppn_read_little(boot + CATALOG_AT, 4) * BLOCK);
    *firmware = found.uefi ? PPN_FIRMWARE_UEFI : PPN_FIRMWARE_BIOS;
    if (reading.failed)
        return ppn_fail(failure, PPN_ERROR_IO, "the ISO cannot be read from this node's disk");
    enum ppn_error error = image_iso_check_size(header, iso->size_bytes, failure);
    if (error != PPN_OK || boot == NULL || found.bios || found.uefi)
        return error;
    if (found.other)
        return ppn_fail(failure, PPN_ERROR_INVALID,
                        "the ISO boots only on another kind of CPU; use the one for x86-64, also "
                        "called amd64 or x64");
    return ppn_fail_with(failure, PPN_ERROR_INVALID, PPN_CAUSE(CANNOT_BOOT),
                         "the ISO's boot catalog is damaged or empty; download it again. To add it "
                         "anyway, use --no-boot-check");
}
