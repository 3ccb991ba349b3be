// SPDX-License-Identifier: ISC
#include "lib/input/port.h"

#include "lib/input/address.h"
#include "lib/input/text.h"

uint16_t input_number(struct ppn_slice text, uint16_t max)
{
    char digits[sizeof("65535")];
    uint16_t number = 0;
    bool read = input_copy(digits, sizeof(digits), text) && input_port(digits, &number);
    return read && number <= max ? number : 0;
}

bool input_published_port(struct ppn_slice text, struct input_port *port)
{
    struct ppn_slice numbers = ppn_slice(text.data, input_find(text, "/"));
    struct ppn_slice protocol = input_after(text, numbers.size);
    size_t colon = input_find(numbers, ":");
    port->port = input_number(ppn_slice(numbers.data, colon), UINT16_MAX);
    port->vm_port =
        input_number(input_after(numbers, colon < numbers.size ? colon + 1 : 0), UINT16_MAX);
    port->udp = ppn_slice_equal(protocol, input_string("/udp"));
    return port->port != 0 && port->vm_port != 0 &&
           (port->udp || protocol.size == 0 || ppn_slice_equal(protocol, input_string("/tcp")));
}
