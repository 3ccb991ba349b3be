// SPDX-License-Identifier: ISC
#include <stdlib.h>
#include <string.h>

#include "lib/model/vm_fields.h"
#include "fuzz.h"
#include "vm/core/vm.h"
#include "vm/host/state/vm_file.h"
#include "vm/qemu/vm_qmp.h"

/* A report that members would refuse would hide the VM's other fields too. */
static void read_report(const char *text)
{
    static struct ppn_vm_status status;
    struct vm_app_report app;
    struct vm_report report = {0};
    if (!vm_report_read(&(struct vm_report_reader){0}, text, &app))
        return;
    vm_report_hear(&report, &app, false);
    status.report = report.heard;
    PPN_ASSERT(ppn_fields_check(&ppn_vm_status_fields, &status) == NULL);
    PPN_ASSERT(app.usage.used_bytes <= app.usage.total_bytes);
}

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
    read_report(text);
    free(text);
    return 0;
}
