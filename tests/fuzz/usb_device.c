// SPDX-License-Identifier: ISC
/* The field of a VM that names a USB device comes from other members. */

#include <string.h>

#include "fuzz.h"
#include "lib/base/assert.h"
#include "services/usb/core/match.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct ppn_packed_usb packed = {0};
    uint32_t index = 0;
    if (size > 0)
        memcpy(packed.text, data, size < PPN_PACKED_USB_MAX ? size : PPN_PACKED_USB_MAX);
    struct ppn_usb_device device = ppn_usb_unpack(&packed);
    PPN_ASSERT(device.node[0] == '\0' || ppn_name_valid(device.node));
    packed = ppn_usb_pack(&device);
    struct ppn_usb_device again = ppn_usb_unpack(&packed);
    PPN_ASSERT(memcmp(&device, &again, sizeof(device)) == 0);
    for (const char *at = packed.text; *at != '\0'; at++)
        PPN_ASSERT(*at >= ' ' && *at <= '~');
    PPN_ASSERT((usb_choose(&device, 1, device.name, &index) == PPN_OK) == (device.name[0] != '\0'));
    return 0;
}
