// SPDX-License-Identifier: ISC

/* Notices when a pinned machine changes its state, and decides when that is worth an alarm. */

#include <string.h>

#include "node/keys/keys_internal.h"
#include "node/keys/sealing.h"
#include "node/pool/pool.h"

/* An honest machine has no fresh quote for a while after either machine has booted. */
enum { QUOTE_GRACE_S = 2 * KEYS_CHALLENGE_S };

static const struct node_pin_state *find(const struct node_pin_states *states,
                                         const struct ppn_node_id *id)
{
    for (uint32_t i = 0; i < states->count; i++) {
        if (ppn_node_id_equal(&states->list[i].id, id))
            return &states->list[i];
    }
    return NULL;
}

static struct node_pin_state next_state(const struct node_keys *keys, const struct ppn_node_id *id,
                                        const struct node_pin_state *was)
{
    const struct node_pool *pool = keys->config.pool;
    struct node_sealing_state state = node_sealing_state(keys->pool_keys, id);
    struct ppn_instant now = os_now(pool->loop);
    bool runs = ppn_node_id_equal(id, &pool->identity.id) || node_member_alive(pool, id);
    bool may_pass = strcmp(state.word, node_sealing_verdict(ATTEST_NO_QUOTE).word) == 0 ||
                    strcmp(state.word, node_sealing_verdict(ATTEST_OLD_QUOTE).word) == 0;
    struct node_pin_state pin = {
        .id = *id, .word = state.word, .failing = runs && state.pinned && !state.sealed};
    pin.alarm_at =
        was != NULL && was->failing ? was->alarm_at : ppn_after(now, ppn_seconds(QUOTE_GRACE_S));
    pin.alarm = pin.failing && (!may_pass || ppn_due(pin.alarm_at, now));
    return pin;
}

void node_sealing_watch(struct node_keys *keys)
{
    const struct attest_policy *policy = keys_policy(keys->core);
    const struct node_pin_states before = keys->pins;
    keys->pins.count = policy->pin_count;
    for (uint32_t i = 0; i < policy->pin_count; i++) {
        const struct ppn_node_id *id = &policy->pins[i].node;
        keys->pins.list[i] = next_state(keys, id, find(&before, id));
    }
    for (uint32_t i = 0; i < keys->pins.count; i++) {
        const struct node_pin_state *pin = &keys->pins.list[i], *was = find(&before, &pin->id);
        if (was == NULL || strcmp(was->word, pin->word) != 0 || was->alarm != pin->alarm)
            keys->config.sealing_changed(keys->config.context, &pin->id);
    }
    for (uint32_t i = 0; i < before.count; i++) {
        if (find(&keys->pins, &before.list[i].id) == NULL)
            keys->config.sealing_changed(keys->config.context, &before.list[i].id);
    }
}

bool node_sealing_alarm(const struct node_keys *keys, const struct ppn_node_id *member,
                        struct node_sealing_state *state)
{
    const struct node_pin_state *pin =
        keys->sealing != NULL ? find(&keys->sealing->pins, member) : NULL;
    if (pin == NULL || !pin->alarm)
        return false;
    *state = node_sealing_state(keys, member);
    return strcmp(state->word, pin->word) == 0;
}
