// SPDX-License-Identifier: ISC
#include "fuzz.h"
#include "pool/wire/vm.h"

struct list {
    uint64_t digest;
    uint32_t count;
    struct ppn_vm_info vms[PPN_VMS_MAX];
    struct ppn_publications published;
};

/* Some VMs are read from others and never written: such a list has no way back. */
static enum ppn_error decode_list(struct ppn_slice bytes, struct list *list)
{
    enum ppn_error error = wire_vm_list_decode(bytes, &list->digest, list->vms, PPN_VMS_MAX,
                                               &list->count, &list->published);
    for (uint32_t i = 0; error == PPN_OK && i < list->count; i++) {
        const struct ppn_vm_info *vm = &list->vms[i];
        if (vm->status.state == PPN_VM_UNKNOWN ||
            (vm->config.demand.image[0] == '\0' && vm->status.state != PPN_VM_DAMAGED))
            return PPN_ERROR_UNSUPPORTED;
    }
    return error;
}

static enum ppn_error encode_list(const struct list *list, struct ppn_writer *writer)
{
    return wire_vm_list_encode(list->digest, list->vms, list->count, &list->published, writer);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct ppn_slice input = ppn_slice(data, size);
    FUZZ_ROUND_TRIP(struct ppn_vm_spec, wire_spec_decode, wire_spec_encode, WIRE_SPEC_MAX, input);
    FUZZ_ROUND_TRIP(struct list, decode_list, encode_list, WIRE_VM_LIST_MAX, input);
    return 0;
}
