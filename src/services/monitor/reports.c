// SPDX-License-Identifier: ISC
#include "services/monitor/reports.h"

#include <stdlib.h>
#include <string.h>
#include <sys/queue.h>

#include "node/peers/peers.h"
#include "node/pool/pool.h"
#include "node/vms/own_vms.h"
#include "services/monitor/alerts.h"
#include "services/monitor/core/metrics_codec.h"
#include "services/monitor/health.h"
#include "services/monitor/sampler.h"

enum { TIMEOUT_S = 3, KEEP_S = 300 };

_Static_assert((int)METRICS_NOTE_MAX == (int)ALERT_NOTE_MAX, "a note is copied in full");

/* A member that this node asks. */
struct source {
    struct source *next;
    struct node_reports *reports;
    struct ppn_node_id id;
    struct node_exchange exchange;
    struct ppn_instant asked_at, heard_at;
    bool slow, failed; /* whether its last answer was slow, or failed */
    struct metrics_report *report;
};

/* A member that waits for the next sample. node_peers bounds their number. */
struct asker {
    LIST_ENTRY(asker) link;
    struct node_reports *reports;
    struct ppn_node_id id;
    struct node_exchange exchange;
};

struct node_reports {
    struct node_reports_config config;
    struct node_sampler *sampler;
    bool sampling;
    struct metrics_report *own;
    struct source *sources;
    uint32_t source_count;
    LIST_HEAD(, asker) askers;
    struct node_reports_wait *waits;
    struct os_timer forget;
};

static size_t report_size(uint32_t vm_count)
{
    return sizeof(struct metrics_report) + vm_count * sizeof(struct metrics_vm);
}

static int64_t ms_since(const struct node_reports *reports, struct ppn_instant then)
{
    return ppn_to_ms(ppn_between(then, os_now(reports->config.pool->loop)));
}

/* ---- this node's report ---- */

static void add_health(const struct node_reports *reports, struct metrics_machine *machine)
{
    const struct alert_health *health = &node_alerts_health(reports->config.alerts)->own;
    if (health->failing != ALERT_UNKNOWN)
        machine->disk_health =
            health->failing == ALERT_GOOD ? METRICS_HEALTH_GOOD : METRICS_HEALTH_FAILING;
    machine->disk_nearly_full = health->full == ALERT_BAD;
    memcpy(machine->disk_note, health->failing_note, sizeof(machine->disk_note));
    alert_clean(machine->disk_note);
    machine->updates = node_health_updates(reports->config.pool);
}

static bool is_asked_for_by(const struct node_reports *reports, const struct ppn_request_id *vm,
                            const struct ppn_node_id *member)
{
    struct ppn_vm_info info;
    return vm_host_find(node_own_vms_host(reports->config.own_vms), vm, &info) &&
           node_vm_allows(reports->config.pool, &info, member);
}

/* Builds the report that this member may see. A machine's metrics reveal what other members' VMs
 * do, so they need `operate`. Returns NULL if memory runs out. */
static struct metrics_report *report_for(const struct node_reports *reports,
                                         const struct ppn_node_id *member)
{
    const struct node_pool *pool = reports->config.pool;
    const struct metrics_store *store = node_sampler_store(reports->sampler);
    struct metrics_report *report = calloc(1, report_size(store->vm_count));
    if (report == NULL)
        return NULL;
    report->has_machine =
        ppn_node_id_equal(member, &pool->identity.id) || node_member_operates(pool, member);
    report->age_ms = node_sampler_machine(reports->sampler, &report->machine);
    add_health(reports, &report->machine);
    for (uint32_t i = 0; i < store->vm_count; i++) {
        const struct metrics_series *vm = store->vms[i];
        if (report->has_machine || is_asked_for_by(reports, &vm->id, member))
            report->vms[report->vm_count++] = (struct metrics_vm){vm->id, vm->metrics};
    }
    return report;
}

static void forget_asker(struct asker *asker)
{
    LIST_REMOVE(asker, link);
    free(asker);
}

static void answer_newest(struct node_reports *reports)
{
    struct asker *asker = LIST_FIRST(&reports->askers);
    struct metrics_report *report = report_for(reports, &asker->id);
    struct ppn_writer writer = ppn_writer(malloc(WIRE_METRICS_MAX), WIRE_METRICS_MAX);
    struct wire_peer_frame frame = {.kind = WIRE_PEER_METRICS};
    enum ppn_error error = report != NULL && writer.data != NULL
                               ? wire_metrics_encode(report, &writer)
                               : PPN_ERROR_NO_MEMORY;
    frame.metrics = ppn_written(&writer);
    if (error == PPN_OK)
        error = node_exchange_send(&asker->exchange, &frame);
    node_exchange_close(&asker->exchange, error != PPN_OK, error, ppn_error_text(error));
    free(writer.data);
    free(report);
    // NOLINTNEXTLINE(clang-analyzer-unix.Malloc): it misses that LIST_REMOVE changes the head.
    forget_asker(asker);
}

