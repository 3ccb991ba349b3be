// SPDX-License-Identifier: ISC
#pragma once

/* Finds out what a key may do in the folder of a restic repository, by trying it.
 *
 * Invariants:
 *   1. The only object that is stored is locks/ppn-check-RANDOM, of a few bytes. It is deleted
 *      afterwards, although a versioned bucket may keep it, as it keeps restic's own lock files.
 *   2. Every other change names an object that does not exist, or is invalid. The server denies it
 *      if the key does not have the permission, and otherwise rejects it or has nothing to do.
 *   3. Whatever the server does not clearly deny counts as allowed, or as "untested" if the server
 *      has rejected the request without looking at the key's permissions. */

#include "services/backup/s3/s3_client.h"

struct s3_access {
    /* How the key could destroy objects that are not locked, or "" if it cannot: "unversioned",
     * "delete-versions", "suspend-versioning", "lifecycle", "policy", "removable-policy",
     * "short-lifecycle", "expiry" or "untested". */
    const char *risk;
    /* what a lifecycle rule does to current backups: "expiry", "archive" or "" */
    const char *rule;
    /* the first permission that backups need and the key does not have, or "" */
    const char *missing;
    char refusal[S3_NAME_TEXT];      /* the server's message about the missing permission */
    char default_lock[S3_MODE_TEXT]; /* the mode of the lock that new objects get, or "" */
    bool may_write, may_delete;
    bool governance_binds; /* the key could not bypass the test object's governance lock */
    bool lock_hidden;      /* the test object seems locked, but the key may not read its lock */
    bool lifecycle_hidden; /* the lifecycle rules could not be read */
    bool policy_hidden;    /* the key's limits may come from a policy that could not be read */
    uint8_t reserved[2];
};

/* Returns false if the server gave no usable answer, which is then in client->last. */
bool s3_check_access(struct s3_client *client, struct s3_access *access);
