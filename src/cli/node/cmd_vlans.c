// SPDX-License-Identifier: ISC
/* ppn vlans: shows and changes the VLANs that a machine's cable carries. */

#include <inttypes.h>
#include <string.h>

#include "cli/common/cli_advice.h"
#include "cli/common/cli_print.h"
#include "lib/base/json.h"
#include "lib/model/vlan.h"

enum { TARGET_MAX = 512 };

static struct ppn_vlans added, removed;

static int take_id(const struct cli_arg *arg)
{
    uint32_t id = 0;
    if (!cli_parse_count(arg->value, 1, PPN_VLAN_ID_MAX, &id))
        return cli_usage(arg->cli, "--%s: expected a VLAN ID from 1 to %d", arg->name,
                         PPN_VLAN_ID_MAX);
    if (!ppn_vlans_add(strcmp(arg->name, "add") == 0 ? &added : &removed, id))
        return cli_usage(arg->cli, "a machine can have at most %d VLANs", PPN_VLANS_MAX);
    return CLI_OK;
}

/* Applies the options to the machine's present list. Returns false if the result is too long. */
static bool edit(const json_t *node, struct ppn_vlans *vlans)
{
    const json_t *present = json_object_get(node, "vlans");
    bool fits = true;

    *vlans = added;
    for (size_t i = 0; fits && i < json_array_size(present); i++) {
        uint64_t id = (uint64_t)json_integer_value(json_array_get(present, i));
        fits = ppn_vlans_has(&removed, id) || ppn_vlans_add(vlans, id);
    }
    return fits;
}

static json_t *to_json(const struct ppn_vlans *vlans)
{
    json_t *list = json_array();

    for (uint32_t i = 0; i < vlans->count; i++)
        (void)json_array_append_new(list, json_integer(vlans->ids[i]));
    return list;
}

static int store(struct cli *cli, const struct ppn_vlans *vlans)
{
    char target[TARGET_MAX];
    int code = CLI_OK;
    if (!cli_target(target, sizeof(target), "nodes", cli->args[0], "/vlans"))
        return cli_usage(cli, "the name is too long");

    json_decref(
        cli_call(cli, API_PUT, target, json_pack("{s:o}", "vlans", to_json(vlans)), NULL, &code));
    return code;
}

static void print(const struct cli *cli, const json_t *node, const struct ppn_vlans *vlans)
{
    const char *name = cli->args[0];
    if (cli->json) {
        cli_print_json(
            json_pack("{s:i, s:s, s:o}", "schema", 1, "node", name, "vlans", to_json(vlans)));
        return;
    }

    (void)printf("%s carries %sVLAN%s", name, vlans->count == 0 ? "no " : "",
                 vlans->count == 1 ? "" : "s");
    for (uint32_t i = 0; i < vlans->count; i++)
        (void)printf("%s %u", i > 0 ? "," : "", vlans->ids[i]);
    (void)putchar('\n');

    if (vlans->count > 0 && !ppn_json_is(node, "link", "cable"))
        (void)fprintf(stderr, "Warning: VMs cannot use them until %s is connected by cable.\n",
                      name);
}

static void warn_of_disconnected(struct cli *cli)
{
    int ignored = CLI_OK; /* the change is stored, whether or not the VMs can be listed */
    json_auto_t *answer = cli_call(cli, API_GET, "/v1/vms", NULL, NULL, &ignored);
    const json_t *vms = json_object_get(answer, "vms");

    for (size_t i = 0; i < json_array_size(vms); i++) {
        const json_t *vm = json_array_get(vms, i);
        int64_t id = cli_number(vm, "lan_vlan", 0);
        if (ppn_vlans_has(&removed, (uint64_t)id) && ppn_json_is(vm, "node", cli->args[0]))
            (void)fprintf(stderr, "Warning: %s is now disconnected from VLAN %" PRId64 ".\n",
                          cli_text(vm, "name"), id);
    }
}

static int run(struct cli *cli)
{
    struct ppn_vlans vlans;
    int code = CLI_OK;
    for (uint32_t i = 0; i < added.count; i++)
        if (ppn_vlans_has(&removed, added.ids[i]))
            return cli_usage(cli, "give --add or --remove for VLAN %u, not both", added.ids[i]);

    json_auto_t *answer = cli_call(cli, API_GET, "/v1/nodes", NULL, NULL, &code);
    if (answer == NULL)
        return cli_finish(code);

    const json_t *node = ppn_json_item(json_object_get(answer, "nodes"), "name", cli->args[0]);
    if (node == NULL)
        return cli_fail(cli, PPN_ERROR_NOT_FOUND, CLI_NO_ADVICE,
                        "there is no machine %s; see ppn nodes", cli->args[0]);
    if (!edit(node, &vlans))
        return cli_usage(cli, "a machine can have at most %d VLANs", PPN_VLANS_MAX);

    if (added.count + removed.count > 0)
        code = store(cli, &vlans);
    if (code == CLI_OK)
        print(cli, node, &vlans);
    if (code == CLI_OK && removed.count > 0 && !cli->json)
        warn_of_disconnected(cli);
    return cli_finish(code);
}

static const struct cli_option options[] = {
    {"--add ID", "declare that the machine's cable carries this VLAN (repeatable)",
     .take = take_id},
    {"--remove ID", "remove this VLAN, which disconnects the machine's VMs from it (repeatable)",
     .take = take_id},
    {0}};

CLI_COMMAND(cli_vlans, "vlans", "NODE [--add ID] [--remove ID]",
            "Shows or changes the VLANs that a machine's cable carries", .run = run,
            .options = options, .arguments = {1, 1, "/v1/nodes"},
            .examples = "ppn vlans attic --add 20 --add 30\n");
