// SPDX-License-Identifier: ISC
#include "cli/vm/run_explain.h"

#include <stdlib.h>
#include <string.h>

#include "cli/common/cli_print.h"
#include "cli/image/pull.h"

enum { IMAGE_DIGITS_MIN = 8 };

const json_t *run_find_image(const json_t *images, const char *name)
{
    size_t size = strlen(name);
    for (size_t i = 0; i < json_array_size(images); i++) {
        const json_t *image = json_array_get(images, i);
        if (ppn_json_is(image, "name", name) ||
            (size >= IMAGE_DIGITS_MIN && cli_flag(image, "here") &&
             strncmp(cli_text(image, "sha256"), name, size) == 0))
            return image;
    }
    return NULL;
}

static void explain_image(struct cli *cli, const char *name)
{
    json_auto_t *images = cli_fetch_list(cli, "/v1/images");
    if (images != NULL && run_find_image(images, name) == NULL)
        (void)fprintf(stderr, "No member that answers has an image %s: \"ppn run\" would %s\n",
                      name, cli_image_can_pull(name) ? "pull it first" : "fail. See ppn image ls");
}

static void explain_details(struct cli *cli, const struct run_request *ask, unsigned fitting,
                            bool named)
{
    const char *image = cli_text(ask->body, "image");
    if (!named)
        (void)fprintf(stderr, "No machine is named %s. See ppn nodes\n",
                      cli_text(ask->body, "node"));
    else if (fitting == 0)
        (void)fprintf(stderr, "No machine can take it now.\n");
    if (image[0] != '\0') /* otherwise there is an ISO, which may still be a file */
        explain_image(cli, image);
}

int run_explain(struct cli *cli, struct run_request *ask)
{
    static const char *const heads[] = {">RANK", "NODE", "WHY"};
    struct cli_table table;
    json_t *answer;
    size_t index;
    json_t *row;
    unsigned fitting = 0;
    const char *name = cli_text(ask->body, "node");
    bool named = name[0] == '\0';
    int code = cli_simple(cli, API_POST, "/v1/placement", json_incref(ask->body), &answer);
    if (answer == NULL)
        return code;
    const json_t *rows = json_object_get(answer, "nodes");
    cli_table_init(&table, heads, 3);
    json_array_foreach(rows, index, row)
    {
        bool fits = cli_flag(row, "fits");
        fitting += fits;
        named = named || ppn_json_is(row, "node", name);
        if (fits) {
            cli_cell(&table, CLI_GREEN, "%lld", (long long)cli_number(row, "rank", 0));
            cli_cell(&table, CLI_BOLD, "%s", cli_text(row, "node"));
        } else {
            cli_cell(&table, CLI_DIM, "-");
            cli_cell(&table, CLI_PLAIN, "%s", cli_text(row, "node"));
        }
        cli_cell(&table, fits ? CLI_PLAIN : CLI_YELLOW, "%s", cli_text(row, "reason"));
    }
    if (!cli->json)
        cli_table_print(cli, &table, stdout);
    else
        free(table.cells);
    json_decref(answer);
    if (!cli->json)
        explain_details(cli, ask, fitting, named);
    return cli_finish(fitting > 0 ? CLI_OK : CLI_REFUSED);
}
