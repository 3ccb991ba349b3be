// SPDX-License-Identifier: ISC
#include "cli/setup/program.h"

#include <errno.h>
#include <fcntl.h>
#include <grp.h>
#include <poll.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#include "cli/common/cli_print.h"
#include "input/text.h"

enum { TICK_MS = 100, CHUNK = 4096, SHOWN_LINE_MAX = 1024, TRY_TIMEOUT_S = 300 };

int64_t setup_clock_ms(void)
{
    struct timespec now;
    (void)clock_gettime(CLOCK_MONOTONIC, &now);
    return (int64_t)now.tv_sec * 1000 + now.tv_nsec / 1000000;
}

void setup_pause_ms(int ms)
{
    (void)poll(NULL, 0, ms);
}

static bool become(const struct passwd *user)
{
    return initgroups(user->pw_name, user->pw_gid) == 0 && setgid(user->pw_gid) == 0 &&
           setuid(user->pw_uid) == 0 && setenv("HOME", user->pw_dir, 1) == 0 &&
           setenv("USER", user->pw_name, 1) == 0 && setenv("LOGNAME", user->pw_name, 1) == 0;
}

static _Noreturn void start(const struct setup_program *program, int input, int out, int err)
{
    if (dup2(input, STDIN_FILENO) >= 0 && dup2(out, STDOUT_FILENO) >= 0 &&
        (program->shows_errors || dup2(err, STDERR_FILENO) >= 0) &&
        (program->user == NULL || become(program->user)) && prctl(PR_SET_PDEATHSIG, SIGTERM) == 0) {
        char *const *argv;
        memcpy((void *)&argv, (const void *)&program->argv, sizeof(argv));
        (void)execvp(argv[0], argv);
    }
    (void)dprintf(STDERR_FILENO, "cannot run %s: %s\n", program->argv[0], strerror(errno));
    _exit(SETUP_NOT_STARTED);
}

/* Puts the input into a memory file, so that writing it never waits for the program. */
static int open_input(const struct setup_program *program)
{
    int fd = memfd_create("input", MFD_CLOEXEC);
    struct ppn_slice input = program->input;
    if (fd >= 0 && input.size > 0 && pwrite(fd, input.data, input.size, 0) != (ssize_t)input.size) {
        (void)close(fd);
        return -1;
    }
    return fd;
}

static void take(struct pollfd *from, struct setup_output *output)
{
    if (from->revents == 0)
        return;
    if (output->size + CHUNK > SETUP_OUTPUT_MAX) {
        output->size -= CHUNK;
        memmove(output->text, output->text + CHUNK, output->size);
    }
    ssize_t got = read(from->fd, output->text + output->size, CHUNK);
    if (got > 0)
        output->size += (size_t)got;
    else if (got == 0 || errno != EINTR)
        from->fd = -1;
    output->text[output->size] = '\0';
}

/* Collects output until the program exits. Its children may hold the pipes open for longer. */
static int collect(const struct setup_program *program, pid_t pid, int out, int err,
                   struct setup_result *result)
{
    struct pollfd pipes[] = {{out, POLLIN, 0}, {err, POLLIN, 0}};
    int64_t end_ms = setup_clock_ms() + (int64_t)program->timeout_s * 1000;
    int status = 0;
    for (bool ended = false;;) {
        bool open = pipes[0].fd >= 0 || pipes[1].fd >= 0;
        int ready = poll(pipes, 2, ended ? 0 : open ? TICK_MS : 1);
        if (ready > 0) {
            take(&pipes[0], &result->out);
            take(&pipes[1], &result->err);
        } else if (ended) {
            return WIFEXITED(status) ? WEXITSTATUS(status) : 128 + WTERMSIG(status);
        }
        ended = ended || waitpid(pid, &status, WNOHANG) == pid;
        if (program->timeout_s > 0 && setup_clock_ms() > end_ms) {
            if (!ended && kill(pid, SIGKILL) == 0)
                (void)waitpid(pid, NULL, 0);
            return SETUP_TIMED_OUT;
        }
        if (program->on_tick != NULL)
            program->on_tick(program->context);
    }
}

int setup_run(const struct setup_program *program, struct setup_result *result)
{
    int out[2] = {-1, -1}, err[2] = {-1, -1}, input = open_input(program);
    int code = SETUP_NOT_STARTED;
    result->out.size = result->err.size = 0;
    result->out.text[0] = result->err.text[0] = '\0';
    (void)fflush(NULL);
    (void)signal(SIGCHLD, SIG_DFL); /* if it is ignored, no exit code arrives */
    pid_t pid =
        input >= 0 && pipe2(out, O_CLOEXEC) == 0 && pipe2(err, O_CLOEXEC) == 0 ? fork() : -1;
    if (pid == 0)
        start(program, input, out[1], err[1]);
    if (pid < 0)
        (void)fprintf(stderr, "ppn: cannot run %s: %s\n", program->argv[0], strerror(errno));
    (void)close(input);
    (void)close(out[1]);
    (void)close(err[1]);
    if (pid > 0)
        code = collect(program, pid, out[0], err[0], result);
    (void)close(out[0]);
    (void)close(err[0]);
    return code;
}

pid_t setup_start(const struct setup_program *program)
{
    int input = open_input(program);
    (void)signal(SIGCHLD, SIG_DFL);
    pid_t pid = input >= 0 ? fork() : -1;
    if (pid == 0)
        start(program, input, STDERR_FILENO, STDERR_FILENO);
    (void)close(input);
    return pid;
}

bool setup_try(const char *const *argv)
{
    static struct setup_result result;
    return setup_run(&(struct setup_program){.argv = argv, .timeout_s = TRY_TIMEOUT_S}, &result) ==
           0;
}

void setup_show(const struct setup_output *output, unsigned lines)
{
    struct ppn_slice all = input_trim(ppn_slice(output->text, output->size));
    unsigned count = 0;
    for (struct ppn_slice rest = all; rest.size > 0; count++)
        (void)input_line(&rest);
    for (; all.size > 0; count--) {
        char line[SHOWN_LINE_MAX];
        (void)input_copy(line, sizeof(line), input_trim(input_line(&all)));
        cli_clean(line);
        if (count <= lines && line[0] != '\0')
            (void)fprintf(stderr, "  %s\n", line);
    }
}
