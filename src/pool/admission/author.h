// SPDX-License-Identifier: ISC
#pragma once

/* Makes entries: fills network, seq, prev, parents and seal from the present log, encodes the entry
 * and signs it. It does not change the log: the caller must ingest the envelope (with sender NULL),
 * like any other. Do that before you make the next entry with the same key. Otherwise both get the
 * same number, and the key contradicts itself. The daemon never sees an admin key: ppn and
 * ppn-admin call these functions. */

#include "pool/admission/admission.h"
#include "pool/admission/request.h"

/* An envelope with its memory. */
struct admission_made {
    struct ppn_hash id;
    uint32_t size;
    uint8_t bytes[ADMISSION_ENVELOPE_MAX];
};

static inline struct ppn_slice admission_made_slice(const struct admission_made *made)
{
    return ppn_slice(made->bytes, made->size);
}

/* Keys that sign one entry: the author first, then its cosigners in any order. */
struct admission_authors {
    const struct admission_signer *signers;
    uint32_t count;
};

/* Makes only the body, for keys that sign on different machines. The caller sets `kind` and `as`;
 * this fills the rest and encodes it. cosigners: the keys besides the author's. */
enum ppn_error admission_make_body(const struct admission *log, const struct admission_key *author,
                                   const struct admission_key *cosigners, uint32_t cosigner_count,
                                   struct ppn_wall now, struct admission_entry *entry,
                                   struct ppn_writer *body, struct ppn_failure *why) PPN_CHECK;

/* The same, and signs with all keys. */
enum ppn_error admission_make(const struct admission *log, struct admission_authors authors,
                              struct ppn_wall now, struct admission_entry *entry,
                              struct admission_made *made, struct ppn_failure *why) PPN_CHECK;

/* The first entry of a new network; needs no log. If the policy is zero, every entry needs only one
 * signature. */
enum ppn_error admission_make_genesis(const struct admission_crypto *crypto,
                                      struct admission_authors roots, struct ppn_wall now,
                                      const struct admission_genesis *genesis,
                                      struct admission_made *made,
                                      struct ppn_failure *why) PPN_CHECK;

/* One function for each kind of entry, signed by a single key. If several keys must sign, use
 * admission_make. Each function refuses an entry that the log would not accept, or that would have
 * no effect (it is a member already, it was revoked before, ...), and says why. */
enum ppn_error admission_make_admit(const struct admission *log,
                                    const struct admission_signer *admin, struct ppn_wall now,
                                    const struct admission_admit *admit,
                                    struct admission_made *made, struct ppn_failure *why) PPN_CHECK;
enum ppn_error admission_make_deny(const struct admission *log,
                                   const struct admission_signer *admin, struct ppn_wall now,
                                   const struct ppn_node_id *node, const char *reason,
                                   struct admission_made *made, struct ppn_failure *why) PPN_CHECK;
enum ppn_error admission_make_revoke(const struct admission *log,
                                     const struct admission_signer *admin, struct ppn_wall now,
                                     const struct admission_key *subject, const char *reason,
                                     struct admission_made *made,
                                     struct ppn_failure *why) PPN_CHECK;
enum ppn_error admission_make_rights(const struct admission *log,
                                     const struct admission_signer *admin, struct ppn_wall now,
                                     const struct admission_rights *rights,
                                     struct admission_made *made,
                                     struct ppn_failure *why) PPN_CHECK;
enum ppn_error admission_make_invite(const struct admission *log,
                                     const struct admission_signer *admin, struct ppn_wall now,
                                     const struct admission_invite *invite,
                                     struct admission_made *made,
                                     struct ppn_failure *why) PPN_CHECK;

/* CONFLICT if a lease that begins now has ended by the joiner's own clock. Then the joiner would
 * never see itself as a member. lease_ms 0: there is no lease. */
enum ppn_error admission_check_lease(const struct admission_request *request, struct ppn_wall now,
                                     uint64_t lease_ms, struct ppn_failure *why) PPN_CHECK;

/* A member admits a joiner that has an invite, and signs with its node key. Checks the request, the
 * invite, its expiry at `now`, admission_check_lease, and that the joiner is not a member yet. */
enum ppn_error admission_make_redeem(const struct admission *log,
                                     const struct admission_signer *member, struct ppn_wall now,
                                     const struct admission_request *request,
                                     struct admission_made *made,
                                     struct ppn_failure *why) PPN_CHECK;
enum ppn_error admission_make_rekey(const struct admission *log,
                                    const struct admission_signer *node, struct ppn_wall now,
                                    const struct admission_rekey *rekey,
                                    struct admission_made *made, struct ppn_failure *why) PPN_CHECK;
/* A member says who has a VM, and signs with its node key. */
enum ppn_error admission_make_vm(const struct admission *log, const struct admission_signer *member,
                                 struct ppn_wall now, const struct admission_vm *vm,
                                 struct admission_made *made, struct ppn_failure *why) PPN_CHECK;
enum ppn_error
admission_make_admin_remove(const struct admission *log, const struct admission_signer *admin,
                            struct ppn_wall now, const struct admission_admin_remove *remove,
                            struct admission_made *made, struct ppn_failure *why) PPN_CHECK;
