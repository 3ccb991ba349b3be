// SPDX-License-Identifier: ISC
#pragma once

/* Opens a repository that is a local folder, while ppn-backup is still root. */

#include <sys/types.h>

#include "services/backup/restic/restic_order.h"

/* Sets job->folder. restic reaches the folder only through that descriptor, so it cannot end up on
 * the system disk if the backup disk is unmounted. With `create`, the last folder of the path is
 * created, and may be empty. Pass restic's own user in *user; it is replaced by the user that can
 * write there. */
enum ppn_error restic_folder_open(struct restic_job *job, bool create, uid_t *user) PPN_CHECK;
