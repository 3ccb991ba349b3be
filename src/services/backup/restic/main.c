// SPDX-License-Identifier: ISC
/* ppn-backup: see restic_order.h. */

#include <fcntl.h>
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "lib/base/advice_json.h"
#include "lib/os/os_process.h"
#include "services/backup/restic/restic_bucket.h"
#include "services/backup/restic/restic_child.h"
#include "services/backup/restic/restic_key.h"
#include "services/backup/restic/restic_settings.h"
#include "services/backup/restic/restic_uploads.h"
#include "services/backup/restic/restic_view.h"

static enum ppn_error read_config(struct restic_job *job)
{
    const char *const arguments[] = {"cat", "--no-lock", "config", NULL};
    struct os_child_result result;
    if (restic_child_run(job, &(struct restic_call){.arguments = arguments}, &result) != PPN_OK)
        return job->failure.code;
    json_t *config = json_loadb((const char *)result.out.data, result.out.size, 0, NULL);
    int failed = json_object_set(job->answer, "repository", json_object_get(config, "id"));
    json_decref(config);
    os_child_result_free(&result);
    return failed ? ppn_fail(&job->failure, PPN_ERROR_CORRUPT, "the repository %s has no ID",
                             job->repo.location.text)
                  : PPN_OK;
}

/* The key is checked only where a repository exists or is about to be created, because the check
 * stores an object. */
static enum ppn_error prepare(struct restic_job *job)
{
    const char *const arguments[] = {"init", "--quiet", NULL};
    if (restic_location_is_view(&job->repo.location))
        return restic_view_check(job) != PPN_OK ? job->failure.code : read_config(job);

    enum ppn_error error = restic_bucket_open(job) != PPN_OK ? job->failure.code : read_config(job);
    if (error != PPN_OK)
        error = restic_bucket_explain(job);
    bool creates = error == PPN_ERROR_NOT_FOUND && restic_job_flag(job, "create");
    if (creates)
        error = restic_bucket_require(job);
    if (error == PPN_OK)
        error = restic_bucket_check(job);
    if (error != PPN_OK || !creates || restic_job_flag(job, "probe"))
        return error;

    error = restic_child_run(job, &(struct restic_call){.arguments = arguments}, NULL);
    if (error == PPN_OK && job->folder >= 0 && json_is_true(json_object_get(job->order, "drawn")))
        restic_key_make_cheap(job);
    if (error != PPN_OK || read_config(job) != PPN_OK)
        return job->failure.code;

    /* restic may have created the bucket just now. */
    return restic_bucket_open(job) != PPN_OK ? job->failure.code : restic_bucket_check(job);
}

/* If the list is too long, drops its oldest incomplete snapshots, so that they cannot push a backup
 * off the list. */
static size_t drop_leftovers(struct restic_snapshot *all, size_t count)
{
    size_t kept = 0;

    for (size_t i = 0; i < count; i++)
        if (all[i].complete || kept + count - i <= RESTIC_SNAPSHOTS_MAX)
            all[kept++] = all[i];
    return kept;
}

static enum ppn_error store(struct restic_job *job)
{
    if (restic_job_flag(job, "writes") &&
        (restic_bucket_open(job) != PPN_OK || restic_bucket_check(job) != PPN_OK))
        return job->failure.code;
    return restic_job_store(job);
}

static enum ppn_error list(struct restic_job *job)
{
    struct restic_snapshot *all;
    size_t count;
    if (restic_child_list(job, &all, &count) != PPN_OK)
        return job->failure.code;
    count = drop_leftovers(all, count);
    json_t *entries = json_array();
    int failed = json_object_set_new(job->answer, "snapshots", entries);
    for (size_t i = count > RESTIC_SNAPSHOTS_MAX ? count - RESTIC_SNAPSHOTS_MAX : 0;
         !failed && i < count; i++)
        failed = json_array_append_new(entries, restic_snapshot_json(&all[i]));
    free(all);
    return failed ? ppn_fail(&job->failure, PPN_ERROR_NO_MEMORY, "out of memory") : PPN_OK;
}

