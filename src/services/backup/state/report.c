// SPDX-License-Identifier: ISC
#include "services/backup/state/report.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/log.h"
#include "node/pool/shared_settings.h"
#include "node/vms/directory.h"

/* A setting's name is PREFIX, the kind, a slash, and the start of the writer's id. */
#define PREFIX "backup-report/"
enum { WRITER_BYTES = 8, EVENTS_MAX = 32768 };

struct node_report {
    const struct node_pool *pool;
    struct node_shared *shared;
    const struct node_directory *directory;
    struct node_shared_watch watch;
    void (*changed)(void *context);
    void *context;
    bool wrote; /* once set, this node's events here may be newer than the settings */
    struct report_event *events; /* sorted by VM */
    size_t count, capacity;
};

static const struct ppn_request_id no_vm;

static void name_of(const struct node_report *report, enum report_kind kind,
                    char name[static NODE_SHARED_NAME_MAX + 1])
{
    char writer[2 * WRITER_BYTES + 1];
    ppn_hex(report->pool->identity.id.bytes, WRITER_BYTES, writer);
    (void)snprintf(name, NODE_SHARED_NAME_MAX + 1, PREFIX "%s/%s", report_kind_words[kind], writer);
}

static int by_vm(const void *left, const void *right)
{
    const struct report_event *a = left, *b = right;
    return memcmp(&a->vm, &b->vm, sizeof(a->vm));
}

static void append(struct node_report *report, const struct report_event *event)
{
    if (report->count == report->capacity) {
        size_t capacity = report->capacity > 0 ? 2 * report->capacity : 16;
        struct report_event *events =
            capacity <= EVENTS_MAX ? realloc(report->events, capacity * sizeof(*events)) : NULL;
        if (events == NULL)
            return;
        report->events = events;
        report->capacity = capacity;
    }
    report->events[report->count++] = *event;
}

static void sort(struct node_report *report)
{
    if (report->count > 0)
        qsort(report->events, report->count, sizeof(*report->events), by_vm);
}

static void read_kind(struct node_report *report, enum report_kind kind)
{
    char own[NODE_SHARED_NAME_MAX + 1], prefix[NODE_SHARED_NAME_MAX + 1];
    struct node_shared_entry entry;
    struct report_event event;
    name_of(report, kind, own);
    (void)snprintf(prefix, sizeof(prefix), PREFIX "%s/", report_kind_words[kind]);
    for (uint32_t cursor = 0; node_shared_next(report->shared, prefix, &cursor, &entry);) {
        bool is_own = strcmp(entry.name, own) == 0;
        for (size_t i = 0; !(is_own && report->wrote) && i < json_array_size(entry.value); i++) {
            if (!report_event_read(json_array_get(entry.value, i), kind, &event))
                continue;
            event.own = is_own;
            append(report, &event);
        }
    }
}

static void read_all(struct node_report *report)
{
    size_t kept = 0;
    for (size_t i = 0; report->wrote && i < report->count; i++)
        if (report->events[i].own)
            report->events[kept++] = report->events[i];
    report->count = kept;
    for (enum report_kind kind = 0; kind < REPORT_KINDS; kind++)
        read_kind(report, kind);
    sort(report);
}

static void on_changed(void *context)
{
    struct node_report *report = context;
    read_all(report);
    report->changed(report->context);
}

const struct report_event *node_report_find(const struct node_report *report,
                                            const struct ppn_request_id *vm, enum report_kind kind,
                                            const char *repo)
{
    static const struct report_event none;
    const struct report_event *found = &none;
    struct report_event key = {.vm = vm != NULL ? *vm : no_vm};
    size_t low = 0;
    for (size_t high = report->count; low < high;) {
        size_t middle = low + (high - low) / 2;
        if (by_vm(&report->events[middle], &key) < 0)
            low = middle + 1;
        else
            high = middle;
    }
    for (; low < report->count && by_vm(&report->events[low], &key) == 0; low++) {
        const struct report_event *event = &report->events[low];
        if (event->kind == kind && event->order > found->order &&
            (repo == NULL || strcmp(event->repo, repo) == 0))
            found = event;
    }
    return found;
}

