// SPDX-License-Identifier: ISC
#include <stdlib.h>
#include <string.h>

#include "lib/model/endpoint.h"
#include "lib/model/mac.h"
#include "lib/model/selftest_id.h"
#include "node/api/vm_view.h"
#include "node/keys/sealing.h"
#include "node/membership/log_sync.h"
#include "node/peers/peers.h"
#include "node/pool/former.h"
#include "node/pool/labels.h"
#include "node/pool/owners.h"
#include "node/pool/shared_settings.h"
#include "node/vms/directory.h"
#include "node/vms/vanished.h"
#include "ppn_version.h"
#include "services/backup/schedule/schedule.h"
#include "services/encryption/state_key/state_keys.h"
#include "services/failover/takeover_orphans.h"
#include "services/monitor/alerts.h"
#include "services/monitor/health.h"
#include "services/monitor/reports.h"
#include "services/problem/core/evaluate_rewind.h"
#include "services/problem/parts.h"
#include "services/replica/recovery_fetch.h"
#include "services/wake/core/wake_plan.h"
#include "vm/core/vm.h"
#include "vm/net/vm_address.h"

_Static_assert(PROBLEM_DISK_MAX_GIB == VM_DISK_MAX >> 30, "a proposed disk must be allowed");

/* The facts about a machine, and the storage that they point to. */
struct machine {
    struct ppn_node_id id;
    struct problem_node facts;
    struct ppn_profile profile;
    struct ppn_load load;
    bool list_is_current;
};

struct survey {
    const struct node_flows *flows;
    struct problem_pool *pool;
    struct problem_list *list;
    struct machine *machines;
    uint32_t machine_count;
    struct ppn_request_id *ids; /* the ids of all listed VMs */
    uint32_t id_count;
    struct problem_vm_name *names;
    uint32_t name_count, name_capacity;
};

/* ---- machines ---- */

const char *node_state_detail(const struct gossip_member *member)
{
    struct ppn_profile profile;
    struct ppn_load load;
    bool silent = member->state != GOSSIP_ALIVE && member->state != GOSSIP_LEFT &&
                  member->cause <= GOSSIP_CAUSE_NO_ANSWER;
    if (silent && node_member_profile(member, &profile) &&
        wake_has_no_power(&profile.wake, node_member_load(member, &load) ? &load : NULL))
        return profile.wake.shutdown == PPN_SHUTDOWN_POWER
                   ? "it went down because it ran out of power"
                   : "the machine does not answer, and was last running on battery";
    switch (member->state) {
    case GOSSIP_UNKNOWN:
        return "admitted, no contact yet";
    case GOSSIP_UNREACHABLE:
        return "cannot be reached from here";
    case GOSSIP_SUSPECT:
    case GOSSIP_DEAD:
        if (member->cause == GOSSIP_CAUSE_DEGRADED)
            return "it answers, but was down repeatedly or loses packets";
        if (member->cause == GOSSIP_CAUSE_REFUSED && !member->watched)
            return "ppn-node is not running";
        return member->cause == GOSSIP_CAUSE_REFUSED
                   ? "the machine answers, but ppn-node is not running"
                   : "the machine does not answer";
    case GOSSIP_ALIVE:
        return member->path_degraded ? "poor connection from here" : NULL;
    case GOSSIP_LEFT:
        return NULL;
    }
    return NULL;
}

static enum problem_liveness liveness_of(const struct node_pool *pool, enum gossip_state state)
{
    switch (state) {
    case GOSSIP_ALIVE:
        return PROBLEM_UP;
    case GOSSIP_UNKNOWN:
        return node_settled(pool) ? PROBLEM_DOWN : PROBLEM_SUSPECT;
    case GOSSIP_SUSPECT:
        return PROBLEM_SUSPECT;
    case GOSSIP_LEFT:
        return PROBLEM_LEFT;
    case GOSSIP_UNREACHABLE:
    case GOSSIP_DEAD:
        break;
    }
    return PROBLEM_DOWN;
}

