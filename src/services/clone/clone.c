// SPDX-License-Identifier: ISC
#include "services/clone/clone.h"

#include <stdlib.h>
#include <string.h>

#include "lib/os/os_clock.h"
#include "node/images/vm_files.h"
#include "node/vms/hardware_ids.h"
#include "node/vms/macs.h"
#include "node/vms/spawn/name_claims.h"
#include "node/vms/vm_owner.h"
#include "services/clone/clone_disk.h"
#include "services/clone/clone_files.h"
#include "services/clone/clone_key.h"
#include "services/clone/clone_source.h"
#include "vm/arrival/vm_arrival.h"
#include "vm/host/space/vm_space.h"
#include "vm/host/space/vm_space_watch.h"
#include "vm/host/space/vm_thin.h"
#include "vm/host/vm_firewall.h"

enum {
    POLL_MS = 50,
    /* how long to wait for the new VM to run, or for a daemon that has just started */
    TIMEOUT_S = 30
};

enum step { SNAPSHOT, COPY, TIDY, SUM, RECEIVE, CHECK, FETCH, TAKE, ACCEPT, START, UNDO, STEPS };

static const struct ppn_failure no_memory = {.code = PPN_ERROR_NO_MEMORY, .text = "out of memory"};

struct node_clones {
    const struct node_flows *flows;
    struct node_name_claims *names;
    struct node_exports exports;
    struct node_clone_fetcher fetcher;
    struct clone *first;
};

struct clone {
    struct clone *next;
    struct node_clones *clones;
    struct node_task *task;
    enum node_clone_kind kind;
    struct node_clone_order order;
    struct ppn_failure failure;
    bool asked_to_start;
    char folder[OS_PATH_MAX];
    struct ppn_request_id snapshot; /* the snapshot of an export, once it has been measured */
    struct node_clone_source *source;
    bool source_works;
    struct vm_arrival *arrival;
    struct node_spool *spool;
    struct vm_space_watch space;
    struct node_clone_disk *disk;
    struct node_job *job;
    void *fetch;
};

static const struct node_task_kind kinds[NODE_CLONE_KINDS];

static void stop_receiving(struct clone *clone)
{
    vm_space_watch_stop(&clone->space);
    node_clone_disk_close(clone->disk);
    node_spool_close(clone->spool);
    clone->disk = NULL;
    clone->spool = NULL;
}

static void stop_fetching(struct clone *clone)
{
    if (clone->fetch != NULL)
        clone->clones->fetcher.cancel(clone->fetch);
    clone->fetch = NULL;
    node_files_cancel(clone->clones->flows->images, clone);
}

static void close_clone(void *work)
{
    struct clone *clone = work;
    struct clone **at = &clone->clones->first;
    while (*at != clone)
        at = &(*at)->next;
    *at = clone->next;
    node_clone_source_close(clone->source);
    stop_receiving(clone);
    node_job_drop(clone->job);
    stop_fetching(clone);
    if (clone->arrival != NULL)
        vm_arrival_detach(clone->arrival);
}

static void end(struct clone *clone, json_t *result)
{
    json_t *damage = json_object_get(node_task_state(clone->task), "damage");
    if (damage != NULL)
        (void)json_object_set(result, "damage", damage);
    node_task_end(clone->task, clone->failure.code != PPN_OK ? &clone->failure : NULL, result);
}

/* ---- from step to step ---- */

static void delete_files(struct clone *clone)
{
    stop_receiving(clone);
    node_job_drop(clone->job);
    stop_fetching(clone);
    vm_arrival_discard(clone->arrival);
    clone->job = NULL;
    clone->arrival = NULL;
    if (clone->kind == NODE_EXPORT)
        node_export_remove(&clone->clones->exports, node_task_id(clone->task), NULL);
}

static void explain(struct clone *clone, const struct ppn_failure *cause)
{
    if (clone->failure.code == PPN_OK)
        node_clone_explain(clone->task, clone->clones->flows->pool->name, cause, &clone->failure);
}

/* The files are deleted before the step `undo` is stored, because storing it may need their
 * space. */
