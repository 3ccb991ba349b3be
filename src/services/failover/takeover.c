// SPDX-License-Identifier: ISC
#include "services/failover/takeover.h"

#include <stdlib.h>
#include <string.h>

#include "lib/base/advice_json.h"
#include "lib/base/retry.h"
#include "lib/model/arch.h"
#include "lib/os/os_clock.h"
#include "lib/os/os_random.h"
#include "node/api/sealed.h"
#include "node/keys/keys.h"
#include "node/pool/owners.h"
#include "node/vms/directory.h"
#include "node/vms/listed_ports.h"
#include "node/vms/own_vms.h"
#include "node/vms/ownership.h"
#include "node/vms/publication.h"
#include "node/vms/rented_offline.h"
#include "pool/admission/admission.h"
#include "services/failover/divergence.h"
#include "services/failover/leases.h"
#include "services/failover/orphan_survey.h"
#include "services/failover/takeover_fence.h"
#include "services/failover/takeover_key.h"
#include "services/failover/takeover_life.h"
#include "services/failover/takeover_offer.h"
#include "services/failover/takeover_order.h"
#include "services/failover/takeover_ports.h"
#include "services/failover/takeover_priority.h"
#include "services/failover/takeover_turns.h"
#include "services/failover/takeover_verdict.h"
#include "services/move/move_space.h"
#include "vm/arrival/vm_arrival.h"
#include "vm/arrival/vm_verify.h"
#include "vm/replica/vm_replica.h"

enum {
    AGAIN_MS = 1000,
    POLL_MS = 100,
    /* after this time the task ends, and the VM's status says what it is waiting for */
    LAUNCH_TIMEOUT_S = 20,
    KEY_TIMEOUT_S = 5,
    RIVAL_TIMEOUT_S = 20, /* how long a VM waits for those of a higher priority to start */
    STUCK_S = 30,         /* a step that is retried for this long is reported as a problem */
    FENCE_TIMEOUT_S = 90,
    WITNESS_TIMEOUT_S = LEASE_CHECK_S + 2
};

enum step { CHECK, OWN, PROMOTE, START, STEPS };

static const struct ppn_failure no_memory = {.code = PPN_ERROR_NO_MEMORY, .text = "out of memory"};

/* A caller of node_takeover_start that waits for the ownership record. */
struct caller {
    struct node_takeovers *takeovers;
    struct caller *next;
    struct ppn_request_id vm;
    node_takeover_fn *done;
    void *context;
};

struct node_takeovers {
    const struct node_flows *flows;
    struct caller *callers;
    struct node_fence *fences;
    struct node_takeover_turns turns;
    json_t *replay_failures; /* the error texts, keyed by the replica's point */
    struct node_divergence divergence;
    struct node_orphan_survey orphans;
};

struct takeover {
    struct node_takeovers *takeovers;
    const struct node_flows *flows;
    struct node_task *task;
    struct node_takeover_order order;
    struct node_life_probe *probe;
    struct node_fence_request fence;
    struct node_takeover_turn turn;
    struct node_move_space space;
    struct ppn_instant accepted_at;
    struct ppn_instant checked_at; /* by CLOCK_BOOTTIME */
    struct node_takeover_verdict verdict;
    struct ppn_streak failures; /* the failures since the record was written */
    struct ppn_failure failure; /* the last failure */
    bool reserved, accepting, without_log;
};

static const struct ppn_request_id *vm_of(const struct takeover *takeover)
{
    return &takeover->order.grant.record.vm;
}

static bool by_person(const struct node_takeover_order *order)
{
    return order->grant.record.kind == PPN_OWNERSHIP_TAKEOVER;
}

static bool is_rented(const struct node_pool *pool)
{
    return (node_rights(pool) & PPN_RIGHT_RENTED) != 0;
}

static struct vm_replica *replica_of(const struct takeover *takeover)
{
    return vm_replica_find(node_replicas_store(takeover->flows->replicas), vm_of(takeover));
}

/* Returns false if the takeover must wait; `run` is called when its turn has come. */
static bool take_turn(struct takeover *takeover, void (*run)(void *work))
{
    struct node_replica replica;
    struct ppn_claim claim = {.id = *vm_of(takeover)};
    if (node_replicas_find(takeover->flows->replicas, vm_of(takeover), &replica) &&
        replica.record != NULL)
        claim = node_takeover_claim(&replica);

    return node_takeover_turn_take(&takeover->takeovers->turns, &takeover->turn, takeover->task,
                                   claim, run);
}

static void end_turn(struct takeover *takeover)
{
    node_takeover_turn_end(&takeover->takeovers->turns, &takeover->turn);
}

static void run_with_space(struct takeover *takeover, vm_done_fn *run)
{
    if (!node_move_space_for_failover(&takeover->space, run, takeover))
        run(takeover, NULL);
}

