// SPDX-License-Identifier: ISC

#include <criterion/criterion.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "lib/os/os_file.h"
#include "services/backup/state/protection_disk.h"

#define FOLDER "/media/usb/ppn"
#define LINK   "dev/disk/by-uuid/1234"

static char root[] = "/tmp/ppn-offline-XXXXXX";

static void write_mounts(const char *source)
{
    FILE *file = fopen("proc/self/mounts", "we");

    cr_assert_not_null(file);
    (void)fputs("/dev/sda1 / ext4 rw 0 0\n", file);
    if (source != NULL)
        (void)fprintf(file, "%s /media/usb ext4 rw 0 0\n", source);
    cr_assert_eq(fclose(file), 0);
}

/* The partition sdb1 has the UUID 1234, and may contain the LUKS volume "secret". */
static void make_machine(void)
{
    static const char *const folders[] = {"proc",
                                          "proc/self",
                                          "dev",
                                          "dev/sdb1",
                                          "dev/dm-0",
                                          "dev/mapper",
                                          "dev/disk",
                                          "dev/disk/by-uuid",
                                          "sys",
                                          "sys/class",
                                          "sys/class/block",
                                          "sys/class/block/dm-0",
                                          "sys/class/block/dm-0/slaves",
                                          "sys/class/block/dm-0/slaves/sdb1"};

    cr_assert(mkdtemp(root) != NULL && chdir(root) == 0);
    for (size_t i = 0; i < sizeof(folders) / sizeof(folders[0]); i++)
        cr_assert_eq(mkdir(folders[i], 0700), 0);
    cr_assert_eq(symlink("../dm-0", "dev/mapper/secret"), 0);
}

static void remove_machine(void)
{
    cr_expect_eq(os_directory_remove("/tmp", strrchr(root, '/') + 1, NULL), PPN_OK);
}

static bool is_offline(const json_t *record)
{
    json_auto_t *fields = protection_disk_fields(root, record, FOLDER, false);
    return json_is_true(json_object_get(fields, "offline"));
}

static bool is_offline_once_unplugged(const char *source)
{
    cr_assert_eq(symlink("../../sdb1", LINK), 0);
    write_mounts(source);
    json_auto_t *record = protection_disk_fields(root, NULL, FOLDER, true);

    write_mounts(NULL);
    cr_expect_not(is_offline(record), "it is only unmounted");
    cr_assert_eq(unlink(LINK), 0);
    return is_offline(record);
}

Test(offline, only_a_disk_that_is_known_to_be_unplugged_counts, .init = make_machine,
     .fini = remove_machine)
{
    cr_expect(is_offline_once_unplugged("/dev/sdb1"));
    cr_expect(is_offline_once_unplugged("/dev/mapper/secret"));

    cr_expect_not(is_offline_once_unplugged("tank/backups"));
    cr_expect_not(is_offline_once_unplugged("nas:/backups"));
    cr_expect_not(is_offline_once_unplugged(NULL));
    cr_expect_not(is_offline(NULL));
}
