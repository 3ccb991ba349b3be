// SPDX-License-Identifier: ISC
#include "services/backup/core/backup_inventory.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

static bool is_absent(const struct backup_entry *entry)
{
    return entry->presence == BACKUP_MISSING || entry->presence == BACKUP_LOST;
}

static bool is_listed(const struct backup_listing *listing, const struct backup_entry *entry)
{
    for (size_t i = 0; i < listing->count; i++) {
        const struct backup_entry *other = &listing->entries[i];
        if (other->id == entry->id || (other->vm == entry->vm && other->time == entry->time))
            return true;
    }
    return false;
}

static bool lists_vm(const struct backup_listing *listing, uint16_t vm)
{
    for (size_t i = 0; i < listing->count; i++)
        if (listing->entries[i].vm == vm)
            return true;
    return false;
}

void backup_inventory_stored(struct backup_inventory *inventory, struct backup_entry entry,
                             int64_t now_ms)
{
    inventory->stored_ms = now_ms;
    entry.presence = BACKUP_STORED;

    /* The next listing drops the oldest entries, and adds this one. */
    if (inventory->count < BACKUP_INVENTORY_MAX)
        inventory->entries[inventory->count++] = entry;
}

/* Drops all entries except those of missing backups. Returns whether one of them has just become
 * lost. */
static bool keep_missing(struct backup_inventory *inventory, const struct backup_listing *listing)
{
    uint32_t kept = 0;
    bool news = false;

    for (uint32_t i = 0; i < inventory->count; i++) {
        struct backup_entry entry = inventory->entries[i];
        if (is_listed(listing, &entry) || listing->is_expired(listing->context, entry.id))
            continue;

        if (entry.presence == BACKUP_STORED && inventory->found_ms == 0)
            inventory->intact_ms = inventory->stored_ms;

        /* Retention never deletes a VM's last backup, so an offline member cannot explain its
         * absence. */
        bool certain = entry.presence == BACKUP_LOST || listing->members_away == 0 ||
                       !lists_vm(listing, entry.vm);
        news |= certain && entry.presence != BACKUP_LOST;
        entry.presence = certain ? BACKUP_LOST : BACKUP_MISSING;
        inventory->entries[kept++] = entry;
    }

    inventory->count = kept;
    return news;
}

void backup_inventory_listed(struct backup_inventory *inventory,
                             const struct backup_listing *listing)
{
    if (keep_missing(inventory, listing))
        inventory->found_ms = listing->started_ms;
    else if (backup_inventory_lost(inventory) == 0)
        inventory->found_ms = 0;

    if (inventory->count == 0)
        inventory->intact_ms = listing->started_ms;
    inventory->listed_ms = listing->started_ms;
    inventory->vanished = 0;

    size_t space = BACKUP_INVENTORY_MAX - inventory->count;
    for (size_t i = listing->count > space ? listing->count - space : 0; i < listing->count; i++) {
        inventory->entries[inventory->count] = listing->entries[i];
        inventory->entries[inventory->count++].presence = BACKUP_LISTED;
    }
}

void backup_inventory_vanished(struct backup_inventory *inventory, int64_t now_ms)
{
    if (inventory->vanished != 0)
        return;

    bool complete = true;
    for (uint32_t i = 0; i < inventory->count; i++)
        complete &= !is_absent(&inventory->entries[i]);
    if (complete && inventory->stored_ms > inventory->intact_ms)
        inventory->intact_ms = inventory->stored_ms;

    inventory->vanished = 1;
    inventory->found_ms = now_ms;
}

void backup_inventory_change_disk(struct backup_inventory *inventory)
{
    uint32_t kept = 0;

    for (uint32_t i = 0; i < inventory->count; i++)
        if (inventory->entries[i].presence == BACKUP_LOST)
            inventory->entries[kept++] = inventory->entries[i];
    inventory->count = kept;
}

void backup_inventory_dismiss(struct backup_inventory *inventory)
{
    uint32_t kept = 0;

    for (uint32_t i = 0; inventory->vanished == 0 && i < inventory->count; i++)
        if (!is_absent(&inventory->entries[i]))
            inventory->entries[kept++] = inventory->entries[i];

    inventory->count = kept;
    inventory->found_ms = 0;
    inventory->intact_ms = inventory->listed_ms;
}

uint32_t backup_inventory_lost(const struct backup_inventory *inventory)
{
    uint32_t count = 0;

    for (uint32_t i = 0; i < inventory->count; i++)
        count += inventory->entries[i].presence == BACKUP_LOST;
    return count;
}

void backup_inventory_write(const struct backup_inventory *inventory,
                            char text[static BACKUP_INVENTORY_TEXT])
{
    text[0] = '\0';
    for (size_t i = 0; i < inventory->count; i++) {
        const struct backup_entry *entry = &inventory->entries[i];
        (void)snprintf(text + i * BACKUP_ENTRY_TEXT, BACKUP_ENTRY_TEXT + 1,
                       "%c%08" PRIx32 "%04" PRIx16 "%04" PRIx16, (char)entry->presence, entry->id,
                       entry->vm, entry->time);
    }
}

void backup_inventory_read(struct backup_inventory *inventory, const char *text)
{
    inventory->count = 0;

    /* The state letters are not hexadecimal digits, so the start of the next entry ends the
     * number. */
    while (inventory->count < BACKUP_INVENTORY_MAX && *text != '\0' &&
           strchr("spmx", *text) != NULL &&
           strspn(text + 1, "0123456789abcdef") == BACKUP_ENTRY_TEXT - 1) {
        uint64_t number = 0;
        for (const char *digit = text + 1; digit < text + BACKUP_ENTRY_TEXT; digit++)
            number = number << 4 | (uint64_t)(*digit <= '9' ? *digit - '0' : *digit - 'a' + 10);

        inventory->entries[inventory->count++] =
            (struct backup_entry){.id = (uint32_t)(number >> 32),
                                  .vm = (uint16_t)(number >> 16),
                                  .time = (uint16_t)number,
                                  .presence = (enum backup_presence)text[0]};
        text += BACKUP_ENTRY_TEXT;
    }
}
