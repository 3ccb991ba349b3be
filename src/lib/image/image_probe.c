// SPDX-License-Identifier: ISC
#include "lib/image/image_probe.h"

#include <fcntl.h>
#include <inttypes.h>
#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include "lib/image/image_iso.h"
#include "lib/image/image_qcow2.h"
#include "lib/os/os_child.h"
#include "lib/os/os_file.h"
#include "lib/os/os_worker.h"
#include "lib/unpack/protocol.h"

enum { QEMU_IMG_TIMEOUT_S = 30, QUOTE_MAX = 120, OPTIONS_MAX = 200 };

/* qemu-img reads untrusted bytes, so it runs as the user nobody, with limits on memory, time and
 * output, and under the seccomp filter of ppn-confine.so. Without that module it can open neither
 * IMAGE nor OUTPUT. The PATH prefers the real program to a wrapper script, which could not start it
 * under the filter. */
#define QEMU_IMG                                                                                   \
    "prlimit", "--as=2147483648", "--cpu=20", "--fsize=131072", "--", "env",                       \
        "PATH=/usr/bin:/usr/local/bin", "MALLOC_ARENA_MAX=1", "LD_PRELOAD=/proc/self/fd/4",        \
        "qemu-img"
#define IMAGE  UNPACK_FD_PREFIX "3"
#define OUTPUT UNPACK_FD_PREFIX "5"
static const char image_name[] = IMAGE, output_name[] = OUTPUT;
_Static_assert(IMAGE_READ_MAX == 131072, "the limit on the output");

static enum ppn_error system_failure(struct image_probe *probe)
{
    return os_fail(probe->failure, "the image cannot be checked");
}

static bool stopping(struct image_probe *probe)
{
    if (!os_worker_stopping(probe->worker))
        return false;
    (void)ppn_fail(probe->failure, PPN_ERROR_CANCELLED, "ppn-node is stopping");
    return true;
}

/* Returns OK if qemu-img exited normally, with any exit code. The caller always frees *result. */
static enum ppn_error run_confined(struct image_probe *probe, const char *const *argv, int out_fd,
                                   struct os_child_result *result)
{
    char path[sizeof("/proc/self/fd/2147483647")];
    *result = (struct os_child_result){0};
    if (stopping(probe))
        return PPN_ERROR_CANCELLED;
    if (probe->confine_fd < 0)
        return ppn_fail(probe->failure, PPN_ERROR_IO,
                        "the image cannot be checked: ppn-confine.so was missing when ppn-node "
                        "started; install PPN again");
    /* qemu-img gets a read-only descriptor, because ours would let it change the image. */
    (void)snprintf(path, sizeof(path), "/proc/self/fd/%d", probe->fd);
    int read_only = open(path, O_RDONLY | O_CLOEXEC);
    if (read_only < 0)
        return system_failure(probe);
    struct os_child_config config = {
        .argv = argv,
        .fds = {{read_only, 3}, {probe->confine_fd, 4}, {out_fd, 5}},
        .fd_count = out_fd >= 0 ? 3 : 2,
        .timeout = ppn_seconds(QEMU_IMG_TIMEOUT_S),
    };
    os_child_as_nobody(&config);
    enum ppn_error error = os_child_run_sync(&config, result, probe->failure);
    close(read_only);
    if (error || (!result->error && !result->signal))
        return error;
    return ppn_fail(probe->failure, result->error ? result->error : PPN_ERROR_IO,
                    "the image cannot be checked: qemu-img did not finish (%s); try again when "
                    "this node is less busy",
                    result->text);
}

static enum ppn_error quote(struct image_probe *probe, enum ppn_error error, const char *intro,
                            const struct os_child_result *result)
{
    const char *said = result->err.data != NULL ? (const char *)result->err.data : "";
    size_t line = strcspn(said, "\n");
    return ppn_fail(probe->failure, error, "%s: %.*s", intro,
                    (int)(line > QUOTE_MAX ? QUOTE_MAX : line), said);
}

/* Returns INVALID only if the image is at fault. To find out, it opens the file again as a raw
 * disk. That works for any file, so a failure means that qemu-img is missing or cannot be
 * confined. */
static enum ppn_error run(struct image_probe *probe, const char *const *argv, int out_fd,
                          struct os_child_result *result)
{
    static const char *const as_raw[] = {QEMU_IMG, "info", "-U", "-f", "raw", image_name, NULL};
    struct os_child_result control;
    enum ppn_error error = run_confined(probe, argv, out_fd, result);
    if (error || os_child_ok(result))
        return error;
    error = run_confined(probe, as_raw, -1, &control);
    if (!error && os_child_ok(&control))
        error = quote(probe, PPN_ERROR_INVALID, "this image cannot be used", result);
    else if (!error)
        error = quote(
            probe, PPN_ERROR_IO,
            "the image cannot be checked: qemu-img (package qemu-utils) does not work on this node",
            &control);
    os_child_result_free(&control);
    return error;
}

static bool agrees(const struct image_facts *facts, struct ppn_slice text)
{
    json_error_t where;
    json_auto_t *root = json_loadb((const char *)text.data, text.size, 0, &where);
    const char *format = json_string_value(json_object_get(root, "format"));
    json_t *size = json_object_get(root, "virtual-size");
    json_t *specific = json_object_get(json_object_get(root, "format-specific"), "data");
    return format && !strcmp(format, "qcow2") && json_is_integer(size) &&
           (uint64_t)json_integer_value(size) == facts->virtual_bytes &&
           !json_object_get(root, "backing-filename") &&
           !json_object_get(root, "full-backing-filename") &&
           !json_is_true(json_object_get(root, "encrypted")) &&
           !json_object_get(specific, "data-file") &&
           !json_is_true(json_object_get(specific, "corrupt"));
}

