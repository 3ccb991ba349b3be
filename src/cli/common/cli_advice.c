// SPDX-License-Identifier: ISC
#include "cli/common/cli_advice.h"

#include <stdlib.h>
#include <string.h>
#include <wchar.h>

#include "cli/common/cli_print.h"
#include "lib/base/advice_json.h"
#include "lib/base/name.h"
#include "lib/host/os_release.h"

enum { KEY_MAX = 64 };

static struct ppn_failure first_failure; /* this process's first failure, for cli_json_error */

/* Uses a separate connection, because the command's connection may have no timeout. */
static json_t *fetch_nodes(const struct cli *cli)
{
    struct api_client *client = api_client_open(cli->socket);
    struct api_client_call call = {.method = API_GET, .target = "/v1/nodes"};
    struct api_client_failure failure;
    char *text = NULL;
    bool answered = client != NULL && api_client_do(client, &call, &text, &failure) == PPN_OK;
    json_auto_t *answer = answered ? json_loads(text, 0, NULL) : NULL;
    free(text);
    api_client_close(client);
    return json_incref(json_object_get(answer, "nodes"));
}

/* A machine that is not listed is assumed to run the same system as this one. */
static bool runs_os(const struct cli *cli, const char *machine)
{
    json_auto_t *nodes = machine[0] != '\0' ? fetch_nodes(cli) : NULL;
    for (size_t i = 0; i < json_array_size(nodes); i++) {
        const json_t *node = json_array_get(nodes, i);
        if (ppn_json_is(node, "name", machine) && !cli_flag(node, "self"))
            return json_object_get(node, "os") != NULL;
    }
    return host_runs_os();
}

/* Finds a command in the text, but not as a prefix of the other step's command: "ppn encryption"
 * does not match in "ppn encryption on". */
static const char *find_command(const char *text, const char *command, const char *longer)
{
    const char *at = strstr(text, command);
    bool is_part = strlen(longer) > strlen(command);
    while (at != NULL && is_part && strncmp(at, longer, strlen(longer)) == 0)
        at = strstr(at + 1, command);
    return at;
}

static void word_step(const struct cli *cli, const struct ppn_step *step,
                      const struct ppn_step *second, char text[static CLI_ADVISED_MAX])
{
    char command[PPN_STEP_TEXT], words[PPN_STEP_TEXT], longer[PPN_STEP_TEXT], was[CLI_ADVISED_MAX];
    (void)ppn_step_text(step, PPN_READER_SHELL, command);
    (void)ppn_step_text(second, PPN_READER_SHELL, longer);
    bool has_words = ppn_step_text(step, PPN_READER_NO_SHELL, words);
    if (strcmp(command, words) == 0) /* there is no step, or it is not a command */
        return;
    bool no_shell = has_words && runs_os(cli, ppn_step_machine(step));
    (void)ppn_text_copy(was, sizeof(was), text);
    const char *found = find_command(was, command, longer);
    size_t size = strlen(was), end = size - (size > 0 && was[size - 1] == '.');
    if (found == NULL) {
        (void)snprintf(text + end, CLI_ADVISED_MAX - end, " (%s)%s", no_shell ? words : command,
                       was + end);
    } else if (no_shell && host_runs_os()) {
        size_t from = (size_t)(found - was), to = from + strlen(command);
        /* The name of a button already has quotes. */
        size_t quotes = words[0] == '"' && from > 0 && was[from - 1] == '"' && was[to] == '"';
        (void)snprintf(text + from - quotes, CLI_ADVISED_MAX - from, "%s%s", words,
                       was + to + quotes);
    } else if (no_shell) {
        (void)snprintf(text + end, CLI_ADVISED_MAX - end, "; on PPN OS: %s%s", words, was + end);
    }
}

const char *cli_advised(const struct cli *cli, const char *text, const struct ppn_advice *advice,
                        char out[static CLI_ADVISED_MAX])
{
    (void)ppn_text_copy(out, CLI_ADVISED_MAX, text);
    if (text[0] != '\0') {
        word_step(cli, &advice->next, &advice->other, out);
        word_step(cli, &advice->other, &advice->next, out);
    }
    return out;
}

