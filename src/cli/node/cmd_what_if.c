// SPDX-License-Identifier: ISC
#include "cli/node/cmd_what_if.h"

#include <stdlib.h>
#include <string.h>

#include "cli/common/cli_advice.h"
#include "cli/common/cli_only_copies.h"
#include "cli/common/cli_print.h"

static void print_line(const struct cli *cli, enum cli_colour colour, const char *before,
                       const char *text)
{
    char *clean = strdup(text);
    if (clean == NULL)
        return;
    cli_clean(clean);
    if (clean[0] != '\0')
        (void)printf("%s%s%s%s\n", before, cli_colour(cli, colour), clean,
                     cli_colour(cli, CLI_PLAIN));
    free(clean);
}

static void print_sentence(const struct cli *cli, const json_t *answer)
{
    print_line(cli, cli_flag(answer, "safe") ? CLI_GREEN : CLI_YELLOW, "",
               cli_text(answer, "sentence"));
    print_line(cli, CLI_PLAIN, "  Next: ", CLI_ADVISED(cli, answer, "fix"));
}

void cli_what_if_sentence(struct cli *cli)
{
    struct api_client_call call = {.method = API_GET, .target = "/v1/what-if"};
    struct api_client_failure failure;
    char *text = NULL;
    if (api_client_do(cli_api(cli), &call, &text, &failure) != PPN_OK)
        return;
    json_auto_t *answer = json_loads(text, 0, NULL);
    (void)putchar('\n');
    print_sentence(cli, answer);
    free(text);
}

static void print_power_cut(const struct cli *cli, const json_t *node)
{
    const json_t *cut = json_object_get(node, "power_cut");
    print_line(cli, CLI_PLAIN, "", cli_text(cut, "text"));
    print_line(cli, CLI_PLAIN, "  Next: ", CLI_ADVISED(cli, cut, "fix"));
}

static void print_pool(const struct cli *cli, const json_t *answer)
{
    const json_t *nodes = json_object_get(answer, "nodes");
    for (size_t i = 0; i < json_array_size(nodes); i++)
        if (!cli_flag(json_array_get(nodes, i), "safe"))
            print_sentence(cli, json_array_get(nodes, i));
    if (cli_text(answer, "node")[0] == '\0')
        print_sentence(cli, answer);
    else
        (void)puts("To see everything that depends on one machine: ppn what-if NODE");
    for (size_t i = 0; i < json_array_size(nodes); i++)
        print_power_cut(cli, json_array_get(nodes, i));
}

static void print_effects(const struct cli *cli, const json_t *effects)
{
    for (size_t i = 0; i < json_array_size(effects); i++) {
        const json_t *effect = json_array_get(effects, i);
        print_line(cli, cli_flag(effect, "blocks") ? CLI_RED : CLI_PLAIN, "- ",
                   cli_text(effect, "text"));
        print_line(cli, CLI_PLAIN, "  Next: ", CLI_ADVISED(cli, effect, "fix"));
    }
}

static void print_node(const struct cli *cli, const json_t *answer)
{
    const char *node = cli_text(answer, "node"), *unknown = cli_text(answer, "unknown");
    if (unknown[0] != '\0')
        print_line(cli, CLI_YELLOW, "This may be incomplete: ", unknown);
    else
        (void)printf(cli_flag(answer, "safe") ? "You can lose %s.\n" : "If %s fails:\n", node);
    if (json_array_size(json_object_get(answer, "vms")) == 0 && unknown[0] == '\0')
        (void)puts("- it has no VM");
    print_effects(cli, json_object_get(answer, "vms"));
    print_effects(cli, json_object_get(answer, "effects"));
    print_power_cut(cli, answer);
    (void)cli_only_copies_print(cli, stdout, answer, NULL);
}

static int run(struct cli *cli)
{
    char target[API_TARGET_MAX] = "/v1/what-if";
    json_auto_t *answer = NULL;
    bool of_node = cli->arg_count > 0;
    if (of_node && !cli_target(target, sizeof(target), "what-if", cli->args[0], ""))
        return cli_usage(cli, "give the name of a machine");
    int code = cli_simple(cli, API_GET, target, NULL, &answer);
    if (answer != NULL && !cli->json)
        (of_node ? print_node : print_pool)(cli, answer);
    return cli_finish(code);
}

CLI_COMMAND(cli_what_if, "what-if", "[NODE]",
            "Shows what would happen to your VMs and data if a machine failed", .run = run,
            .arguments = {0, 1, "/v1/nodes"}, .examples = "ppn what-if\nppn what-if attic\n");
