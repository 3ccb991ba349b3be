// SPDX-License-Identifier: ISC
#pragma once

/* Checksums of a disk as its guest sees it, one for each block (docs/internals/replicas.md).
 * They do not depend on how the disk is stored, so two machines can compare them.
 *
 * A *table* is a sparse file with a disk's checksums. A *list* is a file with the blocks in which a
 * disk differs from a table, and their checksums. The program ppn-sums reads the disk and writes
 * the list; vm_checksums_merge updates a table from a list.
 *
 *   to                                   run it with
 *   make a table                         no table, then merge the list into a new one
 *   follow an increment                  the increment on top and top_only, then merge
 *   find damage                          the disk's own table: the list must be empty
 *   find what another machine needs      that machine's table
 *
 * Disks and tables are untrusted. ppn-sums runs as nobody, can open nothing, and writes only its
 * outputs. It takes no lock, so it can read the disk of a running QEMU: what the guest wrote since
 * QEMU's last flush may or may not be listed, and an inconsistent block is listed as unreadable.
 * Its running time depends on the amount of data, not on the size of the disk. */

#include "lib/base/id.h"
#include "lib/os/os_space.h"
#include "vm/job/vm_img.h"

enum {
    VM_CHECKSUM_BYTES = 16,
    VM_CHECKSUMS_BITS_MIN = 16, /* a block has 2^bits bytes */
    VM_CHECKSUMS_BITS_MAX = 22,
    VM_CHECKSUMS_HEADER = 16,
    VM_CHECKSUMS_TAG = 64,
    VM_CHECKSUMS_ENTRY = 8 + VM_CHECKSUM_BYTES
};

/* The BLAKE2b-128 of a block, which is padded with zeros at the end of the disk. A checksum of all
 * 0 bits means a block of zeros. One of all 1 bits means an unreadable block, and matches nothing,
 * not even itself. */
struct vm_checksum {
    uint8_t bytes[VM_CHECKSUM_BYTES];
};

struct vm_checksums_entry {
    uint64_t block;
    struct vm_checksum sum;
};

struct vm_checksum vm_checksum_of(struct ppn_slice block);
struct vm_checksum vm_checksum_unreadable(void);
bool vm_checksum_is_zero(const struct vm_checksum *sum);
bool vm_checksum_is_unreadable(const struct vm_checksum *sum);
bool vm_checksum_matches(const struct vm_checksum *a, const struct vm_checksum *b);

uint64_t vm_checksums_blocks(uint64_t disk_bytes, uint32_t block_bits);
/* Returns the offset of a block's checksum, which is also the size of a table that ends there. */
uint64_t vm_checksums_offset(uint64_t block);
void vm_checksums_header(uint32_t block_bits, uint8_t header[static VM_CHECKSUMS_HEADER]);
/* Fails with INVALID if this is not a table of checksums, and with VERSION if a newer PPN wrote
 * it. */
enum ppn_error vm_checksums_header_parse(struct ppn_slice header, uint32_t *block_bits) PPN_CHECK;
void vm_checksums_entry_encode(const struct vm_checksums_entry *entry,
                               uint8_t bytes[static VM_CHECKSUMS_ENTRY]);
struct vm_checksums_entry vm_checksums_entry_decode(const uint8_t bytes[static VM_CHECKSUMS_ENTRY]);

/* ---- files; these functions block ---- */

/* Calls `each` for the entries of a list, in ascending order. Fails with INVALID if the list is
 * damaged, or names a block at or beyond `blocks`. An error from `each` ends the walk and is
 * returned. */
typedef enum ppn_error vm_checksums_each_fn(void *context, const struct vm_checksums_entry *entry);
enum ppn_error vm_checksums_each(const char *list, uint64_t blocks, vm_checksums_each_fn *each,
                                 void *context, struct ppn_failure *failure) PPN_CHECK;

struct vm_checksums_merging {
    const char *table;
    const char *list;
    uint32_t block_bits;
    uint64_t disk_bytes; /* checksums beyond this size are dropped */
    bool from_scratch;   /* the list was made without a table, so the table starts empty */
    bool clears;   /* the listed blocks get zeros, which in an incomplete table mean "missing" */
    bool unsynced; /* the caller syncs the table */
};
/* Updates the table in place and syncs it, but not its folder. Repeat after a crash or an error. */
enum ppn_error vm_checksums_merge(const struct vm_checksums_merging *merging,
                                  struct ppn_failure *failure) PPN_CHECK;

