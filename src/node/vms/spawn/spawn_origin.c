// SPDX-License-Identifier: ISC
#include "node/vms/spawn/spawn_origin.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "api/api_json.h"
#include "lib/model/disk.h"
#include "lib/base/log.h"
#include "lib/base/step.h"
#include "node/images/images.h"
#include "node/images/vm_files.h"
#include "node/pool/pool.h"
#include "node/vms/directory.h"
#include "node/vms/macs.h"
#include "node/vms/spawn/name_claims.h"
#include "node/vms/spawn/placement_view.h"
#include "node/vms/spawn/share.h"
#include "node/vms/spawn/spawn.h"
#include "node/vms/spawn/spawn_members.h"
#include "node/vms/spawn/spawn_planned.h"
#include "node/vms/spawn/spawn_report.h"
#include "lib/os/os_clock.h"
#include "lib/os/os_random.h"
#include "pool/wire/vm.h"

enum { READY_POLL_MS = 250, SHOWN_WAIT_MS = 3000 };

struct node_spawn_origin {
    struct node_pool *pool;
    struct node_peers *peers;
    const struct node_keys *keys;
    struct node_images *images;
    struct node_directory *directory;
    struct node_spawn *spawn;
    struct node_spawn_origin_hooks hooks;
    struct node_name_claims names;
    struct os_timer ready_timer;
    struct run *runs;
    uint64_t seed; /* the random seed for the next placement */
};

/* A client that waits for the result of a request. The request continues without it. */
struct run {
    struct node_spawn_origin *origin;
    struct run *next;
    struct api_request *request; /* NULL: the client left */
    struct ppn_vm_spec spec;     /* user_data owned */
    bool named, fresh, wait_ready, placement_only;
    bool resolving; /* it waits for the image, for a member's list of VMs, or for its name */
    json_t *planned; /* with placement_only; see spawn_planned.h */
    struct node_directory_wait list;
    bool in_service; /* waits only for the VM to be listed, or for its first boot */
    struct ppn_node_id target;
    struct ppn_instant shown_until;
    struct node_boot_wait boot;
};

static void free_run(struct run *run)
{
    struct run **at = &run->origin->runs;
    while (*at != run)
        at = &(*at)->next;
    *at = run->next;
    json_decref(run->planned);
    free(run->spec.user_data);
    free(run);
}

static void on_gone(void *context, struct api_request *request)
{
    struct run *run = context;
    (void)request;
    run->request = NULL;
    if (!run->resolving)
        free_run(run);
}

static void fail_run(struct run *run, const struct ppn_failure *failure)
{
    struct ppn_failure copy = *failure; /* the run may own it */
    struct api_request *request = run->request;
    free_run(run);
    if (request != NULL)
        api_reply_failure(request, &copy);
}

/* ---- placement ---- */

struct ranking {
    struct placement_request request;
    struct placement_node *nodes;
    struct placement_row *rows; /* count of them; NULL: out of memory */
    size_t count, fitting;
};

/* For run and explain alike: until the next VM is placed, both get the same answer. */
static struct ranking rank(const struct node_spawn_origin *origin, const struct ppn_vm_spec *spec,
                           const json_t *planned)
{
    struct ranking ranking = {.request = {.seed = origin->seed,
                                          .demand = &spec->config.demand,
                                          .asker_rights = node_rights(origin->pool)}};
    ranking.request.suggests_thin = true;
    ranking.request.features_preferred = PPN_FEATURES_ALL;
    ranking.nodes = node_placement_view(origin->pool, origin->peers, origin->keys, &ranking.count);
    if (ranking.nodes == NULL)
        return ranking;
    if (!spec->allow_rented)
        placement_require_consent(&ranking.request, ranking.nodes, ranking.count);
    for (size_t i = 0; i < ranking.count; i++) {
        struct placement_node *node = &ranking.nodes[i];
        if (origin->hooks.is_relayed(origin->hooks.context, &node->id))
            node->path_degraded = true;
        node->away = origin->hooks.is_away(origin->hooks.context, &node->id);
        if (node->load != NULL) /* the view owns this copy of the load */
            node_planned_add(planned, node->name, (struct ppn_load *)(uintptr_t)node->load);
    }
    ranking.rows = calloc(ranking.count + 1, sizeof(*ranking.rows));
    if (ranking.rows != NULL)
        ranking.fitting =
            placement_rank(ranking.nodes, ranking.count, &ranking.request, ranking.rows);
    return ranking;
}

