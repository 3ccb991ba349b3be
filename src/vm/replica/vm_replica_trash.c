// SPDX-License-Identifier: ISC
/* Moves states that a replica is about to lose into the trash. Each becomes an entry that shares the
 * replica's disk file (vm/host/state/vm_trash_link.h), and has no network, like a disk that was set aside.
 *
 * The entry's record is written last, and the daemon removes a folder without one when it starts. A
 * state that already has an entry is skipped, so these steps can be repeated after a crash. */

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "lib/base/log.h"
#include "lib/base/step.h"
#include "lib/model/disk_layout.h"
#include "lib/model/selftest_id.h"
#include "lib/os/os_clock.h"
#include "lib/os/os_random.h"
#include "vm/host/control/vm_aside.h"
#include "vm/host/instance/vm_instance.h"
#include "vm/host/state/vm_file.h"
#include "vm/host/state/vm_folder.h"
#include "vm/replica/vm_replica_files.h"
#include "vm/replica/vm_replica_pack.h"
#include "vm/replica/vm_replica_recovery_files.h"
#include "vm/replica/vm_replica_snapshots_list.h"
#include "vm/replica/vm_replica_steps.h"
#include "vm/replica/vm_replica_trash.h"

/* The input and result of the job that creates the next entry. */
struct entry_job {
    struct vm_replica_job replica;
    struct vm_snapshot_ids wanted; /* the VM's snapshots */
    struct vm_snapshots in_disk;   /* the disk's snapshots, named recovered-N */
    /* the pack hash of the increment that replaces the replica, or zeros */
    struct ppn_hash next_pack;
    bool pins; /* see vm_replica_pin.h */

    struct vm_snapshot state; /* the state that was found; it has no name if none is left */
    bool created;
    struct vm_record record;
};

/* ---- an entry's folder; all of this blocks ---- */

static void describe_entry(struct entry_job *job, const char *reason)
{
    struct vm_record *record = &job->record;
    struct ppn_request_id aside = vm_aside_id(&record->id, &record->ownership);
    char name[2 * (PPN_NAME_MAX + 1)];
    uint8_t random[10];

    vm_aside_record(record, &aside);
    os_random_bytes(random, sizeof(random));
    record->id = ppn_request_id_make(os_clock_wall().unix_ms, random);
    ppn_inherit_selftest_mark(&record->id, &aside);

    (void)snprintf(name, sizeof(name), "%s-%s", record->config.name, job->state.name);
    (void)ppn_text_copy(record->config.name, sizeof(record->config.name),
                        ppn_name_valid(name) ? name : job->state.name);
    if (job->state.disk_bytes > 0 && !ppn_demand_has_data_disks(&record->config.demand))
        record->config.demand.disk_bytes = job->state.disk_bytes;

    vm_record_for_trash(record);
    record->replica_source = job->replica.facts.origin.source;
    if (job->pins) {
        record->status.protection.divergence = PPN_DIVERGENCE_CONFIRMED;
        ppn_request_id_text(&job->replica.id, record->status.protection.rewound_vm);
        reason = "the newer state of a VM whose disk went back in time, kept until you decide";
    }
    ppn_vm_explain(&record->status, PPN_CAUSE(NONE), "%s", reason);
}

/* A snapshot has its firmware state in the folder `origin`. A recovery point has it in the pack. */
static enum ppn_error write_firmware(struct vm_work *work, const struct vm_replica_pack *pack,
                                     const char *origin, const char *directory)
{
    const struct entry_job *job = work->data;
    enum ppn_error error = PPN_OK;

    for (enum vm_firmware_state which = 0; !error && which < VM_FIRMWARE_STATES; which++) {
        char name[VM_SNAPSHOT_TAG], from[OS_PATH_MAX], to[VM_PATH_MAX + 1];
        vm_snapshot_firmware_file(&job->state.id, which, name);
        vm_replica_file(directory, vm_firmware_state_kind(which)->name, to);
        bool linked =
            origin && !os_path_join(from, sizeof(from), origin, name) && link(from, to) == 0;
        if (!linked && pack->firmware[which].size > 0)
            error = os_file_replace(to, pack->firmware[which], 0600, &work->failure);
    }

    /* As in a failover, a sealed VM does not trust the UEFI variables of a replica. */
    if (!error && ppn_config_sealed(&job->record.config) &&
        pack->firmware[VM_FIRMWARE_STATE_UEFI].size > 0)
        error = vm_snapshots_reset_uefi(directory, &work->failure);
    return error;
}

/* The settings of an old disk describe all of its snapshots. The replica's newer settings do not, if
 * the failover lost a resize. */
