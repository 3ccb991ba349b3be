// SPDX-License-Identifier: ISC
#pragma once

/* The "part" is the partly received file of a pull. This module does the file I/O for
 * lib/transfer/transfer_pull.h, in the pull's thread. The functions return 0 or an errno. */

#include "lib/os/os_sha256.h"
#include "lib/os/os_sparse.h"
#include "lib/transfer/transfer_chunk.h"
#include "lib/transfer/transfer_pull.h"

struct node_part {
    struct os_sparse file; /* its fd is -1 while the file is not open */
    bool locked;
    struct transfer_pull core;
    bool hashes;          /* the SHA-256 of the file is wanted */
    struct os_sha256 sha; /* covers the prefix of the file that is known to be right */
    struct transfer_chunk chunk;
};

/* Returns EWOULDBLOCK if another pull still has the file. */
int node_part_open(struct node_part *part, const char *path) PPN_CHECK;
void node_part_close(struct node_part *part);

void node_part_connect(struct node_part *part, const struct transfer_frame *file);
/* Scans the next chunk of the part, and overwrites `chunk`. Requires transfer_pull_may_ask. */
int node_part_scan(struct node_part *part) PPN_CHECK;
/* Applies an answer to the file. For DATA, the body must be in `chunk`. */
int node_part_apply(struct node_part *part, const struct transfer_frame *answer,
                    const struct transfer_action *action) PPN_CHECK;
/* Whether `sha` is still missing chunks, because a chunk arrived late. If so, node_part_hash adds
 * the next chunk. */
bool node_part_unhashed(const struct node_part *part);
int node_part_hash(struct node_part *part) PPN_CHECK;
/* Syncs the complete file and its folder. */
int node_part_finish(struct node_part *part, const char *path) PPN_CHECK;
