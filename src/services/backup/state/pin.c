// SPDX-License-Identifier: ISC
#include "services/backup/state/pin.h"

#include <stdio.h>
#include <string.h>

#include "node/pool/pool.h"
#include "node/pool/shared_settings.h"
#include "services/backup/state/flow.h"

#define READING_PREFIX "backup-reading/"

void node_backup_publish_pins(struct node_backups *backups)
{
    char name[sizeof(READING_PREFIX) + PPN_HEX_MAX], id[PPN_HEX_MAX];
    json_auto_t *list = json_array();
    const struct node_backup_pin *pin;
    struct ppn_failure ignored; /* a restore must work even if this cannot be stored */

    LIST_FOREACH (pin, &backups->pins, link)
        (void)json_array_append_new(list, json_string(pin->backup));

    ppn_hex(backups->flows->pool->identity.id.bytes, PPN_ID_SIZE, id);
    (void)snprintf(name, sizeof(name), READING_PREFIX "%.16s", id);
    (void)!node_shared_set(backups->shared, name, list, NODE_SHARED_PRIVATE, NULL, NULL, &ignored);
}

static bool has_prefix(const json_t *ids, const char *prefix)
{
    for (size_t i = 0; prefix[0] != '\0' && i < json_array_size(ids); i++) {
        const char *id = json_string_value(json_array_get(ids, i));
        if (id != NULL && strncmp(id, prefix, strlen(prefix)) == 0)
            return true;
    }
    return false;
}

bool node_backup_is_pinned(const struct node_backups *backups, const char *backup)
{
    struct node_shared_entry entry;

    for (uint32_t cursor = 0; node_shared_next(backups->shared, READING_PREFIX, &cursor, &entry);)
        if (has_prefix(entry.value, backup) &&
            node_shared_trusted(backups->flows->pool, &entry.signer))
            return true;
    return false;
}

bool node_backup_any_pinned(const struct node_backups *backups)
{
    struct node_shared_entry entry;

    for (uint32_t cursor = 0; node_shared_next(backups->shared, READING_PREFIX, &cursor, &entry);)
        if (json_array_size(entry.value) > 0 &&
            node_shared_trusted(backups->flows->pool, &entry.signer))
            return true;
    return false;
}

void node_backup_pin(struct node_backups *backups, struct node_backup_pin *pin, const char *backup)
{
    if (backup[0] == '\0')
        return;

    (void)ppn_text_copy(pin->backup, sizeof(pin->backup), backup);
    LIST_INSERT_HEAD(&backups->pins, pin, link);
    node_backup_publish_pins(backups);
}

void node_backup_unpin(struct node_backups *backups, struct node_backup_pin *pin)
{
    if (pin->backup[0] == '\0')
        return;

    pin->backup[0] = '\0';
    LIST_REMOVE(pin, link);
    if (!backups->flows->pool->stopping)
        node_backup_publish_pins(backups);
}
