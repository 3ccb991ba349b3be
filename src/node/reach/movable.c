// SPDX-License-Identifier: ISC
#include "node/reach/movable.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "lib/base/assert.h"
#include "lib/base/step.h"
#include "lib/model/endpoint.h"
#include "lib/os/os_address.h"
#include "node/pool/pool.h"
#include "node/reach/answering.h"
#include "node/vms/outbound_lan.h"
#include "node/vms/vm_owner.h"

struct move {
    const struct node_pool *pool;
    const struct ppn_vm_config *config;
    struct node_member source, target;
    struct node_reach_notes *notes;
    struct ppn_failure *failure;
};

__attribute__((format(printf, 3, 4))) static void
note(const struct move *move, struct ppn_advice advice, const char *format, ...)
{
    va_list arguments;
    PPN_ASSERT(move->notes->count < NODE_REACH_NOTES_MAX);
    move->notes->advice[move->notes->count] = advice;
    va_start(arguments, format);
    ppn_vadvise(move->notes->list[move->notes->count++], NODE_REACH_NOTE_TEXT, &advice, format,
                arguments);
    va_end(arguments);
}

/* The arguments of these two steps are written into the sentence itself, because a domain may be
 * too long for a step's argument. */
#define PUBLISH_AGAIN PPN_NEXT_OR(PPN_STEP(UNPUBLISH_ANY), PPN_STEP(REPUBLISH))

static bool is_rented(const struct node_member *member)
{
    return (member->rights & PPN_RIGHT_RENTED) != 0;
}

static void note_location(const struct move *move)
{
    const char *name = move->config->name, *target = move->target.name;
    if (is_rented(&move->target) && !is_rented(&move->source))
        note(move, PPN_CAUSE(NONE),
             "%s is rented, and its provider can read the VM. There, %s cannot reach other VMs or "
             ".ppn names, and other VMs and phones cannot reach it. Your machines and its "
             "published ports still can",
             target, name);
    else if (!is_rented(&move->target) && is_rented(&move->source) &&
             !move->config->demand.encrypted)
        note(move, PPN_CAUSE(NONE),
             "on %s, %s can reach the VMs of its group. The provider of %s could have changed it, "
             "and knows its login keys; only a clone gets new ones",
             target, name, move->source.name);
    if (move->config->demand.firewall.outbound[0] != '\0' &&
        !node_same_lan(move->pool, &move->source.id, &move->target.id))
        note(move, PPN_CAUSE(NONE),
             "%s is on another network than %s. The outbound rules of %s apply only on the network "
             "for which they were set",
             target, move->source.name, name);
}

/* Warns that a publication stays on the source. It cannot follow the VM, because its port may be in
 * use on the target. */
static void note_stays(const struct move *move, const struct ppn_publication *publication)
{
    const char *name = move->config->name, *source = move->source.name;
    const char *domain = publication->domain, *udp = publication->udp ? "/udp" : "";
    if (domain[0] != '\0')
        note(move, PUBLISH_AGAIN,
             "%s stays on %s, which must stay on. To change that: {next} %s %s, {other} %s "
             "--domain %s%s --on NODE, and point the domain to the address of NODE",
             domain, source, name, domain, name, domain,
             ppn_publication_is_internal(publication) ? " --internal" : "");
    else
        note(move, PUBLISH_AGAIN,
             "port %u%s stays on %s, which must stay on; open connections drop once. To change "
             "that: {next} %s %u%s, then {other} %s %u:%u%s --on %s",
             publication->port, udp, source, name, publication->port, udp, name, publication->port,
             publication->vm_port, udp, move->target.name);
}

/* Whether a machine other than the source can serve the port in the LAN of `location`. */
static bool has_successor(const struct move *move, const struct ppn_publication *publication,
                          const struct ppn_profile *location)
{
    struct node_lan lan = node_publication_lan(publication);
    struct node_member member;
    struct ppn_profile profile;
    uint32_t cursor = 0;
    while (node_member_next(move->pool, &cursor, &member))
        if (!ppn_node_id_equal(&member.id, &move->source.id) && !is_rented(&member) &&
            node_profile_by_id(move->pool, &member.id, &profile) &&
            node_lan_in(&lan, &profile, location))
            return true;
    return false;
}

