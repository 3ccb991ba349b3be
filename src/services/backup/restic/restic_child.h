// SPDX-License-Identifier: ISC
#pragma once

/* Runs restic, 0.14 or later, for a job of ppn-backup. Secrets are passed only in its
 * environment. */

#include "lib/os/os_child.h"
#include "lib/os/os_space.h"
#include "services/backup/restic/restic_order.h"

/* How long a run is expected to take. Neither kind has a time limit. They differ in how long restic
 * may stall, and in how long it may retry a request. */
enum restic_duration {
    RESTIC_QUICK, /* it only reads, and is cheap to repeat */
    RESTIC_LONG
};

struct restic_call {
    const char *const *arguments; /* ended by NULL */
    enum restic_duration duration;
    bool in_tree; /* the current folder is vms/ID */
    int output;   /* if above 0, the descriptor for restic's standard output */
};

/* Runs restic. It removes stale locks and waits for live ones. The errors are those of
 * services/backup/destination/restic.h, NOT_FOUND for a missing repository, and STALE if a backup could not read a file.
 * On success the caller frees `result`, which may be NULL. */
enum ppn_error restic_child_run(struct restic_job *job, const struct restic_call *call,
                                struct os_child_result *result) PPN_CHECK;

/* One operation on a server's files, described for both programs that can perform it. */
struct restic_transfer {
    const char *sftp;          /* commands, with paths relative to the repository */
    const char *const *rclone; /* arguments, for S3 and SMB; ended by NULL */
    int output;                /* if above 0, the descriptor for the standard output */
};

/* Returns OK if the program has run, with any exit code. The caller then frees `result`, and finds
 * the program's error message in job->words. */
enum ppn_error restic_child_transfer(struct restic_job *job, const struct restic_transfer *transfer,
                                     struct os_child_result *result) PPN_CHECK;

/* Call it once before restic runs for a share: rclone takes a password only in its own encoding. */
enum ppn_error restic_child_obscure(struct restic_job *job) PPN_CHECK;

/* The snapshots of PPN, oldest first. The caller frees them. */
enum ppn_error restic_child_list(struct restic_job *job, struct restic_snapshot **snapshots,
                                 size_t *count) PPN_CHECK;

/* Reports the job's progress to ppn-node. */
void restic_progress(uint64_t done_bytes, uint64_t total_bytes);
/* Tells ppn-node whether an NBD read is waiting for the backup. */
void restic_report_waiting(bool waiting);
/* Adds the pieces that restic's error messages name to the answer's "suspects", so that a
 * verification does not have to read everything. */
void restic_add_suspects(const struct restic_job *job, const char *errors);
/* Adds one suspect: the name of a piece, or of a file in the repository. */
void restic_add_suspect(const struct restic_job *job, const char *name);
/* Tells ppn-node of damage at once, since the job may run for hours or be cancelled. */
void restic_report_damage(const struct restic_job *job);
/* Adds a snapshot to "damaged_snapshots" in the answer, so that it does not count as deleted. */
void restic_note_damaged_snapshot(const struct restic_job *job, const char *id);
/* Turns errno into the job's failure, after a system call failed on this machine's own disk. */
enum ppn_error restic_local_failure(struct restic_job *job, const char *what);
/* The bytes that this kind of work may write into the job's work folder. */
uint64_t restic_spare_bytes(const struct restic_job *job, enum ppn_work work);
/* How the disk that a fetch writes uses space. */
struct os_space_use restic_fetch_use(const struct restic_job *job);

/* Gives this job's ssh its private key, without writing that to a disk. Call it once, after root
 * privileges have been dropped. */
bool restic_child_hold_ssh_key(const char *key);
