// SPDX-License-Identifier: ISC
#include <errno.h>
#include <fcntl.h>
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "lib/base/assert.h"
#include "lib/image/image_inside.h"
#include "lib/image/image_probe.h"
#include "lib/os/os_delete.h"
#include "lib/os/os_file.h"

_Static_assert(PPN_HASH_SIZE == crypto_hash_sha256_BYTES, "an image's name is its SHA-256");

static void unlink_check(struct image_check *check)
{
    struct image_check **at = &check->store->checks;
    while (*at && *at != check)
        at = &(*at)->next;
    PPN_ASSERT(*at == check);
    *at = check->next;
}

static void free_check(struct image_check *check)
{
    os_close_gently(check->fd);
    free(check);
}

static void end(struct image_check *check)
{
    const struct image *image = NULL;
    unlink_check(check);
    if (!check->failure.code)
        image = image_store_by_hash(check->store, &check->hash);
    /* An image may have several names. The caller gets the entry with the name that it asked
     * for. */
    const struct image *named =
        image && check->name[0] ? image_store_find(check->store, check->name) : image;
    check->done(check->context, named ? named : image, image ? NULL : &check->failure);
    free_check(check);
}

static void cancelled(struct image_check *check)
{
    (void)ppn_fail(&check->failure, PPN_ERROR_CANCELLED, "ppn-node is stopping");
}

/* Removes the renamed file when the table is full, because no list would show it. */
static void remove_unlisted(const struct image_check *check)
{
    char name[IMAGE_FILE_NAME_MAX];
    image_file_name(&check->hash, check->facts.format, name);
    if (!image_store_by_hash(check->store, &check->hash))
        (void)!os_directory_remove(check->directory, name, NULL);
}

static enum ppn_error file_failure(struct image_check *check)
{
    return os_fail(&check->failure, "%s", check->path);
}

static enum ppn_error inspect(struct image_check *check)
{
    struct stat status;
    uint8_t *bytes = malloc(IMAGE_HEADER_MAX);
    ssize_t got = bytes ? pread(check->fd, bytes, IMAGE_HEADER_MAX, 0) : -1;
    enum ppn_error error;
    if (got < 0 || fstat(check->fd, &status) < 0)
        error = file_failure(check);
    else
        error = (check->kind == IMAGE_CHECK_UPLOAD ? image_inspect : image_inspect_stored)(
            ppn_slice(bytes, (size_t)got), (uint64_t)status.st_size, &check->facts,
            &check->failure);
    free(bytes);
    return error;
}

/* Only an upload is refused for how it boots. Any other image is in use already. */
static enum ppn_error find_firmware(struct image_check *check)
{
    struct ppn_failure unread = {0};
    struct image_probe probe = {check->fd, check->confine_fd, check->worker, check->facts, &unread};
    struct image_boot boot;
    bool strict = check->kind == IMAGE_CHECK_UPLOAD && !check->options.boot_unchecked;
    if (check->facts.cd != IMAGE_CD_NONE) {
        enum ppn_error error = image_probe_iso(&probe, &check->facts.firmware);
        check->classified = error != PPN_ERROR_IO;
        if (strict)
            check->failure = unread;
        return check->failure.code;
    }
    check->classified = image_probe_boot(&probe, &boot) == PPN_OK;
    check->facts.firmware = image_boot_firmware(&boot);
    if (!strict)
        return PPN_OK;
    if (check->classified)
        return image_boot_check(&boot, &check->failure);
    check->failure = unread;
    return unread.code;
}

/* A file that the store has already is repaired and kept if possible, because VMs have it open. */
static void place(struct image_check *check)
{
    struct image_paths paths = image_paths_of(check->directory, &check->hash, check->facts.format);
    enum image_patched patched =
        image_patch_from(&paths, check->fd, check->facts.file_bytes, check->worker);

    check->differed = patched != IMAGE_WAS_INTACT;
    if (patched == IMAGE_PATCH_ABANDONED)
        (void)ppn_fail(&check->failure, PPN_ERROR_IO, "the new file could not be read back");
    else if (patched != IMAGE_MUST_BE_REPLACED)
        (void)!os_file_remove(check->path, NULL);
    else if (fchmod(check->fd, 0440) < 0 || fsync(check->fd) < 0 ||
             rename(check->path, paths.image) < 0)
        (void)file_failure(check);
    else
        (void)!os_directory_sync(check->directory, &check->failure);
}

