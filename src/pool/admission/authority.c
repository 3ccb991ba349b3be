// SPDX-License-Identifier: ISC
#include "pool/admission/state.h"

#include <stdlib.h>
#include <string.h>

#include "lib/base/assert.h"

/* Computes the powers of all keys from a set of ancestors. The steps run in this order, so that no
 * rule depends on its own result:
 *
 * 1. Recoveries.
 * 2. Removals by root with trust_until.
 * 3. The grants that these two do not void. Removals depend only on these grants.
 * 4. Forks, and removals by a root quorum or by the key itself.
 * 5. Grants. This tells who is a root key.
 * 6. The other removals, which cannot remove root keys; then grants again. This changes no
 *    grant of root power, because only root keys sign these.
 * 7. The seals that count. Up to here no seal had an effect.
 * 8. Steps 4 to 6 again, now with the seals. */

static void authority_alloc(const struct admission *log, struct admission_authority *a)
{
    *a = (struct admission_authority){.admins = log->admin_count, .controls = log->control_count};
    a->powers = admission_take(a->admins, sizeof *a->powers);
    a->fork_seq = admission_take(a->admins, sizeof *a->fork_seq);
    a->trust_all_until = admission_take(a->admins, sizeof *a->trust_all_until);
    a->trust_all_until_by = admission_take(a->admins, sizeof *a->trust_all_until_by);
    a->trust_grants_until = admission_take(a->admins, sizeof *a->trust_grants_until);
    a->trust_grants_until_by = admission_take(a->admins, sizeof *a->trust_grants_until_by);
    a->dropped_by = admission_take(a->admins, sizeof *a->dropped_by);
    a->root_by = admission_take(a->admins, sizeof *a->root_by);
    a->tainted = admission_take(a->admins, sizeof *a->tainted);
    a->suspect = admission_take(a->admins, sizeof *a->suspect);
    a->state = admission_take(a->controls, sizeof *a->state);
    a->seals = admission_take(a->controls, sizeof *a->seals);
    for (uint32_t i = 0; i < a->admins; i++)
        a->fork_seq[i] = a->trust_all_until[i] = a->trust_grants_until[i] = UINT64_MAX;
}

void admission_authority_free(struct admission_authority *a)
{
    void *arrays[] = {a->powers,
                      a->fork_seq,
                      a->trust_all_until,
                      a->trust_all_until_by,
                      a->trust_grants_until,
                      a->trust_grants_until_by,
                      a->dropped_by,
                      a->root_by,
                      a->tainted,
                      a->suspect,
                      a->state,
                      a->seals};
    for (size_t i = 0; i < sizeof arrays / sizeof arrays[0]; i++)
        free(arrays[i]);
    *a = (struct admission_authority){0};
}

static bool is_ancestor(const struct admission_authority *a, uint32_t control)
{
    return (a->state[control] & ADMISSION_IS_ANCESTOR) != 0;
}

static bool is_valid(const struct admission_authority *a, uint32_t control)
{
    return (a->state[control] & ADMISSION_IS_VALID) != 0;
}

static uint32_t admin_of(const struct admission *log, uint32_t identity)
{
    PPN_ASSERT(log->identities[identity].admin != 0);
    return log->identities[identity].admin - 1;
}

/* The first recovery that drops a key decides which of its entries still count. */
static void drop(const struct admission *log, struct admission_authority *a, uint32_t identity,
                 uint32_t recovery)
{
    uint32_t *by = &a->dropped_by[admin_of(log, identity)];
    *by = *by != 0 ? *by : recovery + 1;
}

/* A recovery drops each root key that it does not name again: the keys of the genesis or recovery
 * before it, and the root keys that its ancestors added. A key that a concurrent entry adds as root
 * does not become root, but it is not dropped either. Other admins may have made it an admin, and
 * an old root key must not be able to take that power away just by naming the key. */
