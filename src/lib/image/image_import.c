// SPDX-License-Identifier: ISC
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "lib/base/assert.h"
#include "lib/image/image_boot.h"
#include "lib/image/image_inside.h"
#include "lib/image/image_iso.h"
#include "lib/image/image_writer.h"
#include "lib/os/os_clock.h"
#include "lib/os/os_delete.h"
#include "lib/os/os_file.h"

struct image_import {
    struct image_store *store;
    struct image_writer *writer;
    int fd;
    uint64_t file_bytes, written; /* announced (0: unknown); taken so far */
    struct image_import_options options;
    char path[IMAGE_PATH_MAX + 1];
    char name[PPN_NAME_MAX + 1];
    image_done_fn *done;
    void *context;
    uint8_t head[IMAGE_BOOT_HEAD];
};

_Static_assert((int)IMAGE_HEADER_MAX <= (int)IMAGE_BOOT_HEAD, "the head holds the header");

enum { PART_KEPT_S = 24 * 3600 };

struct image_part {
    struct image_store *store;
    struct image_part *next;
    int fd;
    char path[IMAGE_PATH_MAX + 1];
    struct ppn_hash hash;
    bool finishing, closed; /* if both are set, the part is freed when the check ends */
    bool keep;              /* keep the file after closing */
    image_done_fn *done;
    void *context;
};

static enum ppn_error no_memory(struct ppn_failure *failure)
{
    return ppn_fail(failure, PPN_ERROR_NO_MEMORY, "out of memory or descriptors");
}

static enum ppn_error too_big(struct ppn_failure *failure)
{
    return ppn_fail(failure, PPN_ERROR_TOO_BIG, "the image is larger than 1 TiB");
}

enum ppn_error image_import_begin(struct image_store *store, const char *name, uint64_t file_bytes,
                                  struct image_import **out, struct ppn_failure *failure)
{
    if (!ppn_image_name_valid(name))
        return ppn_fail(failure, PPN_ERROR_INVALID,
                        "an image's name must have 1 to 63 characters from a-z, 0-9, '-' and '.'");
    if (store->count == PPN_IMAGES_MAX)
        return ppn_fail(failure, PPN_ERROR_FULL, "this node already has %d images", PPN_IMAGES_MAX);
    enum ppn_error error = file_bytes > IMAGE_FILE_MAX
                               ? too_big(failure)
                               : image_check_space(store->directory, 1, failure);
    if (error)
        return error;
    struct image_import *import = calloc(1, sizeof(*import));
    if (!import)
        return ppn_fail(failure, PPN_ERROR_NO_MEMORY, "out of memory");
    char file[IMAGE_FILE_NAME_MAX];
    (void)snprintf(file, sizeof(file), "incoming-%" PRIu64, ++store->next_import);
    import->store = store;
    import->file_bytes = file_bytes;
    (void)ppn_text_copy(import->name, sizeof(import->name), name);
    error = os_path_join(import->path, sizeof(import->path), store->directory, file);
    if (!error)
        error = os_file_open_beneath(store->directory, file, O_RDWR | O_CREAT | O_EXCL, 0640,
                                     &import->fd, failure);
    if (error) {
        free(import);
        return error;
    }
    import->writer =
        image_writer_open(&(struct image_writer_config){store->writer, store->directory, import->fd});
    if (!import->writer) {
        image_import_cancel(import);
        return no_memory(failure);
    }
    *out = import;
    return PPN_OK;
}

void image_import_set_options(struct image_import *import,
                              const struct image_import_options *options)
{
    PPN_ASSERT(import->written == 0);
    import->options = *options;
}

static bool read_head(void *context, uint64_t offset, uint8_t *bytes, size_t size)
{
    const struct image_import *import = context;
    if (offset + size > sizeof(import->head))
        return false;
    memcpy(bytes, import->head + offset, size);
    return true;
}

/* Refuses what the first `size` bytes give away, so that nobody waits for the rest in vain. */
static enum ppn_error check_head(struct image_import *import, size_t size,
                                 struct ppn_failure *failure)
{
    struct image_facts facts;
    struct ppn_slice head = ppn_slice(import->head, size);
    if (size < sizeof(import->head))
        return size < IMAGE_SECTOR ? PPN_OK : image_inspect_kind(head, failure);
    uint64_t file_bytes = import->file_bytes >= size ? import->file_bytes : IMAGE_FILE_MAX;
    enum ppn_error error = image_inspect(head, file_bytes, &facts, failure);
    if (error || facts.format != IMAGE_RAW || import->options.boot_unchecked)
        return error;
    if (facts.cd != IMAGE_CD_NONE)
        return image_iso_check_size(head, file_bytes, failure);
    struct image_boot boot =
        image_boot_classify(&(struct image_reader){read_head, import, file_bytes});
    return image_boot_check(&boot, failure);
}

enum ppn_error image_import_write(struct image_import *import, struct ppn_slice bytes,
                                  struct ppn_failure *failure)
{
    enum ppn_error error = PPN_OK;
    if (bytes.size > IMAGE_FILE_MAX - import->written)
        return too_big(failure);
    if (import->written < sizeof(import->head) && bytes.size > 0) {
        size_t room = sizeof(import->head) - import->written;
        size_t size = bytes.size < room ? bytes.size : room;
        memcpy(import->head + import->written, bytes.data, size);
        error = check_head(import, import->written + size, failure);
    }
    if (!error)
        error = image_writer_put(import->writer, import->written, bytes, failure);
    if (!error)
        import->written += bytes.size;
    return error;
}

bool image_import_congested(struct image_import *import, void (*room)(void *), void *context)
{
    return image_writer_congested(import->writer, room, context);
}

