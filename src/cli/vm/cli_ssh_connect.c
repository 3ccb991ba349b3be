// SPDX-License-Identifier: ISC
#include <signal.h>
#include <sys/socket.h>
#include <time.h>
#include <unistd.h>

#include "cli/vm/cli_ssh.h"
#include "os/os_child.h"
#include "os/os_file.h"

enum {
    TARGET_MAX = 512,
    PIECE = 64 * 1024,
    BOOT_S = 300, /* until a VM has its SSH server; an old machine may start several at once */
    RETRY_MS = 500
};

static bool copy(int from, int to)
{
    static char bytes[PIECE];
    ssize_t got = read(from, bytes, sizeof(bytes));
    return got > 0 && os_write_all(to, bytes, (size_t)got);
}

/* Each direction has a process of its own, so that neither waits for the other. */
static int carry(int fd)
{
    pid_t child = os_child_fork(&(struct os_child_config){.foreground = true}, NULL);
    if (child < 0)
        return CLI_FAILED;
    if (child == 0) {
        while (copy(STDIN_FILENO, fd))
            continue;
        (void)shutdown(fd, SHUT_WR);
        _exit(0);
    }
    while (copy(fd, STDOUT_FILENO))
        continue;
    (void)kill(child, SIGKILL);
    (void)os_child_wait(child);
    return CLI_OK;
}

int cli_ssh_connect(struct cli *cli, const char *vm)
{
    static const struct timespec pause = {0, RETRY_MS * 1000000L};
    struct api_client_failure failure;
    char target[TARGET_MAX];
    time_t begun = time(NULL);
    bool told = false;
    int fd;
    if (!cli_target(target, sizeof(target), "vms", vm, "/ssh"))
        return cli_usage(cli, "the name is too long");
    for (;;) {
        if (api_client_upgrade(cli_api(cli), target, &fd, &failure) == PPN_OK)
            return carry(fd);
        bool boots =
            failure.failure.code == PPN_ERROR_BUSY || failure.failure.code == PPN_ERROR_UNREACHABLE;
        if (!boots || time(NULL) - begun >= BOOT_S)
            return cli_failed(cli, &failure);
        if (!told)
            (void)fprintf(stderr, "%s. Trying again; press Ctrl-C to stop.\n",
                          failure.failure.text);
        told = true;
        (void)nanosleep(&pause, NULL);
    }
}
