// SPDX-License-Identifier: ISC
#pragma once

/* Reads a repository that may be damaged, and never changes it. Unlike restic, it continues after
 * damage and tells exactly which blobs are affected.
 *
 * Damage is a result, and marks the object as suspect. Everything else is an error: it is stored in
 * job->failure, and makes all later calls fail. Check restic_reader_ok before trusting a result. */

#include "services/backup/restic/restic_objects.h"

enum { RESTIC_READER_PACKS = 4 }; /* downloaded packs that stay in memory */

/* A blob in an existing pack. Several entries may have the same id. */
struct restic_entry {
    struct restic_blob blob;
    uint32_t pack; /* the index in `objects` */
    bool damaged;

    /* The survey's result for a tree, since most trees belong to many backups. */
    bool surveyed, dangling;
    uint32_t lost_pieces;
};

struct restic_reader {
    struct restic_job *job;
    struct restic_secret secret;
    uint64_t version;              /* of the repository */
    struct restic_object *objects; /* both are sorted by id */
    struct restic_entry *entries;
    size_t object_count, entry_count;
    bool trusts_index;    /* the packs are not listed, but taken from the index */
    bool incomplete;      /* a damaged file system may hide further objects */
    size_t missing_packs; /* packs that are in the index, but do not exist */
    /* packs that exist but are not in the index, as after an interrupted backup */
    size_t unindexed_packs;

    struct restic_held_pack {
        struct ppn_hash id;
        struct restic_bytes bytes;
    } held[RESTIC_READER_PACKS]; /* the most recently used comes first */
};

static inline bool restic_reader_ok(const struct restic_reader *reader)
{
    return reader->job->failure.code == PPN_OK;
}

/* Fails the job for lack of memory, unless `done` or it has failed already. */
void restic_reader_need(const struct restic_reader *reader, bool done);

/* Gets the key and loads the repository. Close the reader even after a failure. */
bool restic_reader_open(struct restic_reader *reader, struct restic_job *job);
/* The same, but it assumes that a server has the packs that its index names. Listing them would take
 * over a thousand round trips with SFTP. */
bool restic_reader_open_trusting(struct restic_reader *reader, struct restic_job *job);
/* Loads the objects and the index again, and forgets what it knew about them. */
bool restic_reader_load(struct restic_reader *reader);
/* Adds what has been stored since. If a pack or an index has vanished, as in a prune, it is the same
 * as restic_reader_load, and returns false. */
bool restic_reader_update(struct restic_reader *reader);
void restic_reader_close(struct restic_reader *reader);

/* `id` is a JSON string. Both return NULL if the id is not found. A damaged entry counts as not
 * found. */
struct restic_object *restic_reader_object(const struct restic_reader *reader, const json_t *id);
struct restic_entry *restic_reader_entry(const struct restic_reader *reader, const json_t *id);

/* Gets an intact copy of the object from restic's cache, which holds the metadata of remote
 * repositories. */
bool restic_reader_cached(const struct restic_reader *reader, const struct restic_object *object,
                          struct restic_bytes *bytes);
/* Appends a blob to `plain`. Returns false if it is lost. */
bool restic_reader_blob(struct restic_reader *reader, const json_t *id, struct restic_bytes *plain);
/* The first function returns a snapshot or an index, and the second returns a tree, as a new
 * reference. Both return NULL if it is lost. */
json_t *restic_reader_document(struct restic_reader *reader, struct restic_object *object);
json_t *restic_reader_tree(struct restic_reader *reader, const json_t *id);
