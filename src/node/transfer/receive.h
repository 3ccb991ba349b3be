// SPDX-License-Identifier: ISC
#pragma once

/* The thread of a pull. It dials the members in turn, until the file is complete or it gives up. */

#include <stdatomic.h>

#include "lib/os/os_file.h"
#include "lib/transfer/transfer_retry.h"
#include "node/transfer/dial.h"
#include "node/transfer/part.h"
#include "node/transfer/transfer.h"

struct node_receive {
    /* Set before the thread starts. */
    struct node_dialler dialler;
    struct ppn_hash key, sha256;
    uint64_t size_bytes, max_bytes;
    struct ppn_duration timeout;
    /* this node's name, as its failures are shown on other nodes too */
    char node[PPN_NAME_MAX + 1];
    char path[OS_PATH_MAX];
    uint32_t source_count;
    struct node_dial_target sources[NODE_PULL_SOURCES_MAX];

    /* Written by the loop. */
    const atomic_bool *stop;
    atomic_uint revoked; /* bit N is set if source N is no longer a member */

    /* Read by the loop, for struct node_pull_progress. */
    _Atomic uint64_t done_bytes, total_bytes, data_bytes, received_bytes;
    atomic_bool waiting;

    /* Owned by the thread. Afterwards the loop reads `failure`. */
    struct ppn_failure failure;
    struct transfer_retry retry;
    uint32_t source;
    struct os_tcp tcp;
    struct node_part part;
};

void node_receive_run(struct node_receive *receive);
