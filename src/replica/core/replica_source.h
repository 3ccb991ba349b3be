// SPDX-License-Identifier: ISC
#pragma once

/* The source's side of one VM's copy (replica.h). The shell reports what happens, and then calls
 * replica_source_next until that has nothing to do; it does so at least once a second. */

#include "replica/core/replica.h"

enum {
    REPLICA_PLACES_MAX = 12, /* a stray that is forgotten tells of itself again */
    REPLICA_RETRY_MAX_S = 120
};

/* A member that has or may have a copy, or has refused one. */
struct replica_place {
    struct ppn_node_id node;
    bool used;              /* it was asked, so it may have files */
    bool whole;             /* as it last said */
    bool forbidden;         /* its copy goes, even if it is the only one */
    bool refused;           /* the last time that it was the holder */
    bool away;              /* it was replaced for its silence, and has not spoken since */
    bool dropping;          /* DROP was sent since the last PROBE */
    uint32_t probe_count;   /* since it is forbidden */
    uint64_t round, ticket; /* of that PROBE; that it has just given out */
    int64_t avoided_until_ms, probe_ms;
};

enum replica_phase {
    REPLICA_RESTING,
    REPLICA_ASKING,
    REPLICA_TAKING,
    REPLICA_SUMMING,
    REPLICA_FETCHING,
    REPLICA_SENDING
};

enum replica_source_work {
    REPLICA_SOURCE_NOTHING,
    REPLICA_SOURCE_SEND,    /* `order` to `to`; it may be lost */
    REPLICA_SOURCE_SAVE,    /* the used places, `good` and `data_ms`; then replica_source_saved */
    REPLICA_SOURCE_TAKE,    /* for a sink at `held`, with its table if `has_sums`; then _taken */
    REPLICA_SOURCE_FETCH,   /* the table from `to`; then replica_source_fetched */
    REPLICA_SOURCE_CANCEL,  /* the TAKE or FETCH, which still reports its end */
    REPLICA_SOURCE_CONFIRM, /* the holder has the increment */
    REPLICA_SOURCE_ABANDON  /* the increment; its changes go into the next one */
};

struct replica_action {
    enum replica_source_work work;
    struct ppn_node_id to;
    struct replica_order order;
};

enum replica_trouble { REPLICA_FINE, REPLICA_SILENT, REPLICA_REFUSING };

struct replica_source {
    uint64_t epoch;
    int64_t every_ms, grace_ms; /* the shell may change them at any time */

    struct replica_place places[REPLICA_PLACES_MAX];
    uint32_t place_count;
    struct ppn_node_id holder; /* that gets the increments; zero: nobody */
    struct ppn_node_id good;   /* that has the copy which is shown; zero: nobody */
    int64_t data_ms;           /* that copy has all writes before this */
    bool accepted;             /* the holder has given a ticket */
    bool damaged;              /* the holder says so of its copy */
    bool dirty, saving;
    int64_t saved_ms, save_again_ms;

    enum replica_phase phase;
    uint64_t round, ticket, probes;
    struct replica_point held; /* by the holder, in this round */
    bool has_sums;
    int64_t ticket_ms, repeat_ms, heard_ms;
    int64_t round_ms,
        rest_until_ms;          /* when the last good round took its increment; after a failure */
    int64_t lasted_ms;          /* that round */
    bool hurry, confirmed;      /* the last round of this run ended well */
    uint32_t failures;          /* in a row */
    struct ppn_failure failure; /* the last one */

    enum replica_trouble trouble;
    int64_t trouble_ms, spare_ms, chosen_ms; /* since when; how long another would have taken it */

    enum replica_source_work work, owed; /* TAKE or FETCH; CANCEL, CONFIRM or ABANDON */
    bool unwanted;                       /* the result of `work` */
    bool has_increment;
    struct replica_point base, point;
    int64_t taken_ms;
};

/* The seed is random. Afterwards the shell adds what it has stored: the places, `good` with its
 * `data_ms`, and `holder`. */
void replica_source_init(struct replica_source *source, uint64_t epoch, uint64_t seed,
                         int64_t now_ms);
/* NULL: it has none, and `add` is false. Adding may forget another one. */
struct replica_place *replica_source_place(struct replica_source *source,
                                           const struct ppn_node_id *node, bool add);
/* Makes another member the holder, or nobody (zero). See replica_choose. */
void replica_source_switch(struct replica_source *source, const struct ppn_node_id *holder,
                           int64_t now_ms);
/* Gives up the present round and its increment, and begins another with a new ASK. */
void replica_source_restart(struct replica_source *source, int64_t now_ms);

struct replica_action replica_source_next(struct replica_source *source, int64_t now_ms);

void replica_source_state(struct replica_source *source, const struct ppn_node_id *from,
                          const struct replica_state *state, int64_t now_ms);
void replica_source_saved(struct replica_source *source, bool stored, int64_t now_ms);
/* The increment leads from `base` to `point`. They are equal if nothing changed. */
void replica_source_taken(struct replica_source *source, const struct replica_point *base,
                          const struct replica_point *point, int64_t now_ms);
void replica_source_needs_sums(struct replica_source *source, int64_t now_ms);
void replica_source_fetched(struct replica_source *source);
/* The TAKE or FETCH failed, or the increment is gone. BUSY is no fault, and is tried again soon. */
void replica_source_failed(struct replica_source *source, const struct ppn_failure *failure,
                           int64_t now_ms);

/* Whether no member has or gets a copy, that is stored, and no work is left. */
bool replica_source_is_empty(const struct replica_source *source);
/* A member whose copy, whole or on its way, may lack a change of that time, so that a takeover could
 * undo the change. NULL: there is none. */
const struct ppn_node_id *replica_source_outdated(const struct replica_source *source,
                                                  int64_t changed_ms);
/* Whether the present round has lasted so long that its end is not worth a person's wait. */
bool replica_source_round_is_long(const struct replica_source *source, int64_t now_ms);
int64_t replica_source_age_ms(const struct replica_source *source, int64_t now_ms);
