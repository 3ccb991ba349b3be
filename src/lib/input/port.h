// SPDX-License-Identifier: ISC
#pragma once

/* Ports to publish, as people write them. */

#include "lib/base/slice.h"

#define INPUT_PORT_RULE "a port is 443, 8080:80 (the VM's port comes last) or 53/udp"

struct input_port {
    uint16_t port, vm_port;
    bool udp;
};

bool input_published_port(struct ppn_slice text, struct input_port *port);

/* Parses a decimal number from 1 to `max`. Returns 0 for any other text. */
uint16_t input_number(struct ppn_slice text, uint16_t max);
