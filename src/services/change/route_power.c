// SPDX-License-Identifier: ISC
#include "node/api/action.h"
#include "node/vms/moved.h"
#include "node/vms/own_vms.h"
#include "node/vms/ownership.h"
#include "node/vms/startup_wait.h"
#include "services/failover/leases.h"
#include "services/replica/reply.h"

/* The routes that start, stop and remove a VM. Each answers when the VM's record is on the disk. */

static struct vm_host *host_of(const struct node_call *call)
{
    return node_own_vms_host(call->flows->own_vms);
}

static void answer(const struct node_call *call, enum ppn_error error)
{
    node_serve_outcome(call->flows, call->request, &call->vm, error, NULL);
}

/* A frozen guest can neither shut down nor continue. */
static bool refuse_frozen(const struct node_call *call)
{
    struct ppn_failure why = {0};
    bool frozen = call->vm.info.status.state == PPN_VM_PAUSED &&
                  node_leases_stalled(call->flows->leases, &call->vm.info.id, &why);
    if (frozen)
        api_reply_with(call->request, PPN_ERROR_CONFLICT, why.advice, "VM %s is %s",
                       call->vm.info.config.name, why.text);
    return frozen;
}

/* A guest that is paused for memory can neither shut down nor continue. */
static bool refuse_exceeded(const struct node_call *call)
{
    const struct ppn_vm_info *info = &call->vm.info;
    bool paused = info->status.state == PPN_VM_PAUSED && info->status.balloon.exceeded;
    if (paused)
        api_reply_with(call->request, PPN_ERROR_CONFLICT, PPN_NEXT(KILL, info->config.name),
                       "VM %s is paused until its machine has more free memory. Stop another VM "
                       "there, or force this one off, which loses its unsaved data: {next}",
                       info->config.name);
    return paused;
}

struct arguments {
    uint32_t grace_seconds;
};

static const struct api_field grace_fields[] = {
    {API_NUMBER(struct arguments, grace_seconds, "grace_seconds", API_GRACE_SECONDS_MAX)},
    API_FIELDS_END};

static void run_stop(const struct node_call *call)
{
    const struct arguments *arguments = call->arguments;
    if (!refuse_frozen(call) && !refuse_exceeded(call))
        answer(call, vm_host_stop(host_of(call), &call->vm.info.id,
                                  ppn_seconds(arguments->grace_seconds)));
}

const struct node_action node_action_stop = {
    .arguments_size = sizeof(struct arguments), .fields = grace_fields, .run = run_stop};

static void run_kill(const struct node_call *call)
{
    const struct ppn_vm_info *info = &call->vm.info;
    enum ownership_verdict verdict =
        node_ownership_judge(call->flows->ownership, &info->id, &info->config, &info->ownership);
    /* A kill during the handover would be lost, because the guest continues on the target. */
    bool leaves = verdict == OWNERSHIP_WRITING || verdict == OWNERSHIP_MOVED;
    if (leaves)
        answer(call, PPN_ERROR_BUSY);
    else if (ownership_standing(verdict) == PPN_STANDING_HELD)
        answer(call, vm_host_quit(host_of(call), &info->id));
    else
        answer(call, vm_host_kill(host_of(call), &info->id));
}

/* Every task must survive a power cut anyway, so a kill is allowed while one holds the VM. */
const struct node_action node_action_kill = {.while_held = true, .run = run_kill};

static void run_start(const struct node_call *call)
{
    struct ppn_failure why = {0};
    node_startup_wait_skip(call->flows->startup_wait, &call->vm.info.id);
    if (refuse_frozen(call) || refuse_exceeded(call))
        return;
    enum node_moved_start copy = node_moved_start(call->flows->moved, &call->vm.info, &why);
    if (copy == NODE_MOVED_WAITS)
        answer(call, vm_host_want(host_of(call), &call->vm.info.id));
    else if (copy == NODE_MOVED_NO_COPY && vm_host_room(host_of(call), &call->vm.info.id, &why))
        answer(call, vm_host_start(host_of(call), &call->vm.info.id));
    else
        api_reply_with(call->request, PPN_ERROR_REFUSED, why.advice, "VM %s cannot start: %s",
                       call->vm.info.config.name, why.text);
}

const struct node_action node_action_start = {.run = run_start};

static void run_remove(const struct node_call *call)
{
    /* A removal deletes the replica, and the trash would keep only the corrupt disk. */
    const struct ppn_vm_status *status = &call->vm.info.status;
    enum ppn_replica_state replica = status->protection.replica_state;
    if (status->damage.metadata &&
        (replica == PPN_REPLICA_CURRENT || replica == PPN_REPLICA_BEHIND)) {
        api_reply_with(
            call->request, PPN_ERROR_CONFLICT,
            PPN_NEXT(START_FROM_REPLICA, call->flows->pool->name, call->vm.info.config.name),
            "the VM's disk is corrupt, so removing it would delete its replica, the only intact "
            "data. First recover it with {next}, or turn off its replica");
        return;
    }
    node_serve_outcome(call->flows, call->request, &call->vm,
                       vm_host_remove(host_of(call), &call->vm.info.id), node_serve_removed);
}

const struct node_action node_action_remove = {.run = run_remove};
