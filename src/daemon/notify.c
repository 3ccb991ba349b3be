// SPDX-License-Identifier: ISC

#include "lib/base/assert.h"
#include "lib/model/endpoint.h"
#include "lib/base/log.h"
#include "node/pool/too_old.h"
#include "services/https/https.h"
#include "services/monitor/alerts.h"
#include "services/devices/api/device_locks.h"
#include "services/events/events.h"
#include "services/devices/api/page.h"
#include "node/api/remote.h"
#include "services/monitor/reports.h"
#include "node/images/images.h"
#include "node/keys/keys.h"
#include "services/failover/leases.h"
#include "services/failover/takeover.h"
#include "node/membership/gossip.h"
#include "node/membership/join_server.h"
#include "node/membership/joins.h"
#include "node/membership/log_sync.h"
#include "node/membership/rekey.h"
#include "node/membership/shared_sync.h"
#include "node/membership/time.h"
#include "node/mesh/filter.h"
#include "node/mesh/mesh.h"
#include "node/mesh/relay.h"
#include "daemon/node.h"
#include "node/peers/peers.h"
#include "node/pool/loans.h"
#include "node/reach/groups.h"
#include "node/reach/names.h"
#include "node/reach/publish.h"
#include "node/reach/routing.h"
#include "services/devices/people/reach.h"
#include "node/vms/rented_images.h"
#include "node/vms/rented_offline.h"
#include "services/replica/replicas.h"
#include "node/transfer/transfer.h"
#include "services/move/moves.h"
#include "node/vms/directory.h"
#include "node/vms/moved.h"
#include "node/vms/own_vms.h"
#include "node/vms/ownership.h"
#include "node/vms/vanished.h"
#include "node/vms/spawn/spawn.h"
#include "node/vms/spawn/spawn_origin.h"
#include "services/devices/vpn/vpn.h"

static const char *state_name(enum gossip_state state)
{
    static const char *const names[] = {"unknown",     "alive", "suspect",
                                        "unreachable", "dead",  "left"};
    return names[state];
}

/* Stores the endpoint of a member. After a restart the member may still be there. */
static void remember_path(struct node *node, const struct ppn_node_id *id)
{
    struct wg_peer_status status;
    struct wire_reached reached = {.count = 1};
    uint8_t bytes[WIRE_REACHED_MAX];
    struct ppn_writer writer = ppn_writer(bytes, sizeof(bytes));
    if (node_mesh_status(node->flows.mesh, id, &status) != PPN_OK || !status.has_endpoint ||
        !status.has_handshake || ppn_address_is_loopback4(status.endpoint.address))
        return;
    reached.endpoints[0] = status.endpoint;
    if (wire_reached_encode(&reached, &writer) == PPN_OK)
        store_view_put(node->pool.store, STORE_VIEW_PATHS, ppn_slice(id->bytes, sizeof(id->bytes)),
                       ppn_written(&writer));
}

static enum fleet_node_state fleet_state(enum gossip_state state)
{
    return state == GOSSIP_ALIVE || state == GOSSIP_SUSPECT || state == GOSSIP_UNKNOWN
               ? FLEET_NODE_REACHABLE
               : FLEET_NODE_DEAD;
}

static void state_changed(struct node *node, const struct node_change *change)
{
    char scratch[PPN_FINGERPRINT_TEXT];
    ppn_log(PPN_LOG_INFO, "node-state", "node=%s was=%s now=%s%s",
            node_member_name(&node->pool, &change->node, scratch), state_name(change->was),
            state_name(change->state),
            change->cause == GOSSIP_CAUSE_REFUSED ? " text=\"its machine answers\"" : "");
    if (change->state == GOSSIP_ALIVE) {
        node_log_sync_meet(node->flows.log_sync, &change->node);
        node_ownership_meet(node->flows.ownership, &change->node);
        node_shared_sync_meet(node->flows.shared_sync, &change->node);
        node_rented_images_adopt(&node->flows, &change->node);
        remember_path(node, &change->node);
    }
    node_tell_alarms(&node->pool);
    node_spawn_member(node->flows.spawn, &change->node, fleet_state(change->state));
    node_takeovers_touch(node->flows.takeovers);
    node_replicas_touch(node->flows.replicas);
    node_names_touch(node->flows.names);
    people_reach_changed(node->flows.people);
}

