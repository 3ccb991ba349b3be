// SPDX-License-Identifier: ISC
#include "node/vms/spawn/spawn.h"

#include <stdlib.h>
#include <string.h>

#include "lib/base/assert.h"
#include "lib/base/log.h"
#include "node/images/image_shares.h"
#include "node/peers/peers.h"
#include "node/pool/pool.h"
#include "node/vms/assignment.h"
#include "node/vms/spawn/spawn_encrypted.h"
#include "lib/os/os_clock.h"
#include "lib/os/os_random.h"
#include "pool/wire/fleet.h"
#include "pool/wire/vm.h"

struct node_spawn {
    struct node_pool *pool;
    struct node_peers *peers;
    struct image_shares *shares;
    struct node_spawn_hooks hooks;
    struct fleet *core;
    struct os_timer timer;
    struct os_closure drain;
    struct queued *queue, **queue_end;
};

const struct fleet *node_spawn_core(const struct node_spawn *spawn)
{
    return spawn->core;
}

/* ---- events: queued, because the core's next step overwrites the present update ---- */

struct queued {
    struct queued *next;
    struct fleet_event event;
    struct fleet_msg message;
    char reason[PPN_REASON_MAX + 1];
    struct fleet_member *members;
    struct ppn_node_id *nodes;
    uint8_t spec[];
};

void node_spawn_explain(struct fleet_event *event, const struct ppn_failure *failure)
{
    event->code = failure->code;
    event->reason = failure->text;
    event->advice = ppn_advice_pack(failure->advice);
}

void node_spawn_event(struct node_spawn *spawn, const struct fleet_event *event)
{
    struct ppn_slice spec = event->message != NULL ? event->message->spec : event->spec;
    struct queued *queued = calloc(1, sizeof(*queued) + spec.size);
    if (queued == NULL) {
        node_fatal(spawn->pool, "requests", "out of memory");
        return;
    }
    queued->event = *event;
    if (spec.size > 0)
        memcpy(queued->spec, spec.data, spec.size);
    queued->event.spec = ppn_slice(queued->spec, event->message != NULL ? 0 : spec.size);
    if (event->message != NULL) {
        queued->message = *event->message;
        queued->message.spec = ppn_slice(queued->spec, spec.size);
        queued->event.message = &queued->message;
    }
    if (event->reason != NULL) {
        (void)ppn_text_copy(queued->reason, sizeof(queued->reason), event->reason);
        queued->event.reason = queued->reason;
    }
    if (event->nodes != NULL && event->count > 0) {
        queued->nodes = calloc(event->count, sizeof(*queued->nodes));
        if (queued->nodes != NULL)
            memcpy(queued->nodes, event->nodes, event->count * sizeof(*queued->nodes));
        queued->event.nodes = queued->nodes;
    }
    if (event->members != NULL && event->count > 0) {
        queued->members = calloc(event->count, sizeof(*queued->members));
        if (queued->members != NULL)
            memcpy(queued->members, event->members, event->count * sizeof(*queued->members));
        queued->event.members = queued->members;
    }
    *spawn->queue_end = queued;
    spawn->queue_end = &queued->next;
    os_defer(spawn->pool->loop, &spawn->drain);
}

static void free_queued(struct queued *queued)
{
    free(queued->nodes);
    free(queued->members);
    free(queued);
}

struct ticket {
    struct node_pool *pool; /* the flow may be gone when the store closes */
    struct node_spawn *spawn;
    uint64_t ticket;
};

static void on_stored(void *context, enum ppn_error error)
{
    struct ticket *ticket = context;
    struct fleet_event event = {.kind = error == PPN_OK ? FLEET_EVENT_PERSISTED
                                                        : FLEET_EVENT_PERSIST_FAILED,
                                .ticket = ticket->ticket,
                                .code = error};
    if (!ticket->pool->stopping)
        node_spawn_event(ticket->spawn, &event);
    free(ticket);
}

static void commit_row(struct node_spawn *spawn, const struct fleet_action *action)
{
    static uint8_t bytes[WIRE_FLEET_ROW_MAX], spec[WIRE_SPEC_MAX];
    uint8_t key_bytes[WIRE_FLEET_KEY_MAX];
    struct ppn_writer key = ppn_writer(key_bytes, sizeof(key_bytes));
    struct ppn_writer value = ppn_writer(bytes, sizeof(bytes));
    bool put = action->kind == FLEET_DO_PERSIST;
    const struct fleet_key *name = put ? &action->row->key : &action->key;
    enum store_table table = name->kind == FLEET_ROW_REQUEST ? STORE_REQUESTS : STORE_RESERVATIONS;
    struct ticket *ticket = calloc(1, sizeof(*ticket));
    struct store_batch batch;
    if (ticket == NULL) {
        node_fatal(spawn->pool, "requests", "out of memory");
        return;
    }
    *ticket = (struct ticket){spawn->pool, spawn, action->ticket};
    wire_fleet_key_encode(name, &key);
    store_batch_init(&batch);
    if (put) {
        struct fleet_row row = *action->row;
        row.spec = node_spec_to_store(row.spec, spec);
        enum ppn_error error = wire_fleet_row_encode(&row, &value);
        PPN_ASSERT(error == PPN_OK);
        store_batch_put(&batch, table, ppn_written(&key), ppn_written(&value));
    } else {
        store_batch_delete(&batch, table, ppn_written(&key));
    }
    store_commit(spawn->pool->store, &batch, on_stored, ticket);
}

