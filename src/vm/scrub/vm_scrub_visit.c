// SPDX-License-Identifier: ISC
/* The steps that scrubs and repairs share. */

#include "lib/base/json.h"
#include "lib/base/name.h"
#include "lib/os/os_random.h"
#include "vm/host/damage/vm_base_image.h"
#include "vm/host/state/vm_folder.h"
#include "vm/host/state/vm_resources.h"
#include "vm/scrub/table/scrub_bitmap.h"
#include "vm/scrub/vm_scrub_job.h"

enum { SCRUB_WAIT_MAX_S = 5 }; /* after this wait, the scrubs of other VMs get their turn */

/* ---- operations of an activity ---- */

static void on_visited(void *context, const struct vm_increment *,
                       const struct ppn_failure *failure)
{
    struct vm_scrub_job *job = context;

    job->visit = NULL;
    vm_script_resume(&job->script, failure);
}

void vm_scrub_visit(struct vm_script *script, vm_script_step *const *steps)
{
    struct vm_scrub_job *job = script->owner;
    struct ppn_failure failure;
    struct vm_increment_request request = {
        .vm = job->scope.id,
        .consumer = VM_INCREMENT_SCRUB,
        .visit = steps,
        .timeout = ppn_seconds(job->pass == &job->scrub ? SCRUB_WAIT_MAX_S : 0),
        .done = on_visited,
        .context = job};

    if (vm_increment_take(job->scope.host, &request, &job->visit, &failure))
        vm_script_fail_with(script, &failure);
    else
        vm_script_suspend(script, NULL);
}

void vm_scrub_await_image(struct vm_script *script)
{
    const struct vm_scrub_job *job = script->owner;

    if (vm_base_image_require(job->scope.host, vm_record_of(script), job->image_since, NULL) ==
        PPN_ERROR_BUSY)
        vm_script_wait(script, NULL);
}

static void cancel_fetch(struct vm_script *script)
{
    struct vm_scrub_job *job = script->owner;
    job->scope.host->scrubs->hooks.cancel_fetch(&job->fetch);
}

void vm_scrub_ask_replica(struct vm_script *script)
{
    struct vm_scrub_job *job = script->owner;
    const struct vm_scrub_hooks *hooks = &job->scope.host->scrubs->hooks;

    job->has_list = false;
    job->fetch.vm = job->scope.id;
    job->fetch.script = script;
    job->fetch.listed = job->helper.shared->listed;

    vm_script_suspend(script, cancel_fetch);
    hooks->fetch(hooks->context, &job->fetch);
}

/* ---- ppn-scrub ---- */

static void stop_helper(struct vm_script *script)
{
    vm_scrub_helper_cancel(&vm_scrub_visitor(script)->helper);
}

void vm_scrub_run_with(struct vm_script *script, struct scrub_order *order, int table, int other)
{
    const struct vm_record *record = vm_record_of(script);
    struct vm_image base;
    struct vm_scrub_files files = {table, other, vm_standalone(record) ? NULL : &base};

    if (vm_host_image(script->scope->host, record, &base))
        vm_scrub_helper_run(&vm_scrub_visitor(script)->helper, script, order, files, stop_helper);
    else
        vm_script_fail(script, PPN_ERROR_IO, "the VM's base image is not on its machine");
}

void vm_scrub_run(struct vm_script *script, struct scrub_order *order)
{
    struct vm_session *session = script->owner;
    bool reads_bitmaps =
        order->operation == SCRUB_OP_FILTER || order->operation == SCRUB_OP_OUTDATE;
    int nbd = reads_bitmaps ? vm_session_dial_export(script) : -1;

    order->table = session->table.access;
    (void)ppn_text_copy(order->name, sizeof(order->name), session->stream_source.name);
    vm_scrub_run_with(script, order, session->table.fd, nbd);
    os_close(&nbd);
}

/* REFUSED makes the visit start over a few times, with a new table. */
void vm_scrub_need_table(struct vm_script *script)
{
    struct vm_session *session = script->owner;
    struct scrub_answer *answer = &vm_scrub_visitor(script)->helper.answer;

    if (answer->table_failed)
        vm_session_discard_table(session);
    answer->table_failed = false;

    if (!session->table.access.present)
        vm_script_fail(script, PPN_ERROR_REFUSED,
                       "the VM's checksums cannot be stored; check that its machine has free disk "
                       "space");
}

/* ---- opening and flushing ---- */

