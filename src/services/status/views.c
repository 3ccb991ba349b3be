// SPDX-License-Identifier: ISC
#include "services/status/views.h"
#include "node/keys/sealing.h"
#include "node/pool/flows.h"
#include "node/membership/time.h"

#include <stdio.h>
#include <string.h>

#include "api/api_json.h"
#include "lib/model/endpoint.h"
#include "services/reach/serve_publish.h"
#include "node/membership/gossip.h"
#include "node/membership/join_client.h"
#include "node/membership/joins.h"
#include "node/membership/log.h"
#include "node/mesh/mesh.h"
#include "node/mesh/relay.h"
#include "node/pool/labels.h"
#include "node/tasks/tasks.h"
#include "node/vms/directory.h"
#include "lib/os/os_address.h"
#include "placement/placement.h"
#include "ppn_version.h"
#include "services/problem/find.h"
#include "services/problem/json/problem_json.h"

static enum api_node_state node_state(enum gossip_state state)
{
    switch (state) {
    case GOSSIP_ALIVE:
        return API_NODE_ALIVE;
    case GOSSIP_UNKNOWN:
    case GOSSIP_SUSPECT:
        return API_NODE_SUSPECT;
    case GOSSIP_UNREACHABLE:
    case GOSSIP_DEAD:
        return API_NODE_DEAD;
    case GOSSIP_LEFT:
        return API_NODE_LEFT;
    }
    return API_NODE_SUSPECT;
}

static const char *path_name(const struct node_flows *flows, const struct ppn_node_id *id)
{
    struct wg_peer_status status;
    if (node_mesh_backend(flows->mesh) == WG_BACKEND_PLAIN)
        return "plain";
    if (node_mesh_status(flows->mesh, id, &status) != PPN_OK)
        return NULL;
    const struct path_candidate *candidate = node_mesh_proven_path(flows->mesh, id);
    if (candidate != NULL)
        return path_class_name(candidate->class);
    return status.has_handshake && node_member_alive(flows->pool, id) ? "direct" : NULL;
}

static uint64_t memory_free(const struct ppn_profile *profile, const struct ppn_load *load)
{
    uint64_t taken = load->memory_reserved_bytes + PLACEMENT_HOST_RESERVE_BYTES;
    uint64_t left = profile->memory_total_bytes > taken ? profile->memory_total_bytes - taken : 0;
    return left < load->memory_available_bytes ? left : load->memory_available_bytes;
}

/* Labels from the log are shown even before the machine has sent a profile. */
static void show_labels(const struct node_flows *flows, struct node_view_buffer *buffer,
                        struct api_node_view *view)
{
    node_labels_given(flows->pool, &view->id, &buffer->given);
    if (view->profile == NULL && buffer->given.count > 0) {
        buffer->profile = (struct ppn_profile){0};
        view->profile = &buffer->profile;
    }
    if (view->profile != NULL)
        node_labels_lay(&buffer->profile, &buffer->given);
    view->given_label_count = buffer->given.count;
}

