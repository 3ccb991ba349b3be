// SPDX-License-Identifier: ISC
#pragma once

/* Reads the counters of this machine and its VMs into a book (monitor/core/book.h): at each full minute,
 * and when somebody asks. It keeps the book in STATE/figures. */

#include "monitor/core/book.h"

struct node_pool;
struct node_sampler;
struct vm_host;

enum {
    NODE_SAMPLE_FRESH_MS = 1000, /* however often it is asked, it samples no more often */
    NODE_FIGURES_SAVE_MINUTES = 15
};

struct node_sampler_config {
    const struct node_pool *pool;
    const struct vm_host *host;
    void *context;
    void (*sampled)(void *context);
};

/* Reads the file. NULL: out of memory. */
struct node_sampler *node_sampler_open(const struct node_sampler_config *config);
/* Writes the file. NULL is allowed. */
void node_sampler_close(struct node_sampler *sampler);

/* True: a sample is on its way, and `sampled` follows unless the machine's disk hangs. */
bool node_sampler_refresh(struct node_sampler *sampler);

const struct figures_book *node_sampler_book(const struct node_sampler *sampler);
/* The latest figures and the sizes of the machine, and their age. */
uint32_t node_sampler_machine(const struct node_sampler *sampler, struct figures_machine *machine);
