// SPDX-License-Identifier: ISC

/* GET /v1/vms/VM/download streams the output of the recipe's script `download`, as fast as the client
 * reads it. The answer ends normally only when the pipe is empty and the script has succeeded.
 *
 *   the script fails before its first byte   the client gets its error
 *   it fails later, or the guest is lost     the answer is cut off
 *   the client leaves                        ssh is killed, which breaks the script's pipe */

#include <errno.h>
#include <fcntl.h>
#include <unistd.h>

#include "lib/input/text.h"
#include "services/app/core/answer.h"
#include "services/app/question.h"

enum { DOWNLOADS_MAX = 8, CHUNK_BYTES = 64 * 1024, ERROR_BYTES_MAX = 16 * 1024 };
enum { DOWNLOAD_S = INT32_MAX / 2 }; /* in effect no limit: ssh notices a guest that is gone */

struct download {
    struct app_question question; /* its child is NULL once the script has succeeded */
    struct os_io io;
    int fd;
    bool began, drained;
};

static uint32_t download_count;

static void release(void *context, struct api_request *)
{
    struct download *download = context;

    os_child_kill(download->question.child);
    os_io_stop(&download->io);
    close(download->fd);
    free(download);
    download_count--;
}

static void fail(struct download *download, const struct ppn_failure *failure)
{
    api_reply_failure(download->question.request, failure);
    release(download, NULL);
}

static void begin_answer(struct download *download)
{
    if (!download->began)
        api_stream_begin(download->question.request, API_STREAM_BYTES);
    download->began = true;
}

static void end_if_complete(struct download *download)
{
    if (!download->drained || download->question.child != NULL)
        return;

    begin_answer(download);
    api_stream_end(download->question.request);
    release(download, NULL);
}

static void on_readable(void *context, unsigned)
{
    static uint8_t chunk[CHUNK_BYTES];
    struct download *download = context;
    struct api_request *request = download->question.request;
    ssize_t size = read(download->fd, chunk, sizeof(chunk));
    if (size < 0 && (errno == EAGAIN || errno == EINTR))
        return;

    if (size == 0) {
        os_io_want(&download->io, 0);
        download->drained = true;
        end_if_complete(download);
        return;
    }

    begin_answer(download);
    if (size < 0 || api_stream_bytes(request, ppn_slice(chunk, (size_t)size)) != PPN_OK)
        fail(download, &PPN_FAILURE(PPN_ERROR_IO, "the download was interrupted; try again"));
    else if (api_stream_pause(request))
        os_io_want(&download->io, 0);
}

static void on_writable(void *context, struct api_request *)
{
    struct download *download = context;
    os_io_want(&download->io, OS_READABLE);
}

/* The error is the last line, because sudo may print warnings before it. */
static void reply_script_error(const struct app_question *question,
                               const struct os_child_result *result)
{
    struct ppn_slice rest = result->err, line = rest;
    struct ppn_failure why;
    while (rest.size > 0)
        line = input_line(&rest);

    json_auto_t *answer = app_result_read(line, &why);
    json_t *error = json_object_get(answer, "error");
    if (error != NULL)
        api_reply_error_json(question->request, app_error_code(error), json_incref(error));
    else if (result->exit_code == APP_EXIT_NO_SCRIPT)
        api_reply_error(question->request, PPN_ERROR_UNSUPPORTED,
                        "the recipe of %s offers no downloads; set the app up again with a newer "
                        "recipe, which keeps its data",
                        question->name);
    else
        app_question_fail(question, result);
}

static void on_script_end(void *context, const struct os_child_result *result)
{
    struct download *download = context;
    download->question.child = NULL;

    if (os_child_ok(result)) {
        end_if_complete(download);
    } else if (download->began) {
        fail(download, &PPN_FAILURE(PPN_ERROR_IO, "the app could not send the whole file"));
    } else {
        reply_script_error(&download->question, result);
        release(download, NULL);
    }
}

static enum ppn_error run_script(struct download *download, int output_fd,
                                 struct ppn_failure *failure)
{
    struct app_question *question = &download->question;
    json_auto_t *fields =
        json_pack("{ss ss}", "path", api_request_parameter(question->request, "path"), "version",
                  api_request_parameter(question->request, "version"));
    char *input = json_dumps(fields, JSON_COMPACT);
    if (input == NULL)
        return ppn_fail(failure, PPN_ERROR_INVALID,
                        "the parameters \"path\" and \"version\" are required, and must be UTF-8");

    /* An older runner does not know the command, but has no such script either. */
    const struct vm_command command = {
        .line = VM_COMMAND_AS_ROOT("[ -s /var/lib/ppn-app/recipe/scripts/download ] || exit 76; "
                                   "exec " APP_RUNNER " download"),
        .input = input_string(input),
        .output_fd = output_fd,
        .output_max = ERROR_BYTES_MAX,
        .timeout_s = DOWNLOAD_S};
    enum ppn_error error = vm_command_run_in(question->flows->host, &question->vm, &command,
                                             on_script_end, download, &question->child, failure);
    free(input);
    return error;
}

static void begin(struct app_question *question)
{
    struct ppn_failure failure;
    int ends[2];
    struct download *download = download_count < DOWNLOADS_MAX ? malloc(sizeof(*download)) : NULL;
    if (download == NULL || pipe2(ends, O_CLOEXEC | O_NONBLOCK) != 0) {
        free(download);
        api_reply_error(question->request, PPN_ERROR_BUSY,
                        "too many downloads are running; try again when one has finished");
        return;
    }

    download_count++;
    *download = (struct download){.question = *question, .fd = ends[0]};
    download->question.body = NULL; /* the original question frees the body */
    os_io_init(&download->io, question->flows->pool->loop, download->fd, on_readable, download);
    os_io_want(&download->io, OS_READABLE);
    api_request_watch(
        question->request,
        &(struct api_watch){.context = download, .writable = on_writable, .gone = release});

    if (run_script(download, ends[1], &failure) != PPN_OK)
        fail(download, &failure);
    close(ends[1]);
}

static void run(const struct node_call *call)
{
    app_question_begin(call, begin);
}

const struct node_action node_action_app_download = {.while_held = true, .run = run};
