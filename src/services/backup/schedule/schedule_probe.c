// SPDX-License-Identifier: ISC
/* Finds out between two backups whether the runner can still use a destination.
 *
 * The result of each listing on the runner goes into the report, whoever has asked for it. The runner
 * also *probes*: it lists the destination when it takes over, when the mounts of a folder change or
 * its disk refuses writes, when that disk fills up or has space again, and with a back-off while the
 * destination is unavailable for another reason. A disk that stays mounted is not woken. */

#include <sodium.h>
#include <string.h>

#include "lib/base/hash.h"
#include "lib/base/json.h"
#include "lib/base/step.h"
#include "lib/os/os_mounts.h"
#include "lib/os/os_space.h"
#include "services/backup/schedule/schedule_state.h"

enum {
    DISK_PROBE_S = 10,
    FULL_SHIFT = 12 /* a check's result has a sum of error numbers, and then a bit for each disk */
};

static_assert(FULL_SHIFT + NODE_REPOSITORIES_MAX < 31);

/* Only a listing follows symbolic links, because that may wake a disk or wait for a server. */
static void note_real_path(struct schedule_probe *probe, const char *key, const json_t *answer)
{
    if (probe->real_paths == NULL)
        probe->real_paths = json_object();
    if (json_is_string(json_object_get(answer, "real_path")))
        (void)json_object_set(probe->real_paths, key, json_object_get(answer, "real_path"));
}

void schedule_note_listing(void *context, const char *location, const json_t *answer,
                           const struct ppn_failure *failure)
{
    struct node_schedule *schedule = context;
    const struct node_pool *pool = schedule->flows->pool;
    struct report_event event = {.kind = REPORT_LISTED, .at_ms = schedule_clock(schedule).unix_ms};
    struct ppn_failure unwritable;

    restic_repository_key(location, event.repo);
    if (schedule->second->on && schedule_disks_have(schedule->second, event.repo))
        schedule = schedule->second;
    if (!schedule_is_runner(schedule) || !schedule_disks_have(schedule, event.repo) ||
        pool->stopping)
        return;

    if (failure == NULL)
        note_real_path(&schedule->probe, event.repo, answer);
    if (failure == NULL && schedule_check_writable(schedule, answer, &unwritable) != PPN_OK)
        failure = &unwritable;
    if (failure != NULL) {
        report_note(event.note, "%s", failure->text);
        event.advice = ppn_advice_pack(failure->advice);
    }
    if (strcmp(event.note, schedule_last_listing(schedule, event.repo)->note) != 0)
        node_report_add(schedule->report, event);
}

/* Changes with the destinations, and with the mounts of those that are folders. Adds a file to
 * `files` for each folder that can be checked without waking its disk. */
static uint64_t digest_of(const struct node_schedule *schedule, json_t *files)
{
    struct restic_repository repo;
    uint64_t digest = 0;

    for (uint32_t i = 0; i < schedule->disks.count; i++) {
        const char *key = schedule->disks.keys[i];
        digest += ppn_hash64((struct ppn_hash_key){}, ppn_slice(key, strlen(key)));
        if (schedule->repo.location.kind != RESTIC_FOLDER ||
            node_repository_find(schedule->backups, key, &repo, NULL) != PPN_OK)
            continue;

        const char *real = json_string_value(json_object_get(schedule->probe.real_paths, key));
        const char *path = real != NULL ? real : repo.location.path;
        struct os_mounts mounts = os_mounts_above(OS_MOUNTS_TABLE, path);
        digest += mounts.digest;
        /* Until a listing has succeeded, the path may hide a link to an automounted share. */
        if (mounts.is_local && real != NULL)
            (void)json_array_append_new(files, json_pack("{s:s+, s:b}", "path", path, "/config",
                                                         "fails_silently", mounts.fails_silently));
    }
    sodium_memzero(&repo, sizeof(repo));
    return digest;
}

