// SPDX-License-Identifier: ISC

/* The readers behind `ppn image add`. tests/system/image/formats runs them on real disks. */

#include <archive.h>
#include <archive_entry.h>
#include <criterion/criterion.h>
#include <stdio.h>
#include <sys/mman.h>
#include <unistd.h>

#include "cli/image/disk_companion.h"
#include "cli/image/disk_kind.h"
#include "cli/image/disk_text.h"
#include "lib/base/random.h"
#include "lib/unpack/unpack.h"

enum { ROUNDS = 300, DISK_BYTES = 600 * 1024 };

static struct ppn_failure failure;
static struct disk_extents extents;
static struct ppn_random chance;

static size_t below(size_t bound)
{
    return (size_t)ppn_random_below(&chance, bound);
}

#define PICK(...)                                                                                  \
    ((const char *[]){__VA_ARGS__})[below(sizeof((const char *[]){__VA_ARGS__}) / sizeof(char *))]

static struct ppn_slice slice_of(const char *text)
{
    return ppn_slice(text, strlen(text));
}

Test(disk, the_default_name_has_no_endings)
{
    static const char *const cases[][2] = {{"/a.b/shop.vmdk.xz", "shop"},
                                           {"haos_ova-13.2.qcow2.xz", "haos-ova-13.2"},
                                           {"My Shop (2).OVA", "my-shop-2"},
                                           {"fedora.raw.tar.gz", "fedora"},
                                           {"ubuntu-24.04", "ubuntu-24.04"}};
    char name[PPN_NAME_MAX + 1];
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        cr_assert(disk_default_name(cases[i][0], name));
        cr_expect_str_eq(name, cases[i][1]);
    }
    cr_expect_not(disk_default_name("/a/.img", name));
}

Test(disk, each_default_name_is_valid)
{
    ppn_random_init(&chance, 1);
    for (int round = 0; round < ROUNDS; round++) {
        char path[1024] = "", name[PPN_NAME_MAX + 1];
        for (size_t size = 0, left = below(90); left > 0; left--)
            size += (size_t)sprintf(path + size, "%s",
                                    PICK("a", "Zz", "7", ".", "-", " ", "\xfc", ".gz"));
        cr_assert(!disk_default_name(path, name) || ppn_image_name_valid(name), "%s", path);
    }
}

Test(disk, the_spelling_of_a_descriptor_does_not_matter)
{
    ppn_random_init(&chance, 2);
    for (int round = 0; round < ROUNDS; round++) {
        char text[512];
        const char *end = PICK("\n", "\r\n", " \n\n", "\r"), *gap = PICK(" ", "\t", "  ");
        unsigned sectors = 1 + (unsigned)below(1U << 31);
        (void)sprintf(text,
                      "%s# Disk DescriptorFile%sparentCID=%s%s# RW 1 FLAT \"old.vmdk\"%s"
                      "%s%s%u%s%s \"my disk-flat.vmdk\"%s63%sRW 8 SPARSE \"b.VMDK\"%s",
                      PICK("", "\xef\xbb\xbf"), end, PICK("ffffffff", "FFFFFFFF"), end, end,
                      PICK("RW", " RW", "RDONLY"), gap, sectors, gap, PICK("FLAT", "VMFS"), gap,
                      end, PICK("", end));
        cr_assert_eq(disk_vmdk_extents(slice_of(text), &extents, &failure), PPN_OK, "%s", text);
        cr_assert(extents.count == 2 && extents.at[0].sectors == sectors &&
                  extents.at[0].offset == 63 && !extents.at[0].sparse && extents.at[1].sparse);
        cr_assert_str_eq(extents.at[0].name, "my disk-flat.vmdk");
    }
}

Test(disk, no_extent_is_skipped_or_taken_from_elsewhere)
{
    static const char *const cases[][2] = {{"RW 8 FLAT \"/a/b.vmdk\" 0", "refused"},
                                           {"RW 8 FLAT \"..\\b.vmdk\" 0", "refused"},
                                           {"RW 8 FLAT \"canary\" 0", "refused"},
                                           {"RW 8 ZERO", "cannot read"},
                                           {"RW 8 FLAT \"b.vmd", "cannot read"},
                                           {"RW 99999999999999999999 VMFS \"b.vmdk\"", "cannot"},
                                           {"parentFileNameHint=\"b.vmdk\"", "parent"},
                                           {"encryption.keySafe = \"x\"", "encrypted"}};
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        char text[256];
        (void)sprintf(text, "RW 8 FLAT \"a.vmdk\" 0\n%s\n", cases[i][0]);
        cr_assert_neq(disk_vmdk_extents(slice_of(text), &extents, &failure), PPN_OK, "%s", text);
        cr_expect_not_null(strstr(failure.text, cases[i][1]), "%s", failure.text);
    }
}

