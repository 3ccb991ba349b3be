// SPDX-License-Identifier: ISC
#include "services/trash/trash_restore.h"

#include <stdlib.h>
#include <string.h>

#include "api/api_json.h"
#include "api/api_request.h"
#include "lib/os/os_clock.h"
#include "lib/os/os_random.h"
#include "node/api/vm_view.h"
#include "node/pool/flows.h"
#include "node/pool/owners.h"
#include "node/pool/pool.h"
#include "node/vms/directory.h"
#include "node/vms/hardware_ids.h"
#include "node/vms/macs.h"
#include "node/vms/moved.h"
#include "node/vms/rented_offline.h"
#include "node/vms/spawn/name_claims.h"
#include "node/vms/spawn/spawn_origin.h"
#include "placement/placement.h"
#include "pool/admission/admission.h"
#include "pool/ownership/record.h"
#include "services/replica/reply.h"
#include "vm/host/control/vm_aside.h"
#include "vm/replica/vm_replica_pin.h"
#include "vm/replica/vm_trash_unshare.h"

enum { POLL_MS = 500, REQUEST_WAIT_S = 5, RESUME_WAIT_S = 5 };
enum step { UNSHARE, RESTORE, STEPS };

struct restoring {
    const struct node_flows *flows;
    struct api_request *request; /* NULL once answered, or if the client has disconnected */
    struct node_task *task;      /* NULL if there is no task */
    struct ppn_node_id asker;
    struct node_vm vm;
    struct ppn_vm_spec spec; /* only its id and name */
    bool claiming;           /* a callback is pending, and will free this */
};

struct restore_task {
    struct restoring *restoring;
    struct vm_unsharing *unsharing;
};

/* ---- checks ---- */

/* Whether a superseded disk is being restored under a new name, as a separate VM next to its
 * successor. */
static bool goes_aside(const struct node_flows *flows, const struct node_vm *vm, const char *name)
{
    struct node_vm other;
    return vm->info.ownership.standing == PPN_STANDING_SUPERSEDED &&
           strcmp(name, vm->info.config.name) != 0 &&
           ((node_vm_by_id(flows->directory, &vm->info.id, &other) != PPN_ERROR_NOT_FOUND &&
             node_vm_trusted(flows->pool, &other)) ||
            node_moved_holder(flows->moved, &vm->info, &other.node));
}

/* Restoring a VM under a new name, or one that is not this node's, needs `operate`. Such a VM has
 * no valid assignment, so it would belong to this node and no longer count towards its old owner's
 * share. */
static enum ppn_error check_asker(const struct restoring *restoring, struct ppn_failure *failure)
{
    const struct node_pool *pool = restoring->flows->pool;
    const char *name = restoring->vm.info.config.name;
    if (ppn_node_id_equal(&restoring->asker, &pool->identity.id) ||
        node_member_operates(pool, &restoring->asker))
        return PPN_OK;

    if (node_moved_needs_claim(restoring->flows->moved, &restoring->vm.info))
        return ppn_fail(failure, PPN_ERROR_UNAUTHORIZED,
                        "the VM %s no longer has an owner, so only a machine with the `operate` "
                        "permission can restore it",
                        name);
    if (strcmp(restoring->spec.config.name, name) != 0)
        return ppn_fail(
            failure, PPN_ERROR_UNAUTHORIZED,
            "only a machine with the `operate` permission can rename a VM; restore it as %s", name);
    return PPN_OK;
}

static enum ppn_error check_successor(const struct restoring *restoring,
                                      struct ppn_failure *failure)
{
    const struct node_flows *flows = restoring->flows;
    const struct ppn_vm_info *info = &restoring->vm.info;
    char scratch[PPN_FINGERPRINT_TEXT];
    struct node_vm other;
    if (goes_aside(flows, &restoring->vm, restoring->spec.config.name))
        return PPN_OK;

