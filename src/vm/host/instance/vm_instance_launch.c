// SPDX-License-Identifier: ISC
#include "vm/host/instance/vm_instance_launch.h"

#include "lib/base/step.h"
#include "lib/os/os_file.h"
#include "vm/guest/vm_legacy.h"
#include "vm/host/damage/vm_check.h"
#include "vm/host/damage/vm_guard.h"
#include "vm/host/instance/vm_qemu_version.h"
#include "vm/host/running/vm_cds.h"
#include "vm/host/space/vm_thin.h"
#include "vm/host/state/vm_keys.h"
#include "vm/host/state/vm_resources.h"
#include "vm/qemu/vm_log.h"

struct vm_log_folder vm_instance_log(const struct vm_instance *instance)
{
    return vm_host_log_folder(instance->host, &instance->vm.record, instance->directory);
}

bool vm_instance_has_key(const struct vm_instance *instance, struct ppn_failure *why)
{
    const struct ppn_vm_config *config = &instance->vm.record.config;
    return !config->demand.encrypted ||
           vm_keys_need(instance->host, &config->lock, NULL, why) == PPN_OK;
}

/* The message names the file, because an image with the same name may be another version. */
static bool find_image(const struct vm_instance *instance, struct vm_image *image,
                       struct ppn_failure *failure)
{
    const uint8_t *hash = instance->vm.record.config.demand.image_hash.bytes;
    if (vm_host_image(instance->host, &instance->vm.record, image))
        return true;
    (void)ppn_fail(failure, PPN_ERROR_NOT_FOUND,
                   "its base image is missing here: copy images/%02x%02x%02x%02x* from the machine "
                   "or the backup where the VM was, and restart ppn-node",
                   hash[0], hash[1], hash[2], hash[3]);
    return false;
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

bool vm_instance_may_run(const struct vm_instance *instance, struct ppn_failure *why)
{
    const struct vm_host *host = instance->host;
    return !host->hooks.may_run || host->hooks.may_run(host->context, &instance->vm.record, why);
}

struct vm_event vm_instance_launch(struct vm_instance *instance, os_child_exit_fn *on_exit,
                                   struct ppn_failure *text)
{
    struct vm_host *host = instance->host;
    struct vm_event failed = {
        .kind = VM_EVENT_LAUNCH_FAILED, .text = text->text, .advice = &text->advice};
    struct vm_image image;
    if (!vm_instance_may_run(instance, text))
        return failed;
    if (instance->fenced) {
        *text = VM_FENCED;
        return failed;
    }
    /* A launch that is no longer wanted has skipped its check, so it must not open the disk. */
    if (!instance->vm.record.want_running || instance->vm.host_off ||
        vm_check_mark(host, &instance->vm.record.id, text))
        return failed;
    if (vm_guard_refuses_launch(instance, text))
        return failed;
    failed.locked = !vm_instance_has_key(instance, text);
    if (failed.locked || vm_guard_refuses_image(instance, text) ||
        !find_image(instance, &image, text) || prepare_legacy(instance, text) != PPN_OK)
        return failed;
    if (vm_qemu_version_awaited(host, &instance->vm.record))
        return (struct vm_event){.kind = VM_EVENT_TIME};
    char lacks[PPN_REASON_MAX + 1] = "";
    struct vm_launch what = {
        .loop = host->loop,
        .directory = instance->directory,
        .record = &instance->vm.record,
        .image = &image,
        .program = host->program,
        .cpu = host->cpu,
        .best_cpu = host->best_cpu,
        .cpu_machine = host->cpu_machine,
        .tap_fd = -1,
        .lan_fd = -1,
        .uid = vm_host_uid(host, instance->vm.record.slot),
        .on_exit = on_exit,
        .context = instance,
    };
    if (!vm_host_open_nics(host, &what, false, lacks))
        return (struct vm_event){.kind = VM_EVENT_TIME};
    what.file_bytes_max = vm_thin_launch_limit(instance);
    vm_cds_open(host, &what);
    struct ppn_advice advice = vm_cds_note(&what, lacks);
    instance->log_boot = vm_log_end(vm_instance_log(instance).path, instance->log_base);
    enum ppn_error error = vm_host_launch(host, &what, &instance->process, text);
    vm_cds_close(&what);
    os_close(&what.tap_fd);
    os_close(&what.lan_fd);
    if (error)
        return failed;
    (void)ppn_text_copy(text->text, sizeof(text->text), lacks);
    text->advice = advice;
    return (struct vm_event){
        .kind = VM_EVENT_LAUNCHED, .text = lacks[0] ? text->text : NULL, .advice = &text->advice};
}
