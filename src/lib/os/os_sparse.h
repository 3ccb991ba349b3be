// SPDX-License-Identifier: ISC
#pragma once

/* Reads and writes large files with holes. These calls block: use them in a thread of their own.
 * Those that return an int return 0 or an errno. */

#include <stddef.h>
#include <stdint.h>

#include "lib/base/error.h"
#include "lib/base/slice.h"
#include "lib/os/os_space.h"

enum {
    OS_SPARSE_BLOCK = 4096,                  /* zeros of this size become a hole */
    OS_SPARSE_FLUSH_BYTES = 4 * 1024 * 1024, /* at most twice this much is unflushed */
};

/* Returns the first offset, at or after `offset`, that may have data, or UINT64_MAX if only a hole
 * follows. */
uint64_t os_sparse_next_data(int fd, uint64_t offset);
/* Bytes beyond the end of the file read as zeros. */
int os_sparse_read(int fd, uint64_t offset, uint8_t *bytes, size_t size) PPN_CHECK;

/* A file that is flushed while it is written. Gigabytes of dirty pages would make a guest's next
 * fsync wait for all of them. */
struct os_sparse {
    int fd;
    uint64_t unflushed_bytes;
    struct os_space_use use;
};

/* Skips blocks of zeros, so the file must read as zeros there. Set the size at the end. Returns
 * ENOSPC when the space that is allowed for `use` has run out (lib/model/disk.h). */
int os_sparse_write(struct os_sparse *file, uint64_t offset, struct ppn_slice bytes) PPN_CHECK;
/* Makes a range read as zeros. */
int os_sparse_clear(struct os_sparse *file, uint64_t offset, uint64_t size) PPN_CHECK;
/* Sets the size, and makes the content durable. */
int os_sparse_finish(struct os_sparse *file, uint64_t size_bytes) PPN_CHECK;
