// SPDX-License-Identifier: ISC
#include "node/reach/groups.h"

#include <stdlib.h>
#include <string.h>

#include "lib/model/endpoint.h"
#include "lib/base/log.h"
#include "lib/model/rights.h"
#include "node/pool/rented.h"
#include "node/reach/lan_vlans.h"
#include "node/reach/outbound.h"
#include "node/reach/transit.h"
#include "node/vms/directory.h"
#include "node/vms/own_vms.h"
#include "vm/net/vm_nic.h"

struct node_groups {
    struct node_groups_config config;
    struct os_closure match;
    bool full; /* some VMs of a group do not reach each other, since there are too many */
};

struct search {
    const struct node_pool *pool;
    const struct ppn_node_id *machine; /* whose firewall this is for */
    struct ppn_vm_info *own; /* in named groups, with a network */
    uint32_t own_count;
    struct vm_pair *pairs;
    uint32_t count;
    bool full;
    struct vm_block *regrouped;
    uint32_t regrouped_count;
};

static bool has_network(const struct ppn_vm_info *info)
{
    return info->status.state != PPN_VM_TRASHED && !ppn_address_is_zero(info->status.address.ipv6);
}

static bool is_grouped(const struct ppn_vm_info *info)
{
    return info->config.group[0] != '\0' && has_network(info);
}

static bool share_group(const struct ppn_vm_info *a, const struct ppn_vm_info *b)
{
    return strcmp(a->config.group, b->config.group) == 0 && !ppn_request_id_equal(&a->id, &b->id) &&
           has_network(a) && has_network(b);
}

static bool has_grouped_number(const struct ppn_vm_info *info)
{
    return info->status.address.ipv6[15] >= VM_NUMBER_GROUPED;
}

/* Whether the VM's number is for another kind of group than it is in. */
static bool is_regrouped(const struct ppn_vm_info *info)
{
    return has_network(info) && has_grouped_number(info) != is_grouped(info);
}

static struct vm_block addresses(const struct ppn_vm_info *info)
{
    struct vm_block block;
    memcpy(block.ipv4, info->status.address.ipv4, sizeof(block.ipv4));
    memcpy(block.ipv6, info->status.address.ipv6, sizeof(block.ipv6));
    return block;
}

static void note_regrouped(struct search *search, const struct ppn_vm_info *info)
{
    if (is_regrouped(info) && search->regrouped_count < VM_REGROUPED_MAX)
        search->regrouped[search->regrouped_count++] = addresses(info);
}

/* Keeps the guests here out of the default group, with the addresses that they use. These may not
 * be theirs yet, as for a guest that is arriving, so nothing is allowed on their word. */
static uint32_t keep_apart(struct search *search, const struct vm_host *host)
{
    uint32_t count = vm_host_list(host, search->own, PPN_VMS_MAX);
    const struct vm_record *record;
    for (uint32_t i = 0; i < count; i++)
        if (is_grouped(&search->own[i]))
            note_regrouped(search, &search->own[i]);
    for (uint32_t i = 0; (record = vm_host_expected(host, i)) != NULL; i++, count++) {
        struct ppn_vm_info info = {.config = record->config, .status = record->status};
        if (is_grouped(&info))
            note_regrouped(search, &info);
    }
    return count;
}

static bool note_own(void *context, const struct node_vm *vm)
{
    struct search *search = context;
    if (!ppn_node_id_equal(&vm->node, search->machine))
        return true;
    if (!is_grouped(&vm->info))
        note_regrouped(search, &vm->info);
    else if (search->own_count < PPN_VMS_MAX)
        search->own[search->own_count++] = vm->info;
    return true;
}

static bool match_one(void *context, const struct node_vm *vm)
{
    struct search *search = context;
    if (!node_member_is_own(search->pool, &vm->node))
        return true;
    if (!ppn_node_id_equal(&vm->node, search->machine))
        note_regrouped(search, &vm->info);
    if (!is_grouped(&vm->info))
        return true;
    for (uint32_t i = 0; i < search->own_count; i++) {
        if (!share_group(&search->own[i], &vm->info))
            continue;
        search->full = search->count == VM_PAIRS_MAX;
        if (search->full)
            break;
        search->pairs[search->count++] =
            (struct vm_pair){addresses(&search->own[i]), addresses(&vm->info)};
    }
    return true;
}

