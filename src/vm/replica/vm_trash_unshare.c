// SPDX-License-Identifier: ISC

#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "lib/base/json.h"
#include "lib/base/number.h"
#include "lib/base/step.h"
#include "lib/model/disk.h"
#include "lib/model/space.h"
#include "lib/os/os_delete.h"
#include "vm/host/control/vm_aside.h"
#include "vm/host/damage/vm_damage.h"
#include "vm/host/space/vm_space_watch.h"
#include "vm/host/space/vm_thin.h"
#include "vm/host/state/vm_shared.h"
#include "vm/job/vm_img_bitmaps.h"
#include "vm/replica/vm_replica.h"
#include "vm/replica/vm_replica_files.h"
#include "vm/replica/vm_replica_recovery_files.h"
#include "vm/replica/vm_replica_snapshots_list.h"
#include "vm/replica/vm_replica_steps.h"
#include "vm/replica/vm_trash_unshare.h"

#define TABLE_FILE "unshare.sums"
#define LIST_FILE  "unshare.list"

struct vm_unsharing {
    struct vm_script script; /* runs in the entry's folder */
    struct vm_scope scope;
    char aside[VM_PATH_MAX + 1]; /* where that folder goes if it is set aside in the meantime */
    char disk[OS_PATH_MAX];
    struct ppn_request_id snapshot;
    struct vm_replica_tag tag;
    struct vm_trash_links others; /* the other entries that share the file */
    char node[PPN_NAME_MAX + 1];
    struct vm_image base;
    uint64_t total_bytes, spare_bytes;
    struct vm_checksums *checksums;
    struct vm_checksums_result result;
    struct vm_space_watch watch;
};

static uint64_t used_bytes(const char *path)
{
    struct stat file;
    return lstat(path, &file) == 0 ? (uint64_t)file.st_blocks * 512 : 0;
}

static void run_img(struct vm_script *script, const char *path, const char *const *arguments)
{
    struct vm_img_config config = {
        .arguments = arguments,
        .layers = {{.path = path, .format = IMAGE_QCOW2, .writable = true}},
        .layer_count = 1};
    vm_script_img(script, &config, 0);
}

static const char *disk_of(const struct vm_script *script)
{
    return ((const struct vm_unsharing *)script->owner)->disk;
}

static enum ppn_error sync_and_install(struct vm_work *work, const char *path)
{
    int fd = open(path, O_RDONLY | O_NOFOLLOW | O_CLOEXEC);
    bool placed = fd >= 0 && fsync(fd) == 0 &&
                  rename(path, vm_replica_path_in(work->directory, VM_REPLICA_DISK).text) == 0;
    enum ppn_error error = placed ? PPN_OK : os_fail(&work->failure, "%s", path);

    os_close(&fd);
    return error ? error : os_directory_sync(work->directory, &work->failure);
}

static enum ppn_error read_links(struct vm_work *work)
{
    char disk[OS_PATH_MAX];
    work->data = malloc(sizeof(struct vm_trash_links));
    if (!work->data)
        return PPN_ERROR_NO_MEMORY;

    vm_trash_disk_path(work->directory, disk);
    vm_trash_links_of(work->other, disk, work->data);
    return PPN_OK;
}

static void find_links(struct vm_script *script)
{
    struct vm_work work = {.run = read_links, .patient = true};
    memcpy(work.other, script->scope->host->root, sizeof(work.other));
    vm_script_work(script, &work);
}

/* ---- reverting a file that only the trash uses ---- */

static void free_leaks(struct vm_script *script)
{
    run_img(script, disk_of(script), VM_IMG_ARGUMENTS("check", "-q", "-rleaks", VM_IMG_DISK));
}

static void drop_bitmaps(struct vm_script *script)
{
    vm_img_drop_bitmaps(script, disk_of(script), VM_IMG_DROP_ALL_IF_SOUND,
                        ppn_seconds(VM_SCRIPT_TIMEOUT_S));
}

