// SPDX-License-Identifier: ISC
#include <criterion/criterion.h>
#include <stdio.h>
#include <string.h>

#include "guest_disk.h"
#include "lib/base/random.h"
#include "lib/input/text.h"

enum { SEEDS = 500 };

#define APPEND(text, ...)                                                                          \
    (void)snprintf(strchr(text, '\0'), sizeof(text) - strlen(text), __VA_ARGS__)

static const char *device_at(const struct files_guest *guest, const char *path)
{
    for (unsigned i = 0; i < guest->count; i++) {
        if (strcmp(guest->volumes[i].path, path) == 0)
            return guest->volumes[i].device;
    }
    return "no volume";
}

Test(fstab, a_label_is_found_in_each_spelling_and_no_other_is)
{
    /* In fstab, in a link of udev, and from blkid. */
    static const char *const letters[][3] = {
        {"a", "a", "a"},     {"M", "M", "M"},       {"-", "-", "-"},      {"\\040", "\\x20", "\\ "},
        {"/", "\\x2f", "/"}, {"$", "\\x24", "\\$"}, {"ö", "ö", "M-CM-6"}, {"Ä", "Ä", "M-CM-^D"}};
    for (unsigned seed = 0; seed < SEEDS; seed++) {
        struct ppn_random random;
        ppn_random_init(&random, seed);
        char label[3][128] = {0}, fstab[1024] = "";
        for (size_t left = 1 + ppn_random_below(&random, 12); left > 0; left--) {
            size_t letter = ppn_random_below(&random, sizeof(letters) / sizeof(letters[0]));
            for (unsigned i = 0; i < 3; i++)
                APPEND(label[i], "%s", letters[letter][i]);
        }
        APPEND(fstab, "LABEL=%s /plain ext4 ro\nLABEL=\"%s\"\t/quoted/ ext4 ro\n", label[0],
               label[0]);
        APPEND(fstab, "/dev/disk/by-label/%s /link ext4 ro\nLABEL=%sa /longer ext4 ro", label[1],
               label[0]);
        const struct files_guest *guest = guest_disk_find(input_string(fstab), label[2], NULL);
        cr_assert_str_eq(device_at(guest, "/plain"), "/dev/sda2", "%s", fstab);
        cr_assert_str_eq(device_at(guest, "/quoted"), "/dev/sda2", "%s", fstab);
        cr_assert_str_eq(device_at(guest, "/link"), "/dev/sda2", "%s", fstab);
        cr_assert_str_eq(device_at(guest, "/longer"), "", "%s", fstab);
        APPEND(label[2], "a");
        guest = guest_disk_find(input_string(fstab), label[2], NULL);
        cr_assert_str_eq(device_at(guest, "/plain"), "", "%s", fstab);
    }
}

Test(fstab, a_logical_volume_is_found_wherever_it_has_dashes)
{
    for (unsigned seed = 0; seed < SEEDS; seed++) {
        struct ppn_random random;
        ppn_random_init(&random, seed);
        char device[64] = "/dev/g", mapped[64] = "g", fstab[256] = "";
        for (unsigned i = 0; i < 10; i++) {
            bool dash = ppn_random_below(&random, 2);
            APPEND(device, "%s", i == seed % 10 ? "/v" : dash ? "-" : "x");
            APPEND(mapped, "%s", i == seed % 10 ? "-v" : dash ? "--" : "x");
        }
        APPEND(fstab, "/dev/mapper/%s /a ext4 ro\n/dev/mapper/%sx /b ext4 ro\n", mapped, mapped);
        const struct files_guest *guest = guest_disk_find(input_string(fstab), "", device);
        cr_assert_str_eq(device_at(guest, "/a"), device, "%s", fstab);
        cr_assert_str_eq(device_at(guest, "/b"), "", "%s", fstab);
    }
}

Test(fstab, a_line_that_mounts_nothing_hides_no_device)
{
    const struct files_guest *guest =
        guest_disk_find(input_string("/dev/vda2 // ext4 ro"), "", NULL);
    cr_assert_str_eq(device_at(guest, "/@sda2"), "/dev/sda2");
}

