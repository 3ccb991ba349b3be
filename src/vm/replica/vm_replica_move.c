// SPDX-License-Identifier: ISC

#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "lib/os/os_file.h"
#include "vm/disk/vm_pack.h"
#include "vm/host/state/vm_file.h"
#include "vm/host/state/vm_folder.h"
#include "vm/job/vm_img_bitmaps.h"
#include "vm/migrate/vm_departure.h"
#include "vm/replica/vm_replica_files.h"
#include "vm/replica/vm_replica_move.h"
#include "vm/replica/vm_replica_private.h"
#include "vm/replica/vm_replica_snapshots_list.h"

static enum ppn_error link_again(const char *from, const char *to, struct ppn_failure *failure)
{
    enum ppn_error error = os_file_remove(to, failure);
    if (!error && link(from, to) != 0)
        error = os_fail(failure, "%s", to);
    return error;
}

enum ppn_error vm_replica_lend(struct vm_replica *replica, const struct ppn_request_id *point,
                               const struct vm_arrival *arrival, struct ppn_failure *failure)
{
    const struct ppn_vm_config *config = &vm_arrival_record(arrival)->config;
    struct vm_replica_status status = vm_replica_status(replica);
    char disk[VM_PATH_MAX + 1], lent[VM_PATH_MAX + 1];
    if (status.state != VM_REPLICA_GOOD || status.busy || status.promoted || !status.record ||
        !vm_replica_is_settled(replica) ||
        !ppn_all_zero(replica->facts.arriving.id.bytes, PPN_REQUEST_ID_SIZE) ||
        !ppn_request_id_equal(&status.origin.point, point) ||
        !ppn_hash_equal(&status.image_hash, &config->demand.image_hash) ||
        memcmp(status.record->config.lock.key_id, config->lock.key_id, PPN_KEY_ID_SIZE) != 0)
        return ppn_fail(failure, PPN_ERROR_CONFLICT,
                        "the replica has changed in the meantime; try the move again");
    vm_replica_file(replica->script.directory, VM_REPLICA_DISK, disk);
    vm_move_path(vm_arrival_directory(arrival), 0, lent);
    return link_again(disk, lent, failure);
}

/* ---- an old disk becomes a replica ---- */

struct vm_adoption {
    struct vm_script script;     /* runs in the VM's old folder */
    char other[VM_PATH_MAX + 1]; /* the replica's folder */
    struct vm_scope scope;
    struct vm_replicas *replicas;
    struct vm_record record;
    struct vm_replica_origin origin;
    uint32_t committed; /* how many overlays have been committed into disk.qcow2 */
};

static void drop_bitmaps(struct vm_script *script)
{
    char path[VM_PATH_MAX + 1];
    vm_move_path(script->directory, 0, path);
    vm_img_drop_bitmaps(script, path, VM_IMG_DROP_ALL, ppn_seconds(VM_SCRIPT_TIMEOUT_S));
}

/* Commits from the bottom up, so that the data seen through the overlays never changes. */
static void commit_overlays(struct vm_script *script)
{
    struct vm_adoption *adoption = script->owner;
    if (adoption->committed == adoption->record.transit.overlays)
        return;
    vm_script_again(script);
    vm_commit_layer(script, &adoption->record, ++adoption->committed, 0);
}

enum ppn_error vm_replica_give_pack(struct vm_work *work)
{
    const char *old = work->directory, *replica = work->other;
    char from[VM_PATH_MAX + 1], to[VM_PATH_MAX + 1];
    vm_move_path(old, VM_LAYER_PACK, from);
    vm_replica_file(replica, VM_REPLICA_IN_PACK, to);
    enum ppn_error error = vm_pack_write_needed(old, VM_PACK_FILE, work->text, &work->failure);
    if (!error)
        error = link_again(from, to, &work->failure);
    return error ? error : os_file_remove(from, &work->failure);
}

enum ppn_error vm_replica_give_disk(const char *disk, const char *replica,
                                    struct ppn_failure *failure)
{
    char to[VM_PATH_MAX + 1];
    vm_replica_file(replica, VM_REPLICA_IN_DISK, to);
    /* the user of this VM's QEMU may be given to another VM */
    if (lchown(disk, geteuid(), getegid()) != 0)
        return os_fail(failure, "%s", disk);
    return link_again(disk, to, failure);
}

static enum ppn_error give_files(struct vm_work *work)
{
    char disk[VM_PATH_MAX + 1];
    vm_move_path(work->directory, 0, disk);
    enum ppn_error error = vm_replica_give_pack(work);
    return error ? error : vm_replica_give_disk(disk, work->other, &work->failure);
}

