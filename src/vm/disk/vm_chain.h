// SPDX-License-Identifier: ISC
#pragma once

/* Reads a chain of qcow2 and raw files as the guest sees it. The files are untrusted, so the
 * backing file that a header names is ignored. The caller does the I/O. This is linked only into
 * confined programs, never into the daemon.
 *
 * qemu-img cannot do this work: it can return selected blocks only by writing them to a file, and
 * it reads zeros where a file is truncated. */

#include "lib/base/error.h"
#include "lib/image/image_format.h"
#include "lib/image/image_reader.h"

enum { VM_CHAIN_LAYERS_MAX = 12 };

struct vm_chain_file {
    struct image_reader reader; /* a read may ask for up to 4 MiB */
    enum image_format format;
    /* Works like os_sparse_next_data. It may be NULL if the file has no holes. */
    uint64_t (*next_data)(void *context, uint64_t offset);
};

struct vm_chain;

/* `files` has the top layer first. Release *chain with free(). */
enum ppn_error vm_chain_open(const struct vm_chain_file *files, uint32_t count,
                             struct vm_chain **chain, struct ppn_failure *failure) PPN_CHECK;

/* Like vm_chain_open, for consecutive descriptors starting at `first_fd`. `formats` contains values
 * of enum image_format. */
enum ppn_error vm_chain_open_fds(int first_fd, const uint32_t *formats, uint32_t count,
                                 struct vm_chain **chain, struct ppn_failure *failure) PPN_CHECK;

/* Makes these descriptors read the medium instead of the page cache, if their file system supports
 * that. */
void vm_chain_bypass_cache(int first_fd, uint32_t count);
/* A pass that bypasses the cache calls this before each 64 KiB block. It also reads the next blocks
 * if they are adjacent in the file. Otherwise each block would cost a seek on a busy hard disk. */
void vm_chain_read_ahead(struct vm_chain *chain, uint64_t offset);

/* Makes the top layer, which must be qcow2, show the internal snapshot with this name, at the size
 * that the disk had then. Returns false if there is no such snapshot or its entry is damaged. */
bool vm_chain_use_snapshot(struct vm_chain *chain, const char *name);

/* Returns the virtual size of the top layer, which is at most IMAGE_VIRTUAL_MAX. */
uint64_t vm_chain_disk_bytes(const struct vm_chain *chain);

/* Returns the first offset, at or after `offset`, where this layer may have data or damage, or
 * UINT64_MAX. With `zeros`, it also stops at zero clusters, which hide the layers below. */
uint64_t vm_chain_next(struct vm_chain *chain, uint32_t layer, uint64_t offset, bool zeros);

/* How the top layer covers a range of the disk. */
struct vm_chain_cover {
    bool all;  /* no part of the range comes from a lower layer */
    bool data; /* the range has data, not only zero clusters */
};
struct vm_chain_cover vm_chain_cover(struct vm_chain *chain, uint64_t offset, size_t size);

/* Returns the range's offset in the top layer's file, or 0 unless it is stored there contiguously
 * and uncompressed. */
uint64_t vm_chain_locate(struct vm_chain *chain, uint64_t offset, size_t size);
/* Whether two states of one qcow2 file, such as snapshots, store this range at the same
 * location. */
bool vm_chain_shares(struct vm_chain *a, struct vm_chain *b, uint64_t offset, size_t size);
/* Whether `later`, a later state of the same qcow2 file, proves that this aligned block has not been
 * written since `snapshot`. Equal content is not enough: it may have changed, and changed back. */
bool vm_chain_unwritten(struct vm_chain *snapshot, struct vm_chain *later, uint64_t offset,
                        size_t size);

/* Reads through the layers from `first_layer` down. Offsets beyond the disk read as zeros. Returns
 * false if a table is damaged, a file is truncated or the reader failed. */
bool vm_chain_read(struct vm_chain *chain, uint32_t first_layer, uint64_t offset, uint8_t *bytes,
                   size_t size);
/* Applies the top layer to `bytes`, which must already contain the same range as read from layer 1.
 * The result is the same as that of vm_chain_read from layer 0. */
bool vm_chain_overlay(struct vm_chain *chain, uint64_t offset, uint8_t *bytes, size_t size);
