// SPDX-License-Identifier: ISC
#include "services/backup/restic/restic_join.h"

#include <fcntl.h>
#include <stdio.h>
#include <unistd.h>

#include "lib/base/json.h"
#include "services/backup/restic/restic_child.h"
#include "services/backup/restic/restic_trees.h"

enum { FOLDERS = RESTIC_PIECES_MAX / RESTIC_FOLDER_PIECES };

struct restic_join {
    struct restic_reader reader;
    struct restic_pieces *pieces;
    json_t *sources; /* the ids of the parent, and then of the batches */
    /* The number of pieces in each folder of the parent, or 0 if one of them is lost. */
    uint32_t intact[FOLDERS];
    struct restic_trees trees;
};

static void need(struct restic_join *join, bool done)
{
    restic_reader_need(&join->reader, done);
}

static void refuse_parent(struct restic_join *join)
{
    if (restic_reader_ok(&join->reader))
        (void)ppn_fail(&join->reader.job->failure, PPN_ERROR_STALE,
                       "the last backup has lost data");
}

/* ---- reading ---- */

/* Returns NULL unless exactly one snapshot has this id, and is readable. */
static json_t *load_snapshot(struct restic_reader *reader, const char *id)
{
    struct restic_object *found = NULL;
    char text[RESTIC_ID_TEXT];

    for (size_t i = 0; i < reader->object_count; i++) {
        if (reader->objects[i].type != RESTIC_SNAPSHOT_FILE)
            continue;

        ppn_hex(reader->objects[i].id.bytes, sizeof(struct ppn_hash), text);
        if (strncmp(text, id, strlen(id)) != 0)
            continue;
        if (found != NULL)
            return NULL;
        found = &reader->objects[i];
    }
    return found != NULL ? restic_reader_document(reader, found) : NULL;
}

/* Returns a new reference to the nodes of the tree that `owner` names in `key`, or NULL. */
static json_t *load_nodes(struct restic_reader *reader, const json_t *owner, const char *key)
{
    json_auto_t *tree = restic_reader_tree(reader, json_object_get(owner, key));
    return json_incref(json_object_get(tree, "nodes"));
}

static json_t *find_disk(const json_t *nodes)
{
    for (size_t i = 0; i < json_array_size(nodes); i++)
        if (strcmp(ppn_json_text(json_array_get(nodes, i), "name"), "disk") == 0)
            return json_array_get(nodes, i);
    return NULL;
}

static bool has_blob(void *reader, struct ppn_slice id)
{
    json_auto_t *text = json_stringn_nocheck((const char *)id.data, id.size);
    return restic_reader_entry(reader, text) != NULL;
}

static void read_folder(struct restic_join *join, const json_t *node)
{
    struct restic_bytes text = {};
    uint32_t folder;

    if (restic_path_number(ppn_json_text(node, "name"), "", &folder) && folder < FOLDERS &&
        restic_reader_blob(&join->reader, json_object_get(node, "subtree"), &text))
        join->intact[folder] = restic_pieces_add_folder(join->pieces, folder, restic_slice(&text),
                                                        has_blob, &join->reader);
    free(text.data);
}

static bool read_parent(struct restic_join *join, const struct restic_snapshot *parent)
{
    json_auto_t *snapshot = load_snapshot(&join->reader, parent->id);
    json_auto_t *root = load_nodes(&join->reader, snapshot, "tree");
    json_auto_t *folders = load_nodes(&join->reader, find_disk(root), "subtree");
    struct vm_checksum sum;
    uint32_t number;

    for (size_t i = 0; i < json_array_size(root); i++)
        if (restic_piece_parse(ppn_json_text(json_array_get(root, i), "name"), &number, &sum))
            restic_pieces_set(join->pieces, number, &sum);
    for (size_t i = 0; i < json_array_size(folders); i++)
        read_folder(join, json_array_get(folders, i));

    struct ppn_hash digest = restic_pieces_digest(join->pieces, NULL);
    return root != NULL && restic_reader_ok(&join->reader) &&
           ppn_hash_equal(&digest, &parent->checksums);
}

