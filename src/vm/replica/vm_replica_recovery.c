// SPDX-License-Identifier: ISC
#include "vm/replica/vm_replica_recovery.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/disk.h"
#include "base/log.h"
#include "os/os_clock.h"
#include "os/os_random.h"
#include "vm/replica/vm_replica_internal.h"
#include "vm/replica/vm_replica_pack.h"

#define FILE_PREFIX "recovery-"

struct file_name {
    char text[sizeof(struct vm_recovery_name) + sizeof(VM_RECOVERY_TABLE)];
};

static struct file_name file_name(const struct ppn_request_id *id, const char *suffix)
{
    struct file_name name;
    (void)snprintf(name.text, sizeof(name.text), "%s%s", vm_recovery_point_name(id).text, suffix);
    return name;
}

void vm_recovery_point_path(const char *directory, const struct ppn_request_id *id,
                            const char *suffix, char path[static VM_PATH_MAX + 1])
{
    vm_replica_file(directory, file_name(id, suffix).text, path);
}

const struct vm_recovery_points *vm_replica_recovery_points(const struct vm_replica *replica)
{
    return &replica->facts.points;
}

/* ---- file work ---- */

static enum ppn_error copy_files(struct vm_work *work)
{
    const struct ppn_request_id *id = &((const struct vm_replica_job *)work->data)->recovery_point;
    enum ppn_error error =
        vm_replica_copy_file(work, VM_REPLICA_TABLE, file_name(id, VM_RECOVERY_TABLE).text);
    if (!error)
        error =
            vm_replica_copy_file(work, VM_REPLICA_OWN_PACK, file_name(id, VM_RECOVERY_PACK).text);
    return error ? error : os_directory_sync(work->directory, &work->failure);
}

struct sweep {
    struct vm_work *work;
    const char *aside;
};

static bool sweep_file(void *context, const char *name)
{
    const struct sweep *sweep = context;
    const struct vm_replica_job *job = sweep->work->data;
    struct vm_recovery_name point;
    char from[OS_PATH_MAX], to[OS_PATH_MAX];

    (void)ppn_text_copy(point.text, sizeof(point.text), name);
    if (strncmp(name, FILE_PREFIX, strlen(FILE_PREFIX)) != 0 ||
        vm_recovery_points_find(&job->facts.points, point.text) ||
        os_path_join(from, sizeof(from), sweep->work->directory, name))
        return true;

    if (!sweep->aside || os_path_join(to, sizeof(to), sweep->aside, name) || rename(from, to) != 0)
        (void)!os_file_remove(from, NULL);
    return true;
}

void vm_replica_sweep_recovery_files(struct vm_work *work, const char *aside)
{
    (void)!os_directory_each(work->directory, sweep_file, &(struct sweep){work, aside}, NULL);
}

static enum ppn_error sweep_files(struct vm_work *work)
{
    vm_replica_sweep_recovery_files(work, NULL);
    return PPN_OK;
}

/* A point whose pack is damaged still has its disk, so it is listed without the firmware state. */
static enum ppn_error unpack_for_snapshot(struct vm_work *work,
                                          const struct vm_recovery_point *point,
                                          struct vm_snapshot *snapshot)
{
    const struct vm_replica_job *job = work->data;
    char path[VM_PATH_MAX + 1], name[VM_SNAPSHOT_TAG];
    struct vm_replica_pack pack;
    uint8_t *bytes = NULL;
    size_t size = 0;

    vm_recovery_point_path(work->directory, &point->id, VM_RECOVERY_PACK, path);
    if (os_file_read(path, VM_REPLICA_PACK_MAX, &bytes, &size, NULL) ||
        vm_replica_pack_parse(ppn_slice(bytes, size), &job->id, &pack, NULL) ||
        !ppn_hash_equal(&pack.hash, &point->pack_hash))
        memset(&pack, 0, sizeof(pack));

