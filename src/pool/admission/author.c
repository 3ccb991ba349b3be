// SPDX-License-Identifier: ISC
#include "pool/admission/author.h"

#include <stdlib.h>
#include <string.h>

#include "pool/admission/releases.h"
#include "pool/admission/state.h"
#include "lib/base/assert.h"

/* The author's last entry, + 1; 0: none. */
static uint32_t chain_end(const struct admission *log, const struct admission_key *author)
{
    uint32_t identity;
    if (!admission_identity_find(log, author, &identity))
        return 0;
    uint32_t best = log->identities[identity].last_authored;
    if (best == 0 || log->identities[identity].fork_seq == 0)
        return best;
    for (uint32_t at = log->identities[identity].first_authored; at != 0;
         at = log->items[at - 1].next_of_author)
        best = log->items[at - 1].seq > log->items[best - 1].seq ? at : best;
    return best;
}

static int compare_hashes(const void *a, const void *b)
{
    return ppn_hash_compare(a, b);
}

struct parents {
    uint32_t count, indexes[ADMISSION_PARENTS_MAX];
};

static uint32_t head_at(const struct admission *log, uint32_t at)
{
    uint32_t index;
    bool known = admission_item_find(log, &log->heads[at], &index);
    PPN_ASSERT(known);
    return index;
}

static bool leads_to(const struct admission *log, uint32_t head, uint32_t index)
{
    return head == index || admission_before(log, index, head);
}

/* Makes the entry an ancestor: adds a head that leads to it, unless the list of parents is full. */
static void cover(const struct admission *log, uint32_t index, struct parents *parents)
{
    for (uint32_t i = 0; i < parents->count; i++) {
        if (leads_to(log, parents->indexes[i], index))
            return;
    }
    for (uint32_t i = 0; i < log->head_count && parents->count < ADMISSION_PARENTS_MAX; i++) {
        if (leads_to(log, head_at(log, i), index)) {
            parents->indexes[parents->count++] = head_at(log, i);
            return;
        }
    }
}

/* Chooses the parents from the heads, as many as fit. First comes a head that leads to the author's
 * last entry, which must be an ancestor. Next come heads that lead to the admissions of members.
 * Otherwise a member could hide its redemptions behind many other heads, and its revocation would
 * make them void. Then come heads that lead to entries of admins, newest first: the new entry may
 * need one of them, such as an invite or the grant of its author's power. */
static void fill_parents(const struct admission *log, uint32_t own, struct admission_entry *entry)
{
    struct parents parents = {0};
    if (own != 0)
        cover(log, own - 1, &parents);
    for (uint32_t i = 0; log->head_count > ADMISSION_PARENTS_MAX && i < log->identity_count; i++) {
        if (log->identities[i].force != 0)
            cover(log, log->identities[i].force - 1, &parents);
    }
    for (uint32_t i = log->count; log->head_count > ADMISSION_PARENTS_MAX && i-- > 0;) {
        if (!admission_by_node(log->items[i].kind))
            cover(log, i, &parents);
    }
    for (uint32_t i = 0; i < log->head_count; i++)
        cover(log, head_at(log, i), &parents);
    entry->parent_count = parents.count;
    for (uint32_t i = 0; i < parents.count; i++)
        entry->parents[i] = log->items[parents.indexes[i]].id;
    qsort(entry->parents, entry->parent_count, sizeof entry->parents[0], compare_hashes);
}

static uint64_t seal_of_parents(const struct admission *log, const struct admission_entry *entry)
{
    uint64_t seal = 0;
    for (uint32_t i = 0; i < entry->parent_count; i++) {
        uint32_t index;
        bool known = admission_item_find(log, &entry->parents[i], &index);
        PPN_ASSERT(known);
        uint64_t number = admission_seal_after(log, index);
        seal = number > seal ? number : seal;
    }
    return seal;
}

static void ancestors_of_parents(const struct admission *log, const struct admission_entry *entry,
                                 struct admission_ancestors *ancestors)
{
    struct admission_attempt attempt = {.entry = *entry};
    struct ppn_hash missing;
    bool there = admission_find_parents(log, &attempt, &missing);
    PPN_ASSERT(there);
    admission_ancestors_of(log, attempt.parents, entry->parent_count, ancestors);
}

