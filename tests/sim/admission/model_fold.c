// SPDX-License-Identifier: ISC
#include <stdio.h>
#include <string.h>

#include "lib/base/assert.h"
#include "model_authority.h"

struct state {
    const struct model *m;
    struct model_authority a;
    struct model_fold *fold;
    uint64_t epoch[MODEL_ENTRIES];
    bool counted[MODEL_ENTRIES]; /* an admission that passed all but its node's revocation */
    int force[MODEL_KEYS], rekey[MODEL_KEYS];
    int block[MODEL_KEYS];  /* of its guests; 0: none */
    int guests[MODEL_KEYS]; /* the node whose IPv6 addresses for guests it has, or -1 */
    bool had_guests[MODEL_KEYS];
};

static bool has(uint64_t mask, uint32_t index)
{
    return (mask >> index & 1) != 0;
}

static bool before(const struct state *s, uint32_t index, uint32_t of)
{
    return has(s->m->entries[of].ancestors, index);
}

static const uint8_t *wg_of(const struct state *s, uint32_t index)
{
    const struct admission_entry *e = &s->m->entries[index].entry;
    return e->kind == ADMISSION_ADMIT    ? e->as.admit.wg_key
           : e->kind == ADMISSION_REDEEM ? e->as.redeem.wg_key
                                         : e->as.rekey.wg_key;
}

static int invite_of(const struct state *s, uint32_t index)
{
    for (uint32_t i = 0; i < s->m->count; i++) {
        if (ppn_hash_equal(&s->m->entries[i].id, &s->m->entries[index].entry.as.redeem.invite))
            return (int)i;
    }
    return -1;
}

static bool precedes(const struct state *s, uint32_t a, uint32_t b)
{
    const struct model_entry *x = &s->m->entries[a], *y = &s->m->entries[b];
    if (s->epoch[a] != s->epoch[b])
        return s->epoch[a] < s->epoch[b];
    if (x->entry.kind != y->entry.kind)
        return x->entry.kind < y->entry.kind;
    if (x->height != y->height)
        return x->height < y->height;
    return ppn_hash_compare(&x->id, &y->id) < 0;
}

/* A valid REVOKE of the key that did not know the entry. */
static bool revoked_unseen(const struct state *s, int key, uint32_t index)
{
    for (uint32_t i = 0; i < s->m->count; i++) {
        const struct model_entry *e = &s->m->entries[i];
        if (e->entry.kind == ADMISSION_REVOKE && e->subject == key && s->fold->live[i] &&
            !before(s, index, i) && !model_sealed_against(s->m, &s->a, index, i))
            return true;
    }
    return false;
}

static bool revoked(const struct state *s, int key)
{
    for (uint32_t i = 0; i < s->m->count; i++) {
        const struct model_entry *e = &s->m->entries[i];
        if (e->entry.kind == ADMISSION_REVOKE && e->subject == key && s->fold->live[i])
            return true;
    }
    return false;
}

static bool node_signed(const struct state *s, uint32_t index)
{
    const struct model_entry *e = &s->m->entries[index];
    uint64_t fork = e->entry.kind == ADMISSION_REDEEM ? MODEL_NEVER : s->a.fork[e->author];
    if (revoked_unseen(s, e->author, index) ||
        (e->entry.seq >= fork && !model_sealed_unforked(s->m, &s->a, e->author, index)))
        return false;
    for (uint32_t i = 0; i < s->m->count; i++) {
        if (s->counted[i] && s->m->entries[i].subject == e->author && before(s, i, index))
            return true;
    }
    return false;
}

static bool invite_is_valid(const struct state *s, uint32_t index)
{
    int invite = invite_of(s, index);
    return s->fold->live[invite] && !revoked_unseen(s, s->m->entries[invite].subject, index);
}

/* Distinct nodes that the invite let in so far; one of them may come again. */
static bool invite_has_room(const struct state *s, uint32_t index)
{
    int invite = invite_of(s, index);
    uint64_t nodes = 0;
    uint32_t used = 0;
    for (uint32_t k = 0; k < s->m->count; k++) {
        const struct model_entry *other = &s->m->entries[k];
        if (!s->counted[k] || other->entry.kind != ADMISSION_REDEEM || invite_of(s, k) != invite ||
            has(nodes, (uint32_t)other->subject))
            continue;
        nodes |= 1ull << other->subject;
        used++;
    }
    return has(nodes, (uint32_t)s->m->entries[index].subject) ||
           used < s->m->entries[invite].entry.as.invite.uses;
}

