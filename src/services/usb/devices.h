// SPDX-License-Identifier: ISC
#pragma once

/* Attaches to each running guest of this machine the USB devices that its config names. A *round*
 * asks QEMU which devices it has, asks ppn-usb which are plugged in, and fixes any difference. A
 * round begins when QEMU connects, when the config changes, or when a device is plugged in or
 * removed. It leaves each device in one of these states:
 *
 *   WAITING --guest runs--> ELSEWHERE       the VM is on another machine
 *                           UNPLUGGED  <-->  ATTACHED
 *                           NEEDS_RESTART   QEMU has no controller, and q35 cannot hot-plug one
 *                           FAILED          refused, or not granted; it is tried again
 *
 * Invariants:
 * 1. QEMU gets a device only if this machine has granted it to that VM (grants.h). So each device
 *    belongs to one VM, and a VM record from another machine cannot claim one.
 * 2. ppn-usb checks whether a device may be used each time that it opens it.
 * 3. Starting a VM never waits for a device, or fails because of one.
 * 4. Nothing else is stored: the id of a device in QEMU has its slot and its number.
 *
 *   what fails                         then
 *   the device is unplugged            QEMU's device is deleted; replugging adds a new one
 *   ppn-node                           the guest keeps its devices; a round follows the start
 *   ppn-node, inside `ppn attach`      a grant that no config names is ignored
 *   QEMU is killed                     ppn-usb gives the device back to the kernel's drivers
 *   ppn-usb                            guests keep what they have; the others' devices are FAILED */

#include <jansson.h>

#include "node/pool/flows.h"
#include "services/usb/core/match.h"

/* Returns NULL if memory runs out. */
struct usb_devices *usb_devices_open(const struct node_flows *flows);
/* Call it before closing the backups, whose connection to ppn-usb it uses. NULL is allowed. */
void usb_devices_close(struct usb_devices *devices);

/* Requests a round now. */
void usb_devices_sync_now(struct usb_devices *devices, const struct ppn_request_id *vm);
/* Whether a round of this VM is under way or due. */
bool usb_devices_busy(const struct usb_devices *devices, const struct ppn_request_id *vm);

/* The devices and their VMs at one moment. */
struct usb_view {
    struct usb_list list;
    struct usb_claims claims;
};

/* `answer` is ppn-usb's answer to "device-list". The result is valid until the next call. */
const struct usb_view *usb_devices_view(const struct usb_devices *devices, const json_t *answer);
