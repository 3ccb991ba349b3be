// SPDX-License-Identifier: ISC
#pragma once

/* The inside of a log, for the files of this folder only. Entries and keys have numbers, in the
 * order in which this log first saw them. Every node sees them in another order, so no rule may
 * depend on the numbers. Only one thing is sure: an ancestor has a lower number than its
 * descendants.
 *
 * In this folder, an entry "knows" its ancestors. Two entries are concurrent if neither knows the
 * other. "+ 1" marks a number that is stored plus one, so that 0 can mean "none". */

#include "pool/admission/admission.h"
#include "pool/admission/blocks.h"
#include "pool/admission/table.h"

/* A set of entries that holds all ancestors of each of its entries: all numbers below `base`, and
 * one bit for each number from there on. */
struct admission_ancestors {
    uint32_t base; /* a multiple of 64 */
    uint32_t words;
    uint64_t *bits;
};

/* Why an accepted entry does not count. `by` is the number of the entry that made it void. */
enum admission_void {
    ADMISSION_VOID_NOT,
    /* by: a removal of its author that does not have this entry among its ancestors */
    ADMISSION_VOID_REMOVED,
    ADMISSION_VOID_FORKED,    /* its author signed two entries with one number */
    ADMISSION_VOID_UNTRUSTED, /* by: the entry whose trust_until excludes it */
    ADMISSION_VOID_RECOVERED, /* by: a recovery that overrules it */
    ADMISSION_VOID_ROOT,      /* it removes a root key; by: the grant of that root key */
    ADMISSION_VOID_BACKDATED, /* by: a seal that does not cover it, though it claims to be older */
    ADMISSION_VOID_CHAIN,     /* the grant that gave its author the power is void */
    ADMISSION_VOID_DENIED,    /* by: the DENY that wins over it */
    ADMISSION_VOID_REVOKED,   /* by: the revocation of the node */
    ADMISSION_VOID_ADDRESS,
    ADMISSION_VOID_WG_KEY,
    ADMISSION_VOID_INVITE,  /* the invite is closed or void */
    ADMISSION_VOID_USED_UP, /* by: the redemption that used the invite up */
    ADMISSION_VOID_WITNESS, /* its author was not a member */
    ADMISSION_VOID_RIGHTS,  /* its author did not have the right to sign it */
    /* a seal with the same number as another one, or a recovery that lost against another one */
    ADMISSION_VOID_CONFLICT
};

struct admission_item {
    struct ppn_hash id;
    uint8_t *bytes; /* the envelope */
    uint16_t size;
    uint16_t body_at, body_size;
    uint8_t kind;
    bool root_tier; /* a root quorum signed it, judged by its ancestors */
    bool has_child;
    bool special;
    uint8_t cosigners; /* count */
    uint8_t quorum;    /* signatures that it needed, judged by its ancestors */
    uint8_t why;       /* enum admission_void */
    uint32_t by;       /* the entry that made it void, + 1; 0: none */
    uint32_t author;
    uint32_t facts;   /* its number in log->facts, + 1 */
    uint32_t control; /* its number in log->control; UINT32_MAX: none */
    /* the identity that it is about (for REKEY and REDEEM: the node); UINT32_MAX: none */
    uint32_t subject;
    uint32_t height;
    uint32_t same_seq; /* the previous entry with the same author and seq, + 1; 0: none */
    uint64_t seq;
    uint64_t seal; /* the highest seal number among its ancestors */
    /* number of the first valid seal that has it as an ancestor; UINT64_MAX: none */
    uint64_t epoch;
    int64_t time_unix_ms;
    struct admission_ancestors ancestors;
    uint32_t next_of_author, next_of_subject; /* next entry in each list, + 1 */
};

/* An entry that decides who has which power: the decoded fields that authority.c needs. */
struct admission_control {
    uint32_t index;
    uint32_t powers;                     /* ADMIN_ADD */
    bool has_trust_until;                /* ADMIN_REMOVE */
    uint64_t trust_until;                /* ADMIN_REMOVE */
    uint64_t number;                     /* SEAL */
    int64_t renew_unix_ms;               /* SEAL */
    struct admission_policy policy;      /* GENESIS, POLICY; RECOVER: root and version only */
    uint32_t base;                       /* RECOVER: number of the entry that it replaces */
    uint32_t root_count;                 /* GENESIS, RECOVER */
    uint32_t roots[ADMISSION_ROOTS_MAX]; /* identities */
};

