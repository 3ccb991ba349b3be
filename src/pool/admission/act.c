// SPDX-License-Identifier: ISC
#include <string.h>

#include "pool/admission/author.h"
#include "pool/admission/newcomer.h"
#include "pool/admission/state.h"
#include "lib/base/assert.h"
#include "lib/base/step.h"

/* Makes the entries that one key signs. Each function refuses an entry that would have no effect,
 * and says why. */

static uint32_t powers_of(const struct admission *log, const struct admission_key *key)
{
    const struct admission_admin *admin = admission_admin_by_key(log, key);
    return admin != NULL && admin->live ? admin->powers : 0;
}

static enum ppn_error may(const struct admission *log, const struct admission_signer *admin,
                          enum admission_kind kind, struct ppn_failure *why)
{
    if (!admission_founded(log))
        return ppn_fail(why, PPN_ERROR_NOT_FOUND, "the log is empty: it has no genesis entry yet");
    uint32_t powers = powers_of(log, &admin->key);
    if (powers == 0)
        return ppn_fail_with(why, PPN_ERROR_UNAUTHORIZED, PPN_NEXT(LIST_ADMINS),
                             "this key is not an admin of %s; {next} lists the admins",
                             admission_network_name(log));
    if ((powers & admission_power_needed(kind)) == 0)
        return ppn_fail(why, PPN_ERROR_UNAUTHORIZED, "this key does not have the power to %s",
                        admission_kind_name(kind));
    struct admission_policy policy = admission_policy_now(log);
    uint32_t quorum = admission_quorum(&policy, kind);
    if (quorum > 1)
        return ppn_fail(why, PPN_ERROR_UNAUTHORIZED,
                        "%u keys must sign a %s entry, and this is only one of them", quorum,
                        admission_kind_name(kind));
    return PPN_OK;
}

static enum ppn_error make(const struct admission *log, const struct admission_signer *signer,
                           struct ppn_wall now, struct admission_entry *entry,
                           struct admission_made *made, struct ppn_failure *why)
{
    return admission_make(log, (struct admission_authors){signer, 1}, now, entry, made, why);
}

static bool text_fits(const char *from, char to[static ADMISSION_REASON_MAX + 1],
                      struct ppn_failure *why)
{
    if (ppn_text_copy(to, ADMISSION_REASON_MAX + 1, from != NULL ? from : ""))
        return true;
    (void)ppn_fail(why, PPN_ERROR_TOO_BIG, "the reason is longer than %d characters",
                   ADMISSION_REASON_MAX);
    return false;
}

static enum ppn_error claims_free(const struct admission *log, const struct ppn_node_id *node,
                                  const uint8_t *wg_key, struct ppn_failure *why)
{
    struct admission_key key = admission_node_key(node);
    uint8_t address[16];
    admission_address(log, node, address);
    uint32_t identity, owner = admission_wg_owner(log, wg_key);
    bool known = admission_identity_find(log, &key, &identity);
    if (owner != UINT32_MAX && (!known || owner != identity))
        return ppn_fail(why, PPN_ERROR_CONFLICT, "its WireGuard key belongs to another node");
    owner = admission_address_owner(log, address);
    if (owner != UINT32_MAX && (!known || owner != identity))
        return ppn_fail(why, PPN_ERROR_CONFLICT,
                        "its mesh address belongs to another machine: create a new key on it");
    return PPN_OK;
}

enum ppn_error admission_make_admit(const struct admission *log,
                                    const struct admission_signer *admin, struct ppn_wall now,
                                    const struct admission_admit *admit,
                                    struct admission_made *made, struct ppn_failure *why)
{
    enum ppn_error error = may(log, admin, ADMISSION_ADMIT, why);
    if (error != PPN_OK)
        return error;
    if (admission_membership(log, &admit->node) == ADMISSION_REVOKED)
        return ppn_fail_with(why, PPN_ERROR_CONFLICT, PPN_NEXT(REJOIN, admit->name),
                             "%s was revoked and cannot join again with this key; to get a new "
                             "key, run this on that machine: {next}",
                             admit->name);
    error = admission_check_name(log, &admit->node, admit->name, why);
    if (error == PPN_OK)
        error = claims_free(log, &admit->node, admit->wg_key, why);
    if (error != PPN_OK)
        return error;
    struct admission_entry entry = {.kind = ADMISSION_ADMIT, .as.admit = *admit};
    return make(log, admin, now, &entry, made, why);
}

enum ppn_error admission_make_deny(const struct admission *log,
                                   const struct admission_signer *admin, struct ppn_wall now,
                                   const struct ppn_node_id *node, const char *reason,
                                   struct admission_made *made, struct ppn_failure *why)
{
    struct admission_entry entry = {.kind = ADMISSION_DENY, .as.deny.node = *node};
    enum ppn_error error = may(log, admin, ADMISSION_DENY, why);
    if (error != PPN_OK)
        return error;
    if (admission_membership(log, node) == ADMISSION_MEMBER)
        return ppn_fail(why, PPN_ERROR_CONFLICT, "it is already a member: revoke it instead");
    if (!text_fits(reason, entry.as.deny.reason, why))
        return PPN_ERROR_TOO_BIG;
    return make(log, admin, now, &entry, made, why);
}

