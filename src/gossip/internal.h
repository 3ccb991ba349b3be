// SPDX-License-Identifier: ISC
#pragma once

/* Declarations for the files of the gossip core only. One struct gossip is one node's view; pool.h
 * holds the data that several views may share. Members are named by their index in the pool
 * throughout.
 *
 * Each file calls only files that stand before it in this list, which is also the order of the
 * declarations below. The test unit_gossip_layers fails when two files call each other:
 *
 *     item, pool, crypto   bytes, and memory that several views share
 *     view                 members, their states, digests over them
 *     record               signed items: verified and kept
 *     rings                who observes whom
 *     reports              what observers report about each member
 *     quorum               whether the reports are enough
 *     spread               packets, and the news that they carry
 *     self                 this node's own items
 *     probe                the pings of one probe
 *     sync                 anti-entropy
 *     verdict              the state that follows from the reports
 *     detector             which member to probe when, and what to report
 *     receive              one packet from one member
 *     gossip               one event */

#include "lib/base/random.h"
#include "gossip/gossip.h"
#include "gossip/item.h"
#include "gossip/pool.h"

enum {
    GOSSIP_TRIES = 5,                /* pings of one probe while few packets are lost */
    GOSSIP_TRIES_MAX = 20,           /* pings of one probe while most packets are lost */
    GOSSIP_PROBE_NUMBERS = 32,       /* each probe gets a block of this many ping numbers */
    GOSSIP_PROBES_MAX = 96,          /* probes that run at one time, for other observers too */
    GOSSIP_REQUESTERS_MAX = 8,       /* members that are told the outcome of one probe */
    GOSSIP_TARGETS_MAX = 20,         /* members that this node observes */
    GOSSIP_LOST_MAX = 256,           /* lost members that this node pings again and again */
    GOSSIP_REPORTS_MAX = 16,         /* reports about one member */
    GOSSIP_QUEUE_MAX = 4096,         /* items in each queue of news */
    GOSSIP_MUTED_MAX = 8,            /* members that are ignored after a bad signature */
    GOSSIP_CLONED_MAX = 8,           /* remembered proofs of copied keys; each raises one alarm */
    GOSSIP_TOKENS_SECONDS = 8,       /* the burst, in seconds of the bandwidth cap */
    GOSSIP_LOAD_DIRECT_MAX = 64,     /* with more members, others pass loads on */
    GOSSIP_LOAD_SHARE = 4,           /* LOAD items get the cap divided by this */
    GOSSIP_LOAD_RECONCILE_MAX = 128, /* with more members, anti-entropy leaves loads out */
    GOSSIP_GREET_MAX = 32,           /* with more members, a new one greets only its observers */
    GOSSIP_RANGE_DIRECT_MAX = 32     /* with more members, bucket digests are compared first */
};

_Static_assert(GOSSIP_TARGETS_MAX > GOSSIP_OBSERVERS_MAX + 1, "small networks observe everybody");

/* Times of the protocol. */
enum {
    /* Probes. The timeout of a ping depends on the round-trip time, within these two limits. */
    GOSSIP_RTO_MIN_MS = 25,
    GOSSIP_RTO_MAX_MS = 500,
    GOSSIP_RTO_FIRST_MS = 100, /* while the round trip is unknown */
    GOSSIP_RETRY_MAX_MS = 300,
    GOSSIP_PROBE_WINDOW_MS = 500, /* a probe without an answer fails after this */
    GOSSIP_REFUSED_AGAIN_MS = 60, /* the second ping after a refusal */
    GOSSIP_PROBE_ALL_EVERY_MS = 2000,
    GOSSIP_RETRY_LOST_MIN_MS = 1000,
    GOSSIP_RETRY_LOST_MAX_MS = 10000,
    GOSSIP_OFF_PROBES = 8,   /* so many without a refusal: the machine is off */
    GOSSIP_ANSWER_TICKS = 4, /* between ACKs to one member when the cap is used up */