static void fail(void *work, const struct ppn_failure *cause)
{
    struct clone *clone = work;
    explain(clone, cause);
    if (clone->source_works) {
        node_clone_source_cancel(clone->source);
        return;
    }
    delete_files(clone);
    json_t *state = node_task_add_failure(node_clone_order_json(&clone->order), &clone->failure);
    node_task_step(clone->task, &(struct node_task_step){.row = UNDO, .state = state});
}

static void hash_files(struct clone *clone);

static void step_done(void *context, const struct ppn_failure *failure)
{
    struct clone *clone = context;
    enum step step = node_task_row(clone->task);
    clone->source_works = false;
    clone->fetch = NULL;
    if (step == UNDO)
        end(clone, NULL);
    else if (failure != NULL || clone->failure.code != PPN_OK)
        fail(clone, failure != NULL ? failure : &clone->failure);
    else if (step == SUM)
        hash_files(clone);
    else if (clone->kind == NODE_EXPORT)
        node_task_go(clone->task, SUM);
    else if (step == CHECK || step == TIDY || (step == RECEIVE && clone->order.raw))
        node_task_go(clone->task, TAKE);
    else
        node_task_go(clone->task, step + 1);
}

/* ---- the folder that the steps fill ---- */

static struct ppn_vm_spec *spec_of(const struct clone *clone)
{
    static struct ppn_vm_spec spec;
    spec = (struct ppn_vm_spec){.id = *node_task_id(clone->task),
                                .config = clone->order.manifest.config,
                                .ownership = {.node = clone->clones->flows->pool->identity.id,
                                              .assignment = clone->order.assignment}};
    return &spec;
}

static enum ppn_error make_arrival(struct clone *clone, struct ppn_failure *failure)
{
    const struct node_flows *flows = clone->clones->flows;
    if (node_clone_key_need(flows, &clone->order.manifest.config, clone->order.claims_internet,
                            failure) != PPN_OK)
        return failure->code;
    /* The clone gets a new tag, which must not make forged settings genuine. */
    if (clone->kind == NODE_CLONE &&
        vm_host_check_firewall(flows->host, node_task_vm(clone->task), false, failure) != PPN_OK)
        return failure->code;
    struct vm_prepare prepare = {.spec = spec_of(clone),
                                 .kvm = clone->order.isolation != PPN_ISOLATION_TCG,
                                 .isolation = clone->order.isolation,
                                 .created_unix_ms = os_clock_wall().unix_ms,
                                 .imported = clone->kind != NODE_CLONE};
    /* Another request may have used the capacity while this task was being stored. */
    if (!node_task_resumed(clone->task) &&
        node_clone_fit(flows, &prepare.spec->id, &clone->order, failure) != PPN_OK)
        return failure->code;
    return vm_arrival_create(flows->host, &prepare, &clone->arrival, failure);
}

/* BUSY means that the caller should try again. */
static enum ppn_error make_folder(struct clone *clone, struct ppn_failure *failure)
{
    enum step step = node_task_row(clone->task);
    if (clone->kind == NODE_EXPORT)
        return node_export_make(&clone->clones->exports, node_task_id(clone->task), failure);
    if (clone->arrival != NULL)
        return PPN_OK;
    if (step != SNAPSHOT && step != COPY && step != RECEIVE && step != FETCH)
        return ppn_fail(failure, PPN_ERROR_NOT_FOUND,
                        "the unfinished VM no longer exists; try again");
    enum ppn_error error = make_arrival(clone, failure);
    /* A daemon that has just started does not know the addresses of its guests yet. */
    bool early =
        node_task_resumed(clone->task) && !node_task_waited(clone->task, ppn_seconds(TIMEOUT_S));
    return error != PPN_OK && early ? PPN_ERROR_BUSY : error;
}

/* Makes sure that clone->folder exists. Returns false if the step has failed, or will be
 * repeated. */
static bool need_folder(struct clone *clone)
{
    struct ppn_failure failure;
    enum ppn_error error = make_folder(clone, &failure);
    vm_thin_expect(clone->clones->flows->host, node_task_id(clone->task), clone->order.data_bytes);
    if (clone->arrival != NULL)
        vm_arrival_trust(clone->arrival, clone->kind == NODE_CLONE);
    if (error == PPN_ERROR_BUSY)
        node_task_repeat(clone->task, ppn_ms(POLL_MS));
    else if (error != PPN_OK)
        fail(clone, &failure);
    else if (clone->kind == NODE_EXPORT)
        node_export_path(&clone->clones->exports, node_task_id(clone->task), clone->folder);
    else
        (void)ppn_text_copy(clone->folder, OS_PATH_MAX, vm_arrival_directory(clone->arrival));
    return error == PPN_OK;
}

