// SPDX-License-Identifier: ISC
#include "node/reach/transit.h"

#include <string.h>

#include "lib/model/endpoint.h"
#include "node/pool/owners.h"
#include "node/pool/pool.h"
#include "pool/admission/admission.h"

/* Takes the addresses from the record, since the old machine lists none for a VM that has left. */
static void find_addresses(const struct node_pool *pool, const struct ppn_ownership_record *record,
                           const struct node_member *owner, struct ppn_vm_info *info)
{
    struct vm_address *address = &info->status.address;
    *address = (struct vm_address){0};
    if (record->number != 0 && node_member_was(pool, &owner->id, &record->home)) {
        memcpy(address->ipv4, owner->guests4, sizeof(address->ipv4));
        memcpy(address->ipv6, owner->guests6, sizeof(address->ipv6));
        address->ipv6[15] = (uint8_t)record->number;
        address->ipv4[15] = ppn_address_is_zero(address->ipv4) ? 0 : address->ipv6[15];
    }
    for (uint32_t i = 0; i < pool->loan_count; i++) {
        if (!ppn_request_id_equal(&pool->loans[i].vm, &record->vm))
            continue;
        memcpy(address->ipv4, pool->loans[i].ipv4, sizeof(address->ipv4));
        memcpy(address->ipv6, pool->loans[i].ipv6, sizeof(address->ipv6));
    }
    node_vm_own_addresses(pool, owner, info);
}

/* Whether only the old machine lists the VM. The new machine may list an older epoch in its
 * trash. */
static bool is_in_transit(const struct node_pool *pool, const struct node_directory *directory,
                          const struct ppn_ownership_record *record, struct node_vm *vm)
{
    struct node_member owner;
    struct ppn_vm_info *info = &vm->info;
    if (record->kind != PPN_OWNERSHIP_MOVE || !node_member_now(pool, &record->node, &owner) ||
        (node_directory_listed(directory, &owner.id, &record->vm, info) &&
         ppn_vm_epoch(&info->ownership) >= record->epoch) ||
        !node_directory_listed(directory, &record->from, &record->vm, info))
        return false;
    vm->node = owner.id;
    info->status.state = PPN_VM_STARTING;
    info->ownership.epoch = record->epoch;
    info->ownership.node = record->node;
    info->ownership.standing = PPN_STANDING_HELD;
    find_addresses(pool, record, &owner, info);
    return true;
}

void node_transit_vms(const struct node_pool *pool, const struct node_directory *directory,
                      node_vm_fn *fn, void *context)
{
    const struct ppn_ownership_record *record;
    struct node_vm vm;
    node_vm_each(directory, fn, context);
    for (uint32_t cursor = 0; (record = node_owner_next(pool, &cursor)) != NULL;)
        if (is_in_transit(pool, directory, record, &vm) && !fn(context, &vm))
            return;
}

bool node_transit_is_seen_by(const struct node_pool *pool, const struct ppn_node_id *machine,
                             const struct node_vm *vm)
{
    return ppn_node_id_equal(machine, &pool->identity.id) ||
           ppn_node_id_equal(machine, &vm->node) || node_vm_allows(pool, &vm->info, machine);
}

struct view {
    const struct node_pool *pool;
    const struct ppn_node_id *machine;
    node_vm_fn *fn;
    void *context;
};

static bool if_seen(void *context, const struct node_vm *vm)
{
    const struct view *view = context;
    return !node_transit_is_seen_by(view->pool, view->machine, vm) || view->fn(view->context, vm);
}

void node_transit_vms_seen_by(const struct node_pool *pool, const struct node_directory *directory,
                              const struct ppn_node_id *machine, node_vm_fn *fn, void *context)
{
    node_transit_vms(pool, directory, if_seen, &(struct view){pool, machine, fn, context});
}

struct walk {
    const struct node_pool *pool;
    struct node_transit *transit, *before;
    node_transit_fn *fn;
    void *context;
};

static bool use(const struct walk *walk, const struct node_transit_port *port,
                const struct ppn_node_id *host)
{
    struct node_transit *transit = walk->transit;
    if (!walk->fn(walk->context, &port->publication, host) || transit->count == VM_PUBLISHED_MAX)
        return false;
    transit->ports[transit->count++] = *port;
    return true;
}

/* Finds the member that owns the VM according to its record. Returns false if there is no such
 * member. */
static bool find_owner(const struct node_pool *pool, const struct ppn_request_id *vm,
                       struct node_member *owner)
{
    const struct ppn_ownership_record *record = node_owner_of(pool, vm);
    return record != NULL && record->ended_unix_ms == 0 &&
           node_member_now(pool, &record->node, owner);
}

static void listed(void *context, const struct ppn_publication *publication,
                   const struct ppn_node_id *host)
{
    const struct walk *walk = context;
    struct node_transit *before = walk->before;
    struct node_member owner;
    if (find_owner(walk->pool, &publication->vm, &owner) && !ppn_node_id_equal(&owner.id, host))
        return;
    for (uint32_t i = before->count; i-- > 0;)
        if (ppn_request_id_equal(&before->ports[i].publication.vm, &publication->vm))
            before->ports[i] = before->ports[--before->count];
    (void)use(walk, &(struct node_transit_port){*publication, *host, PPN_NEVER}, host);
}

struct ppn_instant node_transit_each(struct node_transit *transit, const struct node_pool *pool,
                                     const struct node_directory *directory, node_transit_fn *fn,
                                     void *context)
{
    static struct node_transit before;
    struct walk walk = {pool, transit, &before, fn, context};
    struct ppn_instant again = PPN_NEVER;
    before = *transit;
    transit->count = 0;
    node_publication_each(directory, listed, &walk);
    for (uint32_t i = 0; i < before.count; i++) {
        struct node_transit_port *port = &before.ports[i];
        struct node_member owner;
        if (!find_owner(pool, &port->publication.vm, &owner) ||
            ppn_node_id_equal(&owner.id, &port->listed_by))
            continue;
        struct ppn_instant now = os_now(pool->loop);
        port->until = ppn_earlier(port->until, ppn_after(now, ppn_seconds(NODE_TRANSIT_S)));
        if (!ppn_due(port->until, now) && use(&walk, port, &owner.id))
            again = ppn_earlier(again, port->until);
    }
    return again;
}
