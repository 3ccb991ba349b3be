// SPDX-License-Identifier: ISC
#pragma once

/* The shell around replica/core/replica_sync.h for one feed. It opens the tunnel of each write log,
 * measures it, and gives the sender its orders. */

#include "replica/replicas.h"
#include "vm/write_log/vm_write_log_probe.h"

struct node_feed;

/* What the feeds of one node share. */
struct node_sync_shared {
    struct node_replicas_leases leases;
    const struct node_feed *probing; /* two probes at once would each see half of the link */
};

struct node_feed_sync {
    struct replica_sync core;
    struct node_sync_shared *shared;
    enum ppn_sync_state state;
    enum ppn_cause cause, fault; /* what people see; the last failure of a log or a probe */
    int64_t ended_ms;            /* when the last log did */
    int64_t fine_ms;             /* when the VM was last in step, or did not run */
    bool overdue;

    struct node_tunnel *tunnel;
    struct ppn_node_id peer;
    int fd;         /* of the tunnel, once the holder has dialled */
    uint64_t log;   /* the id that the tunnel is for */
    int64_t ask_ms; /* when to ask the holder for it again; 0: it has dialled */
    bool asked;     /* a person waits for the cost */
    struct vm_write_log_probe probe;
    struct write_log_cost cost; /* these three are of the last probe */
    enum ppn_cause unfit;
    int64_t probed_ms;
};

/* Carries out what the core wants. */
void node_feed_sync_step(struct node_feed *feed, int64_t now_ms);
/* Closes the tunnel, which ends its log. The sender stays. */
void node_feed_sync_close(struct node_feed *feed);
/* See replica_sync_taking. */
bool node_feed_sync_taking(struct node_feed *feed);
/* See node_replicas_measured. */
enum ppn_error node_feed_sync_measured(const struct node_feed *feed, int64_t since_ms,
                                       struct ppn_failure *failure) PPN_CHECK;