static enum ppn_error check_lan_port(const struct move *move,
                                     const struct ppn_publication *publication)
{
    const char *name = move->config->name, *udp = publication->udp ? "/udp" : "";
    struct node_lan lan = node_publication_lan(publication);
    struct ppn_profile before, after;
    char address[OS_ENDPOINT_TEXT];
    os_address_text(publication->address, address);
    if (!node_publication_place(move->pool, publication, &move->source.id, &before))
        return PPN_OK; /* the port is not served before the move either */
    char port[sizeof("65535/udp")];
    (void)snprintf(port, sizeof(port), "%u%s", publication->port, udp);
    if (!node_publication_place(move->pool, publication, &move->target.id, &after))
        return ppn_fail_with(move->failure, PPN_ERROR_CONFLICT, PPN_NEXT(UNPUBLISH, name, port),
                             "port %s of %s would be lost: several of your networks have addresses "
                             "like %s, and %s is on none of them. First: {next}",
                             port, name, address, move->target.name);
    if (!node_lan_in(&lan, &before, &after))
        note(move, PPN_NEXT(LIST_PUBLISHED),
             "port %u%s at %s goes to another network with the same addresses; see {next}",
             publication->port, udp, address);
    else if (!has_successor(move, publication, &after))
        note(
            move, PUBLISH_AGAIN,
            "port %u%s stays at %s, and needs %s: no other machine of yours is in that network. To "
            "change that: {next} %s %u%s, then {other} %s %u:%u%s --on NODE",
            publication->port, udp, address, move->source.name, name, publication->port, udp, name,
            publication->port, publication->vm_port, udp);
    return PPN_OK;
}

static enum ppn_error check_ports(const struct move *move)
{
    for (uint32_t i = 0; i < move->config->publication_count; i++) {
        const struct ppn_publication *publication = &move->config->publications[i];
        enum ppn_error error = PPN_OK;
        if (ppn_node_id_is_zero(&publication->node))
            error = check_lan_port(move, publication);
        else if (node_member_was(move->pool, &move->source.id, &publication->node))
            note_stays(move, publication);
        if (error != PPN_OK)
            return error;
    }
    return PPN_OK;
}

/* Whether the VM has an address that does not belong to it. The target would refuse such a VM. */
static bool has_foreign_address(const struct move *move, const struct ppn_vm_info *info)
{
    struct ppn_vm_info own = *info;
    node_vm_own_addresses(move->pool, &move->source, &own);
    return memcmp(&own.status.address, &info->status.address, sizeof(own.status.address)) != 0;
}

enum ppn_error node_reach_movable(const struct node_pool *pool, const struct node_vm *vm,
                                  const struct ppn_node_id *target, struct node_reach_notes *notes,
                                  struct ppn_failure *failure)
{
    const struct ppn_vm_config *config = &vm->info.config;
    struct move move = {.pool = pool, .config = config, .notes = notes, .failure = failure};
    notes->count = 0;
    if (!node_member_by_id(pool, &vm->node, &move.source) ||
        !node_member_by_id(pool, target, &move.target))
        return ppn_fail_with(failure, PPN_ERROR_NOT_FOUND, PPN_NEXT(LIST_NODES),
                             "that machine is not a member; see {next}");
    if (has_foreign_address(&move, &vm->info))
        return ppn_fail_with(failure, PPN_ERROR_CONFLICT, PPN_NEXT(CLONE, config->name),
                             "%s has an address that is not its own, so it cannot move; a clone "
                             "gets new addresses: see {next}",
                             config->name);
    if (config->no_network)
        return PPN_OK;
    if (config->demand.lan && is_rented(&move.target))
        return ppn_fail(failure, PPN_ERROR_CONFLICT,
                        "%s has a LAN interface, and %s is rented; choose one of your own machines",
                        config->name, move.target.name);
    if (!ppn_address_is_zero(vm->info.status.address.ipv4) &&
        ppn_address_is_zero(move.target.guests4))
        note(&move, PPN_CAUSE(NONE),
             "%s has no IPv4 addresses for VMs: other machines reach %s by IPv6 only",
             move.target.name, config->name);
    note_location(&move);
    return check_ports(&move);
}
