// SPDX-License-Identifier: ISC
#include "pool/admission/state.h"

#include "lib/base/assert.h"

/* Decides whether an entry of admins is valid now.
 *
 * A grant is valid only while its signer still has the power. A removal is valid if the entry's
 * ancestors gave the signer the power. Only a recovery, or a removal by root with trust_until,
 * voids a removal. They also void it if they void the grants that gave the signer its power.
 * Otherwise the owner of a removed key could continue with new keys that he added himself.
 *
 * Only root keys, or the key itself, can remove a root key. */

uint32_t admission_power_needed(uint32_t kind)
{
    switch (kind) {
    case ADMISSION_ADMIT:
    case ADMISSION_DENY:
    case ADMISSION_INVITE:
    case ADMISSION_RIGHTS:
    case ADMISSION_DEVICE:
        return ADMISSION_POWER_ADMIT;
    case ADMISSION_REVOKE:
        return ADMISSION_POWER_REVOKE;
    case ADMISSION_ADMIN_ADD:
    case ADMISSION_ADMIN_REMOVE:
        return ADMISSION_POWER_ADMIN;
    case ADMISSION_SEAL:
        return ADMISSION_POWER_SEAL;
    case ADMISSION_POLICY:
        return ADMISSION_POWER_ROOT;
    default:
        return 0;
    }
}

uint32_t admission_quorum(const struct admission_policy *policy, uint32_t kind)
{
    switch (kind) {
    case ADMISSION_ADMIT:
    case ADMISSION_DENY:
    case ADMISSION_INVITE:
    case ADMISSION_RIGHTS:
    case ADMISSION_DEVICE:
        return policy->admit;
    case ADMISSION_REVOKE:
        return policy->revoke;
    case ADMISSION_ADMIN_ADD:
    case ADMISSION_ADMIN_REMOVE:
        return policy->admin;
    case ADMISSION_POLICY:
        return policy->root;
    default:
        return 1;
    }
}

static bool in_view(const struct admission_ancestors *ancestors, uint32_t index)
{
    return ancestors == NULL || admission_ancestors_include(ancestors, index);
}

/* Whether the author's entry with the number `seq` has `index` among its ancestors. */
static bool acknowledged(const struct admission *log, const struct admission_ancestors *view,
                         uint32_t author, uint64_t seq, uint32_t index)
{
    for (uint32_t at = log->identities[author].first_authored; seq > 0 && at != 0;) {
        const struct admission_item *item = &log->items[at - 1];
        if (item->seq == seq && in_view(view, at - 1) &&
            (at - 1 == index || admission_before(log, index, at - 1)))
            return true;
        at = item->next_of_author;
    }
    return false;
}

/* Whether the signer signed the entry `index` no later than its own entry number `seq`. */
static bool within(const struct admission *log, const struct admission_ancestors *view,
                   uint32_t signer, uint64_t seq, uint32_t index)
{
    const struct admission_item *item = &log->items[index];
    if (item->author == signer)
        return item->seq <= seq;
    return acknowledged(log, view, signer, seq, index);
}

/* The two things that make even a removal void: a recovery, or trust_until by root. */
static enum admission_void outranked(const struct admission *log,
                                     const struct admission_authority *authority, uint32_t admin,
                                     uint32_t signer, uint32_t index, uint32_t *by)
{
    uint32_t recovery = authority->dropped_by[admin];
    if (recovery != 0 && !admission_before(log, index, recovery - 1)) {
        *by = recovery;
        return ADMISSION_VOID_RECOVERED;
    }
    uint64_t trust_until = authority->trust_all_until[admin];
    if (trust_until != UINT64_MAX && !within(log, authority->view, signer, trust_until, index)) {
        *by = authority->trust_all_until_by[admin];
        return ADMISSION_VOID_UNTRUSTED;
    }
    return ADMISSION_VOID_NOT;
}

bool admission_sealed_against(const struct admission *log,
                              const struct admission_authority *authority, uint32_t grant,
                              uint32_t removal)
{
    for (uint32_t i = 0; i < authority->seal_count; i++) {
        if (admission_before(log, grant, authority->seals[i]) &&
            !admission_before(log, removal, authority->seals[i]))
            return true;
    }
    return false;
}

