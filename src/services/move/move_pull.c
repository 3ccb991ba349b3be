// SPDX-License-Identifier: ISC
#include "services/move/move_pull.h"

#include "lib/base/step.h"
#include "lib/model/vm_fields.h"
#include "node/images/images.h"
#include "node/images/vm_files.h"
#include "node/keys/keys.h"
#include "node/tasks/tasks.h"
#include "node/transfer/transfer.h"
#include "services/replica/replicas.h"
#include "vm/replica/vm_replica.h"
#include "vm/replica/vm_replica_move.h"
#include "vm/replica/vm_replica_recovery.h"

enum { PACK_BYTES_MAX = 256 << 20, TABLES_SHARE = 8, TABLES_MIN_BYTES = 16 << 20 };

static struct vm_replica *replica_of(const struct node_move_pull *pull)
{
    return vm_replica_find(node_replicas_store(pull->flows->replicas), &pull->move->vm);
}

/* The source ends a move whose byte count stops growing. Verifying a replica or merging an overlay
 * can take hours and transfers nothing, so the count is raised slightly while a program does that
 * work. Such a program has its own minimum rate, and any other hang stops the count. */
static void report_local_progress(void *context)
{
    enum { TOTAL_STEP = 1024 }; /* keeps the percentage unchanged */
    struct node_move_pull *pull = context;
    const struct vm_replica *replica = pull->on_replica ? replica_of(pull) : NULL;

    if (vm_arrival_runs_program(pull->arrival) ||
        (replica != NULL && vm_replica_status(replica).runs_program)) {
        pull->progress->done_bytes++;
        pull->progress->total_bytes += TOTAL_STEP;
    }
    os_timer_after(&pull->report_local_progress, ppn_seconds(MOVE_REPORT_S));
}

static void begin_local_work(struct node_move_pull *pull)
{
    os_timer_init(&pull->report_local_progress, pull->flows->pool->loop, report_local_progress,
                  pull);
    os_timer_after(&pull->report_local_progress, ppn_seconds(MOVE_REPORT_S));
}

static void end_local_work(struct node_move_pull *pull)
{
    if (pull->report_local_progress.loop != NULL)
        os_timer_stop(&pull->report_local_progress);
}

static void proceed(void *context, const struct ppn_failure *failure)
{
    static const struct ppn_failure cancelled = {.code = PPN_ERROR_CANCELLED,
                                                 .text = "the move was cancelled"};
    struct node_move_pull *pull = context;
    struct ppn_failure named;
    end_local_work(pull);
    pull->file = NULL;
    pull->fetching = pull->awaits_tunnels = false;
    if (failure == NULL && pull->interrupted)
        failure = &cancelled;
    if (failure != NULL) {
        (void)ppn_fail_with(&named, failure->code, failure->advice, "on %s, %s",
                            pull->flows->pool->name, failure->text);
        node_move_tunnels_close(&pull->tunnels);
        pull->done(pull->context, &named);
    } else if (*pull->next == NULL) {
        pull->done(pull->context, NULL);
    } else {
        (*pull->next++)(pull);
    }
}

static void hang_up(struct node_move_pull *pull)
{
    node_move_tunnels_close(&pull->tunnels);
    vm_arrival_hang_up(pull->arrival, proceed, pull);
}

static void on_progress(void *context, uint64_t done_bytes, uint64_t total_bytes)
{
    struct node_move_pull *pull = context;
    pull->progress->done_bytes = done_bytes;
    pull->progress->total_bytes = total_bytes;
}

static void fetch_image(struct node_move_pull *pull)
{
    struct ppn_demand demand = vm_arrival_record(pull->arrival)->config.demand;
    struct node_fetch_caller caller = {
        .context = pull, .progress = on_progress, .done = proceed, .keep = true};
    if (!node_files_lacking(pull->flows->images, &demand)) {
        proceed(pull, NULL);
        return;
    }
    pull->fetching = true;
    node_task_log_step(NODE_MOVE_KIND, "image", &pull->move->task);
    demand.image_bytes = pull->image_bytes;
    node_files_fetch(pull->flows->images, &demand, &pull->move->from, &caller);
}

/* Copy the image's names too, because they would be lost if the source is retired after the
 * move. */
