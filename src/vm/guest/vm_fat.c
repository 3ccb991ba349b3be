// SPDX-License-Identifier: ISC
#include "vm/guest/vm_fat.h"

#include <string.h>

#include "lib/base/assert.h"
#include "lib/base/number.h"

/* Microsoft, "FAT: General Overview of On-Disk Format", 1.03. */
enum {
    SECTOR = 512,
    SECTORS = VM_FAT_BYTES / SECTOR,
    RESERVED = 1,
    FATS = 2,
    FAT_SECTORS = 2, /* 12 bits per cluster */
    ROOT_ENTRIES = 64,
    ENTRY = 32,
    ROOT_SECTORS = ROOT_ENTRIES * ENTRY / SECTOR,
    ROOT_AT = (RESERVED + FATS * FAT_SECTORS) * SECTOR,
    DATA_AT = ROOT_AT + ROOT_SECTORS * SECTOR,
    CLUSTERS = SECTORS - DATA_AT / SECTOR,
    LONG_CHARS = 13,
    DATE_2000 = (20 << 9) | (1 << 5) | 1
};

enum { ATTRIBUTE_READ_ONLY = 0x01, ATTRIBUTE_FOLDER = 0x10, LAST_CLUSTER = 0xfff };

/* The loader and its two folders have fixed clusters at the end of the image. */
enum {
    LOADER_CLUSTER = CLUSTERS + 2 - VM_FAT_LOADER_MAX / SECTOR,
    BOOT_CLUSTER = LOADER_CLUSTER - 1,
    EFI_CLUSTER = BOOT_CLUSTER - 1
};

_Static_assert((CLUSTERS + 2) * 3 / 2 <= FAT_SECTORS * SECTOR, "the table covers all clusters");
_Static_assert(CLUSTERS < 4085, "more would be FAT16");
_Static_assert(VM_FAT_FILES_MAX * 3 + 2 <= ROOT_ENTRIES, "every file fits into the root");
_Static_assert(VM_FAT_FILES_MAX <= 10, "one digit tells the short names apart");
_Static_assert(VM_FAT_NAME_MAX == 2 * LONG_CHARS, "two long-name entries");

static void put16(uint8_t *at, uint32_t value)
{
    at[0] = (uint8_t)value;
    at[1] = (uint8_t)(value >> 8);
}

static void put32(uint8_t *at, uint32_t value)
{
    put16(at, value & 0xffff);
    put16(at + 2, value >> 16);
}

static void put_boot_sector(uint8_t *image, const char label[11])
{
    static const uint8_t start[] = {0xeb, 0x3c, 0x90, 'P', 'P', 'N', ' ', ' ', ' ', ' ', ' '};
    memcpy(image, start, sizeof(start));
    put16(image + 11, SECTOR);
    image[13] = 1; /* sectors per cluster */
    put16(image + 14, RESERVED);
    image[16] = FATS;
    put16(image + 17, ROOT_ENTRIES);
    put16(image + 19, SECTORS);
    image[21] = 0xf8; /* fixed disk */
    put16(image + 22, FAT_SECTORS);
    put16(image + 24, 32); /* disk geometry; unused */
    put16(image + 26, 2);
    image[36] = 0x80;
    image[38] = 0x29; /* serial, label and type follow */
    put32(image + 39, 0x50504e31);
    memcpy(image + 43, label, 11);
    memcpy(image + 54, "FAT12   ", 8);
    image[510] = 0x55;
    image[511] = 0xaa;
}

static void put_cluster(uint8_t *image, uint32_t cluster, uint32_t next)
{
    for (uint32_t copy = 0; copy < FATS; copy++) {
        uint8_t *at = image + (RESERVED + copy * FAT_SECTORS) * SECTOR + cluster * 3 / 2;
        if (cluster % 2 == 0) {
            at[0] = (uint8_t)next;
            at[1] = (uint8_t)((at[1] & 0xf0) | (next >> 8));
        } else {
            at[0] = (uint8_t)((at[0] & 0x0f) | (next << 4));
            at[1] = (uint8_t)(next >> 4);
        }
    }
}

static uint8_t short_checksum(const uint8_t name[11])
{
    uint8_t sum = 0;
    for (int i = 0; i < 11; i++)
        sum = (uint8_t)((uint8_t)((sum & 1) << 7 | sum >> 1) + name[i]);
    return sum;
}

