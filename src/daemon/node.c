// SPDX-License-Identifier: ISC
#include "daemon/node.h"

#include <sodium.h>
#include <stdio.h>
#include <string.h>

#include "services/address/addresses.h"
#include "pool/admission/admission.h"
#include "services/backup/secrets/phrase.h"
#include "lib/base/assert.h"
#include "lib/model/endpoint.h"
#include "lib/base/log.h"
#include "lib/base/step.h"
#include "services/events/events.h"
#include "services/devices/api/page.h"
#include "daemon/founded.h"
#include "daemon/host_facts.h"
#include "node/keys/keys.h"
#include "services/failover/leases.h"
#include "node/membership/gossip.h"
#include "node/membership/join_client.h"
#include "node/membership/join_server.h"
#include "node/membership/log.h"
#include "node/membership/rekey.h"
#include "node/mesh/filter.h"
#include "node/mesh/mesh.h"
#include "node/mesh/relay.h"
#include "node/peers/peers.h"
#include "node/pool/loans.h"
#include "node/pool/settings.h"
#include "node/reach/groups.h"
#include "node/reach/names.h"
#include "node/reach/publish.h"
#include "node/reach/routing.h"
#include "daemon/rejoin.h"
#include "node/transfer/transfer.h"
#include "node/vms/moved.h"
#include "node/vms/own_vms.h"
#include "services/devices/people/reach.h"
#include "lib/os/os_file.h"
#include "lib/os/os_notify.h"
#include "lib/os/os_random.h"
#include "lib/os/os_udp.h"
#include "services/replica/replicas.h"
#include "services/devices/vpn/vpn.h"

enum {
    WORKER_THREADS = 2,
    REJOIN_FIRST_S = 4,
    LAST_WORDS_S = 3,    /* news reaches all members of a small pool in this time */
    FRESH_LOG_MS = 2000, /* at start, the longest wait for another member's log */
    PORT_AGAIN_S = 5,    /* the time between tries to bind a port that is in use */
    REJOIN_AFTER_S = 20, /* a member without live peers asks a seed for the log this often */
    EXIT_DISK = 3        /* the exit code for a failed disk; the service is not restarted */
};

static void on_mesh_ready(void *context, const struct ppn_failure *failure);
static void on_mesh_reset(void *context);

static void on_mesh_routed(void *context)
{
    const struct node *node = context;
    node_routing_routed(node->flows.routing);
}

static void on_exit_timer(void *context)
{
    struct node *node = context;
    os_loop_stop(node->pool.loop);
}

/* The store accepts no more writes. The exit is delayed, so the other members learn the cause. */
static void on_store_fatal(void *context, const char *text)
{
    struct node *node = context;
    ppn_log(PPN_LOG_ERROR, "store", "text=\"%s\"", text);
    node->pool.exit_code = 1;
    if (node->pool.stopping)
        return;
    node_tell_self(&node->pool);
    os_timer_init(&node->exit_timer, node->pool.loop, on_exit_timer, node);
    os_timer_after(&node->exit_timer, ppn_seconds(LAST_WORDS_S));
}

static enum ppn_error make_directories(struct node *node, struct ppn_failure *failure)
{
    char parent[NODE_PATH_MAX + 1];
    (void)ppn_text_copy(parent, sizeof(parent), node->pool.options.socket);
    char *slash = strrchr(parent, '/');
    enum ppn_error error = os_directory_make_all(node->pool.options.state_dir, 0700, failure);
    if (error == PPN_OK && slash != NULL && slash != parent) {
        *slash = '\0';
        if (!os_file_exists(parent))
            error = os_directory_make_all(parent, 0755, failure);
    }
    return error;
}

static bool state_has(const struct node *node, const char *name)
{
    char path[NODE_PATH_MAX + 16];
    (void)snprintf(path, sizeof(path), "%s/%s", node->pool.options.state_dir, name);
    return os_file_exists(path);
}

static bool is_disk_error(enum ppn_error error)
{
    return error == PPN_ERROR_IO || error == PPN_ERROR_READ_ONLY;
}