static void tell_caller(struct node_takeovers *takeovers, const struct ppn_request_id *vm,
                        const struct ppn_failure *failure)
{
    struct caller **at = &takeovers->callers;
    while (*at != NULL && !ppn_request_id_equal(&(*at)->vm, vm))
        at = &(*at)->next;
    struct caller *caller = *at;
    if (caller == NULL)
        return;
    *at = caller->next;
    if (!takeovers->flows->pool->stopping)
        caller->done(caller->context, &caller->vm, failure);
    free(caller);
}

static void close_takeover(void *work)
{
    struct takeover *takeover = work;
    struct vm_replica *replica = replica_of(takeover);
    struct vm_arrival *arrival = vm_arrival_find(takeover->flows->host, vm_of(takeover));
    if (replica != NULL)
        vm_replica_detach(replica, takeover);
    if (arrival != NULL && takeover->accepting)
        vm_arrival_detach(arrival);
    if (takeover->reserved)
        node_replicas_release(takeover->flows->replicas, vm_of(takeover));
    node_leases_pin(takeover->flows->leases, vm_of(takeover), false);
    node_ownership_forget(takeover->flows->ownership, takeover);
    node_life_probe_cancel(takeover->probe);
    node_fence_cancel(&takeover->fence);
    vm_script_close(&takeover->space.script);
    node_takeover_turn_close(&takeover->takeovers->turns, &takeover->turn);
}

static void end(const struct takeover *takeover, const struct ppn_failure *failure, json_t *result)
{
    struct node_takeovers *takeovers = takeover->takeovers;
    struct ppn_request_id vm = *node_task_vm(takeover->task);
    struct ppn_failure cause = failure != NULL ? *failure : (struct ppn_failure){0};
    node_task_end(takeover->task, failure != NULL ? &cause : NULL, result);
    tell_caller(takeovers, &vm, failure != NULL ? &cause : NULL);
}

static void fail(void *work, const struct ppn_failure *failure)
{
    end(work, failure, NULL);
}

/* ---- what must hold before the record ---- */

static enum ppn_error find_offer(const struct node_flows *flows, const struct ppn_request_id *vm,
                                 bool start, struct node_takeover_offer *offer,
                                 struct ppn_failure *failure)
{
    const char *self = flows->pool->name;
    if (!node_takeover_offer(flows, vm, offer))
        return ppn_fail(failure, PPN_ERROR_NOT_FOUND, "%s has no replica of this VM", self);
    const char *name = offer->replica.record->config.name;
    if (offer->problem.code != PPN_OK)
        return ppn_fail_with(failure, PPN_ERROR_REFUSED, offer->problem.advice,
                             "%s cannot take %s: %s", self, name, offer->problem.text);
    if (start && offer->start_refusal.code != PPN_OK)
        return ppn_fail_with(failure, PPN_ERROR_REFUSED, offer->start_refusal.advice,
                             "%s cannot start %s: %s. Free up resources there, or add --stopped",
                             offer->onward[0] != '\0' ? offer->onward : self, name,
                             offer->start_refusal.text);
    return PPN_OK;
}

static enum ppn_error check_order(const struct node_flows *flows,
                                  const struct node_takeover_order *order,
                                  struct node_takeover_offer *offer, struct ppn_failure *failure)
{
    const struct node_pool *pool = flows->pool;
    const struct ppn_ownership_record *record = &order->grant.record;
    char scratch[PPN_FINGERPRINT_TEXT];
    enum ppn_error error = find_offer(flows, &record->vm, order->start, offer, failure);
    if (error != PPN_OK)
        return error;
    const struct ppn_vm_config *config = &offer->replica.record->config;
    if (!node_member_was(pool, &order->dead, &offer->owner) ||
        record->epoch <= offer->replica.epoch)
        return ppn_fail_with(failure, PPN_ERROR_CONFLICT, PPN_NEXT(LIST_VMS),
                             "%s has %s now; see {next}",
                             node_member_name(pool, &offer->owner, scratch), config->name);
    const struct ppn_ownership_record *last = node_owner_of(pool, &record->vm);
    if (last != NULL && last->ended_unix_ms != 0 && !order->damaged)
        return ppn_fail(failure, PPN_ERROR_NOT_FOUND, "%s has been removed", config->name);
    error =
        node_ownership_check_takeover(pool, &order->grant, config->name, config->group, failure);
    if (error == PPN_OK)
        error = node_takeover_check_grant(pool, &offer->replica, record, failure);
    struct ppn_vm_info info = node_takeover_info(&offer->replica);
    /* A sealed machine does not rely on another machine's plan. */
    if (error == PPN_OK && node_keys_sealed(flows->keys, NULL) &&
        node_takeover_evaluate_replica(flows, &offer->owner, &info, false) == VM_REPLICA_REFUSED)
        return ppn_fail_with(failure, PPN_ERROR_REFUSED, PPN_NEXT(LIST_BACKUPS),
                             "the replica of %s has a different key from the VM's; see {next}",
                             config->name);
    if (error == PPN_OK)
        error = node_sealed_check_key(flows, &record->vm, config, failure);
    if (error != PPN_OK || !by_person(order) || order->damaged)
        return error;
    return node_life_check(node_life_heard(pool, &order->dead),
                           node_member_name(pool, &order->dead, scratch), pool->name, failure);
}

