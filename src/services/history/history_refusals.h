// SPDX-License-Identifier: ISC
#pragma once

/* Remembers the entries of requests that were refused for lack of a passkey, so that an entry can be
 * marked as approved when its device signs that request. Pure.
 *
 * The mark removes nothing from the entry. One approval marks only the latest refusal of exactly the
 * same request. If the table forgets a refusal, its entry stays unmarked. */

#include "lib/base/slice.h"
#include "services/history/json/history_entry.h"

enum {
    HISTORY_REFUSALS_MAX = 16,
    HISTORY_REFUSAL_S = 240, /* longer than a passkey prompt and the request that follows it */
    HISTORY_DIGEST_SIZE = 32
};

/* Identifies a request. It is never stored on disk, because the body can contain a password. */
struct history_digest {
    uint8_t bytes[HISTORY_DIGEST_SIZE];
};

struct history_refusals {
    struct history_refusal {
        struct history_entry entry; /* its number is 0 if the slot is free */
        struct history_digest request;
        struct ppn_instant until;
    } all[HISTORY_REFUSALS_MAX];
    uint32_t oldest;
};

struct history_digest history_digest_of(const char *device, const char *method, const char *target,
                                        struct ppn_slice body);

/* `entry` must have been written. */
void history_refusal_add(struct history_refusals *refusals, const struct history_entry *entry,
                         const struct history_digest *request, struct ppn_instant now);

/* Forgets the latest refusal of this request, and returns its entry with the mark set. Returns false
 * if there is none. */
bool history_refusal_approve(struct history_refusals *refusals,
                             const struct history_digest *request, struct ppn_instant now,
                             struct history_entry *entry);
