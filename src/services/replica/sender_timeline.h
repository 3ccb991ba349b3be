// SPDX-License-Identifier: ISC
#pragma once

/* Stores a VM's timeline (vm/replica/core/replica_timeline.h) in the VM's folder. */

#include "lib/base/retry.h"
#include "services/replica/replica_link.h"

/* A QEMU process, and the inode of its disk file when that process was first seen. All zeros means
 * that the VM is not running. */
struct node_timeline_guest {
    uint64_t pid, inode;
};

/* Set the first four fields, and zero the rest. */
struct node_sender_timeline {
    const struct node_flows *flows;
    struct ppn_request_id vm;
    struct replica_source *rounds;
    struct os_closure *pump;

    struct replica_timeline stored; /* the timeline that orders carry */
    struct replica_timeline_pace pace;
    uint64_t branch;
    struct node_timeline_guest guest;
    struct timeline_write *write; /* an UPDATE waits while this is set */

    /* failures to read or write the file; each round then tries again */
    struct ppn_streak failures;
    enum ppn_error error; /* the last failure */
};

/* Reads the file, unless it has been read already. Call it before sending orders. A VM whose folder
 * is gone, or whose file is unreadable, has no timeline. */
void node_sender_timeline_load(struct node_sender_timeline *timeline);
/* Starts a new generation if one is due. See replica_timeline_is_due. */
void node_sender_timeline_taken(struct node_sender_timeline *timeline,
                                const struct replica_timeline_round *round);
/* Returns whether the file has been failing for too long, and then fills `failure`. */
bool node_sender_timeline_report(const struct node_sender_timeline *timeline, const char *vm,
                                 struct ppn_failure *failure);
void node_sender_timeline_close(struct node_sender_timeline *timeline);
