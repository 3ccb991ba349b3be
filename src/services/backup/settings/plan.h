// SPDX-License-Identifier: ISC
#pragma once

/* Decides what a restore of the whole pool brings back. No I/O. The preview and the task use the same
 * function, and the task calls it again after each item.
 *
 * A plan is a list of items, in the order in which they are restored. Each item has a state:
 *
 *   ready --> done or failed   the task carries out its "steps" (apply.h)
 *   present                    the pool already has it
 *   skipped                    the owner excluded or removed it
 *   unavailable                it cannot be restored; "text" says why, and what to do instead
 *
 * Invariants:
 * 1. Unless the request asks for settings, only VMs and their LAN ports are ready.
 * 2. With "new-keys", no step contains an old VPN or HTTPS key, a device or a backup destination.
 * 3. No step grants owner access, a passkey, sealing trust, --allow-rented or a release feed.
 * 4. A person, device or alert channel that was removed from this pool does not return.
 * 5. An item is ready only if everything that it depends on is in the pool or is ready before it.
 * 6. Settings are untrusted input even when their signature is valid.
 * 7. If a later backup shows an internal domain, neither it nor its VM's web server becomes public again. */

#include <jansson.h>

#include "services/backup/restic/restic_snapshot.h"

struct restore_inputs {
    const json_t *request; /* the body of POST /v1/pool-restores */
    /* "place", "backups" (below), "old_pool" (its ID), "settings" (verified, with "secrets" if those
     * are readable), "rejected", which maps the ID of a backup to why its settings were not used, and
     * "later_ports", which maps each VM's ID and name to its "ports" in backups after the requested time. */
    const json_t *source;
    const json_t *current;  /* the result of settings_current */
    const json_t *finished; /* the items that are done or have failed; may be NULL */
};

/* Returns the items, or NULL if memory runs out. Their steps contain secrets. */
json_t *restore_plan(const struct restore_inputs *inputs);

/* Returns the plan as the API shows it, without steps. */
json_t *restore_plan_view(const struct restore_inputs *inputs);

/* Chooses each VM's latest backup up to `until_ms`, from snapshots that are sorted oldest first. An
 * entry has "backup", "vm", "name", "pool", "time_unix_ms", "stale" (over a week older than the
 * newest), "unencrypted" (the VM was encrypted later) and "superseded" (another VM has a later backup
 * under its name). source.h adds "suspect" if the backup's writer is not trusted. */
json_t *restore_choose_backups(const struct restic_snapshot *snapshots, size_t count,
                               int64_t until_ms, int64_t now_ms);

/* Gives these entries the names that their VMs have in the old pool's settings, if those are newer,
 * and then leaves one entry for each name. `settings` may be NULL. */
void restore_name_backups(json_t *chosen, const json_t *settings, int64_t settings_ms);