static void free_ranking(struct ranking *ranking)
{
    free(ranking->rows);
    free(ranking->nodes);
}

/* ---- actions of the core ---- */

static void choose_candidates(struct node_spawn_origin *origin, const struct fleet_action *action)
{
    static struct ppn_vm_spec spec;
    struct fleet_event event = {.kind = FLEET_EVENT_CANDIDATES, .request = action->request};
    struct ppn_failure why = PPN_FAILURE(PPN_ERROR_NO_CANDIDATE, "the stored request is damaged");
    struct ppn_node_id chosen[FLEET_CANDIDATES_MAX];
    event.nodes = chosen;
    struct node_vm rival;
    bool sound = wire_spec_decode(action->spec, &spec) == PPN_OK;
    if (sound && node_name_check_listed(&origin->names, &spec, &rival, NULL) != PPN_OK) {
        /* This node was off or cut off when that VM was asked for. */
        (void)ppn_fail_with(&why, PPN_ERROR_EXISTS, PPN_NEXT(LIST_VMS),
                            "another VM got its name in the meantime; see {next}");
    } else if (sound && node_mac_check(origin->pool, origin->directory, &spec.id,
                                       &spec.config.demand, NULL) != PPN_OK) {
        (void)ppn_fail(&why, PPN_ERROR_CONFLICT, "another VM got its MAC address in the meantime");
    } else if (sound && node_spec_lost_secrets(&spec)) {
        why = *NODE_SECRETS_LOST;
    } else if (sound) {
        struct ranking ranking = rank(origin, &spec, NULL);
        if (ranking.rows != NULL && ranking.fitting == 0)
            why.advice = placement_none_text(ranking.rows, ranking.count, &ranking.request,
                                             why.text, PPN_REASON_MAX + 1);
        for (size_t i = 0; i < ranking.fitting && event.count < FLEET_CANDIDATES_MAX; i++)
            chosen[event.count++] = ranking.rows[i].node->id;
        if (event.count > 0)
            origin->seed++;
        free_ranking(&ranking);
    }
    node_spawn_explain(&event, &why);
    node_spawn_event(origin->spawn, &event);
}

/* ---- a run ---- */

static void finish_run(struct run *run)
{
    const struct node_spawn_origin *origin = run->origin;
    struct api_request *request = run->request;
    struct node_vm vm;
    if (node_vm_by_id(origin->directory, &run->spec.id, &vm) != PPN_OK) {
        vm.node = run->target;
        vm.info = (struct ppn_vm_info){.id = run->spec.id,
                                       .config = run->spec.config,
                                       .status.state = PPN_VM_RUNNING,
                                       .status.created_unix_ms = os_clock_wall().unix_ms};
    }
    free_run(run);
    if (request != NULL)
        origin->hooks.answer(origin->hooks.context, request, &vm);
}

/* Checks for each waiting client whether its VM is listed here, or has finished its first boot. */
static void look_for_ready(void *context)
{
    struct node_spawn_origin *origin = context;
    struct run *next;
    bool waiting = false;
    for (struct run *run = origin->runs; run != NULL; run = next) {
        struct node_vm vm;
        next = run->next;
        if (!run->in_service)
            continue;
        struct ppn_failure why;
        bool listed = node_vm_by_id(origin->directory, &run->spec.id, &vm) == PPN_OK;
        bool shown = listed && vm.info.status.state != PPN_VM_PREPARED &&
                     vm.info.status.state != PPN_VM_STARTING;
        bool late = ppn_due(run->shown_until, os_now(origin->pool->loop));
        if (run->wait_ready ? (shown && vm.info.status.ready) : (shown || late))
            finish_run(run);
        else if (run->wait_ready &&
                 node_spawn_report_boot(origin->pool, run->request, &run->target,
                                        listed ? &vm : NULL, &run->boot, &why) != PPN_OK)
            fail_run(run, &why);
        else
            waiting = true;
    }
    if (waiting)
        os_timer_after(&origin->ready_timer, ppn_ms(READY_POLL_MS));
}