bool node_view_node(const struct node_flows *flows, const struct ppn_node_id *id,
                    struct node_view_buffer *buffer, struct api_node_view *view)
{
    struct gossip_member member;
    if (!node_member_by_id(flows->pool, id, &buffer->member))
        return false;
    struct node_sealing_state sealing = node_sealing_state(flows->keys, id);
    *view = (struct api_node_view){
        .sealing = sealing.word,
        .sealing_cause = sealing.cause,
        .sealing_fix = sealing.fix,
        .sealing_advice = sealing.advice,
        .sealing_pinned = sealing.pinned,
        .id = *id,
        .name = buffer->member.name,
        .mesh_address = buffer->member.address,
        .state = API_NODE_SUSPECT,
        .rights = buffer->member.rights,
        .lease_until_unix_ms = buffer->member.lease_until_unix_ms,
        .self = ppn_node_id_equal(id, &flows->pool->identity.id),
        .seen_ms_ago = -1,
        .round_trip_us = -1,
    };
    struct relay_count forwarded, over_rate;
    view->relays = node_relay_use(flows->relay, id, &forwarded, &over_rate);
    view->relayed_bytes = view->relays ? forwarded.bytes : 0;
    view->relayed_over_rate_packets = view->relays ? over_rate.packets : 0;
    if (view->self) {
        view->state = API_NODE_ALIVE;
        buffer->profile = flows->pool->profile;
        buffer->load = flows->pool->load;
        view->profile = &buffer->profile;
        view->load = &buffer->load;
    }
    if (node_gossip_member(flows->pool, id, &member) == PPN_OK) {
        view->epoch = member.epoch;
        view->incarnation = member.incarnation;
        if (!view->self) {
            view->state = node_state(member.state);
            view->state_detail = node_state_detail(&member);
            view->unsteady = member.cause == GOSSIP_CAUSE_DEGRADED &&
                             (member.state == GOSSIP_SUSPECT || member.state == GOSSIP_DEAD);
            view->profile =
                node_member_profile(&member, &buffer->profile) ? &buffer->profile : NULL;
            view->load = node_member_load(&member, &buffer->load) ? &buffer->load : NULL;
            if (member.heard.ns != INT64_MIN)
                view->seen_ms_ago = ppn_to_ms(ppn_between(member.heard, os_now(flows->pool->loop)));
            if (member.rtt_us > 0)
                view->round_trip_us = member.rtt_us;
            view->path = path_name(flows, id);
        }
    }
    show_labels(flows, buffer, view);
    if (view->profile != NULL && view->load != NULL)
        view->memory_free_bytes = memory_free(view->profile, view->load);
    return true;
}

void node_view_join(const struct node_flows *flows, const struct node_join *join,
                    struct node_view_buffer *buffer, struct api_join_view *view)
{
    const struct admission_offer_facts *offers = &join->request.offers;
    struct ppn_profile *profile = &buffer->offers;
    *profile = (struct ppn_profile){
        .cpus = offers->cpus,
        .memory_total_bytes = offers->memory_bytes,
        .disk_total_bytes = offers->disk_bytes,
        .kvm = offers->kvm,
    };
    (void)ppn_text_copy(profile->arch, sizeof(profile->arch), offers->arch);
    os_address_text(join->from.address, buffer->address);
    admission_words(admission_crypto_sodium(), &flows->pool->network, &join->request.node,
                    join->request.wg_key, buffer->words);
    *view = (struct api_join_view){
        .id = join->request.node,
        .name = join->request.name,
        .address = buffer->address,
        .asked_unix_ms = join->asked_unix_ms,
        .offers = profile,
        .invited = join->request.has_invite,
        .lease_ended =
            admission_membership(flows->pool->log, &join->request.node) == ADMISSION_EXPIRED,
        .wg_key = join->request.wg_key,
        .wg_proof_key = join->request.wg_proof.key.bytes,
        .wg_proof_signature = join->request.wg_proof.signature.bytes,
        .words = buffer->words,
    };
}

void node_view_join_origin(const struct node_join *join, json_t *object)
{
    char key[PPN_HEX_MAX];
    (void)json_object_set_new(object, "outside", json_boolean(join->outside));
    if (!join->request.has_invite)
        return;
    ppn_hex(join->request.invite.bytes, sizeof(join->request.invite.bytes), key);
    (void)json_object_set_new(object, "invite_key", json_string(key));
}

