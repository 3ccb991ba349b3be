// SPDX-License-Identifier: ISC
#include <sodium.h>
#include <string.h>

#include "cli/common/cli_print.h"
#include "cli/sign/cli_phrase.h"
#include "lib/host/os_release.h"

/* Asks for the recovery phrase only on a machine that can be sealed, because on any other machine
 * root could read it. */
static int seal_this_machine(struct cli *cli)
{
    struct cli_phrase phrase = {0};
    json_auto_t *answer = NULL;
    if (!host_runs_os()) {
        (void)fputs("ppn sealing: only a PPN OS machine can be sealed, from its own screen. Never "
                    "enter the recovery phrase for sealed VMs here\n",
                    stderr);
        return CLI_REFUSED;
    }
    (void)sodium_mlock(&phrase, sizeof(phrase));
    int code = cli_phrase_ask_to_seal(cli, &phrase);
    if (code == CLI_OK)
        code = cli_phrase_send(cli, &phrase, "/v1/encryption/seal", &answer);
    (void)sodium_munlock(&phrase, sizeof(phrase));
    if (answer != NULL && cli->json)
        cli_print_json(json_incref(answer));
    else if (answer != NULL)
        (void)puts("This machine is sealed.");
    return code;
}

static void print_policy(const struct cli *cli, const json_t *answer)
{
    static const char *const heads[] = {"NAME", "STATE", "RELEASE", "NOTE"};
    const json_t *devices = json_object_get(answer, "devices"), *one;
    struct cli_table table;
    size_t index;
    cli_table_init(&table, heads, sizeof(heads) / sizeof(heads[0]));
    json_array_foreach(json_object_get(answer, "machines"), index, one)
    {
        const char *fix = cli_text(one, "fix");
        cli_cell(&table, CLI_BOLD, "%s", cli_text(one, "name"));
        cli_cell(&table, CLI_PLAIN, "%s", cli_text(one, "state"));
        cli_cell(&table, CLI_PLAIN, "%.16s", cli_text(one, "release"));
        cli_cell(&table, CLI_DIM, "%s%s%s", cli_text(one, "cause"), fix[0] != '\0' ? ": " : "",
                 fix);
    }
    cli_table_print(cli, &table, stdout);
    if (!cli_flag(answer, "on"))
        return;
    (void)puts("\nApproved releases:");
    json_array_foreach(json_object_get(answer, "releases"), index, one)
    {
        (void)printf("  %s\n", cli_text(one, "sha256"));
    }
    (void)printf("Trusted devices:%s\n", json_array_size(devices) == 0 ? " none" : "");
    json_array_foreach(devices, index, one)
    {
        (void)printf("  %s%s\n", cli_text(one, "name"), cli_flag(one, "live") ? "" : " (removed)");
    }
    if (!cli_flag(answer, "self_sealed"))
        (void)puts(
            "This machine is not sealed, so it can only show what other machines have reported.");
}

static int show(struct cli *cli)
{
    json_auto_t *answer = NULL;
    int code = cli_simple(cli, API_GET, "/v1/sealing", NULL, &answer);
    if (answer != NULL && !cli->json)
        print_policy(cli, answer);
    return code;
}

static const struct change {
    const char *verb;
    enum api_method method;
    const char *folder, *rest, *result;
} changes[] = {
    {"remove", API_DELETE, "sealing/machines", "", "is no longer sealed"},
    {"accept", API_POST, "sealing/machines", "/accept", "is sealed with its current firmware"},
    {"approve", API_POST, "sealing/releases", "", "is approved for sealed machines"},
    {"withdraw", API_DELETE, "sealing/releases", "",
     "is withdrawn: machines that run it no longer get keys"},
    {"trust", API_POST, "sealing/devices", "", "may open sealed VMs"},
    {"distrust", API_DELETE, "sealing/devices", "", "may no longer open sealed VMs"}};

static int make_change(struct cli *cli, const struct change *change, const char *name)
{
    char target[API_TARGET_MAX];
    if (!cli_target(target, sizeof(target), change->folder, name, change->rest))
        return cli_usage(cli, "the name is too long; see ppn sealing");
    int code = cli_simple(cli, change->method, target, NULL, NULL);
    if (code == CLI_OK && !cli->json)
        (void)printf("%s %s\n", name, change->result);
    return cli_finish(code);
}

static int run_sealing(struct cli *cli)
{
    if (cli->arg_count == 0)
        return cli_finish(show(cli));
    if (cli->arg_count == 1 && strcmp(cli->args[0], "on") == 0)
        return cli_finish(seal_this_machine(cli));
    for (size_t i = 0; cli->arg_count == 2 && i < sizeof(changes) / sizeof(changes[0]); i++) {
        if (strcmp(cli->args[0], changes[i].verb) == 0)
            return make_change(cli, &changes[i], cli->args[1]);
    }
    return cli_usage(cli, "expected on, or one of remove, accept, approve, withdraw, trust and "
                          "distrust followed by a name");
}

static const struct cli_option options[] = {
    {"on", .help = "ask for the recovery phrase and seal this PPN OS machine; the machine's screen "
                   "runs this for you"},
    {"remove NODE",
     .help = "remove NODE's seal, so that it no longer receives the keys of sealed VMs"},
    {"accept NODE", .help = "accept a change to NODE's firmware"},
    {"approve SHA256",
     .help = "let sealed machines install this release, which you uploaded with ppn upgrade"},
    {"withdraw SHA256", .help = "stop giving keys to machines that run this release"},
    {"trust DEVICE", .help = "let this owner device open sealed VMs and change these settings"},
    {"distrust DEVICE", .help = "remove that permission from the device"},
    {0}};

CLI_COMMAND(cli_sealing, "sealing",
            "[on | remove|accept NODE | approve|withdraw SHA256 | trust|distrust DEVICE]",
            "Manages sealed machines and the releases and devices they trust", .run = run_sealing,
            .options = options,
            .arguments = {0, 2, "on remove accept approve withdraw trust distrust"},
            .note = "A sealed machine runs PPN OS, which nobody can log in to, and uses its TPM to "
                    "prove this before it receives any keys. Without arguments, the command shows "
                    "the sealed machines and what they trust.",
            .examples = "ppn sealing\nppn sealing trust phone\n");
