// SPDX-License-Identifier: ISC
#pragma once

/* The routes of this folder. X(NAME) stands for `node_action_NAME` (node/api/action.h). */
#define REPLICA_ROUTES(X)                                                                          \
    X(protect)                                                                                     \
    X(copy_update)                                                                                 \
    X(copies)                                                                                      \
    X(copy_discard)
