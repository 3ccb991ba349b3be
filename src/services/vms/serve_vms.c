// SPDX-License-Identifier: ISC
#include <stdlib.h>

#include "api/api_request.h"
#include "node/api/action.h"
#include "node/api/remote.h"
#include "node/api/sealed.h"
#include "node/keys/keys.h"
#include "node/pool/flows.h"
#include "node/pool/pool.h"
#include "node/vms/directory.h"
#include "node/vms/own_vms.h"
#include "services/status/views.h"
#include "services/wake/core/wake_plan.h"
#include "vm/host/instance/vm_log_jobs.h"
#include "vm/host/vm_host.h"

enum { LOG_POLL_MS = 200, KEYS_RETRY_MS = 50, OFF_POLL_MS = 100, TAIL_SCAN_MAX = 1024 * 1024 };

/* ---- the machine shuts down ---- */

/* The members that could wake this machine must first learn that its owner is switching it off. */
enum { ANNOUNCE_OFF_S = 5 };

struct going_off {
    const struct node_flows *flows;
    struct api_request *request;
    struct os_timer timer;
    struct ppn_instant announced;
};

static void end_going_off(struct going_off *off)
{
    os_timer_stop(&off->timer);
    free(off);
}

static void check_whether_off(void *context)
{
    struct going_off *off = context;
    struct api_request *request = off->request;
    if (vm_host_running(node_own_vms_host(off->flows->own_vms)) > 0 ||
        !ppn_due(off->announced, os_now(off->flows->pool->loop))) {
        os_timer_after(&off->timer, ppn_ms(OFF_POLL_MS));
        return;
    }
    end_going_off(off);
    api_reply_done(request, "all VMs of this machine are off");
}

static void on_off_gone(void *context, struct api_request *)
{
    end_going_off(context);
}

/* Called when this machine shuts down. Asks its guests to shut down too, and answers when the last
 * one is off. */
static void serve_vms_off(const struct node_call *call)
{
    const struct node_flows *flows = call->flows;
    struct going_off *off = node_call_allocate(call, sizeof(*off));
    if (off == NULL)
        return;
    struct api_watch watch = {.context = off, .gone = on_off_gone};
    *off = (struct going_off){.flows = flows, .request = call->request};
    if (wake_has_mac(&flows->pool->profile.wake))
        off->announced = ppn_after(os_now(flows->pool->loop), ppn_seconds(ANNOUNCE_OFF_S));
    os_timer_init(&off->timer, flows->pool->loop, check_whether_off, off);
    api_request_watch(call->request, &watch);
    vm_host_off(node_own_vms_host(flows->own_vms));
    node_tell_self(flows->pool);
    check_whether_off(off);
}

const struct node_action node_action_vms_off = {.no_vm = true, .run = serve_vms_off};

/* ---- the serial log ---- */

struct reading {
    const struct node_flows *flows;
    struct vm_host *host;
    struct api_request *request;
    struct vm_log_read read;
    struct vm_log_job *job;
    bool follow;
    struct os_timer timer;
};

static void end_reading(struct reading *reading)
{
    vm_log_job_forget(reading->job);
    os_timer_stop(&reading->timer);
    free(reading);
}

/* The VM may have been sealed since the client began to read. */
static bool may_read_on(const struct reading *reading)
{
    struct ppn_vm_info info;
    struct ppn_failure unused;
    return !vm_host_find(reading->host, &reading->read.vm, &info) ||
           node_sealed_check_vm(reading->flows, reading->request, &info.config, &unused) == PPN_OK;
}

static void on_log(void *context, enum ppn_error error, struct ppn_slice bytes, uint64_t next)
{
    struct reading *reading = context;
    struct api_request *request = reading->request;
    reading->job = NULL;
    if (error == PPN_ERROR_BUSY) {
        os_timer_after(&reading->timer, ppn_ms(LOG_POLL_MS));
        return;
    }
    if (error != PPN_OK || (bytes.size == 0 && !reading->follow) || !may_read_on(reading)) {
        end_reading(reading);
        api_stream_end(request);
        return;
    }
    reading->read.offset = next;
    reading->read.tail_lines = 0;
    os_timer_after(&reading->timer, ppn_ms(bytes.size > 0 ? 0 : LOG_POLL_MS));
    /* This fits, because the read was limited to the free space in the stream. */
    if (bytes.size > 0)
        (void)!api_stream_bytes(request, bytes);
}

static void read_on(void *context)
{
    struct reading *reading = context;
    size_t free_bytes = api_stream_room(reading->request);
    if (free_bytes == 0 || reading->job != NULL)
        return;
    reading->read.capacity = free_bytes < VM_LOG_READ_MAX ? free_bytes : VM_LOG_READ_MAX;
    enum ppn_error error = vm_log_job_read(reading->host, &reading->read, &reading->job);
    if (error != PPN_OK)
        on_log(reading, error, ppn_slice(NULL, 0), 0);
}

