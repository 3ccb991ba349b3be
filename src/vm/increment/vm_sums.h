// SPDX-License-Identifier: ISC
#pragma once

/* Checksums of a disk as its guest sees it, one for each block (docs/internals/replicas.md).
 * They do not depend on how the disk is stored, so two machines can compare them.
 *
 * A *table* is a sparse file with the sums of a disk. A *list* is a file with the blocks in which a
 * disk differs from a table, and their sums. The program ppn-sums reads the disk and writes the
 * list; vm_sums_merge brings a list into a table.
 *
 *   to                                   run it with
 *   make a table                         no table, then merge the list into a new one
 *   follow an increment                  the increment on top and top_only, then merge
 *   find damage                          the disk's own table: the list must be empty
 *   find what another machine lacks      that machine's table
 *
 * Disks and tables are untrusted. ppn-sums runs as nobody, can open nothing, and writes only its
 * outputs. It takes no lock, so it can read the disk of a running QEMU: what the guest writes after
 * QEMU's last flush is then listed or not, and a block that makes no sense is listed as unreadable.
 * Its work follows the data, not the size of the disk. */

#include "base/id.h"
#include "vm/disk/vm_img.h"

enum {
    VM_SUM_BYTES = 16,
    VM_SUMS_BITS_MIN = 16, /* a block has 2^bits bytes */
    VM_SUMS_BITS_MAX = 22,
    VM_SUMS_HEADER = 16,
    VM_SUMS_ENTRY = 8 + VM_SUM_BYTES
};

/* BLAKE2b-128 of the block, filled up with zeros at the end of the disk. All bits 0: the block is
 * zeros. All bits 1: it cannot be read; that equals no sum, not even itself. */
struct vm_sum {
    uint8_t bytes[VM_SUM_BYTES];
};

struct vm_sums_entry {
    uint64_t block;
    struct vm_sum sum;
};

/* ---- pure ---- */

struct vm_sum vm_sum_of(struct ppn_slice block);
struct vm_sum vm_sum_unreadable(void);
bool vm_sum_is_zero(const struct vm_sum *sum);
bool vm_sum_matches(const struct vm_sum *a, const struct vm_sum *b);

uint64_t vm_sums_blocks(uint64_t disk_bytes, uint32_t block_bits);
/* Where the sum of a block is in a table. A table of n blocks has at most vm_sums_offset(n) bytes. */
uint64_t vm_sums_offset(uint64_t block);
void vm_sums_header(uint32_t block_bits, uint8_t header[static VM_SUMS_HEADER]);
/* INVALID: it is no table. VERSION: a newer PPN wrote it. */
enum ppn_error vm_sums_header_parse(struct ppn_slice header, uint32_t *block_bits) PPN_CHECK;
void vm_sums_entry_encode(const struct vm_sums_entry *entry, uint8_t bytes[static VM_SUMS_ENTRY]);
struct vm_sums_entry vm_sums_entry_decode(const uint8_t bytes[static VM_SUMS_ENTRY]);

/* ---- files; these block ---- */

/* Calls `each` for the entries of a list, in rising order. INVALID: the list is damaged, or names a
 * block from `blocks` on. An error of `each` ends it, and is returned. */
typedef enum ppn_error vm_sums_each_fn(void *context, const struct vm_sums_entry *entry);
enum ppn_error vm_sums_each(const char *list, uint64_t blocks, vm_sums_each_fn *each, void *context,
                            struct ppn_failure *failure) PPN_CHECK;

struct vm_sums_merging {
    const char *table;
    const char *list;
    uint32_t block_bits;
    uint64_t disk_bytes; /* sums beyond it are dropped */
    bool anew;           /* the list was made without a table: what the file holds is dropped */
};
/* In place, and durably but for the name of a new table. After a crash or an error repeat it. */
enum ppn_error vm_sums_merge(const struct vm_sums_merging *merging,
                             struct ppn_failure *failure) PPN_CHECK;

/* ---- the child ---- */

struct vm_sums_result {
    uint64_t disk_bytes;  /* the size of the top layer */
    uint64_t next_block;  /* where to go on; 0: it came to the end */
    uint64_t listed;      /* blocks */
    uint64_t first_block; /* of those */
    uint64_t unreadable;  /* of those */
    uint64_t top_bytes;   /* with top_only: the blocks with data of the top layer, listed or not */
    bool base_differs;    /* from base_hash */
};

/* One of the two is NULL. INVALID: a layer is no disk that can be read, or the table is none.
 * NO_SPACE; TIMEOUT; IO. */
typedef void vm_sums_done_fn(void *context, const struct vm_sums_result *result,
                             const struct ppn_failure *failure);

struct vm_sums_config {
    struct os_loop *loop;
    struct vm_img_layer layers[VM_IMG_LAYERS_MAX]; /* the top first; all are only read */
    uint32_t layer_count;
    uint32_t block_bits; /* a table must have the same */
    const char *table;   /* NULL: that of a disk of zeros */
    const char *list;    /* it is replaced, and not synced. NULL: only count */
    /* > 0: the content of each listed block is written there, at its address in the disk. Blocks
     * of zeros are not written. It stays the caller's. */
    int data_fd;
    /* Only the blocks that the top layer holds. Where it holds part of one, the rest must match the
     * table, or the block is unreadable. */
    bool top_only;
    uint64_t first_block;
    struct ppn_duration slice; /* it stops after about this time; 0: at the end */
    struct ppn_hash base_hash; /* not zero: also compares it with the SHA-256 of the last file */
    bool background;           /* with the lowest priority for CPU and disk */
    vm_sums_done_fn *done;
    void *context;
};

struct vm_sums;

/* NOT_FOUND: a file is missing. After an error `done` is not called; else once, from the loop, and
 * *sums is invalid from then on. It ends with the daemon. */
enum ppn_error vm_sums_run(const struct vm_sums_config *config, struct vm_sums **sums,
                           struct ppn_failure *failure) PPN_CHECK;
/* Kills it; `done` is not called. NULL is allowed. */
void vm_sums_cancel(struct vm_sums *sums);