static enum ppn_error open_state(struct node *node, struct ppn_failure *failure)
{
    struct store_config store = {
        .directory = node->pool.options.state_dir, .on_fatal = on_store_fatal, .context = node};
    enum ppn_error error = PPN_OK;
    /* Check before any file is created: a disk that is not mounted leaves an empty directory. */
    bool exists = state_has(node, "format"), rejoins = state_has(node, "rejoin");
    if (!exists)
        error = node_founded_check(&node->pool.options, failure);
    if (error == PPN_OK)
        error = node_founded_check_disks(&node->pool.options, exists || rejoins, failure);
    if (error == PPN_OK)
        error = make_directories(node, failure);
    if (error == PPN_OK)
        error = node_rejoin_finish(node->pool.loop, node->pool.options.state_dir, failure);
    if (error == PPN_OK)
        error = store_open(node->pool.loop, &store, &node->pool.store, failure);
    if (error == PPN_OK)
        error = node_identity_open(node->pool.options.state_dir, &node->pool.identity, failure);
    if (error == PPN_OK)
        error = node_settings_load(&node->pool, failure);
    if (error == PPN_OK)
        error = os_worker_open(node->pool.loop, WORKER_THREADS, &node->pool.worker, failure);
    if (error != PPN_OK)
        return error;
    node_founded_remember_disks(&node->pool.options);
    node->pool.network = node->pool.settings.network;
    (void)ppn_text_copy(node->pool.network_name, sizeof(node->pool.network_name),
                        node->pool.settings.network_name);
    node_settings_choose_name(&node->pool);
    /* This write finds a broken disk before the first request does. A full disk is no error,
     * because it may have room later. */
    error = node_settings_write(node->pool.store, &node->pool.settings, failure);
    return is_disk_error(error) ? error : PPN_OK;
}

static enum ppn_error tell_dead_disk(struct node *node, struct ppn_failure *failure)
{
    char cause[PPN_FAILURE_TEXT_MAX];
    memcpy(cause, failure->text, sizeof(cause));
    node->pool.exit_code = EXIT_DISK;
    return ppn_fail_with(failure, failure->code, PPN_NEXT(KERNEL_LOG),
                         "the disk cannot be written. Running VMs continue: copy all of %.80s "
                         "now, " NODE_DISK_COPY_TO ". See {next}. Cause: %s",
                         node->pool.options.state_dir, cause);
}

static void on_self(void *context, bool member);
static void learn_path(void *context, const struct ppn_node_id *id,
                       const struct ppn_endpoint *endpoints, uint32_t count);
static void open_mesh(void *context);

static bool mesh_reaches(void *context, const struct ppn_node_id *member)
{
    const struct node *node = context;
    return node_mesh_reaches(node->flows.mesh, member);
}

static void on_peer_proven(void *context, const struct ppn_node_id *member, uint64_t boot)
{
    const struct node *node = context;
    node_leases_connected(node->flows.leases, member, boot);
    node_replicas_connected(node->flows.replicas, member, boot);
}

static enum ppn_error open_flows(struct node *node, struct ppn_failure *failure)
{
    const struct node_membership_hooks membership = {on_self, learn_path, open_mesh};
    const struct node_peers_hooks peers = {node, node_dispatch, mesh_reaches, on_peer_proven};
    const struct node_mesh_hooks mesh = {node, on_mesh_ready, on_mesh_reset, on_mesh_routed};
    const struct node_filter_hooks filter = {node, open_mesh};
    node->flows.peers = node_peers_new(&node->pool, &peers);
    node->flows.transfers = node_transfers_new(&node->pool);
    node->flows.mesh = node_mesh_new(&node->pool, &mesh);
    node->flows.relay = node_relay_new(&node->pool);
    node->flows.filter = node_filter_new(&node->pool, &filter);
    if (node->flows.peers == NULL || node->flows.mesh == NULL || node->flows.relay == NULL ||
        node->flows.filter == NULL || node->flows.transfers == NULL)
        return ppn_fail(failure, PPN_ERROR_NO_MEMORY, "out of memory");
    enum ppn_error error = node_open_membership(node, &membership, failure);
    if (error == PPN_OK)
        error = node_open_vms(node, failure);
    if (error == PPN_OK)
        error = node_open_host_facts(node, failure);
    if (error == PPN_OK)
        error = node_open_subjects(node, failure);
    return error == PPN_OK ? node_open_api(node, failure) : error;
}

