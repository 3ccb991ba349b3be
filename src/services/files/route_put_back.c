// SPDX-License-Identifier: ISC
/* The task that streams files from the reader into `ppn-app restore`. It runs on the VM's node.
 * docs/internals/files.md has its invariants and failures. */

#include <ctype.h>
#include <stdio.h>

#include "lib/base/json.h"
#include "lib/input/file_name.h"
#include "node/api/action.h"
#include "services/app/core/answer.h"
#include "services/app/core/runner.h"
#include "services/backup/destination/repository.h"
#include "services/files/files.h"
#include "services/files/files_pipe.h"
#include "vm/host/running/vm_command.h"

enum { CHECK_S = 120, SILENCE_S = 3600, ANSWER_MAX = 16 * 1024 };
enum { COPY_S = INT32_MAX / 2 }; /* in effect no limit: SILENCE_S ends a copy that hangs */
enum step { CHECK, COPY, STEPS };

struct put_back {
    const struct node_flows *flows;
    struct node_task *task;
    /* the download's URL; it has a file's name, so it is never stored */
    char target[API_TARGET_MAX];
    char stage[APP_WORD_MAX + 1]; /* if set, the app only stages the files under this label */
    bool encrypted;
    struct os_child *ssh;
    struct files_pipe pipe;
    uint64_t seen_bytes;
    uint32_t silent_s;
};

static const struct ppn_failure too_long = {
    .code = PPN_ERROR_TOO_BIG, .text = "the path is too long; restore one of its parent folders"};

/* Appends `start`, and then `value` percent-encoded. Returns false if it does not fit. */
static bool append(char target[static API_TARGET_MAX], const char *start, const char *value)
{
    size_t size = strlen(target);
    size += (size_t)snprintf(target + size, API_TARGET_MAX - size, "%s", start);
    for (const uint8_t *at = (const uint8_t *)value; *at != 0 && size < API_TARGET_MAX; at++)
        size += (size_t)snprintf(target + size, API_TARGET_MAX - size,
                                 isalnum(*at) ? "%c" : "%%%02X", *at);
    return size < API_TARGET_MAX;
}

static void fail(void *work, const struct ppn_failure *failure)
{
    node_task_end(((struct put_back *)work)->task, failure, NULL);
}

static void fail_in_guest(struct put_back *put, const struct os_child_result *result,
                          const char *otherwise)
{
    const char *problem = vm_command_problem(vm_command_end(result));
    struct ppn_failure failure;
    (void)ppn_fail(&failure, PPN_ERROR_CONFLICT, "VM %s: %s", node_task_subject(put->task),
                   problem != NULL ? problem : otherwise);
    fail(put, &failure);
}

static void run_in_guest(struct put_back *put, const struct vm_command *command,
                         os_child_exit_fn *done)
{
    struct ppn_failure failure;
    if (vm_command_run_in(put->flows->host, node_task_vm(put->task), command, done, put, &put->ssh,
                          &failure) != PPN_OK)
        fail(put, &failure);
}

static void on_checked(void *context, const struct os_child_result *result)
{
    struct put_back *put = context;
    bool has_prefix = result->out.size > 0 && !result->truncated;
    put->ssh = NULL;
    if (!os_child_ok(result))
        fail_in_guest(put, result,
                      result->exit_code == APP_EXIT_NO_SCRIPT
                          ? "its recipe has no restore script. Set the app up again to get the "
                            "newest recipe, or download the files"
                          : "PPN cannot become root there; download the files instead");
    else if (has_prefix && !append(put->target, "&prefix=", (const char *)result->out.data))
        fail(put, &too_long);
    else
        node_task_go(put->task, COPY);
}

/* The guest prints where /srv/NAME now points, below its data folder. Files from a disk that
 * predates the recipe's `data` are restored there. */
static void check_guest(void *work)
{
    static const struct vm_command command = {
        .line = VM_COMMAND_AS_ROOT(
            "cd " FILES_RECIPE " && [ -s scripts/restore ] && [ -s data-folder ] || exit 76; "
            "data=$(readlink -f \"$(cat data-folder)\") old=$(readlink -f \"/srv/$(cat name)\"); "
            "case $old in \"$data\") printf /;; \"$data\"/*) printf %s \"${old#\"$data\"}\";; "
            "esac"),
        .output_max = FILES_SEARCH_MAX,
        .timeout_s = CHECK_S};
    run_in_guest(work, &command, on_checked);
}

