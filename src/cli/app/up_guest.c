// SPDX-License-Identifier: ISC
#include "cli/app/up_guest.h"

#include <fcntl.h>
#include <string.h>
#include <unistd.h>

#include "cli/common/cli_print.h"
#include "cli/vm/cli_ssh.h"
#include "vm/host/vm_command.h"

enum { SSH_FAILED = 255, SIGNALLED = 128 };

#define RUNNER "/usr/local/sbin/ppn-app"

#define WITH_TAR(arguments)                                                                        \
    VM_COMMAND_AS_ROOT("set -e; umask 022; d=$(mktemp -d); trap \"rm -rf $d\" EXIT; "              \
                       "tar -xmf - -C $d; sh $d/ppn-app " arguments)

static const char plan_line[] = WITH_TAR("plan $d");
static const char apply_line[] = WITH_TAR("apply $d 2>&1");

static int run(struct cli *cli, const json_t *vm, FILE *tar, struct cli_ssh_command command)
{
    const char *name = cli_text(vm, "name");
    command.input = tar != NULL ? fileno(tar) : open("/dev/null", O_RDONLY | O_CLOEXEC);
    if (command.input < 0)
        return cli_ssh_error(cli, "/dev/null");
    (void)lseek(command.input, 0, SEEK_SET);
    (void)fflush(stdout);
    int code = cli_ssh_command(cli, cli_text(vm, "id"), &command);
    if (tar == NULL)
        (void)close(command.input);
    if (code >= SIGNALLED)
        (void)fprintf(stderr,
                      "ppn up: the connection to %s has ended. What has begun there goes on. To "
                      "finish, repeat this command.\n",
                      name);
    else if (code != CLI_OK)
        (void)fprintf(stderr,
                      "ppn up: %s is not set up, and keeps its data. Mend what is said above, and "
                      "repeat this command. To look inside: ppn ssh %s\n",
                      name, name);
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

int up_guest_plan(struct cli *cli, const json_t *vm, FILE *tar, json_t *changes)
{
    return run(cli, vm, tar,
               (struct cli_ssh_command){.line = plan_line, .on_line = collect, .context = changes});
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

int up_guest_apply(struct cli *cli, const json_t *vm, FILE *tar)
{
    struct cli_progress progress = {.cli = cli};
    return run(cli, vm, tar,
               (struct cli_ssh_command){.line = apply_line, .on_line = show, .context = &progress});
}

/* The line is PERSON, TAB, USER, TAB, PASSWORD. */
static void collect_login(void *logins, char *line)
{
    (void)strsep(&line, "\t");
    char *user = strsep(&line, "\t");
    if (line == NULL)
        return;
    cli_clean(user);
    cli_clean(line);
    append(logins, json_pack("{s:s, s:s}", "user", user, "password", line));
}

int up_guest_logins(struct cli *cli, const json_t *vm, json_t *logins)
{
    static const char line[] = VM_COMMAND_AS_ROOT(RUNNER " logins");
    return run(cli, vm, NULL,
               (struct cli_ssh_command){.line = line, .on_line = collect_login, .context = logins});
}