/* The subject of an entry, if it has one. */
static void entry_subject(const struct admission_entry *entry, struct ppn_node_id *id, char *name)
{
    switch (entry->kind) {
    case ADMISSION_ADMIT:
        *id = entry->as.admit.node;
        (void)ppn_text_copy(name, PPN_NAME_MAX + 1, entry->as.admit.name);
        return;
    case ADMISSION_REDEEM:
        *id = entry->as.redeem.node;
        (void)ppn_text_copy(name, PPN_NAME_MAX + 1, entry->as.redeem.name);
        return;
    case ADMISSION_DENY:
        *id = entry->as.deny.node;
        return;
    case ADMISSION_RIGHTS:
        *id = entry->as.rights.node;
        return;
    case ADMISSION_REVOKE:
        *id = admission_key_node(&entry->as.revoke.subject);
        return;
    case ADMISSION_REKEY:
        *id = admission_key_node(&entry->author);
        return;
    case ADMISSION_INVITE:
        *id = admission_key_node(&entry->as.invite.key);
        return;
    case ADMISSION_DEVICE:
        *id = entry->as.device.node;
        (void)ppn_text_copy(name, PPN_NAME_MAX + 1, entry->as.device.name);
        return;
    case ADMISSION_VM:
        *id = entry->as.vm.home;
        return;
    case ADMISSION_GENESIS:
    case ADMISSION_ADMIN_ADD:
    case ADMISSION_ADMIN_REMOVE:
    case ADMISSION_POLICY:
    case ADMISSION_SEAL:
    case ADMISSION_RECOVER:
        return;
    }
}

void node_view_entry(const struct node_flows *flows, uint32_t index,
                     struct node_view_buffer *buffer, struct api_log_entry_view *view)
{
    static struct admission_entry entry;
    char why[ADMISSION_TEXT_MAX];
    const struct admission *log = flows->pool->log;
    struct admission_record record = admission_record_at(log, index);
    admission_record_entry(log, index, &entry);
    admission_describe(log, index, buffer->text);
    if (!record.live) {
        size_t size = strlen(buffer->text);
        admission_explain(log, index, why);
        (void)snprintf(buffer->text + size, sizeof(buffer->text) - size, " [%s]", why);
    }
    *view = (struct api_log_entry_view){
        .id = record.id,
        .kind = admission_kind_name(record.kind),
        .author = admission_key_node(&record.author),
        .sequence = record.seq,
        .unix_ms = record.time_unix_ms,
        .effective = record.live,
        .text = buffer->text,
        .parents = buffer->parents,
        .parent_count = entry.parent_count,
    };
    memcpy(buffer->parents, entry.parents, sizeof(buffer->parents));
    buffer->subject[0] = '\0';
    entry_subject(&entry, &view->subject_id, buffer->subject);
    if (!ppn_node_id_is_zero(&view->subject_id) && buffer->subject[0] == '\0')
        (void)ppn_text_copy(buffer->subject, sizeof(buffer->subject),
                            node_member_name(flows->pool, &view->subject_id, buffer->author));
    view->subject = buffer->subject[0] != '\0' ? buffer->subject : NULL;
    const struct admission_member *author = admission_member_by_id(log, &view->author);
    view->author_name = author != NULL ? author->name : NULL;
}

static void set_phase(const struct node_flows *flows, struct api_status *view)
{
    const struct node_join_phase *join;
    switch (flows->pool->phase) {
    case NODE_STARTING:
        view->phase = view->phase_code = "starting";
        return;
    case NODE_JOINING:
    case NODE_DENIED:
        join = node_join_client_phase(flows->join_client);
        view->phase = join->text;
        view->phase_code = join->code;
        view->phase_advice = join->advice;
        return;
    case NODE_MEMBER:
        view->phase = view->phase_code = "member";
        return;
    case NODE_REVOKED:
        view->phase = view->phase_code = "revoked";
        return;
    }
}

static enum api_mesh_mode mesh_mode(const struct node_flows *flows)
{
    switch (node_mesh_backend(flows->mesh)) {
    case WG_BACKEND_KERNEL:
        return API_MESH_KERNEL;
    case WG_BACKEND_USERSPACE:
        return API_MESH_USERSPACE;
    case WG_BACKEND_PLAIN:
        return API_MESH_PLAIN;
    case WG_BACKEND_NONE:
        return API_MESH_STARTING;
    }
    return API_MESH_STARTING;
}

