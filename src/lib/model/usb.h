// SPDX-License-Identifier: ISC
#pragma once

/* The USB devices of a VM, as its config and its status have them (src/services/usb/README.md). */

#include <stdbool.h>
#include <stdint.h>

#include "lib/base/name.h"

/* The controller of a Windows VM has four ports, and its tablet takes one. */
enum { PPN_USB_DEVICES_MAX = 3 };
enum { PPN_USB_PORT_MAX = 23, PPN_USB_TEXT_MAX = 47, PPN_PACKED_USB_MAX = 207 };

/* All texts are printable ASCII without '|'. The device itself chooses its serial and its name. */
struct ppn_usb_device {
    char id[sizeof("0529:0001")];    /* vendor and product */
    char node[PPN_NAME_MAX + 1];     /* the machine that it is plugged into */
    char port[PPN_USB_PORT_MAX + 1]; /* such as "1-2.4", or "" for any port */
    char serial[PPN_USB_TEXT_MAX + 1], name[PPN_USB_TEXT_MAX + 1];
};

/* The same device packed into one field: the five texts, each followed by '|'. "" means that there
 * is no device. */
struct ppn_packed_usb {
    char text[PPN_PACKED_USB_MAX + 1];
};

/* The numbers are sent. FAILED also stands for the states of a newer version. */
enum ppn_usb_state {
    PPN_USB_WAITING, /* the guest is not running, or is about to get the device */
    PPN_USB_ATTACHED,
    PPN_USB_UNPLUGGED,
    PPN_USB_ELSEWHERE,     /* the VM is on another machine than the device */
    PPN_USB_NEEDS_RESTART, /* the guest was started without a USB controller */
    PPN_USB_FAILED
};
extern const char *const ppn_usb_state_words[];

/* Copies `size` untrusted bytes, truncated to fit, and replaces each forbidden character with
 * '?'. */
void ppn_usb_text(char *to, size_t capacity, const char *from, size_t size);

struct ppn_packed_usb ppn_usb_pack(const struct ppn_usb_device *device);
/* Accepts any text. Parts that a newer version has appended are skipped. */
struct ppn_usb_device ppn_usb_unpack(const struct ppn_packed_usb *packed);

/* Counts a VM's devices on the given machine, or on any machine if that is NULL. `first` may be
 * NULL. */
uint32_t ppn_usb_count(const struct ppn_packed_usb devices[static PPN_USB_DEVICES_MAX],
                       const char *node, struct ppn_usb_device *first);
