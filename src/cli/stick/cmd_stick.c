// SPDX-License-Identifier: ISC
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "cli/common/cli_print.h"
#include "cli/setup/ask.h"
#include "cli/setup/program.h"
#include "cli/sign/cli_admin.h"
#include "cli/stick/stick_target.h"
#include "lib/input/stick.h"
#include "lib/input/text.h"
#include "pool/admission/newcomer.h"
#include "pool/admission/token.h"

/* The order is: check everything, ask for confirmation, create the invite, write. A refusal
 * therefore leaves the disk unchanged, and an invite has to be closed only after a failed write. */

enum { INVITE_TTL_S = 7 * 24 * 3600, LISTED_LINES = 20 };

struct stick {
    struct cli *cli;
    const char *check, *image_path, *settings_path;
    bool yes;
    struct cli_keys keys;
    json_t *invite_request, *invite; /* the request for an invite, and its answer */
    struct input_stick settings;
    struct stick_image image;
    struct stick_target target;
};

static volatile sig_atomic_t interrupted;

static void on_signal(int)
{
    interrupted = 1;
}

static enum ppn_error check_invite(const char *invite, struct ppn_failure *failure)
{
    struct admission_token token;
    return admission_token_parse(invite, &token, failure);
}

static int read_file(struct input_stick *settings, const char *path)
{
    static uint8_t text_bytes[INPUT_TEXT_GROWTH * INPUT_STICK_FILE_MAX];
    struct ppn_writer text = ppn_writer(text_bytes, sizeof(text_bytes));
    struct ppn_failure failure;
    char *bytes;
    size_t size;
    if (!cli_read_file(path, INPUT_STICK_FILE_MAX, &bytes, &size))
        return CLI_FAILED;
    enum ppn_error error = input_text(ppn_slice(bytes, size), &text, &failure);
    free(bytes);
    if (error != PPN_OK) {
        (void)fprintf(stderr, "the file %s\n", failure.text);
        return CLI_FAILED;
    }
    if (input_stick_read(settings, ppn_written(&text), &failure) == PPN_OK)
        return CLI_OK;
    cli_clean(failure.text);
    (void)fprintf(stderr, "line %u: %s\n", settings->line, failure.text);
    return CLI_FAILED;
}

static int check_file(struct stick *stick)
{
    bool json = stick->cli->json;
    if (read_file(&stick->settings, stick->check) != CLI_OK)
        return CLI_FAILED;
    json_t *object = json ? json_object() : NULL;
    for (enum input_stick_key key = INPUT_STICK_INVITE; key < INPUT_STICK_KEYS; key++) {
        const char *value = stick->settings.values[key];
        if (value[0] != '\0' && json)
            (void)json_object_set_new(object, input_stick_key(key), json_string(value));
        else if (value[0] != '\0')
            (void)printf("%s=%s\n", input_stick_key(key), value);
    }
    if (json)
        cli_print_json(json_pack("{s:i, s:o}", "schema", API_SCHEMA, "settings", object));
    return CLI_OK;
}

static bool has(const struct stick *stick, enum input_stick_key key)
{
    return stick->settings.values[key][0] != '\0';
}

static bool needs_invite(const struct stick *stick)
{
    return !has(stick, INPUT_STICK_INVITE) && !has(stick, INPUT_STICK_SEED) &&
           !has(stick, INPUT_STICK_FOUND);
}

static int take_settings(struct stick *stick, char **pairs)
{
    struct ppn_failure failure;
    char *key, *value;
    if (stick->settings_path != NULL && read_file(&stick->settings, stick->settings_path) != CLI_OK)
        return CLI_FAILED;
    for (; *pairs != NULL; pairs++) {
        if (!cli_split_pair(*pairs, &key, &value))
            return cli_usage(stick->cli, "name one stick, and then each setting as KEY=VALUE");
        if (input_stick_set(&stick->settings, input_string(key), input_string(value), &failure) !=
            PPN_OK)
            return cli_usage(stick->cli, "%s", failure.text);
    }
    if (input_stick_review(&stick->settings, &failure) != PPN_OK ||
        admission_check_new_name(stick->settings.values[INPUT_STICK_NAME], &failure) != PPN_OK)
        return cli_usage(stick->cli, "%s", failure.text);
    if (!needs_invite(stick) && json_object_size(stick->invite_request) > 0)
        return cli_usage(stick->cli, "--rented, --own, --relay, --ttl and --uses are for a new "
                                     "invite, and none is created with found, seed or invite");
    return CLI_OK;
}