uint64_t admission_fork_in(const struct admission *log, const struct admission_ancestors *ancestors,
                           uint32_t identity)
{
    uint64_t lowest = UINT64_MAX;
    if (log->identities[identity].fork_seq == 0)
        return lowest;
    if (ancestors == NULL)
        return log->identities[identity].fork_seq;
    for (uint32_t i = 0; i < log->contradiction_count; i++) {
        const struct admission_item *item = &log->items[log->contradictions[i]];
        if (item->author != identity || item->seq >= lowest ||
            !admission_ancestors_include(ancestors, log->contradictions[i]))
            continue;
        uint32_t other = item->same_seq;
        while (other != 0 && !admission_ancestors_include(ancestors, other - 1))
            other = log->items[other - 1].same_seq;
        if (other != 0)
            lowest = item->seq;
    }
    return lowest;
}

bool admission_sealed_unforked(const struct admission *log,
                               const struct admission_authority *authority, uint32_t signer,
                               uint32_t grant)
{
    const struct admission_item *item = &log->items[grant];
    for (uint32_t i = 0; i < authority->seal_count; i++) {
        const struct admission_ancestors *ancestors = &log->items[authority->seals[i]].ancestors;
        uint64_t fork = admission_fork_in(log, ancestors, signer);
        if (admission_ancestors_include(ancestors, grant) &&
            (fork == UINT64_MAX || (item->author == signer && item->seq < fork)))
            return true;
    }
    return false;
}

/* A valid removal of the signer that does not have the grant among its ancestors. */
static uint32_t killing_removal(const struct admission *log,
                                const struct admission_authority *authority, uint32_t signer,
                                uint32_t grant)
{
    for (uint32_t at = log->identities[signer].first_about; at != 0;
         at = log->items[at - 1].next_of_subject) {
        const struct admission_item *item = &log->items[at - 1];
        if (item->kind != ADMISSION_ADMIN_REMOVE || item->control >= authority->controls ||
            (authority->state[item->control] & ADMISSION_IS_VALID) == 0)
            continue;
        bool seen = admission_before(log, grant, at - 1);
        bool sealed = item->root_tier && log->control[item->control].has_trust_until
                          ? false
                          : admission_sealed_against(log, authority, grant, at - 1);
        if (!seen && !sealed)
            return at;
    }
    return 0;
}

/* Whether this recovery overrules an entry that does not know it. An entry that is concurrent with
 * the recovery cannot add a root key, set a trust_until as root, or remove a key that the recovery
 * names. Otherwise a thief who has the old root keys could act against the new ones. A policy with
 * a higher version than the recovery is void even if the recovery knows it. Otherwise the thief
 * could end the log with a version that no program can read. */
static bool overrules(const struct admission *log, const struct admission_control *recovery,
                      uint32_t index)
{
    const struct admission_item *item = &log->items[index];
    const struct admission_control *control = &log->control[item->control];
    if (item->kind == ADMISSION_POLICY)
        return control->policy.version > recovery->policy.version;
    if (admission_before(log, index, recovery->index))
        return false;
    if (item->kind == ADMISSION_ADMIN_ADD)
        return (control->powers & ADMISSION_POWER_ROOT) != 0;
    return (control->has_trust_until && item->root_tier) ||
           admission_names_root(recovery, item->subject);
}

uint32_t admission_overruled(const struct admission *log,
                             const struct admission_authority *authority, uint32_t index)
{
    uint8_t kind = log->items[index].kind;
    if (authority->generation == log->control[0].index)
        return 0; /* there is no valid recovery */
    if (kind != ADMISSION_ADMIN_ADD && kind != ADMISSION_ADMIN_REMOVE && kind != ADMISSION_POLICY)
        return 0;
    for (uint32_t i = 1; i < authority->controls; i++) {
        const struct admission_control *recovery = &log->control[i];
        if (log->items[recovery->index].kind == ADMISSION_RECOVER &&
            (authority->state[i] & ADMISSION_IS_VALID) != 0 &&
            !admission_before(log, recovery->index, index) && overrules(log, recovery, index))
            return recovery->index + 1;
    }
    return 0;
}

/* The valid entry that makes this key a root key, + 1; 0: none. */
static uint32_t root_grant(const struct admission *log, const struct admission_authority *authority,
                           uint32_t identity)
{
    uint32_t admin = log->identities[identity].admin;
    return admin == 0 || admin > authority->admins ? 0 : authority->root_by[admin - 1];
}