static void revert(struct vm_script *script)
{
    const struct vm_unsharing *unsharing = script->owner;
    vm_replica_log_step_of(&script->scope->id, "unshare-revert");
    run_img(script, unsharing->disk,
            VM_IMG_ARGUMENTS("snapshot", "-a", unsharing->tag.text, VM_IMG_DISK));
}

static enum ppn_error install_file(struct vm_work *work)
{
    char shared[OS_PATH_MAX];
    vm_trash_disk_path(work->directory, shared);
    return sync_and_install(work, shared);
}

static void take_file(struct vm_script *script)
{
    vm_script_work(script, &(struct vm_work){.run = install_file, .patient = true});
}

static void describe(struct vm_script *script)
{
    run_img(script, vm_replica_path_in(script->directory, VM_REPLICA_DISK).text,
            VM_IMG_ARGUMENTS("info", "--output=json", VM_IMG_DISK));
}

/* As after a promotion, the states of the other entries become snapshots of the VM. */
static void list_others(struct vm_script *script)
{
    const struct vm_unsharing *unsharing = script->owner;
    struct vm_replica_job *job = calloc(1, sizeof(*job));
    if (!job) {
        vm_script_fail(script, PPN_ERROR_NO_MEMORY, "out of memory");
        return;
    }

    job->trash = unsharing->others;
    memcpy(job->vms_root, script->scope->host->root, sizeof(job->vms_root));
    memcpy(job->arrival_directory, script->directory, sizeof(job->arrival_directory));
    vm_script_work(script, &(struct vm_work){.run = vm_replica_work_share_recovery_points,
                                             .data = job,
                                             .patient = true});
}

static bool is_needed(const struct vm_snapshots *list, const struct vm_trash_links *others,
                      const char *tag)
{
    for (uint32_t i = 0; i < list->count; i++)
        if (strcmp(tag, vm_replica_tag(&list->all[i].id, false).text) == 0)
            return true;

    for (const struct vm_trash_link *link = others->all; link < others->all + others->count; link++)
        if (link->lists_snapshots || strcmp(tag, vm_replica_tag(&link->snapshot, false).text) == 0)
            return true;
    return false;
}

/* If this is interrupted or the list is unreadable, the VM later lists the rest as recovered-N. */
static void delete_unlisted(struct vm_script *script)
{
    const struct vm_unsharing *unsharing = script->owner;
    const json_t *found = json_object_get(script->result, "snapshots");
    struct vm_snapshots list;
    if (vm_snapshots_read(script->directory, &list, NULL))
        return;

    for (size_t i = 0; i < json_array_size(found); i++) {
        const char *tag = ppn_json_text(json_array_get(found, i), "name");
        if (is_needed(&list, &unsharing->others, tag))
            continue;

        vm_script_go_to(script, describe);
        run_img(script, vm_replica_path_in(script->directory, VM_REPLICA_DISK).text,
                VM_IMG_ARGUMENTS("snapshot", "-d", tag, VM_IMG_DISK));
        return;
    }
}

/* Whether another entry is being restored, or may be seeding a replica. */
static bool may_write_to_file(const struct vm_host *host, const struct vm_trash_link *link)
{
    const struct vm_replica *replica =
        host->replicas ? vm_replica_find(host->replicas, &link->entry) : NULL;
    return link->unsharing || (replica && replica->known == VM_REPLICA_EMPTY);
}

/* A file that fails its check is not written to, but its snapshot may still be readable. */
static void try_revert(struct vm_script *script)
{
    static vm_script_step *const steps[] = {drop_bitmaps, free_leaks, revert,          take_file,
                                            list_others,  describe,   delete_unlisted, NULL};
    struct vm_unsharing *unsharing = script->owner;
    const struct vm_trash_links *links = script->data;
    if (links->count == 0 || links->other_names > 0)
        return;

    for (const struct vm_trash_link *link = links->all; link < links->all + links->count; link++) {
        if (ppn_request_id_equal(&link->entry, &script->scope->id))
            continue;
        if (may_write_to_file(script->scope->host, link))
            return;
        unsharing->others.all[unsharing->others.count++] = *link;
    }
    vm_script_attempt(script, steps);
}

