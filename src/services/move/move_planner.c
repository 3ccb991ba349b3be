// SPDX-License-Identifier: ISC
#include "services/move/move_planner.h"

#include <sodium.h>

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/step.h"
#include "lib/model/space.h"
#include "node/images/vm_files.h"
#include "node/reach/movable.h"
#include "node/vms/directory.h"
#include "node/vms/ownership.h"
#include "placement/placement.h"
#include "services/move/move_fit.h"
#include "services/move/move_key.h"
#include "services/move/move_out.h"
#include "services/move/move_replica.h"
#include "services/move/move_space.h"
#include "services/move/move_state.h"
#include "services/replica/replicas.h"
#include "vm/host/damage/vm_check.h"
#include "vm/host/state/vm_file.h"
#include "vm/host/state/vm_keys.h"
#include "vm/migrate/vm_listen.h"

enum {
    QUESTIONS_MAX = 2 * PPN_VMS_MAX,
    QUESTIONS_OF_MEMBER_MAX = 4, /* for members without `operate`, since a probe starts a QEMU */
    PROBE_TIMEOUT_S = 30,
    KEY_REFUSAL_S = 2
};

_Static_assert(NODE_MOVE_KEY_S + 0 < PROBE_TIMEOUT_S, "a target can report why it has no key");

_Static_assert(VM_MACHINE_BYTES_MAX + 0 <= WIRE_MOVE_MACHINE_MAX, "a machine fits a message");
_Static_assert(VM_FILE_MAX + 0 <= WIRE_MOVE_RECORD_MAX, "a record fits a message");

_Static_assert(NODE_REACH_NOTES_MAX + 0 <= MOVE_NOTES_MAX &&
                   NODE_REACH_NOTE_TEXT <= MOVE_NOTE_MAX + 1,
               "a plan has every note");

struct node_move_question {
    struct node_move_planner *planner;
    const struct node_flows *flows;
    LIST_ENTRY(node_move_question) link;
    struct ppn_node_id asker;
    struct wire_move asked; /* its slices are valid only during node_move_planner_ask */
    struct wire_move answer;
    node_move_answer_fn *done;
    void *context;

    struct vm_compat_check *fitting;
    struct node_move_wait key;
    bool asks_live;

    struct node_vm vm;
    struct vm_record record;
    char *text; /* the record as text, without the login secret */
    struct wire_move_vm offered;
    struct vm_departure *departure;
    struct vm_machine machine;
    bool runs, paused, chosen, chosen_rented, on_replica;
    char not_live[MOVE_TEXT_MAX + 1]; /* why no target could take the VM live, or "" */
    struct node_move_candidate candidates[NODE_MOVE_CANDIDATES_MAX];
    uint32_t candidate_count, tried;
    struct node_reach_notes notes; /* notes about the candidate that is being asked */
    struct ppn_failure refusal;    /* why the best candidate refused */
    struct node_move_call call;
};

static void finish(struct node_move_question *question, const struct ppn_failure *failure)
{
    LIST_REMOVE(question, link);
    vm_compat_check_cancel(question->fitting);
    (void)node_move_wait_cancel(&question->key);
    vm_departure_close(question->departure);
    node_move_call_cancel(&question->call);
    question->done(question->context, failure == NULL ? &question->answer : NULL, failure);
    free(question->text);
    free(question);
}

/* ---- at a target ---- */

static void on_fitted(void *context, const struct ppn_failure *failure)
{
    struct node_move_question *question = context;
    struct move_plan *plan = &question->answer.plan;
    question->fitting = NULL;
    plan->way = failure == NULL ? MOVE_WAY_LIVE : MOVE_WAY_RESTART;
    (void)ppn_text_copy(plan->why, sizeof(plan->why), failure == NULL ? "" : failure->text);
    finish(question, NULL);
}

