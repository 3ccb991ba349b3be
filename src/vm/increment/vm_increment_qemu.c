// SPDX-License-Identifier: ISC
/* Connects a session to a QEMU, and removes the jobs, nodes and bitmaps that rounds leave there. */

#include <fcntl.h>
#include <stdio.h>
#include <unistd.h>

#include "lib/base/assert.h"
#include "lib/base/json.h"
#include "lib/os/os_file.h"
#include "vm/host/state/vm_resources.h"
#include "vm/increment/vm_checksums.h"
#include "vm/increment/vm_increment_session.h"
#include "vm/json/vm_json.h"
#include "vm/qemu/vm_output.h"

enum { QUIT_S = 30 }; /* time for QEMU to store the bitmaps, which a kill would lose */

/* The first slot has no number. The names must not change, because a QEMU outlives an upgrade and
 * its leftovers are found by name. It also outlives a return to the previous release, so a round
 * may leave only what that release's remove_one deletes, in the same order. */
struct vm_session_names vm_session_names(uint32_t slot)
{
    struct vm_session_names names;
    (void)snprintf(names.target, sizeof(names.target), "increment%.0u", slot % 10);
    (void)snprintf(names.filter, sizeof(names.filter), "fleecing%.0u", slot % 10);
    (void)snprintf(names.marks, sizeof(names.marks), "marks%.0u", slot % 10);
    (void)snprintf(names.resync, sizeof(names.resync), VM_BITMAP_RESYNC "%.0u", slot % 10);
    return names;
}

void vm_session_file(const char *consumer, const char *suffix, char name[static VM_INCREMENT_FILE])
{
    int length = snprintf(name, VM_INCREMENT_FILE, VM_INCREMENT_PREFIX "%s%s", consumer, suffix);
    PPN_ASSERT(length > 0 && length < VM_INCREMENT_FILE);
}

bool vm_session_path(const char *directory, const char *consumer, const char *suffix,
                     char path[static VM_PATH_MAX + 1])
{
    char name[VM_INCREMENT_FILE];
    vm_session_file(consumer, suffix, name);
    return os_path_join(path, VM_PATH_MAX + 1, directory, name) == PPN_OK;
}

void vm_session_fail(struct vm_session *session, const struct ppn_failure *failure)
{
    vm_checksums_cancel(session->checksums);
    session->checksums = NULL;
    vm_freeze_forget(&session->freeze);
    vm_session_stop_sending(session);
    session->closing = true;
    vm_script_fail_with(&session->script, failure);
}

static void on_lost(void *context)
{
    struct vm_session *session = context;
    session->script.qmp = NULL;
}

static void on_end(void *context, const struct os_child_result *result)
{
    struct vm_session *session = context;
    struct ppn_failure failure;
    session->qemu = NULL;
    if (session->closing || session->script.undoing)
        return;
    (void)vm_output_fail(&failure, result->signal ? PPN_ERROR_CLOSED : PPN_ERROR_IO, "QEMU",
                         result->err.size > 0 ? (const char *)result->err.data : result->text);
    vm_session_fail(session, &failure);
}