    /* From reports to a verdict. */
    GOSSIP_REFUTE_MS = 500,         /* a suspect has this long to refute */
    GOSSIP_REFUSED_WINDOW_MS = 150, /* the same when its machine refuses */
    GOSSIP_SILENCE_MS = 2500,       /* then observers that report nothing no longer count */
    GOSSIP_SETTLE_MS = 400,         /* several suspects: wait this long after the newest */
    GOSSIP_SETTLE_MAX_MS = 2500,
    GOSSIP_REPORT_TTL_MS = 20000,
    GOSSIP_DEGRADED_TTL_MS = 300000,
    GOSSIP_DEGRADED_AGAIN_MS = 120000,
    GOSSIP_MAJORITY_MS = 60000,  /* members lost for longer do not count in the majority */
    GOSSIP_GRACE_NEW_MS = 15000, /* a member that was never heard of is not reported sooner */
    GOSSIP_GRACE_RESTORED_MS = 8000,

    /* A member that dies and returns again and again is flapping. */
    GOSSIP_FLAP_MEMORY_MS = 300000,
    GOSSIP_FLAP_HOLD_MS = 40000,
    GOSSIP_PARTITION_SPAN_MS = 10000,
    GOSSIP_PARTITION_LATE_MS = 300000,

    /* This node itself. */
    GOSSIP_LATE_MS = 150,      /* a timer this late means that the node was stalled */
    GOSSIP_CATCH_UP_MS = 1500, /* then it declares nobody lost for this long */
    GOSSIP_ISOLATED_MS = 2000, /* without any answer: the fault is probably here */
    GOSSIP_RELEARN_MS = 30000, /* this long after the start, a higher own epoch is no alarm */
    GOSSIP_REFUTE_EVERY_MS = 100,
    GOSSIP_MUTE_MS = 1000,

    /* Dissemination and anti-entropy. */
    GOSSIP_PUSH_MS = 50,
    GOSSIP_PUSH_LOAD_MS = 200,
    GOSSIP_SYNC_EVERY_MS = 500,
    GOSSIP_SYNC_PATIENCE_MS = 1000 /* a shorter difference of views is only news in transit */
};

/* Bits of gossip_slot.flags. */
enum {
    SLOT_MEMBER = 1,
    SLOT_PATH_DEGRADED = 2,
    SLOT_LOST_AT_PEER = 4, /* this node never heard of it, and a peer says that it is lost */
    SLOT_INTRODUCED = 8    /* it has received this node's items since both started */
};

/* One member in one view. A simulation of N nodes has N*N of these, so they are small. `heard` and
 * `since` are coarse ticks (view.c). The unit of `rtt` is 32 us. */
struct gossip_slot {
    uint32_t life, profile, load; /* records; 0: none */
    uint32_t heard, since;
    uint16_t rtt, rtt_deviation;
    uint16_t suspicion; /* index + 1; 0: none */
    uint8_t state, cause;
    uint8_t flags;
    uint8_t queued;    /* one bit for each kind of item that waits in a queue */
    uint16_t answered; /* when its last ping was answered: low bits of a coarse tick */
};

_Static_assert(sizeof(struct gossip_slot) == 32, "the simulator's memory depends on it");

/* A member that sent a CHECK and waits for the outcome. */
struct gossip_requester {
    uint16_t index;
    uint32_t number; /* the number of the requester's probe */
};

enum gossip_probe_kind {
    GOSSIP_PROBE_RING,   /* of a member that this node observes */
    GOSSIP_PROBE_RANDOM, /* of any member */
    GOSSIP_PROBE_LOST,   /* of a member that is lost or new: its silence means nothing */
    GOSSIP_PROBE_CHECK   /* because another observer asked for it, or reported the member */
};

struct gossip_probe {
    enum gossip_probe_kind kind;
    uint16_t index;
    uint8_t tries, most;   /* pings sent, and the limit */
    uint8_t helpers_asked; /* 0: none, 1: some, 2: all */
    uint8_t nacks_due;     /* helpers that have not answered yet */
    bool reached_by_helper;
    bool nacked;     /* the requesters were told PENDING */
    bool introduces; /* the first ping has this node's own items */
    uint32_t life;   /* the subject's LIFE record when the probe began */
    uint32_t number; /* of the first ping; the next ones count up */
    uint32_t former; /* `number` before the probe was restarted; 0: it was not */
    struct ppn_duration rto;
    uint32_t sent_us[GOSSIP_TRIES_MAX]; /* since `started` */
    struct ppn_instant started, next, end;
    struct ppn_instant refused; /* the first refusal; PPN_NEVER: none */
    uint32_t requester_count;
    struct gossip_requester requesters[GOSSIP_REQUESTERS_MAX];
};

