// SPDX-License-Identifier: ISC
/* Which snapshots a replica has and gets next, and the files that say so. */

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "lib/os/os_file.h"
#include "lib/os/os_sparse.h"
#include "vm/increment/vm_checksums.h"
#include "vm/replica/vm_replica_snapshots_list.h"

enum { COPY_BYTES = 64 * 1024 };

struct vm_snapshot_ids vm_snapshot_ids_of(const struct vm_snapshots *list)
{
    struct vm_snapshot_ids ids = {0};
    for (uint32_t i = 0; i < list->count; i++)
        if (list->all[i].name[0] && list->all[i].state == VM_SNAPSHOT_READY)
            ids.all[ids.count++] = list->all[i].id;
    return ids;
}

int vm_snapshot_ids_find(const struct vm_snapshot_ids *ids, const struct ppn_request_id *id)
{
    int at = (int)ids->count - 1;
    while (at >= 0 && !ppn_request_id_equal(&ids->all[at], id))
        at--;
    return at;
}

bool vm_snapshot_ids_equal(const struct vm_snapshot_ids *a, const struct vm_snapshot_ids *b)
{
    return a->count == b->count && memcmp(a->all, b->all, a->count * sizeof(a->all[0])) == 0;
}

struct vm_arriving_snapshot vm_arriving_snapshot_next(struct vm_arriving_snapshot arriving,
                                                      const struct vm_snapshot_ids *wanted,
                                                      const struct vm_snapshot_ids *listed)
{
    int at = vm_snapshot_ids_find(wanted, &arriving.id), missing = (int)wanted->count - 1;
    if (at >= 0 && vm_snapshot_ids_find(listed, &arriving.id) < 0)
        return arriving;
    while (missing >= 0 && vm_snapshot_ids_find(listed, &wanted->all[missing]) >= 0)
        missing--;
    struct vm_arriving_snapshot next = {0};
    if (missing >= 0)
        next.id = wanted->all[missing];
    /* An older snapshot has more in common with the one that just arrived than with the current
     * state. */
    if (missing >= 0 && missing < at) {
        next.temporary = arriving.temporary;
        next.origin = arriving.id;
    }
    return next;
}

/* ---- file work ---- */

/* A list that cannot be read counts as empty, so its snapshots arrive again. */
static void read_list(const char *directory, struct vm_snapshots *list)
{
    if (vm_snapshots_read(directory, list, NULL))
        list->count = 0;
}

struct vm_snapshot_ids vm_replica_listed_snapshots(const char *directory)
{
    struct vm_snapshots list;
    read_list(directory, &list);
    return vm_snapshot_ids_of(&list);
}

enum ppn_error vm_replica_work_list_snapshots(struct vm_work *work)
{
    const struct vm_replica_job *job = work->data;
    const struct vm_replica_snapshot_update *update = &job->update;
    struct vm_snapshots old, list = {0};
    read_list(work->directory, &old);
    /* If the source's list was damaged, it has renamed the snapshot that had this name. That
     * snapshot is sent again. */
    struct vm_snapshot *namesake = vm_snapshots_by_name(&old, update->snapshot.name);
    if (namesake && update->has_slice)
        vm_snapshots_drop(&old, namesake);
    for (uint32_t i = 0; i < update->wanted.count; i++) {
        const struct ppn_request_id *id = &update->wanted.all[i];
        const struct vm_snapshot *snapshot = vm_snapshots_by_id(&old, id);
        if (update->has_slice && ppn_request_id_equal(id, &update->snapshot.id))
            snapshot = &update->snapshot;
        if (snapshot && !vm_snapshots_by_name(&list, snapshot->name))
            list.all[list.count++] = *snapshot;
    }
    return vm_snapshots_write(work->directory, &list, &work->failure);
}

