// SPDX-License-Identifier: ISC
#include "cli/vm/run_request.h"

#include <stdlib.h>
#include <string.h>

#include "cli/image/disk_text.h"
#include "cli/image/http.h"
#include "cli/image/pull.h"
#include "cli/vm/cli_fields.h"
#include "cli/vm/cli_firewall.h"
#include "cli/vm/cli_guest_files.h"
#include "cli/vm/cli_login.h"
#include "cli/vm/cli_protect.h"
#include "cli/vm/cli_publish.h"
#include "cli/vm/cli_tags.h"
#include "cli/vm/cli_windows.h"
#include "lib/base/name.h"
#include "lib/input/name.h"

static struct run_request given;

void run_request_set(struct run_request *ask, const char *key, json_t *value)
{
    if (json_object_set_new(ask->body, key, value) != 0) {
        (void)fputs("ppn: out of memory, or an argument is not valid UTF-8\n", stderr);
        exit(CLI_FAILED);
    }
}

static json_t *created(json_t **array)
{
    if (*array == NULL)
        *array = json_array();
    return *array;
}

static int take_node(const struct cli_arg *arg)
{
    char name[PPN_NAME_MAX + 1];
    return cli_put(arg, json_string(input_known_name(arg->value, name) ? name : arg->value));
}

static int take_id(const struct cli_arg *arg)
{
    struct ppn_request_id id;
    if (ppn_request_id_parse(arg->value, &id) != PPN_OK)
        return cli_usage(arg->cli, "--request-id: \"%s\" is not a UUID", arg->value);
    ppn_request_id_text(&id, given.id);
    return CLI_OK;
}

static int take_port(const struct cli_arg *arg)
{
    json_t *port = json_object();
    if (json_array_append_new(created(&given.ports), port) != 0 ||
        !cli_publish_parse(arg->value, port))
        return cli_usage(arg->cli, "--publish: " CLI_PUBLISH_USAGE);
    return CLI_OK;
}

static int take_ssh_key(const struct cli_arg *arg)
{
    return cli_keys_of_file(arg->value, created(&given.keys));
}

static int take_user_data(const struct cli_arg *arg)
{
    return cli_user_data(arg->value, &given.user_data, arg->cli->body);
}

static int take_disk(const struct cli_arg *arg)
{
    if (json_object_get(arg->cli->body, arg->option->key) != NULL)
        (void)fputs("ppn: only the last --disk applies; use --data-disk for more disks\n", stderr);

    return cli_field_take(arg);
}

#define FIRMWARE  .key = "firmware", .error = "give --uefi or --bios, not both"
#define ENCRYPTED .key = "encrypted", .error = "give --encrypt or --no-encrypt, not both"

