// SPDX-License-Identifier: ISC
#include "cli/vm/cmd_notes.h"

#include <stdlib.h>
#include <string.h>

#include "cli/common/cli_print.h"
#include "cli/vm/cli_given_text.h"
#include "services/change/core/notes.h"

enum { TARGET_MAX = 512 };

/* Others wrote the notes, so their control characters must not reach a terminal. */
static void print_lines(const struct cli *cli, const char *notes, bool in_show)
{
    char *copy = strdup(notes), *rest = copy;
    for (const char *heading = "notes"; rest != NULL && rest[0] != '\0'; heading = "") {
        char *line = strsep(&rest, "\n");
        for (char *tab = line; (tab = strchr(tab, '\t')) != NULL;)
            *tab = ' ';
        cli_clean(line);
        if (in_show)
            cli_fact(cli, heading, CLI_PLAIN, "%s", line);
        else
            (void)puts(line);
    }
    free(copy);
}

void cli_notes_show(struct cli *cli, const json_t *vm)
{
    char target[TARGET_MAX];
    bool fits = cli_target(target, sizeof(target), "vms", cli_text(vm, "id"), "/notes");
    json_auto_t *answer = fits ? cli_fetch(cli, target) : NULL;
    if (answer != NULL)
        print_lines(cli, cli_text(answer, "notes"), true);
}

static int print_notes(struct cli *cli, const char *target)
{
    json_auto_t *answer = NULL;
    int code = cli_simple(cli, API_GET, target, NULL, &answer);
    const char *notes = cli->json ? "" : cli_text(answer, "notes");
    if (cli->terminal)
        print_lines(cli, notes, false);
    else if (notes[0] != '\0')
        (void)puts(notes);
    return code;
}

static int set_notes(struct cli *cli, const char *target, const char *argument)
{
    char *text = cli_given_text(cli, argument, NOTES_MAX);
    if (text == NULL)
        return CLI_USAGE;
    for (size_t size = strlen(text); size > 0 && text[size - 1] == '\n'; size--)
        text[size - 1] = '\0';
    int code = cli_simple(cli, API_PUT, target, json_pack("{s:s}", "notes", text), NULL);
    free(text);
    return code;
}

static bool is_listed(struct cli *cli, const char *list, const char *name)
{
    json_auto_t *all = cli_fetch_list(cli, list);
    bool found = false;
    for (size_t i = 0; i < json_array_size(all); i++)
        found = found || cli_vm_meant(json_array_get(all, i), name);
    return found;
}

static bool machine;

static int cmd_notes(struct cli *cli)
{
    char target[TARGET_MAX];
    const char *name = cli->args[0];
    machine = machine || (!is_listed(cli, "/v1/vms", name) && is_listed(cli, "/v1/nodes", name));
    if (!cli_target(target, sizeof(target), machine ? "nodes" : "vms", name, "/notes"))
        return cli_usage(cli, "the name is too long");
    return cli_finish(cli->arg_count > 1 ? set_notes(cli, target, cli->args[1])
                                         : print_notes(cli, target));
}

static const struct cli_option options[] = {
    {"TEXT", .help = "the new notes; use - to read standard input, or \"\" to clear the notes"},
    {"--machine", "select the machine if a VM has the same name", .flag = &machine},
    {0}};

CLI_COMMAND(cli_notes, "notes", "VM|NODE [TEXT] [--machine]",
            "Shows or replaces your notes on a VM or a machine", .run = cmd_notes,
            .options = options, .arguments = {1, 2, "/v1/vms /v1/nodes"},
            .examples = "ppn notes attic \"Second floor, behind the printer\"\nppn notes web\n");