static void give(struct vm_script *script)
{
    struct vm_adoption *adoption = script->owner;
    struct vm_record record = adoption->record;
    record.transit = (struct vm_transit){0};
    struct vm_work work = {.run = give_files, .text = vm_file_text(&record)};
    memcpy(work.other, adoption->other, sizeof(work.other));
    if (work.text)
        vm_script_work(script, &work);
    else
        vm_script_fail(script, PPN_ERROR_NO_MEMORY, "out of memory");
}

static void apply(struct vm_script *script)
{
    const struct vm_adoption *adoption = script->owner;
    struct vm_replica *replica = vm_replica_find(adoption->replicas, &script->scope->id);
    struct vm_replica_increment increment = {.kind = VM_REPLICA_APPLY_FULL,
                                             .origin = adoption->origin,
                                             .defers_checksums = true,
                                             .has_disk = true,
                                             .has_pack = true};
    char list[VM_PATH_MAX + 1];
    vm_replica_file(script->directory, VM_SNAPSHOTS_FILE, list);
    increment.has_snapshots = os_file_exists(list);
    if (!replica) {
        vm_script_fail(script, PPN_ERROR_CANCELLED, "the replica was removed");
        return;
    }
    vm_script_suspend(script, NULL);
    vm_replica_apply(replica, &increment, vm_script_resume, script);
}

/* If this fails, the VM's new node sends the snapshots again. */
static enum ppn_error share_snapshots(struct vm_work *work)
{
    (void)!vm_replica_share_snapshots(work, work->other);
    work->failure = (struct ppn_failure){0};
    return PPN_OK;
}

static void give_snapshots(struct vm_script *script)
{
    const struct vm_adoption *adoption = script->owner;
    struct vm_work work = {.run = share_snapshots};
    vm_move_directory(adoption->replicas->root, &script->scope->id, work.other);
    vm_script_work(script, &work);
}

static void remove_if_empty(struct vm_script *script)
{
    const struct vm_adoption *adoption = script->owner;
    struct vm_replica *replica = vm_replica_find(adoption->replicas, &script->scope->id);
    if (replica && replica->known == VM_REPLICA_EMPTY)
        (void)!vm_replica_remove(replica, NULL); /* if this fails, the next start removes it */
}

/* The record was last written before the release, so the disk has all writes before that time. */
static bool read_origin(struct vm_adoption *adoption, const char *directory)
{
    char path[VM_PATH_MAX + 1];
    struct stat about;
    vm_replica_file(directory, VM_FILE_NAME, path);
    if (vm_file_read(directory, VM_FILE_NAME, &adoption->record, NULL) || stat(path, &about) != 0)
        return false;
    adoption->origin.epoch = ppn_vm_epoch(&adoption->record.ownership);
    adoption->origin.data_unix_ms = (int64_t)about.st_mtim.tv_sec * 1000;
    return true;
}

struct vm_adoption *vm_replica_adopt(struct vm_replicas *replicas, const struct ppn_request_id *id,
                                     const struct ppn_node_id *self,
                                     const struct ppn_request_id *point, vm_done_fn *done,
                                     void *context)
{
    static vm_script_step *const steps[] = {drop_bitmaps, commit_overlays, give,
                                            apply,        give_snapshots,  NULL};
    static vm_script_step *const undo[] = {remove_if_empty, NULL};
    struct vm_host *host = replicas->config.host;
    struct vm_replica *replica = vm_replica_find(replicas, id);
    struct vm_adoption *adoption = calloc(1, sizeof(*adoption));
    char directory[VM_PATH_MAX + 1];
    vm_host_outgoing(host, id, directory);
    /* A replica of that epoch or a later one may share the disk, which then must not be written. */
    if (!adoption || !read_origin(adoption, directory) ||
        (replica && (replica->known > VM_REPLICA_GOOD ||
                     replica->facts.origin.epoch >= adoption->origin.epoch)) ||
        vm_replica_open(replicas, id, &adoption->record.config, &replica, NULL)) {
        free(adoption);
        return NULL;
    }
    adoption->replicas = replicas;
    adoption->origin.source = *self;
    adoption->origin.point = *point;
    memcpy(adoption->other, replica->script.directory, sizeof(adoption->other));
    vm_scope_init(&adoption->scope, &adoption->script, host, id, directory, adoption);
    vm_script_begin(
        &adoption->script,
        &(struct vm_plan){.steps = steps, .undo = undo, .done = done, .context = context});
    return adoption;
}

void vm_adoption_close(struct vm_adoption *adoption)
{
    if (!adoption)
        return;
    vm_replicas_detach(adoption->replicas, &adoption->script);
    vm_script_close(&adoption->script);
    free(adoption);
}
