// SPDX-License-Identifier: ISC
#include "cli/vm/cli_windows.h"

#include "cli/common/cli_print.h"

#define VIRTIO(stage)                                                                              \
    .key = "virtio", .json = "\"" stage "\"",                                                      \
    .error = "give only one of --virtio, --prepare-virtio and --no-virtio"

static const struct cli_option common_options[] = {
    {"--prepare-virtio", "Windows: add an empty virtio disk, so that you can install its driver",
     VIRTIO("prepare")},
    {"--vmgenid", "Windows: add a VM generation ID (default for new VMs)", .key = "vmgenid",
     .json = "true"},
    {"--no-vmgenid", "Windows: do not add a VM generation ID", .key = "vmgenid", .json = "false"},
    {"--ssd", "Windows: report SATA disks as solid state (default for new VMs)", .key = "ssd",
     .json = "true"},
    {"--no-ssd", "Windows: report SATA disks as hard disks", .key = "ssd", .json = "false"},
    {0}};

/* For "false", ppn apply uses the first other option that sets the same field. So --no-virtio must
 * come first. */
const struct cli_option cli_windows_run_options[] = {
    {"--no-virtio", "Windows: use SATA disks and e1000e network interfaces (default)",
     VIRTIO("off")},
    {"--virtio", "Windows: use virtio disks and network interfaces, which need drivers",
     VIRTIO("on")},
    {.include = common_options},
    {0}};

const struct cli_option cli_windows_change_options[] = {
    {"--virtio",
     "Windows: switch to the faster virtio disks and network; this takes two steps, so use the "
     "option twice",
     VIRTIO("on")},
    {"--no-virtio", "Windows: return to SATA disks and e1000e network interfaces", VIRTIO("off")},
    {.include = common_options},
    {0}};

static bool has_stage(const json_t *object, const char *stage)
{
    return ppn_json_is(object, "virtio", stage);
}

void cli_virtio_choose_stage(struct cli *cli, const char *typed, json_t *body)
{
    json_auto_t *vm = has_stage(body, "on") ? cli_vm_listed(cli, typed) : NULL;

    if (has_stage(vm, "off"))
        (void)json_object_set_new(body, "virtio", json_string("prepare"));
}

static bool is_pending(const json_t *vm, const char *key)
{
    return json_object_get(json_object_get(vm, "pending"), key) != NULL;
}

static void advise_first_stage(const json_t *vm)
{
    const char *name = cli_text(vm, "name");

    (void)fputs("Step 1 of 2: the VM keeps its devices, and gets an empty virtio disk.\n", stderr);
    if (ppn_json_is(vm, "state", "stopped") || is_pending(vm, "virtio"))
        (void)fprintf(stderr, "- Run: ppn %s %s\n",
                      ppn_json_is(vm, "state", "stopped") ? "start" : "restart", name);
    if (cli_text(vm, "iso2")[0] == '\0')
        (void)fprintf(stderr, "- Insert the drivers: ppn change %s --iso2 virtio-win.iso\n", name);
    (void)fprintf(stderr,
                  "- In Windows, install the drivers from the virtio-win CD.\n"
                  "- Check that Device Manager lists a VirtIO disk under Disk drives.\n"
                  "- Note any static IP addresses, and have the BitLocker recovery key ready.\n"
                  "- For step 2, run: ppn change %s --virtio\n",
                  name);
}

static void advise_second_stage(const json_t *vm)
{
    const char *name = cli_text(vm, "name");

    if (ppn_json_is(vm, "state", "stopped") || is_pending(vm, "virtio"))
        (void)fprintf(stderr,
                      "Step 2 of 2: to boot with virtio disks and network, run: ppn %s %s\n"
                      "Windows will see new network adapters, so enter any static IP addresses "
                      "again.\n",
                      ppn_json_is(vm, "state", "stopped") ? "start" : "restart", name);
    (void)fprintf(stderr, "If Windows does not boot, run: ppn change %s --no-virtio\n", name);
}

void cli_windows_advise(const json_t *body, const json_t *vm)
{
    const char *name = cli_text(vm, "name");
    bool sets_other = json_object_get(body, "vmgenid") || json_object_get(body, "ssd");

    if (has_stage(body, "prepare"))
        advise_first_stage(vm);
    else if (has_stage(body, "on"))
        advise_second_stage(vm);
    else if (has_stage(body, "off") && is_pending(vm, "virtio"))
        (void)fprintf(stderr,
                      "To apply the change, run: ppn restart %s\n"
                      "If Windows has not booted, it cannot shut down, so run: ppn kill %s && ppn "
                      "start %s\n",
                      name, name, name);
    else if (sets_other && (is_pending(vm, "vmgenid") || is_pending(vm, "ssd")))
        (void)fprintf(stderr, "To apply the change, run: ppn restart %s\n", name);
}

void cli_virtio_show(const struct cli *cli, const json_t *vm)
{
    if (has_stage(vm, "prepare"))
        cli_fact(cli, "next step", CLI_YELLOW,
                 "%sinstall the virtio drivers in Windows, and then run: ppn change %s --virtio",
                 cli_flag(vm, "saw_virtio") ? "" : "start or restart the VM, ",
                 cli_text(vm, "name"));
}
