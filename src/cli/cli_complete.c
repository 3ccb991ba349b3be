// SPDX-License-Identifier: ISC
#include "cli/cli_complete.h"

#include <sodium.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include "cli/common/cli_print.h"
#include "cli/image/catalog.h"
#include "cli/vm/cli_ssh.h"
#include "lib/base/name.h"
#include "lib/os/os_child.h"

enum { TIMEOUT_S = 2, KEY_MAX = 64 };

static const struct {
    const char *value, *choices;
} usual_choices[] = {{"FILE", ":files"},
                     {"PATH", ":files"},
                     {"ISO", ":files"},
                     {"NODE", "/v1/nodes"},
                     {"VM", "/v1/vms"}};

static const struct cli_option before_command[] = {
    {.usage = "--node NODE"}, {.usage = "--key FILE"}, {0}};

/* A command line, read up to the word that is being typed. */
struct line {
    struct cli *cli;
    const struct cli_command *command;
    struct cli_rows rows; /* the options that are valid here */
    const char *name;     /* the command's name, or NULL if none was typed yet */
    const char *first;    /* the first argument, or NULL if none was typed yet */
    size_t count;         /* the number of arguments so far */
    const char *option;   /* the option whose value is being typed */
    const char *typed;
    int kept;           /* bytes of `typed` before the part to complete: "USER@", "--node=" */
    const char *ending; /* appended to each name */
};

static void offer(const struct line *line, const char *word, size_t size, const char *ending)
{
    const char *begun = line->typed + line->kept;
    if (strlen(begun) <= size && strncmp(word, begun, strlen(begun)) == 0)
        (void)printf("%.*s%.*s%s\n", line->kept, line->typed, (int)size, word, ending);
}

/* The list that "ppn NAME --json" prints, or NULL. Invites and devices have no route of their own:
 * their commands compute them from the log. */
static json_t *printed_list(struct cli *cli, const char *name)
{
    char *argv[] = {(char *)name, "--json", NULL};
    int file = memfd_create("list", MFD_CLOEXEC);
    if (file < 0)
        return NULL;
    struct os_child_config config = {
        .fds = {{file, STDOUT_FILENO}, {file, STDERR_FILENO}}, .fd_count = 2, .foreground = true};
    pid_t child = os_child_fork(&config, NULL);
    if (child == 0) {
        (void)alarm(TIMEOUT_S);
        cli->command = cli_find(name);
        _exit(sodium_init() < 0 ? CLI_FAILED : cli_execute(cli, cli->command, 2, argv));
    }
    if (child > 0)
        (void)os_child_wait(child);
    json_t *answer = lseek(file, 0, SEEK_SET) == 0 ? json_loadfd(file, 0, NULL) : NULL;
    json_t *list = json_incref(json_object_get(answer, name));
    json_decref(answer);
    (void)close(file);
    return list;
}

static void offer_names(const struct line *line, const char *source)
{
    const char *field = strcmp(source, "!invites") == 0 ? "id" : "name";
    api_client_timeout(cli_api(line->cli), TIMEOUT_S);
    json_auto_t *list =
        source[0] == '!' ? printed_list(line->cli, source + 1) : cli_fetch_list(line->cli, source);
    for (size_t i = 0; i < json_array_size(list); i++) {
        const char *name = cli_text(json_array_get(list, i), field);
        if (ppn_image_name_valid(name))
            offer(line, name, strlen(name), line->ending);
    }
}

static void offer_catalog(const struct line *line)
{
    json_auto_t *catalog = cli_catalog_load(NULL);
    for (size_t i = 0; i < json_array_size(catalog); i++) {
        const char *name = cli_text(json_array_get(catalog, i), "name");
        offer(line, name, strlen(name), "");
    }
}

static void offer_choices(const struct line *line, const char *choices)
{
    char words[2 * KEY_MAX], *rest;
    (void)ppn_text_copy(words, sizeof(words), choices);
    for (char *word = strtok_r(words, " ", &rest); word != NULL;
         word = strtok_r(NULL, " ", &rest)) {
        if (word[0] == ':')
            (void)puts(word);
        else if (word[0] == '+')
            offer_catalog(line);
        else if (word[0] == '/' || word[0] == '!')
            offer_names(line, word);
        else
            offer(line, word, strlen(word), "");
    }
}

