// SPDX-License-Identifier: ISC
#include "api/api_json.h"

#include <arpa/inet.h>
#include <netinet/in.h>
#include <stdio.h>
#include <string.h>

#include "api/api_json_maker.h"
#include "lib/base/advice_json.h"
#include "lib/model/arch.h"
#include "lib/model/endpoint.h"
#include "lib/model/rights.h"
#include "lib/model/space_json.h"
#include "lib/model/vlan.h"

static void add_fingerprint(struct maker *m, const struct ppn_node_id *id)
{
    char text[PPN_FINGERPRINT_TEXT];
    ppn_fingerprint(id, text);
    add_text(m, "fingerprint", text);
}

static const char *power_name(enum ppn_power power)
{
    return power == PPN_POWER_MAINS ? "mains" : power == PPN_POWER_BATTERY ? "battery" : "unknown";
}

static const char *link_name(enum ppn_link link)
{
    return link == PPN_LINK_CABLE ? "cable" : link == PPN_LINK_WIFI ? "wifi" : "unknown";
}

static void add_labels(struct maker *m, const struct ppn_label *labels, uint32_t count)
{
    struct maker list = maker();
    for (uint32_t i = 0; i < count && i < PPN_LABELS_MAX && !list.failed; i++) {
        json_t *value = json_string(labels[i].value);
        add(&list, labels[i].key, value != NULL ? value : json_string("?"));
    }
    add(m, "labels", made(&list));
}

static void add_vlans(struct maker *m, const struct ppn_profile *profile)
{
    struct ppn_vlans vlans = ppn_profile_vlans(profile);
    json_t *list = json_array();
    for (uint32_t i = 0; i < vlans.count; i++)
        m->failed |= json_array_append_new(list, json_integer(vlans.ids[i])) != 0;
    add(m, "vlans", list);
}

/* Keys of the labels that the machine cannot change. */
static void add_label_keys(struct maker *m, const struct ppn_label *labels, uint32_t count)
{
    json_t *list = json_array();
    for (uint32_t i = 0; i < count && i < PPN_LABELS_MAX; i++)
        m->failed |= json_array_append_new(list, json_string(labels[i].key)) != 0;
    add(m, "labels_by_admin", list);
}

static void add_os(struct maker *m, const struct ppn_profile *profile)
{
    if (profile->os_packages_day == 0)
        return;
    struct maker os = maker();
    add_hex(&os, "release", profile->os_release.bytes, PPN_IMAGE_TAG_SIZE);
    add_u64(&os, "packages_unix_ms", profile->os_packages_day * UINT64_C(86400000));
    add(m, "os", made(&os));
}

static void add_profile(struct maker *m, const struct ppn_profile *profile)
{
    add_text(m, "arch", profile->arch);
    add_bool(m, "runs_vms", ppn_arch_runs_vms(profile->arch));
    add_text(m, "version", profile->version);
    add_u64(m, "cpus", profile->cpus);
    add_u64(m, "vcpus_per_cpu", ppn_vcpus_per_cpu(profile));
    add_u64(m, "memory_total_bytes", profile->memory_total_bytes);
    add_u64(m, "disk_total_bytes", profile->disk_total_bytes);
    add_text(m, "kvm", api_kvm_name(profile->kvm));
    add_text(m, "isolation_max", ppn_isolation_name(profile->isolation_max));
    add_text(m, "link", link_name(profile->link));
    add_text(m, "cloud", profile->cloud);
    add_bool(m, "cordoned", profile->cordoned);
    add_os(m, profile);
    json_t *features = json_array();
    for (ppn_feature_set left = profile->features & PPN_FEATURES_ALL; left != 0; left &= left - 1)
        m->failed |= json_array_append_new(features, json_string(ppn_feature_name(left))) != 0;
    add(m, "features", features);
}

