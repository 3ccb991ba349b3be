// SPDX-License-Identifier: ISC
#include <criterion/criterion.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "lib/host/swap.h"
#include "lib/os/os_file.h"

#define HEAD "Filename\t\t\t\tType\t\tSize\t\tUsed\t\tPriority\n"

static char root[64];

static void plant(const char *path, const char *text)
{
    char full[512];
    snprintf(full, sizeof(full), "%s%s", root, path);
    char *slash = strrchr(full, '/');
    *slash = '\0';
    cr_assert(os_directory_make_all(full, 0700, NULL) == PPN_OK);
    *slash = '/';
    FILE *file = fopen(full, "we");
    cr_assert(file != NULL);
    fputs(text, file);
    fclose(file);
}

static void plant_link(const char *path, const char *target)
{
    char full[512];
    snprintf(full, sizeof(full), "%s%s", root, path);
    cr_assert(symlink(target, full) == 0);
}

/* sda2 is bare. dm-0 is LUKS on sda3, dm-1 a volume on it, dm-2 a volume on both. */
static void make_machine(void)
{
    snprintf(root, sizeof(root), "/tmp/ppn-swap-XXXXXX");
    cr_assert(mkdtemp(root) != NULL);
    plant("/sys/class/block/sda/sda2/partition", "2\n");
    plant_link("/sys/class/block/sda2", "sda/sda2");
    plant("/sys/class/block/dm-0/dm/uuid", "CRYPT-LUKS2-0123-sda3_crypt\n");
    plant("/sys/class/block/dm-0/slaves/sda3", "");
    plant("/sys/class/block/dm-1/dm/uuid", "LVM-abc\n");
    plant("/sys/class/block/dm-1/dm/name", "vg-swap_1\n");
    plant("/sys/class/block/dm-1/slaves/dm-0", "");
    plant("/sys/class/block/dm-2/dm/uuid", "LVM-def\n");
    plant("/sys/class/block/dm-2/slaves/dm-0", "");
    plant("/sys/class/block/dm-2/slaves/sda2", "");
    plant("/sys/block/dm-1", "");
    plant("/sys/dev/block/8:2/partition", "2\n");
    plant_link("/sys/dev/block/254:1", "../../class/block/dm-1");
}

static void remove_machine(void)
{
    cr_assert(os_directory_remove("/tmp", root + strlen("/tmp/"), NULL) == PPN_OK);
}

static bool is_clear(const char *path, const char *type)
{
    char text[256];
    snprintf(text, sizeof(text), HEAD "%s    %s\t999420\t\t0\t\t-2\n", path, type);
    plant("/proc/swaps", text);
    return host_has_unencrypted_swap(root);
}

TestSuite(swap, .init = make_machine, .fini = remove_machine);

Test(swap, no_swap_is_safe_and_an_unreadable_list_is_not)
{
    cr_assert(host_has_unencrypted_swap(root));
    plant("/proc/meminfo", "MemTotal: 1 kB\n");
    cr_assert_not(host_has_unencrypted_swap(root));
    plant("/proc/swaps", HEAD);
    cr_assert_not(host_has_unencrypted_swap(root));
    plant("/proc/swaps", HEAD "/dev/dm-0\n");
    cr_assert(host_has_unencrypted_swap(root));
}

Test(swap, a_device_is_safe_only_if_all_of_it_lies_on_dm_crypt)
{
    cr_assert(is_clear("/dev/sda2", "partition"));
    cr_assert(is_clear("/dev/unknown", "partition"));
    cr_assert_not(is_clear("/dev/dm-0", "partition"));
    cr_assert_not(is_clear("/dev/dm-1", "partition"));
    cr_assert_not(is_clear("/dev/mapper/vg-swap_1", "partition"));
    cr_assert(is_clear("/dev/dm-2", "partition"));
    plant("/sys/class/block/dm-3/dm/uuid", "CRYPT-INTEGRITY-x\n");
    plant("/sys/class/block/dm-3/slaves/sda2", "");
    cr_assert(is_clear("/dev/dm-3", "partition"));
    plant("/sys/class/block/md0/md0p1/partition", "1\n");
    plant("/sys/class/block/md0/slaves/dm-0", "");
    plant_link("/sys/class/block/md0p1", "md0/md0p1");
    cr_assert_not(is_clear("/dev/md0p1", "partition"));
    plant("/sys/class/block/dm-4/slaves/dm-4", "");
    cr_assert(is_clear("/dev/dm-4", "partition"));
}

Test(swap, zram_is_safe_unless_it_writes_back_in_clear)
{
    plant("/sys/class/block/zram0/comp_algorithm", "[lz4]\n");
    cr_assert_not(is_clear("/dev/zram0", "partition"));
    plant("/sys/class/block/zram0/backing_dev", "none\n");
    cr_assert_not(is_clear("/dev/zram0", "partition"));
    plant("/sys/class/block/zram0/backing_dev", "/dev/sda2\n");
    cr_assert(is_clear("/dev/zram0", "partition"));
    plant("/sys/class/block/zram0/backing_dev", "/dev/dm-0\n");
    cr_assert_not(is_clear("/dev/zram0", "partition"));
}

Test(swap, a_file_is_as_safe_as_the_device_of_its_file_system)
{
    cr_assert(is_clear("/swapfile", "file"));
    plant("/proc/self/mountinfo", "20 1 254:1 / / rw shared:1 - ext4 /dev/mapper/vg-root rw\n"
                                  "21 20 8:2 / /my\\040data rw - ext4 /dev/sda2 rw\n"
                                  "22 20 0:31 /@ /b rw - btrfs /dev/dm-0 rw\n");
    cr_assert_not(is_clear("/swapfile", "file"));
    cr_assert(is_clear("/my\\040data/swap", "file"));
    cr_assert_not(is_clear("/my\\040database", "file"));
    cr_assert_not(is_clear("/b/swap", "file"));
    plant("/sys/class/block/loop0/loop/backing_file", "/my data/swap\n");
    cr_assert(is_clear("/dev/loop0", "partition"));
    plant("/sys/class/block/loop0/loop/backing_file", "/swap\n");
    cr_assert_not(is_clear("/dev/loop0", "partition"));
}

Test(swap, only_the_clear_areas_are_listed_and_a_cut_list_never_has_more)
{
    static const char text[] = HEAD "/dev/dm-0 partition 8 1 -2\n/dev/sda2 partition 8 3 -3\n";
    struct host_swaps swaps;
    plant("/proc/swaps", text);
    cr_assert(host_swaps_unencrypted(root, &swaps) && swaps.count == 1);
    cr_assert_str_eq(swaps.areas[0].path, "/dev/sda2");
    cr_assert_eq(swaps.areas[0].used_bytes, 3072);
    for (size_t size = 0; size < sizeof(text); size++) {
        char cut[sizeof(text)] = "";
        memcpy(cut, text, size);
        cr_assert(!host_swaps_parse(cut, &swaps) || swaps.count <= 2);
    }
}
