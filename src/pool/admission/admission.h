// SPDX-License-Identifier: ISC
#pragma once

/* The admission log of one network. It says who is a member, and who may change that.
 *
 * The log is a graph of signed entries (pool/admission/entry.h). Each entry names its parents by their
 * hashes. The fold computes the members from the entries. The order in which entries come, and
 * repeated entries, make no difference: two logs with the same entries have the same members. The
 * log owns the bytes of all entries that it accepted. It reads no clock: the caller passes the
 * time, which only decides whether a lease has ended.
 *
 * The shell must carry out the updates in the order in which they are listed: first write the new
 * entries to the disk, then drop the WireGuard peers of removed members, then add or change the
 * other peers, and then tell people and other nodes. */

#include <stdbool.h>
#include <stdint.h>

#include "pool/admission/crypto.h"
#include "pool/admission/entry.h"
#include "lib/base/error.h"
#include "lib/base/id.h"
#include "lib/base/limits.h"
#include "lib/base/slice.h"
#include "lib/base/time.h"

enum {
    ADMISSION_ENTRIES_MAX = 65536,     /* in one log */
    ADMISSION_ADMIN_SEQ_MAX = 32768,   /* entries of one admin key */
    ADMISSION_MEMBER_SEQ_MAX = 2048,   /* REDEEM, REKEY and VM entries of one node */
    ADMISSION_SEALS_MISSED_MAX = 2,    /* seals that may omit an entry of a removed author */
    ADMISSION_PENDING_MAX = 1024,      /* entries that wait for a parent */
    ADMISSION_PENDING_PER_SOURCE = 256 /* pending entries from one sender */
};

/* A fork is an entry with a sequence number that its author used before. These are the limits for
 * the forks of one author; the sender decides which limit applies. An author can send different
 * forks to each node, and honest entries may name them as parents. So the limit is much higher for
 * senders that only forward them. The same limits apply to the total of all entries by keys whose
 * admission is void. */
enum {
    ADMISSION_FORKS_FROM_AUTHOR = 8,
    ADMISSION_FORKS_FROM_RENTED = 256, /* also from a sender that is not a member */
    ADMISSION_FORKS_FROM_OWN = 8192    /* from a machine of the owner */
};

struct admission; /* opaque; admission_new, admission_free */

struct admission_config {
    const struct admission_crypto *crypto; /* NULL: admission_crypto_sodium() */
    /* Id of the network. If it is zero, the first genesis that is ingested sets the id. This
     * happens when a network is founded, or when a joiner trusts the first genesis that it sees. */
    struct ppn_hash network;
    /* An attacker must not be able to guess it. Otherwise he could fill one bucket of a hash
     * table. */
    uint64_t seed;
};

/* NULL when out of memory. */
struct admission *admission_new(const struct admission_config *config);
void admission_free(struct admission *log);

/* ---- output ---- */

struct admission_member {
    struct ppn_node_id id;
    uint8_t wg_key[ADMISSION_WG_KEY_SIZE];
    uint8_t address[16]; /* in the mesh: the node's ::1 in its /96 */
    /* The first address of its block for guests (pool/admission/blocks.h): ::ffff:a.b.c.0. Zero: no
     * block was left. */
    uint8_t guests4[16];
    uint8_t guests6[16];         /* the /96 of its guests; zero: another node replaced it */
    char name[PPN_NAME_MAX + 1]; /* unique among members: see admission_member_name in PROTOCOL */
    uint32_t rights;
    int64_t lease_until_unix_ms; /* 0: it never ends */
    struct ppn_hash entry;       /* the ADMIT or REDEEM that made it a member */
};

enum admission_update_kind {
    ADMISSION_PERSIST,        /* store `bytes` under `id` before any later update takes effect */
    ADMISSION_MEMBER_REMOVED, /* `member` as it was before: drop its WireGuard peer now */
    ADMISSION_MEMBER_ADDED,
    ADMISSION_MEMBER_CHANGED, /* name, WireGuard key, rights, labels, lease or guest addresses */
    ADMISSION_HEADS_CHANGED,
    ADMISSION_EQUIVOCATION, /* `author` signed two entries with one number: raise an alarm */
    /* two seals have the same number, so an authority runs twice: raise an alarm */
    ADMISSION_SEAL_CONFLICT,
    /* the policy allows a log version that this program cannot read: raise an alarm */
    ADMISSION_FROZEN
};

struct admission_update_item {
    enum admission_update_kind kind;
    struct ppn_hash id;             /* PERSIST: entry id */
    struct ppn_slice bytes;         /* PERSIST: the envelope; valid while the log exists */
    struct admission_member member; /* MEMBER_* */
    struct admission_key author;    /* EQUIVOCATION */
};

