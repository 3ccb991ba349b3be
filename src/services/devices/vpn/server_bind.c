// SPDX-License-Identifier: ISC
#include "services/devices/vpn/server_bind.h"

#include <sodium.h>
#include <string.h>

#include "lib/base/assert.h"
#include "lib/model/endpoint.h"
#include "lib/os/os_clock.h"
#include "lib/os/os_random.h"
#include "lib/os/os_raw_udp.h"
#include "node/mesh/relay.h"
#include "node/pool/pool.h"
#include "services/address/addresses.h"
#include "wg/device.h"
#include "wg/relay/mac1.h"
#include "wg/relay/relay_vpn.h"

enum { TRIES_PER_ENDPOINT = 2, UNANSWERED_MAX = 10 };

/* The mesh may have found the relay at an address that its profile does not have yet. */
static void follow_address(struct vpn_bind *bind)
{
    struct ppn_endpoint current = node_addresses_current(bind->flows->addresses, &bind->relay.node);
    if (current.port == 0)
        return;

    current.port = bind->relay.list[0].port;
    if (!vpn_bind_is_relay(bind, &current))
        bind->relay.list[0] = current;
}

static void set_answered(struct vpn_bind *bind, bool answered)
{
    if (bind->answered == answered)
        return;
    bind->answered = answered;
    bind->changed(bind->context);
}

/* Sends the next bind request. The same timer renews a granted bind and retries an unanswered one.
 * After TRIES_PER_ENDPOINT requests without an answer, or a failed send, it tries the next
 * endpoint. */
static void renew(void *context)
{
    struct vpn_bind *bind = context;
    const struct node_pool *pool = bind->flows->pool;
    uint8_t bytes[WIRE_PATH_SIZE_VPN];
    struct ppn_writer writer = ppn_writer(bytes, sizeof(bytes));
    struct wire_path_packet request = {.kind = WIRE_PATH_BIND,
                                       .sender = wire_path_tag(&pool->network, &pool->identity.id),
                                       .recipient =
                                           wire_path_tag(&pool->network, &bind->relay.node),
                                       .counter = ++bind->counter,
                                       .nonce = bind->nonce,
                                       .size = WIRE_PATH_SIZE_VPN,
                                       .bind.node = WIRE_PATH_VPN_TAG};
    memcpy(request.bind.mac1_key, bind->mac1_key, sizeof(bind->mac1_key));
    enum ppn_error error = wire_path_encode(&request, &bind->key, &writer);
    PPN_ASSERT(error == PPN_OK);

    follow_address(bind);
    const struct ppn_endpoint *to = &bind->relay.list[bind->endpoint % bind->relay.count];
    error = os_raw_udp_send(bind->socket, to, ppn_written(&writer));
    bind->unanswered++;
    if (error != PPN_OK || bind->unanswered % TRIES_PER_ENDPOINT == 0)
        bind->endpoint++;

    if (bind->unanswered == UNANSWERED_MAX) {
        set_answered(bind, false);
        node_tell_alarms(pool);
    }
    os_timer_after(&bind->renew, ppn_seconds(RELAY_VPN_RENEW_S));
}

/* Any authentic answer shows that this endpoint works, but only BOUND grants the bind. */
static void on_answer(void *context, const struct ppn_endpoint *from, struct ppn_slice bytes)
{
    struct vpn_bind *bind = context;
    struct wire_path_packet answer;
    if (wire_path_decode(bytes, &bind->key, &answer) != PPN_OK ||
        wire_path_is_request(answer.kind) || answer.nonce != bind->nonce)
        return;

    for (uint32_t i = 0; i < bind->relay.count; i++) {
        if (ppn_endpoint_equal(&bind->relay.list[i], from))
            bind->endpoint = i;
    }

    /* The relay has seen a higher counter from this member, so the next request continues from
     * there. */
    if (answer.kind == WIRE_PATH_STALE && answer.stale.counter > bind->counter)
        bind->counter = answer.stale.counter;

    bool recovered = vpn_bind_is_unanswered(bind);
    bind->granted = answer.kind == WIRE_PATH_BOUND;
    bind->nonce = os_random_u64();
    bind->unanswered = 0;
    set_answered(bind, true);
    if (recovered)
        node_tell_alarms(bind->flows->pool);
}

void vpn_bind_init(struct vpn_bind *bind, const struct node_flows *flows, os_fn *changed,
                   void *context)
{
    *bind = (struct vpn_bind){.flows = flows, .changed = changed, .context = context};
    os_timer_init(&bind->renew, flows->pool->loop, renew, bind);
}

enum ppn_error vpn_bind_keep(struct vpn_bind *bind, const struct vpn_relay_endpoints *relay,
                             const struct vpn_config *vpn, struct ppn_failure *failure)
{
    const struct os_raw_udp_config config = {VPN_PORT, WIRE_PATH_MAGIC, on_answer, bind};
    PPN_ASSERT(relay->count > 0);

    if (!ppn_node_id_equal(&relay->node, &bind->relay.node))
        vpn_bind_stop(bind);
    bind->relay = *relay;
    follow_address(bind);

    struct wg_key public;
    wg_key_public(vpn->key, &public);
    wg_mac1_key(public.bytes, bind->mac1_key);
    if (bind->socket != NULL)
        return PPN_OK;

    if (os_raw_udp_open(bind->flows->pool->loop, &config, &bind->socket, failure) != PPN_OK)
        return failure->code;

    node_relay_key(bind->flows->pool, &relay->node, &bind->key);
    bind->counter = wire_path_counter(os_clock_wall());
    bind->nonce = os_random_u64();
    renew(bind);
    return PPN_OK;
}

void vpn_bind_stop(struct vpn_bind *bind)
{
    os_timer_stop(&bind->renew);
    os_raw_udp_close(bind->socket);
    sodium_memzero(&bind->key, sizeof(bind->key));

    bind->socket = NULL;
    bind->endpoint = bind->unanswered = 0;
    bind->granted = bind->answered = false;
}

bool vpn_bind_is_answered(const struct vpn_bind *bind)
{
    return bind->answered;
}

bool vpn_bind_is_granted(const struct vpn_bind *bind)
{
    return bind->granted && !vpn_bind_is_unanswered(bind);
}

bool vpn_bind_is_unanswered(const struct vpn_bind *bind)
{
    return bind->unanswered >= UNANSWERED_MAX;
}

bool vpn_bind_is_relay(const struct vpn_bind *bind, const struct ppn_endpoint *endpoint)
{
    for (uint32_t i = 0; i < bind->relay.count; i++) {
        if (ppn_endpoint_equal(&bind->relay.list[i], endpoint))
            return true;
    }
    return false;
}
