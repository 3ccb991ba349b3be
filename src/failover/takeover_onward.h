// SPDX-License-Identifier: ISC
#pragma once

/* Where an encrypted VM goes when the holder of its replica must not run it. */

#include "base/vm.h"
#include "node/pool/flows.h"

struct node_onward {
    char node[PPN_NAME_MAX + 1];      /* a machine that is not rented */
    uint64_t need_bytes, free_bytes;  /* of its memory */
    char no_room[PPN_REASON_MAX + 1]; /* why the VM could not start there now, or "" */
};

/* Returns false if no unrented machine takes the VM; `why` then has the cause. */
bool node_takeover_find_onward(const struct node_flows *flows, const struct ppn_demand *wanted,
                               const struct ppn_node_id *dead, struct node_onward *onward,
                               char why[static PPN_REASON_MAX + 1]);
