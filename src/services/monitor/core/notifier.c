// SPDX-License-Identifier: ISC
#include "services/monitor/core/notifier.h"

#include <stdlib.h>
#include <string.h>

#include "lib/base/assert.h"

enum {
    DAY_S = 24 * 3600,
    RETRY_MAX_S = 3600,
    TURN_MIN_S = ALERT_CLAIM_S + 2,
    RANK_MAX = 8,
    DOUBLINGS_MAX = 20
};

static int64_t at_most(int64_t value, int64_t most)
{
    return value < most ? value : most;
}

/* The base delay is capped: an owner who tolerates long silences still wants other alerts soon. */
static int64_t base_s(const struct alert_notifier *notifier)
{
    return at_most(notifier->silent_s, ALERT_SILENT_DEFAULT_S);
}

static int64_t turn_s(const struct alert_notifier *notifier)
{
    return base_s(notifier) / 20 > TURN_MIN_S ? base_s(notifier) / 20 : TURN_MIN_S;
}

/* Returns how long news must persist before it is sent. A replica falls behind whenever its machine
 * reboots, so it gets the same delay as a silent machine. */
static int64_t hold_s(const struct alert_notifier *notifier, const struct alert_news *news)
{
    if (news->over) {
        int64_t flaps = alert_ledger_find(&notifier->ledger, &news->key)->flaps;
        return at_most(base_s(notifier) / 5 << at_most(2 * flaps, DOUBLINGS_MAX), DAY_S);
    }
    if (news->key.kind == ALERT_SILENT || news->key.kind == ALERT_REPLICA ||
        (news->key.kind == ALERT_SYNC && news->level < ALERT_SYNC_WAITING))
        return notifier->silent_s;
    if (news->key.kind == ALERT_APP) /* an app may wait for its turn after a power cut */
        return base_s(notifier) / 2;
    /* A router on a backup battery does not run for long, so a power cut is urgent. */
    bool urgent = news->key.kind == ALERT_RESTARTED || news->key.kind == ALERT_MAINS;
    return base_s(notifier) / (urgent ? 20 : 5);
}

void alert_notifier_init(struct alert_notifier *notifier, const struct ppn_node_id *self,
                         uint32_t silent_s, struct ppn_instant now)
{
    PPN_ASSERT(silent_s >= ALERT_SILENT_MIN_S && silent_s <= ALERT_SILENT_MAX_S);
    notifier->self = *self;
    notifier->silent_s = silent_s;
    notifier->rest_until = notifier->other_until = now;
}

/* ---- finding the news ---- */

static int compare_news(const void *a, const void *b)
{
    return memcmp(a, b, sizeof(struct alert_key));
}

static bool is_told(const struct alert_entry *entry, const struct alert_key *key, uint64_t level)
{
    return entry != NULL && (entry->open || key->kind == ALERT_RESTARTED) && entry->level >= level;
}

static uint32_t count_needed(const struct alert_ledger *ledger, struct ppn_wall wall)
{
    uint32_t needed = 0;
    for (uint32_t i = 0; i < ledger->count; i++)
        needed += alert_entry_is_needed(&ledger->entries[i], wall);
    return needed;
}

/* A condition that does not fit into the ledger would be sent again and again, so it is left
 * out. */
static uint32_t find_conditions(const struct alert_ledger *ledger, const struct alert_view *view,
                                struct alert_news *found)
{
    uint32_t count = 0, needed = count_needed(ledger, view->wall);
    for (uint32_t i = 0; i < view->condition_count && count < ALERT_LEDGER_MAX; i++) {
        const struct alert_condition *condition = &view->conditions[i];
        const struct alert_entry *entry = alert_ledger_find(ledger, &condition->key);
        bool has_room = entry != NULL && alert_entry_is_needed(entry, view->wall);
        uint32_t most =
            alert_is_about_vm(&condition->key) ? ALERT_LEDGER_VMS_MAX : ALERT_LEDGER_MAX;
        if (is_told(entry, &condition->key, condition->level) || (!has_room && needed >= most))
            continue;
        needed += !has_room;
        found[count] = (struct alert_news){
            .key = condition->key, .level = condition->level, .text = condition->text};
        memcpy(found[count++].name, condition->name, sizeof(condition->name));
    }
    return count;
}

