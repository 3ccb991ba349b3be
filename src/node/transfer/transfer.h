// SPDX-License-Identifier: ISC
#pragma once

/* Transfers large files between members (docs/internals/PROTOCOL.md). One member offers a file
 * under a key, and another pulls it. Each pull has its own TCP connection inside the mesh and a
 * thread on each side, and both sides prove their node keys. tunnel.h gives such a connection to a
 * program.
 *
 * A pull's only state is the partly received file at its path, the "part". Whatever that file
 * already contains is compared with the offered file, chunk by chunk, and only the differences are
 * sent. So to resume, offer the file again and pull it to the same path again, in any order.
 *
 *   what goes wrong                     what happens
 *   a cut, a restart of the sender      the pull dials again and continues, until `timeout`
 *   the key is not offered (yet)        the same
 *   a restart of the receiver           its owner starts the pull again; the part is compared
 *   a chunk is damaged on its way       that chunk is sent again
 *   the part was damaged on the disk    the chunks that differ are sent again
 *   the offered file was replaced       the next connection compares everything again
 *   the offered file changes meanwhile  CONFLICT
 *   the offered file does not exist     NOT_FOUND
 *   the receiver's disk is full         NO_SPACE; the part stays
 *   either disk fails                   IO, with the node that has the disk; the part stays
 *   the sender is revoked               UNAUTHORIZED
 *   no progress for `timeout`           TIMEOUT, with the last cause; the part stays
 *
 * Call every function from the loop. No function calls a callback before it returns. */

#include <stdint.h>

#include "lib/base/error.h"
#include "lib/base/id.h"
#include "lib/base/time.h"
#include "lib/os/os_space.h"

struct node_link;
struct node_pool;
struct node_pull;
struct node_transfers;
struct wire_peer_frame;

enum {
    NODE_PULL_TIMEOUT_S = 3600,     /* the default time without progress before a pull gives up */
    NODE_TRANSFER_OFFERS_MAX = 4096 /* files that wait for a member */
};

/* Derives a key that both sides can compute from a purpose ("move-disk"), a task and a number. The
 * key only identifies the file and is not secret: an offer names the member that may pull. */
struct ppn_hash node_transfer_key(const char *purpose, const struct ppn_request_id *task,
                                  uint32_t number);

/* ---- the sender ---- */

/* Lets the member `to` pull the file, any number of times, until it is withdrawn. It replaces an
 * offer with the same key. The file is opened for each connection, and must not change meanwhile.
 * Offers are not stored: offer again after a restart. Fails with FULL if there are too many
 * offers. */
enum ppn_error node_transfer_offer(struct node_transfers *transfers, const struct ppn_hash *key,
                                   const struct ppn_node_id *to, const char *path,
                                   struct ppn_failure *failure) PPN_CHECK;
/* Lets the owner of an offer repair a bad sector, at or after `offset`, instead of failing the
 * pull. The offer is withdrawn before this is called, and the pull waits for a new offer. */
typedef void node_transfer_unreadable_fn(void *context, uint64_t offset);
void node_transfer_on_unreadable(struct node_transfers *transfers, const struct ppn_hash *key,
                                 node_transfer_unreadable_fn *unreadable, void *context);
/* Holds back the offered file from the offset `limit` on, until a later call raises the limit.
 * Returns how far the sender wants to read, which is 0 unless a pull is asking for data. An unknown
 * key is allowed. */
uint64_t node_transfer_limit(struct node_transfers *transfers, const struct ppn_hash *key,
                             uint64_t limit);
/* Withdraws an offer, and ends the connections that send it. An unknown key is allowed. */
void node_transfer_withdraw(struct node_transfers *transfers, const struct ppn_hash *key);

/* ---- the receiver ---- */

struct node_pull_progress {
    /* of the file, with holes; both are 0 until its size is known */
    uint64_t done_bytes, total_bytes;
    uint64_t data_bytes;     /* the space that the file takes at the sender */
    uint64_t received_bytes; /* received over the network by this pull */
    bool waiting;            /* there is no connection now */
};

enum { NODE_PULL_SOURCES_MAX = 8 };

struct node_pull_config {
    struct ppn_hash key;
    struct ppn_node_id from;
    const char *path;            /* copied. Its folder must exist. A new file gets mode 0600 */
    struct ppn_duration timeout; /* 0: NODE_PULL_TIMEOUT_S */
    uint64_t max_bytes;          /* limit on data without holes, or 0; exceeding it is TOO_BIG */
    struct os_space_use use;     /* how much disk space it may take; beyond that it is NO_SPACE */
    void *context;
    /* Called a few times a second while something changes. May be NULL. It may call
     * node_pull_cancel or node_pull_forget. */
    void (*progress)(void *context, const struct node_pull_progress *progress);
    /* Called once, after the file is closed. If `failure` is NULL, the file is complete and synced
     * with its folder. After a failure the part stays. The pull is freed on return. */
    void (*done)(void *context, const struct ppn_failure *failure);

    /* Set these fields for a file that is identified by its content. Otherwise leave them zero. */
    struct ppn_hash sha256; /* CORRUPT if no member has a file with this SHA-256 */
    uint64_t size_bytes;    /* a file of another size is refused */
    uint32_t other_count;   /* further members that have it, tried in turn */
    struct ppn_node_id others[NODE_PULL_SOURCES_MAX - 1];
};

/* If an earlier pull is still writing to the same path, the new pull waits for it to end. */
enum ppn_error node_pull_start(struct node_transfers *transfers,
                               const struct node_pull_config *config, struct node_pull **pull,
                               struct ppn_failure *failure) PPN_CHECK;
/* Ends the pull soon: `done` gets CANCELLED, unless the pull had ended already. Delete the part
 * only after `done` (lib/os/os_delete.h). */
void node_pull_cancel(struct node_pull *pull);
/* Cancels the pull without any further callback, for an owner that closes. NULL is allowed. */
void node_pull_forget(struct node_pull *pull);

/* ---- for node.c ---- */

/* Returns NULL if memory runs out. */
struct node_transfers *node_transfers_new(const struct node_pool *pool);
/* Waits for the threads, and calls no callbacks. Close the owners of pulls and tunnels first. */
void node_transfers_free(struct node_transfers *transfers);
/* Handles a TRANSFER frame, and takes over the connection on which it arrived. */
void node_transfers_frame(struct node_transfers *transfers, struct node_link *link,
                          const struct wire_peer_frame *frame);
/* Immediately ends all transfers and tunnels with a member that was revoked or has left. */
void node_transfers_drop(struct node_transfers *transfers, const struct ppn_node_id *peer);

/* Lets members pull some files without an offer; the images use this. `find` gives the path for a
 * key, or returns the refusal. After BUSY, the member asks again. A NULL `find` ends the sharing. */
typedef enum ppn_error node_transfer_find_fn(void *context, const struct ppn_node_id *member,
                                             const struct ppn_hash *key, char *path,
                                             size_t capacity);
void node_transfers_share(struct node_transfers *transfers, node_transfer_find_fn *find,
                          void *context);