static void fit_guest(void *context, const struct ppn_failure *no_key)
{
    struct node_move_question *question = context;
    const struct node_flows *flows = question->flows;
    struct ppn_failure failure;
    if (no_key != NULL) {
        (void)ppn_fail_with(&failure, PPN_ERROR_REFUSED, no_key->advice,
                            "%s could not start %s: %s", flows->pool->name,
                            question->record.config.name, no_key->text);
        finish(question, &failure);
        return;
    }
    bool kvm = !placement_emulated(&flows->pool->profile, &question->record.config.demand);
    (void)ppn_fail(&failure, PPN_ERROR_VERSION, "%s has an older version of PPN",
                   flows->pool->name);
    if (!question->asks_live || vm_host_fits(flows->host, &question->machine, kvm, on_fitted,
                                             question, &question->fitting, &failure) != PPN_OK)
        on_fitted(question, &failure);
}

/* A VM that is off, or already waits for its key, loses nothing on a node without the key. */
static bool needs_key(const struct node_move_question *question)
{
    const struct vm_record *record = &question->record;
    enum ppn_vm_state state = record->status.state;
    return record->config.demand.encrypted && (question->asks_live || state == PPN_VM_STARTING ||
                                               state == PPN_VM_RUNNING || state == PPN_VM_PAUSED);
}

static void answer_probe(struct node_move_question *question)
{
    const struct node_flows *flows = question->flows;
    const struct wire_move *asked = &question->asked;
    const struct ppn_vm_config *config = &question->record.config;
    struct ppn_failure failure;
    if (node_move_fit(flows, &asked->vm, &question->record, &failure) != PPN_OK ||
        (asked->vm.on_replica &&
         node_move_check_update(flows, &question->record, &failure) != PPN_OK) ||
        node_move_check_home(flows, config, &question->asker, &failure) != PPN_OK) {
        finish(question, &failure);
        return;
    }
    if (node_move_lacks_image(flows, &question->record))
        question->answer.plan.image_bytes = asked->vm.image_bytes;
    question->answer.plan.image_bytes +=
        node_cds_lacking_bytes(flows->images, &question->record.config.demand);
    question->asks_live =
        asked->machine.size > 0 && vm_machine_decode(asked->machine, &question->machine) == PPN_OK;
    if (needs_key(question))
        node_move_wait_begin(&question->key, flows->pool->loop, flows->host, &config->lock,
                             KEY_REFUSAL_S, fit_guest, question);
    else
        fit_guest(question, NULL);
}

/* ---- at the source: the task ---- */

static void answer_with_task(void *context, struct node_task *task,
                             const struct ppn_failure *failure)
{
    static const struct ppn_failure no_memory = {.code = PPN_ERROR_NO_MEMORY,
                                                 .text = "out of memory"};
    struct node_move_question *question = context;
    json_auto_t *json = failure == NULL ? node_task_json(task) : NULL;
    char *text = json != NULL ? json_dumps(json, JSON_COMPACT) : NULL;
    if (failure == NULL && (text == NULL || strlen(text) > WIRE_MOVE_TASK_MAX))
        failure = &no_memory;
    if (failure == NULL)
        question->answer.task = ppn_slice(text, strlen(text));
    finish(question, failure);
    free(text);
}

/* Answers with the existing task if this node has one with that id, and then returns true. */
static bool answer_again(struct node_move_question *question)
{
    static const struct ppn_failure other = {
        .code = PPN_ERROR_CONFLICT, .text = "this id belongs to another task: use a new one"};
    struct node_task *task = node_tasks_find(question->flows->tasks, &question->asked.id);
    if (task == NULL)
        return false;
    bool same = strcmp(node_task_kind_name(task), NODE_MOVE_KIND) == 0 &&
                (question->asked.kind == WIRE_MOVE_FIND ||
                 ppn_request_id_equal(node_task_vm(task), &question->asked.params.vm)) &&
                (ppn_node_id_equal(node_task_asker(task), &question->asker) ||
                 node_member_operates(question->flows->pool, &question->asker));
    answer_with_task(question, task, same ? NULL : &other);
    return true;
}