static void adopt_disks(struct ppn_vm_config *config, const char *origin)
{
    struct vm_record old;
    if (vm_file_read(origin, VM_FILE_NAME, &old, NULL) != PPN_OK ||
        ppn_disks_contain(&config->demand, &old.config.demand))
        return;

    const struct ppn_demand *disks = &old.config.demand;
    config->demand.disk_bytes = disks->disk_bytes;
    memcpy(config->demand.data_disks, disks->data_disks, sizeof(disks->data_disks));
    memcpy(config->demand.data_disk_offsets, disks->data_disk_offsets,
           sizeof(disks->data_disk_offsets));
    memcpy(config->layout_tag, old.config.layout_tag, sizeof(config->layout_tag));
}

static enum ppn_error write_entry(struct vm_work *work, const struct vm_replica_pack *pack,
                                  const char *origin)
{
    struct entry_job *job = work->data;
    char directory[VM_PATH_MAX + 1], seed[VM_PATH_MAX + 1], disk[VM_PATH_MAX + 1];
    char shared[OS_PATH_MAX];

    vm_move_directory(job->replica.vms_root, &job->record.id, directory);
    vm_replica_file(directory, "seed.img", seed);
    vm_replica_file(work->directory, VM_REPLICA_DISK, disk);
    vm_trash_link_path(directory, &job->state.id, shared);

    char *text = vm_file_text(&job->record);
    enum ppn_error error =
        text ? os_directory_make(directory, 0710, &work->failure) : PPN_ERROR_NO_MEMORY;
    if (!error && link(disk, shared) != 0)
        error = os_fail(&work->failure, "%s", shared);
    if (!error && job->state.created_unix_ms > 0)
        error = vm_trash_set_data_time(directory, &job->state.id, job->state.created_unix_ms,
                                       &work->failure);
    if (!error)
        error = write_firmware(work, pack, origin, directory);
    if (!error)
        error = os_file_replace(seed, pack->seed, 0600, &work->failure);
    /* The VM has lost the snapshots that were taken after the time to which its disk went back, so
     * they need entries too. */
    if (!error && job->pins)
        error = vm_replica_share_snapshots(work, directory);
    if (!error)
        error = vm_file_write(directory, text, &work->failure);
    if (!error)
        error = os_directory_sync(job->replica.vms_root, &work->failure);
    free(text);

    if (error)
        (void)!vm_move_delete(directory, NULL);
    job->created = !error;
    return error;
}

/* CORRUPT means that the pack is permanently lost. Other errors, such as a lack of memory, may be
 * temporary. */
static enum ppn_error create_entry(struct vm_work *work, const char *pack_path,
                                   const struct ppn_hash *hash, const char *origin)
{
    struct entry_job *job = work->data;
    struct vm_replica_pack pack;
    uint8_t *bytes = NULL;
    size_t size = 0;

    enum ppn_error error = os_file_read(pack_path, VM_REPLICA_PACK_MAX, &bytes, &size, NULL);
    if (!error)
        error = vm_replica_pack_parse(ppn_slice(bytes, size), &job->replica.id, &pack, NULL);

    if (!error && ppn_hash_equal(&pack.hash, hash)) {
        job->record = pack.record;
        job->record.config.demand.image_hash = job->replica.facts.image_hash;
        if (origin)
            adopt_disks(&job->record.config, origin);
        describe_entry(job, origin
                                ? "a snapshot from before a failover or a restore of the machine, "
                                  "which the VM no longer has"
                                : "a recovery point whose replica was removed or replaced");
        error = write_entry(work, &pack, origin);
    } else if (error != PPN_ERROR_NO_MEMORY && error != PPN_ERROR_FULL) {
        error = PPN_ERROR_CORRUPT;
    }
    free(bytes);
    return error;
}

/* The disk matters most, so newer settings and firmware state are better than no entry. */
static enum ppn_error create_with_newer_pack(struct vm_work *work, const char *origin)
{
    const struct entry_job *job = work->data;
    char own[VM_PATH_MAX + 1], next[VM_PATH_MAX + 1];
    vm_replica_file(work->directory, VM_REPLICA_OWN_PACK, own);
    vm_replica_file(work->directory, VM_REPLICA_NEXT_PACK, next);

    enum ppn_error error = create_entry(work, own, &job->replica.facts.pack_hash, origin);
    if (error == PPN_ERROR_CORRUPT)
        error = create_entry(work, next, &job->next_pack, origin);
    if (error != PPN_ERROR_CORRUPT)
        return error;

    return ppn_fail(
        &work->failure, PPN_ERROR_IO,
        "%s stays in the replica, because the settings that it needs in the trash are unreadable",
        job->state.name);
}

