// SPDX-License-Identifier: ISC
#pragma once

/* Presents a snapshot of a VM, together with its base image, as one qcow2 file that is never
 * stored. The confined ppn-flatten computes the file's bytes from any offset on, with the same
 * result each time. Only the "map" is stored, which has a bit for each 64 KiB of the disk.
 *
 * It needs no hold. While it is open, a temporary snapshot is kept, and so is the content of a
 * deleted disk. If the snapshot is removed anyway, the file's last bytes are never sent. */

#include "lib/base/error.h"
#include "lib/base/id.h"

struct vm_flatten;
struct vm_host;

struct vm_flatten_result {
    uint64_t size_bytes;
    struct ppn_hash hash; /* SHA-256; only after vm_flatten_measure */
};
/* Called once from the loop. It may close the file. CLOSED means that another attempt may work. */
typedef void vm_flatten_fn(void *context, const struct vm_flatten_result *result,
                           const struct ppn_failure *failure);

/* `map` is a path. With `create` the map is created empty, and vm_flatten_measure must fill it. For
 * vm_flatten_serve, `map` is NULL. */
enum ppn_error vm_flatten_open(struct vm_host *host, const struct ppn_request_id *vm,
                               const struct ppn_request_id *snapshot, const char *map, bool create,
                               struct vm_flatten **flat, struct ppn_failure *failure) PPN_CHECK;
/* NULL is allowed. */
void vm_flatten_close(struct vm_flatten *flat);

/* One of these three runs at a time. After an error `done` is not called. */
enum ppn_error vm_flatten_measure(struct vm_flatten *flat, vm_flatten_fn *done, void *context,
                                  struct ppn_failure *failure) PPN_CHECK;
/* `socket` is non-blocking, and the caller still owns it. */
enum ppn_error vm_flatten_send(struct vm_flatten *flat, int socket, uint64_t offset,
                               vm_flatten_fn *done, void *context,
                               struct ppn_failure *failure) PPN_CHECK;
/* Serves the snapshot by NBD, as the guest saw its disk. `socket` blocks, and the caller still owns
 * it. */
enum ppn_error vm_flatten_serve(struct vm_flatten *flat, int socket, vm_flatten_fn *done,
                                void *context, struct ppn_failure *failure) PPN_CHECK;
/* Stops the running operation; `done` is not called. NULL is allowed. */
void vm_flatten_stop(struct vm_flatten *flat);
/* The progress of vm_flatten_measure. The total is 0 while it is unknown. */
void vm_flatten_progress(const struct vm_flatten *flat, uint64_t *done_bytes,
                         uint64_t *total_bytes);

/* Whether a vm_flatten has this snapshot of the disk in `directory` open. */
bool vm_flatten_reads(const char *directory, const struct ppn_request_id *snapshot);
