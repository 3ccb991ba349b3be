// SPDX-License-Identifier: ISC
#include "node/vms/rented_offline.h"

#include <string.h>

#include "lib/base/json.h"
#include "lib/base/limits.h"
#include "lib/base/log.h"
#include "lib/model/rights.h"
#include "node/pool/pool.h"
#include "node/pool/shared_settings.h"
#include "node/vms/directory.h"

#define PREFIX "no-internet/"

struct name {
    char text[sizeof(PREFIX) - 1 + PPN_UUID_TEXT];
};

static struct name name_of(const struct ppn_request_id *vm)
{
    struct name name = {PREFIX};

    ppn_request_id_text(vm, name.text + strlen(PREFIX));
    return name;
}

bool node_offline_required(const struct node_flows *flows, const struct ppn_request_id *vm)
{
    struct name name = name_of(vm);

    return node_shared_get(flows->shared, name.text) != NULL;
}

/* NULL removes the note. All members get it, because any machine that hosts VMs may be the target
 * of a move. */
static void set_note(const struct node_flows *flows, const struct ppn_request_id *vm,
                     const json_t *note)
{
    struct name name = name_of(vm);
    struct ppn_failure failure;

    if (node_shared_trusted(flows->pool, &flows->pool->identity.id) &&
        node_shared_set(flows->shared, name.text, note, NODE_SHARED_ALL, NULL, NULL, &failure))
        ppn_log(PPN_LOG_WARN, "setting-unsaved", "name=%s cause=\"%s\"", name.text, failure.text);
}

static bool is_about(const json_t *note, const struct ppn_node_id *member)
{
    json_auto_t *id = ppn_json_hex(member->bytes, sizeof(member->bytes));

    return json_equal(id, json_object_get(note, "node"));
}

struct search {
    const struct node_flows *flows;
    const struct ppn_node_id *member;
    uint32_t notes; /* about this member */
};

static bool remember_vm(void *context, const struct node_vm *vm)
{
    struct search *search = context;
    const struct ppn_vm_config *config = &vm->info.config;

    if (!ppn_node_id_equal(&vm->node, search->member) || !config->demand.firewall.no_internet ||
        node_offline_required(search->flows, &vm->info.id))
        return true;

    /* Each change of the member leads here, so its provider could fill the pool's settings with
     * invented VMs. */
    if (search->notes++ >= PPN_VMS_MAX) {
        ppn_log(PPN_LOG_WARN, "setting-unsaved", "name=%s cause=\"too many for one machine\"",
                name_of(&vm->info.id).text);
        return false;
    }

    json_auto_t *note =
        json_pack("{so sI}", "node", ppn_json_hex(vm->node.bytes, sizeof(vm->node.bytes)),
                  "revision", (json_int_t)config->revision);
    if (note != NULL)
        set_note(search->flows, &vm->info.id, note);
    return true;
}

void node_offline_remember(const struct node_flows *flows, const struct ppn_node_id *member)
{
    struct search search = {.flows = flows, .member = member};
    struct node_shared_entry entry;
    struct node_member found;

    if (!node_member_by_id(flows->pool, member, &found) || (found.rights & PPN_RIGHT_RENTED) == 0)
        return;

    for (uint32_t cursor = 0; node_shared_next(flows->shared, PREFIX, &cursor, &entry);)
        search.notes += is_about(entry.value, member);
    node_vm_each(flows->directory, remember_vm, &search);
}

/* The marked machine is never believed, because the note may arrive here before the marking. The
 * revision rules out a list from before the restriction. */
void node_offline_review(const struct node_flows *flows, const struct node_vm *vm)
{
    struct name name = name_of(&vm->info.id);
    const json_t *note = flows->shared != NULL ? node_shared_get(flows->shared, name.text) : NULL;
    const struct ppn_vm_config *config = &vm->info.config;
    struct node_member host;

    if (note == NULL || vm->info.partial || config->demand.firewall.no_internet ||
        config->revision <= ppn_json_count(note, "revision") || is_about(note, &vm->node))
        return;
    if (node_member_by_id(flows->pool, &vm->node, &host) && (host.rights & PPN_RIGHT_RENTED) == 0)
        set_note(flows, &vm->info.id, NULL);
}

void node_offline_forget(const struct node_flows *flows, const struct ppn_request_id *vm)
{
    if (node_offline_required(flows, vm))
        set_note(flows, vm, NULL);
}
