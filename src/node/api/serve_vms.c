// SPDX-License-Identifier: ISC
#include <stdlib.h>
#include <string.h>

#include "api/api_json.h"
#include "api/api_request.h"
#include "node/api/flows.h"
#include "node/api/remote.h"
#include "node/api/serve_internal.h"
#include "node/api/views.h"
#include "node/keys/keys.h"
#include "node/vms/directory.h"
#include "node/vms/own_vms.h"
#include "vm/host/vm_host.h"
#include "vm/host/vm_log_jobs.h"

enum {
    LOG_POLL_MS = 200,
    KEYS_RETRY_MS = 50,
    OFF_POLL_MS = 100,
    WRITE_POLL_MS = 10,
    WRITE_PATIENCE_S = 10,
    SHUTDOWN_PATIENCE_S = 15, /* with the write, less than a client of 0.2.0 waits */
    TAIL_SCAN_MAX = 1024 * 1024
};

/* A thief who boots a laptop at home must not use its rights on the encrypted VMs of others. */
static bool may_handle(const struct node_flows *flows, struct api_request *request,
                       const struct node_vm *vm)
{
    struct api_asker asker = api_request_asker(request);
    struct ppn_failure failure;
    if (asker.local || !vm->info.config.demand.encrypted ||
        node_keys_allows(flows->keys, &asker.member, &failure) == PPN_OK)
        return true;
    api_reply_failure(request, &failure);
    return false;
}

bool node_serve_is_here(const struct node_flows *flows, struct api_request *request,
                        const char *name, const struct node_vm *vm)
{
    struct api_asker asker = api_request_asker(request);
    struct gossip_member member;
    char scratch[PPN_FINGERPRINT_TEXT];
    bool here = ppn_node_id_equal(&vm->node, &flows->pool->identity.id);
    if (!asker.local && (!here || !node_vm_allows(flows->pool, &vm->info, &asker.member))) {
        api_reply_error(request, PPN_ERROR_NOT_FOUND, "no VM %s of yours on %s; see ppn ps", name,
                        flows->pool->name);
        return false;
    }
    if (here)
        return may_handle(flows, request, vm);
    if (node_gossip_member(flows->pool, &vm->node, &member) != PPN_OK ||
        member.state == GOSSIP_DEAD || member.state == GOSSIP_UNREACHABLE ||
        member.state == GOSSIP_LEFT) {
        const char *on = node_member_name(flows->pool, &vm->node, scratch);
        if (node_vm_has_copy(vm))
            api_reply_error(request, PPN_ERROR_UNREACHABLE,
                            "VM %s is on %s, which cannot be reached. If it is dead, start the VM "
                            "from its copy: ppn takeover %s. To give the VM up: ppn rm --lost %s",
                            name, on, on, name);
        else
            api_reply_error(request, PPN_ERROR_UNREACHABLE,
                            "VM %s is on %s, which cannot be reached; try again when it is back. "
                            "If it is gone permanently, remove the VM: ppn rm --lost %s",
                            name, on, name);
        return false;
    }
    node_remote_forward(flows->remote, request, &vm->node);
    return false;
}

/* A member without `operate` cannot reserve a name. A person who types that name may mean another
 * VM, and might type a password into the wrong one. */
static void refuse_foreign(const struct node_flows *flows, struct api_request *request,
                           const struct node_vm *vm)
{
    char scratch[PPN_FINGERPRINT_TEXT], id[PPN_UUID_TEXT];
    struct node_member requester;
    ppn_request_id_text(&vm->info.id, id);
    if (!node_member_now(flows->pool, ppn_vm_requester(&vm->info.ownership), &requester) ||
        node_member_operates(flows->pool, &requester.id)) {
        api_reply_error(
            request, PPN_ERROR_CONFLICT,
            "the name of the VM %s on %s was signed by a machine that was revoked, or "
            "may not handle all VMs; if you mean that VM, sign it anew: ppn rename %s %s",
            vm->info.config.name, node_member_name(flows->pool, &vm->node, scratch), id,
            vm->info.config.name);
        return;
    }
    api_reply_error(request, PPN_ERROR_CONFLICT,
                    "the VM %s was asked for by %s, which may not handle all VMs; if you mean it, "
                    "name it by its id: %s",
                    vm->info.config.name,
                    node_member_name(flows->pool, ppn_vm_requester(&vm->info.ownership), scratch),
                    id);
}