/* Whether a GENESIS or RECOVER names this root key. */
static inline bool admission_names_root(const struct admission_control *control, uint32_t identity)
{
    for (uint32_t i = 0; i < control->root_count; i++) {
        if (control->roots[i] == identity)
            return true;
    }
    return false;
}

/* An ADMIT, INVITE, REDEEM, REKEY, RIGHTS or DEVICE: the decoded fields that the fold needs. */
struct admission_facts {
    uint8_t wg_key[ADMISSION_WG_KEY_SIZE];
    uint8_t address[16];
    struct admission_block_order blocks;
    char name[PPN_NAME_MAX + 1];
    uint32_t rights;
    struct ppn_node_id replaces; /* ADMIT */
    struct admission_place {
        struct ppn_node_id node;
        uint32_t number;
    } place; /* DEVICE */
    uint64_t lease_ms;
    uint32_t invite; /* REDEEM: number of the INVITE */
    uint32_t uses;   /* INVITE */
    int64_t expires_unix_ms;
    uint32_t used; /* INVITE, set by the fold: valid admissions that used it */
    uint32_t last; /* INVITE, set by the fold: the last of these admissions, + 1 */
};

struct admission_identity { /* any key: of an admin, a node or an invite; or a VM */
    struct admission_key key;
    uint32_t admin; /* number in log->admins, + 1 */
    /* first and last entry that it signed as author, + 1; how many */
    uint32_t first_authored, last_authored, authored;
    uint32_t first_about, last_about; /* first and last entry about it, + 1 */
    uint64_t fork_seq;                /* the lowest number that it used twice; 0: none */
    uint32_t forks;
    /* The key has a fork or a trust_until. Then an entry that it cosigned counts only if it is an
     * ancestor of the key's last trusted entry. */
    bool watched;
    /* Set by the fold: */
    uint32_t force;  /* the entry that admits it, + 1; 0: it is not admitted */
    uint32_t rekey;  /* the REKEY that gave its present WireGuard key, + 1; 0: none */
    uint32_t member; /* number in log->members, + 1; 0: no member now */
    bool revoked;
    bool denied;      /* only while the fold runs: a DENY of it is valid */
    bool had_guests;  /* it owned guest addresses at some time */
    uint32_t block;   /* its IPv4 addresses for guests; 0: none */
    uint32_t guests6; /* the identity whose IPv6 addresses for guests it owns, + 1; 0: none */
    uint32_t vm;      /* of a VM: the entry that says who has it, + 1; 0: none */
};

/* The powers of all keys, computed from a set of ancestors. An array "by admin" has the same
 * indexes as log->admins, an array "by control entry" the same as log->control. `admins` and
 * `controls` are their sizes. */
struct admission_authority {
    /* the set of ancestors, only during the computation; NULL: all entries */
    const struct admission_ancestors *view;
    uint32_t admins, controls;
    uint32_t *powers;   /* by admin; 0: it has no power */
    uint64_t *fork_seq; /* by admin: the lowest number that it used twice; UINT64_MAX: none */
    /* by admin: seq of its last entry that root still trusts; UINT64_MAX: all */
    uint64_t *trust_all_until;
    uint32_t *trust_all_until_by; /* the entry that says so, + 1 */
    uint64_t *trust_grants_until; /* the same, set by any admin; it voids only grants */
    uint32_t *trust_grants_until_by;
    /* by admin: the RECOVER that no longer names this root key, + 1; 0: none */
    uint32_t *dropped_by;
    uint32_t *root_by; /* by admin: the valid entry that makes it a root key, + 1; 0: none */
    uint8_t *state;    /* by control entry: ADMISSION_IS_ANCESTOR, ... */
    uint32_t *seals;   /* the valid SEAL entries, by ascending number */
    uint32_t seal_count;
    bool *suspect;     /* by admin: somebody removed it, or it used a number twice */
    uint64_t conflict; /* the lowest number of two different seals; 0: none */
    struct admission_policy policy;
    uint32_t generation; /* the GENESIS or RECOVER whose root keys are valid */
    bool *tainted;       /* by admin: some of its grants may be void */
    bool clean;          /* there is no removal, fork or recovery: all grants are valid */
};

/* TRUSTED: the entry gives power, and removals may rely on it. No recovery, and no removal by root
 * with trust_until, voids the entry or the grants that it depends on. */
enum { ADMISSION_IS_ANCESTOR = 1, ADMISSION_IS_VALID = 2, ADMISSION_IS_TRUSTED = 4 };

enum { ADMISSION_MEMO = 8 };

