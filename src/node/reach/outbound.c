// SPDX-License-Identifier: ISC
#include "node/reach/outbound.h"

#include "lib/model/endpoint.h"
#include "lib/model/rights.h"
#include "node/pool/pool.h"
#include "node/pool/rented.h"
#include "node/reach/transit.h"
#include "vm/host/vm_host.h"
#include "vm/net/vm_nic.h"

/* ---- the pool's addresses ---- */

struct search {
    const struct node_pool *pool;
    const struct node_directory *directory;
    struct vm_pool_addresses *addresses; /* gets all addresses; may be NULL */
    struct ppn_outbound_rule wanted;
    struct node_address_owner owner; /* of the first address in `wanted` */
};

static void add_address(struct search *search, uint32_t address, enum node_address_use use,
                        const char *name)
{
    struct ppn_outbound_rule single = {.address = address, .bits = 32};

    if (search->addresses != NULL) {
        vm_pool_addresses_add(search->addresses, address);
    } else if (search->owner.name[0] == '\0' && vm_ranges_overlap(search->wanted, single)) {
        search->owner.use = use;
        (void)ppn_text_copy(search->owner.name, sizeof(search->owner.name), name);
    }
}

static uint32_t ipv4_of(const uint8_t address[static 16])
{
    return ppn_address_is_ipv4(address) ? ppn_read_u32(address + 12) : 0;
}

/* An observed address is that of the member's router. A rented machine's LAN is never the VM's. */
static void add_member(struct search *search, const struct node_member *member)
{
    bool rented = (member->rights & PPN_RIGHT_RENTED) != 0;
    struct ppn_profile profile;

    if (!node_profile_by_id(search->pool, &member->id, &profile))
        return;

    for (uint32_t i = 0; i < profile.candidate_count; i++) {
        enum ppn_endpoint_kind kind = profile.candidates[i].kind;
        if (kind == PPN_ENDPOINT_PUBLIC || (kind == PPN_ENDPOINT_LAN && !rented))
            add_address(search, ipv4_of(profile.candidates[i].endpoint.address),
                        NODE_ADDRESS_OF_MACHINE, member->name);
    }
}

static bool add_vm(void *context, const struct node_vm *vm)
{
    struct search *search = context;

    if (node_member_is_own(search->pool, &vm->node))
        add_address(search, ppn_read_u32(vm->info.status.report.lan.address),
                    NODE_ADDRESS_OF_LAN_INTERFACE, vm->info.config.name);
    return true;
}

/* The VMs in the lists of other machines do not have their ports. Each of the owner's machines gets
 * those separately, even the ports of VMs that it may not list. */
static void add_port(void *context, const struct ppn_publication *port,
                     const struct ppn_node_id *host)
{
    struct search *search = context;
    char id[PPN_UUID_TEXT];
    struct node_vm vm;

    if (!node_member_is_own(search->pool, host))
        return;

    bool named =
        search->addresses == NULL && node_vm_by_id(search->directory, &port->vm, &vm) == PPN_OK;
    ppn_request_id_text(&port->vm, id);
    add_address(search, ipv4_of(port->address), NODE_ADDRESS_OF_PORT,
                named ? vm.info.config.name : id);
}

static void add_all(struct search *search, const struct ppn_node_id *machine)
{
    struct node_member member;

    for (uint32_t cursor = 0; node_member_next(search->pool, &cursor, &member);)
        add_member(search, &member);
    node_transit_vms_seen_by(search->pool, search->directory, machine, add_vm, search);
    node_publication_each(search->directory, add_port, search);
}

static const struct vm_pool_addresses *pool_addresses(const struct node_pool *pool,
                                                      const struct node_directory *directory,
                                                      const struct ppn_node_id *machine)
{
    static struct vm_pool_addresses addresses;

    addresses = (struct vm_pool_addresses){};
    add_all(&(struct search){.pool = pool, .directory = directory, .addresses = &addresses},
            machine);
    return &addresses;
}

void node_outbound_update(const struct node_pool *pool, const struct node_directory *directory,
                          struct vm_host *host)
{
    struct vm_nic *nic = vm_host_nic(host);

    if (nic != NULL)
        vm_nic_pool_addresses(nic, pool_addresses(pool, directory, &pool->identity.id));
}

struct vm_closed node_outbound_closed(const struct node_pool *pool,
                                      const struct node_directory *directory,
                                      const struct ppn_node_id *machine)
{
    static uint8_t range4[16];
    uint8_t network6[16];
    struct vm_closed closed = {.addresses = pool_addresses(pool, directory, machine)};

    if (pool->phase == NODE_MEMBER) {
        node_guest_ranges(pool, range4, &closed.range4_bits, network6);
        closed.range4 = range4;
    }
    return closed;
}

struct node_address_owner node_outbound_owner(const struct node_pool *pool,
                                              const struct node_directory *directory,
                                              struct ppn_outbound_rule rule)
{
    struct search search = {.pool = pool, .directory = directory, .wanted = rule};

    add_all(&search, &pool->identity.id);
    return search.owner;
}

/* ---- new rules ---- */

static enum ppn_error refuse(struct ppn_outbound_rule rule, struct node_address_owner owner,
                             struct ppn_failure *failure)
{
    char text[PPN_OUTBOUND_RULE_TEXT];

    ppn_outbound_text(rule, text);
    if (owner.use == NODE_ADDRESS_OF_GUESTS)
        return ppn_fail(failure, PPN_ERROR_INVALID,
                        "the rule %s can never apply, because the pool's VMs use that range. To "
                        "reach another VM, put both VMs in the same group",
                        text);
    if (owner.use == NODE_ADDRESS_OF_MACHINE)
        return ppn_fail(failure, PPN_ERROR_INVALID,
                        "the rule %s can never apply, because that address belongs to the pool's "
                        "machine %s. Use a device with an address of its own, or move the service "
                        "into a VM of the same group",
                        text, owner.name);
    return ppn_fail(failure, PPN_ERROR_INVALID,
                    "the rule %s can never apply, because that address belongs to the VM %s. Put "
                    "both VMs in the same group, and connect to %s.ppn",
                    text, owner.name, owner.name);
}

static bool has_rule(const struct ppn_outbound_rules *rules, struct ppn_outbound_rule rule)
{
    for (uint32_t i = 0; i < rules->count; i++)
        if (ppn_outbound_covers(rules->list[i], rule) && ppn_outbound_covers(rule, rules->list[i]))
            return true;
    return false;
}

enum ppn_error node_outbound_check(const struct node_pool *pool,
                                   const struct node_directory *directory,
                                   const struct ppn_firewall *stored,
                                   const struct ppn_firewall *wanted, struct ppn_failure *failure)
{
    struct ppn_outbound_rules old = ppn_outbound_rules(stored != NULL ? stored->outbound : "");
    struct ppn_outbound_rules rules = ppn_outbound_rules(wanted->outbound);

    if (rules.count == 0 || pool->phase != NODE_MEMBER)
        return PPN_OK;

    struct vm_closed closed = node_outbound_closed(pool, directory, &pool->identity.id);
    for (const struct ppn_outbound_rule *rule = rules.list; rule < rules.list + rules.count; rule++)
        if (!has_rule(&old, *rule) && vm_closed_covers(&closed, *rule))
            return refuse(*rule, node_outbound_owner(pool, directory, *rule), failure);
    return PPN_OK;
}
