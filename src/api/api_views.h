// SPDX-License-Identifier: ISC
#pragma once

/* The typed contents of answers. A backend fills these and the api writes the JSON, so that every
 * node uses the same format. Text pointers are borrowed for the call only; a NULL or empty text is
 * left out of the JSON, and so is a number whose comment says so. */

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "api/api_image.h"
#include "lib/base/advice.h"
#include "lib/base/error.h"
#include "lib/model/facts.h"
#include "lib/base/id.h"
#include "lib/base/name.h"
#include "lib/model/vm.h"

enum { API_SCHEMA = 1 };

enum api_node_state { API_NODE_ALIVE, API_NODE_SUSPECT, API_NODE_DEAD, API_NODE_LEFT };

struct api_node_view {
    struct ppn_node_id id;
    const char *name;
    const uint8_t *mesh_address; /* 16 bytes, or NULL */
    enum api_node_state state;
    const char *state_detail; /* "daemon gone, machine reachable", in words; or NULL */
    bool unsteady;            /* it answers, and is not counted as alive yet */
    uint32_t epoch, incarnation;
    bool self;
    bool revocation_pending;           /* it has not confirmed the last revocation */
    uint32_t rights;                   /* PPN_RIGHT_* */
    const struct ppn_profile *profile; /* NULL: nothing heard of it yet */
    int64_t lease_until_unix_ms;       /* 0: it is a member for ever; left out */
    uint32_t given_label_count;        /* the first N labels of the profile come from an admin */
    const struct ppn_load *load;       /* NULL likewise */
    uint64_t memory_free_bytes;        /* as placement counts it; shown if load is set */
    bool relays;                       /* it forwards through the relay of the node that answers */
    uint64_t relayed_bytes, relayed_over_rate_packets; /* of its packets; shown if relays */
    int64_t seen_ms_ago;                               /* -1: never, or itself */
    int64_t round_trip_us;                             /* -1: unknown */
    const char *path; /* "lan", "public", "punched", "relayed", "tcp", "relayed-tcp", "direct" (not
                         probed), "plain" */
    const char *sealing, *sealing_cause, *sealing_fix; /* node_sealing_state; NULL: left out */
    struct ppn_advice sealing_advice;
    bool sealing_pinned;
};

struct api_vm_view {
    struct ppn_vm_info info;
    struct ppn_node_id node_id;
    const char *node;
    const char *asked_by;  /* the machine on which somebody asked for it */
    bool by_id_only;       /* no machine with `operate` stands for its name */
    bool node_down;        /* its node is dead: info is the last that was heard */
    int64_t clock_lead_ms; /* taken off replica_unix_ms, because its node's clock is ahead */
    enum ppn_cpu_type cpu_now, cpu_next; /* they differ if a restart would change the guest's CPU */
    char cpu_limited_by[PPN_NAME_MAX + 1]; /* the machine that keeps the pool at the VM's type */
};

enum api_record_state { API_RECORD_UNCHECKED, API_RECORD_OK, API_RECORD_WRONG };

/* What an internal domain has in addition to a port. */
struct api_internal_view {
    uint8_t office_address[16]; /* zero: it is not published in the office */
    char caa[PPN_ACME_ACCOUNT_MAX + 64]; /* the value of its CAA record; "" without an account */
    bool awaits_account;                 /* the app is about to report its account */
    enum api_record_state public_dns, office_dns, caa_dns;
    const char *renewal_problem; /* why it cannot get a certificate, or NULL */
};

/* A published port. */
struct api_port_view {
    const char *vm; /* "": this machine may not handle it */
    struct ppn_request_id vm_id;
    const char *domain; /* "": a port */
    uint16_t port, vm_port;
    bool udp;
    const char *node; /* the answering node; NULL: none */
    bool lan_only;    /* clients elsewhere get no answer */
    struct ppn_node_id signer;
    uint32_t address_count;
    uint8_t addresses[PPN_ENDPOINTS_MAX][16]; /* where people find it */
    const char *problem;                      /* why it does not answer, or NULL */
    const char *withheld_by; /* the node that would answer behind a known router, or NULL */
    struct ppn_advice problem_advice;
    bool is_internal;
    struct api_internal_view internal;
};

enum api_mesh_mode { API_MESH_STARTING, API_MESH_KERNEL, API_MESH_USERSPACE, API_MESH_PLAIN };

