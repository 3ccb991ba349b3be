// SPDX-License-Identifier: ISC
#include "clone/copy.h"

#include <stdlib.h>
#include <string.h>

#include "clone/copy_files.h"
#include "clone/copy_key.h"
#include "clone/copy_source.h"
#include "node/images/vm_files.h"
#include "node/vms/spawn/name_claims.h"
#include "node/vms/vm_owner.h"
#include "os/os_clock.h"
#include "vm/move/vm_arrival.h"

enum {
    POLL_MS = 50,
    PATIENCE_S = 30 /* for the new VM to run, and for a daemon that has just started */
};

enum step { SNAPSHOT, COPY, TIDY, SUM, RECEIVE, CHECK, FETCH, TAKE, ACCEPT, START, UNDO, STEPS };

static const struct {
    const char *name, *text;
} steps[STEPS] = {
    [SNAPSHOT] = {"snapshot", "Taking a snapshot"},
    [COPY] = {"copy", "Copying the disk"},
    [TIDY] = {"tidy", "Finishing the copy"},
    [SUM] = {"sum", "Computing the checksums"},
    [RECEIVE] = {"receive", "Receiving the disk"},
    [CHECK] = {"check", "Checking the files"},
    [FETCH] = {"fetch", "Restoring the disk"},
    [TAKE] = {"take", "Checking the disk"},
    [ACCEPT] = {"accept", "Making the VM"},
    [START] = {"start", "Finishing the VM"},
    [UNDO] = {"undo", "Removing the unfinished copy"},
};

static const struct ppn_failure no_memory = {PPN_ERROR_NO_MEMORY, "out of memory"};

struct node_copies {
    const struct node_flows *flows;
    struct node_name_claims *names;
    struct node_exports exports;
    struct node_copy_fetcher fetcher;
    struct copy *first;
};

struct copy {
    struct copy *next;
    struct node_copies *copies;
    struct node_task *task;
    enum node_copy_kind kind;
    enum step step;
    struct node_copy_order order;
    struct ppn_failure failure;
    bool resumed, asked_to_start;
    struct ppn_instant until;
    struct os_timer timer;
    struct node_source *source;
    bool source_works;
    struct vm_arrival *arrival;
    struct node_spool *spool;
    struct node_job *job;
    void *fetch;
};

static const struct node_task_kind kinds[NODE_COPY_KINDS];

static void stop_fetching(struct copy *copy)
{
    if (copy->fetch != NULL)
        copy->copies->fetcher.cancel(copy->fetch);
    copy->fetch = NULL;
    node_files_cancel(copy->copies->flows->images, copy);
}

static void close_copy(void *context, struct node_task *task)
{
    struct copy *copy = node_task_work(task);
    (void)context;
    if (copy == NULL)
        return;
    struct copy **at = &copy->copies->first;
    while (*at != copy)
        at = &(*at)->next;
    *at = copy->next;
    os_timer_stop(&copy->timer);
    node_source_close(copy->source);
    node_spool_close(copy->spool);
    node_job_drop(copy->job);
    stop_fetching(copy);
    if (copy->arrival != NULL)
        vm_arrival_detach(copy->arrival);
    node_task_set_work(task, NULL);
    free(copy);
}

static void end(struct copy *copy, json_t *result)
{
    struct node_task *task = copy->task;
    struct ppn_failure failure = copy->failure;
    close_copy(NULL, task);
    node_task_end(task, failure.code != PPN_OK ? &failure : NULL, result);
}

/* ---- from step to step ---- */

static void fail(struct copy *copy, const struct ppn_failure *cause);

static void on_step(void *context, struct node_task *task, const struct ppn_failure *failure)
{
    struct copy *copy = node_task_work(task);
    (void)context;
    copy->until = ppn_after(os_now(copy->timer.loop), ppn_seconds(PATIENCE_S));
    if (failure != NULL)
        fail(copy, failure);
    else
        os_timer_after(&copy->timer, ppn_ms(0));
}

static void go_to(struct copy *copy, enum step step, json_t *state)
{
    copy->step = step;
    node_task_step(copy->task, &(struct node_task_step){.name = steps[step].name,
                                                        .text = steps[step].text,
                                                        .state = state,
                                                        .no_return = step == ACCEPT,
                                                        .retry = step > ACCEPT,
                                                        .done = on_step});
}

