// SPDX-License-Identifier: ISC
#include "services/problem/core/problem.h"

#include <stdio.h>
#include <string.h>

#include "lib/base/assert.h"
#include "services/problem/core/space.h"

enum {
    ALARM = PROBLEM_FLAG_ALARM,
    FINDING = PROBLEM_FLAG_FINDING,
    FAILS = PROBLEM_FLAG_FAILS,
    AS_VM = PROBLEM_FLAG_AS_VM
};

static const struct problem_type types[PROBLEM_ROWS] = {
#define PROBLEM(id, code, severity, subject, flags, values, next, other, title, text, fix)         \
    [PROBLEM_##id] = {                                                                             \
        code,   PROBLEM_SEVERITY_##severity, PROBLEM_SUBJECT_##subject, flags,                     \
        values, PPN_ACTION_##next,           PPN_ACTION_##other,        {title, text, fix}},
#include "services/problem/core/problems.def"
#undef PROBLEM
};

const struct problem_type *problem_type(enum problem_row row)
{
    PPN_ASSERT(row > PROBLEM_NONE && row < PROBLEM_ROWS);
    return &types[row];
}

const struct problem_type *problem_type_by_name(const char *code, const char *severity)
{
    for (enum problem_row row = PROBLEM_NONE + 1; row < PROBLEM_ROWS; row++) {
        if (strcmp(types[row].code, code) == 0 &&
            strcmp(problem_severity_name(types[row].severity), severity) == 0)
            return &types[row];
    }
    return NULL;
}

const char *problem_severity_name(enum problem_severity severity)
{
    static const char *const names[] = {"error", "warning", "info", "ok"};
    return names[severity];
}

const char *problem_subject_type_name(enum problem_subject_type type)
{
    static const char *const names[] = {"pool", "node", "vm", "device", "key"};
    return names[type];
}

struct problem_subject problem_subject(const void *id, size_t size, const char *name)
{
    struct problem_subject subject = {0};
    PPN_ASSERT(size <= sizeof(subject.id));
    if (id != NULL)
        memcpy(subject.id, id, size);
    (void)ppn_text_copy(subject.name, sizeof(subject.name), name);
    return subject;
}

/* ---- values ---- */

const char *problem_number(int64_t number, char text[static PROBLEM_NUMBER_TEXT])
{
    (void)snprintf(text, PROBLEM_NUMBER_TEXT, "%lld", (long long)number);
    return text;
}

char problem_key(enum problem_row row, unsigned index, char key[static PROBLEM_KEY_MAX + 1])
{
    const char *at = problem_type(row)->values;
    for (; index > 0; index--) {
        at += strcspn(at, " ");
        at += *at == ' ';
    }
    const char *name = at + strspn(at, "#@");
    (void)snprintf(key, PROBLEM_KEY_MAX + 1, "%.*s", (int)strcspn(name, " "), name);
    if (name > at || *at == '\0')
        return *at;
    return 's';
}

const char *problem_value(const struct problem *problem, const char *key)
{
    char name[PROBLEM_KEY_MAX + 1];
    for (unsigned i = 0; i < PROBLEM_VALUES_MAX && problem_key(problem->row, i, name); i++) {
        if (strcmp(name, key) == 0)
            return problem->values + problem->offsets[i];
    }
    return NULL;
}

void problem_hide(struct problem *problem, const char *key)
{
    const char *value = problem_value(problem, key);
    if (value != NULL)
        problem->values[value - problem->values] = '\0';
}

/* A location that a shell would not read as one word is left for the user to enter. */
static const char *destination_argument(const struct problem *problem)
{
    const char *location = problem_value(problem, "place");
    return ppn_step_argument_valid(location) ? location : NULL;
}

static struct ppn_step default_step(const struct problem *problem, enum ppn_action action)
{
    const char *arguments[PPN_STEP_ARGUMENTS] = {0};
    char name[PPN_STEP_NAME_MAX + 1];
    for (unsigned i = 0; i < PPN_STEP_ARGUMENTS && ppn_action_argument(action, i, name); i++) {
        arguments[i] = strcmp(name, "destination") == 0 ? destination_argument(problem)
                                                        : problem_value(problem, name);
        if (arguments[i] == NULL &&
            strcmp(name, problem_subject_type_name(types[problem->row].subject)) == 0)
            arguments[i] = problem->subject.name;
    }
    return ppn_step(action, arguments[0], arguments[1]);
}

/* Returns the length of `text`. If it is longer than `most`, returns the length of as many complete
 * characters as fit. */
static size_t fitting(const char *text, size_t most)
{
    size_t size = strnlen(text, most);
    while (size > 0 && ((uint8_t)text[size] & 0xc0) == 0x80)
        size--;
    return size;
}

void problem_init(struct problem *problem, enum problem_row row,
                  const struct problem_subject *subject,
                  const char *const values[static PROBLEM_VALUES_MAX])
{
    size_t used = 0;
    *problem = (struct problem){.row = row, .subject = *subject, .level = 1};
    for (unsigned i = 0; i < PROBLEM_VALUES_MAX; i++) {
        const char *value = values[i] != NULL ? values[i] : "";
        size_t capacity = PROBLEM_VALUE_BYTES - used - (PROBLEM_VALUES_MAX - i);
        size_t size = fitting(value, capacity < PROBLEM_VALUE_MAX ? capacity : PROBLEM_VALUE_MAX);
        problem->offsets[i] = (uint16_t)used;
        memcpy(problem->values + used, value, size);
        used += size + 1;
    }
    problem->advice = PPN_NEXT_OR(default_step(problem, problem_type(row)->next),
                                  default_step(problem, problem_type(row)->other));
}

/* ---- words ---- */

static void append(char text[static PROBLEM_SENTENCE], const char *more)
{
    size_t size = strlen(text), added = fitting(more, PROBLEM_SENTENCE - 1 - size);
    memcpy(text + size, more, added);
    text[size + added] = '\0';
}

/* Returns the text that replaces the placeholder at `at`. */
static const char *fill(const struct problem *problem, const char *at,
                        char scratch[static PPN_STEP_TEXT])
{
    (void)snprintf(scratch, PPN_STEP_TEXT, "%.*s", (int)strcspn(at + 1, "}"), at + 1);
    bool next = strcmp(scratch, "next") == 0;
    if (next || strcmp(scratch, "other") == 0) {
        (void)ppn_step_text(next ? &problem->advice.next : &problem->advice.other, PPN_READER_SHELL,
                            scratch);
        return scratch;
    }
    const char *value =
        strcmp(scratch, "name") == 0 ? problem->subject.name : problem_value(problem, scratch);
    PPN_ASSERT(value != NULL);
    return value;
}

/* A value may be another module's advice, which contains the command of a step. So the command is
 * replaced in the finished sentence. */
static void replace_command(const struct ppn_step *step, char text[static PROBLEM_SENTENCE])
{
    char command[PPN_STEP_TEXT], words[PPN_STEP_TEXT], rest[PROBLEM_SENTENCE];
    if (!ppn_step_text(step, PPN_READER_SHELL, command) ||
        !ppn_step_text(step, PPN_READER_NO_SHELL, words))
        return;
    char *at = strstr(text, command);
    if (at == NULL)
        return;
    const char *end = at + strlen(command);
    /* the replacement has its own quotes */
    int quotes = words[0] == '"' && at > text && at[-1] == '"' && *end == '"';
    (void)ppn_text_copy(rest, sizeof(rest), end + quotes);
    at[-quotes] = '\0';
    append(text, words);
    append(text, rest);
}

const char *problem_words(const struct problem *problem, enum problem_part part,
                          enum ppn_reader reader, char text[static PROBLEM_SENTENCE])
{
    char scratch[PPN_STEP_TEXT];
    size_t optional_from = 0;
    bool lacks_value = false;
    text[0] = '\0';
    for (const char *at = problem_type(problem->row)->parts[part]; *at != '\0'; at++) {
        if (*at == '[') {
            optional_from = strlen(text);
            lacks_value = false;
        } else if (*at == ']') {
            text[lacks_value ? optional_from : strlen(text)] = '\0';
        } else if (*at == '{') {
            const char *value = fill(problem, at, scratch);
            lacks_value = lacks_value || value[0] == '\0';
            append(text, value);
            at += strcspn(at, "}");
        } else {
            append(text, (const char[]){*at, '\0'});
        }
    }
    if (part == PROBLEM_FIX)
        problem_append_space(problem, text);
    if (reader == PPN_READER_NO_SHELL) {
        replace_command(&problem->advice.next, text);
        replace_command(&problem->advice.other, text);
    }
    return text;
}
