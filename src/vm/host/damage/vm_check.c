// SPDX-License-Identifier: ISC
#include "vm/host/damage/vm_check.h"

#include <fcntl.h>
#include <inttypes.h>
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "lib/base/log.h"
#include "lib/base/step.h"
#include "lib/image/check/qcow2_check.h"
#include "lib/os/os_clock.h"
#include "lib/os/os_space.h"
#include "vm/core/vm_disk_use.h"
#include "vm/disk/vm_check_protocol.h"
#include "vm/disk/vm_layer.h"
#include "vm/disk/vm_snapshots.h"
#include "vm/host/damage/vm_damage.h"
#include "vm/host/damage/vm_read_errors.h"
#include "vm/host/state/vm_keys.h"
#include "vm/host/state/vm_scope.h"
#include "vm/host/state/vm_shared.h"
#include "vm/job/vm_helper.h"
#include "vm/scrub/table/scrub_table.h"

enum { IMG_CANNOT_CHECK = 1, IMG_CORRUPT = 2 }; /* exit codes of qemu-img check */
enum { SEARCH_LASTS_MS = 24 * 3600 * 1000 };

/* ---- the mark ---- */

enum ppn_error vm_check_mark(const struct vm_host *host, const struct ppn_request_id *id,
                             struct ppn_failure *failure)
{
    const struct vm_instance *instance = vm_instance_find(host, id);
    if (!instance || !vm_damage_of(instance)->metadata)
        return PPN_OK;

    struct ppn_advice advice = PPN_NEXT(STATUS);
    advice.cause = PPN_CAUSE_DISK_CORRUPT;
    return ppn_fail_with(failure, PPN_ERROR_CORRUPT, advice,
                         "the VM's disk is corrupt; for the ways to recover it, see {next}");
}

void vm_mark_corrupt(struct vm_instance *instance, const char *cause)
{
    if (vm_damage_of(instance)->metadata)
        return;

    ppn_log(PPN_LOG_ERROR, "disk-corrupt", "vm=%s cause=\"%s\"", instance->vm.record.config.name,
            cause);
    vm_damage_of(instance)->metadata = true;
    vm_damage_changed(instance);
}

void vm_unmark_corrupt(struct vm_instance *instance)
{
    vm_damage_of(instance)->metadata = false;
    vm_damage_changed(instance);
}

void vm_check_marked(struct vm_script *script)
{
    struct ppn_failure failure;
    if (vm_check_mark(script->scope->host, &script->scope->id, &failure))
        vm_script_fail_with(script, &failure);
}

static struct vm_instance *instance_of(const struct vm_script *script)
{
    return vm_instance_find(script->scope->host, &script->scope->id);
}

static void mark_and_fail(struct vm_script *script, const char *cause)
{
    struct vm_instance *instance = instance_of(script);
    if (instance)
        vm_mark_corrupt(instance, cause);
    vm_check_marked(script);
}

/* ---- running ppn-check and qemu-img ---- */

static const char *disk_path(const struct vm_script *script, char path[static OS_PATH_MAX])
{
    (void)snprintf(path, OS_PATH_MAX, "%s/%s", script->directory, vm_layer(0).file);
    return path;
}

static uint64_t disk_inode(const struct vm_script *script)
{
    char path[OS_PATH_MAX];
    struct stat about;
    return stat(disk_path(script, path), &about) == 0 ? about.st_ino : 0;
}

static void on_answer(void *context, const void *bytes, const struct ppn_failure *failure,
                      const char *)
{
    struct vm_script *script = context;
    struct vm_check_run *run = script->data;
    struct vm_check_answer answer = {0};

    if (bytes)
        memcpy(&answer, bytes, sizeof(answer));
    run->verdict = answer.verdict < QCOW2_VERDICTS ? answer.verdict : QCOW2_UNDECIDED;
    run->offset = answer.offset;
    run->lost_bytes += answer.lost_bytes;

    script->helper = NULL;
    vm_script_resume(script, failure);
}

static void stop_helper(struct vm_script *script)
{
    vm_helper_cancel(script->helper);
    script->helper = NULL;
}

/* The file expires with the blocks that repairs replace (vm/scrub/vm_scrub_replaced.h). It must not
 * take the space that running guests need. */
static enum ppn_error create_kept(const char *directory, bool inner, int *fd, uint64_t *spare_bytes,
                                  struct ppn_failure *failure)
{
    char name[64];

    *spare_bytes = ppn_disk_allowance(PPN_WORK_REPAIR, os_space_at(directory));

    (void)snprintf(name, sizeof(name), SCRUB_FILE_PREFIX "replaced-%s-%" PRId64,
                   inner ? "encrypted" : "metadata", os_clock_wall().unix_ms);
    /* QEMU does not flush the saved data before it overwrites the original. */
    return os_file_open_beneath(directory, name, O_RDWR | O_CREAT | O_EXCL | (inner ? O_DSYNC : 0),
                                0600, fd, failure);
}

