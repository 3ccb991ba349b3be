// SPDX-License-Identifier: ISC
#pragma once

/* For the files of this folder only. Origin and target work in the same way. An event handler
 * changes a record and marks it `dirty` (its row must reach the disk) and `due` (it has something
 * to do). Then fleet_step() writes the dirty records and lets the others act. A record never acts
 * while its row is being written. */

#include "lib/base/assert.h"
#include "lib/base/random.h"
#include "pool/fleet/fleet.h"

/* Bytes that are freed in the next step, because actions may still point at them. */
struct blob {
    struct blob *next;
    size_t size;
    uint8_t bytes[];
};

/* How far a record is written to the disk. */
struct disk {
    uint64_t ticket; /* of the write in progress; 0: none */
    bool dirty;      /* changed since the last PERSIST */
    bool stored;     /* some row of it is on the disk */
};

enum claim_state { CLAIM_PENDING, CLAIM_ANSWERED, CLAIM_SKIPPED };

struct claim_member {
    struct ppn_node_id id;
    enum claim_state state;
    bool doubted, unproven; /* unproven: it says that it has the request, and is not believed */
    char name[PPN_NAME_MAX + 1];
};

struct claim {
    uint64_t round;
    struct ppn_instant deadline;
    bool listed;     /* the members are known */
    uint32_t cursor; /* next to be asked in this pass */
    uint32_t count;
    struct claim_member *members; /* by id, ascending */
};

struct abandoned {
    struct fleet_abandoned what;
    struct ppn_instant due;
    struct ppn_duration backoff;
};

/* The part of a request that only an open one needs. */
struct request_work {
    struct blob *spec; /* NULL once settled */
    struct claim claim;
    uint32_t candidate_count, candidate_next;
    struct ppn_node_id candidates[FLEET_CANDIDATES_MAX];
    uint32_t refused_count; /* nodes that refused since the origin started */
    struct ppn_node_id refused[FLEET_ATTEMPTS_MAX];
    uint32_t abandoned_count;
    struct abandoned abandoned[FLEET_ATTEMPTS_MAX];
    struct ppn_duration backoff;
    struct ppn_instant due;   /* for the work of this state; a CANCEL may be due earlier */
    struct ppn_instant since; /* when this state began, or its preparation last made progress */
    uint32_t percent_max;
    struct ppn_instant heard; /* last message from the node that was asked */
    /* how long it may wait for candidates; NEVER: it does not wait yet */
    struct ppn_instant patience;
    bool asked;    /* NEED_CANDIDATES is open */
    bool may_wait; /* a node did not answer, or this origin restarted */
    bool restored;
};

struct request {
    struct ppn_request_id id;
    enum fleet_request_state state;
    uint32_t attempt;
    struct ppn_node_id node;
    int64_t created_unix_ms, changed_unix_ms;
    enum ppn_error code;
    char reason[PPN_REASON_MAX + 1];
    struct ppn_packed_advice advice; /* of the reason; not stored */
    struct disk disk;
    struct ppn_instant due;
    bool announced; /* the first actions of this state were done */
    bool lost;
    bool gone;                        /* to be freed */
    enum fleet_node_state node_state; /* news of `node` that must be handled; REACHABLE: none */
    struct request_work *work;        /* NULL: settled and nothing to cancel */
};

struct hold {
    struct ppn_request_id id;
    struct ppn_node_id origin;
    enum fleet_hold_state state;
    uint32_t attempt;
    int64_t created_unix_ms, changed_unix_ms;
    enum fleet_tomb tomb;
    enum ppn_error code;
    char reason[PPN_REASON_MAX + 1];
    struct ppn_packed_advice advice; /* of the reason; not stored */
    struct fleet_reserve reserve;
    struct disk disk;
    struct ppn_instant due;
    struct ppn_instant since; /* when this state began, or its preparation last made progress */
    uint32_t percent_max;
    struct ppn_instant heard; /* last message from the origin */
    bool announced;
    bool commit_waits; /* COMMIT came while it is being prepared again */
    bool gone;
    enum fleet_step step;
    uint32_t percent;
    struct blob *spec; /* NULL once the VM is in service or the attempt has ended */
};

