// SPDX-License-Identifier: ISC
#include "services/backup/restic/restic_reader.h"

#include <errno.h>
#include <sodium.h>
#include <stdio.h>
#include <sys/stat.h>

#include "lib/base/json.h"
#include "lib/os/os_file.h"
#include "services/backup/restic/restic_child.h"

enum { CACHE_PATH = 192 };

static void refuse_format(const struct restic_reader *reader)
{
    (void)ppn_fail(&reader->job->failure, PPN_ERROR_VERSION,
                   "%s has a format that this version of PPN cannot verify",
                   reader->job->repo.location.text);
}

void restic_reader_need(const struct restic_reader *reader, bool done)
{
    if (!done && restic_reader_ok(reader))
        (void)ppn_fail(&reader->job->failure, PPN_ERROR_NO_MEMORY, "out of memory");
}

/* Objects and entries both begin with their id. */
static int by_id(const void *a, const void *b)
{
    return memcmp(a, b, sizeof(struct ppn_hash));
}

static void *find(const json_t *id, void *items, size_t count, size_t size)
{
    struct ppn_hash hash;
    return count > 0 && restic_hash_read(id, &hash) ? bsearch(&hash, items, count, size, by_id)
                                                    : NULL;
}

struct restic_object *restic_reader_object(const struct restic_reader *reader, const json_t *id)
{
    return find(id, reader->objects, reader->object_count, sizeof(*reader->objects));
}

struct restic_entry *restic_reader_entry(const struct restic_reader *reader, const json_t *id)
{
    struct restic_entry *any = find(id, reader->entries, reader->entry_count, sizeof(*any));
    struct restic_entry *entry = any;
    if (any == NULL)
        return NULL;

    while (entry > reader->entries && by_id(entry - 1, any) == 0)
        entry--;
    for (; entry < reader->entries + reader->entry_count && by_id(entry, any) == 0; entry++)
        if (!entry->damaged)
            return entry;
    return NULL;
}

/* ---- restic's cache ---- */

static void cache_path(const struct restic_reader *reader, const struct restic_object *object,
                       char path[static CACHE_PATH])
{
    char name[RESTIC_OBJECT_PATH];

    restic_object_path(object, name);
    const char *id = strrchr(name, '/') + 1;
    name[strcspn(name, "/")] = '\0';
    (void)snprintf(path, CACHE_PATH, "cache/%s/%.9s/%.2s/%.64s", reader->job->repo.repository, name,
                   id, id);
}

bool restic_reader_cached(const struct restic_reader *reader, const struct restic_object *object,
                          struct restic_bytes *bytes)
{
    struct restic_bytes copy = {0};
    char path[CACHE_PATH];

    cache_path(reader, object, path);
    if (os_file_read(path, RESTIC_FILE_MAX, &copy.data, &copy.size, NULL) != PPN_OK)
        return false;

    bool intact = restic_hash_is(restic_slice(&copy), &object->id);
    free(intact ? bytes->data : copy.data);
    if (intact)
        *bytes = (struct restic_bytes){copy.data, copy.size, copy.size};
    return intact;
}

static void add_to_cache(const struct restic_reader *reader, const struct restic_object *object,
                         struct ppn_slice bytes)
{
    char path[CACHE_PATH], folder[CACHE_PATH];
    if (reader->job->folder >= 0 || restic_spare_bytes(reader->job, PPN_WORK_UPLOAD) < bytes.size)
        return;

    cache_path(reader, object, path);
    (void)ppn_text_copy(folder, sizeof(folder), path);
    *strrchr(folder, '/') = '\0';
    (void)mkdir(folder, 0700);
    (void)!os_file_replace(path, bytes, 0600, NULL);
}

/* Returns whether the object is intact. Metadata is downloaded only once. */
static bool load_object(struct restic_reader *reader, struct restic_object *object, bool metadata,
                        struct restic_bytes *bytes)
{
    if (metadata && restic_reader_cached(reader, object, bytes))
        return true;
    if (restic_object_read(reader->job, object, bytes) != PPN_OK)
        return false;

