// SPDX-License-Identifier: ISC
#pragma once

/* Records how far a restore has written its qcow2 file, so that another process can resume it.
 *
 * The checkpoint is stored in the unused half of the file's header cluster, and is written only after
 * the data that it covers is durable. Any earlier checkpoint stays true, so it needs no sync itself.
 * A checkpoint that is damaged, or belongs to another backup, is ignored.
 *
 * The functions block, and return 0 or an errno. */

#include "vm/stream/vm_stream_file.h"

struct restic_checkpoint {
    uint32_t next;  /* all pieces with lower numbers are done */
    uint32_t taken; /* how many of those pieces the file contains */
};

/* Opens the file at its checkpoint. Without one it empties the file, and zeroes `checkpoint`. */
int restic_checkpoint_resume(struct vm_stream_file *file, int fd, const char *backup,
                             uint64_t disk_bytes, struct restic_checkpoint *checkpoint) PPN_CHECK;
int restic_checkpoint_save(struct vm_stream_file *file, const char *backup,
                           const struct restic_checkpoint *checkpoint) PPN_CHECK;
