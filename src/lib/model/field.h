// SPDX-License-Identifier: ISC
#pragma once

/* Describes the fields of a struct, so that one table serves every encoding and every check.
 * lib/model/vm_fields.c has the tables of a VM; vm/json and pool/wire/fields.c encode by them. */

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "lib/model/facts.h"

enum ppn_field_type {
    PPN_FIELD_BOOL,
    PPN_FIELD_NUMBER, /* an integer of 2, 4 or 8 bytes, from min to max */
    PPN_FIELD_SIZE,   /* a number of bytes; people write 4G */
    PPN_FIELD_WORD,   /* an enum from 0 to max; JSON has its word */
    PPN_FIELD_TEXT,   /* a char array */
    PPN_FIELD_BYTES,  /* a byte array; JSON has hex digits */
    PPN_FIELD_SIZES,  /* an array of uint64_t from min to max, which ends at the first 0 */
    PPN_FIELD_LABELS  /* the array of labels; their number is at count_offset */
};

enum ppn_field_flag {
    PPN_FIELD_STORED = 1 << 0,   /* in record.json */
    PPN_FIELD_OPTIONAL = 1 << 1, /* an older record may not have it */
    PPN_FIELD_OBSERVED = 1 << 2, /* stored in the object "observed" */
    PPN_FIELD_ASKED = 1 << 3,    /* in the request for a VM */
    PPN_FIELD_SHOWN = 1 << 4,    /* in the API's answers */
    PPN_FIELD_EMPTY = 1 << 5,    /* a text that may be "" */
    PPN_FIELD_LAX = 1 << 6,      /* `valid` applies only to requests, not to old records */
    PPN_FIELD_IN_SPEC = 1 << 7,  /* in a spec's fixed part; the tag is for VM lists */
    PPN_FIELD_RARE = 1 << 8,     /* omitted from JSON while it is zero */
    PPN_FIELD_ADVICE = 1 << 9,   /* a struct ppn_packed_advice, which the API shows as an object */
    PPN_FIELD_TAGS = 1 << 10,    /* a text of tags (lib/model/tags.h) */
    PPN_FIELD_RULES = 1 << 11,   /* a text of outbound rules (lib/model/firewall.h) */
    PPN_FIELD_LIST = PPN_FIELD_TAGS | PPN_FIELD_RULES /* JSON has such a text as an array */
};

/* Whether a field of an existing VM can be changed, and when the guest notices. */
enum ppn_field_change {
    PPN_CHANGE_NEVER,
    PPN_CHANGE_NOW,
    PPN_CHANGE_AT_START,
    PPN_CHANGE_GROWS /* immediately, and the value can only increase */
};

struct ppn_field {
    const char *key; /* the field's name in JSON */
    enum ppn_field_type type;
    uint32_t offset, size, count_offset;
    uint32_t flags;
    enum ppn_field_change change;
    /* The field's number in the tagged part of a VM list or a spec. It is 0 if the field is in the
     * fixed part, or is not sent. A tag is never reused. */
    uint32_t tag;
    uint64_t min, max;
    const char *const *words;
    bool (*valid)(const char *text); /* NULL accepts any text */
    const char *rule;                /* describes what `valid` requires, for people */
    const char *option; /* option of `ppn run` and `ppn change`; NULL if absent or hand-written */
    /* label of a nonzero value in `ppn show`; NULL if absent or hand-written */
    const char *heading;
};

/* The start of a row. */
#define PPN_FIELD(owner, member, name, kind)                                                       \
    .key = (name), .type = PPN_FIELD_##kind, .offset = offsetof(owner, member),                    \
    .size = sizeof(((owner *)0)->member)

/* A bit for each row of a table. -Wconversion reports a set that is truncated to 64 bits. */
__extension__ typedef unsigned __int128 ppn_field_set;

enum {
    PPN_FIELD_SET_MAX = 128, /* most rows in a table that is used with sets */
    /* most rows in any table, as released nodes refuse more tagged fields */
    PPN_FIELDS_MAX = 256
};

static inline ppn_field_set ppn_field_bit(uint32_t row)
{
    return (ppn_field_set)1 << row;
}

struct ppn_fields {
    const struct ppn_field *rows;
    uint32_t count;
};

/* Returns NULL if there is no such field. */
const struct ppn_field *ppn_field_by_key(const struct ppn_fields *fields, const char *key);

/* `owner` is the struct that the field's table describes. */
static inline void *ppn_field_at(const struct ppn_field *field, const void *owner)
{
    return (char *)owner + field->offset;
}

static inline uint32_t *ppn_field_label_count(const struct ppn_field *field, const void *owner)
{
    void *count = (char *)owner + field->count_offset;
    return count;
}

uint32_t ppn_field_size_count(const struct ppn_field *field, const void *owner);

/* Returns the value of a BOOL, NUMBER, SIZE or WORD field. */
uint64_t ppn_field_number(const struct ppn_field *field, const void *owner);
void ppn_field_set_number(const struct ppn_field *field, void *owner, uint64_t value);

bool ppn_field_is_zero(const struct ppn_field *field, const void *owner);
bool ppn_field_equal(const struct ppn_field *field, const void *a, const void *b);
void ppn_field_copy(const struct ppn_field *field, void *to, const void *from);

/* Whether the value may be stored and sent. */
bool ppn_field_valid(const struct ppn_field *field, const void *owner);
/* The first field that is not valid, or NULL. */
const struct ppn_field *ppn_fields_check(const struct ppn_fields *fields, const void *owner);
