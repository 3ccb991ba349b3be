// SPDX-License-Identifier: ISC
#pragma once

/* The routes of this folder. X(NAME) stands for `node_action_NAME` (node/api/action.h). */
#define MONITOR_ROUTES(X)                                                                          \
    X(figures)                                                                                     \
    X(node_figures)                                                                                \
    X(vm_figures)                                                                                  \
    X(metrics)                                                                                     \
    X(alerts)                                                                                      \
    X(alert_add)                                                                                   \
    X(alert_remove)                                                                                \
    X(alert_test)
