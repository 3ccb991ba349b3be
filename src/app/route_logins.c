// SPDX-License-Identifier: ISC
#include <sodium.h>
#include <stdlib.h>
#include <string.h>

#include "app/core/logins.h"
#include "devices/people/people.h"
#include "input/text.h"
#include "node/api/action.h"
#include "vm/host/vm_command.h"

/* GET /v1/vms/VM/logins asks the guest each time, so no host stores a password. With ?person=ID it
 * gives only hers. The node that a person's device asks demands her own id (node_allows_person). */

enum { LOGINS_S = 50, QUESTIONS_MAX = 8 };

struct question {
    const struct node_flows *flows;
    struct api_request *request;
    struct os_child *child;
    char name[PPN_NAME_MAX + 1];
};

static uint32_t question_count;

static json_t *login_json(const struct node_flows *flows, const struct app_login *login)
{
    char id[PEOPLE_ID_DIGITS + 1];
    struct person person = {.name = ""};
    if (!input_copy(id, sizeof(id), login->person) ||
        (id[0] != '\0' && !people_find(flows->shared, people_id_parse(id), &person)))
        return NULL; /* she was removed, and the guest has not noticed yet */
    return json_pack("{ss ss ss% ss%}", "person", id, "name", person.name, "user",
                     (const char *)login->user.data, login->user.size, "password",
                     (const char *)login->password.data, login->password.size);
}

static void reply(const struct question *question, struct ppn_slice text)
{
    const char *only = api_request_parameter(question->request, "person");
    json_t *logins = json_array();
    struct app_login login;
    while (json_array_size(logins) < APP_LOGINS_MAX && app_login_next(&text, &login)) {
        if (only == NULL || ppn_slice_equal(login.person, input_string(only)))
            (void)json_array_append_new(logins, login_json(question->flows, &login));
    }
    api_reply_json(question->request, json_pack("{so}", "logins", logins));
}

static void on_answer(void *context, const struct os_child_result *result)
{
    struct question question = *(struct question *)context;
    const char *problem = vm_command_problem(vm_command_end(result));
    free(context);
    question_count--;
    if (os_child_ok(result))
        reply(&question, result->out);
    else
        api_reply_error(question.request, PPN_ERROR_CONFLICT, "VM %s: %s", question.name,
                        problem != NULL ? problem : "ppn-app failed there; set the app up again");
}

static void on_gone(void *context, struct api_request *request)
{
    struct question *question = context;
    (void)request;
    os_child_kill(question->child);
    free(question);
    question_count--;
}

static enum ppn_error check(const struct node_call *call, struct ppn_failure *failure)
{
    const struct ppn_vm_info *info = &call->vm.info;
    const char *person = api_request_parameter(call->request, "person");
    if (person != NULL && people_id_parse(person) == 0)
        return ppn_fail(failure, PPN_ERROR_INVALID, "\"person\" must be the id of a person");
    if (info->config.demand.app.name[0] == '\0' || info->config.no_network)
        return ppn_fail(failure, PPN_ERROR_CONFLICT, "VM %s is no app, so it has no logins",
                        info->config.name);
    if (info->status.state != PPN_VM_RUNNING)
        return ppn_fail(failure, PPN_ERROR_CONFLICT,
                        "VM %s is %s, and only a running app tells its logins", info->config.name,
                        ppn_vm_state_name(info->status.state));
    if (question_count == QUESTIONS_MAX)
        return ppn_fail(failure, PPN_ERROR_BUSY, "too many ask for logins at once; try again");
    return PPN_OK;
}

static enum ppn_error ask(const struct node_call *call, struct question *question,
                          struct ppn_failure *failure)
{
    static const struct vm_command command = {
        .line = VM_COMMAND_AS_ROOT("/usr/local/sbin/ppn-app logins"),
        .output_max = APP_LOGINS_BYTES_MAX,
        .timeout_s = LOGINS_S};
    struct vm_guest guest;
    *question = (struct question){.flows = call->flows, .request = call->request};
    memcpy(question->name, call->vm.info.config.name, sizeof(question->name));
    enum ppn_error error = vm_host_guest(call->flows->host, &call->vm.info.id, &guest, failure);
    if (error == PPN_OK)
        error = vm_command_run(call->flows->pool->loop, &guest, &command, on_answer, question,
                               &question->child, failure);
    sodium_memzero(&guest, sizeof(guest));
    return error;
}

static void run(const struct node_call *call)
{
    struct ppn_failure failure = {.code = PPN_ERROR_NO_MEMORY, .text = "out of memory"};
    struct question *question = malloc(sizeof(*question));
    if (question == NULL || check(call, &failure) != PPN_OK ||
        ask(call, question, &failure) != PPN_OK) {
        free(question);
        api_reply_failure(call->request, &failure);
        return;
    }
    question_count++;
    api_request_watch(call->request, &(struct api_watch){.context = question, .gone = on_gone});
}

const struct node_action node_action_vm_logins = {
    .feature = PPN_FEATURE_APPS, .while_held = true, .run = run};