/* A list that the caller owns: set it to zero once, reset it between steps, and free it at the end.
 * Each admission_ingest or admission_tick appends to it. */
struct admission_update {
    struct admission_update_item *items;
    uint32_t count;
    uint32_t capacity;
};

void admission_update_reset(struct admission_update *update);
void admission_update_free(struct admission_update *update);

/* ---- input ---- */

enum admission_verdict {
    /* it is new and in the log now, and so is each pending entry that waited for it */
    ADMISSION_ACCEPTED,
    ADMISSION_KNOWN,   /* it is in the log already, or it is pending */
    ADMISSION_PENDING, /* a parent is missing: admission_missing returns its id */
    ADMISSION_REFUSED  /* it changed nothing; *why has the reason */
};

/* Ingests one envelope. `sender` is the node that sent it and proved its key; NULL is this node
 * itself and its disk. `why` may be NULL. A known entry costs one hash, a new one also one check
 * for each signature. A refusal changes nothing. why->code is INVALID, TOO_BIG, VERSION, SIGNATURE,
 * UNAUTHORIZED, FULL (the text names the limit), BUSY (too many entries are pending: ingest it
 * again after a sync), CONFLICT (another network) or NO_MEMORY. */
enum admission_verdict admission_ingest(struct admission *log, struct ppn_wall now,
                                        const struct ppn_node_id *sender, struct ppn_slice envelope,
                                        struct admission_update *update, struct ppn_failure *why);

/* Call this when time has passed or the clock was set back: leases may have ended, or begun again.
 * It costs little if none has. */
void admission_tick(struct admission *log, struct ppn_wall now, struct admission_update *update);

/* Computes the fold again from the accepted entries, for tests and for --verify. The result must be
 * the same as before. */
void admission_refold(struct admission *log);

/* ---- the network ---- */

/* False before the genesis. */
bool admission_founded(const struct admission *log);
struct ppn_hash admission_network(const struct admission *log);
const char *admission_network_name(const struct admission *log);

/* The mesh address of a node: the byte fd, 5 bytes of the network id (so each network has its own
 * /48), 6 bytes of BLAKE2b-256("ppn-address-1" || network || node), and then ::1. The /96 around it
 * belongs to the node. */
enum { ADMISSION_MESH_PREFIX_BITS = 96 };

/* Computes the /48 of the guests' IPv6 addresses from any mesh address of the network. */
void admission_guest_network(const uint8_t mesh[static 16], uint8_t network[static 16]);

/* The range of IPv4 addresses from which members get blocks for their guests. Only after the
 * genesis. */
struct admission_range admission_guest_range(const struct admission *log);

/* ---- members ---- */

uint32_t admission_member_count(const struct admission *log);

/* Members by ascending node id; NULL after the last one. Valid until the next ingest or tick. */
const struct admission_member *admission_member_at(const struct admission *log, uint32_t index);

/* Each returns NULL if there is no such member. by_address accepts any address of the node's
 * /96. */
const struct admission_member *admission_member_by_id(const struct admission *log,
                                                      const struct ppn_node_id *id);
const struct admission_member *admission_member_by_name(const struct admission *log,
                                                        const char *name);
const struct admission_member *admission_member_by_address(const struct admission *log,
                                                           const uint8_t address[static 16]);

/* Finds a member by its name, or by the first digits of its node id: 8 hexadecimal digits or more,
 * dashes are ignored, as ppn_fingerprint prints it. NOT_FOUND; CONFLICT: several members fit. */
enum ppn_error admission_member_find(const struct admission *log, const char *text,
                                     const struct admission_member **member) PPN_CHECK;

/* The default rights for a new admission of this node: its present rights in the log, even if its
 * lease has ended. A node without an admission gets PPN_RIGHTS_OWN. */
uint32_t admission_rights_before(const struct admission *log, const struct ppn_node_id *node);
/* The rights that a node had last, even if it was revoked. Only for telling people: among
 * concurrent entries it takes the one that this log received last. */
uint32_t admission_rights_last(const struct admission *log, const struct ppn_node_id *node);

/* Finds a node by its name, fingerprint or whole id, even if it is no longer a member. If several
 * nodes had the name, it finds the last one. */
bool admission_node_find(const struct admission *log, const char *text, struct ppn_node_id *node);

/* Lists the node's id and the earlier ids of its machine (`replaces` in each admission), newest
 * first. Returns the count: 1 or more. */
enum { ADMISSION_IDENTITIES_MAX = 8 };
uint32_t admission_identities(const struct admission *log, const struct ppn_node_id *node,
                              struct ppn_node_id ids[static ADMISSION_IDENTITIES_MAX]);

