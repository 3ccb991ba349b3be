// SPDX-License-Identifier: ISC
#include "lib/image/image_boot.h"

#include <stdlib.h>
#include <string.h>

#include "lib/base/assert.h"
#include "lib/base/number.h"
#include "lib/base/slice.h"
#include "lib/base/step.h"
#include "lib/model/disk_layout.h"

/* The layouts are in the UEFI specification, chapter 5, and in Microsoft's FAT specification. */
enum {
    SECTOR = 512,
    SECTOR_4KN = 4096,
    CODE_BYTES = 440,
    MBR_TABLE = 446,
    MBR_ENTRY = 16,
    MBR_ENTRIES = 4,
    MBR_ACTIVE = 0x80,
    MBR_TYPE_GPT = 0xee,
    MBR_TYPE_ESP = 0xef,
    GPT_ENTRY_MIN = 128,
    FAT_ENTRY = 32,
    FAT_ROOT_BYTES = 16 * 1024,
    PARTITIONS_MAX = 16 /* the most partitions that are searched for a loader */
};

_Static_assert(5 + PARTITIONS_MAX + 2 * (PARTITIONS_MAX + 1) <= IMAGE_BOOT_READS_MAX,
               "the reads are bounded");

struct scan {
    const struct image_reader *disk;
    bool read_failed;
    size_t head_size;
    uint8_t head[IMAGE_BOOT_HEAD];
    uint8_t piece[IMAGE_READ_MAX];

    bool has_table, has_esp, is_4kn, windows;
    bool more_partitions; /* some partitions may be missing from `starts` */
    uint64_t active;      /* first sector of the partition with the boot flag, or 0 */
    uint64_t extended;    /* first sector of the extended partition, or 0 */
    uint64_t end;         /* the sector after the last one that the table uses */
    uint32_t count;
    uint64_t starts[PARTITIONS_MAX];
};

/* Reads complete sectors, which stay valid until the next call. Returns NULL if they are beyond the
 * end of the disk or cannot be read. */
static const uint8_t *sectors(struct scan *scan, uint64_t first, size_t size)
{
    PPN_ASSERT(size > 0 && size <= IMAGE_READ_MAX && size % SECTOR == 0);
    uint64_t total = scan->disk->size_bytes / SECTOR;
    if (scan->read_failed || first >= total || size / SECTOR > total - first)
        return NULL;
    if (first * SECTOR + size <= scan->head_size)
        return scan->head + first * SECTOR;
    scan->read_failed = !scan->disk->read(scan->disk->context, first * SECTOR, scan->piece, size);
    return scan->read_failed ? NULL : scan->piece;
}

static bool head_has(const struct scan *scan, size_t at, const char *text)
{
    size_t size = strlen(text);
    return at + size <= scan->head_size && memcmp(scan->head + at, text, size) == 0;
}

static bool contains(const uint8_t *sector, const char *text)
{
    size_t size = strlen(text);
    for (size_t at = 0; at + size <= SECTOR; at++)
        if (memcmp(sector + at, text, size) == 0)
            return true;
    return false;
}

static bool has_signature(const uint8_t *sector)
{
    return sector[SECTOR - 2] == 0x55 && sector[SECTOR - 1] == 0xaa;
}

/* ---- partition tables ---- */

static void add_partition(struct scan *scan, uint64_t first, uint64_t end)
{
    if (end > scan->end)
        scan->end = end;
    if (scan->count < PARTITIONS_MAX)
        scan->starts[scan->count++] = first;
    else
        scan->more_partitions = true;
}

static void read_gpt_entries(struct scan *scan, uint64_t first, uint64_t count, uint64_t size)
{
    static const uint8_t esp[16] = {0x28, 0x73, 0x2a, 0xc1, 0x1f, 0xf8, 0xd2, 0x11,
                                    0xba, 0x4b, 0x00, 0xa0, 0xc9, 0x3e, 0xc9, 0x3b};
    static const uint8_t microsoft_reserved[16] = {0x16, 0xe3, 0xc9, 0xe3, 0x5c, 0x0b, 0xb8, 0x4d,
                                                   0x81, 0x7d, 0xf9, 0x2d, 0xf0, 0x02, 0x15, 0xae};
    if (size < GPT_ENTRY_MIN || size > IMAGE_READ_MAX || count == 0)
        return;
    if (count > IMAGE_READ_MAX / size) {
        count = IMAGE_READ_MAX / size;
        scan->more_partitions = true;
    }
    const uint8_t *entry = sectors(scan, first, (count * size + SECTOR - 1) / SECTOR * SECTOR);
    for (uint64_t i = 0; entry != NULL && i < count; i++, entry += size) {
        if (ppn_all_zero(entry, sizeof(esp)))
            continue;
        scan->has_esp |= memcmp(entry, esp, sizeof(esp)) == 0;
        scan->windows |= memcmp(entry, microsoft_reserved, sizeof(esp)) == 0;
        add_partition(scan, ppn_read_little(entry + 32, 8), ppn_read_little(entry + 40, 8) + 1);
    }
}

