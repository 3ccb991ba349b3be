// SPDX-License-Identifier: ISC
#include "vm/host/operations/vm_fetched.h"

#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "lib/os/os_file.h"
#include "vm/disk/vm_layer.h"
#include "vm/disk/vm_snapshots.h"
#include "vm/host/instance/vm_instance.h"
#include "vm/host/space/vm_thin.h"
#include "vm/job/vm_helper.h"
#include "vm/qemu/vm_output.h"
#include "vm/sectors/sectors_protocol.h"

enum layer { OVERLAY, DISK, IMAGE };

struct files {
    char overlay[OS_PATH_MAX], disk[OS_PATH_MAX], fetched[OS_PATH_MAX];
    struct vm_image image;
};

static void name_files(const struct vm_script *script, struct files *files)
{
    const char *folder = script->directory;
    (void)snprintf(files->overlay, OS_PATH_MAX, "%s/" VM_FETCHED_FOLDER "/" VM_FETCHED_CHANGES,
                   folder);
    (void)snprintf(files->fetched, OS_PATH_MAX, "%s/" VM_FETCHED_FOLDER "/disk.qcow2", folder);
    (void)snprintf(files->disk, OS_PATH_MAX, "%s/disk.qcow2", folder);
}

/* Sets the layers to the overlay, the VM's disk, and its base image if it has one. */
static bool set_layers(struct vm_script *script, const struct vm_hold *hold, struct files *files,
                       struct vm_img_config *config)
{
    const struct vm_record *record = vm_hold_record(hold);
    name_files(script, files);
    config->layers[OVERLAY] = (struct vm_img_layer){files->overlay, IMAGE_QCOW2, true, 0};
    config->layers[DISK] = (struct vm_img_layer){files->disk, IMAGE_QCOW2, false, 0};
    config->layer_count = IMAGE;
    if (record != NULL && (record->config.demand.encrypted ||
                           ppn_all_zero(record->config.demand.image_hash.bytes,
                                        sizeof(record->config.demand.image_hash.bytes))))
        return true;
    if (!vm_hold_image(hold, &files->image)) {
        vm_script_fail(script, PPN_ERROR_NOT_FOUND, "the VM's base image is missing on its node");
        return false;
    }
    config->layers[config->layer_count++] =
        (struct vm_img_layer){files->image.path, files->image.format, false, 0};
    return true;
}

static void stop_comparing(struct vm_script *script)
{
    vm_helper_cancel(script->helper);
    script->helper = NULL;
}

static void on_compared(void *context, const void *bytes, const struct ppn_failure *failure,
                        const char *words)
{
    struct vm_script *script = context;
    struct sectors_answer answer = {0};
    struct ppn_failure cause;

    script->helper = NULL;
    script->exit_code = failure != NULL ? -1 : 0;
    if (failure == NULL)
        memcpy(&answer, bytes, sizeof(answer));
    if (answer.error != PPN_OK) {
        (void)vm_output_fail(&cause, PPN_ERROR_IO, SECTORS_PROGRAM, words);
        failure = &cause;
    }
    vm_script_resume(script, failure);
}

