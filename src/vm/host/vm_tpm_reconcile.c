// SPDX-License-Identifier: ISC
#include "vm/host/vm_tpm_reconcile.h"

#include <stdlib.h>
#include <string.h>

#include "base/log.h"
#include "os/os_worker.h"
#include "vm/qemu/vm_firmware_file.h"
#include "vm/qemu/vm_tpm.h"

/* Work for the writer thread. It has its own copies, since the VM may be removed meanwhile. */
struct saving {
    char directory[VM_PATH_MAX + 1];
    struct ppn_failure failure;
};

static void save(void *context)
{
    struct saving *saving = context;
    (void)!vm_tpm_save(saving->directory, &saving->failure);
}

static void on_saved(void *context, bool cancelled)
{
    struct saving *saving = context;
    if (!cancelled && saving->failure.code)
        ppn_log(PPN_LOG_WARN, "vm-tpm", "directory=%s cause=\"%s\"", saving->directory,
                saving->failure.text);
    free(saving);
}

static void save_if_changed(struct vm_instance *instance)
{
    uint64_t stamp = vm_firmware_state_stamp(instance->directory, VM_FIRMWARE_STATE_TPM);
    struct saving *saving = stamp != instance->tpm_stamp ? calloc(1, sizeof(*saving)) : NULL;
    if (!saving)
        return;
    memcpy(saving->directory, instance->directory, sizeof(saving->directory));
    if (os_worker_submit(instance->host->writer, save, on_saved, saving))
        free(saving);
    else
        instance->tpm_stamp = stamp;
}

bool vm_tpm_reconcile(struct vm_instance *instance)
{
    const struct vm *vm = &instance->vm;
    if (!vm->record.config.demand.tpm || vm->record.removing)
        return false;
    save_if_changed(instance);
    /* A QEMU that shuts down ends its swtpm first. */
    if (vm->record.status.state != PPN_VM_RUNNING || vm->tpm_lost || vm->guest_off ||
        !instance->process || vm_tpm_alive(instance->directory))
        return false;
    ppn_log(PPN_LOG_WARN, "vm-tpm", "vm=%s cause=\"its swtpm has ended\"", vm->record.config.name);
    return true;
}