/* ---- what a user can do if a copy does not fit ---- */

#define LACKS "a separate disk needs %" PRIu64 " MiB more space ({other}). "

static bool has_same_disk(const struct vm_script *script, const char *directory)
{
    return vm_replica_same_file(disk_of(script),
                                vm_replica_path_in(directory, VM_REPLICA_DISK).text);
}

static bool advise_on_vm(const struct vm_script *script, uint64_t mib, struct ppn_failure *failure)
{
    const struct vm_unsharing *unsharing = script->owner;
    const struct vm_host *host = script->scope->host;
    struct vm_snapshots list;

    for (uint32_t i = 0; i < host->instance_count; i++) {
        const struct vm_instance *vm = host->instances[i];
        const char *name = vm->vm.record.config.name;
        if (!has_same_disk(script, vm->directory) || vm_snapshots_read(vm->directory, &list, NULL))
            continue;

        const struct vm_snapshot *snapshot = vm_snapshots_by_id(&list, &unsharing->snapshot);
        if (!snapshot)
            continue;

        (void)ppn_fail_with(
            failure, PPN_ERROR_NO_SPACE,
            PPN_NEXT_OR(PPN_STEP(LIST_SNAPSHOTS, name), ppn_space_advice(unsharing->node).next),
            LACKS "Instead, %srevert %s to the snapshot %s, which you can undo: {next}", mib,
            vm->vm.record.status.state == PPN_VM_TRASHED ? "restore and " : "", name,
            snapshot->name);
        return true;
    }
    return false;
}

static bool advise_on_replica(const struct vm_script *script, uint64_t mib,
                              struct ppn_failure *failure)
{
    const struct vm_unsharing *unsharing = script->owner;
    const struct vm_replicas *replicas = script->scope->host->replicas;
    struct vm_recovery_name point = vm_recovery_point_name(&unsharing->snapshot);

    for (uint32_t i = 0; replicas && i < replicas->count; i++) {
        const struct vm_replica *replica = replicas->all[i];
        if (!has_same_disk(script, replica->script.directory))
            continue;

        bool listed = vm_recovery_points_find(&replica->facts.points, point.text) != NULL;
        (void)ppn_fail_with(
            failure, PPN_ERROR_NO_SPACE,
            PPN_NEXT_OR(PPN_STEP(PROTECT_OFF, replica->facts.name),
                        ppn_space_advice(unsharing->node).next),
            LACKS
            "It needs none if you first turn off the replica that shares this disk ({next})%s%s",
            mib, listed ? ". Or restore the recovery point " : "", listed ? point.text : "");
        return true;
    }
    return false;
}

/* ---- copying the snapshot ---- */

static void check_space(struct vm_script *script)
{
    struct vm_unsharing *unsharing = script->owner;
    struct ppn_failure failure;
    struct ppn_disk_figures figures = vm_host_disk_figures(script->scope->host, NULL);

    unsharing->spare_bytes = ppn_disk_allowance(PPN_WORK_UNTRASH, figures);
    unsharing->total_bytes =
        ppn_min(used_bytes(unsharing->disk), vm_damage_disk_bytes(vm_instance_of(script)));
    if (unsharing->total_bytes < unsharing->spare_bytes)
        return;

    uint64_t mib = ppn_disk_shortage_mib(PPN_WORK_UNTRASH, figures, unsharing->total_bytes + 1);
    if (!advise_on_vm(script, mib, &failure) && !advise_on_replica(script, mib, &failure))
        (void)ppn_fail_with(&failure, PPN_ERROR_NO_SPACE, ppn_space_advice(unsharing->node),
                            "a separate disk needs %" PRIu64 " MiB more space; see {next}", mib);
    vm_script_fail_with(script, &failure);
}

