// SPDX-License-Identifier: ISC
/* The steps of one round. */

#include <fcntl.h>
#include <inttypes.h>
#include <signal.h>
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "lib/base/log.h"
#include "lib/base/name.h"
#include "lib/base/number.h"
#include "lib/model/space.h"
#include "lib/os/os_clock.h"
#include "lib/os/os_delete.h"
#include "lib/os/os_file.h"
#include "lib/os/os_space.h"
#include "vm/disk/vm_pack.h"
#include "vm/guest/vm_agent.h"
#include "vm/host/damage/vm_check.h"
#include "vm/host/instance/vm_instance.h"
#include "vm/host/running/vm_io_limits.h"
#include "vm/host/space/vm_thin.h"
#include "vm/host/state/vm_file.h"
#include "vm/host/state/vm_folder.h"
#include "vm/host/state/vm_shared.h"
#include "vm/increment/vm_checksums.h"
#include "vm/increment/vm_increment_file.h"
#include "vm/increment/vm_increment_session.h"
#include "vm/job/vm_control.h"
#include "vm/qemu/vm_firmware_file.h"
#include "vm/qemu/vm_qmp_linger.h"

/* QEMU's default of 64 would use 64 MiB of the VM's memory limit, and starve the guest's I/O. */
enum { JOB_WORKERS = 4 };
enum { SCRATCH_START_BYTES = 4 * 1024 * 1024 }; /* the free space that a stream needs to begin */

void vm_session_pack_fingerprint(const struct vm_instance *instance,
                                 char mark[static VM_INCREMENT_PACK_FINGERPRINT])
{
    uint8_t hash[VM_INCREMENT_PACK_FINGERPRINT / 2];
    crypto_generichash_state state;
    char *record = vm_file_text(&instance->vm.record);
    (void)crypto_generichash_init(&state, NULL, 0, sizeof(hash));
    if (record)
        (void)crypto_generichash_update(&state, (const uint8_t *)record, strlen(record));
    free(record);
    char path[OS_PATH_MAX];
    struct stat seed = {0};
    if (!os_path_join(path, sizeof(path), instance->directory, "seed.img"))
        (void)stat(path, &seed);
    int64_t seed_stamp[] = {(int64_t)seed.st_ino, seed.st_mtim.tv_sec, seed.st_mtim.tv_nsec};
    (void)crypto_generichash_update(&state, (const uint8_t *)seed_stamp, sizeof(seed_stamp));
    for (enum vm_firmware_state which = 0; which < VM_FIRMWARE_STATES; which++) {
        uint64_t stamp = vm_firmware_state_wanted(which, &instance->vm.record.config.demand)
                             ? vm_firmware_state_stamp(instance->directory, which)
                             : 0;
        (void)crypto_generichash_update(&state, (const uint8_t *)&stamp, sizeof(stamp));
    }
    (void)crypto_generichash_final(&state, hash, sizeof(hash));
    (void)sodium_bin2hex(mark, VM_INCREMENT_PACK_FINGERPRINT, hash, sizeof(hash));
}

static void note_time(struct vm_script *script)
{
    struct vm_increment *increment = &vm_session_of(script)->increment;
    increment->taken = os_clock_boottime();
    increment->taken_wall = os_clock_wall();
}

static json_int_t size_of(const struct vm_script *script, const char *node)
{
    const json_t *image = json_object_get(vm_session_node(script, node), "image");
    return json_integer_value(json_object_get(image, "virtual-size"));
}

static void read_size(struct vm_script *script)
{
    json_int_t bytes = size_of(script, VM_INCREMENT_NODE);
    vm_session_of(script)->base_bytes = (uint64_t)size_of(script, "base");
    vm_session_of(script)->increment.disk_bytes = (uint64_t)bytes;
    if (bytes <= 0 || (uint64_t)bytes > VM_DISK_MAX)
        vm_script_fail(script, PPN_ERROR_IO, "QEMU does not describe the VM's disk");
}

static void find_differences(struct vm_script *script)
{
    static vm_script_step *const steps[] = {vm_session_compare, note_time, vm_block_query_nodes,
                                            NULL};
    if (vm_session_of(script)->request.kind == VM_INCREMENT_DIFFERENCES)
        vm_script_call(script, steps);
}

/* The sync is skipped if the guest has written nothing, so that an idle guest causes no syncs. */
static void sync_if_written(struct vm_script *script)
{
    struct vm_bitmap_key key = vm_session_key(script);
    const json_t *bitmap = vm_bitmap_find(vm_session_node(script, VM_INCREMENT_NODE), &key);
    if (!bitmap || vm_bitmap_bytes(bitmap) > 0)
        vm_sync_layer(script, 0);
}

