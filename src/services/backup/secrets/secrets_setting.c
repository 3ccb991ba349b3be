// SPDX-License-Identifier: ISC
/* The encrypted form of a destination's setting. It has the fields that are not secret, the wrapped
 * key in "lock", and the whole clear form in "encrypted". A machine that has the key uses only the
 * latter, so nobody can pair the secrets with another location. */

#include <sodium.h>

#include "lib/base/json.h"
#include "lib/base/text.h"
#include "services/backup/secrets/json_box.h"
#include "services/backup/secrets/secrets.h"
#include "services/backup/secrets/secrets_state.h"
#include "vm/host/state/vm_keys.h"

enum { ENCRYPTED_VERSION = 3 }; /* 1 and 2 are clear (restic_repository.h) */

const char *const secrets_fields[] = {"password", "s3_secret", "smb_password", "ssh_key", NULL};

bool secrets_next(const struct node_shared *shared, uint32_t *cursor,
                  struct node_shared_entry *entry)
{
    while (node_shared_next(shared, "backup-", cursor, entry))
        if (entry->value != NULL && (ppn_begins(entry->name, NODE_REPOSITORY_PREFIX) ||
                                     ppn_begins(entry->name, NODE_VIEW_PREFIX)))
            return true;
    return false;
}

bool secrets_are_clear(const json_t *value)
{
    return json_object_get(value, "password") != NULL;
}

bool secrets_lock_of(const json_t *value, struct ppn_vm_lock *lock)
{
    return ppn_json_count(value, "version") == ENCRYPTED_VERSION &&
           ppn_unhex(ppn_json_text(value, "lock"), (uint8_t *)lock, sizeof(*lock)) == PPN_OK;
}

static json_t *decrypt_hex(const char *text, const struct vm_key *key)
{
    size_t size = strlen(text) / 2;
    uint8_t *box = malloc(size + 1);
    json_t *clear = box != NULL && ppn_unhex(text, box, size) == PPN_OK
                        ? json_box_decrypt(box, size, key->bytes)
                        : NULL;
    free(box);
    return clear;
}

json_t *secrets_encrypt(const json_t *clear, const struct ppn_vm_lock *lock,
                        const struct vm_key *key)
{
    char id[RESTIC_REPOSITORY_KEY_TEXT];
    json_auto_t *value = json_deep_copy(clear);
    for (const char *const *field = secrets_fields; *field != NULL; field++)
        (void)json_object_del(value, *field);

    restic_repository_key(ppn_json_text(clear, "ssh_key"), id);
    if (json_object_get(clear, "ssh_key") != NULL)
        (void)ppn_json_put(value, "ssh_key_id", json_string(id));

    bool complete =
        ppn_json_put(value, "version", json_integer(ENCRYPTED_VERSION)) &&
        ppn_json_put(value, "lock", ppn_json_hex(lock, sizeof(*lock))) &&
        ppn_json_put(value, "encrypted", json_box_encrypt(clear, key->bytes, ppn_json_hex));
    return complete ? json_incref(value) : NULL;
}

json_t *secrets_decrypt(const struct node_secrets *secrets, const json_t *value)
{
    struct ppn_vm_lock lock;
    struct vm_key key;
    if (!secrets_lock_of(value, &lock))
        return json_deep_copy(value);
    if (!vm_keys_have(secrets->backups->flows->host, &lock, &key))
        return json_deep_copy(json_object_get(secrets->entered, ppn_json_text(value, "encrypted")));

    json_t *clear = decrypt_hex(ppn_json_text(value, "encrypted"), &key);
    sodium_memzero(&key, sizeof(key));
    return clear;
}

bool node_secrets_read(const struct node_backups *backups, const json_t *value,
                       struct restic_repository *repo)
{
    struct ppn_vm_lock lock;
    if (!secrets_lock_of(value, &lock))
        return restic_repository_read(value, repo) && !restic_repository_is_locked(repo);

    json_auto_t *known = secrets_decrypt(backups->secrets, value);
    if (known == NULL) {
        known = json_deep_copy(value);
        (void)json_object_update_new(known, json_pack("{s:i, s:b}", "version", 1, "locked", true));
    }
    if (!restic_repository_read(known, repo))
        return false;

    if (restic_repository_is_locked(repo))
        (void)ppn_text_copy(repo->ssh_key_id, sizeof(repo->ssh_key_id),
                            ppn_json_text(value, "ssh_key_id"));
    repo->encrypted_by = backups->secrets;
    return true;
}