static void run_helper(struct vm_script *script, bool salvage)
{
    struct vm_check_run *run = script->data;
    struct vm_check_request request = {VM_CHECK_PROTOCOL, salvage, 0};
    struct os_child_config child = {.input = ppn_slice(&request, sizeof(request)),
                                    .fds = {{-1, VM_CHECK_FD_DISK}, {-1, VM_CHECK_FD_KEPT}},
                                    .fd_count = salvage ? 2 : 1};
    struct vm_helper_config config = {.loop = script->loop,
                                      .name = "ppn-check",
                                      .answer_size = sizeof(struct vm_check_answer),
                                      .done = on_answer,
                                      .context = script};
    struct ppn_failure failure;

    run->inode = disk_inode(script);
    if (os_file_open_beneath(script->directory, vm_layer(0).file, salvage ? O_RDWR : O_RDONLY, 0,
                             &child.fds[0].fd, &failure) ||
        (salvage &&
         create_kept(script->directory, false, &child.fds[1].fd, &request.spare_bytes, &failure)) ||
        vm_helper_run(&config, &child, &script->helper, &failure))
        vm_script_fail_with(script, &failure);
    else
        vm_script_suspend(script, stop_helper);
    os_close(&child.fds[0].fd);
    os_close(&child.fds[1].fd);
}

static void begin_run(struct vm_script *script)
{
    free(script->data);
    script->data = calloc(1, sizeof(struct vm_check_run));
    if (!script->data)
        vm_script_fail(script, PPN_ERROR_NO_MEMORY, "out of memory");
}

/* Fills in the configuration's first layer, which is disk.qcow2. */
static void run_img(struct vm_script *script, struct vm_img_config config, int exit_tolerated)
{
    char path[OS_PATH_MAX];

    config.layers[0].path = disk_path(script, path);
    config.layers[0].format = IMAGE_QCOW2;
    config.layer_count = config.layers[1].path ? 2 : 1;
    vm_script_img(script, &config, exit_tolerated);
}

/* With overlays or during `ppn encrypt`, disk.qcow2 alone is not the volume that the key opens. */
static bool get_key(const struct vm_script *script, struct vm_key *key)
{
    const struct vm_instance *instance = instance_of(script);
    const struct vm_record *record = instance ? &instance->vm.record : NULL;

    return record && record->config.demand.encrypted && vm_record_uses(record) == 0 &&
           vm_keys_have(instance->host, &record->config.lock, key);
}

/* ---- checking ---- */

static void check_tables(struct vm_script *script)
{
    run_helper(script, false);
}

/* A snapshot whose removal is unfinished also leaves tables without a reference. */
static bool snapshots_changing(const struct vm_script *script)
{
    static struct vm_snapshots list;
    return vm_snapshots_read(script->directory, &list, NULL) != PPN_OK || list.unchecked ||
           vm_snapshots_unfinished(&list);
}

static void evaluate_tables(struct vm_script *script)
{
    const struct vm_check_run *run = script->data;
    const char *text = qcow2_verdict_text(run->verdict);
    char cause[PPN_FAILURE_TEXT_MAX];

    if (run->inode != disk_inode(script)) {
        vm_script_go_to(script, check_tables);
    } else if (run->verdict == QCOW2_UNDECIDED) {
        vm_script_fail(script, PPN_ERROR_IO, "the VM's disk cannot be checked: %s", text);
    } else if (run->verdict != QCOW2_SOUND &&
               (run->verdict != QCOW2_LOST_TABLE || !snapshots_changing(script))) {
        (void)snprintf(cause, sizeof(cause), "%s, at byte %" PRIu64 " of disk.qcow2", text,
                       run->offset);
        mark_and_fail(script, cause);
    }
}

void vm_check_disk(struct vm_script *script)
{
    static vm_script_step *const steps[] = {vm_check_marked, begin_run, check_tables,
                                            evaluate_tables, NULL};
    vm_script_call(script, steps);
}

static void check_inside(struct vm_script *script)
{
    struct vm_key key;

    script->exit_code = 0;
    if (get_key(script, &key))
        run_img(script,
                (struct vm_img_config){.arguments = VM_IMG_ARGUMENTS("check", "-q", VM_IMG_CLEAR),
                                       .key = &key},
                VM_IMG_FOUND_LEAKS);
    sodium_memzero(&key, sizeof(key));
}

static void try_check_inside(struct vm_script *script)
{
    static vm_script_step *const steps[] = {check_inside, NULL};
    vm_script_attempt(script, steps);
}

/* A bad sector may be repairable, and marking the disk would prevent that repair. But an invalid
 * offset causes the same error, so the error does count as corruption once a search has found
 * nothing to repair. */
static bool awaits_search(const struct vm_script *script)
{
    struct vm_instance *instance = instance_of(script);
    if (!instance || script->caught.advice.cause != PPN_CAUSE_READ_ERROR)
        return false;

    const struct vm_damage *damage = vm_damage_of(instance);
    if (damage->repaired_unix_ms >= damage->failed_read_unix_ms ||
        llabs(os_clock_wall().unix_ms - damage->failed_read_unix_ms) > SEARCH_LASTS_MS)
        vm_read_error_report(instance->host, &instance->vm.record.id);
    return damage->search || instance->vm.damage.pending_bytes > 0;
}