static void add_load(struct maker *m, const struct ppn_load *load)
{
    add_u64(m, "memory_available_bytes", load->memory_available_bytes);
    add_u64(m, "memory_reserved_bytes", load->memory_reserved_bytes);
    add_u64(m, "disk_free_bytes", load->disk_free_bytes);
    if (ppn_space_known(&load->space))
        add(m, "disk_space", ppn_space_json(&load->space));
    add_u64(m, "vcpus_reserved", load->vcpus_reserved);
    add_u64(m, "load_per_mille", load->load_per_mille);
    add_u64(m, "vm_count", load->vm_count);
    add_text(m, "power", power_name(load->power));
    if (load->battery_percent <= 100)
        add_u64(m, "battery_percent", load->battery_percent);
    if (load->battery_minutes > 0)
        add_u64(m, "battery_minutes", load->battery_minutes);
    add_bool(m, "lid_closed", load->lid_closed);
    add_bool(m, "throttled", load->throttled);
    add_bool(m, "disk_failed", load->disk_failed);
    add_bool(m, "ovmf", load->ovmf);
    add_bool(m, "swtpm", load->swtpm);
    add_bool(m, "clear_swap", load->clear_swap);
    if (load->router != PPN_ROUTER_UNREPORTED)
        add_text(m, "router", ppn_router_state_words[load->router]);
    if (load->admin_key)
        add_bool(m, "admin_key", true);
}

static void add_endpoints(struct maker *m, const char *name, const struct ppn_candidate *list,
                          uint32_t count, bool only_public)
{
    json_t *array = json_array();
    for (uint32_t i = 0; i < count; i++) {
        if (only_public && list[i].kind != PPN_ENDPOINT_PUBLIC)
            continue;
        struct maker item = maker();
        add_address(&item, "address", list[i].endpoint.address);
        add_u64(&item, "port", list[i].endpoint.port);
        m->failed |= json_array_append_new(array, made(&item)) != 0;
    }
    if (only_public && json_array_size(array) == 0)
        json_decref(array);
    else
        add(m, name, array);
}

/* The keys that other programs rely on are there even when nothing was heard of the node yet. */
json_t *api_json_node(const struct api_node_view *node)
{
    char rights[PPN_RIGHTS_TEXT];
    static const struct ppn_profile silent_profile;
    const struct ppn_profile *profile = node->profile != NULL ? node->profile : &silent_profile;
    struct maker m = maker();
    if (m.failed)
        return NULL;
    add_node_id(&m, "id", &node->id);
    add(&m, "name", json_string(node->name != NULL ? node->name : ""));
    add_fingerprint(&m, &node->id);
    add_address(&m, "address", node->mesh_address);
    add_text(&m, "state", api_node_state_name(node->state));
    add_text(&m, "state_detail", node->state_detail);
    if (node->unsteady)
        add_bool(&m, "unsteady", true);
    add_u64(&m, "epoch", node->epoch);
    add_u64(&m, "incarnation", node->incarnation);
    add_bool(&m, "self", node->self);
    if (node->revocation_pending)
        add_bool(&m, "revocation_pending", true);
    add_text(&m, "rights", ppn_rights_text(node->rights, rights));
    if (profile->relay_port != 0)
        add_u64(&m, "relay_port", profile->relay_port);
    if (profile->relay_tcp_port != 0)
        add_u64(&m, "relay_tcp_port", profile->relay_tcp_port);
    if (node->relays) {
        add_u64(&m, "relayed_bytes", node->relayed_bytes);
        add_u64(&m, "relayed_over_rate_packets", node->relayed_over_rate_packets);
    }
    if (node->sealing != NULL)
        add(&m, "sealing",
            ppn_advice_add(json_pack("{ss ss ss sb}", "state", node->sealing, "cause",
                                     node->sealing_cause, "fix", node->sealing_fix, "pinned",
                                     node->sealing_pinned),
                           &node->sealing_advice));
    add_profile(&m, profile);
    add_u64(&m, "memory_free_bytes", node->load != NULL ? node->memory_free_bytes : 0);
    if (node->load != NULL)
        add_load(&m, node->load);
    add_labels(&m, profile->labels, profile->label_count);
    add_vlans(&m, profile);
    if (node->lease_until_unix_ms != 0)
        add_i64(&m, "lease_until_unix_ms", node->lease_until_unix_ms);
    if (node->given_label_count > 0)
        add_label_keys(&m, profile->labels, node->given_label_count);
    if (node->seen_ms_ago >= 0)
        add_i64(&m, "seen_ms_ago", node->seen_ms_ago);
    if (node->round_trip_us >= 0)
        add_i64(&m, "round_trip_us", node->round_trip_us);
    add_text(&m, "path", node->path);
    add_endpoints(&m, "public_endpoints", profile->candidates, profile->candidate_count, true);
    return made(&m);
}

