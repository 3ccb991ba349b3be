// SPDX-License-Identifier: ISC
#pragma once

/* Only the self-test may choose a marked ID (lib/model/selftest_id.h). Clients choose the IDs of their
 * VMs, and a real VM with the mark would raise no problems, and would be deleted by the next
 * self-test. The machine that receives the request checks this, because a forwarded request does
 * not say who made it. */

#include "node/api/action.h"

/* Returns false after answering the request with an error. */
bool selftest_id_guard_allows(const struct node_flows *flows, struct api_request *request);
