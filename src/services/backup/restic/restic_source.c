// SPDX-License-Identifier: ISC
#include "services/backup/restic/restic_source.h"

#include <stdio.h>
#include <unistd.h>

#include "lib/base/json.h"
#include "lib/base/number.h"
#include "lib/os/os_file.h"
#include "services/backup/restic/restic_child.h"

enum {
    TREE_DEPTH = 3, /* disk/G/N.SUM */
    ATTEMPTS = 3,
    DAMAGED_RUNS = 2,
    BATCH_MIN = 32,
    BATCH_SHARE = 16, /* a larger batch is at most this fraction of the backup */
    FIXED_ARGUMENTS = 5,
    PATH_TEXT = 2 * RESTIC_PIECE_PATH
};

static void download_path(const struct restic_source *source, uint32_t number,
                          char path[static PATH_TEXT])
{
    char name[RESTIC_PIECE_PATH];

    restic_piece_path(number, &source->pieces.checksums[number], name);
    (void)snprintf(path, PATH_TEXT, RESTIC_DOWNLOADS "/%d/%s", (int)getpid(), name);
}

/* ---- through restic ---- */

/* Damage counts only if a second run finds it too. A failed run leaves the pieces in `numbers`
 * incomplete and read-only, so they must be deleted; otherwise they would count as downloaded, or
 * block the next run. */
static enum ppn_error run(struct restic_source *source, const char *const *arguments,
                          const uint32_t *numbers, uint32_t count, struct os_child_result *result)
{
    const struct restic_call call = {.arguments = arguments};
    char path[PATH_TEXT];

    for (unsigned attempt = 0; attempt < DAMAGED_RUNS; attempt++) {
        enum ppn_error error = restic_child_run(source->job, &call, result);

        for (uint32_t i = 0; error != PPN_OK && i < count; i++) {
            download_path(source, numbers[i], path);
            (void)unlink(path);
        }
        if (error != PPN_ERROR_CORRUPT)
            return error;
    }
    return restic_job_damaged(source->job, source->job->words);
}

static enum ppn_error list_with_restic(struct restic_source *source)
{
    const char *const arguments[] = {"ls", "--no-lock", restic_job_text(source->job, "snapshot"),
                                     NULL};
    struct os_child_result result;
    if (run(source, arguments, NULL, 0, &result) != PPN_OK)
        return source->job->failure.code;

    restic_pieces_add_listed(&source->pieces, (const char *)result.out.data);
    os_child_result_free(&result);
    return PPN_OK;
}

static enum ppn_error download(struct restic_source *source, const uint32_t *numbers,
                               uint32_t count)
{
    static char includes[RESTIC_BATCH_PIECES][PATH_TEXT];
    char target[PATH_TEXT], name[RESTIC_PIECE_PATH];
    const char *arguments[FIXED_ARGUMENTS + RESTIC_BATCH_PIECES + 1] = {
        "restore", "--no-lock", "--quiet", target, restic_job_text(source->job, "snapshot")};

    (void)snprintf(target, sizeof(target), "--target=" RESTIC_WORK "/" RESTIC_DOWNLOADS "/%d",
                   (int)getpid());
    for (uint32_t i = 0; i < count; i++) {
        restic_piece_path(numbers[i], &source->pieces.checksums[numbers[i]], name);
        (void)snprintf(includes[i], sizeof(includes[i]), "--include=/%s", name);
        arguments[FIXED_ARGUMENTS + i] = includes[i];
    }

    return run(source, arguments, numbers, count, NULL);
}

/* ---- directly ---- */

/* A folder that is lost, or was written off, is also passed to this function. */
static void add_file(struct restic_source *source, const char *path, const json_t *content)
{
    struct vm_checksum sum;
    uint32_t number;

    if (restic_path_number(path, "disk/", &number) && number < sizeof(source->lost_folders))
        source->has_lost_folder = source->lost_folders[number] = true;
    if (!restic_piece_parse(path, &number, &sum))
        return;

    restic_pieces_set(&source->pieces, number, &sum);
    for (size_t i = 0; i < RESTIC_PIECE_BLOBS; i++) {
        const struct restic_entry *entry =
            restic_reader_entry(&source->reader, json_array_get(content, i));
        source->blobs[number][i] =
            entry != NULL ? (uint32_t)(entry - source->reader.entries) + 1 : 0;
    }
}

