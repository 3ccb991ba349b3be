// SPDX-License-Identifier: ISC
#include "cli/app/app_client.h"

#include "cli/common/cli_advice.h"
#include "cli/common/cli_print.h"

enum { ANSWER_S = 150 }; /* longer than the node waits for the guest */

static json_t *call(struct cli *cli, const char *vm, const char *route, json_t *body, int *code)
{
    char target[API_TARGET_MAX];
    json_auto_t *owned = body;
    if (!cli_target(target, sizeof(target), "vms", vm, route)) {
        *code = cli_usage(cli, "that is too long for the name of a VM");
        return NULL;
    }
    api_client_timeout(cli_api(cli), ANSWER_S);
    return cli_call(cli, body != NULL ? API_POST : API_GET, target, json_incref(owned), NULL, code);
}

json_t *app_get(struct cli *cli, const char *vm, const char *route, int *code)
{
    json_auto_t *answer = call(cli, vm, route, NULL, code);
    if (!cli_flag(answer, "outdated"))
        return json_incref(answer);
    *code = cli_fail(
        cli, PPN_ERROR_UNSUPPORTED, CLI_NO_ADVICE,
        "%s was set up by an older version of PPN. Set it up again, which keeps its data", vm);
    json_auto_t *listed = cli_vm_listed(cli, vm);
    (void)fprintf(stderr, "Use the name or file of its recipe: ppn up %s --name %s\n",
                  cli_text(listed, "app"), cli_text(listed, "name"));
    return NULL;
}

json_t *app_ask(struct cli *cli, const char *vm, const char *action, json_t *fields, int *code)
{
    char route[API_TARGET_MAX];
    (void)snprintf(route, sizeof(route), "/app/%s", action);
    return call(cli, vm, route, json_pack("{sO}", "fields", fields), code);
}

int app_act(struct cli *cli, const char *vm, const char *action, json_t *fields, bool print)
{
    int code = CLI_OK;
    json_auto_t *result = app_ask(cli, vm, action, fields, &code);
    if (result != NULL && print && !cli->json)
        app_print_lists(result);
    if (result != NULL && print && cli->json)
        cli_print_json(json_incref(result));
    else if (result != NULL && print)
        app_print_result(result);
    return code;
}
