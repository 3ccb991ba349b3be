// SPDX-License-Identifier: ISC
#include "services/backup/restic/restic_trees.h"

#include <sodium.h>
#include <zstd.h>

#include "lib/base/json.h"
#include "services/backup/restic/restic_repair.h"

enum { PACK_BYTES = 8 * 1024 * 1024, COMPRESSED_VERSION = 2 };

/* The nonce is a keyed hash of the text, so that the same text gives the same file. */
static void seal_text(const struct restic_reader *reader, struct ppn_slice text, uint8_t *sealed)
{
    (void)crypto_generichash(sealed, RESTIC_NONCE_BYTES, text.data, text.size,
                             (const uint8_t *)&reader->secret, sizeof(reader->secret));
    restic_seal(&reader->secret, text, sealed);
}

struct ppn_hash restic_document_seal(const struct restic_reader *reader, const json_t *document,
                                     struct restic_bytes *file)
{
    char *text = json_dumps(document, JSON_COMPACT);
    restic_reader_need(reader, text != NULL);
    if (text == NULL)
        return (struct ppn_hash){};

    seal_text(reader, ppn_slice(text, strlen(text)),
              restic_bytes_grow(file, strlen(text) + RESTIC_SEAL_BYTES));
    free(text);
    return restic_hash(restic_slice(file));
}

/* Returns the index entry of the new blob, or NULL. */
static json_t *add_blob(struct restic_pack *pack, const struct restic_reader *reader,
                        struct ppn_slice text)
{
    struct restic_blob blob = {
        .id = restic_hash(text), .offset = (uint32_t)pack->file.size, .tree = true};
    struct restic_bytes packed = {};
    size_t bound = ZSTD_compressBound(text.size);
    size_t size = ZSTD_compress(restic_bytes_grow(&packed, bound), bound, text.data, text.size, 1);

    if (reader->version >= COMPRESSED_VERSION && !ZSTD_isError(size)) {
        blob.plain_size = (uint32_t)text.size;
        text = ppn_slice(packed.data, size);
    }
    blob.size = (uint32_t)text.size + RESTIC_SEAL_BYTES;
    seal_text(reader, text, restic_pack_add(pack, &blob));
    free(packed.data);
    return restic_blob_json(&blob);
}

void restic_trees_add(struct restic_trees *trees, struct restic_reader *reader, const json_t *tree,
                      json_t *owner, const char *key)
{
    char *text = json_dumps(tree, JSON_COMPACT);
    json_auto_t *entry =
        text != NULL ? add_blob(&trees->pack, reader, ppn_slice(text, strlen(text))) : NULL;
    free(text);

    if (trees->blobs == NULL)
        trees->blobs = json_array();
    restic_reader_need(reader, json_array_append(trees->blobs, entry) == 0 &&
                                   json_object_set(owner, key, json_object_get(entry, "id")) == 0);
    if (trees->pack.file.size >= PACK_BYTES)
        (void)!restic_trees_flush(trees, reader);
}

enum ppn_error restic_trees_flush(struct restic_trees *trees, const struct restic_reader *reader)
{
    json_auto_t *blobs = trees->blobs;
    struct ppn_hash id;

    trees->blobs = NULL;
    if (restic_pack_store(reader, &trees->pack, &id) != PPN_OK || blobs == NULL)
        return reader->job->failure.code;

    if (trees->packs == NULL)
        trees->packs = json_array();
    json_t *entry = json_pack("{s:o, s:O}", "id", ppn_json_hex(&id, sizeof(id)), "blobs", blobs);
    restic_reader_need(reader, json_array_append_new(trees->packs, entry) == 0);
    return reader->job->failure.code;
}

enum ppn_error restic_trees_index(const struct restic_trees *trees,
                                  const struct restic_reader *reader)
{
    json_auto_t *index = json_pack("{s:o}", "packs",
                                   trees->packs != NULL ? json_incref(trees->packs) : json_array());
    struct restic_bytes file = {};

    struct ppn_hash hash = restic_document_seal(reader, index, &file);
    json_auto_t *id = ppn_json_hex(&hash, sizeof(hash));
    if (restic_reader_ok(reader) && restic_reader_object(reader, id) == NULL)
        (void)!restic_object_write(reader->job, RESTIC_INDEX_FILE, restic_slice(&file), false);
    free(file.data);
    return reader->job->failure.code;
}

bool restic_trees_exist(const struct restic_trees *trees, const struct restic_reader *reader)
{
    struct restic_bytes bytes = {};
    bool exist = true;

    for (size_t i = 0; exist && i < json_array_size(trees->packs); i++) {
        const struct restic_object *pack =
            restic_reader_object(reader, json_object_get(json_array_get(trees->packs, i), "id"));
        exist = pack != NULL && pack->indexed &&
                restic_object_read(reader->job, pack, &bytes) == PPN_OK &&
                restic_hash_is(restic_slice(&bytes), &pack->id);
    }
    free(bytes.data);

    /* The packs of a server are not listed, so a deleted one shows only when it is read. */
    if (reader->job->folder < 0 && reader->job->failure.code == PPN_ERROR_IO)
        reader->job->failure = (struct ppn_failure){};
    return exist;
}

void restic_trees_free(struct restic_trees *trees)
{
    free(trees->pack.file.data);
    free(trees->pack.header.data);
    json_decref(trees->blobs);
    json_decref(trees->packs);
    *trees = (struct restic_trees){};
}
