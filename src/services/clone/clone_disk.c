// SPDX-License-Identifier: ISC
#include "services/clone/clone_disk.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <sodium.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "lib/model/disk.h"
#include "lib/model/disk_layout.h"
#include "lib/model/vm_fields.h"
#include "lib/os/os_delete.h"
#include "vm/disk/vm_luks.h"
#include "vm/host/space/vm_thin.h"
#include "vm/host/state/vm_keys.h"
#include "vm/qemu/vm_tpm.h"

/* The arrival deletes files with such names when it becomes a VM. */
#define FILLED_FILE "disk.qcow2.filled"

enum { NUMBER_TEXT = 24, DECIMAL = 10 };

struct node_clone_disk {
    struct vm_script script;
    struct vm_host *host;
    struct ppn_request_id id;
    struct ppn_vm_config config;
    struct vm_key key;
    struct vm_luks *luks;
    char path[VM_PATH_MAX + 1];
    int fd, window;
    uint64_t filled, start, end; /* `start` and `end` are the bounds of the window */
};

static void need_key(struct vm_script *script)
{
    struct node_clone_disk *disk = script->owner;
    struct ppn_failure failure;
    if (!disk->config.demand.encrypted ||
        vm_keys_need(disk->host, &disk->config.lock, &disk->key, &failure) == PPN_OK)
        return;
    if (failure.code == PPN_ERROR_BUSY)
        vm_script_wait(script, failure.text);
    else
        vm_script_abort(script, &failure);
}

static void open_disk(struct vm_script *script)
{
    struct node_clone_disk *disk = script->owner;
    disk->fd = open(disk->path, O_RDWR | O_CREAT | O_NOFOLLOW | O_CLOEXEC, 0600);
    if (disk->fd < 0)
        vm_script_fail(script, os_errno(errno), "%s: %s", disk->path, strerror(errno));
}

static enum ppn_error write_filled(struct vm_work *work)
{
    char path[OS_PATH_MAX], text[NUMBER_TEXT];
    uint64_t disk_bytes = 0;
    int size = snprintf(text, sizeof(text), "%" PRIu64 "\n", work->bytes);
    enum ppn_error error = vm_layer_sync(work->directory, 0, &disk_bytes, &work->failure);
    if (error == PPN_OK)
        error = os_path_join(path, sizeof(path), work->directory, FILLED_FILE);
    return error != PPN_OK
               ? error
               : os_file_replace(path, ppn_slice(text, (size_t)size), 0600, &work->failure);
}

static void store_filled(struct vm_script *script)
{
    const struct node_clone_disk *disk = script->owner;
    vm_script_work(script,
                   &(struct vm_work){.run = write_filled, .bytes = disk->end, .patient = true});
}

/* ---- the empty disk ---- */

static void on_container(void *context, const struct ppn_failure *failure)
{
    struct node_clone_disk *disk = context;
    disk->luks = NULL;
    vm_script_resume(&disk->script, failure);
}

static void make_container(struct vm_script *script)
{
    struct node_clone_disk *disk = script->owner;
    uint64_t bytes = ppn_vm_disk_rounded(&disk->config);
    struct ppn_failure failure;
    struct vm_luks_config config = {.loop = script->loop,
                                    .key = &disk->key,
                                    .disk_bytes = bytes,
                                    .file_bytes = ppn_vm_file_bytes(&disk->config, bytes),
                                    .path = disk->path,
                                    .done = on_container,
                                    .context = disk};
    if (vm_luks_make(&config, &disk->luks, &failure) == PPN_OK)
        vm_script_suspend(script, NULL);
    else
        vm_script_abort(script, &failure);
}

static void make_plain(struct vm_script *script)
{
    const struct node_clone_disk *disk = script->owner;
    char size[NUMBER_TEXT];
    (void)snprintf(size, sizeof(size), "%" PRIu64, ppn_vm_disk_rounded(&disk->config));
    struct vm_img_config config = {
        .arguments = VM_IMG_ARGUMENTS("create", "-qfqcow2", "-ocompat=1.1", VM_IMG_OUTPUT, size),
        .output_fd = disk->fd};
    vm_script_img(script, &config, 0);
}

static enum ppn_error create_tpm(struct vm_work *work)
{
    return vm_tpm_create(work->directory, work->number != 0 ? &work->key : NULL, &work->failure);
}

static void make_tpm(struct vm_script *script)
{
    const struct node_clone_disk *disk = script->owner;
    struct vm_work work = {.run = create_tpm,
                           .number = disk->config.demand.encrypted,
                           .key = disk->key,
                           .patient = true};
    if (disk->config.demand.tpm)
        vm_script_work(script, &work);
    sodium_memzero(&work.key, sizeof(work.key));
}

