// SPDX-License-Identifier: ISC
#pragma once

/* A join request: a machine that wants to become a member describes itself, and signs with its node
 * key. It is never an entry of the log. Whoever approves it makes an entry. */

#include <stdbool.h>
#include <stdint.h>

#include "pool/admission/crypto.h"
#include "pool/admission/entry.h"
#include "lib/base/error.h"
#include "lib/model/facts.h"
#include "lib/base/id.h"

enum {
    ADMISSION_REQUEST_VERSION = 1,
    ADMISSION_OS_MAX = 63,
    ADMISSION_REQUEST_MAX = 1024 /* encoded bytes */
};

/* The hardware, as the machine itself reports it. The admin who decides sees it; no program relies
 * on it. */
struct admission_offer_facts {
    char arch[PPN_ARCH_MAX + 1];
    char os[ADMISSION_OS_MAX + 1]; /* printable ASCII, "Debian GNU/Linux 12" */
    uint32_t cpus;
    uint64_t memory_bytes;
    uint64_t disk_bytes;
    enum ppn_kvm_level kvm;
};

struct admission_request {
    struct ppn_hash network; /* the network that it wants to join; never zero */
    struct ppn_node_id node;
    uint8_t wg_key[ADMISSION_WG_KEY_SIZE];
    struct admission_wg_proof wg_proof;
    char name[PPN_NAME_MAX + 1];
    int64_t time_unix_ms;
    struct admission_offer_facts offers;
    bool has_invite;
    struct admission_key invite;                 /* public half of the token's key */
    struct admission_signature invite_signature; /* see admission_invite_transcript */
};

enum { ADMISSION_INVITE_TRANSCRIPT_MAX = 13 + 32 + 32 + 32 + 32 + 1 + PPN_NAME_MAX };

/* The bytes that the key of the invite signs: "ppn-invite-1" and NUL, network, invite key, node id,
 * WireGuard key, length of the name, name. So the invite admits this node with this key, and no
 * other. */
struct ppn_slice
admission_invite_transcript(const struct ppn_hash *network, const struct admission_key *invite,
                            const struct ppn_node_id *node,
                            const uint8_t wg_key[static ADMISSION_WG_KEY_SIZE], const char *name,
                            uint8_t buffer[static ADMISSION_INVITE_TRANSCRIPT_MAX]);

/* Encodes the request and signs it with the node key. The signature covers all bytes before it.
 * `invite` may be NULL; otherwise this fills its key and its signature into *request. */
enum ppn_error admission_request_make(struct admission_request *request,
                                      const struct admission_signer *node,
                                      const struct admission_signer *invite,
                                      struct ppn_writer *bytes) PPN_CHECK;

/* Decodes strictly, and then checks the node's signature, its proof of the WireGuard key, and the
 * invite's signature if there is one. INVALID, TOO_BIG, VERSION, SIGNATURE. */
enum ppn_error admission_request_decode(const struct admission_crypto *crypto,
                                        struct ppn_slice bytes,
                                        struct admission_request *request) PPN_CHECK;

/* Checks only the format, not the signatures. This costs little, so a bad request can be refused
 * early. */
enum ppn_error admission_request_peek(struct ppn_slice bytes,
                                      struct admission_request *request) PPN_CHECK;
