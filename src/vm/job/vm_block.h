// SPDX-License-Identifier: ISC
#pragma once

/* Operations of a script (vm_script.h) on the disks of a running QEMU. Each takes ownership of the
 * JSON that it is given. After an operation with "try" in its name, the script continues even if
 * QEMU refuses. */

#include "vm/job/vm_script.h"

struct ppn_io_limits;

/* ---- the guest's disk, whether it is encrypted or not (script->encrypted) ---- */

/* Flushes everything that the guest has written into the layers. For an encrypted guest QEMU must
 * write the tables of the inner qcow2. The guest waits for that, so sync the top layer first. */
void vm_block_flush_disk(struct vm_script *script);
/* This can also shrink a disk. The container of an encrypted disk must be large enough
 * (vm_luks_live.h). */
void vm_block_resize_disk(struct vm_script *script, uint64_t bytes);

/* Internal snapshots. After a crash in one of the first two functions, the other two clean up. */
void vm_block_create_snapshot(struct vm_script *script, const char *name);
void vm_block_delete_snapshot(struct vm_script *script, const char *name);
/* As vm_block_query_nodes. The node "disk" has the snapshots. */
void vm_block_query_snapshots(struct vm_script *script);
void vm_block_resume_after_snapshot(struct vm_script *script);

/* ---- CD drives; an ISO is passed in an fd set ---- */

#define VM_BLOCK_FD_SET "/dev/fdset/"
/* The caller still owns the descriptor. */
void vm_block_add_fd(struct vm_script *script, uint32_t set, int fd);
void vm_block_remove_fd(struct vm_script *script, uint32_t set);
void vm_block_insert(struct vm_script *script, uint32_t drive, uint32_t set);
void vm_block_eject(struct vm_script *script, uint32_t drive);

/* ---- block nodes ---- */

void vm_block_query_nodes(struct vm_script *script);
void vm_block_query_devices(struct vm_script *script);
/* Only this query shows which node is below which. */
void vm_block_query_stats(struct vm_script *script);
void vm_block_add(struct vm_script *script, json_t *options);
/* Adds a node that stores nothing, and only carries bitmaps. */
void vm_block_add_null(struct vm_script *script, const char *node, uint64_t bytes);
void vm_block_reopen(struct vm_script *script, json_t *options);
void vm_block_delete(struct vm_script *script, const char *node);
void vm_block_try_delete(struct vm_script *script, const char *node);
void vm_block_resize(struct vm_script *script, const char *node, uint64_t bytes);
/* Puts the node `overlay` on top of `node`. */
void vm_block_overlay(struct vm_script *script, const char *node, const char *overlay);
/* Returns the QOM path of the device on this node, from vm_block_query_devices; or NULL. */
const char *vm_block_device_on(const json_t *devices, const char *node);
/* Whether the guest reaches the top layer through an adapter: the LUKS node, or else the node that
 * its disks share. QEMU can neither mirror nor commit a layer that has such a parent. */
bool vm_block_has_adapter(const struct vm_script *script);
const char *vm_block_adapter(const struct vm_script *script);
void vm_block_put_adapter_on(struct vm_script *script, const char *node);
/* Sets the limits that the device with this QOM path shares with the guest's other disks. */
void vm_block_throttle(struct vm_script *script, const char *device,
                       const struct ppn_io_limits *limits);
/* Connects the device with this QOM path to another node. */
void vm_block_plug(struct vm_script *script, const char *device, const char *node);
/* Runs a command of qemu-io, whose errors QEMU does not report. */
void vm_block_io(struct vm_script *script, const char *node, const char *command);
void vm_block_try_add_throttle_group(struct vm_script *script, const char *id);
void vm_block_try_stop_server(struct vm_script *script);

/* ---- dirty bitmaps ---- */

/* With a granularity of 0, QEMU chooses one. */
void vm_block_add_bitmap(struct vm_script *script, const char *node, const char *name,
                         uint32_t granularity);
void vm_block_try_add_bitmap(struct vm_script *script, const char *node, const char *name);
void vm_block_remove_bitmap(struct vm_script *script, const char *node, const char *name);
void vm_block_merge_bitmap(struct vm_script *script, const char *node, const char *name,
                           const char *from_node, const char *from_name);

/* ---- transactions; `actions` is a JSON array ---- */

/* Describes a copy from `bitmap` on `node` to the bitmap `copy` on `target`. */
struct vm_block_copy {
    const char *node, *bitmap, *target, *copy;
    uint32_t granularity;
};
void vm_block_add_action(json_t *actions, const char *type, json_t *data);
void vm_block_add_merge(json_t *actions, const struct vm_block_copy *copy);
/* The copy is a new bitmap that does not record. */
void vm_block_add_copy(json_t *actions, const struct vm_block_copy *copy);
void vm_block_transaction(struct vm_script *script, json_t *actions);

/* ---- jobs; vm_script_job waits for them ---- */

/* The fields are those of QMP's blockdev-backup. */
struct vm_block_backup {
    const char *job, *device, *target, *sync;
    const char *bitmap, *bitmap_mode; /* or NULL */
    const char *filter;               /* the name of the job's filter node, or NULL */
    int workers;
    bool below_device; /* the job's filter may be right below a disk device (vm_qmp_job.c) */
    /* If set, a persistent bitmap of this name begins on the device at the same moment. */
    const char *next_bitmap;
    uint32_t granularity;
    /* With `next_bitmap` only: at that moment `copied_bitmap` is copied to the target, as `copy`. */
    const char *copied_bitmap, *copy;
    json_t *actions; /* with `next_bitmap` only: more actions for that moment, or NULL */
};
void vm_block_backup(struct vm_script *script, const struct vm_block_backup *backup);
/* Commits the nodes from `top` down into `base`. If `top` is NULL, the commit starts at the device
 * itself. */
void vm_block_commit(struct vm_script *script, const char *job, const char *device, const char *top,
                     const char *base);
void vm_block_complete(struct vm_script *script, const char *job);
/* These two end a job at once. The first is for block jobs, and the second for any job. */
void vm_block_try_abort(struct vm_script *script, const char *job);
void vm_block_try_cancel(struct vm_script *script, const char *job);
