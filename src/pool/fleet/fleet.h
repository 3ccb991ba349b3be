// SPDX-License-Identifier: ISC
#pragma once

/* Handles a request for a VM, from the first call until the VM runs. The origin (the node that a
 * person asked) and the target (the node that runs the VM) both keep durable records, and at the
 * end there is exactly one VM. This is a pure core: it knows no machine facts, no scores, no disks
 * and no QEMU. It asks the shell for candidates, for the fit check and for the work by actions, and
 * gets the answers as events. The top of fleet.c has the protocol, its invariants and a table of
 * failures.
 *
 * The order of calls: fleet_init; one RESTORE event for each stored row; START; then any events.
 *
 * The shell must carry out actions in the given order. PERSIST and FORGET may complete later. Then
 * the shell sends PERSISTED or PERSIST_FAILED with the ticket of the action; the core itself waits
 * where it must. Rows must reach the disk in the order of their actions. If an action sends a
 * message to this node itself, the shell hands it back as a MESSAGE event from this node. The shell
 * reports by NODE which nodes are DEAD or REMOVED: right after START, and whenever that changes. A
 * node in a restored row that is no longer a member is REMOVED.
 *
 * After a restart the core asks for the same work again, so a repeated action must do no harm:
 * - PREPARE starts from scratch, even if files of an earlier try are there.
 * - LAUNCH of a VM that runs already only reports that. If somebody removed the VM, the answer is
 *   VM_REMOVED, or LAUNCHED with NOT_FOUND.
 * - RELEASE also stops work that is going on. It succeeds if there is nothing to release. */

#include <stdbool.h>
#include <stdint.h>

#include "lib/base/error.h"
#include "lib/base/id.h"
#include "lib/base/limits.h"
#include "lib/base/slice.h"
#include "lib/base/time.h"
#include "lib/model/vm.h"
#include "pool/fleet/fleet_msg.h"

struct fleet;

enum {
    FLEET_REQUESTS_MAX = 4096,     /* kept at the origin, settled ones included */
    FLEET_REQUESTS_OPEN_MAX = 128, /* of these, not settled */
    FLEET_HOLDS_MAX = 4096,        /* kept at the target, tombstones included */
    FLEET_HOLDS_OPEN_MAX = 64,     /* of these, neither in service nor tombstones */
    FLEET_HOLDS_OPEN_PER_ORIGIN_MAX = FLEET_HOLDS_OPEN_MAX / 4, /* for each node but this one */
    FLEET_HOLDS_PER_ORIGIN_MAX = 1024,
    /* Holds that are reserved for this node's own requests. */
    FLEET_HOLDS_OPEN_OWN = 16,
    FLEET_HOLDS_OWN = 1024,
    FLEET_ATTEMPTS_MAX = 16,   /* of one request; after them it fails */
    FLEET_CANDIDATES_MAX = 32, /* from one ranking */
    FLEET_ACTIONS_MAX = 96 /* in one step; the rest comes in the next step, which is due at once */
};

/* Zero means the default, except in `self`. */
struct fleet_config {
    struct ppn_node_id self;
    struct ppn_duration retry_first;     /* 500 ms: until a message is sent again, doubling */
    struct ppn_duration retry_max;       /* 15 s */
    struct ppn_duration prepare_silence; /* 8 s without an answer: next candidate */
    struct ppn_duration prepare_max;     /* 1 h: a preparation without progress is given up */
    struct ppn_duration patience;        /* 2 min: an accepted request waits for a candidate */
    struct ppn_duration claim_patience;  /* 10 s: then a silent member counts as not reachable */
    struct ppn_duration fit_silence;     /* 5 s: the shell must answer CHECK_FIT by then */
    struct ppn_duration hold_query;      /* 30 s: a prepared target asks its origin */
    /* 10 min: the target releases a reservation if the origin is silent for this long, or does not
     * commit a prepared attempt */
    struct ppn_duration hold_release;
    struct ppn_duration clock_skew;   /* 60 s: between any two wall clocks */
    struct ppn_duration history_keep; /* 3 days: settled requests and tombstones */
    /* 1 day: an older commit that the target does not know is not done again */
    struct ppn_duration commit_trust;
};

