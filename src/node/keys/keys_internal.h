// SPDX-License-Identifier: ISC
#pragma once

/* What keys.c, which runs the core, shares with the files beside it. There are up to two instances
 * of struct node_keys, each with its own core and file. The first is for the pool key, and owns the
 * second, which is for the sealing key. */

#include "lib/base/limits.h"
#include "lib/host/boot.h"
#include "lib/os/os_child.h"
#include "lib/os/os_loop.h"
#include "node/keys/keys.h"
#include "node/keys/release_file.h"
#include "node/keys/router.h"
#include "pool/keys/keys_core.h"

enum { NODE_KEYS_WANTED_MAX = 2 * PPN_VMS_MAX }; /* this node's VMs, and as many incoming ones */

/* The pinned machines, as last announced through `sealing_changed`. */
struct node_pin_states {
    uint32_t count;
    struct node_pin_state {
        struct ppn_node_id id;
        const char *word;
        bool failing; /* it runs, and is not sealed */
        bool alarm;
        struct ppn_instant alarm_at; /* used if only a fresh quote is missing */
    } list[ATTEST_MACHINES_MAX];
};

struct node_keys {
    struct node_keys_config config;
    struct keys *core; /* from sodium_malloc: never in swap or a core dump */
    struct vm_host *host;
    struct os_timer tick;
    struct ppn_instant tick_at;
    struct os_closure turn;
    struct node_router router;

    struct node_release_file file;
    const struct keys_stored *writing;
    struct ppn_failure write_result;  /* set by the worker thread */
    struct ppn_failure write_failure; /* the result of the last finished write */

    uint32_t wanted_count;
    struct ppn_vm_lock wanted[NODE_KEYS_WANTED_MAX];

    bool relock_due;
    struct keys_pool_public relocked_to;

    node_keys_done_fn *done;
    void *done_context;
    struct ppn_node_id unlocking;

    struct keys_view view; /* as last announced through `changed` */
    bool told_rival;

    /* Only in the instance for the pool key. */
    struct node_keys *sealing; /* NULL until it is needed */
    /* until then, a rotation here does not need the current recovery phrase */
    struct ppn_instant new_phrase_until;

    /* Only in the instance for the sealing key. */
    struct node_keys *pool_keys;
    struct host_boot boot;
    struct os_child *quoting;
    bool told_tpm;
    struct node_pin_states pins;
    struct ppn_instant follow_at; /* the helpers are not changed before this time */
};

/* Whether this is the instance for the sealing key. */
static inline bool node_keys_attests(const struct node_keys *keys)
{
    return keys->pool_keys != NULL;
}

/* The text that is appended to this instance's log lines. */
static inline const char *node_keys_label(const struct node_keys *keys)
{
    return node_keys_attests(keys) ? " key=sealing" : "";
}

/* Creates keys->sealing, unless it exists. Returns false if memory runs out or its file cannot be
 * read. */
bool node_keys_open_sealing(struct node_keys *keys);

/* ---- inputs.c ---- */

void node_keys_turn_soon(struct node_keys *keys);
void node_keys_poll_router(struct node_keys *keys, bool slept);
/* Gives the core the current members and network, and schedules a turn. Returns the current
 * time. */
struct ppn_instant node_keys_refreshed(struct node_keys *keys);

/* ---- orders.c ---- */

/* Whether this key is the instance's current key. */
bool node_keys_is_present(const struct node_keys *keys, const struct keys_pool_secret *secret);
enum ppn_error node_keys_explain(const struct node_keys *keys, enum ppn_error error,
                                 struct ppn_failure *failure);
/* Waits for a request that the core has accepted, or else describes `error` in `failure`. */
enum ppn_error node_keys_await(struct node_keys *keys, enum ppn_error error,
                               node_keys_done_fn *done, void *context, struct ppn_failure *failure);

/* ---- sealing_watch.c ---- */

/* For the instance of the sealing key, after each turn. */
void node_sealing_watch(struct node_keys *keys);

/* ---- tpm.c ---- */

void node_keys_read_boot(struct node_keys *keys);
void node_keys_quote(struct node_keys *keys, const struct ppn_hash *nonce);

/* ---- vm_locks.c ---- */

void node_keys_relock(struct node_keys *keys);
/* Answers the VMs that need no helper, because an entered phrase opens their lock or because no key
 * of this pool opens it. For the other VMs it asks the core for the key. */
void node_keys_sort_wanted(struct node_keys *keys);
void node_keys_answer_wanted(struct node_keys *keys, const struct keys_update *update);
