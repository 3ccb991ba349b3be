// SPDX-License-Identifier: ISC
#include "node/vms/hardware_ids.h"

#include <sodium.h>
#include <string.h>

#include "lib/base/log.h"
#include "node/pool/flows.h"
#include "node/vms/directory.h"
#include "node/vms/macs.h"
#include "vm/host/control/vm_hardware_id.h"

struct search {
    const struct ppn_request_id *hardware, *except;
    bool found;
};

static bool compare(void *context, const struct node_vm *vm)
{
    struct search *search = context;
    const struct ppn_vm_info *info = &vm->info;
    struct ppn_request_id hardware = ppn_vm_hardware_id(&info->id, &info->config.demand);

    if (ppn_request_id_equal(&hardware, search->hardware) && info->status.state != PPN_VM_TRASHED &&
        !ppn_request_id_equal(&info->id, search->except))
        search->found = true;
    return !search->found;
}

bool node_hardware_id_taken(const struct node_flows *flows, const struct ppn_request_id *hardware,
                            const struct ppn_request_id *vm)
{
    struct search search = {.hardware = hardware, .except = vm};
    node_vm_each(flows->directory, compare, &search);
    return search.found;
}

static struct ppn_request_id next_spare(const struct ppn_request_id *id)
{
    uint8_t hash[crypto_hash_sha256_BYTES];
    int64_t unix_ms = 0;

    (void)crypto_hash_sha256(hash, id->bytes, sizeof(id->bytes));
    (void)ppn_request_id_time(id, &unix_ms);
    return ppn_request_id_make(unix_ms, hash);
}

/* Whether the VM can have this hardware id, and the MAC address that would follow from it. */
static bool is_free(const struct node_flows *flows, const struct ppn_request_id *vm,
                    const struct ppn_demand *demand, const struct ppn_request_id *hardware)
{
    struct ppn_demand tried = *demand;
    tried.hardware_id = *hardware;

    return !node_hardware_id_taken(flows, hardware, vm) &&
           node_mac_check(flows->pool, flows->directory, vm, &tried, NULL) == PPN_OK;
}

void node_hardware_id_untrash(const struct node_flows *flows, const struct ppn_vm_info *info)
{
    const struct ppn_request_id *id = &info->id;
    struct ppn_demand demand = info->config.demand;
    struct ppn_request_id hardware = ppn_vm_hardware_id(id, &demand);
    struct ppn_request_id spare = next_spare(id);

    bool mac_taken = node_mac_check(flows->pool, flows->directory, id, &demand, NULL) != PPN_OK;
    if (mac_taken)
        memset(demand.mac, 0, sizeof(demand.mac));

    if (ppn_request_id_equal(&hardware, &spare) && is_free(flows, id, &demand, id)) {
        demand.hardware_id = (struct ppn_request_id){0};
    } else if (!is_free(flows, id, &demand, &hardware)) {
        while (!is_free(flows, id, &demand, &spare))
            spare = next_spare(&spare);
        demand.hardware_id = spare;
    } else if (!mac_taken) {
        return;
    }

    vm_host_set_hardware_id(flows->host, id, &demand);
    ppn_log(PPN_LOG_INFO, "vm-new-hardware-id", "name=%s", info->config.name);
}
