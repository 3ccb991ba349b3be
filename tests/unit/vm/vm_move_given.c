// SPDX-License-Identifier: ISC

/* The part of vm_move about disks and records that a node is given. */

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "lib/os/os_file.h"
#include "vm/disk/vm_pack.h"
#include "vm/host/instance/vm_instance.h"
#include "vm/host/state/vm_file.h"
#include "vm_move.h"

static void refuses_bad_disks(void)
{
    char disk[VM_PATH_MAX + 1], option[sizeof(rig.base) + 32];
    departure = node_depart(here);
    arrival = node_expect(there, departure);
    vm_arrival_path(arrival, 0, disk);
    (void)snprintf(option, sizeof(option), "data_file=%s.data", rig.base);
    CHECK(RUN("qemu-img", "create", "-q", "-f", "qcow2", "-o", option, disk, "1G"));
    CHECK(STEP(vm_arrival_take, arrival, 0) == PPN_ERROR_INVALID);
    CHECK(RUN("qemu-img", "create", "-q", "-f", "qcow2", disk, "2G"));
    CHECK(STEP(vm_arrival_take, arrival, 0) == PPN_ERROR_INVALID);
    CHECK(RUN("cp", rig.base, disk));
    CHECK(STEP(vm_arrival_take, arrival, 0) == PPN_ERROR_INVALID);
    CHECK(STEP(vm_arrival_take, arrival, 1) == PPN_ERROR_CONFLICT);
    CHECK(STEP(vm_arrival_accept, arrival, NULL) == PPN_ERROR_CONFLICT);
    MUST(vm_departure_pack, departure);
    hand_over(departure, arrival, VM_LAYER_PACK);
    CHECK(truncate(node_file(there, "incoming", "folder.pack"), 100000) == 0);
    CHECK(STEP(vm_arrival_unpack, arrival) == PPN_ERROR_INVALID);
    vm_arrival_discard(arrival);
    merged();
    puts("disks with a data file, of another size or format, and half a pack are refused");
}

static enum ppn_error offer(const struct vm_record *record, struct vm_arrival **opened)
{
    char *text = vm_file_text(record);
    struct vm_arriving arriving = {.id = record->id, .record = ppn_slice(text, strlen(text))};
    enum ppn_error error = vm_arrival_open(there->host, &arriving, opened, &rig.failure);
    free(text);
    return error;
}

static enum ppn_error unpack_record(const struct vm_record *record)
{
    char *text = vm_file_text(record);
    CHECK(!vm_pack_write(vm_arrival_directory(arrival), text, &rig.failure));
    free(text);
    return STEP(vm_arrival_unpack, arrival);
}

static void refuses_false_records(void)
{
    struct vm_arrival *second = NULL;
    struct vm_record record = node_record(here);
    record.status.address = (struct vm_address){.ipv6 = {0xfd, [15] = 2}};
    CHECK(offer(&record, &arrival) == PPN_OK);
    CHECK(RUN("cp", node_file(here, "vms", "seed.img"), vm_arrival_directory(arrival)));
    CHECK(unpack_record(&record) == PPN_OK);
    memcpy(record.config.group, "other", sizeof("other"));
    CHECK(unpack_record(&record) == PPN_ERROR_INVALID && strstr(rig.failure.text, "has changed"));
    record.id.bytes[0]++;
    CHECK(offer(&record, &second) == PPN_ERROR_CONFLICT);
    vm_arrival_discard(arrival);
    puts("a pack with another group, and a second VM with one address, are refused");
}

static void refuses_too_many_ports(void)
{
    struct vm_record record = node_record(here);
    char folder[VM_PATH_MAX + 1], id[PPN_UUID_TEXT];
    record.want_running = false;
    record.status.state = PPN_VM_STOPPED;
    record.config.publication_count = PPN_PUBLICATIONS_OF_VM_MAX;
    for (int i = 0; i < PPN_PUBLICATIONS_OF_VM_MAX; i++)
        record.config.publications[i] = (struct ppn_publication){
            .port = (uint16_t)(i + 1), .vm_port = 1, .node.bytes = {1}, .signer.bytes = {1}};
    for (int i = 0; i < PPN_PUBLICATIONS_MAX / PPN_PUBLICATIONS_OF_VM_MAX - 1; i++) {
        record.id.bytes[0]++;
        ppn_request_id_text(&record.id, id);
        (void)snprintf(folder, sizeof(folder), "%s/vms/%s", there->state, id);
        char *text = vm_file_text(&record);
        CHECK(!os_directory_make(folder, 0700, NULL) && !vm_file_write(folder, text, NULL));
        free(text);
    }
    restart_there();
    record.id.bytes[0]++;
    CHECK(offer(&record, &arrival) == PPN_OK);
    record.id.bytes[0]++;
    CHECK(vm_arrival_check(there->host, &record, &rig.failure) == PPN_ERROR_FULL);
    vm_arrival_discard(arrival);
    CHECK(vm_arrival_check(there->host, &record, &rig.failure) == PPN_OK);
    puts("a VM whose ports have no room is refused");
}

/* Its header names a file, which nothing may open. */
static void runs_a_standalone_disk(void)
{
    char disk[VM_PATH_MAX + 1];
    struct vm_prepare prepare = {.spec = &rig.spec, .isolation = PPN_ISOLATION_TCG};
    remove_guest(here);
    rig.spec.config.demand.image_hash = (struct ppn_hash){0};
    CHECK(vm_arrival_create(here->host, &prepare, &arrival, &rig.failure) == PPN_ERROR_EXISTS);
    CHECK(!vm_host_own(here->host, &rig.spec.id,
                       &(struct ppn_vm_ownership){.standing = PPN_STANDING_RELEASED}));
    CHECK(!vm_arrival_create(here->host, &prepare, &arrival, &rig.failure));
    CHECK(vm_host_untrash(here->host, &rig.spec.id, NULL) == PPN_ERROR_BUSY);
    vm_arrival_path(arrival, 0, disk);
    CHECK(RUN("qemu-img", "convert", "-f", "raw", "-O", "qcow2", rig.base, disk));
    CHECK(RUN("qemu-img", "resize", "-q", disk, "1G"));
    CHECK(RUN("qemu-img", "rebase", "-u", "-F", "raw", "-b", "/nonexistent", disk));
    MUST(vm_arrival_take, arrival, 0);
    MUST(vm_arrival_accept, arrival, NULL);
    CHECK(node_state(here) == PPN_VM_STOPPED && guest_count(here, "vms").last == 0);
    CHECK(!vm_host_start(here->host, &rig.spec.id));
    guest_lost_nothing(here);
    puts("a disk without a base image arrives, in place of a released copy and no other");
}

void given_disks(void)
{
    refuses_bad_disks();
    refuses_false_records();
    refuses_too_many_ports();
    runs_a_standalone_disk();
}
