// SPDX-License-Identifier: ISC
#include <string.h>

#include "cli/common/cli_print.h"
#include "cli/common/cli_task.h"

static int refuse_no_root(struct cli *cli, const json_t *state)
{
    struct api_client_failure none = {0};
    (void)ppn_fail(&none.failure, PPN_ERROR_NOT_FOUND, "%s",
                   cli_flag(state, "on")
                       ? "this machine is rented or does not have the `operate` permission, so it "
                         "has no root certificate; run this on one of your own machines"
                       : "the pool has no root certificate yet; to create one, run ppn https on");
    return cli_failed(cli, &none);
}

static void print_state(const json_t *state)
{
    const json_t *root = json_object_get(state, "root");
    if (!cli_flag(state, "on")) {
        (void)puts("HTTPS is off. PPN turns it on once all of your machines are upgraded and "
                   "running. To turn it on now: ppn https on");
        return;
    }
    (void)printf("HTTPS is on, and http://pool.ppn %s.\n",
                 cli_flag(state, "http") ? "still works for programs"
                                         : "only offers the root certificate");
    if (root == NULL) {
        (void)puts("This machine is rented or does not have the `operate` permission, so it has no "
                   "certificates.");
        return;
    }
    (void)printf("root     %s\n"
                 "SHA-256  %s\n"
                 "SHA-1    %s\n"
                 "To trust it on a device, open http://pool.ppn on it and follow the steps.\n"
                 "To give a VM its certificate, run in the VM: %s\n",
                 cli_text(root, "name"), cli_text(root, "sha256"), cli_text(root, "sha1"),
                 cli_text(state, "vm_command"));
}

static int show(struct cli *cli, bool only_root)
{
    int code = CLI_OK;
    json_auto_t *state = cli_call(cli, API_GET, "/v1/https", NULL, NULL, &code);
    const json_t *root = json_object_get(state, "root");
    if (state == NULL)
        return code;
    if (only_root && root == NULL)
        code = refuse_no_root(cli, state);
    else if (cli->json)
        cli_print_json(json_incref(state));
    else if (only_root)
        (void)fputs(cli_text(root, "certificate"), stdout);
    else
        print_state(state);
    return code;
}

static int change(struct cli *cli, const char *target, json_t *body)
{
    int code = CLI_OK;
    json_decref(cli_call(cli, API_POST, target, body, NULL, &code));
    return code == CLI_OK ? show(cli, false) : code;
}

static int replace_root(struct cli *cli, bool yes)
{
    int code =
        cli_confirm(cli, yes, "Every device must then trust the new root certificate. Create it?");
    return code == CLI_OK ? change(cli, "/v1/https/new-root", json_object()) : code;
}

static bool yes;

static int run_https(struct cli *cli)
{
    int count = cli->arg_count;
    const char *word = count > 0 ? cli->args[0] : "", *value = count > 1 ? cli->args[1] : "";
    if (count == 0 || (count == 1 && strcmp(word, "root") == 0))
        return cli_finish(show(cli, count == 1));
    if (count == 1 && strcmp(word, "on") == 0)
        return cli_finish(change(cli, "/v1/https/on", json_object()));
    if (count == 1 && strcmp(word, "new-root") == 0)
        return cli_finish(replace_root(cli, yes));
    if (strcmp(word, "http") == 0 && (strcmp(value, "on") == 0 || strcmp(value, "off") == 0))
        return cli_finish(
            change(cli, "/v1/https", json_pack("{sb}", "http", strcmp(value, "on") == 0)));
    return cli_usage(cli, "expected on, root, http off, http on or new-root");
}

static const struct cli_option options[] = {
    {"on", .help = "create the pool's certificate authority now, if an upgraded pool has none yet"},
    {"root", .help = "print the root certificate, so that a device can trust it"},
    {"http off", .help = "require HTTPS from programs too, and from all browsers"},
    {"http on", .help = "let programs use http://pool.ppn (the initial setting)"},
    {"new-root",
     .help =
         "replace the certificate authority, for example after one of your machines was stolen"},
    {"--yes", "with new-root: do not ask for confirmation", .flag = &yes},
    {0}};

CLI_COMMAND(cli_https, "https", "[on | root | http off | http on | new-root [--yes]]",
            "Manages the certificate authority for the web UI and VMs", .run = run_https,
            .options = options, .arguments = {0, 2, "on root http new-root|off on"},
            .examples = "ppn https\nppn https root\n");
