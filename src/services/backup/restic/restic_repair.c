// SPDX-License-Identifier: ISC
#include "services/backup/restic/restic_repair.h"

#include <stdlib.h>
#include <string.h>

#include "lib/base/step.h"
#include "services/backup/restic/restic_child.h"

/* restic 0.16 renamed this command to `repair index`, and still accepts the old name. */
enum ppn_error restic_rebuild_index(struct restic_job *job)
{
    const char *const arguments[] = {"rebuild-index", "--quiet", NULL};
    return restic_child_run(
        job, &(struct restic_call){.arguments = arguments, .duration = RESTIC_LONG}, NULL);
}

enum ppn_error restic_pack_store(const struct restic_reader *reader, struct restic_pack *pack,
                                 struct ppn_hash *id)
{
    enum ppn_error error = reader->job->failure.code;
    if (pack->file.size == 0)
        return error;

    restic_pack_finish(pack, &reader->secret);
    if (id != NULL)
        *id = restic_hash(restic_slice(&pack->file));
    if (error == PPN_OK)
        error =
            restic_object_write(reader->job, RESTIC_PACK_FILE, restic_slice(&pack->file), false);

    free(pack->file.data);
    *pack = (struct restic_pack){0};
    return error;
}

static bool may_write(const struct restic_repair *repair)
{
    return restic_reader_ok(&repair->reader) && !repair->reader.incomplete &&
           repair->obstacle.code == PPN_OK;
}

/* Handles the result of a write. A failure ends the repairs, but not the job. */
static bool wrote(struct restic_repair *repair, enum ppn_error error)
{
    if (error == PPN_OK)
        return true;

    repair->obstacle = repair->reader.job->failure;
    repair->reader.job->failure = (struct ppn_failure){0};
    return false;
}

static bool probe(struct restic_repair *repair)
{
    return may_write(repair) && wrote(repair, restic_objects_probe(repair->reader.job));
}

static void ask_for_stronger_key(struct restic_repair *repair)
{
    (void)ppn_fail_with(&repair->obstacle, PPN_ERROR_READ_ONLY, PPN_NEXT(REPAIR_BACKUPS),
                        "its key may not delete damaged files. Use a stronger key with {next}");
}

bool restic_repair_may_delete(struct restic_repair *repair)
{
    if (probe(repair) && repair->reader.job->append_only)
        ask_for_stronger_key(repair);
    return may_write(repair);
}

/* Marks each blob of the object as damaged or intact, and adds the intact ones to `salvaged`, which
 * may be NULL. Blobs are checked even in a file that matches its name, because bad memory can damage
 * them before restic names the file. */
static bool check_blobs(struct restic_reader *reader, const struct restic_object *object,
                        struct ppn_slice file, struct restic_pack *salvaged)
{
    uint32_t pack = (uint32_t)(object - reader->objects);
    struct restic_bytes plain = {0};
    bool intact = true;

    for (size_t i = 0; object->indexed && i < reader->entry_count; i++) {
        struct restic_entry *entry = &reader->entries[i];
        if (entry->pack != pack)
            continue;

        struct ppn_slice sealed = restic_blob_in(&entry->blob, file);
        plain.size = 0;
        entry->damaged = !restic_blob_open(&reader->secret, &entry->blob, sealed, &plain);
        intact = intact && !entry->damaged;
        if (!entry->damaged && salvaged != NULL)
            memcpy(restic_pack_add(salvaged, &entry->blob), sealed.data, sealed.size);
    }

    free(plain.data);
    return intact;
}

/* Returns true if two reads give the same damaged bytes, which are then in `file`. */
static bool is_damaged(struct restic_reader *reader, const struct restic_object *object,
                       struct restic_bytes *file)
{
    struct restic_job *job = reader->job;
    struct ppn_hash hashes[2];

    for (size_t i = 0; i < 2; i++) {
        if (restic_object_read(job, object, file) != PPN_OK)
            return false;

        hashes[i] = restic_hash(restic_slice(file));
        if (check_blobs(reader, object, restic_slice(file), NULL) &&
            ppn_hash_equal(&hashes[i], &object->id))
            return false;
    }

    if (!ppn_hash_equal(&hashes[0], &hashes[1]))
        (void)ppn_fail(&job->failure, PPN_ERROR_IO,
                       "a file in %s reads differently each time. Check the disk, its cable, and "
                       "the memory of %s",
                       job->repo.location.text, job->node);
    return restic_reader_ok(reader);
}

static void repair_object(struct restic_repair *repair, struct restic_object *object,
                          struct restic_bytes *file)
{
    struct restic_reader *reader = &repair->reader;
    struct restic_pack salvaged = {0};

    if (!restic_hash_is(restic_slice(file), &object->id) &&
        (restic_reader_cached(reader, object, file) || restic_correct_bit(file, &object->id))) {
        object->damaged = !wrote(
            repair, restic_object_write(reader->job, object->type, restic_slice(file), true));
    } else if (object->type == RESTIC_PACK_FILE && !reader->job->append_only) {
        (void)check_blobs(reader, object, restic_slice(file), &salvaged);
        (void)wrote(repair, restic_pack_store(reader, &salvaged, NULL));
    }
}

static void add_suspect(const struct restic_reader *reader, const struct restic_object *object)
{
    char id[RESTIC_ID_TEXT];

    ppn_hex(object->id.bytes, sizeof(object->id), id);
    restic_add_suspect(reader->job, id);
    restic_report_damage(reader->job);
}