static bool lease_over(const struct node *node)
{
    return admission_membership(node->pool.log, &node->pool.identity.id) == ADMISSION_EXPIRED;
}

/* This machine was a member, so it knows the endpoints of others. Its request waits until an admin
 * decides. */
static enum ppn_error ask_for_renewal(struct node *node, struct ppn_failure *failure)
{
    node->pool.problem_advice = PPN_NEXT_OR(PPN_STEP(RENEW_LEASES), PPN_STEP(ADMIT, node->pool.name));
    ppn_advise(
        node->pool.problem, sizeof(node->pool.problem), &node->pool.problem_advice,
        "the lease of this machine ended; an admin can renew it ({next}) or admit the machine "
        "again ({other}). If the clock here is wrong, correct it, and the lease continues");
    node->pool.phase = NODE_JOINING;
    return node_join_client_start(node->flows.join_client, true, failure);
}

/* A machine that has asked to join accepts only that pool's log, so it would reject its own. The
 * settings are stored first, because the next start could not load the new log with the old ones. */
static enum ppn_error forget_join_attempt(struct node *node, struct ppn_failure *failure)
{
    struct wire_settings *settings = &node->pool.settings;
    bool was_member = settings->network_name[0] != '\0';
    if (was_member || ppn_hash_is_zero(&settings->network))
        return PPN_OK;

    settings->network = (struct ppn_hash){};
    settings->seed_count = 0;
    enum ppn_error error = node_settings_write(node->pool.store, settings, failure);
    return error == PPN_OK ? node_log_pin(node->flows.log, &settings->network, failure) : error;
}

/* A member cannot found another network. The name of its own network is accepted and founds
 * nothing. */
static enum ppn_error found_or_join(struct node *node, struct ppn_failure *failure)
{
    const char *network = node->pool.options.found;
    struct backup_certificate phrase = {0};
    struct ppn_failure unenrolled;
    bool founded = admission_founded(node->pool.log);
    if (network[0] != '\0' && founded &&
        strcmp(admission_network_name(node->pool.log), network) != 0)
        return ppn_fail(failure, PPN_ERROR_CONFLICT,
                        "this machine belongs to the pool %s; to create the pool %s instead, "
                        "keeping its VMs: ppn-node --rejoin --create-pool %s",
                        admission_network_name(node->pool.log), network, network);
    if (network[0] != '\0' && founded &&
        node_founded_key(&node->pool.options, node->pool.log, failure) != PPN_OK)
        return failure->code;
    if (network[0] != '\0' && !founded) {
        enum ppn_error error = node_founded_check(&node->pool.options, failure);
        if (error == PPN_OK)
            error = node_founded_range(&node->pool.options, failure);
        if (error == PPN_OK)
            error = forget_join_attempt(node, failure);
        if (error == PPN_OK)
            error = node_founded_paper(&node->pool.options, &phrase, failure);
        if (error == PPN_OK && !node->pool.options.admin_elsewhere)
            error =
                node_identity_found(node->pool.options.state_dir, &node->pool.identity, failure);
        if (error == PPN_ERROR_EXISTS)
            error = PPN_OK;
        if (error == PPN_OK)
            error = node_log_found(node->flows.log, network, failure);
        if (error != PPN_OK)
            return error;
    }
    node_founded_remember(&node->pool.options);
    node_log_start(node->flows.log);
    if (!ppn_all_zero(phrase.key.bytes, sizeof(phrase.key)) &&
        node_phrase_enrol(node->flows.backups, &phrase, NULL, NULL, &unenrolled) != PPN_OK)
        ppn_log(PPN_LOG_WARN, "backup-phrase", "text=\"%s\"", unenrolled.text);
    if (node->pool.phase == NODE_MEMBER)
        return PPN_OK;
    if (lease_over(node))
        return ask_for_renewal(node, failure);
    node->pool.phase = NODE_JOINING;
    return node_join_client_start(node->flows.join_client, false, failure);
}