bool node_serve_which(const struct node_flows *flows, struct api_request *request,
                      const struct api_vm_ref *ref, struct node_vm *vm)
{
    enum ppn_error error = PPN_ERROR_NOT_FOUND;
    if (ref->is_id)
        error = node_vm_by_id(flows->directory, &ref->id, vm);
    if (error == PPN_ERROR_NOT_FOUND) {
        error = node_vm_by_name(flows->directory, ref->text, vm);
        if (error == PPN_OK && !node_vm_trusted(flows->pool, vm)) {
            refuse_foreign(flows, request, vm);
            return false;
        }
    }
    if (error == PPN_ERROR_CONFLICT)
        api_reply_error(request, error,
                        "several VMs are named %s; use the id that ppn ps --json shows", ref->text);
    else if (error != PPN_OK)
        api_reply_error(request, error, "no VM %s; see ppn ps", ref->text);
    return error == PPN_OK;
}

bool node_serve_find(const struct node_flows *flows, struct api_request *request,
                     const struct api_vm_ref *ref, struct node_vm *vm)
{
    struct api_asker asker = api_request_asker(request);
    if (asker.local)
        return node_serve_which(flows, request, ref, vm) &&
               node_serve_is_here(flows, request, ref->text, vm);
    if (node_vm_of(flows->directory, &asker.member, ref, vm) == PPN_OK)
        return may_handle(flows, request, vm);
    api_reply_error(request, PPN_ERROR_NOT_FOUND, "no VM %s of yours on %s; see ppn ps", ref->text,
                    flows->pool->name);
    return false;
}

const char node_serve_removed[] = "removed";

/* An answer that waits until the change of the VM is on the disk. */
struct outcome {
    const struct node_flows *flows;
    struct api_request *request;
    struct node_vm vm;
    const char *done; /* the text of the answer; NULL: answer with the VM */
    struct ppn_instant until;
    struct ppn_instant shutdown_until; /* a removal waits for its guest */
    struct os_timer timer;
};

static void end_outcome(struct outcome *outcome)
{
    os_timer_stop(&outcome->timer);
    free(outcome);
}

static void on_outcome_gone(void *context, struct api_request *request)
{
    (void)request;
    end_outcome(context);
}

static void look_at_outcome(void *context)
{
    static struct node_view_buffer buffer;
    struct outcome *outcome = context;
    const struct node_flows *flows = outcome->flows;
    struct vm_host *host = node_own_vms_host(flows->own_vms);
    struct api_request *request = outcome->request;
    struct node_vm vm = outcome->vm;
    const char *done = outcome->done;
    struct api_vm_view view;
    struct ppn_instant now = os_now(flows->pool->loop);
    bool shuts_down = done == node_serve_removed && vm_host_find(host, &vm.info.id, &vm.info) &&
                      vm.info.status.state == PPN_VM_STOPPING;
    if (shuts_down && !ppn_due(outcome->shutdown_until, now)) {
        outcome->until = ppn_after(now, ppn_seconds(WRITE_PATIENCE_S));
        os_timer_after(&outcome->timer, ppn_ms(OFF_POLL_MS));
        return;
    }
    bool written = vm_host_written(host, &vm.info.id);
    if (!written && !ppn_due(outcome->until, now)) {
        os_timer_after(&outcome->timer, ppn_ms(WRITE_POLL_MS));
        return;
    }
    end_outcome(outcome);
    if (!written) {
        api_reply_error(request, PPN_ERROR_IO, "VM %s: it cannot be recorded: %s",
                        vm.info.config.name, vm_host_warning(host));
        return;
    }
    if (done != NULL) {
        done = shuts_down ? "removed as soon as its guest has shut down" : done;
        node_serve_replicated(flows, request, &vm,
                              json_pack("{sb ss}", "ok", true, "message", done));
        return;
    }
    (void)vm_host_find(host, &vm.info.id, &vm.info);
    node_view_vm(flows, &vm, &buffer, &view);
    node_serve_replicated(flows, request, &vm, json_pack("{so}", "vm", api_json_vm(&view)));
}