static void delete_files(struct copy *copy)
{
    node_spool_close(copy->spool);
    node_job_drop(copy->job);
    stop_fetching(copy);
    vm_arrival_discard(copy->arrival);
    copy->spool = NULL;
    copy->job = NULL;
    copy->arrival = NULL;
    if (copy->kind == NODE_EXPORT)
        node_export_remove(&copy->copies->exports, node_task_id(copy->task));
}

static void explain(struct copy *copy, const struct ppn_failure *cause)
{
    if (copy->failure.code == PPN_OK)
        node_copy_explain(copy->task, copy->copies->flows->pool->name, cause, &copy->failure);
}

/* The files are deleted before the step `undo` is stored, because storing it may need their room. */
static void fail(struct copy *copy, const struct ppn_failure *cause)
{
    explain(copy, cause);
    os_timer_stop(&copy->timer);
    if (copy->source_works) {
        node_source_cancel(copy->source);
        return;
    }
    delete_files(copy);
    json_t *state = node_copy_order_json(&copy->order);
    (void)json_object_set_new(state, "error", json_string(ppn_error_name(copy->failure.code)));
    (void)json_object_set_new(state, "text", json_string(copy->failure.text));
    go_to(copy, UNDO, state);
}

static void step_done(void *context, const struct ppn_failure *failure)
{
    struct copy *copy = context;
    copy->source_works = false;
    copy->fetch = NULL;
    if (copy->step == UNDO)
        end(copy, NULL);
    else if (failure != NULL || copy->failure.code != PPN_OK)
        fail(copy, failure != NULL ? failure : &copy->failure);
    else if (copy->step == CHECK || (copy->step == TIDY && copy->kind == NODE_CLONE))
        go_to(copy, TAKE, NULL);
    else
        go_to(copy, copy->step + 1, NULL);
}

/* ---- the files ---- */

static void folder_of(const struct copy *copy, char path[static OS_PATH_MAX])
{
    if (copy->kind == NODE_EXPORT)
        node_export_path(&copy->copies->exports, node_task_id(copy->task), path);
    else
        (void)ppn_text_copy(path, OS_PATH_MAX, vm_arrival_directory(copy->arrival));
}

static void on_received(void *context, const struct ppn_failure *failure)
{
    struct copy *copy = context;
    node_spool_close(copy->spool);
    copy->spool = NULL;
    step_done(copy, failure);
}

static void on_progress(void *context, uint64_t done_bytes, uint64_t total_bytes)
{
    const struct copy *copy = context;
    node_task_progress(copy->task, done_bytes, total_bytes);
}

static void receive(struct copy *copy)
{
    struct node_spool_config config = {.pool = copy->copies->flows->pool,
                                       .transfers = copy->copies->flows->transfers,
                                       .task = *node_task_id(copy->task),
                                       .asker = *node_task_asker(copy->task),
                                       .directory = vm_arrival_directory(copy->arrival),
                                       .receives = true,
                                       .context = copy,
                                       .progress = on_progress,
                                       .done = on_received};
    memcpy(config.sizes, copy->order.manifest.sizes, sizeof(config.sizes));
    copy->spool = node_spool_open(&config);
    if (copy->spool == NULL)
        fail(copy, &no_memory);
}

static void fetch(struct copy *copy, const char *folder)
{
    const struct node_copy_fetcher *fetcher = &copy->copies->fetcher;
    struct node_copy_fetch request = {&copy->order, folder, copy, on_progress, step_done};
    struct ppn_failure failure = no_memory;
    copy->fetch = fetcher->begin(fetcher->context, &request, &failure);
    if (copy->fetch == NULL)
        fail(copy, &failure);
}

static void on_summed(void *context, const struct vm_manifest *found,
                      const struct ppn_failure *failure)
{
    struct copy *copy = context;
    struct vm_manifest *manifest = &copy->order.manifest;
    copy->job = NULL;
    if (failure != NULL || copy->kind == NODE_IMPORT) {
        step_done(copy, failure);
        return;
    }
    memcpy(manifest->sizes, found->sizes, sizeof(found->sizes));
    memcpy(manifest->hashes, found->hashes, sizeof(found->hashes));
    if (!node_export_offer(&copy->copies->exports, node_task_id(copy->task),
                           node_task_asker(copy->task), manifest)) {
        fail(copy, &no_memory);
        return;
    }
    end(copy, json_pack("{s:s+, s:o}", "message", manifest->config.name, " is copied.", "manifest",
                        vm_manifest_to_json(manifest)));
}