enum ppn_error admission_make_revoke(const struct admission *log,
                                     const struct admission_signer *admin, struct ppn_wall now,
                                     const struct admission_key *subject, const char *reason,
                                     struct admission_made *made, struct ppn_failure *why)
{
    struct admission_entry entry = {.kind = ADMISSION_REVOKE, .as.revoke.subject = *subject};
    struct ppn_node_id node = admission_key_node(subject);
    enum ppn_error error = may(log, admin, ADMISSION_REVOKE, why);
    if (error != PPN_OK)
        return error;
    if (admission_membership(log, &node) == ADMISSION_REVOKED)
        return ppn_fail(why, PPN_ERROR_EXISTS, "it has already been revoked");
    if (!text_fits(reason, entry.as.revoke.reason, why))
        return PPN_ERROR_TOO_BIG;
    return make(log, admin, now, &entry, made, why);
}

enum ppn_error admission_make_rights(const struct admission *log,
                                     const struct admission_signer *admin, struct ppn_wall now,
                                     const struct admission_rights *rights,
                                     struct admission_made *made, struct ppn_failure *why)
{
    struct admission_entry entry = {.kind = ADMISSION_RIGHTS, .as.rights = *rights};
    const struct admission_member *member = admission_member_by_id(log, &rights->node);
    enum ppn_error error = may(log, admin, ADMISSION_RIGHTS, why);
    if (error != PPN_OK)
        return error;
    if (member == NULL)
        return ppn_fail_with(why, PPN_ERROR_NOT_FOUND, PPN_NEXT(ADMIT),
                             "it is not a member: use {next} to admit it with permissions");
    if (member->rights == rights->rights)
        return ppn_fail(why, PPN_ERROR_EXISTS, "it already has exactly these permissions");
    return make(log, admin, now, &entry, made, why);
}

enum ppn_error admission_make_invite(const struct admission *log,
                                     const struct admission_signer *admin, struct ppn_wall now,
                                     const struct admission_invite *invite,
                                     struct admission_made *made, struct ppn_failure *why)
{
    struct admission_entry entry = {.kind = ADMISSION_INVITE, .as.invite = *invite};
    struct admission_invite_state state;
    enum ppn_error error = may(log, admin, ADMISSION_INVITE, why);
    if (error != PPN_OK)
        return error;
    if (admission_invite_by_key(log, &invite->key, &state))
        return ppn_fail(why, PPN_ERROR_EXISTS,
                        "an invite with this key already exists: create a new one");
    if (invite->expires_unix_ms != 0 && invite->expires_unix_ms <= now.unix_ms)
        return ppn_fail(why, PPN_ERROR_INVALID, "the invite would already have expired");
    if (invite->uses < 1 || invite->uses > ADMISSION_USES_MAX)
        return ppn_fail(why, PPN_ERROR_INVALID, "an invite has 1 to %d uses", ADMISSION_USES_MAX);
    return make(log, admin, now, &entry, made, why);
}

static enum ppn_error check_invite(const struct admission *log, struct ppn_wall now,
                                   const struct admission_request *request,
                                   struct admission_invite_state *state, struct ppn_failure *why)
{
    if (!request->has_invite || !admission_invite_by_key(log, &request->invite, state))
        return ppn_fail(why, PPN_ERROR_NOT_FOUND, "the log has no such invite");
    if (state->expires_unix_ms != 0 && now.unix_ms > state->expires_unix_ms)
        return ppn_fail(why, PPN_ERROR_REFUSED, "the invite has expired: ask for a new token");
    if (state->used >= state->uses)
        return ppn_fail(why, PPN_ERROR_REFUSED,
                        "the invite is used up (%u of %u): ask for a new token", state->used,
                        state->uses);
    if (!state->open)
        return ppn_fail(
            why, PPN_ERROR_REFUSED,
            "the invite was withdrawn, or its author is no longer an admin: ask for a new token");
    return PPN_OK;
}

enum ppn_error admission_check_lease(const struct admission_request *request, struct ppn_wall now,
                                     uint64_t lease_ms, struct ppn_failure *why)
{
    int64_t ahead_ms = request->time_unix_ms - now.unix_ms;
    if (lease_ms == 0 || ahead_ms < 0 || (uint64_t)ahead_ms < lease_ms)
        return PPN_OK;
    return ppn_fail_with(why, PPN_ERROR_CONFLICT, PPN_NEXT(INSTALL_TIME_SERVICE),
                         "the lease would already have ended on %s, whose clock is %lld h ahead of "
                         "this machine's. Set the clock that is wrong ({next}), then try again",
                         request->name, (long long)(ahead_ms / 3600000));
}

