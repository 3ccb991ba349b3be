// SPDX-License-Identifier: ISC

/* Describes an import plan. An item's "text" does not mention options, because the web UI shows it
 * too. The options belong in its "hint". */

#include <inttypes.h>
#include <stdarg.h>
#include <strings.h>

#include "cli/common/cli_print.h"
#include "cli/image/import_plan.h"
#include "lib/base/number.h"
#include "lib/model/vm_group.h"

enum { TEXT_MAX = UNPACK_NAME_MAX + 256, LABEL_MAX = 32, SIZE_TEXT = CLI_TEXT_MAX + 8 };

#define KEPT     "kept"
#define CHANGED  "changed"
#define ADDED    "added"
#define LEFT_OUT "left_out"

/* ---- items ---- */

/* A file's name can have any bytes, and JSON accepts only UTF-8. */
static json_t *clean_string(const char *text)
{
    char copy[TEXT_MAX];

    (void)snprintf(copy, sizeof(copy), "%s", text);
    cli_clean(copy);
    return json_string(copy);
}

/* Returns the item, which `items` owns. */
__attribute__((format(printf, 5, 6))) static json_t *add(json_t *items, const char *subject,
                                                         const char *label, const char *fate,
                                                         const char *format, ...)
{
    char text[TEXT_MAX];
    va_list arguments;

    va_start(arguments, format);
    (void)vsnprintf(text, sizeof(text), format, arguments);
    va_end(arguments);

    json_t *item = json_pack("{s:s, s:s, s:s, s:o}", "subject", subject, "label", label, "fate",
                             fate, "text", clean_string(text));
    return json_array_append_new(items, item) == 0 ? item : NULL;
}

/* Both functions leave the field out if the value is empty. */
static void set_text(json_t *item, const char *key, const char *text)
{
    if (text != NULL && text[0] != '\0')
        (void)json_object_set_new(item, key, clean_string(text));
}

static void set_number(json_t *item, const char *key, uint64_t number)
{
    if (number != 0)
        (void)json_object_set_new(item, key, json_integer((json_int_t)number));
}

/* "20 GiB" */
static const char *size_text(uint64_t bytes, char text[static SIZE_TEXT])
{
    char brief[CLI_TEXT_MAX];

    cli_size_text(bytes, brief);
    int digits = (int)strlen(brief) - 1;
    (void)snprintf(text, SIZE_TEXT, "%.*s %c%s", digits, brief, brief[digits],
                   brief[digits] == 'B' ? "" : "iB");
    return text;
}

/* ---- disks ---- */

/* Disk 0 is the system disk. `file` is NULL for an empty disk. */
static json_t *add_disk(json_t *items, size_t number, const char *fate, const char *file,
                        uint64_t bytes, const char *remark)
{
    char label[LABEL_MAX] = "System disk", size[SIZE_TEXT];
    if (number > 0)
        (void)snprintf(label, sizeof(label), "Data disk %zu", number);

    json_t *item = add(items, "disk", label, fate, "%s%s%s%s", file != NULL ? file : "Empty",
                       bytes != 0 ? ", " : "", bytes != 0 ? size_text(bytes, size) : "", remark);
    (void)json_object_set_new(item, "number", json_integer((json_int_t)number));
    set_text(item, "file", file);
    set_number(item, "size_bytes", bytes);
    return item;
}

static size_t count_bootable(const struct import_source *source)
{
    size_t count = 0;

    for (size_t i = 0; i < source->disk_count; i++)
        count += !source->disks[i].added && source->disks[i].boot >= IMPORT_BOOT_BIOS;
    return count;
}

static const char *system_disk_warning(const struct import_plan *plan)
{
    const struct import_source *source = plan->source;

    if (plan->disk_reason == IMPORT_DISK_BOOTABLE && source->vm->boot_disk_count > 0)
        return "The disk that is marked as the boot disk cannot boot, so another one is used.";
    if (plan->disk_reason == IMPORT_DISK_BOOTABLE && count_bootable(source) > 1)
        return "Several disks appear to be bootable, and none is marked as the boot disk. Check "
               "that this is the right one.";
    if (plan->disk_reason == IMPORT_DISK_FIRST && source->disks[0].boot == IMPORT_BOOT_UNKNOWN)
        return "No disk is marked as the boot disk. If this one cannot boot, PPN will use the "
               "first one that can.";
    return NULL;
}

