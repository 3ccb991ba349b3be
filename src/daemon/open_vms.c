// SPDX-License-Identifier: ISC
#include "services/events/events.h"
#include "services/history/history.h"
#include "services/history/history_sync.h"
#include "node/api/vm_view.h"
#include "node/images/images.h"
#include "node/keys/keys.h"
#include "node/keys/new_vms.h"
#include "services/failover/leases.h"
#include "services/failover/takeover.h"
#include "node/membership/log.h"
#include "node/membership/time.h"
#include "node/mesh/mesh.h"
#include "node/mesh/relay.h"
#include "daemon/node.h"
#include "node/pool/owners.h"
#include "daemon/power.h"
#include "node/reach/domains.h"
#include "node/reach/groups.h"
#include "node/reach/names.h"
#include "node/reach/publish.h"
#include "node/reach/routing.h"
#include "services/devices/people/reach.h"
#include "services/replica/replicas.h"
#include "node/vms/autostart.h"
#include "node/vms/directory.h"
#include "node/vms/moved.h"
#include "node/vms/own_vms.h"
#include "node/vms/ownership.h"
#include "node/vms/removals.h"
#include "node/vms/rented_images.h"
#include "node/vms/rented_offline.h"
#include "node/vms/startup_wait.h"
#include "node/vms/spawn/spawn.h"
#include "node/vms/spawn/spawn_origin.h"
#include "node/vms/spawn/spawn_room.h"
#include "node/vms/spawn/spawn_target.h"
#include "node/vms/vanished.h"

static bool is_image_used(void *context, const struct ppn_hash *image)
{
    const struct node *node = context;
    return vm_host_uses_image(node_own_vms_host(node->flows.own_vms), image);
}

static void on_image_repair(void *context, const char *image, bool repaired, const char *note)
{
    const struct node *node = context;
    struct history_entry entry = {.action = "repair image",
                                  .result = repaired ? HISTORY_DONE : HISTORY_FAILED};

    history_text(entry.node, sizeof(entry.node), node->pool.name);
    history_text(entry.subject, sizeof(entry.subject), image);
    history_text(entry.note, sizeof(entry.note), note);
    node_history_write(node->flows.history, &entry, &node->pool.identity.id);
}

static enum ppn_error open_images(struct node *node, struct ppn_failure *failure)
{
    struct node_images_config config = {.pool = &node->pool,
                                        .peers = node->flows.peers,
                                        .transfers = node->flows.transfers,
                                        .shared = node->flows.shared,
                                        .hooks = {node, is_image_used, on_image_repair}};
    return node_images_open(&config, &node->flows.images, failure);
}

static enum ppn_error open_ownership(struct node *node, struct ppn_failure *failure)
{
    struct node_ownership_config config = {.pool = &node->pool,
                                           .peers = node->flows.peers,
                                           .context = node,
                                           .changed = node_notify_owners};
    enum ppn_error error = node_ownership_open(&config, &node->flows.ownership, failure);
    if (error != PPN_OK)
        return error;
    node->flows.startup_wait = node_startup_wait_open(&node->pool, node->flows.ownership);
    return node->flows.startup_wait != NULL ? PPN_OK
                                         : ppn_fail(failure, PPN_ERROR_NO_MEMORY, "out of memory");
}

static bool has_room(void *context, const struct vm_record *record, struct ppn_failure *why)
{
    const struct node *node = context;
    if (!node_ownership_may_run(node->flows.ownership, &record->id, &record->config,
                                &record->ownership, why)) {
        node_moved_explain(node->flows.moved, &record->id, why);
        return false;
    }
    const struct node_replicas *replicas = node->flows.replicas;
    const struct ppn_node_id *holder;
    for (uint32_t i = 0; (holder = node_replicas_earlier(replicas, &record->id, i)) != NULL; i++)
        if (node_startup_wait_applies(node->flows.startup_wait, record, holder, why))
            return false;
    if (node->pool.battery_low) {
        (void)ppn_fail(why, PPN_ERROR_REFUSED, NODE_BATTERY_LOW_TEXT);
        return false;
    }
    return node_spawn_target_room(node->flows.spawn_target, record, why);
}

