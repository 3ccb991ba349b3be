// SPDX-License-Identifier: ISC
#pragma once

/* The images, slots, addresses and network interfaces that the host gives to its VMs. */

#include <sys/types.h>

#include "vm/host/state/vm_host_types.h"

struct vm_expected;
struct vm_launch;

/* Finds the base image of a VM. It also returns true if the VM needs none. */
bool vm_host_image(const struct vm_host *host, const struct vm_record *record,
                   struct vm_image *image);
/* Opens the network interfaces of what->record, and describes a missing one in `text`. `away` is as
 * in vm_nic_away. Returns false if that is not possible yet, so try again later. */
bool vm_host_open_nics(struct vm_host *host, struct vm_launch *what, bool away,
                       char text[static PPN_REASON_MAX + 1]);

/* Returns NULL if the VM is not arriving. */
struct vm_expected *vm_expected_find(const struct vm_host *host, const struct ppn_request_id *id);

uid_t vm_host_uid(const struct vm_host *host, uint32_t slot);
enum ppn_error vm_host_choose_address(const struct vm_host *host, bool grouped,
                                      struct vm_address *address,
                                      struct ppn_failure *failure) PPN_CHECK;
bool vm_slot_taken(const struct vm_host *host, uint32_t slot);
/* Chooses the lowest free slot, or fails with FULL. */
enum ppn_error vm_host_choose_slot(const struct vm_host *host, uint32_t *slot,
                                   struct ppn_failure *failure) PPN_CHECK;

/* Iterates over the records of the arriving VMs, starting at index 0. Returns NULL at the end. */
const struct vm_record *vm_host_expected(const struct vm_host *host, uint32_t index);

/* Ties rules that have no LAN yet to the LAN of this machine. Fails with CONFLICT if the machine
 * does not know its router. */
enum ppn_error vm_host_choose_router(struct vm_host *host, struct ppn_firewall *firewall,
                                     struct ppn_failure *failure) PPN_CHECK;