struct fleet {
    struct fleet_config config;
    struct ppn_random random;
    struct ppn_instant now;
    struct ppn_wall wall;
    bool started;
    int64_t listening_unix_ms; /* listening since then, without a restart or a sleep */
    struct ppn_instant next;   /* deadline, as of the last step */
    uint64_t ticket;
    struct ppn_instant sweep; /* when to look for expired records again */
    struct blob *garbage;
    uint32_t request_count, hold_count;
    struct request *requests[FLEET_REQUESTS_MAX];
    struct hold *holds[FLEET_HOLDS_MAX];
    uint32_t action_count;
    struct fleet_action actions[FLEET_ACTIONS_MAX];
    struct fleet_msg messages[FLEET_ACTIONS_MAX];
    struct fleet_row rows[FLEET_ACTIONS_MAX];
    char texts[FLEET_ACTIONS_MAX][PPN_REASON_MAX + 1];
};

enum {
    /* One event handler or *_act function may add this many actions. fleet_step() stops when less
     * room is left. */
    FLEET_ACTIONS_SPARE = 24,
    FLEET_CLAIM_WINDOW = 16 /* CLAIM messages that one call of fleet_claim_act sends */
};

_Static_assert(FLEET_CLAIM_WINDOW < FLEET_ACTIONS_SPARE, "one act fits the spare capacity");
_Static_assert((int)FLEET_ACTIONS_SPARE * 2 < (int)FLEET_ACTIONS_MAX,
               "a handler and acts both fit");
_Static_assert((int)FLEET_ATTEMPTS_MAX < (int)FLEET_ACTIONS_SPARE,
               "every cancel of a request fits one act");

/* VMs that are created and removed in quick succession must not fill the tables. */
enum {
    FLEET_REMOVED_KEPT = 256, /* tombstones of removed VMs, for each origin */
    FLEET_REQUESTS_KEPT = FLEET_REQUESTS_MAX - FLEET_REQUESTS_OPEN_MAX
};
void fleet_trim_requests(struct fleet *fleet);

/* ---- out.c: actions ---- */

bool fleet_has_room(const struct fleet *fleet);
/* The message is copied; `to` may be this node. */
void fleet_send(struct fleet *fleet, const struct ppn_node_id *to, const struct fleet_msg *message);
void fleet_persist(struct fleet *fleet, const struct fleet_row *row, struct disk *disk);
void fleet_forget(struct fleet *fleet, const struct fleet_key *key);
struct fleet_action *fleet_news(struct fleet *fleet, const struct request *request,
                                enum fleet_news news, const struct ppn_node_id *node,
                                enum ppn_error code, const char *reason);
void fleet_news_step(struct fleet *fleet, const struct request *request, enum fleet_step step,
                     uint32_t percent);
void fleet_ask_candidates(struct fleet *fleet, const struct request *request);
void fleet_ask_members(struct fleet *fleet, const struct request *request);
void fleet_ask_hold(struct fleet *fleet, enum fleet_action_kind kind, const struct hold *hold);

struct blob *fleet_blob(struct ppn_slice bytes); /* NULL: out of memory */
void fleet_discard(struct fleet *fleet, struct blob **blob);
struct ppn_slice fleet_blob_slice(const struct blob *blob);

/* Doubles *backoff up to `limit` and returns now + its old value. */
struct ppn_instant fleet_retry(const struct fleet *fleet, struct ppn_duration *backoff,
                               struct ppn_duration limit);

/* Copies the reason, cut to the size of the field; NULL: the text of code. */
void fleet_reason(char *to, enum ppn_error code, const char *reason);

/* ---- origin.c ---- */

struct request *fleet_find_request(const struct fleet *fleet, const struct ppn_request_id *id);
bool fleet_settled(const struct request *request);
/* Whether the present state of the record is on the disk. Only then may this node tell it to
 * others. */
