// SPDX-License-Identifier: ISC
#include "vm/host/operations/vm_conversion.h"

#include <inttypes.h>
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "lib/base/assert.h"
#include "lib/base/log.h"
#include "lib/base/step.h"
#include "lib/model/disk.h"
#include "lib/model/disk_layout.h"
#include "lib/model/move_advice.h"
#include "lib/model/vm_fields.h"
#include "lib/os/os_delete.h"
#include "vm/disk/vm_layer.h"
#include "vm/disk/vm_luks_copy.h"
#include "vm/disk/vm_snapshots.h"
#include "vm/guest/vm_legacy.h"
#include "vm/host/damage/vm_base_image.h"
#include "vm/host/damage/vm_check.h"
#include "vm/host/damage/vm_damage.h"
#include "vm/host/instance/vm_instance.h"
#include "vm/host/space/vm_thin.h"
#include "vm/host/state/vm_conversion_files.h"
#include "vm/host/state/vm_file.h"
#include "vm/host/state/vm_keys.h"
#include "vm/host/state/vm_scope.h"
#include "vm/job/vm_script.h"
#include "vm/secret/vm_firewall_tag.h"
#include "vm/secret/vm_layout_tag.h"
#include "vm/secret/vm_seed_crypt.h"

enum { POLL_MS = 100, STALLED_POLLS = 30, MIB = 1 << 20 };

struct vm_conversion {
    struct vm_host *host;
    struct ppn_request_id id;
    struct vm_hold *hold;
    struct vm_conversion_request request;
    const struct vm_conversion_hooks *hooks;
    void *context;
    struct vm_script script;
    struct ppn_instant began;
    struct vm_scope scope; /* for vm_check.h */
    bool decided;
    struct vm_key key, old_key;
    struct ppn_vm_lock lock;
    uint64_t total_bytes;   /* the amount to copy, or to wipe */
    uint64_t used_bytes;    /* the space that the new disk uses */
    uint32_t stalled_polls; /* polls since used_bytes changed */
    struct vm_luks_copy *copy;
    struct vm_wipe wipe;
};

static bool has_old_key(const struct vm_conversion *conversion)
{
    return !ppn_all_zero(conversion->request.old_key_id, PPN_KEY_ID_SIZE);
}

static bool has_new_key(const struct vm_instance *instance,
                        const struct vm_conversion_request *request)
{
    return memcmp(instance->vm.record.config.lock.key_id, request->old_key_id, PPN_KEY_ID_SIZE) !=
           0;
}

/* ---- before it begins ---- */

/* The VM is off during the copy, so it does not need its own reservation. */
static uint64_t spare_bytes(const struct vm_host *host, const struct ppn_request_id *id)
{
    struct ppn_disk_figures figures = vm_host_disk_figures(host, id);

    figures.free_bytes += os_delete_pending_bytes();
    return ppn_disk_allowance(PPN_WORK_ENCRYPTION, figures);
}

/* Estimates the new disk's size. The base image may be compressed, and clusters get larger. */
static uint64_t needed_bytes(const char *directory, const struct vm_image *image)
{
    enum { UNPACKED_TIMES = 4, SLACK_SHARE = 8, TABLES_BYTES = 16 * MIB, BLOCK = 512 };
    struct stat about = {0};
    (void)stat(image->path, &about);
    uint64_t base = (uint64_t)about.st_blocks * BLOCK;
    base *= image->format == IMAGE_QCOW2 ? UNPACKED_TIMES : 1;
    uint64_t used = vm_layer_used_bytes(directory, 0);
    return (base < image->virtual_bytes ? base : image->virtual_bytes) + used +
           (used / SLACK_SHARE) + TABLES_BYTES;
}

static enum ppn_error check_vm(const struct vm_instance *instance, struct vm_image *image,
                               struct ppn_failure *failure)
{
    const struct vm_record *record = instance ? &instance->vm.record : NULL;
    if (!record || record->removing || record->status.state == PPN_VM_TRASHED)
        return ppn_fail_with(failure, PPN_ERROR_CONFLICT, PPN_NEXT(LIST_VMS),
                             "it is damaged or removed; see {next}");

