// SPDX-License-Identifier: ISC
#include <errno.h>
#include <netdb.h>
#include <signal.h>
#include <string.h>
#include <sys/socket.h>
#include <time.h>
#include <unistd.h>

#include "cli/common/cli_device.h"
#include "cli/common/cli_print.h"
#include "cli/vm/cli_ssh.h"
#include "lib/os/os_child.h"
#include "lib/os/os_file.h"

enum {
    TARGET_MAX = 512,
    PIECE = 64 * 1024,
    BOOT_S = 300, /* time for a VM's SSH server to start; an old machine may boot several VMs */
    CONNECT_S = 10,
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

/* Returns a connection to port 22, or -1 with errno. */
static int dial(const char *address)
{
    const struct addrinfo hints = {.ai_flags = AI_NUMERICHOST, .ai_socktype = SOCK_STREAM};
    const struct timeval limit = {.tv_sec = CONNECT_S}, no_limit = {0};
    struct addrinfo *found;
    if (getaddrinfo(address, "22", &hints, &found) != 0) {
        errno = EADDRNOTAVAIL;
        return -1;
    }

    int fd = socket(found->ai_family, SOCK_STREAM | SOCK_CLOEXEC, 0);
    bool ok = fd >= 0 && setsockopt(fd, SOL_SOCKET, SO_SNDTIMEO, &limit, sizeof(limit)) == 0 &&
              connect(fd, found->ai_addr, found->ai_addrlen) == 0 &&
              setsockopt(fd, SOL_SOCKET, SO_SNDTIMEO, &no_limit, sizeof(no_limit)) == 0;
    int cause = errno == EINPROGRESS ? ETIMEDOUT : errno;

    freeaddrinfo(found);
    if (!ok && fd >= 0)
        (void)close(fd);
    errno = cause;
    return ok ? fd : -1;
}

static enum ppn_error connect_directly(struct cli *cli, const char *target, int *fd,
                                       struct api_client_failure *failure)
{
    const struct api_client_call call = {.method = API_GET, .target = target};
    char *text = NULL;
    if (api_client_do(cli_api(cli), &call, &text, failure) != PPN_OK)
        return failure->failure.code;

    json_auto_t *answer = json_loads(text, 0, NULL);
    free(text);
    const json_t *vm = json_object_get(answer, "vm");
    const char *state = cli_text(vm, "state");
    const char *address = cli_text(vm, cli_text(vm, "ipv4")[0] != '\0' ? "ipv4" : "ipv6");
    if (strcmp(state, "running") != 0 && strcmp(state, "starting") != 0)
        return ppn_fail(&failure->failure, PPN_ERROR_CONFLICT, "the VM is not running");
    if (address[0] == '\0')
        return ppn_fail(&failure->failure, PPN_ERROR_CONFLICT, "the VM has no network");

    *fd = dial(address);
    if (*fd >= 0)
        return PPN_OK;
    return ppn_fail(&failure->failure, PPN_ERROR_UNREACHABLE,
                    "cannot reach the VM's SSH server: %s. It may still be booting, or be on a "
                    "rented machine, which devices cannot reach",
                    strerror(errno));
}

int cli_ssh_connect(struct cli *cli, const char *vm)
{
    static const struct timespec pause = {0, RETRY_MS * 1000000L};
    struct api_client_failure failure;
    char target[TARGET_MAX];
    time_t begun = time(NULL);
    bool told = false;
    int fd = -1;
    if (!cli_target(target, sizeof(target), "vms", vm, cli_on_device(cli) ? "" : "/ssh"))
        return cli_usage(cli, "the name is too long");
    for (;;) {
        if ((cli_on_device(cli)
                 ? connect_directly(cli, target, &fd, &failure)
                 : api_client_upgrade(cli_api(cli), target, &fd, &failure)) == PPN_OK)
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
