// SPDX-License-Identifier: ISC
#include "pool/admission/state.h"

/* The rights of a member come from its latest RIGHTS entry, or else from its admission. */

static const uint32_t GIVEN = PPN_RIGHTS_ALL & ~(uint32_t)PPN_RIGHT_RENTED;

static const struct admission_item *item_of(const struct admission *log, uint32_t index)
{
    return &log->items[index];
}

/* Whether the entry sets the node's rights. A new ADMIT replaces all earlier rights. A REDEEM does
 * not, because any member can repeat one. The rights of an invite apply only if no admin has set
 * others. */
static bool sets_rights(const struct admission *log, uint32_t identity, uint32_t index)
{
    const struct admission_item *item = item_of(log, index);
    uint32_t force = log->identities[identity].force;
    bool admitted = force != 0 && item_of(log, force - 1)->kind == ADMISSION_ADMIT;
    if (item->why != ADMISSION_VOID_NOT)
        return false;
    if (item->kind == ADMISSION_RIGHTS)
        return !admitted || !admission_before(log, index, force - 1);
    return admitted && force == index + 1;
}

/* Whether the entry sets the rights of the identity, and no later entry replaces it. */
static bool admission_rights_rule(const struct admission *log, uint32_t identity, uint32_t index)
{
    if (!sets_rights(log, identity, index))
        return false;
    /* A descendant comes later in the list. If it also sets the rights, it replaces this entry. */
    for (uint32_t at = item_of(log, index)->next_of_subject; at != 0;
         at = item_of(log, at - 1)->next_of_subject) {
        if (sets_rights(log, identity, at - 1) && admission_before(log, index, at - 1))
            return false;
    }
    return true;
}

/* Whether the entry `at` sets its node's rights and is not a descendant of `index`. With by_admin
 * it must be an ADMIT or RIGHTS, otherwise a REDEEM. */
static bool is_word(const struct admission *log, uint32_t at, uint32_t index, bool by_admin)
{
    const struct admission_item *item = item_of(log, at);
    bool counts = item->why == ADMISSION_VOID_NOT || item->why == ADMISSION_VOID_REVOKED;
    bool kind = by_admin ? item->kind == ADMISSION_RIGHTS || item->kind == ADMISSION_ADMIT
                         : item->kind == ADMISSION_REDEEM;
    return kind && counts && !admission_before(log, index, at);
}

/* If several concurrent entries are the latest, all of them must give the right. */
static bool gave_operate(const struct admission *log, uint32_t index, bool by_admin, bool *said)
{
    for (uint32_t at = log->identities[item_of(log, index)->author].first_about; at != 0;
         at = item_of(log, at - 1)->next_of_subject) {
        bool last = is_word(log, at - 1, index, by_admin);
        for (uint32_t later = item_of(log, at - 1)->next_of_subject; later != 0 && last;
             later = item_of(log, later - 1)->next_of_subject)
            last = !is_word(log, later - 1, index, by_admin) ||
                   !admission_before(log, at - 1, later - 1);
        if (!last)
            continue;
        uint32_t rights = log->facts[item_of(log, at - 1)->facts - 1].rights;
        *said = true;
        if ((rights & (PPN_RIGHT_OPERATE | PPN_RIGHT_RENTED)) != PPN_RIGHT_OPERATE)
            return false;
    }
    return *said;
}

bool admission_operated(const struct admission *log, uint32_t index)
{
    bool said = false;
    bool operated = gave_operate(log, index, true, &said);
    return said ? operated : gave_operate(log, index, false, &said);
}

uint32_t admission_rights_of(const struct admission *log, uint32_t identity)
{
    uint32_t given = GIVEN, rented = 0;
    bool said = false;
    for (uint32_t at = log->identities[identity].first_about; at != 0;
         at = item_of(log, at - 1)->next_of_subject) {
        if (!admission_rights_rule(log, identity, at - 1))
            continue;
        uint32_t rights = log->facts[item_of(log, at - 1)->facts - 1].rights;
        given &= rights;
        rented |= rights & PPN_RIGHT_RENTED;
        said = true;
    }
    return said ? given | rented
                : log->facts[item_of(log, log->identities[identity].force - 1)->facts - 1].rights;
}

static bool counted(const struct admission_item *item)
{
    return (item->why == ADMISSION_VOID_NOT || item->why == ADMISSION_VOID_REVOKED) &&
           (item->kind == ADMISSION_RIGHTS || item->kind == ADMISSION_ADMIT ||
            item->kind == ADMISSION_REDEEM);
}

bool admission_was_rented(const struct admission *log, uint32_t identity)
{
    bool rented = false;
    for (uint32_t at = log->identities[identity].first_about; at != 0;
         at = item_of(log, at - 1)->next_of_subject) {
        bool last = counted(item_of(log, at - 1));
        for (uint32_t later = item_of(log, at - 1)->next_of_subject; later != 0 && last;
             later = item_of(log, later - 1)->next_of_subject)
            last = !counted(item_of(log, later - 1)) ||
                   item_of(log, later - 1)->kind == ADMISSION_REDEEM ||
                   !admission_before(log, at - 1, later - 1);
        rented =
            rented ||
            (last && (log->facts[item_of(log, at - 1)->facts - 1].rights & PPN_RIGHT_RENTED) != 0);
    }
    return rented;
}

uint32_t admission_rights_before(const struct admission *log, const struct ppn_node_id *node)
{
    struct admission_key key = admission_node_key(node);
    uint32_t identity;
    bool known =
        admission_identity_find(log, &key, &identity) && log->identities[identity].force != 0;
    return known ? admission_rights_of(log, identity) : PPN_RIGHTS_OWN;
}

uint32_t admission_rights_last(const struct admission *log, const struct ppn_node_id *node)
{
    struct admission_key key = admission_node_key(node);
    const struct admission_item *last = NULL;
    uint32_t identity;
    if (!admission_identity_find(log, &key, &identity))
        return PPN_RIGHTS_OWN;
    for (uint32_t at = log->identities[identity].first_about; at != 0;
         at = item_of(log, at - 1)->next_of_subject) {
        const struct admission_item *item = item_of(log, at - 1);
        if (counted(item) && (last == NULL || item->kind != ADMISSION_REDEEM))
            last = item;
    }
    return last != NULL ? log->facts[last->facts - 1].rights : PPN_RIGHTS_OWN;
}
