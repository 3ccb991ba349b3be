// SPDX-License-Identifier: ISC
#include "cli/vm/import_disk.h"

#include <unistd.h>

#include "cli/image/disk_snapshots.h"
#include "lib/base/assert.h"
#include "lib/base/number.h"
#include "lib/model/vm_fields.h"
#include "vm/json/vm_json.h"

/* Passes on the message about one of the disks, and returns false. */
static bool failed(struct import_disks *disks, const struct disk_work *disk)
{
    if (disk != disks->work)
        memcpy(disks->work->said, disk->said, sizeof(disk->said));
    return false;
}

bool import_disks_open(struct import_disks *disks, struct disk_work *work, enum disk_kind kind)
{
    disks->work = work;
    disks->count = 1;
    if (!disk_source_open(&disks->sources[0], work, kind))
        return false;

    for (size_t i = 0; i < work->data_disk_count; i++) {
        struct disk_work *disk = work->data_disks[i];
        if (!disk_check_no_snapshots(disk) ||
            !disk_source_open(&disks->sources[disks->count++], disk, disk->kind))
            return failed(disks, disk);
    }
    return true;
}

void import_disks_close(struct import_disks *disks)
{
    while (disks->count > 0)
        disk_source_close(&disks->sources[--disks->count]);
}

/* The sizes of an OVA's disks that have no file, and then those of --data-disk. */
static json_t *empty_disks(const struct import_plan *plan)
{
    const struct ovf_vm *ovf = plan->source->vm;
    json_t *sizes = json_array();

    for (size_t i = 0; plan->keeps_blank_disks && i < ovf->blank_count; i++)
        (void)json_array_append_new(sizes, json_integer((json_int_t)ovf->blank_bytes[i]));
    (void)json_array_extend(sizes, (json_t *)plan->options->empty_disks);
    return sizes;
}

bool import_disks_lay_out(struct import_disks *disks, const struct import_plan *plan,
                          json_t *disk_options)
{
    const struct ppn_field *sizes = ppn_field_by_key(&ppn_vm_config_fields, "data_disks");
    const struct ppn_field *offsets = ppn_field_by_key(&ppn_vm_config_fields, "data_disk_offsets");
    json_auto_t *empty = empty_disks(plan);
    struct ppn_vm_config config = {
        .demand.disk_bytes = ppn_max(disks->sources[0].size, plan->options->system_bytes)};
    struct ppn_failure failure;
    size_t count = disks->count + json_array_size(empty);
    PPN_ASSERT(count <= PPN_DISKS_MAX);

    for (size_t i = 1; i < count; i++) {
        uint64_t bytes =
            i < disks->count
                ? disks->sources[i].size
                : (uint64_t)json_integer_value(json_array_get(empty, i - disks->count));
        config.demand.data_disks[i - 1] = ppn_min(ppn_max(bytes, sizes->min), sizes->max);
    }
    if (ppn_disks_place(&config.demand, &failure) != PPN_OK)
        return DISK_FAIL(disks->work, "%s", failure.text);

    config.demand.disk_bytes = disks->sources[0].size;
    disks->layout = ppn_disks_layout(&config.demand);
    if (count > 1) {
        (void)json_object_set_new(disk_options, sizes->key, vm_json_value(sizes, &config));
        (void)json_object_set_new(disk_options, offsets->key, vm_json_value(offsets, &config));
    }
    return true;
}

static bool read_disk(void *context, uint64_t offset, uint8_t *bytes, size_t size)
{
    struct disk_source *source = context;
    uint64_t before = offset % DISK_SECTOR;
    uint64_t sectors = (before + size + DISK_SECTOR - 1) / DISK_SECTOR;
    return disk_source_read(source, offset - before, sectors * DISK_SECTOR) &&
           pread(source->window, bytes, size, (off_t)before) == (ssize_t)size;
}

static bool classify(struct disk_source *source, struct image_boot *boot)
{
    *boot = image_boot_classify(&(struct image_reader){read_disk, source, source->size});

    /* Finding the disk's beginning in an archive may take longer than a node waits. */
    return boot->kind != IMAGE_BOOT_UNREAD && disk_source_read(source, 0, DISK_SECTOR);
}

bool import_disks_describe(struct import_disks *disks, size_t added, struct import_source *source)
{
    *source = (struct import_source){
        .vm = &disks->work->ovf, .disk_count = disks->count, .other_files = disks->work->left_out};

    for (size_t i = 0; i < disks->count; i++) {
        const struct disk_work *disk = disks->sources[i].work;
        const struct image_boot *boot = &disks->boots[i];
        if (!classify(&disks->sources[i], &disks->boots[i]))
            return failed(disks, disk);

        source->disks[i] = (struct import_source_disk){
            .file = disk->file.name[0] != '\0' ? disk->file.name : disk->source,
            .bytes = disks->sources[i].size,
            .boot = boot->kind == IMAGE_BOOT_BIOS   ? IMPORT_BOOT_BIOS
                    : boot->kind == IMAGE_BOOT_UEFI ? IMPORT_BOOT_UEFI
                                                    : IMPORT_BOOT_NONE,
            .windows = boot->windows,
            .added = i + added >= disks->count};
    }
    return true;
}

