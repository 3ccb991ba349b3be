// SPDX-License-Identifier: ISC
/* The source's side of a live move.
 *
 * The mirror runs in the background, so no write of the guest waits for the target. QEMU, and thus
 * the guest, waits for the target at only two moments: during the NBD handshake, and during the
 * switch. A watchdog ends both waits by shutting the connections down, which needs no answer from
 * QEMU. An encrypted disk is sent in passes instead of a mirror (vm_pass.c).
 *
 * A guest that is paused on a full disk is sent in the same way. Its failed writes are part of the
 * state of its disk device, so the target's QEMU repeats them when it resumes the guest. */

#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "lib/base/json.h"
#include "lib/os/os_file.h"
#include "vm/migrate/vm_migrate_internal.h"
#include "vm/migrate/vm_steps.h"
#include "vm/qemu/vm_output.h"

enum {
    WATCH_MS = 100,
    POLL_MS = 250,
    /* the data in flight, which is the most that the switch waits for */
    MIRROR_BUFFER_BYTES = 2 * 1024 * 1024
};
#define NO_BANDWIDTH_LIMIT ((json_int_t)1 << 40)

void vm_send_cut(struct vm_departure *departure)
{
    struct vm_sending *sending = &departure->sending;
    if (sending->watchdog.loop)
        os_timer_stop(&sending->watchdog);
    vm_qmp_cancel(&sending->events);
    vm_relay_close(sending->relay);
    sending->relay = NULL;
    if (sending->memory_fd >= 0)
        (void)shutdown(sending->memory_fd, SHUT_RDWR);
    os_close(&sending->memory_fd);
    os_close(&sending->disk_fd);
}

/* ---- undoing ---- */

static void cut(struct vm_script *script)
{
    vm_send_cut(script->owner);
}

static void cancel_migration(struct vm_script *script)
{
    vm_script_try(script, "migrate_cancel", NULL);
}

static void ask_migration(struct vm_script *script)
{
    vm_script_command(script, "query-migrate", NULL);
}

static bool migration_ended(const struct vm_script *script)
{
    return !json_object_get(script->result, "status") || vm_status_is(script, "none") ||
           vm_status_is(script, "failed") || vm_status_is(script, "cancelled") ||
           vm_status_is(script, "completed");
}

/* If a migration is cancelled after QEMU has stopped the guest, but before the pre-switchover
 * state, the migration thread does not wake up. Without this command the guest would stay paused
 * forever. */
static void wake_migration(struct vm_script *script)
{
    if (migration_ended(script))
        vm_script_return(script);
    else
        vm_script_try(script, "migrate-continue", json_pack("{s:s}", "state", "cancelling"));
}

static void ask_again(struct vm_script *script)
{
    vm_script_go_to(script, ask_migration);
    vm_script_sleep(script, ppn_ms(VM_SCRIPT_POLL_MS));
}

static void await_no_migration(struct vm_script *script)
{
    static vm_script_step *const steps[] = {ask_migration, wake_migration, ask_again, NULL};
    vm_script_call(script, steps);
}

static void abort_mirror(struct vm_script *script)
{
    vm_block_try_abort(script, VM_MIRROR_JOB);
}

static void await_no_mirror(struct vm_script *script)
{
    vm_script_job_gone(script, VM_MIRROR_JOB);
}

static void close_peer(struct vm_script *script)
{
    vm_block_try_delete(script, VM_PEER_NODE);
}

void vm_send_undo(struct vm_script *script)
{
    static vm_script_step *const steps[] = {cancel_migration,   abort_mirror,  await_no_mirror,
                                            await_no_migration, vm_step_go_on, close_peer,
                                            vm_pass_close,      NULL};
    if (vm_has_process(script))
        vm_script_call(script, steps);
}

static void unlock_vm(struct vm_script *script)
{
    struct vm_transit transit = vm_transit_of(script);
    transit.sealed = false;
    vm_transit_set(vm_instance_of(script), transit);
}

void vm_step_resume(struct vm_script *script)
{
    static vm_script_step *const steps[] = {vm_step_settle, vm_send_undo, unlock_vm,
                                            vm_step_written, NULL};
    if (vm_transit_of(script).sealed)
        vm_script_call(script, steps);
}

/* ---- watching ---- */

static bool passed(struct ppn_instant since, int64_t ms, struct ppn_instant now)
{
    return since.ns != PPN_NEVER.ns && ppn_due(ppn_after(since, ppn_ms(ms)), now);
}