Test(fstab, a_data_disk_is_found_by_its_name_and_by_its_serial_number)
{
    const struct files_guest *guest =
        guest_disk_find(input_string("/dev/vdb /a ext4 ro\n"
                                     "/dev/disk/by-id/virtio-ppn-data-1 /b ext4 ro\n"
                                     "/dev/disk/by-id/virtio-ppn-data-2-part2 /c ext4 ro"),
                        "", NULL);
    cr_assert_str_eq(device_at(guest, "/a"), "/dev/sdb");
    cr_assert_str_eq(device_at(guest, "/b"), "/dev/sdb");
    cr_assert_str_eq(device_at(guest, "/c"), "");
}

Test(fstab, a_loop_file_is_a_volume_if_the_guest_mounts_it)
{
    const struct files_guest *guest = guest_disk_find(
        input_string("/a.img /a btrfs loop,subvol=data,nofail\n/b.img /b ext4 loop,noauto"), "",
        NULL);
    cr_assert(files_volume_of(guest, "/a/file")->loop);
    cr_assert_str_eq(files_volume_of(guest, "/a/file")->options, "ro,subvol=data");
    cr_assert_str_eq(device_at(guest, "/a"), "/a.img");
    cr_assert_str_eq(device_at(guest, "/b"), "no volume");
}

Test(fstab, too_many_subvolumes_leave_a_slot_for_the_root)
{
    static char fstab[64 * 1024];
    for (unsigned i = 0; i < FILES_VOLUMES_MAX; i++)
        APPEND(fstab, "/dev/vda2 /home/%u btrfs subvol=%u\n", i, i);
    cr_assert_str_eq(device_at(guest_disk_find(input_string(fstab), "", NULL), "/"), "/dev/sda1");
}

Test(reparse, a_link_names_its_drive_if_that_is_another_and_the_data_is_not_cut)
{
    for (unsigned seed = 0; seed < SEEDS; seed++) {
        struct ppn_random random;
        ppn_random_init(&random, seed);
        bool symbolic = seed & 1, on_c = seed & 2;
        size_t offset = 2 * ppn_random_below(&random, 300), drive = ppn_random_below(&random, 4);
        uint8_t data[1024] = {symbolic ? 0x0c : 0x03, 0, 0, 0xa0, [8] = (uint8_t)offset,
                              (uint8_t)(offset >> 8)};
        size_t name = (symbolic ? 20 : 16) + offset;
        for (size_t i = 0; i < 8; i++)
            data[name + 2 * i] = (uint8_t)(i == 4 ? "CcDd"[drive] : "\\??\\_:\\a"[i]);
        char intact[] = "/sysroot/a", cut[] = "/sysroot/a";
        const char *expected[2][2] = {{"C:/a", "/a"}, {"/a", "D:/a"}};
        cr_assert_eq(guest_disk_check_link(ppn_slice(data, name + 16), on_c, intact), FILES_INTACT);
        cr_assert_str_eq(intact, expected[on_c][drive / 2], "seed %u: %s", seed, intact);
        size_t size = ppn_random_below(&random, name + 11);
        cr_assert_eq(guest_disk_check_link(ppn_slice(data, size), on_c, cut), FILES_INTACT);
        cr_assert_str_eq(cut, "/a", "seed %u: %s", seed, cut);
    }
}

Test(reparse, a_tag_without_a_plugin_names_its_problem)
{
    char target[] = "unsupported reparse tag";
    for (unsigned variant = 0; variant < 16; variant++) {
        uint8_t cloud[] = {0x1a, (uint8_t)(variant << 4), 0, 0x90},
                other[] = {0x13, (uint8_t)(variant << 4), 0, 0x80};
        cr_assert_eq(guest_disk_check_link(ppn_slice(cloud, 4), true, target), FILES_CLOUD);
        cr_assert_eq(guest_disk_check_link(ppn_slice(other, 4), true, target),
                     variant == 0 ? FILES_DEDUPLICATED : FILES_REPARSE_POINT);
    }
}
