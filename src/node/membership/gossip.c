// SPDX-License-Identifier: ISC
#include "node/membership/gossip.h"

#include <stdlib.h>
#include <string.h>

#include "lib/base/assert.h"
#include "lib/base/log.h"
#include "node/pool/pool.h"
#include "lib/os/os_address.h"
#include "lib/os/os_clock.h"
#include "lib/os/os_random.h"
#include "lib/os/os_udp.h"
#include "pool/wire/facts.h"
#include "pool/wire/gossip.h"

enum { VIEW_KEY_SIZE = PPN_ID_SIZE + 1, RECEIVE_BUFFER_BYTES = 512 * 1024 };
enum { EPOCH_ZERO_UNIX_S = 1577836800 }; /* 1 January 2020 */

static const char epoch_key[] = "gossip-epoch";

struct node_gossip {
    struct node_pool *pool;
    struct node_gossip_hooks hooks;
    struct gossip *core; /* NULL: there is no mesh */
    struct os_udp *udp;
    struct os_timer timer;
    struct os_closure tick;
    struct os_closure tell;
    uint32_t epoch, epochs_under_way;
    /* Changes wait here until the core's step has ended. The hooks can cause further steps, which
     * reuse the core's memory. */
    struct node_change *changes;
    uint32_t change_count, change_capacity;
    struct ppn_node_id clones[NODE_CLONES_MAX];
    uint32_t clone_count;
    bool clone_untold;
};

static struct ppn_slice view_key(uint8_t key[static VIEW_KEY_SIZE], const struct ppn_node_id *node,
                                 uint8_t kind)
{
    memcpy(key, node->bytes, PPN_ID_SIZE);
    key[PPN_ID_SIZE] = kind;
    return ppn_slice(key, VIEW_KEY_SIZE);
}

static void send_packet(struct node_gossip *gossip, const struct gossip_action *action)
{
    uint8_t bytes[PPN_DATAGRAM_MAX];
    struct ppn_writer writer = ppn_writer(bytes, sizeof(bytes));
    struct ppn_endpoint to = {.port = PPN_PORT_GOSSIP};
    if (!node_member_address(gossip->pool, &action->node, to.address))
        return;
    enum ppn_error error = wire_gossip_encode(action->packet, &writer);
    PPN_ASSERT(error == PPN_OK);
    (void)os_udp_send(gossip->udp, &to, ppn_written(&writer));
    gossip->hooks.packet(gossip->hooks.context, &action->node, action->packet->kind, true);
}

static void step(struct node_gossip *gossip, const struct gossip_event *event);

static void epoch_persisted(void *context, enum ppn_error error)
{
    struct node_gossip *gossip = context;
    gossip->epochs_under_way--;
    if (gossip->pool->stopping || gossip->core == NULL)
        return;
    if (error != PPN_OK) {
        node_fatal_unwritten(gossip->pool, "gossip-epoch", "the epoch of this start");
        return;
    }
    /* A newer epoch is still being written: wait for that one. */
    if (gossip->epochs_under_way > 0)
        return;
    struct gossip_event event = {.kind = GOSSIP_EVENT_EPOCH_PERSISTED, .epoch = gossip->epoch};
    step(gossip, &event);
}

static void persist_epoch(struct node_gossip *gossip, uint32_t epoch)
{
    uint8_t value[4];
    struct ppn_writer writer = ppn_writer(value, sizeof(value));
    struct store_batch batch;
    gossip->epoch = epoch;
    gossip->epochs_under_way++;
    ppn_write_u32(&writer, epoch);
    store_batch_init(&batch);
    store_batch_put(&batch, STORE_META, ppn_slice(epoch_key, sizeof(epoch_key) - 1),
                    ppn_written(&writer));
    store_commit(gossip->pool->store, &batch, epoch_persisted, gossip);
}

