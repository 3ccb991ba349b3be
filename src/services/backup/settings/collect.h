// SPDX-License-Identifier: ISC
#pragma once

/* Describes the running pool as JSON (docs/internals/backups.md#the-pools-settings). Each setting is
 * picked by name, so a new shared setting never enters a backup by accident. */

#include "services/backup/create/backup.h"

/* Makes every backup that this node runs include a settings record. */
void settings_backup_register(struct node_backups *backups);
/* Whether the last backup that this node ran has no such record. `backups` may be NULL. */
bool settings_backup_omitted(const struct node_backups *backups);

/* Describes this pool for a plan, in the same form as verified settings, including "secrets". It adds
 * "node" (this machine's name), "admin_key" (whether it has one), and "removed", whose keys are the
 * names of deleted shared settings. Returns NULL if memory runs out. */
json_t *settings_current(const struct node_flows *flows);