static void memory_budget(void *context, const struct vm_record *record,
                          struct vm_memory_budget *budget)
{
    const struct node *node = context;
    node_spawn_target_memory(node->flows.spawn_target, record, budget);
}

static void on_own_vm(void *context, const struct node_vm *vm, bool removed)
{
    const struct node *node = context;
    node_events_vm(node->flows.events, vm, removed);
    node_names_touch(node->flows.names);
    people_reach_changed(node->flows.people);
    if (removed)
        node_replicas_removed(node->flows.replicas, &vm->info.id);
    node_replicas_touch(node->flows.replicas);
    node_leases_touch(node->flows.leases, &vm->info);
    node_takeovers_touch(node->flows.takeovers);
    if (node->flows.spawn_target != NULL)
        node_spawn_target_vm(node->flows.spawn_target, &vm->info.id, removed ? NULL : &vm->info);
}

static void on_own_described(void *context, const struct node_vm *vm,
                             const struct ppn_protection_status *before, bool only_time)
{
    const struct node *node = context;
    if (only_time)
        node_events_replica_time(node->flows.events, vm);
    else
        node_events_vm(node->flows.events, vm, false);
    node_history_sync(&node->flows, &vm->info, before);
}

static void on_own_list(void *context)
{
    const struct node *node = context;
    node_directory_judge_again(node->flows.directory);
    node_groups_changed(node->flows.groups);
    people_reach_changed(node->flows.people);
    node_moved_touch(node->flows.moved);
    node_publish_changed(node->flows.publish);
    node_names_touch(node->flows.names);
    node_tell_self(&node->pool);
}

static enum ppn_error open_own_vms(struct node *node, struct ppn_failure *failure)
{
    struct node_own_vms_config config = {
        .pool = &node->pool,
        .peers = node->flows.peers,
        .images = node->flows.images,
        .keys = node->flows.keys,
        .tasks = &node->flows.tasks,
        .ownership = node->flows.ownership,
        .hooks = {node, has_room, on_own_vm, on_own_list, on_own_described, memory_budget},
    };
    enum ppn_error error = node_own_vms_open(&config, &node->flows.own_vms, failure);
    if (error == PPN_OK)
        node_keys_serve(node->flows.keys, node_own_vms_host(node->flows.own_vms));
    return error;
}

static bool is_informed(void *context)
{
    const struct node *node = context;
    return node_log_latest(node->flows.log) && node_ownership_synced(node->flows.ownership);
}

static enum ppn_error open_autostart(struct node *node, struct ppn_failure *failure)
{
    struct node_autostart_config config = {.pool = &node->pool,
                                           .own_vms = node->flows.own_vms,
                                           .context = node,
                                           .is_informed = is_informed};
    return node_autostart_open(&config, &node->autostart, failure);
}

static void on_others_vm(void *context, const struct node_vm *vm, bool removed)
{
    const struct node *node = context;
    const struct ppn_ownership_record *record = node_owner_highest(&node->pool, &vm->info.id);
    if (!removed && ppn_vm_epoch(&vm->info.ownership) > (record != NULL ? record->epoch : 1))
        node_ownership_meet(node->flows.ownership, &vm->node);
    /* Its clock may have been set since it was last read. */
    if (!removed && vm->info.status.protection.replica_unix_ms != 0)
        node_time_ask(node->flows.time, &vm->node);
    if (!removed) {
        node_offline_review(&node->flows, vm);
        node_rented_images_review(&node->flows, vm);
        node_removals_review(node->flows.ownership, vm, false);
    }
    node_events_vm(node->flows.events, vm, removed);
    node_groups_changed(node->flows.groups);
    node_names_touch(node->flows.names);
    people_reach_changed(node->flows.people);
}

static void on_others_time(void *context, const struct node_vm *vm)
{
    const struct node *node = context;
    node_events_replica_time(node->flows.events, vm);
}

static void on_published(void *context)
{
    const struct node *node = context;
    node_publish_changed(node->flows.publish);
    node_groups_changed(node->flows.groups); /* no outbound rule opens a published address */
    node_names_touch(node->flows.names);
    people_reach_changed(node->flows.people);
}

