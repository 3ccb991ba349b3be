// SPDX-License-Identifier: ISC
#include "services/replica/absent_replicas.h"

#include <string.h>

#include "lib/base/retry.h"
#include "node/vms/directory.h"
#include "services/replica/replica_link.h"
#include "vm/replica/core/replica_target.h"

/* The other machines' lists arrive soon after the start, so the first checks follow each other
 * quickly. */
enum { FIRST_CHECK_MS = 500 };

static bool report_if_absent(void *context, const struct node_vm *vm)
{
    const struct node_absent_replicas *absent = context;
    const struct node_flows *flows = absent->targets->flows;
    const struct ppn_protection_status *status = &vm->info.status.protection;

    bool is_expected =
        status->replica_unix_ms > 0 && strcmp(status->replica_node, flows->pool->name) == 0;
    if (is_expected && node_targets_find(absent->targets, &vm->info.id) == NULL &&
        !ppn_node_id_equal(&vm->node, &flows->pool->identity.id) &&
        node_member_alive(flows->pool, &vm->node))
        node_replica_send(
            flows, &vm->node,
            &(struct wire_replica){.vm = vm->info.id, .state.answer = REPLICA_ABSENT});
    return true;
}

static void schedule_check(struct node_absent_replicas *absent)
{
    os_timer_after(&absent->timer, ppn_doubled(ppn_ms(FIRST_CHECK_MS), absent->check_count++,
                                               ppn_seconds(REPLICA_REPORT_S)));
}

static void check_replicas(void *context)
{
    struct node_absent_replicas *absent = context;
    const struct node_flows *flows = absent->targets->flows;

    if (flows->pool->phase == NODE_MEMBER)
        node_vm_each(flows->directory, report_if_absent, absent);
    schedule_check(absent);
}

void node_absent_replicas_open(struct node_absent_replicas *absent,
                               const struct node_targets *targets, const struct node_flows *flows)
{
    *absent = (struct node_absent_replicas){.targets = targets};
    os_timer_init(&absent->timer, flows->pool->loop, check_replicas, absent);
    schedule_check(absent);
}

void node_absent_replicas_close(struct node_absent_replicas *absent)
{
    os_timer_stop(&absent->timer);
}
