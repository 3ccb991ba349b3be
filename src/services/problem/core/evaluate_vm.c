// SPDX-License-Identifier: ISC
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/model/move_advice.h"
#include "lib/model/too_old.h"
#include "services/backup/core/backup_cover.h"
#include "services/problem/core/evaluate_retries.h"
#include "services/problem/core/judge.h"

struct evaluation {
    struct problem_list *list;
    const struct problem_pool *pool;
    const struct problem_node *node;
    const struct problem_vm *vm;
    const struct ppn_vm_status *status;
    struct problem_subject subject;
    uint64_t unknown;
};

void problem_names_add(struct problem_names *names, const char *name)
{
    static const char more[] = ", " PROBLEM_MORE_NAMES;
    size_t size = strlen(names->text);
    if (names->count++ == 0)
        (void)ppn_text_copy(names->first, sizeof(names->first), name);
    if (strstr(names->text, more) != NULL)
        return;
    bool fits = size + strlen(", ") + strlen(name) + sizeof(more) <= sizeof(names->text);
    (void)snprintf(names->text + size, sizeof(names->text) - size, "%s%s", size > 0 ? ", " : "",
                   fits ? name : PROBLEM_MORE_NAMES);
}

static bool has_replica(const struct ppn_protection_status *status)
{
    return status->replica_state == PPN_REPLICA_CURRENT ||
           status->replica_state == PPN_REPLICA_BEHIND;
}

static bool waits_for_key(const struct ppn_vm_status *status)
{
    return status->locked && status->state == PPN_VM_WAITING;
}

static void count_vm(struct problem_pool *pool, struct problem_node *node,
                     const struct ppn_vm_info *info)
{
    const struct ppn_protection_status *protection = &info->status.protection;
    problem_names_add(&node->vms, info->config.name);
    if (has_replica(protection)) {
        if (node->replicated_vms.count == 0 ||
            protection->replica_unix_ms < node->oldest_replica_unix_ms)
            node->oldest_replica_unix_ms = protection->replica_unix_ms;
        problem_names_add(&node->replicated_vms, info->config.name);
    }
    if (waits_for_key(&info->status))
        problem_names_add(&node->locked_vms, info->config.name);
    node->has_backups = node->has_backups || protection->backup_unix_ms != 0;
    pool->vms++;
    if (schedule_covers(info))
        problem_names_add(&pool->to_back_up, info->config.name);
    pool->vms_backed_up += protection->backup_unix_ms != 0;
    if (info->config.protection.copy == PPN_REPLICA_OFF && node->liveness <= PROBLEM_SUSPECT &&
        info->status.state != PPN_VM_DAMAGED)
        problem_names_add(&pool->without_replica, info->config.name);
}

/* Whether the advice of a note has a step that the row does not offer. */
static bool adds_step(enum problem_row row, const struct ppn_packed_advice *advice)
{
    enum ppn_action action = ppn_advice_unpack(advice).next.action;
    const struct problem_type *type = problem_type(row);
    return action != PPN_ACTION_NONE && action != type->next && action != type->other;
}

/* A step about disk space comes first. If it names no machine, it applies to the VM's machine. */
static struct ppn_advice unpack_advice(const struct evaluation *t,
                                       const struct ppn_packed_advice *packed)
{
    struct ppn_advice advice = ppn_advice_unpack(packed);
    const char *node = ppn_space_advice_node(&advice);

    if (node == NULL)
        return advice;

    struct ppn_step space = PPN_STEP(SHOW_SPACE, node[0] != '\0' ? node : t->node->subject.name);
    if (advice.next.action != PPN_ACTION_SHOW_SPACE)
        advice.other = advice.next;
    advice.next = space;
    return advice;
}

/* For the rows whose values are a note, an age and a time. A time of 0 means never. The note's step
 * fills the first slot that the row leaves free. */
