// SPDX-License-Identifier: ISC

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "lib/base/json.h"
#include "lib/base/number.h"
#include "lib/model/disk_layout.h"
#include "lib/os/os_random.h"
#include "vm/host/control/vm_aside.h"
#include "vm/host/damage/vm_check.h"
#include "vm/host/instance/vm_instance.h"
#include "vm/host/state/vm_file.h"
#include "vm/host/state/vm_folder.h"
#include "vm/job/vm_img_bitmaps.h"
#include "vm/replica/vm_replica_move.h"
#include "vm/replica/vm_replica_seed.h"
#include "vm/replica/vm_replica_steps.h"

struct vm_seeding {
    struct vm_script script; /* runs in the entry's folder */
    struct vm_scope scope;
    struct vm_replicas *replicas;
    char replica_directory[VM_PATH_MAX + 1];
    char disk[OS_PATH_MAX];
    struct ppn_request_id snapshot;
    struct vm_replica_origin origin;
};

/* Whether only the trash uses the entry's disk file, and nobody is restoring a state from it. */
static bool is_unused(const struct vm_instance *old)
{
    char disk[OS_PATH_MAX];
    struct vm_trash_links links;
    uint32_t own_names = vm_trash_link_find(old->directory, NULL) ? 0 : 1;

    vm_trash_disk_path(old->directory, disk);
    vm_trash_links_of(old->host->root, disk, &links);
    for (uint32_t i = 0; i < links.count; i++)
        if (links.all[i].unsharing)
            return false;
    return links.other_names == own_names && !vm_trash_is_unsharing(old->directory);
}

uint64_t vm_replica_seed_bytes(const struct vm_host *host, const struct ppn_request_id *id,
                               const struct ppn_vm_config *config, uint64_t epoch)
{
    const struct vm_instance *instance = vm_instance_find(host, id);
    const struct vm_record *old = instance ? &instance->vm.record : NULL;
    char disk[OS_PATH_MAX];
    struct stat file;
    if (!old || ppn_vm_epoch(&old->ownership) >= epoch || old->encrypting ||
        vm_check_mark(host, id, NULL) != PPN_OK ||
        !ppn_hash_equal(&old->config.demand.image_hash, &config->demand.image_hash) ||
        memcmp(old->config.lock.key_id, config->lock.key_id, PPN_KEY_ID_SIZE) != 0)
        return 0;

    vm_trash_disk_path(instance->directory, disk);
    if (!is_unused(instance) || lstat(disk, &file) != 0)
        return 0;
    return ppn_min((uint64_t)file.st_blocks * 512, ppn_disks_total_bytes(&config->demand));
}

void vm_replica_expect_seed(struct vm_replica *replica, uint64_t bytes)
{
    replica->seed_bytes = bytes;
}

/* ---- the entry's disk ---- */

/* A user may restore or delete the entry between any two steps. */
static bool still_available(struct vm_script *script)
{
    const struct vm_seeding *seeding = script->owner;
    const struct vm_record *old = vm_record_of(script);
    if (old->status.state == PPN_VM_TRASHED && !old->removing &&
        ppn_vm_epoch(&old->ownership) == seeding->origin.epoch && is_unused(vm_instance_of(script)))
        return true;

    vm_script_fail(script, PPN_ERROR_CONFLICT, "the VM's old disk is leaving the trash");
    return false;
}

static void await_trash(struct vm_script *script)
{
    const struct vm_instance *old = vm_instance_of(script);
    if (old->vm.record.status.state != PPN_VM_TRASHED || old->vm.hold[0] ||
        !vm_instance_written(old) || vm_process_alive(old->directory))
        vm_script_wait(script, "the VM's old disk is not in the trash");
}

