// SPDX-License-Identifier: ISC
#include "services/backup/create/backup_validate.h"

#include <stdio.h>
#include <string.h>

#include "lib/model/vm_group.h"
#include "node/pool/pool.h"
#include "node/pool/rented.h"
#include "node/pool/shared_settings.h"
#include "node/vms/publication.h"
#include "node/vms/rented_offline.h"
#include "vm/arrival/vm_verify.h"
#include "vm/json/vm_json.h"
#include "vm/json/vm_manifest.h"

enum { ID_DIGITS = 8 };

bool node_backup_is_foreign(const struct node_pool *pool, const struct node_vm *vm)
{
    return !node_member_is_own(pool, &vm->node) && !node_vm_trusted(pool, vm);
}

void node_backup_name(const struct node_pool *pool, const struct node_vm *vm,
                      char name[static PPN_NAME_MAX + 1])
{
    char id[PPN_UUID_TEXT];
    ppn_request_id_text(&vm->info.id, id);
    if (node_vm_trusted(pool, vm))
        (void)ppn_text_copy(name, PPN_NAME_MAX + 1, vm->info.config.name);
    else
        (void)snprintf(name, PPN_NAME_MAX + 1, "%.*s-%.*s", PPN_NAME_MAX - ID_DIGITS - 1,
                       vm->info.config.name, ID_DIGITS, id + strlen(id) - ID_DIGITS);
}

static void keep_signed_ports(const struct node_pool *pool, const struct node_vm *vm,
                              struct ppn_vm_config *config)
{
    uint32_t kept = 0;
    vm_config_bind(config, &vm->info.id, &vm->info.status.address);
    for (uint32_t i = 0; i < config->publication_count; i++) {
        const struct ppn_publication *port = &config->publications[i];
        if (node_member_operates(pool, &port->signer) &&
            node_publication_check(&pool->network, port))
            config->publications[kept++] = *port;
    }
    config->publication_count = kept;
}

bool node_backup_validate_config(const struct node_flows *flows, const struct node_vm *vm,
                                 struct ppn_vm_config *config)
{
    const struct node_pool *pool = flows->pool;
    if (node_shared_trusted(pool, &vm->node) && node_vm_trusted(pool, vm))
        return false;
    /* Name and group come from the VM list, where they are signed. */
    node_backup_name(pool, vm, config->name);
    memcpy(config->group, vm->info.config.group, sizeof(config->group));
    if (!node_member_is_own(pool, &vm->node)) {
        config->demand.lan = false;
        config->demand.vlan = 0;
        vm_config_restrict(config, &(struct ppn_firewall){
                                       .no_internet = node_offline_required(flows, &vm->info.id)});
        keep_signed_ports(pool, vm, config);
    }
    if (node_backup_is_foreign(pool, vm))
        vm_config_of_import(config);
    /* A foreign VM cannot choose its group, but it stays isolated. */
    if (ppn_group_is_own(vm->info.config.group, &vm->info.id))
        memcpy(config->group, vm->info.config.group, sizeof(config->group));
    return true;
}
