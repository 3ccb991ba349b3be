// SPDX-License-Identifier: ISC

/* GET /v1/metrics, in the text format of Prometheus. People's dashboards and alerts rely on these
 * names: add new ones, but never rename one. */

#include <inttypes.h>
#include <string.h>

#include "api/api_text.h"
#include "node/api/action.h"
#include "services/failover/route_what_if.h"
#include "services/monitor/alerts.h"
#include "services/monitor/metrics_view.h"
#include "services/problem/core/list.h"

/* The values that are exported in addition to those of enum metric. */
enum fact {
    CPUS = METRICS_COUNT,
    MEMORY_SIZE,
    DISK_SIZE,
    UP,
    REPORTING,
    ON_BATTERY,
    LID_CLOSED,
    THROTTLED,
    DISK_FAILING,
    DISK_NEARLY_FULL,
    FILESYSTEM_SIZE,
    FILESYSTEM_USED,
    REPLICA_AGE,
    REPLICA_IN_SYNC,
    BACKUP_AGE,
    VERDICT /* plus an enum bottleneck */
};

struct family {
    uint32_t fact; /* an enum fact or an enum metric */
    int decimals;  /* the decimal places in the integer that holds the value */
    const char *name, *help;
};

static const struct family of_machines[] = {
    {UP, 0, "up", "Whether the machine answers."},
    {REPORTING, 0, "reporting", "Whether the machine sends its metrics."},
    {CPUS, 0, "cpus", "Logical processors."},
    {METRIC_CPU, 3, "cpu_seconds_total", "Time that all processors together were busy."},
    {MEMORY_SIZE, 0, "memory_size_bytes", "Memory."},
    {METRIC_MEMORY, 0, "memory_used_bytes", "Memory that is not available."},
    {DISK_SIZE, 0, "disk_size_bytes", "Size of the file system that holds the VMs."},
    {METRIC_DISK, 0, "disk_used_bytes", "Space of that file system that is not available."},
    {METRIC_DISK_READ, 0, "disk_read_bytes_total", "Bytes read from all disks."},
    {METRIC_DISK_WRITE, 0, "disk_written_bytes_total", "Bytes written to all disks."},
    {METRIC_RECEIVE, 0, "network_receive_bytes_total", "Bytes received by all network interfaces."},
    {METRIC_TRANSMIT, 0, "network_transmit_bytes_total", "Bytes sent by all network interfaces."},
    {METRIC_TEMPERATURE, 1, "temperature_celsius", "Temperature of the processor."},
    {METRIC_BATTERY, 2, "battery_ratio", "Charge of the battery, from 0 to 1."},
    {ON_BATTERY, 0, "on_battery", "Whether it runs on its battery."},
    {LID_CLOSED, 0, "lid_closed", "Whether its lid is closed."},
    {THROTTLED, 0, "throttled", "Whether heat slows its processors down."},
    {DISK_FAILING, 0, "disk_failing", "Whether a disk reports a fault or cannot be written."},
    {DISK_NEARLY_FULL, 0, "disk_nearly_full", "Whether its disk is nearly full."}};

static const struct family of_vms[] = {
    {UP, 0, "running", "Whether the VM runs."},
    {CPUS, 0, "cpus", "Virtual processors."},
    {METRIC_CPU, 3, "cpu_seconds_total", "Processor time that it used on its machine."},
    {MEMORY_SIZE, 0, "memory_size_bytes", "Memory that the guest sees."},
    {METRIC_MEMORY, 0, "memory_used_bytes", "Memory that it uses on its machine."},
    {DISK_SIZE, 0, "disk_size_bytes", "Size of the disk that the guest sees."},
    {METRIC_DISK, 0, "disk_used_bytes", "Space that its disk uses on its machine."},
    {METRIC_DISK_READ, 0, "disk_read_bytes_total", "Bytes that the guest read."},
    {METRIC_DISK_WRITE, 0, "disk_written_bytes_total", "Bytes that the guest wrote."},
    {METRIC_RECEIVE, 0, "network_receive_bytes_total", "Bytes that the guest received."},
    {METRIC_TRANSMIT, 0, "network_transmit_bytes_total", "Bytes that the guest sent."},
    {METRIC_CPU_WAIT, 3, "cpu_wait_seconds_total",
     "Time that all its virtual processors together waited for a real one."},
    {METRIC_DISK_TIME, 6, "disk_wait_seconds_total",
     "Time that all its disk requests together took."},
    {METRIC_DISK_REQUESTS, 0, "disk_requests_total",
     "Reads, writes and flushes that the guest completed."},
    {METRIC_DISK_OPERATIONS, 0, "disk_operations_total",
     "Reads and writes, as an IOPS limit counts them."},
    {VERDICT + BOTTLENECK_CPU_WAIT, 0, "waits_for_cpu",
     "Whether other work on its machine slows it down."},
    {VERDICT + BOTTLENECK_CPU_LIMIT, 0, "at_cpu_limit",
     "Whether it uses all of its own processors."},
    {VERDICT + BOTTLENECK_DISK_WAIT, 0, "waits_for_disk",
     "Whether a slow or busy disk slows it down."},
    {VERDICT + BOTTLENECK_IO_LIMIT, 0, "at_io_limit",
     "Whether its own disk I/O limit slows it down."},
    {VERDICT + BOTTLENECK_SHRUNK, 0, "shrunk", "Whether it has less than its full memory."},
    {FILESYSTEM_SIZE, 0, "filesystem_size_bytes",
     "Space for an app's data, or size of the guest's fullest file system."},
    {FILESYSTEM_USED, 0, "filesystem_used_bytes", "Used part of that space."},
    {REPLICA_AGE, 3, "copy_age_seconds", "Age of its replica."},
    {REPLICA_IN_SYNC, 0, "copy_in_step",
     "With synchronous replication: whether its replica is in sync."},
    {BACKUP_AGE, 3, "backup_age_seconds", "Age of the data in its newest backup."}};