/* Adds this node's signed assignment for the target to the spec, and lets the target download the
 * VM's images. */
static struct ppn_slice sign_spec(const struct node_spawn *spawn, const struct fleet_action *action,
                                  uint8_t bytes[static WIRE_SPEC_MAX])
{
    static struct ppn_vm_spec spec;
    const struct node_pool *pool = spawn->pool;
    struct ppn_writer writer = ppn_writer(bytes, WIRE_SPEC_MAX);
    enum ppn_error error = wire_spec_decode(action->message->spec, &spec);
    PPN_ASSERT(error == PPN_OK); /* it was encoded here */
    image_shares_add_vm(spawn->shares, &action->node, &spec.config.demand, &pool->identity.id);
    struct node_assignment_about about = {&pool->network, &spec.id, spec.config.name,
                                          spec.config.group, &action->node};
    node_assignment_sign(&about, &pool->identity.id, action->message->attempt,
                         pool->identity.secret_key, &spec.ownership.assignment);
    error = wire_spec_encode(&spec, &writer);
    PPN_ASSERT(error == PPN_OK);
    return ppn_written(&writer);
}

static void send_message(struct node_spawn *spawn, const struct fleet_action *action)
{
    static uint8_t bytes[WIRE_FLEET_MAX], spec[WIRE_SPEC_MAX];
    struct ppn_writer writer = ppn_writer(bytes, sizeof(bytes));
    struct wire_peer_frame frame = {.kind = WIRE_PEER_FLEET};
    struct fleet_msg message = *action->message;
    if (message.kind == FLEET_MSG_PREPARE)
        message.spec = sign_spec(spawn, action, spec);
    if (ppn_node_id_equal(&action->node, &spawn->pool->identity.id)) {
        struct fleet_event event = {
            .kind = FLEET_EVENT_MESSAGE, .node = action->node, .message = &message};
        node_spawn_event(spawn, &event);
        return;
    }
    enum ppn_error error = wire_fleet_encode(&message, &writer);
    PPN_ASSERT(error == PPN_OK);
    frame.fleet = ppn_written(&writer);
    error = node_peers_send(spawn->peers, &action->node, &frame);
    if (error != PPN_OK)
        ppn_log(PPN_LOG_DEBUG, "fleet-unsent", "kind=%s cause=\"%s\"",
                fleet_msg_kind_name(action->message->kind), ppn_error_text(error));
}

static void carry_out(struct node_spawn *spawn, const struct fleet_action *action)
{
    switch (action->kind) {
    case FLEET_DO_PERSIST:
    case FLEET_DO_FORGET:
        commit_row(spawn, action);
        return;
    case FLEET_DO_SEND:
        send_message(spawn, action);
        return;
    case FLEET_DO_NEWS:
    case FLEET_DO_NEED_CANDIDATES:
    case FLEET_DO_NEED_MEMBERS:
        spawn->hooks.origin(spawn->hooks.context, action);
        return;
    case FLEET_DO_CHECK_FIT:
    case FLEET_DO_PREPARE:
    case FLEET_DO_LAUNCH:
    case FLEET_DO_RELEASE:
        spawn->hooks.target(spawn->hooks.context, action);
        return;
    }
    PPN_UNREACHABLE();
}

enum ppn_error node_spawn_step(struct node_spawn *spawn, struct fleet_event *event)
{
    struct fleet_update update = {0};
    event->wall = os_clock_wall();
    enum ppn_error error = fleet_step(spawn->core, os_now(spawn->pool->loop), event, &update);
    for (uint32_t i = 0; i < update.count; i++)
        carry_out(spawn, &update.actions[i]);
    os_timer_at(&spawn->timer, fleet_deadline(spawn->core));
    return error;
}

static void drain(void *context)
{
    struct node_spawn *spawn = context;
    struct queued *queued = spawn->queue;
    spawn->queue = NULL;
    spawn->queue_end = &spawn->queue;
    while (queued != NULL) {
        struct queued *next = queued->next;
        enum ppn_error error = node_spawn_step(spawn, &queued->event);
        if (error != PPN_OK && error != PPN_ERROR_STALE)
            ppn_log(PPN_LOG_WARN, "fleet-step", "event=%d cause=\"%s\"", (int)queued->event.kind,
                    ppn_error_text(error));
        free_queued(queued);
        queued = next;
    }
}

