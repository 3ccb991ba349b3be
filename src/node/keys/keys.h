// SPDX-License-Identifier: ISC
#pragma once

/* The daemon's side of the pool key: the shell of pool/keys/keys_core.h (docs/internals/encryption.md).
 * It does not check who asks; the API does. Secrets are copied, and the caller wipes its own. */

#include "lib/base/error.h"
#include "pool/keys/keys_view.h"
#include "pool/keys/vm_key.h"

struct keys_observation;
struct node_keys;
struct node_link;
struct node_peers;
struct node_pool;
struct vm_host;
struct wire_peer_frame;

enum { NODE_KEYS_PHRASE_S = 30 * 60 }; /* how long a typed phrase is held */

/* ---- queries ---- */

/* The instance for the sealing key (sealing.h). It is NULL in a pool that has never had one, which
 * node_keys_public and node_keys_view accept. */
struct node_keys *node_keys_sealing(const struct node_keys *keys);
/* Returns the sealing key's instance for the lock of a sealed VM, and otherwise `keys`. */
const struct node_keys *node_keys_for(const struct node_keys *keys, const struct ppn_vm_lock *lock);
/* Whether the pool has the key for this lock: the current one, or one from before a rotation. */
bool node_keys_fit(const struct node_keys *keys, const struct ppn_vm_lock *lock);
/* Whether the member has recently shown this machine that it is sealed. Pass NULL for this machine
 * itself. */
bool node_keys_sealed(const struct node_keys *keys, const struct ppn_node_id *member);
/* Returns false if the pool has no key. `key` may be NULL. */
bool node_keys_public(const struct node_keys *keys, struct keys_pool_public *key);
/* Whether this member, which may be this node, waits for `ppn unlock`. */
bool node_keys_away(const struct node_keys *keys, const struct ppn_node_id *member);
/* Whether the member has shown that it is at home. Just after it starts, it is neither home nor
 * away. */
bool node_keys_at_home(const struct node_keys *keys, const struct ppn_node_id *member);
/* Whether this member may handle encrypted VMs here, or send one. This node itself always may.
 * Returns UNAUTHORIZED if the member is away, with a text that names the command to unlock it. A
 * rented node checks too, because a thief with the admin key can mark any machine as rented for a
 * while. */
enum ppn_error node_keys_allows(const struct node_keys *keys, const struct ppn_node_id *member,
                                struct ppn_failure *failure) PPN_CHECK;
void node_keys_view(const struct node_keys *keys, struct keys_view *view);

/* ---- what the owner does; one at a time (BUSY). After an error `done` is not called ---- */

/* Called once, from the loop, within seconds. On success, the change is on this machine's disk, and
 * the live members have had a moment to adopt it. The view shows which of them did. */
typedef void node_keys_done_fn(void *context, const struct ppn_failure *failure);

/* Gives the pool its key. All current members count as at home. If the pool already has this key,
 * only the default is set. Returns EXISTS if the pool has another key, and UNSUPPORTED if this
 * machine is rented. */
enum ppn_error node_keys_switch_on(struct node_keys *keys, const struct keys_pool_secret *secret,
                                   bool by_default, node_keys_done_fn *done, void *context,
                                   struct ppn_failure *failure) PPN_CHECK;

struct node_keys_change {
    bool sets_default, by_default;
    bool sets_helpers;
    uint32_t named_count; /* 0 means that any other member helps */
    struct ppn_node_id named[KEYS_NAMED_MAX];
};

/* Signs new settings with the pool key. A helper or an entered recovery phrase must supply that
 * key; otherwise `done` gets UNAUTHORIZED. Returns CONFLICT if the pool has no key, and INVALID if
 * a named member cannot help. */
enum ppn_error node_keys_change(struct node_keys *keys, const struct node_keys_change *change,
                                node_keys_done_fn *done, void *context,
                                struct ppn_failure *failure) PPN_CHECK;

/* Replaces the key of this instance. It needs the current key as node_keys_change does, and changes
 * nothing if the current key is already `successor`. Returns EXISTS if the pool had this key
 * before. */
enum ppn_error node_keys_rotate(struct node_keys *keys, const struct keys_pool_secret *successor,
                                node_keys_done_fn *done, void *context,
                                struct ppn_failure *failure) PPN_CHECK;

/* The owner declares that another member's current network is its home. Returns INVALID if the
 * member is this node, UNREACHABLE if it is not running, and UNAUTHORIZED if this machine is itself
 * away. */
enum ppn_error node_keys_unlock(struct node_keys *keys, const struct ppn_node_id *member,
                                node_keys_done_fn *done, void *context,
                                struct ppn_failure *failure) PPN_CHECK;

/* Holds the key of a typed recovery phrase for NODE_KEYS_PHRASE_S, replacing an earlier one, and
 * unlocks the VMs that wait for it. Any pool's phrase is accepted. *own is set if it is this
 * pool's, and the machine is then at home. Returns UNSUPPORTED if this machine is rented. */
enum ppn_error node_keys_hold(struct node_keys *keys, const struct keys_pool_secret *secret,
                              bool *own, struct ppn_failure *failure) PPN_CHECK;

bool node_keys_holds_phrase(const struct node_keys *keys);
/* While pinned, the keys of a held phrase do not expire. Their timeout starts over when they are
 * unpinned. */
void node_keys_pin_phrase(struct node_keys *keys, bool pinned);

/* Cancels the callback with this context. The work itself continues. */
void node_keys_forget(struct node_keys *keys, const void *context);

/* Call it when the owner admits a new member from this machine. If this machine is at home, so is
 * the new one. */
void node_keys_admitted(struct node_keys *keys, const struct ppn_node_id *member);

/* ---- for node.c ---- */

struct node_keys_config {
    const struct node_pool *pool;
    struct node_peers *peers;
    void *context;
    /* Fills in the address from which a member answers pings, unless it answers through a relay or
     * the address is unknown. */
    void (*observation)(void *context, const struct ppn_node_id *member,
                        struct keys_observation *observation);
    /* Asks for a newer observation of the member. */
    void (*observe)(void *context, const struct ppn_node_id *member);
    /* The view may have changed. */
    void (*changed)(void *context);
    /* node_sealing_state or node_sealing_alarm of this member has changed. */
    void (*sealing_changed)(void *context, const struct ppn_node_id *member);
};

/* Call it before the VMs load, since they ask for their keys then. */
enum ppn_error node_keys_open(const struct node_keys_config *config, struct node_keys **keys,
                              struct ppn_failure *failure) PPN_CHECK;
/* Sets the host whose VMs get keys. Pass NULL when the VMs close. */
void node_keys_serve(struct node_keys *keys, struct vm_host *host);
/* Call it after the worker is closed. NULL is allowed. */
void node_keys_close(struct node_keys *keys);

/* Implements the hook want_key of vm_host.h. */
void node_keys_want(struct node_keys *keys, const struct ppn_vm_lock *lock);
/* Call it when members, their permissions, their profiles or their liveness have changed. */
void node_keys_members(struct node_keys *keys);
/* Call it after the machine has slept. */
void node_keys_resumed(struct node_keys *keys);
enum ppn_error node_keys_frame(struct node_keys *keys, struct node_link *link,
                               const struct wire_peer_frame *frame) PPN_CHECK;