static const struct vm_recovery_point *next_point(const struct vm_recovery_points *points,
                                                  const struct vm_trash_links *links)
{
    for (const struct vm_recovery_point *point = points->all; point < points->all + points->count;
         point++)
        if (!vm_trash_link_to(links, &point->id) &&
            os_clock_wall().unix_ms < vm_recovery_point_expiry_ms(&point->id))
            return point;
    return NULL;
}

/* A point whose disk file is gone cannot be saved, and must not block a repair. */
static enum ppn_error trash_point(struct vm_work *work)
{
    struct entry_job *job = work->data;
    const struct vm_recovery_points *points = &job->replica.facts.points;
    const struct vm_recovery_point *point =
        job->pins ? vm_recovery_points_find(
                        points, vm_recovery_point_name(&job->replica.recovery_point).text)
                  : next_point(points, &job->replica.trash);
    char path[VM_PATH_MAX + 1];
    if (!point)
        return PPN_OK;

    job->state.id = point->id;
    job->state.created_unix_ms = point->data_unix_ms;
    (void)ppn_text_copy(job->state.name, sizeof(job->state.name),
                        vm_recovery_point_name(&point->id).text);
    vm_recovery_point_path(work->directory, &point->id, VM_RECOVERY_PACK, path);

    enum ppn_error error = create_entry(work, path, &point->pack_hash, NULL);
    if (error == PPN_ERROR_CORRUPT)
        error = create_with_newer_pack(work, NULL);
    return error == PPN_ERROR_NOT_FOUND ? PPN_OK : error;
}

/* If the list is unreadable, the snapshots lose only their names. */
static bool find_orphan(struct entry_job *job, const char *origin)
{
    struct vm_snapshots list;
    if (vm_snapshots_read(origin, &list, NULL))
        list = job->in_disk;

    for (const struct vm_snapshot *one = list.all; one < list.all + list.count; one++) {
        if (one->name[0] && one->state == VM_SNAPSHOT_READY &&
            vm_snapshot_ids_find(&job->wanted, &one->id) < 0 &&
            !vm_trash_link_to(&job->replica.trash, &one->id) &&
            !vm_recovery_points_find(&job->replica.facts.points,
                                     vm_recovery_point_name(&one->id).text) &&
            !vm_recovery_snapshot_expired(&one->id, one->name, os_clock_wall().unix_ms)) {
            job->state = *one;
            return true;
        }
    }
    return false;
}

/* The old disk's list of snapshots is deleted once each snapshot belongs to the VM or has an entry
 * in the trash. */
static enum ppn_error trash_orphan(struct vm_work *work)
{
    struct entry_job *job = work->data;
    const struct vm_trash_links *links = &job->replica.trash;

    for (uint32_t i = 0; i < links->count; i++) {
        struct vm_work origin = {0};
        if (!links->all[i].lists_snapshots)
            continue;

        vm_move_directory(job->replica.vms_root, &links->all[i].entry, origin.directory);
        if (find_orphan(job, origin.directory))
            return create_with_newer_pack(work, origin.directory);
        if (vm_replica_forget_snapshots(&origin, NULL)) {
            work->failure = origin.failure;
            return origin.failure.code;
        }
    }
    return PPN_OK;
}

/* ---- steps ---- */

static void start_job(struct vm_script *script, enum ppn_error (*run)(struct vm_work *work))
{
    const struct vm_replica *replica = script->owner;
    struct entry_job *job = calloc(1, sizeof(*job));
    if (!job) {
        vm_script_fail(script, PPN_ERROR_NO_MEMORY, "out of memory");
        return;
    }

    vm_replica_log_step(replica, "trash");
    vm_replica_fill_job(replica, &job->replica);
    job->wanted = replica->requests[0].update.wanted;
    job->pins = replica->requests[0].pins;
    if (run == trash_orphan)
        vm_snapshots_reconcile(&job->in_disk, json_object_get(script->result, "snapshots"), NULL);
    else if (replica->received)
        job->next_pack = replica->received->pack_hash;

    vm_script_work(script, &(struct vm_work){.run = run, .data = job});
}

static void add_instance(struct vm_script *script, struct vm_record *record)
{
    struct vm_host *host = script->scope->host;
    struct ppn_failure failure = PPN_FAILURE(PPN_ERROR_NO_MEMORY, "out of memory");
    char directory[VM_PATH_MAX + 1];

    struct vm_instance *instance =
        vm_host_choose_slot(host, &record->slot, &failure) ? NULL : vm_instance_add(host, record);
    if (!instance) {
        vm_host_directory(host, &record->id, directory);
        (void)!vm_move_delete(directory, NULL);
        vm_script_fail_with(script, &failure);
        return;
    }

    ppn_log(PPN_LOG_INFO, "vm-aside", "name=%s id=%s", record->config.name, instance->uuid);
    if (host->nic)
        vm_nic_guest(host->nic, record->slot, &record->status.address,
                     &record->config.demand.firewall);
    vm_instances_sort(host);
    vm_instance_record(instance);
}

