// SPDX-License-Identifier: ISC
/* The keys of an encrypted VM, and the request for one. */
#include <criterion/criterion.h>
#include <sodium.h>
#include <string.h>

#include "lib/model/rights.h"
#include "node/vms/spawn/spawn_encrypted.h"
#include "pool/keys/vm_key.h"

static void count_up(uint8_t bytes[static KEYS_SIZE])
{
    for (uint32_t i = 0; i < KEYS_SIZE; i++)
        bytes[i] = (uint8_t)i;
}

/* The expected values are from Python's hashlib.blake2b. */
Test(vm_key, derives_what_stored_disks_depend_on)
{
    struct vm_key key;
    struct keys_pool_secret pool;
    char text[KEYS_TEXT];
    count_up(key.bytes);
    vm_key_text(&key, VM_KEY_LUKS, text);
    cr_assert_str_eq(text, "ff37bba6eb2bd6c0143a560216a9b313df42a9cdcfa5b9107b39330f16a181e5");
    vm_key_text(&key, VM_KEY_TPM, text);
    cr_assert_str_eq(text, "9a2010fe0fb9df923e0bb97ba433d11202013bfb86ad9f5372e064083ed1f69c");
    keys_pool_from_phrase(key.bytes, &pool);
    sodium_bin2hex(text, sizeof(text), pool.bytes, KEYS_SIZE);
    cr_assert_str_eq(text, "706cfce3b05932ec58e2a23d2e0787f707f44597381d0a5eaafab25ae2a055d8");
}

Test(vm_key, a_lock_opens_only_with_its_pool_key_and_only_if_intact)
{
    struct keys_pool_secret pool = {{1}};
    struct keys_pool_secret other = {{2}};
    struct keys_pool_public half = keys_pool_public(&pool);
    struct vm_key key;
    struct vm_key opened;
    struct ppn_vm_lock lock;
    vm_key_new(&key);
    cr_assert_eq(vm_key_lock(&key, &half, false, &lock), PPN_OK);
    cr_assert_eq(vm_key_unlock(&lock, &pool, &opened, NULL), PPN_OK);
    cr_assert_arr_eq(opened.bytes, key.bytes, KEYS_SIZE);
    cr_assert_eq(vm_key_unlock(&lock, &other, &opened, NULL), PPN_ERROR_UNAUTHORIZED);
    for (size_t at = PPN_POOL_KEY_ID_SIZE; at < sizeof(lock); at++) {
        struct ppn_vm_lock damaged = lock;
        ((uint8_t *)&damaged)[at] ^= 1;
        cr_assert_eq(vm_key_unlock(&damaged, &pool, &opened, NULL), PPN_ERROR_CORRUPT, "%zu", at);
        cr_assert(sodium_is_zero(opened.bytes, KEYS_SIZE));
    }
}

Test(vm_key, a_sealed_text_opens_only_for_its_use_and_only_if_intact)
{
    static const char text[] = "a known text";
    uint8_t sealed[sizeof(text) + PPN_ENCRYPTION_OVERHEAD] = {0};
    uint8_t clear[sizeof(text)];
    struct ppn_slice intact = ppn_slice(sealed, sizeof(sealed));
    struct vm_key key;
    vm_key_new(&key);
    vm_key_encrypt(&key, VM_KEY_SEED, ppn_slice(text, sizeof(text)), sealed);
    cr_assert_null(memmem(sealed, sizeof(sealed), "known", 5));
    cr_assert_eq(vm_key_decrypt(&key, VM_KEY_SEED, intact, clear), PPN_OK);
    cr_assert_arr_eq(clear, text, sizeof(text));
    cr_assert_eq(vm_key_decrypt(&key, VM_KEY_LOGIN, intact, clear), PPN_ERROR_CORRUPT);
    for (size_t at = 0; at < sizeof(sealed); at++) {
        cr_assert_eq(vm_key_decrypt(&key, VM_KEY_SEED, ppn_slice(sealed, at), clear),
                     PPN_ERROR_CORRUPT);
        sealed[at] ^= 1;
        cr_assert_eq(vm_key_decrypt(&key, VM_KEY_SEED, intact, clear), PPN_ERROR_CORRUPT);
        sealed[at] ^= 1;
    }
}