/* The power that a key needs to sign the entry. */
static uint32_t power_for(const struct admission *log, uint32_t index)
{
    const struct admission_item *item = &log->items[index];
    bool root = item->kind == ADMISSION_ADMIN_ADD &&
                (log->control[item->control].powers & ADMISSION_POWER_ROOT) != 0;
    bool retires = item->kind == ADMISSION_ADMIN_REMOVE && item->subject == item->author;
    return root      ? ADMISSION_POWER_ROOT
           : retires ? ADMISSION_POWERS_ALL
                     : admission_power_needed(item->kind);
}

/* Whether a grant of `power` to `signer` with this mark is among the ancestors of `index`. */
static bool chained(const struct admission *log, const struct admission_authority *authority,
                    uint32_t signer, uint32_t index, uint32_t power, uint8_t mark)
{
    for (uint32_t i = 0; i < authority->controls; i++) {
        const struct admission_control *control = &log->control[i];
        const struct admission_item *item = &log->items[control->index];
        if (control->index >= index)
            return false;
        if ((authority->state[i] & mark) == 0 || !admission_before(log, control->index, index))
            continue;
        bool root = admission_names_root(control, signer);
        bool granted = item->kind == ADMISSION_ADMIN_ADD && item->subject == signer &&
                       (control->powers & (power | ADMISSION_POWER_ROOT)) != 0;
        if (root || granted)
            return true;
    }
    return false;
}

bool admission_spares_roots(const struct admission *log,
                            const struct admission_authority *authority, uint32_t index)
{
    const struct admission_item *item = &log->items[index];
    if (item->kind != ADMISSION_ADMIN_REMOVE || item->author == item->subject)
        return false;
    return !item->root_tier || !chained(log, authority, item->author, index, ADMISSION_POWER_ROOT,
                                        ADMISSION_IS_TRUSTED);
}

/* Whether the signature of this key on a grant counts. */
static enum admission_void grant_by(const struct admission *log,
                                    const struct admission_authority *authority, uint32_t signer,
                                    uint32_t index, uint32_t *by)
{
    uint32_t admin = log->identities[signer].admin;
    if (admin == 0 || admin > authority->admins)
        return ADMISSION_VOID_CHAIN;
    admin--;
    if (!authority->tainted[admin])
        return ADMISSION_VOID_NOT;
    enum admission_void why = outranked(log, authority, admin, signer, index, by);
    if (why != ADMISSION_VOID_NOT)
        return why;
    uint64_t trust_until = authority->trust_grants_until[admin];
    if (trust_until != UINT64_MAX && !within(log, authority->view, signer, trust_until, index)) {
        *by = authority->trust_grants_until_by[admin];
        return ADMISSION_VOID_UNTRUSTED;
    }
    uint64_t fork = authority->fork_seq[admin];
    if (fork != UINT64_MAX && !within(log, authority->view, signer, fork - 1, index) &&
        !admission_sealed_unforked(log, authority, signer, index))
        return ADMISSION_VOID_FORKED;
    *by = killing_removal(log, authority, signer, index);
    if (*by != 0)
        return ADMISSION_VOID_REMOVED;
    *by = 0;
    if (!chained(log, authority, signer, index, power_for(log, index), ADMISSION_IS_VALID))
        return ADMISSION_VOID_CHAIN;
    return ADMISSION_VOID_NOT;
}

/* Whether the signature of one key on a removal counts. */
static enum admission_void removal_by(const struct admission *log,
                                      const struct admission_authority *authority, uint32_t signer,
                                      uint32_t index, uint32_t *by)
{
    uint32_t admin = log->identities[signer].admin;
    if (admin == 0 || admin > authority->admins)
        return ADMISSION_VOID_NOT;
    enum admission_void why = outranked(log, authority, admin - 1, signer, index, by);
    if (why != ADMISSION_VOID_NOT)
        return why;
    return chained(log, authority, signer, index, power_for(log, index), ADMISSION_IS_TRUSTED)
               ? ADMISSION_VOID_NOT
               : ADMISSION_VOID_CHAIN;
}

bool admission_signer_trusted(const struct admission *log,
                              const struct admission_authority *authority, uint32_t signer,
                              uint32_t index)
{
    uint32_t by;
    return removal_by(log, authority, signer, index, &by) == ADMISSION_VOID_NOT;
}

