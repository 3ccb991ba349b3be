// SPDX-License-Identifier: ISC
#include "vm/host/instance/vm_seed_job.h"

#include <sodium.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/log.h"
#include "lib/model/mac.h"
#include "lib/os/os_file.h"
#include "vm/guest/vm_fat.h"
#include "vm/guest/vm_legacy.h"
#include "vm/host/state/vm_keys.h"
#include "vm/host/state/vm_state.h"
#include "vm/qemu/vm_uefi.h"

void vm_seed_job_begin(struct vm_seed_job *job, struct vm_instance *instance)
{
    const struct vm_record *record = &instance->vm.record;
    struct ppn_failure unused;
    job->uefi = record->config.demand.firmware == PPN_FIRMWARE_UEFI;
    if ((instance->lan_approvals == 0 && instance->vm.process != VM_PROCESS_LAUNCHING) ||
        record->encrypting || (!job->uefi && !vm_address_set(&record->status.address)))
        return;

    /* A VM of 0.1.0 gets a new seed at every start anyway. */
    job->encrypted = record->config.demand.encrypted;
    job->due = job->encrypted ? vm_keys_need(instance->host, &record->config.lock, &job->key,
                                             &unused) == PPN_OK
                              : !vm_is_legacy(record->login_secret);
    if (!job->due)
        return;

    /* The seed of an unsealed VM follows its record, because the VM may be sealed later. */
    bool sealed = ppn_config_sealed(&record->config);
    job->lan = (struct vm_seed_lan){
        .address = record->status.address,
        .sealed = sealed,
        .has_approved = (instance->lan_approvals & VM_APPROVES_MAC) != 0,
        .sets_vlan = !sealed || (instance->lan_approvals & VM_APPROVES_VLAN) != 0,
        .vlan = record->config.demand.vlan,
        .sets_tags = !sealed || (instance->lan_approvals & VM_APPROVES_TAGS) != 0,
        .drops_tags = record->config.demand.vlan_tags == PPN_VLAN_TAGS_DROP};
    ppn_vm_lan_mac(&record->id, &record->config.demand, job->lan.approved);
    job->approvals = instance->lan_approvals;
    instance->lan_approvals = 0;
}

struct buffers {
    uint8_t old[VM_SEED_CLEAR_BYTES], updated[VM_FAT_BYTES];
    uint8_t encrypted[VM_FAT_BYTES + VM_SEED_OVERHEAD];
};

static enum ppn_error renew(const struct vm_seed_job *job, struct ppn_slice old, uint8_t *image)
{
    enum ppn_error error = old.size == VM_FAT_BYTES ? PPN_OK : PPN_ERROR_INVALID;

    if (!error && vm_address_set(&job->lan.address))
        error = vm_seed_update_lan(old, &job->lan, image);
    else if (!error)
        memcpy(image, old.data, VM_FAT_BYTES);

    return !error && job->uefi ? vm_fat_set_loader(image, vm_uefi_fallback_loader()) : error;
}

static enum ppn_error update(struct vm_seed_job *job, const char *path, struct ppn_slice file,
                             struct buffers *buffers)
{
    enum { MODE = 0600 };
    if (job->encrypted) {
        if (vm_seed_decrypt(&job->key, file, buffers->old, &file.size, &job->failure) != PPN_OK)
            return job->failure.code;
        file.data = buffers->old;
    }

    enum ppn_error error = renew(job, file, buffers->updated);
    if (error != PPN_OK)
        return ppn_fail(&job->failure, error, "%s: %s", path, ppn_error_text(error));
    job->drops_tags = vm_seed_drops_tags(ppn_slice(buffers->updated, VM_FAT_BYTES));
    if (memcmp(file.data, buffers->updated, VM_FAT_BYTES) == 0)
        return PPN_OK;

    file = ppn_slice(buffers->updated, sizeof(buffers->updated));
    if (job->encrypted) {
        vm_seed_encrypt(&job->key, file, buffers->encrypted);
        file = ppn_slice(buffers->encrypted, sizeof(buffers->encrypted));
    }
    return os_file_replace(path, file, MODE, &job->failure);
}

void vm_seed_job_run(struct vm_seed_job *job, const char *directory)
{
    char path[OS_PATH_MAX];
    uint8_t *file = NULL;
    size_t size = 0;
    if (!job->due || os_path_join(path, sizeof(path), directory, VM_SEED_FILE) != PPN_OK ||
        os_file_read(path, VM_SEED_BYTES_MAX, &file, &size, &job->failure) != PPN_OK)
        return;

    struct buffers *buffers = malloc(sizeof(*buffers));
    if (buffers != NULL) {
        job->due = update(job, path, ppn_slice(file, size), buffers) != PPN_OK;
        sodium_memzero(buffers, sizeof(*buffers));
    }
    free(buffers);
    free(file);
}

static void correct_tags(const struct vm_seed_job *job, struct vm_instance *instance)
{
    struct ppn_vm_config *config = &instance->vm.record.config;
    if (!job->lan.sealed || !job->drops_tags || !ppn_demand_passes_tags(&config->demand) ||
        instance->vm.process != VM_PROCESS_LAUNCHING ||
        (instance->lan_approvals & VM_APPROVES_TAGS) != 0)
        return;

    ppn_log(PPN_LOG_WARN, "vm-seed", "vm=%s text=\"its VLAN tags are dropped, as its seed says\"",
            config->name);
    config->demand.vlan_tags = PPN_VLAN_TAGS_DROP;
    instance->pending |= 1U << VM_UPDATE_PERSIST | 1U << VM_UPDATE_PUBLISH;
}

void vm_seed_job_end(struct vm_seed_job *job, struct vm_instance *instance)
{
    sodium_memzero(&job->key, sizeof(job->key));
    if (instance != NULL)
        correct_tags(job, instance);
    if (!job->due || instance == NULL)
        return;

    instance->lan_approvals |= job->approvals;
    ppn_log(PPN_LOG_WARN, "vm-seed", "vm=%s %s", instance->vm.record.config.name,
            job->failure.text);
}