/* ---- what the takeover has lost ---- */

static void evaluate(struct takeover *takeover)
{
    struct node_replica replica;
    takeover->verdict = (struct node_takeover_verdict){.lease = LEASE_NO_LOG};
    if (node_replicas_find(takeover->flows->replicas, vm_of(takeover), &replica) &&
        replica.record != NULL)
        takeover->verdict = node_takeover_verdict(takeover->flows, &replica, takeover->without_log,
                                                  takeover->checked_at);
}

/* The lease ends when the record is written, so a resumed task must use the verdict that it has
 * stored. */
static void go_with_verdict(const struct takeover *takeover, enum step row)
{
    struct node_task_step step = {.row = row};
    if (!node_task_resumed(takeover->task))
        step.state = node_takeover_verdict_add(node_takeover_order_json(&takeover->order),
                                               &takeover->verdict);
    node_task_step(takeover->task, &step);
}

static void describe(void *context, struct ppn_vm_info *info)
{
    const struct node_flows *flows = ((const struct node_takeovers *)context)->flows;
    if (!info->config.protection.sync || flows->tasks == NULL)
        return;
    const struct ppn_ownership_record *record = node_owner_of(flows->pool, &info->id);
    const struct node_task *task =
        record != NULL ? node_tasks_find(flows->tasks, &record->task) : NULL;
    if (task == NULL)
        return;
    json_auto_t *json = node_task_json(task);
    const json_t *said =
        node_task_finished(task) ? json_object_get(json, "result") : node_task_state(task);
    info->status.protection.taken_in_step = json_is_true(json_object_get(said, "in_step"));
}

/* ---- after the record ---- */

static void continue_takeover(void *context);

static void wait_and_repeat(struct takeover *takeover, const struct ppn_failure *failure)
{
    end_turn(takeover);
    takeover->failure = *failure;
    ppn_streak_fail_at(&takeover->failures, os_now(takeover->flows->pool->loop));

    node_task_advise(takeover->task, failure->advice,
                     "%s is waiting on %s, and will continue automatically: %s.",
                     node_task_subject(takeover->task), takeover->flows->pool->name, failure->text);
    node_task_after(takeover->task, ppn_ms(AGAIN_MS), continue_takeover);
}

static void on_accepted(void *context, const struct ppn_failure *failure)
{
    struct takeover *takeover = context;
    takeover->accepting = false;
    if (failure != NULL) {
        wait_and_repeat(takeover, failure);
        return;
    }
    takeover->failures = (struct ppn_streak){0};
    /* another node may have taken the VM over in the meantime */
    node_own_vms_obey(takeover->flows->own_vms);
    continue_takeover(takeover);
}

static void keep_internal(void *config, const struct ppn_publication *listed,
                          const struct ppn_node_id *)
{
    node_publication_keep_internal(config, listed);
}

/* A failover must not undo a restriction, but the replica may be older than the last change of the
 * firewall or of a domain, or come from a rented machine. A sealed VM whose firewall changes here
 * starts only after its owner has set it again. */
static void keep_restrictions(const struct takeover *takeover, struct ppn_vm_config *config)
{
    const struct node_flows *flows = takeover->flows;
    const struct ppn_node_id *dead = &takeover->order.dead;
    struct ppn_vm_info listed;

    if (node_directory_listed(flows->directory, dead, vm_of(takeover), &listed) &&
        !listed.partial && listed.config.revision > config->revision) {
        /* Nor may the VM return to the network from which its owner has moved it to a VLAN. */
        if (config->demand.lan && listed.config.demand.vlan != 0)
            config->demand.vlan = listed.config.demand.vlan;
        vm_config_restrict(config, &listed.config.demand.firewall);
        node_directory_listed_ports(flows->directory, dead, vm_of(takeover), keep_internal, config);
    }

    if ((admission_rights_last(flows->pool->log, dead) & PPN_RIGHT_RENTED) != 0 &&
        node_offline_required(flows, vm_of(takeover)))
        vm_config_restrict(config, &(struct ppn_firewall){.no_internet = true});
}

