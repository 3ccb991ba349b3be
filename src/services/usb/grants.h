// SPDX-License-Identifier: ISC
#pragma once

/* Records to which VM this machine has given a device. A grant is a struct usb_grantee in the table
 * `meta`, under "usb/ID|PORT|SERIAL". A VM's record alone proves nothing, because other machines
 * write such records too. */

#include "lib/model/vm.h"
#include "lib/store/store.h"
#include "node/pool/flows.h"
#include "services/usb/core/match.h"

/* A member that is not sealed can replace a sealed VM by another with the same id, but not by one
 * with the same key. */
struct usb_grantee {
    struct ppn_request_id id;
    uint8_t key_id[PPN_KEY_ID_SIZE]; /* zero unless the VM is sealed */
};
struct usb_grantee usb_grantee(const struct ppn_request_id *id, const struct ppn_vm_config *config);

bool usb_granted(const struct node_pool *pool, const struct ppn_usb_device *device,
                 const struct usb_grantee *vm);
/* If `vm` is NULL, this ends the grant. `done` is called in the same way as by store_commit. */
void usb_grant(const struct node_pool *pool, const struct ppn_usb_device *device,
               const struct usb_grantee *vm, store_done_fn *done, void *context);

/* Reads the granted devices of all VMs outside the trash, on any machine. `held` stays 0. */
void usb_claims_read(const struct node_flows *flows, struct usb_claims *claims);
