// SPDX-License-Identifier: ISC
#include "services/change/snapshot_expiry.h"

#include <stdlib.h>

#include "lib/base/log.h"
#include "lib/base/number.h"
#include "lib/model/disk.h"
#include "lib/model/disk_layout.h"
#include "lib/os/os_clock.h"
#include "lib/os/os_file.h"
#include "lib/os/os_poll.h"
#include "lib/os/os_random.h"
#include "node/pool/flows.h"
#include "node/vms/directory.h"
#include "services/change/snapshot_task.h"
#include "services/replica/replicas.h"
#include "vm/core/vm_recovery_point.h"
#include "vm/disk/vm_update_snapshots.h"
#include "vm/host/instance/vm_instance.h"
#include "vm/host/space/vm_thin.h"

enum { FIRST_CHECK_S = 10, CHECK_S = 3600, SPACE_CHECK_S = 10, SPACE_RETRY_S = 300 };

struct node_snapshot_expiry {
    const struct node_flows *flows;
    struct os_timer timer, space_timer;
    /* indexed by slot; delays retries, as each failure adds to the history */
    struct ppn_instant retry_at[PPN_VMS_MAX];
};

static void begin_removal(const struct node_flows *flows, const struct ppn_vm_info *vm,
                          const char *name)
{
    char text[NODE_SNAPSHOT_TEXT];
    uint8_t random[10];
    struct ppn_failure failure;
    if (vm_host_snapshot_check(flows->host, &vm->id, VM_SNAPSHOT_REMOVE, name, &failure) != PPN_OK)
        return;

    os_random_bytes(random, sizeof(random));
    struct node_task_request request = {
        .id = ppn_request_id_make(os_clock_wall().unix_ms, random),
        .kind = &node_snapshot_kinds[VM_SNAPSHOT_REMOVE],
        .vm = vm->id,
        .subject = vm->config.name,
        .asker = flows->pool->identity.id,
        .step = node_snapshot_first_step(VM_SNAPSHOT_REMOVE, vm, name, 0, text)};
    (void)!node_task_begin(flows->tasks, &request, NULL, NULL, &failure);
}

static bool check_vm(void *context, const struct node_vm *vm)
{
    static struct vm_snapshots list;
    const struct node_flows *flows = ((const struct node_snapshot_expiry *)context)->flows;
    if (vm_host_snapshots(flows->host, &vm->info.id, &list, NULL) != PPN_OK)
        return true;

    for (const struct vm_snapshot *one = list.all; one < list.all + list.count; one++) {
        if (vm_recovery_snapshot_expired(&one->id, one->name, os_clock_wall().unix_ms) &&
            vm_host_snapshot_check(flows->host, &vm->info.id, VM_SNAPSHOT_REMOVE, one->name,
                                   NULL) == PPN_OK) {
            begin_removal(flows, &vm->info, one->name);
            break;
        }
    }
    return true;
}

static void check_all(void *context)
{
    struct node_snapshot_expiry *expiry = context;
    struct node_vm_cursor own = {.part = NODE_VMS_OWN};
    (void)node_vm_each_part(expiry->flows->directory, &own, check_vm, expiry);
    os_timer_after(&expiry->timer, ppn_seconds(CHECK_S));
}

/* ---- the snapshots of updates ---- */

/* The replica grows with the VM's disk, so its machine counts too. */
static uint64_t unreserved_on_target(const struct node_flows *flows,
                                     const struct ppn_request_id *vm)
{
    static struct ppn_profile profile;
    struct ppn_node_id target;
    struct gossip_member member;
    struct ppn_load load;

    if (flows->replicas == NULL || !node_replicas_target_node(flows->replicas, vm, &target) ||
        node_gossip_member(flows->pool, &target, &member) != PPN_OK ||
        !node_member_profile(&member, &profile) || !node_member_load(&member, &load))
        return UINT64_MAX;

    return ppn_disk_reservable(profile.disk_total_bytes, load.disk_free_bytes);
}

static bool space_is_short(const struct node_flows *flows, const struct vm_instance *instance)
{
    struct ppn_disk_figures space = vm_host_disk_figures(flows->host, NULL);
    uint64_t here = ppn_disk_allowance(PPN_WORK_RESERVATION, space);

    return vm_update_space_is_short(&(struct vm_update_space){
        .disk_bytes = ppn_disks_total_bytes(&instance->vm.record.config.demand),
        .own_bytes = vm_instance_reserved_bytes(instance),
        .unreserved_bytes = ppn_min(here, unreserved_on_target(flows, &instance->vm.record.id)),
        .free_bytes = ppn_disk_reservable(space.total_bytes, space.free_bytes)});
}

static bool check_vm_space(void *context, const struct node_vm *vm)
{
    static struct vm_snapshots list;
    struct node_snapshot_expiry *expiry = context;
    const struct node_flows *flows = expiry->flows;
    const struct vm_instance *instance = vm_instance_find(flows->host, &vm->info.id);
    if (instance == NULL || instance->snapshot_bytes == 0 ||
        vm->info.status.state == PPN_VM_TRASHED ||
        node_tasks_holder(flows->tasks, &vm->info.id) != NULL)
        return true;

    struct ppn_instant now = os_now(flows->pool->loop);
    struct ppn_instant *retry_at = &expiry->retry_at[instance->vm.record.slot];
    if (!ppn_due(*retry_at, now) || !space_is_short(flows, instance) ||
        vm_host_snapshots(flows->host, &vm->info.id, &list, NULL) != PPN_OK)
        return true;

    const struct vm_snapshot *snapshot =
        vm_update_snapshot_expendable(&list, &instance->vm.record.verified_update);
    if (snapshot != NULL) {
        ppn_log(PPN_LOG_INFO, "snapshot-early", "vm=%s snapshot=%s cause=\"disk space is short\"",
                vm->info.config.name, snapshot->name);
        *retry_at = ppn_after(now, ppn_seconds(SPACE_RETRY_S));
        begin_removal(flows, &vm->info, snapshot->name);
    }
    return true;
}

static void check_space(void *context)
{
    struct node_snapshot_expiry *expiry = context;
    struct node_vm_cursor own = {.part = NODE_VMS_OWN};

    (void)node_vm_each_part(expiry->flows->directory, &own, check_vm_space, expiry);
    os_timer_poll(&expiry->space_timer, ppn_seconds(SPACE_CHECK_S));
}

struct node_snapshot_expiry *node_snapshot_expiry_open(const struct node_flows *flows)
{
    struct node_snapshot_expiry *expiry = calloc(1, sizeof(*expiry));
    if (expiry == NULL)
        return NULL;

    expiry->flows = flows;
    os_timer_init(&expiry->timer, flows->pool->loop, check_all, expiry);
    os_timer_after(&expiry->timer, ppn_seconds(FIRST_CHECK_S));
    os_timer_init(&expiry->space_timer, flows->pool->loop, check_space, expiry);
    os_timer_after(&expiry->space_timer, ppn_seconds(SPACE_CHECK_S));
    return expiry;
}

void node_snapshot_expiry_close(struct node_snapshot_expiry *expiry)
{
    if (expiry == NULL)
        return;

    os_timer_stop(&expiry->timer);
    os_timer_stop(&expiry->space_timer);
    free(expiry);
}