/* ---- reading the source VM ---- */

static bool begin_source_step(struct clone *clone)
{
    if (!need_folder(clone))
        return false;
    clone->source_works = true;
    return true;
}

static void take_snapshot(void *work)
{
    struct clone *clone = work;
    if (begin_source_step(clone))
        node_clone_source_snapshot(clone->source);
}

static void copy_disk(void *work)
{
    struct clone *clone = work;
    if (begin_source_step(clone))
        node_clone_source_copy(clone->source, clone->folder);
}

static void measure_disk(void *work)
{
    struct clone *clone = work;
    if (begin_source_step(clone))
        node_clone_source_measure(clone->source, clone->folder, &clone->order.manifest,
                                  &clone->snapshot);
}

static void remove_snapshot(void *work)
{
    struct clone *clone = work;
    if (begin_source_step(clone))
        node_clone_source_tidy(clone->source);
}

static void release_source(struct clone *clone)
{
    node_clone_source_close(clone->source);
    clone->source = NULL;
}

/* ---- the files ---- */

static void on_received(void *context, const struct ppn_failure *failure)
{
    struct clone *clone = context;
    stop_receiving(clone);
    step_done(clone, failure);
}

static void on_progress(void *context, uint64_t done_bytes, uint64_t total_bytes)
{
    const struct clone *clone = context;
    node_task_progress(clone->task, done_bytes, total_bytes);
}

static void on_space_exhausted(void *context)
{
    on_received(context, &PPN_FAILURE(PPN_ERROR_NO_SPACE, "the disk is nearly full"));
}

static void open_spool(struct clone *clone)
{
    const struct vm_host *host = clone->clones->flows->host;
    struct node_spool_config config = {.pool = clone->clones->flows->pool,
                                       .transfers = clone->clones->flows->transfers,
                                       .task = *node_task_id(clone->task),
                                       .asker = *node_task_asker(clone->task),
                                       .directory = vm_arrival_directory(clone->arrival),
                                       .receives = true,
                                       .disk = clone->disk,
                                       .context = clone,
                                       .progress = on_progress,
                                       .done = on_received};
    memcpy(config.sizes, clone->order.manifest.sizes, sizeof(config.sizes));
    config.use = vm_host_space_use(host, &config.task, config.sizes[VM_MANIFEST_DISK]);
    if (clone->disk == NULL) /* clone_disk.c checks the current reservations itself */
        vm_space_watch_start(&clone->space,
                             (struct vm_space_watch_config){host, config.task, config.use.work,
                                                            on_space_exhausted, clone});
    clone->spool = node_spool_open(&config);
    if (clone->spool == NULL)
        fail(clone, &no_memory);
}

static void on_disk_open(void *context, const struct ppn_failure *failure)
{
    struct clone *clone = context;
    if (failure != NULL ||
        node_clone_disk_filled(clone->disk) == clone->order.manifest.sizes[VM_MANIFEST_DISK])
        on_received(clone, failure);
    else
        open_spool(clone);
}

static void receive(void *work)
{
    struct clone *clone = work;
    if (!need_folder(clone))
        return;
    if (!clone->order.raw) {
        open_spool(clone);
        return;
    }
    clone->disk = node_clone_disk_open(clone->clones->flows, clone->arrival, on_disk_open, clone);
    if (clone->disk == NULL)
        fail(clone, &no_memory);
}

static void fetched_with_gaps(void *context, json_t *damage)
{
    struct clone *clone = context;
    json_t *state = node_clone_order_json(&clone->order);

    clone->fetch = NULL;
    (void)json_object_set(state, "damage", damage);
    node_task_step(clone->task, &(struct node_task_step){.row = TAKE, .state = state});
}

static void fetch(void *work)
{
    struct clone *clone = work;
    const struct node_clone_fetcher *fetcher = &clone->clones->fetcher;
    struct node_clone_fetch request = {&clone->order, clone->folder, clone,
                                       step_done,     clone->task,   fetched_with_gaps};
    struct ppn_failure failure = no_memory;
    if (!need_folder(clone))
        return;
    clone->fetch = fetcher->begin(fetcher->context, &request, &failure);
    if (clone->fetch == NULL)
        fail(clone, &failure);
}

