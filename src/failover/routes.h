// SPDX-License-Identifier: ISC
#pragma once

/* The routes of this folder. X(NAME) stands for `node_action_NAME` (node/api/action.h). */
#define FAILOVER_ROUTES(X)                                                                         \
    X(thaw)                                                                                        \
    X(what_if)                                                                                     \
    X(what_if_node)                                                                                \
    X(takeover)                                                                                    \
    X(takeover_report)                                                                             \
    X(takeover_order)
