// SPDX-License-Identifier: ISC
#include <criterion/criterion.h>
#include <string.h>

#include "cli/common/cli.h"
#include "lib/base/step.h"

/* Whether `word` is one of the choices for the command's first argument, as the help or the
 * completion has them. */
static bool is_subcommand(const struct cli_command *command, const struct cli_rows *rows,
                          const char *word)
{
    const char *choices = command->arguments.complete != NULL ? command->arguments.complete : "";
    while (*choices != '\0' && *choices != '|') {
        size_t size = strcspn(choices, " |");
        if (size == strlen(word) && strncmp(choices, word, size) == 0)
            return true;
        choices += size + (choices[size] == ' ');
    }
    return cli_find_row(rows, word) != NULL;
}

/* Returns the first word of a command line that ppn does not have, or NULL. */
static const char *unknown_word(char *line)
{
    static struct cli_rows rows;
    struct cli cli = {0};
    const char *verb = strsep(&line, " ");
    /* These two stand before the command, each with a value. */
    while (verb != NULL && (strcmp(verb, "--node") == 0 || strcmp(verb, "--key") == 0)) {
        (void)strsep(&line, " ");
        verb = strsep(&line, " ");
    }
    if (verb == NULL || strcmp(verb, "COMMAND") == 0)
        return NULL;
    const struct cli_command *command = cli_find(verb);
    if (command == NULL)
        return verb;
    cli_list_rows(&cli, command, &rows);
    bool first = true;
    for (const char *word; (word = strsep(&line, " ")) != NULL; first = false) {
        bool is_literal = word[strspn(word, "abcdefghijklmnopqrstuvwxyz-")] == '\0';
        if (word[0] == '-' ? cli_find_row(&rows, word) == NULL
                           : first && is_literal && !is_subcommand(command, &rows, word))
            return word;
    }
    return NULL;
}

Test(steps, each_command_of_ppn_exists_with_its_options)
{
    unsigned checked = 0;
    for (enum ppn_action action = PPN_ACTION_NONE + 1; action < PPN_ACTIONS; action++) {
        char text[PPN_STEP_TEXT];
        struct ppn_step step = ppn_step(action, NULL, NULL);
        cr_assert(ppn_step_text(&step, PPN_READER_SHELL, text));
        char *line = text + (strncmp(text, "sudo ", strlen("sudo ")) == 0 ? strlen("sudo ") : 0);
        if (strncmp(line, "ppn ", strlen("ppn ")) != 0)
            continue;
        const char *word = unknown_word(line + strlen("ppn "));
        cr_expect_null(word, "%s: ppn has no %s", ppn_action_name(action), word);
        checked++;
    }
    cr_expect_gt(checked, PPN_ACTIONS / 2);
}

Test(steps, a_wrong_command_is_noticed)
{
    cr_expect_str_eq(unknown_word((char[]){"mvoe VM"}), "mvoe");
    cr_expect_str_eq(unknown_word((char[]){"move VM --to NODE"}), "--to");
    cr_expect_str_eq(unknown_word((char[]){"image list-all"}), "list-all");
}

Test(steps, each_name_is_used_once)
{
    for (enum ppn_action action = PPN_ACTION_NONE + 1; action < PPN_ACTIONS; action++)
        cr_expect_eq(ppn_action_parse(ppn_action_name(action)), action, "%s",
                     ppn_action_name(action));
    for (enum ppn_cause cause = PPN_CAUSE_NONE + 1; cause < PPN_CAUSES; cause++)
        cr_expect_eq(ppn_cause_parse(ppn_cause_name(cause)), cause, "%s", ppn_cause_name(cause));
}
