// SPDX-License-Identifier: ISC
#pragma once

/* The private shared settings behind loss.h: each destination's inventory, and the backups that each
 * node has expired. Any node may replace an inventory, so the announcements are kept apart from it. */

#include "node/pool/shared_settings.h"
#include "services/backup/core/backup_inventory.h"
#include "services/backup/restic/restic_repository.h"

struct node_backups;

/* Returns NULL if the destination has no record, or only the record of an earlier repository at the
 * same location. */
const json_t *loss_record(const struct node_backups *backups, const struct restic_repository *repo);
/* Without a record, the inventory is empty. */
void loss_record_read(const json_t *record, struct backup_inventory *inventory);
/* `disk` identifies a folder's file system. Returns a new record. */
json_t *loss_record_json(const struct restic_repository *repo,
                         const struct backup_inventory *inventory, const char *disk);
/* Gives the record a new "serial", and stores it. `done` is as for node_shared_set. */
enum ppn_error loss_record_store(struct node_backups *backups, const struct restic_repository *repo,
                                 json_t *record, node_shared_done_fn *done, void *context,
                                 struct ppn_failure *failure) PPN_CHECK;

/* Adds the backup IDs in `words`, an array of strings, to `own`, and publishes `own`. `own` starts
 * empty, and remembers the IDs until the setting is stored. */
void loss_announce(struct node_backups *backups, json_t *own, const json_t *words);
/* Whether this or any other node has announced that it deletes the backup. */
bool loss_is_announced(const struct node_backups *backups, const json_t *own, uint32_t id);

/* ---- what the owner sees ---- */

struct node_loss {
    int64_t found_ms; /* 0 if there is no loss, or it was dismissed */
    uint64_t lost_backups;
    char as_of[RESTIC_AS_OF_TEXT]; /* a time for --as-of, or "" */
    uint64_t vanished;             /* 1 if the whole repository is gone */
};

struct node_loss node_loss_of(const struct node_backups *backups,
                              const struct restic_repository *repo);
/* Returns the loss for the API, or NULL if there is none. */
json_t *node_loss_json(const struct node_backups *backups, const struct restic_repository *repo);

/* Accepts the loss. `done` is as for node_shared_set. Returns NOT_FOUND if there is no loss. */
enum ppn_error node_loss_dismiss(struct node_backups *backups, const struct restic_repository *repo,
                                 node_shared_done_fn *done, void *context,
                                 struct ppn_failure *failure) PPN_CHECK;
/* Deletes the inventory of a destination that the pool forgets. */
void node_loss_forget(struct node_backups *backups, const struct restic_repository *repo);