void node_serve_outcome(const struct node_flows *flows, struct api_request *request,
                        const struct node_vm *vm, enum ppn_error error, const char *done)
{
    bool why = vm->info.status.reason[0] != '\0';
    if (error == PPN_ERROR_CONFLICT) {
        api_reply_error(request, error, "VM %s is %s%s%s%s: this cannot be done to it now",
                        vm->info.config.name, ppn_vm_state_name(vm->info.status.state),
                        why ? " (" : "", vm->info.status.reason, why ? ")" : "");
        return;
    }
    struct outcome *outcome = error == PPN_OK ? calloc(1, sizeof(*outcome)) : NULL;
    if (outcome == NULL) {
        error = error == PPN_OK ? PPN_ERROR_NO_MEMORY : error;
        api_reply_error(request, error, "VM %s: %s", vm->info.config.name, ppn_error_text(error));
        return;
    }
    struct api_watch watch = {.context = outcome, .gone = on_outcome_gone};
    *outcome = (struct outcome){.flows = flows, .request = request, .vm = *vm, .done = done};
    outcome->until = ppn_after(os_now(flows->pool->loop), ppn_seconds(WRITE_PATIENCE_S));
    outcome->shutdown_until =
        ppn_after(os_now(flows->pool->loop), ppn_seconds(SHUTDOWN_PATIENCE_S));
    os_timer_init(&outcome->timer, flows->pool->loop, look_at_outcome, outcome);
    api_request_watch(request, &watch);
    look_at_outcome(outcome);
}

/* ---- the machine shuts down ---- */

struct going_off {
    const struct node_flows *flows;
    struct api_request *request;
    struct os_timer timer;
};

static void end_going_off(struct going_off *off)
{
    os_timer_stop(&off->timer);
    free(off);
}

static void look_whether_off(void *context)
{
    struct going_off *off = context;
    struct api_request *request = off->request;
    if (vm_host_running(node_own_vms_host(off->flows->own_vms)) > 0) {
        os_timer_after(&off->timer, ppn_ms(OFF_POLL_MS));
        return;
    }
    end_going_off(off);
    api_reply_done(request, "all VMs of this machine are off");
}

static void on_off_gone(void *context, struct api_request *request)
{
    (void)request;
    end_going_off(context);
}

void node_serve_vms_off(void *context, struct api_request *request)
{
    const struct node_flows *flows = context;
    struct going_off *off = calloc(1, sizeof(*off));
    if (off == NULL) {
        api_reply_error(request, PPN_ERROR_NO_MEMORY, "out of memory");
        return;
    }
    struct api_watch watch = {.context = off, .gone = on_off_gone};
    *off = (struct going_off){.flows = flows, .request = request};
    os_timer_init(&off->timer, flows->pool->loop, look_whether_off, off);
    api_request_watch(request, &watch);
    vm_host_off(node_own_vms_host(flows->own_vms));
    look_whether_off(off);
}

/* ---- the serial log ---- */

