// SPDX-License-Identifier: ISC
#include "services/app/question.h"

#include <stdlib.h>
#include <string.h>

#include "services/devices/people/people.h"

/* People's devices may use only some of the slots, so that they cannot lock the owner out. */
enum { QUESTIONS_MAX = 24, PEOPLE_QUESTIONS_MAX = 16, ANSWER_S = 120 };

static uint32_t question_count;

static void end_if_idle(struct app_question *question)
{
    if (question->child != NULL)
        return;
    json_decref(question->body);
    free(question);
    question_count--;
}

static void on_answer(void *context, const struct os_child_result *result)
{
    struct app_question *question = context;
    question->child = NULL;
    question->answered(question, result);
    end_if_idle(question);
}

static void on_gone(void *context, struct api_request *)
{
    struct app_question *question = context;
    os_child_kill(question->child);
    question->child = NULL;
    end_if_idle(question);
}

void app_question_ask(struct app_question *question, struct vm_command command,
                      app_answer_fn *answered)
{
    struct ppn_failure failure;
    command.timeout_s = ANSWER_S;
    question->answered = answered;
    if (vm_command_run_in(question->flows->host, &question->vm, &command, on_answer, question,
                          &question->child, &failure) == PPN_OK)
        api_request_watch(question->request,
                          &(struct api_watch){.context = question, .gone = on_gone});
    else
        api_reply_failure(question->request, &failure);
}

void app_question_fail(const struct app_question *question, const struct os_child_result *result)
{
    struct api_request *request = question->request;
    const char *name = question->name, *problem = vm_command_problem(vm_command_end(result));
    if (problem != NULL)
        api_reply_error(request, PPN_ERROR_CONFLICT, "%s: %s", name,
                        question->person != NULL ? "it does not answer; try again later" : problem);
    else if (result->exit_code == APP_EXIT_BUSY)
        api_reply_error(request, PPN_ERROR_BUSY,
                        "%s is being set up or changed; try again when that has finished", name);
    else if (result->exit_code == APP_EXIT_NO_SCRIPT)
        api_reply_error(request, PPN_ERROR_NOT_FOUND, "%s has no actions", name);
    else if (result->exit_code == APP_EXIT_OUTDATED)
        api_reply_error(
            request, PPN_ERROR_UNSUPPORTED,
            "%s was set up by an older version of PPN; set the app up again, which keeps its data",
            name);
    else
        api_reply_error(
            request, PPN_ERROR_CONFLICT,
            "%s: a script of its recipe has failed; set the app up again, which keeps its data",
            name);
}

static enum ppn_error check(const struct ppn_vm_info *info, const char *person,
                            struct ppn_failure *failure)
{
    const char *name = info->config.name;
    if (person != NULL && people_id_parse(person) == 0)
        return ppn_fail(failure, PPN_ERROR_INVALID, "\"person\" must be the id of a person");
    if (info->config.demand.app.name[0] == '\0' || info->config.no_network)
        return ppn_fail(failure, PPN_ERROR_CONFLICT,
                        "VM %s is not an app, so it has no logins, status or actions", name);
    if (info->status.state == PPN_VM_STOPPED && person == NULL)
        return ppn_fail_with(
            failure, PPN_ERROR_CONFLICT, PPN_NEXT(START, name),
            "%s is stopped, and an app answers only while it is running. First: {next}", name);
    if (info->status.state != PPN_VM_RUNNING)
        return ppn_fail(failure, PPN_ERROR_CONFLICT,
                        "%s is %s, and an app answers only while it is running", name,
                        ppn_vm_state_name(info->status.state));
    if (question_count >= (person != NULL ? PEOPLE_QUESTIONS_MAX : QUESTIONS_MAX))
        return ppn_fail(failure, PPN_ERROR_BUSY,
                        "too many requests to apps are in progress; try again");
    return PPN_OK;
}

void app_question_begin(const struct node_call *call, void (*begin)(struct app_question *question))
{
    const char *person = api_request_parameter(call->request, "person");
    struct ppn_failure failure;
    if (check(&call->vm.info, person, &failure) != PPN_OK) {
        api_reply_failure(call->request, &failure);
        return;
    }
    struct app_question *question = node_call_allocate(call, sizeof(*question));
    if (question == NULL)
        return;
    *question = (struct app_question){.flows = call->flows,
                                      .request = call->request,
                                      .body = json_incref(call->body),
                                      .person = person,
                                      .vm = call->vm.info.id};
    memcpy(question->name, call->vm.info.config.name, sizeof(question->name));
    question_count++;
    begin(question);
    end_if_idle(question);
}