static void on_read(void *context, const struct vm_checksums_result *result,
                    const struct ppn_failure *failure)
{
    struct vm_unsharing *unsharing = context;
    vm_space_watch_stop(&unsharing->watch);
    unsharing->checksums = NULL;
    if (result)
        unsharing->result = *result;
    vm_script_resume(&unsharing->script, failure);
}

/* Runs ppn-sums on the layers of `config`, with the base image below them. */
static void read_layers(struct vm_script *script, struct vm_checksums_config config)
{
    struct vm_unsharing *unsharing = script->owner;
    struct vm_replica_path list = vm_replica_path_in(script->directory, LIST_FILE);
    struct ppn_failure failure;

    if (!vm_standalone(vm_record_of(script)))
        config.layers[config.layer_count++] =
            (struct vm_img_layer){.path = unsharing->base.path, .format = unsharing->base.format};
    config.loop = script->loop;
    config.block_bits = VM_REPLICA_BLOCK_BITS;
    config.list = list.text;
    config.done = on_read;
    config.context = unsharing;

    if (vm_checksums_run(&config, &unsharing->checksums, &failure))
        vm_script_fail_with(script, &failure);
    else
        vm_script_suspend(script, NULL);
}

static void read_base(struct vm_script *script)
{
    struct vm_unsharing *unsharing = script->owner;
    if (!vm_host_image(script->scope->host, vm_record_of(script), &unsharing->base))
        vm_script_fail(script, PPN_ERROR_NOT_FOUND, "the VM's base image is missing");
    else if (!vm_standalone(vm_record_of(script)))
        read_layers(script, (struct vm_checksums_config){0});
}

static enum ppn_error write_table(struct vm_work *work)
{
    struct vm_replica_path table = vm_replica_path_in(work->directory, TABLE_FILE);
    struct vm_replica_path list = vm_replica_path_in(work->directory, LIST_FILE);
    struct vm_checksums_merging merging = {.table = table.text,
                                           .list = list.text,
                                           .block_bits = VM_REPLICA_BLOCK_BITS,
                                           .disk_bytes = work->bytes,
                                           .from_scratch = true};
    return vm_checksums_merge(&merging, &work->failure);
}

static void tabulate_base(struct vm_script *script)
{
    const struct vm_unsharing *unsharing = script->owner;
    struct vm_work work = {
        .run = write_table, .bytes = unsharing->result.disk_bytes, .patient = true};
    if (!vm_standalone(vm_record_of(script)))
        vm_script_work(script, &work);
}

static struct ppn_failure out_of_space(const struct vm_unsharing *unsharing)
{
    return *PPN_ADVISED(PPN_ERROR_NO_SPACE, ppn_space_advice(unsharing->node),
                        "there is not enough space for a separate disk; see {next}");
}

static void on_space_exhausted(void *context)
{
    struct vm_unsharing *unsharing = context;
    if (!unsharing->checksums)
        return;

    struct ppn_failure failure = out_of_space(unsharing);
    vm_checksums_cancel(unsharing->checksums);
    on_read(unsharing, NULL, &failure);
}

/* The blocks in which the snapshot differs from the base image form an overlay on that image. */
static void copy_blocks(struct vm_script *script)
{
    struct vm_unsharing *unsharing = script->owner;
    struct vm_replica_path table = vm_replica_path_in(script->directory, TABLE_FILE);
    struct vm_replica_path copy = vm_replica_path_in(script->directory, VM_TRASH_UNSHARING);

    vm_replica_log_step_of(&script->scope->id, "unshare-copy");
    vm_space_watch_start(&unsharing->watch,
                         (struct vm_space_watch_config){.host = script->scope->host,
                                                        .work = PPN_WORK_UNTRASH,
                                                        .exhausted = on_space_exhausted,
                                                        .context = unsharing});
    read_layers(script, (struct vm_checksums_config){
                            .layers = {{.path = unsharing->disk, .format = IMAGE_QCOW2}},
                            .layer_count = 1,
                            .snapshot = unsharing->tag.text,
                            .table = vm_standalone(vm_record_of(script)) ? NULL : table.text,
                            .increment = copy.text,
                            .increment_bytes = unsharing->spare_bytes,
                            .increment_use = {.work = PPN_WORK_UNTRASH,
                                              .for_vm = true,
                                              .reserved_bytes =
                                                  vm_host_reserved_bytes(script->scope->host)}});
}