/* This follows note_time, so that the increment has all that the guest wrote before that time. */
static void flush_inner_image(struct vm_script *script)
{
    static vm_script_step *const steps[] = {sync_if_written, vm_block_flush_disk,
                                            vm_block_query_nodes, NULL};
    if (script->encrypted && !vm_session_of(script)->off)
        vm_script_call(script, steps);
}

static void decide(struct vm_script *script)
{
    struct vm_session *session = script->owner;
    struct vm_increment *increment = &session->increment;
    struct vm_bitmap_key key = vm_session_key(script);
    const json_t *disk = vm_session_node(script, VM_INCREMENT_NODE);
    const json_t *bitmap = session->request.kind == VM_INCREMENT_DIFFERENCES
                               ? vm_bitmap_named(disk, session->names.resync)
                               : vm_bitmap_find(disk, &key);
    if (!bitmap && session->request.kind == VM_INCREMENT_DIFFERENCES) {
        vm_script_fail(script, PPN_ERROR_IO, "QEMU has lost a bitmap");
        return;
    }
    if (!bitmap && session->request.kind == VM_INCREMENT_CHANGES) {
        *increment = (struct vm_increment){.outcome = VM_INCREMENT_UNKNOWN_POINT};
        vm_script_return(script);
        return;
    }
    if (bitmap)
        (void)ppn_text_copy(session->source, sizeof(session->source),
                            json_string_value(json_object_get(bitmap, "name")));
    vm_session_pack_fingerprint(vm_instance_of(script), session->pack_fingerprint);
    (void)snprintf(session->contents, sizeof(session->contents), "%s-%" PRIu64,
                   session->pack_fingerprint, increment->disk_bytes);
    session->data_bytes = vm_bitmap_bytes(bitmap);
    increment->frozen = session->off;
    const char *slash = strrchr(session->source, '/');
    bool same = slash && strcmp(slash + 1, session->contents) == 0;
    if (same && session->data_bytes == 0 && session->request.filled_bytes == 0 &&
        !session->request.new_point) {
        increment->outcome = VM_INCREMENT_UNCHANGED;
        increment->point = session->request.point;
        vm_script_return(script);
    } else if (!vm_session_path(script->directory, session->consumer, VM_INCREMENT_DISK,
                                session->scratch_path)) {
        vm_script_fail(script, PPN_ERROR_TOO_BIG, "the path of the state directory is too long");
    } else if (!same) {
        (void)vm_session_path(script->directory, session->consumer, VM_INCREMENT_PACK,
                              increment->pack_path);
    }
}

/* ---- free disk space ---- */

/* A move is the remedy for a full disk, and its overlays would have to store what the guest writes
 * anyway. */
enum ppn_work vm_increment_replica_work(const struct vm_host *host, const struct ppn_request_id *vm,
                                        bool resync)
{
    const struct vm_instance *instance = vm_instance_find(host, vm);

    if (instance && instance->catching_up)
        return PPN_WORK_EVACUATION;
    return resync ? PPN_WORK_RESYNC : PPN_WORK_REPLICATION;
}

bool vm_increment_lacks_space(const struct vm_host *host)
{
    return ppn_disk_allowance(PPN_WORK_REPLICATION, os_space_at(host->root)) < SCRATCH_START_BYTES;
}

static enum ppn_work work_of(const struct vm_session *session)
{
    if (strcmp(session->consumer, VM_INCREMENT_REPLICA) == 0)
        return vm_increment_replica_work(session->scope.host, &session->scope.id,
                                         session->request.kind == VM_INCREMENT_DIFFERENCES);
    return strcmp(session->consumer, VM_INCREMENT_SCRUB) == 0 ? PPN_WORK_REPAIR : PPN_WORK_BACKUP;
}

static uint64_t lacking_bytes(const struct vm_session *session, uint64_t bytes)
{
    return ppn_disk_shortage(work_of(session), os_space_at(session->script.directory), bytes);
}

static void claim_space(struct vm_script *script)
{
    struct vm_session *session = script->owner;
    uint64_t lacking = lacking_bytes(session, SCRATCH_START_BYTES + session->others_bytes);
    if (lacking == 0)
        session->promised_bytes = SCRATCH_START_BYTES;
    else if (lacking <= os_delete_pending_bytes())
        vm_script_wait(script, "deleted files are still using disk space on the VM's machine");
    else
        vm_script_fail_with(
            script, PPN_ADVISED(PPN_ERROR_NO_SPACE, ppn_space_advice(NULL),
                                "the VM's node needs %" PRIu64 " MiB more free disk space to send "
                                "its changes; free up space there, or move a VM away",
                                (lacking >> 20) + 1));
}