static void on_asker_frame(void *context, const struct wire_peer_frame *)
{
    struct asker *asker = context;
    node_exchange_close(&asker->exchange, true, PPN_ERROR_INVALID, "no frame is expected");
    forget_asker(asker);
}

static void on_asker_end(void *context, enum ppn_error, const char *)
{
    forget_asker(context);
}

void node_reports_frame(struct node_reports *reports, struct node_link *link,
                        const struct wire_peer_frame *frame)
{
    struct asker *asker = malloc(sizeof(*asker));
    if (asker == NULL)
        return;
    *asker = (struct asker){
        .reports = reports,
        .id = *node_link_peer(link),
        .exchange = {.context = asker, .on_frame = on_asker_frame, .on_end = on_asker_end}};
    if (node_exchange_accept(link, frame, &asker->exchange, ppn_seconds(TIMEOUT_S)) != PPN_OK) {
        free(asker);
        return;
    }
    LIST_INSERT_HEAD(&reports->askers, asker, link);
    if (!node_sampler_refresh(reports->sampler))
        answer_newest(reports);
}

/* ---- the reports of members ---- */

/* Ends the waits if no further report is worth waiting for. */
static void check_waits(struct node_reports *reports)
{
    if (reports->sampling)
        return;
    for (const struct source *source = reports->sources; source != NULL; source = source->next)
        if (node_exchange_is_open(&source->exchange) && !source->slow &&
            ms_since(reports, source->asked_at) < NODE_REPORTS_WAIT_MS &&
            node_member_alive(reports->config.pool, &source->id))
            return;
    for (struct node_reports_wait *wait = reports->waits; wait != NULL; wait = wait->next)
        os_timer_after(&wait->timer, ppn_ms(0));
}

static void on_sampled(void *context)
{
    struct node_reports *reports = context;
    reports->sampling = false;
    while (!LIST_EMPTY(&reports->askers))
        answer_newest(reports);
    check_waits(reports);
}

static void on_no_report(void *context, enum ppn_error, const char *)
{
    struct source *source = context;
    source->slow = source->failed = true;
    check_waits(source->reports);
}

static void on_report(void *context, const struct wire_peer_frame *frame)
{
    struct source *source = context;
    struct metrics_report *complete = malloc(report_size(PPN_VMS_MAX)), *kept = NULL;
    if (complete != NULL && frame->kind == WIRE_PEER_METRICS &&
        wire_metrics_decode(frame->metrics, complete) == PPN_OK)
        kept = realloc(source->report, report_size(complete->vm_count));
    if (kept != NULL) {
        memcpy(kept, complete, report_size(complete->vm_count));
        source->report = kept;
        source->heard_at = os_now(source->reports->config.pool->loop);
    }
    free(complete);
    source->failed = kept == NULL;
    source->slow = ms_since(source->reports, source->asked_at) >= NODE_REPORTS_WAIT_MS;
    node_exchange_close(&source->exchange, frame->kind != WIRE_PEER_METRICS, PPN_ERROR_INVALID,
                        "figures are expected");
    check_waits(source->reports);
}

static struct source *find_source(const struct node_reports *reports, const struct ppn_node_id *id)
{
    struct source *source = reports->sources;
    while (source != NULL && !ppn_node_id_equal(&source->id, id))
        source = source->next;
    return source;
}

static struct source *add_source(struct node_reports *reports, const struct ppn_node_id *id)
{
    struct source *source = find_source(reports, id);
    if (source != NULL || reports->source_count == NODE_REPORTS_MAX)
        return source;
    source = malloc(sizeof(*source));
    if (source == NULL)
        return NULL;
    *source = (struct source){.next = reports->sources, .reports = reports, .id = *id};
    reports->sources = source;
    reports->source_count++;
    return source;
}

static void drop_sources(struct node_reports *reports, bool all)
{
    struct node_member member;
    for (struct source **link = &reports->sources; *link != NULL;) {
        struct source *source = *link;
        if (!all && node_member_by_id(reports->config.pool, &source->id, &member)) {
            link = &source->next;
            continue;
        }
        node_exchange_close(&source->exchange, true, PPN_ERROR_CANCELLED, "no longer needed");
        *link = source->next;
        reports->source_count--;
        free(source->report);
        free(source);
    }
}

