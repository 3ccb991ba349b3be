// SPDX-License-Identifier: ISC

/* GET /v1/figures, and the routes for the last day of one machine or VM. */

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "api/api_text.h"
#include "lib/base/step.h"
#include "lib/model/vm_fields.h"
#include "lib/os/os_clock.h"
#include "node/api/action.h"
#include "node/api/find.h"
#include "node/api/remote.h"
#include "node/membership/time.h"
#include "services/monitor/metrics_view.h"
#include "services/monitor/sampler.h"

/* A metric without a key is not shown. */
static const char *const keys[METRICS_COUNT] = {
    [METRIC_CPU] = "cpu_percent",
    [METRIC_MEMORY] = "memory_used_bytes",
    [METRIC_DISK] = "disk_used_bytes",
    [METRIC_DISK_READ] = "disk_read_bytes_per_s",
    [METRIC_DISK_WRITE] = "disk_write_bytes_per_s",
    [METRIC_RECEIVE] = "network_receive_bytes_per_s",
    [METRIC_TRANSMIT] = "network_transmit_bytes_per_s",
    [METRIC_TEMPERATURE] = "temperature_celsius",
    [METRIC_BATTERY] = "battery_percent",
    [METRIC_CPU_WAIT] = "cpu_wait_percent",
    [METRIC_DISK_OPERATIONS] = "disk_operations_per_s",
    [METRIC_DISK_WAIT] = "disk_wait_ms",
};

static const char *const bottleneck_keys[BOTTLENECKS] = {
    [BOTTLENECK_CPU_WAIT] = "waits_for_cpu",
    [BOTTLENECK_CPU_LIMIT] = "at_cpu_limit",
    [BOTTLENECK_DISK_WAIT] = "waits_for_disk",
    [BOTTLENECK_IO_LIMIT] = "at_io_limit",
    [BOTTLENECK_SHRUNK] = "shrunk",
};

static void add_value(struct api_request *request, uint32_t metric, uint64_t value)
{
    if (value == METRIC_UNKNOWN)
        api_text_add(request, "null");
    else if (metric == METRIC_CPU || metric == METRIC_CPU_WAIT || metric == METRIC_TEMPERATURE)
        api_text_add(request, "%" PRIu64 ".%" PRIu64, value / 10, value % 10);
    else if (metric == METRIC_DISK_WAIT)
        api_text_add(request, "%" PRIu64 ".%03" PRIu64, value / 1000, value % 1000);
    else
        api_text_add(request, "%" PRIu64, value);
}

/* A member chooses these numbers, and JSON parsers refuse one that is too large. */
static void add_sizes(struct api_request *request, uint32_t cpus, uint64_t memory, uint64_t disk)
{
    api_text_add(
        request,
        ",\"cpus\":%" PRIu32 ",\"memory_total_bytes\":%" PRIu64 ",\"disk_total_bytes\":%" PRIu64,
        cpus, memory < METRIC_MAX ? memory : METRIC_MAX, disk < METRIC_MAX ? disk : METRIC_MAX);
}

static void add_text(struct api_request *request, const char *key, const char *text)
{
    api_text_add(request, ",\"%s\":", key);
    api_text_add_quoted(request, text);
}

static void add_flag(struct api_request *request, const char *key, bool flag)
{
    api_text_add(request, ",\"%s\":%s", key, flag ? "true" : "false");
}

/* ---- the latest ---- */

static void add_metrics(struct api_request *request, const struct metrics *metrics)
{
    if (metrics->window_ms != 0)
        api_text_add(request, ",\"window_ms\":%" PRIu32, metrics->window_ms);
    for (uint32_t i = 0; i < METRICS_COUNT; i++) {
        if (keys[i] == NULL || metrics->now[i] == METRIC_UNKNOWN)
            continue;
        api_text_add(request, ",\"%s\":", keys[i]);
        add_value(request, i, metrics->now[i] < METRIC_MAX ? metrics->now[i] : METRIC_MAX);
    }
}

static void add_status(struct api_request *request, const struct node_report *report, bool hidden)
{
    static const char *const words[] = {"ok", "waiting", "silent"};
    add_text(request, "status", hidden ? "hidden" : words[report->status]);
    if (!hidden && report->report != NULL)
        api_text_add(request, ",\"age_ms\":%" PRId64, report->age_ms);
}

