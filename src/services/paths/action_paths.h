// SPDX-License-Identifier: ISC
#pragma once

#include <stdint.h>

struct node_flows;

/* A digest of this node's paths and relays, to detect changes. It leaves out round-trip times. */
uint64_t node_paths_digest(const struct node_flows *flows);
