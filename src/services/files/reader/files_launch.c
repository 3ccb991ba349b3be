// SPDX-License-Identifier: ISC
/* qemu-nbd stands between the disk and libguestfs. It decrypts, and it accepts the several
 * connections that libguestfs makes. With data disks, a further qemu-nbd serves each disk. */

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <libnbd.h>
#include <seccomp.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/sendfile.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include "lib/base/number.h"
#include "lib/os/os_child.h"
#include "lib/os/os_file.h"
#include "services/files/reader/files_appliance.h"
#include "services/files/reader/files_console.h"
#include "services/files/reader/files_guest.h"

enum { MEMORY_MIB = 512, LISTEN_FD = 3, BACKLOG = 4, COPY_BYTES = 1 << 20 };

enum { OPTIONS_TEXT = 256, DECIMAL = 10 };

#define SOURCE "{\"driver\":\"nbd\",\"server\":{\"type\":\"fd\",\"str\":\"4\"}}"
_Static_assert(FILES_FD_DISK == 4 && FILES_FD_KEY == 5, "the arguments of qemu-nbd name them");

static _Noreturn void give_up(const char *what, const char *why)
{
    (void)fprintf(stderr, "%s: %s\n", what, why);
    _exit(1);
}

/* From now on this process and its children cannot create sockets of any other family. */
static void allow_only_sockets_of(int family)
{
    scmp_filter_ctx filter = seccomp_init(SCMP_ACT_ALLOW);
    if (filter == NULL ||
        seccomp_rule_add(filter, SCMP_ACT_ERRNO(EAFNOSUPPORT), SCMP_SYS(socket), 1,
                         SCMP_A0(SCMP_CMP_NE, (scmp_datum_t)family, 0)) != 0 ||
        seccomp_rule_add(filter, SCMP_ACT_ERRNO(ENOSYS), SCMP_SYS(io_uring_setup), 0) != 0 ||
        seccomp_load(filter) != 0)
        give_up("seccomp", "this kernel does not allow a seccomp filter");
    seccomp_release(filter);
}

/* qemu-nbd gets its socket by systemd's socket activation protocol, so the socket is ready before
 * qemu-nbd is. */
static _Noreturn void become_qemu_nbd(bool encrypted, const char *range)
{
    char options[2 * OPTIONS_TEXT];
    char pid[sizeof("-2147483648")];
    (void)snprintf(pid, sizeof(pid), "%d", (int)getpid());
    if (setenv("LISTEN_FDS", "1", 1) != 0 || setenv("LISTEN_PID", pid, 1) != 0)
        give_up("qemu-nbd", strerror(errno));
    (void)snprintf(options, sizeof(options), "json:{\"driver\":\"raw\",%s\"file\":" SOURCE "}",
                   range);
    allow_only_sockets_of(AF_UNSPEC);
    if (encrypted)
        execlp("qemu-nbd", "qemu-nbd", "--read-only", "--persistent", "--shared=16",
               "--object=secret,id=key,file=/dev/fd/5",
               "json:{\"driver\":\"qcow2\",\"backing\":null,\"file\":"
               "{\"driver\":\"luks\",\"key-secret\":\"key\",\"file\":" SOURCE "}}",
               NULL);
    else
        execlp("qemu-nbd", "qemu-nbd", "--read-only", "--persistent", "--shared=16", options, NULL);
    give_up("qemu-nbd", strerror(errno));
}

/* Takes ownership of `source`, a connection to an NBD server. `range` has options of QEMU's raw
 * driver. */
