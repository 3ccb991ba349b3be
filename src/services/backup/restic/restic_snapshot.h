// SPDX-License-Identifier: ISC
#pragma once

/* A restic snapshot of PPN, as its tags describe it (docs/internals/backups.md). No I/O. */

#include "services/backup/restic/restic_repository.h"

enum {
    RESTIC_FORMAT_PLAIN = 1,
    RESTIC_FORMAT_ENCRYPTED = 2,
    RESTIC_FORMAT_PLAIN_DISKS = 3, /* these two formats have data disks */
    RESTIC_FORMAT_ENCRYPTED_DISKS = 4,
    RESTIC_FORMAT_PLAIN_WINDOWS = 5, /* these two formats have optional Windows devices */
    RESTIC_FORMAT_ENCRYPTED_WINDOWS = 6,
    RESTIC_FORMAT_PLAIN_NETWORK = 7, /* these two formats have network restrictions */
    RESTIC_FORMAT_ENCRYPTED_NETWORK = 8,
    RESTIC_FORMAT = RESTIC_FORMAT_ENCRYPTED_NETWORK, /* the newest that this release reads */
    RESTIC_SHORT_ID = 16,                            /* the digits of an id that reports keep */
    RESTIC_SNAPSHOTS_MAX = 32768
};

static inline bool restic_format_encrypted(uint32_t format)
{
    return format == RESTIC_FORMAT_ENCRYPTED || format == RESTIC_FORMAT_ENCRYPTED_DISKS ||
           format == RESTIC_FORMAT_ENCRYPTED_WINDOWS || format == RESTIC_FORMAT_ENCRYPTED_NETWORK;
}

/* The VM whose place a restore gave to another VM (services/backup/create/timeline.h). */
struct restic_origin {
    struct ppn_request_id vm; /* zero if there is none */
    int64_t until_ms;         /* its later backups are not inherited */
};

struct restic_snapshot {
    char id[RESTIC_ID_TEXT];
    struct ppn_hash pool; /* node_pool.network of the pool that made it */
    struct ppn_request_id vm;
    struct restic_origin origin;
    char name[PPN_NAME_MAX + 1]; /* the VM's name at that time */
    int64_t unix_ms;             /* when the data was captured */
    struct ppn_request_id point; /* the increment point that it holds */
    struct ppn_hash checksums;   /* the digest of its pieces (restic_pieces.h) */
    uint64_t data_bytes;         /* the size of those pieces */
    uint64_t sequence; /* counts the VM's backups, and orders them even if a clock was wrong */
    /* Above 0 only in a *partial* snapshot, from which a first backup can continue. Such a snapshot
     * is incomplete. It has the disk as it was at `point` up to this offset, and nothing beyond. */
    uint64_t filled_bytes;
    uint32_t format;
    bool complete; /* if false, it is running or interrupted, so never offer or count it */
};

/* Reads an entry of `restic snapshots --json`, using only "id" and "tags". Returns false if PPN did
 * not create the snapshot. */
bool restic_snapshot_read(const json_t *entry, struct restic_snapshot *snapshot);
/* Whether an incomplete snapshot is so old that no backup is going to continue from it. */
bool restic_snapshot_is_abandoned(const struct restic_snapshot *snapshot, int64_t now_ms);
/* A snapshot's tags, separated by commas, as `restic backup --tag` accepts them. */
enum { RESTIC_TAGS_TEXT = 512 };
void restic_snapshot_tags(const struct restic_snapshot *snapshot,
                          char tags[static RESTIC_TAGS_TEXT]);
/* Writes the form that restic_snapshot_read reads. Returns NULL if memory runs out. */
json_t *restic_snapshot_json(const struct restic_snapshot *snapshot);
