// SPDX-License-Identifier: ISC
/* A destination's escrow contains its password, sealed to recovery phrases (services/backup/protection/escrow.h).
 *
 * It must be readable without that password, on every kind of server. So it is a second, tiny restic
 * repository with a public password, in the subfolder ppn-recovery-N. Each pool has one snapshot
 * there, and the boxes are its tags. restic cannot reinitialise a damaged repository, so the next N
 * takes over from it. */

#include "services/backup/restic/restic_escrow.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <sys/stat.h>

#include "lib/base/json.h"
#include "lib/os/os_file.h"
#include "pool/keys/backup_key.h"
#include "services/backup/restic/restic_child.h"
#include "services/backup/restic/restic_key.h"
#include "services/backup/restic/restic_view.h"

#define PUBLIC_PASSWORD "ppn-recovery"
#define BOX_TAG         "box1="

enum { ESCROWS_MAX = 4, TAG_TEXT = 80, TAGS_TEXT = 8192 };

static enum ppn_error run(struct restic_job *job, const char *const *arguments)
{
    return restic_child_run(job, &(struct restic_call){.arguments = arguments}, NULL);
}

static enum ppn_error list(struct restic_job *escrow, json_t **snapshots)
{
    const char *const arguments[] = {"snapshots", "--no-lock", "--json", "--no-cache", NULL};
    struct os_child_result result;
    if (restic_child_run(escrow, &(struct restic_call){.arguments = arguments}, &result) != PPN_OK)
        return escrow->failure.code;

    *snapshots = json_loadb((const char *)result.out.data, result.out.size, 0, NULL);
    os_child_result_free(&result);
    return PPN_OK;
}

static bool append(char path[static RESTIC_LOCATION_MAX + 1], const char *name)
{
    size_t used = strlen(path), capacity = RESTIC_LOCATION_MAX + 1 - used;
    bool separated = used == 0 || path[used - 1] == '/';
    return (size_t)snprintf(path + used, capacity, "%s%s", separated ? "" : "/", name) < capacity;
}

/* Makes `escrow` a job for the subfolder with this number. The caller closes its folder. */
static enum ppn_error open_escrow(const struct restic_job *job, int number, bool create,
                                  struct restic_job *escrow)
{
    struct restic_location *location = &escrow->repo.location;
    char name[TAG_TEXT];
    (void)snprintf(name, sizeof(name), "ppn-recovery-%d", number);

    *escrow = *job;
    escrow->folder = -1;
    (void)ppn_text_copy(escrow->repo.password, sizeof(escrow->repo.password), PUBLIC_PASSWORD);
    if (!append(location->text, name) || !append(location->path, name))
        return ppn_fail(&escrow->failure, PPN_ERROR_TOO_BIG, "its path is too long");
    if (job->folder < 0)
        return PPN_OK;

    if (!create || mkdirat(job->folder, name, 0700) == 0 || errno == EEXIST)
        escrow->folder = openat(job->folder, name, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
    if (escrow->folder >= 0)
        return PPN_OK;
    return ppn_fail(&escrow->failure, os_errno(errno), "cannot open %s: %s", location->text,
                    strerror(errno));
}

/* ---- reading ---- */

void restic_escrow_boxes(const json_t *snapshots, json_t *boxes)
{
    for (size_t i = 0; i < json_array_size(snapshots); i++) {
        const json_t *tags = json_object_get(json_array_get(snapshots, i), "tags");
        for (size_t k = 0; k < json_array_size(tags) && json_array_size(boxes) < RESTIC_BOXES_MAX;
             k++) {
            const char *tag = json_string_value(json_array_get(tags, k));
            struct backup_box box;
            if (tag != NULL && strncmp(tag, BOX_TAG, strlen(BOX_TAG)) == 0 &&
                ppn_unhex(tag + strlen(BOX_TAG), box.bytes, sizeof(box)) == PPN_OK)
                (void)json_array_append_new(boxes, json_string(tag + strlen(BOX_TAG)));
        }
    }
}

/* An escrow that cannot be read is skipped, since the owner can still use the password. */
enum ppn_error restic_job_boxes(struct restic_job *job)
{
    json_t *boxes = json_array();
    if (!ppn_json_put(job->answer, "boxes", boxes))
        return ppn_fail(&job->failure, PPN_ERROR_NO_MEMORY, "out of memory");
    if (restic_location_is_view(&job->repo.location))
        restic_view_find_region(job);