static bool count_vm(void *context, const struct node_vm *vm)
{
    struct api_status *view = context;
    if (ppn_node_id_equal(&vm->node, &view->id)) {
        view->vms_here++;
        view->vms_running_here += vm->info.status.state == PPN_VM_RUNNING;
    }
    return true;
}

static struct api_gossip_view gossip_view(const struct node_flows *flows)
{
    struct gossip_counters counters;
    const struct gossip *gossip = flows->pool->gossip;
    if (gossip == NULL)
        return (struct api_gossip_view){0};
    gossip_counters(gossip, &counters);
    return (struct api_gossip_view){.packets_sent = counters.packets_sent,
                                    .packets_received = counters.packets_received,
                                    .membership_bytes_sent = counters.bytes_membership,
                                    .heartbeat_bytes_sent = counters.bytes_load,
                                    .rejected = counters.rejected,
                                    .deferred = counters.deferred,
                                    .health = counters.health};
}

static const struct api_relay_view *relay_view(const struct node_flows *flows,
                                               struct api_relay_view *view)
{
    struct relay_stats stats;
    if (!node_relay_stats(flows->relay, &stats))
        return NULL;
    const struct relay_count *count = stats.count;
    *view = (struct api_relay_view){
        .port = node_relay_port(flows->relay),
        .members = stats.members,
        .mailboxes = stats.mailboxes,
        .binds = stats.binds,
        .forwarded_packets = count[RELAY_FORWARD].packets,
        .forwarded_bytes = count[RELAY_FORWARD].bytes,
        .unbound = count[RELAY_DROP_UNBOUND].packets + count[RELAY_DROP_SHAPE].packets,
        .one_sided = count[RELAY_DROP_PEER].packets,
        .over_rate = count[RELAY_DROP_RATE].packets,
        .forged = count[RELAY_DROP_FORGED].packets + count[RELAY_DROP_STALE].packets,
        .not_taken = count[RELAY_DROP_SEND].packets,
        .tcp_port = node_relay_tcp_port(flows->relay),
    };
    const struct bridge_report *tcp = node_relay_tcp(flows->relay);
    if (tcp != NULL) {
        view->tcp_connections = tcp->open;
        view->tcp_refused = tcp->refused;
        view->tcp_bytes = tcp->up_bytes + tcp->down_bytes;
        view->tcp_dropped_packets = tcp->dropped_packets;
    }
    return view;
}

/* The same words as `ppn joins` shows elsewhere, once it is known which network answers. */
static const char *join_words(const struct node_flows *flows, struct node_view_buffer *buffer)
{
    bool waits = flows->pool->phase == NODE_JOINING || flows->pool->phase == NODE_DENIED;
    if (!waits || ppn_hash_is_zero(&flows->pool->network))
        return NULL;
    admission_words(admission_crypto_sodium(), &flows->pool->network, &flows->pool->identity.id,
                    flows->pool->identity.wg_public, buffer->words);
    return buffer->words;
}

