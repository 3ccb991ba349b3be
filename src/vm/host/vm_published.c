// SPDX-License-Identifier: ISC
#include "vm/net/vm_published.h"

#include <string.h>

#include "vm/host/vm_host.h"
#include "vm/host/instance/vm_instance.h"
#include "vm/host/vm_preparation.h"

static enum ppn_error change(struct vm_host *host, enum vm_event_kind kind,
                             const struct ppn_publication *publication)
{
    struct vm_instance *instance = vm_instance_find(host, &publication->vm);
    if (!instance)
        return vm_preparation_find(host, &publication->vm) ? PPN_ERROR_BUSY : PPN_ERROR_NOT_FOUND;
    if (instance->preparation || instance->find_tries > 0)
        return PPN_ERROR_BUSY;
    struct vm_event event = {.kind = kind, .publication = publication};
    return vm_instance_step(instance, &event);
}

uint32_t vm_host_publication_room(const struct vm_host *host, const struct ppn_request_id *vm)
{
    struct ppn_publications all;
    vm_host_publications(host, &all);
    uint32_t count = all.count;
    for (uint32_t i = 0; i < host->expected_count; i++)
        if (!ppn_request_id_equal(&host->expected[i]->record.id, vm))
            count += host->expected[i]->record.config.publication_count;
    return count < PPN_PUBLICATIONS_MAX ? PPN_PUBLICATIONS_MAX - count : 0;
}

enum ppn_error vm_host_publish(struct vm_host *host, const struct ppn_publication *publication)
{
    return vm_host_publication_room(host, &publication->vm) == 0
               ? PPN_ERROR_FULL
               : change(host, VM_EVENT_PUBLISH, publication);
}

enum ppn_error vm_host_unpublish(struct vm_host *host, const struct ppn_publication *publication)
{
    return change(host, VM_EVENT_UNPUBLISH, publication);
}

void vm_host_publications(const struct vm_host *host, struct ppn_publications *publications)
{
    memset(publications, 0, sizeof(*publications));
    for (uint32_t i = 0; i < host->instance_count; i++) {
        const struct vm_record *record = &host->instances[i]->vm.record;
        bool gone = record->removing || record->status.state == PPN_VM_TRASHED;
        for (uint32_t k = 0; !gone && k < record->config.publication_count; k++)
            if (publications->count < PPN_PUBLICATIONS_MAX)
                publications->list[publications->count++] = record->config.publications[k];
    }
}

enum ppn_error vm_host_answer(struct vm_host *host, const struct vm_published *published,
                              uint32_t count)
{
    return host->nic ? vm_nic_publish(host->nic, published, count) : PPN_OK;
}

struct vm_nic *vm_host_nic(const struct vm_host *host)
{
    return host->nic;
}