/* A round that a move waits for must not give way, so the guest is paused before the scratch file
 * fills the disk. That happens only where an overlay would get no more space either, and once the
 * file has taken half of what was left. */
static void hold_guest_if_full(struct vm_session *session)
{
    enum { IDLE_BYTES = 1024 * 1024 };
    struct vm_instance *instance = vm_instance_find(session->scope.host, &session->scope.id);
    struct stat file;
    if (!instance || instance->thin.held || session->off || !session->exported ||
        work_of(session) != PPN_WORK_EVACUATION || stat(session->scratch_path, &file) != 0)
        return;

    struct ppn_disk_figures disk = os_space_at(session->script.directory);
    uint64_t copied =
        ppn_minus((uint64_t)file.st_size, vm_increment_empty_bytes(session->increment.disk_bytes));
    if (ppn_disk_allowance(PPN_WORK_GUEST, disk) == 0 &&
        copied > ppn_max(ppn_disk_allowance(PPN_WORK_CLEANUP, disk), IDLE_BYTES))
        vm_thin_hold(instance, &session->script);
}

void vm_session_watch(struct vm_session *session)
{
    const struct ppn_failure full = {.code = PPN_ERROR_NO_SPACE,
                                     .advice = ppn_space_advice(NULL),
                                     .text = "the VM's node needs more free disk space to send its "
                                             "changes; free up space there, or move a VM away"};
    static const struct ppn_failure unread = {.code = PPN_ERROR_TIMEOUT,
                                              .text = "nobody fetched the VM's changes"};
    struct ppn_instant limit = ppn_after(session->idle_since, ppn_seconds(VM_INCREMENT_IDLE_S));
    struct ppn_failure corrupt;
    hold_guest_if_full(session);
    if (session->request.done && vm_check_mark(session->scope.host, &session->scope.id, &corrupt))
        vm_session_stop(session, &corrupt);
    else if (session->promised_bytes > 0 && lacking_bytes(session, 1) > 0)
        vm_session_stop(session, &full);
    else if (session->exported && !session->sender.helper &&
             ppn_due(limit, os_now(session->script.loop)))
        vm_session_stop(session, &unread);
}

static enum ppn_error write_pack(struct vm_work *work)
{
    return vm_pack_write_needed(work->directory, work->other, work->text, &work->failure);
}

static void make_pack(struct vm_script *script)
{
    struct vm_session *session = script->owner;
    if (!session->increment.pack_path[0])
        return;
    /* The record may have changed since `decide`, and the fingerprint must describe exactly this
     * pack. */
    vm_session_pack_fingerprint(vm_instance_of(script), session->pack_fingerprint);
    memcpy(session->contents, session->pack_fingerprint, VM_INCREMENT_PACK_FINGERPRINT - 1);
    struct vm_work work = {.run = write_pack, .text = vm_file_text(vm_record_of(script))};
    vm_session_file(session->consumer, VM_INCREMENT_PACK, work.other);
    if (work.text)
        vm_script_work(script, &work);
    else
        vm_script_fail(script, PPN_ERROR_NO_MEMORY, "out of memory");
}

/* QEMU opens the file by its name, as the user who owns the disk. */
static enum ppn_error give_to_qemu(struct vm_work *work)
{
    char disk[OS_PATH_MAX];
    struct stat about;
    enum ppn_error error = os_path_join(disk, sizeof(disk), work->directory, vm_layer(0).file);
    if (!error && (stat(disk, &about) != 0 || chmod(work->other, 0600) != 0 ||
                   chown(work->other, about.st_uid, about.st_gid) != 0))
        error = os_fail(&work->failure, "%s", work->other);
    return error;
}

static enum ppn_error create_target(struct vm_work *work)
{
    if (os_file_remove(work->other, &work->failure))
        return work->failure.code;

