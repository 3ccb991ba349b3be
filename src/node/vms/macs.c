// SPDX-License-Identifier: ISC
#include "node/vms/macs.h"

#include <string.h>

#include "lib/base/step.h"
#include "node/pool/pool.h"
#include "node/vms/directory.h"

struct search {
    const struct node_pool *pool;
    const struct ppn_request_id *except;
    uint8_t mac[PPN_MAC_SIZE];
    char owner[PPN_NAME_MAX + 1];
    bool until_restart;
};

static bool compare(void *context, const struct node_vm *vm)
{
    struct search *search = context;
    const struct ppn_vm_info *info = &vm->info;
    uint8_t next[PPN_MAC_SIZE];

    ppn_vm_lan_mac(&info->id, &info->config.demand, next);
    bool gets = memcmp(next, search->mac, PPN_MAC_SIZE) == 0;
    bool has = memcmp(info->status.address.lan_mac, search->mac, PPN_MAC_SIZE) == 0;
    if ((!gets && !has) || info->status.state == PPN_VM_TRASHED ||
        ppn_request_id_equal(&info->id, search->except))
        return true;

    memcpy(search->owner, info->config.name, sizeof(search->owner));
    search->until_restart = !gets && info->status.outdated_lan;
    return false;
}

/* The physical computer that a VM was imported from may have joined the pool since then. */
static bool find_machine(struct search *search)
{
    struct ppn_profile profile;
    struct node_member member;

    for (uint32_t cursor = 0; node_member_next(search->pool, &cursor, &member);) {
        if (node_profile_by_id(search->pool, &member.id, &profile) &&
            memcmp(profile.wake.mac, search->mac, PPN_MAC_SIZE) == 0) {
            (void)ppn_text_copy(search->owner, sizeof(search->owner), member.name);
            return true;
        }
    }
    return false;
}

enum ppn_error node_mac_check(const struct node_pool *pool, const struct node_directory *directory,
                              const struct ppn_request_id *vm, const struct ppn_demand *demand,
                              struct ppn_failure *failure)
{
    struct search search = {.pool = pool, .except = vm};
    char mac[PPN_MAC_TEXT];
    if (!demand->lan)
        return PPN_OK;

    ppn_vm_lan_mac(vm, demand, search.mac);
    ppn_mac_text(search.mac, mac);
    if (find_machine(&search))
        return ppn_fail(failure, PPN_ERROR_CONFLICT,
                        "the MAC address %s belongs to the machine %s; choose another one", mac,
                        search.owner);

    node_vm_each(directory, compare, &search);
    if (search.owner[0] == '\0')
        return PPN_OK;
    if (search.until_restart)
        return ppn_fail_with(failure, PPN_ERROR_CONFLICT, PPN_NEXT(RESTART, search.owner),
                             "the MAC address %s is in use by %s until it is restarted: {next}",
                             mac, search.owner);
    return ppn_fail_with(failure, PPN_ERROR_CONFLICT, PPN_NEXT(NEW_MAC, search.owner),
                         "the MAC address %s is in use by %s; choose another one, or change that "
                         "VM first: {next}",
                         mac, search.owner);
}