/* Seeding changes the disk's mtime and may be repeated, so the entry keeps the original one. */
static void date_last_write(struct vm_script *script)
{
    struct vm_seeding *seeding = script->owner;
    struct stat file;
    int64_t unix_ms = 0;

    if (!vm_trash_data_time(script->directory, &seeding->snapshot, &unix_ms) &&
        lstat(seeding->disk, &file) == 0 && file.st_mtim.tv_sec > 0) {
        unix_ms = file.st_mtim.tv_sec * 1000;
        (void)!vm_trash_set_data_time(script->directory, &seeding->snapshot, unix_ms, NULL);
    }
    seeding->origin.data_unix_ms = unix_ms;
}

static void run_img(struct vm_script *script, const char *const *arguments)
{
    const struct vm_seeding *seeding = script->owner;
    struct vm_img_config config = {
        .arguments = arguments,
        .layers = {{.path = seeding->disk, .format = IMAGE_QCOW2, .writable = true}},
        .layer_count = 1};
    if (still_available(script))
        vm_script_img(script, &config, 0);
}

static void drop_bitmaps(struct vm_script *script)
{
    const struct vm_seeding *seeding = script->owner;
    if (still_available(script))
        vm_img_drop_bitmaps(script, seeding->disk, VM_IMG_DROP_ALL,
                            ppn_seconds(VM_SCRIPT_TIMEOUT_S));
}

/* The mappings have passed their check, so this only corrects the counts and flags that a power cut
 * or an interrupted snapshot has left. */
static void repair_counts(struct vm_script *script)
{
    run_img(script, VM_IMG_ARGUMENTS("check", "-q", "-rall", VM_IMG_DISK));
}

static void describe(struct vm_script *script)
{
    run_img(script, VM_IMG_ARGUMENTS("info", "--output=json", VM_IMG_DISK));
}

static void take_snapshot(struct vm_script *script)
{
    const struct vm_seeding *seeding = script->owner;
    struct vm_replica_tag tag = vm_replica_tag(&seeding->snapshot, false);

    vm_replica_log_step_of(&script->scope->id, "seed-snapshot");
    if (!ppn_json_item(json_object_get(script->result, "snapshots"), "name", tag.text))
        run_img(script, VM_IMG_ARGUMENTS("snapshot", "-c", tag.text, VM_IMG_DISK));
}

static void sync_disk(struct vm_script *script)
{
    vm_sync_layer(script, 0);
}

static void rename_disk(struct vm_script *script)
{
    struct vm_seeding *seeding = script->owner;
    struct ppn_failure failure;
    char shared[OS_PATH_MAX];
    if (!still_available(script))
        return;

    vm_replica_log_step_of(&script->scope->id, "seed-rename");
    vm_trash_link_path(script->directory, &seeding->snapshot, shared);
    if (rename(seeding->disk, shared) == 0)
        memcpy(seeding->disk, shared, sizeof(shared));
    else if (os_fail(&failure, "%s", shared))
        vm_script_fail_with(script, &failure);
}

/* A VM may have used the file since it was shared. This and the next step fail if it is corrupt. */
static void drop_new_bitmaps(struct vm_script *script)
{
    const struct vm_seeding *seeding = script->owner;
    if (still_available(script))
        vm_img_drop_bitmaps(script, seeding->disk, VM_IMG_DROP_ALL_IF_SOUND,
                            ppn_seconds(VM_SCRIPT_TIMEOUT_S));
}

static void free_leaks(struct vm_script *script)
{
    run_img(script, VM_IMG_ARGUMENTS("check", "-q", "-rleaks", VM_IMG_DISK));
}

static void revert(struct vm_script *script)
{
    const struct vm_seeding *seeding = script->owner;
    run_img(script, VM_IMG_ARGUMENTS("snapshot", "-a",
                                     vm_replica_tag(&seeding->snapshot, false).text, VM_IMG_DISK));
}

