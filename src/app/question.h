// SPDX-License-Identifier: ISC
#pragma once

/* A request that an app's runner answers. The node stores nothing of it. */

#include "app/core/runner.h"
#include "node/api/action.h"
#include "vm/host/vm_command.h"

enum { APP_EXIT_OUTDATED = 77 }; /* the runner is too old for the question */

struct app_question;
/* It answers the request, or asks again. */
typedef void app_answer_fn(struct app_question *question, const struct os_child_result *result);

struct app_question {
    const struct node_flows *flows;
    struct api_request *request;
    json_t *body;
    const char *person; /* her id; NULL: the owner asks */
    struct ppn_request_id vm;
    char name[PPN_NAME_MAX + 1];
    struct os_child *child;
    app_answer_fn *answered;
};

/* Checks that the VM is a running app, and calls `begin`, which answers the request or asks. The
 * question is freed when nothing more is asked, or when the asker leaves. */
void app_question_begin(const struct node_call *call, void (*begin)(struct app_question *question));
void app_question_ask(struct app_question *question, struct vm_command command,
                      app_answer_fn *answered);
/* Answers why the command has failed. */
void app_question_fail(const struct app_question *question, const struct os_child_result *result);
