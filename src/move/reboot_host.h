// SPDX-License-Identifier: ISC
#pragma once

/* Reboots this machine. The daemon has no means of its own for that. It only puts a file into the
 * folder `reboot` beside its socket, which ppn-reboot.path makes and watches in /run/ppn. So a
 * daemon with another socket, as in a test, can never reboot the machine that it runs on. */

#include <jansson.h>

#include "base/error.h"
#include "base/vm.h"
#include "node/pool/flows.h"

/* Asks for a reboot if `boot_id` is the kernel's, so repeating it never reboots twice. With "" it
 * only checks that it could. `may_shut_down` is true, or the ids of the VMs that may run here.
 * Returns {"boot_id", "cordoned"} as they are now, or NULL after a failure. */
json_t *node_reboot_host(const struct node_flows *flows, const char *boot_id,
                         const json_t *may_shut_down, struct ppn_failure *failure);

/* Whether a reboot would interrupt a VM in this state. */
bool node_reboot_interrupts(const struct ppn_vm_info *vm);
/* Whether `consent` is true, or an array that has this id. */
bool node_consent_covers(const json_t *consent, const struct ppn_request_id *vm);
