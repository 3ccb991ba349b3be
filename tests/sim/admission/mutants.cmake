# The rules of the log, each with its switch.
cmake_minimum_required(VERSION 4.4)
include(${CMAKE_CURRENT_LIST_DIR}/../mutate.cmake)

# The incremental fold relies on the rules, so it is off while a rule is.
set(when "mutant != 0")
without(fold_incremental.c "!fold_incremental(log, index, update)" true)

mutant(removal-needs-ancestors-only) # a removed author's concurrent removals are valid
without(validity.c "!is_removal(&log->items[index])" true)
mutant(grant-dies) # a removed author's unseen grants are void
without(validity.c "if (@*by != 0@)" false)
without(fold.c "if (@by != 0@)" false)
mutant(ancestors-spared) # ... but those the remover had seen are not
without(validity.c "admission_before(log, grant, at - 1)" false)
mutant(live-chain) # a grant needs its granter's grant to be live
without(validity.c "!chained(log, authority, signer, index, power_for(log, index), ADMISSION_IS_VALID)" false)
mutant(equivocation) # a forked author is out, grants from there void
without(validity.c "fork != UINT64_MAX" false)
without(fold.c "author->fork_seq != 0" false)
without(authority.c "if (@a->fork_seq[i] != UINT64_MAX@ ||" false)
mutant(forked-witness) # ... but not the redemptions that it witnessed
without(fold.c "item->kind != ADMISSION_REDEEM" true)
mutant(fork-point) # ... but not those before the fork
without(validity.c "!within(log, authority->view, signer, fork - 1, index)" true)
mutant(removed-for-good) # a removed identity never returns
without(fold.c "if (@node->revoked@)" false)
without(accept.c "admission_removed(log, a, identity)" false)
without(accept.c "has_ancestor_about(log, attempt, a, &node, ADMISSION_REVOKE)" false)
without(authority.c "admission_removed(log, a, log->admins[i])" false)
mutant(deny-beats-admit)
without(fold.c "!knew" false)
mutant(uses)
without(fold.c "state->used >= state->uses" false)
mutant(uses-order) # winners do not depend on arrival
without(fold.c "admission_rank(a->item, b->item)" "(a->item > b->item) - (a->item < b->item)")
mutant(expiry)
without(accept.c "expires != 0" false)
mutant(trust-until)
without(validity.c "authority->trust_all_until[admin]" UINT64_MAX)
without(validity.c "authority->trust_grants_until[admin]" UINT64_MAX)
mutant(root-removal-undoes) # only a root quorum can make removals void by trust_until
without(authority.c "!item->root_tier" false)
mutant(root-immune)
without(accept.c "!root" true)
mutant(root-spared) # without root power nobody removes a key that was made root meanwhile
without(validity.c "admission_spares_roots(log, authority, index)" false)
mutant(quorum)
without(accept.c "signers < quorum" false)
mutant(cosigner-live) # a quorum needs as many keys that are admins today
without(validity.c "@good >= item->quorum@ ?" true)
mutant(class) # each act needs its own power
without(accept.c "!all_have(log, a, entry, power)" false)
mutant(seal-spares) # a seal keeps a grant from a removal that it did not cover
without(validity.c "admission_before(log, grant, authority->seals[i])" false)
without(validity.c "if (@admission_ancestors_include(ancestors, grant)@" false)
without(validity.c "!known && admission_ancestors_include(ancestors, index)" false)
mutant(seal-ends-backdating)
without(validity.c "omitting_seal(log, authority, index)" 0)
mutant(seal-conflict)
without(authority.c "find_conflict(log, a)" UINT32_MAX)
mutant(seal-members) # a seal names the members at its place
without(accept.c "!ppn_hash_equal(&members, &attempt->entry.as.seal_of.members)" false)
mutant(seals-missed) # a removed author has a few seals to show an older entry
without(validity.c "ADMISSION_SEALS_MISSED_MAX" 0u)
mutant(recover-drops) # a recovery voids what old roots did unseen
without(validity.c "recovery != 0" false)
mutant(removal-trusted) # a key whose power was made void by recovery or root removes nobody
without(validity.c "chained(log, authority, signer, index, power_for(log, index), ADMISSION_IS_TRUSTED)" true)
mutant(recover-winner)
without(authority.c "if (@lower@)" true)
mutant(recover-alone) # nobody decides on root keys beside a recovery
without(validity.c "kind != ADMISSION_ADMIN_ADD && kind != ADMISSION_ADMIN_REMOVE" true)
mutant(recover-version) # a recovery voids policies with versions that it does not have
without(validity.c "control->policy.version > recovery->policy.version" false)
mutant(recover-always) # a recovery is possible whatever version the policy says
without(accept.c "entry->kind != ADMISSION_RECOVER" true)
mutant(witness) # a redemption needs a witness that is a member
without(fold.c "author_admitted(log, index)" true)
without(accept.c "!admitted" false)
mutant(unique-wg)
without(fold.c "wg != UINT32_MAX" false)
mutant(wg-proof) # nobody names a WireGuard key that it does not have
without(accept.c "check_wg_key(log, entry, why)" PPN_OK)
mutant(unique-address)
without(fold.c "address != UINT32_MAX" false)
mutant(unique-name)
without(members.c "return @admission_member_by_name(log, name) != NULL@" false)
mutant(guests-yield) # a member yields its block to those before it
without(guests.c "owner == 0" true)
mutant(guests-order) # ... and who is before it does not depend on arrival
without(guests.c "admission_order(*a, *b)" "(*a > *b) - (*a < *b)")
mutant(guests-known) # only who knew the revocation gets a revoked node's block
without(guests.c "admission_before(log, at - 1, index)" true)
mutant(guests-last) # ... and only if there is no other
without(guests.c "tries < count" "tries < count && left == 0")
mutant(guests-reserved) # some blocks are nobody's
without(guests.c "admission_block_reserved(&log->range, block)" false)
mutant(guests-replaced) # a machine that comes back has its old addresses
without(guests.c "if (@before != UINT32_MAX@)" false)
mutant(lease)
without(members.c "facts->lease_ms == 0" true)
mutant(device-number) # of two devices with one number the first counts
without(devices.c "owner != 0" false)
mutant(device-order) # ... and who is first does not depend on arrival
without(devices.c "admission_order(*a, *b)" "(*a > *b) - (*a < *b)")
mutant(device-key) # no device has the WireGuard key of a node
without(devices.c "admission_wg_owner(log, log->facts[item->facts - 1].wg_key) != UINT32_MAX" false)
mutant(device-revoked) # a revoked device is out
without(devices.c "if (@log->identities[item->subject].revoked@)" false)
mutant(device-no-right) # a device has no right until an entry gives it one
without(devices.c "admission_may_of(@said@ ?" true)
mutant(device-right-valid) # ... an entry that is in force
without(devices.c "&& @item->why == ADMISSION_VOID_NOT@;" true)
mutant(device-right-latest) # ... the latest one
without(devices.c "|| @is_replaced(log, at - 1)@" false)
mutant(device-right-safe) # ... and of concurrent ones what both give
without(devices.c "given &= log->facts[item->facts - 1].rights" "given = log->facts[item->facts - 1].rights")
mutant(rights-latest) # the latest word on a member's rights counts
without(rights.c "sets_rights(log, identity, at - 1)" false)
mutant(rights-safe) # ... of concurrent ones what both give
without(rights.c "given &= rights" "given = rights & GIVEN")
mutant(vm-rights) # only who may handle all VMs says who has one
without(vms.c "!admission_operated(log, index)" false)
mutant(vm-rights-then) # ... by what was known of its rights when it did
without(rights.c "@!admission_before(log, index, at)@;" true)
mutant(vm-attempt) # of several such entries the highest attempt counts
without(vms.c "x.attempt != y.attempt" false)
mutant(vm-freed) # ... then one that frees the VM
without(vms.c "if (@ppn_node_id_is_zero(&x.to) != ppn_node_id_is_zero(&y.to)@)" false)
mutant(vm-order) # ... and which one of the rest does not depend on arrival
without(vms.c "if (@one->height != two->height@)" "a != b")
without(vms.c "return @one->height > two->height@" "a > b")
mutant(gapless)
without(accept.c "entry->seq > 1" false)
mutant(prev-ancestor)
without(accept.c "!is_ancestor(attempt, prev)" false)
mutant(tell-removals) # who listens to updates hears who is a member no more
without(fold.c "admission_member_by_id(log, &old[i].id) == NULL" false)
mutant(ancestry-authority) # authority is checked by the entry's own ancestors
without(authority.c "has_all_special(log, ancestors)" true)

write_mutants()
