// SPDX-License-Identifier: ISC
#include "lib/model/usb.h"

#include <stdio.h>
#include <string.h>

const char *const ppn_usb_state_words[] = {"waiting",   "attached",      "unplugged",
                                           "elsewhere", "needs-restart", "failed"};

_Static_assert(sizeof(struct ppn_usb_device) <= PPN_PACKED_USB_MAX, "a device always fits");

void ppn_usb_text(char *to, size_t capacity, const char *from, size_t size)
{
    memset(to, 0, capacity);
    for (size_t i = 0; i < size && i + 1 < capacity; i++)
        to[i] = (char)(from[i] >= ' ' && from[i] <= '~' && from[i] != '|' ? from[i] : '?');
}

struct ppn_packed_usb ppn_usb_pack(const struct ppn_usb_device *device)
{
    struct ppn_packed_usb packed = {0};
    (void)snprintf(packed.text, sizeof(packed.text), "%s|%s|%s|%s|%s|", device->id, device->node,
                   device->port, device->serial, device->name);
    return packed;
}

static const char *take(const char *at, char *to, size_t capacity)
{
    size_t size = strcspn(at, "|");
    ppn_usb_text(to, capacity, at, size);
    return at + size + (at[size] == '|');
}

struct ppn_usb_device ppn_usb_unpack(const struct ppn_packed_usb *packed)
{
    struct ppn_usb_device device;
    const char *at = take(packed->text, device.id, sizeof(device.id));
    at = take(at, device.node, sizeof(device.node));
    /* Another member wrote this name, and it becomes part of a command that PPN advises. */
    if (!ppn_name_valid(device.node))
        memset(device.node, 0, sizeof(device.node));
    at = take(at, device.port, sizeof(device.port));
    at = take(at, device.serial, sizeof(device.serial));
    (void)take(at, device.name, sizeof(device.name));
    return device;
}

uint32_t ppn_usb_count(const struct ppn_packed_usb devices[static PPN_USB_DEVICES_MAX],
                       const char *node, struct ppn_usb_device *first)
{
    uint32_t count = 0;
    for (uint32_t i = 0; i < PPN_USB_DEVICES_MAX; i++) {
        struct ppn_usb_device device = ppn_usb_unpack(&devices[i]);
        if (devices[i].text[0] == '\0' || (node != NULL && strcmp(device.node, node) != 0))
            continue;
        if (count++ == 0 && first != NULL)
            *first = device;
    }
    return count;
}
