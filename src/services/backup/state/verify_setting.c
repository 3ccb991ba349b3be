// SPDX-License-Identifier: ISC
#include "services/backup/state/verify_setting.h"

#include <stdio.h>

#include "lib/base/json.h"
#include "lib/base/number.h"
#include "lib/os/os_zone.h"
#include "node/membership/time.h"
#include "services/backup/restic/restic_snapshot.h"

struct backup_clock verify_clock(const struct node_backups *backups)
{
    int64_t unix_ms = node_time_now(backups->flows->time).unix_ms;

    unix_ms = unix_ms < 1 ? 1 : (int64_t)ppn_min((uint64_t)unix_ms, BACKUP_TIME_MAX_MS);
    return (struct backup_clock){unix_ms, os_zone_offset_s};
}

const json_t *verify_get(const struct node_backups *backups, const char *prefix, const char *key)
{
    char name[NODE_SHARED_NAME_MAX + 1];

    (void)snprintf(name, sizeof(name), "%s%s", prefix, key);
    return node_shared_get(backups->shared, name);
}

enum ppn_error verify_set(const struct node_backups *backups, const char *prefix, const char *key,
                          json_t *value, node_shared_done_fn *done, void *context,
                          struct ppn_failure *failure)
{
    json_auto_t *owned = value;
    char name[NODE_SHARED_NAME_MAX + 1];
    if (owned == NULL)
        return ppn_fail(failure, PPN_ERROR_NO_MEMORY, "out of memory");

    (void)snprintf(name, sizeof(name), "%s%s", prefix, key);
    return node_shared_set(backups->shared, name, owned, NODE_SHARED_PRIVATE, done, context,
                           failure);
}

int64_t verify_time(const json_t *object, const char *key)
{
    return (int64_t)ppn_min(ppn_json_count(object, key), BACKUP_TIME_MAX_MS);
}

bool node_verify_is_damaged(const struct node_backups *backups, const char *key, const char *backup,
                            uint64_t *lost_bytes)
{
    const json_t *damaged =
        json_object_get(verify_get(backups, VERIFY_RECORD_PREFIX, key), "damaged");
    char id[RESTIC_SHORT_ID + 1];

    (void)snprintf(id, sizeof(id), "%.*s", RESTIC_SHORT_ID, backup);
    if (lost_bytes != NULL)
        *lost_bytes = ppn_json_count(damaged, id);
    return json_object_get(damaged, id) != NULL;
}