static int put_settings(const struct stick *stick)
{
    static uint8_t bytes[INPUT_STICK_FILE_MAX];
    struct ppn_writer file = ppn_writer(bytes, sizeof(bytes));
    struct ppn_failure failure;
    input_stick_write(&stick->settings, &file);
    enum ppn_error error = stick_image_put(&stick->image, ppn_written(&file), &failure);
    return error == PPN_OK ? CLI_OK : cli_admin_failed(stick->cli, error, &failure);
}

static int confirm(const struct stick *stick)
{
    static struct setup_result listed;
    const struct stick_target *target = &stick->target;
    char size[CLI_TEXT_MAX];
    if (!target->exists)
        return CLI_OK;
    cli_size_text((uint64_t)target->size, size);
    (void)fprintf(stderr, "This erases the %s %s (%s).\n", target->is_disk ? "disk" : "file",
                  target->path, size);
    struct setup_program list = {
        .argv = SETUP_ARGV("lsblk", "-io", "NAME,SIZE,TRAN,MODEL,FSTYPE,LABEL", target->path)};
    if (target->is_disk && setup_run(&list, &listed) == 0)
        setup_show(&listed.out, LISTED_LINES);
    if (stick->yes || (stick->cli->terminal && !stick->cli->json && isatty(STDIN_FILENO) == 1 &&
                       setup_ask_yes("Erase it? [y/N] ")))
        return CLI_OK;
    (void)fputs("ppn stick: nothing was written. To erase it, answer y or give --yes\n", stderr);
    return CLI_REFUSED;
}

static int make_invite(struct stick *stick)
{
    struct cli *cli = stick->cli;
    struct ppn_failure failure;
    bool here = cli_signs_here(cli, &stick->keys);
    int code = here ? CLI_OK : cli_own_key(cli);
    if (json_object_get(stick->invite_request, "ttl_seconds") == NULL)
        (void)json_object_set_new(stick->invite_request, "ttl_seconds", json_integer(INVITE_TTL_S));
    if (here)
        code =
            cli_sign_invite(cli, &stick->keys, json_incref(stick->invite_request), &stick->invite);
    else if (code == CLI_OK)
        stick->invite =
            cli_call(cli, API_POST, "/v1/invites", json_incref(stick->invite_request), NULL, &code);
    if (code != CLI_OK) {
        (void)fputs("Nothing was written. With found=NAME or seed=HOST, no invite is needed.\n",
                    stderr);
        return code;
    }
    enum ppn_error error =
        input_stick_set(&stick->settings, input_string("invite"),
                        input_string(cli_text(stick->invite, "token")), &failure);
    return error == PPN_OK ? put_settings(stick) : cli_admin_failed(cli, error, &failure);
}

static void tell(const struct stick *stick)
{
    const char *id = stick->invite != NULL ? cli_text(stick->invite, "id") : NULL;
    char left[CLI_TEXT_MAX];
    if (stick->cli->json) {
        cli_print_json(json_pack("{s:i, s:I, s:s*}", "schema", API_SCHEMA, "bytes",
                                 (json_int_t)stick->image.size, "invite", id));
        return;
    }
    (void)printf("%s has PPN OS. Start the new machine from it.\n", stick->target.path);
    if (id == NULL)
        return;
    cli_age_text(cli_number(stick->invite, "expires_unix_ms", 0) - cli_now_ms(), left);
    (void)printf("Anyone who has it can join the pool for the next %s. If it is lost: ppn revoke "
                 "--invite %s\n",
                 left, id);
}

