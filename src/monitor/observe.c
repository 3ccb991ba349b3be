// SPDX-License-Identifier: ISC
#include "monitor/observe.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "encryption/keys/keys.h"
#include "encryption/keys/sealing.h"
#include "encryption/state_key/state_keys.h"
#include "monitor/health.h"
#include "node/pool/owners.h"
#include "node/pool/pool.h"
#include "node/pool/shared_settings.h"
#include "node/vms/directory.h"
#include "os/os_clock.h"
#include "upgrade/upgrade.h"

enum { NAMES_TEXT = 120 };

static void add(struct node_observer *observer, const struct alert_condition *condition)
{
    if (observer->count == observer->capacity) {
        uint32_t capacity = observer->capacity > 0 ? 2 * observer->capacity : 8;
        struct alert_condition *conditions =
            capacity <= NODE_CONDITIONS_MAX
                ? reallocarray(observer->conditions, capacity, sizeof(*conditions))
                : NULL;
        if (conditions == NULL)
            return;
        observer->conditions = conditions;
        observer->capacity = capacity;
    }
    observer->conditions[observer->count++] = *condition;
}

static bool is_alive(const struct node_pool *pool, const struct ppn_node_id *id)
{
    return ppn_node_id_equal(id, &pool->identity.id) || node_member_alive(pool, id);
}

/* ---- machines ---- */

static const struct state_key_request *asks_for_key(const struct node_observer *observer,
                                                    const struct ppn_node_id *id)
{
    const struct state_key_request *request;
    uint32_t cursor = 0;
    while ((request = node_state_keys_next(observer->state_keys, &cursor)) != NULL) {
        if (ppn_node_id_equal(&request->machine, id))
            break;
    }
    return request;
}

static enum alert_verdict judge_node(const struct node_observer *observer, enum alert_kind kind,
                                     const struct ppn_node_id *id)
{
    struct gossip_member seen;
    struct node_member member;
    if (!node_member_by_id(observer->pool, id, &member))
        return ALERT_GOOD;
    if (node_gossip_member(observer->pool, id, &seen) != PPN_OK)
        return ALERT_UNKNOWN;
    bool alive = is_alive(observer->pool, id);
    if (kind == ALERT_SILENT && (alive || seen.state == GOSSIP_LEFT))
        return ALERT_GOOD;
    if (kind == ALERT_SILENT)
        return seen.state == GOSSIP_SUSPECT ? ALERT_UNKNOWN : ALERT_BAD;
    if (kind == ALERT_AWAY && node_keys_away(observer->keys, id))
        return ALERT_BAD;
    if (kind == ALERT_DISK_LOCKED && asks_for_key(observer, id) != NULL)
        return ALERT_BAD;
    if (kind == ALERT_AWAY || kind == ALERT_DISK_LOCKED)
        return alive ? ALERT_GOOD : ALERT_UNKNOWN;
    const struct alert_health *health = node_health_of(observer->health, id);
    enum alert_verdict verdict = kind == ALERT_DISK_FULL ? health->full : health->failing;
    /* A daemon whose disk fails ends within seconds, and says why in its load. */
    struct ppn_load load;
    if (kind == ALERT_DISK_FAILING && node_member_load(&seen, &load) && load.disk_failed)
        return ALERT_BAD;
    return alive || verdict == ALERT_BAD ? verdict : ALERT_UNKNOWN;
}

struct stranded {
    const struct ppn_node_id *node;
    uint32_t count, unnamed;
    char names[NAMES_TEXT];
};

static bool name_vm(void *context, const struct node_vm *vm)
{
    struct stranded *stranded = context;
    size_t size = strlen(stranded->names);
    if (!ppn_node_id_equal(&vm->node, stranded->node) || vm->info.status.state == PPN_VM_TRASHED)
        return true;
    if (size + strlen(vm->info.config.name) + 2 < NAMES_TEXT)
        (void)snprintf(stranded->names + size, NAMES_TEXT - size, "%s%s", size > 0 ? ", " : "",
                       vm->info.config.name);
    else
        stranded->unnamed++;
    stranded->count++;
    return true;
}

