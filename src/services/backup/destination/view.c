// SPDX-License-Identifier: ISC
#include "services/backup/destination/view.h"

#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/json.h"
#include "lib/base/step.h"
#include "node/membership/time.h"
#include "services/backup/secrets/secrets.h"
#include "services/backup/state/flow.h"
#include "services/backup/state/pin.h"

/* The settings are numbered slots, because the pool never frees the name of a removed setting. */
#define PREFIX NODE_VIEW_PREFIX

enum { NAME_TEXT = sizeof(PREFIX "4294967295"), DAY_MS = 86400 * 1000 };

static int64_t opened_ms(const json_t *value)
{
    return (int64_t)ppn_json_count(value, "opened_unix_ms");
}

static int64_t now_ms(const struct node_backups *backups)
{
    return node_time_now(backups->flows->time).unix_ms;
}

static bool is_view_of(const json_t *value, const char *destination)
{
    const char *location = ppn_json_text(value, "location");
    size_t size = strlen(destination);

    return strncmp(location, destination, size) == 0 && location[size] == '@';
}

bool node_view_next(const struct node_backups *backups, uint32_t *cursor,
                    struct restic_repository *view)
{
    struct node_shared_entry entry;

    while (node_shared_next(backups->shared, PREFIX, cursor, &entry))
        if (node_secrets_read(backups, entry.value, view) &&
            restic_location_is_view(&view->location))
            return true;
    return false;
}

bool node_view_find(const struct node_backups *backups, const char *key,
                    struct restic_repository *view)
{
    char own[RESTIC_REPOSITORY_KEY_TEXT];

    for (uint32_t cursor = 0; node_view_next(backups, &cursor, view);) {
        restic_repository_key(view->location.text, own);
        if (strcmp(own, key) == 0)
            return true;
    }
    sodium_memzero(view, sizeof(*view));
    return false;
}

bool node_view_latest(const struct node_backups *backups, const struct restic_location *view,
                      struct restic_repository *known)
{
    char destination[RESTIC_LOCATION_MAX + 1];
    struct node_shared_entry entry;
    const json_t *latest = NULL;

    restic_location_destination(view, destination);
    for (uint32_t cursor = 0; node_shared_next(backups->shared, PREFIX, &cursor, &entry);)
        if (is_view_of(entry.value, destination) && opened_ms(entry.value) >= opened_ms(latest))
            latest = entry.value;

    return node_secrets_read(backups, latest, known);
}

/* Prefers the view's own slot, then a free one, then the oldest. The search starts at a slot that
 * depends on the view, so that two nodes rarely take the same one at once. */
static bool choose_slot(const struct node_backups *backups, const char *location,
                        char chosen[static NAME_TEXT])
{
    char key[RESTIC_REPOSITORY_KEY_TEXT], name[NAME_TEXT];
    int64_t oldest_ms = INT64_MAX;

    restic_repository_key(location, key);
    unsigned first = (unsigned)(strtoull(key, NULL, 16) % NODE_VIEWS_MAX);
    for (unsigned i = 0; i < NODE_VIEWS_MAX; i++) {
        (void)snprintf(name, sizeof(name), PREFIX "%u", (first + i) % NODE_VIEWS_MAX);
        const json_t *value = node_shared_get(backups->shared, name);
        int64_t age_ms =
            strcmp(ppn_json_text(value, "location"), location) == 0 ? -1 : opened_ms(value);
        if (age_ms < oldest_ms) {
            oldest_ms = age_ms;
            memcpy(chosen, name, sizeof(name));
        }
    }
    return oldest_ms <= 0 || !node_backup_any_pinned(backups);
}

enum ppn_error node_view_store(struct node_backups *backups, const struct restic_repository *view,
                               node_shared_done_fn *done, void *context,
                               struct ppn_failure *failure)
{
    char name[NAME_TEXT] = PREFIX "0";
    if (!choose_slot(backups, view->location.text, name))
        return ppn_fail_with(failure, PPN_ERROR_FULL, PPN_NEXT(LIST_TASKS),
                             "the pool has %d earlier states of destinations open; wait until the "
                             "running restore has finished (see {next})",
                             NODE_VIEWS_MAX);

    json_auto_t *value = restic_repository_json(view);
    if (!ppn_json_put(value, "opened_unix_ms", json_integer(now_ms(backups))))
        return ppn_fail(failure, PPN_ERROR_NO_MEMORY, "out of memory");
    value = node_secrets_protect(backups, view, false, value, failure);
    if (value == NULL)
        return failure->code;
    return node_shared_set(backups->shared, name, value, NODE_SHARED_PRIVATE, done, context,
                           failure);
}

static void close_view(struct node_backups *backups, const char *name)
{
    (void)!node_shared_set(backups->shared, name, NULL, NODE_SHARED_PRIVATE, NULL, NULL,
                           &(struct ppn_failure){0});
}

static bool is_called(const char *location, const char *text)
{
    char key[RESTIC_REPOSITORY_KEY_TEXT];

    restic_repository_key(location, key);
    return strcmp(text, key) == 0 || strcmp(text, location) == 0;
}

enum ppn_error node_views_forget(struct node_backups *backups, const char *text,
                                 node_shared_done_fn *done, void *context,
                                 struct ppn_failure *failure)
{
    char destination[RESTIC_LOCATION_MAX + 1], last[NODE_SHARED_NAME_MAX + 1] = "";
    struct node_shared_entry entry;

    for (uint32_t cursor = 0; node_shared_next(backups->shared, PREFIX, &cursor, &entry);) {
        const char *location = ppn_json_text(entry.value, "location");
        (void)snprintf(destination, sizeof(destination), "%.*s", (int)strcspn(location, "@"),
                       location);
        if (entry.value == NULL || !(is_called(location, text) || is_called(destination, text)))
            continue;

        if (last[0] != '\0')
            close_view(backups, last);
        (void)ppn_text_copy(last, sizeof(last), entry.name);
    }

    if (last[0] == '\0')
        return PPN_ERROR_NOT_FOUND;
    return node_shared_set(backups->shared, last, NULL, NODE_SHARED_PRIVATE, done, context,
                           failure);
}

void node_views_expire(struct node_backups *backups)
{
    struct node_shared_entry entry;
    if (node_backup_any_pinned(backups))
        return;

    for (uint32_t cursor = 0; node_shared_next(backups->shared, PREFIX, &cursor, &entry);)
        if (entry.value != NULL &&
            (now_ms(backups) - opened_ms(entry.value)) / DAY_MS >= RESTIC_VIEW_DAYS)
            close_view(backups, entry.name);
}