/* Only numbers are taken from the guest's answer. */
static json_t *result_of(const json_t *answer)
{
    static const char *const rows[][3] = {
        {"restored", "file was restored", "files were restored"},
        {"renamed", "was restored under another name, beside the existing file",
         "were restored under other names, beside the existing files"},
        {"staged", "file was fetched", "files were fetched"},
        {"unchanged", "was already there", "were already there"},
        {"failed", "could not be written", "could not be written"},
        {"recycled", "damaged file was moved to the recycle bin",
         "damaged files were moved to the recycle bin"}};
    char text[2 * PPN_FAILURE_TEXT_MAX] = "No file was restored";
    json_t *result = json_object();
    for (size_t i = 0, size = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
        json_int_t count = (json_int_t)ppn_json_count(answer, rows[i][0]);
        (void)ppn_json_put(result, rows[i][0], json_integer(count));
        if (count > 0)
            size += (size_t)snprintf(text + size, sizeof(text) - size, "%s%lld %s",
                                     size > 0 ? ", " : "", count, rows[i][count == 1 ? 1 : 2]);
    }
    (void)ppn_json_put(result, "message", json_string(text));
    return result;
}

/* The guest's error message is stored in the task only if the VM is not encrypted. */
static void on_restored(void *context, const struct os_child_result *result)
{
    char cause[PPN_FAILURE_TEXT_MAX];
    struct put_back *put = context;
    struct ppn_failure failure;
    json_auto_t *answer = json_loadb((const char *)result->out.data, result->out.size, 0, NULL);
    const json_t *error = json_object_get(answer, "error");
    const char *said = ppn_json_text(error != NULL ? error : answer, "message");
    put->ssh = NULL;
    if (put->encrypted || said[0] == '\0' || !input_file_name_escape(said, cause, sizeof(cause)))
        (void)ppn_text_copy(cause, sizeof(cause),
                            "The app did not accept all files. Check that their folder still "
                            "exists and the disk has free space, and try again");
    if (!json_is_integer(json_object_get(answer, "restored"))) {
        fail_in_guest(put, result,
                      result->exit_code == APP_EXIT_BUSY
                          ? "it is busy with other work; try again later"
                          : cause);
        return;
    }
    json_t *counts = result_of(answer);
    bool complete =
        os_child_ok(result) && put->pipe.complete && ppn_json_count(answer, "failed") == 0;
    (void)ppn_fail(&failure, PPN_ERROR_IO, "%s. %s", ppn_json_text(counts, "message"), cause);
    node_task_end(put->task, complete ? NULL : &failure, counts);
}

/* A script may stop at the tar's end mark, so cat waits for the end of the stream. */
static void on_first_bytes(void *work, int fd)
{
#define RESTORE_LINE VM_COMMAND_AS_ROOT(APP_RUNNER " restore %s && cat >/dev/null")
    const struct put_back *put = work;
    char line[sizeof(RESTORE_LINE) + sizeof(put->stage)];
    (void)snprintf(line, sizeof(line), RESTORE_LINE, put->stage);

    const struct vm_command command = {
        .line = line, .input_fd = fd, .output_max = ANSWER_MAX, .timeout_s = COPY_S};
    run_in_guest(work, &command, on_restored);
}

static void watch_progress(void *work)
{
    struct put_back *put = work;
    put->silent_s = put->pipe.sent_bytes == put->seen_bytes ? put->silent_s + 1 : 0;
    put->seen_bytes = put->pipe.sent_bytes;
    node_task_progress(put->task, put->seen_bytes, 0);
    if (put->silent_s < SILENCE_S)
        node_task_after(put->task, ppn_seconds(1), watch_progress);
    else
        fail(put, &PPN_FAILURE(
                      PPN_ERROR_TIMEOUT,
                      "there was no progress for an hour; try again, or restore smaller folders"));
}

static void copy(void *work)
{
    struct put_back *put = work;
    struct ppn_failure failure;
    put->pipe = (struct files_pipe){.context = put, .began = on_first_bytes, .failed = fail};
    if (files_pipe_open(&put->pipe, put->flows, put->target, &failure) == PPN_OK)
        watch_progress(put);
    else
        fail(put, &failure);
}

static bool open_work(void *work, struct node_task *task, void *flows)
{
    struct put_back *put = work;
    put->flows = flows;
    put->task = task;
    if (!node_task_resumed(task))
        return true;
    fail(put,
         &PPN_FAILURE(PPN_ERROR_IO,
                      "ppn-node has restarted, so files may still be missing; restore them again"));
    return false;
}

static void cancel(void *work)
{
    fail(work, &PPN_FAILURE(PPN_ERROR_CANCELLED,
                            "it was cancelled; the files that were already restored are kept"));
}

