// SPDX-License-Identifier: ISC
#pragma once

/* One entry of the admission log: as a struct, as canonical bytes, and its id. docs/internals/admission.md has
 * the bytes. The id is BLAKE2b-256("ppn-log-1" || body). Each signature is over "ppn-log-sign-1" ||
 * id, so the signatures are not part of the id. Nodes send and store the envelope: [body,
 * [signature of the author, signature of each cosigner]].
 *
 * This file does not know what an entry means; pool/admission/admission.h does. */

#include <stdbool.h>
#include <stdint.h>

#include "pool/admission/crypto.h"
#include "pool/admission/wg_proof.h"
#include "lib/base/error.h"
#include "lib/model/facts.h"
#include "lib/base/id.h"
#include "lib/base/limits.h"
#include "lib/base/name.h"
#include "lib/model/rights.h"
#include "lib/base/slice.h"
#include "lib/base/time.h"

enum {
    ADMISSION_VERSION = 1, /* the highest version that this program can read */
    ADMISSION_BODY_MAX = 4096,
    ADMISSION_PARENTS_MAX = 16,
    ADMISSION_COSIGNERS_MAX = 7, /* besides the author; so a quorum is at most eight keys */
    ADMISSION_ROOTS_MAX = 8,
    ADMISSION_RECOVERY_MAX = 8,
    ADMISSION_TRUST_UNTIL_MAX = 16,
    ADMISSION_REASON_MAX = 160,
    ADMISSION_USES_MAX = 1024, /* of one invite */
    ADMISSION_SIGNATURES_MAX = 1 + ADMISSION_COSIGNERS_MAX,
    ADMISSION_ENVELOPE_MAX =
        ADMISSION_BODY_MAX + 16 + ADMISSION_SIGNATURES_MAX * (ADMISSION_SIGNATURE_SIZE + 2)
};

/* The numbers are part of the format and never change. */
enum admission_kind {
    ADMISSION_GENESIS = 1, /* root keys, recovery key hashes, first policy */
    ADMISSION_ADMIT = 2,   /* an admin admits a node */
    /* an admin denies a node; wins over a concurrent ADMIT */
    ADMISSION_DENY = 3,
    ADMISSION_REVOKE = 4,    /* an admin removes a node or a device for ever, or closes an invite */
    ADMISSION_INVITE = 5,    /* an admin allows N machines to join with a one-time key */
    ADMISSION_REDEEM = 6,    /* a member admits a node that has an invite */
    ADMISSION_ADMIN_ADD = 7, /* admins give powers to a key */
    ADMISSION_ADMIN_REMOVE = 8, /* admins remove a key, and can void its earlier entries */
    ADMISSION_REKEY = 9,        /* a node changes its own WireGuard key */
    /* root changes how many keys must sign, or allows a higher version */
    ADMISSION_POLICY = 10,
    /* root or a key with the power to seal ends an epoch, and can renew leases */
    ADMISSION_SEAL = 11,
    ADMISSION_RECOVER = 12, /* recovery keys replace the root keys */
    ADMISSION_RIGHTS = 13,  /* an admin sets the rights of a member */
    /* an admin lets a phone or laptop without PPN reach VMs, through a member */
    ADMISSION_DEVICE = 14,
    /* a member with the right `operate` says who has a VM from now on */
    ADMISSION_VM = 15
};

/* The powers of an admin key, as bits. ROOT includes all others, and admins cannot remove a key
 * that has it. */
enum {
    ADMISSION_POWER_ADMIT = 1u << 0,  /* admit, deny, invite, set rights, add devices */
    ADMISSION_POWER_REVOKE = 1u << 1, /* revoke nodes, invites and devices */
    ADMISSION_POWER_ADMIN = 1u << 2,  /* add and remove admins */
    ADMISSION_POWER_SEAL = 1u << 3,
    ADMISSION_POWER_ROOT = 1u << 4,
    ADMISSION_POWERS_ALL = (1u << 5) - 1,
    /* The default powers of `ppn admin add`. */
    ADMISSION_POWERS_ADMIN = ADMISSION_POWER_ADMIT | ADMISSION_POWER_REVOKE | ADMISSION_POWER_ADMIN
};

/* How many different keys must sign an entry, by its kind; each number is 1 to
 * ADMISSION_SIGNATURES_MAX. */
