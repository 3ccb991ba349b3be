// SPDX-License-Identifier: ISC
#include <string.h>

#include "daemon/node.h"
#include "lib/host/kvm.h"
#include "node/mesh/mesh.h"
#include "node/tasks/tasks.h"
#include "node/vms/own_vms.h"
#include "services/failover/divergence.h"
#include "services/failover/leases.h"
#include "services/failover/takeover.h"
#include "services/move/move_link.h"
#include "services/replica/replicas.h"

/* Only the replica's age counts. Updates often fail just before a machine dies, which is when the
 * automatic failover is needed. */
static bool find_target(void *context, const struct ppn_request_id *vm, struct ppn_node_id *target)
{
    const struct node *node = context;
    struct ppn_vm_info info;
    if (!vm_host_find(node_own_vms_host(node->flows.own_vms), vm, &info))
        return false;
    node_replicas_fill_status(node->flows.replicas, &info);
    return info.status.protection.replica_state != PPN_REPLICA_NONE &&
           node_replicas_is_recent(node->flows.replicas, vm) &&
           node_replicas_target_node(node->flows.replicas, vm, target);
}

static bool is_moving(void *context, const struct ppn_request_id *vm)
{
    const struct node *node = context;
    const struct node_task *task = node_tasks_holder(node->flows.tasks, vm);
    return task != NULL && strcmp(node_task_kind_name(task), NODE_MOVE_KIND) == 0;
}

static bool is_relayed(void *context, const struct ppn_node_id *member,
                       const struct ppn_node_id *relay)
{
    const struct node *node = context;
    const struct path_candidate *path = node_mesh_proven_path(node->flows.mesh, member);
    struct ppn_node_id through;
    return path != NULL && path->relay.port != 0 &&
           node_mesh_whose_relay(node->flows.mesh, &path->relay, &through) &&
           ppn_node_id_equal(&through, relay);
}

static enum ppn_error can_take(void *context, const struct ppn_request_id *vm,
                               const struct ppn_node_id *owner, uint64_t epoch,
                               struct ppn_failure *failure)
{
    const struct node *node = context;
    struct node_replica replica;
    if (!node_replicas_find(node->flows.replicas, vm, &replica) || replica.epoch != epoch ||
        !ppn_node_id_equal(&replica.source, owner))
        return ppn_fail(failure, PPN_ERROR_NOT_FOUND,
                        "this machine has no replica from the VM's machine");
    return node_takeover_check(node->flows.takeovers, vm, failure);
}

static void on_taken(void *context, const struct ppn_request_id *vm,
                     const struct ppn_failure *failure)
{
    const struct node *node = context;
    if (failure != NULL)
        node_leases_not_taken(node->flows.leases, vm, failure);
}

static enum ppn_error take(void *context, const struct ppn_request_id *vm, uint64_t epoch,
                           struct ppn_failure *failure)
{
    const struct node *node = context;
    return node_takeover_start(node->flows.takeovers, vm, epoch, on_taken, context, failure);
}

static void on_diverged(void *context, const struct ppn_vm_info *info)
{
    const struct node *node = context;
    node_divergence_confirm(&node->flows, info);
}

enum ppn_error node_open_leases(struct node *node, struct ppn_failure *failure)
{
    struct node_leases_config config = {
        .pool = &node->pool,
        .keys = node->flows.keys,
        .peers = node->flows.peers,
        .own_vms = node->flows.own_vms,
        .ownership = node->flows.ownership,
        .virtual_machine = host_is_virtual(""),
        .hooks = {node, find_target, is_moving, is_relayed, can_take, take, on_diverged}};
    return node_leases_open(&config, &node->flows.leases, failure);
}

void node_close_leases(struct node *node)
{
    node_leases_close(node->flows.leases);
    node->flows.leases = NULL;
}

static void stop_loop(void *context)
{
    const struct node *node = context;
    os_loop_stop(node->pool.loop);
}

void node_leave(struct node *node)
{
    if (!node_leases_leave(node->flows.leases, stop_loop, node))
        stop_loop(node);
}
