// SPDX-License-Identifier: ISC
#include "node/vms/spawn/spawn_members.h"

#include <stdlib.h>

#include "lib/os/os_clock.h"
#include "node/pool/pool.h"
#include "node/vms/directory.h"
#include "node/vms/spawn/spawn.h"

/* A member without `operate` counts as running the VM only if a trusted signature confirms that. */
static bool is_doubted(const struct node_pool *pool, struct node_directory *directory,
                       const struct node_member *member, const struct ppn_request_id *id)
{
    struct node_vm vm;
    return (member->rights & PPN_RIGHT_OPERATE) == 0 &&
           (node_vm_by_id(directory, id, &vm) != PPN_OK || !node_vm_trusted(pool, &vm) ||
            !ppn_node_id_equal(&vm.node, &member->id));
}

void node_spawn_members(struct node_pool *pool, struct node_directory *directory,
                        struct node_spawn *spawn, const struct fleet_action *action)
{
    struct fleet_event event = {.kind = FLEET_EVENT_MEMBERS, .request = action->request};
    struct node_member member;
    uint32_t cursor = 0, members = 0;
    int64_t wall = os_clock_wall().unix_ms;
    while (node_member_next(pool, &cursor, &member))
        members++;
    struct fleet_member *list = calloc(members + 1, sizeof(*list));
    if (list == NULL) {
        node_fatal(pool, "requests", "out of memory");
        return;
    }
    cursor = 0;
    while (event.count < members && node_member_next(pool, &cursor, &member)) {
        struct fleet_member *row = &list[event.count];
        struct gossip_member seen;
        if (ppn_node_id_equal(&member.id, &pool->identity.id))
            continue;
        *row = (struct fleet_member){.id = member.id,
                                     .name = member.name,
                                     .doubted =
                                         is_doubted(pool, directory, &member, &action->request)};
        if (node_gossip_member(pool, &member.id, &seen) == PPN_OK) {
            row->reachable = seen.state == GOSSIP_ALIVE || seen.state == GOSSIP_SUSPECT;
            if (seen.heard.ns != INT64_MIN)
                row->last_heard_unix_ms =
                    wall - ppn_to_ms(ppn_between(seen.heard, os_now(pool->loop)));
            if (seen.state == GOSSIP_LEFT)
                continue;
        }
        event.count++;
    }
    event.members = list;
    node_spawn_event(spawn, &event);
    free(list);
}