/* Where the characters of a long name are in its entry. */
static const uint8_t places[LONG_CHARS] = {1, 3, 5, 7, 9, 14, 16, 18, 20, 22, 24, 28, 30};

static void put_long_name(uint8_t *entry, const char *name, uint32_t part, bool last,
                          uint8_t checksum)
{
    size_t length = strlen(name);
    entry[0] = (uint8_t)((part + 1) | (last ? 0x40 : 0));
    entry[11] = 0x0f;
    entry[13] = checksum;
    for (uint32_t i = 0; i < LONG_CHARS; i++) {
        size_t at = part * LONG_CHARS + i;
        uint32_t value = at < length ? (uint8_t)name[at] : at == length ? 0 : 0xffff;
        put16(entry + places[i], value);
    }
}

static uint8_t *cluster_at(uint8_t *image, uint32_t cluster)
{
    return image + DATA_AT + (size_t)(cluster - 2) * SECTOR;
}

static void put_entry(uint8_t *entry, const char name[static 11], uint8_t attributes,
                      uint32_t cluster, size_t size)
{
    memset(entry, 0, ENTRY);
    memcpy(entry, name, 11);
    entry[11] = attributes;
    put16(entry + 16, DATE_2000);
    put16(entry + 18, DATE_2000);
    put16(entry + 24, DATE_2000);
    put16(entry + 26, cluster);
    put32(entry + 28, (uint32_t)size);
}

/* Stores a file in one piece, and returns the cluster after it. */
static uint32_t put_data(uint8_t *image, uint32_t cluster, struct ppn_slice bytes)
{
    if (bytes.size > 0)
        memcpy(cluster_at(image, cluster), bytes.data, bytes.size);

    for (size_t left = bytes.size; left > 0; cluster++) {
        bool last = left <= SECTOR;
        put_cluster(image, cluster, last ? LAST_CLUSTER : cluster + 1);
        left = last ? 0 : left - SECTOR;
    }
    return cluster;
}

/* The entries of one file, long name first, at *entry. */
static void put_name(uint8_t **entry, uint32_t index, const struct vm_fat_file *file,
                     uint32_t cluster)
{
    char short_name[] = "FILE00  DAT";
    short_name[5] = (char)('0' + index);
    uint8_t checksum = short_checksum((const uint8_t *)short_name);
    uint32_t parts = (uint32_t)((strlen(file->name) + LONG_CHARS - 1) / LONG_CHARS);
    for (uint32_t part = parts; part-- > 0; *entry += ENTRY)
        put_long_name(*entry, file->name, part, part == parts - 1, checksum);
    put_entry(*entry, short_name, ATTRIBUTE_READ_ONLY, cluster, file->bytes.size);
    *entry += ENTRY;
}

enum ppn_error vm_fat_build(uint8_t *image, const char *label, const struct vm_fat_file *files,
                            uint32_t count)
{
    size_t label_length = strlen(label);
    PPN_ASSERT(count <= VM_FAT_FILES_MAX && label_length <= 11);
    char padded[12] = "           ";
    memcpy(padded, label, label_length);
    memset(image, 0, VM_FAT_BYTES);
    put_boot_sector(image, padded);
    put_cluster(image, 0, 0xff8);
    put_cluster(image, 1, 0xfff);
    uint8_t *entry = image + ROOT_AT;
    memcpy(entry, padded, 11);
    entry[11] = 0x08; /* volume label */
    put16(entry + 24, DATE_2000);
    entry += ENTRY;
    uint32_t next = 2;
    for (uint32_t i = 0; i < count; i++) {
        size_t size = files[i].bytes.size;
        PPN_ASSERT(strlen(files[i].name) <= VM_FAT_NAME_MAX);
        if (size > (size_t)(CLUSTERS + 2 - next) * SECTOR)
            return PPN_ERROR_TOO_BIG;
        put_name(&entry, i, &files[i], size > 0 ? next : 0);
        next = put_data(image, next, files[i].bytes);
    }
    PPN_ASSERT(next <= CLUSTERS + 2);
    return PPN_OK;
}

