// SPDX-License-Identifier: ISC
#include "cli/common/cli_command.h"

#include <getopt.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "cli/common/cli_device.h"
#include "cli/common/cli_print.h"
#include "lib/base/assert.h"
#include "lib/os/os_path.h"
#include "lib/os/os_space.h"

/* For a long option, getopt returns FIRST_ROW plus the index of its row. */
enum { FIRST_ROW = 256, WORD_MAX = 1024 };

/* ---- values ---- */

static int bad_text(void)
{
    (void)fputs("ppn: out of memory, or an argument is not valid UTF-8\n", stderr);
    return CLI_FAILED;
}

int cli_put(const struct cli_arg *arg, json_t *value)
{
    const struct cli_option *option = arg->option;
    json_t *object = option->object != NULL ? *option->object : arg->cli->body;
    const json_t *before = json_object_get(object, option->key);
    bool conflicts = option->json != NULL && before != NULL && !json_equal(before, value);
    bool failed = json_object_set_new(object, option->key, value) != 0;
    if (option->error != NULL && (failed || conflicts))
        return cli_usage(arg->cli, "%s", option->error);
    return failed ? bad_text() : CLI_OK;
}

int cli_take_json(const struct cli_arg *arg)
{
    const char *json = arg->option->json;
    return cli_put(arg, json ? json_loads(json, JSON_DECODE_ANY, NULL) : json_string(arg->value));
}

static int store_number(const struct cli_arg *arg, uint32_t number)
{
    if (arg->option->number == NULL)
        return cli_put(arg, json_integer(number));
    *arg->option->number = number;
    return CLI_OK;
}

int cli_take_number(const struct cli_arg *arg)
{
    uint32_t number, min = arg->option->min, max = arg->option->max;
    if (!cli_parse_count(arg->value, min, max, &number))
        return cli_usage(arg->cli, "--%s: expected a number from %u to %u", arg->name, min, max);
    return store_number(arg, number);
}

int cli_take_time(const struct cli_arg *arg)
{
    uint32_t seconds, min = arg->option->min, max = arg->option->max;
    if (!cli_parse_seconds(arg->value, &seconds) || seconds < min || seconds > max)
        return cli_usage(arg->cli, "%s", arg->option->error);
    return store_number(arg, seconds);
}

int cli_take_label(const struct cli_arg *arg)
{
    json_t *body = arg->cli->body;
    char *key, *value;
    if (!cli_split_pair(arg->value, &key, &value))
        return cli_usage(arg->cli, "--%s: write KEY=VALUE", arg->name);
    if (json_object_get(body, "labels") == NULL)
        (void)json_object_set_new(body, "labels", json_object());
    if (json_object_set_new(json_object_get(body, "labels"), key, json_string(value)) != 0)
        return cli_usage(arg->cli, "--%s: that is not valid UTF-8", arg->name);
    return CLI_OK;
}

int cli_take_option(const struct cli_arg *arg)
{
    const struct cli_option *option = arg->option;
    if (option->flag != NULL)
        *option->flag = true;
    if (option->text != NULL)
        *option->text = arg->value;
    if (option->take != NULL)
        return option->take(arg);
    return option->key != NULL ? cli_take_json(arg) : CLI_OK;
}

/* ---- rows ---- */

static bool is_alias(const struct cli_option *option, const char *word, size_t size)
{
    return option->alias != NULL && strncmp(word, "--", 2) == 0 &&
           size == 2 + strlen(option->alias) && strncmp(word + 2, option->alias, size - 2) == 0;
}

const struct cli_row *cli_find_row(const struct cli_rows *rows, const char *word)
{
    size_t size = strcspn(word, "=, ");
    for (const struct cli_row *row = rows->list; row < rows->list + rows->count; row++) {
        const char *usage = row->option.usage;
        const char *form = strncmp(word, "--", 2) == 0 ? strstr(usage, "--") : usage;
        if (usage[0] == word[0] && form != NULL && strcspn(form, ", ") == size &&
            strncmp(form, word, size) == 0)
            return row;
        if (is_alias(&row->option, word, size))
            return row;
    }
    return NULL;
}

static void add_row(struct cli_rows *rows, const struct cli_option *option, bool hidden)
{
    PPN_ASSERT(rows->count < CLI_OPTIONS_MAX);
    struct cli_row *row = &rows->list[rows->count++];
    *row = (struct cli_row){.option = *option};
    if (hidden)
        row->option.help = NULL;
    if (option->usage[0] != '-')
        return;
    const char *name = strstr(option->usage, "--");
    const char *end = strchrnul(name != NULL ? name : option->usage, ' ');
    if (name != option->usage)
        row->letter = option->usage[1];
    if (name != NULL)
        (void)snprintf(row->name, sizeof(row->name), "%.*s", (int)(end - name - 2), name + 2);
    row->value = *end == ' ' ? end + 1 : NULL;
}

static void add_table(struct cli_rows *rows, const struct cli_option *option, bool hidden)
{
    for (; option != NULL && (option->usage != NULL || option->include != NULL); option++) {
        if (option->include != NULL)
            add_table(rows, option->include, hidden || option->hidden);
        else if (option->usage[0] != '-' || cli_find_row(rows, option->usage) == NULL)
            add_row(rows, option, hidden);
    }
}

