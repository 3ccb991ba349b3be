// SPDX-License-Identifier: ISC
#include "node/vms/vm_owner.h"

#include <stdio.h>
#include <string.h>

#include "pool/admission/admission.h"
#include "lib/model/endpoint.h"
#include "lib/base/name.h"
#include "lib/base/step.h"
#include "node/pool/loans.h"
#include "node/pool/owners.h"
#include "node/pool/pool.h"
#include "node/pool/rented.h"
#include "node/vms/assignment.h"
#include "pool/ownership/removal.h"

bool node_vm_allows(const struct node_pool *pool, const struct ppn_vm_info *info,
                    const struct ppn_node_id *member)
{
    return node_member_operates(pool, member) ||
           node_member_was(pool, member, ppn_vm_requester(&info->ownership));
}

uint64_t node_vm_list_digest(const struct node_pool *pool, const struct ppn_node_id *member,
                             uint64_t digest)
{
    return node_member_operates(pool, member) ? digest : ~digest;
}

static bool is_trusted(const struct node_pool *pool, const struct ppn_node_id *id)
{
    struct node_member member;
    return node_member_was(pool, &pool->identity.id, id) ||
           (node_member_now(pool, id, &member) && (member.rights & PPN_RIGHT_OPERATE) != 0);
}

static bool is_recorded(const struct node_pool *pool, const struct node_vm *vm,
                        const struct ppn_ownership_record *record)
{
    return record != NULL && record->ended_unix_ms == 0 &&
           node_member_was(pool, &vm->node, &record->node);
}

static bool is_assigned(const struct node_pool *pool, const struct ppn_request_id *vm,
                        const struct ppn_vm_config *config,
                        const struct ppn_vm_assignment *assignment, const struct ppn_node_id *node)
{
    struct node_assignment_about about = {&pool->network, vm, config->name, config->group, NULL};
    struct ppn_node_id ids[ADMISSION_IDENTITIES_MAX];
    uint32_t count = admission_identities(pool->log, node, ids);
    for (uint32_t i = 0; i < count; i++) {
        about.host = &ids[i];
        if (node_assignment_check(&about, assignment))
            return true;
    }
    return false;
}

bool node_vm_assigned(const struct node_pool *pool, const struct node_vm *vm)
{
    return is_assigned(pool, &vm->info.id, &vm->info.config, &vm->info.ownership.assignment,
                       &vm->node);
}

static bool is_signed_here(const struct node_pool *pool, const struct ppn_request_id *vm,
                           const struct ppn_vm_config *config, const struct ppn_vm_ownership *copy)
{
    if (ppn_node_id_is_zero(&copy->assignment.owner))
        return false;
    if (ppn_node_id_is_zero(&copy->node))
        return is_assigned(pool, vm, config, &copy->assignment, &pool->identity.id);
    return node_member_was(pool, &pool->identity.id, &copy->node);
}

static bool is_unclaimed(const struct node_pool *pool, const struct node_vm *vm)
{
    return ppn_node_id_equal(&vm->node, &pool->identity.id) &&
           vm->info.status.state != PPN_VM_DAMAGED &&
           !is_signed_here(pool, &vm->info.id, &vm->info.config, &vm->info.ownership);
}

bool node_vm_trusted(const struct node_pool *pool, const struct node_vm *vm)
{
    const struct ppn_ownership_record *record = node_owner_of(pool, &vm->info.id);
    const struct ppn_node_id *signer = &vm->info.ownership.assignment.owner;
    struct node_member member;
    if (is_unclaimed(pool, vm))
        return true;
    /* If the requester was revoked, the word of a later signer counts. */
    if (record == NULL)
        return is_trusted(pool, signer) &&
               (!node_member_now(pool, ppn_vm_requester(&vm->info.ownership), &member) ||
                is_trusted(pool, &member.id));
    /* A former holder still has its assignment, and could list the VM with any epoch. */
    if (!is_recorded(pool, vm, record))
        return is_trusted(pool, signer) && node_member_was(pool, &vm->node, signer);
    if (!is_trusted(pool, signer) && !ppn_node_id_equal(signer, &record->issuer))
        return false;
    if (node_member_now(pool, &record->requester, &member))
        return is_trusted(pool, &member.id);
    /* Its requester was emptied and then revoked. */
    return is_trusted(pool, signer) || is_trusted(pool, &record->issuer) ||
           is_trusted(pool, &vm->node);
}