static void drop_roots(const struct admission *log, struct admission_authority *a,
                       uint32_t recovery)
{
    const struct admission_control *now = &log->control[recovery];
    struct admission_entry entry;
    admission_decode(log, now->index, &entry);
    for (uint32_t i = 0; i < a->controls; i++) {
        const struct admission_control *old = &log->control[i];
        const struct admission_item *item = &log->items[old->index];
        if (!is_ancestor(a, i) || i == recovery || admission_before(log, now->index, old->index))
            continue;
        for (uint32_t k = 0; k < old->root_count; k++) {
            if (!admission_names_root(now, old->roots[k]))
                drop(log, a, old->roots[k], now->index);
        }
        if (item->kind != ADMISSION_ADMIN_ADD || (old->powers & ADMISSION_POWER_ROOT) == 0 ||
            admission_names_root(now, item->subject))
            continue;
        if (admission_before(log, old->index, now->index))
            drop(log, a, item->subject, now->index);
    }
    for (uint32_t i = 0; i < entry.as.recover.trust_until_count; i++) {
        uint32_t identity;
        if (!admission_identity_find(log, &entry.as.recover.trust_until[i].key, &identity) ||
            log->identities[identity].admin == 0 || log->identities[identity].admin > a->admins)
            continue;
        uint32_t admin = log->identities[identity].admin - 1;
        if (entry.as.recover.trust_until[i].seq < a->trust_all_until[admin]) {
            a->trust_all_until[admin] = entry.as.recover.trust_until[i].seq;
            a->trust_all_until_by[admin] = now->index + 1;
        }
    }
}

/* Follows the recoveries from the genesis on. If several name the same base, the one with the
 * lowest id wins. */
static void find_generation(const struct admission *log, struct admission_authority *a)
{
    uint32_t current = 0;
    PPN_ASSERT(a->controls > 0 && log->items[log->control[0].index].kind == ADMISSION_GENESIS);
    a->state[0] |= ADMISSION_IS_VALID;
    for (;;) {
        uint32_t best = UINT32_MAX;
        for (uint32_t i = current + 1; i < a->controls; i++) {
            const struct admission_item *item = &log->items[log->control[i].index];
            if (!is_ancestor(a, i) || item->kind != ADMISSION_RECOVER ||
                log->control[i].base != log->control[current].index)
                continue;
            bool lower = best == UINT32_MAX ||
                         ppn_hash_compare(&item->id, &log->items[log->control[best].index].id) < 0;
            if (lower)
                best = i;
        }
        if (best == UINT32_MAX)
            break;
        drop_roots(log, a, best);
        a->state[best] |= ADMISSION_IS_VALID;
        a->clean = false;
        current = best;
    }
    a->generation = log->control[current].index;
}

static void lower_trust_until(uint64_t *trust_until, uint32_t *by, uint64_t value, uint32_t index)
{
    if (value < *trust_until) {
        *trust_until = value;
        *by = index + 1;
    }
}

/* A removal by root with trust_until comes before all rules but recoveries. It does not count if a
 * recovery no longer trusts its author's entry. */
static void apply_root_removals(const struct admission *log, struct admission_authority *a)
{
    uint64_t *recovered = admission_take(a->admins, sizeof *recovered);
    memcpy(recovered, a->trust_all_until, a->admins * sizeof *recovered);
    for (uint32_t i = 0; i < a->controls; i++) {
        const struct admission_control *control = &log->control[i];
        const struct admission_item *item = &log->items[control->index];
        if (!is_ancestor(a, i) || item->kind != ADMISSION_ADMIN_REMOVE ||
            !control->has_trust_until || !item->root_tier)
            continue;
        uint32_t author = log->identities[item->author].admin;
        uint32_t recovery = author != 0 ? a->dropped_by[author - 1] : 0;
        if (recovery != 0 && !admission_before(log, control->index, recovery - 1))
            continue;
        if ((author != 0 && item->seq > recovered[author - 1]) ||
            admission_overruled(log, a, control->index) != 0)
            continue;
        uint32_t subject = admin_of(log, item->subject);
        lower_trust_until(&a->trust_all_until[subject], &a->trust_all_until_by[subject],
                          control->trust_until, control->index);
    }
    free(recovered);
}

/* Finds the grants that removals may rely on, ancestors first. It also marks each key that a
 * trusted removal names as suspect, even if that removal turns out to be void. */
static void find_trusted(const struct admission *log, struct admission_authority *a)
{
    for (uint32_t i = 0; i < a->controls; i++) {
        uint32_t index = log->control[i].index;
        uint8_t kind = log->items[index].kind;
        if (is_ancestor(a, i) &&
            (kind == ADMISSION_GENESIS || kind == ADMISSION_RECOVER ||
             (kind == ADMISSION_ADMIN_ADD && admission_trusted(log, a, index))))
            a->state[i] |= ADMISSION_IS_TRUSTED;
        if (is_ancestor(a, i) && kind == ADMISSION_ADMIN_REMOVE) {
            a->clean = false;
            if (admission_trusted(log, a, index))
                a->suspect[admin_of(log, log->items[index].subject)] = true;
        }
    }
}

