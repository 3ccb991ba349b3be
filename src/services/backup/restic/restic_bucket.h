// SPDX-License-Identifier: ISC
#pragma once

/* What ppn-backup asks an S3 server directly (backup/s3). The answers are parts of the record in
 * services/backup/protection/protection.h.
 *
 *   verb         order                                       answer
 *   prepare      writes: refuse a key that cannot back up    region, and "protection" with the
 *                checked: skip the permissions               key's permissions
 *                create_bucket: restic may create the bucket
 *   store        writes: likewise
 *   protection   record: the current one                     "protection" with the locks' dates,
 *                check: also find the region and the         and with the permissions after a check
 *                permissions
 *                extend_to_s: first extend the locks         extended: how many
 *
 * The functions return the code of job->failure, and do nothing for other kinds of destinations. */

#include "services/backup/restic/restic_order.h"

enum {
    RESTIC_LOCKED_ID = 12,   /* the digits of a backup's id in the record */
    RESTIC_LOCKED_MAX = 4096 /* further backups get no date */
};

/* restic_bucket_open puts the bucket's region into job->repo. Both functions fail only if the key
 * does not have a permission that the order needs, or the address has the bucket in its host name.
 * They leave all other failures to restic, which explains them better. */
enum ppn_error restic_bucket_open(struct restic_job *job) PPN_CHECK;
enum ppn_error restic_bucket_check(struct restic_job *job) PPN_CHECK;
/* Call it when restic could not open a bucket after restic_bucket_open. It may replace the failure
 * with a better one. */
enum ppn_error restic_bucket_explain(struct restic_job *job) PPN_CHECK;
/* Call it before `restic init`, which would silently create a mistyped bucket. It fails unless the
 * bucket has been seen, or the order has "create_bucket". */
enum ppn_error restic_bucket_require(struct restic_job *job) PPN_CHECK;

enum ppn_error restic_job_protection(struct restic_job *job) PPN_CHECK;
