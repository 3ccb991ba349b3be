// SPDX-License-Identifier: ISC
#pragma once

/* Writes new trees and snapshots into a repository, for a write-off or a join. The functions report
 * errors as the reader does, and write nothing after one. */

#include "services/backup/restic/restic_reader.h"

/* It is initially all zeros. */
struct restic_trees {
    struct restic_pack pack;
    json_t *blobs; /* the index entries of `pack` */
    json_t *packs; /* the index entries of the packs that have been stored */
};

/* Adds the tree, and puts its id into `key` of `owner`. */
void restic_trees_add(struct restic_trees *trees, struct restic_reader *reader, const json_t *tree,
                      json_t *owner, const char *key);
/* Stores the trees that are still in memory. */
enum ppn_error restic_trees_flush(struct restic_trees *trees,
                                  const struct restic_reader *reader) PPN_CHECK;
/* Stores an index file for the flushed trees, unless the reader has seen the same file. */
enum ppn_error restic_trees_index(const struct restic_trees *trees,
                                  const struct restic_reader *reader) PPN_CHECK;
/* Whether the packs of the flushed trees are in the reader's index, and can be read. */
bool restic_trees_exist(const struct restic_trees *trees, const struct restic_reader *reader);
void restic_trees_free(struct restic_trees *trees);

/* Encodes a snapshot or an index into `file`, which must be empty, and returns its id. The same
 * document always gives the same file. */
struct ppn_hash restic_document_seal(const struct restic_reader *reader, const json_t *document,
                                     struct restic_bytes *file);