static void add_system_disk(json_t *items, const struct import_plan *plan)
{
    static const char *const reasons[][2] = {
        [IMPORT_DISK_GIVEN] = {"given", ""},
        [IMPORT_DISK_CHOSEN] = {"chosen", " (your choice)"},
        [IMPORT_DISK_MARKED] = {"marked", " (marked as the boot disk)"},
        [IMPORT_DISK_BOOTABLE] = {"bootable", " (it can boot)"},
        [IMPORT_DISK_FIRST] = {"first", " (the first disk)"}};
    const struct import_source_disk *disk = &plan->source->disks[plan->system_disk];
    uint64_t bytes = ppn_max(disk->bytes, plan->options->system_bytes);
    char remark[TEXT_MAX], size[SIZE_TEXT];
    bool grows = disk->bytes != 0 && bytes > disk->bytes;

    (void)snprintf(remark, sizeof(remark), "%s%s%s", grows ? " instead of " : "",
                   grows ? size_text(disk->bytes, size) : "", reasons[plan->disk_reason][1]);
    json_t *item = add_disk(items, 0, grows ? CHANGED : KEPT, disk->file, bytes, remark);

    set_text(item, "reason", reasons[plan->disk_reason][0]);
    set_text(item, "warning", system_disk_warning(plan));
    if (plan->disk_reason != IMPORT_DISK_GIVEN && plan->disk_reason != IMPORT_DISK_CHOSEN)
        set_text(item, "hint", "To boot from another disk, add --system-disk NAME.");
}

static void add_disks(json_t *items, const struct import_plan *plan)
{
    const struct import_source *source = plan->source;
    const json_t *empty = plan->options->empty_disks;
    size_t number = 1;

    add_system_disk(items, plan);
    for (size_t i = 0; i < source->disk_count; i++)
        if (i != plan->system_disk)
            (void)add_disk(items, number++, KEPT, source->disks[i].file, source->disks[i].bytes,
                           "");

    for (size_t i = 0; plan->keeps_blank_disks && i < source->vm->blank_count; i++)
        (void)add_disk(items, number++, KEPT, NULL, source->vm->blank_bytes[i], "");
    for (size_t i = 0; i < json_array_size(empty); i++)
        (void)add_disk(items, number++, ADDED, NULL,
                       (uint64_t)json_integer_value(json_array_get(empty, i)), "");
}

static void add_omitted_disks(json_t *items, const struct import_plan *plan)
{
    const struct ovf_vm *vm = plan->source->vm;
    const json_t *files = plan->source->other_files;
    char size[SIZE_TEXT];

    for (size_t i = 0; !plan->keeps_blank_disks && !vm->several_vms && i < vm->blank_count; i++) {
        json_t *item = add(items, "disk", "Empty disk", LEFT_OUT, "%s, without data",
                           size_text(vm->blank_bytes[i], size));
        set_number(item, "size_bytes", vm->blank_bytes[i]);
        set_text(item, "hint", plan->options->one_disk ? NULL : "To keep it, add --from-ovf.");
    }

    for (size_t i = 0; i < json_array_size(files); i++) {
        const char *file = json_string_value(json_array_get(files, i));
        set_text(add(items, "file", "File", LEFT_OUT, "%s", file), "file", file);
    }
}

/* ---- CPUs, memory, firmware and TPM ---- */

/* `original` is NULL if it is unknown. */
static void add_size(json_t *items, const char *subject, const char *label, const char *value,
                     const char *original, bool by_option)
{
    if (original == NULL)
        (void)add(items, subject, label, ADDED, "%s%s", value, by_option ? "" : " (the default)");
    else if (strcmp(value, original) == 0)
        (void)add(items, subject, label, KEPT, "%s", value);
    else
        set_text(add(items, subject, label, CHANGED, "%s instead of %s", value, original), "hint",
                 by_option ? NULL : "To keep the original, add --from-ovf.");
}

static void add_sizes(json_t *items, const struct import_plan *plan)
{
    const struct ovf_vm *vm = plan->source->vm;
    char value[SIZE_TEXT], original[SIZE_TEXT];

    (void)snprintf(value, sizeof(value), "%" PRIu64, plan->cpus);
    (void)snprintf(original, sizeof(original), "%" PRIu64, vm->cpus);
    add_size(items, "cpus", "CPUs", value, vm->cpus != 0 ? original : NULL,
             plan->options->cpus != 0);

    /* Rounded sizes would hide a small difference. */
    if (strcmp(size_text(plan->memory_bytes, value), size_text(vm->memory_bytes, original)) == 0 &&
        plan->memory_bytes != vm->memory_bytes) {
        (void)snprintf(value, sizeof(value), "%" PRIu64 " KiB", plan->memory_bytes >> 10);
        (void)snprintf(original, sizeof(original), "%" PRIu64 " KiB", vm->memory_bytes >> 10);
    }
    add_size(items, "memory", "Memory", value, vm->memory_bytes != 0 ? original : NULL,
             plan->options->memory_bytes != 0);
}

