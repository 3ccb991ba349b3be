// SPDX-License-Identifier: ISC
#include <string.h>

#include "api/api_json.h"
#include "api/api_json_maker.h"
#include "lib/model/disk_layout.h"
#include "lib/model/mac.h"
#include "lib/model/vm_sync.h"
#include "vm/json/vm_json.h"

static void add_mac(struct maker *m, const char *key, const uint8_t mac[static 6])
{
    char text[PPN_MAC_TEXT];
    ppn_mac_text(mac, text);
    add_text(m, key, text);
}

static void add_fields(struct maker *m, const struct ppn_fields *fields, const void *owner,
                       bool partial)
{
    for (uint32_t i = 0; i < fields->count; i++) {
        const struct ppn_field *field = &fields->rows[i];
        if ((field->flags & PPN_FIELD_SHOWN) == 0 || (partial && field->tag != 0))
            continue;
        if ((field->flags & PPN_FIELD_ADVICE) != 0)
            add_advice(m, field->key, ppn_advice_unpack(ppn_field_at(field, owner)));
        else if (field->type == PPN_FIELD_TEXT && (field->flags & PPN_FIELD_LIST) == 0)
            add_text(m, field->key, ppn_field_at(field, owner));
        else
            add(m, field->key, vm_json_value(field, owner));
    }
}

static json_t *data_disk_sizes(const struct ppn_disk_layout *layout)
{
    json_t *sizes = json_array();

    for (uint32_t i = 1; i < layout->count; i++)
        (void)json_array_append_new(sizes, json_integer((json_int_t)layout->disks[i].bytes));
    return sizes;
}

static void add_pending_disks(struct maker *pending, const struct ppn_vm_info *info)
{
    struct ppn_disk_layout now = ppn_disks_layout_now(&info->config, &info->status);
    struct ppn_disk_layout next = ppn_disks_layout(&info->config.demand);
    json_auto_t *old_sizes = data_disk_sizes(&now), *new_sizes = data_disk_sizes(&next);

    if (now.disks[0].bytes != next.disks[0].bytes)
        add(pending, "disk_bytes",
            json_pack("{s:I, s:I}", "now", (json_int_t)now.disks[0].bytes, "next",
                      (json_int_t)info->config.demand.disk_bytes));
    if (!json_equal(old_sizes, new_sizes))
        add(pending, "data_disks", json_pack("{s:O, s:O}", "now", old_sizes, "next", new_sizes));
}

static void add_pending_flag(struct maker *pending, const char *key, bool now, bool next)
{
    if (now != next)
        add(pending, key, json_pack("{s:b, s:b}", "now", now, "next", next));
}

static void add_pending_lan(struct maker *pending, const struct ppn_vm_info *info)
{
    uint8_t wanted[PPN_MAC_SIZE];
    char now[PPN_MAC_TEXT], next[PPN_MAC_TEXT];
    if (!info->status.outdated_lan)
        return;

    ppn_vm_lan_mac(&info->id, &info->config.demand, wanted);
    ppn_mac_text(wanted, next);
    ppn_mac_text(info->status.address.lan_mac, now);
    add_pending_flag(pending, "lan", now[0] != '\0', next[0] != '\0');
    if (next[0] != '\0' && strcmp(now, next) != 0)
        add(pending, "mac", json_pack("{s:s, s:s}", "now", now, "next", next));
    if (info->status.address.lan_vlan != info->config.demand.vlan)
        add(pending, "vlan",
            json_pack("{s:i, s:i}", "now", info->status.address.lan_vlan, "next",
                      info->config.demand.vlan));
}

static void add_pending_cpu(struct maker *pending, const struct api_vm_view *vm)
{
    if (vm->cpu_now == vm->cpu_next)
        return;

    const char *const *words = ppn_field_by_key(&ppn_vm_config_fields, "cpu_type")->words;
    add(pending, "cpu_type",
        json_pack("{s:s, s:s}", "now", words[vm->cpu_now], "next", words[vm->cpu_next]));
}

static void add_pending_cpu_profile(struct maker *pending, const struct ppn_vm_info *info)
{
    bool now = info->status.windows_cpu, next = ppn_demand_has_windows_cpu(&info->config.demand);
    if (now == next || info->status.state < PPN_VM_STARTING || info->status.state > PPN_VM_STOPPING)
        return;

    const char *const *words = ppn_field_by_key(&ppn_vm_config_fields, "cpu_profile")->words;
    add(pending, "cpu_profile",
        json_pack("{s:s, s:s}", "now",
                  words[now ? PPN_CPU_PROFILE_WINDOWS : PPN_CPU_PROFILE_STANDARD], "next",
                  words[info->config.demand.cpu_profile]));
}

