// SPDX-License-Identifier: ISC
#pragma once

/* The notifier decides when this node sends a message through one channel
 * (docs/internals/monitoring.md). Every member that has the channel runs one. There is no leader: a
 * notifier waits one turn for each sender that ranks before it, announces a claim, and sends the
 * changes ("news") that are not in its ledger yet.
 *
 *   IDLE      -> CLAIMING   news has lasted long enough, and no other notifier is busy
 *   CLAIMING  -> IDLE       the ledger has the news now, or a notifier sends, or one with a lower id
 *                           claims
 *   CLAIMING  -> SENDING    after ALERT_CLAIM_S
 *   SENDING   -> IDLE       alert_notifier_sent; after a success the ledger has the news
 *
 * Invariants:
 *   1. The ledger contains only what a server has accepted.
 *   2. While the senders reach each other, nothing is sent twice.
 *   3. A condition is sent only after it has persisted, and "over" only once its end is certain.
 *   4. Each time a condition returns within a day, its "over" message waits four times as long, up
 *      to a day.
 *
 *   failure                                result
 *   the first sender is dead               the next one sends, also about that death
 *   it dies while it sends                 the next one sends after ALERT_BUSY_S, maybe a second time
 *   it cannot reach the server             the next one tries; each retries, in the end hourly
 *   a power cut stops the router           it is retried every few minutes, also after the cut
 *   a daemon is restarted                  its ledger is stored, and a claim brings it the others'
 *   the senders are partitioned            each side sends what it sees; the ledgers merge later
 *   two senders disagree forever           that is flapping: in the end two messages a day
 *   more conditions than the ledger holds  the others are sent when there is space */

#include "services/monitor/core/ledger.h"

enum {
    ALERT_SILENT_DEFAULT_S = 600,
    ALERT_SILENT_MIN_S = 5,
    ALERT_SILENT_MAX_S = 7 * 24 * 3600,
    ALERT_CLAIM_S = 2,
    ALERT_SEND_S = 45,               /* the timeout of one delivery */
    ALERT_BUSY_S = ALERT_SEND_S + 10 /* how long the claim of another notifier is valid */
};

/* The numbers are sent to other nodes, and must not change. */
enum alert_phase { ALERT_IDLE, ALERT_CLAIMING, ALERT_SENDING };

/* A condition that has begun or ended, which the ledger does not have yet. */
struct alert_news {
    struct alert_key key;
    bool over;
    bool chosen; /* it is in the message being sent */
    uint64_t level;
    char name[PPN_NAME_MAX + 1];
    const char *text; /* borrowed from the view of the last step; "" if it is over */
    struct ppn_instant since;
};

struct alert_notifier {
    struct ppn_node_id self;
    uint32_t silent_s; /* all other delays derive from this one */
    enum alert_phase phase;
    struct ppn_instant claim_until, rest_until, other_until;
    struct ppn_node_id other;
    uint32_t failures;
    uint32_t news_count;
    struct alert_ledger ledger;
    struct alert_news news[2 * ALERT_LEDGER_MAX]; /* sorted by key; the second half is scratch */
};

struct alert_view {
    struct ppn_instant now;
    struct ppn_wall wall;
    uint32_t rank; /* the number of live senders before this one */
    const struct alert_condition *conditions;
    uint32_t condition_count;
    const void *context;
    /* Whether the condition is known to have ended. Returns false if this node cannot know. */
    bool (*is_well)(const void *context, const struct alert_key *key);
};

/* The memory must be zero. */
void alert_notifier_init(struct alert_notifier *notifier, const struct ppn_node_id *self,
                         uint32_t silent_s, struct ppn_instant now);

/* Call it every few seconds. It returns true if the phase changed, in which case the other senders
 * must be notified. In ALERT_SENDING, send the chosen news and call alert_notifier_sent within
 * ALERT_SEND_S. */
bool alert_notifier_step(struct alert_notifier *notifier, const struct alert_view *view);
/* `error` is "" after a success. The other senders must then get the phase and the ledger. */
void alert_notifier_sent(struct alert_notifier *notifier, const char *by, const char *error,
                         struct ppn_instant now, struct ppn_wall wall);
/* Handles another sender's phase. Returns true if this notifier's phase must be sent to the other
 * senders. */
bool alert_notifier_hear(struct alert_notifier *notifier, const struct ppn_node_id *from,
                         enum alert_phase phase, struct ppn_instant now);
