// SPDX-License-Identifier: ISC
#pragma once

/* The decisions about USB devices. Pure. Two devices are *equal* if they have the same id and
 * serial number. */

#include "lib/base/error.h"
#include "lib/base/id.h"
#include "lib/model/usb.h"

enum {
    USB_PLUGGED_MAX = 128, /* a bus has 127 addresses */
    USB_CLAIMS_MAX = 128,
    USB_BUS_FACTOR = 1000,
    USB_DISK_SETTLE_MS = 5000, /* time for the kernel to read a disk's partitions */
    USB_DISK_APPEAR_MS = 30000 /* time for a disk to spin up and become a block device */
};

/* What the machine does with a device. */
struct usb_use {
    bool hub, keyboard, network; /* `network` means a NIC that is up */
    bool program;                /* a process has claimed it through usbfs */
    /* the device claims to store data; the kernel shows a block device */
    bool storage, has_disk;
    bool disk_busy, backups;
    uint64_t plugged_ms;
};

/* Returns a clause that explains why no VM may have the device now, or NULL. */
const char *usb_refusal(const struct usb_use *use);
/* Whether that refusal is temporary, and ends after a short wait. */
bool usb_settles(const struct usb_use *use);

/* The devices that are plugged in. Each has its port set, but not its node. */
struct usb_list {
    uint32_t count;
    struct ppn_usb_device devices[USB_PLUGGED_MAX];
    /* Bus times USB_BUS_FACTOR, plus address. The kernel assigns a new number each time a device is
     * plugged in. */
    uint32_t numbers[USB_PLUGGED_MAX];
};

/* A device that this machine has given to a VM. */
struct usb_claim {
    struct ppn_usb_device device;
    struct ppn_request_id vm;
    char vm_name[PPN_NAME_MAX + 1];
    uint32_t slot;
    uint32_t held; /* the number of the device that the VM's QEMU has for this claim, or 0 */
};

struct usb_claims {
    uint32_t count;
    struct usb_claim list[USB_CLAIMS_MAX];
};

/* Finds the index of the claim's device. Fails with NOT_FOUND if the device is unplugged, and with
 * CONFLICT if several devices match. */
enum ppn_error usb_find(const struct usb_list *list, const struct usb_claims *claims,
                        const struct usb_claim *claim, uint32_t *index) PPN_CHECK;
/* The claim that has this device, or NULL. */
const struct usb_claim *usb_owner(const struct usb_list *list, const struct usb_claims *claims,
                                  uint32_t index);

/* Returns the device as it is stored in a VM's config. The port is included only if an equal device
 * is plugged in. */
struct ppn_usb_device usb_remember(const struct usb_list *list, uint32_t index);

/* Finds the device that the user means, by its id, port or serial, or else by a part of its name.
 * Fails with NOT_FOUND if no device matches, and with CONFLICT if several do. */
enum ppn_error usb_choose(const struct ppn_usb_device *devices, uint32_t count, const char *typed,
                          uint32_t *index) PPN_CHECK;
