// SPDX-License-Identifier: ISC
#include "web/web_ppn.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/wait.h>
#include <unistd.h>

#include "lib/base/advice_json.h"
#include "lib/base/slice.h"
#include "lib/os/os_child.h"
#include "lib/os/os_process.h"
#include "web/web_command.h"

enum { STDERR_MAX = 4096, EXIT_PROBLEMS = 8 /* ppn doctor has run, and found problems */ };

void web_ppn_tell(json_t *line)
{
    char *text = line != NULL ? json_dumps(line, JSON_COMPACT) : NULL;
    if (text != NULL)
        (void)dprintf(WEB_COMMAND_FD, "%s\n", text);
    free(text);
    json_decref(line);
}

/* A program may print any bytes, and JSON accepts only UTF-8. */
static json_t *any_text(const char *text)
{
    json_t *string = json_string(text);
    char *plain = string == NULL ? strdup(text) : NULL;
    for (char *at = plain; at != NULL && *at != '\0'; at++) {
        if ((unsigned char)*at > '~')
            *at = '?';
    }
    if (plain != NULL)
        string = json_string(plain);
    free(plain);
    return string;
}

json_t *web_ppn_error(const char *code, const char *message)
{
    return json_pack("{s:i, s:{s:s, s:o}}", "schema", 1, "error", "code", code, "message",
                     any_text(message));
}

json_t *web_ppn_done(json_t *result, const char *notes)
{
    return json_pack("{s:i, s:b, s:o, s:o}", "schema", 1, "done", true, "result",
                     result != NULL ? result : json_object(), "notes", any_text(notes));
}

/* ---- what ppn prints ---- */

static void tell_progress(const json_t *progress)
{
    const json_t *text = json_object_get(progress, "text");
    const json_t *percent = json_object_get(progress, "percent");
    if (json_string_length(text) == 0)
        text = json_object_get(progress, "stage");
    bool counts = json_is_integer(percent) && json_integer_value(percent) >= 0;
    web_ppn_tell(json_pack("{s:O, s:O*}", "progress", text, "percent", counts ? percent : NULL));
}

/* Returns the last line that is neither progress nor a failure, or NULL. `advice` gets the advice
 * of the last failure. */
static json_t *read_output(FILE *output, struct ppn_advice *advice)
{
    json_t *last = NULL;
    char *text = NULL;
    size_t capacity = 0;
    while (getline(&text, &capacity, output) > 0) {
        json_t *line = json_loads(text, 0, NULL);
        if (json_is_object(json_object_get(line, "progress"))) {
            tell_progress(json_object_get(line, "progress"));
        } else if (json_is_object(json_object_get(line, "failure"))) {
            *advice = ppn_advice_read(json_object_get(line, "failure"));
        } else if (line != NULL) {
            json_decref(last);
            last = json_incref(line);
        }
        json_decref(line);
    }
    free(text);
    return last;
}

static void write_line(struct ppn_writer *writer, const char *line, const char *file_name)
{
    const char *colon = strstr(line, ": ");
    if (strncmp(line, "ppn ", strlen("ppn ")) == 0 && colon != NULL &&
        strcspn(line + strlen("ppn "), " ") + strlen("ppn ") > (size_t)(colon - line))
        line = colon + strlen(": ");
    if (writer->size > 0)
        ppn_write_u8(writer, '\n');
    for (const char *path; (path = strstr(line, WEB_UPLOAD_PATH)) != NULL;) {
        ppn_write(writer, ppn_slice(line, (size_t)(path - line)));
        ppn_write(writer, ppn_slice(file_name, strlen(file_name)));
        line = path + strlen(WEB_UPLOAD_PATH);
    }
    ppn_write(writer, ppn_slice(line, strlen(line)));
}

/* An import prints the warnings of its plan before its error, and the web UI would show the first of
 * them as the cause. Returns the text from the error on. */
static char *skip_import_warnings(char *text)
{
    for (char *found; (found = strstr(text, "\nppn import: ")) != NULL;)
        text = found + 1;
    return text;
}

