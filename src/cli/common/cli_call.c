// SPDX-License-Identifier: ISC
#include <stdlib.h>
#include <string.h>

#include "lib/base/name.h"
#include "cli/common/cli.h"
#include "cli/common/cli_print.h"
#include "cli/common/cli_request.h"
#include "lib/input/name.h"

int cli_admin_failed(struct cli *cli, enum ppn_error error, const struct ppn_failure *failure)
{
    struct api_client_failure shown = {.failure = *failure};
    shown.failure.code = error;
    return cli_failed(cli, &shown);
}

json_t *cli_call(struct cli *cli, enum api_method method, const char *target, json_t *body,
                 char **text, int *code)
{
    struct api_client_failure failure;
    struct api_client_call call = {.method = method, .target = target, .body = body};
    char *answer = NULL;
    json_t *json = NULL;
    json_error_t why;
    enum ppn_error error = cli_request(cli, &call, &answer, &failure);
    if (error != PPN_OK)
        *code = cli_request_failed(cli, &call, &failure);
    json_decref(body);
    if (error != PPN_OK)
        return NULL;
    json = json_loads(answer, 0, &why);
    if (json == NULL) {
        (void)fprintf(stderr,
                      "ppn %s: ppn-node's answer is not valid JSON: do ppn and ppn-node have the "
                      "same version?\n",
                      cli->command->name);
        *code = CLI_FAILED;
    } else if (text != NULL) {
        *text = answer;
        answer = NULL;
    }
    free(answer);
    return json;
}

json_t *cli_fetch(struct cli *cli, const char *target)
{
    struct api_client_failure failure;
    struct api_client_call call = {.method = API_GET, .target = target};
    char *text = NULL;
    bool answered = api_client_do(cli_api(cli), &call, &text, &failure) == PPN_OK;
    json_t *answer = answered ? json_loads(text, 0, NULL) : NULL;
    free(text);
    return answer;
}

json_t *cli_fetch_list(struct cli *cli, const char *target)
{
    json_auto_t *answer = cli_fetch(cli, target);
    return json_incref(json_object_get(answer, strrchr(target, '/') + 1));
}

bool cli_vm_meant(const json_t *vm, const char *typed)
{
    return input_name_means(typed, cli_text(vm, "name")) ||
           input_name_means(typed, cli_text(vm, "id"));
}

json_t *cli_vm_listed(struct cli *cli, const char *typed)
{
    json_t *vms = cli_fetch_list(cli, "/v1/vms"), *found = NULL;
    for (size_t i = 0; i < json_array_size(vms); i++) {
        json_t *vm = json_array_get(vms, i);
        /* An id comes first, because one VM may have the id of another as its name. */
        if (strcmp(cli_text(vm, "id"), typed) == 0 || (found == NULL && cli_vm_meant(vm, typed)))
            found = vm;
    }
    json_incref(found);
    json_decref(vms);
    return found;
}

bool cli_target(char *target, size_t capacity, const char *folder, const char *name,
                const char *rest)
{
    static const char hex[] = "0123456789ABCDEF";
    int size = snprintf(target, capacity, "/v1/%s/", folder);
    size_t used = size > 0 ? (size_t)size : capacity;
    for (const unsigned char *c = (const unsigned char *)name; *c != '\0'; c++) {
        bool plain = (*c >= 'a' && *c <= 'z') || (*c >= 'A' && *c <= 'Z') ||
                     (*c >= '0' && *c <= '9') || *c == '-' || *c == '.' || *c == '_';
        if (used + 4 >= capacity)
            return false;
        if (plain) {
            target[used++] = (char)*c;
        } else {
            target[used++] = '%';
            target[used++] = hex[*c >> 4];
            target[used++] = hex[*c & 15];
        }
    }
    size = snprintf(target + used, capacity - used, "%s", rest);
    return size >= 0 && used + (size_t)size < capacity;
}

void cli_copy_warning(const json_t *answer)
{
    char text[PPN_FAILURE_TEXT_MAX];
    (void)snprintf(text, sizeof(text), "%s", cli_text(answer, "copy_warning"));
    cli_clean(text);
    if (text[0] != '\0')
        (void)fprintf(stderr, "%s\n", text);
}

int cli_simple(struct cli *cli, enum api_method method, const char *target, json_t *body,
               json_t **answer)
{
    int code = CLI_OK;
    char *text = NULL;
    json_t *json = cli_call(cli, method, target, body, &text, &code);
    if (json != NULL && cli->json)
        (void)fputs(text, stdout);
    else
        cli_copy_warning(json);
    free(text);
    if (answer != NULL)
        *answer = json;
    else
        json_decref(json);
    return code;
}

void cli_print_json(json_t *answer)
{
    (void)json_dumpf(answer, stdout, JSON_COMPACT);
    (void)putchar('\n');
    json_decref(answer);
}

int cli_finish(int code)
{
    bool failed = fflush(stdout) != 0 || ferror(stdout) != 0;
    return code == CLI_OK && failed ? CLI_FAILED : code;
}