static void keep_change(struct node_gossip *gossip, const struct gossip_action *action)
{
    if (gossip->change_count == gossip->change_capacity) {
        uint32_t capacity = gossip->change_capacity == 0 ? 16 : 2 * gossip->change_capacity;
        struct node_change *grown = realloc(gossip->changes, capacity * sizeof(*grown));
        if (grown == NULL) {
            node_fatal(gossip->pool, "gossip", "out of memory");
            return;
        }
        gossip->changes = grown;
        gossip->change_capacity = capacity;
    }
    gossip->changes[gossip->change_count++] =
        (struct node_change){action->node, action->what, action->was, action->state, action->cause};
    os_defer(gossip->pool->loop, &gossip->tell);
}

/* The alarm stays until the next start, or until the member is revoked. */
static void keep_clone(struct node_gossip *gossip, const struct ppn_node_id *node)
{
    for (uint32_t i = 0; i < gossip->clone_count; i++)
        if (ppn_node_id_equal(&gossip->clones[i], node))
            return;
    if (gossip->clone_count == NODE_CLONES_MAX)
        return;
    gossip->clones[gossip->clone_count++] = *node;
    gossip->clone_untold = true;
    os_defer(gossip->pool->loop, &gossip->tell);
}

static void report(struct node_gossip *gossip, const struct gossip_action *action)
{
    char scratch[PPN_FINGERPRINT_TEXT];
    const char *name = node_member_name(gossip->pool, &action->node, scratch);
    if (action->kind == GOSSIP_DO_CLONE) {
        ppn_log(PPN_LOG_ERROR, "key-cloned",
                "node=%s text=\"two machines use this node's key: revoke it\"", name);
        keep_clone(gossip, &action->node);
    } else {
        ppn_log(PPN_LOG_WARN, "gossip-forged", "from=%s", name);
    }
}

static void carry_out(struct node_gossip *gossip, const struct gossip_action *action)
{
    struct store *store = gossip->pool->store;
    uint8_t key[VIEW_KEY_SIZE];
    switch (action->kind) {
    case GOSSIP_DO_SEND:
        send_packet(gossip, action);
        return;
    case GOSSIP_DO_PERSIST_EPOCH:
        persist_epoch(gossip, action->epoch);
        return;
    case GOSSIP_DO_PERSIST_ITEM:
        store_view_put(store, STORE_VIEW_MEMBERS,
                       view_key(key, &action->node, (uint8_t)action->item_kind), action->bytes);
        return;
    case GOSSIP_DO_FORGET:
        for (uint8_t kind = GOSSIP_ITEM_LIFE; kind < GOSSIP_ITEM_KIND_END; kind++)
            store_view_delete(store, STORE_VIEW_MEMBERS, view_key(key, &action->node, kind));
        return;
    case GOSSIP_DO_MEMBER:
        keep_change(gossip, action);
        return;
    case GOSSIP_DO_CLONE:
    case GOSSIP_DO_FORGED:
        report(gossip, action);
        return;
    }
    PPN_UNREACHABLE();
}

static void step(struct node_gossip *gossip, const struct gossip_event *event)
{
    struct gossip_update update = {0};
    enum ppn_error error = gossip_step(gossip->core, os_now(gossip->pool->loop), event, &update);
    if (error != PPN_OK)
        ppn_log(PPN_LOG_WARN, "gossip-step", "event=%d cause=\"%s\"", (int)event->kind,
                ppn_error_text(error));
    for (uint32_t i = 0; i < update.count; i++)
        carry_out(gossip, &update.actions[i]);
    os_timer_at(&gossip->timer, gossip_deadline(gossip->core));
}

static void tell_changes(void *context)
{
    struct node_gossip *gossip = context;
    for (uint32_t i = 0; i < gossip->change_count; i++) {
        struct node_change change = gossip->changes[i];
        gossip->hooks.changed(gossip->hooks.context, &change);
    }
    gossip->change_count = 0;
    if (gossip->clone_untold)
        node_tell_alarms(gossip->pool);
    gossip->clone_untold = false;
}

/* The tick is deferred, so that waiting packets are read first. */
static void on_timer(void *context)
{
    struct node_gossip *gossip = context;
    os_defer(gossip->pool->loop, &gossip->tick);
}

