// SPDX-License-Identifier: ISC
#include "monitor/mail_passwords.h"

#include <stdio.h>
#include <stdlib.h>

#include "base/log.h"
#include "node/pool/pool.h"
#include "store/store_erase.h"

enum { RETRY_S = 60 };

struct node_password_erasure {
    struct node_mail_passwords *passwords; /* NULL after it was closed */
    uint64_t state;
};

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

/* Changes whenever a channel is replaced, removed or withheld. It is 0 while the disk is behind. */
static uint64_t state_of(const struct node_shared *shared)
{
    struct node_shared_entry entry;
    uint64_t state = 1;
    for (uint32_t cursor = 0; node_shared_next(shared, NODE_ALERTS_PREFIX, &cursor, &entry);) {
        if (!node_shared_is_written(shared, entry.name))
            return 0;
        state += 2 * entry.revision + (entry.value == NULL);
    }
    return state;
}

static void on_erased(void *context, enum ppn_error error)
{
    struct node_password_erasure *erasure = context;
    if (error != PPN_OK)
        ppn_log(PPN_LOG_WARN, "old-settings-kept", "cause=\"%s\"", ppn_error_text(error));
    if (erasure->passwords != NULL && error == PPN_OK)
        *erasure->passwords = (struct node_mail_passwords){.erased = erasure->state};
    else if (erasure->passwords != NULL)
        erasure->passwords->running = NULL;
    free(erasure);
}

void node_mail_passwords_erase(struct node_mail_passwords *passwords,
                               const struct node_flows *flows)
{
    const struct node_pool *pool = flows->pool;
    struct ppn_instant now = os_now(pool->loop);
    if (pool->phase != NODE_MEMBER || node_shared_trusted(pool, &pool->identity.id) ||
        passwords->running != NULL || !ppn_due(passwords->retry_at, now))
        return;

    uint64_t state = state_of(flows->shared);
    if (state == 0 || state == passwords->erased)
        return;

    passwords->running = malloc(sizeof(*passwords->running));
    if (passwords->running == NULL)
        return;
    *passwords->running = (struct node_password_erasure){passwords, state};
    passwords->retry_at = ppn_after(now, ppn_seconds(RETRY_S));
    store_erase_old_values(pool->store, on_erased, passwords->running);
}

void node_mail_passwords_close(struct node_mail_passwords *passwords)
{
    if (passwords->running != NULL)
        passwords->running->passwords = NULL;
}
