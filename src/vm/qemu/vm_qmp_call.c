// SPDX-License-Identifier: ISC
#include "vm/qemu/vm_qmp_call.h"

#include <stdlib.h>
#include <string.h>

#include "lib/base/assert.h"
#include "lib/os/os_linger.h"
#include "lib/os/os_stream.h"
#include "vm/qemu/vm_output.h"
#include "vm/qemu/vm_qmp_internal.h"
#include "vm/qemu/vm_qmp_linger.h"

enum { FIRST_ID = 1000 }; /* above the ids that vm_qmp.c uses */
enum { MEASURE_AFTER_MS = 250 };

void vm_qmp_cancel(struct vm_qmp_call *call)
{
    if (call->timer.loop)
        os_timer_stop(&call->timer);
    for (size_t i = 0; call->qmp && i < VM_QMP_CALLS_MAX; i++)
        if (call->qmp->calls[i] == call)
            call->qmp->calls[i] = NULL;
    call->qmp = NULL;
}

static void fail_soon(struct vm_qmp_call *call, enum ppn_error error)
{
    vm_qmp_cancel(call);
    call->error = error;
    os_timer_after(&call->timer, ppn_ms(0));
}

void vm_qmp_set_process(struct vm_qmp *qmp, pid_t pid)
{
    qmp->pid = pid;
}

/* The first window begins only after MEASURE_AFTER_MS, so that quick commands cost nothing. */
static bool keeps_waiting(struct vm_qmp_call *call)
{
    if (!call->qmp || call->stall.window.ns == 0)
        return false;
    if (call->stall.pid != 0)
        return !os_stall_detected(&call->stall);

    call->stall.pid = call->qmp->pid;
    os_stall_begin(&call->stall);
    return true;
}

static void on_timer(void *context)
{
    struct vm_qmp_call *call = context;
    struct ppn_failure failure;
    if (keeps_waiting(call)) {
        os_timer_after(&call->timer, call->stall.window);
        return;
    }

    vm_qmp_cancel(call);
    if (call->on_event) {
        call->on_event(call->context, NULL, NULL);
        return;
    }
    if (call->error == PPN_ERROR_TIMEOUT)
        (void)ppn_fail(&failure, call->error, "QEMU did not answer in time");
    else if (call->error == PPN_ERROR_CLOSED)
        (void)ppn_fail(&failure, call->error, "QEMU has ended, or cannot be reached");
    else
        (void)ppn_fail(&failure, call->error, "QEMU does not accept commands: %s",
                       ppn_error_text(call->error));
    call->done(call->context, NULL, &failure);
}

/* QEMU may send us the answer to an earlier daemon's last command. Ids are taken from the monotonic
 * clock, so that ours never equal that daemon's. */
static int64_t next_id(struct vm_qmp *qmp)
{
    int64_t now = FIRST_ID + os_now(qmp->loop).ns / 1000;
    qmp->last_id = now > qmp->last_id ? now : qmp->last_id + 1;
    return qmp->last_id;
}

static enum ppn_error enter(struct vm_qmp_call *call, struct os_loop *loop, struct vm_qmp *qmp)
{
    os_timer_init(&call->timer, loop, on_timer, call);
    if (!qmp || qmp->closed)
        return PPN_ERROR_CLOSED;
    for (size_t i = 0; qmp->negotiated && i < VM_QMP_CALLS_MAX; i++) {
        if (qmp->calls[i])
            continue;
        qmp->calls[i] = call;
        call->qmp = qmp;
        call->id = next_id(qmp);
        return PPN_OK;
    }
    return PPN_ERROR_BUSY;
}