static void read_gossip(const struct node_pool *pool, struct machine *machine)
{
    struct problem_node *node = &machine->facts;
    struct gossip_member seen;
    if (node->subject.self) {
        machine->profile = pool->profile;
        node_labels_of(pool, &machine->id, &machine->profile);
        node->profile = &machine->profile;
        node->load = &pool->load;
        return;
    }
    node->liveness = PROBLEM_SUSPECT;
    node->state = "suspect";
    if (node_gossip_member(pool, &machine->id, &seen) != PPN_OK)
        return;
    node->liveness = liveness_of(pool, seen.state);
    if (seen.state == GOSSIP_DEAD || seen.state == GOSSIP_UNREACHABLE)
        node->state = "dead";
    node->detail = node_state_detail(&seen);
    for (uint32_t i = 0; pool->power != NULL && i < pool->power->unheard_count; i++)
        node->silent_since_cut |= ppn_node_id_equal(&pool->power->unheard[i], &machine->id);
    node->profile = node_member_profile(&seen, &machine->profile) ? &machine->profile : NULL;
    if (node->profile != NULL)
        node_labels_of(pool, &machine->id, &machine->profile);
    node->load = node_member_load(&seen, &machine->load) ? &machine->load : NULL;
    if (node->profile != NULL && node->profile->version[0] != '\0')
        node->version_order = strverscmp(node->profile->version, PPN_VERSION);
}

/* A member reports disk problems to the senders without being asked (services/monitor/health.h).
 * Other nodes learn of them, and of its pending updates, only while someone requests its metrics. */
static void read_health(const struct node_flows *flows, bool full, struct machine *machine)
{
    struct problem_node *node = &machine->facts;
    node->health = *node_health_of(node_alerts_health(flows->alerts), &machine->id);
    if (node->subject.self) {
        node->security_updates = full ? node_health_updates(flows->pool).security : 0;
        return;
    }
    const struct metrics_report *report = node_report_of(flows->reports, &machine->id).report;
    if (report == NULL || !report->has_machine)
        return;
    node->security_updates = report->machine.updates.security;
    if (node->health.full == ALERT_UNKNOWN && report->machine.disk_nearly_full)
        node->health.full = ALERT_BAD;
    if (node->health.failing == ALERT_UNKNOWN &&
        report->machine.disk_health == METRICS_HEALTH_FAILING) {
        node->health.failing = ALERT_BAD;
        (void)ppn_text_copy(node->health.failing_note, sizeof(node->health.failing_note),
                            report->machine.disk_note);
    }
}

static void read_keys(const struct node_flows *flows, struct machine *machine)
{
    const struct attest_policy *policy = node_sealing_policy(flows->keys);
    const struct state_key_request *request;
    struct problem_node *node = &machine->facts;
    struct node_sealing_state state;
    node->away = node_keys_away(flows->keys, &machine->id);
    if (node_sealing_alarm(flows->keys, &machine->id, &state))
        node->unsealed = (struct problem_report){state.cause, state.fix, state.advice};
    /* A node that knows no policy cannot say whether the machine should still be sealed. */
    node->sealing_unknown = !node_keys_sealed(flows->keys, &machine->id) &&
                            (policy->pin_count == 0 || attest_pin_of(policy, &machine->id) != NULL);
    for (uint32_t cursor = 0; (request = node_state_keys_next(flows->state_keys, &cursor));) {
        if (!ppn_node_id_equal(&request->machine, &machine->id))
            continue;
        if (request->state == STATE_KEY_NO_DISK) {
            node->missing_disk = request->missing_disk;
            continue;
        }
        state = node_state_keys_cause(flows->state_keys, request);
        node->disk_key.words = request->words;
        node->disk_key.refused = state.pinned && !state.sealed;
        if (state.pinned)
            node->disk_key.unsealed = (struct problem_report){state.cause, state.fix, state.advice};
    }
}

static void read_machine(const struct node_flows *flows, bool full,
                         const struct node_member *member, struct machine *machine)
{
    const struct ppn_node_id *id = &member->id;
    machine->id = *id;
    machine->facts =
        (struct problem_node){.subject = node_problem_subject(flows->pool, id),
                              .rights = member->rights,
                              .lease_until_unix_ms = member->lease_until_unix_ms,
                              .refuses_peers = node_peers_refused(flows->peers, id),
                              .has_newer_list = node_directory_newer(flows->directory, id),
                              .revocation_pending = node_log_sync_pending(flows->log_sync, id),
                              .doubted_vm = node_directory_doubted(flows->directory, id)};
    machine->facts.successor = node_successor_name(flows->pool, id);
    read_gossip(flows->pool, machine);
    read_health(flows, full, machine);
    read_keys(flows, machine);
    /* The list of a node that is silent, or has not answered yet, may be outdated. */
    machine->list_is_current =
        machine->facts.subject.self ||
        (machine->facts.liveness == PROBLEM_UP && node_directory_confirm(flows->directory, id));
}

static struct machine *find_machine(const struct survey *s, const struct ppn_node_id *id)
{
    for (uint32_t i = 0; i < s->machine_count; i++) {
        if (ppn_node_id_equal(&s->machines[i].id, id))
            return &s->machines[i];
    }
    return NULL;
}

/* ---- VMs ---- */