static void name_image(struct node_move_pull *pull)
{
    const struct vm_record *record = vm_arrival_record(pull->arrival);
    node_images_take_names(pull->flows->images, &record->config.demand.image_hash);
    proceed(pull, NULL);
}

/* A layer holds at most the whole disk and its tables. Layer 0 also has the snapshots. */
static uint64_t layer_bytes_max(const struct node_move_pull *pull)
{
    const struct ppn_vm_config *config = &vm_arrival_record(pull->arrival)->config;
    uint64_t disk_bytes = ppn_vm_image_bytes(config);
    return disk_bytes + disk_bytes / TABLES_SHARE + TABLES_MIN_BYTES +
           (pull->layer == 0 ? pull->disk_bytes : 0);
}

static void on_file_progress(void *context, const struct node_pull_progress *progress)
{
    on_progress(context, progress->done_bytes, progress->total_bytes);
}

/* The source decides when a move has stalled, and it may be repairing its disk for hours. */
enum { PULL_TIMEOUT_S = 24 * 3600 };

static void pull_file(struct node_move_pull *pull, enum node_move_key what)
{
    char path[VM_PATH_MAX + 1];
    struct ppn_failure failure;
    vm_arrival_path(pull->arrival, what == NODE_MOVE_PACK ? VM_LAYER_PACK : pull->layer, path);
    struct node_pull_config config = {.key = node_move_key(what, &pull->move->task, pull->layer),
                                      .from = pull->move->from,
                                      .path = path,
                                      .timeout = ppn_seconds(PULL_TIMEOUT_S),
                                      .max_bytes = what == NODE_MOVE_PACK ? PACK_BYTES_MAX
                                                                          : layer_bytes_max(pull),
                                      .use.work = PPN_WORK_ARRIVAL,
                                      .context = pull,
                                      .progress = what == NODE_MOVE_LAYER ? on_file_progress : NULL,
                                      .done = proceed};
    if (node_pull_start(pull->flows->transfers, &config, &pull->file, &failure) != PPN_OK)
        proceed(pull, &failure);
}

static void on_checked(void *context, const struct ppn_failure *failure)
{
    static const struct ppn_failure gone = {.code = PPN_ERROR_NOT_FOUND,
                                            .text = "the replica is gone; try the move again"};
    struct node_move_pull *pull = context;
    struct vm_replica *replica = replica_of(pull);
    struct ppn_failure own;
    if (replica == NULL)
        failure = &gone;
    else if (failure == NULL &&
             vm_replica_lend(replica, &pull->point, pull->arrival, &own) != PPN_OK)
        failure = &own;
    proceed(pull, failure);
}

static void borrow_replica(struct node_move_pull *pull)
{
    begin_local_work(pull);
    if (!pull->on_replica || vm_arrival_layers(pull->arrival) > 0)
        proceed(pull, NULL);
    else if (replica_of(pull) == NULL)
        on_checked(pull, NULL);
    else
        vm_replica_check(replica_of(pull), on_checked, pull);
}

static void pull_layer(struct node_move_pull *pull)
{
    if (vm_arrival_layers(pull->arrival) > pull->layer)
        proceed(pull, NULL);
    else
        pull_file(pull, NODE_MOVE_LAYER);
}

static void take_layer(struct node_move_pull *pull)
{
    node_task_log_step(NODE_MOVE_KIND, "commit", &pull->move->task);
    vm_arrival_take(pull->arrival, pull->layer, proceed, pull);
}

/* The last layer gets no extra time, because the guest may be waiting for it. */
static void take_large_layer(struct node_move_pull *pull)
{
    begin_local_work(pull);
    take_layer(pull);
}

static void pull_pack(struct node_move_pull *pull)
{
    pull_file(pull, NODE_MOVE_PACK);
}

static void unpack(struct node_move_pull *pull)
{
    vm_arrival_trust(pull->arrival, node_keys_sealed(pull->flows->keys, &pull->move->from));
    vm_arrival_unpack(pull->arrival, proceed, pull);
}

/* The pack contained the VM's list of snapshots, which does not include the replica's recovery
 * points. */
static void keep_recovery_points(struct node_move_pull *pull)
{
    struct vm_replica *replica = pull->on_replica ? replica_of(pull) : NULL;
    if (replica != NULL)
        vm_replica_share_recovery_points(replica, proceed, pull);
    else
        proceed(pull, NULL);
}

