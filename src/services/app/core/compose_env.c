// SPDX-License-Identifier: ISC
#include "services/app/core/compose_env.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/input/text.h"
#include "lib/input/yaml_error.h"

#define NAME_LETTERS INPUT_LETTERS INPUT_DIGITS "_"

_Static_assert(APP_ENV_VARIABLES_MAX == 10000 && APP_ENV_FILE_MAX >> 10 == 256,
               "messages name them");

struct expansion {
    const struct app_env *env;
    struct ppn_writer *out;
    char *unset;
    struct ppn_failure *failure;
    bool escapes; /* between the double quotes of an env file, \$ is a dollar sign */
};

/* Removes the longest run of these letters from the start of *rest, and returns it. */
static struct ppn_slice take(struct ppn_slice *rest, const char *letters)
{
    struct ppn_slice run = ppn_slice(rest->data, 0);
    while (run.size < rest->size && input_only(ppn_slice(run.data + run.size, 1), letters))
        run.size++;
    *rest = input_after(*rest, run.size);
    return run;
}

static bool skip(struct ppn_slice *rest, const char *start)
{
    bool begins = input_begins(*rest, start);
    *rest = input_after(*rest, begins ? strlen(start) : 0);
    return begins;
}

static const struct ppn_slice *value_of(const struct app_env *env, struct ppn_slice name)
{
    /* These are set in the guest. The working directory there is the Compose file's folder. */
    static const struct ppn_slice folder = {(const uint8_t *)APP_ENV_PWD, sizeof(APP_ENV_PWD) - 1};
    static const struct ppn_slice home = {(const uint8_t *)"/root", sizeof("/root") - 1};
    static const struct ppn_slice project = {(const uint8_t *)"compose", sizeof("compose") - 1};
    if (ppn_slice_equal(name, input_string("PWD")))
        return &folder;
    if (ppn_slice_equal(name, input_string("HOME")))
        return &home;
    for (size_t i = env->count; i-- > 0;) {
        if (ppn_slice_equal(env->variables[i].name, name))
            return &env->variables[i].value;
    }
    if (env->outer != NULL)
        return value_of(env->outer, name);
    return ppn_slice_equal(name, input_string("COMPOSE_PROJECT_NAME")) ? &project : NULL;
}

struct ppn_slice app_env_value(const struct app_env *env, const char *name)
{
    const struct ppn_slice *value = value_of(env, input_string(name));
    return value != NULL ? *value : input_string("");
}

bool app_env_is_set(const struct app_env *env, const char *name)
{
    return value_of(env, input_string(name)) != NULL;
}

static void write_value(const struct expansion *to, struct ppn_slice name)
{
    const struct ppn_slice *value = value_of(to->env, name);
    if (value != NULL)
        ppn_write(to->out, *value);
    else if (to->unset[0] == '\0')
        (void)input_copy(to->unset, APP_ENV_NAME_SHOWN, name);
}

/* Returns the index of the brace that closes a "${" just before the text, or text.size if there is
 * none. */
static size_t closing_brace(struct ppn_slice text)
{
    size_t at = 0;
    for (size_t open = 1; at < text.size; at++) {
        open += text.data[at] == '{';
        open -= text.data[at] == '}';
        if (open == 0)
            break;
    }
    return at;
}

static bool expand(const struct expansion *to, struct ppn_slice text, unsigned depth);

/* *rest begins after a "${". */
static bool expand_braces(const struct expansion *to, struct ppn_slice *rest, unsigned depth)
{
    char shown[APP_ENV_NAME_SHOWN];
    struct ppn_slice word = ppn_slice(rest->data, closing_brace(*rest));
    *rest = input_after(*rest, word.size);
    struct ppn_slice name = take(&word, NAME_LETTERS);
    bool sound = skip(rest, "}") && name.size > 0 && depth < APP_ENV_NESTING_MAX;
    if (sound && word.size == 0) {
        write_value(to, name);
        return true;
    }
    const struct ppn_slice *value = value_of(to->env, name);
    bool empty_is_unset = skip(&word, ":");
    bool set = value != NULL && (value->size > 0 || !empty_is_unset);
    if (sound && skip(&word, "+"))
        return !set || expand(to, word, depth + 1);
    if (!sound || (!input_begins(word, "-") && !input_begins(word, "?"))) {
        (void)ppn_fail(to->failure, PPN_ERROR_INVALID,
                       "Compose cannot read this ${; write ${NAME} or ${NAME:-default}, or $$ for "
                       "a dollar sign");
        return false;
    }
    if (set)
        ppn_write(to->out, *value);
    if (set || skip(&word, "-"))
        return set || expand(to, word, depth + 1);
    (void)input_copy(shown, sizeof(shown), name);
    (void)ppn_fail(to->failure, PPN_ERROR_INVALID,
                   "%s needs a value; put a line %s=... into the file .env beside this one", shown,
                   shown);
    return false;
}

static bool expand(const struct expansion *to, struct ppn_slice text, unsigned depth)
{
    while (text.size > 0) {
        size_t plain = input_find(text, "$"), slashes = 0;
        while (to->escapes && plain < text.size && slashes < plain &&
               text.data[plain - slashes - 1] == '\\')
            slashes++;
        plain += slashes % 2;
        ppn_write(to->out, ppn_slice(text.data, plain));
        text = input_after(text, plain);
        if (skip(&text, "${")) {
            if (!expand_braces(to, &text, depth))
                return false;
        } else if (skip(&text, "$")) {
            if (text.size > 0 && input_only(ppn_slice(text.data, 1), INPUT_LETTERS "_")) {
                write_value(to, take(&text, NAME_LETTERS));
                continue;
            }
            (void)skip(&text, "$");
            ppn_write_u8(to->out, '$');
        }
    }
    return true;
}

