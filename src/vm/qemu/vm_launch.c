// SPDX-License-Identifier: ISC
#include "vm/qemu/vm_launch.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include "lib/base/assert.h"
#include "lib/image/image_qcow2_decode.h"
#include "lib/model/disk_layout.h"
#include "lib/model/qcow2_cache.h"
#include "lib/model/vm_fields.h"
#include "lib/os/os_file.h"
#include "lib/os/os_stream.h"
#include "vm/core/vm.h"
#include "vm/net/vm_address.h"
#include "vm/qemu/vm_argv.h"
#include "vm/qemu/vm_cgroup.h"
#include "vm/qemu/vm_memory.h"
#include "vm/qemu/vm_tpm.h"
#include "vm/qemu/vm_uefi.h"
#include "vm/secret/vm_handover.h"
#include "vm/secret/vm_seed_crypt.h"

/* Everything that is open only until QEMU has its own copies. */
struct handles {
    int directory, lock, qmp, console, channel, agent, base, log, cgroup, vhost[VM_CARDS_MAX];
    int key, seed, console_log; /* of an encrypted VM */
};
static const struct handles no_handles = {-1, -1, -1, -1, -1, -1, -1, -1, -1, {-1, -1}, -1, -1, -1};

void vm_socket_path(int directory_fd, const char *name, char path[static VM_SOCKET_PATH])
{
    int length = snprintf(path, VM_SOCKET_PATH, "/proc/self/fd/%d/%s", directory_fd, name);
    PPN_ASSERT(length > 0 && length < VM_SOCKET_PATH);
}

static void close_all(struct handles *h)
{
    int *fds[] = {&h->directory, &h->lock,   &h->qmp,   &h->console,  &h->channel, &h->base,
                  &h->log,       &h->cgroup, &h->agent, &h->vhost[0], &h->vhost[1], &h->key,
                  &h->seed,      &h->console_log};
    for (size_t i = 0; i < sizeof(fds) / sizeof(fds[0]); i++)
        os_close(fds[i]);
}

static int take_lock(int directory)
{
    int fd = openat(directory, "lock", O_RDWR | O_CREAT | O_NOFOLLOW | O_CLOEXEC, 0600);
    if (fd >= 0 && flock(fd, LOCK_EX | LOCK_NB) < 0) {
        int error = errno;
        close(fd);
        errno = error;
        return -1;
    }
    return fd;
}

