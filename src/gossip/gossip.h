// SPDX-License-Identifier: ISC
#pragma once

/* The gossip core. It finds out which members are alive, and it spreads each member's signed items
 * to all other members. It opens no socket, reads no clock and knows no addresses.
 *
 * 1. Every member has K observers. A hash chooses them, so all nodes know them (rings.c).
 * 2. Two members that observe each other exchange one ping per round. When no answer comes, the
 *    sender repeats the ping and asks the other observers to ping too: the indirect probe
 *    (detector.c, probe.c).
 * 3. An observer signs a report about the result. Every node counts the reports and decides for
 *    itself: alive, suspect, unreachable or dead (quorum.c, verdict.c).
 * 4. A member that two observers report signs a higher incarnation. This refutation voids all
 *    reports about the lower one (self.c).
 * 5. News travels on every packet (spread.c). Anti-entropy repairs lost news (sync.c).
 *
 * This is SWIM (Das, Gupta, Motivala, 2002) with Lifeguard (Dadgar, Phillips, Currey, 2018) and the
 * observers of Rapid (Suresh et al., 2018). It differs from SWIM in four points:
 *
 * - Observers are fixed, not random, so the time to notice a death does not grow with the network.
 * - A probe repeats its ping, and one report is not enough. So lost packets and slow nodes make
 *   nobody suspect.
 * - Every item is signed by its author, so nobody can speak for others.
 * - A node that reaches only a minority of the members declares nobody dead, only unreachable.
 *
 * The caller gives events in this order: MEMBERS, RESTORE (the persisted items), SELF_BODY of both
 * planes, START. It answers PERSIST_EPOCH with EPOCH_PERSISTED, and only then does the core send.
 * Only TICK runs timers. Give all waiting PACKETs before a TICK that is due, or an answer that has
 * arrived counts as missing. docs/internals/gossip.md has the bytes, the times and the numbers. */

#include <stdbool.h>
#include <stdint.h>

#include "lib/base/error.h"
#include "lib/base/id.h"
#include "lib/base/limits.h"
#include "lib/base/slice.h"
#include "lib/base/time.h"
#include "gossip/gossip_msg.h"

struct gossip;
struct gossip_pool;

/* Signs and verifies items. gossip_ed25519 is the real one; a simulator may use a stub. The
 * transcript holds the protocol, the network, the author and the item. */
struct gossip_crypto {
    void *context;
    void (*sign)(void *context, struct ppn_slice transcript,
                 uint8_t signature[static GOSSIP_SIGNATURE_SIZE]);
    bool (*verify)(void *context, const struct ppn_node_id *author, struct ppn_slice transcript,
                   const uint8_t signature[static GOSSIP_SIGNATURE_SIZE]);
};

/* Ed25519 of libsodium. `secret_key` (64 bytes) must live as long as this is in use. */
struct gossip_crypto gossip_ed25519(const uint8_t *secret_key);

/* Except for the first three fields, 0 means the default. */
struct gossip_config {
    struct ppn_node_id self;
    struct ppn_hash network;
    struct gossip_crypto crypto;
    struct ppn_duration probe_period; /* default: 1 s up to 8 members, then 440 ms */
    uint32_t bandwidth_bytes_s;       /* the most that this node sends; default 16 KiB */
    uint32_t observers;               /* K, observers of one member, an even number; default 8 */
    struct gossip_pool *pool;         /* for several cores in one process; NULL: its own */
};

enum { GOSSIP_OBSERVERS_MAX = 16, GOSSIP_HEALTH_MAX = 8 };

/* NULL: out of memory. The seed must differ between nodes and starts. */
struct gossip *gossip_init(const struct gossip_config *config, struct ppn_instant now,
                           uint64_t seed);
void gossip_free(struct gossip *gossip);

/* Holds node ids, ring positions and signed items for all cores that share the pool. So a simulator
 * of N nodes stores N items and not N*N. NULL: out of memory. */
struct gossip_pool *gossip_pool_new(void);
void gossip_pool_free(struct gossip_pool *pool); /* free its cores first */

enum gossip_plane { GOSSIP_PLANE_PROFILE, GOSSIP_PLANE_LOAD };

enum gossip_state {
    GOSSIP_UNKNOWN, /* admitted, but not heard of since this node started */
    GOSSIP_ALIVE,
    GOSSIP_SUSPECT,     /* several observers report it; it gets no new VMs */
    GOSSIP_UNREACHABLE, /* lost, but perhaps alive: the fault may be on this side */
    GOSSIP_DEAD,        /* enough observers report it; see enum gossip_cause */
    GOSSIP_LEFT         /* it left by itself */
};

enum gossip_cause {
    GOSSIP_CAUSE_NONE,
    GOSSIP_CAUSE_NO_ANSWER, /* the machine cannot be reached */
    GOSSIP_CAUSE_REFUSED,   /* the machine answers, but ppn-node does not run on it */
    GOSSIP_CAUSE_DEGRADED   /* most packets to it are lost (SUSPECT only) */
};

/* Why the state of a member changed. */
enum gossip_reason {
    GOSSIP_REASON_NONE,
    GOSSIP_REASON_LIFE,      /* it signed a new LIFE item: it starts, refutes or leaves */
    GOSSIP_REASON_HEARD,     /* it sent a packet */
    GOSSIP_REASON_PEER,      /* a peer says that it is alive */
    GOSSIP_REASON_ANSWERED,  /* it answered a ping */
    GOSSIP_REASON_REPORTS,   /* enough observers report it */
    GOSSIP_REASON_TIMEOUT,   /* it did not refute the reports in time */
    GOSSIP_REASON_WITHDRAWN, /* too few observers still report it */
    GOSSIP_REASON_FLAPPING   /* it died and returned again and again */
};