void vm_fetched_compare(struct vm_script *script, const struct vm_hold *hold, uint64_t disk_bytes)
{
    struct files files = {0};
    struct vm_img_config layers = {0};
    struct ppn_failure failure = {0};
    if (!set_layers(script, hold, &files, &layers))
        return;

    struct sectors_request request = {.protocol = SECTORS_PROTOCOL,
                                      .compares = true,
                                      .disk_bytes = disk_bytes,
                                      .formats = {IMAGE_QCOW2, files.image.format},
                                      .layer_count = layers.layer_count - DISK};
    request.cluster_bytes = vm_hold_record(hold)->config.demand.encrypted
                                ? SECTORS_CLUSTER_ENCRYPTED
                                : SECTORS_CLUSTER_PLAIN;
    request.use =
        vm_host_space_use(vm_hold_instance(hold)->host, &vm_hold_record(hold)->id, disk_bytes);
    struct os_child_config child = {.input = ppn_slice(&request, sizeof(request))};

    /* In the order of their descriptors, from SECTORS_FD_OUTPUT on. */
    const char *paths[] = {files.overlay, files.fetched, files.disk, layers.layers[IMAGE].path,
                           NULL};
    (void)!os_file_remove(files.overlay, NULL); /* if this fails, so does the open */
    for (int i = 0; paths[i] != NULL && !failure.code; i++) {
        int flags = i == 0 ? O_RDWR | O_CREAT | O_EXCL : O_RDONLY | O_NONBLOCK;
        int fd = open(paths[i], flags | O_NOFOLLOW | O_CLOEXEC, 0600);
        if (fd < 0)
            (void)os_fail(&failure, "%s", paths[i]);
        else
            child.fds[child.fd_count++] = (struct os_child_fd){fd, SECTORS_FD_OUTPUT + i};
    }

    struct vm_helper_config config = {script->loop, SECTORS_PROGRAM, sizeof(struct sectors_answer),
                                      on_compared, script};
    if (failure.code || vm_helper_run(&config, &child, &script->helper, &failure))
        vm_script_fail_with(script, &failure);
    else
        vm_script_suspend(script, stop_comparing);

    for (size_t i = 0; i < child.fd_count; i++)
        close(child.fds[i].fd);
}

static enum ppn_error read_size(const char *path, uint64_t *bytes, struct ppn_failure *failure)
{
    uint8_t header[VM_LAYER_HEADER];
    int fd = open(path, O_RDONLY | O_NOFOLLOW | O_CLOEXEC);
    ssize_t size = fd >= 0 ? pread(fd, header, sizeof(header), 0) : -1;
    enum ppn_error error = size < 0 ? os_fail(failure, "%s", path) : PPN_OK;

    os_close(&fd);
    return error ? error : vm_layer_check(ppn_slice(header, (size_t)size), bytes, failure);
}

/* Writing zeros instead would need tables for the large gaps between data disks. */
void vm_fetched_truncate(struct vm_script *script, uint64_t disk_bytes)
{
    struct files files;
    struct ppn_failure failure;
    uint64_t bytes = 0;
    char size[sizeof("18446744073709551615")];

    name_files(script, &files);
    if (read_size(files.overlay, &bytes, &failure) != PPN_OK) {
        vm_script_fail_with(script, &failure);
        return;
    }

    (void)snprintf(size, sizeof(size), "%" PRIu64, bytes);
    struct vm_img_config config = {
        .arguments = VM_IMG_ARGUMENTS("resize", "-q", "--shrink", VM_IMG_DISK, size),
        .layers = {{.path = files.disk, .format = IMAGE_QCOW2, .writable = true}},
        .layer_count = 1};
    if (bytes < disk_bytes)
        vm_script_img_now(script, &config);
}

void vm_fetched_commit(struct vm_script *script, const struct vm_hold *hold)
{
    struct files files;
    struct vm_img_config config = {.arguments =
                                       VM_IMG_ARGUMENTS("commit", "-q", "-d", VM_IMG_DISK)};
    struct stat overlay;
    if (!set_layers(script, hold, &files, &config))
        return;
    config.layers[DISK].writable = true;
    const struct vm_instance *instance = vm_hold_instance(hold);
    struct ppn_disk_figures figures = vm_host_disk_figures(instance->host, &instance->vm.record.id);
    uint64_t bytes = stat(files.overlay, &overlay) == 0 ? (uint64_t)overlay.st_size : 0;
    uint64_t lacking_mib = ppn_disk_shortage_mib(PPN_WORK_RECOVERY, figures, bytes);
    if (lacking_mib > 0)
        vm_script_fail(script, PPN_ERROR_NO_SPACE,
                       "the VM's machine needs %" PRIu64 " MiB more disk space for this restore",
                       lacking_mib);
    else
        vm_script_img_now(script, &config);
}

void vm_fetched_drop(struct vm_script *script)
{
    struct files files;
    name_files(script, &files);
    (void)!os_file_remove(files.fetched, NULL); /* on failure, it is deleted with the folder */
    (void)!os_file_remove(files.overlay, NULL);
}