/* The sum changes when any of the disks fails, fills up or recovers. */
static int check_files(void *context)
{
    const struct schedule_probe *probe = context;
    int sum = 0;

    for (size_t i = 0; i < json_array_size(probe->files); i++) {
        const json_t *file = json_array_get(probe->files, i);
        const char *path = ppn_json_text(file, "path");
        if (json_is_true(json_object_get(file, "fails_silently")))
            sum += os_disk_probe_file(path, false);
        if (backup_folder_is_full(os_space_at(path).free_bytes))
            sum += 1 << (FULL_SHIFT + i);
    }
    return sum;
}

static void on_disk_changed(void *context)
{
    struct schedule_probe *probe = context;
    probe->due = true;
}

static void probe_disks(struct node_schedule *schedule, json_t *files)
{
    struct schedule_probe *probe = &schedule->probe;
    struct os_loop *loop = schedule->flows->pool->loop;
    /* A last check without files clears the result of disks that are gone. */
    if ((json_array_size(files) == 0 && probe->disk.error_number == 0) ||
        !ppn_due(probe->disk_at, os_now(loop)))
        return;

    if (probe->disk.loop == NULL)
        probe->disk = (struct os_disk_probe){
            .loop = loop, .context = probe, .check = check_files, .changed = on_disk_changed};
    if (!probe->disk.running) {
        json_decref(probe->files);
        probe->files = json_incref(files);
    }
    probe->disk_at = ppn_after(os_now(loop), ppn_seconds(DISK_PROBE_S));
    os_disk_probe_run(&probe->disk);
}

bool schedule_probe_watch(struct node_schedule *schedule, bool is_runner)
{
    json_auto_t *files = json_array();
    uint64_t before = schedule->probe.digest;

    schedule->probe.digest = is_runner ? digest_of(schedule, files) : 0;
    probe_disks(schedule, files);
    schedule->probe.due |= schedule->probe.digest != before;
    return before != 0 && schedule->probe.digest != before;
}

static void on_listed(void *context, const struct node_restic_result *result,
                      const struct ppn_failure *failure);

static bool list_next(struct node_schedule *schedule)
{
    struct schedule_probe *probe = &schedule->probe;
    struct restic_repository repo;

    probe->job = NULL;
    while (probe->job == NULL && schedule->on && probe->next < schedule->disks.count) {
        const char *key = schedule->disks.keys[probe->next++];
        if (node_repository_find(schedule->backups, key, &repo, NULL) == PPN_OK)
            probe->job =
                node_restic_list(node_backups_restics(schedule->backups),
                                 &(struct node_restic_request){
                                     .repo = &repo, .context = schedule, .done = on_listed});
    }
    sodium_memzero(&repo, sizeof(repo));
    return probe->job != NULL;
}

static void on_listed(void *context, const struct node_restic_result *, const struct ppn_failure *)
{
    (void)list_next(context);
}

void schedule_probe_step(struct node_schedule *schedule)
{
    struct schedule_probe *probe = &schedule->probe;
    struct ppn_instant now = os_now(schedule->flows->pool->loop);
    bool is_full = probe->disk.error_number >> FULL_SHIFT != 0;
    bool unavailable = !is_full && schedule_is_unavailable(schedule, NULL);

    if (probe->due || !unavailable)
        probe->retries = 0;
    if (probe->job != NULL || !(probe->due || (unavailable && ppn_due(probe->retry_at, now))))
        return;

    probe->next = 0;
    probe->due = !list_next(schedule);
    probe->retry_at = ppn_after(now, ppn_retry_after(++probe->retries));
}

void schedule_probe_close(struct node_schedule *schedule)
{
    struct schedule_probe *probe = &schedule->probe;

    node_restic_cancel(probe->job);
    os_disk_probe_close(&probe->disk);
    json_decref(probe->files);
    json_decref(probe->real_paths);
}