static void add_pending_devices(struct maker *pending, const struct ppn_vm_info *info)
{
    const struct ppn_windows_devices *now = &info->status.devices;
    const struct ppn_windows_devices *next = &info->config.demand.devices;
    const char *const *stages = ppn_field_by_key(&ppn_vm_config_fields, "virtio")->words;
    if (info->status.state < PPN_VM_STARTING || info->status.state > PPN_VM_STOPPING)
        return;

    add_pending_flag(pending, "vmgenid", now->vmgenid, next->vmgenid);
    add_pending_flag(pending, "ssd", now->ssd, next->ssd);
    if (now->virtio != next->virtio)
        add(pending, "virtio",
            json_pack("{s:s, s:s}", "now", stages[now->virtio], "next", stages[next->virtio]));
}

static void add_pending_cds(struct maker *pending, const struct ppn_vm_info *info)
{
    const struct ppn_demand *demand = &info->config.demand;
    if (info->status.state < PPN_VM_STARTING || info->status.state > PPN_VM_STOPPING)
        return;

    add_pending_flag(pending, "rescue", info->status.rescue_boot, ppn_demand_boots_cd(demand));
    if (ppn_demand_by_hand(demand) || info->status.added_cd_drives)
        return;

    for (uint32_t drive = 0; drive < PPN_CDS; drive++)
        if (demand->cds[drive].name[0] != '\0')
            add(pending, drive == 0 ? "iso" : "iso2",
                json_pack("{s:s, s:s}", "now", "", "next", demand->cds[drive].name));
}

/* Adds the sizes that a resize has changed and that the guest does not have yet. */
static void add_pending(struct maker *m, const struct api_vm_view *vm)
{
    const struct ppn_vm_info *info = &vm->info;
    const struct ppn_vm_sizes *old = &info->status.outdated;
    const struct ppn_demand *demand = &info->config.demand;
    const struct {
        const char *key;
        uint64_t now, next;
    } sizes[] = {{"memory_bytes", old->memory_bytes, demand->memory_bytes},
                 {"vcpus", old->vcpus, demand->vcpus},
                 {"disk_bytes", old->disk_bytes, demand->disk_bytes}};
    struct maker pending = maker();
    add_pending_disks(&pending, info);
    for (size_t i = 0; i < sizeof(sizes) / sizeof(sizes[0]); i++)
        if (sizes[i].now != 0)
            add(&pending, sizes[i].key,
                json_pack("{s:I, s:I}", "now", (json_int_t)sizes[i].now, "next",
                          (json_int_t)sizes[i].next));
    add_pending_lan(&pending, info);
    add_pending_cpu(&pending, vm);
    add_pending_cpu_profile(&pending, info);
    add_pending_devices(&pending, info);
    add_pending_cds(&pending, info);
    if (json_object_size(pending.object) > 0 || pending.failed)
        add(m, "pending", made(&pending));
    else
        json_decref(pending.object);
}

static void add_usb_devices(struct maker *m, const struct ppn_vm_info *info)
{
    json_t *devices = json_array();
    for (uint32_t slot = 0; slot < PPN_USB_DEVICES_MAX; slot++) {
        struct ppn_usb_device device = ppn_usb_unpack(&info->config.usb[slot]);
        if (info->config.usb[slot].text[0] == '\0')
            continue;
        (void)json_array_append_new(
            devices, json_pack("{s:s, s:s, s:s, s:s, s:s, s:s}", "id", device.id, "name",
                               device.name, "serial", device.serial, "port", device.port, "node",
                               device.node, "state", ppn_usb_state_words[info->status.usb[slot]]));
        if (info->status.usb[slot] == PPN_USB_FAILED)
            add_text(m, "usb_note", info->status.usb_note);
    }
    if (json_array_size(devices) > 0)
        add(m, "usb_devices", devices);
    else
        json_decref(devices);
}

