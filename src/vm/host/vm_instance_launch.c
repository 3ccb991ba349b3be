// SPDX-License-Identifier: ISC
/* Gathers what the QEMU of a VM needs, starts it, and tells the core the outcome. */

#include <stdio.h>
#include <unistd.h>

#include "vm/guest/vm_legacy.h"
#include "vm/host/vm_instance.h"
#include "vm/qemu/vm_log.h"
#include "vm/secret/vm_keys.h"

struct vm_log_folder vm_instance_log(const struct vm_instance *instance)
{
    return vm_host_log_folder(instance->host, &instance->vm.record, instance->directory);
}

bool vm_instance_has_key(const struct vm_instance *instance, char why[static PPN_REASON_MAX + 1])
{
    const struct ppn_vm_config *config = &instance->vm.record.config;
    struct ppn_failure failure = {0};
    if (!config->demand.encrypted ||
        vm_keys_need(instance->host, &config->lock, NULL, &failure) == PPN_OK)
        return true;
    (void)snprintf(why, PPN_REASON_MAX + 1, "%.*s", PPN_REASON_MAX, failure.text);
    return false;
}

/* The message names the file, because an image with the same name may be another version. */
static void without_image(struct vm_instance *instance)
{
    const uint8_t *hash = instance->vm.record.config.demand.image_hash.bytes;
    char text[PPN_REASON_MAX + 1];
    (void)snprintf(text, sizeof(text),
                   "its base image is missing here: copy images/%02x%02x%02x%02x* from the machine "
                   "or the backup where the VM was, and restart ppn-node",
                   hash[0], hash[1], hash[2], hash[3]);
    vm_instance_event(instance, VM_EVENT_LAUNCH_FAILED, text);
}

/* A VM of 0.1.0 gets an address, which is stored with the next change of its record. */
static enum ppn_error prepare_legacy(struct vm_instance *instance, struct ppn_failure *failure)
{
    struct vm_record *record = &instance->vm.record;
    enum ppn_error error = PPN_OK;
    if (instance->host->nic && vm_legacy_lacks_address(record))
        error = vm_host_choose_address(instance->host, false, &record->status.address, failure);
    return error ? error : vm_legacy_renew_seed(instance->directory, record, failure);
}

bool vm_instance_may_run(const struct vm_instance *instance, char why[static PPN_REASON_MAX + 1])
{
    const struct vm_host *host = instance->host;
    return !host->hooks.may_run || host->hooks.may_run(host->context, &instance->vm.record, why);
}

/* If not, the core is told. */
static bool may_launch(struct vm_instance *instance)
{
    char why[PPN_REASON_MAX + 1] = "";
    struct vm_event event = {.kind = VM_EVENT_LAUNCH_FAILED, .text = why};
    if (vm_instance_may_run(instance, why)) {
        if (instance->fenced)
            event.text = VM_FENCED_TEXT;
        else if (vm_instance_has_key(instance, why))
            return true;
        else
            event.locked = true;
    }
    (void)!vm_instance_step(instance, &event);
    return false;
}

void vm_instance_launch(struct vm_instance *instance, os_child_exit_fn *on_exit)
{
    struct vm_host *host = instance->host;
    struct ppn_failure failure = {0};
    struct vm_image image;
    if (!may_launch(instance))
        return;
    if (!vm_host_image(host, &instance->vm.record, &image)) {
        without_image(instance);
        return;
    }
    if (prepare_legacy(instance, &failure)) {
        vm_instance_event(instance, VM_EVENT_LAUNCH_FAILED, failure.text);
        return;
    }
    char lacks[PPN_REASON_MAX + 1] = "";
    struct vm_launch what = {
        .loop = host->loop,
        .directory = instance->directory,
        .record = &instance->vm.record,
        .image = &image,
        .program = host->program,
        .cpu = host->cpu,
        .tap_fd = -1,
        .lan_fd = -1,
        .uid = vm_host_uid(host, instance->vm.record.slot),
        .on_exit = on_exit,
        .context = instance,
    };
    if (!vm_host_open_cards(host, &what, false, lacks)) {
        instance->wants_tap = true;
        instance->pending |= 1u << VM_UPDATE_LAUNCH;
        return;
    }
    vm_cds_open(host, &what);
    vm_cds_note(&what, lacks);
    instance->log_boot = vm_log_end(vm_instance_log(instance).path, instance->log_base);
    enum ppn_error error = vm_host_launch(host, &what, &instance->process, &failure);
    vm_cds_close(&what);
    if (what.tap_fd >= 0)
        close(what.tap_fd);
    if (what.lan_fd >= 0)
        close(what.lan_fd);
    if (error)
        vm_instance_event(instance, VM_EVENT_LAUNCH_FAILED, failure.text);
    else
        vm_instance_event(instance, VM_EVENT_LAUNCHED, lacks[0] ? lacks : NULL);
}