static void on_self_news(void *context)
{
    struct node *node = context;
    if (node->host_facts != NULL)
        node_host_facts_touch(node->host_facts);
}

static void on_alarm_news(void *context)
{
    struct node *node = context;
    node_events_alarms(node->flows.events);
}

enum ppn_error node_start(struct node *node, struct ppn_failure *failure)
{
    node->flows.pool = &node->pool;
    node->pool.news = (struct node_news){node, on_self_news, on_alarm_news};
    node->pool.boot = os_random_u64();
    node->pool.started = os_now(node->pool.loop);
    enum ppn_error error = open_state(node, failure);
    if (is_disk_error(error))
        return tell_dead_disk(node, failure);
    if (error == PPN_OK)
        error = open_flows(node, failure);
    if (error == PPN_OK)
        error = found_or_join(node, failure);
    if (error == PPN_OK)
        os_notify("READY=1");
    return error;
}

/* Stores the endpoints for the next start and gives the first one to the mesh. */
static void learn_path(void *context, const struct ppn_node_id *id,
                       const struct ppn_endpoint *endpoints, uint32_t count)
{
    struct node *node = context;
    uint8_t row[WIRE_REACHED_MAX];
    struct ppn_writer writer = ppn_writer(row, sizeof(row));
    struct wire_reached reached = {.count = count};
    PPN_ASSERT(count > 0 && count <= PPN_ENDPOINTS_MAX);
    memcpy(reached.endpoints, endpoints, count * sizeof(*endpoints));
    if (wire_reached_encode(&reached, &writer) == PPN_OK)
        store_view_put(node->pool.store, STORE_VIEW_PATHS, ppn_slice(id->bytes, sizeof(id->bytes)),
                       ppn_written(&writer));
    node_mesh_hint(node->flows.mesh, id, &endpoints[0]);

    /* A seed has proved its identity at that endpoint, so it may be the member's new address. */
    for (uint32_t i = 0; i < node->pool.settings.seed_count; i++) {
        if (ppn_endpoint_equal(&node->pool.settings.seeds[i], &endpoints[0]))
            node_addresses_suggest(node->flows.addresses, id, &endpoints[0]);
    }
}

static bool hint_path(void *context, struct ppn_slice key, struct ppn_slice value,
                      enum ppn_error error)
{
    struct node *node = context;
    struct wire_reached reached;
    struct ppn_node_id id;
    if (error != PPN_OK || key.size != sizeof(id.bytes) ||
        wire_reached_decode(value, &reached) != PPN_OK)
        return true;
    memcpy(id.bytes, key.data, sizeof(id.bytes));
    if (reached.count > 0)
        node_mesh_hint(node->flows.mesh, &id, &reached.endpoints[0]);
    return true;
}

static void look_around(void *context)
{
    struct node *node = context;
    struct node_join_client *client = node->flows.join_client;
    struct node_member member;
    uint32_t cursor = 0, others = 0, alive = 0;
    while (node_member_next(&node->pool, &cursor, &member)) {
        bool self = ppn_node_id_equal(&member.id, &node->pool.identity.id);
        others += !self;
        alive += !self && node_member_alive(&node->pool, &member.id);
    }
    if (alive > 0)
        node_join_client_stop(client);
    else if (others > 0 && node->pool.phase == NODE_MEMBER)
        node_join_client_ask(client);
    node_vpn_changed(node->flows.vpn); /* a refusal may have come or gone */
    os_timer_after(&node->look_timer, ppn_seconds(REJOIN_AFTER_S));
}

static void remember_network(struct node *node)
{
    struct wire_settings *settings = &node->pool.settings;
    settings->network = node->pool.network;
    (void)ppn_text_copy(settings->network_name, sizeof(settings->network_name),
                        node->pool.network_name);
    node_settings_save(&node->pool, NULL, NULL);
}

static void open_rest(void *context);

