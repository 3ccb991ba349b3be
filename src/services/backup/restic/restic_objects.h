// SPDX-License-Identifier: ISC
#pragma once

/* Direct access to the files ("objects") of a repository, which restic has no commands for: in a
 * folder, through sftp, or through rclone for S3 and SMB. Nothing here deletes an object.
 *
 * The functions block, use RESTIC_DOWNLOADS, and return the code of job->failure. */

#include "services/backup/restic/restic_format.h"
#include "services/backup/restic/restic_order.h"

/* The folder in the repository for damaged objects. restic ignores it. */
#define RESTIC_QUARANTINE "damaged"

/* The types are in the reverse of the order in which a backup writes them. A listing in this order
 * therefore contains everything that its snapshots need, even during another machine's backup. */
enum restic_object_type { RESTIC_SNAPSHOT_FILE, RESTIC_INDEX_FILE, RESTIC_PACK_FILE };

enum { RESTIC_OBJECT_PATH = 96, RESTIC_OBJECTS_MAX = 4 * 1024 * 1024 };

struct restic_object {
    struct ppn_hash id;
    enum restic_object_type type;
    uint64_t size;

    /* What the reader and the repair have found out. */
    bool indexed; /* a pack that an index names, or an index that has been loaded */
    bool suspect, checked, damaged;
};

static inline bool restic_object_is_unindexed(const struct restic_object *object)
{
    return object->type == RESTIC_PACK_FILE && !object->indexed;
}

void restic_object_path(const struct restic_object *object, char path[static RESTIC_OBJECT_PATH]);
/* Reads the id at the end of a line of a listing, and the size from the column `size_word`. */
bool restic_object_parse(struct ppn_slice line, unsigned size_word, struct restic_object *object);

/* Appends a struct restic_object to `objects` for each object of the types up to `last`. The list is
 * `incomplete` if damage to a folder's file system hides some of them. */
enum ppn_error restic_objects_list(struct restic_job *job, enum restic_object_type last,
                                   struct restic_bytes *objects, bool *incomplete) PPN_CHECK;
/* In a folder only: looks up an object by its type and id, and sets its size. Returns false if it is
 * missing, if the job has failed, or if damage hides it, which also sets `unreadable`. */
bool restic_object_find(struct restic_job *job, struct restic_object *object, bool *unreadable);
/* Replaces `bytes` with the object, read from the medium. Unreadable sectors become zeros, which
 * no checksum accepts. Any other failure, such as a lost connection, is an error. */
enum ppn_error restic_object_read(struct restic_job *job, const struct restic_object *object,
                                  struct restic_bytes *bytes) PPN_CHECK;
/* Does the same for one blob of a pack. It works only in a folder. */
enum ppn_error restic_object_read_blob(struct restic_job *job, const struct restic_object *pack,
                                       const struct restic_blob *blob,
                                       struct restic_bytes *bytes) PPN_CHECK;
/* Sets job->append_only if an S3 key may not delete a file of PPN's own. Objects are then copied
 * instead of moved, so they can still be added and replaced, but not quarantined. */
enum ppn_error restic_objects_probe(struct restic_job *job) PPN_CHECK;
/* Stores a new object atomically, and reads it back. With `replaces`, it replaces a damaged
 * object of that name, which is quarantined. */
enum ppn_error restic_object_write(struct restic_job *job, enum restic_object_type type,
                                   struct ppn_slice bytes, bool replaces) PPN_CHECK;
enum ppn_error restic_object_quarantine(struct restic_job *job,
                                        const struct restic_object *object) PPN_CHECK;
