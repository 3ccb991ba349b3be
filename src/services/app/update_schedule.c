// SPDX-License-Identifier: ISC
#include "services/app/update_schedule.h"

#include <stdlib.h>
#include <string.h>

#include "lib/base/log.h"
#include "lib/os/os_random.h"
#include "lib/os/os_zone.h"
#include "node/membership/time.h"
#include "node/pool/flows.h"
#include "node/vms/directory.h"
#include "services/app/core/update_plan.h"
#include "services/app/update_task.h"
#include "services/backup/schedule/schedule.h"
#include "vm/host/vm_host.h"
#include "vm/increment/vm_increment.h"

enum { LOOK_S = 30 };

struct node_updates {
    const struct node_flows *flows;
    struct os_timer timer;
    /* the last attempt, by slot; an update that a setup blocks stores no result */
    int64_t tried_ms[PPN_VMS_MAX];
};

struct search {
    const struct node_flows *flows;
    int64_t *tried_ms;
    struct backup_plan backups;
    struct backup_clock now;
};

static bool begin(const struct search *search, const struct ppn_vm_info *vm)
{
    struct ppn_failure failure;
    uint8_t random[10];
    os_random_bytes(random, sizeof(random));
    struct node_task_request request = {.id = ppn_request_id_make(search->now.unix_ms, random),
                                        .kind = &node_update_kind,
                                        .vm = vm->id,
                                        .subject = vm->config.name,
                                        .asker = search->flows->pool->identity.id,
                                        .step = node_update_first_step(true)};
    if (node_task_begin(search->flows->tasks, &request, NULL, NULL, &failure) == PPN_OK)
        return true;
    ppn_log(PPN_LOG_WARN, "update-schedule", "cause=\"%s\"", failure.text);
    return false;
}

static bool begin_if_due(void *context, const struct node_vm *listed)
{
    const struct search *search = context;
    const struct node_flows *flows = search->flows;
    struct ppn_vm_info vm;
    if (listed->info.config.demand.app.update != PPN_UPDATE_NIGHTLY ||
        !vm_host_find(flows->host, &listed->info.id, &vm) || node_update_check(&vm, NULL) != PPN_OK)
        return true;
    int64_t *tried_ms = &search->tried_ms[vm_host_record(flows->host, &vm.id)->slot];
    if (!update_due(&search->backups, search->now, node_update_last_ms(&vm.status)) ||
        !update_due(&search->backups, search->now, *tried_ms) ||
        node_tasks_holder(flows->tasks, &vm.id) != NULL ||
        vm_increment_backs_up(flows->host, &vm.id))
        return true;
    if (begin(search, &vm))
        *tried_ms = search->now.unix_ms;
    return false;
}

static bool is_updating(const struct node_tasks *tasks)
{
    for (const struct node_task *task = NULL; (task = node_tasks_next(tasks, task)) != NULL;)
        if (!node_task_finished(task) &&
            strcmp(node_task_kind_name(task), node_update_kind.name) == 0)
            return true;
    return false;
}

static void check_schedule(void *context)
{
    struct node_updates *updates = context;
    const struct node_flows *flows = updates->flows;
    struct schedule_setting setting;
    os_timer_after(&updates->timer, ppn_seconds(LOOK_S));
    /* Just after a start the clock may still be corrected. */
    if (!node_settled(flows->pool) || flows->pool->stopping || is_updating(flows->tasks))
        return;
    struct search search = {.flows = flows,
                            .tried_ms = updates->tried_ms,
                            .backups = node_schedule_last(flows->schedule, &setting)
                                           ? setting.plan
                                           : backup_plan_default(),
                            .now = {node_time_now(flows->time).unix_ms, os_zone_offset_s}};
    node_vm_each(flows->directory, begin_if_due, &search);
}

struct node_updates *node_updates_open(const struct node_flows *flows)
{
    struct node_updates *updates = calloc(1, sizeof(*updates));
    if (updates == NULL)
        return NULL;
    updates->flows = flows;
    os_timer_init(&updates->timer, flows->pool->loop, check_schedule, updates);
    os_timer_after(&updates->timer, ppn_seconds(LOOK_S));
    return updates;
}

void node_updates_close(struct node_updates *updates)
{
    if (updates != NULL)
        os_timer_stop(&updates->timer);
    free(updates);
}