/* Meanwhile the VMs keep running and the local API works. If several ports are in use, only the
 * first is reported. */
static void wait_for_port(struct node *node, const struct ppn_failure *failure)
{
    if (os_timer_armed(&node->port_timer))
        return;
    if (strcmp(node->pool.problem, failure->text) != 0)
        ppn_log(PPN_LOG_ERROR, "port-taken", "again_s=%d text=\"%s\"", PORT_AGAIN_S, failure->text);
    (void)ppn_text_copy(node->pool.problem, sizeof(node->pool.problem), failure->text);
    node->pool.problem_advice = failure->advice;
    os_timer_init(&node->port_timer, node->pool.loop, open_rest, node);
    os_timer_after(&node->port_timer, ppn_seconds(PORT_AGAIN_S));
}

static void open_join_port(struct node *node)
{
    struct ppn_failure failure = {0};
    enum ppn_error error = node_join_server_listen(node->flows.join_server, &failure);
    if (error == PPN_ERROR_EXISTS)
        wait_for_port(node, &failure);
    else if (error != PPN_OK)
        node_fatal(&node->pool, "start", failure.text);
}

/* Opens each part that could not start because its port was in use. */
static void open_rest(void *context)
{
    struct node *node = context;
    if (!node_join_server_up(node->flows.join_server))
        open_join_port(node);
    if (!node_mesh_started(node->flows.mesh))
        open_mesh(node);
    else if (!node_peers_up(node->flows.peers) &&
             node_mesh_backend(node->flows.mesh) != WG_BACKEND_NONE)
        on_mesh_ready(node, NULL);
    if (os_timer_armed(&node->port_timer))
        return;
    ppn_log(PPN_LOG_INFO, "port-free", "text=\"this node has all its ports\"");
    node->pool.problem[0] = '\0';
}

/* Starts the mesh if this machine is a member and the packet filter is ready. */
static void open_mesh(void *context)
{
    struct node *node = context;
    struct ppn_endpoint wireguard = {.port = node->pool.options.listen.port};
    struct ppn_endpoint requests = {.port = PPN_PORT_PROBE_REQUEST};
    struct ppn_failure failure = {0};
    if (node_mesh_started(node->flows.mesh) || node->pool.phase != NODE_MEMBER ||
        !node_filter_settled(node->flows.filter))
        return;
    if (node->look_timer.loop != NULL)
        os_timer_stop(&node->look_timer);
    memcpy(requests.address, node->pool.mesh_address, sizeof(requests.address));
    if (os_udp_check(&wireguard, &failure) != PPN_OK ||
        os_udp_check(&requests, &failure) != PPN_OK) {
        wait_for_port(node, &failure);
        return;
    }
    struct wg_key public_key;
    uint8_t private_key[WG_KEY_SIZE];
    node_rekey_keys(node->flows.rekey, private_key, public_key.bytes);
    enum ppn_error error = node_mesh_start(node->flows.mesh, private_key, &public_key, &failure);
    sodium_memzero(private_key, sizeof(private_key));
    if (error != PPN_OK) {
        node_fatal(&node->pool, "start", failure.text);
        return;
    }
    os_timer_init(&node->look_timer, node->pool.loop, look_around, node);
    os_timer_after(&node->look_timer, ppn_seconds(REJOIN_FIRST_S));
}

/* Starts the mesh, gossip and the flows that need them. After a restart the mesh first waits for
 * another member's log, at most FRESH_LOG_MS. */