static bool has_suspect(const struct restic_reader *reader)
{
    for (size_t i = 0; i < reader->object_count; i++)
        if (reader->objects[i].suspect)
            return true;
    return false;
}

/* restic trusts its index, so until a repair it would not store the data of a missing pack again.
 * The report starts that repair. A folder that cannot be listed may only seem to lack packs. */
static bool report_damage(const struct restic_reader *reader)
{
    bool damaged = has_suspect(reader) || (reader->missing_packs > 0 && !reader->incomplete);
    if (damaged)
        restic_report_damage(reader->job);
    return damaged;
}

static void fail_read_back(struct restic_join *join)
{
    if (restic_reader_ok(&join->reader))
        (void)ppn_fail(
            &join->reader.job->failure, PPN_ERROR_IO,
            "%s does not return what was just stored there. Check its disk and its connection",
            join->reader.job->repo.location.text);
}

/* A server may accept restic's requests but refuse those of sftp or rclone. An empty index shows this
 * while placeholders are still possible, and stays until the next prune. */
static bool can_write(const struct restic_reader *reader)
{
    return reader->job->folder >= 0 ||
           restic_trees_index(&(struct restic_trees){}, reader) == PPN_OK;
}

struct restic_join *restic_join_open(struct restic_job *job, const struct restic_snapshot *parent,
                                     struct restic_pieces *pieces)
{
    struct restic_join *join = calloc(1, sizeof(*join));
    if (join == NULL)
        return NULL;

    join->pieces = pieces;
    join->sources = json_pack("[s]", parent->id);
    if (join->sources != NULL && restic_reader_open_trusting(&join->reader, job)) {
        bool readable = read_parent(join, parent) && !join->reader.incomplete;
        if (!report_damage(&join->reader) && readable && can_write(&join->reader))
            return join;
    }

    restic_join_free(join);
    job->failure = (struct ppn_failure){};
    return NULL;
}

void restic_join_free(struct restic_join *join)
{
    if (join == NULL)
        return;

    restic_reader_close(&join->reader);
    restic_trees_free(&join->trees);
    json_decref(join->sources);
    free(join);
}

void restic_join_add(struct restic_join *join, const char *id)
{
    need(join, json_array_append_new(join->sources, json_string(id)) == 0);
}

/* ---- the new trees ---- */

static uint32_t count_pieces(const struct restic_join *join, uint32_t first, uint32_t end)
{
    uint32_t count = 0;

    for (uint32_t number = first; number < end; number++)
        count += !vm_checksum_is_zero(&join->pieces->checksums[number]);
    return count;
}

/* Whether the file is one of the current pieces, and has all its data. */
static bool is_needed(const struct restic_join *join, const char *prefix, const json_t *node)
{
    const json_t *content = json_object_get(node, "content");
    char path[RESTIC_PIECE_PATH];
    struct vm_checksum sum;
    uint32_t number;

    (void)snprintf(path, sizeof(path), "%s%s", prefix, ppn_json_text(node, "name"));
    bool needed = json_array_size(content) > 0 && restic_piece_parse(path, &number, &sum) &&
                  vm_checksum_matches(&sum, &join->pieces->checksums[number]);
    for (size_t i = 0; needed && i < json_array_size(content); i++)
        needed = restic_reader_entry(&join->reader, json_array_get(content, i)) != NULL;
    return needed;
}

/* `chosen` has the nodes of a new tree, by name. */
static void choose(struct restic_join *join, json_t *chosen, json_t *node)
{
    need(join, json_object_set(chosen, ppn_json_text(node, "name"), node) == 0);
}

static void choose_pieces(struct restic_join *join, json_t *chosen, const char *prefix,
                          const json_t *nodes)
{
    for (size_t i = 0; i < json_array_size(nodes); i++)
        if (is_needed(join, prefix, json_array_get(nodes, i)))
            choose(join, chosen, json_array_get(nodes, i));
}

static int by_text(const void *one, const void *other)
{
    return strcmp(*(const char *const *)one, *(const char *const *)other);
}

