// SPDX-License-Identifier: ISC
#pragma once

#include "lib/model/space.h"

struct node_flows;

/* Returns what uses the space on the disk that holds this machine's VMs. It reads no files. */
struct ppn_space node_space(const struct node_flows *flows, uint64_t reserved_bytes);