static bool count_vm(void *context, const struct node_vm *)
{
    ((struct survey *)context)->name_capacity++;
    return true;
}

static bool note_id(void *context, const struct node_vm *vm)
{
    struct survey *s = context;
    s->ids[s->id_count++] = vm->info.id;
    return true;
}

/* If two nodes list one VM, only the directory's choice counts. That lookup copies every VM of the
 * pool, so it is done only for a VM that is listed twice. */
static bool is_second_listing(const struct survey *s, const struct node_vm *vm)
{
    struct node_vm counted;
    uint32_t listings = 0;
    for (uint32_t i = 0; i < s->id_count; i++)
        listings += ppn_request_id_equal(&s->ids[i], &vm->info.id);
    return listings > 1 && node_vm_by_id(s->flows->directory, &vm->info.id, &counted) == PPN_OK &&
           !ppn_node_id_equal(&counted.node, &vm->node);
}

static void evaluate_trashed(const struct survey *s, const struct machine *machine,
                             const struct ppn_vm_info *entry)
{
    struct problem_rewind rewind = {.entry = entry, .node = machine->facts.subject.name};
    struct ppn_request_id id;
    struct node_vm vm;
    struct node_member target;
    if (ppn_request_id_parse(entry->status.protection.rewound_vm, &id) != PPN_OK) {
        problem_evaluate_trashed(s->list, &machine->facts, entry);
        return;
    }

    char scratch[PPN_FINGERPRINT_TEXT];
    rewind.node_untrusted = !node_shared_trusted(s->flows->pool, &machine->id);
    if (node_vm_by_id(s->flows->directory, &id, &vm) == PPN_OK) {
        rewind.vm = &vm.info;
        if (!node_shared_trusted(s->flows->pool, &vm.node))
            rewind.untrusted_source = node_member_name(s->flows->pool, &vm.node, scratch);
        rewind.can_fetch = node_member_operates(s->flows->pool, &vm.node) &&
                           node_member_by_id(s->flows->pool, &machine->id, &target) &&
                           node_recovery_may_offer(&target, vm.info.status.protection.replica_node);
    }
    problem_evaluate_rewind(s->list, &rewind);
}

static void describe_missing_vm(const struct survey *s, struct problem_node *node)
{
    const struct alert_missing_vms *missing = &node->health.missing;
    struct node_member target;
    if (missing->verdict != ALERT_BAD)
        return;

    node->missing_vm_untrusted =
        !node_member_by_name(s->flows->pool, missing->targets[0], &target) ||
        !node_shared_trusted(s->flows->pool, &target.id);
    for (const struct problem_vm_name *vm = s->names; vm < s->names + s->name_count; vm++)
        if (strcmp(vm->name, missing->vm) == 0 && !ppn_request_id_equal(&vm->id, &missing->id))
            node->namesake_node = vm->node;
}

/* All machines name the same VM: the oldest one. */
static void count_vanished(const struct survey *s)
{
    const struct node_vm *vm;
    for (uint32_t cursor = 0; (vm = node_vanished_next(s->flows->directory, &cursor)) != NULL;) {
        struct machine *machine = find_machine(s, &vm->node);
        if (machine == NULL)
            continue;

        struct problem_node *node = &machine->facts;
        node->vanished_count++;
        if (node->vanished == NULL ||
            memcmp(&vm->info.id, &node->vanished->id, sizeof(vm->info.id)) < 0)
            node->vanished = &vm->info;
    }
}