    bool intact = restic_hash_is(restic_slice(bytes), &object->id);
    object->suspect |= !intact;
    if (intact && metadata)
        add_to_cache(reader, object, restic_slice(bytes));
    return intact;
}

/* ---- blobs ---- */

/* The result is valid until the next call. */
static struct ppn_slice load_sealed(struct restic_reader *reader, const struct restic_entry *entry)
{
    struct restic_object *pack = &reader->objects[entry->pack];
    struct restic_held_pack *held = reader->held;
    if (reader->job->folder >= 0)
        return restic_object_read_blob(reader->job, pack, &entry->blob, &held->bytes) == PPN_OK
                   ? restic_slice(&held->bytes)
                   : ppn_slice(NULL, 0);

    size_t at = 0;
    while (at + 1 < RESTIC_READER_PACKS && !ppn_hash_equal(&held[at].id, &pack->id))
        at++;
    struct restic_held_pack chosen = held[at];
    memmove(held + 1, held, at * sizeof(*held));
    *held = chosen;

    if (!ppn_hash_equal(&held->id, &pack->id))
        (void)load_object(reader, pack, entry->blob.tree, &held->bytes);
    held->id = pack->id;
    return restic_blob_in(&entry->blob, restic_slice(&held->bytes));
}

bool restic_reader_blob(struct restic_reader *reader, const json_t *id, struct restic_bytes *plain)
{
    struct restic_entry *entry;

    while (restic_reader_ok(reader) && (entry = restic_reader_entry(reader, id)) != NULL) {
        struct ppn_slice sealed = load_sealed(reader, entry);
        if (!restic_reader_ok(reader))
            break;
        if (restic_blob_open(&reader->secret, &entry->blob, sealed, plain))
            return true;

        entry->damaged = reader->objects[entry->pack].suspect = true;
    }
    return false;
}

json_t *restic_reader_tree(struct restic_reader *reader, const json_t *id)
{
    struct restic_bytes text = {0};
    json_t *tree = NULL;

    if (restic_reader_blob(reader, id, &text)) {
        tree = json_loadb((const char *)text.data, text.size, 0, NULL);
        if (tree == NULL)
            refuse_format(reader);
    }
    free(text.data);
    return tree;
}

json_t *restic_reader_document(struct restic_reader *reader, struct restic_object *object)
{
    struct restic_bytes file = {0};
    json_t *document = NULL;

    if (restic_reader_ok(reader) && load_object(reader, object, true, &file)) {
        document = restic_document_open(&reader->secret, restic_slice(&file));
        if (document == NULL)
            refuse_format(reader);
    }
    free(file.data);
    return document;
}

/* ---- the index ---- */

/* Sorts the objects, and drops duplicates. */
static void set_objects(struct restic_reader *reader, const struct restic_bytes *list)
{
    struct restic_object *objects = (void *)list->data;
    size_t count = list->size / sizeof(*objects);
    if (count > 0)
        qsort(objects, count, sizeof(*objects), by_id);

    reader->objects = objects;
    reader->object_count = 0;
    for (size_t i = 0; i < count; i++)
        if (i == 0 || by_id(&objects[i - 1], &objects[i]) != 0)
            objects[reader->object_count++] = objects[i];
}

static struct restic_object *find_again(const struct restic_reader *reader,
                                        const struct restic_object *old)
{
    return reader->object_count > 0
               ? bsearch(old, reader->objects, reader->object_count, sizeof(*old), by_id)
               : NULL;
}

/* Makes the entries, which refer to `old`, refer to the same packs among the reader's objects. */
static void renumber(struct restic_reader *reader, const struct restic_object *old)
{
    for (size_t i = 0; i < reader->entry_count; i++)
        reader->entries[i].pack =
            (uint32_t)(find_again(reader, &old[reader->entries[i].pack]) - reader->objects);
}

