// SPDX-License-Identifier: ISC
#pragma once

/* What the routes that change the policy share. */

#include "node/api/action.h"
#include "node/keys/sealing.h"

/* Copies the policy for a caller that may change it. Otherwise it answers the request with an
 * error, and returns false. */
bool sealing_edit(const struct node_call *call, struct attest_policy *policy);
/* Signs the copy, and answers the request. */
void sealing_store(const struct node_call *call, const struct attest_policy *policy);

/* The policy's devices, as GET /v1/sealing lists them. */
json_t *sealing_devices_json(const struct node_flows *flows);
