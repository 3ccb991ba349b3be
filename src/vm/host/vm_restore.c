// SPDX-License-Identifier: ISC
/* Reads the VMs' folders when ppn-node starts. */

#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

#include "lib/base/assert.h"
#include "lib/base/log.h"
#include "lib/base/name.h"
#include "lib/base/step.h"
#include "lib/model/vm_fields.h"
#include "lib/os/os_btrfs.h"
#include "lib/os/os_file.h"
#include "vm/disk/vm_layer.h"
#include "vm/host/control/vm_aside.h"
#include "vm/host/control/vm_hardware_id.h"
#include "vm/host/instance/vm_instance.h"
#include "vm/host/instance/vm_jobs.h"
#include "vm/host/state/vm_file.h"
#include "vm/host/vm_host.h"

/* Derives the slot from the owner of the disk file, because a guest may still run as that user. */
static uint32_t slot_of_disk(const struct vm_host *host, const char *directory)
{
    char disk[OS_PATH_MAX];
    struct stat about;
    if (!host->uid_base || os_path_join(disk, sizeof(disk), directory, "disk.qcow2") ||
        stat(disk, &about) != 0 || about.st_uid < host->uid_base ||
        about.st_uid - host->uid_base >= PPN_VMS_MAX)
        return PPN_VMS_MAX;
    return about.st_uid - host->uid_base;
}

/* Keeps a directory out of use, and tells the user why. `record` has the fields that could be
 * read. */
static void set_damaged(struct vm_host *host, const struct ppn_request_id *id,
                        const struct vm_record *record, const char *why)
{
    char uuid[PPN_UUID_TEXT], directory[VM_PATH_MAX + 1];
    ppn_request_id_text(id, uuid);
    vm_host_directory(host, id, directory);
    ppn_log(PPN_LOG_ERROR, "vm-damaged", "directory=%s cause=\"%s\"", directory, why);
    if (host->instance_count + host->damaged_count >= PPN_VMS_MAX) {
        host->surplus++;
        return;
    }
    struct vm_damaged *damaged = &host->damaged[host->damaged_count++];
    damaged->id = *id;
    damaged->slot = slot_of_disk(host, directory);
    damaged->address = record->status.address;
    damaged->firewall = record->config.demand.firewall;
    damaged->image_hash = record->config.demand.image_hash;
    if (vm_process_alive(directory))
        damaged->memory_bytes =
            vm_host_memory_bytes(ppn_vm_sizes_now(&record->config, &record->status), record->kvm);
    (void)snprintf(damaged->reason, sizeof(damaged->reason), "%s", why);
    if (ppn_name_valid(record->config.name))
        (void)ppn_text_copy(damaged->name, sizeof(damaged->name), record->config.name);
    else
        (void)snprintf(damaged->name, sizeof(damaged->name), "damaged-%s",
                       uuid + sizeof(uuid) - 13); /* the id's last, random part */
}

/* Uses the previous record instead of a damaged one. Later changes are unknown, so the VM stays off
 * until a person starts it, and its disk counts as in use. This is refused during a move: if the
 * record named one overlay too many or too few, the guest would lose what it wrote. */
static bool take_old(const char *directory, struct vm_record *record)
{
    struct vm_record old;
    if (vm_file_read(directory, VM_FILE_OLD, &old, NULL) || vm_layer_used_bytes(directory, 1) > 0)
        return false;
    *record = old;
    record->transit = (struct vm_transit){.sealed = old.transit.sealed};
    record->want_running = record->removing = false;
    record->disk = VM_DISK_KEPT;
    record->status.state = record->status.state == PPN_VM_TRASHED ? PPN_VM_TRASHED : PPN_VM_STOPPED;
    ppn_vm_explain(
        &record->status, PPN_CAUSE(NONE),
        "its record was damaged and the previous one was restored; check the VM, then start it");
    return true;
}

/* QEMU's log is created at the first start. */
static bool was_started(const char *directory)
{
    char log[OS_PATH_MAX];
    return os_path_join(log, sizeof(log), directory, "qemu.log") || os_file_exists(log);
}

/* A record is first written as record.old.json. If ppn-node died before a new VM's first record was
 * renamed, that file is the record, and nothing is damaged. */
static bool take_first(const char *directory, struct vm_record *record)
{
    struct vm_record first;
    if (was_started(directory) || vm_file_read(directory, VM_FILE_OLD, &first, NULL) ||
        first.status.state != PPN_VM_PREPARED)
        return false;
    *record = first;
    return true;
}

/* A VM that was never finished has no record and was never started. */
static enum ppn_error without_record(struct vm_host *host, const struct ppn_request_id *id,
                                     const char *directory, struct ppn_failure *failure)
{
    static const struct vm_record nothing;
    char uuid[PPN_UUID_TEXT];
    ppn_request_id_text(id, uuid);
    if (was_started(directory)) {
        set_damaged(host, id, &nothing,
                    "its record.json is missing; see /usr/share/doc/ppn/manual/troubleshooting.md");
        return PPN_OK;
    }
    ppn_log(PPN_LOG_INFO, "vm-swept", "id=%s left over from an unfinished preparation", uuid);
    return vm_files_remove(host->root, uuid, failure);
}

