// SPDX-License-Identifier: ISC
#include "vm/guest/vm_login.h"

#include <sodium.h>
#include <stdio.h>
#include <string.h>

#include "lib/base/assert.h"
#include "lib/base/slice.h"

#define KEY_TYPE         "ssh-ed25519"
#define CERTIFICATE_TYPE "ssh-ed25519-cert-v01@openssh.com"

enum {
    KEY_BYTES = crypto_sign_PUBLICKEYBYTES,
    BLOB_MAX = 640,   /* binary form of a key, a certificate or a key file */
    PEM_LINE = 70,    /* characters of base64 in a line of a key file */
    CIPHER_BLOCK = 8, /* the private part is filled up to a multiple of it */
    USER_CERTIFICATE = 1
};

struct pair {
    uint8_t public[KEY_BYTES], secret[crypto_sign_SECRETKEYBYTES];
};

static struct pair pair_of(const uint8_t *secret, enum vm_login_key which)
{
    static const char *const labels[] = {[VM_LOGIN_HOST] = "ppn vm ssh host key",
                                         [VM_LOGIN_AUTHORITY] = "ppn vm ssh login authority"};
    struct pair pair;
    uint8_t seed[crypto_sign_SEEDBYTES];
    const char *label = labels[which];
    (void)crypto_generichash(seed, sizeof(seed), (const uint8_t *)label, strlen(label), secret,
                             VM_LOGIN_SECRET);
    (void)crypto_sign_seed_keypair(pair.public, pair.secret, seed);
    sodium_memzero(seed, sizeof(seed));
    return pair;
}

/* SSH's "string": a length and bytes. */
static void put(struct ppn_writer *to, const void *bytes, size_t size)
{
    ppn_write_u32(to, (uint32_t)size);
    ppn_write(to, ppn_slice(bytes, size));
}

static void put_text(struct ppn_writer *to, const char *text)
{
    put(to, text, strlen(text));
}

static void put_public(struct ppn_writer *to, const struct pair *pair)
{
    uint8_t blob[BLOB_MAX];
    struct ppn_writer key = ppn_writer(blob, sizeof(blob));
    put_text(&key, KEY_TYPE);
    put(&key, pair->public, KEY_BYTES);
    put(to, blob, key.size);
}

/* "TYPE BASE64" */
static void as_line(const char *type, const struct ppn_writer *blob, char *line)
{
    size_t used = strlen(type);
    PPN_ASSERT(!blob->overflow);
    memcpy(line, type, used);
    line[used++] = ' ';
    (void)sodium_bin2base64(line + used, VM_LOGIN_LINE_MAX - used, blob->data, blob->size,
                            sodium_base64_VARIANT_ORIGINAL);
}

void vm_login_public(const uint8_t secret[static VM_LOGIN_SECRET], enum vm_login_key which,
                     char line[static VM_LOGIN_LINE_MAX])
{
    struct pair pair = pair_of(secret, which);
    uint8_t bytes[BLOB_MAX];
    struct ppn_writer blob = ppn_writer(bytes, sizeof(bytes));
    put_text(&blob, KEY_TYPE);
    put(&blob, pair.public, KEY_BYTES);
    as_line(KEY_TYPE, &blob, line);
    sodium_memzero(&pair, sizeof(pair));
}

void vm_login_host_file(const uint8_t secret[static VM_LOGIN_SECRET],
                        char text[static VM_LOGIN_FILE_MAX])
{
    static const char magic[] = "openssh-key-v1"; /* with its NUL */
    struct pair pair = pair_of(secret, VM_LOGIN_HOST);
    uint8_t bytes[BLOB_MAX], inner_bytes[BLOB_MAX];
    struct ppn_writer inner = ppn_writer(inner_bytes, sizeof(inner_bytes));
    ppn_write_u64(&inner, 0); /* two equal check numbers, as the format requires */
    put_text(&inner, KEY_TYPE);
    put(&inner, pair.public, KEY_BYTES);
    put(&inner, pair.secret, sizeof(pair.secret));
    put_text(&inner, "");
    for (uint8_t fill = 1; inner.size % CIPHER_BLOCK != 0; fill++)
        ppn_write_u8(&inner, fill);

    struct ppn_writer file = ppn_writer(bytes, sizeof(bytes));
    ppn_write(&file, ppn_slice(magic, sizeof(magic)));
    put_text(&file, "none");
    put_text(&file, "none");
    put_text(&file, "");
    ppn_write_u32(&file, 1);
    put_public(&file, &pair);
    put(&file, inner_bytes, inner.size);
    PPN_ASSERT(!inner.overflow && !file.overflow);

    char encoded[sodium_base64_ENCODED_LEN(BLOB_MAX, sodium_base64_VARIANT_ORIGINAL)];
    (void)sodium_bin2base64(encoded, sizeof(encoded), bytes, file.size,
                            sodium_base64_VARIANT_ORIGINAL);
    int used = snprintf(text, VM_LOGIN_FILE_MAX, "-----BEGIN OPENSSH PRIVATE KEY-----\n");
    for (const char *at = encoded; *at != '\0'; at += strnlen(at, PEM_LINE))
        used += snprintf(text + used, VM_LOGIN_FILE_MAX - (size_t)used, "%.*s\n", PEM_LINE, at);
    used += snprintf(text + used, VM_LOGIN_FILE_MAX - (size_t)used,
                     "-----END OPENSSH PRIVATE KEY-----\n");
    PPN_ASSERT(used < VM_LOGIN_FILE_MAX);
    sodium_memzero(&pair, sizeof(pair));
    sodium_memzero(bytes, sizeof(bytes));
    sodium_memzero(inner_bytes, sizeof(inner_bytes));
    sodium_memzero(encoded, sizeof(encoded));
}