/* A cached authority. Its key is a bit for each special entry that was among the ancestors. */
struct admission_memo {
    uint64_t *bits;
    uint32_t words;
    uint64_t used; /* when it was last used; the oldest is replaced */
    struct admission_authority authority;
};

struct admission_waiting {
    struct ppn_hash id, missing;
    uint8_t *bytes;
    uint16_t size;
    struct ppn_node_id sender; /* zero: this node itself */
};

struct admission {
    const struct admission_crypto *crypto;
    struct ppn_hash network;
    struct ppn_hash_key table_key;
    char name[PPN_NAME_MAX + 1];
    bool alarmed_frozen;
    uint32_t unadmitted;          /* entries that came from keys whose admission was void */
    struct admission_range range; /* of the guests */
    uint32_t *block_owner; /* the last identity that owned each block, + 1; 0: none ever did */
    uint32_t last_guests;  /* the last entry, by admission_order, that gave addresses, + 1 */
    bool blocks_full;      /* a search found no free block and no revoked owner */

    struct admission_item *items;
    uint32_t count, capacity;
    struct admission_table by_id, by_seq;
    struct admission_identity *identities;
    uint32_t identity_count, identity_capacity;
    struct admission_table by_key;
    struct admission_waiting *waiting;
    uint32_t waiting_count, waiting_capacity;
    struct ppn_hash *heads; /* by ascending id */
    uint32_t head_count, head_capacity;

    uint32_t *admins; /* the identity of each key that was ever made an admin */
    uint32_t admin_count, admin_capacity;
    struct admission_control *control; /* entries that decide who has which power */
    uint32_t control_count, control_capacity;
    /* control entries, and all entries by watched keys: an authority depends on no others */
    uint32_t *special;
    uint32_t special_count, special_capacity;
    uint32_t *contradictions; /* the entries that have a same_seq */
    uint32_t contradiction_count, contradiction_capacity;
    uint32_t covered;     /* each entry below this number is covered by a seal */
    uint32_t special_end; /* the highest special entry, + 1 */
    struct admission_facts *facts;
    uint32_t facts_count, facts_capacity;
    uint32_t *invites; /* INVITE entries */
    uint32_t invite_count, invite_capacity;
    uint32_t *devices; /* DEVICE entries */
    uint32_t device_count, device_capacity;
    uint32_t *vms; /* VM entries */
    uint32_t vm_count, vm_capacity;
    struct admission_authority now; /* computed from all entries */
    bool now_valid;
    struct admission_memo memo[ADMISSION_MEMO];
    uint64_t memo_clock;

    struct admission_member *members;
    uint32_t *member_identity; /* the identity of each member */
    uint32_t *member_order;    /* numbers of members, by ascending node id */
    uint32_t member_count, member_capacity, identity_side_capacity, order_capacity;
    uint32_t renamed; /* how many members have another name than they asked for */
    /* These tables hold indexes into `members`. */
    struct admission_table by_name, by_member_address;
    /* These tables hold the first entry that used a key or an address. */
    struct admission_table wg_claims, address_claims, device_claims;
    struct admission_admin *admin_view; /* for admission_admin_at */
    uint32_t admin_view_capacity;
    int64_t now_unix_ms;
    int64_t next_lease_unix_ms; /* when the next lease of a member ends */
    /* the latest end of a lease that is over. If the clock is set back before it, that node is a
     * member again. */
    int64_t last_lease_unix_ms;
    uint64_t conflict_alarmed;
};

/* ---- state.c ---- */

uint64_t admission_hash_bytes(const struct admission *log, const void *bytes, size_t size);
uint32_t admission_identity(struct admission *log, const struct admission_key *key);
bool admission_identity_find(const struct admission *log, const struct admission_key *key,
                             uint32_t *identity);
bool admission_item_find(const struct admission *log, const struct ppn_hash *id, uint32_t *index);

/* Finds the accepted entry of this author with this number. If there are two, the one that came
 * first. */
bool admission_by_seq(const struct admission *log, uint32_t author, uint64_t seq, uint32_t *index);
void admission_decode(const struct admission *log, uint32_t index, struct admission_entry *entry);

/* Orders entries by epoch, height and id: the same order on every node, ancestors first. */
int admission_order(const struct admission_item *a, const struct admission_item *b);

/* The order in which the fold takes admissions: by epoch, kind, height and id. */
int admission_rank(const struct admission_item *a, const struct admission_item *b);

/* ---- ancestors.c ---- */