static void find_forks(const struct admission *log, struct admission_authority *a)
{
    for (uint32_t i = 0; i < a->admins; i++) {
        a->fork_seq[i] = admission_fork_in(log, a->view, log->admins[i]);
        if (a->fork_seq[i] != UINT64_MAX) {
            a->suspect[i] = true;
            a->clean = false;
        }
    }
}

/* A recovery that did not win gives no power to the root keys that it names. */
static void taint_losers(const struct admission *log, struct admission_authority *a)
{
    for (uint32_t i = 0; i < a->controls; i++) {
        const struct admission_control *control = &log->control[i];
        bool recovery = log->items[control->index].kind == ADMISSION_RECOVER;
        for (uint32_t k = 0;
             recovery && is_ancestor(a, i) && !is_valid(a, i) && k < control->root_count; k++)
            a->tainted[admin_of(log, control->roots[k])] = true;
    }
}

/* Finds the removals that are valid, and the grants that their trust_until voids. Removals that
 * cannot remove root keys wait until the root keys are known. Returns whether some wait. */
static bool validate_removals(const struct admission *log, struct admission_authority *a,
                              bool roots_known)
{
    bool wait = false;
    for (uint32_t i = 0; i < a->admins; i++) {
        a->trust_grants_until[i] = UINT64_MAX;
        a->tainted[i] = a->dropped_by[i] != 0 || a->trust_all_until[i] != UINT64_MAX ||
                        a->fork_seq[i] != UINT64_MAX;
    }
    taint_losers(log, a);
    for (uint32_t i = 0; i < a->controls; i++) {
        const struct admission_control *control = &log->control[i];
        const struct admission_item *item = &log->items[control->index];
        if (!is_ancestor(a, i) || item->kind != ADMISSION_ADMIN_REMOVE)
            continue;
        uint32_t by;
        bool waits = !roots_known && admission_spares_roots(log, a, control->index);
        wait = wait || waits;
        a->state[i] &= (uint8_t)~ADMISSION_IS_VALID;
        if (waits || admission_validity(log, a, control->index, &by) != ADMISSION_VOID_NOT)
            continue;
        uint32_t subject = admin_of(log, item->subject);
        a->state[i] |= ADMISSION_IS_VALID;
        a->tainted[subject] = true;
        if (control->has_trust_until)
            lower_trust_until(&a->trust_grants_until[subject], &a->trust_grants_until_by[subject],
                              control->trust_until, control->index);
    }
    return wait;
}

/* Finds the keys that a valid entry makes root keys. */
static void find_roots(const struct admission *log, struct admission_authority *a)
{
    memset(a->root_by, 0, a->admins * sizeof *a->root_by);
    for (uint32_t i = a->controls; i-- > 0;) {
        const struct admission_control *control = &log->control[i];
        const struct admission_item *item = &log->items[control->index];
        if (!is_valid(a, i))
            continue;
        for (uint32_t k = 0; k < control->root_count; k++)
            a->root_by[admin_of(log, control->roots[k])] = control->index + 1;
        if (item->kind == ADMISSION_ADMIN_ADD && (control->powers & ADMISSION_POWER_ROOT) != 0)
            a->root_by[admin_of(log, item->subject)] = control->index + 1;
    }
}

/* Finds the grants that are valid, ancestors first. */
static void validate_grants(const struct admission *log, struct admission_authority *a)
{
    for (uint32_t i = 1; i < a->controls; i++) {
        uint32_t index = log->control[i].index;
        const struct admission_item *item = &log->items[index];
        if (!is_ancestor(a, i) || item->kind == ADMISSION_ADMIN_REMOVE ||
            item->kind == ADMISSION_RECOVER)
            continue;
        uint32_t by;
        bool good = admission_validity(log, a, index, &by) == ADMISSION_VOID_NOT;
        a->state[i] =
            (uint8_t)((a->state[i] & ~ADMISSION_IS_VALID) | (good ? ADMISSION_IS_VALID : 0));
        if (!good && item->kind == ADMISSION_ADMIN_ADD)
            a->tainted[admin_of(log, item->subject)] = true;
    }
    find_roots(log, a);
}

