// SPDX-License-Identifier: ISC
#include "services/backup/restic/restic_uploads.h"

#include <stdio.h>
#include <time.h>

#include "lib/base/json.h"
#include "lib/input/text.h"
#include "services/backup/restic/restic_bucket.h"
#include "services/backup/restic/restic_child.h"

bool restic_upload_parse(struct ppn_slice line, char id[static RESTIC_ID_TEXT], int64_t *unix_ms)
{
    char text[sizeof("2000-01-01 00:00:00;") + RESTIC_ID_TEXT];
    struct tm parts = {0};
    if (!input_copy(text, sizeof(text), line))
        return false;

    const char *rest = strptime(text, "%Y-%m-%d %H:%M:%S;", &parts);
    if (rest == NULL || !restic_id_valid(rest))
        return false;

    memcpy(id, rest, RESTIC_ID_TEXT);
    *unix_ms = (int64_t)timegm(&parts) * 1000;
    return *unix_ms > 0;
}

/* By default rclone shows a time from the object's metadata, which the uploader chooses.
 * restic_child_transfer turns that off. */
enum ppn_error restic_add_upload_times(struct restic_job *job)
{
    const char *path = job->repo.location.path;
    char folder[RESTIC_LOCATION_MAX + sizeof(":s3:/snapshots")], id[RESTIC_ID_TEXT];
    const char *const rclone[] = {"lsf", "--files-only", "--format=tp", folder, NULL};
    struct os_child_result result;

    /* rclone cannot find the region. */
    if (job->repo.s3_region[0] == '\0' && restic_bucket_open(job) != PPN_OK)
        return job->failure.code;

    (void)snprintf(folder, sizeof(folder), ":s3:%s/snapshots", path + strspn(path, "/"));
    if (restic_child_transfer(job, &(struct restic_transfer){"", rclone, 0}, &result) != PPN_OK)
        return job->failure.code;

    json_t *uploads = json_object();
    bool listed =
        ppn_json_put(job->answer, "uploads", uploads) && os_child_ok(&result) && !result.truncated;
    for (struct ppn_slice rest = result.out; listed && rest.size > 0;) {
        int64_t unix_ms;
        if (restic_upload_parse(input_line(&rest), id, &unix_ms))
            listed = ppn_json_put(uploads, id, json_integer(unix_ms));
    }
    os_child_result_free(&result);

    return listed
               ? PPN_OK
               : ppn_fail(&job->failure, PPN_ERROR_IO, "cannot list the upload times in %.80s: %s",
                          job->repo.location.text, job->words);
}
