// SPDX-License-Identifier: ISC
#include "pool/admission/request.h"
#include "pool/admission/state.h"

#include "lib/base/assert.h"

/* Decides whether an entry may enter the log. Each answer depends only on the entry and its
 * ancestors. So all nodes accept the same entries, in whatever order they come. */

enum { ADMINS_MAX = 256 };

static bool is_ancestor(const struct admission_attempt *attempt, uint32_t index)
{
    return admission_ancestors_include(&attempt->ancestors, index);
}

uint64_t admission_seal_after(const struct admission *log, uint32_t index)
{
    const struct admission_item *item = &log->items[index];
    if (item->kind != ADMISSION_SEAL)
        return item->seal;
    return log->control[item->control].number;
}

/* Checks the seal number and finds the height; both follow from the parents. */
static enum ppn_error check_place(const struct admission *log, struct admission_attempt *attempt,
                                  struct ppn_failure *why)
{
    const struct admission_entry *entry = &attempt->entry;
    uint64_t seal = 0;
    for (uint32_t i = 0; i < entry->parent_count; i++) {
        const struct admission_item *parent = &log->items[attempt->parents[i]];
        uint64_t number = admission_seal_after(log, attempt->parents[i]);
        seal = number > seal ? number : seal;
        attempt->height =
            parent->height + 1 > attempt->height ? parent->height + 1 : attempt->height;
    }
    if (entry->seal != seal ||
        (entry->kind == ADMISSION_SEAL && entry->as.seal_of.number != entry->seal + 1))
        return ppn_fail(why, PPN_ERROR_INVALID, "its seal number does not match its ancestors");
    return PPN_OK;
}

static enum ppn_error check_chain(const struct admission *log, struct admission_attempt *attempt,
                                  struct ppn_failure *why)
{
    const struct admission_entry *entry = &attempt->entry;
    uint64_t cap =
        admission_by_node(entry->kind) ? ADMISSION_MEMBER_SEQ_MAX : ADMISSION_ADMIN_SEQ_MAX;
    if (entry->seq > cap)
        return ppn_fail(why, PPN_ERROR_FULL,
                        "its author has signed the maximum of %llu entries; sign with another key",
                        (unsigned long long)cap);
    if (entry->seq > 1) {
        uint32_t prev;
        if (!admission_item_find(log, &entry->prev, &prev) || !is_ancestor(attempt, prev))
            return ppn_fail(why, PPN_ERROR_INVALID,
                            "its author's previous entry is not among its ancestors");
        const struct admission_item *item = &log->items[prev];
        if (item->seq + 1 != entry->seq ||
            !admission_key_equal(&log->identities[item->author].key, &entry->author))
            return ppn_fail(why, PPN_ERROR_INVALID, "it does not follow its author's chain");
    }
    return check_place(log, attempt, why);
}

static uint32_t power_of(const struct admission *log, const struct admission_authority *a,
                         const struct admission_key *key)
{
    uint32_t identity;
    if (!admission_identity_find(log, key, &identity) || log->identities[identity].admin == 0 ||
        log->identities[identity].admin > a->admins)
        return 0;
    return a->powers[log->identities[identity].admin - 1];
}

/* Whether every signer has the power. If one signer lacks it, the entry is refused, even if the
 * other signatures would be enough. */
static bool all_have(const struct admission *log, const struct admission_authority *a,
                     const struct admission_entry *entry, uint32_t power)
{
    bool all = (power_of(log, a, &entry->author) & power) == power;
    for (uint32_t i = 0; i < entry->cosigner_count; i++)
        all = all && (power_of(log, a, &entry->cosigners[i]) & power) == power;
    return all;
}