static void accept_arrival(struct takeover *takeover, struct vm_arrival *arrival)
{
    struct ppn_vm_ownership ownership = ownership_of_record(&takeover->order.grant.record);
    struct ppn_vm_config config = vm_arrival_record(arrival)->config;
    ownership.assignment = takeover->order.grant.assignment;
    const struct node_pool *pool = takeover->flows->pool;
    keep_restrictions(takeover, &config);
    if (config.demand.encrypted && is_rented(pool)) {
        node_takeover_ports_wait(takeover->flows, &takeover->order.dead, &config, takeover->task);
        memset(config.demand.cds, 0, sizeof(config.demand.cds)); /* see vm_verify.h */
    } else {
        node_takeover_ports(takeover->flows, &takeover->order.dead, &config, takeover->task);
    }
    if (config.demand.sealed)
        memset(config.demand.cds, 0, sizeof(config.demand.cds));
    vm_arrival_amend(arrival, &config, takeover->order.start);
    vm_arrival_pin(arrival, pool->name);
    takeover->accepting = true;
    vm_arrival_accept(arrival, &ownership, on_accepted, takeover);
}

static void on_promoted(void *context, const struct ppn_failure *failure)
{
    struct takeover *takeover = context;
    struct vm_arrival *arrival = vm_arrival_find(takeover->flows->host, vm_of(takeover));
    struct ppn_failure damaged;
    if (failure != NULL && failure->code == PPN_ERROR_CORRUPT) {
        (void)ppn_fail_with(&damaged, failure->code, PPN_NEXT(LIST_BACKUPS),
                            "its replica is damaged: %.200s. See {next}", failure->text);
        fail(takeover, &damaged);
    } else if (failure != NULL) {
        wait_and_repeat(takeover, failure);
    } else if (arrival == NULL) {
        node_task_after(takeover->task, ppn_ms(AGAIN_MS), continue_takeover);
    } else if (node_task_row(takeover->task) == PROMOTE) {
        bool waits =
            vm_arrival_record(arrival)->config.demand.encrypted && is_rented(takeover->flows->pool);
        const char *text = waits ? "Preparing it for its move" : NULL;
        node_task_step(takeover->task, &(struct node_task_step){.row = START, .text = text});
    } else {
        accept_arrival(takeover, arrival);
    }
}

/* If no space could be released, the promotion itself reports the full disk. */
static void promote(void *context, const struct ppn_failure *)
{
    struct takeover *takeover = context;
    struct node_takeover_offer offer;
    struct vm_replica *replica = replica_of(takeover);
    if (replica == NULL || !node_takeover_offer(takeover->flows, vm_of(takeover), &offer)) {
        fail(takeover, PPN_ADVISED(PPN_ERROR_NOT_FOUND, PPN_NEXT(LIST_BACKUPS),
                                   "its replica is gone or unreadable; see {next}"));
        return;
    }
    struct vm_promotion promotion = {
        .kvm = offer.kvm, .isolation = offer.isolation, .balloon = offer.balloon};
    vm_replica_promote(replica, &promotion, on_promoted, takeover);
}

static void wait_for_launch(struct takeover *takeover, const struct ppn_vm_info *info)
{
    const struct node_pool *pool = takeover->flows->pool;
    enum ppn_vm_state state = info->status.state;
    struct vm_replica *replica = replica_of(takeover);
    struct ppn_failure kept;
    const char *note = node_task_state_text(takeover->task, "note");
    end_turn(takeover);
    if (replica != NULL)
        /* if this fails, the replica removes itself later */
        (void)!vm_replica_remove(replica, &kept);
    if (takeover->accepted_at.ns == 0)
        takeover->accepted_at = os_now(pool->loop);
    int64_t timeout_s = info->status.locked ? KEY_TIMEOUT_S : LAUNCH_TIMEOUT_S;
    if (info->config.demand.encrypted && (is_rented(pool) || pool->load.clear_swap))
        timeout_s = 0;
    if (info->config.demand.sealed && !node_keys_sealed(takeover->flows->keys, NULL))
        timeout_s = 0;
    if (!ppn_arch_runs_vms(pool->profile.arch))
        timeout_s = 0;
    if ((state == PPN_VM_WAITING || state == PPN_VM_STARTING) &&
        !ppn_due(ppn_after(takeover->accepted_at, ppn_seconds(timeout_s)), os_now(pool->loop))) {
        node_task_after(takeover->task, ppn_ms(POLL_MS), continue_takeover);
        return;
    }
    json_t *message =
        json_sprintf("%s is %s on %s%s%s%s%s", info->config.name, ppn_vm_state_name(state),
                     pool->name, info->status.reason[0] != '\0' ? ": " : "", info->status.reason,
                     note[0] != '\0' ? ". " : "", note);
    struct ppn_advice advice = ppn_advice_unpack(&info->status.reason_advice);
    json_t *result = json_pack("{s:o, s:s, s:s}", "message", message, "node", pool->name, "state",
                               ppn_vm_state_name(state));
    (void)json_object_set_new(result, "epoch", json_integer((json_int_t)info->ownership.epoch));
    end(takeover, NULL,
        node_takeover_verdict_copy(ppn_advice_add(result, &advice),
                                   node_task_state(takeover->task)));
}

