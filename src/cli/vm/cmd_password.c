// SPDX-License-Identifier: ISC
#include <stdio.h>

#include "cli/common/cli.h"
#include "cli/common/cli_print.h"
#include "cli/vm/cli_login.h"

enum { TARGET_MAX = 512, ANSWER_S = 90 };

static const char *file;

static int cmd_password(struct cli *cli)
{
    char target[TARGET_MAX], hash[PPN_PASSWORD_HASH_MAX + 1];
    if (!cli_target(target, sizeof(target), "vms", cli->args[0], "/password"))
        return cli_usage(cli, "the name is too long");
    if (file != NULL ? !cli_login_password_file(file, hash) : !cli_login_password("password", hash))
        return CLI_USAGE;
    json_auto_t *answer = NULL;
    api_client_timeout(cli_api(cli), ANSWER_S);
    int code =
        cli_simple(cli, API_POST, target, json_pack("{s:s}", "password_hash", hash), &answer);
    if (answer != NULL && !cli->json) {
        char user[PPN_USER_MAX + 1];
        (void)snprintf(user, sizeof(user), "%s", cli_text(answer, "user"));
        cli_clean(user);
        (void)printf("The user %s has the new password.\n", user);
    }
    return cli_finish(code);
}

static const struct cli_option options[] = {
    {"--password-file FILE",
     "read the password from FILE instead of prompting (- for standard input)", .text = &file},
    {0}};

CLI_COMMAND(cli_password, "password", "VM [--password-file FILE]",
            "Sets the password for logging in on a VM's console", .run = cmd_password,
            .options = options, .arguments = {1, 1, "/v1/vms"}, .examples = "ppn password web\n");
