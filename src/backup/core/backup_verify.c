// SPDX-License-Identifier: ISC
#include "backup/core/backup_verify.h"

#include "base/number.h"

enum { SHARE_REST_S = 4 * BACKUP_DAY_S }; /* a late share is not followed by the next at once */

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
    return facts->limit_bytes >= BACKUP_VERIFY_NO_LIMIT &&
           backup_has_passed(now_ms, facts->all_ms, BACKUP_WEEK_S);
}

bool backup_write_off_due(const struct backup_verify_facts *facts, int64_t now_ms)
{
    return facts->dangling && facts->prunes &&
           (facts->full || backup_has_passed(now_ms, facts->found_ms, BACKUP_DAMAGE_S));
}

enum backup_verify_scope backup_verify_due(const struct backup_verify_facts *facts,
                                           struct backup_clock now)
{
    struct backup_plan sundays = {.every_s = BACKUP_WEEK_S, .at_s = backup_plan_default().at_s};
    bool suspected = facts->suspected_ms != 0 &&
                     backup_has_passed(now.unix_ms, facts->suspected_ms, BACKUP_SUSPICION_DELAY_S);

    if (facts->failed_ms != 0 && !backup_has_passed(now.unix_ms, facts->failed_ms, BACKUP_DAY_S))
        return BACKUP_VERIFY_NOTHING;

    if (suspected && backup_suspicion_reads_all(facts, now.unix_ms))
        return BACKUP_VERIFY_ALL;

    if (facts->limit_bytes > 0 && backup_due(&sundays, now, facts->share_ms) &&
        backup_has_passed(now.unix_ms, facts->share_ms, SHARE_REST_S))
        return BACKUP_VERIFY_SHARE;

    bool doubtful = facts->limit_bytes > 0 && (suspected || facts->failed_ms != 0);
    return doubtful || facts->outdated || backup_write_off_due(facts, now.unix_ms)
               ? BACKUP_VERIFY_SURVEY
               : BACKUP_VERIFY_NOTHING;
}
