// SPDX-License-Identifier: ISC
#include <criterion/criterion.h>
#include <string.h>

#include "lib/model/vm_fields.h"
#include "vm/disk/vm_vmgenid.h"
#include "vm/host/state/vm_file.h"
#include "vm/json/vm_manifest.h"
#include "vm/qemu/vm_argv.h"

/* The optional devices of a Windows VM. */

static struct vm_record record = {.id.bytes = {1}};
static struct vm_snapshots snapshots;

/* Whether the ID differs from the last one. No ID may ever return. */
static bool id_changes(void)
{
    static struct ppn_request_id seen[16];
    static size_t count;
    struct ppn_request_id id = vm_vmgenid(&record, &snapshots);

    if (count > 0 && ppn_request_id_equal(&id, &seen[count - 1]))
        return false;

    for (size_t i = 0; i < count; i++)
        cr_assert_not(ppn_request_id_equal(&id, &seen[i]), "ID %zu has returned", i);
    seen[count++] = id;
    return true;
}

static void move_to(uint64_t epoch)
{
    vm_vmgenid_note_move(&record, epoch);
    record.ownership.epoch = epoch;
}

Test(windows, only_a_move_passes_the_generation_id_on)
{
    cr_assert(id_changes());
    move_to(2);
    move_to(2);
    cr_expect_not(id_changes());
    struct vm_record replica = record;
    move_to(4);
    cr_expect_not(id_changes());

    record = replica;
    record.ownership.epoch = 5;
    cr_expect(id_changes(), "a failover");
    move_to(6);
    cr_expect_not(id_changes());

    record = replica;
    record.ownership.epoch = 7;
    cr_expect(id_changes(), "an old disk from the trash");
    record.id.bytes[0]++;
    cr_expect(id_changes(), "a clone");
}

Test(windows, a_revert_changes_the_generation_id_as_soon_as_it_begins)
{
    cr_assert(id_changes());
    for (uint8_t task = 1; task < 3; task++) {
        snapshots.reverting.bytes[0] = task;
        cr_expect(id_changes());

        snapshots = (struct vm_snapshots){.reverted.bytes = {task}, .count = task};
        cr_expect_not(id_changes());
    }
}

static bool sets_stage(struct ppn_vm_config *config, enum ppn_virtio stage)
{
    struct ppn_vm_change change = {.fields = ppn_vm_field_bit("virtio"),
                                   .to.demand.devices.virtio = stage};
    return ppn_vm_config_change(config, &change, NULL) == PPN_OK;
}

Test(windows, virtio_takes_two_stages_and_one_to_return)
{
    struct ppn_vm_config config = {.demand = {.isolation_min = PPN_ISOLATION_KVM}};
    cr_expect_not(sets_stage(&config, PPN_VIRTIO_PREPARE) || sets_stage(&config, PPN_VIRTIO_OFF));

    config.demand.windows = true;
    cr_expect_not(sets_stage(&config, PPN_VIRTIO_ON));
    cr_expect(sets_stage(&config, PPN_VIRTIO_PREPARE) && sets_stage(&config, PPN_VIRTIO_OFF));
    cr_expect(sets_stage(&config, PPN_VIRTIO_PREPARE) && sets_stage(&config, PPN_VIRTIO_ON));
    cr_expect(sets_stage(&config, PPN_VIRTIO_ON) && sets_stage(&config, PPN_VIRTIO_OFF));
}

Test(windows, only_the_new_devices_raise_versions)
{
    static const struct ppn_windows_devices each[] = {{.virtio = PPN_VIRTIO_PREPARE},
                                                      {.virtio = PPN_VIRTIO_ON},
                                                      {.vmgenid = true},
                                                      {.ssd = true}};
    struct ppn_demand *demand = &record.config.demand;

    demand->windows = record.status.saw_virtio = true;
    cr_expect_eq(vm_file_version(&record), VM_FILE_DEVICES_VERSION);
    cr_expect_eq(vm_manifest_version(&record.config), VM_MANIFEST_PLAIN_VERSION);

    for (size_t i = 0; i < sizeof(each) / sizeof(each[0]); i++) {
        demand->devices = each[i];
        cr_expect_eq(vm_file_version(&record), VM_FILE_WINDOWS_VERSION);
        cr_expect_eq(vm_manifest_version(&record.config), VM_MANIFEST_PLAIN_WINDOWS_VERSION);
    }

    record.status.devices = demand->devices;
    demand->devices = (struct ppn_windows_devices){0};
    cr_expect_eq(vm_file_version(&record), VM_FILE_WINDOWS_VERSION, "its guest still has them");
}

static uint32_t mentions(const struct vm_qemu *qemu, const char *text)
{
    static struct vm_argv argv;
    uint32_t count = 0;

    cr_assert_eq(vm_argv_build(&argv, qemu), PPN_OK);
    for (uint32_t i = 0; i < argv.count; i++)
        count += strstr(argv.list[i], text) != NULL;
    return count;
}

Test(windows, each_stage_has_its_devices_in_the_largest_vm)
{
    struct vm_qemu qemu = {.program = "qemu",
                           .name = "office",
                           .hardware_id.bytes = {1},
                           .firmware = PPN_FIRMWARE_UEFI,
                           .overlays = VM_OVERLAYS_MAX,
                           .layout.count = PPN_DISKS_MAX,
                           .incoming_cpu = "max",
                           .cd_sets = {UINT32_MAX, UINT32_MAX}};
    qemu.by_hand = qemu.windows = qemu.tpm = qemu.network = qemu.lan = true;
    qemu.standalone = qemu.encrypted = qemu.sealed = true;
    cr_expect_eq(mentions(&qemu, "vmgenid") + mentions(&qemu, "rotation_rate"), 0);

    qemu.devices = (struct ppn_windows_devices){PPN_VIRTIO_PREPARE, .vmgenid = true, .ssd = true};
    cr_expect_eq(mentions(&qemu, "vmgenid,guid="), 1);
    cr_expect_eq(mentions(&qemu, "rotation_rate=1"), PPN_DISKS_MAX);
    cr_expect_eq(mentions(&qemu, "virtio-blk"), 1);
    cr_expect_eq(mentions(&qemu, "e1000e,id=card"), 2);

    qemu.devices.virtio = PPN_VIRTIO_ON;
    cr_expect_eq(mentions(&qemu, "virtio-blk"), PPN_DISKS_MAX);
    cr_expect_eq(mentions(&qemu, "virtio-net-pci,id=card"), 2);
    cr_expect_eq(mentions(&qemu, "ide-hd") + mentions(&qemu, "rotation_rate"), 0);

    /* The CD drives keep Windows' SATA driver in use, so it can boot from SATA again. */
    cr_expect_eq(mentions(&qemu, "ide-cd"), PPN_CDS);
}