static bool evaluate_vm(void *context, const struct node_vm *vm)
{
    struct survey *s = context;
    const struct node_flows *flows = s->flows;
    struct machine *machine = find_machine(s, &vm->node);
    enum ppn_vm_state state = vm->info.status.state;
    if (ppn_is_selftest_id(&vm->info.id))
        return true;
    if (machine != NULL && state == PPN_VM_TRASHED)
        evaluate_trashed(s, machine, &vm->info);
    if (machine == NULL || state == PPN_VM_TRASHED || state == PPN_VM_PREPARED)
        return true;
    struct problem_vm_name *name = &s->names[s->name_count++];
    *name = (struct problem_vm_name){.id = vm->info.id, .node = machine->facts.subject.name};
    memcpy(name->name, vm->info.config.name, sizeof(name->name));
    /* A machine that has a new identity lists the same VMs as its old one. */
    if (node_vm_disowned(flows->pool, vm) ||
        (machine->facts.successor != NULL && is_second_listing(s, vm)))
        return true;
    if (vm->info.status.outdated_lan && !vm_address_on_lan(&vm->info.status.address))
        ppn_vm_lan_mac(&vm->info.id, &vm->info.config.demand, name->mac);
    else
        memcpy(name->mac, vm->info.status.address.lan_mac, sizeof(name->mac));
    if (!ppn_address_is_zero(vm->info.status.address.ipv6))
        memcpy(name->group, vm->info.config.group, sizeof(name->group));
    struct node_vm_view_buffer buffer;
    struct api_vm_view view;
    struct schedule_notice notice;
    node_view_vm(flows, vm, &buffer, &view);
    struct problem_vm facts = {.info = &view.info,
                               .current = machine->list_is_current,
                               .owner = node_owner_of(flows->pool, &vm->info.id)};
    if (facts.owner != NULL && !ppn_node_id_equal(&facts.owner->node, &vm->node))
        facts.owner = NULL;
    for (uint32_t i = 0; i < s->machine_count; i++) {
        if (strcmp(s->machines[i].facts.subject.name, view.info.status.protection.replica_node) ==
            0)
            facts.replica_node = &s->machines[i].facts;
    }
    if (node_schedule_notice(flows->schedule, &vm->info, &notice))
        facts.retention =
            (struct problem_retention){{notice.text, notice.fix, notice.advice}, notice.asked_ms};
    uint32_t before = s->list->count, evaluated_before = s->list->evaluated_count;
    problem_evaluate_vm(s->list, s->pool, &machine->facts, &facts);
    if (s->list->count > before && is_second_listing(s, vm)) {
        s->list->count = before;
        s->list->evaluated_count = evaluated_before;
    }
    return true;
}

/* The VM list of a revoked machine is dropped, so its VMs are known only from their replicas. */
static void evaluate_machines(const struct survey *s)
{
    struct node_orphans orphans[NODE_ORPHANS_MAX];
    uint32_t count = node_takeover_orphans(s->flows, orphans);
    for (const struct node_orphans *orphan = orphans; orphan < orphans + count; orphan++) {
        struct machine *machine = find_machine(s, &orphan->node);
        char scratch[PPN_FINGERPRINT_TEXT];
        struct problem_subject revoked =
            problem_subject(&orphan->node, sizeof(orphan->node),
                            node_former_name(s->flows->pool, &orphan->node, scratch));
        if (machine != NULL) {
            machine->facts.orphans = orphan->count;
            machine->facts.first_orphan = orphan->first;
        } else {
            PROBLEM_ADD(s->list, TAKEOVER_REVOKED, &revoked, orphan->first,
                        PROBLEM_NUMBER(orphan->count));
        }
    }
    for (uint32_t i = 0; i < s->machine_count; i++) {
        describe_missing_vm(s, &s->machines[i].facts);
        problem_evaluate_node(s->list, s->pool, &s->machines[i].facts);
    }
}

void node_problems_find_in_members(const struct node_flows *flows, bool full,
                                   struct problem_pool *pool, struct problem_list *list)
{
    struct survey s = {.flows = flows, .pool = pool, .list = list};
    struct node_member member;
    /* A machine that is not a member evaluates only itself, and its VMs if it has any. */
    struct node_member self = {.id = flows->pool->identity.id};
    bool is_member = flows->pool->phase == NODE_MEMBER;
    size_t count = 1;
    for (uint32_t cursor = 0; is_member && node_member_next(flows->pool, &cursor, &member);)
        count++;
    node_vm_each(flows->directory, count_vm, &s);
    s.machines = calloc(count, sizeof(*s.machines));
    s.names = calloc(s.name_capacity + 1, sizeof(*s.names));
    s.ids = calloc(s.name_capacity + 1, sizeof(*s.ids));
    if (s.machines != NULL && s.names != NULL && s.ids != NULL) {
        for (uint32_t cursor = 0; is_member && node_member_next(flows->pool, &cursor, &member);)
            read_machine(flows, full, &member, &s.machines[s.machine_count++]);
        if (!is_member)
            read_machine(flows, full, &self, &s.machines[s.machine_count++]);
        list->has_all_vms = pool->operates;
        for (const struct machine *one = s.machines; one < s.machines + s.machine_count; one++) {
            pool->machines += one->facts.liveness != PROBLEM_LEFT;
            if (one->facts.liveness == PROBLEM_UP && !one->list_is_current)
                list->has_all_vms = false;
        }
        node_vm_each(flows->directory, note_id, &s);
        node_vm_each(flows->directory, evaluate_vm, &s);
        problem_evaluate_vm_names(list, s.names, s.name_count);
        problem_evaluate_macs(list, s.names, s.name_count);
        problem_evaluate_groups(list, s.names, s.name_count);
        count_vanished(&s);
        evaluate_machines(&s);
    } else {
        list->incomplete = true;
    }
    free(s.machines);
    free(s.names);
    free(s.ids);
}
