// SPDX-License-Identifier: ISC
#include "lib/base/step.h"

#include <stdio.h>
#include <string.h>

#include "lib/base/assert.h"

enum { FORMAT_MAX = 2048 };

static const struct action {
    const char *name, *arguments, *words[2];
} actions[PPN_ACTIONS] = {
    {"", "", {NULL, NULL}},
#define STEP(id, name, arguments, command, without_shell)                                          \
    {name, arguments, {command, without_shell}},
#include "lib/base/steps.def"
#undef STEP
};

const char *const ppn_cause_words[PPN_CAUSES] = {
    "",
#define CAUSE(id, name) name,
#include "lib/base/causes.def"
#undef CAUSE
};

struct ppn_step ppn_step(enum ppn_action action, const char *first, const char *second)
{
    const char *given[PPN_STEP_ARGUMENTS] = {first, second};
    struct ppn_step step = {.action = action};
    PPN_ASSERT(action < PPN_ACTIONS);
    char name[PPN_STEP_NAME_MAX + 1];
    for (unsigned i = 0; i < PPN_STEP_ARGUMENTS && ppn_action_argument(action, i, name); i++) {
        if (given[i] != NULL && strlen(given[i]) <= PPN_STEP_ARGUMENT_MAX)
            memcpy(step.arguments[i], given[i], strlen(given[i]));
    }
    return step;
}

bool ppn_step_argument_valid(const char *text)
{
    static const char allowed[] =
        "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_.:/,@=+";
    return text != NULL && text[0] != '-' && text[strspn(text, allowed)] == '\0';
}

const char *ppn_action_name(enum ppn_action action)
{
    PPN_ASSERT(action < PPN_ACTIONS);
    return actions[action].name;
}

enum ppn_action ppn_action_parse(const char *name)
{
    for (enum ppn_action action = 1; name != NULL && action < PPN_ACTIONS; action++) {
        if (strcmp(name, actions[action].name) == 0)
            return action;
    }
    return PPN_ACTION_NONE;
}

const char *ppn_cause_name(enum ppn_cause cause)
{
    PPN_ASSERT(cause < PPN_CAUSES);
    return ppn_cause_words[cause];
}

enum ppn_cause ppn_cause_parse(const char *name)
{
    for (enum ppn_cause cause = 1; name != NULL && cause < PPN_CAUSES; cause++) {
        if (strcmp(name, ppn_cause_words[cause]) == 0)
            return cause;
    }
    return PPN_CAUSE_NONE;
}

bool ppn_action_argument(enum ppn_action action, unsigned index,
                         char name[static PPN_STEP_NAME_MAX + 1])
{
    PPN_ASSERT(action < PPN_ACTIONS);
    const char *at = actions[action].arguments;
    for (; index > 0; index--) {
        at += strcspn(at, " ");
        at += *at == ' ';
    }
    (void)snprintf(name, PPN_STEP_NAME_MAX + 1, "%.*s", (int)strcspn(at, " "), at);
    return name[0] != '\0';
}

/* A command that names its node can be run on any machine. */
const char *ppn_step_machine(const struct ppn_step *step)
{
    char name[PPN_STEP_NAME_MAX + 1];
    for (unsigned i = 0; i < PPN_STEP_ARGUMENTS && ppn_action_argument(step->action, i, name);
         i++) {
        if (strcmp(name, "node") == 0 &&
            strstr(actions[step->action].words[PPN_READER_SHELL], "{node}") == NULL)
            return step->arguments[i];
    }
    return "";
}

/* Returns the length of "{name}" if the text begins with it, and otherwise 0. */
static size_t placeholder(const char *text, const char *name)
{
    size_t size = strlen(name);
    bool fits = text[0] == '{' && strncmp(text + 1, name, size) == 0 && text[size + 1] == '}';
    return fits ? size + 2 : 0;
}

/* If the text begins with an argument's placeholder, this copies the argument's value and returns
 * the placeholder's length. An empty argument is shown as its name in capitals, as in a usage
 * line. */
