// SPDX-License-Identifier: ISC
#include "services/backup/restic/restic_survey.h"

#include "lib/base/json.h"
#include "lib/base/number.h"
#include "services/backup/restic/restic_child.h"
#include "services/backup/restic/restic_pieces.h"
#include "services/backup/restic/restic_repair.h"
#include "services/backup/restic/restic_trees.h"

enum { DEPTH_MAX = 8 };

struct loss {
    uint32_t pieces;
    bool dangling;
};

/* The maximum number of pieces that can be lost with a file or folder of this name. */
static uint32_t pieces_in(const char *name)
{
    if (strcmp(name, "disk") == 0 || strcmp(name, RESTIC_MANIFEST) == 0)
        return RESTIC_PIECES_END;
    return strchr(name, '.') == NULL ? RESTIC_FOLDER_PIECES : 1;
}

/* Reads a piece, unless its blobs have been read before. Bad memory can change a piece before
 * restic sees it, and then only the checksum in its name reveals the damage. */
static bool is_mismatched(struct restic_reader *reader, const char *name, const json_t *content)
{
    struct restic_bytes plain = {0};
    struct vm_checksum named;
    bool known = true, wrong = true, readable = true;

    for (size_t i = 0; i < json_array_size(content); i++) {
        const struct restic_entry *entry = restic_reader_entry(reader, json_array_get(content, i));
        known = known && entry != NULL && entry->surveyed;
        wrong = wrong && known && entry->lost_pieces > 0;
    }
    if (known)
        return wrong;

    for (size_t i = 0; i < json_array_size(content); i++)
        readable &= restic_reader_blob(reader, json_array_get(content, i), &plain);
    struct vm_checksum sum = vm_checksum_of(restic_slice(&plain));
    const char *dot = strchr(name, '.');
    wrong = readable && dot != NULL && ppn_unhex(dot + 1, named.bytes, sizeof(named)) == PPN_OK &&
            !vm_checksum_matches(&sum, &named);
    free(plain.data);

    for (size_t i = 0; readable && i < json_array_size(content); i++) {
        struct restic_entry *entry = restic_reader_entry(reader, json_array_get(content, i));
        entry->surveyed = true;
        entry->lost_pieces |= wrong;
    }
    return wrong;
}

static struct loss survey_file(struct restic_reader *reader, const json_t *node)
{
    const struct restic_job *job = reader->job;
    const json_t *content = json_object_get(node, "content");
    const char *name = ppn_json_text(node, "name");
    bool suspect = json_object_get(json_object_get(job->order, "suspects"), name) != NULL ||
                   json_object_get(json_object_get(job->order, "mismatched"), name) != NULL;
    struct loss loss = {.pieces = json_array_size(content) == 0 ? pieces_in(name) : 0};

    if (suspect && loss.pieces == 0 && is_mismatched(reader, name, content)) {
        loss.pieces = 1;
        (void)ppn_json_put(json_object_get(job->answer, "mismatched"), name, json_true());
    }

    for (size_t i = 0; i < json_array_size(content); i++)
        loss.dangling |= restic_reader_entry(reader, json_array_get(content, i)) == NULL;
    if (loss.dangling)
        loss.pieces = pieces_in(name);
    return loss;
}

/* NOLINTNEXTLINE(misc-no-recursion): DEPTH_MAX bounds it */
static struct loss survey_node(struct restic_reader *reader, const json_t *node, unsigned depth)
{
    const json_t *id = json_object_get(node, "subtree");
    if (id == NULL || depth == DEPTH_MAX)
        return survey_file(reader, node);

    struct restic_entry *entry = restic_reader_entry(reader, id);
    if (entry != NULL && entry->surveyed)
        return (struct loss){entry->lost_pieces, entry->dangling};

    json_auto_t *tree = restic_reader_tree(reader, id);
    if (tree == NULL || entry == NULL)
        return (struct loss){pieces_in(ppn_json_text(node, "name")), true};