    struct vm_disk_answer answer = vm_disk_ask(instance, VM_USE_ENCRYPTION);
    if (answer.other == VM_USE_CREATION)
        return ppn_fail(failure, PPN_ERROR_BUSY, "it is still being created; try again");
    if (answer.other == VM_USE_ENCRYPTION)
        return ppn_fail(failure, PPN_ERROR_BUSY, "its last encryption is not finished; try again");
    if (answer.verdict != VM_DISK_GO)
        return ppn_fail(failure, PPN_ERROR_BUSY,
                        "its last move is still being cleaned up; try again");

    if (record->status.state == PPN_VM_PAUSED)
        return ppn_fail_with(failure, PPN_ERROR_CONFLICT, PPN_NEXT(SHOW_VM, record->config.name),
                             "its guest is paused, and cannot shut down; see {next}");
    if (vm_legacy_lacks_address(record))
        return ppn_fail_with(
            failure, PPN_ERROR_CONFLICT, PPN_NEXT(RESTART, record->config.name),
            "PPN 0.1.0 created it, and it has no address in the pool yet; first run: {next}");
    if (!vm_host_image(instance->host, record, image))
        return ppn_fail_with(failure, PPN_ERROR_NOT_FOUND, PPN_NEXT(LIST_IMAGES),
                             "its base image is missing; see {next}");
    return PPN_OK;
}

enum ppn_error vm_conversion_check(struct vm_host *host, const struct ppn_request_id *id,
                                   struct vm_conversion_plan *plan, struct ppn_failure *failure)
{
    const struct vm_instance *instance = vm_instance_find(host, id);
    struct keys_pool_public pool;
    struct vm_snapshots list;
    struct vm_image image = {0};
    enum ppn_error error = check_vm(instance, &image, failure);
    if (!error)
        error = vm_check_mark(host, id, failure);
    if (error)
        return error;
    if (!host->hooks.pool_key || !host->hooks.pool_key(host->context, false, &pool))
        return ppn_fail_with(failure, PPN_ERROR_CONFLICT, PPN_NEXT(ENCRYPTION_ON),
                             "the pool has no key for disks yet; run: {next}");
    const struct ppn_vm_config *config = &instance->vm.record.config;
    if (ppn_config_sealed(config) && !host->hooks.pool_key(host->context, true, &pool))
        return ppn_fail_with(failure, PPN_ERROR_CONFLICT, PPN_NEXT(LIST_NODES),
                             "its machine is not sealed; see {next}");
    error = config->demand.encrypted ? vm_keys_need(host, &config->lock, NULL, failure)
                                     : vm_keys_check_machine(host, failure);
    if (error)
        return error;
    if (vm_snapshots_read(instance->directory, &list, failure) == PPN_ERROR_VERSION)
        return PPN_ERROR_VERSION;
    for (uint32_t i = 0; i < list.count; i++)
        if (vm_snapshot_check_fit(&list.all[i], config, failure))
            return PPN_ERROR_CONFLICT;
    *plan = (struct vm_conversion_plan){.snapshots = list.count,
                                        .needed_bytes = needed_bytes(instance->directory, &image),
                                        .free_bytes = spare_bytes(host, &instance->vm.record.id)};
    if (plan->needed_bytes > plan->free_bytes)
        return ppn_fail_with(
            failure, PPN_ERROR_NO_SPACE, PPN_NEXT_MOVE(&instance->vm.record.config),
            "its machine needs about %" PRIu64 " MiB to rewrite the disk, and has %" PRIu64
            " MiB to spare; first move it to a machine with more free space: {next}",
            plan->needed_bytes / MIB, plan->free_bytes / MIB);
    return PPN_OK;
}

/* ---- the renames, which belong to the VM and not to the task ---- */

struct renames {
    struct vm_host *host;
    struct ppn_request_id id;
    char directory[VM_PATH_MAX + 1];
    char *record;
    struct ppn_failure failure;
};

/* The second write of the record overwrites the old one, which has the login secret. */
static void rename_files(void *context)
{
    struct renames *renames = context;
    if (vm_file_write(renames->directory, renames->record, &renames->failure) == PPN_OK)
        (void)!vm_conversion_replace(renames->directory, &renames->failure);
}

