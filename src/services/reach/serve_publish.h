// SPDX-License-Identifier: ISC
#pragma once

struct api_port_view;
struct node_flows;

/* Each published port, as GET /v1/ports shows it. */
typedef void node_port_fn(void *context, const struct api_port_view *view);
void node_port_each(const struct node_flows *flows, node_port_fn *fn, void *context);
