// SPDX-License-Identifier: ISC
#include "cli/node/problem_words.h"

#include "cli/common/cli_print.h"

void cli_problem_words(struct cli *cli, const json_t *problem, char text[static CLI_ADVISED_MAX],
                       char fix[static CLI_ADVISED_MAX])
{
    /* The steps belong to the fix, or to the text if that is all there is. */
    if (cli_advised_field(cli, problem, "fix", fix)[0] == '\0') {
        (void)cli_advised_field(cli, problem, "text", text);
    } else {
        (void)ppn_text_copy(text, CLI_ADVISED_MAX, cli_text(problem, "text"));
        cli_clean(text);
    }
}