/* The gossip traffic of this node since its start. Bytes are encoded payloads. */
struct api_gossip_view {
    uint64_t packets_sent, packets_received;
    uint64_t membership_bytes_sent; /* all but the signed heartbeats */
    uint64_t heartbeat_bytes_sent;
    uint64_t rejected; /* items thrown away as forged or malformed */
    uint64_t deferred; /* packets held back by the bandwidth cap */
    uint32_t health;   /* Lifeguard's multiplier of this node: 0 is healthy */
};

/* The relay of this node, since it started. */
struct api_relay_view {
    uint16_t port;
    uint32_t members, mailboxes, binds; /* now */
    uint64_t forwarded_packets, forwarded_bytes;
    /* Dropped packets, by reason. */
    uint64_t unbound;   /* from an address that nobody bound, or no WireGuard packet */
    uint64_t one_sided; /* the other end is not bound */
    uint64_t over_rate; /* a node exceeded its rate limit */
    uint64_t forged;    /* path packets that no member made, or repeated ones */
    uint64_t not_taken; /* this machine could not send them */
    /* For nodes without UDP. */
    uint16_t tcp_port; /* 0: none, and the others are zero */
    uint64_t tcp_connections, tcp_refused, tcp_bytes, tcp_dropped_packets;
};

struct api_status {
    const char *network; /* name; NULL before the first join */
    struct ppn_hash network_id;
    struct ppn_node_id id;
    const char *name;
    const char *version;
    const uint8_t *mesh_address; /* 16 bytes, or NULL */
    const char *phase;           /* "starting", "joining", "waiting for approval", "member", ... */
    const char *phase_code;      /* the same in one word, for programs */
    struct ppn_advice phase_advice;
    const char *words;           /* people compare them while it waits; NULL: left out */
    enum api_mesh_mode mesh;
    const char *mesh_interface;
    uint16_t listen_port;
    bool no_recovery;           /* losing one key would leave the pool without an admin */
    bool admin;                 /* an admin key is on this node */
    const char *admin_key_file; /* where, for a person on this machine; NULL: none */
    bool cordoned;
    uint32_t nodes_alive, nodes_suspect, nodes_dead;
    uint32_t vms_here, vms_running_here;
    uint32_t joins_waiting;
    uint64_t log_entries;
    struct ppn_hash log_head; /* digest of the log; equal on nodes that agree. Zero: left out */
    int64_t uptime_ms;
    uint32_t endpoint_count; /* where a joiner may try this node */
    const struct ppn_candidate *endpoints;
    struct api_gossip_view gossip;
    const struct api_relay_view *relay; /* NULL: nothing is relayed here */
    bool udp_blocked;                   /* relays answer over TCP alone */
    const char *problem; /* a problem and the next step; NULL: none */
    struct ppn_advice problem_advice;
};

struct api_join_view {
    struct ppn_node_id id;
    const char *name;
    const char *address; /* from where it asked, as text */
    int64_t asked_unix_ms;
    const struct ppn_profile *offers; /* may be NULL */
    bool invited;
    bool lease_ended;      /* it was a member, and is one again when its lease is renewed */
    const uint8_t *wg_key; /* 32 bytes, public; NULL: left out */
    const uint8_t *wg_proof_key, *wg_proof_signature; /* 32 and 64 bytes, likewise */
    const char *words;                                /* that people compare; NULL: left out */
};

struct api_log_entry_view {
    struct ppn_hash id;
    const char *kind; /* "genesis", "admit", ... */
    struct ppn_node_id author;
    const char *author_name;        /* NULL: not a member (an admin key of its own) */
    uint64_t sequence;              /* of its author */
    int64_t unix_ms;                /* as the author claims */
    const char *subject;            /* the name of its subject (an invite: its id), or NULL */
    struct ppn_node_id subject_id;  /* zero: none */
    bool effective;                 /* false: overruled by the fold */
    const char *text;               /* the entry in words */
    const struct ppn_hash *parents; /* parent_count of them */
    uint32_t parent_count;
};

/* One node in the answer to "where would this go". */
struct api_placement_row {
    struct ppn_node_id id;
    const char *node;
    bool fits;
    uint32_t rank;      /* 1 is the first choice; 0 when it does not fit */
    const char *reason; /* why it does not fit, or why it ranks lower */
    struct ppn_advice advice;
};