static void on_renamed(void *context, bool cancelled)
{
    struct renames *renames = context;
    struct vm_instance *instance = vm_instance_find(renames->host, &renames->id);
    if (renames->failure.code)
        ppn_log(PPN_LOG_ERROR, "vm-encrypt", "cause=\"%s\"", renames->failure.text);
    if (instance)
        instance->files = cancelled || renames->failure.code ? VM_FILES_OLD : VM_FILES_NEW;
    free(renames->record);
    free(renames);
}

/* The writer has one thread, so no write of the record or of tpm.last comes between the renames. */
static void begin_renames(struct vm_instance *instance)
{
    struct renames *renames = calloc(1, sizeof(*renames));
    if (!renames)
        return;
    renames->host = instance->host;
    renames->id = instance->vm.record.id;
    renames->record = vm_file_text(&instance->vm.record);
    memcpy(renames->directory, instance->directory, sizeof(renames->directory));
    if (renames->record &&
        os_worker_submit(instance->host->writer, rename_files, on_renamed, renames) == PPN_OK) {
        instance->files = VM_FILES_REPLACING;
        return;
    }
    free(renames->record);
    free(renames);
}

/* Renames the new files into place. It is called repeatedly until record.encrypting is false. */
static void reconcile(struct vm_instance *instance)
{
    const struct vm_record *record = &instance->vm.record;
    if (!record->encrypting || record->removing || instance->find_tries > 0)
        return;
    if (instance->files == VM_FILES_NEW) {
        instance->files = VM_FILES_OLD; /* for the next conversion */
        vm_damage_replaced(instance);
        vm_instance_read_snapshots(instance);
        vm_instance_event(instance, VM_EVENT_ENCRYPT, NULL);
    } else if (instance->files == VM_FILES_OLD && vm_instance_written(instance)) {
        begin_renames(instance);
    }
}

void vm_conversions_open(struct vm_host *host)
{
    host->reconcile_encryption = reconcile;
}

/* ---- the steps before the decision ---- */

static void announce(struct vm_script *script, const char *step)
{
    const struct vm_conversion *conversion = script->owner;
    conversion->hooks->on_step(conversion->context, step, 0, 0);
}

static void poll_again(struct vm_script *script)
{
    vm_script_again(script);
    vm_script_sleep(script, ppn_ms(POLL_MS));
}

/* Returns NULL after failing the script. */
static struct vm_instance *need_instance(struct vm_script *script)
{
    const struct vm_conversion *conversion = script->owner;
    struct vm_instance *instance = vm_hold_instance(conversion->hold);
    if (!instance)
        vm_script_fail(script, PPN_ERROR_NOT_FOUND, "it is removed or damaged");
    return instance;
}

/* The encrypted disk includes the image's data, and can no longer be repaired from the image. */
static void verify_image(struct vm_script *script)
{
    struct vm_conversion *conversion = script->owner;
    struct ppn_failure failure;
    if (conversion->began.ns == 0)
        conversion->began = os_now(script->loop);

    enum ppn_error error = vm_base_image_require(conversion->host, vm_hold_record(conversion->hold),
                                                 conversion->began, &failure);
    if (error == PPN_ERROR_BUSY)
        poll_again(script);
    else if (error)
        vm_script_abort(script, &failure);
}

static void announce_stopping(struct vm_script *script)
{
    if (need_instance(script))
        announce(script, "stopping");
}

/* A stored record that still says "encrypting" would let a crash activate incomplete files. */
static void stop_guest(struct vm_script *script)
{
    const struct vm_conversion *conversion = script->owner;
    const struct vm_instance *instance = need_instance(script);
    if (!instance)
        return;
    vm_hold_stop(conversion->hold, conversion->request.stop_timeout);
    if (vm_hold_guest(conversion->hold) != VM_HOLD_OFF || !conversion->host->may_start ||
        !vm_instance_written(instance))
        poll_again(script);
}

/* After a power cut the key must come from a helper, which may still be off. */
static void await_old_key(struct vm_script *script)
{
    struct vm_conversion *conversion = script->owner;
    const struct vm_instance *instance = need_instance(script);
    struct ppn_failure failure = {0};
    if (!instance || !has_old_key(conversion))
        return;
    enum ppn_error error = vm_keys_need(conversion->host, &instance->vm.record.config.lock,
                                        &conversion->old_key, &failure);
    if (error == PPN_ERROR_UNSUPPORTED)
        vm_script_abort(script, &failure);
    else if (error)
        poll_again(script);
}

