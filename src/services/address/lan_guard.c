// SPDX-License-Identifier: ISC
#include "services/address/lan_guard.h"

#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/pidfd.h>
#include <unistd.h>

#include "lib/base/log.h"
#include "lib/os/os_child.h"
#include "lib/os/os_process.h"

enum { RETRY_S = 30, TOKEN_MODE = 0600 };

void lan_guard_open(struct lan_guard *guard, struct os_loop *loop, const char *socket)
{
    const char *slash = strrchr(socket, '/');

    *guard = (struct lan_guard){.loop = loop};
    (void)snprintf(guard->token, sizeof(guard->token), "%.*slan-guard.pid",
                   slash != NULL ? (int)(slash + 1 - socket) : 0, socket);
    guard->needed = os_file_exists(guard->token);
}

void lan_guard_close(struct lan_guard *guard)
{
    if (guard->child != NULL)
        os_child_abandon(guard->child);
}

static void retry_later(struct lan_guard *guard, const char *cause)
{
    guard->child = NULL;
    guard->retry_at = ppn_after(os_now(guard->loop), ppn_seconds(RETRY_S));
    ppn_log(PPN_LOG_WARN, "router", "text=\"ppn-lan-guard is not running: %s\" again_s=%d", cause,
            RETRY_S);
}

static void on_end(void *context, const struct os_child_result *result)
{
    retry_later(context, result->text);
}

static enum ppn_error spawn(struct lan_guard *guard, int token, int daemon,
                            struct ppn_failure *failure)
{
    char program[OS_PROGRAM_MAX];
    os_process_helper("ppn-lan-guard", PPN_HELPERS_FROM_SBIN, program);
    struct os_child_config config = {
        .argv = (const char *const[]){program, NULL},
        .input = ppn_slice(&guard->input, sizeof(guard->input)),
        .output = OS_CHILD_INHERIT,
        .fds = {{token, LAN_GUARD_FD_TOKEN}, {daemon, LAN_GUARD_FD_DAEMON}},
        .fd_count = 2,
        .new_session = true};
    return os_child_spawn(guard->loop, &config, on_end, guard, &guard->child, failure);
}

/* The old token goes even if no guard starts, because the old guard's routers are outdated. */
static void replace(struct lan_guard *guard)
{
    struct ppn_failure failure = {};
    struct os_child *old = guard->child;

    (void)unlink(guard->token);
    int token = open(guard->token, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, TOKEN_MODE);
    int daemon = token >= 0 ? pidfd_open(getpid(), 0) : -1;
    enum ppn_error error = daemon >= 0 ? spawn(guard, token, daemon, &failure)
                                       : os_fail(&failure, "cannot prepare %s", guard->token);
    if (error != PPN_OK)
        retry_later(guard, failure.text);
    else
        (void)dprintf(token, "%d\n", (int)os_child_pid(guard->child));

    os_close(&token);
    os_close(&daemon);
    os_child_kill(old);
}

void lan_guard_update(struct lan_guard *guard, const struct lan_guard_input *input, bool offers)
{
    bool is_same = memcmp((const uint8_t *)input, (uint8_t *)&guard->input, sizeof(*input)) == 0;

    guard->needed |= offers;
    if (!guard->needed ||
        (is_same && (guard->child != NULL || !ppn_due(guard->retry_at, os_now(guard->loop)))))
        return;

    memcpy(&guard->input, input, sizeof(*input));
    replace(guard);
}

void lan_guard_dismiss(struct lan_guard *guard)
{
    if (guard->needed)
        (void)unlink(guard->token);
    os_child_kill(guard->child);
    guard->child = NULL;
    guard->needed = false;
}
