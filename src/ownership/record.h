// SPDX-License-Identifier: ISC
#pragma once

/* The signatures of an ownership record, and the order of records. Pure. Each signature covers the
 * pool's id, so a record means nothing in another pool. */

#include <stdbool.h>
#include <stdint.h>

#include "base/ownership.h"
#include "base/vm_lock.h"

enum ownership_signature {
    OWNERSHIP_GRANT,   /* by `issuer` */
    OWNERSHIP_RELEASE, /* by `from` */
    OWNERSHIP_END      /* by `node`, or by the identity that replaced it */
};

void ownership_sign(const struct ppn_hash *network, struct ppn_ownership_record *record,
                    enum ownership_signature which, const uint8_t *secret_key);
bool ownership_signed(const struct ppn_hash *network, const struct ppn_ownership_record *record,
                      enum ownership_signature which, const struct ppn_node_id *signer);

struct ppn_hash ownership_naming(const char *name, const char *group);

/* The one term that an extension can have in this version: the VM is encrypted, with the key of this
 * id. Zeros stand for a VM that is not, whose extension is empty. `record` of the reader may be NULL. */
void ownership_set_key_id(struct ppn_ownership_record *record,
                          const uint8_t key_id[static PPN_KEY_ID_SIZE]);
void ownership_key_id(const struct ppn_ownership_record *record,
                      uint8_t key_id[static PPN_KEY_ID_SIZE]);
/* False: the extension has terms of a later version. */
bool ownership_terms_known(const struct ppn_ownership_record *record);

/* Whether its fields fit its kind. */
bool ownership_well_formed(const struct ppn_ownership_record *record);

/* Positive if `a` wins over `b`, negative if `b` wins, 0 if they say the same. Every node gets the
 * same result: the epoch decides, then the kind, then the grant's bytes, then the later end. */
int ownership_compare(const struct ppn_ownership_record *a, const struct ppn_ownership_record *b);
/* Whether both come from one grant. */
bool ownership_same_grant(const struct ppn_ownership_record *a,
                          const struct ppn_ownership_record *b);
/* Equal for records that say the same. */
uint64_t ownership_digest(const struct ppn_ownership_record *record);