/* Steps 4 to 6. */
static void validate(const struct admission *log, struct admission_authority *a)
{
    bool wait = validate_removals(log, a, false);
    validate_grants(log, a);
    if (wait) {
        (void)validate_removals(log, a, true);
        validate_grants(log, a);
    }
}

/* The last valid recovery among the seal's ancestors, or the genesis. */
static uint32_t seal_generation(const struct admission *log, const struct admission_authority *a,
                                uint32_t index)
{
    uint32_t generation = 0;
    for (uint32_t i = 1; i < a->controls; i++) {
        if (log->items[log->control[i].index].kind == ADMISSION_RECOVER && is_valid(a, i) &&
            admission_before(log, log->control[i].index, index))
            generation = i;
    }
    return generation;
}

static uint64_t seal_number(const struct admission *log, uint32_t index)
{
    return log->control[log->items[index].control].number;
}

/* A seal that has the same number as another one in its generation; UINT32_MAX: none. */
static uint32_t find_conflict(const struct admission *log, const struct admission_authority *a)
{
    for (uint32_t i = 1; i < a->seal_count; i++) {
        uint64_t number = seal_number(log, a->seals[i]);
        for (uint32_t k = i; k-- > 0 && seal_number(log, a->seals[k]) == number;) {
            if (seal_generation(log, a, a->seals[i]) == seal_generation(log, a, a->seals[k]))
                return a->seals[i];
        }
    }
    return UINT32_MAX;
}

/* Two seals with one number in one generation show that an authority runs twice. Then the seals of
 * this generation with that number or a higher one do not count. */
static void drop_conflicting_seals(const struct admission *log, struct admission_authority *a)
{
    for (;;) {
        uint32_t conflict = find_conflict(log, a);
        if (conflict == UINT32_MAX)
            return;
        uint64_t number = seal_number(log, conflict);
        uint32_t generation = seal_generation(log, a, conflict);
        uint32_t kept = 0;
        for (uint32_t k = 0; k < a->seal_count; k++) {
            if (seal_number(log, a->seals[k]) < number ||
                seal_generation(log, a, a->seals[k]) != generation)
                a->seals[kept++] = a->seals[k];
        }
        PPN_ASSERT(kept < a->seal_count);
        a->seal_count = kept;
        a->conflict = number;
        a->clean = false;
    }
}

/* Finds the seals that count, by ascending number. */
static void find_seals(const struct admission *log, struct admission_authority *a)
{
    a->seal_count = 0;
    for (uint32_t i = 1; i < a->controls; i++) {
        const struct admission_control *control = &log->control[i];
        if (log->items[control->index].kind != ADMISSION_SEAL || !is_valid(a, i))
            continue;
        uint32_t at = a->seal_count++;
        /* Seals with the same number are ordered by id, so that the order in which they came makes
         * no difference. */
        while (at > 0 && (seal_number(log, a->seals[at - 1]) > control->number ||
                          (seal_number(log, a->seals[at - 1]) == control->number &&
                           ppn_hash_compare(&log->items[a->seals[at - 1]].id,
                                            &log->items[control->index].id) > 0))) {
            a->seals[at] = a->seals[at - 1];
            at--;
        }
        a->seals[at] = control->index;
    }
    drop_conflicting_seals(log, a);
}

/* The last valid policy, in an order that is the same on all nodes. */
static void find_policy(const struct admission *log, struct admission_authority *a)
{
    uint32_t last = 0;
    uint32_t version = log->control[0].policy.version;
    for (uint32_t i = 1; i < a->controls; i++) {
        const struct admission_item *item = &log->items[log->control[i].index];
        if (item->kind != ADMISSION_POLICY || !is_valid(a, i))
            continue;
        const struct admission_item *best = &log->items[log->control[last].index];
        if (item->height > best->height ||
            (item->height == best->height && ppn_hash_compare(&item->id, &best->id) > 0))
            last = i;
        version =
            log->control[i].policy.version > version ? log->control[i].policy.version : version;
    }
    a->policy = log->control[last].policy;
    a->policy.version = version;
    uint32_t ruling = log->items[a->generation].control;
    if (ruling != 0 && !admission_before(log, a->generation, log->control[last].index))
        a->policy.root = log->control[ruling].policy.root;
}