static bool read_long_name(const uint8_t *entry, char name[static VM_FAT_NAME_MAX + 1])
{
    size_t part = (size_t)(entry[0] & 0x1f) - 1;
    if (part >= VM_FAT_NAME_MAX / LONG_CHARS)
        return false;

    for (size_t i = 0; i < LONG_CHARS; i++)
        name[part * LONG_CHARS + i] = (char)entry[places[i]];
    return true;
}

/* vm_fat_build keeps each file in one piece, so the table of clusters is not needed. */
static bool read_extent(struct ppn_slice image, const uint8_t *entry, struct ppn_slice *bytes)
{
    size_t size = ppn_read_little(entry + 28, 4);
    size_t index = size > 0 ? ppn_read_little(entry + 26, 2) - 2 : 0;
    if (index >= CLUSTERS || size > (CLUSTERS - index) * SECTOR)
        return false;

    *bytes = ppn_slice(image.data + DATA_AT + index * SECTOR, size);
    return true;
}

enum ppn_error vm_fat_list(struct ppn_slice image, struct vm_fat_listing *listing)
{
    memset(listing, 0, sizeof(*listing));
    if (image.size != VM_FAT_BYTES)
        return PPN_ERROR_INVALID;

    /* The first entry is the label. */
    for (size_t at = ROOT_AT + ENTRY; at < DATA_AT && image.data[at] != 0; at += ENTRY) {
        const uint8_t *entry = image.data + at;
        uint32_t i = listing->count;
        bool is_name = entry[11] == 0x0f;
        if (i == VM_FAT_FILES_MAX || !(is_name ? read_long_name(entry, listing->names[i])
                                               : read_extent(image, entry, &listing->files[i].bytes)))
            return PPN_ERROR_INVALID;

        /* The loader's folder has no long name, nor has the empty file that 0.5.0 makes of it. */
        listing->files[i].name = listing->names[i];
        listing->count += !is_name && listing->names[i][0] != '\0';
    }
    return PPN_OK;
}

/* Makes a folder of one cluster, and returns the place for its only entry. */
static uint8_t *put_folder(uint8_t *image, uint8_t *entry, const char name[static 11],
                           uint32_t cluster, uint32_t parent)
{
    uint8_t *folder = cluster_at(image, cluster);

    put_entry(entry, name, ATTRIBUTE_FOLDER, cluster, 0);
    put_cluster(image, cluster, LAST_CLUSTER);
    put_entry(folder, ".          ", ATTRIBUTE_FOLDER, cluster, 0);
    put_entry(folder + ENTRY, "..         ", ATTRIBUTE_FOLDER, parent, 0);
    return folder + (size_t)2 * ENTRY;
}

enum ppn_error vm_fat_set_loader(uint8_t *image, struct ppn_slice loader)
{
    static const char efi[] = "EFI        ";
    struct vm_fat_listing listing;
    uint8_t *region = cluster_at(image, EFI_CLUSTER), *entry = image + ROOT_AT + ENTRY;

    PPN_ASSERT(loader.size <= VM_FAT_LOADER_MAX);
    if (loader.size == 0)
        return PPN_OK;

    while (entry < image + DATA_AT && entry[0] != 0 && memcmp(entry, efi, 11) != 0)
        entry += ENTRY;
    if (entry == image + DATA_AT || vm_fat_list(ppn_slice(image, VM_FAT_BYTES), &listing) != PPN_OK)
        return PPN_ERROR_INVALID;
    for (uint32_t i = 0; i < listing.count; i++)
        if (listing.files[i].bytes.data + listing.files[i].bytes.size > region)
            return PPN_ERROR_TOO_BIG;

    memset(region, 0, (size_t)(image + VM_FAT_BYTES - region));
    for (uint32_t cluster = LOADER_CLUSTER; cluster < CLUSTERS + 2; cluster++)
        put_cluster(image, cluster, 0);

    entry = put_folder(image, entry, efi, EFI_CLUSTER, 0);
    entry = put_folder(image, entry, "BOOT       ", BOOT_CLUSTER, EFI_CLUSTER);
    put_entry(entry, "BOOTX64 EFI", ATTRIBUTE_READ_ONLY, LOADER_CLUSTER, loader.size);
    (void)put_data(image, LOADER_CLUSTER, loader);
    return PPN_OK;
}
