// SPDX-License-Identifier: ISC
#include <string.h>

#include "fuzz.h"
#include "lib/model/vm_firmware_state.h"
#include "vm/core/vm_machine.h"
#include "vm/disk/vm_layer.h"
#include "vm/disk/vm_pack.h"

static void machine(struct ppn_slice input)
{
    static struct vm_machine guest;
    static struct vm_offer offer = {.types = "pc-q35-7.2 ", .cpu.features = "sse2 avx "};
    static uint8_t bytes[VM_MACHINE_BYTES_MAX];
    static char cpu[VM_CPU_TEXT];
    char why[PPN_REASON_MAX + 1];
    if (vm_machine_decode(input, &guest))
        return;
    PPN_ASSERT(ppn_slice_equal(input, ppn_slice(bytes, vm_machine_encode(&guest, bytes))));
    PPN_ASSERT(vm_machine_fits(&guest, &offer, why) == (why[0] == 0));
    vm_machine_cpu(&guest, &offer, "host", cpu);
}

/* What the source of a move sends: the guest's machine, an entry of its pack, a disk's header,
 * a TPM's state. */
int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct ppn_slice input = ppn_slice(data, size);
    struct vm_pack_entry entry;
    uint64_t disk_bytes = 0;
    machine(input);
    if (size >= VM_PACK_ENTRY && !vm_pack_entry_parse(data, &entry))
        PPN_ASSERT(!strchr(entry.name, '/') && !strstr(entry.name, "qcow2"));
    struct ppn_slice content;
    if (vm_pack_find(input, "record.json", &content))
        PPN_ASSERT(content.data > data && content.data + content.size < data + size);
    PPN_ASSERT(vm_firmware_state_size(VM_FIRMWARE_STATE_TPM, input) <= size);
    (void)!vm_layer_check(input, &disk_bytes, NULL);
    return 0;
}