static void become_member(struct node *node)
{
    struct ppn_failure failure = {0};
    char fingerprint[PPN_FINGERPRINT_TEXT];
    bool joined = node->pool.phase == NODE_JOINING;
    if (node->lease_ended)
        ppn_log(PPN_LOG_INFO, "lease-renewed", "text=\"this machine is a member again\"");
    node->lease_ended = false;
    node->pool.phase = NODE_MEMBER;
    node->pool.problem[0] = '\0';
    remember_network(node);
    node_loans_read(&node->pool);
    node_routing_changed(node->flows.routing);
    node_own_vms_members(node->flows.own_vms);
    node_own_vms_settle(node->flows.own_vms);
    node_own_vms_obey(node->flows.own_vms);
    node_moved_touch(node->flows.moved);
    node_groups_match(node->flows.groups);
    people_reach_update(node->flows.people);
    node_publish_changed(node->flows.publish);
    ppn_fingerprint(&node->pool.identity.id, fingerprint);
    ppn_log(PPN_LOG_INFO, "member", "network=%s name=%s fingerprint=%s", node->pool.network_name,
            node->pool.name, fingerprint);
    if (node_alone(&node->pool))
        ppn_log(PPN_LOG_WARN, "alone",
                "text=\"this node is alone in its own pool; see ppn status\"");
    if (node_filter_start(node->flows.filter, &failure) != PPN_OK) {
        node_fatal(&node->pool, "start", failure.text);
        return;
    }
    open_join_port(node);
    /* A member may have been revoked while this machine was off. So it asks a seed for the log,
     * outside the mesh, before it talks to any peer. A machine that just joined has the log. */
    if (joined || admission_member_count(node->pool.log) < 2 ||
        node_join_client_start(node->flows.join_client, true, &failure) != PPN_OK) {
        open_mesh(node);
        return;
    }
    os_timer_init(&node->look_timer, node->pool.loop, open_mesh, node);
    os_timer_after(&node->look_timer, ppn_ms(FRESH_LOG_MS));
}

/* Gives the mesh the endpoints from the stored profiles of the members. */
static void hint_restored(struct node *node)
{
    struct node_member member;
    struct gossip_member seen;
    struct ppn_profile profile;
    uint32_t cursor = 0;
    while (node_member_next(&node->pool, &cursor, &member)) {
        if (!ppn_node_id_equal(&member.id, &node->pool.identity.id) &&
            node_gossip_member(&node->pool, &member.id, &seen) == PPN_OK &&
            node_member_profile(&seen, &profile))
            node_mesh_candidates(node->flows.mesh, &member.id, &profile);
    }
}

/* Unless `failure` is set, the interface exists and sockets can bind its address. */
static void on_mesh_ready(void *context, const struct ppn_failure *failure)
{
    struct node *node = context;
    struct ppn_failure why = {0};
    char text[PPN_FAILURE_TEXT_MAX];
    if (failure != NULL) {
        node_fatal(&node->pool, "mesh", failure->text);
        return;
    }
    if (store_scan(node->pool.store, STORE_VIEW_PATHS, ppn_slice(NULL, 0), hint_path, node) !=
        PPN_OK)
        ppn_log(PPN_LOG_WARN, "paths", "text=\"stored endpoints could not be read\"");
    enum ppn_error error = node_peers_listen(node->flows.peers, &why);
    if (error == PPN_OK)
        error = node_gossip_open(node->flows.gossip, &why);
    if (error == PPN_ERROR_EXISTS) {
        node_peers_shut(node->flows.peers);
        wait_for_port(node, &why);
        return;
    }
    if (error != PPN_OK) {
        node_fatal(&node->pool, "start", why.text);
        return;
    }
    hint_restored(node);
    node_names_mesh(node->flows.names);
    node_page_mesh(node->flows.page);
    node_vpn_mesh(node->flows.vpn);
    node_relay_start(node->flows.relay);
    node_host_facts_publish(node->host_facts);
    node_gossip_start(node->flows.gossip);
    node_keys_members(node->flows.keys);
    (void)snprintf(text, sizeof(text), "STATUS=member of %s as %s", node->pool.network_name,
                   node->pool.name);
    os_notify(text);
}

/* wireguard-go restarted. Sockets that are bound to its old interface receive nothing. */
static void on_mesh_reset(void *context)
{
    struct node *node = context;
    struct ppn_failure failure = {0};
    enum ppn_error error = PPN_OK;
    node_names_mesh(node->flows.names);
    node_page_mesh(node->flows.page);
    node_vpn_mesh(node->flows.vpn);
    if (!node_peers_up(node->flows.peers) || node->pool.gossip == NULL)
        return;
    node_peers_shut(node->flows.peers);
    error = node_peers_listen(node->flows.peers, &failure);
    if (error == PPN_OK)
        error = node_gossip_rebind(node->flows.gossip, &failure);
    if (error != PPN_OK)
        node_fatal(&node->pool, "mesh", failure.text);
}

