// SPDX-License-Identifier: ISC
#include <stdio.h>
#include <string.h>

#include "api/api_json.h"
#include "api/api_json_maker.h"

static void add_mac(struct maker *m, const char *key, const uint8_t mac[static 6])
{
    static const uint8_t none[6];
    char text[18];
    if (memcmp(mac, none, sizeof(none)) == 0)
        return;
    (void)snprintf(text, sizeof(text), "%02x:%02x:%02x:%02x:%02x:%02x", mac[0], mac[1], mac[2],
                   mac[3], mac[4], mac[5]);
    add_text(m, key, text);
}

json_t *api_json_vm(const struct api_vm_view *vm)
{
    char id[PPN_UUID_TEXT];
    struct maker m = maker();
    if (m.failed)
        return NULL;
    ppn_request_id_text(&vm->info.id, id);
    add_text(&m, "id", id);
    add_text(&m, "name", vm->info.config.name);
    add_text(&m, "group", vm->info.config.group);
    add(&m, "node", json_string(vm->node != NULL ? vm->node : ""));
    add_node_id(&m, "node_id", &vm->node_id);
    add(&m, "asked_by", json_string(vm->asked_by != NULL ? vm->asked_by : ""));
    add_text(&m, "state",
             vm->node_down ? ppn_vm_state_name(PPN_VM_LOST)
                           : ppn_vm_state_name(vm->info.status.state));
    if (vm->node_down)
        add_text(&m, "last_state", ppn_vm_state_name(vm->info.status.state));
    add_bool(&m, "ready", vm->info.status.ready);
    add_text(&m, "request_id", id);
    add_text(&m, "image", vm->info.config.demand.image);
    add_u64(&m, "memory_bytes", vm->info.config.demand.memory_bytes);
    add_u64(&m, "disk_bytes", vm->info.config.demand.disk_bytes);
    add_u64(&m, "vcpus", vm->info.config.demand.vcpus);
    add_text(&m, "isolation", ppn_isolation_name(vm->info.status.isolation));
    add_i64(&m, "created_unix_ms", vm->info.status.created_unix_ms);
    add_address(&m, "ipv4", vm->info.status.address.ipv4);
    add_address(&m, "ipv6", vm->info.status.address.ipv6);
    add_address(&m, "address", vm->info.status.address.ipv6); /* its name in 0.1.0 */
    add_mac(&m, "lan_mac", vm->info.status.address.lan_mac);
    add_text(&m, "restart", ppn_restart_name(vm->info.config.restart));
    if (vm->info.status.state == PPN_VM_TRASHED)
        add_u64(&m, "trash_hours", vm->info.status.trash_hours);
    add_text(&m, "reason", vm->info.status.reason);
    add_text(&m, "problem", ppn_vm_problem_text(vm->info.status.problem));
    add_text(&m, "machine_type", vm->info.status.hardware.machine_type);
    add_text(&m, "cpu_model", vm->info.status.hardware.cpu_model);
    if (vm->info.status.state != PPN_VM_DAMAGED)
        add_text(&m, "firmware", ppn_firmware_name(vm->info.config.demand.firmware));
    add_bool(&m, "no_cloud_init", vm->info.status.no_cloud_init);
    return made(&m);
}
