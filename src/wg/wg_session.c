// SPDX-License-Identifier: ISC
#include "lib/base/retry.h"
#include "wg/wg_internal.h"

/* WireGuard (Donenfeld, NDSS 2017): REJECT_AFTER_TIME 180 s, REKEY_TIMEOUT 5 s between two
 * handshake attempts, and KEEPALIVE_TIMEOUT 10 s within which received data is always answered. */
enum {
    FRESH_S = 180,
    DWELL_MS = 5500, /* at least one handshake attempt and its answer */
    DWELL_JITTER_MS = 1000,
    DWELL_MAX_MS = 60000,
    DWELL_TRIES = 3, /* after these the time is doubled: the machine may be off */
    SILENCE_S = 20,
    /* Persistent keepalives have 32 bytes each and get no answer. Two of them mean nothing. */
    SILENCE_BYTES = 64
};

bool wg_session_alive(const struct wg_entry *entry, struct ppn_instant now)
{
    int64_t age_ns = entry->seen.handshake_age.ns + ppn_between(entry->seen_at, now).ns;
    return entry->seen.has_handshake && age_ns < ppn_seconds(FRESH_S).ns;
}

bool wg_path_good(const struct wg_entry *entry, struct ppn_instant now)
{
    const struct wg_observed *seen = &entry->seen;
    if (!seen->has_endpoint || !wg_session_alive(entry, now))
        return false;
    bool sent = seen->tx_bytes > entry->tx_at_heard + SILENCE_BYTES;
    bool silent = ppn_between(entry->heard_at, now).ns >= ppn_seconds(SILENCE_S).ns;
    return !(sent && silent);
}

bool wg_path_tried(const struct wg_entry *entry)
{
    return entry->seen.tx_bytes > entry->tx_at_try;
}

void wg_entry_tried(struct wg *wg, struct wg_entry *entry, struct ppn_instant now)
{
    struct ppn_duration dwell =
        ppn_doubled(ppn_ms(DWELL_MS), entry->tries / DWELL_TRIES, ppn_ms(DWELL_MAX_MS));
    int64_t jitter_ms = (int64_t)ppn_random_below(&wg->random, DWELL_JITTER_MS);
    entry->dwell = ppn_ns(dwell.ns + ppn_ms(jitter_ms).ns);
    entry->tried_at = now;
    entry->tx_at_try = entry->seen.tx_bytes;
    if (entry->tries < UINT32_MAX)
        entry->tries++;
}
