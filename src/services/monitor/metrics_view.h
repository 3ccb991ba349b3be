// SPDX-License-Identifier: ISC
#pragma once

/* The latest metrics of all machines and VMs, for one answer. Names come from the log and the
 * directory, so a member can add numbers only to its own machine and to its own VMs. */

#include "lib/model/vm.h"
#include "node/pool/flows.h"
#include "services/monitor/core/bottleneck.h"
#include "services/monitor/core/metrics.h"
#include "services/monitor/reports.h"

struct api_request;

struct node_metrics_machine {
    struct ppn_node_id id;
    const char *name;
    struct node_report report;
    bool hidden; /* this node has no permission to see its metrics */
    bool alive;
    struct metrics_machine machine; /* without a report, only the values from gossip */
    enum ppn_power power;
    bool lid_closed, throttled;
};

struct node_metrics_vm {
    struct ppn_request_id id;
    char name[PPN_NAME_MAX + 1];
    const struct node_metrics_machine *on;
    enum ppn_vm_state state;
    struct ppn_vm_sizes sizes;
    struct ppn_disk_usage usage;
    const struct metrics *metrics;         /* or NULL */
    struct bottlenecks bottlenecks;        /* unknown unless it runs and its machine reports */
    int64_t replica_age_ms, backup_age_ms; /* -1 if there is none */
    bool sync, in_sync;                    /* `sync` means that the replica should be in sync now */
};

/* Both lists are sorted by name. */
struct node_metrics_view {
    const struct node_flows *flows;
    uint32_t machine_count, vm_count;
    struct node_metrics_machine *machines;
    struct node_metrics_vm *vms;
};

/* Gathers the reports, then calls `answer` unless the client has disconnected. */
typedef void node_metrics_answer_fn(const struct node_metrics_view *view,
                                    struct api_request *request);
void node_metrics_serve(const struct node_flows *flows, struct api_request *request,
                        node_metrics_answer_fn *answer);