static void sum(struct copy *copy, const char *folder)
{
    struct node_files_request request = {copy->copies->flows->pool, folder, on_summed, copy};
    copy->job = node_files_sum(&request, copy->kind == NODE_IMPORT ? &copy->order.manifest : NULL);
    if (copy->job == NULL)
        fail(copy, &no_memory);
}

/* ---- the new VM ---- */

static struct ppn_vm_spec *spec_of(const struct copy *copy)
{
    static struct ppn_vm_spec spec;
    spec = (struct ppn_vm_spec){.id = *node_task_id(copy->task),
                                .config = copy->order.manifest.config,
                                .ownership = {.node = copy->copies->flows->pool->identity.id,
                                              .assignment = copy->order.assignment}};
    return &spec;
}

static enum ppn_error make_arrival(struct copy *copy, struct ppn_failure *failure)
{
    const struct node_flows *flows = copy->copies->flows;
    if (node_copy_key_need(flows, &copy->order.manifest.config, failure) != PPN_OK)
        return failure->code;
    struct vm_prepare prepare = {.spec = spec_of(copy),
                                 .kvm = copy->order.isolation != PPN_ISOLATION_TCG,
                                 .isolation = copy->order.isolation,
                                 .created_unix_ms = os_clock_wall().unix_ms};
    /* Another request may have taken the room while this task was written. */
    if (!copy->resumed && node_copy_fit(flows, &prepare.spec->id, &copy->order, failure) != PPN_OK)
        return failure->code;
    return vm_arrival_create(flows->host, &prepare, &copy->arrival, failure);
}

static void on_taken(void *context, const struct ppn_failure *failure)
{
    struct copy *copy = context;
    struct ppn_failure taken;
    struct node_vm rival;
    if (failure == NULL &&
        node_name_check_listed(copy->copies->names, spec_of(copy), &rival, &taken) != PPN_OK)
        failure = &taken;
    step_done(copy, failure);
}

static void take(void *context, const struct ppn_failure *unfetched)
{
    struct copy *copy = context;
    (void)unfetched; /* a missing ISO is no reason to fail the task */
    node_copy_note_cds(copy->task, copy->copies->flows, &copy->order);
    node_copy_key_notes(copy->task, copy->copies->flows, &copy->order.manifest.config);
    vm_arrival_take(copy->arrival, 0, on_taken, copy);
}

static void fetch_cds_and_take(struct copy *copy, struct node_images *images)
{
    const struct ppn_demand *demand = &copy->order.manifest.config.demand;
    struct node_fetch_caller caller = {.context = copy, .progress = on_progress, .done = take};
    if (node_files_lacking(images, demand))
        node_files_fetch(images, demand, &(struct ppn_node_id){0}, &caller);
    else
        take(copy, NULL);
}

static void on_accepted(void *context, const struct ppn_failure *failure)
{
    struct copy *copy = context;
    if (failure == NULL)
        copy->arrival = NULL;
    step_done(copy, failure);
}

static void start_vm(struct copy *copy)
{
    struct vm_host *host = copy->copies->flows->host;
    const struct ppn_request_id *id = node_task_id(copy->task);
    struct ppn_vm_info info;
    if (!copy->order.stopped && !copy->asked_to_start)
        copy->asked_to_start = vm_host_want(host, id) != PPN_ERROR_BUSY;
    if (!vm_host_find(host, id, &info) || info.status.state == PPN_VM_TRASHED) {
        explain(copy, &(struct ppn_failure){PPN_ERROR_NOT_FOUND, "the new VM was removed"});
        end(copy, NULL);
        return;
    }
    enum ppn_vm_state state = info.status.state;
    bool comes = state == PPN_VM_STARTING || state == PPN_VM_WAITING;
    if ((!copy->order.stopped && !copy->asked_to_start) || !vm_host_written(host, id) ||
        (comes && !ppn_due(copy->until, os_now(copy->timer.loop)))) {
        os_timer_after(&copy->timer, ppn_ms(POLL_MS));
        return;
    }
    if (state == PPN_VM_FAILED)
        (void)ppn_fail(&copy->failure, PPN_ERROR_REFUSED, "%s exists, but does not start: %s",
                       info.config.name, info.status.reason);
    end(copy, state == PPN_VM_FAILED
                  ? NULL
                  : node_copy_result(&copy->order, copy->copies->flows->pool->name, &info));
}

