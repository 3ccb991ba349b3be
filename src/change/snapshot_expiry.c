// SPDX-License-Identifier: ISC
#include "change/snapshot_expiry.h"

#include <stdlib.h>

#include "change/snapshot_task.h"
#include "node/pool/flows.h"
#include "node/vms/directory.h"
#include "os/os_clock.h"
#include "os/os_random.h"
#include "vm/core/vm_recovery_point.h"
#include "vm/host/vm_host.h"

enum { FIRST_CHECK_S = 10, CHECK_S = 3600 };

struct node_snapshot_expiry {
    const struct node_flows *flows;
    struct os_timer timer;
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
        if (vm_recovery_snapshot_expired(&one->id, one->name, os_clock_wall().unix_ms)) {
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

struct node_snapshot_expiry *node_snapshot_expiry_open(const struct node_flows *flows)
{
    struct node_snapshot_expiry *expiry = calloc(1, sizeof(*expiry));
    if (expiry == NULL)
        return NULL;

    expiry->flows = flows;
    os_timer_init(&expiry->timer, flows->pool->loop, check_all, expiry);
    os_timer_after(&expiry->timer, ppn_seconds(FIRST_CHECK_S));
    return expiry;
}

void node_snapshot_expiry_close(struct node_snapshot_expiry *expiry)
{
    if (expiry != NULL)
        os_timer_stop(&expiry->timer);
    free(expiry);
}
