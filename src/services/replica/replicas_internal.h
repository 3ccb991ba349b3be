// SPDX-License-Identifier: ISC
#pragma once

/* The state that the files behind replicas.h share. Each section of that header has its own file.
 * These files read the cores' state, and change it only through the cores' functions. */

#include "services/replica/absent_replicas.h"
#include "services/replica/missing_vms.h"
#include "services/replica/replicas.h"
#include "services/replica/senders.h"
#include "services/replica/targets.h"

struct node_replicas {
    const struct node_flows *flows;
    struct node_senders senders;
    struct node_targets targets;
    struct node_absent_replicas absent;
    struct node_missing_list missing;
    struct node_missing_hook missing_hook;
};
