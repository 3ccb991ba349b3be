// SPDX-License-Identifier: ISC
#pragma once

#include <stdint.h>

struct node_flows;

/* Changes when this node takes another path or relay to a member, and not with round trips. */
uint64_t node_paths_digest(const struct node_flows *flows);
