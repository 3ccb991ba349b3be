// SPDX-License-Identifier: ISC
#include "node/membership/joins.h"

#include <stdlib.h>
#include <string.h>

#include "pool/admission/admission.h"
#include "lib/base/log.h"
#include "node/membership/join_origin.h"
#include "node/membership/time.h"
#include "node/peers/peers.h"
#include "node/pool/pool.h"
#include "lib/os/os_clock.h"

struct node_joins {
    const struct node_pool *pool;
    struct node_peers *peers;
    struct node_time *time;
    struct node_joins_hooks hooks;
    struct os_timer timer;
    uint32_t count;
    struct node_join rows[NODE_JOINS_MAX];
};

static void remove_row(struct node_joins *joins, uint32_t index)
{
    struct node_join gone = joins->rows[index];
    joins->count--;
    memmove(&joins->rows[index], &joins->rows[index + 1],
            (joins->count - index) * sizeof(joins->rows[0]));
    joins->hooks.changed(joins->hooks.context, &gone, true);
}

static bool decided(const struct node_joins *joins, const struct ppn_node_id *id)
{
    enum admission_membership membership = admission_membership(joins->pool->log, id);
    return membership == ADMISSION_MEMBER || membership == ADMISSION_DENIED ||
           membership == ADMISSION_REVOKED;
}

void node_joins_sweep(struct node_joins *joins)
{
    struct ppn_instant now = os_now(joins->pool->loop);
    for (uint32_t i = joins->count; i-- > 0;) {
        if (decided(joins, &joins->rows[i].request.node) || ppn_due(joins->rows[i].expires, now))
            remove_row(joins, i);
    }
}

static void on_timer(void *context)
{
    struct node_joins *joins = context;
    node_joins_sweep(joins);
    if (joins->count > 0)
        os_timer_after(&joins->timer, ppn_seconds(5));
}

static void keep(struct node_joins *joins, const struct admission_request *request,
                 const struct ppn_endpoint *from, const struct ppn_node_id *by)
{
    struct ppn_instant expires =
        ppn_after(os_now(joins->pool->loop), ppn_seconds(NODE_JOIN_EXPIRY_S));
    uint32_t same = 0;
    if (decided(joins, &request->node))
        return;
    bool outside = admission_membership(joins->pool->log, &request->node) != ADMISSION_EXPIRED &&
                   node_join_is_outside(joins->pool, by, from->address);
    for (uint32_t i = 0; i < joins->count; i++) {
        if (ppn_node_id_equal(&joins->rows[i].request.node, &request->node)) {
            joins->rows[i].request = *request;
            joins->rows[i].from = *from;
            joins->rows[i].expires = expires;
            joins->rows[i].outside = outside;
            return;
        }
        same += ppn_node_id_equal(&joins->rows[i].told_by, by);
    }
    if (joins->count == NODE_JOINS_MAX || same >= NODE_JOINS_PER_MEMBER_MAX) {
        ppn_log(PPN_LOG_WARN, "joins-full", "text=\"a join request was turned away\"");
        return;
    }
    struct node_join *row = &joins->rows[joins->count++];
    *row = (struct node_join){*request, *from, *by, os_clock_wall().unix_ms, expires, outside};
    ppn_log(PPN_LOG_INFO, "join-requested", "name=%s", request->name);
    joins->hooks.changed(joins->hooks.context, row, false);
    if (!os_timer_armed(&joins->timer))
        os_timer_after(&joins->timer, ppn_seconds(5));
}

/* Whether this request is a repetition. Then its time is old, and is not a reading of the clock. */
static bool is_told_again(const struct node_joins *joins, const struct admission_request *request)
{
    uint32_t at = 0;
    while (at < joins->count && !ppn_node_id_equal(&joins->rows[at].request.node, &request->node))
        at++;
    return at < joins->count && joins->rows[at].request.time_unix_ms == request->time_unix_ms;
}

void node_joins_knock(struct node_joins *joins, const struct admission_request *request,
                      struct ppn_slice bytes, const struct ppn_endpoint *from)
{
    struct wire_peer_frame frame = {.kind = WIRE_PEER_JOIN};
    struct node_member member;
    uint32_t cursor = 0;
    if (!is_told_again(joins, request) &&
        admission_membership(joins->pool->log, &request->node) == ADMISSION_EXPIRED)
        node_time_knock(joins->time, &request->node, (struct ppn_wall){request->time_unix_ms});
    keep(joins, request, from, &joins->pool->identity.id);
    frame.join.request = bytes;
    frame.join.from = *from;
    while (node_member_next(joins->pool, &cursor, &member)) {
        if (!node_member_alive(joins->pool, &member.id) ||
            ppn_node_id_equal(&member.id, &joins->pool->identity.id))
            continue;
        if (node_peers_send(joins->peers, &member.id, &frame) != PPN_OK)
            ppn_log(PPN_LOG_DEBUG, "join-untold", "to=%s", member.name);
    }
}

enum ppn_error node_joins_told(struct node_joins *joins, const struct ppn_node_id *by,
                               const struct wire_peer_frame *frame)
{
    struct admission_request request;
    enum ppn_error error =
        admission_request_decode(admission_crypto_sodium(), frame->join.request, &request);
    if (error == PPN_ERROR_VERSION)
        return PPN_OK; /* the joiner and the member run a newer version */
    if (error != PPN_OK)
        return error;
    if (!ppn_hash_equal(&request.network, &joins->pool->network))
        return PPN_ERROR_INVALID;
    keep(joins, &request, &frame->join.from, by);
    return PPN_OK;
}

uint32_t node_joins_count(const struct node_joins *joins)
{
    return joins->count;
}

const struct node_join *node_joins_at(struct node_joins *joins, uint32_t index)
{
    return index < joins->count ? &joins->rows[index] : NULL;
}

struct node_joins *node_joins_open(const struct node_joins_config *config)
{
    struct node_joins *joins = calloc(1, sizeof(*joins));
    if (joins != NULL) {
        joins->pool = config->pool;
        joins->peers = config->peers;
        joins->time = config->time;
        joins->hooks = config->hooks;
        os_timer_init(&joins->timer, config->pool->loop, on_timer, joins);
    }
    return joins;
}

void node_joins_close(struct node_joins *joins)
{
    if (joins != NULL)
        os_timer_stop(&joins->timer);
    free(joins);
}