static void add_machine(struct api_request *request, const struct node_metrics_machine *row)
{
    static const char *const powers[] = {"unknown", "mains", "battery"};
    static const char *const healths[] = {"unknown", "good", "failing"};
    const struct metrics_machine *machine = &row->machine;
    char id[PPN_HEX_MAX];
    ppn_hex(row->id.bytes, sizeof(row->id.bytes), id);
    api_text_add(request, "{\"id\":\"%s\"", id);
    add_text(request, "name", row->name);
    add_status(request, &row->report, row->hidden);
    add_sizes(request, machine->cpus, machine->memory_bytes, machine->disk_bytes);
    add_metrics(request, &machine->metrics);
    add_text(request, "power", powers[row->power <= PPN_POWER_BATTERY ? row->power : 0]);
    add_flag(request, "lid_closed", row->lid_closed);
    add_flag(request, "throttled", row->throttled);
    add_text(request, "disk_health", healths[machine->disk_health]);
    if (machine->disk_health == METRICS_HEALTH_FAILING && machine->disk_note[0] != '\0')
        add_text(request, "disk_note", machine->disk_note);
    add_flag(request, "disk_nearly_full", machine->disk_nearly_full);
    if (machine->updates.lists_unix_ms > 0)
        api_text_add(request,
                     ",\"updates\":{\"pending\":%" PRIu32 ",\"security\":%" PRIu32
                     ",\"lists_unix_ms\":%" PRId64 "}",
                     machine->updates.pending, machine->updates.security,
                     machine->updates.lists_unix_ms);
    api_text_add(request, "}");
}

static void add_vm(struct api_request *request, const struct node_metrics_vm *row)
{
    char id[PPN_UUID_TEXT];
    ppn_request_id_text(&row->id, id);
    api_text_add(request, "{\"id\":\"%s\"", id);
    add_text(request, "name", row->name);
    add_text(request, "node", row->on->name);
    add_text(request, "state", ppn_vm_state_name(row->state));
    add_status(request, &row->on->report, false);
    add_sizes(request, row->sizes.vcpus, row->sizes.memory_bytes, row->sizes.disk_bytes);
    if (row->metrics != NULL)
        add_metrics(request, row->metrics);
    for (uint32_t i = 0; i < BOTTLENECKS; i++)
        if (row->bottlenecks.of[i] != BOTTLENECK_UNKNOWN)
            add_flag(request, bottleneck_keys[i], row->bottlenecks.of[i] == BOTTLENECK_YES);
    api_text_add(request, "}");
}

static void answer_latest(const struct node_metrics_view *view, struct api_request *request)
{
    api_text_add(request, "{\"schema\":%d,\"time_unix_ms\":%" PRId64, API_SCHEMA,
                 os_clock_wall().unix_ms);
    add_text(request, "seen_from", view->flows->pool->name);
    api_text_add(request, ",\"nodes\":[");
    for (uint32_t i = 0; i < view->machine_count; i++) {
        api_text_add(request, "%s", i > 0 ? "," : "");
        add_machine(request, &view->machines[i]);
    }
    api_text_add(request, "],\"vms\":[");
    for (uint32_t i = 0; i < view->vm_count; i++) {
        api_text_add(request, "%s", i > 0 ? "," : "");
        add_vm(request, &view->vms[i]);
    }
    api_text_add(request, "]}\n");
    api_text_end(request, NULL);
}

static void run_latest(const struct node_call *call)
{
    node_metrics_serve(call->flows, call->request, answer_latest);
}

/* ---- a day ---- */

/* Returns 0 after answering the request with an error. */
static uint32_t read_minutes(struct api_request *request)
{
    const char *text = api_request_parameter(request, "minutes");
    if (text == NULL)
        return METRICS_DAY_MINUTES;
    unsigned long minutes = text[strspn(text, "0123456789")] == '\0' ? strtoul(text, NULL, 10) : 0;
    if (minutes >= 1 && minutes <= METRICS_DAY_MINUTES)
        return (uint32_t)minutes;
    api_reply_error(request, PPN_ERROR_INVALID,
                    "parameter \"minutes\" must be a number from 1 to %d; only a day is kept",
                    METRICS_DAY_MINUTES);
    return 0;
}

