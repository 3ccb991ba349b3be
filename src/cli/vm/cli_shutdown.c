// SPDX-License-Identifier: ISC
#include "cli/vm/cli_shutdown.h"

#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "base/vm.h"
#include "cli/common/cli_print.h"

enum {
    TARGET_MAX = 512,
    POLL_MS = 100,
    QUIET_POLLS = 2000 / POLL_MS,
    POLLS_MAX = (PPN_SHUTDOWN_WINDOWS_S + 30) * 1000 / POLL_MS
};

/* Makes the request, and returns whether its answer or its refusal says "stopping". A refusal has
 * no field for the state, and the text is that of 0.2.0. */
static bool answers_stopping(struct cli *cli, const char *target)
{
    struct api_client_call call = {.method = API_POST, .target = target};
    struct api_client_failure failure;
    char *text = NULL;
    enum ppn_error error = api_client_do(cli_api(cli), &call, &text, &failure);
    if (error != PPN_OK)
        return error == PPN_ERROR_CONFLICT && strstr(failure.failure.text, " is stopping") != NULL;
    json_t *answer = json_loads(text, 0, NULL);
    bool stopping = strcmp(cli_text(json_object_get(answer, "vm"), "state"), "stopping") == 0;
    json_decref(answer);
    free(text);
    return stopping;
}

/* The list of VMs lags behind a VM's own node, so the request itself is repeated. */
static bool repeat_while_stopping(struct cli *cli, const char *vm, const char *action)
{
    static const struct timespec pause = {0, POLL_MS * 1000000L};
    char target[TARGET_MAX];
    if (!cli_target(target, sizeof(target), "vms", vm, action))
        return true;
    for (int polls = 0; answers_stopping(cli, target); polls++) {
        if (polls == POLLS_MAX)
            return false;
        if (polls == QUIET_POLLS && !cli->json)
            (void)fputs("Waiting for the guest to shut down; if it does not, it is switched off.\n",
                        stderr);
        (void)nanosleep(&pause, NULL);
    }
    return true;
}

bool cli_shut_down(struct cli *cli, const char *vm)
{
    return repeat_while_stopping(cli, vm, "/stop");
}

int cli_ask_to_stop(struct cli *cli, const char *vm)
{
    char target[TARGET_MAX];
    struct api_client_call call = {.method = API_POST, .target = target};
    struct api_client_failure failure;
    if (!cli_target(target, sizeof(target), "vms", vm, "/stop"))
        return cli_usage(cli, "\"%.40s...\" is too long for a name", vm);
    enum ppn_error error = api_client_do(cli_api(cli), &call, NULL, &failure);
    bool off = error == PPN_ERROR_CONFLICT && strstr(failure.failure.text, " is failed") != NULL;
    return error == PPN_OK || off ? CLI_OK : cli_failed(cli, &failure);
}

void cli_start_when_off(struct cli *cli, const char *vm)
{
    (void)repeat_while_stopping(cli, vm, "/start");
}
