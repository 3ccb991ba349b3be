// SPDX-License-Identifier: ISC
/* Finds the blocks that a consumer without a bitmap is missing. A new bitmap starts recording
 * before the disk is read, so it covers every block that the comparison may get wrong. Where
 * possible, the comparison uses the source table instead of the disk, so the bitmap also gets the
 * table's dirty blocks.
 *
 * QMP cannot set a bit. So the differing blocks are written to a node that stores nothing, whose
 * bitmap is then merged. */

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "lib/base/log.h"
#include "vm/host/damage/vm_damage.h"
#include "vm/host/state/vm_folder.h"
#include "vm/host/state/vm_resources.h"
#include "vm/increment/vm_checksums.h"
#include "vm/increment/vm_increment_session.h"

/* the limit for one command, since guest I/O waits for it */
enum { RUN_BYTES_MAX = 64 * 1024 * 1024 };

static uint64_t blocks_of(const struct vm_session *session)
{
    return vm_checksums_blocks(session->increment.disk_bytes, session->checksum_bits);
}

static void record(struct vm_script *script)
{
    const struct vm_session *session = script->owner;
    vm_block_add_bitmap(
        script, VM_INCREMENT_NODE, session->names.resync,
        vm_bitmap_granularity(session->increment.disk_bytes, session->request.block_bytes));
}

/* The guest waits for QEMU's flush, so the file is synced first. */
static void sync_file(struct vm_script *script)
{
    vm_sync_layer(script, 0);
}

/* ppn-sums reads the file, so it sees only the qcow2 tables that QEMU has flushed. */
void vm_session_flush(struct vm_script *script)
{
    vm_block_io(script, VM_INCREMENT_NODE, "flush");
}

/* ---- the checksums ---- */

static enum ppn_error read_bits(const char *table, uint32_t *bits, struct ppn_failure *failure)
{
    uint8_t header[VM_CHECKSUMS_HEADER];
    int fd = open(table, O_RDONLY | O_CLOEXEC);
    if (fd < 0)
        return ppn_fail(failure, PPN_ERROR_IO, "%s: %s", table, strerror(errno));
    ssize_t size = pread(fd, header, sizeof(header), 0);
    close(fd);
    if (vm_checksums_header_parse(ppn_slice(header, size > 0 ? (size_t)size : 0), bits))
        return ppn_fail(failure, PPN_ERROR_INVALID,
                        "the checksum table is damaged, or was written by a newer PPN");
    return PPN_OK;
}

static void on_checksums(void *context, const struct vm_checksums_result *,
                         const struct ppn_failure *failure)
{
    struct vm_session *session = context;
    session->checksums = NULL;
    if (failure)
        vm_session_fail(session, failure);
    else
        vm_script_sleep(&session->script, ppn_ms(0));
}

static void run_checksums(struct vm_script *script)
{
    struct vm_session *session = script->owner;
    const struct vm_record *vm = vm_record_of(script);
    char disk[VM_PATH_MAX + 1], list[VM_PATH_MAX + 1];
    struct ppn_failure failure = {0};
    struct vm_image image = {0};
    if (!vm_host_image(script->scope->host, vm, &image) ||
        os_path_join(disk, sizeof(disk), script->directory, vm_layer(0).file) ||
        !vm_session_path(script->directory, session->consumer, VM_INCREMENT_LIST, list)) {
        vm_script_fail(script, PPN_ERROR_IO, "the VM's base image is not on its node");
        return;
    }
    enum ppn_error error = read_bits(session->checksums_path, &session->checksum_bits, &failure);
    struct vm_checksums_config config = {.loop = script->loop,
                                         .layers = {{.path = disk, .format = IMAGE_QCOW2},
                                                    {.path = image.path, .format = image.format}},
                                         .layer_count = vm_standalone(vm) ? 1 : 2,
                                         .block_bits = session->checksum_bits,
                                         .table = session->checksums_path,
                                         .list = list,
                                         .source = &session->table.access,
                                         .source_fd = session->table.fd,
                                         .done = on_checksums,
                                         .context = session};
    ppn_log(PPN_LOG_INFO, "resync-step", "step=compare vm=%s consumer=%s", vm->config.name,
            session->consumer);
    if (error || vm_checksums_run(&config, &session->checksums, &failure))
        vm_session_fail(session, &failure);
    else
        vm_script_suspend(script, NULL);
}

static enum ppn_error set_bit(void *context, const struct vm_checksums_entry *entry)
{
    uint8_t *bits = context;
    bits[entry->block / 8] |= (uint8_t)(1u << entry->block % 8);
    return PPN_OK;
}

/* Turns the list of differing blocks into a bit array with one bit for each block. */
static enum ppn_error read_list(struct vm_work *work)
{
    work->text = calloc(work->bytes / 8 + 1, 1);
    if (!work->text)
        return PPN_ERROR_NO_MEMORY;
    enum ppn_error error =
        vm_checksums_each(work->other, work->bytes, set_bit, work->text, &work->failure);
    return error ? error : os_file_remove(work->other, &work->failure);
}

