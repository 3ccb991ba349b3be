// SPDX-License-Identifier: ISC
#pragma once

/* What can keep the backups' secrets unencrypted on a disk in a pool that has a key (../secrets.h).
 * Each obstacle is about one member. */

enum backup_secrets_obstacle {
    BACKUP_SECRETS_NO_OBSTACLE,
    BACKUP_SECRETS_OLD,        /* the member runs 0.6.0 or earlier */
    BACKUP_SECRETS_TRIAL,      /* it may still roll back */
    BACKUP_SECRETS_SWAP,       /* it runs backups, and has unencrypted swap */
    BACKUP_SECRETS_NO_RUNTIME, /* it runs backups, and has no runtime folder */
    BACKUP_SECRETS_OFF,        /* it has not reported, or is off with clear secrets on its disk */
    BACKUP_SECRETS_NO_KEY,     /* the pool does not release its key to the member */
    BACKUP_SECRETS_UNERASED    /* it cannot erase the old values from its disk */
};

/* The shared setting that says that no file has an SSH key (../key_file.h). Its name ends with the
 * key's `ssh_key_id`, and its value has only a version. */
#define BACKUP_KEY_ERASED_PREFIX "backup-key-erased/"
enum { BACKUP_KEY_ERASED_VERSION = 1 };
