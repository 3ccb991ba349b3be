// SPDX-License-Identifier: ISC
#include "vm/host/running/vm_memory_limits.h"

#include <stdlib.h>

#include "lib/base/number.h"
#include "vm/host/state/vm_shared.h"
#include "vm/host/state/vm_state.h"
#include "vm/qemu/vm_cgroup.h"

/* A job has its own copies of all that it needs, because the VM may be removed meanwhile. */
struct vm_limit_job {
    struct vm_limit_job *next;
    struct vm_host *host;
    struct ppn_request_id id;
    struct vm_limits limits;
    uint64_t share_bytes;
};

static void write_limits(void *context)
{
    const struct vm_limit_job *job = context;
    char uuid[PPN_UUID_TEXT];

    ppn_request_id_text(&job->id, uuid);
    vm_cgroup_limit_memory(uuid, &job->limits);
}

static void on_written(void *context, bool cancelled)
{
    struct vm_limit_job *job = context, **slot = &job->host->balloons.limit_jobs;
    struct vm_instance *instance = vm_instance_find(job->host, &job->id);

    while (*slot != job)
        slot = &(*slot)->next;
    *slot = job->next;

    if (!cancelled && instance != nullptr && instance->balloon.limiting) {
        instance->balloon.limiting = false;
        instance->balloon.limit_bytes = job->share_bytes;
    }
    os_timer_after(&job->host->balloons.timer, ppn_ms(0));
    free(job);
}

bool vm_memory_limits_in_force(const struct vm_instance *instance)
{
    return !instance->balloon.limiting &&
           instance->balloon.limit_bytes == vm_balloon_share_bytes(&instance->vm);
}

bool vm_memory_limits_busy(const struct vm_host *host, const struct ppn_request_id *id)
{
    for (const struct vm_limit_job *job = host->balloons.limit_jobs; job != nullptr;
         job = job->next)
        if (ppn_request_id_equal(&job->id, id))
            return true;
    return false;
}

void vm_memory_limits_reconcile(struct vm_instance *instance)
{
    struct vm_balloons *balloons = &instance->host->balloons;
    const struct vm *vm = &instance->vm;
    if (vm_memory_limits_in_force(instance) ||
        vm_memory_limits_busy(instance->host, &vm->record.id))
        return;

    struct vm_limit_job *job = malloc(sizeof(*job));
    if (job == nullptr)
        return;

    *job = (struct vm_limit_job){.next = balloons->limit_jobs,
                                 .host = instance->host,
                                 .id = vm->record.id,
                                 .limits = vm_limits(&vm->record),
                                 .share_bytes = vm_balloon_share_bytes(vm)};
    if (os_worker_submit(balloons->limiter, write_limits, on_written, job) != PPN_OK) {
        free(job);
        return;
    }

    balloons->limit_jobs = job;
    instance->balloon.limiting = true;
    instance->balloon.limit_bytes = ppn_min(instance->balloon.limit_bytes, job->share_bytes);
}
