// SPDX-License-Identifier: ISC
#pragma once

/* Writes a new file in the image store from data that arrives in order in the event loop. The data
 * is copied, and a worker thread hashes and writes it, leaving holes for zeros. A write error is
 * reported by the next call. Call every function from the event loop. */

#include "lib/base/error.h"
#include "lib/base/id.h"
#include "lib/base/slice.h"
#include "lib/os/os_loop.h"
#include "lib/os/os_worker.h"

struct image_writer;

enum { IMAGE_WRITER_QUEUE_BYTES = 1024 * 1024 /* a longer queue counts as congested */ };

struct image_writer_config {
    struct os_worker *worker; /* the worker must have exactly one thread */
    const char *directory;    /* contains the file; the string must outlive the worker */
    int fd;                   /* the writer uses a duplicate */
};

/* Returns NULL if memory or descriptors run out. */
struct image_writer *image_writer_open(const struct image_writer_config *config);
/* Discards the queued data, and cancels all callbacks. `writer` may be NULL. */
void image_writer_close(struct image_writer *writer);

/* Returns NO_SPACE if the nonzero bytes would use the disk's reserve. */
enum ppn_error image_writer_put(struct image_writer *writer, uint64_t offset,
                                struct ppn_slice bytes, struct ppn_failure *failure) PPN_CHECK;
enum ppn_error image_writer_resize(struct image_writer *writer, uint64_t size_bytes,
                                   struct ppn_failure *failure) PPN_CHECK;

/* If this returns true, add no more data until `on_drained` is called, which may close the writer. */
bool image_writer_congested(struct image_writer *writer, os_fn *on_drained, void *context);

/* Calls `done` when everything is written, possibly before it returns. The callback may close the
 * writer. `hash` is the file's SHA-256, and the writer accepts no more data. */
typedef void image_written_fn(void *context, const struct ppn_hash *hash,
                              const struct ppn_failure *failure);
void image_writer_flush(struct image_writer *writer, image_written_fn *done, void *context);

/* Returns NO_SPACE unless `needed` bytes fit without using the reserve (lib/model/disk.h). Any thread
 * may call it. */
enum ppn_error image_check_space(const char *directory, uint64_t needed,
                                 struct ppn_failure *failure) PPN_CHECK;
