// SPDX-License-Identifier: ISC
#include <stdio.h>

#include "cli/common/cli.h"
#include "cli/common/cli_print.h"
#include "cli/vm/cli_login.h"

enum { TARGET_MAX = 512, ANSWER_S = 90, OPTION_FILE = CLI_LONG };

static int cmd_password(struct cli *cli, int argc, char **argv)
{
    static const struct option options[] = {{"password-file", required_argument, NULL, OPTION_FILE},
                                            CLI_COMMON_OPTIONS};
    char target[TARGET_MAX], hash[PPN_PASSWORD_HASH_MAX + 1];
    const char *file = NULL;
    while (cli_getopt(cli, argc, argv, "h", options) != -1)
        file = optarg;
    if (!cli_arguments(cli, argc, 1, 1))
        return cli->exit;
    if (!cli_target(target, sizeof(target), "vms", argv[optind], "/password"))
        return cli_usage(cli, "the name is too long");
    if (file != NULL ? !cli_login_password_file(file, hash) : !cli_login_password("password", hash))
        return CLI_USAGE;
    json_t *answer = NULL;
    api_client_timeout(cli_api(cli), ANSWER_S);
    int code =
        cli_simple(cli, API_POST, target, json_pack("{s:s}", "password_hash", hash), &answer);
    if (answer != NULL && !cli->json) {
        char user[PPN_USER_MAX + 1];
        (void)snprintf(user, sizeof(user), "%s", cli_text(answer, "user"));
        cli_clean(user);
        (void)printf("The user %s has the new password.\n", user);
    }
    json_decref(answer);
    return cli_finish(code);
}

const struct cli_command cli_password = {
    .name = "password",
    .synopsis = "VM [--password-file FILE]",
    .summary = "Sets the password with which you log in on a VM's console",
    .options = "  --password-file FILE  read it there instead of asking; - is standard input\n",
    .run = cmd_password,
    .group = CLI_GROUP_VMS,
    .examples = "ppn password web\n",
    .complete = "/v1/vms",
};