/* Stores the tree, and names it in `key` of `owner`. restic requires the nodes in name order. */
static void add_tree(struct restic_join *join, json_t *chosen, json_t *owner, const char *key)
{
    struct restic_bytes list = {};
    size_t count = json_object_size(chosen);
    const char **names = (const char **)restic_bytes_grow(&list, count * sizeof(*names));
    json_auto_t *tree = json_pack("{s:[]}", "nodes");
    void *at = json_object_iter(chosen);

    for (size_t i = 0; i < count; i++, at = json_object_iter_next(chosen, at))
        names[i] = json_object_iter_key(at);
    qsort((void *)names, count, sizeof(*names), by_text);
    for (size_t i = 0; i < count; i++)
        need(join, json_array_append(json_object_get(tree, "nodes"),
                                     json_object_get(chosen, names[i])) == 0);
    free(list.data);

    restic_trees_add(&join->trees, &join->reader, tree, owner, key);
}

/* `versions` has the folder's node from each source that has one, and `from_parent` is true if only
 * the parent does. Such a folder cannot have gained a piece, so its size shows whether it changed. */
static void join_folder(struct restic_join *join, json_t *disk, uint32_t folder,
                        const json_t *versions, bool from_parent)
{
    uint32_t count =
        count_pieces(join, folder * RESTIC_FOLDER_PIECES, (folder + 1) * RESTIC_FOLDER_PIECES);
    json_t *node = json_array_get(versions, 0);
    char prefix[RESTIC_PIECE_PATH];
    if (count == 0)
        return;

    if (!from_parent || node == NULL || count != join->intact[folder]) {
        json_auto_t *chosen = json_object();
        (void)snprintf(prefix, sizeof(prefix), "disk/%u/", folder);
        for (size_t i = 0; i < json_array_size(versions); i++) {
            json_auto_t *nodes = load_nodes(&join->reader, json_array_get(versions, i), "subtree");
            choose_pieces(join, chosen, prefix, nodes);
        }
        if (json_object_size(chosen) != count) {
            refuse_parent(join);
            return;
        }
        add_tree(join, chosen, node, "subtree");
    }
    choose(join, disk, node);
}

/* What the sources have at their top two levels. */
struct collection {
    json_t *top;             /* the chosen nodes of the root */
    json_t *folders;         /* by name, an array of the folder's nodes */
    json_t *changed;         /* its keys name the folders that a batch has */
    json_t *snapshot, *root; /* those of the last source */
};

static void collect(struct restic_join *join, struct collection *all, size_t source)
{
    json_decref(all->snapshot);
    json_decref(all->root);
    all->snapshot =
        load_snapshot(&join->reader, json_string_value(json_array_get(join->sources, source)));
    all->root = load_nodes(&join->reader, all->snapshot, "tree");
    json_auto_t *folders = load_nodes(&join->reader, find_disk(all->root), "subtree");
    if (source > 0 && folders == NULL)
        fail_read_back(join);

    choose_pieces(join, all->top, "", all->root);
    for (size_t i = 0; i < json_array_size(folders); i++) {
        json_t *node = json_array_get(folders, i);
        const char *name = ppn_json_text(node, "name");
        if (json_object_get(all->folders, name) == NULL)
            need(join, ppn_json_put(all->folders, name, json_array()));
        need(join, json_array_append(json_object_get(all->folders, name), node) == 0 &&
                       (source == 0 || ppn_json_put(all->changed, name, json_true())));
    }
}

/* Gives all->snapshot its new tree. */
static void join_root(struct restic_join *join, const struct collection *all)
{
    json_auto_t *disk = json_object();
    char name[RESTIC_PIECE_PATH];

    for (uint32_t folder = 0;
         folder * RESTIC_FOLDER_PIECES < join->pieces->end && restic_reader_ok(&join->reader);
         folder++) {
        (void)snprintf(name, sizeof(name), "%u", folder);
        join_folder(join, disk, folder, json_object_get(all->folders, name),
                    json_object_get(all->changed, name) == NULL);
    }
    add_tree(join, disk, find_disk(all->root), "subtree");

    if (json_object_size(all->top) != count_pieces(join, RESTIC_FIRMWARE_PIECE, RESTIC_PIECES_END))
        refuse_parent(join);
    for (size_t i = 0; i < json_array_size(all->root); i++)
        choose(join, all->top, json_array_get(all->root, i));
    add_tree(join, all->top, all->snapshot, "tree");
}

