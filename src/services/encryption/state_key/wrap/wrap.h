// SPDX-License-Identifier: ISC
#pragma once

/* A state key, wrapped for the recovery phrase and for members (docs/internals/PROTOCOL.md). Each
 * recipient is an Ed25519 key, and gets one of libsodium's sealed boxes. The caller wipes every
 * state key. */

#include <jansson.h>

#include "lib/base/name.h"
#include "lib/model/facts.h"
#include "pool/admission/crypto.h"
#include "services/encryption/state_key/core/requests.h"

enum {
    STATE_KEY_SIZE = 32,
    STATE_KEY_PHRASES_MAX = 9, /* the recovery keys of the log, and the pool key */
    STATE_KEY_MEMBERS_MAX = 32,
    STATE_KEY_ENDPOINTS_MAX = 64,
    STATE_KEY_WRAPPED_MAX = 6 * 1024,
    STATE_KEY_QUESTION_MAX = 8 * 1024,
    STATE_KEY_FILE_MAX = 40 * 1000
};

struct state_key {
    uint8_t bytes[STATE_KEY_SIZE];
};

/* The key of a sealed machine begins with "sealed". Anyone who holds a key can therefore tell how
 * to protect it, and does not have to trust the disk's header, which anyone can change. */
bool state_key_is_sealed(const struct state_key *key);

/* Returns false if `recipient` is not a valid key. */
bool state_key_seal(const struct state_key *key, const struct ppn_node_id *machine,
                    const struct admission_key *recipient, struct state_key_box *box);
/* Returns false if the box is sealed to another key, does not contain a state key, or belongs to
 * another machine. */
bool state_key_open(const struct state_key_box *box, const struct ppn_node_id *machine,
                    const struct admission_keypair *recipient, struct state_key *key);

/* The part for the pool. It was signed with the machine's node key. */
struct state_key_wrapped {
    struct ppn_hash network;
    struct ppn_node_id machine;
    struct ppn_hash check;  /* lets the machine recognise its key */
    struct ppn_slice boxes; /* for each member its id and its box; borrowed */
};

/* Also checks the signature. */
bool state_key_decode(struct ppn_slice bytes, struct state_key_wrapped *wrapped);
/* Returns false if there is no box for this member. */
bool state_key_box_of(const struct state_key_wrapped *wrapped, const struct ppn_node_id *member,
                      struct state_key_box *box);
bool state_key_fits(const struct state_key_wrapped *wrapped, const struct state_key *key);

/* What a machine sends if it is locked, or if the disk of its VMs is missing. */
struct state_key_question {
    struct ppn_slice wrapped; /* for state_key_decode; borrowed */
    bool has_evidence;
    struct attest_evidence evidence;
    /* printable; "" if the machine is requesting its key */
    char missing_disk[STATE_KEY_DISK_MAX + 1];
};

void state_key_question_encode(struct state_key_question *question, struct ppn_writer *writer);
bool state_key_question_decode(struct ppn_slice bytes, struct state_key_question *question);
/* The nonce of the machine's quote. Only the system that was measured has the asker's secret. */
struct ppn_hash state_key_nonce(const struct state_key_wrapped *wrapped,
                                const struct ppn_node_id *asker);

/* For whom a key is wrapped, and where the pool is. */
struct state_key_plan {
    struct ppn_hash network;
    char name[PPN_NAME_MAX + 1];
    bool sealed; /* the object then has the `prefix` with which the key should begin */
    uint32_t phrase_count, member_count, endpoint_count;
    struct admission_key phrases[STATE_KEY_PHRASES_MAX], members[STATE_KEY_MEMBERS_MAX];
    struct ppn_endpoint endpoints[STATE_KEY_ENDPOINTS_MAX];
};

/* Returns the object that the machine stores, or NULL if memory runs out or a recipient is not a
 * valid key. */
json_t *state_key_wrap(const struct state_key *key, const struct admission_keypair *machine,
                       const struct state_key_plan *plan);

/* The stored object after it has been read back. Do not copy it: `wrapped` borrows from `bytes`. */
struct state_key_file {
    char name[PPN_NAME_MAX + 1];
    struct state_key_wrapped wrapped;
    uint8_t bytes[STATE_KEY_WRAPPED_MAX];
    size_t size;
    uint32_t phrase_count, endpoint_count;
    struct state_key_box phrases[STATE_KEY_PHRASES_MAX];
    struct ppn_endpoint endpoints[STATE_KEY_ENDPOINTS_MAX];
};

/* Returns false if the file is damaged. */
bool state_key_file_read(struct ppn_slice text, struct state_key_file *file);

bool state_key_unhex(const json_t *text, void *bytes, size_t size);
