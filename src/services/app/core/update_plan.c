// SPDX-License-Identifier: ISC
#include "services/app/core/update_plan.h"

#include <stdlib.h>

#include "lib/base/assert.h"

struct update_state update_next(enum update_step step, enum update_event event)
{
    PPN_ASSERT(step < UPDATE_OPEN);
    bool ok = event == UPDATE_OK;
    if (step == UPDATE_REVERT)
        return (struct update_state){UPDATE_OPEN, ok ? PPN_UPDATE_REVERTED : PPN_UPDATE_FAILED};
    if ((step == UPDATE_VERIFY && ok) || (step == UPDATE_FETCH && event == UPDATE_NOTHING_NEW))
        return (struct update_state){UPDATE_OPEN, PPN_UPDATE_DONE};
    if (step == UPDATE_INSTALL && (ok || event == UPDATE_NEEDS_REBOOT))
        return (struct update_state){.step = ok ? UPDATE_VERIFY : UPDATE_REBOOT};
    if (ok || (step == UPDATE_FETCH && event == UPDATE_ONLY_PACKAGES))
        return (struct update_state){.step = step + 1};
    if (step >= UPDATE_INSTALL)
        return (struct update_state){.step = UPDATE_REVERT};
    return (struct update_state){UPDATE_OPEN, PPN_UPDATE_FAILED};
}

bool update_is_verified(enum update_step step, enum update_event event)
{
    return step == UPDATE_VERIFY && event == UPDATE_OK;
}

bool update_closes_ports(enum update_step step)
{
    return step >= UPDATE_CLOSE && step < UPDATE_OPEN;
}

bool update_pauses_increments(enum update_step step)
{
    return step >= UPDATE_INSTALL && step < UPDATE_OPEN;
}

bool update_gives_up(enum update_step step, bool resumed, bool cancelled)
{
    /* A snapshot operation always runs to its end, because it may have left the guest frozen. */
    if (step == UPDATE_TIDY || step == UPDATE_SNAPSHOT || step >= UPDATE_REVERT)
        return false;
    return cancelled || (resumed && step <= UPDATE_INSTALL);
}

bool update_due(const struct backup_plan *backups, struct backup_clock now, int64_t last_ms)
{
    struct backup_plan nightly = {.every_s = BACKUP_DAY_S,
                                  .at_s = (backups->at_s + UPDATE_DELAY_S) % BACKUP_DAY_S};
    /* After a change of time zone, a slot may begin at noon, so check the time of day too. Summer
     * time adds an hour to the window. */
    int64_t into_s = (backup_local_s(now.zone, now.unix_ms) - nightly.at_s) % BACKUP_DAY_S;
    if (into_s >= UPDATE_WINDOW_S + BACKUP_HOUR_S)
        return false;
    /* After the clock was set back, the last update appears to be in the future. */
    return llabs(now.unix_ms - last_ms) >= UPDATE_MIN_INTERVAL_S * INT64_C(1000) &&
           backup_due(&nightly, now, last_ms) &&
           backup_due(&nightly, now, now.unix_ms - UPDATE_WINDOW_S * INT64_C(1000));
}
