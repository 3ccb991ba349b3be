// SPDX-License-Identifier: ISC
#pragma once

/* Shared by the wg core's files only. */

#include "wg/wg.h"

/* A member. */
struct wg_peer {
    struct ppn_node_id node;
    struct wg_key key;
    struct wg_allowed allowed;    /* first the /96 of the node itself */
    size_t single_first;          /* its single addresses begin here in wg->singles */
    struct ppn_endpoint endpoint; /* the last one from a PATH event or the device; port 0: none */
    struct ppn_endpoint good;     /* the last that worked, else the first known; port 0: none */
    bool due;                     /* the device does not have that endpoint yet */
    bool proven;                  /* the peer answered pings there */
    uint16_t keepalive_s, mtu;
    uint16_t route_mtu; /* as on the device; 0: the peer has no own routes */
    bool add_again;     /* remove it and add it again, so that it starts a session at once */
    /* Its path is proven. If there is no session by this time, the handshake was lost. */
    struct ppn_instant add_again_at;
    uint32_t add_again_tries;
};

/* The index of a peer by key or by address, which is padded with zeros. */
struct wg_index {
    uint8_t bytes[WG_KEY_SIZE];
    uint32_t peer;
};

/* A peer on the device, and the state of its path. */
struct wg_entry {
    struct wg_observed seen; /* the state at seen_at */
    struct ppn_instant seen_at;
    struct ppn_instant tried_at; /* when it got the present endpoint */
    uint64_t tx_at_try; /* tx_bytes at that time: if it did not grow, the endpoint was not tried */
    struct ppn_instant heard_at;  /* when rx_bytes last grew */
    uint64_t tx_at_heard;         /* tx_bytes at that time; later bytes got no answer */
    struct ppn_instant unwell_at; /* when the path last stopped working */
    struct ppn_duration dwell;    /* how long the endpoint is tried */
    uint32_t tries;               /* endpoints tried since the last session */
};

/* wg_session.c */

/* The last handshake is recent, and packets get answers. */
bool wg_path_good(const struct wg_entry *entry, struct ppn_instant now);

/* The keys of the last handshake are still valid. */
bool wg_session_alive(const struct wg_entry *entry, struct ppn_instant now);

/* Whether packets were sent since the peer got its present endpoint. */
bool wg_path_tried(const struct wg_entry *entry);

/* Notes that the device now has another endpoint. */
void wg_entry_tried(struct wg *wg, struct wg_entry *entry, struct ppn_instant now);

/* wg_singles.c */

/* Lists the single addresses of members and devices. NULL: no memory. The caller frees it. */
struct wg_single *wg_singles_take(const struct wg_event *event, size_t *count);
/* Gives the peer its own addresses from that list. */
void wg_singles_give(const struct wg_single *singles, size_t count, struct wg_peer *peer);

/* wg_diff.c */

bool wg_allowed_equal(const struct wg_allowed *a, const struct wg_allowed *b);

/* Computes the next batch from the difference between members and entries. False: there is no
 * difference. Writes all of *update. */
bool wg_diff(const struct wg *wg, struct ppn_instant now, struct wg_update *update);

/* After wg_diff found nothing: whether a peer waits for a read before it is added again. */
bool wg_diff_needs_read(const struct wg *wg, struct ppn_instant now);

/* Updates the entries after a batch was applied. The memory for its additions is reserved
 * already. */
void wg_diff_applied(struct wg *wg, struct ppn_instant now, const struct wg_update *update);

/* wg.c */

struct wg_entry *wg_entry_find(const struct wg *wg, const struct wg_key *key);
struct wg_peer *wg_peer_by_key(const struct wg *wg, const struct wg_key *key);
