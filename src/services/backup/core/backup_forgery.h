// SPDX-License-Identifier: ISC
#pragma once

/* Retention for a destination to which an attacker may have added backups. It is pure.
 *
 * Retention trusts the dates and numbers in the backups, so forged ones could fill every period and
 * displace the real ones. Here they are compared with the server's upload times.
 *
 * Invariants:
 * 1. A backup that is suspected of being forged is kept, because it may be real, but it never
 *    displaces another backup.
 * 2. The same applies to all backups that were uploaded within BACKUP_RECENT_S of a suspect, and to
 *    the last upload before those. They are either further forgeries, or the last backups before
 *    the attack.
 * 3. A forgery that is not detected has a true date, so it cannot make other backups expire early.
 * 4. Such a forgery can still be the last backup of its period. The last real backup is then less
 *    than one schedule interval older, so all backups in that interval are kept too. This
 *    protection fails only for a period whose last scheduled backup was never made. */

#include "services/backup/core/backup_keep.h"

enum backup_forgery {
    BACKUP_FORGERY_NONE,
    BACKUP_FORGERY_NEAR,     /* not a suspect, but close to one; see invariant 2 */
    BACKUP_FORGERY_DATE,     /* its date contradicts its upload time, or that time is unknown */
    BACKUP_FORGERY_SEQUENCE, /* its number is used twice, or contradicts the order of the dates */
    BACKUP_FORGERY_FLOOD     /* it is one of more than BACKUP_FLOOD_COUNT uploads within an hour */
};

enum {
    /* the allowed difference between the pool's clock and the server's */
    BACKUP_CLOCK_SLACK_S = BACKUP_HOUR_S,
    /* the longest time from a backup's date to the end of its upload */
    BACKUP_UPLOAD_MAX_S = BACKUP_DAY_S,
    BACKUP_FLOOD_COUNT = 20
};

/* Like backup_retain, for items that have `uploaded_ms`, which is 0 if unknown. It sets their
 * `forgery`, and changes `pinned` and `damaged`. */
size_t backup_retain_guarded(const struct backup_retention *retention, int64_t now_ms,
                             struct backup_item *items, size_t count);
