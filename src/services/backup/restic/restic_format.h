// SPDX-License-Identifier: ISC
#pragma once

/* The files of a restic repository of version 1 or 2, as restic's manual specifies them under
 * "References". No I/O.
 *
 * Every file is named after its SHA-256. A *pack* holds separately encrypted *blobs*, each of which is
 * part of a file or is a folder listing (a *tree*). Index files say where each blob is. */

#include <jansson.h>

#include "lib/base/id.h"
#include "lib/base/slice.h"

enum {
    RESTIC_REPOSITORY_VERSION = 2,
    RESTIC_NONCE_BYTES = 16,
    RESTIC_SEAL_BYTES = 2 * RESTIC_NONCE_BYTES, /* the nonce and the tag */
    RESTIC_PACK_TRAILER_BYTES = RESTIC_SEAL_BYTES + 4,
    /* twice restic's largest pack size; also bounds plaintext */
    RESTIC_FILE_MAX = 256 * 1024 * 1024
};

/* The key for AES-256, and the two halves of the key for Poly1305-AES. */
struct restic_secret {
    uint8_t cipher[32], k[16], r[16];
};

/* A growing buffer, initially all zeros. The owner frees `data`. */
struct restic_bytes {
    uint8_t *data;
    size_t size, capacity;
};

/* Adds `size` uninitialised bytes, and returns them. If memory runs out the process ends, because
 * that must never be mistaken for damage. */
void *restic_bytes_grow(struct restic_bytes *bytes, size_t size);

static inline struct ppn_slice restic_slice(const struct restic_bytes *bytes)
{
    return ppn_slice(bytes->data, bytes->size);
}

struct ppn_hash restic_hash(struct ppn_slice bytes);
bool restic_hash_is(struct ppn_slice bytes, const struct ppn_hash *id);
bool restic_hash_read(const json_t *text, struct ppn_hash *id);
/* Finds and corrects one flipped bit in a file of a few KiB. If it returns false, `file` is
 * unchanged. */
bool restic_correct_bit(struct restic_bytes *file, const struct ppn_hash *id);

/* Reads the output of `restic cat masterkey`. */
bool restic_secret_read(const json_t *object, struct restic_secret *secret);
/* Writes plain.size + RESTIC_SEAL_BYTES to `sealed`, which must begin with the nonce already. */
void restic_seal(const struct restic_secret *secret, struct ppn_slice plain, uint8_t *sealed);
/* Decodes an index or a snapshot file. Returns NULL if it is invalid. */
json_t *restic_document_open(const struct restic_secret *secret, struct ppn_slice file);

struct restic_blob {
    struct ppn_hash id;
    uint32_t offset, size; /* the blob's position in its pack */
    uint32_t plain_size;   /* 0 unless it is compressed */
    bool tree;
};

/* Reads an entry of an index. */
bool restic_blob_read(const json_t *entry, struct restic_blob *blob);
/* Writes such an entry. Returns NULL if memory runs out. */
json_t *restic_blob_json(const struct restic_blob *blob);
/* The bytes that the blob takes in a pack, including its part of the header. */
uint64_t restic_blob_cost(const struct restic_blob *blob);
/* The blob's part of a pack. It is empty if the pack is too short. */
struct ppn_slice restic_blob_in(const struct restic_blob *blob, struct ppn_slice pack);
/* Appends the blob's content to `plain`. Returns false, and appends nothing, if it is damaged. */
bool restic_blob_open(const struct restic_secret *secret, const struct restic_blob *blob,
                      struct ppn_slice sealed, struct restic_bytes *plain);

/* A pack under construction, initially all zeros. */
struct restic_pack {
    struct restic_bytes file, header;
};

/* Adds a blob, and returns the space for its blob->size sealed bytes. */
uint8_t *restic_pack_add(struct restic_pack *pack, const struct restic_blob *blob);
/* Completes pack->file, and frees pack->header. */
void restic_pack_finish(struct restic_pack *pack, const struct restic_secret *secret);