static uint32_t find_news(const struct alert_notifier *notifier, const struct alert_view *view,
                          struct alert_news *found)
{
    uint32_t count = find_conditions(&notifier->ledger, view, found);
    for (uint32_t i = 0; i < notifier->ledger.count && count < ALERT_LEDGER_MAX; i++) {
        const struct alert_entry *entry = &notifier->ledger.entries[i];
        if (!entry->open || entry->key.kind >= ALERT_KINDS ||
            !view->is_well(view->context, &entry->key))
            continue;
        found[count] =
            (struct alert_news){.key = entry->key, .over = true, .level = entry->level, .text = ""};
        memcpy(found[count++].name, entry->name, sizeof(entry->name));
    }
    qsort(found, count, sizeof(*found), compare_news);
    return count;
}

static const struct alert_news *find_same(const struct alert_news *news,
                                          const struct alert_news *list, uint32_t count)
{
    const struct alert_news *same = bsearch(news, list, count, sizeof(*list), compare_news);
    return same != NULL && same->over == news->over ? same : NULL;
}

static bool is_power_cut(const struct alert_news *news)
{
    return news->key.kind == ALERT_MAINS && !news->over;
}

/* A power cut usually stops the router too, so if its alert could not be sent, it is sent
 * afterwards. */
static uint32_t add_unsent_cuts(const struct alert_notifier *notifier, struct alert_news *found,
                                uint32_t count)
{
    uint32_t all = count;
    for (uint32_t i = 0; i < notifier->news_count && all < ALERT_LEDGER_MAX; i++) {
        const struct alert_news *news = &notifier->news[i];
        if (notifier->failures == 0 || !news->chosen || !is_power_cut(news) ||
            is_told(alert_ledger_find(&notifier->ledger, &news->key), &news->key, 0) ||
            find_same(news, found, count) != NULL)
            continue;
        found[all] = *news;
        found[all++].text = "This could not be sent earlier, and mains may be back by now.";
    }
    qsort(found, all, sizeof(*found), compare_news);
    return all;
}

/* While a message is being sent, the list is frozen. But if news ceases to be true, its hold time
 * starts over. */
static void update_news(struct alert_notifier *notifier, const struct alert_view *view)
{
    struct alert_news *found = notifier->news + notifier->news_count;
    uint32_t count = add_unsent_cuts(notifier, found, find_news(notifier, view, found));
    if (notifier->phase == ALERT_SENDING) {
        for (uint32_t i = 0; i < notifier->news_count; i++) {
            if (find_same(&notifier->news[i], found, count) == NULL)
                notifier->news[i].since = view->now;
        }
        return;
    }
    for (uint32_t i = 0; i < count; i++) {
        const struct alert_news *before =
            find_same(&found[i], notifier->news, notifier->news_count);
        found[i].since = before != NULL ? before->since : view->now;
    }
    memmove(notifier->news, found, count * sizeof(*found));
    notifier->news_count = count;
}

/* Chooses all news that has lasted long enough, to send it in one message. Returns true if it is
 * this node's turn. */
static bool choose(struct alert_notifier *notifier, const struct alert_view *view)
{
    struct ppn_duration wait = ppn_seconds(turn_s(notifier) * at_most(view->rank, RANK_MAX));
    bool due = false;
    for (uint32_t i = 0; i < notifier->news_count; i++) {
        struct alert_news *news = &notifier->news[i];
        struct ppn_instant hold_end = ppn_after(news->since, ppn_seconds(hold_s(notifier, news)));
        /* Machines notice the same power cut a few seconds apart, and should share one message. */
        int64_t early_s = is_power_cut(news) ? hold_s(notifier, news) / 2 : 0;
        news->chosen = ppn_due(hold_end, ppn_after(view->now, ppn_seconds(early_s)));
        due = due || ppn_due(ppn_after(hold_end, wait), view->now);
    }
    return due;
}

