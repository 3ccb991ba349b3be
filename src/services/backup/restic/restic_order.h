// SPDX-License-Identifier: ISC
#pragma once

/* ppn-backup runs one request ("order") for ppn-node, and blocks until it is done. The order is
 * JSON on its standard input, since it has secrets; the answer is JSON on its standard output, with
 * "error" and "text" after a failure. It opens the folder and the order's files as root, and does
 * everything else as another user.
 *
 * Each order has "verb", "place" (the repository, see restic_repository.h), "node" (this machine's
 * name) and "work" (a folder that only root can enter). A fetch also has the object "space". Its
 * field "work" is the kind of work (lib/model/disk.h), and "all" and "others" are the bytes reserved for
 * all VMs and for the other VMs.
 *
 *   verb       further fields                                answer
 *   prepare    create; probe: but stop before `restic init`  repository: its id, if there is one
 *              drawn: PPN generated the password          found_on_system_disk
 *              known: the pool has this destination
 *   deposit    pool, digest, boxes: for the escrow
 *   boxes      it needs no valid password                    boxes: all that the escrow has
 *   list                                                     snapshots, with id and tags
 *   uploads                                                  as list; uploads (restic_uploads.h)
 *   describe   snapshot                                      manifest
 *   run        arguments
 *   sums       parent; output: a checksum file
 *   store      parent, next, manifest, sweep, batch_pieces;  snapshot, stored_bytes
 *              pack: a file, if it has changed;              (neither after a slice that is not
 *              stream: false if the disk has not changed     the last)
 *              join_pieces: the smallest parent to join
 *              append_only: do not try to sweep              append_only: a deletion was refused
 *   fetch      snapshot; disk, uefi-vars.fd, tpm.state:      manifest; true for each firmware file
 *              files to make                                 that it has
 *              It resumes an unfinished disk.
 *              overlay: the disk stays empty                 verified_bytes
 *   check      snapshot; skip_pieces: verified already       manifest, verified_bytes
 *   dump       snapshot; written to the stream
 *   serve      snapshot; the stream gets its disk by NBD     manifest
 *              boots: the VM's id, in a restore test
 *   forward    it joins a stream of `serve` to the reader    CLOSED, when either ends
 *   unpack     as fetch, but from a stream that `dump`       as fetch
 *              writes; it does not open the repository
 *   verify     see restic_verify.c
 *   protection see restic_bucket.h, which also adds to `prepare`
 *
 * With "accept_damage", fetch, dump and unpack skip what is lost, and the answer describes it in
 * "damage" (restic_gaps.h). The keys of an answer's "suspects" name the pieces, or the files of the
 * repository, in which the job has found damage.
 *
 * An answer may also have "disk", which identifies a folder's file system, and "damaged_snapshots".
 *
 * "parent" and "next" are snapshots (restic_snapshot.h). STALE means that the parent cannot be
 * used, and CLOSED that the stream broke.
 *
 * WORK/KEY belongs to restic's user, and is only a cache. It contains restic's own cache, the keys
 * for ssh, a certificate, and vms/ID with the trees of restic_pieces.h. */

#include "lib/model/vm_firmware_state.h"
#include "services/backup/restic/restic_error.h"
#include "services/backup/restic/restic_snapshot.h"

#define RESTIC_DOWNLOADS "pieces" /* in WORK/KEY; it has a folder for each process */

enum {
    RESTIC_PROGRESS_FD = 3,     /* a file with two uint64_t: bytes done and total bytes */
    RESTIC_IDLE_OFFSET = 16,    /* a byte in that file: 1 while no NBD read waits for the backup */
    RESTIC_DAMAGE_OFFSET = 32,  /* at this offset: the job's "suspects", once it has found damage */
    RESTIC_SUSPECTS_MAX = 256,  /* if there are this many, some may be unnamed */
    RESTIC_QUOTED_ID = 8,       /* the digits of an id in restic's warnings */
    RESTIC_STREAM_FD = 4,       /* a blocking socket, for the verbs that have a stream */
    RESTIC_READER_FD = 5,       /* another blocking socket, for `forward` */
    RESTIC_BATCH_PIECES = 1024, /* the most pieces that are staged for one run of restic */
    RESTIC_CACHE_MAX_MIB = 1024,
    /* the unused cache of a VM or a repository is deleted after this time */
    RESTIC_UNUSED_DAYS = 40
};

enum restic_file {
    RESTIC_PACK = 0,
    RESTIC_OUTPUT = 1,
    RESTIC_DISK = 2,
    RESTIC_FIRMWARE = 3, /* the first firmware state file */
    RESTIC_FILES = RESTIC_FIRMWARE + VM_FIRMWARE_STATES
};

struct restic_job {
    const json_t *order;
    json_t *answer;
    struct restic_repository repo;
    const char *node;
    bool accept_damage;
    bool probed, append_only; /* see restic_objects_probe */
    int work;                 /* WORK/KEY; the current folder, except while a tree is stored */
    int folder;               /* the repository's folder; -1 if it is on a server */
    int files[RESTIC_FILES];  /* -1 for a file that the order does not name */
    struct ppn_failure failure;
    char words[RESTIC_WORDS_MAX + 1]; /* restic's last error message */
    struct ppn_failure transfer;      /* what the last transfer's messages mean, if it has failed */
};

/* Each of these functions returns the code of job->failure. */

/* Call it as root. It opens everything, and then drops root privileges. With `alone`, it waits
 * until no other job uses the work folder. */
enum ppn_error restic_job_enter(struct restic_job *job, bool alone) PPN_CHECK;
enum ppn_error restic_job_deposit(struct restic_job *job) PPN_CHECK;
enum ppn_error restic_job_boxes(struct restic_job *job) PPN_CHECK;
enum ppn_error restic_job_checksums(struct restic_job *job) PPN_CHECK;
enum ppn_error restic_job_store(struct restic_job *job) PPN_CHECK;
enum ppn_error restic_job_describe(struct restic_job *job) PPN_CHECK;
enum ppn_error restic_job_fetch(struct restic_job *job) PPN_CHECK;
enum ppn_error restic_job_verify(struct restic_job *job) PPN_CHECK;
enum ppn_error restic_job_dump(struct restic_job *job) PPN_CHECK;
enum ppn_error restic_job_serve(struct restic_job *job) PPN_CHECK;
enum ppn_error restic_job_forward(struct restic_job *job) PPN_CHECK;
enum ppn_error restic_job_unpack(struct restic_job *job) PPN_CHECK;

/* These two set job->failure, to CORRUPT and to CLOSED. */
enum ppn_error restic_job_damaged(struct restic_job *job, const char *why);
enum ppn_error restic_job_cut_off(struct restic_job *job);

/* Deletes the downloads of this process, and of processes that have ended. */
void restic_remove_downloads(void);
/* Returns to WORK/KEY and deletes its folder "scratch". The next job deletes any leftovers. */
void restic_job_tidy(const struct restic_job *job);

static inline bool restic_job_flag(const struct restic_job *job, const char *key)
{
    return json_is_true(json_object_get(job->order, key));
}

/* Returns "" if the order has no such text. */
static inline const char *restic_job_text(const struct restic_job *job, const char *key)
{
    const char *text = json_string_value(json_object_get(job->order, key));
    return text != NULL ? text : "";
}