static enum ppn_error list_uploads(struct restic_job *job)
{
    return list(job) != PPN_OK ? job->failure.code : restic_add_upload_times(job);
}

static enum ppn_error run(struct restic_job *job)
{
    const json_t *given = json_object_get(job->order, "arguments");
    const char **arguments = (const char **)calloc(json_array_size(given) + 1, sizeof(*arguments));
    if (arguments == NULL)
        return ppn_fail(&job->failure, PPN_ERROR_NO_MEMORY, "out of memory");
    for (size_t i = 0; i < json_array_size(given); i++)
        arguments[i] = json_string_value(json_array_get(given, i));
    enum ppn_error error = restic_child_run(
        job, &(struct restic_call){.arguments = arguments, .duration = RESTIC_LONG}, NULL);
    free((void *)arguments);
    return error;
}

static const struct {
    const char *name;
    enum ppn_error (*run)(struct restic_job *job);
    bool alone;
} verbs[] = {{"prepare", prepare, false},
             {"deposit", restic_job_deposit, false},
             {"boxes", restic_job_boxes, false},
             {"list", list, false},
             {"uploads", list_uploads, false},
             {"describe", restic_job_describe_all, false},
             {"run", run, true},
             {"sums", restic_job_checksums, true},
             {"store", store, true},
             {"fetch", restic_job_fetch, false},
             {"check", restic_job_fetch, false},
             {"verify", restic_job_verify, true},
             {"protection", restic_job_protection, false},
             {"dump", restic_job_dump, false},
             {"serve", restic_job_serve, false},
             {"forward", restic_job_forward, false},
             {"unpack", restic_job_unpack, false}};

static enum ppn_error dispatch(struct restic_job *job)
{
    job->node = restic_job_text(job, "node");
    job->accept_damage = restic_job_flag(job, "accept_damage");
    for (size_t i = 0; i < sizeof(verbs) / sizeof(verbs[0]); i++)
        if (strcmp(verbs[i].name, restic_job_text(job, "verb")) == 0 &&
            restic_repository_read(json_object_get(job->order, "place"), &job->repo))
            return restic_job_enter(job, verbs[i].alone) != PPN_OK ? job->failure.code
                                                                   : verbs[i].run(job);
    return ppn_fail(&job->failure, PPN_ERROR_VERSION,
                    "ppn-backup does not understand ppn-node: restart ppn-node after an upgrade");
}

/* Drops bytes from the end until the text is UTF-8, since a cut may have split a character. */
static json_t *valid_text(char *text)
{
    json_t *string = json_string(text);
    for (size_t length = strlen(text); string == NULL && length > 0; string = json_string(text))
        text[--length] = '\0';
    return string;
}

int main(int argc, char **)
{
    if (argc != 1 || fcntl(RESTIC_PROGRESS_FD, F_GETFD) < 0 || sodium_init() < 0) {
        (void)fputs("ppn-backup is run by ppn-node; see ppn backup --help\n", stderr);
        return 2;
    }
    os_process_harden();
    json_t *order = json_loadf(stdin, 0, NULL);
    struct restic_job job = {.order = order,
                             .answer = json_object(),
                             .work = -1,
                             .folder = -1,
                             .files = {-1, -1, -1, -1, -1}};
    enum ppn_error error = dispatch(&job);
    if (error == PPN_ERROR_NOT_FOUND)
        error = PPN_ERROR_UNREACHABLE;
    if (error != PPN_OK) {
        (void)json_object_set_new(job.answer, "error", json_string(ppn_error_name(error)));
        (void)json_object_set_new(job.answer, "text", valid_text(job.failure.text));
        (void)ppn_advice_add(job.answer, &job.failure.advice);
    }
    bool told = json_dumpf(job.answer, stdout, JSON_COMPACT) == 0 && fflush(stdout) == 0;
    /* The leak check of the sanitizers cannot attach to a process that has changed its user. */
    _exit(told ? 0 : 1);
}