static void load_list(struct vm_script *script)
{
    struct vm_session *session = script->owner;
    struct vm_work work = {.run = read_list, .bytes = blocks_of(session)};
    (void)vm_session_path(script->directory, session->consumer, VM_INCREMENT_LIST, work.other);
    vm_script_work(script, &work);
}

/* ---- marking the differing blocks in QEMU ---- */

/* Returns the name of the node that stores nothing, and of its bitmap. */
static const char *marks_of(const struct vm_script *script)
{
    return vm_session_of(script)->names.marks;
}

static void open_marks(struct vm_script *script)
{
    vm_block_add_null(script, marks_of(script), vm_session_of(script)->increment.disk_bytes);
}

static void record_marks(struct vm_script *script)
{
    vm_block_add_bitmap(script, marks_of(script), marks_of(script), VM_INCREMENT_BLOCK_MIN);
}

void vm_session_open_marks(struct vm_script *script)
{
    static vm_script_step *const steps[] = {open_marks, record_marks, NULL};
    vm_script_call(script, steps);
}

void vm_session_mark(struct vm_script *script, uint64_t offset, uint64_t bytes)
{
    uint64_t rest = vm_session_of(script)->increment.disk_bytes - offset;
    char command[64];

    (void)snprintf(command, sizeof(command), "write -z -q %" PRIu64 " %" PRIu64, offset,
                   bytes < rest ? bytes : rest);
    vm_block_io(script, marks_of(script), command);
}

static bool differs(const uint8_t *bits, uint64_t block)
{
    return (bits[block / 8] >> block % 8 & 1) != 0;
}

static void mark_next(struct vm_script *script)
{
    struct vm_session *session = script->owner;
    const uint8_t *bits = (const uint8_t *)script->text;
    uint64_t blocks = blocks_of(session), first = session->next_block;
    while (first < blocks && !differs(bits, first))
        first = bits[first / 8] != 0 ? first + 1 : (first | 7) + 1;
    if (first >= blocks)
        return;
    uint64_t end = first;
    while (end < blocks && differs(bits, end) &&
           (end - first) << session->checksum_bits < RUN_BYTES_MAX)
        end++;
    uint64_t offset = first << session->checksum_bits;
    uint64_t bytes =
        (end == blocks ? session->increment.disk_bytes : end << session->checksum_bits) - offset;
    session->next_block = end;
    session->marked_bytes += bytes;
    vm_script_again(script);
    vm_session_mark(script, offset, bytes);
}

/* qemu-io reports no errors to the monitor, so this checks the number of marked bytes instead. */
static void merge_marks(struct vm_script *script)
{
    uint64_t bytes = vm_bitmap_bytes(
        vm_bitmap_named(vm_session_node(script, marks_of(script)), marks_of(script)));
    if (bytes == UINT64_MAX || bytes < vm_session_of(script)->marked_bytes)
        vm_script_fail(script, PPN_ERROR_IO, "QEMU has not marked the blocks that differ");
    else
        vm_block_merge_bitmap(script, VM_INCREMENT_NODE, vm_session_of(script)->names.resync,
                              marks_of(script), marks_of(script));
}

/* The round needs the name again, for its snapshot-access node. */
static void close_marks(struct vm_script *script)
{
    vm_block_delete(script, marks_of(script));
}

/* ---- the source table ---- */

/* The replica's rounds and all repairs wait for the table's writer. So a backup fills the table
 * only if the replica also needs a full pass, and there is nothing to repair. */
static void open_table(struct vm_script *script)
{
    struct vm_session *session = script->owner;
    bool replicating =
        vm_bitmap_has_consumer(vm_session_node(script, VM_INCREMENT_NODE), VM_INCREMENT_REPLICA);

    session->table.fills = !vm_session_writes_table(session->consumer) && !session->beside_writer &&
                           !replicating && vm_damage_of(vm_instance_of(script))->ranges.count == 0;
    vm_session_open_table(script);
}

static void include_written(struct vm_script *script)
{
    const struct vm_session *session = script->owner;

    if (session->table.access.present)
        vm_block_merge_bitmap(script, VM_INCREMENT_NODE, session->names.resync, VM_INCREMENT_NODE,
                              session->table.bitmap);
}

/* A backup opens the table again for its stream, because the replica's rounds may have continued
 * meanwhile, and removed the bitmap that the table named. */
static void release_table(struct vm_script *script)
{
    if (!vm_session_writes_table(vm_session_of(script)->consumer))
        vm_session_close_table(script->owner);
}

void vm_session_compare(struct vm_script *script)
{
    static vm_script_step *const steps[] = {open_table,
                                            record,
                                            include_written,
                                            sync_file,
                                            vm_session_flush,
                                            run_checksums,
                                            release_table,
                                            load_list,
                                            vm_session_open_marks,
                                            mark_next,
                                            vm_block_query_nodes,
                                            merge_marks,
                                            close_marks,
                                            NULL};
    vm_script_call(script, steps);
}
