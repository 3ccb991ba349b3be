// SPDX-License-Identifier: ISC
#include "services/backup/restic/restic_format.h"

#include <endian.h>
#include <openssl/evp.h>
#include <sodium.h>
#include <stdio.h>
#include <unistd.h>
#include <zstd.h>
#include <zstd_errors.h>

#include "lib/base/json.h"

enum {
    COMPRESSED_DOCUMENT = 2, /* the first byte of such a document */
    COMPRESSED_BLOB = 2,     /* a bit of the type in a pack's header */
    CORRECTED_FILE_MAX = 4096,
    EXPAND_STEP = 128 * 1024
};

static void need_memory(bool available)
{
    if (available)
        return;

    (void)fputs("out of memory\n", stderr);
    _exit(1);
}

void *restic_bytes_grow(struct restic_bytes *bytes, size_t size)
{
    if (bytes->data == NULL || size > bytes->capacity - bytes->size) {
        bytes->capacity = 2 * bytes->size + size + 1;
        uint8_t *larger = realloc(bytes->data, bytes->capacity);
        need_memory(larger != NULL);
        bytes->data = larger;
    }

    bytes->size += size;
    return bytes->data + bytes->size - size;
}

/* ---- names ---- */

struct ppn_hash restic_hash(struct ppn_slice bytes)
{
    struct ppn_hash hash;
    need_memory(EVP_Digest(bytes.data, bytes.size, hash.bytes, NULL, EVP_sha256(), NULL) == 1);
    return hash;
}

bool restic_hash_is(struct ppn_slice bytes, const struct ppn_hash *id)
{
    struct ppn_hash hash = restic_hash(bytes);
    return ppn_hash_equal(&hash, id);
}

bool restic_hash_read(const json_t *text, struct ppn_hash *id)
{
    return json_is_string(text) &&
           ppn_unhex(json_string_value(text), id->bytes, sizeof(id->bytes)) == PPN_OK;
}

bool restic_correct_bit(struct restic_bytes *file, const struct ppn_hash *id)
{
    for (size_t bit = 0; file->size <= CORRECTED_FILE_MAX && bit < 8 * file->size; bit++) {
        uint8_t mask = (uint8_t)(1U << bit % 8);

        file->data[bit / 8] ^= mask;
        if (restic_hash_is(restic_slice(file), id))
            return true;
        file->data[bit / 8] ^= mask;
    }
    return false;
}

/* ---- encryption ---- */

static bool read_base64(const char *text, uint8_t *bytes, size_t size)
{
    size_t found;
    return sodium_base642bin(bytes, size, text, strlen(text), NULL, &found, NULL,
                             sodium_base64_VARIANT_ORIGINAL) == 0 &&
           found == size;
}

bool restic_secret_read(const json_t *object, struct restic_secret *secret)
{
    const json_t *mac = json_object_get(object, "mac");
    return read_base64(ppn_json_text(object, "encrypt"), secret->cipher, sizeof(secret->cipher)) &&
           read_base64(ppn_json_text(mac, "k"), secret->k, sizeof(secret->k)) &&
           read_base64(ppn_json_text(mac, "r"), secret->r, sizeof(secret->r));
}

static void aes_ctr(const EVP_CIPHER *cipher, const uint8_t *key, const uint8_t *nonce,
                    struct ppn_slice in, uint8_t *out)
{
    EVP_CIPHER_CTX *context = EVP_CIPHER_CTX_new();
    int size;

    need_memory(context != NULL && EVP_EncryptInit_ex(context, cipher, NULL, key, nonce) == 1 &&
                EVP_EncryptUpdate(context, out, &size, in.data, (int)in.size) == 1);
    EVP_CIPHER_CTX_free(context);
}

/* Poly1305-AES needs the encrypted nonce, which is the first block of the key stream. */
static void write_tag(const struct restic_secret *secret, const uint8_t *sealed, size_t plain_size,
                      uint8_t *tag)
{
    uint8_t once[crypto_onetimeauth_poly1305_KEYBYTES] = {0}, *half = once + sizeof(secret->r);

    memcpy(once, secret->r, sizeof(secret->r));
    aes_ctr(EVP_aes_128_ctr(), secret->k, sealed, ppn_slice(half, RESTIC_NONCE_BYTES), half);
    (void)crypto_onetimeauth_poly1305(tag, sealed + RESTIC_NONCE_BYTES, plain_size, once);
}

void restic_seal(const struct restic_secret *secret, struct ppn_slice plain, uint8_t *sealed)
{
    aes_ctr(EVP_aes_256_ctr(), secret->cipher, sealed, plain, sealed + RESTIC_NONCE_BYTES);
    write_tag(secret, sealed, plain.size, sealed + RESTIC_NONCE_BYTES + plain.size);
}

static bool unseal(const struct restic_secret *secret, struct ppn_slice sealed,
                   struct restic_bytes *plain)
{
    uint8_t tag[crypto_onetimeauth_poly1305_BYTES];
    if (sealed.size < RESTIC_SEAL_BYTES || sealed.size > RESTIC_FILE_MAX)
        return false;

    struct ppn_slice text =
        ppn_slice(sealed.data + RESTIC_NONCE_BYTES, sealed.size - RESTIC_SEAL_BYTES);
    write_tag(secret, sealed.data, text.size, tag);
    if (crypto_verify_16(tag, text.data + text.size) != 0)
        return false;

    aes_ctr(EVP_aes_256_ctr(), secret->cipher, sealed.data, text,
            restic_bytes_grow(plain, text.size));
    return true;
}