    int fd = open(work->other, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    bool created = fd >= 0 && vm_increment_create(fd, work->bytes);
    os_close(&fd);
    if (!created)
        return os_fail(&work->failure, "%s", work->other);

    os_space_preallocate(work->other, OS_SPACE_PREALLOCATED_BYTES);
    return give_to_qemu(work);
}

static void make_target(struct vm_script *script)
{
    const struct vm_session *session = script->owner;
    struct vm_work work = {.run = create_target, .bytes = session->increment.disk_bytes};
    memcpy(work.other, session->scratch_path, sizeof(work.other));
    vm_script_work(script, &work);
}

/* The scratch file is never used after a crash, so it is never synced, and a small one may never
 * even reach the disk. */
static void open_target(struct vm_script *script)
{
    const struct vm_session *session = script->owner;
    char name[VM_INCREMENT_FILE];
    vm_session_file(session->consumer, VM_INCREMENT_DISK, name);
    vm_block_add(script, json_pack("{s:s, s:s, s:s, s:b, s:{s:b}, s:{s:s, s:s}}", "driver", "qcow2",
                                   "node-name", session->names.target, "backing", VM_INCREMENT_NODE,
                                   "read-only", false, "cache", "no-flush", true, "file", "driver",
                                   "file", "filename", name));
}

/* ---- the guest's file systems ---- */

static void on_frozen(void *context, bool frozen)
{
    struct vm_session *session = context;
    session->increment.frozen = frozen;
    vm_instance_note_freeze(vm_instance_of(&session->script), &session->freeze);
    vm_script_sleep(&session->script, ppn_ms(0));
}

static void on_thawed(void *context, bool stayed_frozen)
{
    struct vm_session *session = context;
    on_frozen(session, session->increment.frozen && stayed_frozen);
}

static void ask_agent(struct vm_script *script)
{
    struct vm_session *session = script->owner;
    const struct vm_instance *instance = vm_instance_of(script);
    struct ppn_failure failure;
    if (!vm_freeze_has_agent(script->result))
        return;
    if (vm_freeze_begin(&session->freeze, script->loop, script->directory,
                        instance != NULL && instance->vm.record.config.demand.windows, on_frozen,
                        session, &failure)) {
        ppn_log(PPN_LOG_WARN, "vm-freeze", "%s", failure.text);
        return;
    }

    vm_io_limits_suspend(vm_instance_of(script), ppn_seconds(VM_AGENT_UNTIL_FROZEN_S));
    vm_script_suspend(script, NULL);
}

static void limit_again(struct vm_script *script)
{
    vm_io_limits_suspend(vm_instance_of(script), ppn_seconds(0));
}

static void freeze(struct vm_script *script)
{
    static vm_script_step *const steps[] = {vm_control_query_ports, ask_agent, limit_again, NULL};
    if (vm_session_of(script)->request.freeze && !vm_session_of(script)->off)
        vm_script_call(script, steps);
}

static void thaw(struct vm_script *script)
{
    struct vm_session *session = script->owner;
    if (!session->freeze.timer.loop)
        return;
    vm_script_suspend(script, NULL);
    vm_freeze_end(&session->freeze, on_thawed);
}

static void start_job(struct vm_script *script)
{
    struct vm_session *session = script->owner;
    struct vm_bitmap_key key = vm_session_key(script);
    uint8_t random[10];
    char name[VM_BITMAP_NAME];
    randombytes_buf(random, sizeof(random));
    session->increment.point = ppn_request_id_make(session->increment.taken_wall.unix_ms, random);
    key.point = &session->increment.point;
    vm_bitmap_name(&key, session->contents, name);
    const char *source = session->source[0] ? session->source : NULL;
    uint32_t granularity =
        vm_bitmap_granularity(session->increment.disk_bytes, session->request.block_bytes);
    json_t *actions = vm_session_table_actions(script, session->table.access.writes);
    /* The job must copy only the blocks that the guest overwrites, and QEMU offers no such job with
     * a bitmap, so ppn-stream later releases the blocks that it does not need. A throttled job is
     * not an alternative: it can miss a request to pause, and QEMU and its guest then hang. */
    vm_block_backup(script, &(struct vm_block_backup){.job = session->names.target,
                                                      .device = VM_INCREMENT_NODE,
                                                      .target = session->names.target,
                                                      .sync = "none",
                                                      .filter = session->names.filter,
                                                      .workers = JOB_WORKERS,
                                                      .below_device = !session->off,
                                                      .next_bitmap = name,
                                                      .granularity = granularity,
                                                      .copied_bitmap = source,
                                                      .copy = VM_INCREMENT_CHANGES_BITMAP,
                                                      .actions = actions});
}

/* From here on the consumer may end up at either point, so the cleanup must keep both bitmaps. */
static void keep_points(struct vm_script *script)
{
    vm_session_of(script)->keeps_points = true;
}

static void begin_closing(struct vm_script *script)
{
    vm_session_of(script)->closing = true;
}

static void take(struct vm_script *script)
{
    static vm_script_step *const steps[] = {read_size,         find_differences,
                                            flush_inner_image, decide,
                                            claim_space,       vm_session_open_table,
                                            make_pack,         make_target,
                                            open_target,       freeze,
                                            start_job,         thaw,
                                            keep_points,       vm_session_export,
                                            begin_closing,     vm_session_commit_round,
                                            vm_session_clean,  NULL};
    vm_script_call(script, steps);
}

static void visit(struct vm_script *script)
{
    vm_script_call(script, vm_session_of(script)->request.visit);
}

static void clean_running(struct vm_script *script)
{
    vm_freeze_forget(&vm_session_of(script)->freeze);
    if (!vm_session_of(script)->off)
        vm_session_clean(script);
}

static void note_tidy(struct vm_script *script)
{
    vm_session_of(script)->tidy = true;
}

/* After a power cut, the key usually arrives within seconds, and allows a deeper check. */
static void await_key(struct vm_script *script)
{
    enum { KEY_TIMEOUT_S = 10 };
    const struct vm *vm = &vm_instance_of(script)->vm;
    struct ppn_instant limit =
        ppn_after(vm_session_of(script)->increment.taken, ppn_seconds(KEY_TIMEOUT_S));

    if (vm->locked && vm->record.want_running && !ppn_due(limit, os_clock_boottime()))
        vm_script_wait(script, NULL);
}

static void check_and_connect(struct vm_script *script)
{
    static vm_script_step *const deep[] = {vm_check_disk,  note_time,          await_key,
                                           vm_check_inner, vm_session_connect, NULL};
    static vm_script_step *const outer[] = {vm_check_disk, vm_session_connect, NULL};
    const struct vm_session *session = script->owner;
    bool reads_whole_disk = session->request.kind != VM_INCREMENT_CHANGES;

    if (scrub_checks_metadata(session->off, reads_whole_disk))
        vm_script_call(script, session->off && reads_whole_disk ? deep : outer);
    else if (session->request.done)
        vm_check_marked(script);
}

void vm_session_begin(struct vm_session *session, struct vm_instance *instance, bool takes,
                      vm_done_fn *done, void *context)
{
    static vm_script_step *const round[] = {check_and_connect,
                                            note_time,
                                            vm_session_clean,
                                            take,
                                            vm_session_settle_table,
                                            vm_session_disconnect,
                                            note_tidy,
                                            NULL};
    static vm_script_step *const visiting[] = {vm_check_marked,
                                               vm_session_connect,
                                               keep_points,
                                               vm_session_clean,
                                               read_size,
                                               visit,
                                               begin_closing,
                                               vm_session_clean,
                                               vm_session_disconnect,
                                               note_tidy,
                                               NULL};
    static vm_script_step *const cleaning[] = {check_and_connect, vm_session_clean,
                                               vm_session_disconnect, note_tidy, NULL};
    static vm_script_step *const undo[] = {clean_running, vm_session_disconnect, note_tidy, NULL};
    vm_scope_init(&session->scope, &session->script, instance->host, &instance->vm.record.id,
                  instance->directory, session);
    session->scope.on_instance = true;
    session->names = vm_session_names(session->slot);
    session->off = instance->vm.process == VM_PROCESS_NONE;
    vm_script_step *const *work = session->request.visit ? visiting : round;
    vm_script_begin(&session->script, &(struct vm_plan){.steps = takes ? work : cleaning,
                                                        .undo = undo,
                                                        .done = done,
                                                        .context = context});
}

void vm_session_stop(struct vm_session *session, const struct ppn_failure *why)
{
    if (!session->closing && !session->script.undoing)
        vm_session_fail(session, why);
}

/* The round may be at any step, even in its cleanup, so QEMU may refuse either command. */
void vm_session_abandon(struct vm_session *session)
{
    struct vm_qmp *qmp = vm_script_qmp(&session->script);
    if (session->off || session->request.visit || !session->scratch_path[0] || !qmp)
        return;

    vm_session_stop_sending(session);
    vm_script_send(&session->script, "block-export-del",
                   json_pack("{s:s, s:s}", "id", session->names.target, "mode", "hard"));
    vm_script_send(&session->script, "job-cancel", json_pack("{s:s}", "id", session->names.target));
    if (!vm_qmp_linger(qmp))
        ppn_log(PPN_LOG_WARN, "round-left", "consumer=%s", session->consumer);
}

void vm_session_close(struct vm_session *session)
{
    vm_checksums_cancel(session->checksums);
    vm_freeze_forget(&session->freeze);
    vm_session_stop_sending(session);
    vm_script_close(&session->script);
    vm_session_close_table(session);
    vm_qmp_close(session->script.qmp);
    if (session->qemu) { /* QEMU stores its bitmaps, and then frees the VM's lock */
        os_child_signal(session->qemu, SIGTERM);
        os_child_abandon(session->qemu);
    }
}
