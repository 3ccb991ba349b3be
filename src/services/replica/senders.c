// SPDX-License-Identifier: ISC
#include "services/replica/senders.h"

#include <string.h>

#include "lib/base/log.h"
#include "lib/model/arch.h"
#include "lib/model/space.h"
#include "node/pool/owners.h"
#include "node/pool/shared_settings.h"
#include "node/pool/untrusted_advice.h"
#include "node/vms/ownership.h"
#include "vm/core/vm.h"
#include "vm/host/control/vm_write_log.h"
#include "vm/host/vm_host.h"

enum standing {
    HERE,
    REMOVED, /* a user removed the VM */
    /* the VM belongs to another node or is lost, so this node must not delete its replicas */
    LEFT,
    UNSURE /* its folder is missing or damaged, or it is changing owner */
};

struct node_sender *node_senders_find(const struct node_senders *senders,
                                      const struct ppn_request_id *vm)
{
    struct node_sender *sender = senders->first;
    while (sender != NULL && !ppn_request_id_equal(&sender->vm, vm))
        sender = sender->next;
    return sender;
}

void node_senders_schedule_refresh(struct node_senders *senders)
{
    senders->refresh_due = true;
    os_timer_after(&senders->tick, ppn_ms(0));
}

static struct node_sender *add(struct node_senders *senders, const struct ppn_request_id *vm,
                               const struct wire_replica_row *row)
{
    struct node_sender *sender =
        senders->count < NODE_SENDERS_MAX ? node_sender_new(senders->flows, vm, row) : NULL;
    if (sender == NULL)
        return NULL;
    sender->sync.shared = &senders->sync;
    sender->next = senders->first;
    senders->first = sender;
    senders->count++;
    return sender;
}

static bool is_elsewhere(const struct node_pool *pool, const struct ppn_request_id *vm)
{
    const struct ppn_ownership_record *record = node_owner_of(pool, vm);
    return record != NULL && !node_member_was(pool, &pool->identity.id, &record->node);
}

static enum standing standing_of(const struct node_flows *flows, const struct ppn_vm_info *info)
{
    bool trashed = info->status.state == PPN_VM_TRASHED;
    if (trashed && info->ownership.standing != PPN_STANDING_HELD)
        return LEFT;
    if (info->status.state == PPN_VM_DAMAGED || info->status.state == PPN_VM_PREPARED ||
        node_ownership_judge(flows->ownership, &info->id, &info->config, &info->ownership) !=
            OWNERSHIP_MAY_RUN)
        return UNSURE;
    /* Delete the replica even while the guest is still shutting down, so that no takeover can bring
     * the VM back. */
    const struct vm_record *record = vm_host_record(flows->host, &info->id);
    return trashed || (record != NULL && record->removing) ? REMOVED : HERE;
}

static void set_removed(struct node_sender *sender, bool removed)
{
    if (sender->removed == removed)
        return;
    sender->removed = removed;
    sender->core.dirty = true;
    sender->choose_ms = sender->first_choice_ms = 0;
    node_sender_update_now(sender);
}

/* Updates the sender from its VM. Returns false if the sender has nothing more to do. */
static bool review(struct node_sender *sender)
{
    const struct node_flows *flows = sender->flows;
    struct ppn_vm_info info;
    bool found = vm_host_find(flows->host, &sender->vm, &info);
    enum standing standing = found ? standing_of(flows, &info) : sender->removed ? REMOVED : UNSURE;
    if (standing == LEFT || is_elsewhere(flows->pool, &sender->vm) ||
        (standing == HERE && ppn_vm_epoch(&info.ownership) != sender->core.epoch))
        return false;
    sender->active = standing != UNSURE && flows->pool->phase == NODE_MEMBER;
    if (standing == UNSURE)
        return true;
    set_removed(sender, standing == REMOVED);
    const struct vm_record *record = vm_host_record(flows->host, &sender->vm);
    if (standing == HERE && record != NULL)
        node_sender_check_record(sender, record);
    bool wanted = standing == HERE && info.config.protection.copy != PPN_REPLICA_OFF;
    return wanted || !replica_source_is_empty(&sender->core) ||
           vm_write_log_view(flows->host, &sender->vm).present;
}

static void add_wanted(struct node_senders *senders)
{
    static struct ppn_vm_info infos[PPN_VMS_MAX];
    /* A machine that runs no VMs only passes a VM on, and has no QEMU to take an increment. */
    if (!ppn_arch_runs_vms(senders->flows->pool->profile.arch))
        return;
    uint32_t count = vm_host_list(senders->flows->host, infos, PPN_VMS_MAX);
    for (const struct ppn_vm_info *info = infos; info < infos + count; info++) {
        bool wanted = info->config.protection.copy != PPN_REPLICA_OFF ||
                      vm_write_log_view(senders->flows->host, &info->id).present;
        if (!wanted || node_senders_find(senders, &info->id) != NULL ||
            standing_of(senders->flows, info) != HERE)
            continue;
        struct wire_replica_row row = {.epoch = ppn_vm_epoch(&info->ownership)};
        struct node_sender *sender = add(senders, &info->id, &row);
        if (sender != NULL && review(sender))
            node_sender_wake(sender);
    }
}

