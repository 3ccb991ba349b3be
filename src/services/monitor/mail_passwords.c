// SPDX-License-Identifier: ISC
#include "services/monitor/mail_passwords.h"

#include <stdio.h>

#include "lib/base/hash.h"
#include "lib/base/text.h"
#include "node/pool/pool.h"

bool node_pool_has_rented(const struct node_pool *pool)
{
    struct node_member member;
    for (uint32_t cursor = 0; node_member_next(pool, &cursor, &member);)
        if ((member.rights & PPN_RIGHT_RENTED) != 0)
            return true;
    return false;
}

void node_mail_password_withhold(const struct node_flows *flows, const struct node_channel *channel)
{
    char name[sizeof(NODE_ALERTS_PREFIX) + PPN_NAME_MAX];
    if (!channel->for_all || !alert_channel_has_login(&channel->channel) ||
        channel->channel.allow_rented)
        return;

    json_auto_t *value = json_copy(channel->setting);
    if (value == NULL || (node_pool_has_rented(flows->pool) &&
                          json_object_set_new(value, ALERT_EXPOSED, json_true()) != 0))
        return;

    (void)snprintf(name, sizeof(name), NODE_ALERTS_PREFIX "%s", channel->name);
    (void)node_shared_withhold(flows->shared, name, value);
}

/* Changes whenever a channel is replaced, removed or withheld. It is 0 if there never was one. */
static uint64_t state_of(const struct node_flows *flows)
{
    struct wire_shared record;
    uint64_t state = 0;

    for (uint32_t i = 0; node_shared_record(flows->shared, i, &flows->pool->identity.id, &record);
         i++)
        if (ppn_begins(record.name, NODE_ALERTS_PREFIX))
            state += ppn_hash64(
                (struct ppn_hash_key){.low = record.revision,
                                      .high = node_shared_get(flows->shared, record.name) != NULL},
                ppn_slice(record.name, strlen(record.name)));
    return state;
}

void node_mail_passwords_erase(struct node_shared_erasure *erasure, const struct node_flows *flows)
{
    static const char *const prefixes[] = {NODE_ALERTS_PREFIX, NULL};
    const struct node_pool *pool = flows->pool;
    if (pool->phase != NODE_MEMBER || node_shared_trusted(pool, &pool->identity.id))
        return;

    uint64_t state = state_of(flows);
    erasure->marker = "mail-passwords-erased";
    if (state != 0)
        node_shared_erase(erasure, pool, flows->shared, prefixes, state);
}