static struct problem *add_noted(const struct evaluation *t, enum problem_row row, const char *note,
                                 const struct ppn_packed_advice *advice, int64_t unix_ms)
{
    const char *age = unix_ms > 0 ? PROBLEM_SPAN(t->pool->now_unix_ms - unix_ms) : NULL;
    struct problem *problem = PROBLEM_ADD_ROW(t->list, row, &t->subject, note, age,
                                              unix_ms > 0 ? PROBLEM_NUMBER(unix_ms) : NULL);
    struct ppn_advice noted = unpack_advice(t, advice);
    problem->advice.cause = noted.cause;
    problem->implied = noted.cause == PPN_CAUSE_DISK_CORRUPT && t->status->damage.metadata;
    if (problem->advice.next.action == PPN_ACTION_NONE)
        problem->advice.next = noted.next;
    else if (problem->advice.other.action == PPN_ACTION_NONE && adds_step(row, advice))
        problem->advice.other = noted.next;
    return problem;
}

static enum problem_row row_of_state(const struct ppn_vm_status *status, enum ppn_cause cause)
{
    if (waits_for_key(status))
        return PROBLEM_VM_LOCKED;
    if (cause == PPN_CAUSE_FROZEN)
        return PROBLEM_VM_FROZEN;
    switch (status->state) {
    case PPN_VM_FAILED:
        return PROBLEM_VM_FAILED;
    case PPN_VM_DAMAGED:
        return PROBLEM_VM_DAMAGED;
    case PPN_VM_PAUSED:
        return PROBLEM_VM_PAUSED;
    case PPN_VM_WAITING:
        return PROBLEM_VM_WAITING;
    case PPN_VM_LOST:
        return PROBLEM_VM_LOST;
    case PPN_VM_UNKNOWN:
        return PROBLEM_VM_UNKNOWN;
    case PPN_VM_RUNNING:
        /* A status repeats the guest's problem as its reason, also one from 0.6.0. */
        return status->reason[0] != '\0' && status->problem == PPN_PROBLEM_NONE ? PROBLEM_VM_NOTE
                                                                                : PROBLEM_NONE;
    case PPN_VM_PREPARED:
    case PPN_VM_STARTING:
    case PPN_VM_STOPPING:
    case PPN_VM_STOPPED:
    case PPN_VM_TRASHED:
        break;
    }
    return PROBLEM_NONE;
}

/* `release` is the step that would free the addresses, if the VM's machine knows one. */
static void evaluate_addresses(const struct evaluation *t, struct ppn_step release)
{
    const char *node = t->node->subject.name, *reason = t->status->reason;
    bool removes = release.action == PPN_ACTION_REMOVE;
    if (!removes && release.action != PPN_ACTION_DELETE_FROM_TRASH) {
        PROBLEM_ADD(t->list, ADDRESS_LOST, &t->subject, node, reason);
        return;
    }

    enum problem_row row = removes ? PROBLEM_ADDRESS_TAKEN : PROBLEM_ADDRESS_IN_TRASH;
    struct problem *problem = PROBLEM_ADD_ROW(t->list, row, &t->subject, node, reason);
    problem->advice.next = release;

    /* The step has the other VM's ID if both VMs have the same name. */
    struct ppn_request_id other;
    char id[PPN_UUID_TEXT];
    ppn_request_id_text(&t->vm->info->id, id);
    if (removes && ppn_request_id_parse(release.arguments[0], &other) == PPN_OK)
        problem->advice.other = PPN_STEP(CLONE, id);
}