static void add_report(struct maker *m, const struct ppn_guest_report *report)
{
    static const char *const levels[] = {"ok", "nearly-full", "full"};
    char address[INET_ADDRSTRLEN];
    if (report->usage.total_bytes > 0)
        add(m, "disk_usage",
            json_pack("{s:I, s:I, s:s, s:b}", "used_bytes", (json_int_t)report->usage.used_bytes,
                      "total_bytes", (json_int_t)report->usage.total_bytes, "level",
                      levels[ppn_disk_level(report->usage)], "grows_live", report->grows_live));
    if (report->lan.state != PPN_LAN_UNKNOWN)
        add_text(m, "lan_state", ppn_lan_state_words[report->lan.state]);
    if (report->lan.address[0] != 0)
        add_text(m, "lan_address",
                 inet_ntop(AF_INET, report->lan.address, address, sizeof(address)));
    if (report->problems[0].code[0] == '\0')
        return;
    json_t *problems = json_array();
    for (size_t i = 0; i < PPN_APP_PROBLEMS_MAX && report->problems[i].code[0] != '\0'; i++) {
        const struct ppn_app_problem *one = &report->problems[i];
        (void)json_array_append_new(
            problems, json_pack("{s:s, s:s, s:s}", "code", one->code, "severity",
                                one->error ? "error" : "warning", "message", one->text));
    }
    add(m, "app_problems", problems);
}

static void add_sync_texts(struct maker *m, const struct ppn_protection_status *status)
{
    double mb_per_s = (double)status->sync_bytes_per_s / 1e6;
    int decimals = mb_per_s < 10;
    if (status->sync_cause == PPN_CAUSE_NONE)
        (void)json_object_del(m->object, "sync_cause");
    else
        add(m, "sync_note",
            json_sprintf("%s; %s", ppn_sync_cause_text(status->sync_cause),
                         ppn_sync_cause_fix(status->sync_cause)));
    if (status->sync_flush_us != 0)
        add(m, "sync_cost",
            json_sprintf("each save takes at least %.1f ms; large writes get at most %.*f MB/s, "
                         "and %.*f MB/s when sustained, because the data travels twice",
                         status->sync_flush_us / 1e3, decimals, mb_per_s, decimals, mb_per_s / 2));
}

json_t *api_json_vm(const struct api_vm_view *vm)
{
    const struct ppn_vm_status *status = &vm->info.status;
    char id[PPN_UUID_TEXT], problem[PPN_REASON_MAX + 1];
    struct maker m = maker();
    if (m.failed)
        return NULL;
    ppn_request_id_text(&vm->info.id, id);
    add_text(&m, "id", id);
    add(&m, "name", json_string("")); /* a required field, even if a removed VM's name is gone */
    add_fields(&m, &ppn_vm_config_fields, &vm->info.config,
               vm->info.partial || status->state == PPN_VM_DAMAGED);
    add(&m, "node", json_string(vm->node != NULL ? vm->node : ""));
    add_node_id(&m, "node_id", &vm->node_id);
    if (vm->cpu_limited_by[0] != '\0')
        add(&m, "cpu_type_limited_by", json_string(vm->cpu_limited_by));
    add(&m, "asked_by", json_string(vm->asked_by != NULL ? vm->asked_by : ""));
    if (vm->by_id_only)
        add(&m, "by_id_only", json_true());
    if (vm->clock_lead_ms != 0)
        add_i64(&m, "clock_lead_ms", vm->clock_lead_ms);
    add_text(&m, "request_id", id);
    add_fields(&m, &ppn_vm_status_fields, status, vm->info.partial);
    if (vm->node_down) {
        add_text(&m, "state", ppn_vm_state_name(PPN_VM_LOST));
        add_text(&m, "last_state", ppn_vm_state_name(status->state));
    }
    add_address(&m, "ipv4", status->address.ipv4);
    add_address(&m, "ipv6", status->address.ipv6);
    add_mac(&m, "lan_mac", status->address.lan_mac);
    struct ppn_request_id hardware = ppn_vm_hardware_id(&vm->info.id, &vm->info.config.demand);
    ppn_request_id_text(&hardware, id);
    add_text(&m, "smbios_uuid", id);
    if (status->state == PPN_VM_TRASHED)
        add_u64(&m, "trash_hours", status->trash_hours);
    add_advice(&m, "problem_advice",
               ppn_vm_problem_text(status->problem, vm->info.config.name, problem));
    add_text(&m, "problem", problem);
    if (status->state == PPN_VM_DAMAGED)
        (void)json_object_del(m.object, "firmware");
    char url[PPN_APP_URL_TEXT];
    ppn_app_url(&vm->info.config.demand.app, vm->info.config.name, url);
    add_text(&m, "app_url", url);
    add_sync_texts(&m, &status->protection);
    if (ppn_sync_misses_files(&vm->info))
        add(&m, "sync_unflushed", json_true());
    add_pending(&m, vm);
    add_usb_devices(&m, &vm->info);
    if (!vm->node_down)
        add_report(&m, &status->report);
    return made(&m);
}