static void on_writable(void *context, struct api_request *)
{
    struct reading *reading = context;
    os_timer_after(&reading->timer, ppn_ms(0));
}

static void on_gone(void *context, struct api_request *)
{
    end_reading(context);
}

struct logs {
    bool follow;
    uint32_t tail_lines; /* 0 means from the start */
};

static const struct api_field logs_parameters[] = {
    {API_BOOL(struct logs, follow, "follow")},
    {API_NUMBER(struct logs, tail_lines, "tail", API_TAIL_LINES_MAX)},
    API_FIELDS_END};

static void serve_vm_logs(const struct node_call *call)
{
    const struct node_flows *flows = call->flows;
    struct api_request *request = call->request;
    const struct logs *logs = call->arguments;
    struct vm_host *host = node_own_vms_host(flows->own_vms);
    struct reading *reading = node_call_allocate(call, sizeof(*reading));
    if (reading == NULL)
        return;
    struct api_watch watch = {.context = reading, .writable = on_writable, .gone = on_gone};
    *reading =
        (struct reading){.flows = flows, .host = host, .request = request, .follow = logs->follow};
    reading->read = (struct vm_log_read){.vm = call->vm.info.id,
                                         .tail_lines = logs->tail_lines,
                                         .tail_bytes = TAIL_SCAN_MAX,
                                         .context = reading,
                                         .done = on_log};
    os_timer_init(&reading->timer, flows->pool->loop, read_on, reading);
    api_request_watch(request, &watch);
    api_stream_begin(request, API_STREAM_BYTES);
    read_on(reading);
}

const struct node_action node_action_vm_logs = {.while_held = true,
                                                .arguments_size = sizeof(struct logs),
                                                .parameters = logs_parameters,
                                                .run = serve_vm_logs};

/* ---- the console ---- */

struct console {
    struct api_request *request;
    struct vm_viewer *viewer;
    struct os_timer retry; /* resends input that the guest has not read */
};

static void end_console(struct console *console)
{
    os_timer_stop(&console->retry);
    free(console);
}

static void offer_again(void *context)
{
    struct console *console = context;
    api_request_resume(console->request);
}

static void on_output(void *context, struct ppn_slice bytes)
{
    struct console *console = context;
    /* A viewer that does not keep up misses output, but the log has all of it. */
    (void)(api_stream_bytes(console->request, bytes) == PPN_OK);
}

static void on_console_end(void *context)
{
    struct console *console = context;
    struct api_request *request = console->request;
    end_console(console);
    api_stream_end(request);
}

static const struct vm_viewer_handler viewer_handler = {.on_output = on_output,
                                                        .on_end = on_console_end};

static size_t on_keys(void *context, struct api_request *, struct ppn_slice bytes)
{
    struct console *console = context;
    if (vm_viewer_write(console->viewer, bytes) == PPN_OK)
        return bytes.size;
    os_timer_after(&console->retry, ppn_ms(KEYS_RETRY_MS));
    return 0;
}

static void on_keys_end(void *context, struct api_request *request)
{
    struct console *console = context;
    vm_viewer_detach(console->viewer);
    end_console(console);
    api_stream_end(request);
}

static void on_console_gone(void *context, struct api_request *)
{
    struct console *console = context;
    vm_viewer_detach(console->viewer);
    end_console(console);
}

typedef enum ppn_error attach_fn(struct vm_host *host, const struct ppn_request_id *id,
                                 const struct vm_viewer_handler *handler, void *context,
                                 struct vm_viewer **viewer, struct ppn_failure *failure);

static void attach(const struct node_call *call, attach_fn *to)
{
    const struct node_flows *flows = call->flows;
    struct api_request *request = call->request;
    struct ppn_failure failure = {0};
    struct console *console = node_call_allocate(call, sizeof(*console));
    if (console == NULL)
        return;
    console->request = request;
    os_timer_init(&console->retry, flows->pool->loop, offer_again, console);
    if (to(node_own_vms_host(flows->own_vms), &call->vm.info.id, &viewer_handler, console,
           &console->viewer, &failure) != PPN_OK) {
        free(console);
        api_reply_failure(request, &failure);
        return;
    }
    struct api_watch watch = {
        .context = console, .body = on_keys, .body_end = on_keys_end, .gone = on_console_gone};
    api_request_watch(request, &watch);
    api_upgrade(request);
}

static void serve_vm_console(const struct node_call *call)
{
    attach(call, vm_host_console_attach);
}

const struct node_action node_action_vm_console = {.while_held = true, .run = serve_vm_console};

static void serve_vm_channel(const struct node_call *call)
{
    attach(call, vm_host_channel_attach);
}

const struct node_action node_action_vm_channel = {.while_held = true, .run = serve_vm_channel};