static void evaluate_state(const struct evaluation *t)
{
    const char *node = t->node->subject.name;
    struct ppn_advice advice = ppn_advice_unpack(&t->status->reason_advice);
    enum problem_row row = row_of_state(t->status, advice.cause);
    if (t->status->problem != PPN_PROBLEM_NONE) {
        char text[PPN_REASON_MAX + 1];
        struct ppn_advice own = ppn_vm_problem_text(t->status->problem, t->subject.name, text);
        struct problem *problem = PROBLEM_ADD(t->list, VM_GUEST, &t->subject, node, text);
        if (own.next.action != PPN_ACTION_LOGS)
            problem->advice.other = own.next;
    }
    if (advice.cause == PPN_CAUSE_ADDRESS_TAKEN) {
        evaluate_addresses(t, advice.next);
        row = row == PROBLEM_VM_NOTE ? PROBLEM_NONE : row;
    }
    if (row == PROBLEM_NONE)
        return;
    if (advice.cause == PPN_CAUSE_PAUSED_DISK_FULL && t->pool->machines > 1)
        row = PROBLEM_VM_PAUSED_FULL;
    if (advice.cause == PPN_CAUSE_PAUSED_MEMORY)
        row = PROBLEM_VM_PAUSED_MEMORY;
    struct problem *problem = PROBLEM_ADD_ROW(t->list, row, &t->subject, node, t->status->reason);
    /* These rows have so many possible causes that the reason's own step is the best advice. */
    if (row == PROBLEM_VM_LOCKED || row == PROBLEM_VM_WAITING || row == PROBLEM_VM_NOTE)
        problem_advise(problem, &advice);
    problem->implied = (row == PROBLEM_VM_LOCKED && t->node->away) ||
                       advice.cause == PPN_CAUSE_DISK_CORRUPT ||
                       ((row == PROBLEM_VM_FROZEN || advice.cause == PPN_CAUSE_UNCONFIRMED) &&
                        t->status->protection.sync_state == PPN_SYNC_WAITING);
}

static void evaluate_corruption(const struct evaluation *t)
{
    const struct ppn_protection_status *protection = &t->status->protection;
    const char *node = t->node->subject.name;
    if (!t->status->damage.metadata)
        return;

    struct problem *problem;
    if (has_replica(protection))
        problem = PROBLEM_ADD(t->list, DISK_CORRUPT_WITH_REPLICA, &t->subject, node,
                              protection->replica_node);
    else if (protection->backup_unix_ms != 0)
        problem = PROBLEM_ADD(t->list, DISK_CORRUPT_WITH_BACKUP, &t->subject, node);
    else
        problem = PROBLEM_ADD(t->list, DISK_CORRUPT, &t->subject, node);
    /* higher than the levels in evaluate_damage.c, so the alert is sent again */
    problem->level = 3;
}

static void evaluate_app(struct evaluation *t)
{
    const struct ppn_vm_status *status = t->status;
    bool runs = status->state == PPN_VM_RUNNING;
    bool stuck = status->state == PPN_VM_PAUSED || status->state == PPN_VM_FAILED ||
                 (status->state == PPN_VM_WAITING && !status->locked);
    if (t->vm->info->config.demand.app.name[0] == '\0' || status->state == PPN_VM_STOPPED ||
        status->health == PPN_HEALTH_OK)
        return;
    /* Any task may keep the VM off, and an update also stops the app in a running one. */
    if (runs ? status->health != PPN_HEALTH_FAILED || strcmp(status->task, "update") == 0
             : !stuck || status->task[0] != '\0')
        t->unknown |= PROBLEM_UNKNOWN(APP);
    else
        PROBLEM_ADD_ROW(t->list, runs ? PROBLEM_APP_DOWN : PROBLEM_APP_STUCK, &t->subject,
                        t->node->subject.name, status->reason)
            ->implied = !runs;
}

static void evaluate_update(const struct evaluation *t)
{
    const struct ppn_last_update *last = &t->status->last_update;
    if (last->result != PPN_UPDATE_REVERTED && last->result != PPN_UPDATE_FAILED)
        return;

    struct ppn_advice advice = ppn_advice_unpack(&last->advice);
    enum problem_row row =
        ppn_space_advice_node(&advice) ? PROBLEM_UPDATE_NO_SPACE : PROBLEM_UPDATE_FAILED;
    struct problem *problem = PROBLEM_ADD_ROW(
        t->list, row, &t->subject, last->result == PPN_UPDATE_FAILED ? "failed" : "reverted",
        last->note, t->node->subject.name);
    problem->level = last->result;
    problem->implied = strcmp(t->status->task, "update") == 0; /* the next update is in progress */
}

