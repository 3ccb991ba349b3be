// SPDX-License-Identifier: ISC
/* The files that accompany the snapshot of a recovery point. All of this blocks. */

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/assert.h"
#include "vm/host/state/vm_folder.h"
#include "vm/replica/vm_replica_pack.h"
#include "vm/replica/vm_replica_recovery_files.h"
#include "vm/replica/vm_replica_snapshots_list.h"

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
    enum ppn_error error =
        os_path_join(path, VM_PATH_MAX + 1, directory, file_name(id, suffix).text);
    PPN_ASSERT(!error);
}

enum ppn_error vm_replica_work_keep_old_table(struct vm_work *work)
{
    const struct vm_replica_job *job = work->data;
    char table[VM_PATH_MAX + 1];
    if (!job->facts.checksums_missing &&
        !vm_replica_copy_file(work, VM_REPLICA_OWN_PACK, VM_REPLICA_OLD_PACK) &&
        !vm_replica_copy_file(work, VM_REPLICA_TABLE, VM_REPLICA_OLD_TABLE))
        return PPN_OK;

    enum ppn_error error =
        os_path_join(table, sizeof(table), work->directory, VM_REPLICA_OLD_TABLE);
    return error ? error : os_file_remove(table, &work->failure);
}

enum ppn_error vm_replica_work_copy_recovery_files(struct vm_work *work)
{
    const struct vm_replica_job *job = work->data;
    const struct ppn_request_id *id = &job->recovery_point;
    bool surveyed = job->facts.checksums_given_up;

    enum ppn_error error =
        vm_replica_copy_file(work, surveyed ? VM_REPLICA_OLD_TABLE : VM_REPLICA_TABLE,
                             file_name(id, VM_RECOVERY_TABLE).text);
    if (!error)
        error = vm_replica_copy_file(work, surveyed ? VM_REPLICA_OLD_PACK : VM_REPLICA_OWN_PACK,
                                     file_name(id, VM_RECOVERY_PACK).text);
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
    memcpy(snapshot->data_disks, config->demand.data_disks, sizeof(snapshot->data_disks));
    memcpy(snapshot->data_disk_offsets, config->demand.data_disk_offsets,
           sizeof(snapshot->data_disk_offsets));

    enum ppn_error error = PPN_OK;
    for (enum vm_firmware_state which = 0; !error && which < VM_FIRMWARE_STATES; which++) {
        vm_snapshot_firmware_file(&point->id, which, name);
        error = os_path_join(path, sizeof(path), job->arrival_directory, name);
        if (!error && pack.firmware[which].size > 0)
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

static enum ppn_error add_snapshot(struct vm_work *work, const struct vm_recovery_point *point,
                                   struct vm_snapshots *list)
{
    struct vm_snapshot snapshot = {
        .id = point->id, .state = VM_SNAPSHOT_READY, .created_unix_ms = point->data_unix_ms};
    (void)ppn_text_copy(snapshot.name, sizeof(snapshot.name),
                        vm_recovery_point_name(&snapshot.id).text);
    if (list->count >= VM_SNAPSHOTS_KEPT_MAX || vm_snapshots_by_id(list, &snapshot.id) ||
        vm_snapshots_by_name(list, snapshot.name))
        return PPN_OK;

    enum ppn_error error = unpack_for_snapshot(work, point, &snapshot);
    if (!error)
        insert_by_age(list, &snapshot);
    return error;
}

/* An entry that an older release made may not have the time of its data. */
static struct vm_recovery_point point_in_trash(const struct vm_replica_job *job,
                                               const struct vm_trash_link *link)
{
    struct vm_recovery_point point = {.id = link->snapshot};
    char directory[VM_PATH_MAX + 1];

    vm_move_directory(job->vms_root, &link->entry, directory);
    if (!vm_trash_data_time(directory, &point.id, &point.data_unix_ms))
        (void)ppn_request_id_time(&point.id, &point.data_unix_ms);
    return point;
}

/* If the list is unreadable or full, the VM later finds the points in its disk, as recovered-N. No
 * space is reserved for them, just as none was while they belonged to the replica. */
enum ppn_error vm_replica_work_share_recovery_points(struct vm_work *work)
{
    const struct vm_replica_job *job = work->data;
    const struct vm_recovery_points *points = &job->facts.points;
    struct vm_snapshots list;
    enum ppn_error error = PPN_OK;
    if (points->count + job->trash.count == 0 ||
        vm_snapshots_read(job->arrival_directory, &list, NULL))
        return PPN_OK;

    for (uint32_t i = 0; !error && i < points->count; i++)
        error = add_snapshot(work, &points->all[i], &list);

    for (uint32_t i = 0; !error && i < job->trash.count; i++) {
        struct vm_recovery_point point = point_in_trash(job, &job->trash.all[i]);
        error = add_snapshot(work, &point, &list);
    }
    return error ? error : vm_snapshots_write(job->arrival_directory, &list, &work->failure);
}