/* The entries number these packs as if they followed the reader's objects. */
static void add_unlisted(struct restic_reader *reader, const struct restic_bytes *unlisted)
{
    size_t size = reader->object_count * sizeof(*reader->objects);
    struct restic_bytes old = {(void *)reader->objects, size, size}, all = {};

    memcpy(restic_bytes_grow(&old, unlisted->size), unlisted->data, unlisted->size);
    memcpy(restic_bytes_grow(&all, old.size), old.data, old.size);
    set_objects(reader, &all);
    renumber(reader, (const void *)old.data);
    free(old.data);
}

static void add_pack(struct restic_reader *reader, const json_t *listed,
                     struct restic_bytes *entries, struct restic_bytes *unlisted)
{
    struct restic_object *pack = restic_reader_object(reader, json_object_get(listed, "id"));
    const json_t *blobs = json_object_get(listed, "blobs");
    uint64_t size = RESTIC_PACK_TRAILER_BYTES;
    size_t number = pack != NULL ? (size_t)(pack - reader->objects)
                                 : reader->object_count + unlisted->size / sizeof(*pack);
    if (pack == NULL && !reader->trusts_index) {
        reader->missing_packs++;
        return;
    }

    for (size_t i = 0; i < json_array_size(blobs); i++) {
        struct restic_entry entry = {.pack = (uint32_t)number};
        if (!restic_blob_read(json_array_get(blobs, i), &entry.blob))
            refuse_format(reader);

        memcpy(restic_bytes_grow(entries, sizeof(entry)), &entry, sizeof(entry));
        size += restic_blob_cost(&entry.blob);
    }

    if (pack == NULL) {
        pack = restic_bytes_grow(unlisted, sizeof(*pack));
        *pack = (struct restic_object){.type = RESTIC_PACK_FILE, .size = size};
        if (!restic_hash_read(json_object_get(listed, "id"), &pack->id))
            refuse_format(reader);
    }
    pack->indexed = true;
    pack->suspect |= size != pack->size;
}

/* Adds the index files that have not been loaded yet. */
static void load_index(struct restic_reader *reader)
{
    size_t size = reader->entry_count * sizeof(*reader->entries);
    struct restic_bytes entries = {(void *)reader->entries, size, size}, unlisted = {};

    for (size_t i = 0; i < reader->object_count; i++) {
        if (reader->objects[i].type != RESTIC_INDEX_FILE || reader->objects[i].indexed)
            continue;

        reader->objects[i].indexed = true;
        json_auto_t *index = restic_reader_document(reader, &reader->objects[i]);
        const json_t *packs = json_object_get(index, "packs");
        for (size_t k = 0; k < json_array_size(packs); k++)
            add_pack(reader, json_array_get(packs, k), &entries, &unlisted);
    }

    reader->entries = (void *)entries.data;
    reader->entry_count = entries.size / sizeof(*reader->entries);
    if (unlisted.size > 0)
        add_unlisted(reader, &unlisted);
    free(unlisted.data);
    if (reader->entry_count > 0)
        qsort(reader->entries, reader->entry_count, sizeof(*reader->entries), by_id);

    reader->unindexed_packs = 0;
    for (size_t i = 0; i < reader->object_count; i++)
        reader->unindexed_packs += restic_object_is_unindexed(&reader->objects[i]);
}

static void unload(struct restic_reader *reader)
{
    free(reader->objects);
    free(reader->entries);
    for (size_t i = 0; i < RESTIC_READER_PACKS; i++)
        free(reader->held[i].bytes.data);

    *reader = (struct restic_reader){.job = reader->job,
                                     .secret = reader->secret,
                                     .version = reader->version,
                                     .trusts_index = reader->trusts_index};
}

