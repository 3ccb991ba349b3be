// SPDX-License-Identifier: ISC
#include "cli/image/import_ovf.h"

#include <inttypes.h>

#include "base/mac.h"

enum { LIST_TEXT = 256, MIB = 1 << 20 };

static bool is_open(const json_t *body, const char *key)
{
    return json_object_get(body, key) == NULL;
}

static bool wants_mac(const json_t *body)
{
    return is_open(body, "mac") && !json_is_false(json_object_get(body, "lan"));
}

static void list_add(char list[static LIST_TEXT], const char *first, const char *second)
{
    size_t size = strlen(list);
    (void)snprintf(list + size, LIST_TEXT - size, "%s%s %s", size > 0 ? ", " : "", first, second);
}

/* Returns the fields that the request leaves open, and describes them in `list`. */
static json_t *offer(const struct disk_ovf_vm *vm, const json_t *body, char list[static LIST_TEXT])
{
    json_t *fields = json_object();
    char text[CLI_TEXT_MAX];

    if (vm->cpus != 0 && is_open(body, "vcpus")) {
        (void)json_object_set_new(fields, "vcpus", json_integer((json_int_t)vm->cpus));
        (void)snprintf(text, sizeof(text), "%" PRIu64, vm->cpus);
        list_add(list, text, vm->cpus == 1 ? "CPU" : "CPUs");
    }

    if (vm->memory_bytes != 0 && is_open(body, "memory_bytes")) {
        uint64_t bytes = (vm->memory_bytes + MIB - 1) / MIB * MIB;
        (void)json_object_set_new(fields, "memory_bytes", json_integer((json_int_t)bytes));
        cli_size_text(bytes, text);
        list_add(list, text, "of memory");
    }

    if (vm->mac_count > 0 && wants_mac(body)) {
        ppn_mac_text(vm->mac, text);
        (void)json_object_set_new(fields, "mac", json_string(text));
        list_add(list, "a LAN interface with the MAC address", text);
    }
    return fields;
}

json_t *import_ovf_fields(const struct disk_ovf_vm *vm)
{
    char list[LIST_TEXT] = "";
    json_auto_t *fields = offer(vm, NULL, list);
    return json_object_size(fields) > 0 ? json_incref(fields) : NULL;
}

static void explain_interfaces(struct disk_work *work)
{
    if (work->ovf.mac_count == 0)
        disk_say(work, "its OVF has no MAC address; to keep the old server's DHCP lease, set the "
                       "VM's MAC address yourself (--mac)");
    else if (work->ovf.mac_count > 1)
        disk_say(work,
                 "its OVF has %zu network interfaces, but a VM has only one on the LAN; "
                 "to use another address, set it yourself (--mac)",
                 work->ovf.mac_count);
}

/* A disk without a file has no data to lose, and its reservation could keep the VM from fitting. */
static void skip_empty_disks(struct disk_work *work, char list[static LIST_TEXT])
{
    char count[CLI_TEXT_MAX];

    (void)snprintf(count, sizeof(count), "%zu", work->ovf.blank_count);
    if (work->ovf.blank_count > 0)
        list_add(list, count, work->ovf.blank_count == 1 ? "empty disk" : "empty disks");
    work->ovf.blank_count = 0;
}

bool import_ovf(struct disk_work *work, bool apply, json_t *body)
{
    char list[LIST_TEXT] = "";
    json_auto_t *fields = offer(&work->ovf, body, list);
    if (!apply) {
        skip_empty_disks(work, list);
        if (list[0] != '\0')
            disk_say(work, "these settings of its OVF are used only with --from-ovf: %s", list);
        return true;
    }

    if (!work->ovf.found)
        return DISK_FAIL(work, "--from-ovf needs an OVA or an OVF file, not a disk or a folder");
    if (work->ovf.unclear[0] != '\0')
        return DISK_FAIL(
            work,
            "in its OVF, %s; use --cpus, --memory, --mac and --data-disk instead of --from-ovf",
            work->ovf.unclear);

    if (list[0] != '\0')
        disk_say(work, "using the settings of its OVF: %s", list);
    if (wants_mac(body))
        explain_interfaces(work);
    return json_object_update(body, fields) == 0 || DISK_FAIL(work, "out of memory");
}
