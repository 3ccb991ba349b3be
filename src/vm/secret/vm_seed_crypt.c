// SPDX-License-Identifier: ISC
#include "vm/secret/vm_seed_crypt.h"

#include <sodium.h>
#include <stdlib.h>
#include <string.h>

#include "lib/os/os_file.h"
#include "vm/secret/vm_firewall_tag.h"

size_t vm_seed_bytes(const struct ppn_vm_config *config)
{
    return config->demand.encrypted ? VM_SEED_BYTES_MAX : VM_SEED_CLEAR_BYTES;
}

bool vm_seed_is_encrypted(struct ppn_slice file)
{
    return file.size >= VM_SEED_MAGIC_BYTES &&
           memcmp(file.data, VM_SEED_MAGIC, VM_SEED_MAGIC_BYTES) == 0;
}

void vm_seed_encrypt(const struct vm_key *key, struct ppn_slice clear, uint8_t *ciphertext)
{
    static const uint8_t magic[] = VM_SEED_MAGIC;
    memcpy(ciphertext, magic, VM_SEED_MAGIC_BYTES);
    vm_key_encrypt(key, VM_KEY_SEED, clear, ciphertext + VM_SEED_MAGIC_BYTES);
}

enum ppn_error vm_seed_decrypt(const struct vm_key *key, struct ppn_slice ciphertext,
                               uint8_t clear[static VM_SEED_CLEAR_BYTES], size_t *size,
                               struct ppn_failure *failure)
{
    if (!vm_seed_is_encrypted(ciphertext))
        return ppn_fail(failure, PPN_ERROR_CORRUPT,
                        "its record says encrypted, but its " VM_SEED_FILE
                        " is not: take both from the same replica or backup");
    struct ppn_slice box =
        ppn_slice(ciphertext.data + VM_SEED_MAGIC_BYTES, ciphertext.size - VM_SEED_MAGIC_BYTES);
    if (ciphertext.size > VM_SEED_BYTES_MAX ||
        vm_key_decrypt(key, VM_KEY_SEED, box, clear) != PPN_OK)
        return ppn_fail(failure, PPN_ERROR_CORRUPT,
                        "its " VM_SEED_FILE
                        " is damaged: take the file from its replica or a backup");
    *size = ciphertext.size - VM_SEED_OVERHEAD;
    return PPN_OK;
}

static enum ppn_error read_seed(const char *directory, size_t max, uint8_t **bytes, size_t *size,
                                struct ppn_failure *failure)
{
    char path[OS_PATH_MAX];
    enum ppn_error error = os_path_join(path, sizeof(path), directory, VM_SEED_FILE);
    return error != PPN_OK ? error : os_file_read(path, max, bytes, size, failure);
}

static enum ppn_error write_encrypted(const char *path, const struct vm_key *key,
                                      struct ppn_slice clear, struct ppn_failure *failure)
{
    enum { MODE = 0600 };
    uint8_t *ciphertext = malloc(clear.size + VM_SEED_OVERHEAD);
    if (ciphertext == NULL)
        return ppn_fail(failure, PPN_ERROR_NO_MEMORY, "out of memory");
    vm_seed_encrypt(key, clear, ciphertext);
    enum ppn_error error =
        os_file_replace(path, ppn_slice(ciphertext, clear.size + VM_SEED_OVERHEAD), MODE, failure);
    free(ciphertext);
    return error;
}

/* The caller wipes and frees *clear, also after an error. */
static enum ppn_error read_clear(const char *directory, const struct vm_key *key, uint8_t **clear,
                                 size_t *size, struct ppn_failure *failure)
{
    if (key == NULL)
        return read_seed(directory, VM_SEED_CLEAR_BYTES, clear, size, failure);
    *clear = malloc(VM_SEED_CLEAR_BYTES);
    return *clear != NULL ? vm_seed_decrypt_file(directory, key, *clear, size, failure)
                          : ppn_fail(failure, PPN_ERROR_NO_MEMORY, "out of memory");
}

enum ppn_error vm_seed_encrypt_file(const char *directory, const struct vm_key *old_key,
                                    const struct vm_key *key, const char *name,
                                    struct ppn_failure *failure)
{
    char path[OS_PATH_MAX];
    uint8_t *clear = NULL;
    size_t size = 0;
    enum ppn_error error = os_path_join(path, sizeof(path), directory, name);
    if (error == PPN_OK)
        error = read_clear(directory, old_key, &clear, &size, failure);
    if (error == PPN_OK)
        error = write_encrypted(path, key, ppn_slice(clear, size), failure);
    if (clear != NULL)
        sodium_memzero(clear, size);
    free(clear);
    return error;
}

enum ppn_error vm_seed_decrypt_file(const char *directory, const struct vm_key *key,
                                    uint8_t clear[static VM_SEED_CLEAR_BYTES], size_t *size,
                                    struct ppn_failure *failure)
{
    uint8_t *ciphertext = NULL;
    size_t ciphertext_size = 0;
    enum ppn_error error =
        read_seed(directory, VM_SEED_BYTES_MAX, &ciphertext, &ciphertext_size, failure);
    if (error == PPN_OK)
        error = vm_seed_decrypt(key, ppn_slice(ciphertext, ciphertext_size), clear, size, failure);
    free(ciphertext);
    return error;
}

void vm_login_encrypt(struct vm_record *record, const struct vm_key *key)
{
    enum vm_key_use use =
        vm_firewall_tag_applies(&record->config) ? VM_KEY_LOGIN_TAGGED : VM_KEY_LOGIN;

    vm_firewall_tag_set(record, key);
    vm_key_encrypt(key, use, ppn_slice(record->login_secret, VM_LOGIN_CLEAR_BYTES),
                   record->login_sealed);
    sodium_memzero(record->login_secret, VM_LOGIN_CLEAR_BYTES);
}

enum ppn_error vm_login_decrypt(const struct vm_record *record, const struct vm_key *key,
                                uint8_t secret[static VM_LOGIN_CLEAR_BYTES],
                                struct ppn_failure *failure)
{
    struct ppn_slice ciphertext = ppn_slice(record->login_sealed, sizeof(record->login_sealed));
    if (vm_key_decrypt(key, VM_KEY_LOGIN, ciphertext, secret) == PPN_OK ||
        vm_key_decrypt(key, VM_KEY_LOGIN_TAGGED, ciphertext, secret) == PPN_OK)
        return PPN_OK;
    return ppn_fail(failure, PPN_ERROR_CORRUPT,
                    "the login secret in its record is damaged; ppn console still works");
}