static void on_timer(void *context)
{
    struct fleet_event event = {.kind = FLEET_EVENT_TICK};
    (void)(node_spawn_step(context, &event) == PPN_OK);
}

enum ppn_error node_spawn_frame(struct node_spawn *spawn, const struct ppn_node_id *from,
                                const struct wire_peer_frame *frame)
{
    struct fleet_msg message;
    struct fleet_event event = {.kind = FLEET_EVENT_MESSAGE, .node = *from, .message = &message};
    enum ppn_error error = wire_fleet_decode(frame->fleet, &message);
    if (error == PPN_OK)
        node_spawn_event(spawn, &event);
    return error;
}

void node_spawn_member(struct node_spawn *spawn, const struct ppn_node_id *id,
                       enum fleet_node_state state)
{
    struct fleet_event event = {.kind = FLEET_EVENT_NODE, .node = *id, .node_state = state};
    node_spawn_event(spawn, &event);
}

/* ---- open and close ---- */

static bool restore_row(void *context, struct ppn_slice key, struct ppn_slice value,
                        enum ppn_error error)
{
    struct node_spawn *spawn = context;
    struct fleet_row row;
    uint8_t key_bytes[WIRE_FLEET_KEY_MAX];
    struct ppn_writer own = ppn_writer(key_bytes, sizeof(key_bytes));
    struct fleet_event event = {.kind = FLEET_EVENT_RESTORE, .row = &row};
    if (error == PPN_OK)
        error = wire_fleet_row_decode(value, &row);
    if (error == PPN_OK) {
        wire_fleet_key_encode(&row.key, &own);
        error = ppn_slice_equal(ppn_written(&own), key) ? node_spawn_step(spawn, &event)
                                                        : PPN_ERROR_CORRUPT;
    }
    if (error != PPN_OK)
        ppn_log(PPN_LOG_ERROR, "request-row", "key_size=%zu cause=\"%s\"", key.size,
                ppn_error_text(error));
    return true;
}

/* Tells the core about members that were removed while this node was off. */
static void tell_removed(struct node_spawn *spawn)
{
    struct fleet_request_view request;
    struct fleet_hold_view hold;
    struct node_member member;
    uint32_t cursor = 0;
    while (fleet_request_next(spawn->core, &cursor, &request)) {
        if (!ppn_node_id_is_zero(&request.node) &&
            !node_member_by_id(spawn->pool, &request.node, &member))
            node_spawn_member(spawn, &request.node, FLEET_NODE_REMOVED);
    }
    cursor = 0;
    while (fleet_hold_next(spawn->core, &cursor, &hold)) {
        if (!node_member_by_id(spawn->pool, &hold.origin, &member))
            node_spawn_member(spawn, &hold.origin, FLEET_NODE_REMOVED);
    }
}

enum ppn_error node_spawn_open(const struct node_spawn_config *config, struct node_spawn **out,
                               struct ppn_failure *failure)
{
    struct node_pool *pool = config->pool;
    struct node_spawn *spawn = calloc(1, sizeof(*spawn));
    struct fleet_config core = {.self = pool->identity.id};
    if (spawn == NULL)
        return ppn_fail(failure, PPN_ERROR_NO_MEMORY, "out of memory");
    spawn->pool = pool;
    spawn->peers = config->peers;
    spawn->shares = config->shares;
    spawn->hooks = config->hooks;
    spawn->queue_end = &spawn->queue;
    spawn->core = fleet_init(&core, os_now(pool->loop), os_random_u64());
    os_timer_init(&spawn->timer, pool->loop, on_timer, spawn);
    os_closure_init(&spawn->drain, drain, spawn);
    *out = spawn;
    if (spawn->core == NULL)
        return ppn_fail(failure, PPN_ERROR_NO_MEMORY, "out of memory");
    enum ppn_error error =
        store_scan(pool->store, STORE_REQUESTS, ppn_slice(NULL, 0), restore_row, spawn);
    if (error == PPN_OK)
        error = store_scan(pool->store, STORE_RESERVATIONS, ppn_slice(NULL, 0), restore_row, spawn);
    if (error != PPN_OK)
        return ppn_fail(failure, error, "the stored requests cannot be read: %s",
                        ppn_error_text(error));
    struct fleet_event start = {.kind = FLEET_EVENT_START};
    node_spawn_event(spawn, &start);
    tell_removed(spawn);
    return PPN_OK;
}

void node_spawn_close(struct node_spawn *spawn)
{
    if (spawn == NULL)
        return;
    os_timer_stop(&spawn->timer);
    os_defer_cancel(spawn->pool->loop, &spawn->drain);
    while (spawn->queue != NULL) {
        struct queued *queued = spawn->queue;
        spawn->queue = queued->next;
        free_queued(queued);
    }
    fleet_free(spawn->core);
    free(spawn);
}