static void close_work(void *work)
{
    struct put_back *put = work;
    os_child_kill(put->ssh);
    files_pipe_close(&put->pipe);
}

static const struct node_step_row steps[STEPS] = {
    [CHECK] = {"check", "Asking the app", .run = check_guest},
    [COPY] = {"copy", "Restoring the files", .run = copy}};

static const struct node_task_kind kind = {.name = "put-back",
                                           .version = 1,
                                           .steps = steps,
                                           .step_count = STEPS,
                                           .work_size = sizeof(struct put_back),
                                           .open_work = open_work,
                                           .on_cancel = cancel,
                                           .close_work = close_work};

/* ---- the route ---- */

struct arguments {
    char path[FILES_PATH_MAX], destination[RESTIC_LOCATION_MAX + 1];
    char backup[RESTIC_ID_TEXT], snapshot[PPN_NAME_MAX + 1], stage[APP_WORD_MAX + 1];
    uint32_t skip;
};

static const struct api_field fields[] = {
    {API_TEXT(struct arguments, path, "path"), .required = true},
    {API_TEXT(struct arguments, backup, "backup")},
    {API_TEXT(struct arguments, destination, "place")},
    {API_TEXT(struct arguments, snapshot, "snapshot")},
    {API_TEXT(struct arguments, stage, "stage")},
    {API_NUMBER(struct arguments, skip, "skip", UINT32_MAX)},
    API_FIELDS_END};

static enum ppn_error check(const struct node_call *call, struct ppn_failure *failure)
{
    const struct arguments *given = call->arguments;
    const struct ppn_vm_info *vm = &call->vm.info;
    const struct node_pool *pool = call->flows->pool;
    if ((given->backup[0] == '\0') == (given->snapshot[0] == '\0'))
        return ppn_fail(failure, PPN_ERROR_INVALID, "give either \"backup\" or \"snapshot\"");
    if (given->stage[0] != '\0' && !app_word_valid(given->stage))
        return ppn_fail(failure, PPN_ERROR_INVALID,
                        "\"stage\" may contain only a-z, 0-9, '-' and '_'");
    if (vm->config.demand.app.name[0] == '\0' || vm->config.no_network)
        return ppn_fail(
            failure, PPN_ERROR_CONFLICT,
            "VM %s is not an app, so files cannot be restored into it; download them instead",
            vm->config.name);
    if (vm->status.state != PPN_VM_RUNNING)
        return ppn_fail_with(
            failure, PPN_ERROR_CONFLICT, PPN_NEXT(START, vm->config.name),
            "VM %s is %s, and files can be restored only into a running app; use {next}",
            vm->config.name, ppn_vm_state_name(vm->status.state));
    /* The download is requested in this machine's name, so the asker's own permission is checked
     * here. */
    return node_repository_check_asker(pool, &call->asker, failure);
}

static bool write_target(const struct node_call *call, char target[static API_TARGET_MAX])
{
    const struct arguments *given = call->arguments;
    char vm[PPN_UUID_TEXT], key[2 * PPN_KEY_ID_SIZE + 1], skip[sizeof("4294967295")];
    bool backup = given->backup[0] != '\0';
    ppn_request_id_text(&call->vm.info.id, vm);
    ppn_hex(call->vm.info.config.lock.key_id, PPN_KEY_ID_SIZE, key);
    (void)snprintf(skip, sizeof(skip), "%u", given->skip);
    return (backup ? append(target, "/v1/backups/", given->backup)
                   : append(target, "/v1/vms/", vm) &&
                         append(target, "/snapshots/", given->snapshot)) &&
           append(target, "/download?into=", key) && append(target, "&skip=", skip) &&
           append(target, "&path=", given->path) &&
           (!backup || append(target, "&place=", given->destination));
}

static void run(const struct node_call *call)
{
    const struct ppn_vm_info *vm = &call->vm.info;
    struct put_back put = {.encrypted = vm->config.demand.encrypted};
    const struct node_task_request task = {call->task,      &kind,       vm->id,
                                           vm->config.name, call->asker, .work = &put};
    struct ppn_failure failure = too_long;
    memcpy(put.stage, ((const struct arguments *)call->arguments)->stage, sizeof(put.stage));
    if (write_target(call, put.target) && check(call, &failure) == PPN_OK)
        node_serve_begin_task(call->flows, call->request, &task);
    else
        api_reply_failure(call->request, &failure);
}

const struct node_action node_action_put_back = {.task = true,
                                                 .kind = &kind,
                                                 .arguments_size = sizeof(struct arguments),
                                                 .fields = fields,
                                                 .run = run};