static void on_tick(void *context)
{
    struct node_gossip *gossip = context;
    struct ppn_duration gap = os_suspend_gap(gossip->pool->loop);
    if (gap.ns > 0) {
        ppn_log(PPN_LOG_INFO, "resumed", "slept_ms=%lld", (long long)ppn_to_ms(gap));
        struct gossip_event slept = {.kind = GOSSIP_EVENT_SUSPENDED};
        step(gossip, &slept);
        gossip->hooks.resumed(gossip->hooks.context);
    }
    struct gossip_event event = {.kind = GOSSIP_EVENT_TICK};
    step(gossip, &event);
}

static void on_receive(void *context, const struct ppn_endpoint *from, struct ppn_slice datagram)
{
    struct node_gossip *gossip = context;
    struct gossip_packet packet;
    struct gossip_event event = {.kind = GOSSIP_EVENT_PACKET, .packet = &packet};
    if (!node_member_by_address(gossip->pool, from->address, &event.node) ||
        from->port != PPN_PORT_GOSSIP)
        return;
    if (wire_gossip_decode(datagram, &packet) != PPN_OK) {
        ppn_log(PPN_LOG_DEBUG, "gossip-malformed", "size=%zu", datagram.size);
        return;
    }
    gossip->hooks.packet(gossip->hooks.context, &event.node, packet.kind, false);
    step(gossip, &event);
}

static void on_unreachable(void *context, const struct ppn_endpoint *to, bool host_answers)
{
    struct node_gossip *gossip = context;
    struct gossip_event event = {.kind = GOSSIP_EVENT_REFUSED};
    if (host_answers && node_member_by_address(gossip->pool, to->address, &event.node))
        step(gossip, &event);
}

static bool restore_row(void *context, struct ppn_slice key, struct ppn_slice value,
                        enum ppn_error error)
{
    struct node_gossip *gossip = context;
    struct gossip_event event = {.kind = GOSSIP_EVENT_RESTORE, .bytes = value};
    if (error != PPN_OK || key.size != VIEW_KEY_SIZE)
        return true;
    memcpy(event.node.bytes, key.data, PPN_ID_SIZE);
    step(gossip, &event);
    return true;
}

static void add_members(struct node_gossip *gossip)
{
    struct node_member member;
    uint32_t cursor = 0;
    while (node_member_next(gossip->pool, &cursor, &member)) {
        struct gossip_event event = {
            .kind = GOSSIP_EVENT_MEMBERS, .nodes = &member.id, .count = 1, .added = true};
        if (!ppn_node_id_equal(&member.id, &gossip->pool->identity.id))
            step(gossip, &event);
    }
}

static enum ppn_error open_socket(struct node_gossip *gossip, struct ppn_failure *failure)
{
    struct os_udp_config config = {
        .bind.port = PPN_PORT_GOSSIP,
        .interface = gossip->pool->options.interface,
        .freebind = true,
        .receive_buffer_bytes = RECEIVE_BUFFER_BYTES,
        .on_receive = on_receive,
        .on_unreachable = on_unreachable,
        .context = gossip,
    };
    memcpy(config.bind.address, gossip->pool->mesh_address, sizeof(config.bind.address));
    return os_udp_open(gossip->pool->loop, &config, &gossip->udp, failure);
}

static uint32_t stored_epoch(const struct node_pool *pool)
{
    uint8_t value[4];
    size_t size;
    enum ppn_error error =
        store_get_copy(pool->store, STORE_META, ppn_slice(epoch_key, sizeof(epoch_key) - 1), value,
                       sizeof(value), &size);
    return error == PPN_OK && size == sizeof(value) ? ppn_read_u32(value) : 0;
}

/* A disk from a backup holds an old epoch. If this start used an epoch again, members would take it
 * for a second machine with this key. So the epoch also exceeds the seconds of the clock. A clock
 * that is decades ahead is ignored, so that epochs never run out. */
static uint32_t epoch_to_exceed(const struct node_pool *pool)
{
    uint32_t stored = stored_epoch(pool);
    int64_t clock_s = os_clock_wall().unix_ms / 1000 - EPOCH_ZERO_UNIX_S;
    return clock_s > stored && clock_s < INT32_MAX ? (uint32_t)clock_s : stored;
}

