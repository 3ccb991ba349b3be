// SPDX-License-Identifier: ISC
/* Runs ppn-log-store for a replica. The daemon itself never reads a log. */

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <unistd.h>

#include "lib/base/log.h"
#include "lib/model/vm_sync.h"
#include "vm/job/vm_helper.h"
#include "vm/replica/vm_replica_apply.h"
#include "vm/replica/vm_replica_files.h"
#include "vm/replica/vm_replica_log.h"
#include "vm/replica/vm_replica_space.h"
#include "vm/replica/vm_replica_steps.h"

/* A run of the program that is being prepared. */
struct run {
    struct vm_replica *replica;
    struct log_store_request request;
    struct os_child_config child;
    struct ppn_failure failure; /* the first failure */
};

static void add_fd(struct run *run, int fd, int child_fd, const char *name)
{
    if (fd >= 0)
        run->child.fds[run->child.fd_count++] = (struct os_child_fd){fd, child_fd};
    else if (!run->failure.code)
        (void)os_fail(&run->failure, "%s", name);
}

/* With O_EXCL it replaces the file, since a program that was killed may still write into the old
 * file. */
static void add_file(struct run *run, const char *name, int flags, int child_fd)
{
    char path[VM_PATH_MAX + 1];
    vm_replica_file(run->replica->script.directory, name, path);
    if (flags & O_EXCL)
        (void)!os_file_remove(path, NULL);
    add_fd(run, open(path, flags | O_NOFOLLOW | O_CLOEXEC, 0600), child_fd, path);
}

typedef void end_fn(void *context, const void *bytes, const struct ppn_failure *failed,
                    const char *words);

static enum ppn_error start(struct run *run, end_fn *on_end, struct vm_helper **helper)
{
    struct vm_helper_config config = {run->replica->script.loop, "ppn-log-store",
                                      sizeof(struct log_store_answer), on_end, run->replica};
    run->request.protocol = LOG_STORE_PROTOCOL;
    run->child.input = ppn_slice(&run->request, sizeof(run->request));
    if (!run->failure.code)
        (void)!vm_helper_run(&config, &run->child, helper, &run->failure);
    for (uint32_t i = 0; i < run->child.fd_count; i++)
        close(run->child.fds[i].fd);
    return run->failure.code;
}

/* Keeps the answer, or zeros after a failure. Returns that failure, or NULL. */
static const struct ppn_failure *take_answer(struct vm_replica *replica, const void *bytes,
                                             const struct ppn_failure *failed,
                                             struct ppn_failure *space_failure)
{
    struct log_store_answer answer = {0};
    if (!failed)
        memcpy(&answer, bytes, sizeof(answer));
    if (answer.error != 0) {
        errno = (int)answer.error;
        (void)os_fail(space_failure, "the replica's write log");
        failed = space_failure;
    }
    if (failed)
        ppn_log(PPN_LOG_WARN, "copy-log-failed", "vm=%s cause=\"%s\"", replica->facts.name,
                failed->text);
    replica->log.answer = failed ? (struct log_store_answer){0} : answer;
    replica->log.receiver = replica->log.reader = NULL;
    return failed;
}

void vm_replica_log_close(struct vm_replica *replica)
{
    vm_helper_cancel(replica->log.receiver);
    vm_helper_cancel(replica->log.reader);
    replica->log.receiver = replica->log.reader = NULL;
    replica->log.answered = false;
}

static bool replay_is_asked(const struct vm_replica *replica)
{
    for (uint32_t i = 0; i < replica->request_count; i++)
        if (replica->requests[i].from_log)
            return true;
    return false;
}

/* ---- receiving ---- */

static void on_received(void *context, const void *bytes, const struct ppn_failure *failed,
                        const char *)
{
    struct vm_replica *replica = context;
    struct ppn_failure space_failure = {0};
    failed = take_answer(replica, bytes, failed, &space_failure);
    vm_replica_log_review(replica);
    if (replica->log.done)
        replica->log.done(replica->log.context, failed);
}

