// SPDX-License-Identifier: ISC
#pragma once

/* Opens a repository that is a local folder, while ppn-backup is still root. */

#include <sys/types.h>

#include "backup/restic/restic_order.h"

/* Sets job->folder. restic reaches the folder only through that descriptor, so a disk that is
 * unmounted meanwhile cannot turn into the system's disk. With `create` the last folder of the path
 * is made, and may be empty. *user is restic's own user, and becomes the one that can write there. */
enum ppn_error restic_folder_open(struct restic_job *job, bool create, uid_t *user) PPN_CHECK;