struct admission_policy {
    /* the highest version that entries may have; if it is above ADMISSION_VERSION, this program
     * accepts only a RECOVER */
    uint32_t version;
    uint32_t admit;  /* ADMIT, DENY, INVITE, RIGHTS, DEVICE */
    uint32_t revoke; /* REVOKE */
    uint32_t admin;  /* ADMIN_ADD, ADMIN_REMOVE */
    uint32_t root;   /* POLICY, and ADMIN_ADD of a root key */
};

/* IPv4 addresses for guests (pool/admission/blocks.h). */
struct admission_range {
    uint32_t address; /* the first one, as a number */
    uint32_t bits;    /* of the prefix */
};

struct admission_genesis {
    char network[PPN_NAME_MAX + 1];
    uint8_t nonce[16]; /* makes the ids of two networks with the same name and keys different */
    uint32_t root_count;
    struct admission_key roots[ADMISSION_ROOTS_MAX]; /* ascending */
    uint32_t recovery_needed;
    uint32_t recovery_count;
    /* admission_recovery_hash of each key, ascending */
    struct ppn_hash recovery[ADMISSION_RECOVERY_MAX];
    struct admission_policy policy;
    struct admission_range guests; /* bits 0: admission_range_usual */
};

struct admission_labels {
    uint32_t count;
    struct ppn_label items[PPN_LABELS_MAX]; /* ascending, distinct keys */
};

struct admission_admit {
    struct ppn_node_id node;
    uint8_t wg_key[ADMISSION_WG_KEY_SIZE];
    char name[PPN_NAME_MAX + 1];
    uint32_t rights;
    uint64_t lease_ms; /* 0: it never ends */
    struct admission_labels labels;
    /* the machine's previous node id; the new node takes over its VMs. Zero: none */
    struct ppn_node_id replaces;
};

struct admission_deny {
    struct ppn_node_id node;
    char reason[ADMISSION_REASON_MAX + 1];
};

struct admission_revoke {
    struct admission_key subject; /* a node id, an invite's key, or the id of a DEVICE entry */
    char reason[ADMISSION_REASON_MAX + 1];
};

struct admission_invite {
    struct admission_key key; /* public half of the one-time key */
    uint32_t uses;
    int64_t expires_unix_ms; /* 0: never */
    uint32_t rights;
    uint64_t lease_ms;
    struct admission_labels labels;
};

struct admission_redeem {
    struct ppn_hash invite; /* entry id */
    struct ppn_node_id node;
    uint8_t wg_key[ADMISSION_WG_KEY_SIZE];
    char name[PPN_NAME_MAX + 1];
    /* by the invite's key, over admission_invite_transcript */
    struct admission_signature signature;
    struct admission_wg_proof wg_proof; /* by the node that joins */
};

struct admission_admin_add {
    struct admission_key key;
    uint32_t powers;
    char name[PPN_NAME_MAX + 1];
};

struct admission_admin_remove {
    struct admission_key key;
    bool has_trust_until;
    uint64_t trust_until; /* seq of the key's last entry that is still trusted; 0: none */
    char reason[ADMISSION_REASON_MAX + 1];
};

struct admission_rekey {
    uint8_t wg_key[ADMISSION_WG_KEY_SIZE];
    struct admission_wg_proof wg_proof;
};

struct admission_seal {
    uint64_t number;         /* the highest seal number among its ancestors, + 1 */
    struct ppn_hash members; /* hash of the members that its ancestors admit; see PROTOCOL */
    /* extends the leases of the members that the seal covers to this time; 0: no change */
    int64_t renew_unix_ms;
};

struct admission_trust_until {
    struct admission_key key;
    uint64_t seq; /* of its last entry that is still trusted; 0: none */
};

struct admission_recover {
    struct ppn_hash base; /* the GENESIS or RECOVER whose roots it replaces */
    uint32_t root_needed;
    uint32_t root_count;
    struct admission_key roots[ADMISSION_ROOTS_MAX]; /* ascending */
    uint32_t recovery_needed;
    uint32_t recovery_count;
    struct ppn_hash recovery[ADMISSION_RECOVERY_MAX]; /* ascending */
    uint32_t trust_until_count;
    /* of old root keys, ascending */
    struct admission_trust_until trust_until[ADMISSION_TRUST_UNTIL_MAX];
};

struct admission_rights {
    struct ppn_node_id node;
    uint32_t rights; /* all rights that it has from then on */
};

/* An address number is the last byte of a guest address. Devices get these numbers, and VMs get
 * lower ones. */