Test(disk, a_manifest_line_is_read_completely_or_refused)
{
    ppn_random_init(&chance, 3);
    for (int round = 0; round < ROUNDS; round++) {
        char text[256];
        struct disk_digest digest;
        size_t size =
            (size_t)sprintf(text, "%s(a (1).vmdk)%s%064d", PICK("SHA256", "SHA256 ", "SHA2-256"),
                            PICK("= ", " = ", "="), round);
        struct ppn_slice full = slice_of(text);
        struct ppn_slice cut = ppn_slice(text, 1 + below(size - 1));
        cr_assert_eq(disk_manifest_next(&cut, &digest, &failure), PPN_ERROR_INVALID);
        cr_assert_eq(disk_manifest_next(&full, &digest, &failure), PPN_OK, "%s", text);
        cr_assert_str_eq(digest.name, "a (1).vmdk");
        cr_assert_str_eq(digest.hex, text + size - 64);
        cr_assert_eq(disk_manifest_next(&full, &digest, &failure), PPN_ERROR_NOT_FOUND);
    }
}

Test(disk, any_boot_sector_is_a_raw_disk)
{
    ppn_random_init(&chance, 4);
    for (int round = 0; round < ROUNDS; round++) {
        uint8_t bytes[2 * DISK_SECTOR];
        for (size_t i = 0; i < sizeof(bytes); i++)
            bytes[i] = (uint8_t)below(256);
        bytes[0] = (uint8_t)PICK("\xeb", "\xfa", "\x33")[0]; /* GRUB, others, Windows */
        struct disk_sample sample = {ppn_slice(bytes, sizeof(bytes)),
                                     ppn_slice(bytes + DISK_SECTOR, DISK_SECTOR), sizeof(bytes)};
        cr_assert_eq(disk_kind_of(&sample), DISK_RAW);
        cr_assert_eq(disk_kind_check(&sample, &failure), PPN_OK);
        bytes[DISK_SECTOR - 2] = 0x55;
        bytes[DISK_SECTOR - 1] = 0xaa;
        cr_assert_null(disk_companion_of(PICK("a.img", "a.sav", "a.vmx", "a.log"), &sample));
    }
}

Test(disk, settings_name_their_disks_among_any_other_lines)
{
    ppn_random_init(&chance, 7);
    for (int round = 0; round < ROUNDS; round++) {
        char text[256];
        const char *quote = PICK("\"", "'"), *end = PICK("\n", "\r\n");
        (void)sprintf(text, "%s%sfile=%smy disk.VDI%s%s%s",
                      PICK("", "a = \"Ann's\"", "# it's", "cd='a.iso'", "b=\"\"", "\""), end, quote,
                      quote, end, PICK("", "'", "c=\"a.nvram\""));
        struct ppn_slice rest = slice_of(text);
        cr_assert(ppn_slice_equal(disk_companion_next_disk(&rest), slice_of("my disk.VDI")), "%s",
                  text);
        cr_assert_eq(disk_companion_next_disk(&rest).size, 0);
    }
}

static uint8_t unpacked[DISK_BYTES];
static uint64_t unpacked_size, sent_bytes;
static char found[256];

static void collect(enum unpack_type type, uint64_t offset, struct ppn_slice payload)
{
    size_t size = strlen(found);
    if (type == UNPACK_DATA) {
        cr_assert(offset + payload.size <= DISK_BYTES && payload.size <= UNPACK_DATA_MAX);
        memcpy(unpacked + offset, payload.data, payload.size);
        sent_bytes += payload.size;
    } else if (type == UNPACK_END) {
        unpacked_size = offset;
    } else if (type != UNPACK_FILE) {
        (void)snprintf(found + size, sizeof(found) - size, "[%.*s]", (int)payload.size,
                       (const char *)payload.data);
    }
}