static void read_gpt(struct scan *scan)
{
    static const char magic[] = "EFI PART";
    bool primary = head_has(scan, SECTOR, magic);
    scan->is_4kn = !primary && head_has(scan, SECTOR_4KN, magic);
    if (scan->is_4kn)
        return;
    /* Firmware falls back to the backup GPT header in the last sector. */
    const uint8_t *header =
        sectors(scan, primary ? 1 : scan->disk->size_bytes / SECTOR - 1, SECTOR);
    if (header == NULL || memcmp(header, magic, strlen(magic)) != 0)
        return;
    /* A disk boots without its backup GPT, but Linux rejects a GPT whose usable area is
     * truncated. */
    uint64_t usable_end = ppn_read_little(header + 48, 8) + 1;
    if (usable_end > scan->end)
        scan->end = usable_end;
    read_gpt_entries(scan, ppn_read_little(header + 72, 8), ppn_read_little(header + 80, 4),
                     ppn_read_little(header + 84, 4));
}

static bool is_extended(uint8_t type)
{
    return type == 0x05 || type == 0x0f || type == 0x85;
}

/* Logical partitions form a chain of tables. Each table gives the start of one partition relative
 * to itself, and the position of the next table relative to the first. */
static void read_logical_partitions(struct scan *scan)
{
    uint64_t at = scan->extended;
    for (uint32_t tables = 0; at != 0 && tables < PARTITIONS_MAX; tables++) {
        const uint8_t *sector = sectors(scan, at, SECTOR);
        if (sector == NULL || !has_signature(sector))
            return;
        const uint8_t *entry = sector + MBR_TABLE, *link = entry + MBR_ENTRY;
        uint64_t first = at + ppn_read_little(entry + 8, 4), count = ppn_read_little(entry + 12, 4);
        if (entry[4] != 0 && count != 0) {
            scan->has_esp |= entry[4] == MBR_TYPE_ESP;
            add_partition(scan, first, first + count);
        }
        at = is_extended(link[4]) ? scan->extended + ppn_read_little(link + 8, 4) : 0;
    }
    scan->more_partitions |= at != 0;
}

static void read_tables(struct scan *scan)
{
    const uint8_t *table = scan->head + MBR_TABLE;
    bool gpt = false;
    /* The boot sector of a file system has code or text where the partition table would be. */
    for (size_t i = 0; i < MBR_ENTRIES; i++)
        if ((table[i * MBR_ENTRY] & ~MBR_ACTIVE) != 0)
            return;
    for (size_t i = 0; i < MBR_ENTRIES; i++) {
        const uint8_t *entry = table + i * MBR_ENTRY;
        uint8_t type = entry[4];
        uint64_t first = ppn_read_little(entry + 8, 4), count = ppn_read_little(entry + 12, 4);
        if (type == 0 || first == 0 || count == 0)
            continue;
        scan->has_table = true;
        if (type == MBR_TYPE_GPT) {
            gpt = true;
            continue;
        }
        if (entry[0] == MBR_ACTIVE && scan->active == 0)
            scan->active = first;
        scan->has_esp |= type == MBR_TYPE_ESP;
        if (is_extended(type) && scan->extended == 0)
            scan->extended = first;
        add_partition(scan, first, first + count);
    }
    if (gpt)
        read_gpt(scan);
}

/* ---- BIOS ---- */

/* Whether the sector has the instruction "int 13h", with which boot code reads the disk. */
static bool reads_disk(const uint8_t *sector)
{
    return contains(sector, "\xcd\x13");
}

/* Whether the sector has no code, or only the stub of mkfs that prints "not bootable". */
static bool has_no_boot_code(const uint8_t *sector)
{
    return ppn_all_zero(sector, CODE_BYTES) ||
           (!reads_disk(sector) &&
            (contains(sector, "not a bootable") || contains(sector, "not bootable") ||
             contains(sector, "Non-system disk") || memcmp(sector + 3, "EXFAT   ", 8) == 0));
}

