// SPDX-License-Identifier: ISC
#pragma once

/* The signatures of an ownership record, and the order of records. Pure. Each signature covers the
 * pool's id, so a record means nothing in another pool. */

#include <stdint.h>

#include "lib/model/ownership.h"
#include "lib/model/vm_lock.h"

enum ownership_signature {
    OWNERSHIP_GRANT,   /* signed by `issuer` */
    OWNERSHIP_RELEASE, /* signed by `from` */
    OWNERSHIP_END      /* signed by `node`, or by the identity that replaced it */
};

void ownership_sign(const struct ppn_hash *network, struct ppn_ownership_record *record,
                    enum ownership_signature which, const uint8_t *secret_key);
bool ownership_signed(const struct ppn_hash *network, const struct ppn_ownership_record *record,
                      enum ownership_signature which, const struct ppn_node_id *signer);

struct ppn_hash ownership_naming(const char *name, const char *group);

/* This version knows one extension: the id of the key of an encrypted VM. A key id of zeros stands
 * for an unencrypted VM, whose extension is empty. ownership_key_id accepts a NULL record. */
void ownership_set_key_id(struct ppn_ownership_record *record,
                          const uint8_t key_id[static PPN_KEY_ID_SIZE]);
void ownership_key_id(const struct ppn_ownership_record *record,
                      uint8_t key_id[static PPN_KEY_ID_SIZE]);
/* Returns false if a later version of PPN wrote an extension that this one cannot obey. */
bool ownership_extension_known(const struct ppn_ownership_record *record);

/* Whether the record's fields are in range and consistent with its kind. */
bool ownership_well_formed(const struct ppn_ownership_record *record);

/* Returns a positive value if `a` wins over `b`, a negative one if `b` wins, and 0 if they are
 * equivalent. Every node gets the same result: the epoch decides, then the kind, then the grant's
 * bytes, then the later end. */
int ownership_compare(const struct ppn_ownership_record *a, const struct ppn_ownership_record *b);
/* Whether both records come from one grant. */
bool ownership_same_grant(const struct ppn_ownership_record *a,
                          const struct ppn_ownership_record *b);
/* Returns a hash that is equal for all records that ownership_compare finds equal. */
uint64_t ownership_digest(const struct ppn_ownership_record *record);