static void on_summed(void *context, const struct vm_manifest *found,
                      const struct ppn_failure *failure)
{
    struct clone *clone = context;
    struct vm_manifest *manifest = &clone->order.manifest;
    clone->job = NULL;
    if (failure != NULL || clone->kind == NODE_IMPORT) {
        step_done(clone, failure);
        return;
    }
    for (enum vm_manifest_file file = VM_MANIFEST_FIRMWARE; file < VM_MANIFEST_FILES; file++) {
        manifest->sizes[file] = found->sizes[file];
        manifest->hashes[file] = found->hashes[file];
    }
    manifest->original_id = *node_task_vm(clone->task);
    struct ppn_failure cause = no_memory;
    char snapshot[PPN_UUID_TEXT];
    ppn_request_id_text(&clone->snapshot, snapshot);
    json_t *result = json_pack("{s:s+, s:o, s:s}", "message", manifest->config.name, " is ready.",
                               "manifest", vm_manifest_to_json(manifest), "snapshot_id", snapshot);
    if (node_export_offer(&clone->clones->exports, clone->task, result, &cause) == PPN_OK) {
        end(clone, result);
        return;
    }
    json_decref(result);
    fail(clone, &cause);
}

static void hash_files(struct clone *clone)
{
    struct node_clone_files_request request = {clone->clones->flows->pool, clone->folder, on_summed,
                                               clone};
    clone->job =
        node_clone_files_hash(&request, clone->kind == NODE_IMPORT ? &clone->order.manifest : NULL);
    if (clone->job == NULL)
        fail(clone, &no_memory);
}

static void check_files(void *work)
{
    if (need_folder(work))
        hash_files(work);
}

/* ---- the new VM ---- */

static void on_taken(void *context, const struct ppn_failure *failure)
{
    struct clone *clone = context;
    struct ppn_failure taken;
    struct node_vm rival;
    if (failure == NULL &&
        node_name_check_listed(clone->clones->names, spec_of(clone), &rival, &taken) != PPN_OK)
        failure = &taken;
    if (failure == NULL && node_hardware_id_taken(clone->clones->flows,
                                                  &clone->order.manifest.config.demand.hardware_id,
                                                  node_task_id(clone->task))) {
        (void)ppn_fail(&taken, PPN_ERROR_CONFLICT,
                       "another VM has taken its MAC address and UUID in the meantime; try again");
        failure = &taken;
    }
    if (failure == NULL &&
        node_mac_check(clone->clones->flows->pool, clone->clones->flows->directory,
                       node_task_id(clone->task), &clone->order.manifest.config.demand,
                       &taken) != PPN_OK)
        failure = &taken;
    step_done(clone, failure);
}

static void take(void *context, const struct ppn_failure *unfetched)
{
    struct clone *clone = context;
    (void)unfetched; /* a missing ISO is no reason to fail the task */
    node_clone_note_cds(clone->task, clone->clones->flows, &clone->order);
    node_clone_note_vlan(clone->task, clone->clones->flows, &clone->order);
    if (!clone->order.raw)
        node_clone_key_notes(clone->task, clone->clones->flows, &clone->order.manifest.config);
    vm_arrival_take(clone->arrival, 0, on_taken, clone);
}

static void fetch_cds_and_take(void *work)
{
    struct clone *clone = work;
    struct node_images *images = clone->clones->flows->images;
    const struct ppn_demand *demand = &clone->order.manifest.config.demand;
    struct node_fetch_caller caller = {.context = clone, .progress = on_progress, .done = take};
    release_source(clone);
    if (!need_folder(clone))
        return;
    if (node_files_lacking(images, demand))
        node_files_fetch(images, demand, &(struct ppn_node_id){0}, &caller);
    else
        take(clone, NULL);
}

static void on_accepted(void *context, const struct ppn_failure *failure)
{
    struct clone *clone = context;
    if (failure == NULL)
        clone->arrival = NULL;
    step_done(clone, failure);
}