uint64_t node_report_last_made(const struct node_report *report, const char *repo)
{
    uint64_t last = 0;
    for (size_t i = 0; i < report->count; i++) {
        const struct report_event *event = &report->events[i];
        if (event->kind == REPORT_MADE && event->order > last && strcmp(event->repo, repo) == 0)
            last = event->order;
    }
    return last;
}

struct search {
    const struct node_report *report;
    bool *listed; /* one flag for each event */
};

static bool mark_listed(void *context, const struct node_vm *vm)
{
    const struct search *search = context;
    for (size_t i = 0; i < search->report->count; i++)
        search->listed[i] |= ppn_request_id_equal(&search->report->events[i].vm, &vm->info.id);
    return true;
}

/* Drops this node's events of the same kind that `event` replaces, or whose VM has been removed
 * permanently. */
static void drop_replaced(struct node_report *report, const struct report_event *event)
{
    struct search search = {report, calloc(report->count + 1, sizeof(bool))};
    size_t kept = 0;
    if (search.listed != NULL)
        node_vm_each(report->directory, mark_listed, &search);
    for (size_t i = 0; i < report->count; i++) {
        const struct report_event *old = &report->events[i];
        bool gone =
            search.listed != NULL && !search.listed[i] && !ppn_request_id_equal(&old->vm, &no_vm);
        bool replaced = by_vm(old, event) == 0 && strcmp(old->repo, event->repo) == 0;
        if (!old->own || old->kind != event->kind || !(gone || replaced))
            report->events[kept++] = *old;
    }
    report->count = kept;
    free(search.listed);
}

static void on_written(void *, const struct ppn_failure *failure)
{
    if (failure != NULL)
        ppn_log(PPN_LOG_WARN, "backup-report", "cause=\"%s\"", failure->text);
}

static void write_kind(struct node_report *report, enum report_kind kind)
{
    char name[NODE_SHARED_NAME_MAX + 1];
    struct ppn_failure failure;
    json_t *list = json_array();
    if (list == NULL)
        return;
    for (size_t i = 0; i < report->count; i++)
        if (report->events[i].own && report->events[i].kind == kind)
            (void)json_array_append_new(list, report_event_json(&report->events[i]));
    name_of(report, kind, name);
    if (node_shared_set(report->shared, name, list, NODE_SHARED_PRIVATE, on_written, report,
                        &failure) != PPN_OK)
        on_written(report, &failure);
    json_decref(list);
}

void node_report_add(struct node_report *report, struct report_event event)
{
    event.own = true;
    event.order = 1;
    for (size_t i = 0; i < report->count; i++)
        if (report->events[i].order >= event.order && report->events[i].order < INT64_MAX)
            event.order = report->events[i].order + 1;
    drop_replaced(report, &event);
    append(report, &event);
    sort(report);
    report->wrote = true;
    write_kind(report, event.kind);
}

struct node_report *node_report_open(const struct node_pool *pool, struct node_shared *shared,
                                     const struct node_directory *directory,
                                     void (*changed)(void *context), void *context)
{
    struct node_report *report = calloc(1, sizeof(*report));
    if (report == NULL)
        return NULL;
    *report = (struct node_report){.pool = pool,
                                   .shared = shared,
                                   .directory = directory,
                                   .watch = {.changed = on_changed, .context = report},
                                   .changed = changed,
                                   .context = context};
    node_shared_watch(shared, &report->watch);
    read_all(report);
    return report;
}

void node_report_close(struct node_report *report)
{
    if (report == NULL)
        return;
    node_shared_unwatch(report->shared, &report->watch);
    node_shared_forget(report->shared, report);
    free(report->events);
    free(report);
}