static void take_no_part(void *context)
{
    struct node *node = context;
    os_timer_stop(&node->port_timer);
    node_gossip_shut(node->flows.gossip);
    node_peers_shut(node->flows.peers);
    node_transfers_drop(node->flows.transfers, &node->pool.identity.id);
    node_join_server_shut(node->flows.join_server);
    node_mesh_shut(node->flows.mesh, true);
    node_page_mesh(node->flows.page);
    node_vpn_mesh(node->flows.vpn);
    node_relay_shut(node->flows.relay);
}

/* A revoked machine leaves the mesh after LAST_WORDS_S. A machine whose lease ended leaves at once
 * and asks for a renewal at the join port of other members. */
static void become_revoked(struct node *node)
{
    struct ppn_failure failure = {0};
    if (lease_over(node)) {
        take_no_part(node);
        ppn_log(PPN_LOG_ERROR, "lease-ended",
                "text=\"the lease of this machine ended; its VMs keep running, and it asks to be "
                "admitted again\"");
        node->lease_ended = true;
        if (ask_for_renewal(node, &failure) != PPN_OK)
            ppn_log(PPN_LOG_ERROR, "lease-ended", "cause=\"%s\"", failure.text);
        return;
    }
    ppn_log(
        PPN_LOG_ERROR, "revoked",
        "text=\"an admin revoked this machine; its VMs keep running until they are stopped here\"");
    node->pool.phase = NODE_REVOKED;
    node->pool.problem_advice = PPN_NEXT(REJOIN);
    ppn_advise(node->pool.problem, sizeof(node->pool.problem), &node->pool.problem_advice,
               "this machine was revoked; to join again with a new identity and keep its VMs: {next}");
    /* Stay in the mesh for a moment, because an admin may have submitted the revocation here. Then
     * only this machine can tell the others, and the admin still waits for the answer. */
    os_timer_stop(&node->port_timer);
    os_timer_init(&node->revoked_timer, node->pool.loop, take_no_part, node);
    os_timer_after(&node->revoked_timer, ppn_seconds(LAST_WORDS_S));
}

static void on_self(void *context, bool member)
{
    struct node *node = context;
    if (node->pool.phase == NODE_REVOKED)
        return; /* the next start checks whether the revocation still counts */
    if (member)
        become_member(node);
    else
        become_revoked(node);
    node_keys_members(node->flows.keys);
}

void node_stop(struct node *node)
{
    node->pool.stopping = true;
    os_notify("STOPPING=1");
    if (node->exit_timer.loop != NULL)
        os_timer_stop(&node->exit_timer);
    os_timer_stop(&node->port_timer);
    os_timer_stop(&node->revoked_timer);
    if (node->look_timer.loop != NULL)
        os_timer_stop(&node->look_timer);
    node_close_api(node);
    node_join_client_stop(node->flows.join_client);
    node_join_server_shut(node->flows.join_server);
    if (node->flows.peers != NULL)
        node_peers_shut(node->flows.peers);
    node_close_subjects(node);
    node_close_vms(node);
    node_transfers_free(node->flows.transfers);
    node_host_facts_close(node->host_facts);
    node->host_facts = NULL; /* flows that close later still call node_tell_self */
    node_gossip_shut(node->flows.gossip);
    node_mesh_free(node->flows.mesh);
    node_filter_free(node->flows.filter);
    node_relay_free(node->flows.relay);
    node_events_close(node->flows.events);
    if (node->pool.worker != NULL)
        os_worker_close(node->pool.worker);
    if (node->pool.store != NULL)
        store_close(node->pool.store);
    node_keys_close(node->flows.keys);
    node->flows.keys = NULL;
    node_free_membership(node);
    node_peers_free(node->flows.peers);
    node_loans_free(&node->pool);
    node_identity_wipe(&node->pool.identity);
}
