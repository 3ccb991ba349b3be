// SPDX-License-Identifier: ISC
#pragma once

/* The source's side of one VM's replica (replica.h). The shell reports each event, and then calls
 * replica_source_next until that returns no more work. It also does that at least once a second. */

#include "lib/base/retry.h"
#include "vm/replica/core/replica.h"

enum {
    /* a member that is evicted from the list reports its stray replica again */
    REPLICA_PEERS_MAX = 12,
    REPLICA_RETRY_MAX_S = 120,
    REPLICA_EVERY_FULL_S = 10, /* see replica_source_space */

    /* Updates count as stalled once the rounds have failed, ended as BUSY or gone unanswered for
     * this long. With the usual backoff, the first bound is reached by the third failure. */
    REPLICA_STALL_FAILING_S = 5,
    REPLICA_STALL_BUSY_S = 30,
    REPLICA_STALL_SILENT_S = 120
};

/* A member that has or may have a replica, or has refused one. */
struct replica_peer {
    struct ppn_node_id node;
    bool used;      /* it was asked, so it may have files */
    bool complete;  /* its replica is complete, as it last reported */
    bool forbidden; /* its replica must be deleted, even if it is the only one */
    bool refused;   /* it refused when it was last the target */
    bool away;      /* it was replaced because it was silent, and has not answered since */
    /* it worked, and was replaced only because another member may be better */
    bool fallback;
    bool tried_for_sync;    /* see replica_choose_for_sync */
    bool dropping;          /* DROP was sent since the last PROBE */
    bool needs_age;         /* it has reported a replica to inherit, and a PROBE must ask its age */
    bool asking_age;        /* the last PROBE asked for that age, and has not been answered yet */
    uint32_t probe_count;   /* the PROBEs sent since it became forbidden */
    uint64_t round, ticket; /* the round of the last PROBE, and the ticket in the answer */
    int64_t avoided_until_ms, probe_ms, asked_ms;
};

enum replica_phase {
    REPLICA_RESTING,
    REPLICA_ASKING,
    REPLICA_TAKING,
    REPLICA_HASHING,
    REPLICA_FETCHING,
    REPLICA_SENDING
};

enum replica_source_work {
    REPLICA_SOURCE_NOTHING,
    REPLICA_SOURCE_SEND, /* send `order` to `to`; it may be lost */
    /* store the fields that replica_source_init lists; then call replica_source_saved */
    REPLICA_SOURCE_SAVE,
    /* take an increment from `target_point` or the table; then call replica_source_taken */
    REPLICA_SOURCE_TAKE,
    REPLICA_SOURCE_FETCH,   /* pull the table from `to`; then call replica_source_fetched */
    REPLICA_SOURCE_CANCEL,  /* cancel the TAKE or FETCH, which still reports its end */
    REPLICA_SOURCE_CONFIRM, /* the target has the increment */
    REPLICA_SOURCE_ABANDON  /* delete the increment; its changes go into the next one */
};

struct replica_action {
    enum replica_source_work work;
    struct ppn_node_id to;
    struct replica_order order;
};

enum replica_fault { REPLICA_FINE, REPLICA_SILENT, REPLICA_REFUSING };

struct replica_source {
    uint64_t epoch;
    int64_t every_ms, grace_ms; /* the shell may change them at any time */

    struct replica_peer peers[REPLICA_PEERS_MAX];
    uint32_t peer_count;
    struct ppn_node_id target; /* the member that gets the increments, or zero */
    struct ppn_node_id good;   /* the member with the complete replica that users see, or zero */
    int64_t data_ms;           /* the replica at `good` has all writes before this time */
    bool inherited;            /* that replica is from an earlier owner; see replica.h */
    bool has_updated;          /* an update has ended since the start */
    bool swapped;              /* see replica_source_swapped */
    bool accepted;             /* the target has issued a ticket */
    bool damaged;              /* the target reports that its replica is damaged */
    bool dirty, saving;
    int64_t started_ms, saved_ms, save_again_ms;

    uint64_t round, ticket, probes;
    struct replica_point target_point; /* the point that the target reported in this round */
    uint64_t filled_bytes;             /* also from that report; see struct replica_state */
    bool has_checksums;
    enum replica_phase phase;
    int64_t asked_ms, ticket_ms, repeat_ms, heard_ms;
    /* when the last successful increment began; when the backoff ends */
    int64_t round_ms, rest_until_ms;
    int64_t lasted_ms; /* how long the last good round took */
    struct ppn_streak failing, staying_busy;
    /* whether to begin a round now; whether the last round since the start succeeded */
    bool update_now, confirmed;
    uint32_t failures;          /* consecutive failures */
    struct ppn_failure failure; /* the last failure */
    /* the last BUSY, or zeros if a round has since ended in another way */
    struct ppn_failure busy;
    bool failed_at_target, busy_at_target; /* if false, the cause is on this machine */
    struct ppn_failure maintenance; /* what the target reported with its last update, or zeros */
    /* Updates have stopped working. Only a complete update clears this, because neither a new
     * target nor a slice makes the existing replica any newer. */
    bool stalled;
    bool full; /* see replica_source_space */

