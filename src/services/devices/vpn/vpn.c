// SPDX-License-Identifier: ISC
#include "services/devices/vpn/vpn.h"

#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/assert.h"
#include "lib/base/log.h"
#include "lib/model/endpoint.h"
#include "lib/os/os_child.h"
#include "lib/os/os_nft_table.h"
#include "node/membership/join_client.h"
#include "node/mesh/mesh.h"
#include "node/pool/flows.h"
#include "node/pool/shared_settings.h"
#include "node/reach/lan_address.h"
#include "services/devices/pcs/sightings.h"
#include "services/devices/vpn/last_seen.h"
#include "services/devices/vpn/link.h"
#include "services/devices/vpn/rules.h"
#include "services/devices/vpn/server_bind.h"
#include "services/devices/vpn/settings.h"

enum { RETRY_S = 10, TC_TIMEOUT_S = 10 };

struct node_vpn {
    const struct node_flows *flows;
    os_fn *moved;
    void *context;
    struct node_shared_watch watch;
    struct os_closure update;
    struct os_timer retry; /* armed after a failure */
    char problem[PPN_FAILURE_TEXT_MAX];

    struct vpn_rules rules;
    struct os_nft_table *table; /* NULL if the VPN has not been on since the daemon started */
    struct vpn_link *link;
    bool link_failed;
    struct os_child *tc;
    /* the script that is running or has run; empty if it must run again */
    char tc_text[VPN_TC_TEXT];
    bool redirected; /* tc has joined the two current interfaces */

    struct node_lan_addresses held; /* the floating address, on the server and on a candidate */
    struct vpn_bind bind;
    bool claiming;
    bool proving; /* the setting of vpn_proven_setting is being stored */

    struct os_timer poll_devices; /* armed while the pool has devices */
};

void node_vpn_changed(struct node_vpn *vpn)
{
    if (vpn != NULL)
        os_defer(vpn->flows->pool->loop, &vpn->update);
}

static void changed(void *context)
{
    node_vpn_changed(context);
}

/* An empty text clears the problem. */
static void set_problem(struct node_vpn *vpn, const char *text)
{
    if (text[0] != '\0')
        os_timer_after(&vpn->retry, ppn_seconds(RETRY_S));
    if (strcmp(text, vpn->problem) == 0)
        return;
    if (text[0] != '\0')
        ppn_log(PPN_LOG_WARN, "vpn", "text=\"%s\"", text);
    (void)snprintf(vpn->problem, sizeof(vpn->problem), "%s", text);
    node_tell_alarms(vpn->flows->pool);
}

const char *node_vpn_problem(const struct node_vpn *vpn)
{
    if (vpn == NULL || ppn_address_is_zero(vpn->rules.address))
        return NULL;
    const char *table = vpn->table != NULL ? os_nft_table_problem(vpn->table) : "";
    return vpn->problem[0] != '\0' ? vpn->problem : table[0] != '\0' ? table : NULL;
}

static bool has_mesh(const struct node_vpn *vpn)
{
    enum wg_backend backend = node_mesh_backend(vpn->flows->mesh);
    return backend == WG_BACKEND_KERNEL || backend == WG_BACKEND_USERSPACE;
}

/* ---- the firewall ---- */

static void read_rules(const struct node_pool *pool, const struct vpn_config *config,
                       struct vpn_rules *rules)
{
    struct node_member self;
    uint8_t bits;
    *rules = (struct vpn_rules){.mesh = pool->options.interface, .port = VPN_PORT};
    if (config == NULL || !node_member_by_id(pool, &pool->identity.id, &self))
        return;
    memcpy(rules->address, config->lan.address, sizeof(rules->address));
    rules->serves = ppn_node_id_equal(&pool->vpn_server, &self.id);
    rules->relayed = !ppn_node_id_is_zero(&config->relay.node);
    node_guest_ranges(pool, rules->block.ipv4, &bits, rules->block.ipv6);
}

static size_t write_table(void *context, char *text, size_t capacity)
{
    const struct node_vpn *vpn = context;
    PPN_ASSERT(capacity >= VPN_RULES_TEXT);
    return vpn_rules_text(&vpn->rules, text);
}

static void on_table(void *context)
{
    struct node_vpn *vpn = context;
    node_tell_alarms(vpn->flows->pool);
    node_vpn_changed(vpn);
}

static void keep_table(struct node_vpn *vpn, bool on)
{
    const struct os_nft_table_config config = {.name = VPN_TABLE,
                                               .text_max = VPN_RULES_TEXT,
                                               .write = write_table,
                                               .on_change = on_table,
                                               .context = vpn};
    struct ppn_failure failure;
    if (vpn->table != NULL)
        os_nft_table_update(vpn->table);
    else if (on &&
             os_nft_table_open(vpn->flows->pool->loop, &config, &vpn->table, &failure) != PPN_OK)
        set_problem(vpn, failure.text);
}

