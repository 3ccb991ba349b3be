// SPDX-License-Identifier: ISC
#include "services/monitor/core/ledger.h"

#include <string.h>

#include "lib/base/hash.h"

static uint32_t seek(const struct alert_ledger *ledger, const struct alert_key *key)
{
    uint32_t low = 0, high = ledger->count;
    while (low < high) {
        uint32_t middle = (low + high) / 2;
        if (memcmp(&ledger->entries[middle].key, key, sizeof(*key)) < 0)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

const struct alert_entry *alert_ledger_find(const struct alert_ledger *ledger,
                                            const struct alert_key *key)
{
    uint32_t at = seek(ledger, key);
    return at < ledger->count && memcmp(&ledger->entries[at].key, key, sizeof(*key)) == 0
               ? &ledger->entries[at]
               : NULL;
}

bool alert_entry_is_needed(const struct alert_entry *entry, struct ppn_wall now)
{
    return entry->open || (entry->key.kind == ALERT_RESTARTED &&
                           entry->unix_ms > now.unix_ms - (int64_t)2 * ALERT_EVENT_S * 1000);
}

static uint64_t hash_of(const struct alert_entry *entry)
{
    struct ppn_hash_key key = {entry->sequence ^ (uint64_t)entry->unix_ms << 20,
                               entry->level << 9 | (uint64_t)entry->flaps << 1 | entry->open};
    return ppn_hash64(key, ppn_slice(&entry->key, sizeof(entry->key)));
}

/* Senders on different sides of a partition may have used the same sequence number. A restart is
 * ordered by its level (the epoch) first. Otherwise a ledger that is missing earlier restarts would
 * lose against one that is missing the latest. */
static bool is_higher(const struct alert_entry *a, const struct alert_entry *b)
{
    if (a->key.kind == ALERT_RESTARTED && a->level != b->level)
        return a->level > b->level;
    if (a->sequence != b->sequence)
        return a->sequence > b->sequence;
    if (a->open != b->open)
        return a->open;
    if (a->level != b->level)
        return a->level > b->level;
    return hash_of(a) > hash_of(b);
}

static bool ensure_capacity(struct alert_ledger *ledger, const struct alert_entry *entry,
                            struct ppn_wall now)
{
    struct alert_entry *oldest = NULL, *end = ledger->entries + ledger->count;
    if (ledger->count < ALERT_LEDGER_MAX)
        return true;
    for (struct alert_entry *at = ledger->entries; at < end; at++) {
        if (!alert_entry_is_needed(at, now) && (oldest == NULL || at->unix_ms < oldest->unix_ms))
            oldest = at;
    }
    if (oldest == NULL || (!alert_entry_is_needed(entry, now) && entry->unix_ms <= oldest->unix_ms))
        return false;
    memmove(oldest, oldest + 1, (size_t)(end - oldest - 1) * sizeof(*oldest));
    ledger->count--;
    return true;
}

bool alert_ledger_put(struct alert_ledger *ledger, const struct alert_entry *entry,
                      struct ppn_wall now)
{
    const struct alert_entry *had = alert_ledger_find(ledger, &entry->key);
    if (had != NULL ? !is_higher(entry, had) : !ensure_capacity(ledger, entry, now))
        return false;
    uint32_t at = seek(ledger, &entry->key);
    if (had == NULL)
        memmove(ledger->entries + at + 1, ledger->entries + at,
                (ledger->count++ - at) * sizeof(*entry));
    ledger->entries[at] = *entry;
    return true;
}

static bool is_far_ahead(const struct alert_attempt *attempt, struct ppn_wall now)
{
    return attempt->unix_ms > now.unix_ms + (int64_t)ALERT_CLOCK_SLACK_S * 1000;
}

void alert_ledger_attempted(struct alert_ledger *ledger, const char *by, const char *error,
                            struct ppn_wall now)
{
    struct alert_attempt *attempt = &ledger->attempt;
    /* The time never goes backwards, even if the sender of the last attempt had a fast clock. */
    bool ahead = attempt->unix_ms >= now.unix_ms && !is_far_ahead(attempt, now);
    *attempt = (struct alert_attempt){.sequence = attempt->sequence + 1,
                                      .unix_ms = ahead ? attempt->unix_ms : now.unix_ms};
    (void)ppn_text_copy(attempt->by, sizeof(attempt->by), by);
    (void)ppn_text_copy(attempt->error, sizeof(attempt->error), error);
    alert_clean(attempt->error);
}

static bool is_within_reach(uint64_t sequence, uint64_t had)
{
    return sequence <= had + ALERT_SEQUENCE_STEP_MAX;
}

/* The time takes precedence over the sequence number, because a sender that was cut off has counted
 * many failures that are now stale. */
static bool is_later(const struct alert_attempt *a, const struct alert_attempt *b)
{
    return a->unix_ms != b->unix_ms ? a->unix_ms > b->unix_ms : a->sequence > b->sequence;
}

bool alert_ledger_merge(struct alert_ledger *ledger, const struct alert_ledger *other, bool vms,
                        struct ppn_wall now)
{
    bool changed = is_later(&other->attempt, &ledger->attempt) &&
                   !is_far_ahead(&other->attempt, now) &&
                   is_within_reach(other->attempt.sequence, ledger->attempt.sequence);
    if (changed)
        ledger->attempt = other->attempt;
    for (uint32_t i = 0; i < other->count; i++) {
        const struct alert_entry *entry = &other->entries[i];
        const struct alert_entry *had = alert_ledger_find(ledger, &entry->key);
        if ((vms || !alert_is_about_vm(&entry->key)) &&
            is_within_reach(entry->sequence, had != NULL ? had->sequence : 0))
            changed = alert_ledger_put(ledger, entry, now) || changed;
    }
    return changed;
}

uint32_t alert_ledger_count(const struct alert_ledger *ledger, bool vms)
{
    return vms ? ledger->count : seek(ledger, &(struct alert_key){.kind = ALERT_RESTARTED});
}

uint64_t alert_ledger_digest(const struct alert_ledger *ledger, bool vms)
{
    uint64_t digest = ledger->attempt.sequence ^ (uint64_t)ledger->attempt.unix_ms << 20;
    for (uint32_t i = alert_ledger_count(ledger, vms); i-- > 0;)
        digest += hash_of(&ledger->entries[i]);
    return digest;
}