static enum ppn_error check_signers(const struct admission *log,
                                    const struct admission_authority *a,
                                    struct admission_attempt *attempt, struct ppn_failure *why)
{
    const struct admission_entry *entry = &attempt->entry;
    uint32_t power = admission_power_needed(entry->kind);
    uint32_t quorum = admission_quorum(&a->policy, entry->kind);
    uint32_t signers = 1 + entry->cosigner_count;
    attempt->root_tier = all_have(log, a, entry, ADMISSION_POWER_ROOT) && signers >= a->policy.root;
    if (entry->kind == ADMISSION_ADMIN_ADD &&
        (entry->as.admin_add.powers & ADMISSION_POWER_ROOT) != 0) {
        power = ADMISSION_POWER_ROOT;
        quorum = a->policy.root;
    }
    bool retires = entry->kind == ADMISSION_ADMIN_REMOVE &&
                   admission_key_equal(&entry->author, &entry->as.admin_remove.key);
    if (retires) {
        power = 0;
        quorum = 1;
    }
    attempt->quorum = quorum;
    if (power_of(log, a, &entry->author) == 0)
        return ppn_fail(why, PPN_ERROR_UNAUTHORIZED,
                        "its author was not an admin at that point of the log");
    if (!all_have(log, a, entry, power))
        return ppn_fail(why, PPN_ERROR_UNAUTHORIZED,
                        "a key that signed it does not have the power to %s",
                        admission_kind_name(entry->kind));
    if (signers < quorum)
        return ppn_fail(why, PPN_ERROR_UNAUTHORIZED, "%u keys must sign a %s entry, %u did", quorum,
                        admission_kind_name(entry->kind), signers);
    return PPN_OK;
}

/* Whether an ancestor of the entry is of this kind and about this key. An entry that root does not
 * trust any more does not count. */
static bool has_ancestor_about(const struct admission *log, const struct admission_attempt *attempt,
                               const struct admission_authority *a, const struct admission_key *key,
                               enum admission_kind kind)
{
    uint32_t identity;
    if (!admission_identity_find(log, key, &identity))
        return false;
    for (uint32_t at = log->identities[identity].first_about; at != 0;
         at = log->items[at - 1].next_of_subject) {
        const struct admission_item *item = &log->items[at - 1];
        uint32_t admin = log->identities[item->author].admin;
        if (item->kind != kind || !is_ancestor(attempt, at - 1))
            continue;
        bool untrusted =
            admin != 0 && admin <= a->admins && item->seq > a->trust_all_until[admin - 1];
        if (kind == ADMISSION_REVOKE ? admission_signer_trusted(log, a, item->author, at - 1)
                                     : !untrusted)
            return true;
    }
    return false;
}

static bool was_admin(const struct admission *log, const struct admission_attempt *attempt,
                      const struct admission_key *key)
{
    uint32_t identity;
    if (!admission_identity_find(log, key, &identity))
        return false;
    for (uint32_t i = 0; i < log->control_count; i++) {
        const struct admission_control *control = &log->control[i];
        const struct admission_item *item = &log->items[control->index];
        bool names = item->kind == ADMISSION_ADMIN_ADD && item->subject == identity;
        for (uint32_t k = 0; k < control->root_count; k++)
            names = names || control->roots[k] == identity;
        if (names && is_ancestor(attempt, control->index))
            return true;
    }
    return false;
}

static enum ppn_error check_admin_add(const struct admission *log,
                                      const struct admission_authority *a,
                                      const struct admission_attempt *attempt,
                                      struct ppn_failure *why)
{
    const struct admission_key *key = &attempt->entry.as.admin_add.key;
    uint32_t identity, granted = 0;
    if (admission_identity_find(log, key, &identity) && admission_removed(log, a, identity))
        return ppn_fail(why, PPN_ERROR_UNAUTHORIZED,
                        "this key was removed earlier and cannot be added again; create a new key");
    for (uint32_t i = 0; i < log->control_count; i++)
        granted += is_ancestor(attempt, log->control[i].index) &&
                   log->items[log->control[i].index].kind == ADMISSION_ADMIN_ADD;
    if (granted >= ADMINS_MAX)
        return ppn_fail(why, PPN_ERROR_FULL, "the maximum of %d admin keys has already been added",
                        ADMINS_MAX);
    return PPN_OK;
}

