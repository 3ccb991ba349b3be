// SPDX-License-Identifier: ISC
#include <errno.h>
#include <unistd.h>

#include "lib/os/os_disk_probe.h"
#include "os_test.h"

struct disk {
    int gate[2]; /* a check hangs until it can read a byte */
    bool changed;
};

static int check(void *context)
{
    const struct disk *disk = context;
    char byte;
    return read(disk->gate[0], &byte, 1) < 0 ? errno : 0;
}

static void on_changed(void *context)
{
    ((struct disk *)context)->changed = true;
}

Test(disk_probe, a_disk_that_hangs_has_failed_until_it_answers)
{
    struct rig rig;
    struct disk disk = {};
    rig_open(&rig);
    cr_assert_eq(pipe(disk.gate), 0);
    struct os_disk_probe probe = {
        .loop = rig.loop, .context = &disk, .check = check, .changed = on_changed};

    for (int i = 0; i < OS_DISK_PROBE_MISSED_MAX; i++)
        os_disk_probe_run(&probe);
    cr_expect_not(disk.changed);
    os_disk_probe_run(&probe);
    cr_expect(disk.changed);
    cr_expect_eq(probe.error_number, ETIMEDOUT);

    disk.changed = false;
    os_close(&disk.gate[1]);
    rig_until(&rig, &disk.changed);
    cr_expect_eq(probe.error_number, 0);
    os_disk_probe_close(&probe);
    os_close(&disk.gate[0]);
    rig_close(&rig);
}