static void fill_seal(const struct admission *log, struct admission_entry *entry)
{
    struct admission_ancestors ancestors;
    ancestors_of_parents(log, entry, &ancestors);
    entry->as.seal_of.number = entry->seal + 1;
    entry->as.seal_of.members = admission_seal_members(log, &ancestors);
    admission_ancestors_free(&ancestors);
}

static int compare_keys(const void *a, const void *b)
{
    return admission_key_compare(a, b);
}

static enum ppn_error set_signers(struct admission_entry *entry, const struct admission_key *author,
                                  const struct admission_key *cosigners, uint32_t count,
                                  struct ppn_failure *why)
{
    if (count > ADMISSION_COSIGNERS_MAX)
        return ppn_fail(why, PPN_ERROR_TOO_BIG, "at most %d keys can sign one entry",
                        ADMISSION_SIGNATURES_MAX);
    entry->author = *author;
    entry->cosigner_count = count;
    for (uint32_t i = 0; i < count; i++)
        entry->cosigners[i] = cosigners[i];
    qsort(entry->cosigners, count, sizeof entry->cosigners[0], compare_keys);
    return PPN_OK;
}

static bool is_root(const struct admission *log, const struct admission_key *key)
{
    const struct admission_admin *admin = admission_admin_by_key(log, key);
    return admin != NULL && admin->live && (admin->powers & ADMISSION_POWER_ROOT) != 0;
}

/* The log accepts such an entry from weaker keys too, as older versions do, but ignores it. */
static enum ppn_error check_release(const struct admission *log,
                                    const struct admission_entry *entry, struct ppn_failure *why)
{
    if (entry->kind != ADMISSION_RIGHTS || (admission_release_in(&entry->as.rights.node) == NULL &&
                                            !admission_is_feed_key_mark(&entry->as.rights.node)))
        return PPN_OK;
    bool roots = is_root(log, &entry->author) && 1 + entry->cosigner_count >= log->now.policy.root;
    for (uint32_t i = 0; i < entry->cosigner_count; i++)
        roots = roots && is_root(log, &entry->cosigners[i]);
    if (roots)
        return PPN_OK;
    return ppn_fail(why, PPN_ERROR_UNAUTHORIZED,
                    "only admin keys with the root power can decide on a release of PPN OS, and at "
                    "least %u must sign; use the pool's first key or its spare",
                    log->now.policy.root);
}

enum ppn_error admission_make_body(const struct admission *log, const struct admission_key *author,
                                   const struct admission_key *cosigners, uint32_t cosigner_count,
                                   struct ppn_wall now, struct admission_entry *entry,
                                   struct ppn_writer *body, struct ppn_failure *why)
{
    if (log->count == 0)
        return ppn_fail(why, PPN_ERROR_NOT_FOUND, "the log is empty: it has no genesis entry yet");
    enum ppn_error error = set_signers(entry, author, cosigners, cosigner_count, why);
    if (error == PPN_OK)
        error = check_release(log, entry, why);
    if (error != PPN_OK)
        return error;
    uint32_t own = chain_end(log, author);
    entry->version = log->now.policy.version;
    if (entry->version > ADMISSION_VERSION && entry->kind == ADMISSION_RECOVER)
        entry->version = ADMISSION_VERSION;
    if (entry->version > ADMISSION_VERSION)
        return ppn_fail(why, PPN_ERROR_VERSION,
                        "the pool has moved to version %u of the log: update this program",
                        entry->version);
    entry->network = log->network;
    entry->seq = own != 0 ? log->items[own - 1].seq + 1 : 1;
    entry->prev = own != 0 ? log->items[own - 1].id : (struct ppn_hash){0};
    entry->time_unix_ms = now.unix_ms;
    fill_parents(log, own, entry);
    entry->seal = seal_of_parents(log, entry);
    if (entry->kind == ADMISSION_SEAL)
        fill_seal(log, entry);
    error = admission_body_encode(entry, body);
    if (error != PPN_OK)
        return ppn_fail(why, error, "a field of the %s entry is out of range",
                        admission_kind_name(entry->kind));
    return PPN_OK;
}

static const struct admission_signer *signer_of(struct admission_authors authors,
                                                const struct admission_key *key)
{
    for (uint32_t i = 0; i < authors.count; i++) {
        if (admission_key_equal(&authors.signers[i].key, key))
            return &authors.signers[i];
    }
    PPN_UNREACHABLE();
}

