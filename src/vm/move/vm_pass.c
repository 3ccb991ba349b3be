// SPDX-License-Identifier: ISC
/* Sends the top layer of an encrypted VM to the target of a live move.
 *
 * QEMU starts no mirror beneath the inner image: that image claims the right to resize its file, and
 * a mirror forbids it. A backup job does not, so one such job after the other sends what a bitmap
 * has collected. Unlike with a mirror, a write to a block that the present pass has yet to send
 * waits until the target has that block. */

#include "vm/move/vm_move_internal.h"
#include "vm/move/vm_steps.h"

#define BITMAP "move"

enum {
    WORKERS = 4,       /* each takes up to 1 MiB of the VM's memory limit */
    CAUGHT_UP_MS = 300 /* after a pass of this length, the next one fits into the switch */
};

static struct vm_sending *sending_of(struct vm_script *script)
{
    return &((struct vm_departure *)script->owner)->sending;
}

/* An earlier try may have left it. The first pass sends all, and clears it. */
static void add_bitmap(struct vm_script *script)
{
    vm_script_try(script, "block-dirty-bitmap-add",
                  json_pack("{s:s, s:s}", "node", vm_layer(script->top).node, "name", BITMAP));
}

static void start_job(struct vm_script *script)
{
    struct vm_sending *sending = sending_of(script);
    sending->pass_begun = os_now(script->host->loop);
    sending->passed_bytes = sending->disk_total;
    vm_script_command(script, "blockdev-backup",
                      json_pack("{s:s, s:s, s:s, s:s, s:s, s:s, s:b, s:{s:i}}", "job-id",
                                VM_MIRROR_JOB, "device", vm_layer(script->top).node, "target",
                                VM_PEER_NODE, "sync", sending->passes++ == 0 ? "top" : "bitmap",
                                "bitmap", BITMAP, "bitmap-mode", "on-success", "auto-dismiss",
                                false, "x-perf", "max-workers", WORKERS));
}

static void on_progress(void *context, uint64_t done_bytes, uint64_t total_bytes)
{
    struct vm_sending *sending = sending_of(context);
    sending->disk_sent = sending->passed_bytes + done_bytes;
    sending->disk_total = sending->passed_bytes + total_bytes;
}

static void await_job(struct vm_script *script)
{
    vm_script_job(script, VM_MIRROR_JOB, VM_QMP_JOB_CONCLUDED, on_progress);
}

void vm_pass_once(struct vm_script *script)
{
    static vm_script_step *const steps[] = {start_job, await_job, NULL};
    vm_script_call(script, steps);
}

static void again_if_long(struct vm_script *script)
{
    if (ppn_due(ppn_after(sending_of(script)->pass_begun, ppn_ms(CAUGHT_UP_MS)),
                os_now(script->host->loop)))
        vm_script_back(script, 2);
}

void vm_pass_catch_up(struct vm_script *script)
{
    static vm_script_step *const steps[] = {add_bitmap, vm_pass_once, again_if_long, NULL};
    vm_script_call(script, steps);
}

/* A backup job does not flush its target. This does, and reports an error. */
static void flush_peer(struct vm_script *script)
{
    vm_script_command(script, "blockdev-reopen",
                      json_pack("{s:[o]}", "options", vm_send_peer(true)));
}

void vm_pass_last(struct vm_script *script)
{
    static vm_script_step *const steps[] = {vm_step_flush, vm_pass_once, flush_peer, NULL};
    vm_script_call(script, steps);
}
