// SPDX-License-Identifier: ISC
#pragma once

/* Finds the backups that a name or an ID refers to. The daemon says which VM a backup belongs to
 * (services/backup/create/timeline.h), and the backup records the name that it had then. VMs are renamed and names
 * are reused, so the text means:
 *
 *   1. the VM in the pool that has this name or ID
 *   2. each removed VM that has a backup under this name, and any earlier VM with this ID
 *   3. only if 1 and 2 find nothing: each renamed VM in the pool that has a backup under this name
 *
 * All lists are those of the API, and are only borrowed. */

#include <jansson.h>
#include <stdint.h>

#include "lib/os/os_time_text.h"

struct backup_lists {
    const json_t *vms;
    const json_t *backups; /* oldest first */
};

/* The option --at. */
struct backup_limit {
    const char *id; /* a prefix of the backup's ID, or "" */
    int64_t until_ms;
    int64_t listed_ms; /* a backup listed with a time from this one to `until_ms` is preferred */
};
#define BACKUP_NO_LIMIT {.id = "", .until_ms = INT64_MAX}

/* Parses --at: the prefix of a backup's ID, which is borrowed, or a time. */
bool backup_match_parse(const char *text, struct backup_limit *limit);
/* The time to list for a backup, which selects that backup when it is given to --at. The list has
 * the backups of each "place" together, oldest first. */
struct os_time_text backup_match_time_text(const json_t *backups, size_t index);

/* Returns the VM of rule 1, or NULL if there is none or `*count` is greater than 1. */
const json_t *backup_match_vm(const json_t *vms, const char *text, size_t *count);

/* The ID of the VM that has this backup on its timeline, which may be a removed one. */
const char *backup_match_owner(const json_t *backup);
/* Whether the backup is from before its VM was restored, and so has an earlier ID in "vm". */
bool backup_match_is_inherited(const json_t *backup);

/* Returns a new object whose keys are the IDs of all VMs that the text refers to. */
json_t *backup_match_owners(struct backup_lists lists, const char *text);
/* Whether the backup belongs to one of those VMs. */
bool backup_match_is_of(const json_t *backup, const json_t *owners);

/* The newest backup on the timeline of the VM with this ID within the limit, or NULL. */
const json_t *backup_match_newest(const json_t *backups, const char *vm, struct backup_limit limit);

/* Returns the backup to restore, or NULL. A backup of the VM in the pool is preferred if one is
 * within the limit. */
const json_t *backup_match_choose(struct backup_lists lists, const char *text,
                                  struct backup_limit limit);