static void view_status(const struct node_flows *flows, struct node_view_buffer *buffer,
                      struct api_status *view)
{
    const struct admission *log = flows->pool->log;
    struct node_member member;
    uint32_t cursor = 0;
    (void)snprintf(buffer->path, sizeof(buffer->path), "%s/keys/admin.key",
                   flows->pool->options.state_dir);
    *view = (struct api_status){
        .network = flows->pool->network_name[0] != '\0' ? flows->pool->network_name : NULL,
        .network_id = flows->pool->network,
        .id = flows->pool->identity.id,
        .name = flows->pool->name,
        .version = PPN_VERSION,
        .mesh = mesh_mode(flows),
        .mesh_interface = flows->pool->options.interface,
        .listen_port = flows->pool->options.listen.port,
        .admin = flows->pool->identity.has_admin,
        .no_recovery = admission_founded(log) && node_lacks_recovery_key(log),
        .admin_key_file = flows->pool->identity.has_admin ? buffer->path : NULL,
        .words = join_words(flows, buffer),
        .cordoned = flows->pool->settings.cordoned,
        .joins_waiting = node_joins_count(flows->joins),
        .log_entries = admission_entry_count(log),
        .relay = relay_view(flows, &buffer->relay),
        .udp_blocked = node_mesh_udp_blocked(flows->mesh),
        .uptime_ms = ppn_to_ms(ppn_between(flows->pool->started, os_now(flows->pool->loop))),
        .gossip = gossip_view(flows),
    };
    set_phase(flows, view);
    view->endpoint_count = flows->pool->profile.candidate_count;
    view->endpoints = flows->pool->profile.candidates;
    if (!ppn_address_is_zero(flows->pool->mesh_address))
        view->mesh_address = flows->pool->mesh_address;
    if (view->log_entries > 0)
        view->log_head = admission_digest(log);
    while (node_member_next(flows->pool, &cursor, &member)) {
        struct api_node_view row;
        if (!node_view_node(flows, &member.id, buffer, &row))
            continue;
        view->nodes_alive += row.state == API_NODE_ALIVE;
        view->nodes_suspect += row.state == API_NODE_SUSPECT;
        view->nodes_dead += row.state == API_NODE_DEAD;
    }
    node_vm_each(flows->directory, count_vm, view);
    struct problem_report trouble = node_problem_of_daemon(flows);
    view->problem = trouble.cause;
    view->problem_advice = trouble.advice;
}

static void add_internal_domain(struct problem_list *list, const struct api_port_view *view)
{
    const struct api_internal_view *internal = &view->internal;
    char public_address[OS_ENDPOINT_TEXT], office_address[OS_ENDPOINT_TEXT];
    os_address_text(view->addresses[0], public_address);
    os_address_text(internal->office_address, office_address);
    struct problem_internal_domain domain = {
        .vm = problem_subject(&view->vm_id, sizeof(view->vm_id), view->vm),
        .name = view->domain,
        .node = view->node,
        .public_address = public_address,
        .office_address = office_address,
        .caa = internal->caa,
        .renewal = internal->renewal_problem,
        .wrong_public = internal->public_dns == API_RECORD_WRONG,
        .wrong_office = internal->office_dns == API_RECORD_WRONG,
        .wrong_caa = internal->caa_dns == API_RECORD_WRONG};
    problem_judge_internal_domain(list, &domain);
}

static void judge_port(void *context, const struct api_port_view *view)
{
    if (view->is_internal && view->node != NULL)
        add_internal_domain(context, view);
    if (view->problem == NULL || view->vm[0] == '\0')
        return;
    struct problem_port port = {.vm = problem_subject(&view->vm_id, sizeof(view->vm_id), view->vm),
                                .cause = view->problem,
                                .withheld_by = view->withheld_by,
                                .domain = view->domain,
                                .port = view->port,
                                .vm_port = view->vm_port,
                                .udp = view->udp,
                                .lan_only = view->lan_only,
                                .has_node = view->node != NULL};
    problem_judge_port(context, &port);
}

void node_view_problems(const struct node_flows *flows, bool whole, struct problem_list *list)
{
    node_problems_find(flows, whole, list);
    if (whole)
        node_port_each(flows, judge_port, list);
    problem_sort(list);
}

json_t *node_view_status(const struct node_flows *flows, struct node_view_buffer *buffer)
{
    struct api_status view;
    struct problem_list problems = {0};
    view_status(flows, buffer, &view);
    json_t *status = api_json_status(&view);
    node_view_problems(flows, true, &problems);
    problem_json_add_lists(status, &problems);
    problem_list_free(&problems);
    return status;
}
