// SPDX-License-Identifier: ISC
#pragma once

/* The routes of this folder. X(NAME) stands for `node_action_NAME` (node/api/action.h). */
#define CHANGE_ROUTES(X)                                                                           \
    X(stop)                                                                                        \
    X(kill)                                                                                        \
    X(start)                                                                                       \
    X(restart)                                                                                     \
    X(change)                                                                                      \
    X(remove)                                                                                      \
    X(snapshots)                                                                                   \
    X(snapshot)                                                                                    \
    X(snapshot_remove)                                                                             \
    X(encrypt_plan)                                                                                \
    X(encrypt)                                                                                     \
    X(revert)
