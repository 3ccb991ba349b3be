// SPDX-License-Identifier: ISC
#pragma once

/* The kernel's USB devices, without the root hubs. In a lab, /sys and /dev are below the folder
 * PPN_LAB_USB. All but usb_sysfs_stamp may wait for a device, so only ppn-usb calls them. */

#include "services/usb/core/match.h"

/* Returns a value that changes when a device is plugged in or removed. */
uint64_t usb_sysfs_stamp(void);

/* The list is sorted by port. It is empty on a machine without USB. */
void usb_sysfs_list(struct usb_list *list);

/* Whether this block device, such as "/dev/sdb", holds a backup destination. */
typedef bool usb_destination_fn(void *context, const char *disk);
struct usb_use usb_sysfs_use(const char *port, usb_destination_fn *is_destination, void *context);

/* Opens the device for reading and writing. Returns -1 and sets errno on failure. */
int usb_sysfs_open(uint32_t number);
