// SPDX-License-Identifier: ISC
#pragma once

/* A pin protects a backup from retention while a task reads it. Retention may run on another machine,
 * so each node publishes its pins in a private shared setting. */

#include <sys/queue.h>

#include "services/backup/restic/restic_repository.h"

struct node_backups;

/* The caller embeds this struct, zeroed. */
struct node_backup_pin {
    LIST_ENTRY(node_backup_pin) link;
    char backup[RESTIC_ID_TEXT]; /* "" while the pin is not in use */
};

void node_backup_pin(struct node_backups *backups, struct node_backup_pin *pin, const char *backup);
/* It may be called at any time. If the daemon is stopping, the backup stays protected. */
void node_backup_unpin(struct node_backups *backups, struct node_backup_pin *pin);
/* Call it after a restart, to withdraw the pin of a task that does not resume. */
void node_backup_publish_pins(struct node_backups *backups);

bool node_backup_any_pinned(const struct node_backups *backups);
/* Whether any member has pinned this backup, whose id may be abbreviated. */
bool node_backup_is_pinned(const struct node_backups *backups, const char *backup);
