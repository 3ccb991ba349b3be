// SPDX-License-Identifier: ISC
#pragma once

/* The ownership of VMs (lib/model/ownership.h) on the wire and in the store. */

#include "lib/model/ownership.h"
#include "pool/wire/codec.h"

enum {
    WIRE_VM_OWNERSHIP_MAX = 1 + WIRE_SIZE_UINT + WIRE_SIZE_BIN32 + 1,
    WIRE_VM_OWNERSHIP_ITEMS = 4,
    WIRE_OWNERSHIP_RECORD_MAX = 704,
    WIRE_OWNERSHIP_RECORD_ITEMS = 21,
    WIRE_VM_GRANT_MAX = WIRE_OWNERSHIP_RECORD_MAX + 128,
    WIRE_VM_GRANT_ITEMS = WIRE_OWNERSHIP_RECORD_ITEMS + 5,
    WIRE_OWNERSHIP_BATCH_RECORDS = 32, /* checking their signatures takes milliseconds */
    WIRE_OWNERSHIP_BATCH_MAX = 64 * 1024,
    WIRE_OWNERSHIP_DIGESTS = 64
};

/* Each of these values is one field of the enclosing array. */

/* The epoch, requester and standing of a listed VM. Its assignment has fields of its own. */
void wire_vm_ownership(struct wire_codec *c, struct ppn_vm_ownership *ownership);
void wire_ownership_record(struct wire_codec *c, struct ppn_ownership_record *record);
void wire_vm_grant(struct wire_codec *c, struct ppn_vm_grant *grant);

/* These encode and decode complete messages. */
enum ppn_error wire_ownership_record_encode(const struct ppn_ownership_record *record,
                                            struct ppn_writer *writer) PPN_CHECK;
enum ppn_error wire_ownership_record_decode(struct ppn_slice bytes,
                                            struct ppn_ownership_record *record) PPN_CHECK;
enum ppn_error wire_vm_grant_encode(const struct ppn_vm_grant *grant,
                                    struct ppn_writer *writer) PPN_CHECK;
enum ppn_error wire_vm_grant_decode(struct ppn_slice bytes, struct ppn_vm_grant *grant) PPN_CHECK;

/* OWNERS_WANT: asks for the records of each bucket whose digest differs from these. */
struct wire_owners_want {
    uint64_t digests[WIRE_OWNERSHIP_DIGESTS];
    struct ppn_request_id first; /* leave out VMs with a lower id */
    bool ask_back;               /* if the digests differ, the receiver should ask, too */
};
enum ppn_error wire_owners_want_encode(const struct wire_owners_want *want,
                                       struct ppn_writer *writer) PPN_CHECK;
enum ppn_error wire_owners_want_decode(struct ppn_slice bytes,
                                       struct wire_owners_want *want) PPN_CHECK;

/* OWNERS and OWNERS_PUSH. */
struct wire_owners {
    uint32_t count;
    struct ppn_ownership_record records[WIRE_OWNERSHIP_BATCH_RECORDS];
    bool more; /* ask again for the VMs after the last record */
};
enum ppn_error wire_owners_encode(const struct wire_owners *owners,
                                  struct ppn_writer *writer) PPN_CHECK;
enum ppn_error wire_owners_decode(struct ppn_slice bytes, struct wire_owners *owners) PPN_CHECK;
