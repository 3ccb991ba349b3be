// SPDX-License-Identifier: ISC
#pragma once

/* Creates the pool's authority (authority.h) if it has none, and follows it. While an authority
 * exists, this node answers its guests. If it can sign, it also keeps a certificate for pool.ppn,
 * whether or not a device connects here. That certificate and its key are only in memory, and are
 * replaced each day. */

#include <jansson.h>

#include "node/pool/flows.h"

/* Returns NULL if memory runs out. */
struct node_https *node_https_open(const struct node_flows *flows);
/* NULL is allowed here and in node_https_members. */
void node_https_close(struct node_https *https);

/* Call this when the members or their permissions have changed. */
void node_https_members(struct node_https *https);

/* Returns {"root","chain","key"} for the web UI, or NULL if there is none. The result is
 * borrowed. */
const json_t *node_https_page(const struct node_https *https);
/* Whether the browser of a device that connects here must use HTTPS. */
bool node_https_required(const struct node_https *https, const struct node_device *device);
/* `changed` is called when the result of node_https_page or https_allows_http changes, or when that
 * of node_https_required may have changed although no setting has. Pass NULL to stop the calls. */
void node_https_watch(struct node_https *https, os_fn *changed, void *context);

/* Returns why certificates are not renewed here, or NULL if there is no problem. */
const char *node_https_problem(const struct node_https *https);
