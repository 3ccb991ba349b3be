// SPDX-License-Identifier: ISC
#pragma once

/* The additional checks for taking over an encrypted VM: the replica must have the VM's key id, and
 * the new node must be able to get the key. The replica's machine has no key, and these checks
 * request none. */

#include "pool/keys/keys_view.h"
#include "services/failover/takeover_offer.h"
#include "vm/arrival/vm_verify.h"

/* Compares a replica's key id with what unrented machines have reported about the VM. `info` needs
 * the VM's id, the key's id and the requester. */
enum vm_replica_verdict node_takeover_evaluate_replica(const struct node_flows *flows,
                                                       const struct ppn_node_id *dead,
                                                       const struct ppn_vm_info *info,
                                                       bool on_rented);

enum node_key_outlook {
    NODE_KEY_AVAILABLE,
    NODE_KEY_HELPER_OFF, /* it gets the key once a key helper is on */
    NODE_KEY_AWAY,       /* it gets the key after `ppn unlock NODE` */
    NODE_KEY_PHRASE
};

/* Predicts how the member `target` would get a VM's key without the member `dead`. `alive` has one
 * bit for each member of the view. Pure. */
enum node_key_outlook node_key_outlook(const struct keys_view *view, const struct ppn_vm_lock *lock,
                                       const struct ppn_node_id *target,
                                       const struct ppn_node_id *dead, uint64_t alive);
/* The same, using this node's view of the pool. */
enum node_key_outlook node_takeover_outlook(const struct node_flows *flows,
                                            const struct ppn_vm_lock *lock,
                                            const struct ppn_node_id *target,
                                            const struct ppn_node_id *dead);

/* Checks whether the VM may start automatically. Returns REFUSED if the VM would not run here, or
 * would run unencrypted. */
enum ppn_error node_takeover_check_unattended(const struct node_flows *flows,
                                              const struct node_takeover_offer *offer,
                                              struct ppn_failure *failure) PPN_CHECK;
