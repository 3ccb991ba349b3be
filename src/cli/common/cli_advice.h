// SPDX-License-Identifier: ISC
#pragma once

/* Prints a message with its suggested next step (lib/base/step.h). PPN OS shows the output of ppn on
 * its screen, where nobody has a shell, so there a description of the step replaces its command. If
 * the step is to be taken on another member that runs PPN OS, the description is appended to the
 * message. */

#include "cli/common/cli.h"
#include "lib/base/step.h"

enum { CLI_ADVISED_MAX = 2048 };

#define CLI_NO_ADVICE ((struct ppn_advice){0})

/* Adapts `text`, which contains the commands of `advice`, to the user of this machine. Returns
 * `out`. */
const char *cli_advised(const struct cli *cli, const char *text, const struct ppn_advice *advice,
                        char out[static CLI_ADVISED_MAX]);

/* The same for a field of an answer, without control characters. The advice of "message", "text"
 * and "fix" is in the object itself, and that of any other field X in the field X_advice. */
const char *cli_advised_field(const struct cli *cli, const json_t *object, const char *key,
                              char out[static CLI_ADVISED_MAX]);
/* The result is valid until the end of the caller's block. */
#define CLI_ADVISED(cli, object, key)                                                              \
    cli_advised_field(cli, object, key, (char[CLI_ADVISED_MAX]){0})

/* Prints one of ppn's own messages and a newline. The format can contain {next} and {other}. */
void cli_advise(const struct cli *cli, FILE *out, struct ppn_advice advice, const char *format, ...)
    __attribute__((format(printf, 4, 5)));

/* Prints "ppn COMMAND: " and such a message on standard error. Returns the exit code of `error`.
 * With PPN_FAILURES=json the failure is also a line {"failure": ...} on standard output. */
int cli_fail(const struct cli *cli, enum ppn_error error, struct ppn_advice advice,
             const char *format, ...) __attribute__((format(printf, 4, 5)));

/* Prints only that JSON line. Returns false if PPN_FAILURES does not request it. */
bool cli_failure_line(const struct cli *cli, const struct ppn_failure *failure);

/* With --json, prints {"error": ...} for a command that ends with this exit code. It prints nothing if
 * the command has written to standard output, which therefore never gains a second document. */
void cli_json_error(const struct cli *cli, int code);