/* The key was fetched for the plan, but this machine may have lost power since. */
static void await_key(struct node_move_pull *pull)
{
    const struct ppn_vm_config *config = &vm_arrival_record(pull->arrival)->config;
    if (config->demand.encrypted)
        node_move_wait_begin(&pull->key, pull->flows->pool->loop, pull->flows->host, &config->lock,
                             NODE_MOVE_KEY_S, proceed, pull);
    else
        proceed(pull, NULL);
}

static void check_source(struct node_move_pull *pull)
{
    static const struct ppn_failure unproven = {
        .code = PPN_ERROR_UNAUTHORIZED,
        .text = "a running guest is accepted only from a machine that has the VM's key"};
    if (ppn_config_sealed(&vm_arrival_record(pull->arrival)->config) &&
        !node_keys_sealed(pull->flows->keys, &pull->move->from)) {
        proceed(pull,
                PPN_ADVISED(PPN_ERROR_UNAUTHORIZED, PPN_NEXT(LIST_NODES),
                            "a sealed guest is accepted only from a sealed machine; see {next}"));
        return;
    }
    bool proven = node_move_proven(pull->flows->host, pull->move, NODE_MOVE_SOURCE,
                                   ppn_slice(pull->proof, sizeof(pull->proof)));
    proceed(pull, proven ? NULL : &unproven);
}

static void on_tunnels(void *context)
{
    proceed(context, NULL);
}

static void expect_tunnels(struct node_move_pull *pull)
{
    struct ppn_failure failure;
    pull->tunnels.ready = on_tunnels;
    pull->tunnels.context = pull;
    pull->awaits_tunnels = true;
    if (node_move_tunnels_open(pull->flows, &pull->tunnels, pull->move, pull->layer, &failure) !=
        PPN_OK)
        proceed(pull, &failure);
}

static void start_qemu(struct node_move_pull *pull)
{
    struct ppn_failure failure;
    int mirror_fd = -1, memory_fd = -1;
    if (node_move_tunnels_take(&pull->tunnels, &mirror_fd, &memory_fd, &failure) != PPN_OK)
        proceed(pull, &failure);
    else
        vm_arrival_listen(pull->arrival, &pull->machine, mirror_fd, memory_fd, proceed, pull);
}

static void begin(struct node_move_pull *pull, uint32_t layer, node_move_stage *const *stages)
{
    pull->layer = layer;
    pull->next = stages;
    pull->interrupted = false;
    proceed(pull, NULL);
}

void node_move_pull_layer(struct node_move_pull *pull, uint32_t layer, bool last)
{
    static node_move_stage *const one[] = {hang_up,    fetch_image,      name_image, borrow_replica,
                                           pull_layer, take_large_layer, NULL};
    static node_move_stage *const all[] = {
        hang_up,    fetch_image, name_image, borrow_replica,       pull_layer,
        take_layer, pull_pack,   unpack,     keep_recovery_points, NULL};
    begin(pull, layer, last ? all : one);
}

void node_move_pull_listen(struct node_move_pull *pull, uint32_t layer)
{
    static node_move_stage *const stages[] = {hang_up,        await_key,  check_source,
                                              pull_pack,      unpack,     keep_recovery_points,
                                              expect_tunnels, start_qemu, NULL};
    begin(pull, layer, stages);
}

void node_move_pull_interrupt(struct node_move_pull *pull)
{
    pull->interrupted = true;
    if (pull->file != NULL)
        node_pull_cancel(pull->file);
    if (pull->fetching)
        node_files_cancel(pull->flows->images, pull);
    if (node_move_wait_cancel(&pull->key) || pull->fetching || pull->awaits_tunnels)
        proceed(pull, NULL);
}

void node_move_pull_close(struct node_move_pull *pull)
{
    end_local_work(pull);
    (void)node_move_wait_cancel(&pull->key);
    node_pull_forget(pull->file);
    if (pull->on_replica)
        vm_replicas_detach(node_replicas_store(pull->flows->replicas), pull);
    if (pull->fetching)
        node_files_cancel(pull->flows->images, pull);
    if (pull->arrival != NULL)
        vm_arrival_detach(pull->arrival);
    node_move_tunnels_close(&pull->tunnels);
}