/* The resources that a prepared VM reserves on the target, as the shell's fit check counted
 * them. */
struct fleet_reserve {
    uint64_t memory_bytes; /* with QEMU's overhead */
    uint64_t disk_bytes;
    uint32_t vcpus;
};

/* ---- the origin's and the target's states; the numbers are stored ---- */

enum fleet_request_state {
    FLEET_REQUEST_CLAIMING = 1,  /* asking the members whether they have this id; never stored */
    FLEET_REQUEST_FOLLOWING = 2, /* another origin owns the request; never stored */
    FLEET_REQUEST_PLACING = 3,   /* no attempt under way */
    FLEET_REQUEST_PREPARING = 4, /* attempt `attempt` at `node` */
    FLEET_REQUEST_COMMITTED = 5, /* the same attempt; the origin can no longer cancel it */
    FLEET_REQUEST_IN_SERVICE = 6,
    FLEET_REQUEST_FAILED = 7, /* no VM, code and reason say why */
    FLEET_REQUEST_LOST = 8    /* committed to a node that was removed, or too long ago */
};

enum fleet_hold_state {
    FLEET_HOLD_FITTING = 1,    /* the shell checks whether it fits; never stored */
    FLEET_HOLD_PREPARING = 2,  /* reserved; disk, seed and image are being made */
    FLEET_HOLD_PREPARED = 3,   /* stored as PREPARING: a restart prepares again */
    FLEET_HOLD_LAUNCHING = 4,  /* COMMIT has come */
    FLEET_HOLD_IN_SERVICE = 5, /* from now on the vm core manages the VM */
    FLEET_HOLD_RELEASING = 6,  /* a tombstone; the files are still to be removed */
    FLEET_HOLD_TOMB = 7        /* attempt `attempt` and all before it have ended */
};

/* Why a tombstone was written. A late COMMIT gets this as its answer. */
enum fleet_tomb { FLEET_TOMB_CANCELLED = 1, FLEET_TOMB_FAILED = 2, FLEET_TOMB_REMOVED = 3 };

/* An attempt that the origin abandoned, and whose CANCEL was not answered yet. */
struct fleet_abandoned {
    uint32_t attempt;
    struct ppn_node_id node;
};

/* ---- rows ---- */

enum fleet_row_kind { FLEET_ROW_REQUEST = 1, FLEET_ROW_HOLD = 2 };

/* Identifies a row: the table (kind) and the key (the request; for a hold also the origin). */
struct fleet_key {
    enum fleet_row_kind kind;
    struct ppn_request_id request;
    struct ppn_node_id origin; /* of HOLD; zero for REQUEST */
};

struct fleet_row {
    struct fleet_key key;
    uint32_t state; /* enum fleet_request_state or enum fleet_hold_state */
    uint32_t attempt;
    struct ppn_node_id node; /* REQUEST: the target of `attempt`, zero when there is none */
    int64_t created_unix_ms, changed_unix_ms;
    enum fleet_tomb tomb; /* HOLD in RELEASING, TOMB; else 0 */
    enum ppn_error code;
    char reason[PPN_REASON_MAX + 1];
    struct fleet_reserve reserve; /* HOLD */
    uint32_t abandoned_count;     /* REQUEST */
    struct fleet_abandoned abandoned[FLEET_ATTEMPTS_MAX];
    struct ppn_slice spec; /* borrowed; empty once it is not needed any more */
};

/* ---- events ---- */

enum fleet_event_kind {
    FLEET_EVENT_TICK,    /* fleet_deadline has come */
    FLEET_EVENT_RESTORE, /* `row` as it was persisted; before START only */
    FLEET_EVENT_START,

    /* origin */
    FLEET_EVENT_SUBMIT,     /* a person asks: `request`, `spec`, `fresh` */
    FLEET_EVENT_GIVE_UP,    /* a person cancels `request`; CONFLICT once it is committed */
    FLEET_EVENT_CANDIDATES, /* answer to NEED_CANDIDATES: `nodes`, `count`; none: code, reason */
    FLEET_EVENT_MEMBERS,    /* answer to NEED_MEMBERS: `members`, `count`, without this node */

