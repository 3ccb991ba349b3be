// SPDX-License-Identifier: ISC
/* ppn attach, ppn detach and ppn usb-devices. */

#include <string.h>

#include "cli/common/cli_print.h"
#include "cli/vm/cli_change.h"
#include "cli/vm/cli_usb_devices.h"
#include "lib/base/json.h"

static const char *state_text(const json_t *vm, const json_t *device)
{
    static const char *const texts[][2] = {
        {"waiting", "attached whenever the VM runs"},
        {"attached", "attached"},
        {"unplugged", "not plugged in"},
        {"elsewhere", "attached again when the VM is back there"},
        {"needs-restart", "waits for ppn restart; a reboot inside the guest is not enough"}};
    for (size_t i = 0; i < sizeof(texts) / sizeof(texts[0]); i++)
        if (ppn_json_is(device, "state", texts[i][0]))
            return texts[i][1];
    return cli_text(vm, "usb_note");
}

void cli_usb_devices_show(const struct cli *cli, const json_t *vm)
{
    const json_t *devices = json_object_get(vm, "usb_devices");
    for (size_t i = 0; i < json_array_size(devices); i++) {
        const json_t *device = json_array_get(devices, i);
        const char *state = cli_text(device, "state"), *port = cli_text(device, "port");
        bool fine = strcmp(state, "attached") == 0 || strcmp(state, "waiting") == 0;
        cli_fact(cli, "USB", fine ? CLI_PLAIN : CLI_YELLOW, "%s (%s%s%s) on %s: %s",
                 cli_text(device, "name"), cli_text(device, "id"), port[0] ? ", port " : "", port,
                 cli_text(device, "node"), state_text(vm, device));
    }
}

static int change(struct cli *cli)
{
    bool attaches = strcmp(cli->command->name, "attach") == 0;
    char target[API_TARGET_MAX];
    json_auto_t *answer = NULL;
    json_t *body = json_pack("{s:s*}", "device", cli->args[1]);
    /* A request without the field detaches every device, so a device name that JSON cannot
     * represent must be an error. */
    if (json_object_size(body) != (size_t)cli->arg_count - 1 ||
        !cli_target(target, sizeof(target), "vms", cli->args[0],
                    attaches ? "/attach" : "/detach")) {
        json_decref(body);
        return cli_usage(cli, "give the name of a VM, and a device as ppn usb-devices lists it");
    }
    int code = cli_simple(cli, API_POST, target, body, &answer);
    const json_t *vm = json_object_get(answer, "vm"), *devices = json_object_get(vm, "usb_devices");
    if (vm != NULL)
        cli_wait_until_listed(cli, vm);
    if (vm == NULL || cli->json)
        return cli_finish(code);
    cli_usb_devices_show(cli, vm);
    if (json_array_size(devices) == 0)
        (void)printf("%s has no USB device.\n", cli_text(vm, "name"));
    (void)fflush(stdout);
    if (attaches && ppn_json_item(devices, "state", "needs-restart") != NULL)
        (void)fprintf(stderr, "It was started without a USB controller. Next: ppn restart %s\n",
                      cli_text(vm, "name"));
    return cli_finish(code);
}

CLI_COMMAND(cli_attach, "attach", "VM DEVICE",
            "Attaches a USB device, such as a licence dongle, to a VM", .run = change,
            .arguments = {2, 2, "/v1/vms"},
            .examples = "ppn attach books 0529:0001\nppn attach shop labelwriter\n");

CLI_COMMAND(cli_detach, "detach", "VM [DEVICE]", "Detaches one or all USB devices from a VM",
            .run = change, .arguments = {1, 2, "/v1/vms"},
            .examples = "ppn detach books\nppn detach shop labelwriter\n");

static void print_devices(const struct cli *cli, const json_t *devices)
{
    static const char *const heads[] = {"ID", "PORT", "NAME", "SERIAL", "VM", "NOTE"};
    static const char *const keys[] = {"id", "port", "name", "serial", "vm", "refusal"};
    enum { COLUMNS = sizeof(heads) / sizeof(heads[0]) };
    struct cli_table table;
    cli_table_init(&table, heads, COLUMNS);
    for (size_t i = 0; i < json_array_size(devices); i++)
        for (size_t column = 0; column < COLUMNS; column++)
            cli_cell(&table, CLI_PLAIN, "%s", cli_text(json_array_get(devices, i), keys[column]));
    cli_table_print(cli, &table, stdout);
}

static int list(struct cli *cli)
{
    const char *node = cli->args[0];
    char target[API_TARGET_MAX];
    int code = CLI_OK;
    if (node != NULL && !ppn_name_valid(node))
        return cli_usage(cli, "give the name of a machine, as in ppn nodes");
    (void)snprintf(target, sizeof(target), "/v1/usb-devices%s%s", node != NULL ? "?node=" : "",
                   node != NULL ? node : "");
    json_auto_t *answer = cli_call(cli, API_GET, target, NULL, NULL, &code);
    const json_t *devices = json_object_get(answer, "devices");
    if (answer != NULL && cli->json)
        cli_print_json(json_incref(answer));
    else if (json_array_size(devices) > 0)
        print_devices(cli, devices);
    else if (answer != NULL)
        (void)fputs("No USB device is plugged in.\n", stderr);
    return cli_finish(code);
}

CLI_COMMAND(cli_usb_devices, "usb-devices", "[NODE]",
            "Lists a machine's USB devices and the VMs they are attached to", .run = list,
            .arguments = {0, 1, "/v1/nodes"}, .examples = "ppn usb-devices attic\n");