/* ---- running ppn-sums ---- */

struct vm_checksums_result {
    uint64_t disk_bytes;  /* the size of the top layer */
    uint64_t next_block;  /* where the next run should continue; 0 if the disk is done */
    uint64_t listed;      /* the number of blocks that differ */
    uint64_t first_block; /* the first such block; with `incomplete`, the first unreadable block */
    uint64_t unreadable;  /* how many of them cannot be read */
    uint64_t top_bytes; /* with top_only: the size of the top layer's data blocks, listed or not */
    bool base_differs;  /* the base image does not match base_hash */
};

/* Either `result` or `failure` is NULL. INVALID means that a layer is not a readable disk, or the
 * table is not valid. The other errors are NO_SPACE, TIMEOUT and IO. */
typedef void vm_checksums_done_fn(void *context, const struct vm_checksums_result *result,
                                  const struct ppn_failure *failure);

#define VM_CHECKSUMS_ACTIVE "active" /* instead of a tag: the current state of the disk */

struct vm_checksums_config {
    struct os_loop *loop;
    struct vm_img_layer layers[VM_IMG_LAYERS_MAX]; /* the top layer first; all are only read */
    uint32_t layer_count;
    const char *snapshot; /* the tag of a snapshot in the top layer, to read that; or NULL */
    /* If this is not NULL, it names a later snapshot or VM_CHECKSUMS_ACTIVE. The blocks that
     * `snapshot` shares with that state are assumed to match the table, and are not read. */
    const char *origin;
    uint32_t block_bits; /* a table must have the same block size */
    const char *table;   /* if NULL, the disk is compared with a disk of zeros */
    /* this file is replaced, but not synced; if NULL, blocks are only counted */
    const char *list;
    /* Unless NULL, a list of checksums that are already known. Its blocks are not read, and are always
     * listed. It cannot be combined with `increment`. */
    const char *known;
    /* If above 0, the content of each listed block is written to this file at its offset in the
     * disk. Blocks of zeros are skipped. The caller still owns the descriptor. */
    int data_fd;
    /* Unless NULL, this file is replaced by a qcow2 file with the listed blocks, and the run stops
     * when that has `increment_bytes` of data. */
    const char *increment;
    uint64_t increment_bytes;
    struct os_space_use increment_use;
    /* `list` is read instead of written, and its blocks go into `increment`. A block that does not
     * match the table counts as unreadable. The run fails with NO_SPACE beyond
     * `increment_bytes`. */
    bool extract;
    /* Compare only the blocks that the top layer holds. If it holds part of a block, the layers
     * below must match the table there, or the block counts as unreadable. */
    bool top_only;
    /* With top_only: the top layer has been committed, and `list` has been merged into the table.
     * The list is only read. The layers below must match the table in every block that is in the
     * top layer or in the list. */
    bool committed;
    /* The table is still being built, so a zero entry may mean a missing checksum. Without
     * top_only, a block that differs from a nonzero entry then counts as unreadable. */
    bool incomplete;
    uint64_t first_block;
    struct ppn_duration slice; /* stop after about this time; 0 means no limit */
    struct ppn_hash base_hash; /* unless zero, the expected SHA-256 of the last layer */
    bool background;           /* with the lowest priority for CPU and disk */
    bool direct;               /* read from the device, bypassing the page cache */
    /* If this is not NULL, this source table (vm/scrub/table/scrub_table.h) supplies the checksums
     * that it has. If it is writable, the other checksums are added to it. `list` is then the only
     * output allowed. */
    const struct scrub_access *source;
    int source_fd;
    vm_checksums_done_fn *done;
    void *context;
};

struct vm_checksums;

/* Starts ppn-sums, which dies with the daemon. NOT_FOUND means that a file is missing. Unless this
 * fails, `done` is called once from the loop, and the handle is invalid from then on. */
enum ppn_error vm_checksums_run(const struct vm_checksums_config *config,
                                struct vm_checksums **checksums,
                                struct ppn_failure *failure) PPN_CHECK;
/* Kills ppn-sums; `done` is not called. NULL is allowed. */
void vm_checksums_cancel(struct vm_checksums *checksums);