enum gossip_event_kind {
    GOSSIP_EVENT_TICK,            /* gossip_deadline has come */
    GOSSIP_EVENT_PACKET,          /* `packet` came from `node` */
    GOSSIP_EVENT_SELF_BODY,       /* this node's `plane` is now `bytes` */
    GOSSIP_EVENT_MEMBERS,         /* the log's members changed: `nodes`, `count`, `added` */
    GOSSIP_EVENT_RESTORE,         /* `bytes` of an earlier PERSIST_ITEM */
    GOSSIP_EVENT_START,           /* `epoch`: the last persisted one or higher; 0: none */
    GOSSIP_EVENT_EPOCH_PERSISTED, /* `epoch` of PERSIST_EPOCH is on disk */
    GOSSIP_EVENT_REFUSED,         /* the kernel of `node` answered: nobody listens (ICMP) */
    GOSSIP_EVENT_SUSPENDED,       /* the clocks show that this machine slept, or the time jumped */
    GOSSIP_EVENT_LEAVE            /* tell the others; carry out the updates, then stop */
};

/* The fields that `kind` names are used. All memory is borrowed for the call. */
struct gossip_event {
    enum gossip_event_kind kind;
    struct ppn_node_id node;
    const struct gossip_packet *packet;
    enum gossip_plane plane;
    struct ppn_slice bytes;
    const struct ppn_node_id *nodes;
    uint32_t count;
    bool added; /* of MEMBERS: added or removed */
    uint32_t epoch;
};

enum gossip_action_kind {
    GOSSIP_DO_SEND,          /* `packet` to `node` */
    GOSSIP_DO_PERSIST_EPOCH, /* `epoch`, durably, then say EPOCH_PERSISTED */
    GOSSIP_DO_PERSIST_ITEM,  /* view row: key (`node`, `item_kind`), value `bytes` */
    GOSSIP_DO_FORGET,        /* delete the view rows of `node` */
    GOSSIP_DO_MEMBER,        /* `node` changed: `what`, `was`, `state`, `cause`, `reason` */
    GOSSIP_DO_CLONE,         /* `node` signed two different items with the same number */
    GOSSIP_DO_FORGED         /* `node` sent an item with a wrong signature */
};

/* Bits of gossip_action.what: which part of the member changed. */
enum {
    GOSSIP_CHANGED_STATE = 1,
    GOSSIP_CHANGED_PROFILE = 2,
    GOSSIP_CHANGED_LOAD = 4,
    GOSSIP_CHANGED_PATH = 8 /* this node's own link to it became bad, or good again */
};

struct gossip_action {
    enum gossip_action_kind kind;
    struct ppn_node_id node;
    const struct gossip_packet *packet;
    uint32_t epoch;
    enum gossip_item_kind item_kind;
    struct ppn_slice bytes;
    uint32_t what;
    enum gossip_state was, state;
    enum gossip_cause cause;
    enum gossip_reason reason; /* of a change of state */
};

/* Carry the actions out in this order. The memory belongs to the core until the next step of any
 * core of the same pool. */
struct gossip_update {
    const struct gossip_action *actions;
    uint32_t count;
};

/* Bad input from other members changes nothing and returns PPN_OK; gossip_counters counts it.
 * Errors are the caller's:
 *
 *     TOO_BIG              a body over its limit
 *     FULL                 more than PPN_MEMBERS_MAX members
 *     EXISTS               a member has the same tag as another one; the rest is added
 *     INVALID, SIGNATURE   a damaged RESTORE row
 *     NO_MEMORY */
enum ppn_error gossip_step(struct gossip *gossip, struct ppn_instant now,
                           const struct gossip_event *event,
                           struct gossip_update *update) PPN_CHECK;

/* When the next TICK is due. */
struct ppn_instant gossip_deadline(const struct gossip *gossip);

/* One member in this node's view, itself included. The slices live until the next step. */
struct gossip_member {
    struct ppn_node_id id;
    enum gossip_state state;
    enum gossip_cause cause;
    bool watched; /* with REFUSED: this node pings it, and would notice that it is switched off */
    bool self;
    bool path_degraded;          /* this node's own link to it is bad */
    uint32_t epoch, incarnation; /* 0, 0: unknown */
    uint32_t profile_sequence, load_sequence;
    struct ppn_slice profile, load; /* size 0: none yet */
    uint32_t rtt_us;                /* smoothed; 0: not measured */
    struct ppn_instant heard;       /* last packet from it; ns INT64_MIN: never */
    struct ppn_instant since;       /* when the present state began */
};

/* PPN_ERROR_NOT_FOUND: not a member. */
enum ppn_error gossip_member(const struct gossip *gossip, const struct ppn_node_id *id,
                             struct gossip_member *member) PPN_CHECK;

/* All members in any order. Start with *cursor = 0; false at the end. */
bool gossip_next(const struct gossip *gossip, uint32_t *cursor, struct gossip_member *member);

/* Two nodes with equal views have equal digests. Loads do not count. */
uint64_t gossip_view_digest(const struct gossip *gossip);

/* For `ppn status`, benchmarks and the simulator. All count from gossip_init on. */
struct gossip_counters {
    uint64_t packets_sent, packets_received;
    uint64_t bytes_membership; /* sent, without LOAD items; an upper bound */
    uint64_t bytes_load;
    uint64_t verified, rejected; /* signatures checked; bad items dropped */
    uint64_t probes, checks;
    uint64_t deferred; /* packets held back by the bandwidth cap */
    uint32_t health;
};

void gossip_counters(const struct gossip *gossip, struct gossip_counters *counters);