/* A member that this node observes, and its last 32 pings. */
struct gossip_target {
    uint16_t index;
    uint8_t seen;              /* how many bits of `lost` are valid */
    bool degraded;             /* it lost most of them and has not recovered yet */
    uint32_t lost;             /* one bit for each ping; 1: no answer */
    struct ppn_instant next;   /* when to probe it; ns 0: not set yet */
    struct ppn_instant pinged; /* when it last pinged this node and needed no second ping */
};

/* A lost member that this node pings again and again. */
struct gossip_lost {
    uint16_t index;
    uint8_t silent; /* probes since its machine last refused one; at most GOSSIP_OFF_PROBES */
    struct ppn_instant next;
};

/* The report of one observer about one member. */
struct gossip_report {
    uint16_t reporter;
    uint8_t kind; /* enum gossip_report_kind */
    uint8_t health;
    uint32_t record; /* 0: the report came in an unsigned CHECKED packet */
    struct ppn_instant heard;
    uint32_t degraded; /* the record of the "degraded" report that this one replaced; 0: none */
    struct ppn_instant degraded_heard;
};

/* All reports about one member, and the timers that run because of them. */
struct gossip_suspicion {
    uint16_t subject;
    uint8_t count;
    uint8_t flaps;                /* how often it died and returned */
    bool published;               /* the reports are disseminated to everybody */
    struct ppn_instant first;     /* since when somebody reports it; PPN_NEVER: nobody does */
    struct ppn_instant suspected; /* since when the reports suffice for SUSPECT; PPN_NEVER */
    struct ppn_instant refused;   /* since when the refusals suffice for DEAD; PPN_NEVER */
    struct ppn_instant probed;    /* the value of `suspected` when this node last probed it */
    struct ppn_instant flapped;   /* when it last returned from the state DEAD */
    struct ppn_instant held;      /* it stays SUSPECT until then, because it flaps */
    struct ppn_instant next;      /* when to count the reports again */
    struct gossip_report reports[GOSSIP_REPORTS_MAX];
};

/* Three queues of news. */
enum gossip_class {
    GOSSIP_CLASS_LIVENESS, /* LIFE and REPORT items */
    GOSSIP_CLASS_PROFILE,
    GOSSIP_CLASS_LOAD,
    GOSSIP_CLASSES
};

struct gossip_queued {
    uint16_t subject, reporter;
    uint8_t kind, sent;
};

struct gossip_queue {
    struct gossip_queued *entries;
    uint32_t count, capacity, cursor;
};

struct gossip_muted {
    uint16_t index;
    struct ppn_instant until;
};

struct gossip_cloned {
    uint16_t author;
    uint8_t kind; /* 0: none */
    uint32_t epoch, sequence;
};

struct gossip {
    struct gossip_config config;
    struct gossip_pool *pool;
    bool pool_owned;
    bool started, may_send, left;
    struct ppn_random random;
    struct ppn_instant origin;    /* coarse ticks count from here */
    struct ppn_instant late_at;   /* when this node last noticed that it was late */
    struct ppn_instant caught_up; /* after a stall, this node declares nobody lost until then */

    /* view */
    struct gossip_slot *slots;
    uint32_t slot_capacity;
    uint32_t states[GOSSIP_LEFT + 1]; /* how many members are in each state, self included */
    uint32_t members;
    uint64_t view_digest, load_digest;
    uint32_t buckets[GOSSIP_BUCKETS];

    /* self */
    uint16_t self;
    uint32_t epoch, incarnation, profile_sequence, load_sequence, report_sequence;
    uint8_t body_profile[GOSSIP_PROFILE_BODY_MAX], body_load[GOSSIP_LOAD_BODY_MAX];
    uint16_t body_profile_size, body_load_size;
    bool body_profile_set, body_load_set, load_pending;
    struct ppn_instant load_next, load_credit, started_at;
    struct ppn_instant refuted_at;
    uint16_t last_reporter; /* who last reported the present incarnation; POOL_INDEX_NONE */
    struct ppn_instant last_reported;
    bool epoch_learned; /* peers knew a higher epoch than this node's disk */

