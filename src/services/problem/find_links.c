// SPDX-License-Identifier: ISC
#include "lib/os/os_address.h"
#include "services/address/addresses.h"
#include "services/problem/core/evaluate_link.h"
#include "services/problem/parts.h"

enum { UDP4_HEADERS = 28, UDP6_HEADERS = 48 };

static void read_path(const struct node_mesh *mesh, const struct ppn_node_id *id,
                      struct problem_link *link)
{
    const struct path *core = node_mesh_core(mesh, id);
    link->no_path =
        core != NULL && path_state(core) == PATH_UNANSWERED && !node_mesh_reaches(mesh, id);

    const struct path_candidate *path = node_mesh_proven_path(mesh, id);
    if (path != NULL && path_candidate_mtu(path) == 1)
        link->needed_mtu = PATH_MTU_MIN + PATH_MTU_HEADER +
                           (os_endpoint_is_ipv4(&path->endpoint) ? UDP4_HEADERS : UDP6_HEADERS);
}

static void evaluate_member(const struct node_flows *flows, const struct ppn_node_id *id,
                            struct problem_list *list)
{
    struct ppn_profile profile;
    struct gossip_member seen;
    if (node_gossip_member(flows->pool, id, &seen) != PPN_OK || seen.state == GOSSIP_LEFT ||
        !node_profile_by_id(flows->pool, id, &profile))
        return;

    char address[OS_ENDPOINT_TEXT], rule[ADDRESS_RULE_TEXT] = "";
    struct problem_link link = {.subject = node_problem_subject(flows->pool, id),
                                .address = address,
                                .alive = seen.state == GOSSIP_ALIVE,
                                .down = seen.state != GOSSIP_ALIVE && seen.state != GOSSIP_SUSPECT,
                                .outdated = node_addresses_outdated(flows->addresses, id),
                                .rule = rule};
    struct ppn_endpoint at = node_addresses_current(flows->addresses, id);
    os_address_text(at.address, address);
    read_path(flows->mesh, id, &link);
    link.lost_on_lan = node_addresses_lost_on_lan(flows->addresses, id);

    if (address_profile(flows->pool, id).relay_port != 0 && at.port != 0) {
        struct address_ports ports = address_ports_of(&profile, at.port);
        link.remote_relay = !node_mesh_on_link(flows->mesh, at.address);
        link.blocked = node_addresses_blocked(flows->addresses, id) & ports.used;
        address_rule(&ports, link.blocked, rule);
    }
    problem_evaluate_link(list, &link);
}

void node_problems_find_in_links(const struct node_flows *flows, struct problem_list *list)
{
    struct node_member member;
    if (flows->pool->phase != NODE_MEMBER || flows->addresses == NULL)
        return;

    for (uint32_t cursor = 0; node_member_next(flows->pool, &cursor, &member);)
        evaluate_member(flows, &member.id, list);
    problem_blame_relays(list);
}
