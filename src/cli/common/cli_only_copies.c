// SPDX-License-Identifier: ISC
#include "cli/common/cli_only_copies.h"

#include "cli/common/cli_advice.h"
#include "cli/common/cli_print.h"
#include "lib/base/json.h"

json_t *cli_only_copies_fetch(struct cli *cli, const char *who)
{
    char target[API_TARGET_MAX];
    return cli_target(target, sizeof(target), "what-if", who, "") ? cli_fetch(cli, target) : NULL;
}

size_t cli_only_copies_print(const struct cli *cli, FILE *out, const json_t *answer,
                             const json_t *moving)
{
    const json_t *items = json_object_get(answer, "only_there");
    size_t printed = 0;
    for (size_t i = 0; i < json_array_size(items); i++) {
        const json_t *item = json_array_get(items, i);
        if (ppn_json_has(moving, cli_text(item, "vm_id")))
            continue;

        if (printed++ == 0)
            (void)fprintf(out, "Only on %s%s:\n", CLI_ADVISED(cli, answer, "node"),
                          moving != NULL ? ", and not moved" : "");
        (void)fprintf(out, "- %s\n", CLI_ADVISED(cli, item, "text"));
        if (cli_text(item, "fix")[0] != '\0')
            (void)fprintf(out, "  To keep it: %s\n", CLI_ADVISED(cli, item, "fix"));
    }

    if (cli_text(answer, "only_there_note")[0] != '\0')
        (void)fprintf(out, "%s\n", CLI_ADVISED(cli, answer, "only_there_note"));
    return printed;
}

bool cli_warn_of_only_copies(struct cli *cli, const char *who)
{
    json_auto_t *answer = cli_only_copies_fetch(cli, who);
    if (json_object_get(answer, "only_there") == NULL)
        (void)fprintf(stderr, "This machine cannot list what exists only on %s.\n", who);
    return cli_only_copies_print(cli, stderr, answer, NULL) > 0;
}