    /* target */
    FLEET_EVENT_FIT,        /* answer to CHECK_FIT: `origin`, `attempt`; code and `reserve` */
    FLEET_EVENT_WORKING,    /* progress of PREPARE or LAUNCH: `request`, `step`, `percent` */
    FLEET_EVENT_WORK_DONE,  /* PREPARE ended: `origin`, `attempt`; code OK, or the reason */
    FLEET_EVENT_LAUNCHED,   /* LAUNCH ended: `origin`, `attempt`; code OK, or the reason */
    FLEET_EVENT_RELEASED,   /* RELEASE ended: `origin`, `attempt` */
    FLEET_EVENT_VM_REMOVED, /* somebody removed the VM `request` of this node */

    /* both */
    FLEET_EVENT_MESSAGE,       /* `message` from the member `node` */
    FLEET_EVENT_NODE,          /* the state of `node` changed: `node_state` */
    FLEET_EVENT_PERSISTED,     /* the action `ticket` is on the disk */
    FLEET_EVENT_PERSIST_FAILED /* the action `ticket` failed and changed nothing: `code` */
};

enum fleet_node_state { FLEET_NODE_REACHABLE, FLEET_NODE_DEAD, FLEET_NODE_REMOVED };

/* A member that the origin must ask who owns a request. */
struct fleet_member {
    struct ppn_node_id id;
    const char *name; /* for messages to people; borrowed */
    bool reachable;
    int64_t last_heard_unix_ms; /* by this node's wall clock; 0: never */
    bool doubted;               /* if it says that it has the request, it is not believed */
};

/* The core uses the fields that `kind` names, and always `wall`. It borrows all memory for the call
 * only. */
struct fleet_event {
    enum fleet_event_kind kind;
    struct ppn_wall wall;
    struct ppn_request_id request;
    struct ppn_node_id origin;
    uint32_t attempt;
    struct ppn_node_id node;
    enum fleet_node_state node_state;
    const struct fleet_row *row;
    struct ppn_slice spec; /* 1..FLEET_SPEC_MAX bytes */
    bool fresh;            /* the client made the id for this call, so no other node has it */
    const struct ppn_node_id *nodes; /* best first; those after FLEET_CANDIDATES_MAX are ignored */
    const struct fleet_member *members;
    uint32_t count;
    struct fleet_reserve reserve;
    enum fleet_step step;
    uint32_t percent;
    const struct fleet_msg *message;
    uint64_t ticket;
    enum ppn_error code;
    const char *reason; /* printable; NULL: the text of code */
    struct ppn_packed_advice advice;
};

/* ---- updates ---- */

/* News from the origin for the client that waits for a request. The last three kinds end the
 * wait. */
enum fleet_news {
    FLEET_NEWS_ACCEPTED,      /* durable here; it will be settled, even if this node restarts */
    FLEET_NEWS_FOLLOWING,     /* the node `node` owns the same request; its result counts */
    FLEET_NEWS_TRYING,        /* `node`, `attempt` */
    FLEET_NEWS_WORKING,       /* `node`, `step`, `percent` */
    FLEET_NEWS_PREPARED,      /* `node` */
    FLEET_NEWS_COMMITTED,     /* `node` */
    FLEET_NEWS_REFUSED,       /* `node` refuses: `code`, `reason` */
    FLEET_NEWS_NO_ANSWER,     /* `node` */
    FLEET_NEWS_LAUNCH_FAILED, /* `node`: `code`, `reason` */
    FLEET_NEWS_WAITING,       /* no node can take it now; the origin asks again: `reason` */
    FLEET_NEWS_IN_SERVICE,    /* at `node` */
    /* `code`, `reason`. If the request was accepted, it will never give a VM. If it was not,
     * nothing was done here, and the same id may be tried again. */
    FLEET_NEWS_FAILED,
    FLEET_NEWS_LOST /* committed to `node`, which is dead or removed; settled if it returns */
};

