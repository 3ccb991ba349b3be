// SPDX-License-Identifier: ISC
#pragma once

/* `ppn backup` creates the SSH key of a destination in a home folder, which ppn-node cannot see. The
 * file is assumed to exist until the shared setting backup-key-erased/ID says otherwise. ID is the
 * key's `ssh_key_id`. A restore writes that setting for each key that it brings from a backup. */

#include "node/pool/shared_settings.h"
#include "services/backup/state/flow.h"

bool node_key_file_is_erased(const struct node_backups *backups, const char *id);
/* Fails with NOT_FOUND if no destination has that key, and otherwise like node_shared_set. */
enum ppn_error node_key_file_note_erased(const struct node_backups *backups, const char *id,
                                         node_shared_done_fn *done, void *context,
                                         struct ppn_failure *failure) PPN_CHECK;
