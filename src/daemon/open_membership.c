// SPDX-License-Identifier: ISC
#include "daemon/node.h"
#include "daemon/serve.h"
#include "daemon/shared_kinds.h"
#include "node/membership/gossip.h"
#include "node/membership/join_client.h"
#include "node/membership/join_server.h"
#include "node/membership/joins.h"
#include "node/membership/log.h"
#include "node/membership/log_sync.h"
#include "node/membership/rekey.h"
#include "node/membership/shared_sync.h"
#include "node/membership/time.h"
#include "node/mesh/mesh.h"
#include "node/pool/shared_settings.h"
#include "services/encryption/state_key/state_keys.h"
#include "services/events/events.h"

/* ---- hooks that report events ---- */

static void on_committed(void *context, uint32_t first, uint32_t end, bool made_here)
{
    const struct node *node = context;
    node_log_sync_push(node->flows.log_sync, first, end, made_here);
    for (uint32_t i = first; i < end; i++)
        node_events_log_entry(node->flows.events, i);
}

static void on_join(void *context, const struct node_join *join, bool ended)
{
    const struct node *node = context;
    node_events_join(node->flows.events, join, ended);
}

static void on_gossip_packet(void *context, const struct ppn_node_id *member,
                             enum gossip_packet_kind kind, bool sent)
{
    const struct node *node = context;
    if (kind == GOSSIP_PING)
        node_mesh_gossip(node->flows.mesh, member,
                         sent ? PATH_GOSSIP_PING_SENT : PATH_GOSSIP_PING_RECEIVED);
    else if (kind == GOSSIP_ACK && !sent)
        node_mesh_gossip(node->flows.mesh, member, PATH_GOSSIP_ACK_RECEIVED);
}

/* ---- hooks that use other flows ---- */

static const char *admin_socket(void *context)
{
    const struct node *node = context;
    return node_serve_admin_socket(node->serve);
}

static enum ppn_error state_key(void *context, const struct ppn_node_id *asker,
                                struct ppn_slice bytes, struct ppn_slice *answer,
                                struct ppn_failure *failure)
{
    const struct node *node = context;
    if (node->flows.state_keys == NULL)
        return ppn_fail(failure, PPN_ERROR_BUSY, "this member is starting or stopping");
    const struct state_key_request *request =
        node_state_keys_ask(node->flows.state_keys, asker, bytes, true, failure);
    if (request == NULL)
        return failure->code;
    if (request->state == STATE_KEY_REFUSED)
        return ppn_fail(failure, PPN_ERROR_REFUSED, "the owner has refused");
    if (request->state == STATE_KEY_AGREED)
        *answer = ppn_slice(&request->answer, sizeof(request->answer));
    return PPN_OK;
}

static bool member_endpoint(void *context, const struct ppn_node_id *id,
                            struct ppn_endpoint *endpoint)
{
    const struct node *node = context;
    struct wg_peer_status status;
    if (node_mesh_status(node->flows.mesh, id, &status) != PPN_OK || !status.has_endpoint)
        return false;
    *endpoint = status.endpoint;
    return true;
}

static bool has_device(void *context)
{
    const struct node *node = context;
    return node_mesh_started(node->flows.mesh);
}

static void use_key(void *context, const uint8_t private_key[static 32])
{
    const struct node *node = context;
    node_mesh_key(node->flows.mesh, private_key);
}

static bool last_handshake(void *context, const struct ppn_node_id *id, struct ppn_duration *age)
{
    const struct node *node = context;
    struct wg_peer_status status;
    if (node_mesh_status(node->flows.mesh, id, &status) != PPN_OK || !status.has_handshake)
        return false;
    *age = status.handshake_age;
    return true;
}

/* ---- open and free ---- */

static enum ppn_error open_log(struct node *node, const struct node_membership_hooks *hooks,
                               struct ppn_failure *failure)
{
    struct node_flows *flows = &node->flows;
    struct node_log_config log = {
        &node->pool, NULL, {node, node_notify_members, on_committed, hooks->self}};
    flows->time = log.time = node_time_new(&node->pool, flows->peers);
    if (flows->time == NULL)
        return ppn_fail(failure, PPN_ERROR_NO_MEMORY, "out of memory");
    return node_log_open(&log, &flows->log, failure);
}

enum ppn_error node_open_membership(struct node *node, const struct node_membership_hooks *hooks,
                                    struct ppn_failure *failure)
{
    struct node_flows *flows = &node->flows;
    enum ppn_error error = open_log(node, hooks, failure);
    if (error == PPN_OK)
        error = node_shared_open(&node->pool, node_shared_kinds, &flows->shared, failure);
    if (error != PPN_OK)
        return error;
    flows->shared_sync = node_shared_sync_open(&node->pool, flows->peers, flows->shared);
    struct node_log_sync_config sync = {&node->pool, flows->peers, flows->time, flows->log};
    flows->log_sync = node_log_sync_open(&sync);
    struct node_rekey_config rekey = {
        &node->pool, flows->log, {node, has_device, use_key, last_handshake}};
    flows->rekey = node_rekey_open(&rekey);
    struct node_joins_config joins = {&node->pool, flows->peers, flows->time, {node, on_join}};
    flows->joins = node_joins_open(&joins);
    struct node_join_server_config server = {&node->pool,
                                             flows->time,
                                             flows->log,
                                             flows->joins,
                                             {node, member_endpoint, admin_socket, state_key}};
    flows->join_server = node_join_server_new(&server);
    struct node_join_client_config client = {
        &node->pool, flows->log, {node, hooks->reached, hooks->joined}};
    flows->join_client = node_join_client_new(&client);
    struct node_gossip_config gossip = {
        &node->pool, {node, node_notify_gossip, node_notify_resumed, on_gossip_packet}};
    flows->gossip = node_gossip_new(&gossip);
    return flows->log_sync != NULL && flows->rekey != NULL && flows->joins != NULL &&
                   flows->join_server != NULL && flows->join_client != NULL &&
                   flows->gossip != NULL && flows->shared_sync != NULL
               ? PPN_OK
               : ppn_fail(failure, PPN_ERROR_NO_MEMORY, "out of memory");
}

void node_free_membership(struct node *node)
{
    struct node_flows *flows = &node->flows;
    node_shared_sync_close(flows->shared_sync);
    node_shared_close(flows->shared);
    node_gossip_free(flows->gossip);
    node_join_client_free(flows->join_client);
    node_join_server_free(flows->join_server);
    node_joins_close(flows->joins);
    node_rekey_close(flows->rekey);
    node_log_sync_close(flows->log_sync);
    node_log_close(flows->log);
    node_time_free(flows->time);
}
