// SPDX-License-Identifier: ISC
#include "cli/vm/import_disk.h"

#include <unistd.h>

#include "image/image_boot.h"

static bool read_disk(void *context, uint64_t offset, uint8_t *bytes, size_t size)
{
    struct disk_source *source = context;
    uint64_t before = offset % DISK_SECTOR;
    uint64_t sectors = (before + size + DISK_SECTOR - 1) / DISK_SECTOR;
    return disk_source_read(source, offset - before, sectors * DISK_SECTOR) &&
           pread(source->window, bytes, size, (off_t)before) == (ssize_t)size;
}

bool import_disk_describe(struct disk_source *source, json_t *wishes)
{
    struct disk_work *work = source->work;
    struct ppn_failure failure;
    struct image_boot boot =
        image_boot_classify(&(struct image_reader){read_disk, source, source->size});
    if (boot.kind == IMAGE_BOOT_UNREAD)
        return false;
    if (!work->unchecked && image_boot_check(&boot, &failure) != PPN_OK)
        return DISK_FAIL(work, "%s", failure.text);
    bool windows = work->windows || boot.windows;
    if (windows && json_object_get(wishes, "windows") == NULL)
        disk_say(work, "it holds Windows, so the VM gets the devices of --windows");
    json_t *found =
        json_pack("{s:I, s:s, s:b}", "size_bytes", (json_int_t)source->size, "firmware",
                  work->uefi || boot.kind == IMAGE_BOOT_UEFI ? "uefi" : "bios", "windows", windows);
    (void)json_object_update_missing(wishes, found);
    json_decref(found);
    /* Finding the disk's beginning in an archive may take longer than a node waits. */
    return disk_source_read(source, 0, DISK_SECTOR);
}

struct range {
    uint64_t start, end;
};

/* Leaves out the zeros at both ends of a window. Of an empty one the last sector remains, which
 * shows the node that the import goes on. */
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
    uint64_t start, next; /* on the disk; from the end of `data` to `next` it has only zeros */
    struct range data;
};

static bool read_window(struct disk_source *source, uint64_t at, struct window *window)
{
    if (at > source->size - DISK_SECTOR) /* the last sector ends the transfer */
        at = source->size - DISK_SECTOR;
    uint64_t size = source->size - at < DISK_WINDOW_BYTES ? source->size - at : DISK_WINDOW_BYTES;
    if (!disk_source_read(source, at, size))
        return false;
    *window = (struct window){at, at + size, data_in(source->window, size)};
    return window->data.end - window->data.start > DISK_SECTOR ||
           disk_source_skip(source, &window->next);
}

/* A window is kept until the node has all of it, because a packed disk is slow to go back in. */
bool import_disk_send(struct disk_source *source, struct clone_link *link,
                      struct api_client_failure *failure)
{
    struct cli_progress *progress = &source->work->progress;
    struct window window = {0};
    uint64_t had = 0, there = 0;
    enum ppn_error error;
    while ((error = clone_link_size(link, VM_MANIFEST_DISK, progress, &there, failure)) == PPN_OK) {
        bool lost = there < had, due = lost || there >= window.start + window.data.end;
        had = there;
        if (due && there < source->size &&
            !read_window(source, lost ? there : window.next, &window)) {
            failure->failure.code = PPN_OK;
            return false;
        }
        if (there > window.start + window.data.start)
            window.data.start = there - window.start;
        if (!link->cli->json)
            cli_progress_bytes(progress, window.start, source->size, "Sending the disk");
        if (there < source->size && put(source, link, window.start, window.data, failure))
            link->moved_ms = cli_now_ms();
        else if (!clone_link_retry(link))
            break;
    }
    cli_progress_clear(progress);
    return error == PPN_ERROR_NOT_FOUND;
}