void node_notify_gossip(void *context, const struct node_change *change)
{
    struct node *node = context;
    struct gossip_member member;
    struct ppn_profile profile;
    struct ppn_load load;
    bool self = ppn_node_id_equal(&change->node, &node->pool.identity.id);
    if (node_gossip_member(&node->pool, &change->node, &member) != PPN_OK)
        return;
    if (!self)
        node_peers_epoch(node->flows.peers, &change->node, member.epoch);
    if (!self && (change->what & GOSSIP_CHANGED_PROFILE) != 0 &&
        node_member_profile(&member, &profile))
        node_mesh_candidates(node->flows.mesh, &change->node, &profile);
    if (!self && (change->what & GOSSIP_CHANGED_STATE) != 0)
        state_changed(node, change);
    if (!self && (change->what & (GOSSIP_CHANGED_LOAD | GOSSIP_CHANGED_STATE)) != 0)
        node_directory_check(node->flows.directory, &change->node);
    if (!self && (change->what & GOSSIP_CHANGED_LOAD) != 0 && node_member_load(&member, &load) &&
        load.disk_failed)
        node_tell_alarms(&node->pool);
    if ((change->what & (GOSSIP_CHANGED_STATE | GOSSIP_CHANGED_PROFILE)) != 0) {
        node_groups_changed(node->flows.groups);
        node_publish_changed(node->flows.publish);
        node_vpn_changed(node->flows.vpn);
        node_keys_members(node->flows.keys);
    }
    node_events_gossip(node->flows.events, change);
}

void node_notify_resumed(void *context)
{
    struct node *node = context;
    node_mesh_resumed(node->flows.mesh);
    node_keys_resumed(node->flows.keys);
    node_tell_self(&node->pool);
}

void node_notify_owners(void *context)
{
    struct node *node = context;
    node_loans_read(&node->pool);
    node_routing_changed(node->flows.routing);
    node_own_vms_members(node->flows.own_vms);
    node_own_vms_obey(node->flows.own_vms);
    node_groups_changed(node->flows.groups);
    node_moved_touch(node->flows.moved);
    node_publish_changed(node->flows.publish);
    node_names_touch(node->flows.names);
    people_reach_changed(node->flows.people);
    node_directory_judge_again(node->flows.directory);
    node_moves_owners_changed(node->flows.moves);
    node_replicas_touch(node->flows.replicas);
}

void node_notify_members(void *context, const struct ppn_node_id *added, uint32_t added_count,
                         const struct ppn_node_id *removed, uint32_t removed_count)
{
    struct node *node = context;
    node_loans_read(&node->pool);
    /* Removals come first, so their sessions end before new members are added. */
    node_mesh_members(node->flows.mesh);
    node_routing_changed(node->flows.routing);
    node_device_locks_follow(&node->flows);
    node_page_devices(node->flows.page);
    node_https_members(node->flows.https);
    node_vpn_changed(node->flows.vpn);
    node_filter_members(node->flows.filter);
    node_own_vms_members(node->flows.own_vms);
    node_own_vms_obey(node->flows.own_vms);
    node_groups_changed(node->flows.groups);
    node_moved_touch(node->flows.moved);
    node_publish_changed(node->flows.publish);
    node_ownership_members(node->flows.ownership);
    node_keys_members(node->flows.keys);
    node_shared_sync_members(node->flows.shared_sync);
    node_relay_members(node->flows.relay);
    node_replicas_touch(node->flows.replicas);
    for (uint32_t i = 0; i < removed_count; i++) {
        node_peers_drop(node->flows.peers, &removed[i]);
        node_transfers_drop(node->flows.transfers, &removed[i]);
        node_spawn_member(node->flows.spawn, &removed[i], FLEET_NODE_REMOVED);
        node_directory_forget(node->flows.directory, &removed[i]);
        node_takeovers_revoked(node->flows.takeovers);
        node_events_member(node->flows.events, &removed[i]);
    }
    for (uint32_t i = 0; i < added_count; i++) {
        node_offline_remember(&node->flows, &added[i]);
        node_rented_images_adopt(&node->flows, &added[i]);
        node_directory_rights(node->flows.directory, &added[i]);
        node_events_member(node->flows.events, &added[i]);
        if (node->flows.remote != NULL)
            node_remote_rights(node->flows.remote, &added[i]);
    }
    if (removed_count > 0)
        node_gossip_members(node->flows.gossip, removed, removed_count, false);
    for (uint32_t i = 0; i < added_count; i++) {
        if (!ppn_node_id_equal(&added[i], &node->pool.identity.id))
            node_gossip_members(node->flows.gossip, &added[i], 1, true);
    }
    node_join_server_members(node->flows.join_server);
    node_joins_sweep(node->flows.joins);
    node_names_touch(node->flows.names);
    people_reach_changed(node->flows.people);
    node_rekey_check(node->flows.rekey);
}

