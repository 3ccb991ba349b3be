// SPDX-License-Identifier: ISC
#pragma once

/* The data that the files paths*.c share. */

#include <stdbool.h>
#include <stdint.h>

#include "lib/model/facts.h"
#include "lib/base/id.h"
#include "lib/os/os_loop.h"
#include "wg/path.h"
#include "wg/path_replay_window.h"
#include "wg/wg.h"
#include "pool/wire/path.h"

/* Members beyond this number get no pings. path_next_endpoint chooses their endpoint. */
enum { NODE_PATHS_MAX = 256 };

struct node_pool;
struct node_networks;
struct node_probe_requests;
struct node_fallback;
struct os_raw_udp;

struct member_path {
    struct ppn_node_id id;
    uint64_t tag;
    struct wire_path_key key, relay_key;
    struct path_replay_window window; /* of its requests */
    bool has_profile, is_public;
    struct ppn_profile profile; /* with the lead as its first candidate */
    struct ppn_endpoint lead;   /* see node_mesh_lead */
    struct ppn_instant probe_requested_at; /* time of its last probe request */
    struct ppn_instant remind_at;          /* see tell in paths_step.c */
    uint64_t rx_bytes;                     /* from it, at the last step */
    bool proven;                           /* the path in use was proven after the last step */
    uint16_t keepalive_s, mtu;             /* the last values that mesh.c got */
    struct ppn_endpoint logged;            /* the endpoint in the last log line; port 0: none */
    struct path core;
    struct ppn_instant deadline; /* of the core, after its last step */
};

struct node_paths {
    const struct node_pool *pool;
    const struct node_networks *networks;
    bool behind_nat;
    void *context; /* of on_event */
    void (*on_event)(void *context, const struct wg_event *event);
    void (*on_answer)(void *context, const struct ppn_node_id *from, uint64_t nonce);
    void (*on_other)(void *context, const struct ppn_endpoint *from, struct ppn_slice datagram);
    struct os_raw_udp *raw;
    struct node_fallback *fallback;             /* NULL: this node has a public address */
    uint64_t fallback_nonce;                    /* of the fallback's last ping; counts up */
    struct node_probe_requests *probe_requests; /* NULL: its port is not free */
    struct os_timer timer;
    uint64_t tag, counter;
    struct ppn_endpoint seen_by_node,
        seen_by_relay; /* our endpoint as others see it; port 0: unknown */
    bool crowded;      /* there are more members than NODE_PATHS_MAX; it is logged */
    uint32_t count;
    struct member_path *members[NODE_PATHS_MAX];
    struct path_updates updates;
};