/* Afterwards the entry is shared, and the file's active state equals its snapshot. */
static void share_disk(struct vm_script *script)
{
    static vm_script_step *const first[] = {date_last_write, vm_check_disk, drop_bitmaps,
                                            repair_counts,   describe,      take_snapshot,
                                            sync_disk,       rename_disk,   NULL};
    static vm_script_step *const again[] = {date_last_write, drop_new_bitmaps, free_leaks, revert,
                                            NULL};
    struct vm_seeding *seeding = script->owner;
    const struct vm_record *old = vm_record_of(script);
    struct ppn_request_id unique = vm_aside_id(&old->id, &old->ownership);

    seeding->snapshot = vm_recovery_point_for_trash(&unique);
    vm_trash_disk_path(script->directory, seeding->disk);
    vm_script_call(script,
                   vm_trash_link_find(script->directory, &seeding->snapshot) ? again : first);
}

/* ---- the replica ---- */

/* The rename must be durable before the replica can change the file. */
static enum ppn_error sync_and_pack(struct vm_work *work)
{
    enum ppn_error error = os_directory_sync(work->directory, &work->failure);
    return error ? error : vm_replica_give_pack(work);
}

static void give_pack(struct vm_script *script)
{
    const struct vm_seeding *seeding = script->owner;
    struct vm_record record = *vm_record_of(script);

    record.transit = (struct vm_transit){0};
    struct vm_work work = {.run = sync_and_pack, .text = vm_file_text(&record), .patient = true};
    memcpy(work.other, seeding->replica_directory, sizeof(work.other));
    if (work.text)
        vm_script_work(script, &work);
    else
        vm_script_fail(script, PPN_ERROR_NO_MEMORY, "out of memory");
}

static void link_and_apply(struct vm_script *script)
{
    const struct vm_seeding *seeding = script->owner;
    struct vm_replica *replica = vm_replica_find(seeding->replicas, &script->scope->id);
    struct vm_replica_increment increment = {.kind = VM_REPLICA_APPLY_FULL,
                                             .origin = seeding->origin,
                                             .filled_bytes = IMAGE_VIRTUAL_MAX,
                                             .has_disk = true,
                                             .has_pack = true,
                                             .has_snapshots = true,
                                             .is_seed = true};
    struct ppn_failure failure = PPN_FAILURE(PPN_ERROR_CANCELLED, "the replica was removed");
    if (!still_available(script))
        return;

    vm_replica_log_step_of(&script->scope->id, "seed-link");
    if (!replica || vm_replica_give_disk(seeding->disk, seeding->replica_directory, &failure)) {
        vm_script_fail_with(script, &failure);
        return;
    }

    vm_script_suspend(script, NULL);
    vm_replica_apply(replica, &increment, vm_script_resume, script);
}

struct vm_seeding *vm_replica_seed(struct vm_replica *replica, vm_done_fn *done, void *context)
{
    static vm_script_step *const steps[] = {await_trash, share_disk, give_pack, link_and_apply,
                                            NULL};
    const struct vm_instance *old = vm_instance_find(replica->scope.host, &replica->scope.id);
    struct vm_seeding *seeding = calloc(1, sizeof(*seeding));
    if (!seeding)
        return NULL;

    seeding->replicas = replica->replicas;
    seeding->origin.epoch = ppn_vm_epoch(&old->vm.record.ownership);
    os_random_bytes(&seeding->origin.point, sizeof(seeding->origin.point));
    memcpy(seeding->replica_directory, replica->script.directory, VM_PATH_MAX + 1);

    vm_scope_init(&seeding->scope, &seeding->script, old->host, &replica->scope.id, old->directory,
                  seeding);
    seeding->scope.on_instance = true;
    vm_script_begin(&seeding->script,
                    &(struct vm_plan){.steps = steps, .done = done, .context = context});
    return seeding;
}

void vm_seeding_close(struct vm_seeding *seeding)
{
    if (!seeding)
        return;

    /* A link that was not applied must not receive the next increment. */
    const struct vm_replica *replica = vm_replica_find(seeding->replicas, &seeding->scope.id);
    if (replica)
        vm_replica_discard(replica, VM_REPLICA_INCREMENT);

    vm_replicas_detach(seeding->replicas, &seeding->script);
    vm_script_close(&seeding->script);
    free(seeding);
}
