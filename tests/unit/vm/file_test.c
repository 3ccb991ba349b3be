// SPDX-License-Identifier: ISC
#include <criterion/criterion.h>
#include <jansson.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/name.h"
#include "vm/core/vm.h"
#include "vm/core/vm_start.h"
#include "vm/host/state/vm_file.h"

/* The record beside the disk, and the order in which VMs start. */

static struct vm_record sample(void)
{
    struct vm_record record = {
        .config.demand.memory_bytes = 256 << 20,
        .config.demand.disk_bytes = VM_DISK_MAX,
        .config.demand.vcpus = 2,
        .config.demand.has_firmware = true,
        .config.demand.kvm_required = true,
        .slot = PPN_VMS_MAX - 1,
        .kvm = true,
        .config.restart = PPN_RESTART_NEVER,
        .config.group = "shop",
        .want_running = true,
        .served = true,
        .status.no_cloud_init = true,
        .disk = VM_DISK_KEPT,
        .setup = VM_SETUP_INTERRUPTED,
        .status.hardware = {"pc-q35-7.2", "host"},
        .status.state = PPN_VM_RUNNING,
        .status.isolation = PPN_ISOLATION_KVM_SANDBOX,
        .status.created_unix_ms = 1790000000000,
    };
    record.config.demand.image_hash.bytes[31] = 1;
    record.status.address = (struct vm_address){.ipv4 = {[10] = 0xff, 0xff, 198, 18, 7, 2},
                                                .ipv4_range = 15,
                                                .ipv6 = {0xfd, 0x5b, [15] = 2},
                                                .lan_mac = {2, 3}};
    record.id.bytes[0] = 7;
    record.config.publication_count = 1;
    record.config.publications[0] = (struct ppn_publication){
        .vm = record.id, .port = 8080, .vm_port = 80, .udp = true, .address_bits = 26};
    memcpy(record.config.publications[0].ipv4, record.status.address.ipv4, 16);
    memcpy(record.config.publications[0].ipv6, record.status.address.ipv6, 16);
    memcpy(record.config.publications[0].address, record.status.address.ipv4, 16);
    memset(record.config.publications[0].signature, 5, PPN_PUBLICATION_SIGNATURE);
    (void)ppn_text_copy(record.config.name, sizeof(record.config.name), "web");
    (void)ppn_text_copy(record.config.demand.image, sizeof(record.config.demand.image),
                        "debian-12");
    (void)ppn_text_copy(record.status.reason, sizeof(record.status.reason), "a \"quoted\" reason");
    return record;
}

static enum ppn_error parse(const char *text, struct vm_record *record, struct ppn_failure *failure)
{
    return vm_file_parse(ppn_slice(text, strlen(text)), record, failure);
}

Test(vm_file, comes_back_as_it_was)
{
    struct vm_record record = sample(), back;
    char *text = vm_file_text(&record);
    cr_assert_not_null(text);
    cr_assert_eq(parse(text, &back, NULL), PPN_OK);
    cr_assert_eq(memcmp(&record, &back, sizeof(record)), 0, "%s", text);
    free(text);
}

Test(vm_file, an_older_release_finds_no_lan_interface_while_the_guest_is_on_a_vlan)
{
    struct vm_record record = sample(), back;
    record.status.address.lan_vlan = 20;
    record.status.outdated_lan = true;

    char *text = vm_file_text(&record);
    cr_expect_eq(vm_file_version(&record), VM_FILE_NETWORK_VERSION);
    cr_expect_null(strstr(text, "\"lan_mac\""));
    cr_assert_eq(parse(text, &back, NULL), PPN_OK);
    cr_expect_arr_eq(&record.status.address, &back.status.address, sizeof(struct vm_address));
    free(text);
}

Test(vm_file, a_first_boot_under_the_last_release_keeps_its_disk)
{
    struct vm_record record = sample();
    char *text = vm_file_text(&record);
    json_t *root = json_loads(text, 0, NULL);
    free(text);
    cr_assert_eq(json_object_del(root, "observed"), 0);
    cr_assert_eq(json_object_del(root, "firmware"), 0);
    json_object_set_new(root, "disk", json_string("first-boot"));
    text = json_dumps(root, 0);
    cr_assert_eq(parse(text, &record, NULL), PPN_OK);
    cr_expect_eq(record.disk, VM_DISK_KEPT);
    cr_expect_eq(record.setup, VM_SETUP_BEGUN);
    cr_expect_eq(record.config.demand.firmware, PPN_FIRMWARE_BIOS);
    free(text);
    json_decref(root);
}

Test(vm_file, a_uefi_vm_is_never_read_as_a_bios_one)
{
    struct vm_record record = sample(), back;
    record.config.demand.firmware = PPN_FIRMWARE_UEFI;
    char *text = vm_file_text(&record);
    cr_assert_eq(parse(text, &back, NULL), PPN_OK);
    cr_expect_eq(back.config.demand.firmware, PPN_FIRMWARE_UEFI);
    cr_expect(strstr(text, "\"version\": 2"), "0.2.0 reads version 1 alone");
    strstr(text, "uefi")[0] = 'x';
    cr_expect_eq(parse(text, &back, NULL), PPN_ERROR_INVALID);
    strstr(text, "firmware")[0] = 'x';
    cr_expect_eq(parse(text, &back, NULL), PPN_ERROR_INVALID);
    free(text);
}