bool alert_notifier_step(struct alert_notifier *notifier, const struct alert_view *view)
{
    enum alert_phase was = notifier->phase;
    update_news(notifier, view);
    if (was == ALERT_SENDING)
        return false;
    if (notifier->news_count == 0 && notifier->failures > 0) {
        notifier->failures = 0;
        notifier->rest_until = view->now;
    }
    if (!choose(notifier, view)) {
        notifier->phase = ALERT_IDLE;
    } else if (was == ALERT_CLAIMING) {
        notifier->phase = ppn_due(notifier->claim_until, view->now) ? ALERT_SENDING : was;
    } else if (ppn_due(notifier->rest_until, view->now) &&
               ppn_due(notifier->other_until, view->now)) {
        notifier->phase = ALERT_CLAIMING;
        notifier->claim_until = ppn_after(view->now, ppn_seconds(ALERT_CLAIM_S));
    }
    return notifier->phase != was;
}

static void record(struct alert_ledger *ledger, const struct alert_news *news, struct ppn_wall wall)
{
    const struct alert_entry *had = alert_ledger_find(ledger, &news->key);
    struct alert_entry entry = {.key = news->key,
                                .sequence = had != NULL ? had->sequence + 1 : 1,
                                .level = news->level,
                                .open = !news->over && news->key.kind != ALERT_RESTARTED,
                                .unix_ms = wall.unix_ms};
    memcpy(entry.name, news->name, sizeof(entry.name));
    if (had != NULL && had->open)
        entry.flaps = had->flaps;
    else if (had != NULL && had->unix_ms > wall.unix_ms - (int64_t)DAY_S * 1000)
        entry.flaps = (uint8_t)at_most(had->flaps + 1, DOUBLINGS_MAX);
    (void)alert_ledger_put(ledger, &entry, wall);
}

void alert_notifier_sent(struct alert_notifier *notifier, const char *by, const char *error,
                         struct ppn_instant now, struct ppn_wall wall)
{
    PPN_ASSERT(notifier->phase == ALERT_SENDING);
    bool failed = error[0] != '\0';
    for (uint32_t i = 0; i < notifier->news_count && !failed; i++) {
        if (notifier->news[i].chosen)
            record(&notifier->ledger, &notifier->news[i], wall);
    }
    alert_ledger_attempted(&notifier->ledger, by, error, wall);
    notifier->phase = ALERT_IDLE;
    notifier->failures = failed ? (uint32_t)at_most(notifier->failures + 1, DOUBLINGS_MAX) : 0;
    /* After a failure, the notifier pauses for at least two turns, so that the next sender gets a
     * turn. */
    int64_t rest_s = failed ? turn_s(notifier) << notifier->failures : base_s(notifier) / 10;
    for (uint32_t i = 0; i < notifier->news_count; i++) {
        if (is_power_cut(&notifier->news[i]))
            rest_s = at_most(rest_s, turn_s(notifier) * RANK_MAX);
    }
    notifier->rest_until = ppn_after(now, ppn_seconds(at_most(rest_s, RETRY_MAX_S)));
}

bool alert_notifier_hear(struct alert_notifier *notifier, const struct ppn_node_id *from,
                         enum alert_phase phase, struct ppn_instant now)
{
    if (phase == ALERT_IDLE) {
        if (ppn_node_id_equal(from, &notifier->other))
            notifier->other_until = now;
        return false;
    }
    bool wins = notifier->phase == ALERT_SENDING ||
                (notifier->phase == ALERT_CLAIMING && phase == ALERT_CLAIMING &&
                 memcmp(notifier->self.bytes, from->bytes, sizeof(from->bytes)) < 0);
    if (wins)
        return phase == ALERT_CLAIMING;
    bool yields = notifier->phase == ALERT_CLAIMING;
    notifier->phase = ALERT_IDLE;
    notifier->other = *from;
    notifier->other_until = ppn_after(now, ppn_seconds(ALERT_BUSY_S));
    return yields;
}