static enum ppn_error open_monitor(struct vm_script *script, struct ppn_failure *failure)
{
    static const struct vm_qmp_handler handler = {.on_lost = on_lost};
    char path[VM_SOCKET_PATH];
    int directory = open(script->directory, O_PATH | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
    if (directory < 0)
        return os_fail(failure, "%s", script->directory);
    vm_socket_path(directory, VM_MONITOR_SOCKET, path);
    enum ppn_error error =
        vm_qmp_open(script->loop, path, "", &handler, script->owner, &script->qmp, failure);
    close(directory);
    if (!error)
        vm_qmp_set_process(script->qmp, os_child_pid(vm_session_of(script)->qemu));
    return error;
}

static void launch(struct vm_script *script)
{
    const struct vm_record *record = vm_record_of(script);
    struct ppn_failure failure = {0};
    struct vm_image image;
    if (!vm_host_image(script->scope->host, record, &image)) {
        vm_script_fail(script, PPN_ERROR_IO, "the VM's base image is not on its node");
        return;
    }
    struct vm_launch what = {.loop = script->loop,
                             .directory = script->directory,
                             .record = record,
                             .image = &image,
                             .program = script->scope->host->program,
                             .uid = vm_host_uid(script->scope->host, record->slot),
                             .on_exit = on_end,
                             .context = script->owner};
    enum ppn_error error = vm_launch_disk(&what, &vm_session_of(script)->qemu, &failure);
    if (error == PPN_ERROR_BUSY)
        vm_script_wait(script, failure.text);
    else if (error || open_monitor(script, &failure))
        vm_script_fail_with(script, &failure);
}

static void await_monitor(struct vm_script *script)
{
    if (!vm_qmp_negotiated(script->qmp))
        vm_script_wait(script, "QEMU does not answer");
}

void vm_session_connect(struct vm_script *script)
{
    static vm_script_step *const steps[] = {launch, await_monitor, NULL};
    if (vm_session_of(script)->off)
        vm_script_call(script, steps);
}

/* Until QEMU answers on its monitor, SIGTERM would kill it with its bitmaps marked as in use. */
static void await_start(struct vm_script *script)
{
    vm_session_of(script)->closing = true;
    if (script->qmp)
        await_monitor(script);
}

static void quit(struct vm_script *script)
{
    struct vm_session *session = script->owner;
    vm_qmp_close(script->qmp);
    script->qmp = NULL;
    if (session->qemu)
        os_child_terminate(session->qemu, ppn_seconds(QUIT_S));
}

static void await_exit(struct vm_script *script)
{
    if (vm_session_of(script)->qemu)
        vm_script_wait(script, "QEMU does not exit");
}

void vm_session_disconnect(struct vm_script *script)
{
    static vm_script_step *const steps[] = {await_start, quit, await_exit, NULL};
    vm_script_call(script, steps);
}

/* ---- querying and cleaning QEMU ---- */

const json_t *vm_session_node(const struct vm_script *script, const char *name)
{
    return ppn_json_item(script->result, "node-name", name);
}

struct vm_bitmap_key vm_session_key(const struct vm_script *script)
{
    const struct vm_session *session = script->owner;
    const struct ppn_request_id *from = &session->request.point;
    return (struct vm_bitmap_key){.epoch = ppn_vm_epoch(&vm_record_of(script)->ownership),
                                  .consumer = session->consumer[0] ? session->consumer : NULL,
                                  .point =
                                      ppn_all_zero(from->bytes, PPN_REQUEST_ID_SIZE) ? NULL : from,
                                  .block_bytes = session->request.block_bytes};
}

static void cancel_job(struct vm_script *script)
{
    vm_block_try_cancel(script, vm_session_of(script)->names.target);
}

static void await_no_job(struct vm_script *script)
{
    vm_script_job_gone(script, vm_session_of(script)->names.target);
}

static void close_target(struct vm_script *script)
{
    vm_block_delete(script, vm_session_of(script)->names.target);
}

static bool has_leftovers(const struct vm_script *script, const struct vm_session_names *names)
{
    return vm_session_node(script, names->target) || vm_session_node(script, names->marks) ||
           vm_bitmap_named(vm_session_node(script, VM_INCREMENT_NODE), names->resync);
}

static void remove_one(struct vm_script *script)
{
    static vm_script_step *const job[] = {vm_session_unexport, cancel_job, await_no_job,
                                          close_target, NULL};
    struct vm_session *session = script->owner;
    struct vm_session_names *names = &session->names;
    struct vm_bitmap_key key = vm_session_key(script);
    if (session->keeps_points)
        key = (struct vm_bitmap_key){.epoch = key.epoch};
    const char *stale = vm_bitmap_stale(vm_session_node(script, VM_INCREMENT_NODE), &key);
    /* A session without a consumer is the VM's only session, and cleans up all slots. */
    for (uint32_t slot = 0;
         !session->consumer[0] && slot < VM_INCREMENT_ROUNDS_MAX && !has_leftovers(script, names);
         slot++)
        *names = vm_session_names(slot);
    if (!has_leftovers(script, names) && !stale)
        return;
    vm_script_go_to(script, vm_block_query_nodes);
    if (++session->removals > VM_SESSION_REMOVALS_MAX)
        vm_script_fail(script, PPN_ERROR_IO, "the VM's disk has too many bitmaps");
    else if (vm_session_node(script, names->target))
        vm_script_call(script, job);
    else if (vm_session_node(script, names->marks))
        vm_block_delete(script, names->marks);
    else
        vm_block_remove_bitmap(script, VM_INCREMENT_NODE, stale ? stale : names->resync);
}

void vm_session_clean(struct vm_script *script)
{
    static vm_script_step *const steps[] = {vm_block_query_nodes, remove_one, NULL};
    vm_script_call(script, steps);
}
