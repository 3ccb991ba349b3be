// SPDX-License-Identifier: ISC
#pragma once

/* How the target of a move verifies the record that the source sends. The source may be a rented
 * machine, and write anything into it.
 *
 *   id, name, group, requester     must be as the grant signs them
 *   addresses                      must follow from the grant's home and number
 *   LAN interface                  never from a rented machine; its MAC follows from the id
 *   outbound rules                 never from a rented machine
 *   no_internet                    a rented machine cannot remove it
 *   encrypted or not, and its key  must be as the grant signs it
 *   CDs of an encrypted VM         none from a rented machine: one could boot, and read the disk
 *   CDs of a sealed VM             only from a sealed machine
 *   published ports                each has its own signature, which is checked where it is used
 *   ownership                      comes from the release
 *   slot, kvm, isolation, state,   are set by the target
 *     trash, overlays
 *   sizes                          accepted, and checked against the capacity and the share
 *   image, firmware, user, restart accepted: they describe the guest, which the source can change
 *     rule, login secret, setup    in any way
 *   placement constraints          accepted: no other machine has them first-hand
 *
 * The record arrives twice: with the offer, which is checked, and in the pack. All functions are
 * pure. */

#include "lib/base/error.h"
#include "vm/core/vm_msg.h"

struct vm_granted {
    /* from the grant, without a lan_mac; zeros if it names no address */
    struct vm_address address;
    uint8_t key_id[PPN_KEY_ID_SIZE]; /* from the grant; zeros if the VM is not encrypted */
    bool from_rented, from_sealed;
    bool no_internet; /* the pool knows this, whatever the record says */
};

/* Fails with REFUSED if the record claims more than the grant allows. */
enum ppn_error vm_verify_record(const struct vm_granted *grant, const struct vm_record *record,
                                struct ppn_failure *failure) PPN_CHECK;

/* Removes all access that `limit` does not allow, and any setting that would bypass the rest. */
void vm_config_restrict(struct ppn_vm_config *config, const struct ppn_firewall *limit);

/* The facts about encryption that decide whether a replica may replace the VM. A key id of zeros
 * means that the disk is not encrypted. */
struct vm_replica_claim {
    uint8_t key_id[PPN_KEY_ID_SIZE];
    bool known; /* one of the owner's machines gave known_key_id */
    uint8_t known_key_id[PPN_KEY_ID_SIZE];
    bool on_rented; /* the replica is on a rented machine */
    bool of_rented; /* the VM ran on a rented machine, or was requested from one */
};
enum vm_replica_verdict {
    VM_REPLICA_ACCEPTED,
    VM_REPLICA_PLAIN, /* the replica is from before the VM was encrypted */
    VM_REPLICA_REFUSED
};
enum vm_replica_verdict vm_verify_replica(const struct vm_replica_claim *claim);

/* Whether `last` differs from `first` only in what may change during a move: its ports, whether it
 * is meant to run, and what its node observes. */
bool vm_verify_unchanged(const struct vm_record *first, const struct vm_record *last);
