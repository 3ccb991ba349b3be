// SPDX-License-Identifier: ISC
/* The API requests of the checks. Each may be repeated safely, because the IDs of VMs and tasks are
 * chosen in advance. */

#include <stdarg.h>
#include <stdio.h>

#include "lib/base/advice_json.h"
#include "lib/base/json.h"
#include "lib/model/selftest_id.h"
#include "lib/os/os_clock.h"
#include "lib/os/os_random.h"
#include "services/selftest/guest_image.h"
#include "services/selftest/selftest.h"

enum { RETRY_MS = 1000, TASK_POLL_MS = 100, NAME_DIGITS = 8 };

void selftest_new_id(char text[static PPN_UUID_TEXT])
{
    uint8_t random[10];
    os_random_bytes(random, sizeof(random));

    struct ppn_request_id id = ppn_request_id_make(os_clock_wall().unix_ms, random);
    ppn_mark_selftest_id(&id);
    ppn_request_id_text(&id, text);
}

void selftest_vm_name(const char *id, char name[static PPN_NAME_MAX + 1])
{
    (void)snprintf(name, PPN_NAME_MAX + 1, "selftest-%s", id + PPN_UUID_TEXT - 1 - NAME_DIGITS);
}

/* The only upload is the guest's disk image. */
static void send_request(struct selftest *test)
{
    struct selftest_call *call = &test->call;
    const char *body = call->body != NULL ? call->body : "";

    node_local_call_send(&call->local, call->method, call->target,
                         call->method == API_PUT ? selftest_image()
                                                 : ppn_slice(body, strlen(body)));
}

static bool is_transient(enum ppn_error error)
{
    return error == PPN_ERROR_BUSY || error == PPN_ERROR_UNREACHABLE || error == PPN_ERROR_CLOSED ||
           error == PPN_ERROR_TIMEOUT;
}

static void on_answer(void *context, json_t *answer, const struct ppn_failure *failure)
{
    struct selftest *test = context;
    if (failure != NULL)
        test->waiting = *failure;

    if (failure == NULL || test->call.may_fail)
        test->call.then(test, answer);
    else if (is_transient(failure->code))
        selftest_wait(test, ppn_ms(RETRY_MS), send_request);
    else
        selftest_fail(test, failure);
}

void selftest_open_calls(struct selftest *test)
{
    test->call.local = (struct node_local_call){
        .flows = test->flows, .actor = test->actor, .context = test, .answered = on_answer};
}

/* The console is closed, because a request may restart or move the guest. */
__attribute__((format(printf, 5, 0))) static void begin(struct selftest *test,
                                                        enum api_method method, json_t *body,
                                                        selftest_answer_fn *then,
                                                        const char *format, va_list arguments)
{
    struct selftest_call *call = &test->call;
    size_t prefix = (size_t)snprintf(call->target, sizeof(call->target), "/v1/");
    (void)vsnprintf(call->target + prefix, sizeof(call->target) - prefix, format, arguments);

    selftest_close_console(test);
    selftest_close_call(test);
    call->method = method;
    call->then = then;
    call->may_fail = false;
    call->body = body != NULL ? json_dumps(body, JSON_COMPACT) : NULL;
    json_decref(body);

    send_request(test);
}

void selftest_call(struct selftest *test, enum api_method method, json_t *body,
                   selftest_answer_fn *then, const char *format, ...)
{
    va_list arguments;

    va_start(arguments, format);
    begin(test, method, body, then, format, arguments);
    va_end(arguments);
}

void selftest_try(struct selftest *test, enum api_method method, json_t *body,
                  selftest_answer_fn *then, const char *format, ...)
{
    va_list arguments;

    va_start(arguments, format);
    begin(test, method, body, then, format, arguments);
    va_end(arguments);
    test->call.may_fail = true;
}

static void on_task(struct selftest *test, const json_t *answer)
{
    const json_t *task = json_object_get(answer, "task");
    struct ppn_failure failure;

    if (ppn_failure_read(json_object_get(task, "error"), "code", "message", &failure)) {
        selftest_fail(test, &failure);
    } else if (ppn_json_flag(task, "finished")) {
        test->call.after_task(test, json_object_get(task, "result"));
    } else if (test->call.method == API_GET) {
        (void)ppn_fail(&test->waiting, PPN_ERROR_TIMEOUT, "the task is still at \"%s\"",
                       ppn_json_text(task, "text"));
        selftest_wait(test, ppn_ms(TASK_POLL_MS), send_request);
    } else {
        selftest_call(test, API_GET, NULL, on_task, "tasks/%s?node=%s", ppn_json_text(task, "id"),
                      ppn_json_text(task, "node_id"));
    }
}

void selftest_run_task(struct selftest *test, json_t *body, selftest_answer_fn *then,
                       const char *format, ...)
{
    char id[PPN_UUID_TEXT];
    va_list arguments;

    selftest_new_id(id);
    if (json_object_get(body, "id") == NULL)
        (void)ppn_json_put(body, "id", json_string(id));
    test->call.after_task = then;

    va_start(arguments, format);
    begin(test, API_POST, body, on_task, format, arguments);
    va_end(arguments);
}
