// SPDX-License-Identifier: ISC
#include <stdckdint.h>
#include <string.h>
#include <time.h>

#include "cli/common/cli.h"
#include "cli/common/cli_advice.h"
#include "cli/common/cli_print.h"
#include "cli/vm/cli_change.h"
#include "cli/vm/cli_data_disks.h"
#include "cli/vm/cli_fields.h"
#include "cli/vm/cli_firewall.h"
#include "cli/vm/cli_iso.h"
#include "cli/vm/cli_tags.h"
#include "cli/vm/cli_windows.h"
#include "lib/input/name.h"
#include "lib/model/vm_fields.h"
#include "pool/admission/member_name.h"

/* ppn change, and its short forms ppn resize, ppn rename and ppn eject. */

enum { TARGET_MAX = 512, VALUE_TEXT = 512, POLL_MS = 100, POLLS_MAX = 100 };

void cli_wait_until_listed(struct cli *cli, const json_t *vm)
{
    static const struct timespec pause = {0, POLL_MS * 1000000L};
    for (int polls = 0; polls < POLLS_MAX; polls++) {
        json_t *known = cli_vm_listed(cli, cli_text(vm, "id"));
        bool current = cli_number(known, "revision", 0) >= cli_number(vm, "revision", 0);
        json_decref(known);
        if (current)
            return;
        (void)nanosleep(&pause, NULL);
    }
}

static void print_field(const struct ppn_field *field, const json_t *vm)
{
    const json_t *pending = json_object_get(json_object_get(vm, "pending"), field->key);
    char value[VALUE_TEXT], now[VALUE_TEXT];
    cli_field_text(field, json_object_get(vm, field->key), value, sizeof(value));
    cli_clean(value);
    const char *empty = strcmp(field->key, "group") == 0 ? "default" : "none";
    if (strcmp(field->key, "mac") == 0)
        empty = "auto";
    (void)printf("%s: %s %s", cli_text(vm, "name"), field->option, value[0] ? value : empty);
    if (pending != NULL) {
        cli_field_text(field, json_object_get(pending, "now"), now, sizeof(now));
        (void)printf(" at its next start; it has %s now", now[0] != '\0' ? now : "none");
    }
    (void)putchar('\n');
}

static const char *growth_advice(const json_t *vm)
{
    if (cli_flag(json_object_get(vm, "disk_usage"), "grows_live") &&
        json_array_size(json_object_get(vm, "data_disks")) == 0)
        return "The app uses the new disk space automatically, without a restart.";
    if (cli_flag(vm, "windows"))
        return "In Windows, open Disk Management and choose Extend Volume. A recovery partition "
               "behind the volume must be moved first.";
    if (cli_flag(vm, "no_cloud_init") || cli_flag(vm, "from_iso"))
        return "The guest has no cloud-init: grow its partition and file system there.";
    if (cli_text(vm, "app")[0] != '\0')
        return "The app will have the new disk space after its next boot, at the latest.";
    if (json_array_size(json_object_get(vm, "data_disks")) > 0)
        return "cloud-init grows the guest's root file system when the VM next starts.";
    return "cloud-init grows the guest's root file system at its next boot. To do it now, run "
           "there: sudo cloud-init single -n growpart && sudo cloud-init single -n resizefs";
}

static void print_device_advice(const json_t *body, const json_t *vm)
{
    const json_t *pending = json_object_get(vm, "pending");
    const char *name = cli_text(vm, "name");
    bool sets_lan = json_object_get(body, "lan") != NULL || json_object_get(body, "mac") != NULL ||
                    json_object_get(body, "vlan") != NULL;

    if (json_object_get(pending, "lan") != NULL || json_object_get(pending, "mac") != NULL ||
        json_object_get(pending, "vlan") != NULL)
        (void)fprintf(stderr, "To apply the change to the LAN interface, run: ppn restart %s\n",
                      name);
    if (sets_lan && cli_flag(vm, "lan") && cli_flag(vm, "no_cloud_init") &&
        !cli_flag(vm, "windows"))
        (void)fputs("The guest has no cloud-init, so set up its second interface (usually enp0s6) "
                    "yourself. It reaches the internet through that interface.\n",
                    stderr);

    if (cli_flag(vm, "rescue") && (cli_iso_given(body) || cli_flag(body, "rescue")))
        (void)fprintf(
            stderr,
            "From its next start (ppn restart %s), the VM boots from this CD. When you have "
            "finished, run: ppn eject %s\n",
            name, name);
    else if (cli_flag(json_object_get(pending, "rescue"), "now"))
        (void)fprintf(stderr, "To boot from the disk again, run: ppn restart %s\n", name);
}

