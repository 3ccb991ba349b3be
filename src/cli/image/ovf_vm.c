// SPDX-License-Identifier: ISC
#include "cli/image/ovf_vm.h"

#include <stdio.h>

#include "lib/base/name.h"
#include "lib/base/number.h"
#include "lib/input/file_name.h"
#include "lib/model/mac.h"

enum { MIB = 1 << 20 };

static void add_to_adapters(struct ovf_vm *vm, enum unpack_type type, uint64_t offset,
                            const char *payload)
{
    struct ovf_vm_adapter *last =
        vm->adapter_count > 0 ? &vm->adapters[vm->adapter_count - 1] : NULL;
    uint8_t mac[PPN_MAC_SIZE];

    if (type == UNPACK_OVF_ADAPTER && vm->adapter_count < UNPACK_OVF_ADAPTERS_MAX) {
        last = &vm->adapters[vm->adapter_count++];
        last->connection = (enum unpack_connection)ppn_min(offset, UNPACK_DISCONNECTED);
        (void)snprintf(last->network, sizeof(last->network), "%.*s", OVF_NETWORK_NAME_MAX, payload);
        input_clean(last->network);
    } else if (type == UNPACK_OVF_MAC && last != NULL && ppn_mac_parse(payload, mac)) {
        ppn_mac_text(mac, last->mac);
    } else if (type == UNPACK_OVF_PRIMARY && last != NULL) {
        last->primary = true;
    }
}

void ovf_vm_add_record(struct ovf_vm *vm, enum unpack_type type, uint64_t offset,
                       const char *payload)
{
    vm->uefi |= type == UNPACK_OVF_UEFI;
    vm->windows |= type == UNPACK_OVF_WINDOWS;
    vm->tpm |= type == UNPACK_OVF_TPM;
    vm->boot_disk_count += type == UNPACK_OVF_BOOT_DISK;
    offset = ppn_min(offset, INT64_MAX - MIB);

    if (type == UNPACK_OVF_CPUS) {
        vm->cpus = offset;
    } else if (type == UNPACK_OVF_MEMORY) {
        vm->memory_bytes = (offset + MIB - 1) / MIB * MIB;
    } else if (type == UNPACK_OVF_BLANK_DISK && vm->blank_count < UNPACK_OVF_FILES_MAX) {
        vm->blank_bytes[vm->blank_count++] = offset;
    } else if (type == UNPACK_OVF_UNCLEAR) {
        vm->several_vms = offset > 1;
        (void)ppn_text_copy(vm->unclear, sizeof(vm->unclear), payload);
        input_clean(vm->unclear);
    } else {
        add_to_adapters(vm, type, offset, payload);
    }
}

bool ovf_adapter_is_external(const struct ovf_vm_adapter *adapter)
{
    return adapter->connection == UNPACK_BRIDGED || adapter->connection == UNPACK_NETWORK;
}

/* Each criterion outweighs all that follow it. */
static unsigned score(const struct ovf_vm_adapter *adapter)
{
    const bool criteria[] = {ovf_adapter_is_external(adapter),
                             adapter->connection != UNPACK_DISCONNECTED, adapter->primary,
                             adapter->connection == UNPACK_BRIDGED, adapter->mac[0] != '\0'};
    unsigned sum = 0;

    for (size_t i = 0; i < sizeof(criteria) / sizeof(criteria[0]); i++)
        sum = sum * 2 + criteria[i];
    return sum;
}

const struct ovf_vm_adapter *ovf_vm_main_adapter(const struct ovf_vm *vm)
{
    const struct ovf_vm_adapter *best = NULL;

    for (size_t i = 0; i < vm->adapter_count; i++)
        if (best == NULL || score(&vm->adapters[i]) > score(best))
            best = &vm->adapters[i];
    return best;
}