enum {
    ADMISSION_DEVICE_FIRST = 191,
    ADMISSION_DEVICE_LAST = 254,
    ADMISSION_DEVICES_MAX = ADMISSION_DEVICE_LAST - ADMISSION_DEVICE_FIRST + 1 /* of one member */
};

struct admission_device {
    uint8_t wg_key[ADMISSION_WG_KEY_SIZE];
    char name[PPN_NAME_MAX + 1];
    struct ppn_node_id node; /* the member where its tunnel ends */
    uint32_t number;         /* its address number at that member */
};

/* The address numbers that VMs get. */
enum { ADMISSION_VM_FIRST = 2, ADMISSION_VM_LAST = ADMISSION_DEVICE_FIRST - 1 };

struct admission_vm {
    struct ppn_request_id id;
    struct ppn_node_id home; /* the member that owns the VM's addresses */
    /* cancels all assignments of the VM with this number or a lower one */
    uint32_t attempt;
    struct ppn_node_id to; /* the member that has the VM from now on; zero: none */
    uint32_t number;       /* its address number at `home`; 0: it has none */
};

struct admission_entry {
    uint32_t version;
    struct ppn_hash network; /* id of the genesis; zero in the genesis itself */
    enum admission_kind kind;
    struct admission_key author;
    uint64_t seq;         /* 1, 2, 3 ... for each author, without gaps */
    struct ppn_hash prev; /* the author's entry with the number seq - 1; zero if seq is 1 */
    uint32_t parent_count;
    struct ppn_hash parents[ADMISSION_PARENTS_MAX]; /* ascending; only the genesis has none */
    /* the highest seal number among its ancestors */
    uint64_t seal;
    int64_t time_unix_ms; /* the author's clock; used only for people, leases and invites */
    uint32_t cosigner_count;
    struct admission_key cosigners[ADMISSION_COSIGNERS_MAX]; /* ascending, author not among them */
    union {
        struct admission_genesis genesis;
        struct admission_admit admit;
        struct admission_deny deny;
        struct admission_revoke revoke;
        struct admission_invite invite;
        struct admission_redeem redeem;
        struct admission_admin_add admin_add;
        struct admission_admin_remove admin_remove;
        struct admission_rekey rekey;
        struct admission_policy policy;
        struct admission_seal seal_of;
        struct admission_recover recover;
        struct admission_rights rights;
        struct admission_device device;
        struct admission_vm vm;
    } as;
};

/* "admit", "admin-add", ...; "unknown" if there is no such kind. */
const char *admission_kind_name(enum admission_kind kind);

/* Writes the canonical body. PPN_ERROR_INVALID: names, order or limits are not as said above.
 * PPN_ERROR_TOO_BIG: it is larger than ADMISSION_BODY_MAX. */
enum ppn_error admission_body_encode(const struct admission_entry *entry,
                                     struct ppn_writer *body) PPN_CHECK;

/* Reads a body strictly: every byte must be the canonical one. PPN_ERROR_VERSION: the version is
 * too high, or the kind is unknown. PPN_ERROR_TOO_BIG, PPN_ERROR_INVALID. Never reads outside
 * `body`. */
enum ppn_error admission_body_decode(struct ppn_slice body,
                                     struct admission_entry *entry) PPN_CHECK;

/* The parts of an envelope. They point into its bytes. signatures[0] is the author's. */
struct admission_envelope {
    struct ppn_slice body;
    uint32_t signature_count;
    struct admission_signature signatures[ADMISSION_SIGNATURES_MAX];
};

enum ppn_error admission_envelope_encode(const struct admission_envelope *envelope,
                                         struct ppn_writer *bytes) PPN_CHECK;
enum ppn_error admission_envelope_decode(struct ppn_slice bytes,
                                         struct admission_envelope *envelope) PPN_CHECK;

/* The id of a body, computed from the bytes as received. */
struct ppn_hash admission_body_id(const struct admission_crypto *crypto, struct ppn_slice body);

enum { ADMISSION_SIGN_TRANSCRIPT = 14 + PPN_HASH_SIZE };

/* The bytes that the author and every cosigner sign. */
struct ppn_slice admission_sign_transcript(const struct ppn_hash *id,
                                           uint8_t buffer[static ADMISSION_SIGN_TRANSCRIPT]);

/* The hash of a recovery key, as a genesis or recovery stores it. The key itself stays unknown
 * until it is used. */
struct ppn_hash admission_recovery_hash(const struct admission_crypto *crypto,
                                        const struct admission_key *key);
