// SPDX-License-Identifier: ISC
#include "cli/image/import_plan.h"

#include <curl/curl.h>
#include <inttypes.h>

#include "lib/base/assert.h"
#include "lib/model/vm_fields.h"
#include "vm/core/vm.h"
#include "vm/json/vm_import_defaults.h"

/* ---- the system disk ---- */

/* The name may come from the OVF, where it can be percent-encoded. */
static bool has_name(const char *file, const char *name, bool with_folder)
{
    char *decoded = curl_easy_unescape(NULL, name, 0, NULL);
    const char *const names[] = {name, decoded != NULL ? decoded : name};
    bool same = false;

    for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++)
        same |= with_folder ? strcmp(file, names[i]) == 0
                            : strcmp(basename(file), basename(names[i])) == 0;
    curl_free(decoded);
    return same;
}

static size_t count_named(struct import_plan *plan, bool with_folder)
{
    size_t count = 0;

    for (size_t i = 0; i < plan->source->disk_count; i++) {
        if (has_name(plan->source->disks[i].file, plan->options->system_disk, with_folder)) {
            plan->system_disk = i;
            count++;
        }
    }
    return count;
}

static enum ppn_error find_named_disk(struct import_plan *plan, struct ppn_failure *failure)
{
    char names[PPN_FAILURE_TEXT_MAX] = "";

    plan->disk_reason = IMPORT_DISK_CHOSEN;
    if (count_named(plan, true) == 1 || count_named(plan, false) == 1)
        return PPN_OK;

    for (size_t i = 0; i < plan->source->disk_count; i++) {
        size_t size = strlen(names);
        (void)snprintf(names + size, sizeof(names) - size, "%s%s", i > 0 ? ", " : "",
                       plan->source->disks[i].file);
    }
    return ppn_fail(failure, PPN_ERROR_INVALID,
                    "--system-disk %.80s does not name one of its disks: %s",
                    plan->options->system_disk, names);
}

/* --no-boot-check means that a disk's content can be misleading, so the content is then ignored. */
static enum import_boot boot_of(const struct import_plan *plan, size_t disk)
{
    return plan->options->no_boot_check ? IMPORT_BOOT_UNKNOWN : plan->source->disks[disk].boot;
}

static bool is_marked(const struct import_plan *plan, size_t disk)
{
    return disk < plan->source->vm->boot_disk_count;
}

/* Like the firmware, this skips a disk that cannot boot, even if it is marked. Among the unmarked
 * disks, it prefers a disk that boots with the VM's firmware, because a data disk can have leftover
 * boot code or a FAT partition. */
static unsigned score(const struct import_plan *plan, size_t disk)
{
    enum import_switch wanted = plan->options->uefi;
    bool uefi = wanted == IMPORT_UNSET ? plan->source->vm->uefi : wanted == IMPORT_ON;
    enum import_boot boot = boot_of(plan, disk);

    if (boot == IMPORT_BOOT_NONE)
        return 0;
    if (is_marked(plan, disk))
        return 3;
    return boot == (uefi ? IMPORT_BOOT_UEFI : IMPORT_BOOT_BIOS) ? 2 : 1;
}

static enum ppn_error choose_system_disk(struct import_plan *plan, struct ppn_failure *failure)
{
    size_t best = 0, candidates = 1;
    if (plan->options->system_disk != NULL)
        return find_named_disk(plan, failure);

    for (size_t i = 1; i < plan->source->disk_count && !plan->source->disks[i].added; i++) {
        best = score(plan, i) > score(plan, best) ? i : best;
        candidates++;
    }

    plan->system_disk = best;
    if (candidates == 1 || plan->source->is_export)
        plan->disk_reason = IMPORT_DISK_GIVEN;
    else if (is_marked(plan, best))
        plan->disk_reason = IMPORT_DISK_MARKED;
    else if (boot_of(plan, best) >= IMPORT_BOOT_BIOS)
        plan->disk_reason = IMPORT_DISK_BOOTABLE;
    else
        plan->disk_reason = IMPORT_DISK_FIRST;
    return PPN_OK;
}

/* ---- the other hardware ---- */

/* The guest depends on these settings to boot, so they apply without --from-ovf. */
static void choose_platform(struct import_plan *plan)
{
    const struct import_source *source = plan->source;
    const struct import_options *options = plan->options;
    const struct import_source_disk *system = &source->disks[plan->system_disk];

    plan->original_uefi = source->vm->uefi || system->boot == IMPORT_BOOT_UEFI;
    plan->uefi = options->uefi == IMPORT_UNSET ? plan->original_uefi : options->uefi == IMPORT_ON;
    plan->windows = options->windows || source->vm->windows || system->windows;
    plan->tpm = options->tpm == IMPORT_UNSET
                    ? source->vm->tpm || (plan->windows && !source->is_export)
                    : options->tpm == IMPORT_ON;
}

static bool cpus_are_valid(uint64_t cpus)
{
    return cpus >= 1 && cpus <= VM_VCPUS_MAX;
}

static uint64_t memory_max(void)
{
    return ppn_field_by_key(&ppn_vm_config_fields, "memory_bytes")->max;
}

static bool memory_is_valid(uint64_t bytes)
{
    return bytes >= VM_MEMORY_MIN && bytes <= memory_max();
}

static uint64_t first_set(uint64_t option, uint64_t original, uint64_t fallback)
{
    return option != 0 ? option : original != 0 ? original : fallback;
}