/* Returns `replaces` of this node's last admission, even if this node was revoked later. Zero: it
 * replaces no node. Each new admission of the node must repeat this value. */
struct ppn_node_id admission_replaced(const struct admission *log, const struct ppn_node_id *node);

/* Whether the node has an admission, and all its admissions have the entry `index` among their
 * ancestors. Then it has never been a member without that entry. */
bool admission_admitted_after(const struct admission *log, const struct ppn_node_id *node,
                              uint32_t index);

/* The labels that the member's admission gives it. */
void admission_member_labels(const struct admission *log, const struct admission_member *member,
                             struct admission_labels *labels);

/* The state of a node id in the log. A REVOKED node never becomes a member again. */
enum admission_membership {
    ADMISSION_STRANGER, /* the log does not know it */
    ADMISSION_MEMBER,
    ADMISSION_EXPIRED, /* its lease has ended; a seal or a new ADMIT can renew it */
    ADMISSION_DENIED,  /* an admin denied it; a later ADMIT can admit it */
    ADMISSION_REVOKED,
    ADMISSION_VOID /* it has an admission that does not count; admission_explain says why */
};
enum admission_membership admission_membership(const struct admission *log,
                                               const struct ppn_node_id *node);

/* ---- authority ---- */

struct admission_admin {
    struct admission_key key;
    uint32_t powers; /* its present powers; for a removed admin, its former powers */
    bool live;
    char name[PPN_NAME_MAX + 1]; /* "" for a root key of the genesis */
};

/* Every key that was ever an admin, by ascending key. */
uint32_t admission_admin_count(const struct admission *log);
const struct admission_admin *admission_admin_at(const struct admission *log, uint32_t index);

/* NULL if the key was never an admin. */
const struct admission_admin *admission_admin_by_key(const struct admission *log,
                                                     const struct admission_key *key);
/* The genesis or recovery whose root keys are valid now. The next recovery must name it as its
 * base. */
struct ppn_hash admission_roots_by(const struct admission *log);
struct admission_policy admission_policy_now(const struct admission *log);

/* The state of an invite. */
struct admission_invite_state {
    struct ppn_hash id; /* its entry */
    struct admission_key key;
    uint32_t uses;
    uint32_t used; /* valid admissions that used this invite */
    int64_t expires_unix_ms;
    uint64_t lease_ms; /* lease of the machines that it admits; 0: it never ends */
    /* it is valid, not closed and not used up. The caller must compare the expiry with its clock */
    bool open;
};
bool admission_invite_by_key(const struct admission *log, const struct admission_key *key,
                             struct admission_invite_state *state);
uint32_t admission_invite_count(const struct admission *log);
bool admission_invite_at(const struct admission *log, uint32_t index,
                         struct admission_invite_state *state);

/* ---- devices of people ---- */

/* What a device may do on the page. A RIGHTS entry that names the device's id says it, with these
 * bits. Release 0.2.0 accepts such an entry as one about a node that is no member, so it has no
 * effect there. Each value includes the one before. */
enum admission_may {
    ADMISSION_MAY_NOTHING = 0,
    ADMISSION_MAY_LOOK = PPN_RIGHT_HOST,
    ADMISSION_MAY_OPERATE = PPN_RIGHT_HOST | PPN_RIGHT_OPERATE,
    ADMISSION_MAY_OWNER = ADMISSION_MAY_OPERATE | PPN_RIGHT_RELAY /* 0.3.0 reads it as OPERATE */
};

/* "nothing", "look", "operate", "owner". */
const char *admission_may_name(enum admission_may may);
/* What these bits of a RIGHTS entry give to a device. */
enum admission_may admission_may_of(uint32_t rights);

struct admission_device_state {
    struct ppn_hash id; /* of its entry; a REVOKE of the device names this id */
    struct admission_device device;
    bool live;    /* its entry is valid */
    bool revoked; /* if neither this nor `live` is set, its entry is void */
    enum admission_may may; /* NOTHING unless it is live, and for a person's device */
    uint64_t person;        /* whose it is; 0: nobody's, so it reaches all VMs */
};
bool admission_device_at(const struct admission *log, uint32_t index,
                         struct admission_device_state *state);

/* The addresses of a device. Zero: its member has no guest addresses, or is no longer a member. */
void admission_device_addresses(const struct admission *log, const struct admission_device *device,
                                uint8_t ipv4[static 16], uint8_t ipv6[static 16]);

/* The highest number that no device of this member has; 0: none is left. */
uint32_t admission_device_free_number(const struct admission *log, const struct ppn_node_id *node);

/* Makes a new entry that of a person's device. Its `node` then holds half of the member's id and
 * the person's id. Releases before 0.4.0 find no such member, and give the device nothing.
 * admission_device_at takes the two apart again. The member must have a free number. */
