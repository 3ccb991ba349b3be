// SPDX-License-Identifier: ISC
#include "node/reach/transit.h"

#include "node/pool/owners.h"
#include "node/pool/pool.h"
#include "node/vms/directory.h"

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

/* The member that has the VM by its record. False: there is none. */
static bool find_holder(const struct node_pool *pool, const struct ppn_request_id *vm,
                        struct node_member *holder)
{
    const struct ppn_ownership_record *record = node_owner_of(pool, vm);
    return record != NULL && record->ended_unix_ms == 0 &&
           node_member_now(pool, &record->node, holder);
}

static void listed(void *context, const struct ppn_publication *publication,
                   const struct ppn_node_id *host)
{
    const struct walk *walk = context;
    struct node_transit *before = walk->before;
    struct node_member holder;
    if (find_holder(walk->pool, &publication->vm, &holder) && !ppn_node_id_equal(&holder.id, host))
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
        struct node_member holder;
        if (!find_holder(pool, &port->publication.vm, &holder) ||
            ppn_node_id_equal(&holder.id, &port->listed_by))
            continue;
        struct ppn_instant now = os_now(pool->loop);
        port->until = ppn_earlier(port->until, ppn_after(now, ppn_seconds(NODE_TRANSIT_S)));
        if (!ppn_due(port->until, now) && use(&walk, port, &holder.id))
            again = ppn_earlier(again, port->until);
    }
    return again;
}