enum { API_CANDIDATES_MAX = 16 };

/* A candidate path that was tried. */
struct api_candidate_view {
    const char *path;         /* as in api_node_view */
    const char *endpoint;     /* the node's, or its mailbox at the relay */
    const char *relay;        /* name; or NULL */
    const char *state;        /* "used", "spare", "narrow", "resting", "lost", "silent", "no-relay",
                                 "no-mailbox", "peer-away" */
    const char *reason;       /* why it is not the one in use, in words */
    int64_t round_trip_us;    /* -1: unknown */
    int64_t loss_per_mille;   /* -1: unknown */
    int64_t answered_ms_ago;  /* -1: never */
    uint64_t asked, answered; /* probes */
    uint32_t mtu;             /* of packets inside the mesh; 0: unknown */
};

struct api_path_view {
    struct ppn_node_id id;
    const char *node;
    const char *path;         /* as in api_node_view, or "none" or "self" */
    const char *endpoint;     /* where packets go now, as text; or NULL */
    int64_t handshake_ms_ago; /* -1: never */
    int64_t round_trip_us;    /* -1: unknown */
    int64_t loss_per_mille;   /* -1: unknown */
    uint64_t received_bytes, sent_bytes;
    const char *reason;   /* why this path, in words */
    const char *advice;   /* what the person can do; or NULL */
    struct ppn_advice steps; /* of that advice */
    int64_t since_ms_ago; /* since the path is in use; -1: not probed, or not proven */
    uint32_t mtu;         /* of packets inside the mesh to that node; 0: as the interface has */
    const char *relay;    /* name; or NULL */
    uint32_t candidate_count;
    struct api_candidate_view
        candidates[API_CANDIDATES_MAX]; /* the one in use first, then the best first */
};

struct api_login_view {
    const char *id; /* of the VM */
    const char *user;
    const char *host_key;    /* of its SSH server: "ssh-ed25519 AAAA..." */
    const char *certificate; /* for the person's key, good for some minutes */
    bool no_cloud_init;      /* then the guest does not know the certificate's authority */
};

struct api_invite_view {
    const char *id;    /* fingerprint of its key, as the log and ppn invites call it */
    const char *token; /* the whole token, shown once */
    uint32_t uses;
    int64_t expires_unix_ms;
};

/* A step of a run, a fetch or an upload, for people and for --json. */
struct api_progress {
    const char *stage; /* one word: "placing", "preparing", "fetching", "starting", ... */
    const char *node;  /* where; or NULL */
    const char *text;  /* for people */
    int percent;       /* 0..100; -1: unknown, left out */
};

enum api_event_type {
    API_EVENT_NODE_ALIVE,
    API_EVENT_NODE_SUSPECT,
    API_EVENT_NODE_DEAD,
    API_EVENT_NODE_LEFT,
    API_EVENT_NODE_UPDATED,
    API_EVENT_JOIN_REQUESTED,
    API_EVENT_JOIN_ENDED, /* admitted, denied, or went away */
    API_EVENT_LOG_ENTRY,
    API_EVENT_VM_UPDATED, /* a new VM, or any change people see */
    API_EVENT_VM_REMOVED,
    API_EVENT_ALARM,
    API_EVENT_TASK_UPDATED, /* it began, has a new step, or ended */
    API_EVENT_SYNCED,       /* the present state was sent; changes follow */
    API_EVENT_COUNT
};

/* Exactly the view that belongs to the type is set, the others NULL. VM_REMOVED needs vm.info.id,
 * vm.info.name and vm.node only. */
struct api_event {
    enum api_event_type type;
    int64_t time_monotonic_ns; /* CLOCK_MONOTONIC of the node that answers */
    int64_t time_unix_ms;
    const struct api_node_view *node;
    const struct api_vm_view *vm;
    const struct api_join_view *join;
    const struct api_log_entry_view *entry;
    struct json_t *alarm, *task;
};

/* "alive", "node-suspect", ...: the words used in JSON. Never NULL. */
const char *api_node_state_name(enum api_node_state state);
const char *api_kvm_name(enum ppn_kvm_level level);
const char *api_event_name(enum api_event_type type);
const char *api_mesh_name(enum api_mesh_mode mode);