/* Works like node_task_begin, for a move whose plan and grant have been checked. */
static enum ppn_error begin_task(const struct node_flows *flows, const struct ppn_vm_grant *grant,
                                 const struct move_params *params, const struct move_plan *plan,
                                 bool on_replica, const char *vm_name, node_task_fn *begun,
                                 void *context, struct ppn_failure *failure)
{
    char scratch[PPN_FINGERPRINT_TEXT], text[PPN_REASON_MAX + 1];
    struct node_move_state state = {
        .grant = *grant,
        .record = {.live = plan->way == MOVE_WAY_LIVE, .may_restart = params->may_restart},
        .named = !ppn_node_id_is_zero(&params->target),
        .accept_damage = params->accept_damage,
        .wanted = plan->way != MOVE_WAY_STOPPED,
        .on_replica = on_replica};
    (void)snprintf(text, sizeof(text), "%s on %s",
                   on_replica ? "Updating the replica" : "Reserving space",
                   node_member_name(flows->pool, &plan->target, scratch));
    struct node_task_request request = {
        .id = grant->record.task,
        .kind = &node_move_kind,
        .vm = grant->record.vm,
        .subject = vm_name,
        .asker = grant->record.issuer,
        .step = {.row = MOVE_STEP_OFFER, .text = text, .state = node_move_state_json(&state)}};
    if (request.step.state == NULL)
        return ppn_fail(failure, PPN_ERROR_NO_MEMORY, "out of memory");
    return node_task_begin(flows->tasks, &request, begun, context, failure);
}

/* How many USB devices of this machine the VM has. `first` may be NULL. */
static uint32_t usb_here(const struct node_move_question *question, struct ppn_usb_device *first)
{
    return ppn_usb_count(question->record.config.usb, question->flows->pool->name, first);
}

static void conclude(struct node_move_question *question)
{
    const struct move_plan *plan = &question->answer.plan;
    const struct wire_move *asked = &question->asked;
    const char *name = question->record.config.name;
    struct ppn_failure failure;
    struct ppn_usb_device device;
    bool possible = question->chosen && node_move_space_check(question->flows->pool, name,
                                                              plan->way == MOVE_WAY_RESTART,
                                                              &question->refusal) == PPN_OK;

    if (!possible || asked->kind == WIRE_MOVE_PLAN) {
        finish(question, possible ? NULL : &question->refusal);
    } else if (usb_here(question, &device) > 0 && !asked->params.may_lose_usb) {
        (void)ppn_fail_with(&failure, PPN_ERROR_CONFLICT, PPN_NEXT(MOVE_AWAY, name),
                            "%s would lose its USB device %s. Confirm this in {next}, or with "
                            "\"allow_usb_loss\" in the API",
                            name, device.name);
        finish(question, &failure);
    } else if (plan->way == MOVE_WAY_RESTART && !asked->params.may_restart) {
        (void)ppn_fail(&failure, PPN_ERROR_CONFLICT,
                       "%s would be restarted, because %.140s. Allow this with --restart, or "
                       "\"allow_restart\" in the API",
                       name, plan->why);
        finish(question, &failure);
    } else if (begin_task(question->flows, &asked->grant, &asked->params, plan,
                          question->on_replica, name, answer_with_task, question,
                          &failure) != PPN_OK) {
        finish(question, &failure);
    }
}

/* ---- at the source: the choice of a target ---- */

static void note_new_pin(struct node_move_question *question)
{
    struct move_plan *plan = &question->answer.plan;
    const struct ppn_vm_config *config = &question->record.config;
    char scratch[PPN_FINGERPRINT_TEXT];
    const char *target = node_member_name(question->flows->pool, &plan->target, scratch);
    if (config->demand.node[0] == '\0' || strcmp(config->demand.node, target) == 0 ||
        plan->note_count >= MOVE_NOTES_MAX)
        return;
    struct ppn_advice advice = PPN_NEXT(UNPIN, config->name);
    plan->note_advice[plan->note_count] = ppn_advice_pack(advice);
    ppn_advise(plan->notes[plan->note_count++], sizeof(plan->notes[0]), &advice,
               "It may then run only on %s, instead of %s. To remove that restriction: {next}",
               target, config->demand.node);
}

