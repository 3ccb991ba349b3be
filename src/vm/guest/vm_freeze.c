// SPDX-License-Identifier: ISC
#include "vm/guest/vm_freeze.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include "lib/base/json.h"
#include "lib/os/os_file.h"
#include "lib/os/os_process.h"
#include "lib/os/os_stream.h"
#include "vm/guest/vm_agent.h"
#include "vm/qemu/vm_launch.h"

bool vm_freeze_has_agent(const json_t *ports)
{
    return ppn_json_flag(ppn_json_item(ports, "label", "agent"), "frontend-open");
}

static void hang_up(struct vm_freeze *freeze)
{
    if (freeze->fd == 0)
        return;
    os_io_stop(&freeze->io);
    close(freeze->fd);
    freeze->fd = 0;
}

void vm_freeze_forget(struct vm_freeze *freeze)
{
    hang_up(freeze);
    if (freeze->timer.loop)
        os_timer_stop(&freeze->timer);
    if (freeze->child)
        os_child_abandon(freeze->child);
    freeze->child = NULL;
}

/* Runs when the child has exited, or when the timer expires first. In that case the child is left
 * running, so that it can still thaw the guest. */
static void on_ended(void *context)
{
    struct vm_freeze *freeze = context;
    vm_freeze_forget(freeze);
    freeze->done(freeze->context, freeze->stayed_frozen);
}

static void on_child_end(void *context, const struct os_child_result *result)
{
    struct vm_freeze *freeze = context;
    freeze->child = NULL;

    /* The timer is armed only while a caller waits for the end. If the child exits earlier,
     * vm_freeze_end later reports that the guest did not stay frozen. */
    if (!os_timer_armed(&freeze->timer))
        return;
    freeze->stayed_frozen = os_child_ok(result);
    on_ended(freeze);
}

/* Reads the one byte in which ppn-freeze reports whether the guest is frozen. */
static void on_word(void *context, unsigned)
{
    struct vm_freeze *freeze = context;
    char word = VM_AGENT_NOT_FROZEN;
    if (recv(freeze->fd, &word, 1, MSG_DONTWAIT) < 0 && (errno == EAGAIN || errno == EINTR))
        return;
    os_io_stop(&freeze->io);
    freeze->word = word;
    freeze->done(freeze->context, word == VM_AGENT_FROZEN);
}

enum vm_vss_fault vm_freeze_vss_fault(const struct vm_freeze *freeze, enum vm_vss_fault before)
{
    switch (freeze->word) {
    case VM_AGENT_FROZEN:
        return VM_VSS_NO_FAULT;
    case VM_AGENT_VSS_OLD:
        return VM_VSS_OLD_AGENT;
    case VM_AGENT_VSS_REFUSED:
        return VM_VSS_REFUSED;
    default:
        return before;
    }
}

