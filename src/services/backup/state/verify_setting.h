// SPDX-License-Identifier: ISC
#pragma once

/* Access to the shared settings of verify.h, for both its record and its suspicions. */

#include "node/pool/shared_settings.h"
#include "services/backup/core/backup_verify.h"
#include "services/backup/state/flow.h"

/* Private shared settings. Each name ends with the destination's key. */
#define VERIFY_RECORD_PREFIX  "backup-verified/"
#define VERIFY_LIMIT_PREFIX   "backup-verify-limit/"
#define VERIFY_SUSPECT_PREFIX "backup-suspect/"

struct backup_clock verify_clock(const struct node_backups *backups);

/* These read and write the setting PREFIX + KEY. verify_set takes ownership of `value`. */
const json_t *verify_get(const struct node_backups *backups, const char *prefix, const char *key);
enum ppn_error verify_set(const struct node_backups *backups, const char *prefix, const char *key,
                          json_t *value, node_shared_done_fn *done, void *context,
                          struct ppn_failure *failure) PPN_CHECK;
/* Reads a time from a setting, within the range of services/backup/core/backup_keep.h. */
int64_t verify_time(const json_t *object, const char *key);

/* Whether the backup is known to be damaged. `lost_bytes` may be NULL. */
bool node_verify_is_damaged(const struct node_backups *backups, const char *key, const char *backup,
                            uint64_t *lost_bytes);