bool vm_process_alive(const char *directory)
{
    int at = open(directory, O_PATH | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
    if (at < 0)
        return false;
    int fd = take_lock(at);
    bool alive = fd < 0 && errno == EWOULDBLOCK;
    os_close(&fd);
    close(at);
    return alive;
}

/* A frozen layer keeps even its time of change, by which its reader knows it. */
static enum ppn_error give_file(const struct vm_launch *launch, int directory, const char *name,
                                struct ppn_failure *failure)
{
    struct stat about;
    bool given =
        fstatat(directory, name, &about, AT_SYMLINK_NOFOLLOW) == 0 && about.st_uid == launch->uid;
    if (given || fchownat(directory, name, launch->uid, launch->uid, AT_SYMLINK_NOFOLLOW) == 0)
        return PPN_OK;
    return os_fail(failure, "%s/%s", launch->directory, name);
}

/* QEMU's user owns the files that it writes. We own the directory, so QEMU cannot replace a
 * file. */
static enum ppn_error give_files(const struct vm_launch *launch, int directory,
                                 struct ppn_failure *failure)
{
    if (launch->uid == 0)
        return PPN_OK;
    /* A folder from another machine or a backup may get a new slot, and so a new user. That user
     * needs access. */
    if (chown(launch->directory, 0, launch->uid) < 0)
        return os_fail(failure, "%s", launch->directory);
    enum ppn_error error = PPN_OK;
    for (uint32_t i = 0; !error && i <= launch->record->transit.overlays; i++)
        error = give_file(launch, directory, vm_layer(i).file, failure);
    if (error)
        return error;
    /* A person may have put a copy there, with other permissions. */
    if (launch->record->config.demand.firmware == PPN_FIRMWARE_UEFI &&
        (fchownat(directory, VM_UEFI_VARS, launch->uid, launch->uid, AT_SYMLINK_NOFOLLOW) < 0 ||
         fchmodat(directory, VM_UEFI_VARS, 0600, 0) < 0))
        return os_fail(failure, "%s/" VM_UEFI_VARS "", launch->directory);
    return PPN_OK;
}

/* QEMU refuses cache entries that are larger than a cluster, and an imported disk may have clusters
 * of any size. If the header is unreadable, QEMU will report that. */
static bool needs_whole_tables(const char *directory)
{
    uint8_t bytes[QCOW2_V2_HEADER];
    int fd = -1;
    if (os_file_open_beneath(directory, vm_layer(0).file, O_RDONLY, 0, &fd, NULL) != PPN_OK)
        return true;

    ssize_t size = read(fd, bytes, sizeof(bytes));
    close(fd);
    return qcow2_decode_header(ppn_slice(bytes, size > 0 ? (size_t)size : 0)).cluster_bytes <
           PPN_QCOW2_L2_CACHE_ENTRY_BYTES;
}

/* A record from before "ppn encrypt" would give the guest its ciphertext to write on. */
static bool seed_is_sealed(int directory)
{
    uint8_t start[VM_SEED_MAGIC_BYTES];
    int fd = openat(directory, VM_SEED_FILE, O_RDONLY | O_NOFOLLOW | O_CLOEXEC);
    if (fd < 0)
        return false;
    bool whole = read(fd, start, sizeof(start)) == (ssize_t)sizeof(start);
    close(fd);
    return whole && vm_seed_is_encrypted(ppn_slice(start, sizeof(start)));
}

static enum ppn_error give_seed_and_log(const struct vm_launch *launch, int directory,
                                        struct ppn_failure *failure)
{
    if (seed_is_sealed(directory))
        return ppn_fail(failure, PPN_ERROR_CORRUPT,
                        "its files are encrypted, but its record is older and has no key: take "
                        "record.json from its replica or a backup");
    int log = openat(directory, "console.log", O_WRONLY | O_CREAT | O_NOFOLLOW | O_CLOEXEC, 0600);
    if (log < 0)
        return os_fail(failure, "%s/console.log", launch->directory);
    close(log);
    if (launch->uid == 0)
        return PPN_OK;
    if (fchownat(directory, VM_SEED_FILE, 0, launch->uid, AT_SYMLINK_NOFOLLOW) < 0 ||
        fchmodat(directory, VM_SEED_FILE, 0640, 0) < 0)
        return os_fail(failure, "%s/" VM_SEED_FILE "", launch->directory);
    return give_file(launch, directory, "console.log", failure);
}

static enum ppn_error open_secrets(const struct vm_launch *launch, struct handles *h,
                                   struct ppn_failure *failure)
{
    if (!launch->key)
        return ppn_fail(failure, PPN_ERROR_UNAUTHORIZED, "it is encrypted, and its key is missing");
    enum ppn_error error = vm_handover_seed(launch->directory, launch->key, &h->seed, failure);
    if (!error)
        error = vm_handover_key(launch->key, VM_KEY_LUKS, launch->uid, &h->key, failure);
    if (!error)
        error = os_file_open_beneath(launch->log_folder, "console.log",
                                     O_WRONLY | O_CREAT | O_APPEND, 0600, &h->console_log, failure);
    return error;
}

static enum ppn_error listen_at(int directory, const char *name, int *fd,
                                struct ppn_failure *failure)
{
    char path[VM_SOCKET_PATH];
    vm_socket_path(directory, name, path);
    return os_listen_unix(path, 0600, (gid_t)-1, fd, failure);
}

static enum ppn_error open_disk(const struct vm_launch *launch, struct handles *h,
                                struct ppn_failure *failure)
{
    h->directory = open(launch->directory, O_PATH | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
    if (h->directory < 0)
        return os_fail(failure, "%s", launch->directory);
    h->lock = take_lock(h->directory);
    if (h->lock < 0 && errno == EWOULDBLOCK)
        return ppn_fail(failure, PPN_ERROR_BUSY, "another process of this VM is still running");
    if (h->lock < 0)
        return os_fail(failure, "%s/lock", launch->directory);
    bool based = !vm_standalone(launch->record);
    h->base = based ? open(launch->image->path, O_RDONLY | O_NOFOLLOW | O_CLOEXEC) : -1;
    if (based && h->base < 0)
        return os_fail(failure, "the image %s cannot be opened", launch->image->path);
    return PPN_OK;
}

static enum ppn_error open_all(const struct vm_launch *launch, struct handles *h,
                               struct ppn_failure *failure)
{
    enum ppn_error error = open_disk(launch, h, failure);
    if (error)
        return error;
    h->log = openat(h->directory, "qemu.log",
                    O_WRONLY | O_CREAT | O_TRUNC | O_APPEND | O_NOFOLLOW | O_CLOEXEC, 0600);
    if (h->log < 0)
        return os_fail(failure, "%s/qemu.log", launch->directory);
    error = launch->record->config.demand.encrypted
                ? open_secrets(launch, h, failure)
                : give_seed_and_log(launch, h->directory, failure);
    if (!error)
        error = give_files(launch, h->directory, failure);
    if (!error)
        error = listen_at(h->directory, VM_MONITOR_SOCKET, &h->qmp, failure);
    if (!error)
        error = listen_at(h->directory, "console.sock", &h->console, failure);
    if (!error)
        error = listen_at(h->directory, "channel.sock", &h->channel, failure);
    if (!error)
        error = listen_at(h->directory, "agent.sock", &h->agent, failure);
    return error;
}

/* With vhost-net the kernel moves a card's packets. -1: QEMU does it, with more CPU time. */
static int open_vhost(const struct vm_launch *launch, int tap_fd)
{
    bool virtio =
        vm_uses_virtio(launch->record->config.demand.windows, &launch->record->status.devices);
    return launch->record->kvm && virtio && tap_fd >= 0 ? open("/dev/vhost-net", O_RDWR | O_CLOEXEC) : -1;
}

static void pass(struct os_child_config *config, int fd, int child_fd)
{
    PPN_ASSERT(config->fd_count < OS_CHILD_FDS_MAX);
    config->fds[config->fd_count++] = (struct os_child_fd){fd, child_fd};
}

/* KVM's device belongs to a group; nothing else that QEMU opens does. */
static void join_kvm_group(struct os_child_config *config)
{
    struct stat device;
    if (stat("/dev/kvm", &device) == 0 && device.st_gid != 0)
        config->groups[config->group_count++] = device.st_gid;
}

static enum ppn_error spawn_with_tpm(const struct vm_launch *launch, struct os_child_config *config,
                                     struct os_child **child, struct ppn_failure *failure)
{
    struct vm_tpm_ends ends = {-1, -1};
    enum ppn_error error = vm_tpm_start(launch->loop, config, launch->key, &ends, failure);
    if (!error) {
        pass(config, ends.control, VM_FD_TPM);
        pass(config, ends.lifeline, VM_FD_TPM_LIFELINE);
        error =
            os_child_spawn(launch->loop, config, launch->on_exit, launch->context, child, failure);
    }
    os_close(&ends.control);
    os_close(&ends.lifeline);
    return error;
}

static enum ppn_error spawn(const struct vm_launch *launch, const struct handles *h,
                            const struct vm_argv *argv, struct os_child **child,
                            struct ppn_failure *failure)
{
    struct os_child_config config = {
        .argv = argv->list,
        .directory = launch->directory,
        .output = OS_CHILD_FD,
        .output_fd = h->log,
        .no_new_privileges = true,
        .drop_bounding_set = launch->uid != 0,
        .new_session = true,
        .set_user = launch->uid != 0,
        .uid = launch->uid,
        .gid = (gid_t)launch->uid,
        .cgroup_fd = h->cgroup > 0 ? h->cgroup : 0,
        .tasks_max = VM_TASKS_MAX, /* also where there is no control group */
        /* Any VM may become thin while it runs, so none may die of SIGXFSZ. */
        .file_bytes_max = launch->file_bytes_max > 0 ? launch->file_bytes_max : UINT64_MAX,
    };
    if (launch->record->kvm && config.set_user)
        join_kvm_group(&config);
    pass(&config, h->lock, VM_FD_LOCK);
    pass(&config, h->qmp, VM_FD_QMP);
    pass(&config, h->console, VM_FD_CONSOLE);
    pass(&config, h->channel, VM_FD_CHANNEL);
    pass(&config, h->agent, VM_FD_AGENT);
    if (h->base >= 0)
        pass(&config, h->base, VM_FD_BASE);
    else if (launch->nbd_fd > 0)
        pass(&config, launch->nbd_fd, VM_FD_BASE);
    if (h->key >= 0) {
        pass(&config, h->key, VM_FD_KEY);
        pass(&config, h->console_log, VM_FD_LOG);
    }
    if (h->seed >= 0 && !ppn_demand_by_hand(&launch->record->config.demand))
        pass(&config, h->seed, VM_FD_SEED);
    if (launch->tap_fd >= 0)
        pass(&config, launch->tap_fd, VM_FD_TAP);
    if (launch->lan_fd >= 0)
        pass(&config, launch->lan_fd, VM_FD_LAN);
    for (int card = 0; card < VM_CARDS_MAX; card++)
        if (h->vhost[card] >= 0)
            pass(&config, h->vhost[card], VM_FD_VHOST + card);
    for (int drive = 0; drive < PPN_CDS; drive++)
        if (launch->cd_fds[drive] > 0)
            pass(&config, launch->cd_fds[drive], VM_FD_CD + drive);
    if (launch->record->config.demand.tpm)
        return spawn_with_tpm(launch, &config, child, failure);
    return os_child_spawn(launch->loop, &config, launch->on_exit, launch->context, child, failure);
}

/* A backup may be older than the last change of its config's disks, and cannot grow. So its guest
 * gets the disks that begin within it, and the last of them ends where the backup does. */
static struct ppn_disk_layout layout_of(const struct vm_launch *launch)
{
    const struct ppn_vm_config *config = &launch->record->config;
    struct ppn_disk_layout layout = ppn_disks_layout_now(config, &launch->record->status);
    if (launch->nbd_bytes == 0 || launch->nbd_bytes >= ppn_vm_image_bytes(config))
        return layout;

    while (layout.count > 1 &&
           ppn_vm_file_bytes(config, layout.disks[layout.count - 1].offset) >= launch->nbd_bytes)
        layout.count--;
    layout.disks[layout.count - 1].bytes = 0;
    return layout;
}

enum ppn_error vm_launch(const struct vm_launch *launch, struct os_child **child,
                         struct ppn_failure *failure)
{
    const struct vm_record *record = launch->record;
    struct handles h = no_handles;
    h.vhost[0] = open_vhost(launch, launch->tap_fd);
    h.vhost[1] = open_vhost(launch, launch->lan_fd);
    struct ppn_vm_sizes sizes = ppn_vm_sizes_now(&record->config, &record->status);
    struct vm_qemu qemu = {
        .program = launch->program,
        .id = record->id,
        .hardware_id = record->config.demand.hardware_id,
        .name = record->config.name,
        .memory_bytes = sizes.memory_bytes,
        .vcpus = sizes.vcpus,
        .kvm = record->kvm,
        .cpu = launch->cpu,
        .cpu_type = record->kvm ? vm_cpu_given(record->config.demand.cpu_type, launch->best_cpu)
                                : record->config.demand.cpu_type,
        .cpu_profile = record->config.demand.cpu_profile,
        .cpu_machine = launch->cpu_machine,
        .machine_type = record->status.hardware.machine_type,
        .firmware = record->config.demand.firmware,
        .tpm = record->config.demand.tpm,
        .base_format = vm_standalone(record) ? IMAGE_RAW : launch->image->format,
        .standalone = vm_standalone(record),
        .nbd_base = launch->nbd_fd > 0,
        .layout = layout_of(launch),
        .overlays = record->transit.overlays,
        .whole_tables = needs_whole_tables(launch->directory),
        .encrypted = record->config.demand.encrypted,
        .sealed = ppn_config_sealed(&record->config),
        .incoming_cpu = launch->incoming_cpu,
        .network = launch->tap_fd >= 0,
        .lan = launch->lan_fd >= 0,
        .vhost = {h.vhost[0] >= 0, h.vhost[1] >= 0},
        .generation = launch->generation,
        .usb = launch->incoming_cpu ? launch->usb : ppn_usb_count(record->config.usb, NULL, NULL) > 0,
        .by_hand = ppn_demand_by_hand(&record->config.demand),
        .windows = record->config.demand.windows,
        .added_cd_drives = record->status.added_cd_drives,
        .rescue_boot = record->status.rescue_boot,
        .devices = record->status.devices,
        .shrinks = record->status.balloon.enabled,
        .vmgenid = launch->vmgenid,
    };
    for (uint32_t drive = 0; drive < PPN_CDS; drive++)
        if (launch->cd_fds[drive] > 0)
            qemu.cd_sets[drive] = vm_cd_set(&record->config.demand.cds[drive].hash, drive);
    vm_address_mac(&record->status.address, qemu.mac);
    memcpy(qemu.lan_mac, record->status.address.lan_mac, sizeof(qemu.lan_mac));
    struct vm_argv argv;
    enum ppn_error error = vm_argv_build(&argv, &qemu);
    if (error)
        (void)ppn_fail(failure, error, "the VM's name or CPU model is not valid");
    else if (record->encrypting)
        error = ppn_fail(failure, PPN_ERROR_BUSY, "ppn encrypt has not finished with its files");
    else if (record->config.demand.firmware == PPN_FIRMWARE_UEFI)
        error = vm_uefi_check("", launch->directory, failure);
    if (!error)
        error = open_all(launch, &h, failure);
    if (!error) {
        struct vm_limits limits = vm_limits(record);
        h.cgroup = vm_cgroup_make(argv.uuid, &limits);
        bool forbidden = qemu.shrinks && vm_memory_forbid_huge_pages(true);
        error = spawn(launch, &h, &argv, child, failure);
        if (qemu.shrinks)
            (void)vm_memory_forbid_huge_pages(forbidden);
        if (error)
            vm_cgroup_remove(argv.uuid);
    }
    close_all(&h);
    return error;
}

enum ppn_error vm_launch_disk(const struct vm_launch *launch, struct os_child **child,
                              struct ppn_failure *failure)
{
    struct handles h = no_handles;
    bool standalone = vm_standalone(launch->record);
    struct vm_qemu qemu = {.program = launch->program,
                           .base_format = standalone ? IMAGE_RAW : launch->image->format,
                           .standalone = standalone,
                           .overlays = launch->record->transit.overlays,
                           .whole_tables = true};
    struct vm_argv argv;
    vm_argv_build_disk(&argv, &qemu);
    enum ppn_error error = open_disk(launch, &h, failure);
    if (!error)
        error = give_files(launch, h.directory, failure);
    if (!error)
        error = listen_at(h.directory, VM_MONITOR_SOCKET, &h.qmp, failure);
    struct os_child_config config = {
        .argv = argv.list,
        .directory = launch->directory,
        .fds = {{h.lock, VM_FD_LOCK}, {h.qmp, VM_FD_QMP}, {h.base, VM_FD_BASE}},
        .fd_count = standalone ? 2 : 3,
        .no_new_privileges = true,
        .drop_bounding_set = launch->uid != 0,
        .ends_with_us = true,
        .set_user = launch->uid != 0,
        .uid = launch->uid,
        .gid = (gid_t)launch->uid,
        .tasks_max = VM_TASKS_MAX,
    };
    if (!error)
        error =
            os_child_spawn(launch->loop, &config, launch->on_exit, launch->context, child, failure);
    close_all(&h);
    return error;
}

void vm_launch_clean(const struct ppn_request_id *id)
{
    char uuid[PPN_UUID_TEXT];
    ppn_request_id_text(id, uuid);
    vm_cgroup_remove(uuid);
}
