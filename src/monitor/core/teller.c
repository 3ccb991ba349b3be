// SPDX-License-Identifier: ISC
#include "monitor/core/teller.h"

#include <stdlib.h>
#include <string.h>

#include "base/assert.h"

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
static int64_t base_s(const struct alert_teller *teller)
{
    return at_most(teller->silent_s, ALERT_SILENT_DEFAULT_S);
}

static int64_t turn_s(const struct alert_teller *teller)
{
    return base_s(teller) / 20 > TURN_MIN_S ? base_s(teller) / 20 : TURN_MIN_S;
}

/* How long news must last before it is sent. A replica falls behind whenever its holder reboots, so
 * it gets as long as a silent machine. */
static int64_t hold_s(const struct alert_teller *teller, const struct alert_news *news)
{
    if (news->over) {
        int64_t flaps = alert_ledger_find(&teller->ledger, &news->key)->flaps;
        return at_most(base_s(teller) / 5 << at_most(2 * flaps, DOUBLINGS_MAX), DAY_S);
    }
    if (news->key.kind == ALERT_SILENT || news->key.kind == ALERT_COPY)
        return teller->silent_s;
    return base_s(teller) / (news->key.kind == ALERT_RESTARTED ? 20 : 5);
}

void alert_teller_init(struct alert_teller *teller, const struct ppn_node_id *self,
                       uint32_t silent_s, struct ppn_instant now)
{
    PPN_ASSERT(silent_s >= ALERT_SILENT_MIN_S && silent_s <= ALERT_SILENT_MAX_S);
    teller->self = *self;
    teller->silent_s = silent_s;
    teller->rest_until = teller->other_until = now;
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

/* A condition that the ledger has no room for would be sent again and again, so it is left out. */
static uint32_t find_troubles(const struct alert_ledger *ledger, const struct alert_view *view,
                              struct alert_news *found)
{
    uint32_t count = 0, needed = count_needed(ledger, view->wall);
    for (uint32_t i = 0; i < view->trouble_count && count < ALERT_LEDGER_MAX; i++) {
        const struct alert_trouble *trouble = &view->troubles[i];
        const struct alert_entry *entry = alert_ledger_find(ledger, &trouble->key);
        bool has_room = entry != NULL && alert_entry_is_needed(entry, view->wall);
        uint32_t most = alert_is_about_vm(&trouble->key) ? ALERT_LEDGER_VMS_MAX : ALERT_LEDGER_MAX;
        if (is_told(entry, &trouble->key, trouble->level) || (!has_room && needed >= most))
            continue;
        needed += !has_room;
        found[count] = (struct alert_news){
            .key = trouble->key, .level = trouble->level, .text = trouble->text};
        memcpy(found[count++].name, trouble->name, sizeof(trouble->name));
    }
    return count;
}

static uint32_t find_news(const struct alert_teller *teller, const struct alert_view *view,
                          struct alert_news *found)
{
    uint32_t count = find_troubles(&teller->ledger, view, found);
    for (uint32_t i = 0; i < teller->ledger.count && count < ALERT_LEDGER_MAX; i++) {
        const struct alert_entry *entry = &teller->ledger.entries[i];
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

/* While a message is being sent the list is frozen, but news that lapses restarts its hold time. */
static void update_news(struct alert_teller *teller, const struct alert_view *view)
{
    struct alert_news *found = teller->news + teller->news_count;
    uint32_t count = find_news(teller, view, found);
    if (teller->phase == ALERT_SENDING) {
        for (uint32_t i = 0; i < teller->news_count; i++) {
            if (find_same(&teller->news[i], found, count) == NULL)
                teller->news[i].since = view->now;
        }
        return;
    }
    for (uint32_t i = 0; i < count; i++) {
        const struct alert_news *before = find_same(&found[i], teller->news, teller->news_count);
        found[i].since = before != NULL ? before->since : view->now;
    }
    memmove(teller->news, found, count * sizeof(*found));
    teller->news_count = count;
}

/* Marks all news that has lasted long enough for one message. Returns true if it is this node's turn. */
static bool choose(struct alert_teller *teller, const struct alert_view *view)
{
    struct ppn_duration wait = ppn_seconds(turn_s(teller) * at_most(view->rank, RANK_MAX));
    bool due = false;
    for (uint32_t i = 0; i < teller->news_count; i++) {
        struct alert_news *news = &teller->news[i];
        struct ppn_instant ripe = ppn_after(news->since, ppn_seconds(hold_s(teller, news)));
        news->chosen = ppn_due(ripe, view->now);
        due = due || ppn_due(ppn_after(ripe, wait), view->now);
    }
    return due;
}

bool alert_teller_step(struct alert_teller *teller, const struct alert_view *view)
{
    enum alert_phase was = teller->phase;
    update_news(teller, view);
    if (was == ALERT_SENDING)
        return false;
    if (teller->news_count == 0 && teller->failures > 0) {
        teller->failures = 0;
        teller->rest_until = view->now;
    }
    if (!choose(teller, view)) {
        teller->phase = ALERT_IDLE;
    } else if (was == ALERT_CLAIMING) {
        teller->phase = ppn_due(teller->claim_until, view->now) ? ALERT_SENDING : was;
    } else if (ppn_due(teller->rest_until, view->now) && ppn_due(teller->other_until, view->now)) {
        teller->phase = ALERT_CLAIMING;
        teller->claim_until = ppn_after(view->now, ppn_seconds(ALERT_CLAIM_S));
    }
    return teller->phase != was;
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

void alert_teller_sent(struct alert_teller *teller, const char *by, const char *error,
                       struct ppn_instant now, struct ppn_wall wall)
{
    PPN_ASSERT(teller->phase == ALERT_SENDING);
    bool failed = error[0] != '\0';
    for (uint32_t i = 0; i < teller->news_count && !failed; i++) {
        if (teller->news[i].chosen)
            record(&teller->ledger, &teller->news[i], wall);
    }
    alert_ledger_attempted(&teller->ledger, by, error, wall);
    teller->phase = ALERT_IDLE;
    teller->failures = failed ? (uint32_t)at_most(teller->failures + 1, DOUBLINGS_MAX) : 0;
    /* After a failure the notifier pauses at least two turns, so that the next sender gets one. */
    int64_t rest_s = failed ? turn_s(teller) << teller->failures : base_s(teller) / 10;
    teller->rest_until = ppn_after(now, ppn_seconds(at_most(rest_s, RETRY_MAX_S)));
}

bool alert_teller_hear(struct alert_teller *teller, const struct ppn_node_id *from,
                       enum alert_phase phase, struct ppn_instant now)
{
    if (phase == ALERT_IDLE) {
        if (ppn_node_id_equal(from, &teller->other))
            teller->other_until = now;
        return false;
    }
    bool wins = teller->phase == ALERT_SENDING ||
                (teller->phase == ALERT_CLAIMING && phase == ALERT_CLAIMING &&
                 memcmp(teller->self.bytes, from->bytes, sizeof(from->bytes)) < 0);
    if (wins)
        return phase == ALERT_CLAIMING;
    bool yields = teller->phase == ALERT_CLAIMING;
    teller->phase = ALERT_IDLE;
    teller->other = *from;
    teller->other_until = ppn_after(now, ppn_seconds(ALERT_BUSY_S));
    return yields;
}