static void print_advice(const json_t *body, const json_t *vm)
{
    const json_t *pending = json_object_get(vm, "pending");
    const char *name = cli_text(vm, "name"), *required = cli_text(vm, "required_node");
    (void)fflush(stdout);
    if (json_object_get(pending, "memory_bytes") != NULL ||
        json_object_get(pending, "vcpus") != NULL)
        (void)fprintf(stderr,
                      "Memory and CPU changes take effect after \"ppn restart %s\"; a reboot "
                      "inside the guest is not enough.\n",
                      name);
    print_device_advice(body, vm);
    cli_firewall_advise(body, vm);
    cli_windows_advise(body, vm);
    if (json_array_size(json_object_get(vm, "data_disks")) > 0 &&
        (json_object_get(pending, "data_disks") != NULL ||
         json_object_get(pending, "disk_bytes") != NULL))
        (void)fprintf(stderr, "To give the guest its new disk space, run: ppn restart %s\n", name);
    if (json_object_get(body, "data_disks") != NULL)
        (void)fputs("In the guest, format a new data disk, or extend the file system of one that "
                    "has grown.\n",
                    stderr);
    if (json_object_get(body, "cpu_type") != NULL || json_object_get(body, "cpu_profile") != NULL)
        (void)fprintf(stderr, "It gets this CPU at its next start: ppn restart %s\n", name);
    if (json_object_get(body, "disk_bytes") != NULL)
        (void)fprintf(stderr, "%s\n", growth_advice(vm));
    if (json_object_get(body, "name") != NULL)
        (void)fprintf(stderr,
                      "The guest keeps its host name. To change that too, run there: sudo "
                      "hostnamectl set-hostname %s\n",
                      name);
    if (json_object_get(body, "required_node") != NULL && required[0] != '\0' &&
        !ppn_json_is(vm, "node", required))
        (void)fprintf(stderr, "It stays on %s until you run: ppn move %s %s\n",
                      cli_text(vm, "node"), name, required);
}

int cli_change_vm(struct cli *cli, const char *typed, json_t *body)
{
    char target[TARGET_MAX];
    json_auto_t *answer = NULL;
    if (cli_iso_given(body)) /* the VM's node may first have to fetch the ISO */
        api_client_timeout(cli_api(cli), 0);
    int code = cli_target(target, sizeof(target), "vms", typed, "/change")
                   ? cli_simple(cli, API_POST, target, json_incref(body), &answer)
                   : cli_usage(cli, "\"%.40s...\" is too long for a name", typed);
    const json_t *vm = json_object_get(answer, "vm");
    if (vm != NULL)
        cli_wait_until_listed(cli, vm);
    if (vm != NULL && !cli->json) {
        for (uint32_t i = 0; i < ppn_vm_config_fields.count; i++)
            if (json_object_get(body, ppn_vm_config_fields.rows[i].key) != NULL &&
                ppn_vm_config_fields.rows[i].option != NULL)
                print_field(&ppn_vm_config_fields.rows[i], vm);
        print_advice(body, vm);
    }
    if (vm != NULL)
        cli_warn_about_labels(cli, cli_text(vm, "name"), json_object_get(body, "labels"));
    json_decref(body);
    return cli_finish(code);
}

/* A VM with --alone uses its own ID as its group. */
static int make_alone(struct cli *cli, const char *typed, json_t *body)
{
    if (json_object_get(body, "group") != NULL)
        return cli_usage(cli, "give --group or --alone, not both");
    json_t *vm = cli_vm_listed(cli, typed);
    int code = vm != NULL && json_object_set(body, "group", json_object_get(vm, "id")) == 0
                   ? CLI_OK
                   : CLI_NOT_FOUND;
    json_decref(vm);
    if (code == CLI_OK)
        return CLI_OK;
    struct api_client_failure missing = {0};
    (void)ppn_fail(&missing.failure, PPN_ERROR_NOT_FOUND, "there is no VM %s; see ppn ps", typed);
    return cli_failed(cli, &missing);
}

static int resolve_disk_growth(struct cli *cli, const char *typed)
{
    int64_t growth = -json_integer_value(json_object_get(cli->body, "disk_bytes")), size;
    if (growth <= 0)
        return CLI_OK;

    json_auto_t *vm = cli_vm_listed(cli, typed);
    if (vm == NULL)
        return cli_fail(cli, PPN_ERROR_NOT_FOUND, PPN_NEXT(LIST_VMS),
                        "there is no VM %s; see {next}", typed);

    if (ckd_add(&size, cli_number(vm, "disk_bytes", 0), growth))
        size = INT64_MAX; /* the node's refusal names its limit */
    (void)json_object_set_new(cli->body, "disk_bytes", json_integer(size));
    return CLI_OK;
}

/* --no-lan also forgets a MAC address that the user chose. The command prints it, because the
 * router's lease depends on it and it may be recorded nowhere else. A sealed VM is the exception,
 * because --no-lan is also the remedy for an address that an attacker has set. */
