// SPDX-License-Identifier: ISC
/* Rotating backup disks. Only their own machine can see which one is plugged in. All other machines
 * assume that it is the disk with the latest backup. */

#include <string.h>

#include "lib/base/step.h"
#include "services/backup/schedule/schedule_state.h"

enum { FOUND_S = 5 }; /* how long a search result is trusted */

bool schedule_disks_have(const struct node_schedule *schedule, const char *key)
{
    for (uint32_t i = 0; i < schedule->disks.count; i++)
        if (strcmp(schedule->disks.keys[i], key) == 0)
            return true;
    return false;
}

enum ppn_error schedule_check_writable(const struct node_schedule *schedule, const json_t *answer,
                                       struct ppn_failure *why)
{
    if (json_is_true(json_object_get(answer, "read_only")))
        return ppn_fail_with(why, PPN_ERROR_READ_ONLY,
                             PPN_NEXT(KERNEL_LOG, schedule->flows->pool->name),
                             "its disk is read-only; see {next} for errors");
    if (json_is_true(json_object_get(answer, "full")))
        return ppn_fail_with(why, PPN_ERROR_NO_SPACE, PPN_CAUSE(DESTINATION_FULL),
                             "its disk is full");
    return PPN_OK;
}

const char *schedule_disks_location(const struct node_schedule *schedule)
{
    const struct schedule_setting *setting = &schedule->setting;
    char key[RESTIC_REPOSITORY_KEY_TEXT];

    restic_repository_key(setting->repo, key);
    return schedule->on && !schedule_disks_have(schedule, key) ? setting->other_repo
                                                               : setting->repo;
}

const struct report_event *schedule_disks_find(const struct node_schedule *schedule,
                                               const struct ppn_request_id *vm,
                                               enum report_kind kind)
{
    const struct report_event *last = node_report_find(schedule->report, vm, kind, schedule->key);
    for (uint32_t i = 0; i < schedule->disks.count; i++) {
        const struct report_event *event =
            node_report_find(schedule->report, vm, kind, schedule->disks.keys[i]);
        last = event->order > last->order ? event : last;
    }
    return last;
}

uint64_t schedule_disks_last_made(const struct node_schedule *schedule)
{
    uint64_t last = 0;
    for (uint32_t i = 0; i < schedule->disks.count; i++) {
        uint64_t made = node_report_last_made(schedule->report, schedule->disks.keys[i]);
        last = made > last ? made : last;
    }
    return last;
}

static void add(struct node_schedule *schedule, const struct restic_repository *repo)
{
    char key[RESTIC_REPOSITORY_KEY_TEXT];
    restic_repository_key(repo->location.text, key);
    if (schedule->disks.count < NODE_REPOSITORIES_MAX && !schedule_disks_have(schedule, key))
        memcpy(schedule->disks.keys[schedule->disks.count++], key, sizeof(key));
}

/* Whether two folders share a parent, and so are on one disk or on disks mounted there in turn.
 * Only such folders rotate: a share elsewhere would hide that the disk is missing. */
static bool is_beside(const struct restic_repository *a, const struct restic_repository *b)
{
    if (a->location.kind != RESTIC_FOLDER || b->location.kind != RESTIC_FOLDER || a->system_disk ||
        b->system_disk)
        return false;
    const char *text = a->location.path, *other = b->location.path;
    size_t size = (size_t)(strrchr(text, '/') + 1 - text);
    return ppn_node_id_equal(&a->node, &b->node) && strncmp(text, other, size) == 0 &&
           strchr(other + size, '/') == NULL;
}

static uint32_t choose_present(const struct node_schedule *schedule)
{
    const struct schedule_disks *disks = &schedule->disks;
    uint64_t last = disks->count > 1 ? schedule_disks_last_made(schedule) : 0;
    bool found = disks->found_order >= last && schedule_disks_have(schedule, disks->found);
    for (uint32_t i = 0; i < disks->count; i++)
        if (found ? strcmp(disks->keys[i], disks->found) == 0
                  : node_report_last_made(schedule->report, disks->keys[i]) == last)
            return i;
    return 0;
}

bool schedule_disks_read(struct node_schedule *schedule)
{
    struct schedule_disks *disks = &schedule->disks;
    const struct schedule_setting *setting = &schedule->setting;
    struct restic_repository repo;
    const char *named[] = {setting->repo, setting->other_repo};
    disks->count = 0;
    for (size_t i = 0; i < sizeof(named) / sizeof(named[0]); i++) {
        if (named[i][0] == '\0' ||
            node_repository_find(schedule->backups, named[i], &repo, NULL) != PPN_OK)
            continue;
        if (disks->count == 0)
            schedule->repo = repo;
        add(schedule, &repo);
    }
    disks->named = disks->count;
    if (disks->count == 0)
        return false;
    for (uint32_t cursor = 0; node_repository_next(schedule->backups, &cursor, &repo);)
        if (schedule == schedule->first && is_beside(&schedule->repo, &repo) &&
            strcmp(repo.location.text, setting->second_repo) != 0)
            add(schedule, &repo);
    disks->present = choose_present(schedule);
    memcpy(schedule->key, disks->keys[disks->present], sizeof(schedule->key));
    return node_repository_find(schedule->backups, schedule->key, &schedule->repo, NULL) == PPN_OK;
}

static void on_listed(void *context, const struct node_restic_result *result,
                      const struct ppn_failure *failure);

static bool try_disk(struct node_schedule *schedule, uint32_t index)
{
    struct schedule_disks *disks = &schedule->disks;
    struct restic_repository repo;
    disks->trying = index;
    if (index < disks->count &&
        node_repository_find(schedule->backups, disks->keys[index], &repo, NULL) == PPN_OK)
        disks->job =
            node_restic_list(node_backups_restics(schedule->backups),
                             &(struct node_restic_request){&repo, schedule, on_listed, NULL, 0});
    return disks->job != NULL;
}

/* A disk that is full or read-only is chosen only if no other is plugged in. If none is plugged in,
 * the first is chosen, so that the work fails there with a reason. */
static void on_listed(void *context, const struct node_restic_result *result,
                      const struct ppn_failure *failure)
{
    struct node_schedule *schedule = context;
    struct schedule_disks *disks = &schedule->disks;
    bool usable =
        failure == NULL && schedule_check_writable(schedule, result->answer, NULL) == PPN_OK;
    disks->job = NULL;
    if (disks->trying == 0)
        disks->has_choice = false;
    if (disks->trying == 0 || usable || (failure == NULL && !disks->has_choice))
        disks->choice = disks->trying;
    disks->has_choice |= failure == NULL;
    if (!schedule->on || (!usable && try_disk(schedule, disks->trying + 1)))
        return;
    memcpy(disks->found, disks->keys[disks->choice], sizeof(disks->found));
    disks->found_order = schedule_disks_last_made(schedule);
    disks->found_until = ppn_after(os_now(schedule->flows->pool->loop), ppn_seconds(FOUND_S));
    schedule->on = schedule_disks_read(schedule);
    os_timer_after(&schedule->timer, ppn_ms(0));
}

bool schedule_disks_search(struct node_schedule *schedule)
{
    const struct node_pool *pool = schedule->flows->pool;
    struct schedule_disks *disks = &schedule->disks;
    bool known = !ppn_due(disks->found_until, os_now(pool->loop)) &&
                 strcmp(disks->found, schedule->key) == 0;
    disks->found_until = (struct ppn_instant){0};
    return disks->count > 1 && !known &&
           ppn_node_id_equal(&schedule->repo.node, &pool->identity.id) && try_disk(schedule, 0);
}