    /* detector */
    struct gossip_target targets[GOSSIP_TARGETS_MAX];
    uint32_t target_count;
    struct gossip_lost lost[GOSSIP_LOST_MAX];
    uint32_t lost_count;
    bool rings_dirty;
    struct gossip_probe probes[GOSSIP_PROBES_MAX];
    uint32_t probe_count;
    uint32_t probe_number, probe_turn;
    struct ppn_instant probe_next, probe_all_next, lost_next, retry_lost_next;
    struct ppn_instant acked; /* the last ACK from any member */
    uint32_t failed_since_ack;
    uint32_t loss;  /* lost pings per million, smoothed */
    uint8_t health; /* Lifeguard's local health; 0: healthy */

    /* verdicts */
    struct gossip_suspicion *suspicions;
    uint32_t suspicion_count, suspicion_capacity;
    struct ppn_instant suspicion_next, suspected_last;
    struct ppn_instant losses_from; /* `losses` members were lost since then */
    uint32_t losses;
    struct ppn_instant partition_at; /* when many members were last lost at once: a partition */

    /* dissemination */
    struct gossip_queue queues[GOSSIP_CLASSES];
    struct ppn_instant push_next;
    int64_t tokens, load_tokens; /* bytes that may be sent */
    struct ppn_instant tokens_at;

    /* anti-entropy */
    struct ppn_instant sync_next, differs_since;
    uint32_t giving; /* index + 1 of the packet that is being filled for a peer; 0: none */
    uint32_t given;  /* how many such packets went out in this step */

    struct gossip_muted muted[GOSSIP_MUTED_MAX];
    struct gossip_cloned cloned[GOSSIP_CLONED_MAX];
    uint32_t cloned_next;
    struct gossip_counters counters;
    bool out_of_memory;
};

/* view.c: slots, states, digests. */
static inline bool gossip_is_member(const struct gossip *g, uint16_t index)
{
    return index < g->slot_capacity && (g->slots[index].flags & SLOT_MEMBER) != 0;
}

static inline bool gossip_is_lost(const struct gossip_slot *slot)
{
    return slot->state == GOSSIP_DEAD || slot->state == GOSSIP_UNREACHABLE;
}

/* Whether the member observes others. Suspects do, and they are still probed. */
static inline bool gossip_in_ring(const struct gossip *g, uint16_t index)
{
    return gossip_is_member(g, index) && g->slots[index].state <= GOSSIP_SUSPECT;
}

void gossip_origin_advance(struct gossip *g, struct ppn_instant now);
uint32_t gossip_coarse(const struct gossip *g, struct ppn_instant now);
struct ppn_instant gossip_fine(const struct gossip *g, uint32_t coarse);
bool gossip_lost_in_partition(const struct gossip *g, struct ppn_instant at);
uint32_t gossip_epoch_of(const struct gossip *g, uint16_t index);
uint32_t gossip_incarnation_of(const struct gossip *g, uint16_t index);
uint32_t gossip_sequence_of(const struct gossip *g, uint16_t index, enum gossip_item_kind kind);
void gossip_row_of(const struct gossip *g, uint16_t index, struct gossip_row *row);
bool gossip_slots_reserve(struct gossip *g);
void gossip_member_add(struct gossip *g, struct ppn_instant now, uint16_t index);
void gossip_member_remove(struct gossip *g, uint16_t index);
void gossip_digest_toggle(struct gossip *g, uint16_t index);
void gossip_state_set(struct gossip *g, struct ppn_instant now, uint16_t index,
                      enum gossip_state state, enum gossip_cause cause, enum gossip_reason reason);
void gossip_path_set(struct gossip *g, uint16_t index, bool degraded);
void gossip_heard(struct gossip *g, struct ppn_instant now, uint16_t index);

static inline int64_t gossip_load_bytes_s(const struct gossip *g)
{
    return g->config.bandwidth_bytes_s / GOSSIP_LOAD_SHARE;
}

/* Adds an action to this step's update. NULL: out of memory. */
struct gossip_action *gossip_act(struct gossip *g, enum gossip_action_kind kind, uint16_t index);

/* record.c: signed items, verified and kept. */
uint32_t gossip_sign_item(struct gossip *g, struct ppn_writer *item);
bool gossip_item_verify(struct gossip *g, uint16_t from, const struct gossip_item *item,
                        uint16_t author, uint32_t *record);
