// SPDX-License-Identifier: ISC
#pragma once

/* Requests and VMs <-> bytes: inside fleet messages, in peer frames and in stored rows. Versioned
 * arrays as in pool/wire/facts.h. */

#include "lib/model/publication.h"
#include "lib/base/slice.h"
#include "lib/model/vm.h"

enum {
    WIRE_DEMAND_MAX = 3072,
    WIRE_SPEC_MAX = 80 * 1024, /* 64 KiB of user data, 8 keys, the demand */
    WIRE_VM_INFO_MAX = 680,    /* without its tagged fields */
    WIRE_VM_LIST_MAX = 240 * 1024
};

/* The image's hash may be zero (not resolved yet). */
enum ppn_error wire_spec_encode(const struct ppn_vm_spec *spec,
                                struct ppn_writer *writer) PPN_CHECK;

/* spec->user_data points into `bytes` (borrowed; NULL when there is none): copy it before the bytes
 * go away. Everything else is copied. SSH keys must be one line of printable ASCII. */
enum ppn_error wire_spec_decode(struct ppn_slice bytes, struct ppn_vm_spec *spec) PPN_CHECK;

/* All VMs of one node and their publications: [1, digest, [vm...], [publication...]]. `digest` is
 * the vm_digest in the node's load. A reader skips fields of a newer version, and reads a new state
 * as PPN_VM_UNKNOWN. A full list fits one peer frame and one stored value: a VM whose tagged
 * fields find no room arrives as `partial`. */
enum ppn_error wire_vm_list_encode(uint64_t digest, const struct ppn_vm_info *vms, uint32_t count,
                                   const struct ppn_publications *publications,
                                   struct ppn_writer *writer) PPN_CHECK;

/* At most `capacity` VMs (PPN_VMS_MAX is always enough); a longer list is PPN_ERROR_TOO_BIG. */
enum ppn_error wire_vm_list_decode(struct ppn_slice bytes, uint64_t *digest,
                                   struct ppn_vm_info *vms, uint32_t capacity, uint32_t *count,
                                   struct ppn_publications *publications) PPN_CHECK;

/* The vm_digest of a list: a SipHash-2-4 chain over the encoded items, in their order. It is 0 only
 * for an empty list. It detects changes, but does not protect against an attacker. */
uint64_t wire_vm_list_digest(const struct ppn_vm_info *vms, uint32_t count,
                             const struct ppn_publications *publications);