    const char *beside = info->ownership.standing == PPN_STANDING_SUPERSEDED
                             ? " To keep both, restore this disk with --name NAME."
                             : "";
    if (node_vm_by_id(flows->directory, &info->id, &other) != PPN_ERROR_NOT_FOUND &&
        node_vm_trusted(flows->pool, &other))
        return ppn_fail_with(
            failure, PPN_ERROR_CONFLICT, PPN_NEXT(REMOVE, other.info.config.name),
            "%s has this VM now, as %s.%s To replace it with this disk, remove it first: {next}",
            node_member_name(flows->pool, &other.node, scratch), other.info.config.name, beside);
    if (node_moved_holder(flows->moved, info, &other.node))
        return ppn_fail_with(
            failure, PPN_ERROR_CONFLICT, PPN_NEXT(LIST_TRASH),
            "%s has this VM now.%s To replace it with this disk, first remove it and delete it "
            "from the trash there; see {next}",
            node_member_name(flows->pool, &other.node, scratch), beside);
    return PPN_OK;
}

/* Returns the permissions of the member that wrote the entry's record. */
static uint32_t source_rights(const struct node_pool *pool, const struct vm_record *entry)
{
    return ppn_node_id_is_zero(&entry->replica_source)
               ? PPN_RIGHT_OPERATE
               : admission_rights_last(pool->log, &entry->replica_source);
}

/* As in a takeover, a rented source could pass off another VM's encrypted disk as its own. */
static enum ppn_error check_key(const struct restoring *restoring, struct ppn_failure *failure)
{
    const struct node_pool *pool = restoring->flows->pool;
    const struct vm_record *entry = vm_host_record(restoring->flows->host, &restoring->vm.info.id);
    uint8_t signed_key_id[PPN_KEY_ID_SIZE] = {0};
    struct ppn_request_id vm;
    if (entry == NULL || !entry->config.demand.encrypted ||
        (source_rights(pool, entry) & PPN_RIGHT_RENTED) == 0)
        return PPN_OK;

    if (ppn_request_id_parse(entry->status.protection.rewound_vm, &vm) == PPN_OK)
        ownership_key_id(node_owner_highest(pool, &vm), signed_key_id);
    if (memcmp(signed_key_id, entry->config.lock.key_id, PPN_KEY_ID_SIZE) == 0)
        return PPN_OK;

    return ppn_fail_with(failure, PPN_ERROR_REFUSED, PPN_NEXT(LIST_BACKUPS),
                         "%s comes from a rented machine, and your machines have not signed its "
                         "key, so it may be another VM's disk; use a backup: see {next}",
                         entry->config.name);
}

/* The VM may have been deleted or restored since the last check. */
static enum ppn_error check(struct restoring *restoring, struct ppn_failure *failure)
{
    struct ppn_vm_info *info = &restoring->vm.info;
    if (!vm_host_find(restoring->flows->host, &info->id, info) ||
        info->status.state != PPN_VM_TRASHED)
        return ppn_fail_with(failure, PPN_ERROR_NOT_FOUND, PPN_NEXT(LIST_TRASH),
                             "no VM %s in the trash; see {next}", info->config.name);

    enum ppn_error error = check_asker(restoring, failure);
    if (error == PPN_OK)
        error = check_key(restoring, failure);
    return error != PPN_OK ? error : check_successor(restoring, failure);
}

/* ---- the outcome ---- */

static struct api_request *take_request(struct restoring *restoring)
{
    struct api_request *request = restoring->request;
    restoring->request = NULL;
    if (request != NULL)
        api_request_watch(request, &(struct api_watch){0});
    return request;
}

static json_t *vm_json(struct restoring *restoring)
{
    struct node_vm_view_buffer buffer;
    struct api_vm_view view;
    (void)vm_host_find(restoring->flows->host, &restoring->vm.info.id, &restoring->vm.info);
    node_view_vm(restoring->flows, &restoring->vm, &buffer, &view);
    return api_json_vm(&view);
}

static void end_task(struct restoring *restoring, enum ppn_error error,
                     const struct ppn_failure *failure)
{
    const char *name = restoring->spec.config.name;
    struct ppn_failure refusal;
    ((struct restore_task *)node_task_work(restoring->task))->restoring = NULL;

    if (error == PPN_OK) {
        node_task_end(restoring->task, NULL,
                      json_pack("{s:s+, s:o}", "message", name, " was restored from the trash",
                                "vm", vm_json(restoring)));
        return;
    }

    (void)ppn_fail(&refusal, error, "VM %s: %s", name, ppn_error_text(error));
    node_task_end(restoring->task, failure != NULL ? failure : &refusal, NULL);
}