/* Reads the end of ppn's stderr, in whole lines. */
static void read_stderr(int fd, bool failed, const char *file_name,
                        char said[static STDERR_MAX + 1])
{
    char text[STDERR_MAX + 1] = "", *rest = NULL;
    struct ppn_writer writer = ppn_writer(said, STDERR_MAX);
    off_t size = lseek(fd, 0, SEEK_END);
    if (pread(fd, text, STDERR_MAX, size > STDERR_MAX ? size - STDERR_MAX : 0) < 0)
        text[0] = '\0';
    char *first = size > STDERR_MAX ? text + strcspn(text, "\n") : text;
    if (failed)
        first = skip_import_warnings(first);
    for (char *line = strtok_r(first, "\n", &rest); line != NULL;
         line = strtok_r(NULL, "\n", &rest))
        write_line(&writer, line, file_name);
    said[writer.size] = '\0';
}

static json_t *conclude(int status, json_t *last, const struct ppn_advice *advice, int errors,
                        const char *file_name)
{
    /* Indexed by the exit codes of ppn(1). */
    static const char *const codes[] = {"io",      "io",        "invalid", "unreachable",
                                        "refused", "not_found", "timeout", "unsupported"};
    char said[STDERR_MAX + 1];
    bool asks = advice->cause == PPN_CAUSE_NEEDS_CONFIRMATION;
    read_stderr(errors, status != 0, file_name, said);
    size_t code = WIFEXITED(status) ? (size_t)WEXITSTATUS(status) : SIZE_MAX;
    if (code == EXIT_SUCCESS || code == EXIT_PROBLEMS)
        return web_ppn_done(json_incref(last), said);
    const char *word = json_string_value(json_object_get(json_object_get(last, "error"), "code"));
    if (word == NULL)
        word = asks ? "confirm" : codes[code < sizeof(codes) / sizeof(codes[0]) ? code : 0];
    json_t *answer = web_ppn_error(
        word, said[0] != '\0' ? said : "ppn exited without giving a reason. Try again.");
    (void)ppn_advice_add(json_object_get(answer, "error"), advice);
    return answer;
}

/* ---- the child ---- */

/* Starts `ppn` in this process group, so that it ends with the request. It inherits standard input
 * and WEB_UPLOAD_FD. Returns its pid, or -1. */
static pid_t start(const struct web_arguments *arguments, int output, int errors,
                   struct ppn_failure *failure)
{
    char program[OS_PROGRAM_MAX];
    const char *argv[WEB_ARGUMENTS_MAX + 1] = {program};
    os_process_helper("ppn", PPN_BIN_FROM_HELPERS, program);
    for (size_t i = 1; i < arguments->count; i++)
        argv[i] = arguments->list[i];
    const struct os_child_config config = {
        .argv = argv,
        .foreground = true,
        .fds = {{output, STDOUT_FILENO}, {errors, STDERR_FILENO}},
        .fd_count = 2};
    return os_child_start(&config, failure);
}

json_t *web_ppn_run(const struct web_arguments *arguments, const char *file_name)
{
    struct ppn_failure failure;
    struct ppn_advice advice = {0};
    int ends[2] = {-1, -1};
    int errors = memfd_create("ppn-errors", MFD_CLOEXEC);
    FILE *output = errors >= 0 && pipe2(ends, O_CLOEXEC) == 0 ? fdopen(ends[0], "r") : NULL;
    if (output == NULL)
        (void)ppn_fail(&failure, PPN_ERROR_IO, "ppn cannot be started: %s.", strerror(errno));
    pid_t pid = output != NULL ? start(arguments, ends[1], errors, &failure) : -1;
    if (ends[1] >= 0)
        (void)close(ends[1]);
    json_auto_t *last = pid > 0 ? read_output(output, &advice) : NULL;
    json_t *answer = pid > 0 ? conclude(os_child_wait(pid), last, &advice, errors, file_name)
                             : web_ppn_error(ppn_error_name(PPN_ERROR_IO), failure.text);
    if (output != NULL)
        (void)fclose(output);
    if (errors >= 0)
        (void)close(errors);
    return answer;
}