static bool denied(const struct state *s, uint32_t index)
{
    const struct model_entry *e = &s->m->entries[index];
    for (uint32_t i = 0; i < s->m->count; i++) {
        const struct model_entry *d = &s->m->entries[i];
        if (d->entry.kind != ADMISSION_DENY || d->subject != e->subject || !s->fold->live[i])
            continue;
        bool knew = before(s, i, index) && e->entry.kind == ADMISSION_ADMIT;
        if (!knew && !before(s, index, i))
            return true;
    }
    return false;
}

/* Whoever counted first with a WireGuard key owns it. */
static bool wg_free(const struct state *s, uint32_t index)
{
    for (uint32_t i = 0; i < s->m->count; i++) {
        if (s->counted[i] && s->m->entries[i].subject != s->m->entries[index].subject &&
            memcmp(wg_of(s, i), wg_of(s, index), ADMISSION_WG_KEY_SIZE) == 0)
            return false;
    }
    return true;
}

/* By the letter of the protocol: fd, 5 bytes of the network, 6 of the hash. Of that only the 6 tell
 * two nodes apart. */
static void address_of(const struct model *m, int node, uint8_t bytes[static 6])
{
    uint8_t both[2 * PPN_HASH_SIZE];
    memcpy(both, m->network.bytes, PPN_HASH_SIZE);
    memcpy(both + PPN_HASH_SIZE, m->keys[node].bytes, PPN_ID_SIZE);
    struct ppn_hash hash = m->crypto->hash(m->crypto->ctx, ppn_slice("ppn-address-1", 13),
                                           ppn_slice(both, sizeof both));
    memcpy(bytes, hash.bytes, 6);
}

/* Whoever counted first with a mesh address owns it. */
static bool address_free(const struct state *s, uint32_t index)
{
    uint8_t mine[6], other[6];
    address_of(s->m, s->m->entries[index].subject, mine);
    for (uint32_t i = 0; i < s->m->count; i++) {
        const struct model_entry *e = &s->m->entries[i];
        if (!s->counted[i] || e->entry.kind == ADMISSION_REKEY ||
            e->subject == s->m->entries[index].subject)
            continue;
        address_of(s->m, e->subject, other);
        if (memcmp(mine, other, sizeof mine) == 0)
            return false;
    }
    return true;
}

static void take(struct state *s, uint32_t index)
{
    const struct model_entry *e = &s->m->entries[index];
    enum admission_kind kind = e->entry.kind;
    if (kind == ADMISSION_ADMIT ? !model_is_valid(s->m, &s->a, index) : !node_signed(s, index))
        return;
    if (kind == ADMISSION_REKEY) {
        int force = s->force[e->subject];
        s->fold->live[index] = s->counted[index] = wg_free(s, index);
        if (s->fold->live[index] && force >= 0 && !before(s, index, (uint32_t)force))
            s->rekey[e->subject] = (int)index;
        return;
    }
    if ((kind == ADMISSION_REDEEM && !invite_is_valid(s, index)) || denied(s, index) ||
        !wg_free(s, index) || !address_free(s, index) ||
        (kind == ADMISSION_REDEEM && !invite_has_room(s, index)))
        return;
    s->counted[index] = true;
    s->fold->live[index] = !revoked(s, e->subject);
    int old = s->force[e->subject];
    if (!s->fold->live[index] ||
        (kind != ADMISSION_ADMIT && old >= 0 && s->m->entries[old].entry.kind != ADMISSION_REDEEM))
        return;
    s->force[e->subject] = (int)index;
    int rekey = s->rekey[e->subject];
    if (rekey >= 0 && before(s, (uint32_t)rekey, index))
        s->rekey[e->subject] = -1;
}

/* ---- addresses for guests ---- */

static bool earlier(const struct state *s, uint32_t a, uint32_t b)
{
    const struct model_entry *x = &s->m->entries[a], *y = &s->m->entries[b];
    if (s->epoch[a] != s->epoch[b])
        return s->epoch[a] < s->epoch[b];
    if (x->height != y->height)
        return x->height < y->height;
    return ppn_hash_compare(&x->id, &y->id) < 0;
}