/* Answers the request, ends the task, and frees `context`. An error may come without a failure. */
static void conclude(void *context, enum ppn_error error, const struct ppn_failure *failure)
{
    struct restoring *restoring = context;
    struct api_request *request = take_request(restoring);
    if (request != NULL && failure != NULL)
        api_reply_failure(request, failure);
    else if (request != NULL)
        node_serve_outcome(restoring->flows, request, &restoring->vm, error, NULL);

    if (restoring->task != NULL)
        end_task(restoring, error, failure);
    free(restoring);
}

static void fail(struct restoring *restoring, const struct ppn_failure *failure)
{
    conclude(restoring, failure->code, failure);
}

/* ---- restoring ---- */

static void on_task_stored(void *context, struct node_task *, const struct ppn_failure *failure)
{
    if (failure != NULL)
        fail(context, failure);
}

static bool has_task(const struct node_tasks *tasks, const char *vm)
{
    for (const struct node_task *task = NULL; (task = node_tasks_next(tasks, task)) != NULL;)
        if (node_task_kind_of(task) == &node_trash_restore_kind && !node_task_finished(task) &&
            (node_task_work(task) == NULL || strcmp(node_task_state_text(task, "vm"), vm) == 0 ||
             strcmp(node_task_state_text(task, "restored_as"), vm) == 0))
            return true;
    return false;
}

/* The task does not hold the VM's id, because a failover or a move to this machine must be able to
 * hold that id. */
static enum ppn_error begin_task(struct restoring *restoring, struct ppn_failure *failure)
{
    char vm[PPN_UUID_TEXT], restored_as[PPN_UUID_TEXT];
    uint8_t random[10];
    ppn_request_id_text(&restoring->vm.info.id, vm);
    ppn_request_id_text(&restoring->spec.id, restored_as);
    if (has_task(restoring->flows->tasks, vm))
        return ppn_fail_with(failure, PPN_ERROR_BUSY, PPN_NEXT(LIST_TASKS),
                             "a restore from this trash is already in progress; see {next}");

    os_random_bytes(random, sizeof(random));
    struct node_task_request request = {
        .id = ppn_request_id_make(os_clock_wall().unix_ms, random),
        .kind = &node_trash_restore_kind,
        .subject = restoring->spec.config.name,
        .asker = restoring->asker,
        .step = {.row = UNSHARE,
                 .state = json_pack("{ss ss}", "vm", vm, "restored_as", restored_as)},
        .work = &(struct restore_task){.restoring = restoring}};

    restoring->claiming = false;
    return node_task_begin(restoring->flows->tasks, &request, on_task_stored, restoring, failure);
}

static enum ppn_error set_aside(struct restoring *restoring, struct ppn_failure *failure)
{
    struct ppn_vm_info *info = &restoring->vm.info;
    struct ppn_request_id aside = vm_aside_id(&info->id, &info->ownership);
    enum ppn_error error = vm_host_set_aside(restoring->flows->host, &info->id);
    if (error == PPN_OK && vm_host_find(restoring->flows->host, &aside, info))
        return PPN_OK;

    return ppn_fail(failure, error != PPN_OK ? error : PPN_ERROR_NOT_FOUND,
                    "%s cannot be restored from the trash now (%s); try again", info->config.name,
                    ppn_error_text(error));
}

/* Sanitises the entry's settings, because this machine is about to sign them as its own. */
static void sanitize(struct restoring *restoring)
{
    const struct node_pool *pool = restoring->flows->pool;
    struct vm_host *host = restoring->flows->host;
    struct ppn_vm_info *info = &restoring->vm.info;
    const struct vm_record *entry = vm_host_record(host, &info->id);
    if (entry == NULL ||
        (source_rights(pool, entry) & (PPN_RIGHT_OPERATE | PPN_RIGHT_RENTED)) == PPN_RIGHT_OPERATE)
        return;

    struct ppn_request_id vm;
    struct ppn_firewall limit = {
        .no_internet = ppn_request_id_parse(entry->status.protection.rewound_vm, &vm) == PPN_OK &&
                       node_offline_required(restoring->flows, &vm)};
    bool rented = (source_rights(pool, entry) & PPN_RIGHT_RENTED) != 0;
    bool emulated = placement_emulated(&pool->profile, &info->config.demand);
    vm_trash_sanitize(host, &info->id, emulated ? PPN_ISOLATION_TCG : pool->profile.isolation_max,
                      rented ? &limit : NULL);
    (void)vm_host_find(host, &info->id, info);
}

