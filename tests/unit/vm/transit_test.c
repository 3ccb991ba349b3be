// SPDX-License-Identifier: ISC
#include "core_rig.h"
#include "vm/core/vm_machine.h"
#include "vm/core/vm_start.h"
#include "vm/disk/vm_layer.h"
#include "vm/disk/vm_pack.h"
#include "vm/host/state/vm_file.h"

static void transit(struct vm_transit wanted)
{
    struct vm_event event = {.kind = VM_EVENT_TRANSIT, .transit = wanted};
    cr_assert_eq(vm_step(&vm, now, &event, &update), PPN_OK);
    EXPECT("persist");
}

Test(transit, a_sealed_vm_takes_no_request_and_does_not_start)
{
    static const enum vm_event_kind requests[] = {VM_EVENT_START, VM_EVENT_STOP, VM_EVENT_REMOVE,
                                                  VM_EVENT_PUBLISH};
    struct vm *vms[] = {&vm};
    run();
    transit((struct vm_transit){.overlays = 1, .sealed = true, .mirror = VM_MIRROR_SENT});
    for (size_t i = 0; i < sizeof(requests) / sizeof(requests[0]); i++)
        cr_expect_eq(step_text(requests[i], NULL), PPN_ERROR_BUSY);
    step(VM_EVENT_OWN);
    step(VM_EVENT_EXITED);
    STATE(PPN_VM_WAITING);
    cr_expect_eq(vm.record.transit.mirror, VM_MIRROR_LOST);
    cr_expect_eq(vm_start_next(vms, 1, true).ns, PPN_NEVER.ns);
    step(VM_EVENT_AUTOSTART);
    EXPECT("");
    transit((struct vm_transit){.overlays = 1});
    step(VM_EVENT_AUTOSTART);
    EXPECT("persist publish launch");
}

Test(transit, a_sealed_guest_can_be_killed)
{
    run();
    transit((struct vm_transit){.overlays = 1, .sealed = true, .mirror = VM_MIRROR_SENT});
    step(VM_EVENT_KILL);
    EXPECT("persist publish kill");
    step(VM_EVENT_EXITED);
    STATE(PPN_VM_STOPPED);
    cr_expect(vm.record.transit.sealed && vm.record.transit.mirror == VM_MIRROR_LOST);
}

Test(transit, the_revision_tells_a_move_of_each_change)
{
    restore(PPN_VM_TRASHED, false, VM_DISK_KEPT);
    cr_assert_eq(step_text(VM_EVENT_RESTORE, "other"), PPN_OK);
    cr_expect_eq(vm.record.config.revision, 1);
    step(VM_EVENT_PUBLISH);
    step(VM_EVENT_UNPUBLISH);
    cr_expect_eq(step_text(VM_EVENT_UNPUBLISH, NULL), PPN_ERROR_NOT_FOUND);
    cr_expect_eq(vm.record.config.revision, 3);
}

Test(transit, a_guest_that_stands_for_a_move_is_neither_continued_nor_killed)
{
    restore(PPN_VM_RUNNING, true, VM_DISK_KEPT);
    vm.record.transit = (struct vm_transit){.overlays = 1, .sealed = true};
    step(VM_EVENT_RESTORED_ALIVE);
    pass(ppn_seconds(30));
    EXPECT("");
    cr_assert_eq(step_text(VM_EVENT_PAUSED, "postmigrate"), PPN_OK);
    EXPECT("");
    cr_expect_eq(vm_deadline(&vm).ns, PPN_NEVER.ns);
    struct vm_event full = {.kind = VM_EVENT_PAUSED, .text = "full", .disk_full = true};
    cr_assert_eq(vm_step(&vm, now, &full, &update), PPN_OK);
    step(VM_EVENT_ROOM);
    EXPECT("");
    step(VM_EVENT_HOST_OFF);
    EXPECT("persist publish press");
}

Test(transit, a_move_never_forces_off_a_guest_that_lacks_space)
{
    struct vm_event full = {.kind = VM_EVENT_PAUSED, .text = "full", .disk_full = true};
    struct vm_event off = {.kind = VM_EVENT_HOST_OFF, .for_move = true};
    run();
    transit((struct vm_transit){.overlays = 1, .sealed = true});
    cr_assert_eq(vm_step(&vm, now, &off, &update), PPN_OK);
    cr_assert_eq(vm_step(&vm, now, &full, &update), PPN_OK);

    step(VM_EVENT_ROOM);
    cr_expect(update.count == 1 && update.kinds[0] == VM_UPDATE_CONTINUE);

    pass(vm.config.stop_timeout);
    EXPECT("persist publish");
    STATE(PPN_VM_PAUSED);
    cr_expect(vm.record.want_running && !vm.killed);
    cr_expect_eq(vm_deadline(&vm).ns, PPN_NEVER.ns);
}