static struct admission_range range_of(const struct model *m)
{
    const struct admission_range usual = {198u << 24 | 18u << 16, 15}; /* 198.18.0.0/15 */
    const struct admission_range *own = &m->entries[0].entry.as.genesis.guests;
    return own->bits != 0 ? *own : usual;
}

/* The first address of a block. */
static uint32_t block_address(const struct model *m, uint32_t block)
{
    return range_of(m).address + 256 * block;
}

/* Whether some revocation of the last owner of the block is an ancestor of the entry. */
static bool freed(const struct state *s, int owner, uint32_t index)
{
    for (uint32_t i = 0; i < s->m->count; i++) {
        const struct model_entry *e = &s->m->entries[i];
        if (e->entry.kind == ADMISSION_REVOKE && e->subject == owner && s->fold->live[i] &&
            before(s, i, index))
            return true;
    }
    return false;
}

/* The block that this admission gives, by what was given before; 0: none. */
static int choose_block(const struct state *s, uint32_t index, const int *owners)
{
    const struct model *m = s->m;
    uint8_t both[2 * PPN_HASH_SIZE];
    uint32_t count = 1u << (24 - range_of(m).bits);
    memcpy(both, m->network.bytes, PPN_HASH_SIZE);
    memcpy(both + PPN_HASH_SIZE, m->keys[m->entries[index].subject].bytes, PPN_ID_SIZE);
    struct ppn_hash hash = m->crypto->hash(m->crypto->ctx, ppn_slice("ppn-guests-1", 12),
                                           ppn_slice(both, sizeof both));
    uint32_t first = hash.bytes[0] * 256u + hash.bytes[1];
    uint32_t step = (hash.bytes[2] * 256u + hash.bytes[3]) / 2 * 2 + 1;
    for (int again = 0; again < 2; again++) { /* of those that nobody had; then of the others */
        for (uint32_t i = 0; i < count; i++) {
            uint32_t block = (first + i * step) % count;
            uint32_t inside = block_address(m, block) - (198u << 24 | 19u << 16);
            if (block != 0 && inside >= 1024 &&
                (owners[block] < 0 || (again == 1 && freed(s, owners[block], index))))
                return (int)block;
        }
    }
    return 0;
}

static void give_guests(struct state *s, uint32_t index, int *owners)
{
    const struct model_entry *e = &s->m->entries[index];
    int node = e->subject, old = -1;
    if (e->entry.kind == ADMISSION_ADMIT) {
        struct admission_key key = admission_node_key(&e->entry.as.admit.replaces);
        old = model_key(s->m, &key);
    }
    if (old >= 0 && old != node && s->guests[old] >= 0) {
        s->guests[node] = s->guests[old];
        s->guests[old] = -1;
        if (s->block[old] != 0) {
            s->block[node] = s->block[old];
            owners[s->block[node]] = node;
        }
        s->block[old] = 0;
    } else if (!s->had_guests[node]) {
        s->guests[node] = node;
    }
    s->had_guests[node] = true;
    if (s->guests[node] < 0 || s->block[node] != 0)
        return;
    int block = choose_block(s, index, owners);
    for (int i = 0; i < MODEL_KEYS && block != 0; i++)
        s->block[i] = s->block[i] == block ? 0 : s->block[i];
    s->block[node] = block;
    if (block != 0)
        owners[block] = node;
}

static void give_all_guests(struct state *s)
{
    static int owners[512];
    bool done[MODEL_ENTRIES] = {false};
    memset(owners, -1, sizeof owners);
    memset(s->guests, -1, sizeof s->guests);
    for (;;) {
        int next = -1;
        for (uint32_t i = 0; i < s->m->count; i++) {
            if (s->counted[i] && !done[i] && s->m->entries[i].entry.kind != ADMISSION_REKEY &&
                (next < 0 || earlier(s, i, (uint32_t)next)))
                next = (int)i;
        }
        if (next < 0)
            return;
        done[next] = true;
        give_guests(s, (uint32_t)next, owners);
    }
}

/* fd, 5 bytes of the network with another last bit in the first one, 6 of the hash. */
static void add_guests(const struct state *s, int node, struct admission_member *member)
{
    uint32_t address = block_address(s->m, (uint32_t)s->block[node]);
    if (s->block[node] != 0) {
        member->guests4[10] = member->guests4[11] = 0xff;
        for (int i = 15; i >= 12; i--, address /= 256)
            member->guests4[i] = (uint8_t)address;
    }
    if (s->guests[node] < 0)
        return;
    member->guests6[0] = 0xfd;
    memcpy(member->guests6 + 1, s->m->network.bytes, 5);
    member->guests6[1] = (uint8_t)(member->guests6[1] ^ 1);
    address_of(s->m, s->guests[node], member->guests6 + 6);
}

