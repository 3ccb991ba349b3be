// SPDX-License-Identifier: ISC
#include "services/backup/state/loss_record.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "lib/base/json.h"
#include "lib/os/os_random.h"
#include "services/backup/state/flow.h"
#include "services/backup/state/loss_expired.h"

#define INVENTORY_PREFIX "backup-inventory/"
#define EXPIRED_PREFIX   "backup-expired/"

enum { RECORD_VERSION = 1, NAME_TEXT = sizeof(INVENTORY_PREFIX) + RESTIC_REPOSITORY_KEY_TEXT };

static void name_inventory(const struct restic_repository *repo, char name[static NAME_TEXT])
{
    (void)ppn_text_copy(name, NAME_TEXT, INVENTORY_PREFIX);
    restic_repository_key(repo->location.text, name + strlen(INVENTORY_PREFIX));
}

const json_t *loss_record(const struct node_backups *backups, const struct restic_repository *repo)
{
    char name[NAME_TEXT];
    name_inventory(repo, name);

    const json_t *record = node_shared_get(backups->shared, name);
    return ppn_json_count(record, "version") == RECORD_VERSION &&
                   strcmp(ppn_json_text(record, "repository"), repo->repository) == 0
               ? record
               : NULL;
}

static int64_t time_of(const json_t *record, const char *key)
{
    return (int64_t)ppn_json_count(record, key);
}

void loss_record_read(const json_t *record, struct backup_inventory *inventory)
{
    inventory->listed_ms = time_of(record, "listed_at");
    inventory->stored_ms = time_of(record, "stored_at");
    inventory->intact_ms = time_of(record, "intact_at");
    inventory->found_ms = time_of(record, "found_at");
    inventory->vanished = json_is_true(json_object_get(record, "vanished"));
    backup_inventory_read(inventory, ppn_json_text(record, "backups"));
}

json_t *loss_record_json(const struct restic_repository *repo,
                         const struct backup_inventory *inventory, const char *disk)
{
    static char entries[BACKUP_INVENTORY_TEXT];

    backup_inventory_write(inventory, entries);
    return json_pack(
        "{si ss ss ss sI sI sI sI sb si}", "version", RECORD_VERSION, "repository",
        repo->repository, "disk", disk, "backups", entries, "listed_at",
        (json_int_t)inventory->listed_ms, "stored_at", (json_int_t)inventory->stored_ms,
        "intact_at", (json_int_t)inventory->intact_ms, "found_at", (json_int_t)inventory->found_ms,
        "vanished", inventory->vanished != 0, "lost", (int)backup_inventory_lost(inventory));
}

enum ppn_error loss_record_store(struct node_backups *backups, const struct restic_repository *repo,
                                 json_t *record, node_shared_done_fn *done, void *context,
                                 struct ppn_failure *failure)
{
    char name[NAME_TEXT];
    if (!ppn_json_put(record, "serial", json_integer((json_int_t)(os_random_u64() >> 32))))
        return ppn_fail(failure, PPN_ERROR_NO_MEMORY, "out of memory");

    name_inventory(repo, name);
    return node_shared_set(backups->shared, name, record, NODE_SHARED_PRIVATE, done, context,
                           failure);
}

void node_loss_forget(struct node_backups *backups, const struct restic_repository *repo)
{
    char name[NAME_TEXT];

    name_inventory(repo, name);
    if (node_shared_get(backups->shared, name) != NULL)
        (void)!node_shared_set(backups->shared, name, NULL, NODE_SHARED_PRIVATE, NULL, NULL,
                               &(struct ppn_failure){0});
}

/* ---- announcements ---- */

static json_t *all_inventories(const struct node_backups *backups)
{
    json_t *inventories = json_array();
    struct node_shared_entry entry;

    for (uint32_t cursor = 0; node_shared_next(backups->shared, INVENTORY_PREFIX, &cursor, &entry);)
        (void)json_array_append(inventories, json_object_get(entry.value, "backups"));
    return inventories;
}

void loss_announce(struct node_backups *backups, json_t *own, const json_t *words)
{
    char name[sizeof(EXPIRED_PREFIX) + PPN_HEX_MAX], node[PPN_HEX_MAX];
    json_auto_t *inventories = all_inventories(backups);

    ppn_hex(backups->flows->pool->identity.id.bytes, PPN_ID_SIZE, node);
    (void)snprintf(name, sizeof(name), EXPIRED_PREFIX "%.16s", node);
    if (json_array_size(own) == 0) {
        json_auto_t *stored = json_deep_copy(node_shared_get(backups->shared, name));
        (void)json_array_extend(own, stored);
    }
    loss_expired_add(own, words, inventories);

    /* A failure is ignored, because retention must also work on a full disk. The next announcement
     * includes this one. */
    (void)!node_shared_set(backups->shared, name, own, NODE_SHARED_PRIVATE, NULL, NULL,
                           &(struct ppn_failure){0});
}

bool loss_is_announced(const struct node_backups *backups, const json_t *own, uint32_t id)
{
    char text[LOSS_ID_DIGITS + 1];
    struct node_shared_entry entry;

    (void)snprintf(text, sizeof(text), "%08" PRIx32, id);
    for (uint32_t cursor = 0; node_shared_next(backups->shared, EXPIRED_PREFIX, &cursor, &entry);)
        if (ppn_json_has(entry.value, text))
            return true;
    return ppn_json_has(own, text);
}

/* ---- what the owner sees ---- */

struct node_loss node_loss_of(const struct node_backups *backups,
                              const struct restic_repository *repo)
{
    const json_t *record = loss_record(backups, repo);
    struct node_loss loss = {.found_ms = time_of(record, "found_at"),
                             .lost_backups = ppn_json_count(record, "lost"),
                             .vanished = json_is_true(json_object_get(record, "vanished"))};
    int64_t intact_ms = time_of(record, "intact_at");

    /* A view's time has whole seconds, so round up to include what was written in the last
     * second. */
    if (repo->location.kind == RESTIC_S3 && intact_ms > 0 && intact_ms < INT64_MAX - 999)
        (void)restic_as_of_text(intact_ms + 999, loss.as_of);
    return loss;
}

json_t *node_loss_json(const struct node_backups *backups, const struct restic_repository *repo)
{
    struct node_loss loss = node_loss_of(backups, repo);
    if (loss.found_ms == 0)
        return NULL;

    return json_pack("{sI sb sI ss*}", "found_unix_ms", (json_int_t)loss.found_ms, "vanished",
                     loss.vanished != 0, "lost_backups", (json_int_t)loss.lost_backups, "as_of",
                     loss.as_of[0] != '\0' ? loss.as_of : NULL);
}

enum ppn_error node_loss_dismiss(struct node_backups *backups, const struct restic_repository *repo,
                                 node_shared_done_fn *done, void *context,
                                 struct ppn_failure *failure)
{
    static struct backup_inventory inventory;
    const json_t *record = loss_record(backups, repo);

    loss_record_read(record, &inventory);
    if (inventory.found_ms == 0)
        return ppn_fail(failure, PPN_ERROR_NOT_FOUND, "no loss is reported for %.150s",
                        repo->location.text);

    backup_inventory_dismiss(&inventory);
    json_auto_t *next = loss_record_json(repo, &inventory, ppn_json_text(record, "disk"));
    return loss_record_store(backups, repo, next, done, context, failure);
}