enum ppn_error gossip_item_restore(struct gossip *g, struct ppn_instant now,
                                   struct ppn_slice bytes);
bool gossip_muted(const struct gossip *g, struct ppn_instant now, uint16_t index);
bool gossip_record_newer(uint32_t epoch, uint32_t sequence, const struct pool_record *than);
uint32_t *gossip_record_slot(struct gossip_slot *slot, enum gossip_item_kind kind);
void gossip_record_set(struct gossip *g, uint16_t index, enum gossip_item_kind kind,
                       uint32_t record);
void gossip_record_persist(struct gossip *g, uint16_t index, enum gossip_item_kind kind,
                           uint32_t record);
void gossip_body_changed(struct gossip *g, uint16_t index, enum gossip_item_kind kind);

/* rings.c: who observes whom. */
void gossip_rings_refresh(struct gossip *g, struct ppn_instant now);
uint32_t gossip_observers_of(const struct gossip *g, uint16_t subject,
                             uint16_t observers[static GOSSIP_TARGETS_MAX]);
bool gossip_may_observe(const struct gossip *g, uint16_t observer, uint16_t subject);
bool gossip_is_target(const struct gossip *g, uint16_t index);
uint16_t gossip_random_member(struct gossip *g, bool targets_too);

/* reports.c: the observers' reports about each member. */
struct gossip_suspicion *gossip_suspicion_of(struct gossip *g, uint16_t subject);
struct gossip_suspicion *gossip_suspicion_open(struct gossip *g, uint16_t subject);
void gossip_suspicion_drop(struct gossip *g, uint16_t subject);
const struct gossip_report *gossip_report_by(const struct gossip *g, uint16_t subject,
                                             uint16_t reporter);
void gossip_report_add(struct gossip *g, struct gossip_suspicion *s,
                       const struct gossip_report *entry);
void gossip_report_remove(struct gossip *g, struct gossip_suspicion *s, uint32_t at);
bool gossip_report_withdraw(struct gossip *g, struct ppn_instant now, struct gossip_suspicion *s,
                            uint32_t at);
struct ppn_instant gossip_report_expiry(const struct gossip *g, const struct gossip_suspicion *s,
                                        const struct gossip_report *entry);

/* quorum.c: whether the reports are enough. */
struct gossip_tally {
    uint32_t failing, refused, degraded, oks; /* reports that count, by kind */
    uint32_t live;      /* observers that can report; those that stay silent drop out in time */
    uint32_t observers; /* like `live`, but silent and suspect observers count too */
    struct ppn_instant next; /* when to count again */
};

uint32_t gossip_observers_live(const struct gossip *g, uint16_t subject);
bool gossip_majority(const struct gossip *g, struct ppn_instant now);
struct gossip_tally gossip_reports_count(struct gossip *g, struct ppn_instant now,
                                         struct gossip_suspicion *s);
uint32_t gossip_dead_quorum(uint32_t live);
bool gossip_suspicious(const struct gossip_tally *tally);
bool gossip_enough_reports(const struct gossip *g, const struct gossip_suspicion *s,
                           const struct gossip_tally *tally);

/* spread.c: queues, packets, the cap. */
bool gossip_others_pass_on(const struct gossip *g, enum gossip_item_kind kind, uint32_t sequence);
void gossip_queue_add(struct gossip *g, struct ppn_instant now, uint16_t subject,
                      enum gossip_item_kind kind, uint16_t reporter);
struct gossip_packet *gossip_packet_begin(struct gossip *g, enum gossip_packet_kind kind);
bool gossip_packet_item(struct gossip *g, struct gossip_packet *packet, uint32_t record);
void gossip_packet_fill(struct gossip *g, struct gossip_packet *packet, uint16_t to);
bool gossip_packet_introduce(struct gossip *g, uint16_t to, struct gossip_packet *packet);
void gossip_introduced(struct gossip *g, uint16_t to, bool in_ping);
void gossip_packet_send(struct gossip *g, uint16_t to, struct gossip_packet *packet);
void gossip_tokens_refill(struct gossip *g, struct ppn_instant now);
void gossip_push_tick(struct gossip *g, struct ppn_instant now);
void gossip_load_tell(struct gossip *g);
void gossip_goodbye(struct gossip *g);

