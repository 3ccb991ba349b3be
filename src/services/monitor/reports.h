// SPDX-License-Identifier: ISC
#pragma once

/* The latest metrics of all members (docs/internals/monitoring.md). Members are queried only when a
 * user asks this node, and their reports are dropped a few minutes after the last request. */

#include "lib/base/error.h"
#include "lib/os/os_loop.h"
#include "services/monitor/core/metrics.h"

struct node_alerts;
struct node_link;
struct node_own_vms;
struct node_peers;
struct node_pool;
struct node_reports;
struct node_sampler;
struct wire_peer_frame;

enum {
    NODE_REPORTS_WAIT_MS = 500, /* a member that once took longer is not waited for */
    NODE_REPORTS_MAX = 256      /* the most members that are queried */
};

struct node_reports_config {
    const struct node_pool *pool;
    struct node_peers *peers;
    const struct node_own_vms *own_vms;
    const struct node_alerts *alerts;
};

/* Also opens the sampler. Returns NULL if memory runs out. */
struct node_reports *node_reports_open(const struct node_reports_config *config);
/* Call it after all waits have ended. NULL is allowed. */
void node_reports_close(struct node_reports *reports);

const struct node_sampler *node_reports_sampler(const struct node_reports *reports);

/* The caller embeds it, and sets the first two fields. */
struct node_reports_wait {
    void *context;
    void (*done)(void *context);
    struct node_reports *reports;
    struct os_timer timer;
    struct node_reports_wait *next;
};

/* Asks for new reports. `done` is called once, from the loop, within NODE_REPORTS_WAIT_MS. */
void node_reports_gather(struct node_reports *reports, struct node_reports_wait *wait);
void node_reports_cancel(struct node_reports_wait *wait);

enum node_report_status {
    NODE_REPORT_OK,
    NODE_REPORT_WAITING, /* its first answer has not arrived yet */
    NODE_REPORT_SILENT   /* it may have an earlier report */
};

struct node_report {
    enum node_report_status status;
    const struct metrics_report *report; /* or NULL; valid until the caller returns to the loop */
    int64_t age_ms;
};

/* Call it from `done`, for each member and for this node. A report may name any VM, so look up only
 * those that the member is known to have. */
struct node_report node_report_of(struct node_reports *reports, const struct ppn_node_id *member);

/* Handles a member's request for metrics (the frame METRICS_WANT). */
void node_reports_frame(struct node_reports *reports, struct node_link *link,
                        const struct wire_peer_frame *frame);