/* The frames whose flows report no error. */
static void deliver(struct node *node, struct node_link *link, const struct wire_peer_frame *frame)
{
    switch ((int)frame->kind) {
    case WIRE_PEER_LOG_HEADS:
    case WIRE_PEER_LOG_WANT:
    case WIRE_PEER_LOG_ENTRIES:
    case WIRE_PEER_LOG_PUSH:
        node_log_sync_frame(node->flows.log_sync, link, frame);
        return;
    case WIRE_PEER_VM_CHANGED:
        node_directory_changed(node->flows.directory, node_link_peer(link), frame->known_digest);
        return;
    case WIRE_PEER_VM_VANISHED:
        node_vanished_frame(node->flows.directory, node_link_peer(link), frame->vm_list);
        return;
    case WIRE_PEER_VM_TIMES:
        node_time_compare(node->flows.time, node_link_peer(link),
                          (struct ppn_wall){(int64_t)frame->vm_times.unix_ms});
        node_directory_times(node->flows.directory, node_link_peer(link), &frame->vm_times);
        return;
    case WIRE_PEER_VM_LIST_WANT:
        node_own_vms_frame(node->flows.own_vms, link, frame);
        return;
    case WIRE_PEER_IMAGE_LIST_WANT:
    case WIRE_PEER_IMAGE_WANT:
        node_images_frame(node->flows.images, link, frame);
        return;
    case WIRE_PEER_METRICS_WANT:
        node_reports_frame(node->flows.reports, link, frame);
        return;
    case WIRE_PEER_TRANSFER:
        node_transfers_frame(node->flows.transfers, link, frame);
        return;
    case WIRE_PEER_PUBLISH:
        node_publish_frame(node->flows.publish, link, frame);
        return;
    case WIRE_PEER_NAME_CLAIM:
        node_spawn_origin_frame(node->flows.spawn_origin, link, frame);
        return;
    case WIRE_PEER_API_REQUEST:
        node_remote_frame(node->flows.remote, link, frame);
        return;
    case WIRE_PEER_PING:
    case WIRE_PEER_PONG:
        if (node_time_frame(node->flows.time, link, frame))
            node_events_vms_of(node->flows.events, node_link_peer(link));
        return;
    default:
        PPN_UNREACHABLE();
    }
}

enum ppn_error node_dispatch(void *context, struct node_link *link,
                             const struct wire_peer_frame *frame)
{
    struct node *node = context;
    switch (frame->kind) {
    case WIRE_PEER_JOIN:
        return node_joins_told(node->flows.joins, node_link_peer(link), frame);
    case WIRE_PEER_MOVE:
    case WIRE_PEER_MOVE_ASK:
        return node_moves_frame(node->flows.moves, link, frame);
    case WIRE_PEER_SHARED:
    case WIRE_PEER_SHARED_SUMMARY:
        return node_shared_sync_frame(node->flows.shared_sync, node_link_peer(link), frame);
    case WIRE_PEER_REPLICA:
        return node_member_is_too_old(node->flows.pool, node_link_peer(link))
                   ? PPN_OK
                   : node_replicas_frame(node->flows.replicas, link, frame);
    case WIRE_PEER_ALERTS:
        return node_alerts_frame(node->flows.alerts, node_link_peer(link), frame);
    case WIRE_PEER_KEYS:
    case WIRE_PEER_SEALING:
        return node_keys_frame(node->flows.keys, link, frame);
    case WIRE_PEER_LEASE:
        return node_leases_frame(node->flows.leases, node_link_peer(link), frame);
    case WIRE_PEER_FLEET:
        return node_spawn_frame(node->flows.spawn, node_link_peer(link), frame);
    case WIRE_PEER_OWNERS_PUSH:
    case WIRE_PEER_OWNERS_WANT:
        return node_ownership_frame(node->flows.ownership, link, frame);
    case WIRE_PEER_LOG_HEADS:
    case WIRE_PEER_LOG_WANT:
    case WIRE_PEER_LOG_ENTRIES:
    case WIRE_PEER_LOG_PUSH:
    case WIRE_PEER_VM_CHANGED:
    case WIRE_PEER_VM_TIMES:
    case WIRE_PEER_VM_VANISHED:
    case WIRE_PEER_VM_LIST_WANT:
    case WIRE_PEER_IMAGE_LIST_WANT:
    case WIRE_PEER_IMAGE_WANT:
    case WIRE_PEER_METRICS_WANT:
    case WIRE_PEER_TRANSFER:
    case WIRE_PEER_PUBLISH:
    case WIRE_PEER_NAME_CLAIM:
    case WIRE_PEER_API_REQUEST:
    case WIRE_PEER_PING:
    case WIRE_PEER_PONG:
        deliver(node, link, frame);
        return PPN_OK;
    case WIRE_PEER_HELLO:
    case WIRE_PEER_PROOF:
    case WIRE_PEER_VM_LIST:
    case WIRE_PEER_OWNERS:
    case WIRE_PEER_IMAGE_LIST:
    case WIRE_PEER_IMAGE_DATA:
    case WIRE_PEER_IMAGE_NONE:
    case WIRE_PEER_PUBLISHED:
    case WIRE_PEER_NAME_HOLDER:
    case WIRE_PEER_MOVE_ANSWER:
    case WIRE_PEER_METRICS:
    case WIRE_PEER_API_HEAD:
    case WIRE_PEER_API_DATA:
    case WIRE_PEER_API_END:
    case WIRE_PEER_API_WINDOW:
    case WIRE_PEER_CLOSE:
        return PPN_ERROR_UNSUPPORTED;
    }
    return PPN_ERROR_UNSUPPORTED;
}
