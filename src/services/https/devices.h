// SPDX-License-Identifier: ISC
#pragma once

/* Decides which devices must use HTTPS in their browser. Any network can answer for http://pool.ppn
 * while a tunnel is off, and the script that it leaves behind would get the device's permission.
 *
 *   a device on the list of old devices ── its first sign-in over TLS ──> HTTPS is required
 *   any other device ───────────────────────────────────────────────────> HTTPS is required
 *
 * The list is written once, and each first sign-in has a setting of its own. So two members never
 * undo each other's change. docs/internals/https.md has the failures. */

#include "node/pool/flows.h"
#include "node/pool/shared_settings.h"

enum { HTTPS_DEVICE_KEY_DIGITS = 32 }; /* a device is known by this many digits of its id */

enum https_device_state {
    HTTPS_DEVICE_REQUIRED,
    HTTPS_DEVICE_NOT_YET, /* it is an old device, and has not used HTTPS */
    /* In the following states, the device cannot use HTTPS. */
    HTTPS_DEVICE_UNTRUSTED_NODE,
    HTTPS_DEVICE_NO_ROOT,
    HTTPS_DEVICE_NAME_TAKEN,
    HTTPS_DEVICE_STATES
};

/* Whether the device may open the web UI. The state of any other device does not matter. */
bool https_device_has_page(const struct node_device *device);
enum https_device_state https_device_state(const struct node_flows *flows,
                                           const struct node_device *device);
/* Whether a VM or machine is named "pool". Devices then open the web UI by its address, which has
 * no certificate. A member can list any VM, so only one that may have the DNS name counts. */
bool https_page_name_taken(const struct node_flows *flows);

/* Until the list exists, every device counts as old. */
bool https_has_old_devices(const struct node_flows *flows);
/* Stores the present devices as the old ones. Works like node_shared_set. */
enum ppn_error https_list_old_devices(const struct node_flows *flows, node_shared_done_fn *done,
                                      void *context, struct ppn_failure *failure);
/* Notes that a device of this node has used HTTPS. `id` begins with the digits of its id. */
void https_device_used_tls(const struct node_flows *flows, struct ppn_slice id);