static enum ppn_error read_one(struct vm_host *host, const struct ppn_request_id *id,
                               struct ppn_failure *failure)
{
    struct vm_record record;
    struct ppn_failure why = {0};
    char directory[VM_PATH_MAX + 1];
    vm_host_directory(host, id, directory);
    enum ppn_error error = vm_file_read(directory, VM_FILE_NAME, &record, &why);
    if (error == PPN_ERROR_NOT_FOUND && take_first(directory, &record))
        error = PPN_OK;
    if (error != PPN_OK && error != PPN_ERROR_VERSION && take_old(directory, &record))
        error = PPN_OK;
    if (error == PPN_ERROR_NOT_FOUND)
        return without_record(host, id, directory, failure);
    if (!error)
        vm_aside_record(&record, id);
    if (!error && !ppn_request_id_equal(&record.id, id))
        error = ppn_fail(&why, PPN_ERROR_INVALID, "its record.json belongs to another VM");
    if (!error && host->instance_count + host->damaged_count >= PPN_VMS_MAX)
        error = ppn_fail(&why, PPN_ERROR_FULL, "this node has too many VMs");
    if (error) {
        set_damaged(host, id, &record, why.text);
        return PPN_OK;
    }
    vm_hardware_id_infer(&record);
    struct vm_instance *instance = vm_instance_add(host, &record);
    if (!instance)
        return ppn_fail(failure, PPN_ERROR_NO_MEMORY, "out of memory");
    /* Unlike a VM that arrives now, this one may have run under an older release. */
    instance->vm.record.accounted_epoch = record.accounted_epoch;
    instance->found_written_unix_ms = vm_last_written(directory, &record);
    return PPN_OK;
}

struct scan {
    struct vm_host *host;
    struct ppn_failure *failure;
    enum ppn_error error;
};

static bool scan_one(void *context, const char *name)
{
    struct scan *scan = context;
    struct ppn_request_id id;
    char uuid[PPN_UUID_TEXT] = {0};
    const char *suffix = strchr(name, '.');
    if (strlen(name) >= PPN_UUID_TEXT - 1)
        memcpy(uuid, name, PPN_UUID_TEXT - 1);
    if (ppn_request_id_parse(uuid, &id))
        return true; /* not ours */
    if (suffix && !strcmp(suffix, VM_GONE_SUFFIX))
        scan->error = os_directory_remove(scan->host->root, name, scan->failure);
    else if (strlen(name) == PPN_UUID_TEXT - 1)
        scan->error = read_one(scan->host, &id, scan->failure);
    return scan->error == PPN_OK;
}

/* A folder that came from a backup may have the slot and the address of another VM. */
static void separate(struct vm_host *host)
{
    static struct vm_slot slots[PPN_VMS_MAX];
    static struct vm_holder owners[PPN_VMS_MAX];
    uint32_t count = 0;
    for (uint32_t i = 0; i < host->instance_count; i++, count++) {
        const struct vm_instance *instance = host->instances[i];
        bool fixed = vm_process_alive(instance->directory);
        slots[count] = (struct vm_slot){.slot = instance->vm.record.slot, .fixed = fixed};
        owners[count] =
            (struct vm_holder){.address = instance->vm.record.status.address, .fixed = fixed};
    }
    for (uint32_t i = 0; i < host->damaged_count; i++, count++) {
        slots[count] = (struct vm_slot){.slot = host->damaged[i].slot, .fixed = true};
        owners[count] = (struct vm_holder){.address = host->damaged[i].address, .fixed = true};
    }
    vm_slots_separate(slots, count);
    vm_addresses_separate(owners, count);
    for (uint32_t i = 0; i < host->instance_count; i++) {
        struct vm_record *record = &host->instances[i]->vm.record;
        record->slot = slots[i].slot;
        record->status.address = owners[i].address;
        if (owners[i].moved)
            ppn_vm_explain(
                &record->status, PPN_CAUSE(NONE),
                "another VM has its address here: set up its network again inside the guest");
        if (host->nic && record->slot < PPN_VMS_MAX)
            vm_nic_lan_tags(host->nic, record->slot,
                            ppn_demand_passes_tags(&record->config.demand));
    }
    for (uint32_t i = 0; host->nic && i < count; i++)
        if (slots[i].slot < PPN_VMS_MAX)
            vm_nic_guest(host->nic, slots[i].slot, &owners[i].address,
                         i < host->instance_count
                             ? &host->instances[i]->vm.record.config.demand.firewall
                             : &host->damaged[i - host->instance_count].firewall);
}

enum ppn_error vm_host_restore(struct vm_host *host, struct ppn_failure *failure)
{
    struct scan scan = {.host = host, .failure = failure};
    PPN_ASSERT(host->instance_count == 0 && host->preparation_count == 0);
    enum ppn_error error = os_directory_each(host->root, scan_one, &scan, failure);
    if (error || scan.error)
        return error ? error : scan.error;
    vm_instances_sort(host);
    separate(host);
    for (uint32_t i = 0; i < host->instance_count; i++) {
        /* an older release may have created the folder */
        os_btrfs_disable_cow(host->instances[i]->directory);
        vm_instance_adopt(host->instances[i]);
    }
    return PPN_OK;
}