/* `series` is NULL for a VM that was never sampled. */
static void answer_day(const struct node_call *call, const char *name, struct ppn_vm_sizes sizes,
                       const struct metrics_series *series)
{
    struct api_request *request = call->request;
    const struct metrics_store *store =
        node_sampler_store(node_reports_sampler(call->flows->reports));
    struct ppn_instant now = os_now(call->flows->pool->loop);
    int64_t present = metrics_store_minute(store, now);
    int64_t unix_minute = metrics_store_unix_minute(store, now, node_time_now(call->flows->time));
    int64_t minutes = read_minutes(request);
    if (minutes == 0)
        return;
    api_text_add(request, "{\"schema\":%d,\"step_s\":60", API_SCHEMA);
    add_text(request, "name", name);
    add_sizes(request, sizes.vcpus, sizes.memory_bytes, sizes.disk_bytes);
    api_text_add(request, ",\"time\":[");
    for (int64_t age = minutes - 1; age >= 0; age--)
        api_text_add(request, "%" PRId64 "%s", (unix_minute - age) * 60, age > 0 ? "," : "]");
    for (uint32_t i = 0; i < METRICS_COLUMNS; i++) {
        enum metric metric = metrics_column(series != NULL ? series->subject : METRICS_OF_VM, i);
        api_text_add(request, ",%s\"%s\":[", i == 0 ? "\"columns\":{" : "", keys[metric]);
        for (int64_t age = minutes - 1; age >= 0; age--) {
            uint16_t cell =
                series != NULL ? metrics_series_get(series, present - age, i) : METRICS_NO_CELL;
            add_value(request, metric, metrics_cell_value(cell));
            api_text_add(request, "%s", age > 0 ? "," : "]");
        }
    }
    api_text_add(request, "}}\n");
    api_text_end(request, NULL);
}

static void run_vm_day(const struct node_call *call)
{
    const struct ppn_vm_info *info = &call->vm.info;
    const struct metrics_store *store =
        node_sampler_store(node_reports_sampler(call->flows->reports));
    answer_day(call, info->config.name, ppn_vm_sizes_now(&info->config, &info->status),
               metrics_store_vm(store, &info->id));
}

static enum ppn_error check_forward(const struct node_call *call, const struct node_member *member,
                                    struct ppn_failure *failure)
{
    const struct node_pool *pool = call->flows->pool;
    if (!api_request_asker(call->request).local)
        return ppn_fail(failure, PPN_ERROR_NOT_FOUND, "%s has only its own metrics", pool->name);
    if (!node_member_may_hear(pool, &member->id))
        return ppn_fail(
            failure, PPN_ERROR_UNREACHABLE,
            "%s stores its own metrics, and cannot be reached; try again when it is back",
            member->name);
    return PPN_OK;
}

static void answer_own_day(const struct node_call *call)
{
    const struct node_sampler *sampler = node_reports_sampler(call->flows->reports);
    struct metrics_machine machine;
    (void)node_sampler_machine(sampler, &machine);
    struct ppn_vm_sizes sizes = {machine.memory_bytes, machine.disk_bytes, machine.cpus};
    answer_day(call, call->flows->pool->name, sizes, node_sampler_store(sampler)->machine);
}

static void run_node_day(const struct node_call *call)
{
    const struct node_pool *pool = call->flows->pool;
    struct node_member member = {.id = pool->identity.id};
    struct ppn_failure failure;
    struct api_who who;
    if (api_who_parse(api_request_segment(call->request, 0), &who, &failure) != PPN_OK) {
        api_reply_failure(call->request, &failure);
        return;
    }
    /* This machine accepts its own name even while it is not a member. */
    if ((pool->phase == NODE_MEMBER || strcmp(who.text, pool->name) != 0) &&
        !node_serve_member(call->flows, call->request, &who, &member))
        return;
    bool here = ppn_node_id_equal(&member.id, &pool->identity.id);
    if (here && !api_request_asker(call->request).local &&
        !node_member_operates(pool, &call->asker))
        api_reply_with(call->request, PPN_ERROR_UNAUTHORIZED, PPN_NEXT(LIST_RIGHTS),
                       "only machines with the `operate` permission can see the metrics of other "
                       "machines; see {next}");
    else if (here)
        answer_own_day(call);
    else if (check_forward(call, &member, &failure) != PPN_OK)
        api_reply_failure(call->request, &failure);
    else
        node_remote_forward(call->flows->remote, call->request, &member.id);
}

const struct node_action node_action_latest_metrics = {.no_vm = true, .run = run_latest};
const struct node_action node_action_node_metrics = {.no_vm = true, .run = run_node_day};
const struct node_action node_action_vm_metrics = {.while_held = true, .run = run_vm_day};
