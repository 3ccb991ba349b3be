// SPDX-License-Identifier: ISC
/* Chooses the machine that backs up to a scheduled destination, or says why there is none. The
 * scheduler and its warnings both use this, so they cannot disagree. */

#include "lib/base/step.h"
#include "lib/model/features.h"
#include "node/pool/former.h"
#include "services/backup/schedule/schedule.h"
#include "services/backup/schedule/schedule_state.h"
#include "vm/host/vm_care.h"

static bool has_stopped_its_vms(const struct node_schedule *schedule, const struct ppn_node_id *id)
{
    const struct node_pool *pool = schedule->flows->pool;
    struct ppn_profile profile;

    if (ppn_node_id_equal(id, &pool->identity.id))
        return vm_host_is_off(schedule->flows->host);
    return node_profile_by_id(pool, id, &profile) && profile.wake.shutdown == PPN_SHUTDOWN_OWNER;
}

static bool is_alive(const struct node_pool *pool, const struct ppn_node_id *id)
{
    return ppn_node_id_equal(id, &pool->identity.id) || node_member_alive(pool, id);
}

static enum ppn_error check_candidate(const struct node_schedule *schedule,
                                      const struct node_member *member, struct ppn_failure *why)
{
    const struct node_pool *pool = schedule->flows->pool;

    if (!is_alive(pool, &member->id))
        return ppn_fail(why, PPN_ERROR_UNREACHABLE, "its machine %s is off", member->name);
    if (has_stopped_its_vms(schedule, &member->id))
        return ppn_fail(why, PPN_ERROR_REFUSED,
                        "%s has shut down its VMs, and makes no backups until it is restarted",
                        member->name);
    return node_repository_check_runner(pool, &schedule->repo, &member->id, why);
}

/* 0.6.0 passes over no live machine that can open the destination. So a machine with that release
 * does the work only if no such machine comes before it. */
static bool would_take_over(const struct node_schedule *schedule, const struct ppn_node_id *id)
{
    const struct node_pool *pool = schedule->flows->pool;
    struct backup_machine pair[2] = {{.id = *id, .alive = true}};
    struct ppn_profile profile;
    struct node_member other;

    if (ppn_node_id_equal(id, &pool->identity.id) ||
        (node_profile_by_id(pool, id, &profile) &&
         (profile.features & PPN_FEATURE_SCHEDULE_TAKEOVER) != 0))
        return true;
    for (uint32_t cursor = 0; node_member_next(pool, &cursor, &other);) {
        pair[1] = (struct backup_machine){.id = other.id, .alive = is_alive(pool, &other.id)};
        if (backup_choose_runner(pair, 2) == 1 &&
            node_repository_check_runner(pool, &schedule->repo, &other.id, NULL) == PPN_OK)
            return false;
    }
    return true;
}

/* A machine whose disk has failed cannot store a task, so it is chosen only if there is no other. */
static bool choose_for_server(const struct node_schedule *schedule, struct ppn_node_id *runner,
                              struct ppn_failure *why)
{
    const struct node_pool *pool = schedule->flows->pool;
    struct backup_machine healthy[2] = {}, failed[2] = {};
    struct node_member member;

    for (uint32_t cursor = 0; node_member_next(pool, &cursor, &member);) {
        bool is_self = ppn_node_id_equal(&member.id, &pool->identity.id);
        if (check_candidate(schedule, &member, is_self ? why : NULL) != PPN_OK ||
            !would_take_over(schedule, &member.id))
            continue;

        struct backup_machine *pair =
            node_load_by_id(pool, &member.id).disk_failed ? failed : healthy;
        pair[1] = (struct backup_machine){.id = member.id, .alive = true};
        pair[0] = pair[backup_choose_runner(pair, 2)];
    }
    *runner = healthy[0].alive ? healthy[0].id : failed[0].id;
    return healthy[0].alive || failed[0].alive;
}

/* `why` may be NULL. */
static enum backup_obstacle choose_runner(const struct node_schedule *schedule,
                                          struct ppn_node_id *runner, struct ppn_failure *why)
{
    struct node_member host;

