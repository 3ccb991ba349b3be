// SPDX-License-Identifier: ISC
#pragma once

/* Applies lib/transfer/transfer_pace.h and the setting transfer-rate to one connection. It belongs to
 * one thread, and never waits. */

#include "lib/transfer/transfer_pace.h"
#include "node/transfer/jobs.h"

/* Initialise it with zeros. */
struct node_pacer {
    struct transfer_pace pace;
    struct ppn_instant next;
    uint64_t acked_bytes;
    bool sending; /* this connection is counted in jobs->sending */
};

/* Call it at least every TRANSFER_PACE_TICK_MS while sending. Returns false if the connection has
 * ended. */
bool node_pacer_tick(struct node_pacer *pacer, struct node_transfer_jobs *jobs, int fd);
void node_pacer_end(struct node_pacer *pacer, struct node_transfer_jobs *jobs);
