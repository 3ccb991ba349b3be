// SPDX-License-Identifier: ISC
#include "backup/errand_host.h"

#include <stdio.h>
#include <stdlib.h>

#include "backup/backup_source.h"
#include "backup/errand.h"
#include "base/log.h"
#include "node/transfer/transfer.h"
#include "os/os_file.h"

static const struct ppn_failure no_memory = {PPN_ERROR_NO_MEMORY, "out of memory"};

struct node_errand_host {
    const struct node_flows *flows;
    struct node_restics *restics;
    struct errand *first;
    char folder[NODE_PATH_MAX + 32];
};

struct errand {
    struct errand *next;
    struct node_errand_host *host;
    struct ppn_request_id id;
    struct ppn_node_id asker;
    char folder[OS_PATH_MAX]; /* of a fetch; else "" */
    struct node_restic *job;
    uint64_t done_bytes, total_bytes;
    json_t *ready;
    struct ppn_failure failure;
    struct os_timer silence;
};

static void delete_folder(const char *folder)
{
    struct ppn_failure failure;
    if (folder[0] != '\0' && os_delete(folder, &failure) != PPN_OK)
        ppn_log(PPN_LOG_WARN, "backup-leftover", "%s", failure.text);
}

static void end_errand(void *context)
{
    struct errand *errand = context, **at = &errand->host->first;
    while (*at != errand)
        at = &(*at)->next;
    *at = errand->next;
    for (enum vm_manifest_file file = 0; file < VM_MANIFEST_FILES; file++) {
        struct ppn_hash key = node_errand_file_key(&errand->id, file);
        node_transfer_withdraw(errand->host->flows->transfers, &key);
    }
    os_timer_stop(&errand->silence);
    node_restic_cancel(errand->job);
    delete_folder(errand->folder);
    json_decref(errand->ready);
    free(errand);
}

static void offer(struct errand *errand, enum vm_manifest_file file)
{
    struct ppn_hash key = node_errand_file_key(&errand->id, file);
    const char *name = vm_manifest_file_name(file);
    char path[OS_PATH_MAX];
    if (os_path_join(path, sizeof(path), errand->folder, name) != PPN_OK || !os_file_exists(path) ||
        node_transfer_offer(errand->host->flows->transfers, &key, &errand->asker, path,
                            &errand->failure) != PPN_OK)
        return;
    if (json_object_set_new(json_object_get(errand->ready, "files"), name, json_true()) != 0)
        errand->failure = no_memory;
}

static void on_done(void *context, const struct node_restic_result *result,
                    const struct ppn_failure *failure)
{
    struct errand *errand = context;
    errand->job = NULL;
    if (failure == NULL)
        errand->ready =
            json_pack("{s:s, s:O, s:{}}", "state", "ready", "answer", result->answer, "files");
    if (errand->ready == NULL)
        errand->failure = failure != NULL ? *failure : no_memory;
    else if (errand->folder[0] != '\0')
        for (enum vm_manifest_file file = 0; file < VM_MANIFEST_FILES; file++)
            offer(errand, file);
}

static void on_progress(void *context, uint64_t done_bytes, uint64_t total_bytes)
{
    struct errand *errand = context;
    errand->done_bytes = done_bytes;
    errand->total_bytes = total_bytes;
}

static void run(struct errand *errand, const struct node_errand_request *request)
{
    struct node_restics *restics = errand->host->restics;
    struct node_restic_request work = {request->place, errand, on_done, on_progress};
    char name[PPN_UUID_TEXT];
    if (request->verb == NODE_ERRAND_LIST) {
        errand->job = node_restic_list(restics, &work);
    } else if (request->verb == NODE_ERRAND_DESCRIBE) {
        errand->job = node_restic_describe(restics, &work, request->snapshot);
    } else {
        ppn_request_id_text(&errand->id, name);
        (void)snprintf(errand->folder, sizeof(errand->folder), "%s/%s", errand->host->folder, name);
        if (os_directory_make_all(errand->folder, 0700, &errand->failure) != PPN_OK)
            return;
        errand->job = node_restic_fetch(restics, &work, request->snapshot, errand->folder);
    }
    if (errand->job == NULL)
        errand->failure = no_memory;
}

static json_t *begin(struct node_errand_host *host, const struct node_errand_request *request)
{
    struct errand *errand = malloc(sizeof(*errand));
    if (errand == NULL)
        return NULL;
    *errand = (struct errand){
        .next = host->first, .host = host, .id = request->id, .asker = request->asker};
    host->first = errand;
    os_timer_init(&errand->silence, host->flows->pool->loop, end_errand, errand);
    os_timer_after(&errand->silence, ppn_seconds(NODE_BACKUP_PATIENCE_S));
    run(errand, request);
    return json_pack("{s:s}", "state", "begun");
}

json_t *node_errand_host_answer(struct node_errand_host *host,
                                const struct node_errand_request *request,
                                struct ppn_failure *failure)
{
    struct errand *errand = host->first;
    uint32_t count = 0;
    for (; errand != NULL && !ppn_request_id_equal(&errand->id, &request->id); count++)
        errand = errand->next;
    *failure = no_memory;
    if (errand != NULL && !ppn_node_id_equal(&errand->asker, &request->asker)) {
        (void)ppn_fail(failure, PPN_ERROR_CONFLICT, "another machine uses this id");
    } else if (request->verb == NODE_ERRAND_END) {
        if (errand != NULL)
            end_errand(errand);
        return json_pack("{s:s}", "state", "ended");
    } else if (errand == NULL && count == NODE_ERRANDS_MAX) {
        (void)ppn_fail(failure, PPN_ERROR_BUSY, "%s reads too many backups; try again later",
                       host->flows->pool->name);
    } else if (errand == NULL) {
        return begin(host, request);
    } else if (errand->failure.code != PPN_OK) {
        *failure = errand->failure;
        end_errand(errand);
    } else {
        os_timer_after(&errand->silence, ppn_seconds(NODE_BACKUP_PATIENCE_S));
        return errand->ready != NULL ? json_incref(errand->ready)
                                     : json_pack("{s:s, s:I, s:I}", "state", "working",
                                                 "done_bytes", (json_int_t)errand->done_bytes,
                                                 "total_bytes", (json_int_t)errand->total_bytes);
    }
    return NULL;
}

struct node_errand_host *node_errand_host_open(const struct node_flows *flows,
                                               struct node_restics *restics)
{
    struct node_errand_host *host = calloc(1, sizeof(*host));
    if (host == NULL)
        return NULL;
    host->flows = flows;
    host->restics = restics;
    (void)snprintf(host->folder, sizeof(host->folder), "%s/backup/errands",
                   flows->pool->options.state_dir);
    delete_folder(host->folder);
    return host;
}

void node_errand_host_close(struct node_errand_host *host)
{
    for (struct errand *errand = host != NULL ? host->first : NULL, *next; errand != NULL;
         errand = next) {
        next = errand->next;
        end_errand(errand);
    }
    free(host);
}
