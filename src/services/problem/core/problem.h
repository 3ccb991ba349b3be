// SPDX-License-Identifier: ISC
#pragma once

/* A problem consists of a row of problems.def, a subject and values. Its sentences are derived from
 * those, and no program may base a decision on the sentences. */

#include <stdint.h>

#include "lib/base/id.h"
#include "lib/base/name.h"
#include "lib/base/span.h"
#include "lib/base/step.h"
#include "lib/model/space.h"

/* The numbers are neither sent nor stored; the codes are. */
enum problem_row {
    PROBLEM_NONE,
#define PROBLEM(id, ...) PROBLEM_##id,
#include "services/problem/core/problems.def"
#undef PROBLEM
    PROBLEM_ROWS
};

enum problem_severity {
    PROBLEM_SEVERITY_ERROR,
    PROBLEM_SEVERITY_WARNING,
    PROBLEM_SEVERITY_INFO,
    PROBLEM_SEVERITY_PASSED
};

enum problem_subject_type {
    PROBLEM_SUBJECT_POOL,
    PROBLEM_SUBJECT_NODE,
    PROBLEM_SUBJECT_VM,
    PROBLEM_SUBJECT_DEVICE,
    PROBLEM_SUBJECT_KEY
};

enum {
    PROBLEM_FLAG_ALARM = 1,
    PROBLEM_FLAG_FINDING = 2,
    PROBLEM_FLAG_FAILS = 4,
    PROBLEM_FLAG_AS_VM = 8
};

enum problem_part { PROBLEM_TITLE, PROBLEM_TEXT, PROBLEM_FIX, PROBLEM_PARTS };

/* A row of problems.def. */
struct problem_type {
    const char *code;
    enum problem_severity severity;
    enum problem_subject_type subject;
    unsigned flags;
    const char *values;
    enum ppn_action next, other;
    const char *parts[PROBLEM_PARTS];
};

enum {
    PROBLEM_VALUES_MAX = 7,
    PROBLEM_VALUE_MAX = 639, /* a longer value is truncated */
    PROBLEM_VALUE_BYTES = 1280,
    PROBLEM_KEY_MAX = 23,
    PROBLEM_SENTENCE = 1280,
    PROBLEM_NUMBER_TEXT = 24
};

struct problem_subject {
    uint8_t id[PPN_ID_SIZE]; /* all zeros for the pool; a VM's id is padded with zeros */
    char name[PPN_NAME_MAX + 1];
    bool self; /* it is the machine that is evaluating */
};

struct problem {
    enum problem_row row;
    struct problem_subject subject;
    bool implied;   /* it follows from another problem, which says what to do */
    uint64_t level; /* an alert is sent again when the level rises */
    struct ppn_advice advice;
    struct ppn_space space; /* see space.h */
    uint16_t offsets[PROBLEM_VALUES_MAX];
    char values[PROBLEM_VALUE_BYTES];
};

const struct problem_type *problem_type(enum problem_row row);
/* Returns the first row with these names, or NULL if only a newer version has it. */
const struct problem_type *problem_type_by_name(const char *code, const char *severity);
const char *problem_severity_name(enum problem_severity severity);
const char *problem_subject_type_name(enum problem_subject_type type);

/* `id` has `size` bytes, and may be NULL. */
struct problem_subject problem_subject(const void *id, size_t size, const char *name);

/* The values are in the order of the row. A NULL value counts as empty. */
void problem_init(struct problem *problem, enum problem_row row,
                  const struct problem_subject *subject,
                  const char *const values[static PROBLEM_VALUES_MAX]);

/* A number as a value. The text is valid until the end of the caller's block. */
#define PROBLEM_NUMBER(number) problem_number((int64_t)(number), (char[PROBLEM_NUMBER_TEXT]){0})
const char *problem_number(int64_t number, char text[static PROBLEM_NUMBER_TEXT]);
/* The same for a span of time: "40 seconds", "12 minutes", "5 hours", "3 days"; rounded up. */
#define PROBLEM_SPAN(ms) ppn_span_text(ms, (char[PPN_SPAN_TEXT]){0})

/* Copies the name of a value to `key`. Returns the value's mark ('#' or '@'), 's' for a text, or
 * '\0' if `index` is past the last value. */
char problem_key(enum problem_row row, unsigned index, char key[static PROBLEM_KEY_MAX + 1]);
/* Returns NULL if the row has no such value. */
const char *problem_value(const struct problem *problem, const char *key);
/* Empties the value, if the row has it. */
void problem_hide(struct problem *problem, const char *key);

/* Returns `text`. */
const char *problem_words(const struct problem *problem, enum problem_part part,
                          enum ppn_reader reader, char text[static PROBLEM_SENTENCE]);
