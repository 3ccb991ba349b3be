// SPDX-License-Identifier: ISC
#pragma once

/* What the receiver of a file asks for, and what it does with each answer. Pure.
 *
 * The receiver walks once through its partial file, which holds the data received so far. It sends
 * WANT for holes, and CHECK for other chunks. A request stays in the queue until it is answered, so
 * a new connection only has to repeat the queue.
 *
 * Invariant: each chunk below `asked` is either equal to the sender's chunk, or in exactly one
 * request of the queue.
 *
 *   what goes wrong                       what happens
 *   a new connection to the same file     the queue is sent again
 *   a new connection to another version   the walk begins again
 *   a chunk does not match its hash       it goes to the end of the queue
 *   ... and the queue is full             an error; the chunk stays first in the queue
 *   an answer that nobody asked for       an error; nothing changes */

#include <stdint.h>

#include "lib/transfer/transfer_frame.h"

enum {
    TRANSFER_WINDOW = 128, /* open requests; 32 MiB are compared in each round trip */
    /* includes repeated requests for damaged chunks; fits any socket buffer */
    TRANSFER_QUEUE_MAX = 192
};

struct transfer_request {
    struct transfer_frame frame; /* WANT or CHECK, for the chunks that are not answered yet */
    bool has_data;               /* the partial file may have data there */
};

struct transfer_pull {
    uint64_t file_bytes, chunks;
    struct ppn_hash version;
    uint64_t asked; /* the walk is at this chunk */
    uint64_t done;  /* chunks that are known to be equal */
    uint32_t first, count;
    uint32_t sent; /* requests that this connection has carried */
    struct transfer_request queue[TRANSFER_QUEUE_MAX];
};

/* Handles the FILE frame of a new connection. Returns true if the file's version is new, which
 * restarts the walk. */
bool transfer_pull_connect(struct transfer_pull *pull, const struct transfer_frame *file);

/* Whether the walk can continue. If so, read chunk `asked` and call one of the next two functions. */
bool transfer_pull_may_ask(const struct transfer_pull *pull);
/* Reports a hole of `count` chunks in the partial file. It may reach beyond the end of the file. */
void transfer_pull_report_hole(struct transfer_pull *pull, uint64_t count);
void transfer_pull_has(struct transfer_pull *pull, const struct ppn_hash *hash);

/* Returns the next request to send, or NULL if there is none. */
const struct transfer_frame *transfer_pull_next(struct transfer_pull *pull);

/* What to do with the chunks of an answer. */
struct transfer_action {
    uint64_t count; /* how many chunks this completes; 0 if the chunk was damaged */
    bool clear;     /* zero the chunks first */
    bool write;     /* write the blocks that arrived */
};

/* `intact` says whether the body of a DATA frame matches its hash. After an error, connect
 * again. */
enum ppn_error transfer_pull_answer(struct transfer_pull *pull, const struct transfer_frame *answer,
                                    bool intact, struct transfer_action *action) PPN_CHECK;

bool transfer_pull_complete(const struct transfer_pull *pull);