/* self.c: this node's own items. */
void gossip_self_life(struct gossip *g, struct ppn_instant now, enum gossip_standing standing);
void gossip_self_sign_all(struct gossip *g, struct ppn_instant now);
enum ppn_error gossip_self_body(struct gossip *g, struct ppn_instant now, enum gossip_plane plane,
                                struct ppn_slice body);
void gossip_self_tick(struct gossip *g, struct ppn_instant now);
void gossip_self_refute(struct gossip *g, struct ppn_instant now, uint16_t reporter);

/* probe.c: the pings of one probe, and its helpers. */
void gossip_probe_start(struct gossip *g, struct ppn_instant now, uint16_t index,
                        enum gossip_probe_kind kind, const struct gossip_requester *requester);
void gossip_probe_greet(struct gossip *g, struct ppn_instant now, uint16_t index);
void gossip_probe_in_turn(struct gossip *g, struct ppn_instant now, uint16_t index);
struct gossip_probe *gossip_probe_to(struct gossip *g, uint16_t index); /* NULL: none */
void gossip_probe_run(struct gossip *g, struct ppn_instant now, struct gossip_probe *probe);
void gossip_probe_restart(struct gossip *g, struct ppn_instant now, struct gossip_probe *probe);
void gossip_probe_remove(struct gossip *g, struct gossip_probe *probe);
void gossip_probe_forget(struct gossip *g, uint16_t index);
void gossip_probe_ask_helpers(struct gossip *g, struct gossip_probe *probe, bool all);
void gossip_probe_tell_requesters(struct gossip *g, const struct gossip_probe *probe,
                                  enum gossip_outcome outcome);
struct ppn_instant gossip_probe_deadline(const struct gossip_probe *probe);
int64_t gossip_stretch(const struct gossip *g, int64_t ns);

/* sync.c: anti-entropy. */
void gossip_sync_consider(struct gossip *g, struct ppn_instant now, uint16_t from,
                          const struct gossip_packet *packet);
void gossip_sync_receive(struct gossip *g, struct ppn_instant now, uint16_t from,
                         const struct gossip_packet *packet);
void gossip_sync_ask_own_items(struct gossip *g, uint16_t from);
void gossip_sync_give(struct gossip *g, uint16_t to, uint16_t subject, uint8_t kinds);
void gossip_sync_give_end(struct gossip *g, uint16_t to);
void gossip_ask_observers(struct gossip *g, uint16_t subject, uint8_t kinds);

/* verdict.c: the state that follows from the reports. */
void gossip_report_make(struct gossip *g, struct ppn_instant now, uint16_t subject,
                        enum gossip_report_kind kind);
void gossip_report_reached(struct gossip *g, struct ppn_instant now, uint16_t from,
                           uint16_t subject);
void gossip_report_receive(struct gossip *g, struct ppn_instant now, uint16_t reporter,
                           const struct gossip_item *item);
void gossip_suspicion_refuted(struct gossip *g, struct ppn_instant now, uint16_t subject,
                              bool was_lost, bool anew);
void gossip_member_returned(struct gossip *g, struct ppn_instant now, uint16_t subject,
                            enum gossip_reason reason);
void gossip_verdicts_postpone(struct gossip *g, struct ppn_instant now, struct ppn_duration late);
void gossip_verdicts_tick(struct gossip *g, struct ppn_instant now);
bool gossip_isolated(const struct gossip *g, struct ppn_instant now);

/* detector.c: which member to probe when, and what to report. */
void gossip_detector_acked(struct gossip *g, struct ppn_instant now, uint16_t index,
                           uint32_t number);
void gossip_detector_checked(struct gossip *g, struct ppn_instant now, uint16_t from,
                             const struct gossip_packet *packet);
void gossip_detector_pinged(struct gossip *g, struct ppn_instant now, uint16_t index,
                            uint32_t number);
void gossip_detector_refused(struct gossip *g, struct ppn_instant now, uint16_t index);
void gossip_detector_tick(struct gossip *g, struct ppn_instant now);
void gossip_detector_restart(struct gossip *g, struct ppn_instant now);
void gossip_detector_retry_lost(struct gossip *g, struct ppn_instant now);
struct ppn_instant gossip_detector_deadline(const struct gossip *g);

/* receive.c: one packet from one member. */
void gossip_receive(struct gossip *g, struct ppn_instant now, uint16_t from,
                    const struct gossip_packet *packet);
