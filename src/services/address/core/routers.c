// SPDX-License-Identifier: ISC
#include "services/address/core/routers.h"

#include <string.h>

/* ---- the list ---- */

/* Returns ROUTERS_MAX if the router is not in the list. */
static uint32_t position(const struct routers_record *record, uint32_t fingerprint)
{
    uint32_t at = 0;
    while (at < ROUTERS_MAX && record->known[at].fingerprint != fingerprint)
        at++;
    return at;
}

static bool knows(const struct routers_record *record, uint32_t fingerprint)
{
    return position(record, fingerprint) < ROUTERS_MAX;
}

static void put_first(struct routers_record *record, uint32_t fingerprint, uint32_t network)
{
    uint32_t at = knows(record, fingerprint) ? position(record, fingerprint) : ROUTERS_MAX - 1;

    memmove(&record->known[1], &record->known[0], at * sizeof(*record->known));
    record->known[0] = (struct routers_entry){fingerprint, network};
    record->recorded = 1;
}

/* A machine loses its address and its link when it shuts down, which says nothing about its place. */
static void note_link(struct routers_record *record, const struct routers_view *view)
{
    if (view->link != 0)
        record->link = view->link;
    if (view->network != 0)
        record->network = view->network;
}

void routers_accept(struct routers *routers, const struct routers_view *view)
{
    if (!view->hidden)
        put_first(&routers->record, view->fingerprint, view->network);
    note_link(&routers->record, view);
    if (routers->record.refused == view->fingerprint)
        routers->record.refused = 0;
}

void routers_refuse(struct routers *routers, const struct routers_view *view)
{
    struct routers_record *record = &routers->record;
    uint32_t at = position(record, view->fingerprint);

    if (at < ROUTERS_MAX) {
        memmove(&record->known[at], &record->known[at + 1],
                (ROUTERS_MAX - 1 - at) * sizeof(*record->known));
        record->known[ROUTERS_MAX - 1] = (struct routers_entry){};
    }
    record->refused = view->fingerprint;
    record->recorded = 1;
    record->link = 0;
}

/* ---- the place where the services were last offered ---- */

static bool is_same_link(const struct routers_record *record, const struct routers_view *view)
{
    return view->link != 0 && view->link == record->link;
}

static bool is_same_range(const struct routers_record *record, const struct routers_view *view)
{
    return view->link != 0 && record->link != 0 && view->network == record->network;
}

/* The test for a machine that has no router to compare. Many networks have the same address range,
 * so the range is not enough for a laptop that could find a companion. Another range ends the trust
 * in a link, because a machine may keep its old lease for a moment after it has moved. */
static bool seems_unmoved(const struct routers_record *record, const struct routers_view *view)
{
    if (view->network != 0 && record->network != 0 && view->network != record->network)
        return false;
    return is_same_link(record, view) ||
           (is_same_range(record, view) && (view->is_stationary || record->companions[0] == 0));
}

/* ---- the other machines ---- */

static bool is_companion(const struct routers_record *record, const struct routers_member *member)
{
    for (uint32_t i = 0; i < ROUTERS_COMPANIONS_MAX; i++) {
        if (record->companions[i] == member->tag)
            return true;
    }
    return false;
}

static bool offers_here(const struct routers_member *member)
{
    return member->adjacent &&
           (member->state == PPN_ROUTER_KNOWN || member->state == PPN_ROUTER_ASSUMED);
}

static void note_companions(struct routers_record *record, const struct routers_view *view)
{
    uint64_t tags[ROUTERS_COMPANIONS_MAX] = {};
    uint32_t count = 0;

    for (uint32_t i = 0; i < view->member_count && count < ROUTERS_COMPANIONS_MAX; i++) {
        if (offers_here(&view->members[i]) || is_companion(record, &view->members[i]))
            tags[count++] = view->members[i].tag;
    }
    if (count > 0 || view->has_all_members)
        memcpy(record->companions, tags, sizeof(tags));
}

/* A machine counts as one of this LAN's unless it is certainly at another site. A mistake in that
 * direction only costs the owner a click. */
static bool is_at_other_site(const struct routers_record *record,
                             const struct routers_member *member)
{
    if (member->state != PPN_ROUTER_KNOWN || member->network == 0 || is_companion(record, member))
        return false;

    for (uint32_t i = 0; i < ROUTERS_MAX; i++) {
        if (record->known[i].network == member->network)
            return false;
    }
    return true;
}

/* Whether all machines of this one's LAN are adjacent and in this state. One must be a companion,
 * because laptops from two sites may meet anywhere. */
static bool are_all_here(const struct routers_record *record, const struct routers_view *view,
                         enum ppn_router_state state)
{
    bool any = false;

    for (uint32_t i = 0; i < view->member_count; i++) {
        const struct routers_member *member = &view->members[i];
        if (member->adjacent && member->state == state)
            any |= is_companion(record, member);
        else if (!is_at_other_site(record, member))
            return false;
    }
    return any;
}

/* A machine that only assumes that it is in the office cannot vouch for a router. A hidden router
 * will never answer, so one companion in the same address range has to be enough. */
