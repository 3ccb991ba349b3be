// SPDX-License-Identifier: ISC
#pragma once

/* Carries out a request that a passkey has approved, with the powers of `sudo ppn web` on this
 * machine. The history names the device. */

#include "api/api_request.h"

struct node_flows;

struct approved {
    enum api_method method;
    const char *target; /* a route of the API, or a command of ppn-web */
    const char *body;
};

/* The name in a command's target; NULL: it is no command. */
const char *approved_command(const char *target);

/* The answer to `asked` becomes that of `request`. Nothing is borrowed after the call. */
void approved_run(const struct node_flows *flows, struct api_request *request, const char *device,
                  const struct approved *asked);