static enum ppn_error note_gap(void *ranges, const struct vm_checksums_entry *entry)
{
    uint32_t block = (uint32_t)entry->block;
    if (vm_checksum_is_unreadable(&entry->sum))
        scrub_ranges_set(ranges, (struct scrub_range){block, block + 1, SCRUB_LOST});
    return PPN_OK;
}

static enum ppn_error read_gaps(struct vm_work *work)
{
    work->data = calloc(1, sizeof(struct scrub_ranges));
    if (!work->data)
        return PPN_ERROR_NO_MEMORY;
    return vm_checksums_each(vm_replica_path_in(work->directory, LIST_FILE).text, UINT32_MAX,
                             note_gap, work->data, &work->failure);
}

static void find_gaps(struct vm_script *script)
{
    const struct vm_unsharing *unsharing = script->owner;
    struct ppn_failure failure = out_of_space(unsharing);
    if (unsharing->result.next_block > 0)
        vm_script_fail_with(script, &failure);
    else
        vm_script_work(script, &(struct vm_work){.run = read_gaps, .patient = true});
}

static void record_gaps(struct vm_script *script)
{
    const struct scrub_ranges *gaps = script->data;
    struct scrub_ranges *known = &vm_damage_of(vm_instance_of(script))->ranges;
    if (gaps->count == 0)
        return;

    for (uint32_t i = 0; i < gaps->count; i++)
        scrub_ranges_set(known, gaps->at[i]);
    vm_damage_changed(vm_instance_of(script));

    if (gaps->incomplete || known->incomplete)
        vm_script_fail(script, PPN_ERROR_CORRUPT, "too many parts of the disk are unreadable");
}

static void await_record(struct vm_script *script)
{
    if (!vm_damage_stored(vm_instance_of(script)))
        vm_script_wait(script, "the damage record cannot be written");
}

static void name_base(struct vm_script *script)
{
    const struct vm_image *base = &((const struct vm_unsharing *)script->owner)->base;
    if (!vm_standalone(vm_record_of(script)))
        run_img(script, vm_replica_path_in(script->directory, VM_TRASH_UNSHARING).text,
                VM_IMG_ARGUMENTS("rebase", "-u", "-F", image_format_name(base->format), "-b",
                                 base->path, VM_IMG_DISK));
}

static enum ppn_error install_copy(struct vm_work *work)
{
    struct ppn_request_id snapshot;
    char shared[OS_PATH_MAX];
    enum ppn_error error =
        sync_and_install(work, vm_replica_path_in(work->directory, VM_TRASH_UNSHARING).text);
    if (error || !vm_trash_link_find(work->directory, &snapshot))
        return error;

    vm_trash_link_path(work->directory, &snapshot, shared);
    error = vm_replica_forget_snapshots(work, NULL);
    if (!error)
        error = os_file_remove(shared, &work->failure);
    return error ? error : os_directory_sync(work->directory, &work->failure);
}

static void take_copy(struct vm_script *script)
{
    vm_replica_log_step_of(&script->scope->id, "unshare-place");
    vm_script_work(script, &(struct vm_work){.run = install_copy, .patient = true});
}

static void copy_if_shared(struct vm_script *script)
{
    static vm_script_step *const steps[] = {check_space, read_base,   tabulate_base, copy_blocks,
                                            find_gaps,   record_gaps, await_record,  name_base,
                                            take_copy,   NULL};
    if (vm_trash_link_find(script->directory, NULL))
        vm_script_call(script, steps);
}

/* ---- the job ---- */

static void remove_scratch(const char *directory)
{
    (void)!os_file_remove(vm_replica_path_in(directory, VM_TRASH_UNSHARING).text, NULL);
    (void)!os_file_remove(vm_replica_path_in(directory, TABLE_FILE).text, NULL);
    (void)!os_file_remove(vm_replica_path_in(directory, LIST_FILE).text, NULL);
}