/* ---- devices ---- */

/* A device that counts so far is void if it was revoked, if a node has its WireGuard key, or if an
 * earlier device has that or its number. */
static bool device_stands(const struct state *s, uint32_t index)
{
    const struct model_entry *e = &s->m->entries[index];
    const struct admission_device *own = &e->entry.as.device;
    for (uint32_t i = 0; i < s->m->count; i++) {
        const struct admission_entry *other = &s->m->entries[i].entry;
        const struct admission_device *device = &other->as.device;
        if (other->kind == ADMISSION_REVOKE && s->fold->live[i] &&
            memcmp(other->as.revoke.subject.bytes, e->id.bytes, PPN_HASH_SIZE) == 0)
            return false;
        if (s->counted[i] && memcmp(wg_of(s, i), own->wg_key, ADMISSION_WG_KEY_SIZE) == 0)
            return false;
        if (other->kind == ADMISSION_DEVICE && s->fold->live[i] && earlier(s, i, index) &&
            (memcmp(device->wg_key, own->wg_key, ADMISSION_WG_KEY_SIZE) == 0 ||
             (ppn_node_id_equal(&device->node, &own->node) && device->number == own->number)))
            return false;
    }
    return true;
}

static void take_devices(struct state *s)
{
    bool done[MODEL_ENTRIES] = {false};
    for (;;) {
        int next = -1;
        for (uint32_t i = 0; i < s->m->count; i++) {
            if (s->m->entries[i].entry.kind == ADMISSION_DEVICE && s->fold->live[i] && !done[i] &&
                (next < 0 || earlier(s, i, (uint32_t)next)))
                next = (int)i;
        }
        if (next < 0)
            return;
        done[next] = true;
        s->fold->live[next] = device_stands(s, (uint32_t)next);
    }
}

/* ---- VMs ---- */

/* Whether the author had `operate` and was not rented: by all last words of admins on its rights in
 * the log without what knew the entry; if there are none, by its redemptions there. */
static bool operated(const struct state *s, uint32_t index)
{
    const struct model *m = s->m;
    for (int redeemed = 0; redeemed < 2; redeemed++) {
        uint64_t words = 0, old = 0;
        for (uint32_t i = 0; i < m->count; i++) {
            enum admission_kind kind = m->entries[i].entry.kind;
            bool fits = redeemed ? kind == ADMISSION_REDEEM
                                 : kind == ADMISSION_ADMIT || kind == ADMISSION_RIGHTS;
            if (fits && m->entries[i].subject == m->entries[index].author &&
                (s->counted[i] || s->fold->live[i]) && !before(s, index, i)) {
                words |= 1ull << i;
                old |= m->entries[i].ancestors;
            }
        }
        for (uint32_t i = 0; i < m->count; i++) {
            const struct admission_entry *e = &m->entries[i].entry;
            if (!has(words & ~old, i))
                continue;
            uint32_t rights = redeemed ? m->entries[invite_of(s, i)].entry.as.invite.rights
                              : e->kind == ADMISSION_ADMIT ? e->as.admit.rights
                                                           : e->as.rights.rights;
            if ((rights & PPN_RIGHT_OPERATE) == 0 || (rights & PPN_RIGHT_RENTED) != 0)
                return false;
        }
        if (words != 0)
            return true;
    }
    return false;
}

/* The highest attempt; then who frees the VM; then the longest path, and the higher id. */
static bool wins(const struct model *m, uint32_t a, uint32_t b)
{
    const struct admission_vm *x = &m->entries[a].entry.as.vm, *y = &m->entries[b].entry.as.vm;
    bool frees = ppn_node_id_is_zero(&x->to), other = ppn_node_id_is_zero(&y->to);
    if (x->attempt != y->attempt)
        return x->attempt > y->attempt;
    if (frees != other)
        return frees;
    if (m->entries[a].height != m->entries[b].height)
        return m->entries[a].height > m->entries[b].height;
    return ppn_hash_compare(&m->entries[a].id, &m->entries[b].id) > 0;
}

