// SPDX-License-Identifier: ISC
#pragma once

/* Answers IMAGE_WANT, with which a scrub repairs an image. A thread reads one chunk at a time. The
 * number of waiting requests is limited by peers.h. */

#include "lib/image/image_store.h"
#include "node/images/image_shares.h"
#include "node/peers/peers.h"

struct node_chunk_server;

/* Returns NULL if memory runs out. */
struct node_chunk_server *node_chunk_server_new(struct os_loop *loop, struct image_store *store,
                                                struct image_shares *shares);
void node_chunk_server_free(struct node_chunk_server *server);
void node_chunk_server_frame(struct node_chunk_server *server, struct node_link *link,
                             const struct wire_peer_frame *frame);