/* Makes sure that the destination folder exists. BUSY means: try again. */
static enum ppn_error need_folder(struct copy *copy, struct ppn_failure *failure)
{
    if (copy->kind == NODE_EXPORT)
        return node_export_make(&copy->copies->exports, node_task_id(copy->task), failure);
    if (copy->arrival != NULL)
        return PPN_OK;
    if (copy->step != SNAPSHOT && copy->step != COPY && copy->step != RECEIVE &&
        copy->step != FETCH)
        return ppn_fail(failure, PPN_ERROR_NOT_FOUND, "the unfinished copy is gone; try again");
    enum ppn_error error = make_arrival(copy, failure);
    /* A daemon that has just started does not know the addresses of its guests yet. */
    bool early = copy->resumed && !ppn_due(copy->until, os_now(copy->timer.loop));
    return error != PPN_OK && early ? PPN_ERROR_BUSY : error;
}

static void work_in_folder(struct copy *copy)
{
    char folder[OS_PATH_MAX];
    folder_of(copy, folder);
    copy->source_works = copy->step <= TIDY;
    if (copy->step == SNAPSHOT)
        node_source_snapshot(copy->source);
    else if (copy->step == COPY)
        node_source_copy(copy->source, folder);
    else if (copy->step == TIDY)
        node_source_tidy(copy->source);
    else if (copy->step == RECEIVE)
        receive(copy);
    else if (copy->step == FETCH)
        fetch(copy, folder);
    else if (copy->step == SUM || copy->step == CHECK)
        sum(copy, folder);
    else if (copy->step == TAKE)
        fetch_cds_and_take(copy, copy->copies->flows->images);
    else
        vm_arrival_accept(copy->arrival, NULL, on_accepted, copy);
}

static void do_step(void *context)
{
    struct copy *copy = context;
    struct ppn_failure failure;
    if (copy->step > TIDY && copy->step != UNDO) {
        node_source_close(copy->source);
        copy->source = NULL;
    }
    if (copy->step == UNDO) {
        delete_files(copy);
        if (copy->source != NULL)
            node_source_tidy(copy->source);
        else
            end(copy, NULL);
    } else if (copy->step == START || (copy->step == ACCEPT && copy->arrival == NULL)) {
        start_vm(copy);
    } else {
        enum ppn_error error = need_folder(copy, &failure);
        if (error == PPN_OK)
            work_in_folder(copy);
        else if (error == PPN_ERROR_BUSY)
            os_timer_after(&copy->timer, ppn_ms(POLL_MS));
        else
            fail(copy, &failure);
    }
}

static void take_up(struct node_copies *copies, struct node_task *task, bool resumed)
{
    struct os_loop *loop = copies->flows->pool->loop;
    struct copy *copy = calloc(1, sizeof(*copy));
    struct ppn_failure failure;
    if (copy == NULL) {
        node_task_end(task, &no_memory, NULL);
        return;
    }
    *copy = (struct copy){.next = copies->first,
                          .copies = copies,
                          .task = task,
                          .resumed = resumed,
                          .until = ppn_after(os_now(loop), ppn_seconds(PATIENCE_S))};
    copies->first = copy;
    node_task_set_work(task, copy);
    os_timer_init(&copy->timer, loop, do_step, copy);
    while (strcmp(kinds[copy->kind].name, node_task_kind_name(task)) != 0)
        copy->kind++;
    while (copy->step < UNDO && strcmp(steps[copy->step].name, node_task_step_name(task)) != 0)
        copy->step++;
    if (copy->kind != NODE_EXPORT)
        copy->arrival = vm_arrival_find(copies->flows->host, node_task_id(task));
    if (!node_copy_order_read(node_task_state(task), &copy->order))
        copy->step = UNDO;
    if (copy->step == UNDO)
        node_copy_failure_read(node_task_state(task), &copy->failure);
    node_copy_add_notes(task, copy->kind, &copy->order);
    if (copy->kind < NODE_IMPORT && (copy->step <= TIDY || copy->step == UNDO) &&
        node_source_open(copies->flows, task, copy->order.snapshot, step_done, copy, &copy->source,
                         &failure) != PPN_OK)
        fail(copy, &failure);
    else if (resumed)
        os_timer_after(&copy->timer, ppn_ms(0));
    else
        do_step(copy);
}

static void start_copy(void *context, struct node_task *task)
{
    take_up(context, task, false);
}

static void resume_copy(void *context, struct node_task *task)
{
    take_up(context, task, true);
}

static void cancel_copy(void *context, struct node_task *task)
{
    struct copy *copy = node_task_work(task);
    (void)context;
    if (copy->step != UNDO)
        fail(copy, &(struct ppn_failure){.code = PPN_ERROR_CANCELLED});
}