static void add_gossip(struct maker *m, const struct api_gossip_view *gossip)
{
    struct maker inner = maker();
    if (inner.failed) {
        m->failed = true;
        return;
    }
    add_u64(&inner, "packets_sent", gossip->packets_sent);
    add_u64(&inner, "packets_received", gossip->packets_received);
    add_u64(&inner, "membership_bytes_sent", gossip->membership_bytes_sent);
    add_u64(&inner, "heartbeat_bytes_sent", gossip->heartbeat_bytes_sent);
    add_u64(&inner, "rejected", gossip->rejected);
    add_u64(&inner, "deferred", gossip->deferred);
    add_u64(&inner, "health", gossip->health);
    add(m, "gossip", made(&inner));
}

static void add_relay(struct maker *m, const struct api_relay_view *relay)
{
    struct maker inner = maker();
    if (inner.failed) {
        m->failed = true;
        return;
    }
    add_u64(&inner, "port", relay->port);
    add_u64(&inner, "members", relay->members);
    add_u64(&inner, "mailboxes", relay->mailboxes);
    add_u64(&inner, "binds", relay->binds);
    add_u64(&inner, "forwarded_packets", relay->forwarded_packets);
    add_u64(&inner, "forwarded_bytes", relay->forwarded_bytes);
    add_u64(&inner, "dropped_unbound", relay->unbound);
    add_u64(&inner, "dropped_one_sided", relay->one_sided);
    add_u64(&inner, "dropped_over_rate", relay->over_rate);
    add_u64(&inner, "dropped_forged", relay->forged);
    add_u64(&inner, "dropped_not_taken", relay->not_taken);
    if (relay->tcp_port != 0) {
        add_u64(&inner, "tcp_port", relay->tcp_port);
        add_u64(&inner, "tcp_connections", relay->tcp_connections);
        add_u64(&inner, "tcp_refused", relay->tcp_refused);
        add_u64(&inner, "tcp_bytes", relay->tcp_bytes);
        add_u64(&inner, "tcp_dropped_packets", relay->tcp_dropped_packets);
    }
    add(m, "relay", made(&inner));
}

json_t *api_json_status(const struct api_status *status)
{
    struct maker m = maker();
    if (m.failed)
        return NULL;
    add(&m, "schema", json_integer(API_SCHEMA));
    add_text(&m, "network", status->network);
    if (!ppn_hash_is_zero(&status->network_id))
        add_hex(&m, "network_id", status->network_id.bytes, PPN_HASH_SIZE);
    add_node_id(&m, "id", &status->id);
    add_fingerprint(&m, &status->id);
    add_text(&m, "name", status->name);
    add_text(&m, "version", status->version);
    add_address(&m, "address", status->mesh_address);
    add_text(&m, "phase", status->phase);
    add_text(&m, "phase_code", status->phase_code);
    if (status->phase_advice.next.action != PPN_ACTION_NONE)
        add(&m, "phase_advice", ppn_advice_add(json_object(), &status->phase_advice));
    add_text(&m, "words", status->words);
    add_text(&m, "mesh", api_mesh_name(status->mesh));
    add_text(&m, "interface", status->mesh_interface);
    add_u64(&m, "listen_port", status->listen_port);
    add_bool(&m, "admin", status->admin);
    add_bool(&m, "no_recovery", status->no_recovery);
    add_text(&m, "admin_key_file", status->admin_key_file);
    add_bool(&m, "cordoned", status->cordoned);
    add_u64(&m, "nodes_alive", status->nodes_alive);
    add_u64(&m, "nodes_suspect", status->nodes_suspect);
    add_u64(&m, "nodes_dead", status->nodes_dead);
    add_u64(&m, "vms_here", status->vms_here);
    add_u64(&m, "vms_running_here", status->vms_running_here);
    add_u64(&m, "joins_waiting", status->joins_waiting);
    add_u64(&m, "log_entries", status->log_entries);
    if (!ppn_hash_is_zero(&status->log_head))
        add_hex(&m, "log_head", status->log_head.bytes, PPN_HASH_SIZE);
    add_i64(&m, "uptime_ms", status->uptime_ms);
    add_endpoints(&m, "endpoints", status->endpoints, status->endpoint_count, false);
    add_gossip(&m, &status->gossip);
    if (status->relay != NULL)
        add_relay(&m, status->relay);
    add_bool(&m, "udp_blocked", status->udp_blocked);
    add_text(&m, "problem", status->problem);
    if (status->problem_advice.next.action != PPN_ACTION_NONE)
        add(&m, "problem_advice", ppn_advice_add(json_object(), &status->problem_advice));
    return made(&m);
}