/* ---- tc ---- */

static void forget_tc(struct node_vpn *vpn)
{
    os_child_kill(vpn->tc);
    vpn->tc = NULL;
    vpn->tc_text[0] = '\0';
    vpn->redirected = false;
}

static void on_tc(void *context, const struct os_child_result *result)
{
    struct node_vpn *vpn = context;
    char text[PPN_FAILURE_TEXT_MAX] = "";
    vpn->tc = NULL;
    vpn->redirected = os_child_ok(result);
    if (!vpn->redirected) {
        const char *cause = result->err.size > 0 ? (const char *)result->err.data : result->text;
        (void)snprintf(text, sizeof(text), "tc: %.*s", (int)strcspn(cause, "\n"), cause);
        forget_tc(vpn);
    }
    set_problem(vpn, text);
    node_vpn_changed(vpn);
}

static void keep_tc(struct node_vpn *vpn, bool on)
{
    static const char *const argv[] = {"tc", "-batch", "-", NULL};
    char text[VPN_TC_TEXT];
    struct ppn_failure failure;
    if (vpn->table == NULL || vpn->tc != NULL || os_timer_armed(&vpn->retry) || !has_mesh(vpn) ||
        (on && !vpn_link_is_up(vpn->link)))
        return;
    size_t size = vpn_tc_text(&vpn->rules, text);
    text[size] = '\0';
    if (strcmp(text, vpn->tc_text) == 0)
        return;
    const struct os_child_config config = {.argv = argv,
                                           .input = ppn_slice(text, size),
                                           .output_max = 4096,
                                           .timeout = ppn_seconds(TC_TIMEOUT_S)};
    if (os_child_spawn(vpn->flows->pool->loop, &config, on_tc, vpn, &vpn->tc, &failure) == PPN_OK)
        memcpy(vpn->tc_text, text, size + 1);
    else
        set_problem(vpn, failure.text);
}

void node_vpn_mesh(struct node_vpn *vpn)
{
    if (vpn != NULL)
        forget_tc(vpn);
    node_vpn_changed(vpn);
}

/* ---- the interface ---- */

static void on_made(void *context, const struct ppn_failure *failure)
{
    struct node_vpn *vpn = context;
    vpn->link_failed = failure != NULL;
    if (failure != NULL)
        set_problem(vpn, failure->text);
    node_vpn_mesh(vpn);
}

static void on_heard(void *context, const struct wg_observed *peers, size_t count);

static void keep_link(struct node_vpn *vpn, const struct vpn_config *config)
{
    const struct vpn_link_hooks hooks = {vpn, on_made, on_heard};
    struct ppn_failure failure;
    if (config == NULL || vpn->link_failed || !vpn_link_has_key(vpn->link, config->key)) {
        vpn_link_close(vpn->link);
        vpn->link = NULL;
        vpn->link_failed = false;
    }
    if (config != NULL && vpn->link == NULL && !os_timer_armed(&vpn->retry) &&
        vpn_link_open(vpn->flows->pool, config->key, &hooks, &vpn->link, &failure) != PPN_OK)
        set_problem(vpn, failure.text);
}

/* ---- the relay ---- */

/* Returns whether devices may arrive through the relay. `config` is NULL if this machine cannot serve. */
static bool keep_bind(struct node_vpn *vpn, const struct vpn_config *config)
{
    const struct node_pool *pool = vpn->flows->pool;
    struct vpn_relay_endpoints relay;
    struct ppn_failure failure;
    bool wanted = config != NULL && vpn_relay_should_bind(vpn->flows, config);

    if (!wanted || vpn_relay_locate(pool, &config->relay.node, &relay, NULL) != PPN_OK) {
        vpn_bind_stop(&vpn->bind);
    } else if (vpn_bind_keep(&vpn->bind, &relay, config, &failure) != PPN_OK) {
        set_problem(vpn, failure.text);
        vpn->tc_text[0] = '\0'; /* the retry clears the problem by running tc */
    }
    return wanted;
}

static void on_proved(void *context, const struct ppn_failure *failure)
{
    struct node_vpn *vpn = context;
    vpn->proving = false;
    if (failure != NULL)
        ppn_log(PPN_LOG_WARN, "vpn", "text=\"it cannot tell the others whether it can serve: %s\"",
                failure->text);
}

/* Only a machine that is ready binds, so an answer of the relay shows that it can serve. The next
 * update repeats a write that has failed. */
