// SPDX-License-Identifier: ISC
#include "node/reach/routing.h"

#include <stdlib.h>
#include <string.h>

#include "lib/base/assert.h"
#include "lib/base/log.h"
#include "node/pool/pool.h"
#include "node/pool/rented.h"
#include "node/reach/handover.h"
#include "node/vms/own_vms.h"
#include "pool/admission/admission.h"
#include "vm/net/vm_nic.h"
#include "wg/wg.h"

struct node_routing {
    struct node_routing_config config;
    struct node_handover handover;
    struct os_closure proceed;
    struct vm_crossings crossings;
};

static struct vm_nic *nic_of(const struct node_routing *routing)
{
    return vm_host_nic(node_own_vms_host(routing->config.own_vms));
}

/* Running out of memory is fatal here, as it is for the log. */
static struct node_routes read_routes(const struct node_pool *pool)
{
    struct node_route *list = calloc(pool->loan_count + 1, sizeof(*list));
    PPN_ASSERT(list != NULL);
    for (uint32_t i = 0; i < pool->loan_count; i++) {
        const struct admission_loan *loan = &pool->loans[i];
        list[i] = (struct node_route){.to = loan->to,
                                      .trusted = node_member_is_own(pool, &loan->to),
                                      .home_trusted = node_member_is_own(pool, &loan->home)};
        memcpy(list[i].guest.ipv4, loan->ipv4, sizeof(loan->ipv4));
        memcpy(list[i].guest.ipv6, loan->ipv6, sizeof(loan->ipv6));
    }
    return (struct node_routes){list, pool->loan_count};
}

static void route(const struct node_routing *routing)
{
    const struct node_routes *routed = &routing->handover.routed;
    size_t count = 2 * (size_t)routed->count;
    struct wg_single *singles = calloc(count + 1, sizeof(*singles));
    PPN_ASSERT(singles != NULL);
    for (size_t i = 0; i < count; i++) {
        const struct node_route *one = &routed->list[i / 2];
        singles[i].node = one->to;
        memcpy(singles[i].address, i % 2 == 0 ? one->guest.ipv6 : one->guest.ipv4, 16);
    }
    routing->config.route(routing->config.context, singles, count);
}

static void proceed_soon(void *context)
{
    struct node_routing *routing = context;
    os_defer(routing->config.pool->loop, &routing->proceed);
}

static void proceed(void *context)
{
    struct node_routing *routing = context;
    struct vm_nic *nic = nic_of(routing);
    bool overflowed = routing->crossings.overflow;
    if (routing->config.is_routed(routing->config.context))
        node_handover_routed(&routing->handover);
    node_handover_crossings(&routing->handover, &routing->crossings);
    if (routing->crossings.overflow && !overflowed)
        ppn_log(PPN_LOG_ERROR, "vm-network",
                "text=\"more than %d VMs have moved to or from rented machines, or from revoked "
                "ones: VMs here cannot reach those on other machines\"",
                VM_CROSSINGS_MAX);
    if (nic != NULL)
        vm_nic_crossings(nic, &routing->crossings, proceed_soon, routing);
    if ((nic == NULL || vm_nic_crossings_loaded(nic)) &&
        node_handover_firewall_loaded(&routing->handover))
        route(routing);
}

void node_routing_changed(struct node_routing *routing)
{
    if (routing == NULL)
        return;
    bool at_once = !routing->config.has_mesh(routing->config.context);
    node_handover_want(&routing->handover, read_routes(routing->config.pool), at_once);
    if (at_once)
        route(routing);
    proceed(routing);
}

void node_routing_routed(struct node_routing *routing)
{
    if (routing != NULL)
        proceed_soon(routing);
}

enum ppn_error node_routing_open(const struct node_routing_config *config,
                                 struct node_routing **out, struct ppn_failure *failure)
{
    struct node_routing *routing = calloc(1, sizeof(*routing));
    if (routing == NULL)
        return ppn_fail(failure, PPN_ERROR_NO_MEMORY, "out of memory");
    routing->config = *config;
    os_closure_init(&routing->proceed, proceed, routing);
    *out = routing;
    return PPN_OK;
}

void node_routing_close(struct node_routing *routing)
{
    if (routing == NULL)
        return;
    if (nic_of(routing) != NULL)
        vm_nic_crossings(nic_of(routing), &routing->crossings, NULL, NULL);
    os_defer_cancel(routing->config.pool->loop, &routing->proceed);
    node_handover_free(&routing->handover);
    free(routing);
}
