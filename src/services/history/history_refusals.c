// SPDX-License-Identifier: ISC
#include "services/history/history_refusals.h"

#include <sodium.h>
#include <string.h>

struct history_digest history_digest_of(const char *device, const char *method, const char *target,
                                        struct ppn_slice body)
{
    const char *const texts[] = {device, method, target};
    struct history_digest digest;
    crypto_generichash_state state;

    (void)crypto_generichash_init(&state, NULL, 0, sizeof(digest.bytes));
    for (size_t i = 0; i < sizeof(texts) / sizeof(*texts); i++)
        (void)crypto_generichash_update(&state, (const uint8_t *)texts[i], strlen(texts[i]) + 1);
    if (body.size > 0)
        (void)crypto_generichash_update(&state, body.data, body.size);
    (void)crypto_generichash_final(&state, digest.bytes, sizeof(digest.bytes));
    return digest;
}

static struct history_refusal *find(struct history_refusals *refusals,
                                    const struct history_digest *request)
{
    for (uint32_t i = 0; i < HISTORY_REFUSALS_MAX; i++) {
        struct history_refusal *refusal = &refusals->all[i];
        if (refusal->entry.number != 0 &&
            memcmp(refusal->request.bytes, request->bytes, sizeof(request->bytes)) == 0)
            return refusal;
    }
    return NULL;
}

void history_refusal_add(struct history_refusals *refusals, const struct history_entry *entry,
                         const struct history_digest *request, struct ppn_instant now)
{
    struct history_refusal *refusal = find(refusals, request);

    if (refusal == NULL) {
        refusal = &refusals->all[refusals->oldest];
        refusals->oldest = (refusals->oldest + 1) % HISTORY_REFUSALS_MAX;
    }
    *refusal =
        (struct history_refusal){*entry, *request, ppn_after(now, ppn_seconds(HISTORY_REFUSAL_S))};
}

bool history_refusal_approve(struct history_refusals *refusals,
                             const struct history_digest *request, struct ppn_instant now,
                             struct history_entry *entry)
{
    struct history_refusal *refusal = find(refusals, request);
    if (refusal == NULL || ppn_due(refusal->until, now))
        return false;

    *entry = refusal->entry;
    entry->approved = true;
    refusal->entry.number = 0;
    return true;
}