/* IMG_CANNOT_CHECK is the result of a damaged header, but also of any trouble with running
 * qemu-img. The next steps tell these apart: the header counts as damaged only if the error happens
 * twice, and the outer file can be opened. */
static void evaluate_inside(struct vm_script *script)
{
    if (!script->caught.code)
        vm_script_return(script);
    else if (script->exit_code == IMG_CORRUPT)
        mark_and_fail(script, "the metadata inside the encrypted volume is invalid");
    else if (script->exit_code != IMG_CANNOT_CHECK || script->caught.code != PPN_ERROR_IO ||
             awaits_search(script))
        vm_script_fail_with(script, &script->caught);
}

static void open_outside(struct vm_script *script)
{
    run_img(script,
            (struct vm_img_config){.arguments =
                                       VM_IMG_ARGUMENTS("map", "--max-length=512", VM_IMG_DISK)},
            0);
}

static void mark_unopenable(struct vm_script *script)
{
    mark_and_fail(script, "the encrypted volume cannot be opened");
}

void vm_check_inner(struct vm_script *script)
{
    static vm_script_step *const steps[] = {
        try_check_inside, evaluate_inside, open_outside, try_check_inside,
        evaluate_inside,  mark_unopenable, NULL};
    const struct vm_instance *instance = instance_of(script);

    if (instance && !vm_damage_of(instance)->inner_accepted)
        vm_script_call(script, steps);
}

/* ---- salvaging ---- */

static void await_lock(struct vm_script *script)
{
    if (vm_process_alive(script->directory))
        vm_script_wait(script, "another process is still using the VM's disk");
}

static void salvage_tables(struct vm_script *script)
{
    run_helper(script, true);
}

static void rebuild_refcounts(struct vm_script *script)
{
    struct vm_img_config config = {.arguments =
                                       VM_IMG_ARGUMENTS("check", "-q", "-rall", VM_IMG_DISK),
                                   .layers = {{.writable = true}}};
    run_img(script, config, IMG_CORRUPT);
}

static void require_sound(struct vm_script *script)
{
    const struct vm_check_run *run = script->data;
    if (run->verdict == QCOW2_SOUND)
        return;

    vm_script_fail_with(
        script, PPN_ADVISED(PPN_ERROR_CORRUPT, PPN_NEXT(LIST_BACKUPS),
                            "the VM's disk cannot be repaired, because %s. Start the VM from its "
                            "replica, or restore a backup as a new VM; see {next}",
                            qcow2_verdict_text(run->verdict)));
}

void vm_salvage_metadata(struct vm_script *script)
{
    static vm_script_step *const steps[] = {
        await_lock,        begin_run,    salvage_tables, require_sound,
        rebuild_refcounts, check_tables, require_sound,  NULL};
    vm_script_call(script, steps);
}

/* A filter beneath LUKS copies the ciphertext that the repair overwrites to the file `kept`. */
static void run_inner_repair(struct vm_script *script, const struct vm_key *key, int kept)
{
    json_t *filter =
        json_pack("{s:s, s:{s:s, s:o, s:n}, s:o}", "driver", "copy-before-write", "file", "driver",
                  "qcow2", "file", vm_img_layer_file(0), "backing", "target", vm_img_layer_file(1));
    char *image = vm_img_name(vm_img_clear(filter, VM_IMG_SECRET));
    struct vm_img_config config = {
        .arguments = VM_IMG_ARGUMENTS("check", "-q", "-rall", image),
        .layers = {{.writable = true},
                   {.path = "the replaced metadata", .format = IMAGE_RAW, .fd = kept}},
        .key = key};

    if (image)
        run_img(script, config, IMG_CORRUPT);
    else
        vm_script_fail(script, PPN_ERROR_NO_MEMORY, "out of memory");
    free(image);
}

static void repair_inside(struct vm_script *script)
{
    struct ppn_failure failure;
    struct vm_key key;
    uint64_t spare_bytes = 0;
    int kept = -1;

    script->exit_code = 0;
    if (!get_key(script, &key))
        return;

    enum ppn_error error = create_kept(script->directory, true, &kept, &spare_bytes, &failure);
    if (!error && ftruncate(kept, (off_t)vm_damage_disk_bytes(instance_of(script))) != 0)
        error = os_fail(&failure, "cannot keep the replaced metadata");

    if (error)
        vm_script_fail_with(script, &failure);
    else
        run_inner_repair(script, &key, kept);
    os_close(&kept);
    sodium_memzero(&key, sizeof(key));
}

/* qemu-img leaves malformed entries in place, and they would fail every later check. */
static void accept_inside(struct vm_script *script)
{
    struct vm_instance *instance = instance_of(script);
    if (!instance)
        return;

    vm_damage_of(instance)->inner_accepted = script->exit_code == IMG_CORRUPT;
    vm_damage_changed(instance);
}

void vm_salvage_inner(struct vm_script *script)
{
    static vm_script_step *const steps[] = {await_lock, repair_inside, accept_inside, NULL};
    vm_script_call(script, steps);
}