/* Reports one problem for each VM, about the first device that its guest is missing. */
static void evaluate_usb(struct evaluation *t)
{
    static const enum problem_row rows[] = {[PPN_USB_UNPLUGGED] = PROBLEM_USB_UNPLUGGED,
                                            [PPN_USB_ELSEWHERE] = PROBLEM_USB_ELSEWHERE,
                                            [PPN_USB_NEEDS_RESTART] = PROBLEM_USB_NEEDS_RESTART};
    for (uint32_t slot = 0; slot < PPN_USB_DEVICES_MAX; slot++) {
        struct ppn_usb_device device = ppn_usb_unpack(&t->vm->info->config.usb[slot]);
        enum ppn_usb_state state = t->status->usb[slot];
        if (device.id[0] == '\0' || state == PPN_USB_ATTACHED)
            continue;
        if (state == PPN_USB_WAITING) {
            t->unknown |= PROBLEM_UNKNOWN(USB); /* this is known only once the guest is running */
            continue;
        }
        const char *word = ppn_usb_state_words[state];
        if (state == PPN_USB_FAILED)
            PROBLEM_ADD(t->list, USB_FAILED, &t->subject, device.name, device.node, word,
                        t->status->usb_note);
        else
            PROBLEM_ADD_ROW(t->list, rows[state], &t->subject, device.name, device.node, word);
        return;
    }
}

/* `advised` is the row of the same problem that uses the note's steps, instead of pointing to the
 * VM's details. */
static struct problem *add_replica_problem(const struct evaluation *t, enum problem_row row,
                                           enum problem_row advised, int64_t unix_ms)
{
    const struct ppn_protection_status *status = &t->status->protection;
    struct ppn_advice noted = unpack_advice(t, &status->replica_advice);
    const char *cause = status->replica_note[0] != '\0' ? status->replica_note
                                                        : ppn_replica_delay_text(noted.cause);
    if (!adds_step(row, &status->replica_advice))
        return add_noted(t, row, cause, &status->replica_advice, unix_ms);

    struct problem *problem = add_noted(t, advised, cause, &status->replica_advice, unix_ms);
    problem->advice = noted;
    return problem;
}

static void evaluate_replica(struct evaluation *t)
{
    const struct ppn_protection_status *status = &t->status->protection;
    enum ppn_replica_state state = status->replica_state;
    bool has_note = status->replica_note[0] != '\0';
    if (t->vm->info->config.protection.copy == PPN_REPLICA_OFF || state == PPN_REPLICA_CURRENT)
        return;
    if (state == PPN_REPLICA_FIRST && !has_note) {
        t->unknown |= PROBLEM_UNKNOWN(REPLICA);
    } else if (state == PPN_REPLICA_BEHIND) {
        struct problem *problem = add_replica_problem(
            t, PROBLEM_REPLICA_OLD, PROBLEM_REPLICA_OLD_ADVISED, status->replica_unix_ms);
        problem->level = ALERT_REPLICA_OLD;
        problem->implied |= t->status->oversized_bytes > 0;
    } else if (state == PPN_REPLICA_DAMAGED) {
        add_replica_problem(t, PROBLEM_REPLICA_DAMAGED, PROBLEM_REPLICA_DAMAGED_ADVISED, 0)->level =
            ALERT_REPLICA_DAMAGED;
    } else {
        struct problem *problem =
            add_replica_problem(t, PROBLEM_REPLICA_MISSING, PROBLEM_REPLICA_MISSING_ADVISED, 0);
        problem->level = ALERT_REPLICA_MISSING;
        /* Without a note, the VM's first replication is about to begin, which what-if already
         * reports. */
        problem->implied = !has_note || t->pool->machines < 2;
    }
}