/* Recognises the boot code of parted, Windows and SYSLINUX that only starts the partition with the
 * boot flag. parted and Windows also write it to disks that are not meant for a BIOS. Both SYSLINUX
 * strings must match, because its other boot sectors contain at most one of them. */
static bool starts_active_partition(const struct scan *scan)
{
    static const uint8_t parted[] = {0xfa, 0xb8, 0x00, 0x10, 0x8e, 0xd0, 0xbc, 0x00, 0xb0,
                                     0xb8, 0x00, 0x00, 0x8e, 0xd8, 0x8e, 0xc0, 0xfb, 0xbe};
    static const uint8_t windows[] = {0x33, 0xc0, 0x8e, 0xd0, 0xbc, 0x00, 0x7c};
    const uint8_t *code = scan->head;
    return memcmp(code, parted, sizeof(parted)) == 0 ||
           (memcmp(code, windows, sizeof(windows)) == 0 &&
            contains(code, "Invalid partition table")) ||
           (contains(code, "Multiple active partitions") &&
            contains(code, "Missing operating system") && scan->extended == 0);
}

static bool bios_boots(struct scan *scan)
{
    if (!has_signature(scan->head) || has_no_boot_code(scan->head))
        return false;
    if (starts_active_partition(scan)) {
        const uint8_t *next = scan->active != 0 ? sectors(scan, scan->active, SECTOR) : NULL;
        scan->windows |= next != NULL && memcmp(next + 3, "NTFS    ", 8) == 0;
        return next != NULL && !has_no_boot_code(next);
    }
    /* Code that loads nothing may be a self-contained program, but that is unlikely on a disk with
     * an EFI system partition. */
    return reads_disk(scan->head) || !scan->has_esp;
}

/* ---- UEFI ---- */

static bool is_fat(const uint8_t *sector)
{
    uint64_t sector_bytes = ppn_read_little(sector + 11, 2);
    return (sector[0] == 0xeb || sector[0] == 0xe9) && sector_bytes >= SECTOR &&
           sector_bytes <= SECTOR_4KN && (sector_bytes & (sector_bytes - 1)) == 0 &&
           sector[13] != 0 && ppn_read_little(sector + 14, 2) != 0 && sector[16] != 0;
}

/* OVMF starts a loader from any FAT file system, whatever the type of its partition. */
static bool fat_may_have_loader(struct scan *scan, uint64_t first)
{
    const uint8_t *fat = sectors(scan, first, SECTOR);
    if (fat == NULL || !is_fat(fat))
        return false;
    uint64_t scale = ppn_read_little(fat + 11, 2) / SECTOR;
    bool fat32 = ppn_read_little(fat + 22, 2) == 0;
    uint64_t root = ppn_read_little(fat + 14, 2) +
                    fat[16] * (fat32 ? ppn_read_little(fat + 36, 4) : ppn_read_little(fat + 22, 2));
    size_t size = FAT_ROOT_BYTES;
    if (fat32) {
        root += (uint64_t)(uint32_t)(ppn_read_little(fat + 44, 4) - 2) * fat[13];
        if (fat[13] * scale * SECTOR < size)
            size = fat[13] * scale * SECTOR;
    }
    const uint8_t *entries = sectors(scan, first + root * scale, size);
    if (entries == NULL)
        return false;
    for (size_t at = 0; at < size; at += FAT_ENTRY) {
        if (entries[at] == 0)
            return false;
        if (memcmp(entries + at, "EFI        ", 11) == 0 ||
            memcmp(entries + at, "STARTUP NSH", 11) == 0)
            return true;
    }
    return true; /* the directory continues, so a loader may follow */
}

static bool uefi_boots(struct scan *scan)
{
    if (!scan->has_esp)
        read_logical_partitions(scan);
    if (scan->has_esp || scan->more_partitions)
        return true;
    for (uint32_t i = 0; i < scan->count; i++)
        if (fat_may_have_loader(scan, scan->starts[i]))
            return true;
    return fat_may_have_loader(scan, 0);
}

/* ---- the verdict ---- */