static enum ppn_error restore(struct restoring *restoring, struct ppn_failure *failure)
{
    const struct node_flows *flows = restoring->flows;
    const char *name = restoring->spec.config.name;
    if (restoring->request == NULL && restoring->task == NULL)
        return ppn_fail(failure, PPN_ERROR_CANCELLED, "the request was abandoned");
    if (check(restoring, failure) != PPN_OK)
        return failure->code;
    if (vm_trash_is_shared(flows->host, &restoring->vm.info.id))
        return begin_task(restoring, failure);
    if (goes_aside(flows, &restoring->vm, name) && set_aside(restoring, failure) != PPN_OK)
        return failure->code;

    sanitize(restoring);
    node_hardware_id_untrash(flows, &restoring->vm.info);
    node_moved_restore(flows->moved, &restoring->vm.info, name, conclude, restoring);
    return PPN_OK;
}

static const char *mac_warning(const struct restoring *restoring)
{
    const struct ppn_vm_info *info = &restoring->vm.info;
    const struct node_flows *flows = restoring->flows;

    return node_mac_check(flows->pool, flows->directory, &info->id, &info->config.demand, NULL) !=
                   PPN_OK
               ? ". It will also get a new MAC address, because another VM now uses its old one"
               : "";
}

static void on_name(void *context, const struct ppn_failure *refusal)
{
    struct restoring *restoring = context;
    struct ppn_failure failure;
    if (refusal == NULL && restore(restoring, &failure) == PPN_OK)
        return;

    if (refusal != NULL && refusal->code == PPN_ERROR_EXISTS)
        (void)ppn_fail(&failure, PPN_ERROR_EXISTS,
                       "another VM is named %s; give this one a new name: --name NAME%s",
                       restoring->spec.config.name, mac_warning(restoring));
    else if (refusal != NULL)
        failure = *refusal;
    fail(restoring, &failure);
}

/* A restored VM takes a name, so it claims that name as a new VM does. */
static void claim_name(struct restoring *restoring)
{
    struct ppn_failure failure;
    if (check(restoring, &failure) != PPN_OK) {
        fail(restoring, &failure);
        return;
    }

    restoring->claiming = true;
    node_name_claim(node_spawn_origin_names(restoring->flows->spawn_origin), &restoring->spec,
                    strcmp(restoring->spec.config.name, restoring->vm.info.config.name) != 0,
                    on_name, restoring);
}

static void on_gone(void *context, struct api_request *)
{
    struct restoring *restoring = context;
    restoring->request = NULL;
}

void node_trash_restore(const struct node_call *call, const struct node_vm *vm, const char *name)
{
    struct restoring *restoring = node_call_allocate(call, sizeof(*restoring));
    if (restoring == NULL)
        return;

    *restoring = (struct restoring){.flows = call->flows,
                                    .request = call->request,
                                    .asker = call->asker,
                                    .vm = *vm,
                                    .spec.id = vm->info.id};
    if (goes_aside(call->flows, vm, name))
        restoring->spec.id = vm_aside_id(&vm->info.id, &vm->info.ownership);
    (void)ppn_text_copy(restoring->spec.config.name, sizeof(restoring->spec.config.name), name);

    api_request_watch(call->request, &(struct api_watch){.context = restoring, .gone = on_gone});
    claim_name(restoring);
}

/* ---- the task ---- */

/* Returns whether the entry has been set aside meanwhile, and continues with its new id. */
static bool follow_entry(struct restoring *restoring)
{
    return !ppn_request_id_equal(&restoring->vm.info.id, &restoring->spec.id) &&
           vm_host_find(restoring->flows->host, &restoring->spec.id, &restoring->vm.info);
}

static void stop_unsharing(struct restore_task *work)
{
    vm_unsharing_close(work->unsharing);
    work->unsharing = NULL;
}