    enum replica_fault fault;
    /* When the target began to fail, how long a substitute has been ready, and when a target was
     * last chosen. */
    int64_t fault_ms, spare_ms, chosen_ms;
    int64_t unfit_ms; /* see replica_stays_unfit */

    /* `work` is TAKE or FETCH. `owed` is a pending CANCEL, CONFIRM or ABANDON */
    enum replica_source_work work, owed;
    bool unwanted; /* the result of `work` will be discarded */
    bool has_increment;
    struct replica_point base, point;
    int64_t taken_ms;
};

/* The seed is random. Afterwards the shell restores what it has stored: the peers, `data_ms`,
 * `target`, and `good`, for which it stores the result of replica_source_updated. */
void replica_source_init(struct replica_source *source, uint64_t epoch, uint64_t seed,
                         int64_t now_ms);
/* Returns a member's entry, or NULL if it has none and `add` is false. Adding an entry may evict
 * another. */
struct replica_peer *replica_source_peer(struct replica_source *source,
                                         const struct ppn_node_id *node, bool add);
/* Makes another member the target. A zero id means no target. See replica_choose. */
void replica_source_switch(struct replica_source *source, const struct ppn_node_id *target,
                           int64_t now_ms);
/* Reports that the VM has moved here from this member, which turns the old disk into a replica.
 * That disk has all writes before `data_ms`, and is inherited as soon as it is a complete
 * replica. */
void replica_source_swapped(struct replica_source *source, const struct ppn_node_id *member,
                            int64_t data_ms, int64_t now_ms);
/* Abandons the current round and its increment, and begins another with a new ASK. */
void replica_source_restart(struct replica_source *source, int64_t now_ms);

/* Starts the count of failed rounds over, because their cause no longer applies. */
void replica_source_forget_failures(struct replica_source *source);
/* For a move, which calls it repeatedly. Returns true once the replica is at `point`, has all writes
 * before `since_ms`, and no round is running. Until then it asks for the round that is needed. */
bool replica_source_catch_up(struct replica_source *source, int64_t since_ms, int64_t now_ms);

struct replica_action replica_source_next(struct replica_source *source, int64_t now_ms);

void replica_source_state(struct replica_source *source, const struct ppn_node_id *from,
                          const struct replica_state *state, int64_t now_ms);
void replica_source_saved(struct replica_source *source, bool stored, int64_t now_ms);
/* Reports whether this machine is too full to send changes. A round without changes still succeeds
 * on a full machine. So rounds then run more often, and the updates count as stalled as soon as a
 * change cannot be sent. */
void replica_source_space(struct replica_source *source, bool full, int64_t now_ms);
/* The increment leads from `base` to `point`. They are equal if nothing changed. */
void replica_source_taken(struct replica_source *source, const struct replica_point *base,
                          const struct replica_point *point, int64_t now_ms);
void replica_source_needs_checksums(struct replica_source *source, int64_t now_ms);
void replica_source_fetched(struct replica_source *source);
/* Reports a failed TAKE or FETCH, or a lost increment. BUSY is retried soon, and matters only if
 * it lasts. */
void replica_source_failed(struct replica_source *source, const struct ppn_failure *failure,
                           int64_t now_ms);

/* Returns `good` if this owner has updated its replica, and otherwise zero. Only such a replica can
 * have a lease or a write log. */
struct ppn_node_id replica_source_updated(const struct replica_source *source);
/* Whether no member has or is getting a replica, that fact is stored, and no work is left. */
bool replica_source_is_empty(const struct replica_source *source);
/* Returns a member whose replica, complete or not, may be missing a change made at that time, so
 * that a takeover could undo the change. Returns NULL if there is none. */
const struct ppn_node_id *replica_source_outdated(const struct replica_source *source,
                                                  int64_t changed_ms);
/* Whether the current round has lasted so long that a user should not wait for its end. */
bool replica_source_round_is_long(const struct replica_source *source, int64_t now_ms);
/* Whether the rounds have ended as BUSY for too long. */
bool replica_source_stays_busy(const struct replica_source *source);
int64_t replica_source_age_ms(const struct replica_source *source, int64_t now_ms);
