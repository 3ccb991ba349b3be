// SPDX-License-Identifier: ISC
#include "services/clone/clone_exports.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "api/api_backend.h"
#include "lib/base/log.h"
#include "node/tasks/tasks.h"
#include "vm/host/damage/vm_flatten.h"
#include "vm/host/operations/vm_snapshot.h"

enum { TIDY_AGAIN_S = 2, TIDY_TRIES = 30 };

struct node_export {
    struct node_export *next;
    struct node_exports *exports;
    struct ppn_request_id task, vm;
    struct node_spool *spool; /* NULL while the export is being cleaned up */
    struct vm_flatten *flat;
    struct os_timer tidy;
    struct vm_hold *hold;
    struct vm_snapshot_op *op;
    uint32_t failures;
    struct api_request *request; /* the request to remove the export */
};

static void root_path(const struct node_exports *exports, char path[static OS_PATH_MAX])
{
    (void)snprintf(path, OS_PATH_MAX, "%s/exports", exports->flows->pool->options.state_dir);
}

void node_export_path(const struct node_exports *exports, const struct ppn_request_id *task,
                      char path[static OS_PATH_MAX])
{
    char id[PPN_UUID_TEXT];
    ppn_request_id_text(task, id);
    (void)snprintf(path, OS_PATH_MAX, "%s/exports/%s", exports->flows->pool->options.state_dir, id);
}

enum ppn_error node_export_make(const struct node_exports *exports,
                                const struct ppn_request_id *task, struct ppn_failure *failure)
{
    char path[OS_PATH_MAX];
    root_path(exports, path);
    enum ppn_error error = os_directory_make(path, 0700, failure);
    node_export_path(exports, task, path);
    return error != PPN_OK ? error : os_directory_make(path, 0700, failure);
}

static struct node_export *find(const struct node_exports *exports,
                                const struct ppn_request_id *task)
{
    struct node_export *export = exports->first;
    while (export != NULL && !ppn_request_id_equal(&export->task, task))
        export = export->next;
    return export;
}

struct node_spool *node_export_spool(const struct node_exports *exports,
                                     const struct ppn_request_id *task)
{
    const struct node_export *export = find(exports, task);
    return export != NULL ? export->spool : NULL;
}

bool node_exports_wait_for(const struct node_exports *exports, const struct ppn_node_id *asker)
{
    const struct node_export *export = exports->first;
    while (export != NULL &&
           (export->spool == NULL || !ppn_node_id_equal(node_spool_asker(export->spool), asker)))
        export = export->next;
    return export != NULL;
}

static void delete_folder(const struct node_exports *exports, const struct ppn_request_id *task)
{
    struct ppn_failure failure;
    char path[OS_PATH_MAX];
    node_export_path(exports, task, path);
    if (os_file_exists(path) && os_delete(path, &failure) != PPN_OK)
        ppn_log(PPN_LOG_WARN, "export-left", "cause=\"%s\"", failure.text);
}

static void map_path(const struct node_export *export, char path[static OS_PATH_MAX])
{
    node_export_path(export->exports, &export->task, path);
    (void)snprintf(path + strlen(path), OS_PATH_MAX - strlen(path), "/" NODE_EXPORT_MAP);
}

static void stop_offering(struct node_export *export)
{
    node_spool_close(export->spool);
    vm_flatten_close(export->flat);
    export->spool = NULL;
    export->flat = NULL;
}

static void release_vm(struct node_export *export)
{
    struct api_request *request = export->request;
    vm_snapshot_abandon(export->op);
    vm_hold_release(export->hold);
    export->op = NULL;
    export->hold = NULL;
    export->request = NULL;
    if (request != NULL)
        api_reply_done(request, "the files were removed");
}

static void forget(struct node_export *export)
{
    struct node_export **at = &export->exports->first;
    while (*at != export)
        at = &(*at)->next;
    *at = export->next;
    stop_offering(export);
    release_vm(export);
    os_timer_stop(&export->tidy);
    free(export);
}

/* ---- the temporary snapshot ---- */

static void on_tidied(void *context, const struct vm_snapshot *, const struct ppn_failure *failure)
{
    struct node_export *export = context;
    export->op = NULL;
    if (failure != NULL && ++export->failures < TIDY_TRIES) {
        release_vm(export);
        os_timer_after(&export->tidy, ppn_seconds(TIDY_AGAIN_S));
        return;
    }
    if (failure != NULL) /* the VM's next snapshot removes the leftover one */
        ppn_log(PPN_LOG_WARN, "export-left", "cause=\"%s\"", failure->text);
    delete_folder(export->exports, &export->task);
    forget(export);
}

static void tidy(void *context)
{
    static struct vm_snapshots list;
    struct node_export *export = context;
    const struct node_flows *flows = export->exports->flows;
    struct vm_snapshot_request request = {.verb = VM_SNAPSHOT_TIDY,
                                          .id = export->task,
                                          .name = "",
                                          .done = on_tidied,
                                          .context = export};
    struct ppn_failure failure;
    if (vm_host_snapshots(flows->host, &export->vm, &list, &failure) != PPN_OK ||
        vm_snapshots_by_id(&list, &export->task) == NULL) {
        on_tidied(export, NULL, NULL);
        return;
    }
    if (node_tasks_holder(flows->tasks, &export->vm) != NULL ||
        vm_hold_take(flows->host, &export->vm, "the snapshot of an export is being removed", NULL,
                     NULL, &export->hold, &failure) != PPN_OK) {
        release_vm(export);
        os_timer_after(&export->tidy, ppn_seconds(TIDY_AGAIN_S));
    } else if (vm_hold_guest(export->hold) == VM_HOLD_GONE) {
        on_tidied(export, NULL, NULL);
    } else if (vm_snapshot_begin(export->hold, &request, &export->op, &failure) != PPN_OK) {
        on_tidied(export, NULL, &failure);
    }
}