static void take_vms(struct state *s)
{
    const struct model *m = s->m;
    for (uint32_t i = 0; i < m->count; i++) {
        if (m->entries[i].entry.kind == ADMISSION_VM)
            s->fold->live[i] = s->fold->live[i] && node_signed(s, i) && operated(s, i);
        s->fold->has_vm[i] = m->entries[i].entry.kind == ADMISSION_VM && s->fold->live[i];
    }
    for (uint32_t i = 0; i < m->count; i++) {
        for (uint32_t k = 0; k < m->count; k++) {
            if (i != k && s->fold->has_vm[i] && m->entries[k].entry.kind == ADMISSION_VM &&
                s->fold->live[k] &&
                ppn_request_id_equal(&m->entries[i].entry.as.vm.id, &m->entries[k].entry.as.vm.id))
                s->fold->has_vm[i] = wins(m, i, k);
        }
    }
}

static void find_epochs(struct state *s)
{
    for (uint32_t i = 0; i < s->m->count; i++) {
        s->epoch[i] = MODEL_NEVER;
        for (uint32_t k = 0; k < s->m->count; k++) {
            if (has(s->a.seals, k) && before(s, i, k) &&
                s->m->entries[k].entry.as.seal_of.number < s->epoch[i])
                s->epoch[i] = s->m->entries[k].entry.as.seal_of.number;
        }
    }
}

static bool name_taken(const struct model_fold *fold, const char *name)
{
    for (uint32_t i = 0; i < fold->member_count; i++) {
        if (strcmp(fold->members[i].member.name, name) == 0)
            return true;
    }
    return false;
}

/* The last words on what a node may do, and of several what all of them give. An admission by an
 * admin is such a word, and ends those that it knew; one by an invite counts if there is none. */
static uint32_t rights_of(const struct state *s, uint32_t admission, uint32_t own)
{
    const struct model_entry *by = &s->m->entries[admission];
    bool admit = by->entry.kind == ADMISSION_ADMIT;
    uint64_t words = admit ? 1ull << admission : 0, old = admit ? by->ancestors : 0;
    uint32_t all = PPN_RIGHTS_ALL, any = 0;
    for (uint32_t i = 0; i < s->m->count; i++) {
        const struct model_entry *e = &s->m->entries[i];
        if (e->entry.kind == ADMISSION_RIGHTS && e->subject == by->subject && s->fold->live[i] &&
            !has(old, i))
            words |= 1ull << i;
    }
    for (uint32_t i = 0; i < s->m->count; i++)
        old |= has(words, i) ? s->m->entries[i].ancestors : 0;
    for (uint32_t i = 0; i < s->m->count; i++) {
        if (!has(words & ~old, i))
            continue;
        uint32_t said = i == admission ? own : s->m->entries[i].entry.as.rights.rights;
        all &= said;
        any |= said;
    }
    return words == 0 ? own : (all & ~(uint32_t)PPN_RIGHT_RENTED) | (any & PPN_RIGHT_RENTED);
}

static void add_member(struct state *s, uint32_t index, int64_t now)
{
    const struct model_entry *e = &s->m->entries[index];
    const struct admission_entry *invite =
        e->entry.kind == ADMISSION_REDEEM ? &s->m->entries[invite_of(s, index)].entry : NULL;
    uint64_t lease = invite != NULL ? invite->as.invite.lease_ms : e->entry.as.admit.lease_ms;
    int64_t end = lease == 0 ? 0 : e->entry.time_unix_ms + (int64_t)lease;
    for (uint32_t k = 0; k < s->m->count && lease != 0; k++) {
        int64_t renewed = s->m->entries[k].entry.as.seal_of.renew_unix_ms;
        if (has(s->a.seals, k) && before(s, index, k) && renewed > end)
            end = renewed;
    }
    if (end != 0 && end <= now)
        return;
    struct model_member *made = &s->fold->members[s->fold->member_count];
    memset(made, 0, sizeof *made);
    made->node = e->subject;
    made->member.id = admission_key_node(&s->m->keys[e->subject]);
    made->member.lease_until_unix_ms = end;
    made->member.entry = e->id;
    add_guests(s, e->subject, &made->member);
    made->member.rights =
        rights_of(s, index, invite != NULL ? invite->as.invite.rights : e->entry.as.admit.rights);
    int rekey = s->rekey[e->subject];
    memcpy(made->member.wg_key, wg_of(s, rekey >= 0 ? (uint32_t)rekey : index),
           ADMISSION_WG_KEY_SIZE);
    const char *asked = invite != NULL ? e->entry.as.redeem.name : e->entry.as.admit.name;
    char hex[PPN_HEX_MAX];
    ppn_hex(made->member.id.bytes, PPN_ID_SIZE, hex);
    snprintf(made->member.name, sizeof made->member.name, "%s", asked);
    for (int digits = 4; name_taken(s->fold, made->member.name) && digits <= 32; digits *= 2) {
        int size =
            snprintf(made->member.name, sizeof made->member.name, "%s-%.*s", asked, digits, hex);
        PPN_ASSERT(size > 0);
    }
    s->fold->member_count++;
}