static void evaluate_sync(struct evaluation *t)
{
    const struct ppn_protection_status *status = &t->status->protection;
    enum ppn_sync_state state = status->sync_state;
    if (state == PPN_SYNC_WAITING) {
        struct problem *problem = PROBLEM_ADD(t->list, SYNC_WAITING, &t->subject,
                                              t->node->subject.name, status->replica_node);
        problem->level = ALERT_SYNC_WAITING;
    } else if (ppn_sync_degraded(status)) {
        const char *cause = ppn_sync_cause_text(status->sync_cause);
        if (cause[0] == '\0')
            cause = state == PPN_SYNC_PAUSED ? "another task on the VM is taking a long time"
                                             : "it is taking a long time to catch up";
        struct problem *problem =
            PROBLEM_ADD(t->list, SYNC_DEGRADED, &t->subject, status->replica_node, cause,
                        ppn_sync_cause_fix(status->sync_cause));
        problem->advice.cause = status->sync_cause;
        if (status->sync_cause == PPN_CAUSE_SYNC_NO_SPACE)
            problem->advice.next = PPN_STEP(SHOW_SPACE, status->replica_node);
        problem->implied = !has_replica(status) && status->replica_note[0] != '\0';
    } else if (t->vm->info->config.protection.sync && state != PPN_SYNC_IN_STEP &&
               state != PPN_SYNC_IDLE) {
        /* the alert is over only once the replica is in sync */
        t->unknown |= PROBLEM_UNKNOWN(SYNC);
    }
}

static void evaluate_backups(const struct evaluation *t)
{
    const struct ppn_protection_status *status = &t->status->protection;
    const struct problem_report *retention = &t->vm->retention.report;
    enum problem_row backup = PROBLEM_BACKUP_FAILED, proof = PROBLEM_PROOF_FAILED;
    if (adds_step(backup, &status->backup_advice))
        backup = PROBLEM_BACKUP_FAILED_ADVISED;
    if (adds_step(proof, &status->restore_test_advice))
        proof = PROBLEM_PROOF_FAILED_ADVISED;
    if (status->backup_note[0] != '\0')
        add_noted(t, backup, status->backup_note, &status->backup_advice, status->backup_unix_ms);
    if (status->restore_test_note[0] != '\0')
        add_noted(t, proof, status->restore_test_note, &status->restore_test_advice,
                  status->restore_test_unix_ms);
    if (retention->cause == NULL)
        return;
    struct problem *problem =
        PROBLEM_ADD(t->list, RETENTION_OF_VM, &t->subject, retention->cause, retention->fix);
    problem->level = (uint64_t)t->vm->retention.asked_unix_ms;
    problem_advise(problem, &retention->advice);
}

static void evaluate_restart(const struct evaluation *t)
{
    const struct ppn_ownership_record *owner = t->vm->owner;
    if (owner == NULL ||
        (owner->kind != PPN_OWNERSHIP_FAILOVER && owner->kind != PPN_OWNERSHIP_TAKEOVER) ||
        owner->granted_unix_ms < t->pool->now_unix_ms - (int64_t)ALERT_EVENT_S * 1000)
        return;
    enum problem_row row =
        t->vm->info->config.protection.sync ? PROBLEM_VM_RESTARTED_SYNC : PROBLEM_VM_RESTARTED;
    if (t->status->protection.taken_in_step)
        row = PROBLEM_VM_RESTARTED_IN_SYNC;
    PROBLEM_ADD_ROW(t->list, row, &t->subject, t->node->subject.name,
                    owner->kind == PPN_OWNERSHIP_TAKEOVER ? "someone requested a failover"
                                                          : "its machine stopped responding",
                    t->status->protection.taken_in_step ? "1" : NULL)
        ->level = owner->epoch;
}

