// SPDX-License-Identifier: ISC
#include "cli/node/problem_words.h"

#include <string.h>

#include "cli/common/cli_print.h"
#include "lib/base/advice_json.h"

enum { PART_MAX = CLI_ADVISED_MAX * 2 / 5 }; /* the rest is for the descriptions of the steps */

void cli_problem_words(struct cli *cli, const json_t *problem, char text[static CLI_ADVISED_MAX],
                       char fix[static CLI_ADVISED_MAX])
{
    /* A step's command may be in either sentence, so both are processed as one text. */
    char both[CLI_ADVISED_MAX];
    struct ppn_advice advice = ppn_advice_read(problem);
    (void)ppn_text_copy(text, CLI_ADVISED_MAX, cli_text(problem, "text"));
    (void)ppn_text_copy(fix, CLI_ADVISED_MAX, cli_text(problem, "fix"));
    cli_clean(text);
    cli_clean(fix);
    (void)snprintf(both, sizeof(both), "%.*s%s%.*s", PART_MAX, text, fix[0] != '\0' ? "\n" : "",
                   PART_MAX, fix);
    char *end = strchr(cli_advised(cli, both, &advice, text), '\n');
    (void)ppn_text_copy(fix, CLI_ADVISED_MAX, end != NULL ? end + 1 : "");
    if (end != NULL)
        *end = '\0';
}