/* One bad block ends the listing of a folder, but most of its packs can still be opened by name. */
static void add_hidden_packs(struct restic_reader *reader, struct restic_bytes *list)
{
    for (size_t i = 0, count = list->size / sizeof(struct restic_object); i < count; i++) {
        struct restic_object object;
        memcpy(&object, list->data + i * sizeof(object), sizeof(object));
        if (object.type != RESTIC_INDEX_FILE)
            continue;

        json_auto_t *index = restic_reader_document(reader, &object);
        const json_t *packs = json_object_get(index, "packs");
        for (size_t k = 0; k < json_array_size(packs) && restic_reader_ok(reader); k++) {
            struct restic_object pack = {.type = RESTIC_PACK_FILE};
            if (restic_hash_read(json_object_get(json_array_get(packs, k), "id"), &pack.id) &&
                restic_object_find(reader->job, &pack, &reader->incomplete))
                memcpy(restic_bytes_grow(list, sizeof(pack)), &pack, sizeof(pack));
        }
    }
}

/* A reader that trusts the index keeps the packs among its `old` objects. */
static void list_objects(struct restic_reader *reader, const struct restic_object *old,
                         size_t count)
{
    enum restic_object_type last = reader->trusts_index ? RESTIC_INDEX_FILE : RESTIC_PACK_FILE;
    struct restic_bytes objects = {0};

    for (size_t i = 0; i < count; i++)
        if (old[i].type > last)
            memcpy(restic_bytes_grow(&objects, sizeof(*old)), &old[i], sizeof(*old));
    if (restic_objects_list(reader->job, last, &objects, &reader->incomplete) == PPN_OK &&
        reader->incomplete)
        add_hidden_packs(reader, &objects);
    set_objects(reader, &objects);
}

bool restic_reader_load(struct restic_reader *reader)
{
    unload(reader);
    list_objects(reader, NULL, 0);
    load_index(reader);
    return restic_reader_ok(reader);
}

bool restic_reader_update(struct restic_reader *reader)
{
    struct restic_object *old = reader->objects;
    size_t old_count = reader->object_count, kept = 0;

    reader->objects = NULL;
    reader->object_count = 0;
    list_objects(reader, old, old_count);
    for (; kept < old_count; kept++) {
        struct restic_object *again = find_again(reader, &old[kept]);
        if (again != NULL)
            *again = old[kept];
        else if (old[kept].type != RESTIC_SNAPSHOT_FILE)
            break;
    }
    if (kept == old_count)
        renumber(reader, old);
    free(old);

    if (kept < old_count)
        (void)restic_reader_load(reader);
    else
        load_index(reader);
    return kept == old_count;
}

/* Returns what `restic cat` prints, or NULL. */
static json_t *ask_restic(struct restic_reader *reader, const char *what)
{
    const char *const arguments[] = {"cat", "--quiet", "--no-lock", what, NULL};
    struct os_child_result result;
    if (!restic_reader_ok(reader) ||
        restic_child_run(reader->job, &(struct restic_call){.arguments = arguments}, &result))
        return NULL;

    json_t *answer = json_loadb((const char *)result.out.data, result.out.size, 0, NULL);
    os_child_result_free(&result);
    return answer;
}

static bool open_reader(struct restic_reader *reader, struct restic_job *job, bool trusts_index)
{
    *reader = (struct restic_reader){.job = job, .trusts_index = trusts_index};
    if (mkdir(RESTIC_DOWNLOADS, 0700) != 0 && errno != EEXIST)
        (void)restic_local_failure(job, "read the backups");

    json_auto_t *config = ask_restic(reader, "config");
    json_auto_t *key = ask_restic(reader, "masterkey");
    reader->version = ppn_json_count(config, "version");
    if (restic_reader_ok(reader) &&
        (reader->version == 0 || reader->version > RESTIC_REPOSITORY_VERSION ||
         !restic_secret_read(key, &reader->secret)))
        refuse_format(reader);

    return restic_reader_ok(reader) && restic_reader_load(reader);
}

bool restic_reader_open(struct restic_reader *reader, struct restic_job *job)
{
    return open_reader(reader, job, false);
}

bool restic_reader_open_trusting(struct restic_reader *reader, struct restic_job *job)
{
    return open_reader(reader, job, job->folder < 0);
}

void restic_reader_close(struct restic_reader *reader)
{
    unload(reader);
    sodium_memzero(&reader->secret, sizeof(reader->secret));
}