static void news(struct node_spawn_origin *origin, const struct fleet_action *action)
{
    struct run *next;
    char scratch[PPN_FINGERPRINT_TEXT], id[PPN_UUID_TEXT];
    const char *name = ppn_node_id_is_zero(&action->node)
                           ? NULL
                           : node_member_name(origin->pool, &action->node, scratch);
    ppn_request_id_text(&action->request, id);
    ppn_log(action->news == FLEET_NEWS_WORKING ? PPN_LOG_DEBUG : PPN_LOG_INFO, "request",
            "id=%s news=%s node=%s reason=\"%s\"", id, fleet_news_name(action->news),
            name != NULL ? name : "-", action->reason);
    for (struct run *run = origin->runs; run != NULL; run = next) {
        next = run->next;
        if (run->request == NULL || run->resolving || run->placement_only ||
            !ppn_request_id_equal(&run->spec.id, &action->request) || run->in_service)
            continue;
        if (action->news == FLEET_NEWS_FAILED) {
            fail_run(run, PPN_ADVISED(action->code, ppn_advice_unpack(&action->advice), "%s",
                                      action->reason));
            continue;
        }
        if (action->news == FLEET_NEWS_LOST) {
            fail_run(run,
                     PPN_ADVISED(PPN_ERROR_UNREACHABLE, PPN_NEXT(LIST_VMS),
                                 "the request was committed to %s, which cannot be reached: the VM "
                                 "may be running there; it appears in {next} when %s is back",
                                 name != NULL ? name : "?", name != NULL ? name : "it"));
            continue;
        }
        node_spawn_report_news(run->request, action, name);
        if (action->news == FLEET_NEWS_IN_SERVICE) {
            run->in_service = true;
            run->target = action->node;
            run->shown_until = ppn_after(os_now(origin->pool->loop), ppn_ms(SHOWN_WAIT_MS));
            os_timer_after(&origin->ready_timer, ppn_ms(0));
        }
    }
}

static void submit(struct run *run)
{
    static uint8_t bytes[WIRE_SPEC_MAX];
    struct node_spawn_origin *origin = run->origin;
    struct ppn_writer writer = ppn_writer(bytes, sizeof(bytes));
    enum ppn_error error = wire_spec_encode(&run->spec, &writer);
    struct fleet_event event = {
        .kind = FLEET_EVENT_SUBMIT, .request = run->spec.id, .fresh = run->fresh};
    event.spec = ppn_written(&writer);
    struct ppn_request_id id = run->spec.id;
    if (error == PPN_OK)
        error = node_spawn_step(origin->spawn, &event);
    if (error == PPN_OK)
        return;
    for (struct run *left = origin->runs; left != NULL; left = left->next) {
        if (left == run && ppn_request_id_equal(&run->spec.id, &id)) {
            fail_run(run,
                     PPN_ADVISED(error, PPN_CAUSE(NONE), "%s",
                                 error == PPN_ERROR_FULL
                                     ? "too many requests are in progress here; try again later"
                                 : error == PPN_ERROR_STALE
                                     ? "this request id is too old to be looked up; use a new one"
                                     : ppn_error_text(error)));
            return;
        }
    }
}

/* Images and ISOs are left out, because a node fetches each of them once for all its VMs. */
static json_t *with_needs(json_t *row, const struct placement_node *node,
                          struct placement_request request)
{
    struct ppn_demand demand = *request.demand;
    struct placement_verdict verdict;

    demand.image_bytes = 0;
    for (uint32_t drive = 0; drive < PPN_CDS; drive++)
        demand.cds[drive].bytes = 0;
    request.demand = &demand;
    (void)placement_fit(node, &request, &verdict);

    struct node_needs needs = {(int64_t)verdict.memory_need_bytes, demand.vcpus,
                               (int64_t)verdict.disk_need_bytes};
    (void)json_object_set_new(row, "needs", node_needs_json(needs));
    return row;
}

static bool fits_share(const struct run *run, const struct placement_row *row,
                       struct ppn_failure *why)
{
    struct fleet_reserve wanted = {row->verdict.memory_need_bytes, row->verdict.disk_full_bytes,
                                   run->spec.config.demand.vcpus};