Test(transit, a_power_cut_loses_what_was_mirrored)
{
    restore(PPN_VM_RUNNING, true, VM_DISK_KEPT);
    vm.record.transit = (struct vm_transit){.overlays = 1, .mirror = VM_MIRROR_SENT};
    step(VM_EVENT_RESTORED_DEAD);
    cr_expect_eq(vm.record.transit.mirror, VM_MIRROR_LOST);
}

Test(transit, a_move_with_a_restart_is_no_crash)
{
    for (int arrived = 0; arrived < 2; arrived++) {
        restore(PPN_VM_WAITING, true, VM_DISK_KEPT);
        vm.record.served = true;
        vm.record.config.restart = PPN_RESTART_NEVER;
        vm.record.transit.sealed = !arrived;
        cr_assert_eq(step_text(VM_EVENT_RESTORED_DEAD, arrived ? "arrived" : NULL), PPN_OK);
        STATE(PPN_VM_WAITING);
        cr_expect(vm.record.want_running);
    }
}

Test(transit, release_0_2_0_reads_no_record_of_a_move)
{
    static const struct vm_transit each[] = {{.overlays = 1}, {.merging = true}, {.sealed = true}};
    for (size_t i = 0; i < sizeof(each) / sizeof(each[0]); i++) {
        struct vm_record record = new_record(), read;
        record.transit = each[i];
        char *text = vm_file_text(&record);
        cr_expect(strstr(text, "\"version\": 3"));
        cr_assert_eq(vm_file_parse(ppn_slice(text, strlen(text)), &read, NULL), PPN_OK);
        cr_expect(read.transit.overlays == each[i].overlays &&
                  read.transit.merging == each[i].merging && read.transit.sealed == each[i].sealed);
        free(text);
    }
}

/* ---- whether a guest fits ---- */

static const struct vm_machine some_guest = {
    .generation = VM_DEVICES_GENERATION,
    .kvm = true,
    .uefi = true,
    .network = true,
    .gateway_mac = {2, 0, 0, 0, 0, 1},
    .type = "pc-q35-7.2",
    .memory_bytes = 1 << 30,
    .vcpus = 2,
    .cpu = {"GenuineIntel", 6, 42, 7, 36, 2500000, "sse2 sse4.2 avx "}};
static const struct vm_offer some_offer = {
    .kvm = true,
    .uefi = true,
    .network = true,
    .types = "pc-q35-10.0 pc-q35-7.2 ",
    .cpu = {"GenuineIntel", 6, 142, 10, 39, 2501000, "avx2 sse2 avx sse4.2 rdrand "}};

#define REFUSED(change, words)                                                                     \
    do {                                                                                           \
        struct vm_machine guest = some_guest;                                                      \
        struct vm_offer offer = some_offer;                                                        \
        char why[PPN_REASON_MAX + 1];                                                              \
        change;                                                                                    \
        cr_expect(!vm_machine_fits(&guest, &offer, why) && strstr(why, words), "%s", why);         \
    } while (0)

Test(machine, each_difference_has_its_cause)
{
    REFUSED(guest.generation = 0, "older version of PPN started it");
    REFUSED(guest.generation++, "target has an older version");
    REFUSED(offer.kvm = false, "would emulate it");
    REFUSED(guest.kvm = false, "it is emulated");
    REFUSED(strcpy(offer.types, "pc-q35-7.20 "), "machine type pc-q35-7.2");
    REFUSED(offer.uefi = false, "UEFI");
    REFUSED(offer.network = false, "network interface");
    REFUSED(strcpy(offer.cpu.vendor, "AuthenticAMD"), "another vendor");
    REFUSED(strcpy(offer.cpu.features, "sse2 avx2 "), "does not have sse4.2, avx,");
    REFUSED(strcat(guest.cpu.features, "aa bb cc dd ee "), "aa, bb, cc and 2 more");
    REFUSED(offer.cpu.address_bits = 32, "32 bits");
    REFUSED(offer.cpu.tsc_khz = 1800000, "1800000 kHz");
}

