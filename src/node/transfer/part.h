// SPDX-License-Identifier: ISC
#pragma once

/* The file that a pull writes. It carries out the decisions of transfer/transfer_pull.h, in the
 * pull's thread. The functions return 0 or an errno. */

#include "os/os_sha256.h"
#include "os/os_sparse.h"
#include "transfer/transfer_chunk.h"
#include "transfer/transfer_pull.h"

struct node_part {
    struct os_sparse file; /* fd -1: not open */
    bool locked;
    struct transfer_pull core;
    bool hashes;          /* the SHA-256 of the file is wanted */
    struct os_sha256 sha; /* of the beginning of the file, as far as it is right */
    struct transfer_chunk chunk;
};

/* EWOULDBLOCK: another pull still has the file. */
int node_part_open(struct node_part *part, const char *path) PPN_CHECK;
void node_part_close(struct node_part *part);

void node_part_connect(struct node_part *part, const struct transfer_frame *file);
/* One step of the walk through the part. Only if transfer_pull_may_ask. It overwrites `chunk`. */
int node_part_look(struct node_part *part) PPN_CHECK;
/* The body of a DATA is in `chunk`. */
int node_part_apply(struct node_part *part, const struct transfer_frame *answer,
                    const struct transfer_action *action) PPN_CHECK;
/* Whether `sha` still lacks chunks, because one came late. Then node_part_hash adds the next. */
bool node_part_unhashed(const struct node_part *part);
int node_part_hash(struct node_part *part) PPN_CHECK;
/* Makes the whole file durable, and its name. */
int node_part_finish(struct node_part *part, const char *path) PPN_CHECK;