    for (int number = 1; number <= ESCROWS_MAX; number++) {
        json_auto_t *snapshots = NULL;
        struct restic_job escrow;
        if (open_escrow(job, number, false, &escrow) == PPN_OK &&
            list(&escrow, &snapshots) == PPN_OK)
            restic_escrow_boxes(snapshots, boxes);
        os_close(&escrow.folder);
    }
    return PPN_OK;
}

/* ---- writing ---- */

/* Whether the snapshot has the tag FIELD=VALUE, with the value of that field of the order. */
static bool has_tag(const struct restic_job *job, const json_t *snapshot, const char *field)
{
    char tag[TAG_TEXT];
    (void)snprintf(tag, sizeof(tag), "%s=%s", field, restic_job_text(job, field));
    return ppn_json_has(json_object_get(snapshot, "tags"), tag);
}

/* restic refuses an empty snapshot, so this one contains a note for whoever finds it. */
static enum ppn_error add_snapshot(struct restic_job *escrow)
{
    static const char path[] = "tmp/README";
    static const char note[] = "PPN opens these backups with the recovery phrase and the tags of "
                               "this snapshot.\n";
    const json_t *boxes = json_object_get(escrow->order, "boxes");
    char tags[TAGS_TEXT];

    size_t used =
        (size_t)snprintf(tags, sizeof(tags), "--tag=pool=%s,digest=%s",
                         restic_job_text(escrow, "pool"), restic_job_text(escrow, "digest"));
    for (size_t i = 0; i < json_array_size(boxes) && used < sizeof(tags); i++)
        used += (size_t)snprintf(tags + used, sizeof(tags) - used, "," BOX_TAG "%s",
                                 json_string_value(json_array_get(boxes, i)));
    if (json_array_size(boxes) == 0 || used >= sizeof(tags))
        return ppn_fail(&escrow->failure, PPN_ERROR_INVALID, "the password could not be sealed");

    if (os_file_replace(path, ppn_slice(note, strlen(note)), 0600, &escrow->failure) != PPN_OK)
        return escrow->failure.code;
    return run(escrow, (const char *const[]){"backup", "--quiet", "--force", "--host=ppn", tags,
                                             path, NULL});
}

/* The boxes of other pools are kept, because their backups may still be here. A server that forbids
 * deletion also keeps the outdated boxes. That is not a failure, because the current phrase opens
 * the backups. */
static void forget_outdated(struct restic_job *escrow, const json_t *snapshots)
{
    for (size_t i = 0; i < json_array_size(snapshots); i++) {
        const json_t *snapshot = json_array_get(snapshots, i);
        const char *id = ppn_json_text(snapshot, "id");
        if (has_tag(escrow, snapshot, "pool") && !has_tag(escrow, snapshot, "digest") &&
            restic_id_valid(id) &&
            run(escrow, (const char *const[]){"forget", "--quiet", id, NULL}) ==
                PPN_ERROR_READ_ONLY)
            return;
    }
}

static enum ppn_error deposit(struct restic_job *escrow)
{
    json_auto_t *snapshots = NULL;
    enum ppn_error error = list(escrow, &snapshots);
    if (error == PPN_ERROR_NOT_FOUND) {
        error = run(escrow, (const char *const[]){"init", "--quiet", NULL});
        if (error == PPN_OK && escrow->folder >= 0)
            restic_key_make_cheap(escrow);
    }

    bool stored = false;
    for (size_t i = 0; i < json_array_size(snapshots); i++)
        stored = stored || (has_tag(escrow, json_array_get(snapshots, i), "pool") &&
                            has_tag(escrow, json_array_get(snapshots, i), "digest"));
    if (error == PPN_OK && !stored)
        error = add_snapshot(escrow);

    if (error == PPN_OK)
        forget_outdated(escrow, snapshots);
    return error;
}

/* A damaged key file looks like a wrong password. */
static bool is_damage(const struct ppn_failure *failure)
{
    return failure->code == PPN_ERROR_CORRUPT || failure->code == PPN_ERROR_IO ||
           failure->advice.cause == PPN_CAUSE_PASSWORD_WRONG;
}

enum ppn_error restic_job_deposit(struct restic_job *job)
{
    /* Nothing is written unless the repository is there, since another disk may be mounted. */
    if (run(job, (const char *const[]){"cat", "--no-lock", "config", NULL}) != PPN_OK)
        return job->failure.code = PPN_ERROR_UNREACHABLE;

    for (int number = 1;; number++) {
        struct restic_job escrow;
        bool stored =
            open_escrow(job, number, true, &escrow) == PPN_OK && deposit(&escrow) == PPN_OK;
        os_close(&escrow.folder);
        if (stored)
            return PPN_OK;

        if (number == ESCROWS_MAX || !is_damage(&escrow.failure)) {
            job->failure = escrow.failure;
            return job->failure.code;
        }
    }
}
