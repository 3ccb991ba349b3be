// SPDX-License-Identifier: ISC
#pragma once

#include <stdbool.h>

struct node_call;

/* For a route with `no_passkey`, when a request asks for more than that route usually does. Returns
 * false after it has refused an owner's device that has not used its passkey. */
bool node_call_require_passkey(const struct node_call *call);