static void keep_proof(struct node_vpn *vpn)
{
    const struct node_flows *flows = vpn->flows;
    const struct ppn_node_id *self = &flows->pool->identity.id;
    const bool proven = vpn_bind_is_answered(&vpn->bind) && pcs_found_by(flows, self);
    char name[VPN_PROVEN_SETTING];
    struct ppn_failure failure;
    vpn_proven_setting(self, name);
    if (vpn->proving || proven == (node_shared_get(flows->shared, name) != NULL) ||
        !node_shared_trusted(flows->pool, self))
        return;

    json_auto_t *value = proven ? json_object() : NULL;
    vpn->proving = true;
    if (node_shared_set(flows->shared, name, value, NODE_SHARED_PRIVATE, on_proved, vpn,
                        &failure) != PPN_OK)
        on_proved(vpn, &failure);
}

struct node_vpn_relay_state node_vpn_relay_state(const struct node_vpn *vpn)
{
    struct node_vpn_relay_state state = {.failure.code = PPN_OK};
    struct vpn_relay_endpoints relay;
    struct vpn_config config;
    if (vpn == NULL || !vpn_config_read(vpn->flows, &config))
        return state;

    const struct node_pool *pool = vpn->flows->pool;
    sodium_memzero(config.key, sizeof(config.key));
    if (ppn_node_id_is_zero(&config.relay.node))
        return state;

    bool located = vpn_relay_locate(pool, &config.relay.node, &relay, &state.failure) == PPN_OK;
    state.relay = relay.node;
    if (located && !ppn_node_id_equal(&relay.node, &pool->identity.id) &&
        !node_member_may_hear(pool, &relay.node))
        state.failure = PPN_FAILURE(PPN_ERROR_UNREACHABLE, "it is offline");
    else if (located && vpn_bind_is_unanswered(&vpn->bind))
        state.failure = PPN_FAILURE(
            PPN_ERROR_UNREACHABLE,
            "it does not answer over UDP, so a firewall may be blocking its relay ports");

    if (vpn_device_count(pool) > 0 && vpn_relay_has_moved(vpn->flows, &config))
        vpn_endpoint_text(pool, &config, state.moved_to);
    return state;
}

/* ---- when devices last connected ---- */

static void keep_polling(struct node_vpn *vpn)
{
    struct node_device device;
    uint32_t cursor = 0;
    if (!os_timer_armed(&vpn->poll_devices) && has_mesh(vpn) &&
        node_device_next(vpn->flows->pool, &cursor, &device))
        os_timer_after(&vpn->poll_devices, ppn_seconds(LAST_SEEN_POLL_S));
}

static void poll_devices(void *context)
{
    struct node_vpn *vpn = context;
    last_seen_publish(vpn->flows, vpn->link);
    keep_polling(vpn);
}

int64_t node_vpn_last_seen_unix_ms(const struct node_vpn *vpn, const struct ppn_node_id *device)
{
    return vpn != NULL ? last_seen_unix_ms(vpn->flows, vpn->link, device) : 0;
}

/* ---- who serves ---- */

/* There is no need to wait for a suspect server, because it answers ARP if it is still alive.
 *
 * Behind an unknown router a machine takes the VPN's address only if no better server is running.
 * It must then, because the owner accepts a new router in the web UI. */
static bool is_standby(const struct node_pool *pool, const struct vpn_config *config)
{
    struct ppn_profile server;
    return !ppn_node_id_equal(&pool->vpn_server, &pool->identity.id) &&
           node_member_alive(pool, &pool->vpn_server) &&
           node_profile_by_id(pool, &pool->vpn_server, &server) &&
           (node_lan_in(&config->lan, &server, &pool->profile) ||
            (ppn_router_closes(pool->load.router) &&
             !ppn_router_closes(node_load_by_id(pool, &pool->vpn_server).router)));
}

/* A revoked machine does not receive the log entry that revokes it, so it still considers itself
 * the server. */
static bool is_refused(const struct node_vpn *vpn)
{
    return node_join_client_refusal(vpn->flows->join_client)[0] != '\0';
}

static void on_claimed(void *context, const struct ppn_failure *failure)
{
    struct node_vpn *vpn = context;
    vpn->claiming = false;
    if (failure != NULL)
        ppn_log(PPN_LOG_WARN, "vpn", "text=\"it cannot become the server: %s\"", failure->text);
}

