// SPDX-License-Identifier: ISC
#include "clone/clone_exports.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/log.h"
#include "node/tasks/tasks.h"

struct node_export {
    struct node_export *next;
    struct node_exports *exports;
    struct ppn_request_id task;
    struct node_spool *spool;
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
    while (export != NULL && !ppn_node_id_equal(node_spool_asker(export->spool), asker))
        export = export->next;
    return export != NULL;
}

static void forget(struct node_exports *exports, struct node_export *export)
{
    struct node_export **at = &exports->first;
    while (*at != export)
        at = &(*at)->next;
    *at = export->next;
    node_spool_close(export->spool);
    free(export);
}

void node_export_remove(struct node_exports *exports, const struct ppn_request_id *task)
{
    struct node_export *export = find(exports, task);
    struct ppn_failure failure;
    char path[OS_PATH_MAX];
    node_export_path(exports, task, path);
    if (export != NULL)
        forget(exports, export);
    if (os_file_exists(path) && os_delete(path, &failure) != PPN_OK)
        ppn_log(PPN_LOG_WARN, "export-left", "cause=\"%s\"", failure.text);
}

static void on_given_up(void *context, const struct ppn_failure *failure)
{
    struct node_export *export = context;
    char id[PPN_UUID_TEXT];
    ppn_request_id_text(&export->task, id);
    ppn_log(PPN_LOG_INFO, "export-dropped", "id=%s cause=\"%s\"", id, failure->text);
    node_export_remove(export->exports, &export->task);
}

bool node_export_offer(struct node_exports *exports, const struct ppn_request_id *task,
                       const struct ppn_node_id *asker, const struct vm_manifest *manifest)
{
    char path[OS_PATH_MAX];
    struct node_export *export = calloc(1, sizeof(*export));
    if (export == NULL)
        return false;
    node_export_path(exports, task, path);
    struct node_spool_config config = {.pool = exports->flows->pool,
                                       .transfers = exports->flows->transfers,
                                       .task = *task,
                                       .asker = *asker,
                                       .directory = path,
                                       .context = export,
                                       .done = on_given_up};
    memcpy(config.sizes, manifest->sizes, sizeof(config.sizes));
    *export = (struct node_export){exports->first, exports, *task, node_spool_open(&config)};
    if (export->spool == NULL) {
        free(export);
        return false;
    }
    exports->first = export;
    return true;
}

static bool restore(void *context, const char *name)
{
    struct node_exports *exports = context;
    struct vm_manifest manifest;
    struct ppn_request_id id;
    if (ppn_request_id_parse(name, &id) != PPN_OK)
        return true;
    const struct node_task *task = node_tasks_find(exports->flows->tasks, &id);
    if (task != NULL && !node_task_finished(task))
        return true;
    json_t *shown = task != NULL ? node_task_json(task) : NULL;
    const json_t *listed = json_object_get(json_object_get(shown, "result"), "manifest");
    if (vm_manifest_from_json(listed, &manifest, NULL) != PPN_OK ||
        !node_export_offer(exports, &id, node_task_asker(task), &manifest))
        node_export_remove(exports, &id);
    json_decref(shown);
    return true;
}

void node_exports_restore(struct node_exports *exports)
{
    char path[OS_PATH_MAX];
    root_path(exports, path);
    (void)!os_directory_each(path, restore, exports, NULL); /* there may be none */
}

void node_exports_close(struct node_exports *exports)
{
    while (exports->first != NULL)
        forget(exports, exports->first);
}
