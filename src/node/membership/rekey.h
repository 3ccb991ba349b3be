// SPDX-License-Identifier: ISC
#pragma once

/* Gives this node a new WireGuard key. A crash at any moment leaves it with a key that works.
 *
 * The new key is written beside the old one before the log names it. The device gets the new key
 * at a start where the log names it, or a second or two after the entry was committed. That
 * delay lets the entry reach the others with the old key.
 *
 * The old key is kept until a member has reached this node with the new one. Until then the
 * device uses the two keys in turn, so a member that missed the entry can still get it. */

#include <stdbool.h>
#include <stdint.h>

#include "lib/base/error.h"
#include "lib/base/id.h"
#include "lib/base/time.h"
#include "node/membership/log.h"

struct node_pool;
struct node_rekey;

/* Access to the WireGuard device. It exists only while the mesh is up. */
struct node_rekey_hooks {
    void *context;
    bool (*device)(void *context);
    /* Gives the device this private key. */
    void (*use)(void *context, const uint8_t private_key[static 32]);
    /* Gets the age of the last handshake with a member. False: there was none. */
    bool (*handshake)(void *context, const struct ppn_node_id *id, struct ppn_duration *age);
};

struct node_rekey_config {
    struct node_pool *pool; /* its identity gets the new key */
    struct node_log *log;
    struct node_rekey_hooks hooks;
};

/* NULL: out of memory. */
struct node_rekey *node_rekey_open(const struct node_rekey_config *config);
/* Call it after the worker is closed. NULL is allowed. */
void node_rekey_close(struct node_rekey *rekey);

/* The key pair that the device has, or that a new device must get. */
void node_rekey_keys(const struct node_rekey *rekey, uint8_t private_key[static 32],
                     uint8_t public_key[static 32]);

/* Whether the log names a key that this node does not have: then its disk is an older copy. */
bool node_rekey_key_lost(const struct node_pool *pool);

/* Call it when the fold has changed. It checks whether the log names the new key. */
void node_rekey_check(struct node_rekey *rekey);

/* Starts a key change. `done` is called when the log names the new key, or with the failure. It may
 * be called from inside this call. */
void node_rekey_begin(struct node_rekey *rekey, node_log_done_fn *done, void *context);
