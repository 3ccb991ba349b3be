// SPDX-License-Identifier: ISC
#pragma once

/* Decides the steps of an update of a guest. Pure. The shell (services/app/update_task.h) stores each step
 * before it runs, and reports how it ended.
 *
 *                          |<----------------- the ports are closed ------------------>|
 *   CHECK - FETCH - TIDY - CLOSE - SNAPSHOT - INSTALL - [REBOOT] - VERIFY ---------------- OPEN
 *     |       |      |       |        |          '---------+---------'-- fails -- REVERT ---|
 *     '-------+------+-------+--------'-- fails, or nothing is new --------------------------'
 *
 * Invariants:
 * 1. The stored step alone determines whether the ports are closed. So after a power cut, they are
 *    closed again before the guest runs.
 * 2. The snapshot has every write that was acknowledged: the ports close, and the guest flushes its
 *    caches, before it is taken.
 * 3. No step follows OPEN, so nothing is reverted once users can write again.
 * 4. From INSTALL until OPEN no increment is taken, so no replica or backup is half updated.
 * 5. Every update ends with OPEN. The guest is then unchanged, verified or reverted, unless the
 *    revert itself has failed.
 *
 *   what fails                         then
 *   the check, before the update       FAILED; nothing has changed, and no snapshot is removed
 *   the mirror, or the disk space      FAILED, before the ports close
 *   the recipe's fetch script          the packages are updated; the shell reports DONE as FAILED
 *   a setup runs in the guest          FAILED; this is checked in CHECK, after FETCH, and in CLOSE
 *   the flush or the snapshot          FAILED; nothing has changed
 *   a package, the reboot, the check   REVERTED
 *   the daemon or the power            up to SNAPSHOT as above; in INSTALL, REVERTED; else resumed
 *   the owner cancels, or kills it     as a failure of that step; a killed VM stays off
 *   the node's disk is full            the guest is paused, so its step fails; REVERT needs space
 *   the revert                         FAILED; a disk that is half reverted stays off
 *   another machine takes the VM over  that one has the old app, with its ports open */

#include "lib/model/app.h"
#include "services/backup/core/backup_plan.h"

enum update_step {
    UPDATE_CHECK,    /* the guest answers */
    UPDATE_FETCH,    /* the guest downloads its packages, and runs the recipe's fetch script */
    UPDATE_TIDY,     /* the snapshots of the last update are removed */
    UPDATE_CLOSE,    /* the guest flushes its caches */
    UPDATE_SNAPSHOT, /* the snapshot is taken, and the replica catches up */
    UPDATE_INSTALL,
    UPDATE_REBOOT, /* the guest shuts down */
    UPDATE_VERIFY, /* the guest starts if it is off, and answers */
    UPDATE_REVERT,
    UPDATE_OPEN,
    UPDATE_STEPS
};

enum update_event {
    UPDATE_OK,
    UPDATE_FAILED,
    UPDATE_NOTHING_NEW,
    UPDATE_ONLY_PACKAGES, /* the recipe's fetch script has failed */
    UPDATE_NEEDS_REBOOT
};

struct update_state {
    enum update_step step;
    enum ppn_update_result result; /* NONE until OPEN */
};

/* An event that does not fit the step counts as a failure. OPEN has no next step. */
struct update_state update_next(enum update_step step, enum update_event event);
/* Whether this event proves that the updated guest works, so that it no longer needs its
 * snapshot. */
bool update_is_verified(enum update_step step, enum update_event event);

bool update_closes_ports(enum update_step step);
bool update_pauses_increments(enum update_step step);
/* Whether the step fails without being run. `resumed` means that an earlier daemon began the
 * update. */
bool update_gives_up(enum update_step step, bool resumed, bool cancelled);

/* Nightly updates begin UPDATE_DELAY_S after the hour of the backups, or later within the
 * window. */
enum { UPDATE_DELAY_S = BACKUP_HOUR_S, UPDATE_WINDOW_S = 2 * BACKUP_HOUR_S };
/* A VM that was created or updated within this time is skipped, because someone may still be
 * working on it. */
enum { UPDATE_MIN_INTERVAL_S = 3 * BACKUP_HOUR_S };

/* `last_ms` is the end of the VM's last update, or its creation. Unlike a backup, an update that was
 * missed waits for the next night, because it closes the ports. */
bool update_due(const struct backup_plan *backups, struct backup_clock now, int64_t last_ms);