static void add_firmware(json_t *items, const struct import_plan *plan)
{
    const struct import_source *source = plan->source;
    bool unread = source->disks[plan->system_disk].boot == IMPORT_BOOT_UNKNOWN &&
                  plan->options->uefi == IMPORT_UNSET;
    const char *text = plan->uefi ? "UEFI" : "BIOS";

    if (plan->uefi != plan->original_uefi)
        text = plan->uefi ? "UEFI instead of BIOS" : "BIOS instead of UEFI";
    else if (plan->uefi && !source->is_export)
        text = "UEFI, without Secure Boot or the original's boot entries";
    else if (unread && !source->is_export)
        text = "BIOS, unless the disk turns out to need UEFI";

    (void)add(items, "firmware", "Firmware", plan->uefi == plan->original_uefi ? KEPT : CHANGED,
              "%s", text);
    if (plan->windows && !source->is_export)
        (void)add(items, "windows", "Devices", CHANGED, "Virtual hardware that Windows supports");
}

/* PPN reads the TPM state only from its own exports. A Windows disk may depend on a TPM even if
 * nothing says that the original had one. */
static void add_tpm(json_t *items, const struct import_plan *plan)
{
    bool had = plan->source->vm->tpm;
    json_t *item;

    if (plan->source->is_export) {
        (void)add(items, "tpm", "TPM", KEPT, "%s", had ? "Imported with its keys" : "None");
        return;
    }

    if (plan->tpm)
        item = add(items, "tpm", "TPM", had ? CHANGED : ADDED, "A new, empty TPM");
    else
        item = add(items, "tpm", "TPM", had ? LEFT_OUT : KEPT, "None");
    if (had || plan->windows || plan->tpm)
        set_text(item, "warning",
                 "The keys in the original's TPM cannot be imported. If the guest uses BitLocker "
                 "or other disk encryption, have its recovery key ready.");
}

/* ---- the network ---- */

static void add_adapter(json_t *items, const struct import_plan *plan, size_t index)
{
    static const char *const connections[][2] = {
        [UNPACK_BRIDGED] = {"bridged", "Was bridged"},
        [UNPACK_NETWORK] = {"network", "Was on a network"},
        [UNPACK_NAT] = {"nat", "Was behind NAT"},
        [UNPACK_INTERNAL] = {"internal", "Was on an internal network"},
        [UNPACK_DISCONNECTED] = {"disconnected", "Was disconnected"}};
    const struct ovf_vm_adapter *adapter = &plan->source->vm->adapters[index];
    bool on_lan = plan->lan && adapter == plan->adapter;
    bool named = adapter->network[0] != '\0' &&
                 strcasecmp(adapter->network, connections[adapter->connection][0]) != 0;
    bool same = ovf_adapter_is_external(adapter) && adapter->mac[0] != '\0' &&
                strcmp(adapter->mac, plan->mac) == 0;
    const char *result = on_lan ? "becomes the LAN interface" : "gets no LAN interface";
    char label[LABEL_MAX];

    if (plan->lan && !on_lan && ovf_adapter_is_external(adapter))
        result = "a VM can have only one LAN interface";
    (void)snprintf(label, sizeof(label), "Adapter %zu", index + 1);
    json_t *item = add(items, "adapter", label,
                       !on_lan ? LEFT_OUT
                       : same  ? KEPT
                               : CHANGED,
                       "%s%s%s%s; %s", connections[adapter->connection][1], named ? " (" : "",
                       named ? adapter->network : "", named ? ")" : "", result);

    set_number(item, "number", index + 1);
    set_text(item, "connection", connections[adapter->connection][0]);
    set_text(item, "network", adapter->network);
    set_text(item, "mac", adapter->mac);
}