bool admission_trusted(const struct admission *log, const struct admission_authority *authority,
                       uint32_t index)
{
    const struct admission_item *item = &log->items[index];
    if (admission_overruled(log, authority, index) != 0 ||
        !admission_signer_trusted(log, authority, item->author, index))
        return false;
    struct admission_entry entry;
    uint32_t good = 1;
    admission_decode(log, index, &entry);
    for (uint32_t i = 0; i < entry.cosigner_count; i++) {
        uint32_t identity;
        bool known = admission_identity_find(log, &entry.cosigners[i], &identity);
        PPN_ASSERT(known);
        good += admission_signer_trusted(log, authority, identity, index);
    }
    return good >= item->quorum;
}

static bool is_removal(const struct admission_item *item)
{
    return item->kind == ADMISSION_ADMIN_REMOVE || item->kind == ADMISSION_REVOKE ||
           item->kind == ADMISSION_DENY;
}

static enum admission_void signed_by(const struct admission *log,
                                     const struct admission_authority *authority, uint32_t signer,
                                     uint32_t index, uint32_t *by)
{
    if (!is_removal(&log->items[index]))
        return grant_by(log, authority, signer, index, by);
    return removal_by(log, authority, signer, index, by);
}

/* Whether a valid seal covers the entry, but no fork and no removal of its author. */
static bool sealed_unsuspected(const struct admission *log,
                               const struct admission_authority *authority, uint32_t author,
                               uint32_t index)
{
    for (uint32_t i = 0; i < authority->seal_count; i++) {
        const struct admission_ancestors *ancestors = &log->items[authority->seals[i]].ancestors;
        bool known = admission_fork_in(log, ancestors, author) != UINT64_MAX;
        for (uint32_t at = log->identities[author].first_about; at != 0 && !known;
             at = log->items[at - 1].next_of_subject)
            known = log->items[at - 1].kind == ADMISSION_ADMIN_REMOVE &&
                    admission_ancestors_include(ancestors, at - 1);
        if (!known && admission_ancestors_include(ancestors, index))
            return true;
    }
    return false;
}

/* Stops backdated entries. If an author was removed or contradicted itself, only a few seals may
 * omit an older entry by it. After that the entry is void. Returns the seal that omits it, + 1; 0:
 * none. */
static uint32_t omitting_seal(const struct admission *log,
                              const struct admission_authority *authority, uint32_t index)
{
    const struct admission_item *item = &log->items[index];
    uint32_t admin = log->identities[item->author].admin;
    if (admin == 0 || admin > authority->admins || !authority->suspect[admin - 1])
        return 0;
    for (uint32_t i = authority->seal_count; i-- > 0;) {
        const struct admission_item *seal = &log->items[authority->seals[i]];
        if (log->control[seal->control].number <= item->seal + ADMISSION_SEALS_MISSED_MAX)
            return 0;
        if (authority->seals[i] != index && !admission_before(log, index, authority->seals[i]))
            return sealed_unsuspected(log, authority, item->author, index)
                       ? 0
                       : authority->seals[i] + 1;
    }
    return 0;
}

enum admission_void admission_validity(const struct admission *log,
                                       const struct admission_authority *authority, uint32_t index,
                                       uint32_t *by)
{
    const struct admission_item *item = &log->items[index];
    *by = 0;
    if (authority->clean)
        return ADMISSION_VOID_NOT;
    if ((*by = admission_overruled(log, authority, index)) != 0)
        return ADMISSION_VOID_RECOVERED;
    enum admission_void why = signed_by(log, authority, item->author, index, by);
    if (why != ADMISSION_VOID_NOT)
        return why;
    if ((*by = omitting_seal(log, authority, index)) != 0)
        return ADMISSION_VOID_BACKDATED;
    if (admission_spares_roots(log, authority, index) &&
        (*by = root_grant(log, authority, item->subject)) != 0)
        return ADMISSION_VOID_ROOT;
    if (item->cosigners == 0)
        return ADMISSION_VOID_NOT;
    struct admission_entry entry;
    admission_decode(log, index, &entry);
    uint32_t good = 1;
    enum admission_void last = ADMISSION_VOID_NOT;
    for (uint32_t i = 0; i < entry.cosigner_count; i++) {
        uint32_t identity;
        bool known = admission_identity_find(log, &entry.cosigners[i], &identity);
        PPN_ASSERT(known);
        enum admission_void cosigned = signed_by(log, authority, identity, index, by);
        good += cosigned == ADMISSION_VOID_NOT;
        last = cosigned != ADMISSION_VOID_NOT ? cosigned : last;
    }
    return good >= item->quorum ? ADMISSION_VOID_NOT : last;
}