/* ---- the snapshot ---- */

/* A prune that began before the snapshot existed may delete what it needs. restic's lock waits for the
 * end of such a prune, and any later one keeps the snapshot's data. A prune deletes an indexed pack
 * only after its index file, so only the new packs are read. A snapshot without its data would block
 * all prunes, so it is forgotten. */
static void check_snapshot(struct restic_join *join, const char *id)
{
    const char *const lock[] = {"cat", "--quiet", "config", NULL};
    const char *const forget[] = {"forget", "--quiet", id, NULL};
    struct restic_reader *reader = &join->reader;
    struct restic_job *job = reader->job;

    if (restic_child_run(job, &(struct restic_call){lock, RESTIC_LONG, false, 0}, NULL) != PPN_OK ||
        (restic_reader_update(reader) && restic_reader_ok(reader) &&
         restic_trees_exist(&join->trees, reader)))
        return;

    struct restic_job quiet = *job;
    (void)!restic_child_run(&quiet, &(struct restic_call){forget, RESTIC_LONG, false, 0}, NULL);
    if (restic_reader_ok(reader))
        (void)ppn_fail(
            &job->failure, PPN_ERROR_CONFLICT,
            "part of the new backup cannot be read back from %s, because the read failed "
            "or another program pruned it; try again",
            job->repo.location.text);
}

static void store_snapshot(struct restic_join *join, json_t *snapshot,
                           const struct restic_snapshot *described, char id[static RESTIC_ID_TEXT])
{
    json_auto_t *entry = restic_snapshot_json(described);
    struct restic_bytes file = {};

    /* The summary of newer versions of restic describes only the last batch. */
    (void)json_object_del(snapshot, "summary");
    need(join, json_object_set(snapshot, "tags", json_object_get(entry, "tags")) == 0);
    struct ppn_hash hash = restic_document_seal(&join->reader, snapshot, &file);
    ppn_hex(hash.bytes, sizeof(hash.bytes), id);

    if (restic_reader_ok(&join->reader) &&
        restic_object_write(join->reader.job, RESTIC_SNAPSHOT_FILE, restic_slice(&file), false) ==
            PPN_OK)
        check_snapshot(join, id);
    free(file.data);
}

enum ppn_error restic_join_store(struct restic_join *join, const struct restic_snapshot *snapshot,
                                 char id[static RESTIC_ID_TEXT])
{
    struct restic_reader *reader = &join->reader;
    struct collection all = {
        .top = json_object(), .folders = json_object(), .changed = json_object()};

    /* A repair on another machine may have dropped some of the parent's data. */
    if (!restic_reader_update(reader))
        memset(join->intact, 0, sizeof(join->intact));
    if (report_damage(reader) && has_suspect(reader))
        fail_read_back(join);
    for (size_t i = 0; i < json_array_size(join->sources) && restic_reader_ok(reader); i++)
        collect(join, &all, i);
    if (restic_reader_ok(reader))
        join_root(join, &all);
    /* Reading the trees may have revealed more. */
    if (has_suspect(reader))
        restic_report_damage(reader->job);
    if (restic_trees_flush(&join->trees, reader) == PPN_OK &&
        restic_trees_index(&join->trees, reader) == PPN_OK)
        store_snapshot(join, all.snapshot, snapshot, id);

    /* New objects pass through this folder, whose name would alarm the owner of a healthy disk. */
    if (reader->job->folder >= 0)
        (void)unlinkat(reader->job->folder, RESTIC_QUARANTINE, AT_REMOVEDIR);
    json_decref(all.top);
    json_decref(all.folders);
    json_decref(all.changed);
    json_decref(all.snapshot);
    json_decref(all.root);
    return reader->job->failure.code;
}