    *runner = (struct ppn_node_id){};
    if (!schedule->on) {
        (void)ppn_fail(why, PPN_ERROR_NOT_FOUND, "the pool does not have this destination");
        return BACKUP_DESTINATION_UNKNOWN;
    }
    if (schedule->repo.location.kind != RESTIC_FOLDER)
        return choose_for_server(schedule, runner, why) ? BACKUP_NO_OBSTACLE : BACKUP_NO_RUNNER;
    if (!node_repository_host(schedule->flows->pool, &schedule->repo, &host)) {
        (void)ppn_fail(why, PPN_ERROR_NOT_FOUND, "its machine %s is no longer in the pool",
                       schedule->repo.location.host);
        return BACKUP_MACHINE_GONE;
    }

    *runner = host.id;
    return check_candidate(schedule, &host, why) == PPN_OK ? BACKUP_NO_OBSTACLE : BACKUP_NO_RUNNER;
}

bool schedule_runner(const struct node_schedule *schedule, struct ppn_node_id *runner)
{
    return choose_runner(schedule, runner, NULL) == BACKUP_NO_OBSTACLE;
}

bool schedule_is_runner(const struct node_schedule *schedule)
{
    struct ppn_node_id runner;
    return schedule_runner(schedule, &runner) &&
           ppn_node_id_equal(&runner, &schedule->flows->pool->identity.id);
}

/* A runner with 0.6.0 reports no listings, so a later backup also counts as a successful one. */
const struct report_event *schedule_last_listing(const struct node_schedule *schedule,
                                                 const char *key)
{
    static const struct report_event none;
    const struct report_event *event = node_report_find(schedule->report, NULL, REPORT_LISTED, key);

    return event->order > node_report_last_made(schedule->report, key) ? event : &none;
}

bool schedule_is_unavailable(const struct node_schedule *schedule, struct ppn_failure *why)
{
    const struct report_event *present = schedule_last_listing(schedule, schedule->key);

    for (uint32_t i = 0; i < schedule->disks.count; i++) {
        const struct report_event *listing =
            schedule_last_listing(schedule, schedule->disks.keys[i]);
        if (listing->note[0] == '\0')
            return false;
        if (ppn_advice_unpack(&listing->advice).cause == PPN_CAUSE_DESTINATION_FULL)
            present = listing;
    }
    (void)ppn_fail_with(why, PPN_ERROR_UNREACHABLE, ppn_advice_unpack(&present->advice), "%s",
                        present->note);
    return true;
}

/* A machine that is only suspect, or has not been heard from since a start, may well be on. */
static bool is_undecided(const struct node_pool *pool, const struct ppn_node_id *id)
{
    return !ppn_node_id_equal(id, &pool->identity.id) && !node_member_alive(pool, id) &&
           node_member_is_online(pool, id);
}

static struct schedule_obstacle obstacle_of(const struct node_schedule *schedule)
{
    const struct node_pool *pool = schedule->flows->pool;
    struct schedule_obstacle found = {.location = schedule_disks_location(schedule),
                                      .is_second = schedule != schedule->first};
    struct ppn_node_id runner;
    if (!schedule->is_set)
        return found;

    found.kind = choose_runner(schedule, &runner, &found.why);
    if (found.kind == BACKUP_NO_RUNNER && is_undecided(pool, &runner))
        found.kind = BACKUP_NO_OBSTACLE;
    /* A locked destination has a problem of its own, which says how to unlock it. */
    else if (found.kind == BACKUP_NO_OBSTACLE &&
             node_repository_check_unlocked(pool, &schedule->repo, NULL) == PPN_OK &&
             schedule_is_unavailable(schedule, &found.why))
        found.kind =
            found.why.advice.cause == PPN_CAUSE_DESTINATION_FULL ? BACKUP_FULL : BACKUP_UNAVAILABLE;
    return found;
}

size_t node_schedule_obstacles(const struct node_schedule *schedule,
                               struct schedule_obstacle obstacles[static SCHEDULE_OBSTACLES_MAX])
{
    const struct node_schedule *both[SCHEDULE_OBSTACLES_MAX] = {schedule, schedule->second};
    size_t count = 0;

    for (size_t i = 0; i < SCHEDULE_OBSTACLES_MAX; i++) {
        obstacles[count] = obstacle_of(both[i]);
        count += obstacles[count].kind != BACKUP_NO_OBSTACLE;
    }
    return count;
}

bool node_schedule_uses(const struct node_schedule *schedule, const char *location)
{
    char key[RESTIC_REPOSITORY_KEY_TEXT];

    restic_repository_key(location, key);
    return schedule != NULL &&
           ((schedule->on && schedule_disks_have(schedule, key)) ||
            (schedule->second->on && schedule_disks_have(schedule->second, key)));
}