static bool vouches(const struct routers_record *record, const struct routers_view *view,
                    const struct routers_member *member)
{
    if (offers_here(member))
        return member->state == PPN_ROUTER_KNOWN || !view->answered;
    return view->hidden && is_same_range(record, view) && member->adjacent &&
           member->state == PPN_ROUTER_WAITING && is_companion(record, member);
}

/* Returns what the other machines show about this network. */
static enum routers_reason evidence(const struct routers_record *record,
                                    const struct routers_view *view)
{
    for (uint32_t i = 0; i < view->member_count; i++) {
        if (vouches(record, view, &view->members[i]))
            return ROUTERS_ADJACENT;
    }
    return are_all_here(record, view, view->answered ? PPN_ROUTER_UNKNOWN : PPN_ROUTER_WAITING)
               ? ROUTERS_ALL
               : ROUTERS_NOT_ADDED;
}

/* ---- the decision ---- */

/* Advances the two durations. Returns the evidence if it has lasted long enough. */
static enum routers_reason pass_time(struct routers *routers, struct ppn_instant now,
                                     const struct routers_view *view)
{
    enum routers_reason reason = evidence(&routers->record, view);
    bool same = view->link == routers->link && view->fingerprint == routers->fingerprint;
    int64_t passed_ms = ppn_to_ms(ppn_between(routers->stepped, now));

    if (passed_ms > ROUTERS_STEP_MAX_MS)
        passed_ms = ROUTERS_STEP_MAX_MS;
    routers->steady_ms = same ? routers->steady_ms + passed_ms : 0;
    routers->agreed_ms = same && reason != ROUTERS_NOT_ADDED ? routers->agreed_ms + passed_ms : 0;
    routers->stepped = now;
    routers->link = view->link;
    routers->fingerprint = view->fingerprint;
    return routers->agreed_ms >= ROUTERS_AGREE_MS ? reason : ROUTERS_NOT_ADDED;
}

/* A machine joins, and is upgraded, in the office. If its router is hidden then, it may never see
 * one there, so it records the link instead. */
static void record_first_link(struct routers_record *record, const struct routers_view *view)
{
    if (record->recorded || !view->hidden || view->link == 0)
        return;

    note_link(record, view);
    record->recorded = 1;
}

static bool awaits_first_router(const struct routers_record *record,
                                const struct routers_view *view)
{
    return !record->recorded || (record->known[0].fingerprint == 0 && seems_unmoved(record, view));
}

static enum routers_reason reason_to_add(const struct routers *routers,
                                         const struct routers_view *view,
                                         enum routers_reason agreed)
{
    const struct routers_record *record = &routers->record;

    if (view->hidden || knows(record, view->fingerprint) || record->refused == view->fingerprint)
        return ROUTERS_NOT_ADDED;
    if (awaits_first_router(record, view) &&
        (view->answered || routers->steady_ms >= ROUTERS_ROUTERLESS_MS))
        return ROUTERS_FIRST;
    if (!view->answered)
        return ROUTERS_NOT_ADDED;
    if (view->is_public && record->known[0].network == view->network)
        return ROUTERS_PUBLIC;
    return view->is_pool_vm ? ROUTERS_POOL_VM : agreed;
}

static bool hosts_router(const struct routers_record *record, const struct routers_view *view)
{
    for (uint32_t i = 0; i < view->guest_count; i++) {
        if (knows(record, view->guests[i]))
            return true;
    }
    return false;
}

static enum ppn_router_state state_in_silence(const struct routers *routers,
                                              const struct routers_view *view, bool agreed)
{
    const struct routers_record *record = &routers->record;
    bool unmoved = view->hidden ? seems_unmoved(record, view) : is_same_link(record, view);

    if (record->refused == view->fingerprint)
        return PPN_ROUTER_WAITING;
    /* A foreign router is silent too, for the first moment. */
    if (routers->steady_ms >= ROUTERS_SILENT_MS &&
        (knows(record, view->fingerprint) || hosts_router(record, view)))
        return PPN_ROUTER_KNOWN;
    return !record->recorded || unmoved || agreed ? PPN_ROUTER_ASSUMED : PPN_ROUTER_WAITING;
}

enum routers_reason routers_step(struct routers *routers, struct ppn_instant now,
                                 const struct routers_view *view)
{
    struct routers_record *record = &routers->record;
    record_first_link(record, view);

    enum routers_reason agreed = pass_time(routers, now, view);
    enum routers_reason added = reason_to_add(routers, view, agreed);

    if (added != ROUTERS_NOT_ADDED || knows(record, view->fingerprint))
        put_first(record, view->fingerprint, view->network);
    if (view->guest_router != 0 && !knows(record, view->guest_router) &&
        view->link == record->link) {
        put_first(record, view->guest_router, view->network);
        added = ROUTERS_POOL_VM;
    }

    if (!view->answered)
        routers->state = state_in_silence(routers, view, agreed != ROUTERS_NOT_ADDED);
    else
        routers->state = knows(record, view->fingerprint) ? PPN_ROUTER_KNOWN : PPN_ROUTER_UNKNOWN;

    if (routers->state == PPN_ROUTER_UNKNOWN) {
        record->link = 0;
    } else if (routers->state != PPN_ROUTER_WAITING) {
        note_link(record, view);
        note_companions(record, view);
    }
    return added;
}