static void on_tick(void *context)
{
    struct node_senders *senders = context;
    bool refresh_due = senders->refresh_due;
    senders->refresh_due = false;
    for (struct node_sender **at = &senders->first, *sender; (sender = *at) != NULL;) {
        if (review(sender)) {
            if (refresh_due)
                sender->choose_ms = 0;
            node_sender_wake(sender);
            at = &sender->next;
            continue;
        }
        *at = sender->next;
        senders->count--;
        node_sender_free(sender, true);
        refresh_due = true; /* the VM may be back at a later epoch */
    }
    if (refresh_due)
        add_wanted(senders);
    if (senders->first != NULL && !senders->refresh_due)
        os_timer_after(&senders->tick, ppn_ms(NODE_REPLICA_TICK_MS));
}

void node_senders_refresh(struct node_senders *senders)
{
    senders->refresh_due = true;
    on_tick(senders);
}

struct node_sender *node_senders_current(struct node_senders *senders,
                                         const struct ppn_request_id *vm)
{
    struct node_sender *sender = node_senders_find(senders, vm);
    return sender != NULL && review(sender) ? sender : NULL;
}

/* This call is needed because a VM that is purged at once is never seen in the trash. */
void node_senders_removed(struct node_senders *senders, const struct ppn_request_id *vm)
{
    struct node_sender *sender = node_senders_find(senders, vm);
    struct ppn_vm_info info;
    if (sender != NULL && sender->active && !is_elsewhere(senders->flows->pool, vm) &&
        (!vm_host_find(senders->flows->host, vm, &info) ||
         info.ownership.standing == PPN_STANDING_HELD))
        set_removed(sender, true);
    node_senders_schedule_refresh(senders);
}

/* Creates a sender for a reported replica whose VM should have none, or has not finished arriving
 * here. */
static struct node_sender *add_for_stray(struct node_senders *senders,
                                         const struct ppn_request_id *vm)
{
    const struct node_pool *pool = senders->flows->pool;
    const struct ppn_ownership_record *record = node_owner_of(pool, vm);
    struct wire_replica_row row = {0};
    struct ppn_vm_info info;
    if (record != NULL && record->ended_unix_ms == 0 && !is_elsewhere(pool, vm))
        row.epoch = record->epoch;
    else if (record == NULL && vm_host_find(senders->flows->host, vm, &info) &&
             standing_of(senders->flows, &info) <= REMOVED)
        row.epoch = ppn_vm_epoch(&info.ownership);
    if (row.epoch == 0)
        return NULL;
    node_senders_schedule_refresh(senders);
    return add(senders, vm, &row);
}

/* The advice of an untrusted member may contain only steps that change nothing. */
static struct replica_state sanitized_state(const struct node_sender *sender,
                                            const struct ppn_node_id *from,
                                            struct replica_state state)
{
    struct ppn_advice *advice = &state.failure.advice;
    bool about_space = ppn_space_advice_node(advice) != NULL;
    if (node_shared_trusted(sender->flows->pool, from))
        return state;

    *advice = node_untrusted_advice(*advice, sender->name);
    if (about_space)
        advice->other = ppn_space_advice("").next;
    return state;
}

void node_senders_state(struct node_senders *senders, const struct ppn_node_id *from,
                        const struct wire_replica *message)
{
    struct node_sender *sender = node_senders_find(senders, &message->vm);
    bool told = message->state.round == 0;
    if (sender == NULL && told)
        sender = add_for_stray(senders, &message->vm);
    if (sender == NULL)
        return;
    enum replica_fault before = sender->core.fault;
    struct replica_state state = sanitized_state(sender, from, message->state);
    replica_source_state(&sender->core, from, &state, node_replica_now_ms());
    if (told || sender->core.fault != before)
        sender->choose_ms = 0;
    node_sender_wake(sender);
}

static bool load(void *context, struct ppn_slice key, struct ppn_slice value, enum ppn_error error)
{
    struct wire_replica_row row;
    struct ppn_request_id vm;
    size_t prefix = sizeof(NODE_SENDER_KEY) - 1;
    /* A bad row is skipped, because targets also report their replicas without being asked. */
    if (error != PPN_OK || key.size != prefix + sizeof(vm.bytes) ||
        wire_replica_row_decode(value, &row) != PPN_OK || row.epoch == 0)
        return true;
    memcpy(vm.bytes, key.data + prefix, sizeof(vm.bytes));
    (void)add(context, &vm, &row);
    return true;
}

static void on_write_log(void *context, const struct ppn_request_id *vm)
{
    struct node_sender *sender = node_senders_find(context, vm);
    if (sender != NULL)
        node_sender_wake(sender);
}

void node_senders_open(struct node_senders *senders, const struct node_flows *flows)
{
    senders->flows = flows;
    vm_write_log_watch(flows->host, on_write_log, senders);
    os_timer_init(&senders->tick, flows->pool->loop, on_tick, senders);
    enum ppn_error error =
        store_scan(flows->pool->store, STORE_META,
                   ppn_slice(NODE_SENDER_KEY, sizeof(NODE_SENDER_KEY) - 1), load, senders);
    if (error != PPN_OK)
        ppn_log(PPN_LOG_WARN, "copy-rows", "text=\"%s\"", ppn_error_text(error));
    node_senders_schedule_refresh(senders);
}

void node_senders_close(struct node_senders *senders)
{
    for (struct node_sender *sender; (sender = senders->first) != NULL;) {
        senders->first = sender->next;
        node_sender_free(sender, false);
    }
    os_timer_stop(&senders->tick);
    vm_write_log_watch(senders->flows->host, NULL, NULL);
}
