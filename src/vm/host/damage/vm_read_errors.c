// SPDX-License-Identifier: ISC
#include "vm/host/damage/vm_read_errors.h"

#include <stdlib.h>

#include "lib/base/log.h"
#include "lib/base/number.h"
#include "lib/os/os_clock.h"
#include "vm/host/damage/vm_damage.h"
#include "vm/host/state/vm_shared.h"
#include "vm/host/state/vm_state.h"

#define DAY_MS INT64_C(86400000)

/* While known damage explains the errors, the disk is searched only once a day. Otherwise a guest
 * that keeps reading a lost block would keep its worn disk busy indefinitely. */
static void search(struct vm_instance *instance)
{
    struct vm_damage *damage = vm_damage_of(instance);
    int64_t now_ms = os_clock_wall().unix_ms;

    if (damage->search || (ppn_is_damaged(&instance->vm.damage) &&
                           llabs(now_ms - damage->failed_read_unix_ms) < DAY_MS))
        return;

    ppn_log(PPN_LOG_WARN, "read-error", "vm=%s", instance->vm.record.config.name);
    damage->failed_read_unix_ms = now_ms;
    vm_scrub_suspect(instance, 0, 0);
}

void vm_read_error_event(void *context)
{
    vm_damage_of(context)->failed_reads++;
    search(context);
}

void vm_read_errors_counted(const struct vm_host *host, const struct ppn_request_id *vm,
                            uint64_t count)
{
    struct vm_instance *instance = vm_instance_find(host, vm);
    uint32_t failed = (uint32_t)ppn_min(count, UINT32_MAX);
    if (!instance || vm_damage_of(instance)->failed_reads == failed)
        return;

    /* A lower count comes from a new QEMU process. */
    if (failed > vm_damage_of(instance)->failed_reads)
        search(instance);
    vm_damage_of(instance)->failed_reads = failed;
    vm_damage_changed(instance);
}

void vm_read_error_report(struct vm_host *host, const struct ppn_request_id *vm)
{
    struct vm_instance *instance = vm_instance_find(host, vm);

    if (instance)
        search(instance);
}

bool vm_awaits_repair(const struct vm_host *host, const struct ppn_request_id *vm)
{
    const struct vm_instance *instance = vm_instance_find(host, vm);

    return instance && (vm_damage_of(instance)->search || vm_damage_of(instance)->ranges.count > 0);
}

uint64_t vm_recent_repairs(const struct vm_host *host, struct ppn_wall now)
{
    uint64_t repairs = 0;

    for (uint32_t i = 0; i < host->instance_count; i++) {
        const struct vm_damage *damage = vm_damage_of(host->instances[i]);
        if (damage->repaired_unix_ms > now.unix_ms - (PPN_REPAIRS_DAYS * DAY_MS))
            repairs += damage->repairs;
    }
    return repairs;
}