static void on_copy_step(void *context, const char *step, uint32_t state, uint32_t states)
{
    const struct vm_conversion *conversion = context;
    conversion->hooks->on_step(conversion->context, step, state, states);
}

static void on_copied(void *context, const struct ppn_failure *failure)
{
    struct vm_conversion *conversion = context;
    conversion->copy = NULL;
    vm_script_resume(&conversion->script, failure);
}

/* The size of the guest's image according to the settings, in whole sectors. */
static uint64_t guest_bytes(const struct vm_instance *instance)
{
    static const struct ppn_vm_config plain;

    return instance
               ? ppn_vm_file_bytes(&plain, ppn_disks_span_bytes(&instance->vm.record.config.demand))
               : 0;
}

/* Returns no disks if a snapshot may have data between them, as a former recovery point can. */
static struct ppn_disk_layout shared_layout(const struct vm_instance *instance,
                                            const char *directory)
{
    struct vm_snapshots list;
    bool fits = instance && vm_snapshots_read(directory, &list, nullptr) == PPN_OK;

    for (uint32_t i = 0; fits && i < list.count; i++)
        fits = vm_snapshot_check_fit(&list.all[i], &instance->vm.record.config, nullptr) == PPN_OK;
    return fits ? ppn_disks_layout(&instance->vm.record.config.demand) : (struct ppn_disk_layout){};
}

static void begin_copy(struct vm_script *script)
{
    struct vm_conversion *conversion = script->owner;
    const struct vm_instance *instance = vm_hold_instance(conversion->hold);
    char original[OS_PATH_MAX], path[OS_PATH_MAX];
    struct vm_image image = {0};
    struct ppn_failure failure = {0};
    (void)snprintf(original, sizeof(original), "%s/disk.qcow2", script->directory);
    (void)snprintf(path, sizeof(path), "%s/" VM_CONVERSION_NEW "/disk.qcow2", script->directory);
    struct vm_luks_copy_config config = {.loop = script->loop,
                                         .key = &conversion->key,
                                         .directory = script->directory,
                                         .old_key =
                                             has_old_key(conversion) ? &conversion->old_key : NULL,
                                         .original = original,
                                         .path = path,
                                         .base = &image,
                                         .snapshot_max_bytes = guest_bytes(instance),
                                         .layout = shared_layout(instance, script->directory),
                                         .on_step = on_copy_step,
                                         .done = on_copied,
                                         .context = conversion};
    if (check_vm(instance, &image, &failure) ||
        vm_legacy_renew_seed(script->directory, &instance->vm.record, &failure) ||
        vm_keys_make(conversion->host,
                     conversion->request.sealed || ppn_config_sealed(&instance->vm.record.config),
                     &conversion->lock, &conversion->key, &failure) ||
        vm_conversion_open_folders(script->directory, &failure) ||
        vm_luks_copy(&config, &conversion->copy, &failure))
        vm_script_abort(script, &failure);
    else
        conversion->total_bytes = needed_bytes(script->directory, &image);
}

/* Reports progress, and fails before the copy takes space that other guests need. */
static void watch_copy(struct vm_script *script)
{
    struct vm_conversion *conversion = script->owner;
    char folder[OS_PATH_MAX];
    if (!conversion->copy || !need_instance(script))
        return;
    (void)snprintf(folder, sizeof(folder), "%s/" VM_CONVERSION_NEW, script->directory);
    uint64_t used = vm_layer_used_bytes(folder, 0), total = conversion->total_bytes;
    conversion->stalled_polls = used == conversion->used_bytes ? conversion->stalled_polls + 1 : 0;
    conversion->used_bytes = used;
    /* comparing writes nothing, but is not a stall */
    if (conversion->stalled_polls > STALLED_POLLS)
        used = total = 0;
    conversion->hooks->on_progress(conversion->context, used, used < total ? total : used);
    if (spare_bytes(conversion->host, &conversion->id) > 0)
        poll_again(script);
    else
        vm_script_fail(script, PPN_ERROR_NO_SPACE,
                       "its machine does not have enough free space to rewrite the disk; free up "
                       "space there, or move the VM first");
}