static void note_old_disk(struct node_move_question *question)
{
    struct move_plan *plan = &question->answer.plan;
    const char *here = question->flows->pool->name;
    enum node_old_disk fate =
        node_move_old_disk(question->flows, &question->vm.info, &plan->target);
    struct ppn_advice advice = PPN_CAUSE(NONE);
    char *note = plan->notes[plan->note_count];
    if (fate == NODE_OLD_DISK_UNWANTED)
        return;

    if (fate == NODE_OLD_DISK_REPLICA) {
        advice = PPN_NEXT(PROTECT_ON, question->record.config.name);
        ppn_advise(note, sizeof(plan->notes[0]), &advice,
                   "Its old disk becomes the replica, so the move frees no disk space on %s. To "
                   "put the replica on a third machine afterwards: {next}",
                   here);
    } else if (fate == NODE_OLD_DISK_REPLACED) {
        (void)snprintf(note, sizeof(plan->notes[0]),
                       "%s is too full for its replica, so its old disk is deleted and another "
                       "machine gets a new replica at once. It is not protected until that is "
                       "complete",
                       here);
    } else {
        advice = ppn_space_advice(here);
        ppn_advise(note, sizeof(plan->notes[0]), &advice,
                   "%s is too full for its replica, and no other machine has space for one. Its "
                   "old disk is deleted, and it is not protected until you free up space: {next}",
                   here);
    }
    plan->note_advice[plan->note_count++] = ppn_advice_pack(advice);
}

/* Adds notes on how much less is sent because of the replica, and on what happens to the old
 * disk. */
static void note_replica(struct node_move_question *question, bool on_replica)
{
    struct move_plan *plan = &question->answer.plan;
    struct ppn_node_id replica_node;
    if (plan->note_count > MOVE_NOTES_MAX - 2 ||
        !node_replicas_target_node(question->flows->replicas, &question->record.id,
                                   &replica_node) ||
        !ppn_node_id_equal(&replica_node, &plan->target))
        return;
    (void)ppn_text_copy(
        plan->notes[plan->note_count++], sizeof(plan->notes[0]),
        on_replica ? "Its replica is there, so only the latest changes of its disk are sent"
                   : "Its replica is there, but the whole disk is sent. To send only the changes, "
                     "the replica must be up to date and have all snapshots");
    if (on_replica)
        note_old_disk(question);
}

static void note_pause(struct node_move_question *question)
{
    struct move_plan *plan = &question->answer.plan;
    if (!question->paused || plan->note_count == MOVE_NOTES_MAX)
        return;
    (void)snprintf(plan->notes[plan->note_count++], sizeof(plan->notes[0]),
                   plan->way == MOVE_WAY_LIVE
                       ? "It is paused because %s is full, and resumes when it arrives"
                       : "It is paused because %s is full, and resumes only to shut down. If it "
                         "runs out of space again, the move is cancelled, and no data is lost",
                   question->flows->pool->name);
}

static void note_usb(struct node_move_question *question)
{
    struct move_plan *plan = &question->answer.plan;
    const char *here = question->flows->pool->name;
    for (uint32_t i = 0; i < PPN_USB_DEVICES_MAX && plan->note_count < MOVE_NOTES_MAX; i++) {
        struct ppn_usb_device device = ppn_usb_unpack(&question->record.config.usb[i]);
        if (strcmp(device.node, here) == 0)
            (void)snprintf(plan->notes[plan->note_count++], sizeof(plan->notes[0]),
                           "It loses its USB device %s until it is back on %s", device.name, here);
    }
}

/* The damage record does not say whether the data is unreadable, which stops a move, or only wrong. */
static void note_damaged_snapshot(struct node_move_question *question)
{
    struct move_plan *plan = &question->answer.plan;
    const char *snapshot = question->vm.info.status.damage.snapshot;
    if (snapshot[0] == '\0' || plan->note_count >= MOVE_NOTES_MAX)
        return;

    struct ppn_advice advice = PPN_NEXT(LIST_SNAPSHOTS, question->record.config.name);
    plan->note_advice[plan->note_count] = ppn_advice_pack(advice);
    ppn_advise(plan->notes[plan->note_count++], sizeof(plan->notes[0]), &advice,
               "Its snapshot %s is damaged. If that data cannot be read, the move fails unless you "
               "accept the damage. To avoid this, remove the snapshot first; see {next}",
               snapshot);
}

