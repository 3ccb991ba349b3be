// SPDX-License-Identifier: ISC
#pragma once

/* Writes the extents of a stream into a new qcow2 file, from front to back. The file has the format
 * of a VM's own disk: clusters of 128 KiB with subclusters of 4 KiB. It names no backing file, and
 * what no extent covers stays unallocated, so that `qemu-img commit` can apply it.
 *
 * qemu-img cannot do this, because it needs a source that it can read at any offset.
 * The functions block, and return 0 or an errno. */

#include "lib/os/os_sparse.h"
#include "vm/stream/vm_stream.h"

enum { VM_STREAM_CLUSTER = 128 * 1024 };

/* The progress of an unfinished file. Zeros mean that it is empty. */
struct vm_stream_progress {
    uint64_t disk_bytes;
    uint64_t position; /* the end of the last extent */
    uint64_t clusters; /* the clusters in use in the file */
};

struct vm_stream_file {
    struct os_sparse out; /* the caller sets its `use` after vm_stream_file_open */
    struct vm_stream_progress progress;
    uint64_t loaded; /* the index of `l2` in `l1` plus 1, or 0 if no table is loaded */
    uint8_t l1[VM_STREAM_CLUSTER], l2[VM_STREAM_CLUSTER];
};

/* `progress` has only `disk_bytes` for an empty file, or is what vm_stream_file_suspend left. */
int vm_stream_file_open(struct vm_stream_file *file, int fd,
                        const struct vm_stream_progress *progress) PPN_CHECK;
/* Call it before `open`, after a crash. It removes what was added since `suspend` returned
 * `progress`. All earlier extents must be below progress->position, which is a multiple of the
 * cluster size, and all later ones above it. */
int vm_stream_file_rewind(int fd, const struct vm_stream_progress *progress) PPN_CHECK;
/* Finds out whether data was added to the cluster at `offset`. */
int vm_stream_file_has(struct vm_stream_file *file, uint64_t offset, bool *has) PPN_CHECK;
/* Adds an extent of data or zeros, aligned as in a stream. Extents may come in any order, but must
 * not overlap. */
int vm_stream_file_add(struct vm_stream_file *file, const struct vm_extent *extent) PPN_CHECK;
/* Writes the tables, so that another process can continue from `progress`. */
int vm_stream_file_suspend(struct vm_stream_file *file) PPN_CHECK;
/* Makes it a valid qcow2 file. */
int vm_stream_file_complete(struct vm_stream_file *file) PPN_CHECK;
/* The same, and syncs it. */
int vm_stream_file_finish(struct vm_stream_file *file) PPN_CHECK;