static void describe_silent(const struct node_observer *observer, const struct node_member *member,
                            struct alert_condition *condition)
{
    const struct node_pool *pool = observer->pool;
    struct stranded stranded = {.node = &member->id};
    struct gossip_member seen;
    char vms[NAMES_TEXT + 32] = "";
    bool knows = node_member_operates(pool, &pool->identity.id);
    node_vm_each(observer->directory, name_vm, &stranded);
    if (knows && stranded.count > 0)
        (void)snprintf(vms, sizeof(vms), "Its VMs: %s%s. ", stranded.names,
                       stranded.unnamed > 0 ? " and more" : "");
    if (node_gossip_member(pool, &member->id, &seen) == PPN_OK &&
        seen.cause == GOSSIP_CAUSE_REFUSED)
        (void)snprintf(condition->text, sizeof(condition->text),
                       "When it was last reached, the machine was on but ppn-node did not run; its "
                       "VMs may still run. %sIf it is off for good: ppn takeover %s",
                       vms, member->name);
    else if (knows && stranded.count == 0)
        (void)snprintf(condition->text, sizeof(condition->text),
                       "It is off, or cut off from the sender. No VM depends on it to run.");
    else
        (void)snprintf(condition->text, sizeof(condition->text),
                       "It is off, or cut off from the sender. %sIf it does not come back, start "
                       "its VMs from their copies: ppn takeover %s",
                       vms, member->name);
}

static void observe_node(struct node_observer *observer, const struct node_member *member)
{
    const struct alert_health *health = node_health_of(observer->health, &member->id);
    for (enum alert_kind kind = ALERT_SILENT; kind <= ALERT_DISK_FULL; kind++) {
        if (observer->count == NODE_CONDITIONS_MAX ||
            judge_node(observer, kind, &member->id) != ALERT_BAD)
            continue;
        struct alert_condition condition = {.key = alert_node_key(kind, &member->id), .level = 1};
        (void)ppn_text_copy(condition.name, sizeof(condition.name), member->name);
        if (kind == ALERT_SILENT)
            describe_silent(observer, member, &condition);
        else if (kind == ALERT_DISK_FULL)
            (void)snprintf(condition.text, sizeof(condition.text),
                           "It says: %s. A VM that cannot write is paused. Make room there, or "
                           "move a VM away: ppn move VM",
                           health->full_note);
        else
            (void)snprintf(condition.text, sizeof(condition.text),
                           "It says: %s. Replace that disk, but first move the VMs away: "
                           "ppn drain %s",
                           health->failing_note[0] != '\0' ? health->failing_note
                                                           : "its disk cannot be written",
                           member->name);
        add(observer, &condition);
    }
}

static void observe_away(struct node_observer *observer, const struct node_member *member)
{
    struct alert_condition condition = {.key = alert_node_key(ALERT_AWAY, &member->id), .level = 1};
    if (judge_node(observer, ALERT_AWAY, &member->id) != ALERT_BAD)
        return;
    (void)ppn_text_copy(condition.name, sizeof(condition.name), member->name);
    (void)snprintf(
        condition.text, sizeof(condition.text),
        "It gets no keys for encrypted VMs there. If it is in your hands, run on another "
        "machine: ppn unlock %s. If it was stolen: ppn revoke %s",
        member->name, member->name);
    add(observer, &condition);
}

static void observe_locked_disk(struct node_observer *observer, const struct node_member *member)
{
    struct alert_condition condition = {
        .key = alert_node_key(ALERT_DISK_LOCKED, &member->id),
        .level = 1,
        .text = "It does not start as it did before, and asks the pool for its key. Agree only if "
                "it is in your hands and you know why: on Home in the page, or as ppn status says. "
                "If it was stolen, revoke it."};
    (void)ppn_text_copy(condition.name, sizeof(condition.name), member->name);
    const struct state_key_request *request = asks_for_key(observer, &member->id);
    struct node_sealing_state state = {0};
    if (request != NULL)
        state = node_state_keys_cause(observer->state_keys, request);
    if (state.pinned)
        (void)snprintf(condition.text, sizeof(condition.text), "The cause: %s. %s: %s.",
                       state.cause, state.sealed ? "It asks for its key" : "It gets no key. Next",
                       state.sealed ? "if you know why, agree on Home in the page" : state.fix);
    if (judge_node(observer, ALERT_DISK_LOCKED, &member->id) == ALERT_BAD)
        add(observer, &condition);
}

static void observe_unsealed(struct node_observer *observer, const struct node_member *member)
{
    struct alert_condition condition = {.key = alert_node_key(ALERT_UNSEALED, &member->id),
                                        .level = 1};
    struct node_sealing_state state;
    if (!node_sealing_alarm(observer->keys, &member->id, &state))
        return;
    (void)ppn_text_copy(condition.name, sizeof(condition.name), member->name);
    (void)snprintf(condition.text, sizeof(condition.text),
                   "The cause: %s. Sealed VMs get no key there. Next: %s.", state.cause, state.fix);
    add(observer, &condition);
}

/* It is over when the machine is sealed again, or removed. A node that knows no policy cannot say. */
static bool is_sealed_or_removed(const struct node_observer *observer, const struct ppn_node_id *id)
{
    const struct attest_policy *policy = node_sealing_policy(observer->keys);
    struct node_member member;
    return !node_member_by_id(observer->pool, id, &member) ||
           node_keys_sealed(observer->keys, id) ||
           (policy->pin_count > 0 && attest_pin_of(policy, id) == NULL);
}

