// SPDX-License-Identifier: ISC
#include "vm/secret/vm_sealed.h"

#include <sodium.h>
#include <stdlib.h>
#include <string.h>

#include "os/os_file.h"

size_t vm_seed_bytes(const struct ppn_vm_config *config)
{
    return config->demand.encrypted ? VM_SEED_BYTES_MAX : VM_SEED_CLEAR_BYTES;
}

bool vm_seed_is_sealed(struct ppn_slice file)
{
    return file.size >= VM_SEED_MAGIC_BYTES &&
           memcmp(file.data, VM_SEED_MAGIC, VM_SEED_MAGIC_BYTES) == 0;
}

void vm_seed_seal(const struct vm_key *key, struct ppn_slice clear, uint8_t *sealed)
{
    static const uint8_t magic[] = VM_SEED_MAGIC;
    memcpy(sealed, magic, VM_SEED_MAGIC_BYTES);
    vm_key_seal(key, VM_KEY_SEED, clear, sealed + VM_SEED_MAGIC_BYTES);
}

enum ppn_error vm_seed_open(const struct vm_key *key, struct ppn_slice sealed,
                            uint8_t clear[static VM_SEED_CLEAR_BYTES], size_t *size,
                            struct ppn_failure *failure)
{
    if (!vm_seed_is_sealed(sealed))
        return ppn_fail(failure, PPN_ERROR_CORRUPT,
                        "its record says encrypted, but its " VM_SEED_FILE
                        " is not: take both from the same copy or backup");
    struct ppn_slice box =
        ppn_slice(sealed.data + VM_SEED_MAGIC_BYTES, sealed.size - VM_SEED_MAGIC_BYTES);
    if (sealed.size > VM_SEED_BYTES_MAX || vm_key_open(key, VM_KEY_SEED, box, clear) != PPN_OK)
        return ppn_fail(failure, PPN_ERROR_CORRUPT,
                        "its " VM_SEED_FILE " is damaged: take the file from its copy or a backup");
    *size = sealed.size - VM_SEED_OVERHEAD;
    return PPN_OK;
}

static enum ppn_error read_seed(const char *directory, size_t max, uint8_t **bytes, size_t *size,
                                struct ppn_failure *failure)
{
    char path[OS_PATH_MAX];
    enum ppn_error error = os_path_join(path, sizeof(path), directory, VM_SEED_FILE);
    return error != PPN_OK ? error : os_file_read(path, max, bytes, size, failure);
}

static enum ppn_error write_sealed(const char *path, const struct vm_key *key,
                                   struct ppn_slice clear, struct ppn_failure *failure)
{
    enum { MODE = 0600 };
    uint8_t *sealed = malloc(clear.size + VM_SEED_OVERHEAD);
    if (sealed == NULL)
        return ppn_fail(failure, PPN_ERROR_NO_MEMORY, "out of memory");
    vm_seed_seal(key, clear, sealed);
    enum ppn_error error =
        os_file_replace(path, ppn_slice(sealed, clear.size + VM_SEED_OVERHEAD), MODE, failure);
    free(sealed);
    return error;
}

enum ppn_error vm_seed_seal_file(const char *directory, const struct vm_key *key, const char *name,
                                 struct ppn_failure *failure)
{
    char path[OS_PATH_MAX];
    uint8_t *clear = NULL;
    size_t size = 0;
    enum ppn_error error = os_path_join(path, sizeof(path), directory, name);
    if (error == PPN_OK)
        error = read_seed(directory, VM_SEED_CLEAR_BYTES, &clear, &size, failure);
    if (error != PPN_OK)
        return error;
    error = write_sealed(path, key, ppn_slice(clear, size), failure);
    sodium_memzero(clear, size);
    free(clear);
    return error;
}

enum ppn_error vm_seed_open_file(const char *directory, const struct vm_key *key,
                                 uint8_t clear[static VM_SEED_CLEAR_BYTES], size_t *size,
                                 struct ppn_failure *failure)
{
    uint8_t *sealed = NULL;
    size_t sealed_size = 0;
    enum ppn_error error = read_seed(directory, VM_SEED_BYTES_MAX, &sealed, &sealed_size, failure);
    if (error == PPN_OK)
        error = vm_seed_open(key, ppn_slice(sealed, sealed_size), clear, size, failure);
    free(sealed);
    return error;
}

void vm_login_seal(struct vm_record *record, const struct vm_key *key)
{
    vm_key_seal(key, VM_KEY_LOGIN, ppn_slice(record->login_secret, VM_SEALED_LOGIN_BYTES),
                record->login_sealed);
    sodium_memzero(record->login_secret, VM_SEALED_LOGIN_BYTES);
}

enum ppn_error vm_login_open(const struct vm_record *record, const struct vm_key *key,
                             uint8_t secret[static VM_SEALED_LOGIN_BYTES],
                             struct ppn_failure *failure)
{
    struct ppn_slice sealed = ppn_slice(record->login_sealed, sizeof(record->login_sealed));
    if (vm_key_open(key, VM_KEY_LOGIN, sealed, secret) == PPN_OK)
        return PPN_OK;
    return ppn_fail(failure, PPN_ERROR_CORRUPT,
                    "the login secret in its record is damaged; ppn console still works");
}