/* ---- documents and blobs ---- */

static bool expand(struct ppn_slice packed, size_t size_max, struct restic_bytes *plain)
{
    ZSTD_DCtx *context = ZSTD_createDCtx();
    ZSTD_inBuffer in = {packed.data, packed.size, 0};
    size_t end = plain->size + size_max, left = 1;
    need_memory(context != NULL);

    for (bool more = true; more && left != 0 && !ZSTD_isError(left) && plain->size <= end;) {
        ZSTD_outBuffer out = {restic_bytes_grow(plain, EXPAND_STEP), EXPAND_STEP, 0};
        left = ZSTD_decompressStream(context, &out, &in);
        plain->size -= out.size - out.pos;
        more = in.pos < in.size || out.pos == out.size;
    }

    need_memory(ZSTD_getErrorCode(left) != ZSTD_error_memory_allocation);
    ZSTD_freeDCtx(context);
    return left == 0 && plain->size <= end;
}

json_t *restic_document_open(const struct restic_secret *secret, struct ppn_slice file)
{
    struct restic_bytes plain = {0}, text = {0};
    json_t *document = NULL;

    if (unseal(secret, file, &plain) && plain.size > 0) {
        if (plain.data[0] != COMPRESSED_DOCUMENT)
            document = json_loadb((const char *)plain.data, plain.size, 0, NULL);
        else if (expand(ppn_slice(plain.data + 1, plain.size - 1), RESTIC_FILE_MAX, &text))
            document = json_loadb((const char *)text.data, text.size, 0, NULL);
    }

    free(plain.data);
    free(text.data);
    return document;
}

bool restic_blob_read(const json_t *entry, struct restic_blob *blob)
{
    uint64_t offset = ppn_json_count(entry, "offset"), size = ppn_json_count(entry, "length");
    uint64_t plain_size = ppn_json_count(entry, "uncompressed_length");
    const char *type = ppn_json_text(entry, "type");

    *blob = (struct restic_blob){.offset = (uint32_t)offset,
                                 .size = (uint32_t)size,
                                 .plain_size = (uint32_t)plain_size,
                                 .tree = strcmp(type, "tree") == 0};
    return (blob->tree || strcmp(type, "data") == 0) && size >= RESTIC_SEAL_BYTES &&
           offset + size <= RESTIC_FILE_MAX && plain_size <= RESTIC_FILE_MAX &&
           restic_hash_read(json_object_get(entry, "id"), &blob->id);
}

json_t *restic_blob_json(const struct restic_blob *blob)
{
    return json_pack("{s:o, s:s, s:I, s:I, s:o*}", "id", ppn_json_hex(&blob->id, sizeof(blob->id)),
                     "type", blob->tree ? "tree" : "data", "offset", (json_int_t)blob->offset,
                     "length", (json_int_t)blob->size, "uncompressed_length",
                     blob->plain_size > 0 ? json_integer(blob->plain_size) : NULL);
}

uint64_t restic_blob_cost(const struct restic_blob *blob)
{
    return blob->size + 1 + sizeof(uint32_t) * (blob->plain_size > 0 ? 2 : 1) + sizeof(blob->id);
}

struct ppn_slice restic_blob_in(const struct restic_blob *blob, struct ppn_slice pack)
{
    return (uint64_t)blob->offset + blob->size <= pack.size
               ? ppn_slice(pack.data + blob->offset, blob->size)
               : ppn_slice(NULL, 0);
}

bool restic_blob_open(const struct restic_secret *secret, const struct restic_blob *blob,
                      struct ppn_slice sealed, struct restic_bytes *plain)
{
    struct restic_bytes packed = {0};
    size_t start = plain->size;

    bool opened = blob->plain_size == 0
                      ? unseal(secret, sealed, plain)
                      : unseal(secret, sealed, &packed) &&
                            expand(restic_slice(&packed), blob->plain_size, plain);
    free(packed.data);
    if (opened && restic_hash_is(ppn_slice(plain->data + start, plain->size - start), &blob->id))
        return true;

    plain->size = start;
    return false;
}

/* ---- packs ---- */

static void add_number(struct restic_bytes *bytes, size_t number)
{
    uint32_t little = htole32((uint32_t)number);
    memcpy(restic_bytes_grow(bytes, sizeof(little)), &little, sizeof(little));
}

uint8_t *restic_pack_add(struct restic_pack *pack, const struct restic_blob *blob)
{
    uint8_t *type = restic_bytes_grow(&pack->header, 1);

    *type = (uint8_t)((blob->plain_size > 0 ? COMPRESSED_BLOB : 0) + (blob->tree ? 1 : 0));
    add_number(&pack->header, blob->size);
    if (blob->plain_size > 0)
        add_number(&pack->header, blob->plain_size);
    memcpy(restic_bytes_grow(&pack->header, sizeof(blob->id)), &blob->id, sizeof(blob->id));

    return restic_bytes_grow(&pack->file, blob->size);
}

void restic_pack_finish(struct restic_pack *pack, const struct restic_secret *secret)
{
    size_t size = pack->header.size + RESTIC_SEAL_BYTES;
    uint8_t *sealed = restic_bytes_grow(&pack->file, size);

    randombytes_buf(sealed, RESTIC_NONCE_BYTES);
    restic_seal(secret, restic_slice(&pack->header), sealed);
    add_number(&pack->file, size);

    free(pack->header.data);
    pack->header = (struct restic_bytes){0};
}
