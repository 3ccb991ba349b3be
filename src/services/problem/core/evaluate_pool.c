// SPDX-License-Identifier: ISC
#include "services/problem/core/judge.h"

/* A new pool has a week to set up backups and alerts, before their absence is a warning. */
static bool is_new(const struct problem_pool *pool)
{
    enum { WEEK_MS = 7 * 24 * 3600 * 1000 };
    return pool->age_ms > -WEEK_MS && pool->age_ms < WEEK_MS;
}

/* A manual backup does not count as a schedule, because nothing repeats it. */
static void evaluate_schedule(struct problem_list *list, const struct problem_pool *pool)
{
    const struct problem_names *vms = &pool->to_back_up;
    bool warns = pool->unscheduled && (pool->schedule_ended || !is_new(pool));

    if (!warns && pool->vms_backed_up == 0)
        PROBLEM_ADD_ROW(list, pool->has_destination ? PROBLEM_NO_NEW_BACKUPS : PROBLEM_NO_BACKUPS,
                        &pool->subject, pool->has_destination ? "1" : NULL);
    else if (pool->unscheduled)
        PROBLEM_ADD_ROW(list, warns ? PROBLEM_NO_SCHEDULE : PROBLEM_NO_SCHEDULE_YET, &pool->subject,
                        vms->text, PROBLEM_NUMBER(vms->count), vms->first, "day");
}

/* Reports what the owner has not set up yet. Only a machine that sees all VMs can know that. */
static void evaluate_setup(struct problem_list *list, const struct problem_pool *pool)
{
    const struct problem_names *bare = &pool->without_replica;
    if (pool->vms == 0)
        PROBLEM_ADD(list, NO_VMS, &pool->subject);
    if (pool->machines < 2)
        PROBLEM_ADD_ROW(list, pool->vms > 0 ? PROBLEM_ONE_MACHINE : PROBLEM_ONE_MACHINE_NO_VMS,
                        &pool->subject);
    else if (bare->count > 0)
        PROBLEM_ADD_ROW(list, bare->count > 1 ? PROBLEM_NO_REPLICAS : PROBLEM_NO_REPLICA,
                        &pool->subject, bare->text, PROBLEM_NUMBER(bare->count), bare->first);
    if (pool->trusted && pool->to_back_up.count > 0)
        evaluate_schedule(list, pool);
}

static void evaluate_alerts(struct problem_list *list, const struct problem_pool *pool)
{
    if (pool->exposed_channel != NULL)
        PROBLEM_ADD(list, MAIL_PASSWORD_EXPOSED, &pool->subject, pool->exposed_channel);
    if (pool->alerts_office_only)
        PROBLEM_ADD(list, ALERTS_OFFICE_ONLY, &pool->subject);
    if (pool->failed_alert.error != NULL)
        PROBLEM_ADD(list, ALERTS_FAILING, &pool->subject, pool->failed_alert.node,
                    pool->failed_alert.channel, pool->failed_alert.error);
    else if (pool->channels > 0)
        PROBLEM_ADD(list, ALERTS_WORK, &pool->subject);
    else if (pool->trusted)
        PROBLEM_ADD_ROW(
            list, is_new(pool) || pool->vms == 0 ? PROBLEM_NO_ALERTS : PROBLEM_STILL_NO_ALERTS,
            &pool->subject)
            ->implied = pool->vms == 0;
}

static void evaluate_settings(struct problem_list *list, const struct problem_pool *pool)
{
    if (pool->settings.count > pool->settings.limit / 4 * 3)
        PROBLEM_ADD(list, SETTINGS_LIMIT, &pool->subject, PROBLEM_NUMBER(pool->settings.limit));
}

_Static_assert(FEED_NO_SPACE + 1 == FEED_FAULTS, "a later fault would count as a failed download");

/* A server may be briefly offline, or in the middle of an upload, so such a failure counts only
 * when it persists. */
static void evaluate_feed(struct problem_list *list, const struct problem_pool *pool)
{
    enum feed_fault fault = pool->feed.fault;
    const char *cause = pool->feed.cause;
    if (fault >= FEED_DOWNLOAD)
        PROBLEM_ADD(list, FEED_DOWNLOAD, &pool->subject, cause, pool->feed.node.name);
    else if (fault == FEED_UNCONFIRMED)
        PROBLEM_ADD(list, FEED_UNCONFIRMED, &pool->subject, cause);
    else if (fault >= FEED_FORGED)
        PROBLEM_ADD(list, FEED_REFUSED, &pool->subject, cause);
    else if (pool->feed.silent_days >= FEED_SILENT_DAYS)
        PROBLEM_ADD(list, FEED_SILENT, &pool->subject, cause,
                    PROBLEM_NUMBER(pool->feed.silent_days));
    else if (fault != FEED_GOOD && pool->feed.has_none)
        PROBLEM_ADD(list, FEED_SILENT, &pool->subject, cause, "");
    if (pool->feed.release != NULL)
        PROBLEM_ADD(list, RELEASE_READY, &pool->subject, pool->feed.version, pool->feed.release)
            ->level = pool->feed.built_unix_s;
}