    return node_share_may_fit(run->origin->pool, run->origin->directory, row->node, run->planned,
                              &wanted, why);
}

/* `place` is 0 for a node that does not fit. `why` replaces the row's verdict, unless it is NULL. */
static void add_row(struct api_request *request, const struct ranking *ranking,
                    const struct placement_row *row, uint32_t place, const struct ppn_failure *why)
{
    char text[PPN_FAILURE_TEXT_MAX];
    struct ppn_advice advice =
        placement_verdict_text(row->node, &ranking->request, &row->verdict, text, sizeof(text));
    struct api_placement_row view = {.id = row->node->id,
                                     .node = row->node->name,
                                     .fits = place > 0,
                                     .rank = place,
                                     .reason = why != NULL ? why->text : text,
                                     .advice = why != NULL ? why->advice : advice};

    if (view.fits)
        api_list_add_json(request, with_needs(api_json_row(&view), row->node, ranking->request));
    else
        api_list_add_row(request, &view);
}

static void reply_table(struct run *run)
{
    const struct node_spawn_origin *origin = run->origin;
    struct api_request *request = run->request;
    struct ranking ranking = rank(origin, &run->spec, run->planned);
    if (ranking.rows == NULL) {
        free_ranking(&ranking);
        fail_run(run, &PPN_FAILURE(PPN_ERROR_NO_MEMORY, "out of memory"));
        return;
    }
    /* The nodes that fit come first. */
    struct ppn_failure why;
    uint32_t place = 0;
    api_list_begin(request, API_LIST_PLACEMENT);
    for (size_t i = 0; i < ranking.fitting; i++)
        if (fits_share(run, &ranking.rows[i], &why))
            add_row(request, &ranking, &ranking.rows[i], ++place, NULL);
    for (size_t i = 0; i < ranking.count; i++)
        if (i >= ranking.fitting)
            add_row(request, &ranking, &ranking.rows[i], 0, NULL);
        else if (!fits_share(run, &ranking.rows[i], &why))
            add_row(request, &ranking, &ranking.rows[i], 0, &why);

    free_run(run);
    free_ranking(&ranking);
    api_list_end(request);
}

/* Makes those checks of a claim that hold no name or address. */
static void preview(struct run *run)
{
    const struct node_spawn_origin *origin = run->origin;
    const struct ppn_vm_config *config = &run->spec.config;
    struct ppn_failure failure;

    if (node_name_check_new(config->name, &failure) != PPN_OK ||
        node_mac_check(origin->pool, origin->directory, &run->spec.id, &config->demand, &failure) !=
            PPN_OK)
        fail_run(run, &failure);
    else
        reply_table(run);
}

static void on_name(void *context, const struct ppn_failure *failure)
{
    struct run *run = context;
    run->resolving = false;
    if (run->request == NULL)
        free_run(run);
    else if (failure != NULL)
        fail_run(run, failure);
    else
        submit(run);
}

/* Where the default size finds no room. Hardly any installer takes less. */
#define ISO_DISK_MIN_BYTES (UINT64_C(4) << 30)

static void on_cds(void *context, const struct node_image_found *first,
                   const struct ppn_failure *failure)
{
    struct run *run = context;
    struct ppn_demand *demand = &run->spec.config.demand;
    run->resolving = false;
    if (run->request == NULL) {
        free_run(run);
        return;
    }
    if (failure != NULL && !run->placement_only) {
        fail_run(run, failure);
        return;
    }
    if (demand->from_iso && first != NULL && first->cd != IMAGE_CD_BOOTS) {
        fail_run(run, &PPN_FAILURE(PPN_ERROR_INVALID,
                                   "that ISO has no boot record, so nothing can be installed from "
                                   "it. Use the system's installer; a CD with drivers or data "
                                   "belongs in the second drive: --iso2"));
        return;
    }
    if (demand->from_iso && demand->disk_bytes == 0)
        demand->disk_bytes = ISO_DISK_MIN_BYTES;
    if (demand->from_iso && first != NULL && !demand->has_firmware) {
        demand->firmware = first->firmware;
        demand->has_firmware = true;
    }
    if (run->placement_only) {
        preview(run);
    } else if (run->named || demand->mac[0] != '\0') {
        run->resolving = true;
        node_name_claim(&run->origin->names, &run->spec, true, on_name, run);
    } else {
        submit(run);
    }
}

