// SPDX-License-Identifier: ISC
#include "vm/host/control/vm_fence.h"

#include <errno.h>
#include <inttypes.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

#include "lib/base/step.h"
#include "lib/os/os_file.h"
#include "vm/host/instance/vm_instance.h"

enum { SPAWN_AGAIN_MS = 1000 };

struct path {
    char folder[OS_PATH_MAX], uuid[PPN_UUID_TEXT];
};

/* The result points into *path. */
static struct vm_sidecar_socket socket_of(const struct vm_host *host,
                                          const struct ppn_request_id *vm, struct path *path)
{
    int state_length = (int)(strrchr(host->root, '/') - host->root);
    (void)snprintf(path->folder, sizeof(path->folder), "%.*s/fences", state_length, host->root);
    ppn_request_id_text(vm, path->uuid);
    return (struct vm_sidecar_socket){path->folder, path->uuid};
}

bool vm_fence_exists(const struct vm_host *host, const struct ppn_request_id *vm)
{
    struct path path;
    return vm_sidecar_exists(socket_of(host, vm, &path));
}

static void remove_socket(const struct vm_fence *fence)
{
    struct path path;
    vm_sidecar_unlink(socket_of(fence->host, &fence->vm, &path));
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

static void on_word(void *context, unsigned)
{
    struct vm_fence *fence = context;
    int64_t until = 0;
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
    struct path path;
    int error = vm_sidecar_connect(socket_of(fence->host, &fence->vm, &path), &fence->fd);
    if (error)
        return error;
    os_io_init(&fence->io, fence->host->loop, fence->fd, on_word, fence);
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

static void spawn(struct vm_fence *fence, const struct os_child *guest)
{
    char pid[16], until[24];
    struct path path;
    struct vm_sidecar sidecar = {.program = "ppn-fence",
                                 .arguments = {pid, until},
                                 .guest = guest,
                                 .socket = socket_of(fence->host, &fence->vm, &path)};
    fence->failure = (struct ppn_failure){0};
    (void)snprintf(pid, sizeof(pid), "%d", (int)os_child_pid(guest));
    (void)snprintf(until, sizeof(until), "%" PRId64, fence->until.ns);
    (void)mkdir(path.folder, 0700);
    if (vm_sidecar_spawn(fence->host->loop, &sidecar, &fence->failure) != 0)
        (void)connect_fence(fence);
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
