// SPDX-License-Identifier: ISC
#pragma once

/* Samples the counters of this machine and its VMs into the metrics store (services/monitor/core/metrics_store.h), at each
 * full minute and on request. It saves the store in STATE/figures. */

#include "services/monitor/core/metrics_store.h"

struct node_pool;
struct node_sampler;
struct vm_host;

enum {
    NODE_SAMPLE_FRESH_MS = 1000, /* the least time between two samples */
    NODE_METRICS_SAVE_MINUTES = 15
};

struct node_sampler_config {
    const struct node_pool *pool;
    const struct vm_host *host;
    void *context;
    void (*sampled)(void *context);
};

/* Reads the file. Returns NULL if memory runs out. */
struct node_sampler *node_sampler_open(const struct node_sampler_config *config);
/* Writes the file. NULL is allowed. */
void node_sampler_close(struct node_sampler *sampler);

/* Returns true if a sample is in progress. `sampled` is then called, unless the machine's disk
 * hangs. */
bool node_sampler_refresh(struct node_sampler *sampler);

const struct metrics_store *node_sampler_store(const struct node_sampler *sampler);
/* Gets the machine's latest metrics and sizes, and returns their age in ms. */
uint32_t node_sampler_machine(const struct node_sampler *sampler, struct metrics_machine *machine);