static void list_entry(struct vm_script *script)
{
    struct vm_replica *replica = script->owner;
    struct entry_job *job = script->data;

    vm_script_go_to(script, vm_replica_step_check_stamp);
    if (job->created) {
        add_instance(script, &job->record);
    } else if (job->state.name[0]) {
        ppn_log(PPN_LOG_WARN, "copy-failed", "vm=%s text=\"%s is lost with the replica's disk\"",
                replica->facts.name, job->state.name);
        vm_recovery_points_remove(&replica->facts.points, job->state.name);
    }
}

/* Whether a VM on this machine uses the replica's disk file. The field `is_vm` says the same, but
 * is only updated by the periodic check, for which a move must not wait. */
static bool is_disk_of_vm(const struct vm_replica *replica)
{
    char directory[VM_PATH_MAX + 1], own[VM_PATH_MAX + 1], other[VM_PATH_MAX + 1];
    vm_host_directory(replica->scope.host, &replica->scope.id, directory);
    vm_replica_file(directory, VM_REPLICA_DISK, other);
    vm_replica_file(replica->script.directory, VM_REPLICA_DISK, own);
    return vm_replica_same_file(own, other);
}

bool vm_replica_would_lose_points(const struct vm_replica *replica)
{
    return next_point(&replica->facts.points, &replica->trash) && !is_disk_of_vm(replica);
}

/* The list of links must be complete, or the same state would get another entry each time. */
static bool can_add_link(struct vm_script *script)
{
    const struct vm_replica *replica = script->owner;
    if (replica->trash.count < VM_TRASH_LINKS_MAX)
        return true;

    vm_script_fail_with(script,
                        PPN_ADVISED(PPN_ERROR_FULL, PPN_NEXT(LIST_TRASH),
                                    "the trash has too many states of this VM; see {next}"));
    return false;
}

static void start_point(struct vm_script *script)
{
    if (!vm_replica_would_lose_points(script->owner))
        vm_script_return(script);
    else if (can_add_link(script))
        start_job(script, trash_point);
}

vm_script_step *const vm_replica_trashing_points[] = {vm_replica_step_check_stamp, start_point,
                                                      list_entry, NULL};

static void start_pin(struct vm_script *script)
{
    const struct vm_replica *replica = script->owner;
    const struct ppn_request_id *point = &replica->requests[0].recovery_point;

    if (!vm_recovery_points_find(&replica->facts.points, vm_recovery_point_name(point).text))
        vm_script_fail(script, PPN_ERROR_IO, "the replica's disk is gone");
    else if (vm_trash_link_to(&replica->trash, point))
        vm_script_return(script);
    else if (can_add_link(script))
        start_job(script, trash_point);
}

void vm_replica_step_trash_pin(struct vm_script *script)
{
    static vm_script_step *const steps[] = {vm_replica_step_check_stamp, start_pin, list_entry,
                                            NULL};
    vm_script_call(script, steps);
}

static bool trash_lists_snapshots(const struct vm_replica *replica)
{
    for (uint32_t i = 0; i < replica->trash.count; i++)
        if (replica->trash.all[i].lists_snapshots)
            return true;
    return false;
}

static void start_orphan(struct vm_script *script)
{
    if (!trash_lists_snapshots(script->owner))
        vm_script_return(script);
    else if (can_add_link(script))
        start_job(script, trash_orphan);
}

void vm_replica_step_trash_orphans(struct vm_script *script)
{
    static vm_script_step *const steps[] = {vm_replica_step_check_stamp, vm_replica_step_info,
                                            start_orphan, list_entry, NULL};
    if (trash_lists_snapshots(script->owner))
        vm_script_call(script, steps);
}

/* A link that is not accounted for may be in a folder that was renamed during the search. */
bool vm_replica_trash_needs(const struct vm_replica *replica, const char *tag)
{
    const struct vm_trash_links *links = &replica->trash;
    if (trash_lists_snapshots(replica) || (replica->shared && replica->facts.trash_links > 0))
        return !strstr(tag, "temporary");

    for (uint32_t i = 0; i < links->count; i++)
        if (strcmp(tag, vm_replica_tag(&links->all[i].snapshot, false).text) == 0)
            return true;
    return false;
}
