// SPDX-License-Identifier: ISC
#include "vm/host/space/vm_space_watch.h"

#include "lib/os/os_delete.h"
#include "vm/host/space/vm_reservation.h"
#include "vm/host/state/vm_state.h"

enum { CHECK_MS = 200 };

static void check(void *context)
{
    struct vm_space_watch *watch = context;
    const struct vm_space_watch_config *config = &watch->config;
    struct ppn_disk_figures figures = vm_host_disk_figures(config->host, &config->vm);

    /* The job's files may not count against its VM's reservation, so the reservation does not limit
     * them. */
    figures.own_bytes = 0;
    figures.free_bytes += os_delete_pending_bytes();

    if (ppn_disk_allowance(config->work, figures) > 0)
        os_timer_after(&watch->timer, ppn_ms(CHECK_MS));
    else
        config->exhausted(config->context);
}

void vm_space_watch_start(struct vm_space_watch *watch, struct vm_space_watch_config config)
{
    vm_space_watch_stop(watch);
    watch->config = config;
    os_timer_init(&watch->timer, config.host->loop, check, watch);
    os_timer_after(&watch->timer, ppn_ms(CHECK_MS));
}

void vm_space_watch_stop(struct vm_space_watch *watch)
{
    os_timer_stop(&watch->timer);
}
