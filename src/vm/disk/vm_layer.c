// SPDX-License-Identifier: ISC
#include "vm/disk/vm_layer.h"

#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#include "lib/base/assert.h"
#include "lib/os/os_child.h"
#include "lib/os/os_file.h"
#include "lib/os/os_space.h"
#include "vm/qemu/vm_output.h"

#define DEFAULT_OPTIONS "-ocompat=1.1"

enum { DEFAULT_CLUSTER_BITS = 16, OPTIONS_TEXT = 48 };

enum ppn_error vm_layer_check(struct ppn_slice header, uint64_t *disk_bytes,
                              struct ppn_failure *failure)
{
    struct qcow2_header qcow2 = qcow2_decode_header(header);

    if (header.size < VM_LAYER_HEADER || !qcow2.has_magic || qcow2.version != 3)
        return ppn_fail(failure, PPN_ERROR_INVALID, "the disk is not a qcow2 version 3 file");
    if (qcow2.features.data_file)
        return ppn_fail(failure, PPN_ERROR_INVALID,
                        "the disk keeps its data in another file, which is not allowed");
    if (qcow2.encrypted)
        return ppn_fail(failure, PPN_ERROR_INVALID, "the disk is encrypted, which is not allowed");
    if (qcow2.features.corrupt)
        return ppn_fail(failure, PPN_ERROR_INVALID,
                        "QEMU has marked the disk as corrupt; see qemu-img check");

    *disk_bytes = qcow2.disk_bytes;
    return PPN_OK;
}

static bool stat_layer(const char *directory, uint32_t number, struct stat *about)
{
    char path[OS_PATH_MAX];
    return !os_path_join(path, sizeof(path), directory, vm_layer(number).file) &&
           stat(path, about) == 0;
}

uint64_t vm_layer_used_bytes(const char *directory, uint32_t number)
{
    struct stat about;
    return stat_layer(directory, number, &about) ? (uint64_t)about.st_blocks * 512 : 0;
}

int64_t vm_layer_written_unix_ms(const char *directory, uint32_t number)
{
    struct stat about;
    return stat_layer(directory, number, &about) ? (int64_t)about.st_mtime * 1000 : 0;
}

enum ppn_error vm_layer_sync(const char *directory, uint32_t number, uint64_t *disk_bytes,
                             struct ppn_failure *failure)
{
    struct vm_layer layer = vm_layer(number);
    uint8_t header[VM_LAYER_HEADER];
    int fd = -1;
    enum ppn_error error = os_file_open_beneath(directory, layer.file, O_RDONLY, 0, &fd, failure);
    if (error)
        return error;
    ssize_t size = pread(fd, header, sizeof(header), 0);
    if (size < 0 || fsync(fd) != 0)
        error = os_fail(failure, "%s/%s", directory, layer.file);
    close(fd);
    if (!error)
        error = vm_layer_check(ppn_slice(header, (size_t)size), disk_bytes, failure);
    return error ? error : os_directory_sync(directory, failure);
}

/* An overlay gets the cluster size of the layer below, so that a merge lengthens the disk by no more
 * than the overlay's own length. Subclusters keep small writes cheap. */
static enum ppn_error overlay_options(const char *directory, uint32_t below,
                                      char options[static OPTIONS_TEXT],
                                      struct ppn_failure *failure)
{
    uint8_t bytes[QCOW2_V2_HEADER];
    int fd = -1;
    enum ppn_error error =
        os_file_open_beneath(directory, vm_layer(below).file, O_RDONLY, 0, &fd, failure);
    if (error)
        return error;
    ssize_t size = pread(fd, bytes, sizeof(bytes), 0);
    close(fd);

    uint32_t bits = qcow2_decode_header(ppn_slice(bytes, size > 0 ? (size_t)size : 0)).cluster_bits;
    if (bits > DEFAULT_CLUSTER_BITS && bits <= QCOW2_CLUSTER_BITS_MAX)
        (void)snprintf(options, OPTIONS_TEXT, "-oextended_l2=on,cluster_size=%u", 1u << bits);
    return PPN_OK;
}

/* The header names the layer below only for people who inspect the folder with qemu-img. */
static enum ppn_error run_create(const char *directory, uint32_t number, uint64_t disk_bytes,
                                 const char *options, struct ppn_failure *failure)
{
    struct vm_layer layer = vm_layer(number), below = vm_layer(number - 1);
    char size[24];
    (void)snprintf(size, sizeof(size), "%" PRIu64, disk_bytes);
    const char *const argv[] = {"qemu-img", "create",   "-q",    "-u", "-f",
                                "qcow2",    "-F",       "qcow2", "-b", below.file,
                                options,    layer.file, size,    NULL};
    struct os_child_config config = {.argv = argv, .directory = directory, .ends_with_us = true};
    return vm_output_run(&config, "qemu-img", failure);
}

static enum ppn_error create(const char *directory, uint32_t number, uid_t user,
                             const char *options, struct ppn_failure *failure)
{
    PPN_ASSERT(number > 0);
    char path[OS_PATH_MAX];
    uint64_t disk_bytes = 0;
    /* Syncing the layer below now also shortens the flush for which the guest waits. */
    enum ppn_error error = vm_layer_sync(directory, number - 1, &disk_bytes, failure);
    if (!error)
        error = os_path_join(path, sizeof(path), directory, vm_layer(number).file);
    if (!error)
        error = os_file_remove(path, failure);
    if (error)
        return error;
    error = run_create(directory, number, disk_bytes, options, failure);
    if (!error && (chmod(path, 0600) != 0 || (user != 0 && chown(path, user, user) != 0)))
        error = os_fail(failure, "%s", path);
    if (!error)
        error = vm_layer_sync(directory, number, &disk_bytes, failure);
    if (error)
        (void)unlink(path);
    return error;
}

enum ppn_error vm_layer_create(const char *directory, uint32_t number, uid_t user,
                               struct ppn_failure *failure)
{
    char path[OS_PATH_MAX];
    enum ppn_error error = create(directory, number, user, DEFAULT_OPTIONS, failure);

    if (!error && !os_path_join(path, sizeof(path), directory, vm_layer(number).file))
        os_space_preallocate(path, OS_SPACE_PREALLOCATED_BYTES);
    return error;
}

enum ppn_error vm_layer_create_overlay(const char *directory, uint32_t number, uid_t user,
                                       struct ppn_failure *failure)
{
    char options[OPTIONS_TEXT] = DEFAULT_OPTIONS;
    enum ppn_error error = overlay_options(directory, number - 1, options, failure);

    return error ? error : create(directory, number, user, options, failure);
}
