// SPDX-License-Identifier: ISC
#include "services/app/update_work.h"

#include "lib/base/step.h"
#include "vm/net/vm_nic.h"

enum { POLL_MS = 100 };

enum update_step update_step_of(const struct update_work *work)
{
    return node_task_row(work->task);
}

const struct vm_record *update_record(const struct update_work *work)
{
    return vm_host_record(work->flows->host, node_task_vm(work->task));
}

bool update_is_nightly(const struct update_work *work)
{
    return json_is_true(json_object_get(node_task_state(work->task), "nightly"));
}

bool update_ports_closed(const struct update_work *work)
{
    return vm_nic_ports_closed(vm_host_nic(work->flows->host), work->slot);
}

void update_make_printable(char *text)
{
    for (; *text != '\0'; text++)
        if (*text < ' ' || *text > '~')
            *text = '?';
}

void update_poll(const struct update_work *work)
{
    node_task_repeat(work->task, ppn_ms(POLL_MS));
}

void update_advance(struct update_work *work, enum update_event event,
                    const struct ppn_failure *cause)
{
    enum update_step step = update_step_of(work);
    struct update_state next = update_next(step, event);
    json_t *state = json_deep_copy(node_task_state(work->task));
    struct ppn_failure told;
    if (state == NULL) {
        node_fatal(work->flows->pool, "update", "out of memory");
        return;
    }
    if (event == UPDATE_FAILED) {
        (void)ppn_fail_with(
            &told, cause->code, cause->advice, "%s %s %s", node_task_subject(work->task),
            step == UPDATE_REVERT        ? "is left half updated, because its revert failed:"
            : next.step == UPDATE_REVERT ? "was reverted to its state before the update, because"
                                         : "was not updated, because",
            cause->text);
        (void)node_task_add_failure(state, &told);
    }
    if (event == UPDATE_ONLY_PACKAGES) {
        (void)ppn_fail(&told, PPN_ERROR_REFUSED,
                       "%s received its system updates, but the newest version of its app could "
                       "not be downloaded",
                       node_task_subject(work->task));
        (void)node_task_add_failure(state, &told);
    }
    if (next.result == PPN_UPDATE_DONE && json_object_get(state, "error") != NULL)
        next.result = PPN_UPDATE_FAILED;
    (void)json_object_set_new(state, "result", json_integer(next.result));
    (void)json_object_set_new(state, "changed", json_boolean(step >= UPDATE_INSTALL));
    (void)json_object_set_new(state, "verified", json_boolean(update_is_verified(step, event)));
    work->begun = false;
    work->phase = UPDATE_TAKING;
    work->deadline = (struct ppn_instant){0};
    node_task_step(work->task, &(struct node_task_step){.row = next.step, .state = state});
}

void update_fail(struct update_work *work, enum ppn_error code, const char *cause)
{
    struct ppn_failure failure;
    (void)ppn_fail(&failure, code, "%s", cause);
    update_advance(work, UPDATE_FAILED, &failure);
}