bool fleet_sure(const struct disk *disk);
void fleet_request_enter(struct fleet *fleet, struct request *request,
                         enum fleet_request_state state);
void fleet_request_drop(struct fleet *fleet, struct request *request);
void fleet_request_settle(struct fleet *fleet, struct request *request,
                          enum fleet_request_state state, enum ppn_error code, const char *reason);

/* The node refused or did not answer: tries the next candidate. */
void fleet_request_advance(struct fleet *fleet, struct request *request);
void fleet_request_act(struct fleet *fleet, struct request *request);
void fleet_request_free(struct fleet *fleet, struct request *request);
enum ppn_error fleet_on_submit(struct fleet *fleet, const struct fleet_event *event);
enum ppn_error fleet_on_give_up(struct fleet *fleet, const struct fleet_event *event);
enum ppn_error fleet_on_candidates(struct fleet *fleet, const struct fleet_event *event);
void fleet_request_on_node(struct fleet *fleet, const struct fleet_event *event);
/* Handles `node_state`. */
void fleet_request_on_node_state(struct fleet *fleet, struct request *request);

/* ---- answer.c: the origin handles the target's messages ---- */

void fleet_request_on_message(struct fleet *fleet, const struct ppn_node_id *from,
                              const struct fleet_msg *message);
void fleet_on_query(struct fleet *fleet, const struct ppn_node_id *from,
                    const struct fleet_msg *message);

/* ---- claim.c ---- */

void fleet_claim_start(struct fleet *fleet, struct request *request);
void fleet_claim_act(struct fleet *fleet, struct request *request);
void fleet_claim_free(struct claim *claim);
enum ppn_error fleet_on_members(struct fleet *fleet, const struct fleet_event *event);
void fleet_on_claim(struct fleet *fleet, const struct ppn_node_id *from,
                    const struct fleet_msg *message);
void fleet_on_claim_answer(struct fleet *fleet, const struct ppn_node_id *from,
                           const struct fleet_msg *message);
void fleet_claim_on_removed(struct fleet *fleet, struct request *request,
                            const struct ppn_node_id *node);
void fleet_follow_act(struct fleet *fleet, struct request *request);
void fleet_on_follow_status(struct fleet *fleet, struct request *request,
                            const struct ppn_node_id *from, const struct fleet_msg *message);
/* Writes the state of the request into a message. */
void fleet_describe(const struct request *request, struct fleet_msg *message);

/* ---- target.c ---- */

void fleet_hold_act(struct fleet *fleet, struct hold *hold);
void fleet_hold_free(struct fleet *fleet, struct hold *hold);
/* Finds a hold of the request. It skips holds in the state TOMB, except those of the kind REMOVED.
 * NULL: none. */
const struct hold *fleet_find_holder(const struct fleet *fleet, const struct ppn_request_id *id);
void fleet_hold_refused_by_disk(struct fleet *fleet, struct hold *hold, enum ppn_error code);
enum ppn_error fleet_on_work(struct fleet *fleet, const struct fleet_event *event);
void fleet_hold_on_message(struct fleet *fleet, const struct ppn_node_id *from,
                           const struct fleet_msg *message);
void fleet_hold_on_node(struct fleet *fleet, const struct fleet_event *event);

/* ---- rows.c ---- */

void fleet_request_row(const struct request *request, struct fleet_row *row);
void fleet_hold_row(const struct hold *hold, struct fleet_row *row);
enum ppn_error fleet_on_restore(struct fleet *fleet, const struct fleet_row *row);
/* Deletes expired records. False when there was no room for all actions. */
bool fleet_expire(struct fleet *fleet);

/* Only a new record counts, so a preparation cannot be kept alive for ever. The percents of the
 * disk come after those of the image. */
static inline bool fleet_is_progress(uint32_t *percent_max, enum fleet_step step, uint32_t percent)
{
    uint32_t reached = step == FLEET_STEP_DISK && percent > 0 ? 100 + percent : percent;
    if (reached <= *percent_max || percent > 100)
        return false;
    *percent_max = reached;
    return true;
}
