// SPDX-License-Identifier: ISC
#include "lib/base/json.h"
#include "services/devices/pcs/sightings.h"
#include "services/devices/people/access.h"
#include "services/devices/people/view.h"
#include "services/problem/parts.h"

/* Reports the first of the device's PCs that is online, but out of its tunnel's reach. */
static void check_device(const struct node_flows *flows, const struct node_device *device,
                         const struct pc_list *online, struct problem_list *list)
{
    const struct problem_subject subject =
        problem_subject(&device->id, sizeof(device->id), device->name);
    struct person person;
    if (!people_find(flows->shared, device->person, &person))
        return;

    json_auto_t *ids = people_reachable_pcs(flows->shared, &person);
    for (const struct pc *pc = online->at; pc < online->at + online->count; pc++) {
        const char *machine =
            ppn_json_has(ids, pc->id) ? people_tunnel_misses(flows, device, pc) : nullptr;
        if (machine != nullptr) {
            PROBLEM_ADD(list, PC_TUNNEL, &subject, pc->name, machine);
            return;
        }
    }
}

/* A PC that is switched off is not a problem. */
void node_problems_find_in_pcs(const struct node_flows *flows, const struct problem_subject *pool,
                               struct problem_list *list)
{
    struct pc_list pcs, online = {};
    struct node_device device;
    pcs_load(flows->shared, &pcs);
    for (const struct pc *pc = pcs.at; pc < pcs.at + pcs.count; pc++) {
        const struct pc_status status = pc_status(flows, pc, nullptr);
        if (status.problem[0] != '\0')
            PROBLEM_ADD(list, PC_UNREACHABLE, pool, pc->name, status.problem);
        if (status.online)
            online.at[online.count++] = *pc;
    }

    for (uint32_t cursor = 0; online.count > 0 && node_device_next(flows->pool, &cursor, &device);)
        check_device(flows, &device, &online, list);
}
