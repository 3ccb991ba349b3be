// SPDX-License-Identifier: ISC
#pragma once

/* Probe requests: a member asks another one, through the mesh, to probe its endpoints now. The
 * source address of the datagram is in the mesh, so it proves who sent it. */

#include <stdbool.h>

#include "lib/base/error.h"
#include "lib/base/id.h"

struct node_pool;
struct node_probe_requests;

struct node_probe_requests_config {
    void *context;
    /* moved: the addresses of `by` changed. */
    void (*received)(void *context, const struct ppn_node_id *by, bool moved);
};

enum ppn_error node_probe_requests_open(const struct node_pool *pool,
                                        const struct node_probe_requests_config *config,
                                        struct node_probe_requests **requests,
                                        struct ppn_failure *failure) PPN_CHECK;
void node_probe_requests_close(struct node_probe_requests *requests);

/* NULL is allowed. If the datagram is lost, the path core sends another one later. */
void node_probe_requests_send(struct node_probe_requests *requests, const struct ppn_node_id *to,
                              bool moved);