static inline bool admission_ancestors_include(const struct admission_ancestors *ancestors,
                                               uint32_t index)
{
    if (index < ancestors->base)
        return true;
    uint32_t at = index - ancestors->base;
    return at / 64 < ancestors->words && (ancestors->bits[at / 64] >> (at % 64) & 1) != 0;
}

/* Makes the set of these parents and all their ancestors. */
void admission_ancestors_of(const struct admission *log, const uint32_t *parents, uint32_t count,
                            struct admission_ancestors *ancestors);
void admission_ancestors_free(struct admission_ancestors *ancestors);

/* Whether `index` is an ancestor of `of`. */
static inline bool admission_before(const struct admission *log, uint32_t index, uint32_t of)
{
    return admission_ancestors_include(&log->items[of].ancestors, index);
}

/* ---- authority.c, validity.c ---- */

void admission_authority_free(struct admission_authority *authority);

/* The authority for a set of ancestors, from the cache if possible. The result is valid until the
 * next call. */
const struct admission_authority *
admission_authority_at(struct admission *log, const struct admission_ancestors *ancestors);

/* Whether a valid entry removes this admin key. */
bool admission_removed(const struct admission *log, const struct admission_authority *authority,
                       uint32_t identity);

/* The authority computed from all entries. */
const struct admission_authority *admission_authority_now(struct admission *log);

/* The power that an entry of this kind needs; 0: it needs none. And how many keys must sign it. */
uint32_t admission_power_needed(uint32_t kind);
uint32_t admission_quorum(const struct admission_policy *policy, uint32_t kind);

/* Whether this is an ADMIN_REMOVE that neither a trusted root quorum nor the key itself signed.
 * Such an entry cannot remove a root key. */
bool admission_spares_roots(const struct admission *log,
                            const struct admission_authority *authority, uint32_t index);

/* The recovery that overrules this ADMIN_ADD, ADMIN_REMOVE or POLICY, + 1; 0: none. */
uint32_t admission_overruled(const struct admission *log,
                             const struct admission_authority *authority, uint32_t index);

/* Whether a valid seal has the grant among its ancestors, but not the removal. */
bool admission_sealed_against(const struct admission *log,
                              const struct admission_authority *authority, uint32_t grant,
                              uint32_t removal);

/* The lowest number that a key used twice among these ancestors (NULL: all entries); UINT64_MAX:
 * none. */
uint64_t admission_fork_in(const struct admission *log, const struct admission_ancestors *ancestors,
                           uint32_t identity);

/* Whether a valid seal covers the grant but no fork of the signer. If the signer is the grant's
 * author, forks with a higher sequence number than the grant are ignored. */
bool admission_sealed_unforked(const struct admission *log,
                               const struct admission_authority *authority, uint32_t signer,
                               uint32_t grant);

/* The first tells whether trusted grants allow this key to sign the removal or ADMIN_ADD. The
 * second tells whether that is true for enough of the entry's signers. */
bool admission_signer_trusted(const struct admission *log,
                              const struct admission_authority *authority, uint32_t signer,
                              uint32_t index);
bool admission_trusted(const struct admission *log, const struct admission_authority *authority,
                       uint32_t index);

/* Whether an entry by admins counts under this authority. *by: the entry that made it void, + 1. */
enum admission_void admission_validity(const struct admission *log,
                                       const struct admission_authority *authority, uint32_t index,
                                       uint32_t *by);

/* ---- accept.c ---- */

/* An envelope that is being ingested. */
struct admission_attempt {
    struct ppn_hash id;
    struct ppn_slice bytes;
    struct admission_envelope envelope;
    struct admission_entry entry;
    uint32_t parents[ADMISSION_PARENTS_MAX];
    struct admission_ancestors ancestors;
    uint32_t height;
    uint32_t quorum;
    bool root_tier;
};

/* Whether the entry may enter the log. All its parents must be there. The answer depends on the
 * bytes of the entry and on its ancestors alone. Fills ancestors, height, quorum and root_tier. */
enum ppn_error admission_accept(struct admission *log, struct admission_attempt *attempt,
                                struct ppn_failure *why) PPN_CHECK;

/* The highest seal number among the entry and its ancestors. */
uint64_t admission_seal_after(const struct admission *log, uint32_t index);

/* ---- attempt.c ---- */

/* Decodes an envelope and computes its id. Checks no signature. */
enum ppn_error admission_read_attempt(const struct admission *log, struct ppn_slice bytes,
                                      struct admission_attempt *attempt,
                                      struct ppn_failure *why) PPN_CHECK;

/* Finds the numbers of the parents. If one is not in the log, returns false and its id in
 * *missing. */