#define KIND(word)                                                                                 \
    {.name = (word),                                                                               \
     .version = 1,                                                                                 \
     .start = start_copy,                                                                          \
     .resume = resume_copy,                                                                        \
     .cancel = cancel_copy,                                                                        \
     .close = close_copy}
static const struct node_task_kind kinds[NODE_COPY_KINDS] = {[NODE_CLONE] = KIND("clone"),
                                                             [NODE_EXPORT] = KIND("export"),
                                                             [NODE_IMPORT] = KIND("import"),
                                                             [NODE_RESTORE] = KIND("restore")};

void node_copy_describe(enum node_copy_kind kind, const struct node_copy_order *order,
                        struct node_task_request *request)
{
    enum step first = order->snapshot[0] != '\0' ? COPY : SNAPSHOT;
    if (kind >= NODE_IMPORT)
        first = kind == NODE_IMPORT ? RECEIVE : FETCH;
    request->kind = &kinds[kind];
    request->step = (struct node_task_step){
        .name = steps[first].name, .text = steps[first].text, .state = node_copy_order_json(order)};
}

bool node_copies_busy_for(const struct node_copies *copies, const struct ppn_node_id *member)
{
    for (const struct copy *copy = copies->first; copy != NULL; copy = copy->next)
        if (ppn_node_id_equal(node_task_asker(copy->task), member))
            return true;
    return node_exports_wait_for(&copies->exports, member);
}

struct node_spool *node_copies_spool(const struct node_copies *copies,
                                     const struct ppn_request_id *task, bool *soon)
{
    *soon = false;
    for (const struct copy *copy = copies->first; copy != NULL; copy = copy->next) {
        if (ppn_request_id_equal(node_task_id(copy->task), task)) {
            *soon = copy->step == RECEIVE && copy->spool == NULL;
            return copy->spool;
        }
    }
    return node_export_spool(&copies->exports, task);
}

static bool holds_name(void *context, const char *name, struct ppn_request_id *vm)
{
    const struct node_copies *copies = context;
    for (const struct copy *copy = copies->first; copy != NULL; copy = copy->next) {
        if (copy->kind == NODE_EXPORT || copy->step == UNDO ||
            strcmp(copy->order.manifest.config.name, name) != 0 ||
            !node_member_operates(copies->flows->pool, node_task_asker(copy->task)))
            continue;
        *vm = *node_task_id(copy->task);
        return true;
    }
    return false;
}

/* Deletes leftovers: after a power cut a task's end may be stored while its folder is still there. */
static void discard_left_arrivals(const struct node_flows *flows)
{
    struct ppn_request_id ids[VM_ARRIVALS_MAX];
    for (uint32_t i = vm_host_arrivals(flows->host, ids); i-- > 0;) {
        const struct node_task *task = node_tasks_find(flows->tasks, &ids[i]);
        if (task != NULL && node_task_finished(task) &&
            strcmp(node_task_step_name(task), steps[UNDO].name) == 0 &&
            (strcmp(node_task_kind_name(task), kinds[NODE_CLONE].name) == 0 ||
             strcmp(node_task_kind_name(task), kinds[NODE_RESTORE].name) == 0 ||
             strcmp(node_task_kind_name(task), kinds[NODE_IMPORT].name) == 0))
            vm_arrival_discard(vm_arrival_find(flows->host, &ids[i]));
    }
}

struct node_copies *node_copies_open(const struct node_flows *flows, struct node_name_claims *names)
{
    struct node_copies *copies = calloc(1, sizeof(*copies));
    if (copies == NULL)
        return NULL;
    copies->flows = flows;
    copies->names = names;
    copies->exports.flows = copies->flows;
    names->held = holds_name;
    names->held_context = copies;
    for (enum node_copy_kind kind = 0; kind < NODE_COPY_KINDS; kind++)
        node_tasks_register(flows->tasks, &kinds[kind], copies);
    node_exports_restore(&copies->exports);
    discard_left_arrivals(flows);
    return copies;
}

void node_copies_close(struct node_copies *copies)
{
    if (copies == NULL)
        return;
    copies->names->held = NULL;
    node_exports_close(&copies->exports);
    free(copies);
}

void node_copies_fetch_by(struct node_copies *copies, const struct node_copy_fetcher *fetcher)
{
    copies->fetcher = *fetcher;
}

struct node_exports *node_copies_exports(struct node_copies *copies)
{
    return &copies->exports;
}