/* haproxy takes the port of the relay's bridge, or releases it. */
static void on_bridge(void *context, const char *socket)
{
    const struct node *node = context;
    node_relay_behind(node->flows.relay, socket, NODE_DOMAINS_UID);
}

static enum ppn_error open_publish(struct node *node, struct ppn_failure *failure)
{
    const struct node_domains_hooks hooks = {node, on_bridge};
    node->flows.domains = node_domains_open(&node->pool, &hooks);
    if (node->flows.domains == NULL)
        return ppn_fail(failure, PPN_ERROR_NO_MEMORY, "out of memory");
    struct node_publish_config config = {.pool = &node->pool,
                                         .peers = node->flows.peers,
                                         .own_vms = node->flows.own_vms,
                                         .directory = node->flows.directory,
                                         .domains = node->flows.domains};
    return node_publish_open(&config, &node->flows.publish, failure);
}

static enum ppn_error open_directory(struct node *node, struct ppn_failure *failure)
{
    struct node_directory_config config = {
        .pool = &node->pool,
        .peers = node->flows.peers,
        .own_vms = node->flows.own_vms,
        .ownership = node->flows.ownership,
        .hooks = {node, on_others_vm, on_published, on_others_time},
    };
    enum ppn_error error = node_directory_open(&config, &node->flows.directory, failure);
    if (error == PPN_OK)
        node_vanished_open(node->flows.directory);
    return error;
}

static bool has_mesh(void *context)
{
    const struct node *node = context;
    return node_mesh_backend(node->flows.mesh) != WG_BACKEND_NONE;
}

static void route(void *context, struct wg_single *singles, size_t count)
{
    const struct node *node = context;
    node_mesh_route(node->flows.mesh, singles, count);
}

static bool is_routed(void *context)
{
    const struct node *node = context;
    return node_mesh_is_routed(node->flows.mesh);
}

static enum ppn_error open_routing(struct node *node, struct ppn_failure *failure)
{
    struct node_routing_config config = {.pool = &node->pool,
                                         .own_vms = node->flows.own_vms,
                                         .context = node,
                                         .has_mesh = has_mesh,
                                         .route = route,
                                         .is_routed = is_routed};
    return node_routing_open(&config, &node->flows.routing, failure);
}

static enum ppn_error open_groups(struct node *node, struct ppn_failure *failure)
{
    struct node_groups_config config = {
        .pool = &node->pool, .own_vms = node->flows.own_vms, .directory = node->flows.directory};
    return node_groups_open(&config, &node->flows.groups, failure);
}

static enum ppn_error open_moved(struct node *node, struct ppn_failure *failure)
{
    struct node_moved_config config = {.pool = &node->pool,
                                       .own_vms = node->flows.own_vms,
                                       .directory = node->flows.directory,
                                       .ownership = node->flows.ownership};
    return node_moved_open(&config, &node->flows.moved, failure);
}

static enum ppn_error open_names(struct node *node, struct ppn_failure *failure)
{
    node->flows.names = node_names_open(&node->pool, node->flows.directory, NULL);
    return node->flows.names != NULL ? PPN_OK
                                     : ppn_fail(failure, PPN_ERROR_NO_MEMORY, "out of memory");
}

static void act_as_origin(void *context, const struct fleet_action *action)
{
    const struct node *node = context;
    node_spawn_origin_act(node->flows.spawn_origin, action);
}

static void act_as_target(void *context, const struct fleet_action *action)
{
    const struct node *node = context;
    node_spawn_target_act(node->flows.spawn_target, action);
}

static void answer_run(void *context, struct api_request *request, const struct node_vm *vm)
{
    struct node_vm_view_buffer buffer;
    const struct node *node = context;
    struct api_vm_view view;
    node_view_vm(&node->flows, vm, &buffer, &view);
    api_stream_vm(request, &view);
}

static bool is_relayed(void *context, const struct ppn_node_id *member)
{
    const struct node *node = context;
    const struct path_candidate *path = node_mesh_proven_path(node->flows.mesh, member);
    return path != NULL && path_mailbox_class(path->class);
}

