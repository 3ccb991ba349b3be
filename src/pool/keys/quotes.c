// SPDX-License-Identifier: ISC

/* For the sealing key: challenges the pinned members, and answers the challenges of others. Each
 * quote is bound to one exchange by its nonce. */

#include <sodium.h>
#include <string.h>

#include "pool/keys/keys_internal.h"

/* Someone who can write to the disk must not be able to add a pin or a device. A file that was
 * changed in this way counts as lost. */
static void check_stored_policy(struct keys *keys)
{
    struct keys_stored *stored = &keys->stored;
    if (!keys_on(keys)) {
        stored->confirmed = false;
    } else if (!keys_settings_signed(&stored->network, &stored->settings, &stored->policy)) {
        sodium_memzero(stored, sizeof(*stored));
        sodium_memzero(&keys->durable, sizeof(keys->durable));
        keys_know_own_keys(keys);
    }
}

void keys_attest(struct keys *keys, attest_verify_fn *verify, const struct attest_boot *boot)
{
    if (!keys_attests(keys))
        check_stored_policy(keys);
    keys->verify = verify;
    keys->has_boot = boot != NULL;
    if (boot != NULL)
        keys->boot = *boot;
    if (KEYS_NONE(&keys->recipient)) {
        keys_random_scalar(&keys->random, &keys->recipient_secret);
        keys->recipient = keys_point_of(&keys->recipient_secret);
    }
}

static bool is_pinned(const struct keys *keys, uint32_t index)
{
    return attest_pin_of(&keys->stored.policy, &keys->stored.members[index].id) != NULL &&
           (index != 0 || keys->stored.confirmed);
}

bool keys_may_hold(const struct keys *keys, uint32_t index)
{
    return !keys->peers[index].member.rented && (!keys_attests(keys) || is_pinned(keys, index));
}

static const struct attest_boot *boot_of(const struct keys *keys, uint32_t index)
{
    const struct keys_peer *peer = &keys->peers[index];
    if (index == 0)
        return keys->has_boot ? &keys->boot : NULL;
    return peer->fresh && peer->proof.answered != 0 ? &peer->proof.boot : NULL;
}

enum attest_verdict keys_attested(const struct keys *keys, uint32_t index)
{
    const struct keys_peer *peer = &keys->peers[index];
    const struct attest_boot *boot = boot_of(keys, index);
    if (!keys_attests(keys) || !keys->inside || !keys_may_hold(keys, index))
        return ATTEST_UNPINNED;
    if (boot != NULL)
        return attest_evaluate(&keys->stored.policy, &peer->member.id, boot);
    return peer->fresh && peer->proof.fault != ATTEST_UNPINNED ? peer->proof.fault
                                                               : ATTEST_NO_QUOTE;
}

bool keys_may_get(const struct keys *keys, uint32_t index)
{
    return keys_attests(keys) ? keys_attested(keys, index) == ATTEST_GOOD
                              : keys_may_hold(keys, index);
}

enum attest_verdict keys_verdict_on(const struct keys *keys, const struct ppn_node_id *member,
                                    const struct attest_boot **boot)
{
    uint32_t index = keys_find(keys, member);
    bool known = index != 0 || ppn_node_id_equal(member, &keys->stored.self);
    if (boot != NULL)
        *boot = known ? boot_of(keys, index) : NULL;
    return known ? keys_attested(keys, index) : ATTEST_UNPINNED;
}

/* The nonce includes the prover's WireGuard key, so that not even the admin key can put a machine
 * between the two. */
static struct ppn_hash nonce_of(const struct keys *keys, uint32_t verifier, uint32_t prover,
                                const struct keys_exchange *exchange)
{
    static const char domain[] = "ppn-keys-quote-1";
    uint8_t buffer[sizeof(domain) + (size_t)8 * KEYS_SIZE];
    struct ppn_writer writer = ppn_writer(buffer, sizeof(buffer));
    struct ppn_hash nonce;
    ppn_write(&writer, ppn_slice(domain, sizeof(domain)));
    ppn_write(&writer, ppn_slice(keys->stored.network.bytes, PPN_HASH_SIZE));
    ppn_write(&writer, ppn_slice(keys->stored.members[verifier].id.bytes, PPN_ID_SIZE));
    ppn_write(&writer, ppn_slice(keys->stored.members[prover].id.bytes, PPN_ID_SIZE));
    ppn_write(&writer, ppn_slice(keys->peers[prover].member.tunnel.bytes, KEYS_SIZE));
    ppn_write_u64(&writer, exchange->session);
    ppn_write_u64(&writer, exchange->challenge);
    ppn_write(&writer, ppn_slice(exchange->recipient.bytes, KEYS_SIZE));
    ppn_write(&writer, ppn_slice(exchange->ask_key.bytes, KEYS_SIZE));
    ppn_write(&writer, ppn_slice(exchange->ask.bytes, KEYS_SIZE));
    crypto_generichash(nonce.bytes, PPN_HASH_SIZE, buffer, writer.size, NULL, 0);
    return nonce;
}

/* ---- the verifier ---- */

/* The previous challenge counts too, so a member stays attested while it answers the new one. */
void keys_challenge(struct keys *keys, struct ppn_instant now)
{
    for (uint32_t i = 1; keys_attests(keys) && i < keys->stored.count; i++) {
        struct keys_peer *peer = &keys->peers[i];
        struct keys_proof *proof = &peer->proof;
        /* Otherwise an old quote would count again if the member is pinned again. */
        if (!keys_may_hold(keys, i))
            memset(proof, 0, sizeof(*proof));
        if (!peer->fresh || !keys_may_hold(keys, i) || !ppn_due(proof->renew_at, now))
            continue;
        proof->last_challenge = proof->challenge;
        proof->challenge = keys_random_number(&keys->random);
        proof->renew_at = ppn_after(now, ppn_seconds(KEYS_CHALLENGE_S));
        if (proof->answered != proof->last_challenge)
            proof->answered = 0;
        peer->due = true;
    }
}