static void fold_view(const struct model *m, uint64_t view, int64_t now_unix_ms,
                      struct model_fold *fold)
{
    struct state s = {.m = m, .fold = fold};
    uint32_t order[MODEL_ENTRIES], count = 0;
    memset(fold, 0, sizeof *fold);
    model_authority(m, view, &s.a);
    memcpy(fold->powers, s.a.powers, sizeof fold->powers);
    memset(s.force, -1, sizeof s.force);
    memset(s.rekey, -1, sizeof s.rekey);
    find_epochs(&s);
    for (uint32_t i = 0; i < m->count; i++) {
        enum admission_kind kind = m->entries[i].entry.kind;
        if (!has(view, i))
            continue;
        if (kind == ADMISSION_GENESIS || kind == ADMISSION_RECOVER)
            fold->live[i] = has(s.a.line, i);
        else if (kind == ADMISSION_SEAL)
            fold->live[i] = has(s.a.seals, i) && model_is_valid(m, &s.a, i);
        else if (kind == ADMISSION_DENY || kind == ADMISSION_REVOKE || kind == ADMISSION_INVITE ||
                 kind == ADMISSION_POLICY || kind == ADMISSION_ADMIN_ADD ||
                 kind == ADMISSION_ADMIN_REMOVE || kind == ADMISSION_RIGHTS ||
                 kind == ADMISSION_DEVICE)
            fold->live[i] = model_is_valid(m, &s.a, i);
        else if (kind == ADMISSION_VM)
            fold->live[i] = true;
        else
            order[count++] = i;
    }
    for (uint32_t i = 1; i < count; i++) {
        for (uint32_t k = i; k > 0 && precedes(&s, order[k], order[k - 1]); k--) {
            uint32_t swap = order[k];
            order[k] = order[k - 1];
            order[k - 1] = swap;
        }
    }
    for (uint32_t i = 0; i < count; i++)
        take(&s, order[i]);
    give_all_guests(&s);
    take_devices(&s);
    take_vms(&s);
    for (uint32_t i = 0; i < count; i++) {
        const struct model_entry *e = &m->entries[order[i]];
        if (e->entry.kind != ADMISSION_REKEY && s.force[e->subject] == (int)order[i])
            add_member(&s, order[i], now_unix_ms);
    }
}

void model_fold(const struct model *m, int64_t now_unix_ms, struct model_fold *fold)
{
    fold_view(m, m->count == 64 ? UINT64_MAX : (1ull << m->count) - 1, now_unix_ms, fold);
}

struct ppn_hash model_seal_members(const struct model *m, uint64_t ancestors)
{
    enum { ROW = 96 };
    static struct model_fold fold;
    uint8_t rows[MODEL_KEYS * ROW];
    fold_view(m, ancestors, INT64_MIN, &fold); /* before the end of any lease */
    for (uint32_t i = 0; i < fold.member_count; i++) {
        uint32_t at = i;
        const struct admission_member *member = &fold.members[i].member;
        for (; at > 0 && memcmp(rows + ROW * (at - 1), member->id.bytes, 32) > 0; at--)
            memcpy(rows + ROW * at, rows + ROW * (at - 1), ROW);
        memcpy(rows + ROW * at, member->id.bytes, 32);
        memcpy(rows + ROW * at + 32, member->wg_key, 32);
        memcpy(rows + ROW * at + 64, member->entry.bytes, 32);
    }
    return m->crypto->hash(m->crypto->ctx, ppn_slice("ppn-seal-members-1", 18),
                           ppn_slice(rows, (size_t)ROW * fold.member_count));
}