json_t *api_json_join(const struct api_join_view *join)
{
    struct maker m = maker();
    if (m.failed)
        return NULL;
    add_node_id(&m, "id", &join->id);
    add_fingerprint(&m, &join->id);
    add(&m, "name", json_string(join->name != NULL ? join->name : ""));
    add_text(&m, "address", join->address);
    add_i64(&m, "asked_unix_ms", join->asked_unix_ms);
    add_bool(&m, "invited", join->invited);
    if (join->lease_ended)
        add_bool(&m, "lease_ended", true);
    add_text(&m, "words", join->words);
    if (join->wg_key != NULL)
        add_hex(&m, "wg_key", join->wg_key, 32);
    if (join->wg_proof_key != NULL) {
        add_hex(&m, "wg_proof_key", join->wg_proof_key, 32);
        add_hex(&m, "wg_proof_signature", join->wg_proof_signature, 64);
    }
    if (join->offers != NULL) {
        add_profile(&m, join->offers);
        add_labels(&m, join->offers->labels, join->offers->label_count);
    }
    return made(&m);
}

json_t *api_json_entry(const struct api_log_entry_view *entry)
{
    struct maker m = maker();
    if (m.failed)
        return NULL;
    add_hex(&m, "id", entry->id.bytes, PPN_HASH_SIZE);
    add_text(&m, "kind", entry->kind);
    add_node_id(&m, "author", &entry->author);
    add_text(&m, "author_name", entry->author_name);
    add_u64(&m, "sequence", entry->sequence);
    add_i64(&m, "time_unix_ms", entry->unix_ms);
    add_text(&m, "subject", entry->subject);
    if (!ppn_node_id_is_zero(&entry->subject_id))
        add_node_id(&m, "subject_id", &entry->subject_id);
    add_bool(&m, "effective", entry->effective);
    add_text(&m, "text", entry->text);
    json_t *parents = json_array();
    for (uint32_t i = 0; i < entry->parent_count && parents != NULL; i++) {
        char text[PPN_HEX_MAX];
        ppn_hex(entry->parents[i].bytes, PPN_HASH_SIZE, text);
        if (json_array_append_new(parents, json_string(text)) != 0)
            m.failed = true;
    }
    add(&m, "parents", parents);
    return made(&m);
}

json_t *api_json_row(const struct api_placement_row *row)
{
    struct maker m = maker();
    if (m.failed)
        return NULL;
    add_node_id(&m, "id", &row->id);
    add(&m, "node", json_string(row->node != NULL ? row->node : ""));
    add_bool(&m, "fits", row->fits);
    if (row->fits)
        add_u64(&m, "rank", row->rank);
    add_text(&m, "reason", row->reason);
    add_advice(&m, "reason_advice", row->advice);
    return made(&m);
}

static json_t *json_candidate(const struct api_candidate_view *candidate)
{
    struct maker m = maker();
    if (m.failed)
        return NULL;
    add_text(&m, "path", candidate->path);
    add_text(&m, "endpoint", candidate->endpoint);
    add_text(&m, "relay", candidate->relay);
    add_text(&m, "state", candidate->state);
    add_text(&m, "reason", candidate->reason);
    if (candidate->round_trip_us >= 0)
        add_i64(&m, "round_trip_us", candidate->round_trip_us);
    if (candidate->loss_per_mille >= 0)
        add_i64(&m, "loss_per_mille", candidate->loss_per_mille);
    if (candidate->answered_ms_ago >= 0)
        add_i64(&m, "answered_ms_ago", candidate->answered_ms_ago);
    add_u64(&m, "asked", candidate->asked);
    add_u64(&m, "answered", candidate->answered);
    if (candidate->mtu != 0)
        add_u64(&m, "mtu", candidate->mtu);
    return made(&m);
}