enum ppn_error vm_replica_copy_file(struct vm_work *work, const char *source, const char *target)
{
    uint8_t bytes[COPY_BYTES];
    struct os_sparse to = {.fd = -1, .use.work = PPN_WORK_RESYNC};
    int from = -1, number = 0;
    enum ppn_error error =
        os_file_open_beneath(work->directory, source, O_RDONLY, 0, &from, &work->failure);
    if (error)
        return error;
    error = os_file_open_beneath(work->directory, target, O_WRONLY | O_CREAT | O_TRUNC, 0600,
                                 &to.fd, &work->failure);
    uint64_t size = (uint64_t)lseek(from, 0, SEEK_END);
    for (uint64_t at = 0; !error && !number && at < size;
         at = os_sparse_next_data(from, at + COPY_BYTES)) {
        number = os_sparse_read(from, at, bytes, sizeof(bytes));
        if (!number)
            number = os_sparse_write(&to, at, ppn_slice(bytes, sizeof(bytes)));
    }
    if (!error && !number)
        number = os_sparse_finish(&to, size);
    close(from);
    if (error)
        return error;
    close(to.fd);
    return number ? ppn_fail(&work->failure, os_errno(number), "%s: %s", target, strerror(number))
                  : PPN_OK;
}

enum ppn_error vm_replica_work_copy_table(struct vm_work *work)
{
    return vm_replica_copy_file(work, VM_REPLICA_TABLE, VM_REPLICA_SNAPSHOT_TABLE);
}

enum ppn_error vm_replica_work_merge_slice(struct vm_work *work)
{
    const struct vm_replica_job *job = work->data;
    char table[OS_PATH_MAX], list[OS_PATH_MAX];
    if (os_path_join(table, sizeof(table), work->directory, VM_REPLICA_SNAPSHOT_TABLE) ||
        os_path_join(list, sizeof(list), work->directory, VM_REPLICA_NEXT_LIST))
        return PPN_ERROR_TOO_BIG;
    struct vm_checksums_merging merging = {.table = table,
                                           .list = list,
                                           .block_bits = VM_REPLICA_BLOCK_BITS,
                                           .disk_bytes = job->disk_bytes};
    return vm_checksums_merge(&merging, &work->failure);
}

/* A walk over the files of a replica's snapshots. */
struct walk {
    struct vm_work *work;
    const char *to; /* a folder, or NULL */
};

static bool note_result(const struct walk *walk, int result, const char *path)
{
    if (result != 0 && errno != EEXIST)
        (void)os_fail(&walk->work->failure, "%s", path);
    return !walk->work->failure.code;
}

static bool forget_file(void *context, const char *name)
{
    const struct walk *walk = context;
    char from[OS_PATH_MAX], to[OS_PATH_MAX];
    if (strncmp(name, VM_REPLICA_SNAPSHOT_PREFIX, strlen(VM_REPLICA_SNAPSHOT_PREFIX)) != 0 ||
        os_path_join(from, sizeof(from), walk->work->directory, name) ||
        (walk->to && os_path_join(to, sizeof(to), walk->to, name)))
        return true;
    return note_result(walk, walk->to ? rename(from, to) : unlink(from), from);
}

static enum ppn_error each_file(struct vm_work *work, os_directory_fn *each, const char *to)
{
    enum ppn_error error =
        os_directory_each(work->directory, each, &(struct walk){work, to}, &work->failure);
    return error ? error : work->failure.code;
}

enum ppn_error vm_replica_forget_snapshots(struct vm_work *work, const char *aside)
{
    enum ppn_error error = each_file(work, forget_file, aside);
    return error ? error : os_directory_sync(work->directory, &work->failure);
}

static bool share_file(void *context, const char *name)
{
    const struct walk *walk = context;
    struct ppn_request_id id;
    char from[OS_PATH_MAX], to[OS_PATH_MAX];
    if (!vm_snapshots_firmware_id(name, &id) ||
        os_path_join(from, sizeof(from), walk->work->directory, name) ||
        os_path_join(to, sizeof(to), walk->to, name))
        return true;
    return note_result(walk, link(from, to), to);
}

enum ppn_error vm_replica_share_snapshots(struct vm_work *work, const char *to)
{
    struct vm_snapshots list;
    read_list(work->directory, &list);
    if (list.count == 0)
        return PPN_OK;
    list.held_bytes = vm_layer_used_bytes(work->directory, 0);
    enum ppn_error error = each_file(work, share_file, to);
    return error ? error : vm_snapshots_write(to, &list, &work->failure);
}
