// SPDX-License-Identifier: ISC
#include <stdlib.h>
#include <string.h>

#include "fuzz.h"
#include "vm/core/vm.h"
#include "vm/host/vm_file.h"
#include "vm/qemu/vm_qmp.h"

/* What QEMU, the guest's port and a damaged record may say: nothing of it is trusted. */
int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static struct vm_qmp_message message;
    bool errors = false;
    static struct vm_record record;
    vm_qmp_parse(ppn_slice(data, size), &message);
    if (vm_file_parse(ppn_slice(data, size), &record, NULL) == PPN_OK)
        PPN_ASSERT(vm_record_check(&record) == PPN_OK);
    struct vm_boot boot = vm_boot_begin((struct ppn_instant){0});
    vm_boot_diagnose(&boot, boot.began, &(struct vm_boot_sample){.console = ppn_slice(data, size)});
    char *text = malloc(size + 1);
    if (!text)
        return 0;
    memcpy(text, data, size);
    text[size] = 0;
    (void)vm_ready_parse(text, "01890000-0000-7000-8000-000000000001", &errors);
    (void)vm_begun_parse(text, "01890000-0000-7000-8000-000000000001");
    (void)vm_app_parse(text, &errors);
    free(text);
    return 0;
}
