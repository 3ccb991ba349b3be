// SPDX-License-Identifier: ISC
#include "services/backup/core/backup_verify.h"

#include "lib/base/number.h"

/* the minimum pause between two shares, even after a late one */
enum { SHARE_REST_S = 4 * BACKUP_DAY_S };

uint64_t backup_verify_share(uint64_t total_bytes, uint64_t limit_bytes)
{
    uint64_t share = total_bytes / BACKUP_VERIFY_SHARES + 1;
    return ppn_min(share > BACKUP_VERIFY_SHARE_MIN ? share : BACKUP_VERIFY_SHARE_MIN, limit_bytes);
}

bool backup_has_passed(int64_t now_ms, int64_t then_ms, int64_t span_s)
{
    return now_ms - then_ms >= span_s * 1000 || then_ms - now_ms >= span_s * 1000;
}

bool backup_suspicion_reads_all(const struct backup_verify_facts *facts, int64_t now_ms)
{
    bool rested = backup_has_passed(now_ms, facts->all_ms, BACKUP_WEEK_S);
    if (facts->suspicion <= BACKUP_SUSPICION_NARROW)
        return false;

    if (facts->limit_bytes >= BACKUP_VERIFY_NO_LIMIT)
        return rested || !backup_has_passed(now_ms, facts->found_ms, BACKUP_DAMAGE_S);
    return rested && facts->total_bytes > 0 && facts->total_bytes <= facts->limit_bytes;
}

bool backup_survey_settles(const struct backup_verify_facts *facts, bool found, int64_t now_ms)
{
    return !backup_suspicion_reads_all(facts, now_ms) &&
           facts->suspicion <= (found ? BACKUP_SUSPICION_UNLOCATED : BACKUP_SUSPICION_LOCATED);
}

bool backup_write_off_due(const struct backup_verify_facts *facts, int64_t now_ms)
{
    return facts->dangling && facts->prunes && facts->suspicion == BACKUP_SUSPICION_NONE &&
           (facts->full || backup_has_passed(now_ms, facts->found_ms, BACKUP_DAMAGE_S));
}

static enum backup_verify_scope due_for_suspicion(const struct backup_verify_facts *facts,
                                                  int64_t now_ms)
{
    bool failed = facts->failed_ms != 0;
    bool early = facts->suspicion > BACKUP_SUSPICION_NARROW && !facts->awaited &&
                 !backup_has_passed(now_ms, facts->suspected_ms, BACKUP_SUSPICION_DELAY_S);
    bool rests =
        facts->tried && failed &&
        !backup_has_passed(now_ms, facts->failed_ms, facts->blocked ? BACKUP_DAY_S : BACKUP_HOUR_S);

    if (facts->suspicion == BACKUP_SUSPICION_NONE || early || rests)
        return BACKUP_VERIFY_NOTHING;
    if (backup_suspicion_reads_all(facts, now_ms))
        return BACKUP_VERIFY_ALL;
    return !facts->tried || failed ? BACKUP_VERIFY_SURVEY : BACKUP_VERIFY_NOTHING;
}

enum backup_verify_scope backup_verify_due(const struct backup_verify_facts *facts,
                                           struct backup_clock now)
{
    struct backup_plan sundays = {.every_s = BACKUP_WEEK_S, .at_s = backup_plan_default().at_s};
    enum backup_verify_scope urgent = due_for_suspicion(facts, now.unix_ms);
    if (urgent != BACKUP_VERIFY_NOTHING)
        return urgent;

    if (facts->failed_ms != 0 && !backup_has_passed(now.unix_ms, facts->failed_ms, BACKUP_DAY_S))
        return BACKUP_VERIFY_NOTHING;

    if (facts->limit_bytes > 0 && backup_due(&sundays, now, facts->share_ms) &&
        backup_has_passed(now.unix_ms, facts->share_ms, SHARE_REST_S))
        return BACKUP_VERIFY_SHARE;

    bool doubtful = facts->limit_bytes > 0 && facts->failed_ms != 0;
    return doubtful || facts->outdated || backup_write_off_due(facts, now.unix_ms)
               ? BACKUP_VERIFY_SURVEY
               : BACKUP_VERIFY_NOTHING;
}
