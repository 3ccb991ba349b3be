// SPDX-License-Identifier: ISC
#include "vm/host/vm_fetched.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "os/os_file.h"
#include "vm/disk/vm_snapshots.h"

enum { WORK_S = 24 * 3600 }; /* the comparison reads both disks */
enum layer { OVERLAY, DISK, IMAGE, FETCHED };

struct files {
    char overlay[OS_PATH_MAX], disk[OS_PATH_MAX], fetched[OS_PATH_MAX];
    struct vm_image image;
};

static void name_files(const struct vm_script *script, struct files *files)
{
    const char *folder = script->directory;
    (void)snprintf(files->overlay, OS_PATH_MAX, "%s/" VM_FETCHED_FOLDER "/" VM_FETCHED_CHANGES, folder);
    (void)snprintf(files->fetched, OS_PATH_MAX, "%s/" VM_FETCHED_FOLDER "/disk.qcow2", folder);
    (void)snprintf(files->disk, OS_PATH_MAX, "%s/disk.qcow2", folder);
}

/* Sets the layers to the overlay, the VM's disk, and its base image if it has one. */
static bool set_layers(struct vm_script *script, const struct vm_hold *hold, struct files *files,
                       struct vm_img_config *config)
{
    const struct vm_record *record = vm_hold_record(hold);
    name_files(script, files);
    config->timeout = ppn_seconds(WORK_S);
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

void vm_fetched_make_overlay(struct vm_script *script, uint64_t disk_bytes)
{
    struct files files;
    char size[sizeof("18446744073709551615")];
    name_files(script, &files);
    (void)snprintf(size, sizeof(size), "%" PRIu64, disk_bytes);
    (void)!os_file_remove(files.overlay, NULL); /* else the open fails */
    int fd = open(files.overlay, O_RDWR | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    if (fd < 0) {
        vm_script_fail(script, os_errno(errno), "%s: %s", files.overlay, strerror(errno));
        return;
    }
    struct vm_img_config config = {
        .arguments = VM_IMG_ARGUMENTS("create", "-q", "-f", "qcow2", VM_IMG_OUTPUT, size),
        .output_fd = fd,
        .timeout = ppn_seconds(WORK_S)};
    vm_script_img_now(script, &config);
    close(fd);
}

/* It takes `backing`. */
static json_t *node_of(const struct vm_img_config *config, uint32_t layer, json_t *backing)
{
    enum image_format format = config->layers[layer].format;
    json_t *node =
        json_pack("{s:s, s:o, s:O*}", "driver", image_format_name(format), "file",
                  vm_img_layer_file(layer), "backing", format == IMAGE_QCOW2 ? backing : NULL);
    json_decref(backing);
    return node;
}

void vm_fetched_compare(struct vm_script *script, const struct vm_hold *hold)
{
    struct files files;
    struct vm_img_config config = {0};
    if (!set_layers(script, hold, &files, &config))
        return;
    uint32_t fetched = config.layer_count++;
    config.layers[fetched] = (struct vm_img_layer){files.fetched, IMAGE_QCOW2, false, 0};
    json_t *image = fetched == FETCHED ? node_of(&config, IMAGE, json_null()) : json_null();
    char *present = vm_img_name(node_of(&config, DISK, image));
    char *wanted = vm_img_name(node_of(&config, OVERLAY, node_of(&config, fetched, json_null())));
    config.arguments = VM_IMG_ARGUMENTS("rebase", "-q", "-b", present, "-F", "qcow2", wanted);
    if (present != NULL && wanted != NULL)
        vm_script_img_now(script, &config);
    else
        vm_script_fail(script, PPN_ERROR_NO_MEMORY, "out of memory");
    free(present);
    free(wanted);
}

void vm_fetched_commit(struct vm_script *script, const struct vm_hold *hold, uint64_t reserve_bytes)
{
    struct files files;
    struct vm_img_config config = {.arguments =
                                       VM_IMG_ARGUMENTS("commit", "-q", "-d", VM_IMG_DISK)};
    struct os_space space;
    struct stat overlay;
    if (!set_layers(script, hold, &files, &config))
        return;
    config.layers[DISK].writable = true;
    if (stat(files.overlay, &overlay) == 0 &&
        os_file_space(script->directory, &space, NULL) == PPN_OK &&
        space.free_bytes < (uint64_t)overlay.st_size + reserve_bytes)
        vm_script_fail(script, PPN_ERROR_NO_SPACE,
                       "the disk of the VM's node lacks %" PRIu64 " MiB for this restore",
                       (((uint64_t)overlay.st_size + reserve_bytes - space.free_bytes) >> 20) + 1);
    else
        vm_script_img_now(script, &config);
}

void vm_fetched_drop(struct vm_script *script)
{
    struct files files;
    name_files(script, &files);
    (void)!os_file_remove(files.fetched, NULL); /* else with the folder */
    (void)!os_file_remove(files.overlay, NULL);
}
