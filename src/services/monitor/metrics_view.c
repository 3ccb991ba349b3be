// SPDX-License-Identifier: ISC
#include "services/monitor/metrics_view.h"

#include <stdlib.h>
#include <string.h>

#include "api/api_request.h"
#include "lib/model/vm_fields.h"
#include "lib/os/os_clock.h"
#include "node/membership/time.h"
#include "node/vms/directory.h"

struct question {
    const struct node_flows *flows;
    struct api_request *request;
    node_metrics_answer_fn *answer;
    struct node_reports_wait wait;
};

/* ---- machines ---- */

static void add_gossip(const struct node_pool *pool, struct node_metrics_machine *row)
{
    struct metrics_machine *machine = &row->machine;
    struct ppn_profile profile = {0};
    struct ppn_load load = pool->load;
    struct gossip_member member;
    bool self = ppn_node_id_equal(&row->id, &pool->identity.id);
    if (machine->cpus == 0 && node_profile_by_id(pool, &row->id, &profile)) {
        machine->cpus = profile.cpus;
        machine->memory_bytes = profile.memory_total_bytes;
        machine->disk_bytes = profile.disk_total_bytes;
    }
    row->alive = self || node_member_alive(pool, &row->id);
    if (!self && (!node_member_may_hear(pool, &row->id) ||
                  node_gossip_member(pool, &row->id, &member) != PPN_OK ||
                  !node_member_load(&member, &load)))
        return;
    row->power = load.power;
    row->lid_closed = load.lid_closed;
    row->throttled = load.throttled;
    if (load.disk_failed)
        machine->disk_health = METRICS_HEALTH_FAILING;
    if (!row->hidden)
        return;
    if (load.battery_percent <= 100)
        machine->metrics.now[METRIC_BATTERY] = load.battery_percent;
    if (load.memory_available_bytes < machine->memory_bytes)
        machine->metrics.now[METRIC_MEMORY] = machine->memory_bytes - load.memory_available_bytes;
}

static void add_machine(struct node_metrics_view *view, const struct ppn_node_id *id,
                        const char *name)
{
    const struct node_pool *pool = view->flows->pool;
    struct node_metrics_machine *row = &view->machines[view->machine_count++];
    *row = (struct node_metrics_machine){.id = *id,
                                         .name = name,
                                         .report = node_report_of(view->flows->reports, id),
                                         .machine.metrics = metrics_unknown()};
    row->hidden = row->report.status == NODE_REPORT_OK && !row->report.report->has_machine;
    if (row->report.report != NULL && row->report.report->has_machine)
        row->machine = row->report.report->machine;
    add_gossip(pool, row);
}

static int machine_order(const void *a, const void *b)
{
    return strcmp(((const struct node_metrics_machine *)a)->name,
                  ((const struct node_metrics_machine *)b)->name);
}

/* This machine is listed even while it is not a member. */
static bool list_machines(struct node_metrics_view *view)
{
    const struct node_pool *pool = view->flows->pool;
    struct node_member member;
    size_t count = 1;
    for (uint32_t cursor = 0; node_member_next(pool, &cursor, &member);)
        count++;
    view->machines = calloc(count, sizeof(*view->machines));
    if (view->machines == NULL)
        return false;
    add_machine(view, &pool->identity.id, pool->name);
    for (uint32_t cursor = 0; node_member_next(pool, &cursor, &member);)
        if (!ppn_node_id_equal(&member.id, &pool->identity.id))
            add_machine(view, &member.id, member.name);
    qsort(view->machines, view->machine_count, sizeof(*view->machines), machine_order);
    return true;
}

/* ---- VMs ---- */

struct listing {
    struct node_metrics_view *view;
    uint32_t capacity;
    bool failed;
};

static const struct metrics *metrics_of(const struct metrics_report *report,
                                        const struct ppn_request_id *id)
{
    for (uint32_t i = 0; report != NULL && i < report->vm_count; i++)
        if (ppn_request_id_equal(&report->vms[i].id, id))
            return &report->vms[i].metrics;
    return NULL;
}

static int64_t age_ms(int64_t unix_ms)
{
    int64_t now_ms = os_clock_wall().unix_ms;
    return unix_ms <= 0 ? -1 : unix_ms < now_ms ? now_ms - unix_ms : 0;
}

static bool ensure_capacity(struct listing *listing)
{
    struct node_metrics_view *view = listing->view;
    if (view->vm_count < listing->capacity)
        return true;
    listing->capacity += listing->capacity / 2 + 16;
    struct node_metrics_vm *vms = reallocarray(view->vms, listing->capacity, sizeof(*vms));
    listing->failed = vms == NULL;
    if (vms != NULL)
        view->vms = vms;
    return vms != NULL;
}

