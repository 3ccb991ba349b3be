// SPDX-License-Identifier: ISC
#include "pool/admission/payload.h"

#include <string.h>

#include "pool/admission/blocks.h"
#include "lib/base/assert.h"

void admission_pack_name(struct admission_pack *pack, char *name)
{
    admission_pack_text(pack, name, PPN_NAME_MAX);
    if (pack->error == PPN_OK && !ppn_name_valid(name))
        admission_pack_fail(pack, PPN_ERROR_INVALID);
}

void admission_pack_ascending(struct admission_pack *pack, const void *first, uint32_t count,
                              uint32_t stride, uint32_t size)
{
    const uint8_t *at = first;
    PPN_ASSERT(size <= stride);
    for (uint32_t i = 1; i < count && pack->error == PPN_OK; i++) {
        if (memcmp(at + (size_t)(i - 1) * stride, at + (size_t)i * stride, size) >= 0)
            admission_pack_fail(pack, PPN_ERROR_INVALID);
    }
}

/* A key or node id. A key of all zeros is invalid. */
static void pack_key(struct admission_pack *pack, uint8_t bytes[static 32])
{
    static const uint8_t zero[32];
    admission_pack_fixed(pack, bytes, 32);
    if (pack->error == PPN_OK && memcmp(bytes, zero, sizeof zero) == 0)
        admission_pack_fail(pack, PPN_ERROR_INVALID);
}

void admission_pack_wg_proof(struct admission_pack *pack, struct admission_wg_proof *proof)
{
    admission_pack_fixed(pack, proof->key.bytes, sizeof proof->key.bytes);
    admission_pack_fixed(pack, proof->signature.bytes, sizeof proof->signature.bytes);
}

static void pack_policy(struct admission_pack *pack, struct admission_policy *policy)
{
    admission_pack_array(pack, 5);
    admission_pack_u32(pack, &policy->version, 1, UINT16_MAX);
    admission_pack_u32(pack, &policy->admit, 1, ADMISSION_SIGNATURES_MAX);
    admission_pack_u32(pack, &policy->revoke, 1, ADMISSION_SIGNATURES_MAX);
    admission_pack_u32(pack, &policy->admin, 1, ADMISSION_SIGNATURES_MAX);
    admission_pack_u32(pack, &policy->root, 1, ADMISSION_SIGNATURES_MAX);
}

static void pack_roots(struct admission_pack *pack, uint32_t *count, struct admission_key *roots)
{
    admission_pack_count(pack, count, 1, ADMISSION_ROOTS_MAX);
    for (uint32_t i = 0; i < *count && pack->error == PPN_OK; i++)
        pack_key(pack, roots[i].bytes);
    admission_pack_ascending(pack, roots, *count, sizeof roots[0], sizeof roots[0].bytes);
}

/* needed: 0 only where there is no recovery key at all. */
static void pack_recovery(struct admission_pack *pack, uint32_t *needed, uint32_t *count,
                          struct ppn_hash *hashes)
{
    admission_pack_u32(pack, needed, 0, ADMISSION_RECOVERY_MAX);
    admission_pack_count(pack, count, 0, ADMISSION_RECOVERY_MAX);
    for (uint32_t i = 0; i < *count && pack->error == PPN_OK; i++)
        admission_pack_fixed(pack, hashes[i].bytes, sizeof hashes[i].bytes);
    admission_pack_ascending(pack, hashes, *count, sizeof hashes[0], sizeof hashes[0].bytes);
    if (*needed > *count || (*needed == 0 && *count > 0))
        admission_pack_fail(pack, PPN_ERROR_INVALID);
}

static bool is_usual(const struct admission_range *range)
{
    const struct admission_range usual = admission_range_usual();
    return range->bits == 0 || (range->bits == usual.bits && range->address == usual.address);
}

/* The default range is left out of the genesis, so it is invalid here. */
static void pack_range(struct admission_pack *pack, struct admission_range *range)
{
    admission_pack_array(pack, 2);
    admission_pack_u32(pack, &range->address, 0, UINT32_MAX);
    admission_pack_u32(pack, &range->bits, ADMISSION_RANGE_BITS_MIN, ADMISSION_RANGE_BITS_MAX);
    if (pack->error == PPN_OK && (!admission_range_valid(range) || is_usual(range)))
        admission_pack_fail(pack, PPN_ERROR_INVALID);
}

