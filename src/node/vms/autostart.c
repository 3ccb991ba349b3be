// SPDX-License-Identifier: ISC
#include "node/vms/autostart.h"

#include <stdlib.h>

#include "node/pool/pool.h"
#include "node/vms/own_vms.h"

enum {
    LOG_WAIT_MS = 5000, /* counted from the start of the daemon */
    LOG_POLL_MS = 100
};

struct node_autostart {
    struct node_autostart_config config;
    struct os_timer timer;
};

static void start_or_wait(void *context)
{
    struct node_autostart *autostart = context;
    const struct node_autostart_config *config = &autostart->config;
    struct ppn_instant until = ppn_after(config->pool->started, ppn_ms(LOG_WAIT_MS));
    if (!config->is_informed(config->context) && !ppn_due(until, os_now(config->pool->loop))) {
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
