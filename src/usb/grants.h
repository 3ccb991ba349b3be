// SPDX-License-Identifier: ISC
#pragma once

/* To which VM this machine has given a device: the VM's id, in the table `meta` under
 * "usb/ID|PORT|SERIAL". A record alone proves nothing, since other machines write records too. */

#include "node/pool/flows.h"
#include "store/store.h"
#include "usb/core/match.h"

bool usb_granted(const struct node_pool *pool, const struct ppn_usb_device *device,
                 const struct ppn_request_id *vm);
/* With `vm` NULL it ends the grant. `done` is as for store_commit. */
void usb_grant(const struct node_pool *pool, const struct ppn_usb_device *device,
               const struct ppn_request_id *vm, store_done_fn *done, void *context);

/* The granted devices of all VMs outside the trash, wherever these are. `held` stays 0. */
void usb_claims_read(const struct node_flows *flows, struct usb_claims *claims);
