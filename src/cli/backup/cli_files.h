// SPDX-License-Identifier: ISC
#pragma once

/* Files in a backup or a snapshot, for `ppn files` and `ppn cp`. */

#include "cli/backup/cli_repository.h"

/* Chooses a backup of the VM as `ppn restore` does; `at` may be NULL. Sets the backup's id and its
 * destination's key, and returns an exit code. */
int cli_restore_choose(struct cli *cli, const char *vm, const struct cli_repository *repo,
                       const char *at, char key[static RESTIC_REPOSITORY_KEY_TEXT],
                       char id[static RESTIC_ID_TEXT]);