static void yield_to_other_owner(struct takeover *takeover)
{
    struct vm_replica *replica = replica_of(takeover);
    /* The replica shares its disk with the arrival, so nothing is lost. */
    if (replica != NULL && vm_replica_status(replica).promoted)
        vm_arrival_discard(vm_arrival_find(takeover->flows->host, vm_of(takeover)));
    fail(takeover,
         PPN_ADVISED(
             PPN_ERROR_CONFLICT, PPN_NEXT(LIST_VMS),
             "another command has taken over or removed the VM in the meantime; see {next}"));
}

static bool waits_for_rival(const struct takeover *takeover)
{
    return node_task_row(takeover->task) == PROMOTE && takeover->order.start &&
           !takeover->turn.held &&
           !node_task_waited(takeover->task, ppn_seconds(RIVAL_TIMEOUT_S)) &&
           node_takeover_rival_goes_first(takeover->flows, vm_of(takeover),
                                          !by_person(&takeover->order));
}

static void continue_takeover(void *context)
{
    struct takeover *takeover = context;
    const struct ppn_vm_grant *grant = &takeover->order.grant;
    struct ppn_vm_info info;
    if (node_ownership_grant_state(takeover->flows->pool, grant) != NODE_GRANT_RELEASED)
        yield_to_other_owner(takeover);
    else if (vm_host_find(takeover->flows->host, vm_of(takeover), &info) &&
             info.ownership.epoch == grant->record.epoch &&
             info.ownership.standing == PPN_STANDING_HELD)
        wait_for_launch(takeover, &info);
    else if (node_task_row(takeover->task) == OWN)
        go_with_verdict(takeover, PROMOTE);
    else if (waits_for_rival(takeover))
        node_task_after(takeover->task, ppn_ms(POLL_MS), continue_takeover);
    else if (take_turn(takeover, continue_takeover))
        run_with_space(takeover, promote);
}

/* ---- up to the record ---- */

static void on_recorded(void *context, const struct ppn_ownership_record *record,
                        const struct ppn_failure *failure)
{
    struct takeover *takeover = context;
    if (failure != NULL) {
        fail(takeover, failure);
        return;
    }
    tell_caller(takeover->takeovers, &record->vm, NULL);
    continue_takeover(takeover);
}

static void write_record(struct takeover *takeover)
{
    struct node_takeover_offer offer;
    struct ppn_failure failure;
    if (check_order(takeover->flows, &takeover->order, &offer, &failure) != PPN_OK ||
        node_ownership_take(takeover->flows->ownership, &takeover->order.grant, on_recorded,
                            takeover, &failure) != PPN_OK)
        fail(takeover, &failure);
}

static void on_probed(void *context, enum node_life life)
{
    struct takeover *takeover = context;
    const struct node_pool *pool = takeover->flows->pool;
    char scratch[PPN_FINGERPRINT_TEXT];
    struct ppn_failure failure;
    takeover->probe = NULL;
    evaluate(takeover);
    if (node_life_check(life, node_member_name(pool, &takeover->order.dead, scratch), pool->name,
                        &failure) != PPN_OK)
        fail(takeover, &failure);
    else if (takeover->verdict.lease == LEASE_UNCONFIRMED &&
             !node_task_waited(takeover->task, ppn_seconds(WITNESS_TIMEOUT_S)))
        node_task_repeat(takeover->task, ppn_ms(POLL_MS));
    else
        write_record(takeover);
}

/* The guest may have been writing until now, so the witness's earlier answers do not count. */
static void on_fenced(void *context, const struct ppn_failure *failure)
{
    struct takeover *takeover = context;
    if (failure == NULL) {
        takeover->checked_at = os_clock_boottime();
        evaluate(takeover);
        write_record(takeover);
    } else if (failure->code == PPN_ERROR_BUSY &&
               !node_task_waited(takeover->task, ppn_seconds(FENCE_TIMEOUT_S))) {
        node_task_repeat(takeover->task, ppn_ms(AGAIN_MS));
    } else {
        fail(takeover, failure);
    }
}