static void resolve_cds(struct run *run)
{
    run->resolving = true;
    node_cds_resolve(run->origin->images, &run->spec.config.demand, on_cds, run);
}

static void on_image(void *context, const struct node_image_found *image,
                     const struct ppn_failure *failure)
{
    struct run *run = context;
    struct ppn_demand *demand = &run->spec.config.demand;
    run->resolving = false;
    if (run->request == NULL) {
        free_run(run);
        return;
    }
    if (image == NULL && !run->placement_only) {
        fail_run(run, failure);
        return;
    }
    if (image != NULL && image->cd != IMAGE_CD_NONE) { /* 0.2.0 booted some ISOs as disks */
        demand->from_iso = true;
        memcpy(demand->cds[0].name, demand->image, sizeof(demand->image));
    } else if (image != NULL) {
        run->spec.config.demand.image_hash = image->hash;
        run->spec.config.demand.image_bytes = image->file_bytes;
        if (run->spec.config.demand.disk_bytes < image->virtual_bytes)
            run->spec.config.demand.disk_bytes = image->virtual_bytes;
        if (!run->spec.config.demand.has_firmware)
            run->spec.config.demand.firmware = image->firmware;
        run->spec.config.demand.has_firmware = true;
    }
    resolve_cds(run);
}

static struct run *new_run(struct node_spawn_origin *origin, struct api_request *request,
                           const struct api_run *asked)
{
    struct run *run = calloc(1, sizeof(*run));
    struct api_watch watch = {.context = run, .gone = on_gone};
    if (run == NULL) {
        api_reply_error(request, PPN_ERROR_NO_MEMORY, "out of memory");
        return NULL;
    }
    run->origin = origin;
    run->request = request;
    run->spec = asked->spec;
    /* The default size shrinks on a small machine only because it is reserved in full. */
    if (run->spec.config.demand.thin && run->spec.config.demand.disk_bytes == 0)
        run->spec.config.demand.disk_bytes = PPN_DISK_DEFAULT_BYTES;
    run->spec.config.demand.disk_default = run->spec.config.demand.disk_bytes == 0;
    ppn_vm_default_windows_devices(&run->spec.config.demand, asked->given);
    run->named = asked->spec.config.name[0] != '\0';
    run->fresh = asked->fresh;
    run->wait_ready = asked->wait_ready;
    run->next = origin->runs;
    origin->runs = run;
    run->spec.user_data = NULL;
    struct ppn_failure failure;
    if (node_run_encryption(asked, origin->hooks.encrypts(origin->hooks.context),
                            node_rights(origin->pool), &run->spec.config, &failure) != PPN_OK) {
        fail_run(run, &failure);
        return NULL;
    }
    if (asked->spec.user_data_size > 0) {
        run->spec.user_data = malloc(asked->spec.user_data_size);
        if (run->spec.user_data == NULL) {
            fail_run(run, &PPN_FAILURE(PPN_ERROR_NO_MEMORY, "out of memory"));
            return NULL;
        }
        memcpy(run->spec.user_data, asked->spec.user_data, asked->spec.user_data_size);
    }
    if (!run->named)
        (void)snprintf(run->spec.config.name, sizeof(run->spec.config.name), "vm-%02x%02x%02x%02x",
                       run->spec.id.bytes[12], run->spec.id.bytes[13], run->spec.id.bytes[14],
                       run->spec.id.bytes[15]);
    api_request_watch(request, &watch);
    return run;
}

static void resolve(struct run *run)
{
    run->resolving = true;
    if (run->spec.config.demand.from_iso)
        resolve_cds(run);
    else
        node_images_resolve(run->origin->images, run->spec.config.demand.image, on_image, run);
}