static void pack_genesis(struct admission_pack *pack, struct admission_genesis *genesis)
{
    uint32_t fields = is_usual(&genesis->guests) ? 6 : 7;
    admission_pack_count(pack, &fields, 6, 7);
    admission_pack_name(pack, genesis->network);
    admission_pack_fixed(pack, genesis->nonce, sizeof genesis->nonce);
    pack_roots(pack, &genesis->root_count, genesis->roots);
    pack_recovery(pack, &genesis->recovery_needed, &genesis->recovery_count, genesis->recovery);
    pack_policy(pack, &genesis->policy);
    if (fields == 7)
        pack_range(pack, &genesis->guests);
    if (genesis->policy.root > genesis->root_count)
        admission_pack_fail(pack, PPN_ERROR_INVALID);
}

static void pack_labels(struct admission_pack *pack, struct admission_labels *labels)
{
    admission_pack_count(pack, &labels->count, 0, PPN_LABELS_MAX);
    for (uint32_t i = 0; i < labels->count && pack->error == PPN_OK; i++) {
        struct ppn_label *label = &labels->items[i];
        admission_pack_array(pack, 2);
        admission_pack_name(pack, label->key);
        admission_pack_text(pack, label->value, PPN_LABEL_VALUE_MAX);
        bool sorted = i == 0 || strcmp(labels->items[i - 1].key, label->key) < 0;
        if (pack->error == PPN_OK && (!sorted || !ppn_label_value_valid(label->value)))
            admission_pack_fail(pack, PPN_ERROR_INVALID);
    }
}

static void pack_admit(struct admission_pack *pack, struct admission_admit *admit)
{
    admission_pack_array(pack, 7);
    pack_key(pack, admit->node.bytes);
    pack_key(pack, admit->wg_key);
    admission_pack_name(pack, admit->name);
    admission_pack_u32(pack, &admit->rights, 0, PPN_RIGHTS_ALL);
    admission_pack_u64(pack, &admit->lease_ms, 0, INT64_MAX);
    pack_labels(pack, &admit->labels);
    admission_pack_fixed(pack, admit->replaces.bytes, sizeof admit->replaces.bytes);
}

static void pack_invite(struct admission_pack *pack, struct admission_invite *invite)
{
    admission_pack_array(pack, 6);
    pack_key(pack, invite->key.bytes);
    admission_pack_u32(pack, &invite->uses, 1, ADMISSION_USES_MAX);
    admission_pack_time(pack, &invite->expires_unix_ms);
    admission_pack_u32(pack, &invite->rights, 0, PPN_RIGHTS_ALL);
    admission_pack_u64(pack, &invite->lease_ms, 0, INT64_MAX);
    pack_labels(pack, &invite->labels);
}

static void pack_redeem(struct admission_pack *pack, struct admission_redeem *redeem)
{
    admission_pack_array(pack, 7);
    admission_pack_fixed(pack, redeem->invite.bytes, sizeof redeem->invite.bytes);
    pack_key(pack, redeem->node.bytes);
    pack_key(pack, redeem->wg_key);
    admission_pack_name(pack, redeem->name);
    admission_pack_fixed(pack, redeem->signature.bytes, sizeof redeem->signature.bytes);
    admission_pack_wg_proof(pack, &redeem->wg_proof);
}

static void pack_admin_add(struct admission_pack *pack, struct admission_admin_add *add)
{
    admission_pack_array(pack, 3);
    pack_key(pack, add->key.bytes);
    admission_pack_u32(pack, &add->powers, 1, ADMISSION_POWERS_ALL);
    admission_pack_name(pack, add->name);
}

static void pack_admin_remove(struct admission_pack *pack, struct admission_admin_remove *remove)
{
    admission_pack_array(pack, 3);
    pack_key(pack, remove->key.bytes);
    uint32_t present = remove->has_trust_until;
    admission_pack_count(pack, &present, 0, 1);
    remove->has_trust_until = present == 1;
    if (remove->has_trust_until)
        admission_pack_u64(pack, &remove->trust_until, 0, INT64_MAX);
    else
        remove->trust_until = 0;
    admission_pack_text(pack, remove->reason, ADMISSION_REASON_MAX);
}

static void pack_seal(struct admission_pack *pack, struct admission_seal *seal)
{
    admission_pack_array(pack, 3);
    admission_pack_u64(pack, &seal->number, 1, INT64_MAX);
    admission_pack_fixed(pack, seal->members.bytes, sizeof seal->members.bytes);
    admission_pack_time(pack, &seal->renew_unix_ms);
}