static void offer_values(const struct line *line)
{
    const struct cli_row *row = cli_find_row(&line->rows, line->option);
    if (row == NULL || row->value == NULL)
        return;
    const char *choices = row->option.complete;
    for (size_t i = 0; i < sizeof(usual_choices) / sizeof(usual_choices[0]); i++) {
        if (choices == NULL && strcmp(row->value, usual_choices[i].value) == 0)
            choices = usual_choices[i].choices;
    }
    offer_choices(line, choices != NULL ? choices : "");
}

static void offer_commands(const struct line *line)
{
    for (size_t at = 0; cli_command_at(at) != NULL; at++)
        offer(line, cli_command_at(at)->name, strlen(cli_command_at(at)->name), "");
}

static void offer_options(const struct line *line)
{
    for (size_t i = 0; i < line->rows.count; i++) {
        const struct cli_row *row = &line->rows.list[i];
        if (row->name[0] != '\0' && row->option.help != NULL)
            offer(line, strstr(row->option.usage, "--"), 2 + strlen(row->name), "");
    }
}

static bool takes_value(const struct line *line, const char *option)
{
    if (line->command == cli_find("ssh") && strlen(option) == 2)
        return strchr(CLI_SSH_VALUE_LETTERS, option[1]) != NULL;
    const struct cli_row *row = cli_find_row(&line->rows, option);
    return row != NULL && row->value != NULL && strchr(option, '=') == NULL;
}

static void read_word(struct line *line, const char *word)
{
    if (line->option != NULL) {
        if (strcmp(line->option, "--socket") == 0)
            line->cli->socket = word;
        line->option = NULL;
    } else if (word[0] == '-') {
        if (strncmp(word, "--socket=", strlen("--socket=")) == 0)
            line->cli->socket = strchr(word, '=') + 1;
        line->option = takes_value(line, word) ? word : NULL;
    } else if (line->name == NULL) {
        line->name = word;
        line->command = cli_find(word);
        if (line->command != NULL)
            cli_list_rows(line->cli, line->command, &line->rows);
    } else if (line->count++ == 0) {
        line->first = word;
    }
}

/* Offers the part of the command's `complete` that belongs to this argument. */
static void offer_own(const struct line *line)
{
    char choices[KEY_MAX];
    const char *part = line->command->arguments.complete;
    for (size_t i = 0; i < line->count; i++) {
        const char *bar = strchr(part, '|');
        if (bar == NULL)
            return;
        if (strcmp(bar, "|...") == 0)
            break;
        part = bar + 1;
    }
    (void)snprintf(choices, sizeof(choices), "%.*s", (int)strcspn(part, "|"), part);
    offer_choices(line, choices);
}

static void offer_arguments(struct line *line)
{
    const char *at = strchr(line->typed, '@');
    line->kept = at != NULL ? (int)(at + 1 - line->typed) : 0;
    line->ending = strcmp(line->name, "cp") == 0 ? ":" : "";
    const struct cli_row *subcommand = line->first ? cli_find_row(&line->rows, line->first) : NULL;
    if (subcommand != NULL && subcommand->option.complete != NULL)
        offer_choices(line, subcommand->option.complete);
    else if (line->command->arguments.complete != NULL)
        offer_own(line);
}

static void offer_for(struct line *line)
{
    const char *equals = strchr(line->typed, '=');
    if (line->option == NULL && line->typed[0] == '-' && equals != NULL) {
        line->option = line->typed;
        line->kept = (int)(equals + 1 - line->typed);
    }
    if (line->option != NULL)
        offer_values(line);
    else if (line->name == NULL && line->typed[0] == '-')
        offer_choices(line, "--json --socket --node --key --help --version");
    else if (line->name == NULL || (strcmp(line->name, "help") == 0 && line->first == NULL))
        offer_commands(line);
    else if (line->command != NULL && line->typed[0] == '-')
        offer_options(line);
    else if (line->command != NULL)
        offer_arguments(line);
    if (line->option == NULL && line->name == NULL)
        offer_choices(line, "help version");
}

int cli_complete(struct cli *cli, int count, char **words)
{
    struct line line = {.cli = cli, .typed = "", .ending = ""};
    cli_list_rows(cli, &(struct cli_command){.options = before_command}, &line.rows);
    if (count == 0) {
        offer_commands(&line);
    } else if (count > 1 && strcmp(words[0], "--line") == 0) {
        for (int i = 1; i < count - 1; i++)
            read_word(&line, words[i]);
        line.typed = words[count - 1];
        offer_for(&line);
    } else {
        read_word(&line, words[0]);
        if (line.command != NULL)
            offer_options(&line);
    }
    api_client_close(cli->api);
    return cli_finish(CLI_OK);
}