enum fleet_action_kind {
    FLEET_DO_PERSIST, /* `row` under `ticket` */
    FLEET_DO_FORGET,  /* the row `key` under `ticket` */
    FLEET_DO_SEND,    /* `message` to `node` */
    FLEET_DO_NEWS,    /* `news` of `request`: see enum fleet_news */

    /* Questions and work for the shell. It answers each with an event, at once or later. */
    FLEET_DO_NEED_CANDIDATES, /* rank for `request`, `spec` */
    FLEET_DO_NEED_MEMBERS,    /* for `request` */
    FLEET_DO_CHECK_FIT, /* one at a time: `request`, `origin`, `attempt`, `spec` (unchecked) */
    FLEET_DO_PREPARE,   /* disk, seed, image: the same fields */
    FLEET_DO_LAUNCH,    /* the same fields */
    FLEET_DO_RELEASE    /* stop work, remove what it made: `request`, `origin`, `attempt` */
};

struct fleet_action {
    enum fleet_action_kind kind;
    uint64_t ticket;
    const struct fleet_row *row;
    struct fleet_key key;
    struct ppn_node_id node;
    const struct fleet_msg *message;
    struct ppn_request_id request;
    struct ppn_node_id origin;
    uint32_t attempt;
    struct ppn_slice spec;
    enum fleet_news news;
    enum fleet_step step;
    uint32_t percent;
    enum ppn_error code;
    const char *reason; /* never NULL for NEWS */
    struct ppn_packed_advice advice; /* of the final NEWS */
};

/* The memory belongs to the core and is valid until its next step. */
struct fleet_update {
    const struct fleet_action *actions;
    uint32_t count;
};

/* ---- verbs ---- */

/* NULL: out of memory. The seed must differ between nodes and starts. */
struct fleet *fleet_init(const struct fleet_config *config, struct ppn_instant now, uint64_t seed);
void fleet_free(struct fleet *fleet);

/* A message from another node is never an error: the core answers it or ignores it. Errors are for
 * the shell, and then nothing has changed:
 *
 *   SUBMIT   TOO_BIG or INVALID: the spec; FULL; STALE: the id is older than history_keep;
 *            NO_MEMORY. For a known id the result is PPN_OK, and its state comes again as news.
 *   GIVE_UP  NOT_FOUND; CONFLICT: it is committed or settled.
 *   RESTORE  CORRUPT: a row that no core has written; EXISTS; FULL; NO_MEMORY.
 *   others   STALE: an answer to a question that is not open any more (harmless). */
enum ppn_error fleet_step(struct fleet *fleet, struct ppn_instant now,
                          const struct fleet_event *event, struct fleet_update *update) PPN_CHECK;

/* When the next TICK is due. */
struct ppn_instant fleet_deadline(const struct fleet *fleet);

/* ---- views for `ppn ps`, the API and the reservations; valid until the next step ---- */

struct fleet_request_view {
    struct ppn_request_id id;
    enum fleet_request_state state;
    uint32_t attempt;
    struct ppn_node_id node; /* the target, or the origin that it follows; zero: none */
    bool durable;            /* accepted */
    bool lost;               /* committed, and the target is dead now */
    int64_t created_unix_ms, changed_unix_ms;
    enum ppn_error code;
    const char *reason;
    struct ppn_slice spec;
};

struct fleet_hold_view {
    struct ppn_request_id id;
    struct ppn_node_id origin;
    enum fleet_hold_state state;
    uint32_t attempt;
    struct fleet_reserve reserve;
    struct ppn_slice spec;
};

/* PPN_ERROR_NOT_FOUND: no such request here. */
enum ppn_error fleet_request(const struct fleet *fleet, const struct ppn_request_id *id,
                             struct fleet_request_view *view) PPN_CHECK;

/* In no special order. Start with *cursor = 0; false at the end. */
bool fleet_request_next(const struct fleet *fleet, uint32_t *cursor,
                        struct fleet_request_view *view);
bool fleet_hold_next(const struct fleet *fleet, uint32_t *cursor, struct fleet_hold_view *view);

const char *fleet_news_name(enum fleet_news news);