static void forget_all(void *context)
{
    struct node_reports *reports = context;
    drop_sources(reports, true);
    free(reports->own);
    reports->own = NULL;
}

static void ask(struct node_reports *reports, const struct ppn_node_id *id)
{
    const struct node_pool *pool = reports->config.pool;
    struct wire_peer_frame frame = {.kind = WIRE_PEER_METRICS_WANT};
    if (ppn_node_id_equal(id, &pool->identity.id) || !node_member_may_hear(pool, id))
        return;
    struct source *source = add_source(reports, id);
    if (source == NULL || node_exchange_is_open(&source->exchange) ||
        (source->report != NULL && ms_since(reports, source->asked_at) < NODE_SAMPLE_FRESH_MS))
        return;
    source->asked_at = os_now(pool->loop);
    source->exchange =
        (struct node_exchange){.context = source, .on_frame = on_report, .on_end = on_no_report};
    if (node_exchange_open(reports->config.peers, id, &source->exchange, ppn_seconds(TIMEOUT_S),
                           &frame) != PPN_OK)
        source->failed = true;
}

void node_reports_cancel(struct node_reports_wait *wait)
{
    struct node_reports_wait **link = &wait->reports->waits;
    while (*link != wait)
        link = &(*link)->next;
    *link = wait->next;
    os_timer_stop(&wait->timer);
}

static void end_wait(void *context)
{
    struct node_reports_wait *wait = context;
    struct node_reports *reports = wait->reports;
    node_reports_cancel(wait);
    free(reports->own);
    reports->own = report_for(reports, &reports->config.pool->identity.id);
    wait->done(wait->context);
}

void node_reports_gather(struct node_reports *reports, struct node_reports_wait *wait)
{
    const struct node_pool *pool = reports->config.pool;
    struct node_member member;
    wait->reports = reports;
    wait->next = reports->waits;
    reports->waits = wait;
    os_timer_init(&wait->timer, pool->loop, end_wait, wait);
    os_timer_after(&wait->timer, ppn_ms(NODE_REPORTS_WAIT_MS));
    os_timer_after(&reports->forget, ppn_seconds(KEEP_S));
    reports->sampling = node_sampler_refresh(reports->sampler);
    drop_sources(reports, false);
    for (uint32_t cursor = 0; node_member_next(pool, &cursor, &member);)
        ask(reports, &member.id);
    check_waits(reports);
}

struct node_report node_report_of(struct node_reports *reports, const struct ppn_node_id *member)
{
    const struct node_pool *pool = reports->config.pool;
    const struct source *source = find_source(reports, member);
    struct node_report found = {.status = NODE_REPORT_WAITING};
    if (ppn_node_id_equal(member, &pool->identity.id))
        return reports->own != NULL
                   ? (struct node_report){NODE_REPORT_OK, reports->own, reports->own->age_ms}
                   : found;
    if (source != NULL && source->report != NULL)
        found = (struct node_report){NODE_REPORT_OK, source->report,
                                     source->report->age_ms + ms_since(reports, source->heard_at)};
    if (!node_member_may_hear(pool, member) || (source != NULL && source->failed))
        found.status = NODE_REPORT_SILENT;
    return found;
}

const struct node_sampler *node_reports_sampler(const struct node_reports *reports)
{
    return reports->sampler;
}

struct node_reports *node_reports_open(const struct node_reports_config *config)
{
    struct node_reports *reports = calloc(1, sizeof(*reports));
    if (reports == NULL)
        return NULL;
    struct node_sampler_config sampler = {config->pool, node_own_vms_host(config->own_vms), reports,
                                          on_sampled};
    reports->config = *config;
    reports->sampler = node_sampler_open(&sampler);
    if (reports->sampler == NULL) {
        free(reports);
        return NULL;
    }
    os_timer_init(&reports->forget, config->pool->loop, forget_all, reports);
    return reports;
}

void node_reports_close(struct node_reports *reports)
{
    if (reports == NULL)
        return;
    for (struct asker *asker = LIST_FIRST(&reports->askers), *next = NULL; asker != NULL;
         asker = next) {
        next = LIST_NEXT(asker, link);
        node_exchange_close(&asker->exchange, true, PPN_ERROR_CLOSED, "ppn-node is stopping");
        free(asker);
    }
    os_timer_stop(&reports->forget);
    forget_all(reports);
    node_sampler_close(reports->sampler);
    free(reports);
}