static void pack_recover(struct admission_pack *pack, struct admission_recover *recover)
{
    admission_pack_array(pack, 6);
    admission_pack_fixed(pack, recover->base.bytes, sizeof recover->base.bytes);
    admission_pack_u32(pack, &recover->root_needed, 1, ADMISSION_ROOTS_MAX);
    pack_roots(pack, &recover->root_count, recover->roots);
    pack_recovery(pack, &recover->recovery_needed, &recover->recovery_count, recover->recovery);
    admission_pack_count(pack, &recover->trust_until_count, 0, ADMISSION_TRUST_UNTIL_MAX);
    for (uint32_t i = 0; i < recover->trust_until_count && pack->error == PPN_OK; i++) {
        admission_pack_array(pack, 2);
        pack_key(pack, recover->trust_until[i].key.bytes);
        admission_pack_u64(pack, &recover->trust_until[i].seq, 0, INT64_MAX);
    }
    admission_pack_ascending(pack, recover->trust_until, recover->trust_until_count,
                             sizeof recover->trust_until[0], sizeof recover->trust_until[0].key);
    if (recover->root_needed > recover->root_count)
        admission_pack_fail(pack, PPN_ERROR_INVALID);
}

static void pack_vm(struct admission_pack *pack, struct admission_vm *vm)
{
    admission_pack_array(pack, 5);
    admission_pack_fixed(pack, vm->id.bytes, sizeof vm->id.bytes);
    pack_key(pack, vm->home.bytes);
    admission_pack_u32(pack, &vm->attempt, 0, PPN_ATTEMPT_MAX);
    admission_pack_fixed(pack, vm->to.bytes, sizeof vm->to.bytes);
    admission_pack_u32(pack, &vm->number, 0, ADMISSION_VM_LAST);
    if (vm->number != 0 && vm->number < ADMISSION_VM_FIRST)
        admission_pack_fail(pack, PPN_ERROR_INVALID);
}

void admission_pack_payload(struct admission_pack *pack, struct admission_entry *entry)
{
    switch (entry->kind) {
    case ADMISSION_GENESIS:
        pack_genesis(pack, &entry->as.genesis);
        return;
    case ADMISSION_ADMIT:
        pack_admit(pack, &entry->as.admit);
        return;
    case ADMISSION_DENY:
        admission_pack_array(pack, 2);
        pack_key(pack, entry->as.deny.node.bytes);
        admission_pack_text(pack, entry->as.deny.reason, ADMISSION_REASON_MAX);
        return;
    case ADMISSION_REVOKE:
        admission_pack_array(pack, 2);
        pack_key(pack, entry->as.revoke.subject.bytes);
        admission_pack_text(pack, entry->as.revoke.reason, ADMISSION_REASON_MAX);
        return;
    case ADMISSION_INVITE:
        pack_invite(pack, &entry->as.invite);
        return;
    case ADMISSION_REDEEM:
        pack_redeem(pack, &entry->as.redeem);
        return;
    case ADMISSION_ADMIN_ADD:
        pack_admin_add(pack, &entry->as.admin_add);
        return;
    case ADMISSION_ADMIN_REMOVE:
        pack_admin_remove(pack, &entry->as.admin_remove);
        return;
    case ADMISSION_REKEY:
        admission_pack_array(pack, 3);
        pack_key(pack, entry->as.rekey.wg_key);
        admission_pack_wg_proof(pack, &entry->as.rekey.wg_proof);
        return;
    case ADMISSION_POLICY:
        pack_policy(pack, &entry->as.policy);
        return;
    case ADMISSION_SEAL:
        pack_seal(pack, &entry->as.seal_of);
        return;
    case ADMISSION_RECOVER:
        pack_recover(pack, &entry->as.recover);
        return;
    case ADMISSION_RIGHTS:
        admission_pack_array(pack, 2);
        pack_key(pack, entry->as.rights.node.bytes);
        admission_pack_u32(pack, &entry->as.rights.rights, 0, PPN_RIGHTS_ALL);
        return;
    case ADMISSION_DEVICE:
        admission_pack_array(pack, 4);
        pack_key(pack, entry->as.device.wg_key);
        admission_pack_name(pack, entry->as.device.name);
        pack_key(pack, entry->as.device.node.bytes);
        admission_pack_u32(pack, &entry->as.device.number, ADMISSION_DEVICE_FIRST,
                           ADMISSION_DEVICE_LAST);
        return;
    case ADMISSION_VM:
        pack_vm(pack, &entry->as.vm);
        return;
    }
    admission_pack_fail(pack, PPN_ERROR_VERSION);
}