/* Returns false if the tree is lost. `budget` bounds the work for a tree that PPN did not write. */
/* NOLINTNEXTLINE(misc-no-recursion): TREE_DEPTH bounds it */
static bool add_tree(struct restic_source *source, const json_t *id, const char *folder,
                     unsigned depth, int64_t *budget)
{
    json_auto_t *tree = depth < TREE_DEPTH ? restic_reader_tree(&source->reader, id) : NULL;
    const json_t *nodes = json_object_get(tree, "nodes");

    for (size_t i = 0; i < json_array_size(nodes) && --*budget > 0; i++) {
        const json_t *node = json_array_get(nodes, i);
        char path[RESTIC_PIECE_PATH];
        int length = snprintf(path, sizeof(path), "%s%s%s", folder, depth > 0 ? "/" : "",
                              ppn_json_text(node, "name"));
        if (length <= 0 || length >= (int)sizeof(path) ||
            add_tree(source, json_object_get(node, "subtree"), path, depth + 1, budget))
            continue;

        if (strcmp(path, "disk") == 0)
            return false;
        add_file(source, path, json_object_get(node, "content"));
    }
    return tree != NULL;
}

static enum ppn_error load_once(struct restic_source *source)
{
    struct restic_reader *reader = &source->reader;
    struct restic_job *job = source->job;
    struct restic_object *object = NULL;
    int64_t budget = INT64_C(2) * RESTIC_PIECES_END;

    for (uint32_t number = 0; restic_pieces_next(&source->pieces, &number); number++)
        source->blobs[number][0] = 0;
    restic_reader_close(reader);
    job->failure = (struct ppn_failure){0};

    if (restic_reader_open(reader, job))
        object = restic_reader_object(reader, json_object_get(job->order, "snapshot"));
    json_auto_t *snapshot = object != NULL ? restic_reader_document(reader, object) : NULL;
    if (add_tree(source, json_object_get(snapshot, "tree"), "", 0, &budget) ||
        !restic_reader_ok(reader))
        return job->failure.code;

    /* A disk that was unplugged fails every read, and that must not count as damage. */
    if (source->count > 0)
        return ppn_fail(&job->failure, PPN_ERROR_UNREACHABLE, "%s is no longer readable",
                        job->repo.location.text);
    return restic_job_damaged(job, "its list of pieces is lost");
}

static enum ppn_error load(struct restic_source *source)
{
    enum ppn_error error = load_once(source);

    for (unsigned attempt = 1; error == PPN_ERROR_IO && attempt < ATTEMPTS; attempt++)
        error = load_once(source);
    return error;
}

static bool read_blobs(struct restic_source *source, uint32_t number, uint8_t *bytes)
{
    const uint32_t *blobs = source->blobs[number];
    struct restic_bytes plain = {0};
    bool intact = blobs[0] != 0;

    for (size_t i = 0; intact && i < RESTIC_PIECE_BLOBS && blobs[i] != 0; i++) {
        json_auto_t *id =
            ppn_json_hex(&source->reader.entries[blobs[i] - 1].blob.id, sizeof(struct ppn_hash));
        intact = restic_reader_blob(&source->reader, id, &plain);
    }

    intact = intact && plain.data != NULL && plain.size == restic_piece_size(number);
    if (intact)
        memcpy(bytes, plain.data, plain.size);
    free(plain.data);
    return intact;
}

static enum ppn_error read_directly(struct restic_source *source, uint32_t number, uint8_t *bytes)
{
    struct restic_job *job = source->job;
    char path[RESTIC_PIECE_PATH];
    if (read_blobs(source, number, bytes))
        return PPN_OK;
    if (job->folder >= 0 && job->failure.code == PPN_ERROR_UNREACHABLE)
        return job->failure.code;

