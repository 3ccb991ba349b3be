// SPDX-License-Identifier: ISC
#pragma once

/* Checks that a view (services/backup/destination/view.h) can be read. rclone hides the server's reasons, so restic
 * reports both a missing permission and a wrong time as a missing repository. */

#include "services/backup/restic/restic_order.h"

/* Returns UNSUPPORTED if the bucket has no versions, and NOT_FOUND if there was no repository at
 * that time. Returns UNAUTHORIZED if the key is refused, or does not have the permission that the
 * failure names. */
enum ppn_error restic_view_check(struct restic_job *job) PPN_CHECK;
/* Puts the bucket's region into job->repo and the answer. Failures are left to the next request. */
void restic_view_find_region(struct restic_job *job);
