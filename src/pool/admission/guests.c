// SPDX-License-Identifier: ISC
#include <stdlib.h>
#include <string.h>

#include "pool/admission/state.h"
#include "lib/model/endpoint.h"

/* Which member owns which addresses for its guests. docs/internals/admission.md has the rules. */

/* Whether a valid revocation of this node is an ancestor of the entry. */
static bool knew_revoked(const struct admission *log, uint32_t identity, uint32_t index)
{
    if (!log->identities[identity].revoked)
        return false;
    for (uint32_t at = log->identities[identity].first_about; at != 0;
         at = log->items[at - 1].next_of_subject) {
        const struct admission_item *item = &log->items[at - 1];
        if (item->kind == ADMISSION_REVOKE && item->why == ADMISSION_VOID_NOT &&
            admission_before(log, at - 1, index))
            return true;
    }
    return false;
}

/* Finds the first block that nobody ever owned; 0: no block is free. If all were owned, it reuses
 * the block of a revoked node. That revocation must be an ancestor of the admission, so that no
 * member sees two owners of the block. */
static uint32_t find_block(struct admission *log, uint32_t index)
{
    const struct admission_facts *facts = &log->facts[log->items[index].facts - 1];
    uint32_t count = admission_range_blocks(&log->range), left = 0;
    bool revoked = false;
    if (log->blocks_full)
        return 0;
    for (uint32_t tries = 0; tries < count; tries++) {
        uint32_t block = admission_block_try(&facts->blocks, &log->range, tries);
        if (admission_block_reserved(&log->range, block))
            continue;
        uint32_t owner = log->block_owner[block];
        if (owner == 0)
            return block;
        revoked = revoked || log->identities[owner - 1].revoked;
        if (left == 0 && knew_revoked(log, owner - 1, index))
            left = block;
    }
    log->blocks_full = !revoked;
    return left;
}

static void give_block(struct admission *log, uint32_t block, uint32_t identity)
{
    uint32_t owner = log->block_owner[block];
    if (owner != 0 && log->identities[owner - 1].block == block)
        log->identities[owner - 1].block = 0;
    log->block_owner[block] = identity + 1;
    log->blocks_full = false; /* the new owner may be revoked */
    log->identities[identity].block = block;
}

/* The node whose addresses this admission gives to another one; UINT32_MAX: none. */
static uint32_t predecessor(const struct admission *log, uint32_t index)
{
    const struct admission_facts *facts = &log->facts[log->items[index].facts - 1];
    struct admission_key key = admission_node_key(&facts->replaces);
    uint32_t identity;
    if (ppn_node_id_is_zero(&facts->replaces) || !admission_identity_find(log, &key, &identity) ||
        identity == log->items[index].subject || log->identities[identity].guests6 == 0)
        return UINT32_MAX;
    return identity;
}

void admission_guests_give(struct admission *log, uint32_t index)
{
    uint32_t identity = log->items[index].subject, before = predecessor(log, index);
    struct admission_identity *node = &log->identities[identity];
    log->last_guests = index + 1;
    if (before != UINT32_MAX) {
        node->guests6 = log->identities[before].guests6;
        log->identities[before].guests6 = 0;
        if (log->identities[before].block != 0)
            give_block(log, log->identities[before].block, identity);
    } else if (!node->had_guests) {
        node->guests6 = identity + 1;
    }
    node->had_guests = true;
    uint32_t block = node->guests6 != 0 && node->block == 0 ? find_block(log, index) : 0;
    if (block != 0)
        give_block(log, block, identity);
}

bool admission_guests_simple(const struct admission *log, uint32_t index)
{
    return predecessor(log, index) == UINT32_MAX &&
           (log->last_guests == 0 ||
            admission_order(&log->items[log->last_guests - 1], &log->items[index]) < 0);
}

static int compare_items(const void *one, const void *two)
{
    const struct admission_item *const *a = one, *const *b = two;
    return admission_order(*a, *b);
}

void admission_guests_all(struct admission *log)
{
    const struct admission_item **items = admission_take(log->count, sizeof(*items));
    uint32_t count = 0;
    memset(log->block_owner, 0, admission_range_blocks(&log->range) * sizeof *log->block_owner);
    log->last_guests = 0;
    log->blocks_full = false;
    for (uint32_t i = 0; i < log->identity_count; i++) {
        log->identities[i].block = log->identities[i].guests6 = 0;
        log->identities[i].had_guests = false;
    }
    for (uint32_t i = 0; i < log->count; i++) {
        const struct admission_item *item = &log->items[i];
        bool admits = item->kind == ADMISSION_ADMIT || item->kind == ADMISSION_REDEEM;
        if (admits && (item->why == ADMISSION_VOID_NOT || item->why == ADMISSION_VOID_REVOKED))
            items[count++] = item;
    }
    qsort(items, count, sizeof(*items), compare_items);
    for (uint32_t i = 0; i < count; i++)
        admission_guests_give(log, (uint32_t)(items[i] - log->items));
    free(items);
}

void admission_guests_of(const struct admission *log, uint32_t identity,
                         struct admission_member *member)
{
    const struct admission_identity *node = &log->identities[identity];
    memset(member->guests4, 0, sizeof member->guests4);
    memset(member->guests6, 0, sizeof member->guests6);
    if (node->block != 0)
        ppn_address_from_ipv4(admission_block_address(&log->range, node->block), member->guests4);
    if (node->guests6 != 0) {
        struct ppn_node_id first = admission_key_node(&log->identities[node->guests6 - 1].key);
        uint8_t mesh[16];
        admission_address(log, &first, mesh);
        admission_guest_network(mesh, member->guests6);
        memcpy(member->guests6 + 6, mesh + 6, 6);
    }
}