static void on_request_gone(void *context, struct api_request *)
{
    ((struct node_export *)context)->request = NULL;
}

void node_export_remove(struct node_exports *exports, const struct ppn_request_id *task,
                        struct api_request *request)
{
    struct node_export *export = find(exports, task);
    char map[OS_PATH_MAX];
    if (export == NULL) {
        delete_folder(exports, task);
        return;
    }
    stop_offering(export);
    map_path(export, map);
    /* if this fails, the export is offered again for a while after a restart */
    (void)!os_file_remove(map, NULL);
    export->request = request;
    if (request != NULL)
        api_request_watch(request, &(struct api_watch){.context = export, .gone = on_request_gone});
    tidy(export);
}

/* ---- offering ---- */

static void on_given_up(void *context, const struct ppn_failure *failure)
{
    struct node_export *export = context;
    char id[PPN_UUID_TEXT];
    ppn_request_id_text(&export->task, id);
    ppn_log(PPN_LOG_INFO, "export-dropped", "id=%s cause=\"%s\"", id, failure->text);
    node_export_remove(export->exports, &export->task, NULL);
}

static struct node_export *add(struct node_exports *exports, const struct node_task *task)
{
    struct node_export *export = malloc(sizeof(*export));
    if (export == NULL)
        return NULL;
    *export = (struct node_export){.next = exports->first,
                                   .exports = exports,
                                   .task = *node_task_id(task),
                                   .vm = *node_task_vm(task)};
    os_timer_init(&export->tidy, exports->flows->pool->loop, tidy, export);
    exports->first = export;
    return export;
}

/* An export of 0.3.0 has no snapshot. Its folder contains the complete disk. */
static enum ppn_error offer(struct node_export *export, const struct node_task *task,
                            const json_t *result, struct ppn_failure *failure)
{
    const struct node_flows *flows = export->exports->flows;
    const char *text = json_string_value(json_object_get(result, "snapshot_id"));
    char path[OS_PATH_MAX];
    struct vm_manifest manifest;
    struct ppn_request_id snapshot;
    map_path(export, path);
    if (vm_manifest_from_json(json_object_get(result, "manifest"), &manifest, failure) != PPN_OK ||
        (text != NULL && ppn_request_id_parse(text, &snapshot) == PPN_OK &&
         vm_flatten_open(flows->host, &export->vm, &snapshot, path, false, &export->flat, failure)))
        return failure->code;
    node_export_path(export->exports, &export->task, path);
    struct node_spool_config config = {.pool = flows->pool,
                                       .transfers = flows->transfers,
                                       .task = export->task,
                                       .asker = *node_task_asker(task),
                                       .directory = path,
                                       .flat = export->flat,
                                       .context = export,
                                       .done = on_given_up};
    memcpy(config.sizes, manifest.sizes, sizeof(config.sizes));
    export->spool = node_spool_open(&config);
    return export->spool != NULL ? PPN_OK : ppn_fail(failure, PPN_ERROR_NO_MEMORY, "out of memory");
}

enum ppn_error node_export_offer(struct node_exports *exports, const struct node_task *task,
                                 const json_t *result, struct ppn_failure *failure)
{
    struct node_export *export = add(exports, task);
    if (export == NULL)
        return ppn_fail(failure, PPN_ERROR_NO_MEMORY, "out of memory");
    enum ppn_error error = offer(export, task, result, failure);
    if (error != PPN_OK)
        forget(export);
    return error;
}

static bool restore_one(void *context, const char *name)
{
    struct node_exports *exports = context;
    struct ppn_failure failure;
    struct ppn_request_id id;
    if (ppn_request_id_parse(name, &id) != PPN_OK)
        return true;
    const struct node_task *task = node_tasks_find(exports->flows->tasks, &id);
    if (task != NULL && !node_task_finished(task))
        return true;
    json_auto_t *shown = task != NULL ? node_task_json(task) : NULL;
    struct node_export *export = task != NULL ? add(exports, task) : NULL;
    if (export == NULL || offer(export, task, json_object_get(shown, "result"), &failure) != PPN_OK)
        node_export_remove(exports, &id, NULL);
    return true;
}

/* This runs from the loop, because the VMs are loaded only after the tasks. */
static void restore(void *context)
{
    char path[OS_PATH_MAX];
    root_path(context, path);
    (void)!os_directory_each(path, restore_one, context, NULL); /* the folder may not exist */
}

void node_exports_open(struct node_exports *exports, const struct node_flows *flows)
{
    exports->flows = flows;
    os_timer_init(&exports->restore, flows->pool->loop, restore, exports);
    os_timer_after(&exports->restore, ppn_ms(0));
}

void node_exports_close(struct node_exports *exports)
{
    os_timer_stop(&exports->restore);
    for (struct node_export *export = exports->first, *next; export != NULL; export = next) {
        next = export->next;
        forget(export);
    }
}