static bool add_vm(void *context, const struct node_vm *vm)
{
    struct listing *listing = context;
    struct node_metrics_view *view = listing->view;
    const struct node_flows *flows = view->flows;
    const struct ppn_vm_status *status = &vm->info.status;
    const struct node_metrics_machine *on = view->machines, *end = on + view->machine_count;
    struct gossip_member member;
    while (on < end && !ppn_node_id_equal(&on->id, &vm->node))
        on++;
    if (on == end || status->state == PPN_VM_TRASHED)
        return true;
    if (!ensure_capacity(listing))
        return false;
    bool lost = !on->alive && node_gossip_member(flows->pool, &vm->node, &member) == PPN_OK &&
                (member.state == GOSSIP_DEAD || member.state == GOSSIP_UNREACHABLE);
    int64_t replica_ms =
        node_time_local_ms(flows->time, &vm->node, status->protection.replica_unix_ms);
    struct node_metrics_vm *row = &view->vms[view->vm_count++];
    *row =
        (struct node_metrics_vm){.id = vm->info.id,
                                 .on = on,
                                 .state = lost ? PPN_VM_LOST : status->state,
                                 .sizes = ppn_vm_sizes_now(&vm->info.config, status),
                                 .usage = status->report.usage,
                                 .metrics = metrics_of(on->report.report, &vm->info.id),
                                 .replica_age_ms = node_vm_has_copy(vm) ? age_ms(replica_ms) : -1,
                                 .backup_age_ms = age_ms(status->protection.backup_unix_ms)};
    row->sync = vm->info.config.protection.sync && status->protection.sync_state != PPN_SYNC_IDLE;
    row->in_sync = on->alive && status->protection.sync_state == PPN_SYNC_IN_STEP;
    if (row->state == PPN_VM_RUNNING && row->metrics != NULL && on->report.status == NODE_REPORT_OK)
        row->bottlenecks =
            bottlenecks_find(row->metrics, &vm->info.config.demand.io_limits,
                             ppn_balloon_returned_bytes(&vm->info.config, status) > 0);
    memcpy(row->name, vm->info.config.name, sizeof(row->name));
    return true;
}

static int vm_order(const void *first, const void *second)
{
    const struct node_metrics_vm *a = first, *b = second;
    int order = strcmp(a->name, b->name);
    if (order == 0)
        order = strcmp(a->on->name, b->on->name);
    return order != 0 ? order : memcmp(a->id.bytes, b->id.bytes, sizeof(a->id.bytes));
}

static bool list_vms(struct node_metrics_view *view)
{
    struct listing listing = {.view = view};
    uint32_t kept = 0;
    node_vm_each(view->flows->directory, add_vm, &listing);
    if (view->vms != NULL)
        qsort(view->vms, view->vm_count, sizeof(*view->vms), vm_order);
    /* Drops duplicates: a member may list a VM twice, and Prometheus then refuses the whole scrape. */
    for (uint32_t i = 0; view->vms != NULL && i < view->vm_count; i++)
        if (kept == 0 || vm_order(&view->vms[kept - 1], &view->vms[i]) != 0)
            view->vms[kept++] = view->vms[i];
    view->vm_count = kept;
    return !listing.failed;
}

static void on_gathered(void *context)
{
    struct question *question = context;
    struct node_metrics_view view = {.flows = question->flows};
    api_request_watch(question->request, &(struct api_watch){.context = NULL});
    if (list_machines(&view) && list_vms(&view))
        question->answer(&view, question->request);
    else
        api_reply_error(question->request, PPN_ERROR_NO_MEMORY, "out of memory");
    free(view.machines);
    free(view.vms);
    free(question);
}

static void on_gone(void *context, struct api_request *)
{
    struct question *question = context;
    node_reports_cancel(&question->wait);
    free(question);
}

void node_metrics_serve(const struct node_flows *flows, struct api_request *request,
                        node_metrics_answer_fn *answer)
{
    struct question *question = malloc(sizeof(*question));
    if (question == NULL) {
        api_reply_error(request, PPN_ERROR_NO_MEMORY, "out of memory");
        return;
    }
    *question =
        (struct question){flows, request, answer, {.context = question, .done = on_gathered}};
    api_request_watch(request, &(struct api_watch){.context = question, .gone = on_gone});
    node_reports_gather(flows->reports, &question->wait);
}
