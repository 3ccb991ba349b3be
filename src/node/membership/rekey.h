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

#include "base/error.h"
#include "base/id.h"
#include "base/time.h"
#include "node/membership/log.h"

struct node_pool;
struct node_rekey;

/* The WireGuard device, of which there is none while there is no mesh. */
struct node_rekey_hooks {
    void *context;
    bool (*device)(void *context);
    /* The device has this private key from now on. */
    void (*use)(void *context, const uint8_t private_key[static 32]);
    /* How long ago it shook hands with a member; false: never. */
    bool (*handshake)(void *context, const struct ppn_node_id *id, struct ppn_duration *age);
};

struct node_rekey_config {
    struct node_pool *pool; /* its identity gets the new key */
    struct node_log *log;
    struct node_rekey_hooks hooks;
};

/* NULL: out of memory. */
struct node_rekey *node_rekey_open(const struct node_rekey_config *config);
/* After the worker is closed. NULL is allowed. */
void node_rekey_close(struct node_rekey *rekey);

/* The key that the device has, or is to be made with. */
void node_rekey_keys(const struct node_rekey *rekey, uint8_t private_key[static 32],
                     uint8_t public_key[static 32]);

/* What to do when the log names a key that this node does not hold: its disk is an older copy. Else
 * NULL. */
const char *node_rekey_problem(const struct node_pool *pool);

/* The fold changed: whether it names the new key. */
void node_rekey_check(struct node_rekey *rekey);

/* A person wants a new key. done comes once the log names it, or with the failure; perhaps inside
 * the call. */
void node_rekey_begin(struct node_rekey *rekey, node_log_done_fn *done, void *context);