static void on_unshared(void *context, const struct ppn_failure *failure)
{
    struct restore_task *work = context;
    stop_unsharing(work);
    if (failure == NULL)
        node_task_go(work->restoring->task, RESTORE);
    else if (!follow_entry(work->restoring))
        fail(work->restoring, failure);
}

static void run_unshare(void *context)
{
    struct restore_task *work = context;
    struct restoring *restoring = work->restoring;
    uint64_t done_bytes = 0, total_bytes = 0;

    if (work->unsharing == NULL)
        work->unsharing = vm_trash_unshare(restoring->flows->host, &restoring->vm.info.id,
                                           restoring->flows->pool->name, on_unshared, work);
    else
        vm_unsharing_progress(work->unsharing, &done_bytes, &total_bytes);
    node_task_progress(restoring->task, done_bytes, total_bytes);
    node_task_repeat(restoring->task, ppn_ms(POLL_MS));

    if (restoring->request != NULL &&
        node_task_waited(restoring->task, ppn_seconds(REQUEST_WAIT_S)))
        api_reply_json(take_request(restoring), json_pack("{so so}", "vm", vm_json(restoring),
                                                          "task", node_task_json(restoring->task)));
}

/* After a restart, the members that must be asked about the name need a moment to connect. */
static void run_restore(void *context)
{
    struct restoring *restoring = ((struct restore_task *)context)->restoring;
    const struct vm_record *restored = vm_host_record(restoring->flows->host, &restoring->spec.id);

    (void)follow_entry(restoring);
    if (restored != NULL && restored->status.state != PPN_VM_TRASHED)
        conclude(restoring, PPN_OK, NULL);
    else if (node_task_resumed(restoring->task) &&
             !node_task_waited(restoring->task, ppn_seconds(RESUME_WAIT_S)))
        node_task_repeat(restoring->task, ppn_ms(POLL_MS));
    else
        claim_name(restoring);
}

static struct restoring *resume(const struct node_flows *flows, const struct node_task *task)
{
    struct restoring *restoring = calloc(1, sizeof(*restoring));
    if (restoring == NULL)
        return NULL;

    *restoring = (struct restoring){
        .flows = flows, .asker = *node_task_asker(task), .vm.node = flows->pool->identity.id};
    (void)!ppn_request_id_parse(node_task_state_text(task, "vm"), &restoring->vm.info.id);
    (void)!ppn_request_id_parse(node_task_state_text(task, "restored_as"), &restoring->spec.id);
    (void)ppn_text_copy(restoring->spec.config.name, sizeof(restoring->spec.config.name),
                        node_task_subject(task));
    return restoring;
}

static bool open_task(void *context, struct node_task *task, void *flows)
{
    struct restore_task *work = context;
    if (work->restoring == NULL)
        work->restoring = resume(flows, task);
    if (work->restoring == NULL) {
        node_task_end(task, &PPN_FAILURE(PPN_ERROR_NO_MEMORY, "out of memory"), NULL);
        return false;
    }

    work->restoring->task = task;
    return true;
}

static void cancel_task(void *context)
{
    fail(((struct restore_task *)context)->restoring,
         &PPN_FAILURE(PPN_ERROR_CANCELLED,
                      "the restore was cancelled; the VM is still in the trash"));
}

static void close_task(void *context)
{
    struct restore_task *work = context;
    stop_unsharing(work);
    if (work->restoring == NULL)
        return;

    work->restoring->task = NULL;
    if (!work->restoring->claiming)
        fail(work->restoring, PPN_ADVISED(PPN_ERROR_CANCELLED, PPN_NEXT(LIST_TASKS),
                                          "the restore was interrupted; see {next}"));
}

static const struct node_step_row steps[STEPS] = {
    [UNSHARE] = {"unshare", "Preparing the disk", .run = run_unshare},
    [RESTORE] = {"restore", "Restoring the VM", .run = run_restore, .no_return = true,
                 .retry = true},
};

const struct node_task_kind node_trash_restore_kind = {.name = "trash-restore",
                                                       .version = 1,
                                                       .request_action = "restore from trash",
                                                       .steps = steps,
                                                       .step_count = STEPS,
                                                       .work_size = sizeof(struct restore_task),
                                                       .open_work = open_task,
                                                       .on_cancel = cancel_task,
                                                       .close_work = close_task};
