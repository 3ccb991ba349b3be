// SPDX-License-Identifier: ISC
#pragma once

/* The files of a replica, and all blocking operations on them. Each vm_replica_work_* function is a
 * vm_work (vm_script.h) whose `data` is a struct vm_replica_job. */

#include "vm/replica/vm_replica_job.h"

struct vm_replica_path {
    char text[VM_PATH_MAX + 1];
};

/* Joins the two names. The directory is known to be short enough for every file name. */
void vm_replica_file(const char *directory, const char *name, char path[static VM_PATH_MAX + 1]);
struct vm_replica_path vm_replica_path_in(const char *directory, const char *name);
bool vm_replica_same_file(const char *a, const char *b);
/* Deletes in.qcow2 and the files that describe it. */
void vm_replica_remove_increment(const char *directory);

/* Inspects the files, and fills the job's fields from `stamp` to `space`. It never fails. */
enum ppn_error vm_replica_work_read_stamp(struct vm_work *work);
/* Writes state.json. If its journal is only in the redo log, next.* are made durable first. */
enum ppn_error vm_replica_work_save(struct vm_work *work);
/* Stores the journal in the redo log, or else runs vm_replica_work_save. It updates `redo`. */
enum ppn_error vm_replica_work_append(struct vm_work *work);
/* At the start of the daemon: updates `facts` and `redo` from the redo log. */
enum ppn_error vm_replica_work_recover(struct vm_work *work);

/* Renames in.* to next.*, checks them as far as it can without a child process, and fills
 * `disk_bytes`, `journal_bytes`, `record` and `pack_hash`. */
enum ppn_error vm_replica_work_receive(struct vm_work *work);
/* Syncs next.*, and then runs vm_replica_work_read_stamp. */
enum ppn_error vm_replica_work_sync(struct vm_work *work);
/* Replays the part of the journal that follows the commit, and then runs vm_replica_work_read_stamp. */
enum ppn_error vm_replica_work_finish(struct vm_work *work);
/* The same for a journal in the redo log, which it also closes. */
enum ppn_error vm_replica_work_finish_record(struct vm_work *work);
/* Deletes next.* unless they are the journal, and in.* if the job has them. */
enum ppn_error vm_replica_work_tidy(struct vm_work *work);

/* Fills `record` and `pack_hash` from the journal's pack, or else from the replica's. */
enum ppn_error vm_replica_work_read_pack(struct vm_work *work);
enum ppn_error vm_replica_work_read_header(struct vm_work *work);
/* Rebuilds the table of checksums from next.sums, and then runs vm_replica_work_read_stamp. */
enum ppn_error vm_replica_work_new_table(struct vm_work *work);

/* Merges next.sums into the table of checksums. */
enum ppn_error vm_replica_work_extend_table(struct vm_work *work);

/* Renames the slice of a snapshot to next.qcow2, and checks it as an increment. */
enum ppn_error vm_replica_work_receive_slice(struct vm_work *work);

/* Links the disk and unpacks the pack into the arrival, and then runs vm_replica_work_read_stamp. */
enum ppn_error vm_replica_work_share(struct vm_work *work);
