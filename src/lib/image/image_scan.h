// SPDX-License-Identifier: ISC
#pragma once

/* Verifies a stored image against the SHA-256 that names it, one slice at a time.
 *
 * The first pass records SHA-256's internal state after each block, in the file "sums". Once that
 * pass has ended with the right hash, these states locate damage to a block, and prove that a block
 * from another machine is genuine. Every pass is still one complete SHA-256 of the image.
 *
 *   event                               result
 *   the daemon or the machine stops     the pass resumes at the last slice
 *   "sums" is damaged, lost or newer    it is rebuilt; that never counts as damage to the image
 *   "sums" cannot be written            the pass continues, and the next one tries again
 *
 * docs/internals/vms.md describes the format. The functions that access files block. */

#include "lib/image/image_patch.h"

enum { IMAGE_SCAN_STATE = 32, IMAGE_SCAN_HEADER = 72 };

struct image_scan_record {
    uint64_t file_bytes;             /* 0 until a pass has succeeded */
    uint64_t offset;                 /* the offset of the next block; 0 between passes */
    uint8_t state[IMAGE_SCAN_STATE]; /* the state of SHA-256 at that offset */
    int64_t verified_unix_ms;        /* 0 if the image was never verified */
    bool has_sums;
    bool damaged;  /* the image is damaged, and a repair has failed */
    bool accepted; /* the owner allows copying VMs that use the damaged image */
};

enum image_scan_result {
    IMAGE_SCAN_MORE,
    IMAGE_SCAN_INTACT,
    IMAGE_SCAN_BAD_BLOCK, /* the block at record.offset is bad; scan again with `good` */
    IMAGE_SCAN_BAD_FILE,  /* the entire image must be fetched again */
    IMAGE_SCAN_FAILED     /* the cause is not the image; for example, memory is short */
};

struct image_scan {
    struct ppn_hash hash;
    struct image_paths paths;
    struct image_scan_record record;
};

/* Reads up to `blocks` blocks. `good` is either empty, or a replacement block that
 * image_scan_accepts has approved, which is written first. The caller saves the record. */
enum image_scan_result image_scan_slice(struct image_scan *scan, uint32_t blocks,
                                        struct ppn_slice good,
                                        uint8_t expected[static IMAGE_SCAN_STATE],
                                        struct ppn_failure *failure);
/* Returns whether `bytes` are the correct content of the block that gave BAD_BLOCK. `expected`
 * comes from that call of image_scan_slice. Pure. */
bool image_scan_accepts(const struct image_scan_record *record,
                        const uint8_t expected[static IMAGE_SCAN_STATE], struct ppn_slice bytes);

/* If the record cannot be read, it is set to zeros. */
void image_scan_load(struct image_scan *scan);
void image_scan_save(const struct image_scan *scan);

void image_scan_encode(const struct image_scan *scan, uint8_t header[static IMAGE_SCAN_HEADER]);
bool image_scan_decode(struct image_scan *scan, const uint8_t header[static IMAGE_SCAN_HEADER]);
