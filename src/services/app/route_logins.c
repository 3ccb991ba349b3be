// SPDX-License-Identifier: ISC
#include "lib/input/text.h"
#include "services/app/core/logins.h"
#include "services/app/question.h"
#include "services/devices/people/people.h"

/* GET /v1/vms/VM/logins asks the guest each time, so no machine stores a password. With ?person=ID
 * it returns only that person's logins. The node that a person's device connects to requires that
 * person's own id (node_allows_person). */

static json_t *login_json(const struct node_flows *flows, const struct app_login *login)
{
    char id[PEOPLE_ID_DIGITS + 1];
    struct person person = {.name = ""};
    if (!input_copy(id, sizeof(id), login->person) ||
        (id[0] != '\0' && !people_find(flows->shared, people_id_parse(id), &person)))
        return NULL; /* the person was removed, and the guest has not noticed yet */
    return json_pack("{ss ss ss% ss% sb}", "person", id, "name", person.name, "user",
                     (const char *)login->user.data, login->user.size, "password",
                     (const char *)login->password.data, login->password.size, "changed",
                     login->password.size == 0);
}

static void reply(struct app_question *question, const struct os_child_result *result)
{
    const char *only = question->person;
    struct ppn_slice text = result->out;
    if (!os_child_ok(result)) {
        app_question_fail(question, result);
        return;
    }
    json_t *logins = json_array();
    struct app_login login;
    while (json_array_size(logins) < APP_LOGINS_MAX && app_login_next(&text, &login)) {
        if (only == NULL || ppn_slice_equal(login.person, input_string(only)))
            (void)json_array_append_new(logins, login_json(question->flows, &login));
    }
    api_reply_json(question->request, json_pack("{so}", "logins", logins));
}

static void ask(struct app_question *question)
{
    app_question_ask(question,
                     (struct vm_command){.line = VM_COMMAND_AS_ROOT(APP_RUNNER " logins"),
                                         .output_max = APP_LOGINS_BYTES_MAX},
                     reply);
}

static void run(const struct node_call *call)
{
    app_question_begin(call, ask);
}

const struct node_action node_action_vm_logins = {.while_held = true, .run = run};