static enum ppn_error sign(const struct admission_crypto *crypto, struct admission_authors authors,
                           const struct admission_entry *entry, struct ppn_slice body,
                           struct admission_made *made, struct ppn_failure *why)
{
    struct admission_envelope envelope = {.body = body,
                                          .signature_count = 1 + entry->cosigner_count};
    uint8_t buffer[ADMISSION_SIGN_TRANSCRIPT];
    made->id = admission_body_id(crypto, body);
    struct ppn_slice transcript = admission_sign_transcript(&made->id, buffer);
    for (uint32_t i = 0; i < envelope.signature_count; i++) {
        const struct admission_key *key = i == 0 ? &entry->author : &entry->cosigners[i - 1];
        const struct admission_signer *signer = signer_of(authors, key);
        if (!signer->sign(signer->ctx, transcript, &envelope.signatures[i]))
            return ppn_fail(why, PPN_ERROR_REFUSED, "the key's signer did not sign");
    }
    struct ppn_writer writer = ppn_writer(made->bytes, sizeof made->bytes);
    enum ppn_error error = admission_envelope_encode(&envelope, &writer);
    PPN_ASSERT(error == PPN_OK);
    made->size = (uint32_t)writer.size;
    return PPN_OK;
}

static enum ppn_error split(struct admission_authors authors, struct admission_key *cosigners,
                            struct ppn_failure *why)
{
    PPN_ASSERT(authors.count > 0);
    if (authors.count > ADMISSION_SIGNATURES_MAX)
        return ppn_fail(why, PPN_ERROR_TOO_BIG, "at most %d keys can sign one entry",
                        ADMISSION_SIGNATURES_MAX);
    for (uint32_t i = 1; i < authors.count; i++)
        cosigners[i - 1] = authors.signers[i].key;
    return PPN_OK;
}

enum ppn_error admission_make(const struct admission *log, struct admission_authors authors,
                              struct ppn_wall now, struct admission_entry *entry,
                              struct admission_made *made, struct ppn_failure *why)
{
    struct admission_key cosigners[ADMISSION_COSIGNERS_MAX];
    uint8_t bytes[ADMISSION_BODY_MAX];
    struct ppn_writer body = ppn_writer(bytes, sizeof bytes);
    enum ppn_error error = split(authors, cosigners, why);
    if (error == PPN_OK)
        error = admission_make_body(log, &authors.signers[0].key, cosigners, authors.count - 1, now,
                                    entry, &body, why);
    if (error != PPN_OK)
        return error;
    return sign(log->crypto, authors, entry, ppn_written(&body), made, why);
}

enum ppn_error admission_make_genesis(const struct admission_crypto *crypto,
                                      struct admission_authors roots, struct ppn_wall now,
                                      const struct admission_genesis *genesis,
                                      struct admission_made *made, struct ppn_failure *why)
{
    struct admission_key cosigners[ADMISSION_COSIGNERS_MAX];
    struct admission_entry entry = {
        .version = ADMISSION_VERSION, .kind = ADMISSION_GENESIS, .seq = 1};
    uint8_t bytes[ADMISSION_BODY_MAX];
    struct ppn_writer body = ppn_writer(bytes, sizeof bytes);
    if (crypto == NULL)
        crypto = admission_crypto_sodium();
    enum ppn_error error = split(roots, cosigners, why);
    if (error == PPN_OK)
        error = set_signers(&entry, &roots.signers[0].key, cosigners, roots.count - 1, why);
    if (error != PPN_OK)
        return error;
    entry.time_unix_ms = now.unix_ms;
    entry.as.genesis = *genesis;
    if (genesis->policy.version == 0)
        entry.as.genesis.policy = (struct admission_policy){ADMISSION_VERSION, 1, 1, 1, 1};
    qsort(entry.as.genesis.roots,
          genesis->root_count <= ADMISSION_ROOTS_MAX ? genesis->root_count : 0,
          sizeof genesis->roots[0], compare_keys);
    qsort(entry.as.genesis.recovery,
          genesis->recovery_count <= ADMISSION_RECOVERY_MAX ? genesis->recovery_count : 0,
          sizeof genesis->recovery[0], compare_hashes);
    if (admission_body_encode(&entry, &body) != PPN_OK)
        return ppn_fail(why, PPN_ERROR_INVALID,
                        "a genesis entry needs a valid name, 1 to %d distinct root keys and "
                        "quorums that they can meet",
                        ADMISSION_ROOTS_MAX);
    return sign(crypto, roots, &entry, ppn_written(&body), made, why);
}
