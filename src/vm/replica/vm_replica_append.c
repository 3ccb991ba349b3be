// SPDX-License-Identifier: ISC
#include "vm/replica/vm_replica_append.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "lib/os/os_random.h"
#include "lib/os/os_sparse.h"
#include "vm/replica/vm_replica_files.h"
#include "vm/replica/vm_replica_steps.h"

static_assert((int)VM_STREAM_BLOCK_BITS == (int)VM_REPLICA_BLOCK_BITS);

bool vm_replica_can_append(const struct vm_replica *replica)
{
    const struct vm_replica_facts *facts = &replica->facts;

    return vm_replica_state(replica) == VM_REPLICA_PARTIAL &&
           facts->filled_bytes < facts->disk_bytes && !facts->has_snapshots &&
           facts->trash_links == 0 && !facts->checksums_missing;
}

void vm_replica_end_append(struct vm_replica *replica)
{
    replica->appending = false;
}

enum ppn_error vm_replica_describe_full(const struct vm_replica *replica,
                                        const struct ppn_hash *image, struct vm_stream_fresh *fresh,
                                        struct ppn_failure *failure)
{
    const struct vm_host *host = replica->scope.host;
    struct vm_image base;

    *fresh = (struct vm_stream_fresh){};
    vm_replica_file(replica->script.directory, VM_REPLICA_IN_LIST, fresh->list);
    if (ppn_hash_is_zero(image))
        return PPN_OK;
    if (!host->hooks.image(host->context, image, &base))
        return ppn_fail(failure, PPN_ERROR_NOT_FOUND, "the VM's base image is missing");

    memcpy(fresh->base, base.path, sizeof(fresh->base));
    fresh->base_format = base.format;
    return PPN_OK;
}

enum ppn_error vm_replica_describe_tail(const struct vm_replica *replica,
                                        struct vm_stream_fresh *fresh, struct ppn_failure *failure)
{
    const char *directory = replica->script.directory;
    if (!replica->appending || replica->facts.tail_offset == 0)
        return ppn_fail(failure, PPN_ERROR_CONFLICT, "the replica changed in the meantime");

    enum ppn_error error =
        vm_replica_describe_full(replica, &replica->facts.image_hash, fresh, failure);
    vm_replica_file(directory, VM_REPLICA_DISK, fresh->disk);
    vm_replica_file(directory, VM_REPLICA_TABLE, fresh->table);
    vm_replica_file(directory, VM_REPLICA_IN_MAP, fresh->map);
    fresh->tail = (struct vm_stream_tail){.disk_bytes = replica->facts.disk_bytes,
                                          .filled_bytes = replica->facts.filled_bytes,
                                          .file_offset = replica->facts.tail_offset};
    return error;
}

/* ---- trimming ---- */

static enum ppn_error cut_file(struct vm_work *work)
{
    struct vm_replica_job *job = work->data;
    char path[VM_PATH_MAX + 1];
    struct stat file = {};

    vm_replica_file(work->directory, VM_REPLICA_DISK, path);
    struct os_sparse disk = {.fd = open(path, O_WRONLY | O_NOFOLLOW | O_CLOEXEC)};
    int number = disk.fd < 0 || fstat(disk.fd, &file) != 0 ? errno : 0;
    if (number == 0 && (uint64_t)file.st_size < job->facts.tail_offset) {
        close(disk.fd);
        return ppn_fail(&work->failure, PPN_ERROR_CORRUPT, "its disk has been truncated");
    }

    if (number == 0)
        number = os_sparse_finish(&disk, job->facts.tail_offset);
    os_close(&disk.fd);
    errno = number;
    if (number != 0)
        return os_fail(&work->failure, "%s", VM_REPLICA_DISK);

    job->facts.tail_offset = 0;
    return vm_replica_work_read_stamp(work);
}

static void cut(struct vm_script *script)
{
    struct vm_replica *replica = script->owner;

    vm_replica_log_step(replica, "trim");
    replica->blame = VM_BLAME_REPLICA;
    vm_replica_work(script, cut_file);
}

static void forget_tail(struct vm_script *script)
{
    struct vm_replica *replica = script->owner;

    replica->facts.tail_offset = 0;
    vm_replica_restamp(script);
}

static void try_cut(struct vm_script *script)
{
    static vm_script_step *const steps[] = {cut, forget_tail, nullptr};
    vm_script_attempt(script, steps);
}

/* A disk that cannot be cut must not block the full increment that replaces it. */
static void evaluate_cut(struct vm_script *script)
{
    struct vm_replica *replica = script->owner;
    if (script->caught.code == PPN_OK)
        return;

    if (replica->facts.damage[0]) {
        replica->facts.tail_offset = 0;
        replica->unsaved = true;
    } else {
        vm_script_fail_with(script, &script->caught);
    }
}

void vm_replica_step_trim(struct vm_script *script)
{
    static vm_script_step *const steps[] = {vm_replica_step_await_stream, try_cut, evaluate_cut,
                                            vm_replica_step_save, nullptr};
    const struct vm_replica *replica = script->owner;

    if (replica->facts.tail_offset > 0 && !replica->appending)
        vm_script_call(script, steps);
}

/* ---- beginning ---- */

static void end_previous(struct vm_script *script)
{
    if (vm_replica_may_change(script))
        vm_replica_end_append(script->owner);
}

static enum ppn_error measure_file(struct vm_work *work)
{
    struct vm_replica_job *job = work->data;
    char path[VM_PATH_MAX + 1];
    struct stat file;

    vm_replica_file(work->directory, VM_REPLICA_DISK, path);
    if (lstat(path, &file) != 0)
        return os_fail(&work->failure, "%s", VM_REPLICA_DISK);