static enum ppn_error check_admin_remove(const struct admission *log,
                                         const struct admission_authority *a,
                                         const struct admission_attempt *attempt,
                                         struct ppn_failure *why)
{
    const struct admission_admin_remove *remove = &attempt->entry.as.admin_remove;
    if (!was_admin(log, attempt, &remove->key))
        return ppn_fail(why, PPN_ERROR_NOT_FOUND, "it removes a key that was never an admin key");
    bool root = (power_of(log, a, &remove->key) & ADMISSION_POWER_ROOT) != 0;
    if (!root)
        return PPN_OK;
    if (!admission_key_equal(&attempt->entry.author, &remove->key) || remove->has_trust_until)
        return ppn_fail(why, PPN_ERROR_UNAUTHORIZED,
                        "only the root key itself or a recovery can remove a root key");
    uint32_t others = 0;
    for (uint32_t i = 0; i < a->admins; i++)
        others += (a->powers[i] & ADMISSION_POWER_ROOT) != 0;
    if (others - 1 < a->policy.root)
        return ppn_fail(why, PPN_ERROR_CONFLICT,
                        "without this key, there would be fewer than the %u root keys that must "
                        "sign: add another root key first",
                        a->policy.root);
    return PPN_OK;
}

/* Checks that the author was admitted and not revoked, judged by the entry's ancestors. */
static enum ppn_error check_member(const struct admission *log, const struct admission_authority *a,
                                   const struct admission_attempt *attempt, struct ppn_failure *why)
{
    const struct admission_key *author = &attempt->entry.author;
    bool admitted = has_ancestor_about(log, attempt, a, author, ADMISSION_ADMIT) ||
                    has_ancestor_about(log, attempt, a, author, ADMISSION_REDEEM);
    if (attempt->entry.cosigner_count != 0)
        return ppn_fail(why, PPN_ERROR_INVALID,
                        "an entry from a machine must have only that machine's signature");
    if (!admitted || has_ancestor_about(log, attempt, a, author, ADMISSION_REVOKE))
        return ppn_fail(why, PPN_ERROR_UNAUTHORIZED,
                        "its author was not a member at that point of the log");
    return PPN_OK;
}

/* Checks that the node has the WireGuard key that the entry names. Otherwise a member could name a
 * key that it has only seen. */
static enum ppn_error check_wg_key(const struct admission *log, const struct admission_entry *entry,
                                   struct ppn_failure *why)
{
    bool redeem = entry->kind == ADMISSION_REDEEM;
    struct ppn_node_id node = redeem ? entry->as.redeem.node : admission_key_node(&entry->author);
    if (admission_wg_proven(log->crypto, &log->network, &node,
                            redeem ? entry->as.redeem.wg_key : entry->as.rekey.wg_key,
                            redeem ? &entry->as.redeem.wg_proof : &entry->as.rekey.wg_proof))
        return PPN_OK;
    return ppn_fail(why, PPN_ERROR_SIGNATURE,
                    "it does not prove that its machine has the WireGuard key that it names");
}

static enum ppn_error check_redeem(const struct admission *log, const struct admission_authority *a,
                                   const struct admission_attempt *attempt, struct ppn_failure *why)
{
    const struct admission_redeem *redeem = &attempt->entry.as.redeem;
    enum ppn_error error = check_member(log, a, attempt, why);
    if (error != PPN_OK)
        return error;
    uint32_t index;
    if (!admission_item_find(log, &redeem->invite, &index) || !is_ancestor(attempt, index) ||
        log->items[index].kind != ADMISSION_INVITE)
        return ppn_fail(why, PPN_ERROR_NOT_FOUND, "its invite is not among its ancestors");
    struct admission_entry invite;
    admission_decode(log, index, &invite);
    uint8_t buffer[ADMISSION_INVITE_TRANSCRIPT_MAX];
    struct ppn_slice transcript = admission_invite_transcript(
        &log->network, &invite.as.invite.key, &redeem->node, redeem->wg_key, redeem->name, buffer);
    if (!log->crypto->verify(log->crypto->ctx, &invite.as.invite.key, transcript,
                             &redeem->signature))
        return ppn_fail(why, PPN_ERROR_SIGNATURE, "the invite's signature does not match");
    int64_t expires = invite.as.invite.expires_unix_ms;
    if (expires != 0 && attempt->entry.time_unix_ms > expires)
        return ppn_fail(why, PPN_ERROR_UNAUTHORIZED, "the invite had expired");
    return PPN_OK;
}