static enum node_pool_encrypts pool_encrypts(void *context)
{
    const struct node *node = context;
    if (!node_keys_public(node->flows.keys, NULL))
        return NODE_ENCRYPTS_NEVER;
    return node_new_vms_encrypted(&node->flows) ? NODE_ENCRYPTS_BY_DEFAULT : NODE_ENCRYPTS_IF_ASKED;
}

static bool is_away(void *context, const struct ppn_node_id *member)
{
    const struct node *node = context;
    struct ppn_failure unused;
    return node_keys_allows(node->flows.keys, member, &unused) != PPN_OK;
}

static enum ppn_error open_spawn(struct node *node, struct ppn_failure *failure)
{
    struct node_flows *flows = &node->flows;
    struct node_spawn_config config = {.pool = &node->pool,
                                       .peers = flows->peers,
                                       .shares = node_images_shares(flows->images),
                                       .hooks = {node, act_as_origin, act_as_target}};
    enum ppn_error error = node_spawn_open(&config, &flows->spawn, failure);
    if (error != PPN_OK)
        return error;
    struct node_spawn_origin_config origin = {
        .pool = &node->pool,
        .peers = flows->peers,
        .keys = flows->keys,
        .images = flows->images,
        .directory = flows->directory,
        .spawn = flows->spawn,
        .hooks = {node, answer_run, is_relayed, pool_encrypts, is_away},
    };
    struct node_spawn_target_config target = {
        .pool = &node->pool,
        .keys = flows->keys,
        .images = flows->images,
        .host = node_own_vms_host(flows->own_vms),
        .spawn = flows->spawn,
    };
    error = node_spawn_origin_open(&origin, &flows->spawn_origin, failure);
    return error != PPN_OK ? error : node_spawn_target_open(&target, &flows->spawn_target, failure);
}

enum ppn_error node_open_vms(struct node *node, struct ppn_failure *failure)
{
    enum ppn_error error = node_open_tasks(node, failure);
    if (error == PPN_OK)
        error = open_images(node, failure);
    if (error == PPN_OK)
        error = open_ownership(node, failure);
    if (error == PPN_OK)
        error = node_open_keys(node, failure);
    if (error == PPN_OK)
        error = open_own_vms(node, failure);
    if (error == PPN_OK)
        error = node_open_leases(node, failure);
    if (error == PPN_OK)
        error = open_autostart(node, failure);
    if (error == PPN_OK)
        error = node_power_open(&node->flows, node_own_vms_host(node->flows.own_vms), &node->power,
                                failure);
    if (error == PPN_OK)
        error = open_directory(node, failure);
    if (error == PPN_OK)
        error = open_groups(node, failure);
    if (error == PPN_OK)
        error = open_routing(node, failure);
    if (error == PPN_OK)
        error = open_moved(node, failure);
    if (error == PPN_OK)
        error = open_names(node, failure);
    if (error == PPN_OK)
        error = open_publish(node, failure);
    if (error == PPN_OK)
        error = open_spawn(node, failure);
    return error;
}

/* own_vms closes before the spawn flows, groups, directory and images. It finishes pending writes
 * while it closes, and its hooks still call those flows. */
void node_close_vms(struct node *node)
{
    node_keys_serve(node->flows.keys, NULL);
    node_close_leases(node);
    node_power_close(node->power);
    node_autostart_close(node->autostart);
    node_moved_close(node->flows.moved);
    node->flows.moved = NULL;
    node_names_close(node->flows.names);
    node->flows.names = NULL;
    node_publish_close(node->flows.publish);
    node->flows.publish = NULL; /* own_vms still reports changes while it closes */
    node_domains_close(node->flows.domains);
    node->flows.domains = NULL;
    node_routing_close(node->flows.routing);
    node->flows.routing = NULL;
    node_own_vms_close(node->flows.own_vms);
    node_spawn_target_close(node->flows.spawn_target);
    node_spawn_origin_close(node->flows.spawn_origin);
    node_spawn_close(node->flows.spawn);
    node_groups_close(node->flows.groups);
    node_vanished_close(node->flows.directory);
    node_directory_close(node->flows.directory);
    node_startup_wait_close(node->flows.startup_wait);
    node_ownership_close(node->flows.ownership);
    node->flows.ownership = NULL;
    node_images_close(node->flows.images);
}