struct node_clone_disk *node_clone_disk_open(const struct node_flows *flows,
                                             const struct vm_arrival *arrival, vm_done_fn *done,
                                             void *context)
{
    static vm_script_step *const plain[] = {open_disk, make_plain, make_tpm, store_filled, NULL};
    static vm_script_step *const encrypted[] = {need_key, make_container, open_disk,
                                                make_tpm, store_filled,   NULL};
    static vm_script_step *const again[] = {need_key, open_disk, NULL};
    char path[OS_PATH_MAX], text[NUMBER_TEXT] = "";
    struct node_clone_disk *disk = calloc(1, sizeof(*disk));
    if (disk == NULL)
        return NULL;
    vm_script_init(&disk->script, flows->pool->loop, vm_arrival_directory(arrival), disk);
    disk->script.worker = flows->pool->worker;
    disk->host = flows->host;
    disk->id = vm_arrival_record(arrival)->id;
    disk->config = vm_arrival_record(arrival)->config;
    disk->fd = -1;
    vm_arrival_path(arrival, 0, disk->path);
    struct vm_plan plan = {disk->config.demand.encrypted ? encrypted : plain, .done = done,
                           .context = context};
    if (os_path_join(path, sizeof(path), disk->script.directory, FILLED_FILE) == PPN_OK &&
        os_file_read_text(path, text, sizeof(text)) == PPN_OK)
        plan.steps = again;
    disk->filled = strtoull(text, NULL, DECIMAL);
    vm_script_begin(&disk->script, &plan);
    return disk;
}

/* ---- a window ---- */

/* Data in a gap would use disk space that nobody has reserved. */
static bool is_within_a_disk(const struct node_clone_disk *disk)
{
    struct ppn_disk_layout layout = ppn_disks_layout(&disk->config.demand);

    for (uint32_t i = 0; i < layout.count; i++)
        if (disk->start >= layout.disks[i].offset &&
            disk->end <= layout.disks[i].offset + layout.disks[i].bytes)
            return true;
    return false;
}

static void measure_window(struct vm_script *script)
{
    struct node_clone_disk *disk = script->owner;
    struct stat about;
    if (fstat(disk->window, &about) != 0 ||
        ftruncate(disk->window, about.st_size - (about.st_size % IMAGE_SECTOR)) != 0) {
        vm_script_fail(script, os_errno(errno), "cannot resize a file in memory: %s",
                       strerror(errno));
        return;
    }
    disk->end = disk->start + (uint64_t)(about.st_size - (about.st_size % IMAGE_SECTOR));
    if (disk->end == disk->filled)
        vm_script_return(script);
    else if (!is_within_a_disk(disk))
        vm_script_fail(script, PPN_ERROR_INVALID, "data was sent for the gap between two disks");
    else if (ppn_disk_allowance(PPN_WORK_IMPORT, vm_host_disk_figures(disk->host, &disk->id)) <
             disk->end - disk->start)
        vm_script_fail(script, PPN_ERROR_NO_SPACE, "the disk is nearly full");
}

/* Returns a file name that selects the window's part of the guest's disk for qemu-img, or NULL if
 * memory runs out. */
static char *name_target(const struct node_clone_disk *disk)
{
    json_auto_t *clear = vm_img_output_clear();
    json_t *container = json_object_get(json_object_get(clear, "file"), "file");
    json_t *part = json_pack("{s:s, s:I, s:I, s:O}", "driver", "raw", "offset",
                             (json_int_t)disk->start, "size", (json_int_t)(disk->end - disk->start),
                             "file", disk->config.demand.encrypted ? clear : container);
    return vm_img_name(part);
}

static void write_window(struct vm_script *script)
{
    const struct node_clone_disk *disk = script->owner;
    char *target = name_target(disk);
    struct vm_img_config config = {
        .arguments = VM_IMG_ARGUMENTS("convert", "-n", "--target-is-zero", "-twriteback", "-Oraw",
                                      VM_IMG_DISK, target),
        .layers = {{.path = "a window", .format = IMAGE_RAW, .fd = disk->window}},
        .layer_count = 1,
        .output_fd = disk->fd,
        .key = disk->config.demand.encrypted ? &disk->key : NULL};
    if (target == NULL)
        vm_script_fail(script, PPN_ERROR_NO_MEMORY, "out of memory");
    else if (disk->end > disk->start)
        vm_script_img(script, &config, 0);
    free(target);
}

static void count_window(struct vm_script *script)
{
    struct node_clone_disk *disk = script->owner;
    disk->filled = disk->end;
}

void node_clone_disk_write(struct node_clone_disk *disk, int window, uint64_t offset,
                           vm_done_fn *done, void *context)
{
    static vm_script_step *const steps[] = {measure_window, write_window, store_filled,
                                            count_window, NULL};
    disk->window = window;
    disk->start = offset;
    vm_script_begin(&disk->script,
                    &(struct vm_plan){.steps = steps, .done = done, .context = context});
}

uint64_t node_clone_disk_filled(const struct node_clone_disk *disk)
{
    return disk->filled;
}

void node_clone_disk_close(struct node_clone_disk *disk)
{
    if (disk == NULL)
        return;
    vm_luks_cancel(disk->luks);
    vm_script_close(&disk->script);
    if (disk->fd >= 0)
        os_close_gently(disk->fd);
    sodium_memzero(&disk->key, sizeof(disk->key));
    free(disk);
}