static enum ppn_error send_command(const struct vm_qmp_call *call,
                                   const struct vm_qmp_command *command)
{
    json_t *root = json_pack("{s:s, s:O*, s:I}", "execute", command->name, "arguments",
                             command->arguments, "id", (json_int_t)call->id);
    char *text = root ? json_dumps(root, JSON_COMPACT) : NULL;
    json_decref(root);
    if (!text)
        return PPN_ERROR_NO_MEMORY;
    struct ppn_slice line = ppn_slice(text, strlen(text) + 1);
    text[line.size - 1] = '\n';
    enum ppn_error error = command->fd > 0
                               ? os_stream_write_fd(call->qmp->stream, line, command->fd)
                               : os_stream_write(call->qmp->stream, line);
    free(text);
    return error == PPN_ERROR_FULL ? PPN_ERROR_BUSY : error;
}

void vm_qmp_execute(struct vm_qmp_call *call, struct os_loop *loop, struct vm_qmp *qmp,
                    const struct vm_qmp_command *command)
{
    PPN_ASSERT(command->name && command->done);
    vm_qmp_cancel(call);
    *call = (struct vm_qmp_call){
        .done = command->done, .context = command->context, .error = PPN_ERROR_TIMEOUT};
    enum ppn_error error = enter(call, loop, qmp);
    if (!error)
        error = send_command(call, command);
    json_decref(command->arguments);
    if (error) {
        fail_soon(call, error);
        return;
    }

    struct ppn_duration timeout =
        command->timeout.ns > 0 ? command->timeout : ppn_seconds(VM_QMP_TIMEOUT_S);
    if (command->patient && qmp->pid > 0) {
        call->stall.window = timeout;
        timeout = ppn_ms(MEASURE_AFTER_MS);
    }
    os_timer_after(&call->timer, timeout);
}

/* QEMU reads the newline after a command only when it has run that command. */
bool vm_qmp_linger(const struct vm_qmp *qmp)
{
    return !qmp->closed && os_stream_linger(qmp->stream, ppn_seconds(1));
}

void vm_qmp_watch(struct vm_qmp_call *call, struct os_loop *loop, struct vm_qmp *qmp,
                  vm_qmp_event_fn *on_event, void *context)
{
    PPN_ASSERT(on_event);
    vm_qmp_cancel(call);
    *call = (struct vm_qmp_call){.on_event = on_event, .context = context};
    enum ppn_error error = enter(call, loop, qmp);
    if (error)
        fail_soon(call, error);
}

static void answer(struct vm_qmp_call *call, const struct vm_qmp_message *message, json_t *root)
{
    struct ppn_failure failure;
    vm_qmp_cancel(call);
    if (message->kind == VM_QMP_RETURN) {
        call->done(call->context, json_object_get(root, "return"), NULL);
        return;
    }
    (void)vm_output_fail(&failure, PPN_ERROR_REFUSED, "QEMU", message->text);
    call->done(call->context, NULL, &failure);
}

static bool wants(const struct vm_qmp_call *call, const struct vm_qmp_message *message)
{
    if (call->on_event)
        return message->kind == VM_QMP_EVENT;
    return (message->kind == VM_QMP_RETURN || message->kind == VM_QMP_ERROR) &&
           message->id == call->id;
}

void vm_qmp_calls_dispatch(struct vm_qmp *qmp, struct ppn_slice line)
{
    const struct vm_qmp_message *message = &qmp->message;
    int64_t last_id = qmp->last_id; /* calls that a callback adds must not get this message */
    json_t *root = NULL;
    for (size_t i = 0; i < VM_QMP_CALLS_MAX; i++) {
        struct vm_qmp_call *call = qmp->calls[i];
        if (!call || call->id > last_id || !wants(call, message))
            continue;
        if (!root)
            root = json_loadb((const char *)line.data, line.size, JSON_ALLOW_NUL, NULL);
        if (!root)
            return; /* out of memory; a command times out */
        if (call->on_event)
            call->on_event(call->context, message->word, json_object_get(root, "data"));
        else
            answer(call, message, root);
    }
    json_decref(root);
}

void vm_qmp_calls_end(struct vm_qmp *qmp)
{
    for (size_t i = 0; i < VM_QMP_CALLS_MAX; i++)
        if (qmp->calls[i])
            fail_soon(qmp->calls[i], PPN_ERROR_CLOSED);
}