static void start_vm(void *work)
{
    struct clone *clone = work;
    struct vm_host *host = clone->clones->flows->host;
    const struct ppn_request_id *id = node_task_id(clone->task);
    struct ppn_vm_info info;
    if (!clone->order.stopped && !clone->asked_to_start)
        clone->asked_to_start = vm_host_want(host, id) != PPN_ERROR_BUSY;
    if (!vm_host_find(host, id, &info) || info.status.state == PPN_VM_TRASHED) {
        explain(clone, &PPN_FAILURE(PPN_ERROR_NOT_FOUND, "the new VM was removed"));
        end(clone, NULL);
        return;
    }
    enum ppn_vm_state state = info.status.state;
    bool comes = state == PPN_VM_STARTING || state == PPN_VM_WAITING;
    if ((!clone->order.stopped && !clone->asked_to_start) || !vm_host_written(host, id) ||
        (comes && !node_task_waited(clone->task, ppn_seconds(TIMEOUT_S)))) {
        node_task_repeat(clone->task, ppn_ms(POLL_MS));
        return;
    }
    if (state == PPN_VM_FAILED)
        (void)ppn_fail(&clone->failure, PPN_ERROR_REFUSED, "%s exists, but does not start: %s",
                       info.config.name, info.status.reason);
    end(clone, state == PPN_VM_FAILED ? NULL
                                      : node_clone_result(clone->task, &clone->order,
                                                          clone->clones->flows->pool->name, &info));
}

/* A task that is resumed at this step finds no arrival if its VM was accepted already. */
static void accept_vm(void *work)
{
    struct clone *clone = work;
    if (clone->arrival != NULL)
        vm_arrival_accept(clone->arrival, NULL, on_accepted, clone);
    else
        start_vm(clone);
}

/* ---- the task ---- */

static void undo(void *work)
{
    struct clone *clone = work;
    delete_files(clone);
    if (clone->source != NULL)
        node_clone_source_tidy(clone->source);
    else
        end(clone, NULL);
}

static const struct node_step_row steps[STEPS] = {
    [SNAPSHOT] = {"snapshot", "Taking a snapshot", .run = take_snapshot},
    [COPY] = {"copy", "Copying the disk", .run = copy_disk},
    [TIDY] = {"tidy", "Finishing the disk", .run = remove_snapshot},
    [SUM] = {"sum", "Computing the checksums", .run = measure_disk},
    [RECEIVE] = {"receive", "Receiving the disk", .run = receive},
    [CHECK] = {"check", "Checking the files", .run = check_files},
    [FETCH] = {"fetch", "Restoring the disk", .run = fetch},
    [TAKE] = {"take", "Checking the disk", .run = fetch_cds_and_take},
    [ACCEPT] = {"accept", "Creating the VM", .run = accept_vm, .no_return = true},
    [START] = {"start", "Finishing the VM", .run = start_vm, .retry = true},
    [UNDO] = {"undo", "Removing the unfinished VM", .run = undo, .retry = true},
};

static bool open_clone(void *work, struct node_task *task, void *context)
{
    struct node_clones *clones = context;
    struct clone *clone = work;
    struct ppn_failure failure;
    *clone = (struct clone){.next = clones->first, .clones = clones, .task = task};
    clones->first = clone;
    while (strcmp(kinds[clone->kind].name, node_task_kind_name(task)) != 0)
        clone->kind++;
    if (clone->kind != NODE_EXPORT)
        clone->arrival = vm_arrival_find(clones->flows->host, node_task_id(task));
    if (!node_clone_order_read(node_task_state(task), &clone->order))
        node_task_rewind(task, UNDO);
    /* the task was started by 0.3.0 */
    if (clone->kind == NODE_EXPORT && node_task_row(task) == COPY)
        node_task_rewind(task, SUM);
    enum step step = node_task_row(task);
    if (step == UNDO)
        node_task_read_failure(task, "copying the VM failed", &clone->failure);
    node_clone_add_notes(task, clone->kind, &clone->order);
    bool reads_vm = clone->kind < NODE_IMPORT && (step <= SUM || step == UNDO);
    if (!reads_vm || node_clone_source_open(clones->flows, task, clone->order.snapshot, step_done,
                                            clone, &clone->source, &failure) == PPN_OK)
        return true;
    fail(clone, &failure);
    return false;
}