Test(disk, an_ovf_gives_its_disks_and_firmware)
{
    ppn_random_init(&chance, 5);
    for (int round = 0; round < ROUNDS; round++) {
        char xml[512];
        const char *p = PICK("", "ovf:", "ns1:");
        const char *uefi = PICK("<vmw:Config vmw:key='firmware' vmw:value='efi'/>",
                                "<Firmware type='EFI64'/>", "");
        size_t size =
            (size_t)sprintf(xml,
                            "%s<Envelope><%sFile %sid='cd' href='a.iso'/><File id='f' "
                            "%shref='a&amp;b.vmdk'/><Disk capacity='512'/>"
                            "<%sDisk %sfileRef='f'/>%s%s</Envelope>",
                            PICK("", "\xef\xbb\xbf", "<?xml version='1.0'?>\r\n"), p, p, p, p, p,
                            PICK("<Config key='firmware' value='bios'/>", "<!-- efi -->"), uefi);
        found[0] = '\0';
        cr_assert_eq(unpack_ovf(slice_of(xml), collect, &failure), PPN_OK, "%s", failure.text);
        cr_assert_str_eq(found, uefi[0] != '\0' ? "[][a&b.vmdk][]" : "[][a&b.vmdk]");
        cr_assert_neq(unpack_ovf(ppn_slice(xml, below(size)), collect, &failure), PPN_OK);
    }
}

Test(disk, an_ovf_tells_of_windows)
{
    static const char *const cases[][2] = {
        {"<OperatingSystemSection vmw:osType='windows2019srv_64Guest'/>", "[]"},
        {"<vbox:Machine OSType='Windows10_64'/>", "[]"},
        {"<OperatingSystemSection vmw:osType='darwin64Guest'/>", ""}};
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        found[0] = '\0';
        cr_assert_eq(unpack_ovf(slice_of(cases[i][0]), collect, &failure), PPN_OK);
        cr_expect_str_eq(found, cases[i][1]);
    }
}

static int pack(const uint8_t *disk, size_t size, const char *packing, bool in_tar)
{
    int fd = memfd_create("packed", 0);
    struct archive *archive = archive_write_new();
    struct archive_entry *entry = archive_entry_new();
    bool zip = strcmp(packing, "zip") == 0;
    cr_assert_eq(archive_write_set_format_by_name(archive, zip      ? "zip"
                                                           : in_tar ? "ustar"
                                                                    : "raw"),
                 ARCHIVE_OK);
    cr_assert(zip || archive_write_add_filter_by_name(archive, packing) == ARCHIVE_OK);
    cr_assert_eq(archive_write_set_bytes_in_last_block(archive, 1), ARCHIVE_OK);
    cr_assert_eq(archive_write_open_fd(archive, fd), ARCHIVE_OK);
    archive_entry_set_pathname(entry, "disk.raw");
    archive_entry_set_filetype(entry, AE_IFREG);
    archive_entry_set_size(entry, (la_int64_t)size);
    cr_assert_eq(archive_write_header(archive, entry), ARCHIVE_OK);
    cr_assert_eq(archive_write_data(archive, disk, size), (la_ssize_t)size);
    cr_assert_eq(archive_write_free(archive), ARCHIVE_OK);
    archive_entry_free(entry);
    return fd;
}

Test(disk, what_is_packed_comes_back_without_its_zeros_and_no_cut_goes_unnoticed)
{
    static uint8_t disk[DISK_BYTES];
    ppn_random_init(&chance, 6);
    for (int round = 0; round < 60; round++) {
        const char *packing = PICK("gzip", "xz", "zstd", "bzip2", "zip");
        size_t size = 1 + below(DISK_BYTES), marks = below(8);
        memset(disk, 0, sizeof(disk));
        memset(unpacked, 0, sizeof(unpacked));
        for (size_t i = 0; i < marks; i++)
            disk[below(size)] = 1;
        int fd = pack(disk, size, packing, below(2) == 0);
        struct unpack_input input = {fd, 0, lseek(fd, 0, SEEK_END)};
        sent_bytes = 0;
        cr_assert_eq(unpack_extract(input, packing, collect, &failure), PPN_OK, "%s", failure.text);
        cr_assert(unpacked_size == size && memcmp(disk, unpacked, size) == 0, "round %d", round);
        cr_assert_leq(sent_bytes, marks * 4096);
        input.size = 6 + (int64_t)below((size_t)input.size - 6);
        cr_assert_neq(unpack_extract(input, packing, collect, &failure), PPN_OK, "round %d", round);
        cr_assert_not_null(strstr(failure.text, "cut off"), "%s: %s", packing, failure.text);
        (void)close(fd);
    }
}