static void on_list(void *context)
{
    struct run *run = context;
    struct node_vm vm;
    struct ppn_failure taken;
    run->resolving = false;
    if (run->request == NULL)
        free_run(run);
    else if (run->origin->pool->stopping)
        return; /* node_spawn_origin_close answers it */
    else if (node_name_check_listed(&run->origin->names, &run->spec, &vm, &taken) != PPN_OK)
        fail_run(run, &taken);
    else
        resolve(run);
}

void node_spawn_origin_run(struct node_spawn_origin *origin, struct api_request *request,
                           const struct api_run *asked)
{
    struct fleet_request_view known;
    struct ppn_failure taken;
    struct node_vm vm;
    if (origin->pool->phase != NODE_MEMBER) {
        api_reply_with(request, PPN_ERROR_CONFLICT, PPN_NEXT(STATUS),
                       "this machine is not a member of a pool yet; see {next}");
        return;
    }
    struct run *run = new_run(origin, request, asked);
    if (run == NULL)
        return;
    if (fleet_request(node_spawn_core(origin->spawn), &run->spec.id, &known) == PPN_OK) {
        submit(run);
        return;
    }
    if (!run->named || node_name_check_listed(&origin->names, &run->spec, &vm, &taken) == PPN_OK) {
        resolve(run);
        return;
    }
    /* The stored list may be out of date, especially after a restart. Ask for it before
     * refusing. */
    run->list = (struct node_directory_wait){.context = run, .done = on_list};
    run->resolving = true;
    if (ppn_node_id_equal(&vm.node, &origin->pool->identity.id) ||
        !node_member_alive(origin->pool, &vm.node) ||
        node_directory_ask(origin->directory, &vm.node, &run->list) != PPN_OK) {
        run->resolving = false;
        fail_run(run, &taken);
    }
}

void node_spawn_origin_placement(struct node_spawn_origin *origin, struct api_request *request,
                                 const struct api_run *asked, json_t *planned)
{
    struct run *run = new_run(origin, request, asked);
    if (run == NULL)
        return;
    run->placement_only = true;
    run->planned = json_incref(planned);
    resolve(run);
}

void node_spawn_origin_act(struct node_spawn_origin *origin, const struct fleet_action *action)
{
    if (action->kind == FLEET_DO_NEWS)
        news(origin, action);
    else if (action->kind == FLEET_DO_NEED_CANDIDATES)
        choose_candidates(origin, action);
    else if (action->kind == FLEET_DO_NEED_MEMBERS)
        node_spawn_members(origin->pool, origin->directory, origin->spawn, action);
}

void node_spawn_origin_frame(struct node_spawn_origin *origin, struct node_link *link,
                             const struct wire_peer_frame *frame)
{
    node_name_claims_frame(&origin->names, link, frame);
}

struct node_name_claims *node_spawn_origin_names(struct node_spawn_origin *origin)
{
    return &origin->names;
}

/* ---- open and close ---- */

enum ppn_error node_spawn_origin_open(const struct node_spawn_origin_config *config,
                                      struct node_spawn_origin **out, struct ppn_failure *failure)
{
    struct node_spawn_origin *origin = calloc(1, sizeof(*origin));
    if (origin == NULL)
        return ppn_fail(failure, PPN_ERROR_NO_MEMORY, "out of memory");
    origin->pool = config->pool;
    origin->peers = config->peers;
    origin->keys = config->keys;
    origin->images = config->images;
    origin->directory = config->directory;
    origin->spawn = config->spawn;
    origin->hooks = config->hooks;
    origin->names = (struct node_name_claims){.pool = config->pool,
                                              .peers = config->peers,
                                              .directory = config->directory,
                                              .spawn = config->spawn};
    origin->seed = os_random_u64(); /* nodes that place at the same time spread their VMs */
    os_timer_init(&origin->ready_timer, config->pool->loop, look_for_ready, origin);
    *out = origin;
    return PPN_OK;
}

void node_spawn_origin_close(struct node_spawn_origin *origin)
{
    if (origin == NULL)
        return;
    os_timer_stop(&origin->ready_timer);
    while (origin->runs != NULL) {
        struct run *run = origin->runs;
        if (run->request != NULL)
            fail_run(run,
                     &PPN_FAILURE(PPN_ERROR_CLOSED,
                                  "this node is stopping; the request continues when it is back"));
        else
            free_run(run);
    }
    free(origin);
}
