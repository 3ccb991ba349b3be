// SPDX-License-Identifier: ISC
#include "vm/host/running/vm_screen.h"

#include <stdlib.h>
#include <unistd.h>

#include "lib/base/step.h"
#include "lib/os/os_stream.h"
#include "vm/host/state/vm_shared.h"
#include "vm/host/state/vm_state.h"
#include "vm/qemu/vm_argv.h"

#define FD_NAME "screen"

struct vm_screen_opening {
    struct vm_host *host;
    struct ppn_request_id id;
    struct vm_qmp_call pass, call;
    int fd; /* the viewer's end; -1 until it is created */
    vm_screen_fn *done;
    void *context;
};

void vm_screen_cancel(struct vm_screen_opening *opening)
{
    vm_qmp_cancel(&opening->pass);
    vm_qmp_cancel(&opening->call);
    if (opening->fd >= 0)
        close(opening->fd);
    free(opening);
}

static void finish(struct vm_screen_opening *opening, const struct ppn_failure *failure)
{
    vm_screen_fn *done = opening->done;
    void *context = opening->context;
    int fd = failure ? -1 : opening->fd;
    if (!failure)
        opening->fd = -1;
    vm_screen_cancel(opening);
    done(context, fd, failure);
}

static void fail(struct vm_screen_opening *opening, const struct ppn_failure *cause)
{
    struct ppn_failure failure;
    (void)ppn_fail_with(&failure, cause->code, cause->advice,
                        "cannot show its screen now: %s; try again", cause->text);
    finish(opening, &failure);
}

static void on_passed(void *context, json_t *, const struct ppn_failure *failure)
{
    if (failure)
        fail(context, failure);
}

static void on_added(void *context, json_t *, const struct ppn_failure *failure)
{
    if (failure)
        fail(context, failure);
    else
        finish(context, NULL);
}

/* Both commands are sent at once, so that the commands for another viewer cannot come between
 * them. */
static void add_viewer(struct vm_screen_opening *opening)
{
    const struct vm_instance *instance = vm_instance_find(opening->host, &opening->id);
    struct vm_qmp *qmp = instance ? instance->qmp : NULL;
    struct ppn_failure failure;
    int fds[2];
    if (os_stream_pair(fds, &failure)) {
        fail(opening, &failure);
        return;
    }
    opening->fd = fds[0];
    struct vm_qmp_command pass = {.name = "getfd",
                                  .arguments = json_pack("{s:s}", "fdname", FD_NAME),
                                  .fd = fds[1],
                                  .done = on_passed,
                                  .context = opening};
    struct vm_qmp_command add = {.name = "add_client",
                                 .arguments =
                                     json_pack("{s:s, s:s}", "protocol", "vnc", "fdname", FD_NAME),
                                 .done = on_added,
                                 .context = opening};
    vm_qmp_execute(&opening->pass, opening->host->loop, qmp, &pass);
    vm_qmp_execute(&opening->call, opening->host->loop, qmp, &add);
    close(fds[1]);
}

/* A QEMU without a VNC server would accept the viewer and never answer, so that is checked. */
static void on_servers(void *context, json_t *result, const struct ppn_failure *cause)
{
    const json_t *server = json_array_get(result, 0);
    struct ppn_failure failure;
    if (cause) {
        fail(context, cause);
    } else if (!server) {
        (void)ppn_fail_with(&failure, PPN_ERROR_CONFLICT,
                            PPN_NEXT_OR(PPN_STEP(RESTART), PPN_STEP(CONSOLE)),
                            "has no screen yet, because an older version of PPN started it; it "
                            "gets one with {next}, and {other} works now");
        finish(context, &failure);
    } else if (json_array_size(json_object_get(server, "clients")) >= VM_SCREEN_VIEWERS_MAX) {
        (void)ppn_fail(&failure, PPN_ERROR_FULL,
                       "already shows its screen to %d viewers; close one of them",
                       VM_SCREEN_VIEWERS_MAX);
        finish(context, &failure);
    } else {
        add_viewer(context);
    }
}

enum ppn_error vm_screen_open(struct vm_host *host, const struct ppn_request_id *id,
                              vm_screen_fn *done, void *context, struct vm_screen_opening **out,
                              struct ppn_failure *failure)
{
    const struct vm_instance *instance = vm_instance_find(host, id);
    if (!instance || instance->vm.process == VM_PROCESS_NONE)
        return ppn_fail_with(failure, PPN_ERROR_CONFLICT,
                             PPN_NEXT(START, instance ? instance->vm.record.config.name : NULL),
                             "is not running, so it has no screen; see {next}");
    if (!vm_qmp_negotiated(instance->qmp))
        return ppn_fail(failure, PPN_ERROR_BUSY,
                        "is starting, or its QEMU does not answer; try again in a moment");
    struct vm_screen_opening *opening = calloc(1, sizeof(*opening));
    if (!opening)
        return ppn_fail(failure, PPN_ERROR_NO_MEMORY, "cannot show its screen: out of memory");
    *opening = (struct vm_screen_opening){
        .host = host, .id = *id, .fd = -1, .done = done, .context = context};
    struct vm_qmp_command ask = {
        .name = "query-vnc-servers", .done = on_servers, .context = opening};
    vm_qmp_execute(&opening->call, host->loop, instance->qmp, &ask);
    *out = opening;
    return PPN_OK;
}
