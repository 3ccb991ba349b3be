// SPDX-License-Identifier: ISC
#include "services/backup/secrets/credentials.h"

#include <string.h>

#include "lib/base/json.h"
#include "lib/os/os_clock.h"
#include "node/pool/shared_settings.h"

/* On a locked machine `known` has no secrets, so those that the owner enters there count as new. */
static bool are_same(const struct restic_repository *repo, const struct restic_repository *known)
{
    return strcmp(repo->password, known->password) == 0 &&
           strcmp(repo->s3_key_id, known->s3_key_id) == 0 &&
           strcmp(repo->s3_secret, known->s3_secret) == 0 &&
           strcmp(repo->smb_user, known->smb_user) == 0 &&
           strcmp(repo->smb_password, known->smb_password) == 0 &&
           strcmp(repo->ssh_key, known->ssh_key) == 0 &&
           strcmp(repo->host_key, known->host_key) == 0;
}

/* A setting from 0.6.0 has no date, but its revision is the time of its last change. */
static uint64_t stored_date(const struct node_shared *shared, const char *name)
{
    struct node_shared_entry entry;
    uint32_t cursor = 0;
    if (!node_shared_next(shared, name, &cursor, &entry))
        return 0;

    uint64_t date = ppn_json_count(entry.value, NODE_CREDENTIALS_DATE);
    return date != 0 ? date : entry.revision;
}

uint64_t node_credentials_date(const struct node_shared *shared, const char *name,
                               const struct restic_repository *repo,
                               const struct restic_repository *known)
{
    uint64_t stored = stored_date(shared, name);
    if (known != NULL && are_same(repo, known))
        return stored;

    /* A replacement is later than what it replaces, even if this machine's clock is behind. */
    int64_t now = os_clock_wall().unix_ms;
    return now > (int64_t)stored ? (uint64_t)now : stored + 1;
}
