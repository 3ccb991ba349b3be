// SPDX-License-Identifier: ISC
#include "vm/host/vm_fence.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#include "base/step.h"
#include "os/os_file.h"
#include "os/os_process.h"
#include "vm/host/vm_instance.h"

enum { SPAWN_AGAIN_MS = 1000, BACKLOG = 4 };

static void folder_of(const struct vm_host *host, char path[static OS_PATH_MAX])
{
    int state_length = (int)(strrchr(host->root, '/') - host->root);
    (void)snprintf(path, OS_PATH_MAX, "%.*s/fences", state_length, host->root);
}

/* The address is valid until the returned descriptor is closed. -1: there is no such folder. */
static int address_of(const struct vm_host *host, const struct ppn_request_id *vm,
                      struct sockaddr_un *address)
{
    char path[OS_PATH_MAX], uuid[PPN_UUID_TEXT];
    folder_of(host, path);
    ppn_request_id_text(vm, uuid);
    int folder = open(path, O_PATH | O_DIRECTORY | O_CLOEXEC);
    *address = (struct sockaddr_un){.sun_family = AF_UNIX};
    (void)snprintf(address->sun_path, sizeof(address->sun_path), "/proc/self/fd/%d/%s", folder,
                   uuid);
    return folder;
}

bool vm_fence_exists(const struct vm_host *host, const struct ppn_request_id *vm)
{
    struct sockaddr_un address;
    int folder = address_of(host, vm, &address);
    bool exists = folder >= 0 && access(address.sun_path, F_OK) == 0;
    os_close(&folder);
    return exists;
}

static void remove_socket(const struct vm_fence *fence)
{
    struct sockaddr_un address;
    int folder = address_of(fence->host, &fence->vm, &address);
    if (folder >= 0)
        (void)unlink(address.sun_path);
    os_close(&folder);
}

void vm_fence_close(struct vm_fence *fence)
{
    if (fence->fd < 0)
        return;
    os_io_stop(&fence->io);
    close(fence->fd);
    fence->fd = -1;
    fence->holds = fence->lifting = false;
}

static void on_word(void *context, unsigned ready)
{
    struct vm_fence *fence = context;
    int64_t until = 0;
    (void)ready;
    ssize_t size = recv(fence->fd, &until, sizeof(until), MSG_DONTWAIT);
    if (size < 0 && (errno == EAGAIN || errno == EINTR))
        return;
    if (size == (ssize_t)sizeof(until)) {
        fence->holds = !fence->lifting;
        fence->until.ns = until > fence->until.ns ? until : fence->until.ns;
    } else {
        /* A ppn-fence that was killed before it read VM_FENCE_LIFT has frozen the guest. */
        fence->needed |= fence->lifting;
        vm_fence_close(fence);
        remove_socket(fence);
    }
    fence->changed(fence->context);
}

