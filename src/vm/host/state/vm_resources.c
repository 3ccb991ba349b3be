// SPDX-License-Identifier: ISC
#include "vm/host/state/vm_resources.h"

#include <stdio.h>
#include <string.h>

#include "lib/base/log.h"
#include "lib/base/step.h"
#include "vm/host/state/vm_state.h"

bool vm_host_image(const struct vm_host *host, const struct vm_record *record,
                   struct vm_image *image)
{
    *image = (struct vm_image){.format = IMAGE_RAW};
    return vm_standalone(record) ||
           host->hooks.image(host->context, &record->config.demand.image_hash, image);
}

const struct vm_record *vm_host_expected(const struct vm_host *host, uint32_t index)
{
    return index < host->expected_count ? &host->expected[index]->record : NULL;
}

struct vm_expected *vm_expected_find(const struct vm_host *host, const struct ppn_request_id *id)
{
    for (uint32_t i = 0; i < host->expected_count; i++)
        if (ppn_request_id_equal(&host->expected[i]->record.id, id))
            return host->expected[i];
    return NULL;
}

bool vm_slot_taken(const struct vm_host *host, uint32_t slot)
{
    for (uint32_t i = 0; i < host->instance_count; i++)
        if (host->instances[i]->vm.record.slot == slot)
            return true;
    for (uint32_t i = 0; i < host->preparation_count; i++)
        if (host->preparations[i]->record.slot == slot)
            return true;
    for (uint32_t i = 0; i < host->damaged_count; i++)
        if (host->damaged[i].slot == slot)
            return true;
    for (uint32_t i = 0; i < host->expected_count; i++)
        if (host->expected[i]->record.slot == slot)
            return true;
    return false;
}

enum ppn_error vm_host_choose_slot(const struct vm_host *host, uint32_t *slot,
                                   struct ppn_failure *failure)
{
    uint32_t count =
        host->instance_count + host->preparation_count + host->damaged_count + host->expected_count;
    *slot = 0;
    while (*slot < PPN_VMS_MAX && vm_slot_taken(host, *slot))
        ++*slot;
    if (*slot == PPN_VMS_MAX || count >= PPN_VMS_MAX)
        return ppn_fail(failure, PPN_ERROR_FULL, "this node already has %d VMs", PPN_VMS_MAX);
    return PPN_OK;
}

bool vm_host_open_nics(struct vm_host *host, struct vm_launch *what, bool away,
                       char text[static PPN_REASON_MAX + 1])
{
    struct vm_nic *nic = host->nic;
    const struct vm_record *record = what->record;
    struct ppn_failure failure = {0};
    const char *lacks = "without a network";
    if (!nic || !vm_address_set(&record->status.address))
        return true;
    vm_nic_away(nic, record->slot, away);
    vm_nic_guest(nic, record->slot, &record->status.address, &record->config.demand.firewall);
    vm_nic_lan_tags(nic, record->slot, ppn_demand_passes_tags(&record->config.demand));
    if (away && host->hooks.expected)
        host->hooks.expected(host->context);
    enum ppn_error error = vm_nic_attach(nic, record->slot, &what->tap_fd, &failure);
    if (error == PPN_ERROR_BUSY && !failure.text[0])
        return false;
    /* A LAN interface would bypass the restriction. Only a forged record has both. */
    if (!error && vm_address_on_lan(&record->status.address) &&
        !record->config.demand.firewall.no_internet) {
        error = vm_nic_attach_lan(nic, record->slot, &what->lan_fd, &failure);
        lacks = "when it started";
    }
    if (error) {
        ppn_log(PPN_LOG_WARN, "vm-no-network", "vm=%s %s", record->config.name, failure.text);
        (void)snprintf(text, PPN_REASON_MAX + 1, "%s: %.*s", lacks, PPN_REASON_MAX - 20,
                       failure.text);
    }
    return true;
}

uid_t vm_host_uid(const struct vm_host *host, uint32_t slot)
{
    return host->uid_base ? host->uid_base + slot : 0;
}

/* VMs in the trash keep their addresses, and so do those that moved to another machine. */
enum ppn_error vm_host_choose_address(const struct vm_host *host, bool grouped,
                                      struct vm_address *address, struct ppn_failure *failure)
{
    static struct vm_address taken[2 * PPN_VMS_MAX + VM_NUMBER_LAST];
    uint32_t count = 0;
    for (uint32_t i = 0; i < host->instance_count; i++)
        taken[count++] = host->instances[i]->vm.record.status.address;
    for (uint32_t i = 0; i < host->preparation_count; i++)
        taken[count++] = host->preparations[i]->record.status.address;
    for (uint32_t i = 0; i < host->expected_count; i++)
        taken[count++] = host->expected[i]->record.status.address;
    for (uint32_t i = 0; i < host->damaged_count; i++)
        taken[count++] = host->damaged[i].address;
    for (int number = VM_NUMBER_FIRST; number <= VM_NUMBER_LAST; number++)
        if (host->lent[number]) {
            memcpy(taken[count].ipv6, host->block.ipv6, sizeof(taken[count].ipv6));
            taken[count++].ipv6[15] = (uint8_t)number;
        }
    if (!host->member)
        return ppn_fail_with(
            failure, PPN_ERROR_CONFLICT, PPN_NEXT(STATUS),
            "this machine is not a member of a pool, so its VMs get no addresses; see {next}");
    if (!vm_address_choose(&host->block, host->ipv4_range, grouped, taken, count, address))
        return ppn_fail_with(failure, PPN_ERROR_FULL, PPN_NEXT(LIST_TRASH),
                             "this node has no address left for a VM; use another node. A VM "
                             "keeps its address until it leaves the trash: see {next}");
    return PPN_OK;
}

enum ppn_error vm_host_choose_router(struct vm_host *host, struct ppn_firewall *firewall,
                                     struct ppn_failure *failure)
{
    if (!ppn_firewall_needs_router(firewall))
        return PPN_OK;

    const char *router = host->nic != NULL ? vm_nic_router(host->nic) : "";
    if (router[0] == '\0')
        return ppn_fail(failure, PPN_ERROR_CONFLICT,
                        "outbound rules need a LAN, and the VM's machine has not found an IPv4 "
                        "router; connect it, and try again");

    (void)ppn_text_copy(firewall->router, sizeof(firewall->router), router);
    return PPN_OK;
}