enum ppn_error image_probe_header(struct image_probe *probe)
{
    static const char *const argv[] = {QEMU_IMG, "info",  "-U",       "--output=json",
                                       "-f",     "qcow2", image_name, NULL};
    struct os_child_result result;
    if (probe->facts.format != IMAGE_QCOW2)
        return PPN_OK;
    enum ppn_error error = run(probe, argv, -1, &result);
    if (!error && !agrees(&probe->facts, result.out))
        error = ppn_fail(probe->failure, PPN_ERROR_INVALID,
                         "this image cannot be used: qemu-img and PPN read its header differently");
    os_child_result_free(&result);
    return error;
}

static bool read_exactly(struct image_probe *probe, int fd, uint64_t offset, uint8_t *bytes,
                         size_t size)
{
    if (pread(fd, bytes, size, (off_t)offset) == (ssize_t)size)
        return true;
    (void)ppn_fail(probe->failure, PPN_ERROR_IO, "the image cannot be read from this node's disk");
    return false;
}

static bool read_file(void *context, uint64_t offset, uint8_t *bytes, size_t size)
{
    struct image_probe *probe = context;
    return !stopping(probe) && read_exactly(probe, probe->fd, offset, bytes, size);
}

/* Reads complete sectors of the disk inside a qcow2 file. Locking is off, because a fetch holds a
 * lock on the file. */
static bool read_inside(void *context, uint64_t offset, uint8_t *bytes, size_t size)
{
    struct image_probe *probe = context;
    struct os_child_result result;
    char source[OPTIONS_MAX];
    (void)snprintf(source, sizeof(source),
                   "driver=raw,offset=%" PRIu64 ",size=%zu,file.driver=qcow2,"
                   "file.file.driver=file,file.file.locking=off,file.file.filename=" IMAGE,
                   offset, size);
    const char *const argv[] = {QEMU_IMG, "convert",   "-U", "--image-opts", "-O", "raw",
                                source,   output_name, NULL};
    int out = memfd_create("sectors", MFD_CLOEXEC);
    if (out < 0)
        return system_failure(probe) == PPN_OK;
    bool ok = run(probe, argv, out, &result) == PPN_OK && read_exactly(probe, out, 0, bytes, size);
    os_child_result_free(&result);
    close(out);
    return ok;
}

/* QEMU pads a short last sector with zeros, so a truncated cluster may decompress without an error.
 * The cluster is therefore read again with 0xff bytes appended to the file. Only a complete cluster
 * gives the same bytes both times. */
static enum ppn_error check_last_cluster(struct image_probe *probe,
                                         const struct image_qcow2_cluster *cluster)
{
    uint8_t ones[IMAGE_SECTOR];
    uint64_t end = (cluster->offset + cluster->size_bytes) / IMAGE_SECTOR * IMAGE_SECTOR;
    size_t size = end - cluster->offset < IMAGE_READ_MAX ? end - cluster->offset : IMAGE_READ_MAX;
    off_t file_end = (off_t)probe->facts.file_bytes;
    if (size == 0)
        return PPN_OK;
    uint8_t *twice = malloc(2 * size);
    if (twice == NULL)
        return system_failure(probe);
    memset(ones, 0xff, sizeof(ones));
    enum ppn_error error = PPN_OK;
    bool read = read_inside(probe, end - size, twice, size);
    if (read && pwrite(probe->fd, ones, sizeof(ones), file_end) < 0)
        error = system_failure(probe);
    read = read && !error && read_inside(probe, end - size, twice + size, size);
    if (ftruncate(probe->fd, file_end) < 0)
        error = system_failure(probe);
    if (!error && !read)
        error = probe->failure->code;
    if (error == PPN_ERROR_INVALID || (!error && memcmp(twice, twice + size, size) != 0))
        error = image_cut_off(probe->facts.file_bytes, probe->failure);
    free(twice);
    return error;
}

enum ppn_error image_probe_whole(struct image_probe *probe)
{
    struct image_reader file = {read_file, probe, probe->facts.file_bytes};
    struct image_qcow2_cluster cluster;
    if (probe->facts.format != IMAGE_QCOW2)
        return PPN_OK;
    enum ppn_error error = image_qcow2_check(&file, &cluster, probe->failure);
    if (!error)
        error = image_probe_header(probe);
    return error ? error : check_last_cluster(probe, &cluster);
}

enum ppn_error image_probe_iso(struct image_probe *probe, enum ppn_firmware *firmware)
{
    struct image_reader iso = {read_file, probe, probe->facts.file_bytes};
    return image_iso_firmware(&iso, firmware, probe->failure);
}

enum ppn_error image_probe_boot(struct image_probe *probe, struct image_boot *boot)
{
    struct image_reader disk = {probe->facts.format == IMAGE_QCOW2 ? read_inside : read_file, probe,
                                probe->facts.virtual_bytes / IMAGE_SECTOR * IMAGE_SECTOR};
    *boot = (struct image_boot){.kind = IMAGE_BOOT_BLANK};
    if (disk.size_bytes > 0)
        *boot = image_boot_classify(&disk);
    if (boot->kind != IMAGE_BOOT_UNREAD)
        return PPN_OK;
    return probe->failure->code ? probe->failure->code
                                : ppn_fail(probe->failure, PPN_ERROR_NO_MEMORY, "out of memory");
}
