// SPDX-License-Identifier: ISC
#pragma once

/* Reboots this machine. The daemon cannot do that itself. It only creates a file in the folder
 * `reboot` beside its socket, and the unit ppn-reboot.path creates and watches that folder in
 * /run/ppn. So a daemon with another socket, as in a test, can never reboot the machine that it
 * runs on. */

#include <jansson.h>

#include "lib/base/error.h"
#include "lib/model/vm.h"
#include "node/pool/flows.h"

/* Requests a reboot if `boot_id` is the kernel's current boot id, so repeating the call never
 * reboots twice. With "" it only checks that a reboot is possible. `may_shut_down` is true, or the
 * ids of the VMs that may still be running here. Returns the current {"boot_id", "cordoned"}, or
 * NULL after a failure. */
json_t *node_reboot_host(const struct node_flows *flows, const char *boot_id,
                         const json_t *may_shut_down, struct ppn_failure *failure);

/* Whether a reboot would interrupt a VM in this state. */
bool node_reboot_interrupts(const struct ppn_vm_info *vm);
/* Whether `consent` is true, or an array that has this id. */
bool node_consent_covers(const json_t *consent, const struct ppn_request_id *vm);
