// SPDX-License-Identifier: ISC
#include "cli/vm/run_request.h"

#include <stdlib.h>
#include <string.h>

#include "base/limits.h"
#include "base/name.h"
#include "cli/image/disk_text.h"
#include "cli/image/http.h"
#include "cli/image/pull.h"
#include "cli/vm/cli_fields.h"
#include "cli/vm/cli_guest_files.h"
#include "cli/vm/cli_login.h"
#include "cli/vm/cli_protect.h"
#include "cli/vm/cli_publish.h"
#include "input/name.h"

static struct run_request given;

void run_request_set(struct run_request *ask, const char *key, json_t *value)
{
    if (json_object_set_new(ask->body, key, value) != 0) {
        (void)fputs("ppn: out of memory, or an argument that is not valid UTF-8\n", stderr);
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

#define FIRMWARE  .key = "firmware", .error = "give --uefi or --bios, not both"
#define ENCRYPTED .key = "encrypted", .error = "give --encrypt or --no-encrypt, not both"

const struct cli_option run_request_options[] = {
    {"--name NAME", "name of the VM (default: based on the image name)", CLI_FIELD("name")},
    {"-m, --memory SIZE", "default 1G", CLI_FIELD("memory_bytes")},
    {"--cpus N", "default 1", CLI_CPUS},
    {"--disk SIZE", "default: 20G, or less where a machine has little room",
     CLI_FIELD("disk_bytes")},
    {"--ssh-key FILE", "public key that may also log in (default: your own keys); repeatable",
     .take = take_ssh_key},
    {"--user NAME", "default \"ppn\"", CLI_FIELD("user")},
    {"--password", "asks for a password, for the console", .flag = &given.password},
    {"--user-data FILE", "cloud-init user data; - is standard input", .take = take_user_data},
    {"--node NODE", "only on this node", .take = take_node, .key = "node"},
    {"--label K=V", "only on nodes with this label; repeatable", CLI_FIELD("labels")},
    {"--private", "never on a rented machine: its provider could read the VM",
     CLI_FIELD("private")},
    {"--encrypt", "a thief cannot read its disk; default: see ppn encryption", ENCRYPTED,
     .json = "true"},
    {"--no-encrypt", "do not encrypt its disk", ENCRYPTED, .json = "false"},
    {"--allow-emulation", "also without KVM: slow, and not isolated from its host",
     CLI_FIELD("allow_emulation")},
    {"--group NAME", "the VM can talk to the VMs of this group, and to no other VM",
     CLI_FIELD("group")},
    {"--alone", "reaches no other VM, and none reaches it", .flag = &given.alone},
    {"--lan", "also give it an address in your LAN; everybody there can reach it",
     CLI_FIELD("lan")},
    {"--no-network", "no network card: log in on the console, with --password", .key = "network",
     .json = "false"},
    {"--restart WHEN", "always (default) or never: after a crash or a power cut",
     CLI_FIELD("restart"), .complete = "always never"},
    {"--isolation MIN", "kvm (default) or kvm+sandbox; sealed: only on sealed machines",
     CLI_FIELD("isolation_min"), .complete = "kvm kvm+sandbox sealed"},
    {"--uefi", "boot with UEFI firmware, also if the image does not ask for it", FIRMWARE,
     .json = "\"uefi\""},
    {"--bios", "boot with a BIOS, also if the image asks for UEFI", FIRMWARE, .json = "\"bios\""},
    {"--cpu-type TYPE",
     "host: all of its machine's CPU, also nesting. Or Nehalem, Westmere, SandyBridge, IvyBridge, "
     "Haswell, Broadwell. Default: what all can give",
     CLI_FIELD("cpu_type"), .complete = CLI_CPU_TYPES},
    {"--tpm", "give it a TPM 2.0; without --encrypt a thief reads what the TPM holds",
     CLI_FIELD("tpm")},
    {"--iso ISO", "instead of IMAGE: an empty disk, and this file or added ISO as its CD",
     CLI_FIELD("iso")},
    {"--iso2 ISO", "a second CD, for example with drivers", CLI_FIELD("iso2")},
    {"--windows", "devices and sizes for Windows, and a TPM", CLI_FIELD("windows")},
    {"--no-tpm", "with --windows: no TPM", .key = "tpm", .json = "false"},
    {"--no-copy", "keep no copy of it on a second machine", CLI_COPY_FIELD("copy"),
     .json = "\"off\""},
    {"--copy-on NODE", "as ppn protect --on", CLI_COPY_FIELD("copy_on")},
    {"--copy-every TIME", "as ppn protect --every", CLI_COPY_FIELD("copy_every_s")},
    {"--allow-rented", "as for ppn protect", CLI_COPY_FIELD("copy"), .json = "\"any\""},
    {"--restart-elsewhere", "as for ppn protect", CLI_COPY_FIELD("restart_elsewhere"),
     .json = "true"},
    {"--sync", "as for ppn protect", CLI_COPY_FIELD("sync"), .json = "true"},
    {"--request-id ID", "repeat an earlier request without making a second VM", .take = take_id,
     .flag = &given.id_given},
    {"-p, --publish PORT[:VMPORT]", "as ppn publish; repeatable", .take = take_port},
    {"--wait-ready", "wait until its first boot has finished", .flag = &given.wait_ready},
    {"--dry-run", "only show where it would go", .flag = &given.dry_run},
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
    if (ask->alone) /* it gets a group of its own */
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
