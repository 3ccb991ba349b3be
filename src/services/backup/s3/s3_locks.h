// SPDX-License-Identifier: ISC
#pragma once

/* Reads and extends the object locks of a restic repository and of its escrows.
 *
 * As long as every object that is now in the repository stays locked, each of its backups can be
 * restored from a view of this moment. So all backups are protected until the earliest lock
 * expires, whatever is uploaded or deleted later. Finding that date needs neither the password nor
 * the index.
 *
 * A lock can only be extended, so a date that was read earlier is a lower bound. An object is
 * therefore read again only if its known date would be the earliest. */

#include "services/backup/s3/s3_client.h"

struct s3_locks {
    struct s3_client *client;
    json_t *known; /* maps an object's name to the date of its lock; it is updated */
    void (*progress)(void *context, size_t done, size_t total);
    void *context;

    int64_t now_s;
    int64_t extend_to_s;      /* 0, or the date to which all earlier locks are extended first */
    const char *default_lock; /* see s3_access.h */

    /* The results. A date is 0 if an object has no lock. */
    json_t *snapshots;  /* the caller's array, which receives the snapshots' ids */
    int64_t earliest_s; /* the earliest lock of all objects */
    /* the earliest lock of the config, keys and escrows, which every backup needs */
    int64_t essential_s;
    uint64_t extended;   /* the number of objects whose lock was extended */
    const char *missing; /* after S3_DENIED: the missing permission */

    bool governance_binds; /* see s3_access.h; if false, governance locks do not count */
    uint8_t reserved[7];
};

/* After any outcome but S3_DONE, the results are invalid, and client->last has the cause. */
enum s3_outcome s3_read_locks(struct s3_locks *locks);

/* Whether restic or an escrow needs an object of this name. Others are neither read nor locked. */
bool s3_is_repository_object(const char *name);