/* The old machine is probed last, because checking the replica and storing the step take time. */
static void own(void *work)
{
    struct takeover *takeover = work;
    const struct ppn_node_id *self = &takeover->flows->pool->identity.id;

    /* A machine that has lost the VM needs no fence against itself: check_order sees its VMs. */
    if (!by_person(&takeover->order) ||
        (takeover->order.damaged && ppn_node_id_equal(&takeover->order.dead, self))) {
        write_record(takeover);
        return;
    }
    if (takeover->order.damaged) {
        takeover->fence = (struct node_fence_request){.done = on_fenced, .context = takeover};
        if (!node_fence_ask(&takeover->fence, takeover->flows, &takeover->order.dead,
                            vm_of(takeover)))
            fail(takeover, &no_memory);
        return;
    }
    takeover->probe =
        node_life_probe(takeover->flows->pool, &takeover->order.dead, on_probed, takeover);
    if (takeover->probe == NULL)
        fail(takeover, &no_memory);
}

static void on_checked(void *context, const struct ppn_failure *failure)
{
    struct takeover *takeover = context;
    struct ppn_failure damaged;
    end_turn(takeover);
    if (failure == NULL) {
        node_leases_pin(takeover->flows->leases, vm_of(takeover),
                        by_person(&takeover->order) && !takeover->order.damaged);
        takeover->checked_at = os_clock_boottime();
        evaluate(takeover);
        go_with_verdict(takeover, OWN);
        return;
    }
    bool corrupt = failure->code == PPN_ERROR_CORRUPT;
    (void)ppn_fail_with(&damaged, failure->code, corrupt ? PPN_NEXT(LIST_BACKUPS) : PPN_CAUSE(NONE),
                        "the replica of %s cannot be used: %.200s. %s{next}",
                        node_task_subject(takeover->task), failure->text,
                        corrupt ? "See " : "Try again");
    fail(takeover, &damaged);
}

static const char *point_text(const struct vm_replica *replica, char text[static PPN_UUID_TEXT])
{
    struct ppn_request_id point = vm_replica_status(replica).origin.point;
    ppn_request_id_text(&point, text);
    return text;
}

const char *node_takeover_replay_failure(const struct node_takeovers *takeovers,
                                         const struct ppn_request_id *vm)
{
    char point[PPN_UUID_TEXT];
    const struct vm_replica *replica =
        vm_replica_find(node_replicas_store(takeovers->flows->replicas), vm);
    return json_string_value(
        json_object_get(takeovers->replay_failures, point_text(replica, point)));
}

static void fail_replay(struct takeover *takeover, const struct ppn_failure *failure)
{
    json_t *failures = takeover->takeovers->replay_failures;
    char point[PPN_UUID_TEXT];
    if (json_object_size(failures) >= VM_REPLICAS_MAX)
        (void)json_object_clear(failures);
    (void)json_object_set_new(failures, point_text(replica_of(takeover), point),
                              json_string(failure->text));
    fail(takeover, PPN_ADVISED(failure->code, PPN_CAUSE(NONE),
                               "its write log cannot be replayed: %.130s. Fix that, and take it "
                               "over again; a second failure starts it without its last writes",
                               failure->text));
}

static void on_replayed(void *context, const struct ppn_failure *failure)
{
    struct takeover *takeover = context;
    struct vm_replica *replica = replica_of(takeover);
    takeover->without_log = failure != NULL;
    if (replica == NULL)
        fail(takeover, &PPN_FAILURE(PPN_ERROR_NOT_FOUND, "its replica is gone"));
    else if (vm_replica_status(replica).state != VM_REPLICA_GOOD)
        /* The log of such a replica is not replayed. Fail now, because the check might find the
         * replica intact, and the VM would then start without its log. */
        on_checked(takeover, PPN_ADVISED(PPN_ERROR_CORRUPT, PPN_CAUSE(NONE), "%s",
                                         vm_replica_status(replica).problem));
    else if (failure == NULL ||
             (by_person(&takeover->order) &&
              node_takeover_replay_failure(takeover->takeovers, vm_of(takeover)) != NULL))
        vm_replica_check(replica, on_checked, takeover);
    else
        fail_replay(takeover, failure);
}

static void replay(void *context, const struct ppn_failure *)
{
    struct takeover *takeover = context;
    struct vm_replica *replica = replica_of(takeover);
    if (replica != NULL)
        vm_replica_log_replay(replica, on_replayed, takeover);
    else
        fail(takeover, &PPN_FAILURE(PPN_ERROR_NOT_FOUND, "its replica is gone"));
}

static void on_reserved(void *context)
{
    struct takeover *takeover = context;
    if (node_task_row(takeover->task) == CHECK)
        run_with_space(takeover, replay);
    else
        continue_takeover(takeover);
}

static bool reserve_replica(struct takeover *takeover, struct ppn_failure *failure)
{
    takeover->reserved = node_replicas_reserve(takeover->flows->replicas, vm_of(takeover),
                                               on_reserved, takeover, failure) == PPN_OK;
    return takeover->reserved;
}

