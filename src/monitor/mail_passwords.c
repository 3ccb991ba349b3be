// SPDX-License-Identifier: ISC
#include "monitor/mail_passwords.h"

#include <stdio.h>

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
