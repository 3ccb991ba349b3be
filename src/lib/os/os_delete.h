// SPDX-License-Identifier: ISC
#pragma once

/* Deletes and shortens large files without stalling the machine. A plain unlink frees all blocks in
 * one transaction of the file system. That takes seconds, and every fsync waits for it, also those
 * of guests. Here the blocks are freed a few at a time.
 *
 * A file that has another hard link, or that some process has open, keeps its content. */

#include <stdint.h>

#include "lib/base/error.h"
#include "lib/os/os_file.h"

enum {
    OS_DELETE_SMALL_BYTES = 1024 * 1024,     /* up to this size a file is freed at once */
    OS_DELETE_STEP_BYTES = 32 * 1024 * 1024, /* the amount that is freed in one step */
    /* limit on files waiting to be freed; more are freed at once */
    OS_DELETE_WAITING_MAX = 256
};

/* Like unlinkat(2) for a file, but it only removes the name, so it is quick and any thread may call
 * it. The space is freed later by a background thread, or when the process exits. os_delete,
 * os_file_remove and os_directory_remove (os_file.h) all delete in this way. */
int os_unlink_gently(int directory, const char *name);

/* Like close(2), for a file that may have been deleted while it was open. */
void os_close_gently(int fd);

/* The space that deleted files still occupy, in bytes. */
uint64_t os_delete_pending_bytes(void);

/* Like ftruncate(2), but shortens the file step by step. It blocks for a long time, so call it in a
 * dedicated thread. Returns 0 or an errno. */
int os_truncate_gently(int fd, uint64_t size_bytes) PPN_CHECK;