static void start_qemu_nbd(const char *path, int source, bool encrypted, const char *range)
{
    struct sockaddr_un address = {.sun_family = AF_UNIX};
    int listener = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
    (void)snprintf(address.sun_path, sizeof(address.sun_path), "%s", path);
    if (listener < 0 || bind(listener, (struct sockaddr *)&address, sizeof(address)) != 0 ||
        listen(listener, BACKLOG) != 0)
        give_up(path, strerror(errno));
    struct os_child_config config = {.fds = {{listener, LISTEN_FD}, {source, FILES_FD_DISK}},
                                     .fd_count = 2,
                                     .foreground = true,
                                     .ends_with_us = true,
                                     .death_signal = SIGKILL};
    pid_t pid = os_child_fork(&config, NULL);
    if (pid < 0)
        give_up("qemu-nbd", strerror(errno));
    if (pid == 0)
        become_qemu_nbd(encrypted, range);
    close(listener);
    close(source);
    if (encrypted)
        close(FILES_FD_KEY);
}

/* Gives supermin a readable copy of the kernel that ppn-node has opened. The copy keeps the file's
 * name, from which supermin may take the version. */
static void copy_kernel(const char *folder)
{
    char path[OS_PATH_MAX];
    const char *original = getenv("SUPERMIN_KERNEL");
    if (original == NULL || fcntl(FILES_FD_KERNEL, F_GETFD) < 0)
        return;

    (void)snprintf(path, sizeof(path), "%s/%s", folder, basename(original));
    int copy = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    ssize_t copied = copy >= 0 ? 1 : -1;
    while (copied > 0)
        copied = sendfile(copy, FILES_FD_KERNEL, NULL, COPY_BYTES);

    if (copied < 0 || close(copy) != 0 || setenv("SUPERMIN_KERNEL", path, 1) != 0)
        give_up("cannot copy the kernel to /dev/shm", strerror(errno));
    close(FILES_FD_KERNEL);
}

static void add_drive(guestfs_h *g, char *server)
{
    if (guestfs_add_drive_opts(g, "", GUESTFS_ADD_DRIVE_OPTS_READONLY, 1,
                               GUESTFS_ADD_DRIVE_OPTS_FORMAT, "raw",
                               GUESTFS_ADD_DRIVE_OPTS_PROTOCOL, "nbd",
                               GUESTFS_ADD_DRIVE_OPTS_SERVER, (char *[]){server, NULL}, -1) != 0)
        give_up("libguestfs", guestfs_last_error(g));
}

static int connect_to(const char *path)
{
    struct sockaddr_un address = {.sun_family = AF_UNIX};
    int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);

    (void)snprintf(address.sun_path, sizeof(address.sun_path), "%s", path);
    if (fd < 0 || connect(fd, (struct sockaddr *)&address, sizeof(address)) != 0)
        give_up(path, strerror(errno));
    return fd;
}

static uint64_t export_bytes(const char *path)
{
    struct nbd_handle *nbd = nbd_create();
    int64_t bytes = nbd != NULL && nbd_connect_unix(nbd, path) == 0 ? nbd_get_size(nbd) : -1;
    if (bytes < 0)
        give_up("qemu-nbd", nbd_get_error());

    (void)nbd_shutdown(nbd, 0);
    nbd_close(nbd);
    return (uint64_t)bytes;
}

/* A snapshot or backup may be from before a disk was added or grown. */
static void add_ranges(guestfs_h *g, const char *image, char **ranges)
{
    uint64_t image_bytes = export_bytes(image);

    for (unsigned i = 0; ranges[i] != NULL; i++) {
        char *rest, range[OPTIONS_TEXT], server[sizeof(((struct sockaddr_un *)NULL)->sun_path)];
        uint64_t offset = strtoull(ranges[i], &rest, DECIMAL),
                 bytes = strtoull(rest, NULL, DECIMAL);
        if (offset >= image_bytes)
            break;

        (void)snprintf(range, sizeof(range), "\"offset\":%" PRIu64 ",\"size\":%" PRIu64 ",", offset,
                       ppn_min(bytes, image_bytes - offset));
        (void)snprintf(server, sizeof(server), "unix:%.80s-%u", image, i);
        start_qemu_nbd(strchr(server, ':') + 1, connect_to(image), false, range);
        add_drive(g, server);
    }
}