/* Returns errno, or 0. */
static int connect_fence(struct vm_fence *fence)
{
    struct sockaddr_un address;
    int folder = address_of(fence->host, &fence->vm, &address), error = folder < 0 ? errno : 0;
    int fd = socket(AF_UNIX, SOCK_SEQPACKET | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    if (!error && (fd < 0 || connect(fd, (const struct sockaddr *)&address, sizeof(address)) != 0))
        error = errno;
    os_close(&folder);
    if (error) {
        os_close(&fd);
        return error;
    }
    fence->fd = fd;
    os_io_init(&fence->io, fence->host->loop, fd, on_word, fence);
    os_io_want(&fence->io, OS_READABLE);
    return 0;
}

void vm_fence_open(struct vm_fence *fence, struct vm_host *host, const struct ppn_request_id *vm,
                   os_fn *changed, void *context)
{
    *fence = (struct vm_fence){.host = host,
                               .vm = *vm,
                               .changed = changed,
                               .context = context,
                               .fd = -1,
                               .needed = vm_fence_exists(host, vm)};
    if (fence->needed && connect_fence(fence) == ECONNREFUSED)
        remove_socket(fence);
}

static int listen_for(struct vm_fence *fence)
{
    char path[OS_PATH_MAX];
    struct sockaddr_un address;
    folder_of(fence->host, path);
    (void)mkdir(path, 0700);
    remove_socket(fence);
    int folder = address_of(fence->host, &fence->vm, &address);
    int fd = folder < 0 ? -1 : socket(AF_UNIX, SOCK_SEQPACKET | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    if (fd < 0 || bind(fd, (const struct sockaddr *)&address, sizeof(address)) != 0 ||
        listen(fd, BACKLOG) != 0) {
        (void)!os_fail(&fence->failure, "%s", path);
        os_close(&fd);
        fd = -1;
    }
    os_close(&folder);
    return fd;
}

static void spawn(struct vm_fence *fence, const struct os_child *guest)
{
    char program[OS_PROGRAM_MAX], pid[16], until[24];
    fence->failure = (struct ppn_failure){0};
    os_process_helper("ppn-fence", PPN_HELPERS_FROM_SBIN, program);
    if (!program[0]) {
        (void)!ppn_fail(&fence->failure, PPN_ERROR_NOT_FOUND,
                        "ppn-fence is missing; install PPN again");
        return;
    }
    int listener = listen_for(fence);
    if (listener < 0)
        return;
    (void)snprintf(pid, sizeof(pid), "%d", (int)os_child_pid(guest));
    (void)snprintf(until, sizeof(until), "%" PRId64, fence->until.ns);
    const char *const argv[] = {program, pid, until, NULL};
    struct os_child_config config = {
        .argv = argv,
        .output = OS_CHILD_NULL,
        .fds = {{os_child_pidfd(guest), VM_FENCE_FD_GUEST}, {listener, VM_FENCE_FD_LISTENER}},
        .fd_count = 2,
        .no_new_privileges = true,
        .new_session = true};
    struct os_child *child = NULL;
    if (!os_child_spawn(fence->host->loop, &config, NULL, NULL, &child, &fence->failure)) {
        os_child_abandon(child);
        (void)connect_fence(fence);
    }
    close(listener);
}

static bool tell(const struct vm_fence *fence, int64_t word)
{
    return send(fence->fd, &word, sizeof(word), MSG_DONTWAIT | MSG_NOSIGNAL) > 0;
}

void vm_fence_hold(struct vm_fence *fence, struct ppn_instant until)
{
    struct vm_instance *instance = vm_instance_find(fence->host, &fence->vm);
    struct ppn_instant now = os_now(fence->host->loop);
    bool later = ppn_before(fence->until, until);
    fence->needed = true;
    if (later)
        fence->until = until;
    if (instance)
        instance->fenced = true;
    if (!instance || !instance->process)
        return;
    instance->vm.fenced = true;
    if (fence->fd >= 0 && later && !fence->lifting)
        (void)tell(fence, until.ns);
    if (fence->fd >= 0 || !ppn_due(fence->spawn_at, now))
        return;
    fence->spawn_at = ppn_after(now, ppn_ms(SPAWN_AGAIN_MS));
    int error = connect_fence(fence);
    if (error == ENOENT || error == ECONNREFUSED)
        spawn(fence, instance->process);
}

void vm_fence_lift(struct vm_fence *fence)
{
    struct vm_instance *instance = vm_instance_find(fence->host, &fence->vm);
    if (!fence->needed || (instance && instance->find_tries > 0))
        return;
    if (fence->fd >= 0 && !fence->lifting && !tell(fence, VM_FENCE_LIFT))
        return;
    fence->lifting = fence->fd >= 0;
    fence->needed = fence->holds = false;
    fence->spawn_at = (struct ppn_instant){0};
    if (!instance)
        return;
    if (instance->process && fence->fd < 0)
        os_child_signal(instance->process, SIGCONT);
    bool was_fenced = instance->fenced;
    instance->fenced = false;
    if (was_fenced && instance->vm.record.status.state == PPN_VM_WAITING &&
        ppn_advice_unpack(&instance->vm.record.status.reason_advice).cause == PPN_CAUSE_UNCONFIRMED)
        vm_instance_event(instance, VM_EVENT_WANT, NULL);
    vm_instance_continue(instance);
}

bool vm_fence_guards(const struct vm_fence *fence)
{
    const struct vm_instance *instance = vm_instance_find(fence->host, &fence->vm);
    return instance && (instance->process || instance->find_tries > 0);
}

bool vm_fence_frozen(const struct vm_fence *fence, struct ppn_instant now)
{
    const struct vm_instance *instance = vm_instance_find(fence->host, &fence->vm);
    /* The deadline of an earlier daemon's fence is not known before it has answered. */
    bool known = fence->holds || fence->fd < 0;
    return instance && instance->process && instance->fenced && known && ppn_due(fence->until, now);
}

bool vm_host_fenced(const struct vm_host *host, const struct ppn_request_id *vm)
{
    const struct vm_instance *instance = vm_instance_find(host, vm);
    return instance && instance->fenced;
}
