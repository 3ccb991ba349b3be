// SPDX-License-Identifier: ISC
#include "lib/model/move_advice.h"

struct ppn_step ppn_move_step(const struct ppn_vm_config *config)
{
    bool pinned = config->demand.node[0] != '\0';

    return pinned ? PPN_STEP(MOVE, config->name) : PPN_STEP(MOVE_AWAY, config->name);
}

void ppn_move_adapt(const struct ppn_vm_config *config, struct ppn_advice *advice)
{
    if (advice->next.action == PPN_ACTION_MOVE_AWAY)
        advice->next = ppn_move_step(config);
    if (advice->other.action == PPN_ACTION_MOVE_AWAY)
        advice->other = ppn_move_step(config);
}
