// SPDX-License-Identifier: ISC
#include "services/backup/secrets/key_file.h"

#include <sodium.h>
#include <stdio.h>
#include <string.h>

#include "node/api/action.h"
#include "services/backup/secrets/secrets.h"
#include "services/backup/secrets/secrets_state.h"

#define PREFIX BACKUP_KEY_ERASED_PREFIX

enum { NAME_TEXT = sizeof(PREFIX) + RESTIC_REPOSITORY_KEY_TEXT };

static const char *name_of(const char *id, char name[static NAME_TEXT])
{
    (void)snprintf(name, NAME_TEXT, PREFIX "%.*s", RESTIC_REPOSITORY_KEY_TEXT - 1, id);
    return name;
}

bool node_key_file_is_erased(const struct node_backups *backups, const char *id)
{
    char name[NAME_TEXT];
    return node_shared_get(backups->shared, name_of(id, name)) != NULL;
}

static bool is_in_use(const struct node_backups *backups, const char *id)
{
    struct restic_repository repo;
    struct node_shared_entry entry;
    bool found = false;

    for (uint32_t cursor = 0; !found && secrets_next(backups->shared, &cursor, &entry);)
        found = node_secrets_read(backups, entry.value, &repo) && repo.ssh_key_id[0] != '\0' &&
                strcmp(repo.ssh_key_id, id) == 0;
    sodium_memzero(&repo, sizeof(repo));
    return found;
}

enum ppn_error node_key_file_note_erased(const struct node_backups *backups, const char *id,
                                         node_shared_done_fn *done, void *context,
                                         struct ppn_failure *failure)
{
    char name[NAME_TEXT];
    if (!is_in_use(backups, id))
        return ppn_fail(failure, PPN_ERROR_NOT_FOUND, "no backup destination has this SSH key");

    json_auto_t *note = json_pack("{s:i}", "version", BACKUP_KEY_ERASED_VERSION);
    if (note == NULL)
        return ppn_fail(failure, PPN_ERROR_NO_MEMORY, "out of memory");
    return node_shared_set(backups->shared, name_of(id, name), note, NODE_SHARED_PRIVATE, done,
                           context, failure);
}

/* ---- DELETE /v1/backup-key-files/ID ---- */

static void run_erased(const struct node_call *call)
{
    struct ppn_failure failure;

    /* Without a watch the request lives until it is answered. */
    api_request_watch(call->request, &(struct api_watch){});
    if (node_key_file_note_erased(call->flows->backups, api_request_segment(call->request, 0),
                                  node_serve_stored, call->request, &failure) != PPN_OK)
        api_reply_failure(call->request, &failure);
}

const struct node_action node_action_backup_key_erased = {.no_vm = true, .run = run_erased};