Test(encrypted_request, the_default_fills_in_only_what_is_open)
{
    enum { OPEN, YES, NO };
    enum { OWN = PPN_RIGHT_HOST | PPN_RIGHT_OPERATE };
    static const struct {
        int asked;
        enum node_pool_encrypts pool;
        uint32_t rights;
        enum ppn_error error;
        bool private_only, has_copy, encrypted, copy_anywhere;
    } rows[] = {
        {OPEN, NODE_ENCRYPTS_NEVER, OWN, .encrypted = false},
        {OPEN, NODE_ENCRYPTS_IF_ASKED, OWN, .encrypted = false},
        {OPEN, NODE_ENCRYPTS_BY_DEFAULT, OWN, .encrypted = true, .copy_anywhere = true},
        {OPEN, NODE_ENCRYPTS_BY_DEFAULT, PPN_RIGHTS_RENTED, .encrypted = false},
        {NO, NODE_ENCRYPTS_BY_DEFAULT, OWN, .encrypted = false},
        {YES, NODE_ENCRYPTS_IF_ASKED, OWN, .private_only = true, .encrypted = true},
        {YES, NODE_ENCRYPTS_IF_ASKED, OWN, .has_copy = true, .encrypted = true},
        {YES, NODE_ENCRYPTS_NEVER, OWN, PPN_ERROR_CONFLICT, .encrypted = true},
        {YES, NODE_ENCRYPTS_IF_ASKED, PPN_RIGHTS_RENTED, PPN_ERROR_REFUSED, .encrypted = true},
    };
    static struct api_run asked;
    for (size_t i = 0; i < sizeof(rows) / sizeof(*rows); i++) {
        struct ppn_vm_config config = {.demand.encrypted = rows[i].asked == YES,
                                       .demand.private_only = rows[i].private_only,
                                       .protection.copy = PPN_REPLICA_OWN};
        asked.has_encrypted = rows[i].asked != OPEN;
        asked.has_copy = rows[i].has_copy;
        cr_assert_eq(node_run_encryption(&asked, rows[i].pool, rows[i].rights, &config, NULL),
                     rows[i].error, "row %zu", i);
        cr_assert_eq(config.demand.encrypted, rows[i].encrypted, "row %zu", i);
        cr_assert_eq(config.protection.copy == PPN_REPLICA_ANY, rows[i].copy_anywhere, "row %zu",
                     i);
    }
}

static struct ppn_slice stored(const struct ppn_vm_spec *spec, struct ppn_vm_spec *read)
{
    static uint8_t intact[WIRE_SPEC_MAX];
    static uint8_t shorter[WIRE_SPEC_MAX];
    struct ppn_writer writer = ppn_writer(intact, sizeof(intact));
    cr_assert_eq(wire_spec_encode(spec, &writer), PPN_OK);
    struct ppn_slice bytes = node_spec_to_store(ppn_written(&writer), shorter);
    cr_assert_eq(wire_spec_decode(bytes, read), PPN_OK);
    return bytes;
}

Test(encrypted_request, is_stored_without_its_secrets_and_says_so)
{
    static uint8_t data[] = "#cloud-config secret";
    static struct ppn_vm_spec read;
    static struct ppn_vm_spec spec = {.config = {.name = "web", .demand.image = "tiny"},
                                      .password_hash = "$y$secret",
                                      .ssh_key_count = 1,
                                      .ssh_keys = {"ssh-ed25519 secret"},
                                      .user_data_size = sizeof(data),
                                      .user_data = data};
    struct ppn_slice bytes = stored(&spec, &read);
    cr_assert_not_null(memmem(bytes.data, bytes.size, "secret", 6));
    cr_assert_not(node_spec_lost_secrets(&read));

    spec.config.demand.encrypted = true;
    bytes = stored(&spec, &read);
    cr_assert_null(memmem(bytes.data, bytes.size, "secret", 6));
    cr_assert(node_spec_lost_secrets(&read));
    cr_assert_str_eq(read.config.name, "web");

    spec = (struct ppn_vm_spec){.config = spec.config};
    (void)stored(&spec, &read);
    cr_assert_not(node_spec_lost_secrets(&read));
}