static void check_upload(struct image_check *check)
{
    if (inspect(check))
        return;
    struct image_probe probe = {check->fd, check->confine_fd, check->worker, check->facts,
                                &check->failure};
    if (!image_probe_whole(&probe) && !find_firmware(check))
        place(check);
}

static void check_fetched(struct image_check *check)
{
    if (inspect(check))
        return;
    struct image_probe probe = {check->fd, check->confine_fd, check->worker, check->facts,
                                &check->failure};
    if (!image_probe_header(&probe) && !find_firmware(check))
        place(check);
}

static void check_work(void *context)
{
    struct image_check *check = context;
    if (check->kind == IMAGE_CHECK_UPLOAD)
        check_upload(check);
    else if (check->kind == IMAGE_CHECK_FETCHED)
        check_fetched(check);
    else
        (void)find_firmware(check);
}

/* A person's choice replaces the mark. What the disk shows only fills in a missing one. */
static void mark_firmware(struct image_check *check)
{
    const struct image *image = image_store_by_hash(check->store, &check->hash);
    if (check->options.has_firmware)
        image_mark_firmware(check->store, &check->hash, check->options.firmware);
    else if (image && !image->has_firmware && check->classified)
        image_mark_firmware(check->store, &check->hash, check->facts.firmware);
}

static void enter(struct image_check *check)
{
    bool is_new = check->kind != IMAGE_CHECK_STORED;
    bool was_here = image_store_by_hash(check->store, &check->hash) != NULL;
    if (is_new && image_table_add(check->store, &check->hash, &check->facts, check->name)) {
        (void)ppn_fail(&check->failure, PPN_ERROR_FULL, "this node already has %d images",
                       PPN_IMAGES_MAX);
        remove_unlisted(check);
        return;
    }
    if (check->kind == IMAGE_CHECK_FETCHED && !was_here)
        image_mark_for_vm(check->store, &check->hash);
    if (is_new)
        image_store_set_facts(check->store, &check->hash, &check->facts);
    mark_firmware(check);
    if (is_new && check->store->on_stored)
        check->store->on_stored(check->store->on_stored_context, &check->hash,
                                was_here && check->differed);
    (void)!image_save(check->store, NULL, &check->failure);
}

static void on_saved(void *context, const struct ppn_failure *failure)
{
    struct image_check *check = context;
    if (failure)
        check->failure = *failure;
    else if (!image_store_by_hash(check->store, &check->hash))
        (void)ppn_fail(&check->failure, PPN_ERROR_NOT_FOUND,
                       "the image was removed in the meantime");
    end(check);
}

static void check_done(void *context, bool was_cancelled)
{
    struct image_check *check = context;
    check->working = false;
    if (check->abandoned) {
        free_check(check);
        return;
    }
    if (was_cancelled)
        cancelled(check);
    if (!check->failure.code)
        enter(check);
    if (check->failure.code)
        end(check);
    else
        image_store_saved(check->store, on_saved, check);
}

/* An image that was removed just now may have the same file name. So its deletion comes first. */
static void submit(void *context, const struct ppn_failure *unsaved)
{
    struct image_check *check = context;
    (void)unsaved;
    check->working = true;
    if (os_worker_submit(check->worker, check_work, check_done, check)) {
        check->working = false;
        (void)ppn_fail(&check->failure, PPN_ERROR_BUSY, "this node is too busy; try again");
        end(check);
    }
}

void image_check_start(struct image_check *check)
{
    check->next = check->store->checks;
    check->store->checks = check;
    check->worker = check->store->worker;
    check->confine_fd = check->store->confine_fd;
    memcpy(check->directory, check->store->directory, sizeof(check->directory));
    image_store_saved(check->store, submit, check);
}

/* Uses its own failure struct, because a worker job may be writing check->failure at this
 * moment. */
static void end_cancelled(struct image_check *check)
{
    struct ppn_failure failure;
    (void)ppn_fail(&failure, PPN_ERROR_CANCELLED, "ppn-node is stopping");
    unlink_check(check);
    check->done(check->context, NULL, &failure);
    if (check->working)
        check->abandoned = true;
    else
        free_check(check);
}

void image_check_cancel_all(struct image_store *store)
{
    while (store->checks) {
        end_cancelled(store->checks);
    }
}
