// SPDX-License-Identifier: ISC
#pragma once

/* An API request that is answered by the runner in an app's VM. The node stores nothing about
 * it. */

#include "node/api/action.h"
#include "services/app/core/runner.h"
#include "vm/host/running/vm_command.h"

enum { APP_EXIT_OUTDATED = 77 }; /* the runner is too old for the question */

struct app_question;
/* The callback must either answer the request, or ask the runner again. */
typedef void app_answer_fn(struct app_question *question, const struct os_child_result *result);

struct app_question {
    const struct node_flows *flows;
    struct api_request *request;
    json_t *body;
    const char *person; /* the person's id; NULL if the owner is asking */
    struct ppn_request_id vm;
    char name[PPN_NAME_MAX + 1];
    struct os_child *child;
    app_answer_fn *answered;
};

/* Checks that the VM is a running app, and calls `begin`, which either answers the request or asks
 * the runner. The question is freed when no further command is sent to the runner, or when the
 * client disconnects. */
void app_question_begin(const struct node_call *call, void (*begin)(struct app_question *question));
void app_question_ask(struct app_question *question, struct vm_command command,
                      app_answer_fn *answered);
/* Answers the request with the reason why the command failed. */
void app_question_fail(const struct app_question *question, const struct os_child_result *result);