static bool recovery_key(const struct admission *log, const struct admission_key *key,
                         const struct ppn_hash *hashes, uint32_t count)
{
    struct ppn_hash hash = admission_recovery_hash(log->crypto, key);
    for (uint32_t i = 0; i < count; i++) {
        if (ppn_hash_equal(&hashes[i], &hash))
            return true;
    }
    return false;
}

/* Gets the recovery key hashes of the present genesis or recovery; returns their count. */
static uint32_t recovery_keys(const struct admission *log, const struct admission_authority *a,
                              struct admission_entry *generation, const struct ppn_hash **hashes,
                              uint32_t *needed)
{
    admission_decode(log, a->generation, generation);
    bool genesis = generation->kind == ADMISSION_GENESIS;
    *hashes = genesis ? generation->as.genesis.recovery : generation->as.recover.recovery;
    *needed =
        genesis ? generation->as.genesis.recovery_needed : generation->as.recover.recovery_needed;
    return genesis ? generation->as.genesis.recovery_count : generation->as.recover.recovery_count;
}

static enum ppn_error check_recover(const struct admission *log,
                                    const struct admission_authority *a,
                                    struct admission_attempt *attempt, struct ppn_failure *why)
{
    const struct admission_entry *entry = &attempt->entry;
    uint32_t base;
    if (!admission_item_find(log, &entry->as.recover.base, &base) || base != a->generation)
        return ppn_fail(why, PPN_ERROR_CONFLICT, "it replaces root keys that were not in force");
    struct admission_entry generation;
    const struct ppn_hash *hashes;
    uint32_t needed, count = recovery_keys(log, a, &generation, &hashes, &needed);
    bool all = recovery_key(log, &entry->author, hashes, count);
    for (uint32_t i = 0; i < entry->cosigner_count; i++)
        all = all && recovery_key(log, &entry->cosigners[i], hashes, count);
    attempt->quorum = needed;
    if (!all || needed == 0)
        return ppn_fail(why, PPN_ERROR_UNAUTHORIZED, "a key that signed it is not a recovery key");
    if (1 + entry->cosigner_count < needed)
        return ppn_fail(why, PPN_ERROR_UNAUTHORIZED, "%u recovery keys must sign, %u did", needed,
                        1 + entry->cosigner_count);
    return PPN_OK;
}

static enum ppn_error check_genesis(struct admission_attempt *attempt, struct ppn_failure *why)
{
    const struct admission_entry *entry = &attempt->entry;
    const struct admission_genesis *genesis = &entry->as.genesis;
    uint32_t signers = 0;
    for (uint32_t i = 0; i < genesis->root_count; i++) {
        signers += admission_key_equal(&genesis->roots[i], &entry->author);
        for (uint32_t k = 0; k < entry->cosigner_count; k++)
            signers += admission_key_equal(&genesis->roots[i], &entry->cosigners[k]);
    }
    attempt->quorum = genesis->policy.root;
    attempt->root_tier = true;
    if (signers != 1 + entry->cosigner_count || signers < genesis->policy.root)
        return ppn_fail(
            why, PPN_ERROR_UNAUTHORIZED,
            "a genesis entry must be signed by a quorum of its root keys, and by no other key");
    return PPN_OK;
}

