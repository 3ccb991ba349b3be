// SPDX-License-Identifier: ISC
#include "services/backup/restic/restic_view.h"

#include <stdio.h>
#include <string.h>

#include "lib/base/json.h"
#include "lib/input/text.h"
#include "services/backup/restic/restic_child.h"
#include "services/backup/s3/s3_client.h"

enum { REMOTE_TEXT = RESTIC_LOCATION_MAX + sizeof(":s3:/config"), SHOWN_MAX = 80 };

#define PRESENT "--s3-version-at=off"

struct view {
    struct restic_job *job;
    char destination[RESTIC_LOCATION_MAX + 1];
    char folder[REMOTE_TEXT];
};

/* The caller frees `result` if this succeeds. */
static enum ppn_error run(const struct view *view, const char *const *arguments,
                          struct os_child_result *result)
{
    return restic_child_transfer(view->job, &(struct restic_transfer){"", arguments, 0}, result);
}

static bool has(struct ppn_slice text, const char *words)
{
    return input_find(text, words) < text.size;
}

static enum ppn_error no_versions(const struct view *view)
{
    return ppn_fail(&view->job->failure, PPN_ERROR_UNSUPPORTED,
                    "%.*s keeps no earlier versions, so it can be read only as it is now. That "
                    "needs a bucket with versioning or object lock",
                    SHOWN_MAX, view->destination);
}

static enum ppn_error explain(const struct view *view, const struct os_child_result *result,
                              const char *permission)
{
    struct restic_job *job = view->job;

    if (has(result->err, "NotImplemented"))
        return no_versions(view);
    if (has(result->err, "AccessDenied"))
        return ppn_fail(&job->failure, PPN_ERROR_UNAUTHORIZED,
                        "the key for %.*s does not have the permission %s, which is needed to read "
                        "earlier versions. Grant it, or use another key",
                        SHOWN_MAX, view->destination, permission);
    if (has(result->err, "InvalidAccessKeyId") || has(result->err, "SignatureDoesNotMatch"))
        return ppn_fail(&job->failure, PPN_ERROR_UNAUTHORIZED,
                        "%.*s refuses access: the key is unknown there, or its secret is wrong",
                        SHOWN_MAX, view->destination);
    if (has(result->err, "NoSuchBucket") || has(result->err, "directory not found"))
        return ppn_fail(&job->failure, PPN_ERROR_NOT_FOUND,
                        "the bucket of %.*s does not exist; check its name", SHOWN_MAX,
                        view->destination);

    /* rclone prints the cause first, and the request's ID on the lines after it. */
    char errors[2 * PPN_FAILURE_TEXT_MAX];
    (void)input_copy(errors, sizeof(errors), result->err);
    if (restic_error_explain(&(struct restic_output){&job->repo, job->node, errors, "", ""},
                             job->words, &job->failure) != PPN_ERROR_IO)
        return job->failure.code;
    return ppn_fail(&job->failure, PPN_ERROR_IO, "cannot read the versions in %.*s: %s", SHOWN_MAX,
                    view->destination, job->words);
}

void restic_view_find_region(struct restic_job *job)
{
    struct restic_repository *repo = &job->repo;
    char destination[RESTIC_LOCATION_MAX + 1];
    struct s3_client client;

    restic_location_destination(&repo->location, destination);
    s3_open(&client,
            (struct s3_account){destination + strlen("s3:"), repo->s3_key_id, repo->s3_secret,
                                repo->ca},
            repo->s3_region);
    if (s3_find_region(&client) == S3_DONE) {
        memcpy(repo->s3_region, client.region, sizeof(client.region));
        (void)ppn_json_put(job->answer, "region", json_string(client.region));
    }
    s3_close(&client);
}

/* A bucket without versioning lists its current objects as versions, which would be mistaken for a
 * view. A key may not have permission to ask, so only a clear answer counts. */
static enum ppn_error check_versioning(const struct view *view)
{
    const char *const arguments[] = {"backend", "versioning", PRESENT, view->folder, NULL};
    struct os_child_result result;
    if (run(view, arguments, &result) != PPN_OK)
        return view->job->failure.code;

    bool unversioned = os_child_ok(&result) && has(result.out, "Unversioned");
    os_child_result_free(&result);
    return unversioned ? no_versions(view) : PPN_OK;
}

/* Sets `created` to the time of the oldest version of the file "config", or to "". */
static enum ppn_error find_creation(const struct view *view, char created[static RESTIC_AS_OF_TEXT])
{
    const char *const arguments[] = {"lsf",          PRESENT,      "--s3-versions",
                                     "--files-only", "--format=t", "--include=/config{,-v*}",
                                     view->folder,   NULL};
    struct os_child_result result;
    if (run(view, arguments, &result) != PPN_OK)
        return view->job->failure.code;

    created[0] = '\0';
    for (struct ppn_slice rest = result.out; rest.size > 0;) {
        char time[RESTIC_AS_OF_TEXT];
        if (input_copy(time, sizeof(time), input_trim(input_line(&rest))) &&
            input_only(input_string(time), INPUT_DIGITS "-: ") &&
            (created[0] == '\0' || strcmp(time, created) < 0))
            memcpy(created, time, sizeof(time));
    }

    enum ppn_error error =
        os_child_ok(&result) ? PPN_OK : explain(view, &result, "s3:ListBucketVersions");
    os_child_result_free(&result);
    return error;
}

static enum ppn_error explain_absence(const struct view *view, const char *created)
{
    struct restic_job *job = view->job;
    char asked[RESTIC_AS_OF_TEXT];

    (void)snprintf(asked, sizeof(asked), "%.10s %.8s", job->repo.location.as_of,
                   job->repo.location.as_of + strlen("2000-01-01T"));
    if (created[0] == '\0')
        return ppn_fail(&job->failure, PPN_ERROR_NOT_FOUND,
                        "%.*s has no repository, and no earlier version of one. Check the "
                        "folder's name, and whether the bucket keeps versions",
                        SHOWN_MAX, view->destination);
    if (strcmp(asked, created) <= 0)
        return ppn_fail(&job->failure, PPN_ERROR_NOT_FOUND,
                        "%.*s had no repository yet at %s UTC. Choose a time after %s UTC",
                        SHOWN_MAX, view->destination, asked, created);
    return ppn_fail(&job->failure, PPN_ERROR_NOT_FOUND,
                    "the repository in %.*s had already been deleted at %s UTC. Choose an earlier "
                    "time, after %s UTC",
                    SHOWN_MAX, view->destination, asked, created);
}

static enum ppn_error read_config(const struct view *view, const char *created)
{
    const char *const arguments[] = {"cat", "--max-depth=1", "--include=/config", view->folder,
                                     NULL};
    struct os_child_result result;
    if (run(view, arguments, &result) != PPN_OK)
        return view->job->failure.code;

    enum ppn_error error = !os_child_ok(&result)  ? explain(view, &result, "s3:GetObjectVersion")
                           : result.out.size == 0 ? explain_absence(view, created)
                                                  : PPN_OK;
    os_child_result_free(&result);
    return error;
}

enum ppn_error restic_view_check(struct restic_job *job)
{
    struct view view = {.job = job};
    char created[RESTIC_AS_OF_TEXT];

    restic_location_destination(&job->repo.location, view.destination);
    (void)snprintf(view.folder, sizeof(view.folder), ":s3:%s/", job->repo.location.path + 1);

    restic_view_find_region(job);
    if (check_versioning(&view) != PPN_OK || find_creation(&view, created) != PPN_OK)
        return job->failure.code;
    return read_config(&view, created);
}
