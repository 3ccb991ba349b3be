// SPDX-License-Identifier: ISC
/* A backup is read on a machine that can run restic for its destination, and a snapshot on its VM's
 * node. */

#include <stdlib.h>
#include <string.h>

#include "lib/base/step.h"
#include "lib/input/file_name.h"
#include "lib/model/arch.h"
#include "node/api/action.h"
#include "node/api/remote.h"
#include "node/keys/keys.h"
#include "services/backup/destination/repository.h"
#include "services/backup/secrets/secrets.h"
#include "services/files/files.h"
#include "vm/host/operations/vm_snapshot.h"

static const char *parameter(const struct node_call *call, const char *key)
{
    const char *value = api_request_parameter(call->request, key);
    return value != NULL ? value : "";
}

static bool read_receiver(const struct node_call *call, struct ppn_vm_lock *into)
{
    return ppn_unhex(parameter(call, "into"), into->key_id, PPN_KEY_ID_SIZE) == PPN_OK;
}

/* A route's last segment says whether it lists or downloads. */
static void serve(const struct node_call *call, struct node_files_order *order)
{
    struct files_request *request = &order->request;
    char *end;
    unsigned long skip = strtoul(parameter(call, "skip"), &end, 10);
    if (*end != '\0' || skip > UINT32_MAX) {
        api_reply_error(call->request, PPN_ERROR_INVALID, "parameter \"skip\" must be a count");
        return;
    }
    bool puts_back = read_receiver(call, &order->into);
    if (!puts_back && parameter(call, "into")[0] != '\0') {
        api_reply_error(call->request, PPN_ERROR_INVALID, "parameter \"into\" must be a key's ID");
        return;
    }
    _Static_assert((int)API_TARGET_MAX < FILES_PATH_MAX, "each path fits");
    (void)input_file_name_unescape(parameter(call, "path"), request->path, FILES_PATH_MAX);
    (void)input_file_name_unescape(parameter(call, "search"), request->search,
                                   sizeof(request->search));
    if (strcmp(strrchr(api_request_route(call->request)->pattern, '/'), "/files") == 0)
        request->verb =
            strcmp(parameter(call, "unreadable"), "true") == 0 ? FILES_CHECK : FILES_LIST;
    else if (puts_back)
        request->verb = FILES_PUT_BACK;
    else
        request->verb =
            strcmp(parameter(call, "zip"), "true") == 0 ? FILES_DOWNLOAD_ZIP : FILES_DOWNLOAD_TAR;
    (void)ppn_text_copy(request->prefix, sizeof(request->prefix), parameter(call, "prefix"));
    request->recursive = strcmp(parameter(call, "recursive"), "true") == 0;
    request->skip = (uint32_t)skip;
    order->no_wait = strcmp(parameter(call, "wait"), "false") == 0;
    order->asker = call->asker;
    node_files_serve(call->flows->files, call->request, order);
}

/* Other tasks may change the VM's snapshots. The task `put-back` is allowed, because it only reads
 * a snapshot, through these routes. */
static enum ppn_error check_free(const struct node_call *call, struct ppn_failure *failure)
{
    const struct node_task *task = node_tasks_holder(call->flows->tasks, &call->vm.info.id);
    if (task != NULL && strcmp(node_task_kind_name(task), "put-back") == 0)
        return PPN_OK;
    return node_tasks_check_free(call->flows->tasks, &call->vm.info.id, failure);
}

static void run_snapshot(const struct node_call *call)
{
    static struct vm_snapshots list;
    const char *name = api_request_segment(call->request, 1);
    struct ppn_failure failure;
    if (check_free(call, &failure) != PPN_OK ||
        vm_host_snapshots(call->flows->host, &call->vm.info.id, &list, &failure) != PPN_OK) {
        api_reply_failure(call->request, &failure);
        return;
    }
    const struct vm_snapshot *snapshot = vm_snapshots_by_name(&list, name);
    if (snapshot == NULL || snapshot->state != VM_SNAPSHOT_READY) {
        api_reply_with(call->request, PPN_ERROR_NOT_FOUND,
                       PPN_NEXT(LIST_SNAPSHOTS, call->vm.info.config.name),
                       "%s has no snapshot of that name; see {next}", call->vm.info.config.name);
        return;
    }
    serve(call, &(struct node_files_order){.vm = call->vm.info.id, .snapshot = snapshot->id});
}

const struct node_action node_action_snapshot_files = {.while_held = true, .run = run_snapshot};
const struct node_action node_action_snapshot_download = {.while_held = true, .run = run_snapshot};

