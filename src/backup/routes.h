// SPDX-License-Identifier: ISC
#pragma once

/* The routes of this folder. X(NAME) stands for `node_action_NAME` (node/api/action.h). */
#define BACKUP_ROUTES(X)                                                                           \
    X(backup)                                                                                      \
    X(backups)                                                                                     \
    X(increment)                                                                                   \
    X(errand)                                                                                      \
    X(places)                                                                                      \
    X(place_add)                                                                                   \
    X(place_forget)                                                                                \
    X(page)                                                                                        \
    X(restore)                                                                                     \
    X(proof)                                                                                       \
    X(schedule)                                                                                    \
    X(schedule_set)                                                                                \
    X(schedule_off)