void restic_repair_check(struct restic_repair *repair, struct restic_object *object)
{
    struct restic_bytes file = {0};

    /* No backup uses an unindexed pack, and another machine may still be writing it. */
    if (!restic_reader_ok(&repair->reader) || object->checked || restic_object_is_unindexed(object))
        return;

    object->checked = true;
    object->damaged = is_damaged(&repair->reader, object, &file);
    repair->read_bytes += object->size;
    repair->damaged_files += object->damaged;
    repair->stale_index |= object->damaged;
    if (object->damaged)
        add_suspect(&repair->reader, object);
    if (object->damaged && probe(repair))
        repair_object(repair, object, &file);
    free(file.data);
}

void restic_repair_check_named(struct restic_repair *repair, const json_t *names)
{
    const struct restic_reader *reader = &repair->reader;
    char id[RESTIC_ID_TEXT];

    for (size_t i = 0; i < reader->object_count && json_object_size(names) < RESTIC_SUSPECTS_MAX;
         i++) {
        ppn_hex(reader->objects[i].id.bytes, sizeof(struct ppn_hash), id);
        if (json_object_get(names, id) != NULL ||
            json_object_getn(names, id, RESTIC_QUOTED_ID) != NULL)
            restic_repair_check(repair, &reader->objects[i]);
    }
}

/* Returns the number of objects that it has moved. */
static uint32_t quarantine(struct restic_repair *repair, enum restic_object_type type)
{
    const struct restic_reader *reader = &repair->reader;
    uint32_t count = 0;

    for (size_t i = 0; i < reader->object_count && may_write(repair); i++)
        if (reader->objects[i].damaged && reader->objects[i].type == type)
            count += wrote(repair, restic_object_quarantine(reader->job, &reader->objects[i]));
    return count;
}

static void note_damaged_snapshots(const struct restic_reader *reader)
{
    char id[RESTIC_ID_TEXT];

    for (size_t i = 0; i < reader->object_count; i++) {
        const struct restic_object *object = &reader->objects[i];
        if (object->damaged && object->type == RESTIC_SNAPSHOT_FILE) {
            ppn_hex(object->id.bytes, sizeof(object->id.bytes), id);
            restic_note_damaged_snapshot(reader->job, id);
        }
    }
}

static void rebuild(struct restic_repair *repair)
{
    if (may_write(repair))
        (void)wrote(repair, restic_rebuild_index(repair->reader.job));
}

/* If the key may not delete, a rebuild can add packs to the index but cannot drop any. Each rebuild
 * writes the whole index again, so one that has not helped is not repeated. Returns true if it has
 * reloaded the reader. */
static bool commit_by_adding(struct restic_repair *repair, bool has_missing)
{
    struct restic_reader *reader = &repair->reader;
    size_t unindexed = reader->unindexed_packs;
    bool needs_deletion = has_missing || (unindexed > 0 && restic_job_flag(reader->job, "blocked"));

    for (size_t i = 0; i < reader->object_count; i++)
        needs_deletion |= reader->objects[i].damaged;
    if (needs_deletion) {
        ask_for_stronger_key(repair);
        return false;
    }

    enum ppn_error error = unindexed > 0 ? restic_rebuild_index(reader->job) : PPN_OK;
    if (error == PPN_ERROR_READ_ONLY)
        reader->job->failure = (struct ppn_failure){0};
    else if (!wrote(repair, error))
        return false;

    repair->stale_index = false;
    if (restic_reader_load(reader) && unindexed > 0 && reader->unindexed_packs >= unindexed)
        ask_for_stronger_key(repair);
    return restic_reader_ok(reader);
}

/* Returns true if it has rebuilt the index, and loaded the reader again. */
static bool commit(struct restic_repair *repair)
{
    struct restic_reader *reader = &repair->reader;
    bool misread = false; /* a suspect is intact, so what was loaded from it may be incomplete */

    for (size_t i = 0; i < reader->object_count; i++) {
        struct restic_object *object = &reader->objects[i];
        if (!object->suspect || object->damaged)
            continue;

        object->checked = object->suspect = false;
        restic_repair_check(repair, object);
        misread |= !object->damaged;
    }

    bool has_missing = reader->missing_packs > 0;
    if (reader->missing_packs > 0 || reader->incomplete)
        restic_report_damage(reader->job);
    repair->damaged_files += (uint32_t)reader->missing_packs;
    repair->stale_index |= has_missing;
    reader->missing_packs = 0;
    if (reader->incomplete) {
        repair->damaged_files += repair->damaged_files == 0;
        (void)ppn_fail(&repair->obstacle, PPN_ERROR_IO,
                       "parts of its file system are unreadable. Keep this disk for restores, and "
                       "back up to a new one");
    }
    if (!(repair->stale_index || misread) || !probe(repair))
        return false;

    for (size_t i = 0; i < reader->object_count; i++)
        if (restic_object_is_unindexed(&reader->objects[i]))
            add_suspect(reader, &reader->objects[i]);
    if (reader->job->append_only)
        return commit_by_adding(repair, has_missing);

    note_damaged_snapshots(reader);
    repair->lost_snapshots += quarantine(repair, RESTIC_SNAPSHOT_FILE);
    (void)quarantine(repair, RESTIC_INDEX_FILE);
    rebuild(repair);
    if (quarantine(repair, RESTIC_PACK_FILE) > 0)
        rebuild(repair);

    repair->stale_index = false;
    return may_write(repair) && restic_reader_load(reader);
}

/* A rebuild trusts the headers of unindexed packs, so their blobs are read afterwards. */
bool restic_repair_settle(struct restic_repair *repair)
{
    if (!commit(repair))
        return false;

    json_auto_t *suspects = json_copy(json_object_get(repair->reader.job->answer, "suspects"));
    restic_repair_check_named(repair, suspects);
    (void)commit(repair);
    return true;
}
