// SPDX-License-Identifier: ISC
#pragma once

/* Describes what works on this model, for a report that its owner may send to strangers. It
 * therefore reads only a fixed list of attributes, none of which identifies an individual machine.
 * The name of a network interface is also omitted, because it may contain the MAC address. */

#include <jansson.h>

#include "lib/host/hardware_facts.h"

enum { HOST_DEVICES_MAX = 64 }; /* the limit for each list */

/* Returns the object Hardware of openapi.yaml, and fills `facts` for the evaluation of problems.
 * `root` is as in lib/host/facts.h. Only `kernel_log` shows why a driver or VT-x is missing; it may be
 * "". `smart` has the rows of services/monitor/send/smart.h, and may be NULL. */
json_t *host_hardware(const char *root, const char *kernel_log, const json_t *smart,
                      struct host_hardware *facts);