    /* The index may have been loaded during a prune, and may be outdated. Loading is slow, so it is
     * reloaded only at the 1st, 2nd, 4th... loss. A pack that a later prune has moved gives an
     * error, not a loss. */
    source->losses++;
    bool reloads = !restic_reader_ok(&source->reader) ||
                   (job->folder >= 0 && (source->losses & (source->losses - 1)) == 0);
    if (reloads && load(source) == PPN_OK && read_blobs(source, number, bytes))
        return PPN_OK;
    if (!restic_reader_ok(&source->reader))
        return job->failure.code;

    /* A piece that the index does not have leaves nothing to read. */
    restic_piece_path(number, &source->pieces.checksums[number], path);
    if (source->blobs[number][0] != 0)
        restic_add_suspects(job, path);
    return restic_job_damaged(job, "a piece is missing or unreadable");
}

static uint32_t pack_of(const struct restic_source *source, const uint32_t *number)
{
    uint32_t blob = source->blobs[*number][0];
    return blob != 0 ? source->reader.entries[blob - 1].pack : 0;
}

static int by_pack(const void *one, const void *other, void *source)
{
    uint32_t a = pack_of(source, one), b = pack_of(source, other);
    return (a > b) - (a < b);
}

/* ---- either way ---- */

enum ppn_error restic_source_open(struct restic_source *source, struct restic_job *job)
{
    source->job = job;
    source->direct = job->folder >= 0 || job->accept_damage;

    /* The reader must list every pack, whereas restic opens only those that this backup uses. */
    if (source->direct && load(source) == PPN_ERROR_IO && !job->accept_damage) {
        restic_reader_close(&source->reader);
        source->direct = false;
    }
    if ((source->direct ? job->failure.code : list_with_restic(source)) != PPN_OK)
        return job->failure.code;

    bool complete = restic_pieces_match(
        &source->pieces, ppn_json_text(json_object_get(job->answer, "manifest"), "sums"),
        &source->count);
    if (!complete && !(job->accept_damage && source->has_lost_folder))
        return restic_job_damaged(job, "pieces are missing");
    return PPN_OK;
}

void restic_source_close(struct restic_source *source)
{
    restic_reader_close(&source->reader);
    restic_remove_downloads();
}

uint32_t restic_source_batch_max(const struct restic_source *source)
{
    if (source->direct)
        return source->job->folder >= 0 ? BATCH_MIN : RESTIC_BATCH_PIECES;

    uint64_t fitting =
        (restic_spare_bytes(source->job, PPN_WORK_BACKUP) >> RESTIC_PIECE_BITS) / 2 + 1;
    uint64_t share = ppn_min(source->count / BATCH_SHARE, RESTIC_BATCH_PIECES);
    return (uint32_t)ppn_min(share > BATCH_MIN ? share : BATCH_MIN, fitting);
}

enum ppn_error restic_source_prefetch(struct restic_source *source, uint32_t *numbers,
                                      uint32_t count)
{
    if (!source->direct && count > 0)
        return download(source, numbers, count);

    /* The reader downloads whole packs from a server, and keeps only a few. */
    if (source->job->folder < 0)
        qsort_r(numbers, count, sizeof(*numbers), by_pack, source);
    return PPN_OK;
}

bool restic_source_is_ready(const struct restic_source *source, uint32_t number)
{
    char path[PATH_TEXT];

    download_path(source, number, path);
    return source->direct || os_file_exists(path);
}

enum ppn_error restic_source_read(struct restic_source *source, uint32_t number,
                                  uint8_t bytes[static RESTIC_PIECE_BYTES + 1])
{
    char path[PATH_TEXT];

    source->job->failure = (struct ppn_failure){0};
    if (source->direct)
        return read_directly(source, number, bytes);
    if (!restic_source_is_ready(source, number) && download(source, &number, 1) != PPN_OK)
        return source->job->failure.code;

    download_path(source, number, path);
    return restic_piece_take(path, bytes) == restic_piece_size(number)
               ? PPN_OK
               : restic_job_damaged(source->job, "a piece is incomplete");
}
