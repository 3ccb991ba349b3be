// SPDX-License-Identifier: ISC
#include <string.h>

#include "pool/admission/state.h"
#include "lib/base/assert.h"

/* The incremental fold: takes in one new entry at a cost that does not grow with the log. It does
 * so only if the entry changes nothing else: no other node's address, WireGuard key or name, and
 * nobody's authority. For all other entries the fold is made again from scratch. Both give the same
 * members. */

static const struct admission_facts *facts_of(const struct admission *log, uint32_t index)
{
    return &log->facts[log->items[index].facts - 1];
}

static bool only_entry_about(const struct admission *log, uint32_t index)
{
    const struct admission_identity *subject = &log->identities[log->items[index].subject];
    return subject->first_about == index + 1 && subject->last_about == index + 1;
}

/* Whether no other node claims its WireGuard key, address or name, or loses guest addresses. */
static bool unclaimed(const struct admission *log, uint32_t index)
{
    const struct admission_facts *facts = facts_of(log, index);
    return admission_wg_owner(log, facts->wg_key) == UINT32_MAX &&
           admission_address_owner(log, facts->address) == UINT32_MAX &&
           !admission_name_taken(log, facts->name) && admission_guests_simple(log, index);
}

static void admit(struct admission *log, uint32_t index, struct admission_update *update)
{
    uint32_t identity = log->items[index].subject;
    admission_claim(log, index);
    log->identities[identity].force = index + 1;
    admission_guests_give(log, index);
    if (admission_lease_over(log, identity))
        return;
    admission_member_put(log, identity, facts_of(log, index)->name);
    admission_update_add(update, ADMISSION_MEMBER_ADDED)->member =
        log->members[log->identities[identity].member - 1];
}

static bool fold_revoke(struct admission *log, uint32_t index, struct admission_update *update)
{
    uint32_t identity = log->items[index].subject;
    struct admission_identity *node = &log->identities[identity];
    if (only_entry_about(log, index)) {
        node->revoked = true;
        return node->authored == 0;
    }
    bool once = node->force != 0 && node->first_about == node->force &&
                log->items[node->force - 1].next_of_subject == index + 1;
    if (!once || node->member == 0 || node->authored != 0 || log->renamed != 0)
        return false;
    node->revoked = true;
    log->blocks_full = false;
    log->items[node->force - 1].why = ADMISSION_VOID_REVOKED;
    log->items[node->force - 1].by = index + 1;
    node->force = 0;
    admission_update_add(update, ADMISSION_MEMBER_REMOVED)->member = log->members[node->member - 1];
    admission_member_drop(log, identity);
    return true;
}

/* Whether the author is a member, and its admission is an ancestor of the entry. */
static bool by_plain_member(const struct admission *log, uint32_t index)
{
    const struct admission_identity *author = &log->identities[log->items[index].author];
    return author->member != 0 && author->force != 0 &&
           admission_before(log, author->force - 1, index);
}

static bool fold_redeem(struct admission *log, uint32_t index, struct admission_update *update)
{
    uint32_t at = facts_of(log, index)->invite;
    const struct admission_item *invite = &log->items[at];
    struct admission_facts *state = &log->facts[invite->facts - 1];
    bool open =
        invite->why == ADMISSION_VOID_NOT && state->used < state->uses && only_entry_about(log, at);
    bool last =
        state->last == 0 || admission_order(&log->items[state->last - 1], &log->items[index]) < 0;
    if (!open || !last || !by_plain_member(log, index) || !only_entry_about(log, index) ||
        !unclaimed(log, index))
        return false;
    state->used++;
    state->last = index + 1;
    admit(log, index, update);
    return true;
}

static bool fold_rekey(struct admission *log, uint32_t index, struct admission_update *update)
{
    uint32_t identity = log->items[index].subject;
    struct admission_identity *node = &log->identities[identity];
    char name[PPN_NAME_MAX + 1];
    bool later =
        node->rekey == 0 || admission_order(&log->items[node->rekey - 1], &log->items[index]) < 0;
    if (!by_plain_member(log, index) || !later || log->renamed != 0 ||
        admission_wg_owner(log, facts_of(log, index)->wg_key) != UINT32_MAX)
        return false;
    admission_claim(log, index);
    node->rekey = index + 1;
    memcpy(name, log->members[node->member - 1].name, sizeof name);
    admission_member_drop(log, identity);
    admission_member_put(log, identity, name);
    admission_update_add(update, ADMISSION_MEMBER_CHANGED)->member = log->members[node->member - 1];
    return true;
}

/* A seal that covers all entries does not change their order. */
static bool fold_seal(struct admission *log, uint32_t index)
{
    const struct admission_item *item = &log->items[index];
    const struct admission_control *control = &log->control[item->control];
    if (!admission_authority_now(log)->clean || control->renew_unix_ms != 0)
        return false;
    for (uint32_t i = item->ancestors.base; i < index; i++) {
        if (!admission_ancestors_include(&item->ancestors, i))
            return false;
    }
    for (; log->covered < index; log->covered++) {
        if (log->items[log->covered].epoch == UINT64_MAX)
            log->items[log->covered].epoch = control->number;
    }
    return true;
}

/* Whether no removal, fork or recovery can void the entries of this author. */
static bool plain_author(const struct admission *log, const struct admission_item *item)
{
    uint32_t admin = log->identities[item->author].admin;
    if (log->now.clean)
        return true;
    if (admission_by_node(item->kind))
        return admin == 0;
    return item->cosigners == 0 && admin != 0 && admin <= log->now.admins &&
           !log->now.tainted[admin - 1] && !log->now.suspect[admin - 1];
}

static bool fold_incremental(struct admission *log, uint32_t index, struct admission_update *update)
{
    const struct admission_item *item = &log->items[index];
    if (item->kind == ADMISSION_SEAL)
        return fold_seal(log, index);
    if (!log->now_valid || log->identities[item->author].fork_seq != 0 || !plain_author(log, item))
        return false;
    switch (item->kind) {
    case ADMISSION_ADMIT:
        if (!only_entry_about(log, index) || !unclaimed(log, index))
            return false;
        admit(log, index, update);
        return true;
    case ADMISSION_INVITE:
    case ADMISSION_DENY:
        return only_entry_about(log, index);
    case ADMISSION_REVOKE:
        return fold_revoke(log, index, update);
    case ADMISSION_REDEEM:
        return fold_redeem(log, index, update);
    case ADMISSION_REKEY:
        return fold_rekey(log, index, update);
    default:
        return false;
    }
}

void admission_fold_entry(struct admission *log, uint32_t index, struct admission_update *update)
{
    PPN_ASSERT(index + 1 == log->count);
    if (!fold_incremental(log, index, update))
        admission_fold_all(log, update);
}
