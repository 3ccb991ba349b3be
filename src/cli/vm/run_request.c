// SPDX-License-Identifier: ISC
#include "cli/vm/run_request.h"

#include <stdlib.h>
#include <string.h>

#include "base/assert.h"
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

enum {
    OPTION_KEY = CLI_LONG,
    OPTION_PASSWORD,
    OPTION_USER_DATA,
    OPTION_NODE,
    OPTION_ALONE,
    OPTION_NO_NETWORK,
    OPTION_WAIT,
    OPTION_ID,
    OPTION_DRY,
    OPTION_UEFI,
    OPTION_BIOS,
    OPTION_NO_TPM,
    OPTION_ENCRYPT,
    OPTION_NO_ENCRYPT
};

/* The options that do not come from the table of a VM's fields. */
static const struct option own_options[] = {
    {"ssh-key", required_argument, NULL, OPTION_KEY},
    {"password", no_argument, NULL, OPTION_PASSWORD},
    {"user-data", required_argument, NULL, OPTION_USER_DATA},
    {"node", required_argument, NULL, OPTION_NODE},
    {"alone", no_argument, NULL, OPTION_ALONE},
    {"no-network", no_argument, NULL, OPTION_NO_NETWORK},
    {"wait-ready", no_argument, NULL, OPTION_WAIT},
    {"request-id", required_argument, NULL, OPTION_ID},
    {"dry-run", no_argument, NULL, OPTION_DRY},
    {"uefi", no_argument, NULL, OPTION_UEFI},
    {"bios", no_argument, NULL, OPTION_BIOS},
    {"no-tpm", no_argument, NULL, OPTION_NO_TPM},
    {"encrypt", no_argument, NULL, OPTION_ENCRYPT},
    {"no-encrypt", no_argument, NULL, OPTION_NO_ENCRYPT},
    {"no-copy", no_argument, NULL, CLI_PROTECT_OFF},
    {"copy-on", required_argument, NULL, CLI_PROTECT_ON},
    {"copy-every", required_argument, NULL, CLI_PROTECT_EVERY},
    {"allow-rented", no_argument, NULL, CLI_PROTECT_RENTED},
    {"restart-elsewhere", no_argument, NULL, CLI_PROTECT_RESTART},
    {"publish", required_argument, NULL, 'p'},
    CLI_COMMON_OPTIONS};

void run_request_set(struct run_request *ask, const char *key, json_t *value)
{
    if (json_object_set_new(ask->body, key, value) != 0) {
        (void)fputs("ppn: out of memory, or an argument that is not valid UTF-8\n", stderr);
        exit(CLI_FAILED);
    }
}

static int add_node(struct run_request *ask)
{
    char name[PPN_NAME_MAX + 1];
    run_request_set(ask, "node", json_string(input_known_name(optarg, name) ? name : optarg));
    return CLI_OK;
}

static int add_firmware(struct cli *cli, struct run_request *ask, const char *firmware)
{
    const char *before = json_string_value(json_object_get(ask->body, "firmware"));
    if (before != NULL && strcmp(before, firmware) != 0)
        return cli_usage(cli, "give --uefi or --bios, not both");
    run_request_set(ask, "firmware", json_string(firmware));
    return CLI_OK;
}

static int add_encryption(struct cli *cli, struct run_request *ask, bool encrypted)
{
    const json_t *before = json_object_get(ask->body, "encrypted");
    if (before != NULL && json_is_true(before) != encrypted)
        return cli_usage(cli, "give --encrypt or --no-encrypt, not both");
    run_request_set(ask, "encrypted", json_boolean(encrypted));
    return CLI_OK;
}

static int take_id(struct cli *cli, struct run_request *ask)
{
    struct ppn_request_id id;
    if (ppn_request_id_parse(optarg, &id) != PPN_OK)
        return cli_usage(cli, "--request-id: \"%s\" is not a UUID", optarg);
    ppn_request_id_text(&id, ask->id);
    ask->id_given = true;
    return CLI_OK;
}

static int add_port(struct cli *cli, struct run_request *ask)
{
    json_t *port = json_object();
    if (cli_publish_parse(optarg, port) && json_array_append(ask->ports, port) == 0) {
        json_decref(port);
        return CLI_OK;
    }
    json_decref(port);
    return cli_usage(cli, "--publish: " CLI_PUBLISH_USAGE);
}

static int take_option(struct cli *cli, struct run_request *ask, int letter)
{
    switch (letter) {
    case OPTION_KEY:
        return cli_keys_of_file(optarg, ask->keys);
    case OPTION_PASSWORD:
        ask->password = true;
        return CLI_OK;
    case OPTION_USER_DATA:
        return cli_user_data(optarg, &ask->user_data, ask->body);
    case OPTION_NODE:
        return add_node(ask);
    case OPTION_ALONE:
        ask->alone = true;
        return CLI_OK;
    case OPTION_NO_NETWORK:
        run_request_set(ask, "network", json_false());
        return CLI_OK;
    case OPTION_WAIT:
        ask->wait_ready = true;
        return CLI_OK;
    case OPTION_ID:
        return take_id(cli, ask);
    case OPTION_DRY:
        ask->dry_run = true;
        return CLI_OK;
    case OPTION_UEFI:
        return add_firmware(cli, ask, "uefi");
    case OPTION_BIOS:
        return add_firmware(cli, ask, "bios");
    case OPTION_NO_TPM:
        run_request_set(ask, "tpm", json_false());
        return CLI_OK;
    case OPTION_ENCRYPT:
    case OPTION_NO_ENCRYPT:
        return add_encryption(cli, ask, letter == OPTION_ENCRYPT);
    case 'p':
        return add_port(cli, ask);
    default:
        if (letter >= CLI_PROTECT_OFF)
            return cli_protect_take(cli, letter, ask->body);
        return cli_field_take(cli, letter, ask->body);
    }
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

static void add_options(struct option list[static CLI_FIELD_OPTIONS_MAX], const struct option *more)
{
    size_t count = 0;
    while (list[count].name != NULL)
        count++;
    do {
        PPN_ASSERT(count < CLI_FIELD_OPTIONS_MAX);
        list[count++] = *more;
    } while (more++->name != NULL);
}

bool run_request_options(struct cli *cli, struct run_request *ask, int argc, char **argv,
                         const struct run_more *more)
{
    struct ppn_request_id id;
    struct cli_field_options options;
    int letter;
    cli_field_options(&options, CLI_FIELDS_RUN, own_options);
    if (more != NULL)
        add_options(options.list, more->options);
    cli_new_request_id(&id);
    ppn_request_id_text(&id, ask->id);
    ask->body = json_object();
    ask->keys = json_array();
    ask->ports = json_array();
    while ((letter = cli_getopt(cli, argc, argv, "hm:p:", options.list)) != -1) {
        int code = more != NULL && letter >= RUN_MORE_OPTIONS
                       ? more->take(cli, letter, more->context)
                       : take_option(cli, ask, letter);
        if (code != CLI_OK) {
            cli->exit = code;
            return false;
        }
    }
    return cli->exit < 0;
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

bool run_request_read(struct cli *cli, struct run_request *ask, int argc, char **argv)
{
    return run_request_options(cli, ask, argc, argv, NULL) &&
           cli_arguments(cli, argc, json_object_get(ask->body, "iso") != NULL ? 0 : 1, 1) &&
           run_request_finish(cli, ask, optind < argc ? argv[optind] : NULL);
}

void run_request_free(struct run_request *ask)
{
    json_decref(ask->body);
    json_decref(ask->keys);
    json_decref(ask->ports);
}
