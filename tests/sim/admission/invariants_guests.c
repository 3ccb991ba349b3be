// SPDX-License-Identifier: ISC
#include <string.h>

#include "pool/admission/author.h"
#include "lib/base/assert.h"
#include "invariants.h"
#include "picture.h"

/* The invariants about VMs and the addresses for guests (10, 15, 16). */

static const uint8_t NOBODY[16];

static void check_blocks(const struct admission *log, struct invariants *out)
{
    const struct admission_range range = admission_guest_range(log);
    for (uint32_t i = 0; i < admission_member_count(log); i++) {
        const struct admission_member *a = admission_member_at(log, i);
        for (uint32_t k = 0; k < i; k++) {
            const struct admission_member *b = admission_member_at(log, k);
            if ((memcmp(a->guests4, b->guests4, 16) == 0 && memcmp(a->guests4, NOBODY, 16) != 0) ||
                (memcmp(a->guests6, b->guests6, 16) == 0 && memcmp(a->guests6, NOBODY, 16) != 0))
                invariants_break(out, 10, "two members have one address for guests");
        }
        uint32_t address = 0;
        for (uint32_t k = 12; k < 16; k++)
            address = address << 8 | a->guests4[k];
        if (address == range.address || address >> 10 == (198u << 14 | 19u << 6))
            invariants_break(out, 10, "a member has a block that no member may have");
    }
}

/* How many admissions name this node: as the one that is admitted, or as the one that is
 * replaced. */
static uint32_t admissions(const struct picture *p, const struct ppn_node_id *node)
{
    uint32_t count = 0;
    for (uint32_t i = 0; i < p->count; i++) {
        const struct admission_entry *e = &p->facts[i].entry;
        count += e->kind == ADMISSION_ADMIT && ppn_node_id_equal(&e->as.admit.node, node);
        count += e->kind == ADMISSION_ADMIT && ppn_node_id_equal(&e->as.admit.replaces, node);
        count += e->kind == ADMISSION_REDEEM && ppn_node_id_equal(&e->as.redeem.node, node);
    }
    return count;
}

/* Each of the two machines was admitted once, the one as the successor of the other. */
static void check_successor(const struct picture *p, const struct admission *log, uint32_t i,
                            struct invariants *out)
{
    const struct admission_admit *admit = &p->facts[i].entry.as.admit;
    const struct admission_member *new = admission_member_by_id(log, &admit->node);
    const struct admission_member *old = admission_member_by_id(log, &admit->replaces);
    if (new == NULL || old == NULL || admissions(p, &admit->node) != 1 ||
        admissions(p, &admit->replaces) != 2)
        return;
    int before = picture_fact(p, &old->entry);
    if (before < 0 || !picture_has(p->facts[i].ancestors, (uint32_t)before) ||
        (picture_kind(p, (uint32_t)before) == ADMISSION_ADMIT &&
         !ppn_node_id_is_zero(&p->facts[before].entry.as.admit.replaces)))
        return;
    uint8_t guests[16];
    admission_address(log, &old->id, guests);
    if (memcmp(new->guests6 + 6, guests + 6, 6) != 0 || memcmp(old->guests6, NOBODY, 16) != 0 ||
        memcmp(old->guests4, NOBODY, 16) != 0)
        invariants_break(out, 15, "a machine that came back has not its old addresses");
}

/* No device that counts was revoked, or has the key of a member, or the number of another one. */
static void check_device(const struct picture *p, const struct admission *log, uint32_t by,
                         struct invariants *out)
{
    const struct admission_device *own = &p->facts[by].entry.as.device;
    for (uint32_t i = 0; i < p->count; i++) {
        const struct admission_entry *e = &p->facts[i].entry;
        if (picture_live(p, i, ADMISSION_REVOKE) &&
            memcmp(e->as.revoke.subject.bytes, p->facts[by].id.bytes, PPN_HASH_SIZE) == 0)
            invariants_break(out, 15, "a revoked device counts");
        if (i != by && picture_live(p, i, ADMISSION_DEVICE) && e->as.device.number == own->number &&
            ppn_node_id_equal(&e->as.device.node, &own->node))
            invariants_break(out, 15, "two devices have one address");
    }
    for (uint32_t i = 0; i < admission_member_count(log); i++) {
        if (memcmp(admission_member_at(log, i)->wg_key, own->wg_key, sizeof own->wg_key) == 0)
            invariants_break(out, 15, "a device has the WireGuard key of a member");
    }
}

static bool gives_to(const struct picture *p, uint32_t i, const struct ppn_hash *device)
{
    return picture_live(p, i, ADMISSION_RIGHTS) &&
           memcmp(p->facts[i].entry.as.rights.node.bytes, device->bytes, PPN_HASH_SIZE) == 0;
}

/* A device may do no more than each latest entry in force gives, and all that a single one does. */
static void check_device_right(const struct picture *p, const struct admission_device_state *device,
                               struct invariants *out)
{
    uint32_t latest = 0, given = 0;
    for (uint32_t i = 0; device->live && i < p->count; i++) {
        bool last = gives_to(p, i, &device->id);
        for (uint32_t k = 0; last && k < p->count; k++)
            last = !gives_to(p, k, &device->id) || !picture_has(p->facts[k].ancestors, i);
        if (!last)
            continue;
        latest++;
        given = p->facts[i].entry.as.rights.rights;
        if ((device->may & ~given) != 0)
            invariants_break(out, 15, "a device may do what an admin took from it");
    }
    if (latest <= 1 && device->may != admission_may_of(given))
        invariants_break(out, 15, "a device has not the right that it was given last");
}