Test(machine, a_newer_cpu_gives_the_older_one)
{
    char why[PPN_REASON_MAX + 1], cpu[VM_CPU_TEXT];
    struct vm_offer offer = some_offer;
    cr_expect(vm_machine_fits(&some_guest, &offer, why), "%s", why);
    offer.cpu.tsc_khz = 1800000;
    offer.tsc_scaling = true;
    cr_expect(vm_machine_fits(&some_guest, &offer, why), "%s", why);
    vm_machine_cpu(&some_guest, &offer, "host", cpu);
    cr_expect_str_eq(cpu, "host,family=6,model=42,stepping=7,host-phys-bits=off,phys-bits=36,"
                          "-avx2,-rdrand");
}

Test(machine, what_decodes_is_what_was_encoded)
{
    static uint8_t bytes[VM_MACHINE_BYTES_MAX], changed[VM_MACHINE_BYTES_MAX],
        again[VM_MACHINE_BYTES_MAX];
    static struct vm_machine read;
    size_t size = vm_machine_encode(&some_guest, bytes);
    cr_assert_eq(vm_machine_decode(ppn_slice(bytes, size), &read), PPN_OK);
    cr_expect_arr_eq(&read, &some_guest, sizeof(read));
    for (size_t at = 0; at < size; at++) {
        cr_expect_neq(vm_machine_decode(ppn_slice(bytes, at), &read), PPN_OK);
        for (int value = 0; value < 256; value++) {
            memcpy(changed, bytes, size);
            changed[at] = (uint8_t)value;
            if (vm_machine_decode(ppn_slice(changed, size), &read))
                continue;
            if (vm_machine_encode(&read, again) != size || memcmp(again, changed, size) != 0 ||
                strpbrk(read.cpu.features, ",="))
                cr_assert_fail("byte %zu as %d", at, value);
        }
    }
}

/* ---- what another machine sends ---- */

static enum ppn_error entry_named(const char *name, uint64_t size)
{
    uint8_t bytes[VM_PACK_ENTRY] = {0};
    struct vm_pack_entry entry;
    struct ppn_writer writer = ppn_writer(bytes + VM_PACK_NAME, 8);
    memcpy(bytes, name, strlen(name) + 1);
    ppn_write_u64(&writer, size);
    return vm_pack_entry_parse(bytes, &entry);
}

Test(pack, only_the_small_files_of_a_vm)
{
    static const char *const refused[] = {"disk.qcow2", "../seed.img",     "lock",
                                          "layers",     "record.old.json", "snapshot-../../x.uefi"};
    cr_expect_eq(entry_named("seed.img", 1000), PPN_OK);
    cr_expect_eq(entry_named("snapshots.json", 1000), PPN_OK);
    cr_expect_eq(entry_named("", 0), PPN_OK);
    cr_expect_eq(entry_named("", 1), PPN_ERROR_INVALID);
    cr_expect_eq(entry_named("console.log", 1 << 30), PPN_ERROR_INVALID);
    cr_expect_eq(entry_named("record.json", 1 << 20), PPN_ERROR_INVALID);
    for (size_t i = 0; i < sizeof(refused) / sizeof(refused[0]); i++)
        cr_expect_eq(entry_named(refused[i], 1), PPN_ERROR_INVALID, "%s", refused[i]);
}

Test(layer, a_header_asks_for_no_other_file_and_no_key)
{
    static const struct {
        size_t at;
        uint8_t value;
    } faults[] = {{0, 'q'}, {7, 2}, {35, 2}, {79, 4}, {79, 2}};
    uint8_t header[VM_LAYER_HEADER] = {'Q', 'F', 'I', 0xfb, [7] = 3, [28] = 0x40, [79] = 16};
    uint64_t size = 0;
    cr_expect_eq(vm_layer_check(ppn_slice(header, sizeof(header)), &size, NULL), PPN_OK);
    cr_expect_eq(size, 1 << 30);
    cr_expect_neq(vm_layer_check(ppn_slice(header, sizeof(header) - 1), &size, NULL), PPN_OK);
    for (size_t i = 0; i < sizeof(faults) / sizeof(faults[0]); i++) {
        uint8_t changed[VM_LAYER_HEADER];
        memcpy(changed, header, sizeof(header));
        changed[faults[i].at] = faults[i].value;
        cr_expect_neq(vm_layer_check(ppn_slice(changed, sizeof(changed)), &size, NULL), PPN_OK);
    }
}
