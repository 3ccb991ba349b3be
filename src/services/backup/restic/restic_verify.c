// SPDX-License-Identifier: ISC
/* The verb `verify`: one slice of a verification (services/backup/verify/verify.h). Objects are read in the order of
 * their ids, so one id is enough to continue in the next slice or the next week.
 *
 *   order   after        the last id that was read, or ""
 *           read_bytes   what the earlier slices have read
 *           limit_bytes  the weekly limit, for all slices together. Absent: read everything
 *           pending      ids of objects whose repair has failed
 *           blocked      the last repair has failed
 *           survey       find the damaged backups even if no new damage is found
 *           suspects     its keys name the pieces and objects in which a job has found damage
 *           mismatched   likewise, the pieces that did not match their names in the last survey
 *           read_only    nothing is repaired
 *           write_off    see restic_survey.h
 *   answer  after, read_bytes, pending, total_bytes, damaged_files, lost_backups, finished
 *           wrapped      the last object has been read
 *           obstacle     why the repair failed, if it did
 *           damaged, dangling, mismatched, vms   only after a survey */

#include "lib/base/json.h"
#include "lib/os/os_clock.h"
#include "services/backup/core/backup_verify.h"
#include "services/backup/restic/restic_bucket.h"
#include "services/backup/restic/restic_child.h"
#include "services/backup/restic/restic_repair.h"
#include "services/backup/restic/restic_survey.h"

enum {
    SLICE_S = 300,  /* kept short, because backups wait while a slice runs */
    SURVEYS_MAX = 8 /* each survey can uncover damage in further trees */
};

static uint64_t total_bytes(const struct restic_reader *reader)
{
    uint64_t total = 0;

    for (size_t i = 0; i < reader->object_count; i++)
        total += restic_object_is_unindexed(&reader->objects[i]) ? 0 : reader->objects[i].size;
    return total;
}

static void read_share(struct restic_repair *repair)
{
    struct restic_reader *reader = &repair->reader;
    struct restic_job *job = reader->job;
    struct ppn_instant end = ppn_after(os_clock_monotonic(), ppn_seconds(SLICE_S));
    bool all = json_object_get(job->order, "limit_bytes") == NULL, paused = false;
    uint64_t total = total_bytes(reader), done = ppn_json_count(job->order, "read_bytes");
    uint64_t limit = all ? UINT64_MAX : ppn_json_count(job->order, "limit_bytes");
    uint64_t share = all ? UINT64_MAX : backup_verify_share(total, limit);
    char after[RESTIC_ID_TEXT], id[RESTIC_ID_TEXT];
    size_t at = 0;

    (void)ppn_text_copy(after, sizeof(after), restic_job_text(job, "after"));
    for (; at < reader->object_count && !paused && restic_reader_ok(reader); at++) {
        struct restic_object *object = &reader->objects[at];
        ppn_hex(object->id.bytes, sizeof(object->id), id);
        if (strcmp(id, after) <= 0)
            continue;
        /* The first object may exceed the limit. Otherwise a large object would block the rotation
         * forever. */
        if (done >= share || (done > 0 && object->size > limit - done))
            break;

        restic_repair_check(repair, object);
        done += object->checked ? object->size : 0;
        memcpy(after, id, sizeof(after));
        restic_progress(done, share < total ? share : total);
        paused = ppn_due(end, os_clock_monotonic());
    }

    bool wrapped = share > 0 && at == reader->object_count;
    repair->read_bytes = done;
    (void)json_object_update_new(job->answer,
                                 json_pack("{s:s, s:b, s:b}", "after", wrapped ? "" : after,
                                           "wrapped", wrapped, "finished", wrapped || !paused));
}

/* Repeats the survey until it finds nothing more to repair. Returns whether a backup still refers
 * to missing data. */
