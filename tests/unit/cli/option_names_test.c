// SPDX-License-Identifier: ISC
/* Options that have a second name, because it is printed on recovery sheets or is a setting. */

#include <criterion/criterion.h>
#include <string.h>

#include "cli/common/cli.h"
#include "run_ppn.h"

/* Each command line ends in a usage error that occurs only if the option has taken effect. The two
 * names stand in for "?" in turn. */
static const struct {
    const char *standard, *second;
    const char *words[6];
    const char *error;
} cases[] = {
    {"--recovery-phrase", "--paper", {"unlock", "?", "--refuse"}, "only one of"},
    {"--recovery-sheet", "--page", {"backups", "?", "--verify"}, "only one of"},
};

Test(option_names, both_names_have_the_same_effect)
{
    for (size_t i = 0; i < 2 * sizeof(cases) / sizeof(cases[0]); i++) {
        const char *name = i % 2 == 0 ? cases[i / 2].standard : cases[i / 2].second;
        const char *words[6] = {0};
        for (size_t k = 0; cases[i / 2].words[k] != NULL; k++)
            words[k] = strcmp(cases[i / 2].words[k], "?") == 0 ? name : cases[i / 2].words[k];

        cr_expect_eq(ppn("/nonexistent", words), CLI_USAGE, "%s: %s", name, err_text);
        cr_expect_not_null(strstr(err_text, cases[i / 2].error), "%s: %s", name, err_text);
        cr_expect_null(strstr(err_text, "unrecognized"), "%s: %s", name, err_text);
    }
}

static void expect_one_row(const char *command, const char *standard, const char *second)
{
    static struct cli cli;
    static struct cli_rows rows;

    cli_list_rows(&cli, cli_find(command), &rows);
    const struct cli_row *row = cli_find_row(&rows, second);
    cr_expect(row != NULL && row == cli_find_row(&rows, standard) &&
                  strcmp(row->name, standard + 2) == 0,
              "ppn %s: %s is not an alias of %s", command, second, standard);
}

Test(option_names, every_command_has_both_names)
{
    static const char *const with_phrase[] = {"unlock", "backups", "restore", "files", "put-back"};

    for (size_t i = 0; i < sizeof(with_phrase) / sizeof(with_phrase[0]); i++)
        expect_one_row(with_phrase[i], "--recovery-phrase", "--paper");

    expect_one_row("setup", "--create-pool", "--found");
    expect_one_row("setup", "--replicas", "--copies");
    expect_one_row("setup", "--replica-grace", "--copy-grace");
}

Test(option_names, completion_offers_only_the_standard_name)
{
    cr_expect_eq(ppn("/nonexistent", (const char *const[]){"complete", "unlock", NULL}), CLI_OK);
    cr_expect_not_null(strstr(out_text, "--recovery-phrase\n"), "%s", out_text);
    cr_expect_null(strstr(out_text, "--paper"), "%s", out_text);
}