static void import_done(void *context, const struct image *image, const struct ppn_failure *failure)
{
    struct image_import *import = context;
    if (failure)
        (void)!os_file_remove(import->path, NULL);
    import->done(import->context, image, failure);
    free(import);
}

static void check_import(void *context, const struct ppn_hash *hash,
                         const struct ppn_failure *unwritten)
{
    struct image_import *import = context;
    struct ppn_failure failure = {.code = PPN_ERROR_NO_MEMORY, .text = "out of memory"};
    struct image_check *check = unwritten ? NULL : calloc(1, sizeof(*check));
    image_writer_close(import->writer);
    if (!check) {
        close(import->fd);
        import_done(import, NULL, unwritten ? unwritten : &failure);
        return;
    }
    check->hash = *hash;
    check->kind = IMAGE_CHECK_UPLOAD;
    check->options = import->options;
    check->store = import->store;
    check->fd = import->fd;
    memcpy(check->path, import->path, sizeof(check->path));
    memcpy(check->name, import->name, sizeof(check->name));
    check->done = import_done;
    check->context = import;
    image_check_start(check);
}

void image_import_finish(struct image_import *import, image_done_fn *done, void *context)
{
    struct ppn_failure failure = {0};
    import->done = done;
    import->context = context;
    if (image_writer_resize(import->writer, import->written, &failure))
        check_import(import, NULL, &failure);
    else
        image_writer_flush(import->writer, check_import, import);
}

void image_import_cancel(struct image_import *import)
{
    if (!import)
        return;
    image_writer_close(import->writer);
    close(import->fd);
    (void)!os_file_remove(import->path, NULL);
    free(import);
}

static void end_part(struct image_part *part, bool keep)
{
    struct image_part **at = &part->store->parts;
    while (*at != part)
        at = &(*at)->next;
    *at = part->next;
    close(part->fd);
    if (!keep)
        (void)!os_file_remove(part->path, NULL);
    free(part);
}

static bool sweep_part(void *context, const char *file)
{
    struct image_store *store = context;
    char path[IMAGE_PATH_MAX + 1];
    struct stat status;
    size_t length = strlen(file);
    if (length < 5 || strcmp(file + length - 5, ".part") != 0 ||
        os_path_join(path, sizeof(path), store->directory, file) || lstat(path, &status) < 0 ||
        os_clock_wall().unix_ms / 1000 - status.st_mtime < PART_KEPT_S)
        return true;
    for (const struct image_part *part = store->parts; part; part = part->next)
        if (strcmp(part->path, path) == 0)
            return true;
    (void)!os_file_remove(path, NULL);
    return true;
}

void image_parts_sweep(struct image_store *store)
{
    (void)!os_directory_each(store->directory, sweep_part, store, NULL);
}

enum ppn_error image_part_open(struct image_store *store, const struct ppn_hash *hash,
                               uint64_t file_bytes, struct image_part **out,
                               struct ppn_failure *failure)
{
    char hex[IMAGE_HEX_MAX], file[IMAGE_FILE_NAME_MAX];
    ppn_hex(hash->bytes, PPN_HASH_SIZE, hex);
    (void)snprintf(file, sizeof(file), "%s.part", hex);
    for (const struct image_part *open = store->parts; open; open = open->next)
        if (ppn_hash_equal(&open->hash, hash))
            return ppn_fail(failure, PPN_ERROR_BUSY, "this image is already being fetched");
    struct image_part *part = calloc(1, sizeof(*part));
    if (!part)
        return ppn_fail(failure, PPN_ERROR_NO_MEMORY, "out of memory");
    part->store = store;
    part->hash = *hash;
    enum ppn_error error = os_path_join(part->path, sizeof(part->path), store->directory, file);
    if (!error)
        error = os_file_open_beneath(store->directory, file, O_RDWR | O_CREAT, 0640, &part->fd,
                                     failure);
    if (error) {
        free(part);
        return error;
    }
    off_t size = lseek(part->fd, 0, SEEK_END);
    error = file_bytes > IMAGE_FILE_MAX ? too_big(failure)
                                        : image_check_space(store->directory, 1, failure);
    if (error) {
        if (size == 0)
            (void)unlink(part->path);
        close(part->fd);
        free(part);
        return error;
    }
    part->next = store->parts;
    store->parts = part;
    *out = part;
    return PPN_OK;
}

const char *image_part_path(const struct image_part *part)
{
    return part->path;
}

static void part_done(void *context, const struct image *image, const struct ppn_failure *failure)
{
    struct image_part *part = context;
    image_done_fn *done = part->closed ? NULL : part->done;
    void *owner = part->context;
    part->finishing = false;
    if (image || part->closed)
        end_part(part, image || part->keep);
    if (done)
        done(owner, image, failure);
}

void image_part_finish(struct image_part *part, image_done_fn *done, void *context)
{
    PPN_ASSERT(!part->finishing);
    part->done = done;
    part->context = context;
    part->finishing = true;

    struct image_check *check = calloc(1, sizeof(*check));
    int fd = check ? fcntl(part->fd, F_DUPFD_CLOEXEC, 0) : -1;
    if (fd < 0) {
        struct ppn_failure failure;
        (void)no_memory(&failure);
        free(check);
        part_done(part, NULL, &failure);
        return;
    }
    check->store = part->store;
    check->fd = fd;
    memcpy(check->path, part->path, sizeof(check->path));
    check->kind = IMAGE_CHECK_FETCHED;
    check->hash = part->hash;
    check->done = part_done;
    check->context = part;
    image_check_start(check);
}

void image_part_close(struct image_part *part, bool keep)
{
    part->keep = keep;
    if (part->finishing)
        part->closed = true;
    else
        end_part(part, keep);
}
