// SPDX-License-Identifier: ISC
#include "cli/admin/cli_pcs.h"

#include <string.h>

#include "cli/common/cli_print.h"
#include "lib/input/port.h"

int cli_pcs_take_ports(const struct cli_arg *arg)
{
    json_t *body = arg->cli->body;
    if (json_object_get(body, "ports") == nullptr)
        (void)ppn_json_put(body, "ports", json_array());

    for (const char *text = arg->value;; text++) {
        size_t size = strcspn(text, ",");
        uint16_t port = input_number(ppn_slice(text, size), UINT16_MAX);
        if (port == 0)
            return cli_usage(arg->cli, "--ports takes numbers from 1 to 65535, such as 22,3389");

        (void)json_array_append_new(json_object_get(body, "ports"), json_integer(port));
        text += size;
        if (*text == '\0')
            return CLI_OK;
    }
}

/* ---- printing ---- */

/* Joins a list of texts or numbers with commas, and returns `text`. */
static const char *joined(const json_t *list, char text[static CLI_CELL_MAX])
{
    text[0] = '\0';
    for (size_t i = 0, size = 0; i < json_array_size(list) && size < CLI_CELL_MAX; i++) {
        const json_t *item = json_array_get(list, i);
        const char *comma = i > 0 ? "," : "";
        size += (size_t)(json_is_string(item) ? snprintf(text + size, CLI_CELL_MAX - size, "%s%s",
                                                         comma, json_string_value(item))
                                              : snprintf(text + size, CLI_CELL_MAX - size, "%s%lld",
                                                         comma, json_integer_value(item)));
    }
    return text;
}

static void print_pcs(const struct cli *cli, const json_t *pcs)
{
    static const char *const heads[] = {"OFFICE PC", "ADDRESS", "PORTS", "STATE", "MACHINES"};
    char text[CLI_CELL_MAX];
    struct cli_table table;
    const json_t *pc;
    cli_table_init(&table, heads, sizeof(heads) / sizeof(heads[0]));
    for (size_t i = 0; (pc = json_array_get(pcs, i)) != nullptr; i++) {
        cli_cell(&table, CLI_BOLD, "%s", cli_text(pc, "name"));
        cli_cell(&table, CLI_PLAIN, "%s", cli_text(pc, "address"));
        cli_cell(&table, CLI_PLAIN, "%s", joined(json_object_get(pc, "ports"), text));
        if (cli_flag(pc, "online"))
            cli_cell(&table, CLI_GREEN, "online");
        else if (cli_text(pc, "problem")[0] != '\0')
            cli_cell(&table, CLI_YELLOW, "unreachable");
        else
            cli_cell(&table, CLI_PLAIN, "not answering");
        cli_cell(&table, CLI_PLAIN, "%s", joined(json_object_get(pc, "machines"), text));
    }
    cli_table_print(cli, &table, stdout);

    (void)fflush(stdout);
    for (size_t i = 0; (pc = json_array_get(pcs, i)) != nullptr; i++) {
        if (cli_text(pc, "problem")[0] != '\0')
            (void)fprintf(stderr,
                          "Nobody can reach %s, because %s. To enter its address again: "
                          "ppn vpn change-pc %s --address ADDRESS\n",
                          cli_text(pc, "name"), cli_text(pc, "problem"), cli_text(pc, "name"));
    }
}

void cli_pcs_append(struct cli *cli)
{
    json_auto_t *answer = cli_fetch(cli, "/v1/pcs");
    if (json_array_size(json_object_get(answer, "pcs")) == 0)
        return;

    (void)putchar('\n');
    print_pcs(cli, json_object_get(answer, "pcs"));
}

/* ---- the subcommands ---- */

static int list(struct cli *cli)
{
    json_auto_t *answer = nullptr;
    int code = cli_simple(cli, API_GET, "/v1/pcs", nullptr, &answer);
    const json_t *pcs = json_object_get(answer, "pcs");
    if (code != CLI_OK || cli->json)
        return code;

    if (json_array_size(pcs) == 0)
        (void)fprintf(stderr, "There are no office PCs yet. To add one: "
                              "ppn vpn add-pc anna-pc 192.168.1.50\n");
    print_pcs(cli, pcs);
    return code;
}

/* Sends cli->body to the PC `name`, or to the list of PCs if `name` is NULL. */
static int send_change(struct cli *cli, enum api_method method, const char *name)
{
    char target[API_TARGET_MAX] = "/v1/pcs", ports[CLI_CELL_MAX];
    json_auto_t *answer = nullptr;
    if (name != nullptr && !cli_target(target, sizeof(target), "pcs", name, ""))
        return cli_usage(cli, "that is not the name of an office PC");

    int code = cli_simple(cli, method, target,
                          method == API_POST ? json_incref(cli->body) : nullptr, &answer);
    const json_t *pc = json_object_get(answer, "pc");
    if (code != CLI_OK || cli->json)
        return code;

    if (method == API_DELETE) {
        (void)printf("%s is removed, and its connections are closed\n", cli_text(pc, "name"));
        return code;
    }
    (void)printf("%s.ppn leads to %s (MAC address %s), ports %s\n", cli_text(pc, "name"),
                 cli_text(pc, "address"), cli_text(pc, "mac"),
                 joined(json_object_get(pc, "ports"), ports));
    (void)fflush(stdout);
    if (name == nullptr)
        (void)fprintf(stderr,
                      "Reserve this address for the PC in your router. To give someone access: "
                      "ppn person change PERSON --pc %s\n",
                      cli_text(pc, "name"));
    return code;
}

static bool put_text(struct cli *cli, const char *key, const char *text)
{
    return text == nullptr || ppn_json_put(cli->body, key, json_string(text));
}

int cli_pcs_run(struct cli *cli, const char *address)
{
    const char *verb = cli->args[0];
    if (!put_text(cli, "address", address))
        return cli_usage(cli, "the address must be UTF-8");

    const bool has_options = json_object_size(cli->body) > 0;
    if (strcmp(verb, "pcs") == 0 && cli->arg_count == 1 && !has_options)
        return list(cli);
    if (strcmp(verb, "rm-pc") == 0 && cli->arg_count == 2 && !has_options)
        return send_change(cli, API_DELETE, cli->args[1]);
    if (strcmp(verb, "change-pc") == 0 && cli->arg_count == 2 && has_options)
        return send_change(cli, API_POST, cli->args[1]);
    if (strcmp(verb, "add-pc") == 0 && cli->arg_count == 3 && address == nullptr &&
        json_object_get(cli->body, "name") == nullptr && put_text(cli, "name", cli->args[1]) &&
        put_text(cli, "address", cli->args[2]))
        return send_change(cli, API_POST, nullptr);
    return cli_usage(cli, "expected pcs, add-pc NAME ADDRESS [--ports PORT,...], rm-pc NAME, or "
                          "change-pc NAME with --address, --ports or --name");
}