static enum ppn_error connect_agent(const char *directory, int *fd, struct ppn_failure *failure)
{
    struct sockaddr_un address = {.sun_family = AF_UNIX};
    int at = open(directory, O_PATH | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
    if (at < 0)
        return os_fail(failure, "%s", directory);
    vm_socket_path(at, "agent.sock", address.sun_path);
    *fd = socket(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    enum ppn_error error = PPN_OK;
    if (*fd < 0 || connect(*fd, (const struct sockaddr *)&address, sizeof(address)) != 0)
        error = os_fail(failure, "%s/agent.sock", directory);
    close(at);
    return error;
}

/* Starts ppn-freeze. To freeze the guest, pass a socket. Otherwise pass -1 as parent_fd. */
static enum ppn_error start(struct os_loop *loop, const char *directory, const char *verb,
                            int parent_fd, os_child_exit_fn *done, void *context,
                            struct os_child **child, struct ppn_failure *failure)
{
    char program[OS_PROGRAM_MAX];
    int agent = -1;
    os_process_helper("ppn-freeze", PPN_HELPERS_FROM_SBIN, program);
    if (!program[0])
        return ppn_fail(failure, PPN_ERROR_NOT_FOUND, "ppn-freeze is missing; install PPN again");
    enum ppn_error error = connect_agent(directory, &agent, failure);
    const char *const argv[] = {program, verb, NULL};
    struct os_child_config config = {
        .argv = argv,
        .output = parent_fd < 0 ? OS_CHILD_CAPTURE : OS_CHILD_NULL,
        .fds = {{agent, VM_AGENT_FD_GUEST}, {parent_fd, VM_AGENT_FD_PARENT}},
        .fd_count = parent_fd < 0 ? 1 : 2,
        .new_session = true,
    };
    os_child_as_nobody(&config);
    if (!error)
        error = os_child_spawn(loop, &config, done, context, child, failure);
    os_close(&agent);
    return error;
}

static enum ppn_error spawn(struct vm_freeze *freeze, const char *directory, const char *verb,
                            int parent_fd, struct ppn_failure *failure)
{
    return start(freeze->timer.loop, directory, verb, parent_fd, on_child_end, freeze,
                 &freeze->child, failure);
}

enum ppn_error vm_freeze_ask_usage(struct os_loop *loop, const char *directory,
                                   os_child_exit_fn *done, void *context, struct os_child **child)
{
    return start(loop, directory, "usage", -1, done, context, child, NULL);
}

enum ppn_error vm_freeze_ask_shutdown(struct os_loop *loop, const char *directory,
                                      os_child_exit_fn *done, void *context,
                                      struct os_child **child)
{
    return start(loop, directory, "shutdown", -1, done, context, child, NULL);
}

static void reset(struct vm_freeze *freeze, struct os_loop *loop, vm_freeze_fn *done, void *context)
{
    vm_freeze_forget(freeze);
    *freeze = (struct vm_freeze){.done = done, .context = context};
    os_timer_init(&freeze->timer, loop, on_ended, freeze);
}

enum ppn_error vm_freeze_begin(struct vm_freeze *freeze, struct os_loop *loop,
                               const char *directory, bool windows, vm_freeze_fn *done,
                               void *context, struct ppn_failure *failure)
{
    int pair[2];
    reset(freeze, loop, done, context);
    enum ppn_error error = os_stream_pair(pair, failure);
    if (error)
        return error;
    error = spawn(freeze, directory, windows ? "windows" : NULL, pair[1], failure);
    close(pair[1]);
    if (error) {
        close(pair[0]);
        return error;
    }
    freeze->fd = pair[0];
    os_io_init(&freeze->io, loop, freeze->fd, on_word, freeze);
    os_io_want(&freeze->io, OS_READABLE);
    return PPN_OK;
}

/* Closing the socket tells ppn-freeze to thaw. */
void vm_freeze_end(struct vm_freeze *freeze, vm_freeze_fn *done)
{
    freeze->done = done;
    hang_up(freeze);
    os_timer_after(&freeze->timer, ppn_seconds(freeze->child ? VM_AGENT_THAW_S : 0));
}

enum ppn_error vm_freeze_recover(struct vm_freeze *freeze, struct os_loop *loop,
                                 const char *directory, vm_freeze_fn *done, void *context,
                                 struct ppn_failure *failure)
{
    reset(freeze, loop, done, context);
    enum ppn_error error = spawn(freeze, directory, "thaw", -1, failure);
    if (!error)
        vm_freeze_end(freeze, done);
    return error;
}

enum ppn_error vm_freeze_set_time(struct vm_freeze *freeze, struct os_loop *loop,
                                  const char *directory, vm_freeze_fn *done, void *context,
                                  struct ppn_failure *failure)
{
    reset(freeze, loop, done, context);
    enum ppn_error error = spawn(freeze, directory, "time", -1, failure);
    if (!error)
        os_timer_after(&freeze->timer, ppn_seconds(VM_AGENT_TIME_S + 2 * VM_AGENT_SYNC_S));
    return error;
}