bool admission_find_parents(const struct admission *log, struct admission_attempt *attempt,
                            struct ppn_hash *missing);

/* ---- replay.c ---- */

/* The hash that a seal with these ancestors must have for the members. */
struct ppn_hash admission_seal_members(const struct admission *log,
                                       const struct admission_ancestors *ancestors);

/* ---- insert.c ---- */

/* Adds an accepted entry to the log and returns its number. The new item takes over the
 * ancestors. */
uint32_t admission_insert(struct admission *log, struct admission_attempt *attempt);

/* ---- fold.c ---- */

/* Whether a member signs entries of this kind with its node key. */
static inline bool admission_by_node(uint32_t kind)
{
    return kind == ADMISSION_REDEEM || kind == ADMISSION_REKEY || kind == ADMISSION_VM;
}

/* Takes a new entry into the fold: incrementally if the entry changes nothing else, otherwise by a
 * new fold from scratch. Appends member updates. */
void admission_fold_entry(struct admission *log, uint32_t index, struct admission_update *update);
void admission_fold_all(struct admission *log, struct admission_update *update);

/* ---- rights.c ---- */

/* Whether the author had the right `operate` and was not rented when it signed the entry. The
 * entry's ancestors decide, together with concurrent entries that set the author's rights. */
bool admission_operated(const struct admission *log, uint32_t index);

/* The rights of an admitted identity: bits of enum ppn_right. */
uint32_t admission_rights_of(const struct admission *log, uint32_t identity);
/* Whether the last entries that set its rights mark it as rented, even if it is no longer a
 * member. */
bool admission_was_rented(const struct admission *log, uint32_t identity);

/* ---- address.c ---- */

/* The mesh address of a node; see ADMISSION_MESH_PREFIX_BITS. */
void admission_address(const struct admission *log, const struct ppn_node_id *node,
                       uint8_t address[static 16]);
struct admission_block_order admission_blocks_of(const struct admission *log,
                                                 const struct ppn_node_id *node);

/* ---- members.c ---- */

/* Whether the lease has ended. The log remembers when, in case the clock is set back. */
bool admission_lease_over(struct admission *log, uint32_t identity);

/* Makes an admitted identity a member. */
void admission_member_put(struct admission *log, uint32_t identity, const char *name);
void admission_member_drop(struct admission *log, uint32_t identity);

/* Removes all members, without an update. */
void admission_members_clear(struct admission *log);

/* The first free name for an admitted identity: the name that it asked for, or that name with the
 * first digits of its node id. */
void admission_member_name(const struct admission *log, uint32_t identity,
                           char name[static PPN_NAME_MAX + 1]);
bool admission_name_taken(const struct admission *log, const char *name);

/* Which identity first used this WireGuard key or address; UINT32_MAX: none. */
uint32_t admission_wg_owner(const struct admission *log, const uint8_t *wg_key);
uint32_t admission_address_owner(const struct admission *log, const uint8_t *address);
void admission_claim(struct admission *log, uint32_t index);

/* The same for a device: the first DEVICE entry that used its addresses, + 1; 0: none. */
uint32_t admission_device_owner(const struct admission *log, uint32_t index);
void admission_device_claim(struct admission *log, uint32_t index);

/* ---- guests.c ---- */

/* Gives each admitted node its addresses for guests, in the order of admission_order. */
void admission_guests_all(struct admission *log);

/* Whether the admission is the last in that order and takes no other node's addresses. Then
 * admission_guests_give gives the same as admission_guests_all. */
bool admission_guests_simple(const struct admission *log, uint32_t index);
void admission_guests_give(struct admission *log, uint32_t index);

/* Sets the addresses in the member. */
void admission_guests_of(const struct admission *log, uint32_t identity,
                         struct admission_member *member);

/* ---- devices.c ---- */

/* Decides which devices are valid. Call it after all admissions are folded. */
void admission_devices_all(struct admission *log);

/* ---- vms.c ---- */

/* The key of the identity that stands for a VM in the log. */
struct admission_key admission_vm_key(const struct ppn_request_id *id);

/* Decides which member has which VM. The caller must have checked that the authors of the VM
 * entries were members. */
void admission_vms_all(struct admission *log);

/* ---- query.c ---- */

/* Updates the list that admission_admin_at returns. Call it after each new authority. */
void admission_admins_refresh(struct admission *log);

/* ---- update.c ---- */

struct admission_update_item *admission_update_add(struct admission_update *update,
                                                   enum admission_update_kind kind);