static void check(void *work)
{
    struct ppn_failure failure;
    if (take_turn(work, check) && !reserve_replica(work, &failure))
        fail(work, &failure);
}

/* ---- the task ---- */

static const struct node_step_row steps[STEPS] = {
    [CHECK] = {"check", "Checking the replica", .run = check},
    [OWN] = {"own", "Notifying the other machines", .run = own, .no_return = true},
    [PROMOTE] = {"promote", "Turning the replica into a VM", .run = continue_takeover,
                 .retry = true},
    [START] = {"start", "Starting it", .run = continue_takeover, .retry = true},
};

/* A resumed task never writes the record. It continues if the record exists, and fails
 * otherwise. */
static void resume(struct takeover *takeover)
{
    const struct node_pool *pool = takeover->flows->pool;
    struct ppn_failure failure;
    if (node_task_row(takeover->task) == CHECK ||
        node_ownership_grant_state(pool, &takeover->order.grant) == NODE_GRANT_OPEN) {
        (void)ppn_fail(&failure, PPN_ERROR_CLOSED,
                       "%s restarted before it had taken over %s, so nothing has changed; run the "
                       "command again",
                       pool->name, node_task_subject(takeover->task));
        fail(takeover, &failure);
    } else if (!reserve_replica(takeover, &failure)) {
        node_task_after(takeover->task, ppn_ms(0),
                        continue_takeover); /* the replica may already have become the VM */
    }
}

static bool open_takeover(void *work, struct node_task *task, void *takeovers)
{
    struct takeover *takeover = work;
    takeover->takeovers = takeovers;
    takeover->flows = takeover->takeovers->flows;
    takeover->task = task;
    node_move_space_init(&takeover->space, takeover->flows->pool);
    if (!node_takeover_order_read(node_task_state(task), &takeover->order))
        fail(takeover, &PPN_FAILURE(PPN_ERROR_CORRUPT, "the stored task is damaged"));
    else if (node_task_resumed(task))
        resume(takeover);
    else
        return true;
    return false;
}

static void cancel_takeover(void *work)
{
    fail(work,
         &PPN_FAILURE(PPN_ERROR_CANCELLED, "the takeover was cancelled; nothing has changed"));
}

static const struct node_task_kind kind = {.name = NODE_TAKEOVER_KIND,
                                           .version = 1,
                                           .steps = steps,
                                           .step_count = STEPS,
                                           .work_size = sizeof(struct takeover),
                                           .open_work = open_takeover,
                                           .on_failure = fail,
                                           .on_cancel = cancel_takeover,
                                           .close_work = close_takeover};

/* ---- beginning ---- */

struct ppn_request_id node_takeover_new_id(void)
{
    uint8_t random[10];
    os_random_bytes(random, sizeof(random));
    return ppn_request_id_make(os_clock_wall().unix_ms, random);
}

enum ppn_error node_takeover_begin(struct node_takeovers *takeovers,
                                   const struct node_takeover_order *order, node_task_fn *done,
                                   void *context, struct ppn_failure *failure)
{
    const struct node_flows *flows = takeovers->flows;
    const struct ppn_ownership_record *record = &order->grant.record;
    struct node_takeover_offer offer;
    enum ppn_error error = node_tasks_check_free(flows->tasks, &record->vm, failure);
    if (error == PPN_OK)
        error = check_order(flows, order, &offer, failure);
    if (error != PPN_OK)
        return error;
    struct node_task_request request = {
        .id = record->task,
        .kind = &kind,
        .vm = record->vm,
        .subject = offer.replica.record->config.name,
        .asker = record->issuer,
        .step = {.row = CHECK, .state = node_takeover_order_json(order)}};
    return node_task_begin(flows->tasks, &request, done, context, failure);
}

static enum ppn_error find_own_offer(const struct node_flows *flows,
                                     const struct ppn_request_id *vm,
                                     struct node_takeover_offer *offer, struct ppn_failure *failure)
{
    if ((node_rights(flows->pool) & (PPN_RIGHT_OPERATE | PPN_RIGHT_RENTED)) != PPN_RIGHT_OPERATE)
        return ppn_fail(failure, PPN_ERROR_UNAUTHORIZED,
                        "%s is rented or does not have the `operate` permission, so it never takes "
                        "over a VM automatically",
                        flows->pool->name);
    enum ppn_error error = find_offer(flows, vm, true, offer, failure);
    if (error == PPN_OK)
        error = node_takeover_check_unattended(flows, offer, failure);
    return error != PPN_OK ? error : node_takeover_check_rivals(flows, offer, failure);
}

enum ppn_error node_takeover_check(const struct node_takeovers *takeovers,
                                   const struct ppn_request_id *vm, struct ppn_failure *failure)
{
    struct node_takeover_offer offer;
    return find_own_offer(takeovers->flows, vm, &offer, failure);
}