static void find_replica_bitmap(struct vm_script *script)
{
    struct vm_scrub_job *job = vm_scrub_visitor(script);
    struct vm_bitmap_key key = {
        .epoch = ppn_vm_epoch(&vm_record_of(script)->ownership),
        .consumer = VM_INCREMENT_REPLICA,
        .point = job->fetch.outcome == SCRUB_REPLICA_READ ? &job->fetch.point : NULL};
    const json_t *bitmap = vm_bitmap_find(vm_session_node(script, VM_INCREMENT_NODE), &key);

    (void)ppn_text_copy(job->replica_bitmap, sizeof(job->replica_bitmap),
                        ppn_json_text(bitmap, "name"));
    job->helper.answer.table_failed = false;
}

void vm_scrub_open(struct vm_script *script)
{
    static vm_script_step *const steps[] = {find_replica_bitmap, vm_session_open_table,
                                            vm_scrub_need_table, NULL};
    vm_script_call(script, steps);
}

/* The guest waits for QEMU's flush, so the file is synced first. */
static void sync_file(struct vm_script *script)
{
    vm_sync_layer(script, 0);
}

static void note_flush(struct vm_script *script)
{
    vm_scrub_visitor(script)->flushed_point = vm_session_of(script)->table.access.header.point;
}

void vm_scrub_flush(struct vm_script *script)
{
    static vm_script_step *const steps[] = {sync_file, vm_session_flush, note_flush, NULL};
    const struct vm_session *session = script->owner;

    if (!session->off && !ppn_request_id_equal(&vm_scrub_visitor(script)->flushed_point,
                                               &session->table.access.header.point))
        vm_script_call(script, steps);
}

/* ---- reading bitmaps ----
 *
 * The bitmaps are copied to a block node that stores no data, and that node is exported. A
 * transaction first waits for the writes in flight, so the copy includes every write that an
 * earlier read could have seen. */

static void add_node(struct vm_script *script)
{
    struct vm_session *session = script->owner;
    struct ppn_request_id name;

    os_random_bytes(&name, sizeof(name));
    ppn_request_id_text(&name, session->stream_source.name);
    session->stream_source.bitmap[0] = 0;
    vm_block_add_null(script, session->names.target, session->increment.disk_bytes);
}

static void copy_and_advance(struct vm_script *script)
{
    vm_block_transaction(script, vm_session_table_actions(script, true));
}

static void outdate(struct vm_script *script)
{
    vm_scrub_run(script, &(struct scrub_order){.operation = SCRUB_OP_OUTDATE});
}

void vm_scrub_advance(struct vm_script *script)
{
    static vm_script_step *const steps[] = {add_node,
                                            copy_and_advance,
                                            vm_session_open_export,
                                            outdate,
                                            vm_scrub_need_table,
                                            vm_session_commit_table,
                                            vm_scrub_need_table,
                                            vm_session_clean,
                                            NULL};
    vm_script_call(script, steps);
}

static void copy_both(struct vm_script *script)
{
    struct vm_session *session = script->owner;
    const struct vm_scrub_job *job = vm_scrub_visitor(script);
    json_t *actions = vm_session_table_actions(script, false);

    if (job->replica_bitmap[0]) {
        (void)ppn_text_copy(session->stream_source.bitmap, VM_STREAM_NAME, SCRUB_BITMAP_REPLICA);
        vm_block_add_copy(actions, &(struct vm_block_copy){.node = VM_INCREMENT_NODE,
                                                           .bitmap = job->replica_bitmap,
                                                           .target = session->names.target,
                                                           .copy = SCRUB_BITMAP_REPLICA,
                                                           .granularity = SCRUB_BLOCK_BYTES});
    }
    vm_block_transaction(script, actions);
}

static void filter(struct vm_script *script)
{
    const struct vm_scrub_job *job = vm_scrub_visitor(script);

    vm_scrub_run(script,
                 &(struct scrub_order){.operation = SCRUB_OP_FILTER,
                                       .has_replica = job->replica_bitmap[0] != 0,
                                       .found_count = job->pass ? (uint32_t)job->scanned.count : 0,
                                       .batch_count = job->pass ? 0 : job->fetch.count});
}

void vm_scrub_filter(struct vm_script *script)
{
    static vm_script_step *const steps[] = {add_node, copy_both, vm_session_open_export, filter,
                                            NULL};
    vm_script_call(script, steps);
}