enum ppn_error admission_make_redeem(const struct admission *log,
                                     const struct admission_signer *member, struct ppn_wall now,
                                     const struct admission_request *request,
                                     struct admission_made *made, struct ppn_failure *why)
{
    struct admission_invite_state state;
    struct ppn_node_id witness = admission_key_node(&member->key);
    if (admission_member_by_id(log, &witness) == NULL)
        return ppn_fail(why, PPN_ERROR_UNAUTHORIZED, "only a member can admit a machine");
    if (!ppn_hash_equal(&request->network, &log->network))
        return ppn_fail(why, PPN_ERROR_CONFLICT, "the request is for another pool");
    switch (admission_membership(log, &request->node)) {
    case ADMISSION_MEMBER:
        return ppn_fail(why, PPN_ERROR_EXISTS, "the machine is already a member");
    case ADMISSION_REVOKED:
        return ppn_fail(why, PPN_ERROR_REFUSED,
                        "the machine was revoked and cannot join again with this key");
    case ADMISSION_DENIED:
        return ppn_fail(why, PPN_ERROR_REFUSED, "an admin has denied this machine");
    case ADMISSION_STRANGER:
    case ADMISSION_EXPIRED:
    case ADMISSION_VOID:
        break;
    }
    enum ppn_error error = check_invite(log, now, request, &state, why);
    if (error == PPN_OK)
        error = admission_check_name(log, &request->node, request->name, why);
    if (error == PPN_OK)
        error = admission_check_lease(request, now, state.lease_ms, why);
    if (error == PPN_OK)
        error = claims_free(log, &request->node, request->wg_key, why);
    if (error != PPN_OK)
        return error;
    struct admission_entry entry = {.kind = ADMISSION_REDEEM,
                                    .as.redeem = {.invite = state.id,
                                                  .node = request->node,
                                                  .signature = request->invite_signature,
                                                  .wg_proof = request->wg_proof}};
    memcpy(entry.as.redeem.wg_key, request->wg_key, sizeof request->wg_key);
    memcpy(entry.as.redeem.name, request->name, sizeof request->name);
    return make(log, member, now, &entry, made, why);
}

enum ppn_error admission_make_rekey(const struct admission *log,
                                    const struct admission_signer *node, struct ppn_wall now,
                                    const struct admission_rekey *rekey,
                                    struct admission_made *made, struct ppn_failure *why)
{
    struct admission_entry entry = {.kind = ADMISSION_REKEY, .as.rekey = *rekey};
    struct ppn_node_id id = admission_key_node(&node->key);
    if (admission_member_by_id(log, &id) == NULL)
        return ppn_fail(why, PPN_ERROR_UNAUTHORIZED, "only a member can change its key");
    enum ppn_error error = claims_free(log, &id, rekey->wg_key, why);
    if (error != PPN_OK)
        return error;
    return make(log, node, now, &entry, made, why);
}

enum ppn_error admission_make_vm(const struct admission *log, const struct admission_signer *member,
                                 struct ppn_wall now, const struct admission_vm *vm,
                                 struct admission_made *made, struct ppn_failure *why)
{
    struct admission_entry entry = {.kind = ADMISSION_VM, .as.vm = *vm};
    struct ppn_node_id id = admission_key_node(&member->key);
    const struct admission_member *self = admission_member_by_id(log, &id);
    if (self == NULL || (self->rights & PPN_RIGHT_OPERATE) == 0 ||
        (self->rights & PPN_RIGHT_RENTED) != 0)
        return ppn_fail_with(
            why, PPN_ERROR_UNAUTHORIZED, PPN_NEXT_OR(PPN_STEP(LIST_NODES), PPN_STEP(SHOW_RIGHTS)),
            "only one of your own machines with the `operate` permission can decide this; {next} "
            "lists the machines, and {other} shows what one may do");
    return make(log, member, now, &entry, made, why);
}

enum ppn_error admission_make_admin_remove(const struct admission *log,
                                           const struct admission_signer *admin,
                                           struct ppn_wall now,
                                           const struct admission_admin_remove *remove,
                                           struct admission_made *made, struct ppn_failure *why)
{
    struct admission_entry entry = {.kind = ADMISSION_ADMIN_REMOVE, .as.admin_remove = *remove};
    bool itself = admission_key_equal(&admin->key, &remove->key);
    if (!itself || powers_of(log, &admin->key) == 0) {
        enum ppn_error error = may(log, admin, ADMISSION_ADMIN_REMOVE, why);
        if (error != PPN_OK)
            return error;
    }
    if (admission_admin_by_key(log, &remove->key) == NULL)
        return ppn_fail(why, PPN_ERROR_NOT_FOUND, "the key was never an admin key");
    if (!itself && (powers_of(log, &remove->key) & ADMISSION_POWER_ROOT) != 0)
        return ppn_fail(why, PPN_ERROR_UNAUTHORIZED,
                        "only the root key itself or a recovery can remove a root key");
    return make(log, admin, now, &entry, made, why);
}
