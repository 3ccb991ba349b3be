// SPDX-License-Identifier: ISC
#include "cli/app/up_guest.h"

#include <fcntl.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "cli/common/cli_advice.h"
#include "cli/common/cli_print.h"
#include "cli/vm/cli_ssh.h"
#include "lib/input/text.h"
#include "lib/os/os_child.h"
#include "vm/host/running/vm_command.h"

enum { SSH_FAILED = 255, SIGNALLED = 128, REVERTED = 90 };

#define RUNNER "/usr/local/sbin/ppn-app"

#define WITH_TAR(folder, arguments)                                                                \
    VM_COMMAND_AS_ROOT(                                                                            \
        "set -e; umask 022; d=" folder "; mkdir -p $d; d=$(mktemp -d -p $d); "                     \
        "trap \"rm -rf $d\" EXIT; TAR_OPTIONS=--warning=no-timestamp tar -xf - -C $d; "            \
        "test -f $d/ppn-app; sh $d/ppn-app " arguments)

static const char plan_line[] = WITH_TAR("/tmp", "compare $d");
static const char identify_line[] = WITH_TAR("/tmp", "identify $d");
/* The files are not unpacked in /tmp, which may be in memory. The runner removes any that an
 * earlier boot left behind. */
static const char apply_line[] =
    WITH_TAR("/var/lib/ppn-app/tmp/$(cat /proc/sys/kernel/random/boot_id)", "apply $d --move 2>&1");

/* A child writes the tar while this process reads the guest's output. Returns its pipe, or -1. */
static int start_writer(const struct up_files *files, pid_t *child)
{
    int ends[2];
    if (pipe2(ends, O_CLOEXEC) != 0)
        return -1;
    *child = os_child_fork(&(struct os_child_config){.foreground = true}, NULL);
    if (*child <= 0)
        (void)close(ends[0]);
    if (*child == 0) {
        FILE *tar = fdopen(ends[1], "w");
        (void)signal(SIGPIPE, SIG_DFL);
        _exit(tar != NULL && files != NULL ? up_tar_write(files, tar) : CLI_OK);
    }
    (void)close(ends[1]);
    return *child > 0 ? ends[0] : -1;
}

static int run(struct cli *cli, const json_t *vm, const struct up_files *files,
               struct cli_ssh_command command)
{
    const char *name = cli_text(vm, "name");
    pid_t writer = -1;
    command.input = start_writer(files, &writer);
    if (command.input < 0)
        return cli_ssh_error(cli, "fork");
    int code = cli_ssh_command(cli, cli_text(vm, "id"), &command);
    (void)close(command.input);
    (void)kill(writer, SIGKILL);
    (void)os_child_wait(writer);
    if (code >= SIGNALLED)
        (void)fprintf(stderr,
                      "ppn up: the connection to %s has ended. The steps that have started in the "
                      "VM continue. To finish, repeat this command.\n",
                      name);
    else if (code == REVERTED)
        (void)fprintf(stderr,
                      "ppn up: %s runs as before, without your change. Fix the problem that the VM "
                      "reported, and try again.\n",
                      name);
    else if (code != CLI_OK)
        (void)cli_fail(cli, PPN_ERROR_IO, PPN_NEXT(SSH, name),
                       "%s is not set up, and keeps its data. Fix the problem that the VM "
                       "reported, and try again. To investigate, use {next}",
                       name);
    return code == CLI_OK || (code > SIGNALLED && code < SSH_FAILED) ? code : CLI_FAILED;
}

static void append(json_t *list, json_t *value)
{
    if (json_array_size(list) < UP_GUEST_LINES_MAX)
        (void)json_array_append(list, value);
    json_decref(value);
}

static void collect(void *list, char *line)
{
    cli_clean(line);
    append(list, json_string(line));
}

int up_guest_settings(struct cli *cli, const json_t *vm, json_t *names)
{
    static const char line[] = VM_COMMAND_AS_ROOT("[ ! -x " RUNNER " ] || " RUNNER " settings");
    return run(cli, vm, NULL,
               (struct cli_ssh_command){.line = line, .on_line = collect, .context = names});
}

struct plan {
    struct up_files *files;
    json_t *changes;
};

/* After its changes the guest writes "=free KIB", "=need FIRST LAST" for lines of the manifest,
 * "=gone PATH", and "=internal" if its last domain was internal. */
static void collect_plan(void *context, char *line)
{
    struct plan *plan = context;
    if (input_begins(input_string(line), "=free ")) {
        plan->files->free_bytes = strtoull(strchr(line, ' '), NULL, 10) * 1024;
    } else if (input_begins(input_string(line), "=need ")) {
        size_t first = strtoul(strchr(line, ' '), &line, 10), last = strtoul(line, NULL, 10);
        if (first <= last && last <= plan->files->lines)
            memset(plan->files->wanted + first, true, last - first + 1);
    } else if (strcmp(line, "=internal") == 0) {
        plan->files->was_internal = true;
    } else if (input_begins(input_string(line), "=gone ")) {
        collect(plan->files->removed, strchr(line, ' ') + 1);
    } else {
        collect(plan->changes, line);
    }
}

int up_guest_plan(struct cli *cli, const json_t *vm, struct up_files *files, json_t *changes)
{
    struct plan plan = {files, changes};
    memset(files->wanted + 1, false, files->lines);
    return run(
        cli, vm, files,
        (struct cli_ssh_command){.line = plan_line, .on_line = collect_plan, .context = &plan});
}

int up_guest_identify(struct cli *cli, const json_t *vm, const struct up_files *files,
                      json_t *lines)
{
    struct up_files texts = *files;
    texts.wanted = calloc(files->lines + 1, sizeof(bool));
    if (texts.wanted == NULL)
        return cli_ssh_error(cli, "calloc");
    texts.wanted[0] = true;

    int code =
        run(cli, vm, &texts,
            (struct cli_ssh_command){.line = identify_line, .on_line = collect, .context = lines});
    free(texts.wanted);
    return code;
}

/* Each line stays on the screen, because the last ones explain a failure. */
static void show(void *context, char *line)
{
    struct cli_progress *progress = context;
    for (char *blank; (blank = strpbrk(line, "\t\r")) != NULL;)
        *blank = ' ';
    cli_clean(line);
    (void)fprintf(stderr, "  %s\n", line);
    if (progress->cli->json)
        cli_progress_show(progress, -1, "%s", line);
}

int up_guest_apply(struct cli *cli, const json_t *vm, const struct up_files *files)
{
    struct cli_progress progress = {.cli = cli};
    return run(cli, vm, files,
               (struct cli_ssh_command){.line = apply_line, .on_line = show, .context = &progress});
}

/* services/app/core/logins.h describes the line. */
static void collect_login(void *logins, char *line)
{
    (void)strsep(&line, "\t");
    char *user = strsep(&line, "\t");
    if (line == NULL)
        return;
    if (line[0] == '\t')
        line[0] = '\0';
    cli_clean(user);
    cli_clean(line);
    append(logins, json_pack("{s:s, s:s, s:b}", "user", user, "password", line, "changed",
                             line[0] == '\0'));
}

int up_guest_logins(struct cli *cli, const json_t *vm, json_t *logins)
{
    static const char line[] = VM_COMMAND_AS_ROOT(RUNNER " logins");
    return run(cli, vm, NULL,
               (struct cli_ssh_command){.line = line, .on_line = collect_login, .context = logins});
}