/* The node checks the values of the options. */
static enum ppn_error choose_size(struct import_plan *plan, struct ppn_failure *failure)
{
    const struct import_options *options = plan->options;
    const struct ovf_vm *vm = plan->source->vm;
    bool applies = options->from_ovf || plan->source->is_export;

    plan->cpus =
        first_set(options->cpus, applies ? vm->cpus : 0, vm_import_default_cpus(plan->windows));
    plan->memory_bytes = first_set(options->memory_bytes, applies ? vm->memory_bytes : 0,
                                   vm_import_default_memory(plan->windows));

    if (options->cpus == 0 && !cpus_are_valid(plan->cpus))
        return ppn_fail(failure, PPN_ERROR_INVALID,
                        "it asks for %" PRIu64 " CPUs, but a VM can have at most %d; set the "
                        "number of CPUs yourself (--cpus)",
                        plan->cpus, VM_VCPUS_MAX);
    if (options->memory_bytes == 0 && !memory_is_valid(plan->memory_bytes))
        return ppn_fail(failure, PPN_ERROR_INVALID,
                        "it asks for %" PRIu64 " MiB of memory, but a VM has from %" PRIu64
                        " MiB to %" PRIu64 " TiB; set the memory yourself (--memory)",
                        plan->memory_bytes >> 20, VM_MEMORY_MIN >> 20, memory_max() >> 40);
    return PPN_OK;
}

static enum import_lan_reason lan_reason(const struct ovf_vm_adapter *adapter,
                                         const struct import_options *options)
{
    if (options->lan == IMPORT_OFF)
        return IMPORT_LAN_DECLINED;
    if (options->lan == IMPORT_ON || options->mac != NULL)
        return IMPORT_LAN_REQUESTED;

    if (adapter == NULL)
        return IMPORT_LAN_NO_ADAPTER;
    if (!ovf_adapter_is_external(adapter))
        return IMPORT_LAN_ISOLATED;
    if (adapter->mac[0] == '\0')
        return IMPORT_LAN_NEEDS_CONFIRMATION;
    return options->from_ovf ? IMPORT_LAN_KEPT : IMPORT_LAN_NEEDS_FROM_OVF;
}

static void choose_lan(struct import_plan *plan)
{
    const struct import_options *options = plan->options;

    plan->adapter = ovf_vm_main_adapter(plan->source->vm);
    plan->lan_reason = lan_reason(plan->adapter, options);
    plan->lan = plan->lan_reason == IMPORT_LAN_REQUESTED || plan->lan_reason == IMPORT_LAN_KEPT;

    plan->mac = "";
    if (plan->lan && options->mac != NULL)
        plan->mac = options->mac;
    else if (plan->lan && options->from_ovf && plan->adapter != NULL)
        plan->mac = plan->adapter->mac;
}

static enum ppn_error check_disk_count(const struct import_plan *plan, struct ppn_failure *failure)
{
    size_t count = plan->source->disk_count + json_array_size(plan->options->empty_disks) +
                   (plan->keeps_blank_disks ? plan->source->vm->blank_count : 0);

    if (count <= PPN_DISKS_MAX)
        return PPN_OK;
    return ppn_fail(failure, PPN_ERROR_INVALID,
                    "the VM would have %zu disks, and can have at most %d", count, PPN_DISKS_MAX);
}

enum ppn_error import_plan_make(const struct import_source *source,
                                const struct import_options *options, struct import_plan *plan,
                                struct ppn_failure *failure)
{
    const struct ovf_vm *vm = source->vm;
    PPN_ASSERT(source->disk_count >= 1 && source->disk_count <= PPN_DISKS_MAX);

    /* A disk without a file has no data to lose, and its reservation could keep the VM from fitting. */
    *plan = (struct import_plan){.source = source,
                                 .options = options,
                                 .keeps_blank_disks = options->from_ovf && !options->one_disk};

    if (options->from_ovf && !vm->found)
        return ppn_fail(failure, PPN_ERROR_INVALID,
                        "--from-ovf needs an OVA or an OVF file, not a disk or a folder");
    if (options->from_ovf && vm->unclear[0] != '\0')
        return ppn_fail(
            failure, PPN_ERROR_INVALID,
            "in its OVF, %s; use --cpus, --memory, --mac and --data-disk instead of --from-ovf",
            vm->unclear);
    if (check_disk_count(plan, failure) != PPN_OK || choose_system_disk(plan, failure) != PPN_OK)
        return failure->code;

    choose_platform(plan);
    choose_lan(plan);
    return choose_size(plan, failure);
}

json_t *import_plan_ovf_fields(const struct ovf_vm *vm)
{
    const struct ovf_vm_adapter *adapter = ovf_vm_main_adapter(vm);
    json_auto_t *fields = json_object();

    if (cpus_are_valid(vm->cpus))
        (void)json_object_set_new(fields, "vcpus", json_integer((json_int_t)vm->cpus));
    if (memory_is_valid(vm->memory_bytes))
        (void)json_object_set_new(fields, "memory_bytes",
                                  json_integer((json_int_t)vm->memory_bytes));
    if (lan_reason(adapter, &(struct import_options){.from_ovf = true}) == IMPORT_LAN_KEPT)
        (void)json_object_set_new(fields, "mac", json_string(adapter->mac));

    return json_object_size(fields) > 0 ? json_incref(fields) : NULL;
}
