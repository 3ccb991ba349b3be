// SPDX-License-Identifier: ISC
#include "vm/migrate/vm_moves.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "lib/base/step.h"
#include "lib/os/os_btrfs.h"
#include "lib/os/os_mounts.h"
#include "vm/arrival/vm_arrival_internal.h"
#include "vm/host/instance/vm_instance.h"
#include "vm/host/state/vm_file.h"
#include "vm/migrate/vm_migrate_internal.h"

enum { THREADS = 2, NAME_BYTES_MAX = 32 };

static bool has_task(const struct vm_host *host, const struct ppn_request_id *id)
{
    return !host->hooks.has_task || host->hooks.has_task(host->context, id);
}

/* Whether a VM is locked for a move that no longer exists: its folder was copied here, or its task
 * is lost. A VM that is off can be unlocked, because each launch checks who owns it. */
static bool locked_without_move(const struct vm_instance *instance)
{
    struct ppn_failure why = {0};
    if (!instance->host->may_start || instance->departing || instance->find_tries > 0 ||
        has_task(instance->host, &instance->vm.record.id))
        return false;
    return instance->vm.process == VM_PROCESS_NONE || vm_instance_may_run(instance, &why);
}

static bool abandoned(const struct vm_instance *instance)
{
    const struct vm_record *record = &instance->vm.record;
    if (record->status.state == PPN_VM_TRASHED || record->removing)
        return false;
    if (record->transit.sealed)
        return locked_without_move(instance);
    return record->transit.merging || (record->transit.overlays > 0 && !instance->departing);
}

/* If the power fails before the new record is written, the ownership record still sends the VM to
 * the trash. */
static void put_into_trash(struct vm_host *host, const struct ppn_request_id *id, const char *from)
{
    struct vm_record record;
    char to[VM_PATH_MAX + 1];
    if (vm_file_read(from, VM_FILE_NAME, &record, NULL) || !ppn_request_id_equal(&record.id, id) ||
        vm_host_choose_slot(host, &record.slot, NULL))
        return;
    record.ownership.standing = PPN_STANDING_SUPERSEDED;
    record.status.state = PPN_VM_TRASHED;
    record.want_running = record.removing = record.transit.sealed = false;
    record.trash_hours = 0;
    ppn_vm_explain(&record.status, PPN_CAUSE(NONE),
                   "it moved away, and no machine confirmed that it has arrived");
    vm_host_directory(host, id, to);
    struct vm_instance *instance = vm_instance_add(host, &record);
    if (!instance)
        return;
    if (rename(from, to) != 0) {
        vm_instance_drop(instance);
        return;
    }
    if (host->nic)
        vm_nic_guest(host->nic, record.slot, &record.status.address,
                     &record.config.demand.firewall);
    vm_instances_sort(host);
    vm_instance_record(instance);
}

static bool has_lost_its_disk(const char *directory)
{
    char path[VM_PATH_MAX + 1];
    struct stat disk;

    vm_move_path(directory, 0, path);
    return lstat(path, &disk) != 0 && errno == ENOENT;
}

/* A folder in outgoing without a task may be the VM's last disk, so it goes into the trash. A power
 * cut can also bring back a folder whose disk has become the replica. */
static bool rescue(void *context, const char *name)
{
    struct vm_host *host = context;
    struct ppn_request_id id;
    char path[VM_PATH_MAX + 1];
    if (ppn_request_id_parse(name, &id) || has_task(host, &id) || vm_instance_find(host, &id) ||
        vm_damaged_find(host, &id) || vm_preparation_find(host, &id) || vm_arrival_find(host, &id))
        return true;
    vm_move_directory(host->moves->outgoing, &id, path);
    if (vm_process_alive(path))
        return true;

    if (has_lost_its_disk(path))
        (void)!vm_move_delete(path, NULL);
    else
        put_into_trash(host, &id, path);
    return true;
}

static void reconcile(struct vm_host *host)
{
    for (uint32_t i = 0; host->off && i < host->expected_count; i++)
        vm_listen_reject_guest(vm_arrival_at(host, i));
    for (uint32_t i = 0; i < host->instance_count; i++)
        if (abandoned(host->instances[i]) && !vm_merge_failure(host->instances[i]))
            vm_merge_want(host->instances[i], NULL);
    (void)!os_directory_each(host->moves->outgoing, rescue, host, NULL);
    for (uint32_t i = 0; i < host->expected_count; i++)
        host->expected[i]->disk_used_bytes =
            vm_layer_used_bytes(vm_arrival_directory(vm_arrival_at(host, i)), 0);
}

static void close_moves(struct vm_host *host)
{
    while (host->expected_count > 0)
        vm_arrival_free(vm_arrival_at(host, 0));
    vm_merges_close(host);
    if (host->mover)
        os_worker_close(host->mover);
    free(host->moves);
    host->moves = NULL;
}

static bool sweep(void *context, const char *name)
{
    char path[OS_PATH_MAX];
    if (strstr(name, VM_GONE_SUFFIX) && !os_path_join(path, sizeof(path), context, name))
        (void)!os_delete(path, NULL);
    return true;
}

/* Creates the folder beside STATE/vms, or inside it if STATE/vms is a separate mount. */
static enum ppn_error make_folder(const struct vm_host *host, const char *name,
                                  char path[static VM_PATH_MAX + 1], struct ppn_failure *failure)
{
    int state = (int)(strrchr(host->root, '/') - host->root);
    int parent = os_mounts_has_own(host->root) ? (int)strlen(host->root) : state;
    int length = snprintf(path, VM_PATH_MAX + 1, "%.*s/%s", parent, host->root, name);
    if (length + PPN_UUID_TEXT + NAME_BYTES_MAX > VM_PATH_MAX)
        return ppn_fail(failure, PPN_ERROR_TOO_BIG, "the path of the state directory is too long");
    enum ppn_error error = os_directory_make(path, 0700, failure);
    os_btrfs_disable_cow(path);
    if (error == PPN_ERROR_NO_SPACE)
        return PPN_OK; /* the node must start on a full disk */
    return error ? error : os_directory_each(path, sweep, path, failure);
}

enum ppn_error vm_moves_open(struct vm_host *host, struct ppn_failure *failure)
{
    host->moves = calloc(1, sizeof(*host->moves));
    if (!host->moves)
        return ppn_fail(failure, PPN_ERROR_NO_MEMORY, "out of memory");
    host->close_moves = close_moves;
    enum ppn_error error = os_worker_open(host->loop, THREADS, &host->mover, failure);
    if (!error)
        error = make_folder(host, "incoming", host->incoming, failure);
    if (!error)
        error = make_folder(host, "outgoing", host->moves->outgoing, failure);
    if (!error && os_file_exists(host->incoming))
        error = vm_arrivals_restore(host, failure);
    if (error)
        return error;
    host->reconcile_moves = reconcile;
    for (uint32_t i = 0; i < host->instance_count; i++)
        if (host->instances[i]->vm.record.transit.merging && abandoned(host->instances[i]))
            vm_merge_want(host->instances[i], NULL);
    return PPN_OK;
}
