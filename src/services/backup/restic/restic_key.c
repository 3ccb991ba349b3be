// SPDX-License-Identifier: ISC
/* restic has no option for the parameters of scrypt. The format of a key file is in its manual,
 * under "References". */

#include "services/backup/restic/restic_key.h"

#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/input/secret.h"
#include "lib/os/os_file.h"
#include "services/backup/restic/restic_child.h"
#include "services/backup/restic/restic_format.h"

_Static_assert(INPUT_PASSWORD_LETTERS * 5 >= 128, "a generated password needs no stretching");

enum { SCRYPT_N = 2, SALT = 64, BLOCK = 16, MASTER_MAX = 512, BASE64_MAX = 2 * MASTER_MAX };

static json_t *base64(const uint8_t *bytes, size_t size)
{
    char text[BASE64_MAX];
    return json_string(
        sodium_bin2base64(text, sizeof(text), bytes, size, sodium_base64_VARIANT_ORIGINAL));
}

/* Returns the text of the new key file, or NULL. */
static char *key_file(const char *old_path, const char *password, struct ppn_slice master)
{
    uint8_t salt[SALT], sealed[BLOCK + MASTER_MAX + BLOCK];
    struct restic_secret key;
    randombytes_buf(salt, sizeof(salt));
    if (master.size > MASTER_MAX ||
        crypto_pwhash_scryptsalsa208sha256_ll((const uint8_t *)password, strlen(password), salt,
                                              sizeof(salt), SCRYPT_N, 1, 1, (uint8_t *)&key,
                                              sizeof(key)) != 0)
        return NULL;
    randombytes_buf(sealed, RESTIC_NONCE_BYTES);
    restic_seal(&key, master, sealed);
    json_auto_t *file = json_load_file(old_path, 0, NULL);
    json_auto_t *changes = json_pack("{s:s, s:i, s:i, s:i, s:o, s:o}", "kdf", "scrypt", "N",
                                     SCRYPT_N, "r", 1, "p", 1, "salt", base64(salt, sizeof(salt)),
                                     "data", base64(sealed, BLOCK + master.size + BLOCK));
    return json_object_update(file, changes) == 0 ? json_dumps(file, JSON_COMPACT) : NULL;
}

static bool note_name(void *context, const char *name)
{
    return !ppn_text_copy(context, RESTIC_ID_TEXT, name);
}

void restic_key_make_cheap(const struct restic_job *job)
{
    struct restic_job quiet = *job;
    char folder[32], old[RESTIC_ID_TEXT] = "", new[PPN_HEX_MAX], path[OS_PATH_MAX];
    const char *const show[] = {"cat", "--quiet", "--no-lock", "masterkey", NULL};
    const char *const remove[] = {"key", "remove", old, "--quiet", "--key-hint", new, NULL};
    struct os_child_result master;
    uint8_t id[crypto_hash_sha256_BYTES];
    (void)snprintf(folder, sizeof(folder), "/proc/self/fd/%d/keys", job->folder);
    if (os_directory_each(folder, note_name, old, NULL) != PPN_OK ||
        restic_child_run(&quiet, &(struct restic_call){.arguments = show}, &master) != PPN_OK)
        return;
    (void)snprintf(path, sizeof(path), "%s/%s", folder, old);
    char *text = key_file(path, job->repo.password, master.out);
    os_child_result_free(&master);
    if (text == NULL)
        return;
    (void)crypto_hash_sha256(id, (const uint8_t *)text, strlen(text));
    ppn_hex(id, sizeof(id), new);
    (void)snprintf(path, sizeof(path), "%s/%s", folder, new);
    /* restic refuses to remove the key that it is using, so the old key is removed only if the new
     * one works. */
    enum ppn_error left = os_file_replace(path, ppn_slice(text, strlen(text)), 0400, NULL);
    if (left == PPN_OK)
        left = restic_child_run(&quiet, &(struct restic_call){.arguments = remove}, NULL);
    (void)left;
    free(text);
}
