// SPDX-License-Identifier: ISC
#include "vm/increment/vm_increment_pace.h"

#include "lib/base/assert.h"
#include "vm/host/state/vm_state.h"
#include "vm/qemu/vm_blockstats.h"
#include "vm/stream/vm_stream_job.h"

enum {
    ASK_EVERY_MS = 200,
    ANSWER_S = 3600, /* a frozen or hung QEMU gets no second query for this long */
    /* Rests never slow all streams together below this speed, so one on a slow link does not
     * rest. */
    LEAST_BYTES_PER_S = 7 * 1024 * 1024
};

/* The longest rest is far below the silence after which a reader gives up. */
static const struct vm_pace pace = {.rest_factor = 4,
                                    .rest_max_ms = 10000,
                                    .period_max_ms =
                                        VM_STREAM_BURST * INT64_C(1000) / LEAST_BYTES_PER_S};

static void on_blockstats(void *context, json_t *disks, const struct ppn_failure *failure)
{
    struct vm_paced_guest *guest = context;
    guest->asking = false;
    if (failure == nullptr)
        vm_disk_wait_note(&guest->wait, vm_blockstats_sum(disks, nullptr), &guest->delays,
                          os_now(guest->loop));
}

static void ask(struct vm_paced_guest *guest, const struct vm_instance *instance)
{
    const struct ppn_vm_config *config = &instance->vm.record.config;
    if (guest->asking || !vm_qmp_negotiated(instance->qmp))
        return;

    guest->asking = true;
    guest->delays = (struct vm_disk_delays){config->demand.io_limits, config->protection.sync};
    guest->loop = instance->host->loop;
    vm_qmp_execute(&guest->query, guest->loop, instance->qmp,
                   &(struct vm_qmp_command){.name = "query-blockstats",
                                            .timeout = ppn_seconds(ANSWER_S),
                                            .done = on_blockstats,
                                            .context = guest});
}

struct ppn_duration vm_stream_pacer_rest(struct vm_stream_pacer *pacer, struct ppn_instant began)
{
    const struct vm_host *host = pacer->host;
    struct ppn_instant now = os_now(host->loop);
    bool asks = ppn_due(pacer->ask_at, now), busy = false;
    if (asks)
        pacer->ask_at = ppn_after(now, ppn_ms(ASK_EVERY_MS));

    for (uint32_t i = 0; i < host->instance_count; i++) {
        const struct vm_instance *instance = host->instances[i];
        PPN_ASSERT(instance->vm.record.slot < PPN_VMS_MAX);
        struct vm_paced_guest *guest = &pacer->guests[instance->vm.record.slot];

        busy |= vm_disk_wait_is_busy(&guest->wait, now);
        if (asks)
            ask(guest, instance);
    }
    return busy && ppn_before(began, now) ? vm_pacer_rest(&pacer->pacer, &pace, began, now)
                                          : ppn_ms(0);
}

void vm_stream_pacer_close(struct vm_stream_pacer *pacer)
{
    for (size_t i = 0; i < PPN_VMS_MAX; i++)
        if (pacer->guests[i].asking)
            vm_qmp_cancel(&pacer->guests[i].query);
}