void problem_evaluate_pool(struct problem_list *list, const struct problem_pool *pool)
{
    const struct problem_report *retention = &pool->retention.report;
    if (pool->operates)
        evaluate_setup(list, pool);
    evaluate_alerts(list, pool);
    evaluate_settings(list, pool);
    evaluate_feed(list, pool);
    if (pool->machines_up > 0 && pool->machines_with_kvm == 0)
        PROBLEM_ADD(list, POOL_WITHOUT_KVM, &pool->subject);
    if (pool->cpu.type != NULL)
        PROBLEM_ADD(list, CPU_TYPE, &pool->subject, pool->cpu.type, pool->cpu.limited_by);
    if (pool->zone.name == NULL && pool->zone.matters && pool->trusted)
        PROBLEM_ADD(list, NO_TIME_ZONE, &pool->subject);
    if (pool->phrase.enter_on != NULL)
        PROBLEM_ADD(list, PHRASE_NEEDED, &pool->subject, pool->phrase.enter_on);
    if (pool->phrase.destination != NULL)
        PROBLEM_ADD(list, PHRASE_UNSTORED, &pool->subject, pool->phrase.destination,
                    pool->phrase.cause);
    if (pool->no_recovery)
        PROBLEM_ADD(list, NO_RECOVERY, &pool->subject);
    if (pool->joins > 0)
        PROBLEM_ADD(list, JOIN_WAITING, &pool->joiner, PROBLEM_NUMBER(pool->joins),
                    pool->joiner_words);
    if (retention->cause != NULL) {
        struct problem *problem =
            PROBLEM_ADD(list, RETENTION_SHORTER, &pool->subject, retention->cause, retention->fix);
        problem->level = (uint64_t)pool->retention.asked_unix_ms;
        problem_advise(problem, &retention->advice);
    }
    if (pool->prune_failure != NULL && pool->prune_failure[0] != '\0')
        PROBLEM_ADD(list, PRUNE_FAILED, &pool->subject, pool->prune_failure);
    if (pool->upgrade.cause != NULL)
        PROBLEM_ADD(list, UPGRADE_FAILED, &pool->upgrade.node, pool->upgrade.cause)->level =
            (uint64_t)pool->upgrade.approved_unix_ms;
    problem_note_evaluated(
        list, &pool->subject,
        (pool->upgrade.unknown ? PROBLEM_UNKNOWN(UPGRADE) : 0) |
            (pool->feed.downloading ? PROBLEM_UNKNOWN(RELEASE) : 0) |
            (pool->feed.downloading && pool->feed.fault == FEED_GOOD ? PROBLEM_UNKNOWN(FEED) : 0) |
            (pool->trusted ? 0 : PROBLEM_UNKNOWN(DESTINATION)) |
            (pool->operates && pool->trusted ? 0 : PROBLEM_UNKNOWN(RETENTION)));
}

static bool is_gone(const struct problem_list *list, const char *node)
{
    const struct problem *silent = problem_find(list, "node-not-alive", node);
    return (silent != NULL && silent->row != PROBLEM_NODE_SUSPECT) ||
           problem_find(list, "vms-stranded", node) != NULL ||
           problem_find(list, "node-replaced", node) != NULL ||
           problem_find(list, "takeover", node) != NULL;
}

/* Whether a problem in the list already asks for the action that would make the pool safe. */
static bool is_told(const struct problem_list *list, const struct problem_what_if *what_if)
{
    const struct ppn_step *next = &what_if->report.advice.next;
    if (next->action == PPN_ACTION_PROTECT && problem_find(list, "no-copy", NULL) != NULL)
        return true;
    /* These what-if results use the same code as the matching problem. */
    if ((strcmp(what_if->code, "vm-missing") == 0 || strcmp(what_if->code, "disk-rewound") == 0) &&
        problem_find(list, what_if->code, NULL) != NULL)
        return true;
    if ((next->action == PPN_ACTION_SWITCH_ON || next->action == PPN_ACTION_TAKEOVER) &&
        is_gone(list, next->arguments[0]))
        return true;
    return is_gone(list, what_if->node.name) || problem_find(list, "one-machine", NULL) != NULL;
}

void problem_evaluate_what_if(struct problem_list *list, const struct problem_what_if *what_if)
{
    const struct problem_report *report = &what_if->report;
    bool told = is_told(list, what_if), under_way = report->advice.cause == PPN_CAUSE_FIRST_COPY;
    struct problem *problem = under_way
                                  ? PROBLEM_ADD(list, FIRST_REPLICA, &what_if->node, report->cause)
                                  : PROBLEM_ADD(list, NOT_SAFE, &what_if->node, report->cause,
                                                report->fix, what_if->code);
    if (!under_way)
        problem_advise(problem, &report->advice);
    problem->implied = told;
}