static void begin(struct vm_script *script)
{
    struct vm_unsharing *unsharing = script->owner;
    const struct vm_record *record = vm_record_of(script);
    struct ppn_request_id snapshot, aside = vm_aside_id(&record->id, &record->ownership);
    struct ppn_failure failure;
    int fd = -1;
    if (!vm_trash_link_find(script->directory, &snapshot)) {
        vm_script_return(script);
        return;
    }

    unsharing->snapshot = snapshot;
    unsharing->tag = vm_replica_tag(&snapshot, false);
    vm_trash_link_path(script->directory, &snapshot, unsharing->disk);
    vm_host_directory(script->scope->host, &aside, unsharing->aside);

    /* An interrupted run may have left a partial or a complete copy. */
    remove_scratch(script->directory);
    if (os_file_remove(vm_replica_path_in(script->directory, VM_REPLICA_DISK).text, &failure) ||
        os_file_open_beneath(script->directory, VM_TRASH_UNSHARING, O_WRONLY | O_CREAT, 0600, &fd,
                             &failure))
        vm_script_fail_with(script, &failure);
    os_close(&fd);
}

static void await_space(struct vm_script *script)
{
    if (os_delete_pending_bytes() > 0)
        vm_script_wait(script, NULL);
}

static void recount_snapshots(struct vm_script *script)
{
    vm_instance_read_snapshots(vm_instance_of(script));
}

/* If the VM moves back to this machine, the entry is set aside, and the VM takes its id and folder. */
static bool find_entry(struct vm_script *script)
{
    struct vm_instance *entry = vm_instance_find(script->scope->host, &script->scope->id);
    script->scope->instance = entry;
    if (entry && entry->vm.record.status.state == PPN_VM_TRASHED && !entry->vm.record.removing)
        return true;

    vm_script_abort(script,
                    PPN_ADVISED(PPN_ERROR_NOT_FOUND, PPN_NEXT(LIST_TRASH),
                                "the VM was deleted or got a new ID in the meantime; see {next}"));
    return false;
}

bool vm_trash_is_shared(const struct vm_host *host, const struct ppn_request_id *id)
{
    const struct vm_instance *instance = vm_instance_find(host, id);
    return instance && vm_trash_link_find(instance->directory, NULL);
}

struct vm_unsharing *vm_trash_unshare(struct vm_host *host, const struct ppn_request_id *id,
                                      const char *node, vm_done_fn *done, void *context)
{
    static vm_script_step *const steps[] = {
        begin, await_space, find_links, try_revert, copy_if_shared, recount_snapshots, NULL};
    struct vm_unsharing *unsharing = calloc(1, sizeof(*unsharing));
    if (!unsharing)
        return NULL;

    (void)ppn_text_copy(unsharing->node, sizeof(unsharing->node), node);
    vm_host_directory(host, id, unsharing->aside);
    vm_scope_init(&unsharing->scope, &unsharing->script, host, id, unsharing->aside, unsharing);
    unsharing->script.before_step = find_entry;
    vm_script_begin(&unsharing->script,
                    &(struct vm_plan){.steps = steps, .done = done, .context = context});
    return unsharing;
}

void vm_unsharing_progress(const struct vm_unsharing *unsharing, uint64_t *done_bytes,
                           uint64_t *total_bytes)
{
    *total_bytes = unsharing->total_bytes;
    *done_bytes = ppn_min(
        used_bytes(vm_replica_path_in(unsharing->script.directory, VM_TRASH_UNSHARING).text),
        *total_bytes);
}

void vm_unsharing_close(struct vm_unsharing *unsharing)
{
    if (!unsharing)
        return;

    vm_space_watch_stop(&unsharing->watch);
    vm_checksums_cancel(unsharing->checksums);
    vm_script_close(&unsharing->script);
    remove_scratch(unsharing->script.directory);
    remove_scratch(unsharing->aside);
    free(unsharing);
}
