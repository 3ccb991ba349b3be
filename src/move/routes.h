// SPDX-License-Identifier: ISC
#pragma once

/* The routes of this folder. X(NAME) stands for `node_action_NAME` (node/api/action.h). */
#define MOVE_ROUTES(X)                                                                             \
    X(drain)                                                                                       \
    X(move)
