// SPDX-License-Identifier: ISC

#include "cli/common/cli_advice.h"
#include "cli/common/cli_print.h"
#include "cli/sign/cli_admin.h"
#include "lib/model/space.h"

static void add_size(struct cli_table *table, const json_t *object, const char *key)
{
    char text[CLI_TEXT_MAX] = "";
    int64_t bytes = cli_number(object, key, -1);

    if (bytes >= 0)
        cli_size_text((uint64_t)bytes, text);
    cli_cell(table, CLI_PLAIN, "%s", text);
}

static void print_table(const struct cli *cli, const json_t *nodes)
{
    static const char *const heads[] = {"NAME",       ">SIZE",     ">FREE",       ">VMS",
                                        ">SNAPSHOTS", ">REPLICAS", ">RESERVED",   ">IMAGES",
                                        ">UNUSED",    ">TRASH",    ">SUPERSEDED", ">THIN"};
    _Static_assert(sizeof(heads) / sizeof(heads[0]) == 3 + PPN_SPACE_USES, "a column for each use");
    struct cli_table table;
    cli_table_init(&table, heads, sizeof(heads) / sizeof(heads[0]));

    for (size_t i = 0; i < json_array_size(nodes); i++) {
        const json_t *node = json_array_get(nodes, i);
        cli_cell(&table, CLI_PLAIN, "%s", cli_text(node, "name"));
        add_size(&table, node, "disk_total_bytes");
        add_size(&table, node, "disk_free_bytes");
        for (enum ppn_space_use use = 0; use < PPN_SPACE_USES; use++)
            add_size(&table, json_object_get(node, "disk_space"), ppn_space_key(use));
    }
    cli_table_print(cli, &table, stdout);
}

static int run(struct cli *cli)
{
    json_auto_t *answer = NULL;
    bool json = cli->json;

    cli->json = false; /* the answer is printed only once it has been filtered */
    int code = cli_simple(cli, API_GET, "/v1/nodes", NULL, &answer);
    cli->json = json;
    if (answer == NULL)
        return code;

    if (cli->arg_count > 0) {
        const json_t *node = cli_node_find(json_object_get(answer, "nodes"), cli->args[0]);
        if (node == NULL)
            return cli_fail(cli, PPN_ERROR_NOT_FOUND, PPN_NEXT(LIST_NODES),
                            "no machine is named %s; see {next}", cli->args[0]);
        (void)json_object_set_new(answer, "nodes", json_pack("[O]", node));
    }

    if (json)
        cli_print_json(answer);
    else
        print_table(cli, json_object_get(answer, "nodes"));
    return cli_finish(CLI_OK);
}

CLI_COMMAND(cli_df, "df", "[NODE]", "Shows what uses the disk space of each machine", .run = run,
            .arguments = {0, 1, "/v1/nodes"}, .examples = "ppn df\n");