    const json_t *nodes = json_object_get(tree, "nodes");
    for (size_t i = 0; i < json_array_size(nodes); i++) {
        struct loss loss = survey_node(reader, json_array_get(nodes, i), depth + 1);
        entry->lost_pieces = (uint32_t)ppn_min(entry->lost_pieces + loss.pieces, RESTIC_PIECES_END);
        entry->dangling |= loss.dangling;
    }

    entry->surveyed = true;
    return (struct loss){entry->lost_pieces, entry->dangling};
}

/* Returns NULL unless the object is a readable snapshot of PPN. */
static json_t *load_snapshot(struct restic_reader *reader, struct restic_object *object)
{
    json_auto_t *snapshot = object->type == RESTIC_SNAPSHOT_FILE && !object->damaged
                                ? restic_reader_document(reader, object)
                                : NULL;

    return strcmp(ppn_json_text(snapshot, "hostname"), "ppn") == 0 ? json_incref(snapshot) : NULL;
}

/* A node for a snapshot's root. It is named like the disk, because losing either loses everything. */
static json_t *root_of(const json_t *snapshot)
{
    return json_pack("{s:s, s:s}", "name", "disk", "subtree", ppn_json_text(snapshot, "tree"));
}

static void add_backup(json_t *answer, struct restic_snapshot *backup, uint32_t lost_pieces)
{
    json_t *vms = json_object_get(answer, "vms");
    uint64_t bytes = ppn_min((uint64_t)lost_pieces << RESTIC_PIECE_BITS, backup->data_bytes);
    char vm[PPN_UUID_TEXT];

    ppn_request_id_text(&backup->vm, vm);
    json_int_t sequence = json_integer_value(json_array_get(json_object_get(vms, vm), 0));
    json_int_t intact_ms = json_integer_value(json_array_get(json_object_get(vms, vm), 1));
    if ((json_int_t)backup->sequence > sequence)
        sequence = (json_int_t)backup->sequence;
    if (lost_pieces == 0 && backup->unix_ms > intact_ms)
        intact_ms = backup->unix_ms;
    (void)ppn_json_put(vms, vm, json_pack("[I, I]", sequence, intact_ms));

    backup->id[RESTIC_SHORT_ID] = '\0';
    if (lost_pieces > 0)
        (void)ppn_json_put(json_object_get(answer, "damaged"), backup->id,
                           json_integer((json_int_t)bytes));
}

bool restic_survey(struct restic_reader *reader)
{
    json_t *answer = reader->job->answer;
    bool dangling = false;

    /* More blobs may have turned out to be damaged since the last survey. */
    for (size_t i = 0; i < reader->entry_count; i++) {
        struct restic_entry *entry = &reader->entries[i];
        if (entry->blob.tree)
            *entry = (struct restic_entry){
                .blob = entry->blob, .pack = entry->pack, .damaged = entry->damaged};
    }
    (void)json_object_update_new(answer,
                                 json_pack("{s:{}, s:{}, s:{}}", "damaged", "mismatched", "vms"));

    for (size_t i = 0; i < reader->object_count; i++) {
        struct restic_object *object = &reader->objects[i];
        json_auto_t *snapshot = load_snapshot(reader, object);
        if (snapshot == NULL)
            continue;

        json_auto_t *root = root_of(snapshot);
        struct loss loss = survey_node(reader, root, 0);
        struct restic_snapshot backup;
        dangling |= loss.dangling;
        (void)ppn_json_put(snapshot, "id", ppn_json_hex(&object->id, sizeof(object->id)));
        if (restic_snapshot_read(snapshot, &backup) && backup.complete)
            add_backup(answer, &backup, loss.pieces);
    }

    (void)ppn_json_put(answer, "dangling", json_boolean(dangling));
    return dangling;
}

/* ---- the write-off ---- */

static json_t *gap_for(const json_t *node)
{
    return json_pack("{s:s, s:s, s:i, s:s, s:s, s:[]}", "name", ppn_json_text(node, "name"), "type",
                     "file", "mode", 0600, "mtime", "2000-01-01T00:00:00Z", "atime",
                     "2000-01-01T00:00:00Z", "content");
}