static int write_stick(struct stick *stick, const char *path)
{
    static const int signals[] = {SIGINT, SIGTERM, SIGHUP};
    const struct sigaction catching = {.sa_handler = on_signal, .sa_flags = (int)SA_RESETHAND};
    struct ppn_failure failure;
    enum ppn_error error = stick_image_open(&stick->image, stick->image_path, &failure);
    if (error == PPN_OK)
        error = stick_target_open(&stick->target, path, &stick->image, &failure);
    int code =
        error == PPN_OK ? put_settings(stick) : cli_admin_failed(stick->cli, error, &failure);
    if (code == CLI_OK)
        code = confirm(stick);
    if (code == CLI_OK && needs_invite(stick))
        code = make_invite(stick);
    for (size_t i = 0; i < sizeof(signals) / sizeof(signals[0]); i++)
        (void)sigaction(signals[i], &catching, NULL);
    if (code == CLI_OK)
        error = stick_target_write(&stick->target, &stick->image, &interrupted, &failure);
    if (code == CLI_OK && error != PPN_OK)
        code = cli_admin_failed(stick->cli, error, &failure);
    stick_target_close(&stick->target);
    stick_image_close(&stick->image);
    if (code == CLI_OK)
        tell(stick);
    else if (stick->invite != NULL)
        (void)cli_close_invite(stick->cli, &stick->keys, cli_text(stick->invite, "id"),
                               "its stick was not written");
    return code;
}

static struct stick stick = {.settings.check = check_invite, .target.fd = -1};

static int run(struct cli *cli)
{
    stick.cli = cli;
    stick.invite_request = cli->body;
    bool writes = stick.check == NULL;
    if (!cli_arguments(cli, writes, writes ? 1 + INPUT_STICK_KEYS : 0))
        return cli->exit;
    if (writes && strchr(cli->args[0], '=') != NULL && strchr(cli->args[0], '/') == NULL)
        return cli_usage(cli, "name the stick first, and then the settings");
    int code = writes ? take_settings(&stick, cli->args + 1) : check_file(&stick);
    if (code == CLI_OK && writes)
        code = write_stick(&stick, cli->args[0]);
    json_decref(stick.invite);
    return cli_finish(code);
}

static const struct cli_option options[] = {
    {"KEY=VALUE", .help = "a setting for ppn.txt: name, wifi, wifi-password, address, gateway, "
                          "dns, keyboard, advertise, erase or erase-for-vms; use found=NAME to "
                          "create a new pool instead of joining this one"},
    {"--settings FILE",
     "read settings from this ppn.txt file, which keeps passwords off the command line",
     .text = &stick.settings_path},
    {"--image FILE",
     "the PPN OS image to write (default: ppn-os.img if it exists, otherwise build/os/ppn-os.img)",
     .text = &stick.image_path},
    {"--yes", "do not ask for confirmation before erasing", .flag = &stick.yes},
    {"--ttl TIME", "how long the invite is valid (default: 7d)", CLI_TIME(1, API_TTL_SECONDS_MAX),
     .key = "ttl_seconds", .error = "--ttl: a time from 1s to 30d, for example 2d"},
    {"--rented",
     "mark the invited machines as rented: they can run VMs, but cannot control other machines",
     .take = cli_add_right},
    {"--own",
     "mark the invited machines as your own, so that they can also join from outside the office",
     .key = "own", .json = "true"},
    {"--relay", "allow the invited machines to relay traffic for other machines",
     .take = cli_add_right},
    {"--uses N", "number of machines that can use the invite (default: 1)",
     CLI_NUMBER(1, API_INVITE_USES_MAX), .key = "uses"},
    CLI_SIGNING_OPTIONS(&stick.keys),
    {"--check FILE", "check a ppn.txt file and print its settings, without writing a USB stick",
     .text = &stick.check},
    {"--in-use", "with --check: accept unusual settings that you know to work",
     .flag = &stick.settings.in_use},
    {0}};

CLI_COMMAND(cli_stick, "stick", "DEVICE|FILE [OPTION]... [KEY=VALUE]... | --check FILE",
            "Writes PPN OS to a USB stick, with an invite for a new machine", .run = run,
            .options = options, .arguments = {0, CLI_MANY, ":files"},
            .examples = "ppn stick /dev/sdb name=attic\n"
                        "ppn stick /dev/sdb found=office\n"
                        "ppn stick --check ppn.txt\n");