static void choose(struct node_move_question *question, const struct move_plan *told)
{
    const struct node_move_candidate *candidate = &question->candidates[question->tried - 1];
    struct move_plan *plan = &question->answer.plan;
    bool never_live = question->not_live[0] != '\0';
    *plan =
        (struct move_plan){.target = candidate->id,
                           .way = MOVE_WAY_STOPPED,
                           .disk_bytes = candidate->on_replica ? 0 : question->offered.disk_bytes,
                           .image_bytes = told->image_bytes};
    if (question->runs)
        plan->way = !never_live && told->way == MOVE_WAY_LIVE ? MOVE_WAY_LIVE : MOVE_WAY_RESTART;
    if (plan->way == MOVE_WAY_LIVE)
        plan->memory_bytes = question->machine.memory_bytes;
    if (plan->way == MOVE_WAY_RESTART)
        memcpy(plan->why, never_live ? question->not_live : told->why, sizeof(plan->why));
    plan->note_count = question->notes.count;
    for (uint32_t i = 0; i < plan->note_count; i++) {
        (void)ppn_text_copy(plan->notes[i], sizeof(plan->notes[i]), question->notes.list[i]);
        plan->note_advice[i] = ppn_advice_pack(question->notes.advice[i]);
    }
    note_pause(question);
    note_usb(question);
    note_new_pin(question);
    note_replica(question, candidate->on_replica);
    if (!candidate->on_replica)
        note_damaged_snapshot(question);
    question->on_replica = candidate->on_replica;
    question->chosen = true;
    question->chosen_rented = candidate->rented;
}

static void refused(struct node_move_question *question, const struct ppn_failure *failure)
{
    if (question->refusal.code == PPN_OK)
        question->refusal = *failure;
}

static void probe_next(struct node_move_question *question);

static void on_probed(void *context, const struct wire_move *answer,
                      const struct ppn_failure *failure)
{
    struct node_move_question *question = context;
    if (failure != NULL)
        refused(question, failure);
    else if (!question->chosen || answer->plan.way == MOVE_WAY_LIVE)
        choose(question, &answer->plan);
    probe_next(question);
}

/* A lower-ranked machine is preferred if it allows a live move, unless it is rented. */
static bool may_be_better(const struct node_move_question *question,
                          const struct node_move_candidate *candidate)
{
    return !question->chosen ||
           (question->answer.plan.way == MOVE_WAY_RESTART && question->not_live[0] == '\0' &&
            candidate->rented == question->chosen_rented);
}

static void probe_next(struct node_move_question *question)
{
    uint8_t machine[VM_MACHINE_BYTES_MAX];
    struct wire_move probe = {.kind = WIRE_MOVE_PROBE};
    struct ppn_failure failure;
    if (question->runs && question->not_live[0] == '\0')
        probe.machine = ppn_slice(machine, vm_machine_encode(&question->machine, machine));
    question->call.done = on_probed;
    question->call.context = question;
    while (question->tried < question->candidate_count &&
           may_be_better(question, &question->candidates[question->tried])) {
        const struct node_move_candidate *candidate = &question->candidates[question->tried++];
        const struct ppn_node_id *target = &candidate->id;
        probe.vm =
            candidate->on_replica ? node_move_on_replica(&question->offered) : question->offered;
        question->notes.count = 0;
        if (node_reach_movable(question->flows->pool, &question->vm, target, &question->notes,
                               &failure) == PPN_OK &&
            node_move_call(question->flows, &question->call, target, &probe,
                           ppn_seconds(PROBE_TIMEOUT_S), &failure) == PPN_OK)
            return;
        refused(question, &failure);
    }
    conclude(question);
}

static void on_described(void *context, const struct ppn_failure *failure)
{
    struct node_move_question *question = context;
    if (failure != NULL)
        (void)ppn_text_copy(question->not_live, sizeof(question->not_live), failure->text);
    vm_departure_close(question->departure);
    question->departure = NULL;
    probe_next(question);
}

/* ---- at the source: the VM ---- */