struct reading {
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

static void on_log(void *context, enum ppn_error error, struct ppn_slice bytes, uint64_t next)
{
    struct reading *reading = context;
    struct api_request *request = reading->request;
    reading->job = NULL;
    if (error == PPN_ERROR_BUSY) {
        os_timer_after(&reading->timer, ppn_ms(LOG_POLL_MS));
        return;
    }
    if (error != PPN_OK || (bytes.size == 0 && !reading->follow)) {
        end_reading(reading);
        api_stream_end(request);
        return;
    }
    reading->read.offset = next;
    reading->read.tail_lines = 0;
    os_timer_after(&reading->timer, ppn_ms(bytes.size > 0 ? 0 : LOG_POLL_MS));
    /* The room was there when the read began. */
    if (bytes.size > 0)
        (void)!api_stream_bytes(request, bytes);
}

static void read_on(void *context)
{
    struct reading *reading = context;
    size_t room = api_stream_room(reading->request);
    if (room == 0 || reading->job != NULL)
        return;
    reading->read.capacity = room < VM_LOG_READ_MAX ? room : VM_LOG_READ_MAX;
    enum ppn_error error = vm_log_job_read(reading->host, &reading->read, &reading->job);
    if (error != PPN_OK)
        on_log(reading, error, ppn_slice(NULL, 0), 0);
}

static void on_writable(void *context, struct api_request *request)
{
    struct reading *reading = context;
    (void)request;
    os_timer_after(&reading->timer, ppn_ms(0));
}

static void on_gone(void *context, struct api_request *request)
{
    (void)request;
    end_reading(context);
}

void node_serve_vm_logs(void *context, struct api_request *request, const struct api_logs *logs)
{
    const struct node_flows *flows = context;
    struct vm_host *host = node_own_vms_host(flows->own_vms);
    struct node_vm vm;
    if (!node_serve_find(flows, request, &logs->vm, &vm))
        return;
    struct reading *reading = calloc(1, sizeof(*reading));
    if (reading == NULL) {
        api_reply_error(request, PPN_ERROR_NO_MEMORY, "out of memory");
        return;
    }
    struct api_watch watch = {.context = reading, .writable = on_writable, .gone = on_gone};
    *reading = (struct reading){.host = host, .request = request, .follow = logs->follow};
    reading->read = (struct vm_log_read){.vm = vm.info.id,
                                         .tail_lines = logs->tail_lines,
                                         .tail_bytes = TAIL_SCAN_MAX,
                                         .context = reading,
                                         .done = on_log};
    os_timer_init(&reading->timer, flows->pool->loop, read_on, reading);
    api_request_watch(request, &watch);
    api_stream_begin(request, API_STREAM_BYTES);
    read_on(reading);
}

/* ---- the console ---- */

struct console {
    struct api_request *request;
    struct vm_viewer *viewer;
    struct os_timer retry; /* the guest did not read: offer the keys again */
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
    /* A viewer that does not keep up misses output: the log has all of it. */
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

static size_t on_keys(void *context, struct api_request *request, struct ppn_slice bytes)
{
    struct console *console = context;
    (void)request;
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

static void on_console_gone(void *context, struct api_request *request)
{
    struct console *console = context;
    (void)request;
    vm_viewer_detach(console->viewer);
    end_console(console);
}

typedef enum ppn_error attach_fn(struct vm_host *host, const struct ppn_request_id *id,
                                 const struct vm_viewer_handler *handler, void *context,
                                 struct vm_viewer **viewer, struct ppn_failure *failure);

static void attach(const struct node_flows *flows, struct api_request *request,
                   const struct api_vm_ref *ref, attach_fn *to)
{
    struct ppn_failure failure = {0};
    struct node_vm vm;
    if (!node_serve_find(flows, request, ref, &vm))
        return;
    struct console *console = calloc(1, sizeof(*console));
    if (console == NULL) {
        api_reply_error(request, PPN_ERROR_NO_MEMORY, "out of memory");
        return;
    }
    console->request = request;
    os_timer_init(&console->retry, flows->pool->loop, offer_again, console);
    if (to(node_own_vms_host(flows->own_vms), &vm.info.id, &viewer_handler, console,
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

void node_serve_vm_console(void *context, struct api_request *request, const struct api_vm_ref *ref)
{
    attach(context, request, ref, vm_host_console_attach);
}

void node_serve_vm_channel(void *context, struct api_request *request, const struct api_vm_ref *ref)
{
    attach(context, request, ref, vm_host_channel_attach);
}