static void advise_with_lan(json_t *item, const struct import_plan *plan)
{
    const struct ovf_vm_adapter *adapter = plan->adapter;

    if (adapter != NULL && !ovf_adapter_is_external(adapter)) {
        set_text(item, "warning",
                 "The original was not on a LAN, but anyone on yours will be able to reach all "
                 "ports of this VM.");
    } else if (plan->mac[0] == '\0' && plan->options->mac == NULL) {
        set_text(item, "hint",
                 adapter != NULL && adapter->mac[0] != '\0'
                     ? "To keep the original's MAC address, add --from-ovf."
                     : "To keep the original's DHCP lease, give its MAC address with --mac.");
    }
}

static void advise_without_lan(json_t *item, const struct import_plan *plan)
{
    if (plan->adapter == NULL || !ovf_adapter_is_external(plan->adapter))
        return;

    if (plan->lan_reason == IMPORT_LAN_NEEDS_FROM_OVF)
        set_text(item, "hint", "To connect it with its original MAC address, add --from-ovf.");
    else if (plan->lan_reason == IMPORT_LAN_NEEDS_CONFIRMATION)
        set_text(item, "hint",
                 "The export has no MAC address. To connect the VM, add --lan, or --mac with the "
                 "original's address.");
    set_text(item, "warning",
             "The original was on a network, but computers on your LAN will not be able to reach "
             "this VM.");
}

static void add_network(json_t *items, const struct import_plan *plan)
{
    static const char *const reasons[] = {[IMPORT_LAN_NO_ADAPTER] = "no_adapter",
                                          [IMPORT_LAN_REQUESTED] = "requested",
                                          [IMPORT_LAN_DECLINED] = "declined",
                                          [IMPORT_LAN_KEPT] = "kept",
                                          [IMPORT_LAN_ISOLATED] = "isolated",
                                          [IMPORT_LAN_NEEDS_FROM_OVF] = "needs_from_ovf",
                                          [IMPORT_LAN_NEEDS_CONFIRMATION] = "needs_confirmation"};
    const char *pool = "The pool's private network, but not your LAN";
    char network[sizeof("VLAN 18446744073709551615")] = "your LAN";
    char lan[sizeof(network) + sizeof("  with a new MAC address")] = "";

    if (plan->source->no_network)
        pool = plan->lan ? "Only" : "None";
    else if (plan->lan)
        pool = "The pool's private network, and";
    if (plan->options->vlan != 0)
        (void)snprintf(network, sizeof(network), "VLAN %" PRIu64, plan->options->vlan);
    if (plan->lan)
        (void)snprintf(lan, sizeof(lan), " %s with %s", network,
                       plan->mac[0] != '\0' ? "the MAC address " : "a new MAC address");

    for (size_t i = 0; i < plan->source->vm->adapter_count; i++)
        add_adapter(items, plan, i);

    json_t *item = add(items, "network", "Network", plan->source->is_export ? KEPT : ADDED,
                       "%s%s%s", pool, lan, plan->mac);
    set_text(item, "reason", reasons[plan->lan_reason]);
    if (plan->lan)
        advise_with_lan(item, plan);
    else
        advise_without_lan(item, plan);
}

/* ---- the whole plan ---- */

static void add_other_settings(json_t *items, const struct import_plan *plan)
{
    const struct import_source *source = plan->source;
    bool inherits = source->group != NULL && plan->options->group == NULL;

    if (inherits && ppn_group_isolates(source->group))
        (void)add(items, "group", "Group", KEPT, "Isolated from other VMs");
    else if (inherits && source->group[0] != '\0')
        set_text(
            add(items, "group", "Group", CHANGED, "The default group instead of %s", source->group),
            "hint", "To choose a group, add --group NAME.");
    if (source->vm->unclear[0] != '\0')
        (void)add(items, "settings", "Settings", LEFT_OUT,
                  "The CPUs, memory and adapters of the OVF cannot be used, because %s",
                  source->vm->unclear);
}

json_t *import_plan_json(const struct import_plan *plan)
{
    json_t *items = json_array();

    add_disks(items, plan);
    add_omitted_disks(items, plan);
    add_sizes(items, plan);
    add_firmware(items, plan);
    add_tpm(items, plan);
    add_network(items, plan);
    add_other_settings(items, plan);

    return json_pack("{s:I, s:I, s:s, s:b, s:b, s:b, s:s*, s:o}", "vcpus", (json_int_t)plan->cpus,
                     "memory_bytes", (json_int_t)plan->memory_bytes, "firmware",
                     plan->uefi ? "uefi" : "bios", "windows", plan->windows, "tpm", plan->tpm,
                     "lan", plan->lan, "mac", plan->mac[0] != '\0' ? plan->mac : NULL, "items",
                     items);
}
