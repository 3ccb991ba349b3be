// SPDX-License-Identifier: ISC
#include "vm/host/state/vm_shared.h"

#include <stdio.h>
#include <stdlib.h>

#include "lib/base/assert.h"

struct vm_instance *vm_instance_find(const struct vm_host *host, const struct ppn_request_id *id)
{
    for (uint32_t i = 0; i < host->instance_count; i++)
        if (ppn_request_id_equal(&host->instances[i]->vm.record.id, id))
            return host->instances[i];
    return NULL;
}

struct vm_instance *vm_instance_find_live(const struct vm_host *host,
                                          const struct ppn_request_id *id)
{
    struct vm_instance *instance = vm_instance_find(host, id);
    bool gone = !instance || instance->vm.record.removing ||
                instance->vm.record.status.state == PPN_VM_TRASHED;
    return gone ? NULL : instance;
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

void vm_host_directory(const struct vm_host *host, const struct ppn_request_id *id, char *path)
{
    char uuid[PPN_UUID_TEXT];
    ppn_request_id_text(id, uuid);
    int length = snprintf(path, VM_PATH_MAX + 1, "%s/%s", host->root, uuid);
    PPN_ASSERT(length > 0 && length <= VM_PATH_MAX);
}

struct vm_qmp *vm_host_qmp(const struct vm_host *host, const struct ppn_request_id *id)
{
    const struct vm_instance *instance = vm_instance_find(host, id);
    return instance && vm_qmp_negotiated(instance->qmp) ? instance->qmp : NULL;
}