static enum ppn_error check_seal(const struct admission *log,
                                 const struct admission_attempt *attempt, struct ppn_failure *why)
{
    struct ppn_hash members = admission_seal_members(log, &attempt->ancestors);
    if (!ppn_hash_equal(&members, &attempt->entry.as.seal_of.members))
        return ppn_fail(why, PPN_ERROR_INVALID,
                        "the seal lists the wrong members: the program that created it follows "
                        "other rules, or was tampered with");
    return PPN_OK;
}

static enum ppn_error check_kind(const struct admission *log, const struct admission_authority *a,
                                 struct admission_attempt *attempt, struct ppn_failure *why)
{
    const struct admission_entry *entry = &attempt->entry;
    switch (entry->kind) {
    case ADMISSION_ADMIN_ADD:
        return check_admin_add(log, a, attempt, why);
    case ADMISSION_ADMIN_REMOVE:
        return check_admin_remove(log, a, attempt, why);
    case ADMISSION_ADMIT: {
        struct admission_key node = admission_node_key(&entry->as.admit.node);
        if (has_ancestor_about(log, attempt, a, &node, ADMISSION_REVOKE))
            return ppn_fail(why, PPN_ERROR_UNAUTHORIZED,
                            "the node was revoked and cannot join again with this key");
        return PPN_OK;
    }
    case ADMISSION_POLICY:
        if (entry->as.policy.version < a->policy.version)
            return ppn_fail(why, PPN_ERROR_CONFLICT, "the version cannot be lowered");
        return PPN_OK;
    case ADMISSION_SEAL:
        return check_seal(log, attempt, why);
    case ADMISSION_GENESIS:
    case ADMISSION_DENY:
    case ADMISSION_REVOKE:
    case ADMISSION_INVITE:
    case ADMISSION_REDEEM:
    case ADMISSION_REKEY:
    case ADMISSION_RECOVER:
    case ADMISSION_RIGHTS:
    case ADMISSION_DEVICE:
    case ADMISSION_VM:
        return PPN_OK;
    }
    PPN_UNREACHABLE();
}

static enum ppn_error check_signed(struct admission *log, struct admission_attempt *attempt,
                                   struct ppn_failure *why)
{
    const struct admission_entry *entry = &attempt->entry;
    const struct admission_authority *a = admission_authority_at(log, &attempt->ancestors);
    if (a->policy.version > ADMISSION_VERSION && entry->kind != ADMISSION_RECOVER)
        return ppn_fail(why, PPN_ERROR_VERSION,
                        "the pool has moved to version %u of the log: update this program",
                        a->policy.version);
    if (entry->version > a->policy.version)
        return ppn_fail(why, PPN_ERROR_UNAUTHORIZED,
                        "it has version %u, but the pool's policy allows %u", entry->version,
                        a->policy.version);
    if (entry->kind == ADMISSION_REDEEM || entry->kind == ADMISSION_REKEY) {
        enum ppn_error error = check_wg_key(log, entry, why);
        if (error != PPN_OK)
            return error;
        return entry->kind == ADMISSION_REDEEM ? check_redeem(log, a, attempt, why)
                                               : check_member(log, a, attempt, why);
    }
    if (entry->kind == ADMISSION_VM)
        return check_member(log, a, attempt, why);
    if (entry->kind == ADMISSION_RECOVER)
        return check_recover(log, a, attempt, why);
    enum ppn_error error = check_signers(log, a, attempt, why);
    return error != PPN_OK ? error : check_kind(log, a, attempt, why);
}

enum ppn_error admission_accept(struct admission *log, struct admission_attempt *attempt,
                                struct ppn_failure *why)
{
    attempt->height = 0;
    attempt->quorum = 1;
    attempt->root_tier = false;
    if (attempt->entry.kind == ADMISSION_GENESIS)
        return check_genesis(attempt, why);
    PPN_ASSERT(log->count > 0);
    admission_ancestors_of(log, attempt->parents, attempt->entry.parent_count, &attempt->ancestors);
    enum ppn_error error = check_chain(log, attempt, why);
    return error != PPN_OK ? error : check_signed(log, attempt, why);
}