bool admission_removed(const struct admission *log, const struct admission_authority *a,
                       uint32_t identity)
{
    for (uint32_t at = log->identities[identity].first_about; at != 0;
         at = log->items[at - 1].next_of_subject) {
        const struct admission_item *item = &log->items[at - 1];
        if (item->kind == ADMISSION_ADMIN_REMOVE && item->control < a->controls &&
            is_valid(a, item->control))
            return true;
    }
    return false;
}

static void find_powers(const struct admission *log, struct admission_authority *a)
{
    uint32_t ruling = log->items[a->generation].control;
    for (uint32_t k = 0; k < log->control[ruling].root_count; k++)
        a->powers[admin_of(log, log->control[ruling].roots[k])] = ADMISSION_POWERS_ALL;
    for (uint32_t i = 1; i < a->controls; i++) {
        const struct admission_control *control = &log->control[i];
        const struct admission_item *item = &log->items[control->index];
        if (item->kind != ADMISSION_ADMIN_ADD || !is_valid(a, i))
            continue;
        bool root = (control->powers & ADMISSION_POWER_ROOT) != 0;
        a->powers[admin_of(log, item->subject)] |= root ? ADMISSION_POWERS_ALL : control->powers;
    }
    for (uint32_t i = 0; i < a->admins; i++) {
        if (a->fork_seq[i] != UINT64_MAX || admission_removed(log, a, log->admins[i]) ||
            a->dropped_by[i] != 0)
            a->powers[i] = 0;
    }
}

/* Finds out which key has which power. If `ancestors` is NULL, all entries count. */
static void admission_authority_make(const struct admission *log,
                                     const struct admission_ancestors *ancestors,
                                     struct admission_authority *a)
{
    authority_alloc(log, a);
    a->view = ancestors;
    a->clean = true;
    for (uint32_t i = 0; i < a->controls; i++) {
        if (ancestors == NULL || admission_ancestors_include(ancestors, log->control[i].index))
            a->state[i] = ADMISSION_IS_ANCESTOR;
    }
    find_generation(log, a);
    find_forks(log, a);
    apply_root_removals(log, a);
    find_trusted(log, a);
    validate(log, a);
    find_seals(log, a);
    if (!a->clean)
        validate(log, a);
    find_policy(log, a);
    find_powers(log, a);
    a->view = NULL;
}

const struct admission_authority *admission_authority_now(struct admission *log)
{
    if (!log->now_valid) {
        admission_authority_free(&log->now);
        admission_authority_make(log, NULL, &log->now);
        log->now_valid = true;
        admission_admins_refresh(log);
    }
    return &log->now;
}

static bool has_all_special(const struct admission *log,
                            const struct admission_ancestors *ancestors)
{
    if (log->special_end <= ancestors->base)
        return true;
    for (uint32_t i = log->special_count; i-- > 0;) {
        if (!admission_ancestors_include(ancestors, log->special[i]))
            return false;
    }
    return true;
}

/* The key of a set of ancestors in the cache: a bit for each special entry in it, without trailing
 * zeros. */
static uint64_t *special_bits(const struct admission *log,
                              const struct admission_ancestors *ancestors, uint32_t *words)
{
    uint64_t *bits = admission_take(log->special_count / 64 + 1, sizeof *bits);
    *words = 0;
    for (uint32_t i = 0; i < log->special_count; i++) {
        if (admission_ancestors_include(ancestors, log->special[i])) {
            bits[i / 64] |= 1ull << (i % 64);
            *words = i / 64 + 1;
        }
    }
    return bits;
}

const struct admission_authority *
admission_authority_at(struct admission *log, const struct admission_ancestors *ancestors)
{
    if (has_all_special(log, ancestors))
        return admission_authority_now(log);
    uint32_t words;
    uint64_t *bits = special_bits(log, ancestors, &words);
    struct admission_memo *oldest = &log->memo[0];
    for (uint32_t i = 0; i < ADMISSION_MEMO; i++) {
        struct admission_memo *memo = &log->memo[i];
        if (memo->bits != NULL && memo->words == words &&
            memcmp(memo->bits, bits, words * sizeof *bits) == 0) {
            free(bits);
            memo->used = ++log->memo_clock;
            return &memo->authority;
        }
        oldest = memo->used < oldest->used ? memo : oldest;
    }
    free(oldest->bits);
    admission_authority_free(&oldest->authority);
    oldest->bits = bits;
    oldest->words = words;
    oldest->used = ++log->memo_clock;
    admission_authority_make(log, ancestors, &oldest->authority);
    return &oldest->authority;
}