static bool survey(struct restic_repair *repair)
{
    struct restic_reader *reader = &repair->reader;
    struct restic_job *job = reader->job;

    for (unsigned round = 0; round < SURVEYS_MAX; round++) {
        uint32_t known = repair->damaged_files;
        bool dangling = restic_survey(reader);

        /* The missing blobs may be in packs whose index file is gone. */
        size_t unindexed = round == 0 && dangling ? reader->unindexed_packs : 0;
        repair->stale_index |= unindexed > 0;
        if (!restic_repair_settle(repair) && repair->damaged_files == known)
            return dangling;
        if (repair->damaged_files == 0 && reader->unindexed_packs < unindexed)
            repair->damaged_files = 1;
    }

    (void)ppn_fail(&job->failure, PPN_ERROR_IO,
                   "%s shows new damage after every repair. Back up to another destination",
                   job->repo.location.text);
    return false;
}

/* A survey reads all trees, so it runs only once per rotation unless there is a sign of damage. */
static bool needs_survey(const struct restic_repair *repair)
{
    const struct restic_job *job = repair->reader.job;
    bool finished = json_is_true(json_object_get(job->answer, "finished"));

    return repair->damaged_files > 0 || json_is_true(json_object_get(job->answer, "wrapped")) ||
           (finished && (restic_job_flag(job, "survey") || repair->reader.unindexed_packs > 0));
}

static void report(const struct restic_repair *repair)
{
    const struct restic_reader *reader = &repair->reader;
    json_t *answer = reader->job->answer, *pending = json_array();
    uint64_t total = total_bytes(reader);
    total = total > repair->read_bytes ? total : repair->read_bytes; /* a repair may remove files */

    /* A rebuild that failed may still have brought unindexed packs into the index. */
    for (size_t i = 0; i < reader->object_count; i++) {
        const struct restic_object *object = &reader->objects[i];
        bool unread = repair->obstacle.code != PPN_OK && restic_object_is_unindexed(object);
        if ((object->damaged || unread) && json_array_size(pending) < RESTIC_SUSPECTS_MAX)
            (void)json_array_append_new(pending, ppn_json_hex(&object->id, sizeof(object->id)));
    }

    (void)ppn_json_put(answer, "pending", pending);
    (void)ppn_json_put(answer, "read_bytes", json_integer((json_int_t)repair->read_bytes));
    (void)ppn_json_put(answer, "total_bytes", json_integer((json_int_t)total));
    (void)ppn_json_put(answer, "damaged_files", json_integer(repair->damaged_files));
    (void)ppn_json_put(answer, "lost_backups", json_integer(repair->lost_snapshots));
    if (repair->obstacle.code != PPN_OK &&
        !ppn_json_put(answer, "obstacle", json_string(repair->obstacle.text)))
        (void)ppn_json_put(answer, "obstacle", json_string("the destination is not writable"));
}

static void verify(struct restic_repair *repair)
{
    struct restic_reader *reader = &repair->reader;
    const json_t *pending = json_object_get(reader->job->order, "pending");

    for (size_t i = 0; i < json_array_size(pending); i++) {
        struct restic_object *object = restic_reader_object(reader, json_array_get(pending, i));
        if (object != NULL)
            restic_repair_check(repair, object);
    }
    restic_repair_check_named(repair, json_object_get(reader->job->order, "suspects"));
    (void)restic_repair_settle(repair);

    read_share(repair);
    (void)restic_repair_settle(repair);

    /* New damage postpones the write-off, because the next backup may still replace the lost
     * data. */
    if (needs_survey(repair) && survey(repair) && restic_job_flag(reader->job, "write_off") &&
        repair->damaged_files == 0 && restic_repair_may_delete(repair)) {
        restic_write_off(reader);
        if (restic_reader_load(reader))
            (void)survey(repair);
    }
    report(repair);
}

enum ppn_error restic_job_verify(struct restic_job *job)
{
    struct restic_repair repair = {0};

    /* rclone cannot find a region, and an earlier release's destination has none until its first check. */
    if (job->repo.s3_region[0] == '\0' && restic_bucket_open(job) != PPN_OK)
        return job->failure.code;

    if (restic_job_flag(job, "read_only"))
        repair.obstacle.code = PPN_ERROR_READ_ONLY;
    if (restic_reader_open(&repair.reader, job))
        verify(&repair);

    restic_reader_close(&repair.reader);
    restic_remove_downloads();
    return job->failure.code;
}