/* The key in a line of an authorized_keys file. */
static bool parse_key(const char *line, uint8_t key[static KEY_BYTES])
{
    static const char type[] = KEY_TYPE " ";
    uint8_t blob[4 + sizeof(KEY_TYPE) - 1 + 4 + KEY_BYTES], expected[sizeof(blob)];
    size_t size = 0;
    if (strncmp(line, type, sizeof(type) - 1) != 0)
        return false;
    line += sizeof(type) - 1;
    if (sodium_base642bin(blob, sizeof(blob), line, strcspn(line, " \r\n"), NULL, &size, NULL,
                          sodium_base64_VARIANT_ORIGINAL) != 0 ||
        size != sizeof(blob))
        return false;
    memcpy(key, blob + sizeof(blob) - KEY_BYTES, KEY_BYTES);
    struct ppn_writer right = ppn_writer(expected, sizeof(expected));
    put_text(&right, KEY_TYPE);
    put(&right, key, KEY_BYTES);
    return memcmp(blob, expected, sizeof(blob)) == 0;
}

/* The certificate permits the same as an ordinary key. OpenSSH requires this order. */
static void put_extensions(struct ppn_writer *to)
{
    static const char *const names[] = {"permit-X11-forwarding", "permit-agent-forwarding",
                                        "permit-port-forwarding", "permit-pty", "permit-user-rc"};
    uint8_t bytes[BLOB_MAX];
    struct ppn_writer list = ppn_writer(bytes, sizeof(bytes));
    for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++) {
        put_text(&list, names[i]);
        put_text(&list, "");
    }
    put(to, bytes, list.size);
}

enum ppn_error vm_login_certify(const uint8_t secret[static VM_LOGIN_SECRET],
                                const struct vm_login_ask *ask, char line[static VM_LOGIN_LINE_MAX])
{
    uint8_t key[KEY_BYTES], bytes[BLOB_MAX], principal[4 + PPN_USER_MAX], signature[128];
    uint8_t signed_bytes[crypto_sign_BYTES];
    if (!parse_key(ask->public_key, key))
        return PPN_ERROR_INVALID;
    struct pair pair = pair_of(secret, VM_LOGIN_AUTHORITY);
    struct ppn_writer principals = ppn_writer(principal, sizeof(principal));
    put_text(&principals, ask->user);
    struct ppn_writer blob = ppn_writer(bytes, sizeof(bytes));
    put_text(&blob, CERTIFICATE_TYPE);
    put(&blob, ask->nonce, VM_LOGIN_SECRET);
    put(&blob, key, KEY_BYTES);
    ppn_write_u64(&blob, 0); /* serial number: none */
    ppn_write_u32(&blob, USER_CERTIFICATE);
    put_text(&blob, ask->key_id);
    put(&blob, principal, principals.size);
    ppn_write_u64(&blob, 0); /* no start time: the guest's clock may be behind */
    ppn_write_u64(&blob, ask->until_unix_s);
    put_text(&blob, ""); /* critical options */
    put_extensions(&blob);
    put_text(&blob, ""); /* reserved */
    put_public(&blob, &pair);
    PPN_ASSERT(!principals.overflow && !blob.overflow);
    (void)crypto_sign_detached(signed_bytes, NULL, bytes, blob.size, pair.secret);
    struct ppn_writer proof = ppn_writer(signature, sizeof(signature));
    put_text(&proof, KEY_TYPE);
    put(&proof, signed_bytes, sizeof(signed_bytes));
    put(&blob, signature, proof.size);
    as_line(CERTIFICATE_TYPE, &blob, line);
    sodium_memzero(&pair, sizeof(pair));
    return PPN_OK;
}