const struct cli_option run_request_options[] = {
    {"--name NAME", "name of the VM (default: based on the image name)", CLI_FIELD("name")},
    {"-m, --memory SIZE", "amount of memory (default: 1G)", CLI_FIELD("memory_bytes")},
    {"--cpus N", "number of virtual CPUs (default: 1)", CLI_FIELD("vcpus")},
    {"--disk SIZE", "disk size (default: 20G, or less if the machine is short of disk space)",
     .take = take_disk, .key = "disk_bytes"},
    {"--data-disk SIZE", "add an empty data disk (repeatable)", CLI_FIELD("data_disks")},
    {"--thin",
     "reserve disk space only for data that the VM has written; the VM pauses if its machine runs "
     "out of space",
     CLI_FIELD("thin")},
    {"--ssh-key FILE",
     "allow the public keys in FILE to log in (repeatable; default: your own keys)",
     .take = take_ssh_key},
    {"--user NAME", "user account to create (default: ppn)", CLI_FIELD("user")},
    {"--password", "prompt for a password for logging in on the console", .flag = &given.password},
    {"--user-data FILE", "read cloud-init user data from FILE (- for standard input)",
     .take = take_user_data},
    {"--node NODE", "run the VM only on NODE", .take = take_node, .key = "node"},
    {"--label K=V", "run the VM only on machines with this label (repeatable)",
     CLI_FIELD("labels")},
    {"--tag TAG", "add a tag, for selecting VMs in ppn ls and Ansible (repeatable)",
     CLI_TAGS("tags")},
    {"--allow-rented",
     "allow the VM and its replica on rented machines, where the provider can read them unless "
     "they are encrypted",
     .key = "allow_rented", .json = "true"},
    {"--private", "never allow the VM or its replica on a rented machine, even in a move",
     CLI_FIELD("private")},
    {"--encrypt", "encrypt the VM's disk (default: the pool's setting; see ppn encryption)",
     ENCRYPTED, .json = "true"},
    {"--no-encrypt", "do not encrypt the VM's disk", ENCRYPTED, .json = "false"},
    {"--allow-emulation",
     "allow the VM to run without KVM; emulation is slow and does not isolate the VM from its host",
     CLI_FIELD("allow_emulation")},
    {"--group NAME", "put the VM in this group; VMs can only reach other VMs in the same group",
     CLI_FIELD("group")},
    {"--alone", "block all traffic between this VM and other VMs", .flag = &given.alone},
    {.include = cli_lan_options},
    {.include = cli_firewall_options},
    {"--no-network",
     "create the VM without a network interface; add --password so that you can log in on the "
     "console",
     .key = "network", .json = "false"},
    {"--restart WHEN",
     "whether to restart the VM after a crash or power cut: always (default) or never",
     CLI_FIELD("restart"), .complete = "always never"},
    {.include = cli_tuning_options},
    {"--isolation MIN",
     "minimum isolation level: kvm (default), kvm+sandbox, or sealed to run only on sealed "
     "machines",
     CLI_FIELD("isolation_min"), .complete = "kvm kvm+sandbox sealed"},
    {"--uefi", "boot with UEFI, even if the image defaults to BIOS", FIRMWARE, .json = "\"uefi\""},
    {"--bios", "boot with BIOS, even if the image defaults to UEFI", FIRMWARE, .json = "\"bios\""},
    {"--cpu-type TYPE",
     "CPU model: Nehalem, Westmere, SandyBridge, IvyBridge, Haswell, Broadwell, or host for all of "
     "the machine's CPU features, including nested virtualisation (default: the newest model that "
     "all your Intel machines support)",
     CLI_FIELD("cpu_type"), .complete = CLI_CPU_TYPES},
    {"--cpu-profile PROFILE",
     "\"windows\" adapts the CPU model to Windows 11, and \"standard\" leaves it unchanged "
     "(default: windows for a Windows VM, unless you give a --cpu-type other than host)",
     CLI_FIELD("cpu_profile"), .complete = CLI_CPU_PROFILES},
    {"--tpm",
     "add a TPM 2.0; without --encrypt, anyone who steals the machine can read the TPM's contents",
     CLI_FIELD("tpm")},
    {"--iso ISO",
     "instead of using IMAGE, start with an empty disk and put this ISO file or added ISO image in "
     "the CD drive",
     CLI_FIELD("iso")},
    {"--iso2 ISO", "add a second CD, for example with drivers", CLI_FIELD("iso2")},
    {"--windows", "use virtual hardware and sizes suited to Windows, including a TPM",
     CLI_FIELD("windows")},
    {"--no-tpm", "with --windows: do not add a TPM", .key = "tpm", .json = "false"},
    {.include = cli_windows_run_options},
    {"--no-replica", "do not keep a replica on a second machine", CLI_COPY_FIELD("copy"),
     .json = "\"off\""},
    {"--replica-on NODE", "keep the replica on NODE", CLI_COPY_FIELD("copy_on")},
    {"--replica-every TIME", "time between replica updates; see ppn help protect",
     CLI_COPY_FIELD("copy_every_s")},
    {"--restart-elsewhere",
     "fail over automatically: start the VM from its replica if its machine fails",
     CLI_COPY_FIELD("restart_elsewhere"), .json = "true"},
    {"--sync", "replicate synchronously; see ppn help protect", CLI_COPY_FIELD("sync"),
     .json = "true"},
    {"--request-id ID", "retry an earlier request without creating a second VM", .take = take_id,
     .flag = &given.id_given},
    {"-p, --publish PORT[:VMPORT]", "publish a port of the VM (repeatable); see ppn help publish",
     .take = take_port},
    {"--wait-ready", "wait until the VM has finished its first boot", .flag = &given.wait_ready},
    {"--dry-run", "show where the VM would run without creating it", .flag = &given.dry_run},
    {0}};

void run_request_begin(struct cli *cli, struct run_request *ask)
{
    struct ppn_request_id id;
    cli_new_request_id(&id);
    if (!given.id_given)
        ppn_request_id_text(&id, given.id);
    given.dry_run |= ask->dry_run;
    *ask = given;
    ask->body = json_incref(cli->body);
    ask->keys = created(&given.keys);
    ask->ports = created(&given.ports);
    given = (struct run_request){0};
}

static bool take_image(struct cli *cli, struct run_request *ask, const char *typed)
{
    char full[PPN_NAME_MAX + 1];
    const char *image = cli_image_full_name(cli, typed, full);
    if (strchr(image, '/') == NULL) {
        run_request_set(ask, "image", json_string(image));
        return true;
    }
    if (disk_name_ends(typed, ".iso") && !cli_is_url(typed))
        (void)cli_usage(cli, "to install from an ISO: ppn run --iso %s", typed);
    else if (cli_is_url(typed)) /* a URL may hold a password */
        (void)cli_usage(
            cli, "that is a URL, not the name of an image. First: ppn image add URL --name NAME");
    else
        (void)cli_usage(
            cli,
            "%s is a file or URL, not the name of an image. First: ppn image add %s --name NAME",
            typed, typed);
    return false;
}

bool run_request_finish(struct cli *cli, struct run_request *ask, const char *image)
{
    bool by_hand =
        json_object_get(ask->body, "iso") != NULL || json_object_get(ask->body, "windows") != NULL;
    if (ask->alone && json_object_get(ask->body, "group") != NULL) {
        (void)cli_usage(cli, "give --group or --alone, not both");
        return false;
    }
    if (image != NULL && !take_image(cli, ask, image))
        return false;
    if (ask->alone) /* the VM gets a group of its own */
        run_request_set(ask, "group", json_string(ask->id));
    if (json_array_size(ask->keys) == 0 && !ask->dry_run && !by_hand &&
        json_object_get(ask->body, "network") == NULL)
        cli_keys_of_person(ask->keys);
    if (ask->password && !ask->dry_run) {
        char hash[PPN_PASSWORD_HASH_MAX + 1];
        if (!cli_login_password("run", hash)) {
            cli->exit = CLI_USAGE;
            return false;
        }
        run_request_set(ask, "password_hash", json_string(hash));
    }
    if (json_array_size(ask->keys) > 0)
        run_request_set(ask, "ssh_keys", json_incref(ask->keys));
    return true;
}

void run_request_free(struct run_request *ask)
{
    json_decref(ask->body);
    json_decref(ask->keys);
    json_decref(ask->ports);
}
