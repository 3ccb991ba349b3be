// SPDX-License-Identifier: ISC

#include "vm/replica/vm_replica_recovery.h"
#include "lib/base/log.h"
#include "lib/base/step.h"
#include "lib/model/disk.h"
#include "lib/os/os_clock.h"
#include "lib/os/os_random.h"
#include "vm/replica/vm_replica_files.h"
#include "vm/replica/vm_replica_snapshots.h"
#include "vm/replica/vm_replica_steps.h"

const struct vm_recovery_points *vm_replica_recovery_points(const struct vm_replica *replica)
{
    return &replica->facts.points;
}

const struct vm_record *vm_replica_point_in_trash(const struct vm_replica *replica,
                                                  const struct ppn_request_id *id)
{
    const struct vm_trash_link *link = vm_trash_link_to(&replica->trash, id);
    return link ? vm_host_record(replica->scope.host, &link->entry) : NULL;
}

/* Every update changes the replica's time, so that time identifies its state. */
const struct vm_recovery_point *vm_replica_present_point(const struct vm_replica *replica)
{
    const struct vm_recovery_points *points = &replica->facts.points;
    const struct vm_recovery_point *last =
        points->count > 0 ? &points->all[points->count - 1] : NULL;
    return last && last->data_unix_ms == replica->facts.origin.data_unix_ms ? last : NULL;
}

static void share(struct vm_script *script)
{
    vm_replica_work(script, vm_replica_work_share_recovery_points);
}

vm_script_step *const vm_replica_sharing_recovery_points[] = {share, NULL};

/* ---- creating and removing ---- */

static void note_snapshots(struct vm_script *script)
{
    struct vm_replica *replica = script->owner;
    replica->facts.has_snapshots = vm_replica_needs_snapshots(replica);
}

/* The list is stored before anything is deleted. */
static void prune_and_settle(struct vm_script *script)
{
    static vm_script_step *const steps[] = {vm_replica_step_save, vm_replica_step_prune,
                                            note_snapshots, vm_replica_step_finish, NULL};
    vm_script_call(script, steps);
}

/* After a power cut the clock may be years behind, and the point must not expire when the clock is
 * corrected. */
static void name_and_copy(struct vm_script *script)
{
    struct vm_replica *replica = script->owner;
    int64_t now_ms = os_clock_wall().unix_ms, data_ms = replica->facts.origin.data_unix_ms;
    uint8_t random[10];

    os_random_bytes(random, sizeof(random));
    replica->requests[0].recovery_point =
        ppn_request_id_make(now_ms > data_ms ? now_ms : data_ms, random);
    vm_replica_work(script, vm_replica_work_copy_recovery_files);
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

static void copy_files(struct vm_script *script)
{
    vm_replica_work(script, vm_replica_work_copy_recovery_files);
}

/* The snapshot exists already. If this is interrupted, the state is only in the trash. */
void vm_replica_step_list_seed(struct vm_script *script)
{
    static vm_script_step *const steps[] = {copy_files, list_point, vm_replica_step_save, NULL};
    struct vm_replica *replica = script->owner;
    struct vm_replica_request *request = &replica->requests[0];

    for (uint32_t i = 0; request->increment.is_seed && i < replica->trash.count; i++) {
        if (ppn_request_id_equal(&replica->trash.all[i].entry, &replica->scope.id)) {
            request->recovery_point = replica->trash.all[i].snapshot;
            vm_script_attempt(script, steps);
            return;
        }
    }
}

/* Unlists the expired points that the trash does not keep, and returns whether there were any. */
static bool unlist_expired(struct vm_replica *replica)
{
    struct vm_recovery_points *points = &replica->facts.points;
    struct vm_recovery_points before = *points, valid = *points;
    (void)vm_recovery_points_expire(&valid, os_clock_wall().unix_ms);

    for (uint32_t i = 0; i < before.count; i++) {
        struct vm_recovery_name name = vm_recovery_point_name(&before.all[i].id);
        if (!vm_recovery_points_find(&valid, name.text) &&
            !vm_trash_link_to(&replica->trash, &before.all[i].id))
            vm_recovery_points_remove(points, name.text);
    }
    return points->count < before.count;
}

void vm_replica_step_expire_recovery_points(struct vm_script *script)
{
    struct vm_replica *replica = script->owner;
    if (vm_replica_state(replica) != VM_REPLICA_GOOD || replica->facts.journal != VM_JOURNAL_NONE ||
        replica->shared || vm_replica_is_promoted(replica))
        return;
    if (!unlist_expired(replica) && replica->trash.count == replica->facts.trash_links)
        return;

    vm_replica_step_open_snapshot_journal(script);
    prune_and_settle(script);
}

static void check_removal(struct vm_script *script)
{
    const struct vm_replica *replica = script->owner;
    if (vm_trash_link_to(&replica->trash, &replica->requests[0].recovery_point))
        vm_script_fail_with(script, PPN_ADVISED(PPN_ERROR_CONFLICT, PPN_NEXT(LIST_TRASH),
                                                "this recovery point belongs to a disk in the "
                                                "trash, and is deleted with it; see {next}"));
    else if (vm_replica_may_change(script) && vm_replica_state(replica) != VM_REPLICA_GOOD)
        vm_script_fail(script, PPN_ERROR_CONFLICT,
                       "the replica is damaged; try again once it has been repaired");
}

static void unlist_point(struct vm_script *script)
{
    struct vm_replica *replica = script->owner;
    vm_recovery_points_remove(&replica->facts.points,
                              vm_recovery_point_name(&replica->requests[0].recovery_point).text);
}

vm_script_step *const vm_replica_removing_recovery_point[] = {vm_replica_step_check_stamp,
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
    if (!standalone && !host->hooks.image(host->context, &replica->facts.image_hash, &image))
        return ppn_fail(failure, PPN_ERROR_NOT_FOUND, "the VM's base image is missing");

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
    config.increment_use.work = PPN_WORK_REPAIR;
    config.increment_bytes = ppn_disk_allowance(PPN_WORK_REPAIR, os_space_at(directory)) + 1;
    return vm_checksums_run(&config, checksums, failure);
}