    const struct ppn_vm_config *config = &pack.record.config;
    memcpy(snapshot->vm_name, config->name, sizeof(snapshot->vm_name));
    snapshot->memory_bytes = config->demand.memory_bytes;
    snapshot->disk_bytes = config->demand.disk_bytes;
    snapshot->vcpus = config->demand.vcpus;

    enum ppn_error error = PPN_OK;
    for (enum vm_firmware_state which = 0; !error && which < VM_FIRMWARE_STATES; which++) {
        vm_snapshot_firmware_file(&point->id, which, name);
        vm_replica_file(job->arrival_directory, name, path);
        if (pack.firmware[which].size > 0)
            error = os_file_replace(path, pack.firmware[which], 0600, &work->failure);
    }
    free(bytes);
    return error;
}

static void insert_by_age(struct vm_snapshots *list, const struct vm_snapshot *snapshot)
{
    uint32_t at = list->count++;
    for (; at > 0 && list->all[at - 1].created_unix_ms > snapshot->created_unix_ms; at--)
        list->all[at] = list->all[at - 1];
    list->all[at] = *snapshot;
}

/* If the list is unreadable or full, the VM later finds the points in its disk, as recovered-N. */
enum ppn_error vm_replica_work_share_recovery_points(struct vm_work *work)
{
    const struct vm_replica_job *job = work->data;
    const struct vm_recovery_points *points = &job->facts.points;
    struct vm_snapshots list;
    if (points->count == 0 || vm_snapshots_read(job->arrival_directory, &list, NULL))
        return PPN_OK;

    for (uint32_t i = 0; i < points->count && list.count < VM_SNAPSHOTS_KEPT_MAX; i++) {
        struct vm_snapshot snapshot = {.id = points->all[i].id,
                                       .state = VM_SNAPSHOT_READY,
                                       .created_unix_ms = points->all[i].data_unix_ms};
        (void)ppn_text_copy(snapshot.name, sizeof(snapshot.name),
                            vm_recovery_point_name(&snapshot.id).text);
        if (vm_snapshots_by_id(&list, &snapshot.id) || vm_snapshots_by_name(&list, snapshot.name))
            continue;
        if (unpack_for_snapshot(work, &points->all[i], &snapshot))
            return work->failure.code;
        insert_by_age(&list, &snapshot);
    }

    list.held_bytes = vm_layer_used_bytes(work->directory, 0);
    return vm_snapshots_write(job->arrival_directory, &list, &work->failure);
}

static void share(struct vm_script *script)
{
    vm_replica_work(script, vm_replica_work_share_recovery_points);
}

vm_script_step *const vm_replica_sharing_recovery_points[] = {share, NULL};

/* ---- creating and removing ---- */

static void sweep(struct vm_script *script)
{
    vm_replica_work(script, sweep_files);
}

static void note_snapshots(struct vm_script *script)
{
    struct vm_replica *replica = script->owner;
    replica->facts.has_snapshots = vm_replica_needs_snapshots(replica);
}

/* The list is stored before anything is deleted. */
static void prune_and_settle(struct vm_script *script)
{
    static vm_script_step *const steps[] = {vm_replica_step_save, vm_replica_step_prune,  sweep,
                                            note_snapshots,       vm_replica_step_finish, NULL};
    vm_script_call(script, steps);
}

/* After a power cut the clock may be years behind, and correcting it would expire the point. */
static void name_and_copy(struct vm_script *script)
{
    struct vm_replica *replica = script->owner;
    int64_t now_ms = os_clock_wall().unix_ms, data_ms = replica->facts.origin.data_unix_ms;
    uint8_t random[10];

    os_random_bytes(random, sizeof(random));
    replica->requests[0].recovery_point =
        ppn_request_id_make(now_ms > data_ms ? now_ms : data_ms, random);
    vm_replica_work(script, copy_files);
}

static void take_snapshot(struct vm_script *script)
{
    const struct vm_replica *replica = script->owner;
    vm_replica_img_snapshot(script, "-c",
                            vm_replica_tag(&replica->requests[0].recovery_point, false).text);
}