/* One wrong byte anywhere is refused, or read as another sound record: never a crash. */
Test(vm_file, any_damage_is_told)
{
    struct vm_record record = sample(), back;
    char *text = vm_file_text(&record);
    uint32_t refused = 0;
    for (size_t i = 0; text[i]; i++) {
        struct ppn_failure failure = {0};
        char before = text[i];
        text[i] = (char)(before ^ 0x40);
        if (parse(text, &back, &failure)) {
            cr_assert_neq(failure.text[0], 0);
            refused++;
        } else {
            cr_assert_eq(vm_record_check(&back), PPN_OK);
        }
        text[i] = 0;
        cr_assert_neq(parse(text, &back, &failure), PPN_OK, "cut at %zu", i);
        text[i] = before;
    }
    cr_assert_gt(refused, 100);
    free(text);
}

Test(vm_file, of_a_newer_version_names_the_way_out)
{
    struct vm_record record = sample(), back;
    struct ppn_failure failure = {0};
    char *text = vm_file_text(&record);
    char *version = strstr(text, "\"version\": 1");
    cr_assert_not_null(version);
    version[11] = '2';
    cr_expect_eq(parse(text, &back, &failure), PPN_ERROR_VERSION);
    cr_expect(strstr(failure.text, "upgrade this machine"));
    cr_expect_str_eq(back.config.name, "web");
    free(text);
}

static struct vm waiting(uint64_t mib, int64_t start_s)
{
    struct vm vm = {.record = sample(), .running = PPN_NEVER};
    vm.record.status.state = PPN_VM_WAITING;
    vm.record.config.demand.memory_bytes = mib << 20;
    vm.start_at = (struct ppn_instant){ppn_seconds(start_s).ns};
    return vm;
}

Test(vm_start, the_smallest_that_is_due_comes_first)
{
    struct vm vms[5] = {waiting(4096, 0), waiting(512, 5), waiting(512, 60), waiting(1024, 0),
                        waiting(256, 0)};
    struct vm *all[5] = {&vms[0], &vms[1], &vms[2], &vms[3], &vms[4]}, *due[5];
    struct ppn_instant now = {ppn_seconds(10).ns};
    vms[4].record.status.state = PPN_VM_STOPPED;
    cr_assert_eq(vm_start_order(all, 5, true, now, due), 3);
    cr_expect(due[0] == &vms[1] && due[1] == &vms[3] && due[2] == &vms[0]);
    cr_expect_eq(vm_start_next(all, 5, true).ns, 0);
    vms[0].start_at = vms[1].start_at = vms[3].start_at = PPN_NEVER; /* the host goes off */
    cr_expect_eq(vm_start_next(all, 5, true).ns, ppn_seconds(60).ns);
    cr_expect_eq(vm_start_order(all, 5, true, now, due), 0);
}

Test(vm_start, a_higher_priority_comes_before_a_smaller_size)
{
    struct vm vms[3] = {waiting(256, 0), waiting(4096, 0), waiting(1024, 0)};
    struct vm *all[3] = {&vms[0], &vms[1], &vms[2]}, *due[3];
    vms[1].record.config.demand.priority = 2;
    vms[2].record.config.demand.priority = 1;
    cr_assert_eq(vm_start_order(all, 3, true, (struct ppn_instant){0}, due), 3);
    cr_expect(due[0] == &vms[1] && due[1] == &vms[2] && due[2] == &vms[0]);
}

Test(vm_start, only_vms_with_kvm_wait_for_its_probe)
{
    struct vm vms[2] = {waiting(256, 0), waiting(512, 5)};
    struct vm *all[2] = {&vms[0], &vms[1]}, *due[2];
    struct ppn_instant now = {ppn_seconds(10).ns};
    vms[0].record.kvm = true;
    vms[1].record.kvm = false;
    cr_assert_eq(vm_start_order(all, 2, false, now, due), 1);
    cr_expect(due[0] == &vms[1]);
    cr_expect_eq(vm_start_next(all, 2, false).ns, ppn_seconds(5).ns);
    cr_expect_eq(vm_start_order(all, 2, true, now, due), 2);
}

Test(vm_start, a_guest_boots_for_a_while)
{
    struct vm vm = waiting(512, 0);
    struct ppn_instant now = {ppn_seconds(100).ns};
    cr_expect_not(vm_boots(&vm, now));
    vm.process = VM_PROCESS_LAUNCHING;
    cr_expect(vm_boots(&vm, now));
    vm.process = VM_PROCESS_ALIVE;
    vm.running = now;
    cr_expect(vm_boots(&vm, ppn_after(now, ppn_seconds(19))));
    cr_expect_not(vm_boots(&vm, ppn_after(now, ppn_seconds(20))));
    struct vm_boot_sample sample = {.read_bytes = 512};
    vm.boot = vm_boot_begin(now);
    vm_boot_diagnose(&vm.boot, ppn_after(now, ppn_seconds(4)), &sample);
    cr_expect(vm_boots(&vm, now), "it has just read its disk");
    vm_boot_diagnose(&vm.boot, ppn_after(now, ppn_seconds(4 + VM_BOOT_QUIET_S)), &sample);
    cr_expect_not(vm_boots(&vm, now));
    vm.boot = (struct vm_boot){.reported = true};
    cr_expect_not(vm_boots(&vm, now));
    vm.boot = vm_boot_begin(now);
    vm.pause = VM_PAUSE_FULL;
    cr_expect_not(vm_boots(&vm, now), "a held guest would keep the others from starting");
}
