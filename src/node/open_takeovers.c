// SPDX-License-Identifier: ISC
#include "node/node.h"
#include "node/takeover/takeover.h"
#include "node/takeover/takeover_parts.h"
#include "node/vms/own_vms.h"

enum ppn_error node_open_takeovers(struct node *node, struct ppn_failure *failure)
{
    struct node_flows *flows = &node->flows;
    struct node_takeover_parts parts = {.pool = &node->pool,
                                        .peers = flows->peers,
                                        .keys = flows->keys,
                                        .tasks = flows->tasks,
                                        .ownership = flows->ownership,
                                        .directory = flows->directory,
                                        .spawn_target = flows->spawn_target,
                                        .publish = flows->publish,
                                        .replicas = flows->replicas,
                                        .own_vms = flows->own_vms,
                                        .host = node_own_vms_host(flows->own_vms)};
    flows->takeovers = node_takeovers_open(&parts);
    return flows->takeovers != NULL ? PPN_OK
                                    : ppn_fail(failure, PPN_ERROR_NO_MEMORY, "out of memory");
}