/* The appliance has a cache of its own, so that one built from the uncorrected input is never used.
 * If LIBGUESTFS_PATH names a finished appliance, there is nothing to correct. */
static void prepare_appliance(guestfs_h *g, const char *folder)
{
    char from[OS_PATH_MAX], to[OS_PATH_MAX], cache[OS_PATH_MAX];
    struct ppn_failure failure;
    (void)snprintf(from, sizeof(from), "%s/supermin.d", guestfs_get_path(g));
    (void)snprintf(to, sizeof(to), "%s/supermin.d", folder);
    if (!os_file_exists(from))
        return;

    char *caches = guestfs_get_cachedir(g);
    (void)snprintf(cache, sizeof(cache), "%s/ppn-files-%u", caches, (unsigned)geteuid());
    free(caches);
    if (os_directory_make(cache, 0700, &failure) != PPN_OK ||
        files_appliance_prepare(from, to, FILES_LIST_PACKAGES, &failure) != PPN_OK)
        give_up("cannot build its appliance", failure.text);
    if (guestfs_set_cachedir(g, cache) != 0 || guestfs_set_path(g, folder) != 0)
        give_up("libguestfs", guestfs_last_error(g));
}

static void on_output(guestfs_h *, void *console, uint64_t event, int, int, const char *bytes,
                      size_t size, const uint64_t *, size_t)
{
    if (event == GUESTFS_EVENT_APPLIANCE)
        files_console_add(console, bytes, size);
}

/* This also takes the warnings of libguestfs, because ppn-node reports only the first line of
 * stderr. */
static void start_appliance(guestfs_h *g)
{
    struct files_console console = {};
    char text[PPN_FAILURE_TEXT_MAX];
    int listener = guestfs_set_event_callback(
        g, on_output, GUESTFS_EVENT_APPLIANCE | GUESTFS_EVENT_WARNING, 0, &console);

    if (guestfs_launch(g) != 0) {
        files_console_explain(&console, guestfs_last_error(g), text, sizeof(text));
        (void)fprintf(stderr, "%s\n", text);
        _exit(1);
    }
    guestfs_delete_event_callback(g, listener);
}

guestfs_h *files_launch(const char *folder, bool encrypted, char **ranges)
{
    char server[sizeof(((struct sockaddr_un *)NULL)->sun_path)];
    (void)snprintf(server, sizeof(server), "unix:%s/disk", folder);
    (void)fcntl(FILES_FD_REQUESTS, F_SETFD, FD_CLOEXEC);
    copy_kernel(folder);
    allow_only_sockets_of(AF_UNIX);
    start_qemu_nbd(strchr(server, ':') + 1, FILES_FD_DISK, encrypted, "");
    /* The replay of a journal writes the guest's data into an overlay, which must reach no disk. */
    guestfs_h *g = setenv("XDG_RUNTIME_DIR", folder, 1) == 0
                       ? guestfs_create_flags(GUESTFS_CREATE_NO_CLOSE_ON_EXIT)
                       : NULL;
    if (g == NULL)
        give_up("libguestfs", strerror(errno));
    guestfs_set_error_handler(g, NULL, NULL);
    if (ranges[0] != NULL)
        add_ranges(g, strchr(server, ':') + 1, ranges);
    else
        add_drive(g, server);
    if (guestfs_set_tmpdir(g, folder) != 0 || guestfs_set_backend(g, "direct") != 0 ||
        guestfs_set_memsize(g, MEMORY_MIB) != 0 ||
        guestfs_config(g, "-sandbox", "on,obsolete=deny,elevateprivileges=deny,spawn=deny") != 0)
        give_up("libguestfs", guestfs_last_error(g));
    prepare_appliance(g, folder);
    start_appliance(g);
    /* Nobody can connect to the disk from now on, and a kill leaves nothing behind. */
    enum ppn_error left = os_delete(folder, NULL);
    (void)left;
    return g;
}
