// SPDX-License-Identifier: ISC
#pragma once

/* A backup is a tree of files that are named after their content (docs/internals/backups.md):
 *
 *   disk/G/N.SUM     the Nth MiB of the guest's disk, unless it is zeros; G is N / 1024
 *   uefi-vars.SUM    and the other firmware state, each file padded with zeros to its largest size
 *
 * In the tree that restic reads, a piece that the parent snapshot has is a *placeholder*: a sparse
 * file with the same size and time, which nobody may read. restic takes it from the parent without
 * opening it. If restic ever tries to open it, the backup fails, so a placeholder is never stored
 * as zeros.
 *
 * The restic_tree_ functions block, and work in the current folder. They return 0 or an errno. */

#include "lib/base/id.h"
#include "lib/model/vm_firmware_state.h"
#include "vm/increment/vm_checksums.h"

#define RESTIC_MANIFEST "manifest.json"
#define RESTIC_SCRATCH  "../../scratch" /* as seen from a tree */

enum {
    RESTIC_PIECE_BITS = 20,
    RESTIC_PIECE_BYTES = 1 << RESTIC_PIECE_BITS,
    RESTIC_PIECES_MAX = 4 * 1024 * 1024,       /* the largest disk */
    RESTIC_FIRMWARE_PIECE = RESTIC_PIECES_MAX, /* the first firmware state file */
    RESTIC_PIECES_END = RESTIC_FIRMWARE_PIECE + VM_FIRMWARE_STATES,
    RESTIC_FOLDER_PIECES = 1024,
    RESTIC_PIECE_PATH = 64,
    RESTIC_TAR_BLOCK = 512
};

/* The checksum of each piece. The array is large, but is touched only where the disk has data. */
struct restic_pieces {
    uint32_t end; /* one past the disk's last piece */
    struct vm_checksum checksums[RESTIC_PIECES_END];
};

/* ---- pure ---- */

void restic_pieces_set(struct restic_pieces *pieces, uint32_t number,
                       const struct vm_checksum *sum);
/* Adds the pieces that the output of `restic ls` names. `listing` may be NULL. */
void restic_pieces_add_listed(struct restic_pieces *pieces, const char *listing);
/* Adds the pieces that the text of restic's tree for disk/`folder` names. Returns their number, or 0
 * unless each has content and `has_blob` accepts all its ids. A JSON parser would take ten times as
 * long, so this relies on restic's compact form; the digest reveals any piece that it misses. */
uint32_t restic_pieces_add_folder(struct restic_pieces *pieces, uint32_t folder,
                                  struct ppn_slice text,
                                  bool (*has_blob)(void *context, struct ppn_slice id),
                                  void *context);
/* Drops the pieces of the disk from `end` on. */
void restic_pieces_cut(struct restic_pieces *pieces, uint32_t end);
/* Advances *number to the next piece that exists. Returns false at the end. Firmware state comes
 * last. */
bool restic_pieces_next(const struct restic_pieces *pieces, uint32_t *number);
/* Hashes the numbers and checksums of all pieces, and counts them. `count` may be NULL. */
struct ppn_hash restic_pieces_digest(const struct restic_pieces *pieces, uint32_t *count);
/* Whether the pieces' digest is `sums`, in hexadecimal. */
bool restic_pieces_match(const struct restic_pieces *pieces, const char *sums, uint32_t *count);

/* Reads a path that consists of the prefix and a number of up to nine digits. */
bool restic_path_number(const char *path, const char *prefix, uint32_t *number);
size_t restic_piece_size(uint32_t number);
void restic_piece_path(uint32_t number, const struct vm_checksum *sum,
                       char path[static RESTIC_PIECE_PATH]);
/* Accepts only a path that restic_piece_path would write. */
bool restic_piece_parse(const char *path, uint32_t *number, struct vm_checksum *sum);
/* Finds the next piece that a message of restic names, and returns the rest of the text, or NULL. */
const char *restic_piece_mentioned(const char *text, char path[static RESTIC_PIECE_PATH]);
/* Reads a header of the tar archive in restic_archive.h. A path that is too long for a piece
 * becomes "". Returns false if this is not a header, or its file is larger than a piece. */
bool restic_tar_parse(const uint8_t header[static RESTIC_TAR_BLOCK],
                      char path[static RESTIC_PIECE_PATH], size_t *size);

/* ---- the tree ---- */

/* Adds the pieces that the tree names. */
int restic_tree_read(struct restic_pieces *pieces);
/* Leaves exactly these pieces in the tree, all as placeholders, or none if `pieces` is NULL. Correct
 * files are not touched, so that restic finds their folders unchanged. */
int restic_tree_sync(const struct restic_pieces *pieces);
/* Replaces the piece's file with a placeholder. */
int restic_tree_put(uint32_t number, const struct vm_checksum *sum);
/* Writes a piece to RESTIC_SCRATCH, where a running restic does not see it. */
int restic_tree_stage(uint32_t number, const uint8_t *bytes);
/* Moves a staged piece into the tree. */
int restic_tree_add(uint32_t number, const struct vm_checksum *sum);
/* Reads and deletes a piece that restic has restored. Returns its size, or 0 if it is missing. */
size_t restic_piece_take(const char *path, uint8_t bytes[static RESTIC_PIECE_BYTES + 1]);