void cli_list_rows(struct cli *cli, const struct cli_command *command, struct cli_rows *rows)
{
    const struct cli_option common[] = {
        {"--json", "print the output as JSON", .flag = &cli->json},
        {"--socket PATH",
         "ppn-node's socket, or the pool's URL (default: $PPN_SOCKET or " CLI_DEFAULT_SOCKET ")",
         .text = &cli->socket, .flag = &cli->socket_given},
        {"-h, --help", "show this help; see \"man ppn\" for details", .flag = &cli->help},
        {0}};
    rows->count = 0;
    add_table(rows, command->options, false);
    rows->own = rows->count;
    add_table(rows, common, false);
}

/* ---- the parser ---- */

static void fill_getopt_tables(const struct cli_rows *rows, char *letters, struct option *names)
{
    for (size_t i = 0; i < rows->count; i++) {
        const struct cli_row *row = &rows->list[i];
        int argument = row->value != NULL ? required_argument : no_argument;
        if (row->letter != '\0')
            *letters++ = row->letter;
        if (row->letter != '\0' && row->value != NULL)
            *letters++ = ':';
        if (row->name[0] != '\0')
            *names++ = (struct option){row->name, argument, NULL, FIRST_ROW + (int)i};
        if (row->option.alias != NULL)
            *names++ = (struct option){row->option.alias, argument, NULL, FIRST_ROW + (int)i};
    }
}

/* getopt prints an invalid option unchanged, so it must stay silent if an option contains terminal
 * control characters. */
static bool options_are_plain(int argc, char **argv)
{
    for (int i = 1; i < argc; i++) {
        char clean[WORD_MAX];
        (void)ppn_text_copy(clean, sizeof(clean), argv[i]);
        cli_clean(clean);
        if (argv[i][0] == '-' && strcmp(clean, argv[i]) != 0)
            return false;
    }
    return true;
}

/* Stores the option for which getopt returned `found`. Returns an exit code. */
static int take(struct cli *cli, const struct cli_rows *rows, int found)
{
    const struct cli_row *row = found >= FIRST_ROW
                                    ? &rows->list[found - FIRST_ROW]
                                    : cli_find_row(rows, (char[]){'-', (char)found, '\0'});
    if (row == NULL) {
        if (!opterr)
            (void)fprintf(stderr, "ppn %s: an option is not valid\n", cli->command->name);
        (void)fprintf(stderr, "Try \"ppn %s --help\".\n", cli->command->name);
        return CLI_USAGE;
    }
    return cli_take_option(&(struct cli_arg){cli, &row->option, row->name, optarg});
}

bool cli_read_options(struct cli *cli, const struct cli_command *command, int argc, char **argv)
{
    struct option names[2 * CLI_OPTIONS_MAX + 1] = {0};
    char letters[2 * CLI_OPTIONS_MAX + 2] = "+"; /* "+" stops at the first argument */
    struct cli_rows rows;
    cli_list_rows(cli, command, &rows);
    fill_getopt_tables(&rows, letters + (command->order != CLI_OPTIONS_ANYWHERE), names);
    for (size_t i = 0; i < rows.count; i++) {
        json_t **object = rows.list[i].option.object;
        if (object != NULL && *object == NULL)
            *object = json_object();
    }
    opterr = options_are_plain(argc, argv);
    optind = 0; /* makes getopt start again */
    for (int found; (found = getopt_long(argc, argv, letters, names, NULL)) != -1;) {
        int code = take(cli, &rows, found);
        if (code != CLI_OK || cli->help) {
            cli->exit = code;
            return false;
        }
    }
    cli->args = argv + optind;
    cli->arg_count = argc - optind;
    return true;
}

void cli_follow_zone(const struct cli *cli)
{
    static bool follows;
    char link[OS_PATH_MAX], zone[OS_PATH_MAX] = "";
    if (!follows && getenv("TZ") != NULL)
        return;

    /* TZ names the link's target, because the C library reads a zone again only if TZ changes. */
    os_path_beside(link, cli->socket, "localtime");
    follows = link[0] == '/' && readlink(link, zone, sizeof(zone) - 1) > 0 && os_file_exists(zone);
    (void)(follows ? setenv("TZ", zone, 1) : unsetenv("TZ"));
}

int cli_execute(struct cli *cli, const struct cli_command *command, int argc, char **argv)
{
    json_t *outer = cli->body; /* the body of an outer command, if any */
    cli_follow_zone(cli);      /* before the options, which may contain times */
    cli->body = json_object();
    cli->args = argv + 1;
    cli->arg_count = argc - 1;
    bool valid = command->order == CLI_OPTIONS_MIXED ||
                 (cli_read_options(cli, command, argc, argv) &&
                  cli_arguments(cli, command->arguments.min, command->arguments.max));
    os_space_follow(cli->socket);
    int code = valid ? cli_device_check_command(cli, command) : cli->exit;
    if (valid && code == CLI_OK)
        code = command->run(cli);
    json_decref(cli->body);
    cli->body = outer;
    return code;
}
