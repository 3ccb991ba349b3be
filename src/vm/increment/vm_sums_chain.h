// SPDX-License-Identifier: ISC
#pragma once

/* Reads a chain of qcow2 and raw files as the guest sees it. The files are untrusted, and no header
 * is believed about what lies below a file. It does no I/O of its own. Only ppn-sums has it, never
 * the daemon.
 *
 * qemu-img cannot do this work: it gives the data of chosen blocks only by writing them to a file,
 * and it reads zeros where a file is cut off. */

#include "base/error.h"
#include "image/image_format.h"
#include "image/image_reader.h"

enum { VM_CHAIN_LAYERS_MAX = 12 };

struct vm_chain_file {
    struct image_reader reader; /* it may be asked for up to 4 MiB */
    enum image_format format;
    /* As os_sparse_next_data. NULL: the file has no holes. */
    uint64_t (*next_data)(void *context, uint64_t offset);
};

/* Unpacks the zstd frame at the start of `packed` to exactly `size` bytes. */
typedef bool vm_chain_unzstd_fn(struct ppn_slice packed, uint8_t *bytes, size_t size);

struct vm_chain;

/* The top first. unzstd may be NULL. INVALID; NO_MEMORY. The caller frees *chain with free(). */
enum ppn_error vm_chain_open(const struct vm_chain_file *files, uint32_t count,
                             vm_chain_unzstd_fn *unzstd, struct vm_chain **chain,
                             struct ppn_failure *failure) PPN_CHECK;

/* Of the top layer; at most IMAGE_VIRTUAL_MAX. */
uint64_t vm_chain_disk_bytes(const struct vm_chain *chain);

/* The first address from `offset` on where this layer may have data or damage, or with `zeros` also
 * zeros that hide the layers below. UINT64_MAX: none. */
uint64_t vm_chain_next(struct vm_chain *chain, uint32_t layer, uint64_t offset, bool zeros);

/* What the top layer has of a range. */
struct vm_chain_cover {
    bool all;  /* nothing shows through from below */
    bool data; /* not only marks for zeros */
};
struct vm_chain_cover vm_chain_cover(struct vm_chain *chain, uint64_t offset, size_t size);

/* Reads through the layers from `first_layer` down. Beyond the disk are zeros. False: a table is
 * damaged, a file is cut off, or the reader failed. */
bool vm_chain_read(struct vm_chain *chain, uint32_t first_layer, uint64_t offset, uint8_t *bytes,
                   size_t size);
