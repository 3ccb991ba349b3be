// SPDX-License-Identifier: ISC
#include "node/vms/autostart.h"

#include <stdlib.h>

#include "node/pool/pool.h"
#include "node/vms/own_vms.h"

enum {
    LOG_WAIT_MS = 5000,      /* counted from when the answer could have come */
    LOG_WAIT_MAX_MS = 60000, /* counted from the start of the daemon */
    LOG_POLL_MS = 100
};

struct node_autostart {
    struct node_autostart_config config;
    struct os_timer timer;
    struct ppn_instant since;
    bool has_seen_member;
};

static bool sees_member(const struct node_pool *pool)
{
    struct node_member member;
    for (uint32_t cursor = 0; node_member_next(pool, &cursor, &member);) {
        if (!ppn_node_id_equal(&member.id, &pool->identity.id) &&
            (member.rights & PPN_RIGHT_OPERATE) != 0 && node_member_alive(pool, &member.id))
            return true;
    }
    return false;
}

/* The wait starts over until the machine has an address, and once more when a member appears. */
static bool has_waited(struct node_autostart *autostart)
{
    const struct node_pool *pool = autostart->config.pool;
    struct ppn_instant now = os_now(pool->loop);
    bool appears = !autostart->has_seen_member && sees_member(pool);
    if (pool->phase == NODE_MEMBER && (pool->profile.candidate_count == 0 || appears))
        autostart->since = now;
    autostart->has_seen_member |= appears;
    return ppn_due(ppn_after(autostart->since, ppn_ms(LOG_WAIT_MS)), now) ||
           ppn_due(ppn_after(pool->started, ppn_ms(LOG_WAIT_MAX_MS)), now);
}

static void start_or_wait(void *context)
{
    struct node_autostart *autostart = context;
    const struct node_autostart_config *config = &autostart->config;
    if (!config->is_informed(config->context) && !has_waited(autostart)) {
        os_timer_after(&autostart->timer, ppn_ms(LOG_POLL_MS));
        return;
    }
    node_own_vms_obey(config->own_vms);
    vm_host_allow_starts(node_own_vms_host(config->own_vms));
}

enum ppn_error node_autostart_open(const struct node_autostart_config *config,
                                   struct node_autostart **out, struct ppn_failure *failure)
{
    struct node_autostart *autostart = calloc(1, sizeof(*autostart));
    if (autostart == NULL)
        return ppn_fail(failure, PPN_ERROR_NO_MEMORY, "out of memory");
    autostart->config = *config;
    autostart->since = config->pool->started;
    os_timer_init(&autostart->timer, config->pool->loop, start_or_wait, autostart);
    os_timer_after(&autostart->timer, ppn_ms(0));
    *out = autostart;
    return PPN_OK;
}

void node_autostart_kvm_probed(struct node_autostart *autostart, const char *cpu)
{
    vm_host_set_cpu(node_own_vms_host(autostart->config.own_vms), cpu,
                    autostart->config.pool->profile.cpu_type);
}

void node_autostart_close(struct node_autostart *autostart)
{
    if (autostart == NULL)
        return;
    os_timer_stop(&autostart->timer);
    free(autostart);
}