static struct ownership_copy facts_of(const struct node_pool *pool, const struct ppn_request_id *vm,
                                      const struct ppn_vm_ownership *copy,
                                      const struct ppn_node_id *node)
{
    struct ownership_copy facts = {
        .says = copy, .signed_here = true, .in_pool = true, .record = node_owner_of(pool, vm)};
    struct admission_vm said;
    if (facts.record != NULL) {
        facts.record_here = node_member_was(pool, node, &facts.record->node);
        facts.record_from_here = node_member_was(pool, node, &facts.record->from);
    }
    /* No attempt can follow PPN_ATTEMPT_MAX, so a node with that attempt keeps the VM. */
    if (copy->assignment.attempt < PPN_ATTEMPT_MAX && admission_vm_find(pool->log, vm, &said) &&
        copy->assignment.attempt <= said.attempt && !node_member_was(pool, node, &said.to))
        facts.log = ppn_node_id_is_zero(&said.to) ? OWNERSHIP_LOG_LOST : OWNERSHIP_LOG_TAKEN;
    return facts;
}

const struct ppn_ownership_record *node_vm_removal(const struct node_pool *pool,
                                                   const struct ppn_request_id *vm,
                                                   const struct ppn_node_id *node, uint64_t epoch,
                                                   uint32_t revision)
{
    struct ppn_node_id ids[ADMISSION_IDENTITIES_MAX];
    uint32_t count = admission_identities(pool->log, node, ids);
    for (uint32_t i = 0; i < count; i++) {
        struct ppn_request_id key = ownership_removal_key(vm, &ids[i], epoch);
        const struct ppn_ownership_record *record = node_owner_highest(pool, &key);
        if (ownership_removal_covers(record, revision))
            return record;
    }
    return NULL;
}

bool node_vm_reappeared(const struct node_pool *pool, const struct node_vm *vm)
{
    return !vm->info.partial &&
           node_vm_removal(pool, &vm->info.id, &vm->node, ppn_vm_epoch(&vm->info.ownership),
                           vm->info.config.revision) != NULL;
}

struct ownership_copy node_vm_facts_here(const struct node_pool *pool,
                                         const struct ppn_request_id *vm,
                                         const struct ppn_vm_config *config,
                                         const struct ppn_vm_ownership *copy)
{
    struct ownership_copy facts = facts_of(pool, vm, copy, &pool->identity.id);
    facts.signed_here = is_signed_here(pool, vm, config, copy);
    facts.in_pool = pool->phase == NODE_MEMBER || pool->phase == NODE_REVOKED;
    facts.removed =
        node_vm_removal(pool, vm, &pool->identity.id, ppn_vm_epoch(copy), config->revision) != NULL;
    return facts;
}

bool node_vm_disowned(const struct node_pool *pool, const struct node_vm *vm)
{
    struct ownership_copy facts = facts_of(pool, &vm->info.id, &vm->info.ownership, &vm->node);
    /* The list of the record's node may be older than the record, or show a damaged copy. */
    if (facts.record_here && facts.log == OWNERSHIP_LOG_SILENT)
        return false;
    return ownership_standing(ownership_judge(&facts)) != PPN_STANDING_HELD;
}

uint32_t node_vm_next_attempt(const struct node_pool *pool, const struct ppn_request_id *vm)
{
    struct admission_vm said;
    if (!admission_vm_find(pool->log, vm, &said))
        return 0;
    return said.attempt < PPN_ATTEMPT_MAX ? said.attempt + 1 : PPN_ATTEMPT_MAX;
}

/* Zeroes an address that is not the VM's, with this member as its host. */
static void keep_own(const struct node_pool *pool, const struct ppn_node_id *host,
                     const struct ppn_request_id *vm, const uint8_t block[static 16], size_t size,
                     uint8_t address[static 16])
{
    const struct admission_loan *loan = node_loan_at(pool, address);
    bool own = loan == NULL
                   ? !ppn_address_is_zero(block) && memcmp(address, block, size) == 0
                   : ppn_request_id_equal(&loan->vm, vm) && ppn_node_id_equal(&loan->to, host);
    if (!own)
        memset(address, 0, 16);
}

