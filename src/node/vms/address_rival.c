// SPDX-License-Identifier: ISC
#include "node/vms/address_rival.h"

#include <string.h>

#include "lib/base/step.h"
#include "node/pool/pool.h"
#include "node/vms/directory.h"

struct search {
    const struct node_pool *pool;
    const struct ppn_vm_info *info;
    struct node_address_rival rival;
};

static bool compare(void *context, const struct node_vm *vm)
{
    struct search *search = context;
    struct node_address_rival *rival = &search->rival;
    const uint8_t *ipv6 = search->info->status.address.ipv6;
    if (ppn_request_id_equal(&vm->info.id, &search->info->id) ||
        memcmp(vm->info.status.address.ipv6, ipv6, sizeof(vm->info.status.address.ipv6)) != 0)
        return true;

    char id[PPN_UUID_TEXT], scratch[PPN_FINGERPRINT_TEXT];
    ppn_request_id_text(&vm->info.id, id);
    memcpy(rival->name, vm->info.config.name, sizeof(rival->name));
    rival->trashed = vm->info.status.state == PPN_VM_TRASHED;

    bool namesake = strcmp(rival->name, search->info->config.name) == 0;
    rival->release = rival->trashed ? PPN_STEP(DELETE_FROM_TRASH, id,
                                               node_member_name(search->pool, &vm->node, scratch))
                                    : PPN_STEP(REMOVE, namesake ? id : rival->name);
    return false;
}

struct node_address_rival node_address_rival(const struct node_pool *pool,
                                             const struct node_directory *directory,
                                             const struct ppn_vm_info *info)
{
    struct search search = {.pool = pool, .info = info};
    node_vm_each(directory, compare, &search);
    return search.rival;
}