static int change_and_report_mac(struct cli *cli, const char *typed)
{
    bool leaves_lan = json_is_false(json_object_get(cli->body, "lan"));
    json_auto_t *before = leaves_lan && !cli->json ? cli_vm_listed(cli, typed) : NULL;
    const char *mac = cli_text(before, "mac");

    int code = cli_change_vm(cli, typed, json_incref(cli->body));
    if (code == CLI_OK && mac[0] != '\0' && !cli_flag(before, "sealed"))
        (void)fprintf(stderr,
                      "The VM gives up its MAC address. To use it again, run: ppn change %s "
                      "--mac %s\n",
                      cli_text(before, "name"), mac);
    return code;
}

static bool alone;

static int cmd_change(struct cli *cli)
{
    int code = alone ? make_alone(cli, cli->args[0], cli->body) : CLI_OK;
    if (code == CLI_OK)
        code = cli_tags_edit(cli, cli->args[0]);
    if (code == CLI_OK && json_object_size(cli->body) == 0)
        code = cli_usage(cli, "specify what to change, such as --memory 4G");
    if (code == CLI_OK)
        code = resolve_disk_growth(cli, cli->args[0]);
    if (code == CLI_OK)
        code = cli_data_disks_resolve(cli, cli->args[0], cli->body);
    if (code == CLI_OK)
        cli_virtio_choose_stage(cli, cli->args[0], cli->body);
    if (code == CLI_OK)
        code = cli_iso_add_files(cli, cli->body, false);
    return code == CLI_OK ? change_and_report_mac(cli, cli->args[0]) : code;
}

static const struct cli_option resize_options[] = {
    {.include = cli_size_options},
    {"--min-memory SIZE", "the VM's minimum memory (see ppn help change), which cannot exceed -m",
     CLI_FIELD("min_memory_bytes")},
    {.include = cli_data_disk_options},
    {0}};

CLI_COMMAND(cli_resize, "resize", "VM [--memory SIZE] [--cpus N] [--disk SIZE]",
            "Changes a VM's memory, number of CPUs or disk size", .run = cmd_change,
            .options = resize_options, .arguments = {1, 1, "/v1/vms"},
            .examples = "ppn resize web --memory 4G --cpus 2 --disk 40G\n");

static const struct cli_option change_options[] = {
    {"--alone", "block all traffic between this VM and other VMs", .flag = &alone},
    {.include = cli_change_options},
    {.include = cli_data_disk_options},
    {.include = cli_tag_edit_options},
    {0}};

CLI_COMMAND(cli_change, "change", "VM OPTION...",
            "Changes a VM's settings, such as its group or where it can run", .run = cmd_change,
            .options = change_options, .arguments = {1, 1, "/v1/vms"},
            .examples = "ppn change web --group shop --restart never\n"
                        "ppn change web --no-node --no-label\n"
                        "ppn change web --mac 00:50:56:12:ab:cd\n"
                        "ppn change web --iso rescue.iso --rescue\n");

/* A VM can have the same name as a machine. The name then refers to the VM. */
static bool names_only_a_machine(struct cli *cli, const char *typed)
{
    json_auto_t *nodes = cli_fetch_list(cli, "/v1/nodes");
    bool is_machine = false;
    for (size_t i = 0; i < json_array_size(nodes); i++)
        is_machine |= ppn_json_is(json_array_get(nodes, i), "name", typed);

    json_auto_t *vm = is_machine ? cli_vm_listed(cli, typed) : NULL;
    return is_machine && vm == NULL;
}

static int cmd_rename(struct cli *cli)
{
    struct ppn_failure why;
    if (input_new_name(cli->args[1], &why) != PPN_OK)
        return cli_usage(cli, "%s", why.text);
    if (names_only_a_machine(cli, cli->args[0]))
        return cli_fail(cli, PPN_ERROR_NOT_FOUND, (struct ppn_advice){0},
                        "%s is a machine, whose name is part of its signed admission. %s",
                        cli->args[0], ADMISSION_RENAME_ADVICE);
    return cli_change_vm(cli, cli->args[0], json_pack("{s:s}", "name", cli->args[1]));
}

CLI_COMMAND(cli_rename, "rename", "VM NEW", "Renames a VM without stopping it", .run = cmd_rename,
            .arguments = {2, 2, "/v1/vms"}, .examples = "ppn rename web shop\n");

static int cmd_eject(struct cli *cli)
{
    return cli_change_vm(cli, cli->args[0], json_pack("{s:s, s:s}", "iso", "", "iso2", ""));
}

CLI_COMMAND(cli_eject, "eject", "VM", "Ejects a VM's CDs", .run = cmd_eject,
            .arguments = {1, 1, "/v1/vms"}, .examples = "ppn eject desktop\n");
