// SPDX-License-Identifier: ISC
#include "services/backup/restic/restic_repository.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "lib/base/hash.h"

enum { REPOSITORY_VERSION = 2 };

#define TEXT(member)                                                                               \
    {#member, offsetof(struct restic_repository, member),                                          \
     sizeof(((struct restic_repository *)0)->member)}
static const struct {
    const char *key;
    size_t offset, capacity;
} texts[] = {TEXT(repository), TEXT(password),    TEXT(s3_key_id), TEXT(s3_secret),
             TEXT(s3_region),  TEXT(ssh_key),     TEXT(host_key),  TEXT(ca),
             TEXT(smb_user),   TEXT(smb_password)};
enum { TEXTS = sizeof(texts) / sizeof(texts[0]) };

int restic_repository_version(const struct restic_repository *repo)
{
    return repo->ca[0] == '\0' && restic_location_is_first_version(&repo->location)
               ? 1
               : REPOSITORY_VERSION;
}

json_t *restic_repository_json(const struct restic_repository *repo)
{
    char node[PPN_HEX_MAX];
    ppn_hex(repo->node.bytes, sizeof(repo->node.bytes), node);
    json_t *object =
        json_pack("{s:i, s:s, s:s, s:b}", "version", restic_repository_version(repo), "location",
                  repo->location.text, "node", node, "system_disk", repo->system_disk);
    if (repo->found_on_system_disk)
        (void)json_object_set_new(object, "found_on_system_disk", json_true());
    if (restic_repository_is_locked(repo))
        (void)json_object_set_new(object, "locked", json_true());
    for (size_t i = 0; object != NULL && i < TEXTS; i++) {
        const char *text = (const char *)repo + texts[i].offset;
        if (text[0] != '\0' && json_object_set_new(object, texts[i].key, json_string(text)) != 0) {
            json_decref(object);
            return NULL;
        }
    }
    return object;
}

bool restic_repository_read(const json_t *object, struct restic_repository *repo)
{
    const char *location = json_string_value(json_object_get(object, "location"));
    const char *node = json_string_value(json_object_get(object, "node"));
    memset(repo, 0, sizeof(*repo));
    repo->system_disk = json_is_true(json_object_get(object, "system_disk"));
    repo->found_on_system_disk = json_is_true(json_object_get(object, "found_on_system_disk"));
    for (size_t i = 0; i < TEXTS; i++) {
        const char *text = json_string_value(json_object_get(object, texts[i].key));
        if (text != NULL && !ppn_text_copy((char *)repo + texts[i].offset, texts[i].capacity, text))
            return false;
    }
    if (repo->ssh_key[0] != '\0')
        restic_repository_key(repo->ssh_key, repo->ssh_key_id);
    json_int_t version = json_integer_value(json_object_get(object, "version"));
    return version >= 1 && version <= REPOSITORY_VERSION && location != NULL && node != NULL &&
           (repo->password[0] != '\0' || json_is_true(json_object_get(object, "locked"))) &&
           ppn_unhex(node, repo->node.bytes, sizeof(repo->node.bytes)) == PPN_OK &&
           restic_location_parse(location, "", &repo->location, NULL) == PPN_OK;
}

void restic_repository_key(const char *location, char key[static RESTIC_REPOSITORY_KEY_TEXT])
{
    (void)snprintf(key, RESTIC_REPOSITORY_KEY_TEXT, "%016" PRIx64,
                   ppn_hash64((struct ppn_hash_key){0}, ppn_slice(location, strlen(location))));
}

bool restic_id_valid(const char *text)
{
    return strspn(text, "0123456789abcdef") == RESTIC_ID_TEXT - 1 &&
           text[RESTIC_ID_TEXT - 1] == '\0';
}
