// SPDX-License-Identifier: ISC
#include "cli/common/cli_request.h"

#include <stdlib.h>
#include <time.h>

#include "cli/common/cli_advice.h"
#include "cli/common/cli_print.h"

enum { HOME_TRIES = 10, HOME_PAUSE_S = 1 };

struct api_client *cli_api(struct cli *cli)
{
    if (cli->api == NULL)
        cli->api = api_client_open(cli->socket);
    if (cli->api == NULL) {
        (void)fputs("ppn: out of memory\n", stderr);
        exit(CLI_FAILED);
    }
    return cli->api;
}

int cli_failed(struct cli *cli, const struct api_client_failure *failure)
{
    const struct ppn_failure *why = &failure->failure;
    int code = cli_fail(cli, why->code, why->advice, "%s", why->text);
    return failure->no_daemon ? CLI_NO_DAEMON : code;
}

enum ppn_error cli_request(struct cli *cli, const struct api_client_call *call, char **text,
                           struct api_client_failure *failure)
{
    for (int tries = 1;; tries++) {
        enum ppn_error error = api_client_do(cli_api(cli), call, text, failure);
        if (tries == HOME_TRIES || failure->failure.advice.cause != PPN_CAUSE_NOT_HOME_YET)
            return error;
        (void)nanosleep(&(struct timespec){.tv_sec = HOME_PAUSE_S}, NULL);
    }
}

bool cli_may_have_begun(const struct api_client_failure *failure)
{
    enum ppn_error code = failure->failure.code;
    return !failure->no_daemon && (failure->status == 0 || code == PPN_ERROR_CLOSED ||
                                   code == PPN_ERROR_TIMEOUT || code == PPN_ERROR_IO);
}

bool cli_answer_is_lost(const struct api_client_failure *failure)
{
    return cli_may_have_begun(failure) && failure->failure.code != PPN_ERROR_IO;
}

int cli_request_failed(struct cli *cli, const struct api_client_call *call,
                       const struct api_client_failure *failure)
{
    int code = cli_failed(cli, failure);
    if (call->method != API_GET && !cli_flag(call->body, "dry_run") && cli_answer_is_lost(failure))
        (void)fputs("The request may still have succeeded. Check before you repeat it.\n", stderr);
    return code;
}