struct node_gossip *node_gossip_new(const struct node_gossip_config *config)
{
    struct node_gossip *gossip = calloc(1, sizeof(*gossip));
    if (gossip == NULL)
        return NULL;
    gossip->pool = config->pool;
    gossip->hooks = config->hooks;
    os_timer_init(&gossip->timer, config->pool->loop, on_timer, gossip);
    os_closure_init(&gossip->tick, on_tick, gossip);
    os_closure_init(&gossip->tell, tell_changes, gossip);
    return gossip;
}

enum ppn_error node_gossip_open(struct node_gossip *gossip, struct ppn_failure *failure)
{
    struct node_pool *pool = gossip->pool;
    struct gossip_config config = {
        .self = pool->identity.id,
        .network = pool->network,
        .crypto = gossip_ed25519(pool->identity.secret_key),
    };
    PPN_ASSERT(gossip->core == NULL);
    enum ppn_error error = open_socket(gossip, failure);
    if (error != PPN_OK)
        return error;
    gossip->core = gossip_init(&config, os_now(pool->loop), os_random_u64());
    if (gossip->core == NULL) {
        node_gossip_shut(gossip);
        return ppn_fail(failure, PPN_ERROR_NO_MEMORY, "out of memory");
    }
    pool->gossip = gossip->core;
    add_members(gossip);
    if (store_scan(pool->store, STORE_VIEW_MEMBERS, ppn_slice(NULL, 0), restore_row, gossip) !=
        PPN_OK)
        ppn_log(PPN_LOG_WARN, "gossip-restore", "text=\"the stored view could not be read\"");
    return PPN_OK;
}

enum ppn_error node_gossip_rebind(struct node_gossip *gossip, struct ppn_failure *failure)
{
    os_udp_close(gossip->udp);
    gossip->udp = NULL;
    return open_socket(gossip, failure);
}

void node_gossip_start(struct node_gossip *gossip)
{
    struct gossip_event event = {.kind = GOSSIP_EVENT_START,
                                 .epoch = epoch_to_exceed(gossip->pool)};
    step(gossip, &event);
}

void node_gossip_shut(struct node_gossip *gossip)
{
    if (gossip == NULL)
        return;
    os_timer_stop(&gossip->timer);
    os_defer_cancel(gossip->pool->loop, &gossip->tick);
    os_defer_cancel(gossip->pool->loop, &gossip->tell);
    if (gossip->udp != NULL)
        os_udp_close(gossip->udp);
    gossip->udp = NULL;
    gossip->pool->gossip = NULL;
    gossip_free(gossip->core);
    gossip->core = NULL;
    gossip->change_count = gossip->clone_count = 0;
    gossip->clone_untold = false;
}

void node_gossip_free(struct node_gossip *gossip)
{
    if (gossip == NULL)
        return;
    node_gossip_shut(gossip);
    free(gossip->changes);
    free(gossip);
}

void node_gossip_publish(struct node_gossip *gossip, enum gossip_plane plane, struct ppn_slice body)
{
    struct gossip_event event = {.kind = GOSSIP_EVENT_SELF_BODY, .plane = plane, .bytes = body};
    step(gossip, &event);
}

void node_gossip_members(struct node_gossip *gossip, const struct ppn_node_id *nodes,
                         uint32_t count, bool added)
{
    struct gossip_event event = {
        .kind = GOSSIP_EVENT_MEMBERS, .nodes = nodes, .count = count, .added = added};
    if (gossip->core != NULL)
        step(gossip, &event);
}

void node_gossip_leave(struct node_gossip *gossip)
{
    struct gossip_event event = {.kind = GOSSIP_EVENT_LEAVE};
    step(gossip, &event);
}

uint32_t node_gossip_clones(const struct node_gossip *gossip,
                            struct ppn_node_id nodes[static NODE_CLONES_MAX])
{
    memcpy(nodes, gossip->clones, sizeof(gossip->clones));
    return gossip->clone_count;
}
