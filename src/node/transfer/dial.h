// SPDX-License-Identifier: ISC
#pragma once

/* Opens a transfer connection from a thread. It begins as any connection to the peer port does
 * (pool/wire/peer.h): HELLO and PROOF in both directions. Then a TRANSFER frame names the key, and from
 * there on the frames are those of lib/transfer/transfer_frame.h. */

#include <sodium.h>

#include "lib/base/name.h"
#include "lib/model/facts.h"
#include "lib/os/os_tcp.h"
#include "lib/transfer/transfer_frame.h"
#include "node/pool/pool.h"

/* A connection that is silent for this long is replaced. TCP would also recover from an outage, but
 * its backoff can last as long as the outage itself. */
enum { NODE_TRANSFER_SILENCE_S = 8 };

/* Copies of what the thread needs, because the loop may change the pool. Wipe it after use. */
struct node_dialler {
    struct ppn_node_id id;
    uint8_t secret_key[crypto_sign_SECRETKEYBYTES];
    struct ppn_hash network;
    struct ppn_endpoint from;
    uint64_t boot;
};

struct node_dial_target {
    struct ppn_node_id id;
    struct ppn_endpoint to;
    char name[PPN_NAME_MAX + 1];
};

void node_dialler_init(struct node_dialler *dialler, const struct node_pool *pool);
/* Looks up the address of a member. Fails for this node itself, and for a non-member. */
enum ppn_error node_dial_target(const struct node_pool *pool, const struct ppn_node_id *id,
                                struct node_dial_target *target,
                                struct ppn_failure *failure) PPN_CHECK;

/* Connects, and reads the first frame, which may be REFUSED. Close `tcp` after an error too. */
enum ppn_error node_dial(const struct node_dialler *dialler, const struct node_dial_target *target,
                         const struct ppn_hash *key, bool tunnel, struct os_tcp *tcp,
                         struct transfer_frame *answer) PPN_CHECK;

enum ppn_error node_transfer_read(struct os_tcp *tcp, struct transfer_frame *frame) PPN_CHECK;
enum ppn_error node_transfer_write(struct os_tcp *tcp,
                                   const struct transfer_frame *frame) PPN_CHECK;
/* Sends the first frame of an accepted connection. It never blocks, so the loop may call it. */
enum ppn_error node_transfer_answer(int fd, const struct transfer_frame *frame) PPN_CHECK;
