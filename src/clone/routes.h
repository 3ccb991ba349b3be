// SPDX-License-Identifier: ISC
#pragma once

/* The routes of this folder. X(NAME) stands for `node_action_NAME` (node/api/action.h). */
#define CLONE_ROUTES(X)                                                                            \
    X(clone)                                                                                       \
    X(export)                                                                                      \
    X(import)                                                                                      \
    X(files)                                                                                       \
    X(files_remove)                                                                                \
    X(file_get)                                                                                    \
    X(file_put)
