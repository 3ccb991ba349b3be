// SPDX-License-Identifier: ISC
#pragma once

/* The records of shared settings, as they are signed, sent and stored, and the summary by which two
 * members find out what the other is missing (docs/internals/PROTOCOL.md). */

#include "lib/base/id.h"
#include "lib/base/slice.h"

enum {
    WIRE_SHARED_NAME_MAX = 127,
    WIRE_SHARED_VALUE_MAX = 128 * 1024,
    WIRE_SHARED_NAMES_MAX = 4096,
    WIRE_SHARED_FIRST_MARKS_MAX = 1024, /* in a summary's `marks` */
    WIRE_SHARED_SALT_SIZE = 16, /* so that a withheld password cannot be guessed from its hash */
    WIRE_SHARED_SIGNATURE_SIZE = 64,
    WIRE_SHARED_BODY_MAX = WIRE_SHARED_SALT_SIZE + WIRE_SHARED_VALUE_MAX,
    WIRE_SHARED_RECORD_MAX = WIRE_SHARED_BODY_MAX + 512,
    WIRE_SHARED_REMOVAL_HISTORY_MAX = 16 * 1024,
    WIRE_SHARED_BLANKS_PER_BYTE = 4,
    WIRE_SHARED_MARK_SIZE = 25,
    WIRE_SHARED_SUMMARY_MAX = WIRE_SHARED_NAMES_MAX * WIRE_SHARED_MARK_SIZE + 32
};

struct wire_shared {
    char name[WIRE_SHARED_NAME_MAX + 1];
    uint64_t revision;
    bool for_all;
    struct ppn_node_id signer;
    struct ppn_hash hash; /* SHA-256 of the body, or zero if the setting is removed */
    uint8_t signature[WIRE_SHARED_SIGNATURE_SIZE];
    /* the salt, then JSON, then the history as blanks; borrowed; empty if removed or withheld */
    struct ppn_slice body;
    /* A removal has no body, so its history is here. Older versions drop it. Borrowed. */
    struct ppn_slice removal_history;
    uint8_t history_signature[WIRE_SHARED_SIGNATURE_SIZE];
};

bool wire_shared_name_valid(const char *name);
bool wire_shared_removed(const struct wire_shared *record);

/* A body carries its history as white space after the JSON. Older versions then read exactly the
 * same value, and nobody who passes the record on can remove the history. `blanks` needs
 * WIRE_SHARED_BLANKS_PER_BYTE bytes for each byte of the history. */
void wire_shared_history_write(struct ppn_slice history, uint8_t *blanks);
/* Returns the size of the body's history, and copies it to `history` unless that is NULL. */
size_t wire_shared_history_read(struct ppn_slice body, uint8_t *history);

/* Fills in the hash and the signatures. */
void wire_shared_sign(const struct ppn_hash *network, struct wire_shared *record,
                      const uint8_t *secret_key);
/* Checks the signatures, and the body if there is one. */
bool wire_shared_signed(const struct ppn_hash *network, const struct wire_shared *record);

enum ppn_error wire_shared_encode(const struct wire_shared *record,
                                  struct ppn_writer *writer) PPN_CHECK;
enum ppn_error wire_shared_decode(struct ppn_slice bytes, struct wire_shared *record) PPN_CHECK;

/* A mark represents a record in a summary. It consists of 8 bytes of the name's hash, the revision,
 * 8 bytes of the signature, and a byte that is 1 if the record has its body. For one name, memcmp
 * finds the higher record. */
struct wire_shared_mark {
    uint8_t bytes[WIRE_SHARED_MARK_SIZE];
};

struct wire_shared_mark wire_shared_mark(const struct wire_shared *record);
/* The mark with the same name, or NULL. */
const uint8_t *wire_shared_find(const struct wire_shared_mark *mark, struct ppn_slice marks);
/* Whether `marks` has only a lower mark for this name, or none. */
bool wire_shared_is_newer(const struct wire_shared_mark *mark, struct ppn_slice marks);

struct wire_shared_summary {
    struct ppn_slice marks; /* back to back; borrowed */
    bool answer;            /* if false, the receiver sends its own summary back */
    struct ppn_slice more;  /* the marks that do not fit into `marks` */
};

enum ppn_error wire_shared_summary_encode(const struct wire_shared_summary *summary,
                                          struct ppn_writer *writer) PPN_CHECK;
enum ppn_error wire_shared_summary_decode(struct ppn_slice bytes,
                                          struct wire_shared_summary *summary) PPN_CHECK;