/* Reading files needs a VM. */
static bool runs_vms(const struct node_pool *pool, const struct ppn_node_id *id)
{
    struct ppn_profile profile;
    return !node_profile_by_id(pool, id, &profile) || ppn_arch_runs_vms(profile.arch);
}

static bool can_read_for_another(const struct node_pool *pool, const struct restic_repository *repo,
                                 const struct ppn_node_id *id)
{
    return runs_vms(pool, id) &&
           (ppn_node_id_equal(id, &pool->identity.id) || node_member_alive(pool, id)) &&
           node_repository_check_reader(pool, repo, id, NULL) == PPN_OK;
}

/* A PC reads on behalf of a machine that runs no VMs, and a sealed PC can do so for any VM. All
 * members choose the same one, so that their requests wait in one queue. */
static enum ppn_error choose_runner(const struct node_call *call,
                                    const struct restic_repository *repo,
                                    struct ppn_node_id *runner, struct ppn_failure *failure)
{
    const struct node_pool *pool = call->flows->pool;
    struct node_member other;
    if (node_repository_runner(pool, repo, NULL, runner, failure) != PPN_OK)
        return failure->code;
    bool needs_pc = !runs_vms(pool, runner);
    if (!api_request_asker(call->request).local) {
        *runner = pool->identity.id;
        return needs_pc ? node_repository_check_reader(pool, repo, runner, failure)
                        : node_repository_check_runner(pool, repo, runner, failure);
    }
    for (uint32_t cursor = 0; needs_pc && node_member_next(pool, &cursor, &other);) {
        if (can_read_for_another(pool, repo, &other.id) &&
            (!runs_vms(pool, runner) || node_keys_sealed(call->flows->keys, &other.id)))
            *runner = other.id;
    }
    return needs_pc ? node_repository_check_reader(pool, repo, runner, failure) : PPN_OK;
}

/* A reader sees the path, and controls what is restored. So a sealed VM needs a sealed reader. */
static enum ppn_error check_runner(const struct node_call *call, const struct ppn_node_id *runner,
                                   struct ppn_failure *failure)
{
    char scratch[PPN_FINGERPRINT_TEXT];
    struct ppn_vm_lock into = {0};
    (void)read_receiver(call, &into);
    if (!runs_vms(call->flows->pool, runner))
        return ppn_fail(failure, PPN_ERROR_REFUSED,
                        "%s runs no VMs, so a PC of your own must read the files for it. Switch "
                        "one on, and ask there",
                        node_member_name(call->flows->pool, runner, scratch));
    if (ppn_vm_lock_sealed(&into) && !node_keys_sealed(call->flows->keys, runner))
        return ppn_fail(failure, PPN_ERROR_UNAUTHORIZED,
                        "the VM is sealed, and %s, which would read its files, is not. Choose a "
                        "snapshot, or a destination that a sealed machine can open",
                        node_member_name(call->flows->pool, runner, scratch));
    return PPN_OK;
}

static void run_backup(const struct node_call *call)
{
    const char *backup = api_request_segment(call->request, 0);
    const char *destination = api_request_parameter(call->request, "place");
    const struct node_pool *pool = call->flows->pool;
    struct ppn_node_id runner = pool->identity.id;
    struct node_files_order order = {0};
    struct restic_repository repo;
    struct ppn_failure failure;
    enum ppn_error error = node_repository_check_asker(pool, &call->asker, &failure);
    if (error == PPN_OK && (strspn(backup, "0123456789abcdef") != RESTIC_ID_TEXT - 1 ||
                            !ppn_text_copy(order.backup, sizeof(order.backup), backup)))
        error = ppn_fail(&failure, PPN_ERROR_INVALID, "that is not the full ID of a backup");
    if (error == PPN_OK)
        error = node_repository_find_readable(
            call->flows->backups, destination != NULL ? destination : "", &repo, &failure);
    if (error == PPN_OK)
        error = node_secrets_check_home(&repo, &call->asker, &failure);
    if (error == PPN_OK)
        error = choose_runner(call, &repo, &runner, &failure);
    if (error == PPN_OK)
        error = check_runner(call, &runner, &failure);
    if (error != PPN_OK) {
        api_reply_failure(call->request, &failure);
    } else if (!ppn_node_id_equal(&runner, &pool->identity.id)) {
        node_remote_forward(call->flows->remote, call->request, &runner);
    } else {
        (void)ppn_text_copy(order.destination, sizeof(order.destination), repo.location.text);
        serve(call, &order);
    }
}

const struct node_action node_action_backup_files = {.no_vm = true, .run = run_backup};
const struct node_action node_action_backup_download = {.no_vm = true, .run = run_backup};