/* Whether the mirror has stalled. vm_pass.c monitors the passes of an encrypted disk. */
static bool disk_stalled(struct vm_script *script, struct ppn_instant now)
{
    struct vm_sending *sending = vm_sending_of(script);
    return !sending->memory && sending->passes == 0 && sending->disk_sent < sending->disk_total &&
           vm_disk_stalled(&sending->disk_backlog, now, sending->disk_total - sending->disk_sent);
}

static void on_watchdog(void *context)
{
    struct vm_script *script = context;
    struct vm_sending *sending = vm_sending_of(script);
    struct ppn_instant now = os_now(script->loop);
    uint64_t bytes = sending->memory ? sending->memory_sent : vm_relay_bytes(sending->relay);
    if (sending->memory && sending->passes > 0) /* memory is not polled during a pass */
        bytes += vm_relay_bytes(sending->relay);
    if (bytes != sending->seen_bytes)
        sending->moved = now;
    sending->seen_bytes = bytes;
    if (passed(sending->stopped, VM_SWITCH_MS, now))
        vm_script_fail(script, PPN_ERROR_TIMEOUT, "the switch to the target took too long");
    else if (passed(sending->blocked, VM_SWITCH_MS, now) ||
             (sending->stopped.ns == PPN_NEVER.ns && passed(sending->moved, VM_SILENCE_MS, now)))
        vm_script_fail(script, PPN_ERROR_UNREACHABLE, "the target's QEMU does not answer");
    else if (sending->stopped.ns == PPN_NEVER.ns &&
             (ppn_due(sending->end, now) || disk_stalled(script, now)))
        vm_send_give_up(script, sending);
    else
        os_timer_after(&sending->watchdog, ppn_ms(WATCH_MS));
}

/* Events only shorten the wait. Decisions are based on the answers to query-migrate. */
static void on_event(void *context, const char *name, json_t *data)
{
    struct vm_script *script = context;
    struct vm_sending *sending = vm_sending_of(script);
    if (!name)
        return;

    /* A guest that a failed write has paused is sent as it is, so that pause has no time limit. */
    if (strcmp(name, "BLOCK_IO_ERROR") == 0 && ppn_json_is(data, "action", "stop"))
        sending->write_failed = true;
    if (strcmp(name, "STOP") == 0 && !sending->write_failed && sending->stopped.ns == PPN_NEVER.ns)
        sending->stopped = os_now(script->loop);
    if (strcmp(name, "MIGRATION") != 0)
        return;
    sending->news = true;
    if (sending->asleep)
        vm_script_sleep(script, ppn_ms(0));
}

/* ---- the disk ---- */

static void check_guest(struct vm_script *script)
{
    const struct vm_record *record = vm_record_of(script);
    const struct vm_record *packed = ((struct vm_departure *)script->owner)->packed;
    struct vm_transit transit = vm_transit_of(script);
    if (!vm_has_process(script) || !vm_can_send(vm_instance_of(script)) || transit.merging) {
        vm_script_fail(script, PPN_ERROR_CONFLICT, "the guest is not running");
    } else if (!packed || transit.overlays == 0 || packed->transit.overlays != transit.overlays ||
               packed->config.revision != record->config.revision) {
        vm_script_fail(script, PPN_ERROR_STALE, "the VM changed while it moved; try again");
    } else {
        transit.sealed = true;
        if (transit.mirror == VM_MIRROR_NONE)
            transit.mirror = VM_MIRROR_SENT;
        vm_transit_set(vm_instance_of(script), transit);
    }
}

static void pass_disk(struct vm_script *script)
{
    if (script->scope->top != vm_transit_of(script).overlays)
        vm_script_fail(script, PPN_ERROR_CONFLICT,
                       "an overlay of the move is missing in QEMU; try again");
    else if (!vm_sending_of(script)->relay)
        vm_script_fail(script, PPN_ERROR_NO_MEMORY, "out of memory or descriptors");
    else
        vm_control_pass_fd(script, VM_DISK_FD, vm_sending_of(script)->disk_fd);
}

static void open_peer(struct vm_script *script)
{
    struct vm_sending *sending = vm_sending_of(script);
    os_close(&sending->disk_fd);
    sending->blocked = sending->moved = os_now(script->loop);
    os_timer_after(&sending->watchdog, ppn_ms(WATCH_MS));
    vm_qmp_watch(&sending->events, script->loop, vm_script_qmp(script), on_event, script);
    vm_block_add(script, vm_peer_options(false));
}