static uint64_t value_of(const struct metrics *metrics, uint32_t metric)
{
    return metric_is_counter(metric) ? metrics->total[metric] : metrics->now[metric];
}

static uint64_t when(bool known, uint64_t value)
{
    return known ? value : METRIC_UNKNOWN;
}

/* A silent machine exports no values, because its last ones would look current. */
static uint64_t machine_value(const struct node_metrics_machine *row, uint32_t fact)
{
    const struct metrics_machine *machine = &row->machine;
    bool silent = row->report.status == NODE_REPORT_SILENT;
    bool reporting = row->report.status == NODE_REPORT_OK && !row->hidden;
    switch (fact) {
    case UP:
        return row->alive;
    case REPORTING:
        return reporting;
    case CPUS:
        return when(machine->cpus != 0, machine->cpus);
    case MEMORY_SIZE:
        return when(machine->memory_bytes != 0, machine->memory_bytes);
    case DISK_SIZE:
        return when(machine->disk_bytes != 0, machine->disk_bytes);
    case ON_BATTERY:
        return when(row->power != PPN_POWER_UNKNOWN, row->power == PPN_POWER_BATTERY);
    case LID_CLOSED:
        return when(row->alive, row->lid_closed);
    case THROTTLED:
        return when(row->alive, row->throttled);
    case DISK_FAILING:
        return when(!silent && machine->disk_health != METRICS_HEALTH_UNKNOWN,
                    machine->disk_health == METRICS_HEALTH_FAILING);
    case DISK_NEARLY_FULL:
        return when(reporting, machine->disk_nearly_full);
    default:
        return when(!silent, value_of(&machine->metrics, fact));
    }
}

static uint64_t vm_value(const struct node_metrics_vm *row, uint32_t fact)
{
    if (fact >= VERDICT) {
        enum bottleneck_verdict verdict = row->bottlenecks.of[fact - VERDICT];
        return when(verdict != BOTTLENECK_UNKNOWN, verdict == BOTTLENECK_YES);
    }
    switch (fact) {
    case UP:
        return row->state == PPN_VM_RUNNING;
    case CPUS:
        return row->sizes.vcpus;
    case MEMORY_SIZE:
        return row->sizes.memory_bytes;
    case DISK_SIZE:
        return row->sizes.disk_bytes;
    case FILESYSTEM_SIZE:
    case FILESYSTEM_USED:
        return when(row->on->alive && row->usage.total_bytes > 0,
                    fact == FILESYSTEM_SIZE ? row->usage.total_bytes : row->usage.used_bytes);
    case REPLICA_AGE:
        return when(row->replica_age_ms >= 0, (uint64_t)row->replica_age_ms);
    case REPLICA_IN_SYNC:
        return when(row->sync, row->in_sync);
    case BACKUP_AGE:
        return when(row->backup_age_ms >= 0, (uint64_t)row->backup_age_ms);
    default:
        return row->metrics != NULL && row->on->report.status == NODE_REPORT_OK
                   ? value_of(row->metrics, fact)
                   : METRIC_UNKNOWN;
    }
}

static void add_head(struct api_request *request, const char *kind, const struct family *family)
{
    api_text_add(request, "# HELP ppn_%s_%s %s\n# TYPE ppn_%s_%s %s\n", kind, family->name,
                 family->help, kind, family->name,
                 metric_is_counter(family->fact) ? "counter" : "gauge");
}

