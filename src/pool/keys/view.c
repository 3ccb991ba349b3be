// SPDX-License-Identifier: ISC

/* Describes the core's state for display. */

#include <string.h>

#include "pool/keys/keys_internal.h"

const struct ppn_node_id *keys_rival(const struct keys *keys)
{
    for (uint32_t i = 1; keys_on(keys) && i < keys->stored.count; i++) {
        if (keys->peers[i].rival)
            return &keys->stored.members[i].id;
    }
    return NULL;
}

static const struct keys_status *status_of(const struct keys *keys, uint32_t index)
{
    return index == 0 ? &keys->sent_status : &keys->peers[index].status;
}

static bool is_helper(const struct keys *keys, uint32_t index)
{
    const struct keys_member *member = &keys->peers[index].member;
    const struct keys_point *key =
        index == 0 ? &keys->sent_status.release : &keys->stored.members[index].release;
    return keys_is_helper(keys, index) && !member->lapsed && !KEYS_NONE(key);
}

/* A member that has not been heard from yet is assumed to have all its shares, if it was ever at
 * home. */
static bool has_share(const struct keys *keys, uint32_t index, uint32_t helper)
{
    const struct keys_status *status = status_of(keys, index), *helps = status_of(keys, helper);
    if (index == helper || !is_helper(keys, helper) || !keys_may_hold(keys, index))
        return false;
    if (status->session == 0)
        return keys->stored.members[index].was_home;
    if (!keys_has_same_key(keys, index))
        return false;
    if (helps->session == 0)
        return keys_has_tag(status, &keys->stored.members[helper].release) ||
               keys_has_tag(status, &keys->stored.members[helper].share.helper);
    return keys_has_tag(status, &helps->release) || keys_has_tag(status, &helps->earlier);
}

static void describe(const struct keys *keys, uint32_t index, struct keys_view_member *seen)
{
    const struct keys_peer *peer = &keys->peers[index];
    seen->id = peer->member.id;
    seen->self = index == 0;
    seen->rented = peer->member.rented;
    seen->known = index == 0 || peer->status.session != 0;
    seen->other_key = peer->rival;
    seen->behind = keys->stored.history.count != 0 && !keys_has_same_key(keys, index);
    seen->verdict = keys_attested(keys, index);
    seen->helper = is_helper(keys, index);
    seen->away = keys_location(keys, &seen->id) == KEYS_AWAY;
    for (uint32_t i = 0; i < keys->stored.count; i++) {
        if (!has_share(keys, index, i))
            continue;
        enum keys_location reported =
            i == 0 ? peer->location : keys_reported_location(keys, i, index);
        seen->shares |= keys_bit(i);
        if (reported == KEYS_HOME || (reported == KEYS_UNKNOWN && !seen->away))
            seen->helped |= keys_bit(i);
    }
}

void keys_view(const struct keys *keys, struct ppn_instant now, struct keys_view *view)
{
    const struct keys_settings *settings = keys_settings(keys);
    memset(view, 0, sizeof(*view));
    if (keys->has_phrase && !ppn_due(keys->phrase_until, now))
        view->phrase_s = (uint32_t)((ppn_to_ms(ppn_between(now, keys->phrase_until)) + 999) / 1000);
    /* Members with an expired lease come last, and are left out. */
    while (keys->inside && view->member_count < keys->stored.count &&
           !keys->peers[view->member_count].member.lapsed) {
        describe(keys, view->member_count, &view->members[view->member_count]);
        view->member_count++;
    }
    if (settings == NULL)
        return;
    view->on = true;
    keys_pool_id(&settings->pool, view->pool_key_id);
    for (const struct keys_history *history = keys_history(keys);
         view->earlier_count < history->count; view->earlier_count++)
        keys_pool_id(&history->keys[view->earlier_count].pool,
                     view->earlier_ids[view->earlier_count]);
    view->revision = settings->revision;
    view->by_default = settings->by_default;
    view->named_count = settings->named_count;
    for (uint32_t i = 0; i < settings->named_count; i++) {
        view->named[i] = settings->named[i];
        for (uint32_t j = 0; j < keys->stored.count; j++) {
            if (ppn_node_id_equal(&keys->stored.members[j].first, &settings->named[i]))
                view->named[i] = keys->stored.members[j].id;
        }
    }
}