bool app_env_expand(const struct app_env *env, struct ppn_slice text, struct ppn_writer *out,
                    char unset[static APP_ENV_NAME_SHOWN], struct ppn_failure *failure)
{
    return expand(&(struct expansion){env, out, unset, failure, false}, text, 0);
}

/* Removes a value from *rest, with the rest of its line. Escapes are left unchanged, because no
 * port or path has one. Returns false if a quote is not closed. */
static bool take_value(struct ppn_slice *rest, struct ppn_slice *value)
{
    if (!input_begins(*rest, "\"") && !input_begins(*rest, "'")) {
        *value = input_line(rest);
        *value = input_trim(ppn_slice(value->data, input_find(*value, " #")));
        return true;
    }
    size_t end = 1;
    while (end < rest->size && rest->data[end] != rest->data[0])
        end += rest->data[end] == '\\' ? 2 : 1;
    if (end >= rest->size)
        return false;
    *value = ppn_slice(rest->data + 1, end - 1);
    *rest = input_after(*rest, end);
    (void)input_line(rest);
    return true;
}

/* The message leaves out what follows the dollar sign, because that may be a part of a password. */
static void warn_of_dollar(struct app_env *env, struct ppn_slice name)
{
    char *text = env->warning.why.text;
    size_t size = strlen(text);
    env->warning.why.code = PPN_ERROR_NOT_FOUND;
    (void)snprintf(text + size, PPN_FAILURE_TEXT_MAX - size, "%s%.*s",
                   size > 0
                       ? ", "
                       : "Compose treats the word after a $ as a variable, which is not set, and "
                         "drops both. To keep them, put single quotes around the value of ",
                   (int)name.size, (const char *)name.data);
}

/* Reads one line, or several if a quoted value continues. Returns the mistake, or NULL. */
static const char *read_variable(struct app_env *env, struct ppn_slice *rest,
                                 struct ppn_writer *out)
{
    char unset[APP_ENV_NAME_SHOWN] = "";
    struct ppn_slice value;
    (void)take(rest, " \t");
    if (skip(rest, "export "))
        (void)take(rest, " \t");
    struct ppn_slice name = take(rest, NAME_LETTERS ".-[]");
    /* Compose accepts non-ASCII letters in a name. */
    while (rest->size > 0 && rest->data[0] >= 0x80) {
        *rest = input_after(*rest, 1);
        name.size += 1 + take(rest, NAME_LETTERS ".-[]").size;
    }
    (void)take(rest, " \t");
    if (name.size == 0 || (!skip(rest, "=") && !skip(rest, ":"))) {
        struct ppn_slice line = input_line(rest);
        return line.size == 0 || input_begins(line, "#")
                   ? NULL
                   : "write NAME=VALUE, or begin a comment with #";
    }
    (void)take(rest, " \t");
    bool literal = input_begins(*rest, "'");
    struct expansion to = {env, out, unset, NULL, input_begins(*rest, "\"")};
    if (!take_value(rest, &value))
        return "this quote is never closed";
    size_t start = out->size;
    ppn_write(out, name);
    if (literal)
        ppn_write(out, value);
    else if (!expand(&to, value, 0))
        return "Compose cannot expand this ${; if it is meant as text, put the value in single "
               "quotes";
    if (unset[0] != '\0')
        warn_of_dollar(env, name);
    if (env->count == APP_ENV_VARIABLES_MAX)
        return "there are more than 10000 variables; remove some";
    if (out->overflow)
        return "the values are larger than 512 KiB after expansion; shorten them";
    env->variables[env->count].name = ppn_slice(out->data + start, name.size);
    env->variables[env->count++].value = input_after(ppn_written(out), start + name.size);
    return NULL;
}

bool app_env_read(struct app_env *env, struct ppn_slice file, struct app_mistake *mistake)
{
    size_t capacity = INPUT_TEXT_GROWTH * (size_t)APP_ENV_FILE_MAX;
    struct ppn_writer out = ppn_writer(env->bytes, sizeof(env->bytes));
    struct ppn_writer text = ppn_writer(malloc(capacity), capacity);
    const char *cause = text.data == NULL              ? "out of memory"
                        : file.size > APP_ENV_FILE_MAX ? "it is larger than 256 KiB"
                                                       : NULL;
    struct ppn_failure why;
    env->count = 0;
    *mistake = env->warning = (struct app_mistake){0};
    if (cause == NULL && input_text(file, &text, &why) != PPN_OK) {
        free(text.data);
        (void)ppn_fail(&mistake->why, why.code, "it %s", why.text);
        return false;
    }
    for (struct ppn_slice rest = ppn_written(&text); cause == NULL && rest.size > 0;) {
        size_t start = text.size - rest.size;
        cause = read_variable(env, &rest, &out);
        if (env->warning.why.code != PPN_OK && env->warning.line == 0)
            env->warning.line = input_line_at(ppn_written(&text), start);
        if (cause != NULL)
            mistake->line = input_line_at(ppn_written(&text), start);
    }
    free(text.data);
    if (cause != NULL)
        (void)ppn_fail(&mistake->why, PPN_ERROR_INVALID, "%s", cause);
    return cause == NULL;
}