/* A node that has heard of no failure cannot say that it is over, unless nothing is approved. */
static enum alert_verdict judge_upgrade(const struct node_upgrade *upgrade)
{
    uint64_t approval = node_upgrade_approved(upgrade)->approval;
    uint64_t failed = node_upgrade_failure(upgrade)->approval;
    if (approval != 0 && failed == 0)
        return ALERT_UNKNOWN;
    return approval != 0 && failed == approval ? ALERT_BAD : ALERT_GOOD;
}

static void observe_upgrade(struct node_observer *observer)
{
    const struct upgrade_failure *failure = node_upgrade_failure(observer->upgrade);
    struct alert_condition condition = {
        .key.kind = ALERT_UPGRADE,
        .level = (uint64_t)node_upgrade_approved(observer->upgrade)->time_unix_ms};
    char scratch[PPN_FINGERPRINT_TEXT];
    if (judge_upgrade(observer->upgrade) != ALERT_BAD)
        return;
    (void)ppn_text_copy(condition.name, sizeof(condition.name),
                        node_member_name(observer->pool, &failure->node, scratch));
    (void)snprintf(condition.text, sizeof(condition.text),
                   "The cause: %s. No further machine takes this release of PPN OS. To see more, "
                   "open Machines in the page, or run: ppn upgrade",
                   failure->cause);
    add(observer, &condition);
}

/* ---- VMs ---- */

/* The list of a node that is silent, or has not answered yet, says nothing about the present. */
static bool is_current(const struct node_observer *observer, const struct node_vm *vm)
{
    const struct node_pool *pool = observer->pool;
    return is_alive(pool, &vm->node) && (ppn_node_id_equal(&vm->node, &pool->identity.id) ||
                                         node_directory_confirm(observer->directory, &vm->node));
}

/* A partial list lacks the replica's fields. The backup fields come from shared settings that only
 * trusted members have. */
static enum alert_verdict judge_vm(const struct node_pool *pool, enum alert_kind kind,
                                   const struct ppn_vm_info *info,
                                   struct alert_condition *condition)
{
    if (kind == ALERT_LOCKED)
        return alert_judge_key(&info->status, condition);
    if (kind == ALERT_APP)
        return info->partial ? ALERT_UNKNOWN : alert_judge_app(info, condition);
    if (kind == ALERT_UPDATE)
        return info->partial ? ALERT_UNKNOWN : alert_judge_update(&info->status, condition);
    if (kind == ALERT_REPLICA ? info->partial : !node_shared_trusted(pool, &pool->identity.id))
        return ALERT_UNKNOWN;
    return alert_judge_vm(kind, &info->config.protection, &info->status.protection, os_clock_wall(),
                          condition);
}

static void observe_restart(struct node_observer *observer, const struct node_vm *vm,
                            struct alert_condition *condition)
{
    const struct ppn_ownership_record *record = node_owner_of(observer->pool, &vm->info.id);
    char scratch[PPN_FINGERPRINT_TEXT];
    if (record == NULL || !ppn_node_id_equal(&record->node, &vm->node) ||
        (record->kind != PPN_OWNERSHIP_FAILOVER && record->kind != PPN_OWNERSHIP_TAKEOVER) ||
        record->granted_unix_ms < os_clock_wall().unix_ms - (int64_t)ALERT_EVENT_S * 1000)
        return;
    condition->key = alert_vm_key(ALERT_RESTARTED, &vm->info.id);
    condition->level = record->epoch;
    (void)snprintf(condition->text, sizeof(condition->text),
                   "%s has it now, from its copy, because %s. What it wrote after that copy is "
                   "only on its former machine. To see more: ppn show %s",
                   node_member_name(observer->pool, &record->node, scratch),
                   record->kind == PPN_OWNERSHIP_TAKEOVER ? "somebody ran ppn takeover"
                                                          : "its machine stopped answering",
                   condition->name);
    add(observer, condition);
}

static const struct ppn_request_id all_vms;

/* vm NULL: the schedule itself. */
static bool retention_waits(const struct node_observer *observer, const struct ppn_vm_info *vm,
                            struct alert_condition *condition)
{
    return observer->retention.waits != NULL &&
           observer->retention.waits(observer->retention.context, vm, condition);
}

static void observe_retention(struct node_observer *observer, const struct ppn_vm_info *vm)
{
    struct alert_condition condition = {
        .key = alert_vm_key(ALERT_RETENTION, vm != NULL ? &vm->id : &all_vms)};
    (void)ppn_text_copy(condition.name, sizeof(condition.name),
                        vm != NULL ? vm->config.name : "all VMs");
    if (retention_waits(observer, vm, &condition))
        add(observer, &condition);
}