/* vm_qmp_job.c explains the error policy. */
static void start_mirror(struct vm_script *script)
{
    vm_script_command(script, "blockdev-mirror",
                      json_pack("{s:s, s:s, s:s, s:s, s:i, s:s, s:s, s:b}", "job-id", VM_MIRROR_JOB,
                                "device", vm_layer(script->scope->top).node, "target", VM_PEER_NODE,
                                "sync", "top", "buf-size", MIRROR_BUFFER_BYTES, "on-source-error",
                                "stop", "on-target-error", "stop", "auto-dismiss", false));
}

static void on_mirrored(void *context, uint64_t done_bytes, uint64_t total_bytes)
{
    struct vm_sending *sending = vm_sending_of(context);
    sending->disk_sent = done_bytes;
    sending->disk_total = total_bytes;
}

static void await_mirror(struct vm_script *script)
{
    vm_script_job(script, VM_MIRROR_JOB, VM_QMP_JOB_READY, on_mirrored);
}

static void send_disk(struct vm_script *script)
{
    static vm_script_step *const steps[] = {start_mirror, await_mirror, NULL};
    vm_sending_of(script)->blocked = PPN_NEVER;
    if (vm_block_has_adapter(script))
        vm_pass_catch_up(script);
    else
        vm_script_call(script, steps);
}

static void keep_up(struct vm_script *script)
{
    if (vm_block_has_adapter(script) && vm_sending_of(script)->stopped.ns == PPN_NEVER.ns)
        vm_pass_once(script);
}

/* Without `force`, a mirror that has caught up copies the rest and flushes the target. */
static void end_mirror(struct vm_script *script)
{
    vm_script_command(script, "block-job-cancel", json_pack("{s:s}", "device", VM_MIRROR_JOB));
}

static void await_mirror_end(struct vm_script *script)
{
    vm_script_job(script, VM_MIRROR_JOB, VM_QMP_JOB_CONCLUDED, NULL);
}

static void send_rest(struct vm_script *script)
{
    static vm_script_step *const steps[] = {end_mirror, await_mirror_end, NULL};
    struct vm_sending *sending = vm_sending_of(script);
    if (sending->stopped.ns == PPN_NEVER.ns)
        sending->stopped = os_now(script->loop);
    if (vm_block_has_adapter(script))
        vm_pass_last(script);
    else
        vm_script_call(script, steps);
}

/* ---- the memory ---- */

static void set_capabilities(struct vm_script *script)
{
    static const char *const names[] = {"events", "return-path", "pause-before-switchover",
                                        "auto-converge"};
    json_t *list = json_array();
    for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++)
        (void)json_array_append_new(list,
                                    json_pack("{s:s, s:b}", "capability", names[i], "state", true));
    vm_sending_of(script)->memory = true;
    vm_sending_of(script)->moved = os_now(script->loop);
    vm_script_command(script, "migrate-set-capabilities", json_pack("{s:o}", "capabilities", list));
}

static void set_parameters(struct vm_script *script)
{
    vm_script_command(script, "migrate-set-parameters",
                      json_pack("{s:i, s:I, s:i, s:i, s:i}", "downtime-limit",
                                (int)vm_sending_of(script)->downtime_ms, "max-bandwidth",
                                NO_BANDWIDTH_LIMIT, "max-cpu-throttle", VM_THROTTLE_MAX_PERCENT,
                                "cpu-throttle-initial", VM_THROTTLE_STEP_PERCENT,
                                "cpu-throttle-increment", VM_THROTTLE_STEP_PERCENT));
}

static void pass_memory(struct vm_script *script)
{
    vm_control_pass_fd(script, VM_MEMORY_FD, vm_sending_of(script)->memory_fd);
}

static void migrate(struct vm_script *script)
{
    vm_sending_of(script)->awaited = "pre-switchover";
    vm_script_command(script, "migrate", json_pack("{s:s}", "uri", "fd:" VM_MEMORY_FD));
}

static void poll_migration(struct vm_script *script)
{
    vm_sending_of(script)->asleep = vm_sending_of(script)->news = false;
    ask_migration(script);
}

