// SPDX-License-Identifier: ISC
#pragma once

/* The shell around vm/replica/core/replica_sync.h for one VM. It opens and measures the tunnel of each
 * write log, and sends orders to the log sender (ppn-log-send). */

#include "lib/model/protection.h"
#include "lib/os/os_loop.h"
#include "vm/replica/core/replica_sync.h"
#include "vm/write_log/vm_write_log_probe.h"

/* The interface to the leases. Neither function may call back into src/services/replica. */
struct node_replicas_leases {
    enum replica_sync_lease (*state)(void *context, const struct ppn_request_id *vm);
    void (*changed)(void *context); /* some VM's write log or target may have changed */
    void *context;
};

/* The state that all senders of one node share. */
struct node_sync_shared {
    struct node_replicas_leases leases;
    const struct node_sender_sync *probing; /* two probes at once would each see half of the link */
};

struct node_sender_sync {
    /* The VM's sender (sender.h) sets these. */
    const struct node_flows *flows;
    struct ppn_request_id vm;
    const char *name;
    struct replica_source *rounds;
    struct os_closure *pump;
    struct node_sync_shared *shared;
    bool active;   /* the VM is this node's */
    bool choosing; /* its first target is still to be chosen */

    struct replica_sync core;
    enum ppn_sync_state state;
    /* the cause that users see; the last failure of a log or a probe */
    enum ppn_cause cause, fault;
    bool overdue;
    int64_t ended_ms; /* when the last log ended */
    int64_t fine_ms;  /* when the VM was last in sync, or did not run */

    struct node_tunnel *tunnel;
    struct ppn_node_id peer;
    bool asked;     /* a user is waiting for the measurement */
    int fd;         /* the tunnel's socket, once the target has connected */
    uint64_t log;   /* the id of the log that the tunnel is for */
    int64_t ask_ms; /* when to ask the target for the tunnel again; 0 once it has connected */
    struct vm_write_log_probe probe;
    struct write_log_cost cost; /* these three fields are from the last probe */
    enum ppn_cause unfit;
    int64_t probed_ms;
};

/* Carries out the core's pending work. */
void node_sender_sync_step(struct node_sender_sync *sync, int64_t now_ms);
/* Closes the tunnel, which ends its log. The log sender keeps running. */
void node_sender_sync_close(struct node_sender_sync *sync);
/* See replica_sync_taking and replica_sync_needs_new_point. */
bool node_sender_sync_taking(struct node_sender_sync *sync, bool *new_point);
/* Whether a failover could replay a log on top of the replica's point. */
bool node_sender_sync_may_replay(const struct node_sender_sync *sync);
/* See node_replicas_measured. */
enum ppn_error node_sender_sync_measured(const struct node_sender_sync *sync, int64_t since_ms,
                                         int64_t timeout_ms, struct ppn_failure *failure) PPN_CHECK;