static bool observe_vm(void *context, const struct node_vm *vm)
{
    static const enum alert_kind kinds[] = {ALERT_REPLICA, ALERT_BACKUP, ALERT_RESTORE_TEST,
                                            ALERT_LOCKED,  ALERT_APP,    ALERT_UPDATE};
    struct node_observer *observer = context;
    const struct ppn_vm_info *info = &vm->info;
    struct alert_condition condition = {0};
    struct node_vm counted;
    if (info->status.state == PPN_VM_TRASHED || info->status.state == PPN_VM_PREPARED ||
        !is_current(observer, vm) || node_vm_disowned(observer->pool, vm))
        return true;
    uint32_t before = observer->count;
    memcpy(condition.name, info->config.name, sizeof(condition.name));
    observe_restart(observer, vm, &condition);
    observe_retention(observer, info);
    for (size_t i = 0; i < sizeof(kinds) / sizeof(kinds[0]); i++) {
        condition.key = alert_vm_key(kinds[i], &info->id);
        if (judge_vm(observer->pool, kinds[i], info, &condition) == ALERT_BAD)
            add(observer, &condition);
    }
    /* If two nodes list one VM, only the directory's choice counts. That lookup is slow, so it is
     * last. */
    if (observer->count > before &&
        (node_vm_by_id(observer->directory, &info->id, &counted) != PPN_OK ||
         !ppn_node_id_equal(&counted.node, &vm->node)))
        observer->count = before;
    return observer->count < NODE_CONDITIONS_MAX;
}

/* A VM counts as gone only when this node has the lists of all live members. */
static bool has_all_lists(const struct node_observer *observer)
{
    const struct node_pool *pool = observer->pool;
    struct node_member member;
    uint32_t cursor = 0;
    while (node_member_next(pool, &cursor, &member)) {
        if (!ppn_node_id_equal(&member.id, &pool->identity.id) && is_alive(pool, &member.id) &&
            !node_directory_confirm(observer->directory, &member.id))
            return false;
    }
    return true;
}

static bool is_well(const void *context, const struct alert_key *key)
{
    const struct node_observer *observer = context;
    struct alert_condition unused = {0};
    struct ppn_node_id node;
    struct ppn_request_id id;
    struct node_vm vm;
    memcpy(node.bytes, key->subject, sizeof(node.bytes));
    memcpy(id.bytes, key->subject, sizeof(id.bytes));
    if (key->kind == ALERT_UPGRADE)
        return judge_upgrade(observer->upgrade) == ALERT_GOOD;
    if (key->kind == ALERT_UNSEALED)
        return is_sealed_or_removed(observer, &node);
    if (!alert_is_about_vm(key) || key->kind == ALERT_AWAY || key->kind == ALERT_DISK_LOCKED)
        return judge_node(observer, key->kind, &node) == ALERT_GOOD;
    if (key->kind == ALERT_RESTARTED ||
        !node_member_operates(observer->pool, &observer->pool->identity.id))
        return false;
    enum ppn_error error = node_vm_by_id(observer->directory, &id, &vm);
    if (key->kind == ALERT_RETENTION && (error == PPN_OK || ppn_request_id_equal(&id, &all_vms)))
        return node_shared_trusted(observer->pool, &observer->pool->identity.id) &&
               !retention_waits(observer, error == PPN_OK ? &vm.info : NULL, &unused);
    if (error != PPN_OK)
        return error == PPN_ERROR_NOT_FOUND && has_all_lists(observer);
    return is_current(observer, &vm) &&
           judge_vm(observer->pool, key->kind, &vm.info, &unused) == ALERT_GOOD;
}

struct alert_view node_observe(struct node_observer *observer)
{
    const struct node_pool *pool = observer->pool;
    struct node_member member;
    uint32_t cursor = 0;
    observer->count = 0;
    while (node_member_next(pool, &cursor, &member))
        observe_node(observer, &member);
    if (node_member_operates(pool, &pool->identity.id)) {
        for (cursor = 0; node_member_next(pool, &cursor, &member);) {
            observe_away(observer, &member);
            observe_locked_disk(observer, &member);
            observe_unsealed(observer, &member);
        }
        observe_upgrade(observer);
        observe_retention(observer, NULL);
        node_vm_each(observer->directory, observe_vm, observer);
    }
    return (struct alert_view){.now = os_now(pool->loop),
                               .wall = os_clock_wall(),
                               .conditions = observer->conditions,
                               .condition_count = observer->count,
                               .context = observer,
                               .is_well = is_well};
}

void node_observer_free(struct node_observer *observer)
{
    free(observer->conditions);
}