static void list_point(struct vm_script *script)
{
    struct vm_replica *replica = script->owner;
    struct vm_replica_facts *facts = &replica->facts;
    struct vm_recovery_point point = {replica->requests[0].recovery_point,
                                      facts->origin.data_unix_ms, facts->pack_hash};

    ppn_log(PPN_LOG_INFO, "recovery-point", "vm=%s name=%s", facts->name,
            vm_recovery_point_name(&point.id).text);
    vm_recovery_points_add(&facts->points, &point);
    replica->unsaved = true;
}

void vm_replica_step_create_recovery_point(struct vm_script *script)
{
    static vm_script_step *const steps[] = {vm_replica_step_open_snapshot_journal,
                                            vm_replica_step_save,
                                            name_and_copy,
                                            take_snapshot,
                                            list_point,
                                            prune_and_settle,
                                            NULL};
    vm_script_call(script, steps);
}

void vm_replica_step_expire_recovery_points(struct vm_script *script)
{
    struct vm_replica *replica = script->owner;
    if (vm_replica_state(replica) != VM_REPLICA_GOOD || replica->facts.journal != VM_JOURNAL_NONE ||
        replica->shared || vm_replica_is_promoted(replica) ||
        !vm_recovery_points_expire(&replica->facts.points, os_clock_wall().unix_ms))
        return;

    vm_replica_step_open_snapshot_journal(script);
    prune_and_settle(script);
}

static void check_removal(struct vm_script *script)
{
    if (vm_replica_may_change(script) && vm_replica_state(script->owner) != VM_REPLICA_GOOD)
        vm_script_fail(script, PPN_ERROR_CONFLICT,
                       "the replica is damaged; try again once it has been repaired");
}

static void unlist_point(struct vm_script *script)
{
    struct vm_replica *replica = script->owner;
    vm_recovery_points_remove(&replica->facts.points,
                              vm_recovery_point_name(&replica->requests[0].recovery_point).text);
}

vm_script_step *const vm_replica_removing_recovery_point[] = {vm_replica_step_look,
                                                              check_removal,
                                                              vm_replica_step_finish,
                                                              vm_replica_step_open_snapshot_journal,
                                                              unlist_point,
                                                              prune_and_settle,
                                                              NULL};

/* ---- reading ---- */

enum ppn_error vm_replica_extract(const struct vm_replica *replica, const struct ppn_request_id *id,
                                  struct vm_checksums_config config,
                                  struct vm_checksums **checksums, struct ppn_failure *failure)
{
    const struct vm_host *host = replica->scope.host;
    const char *directory = replica->script.directory;
    bool standalone = ppn_hash_is_zero(&replica->facts.image_hash);
    struct vm_image image = {0};
    struct os_space space;
    if (!standalone && !host->hooks.image(host->context, &replica->facts.image_hash, &image))
        return ppn_fail(failure, PPN_ERROR_NOT_FOUND, "the VM's base image is missing");
    if (os_file_space(directory, &space, failure))
        return failure->code;

    char disk[VM_PATH_MAX + 1], table[VM_PATH_MAX + 1];
    struct vm_replica_tag tag = vm_replica_tag(id, false);
    vm_replica_file(directory, VM_REPLICA_DISK, disk);
    vm_recovery_point_path(directory, id, VM_RECOVERY_TABLE, table);

    config.loop = host->loop;
    config.layers[0] = (struct vm_img_layer){.path = disk, .format = IMAGE_QCOW2};
    config.layers[1] = (struct vm_img_layer){.path = image.path, .format = image.format};
    config.layer_count = standalone ? 1 : 2;
    config.snapshot = tag.text;
    config.block_bits = VM_REPLICA_BLOCK_BITS;
    config.table = table;
    config.extract = true;
    config.direct = true;
    /* The points themselves may have filled the disk, so half of the reserve may be borrowed. */
    config.increment_bytes =
        (ppn_disk_spare(space.total_bytes, space.free_bytes) + space.free_bytes) / 2 + 1;
    return vm_checksums_run(&config, checksums, failure);
}