static struct search new_search(const struct node_pool *pool, const struct ppn_node_id *machine)
{
    static struct ppn_vm_info own[PPN_VMS_MAX];
    static struct vm_pair pairs[VM_PAIRS_MAX];
    static struct vm_block regrouped[VM_REGROUPED_MAX];
    return (struct search){
        .pool = pool, .machine = machine, .own = own, .pairs = pairs, .regrouped = regrouped};
}

static void find_pairs(struct search *search, const struct node_directory *directory)
{
    node_transit_vms_seen_by(search->pool, directory, search->machine, note_own, search);
    node_transit_vms_seen_by(search->pool, directory, search->machine, match_one, search);
}

bool node_groups_overflow(const struct node_pool *pool, const struct node_directory *directory,
                          const struct node_vm *vm)
{
    struct search search = new_search(pool, &vm->node);
    if (is_grouped(&vm->info))
        find_pairs(&search, directory);
    return search.full;
}

/* A firewall goes by the VM's number, unless its machine has noted the VM as regrouped. */
static bool counts_as_default(const struct node_pool *pool, const struct ppn_node_id *machine,
                              const struct node_vm *vm)
{
    return has_grouped_number(&vm->info) ==
           (is_regrouped(&vm->info) && node_transit_is_seen_by(pool, machine, vm));
}

/* The verdict of the chain "group" on the machine of `own`, for two VMs of one group. */
static bool is_admitted(const struct node_pool *pool, const struct node_vm *own,
                        const struct node_vm *other)
{
    return is_grouped(&own->info) ? node_transit_is_seen_by(pool, &own->node, other)
                                  : counts_as_default(pool, &own->node, other);
}

enum node_link_between node_groups_link(const struct node_pool *pool, const struct node_vm *a,
                                        const struct node_vm *b)
{
    if (!share_group(&a->info, &b->info))
        return NODE_VMS_UNRELATED;
    /* The VMs of rented machines reach nobody. */
    if (!node_member_is_own(pool, &a->node) || !node_member_is_own(pool, &b->node))
        return NODE_VMS_RENTED;
    return is_admitted(pool, a, b) && is_admitted(pool, b, a) ? NODE_VMS_LINKED : NODE_VMS_UNSEEN;
}

void node_groups_match(struct node_groups *groups)
{
    struct vm_host *host = node_own_vms_host(groups->config.own_vms);
    struct vm_nic *nic = vm_host_nic(host);
    struct search search = new_search(groups->config.pool, &groups->config.pool->identity.id);
    if (keep_apart(&search, host) > 0)
        find_pairs(&search, groups->config.directory);
    if (search.full && !groups->full)
        ppn_log(PPN_LOG_WARN, "vm-groups",
                "text=\"the groups of VMs here are too large: some VMs cannot reach each other\"");
    groups->full = search.full;
    if (vm_host_pairs(host, search.pairs, search.count) != PPN_OK ||
        (nic != NULL &&
         vm_nic_regrouped(nic, search.regrouped, search.regrouped_count) != PPN_OK))
        ppn_log(PPN_LOG_ERROR, "vm-groups", "text=\"out of memory: the groups were not updated\"");
    node_outbound_update(search.pool, groups->config.directory, host);
    node_lan_vlans_addresses(groups->config.directory, nic);
}

static void match(void *context)
{
    node_groups_match(context);
}

void node_groups_changed(struct node_groups *groups)
{
    if (groups != NULL)
        os_defer(groups->config.pool->loop, &groups->match);
}

enum ppn_error node_groups_open(const struct node_groups_config *config, struct node_groups **out,
                                struct ppn_failure *failure)
{
    struct node_groups *groups = calloc(1, sizeof(*groups));
    if (groups == NULL)
        return ppn_fail(failure, PPN_ERROR_NO_MEMORY, "out of memory");
    groups->config = *config;
    os_closure_init(&groups->match, match, groups);
    *out = groups;
    return PPN_OK;
}

void node_groups_close(struct node_groups *groups)
{
    if (groups != NULL)
        os_defer_cancel(groups->config.pool->loop, &groups->match);
    free(groups);
}
