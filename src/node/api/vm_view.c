// SPDX-License-Identifier: ISC
#include "node/api/vm_view.h"

#include <stdio.h>

#include "node/membership/time.h"
#include "node/tasks/tasks.h"
#include "node/vms/pool_cpu.h"

/* A VM whose node is cut off continues without its replica, so its last report proves nothing. */
static void forget_sync(struct ppn_protection_status *status)
{
    status->sync_state = PPN_SYNC_UNKNOWN;
    status->sync_cause = PPN_CAUSE_NONE;
    status->sync_witnessed = false;
}

/* Under KVM, a guest gets no newer CPU type than its machine has. */
static void view_cpu(const struct node_pool *pool, const struct node_vm *vm,
                     struct api_vm_view *view)
{
    const struct ppn_vm_status *status = &vm->info.status;
    enum ppn_cpu_type now = vm_cpu_type_of(status->hardware.cpu_model);
    enum ppn_cpu_type next = vm->info.config.demand.cpu_type;
    struct ppn_profile profile;

    if (status->state != PPN_VM_RUNNING || status->hardware.cpu_model[0] == '\0' ||
        vm->info.partial || next == now)
        return;
    if (status->isolation != PPN_ISOLATION_TCG && next != PPN_CPU_DEFAULT) {
        if (!node_profile_by_id(pool, &vm->node, &profile))
            return;
        next = vm_cpu_given(next, profile.cpu_type);
    }

    view->cpu_now = now;
    view->cpu_next = next != PPN_CPU_DEFAULT ? next : PPN_CPU_HOST;
}

static void view_cpu_limit(const struct node_pool *pool, struct api_vm_view *view)
{
    enum ppn_cpu_type type = view->info.config.demand.cpu_type;
    if (type <= PPN_CPU_HOST || type == PPN_CPU_TYPES - 1)
        return;

    struct vm_cpu_pool cpus = node_pool_cpu(pool);
    const char *limit = vm_cpu_pool_limit(&cpus);
    if (limit != NULL && cpus.type == type)
        (void)ppn_text_copy(view->cpu_limited_by, sizeof(view->cpu_limited_by), limit);
}

void node_view_vm(const struct node_flows *flows, const struct node_vm *vm,
                  struct node_vm_view_buffer *buffer, struct api_vm_view *view)
{
    struct gossip_member member;
    struct node_member host;
    *view = (struct api_vm_view){.info = vm->info, .node_id = vm->node};
    view->node = node_member_name(flows->pool, &vm->node, buffer->node);
    if (ppn_node_id_equal(&vm->node, &flows->pool->identity.id))
        node_tasks_mark(flows->tasks, &view->info);
    view->asked_by =
        node_member_name(flows->pool, ppn_vm_requester(&vm->info.ownership), buffer->owner);
    int64_t *replica_unix_ms = &view->info.status.protection.replica_unix_ms;
    if (*replica_unix_ms != 0)
        *replica_unix_ms = node_time_local_ms(flows->time, &vm->node, *replica_unix_ms);
    view->clock_lead_ms = vm->info.status.protection.replica_unix_ms - *replica_unix_ms;
    view_cpu(flows->pool, vm, view);
    view_cpu_limit(flows->pool, view);
    view->by_id_only = !node_vm_trusted(flows->pool, vm);
    if (!ppn_node_id_equal(&vm->node, &flows->pool->identity.id) &&
        node_gossip_member(flows->pool, &vm->node, &member) == PPN_OK) {
        view->node_down = member.state == GOSSIP_DEAD || member.state == GOSSIP_UNREACHABLE;
        if (member.state != GOSSIP_ALIVE && vm->info.config.protection.sync)
            forget_sync(&view->info.status.protection);
    }
    if (vm->info.config.demand.private_only && vm->info.status.reason[0] == '\0' &&
        node_member_by_id(flows->pool, &vm->node, &host) && (host.rights & PPN_RIGHT_RENTED) != 0)
        (void)snprintf(view->info.status.reason, sizeof(view->info.status.reason),
                       "it is private, and the provider of %s can read it", view->node);
    if (vm->info.status.state == PPN_VM_UNKNOWN)
        (void)snprintf(view->info.status.reason, sizeof(view->info.status.reason),
                       "%s has a newer version of PPN; upgrade this machine", view->node);
}