bool keys_take_quote(struct keys *keys, uint32_t index, const struct keys_message *message)
{
    const struct keys_attestation *sent = &message->attestation;
    struct keys_peer *peer = &keys->peers[index];
    struct keys_proof *proof = &peer->proof;
    const uint64_t challenges[] = {proof->challenge, proof->last_challenge};
    struct keys_exchange exchange = {.session = message->status.session,
                                     .recipient = sent->recipient,
                                     .ask_key = message->ask_key,
                                     .ask = message->ask};
    struct ppn_hash nonce;
    peer->its_challenge = sent->challenge;
    peer->wants_quote = sent->wants_quote;
    if (!sent->has_evidence || proof->challenge == 0)
        return false;
    if (!attest_verify(&sent->evidence, keys->verify, &nonce)) {
        proof->answered = 0;
        proof->fault = ATTEST_BAD_QUOTE;
        return false;
    }
    for (size_t i = 0; i < 2 && challenges[i] != 0; i++) {
        exchange.challenge = challenges[i];
        struct ppn_hash expected = nonce_of(keys, 0, index, &exchange);
        if (!ppn_hash_equal(&nonce, &expected))
            continue;
        if (proof->answered != proof->challenge)
            proof->answered = challenges[i];
        proof->boot = sent->evidence.boot;
        proof->recipient = sent->recipient;
        proof->fault = ATTEST_NO_QUOTE;
        return true;
    }
    /* An honest quote may have been sent before a new challenge arrived, so the challenge is sent
     * again. */
    proof->fault = ATTEST_OLD_QUOTE;
    peer->due = true;
    return false;
}

/* ---- the prover. A TPM makes one quote at a time, so questions go before mere proofs ---- */

/* Helpers take turns, so that silent ones cannot keep a slow TPM busy. */
static bool goes_before(const struct keys_peer *a, const struct keys_peer *b)
{
    if ((a->ask == KEYS_ASK_DUE) != (b->ask == KEYS_ASK_DUE))
        return a->ask == KEYS_ASK_DUE;
    return ppn_before(a->quote_at, b->quote_at);
}

static uint32_t next_verifier(const struct keys *keys, struct ppn_instant now)
{
    uint32_t found = 0;
    for (uint32_t i = 1; i < keys->stored.count; i++) {
        const struct keys_peer *peer = &keys->peers[i];
        if (!peer->fresh || !keys_is_reachable(keys, i) || peer->its_challenge == 0)
            continue;
        bool due = peer->ask == KEYS_ASK_DUE || (peer->wants_quote && ppn_due(peer->quote_at, now));
        if (due && (found == 0 || goes_before(peer, &keys->peers[found])))
            found = i;
    }
    return found;
}

bool keys_next_quote(struct keys *keys, struct ppn_instant now, struct keys_update *update)
{
    if (keys->is_quoting || !keys->has_boot || !keys->inside || !keys_may_hold(keys, 0))
        return false;
    uint32_t index = next_verifier(keys, now);
    struct keys_peer *peer = &keys->peers[index];
    if (index == 0)
        return false;
    keys->quoted = (struct keys_exchange){
        .session = keys->session, .challenge = peer->its_challenge, .recipient = keys->recipient};
    if (peer->ask == KEYS_ASK_DUE) {
        keys->quoted.ask_key = peer->asked_share.helper;
        keys->quoted.ask = peer->blinded;
    }
    keys->quoted_for = peer->member.id;
    keys->is_quoting = true;
    keys->has_evidence = false;
    *update = (struct keys_update){.kind = KEYS_DO_QUOTE,
                                   .nonce = nonce_of(keys, index, 0, &keys->quoted)};
    return true;
}

void keys_quoted(struct keys *keys, struct ppn_slice quote, struct ppn_instant now)
{
    uint32_t index = keys_find(keys, &keys->quoted_for);
    struct keys_peer *peer = &keys->peers[index];
    keys->is_quoting = false;
    if (index == 0)
        return;
    peer->quote_at = ppn_after(now, ppn_seconds(KEYS_REPEAT_S));
    if (peer->ask == KEYS_ASK_DUE && keys_point_equal(&keys->quoted.ask, &peer->blinded)) {
        peer->ask = KEYS_ASK_SENT;
        peer->asked_at = now;
    }
    if (quote.size == 0 || quote.size > ATTEST_QUOTE_MAX)
        return;
    keys->evidence = (struct attest_evidence){keys->boot, (uint32_t)quote.size, {0}};
    memcpy(keys->evidence.quote, quote.data, quote.size);
    keys->has_evidence = peer->due = true;
    peer->wants_quote = false;
}

void keys_give_quote(struct keys *keys, uint32_t index, struct keys_message *message)
{
    struct keys_attestation *sent = &message->attestation;
    const struct keys_peer *peer = &keys->peers[index];
    sent->challenge = peer->proof.challenge;
    sent->wants_quote = peer->proof.answered != peer->proof.challenge;
    if (!keys->has_evidence || !ppn_node_id_equal(&keys->quoted_for, &peer->member.id))
        return;
    keys->has_evidence = false;
    sent->has_evidence = true;
    sent->evidence = keys->evidence;
    sent->recipient = keys->quoted.recipient;
    message->ask_key = keys->quoted.ask_key;
    message->ask = keys->quoted.ask;
}
