// SPDX-License-Identifier: ISC
#pragma once

/* The images that this node is fetching. A fetch works in rounds, and each round finds the members
 * that have the image now, and pulls it from them. The "part" is the partly received file.
 *
 *   what goes wrong                                what happens
 *   no member is known to have it                  NOT_FOUND
 *   it is not shared with this rented machine      NOT_FOUND
 *   a cut, or a restart of the member              another round
 *   no progress for NODE_FETCH_TIMEOUT_S          TIMEOUT
 *   no member has an intact file                   the failure of the last one
 *   the disk is full                               NO_SPACE; the part is removed */

#include "lib/base/error.h"
#include "lib/base/id.h"
#include "lib/image/image_store.h"

struct image_shares;
struct node_fetch;
struct node_peers;
struct node_pool;
struct node_transfers;

enum {
    NODE_FETCHES_MAX = 8, /* most fetches at one time; further images are queued */
    NODE_FETCH_TIMEOUT_S = 600
};

/* `progress` may be NULL. `done` is called once, from the loop; `failure` is NULL on success. */
struct node_fetch_caller {
    void *context;
    void (*progress)(void *context, uint64_t done_bytes, uint64_t total_bytes);
    void (*done)(void *context, const struct ppn_failure *failure);
    bool keep; /* after a failure, keep the received part for a day, unless it filled the disk */
};

struct node_fetches {
    struct node_pool *pool;
    struct node_peers *peers;
    struct node_transfers *transfers;
    struct image_shares *shares;
    struct image_store *store;
    struct node_fetch *first; /* the oldest fetch */
};

void node_fetches_add(struct node_fetches *fetches, const struct ppn_hash *hash,
                      uint64_t file_bytes, const struct ppn_node_id *from,
                      const struct node_fetch_caller *caller);
/* Whether callers wait for this image. It may be in the store already. */
bool node_fetches_want(const struct node_fetches *fetches, const struct ppn_hash *hash);
void node_fetches_cancel(struct node_fetches *fetches, const void *context);
/* Ends all fetches with CLOSED. Their part files stay on the disk. */
void node_fetches_close(struct node_fetches *fetches);
