// SPDX-License-Identifier: ISC
#include <sodium.h>
#include <string.h>

#include "fuzz.h"
#include "lib/attest/attest.h"

static bool accept(const struct attest_key *key, struct ppn_slice message,
                   const struct attest_signature *signature)
{
    (void)key, (void)signature;
    return message.size > 0;
}

/* Whatever parses has its nonce and its digest in the signed part, and vouches for one boot only. */
int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static const struct ppn_hash zero_pcrs[6];
    struct attest_evidence evidence = {.quote_size = (uint32_t)size};
    struct attest_quote quote;
    struct ppn_hash nonce;
    bool parses = attest_quote_parse(ppn_slice(data, size), &quote);
    if (parses) {
        PPN_ASSERT(quote.message.data + quote.message.size == data + size);
        PPN_ASSERT(memmem(quote.message.data, quote.message.size, &quote.nonce, PPN_HASH_SIZE));
        PPN_ASSERT(memcmp(data + size - PPN_HASH_SIZE, &quote.pcr_digest, PPN_HASH_SIZE) == 0);
    }
    if (size < PPN_HASH_SIZE || size > ATTEST_QUOTE_MAX)
        return 0;
    memcpy(evidence.quote, data, size);
    PPN_ASSERT(!attest_verify(&evidence, accept, &nonce) || parses);
    crypto_hash_sha256(evidence.quote + size - PPN_HASH_SIZE, (const uint8_t *)zero_pcrs,
                       sizeof(zero_pcrs));
    if (!parses)
        return 0;
    PPN_ASSERT(attest_verify(&evidence, accept, &nonce) && ppn_hash_equal(&nonce, &quote.nonce));
    evidence.boot.event_count = 1 + (uint32_t)size % ATTEST_EVENTS_MAX;
    PPN_ASSERT(!attest_verify(&evidence, accept, &nonce));
    return 0;
}
