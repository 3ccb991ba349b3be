// SPDX-License-Identifier: ISC
#pragma once

#include <jansson.h>

struct node_flows;

/* The answer of GET /v1/what-if. NULL: out of memory. */
json_t *node_what_if_pool(const struct node_flows *flows);