void admission_device_for(const struct admission *log, struct admission_device *device,
                          uint64_t person);
/* The same for a single entry: restores its `node`, if that is a member, and returns the person. */
uint64_t admission_device_person(const struct admission *log, struct admission_device *device);

/* The `node` of a device of the pool's VPN (services/devices/vpn/vpn.h), which is no member. Such a device has its
 * addresses in block 0, so it keeps them whichever machines are revoked. */
struct ppn_node_id admission_vpn_node(void);
bool admission_device_is_vpn(const struct admission_device *device);

/* ---- VMs ---- */

/* Finds the entry that says which member has a VM. False: there is no such entry; then the VM
 * belongs to the member that was asked to run it. */
bool admission_vm_find(const struct admission *log, const struct ppn_request_id *id,
                       struct admission_vm *vm);

/* A VM that moved keeps its addresses: they go with it to another member. */
struct admission_loan {
    struct ppn_request_id vm;
    struct ppn_node_id home, to; /* members; home may be revoked */
    uint8_t ipv4[16], ipv6[16];  /* guest addresses of `home`; ipv4 is zero if it has none */
};

/* Where VMs are by their ownership records, which are outside the log. The log's entry about a VM
 * with a record does not count. */
struct admission_records {
    const struct admission_vm *vms; /* those that exist */
    uint32_t count;
    const void *context;
    bool (*has)(const void *context, const struct ppn_request_id *vm); /* also a removed one */
};

/* Lists all loans by ascending IPv6 address, each address once. The caller frees the list. Entries
 * of the log lend nothing to or from a rented machine, because release 0.2.0 reads them too, and
 * recognises rented machines by their addresses. records NULL: there are none. */
uint32_t admission_loans(const struct admission *log, const struct admission_records *records,
                         struct admission_loan **loans);
/* Marks the address numbers of `home` that moved with VMs to other nodes. This includes numbers
 * that have no loan now: the loan returns when the other node gets its rights or its lease back. */
void admission_numbers_lent(const struct admission *log, const struct admission_records *records,
                            const struct ppn_node_id *home,
                            bool lent[static ADMISSION_VM_LAST + 1]);
/* The addresses that the VM's home and number stand for. False: none, and nothing is written. */
bool admission_vm_addresses(const struct admission *log, const struct admission_vm *vm,
                            uint8_t ipv4[static 16], uint8_t ipv6[static 16]);
/* Finds the node that owns this IPv6 guest address, even if it is revoked. False: no node owns
 * it. */
bool admission_guest_home(const struct admission *log, const uint8_t ipv6[static 16],
                          struct ppn_node_id *home);

/* ---- the log itself ---- */

uint32_t admission_entry_count(const struct admission *log);
uint32_t admission_pending_count(const struct admission *log);

/* An accepted entry. The log numbers its entries from 0 on, parents before their children, so this
 * is also the order of an export. A number never changes while the log exists, but other nodes have
 * other numbers. */
struct admission_record {
    struct ppn_hash id;
    struct ppn_slice envelope; /* as received */
    enum admission_kind kind;
    struct admission_key author;
    uint64_t seq;
    int64_t time_unix_ms;
    bool live; /* it is valid now */
};
struct admission_record admission_record_at(const struct admission *log, uint32_t index);
bool admission_record_find(const struct admission *log, const struct ppn_hash *id, uint32_t *index);

/* Finds an entry by the first digits of its id: 8 hexadecimal digits or more. NOT_FOUND; CONFLICT:
 * several entries fit. */
enum ppn_error admission_record_find_text(const struct admission *log, const char *text,
                                          uint32_t *index) PPN_CHECK;

/* The decoded entry. This cannot fail, because the entry was accepted. */
void admission_record_entry(const struct admission *log, uint32_t index,
                            struct admission_entry *entry);

/* The entries without children, by ascending id. Copies at most `max` of them and returns how many
 * there are. */
uint32_t admission_heads(const struct admission *log, struct ppn_hash *heads, uint32_t max);

/* BLAKE2b-256 of the sorted heads. Logs with the same digest have the same entries. */
struct ppn_hash admission_digest(const struct admission *log);

/* BLAKE2b-256 of members, devices, VMs, admins and policy. Folds with the same digest are the
 * same. */
struct ppn_hash admission_members_digest(const struct admission *log);

/* Lists the missing parents of the pending entries from `sender` (NULL: from any sender). Copies at
 * most `max` ids and returns how many it copied. */
uint32_t admission_missing(const struct admission *log, const struct ppn_node_id *sender,
                           struct ppn_hash *ids, uint32_t max);