const char *cli_advised_field(const struct cli *cli, const json_t *object, const char *key,
                              char out[static CLI_ADVISED_MAX])
{
    char field[KEY_MAX];
    bool is_main =
        strcmp(key, "message") == 0 || strcmp(key, "text") == 0 || strcmp(key, "fix") == 0;
    (void)snprintf(field, sizeof(field), "%s_advice", key);
    struct ppn_advice advice = ppn_advice_read(is_main ? object : json_object_get(object, field));
    (void)cli_advised(cli, cli_text(object, key), &advice, out);
    cli_clean(out);
    return out;
}

void cli_advise(const struct cli *cli, FILE *out, struct ppn_advice advice, const char *format, ...)
{
    char text[CLI_ADVISED_MAX], worded[CLI_ADVISED_MAX];
    va_list arguments;
    va_start(arguments, format);
    ppn_vadvise(text, sizeof(text), &advice, format, arguments);
    va_end(arguments);
    (void)fprintf(out, "%s\n", cli_advised(cli, text, &advice, worded));
}

int cli_exit_code(enum ppn_error error)
{
    switch ((int)error) {
    case PPN_ERROR_OK:
        return CLI_OK;
    case PPN_ERROR_REFUSED:
    case PPN_ERROR_NO_CANDIDATE:
    case PPN_ERROR_UNAUTHORIZED:
        return CLI_REFUSED;
    case PPN_ERROR_NOT_FOUND:
        return CLI_NOT_FOUND;
    case PPN_ERROR_TIMEOUT:
        return CLI_TIMEOUT;
    case PPN_ERROR_UNSUPPORTED:
    case PPN_ERROR_VERSION:
        return CLI_UNSUPPORTED;
    default:
        return CLI_FAILED;
    }
}

bool cli_failure_line(const struct cli *cli, const struct ppn_failure *failure)
{
    if (first_failure.code == PPN_OK)
        first_failure = *failure;
    if (!cli->json_failures)
        return false;
    json_auto_t *line = json_pack("{so}", "failure", ppn_failure_json(failure));
    (void)json_dumpf(line, stdout, JSON_COMPACT);
    (void)putchar('\n');
    return true;
}

int cli_fail(const struct cli *cli, enum ppn_error error, struct ppn_advice advice,
             const char *format, ...)
{
    char text[CLI_ADVISED_MAX], worded[CLI_ADVISED_MAX];
    struct ppn_failure failure = {.code = error, .advice = advice};
    va_list arguments;
    int start = cli->location != NULL ? snprintf(text, sizeof(text), "%.512s: ", cli->location) : 0;
    va_start(arguments, format);
    ppn_vadvise(text + start, sizeof(text) - (size_t)start, &advice, format, arguments);
    va_end(arguments);
    cli_clean(text);
    (void)ppn_text_copy(failure.text, sizeof(failure.text), text);
    bool as_data = cli_failure_line(cli, &failure); /* the calling program formats the steps */
    (void)fflush(stdout);
    (void)fprintf(stderr, "ppn %s: %s\n", cli->command->name,
                  as_data ? text : cli_advised(cli, text, &advice, worded));
    return cli_exit_code(error);
}

void cli_json_error(const struct cli *cli, int code)
{
    /* A stream has no orientation until something is written to it. */
    if (!cli->json || code == CLI_OK || fwide(stdout, 0) != 0)
        return;

    /* Such a command passes on the output and the exit code of another program. */
    if (first_failure.code == PPN_OK && cli->command->order != CLI_OPTIONS_ANYWHERE)
        return;

    enum ppn_error error = code == CLI_USAGE       ? PPN_ERROR_INVALID
                           : code == CLI_REFUSED   ? PPN_ERROR_REFUSED
                           : code == CLI_NOT_FOUND ? PPN_ERROR_NOT_FOUND
                                                   : PPN_ERROR_IO;
    if (first_failure.code == PPN_OK)
        (void)ppn_fail(&first_failure, error, "the command failed; see its standard error");

    json_auto_t *line =
        json_pack("{si so}", "schema", API_SCHEMA, "error", ppn_failure_json(&first_failure));
    (void)json_dumpf(line, stdout, JSON_COMPACT);
    (void)putchar('\n');
}