static void claim(struct node_vpn *vpn, const struct vpn_config *config, bool by_router,
                  bool by_relay)
{
    const struct node_flows *flows = vpn->flows;
    struct ppn_failure failure;
    char endpoint[VPN_ENDPOINT_TEXT];
    vpn_endpoint_text(flows->pool, config, endpoint);

    const char *relay = by_relay && vpn_uses_relay(config) ? endpoint : vpn_proven_relay(flows);
    bool reached = vpn_was_reached(flows, config);
    bool has_news = (by_router && !reached) || strcmp(relay, vpn_proven_relay(flows)) != 0;
    bool has_address = vpn->held.count > 0 && !node_lan_is_taken(&vpn->held, config->lan.address);
    if (vpn->claiming || (vpn->rules.serves && !has_news) ||
        (!has_address && !vpn_bind_is_granted(&vpn->bind)))
        return;

    json_auto_t *value =
        vpn_server_json(&flows->pool->identity.id, config, reached || by_router, relay);
    vpn->claiming = value != NULL;
    if (value != NULL && node_shared_set(flows->shared, VPN_SERVER_SETTING, value, NODE_SHARED_ALL,
                                         on_claimed, vpn, &failure) != PPN_OK)
        on_claimed(vpn, &failure);
}

static void on_heard(void *context, const struct wg_observed *peers, size_t count)
{
    struct node_vpn *vpn = context;
    struct vpn_config config;
    bool by_router = false, by_relay = false;
    if (!vpn_config_read(vpn->flows, &config))
        return;

    for (size_t i = 0; i < count; i++) {
        if (!peers[i].has_handshake)
            continue;
        if (vpn_bind_is_relay(&vpn->bind, &peers[i].endpoint))
            by_relay = true;
        else if (!node_lan_has(&config.lan, peers[i].endpoint.address))
            by_router = true;
    }

    claim(vpn, &config, by_router, by_relay);
    sodium_memzero(&config, sizeof(config));
}

static void follow_server(struct node_vpn *vpn)
{
    struct node_pool *pool = vpn->flows->pool;
    struct ppn_node_id server = vpn_server_read(vpn->flows);
    char scratch[PPN_FINGERPRINT_TEXT];
    if (ppn_node_id_equal(&server, &pool->vpn_server))
        return;
    pool->vpn_server = server;
    if (!ppn_node_id_is_zero(&server))
        ppn_log(PPN_LOG_INFO, "vpn-server", "node=%s", node_member_name(pool, &server, scratch));
    vpn->moved(vpn->context);
}

static void update(void *context)
{
    struct node_vpn *vpn = context;
    const struct node_pool *pool = vpn->flows->pool;
    struct vpn_config config;
    follow_server(vpn);
    bool on = has_mesh(vpn) && vpn_config_read(vpn->flows, &config);
    read_rules(pool, on ? &config : NULL, &vpn->rules);
    keep_table(vpn, on);
    keep_link(vpn, on ? &config : NULL);
    keep_tc(vpn, on);
    bool ready = on && vpn_link_is_up(vpn->link) && vpn->redirected && vpn->table != NULL &&
                 os_nft_table_stands(vpn->table);
    node_lan_begin(&vpn->held);
    bool holds = ready && !is_standby(pool, &config) && !is_refused(vpn) &&
                 node_lan_want(&vpn->held, &config.lan);
    node_lan_end(&vpn->held);
    bool relayed = keep_bind(vpn, ready && !is_refused(vpn) ? &config : NULL);
    keep_proof(vpn);
    vpn_link_admit(vpn->link, holds || relayed);
    keep_polling(vpn);
    sodium_memzero(&config, sizeof(config));
}

/* ---- open and close ---- */

struct node_vpn *node_vpn_open(const struct node_flows *flows, os_fn *moved, void *context)
{
    struct node_vpn *vpn = calloc(1, sizeof(*vpn));
    if (vpn == NULL)
        return NULL;
    vpn->flows = flows;
    vpn->moved = moved;
    vpn->context = context;
    vpn->held.pool = flows->pool;
    vpn->watch = (struct node_shared_watch){.changed = changed, .context = vpn};
    node_shared_watch(flows->shared, &vpn->watch);
    os_closure_init(&vpn->update, update, vpn);
    os_timer_init(&vpn->retry, flows->pool->loop, changed, vpn);
    os_timer_init(&vpn->poll_devices, flows->pool->loop, poll_devices, vpn);
    vpn_bind_init(&vpn->bind, flows, changed, vpn);
    return vpn;
}

void node_vpn_close(struct node_vpn *vpn)
{
    if (vpn == NULL)
        return;
    node_shared_unwatch(vpn->flows->shared, &vpn->watch);
    node_shared_forget(vpn->flows->shared, vpn);
    os_defer_cancel(vpn->flows->pool->loop, &vpn->update);
    os_timer_stop(&vpn->retry);
    os_timer_stop(&vpn->poll_devices);
    vpn_bind_stop(&vpn->bind);
    os_child_kill(vpn->tc);
    node_lan_begin(&vpn->held);
    node_lan_end(&vpn->held);
    vpn_link_close(vpn->link);
    os_nft_table_close(vpn->table);
    free(vpn);
}
