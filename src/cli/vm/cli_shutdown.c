// SPDX-License-Identifier: ISC
#include "cli/vm/cli_shutdown.h"

#include <stdlib.h>
#include <time.h>

#include "cli/common/cli_advice.h"
#include "cli/common/cli_print.h"
#include "cli/common/cli_request.h"
#include "lib/base/step.h"
#include "lib/model/vm.h"

enum {
    TARGET_MAX = 512,
    POLL_MS = 100,
    LAG_MS = 300, /* how long the list of VMs lags behind a VM's own node */
    QUIET_MS = 2000,
    TIMEOUT_MS = (PPN_SHUTDOWN_WINDOWS_S + 30) * 1000
};

struct waiting {
    struct cli *cli;
    const char *vm;
    int64_t since_ms, extra_ms; /* extra_ms is added to TIMEOUT_MS */
    bool told;
};

/* A VM that is locked by a task does not count, because its node refuses a request immediately and
 * names the task. */
static bool is_listed_as_stopping(struct cli *cli, const char *name)
{
    json_auto_t *vms = cli_fetch_list(cli, "/v1/vms");
    bool stopping = false;
    for (size_t i = 0; i < json_array_size(vms); i++) {
        const json_t *vm = json_array_get(vms, i);
        stopping |= ppn_json_is(vm, "state", "stopping") && cli_text(vm, "task")[0] == '\0' &&
                    cli_vm_meant(vm, name);
    }
    return stopping;
}

/* Sleeps for `ms`. Returns false once the total wait has reached TIMEOUT_MS. */
static bool pause_for(struct waiting *waiting, long ms)
{
    int64_t waited_ms = cli_now_ms() - waiting->since_ms;
    if (waited_ms >= QUIET_MS && !waiting->told && !waiting->cli->json) {
        (void)fputs("Waiting for the guest to shut down; if it does not, it will be forced off.\n",
                    stderr);
        waiting->told = true;
    }
    (void)nanosleep(&(struct timespec){.tv_nsec = ms * 1000000L}, NULL);
    return waited_ms < TIMEOUT_MS + waiting->extra_ms;
}

/* Polls the list of VMs, because each repeated stop or start would add a line to the history. */
static bool wait_until_off(struct waiting *waiting)
{
    while (is_listed_as_stopping(waiting->cli, waiting->vm)) {
        if (!pause_for(waiting, POLL_MS))
            return false;
    }
    return true;
}

static bool says_stopping(const char *text, const struct api_client_failure *failure)
{
    if (text == NULL)
        return failure->failure.code == PPN_ERROR_CONFLICT &&
               failure->failure.advice.cause == PPN_CAUSE_VM_STOPPING;
    json_auto_t *answer = json_loads(text, 0, NULL);
    return ppn_json_is(json_object_get(answer, "vm"), "state", "stopping");
}

/* The list lags behind a VM's own node, so only that node's answer ends the wait. Returns the last
 * answer, or NULL with the error in `failure`. */
static char *repeat_while_stopping(struct waiting *waiting, const struct api_client_call *call,
                                   struct api_client_failure *failure)
{
    for (;;) {
        char *text = NULL;
        if (cli_request(waiting->cli, call, &text, failure) != PPN_OK)
            text = NULL;
        if (!says_stopping(text, failure) || !pause_for(waiting, LAG_MS) ||
            !wait_until_off(waiting))
            return text;
        free(text);
    }
}

bool cli_wait_until_off(struct cli *cli, const char *vm)
{
    return wait_until_off(&(struct waiting){.cli = cli, .vm = vm, .since_ms = cli_now_ms()});
}

int cli_stop_and_wait(struct cli *cli, const char *vm, json_t *body, json_t **answer)
{
    char target[TARGET_MAX];
    struct waiting waiting = {.cli = cli,
                              .vm = vm,
                              .since_ms = cli_now_ms(),
                              .extra_ms = cli_number(body, "grace_seconds", 0) * 1000};
    int code = CLI_OK;
    if (!cli_target(target, sizeof(target), "vms", vm, "/stop"))
        return cli_usage(cli, "\"%.40s...\" is too long for a name", vm);

    do {
        json_decref(*answer);
        *answer = cli_call(cli, API_POST, target, json_incref(body), NULL, &code);
        if (!ppn_json_is(json_object_get(*answer, "vm"), "state", "stopping"))
            return code;
    } while (pause_for(&waiting, LAG_MS) && wait_until_off(&waiting));

    return cli_fail(cli, PPN_ERROR_TIMEOUT, PPN_NEXT(SHOW_VM, vm),
                    "%s is still stopping; see {next}", vm);
}

int cli_start_when_off(struct cli *cli, const char *vm, json_t **answer)
{
    char target[TARGET_MAX];
    struct waiting waiting = {.cli = cli, .vm = vm, .since_ms = cli_now_ms()};
    struct api_client_call call = {.method = API_POST, .target = target};
    struct api_client_failure failure;
    *answer = NULL;
    if (!cli_target(target, sizeof(target), "vms", vm, "/start"))
        return cli_usage(cli, "\"%.40s...\" is too long for a name", vm);
    (void)wait_until_off(&waiting);
    char *text = repeat_while_stopping(&waiting, &call, &failure);
    if (text == NULL)
        return cli_request_failed(cli, &call, &failure);
    *answer = json_loads(text, 0, NULL);
    if (cli->json)
        (void)fputs(text, stdout);
    else
        cli_copy_warning(*answer);
    free(text);
    return CLI_OK;
}
