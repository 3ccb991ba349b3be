// SPDX-License-Identifier: ISC
#pragma once

struct node_call;

/* Call this on a route with `no_passkey` when a request does more than that route usually does. If
 * an owner's device has not used its passkey, this refuses the request and returns false. */
bool node_call_require_passkey(const struct node_call *call);
