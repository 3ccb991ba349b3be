// SPDX-License-Identifier: ISC
#include "vm/host/vm_tpm_care.h"

#include <stdlib.h>
#include <string.h>

#include "base/log.h"
#include "os/os_worker.h"
#include "vm/qemu/vm_small_file.h"
#include "vm/qemu/vm_tpm.h"

/* Work for the writer thread. It has its own copies, since the VM may be removed meanwhile. */
struct keeping {
    char directory[VM_PATH_MAX + 1];
    struct ppn_failure failure;
};

static void keep(void *context)
{
    struct keeping *keeping = context;
    (void)!vm_tpm_keep(keeping->directory, &keeping->failure);
}

static void on_kept(void *context, bool cancelled)
{
    struct keeping *keeping = context;
    if (!cancelled && keeping->failure.code)
        ppn_log(PPN_LOG_WARN, "vm-tpm", "directory=%s cause=\"%s\"", keeping->directory,
                keeping->failure.text);
    free(keeping);
}

static void keep_if_changed(struct vm_instance *instance)
{
    uint64_t stamp = vm_small_stamp(instance->directory, VM_SMALL_TPM);
    struct keeping *keeping = stamp != instance->tpm_stamp ? calloc(1, sizeof(*keeping)) : NULL;
    if (!keeping)
        return;
    memcpy(keeping->directory, instance->directory, sizeof(keeping->directory));
    if (os_worker_submit(instance->host->writer, keep, on_kept, keeping))
        free(keeping);
    else
        instance->tpm_stamp = stamp;
}

bool vm_tpm_care(struct vm_instance *instance)
{
    const struct vm *vm = &instance->vm;
    if (!vm->record.config.demand.tpm || vm->record.removing)
        return false;
    keep_if_changed(instance);
    /* A QEMU that shuts down ends its swtpm first. */
    if (vm->record.status.state != PPN_VM_RUNNING || vm->tpm_lost || vm->guest_off ||
        !instance->process || vm_tpm_alive(instance->directory))
        return false;
    ppn_log(PPN_LOG_WARN, "vm-tpm", "vm=%s cause=\"its swtpm has ended\"", vm->record.config.name);
    return true;
}
