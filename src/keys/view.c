// SPDX-License-Identifier: ISC

/* Describes the core's state for people. */

#include <string.h>

#include "keys/keys_internal.h"

const struct ppn_node_id *keys_rival(const struct keys *keys)
{
    for (uint32_t i = 1; keys_on(keys) && i < keys->stored.count; i++) {
        if (keys->peers[i].rival)
            return &keys->stored.members[i].id;
    }
    return NULL;
}

static const struct keys_news *news_of(const struct keys *keys, uint32_t index)
{
    return index == 0 ? &keys->told : &keys->peers[index].news;
}

static bool is_helper(const struct keys *keys, uint32_t index)
{
    const struct keys_member *member = &keys->peers[index].member;
    const struct keys_point *key =
        index == 0 ? &keys->told.release : &keys->stored.members[index].release;
    return keys_is_helper(keys, index) && !member->old && !member->lapsed && !KEYS_NONE(key);
}

/* A member that was not heard yet is assumed to have all its shares, if it was ever at home. */
static bool has_share(const struct keys *keys, uint32_t index, uint32_t helper)
{
    const struct keys_news *news = news_of(keys, index), *helps = news_of(keys, helper);
    if (index == helper || !is_helper(keys, helper) || keys->peers[index].member.rented ||
        keys->peers[index].member.old)
        return false;
    if (news->visit == 0)
        return keys->stored.members[index].met;
    if (helps->visit == 0)
        return keys_has_tag(news, &keys->stored.members[helper].release) ||
               keys_has_tag(news, &keys->stored.members[helper].share.helper);
    return keys_has_tag(news, &helps->release) || keys_has_tag(news, &helps->earlier);
}

static void describe(const struct keys *keys, uint32_t index, struct keys_view_member *seen)
{
    const struct keys_peer *peer = &keys->peers[index];
    seen->id = peer->member.id;
    seen->self = index == 0;
    seen->rented = peer->member.rented;
    seen->old = peer->member.old;
    seen->known = index == 0 || peer->news.visit != 0;
    seen->other_key = peer->rival;
    seen->helper = is_helper(keys, index);
    seen->away = !seen->old && keys_place(keys, &seen->id) == KEYS_AWAY;
    for (uint32_t i = 0; i < keys->stored.count; i++) {
        if (!has_share(keys, index, i))
            continue;
        enum keys_place said = i == 0 ? peer->place : keys_said(keys, i, index);
        seen->shares |= keys_bit(i);
        if (said == KEYS_HOME || (said == KEYS_UNKNOWN && !seen->away))
            seen->helped |= keys_bit(i);
    }
}

void keys_view(const struct keys *keys, struct ppn_instant now, struct keys_view *view)
{
    const struct keys_terms *terms = keys_terms(keys);
    memset(view, 0, sizeof(*view));
    if (keys->has_paper && !ppn_due(keys->paper_until, now))
        view->paper_s = (uint32_t)((ppn_to_ms(ppn_between(now, keys->paper_until)) + 999) / 1000);
    /* Members with an expired lease come last, and are left out. */
    while (keys->inside && view->member_count < keys->stored.count &&
           !keys->peers[view->member_count].member.lapsed) {
        describe(keys, view->member_count, &view->members[view->member_count]);
        view->member_count++;
    }
    if (terms == NULL)
        return;
    view->on = true;
    keys_pool_id(&terms->pool, view->pool_key_id);
    view->revision = terms->revision;
    view->by_default = terms->by_default;
    view->named_count = terms->named_count;
    for (uint32_t i = 0; i < terms->named_count; i++) {
        view->named[i] = terms->named[i];
        for (uint32_t j = 0; j < keys->stored.count; j++) {
            if (ppn_node_id_equal(&keys->stored.members[j].first, &terms->named[i]))
                view->named[i] = keys->stored.members[j].id;
        }
    }
}
