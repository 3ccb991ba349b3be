// SPDX-License-Identifier: ISC
#include <stdlib.h>

#include "admission/explain.h"
#include "base/endpoint.h"
#include "cli/admin/cli_device.h"
#include "cli/common/cli_print.h"
#include "cli/sign/cli_admin.h"

struct shown {
    struct admission_device_state state;
    char id[PPN_HEX_MAX], node[PPN_NAME_MAX + 1];
    char ipv4[INET6_ADDRSTRLEN], ipv6[INET6_ADDRSTRLEN], text[ADMISSION_TEXT_MAX];
};

static void show(const struct admission *log, struct shown *shown)
{
    const struct admission_device *device = &shown->state.device;
    const struct admission_member *member = admission_member_by_id(log, &device->node);
    uint8_t ipv4[16], ipv6[16];
    uint32_t index;
    ppn_hex(shown->state.id.bytes, PPN_HASH_SIZE, shown->id);
    admission_device_addresses(log, device, ipv4, ipv6);
    shown->ipv4[0] = shown->ipv6[0] = '\0';
    if (ppn_address_is_ipv4(ipv4))
        cli_device_address(ipv4, shown->ipv4);
    if (member != NULL)
        cli_device_address(ipv6, shown->ipv6);
    (void)snprintf(shown->node, sizeof(shown->node), "%s", member != NULL ? member->name : "");
    if (!shown->state.live && admission_record_find(log, &shown->state.id, &index))
        admission_explain(log, index, shown->text);
    else
        (void)snprintf(
            shown->text, sizeof(shown->text), "%s",
            member != NULL
                ? "in force"
                : "its machine is no longer a member: remove the device, and add it again");
}

static void print_devices(struct cli *cli, const struct admission *log)
{
    static const char *const heads[] = {"NAME", "VIA", "IPV4", "IPV6", "ID", "MAY", "STATE"};
    struct shown shown;
    struct cli_table table;
    json_t *list = json_array();
    cli_table_init(&table, heads, sizeof(heads) / sizeof(heads[0]));
    for (uint32_t i = 0; admission_device_at(log, i, &shown.state); i++) {
        if (shown.state.revoked)
            continue;
        show(log, &shown);
        (void)json_array_append_new(
            list, json_pack("{s:s, s:s, s:s, s:s, s:s, s:b, s:s, s:s}", "name",
                            shown.state.device.name, "id", shown.id, "node", shown.node, "ipv4",
                            shown.ipv4, "ipv6", shown.ipv6, "live", shown.state.live, "state",
                            shown.text, "may", admission_may_name(shown.state.may)));
        cli_cell(&table, CLI_BOLD, "%s", shown.state.device.name);
        cli_cell(&table, CLI_PLAIN, "%s", shown.node);
        cli_cell(&table, CLI_PLAIN, "%s", shown.ipv4);
        cli_cell(&table, CLI_PLAIN, "%s", shown.ipv6);
        cli_cell(&table, CLI_CYAN, "%.*s", CLI_DEVICE_ID_DIGITS, shown.id);
        cli_cell(&table, CLI_PLAIN, "%s", admission_may_name(shown.state.may));
        cli_cell(&table, shown.state.live ? CLI_GREEN : CLI_YELLOW, "%s", shown.text);
    }
    if (cli->json) {
        free(table.cells);
        cli_print_json(json_pack("{s:i, s:o}", "schema", 1, "devices", list));
        return;
    }
    if (json_array_size(list) == 0)
        (void)fprintf(stderr, "No phone or laptop yet. To add one: ppn device add phone\n");
    json_decref(list);
    cli_table_print(cli, &table, stdout);
}

int cmd_devices(struct cli *cli, int argc, char **argv)
{
    static const struct option options[] = {CLI_COMMON_OPTIONS};
    struct cli_admin admin;
    while (cli_getopt(cli, argc, argv, "h", options) != -1)
        ;
    if (!cli_arguments(cli, argc, 0, 0))
        return cli->exit;
    int code = cli_admin_open_log(cli, &admin);
    if (code == CLI_OK)
        print_devices(cli, admin.log);
    cli_admin_close(&admin);
    return cli_finish(code);
}