/* Rewrites a dangling folder. Returns false if `node` is a file or is lost itself. */
/* NOLINTNEXTLINE(misc-no-recursion): nothing is dangling below DEPTH_MAX */
static bool rewrite(struct restic_reader *reader, struct restic_trees *trees, json_t *node,
                    unsigned depth)
{
    json_auto_t *tree =
        depth < DEPTH_MAX ? restic_reader_tree(reader, json_object_get(node, "subtree")) : NULL;
    json_t *nodes = json_object_get(tree, "nodes");
    if (tree == NULL)
        return false;

    for (size_t i = 0; i < json_array_size(nodes); i++) {
        json_t *child = json_array_get(nodes, i);
        if (survey_node(reader, child, depth + 1).dangling &&
            !rewrite(reader, trees, child, depth + 1))
            restic_reader_need(reader, json_array_set_new(nodes, i, gap_for(child)) == 0);
    }

    restic_trees_add(trees, reader, tree, node, "subtree");
    return true;
}

/* Returns false if the snapshot needs no replacement. */
static bool rewrite_snapshot(struct restic_reader *reader, struct restic_trees *trees,
                             json_t *snapshot)
{
    json_auto_t *root = root_of(snapshot);
    json_t *tags = json_object_get(snapshot, "tags");
    if (!survey_node(reader, root, 0).dangling)
        return false;

    if (!rewrite(reader, trees, root, 0)) {
        json_auto_t *nothing = json_pack("{s:[o]}", "nodes", gap_for(root));
        restic_trees_add(trees, reader, nothing, root, "subtree");
    }

    restic_reader_need(reader,
                       json_object_set(snapshot, "tree", json_object_get(root, "subtree")) == 0);
    if (!ppn_json_has(tags, "damaged"))
        (void)json_array_append_new(tags, json_string("damaged"));
    return true;
}

static void replace_snapshot(struct restic_reader *reader, const char *id, const json_t *snapshot)
{
    const char *const forget[] = {"forget", "--quiet", id, NULL};
    struct restic_call call = {.arguments = forget, .duration = RESTIC_LONG};
    struct restic_bytes file = {0};
    struct ppn_hash hash = restic_document_seal(reader, snapshot, &file);
    json_auto_t *new_id = ppn_json_hex(&hash, sizeof(hash));
    const struct restic_object *stored = restic_reader_object(reader, new_id);
    /* If only the trees of an earlier write-off were lost, the result is the same file. Those trees
     * have now been stored again. */
    if (restic_reader_ok(reader) && new_id != NULL && strcmp(json_string_value(new_id), id) != 0 &&
        (stored != NULL || restic_object_write(reader->job, RESTIC_SNAPSHOT_FILE,
                                               restic_slice(&file), false) == PPN_OK))
        (void)!restic_child_run(reader->job, &call, NULL);
    free(file.data);
}

void restic_write_off(struct restic_reader *reader)
{
    json_auto_t *replacements = json_object();
    struct restic_trees trees = {};

    for (size_t i = 0; i < reader->object_count; i++) {
        json_auto_t *snapshot = load_snapshot(reader, &reader->objects[i]);
        char id[RESTIC_ID_TEXT];

        ppn_hex(reader->objects[i].id.bytes, sizeof(struct ppn_hash), id);
        if (snapshot != NULL && rewrite_snapshot(reader, &trees, snapshot))
            restic_reader_need(reader, json_object_set(replacements, id, snapshot) == 0);
    }
    enum ppn_error error = restic_trees_flush(&trees, reader);
    restic_trees_free(&trees);
    if (error != PPN_OK)
        return;

    /* A tree that failed to load just now may be intact, and must not be written off. */
    for (size_t i = 0; i < reader->object_count; i++)
        if (reader->objects[i].suspect)
            (void)ppn_fail(&reader->job->failure, PPN_ERROR_IO, "%s has new damage",
                           reader->job->repo.location.text);
    if (!restic_reader_ok(reader) || restic_rebuild_index(reader->job) != PPN_OK)
        return;

    for (void *at = json_object_iter(replacements); at != NULL && restic_reader_ok(reader);
         at = json_object_iter_next(replacements, at))
        replace_snapshot(reader, json_object_iter_key(at), json_object_iter_value(at));
}