    job->facts.tail_offset = (uint64_t)file.st_size;
    return vm_replica_work_read_stamp(work);
}

static void measure(struct vm_script *script)
{
    struct vm_replica *replica = script->owner;

    replica->blame = VM_BLAME_REPLICA;
    if (vm_replica_can_append(replica))
        vm_replica_work(script, measure_file);
    else
        vm_script_fail(script, PPN_ERROR_BUSY, "the replica changed in the meantime");
}

static void open_tail(struct vm_script *script)
{
    struct vm_replica *replica = script->owner;

    vm_replica_log_step(replica, "append");
    replica->facts.tail_offset = vm_replica_found(script)->facts.tail_offset;
    vm_replica_restamp(script);
}

static void allow_stream(struct vm_script *script)
{
    struct vm_replica *replica = script->owner;
    replica->appending = true;
}

vm_script_step *const vm_replica_beginning_append[] = {
    vm_replica_step_check_stamp, end_previous, vm_replica_step_trim,
    vm_replica_step_finish,      measure,      open_tail,
    vm_replica_step_save,        allow_stream, nullptr};

/* ---- linking ---- */

static void unsettle(struct vm_script *script)
{
    struct vm_replica *replica = script->owner;
    struct vm_replica_facts *facts = &replica->facts;
    uint64_t filled_bytes = replica->requests[0].increment.filled_bytes;

    vm_replica_log_step(replica, "unsettle");
    replica->tail = (struct vm_stream_tail){.disk_bytes = facts->disk_bytes,
                                            .filled_bytes = facts->filled_bytes,
                                            .file_offset = facts->tail_offset};
    replica->appending = false;
    replica->unsaved = true;

    facts->tail_offset = 0;
    facts->journal = VM_JOURNAL_SNAPSHOTS;
    facts->checksums_missing = true;
    facts->scrub_block = 0;
    facts->filled_bytes = filled_bytes > 0 ? filled_bytes : facts->disk_bytes;
    os_random_bytes(&facts->origin.point, sizeof(facts->origin.point));
}

/* The table has the base image's checksums for the new range, which would look like damage. */
static enum ppn_error clear_entries(struct vm_work *work)
{
    const struct vm_replica_job *job = work->data;
    char table[VM_PATH_MAX + 1], list[VM_PATH_MAX + 1];

    vm_replica_file(work->directory, VM_REPLICA_TABLE, table);
    vm_replica_file(work->directory, VM_REPLICA_IN_LIST, list);
    return vm_checksums_merge(&(struct vm_checksums_merging){.table = table,
                                                             .list = list,
                                                             .block_bits = VM_REPLICA_BLOCK_BITS,
                                                             .disk_bytes = job->facts.disk_bytes,
                                                             .clears = true},
                              &work->failure);
}

static void clear_checksums(struct vm_script *script)
{
    const struct vm_replica *replica = script->owner;

    if (!ppn_hash_is_zero(&replica->facts.image_hash))
        vm_replica_work(script, clear_entries);
}

static void on_linked(void *context, const struct vm_stream_result *,
                      const struct ppn_failure *failure)
{
    struct vm_replica *replica = context;

    if (failure && failure->code == PPN_ERROR_CORRUPT)
        replica->blame = VM_BLAME_REPLICA;
    vm_script_resume(&replica->script, failure);
}

static void stop_linking(struct vm_script *script)
{
    struct vm_replica *replica = script->owner;
    vm_stream_cancel(&replica->linker);
}

static void link_tail(struct vm_script *script)
{
    struct vm_replica *replica = script->owner;
    char disk[VM_PATH_MAX + 1], map[VM_PATH_MAX + 1];
    struct ppn_failure failure;

    vm_replica_log_step(replica, "link");
    vm_replica_file(script->directory, VM_REPLICA_DISK, disk);
    vm_replica_file(script->directory, VM_REPLICA_IN_MAP, map);
    replica->linker = (struct vm_stream_job){.done = on_linked, .context = replica};
    if (vm_stream_link(&replica->linker, script->loop, disk, map, &replica->tail, &failure))
        vm_script_fail_with(script, &failure);
    else
        vm_script_suspend(script, stop_linking);
}

static void read_header(struct vm_script *script)
{
    struct vm_replica *replica = script->owner;

    replica->blame = VM_BLAME_REPLICA;
    vm_replica_work(script, vm_replica_work_read_header);
}

static void check_tables(struct vm_script *script)
{
    struct vm_replica *replica = script->owner;
    struct vm_replica_chain chain;

    if (vm_replica_chain(script, VM_REPLICA_DISK, nullptr, &replica->facts.image_hash, &chain))
        vm_replica_check_tables(script, &chain);
}

static void pass_check(struct vm_script *script)
{
    struct vm_replica *replica = script->owner;
    replica->blame = VM_BLAME_NOTHING;
}

static void check_if_last(struct vm_script *script)
{
    static vm_script_step *const steps[] = {read_header, check_tables, pass_check, nullptr};
    const struct vm_replica *replica = script->owner;
    const struct vm_replica_increment *increment = &replica->requests[0].increment;

    if (increment->kind != VM_REPLICA_APPLY_FULL && increment->filled_bytes == 0 &&
        replica->facts.filled_bytes > 0 && !replica->facts.has_snapshots)
        vm_script_call(script, steps);
}

void vm_replica_step_link(struct vm_script *script)
{
    static vm_script_step *const steps[] = {unsettle,  vm_replica_step_save, clear_checksums,
                                            link_tail, check_if_last,        nullptr};
    const struct vm_replica *replica = script->owner;

    if (replica->requests[0].increment.has_tail)
        vm_script_call(script, steps);
    else
        check_if_last(script);
}
