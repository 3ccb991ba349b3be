// SPDX-License-Identifier: ISC
/* Sends the top layer of a VM with an adapter (vm_block.h) to the target of a live move.
 *
 * QEMU cannot start a mirror beneath an adapter, because a node above the layer claims the
 * permission to resize its file, which a mirror forbids. A backup job does not forbid that, so
 * repeated passes send what a dirty bitmap has collected. But a guest's write waits for the target
 * of a backup job, and fails if that target fails. So a pass has two jobs: one into a local staging
 * file, called the stage, and one from there to the other machine.
 *
 * The stage has the file name of the next overlay, and is deleted like any unrecorded overlay. */

#include "vm/migrate/vm_migrate_internal.h"
#include "vm/migrate/vm_steps.h"

#define BITMAP "move"
#define STAGE  "stage"

enum {
    WORKERS = 4, /* each worker uses up to 1 MiB of the VM's memory limit */
    /* After a pass that is this short or this small, the next pass fits into the final pause. */
    CAUGHT_UP_MS = 300,
    SMALL_BYTES = 2 * 1024 * 1024
};

/* ---- the stage ---- */

struct vm_sending *vm_sending_of(struct vm_script *script)
{
    return &((struct vm_departure *)script->owner)->sending;
}

static void make_stage(struct vm_script *script)
{
    uid_t user = vm_host_uid(script->scope->host, vm_record_of(script)->slot);
    if (script->scope->top != vm_transit_of(script).overlays)
        vm_script_fail(script, PPN_ERROR_CONFLICT,
                       "an overlay of the move is missing in QEMU; try again");
    else if (script->scope->top == VM_OVERLAYS_MAX)
        vm_script_fail(script, PPN_ERROR_FULL, "the disk already has %d overlays", VM_OVERLAYS_MAX);
    else
        vm_script_work(script, &(struct vm_work){.run = vm_work_create_layer,
                                                 .number = script->scope->top + 1,
                                                 .user = user});
}

/* The stage is never read after a crash, so it is never synced. */
static void open_stage(struct vm_script *script)
{
    vm_block_add(script,
                 json_pack("{s:s, s:s, s:n, s:{s:b}, s:{s:s, s:s}}", "driver", "qcow2", "node-name",
                           STAGE, "backing", "cache", "no-flush", true, "file", "driver", "file",
                           "filename", vm_layer(script->scope->top + 1).file));
}

static void track_stage(struct vm_script *script)
{
    vm_block_add_bitmap(script, STAGE, BITMAP, 0);
}

/* The bitmap may exist from an earlier try. The first pass sends everything, and clears it. */
static void track_top(struct vm_script *script)
{
    vm_block_try_add_bitmap(script, vm_layer(script->scope->top).node, BITMAP);
}

void vm_pass_open(struct vm_script *script)
{
    static vm_script_step *const steps[] = {make_stage, open_stage, track_stage, track_top, NULL};
    if (vm_block_has_adapter(script))
        vm_script_call(script, steps);
}

void vm_pass_close(struct vm_script *script)
{
    if (vm_block_has_adapter(script))
        vm_block_try_delete(script, STAGE);
}

/* ---- passes ---- */

static void start_job(struct vm_script *script, const char *from, const char *to, const char *sync)
{
    struct vm_block_backup backup = {.job = VM_MIRROR_JOB,
                                     .device = from,
                                     .target = to,
                                     .sync = sync,
                                     .bitmap = BITMAP,
                                     .bitmap_mode = "on-success",
                                     .workers = WORKERS};
    vm_block_backup(script, &backup);
}

static void start_staging(struct vm_script *script)
{
    struct vm_sending *sending = vm_sending_of(script);
    sending->pass_begun = os_now(script->loop);
    start_job(script, vm_layer(script->scope->top).node, STAGE,
              sending->passes++ == 0 ? "top" : "bitmap");
}

/* Staging sends nothing to the target, so the watchdog must be told that there is progress. */
static void on_staged(void *context, uint64_t done_bytes, [[maybe_unused]] uint64_t total_bytes)
{
    struct vm_script *script = context;
    if (done_bytes > 0)
        vm_sending_of(script)->moved = os_now(script->loop);
}

static void await_staging(struct vm_script *script)
{
    vm_script_job(script, VM_MIRROR_JOB, VM_QMP_JOB_CONCLUDED, on_staged);
}

static void start_sending(struct vm_script *script)
{
    vm_sending_of(script)->passed_bytes = vm_sending_of(script)->disk_total;
    start_job(script, STAGE, VM_PEER_NODE, "bitmap");
}

static void on_sent(void *context, uint64_t done_bytes, uint64_t total_bytes)
{
    struct vm_sending *sending = vm_sending_of(context);
    sending->disk_sent = sending->passed_bytes + done_bytes;
    sending->disk_total = sending->passed_bytes + total_bytes;
}

static void await_sending(struct vm_script *script)
{
    vm_script_job(script, VM_MIRROR_JOB, VM_QMP_JOB_CONCLUDED, on_sent);
}

void vm_pass_once(struct vm_script *script)
{
    static vm_script_step *const steps[] = {start_staging, await_staging, start_sending,
                                            await_sending, NULL};
    vm_script_call(script, steps);
}

static void again_if_long(struct vm_script *script)
{
    struct vm_sending *sending = vm_sending_of(script);
    struct ppn_instant now = os_now(script->loop);
    uint64_t bytes = sending->disk_total - sending->passed_bytes;
    if (bytes <= SMALL_BYTES || !ppn_due(ppn_after(sending->pass_begun, ppn_ms(CAUGHT_UP_MS)), now))
        return;
    if (vm_disk_stalled(&sending->disk_backlog, now, bytes))
        vm_send_give_up(script, sending);
    else
        vm_script_go_to(script, vm_pass_once);
}

void vm_pass_catch_up(struct vm_script *script)
{
    static vm_script_step *const steps[] = {vm_pass_once, again_if_long, NULL};
    vm_script_call(script, steps);
}

json_t *vm_peer_options(bool read_only)
{
    return json_pack("{s:s, s:s, s:s, s:s, s:b, s:{s:s, s:s}}", "driver", "nbd", "node-name",
                     VM_PEER_NODE, "export", VM_EXPORT, "discard", "unmap", "read-only", read_only,
                     "server", "type", "fd", "str", VM_DISK_FD);
}

/* A backup job does not flush its target. A read-only reopen does, and reports an error. */
static void flush_peer(struct vm_script *script)
{
    vm_block_reopen(script, vm_peer_options(true));
}

void vm_pass_last(struct vm_script *script)
{
    static vm_script_step *const steps[] = {vm_block_flush_disk, vm_pass_once, flush_peer, NULL};
    vm_script_call(script, steps);
}
