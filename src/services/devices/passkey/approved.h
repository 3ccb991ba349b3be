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

/* Returns the command's name, or NULL if the target is not a command. */
const char *approved_command(const char *target);

/* Runs `asked`, and uses its answer to answer `request`. Nothing is borrowed after the call. */
void approved_run(const struct node_flows *flows, struct api_request *request, const char *device,
                  const struct approved *asked);
