// SPDX-License-Identifier: ISC
#include "node/mesh/guests.h"

#include <stdio.h>
#include <string.h>

#include "pool/admission/admission.h"
#include "lib/model/endpoint.h"
#include "lib/base/step.h"
#include "node/pool/guest_range.h"
#include "node/pool/pool.h"

void node_guests_read(const struct node_pool *pool, struct wg_guests *guests,
                      struct node_guests_problem *problem)
{
    static struct os_net_networks networks;
    struct ppn_failure why = {0};
    *guests = (struct wg_guests){0};
    *problem = (struct node_guests_problem){0};
    if (pool->options.mesh == NODE_MESH_PLAIN)
        return;
    const struct admission_range range = admission_guest_range(pool->log);
    const struct admission_member *self = admission_member_by_id(pool->log, &pool->identity.id);
    node_guest_ranges(pool, guests->range4, &guests->range4_bits, guests->network6);
    if (self == NULL)
        return;
    if (!ppn_address_is_ipv4(self->guests4)) {
        (void)snprintf(problem->text, sizeof(problem->text),
                       "no IPv4 addresses are left for the VMs of this machine: new ones have IPv6 "
                       "only, and cannot reach the internet");
        problem->advice = PPN_NEXT_OR(PPN_STEP(REVOKE), PPN_STEP(REJOIN));
        ppn_advise(
            problem->fix, sizeof(problem->fix), &problem->advice,
            "revoke machines that are gone ({next}); then give this one a new identity: {other}");
        return;
    }
    os_net_ipv4_networks(&networks);
    node_guest_range_narrow(&range, &networks);
    if (node_guest_range_fits(&range, &networks, pool->options.interface, &why) != PPN_OK) {
        (void)ppn_text_copy(problem->text, sizeof(problem->text), why.text);
        (void)ppn_text_copy(
            problem->fix, sizeof(problem->fix),
            "give that network other addresses; until then, VMs here have only IPv6 in the mesh");
        return;
    }
    memcpy(guests->own4, self->guests4, sizeof(guests->own4));
    guests->own4[15] = 1;
}