static enum ppn_error check_vm(struct node_move_question *question, struct ppn_failure *failure)
{
    const struct node_pool *pool = question->flows->pool;
    const struct wire_move *asked = &question->asked;
    const struct ppn_ownership_record *granted = &asked->grant.record;
    struct ppn_vm_info *info = &question->vm.info;
    question->vm.node = pool->identity.id;
    if (!vm_host_find(question->flows->host, &asked->params.vm, info) ||
        info->status.state == PPN_VM_TRASHED ||
        !(ppn_node_id_equal(&question->asker, &pool->identity.id) ||
          node_vm_allows(pool, info, &question->asker)))
        return ppn_fail_with(failure, PPN_ERROR_NOT_FOUND, PPN_NEXT(LIST_VMS),
                             "%s has no such VM: see {next}", pool->name);
    const char *name = info->config.name;
    enum ppn_error error = node_tasks_check_free(question->flows->tasks, &info->id, failure);
    if (error == PPN_OK)
        error = node_move_check_home(question->flows, &info->config, &question->asker, failure);
    if (error != PPN_OK)
        return error;
    if (ppn_node_id_equal(&asked->params.target, &pool->identity.id))
        return ppn_fail(failure, PPN_ERROR_CONFLICT, "%s is already on %s", name, pool->name);
    struct node_member required;
    if (ppn_node_id_is_zero(&asked->params.target) &&
        node_member_by_name(pool, info->config.demand.node, &required) &&
        !ppn_node_id_equal(&required.id, &pool->identity.id))
        question->asked.params.target = required.id;
    if (ppn_node_id_is_zero(&asked->params.target) && info->config.demand.node[0] != '\0')
        return ppn_fail_with(failure, PPN_ERROR_NO_CANDIDATE, PPN_NEXT(MOVE, name),
                             "%s was placed with --node, so name its new node: {next}", name);
    if (info->status.state == PPN_VM_PREPARED || info->status.state == PPN_VM_STOPPING)
        return ppn_fail(failure, PPN_ERROR_BUSY, "%s is %s; try again in a moment", name,
                        info->status.state == PPN_VM_PREPARED ? "being created" : "shutting down");
    if (asked->kind == WIRE_MOVE_PLAN)
        return PPN_OK;
    if (!ppn_node_id_equal(&granted->issuer, &question->asker) ||
        !ppn_request_id_equal(&granted->task, &asked->id) ||
        !(ppn_node_id_is_zero(&asked->params.target) ||
          ppn_node_id_equal(&asked->params.target, &granted->node)))
        return ppn_fail(failure, PPN_ERROR_INVALID, "the permission is for another move");
    return node_ownership_check_grant(pool, &asked->grant, &info->config, info, failure);
}

/* The VM can be released only if its voters can end its lease. */
static enum ppn_error check_voters(const struct node_move_question *question,
                                   struct ppn_failure *failure)
{
    struct node_vm listed;
    if (node_vm_by_id(question->flows->directory, &question->asked.params.vm, &listed) != PPN_OK)
        return PPN_OK;

    struct ppn_advice advice = ppn_advice_unpack(&listed.info.status.reason_advice);
    if (advice.cause != PPN_CAUSE_FROZEN && advice.cause != PPN_CAUSE_UNCONFIRMED)
        return PPN_OK;
    return ppn_fail_with(failure, PPN_ERROR_BUSY, advice, "%s cannot move yet: %s",
                         listed.info.config.name, listed.info.status.reason);
}

static enum ppn_error read_vm(struct node_move_question *question, struct ppn_failure *failure)
{
    const struct node_flows *flows = question->flows;
    struct vm_record *record = &question->record;
    if (vm_check_mark(flows->host, &question->asked.params.vm, failure) != PPN_OK)
        return PPN_ERROR_CORRUPT;
    enum ppn_error error =
        vm_departure_open(flows->host, &question->asked.params.vm, &question->departure, failure);
    if (error == PPN_OK)
        error = check_voters(question, failure);
    if (error == PPN_OK)
        error = vm_departure_check(question->departure, failure);
    if (error != PPN_OK)
        return error;
    struct vm_departure_status status = vm_departure_status(question->departure);
    char *secret = vm_departure_record(question->departure);
    if (secret != NULL &&
        vm_file_parse(ppn_slice(secret, strlen(secret)), record, NULL) == PPN_OK) {
        sodium_memzero(record->login_secret, sizeof(record->login_secret));
        question->text = vm_file_text(record);
    }
    free(secret);
    if (question->text == NULL)
        return ppn_fail(failure, PPN_ERROR_NO_MEMORY, "out of memory");
    if (!record->served && status.running) /* its `ppn run` may still choose another node */
        return ppn_fail(failure, PPN_ERROR_BUSY, "%s has not started yet; try again when it has",
                        record->config.name);
    question->runs = status.running;
    question->paused = status.paused;
    question->offered.record = ppn_slice(question->text, strlen(question->text));
    question->offered.named = !ppn_node_id_is_zero(&question->asked.params.target);
    node_move_measure(flows, question->departure, &record->config.demand, &question->offered);
    return PPN_OK;
}