static void announce_sealing(struct vm_script *script)
{
    announce(script, "sealing");
}

/* `other` is the scratch folder, `number` whether the VM has a TPM, and `bytes` whether it is encrypted. */
static enum ppn_error encrypt_files(struct vm_work *work)
{
    return vm_conversion_encrypt_files(work->directory, work->other,
                                       work->bytes != 0 ? &work->old_key : NULL, &work->key,
                                       work->number != 0, &work->failure);
}

static void encrypt_other_files(struct vm_script *script)
{
    const struct vm_conversion *conversion = script->owner;
    const struct vm_instance *instance = need_instance(script);
    if (!instance)
        return;
    const char *scratch = vm_keys_folder(conversion->host);
    struct vm_work work = {.run = encrypt_files,
                           .number = instance->vm.record.config.demand.tpm,
                           .bytes = has_old_key(conversion),
                           .key = conversion->key,
                           .old_key = conversion->old_key,
                           .patient = true};
    (void)ppn_text_copy(work.other, sizeof(work.other), scratch ? scratch : "");
    vm_script_work(script, &work);
    sodium_memzero(&work, sizeof(work));
}

static void await_decision(struct vm_script *script)
{
    const struct vm_conversion *conversion = script->owner;
    if (!need_instance(script))
        return;
    vm_script_suspend(script, NULL);
    conversion->hooks->on_ready(conversion->context);
}

/* The key is stored again, since the node drops an unused key during a long copy. */
static void record_decision(struct vm_script *script)
{
    struct vm_conversion *conversion = script->owner;
    struct vm_instance *instance = need_instance(script);
    struct ppn_failure failure = {0};
    if (!instance)
        return;
    struct vm_record encrypted = instance->vm.record;
    if (vm_keys_put(conversion->host, &conversion->lock, &conversion->key, &failure) ||
        (has_old_key(conversion) &&
         vm_layout_tag_check(&encrypted.config, &conversion->old_key, &failure)) ||
        (has_old_key(conversion) &&
         vm_firewall_tag_check(&encrypted, &conversion->old_key, &failure)) ||
        (has_old_key(conversion) && vm_login_decrypt(&instance->vm.record, &conversion->old_key,
                                                     encrypted.login_secret, &failure))) {
        vm_script_abort(script, &failure);
        return;
    }
    encrypted.config.lock = conversion->lock;
    vm_layout_tag_set(&encrypted.config, &conversion->key);
    vm_login_encrypt(&encrypted, &conversion->key);
    vm_keys_mark_lock(conversion->host, &encrypted.config, &conversion->key);
    sodium_memzero(&conversion->key, sizeof(conversion->key));
    sodium_memzero(&conversion->old_key, sizeof(conversion->old_key));
    announce(script, "recording");
    enum ppn_error error = vm_instance_step(
        instance, &(struct vm_event){.kind = VM_EVENT_ENCRYPT, .sealed = &encrypted});
    PPN_ASSERT(error == PPN_OK);
}

/* Does nothing if the record has the new key already, as it may after a crash. */
static void make_new_files(struct vm_script *script)
{
    static vm_script_step *const steps[] = {vm_check_disk,  verify_image,     announce_stopping,
                                            stop_guest,     await_old_key,    begin_copy,
                                            watch_copy,     announce_sealing, encrypt_other_files,
                                            await_decision, record_decision,  NULL};
    const struct vm_conversion *conversion = script->owner;
    if (!conversion->decided)
        vm_script_call(script, steps);
}

/* ---- the steps after the decision, which never fail ---- */

/* Returns NULL if the VM has no files to rename. */
static struct vm_instance *encrypting_instance(const struct vm_conversion *conversion)
{
    struct vm_instance *instance = vm_instance_find(conversion->host, &conversion->id);
    return instance && instance->vm.record.encrypting ? instance : NULL;
}

static void await_record(struct vm_script *script)
{
    const struct vm_instance *instance = encrypting_instance(script->owner);
    if (instance && vm_instance_written(instance))
        announce(script, "replacing");
    else if (instance)
        poll_again(script);
}