static void read_migration(struct vm_script *script)
{
    struct vm_sending *sending = vm_sending_of(script);
    json_int_t sent = 0, left = 0, passes = 0;
    if (json_unpack(script->result, "{s:{s:I, s:I, s:I}}", "ram", "transferred", &sent, "remaining",
                    &left, "dirty-sync-count", &passes) == 0) {
        sending->memory_sent = (uint64_t)sent;
        sending->memory_total = (uint64_t)sent + (uint64_t)left;
    }
    struct vm_memory_report report = {
        .passes = (uint64_t)passes,
        .sent_bytes = (uint64_t)sent,
        .throttle_percent = (uint32_t)json_integer_value(
            json_object_get(script->result, "cpu-throttle-percentage"))};
    bool stalled = vm_memory_stalled(&sending->memory_progress, os_now(script->loop), &report);
    if (vm_status_is(script, sending->awaited)) {
        vm_script_return(script);
    } else if (migration_ended(script)) {
        const char *words = json_string_value(json_object_get(script->result, "error-desc"));
        struct ppn_failure failure;
        (void)vm_output_fail(&failure, PPN_ERROR_IO, "the memory did not reach the target",
                             words ? words : "its QEMU ended or refused it");
        vm_script_fail_with(script, &failure);
    } else if (stalled && sending->stopped.ns == PPN_NEVER.ns) {
        vm_send_give_up(script, sending);
    } else if (sending->downtime_ms < vm_downtime_ms(&sending->memory_progress)) {
        sending->downtime_ms = vm_downtime_ms(&sending->memory_progress);
        set_parameters(script);
    }
}

static void poll_again(struct vm_script *script)
{
    struct vm_sending *sending = vm_sending_of(script);
    vm_script_go_to(script, poll_migration);
    sending->asleep = !sending->news;
    if (sending->asleep)
        vm_script_sleep(script, ppn_ms(POLL_MS));
}

static void await_migration(struct vm_script *script)
{
    static vm_script_step *const steps[] = {poll_migration, read_migration, keep_up, poll_again,
                                            NULL};
    vm_script_call(script, steps);
}

static void switch_over(struct vm_script *script)
{
    vm_sending_of(script)->awaited = "completed";
    vm_script_command(script, "migrate-continue", json_pack("{s:s}", "state", "pre-switchover"));
}

static void note_pause(struct vm_script *script)
{
    struct vm_sending *sending = vm_sending_of(script);
    struct ppn_duration pause = ppn_between(sending->stopped, os_now(script->loop));
    sending->paused_ms = (uint32_t)(pause.ns / 1000000);
    os_timer_stop(&sending->watchdog);
}

/* If `send` failed before it locked the VM, the guest may be paused for another reason. */
static void undo_if_locked(struct vm_script *script)
{
    if (vm_transit_of(script).sealed)
        vm_send_undo(script);
}

void vm_departure_send(struct vm_departure *departure, int disk_fd, int memory_fd,
                       struct ppn_duration limit, vm_done_fn *done, void *context)
{
    static vm_script_step *const steps[] = {vm_step_settle,
                                            check_guest,
                                            vm_step_written,
                                            vm_send_undo,
                                            vm_step_find_top,
                                            vm_pass_open,
                                            pass_disk,
                                            open_peer,
                                            send_disk,
                                            set_capabilities,
                                            set_parameters,
                                            pass_memory,
                                            migrate,
                                            await_migration,
                                            send_rest,
                                            switch_over,
                                            await_migration,
                                            note_pause,
                                            NULL};
    static vm_script_step *const undo[] = {cut, undo_if_locked, NULL};
    struct vm_script *script = &departure->script;
    struct vm_sending *sending = &departure->sending;
    struct os_loop *loop = script->loop;
    int pair[2] = {-1, -1};
    vm_send_cut(departure);
    *sending = (struct vm_sending){.memory_fd = memory_fd,
                                   .end = ppn_after(os_now(loop), limit),
                                   .stopped = PPN_NEVER,
                                   .blocked = PPN_NEVER,
                                   .downtime_ms = VM_DOWNTIME_FIRST_MS};
    os_timer_init(&sending->watchdog, loop, on_watchdog, script);
    vm_relay_tune(disk_fd);
    vm_relay_tune(memory_fd);
    if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, pair) == 0)
        sending->relay = vm_relay_open(loop, disk_fd, pair[0]);
    else
        close(disk_fd);
    sending->disk_fd = pair[1];
    vm_script_begin(
        script, &(struct vm_plan){.steps = steps, .undo = undo, .done = done, .context = context});
}