static bool is_file_system(const struct scan *scan)
{
    return is_fat(scan->head) || head_has(scan, 0x438, "\x53\xef") /* ext2 to ext4 */ ||
           head_has(scan, 0, "XFSB") || head_has(scan, 0x10040, "_BHRfS_M") ||
           head_has(scan, 0, "hsqs") || head_has(scan, 3, "NTFS    ") ||
           head_has(scan, 3, "EXFAT   ");
}

static enum image_boot_kind classify(struct scan *scan)
{
    if (has_signature(scan->head))
        read_tables(scan);
    if (scan->is_4kn)
        return IMAGE_BOOT_4KN;
    if (bios_boots(scan))
        return IMAGE_BOOT_BIOS;
    if (uefi_boots(scan))
        return IMAGE_BOOT_UEFI;
    if (!scan->has_table && is_file_system(scan))
        return IMAGE_BOOT_FILE_SYSTEM;
    if (has_signature(scan->head))
        return IMAGE_BOOT_NO_LOADER;
    return ppn_all_zero(scan->head, scan->head_size) ? IMAGE_BOOT_BLANK : IMAGE_BOOT_NO_DISK;
}

struct image_boot image_boot_classify(const struct image_reader *disk)
{
    PPN_ASSERT(disk->size_bytes > 0 && disk->size_bytes % SECTOR == 0);
    struct image_boot boot = {.kind = IMAGE_BOOT_UNREAD, .disk_bytes = disk->size_bytes};
    struct scan *scan = calloc(1, sizeof(*scan));
    if (scan == NULL)
        return boot;
    scan->disk = disk;
    scan->head_size = disk->size_bytes < IMAGE_BOOT_HEAD ? disk->size_bytes : IMAGE_BOOT_HEAD;
    if (disk->read(disk->context, 0, scan->head, scan->head_size)) {
        enum image_boot_kind kind = classify(scan);
        boot.kind = scan->read_failed ? IMAGE_BOOT_UNREAD : kind;
        boot.windows = scan->windows;
        boot.table_bytes = scan->end > UINT64_MAX / SECTOR ? UINT64_MAX : scan->end * SECTOR;
    }
    free(scan);
    return boot;
}

static const char *cause_and_advice(enum image_boot_kind kind)
{
    switch (kind) {
    case IMAGE_BOOT_BIOS:
    case IMAGE_BOOT_UEFI:
    case IMAGE_BOOT_UNREAD:
        return NULL;
    case IMAGE_BOOT_BLANK:
        return "it is empty where the boot loader and the partition table belong. Use a disk with "
               "an installed system, such as a cloud image";
    case IMAGE_BOOT_FILE_SYSTEM:
        return "it is one file system, without a partition table or a boot loader. Use an image of "
               "the whole disk, not of a partition";
    case IMAGE_BOOT_NO_LOADER:
        return "it has neither a BIOS boot loader nor an EFI system partition. Use the disk that "
               "the system boots from, or install a boot loader on this one";
    case IMAGE_BOOT_4KN:
        return "it is partitioned for sectors of 4096 bytes (4Kn), and a VM's disk has sectors of "
               "512 bytes. Use the image for 512-byte sectors";
    case IMAGE_BOOT_NO_DISK:
        return "it has no boot sector and no partition table, so it may not be a disk image. Check "
               "its type with the file command";
    }
    PPN_UNREACHABLE();
}

enum ppn_error image_boot_check(const struct image_boot *boot, struct ppn_failure *failure)
{
    static const char anyway[] = "To add it anyway: --no-boot-check (API: boot=unchecked)";
    const char *cause = cause_and_advice(boot->kind);
    if (ppn_disks_span_is_marked(boot->disk_bytes))
        return ppn_fail_with(failure, PPN_ERROR_INVALID, PPN_NEXT(IMPORT),
                             "it contains several disks of one VM, but an image is a single disk; "
                             "pass the entire exported file to {next}");
    if (boot->table_bytes > boot->disk_bytes)
        return ppn_fail_with(failure, PPN_ERROR_INVALID, PPN_CAUSE(CANNOT_BOOT),
                             "the image is incomplete: its partition table needs %llu bytes, and "
                             "the disk has %llu. Download or copy it again. %s",
                             (unsigned long long)boot->table_bytes,
                             (unsigned long long)boot->disk_bytes, anyway);
    if (cause != NULL)
        return ppn_fail_with(failure, PPN_ERROR_INVALID, PPN_CAUSE(CANNOT_BOOT),
                             "this disk cannot boot: %s. %s", cause, anyway);
    return PPN_OK;
}