/* Only an upgrade protects the VMs of such a machine again, and version-too-old says so. */
static void imply_if_too_old(const struct evaluation *t, uint32_t first)
{
    for (uint32_t i = first; i < t->list->count; i++)
        t->list->items[i].implied |= ppn_is_too_old(t->node->profile);
}

void problem_evaluate_vm(struct problem_list *list, struct problem_pool *pool,
                         struct problem_node *node, const struct problem_vm *vm)
{
    const struct ppn_vm_info *info = vm->info;
    const struct ppn_protection_status *protection = &info->status.protection;
    struct evaluation t = {list,
                           pool,
                           node,
                           vm,
                           &info->status,
                           problem_subject(&info->id, sizeof(info->id), info->config.name),
                           vm->current && pool->operates ? 0 : PROBLEM_ALL_UNKNOWN};
    uint32_t first = list->count;
    count_vm(pool, node, info);
    if (node->liveness >= PROBLEM_DOWN) {
        /* A machine that is asking for the key of its disk has newer data than the replica. */
        bool replicated = has_replica(protection) && node->disk_key.words == NULL;
        if (!replicated && node->successor != NULL)
            PROBLEM_ADD(list, VM_LOST_ON_REPLACED, &t.subject, node->subject.name, node->successor)
                ->implied = true;
        else
            PROBLEM_ADD_ROW(list, replicated ? PROBLEM_VM_LOST_WITH_REPLICA : PROBLEM_VM_LOST,
                            &t.subject, node->subject.name,
                            replicated ? protection->replica_node : info->status.reason)
                ->implied = true;
    } else {
        evaluate_state(&t);
        evaluate_restart(&t);
    }
    /* A partial list does not have the fields for apps and replicas. */
    if (info->partial) {
        t.unknown |= PROBLEM_UNKNOWN(APP) | PROBLEM_UNKNOWN(UPDATE) | PROBLEM_UNKNOWN(REPLICA) |
                     PROBLEM_UNKNOWN(USB) | PROBLEM_UNKNOWN(GUEST_DISK) | PROBLEM_UNKNOWN(DAMAGE) |
                     PROBLEM_UNKNOWN(APP_PROBLEM) | PROBLEM_UNKNOWN(LAN) | PROBLEM_UNKNOWN(SYNC) |
                     PROBLEM_UNKNOWN(MOVE);
    } else if (node->liveness < PROBLEM_DOWN) {
        evaluate_corruption(&t);
        problem_evaluate_damage(list, &t.subject, node->subject.name, t.status);
        evaluate_app(&t);
        evaluate_update(&t);
        evaluate_usb(&t);
        if (info->status.damage.read_error && !info->status.damage.metadata)
            PROBLEM_ADD_ROW(list, PROBLEM_READ_ERROR, &t.subject, node->subject.name);
        uint32_t first_of_replica = list->count;
        evaluate_replica(&t);
        evaluate_sync(&t);
        imply_if_too_old(&t, first_of_replica);
        problem_report_vm_retries(list, &t.subject, node->subject.name, t.status);
        t.unknown |= problem_evaluate_guest(list, &t.subject, node, vm);
    }
    uint32_t first_of_backups = list->count;
    evaluate_backups(&t);
    imply_if_too_old(&t, first_of_backups);
    for (uint32_t i = first; i < list->count; i++)
        ppn_move_adapt(&info->config, &list->items[i].advice);
    if (!pool->trusted)
        t.unknown |=
            PROBLEM_UNKNOWN(BACKUP) | PROBLEM_UNKNOWN(RESTORE_TEST) | PROBLEM_UNKNOWN(RETENTION);
    problem_note_evaluated(list, &t.subject, t.unknown);
}