enum ppn_error vm_replica_log_receive(struct vm_replica *replica, uint64_t log, int tunnel,
                                      vm_done_fn *done, void *context, struct ppn_failure *failure)
{
    static const char probe[] = "log.probe";
    char path[VM_PATH_MAX + 1];
    struct run run = {.replica = replica, .request = {.job = LOG_STORE_RECEIVE, .log = log}};
    if (replica->known == VM_REPLICA_NEWER)
        return ppn_fail(failure, PPN_ERROR_VERSION, "a newer version of PPN wrote this replica");
    if (replay_is_asked(replica) || vm_replica_is_promoted(replica))
        return ppn_fail(failure, PPN_ERROR_CONFLICT, "the VM is being started from this replica");
    vm_replica_log_close(replica);
    replica->log.done = done;
    replica->log.context = context;
    run.request.use = vm_replica_space_use(replica, false);
    add_fd(&run, fcntl(tunnel, F_DUPFD_CLOEXEC, 0), LOG_STORE_FD_TUNNEL, "the tunnel");
    /* ext4, XFS and btrfs store the name of a new file with its first sync. */
    add_file(&run, VM_REPLICA_LOG, O_RDWR | O_CREAT, LOG_STORE_FD_LOG);
    add_file(&run, probe, O_RDWR | O_CREAT | O_EXCL, LOG_STORE_FD_OUTPUT);
    vm_replica_file(replica->script.directory, probe, path);
    (void)unlink(path);
    replica->log.exists = true;
    if (!start(&run, on_received, &replica->log.receiver))
        return PPN_OK;
    vm_replica_log_review(replica);
    return ppn_fail(failure, run.failure.code, "%s", run.failure.text);
}

void vm_replica_log_stop(struct vm_replica *replica)
{
    if (!replica->log.receiver)
        return;
    vm_replica_log_close(replica);
    vm_replica_log_review(replica);
}

/* ---- scanning ---- */

static enum ppn_error start_reader(struct run *run, end_fn *on_end)
{
    struct vm_replica *replica = run->replica;
    vm_replica_log_close(replica);
    replica->log.point = replica->facts.origin.point;
    replica->log.answer = (struct log_store_answer){0};
    memcpy(run->request.point, replica->log.point.bytes, sizeof(run->request.point));
    run->request.disk_bytes = replica->facts.disk_bytes;
    run->child.stall = ppn_seconds(OS_STALL_WINDOW_S);
    add_file(run, VM_REPLICA_LOG, O_RDONLY, LOG_STORE_FD_LOG);
    return start(run, on_end, &replica->log.reader);
}

static bool is_scanned(const struct vm_replica *replica)
{
    const struct vm_replica_log_state *log = &replica->log;
    const struct ppn_request_id *point = &replica->facts.origin.point;
    return log->answered && (ppn_request_id_equal(point, &log->point) ||
                             (log->answer.writes > 0 && memcmp(point->bytes, log->answer.point,
                                                               sizeof(log->answer.point)) == 0));
}

static void on_scanned(void *context, const void *bytes, const struct ppn_failure *failed,
                       const char *)
{
    struct vm_replica *replica = context;
    (void)take_answer(replica, bytes, failed, &(struct ppn_failure){0});
    replica->log.answered = true;
    vm_replica_log_review(replica);
}

void vm_replica_log_review(struct vm_replica *replica)
{
    static const struct ppn_failure gone = {.code = PPN_ERROR_NOT_FOUND,
                                            .text = "the replica's write log was removed"};
    struct vm_replica_log_state *log = &replica->log;
    char path[VM_PATH_MAX + 1];
    vm_replica_file(replica->script.directory, VM_REPLICA_LOG, path);
    log->exists = !replica->removed && os_file_exists(path);
    /* The log is removed with the unencrypted files when the VM is encrypted, and must then accept
     * no more records. */
    if (log->receiver && !log->exists) {
        vm_replica_log_close(replica);
        if (log->done)
            log->done(log->context, &gone);
        return;
    }
    if (!log->exists || log->receiver || log->reader || replica->known > VM_REPLICA_GOOD ||
        replay_is_asked(replica))
        return;
    if (!is_scanned(replica)) {
        struct run run = {.replica = replica, .request.job = LOG_STORE_SCAN};
        log->answered = start_reader(&run, on_scanned) != PPN_OK;
    } else if (log->answer.obsolete && replica->request_count == 0 && !replica->unsaved &&
               !os_file_remove(path, NULL)) {
        /* The log is deleted only once the point is saved. Before that, a crash could have restored
         * an earlier point from which the log continues. */
        log->exists = false;
        log->bytes = 0;
    }
}