json_t *api_json_path(const struct api_path_view *path)
{
    struct maker m = maker();
    if (m.failed)
        return NULL;
    add(&m, "schema", json_integer(API_SCHEMA));
    add_node_id(&m, "id", &path->id);
    add(&m, "node", json_string(path->node != NULL ? path->node : ""));
    add_text(&m, "path", path->path);
    add_text(&m, "endpoint", path->endpoint);
    if (path->handshake_ms_ago >= 0)
        add_i64(&m, "handshake_ms_ago", path->handshake_ms_ago);
    if (path->round_trip_us >= 0)
        add_i64(&m, "round_trip_us", path->round_trip_us);
    if (path->loss_per_mille >= 0)
        add_i64(&m, "loss_per_mille", path->loss_per_mille);
    add_u64(&m, "received_bytes", path->received_bytes);
    add_u64(&m, "sent_bytes", path->sent_bytes);
    add_text(&m, "reason", path->reason);
    add_text(&m, "advice", path->advice);
    if (path->steps.next.action != PPN_ACTION_NONE)
        add(&m, "advice_advice", ppn_advice_add(json_object(), &path->steps));
    if (path->since_ms_ago >= 0)
        add_i64(&m, "since_ms_ago", path->since_ms_ago);
    if (path->mtu != 0)
        add_u64(&m, "mtu", path->mtu);
    add_text(&m, "relay", path->relay);
    json_t *candidates = json_array();
    for (uint32_t i = 0; i < path->candidate_count && candidates != NULL; i++) {
        if (json_array_append_new(candidates, json_candidate(&path->candidates[i])) != 0)
            m.failed = true;
    }
    add(&m, "candidates", candidates);
    return made(&m);
}

json_t *api_json_login(const struct api_login_view *login)
{
    struct maker m = maker();
    if (m.failed)
        return NULL;
    add(&m, "schema", json_integer(API_SCHEMA));
    add_text(&m, "id", login->id);
    add_text(&m, "user", login->user);
    add_text(&m, "host_key", login->host_key);
    add_text(&m, "certificate", login->certificate);
    add_bool(&m, "no_cloud_init", login->no_cloud_init);
    return made(&m);
}

json_t *api_json_invite(const struct api_invite_view *invite)
{
    struct maker m = maker();
    if (m.failed)
        return NULL;
    add(&m, "schema", json_integer(API_SCHEMA));
    add_text(&m, "id", invite->id);
    add_text(&m, "token", invite->token);
    add_u64(&m, "uses", invite->uses);
    add_i64(&m, "expires_unix_ms", invite->expires_unix_ms);
    return made(&m);
}

json_t *api_json_progress(const struct api_progress *progress)
{
    struct maker m = maker();
    if (m.failed)
        return NULL;
    add_text(&m, "stage", progress->stage);
    add_text(&m, "node", progress->node);
    if (progress->percent >= 0)
        add_i64(&m, "percent", progress->percent);
    add_text(&m, "text", progress->text);
    return made(&m);
}

json_t *api_json_event(const struct api_event *event)
{
    struct maker m = maker();
    if (m.failed)
        return NULL;
    add_text(&m, "type", api_event_name(event->type));
    add_i64(&m, "time_monotonic_ns", event->time_monotonic_ns);
    add_i64(&m, "time_unix_ms", event->time_unix_ms);
    if (event->node != NULL) {
        add(&m, "node", json_string(event->node->name != NULL ? event->node->name : ""));
        add_node_id(&m, "node_id", &event->node->id);
        add(&m, "detail", api_json_node(event->node));
    }
    if (event->vm != NULL) {
        add(&m, "node", json_string(event->vm->node != NULL ? event->vm->node : ""));
        add_node_id(&m, "node_id", &event->vm->node_id);
        add(&m, "vm", api_json_vm(event->vm));
    }
    if (event->join != NULL) {
        add(&m, "node", json_string(event->join->name != NULL ? event->join->name : ""));
        add_node_id(&m, "node_id", &event->join->id);
        add(&m, "join", api_json_join(event->join));
    }
    if (event->task != NULL) {
        add(&m, "node", json_incref(json_object_get(event->task, "node")));
        add(&m, "node_id", json_incref(json_object_get(event->task, "node_id")));
        add(&m, "task", json_incref(event->task));
    }
    if (event->alarm != NULL)
        add(&m, "alarm", json_incref(event->alarm));
    if (event->entry != NULL) {
        add_text(&m, "node", event->entry->subject);
        if (!ppn_node_id_is_zero(&event->entry->subject_id))
            add_node_id(&m, "node_id", &event->entry->subject_id);
        add(&m, "entry", api_json_entry(event->entry));
    }
    return made(&m);
}

json_t *api_json_member(const struct ppn_node_id *id, const char *name)
{
    struct maker m = maker();
    if (m.failed)
        return NULL;
    add_node_id(&m, "id", id);
    add_fingerprint(&m, id);
    add(&m, "name", json_string(name != NULL ? name : ""));
    return made(&m);
}