void node_vm_own_addresses(const struct node_pool *pool, const struct node_member *member,
                           struct ppn_vm_info *info)
{
    keep_own(pool, &member->id, &info->id, member->guests4, 15, info->status.address.ipv4);
    keep_own(pool, &member->id, &info->id, member->guests6, 12, info->status.address.ipv6);
}

void node_vm_explain_addresses(const struct node_pool *pool, const struct ppn_vm_info *info,
                               struct ppn_vm_status *status)
{
    char scratch[PPN_FINGERPRINT_TEXT];
    const struct ppn_ownership_record *record = node_owner_of(pool, &info->id);
    struct admission_vm said;
    struct ppn_node_id before;
    uint32_t rights = node_rights(pool);
    bool ours = admission_guest_home(pool->log, info->status.address.ipv6, &before);
    const char *why = NULL;
    struct node_vm vm = {*info, pool->identity.id};
    if (record != NULL && record->ended_unix_ms == 0)
        before = record->node;
    else if (admission_vm_find(pool->log, &info->id, &said) && !ppn_node_id_is_zero(&said.to))
        before = said.to;
    if (ours && info->status.state == PPN_VM_STOPPED && is_unclaimed(pool, &vm) &&
        !node_member_was(pool, &pool->identity.id, &before)) {
        ppn_vm_explain(
            status,
            PPN_NEXT_OR(PPN_STEP(START_HERE, pool->name), PPN_STEP(REMOVE_HERE, pool->name)),
            "a restored copy, which stays off: {other} here removes it; {next} here runs it, once "
            "%s is dead or has removed it",
            node_member_name(pool, &before, scratch));
        return;
    }
    if (!ours)
        why = "other machines cannot reach it: its addresses do not belong to this pool";
    else if ((rights & PPN_RIGHT_RENTED) != 0)
        why = "other machines cannot reach it: a rented machine gets a VM's addresses only through "
              "ppn move";
    else if ((rights & PPN_RIGHT_OPERATE) == 0)
        why = "other machines cannot reach it: this machine needs the `operate` permission to take "
              "over its addresses";
    if (why != NULL)
        ppn_vm_explain(status, PPN_CAUSE(NONE), "%s", why);
    else if (node_member_was(pool, &pool->identity.id, &before))
        ppn_vm_explain(status, PPN_CAUSE(ADDRESS_TAKEN),
                       "other machines cannot reach it: another VM has its addresses");
    else
        ppn_vm_explain(status, PPN_CAUSE(NONE),
                       "it gets its addresses when it is started, within a minute after %s fails "
                       "or removes it",
                       node_member_name(pool, &before, scratch));
}

struct ownership_listing node_vm_word_of(const struct node_pool *pool, const struct node_vm *vm)
{
    struct node_member host;
    return (struct ownership_listing){.vm = vm->info.id,
                                      .owner = vm->info.ownership.assignment.owner,
                                      .attempt = vm->info.ownership.assignment.attempt,
                                      .recorded =
                                          is_recorded(pool, vm, node_owner_of(pool, &vm->info.id)),
                                      .unclaimed = is_unclaimed(pool, vm),
                                      .trashed = vm->info.status.state == PPN_VM_TRASHED,
                                      .trusted = node_vm_trusted(pool, vm),
                                      .here = ppn_node_id_equal(&vm->node, &pool->identity.id),
                                      .alive = node_member_alive(pool, &vm->node),
                                      .rented = node_member_by_id(pool, &vm->node, &host) &&
                                                (host.rights & PPN_RIGHT_RENTED) != 0};
}

bool node_publication_concerns(const struct node_pool *pool,
                               const struct ppn_publication *publication,
                               const struct ppn_node_id *member)
{
    if (ppn_address_is_zero(publication->address))
        return node_member_was(pool, member, &publication->node);
    return node_member_is_own(pool, member);
}