static bool lacks_key(const struct node_move_question *question)
{
    const struct ppn_vm_config *config = &question->record.config;
    struct ppn_failure failure;
    return config->demand.encrypted &&
           vm_keys_need(question->flows->host, &config->lock, NULL, &failure) != PPN_OK;
}

static void make_plan(struct node_move_question *question)
{
    static const struct ppn_failure no_key = {.code = PPN_ERROR_REFUSED,
                                              .text = "its machine no longer has its key"};
    static const struct ppn_failure asked_for = {.code = PPN_ERROR_REFUSED,
                                                 .text = "a restart was requested"};
    /* The guest may be writing to the device, so it is shut down first, as it would be before
     * unplugging the device. */
    static const struct ppn_failure has_usb = {.code = PPN_ERROR_REFUSED,
                                               .text = "it uses a USB device of its machine"};
    const struct wire_move *asked = &question->asked;
    const struct ppn_node_id *target =
        asked->kind == WIRE_MOVE_START ? &asked->grant.record.node : &asked->params.target;
    struct ppn_failure failure;
    if (check_vm(question, &failure) != PPN_OK || read_vm(question, &failure) != PPN_OK ||
        node_move_rank(question->flows, question->departure, &question->record, &question->offered,
                       target, &question->asker, question->candidates, &question->candidate_count,
                       &failure) != PPN_OK)
        finish(question, &failure);
    else if (question->runs && lacks_key(question))
        on_described(question, &no_key);
    else if (usb_here(question, NULL) > 0)
        on_described(question, &has_usb);
    else if (question->runs && !asked->params.restart)
        vm_departure_describe(question->departure, &question->machine, on_described, question);
    else
        on_described(question, &asked_for);
}

static bool has_room(const struct node_move_planner *planner, const struct ppn_node_id *asker)
{
    const struct node_pool *pool = planner->flows->pool;
    uint32_t all = 0, own = 0;
    const struct node_move_question *at;
    LIST_FOREACH (at, &planner->questions, link) {
        all++;
        own += ppn_node_id_equal(&at->asker, asker);
    }
    return all < QUESTIONS_MAX &&
           (own < QUESTIONS_OF_MEMBER_MAX || ppn_node_id_equal(asker, &pool->identity.id) ||
            node_member_operates(pool, asker));
}

void node_move_planner_ask(struct node_move_planner *planner, const struct ppn_node_id *asker,
                           const struct wire_move *message, node_move_answer_fn *done,
                           void *context)
{
    struct ppn_failure failure;
    struct node_move_question *question =
        has_room(planner, asker) ? calloc(1, sizeof(*question)) : NULL;
    if (question == NULL) {
        (void)ppn_fail(&failure, PPN_ERROR_BUSY,
                       "%s is planning too many moves; try again in a moment",
                       planner->flows->pool->name);
        done(context, NULL, &failure);
        return;
    }
    question->planner = planner;
    question->flows = planner->flows;
    LIST_INSERT_HEAD(&planner->questions, question, link);
    question->asker = *asker;
    question->asked = *message;
    question->answer.kind = WIRE_MOVE_ANSWER;
    question->done = done;
    question->context = context;
    if (message->kind != WIRE_MOVE_PROBE && answer_again(question))
        return;
    if (message->kind == WIRE_MOVE_PROBE)
        answer_probe(question);
    else if (message->kind == WIRE_MOVE_FIND)
        finish(question, NULL);
    else
        make_plan(question);
}

void node_move_planner_close(struct node_move_planner *planner)
{
    static const struct ppn_failure stopped = {.code = PPN_ERROR_CLOSED,
                                               .text = "ppn-node is stopping; try again"};
    for (struct node_move_question *at = LIST_FIRST(&planner->questions), *next; at != NULL;
         at = next) {
        next = LIST_NEXT(at, link);
        finish(at, &stopped);
    }
}