static void on_begun(void *context, struct node_task *, const struct ppn_failure *failure)
{
    const struct caller *caller = context;
    if (failure != NULL)
        tell_caller(caller->takeovers, &caller->vm, failure);
}

static enum ppn_error sign_failover(const struct node_flows *flows, const struct ppn_request_id *vm,
                                    uint64_t epoch, struct node_takeover_order *order,
                                    struct ppn_failure *failure)
{
    struct node_takeover_offer offer;
    struct ppn_request_id task = node_takeover_new_id();
    enum ppn_error error = find_own_offer(flows, vm, &offer, failure);
    if (error != PPN_OK)
        return error;
    struct ppn_vm_info info = node_takeover_info(&offer.replica);
    *order = (struct node_takeover_order){.dead = offer.owner, .start = true};
    error = node_takeover_validate(flows, &offer.replica.source, &info, failure);
    if (error == PPN_OK)
        error =
            node_ownership_grant_takeover(flows->pool, &info, PPN_OWNERSHIP_FAILOVER,
                                          &flows->pool->identity.id, &task, &order->grant, failure);
    if (error == PPN_OK && order->grant.record.epoch != epoch + 1)
        return ppn_fail(failure, PPN_ERROR_STALE, "%s now belongs to another machine",
                        info.config.name);
    return error;
}

enum ppn_error node_takeover_start(struct node_takeovers *takeovers,
                                   const struct ppn_request_id *vm, uint64_t epoch,
                                   node_takeover_fn *done, void *context,
                                   struct ppn_failure *failure)
{
    struct node_takeover_order order;
    if (node_tasks_holder(takeovers->flows->tasks, vm) != NULL)
        return ppn_fail(failure, PPN_ERROR_BUSY, "a takeover of this VM is in progress");
    enum ppn_error error = sign_failover(takeovers->flows, vm, epoch, &order, failure);
    struct caller *caller = error == PPN_OK ? malloc(sizeof(*caller)) : NULL;
    if (caller == NULL)
        return error != PPN_OK ? error : ppn_fail(failure, no_memory.code, "%s", no_memory.text);
    *caller = (struct caller){takeovers, takeovers->callers, *vm, done, context};
    error = node_takeover_begin(takeovers, &order, on_begun, caller, failure);
    if (error == PPN_OK)
        takeovers->callers = caller;
    else
        free(caller);
    return error;
}

enum ppn_error node_takeover_fence(struct node_takeovers *takeovers,
                                   const struct ppn_request_id *vm, struct ppn_failure *failure)
{
    return node_fence_set(&takeovers->fences, takeovers->flows, vm, failure);
}

struct node_takeovers *node_takeovers_open(const struct node_flows *flows)
{
    struct node_takeovers *takeovers = calloc(1, sizeof(*takeovers));
    if (takeovers == NULL)
        return NULL;
    takeovers->flows = flows;
    TAILQ_INIT(&takeovers->turns);
    takeovers->replay_failures = json_object();
    node_divergence_open(&takeovers->divergence, flows);
    node_orphan_survey_open(&takeovers->orphans, flows);
    node_own_vms_add_describer(flows->own_vms, describe, takeovers);
    node_tasks_register(flows->tasks, &kind, takeovers);
    return takeovers;
}

void node_takeovers_touch(struct node_takeovers *takeovers)
{
    if (takeovers == NULL)
        return;
    node_divergence_touch(&takeovers->divergence);
    node_orphan_survey_touch(&takeovers->orphans, false);
}

void node_takeovers_revoked(struct node_takeovers *takeovers)
{
    if (takeovers != NULL)
        node_orphan_survey_touch(&takeovers->orphans, true);
}

const struct node_orphan_survey *node_takeovers_survey(const struct node_takeovers *takeovers)
{
    return &takeovers->orphans;
}

void node_takeovers_close(struct node_takeovers *takeovers)
{
    if (takeovers == NULL)
        return;
    node_own_vms_remove_describer(takeovers->flows->own_vms, takeovers);
    node_divergence_close(&takeovers->divergence);
    node_orphan_survey_close(&takeovers->orphans);
    json_decref(takeovers->replay_failures);
    node_fences_close(&takeovers->fences);
    while (takeovers->callers != NULL) {
        struct caller *caller = takeovers->callers;
        takeovers->callers = caller->next;
        free(caller);
    }
    free(takeovers);
}

const struct ppn_failure *node_takeover_stuck(const struct node_task *task)
{
    const struct takeover *takeover =
        node_task_kind_of(task) == &kind ? node_task_work(task) : NULL;
    return takeover != NULL && ppn_streak_exceeds(&takeover->failures, ppn_seconds(STUCK_S))
               ? &takeover->failure
               : NULL;
}
