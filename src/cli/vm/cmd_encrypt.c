// SPDX-License-Identifier: ISC

#include <string.h>

#include "cli/common/cli_print.h"
#include "cli/common/cli_task.h"

enum { TARGET_MAX = 512 };

/* The node checks first, so that the user is not asked to confirm what would then be refused. */
static int ask(struct cli *cli, const char *vm, bool new_key, bool sealed)
{
    static const char *const paths[2][2] = {{"/encrypt", "/encrypt?sealed=1"},
                                            {"/encrypt?new_key=1", "/encrypt?new_key=1&sealed=1"}};
    char target[TARGET_MAX];
    int code = CLI_OK;
    if (!cli_target(target, sizeof(target), "vms", vm, paths[new_key][sealed]))
        return cli_usage(cli, "the VM's name is too long");
    json_auto_t *plan = cli_call(cli, API_GET, target, NULL, NULL, &code);
    if (plan == NULL)
        return code;
    bool runs = cli_flag(plan, "runs");
    char needed[CLI_TEXT_MAX];
    cli_size_text((uint64_t)cli_number(plan, "needed_bytes", 0), needed);
    return cli_confirm(cli, false,
                       "%s %s while its disk and its snapshots are copied%s. That needs about %s "
                       "of disk space on its machine for a while. %s",
                       vm, runs ? "is shut down" : "cannot be started",
                       runs ? ", and starts again afterwards" : "", needed,
                       sealed ? "Seal it permanently?" : "Encrypt it?");
}

static int take_isolation(const struct cli_arg *arg)
{
    if (strcmp(arg->value, "sealed") != 0)
        return cli_usage(arg->cli,
                         "--isolation accepts only sealed; for the other levels, use ppn change");
    return CLI_OK;
}

static struct cli_task task;
static uint32_t seconds;
static bool new_key, sealed;

static int run_encrypt(struct cli *cli)
{
    int code = task.yes ? CLI_OK : ask(cli, cli->args[0], new_key, sealed);
    if (code != CLI_OK)
        return code;
    json_t *body = json_pack("{s:I, s:b, s:b}", "grace_seconds", (json_int_t)seconds, "new_key",
                             new_key, "sealed", sealed);
    return cli_task_run_on(cli, &task, cli->args[0], "encrypt", body, NULL);
}

static const struct cli_option options[] = {
    {"--new-key",
     "re-encrypt an encrypted VM with a new key, for example if its key may have leaked",
     .flag = &new_key},
    {"--isolation sealed",
     "use a key that only sealed machines receive; the VM stays sealed permanently",
     .take = take_isolation, .flag = &sealed, .complete = "sealed"},
    {"--grace TIME",
     "force a VM off if it has not shut down after TIME (default: 60s, or 15m for Windows)",
     CLI_TIME(1, UINT32_MAX), .number = &seconds,
     .error = "--grace needs a time such as 10s or 5m"},
    CLI_TASK_OPTIONS(&task),
    {0}};

CLI_COMMAND(cli_encrypt, "encrypt", "VM [--new-key] [--isolation sealed] [--grace TIME]",
            "Shuts down an existing VM and encrypts it, including its snapshots",
            .run = run_encrypt, .options = options, .arguments = {1, 1, "/v1/vms"},
            .examples = "ppn encrypt web\nppn encrypt web --new-key\n");