static int64_t certain_unix_ms(const struct vm_replica *replica)
{
    int64_t point_ms = replica->facts.origin.data_unix_ms, log_ms = replica->log.answer.unix_ms;
    bool counts = replica->has_record && !ppn_sync_misses_commits(&replica->record.config.demand);
    return counts && log_ms > point_ms ? log_ms : point_ms;
}

struct vm_replica_log vm_replica_log(const struct vm_replica *replica)
{
    const struct log_store_answer *answer = &replica->log.answer;
    if (!replica->log.exists || vm_replica_state(replica) != VM_REPLICA_GOOD)
        return (struct vm_replica_log){.pending = replica->log.receiver != NULL};
    if (!is_scanned(replica) || (answer->log == 0 && answer->unix_ms <= 0))
        return (struct vm_replica_log){.pending = !is_scanned(replica)};
    return (struct vm_replica_log){.log = answer->log, .data_unix_ms = certain_unix_ms(replica)};
}

/* ---- replaying ---- */

static void need_log(struct vm_script *script)
{
    const struct vm_replica *replica = script->owner;
    vm_replica_log_review(script->owner);
    if (!replica->log.exists || vm_replica_state(replica) != VM_REPLICA_GOOD)
        vm_script_return(script);
}

static void on_built(void *context, const void *bytes, const struct ppn_failure *failed,
                     const char *)
{
    struct vm_replica *replica = context;
    struct ppn_failure space_failure = {0};
    failed = take_answer(replica, bytes, failed, &space_failure);
    replica->log.answered = !failed;
    vm_script_resume(&replica->script, failed);
}

static void stop_building(struct vm_script *script)
{
    vm_replica_log_close(script->owner);
}

static void build_increment(struct vm_script *script)
{
    struct run run = {.replica = script->owner, .request.job = LOG_STORE_REPLAY};
    struct vm_replica_chain chain;
    vm_replica_log_step(run.replica, "replay");
    if (!vm_replica_chain(script, VM_REPLICA_DISK, NULL, &run.replica->facts.image_hash, &chain))
        return;
    run.request.layer_count = chain.count;
    for (uint32_t i = 0; i < chain.count && i < LOG_STORE_LAYERS_MAX; i++) {
        run.request.formats[i] = chain.layers[i].format;
        add_fd(&run, open(chain.layers[i].path, O_RDONLY | O_NOFOLLOW | O_CLOEXEC),
               LOG_STORE_FD_FIRST_LAYER + (int)i, chain.layers[i].path);
    }
    add_file(&run, VM_REPLICA_LOG_DISK, O_RDWR | O_CREAT | O_EXCL, LOG_STORE_FD_OUTPUT);
    if (start_reader(&run, on_built))
        vm_script_fail_with(script, &run.failure);
    else
        vm_script_suspend(script, stop_building);
}

static void apply_increment(struct vm_script *script)
{
    struct vm_replica *replica = script->owner;
    const struct log_store_answer *answer = &replica->log.answer;
    struct vm_replica_origin origin = replica->facts.origin;
    if (answer->writes == 0)
        return;
    memcpy(origin.point.bytes, answer->point, sizeof(answer->point));
    origin.data_unix_ms = certain_unix_ms(replica);
    replica->requests[0].increment = (struct vm_replica_increment){.kind = VM_REPLICA_APPLY_CHANGES,
                                                                   .from = replica->log.point,
                                                                   .origin = origin,
                                                                   .has_disk = true};
    vm_script_call(script, vm_replica_applying);
}

vm_script_step *const vm_replica_replaying[] = {need_log,
                                                vm_replica_step_check_stamp,
                                                vm_replica_step_finish,
                                                build_increment,
                                                apply_increment,
                                                vm_replica_step_tidy,
                                                NULL};