bool import_disks_arrange(struct import_disks *disks, const struct import_plan *plan)
{
    static struct disk_source system;
    struct ppn_failure failure;

    system = disks->sources[plan->system_disk];
    memmove(&disks->sources[1], &disks->sources[0], plan->system_disk * sizeof(system));
    disks->sources[0] = system;

    if (ppn_disks_span_is_marked(system.size))
        disk_report(
            system.work,
            "it holds several disks of one VM; import the whole file that ppn export wrote");
    else if (!plan->options->no_boot_check &&
             image_boot_check(&disks->boots[plan->system_disk], &failure) != PPN_OK)
        disk_report(system.work, "%s", failure.text);
    else
        return true;
    return failed(disks, system.work);
}

struct range {
    uint64_t start, end;
};

/* Trims the zeros at both ends of a window. If the window is empty, its last sector is kept, which
 * shows the node that the import is progressing. */
static struct range data_in(int window, uint64_t size)
{
    struct range data = {size - DISK_SECTOR, size};
    off_t first = lseek(window, 0, SEEK_DATA);
    if (first >= 0)
        data.start = (uint64_t)first;
    for (off_t at = first; at >= 0; at = lseek(window, (off_t)data.end, SEEK_DATA)) {
        off_t hole = lseek(window, at, SEEK_HOLE);
        data.end = hole > at ? (uint64_t)hole : size;
    }
    return data;
}

static bool put(struct disk_source *source, struct clone_link *link, uint64_t window_start,
                struct range data, struct api_client_failure *failure)
{
    char target[API_TARGET_MAX];
    struct api_client_call call = {.method = API_PUT,
                                   .target = target,
                                   .upload = true,
                                   .upload_fd = source->window,
                                   .upload_bytes = data.end - data.start};
    clone_link_target(link, VM_MANIFEST_DISK, window_start + data.start, target);
    (void)lseek(source->window, (off_t)data.start, SEEK_SET);
    api_client_timeout(cli_api(link->cli), 0);
    return api_client_do(cli_api(link->cli), &call, NULL, failure) == PPN_OK;
}

struct window {
    uint64_t start, next; /* image offsets; only zeros lie between the end of `data` and `next` */
    struct range data;
    struct disk_source *source; /* provides the bytes */
};

static bool read_window(struct disk_source *source, uint64_t at, struct window *window)
{
    uint64_t size = source->size - at < DISK_WINDOW_BYTES ? source->size - at : DISK_WINDOW_BYTES;
    if (!disk_source_read(source, at, size))
        return false;
    *window = (struct window){at, at + size, data_in(source->window, size), source};
    return window->data.end - window->data.start > DISK_SECTOR ||
           disk_source_skip(source, &window->next);
}

static uint64_t end_of(const struct ppn_disk_layout *layout)
{
    return layout->disks[layout->count - 1].offset + layout->disks[layout->count - 1].bytes;
}

/* Reads the first window at or after this offset of the image. Only the last sector of the last
 * disk ends the transfer, so it is sent even if it is empty. */
static bool next_window(struct import_disks *disks, uint64_t at, struct window *window)
{
    for (uint32_t i = 0; i < disks->count; i++) {
        uint64_t offset = disks->layout.disks[i].offset;
        if (at >= offset + disks->sources[i].size)
            continue;
        if (!read_window(&disks->sources[i], ppn_minus(at, offset), window))
            return false;

        window->start += offset;
        window->next += offset;
        return true;
    }

    struct disk_source *source = &disks->sources[0];
    uint64_t end = end_of(&disks->layout);
    *window = (struct window){end - DISK_SECTOR, end, {0, DISK_SECTOR}, source};
    return (ftruncate(source->window, 0) == 0 && ftruncate(source->window, DISK_SECTOR) == 0) ||
           DISK_FAIL(source->work, "a file in memory cannot be emptied");
}

/* Returns how many bytes of the source disks come before this offset in the image. */
static uint64_t bytes_before(const struct import_disks *disks, uint64_t at)
{
    uint64_t bytes = 0;

    for (uint32_t i = 0; i < disks->count; i++)
        bytes += ppn_min(ppn_minus(at, disks->layout.disks[i].offset), disks->sources[i].size);
    return bytes;
}

/* A window is kept until the node has all of it, because seeking backwards in a packed disk is
 * slow. */
bool import_disk_send(struct import_disks *disks, struct clone_link *link,
                      struct api_client_failure *failure)
{
    struct cli_progress *progress = &disks->sources[0].work->progress;
    struct window window = {0};
    uint64_t had = 0, there = 0, end = end_of(&disks->layout);
    enum ppn_error error;
    while ((error = clone_link_size(link, VM_MANIFEST_DISK, progress, &there, failure)) == PPN_OK) {
        bool lost = there < had, due = lost || there >= window.start + window.data.end;
        had = there;
        if (due && there < end && !next_window(disks, lost ? there : window.next, &window)) {
            failure->failure.code = PPN_OK;
            return false;
        }
        if (there > window.start + window.data.start)
            window.data.start = there - window.start;
        if (!link->cli->json)
            cli_progress_bytes(progress, bytes_before(disks, window.start),
                               bytes_before(disks, end),
                               disks->count > 1 ? "Sending the disks" : "Sending the disk");
        if (there < end && put(window.source, link, window.start, window.data, failure))
            link->moved_ms = cli_now_ms();
        else if (!clone_link_retry(link))
            break;
    }
    cli_progress_clear(progress);
    return error == PPN_ERROR_NOT_FOUND;
}
