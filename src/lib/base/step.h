// SPDX-License-Identifier: ISC
#pragma once

/* Adds a next step to failures and other messages. A message never spells out a command. Its format
 * has {next} or {other} instead, and the words come from lib/base/steps.def:
 *
 *   return ppn_fail_with(failure, PPN_ERROR_REFUSED, PPN_NEXT(UNCORDON, name),
 *                        "%s takes no new VMs until: {next}", name);
 *
 * A client receives the step along with the sentence, and shows it as a command, a button or a key.
 * The sentence must therefore read well with any of the three. */

#include <stdarg.h>
#include <stdbool.h>
#include <stddef.h>

#include "lib/base/advice.h"
#include "lib/base/error.h"

/* The numbers are neither sent nor stored; the names are. */
enum ppn_action : uint8_t {
    PPN_ACTION_NONE,
#define STEP(id, name, arguments, command, without_shell) PPN_ACTION_##id,
#include "lib/base/steps.def"
#undef STEP
    PPN_ACTIONS
};

enum ppn_cause : uint8_t {
    PPN_CAUSE_NONE,
#define CAUSE(id, name) PPN_CAUSE_##id,
#include "lib/base/causes.def"
#undef CAUSE
    PPN_CAUSES
};

/* PPN_STEP(MOVE, vm, node) takes the arguments that its row names. Trailing arguments may be
 * omitted, and any may be NULL. An argument that is too long is omitted rather than truncated,
 * because a truncated name could refer to something else. */
#define PPN_STEP(...) PPN_STEP_OF(PPN_ACTION_##__VA_ARGS__, NULL, NULL, NULL)
#define PPN_STEP_OF(action, first, second, ...) ppn_step(action, first, second)
#define PPN_NEXT(...)                                                                              \
    ((struct ppn_advice){.next = PPN_STEP_OF(PPN_ACTION_##__VA_ARGS__, NULL, NULL, NULL)})
#define PPN_NEXT_OR(first, second) ((struct ppn_advice){.next = (first), .other = (second)})
#define PPN_CAUSE(id)              ((struct ppn_advice){.cause = PPN_CAUSE_##id})

struct ppn_step ppn_step(enum ppn_action action, const char *first, const char *second);

/* An argument becomes part of a command that somebody may paste into a shell, and it may come from
 * another member. So only the characters of names, ids, ports and lists are accepted. */
bool ppn_step_argument_valid(const char *text);

/* The stable words for programs. A name that only a newer version knows is parsed as NONE. */
const char *ppn_action_name(enum ppn_action action);
enum ppn_action ppn_action_parse(const char *name);
extern const char *const ppn_cause_words[PPN_CAUSES];
const char *ppn_cause_name(enum ppn_cause cause);
enum ppn_cause ppn_cause_parse(const char *name);

enum { PPN_STEP_NAME_MAX = 23, PPN_STEP_TEXT = 256 };

/* Copies the name of an argument, such as "vm". Returns false if the action has no such
 * argument. */
bool ppn_action_argument(enum ppn_action action, unsigned index,
                         char name[static PPN_STEP_NAME_MAX + 1]);

/* The name of the machine on which the step must be done. "" means any machine, or this one. */
const char *ppn_step_machine(const struct ppn_step *step);

enum ppn_reader { PPN_READER_SHELL, PPN_READER_NO_SHELL };

/* Writes the text of a step. Returns false, and writes "", if the table has no text for this
 * reader. */
bool ppn_step_text(const struct ppn_step *step, enum ppn_reader reader,
                   char text[static PPN_STEP_TEXT]);

/* Like snprintf, but replaces {next} and {other} in the format with the commands of `advice`.
 * Placeholders inside arguments are not replaced. */
void ppn_advise(char *text, size_t capacity, const struct ppn_advice *advice, const char *format,
                ...) __attribute__((format(printf, 4, 5)));
void ppn_vadvise(char *text, size_t capacity, const struct ppn_advice *advice, const char *format,
                 va_list arguments) __attribute__((format(printf, 4, 0)));

/* Creates a failure with advice, for use as an argument. The pointer is valid until the end of the
 * caller's block. */
#define PPN_ADVISED(code, ...) ppn_advised(&(struct ppn_failure){0}, code, __VA_ARGS__)
const struct ppn_failure *ppn_advised(struct ppn_failure *failure, enum ppn_error code,
                                      struct ppn_advice advice, const char *format, ...)
    __attribute__((format(printf, 4, 5)));

/* Like ppn_fail, but with advice. When you extend the text of another failure, pass on its advice
 * too. */
enum ppn_error ppn_fail_with(struct ppn_failure *failure, enum ppn_error code,
                             struct ppn_advice advice, const char *format, ...)
    __attribute__((format(printf, 4, 5)));
