// SPDX-License-Identifier: ISC
#pragma once

/* The steps and helpers that all scripts of a replica share. Private to this folder. */

#include "vm/replica/vm_replica_private.h"

void vm_replica_log_step(const struct vm_replica *replica, const char *step);
void vm_replica_log_step_of(const struct ppn_request_id *vm, const char *step);
bool vm_replica_is_promoted(const struct vm_replica *replica);
bool vm_replica_is_lent(const struct vm_replica *replica);
/* Fails the script if the replica is NEWER, promoted or lent. */
bool vm_replica_may_change(struct vm_script *script);

/* Fills the inputs of a job, which the caller has zeroed. */
void vm_replica_fill_job(const struct vm_replica *replica, struct vm_replica_job *job);
/* Runs `run` on the worker thread. vm_replica_found then has its results, until the next job. */
void vm_replica_work(struct vm_script *script, enum ppn_error (*run)(struct vm_work *work));
const struct vm_replica_job *vm_replica_found(const struct vm_script *script);
/* Call it after changing the files. It makes the stamp from the last job the expected stamp. */
void vm_replica_restamp(struct vm_script *script);

/* A backing chain: files of the replica, the top first, and the base image below them. */
struct vm_replica_chain {
    struct vm_img_layer layers[3];
    uint32_t count;
    char paths[2][VM_PATH_MAX + 1];
    struct vm_image base;
};
/* `lower` may be NULL, and the hash may be zero. If the image is missing, this fails the script and
 * returns false. */
bool vm_replica_chain(struct vm_script *script, const char *top, const char *lower,
                      const struct ppn_hash *image, struct vm_replica_chain *chain);
/* Runs ppn-sums. `table` and `list` name files in the folder or are NULL. It fills `hashed`. */
void vm_replica_run_checksums(struct vm_script *script, const struct vm_replica_chain *chain,
                              const char *table, const char *list,
                              struct vm_checksums_config config);
/* Runs qemu-img on one file of the folder. */
void vm_replica_img(struct vm_script *script, const char *name, const char *const *arguments);
/* Runs `qemu-img check` on the top layer. */
void vm_replica_check_tables(struct vm_script *script, const struct vm_replica_chain *chain);
/* Opens all layers as a start does, which is stricter than `qemu-img check`. */
void vm_replica_try_open(struct vm_script *script, const struct vm_replica_chain *chain);

struct vm_replica_tag {
    char text[VM_SNAPSHOT_TAG];
};
struct vm_replica_tag vm_replica_tag(const struct ppn_request_id *id, bool temporary);
/* The tag under which the disk keeps its current state while a snapshot is being built. */
struct vm_replica_tag vm_replica_present_tag(const struct vm_replica *replica);
/* Runs `qemu-img snapshot` on the disk. */
void vm_replica_img_snapshot(struct vm_script *script, const char *option, const char *tag);

void vm_replica_set_damage(struct vm_replica *replica, const char *text);

void vm_replica_step_check_stamp(struct vm_script *script);
void vm_replica_step_save(struct vm_script *script);
/* Waits until no ppn-stream that was killed can write to the disk any more. */
void vm_replica_step_await_stream(struct vm_script *script);
/* Replays the journal, if there is one. */
void vm_replica_step_finish(struct vm_script *script);
/* Stores and applies a new `commit` journal through the redo log. If the log cannot take it, the
 * journal is stored in state.json, and left for vm_replica_step_finish. */
void vm_replica_step_finish_small(struct vm_script *script);
void vm_replica_step_tidy(struct vm_script *script);
/* Commits next.qcow2 into the active state of the disk. */
void vm_replica_step_commit(struct vm_script *script);
/* Leaves `qemu-img info` of the disk in the script's result. */
void vm_replica_step_info(struct vm_script *script);
/* Reverts the disk to the snapshot with vm_replica_present_tag. */
void vm_replica_step_revert(struct vm_script *script);
/* The `undo` of every script. */
extern vm_script_step *const vm_replica_undo[];