static void replace_files(struct vm_script *script)
{
    struct vm_instance *instance = encrypting_instance(script->owner);
    if (!instance)
        return;
    reconcile(instance);
    poll_again(script);
}

static void announce_wiping(struct vm_script *script)
{
    struct vm_conversion *conversion = script->owner;
    char old[OS_PATH_MAX];
    (void)snprintf(old, sizeof(old), "%s/" VM_CONVERSION_OLD, script->directory);
    conversion->total_bytes = vm_layer_used_bytes(old, 0);
    announce(script, "wiping");
    vm_script_sleep(script, ppn_ms(POLL_MS));
}

static enum ppn_error wipe_files(struct vm_work *work)
{
    vm_conversion_wipe(work->directory, work->data);
    return PPN_OK;
}

static void wipe_part(struct vm_script *script)
{
    const struct vm_conversion *conversion = script->owner;
    uint64_t done = conversion->wipe.wiped_bytes, total = conversion->total_bytes;
    conversion->hooks->on_progress(conversion->context, done < total ? done : total, total);
    struct vm_wipe *wipe = malloc(sizeof(*wipe));
    if (!wipe) {
        poll_again(script);
        return;
    }
    *wipe = conversion->wipe;
    vm_script_work(script, &(struct vm_work){.run = wipe_files, .data = wipe, .patient = true});
}

static void repeat_until_wiped(struct vm_script *script)
{
    struct vm_conversion *conversion = script->owner;
    conversion->wipe = *(const struct vm_wipe *)script->data;
    if (!conversion->wipe.done)
        vm_script_go_to(script, wipe_part);
}

/* ---- the conversion ---- */

void vm_conversion_abandon(struct vm_conversion *conversion)
{
    if (!conversion)
        return;
    vm_script_close(&conversion->script);
    vm_luks_copy_cancel(conversion->copy);
    sodium_memzero(conversion, sizeof(*conversion));
    free(conversion);
}

static void finish(void *context, const struct ppn_failure *failure)
{
    struct vm_conversion *conversion = context;
    const struct vm_conversion_hooks *hooks = conversion->hooks;
    const char *directory = vm_hold_directory(conversion->hold);
    void *caller = conversion->context;
    bool wiped = !conversion->wipe.skipped;
    /* Without an instance the record is unreadable and may have the new key: keep the new files. */
    const struct vm_instance *instance = vm_instance_find(conversion->host, &conversion->id);
    bool unchanged = instance && !has_new_key(instance, &conversion->request);
    vm_conversion_abandon(conversion);
    if (unchanged)
        vm_conversion_discard(directory);
    hooks->done(caller, wiped, failure);
}

struct vm_conversion *vm_conversion_begin(struct vm_host *host, const struct ppn_request_id *id,
                                          struct vm_hold *hold,
                                          const struct vm_conversion_request *request,
                                          const struct vm_conversion_hooks *hooks, void *context)
{
    static vm_script_step *const steps[] = {
        make_new_files, await_record,       replace_files, announce_wiping,
        wipe_part,      repeat_until_wiped, NULL};
    const struct vm_instance *instance = vm_instance_find(host, id);
    struct vm_conversion *conversion = malloc(sizeof(*conversion));
    if (!conversion)
        return NULL;
    *conversion = (struct vm_conversion){.host = host,
                                         .id = *id,
                                         .hold = hold,
                                         .request = *request,
                                         .hooks = hooks,
                                         .context = context,
                                         .decided = instance && has_new_key(instance, request)};
    vm_script_init(&conversion->script, host->loop, vm_hold_directory(hold), conversion);
    conversion->script.worker = host->worker;
    conversion->scope = (struct vm_scope){.host = host, .id = *id};
    conversion->script.scope = &conversion->scope;
    vm_script_begin(&conversion->script,
                    &(struct vm_plan){.steps = steps, .done = finish, .context = conversion});
    return conversion;
}

void vm_conversion_decide(struct vm_conversion *conversion)
{
    PPN_ASSERT(!conversion->decided);
    conversion->decided = true;
    vm_script_resume(&conversion->script, NULL);
}

void vm_conversion_cancel(struct vm_conversion *conversion, const struct ppn_failure *failure)
{
    PPN_ASSERT(!conversion->decided && failure->code);
    vm_script_abort(&conversion->script, failure);
}