void problem_evaluate_trashed(struct problem_list *list, const struct problem_node *node,
                              const struct ppn_vm_info *info)
{
    struct problem_subject subject =
        problem_subject(&info->id, sizeof(info->id), info->config.name);
    if (ppn_advice_unpack(&info->status.reason_advice).cause == PPN_CAUSE_REAPPEARED)
        PROBLEM_ADD(list, VM_REAPPEARED, &subject, node->subject.name);
    else if (info->status.protection.divergence == PPN_DIVERGENCE_CONFIRMED)
        PROBLEM_ADD(list, VM_DIVERGED, &subject, node->subject.name)->level =
            ppn_vm_epoch(&info->ownership);
}

static int name_order(const void *left, const void *right)
{
    const struct problem_vm_name *a = left, *b = right;
    int order = strcmp(a->name, b->name);
    return order != 0 ? order : strcmp(a->node, b->node);
}

/* Two machines that cannot reach each other may assign the same name. */
void problem_evaluate_vm_names(struct problem_list *list, struct problem_vm_name *vms,
                               uint32_t count)
{
    if (count > 1)
        qsort(vms, count, sizeof(*vms), name_order);
    for (uint32_t i = 1; i < count; i++) {
        const struct problem_vm_name *a = &vms[i - 1], *b = &vms[i];
        char ids[2][PPN_UUID_TEXT];
        if (strcmp(a->name, b->name) != 0)
            continue;
        struct problem_subject subject = problem_subject(&a->id, sizeof(a->id), a->name);
        ppn_request_id_text(&a->id, ids[0]);
        ppn_request_id_text(&b->id, ids[1]);
        if (ppn_request_id_equal(&a->id, &b->id))
            PROBLEM_ADD(list, VM_TWICE, &subject, a->node, b->node);
        else
            PROBLEM_ADD(list, VM_NAME, &subject, ids[0], a->node, ids[1], b->node);
    }
}

void problem_judge_internal_domain(struct problem_list *list,
                                   const struct problem_internal_domain *domain)
{
    const struct problem_subject *vm = &domain->vm;
    if (domain->renewal != NULL)
        PROBLEM_ADD(list, INTERNAL_RENEWAL, vm, domain->name, domain->renewal);
    if (domain->wrong_public)
        PROBLEM_ADD(list, INTERNAL_ADDRESS, vm, domain->name, domain->node, domain->public_address);
    if (domain->wrong_caa)
        PROBLEM_ADD(list, INTERNAL_CAA, vm, domain->name, domain->node, domain->caa);
    if (domain->wrong_office)
        PROBLEM_ADD(list, INTERNAL_OFFICE, vm, domain->name, domain->office_address);
}

void problem_judge_port(struct problem_list *list, const struct problem_port *port)
{
    char number[sizeof("65535/udp")], mapping[sizeof("65535:65535/udp")];
    const char *udp = port->udp ? "/udp" : "";
    if (port->withheld_by != NULL) {
        if (problem_find(list, "unknown-router", port->vm.name) == NULL)
            PROBLEM_ADD(list, ROUTER_CLOSES_VM, &port->vm, port->withheld_by);
        return;
    }
    if (port->domain[0] != '\0') {
        PROBLEM_ADD_ROW(list, port->has_node ? PROBLEM_DOMAIN_SILENT : PROBLEM_DOMAIN_UNANSWERED,
                        &port->vm, port->domain, port->cause);
        return;
    }
    (void)snprintf(number, sizeof(number), "%u%s", port->port, udp);
    (void)snprintf(mapping, sizeof(mapping), "%u:%u%s", port->port, port->vm_port, udp);
    enum problem_row row =
        port->lan_only ? PROBLEM_PORT_UNANSWERED : PROBLEM_PUBLIC_PORT_UNANSWERED;
    PROBLEM_ADD_ROW(list, port->has_node ? PROBLEM_PORT_SILENT : row, &port->vm, number,
                    port->cause, mapping);
}
