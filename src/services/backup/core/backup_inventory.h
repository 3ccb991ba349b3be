// SPDX-License-Identifier: ISC
#pragma once

/* The backups that a destination should contain, and what is missing there. Pure.
 *
 *   stored --> listed --> missing --> lost --dismissed--> (dropped)
 *
 * A backup that is listed again returns to "listed" from any state, and one that PPN has announced as
 * expired is dropped from any state.
 *
 * Invariants:
 *   1. Only a successful listing makes a backup missing or lost.
 *   2. `intact_ms` does not advance while a backup is missing, so a view of the destination at that
 *      time still contains the backup. */

#include <stddef.h>
#include <stdint.h>

enum {
    BACKUP_INVENTORY_MAX = 2048, /* the newest ones are kept */
    BACKUP_ENTRY_TEXT = 17,      /* a state and 16 hexadecimal digits */
    BACKUP_INVENTORY_TEXT = BACKUP_INVENTORY_MAX * BACKUP_ENTRY_TEXT + 1
};

/* These letters are stored, and must not change. */
enum backup_presence {
    BACKUP_STORED = 's', /* stored since the last listing */
    BACKUP_LISTED = 'p',
    BACKUP_MISSING = 'm', /* an offline member may have expired it */
    BACKUP_LOST = 'x'
};

/* A repair gives a backup a new ID, so it is also recognised by its VM and its time. */
struct backup_entry {
    uint32_t id;       /* the first eight digits of the backup's ID */
    uint16_t vm, time; /* hashes of the VM's ID and the backup's time */
    enum backup_presence presence;
};

struct backup_inventory {
    int64_t listed_ms, stored_ms; /* the times of the latest listing and the latest new backup */
    int64_t intact_ms;            /* the last time that nothing was missing; 0 if unknown */
    int64_t found_ms;             /* when the latest loss was found; 0 if there is none to report */
    uint32_t count;
    uint32_t vanished; /* 1 if the whole repository is gone, even after the loss is dismissed */
    struct backup_entry entries[BACKUP_INVENTORY_MAX];
};

struct backup_listing {
    const struct backup_entry *entries; /* oldest first */
    size_t count;
    int64_t started_ms;
    bool (*is_expired)(const void *context, uint32_t id);
    const void *context;
    uint64_t members_away; /* offline members, which may have expired backups unnoticed */
};

void backup_inventory_stored(struct backup_inventory *inventory, struct backup_entry entry,
                             int64_t now_ms);
void backup_inventory_listed(struct backup_inventory *inventory,
                             const struct backup_listing *listing);
void backup_inventory_vanished(struct backup_inventory *inventory, int64_t now_ms);
/* Call it when the destination is on another disk, such as a clone, which need not have the same
 * backups. */
void backup_inventory_change_disk(struct backup_inventory *inventory);
void backup_inventory_dismiss(struct backup_inventory *inventory);
uint32_t backup_inventory_lost(const struct backup_inventory *inventory);

/* The stored form of the entries. Reading stops at the first one that is malformed. */
void backup_inventory_write(const struct backup_inventory *inventory,
                            char text[static BACKUP_INVENTORY_TEXT]);
void backup_inventory_read(struct backup_inventory *inventory, const char *text);