static void cancel_clone(void *work)
{
    struct clone *clone = work;
    if (node_task_row(clone->task) != UNDO)
        fail(clone, &(struct ppn_failure){.code = PPN_ERROR_CANCELLED});
}

#define KIND(word)                                                                                 \
    {.name = (word),                                                                               \
     .version = 1,                                                                                 \
     .steps = steps,                                                                               \
     .step_count = STEPS,                                                                          \
     .work_size = sizeof(struct clone),                                                            \
     .open_work = open_clone,                                                                      \
     .on_failure = fail,                                                                           \
     .on_cancel = cancel_clone,                                                                    \
     .close_work = close_clone}
static const struct node_task_kind kinds[NODE_CLONE_KINDS] = {[NODE_CLONE] = KIND("clone"),
                                                              [NODE_EXPORT] = KIND("export"),
                                                              [NODE_IMPORT] = KIND("import"),
                                                              [NODE_RESTORE] = KIND("restore")};

void node_clone_describe(enum node_clone_kind kind, const struct node_clone_order *order,
                         struct node_task_request *request)
{
    enum step first = SNAPSHOT;
    if (order->snapshot[0] != '\0')
        first = kind == NODE_EXPORT ? SUM : COPY;
    if (kind >= NODE_IMPORT)
        first = kind == NODE_IMPORT ? RECEIVE : FETCH;
    request->kind = &kinds[kind];
    request->step = (struct node_task_step){.row = first, .state = node_clone_order_json(order)};
}

bool node_clones_reserve(const struct node_clones *clones, const struct ppn_request_id *hardware_id)
{
    for (const struct clone *clone = clones->first; clone != NULL; clone = clone->next)
        if (clone->kind == NODE_RESTORE &&
            ppn_request_id_equal(&clone->order.manifest.config.demand.hardware_id, hardware_id))
            return true;
    return false;
}

bool node_clones_busy_for(const struct node_clones *clones, const struct ppn_node_id *member)
{
    for (const struct clone *clone = clones->first; clone != NULL; clone = clone->next)
        if (ppn_node_id_equal(node_task_asker(clone->task), member))
            return true;
    return node_exports_wait_for(&clones->exports, member);
}

struct node_spool *node_clones_spool(const struct node_clones *clones,
                                     const struct ppn_request_id *task, bool *soon)
{
    *soon = false;
    for (const struct clone *clone = clones->first; clone != NULL; clone = clone->next) {
        if (ppn_request_id_equal(node_task_id(clone->task), task)) {
            *soon = node_task_row(clone->task) == RECEIVE && clone->spool == NULL;
            return clone->spool;
        }
    }
    return node_export_spool(&clones->exports, task);
}

static bool holds_name(void *context, const char *name, struct ppn_request_id *vm)
{
    const struct node_clones *clones = context;
    for (const struct clone *clone = clones->first; clone != NULL; clone = clone->next) {
        if (clone->kind == NODE_EXPORT || node_task_row(clone->task) == UNDO ||
            !node_name_held_by(&clone->order.manifest.config, name) ||
            !node_member_operates(clones->flows->pool, node_task_asker(clone->task)))
            continue;
        *vm = *node_task_id(clone->task);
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

struct node_clones *node_clones_open(const struct node_flows *flows, struct node_name_claims *names)
{
    struct node_clones *clones = calloc(1, sizeof(*clones));
    if (clones == NULL)
        return NULL;
    clones->flows = flows;
    clones->names = names;
    names->held = holds_name;
    names->held_context = clones;
    for (enum node_clone_kind kind = 0; kind < NODE_CLONE_KINDS; kind++)
        node_tasks_register(flows->tasks, &kinds[kind], clones);
    node_exports_open(&clones->exports, flows);
    discard_left_arrivals(flows);
    return clones;
}

void node_clones_close(struct node_clones *clones)
{
    if (clones == NULL)
        return;
    clones->names->held = NULL;
    node_exports_close(&clones->exports);
    free(clones);
}

void node_clones_fetch_by(struct node_clones *clones, const struct node_clone_fetcher *fetcher)
{
    clones->fetcher = *fetcher;
}

struct node_exports *node_clones_exports(struct node_clones *clones)
{
    return &clones->exports;
}