/* The last word of an admin on the rights of the entry's author among those that did not know the
 * entry, if all of them are in force and it knew the others; else -1. */
static int last_word(const struct picture *p, uint32_t by)
{
    int last = -1;
    for (uint32_t i = 0; i < p->count; i++) {
        bool word = picture_words(p, i) && picture_kind(p, i) != ADMISSION_REDEEM;
        if (!word || p->facts[i].subject != p->facts[by].author ||
            picture_has(p->facts[i].ancestors, by))
            continue;
        if (!p->facts[i].live || (last >= 0 && !picture_has(p->facts[i].ancestors, (uint32_t)last)))
            return -1;
        last = (int)i;
    }
    return last;
}

static void check_vm(const struct picture *p, const struct admission *log, uint32_t i,
                     struct invariants *out)
{
    const struct admission_vm *own = &p->facts[i].entry.as.vm;
    struct admission_vm vm;
    int word = last_word(p, i);
    if (word >= 0 && !picture_operates(p, (uint32_t)word))
        invariants_break(out, 16, "who may not handle all VMs says who has one");
    if (!admission_vm_find(log, &own->id, &vm))
        invariants_break(out, 16, "an entry about a VM has no effect");
    else if (own->attempt > vm.attempt)
        invariants_break(out, 16, "a lower attempt decides who has a VM");
    else if (own->attempt == vm.attempt && ppn_node_id_is_zero(&own->to) &&
             !ppn_node_id_is_zero(&vm.to))
        invariants_break(out, 16, "somebody has a VM that was freed");
}

void invariants_of_guests(const struct picture *p, const struct admission *log,
                          struct invariants *out)
{
    struct admission_device_state device;
    check_blocks(log, out);
    for (uint32_t i = 0; admission_device_at(log, i, &device); i++)
        check_device_right(p, &device, out);
    for (uint32_t i = 0; i < p->count; i++) {
        if (picture_live(p, i, ADMISSION_ADMIT))
            check_successor(p, log, i, out);
        if (picture_live(p, i, ADMISSION_DEVICE))
            check_device(p, log, i, out);
        if (picture_live(p, i, ADMISSION_VM))
            check_vm(p, log, i, out);
    }
}

/* ---- what the next entry changes ---- */

/* Ingests the entry. Each node that was a member before and is one now keeps its addresses. */
static bool add(struct admission *log, int64_t now_ms, const struct admission_made *made,
                struct invariants *out)
{
    static struct admission_member before[PICTURE_KEYS];
    struct admission_update update = {0};
    uint32_t count = admission_member_count(log);
    PPN_ASSERT(count <= PICTURE_KEYS);
    for (uint32_t i = 0; i < count; i++)
        before[i] = *admission_member_at(log, i);
    bool accepted =
        admission_ingest(log, (struct ppn_wall){now_ms}, NULL, admission_made_slice(made), &update,
                         NULL) == ADMISSION_ACCEPTED;
    admission_update_free(&update);
    for (uint32_t i = 0; i < count; i++) {
        const struct admission_member *now = admission_member_by_id(log, &before[i].id);
        if (now != NULL && (memcmp(now->guests4, before[i].guests4, 16) != 0 ||
                            memcmp(now->guests6, before[i].guests6, 16) != 0))
            invariants_break(out, 15, "a later entry changed another member's addresses");
    }
    return accepted;
}

static bool blocks_left(const struct admission *log)
{
    const struct admission_range range = admission_guest_range(log);
    for (uint32_t i = 0; i < admission_range_blocks(&range); i++) {
        if (log->block_owner[i] == 0 && !admission_block_reserved(&range, i))
            return true;
    }
    return false;
}

/* The admin revokes a member and admits a new machine, which gets the addresses of the other one
 * only if there are no others. */
void invariants_of_next_guest(struct admission *log, struct admission_key admin, int64_t now_ms,
                              struct invariants *out)
{
    struct admission_signer signer = world_signer(&admin);
    struct ppn_wall now = {now_ms};
    struct admission_admit admit = {.name = "next"};
    struct admission_made made;
    if (admission_member_count(log) == 0)
        return;
    struct admission_member gone = *admission_member_at(log, 0);
    struct admission_key key = admission_node_key(&gone.id);
    if (admission_make_revoke(log, &signer, now, &key, "", &made, NULL) != PPN_OK ||
        !add(log, now_ms, &made, out))
        return;
    bool left = blocks_left(log);
    memset(admit.node.bytes, 190, sizeof admit.node.bytes);
    admit.node.bytes[0] = (uint8_t)log->count;
    memcpy(admit.wg_key, admit.node.bytes, sizeof admit.wg_key);
    if (admission_make_admit(log, &signer, now, &admit, &made, NULL) != PPN_OK ||
        !add(log, now_ms, &made, out))
        return;
    const struct admission_member *new = admission_member_by_id(log, &admit.node);
    if (new != NULL && left &&memcmp(new->guests4, gone.guests4, 16) == 0 &&
        memcmp(gone.guests4, NOBODY, 16) != 0)
        invariants_break(out, 15, "a revoked node's addresses were given away without need");
}