static size_t fill(const struct ppn_step *step, const char *text,
                   char value[static PPN_STEP_ARGUMENT_MAX + 1])
{
    for (unsigned i = 0; i < PPN_STEP_ARGUMENTS && text[0] == '{'; i++) {
        size_t size = ppn_action_argument(step->action, i, value) ? placeholder(text, value) : 0;
        if (size == 0)
            continue;
        for (char *c = value; *c != '\0'; c++)
            *c = (char)(*c - 'a' + 'A');
        if (step->arguments[i][0] != '\0')
            memcpy(value, step->arguments[i], sizeof(step->arguments[i]));
        return size;
    }
    return 0;
}

bool ppn_step_text(const struct ppn_step *step, enum ppn_reader reader,
                   char text[static PPN_STEP_TEXT])
{
    PPN_ASSERT(step->action < PPN_ACTIONS);
    const char *words = actions[step->action].words[reader];
    size_t size = 0;
    for (const char *at = words; at != NULL && *at != '\0';) {
        char value[PPN_STEP_ARGUMENT_MAX + 1];
        size_t taken = fill(step, at, value), length = taken > 0 ? strlen(value) : 1;
        PPN_ASSERT(size + length < PPN_STEP_TEXT);
        memcpy(text + size, taken > 0 ? value : at, length);
        size += length;
        at += taken > 0 ? taken : 1;
    }
    text[size] = '\0';
    return words != NULL;
}

/* The commands are inserted into the format rather than the result, so that no argument is mistaken
 * for a placeholder. Each '%' in a command is doubled. */
static void insert_commands(const struct ppn_advice *advice, const char *format,
                            char out[static FORMAT_MAX])
{
    size_t size = 0;
    while (*format != '\0') {
        char command[PPN_STEP_TEXT];
        size_t next = placeholder(format, "next"), other = placeholder(format, "other");
        PPN_ASSERT(size + 2 * sizeof(command) < FORMAT_MAX);
        if (next + other == 0) {
            out[size++] = *format++;
            continue;
        }
        (void)ppn_step_text(next > 0 ? &advice->next : &advice->other, PPN_READER_SHELL, command);
        for (const char *c = command; *c != '\0'; c++) {
            if (*c == '%')
                out[size++] = '%';
            out[size++] = *c;
        }
        format += next + other;
    }
    out[size] = '\0';
}

void ppn_vadvise(char *text, size_t capacity, const struct ppn_advice *advice, const char *format,
                 va_list arguments)
{
    char expanded[FORMAT_MAX];
    insert_commands(advice, format, expanded);
    /* The compiler has checked the caller's format, and this one has the same conversions. */
#pragma GCC diagnostic push
#pragma GCC diagnostic ignored "-Wformat-nonliteral"
    (void)vsnprintf(text, capacity, expanded, arguments);
#pragma GCC diagnostic pop
}

void ppn_advise(char *text, size_t capacity, const struct ppn_advice *advice, const char *format,
                ...)
{
    va_list arguments;
    va_start(arguments, format);
    ppn_vadvise(text, capacity, advice, format, arguments);
    va_end(arguments);
}

const struct ppn_failure *ppn_advised(struct ppn_failure *failure, enum ppn_error code,
                                      struct ppn_advice advice, const char *format, ...)
{
    *failure = (struct ppn_failure){.code = code, .advice = advice};
    va_list arguments;
    va_start(arguments, format);
    ppn_vadvise(failure->text, sizeof(failure->text), &advice, format, arguments);
    va_end(arguments);
    return failure;
}

enum ppn_error ppn_fail_with(struct ppn_failure *failure, enum ppn_error code,
                             struct ppn_advice advice, const char *format, ...)
{
    struct ppn_failure made = {.code = code, .advice = advice}; /* an argument may be in *failure */
    PPN_ASSERT(code != PPN_OK);
    if (failure == NULL)
        return code;
    va_list arguments;
    va_start(arguments, format);
    ppn_vadvise(made.text, sizeof(made.text), &advice, format, arguments);
    va_end(arguments);
    *failure = made;
    return code;
}
