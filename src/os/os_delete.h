// SPDX-License-Identifier: ISC
#pragma once

/* Deletes and shortens large files without stalling the machine. A plain unlink frees all blocks in
 * one transaction of the file system. That takes seconds, and every fsync waits for it, also those
 * of guests. Here the blocks are freed a few at a time.
 *
 * A file that has another name, or that some process has open, keeps its content. */

#include <stdint.h>

#include "base/error.h"

enum {
    OS_DELETE_STEP_BYTES = 32 * 1024 * 1024, /* freed at one time */
    OS_DELETE_WAITING_MAX = 256              /* files in the background; more are freed at once */
};

/* Deletes a file, or a folder with all in it (as os_directory_remove). A missing one is no error.
 * It only removes names, so it is quick and any thread may call it. The space comes back later, by
 * a thread in the background, or when the process ends. */
enum ppn_error os_delete(const char *path, struct ppn_failure *failure) PPN_CHECK;

/* The space that deleted files still take, in bytes. */
uint64_t os_delete_pending_bytes(void);

/* Shortens an open file step by step. It blocks for long: call it in a thread of its own. Returns 0
 * or an errno. */
int os_truncate_gently(int fd, uint64_t size_bytes) PPN_CHECK;
