// SPDX-License-Identifier: ISC
#include <stdlib.h>

#include "base/assert.h"
#include "vm/host/vm_instance.h"

/* Helpers that the other files of vm_host share. They use none of those, to avoid a cycle. */

struct vm_instance *vm_instance_find(const struct vm_host *host, const struct ppn_request_id *id)
{
    for (uint32_t i = 0; i < host->instance_count; i++)
        if (ppn_request_id_equal(&host->instances[i]->vm.record.id, id))
            return host->instances[i];
    return NULL;
}

void vm_host_job_done(struct vm_host *host)
{
    PPN_ASSERT(host->jobs > 0);
    host->jobs--;
    if (host->closing && host->jobs == 0)
        free(host);
}

const struct vm_damaged *vm_damaged_find(const struct vm_host *host,
                                         const struct ppn_request_id *id)
{
    for (uint32_t i = 0; i < host->damaged_count; i++)
        if (ppn_request_id_equal(&host->damaged[i].id, id))
            return &host->damaged[i];
    return NULL;
}