/* `vm` is NULL for a machine. */
static void add_sample(struct api_request *request, const struct family *family, const char *node,
                       const struct node_metrics_vm *vm, uint64_t value)
{
    static const uint64_t scales[] = {1, 10, 100, 1000, 10000, 100000, 1000000};
    uint64_t scale = scales[family->decimals];
    char id[PPN_UUID_TEXT];
    if (value == METRIC_UNKNOWN)
        return;
    api_text_add(request, "ppn_%s_%s{node=", vm != NULL ? "vm" : "node", family->name);
    api_text_add_quoted(request, node);
    if (vm != NULL) {
        ppn_request_id_text(&vm->id, id);
        api_text_add(request, ",id=\"%s\",vm=", id);
        api_text_add_quoted(request, vm->name);
    }
    if (scale == 1)
        api_text_add(request, "} %" PRIu64 "\n", value);
    else
        api_text_add(request, "} %" PRIu64 ".%0*" PRIu64 "\n", value / scale, family->decimals,
                     value % scale);
}

/* Exports whether the pool can lose a machine. There is no value while this node cannot know. */
static void add_safety(struct api_request *request, const struct node_flows *flows)
{
    static const struct family of_pool = {UP, 0, "can_lose_any_node",
                                          "Whether the pool can lose any one machine."};
    static const struct family of_node = {UP, 0, "can_be_lost",
                                          "Whether the pool can lose this machine."};
    json_t *answer = node_what_if_pool(flows), *nodes = json_object_get(answer, "nodes");
    add_head(request, "pool", &of_pool);
    if (answer != NULL && json_object_get(answer, "unknown") == NULL)
        api_text_add(request, "ppn_pool_%s %d\n", of_pool.name,
                     json_is_true(json_object_get(answer, "safe")));
    add_head(request, "node", &of_node);
    for (size_t i = 0; i < json_array_size(nodes); i++) {
        const char *name = NULL;
        int safe = 0;
        if (json_unpack(json_array_get(nodes, i), "{ss sb}", "node", &name, "safe", &safe) == 0)
            add_sample(request, &of_node, name, NULL, safe != 0);
    }
    json_decref(answer);
}

static bool has_same_labels(const struct problem *a, const struct problem *b)
{
    const struct problem_type *first = problem_type(a->row), *second = problem_type(b->row);
    return strcmp(a->subject.name, b->subject.name) == 0 && a->implied == b->implied &&
           first->severity == second->severity && first->subject == second->subject &&
           strcmp(first->code, second->code) == 0;
}

/* Exports the field `problems` of the status, without its limits. */
static void add_problems(struct api_request *request, const struct node_flows *flows)
{
    static const struct family family = {UP, 0, "problem", "1 for each problem of the pool."};
    struct problem_list list = {0};
    node_alerts_problems(flows->alerts, &list);
    add_head(request, "pool", &family);
    for (const struct problem *one = list.items; one != NULL && one < list.items + list.count;
         one++) {
        const struct problem_type *type = problem_type(one->row);
        bool skip = one->implied || type->severity == PROBLEM_SEVERITY_PASSED;
        for (const struct problem *earlier = one; !skip && earlier > list.items; earlier--)
            skip = has_same_labels(earlier - 1, one); /* Prometheus refuses a repeated series */
        if (skip)
            continue;
        api_text_add(
            request,
            "ppn_pool_problem{code=\"%s\",severity=\"%s\",subject_type=\"%s\",subject=", type->code,
            problem_severity_name(type->severity), problem_subject_type_name(type->subject));
        api_text_add_quoted(request, one->subject.name);
        api_text_add(request, "} 1\n");
    }
    problem_list_free(&list);
}

static void answer(const struct node_metrics_view *view, struct api_request *request)
{
    add_safety(request, view->flows);
    add_problems(request, view->flows);
    for (size_t m = 0; m < sizeof(of_machines) / sizeof(of_machines[0]); m++) {
        add_head(request, "node", &of_machines[m]);
        for (uint32_t i = 0; i < view->machine_count; i++)
            add_sample(request, &of_machines[m], view->machines[i].name, NULL,
                       machine_value(&view->machines[i], of_machines[m].fact));
    }
    for (size_t m = 0; m < sizeof(of_vms) / sizeof(of_vms[0]); m++) {
        add_head(request, "vm", &of_vms[m]);
        for (uint32_t i = 0; i < view->vm_count; i++)
            add_sample(request, &of_vms[m], view->vms[i].on->name, &view->vms[i],
                       vm_value(&view->vms[i], of_vms[m].fact));
    }
    api_text_end(request, "text/plain; version=0.0.4; charset=utf-8");
}

static void run(const struct node_call *call)
{
    node_metrics_serve(call->flows, call->request, answer);
}

const struct node_action node_action_prometheus = {.no_vm = true, .run = run};
