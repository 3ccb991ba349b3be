// SPDX-License-Identifier: ISC
#include "lib/image/image_store.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "lib/base/assert.h"
#include "lib/base/log.h"
#include "lib/image/image_inside.h"
#include "lib/image/image_patch.h"
#include "lib/os/os_file.h"

enum { SWEEP_PERIOD_S = 3600, WORKER_THREADS = 2 };

bool image_read_facts(const char *directory, const struct ppn_hash *hash,
                      enum image_format format, struct image_facts *facts)
{
    struct ppn_failure failure = {0};
    char file[IMAGE_FILE_NAME_MAX];
    struct stat status;
    int fd = -1;

    image_file_name(hash, format, file);
    uint8_t *header = malloc(IMAGE_HEADER_MAX);
    bool ok = header && !os_file_open_beneath(directory, file, O_RDONLY, 0, &fd, &failure);
    ssize_t size = ok ? pread(fd, header, IMAGE_HEADER_MAX, 0) : -1;
    ok = size >= 0 && fstat(fd, &status) == 0 && S_ISREG(status.st_mode) &&
         !image_inspect_stored(ppn_slice(header, (size_t)size), (uint64_t)status.st_size, facts,
                               &failure) &&
         facts->format == format;
    os_close(&fd);
    free(header);

    if (!ok) {
        ppn_log(PPN_LOG_ERROR, "image-header", "file=%s %s", file, failure.text);
        *facts = (struct image_facts){.format = format};
    }
    return ok;
}

void image_store_set_damaged(struct image_store *store, const struct ppn_hash *hash, bool damaged)
{
    for (uint32_t i = 0; i < store->count; i++)
        if (ppn_hash_equal(&store->images[i].hash, hash))
            store->images[i].damaged = damaged || store->images[i].bad_header;
}

/* An image with a bad header is listed too, so that it keeps its names and can be repaired. */
static void add_file(struct image_store *store, const char *file, const struct ppn_hash *hash)
{
    struct image_facts facts = {.format = strstr(file, ".qcow2") ? IMAGE_QCOW2 : IMAGE_RAW};
    bool valid = image_read_facts(store->directory, hash, facts.format, &facts);

    if (image_table_add(store, hash, &facts, ""))
        ppn_log(PPN_LOG_ERROR, "image-skipped", "file=%s more than %d images", file,
                PPN_IMAGES_MAX);
    else if (!valid)
        image_store_set_facts(store, hash, NULL);
}

const struct image *image_store_intact(const struct image_store *store, const struct ppn_hash *hash)
{
    const struct image *image = image_store_by_hash(store, hash);
    return image && !image->damaged ? image : NULL;
}

void image_store_watch(struct image_store *store, image_stored_fn *on_stored, void *context)
{
    store->on_stored = on_stored;
    store->on_stored_context = context;
}

const char *image_store_directory(const struct image_store *store)
{
    return store->directory;
}

static void on_sweep(void *context)
{
    struct image_store *store = context;
    image_parts_sweep(store);
    os_timer_after(&store->sweep, ppn_seconds(SWEEP_PERIOD_S));
}

static void mark_next(struct image_store *store);

static void on_marked(void *context, const struct image *image, const struct ppn_failure *failure)
{
    struct image_store *store = context;
    (void)image;
    if (!store->closing && (!failure || failure->code != PPN_ERROR_BUSY))
        mark_next(store);
}

/* The image without a firmware that has the lowest hash above the one tried last. */
static const struct image *next_unmarked(const struct image_store *store)
{
    const struct image *next = NULL;
    for (uint32_t i = 0; i < store->count; i++) {
        const struct image *image = &store->images[i];
        if (!image->has_firmware && !image->bad_header &&
            ppn_hash_compare(&image->hash, &store->marked_last) > 0 &&
            (!next || ppn_hash_compare(&image->hash, &next->hash) < 0))
            next = image;
    }
    return next;
}

/* Finds the firmware of the images that an older release stored, one at a time. Until then they
 * count as BIOS. One that cannot be read is tried again at the next start. */
static void mark_next(struct image_store *store)
{
    char file[IMAGE_FILE_NAME_MAX];
    struct image_check *check = calloc(1, sizeof(*check));
    for (const struct image *image; check && (image = next_unmarked(store));) {
        store->marked_last = image->hash;
        *check = (struct image_check){.kind = IMAGE_CHECK_STORED,
                                      .store = store,
                                      .done = on_marked,
                                      .context = store,
                                      .hash = image->hash,
                                      .facts = image->facts};
        image_file_name(&image->hash, image->facts.format, file);
        if (!os_file_open_beneath(store->directory, file, O_RDONLY, 0, &check->fd, NULL)) {
            image_check_start(check);
            return;
        }
    }
    free(check);
}

static bool look_at(void *context, const char *file)
{
    struct image_store *store = context;
    char hex[IMAGE_HEX_MAX] = "";
    struct ppn_hash hash;
    if (!strncmp(file, "incoming-", 9)) {
        (void)!os_directory_remove(store->directory, file, NULL);
        return true;
    }
    if (strlen(file) < IMAGE_HEX_MAX)
        return true;
    memcpy(hex, file, IMAGE_HEX_MAX - 1);
    const char *rest = file + IMAGE_HEX_MAX - 1;
    if (!ppn_unhex(hex, hash.bytes, sizeof(hash.bytes)) &&
        (!strcmp(rest, ".qcow2") || !strcmp(rest, ".raw")))
        add_file(store, file, &hash);
    return true;
}

enum ppn_error image_store_open(struct os_loop *loop, const char *confine_path,
                                const char *state_dir, struct image_store **out,
                                struct ppn_failure *failure)
{
    struct image_store *store = calloc(1, sizeof(*store));
    if (!store)
        return ppn_fail(failure, PPN_ERROR_NO_MEMORY, "out of memory");
    store->loop = loop;
    int length = snprintf(store->directory, sizeof(store->directory), "%s/images", state_dir);
    enum ppn_error error = PPN_OK;
    if (length < 0 || (size_t)length + IMAGE_FILE_NAME_MAX > sizeof(store->directory))
        error = ppn_fail(failure, PPN_ERROR_TOO_BIG, "the path of the state directory is too long");
    if (!error)
        error = os_directory_make(store->directory, 0750, failure);
    if (!error)
        error = os_directory_each(store->directory, look_at, store, failure);
    if (!error)
        error = image_names_load(store, failure);
    if (!error)
        error = os_worker_open(loop, WORKER_THREADS, &store->worker, failure);
    if (!error)
        error = os_worker_open(loop, 1, &store->writer, failure);
    if (error) {
        os_worker_close(store->worker);
        free(store);
        return error;
    }
    store->confine_fd = open(confine_path, O_RDONLY | O_CLOEXEC);
    if (store->confine_fd < 0)
        ppn_log(PPN_LOG_WARN, "image-check", "%s: %s; no qcow2 image can be added or fetched",
                confine_path, strerror(errno));
    os_closure_init(&store->save_soon, image_save_start, store);
    os_timer_init(&store->sweep, loop, on_sweep, store);
    on_sweep(store);
    mark_next(store);
    *out = store;
    return PPN_OK;
}

void image_store_close(struct image_store *store)
{
    if (!store)
        return;
    store->closing = true;
    os_timer_stop(&store->sweep);
    os_worker_close(store->writer);
    image_save_start(store);
    image_check_cancel_all(store);
    image_save_start(store);
    os_defer_cancel(store->loop, &store->save_soon);
    os_worker_close(store->worker);
    os_close(&store->confine_fd);
    free(store);
}

const struct image *image_store_list(const struct image_store *store, uint32_t *count)
{
    *count = store->count;
    return store->images;
}

enum ppn_error image_store_name(struct image_store *store, const struct ppn_hash *hash,
                                const char *name, struct ppn_failure *failure)
{
    const struct image *image = image_store_by_hash(store, hash);
    if (!image)
        return ppn_fail(failure, PPN_ERROR_NOT_FOUND, "no such image on this node");
    if (!ppn_image_name_valid(name))
        return ppn_fail(failure, PPN_ERROR_INVALID,
                        "an image's name must have 1 to 63 characters from a-z, 0-9, '-' and '.'");
    struct image_facts facts = image->facts;
    struct ppn_hash copy = *hash;
    if (image_table_add(store, &copy, &facts, name))
        return ppn_fail(failure, PPN_ERROR_FULL, "this node already has %d images", PPN_IMAGES_MAX);
    return image_save(store, NULL, failure);
}

enum ppn_error image_store_set_firmware(struct image_store *store, const struct ppn_hash *hash,
                                        enum ppn_firmware firmware, struct ppn_failure *failure)
{
    image_mark_firmware(store, hash, firmware);
    return image_save(store, NULL, failure);
}

enum ppn_error image_store_remove(struct image_store *store, const struct ppn_hash *hash,
                                  bool in_use, struct ppn_failure *failure)
{
    const struct image *image = image_store_by_hash(store, hash);
    struct ppn_hash gone = *hash;
    if (!image)
        return ppn_fail(failure, PPN_ERROR_NOT_FOUND, "no such image on this node");
    if (in_use)
        return ppn_fail(failure, PPN_ERROR_BUSY,
                        "a VM's disk depends on this image; the image must stay while the VM "
                        "exists, even in the trash");
    struct image_paths paths = image_paths_of(store->directory, hash, image->facts.format);
    enum ppn_error error = image_save(store, &paths, failure);
    if (error)
        return error;
    uint32_t kept = 0;
    for (uint32_t i = 0; i < store->count; i++)
        if (!ppn_hash_equal(&store->images[i].hash, &gone))
            store->images[kept++] = store->images[i];
    store->count = kept;
    return PPN_OK;
}

void image_store_tidy(struct image_store *store, image_in_use_fn *in_use, void *context)
{
    for (uint32_t i = 0; i < store->count;) {
        struct ppn_failure failure = {0};
        struct ppn_hash hash = store->images[i].hash;
        bool goes = store->images[i].for_vm && !in_use(context, &hash);
        if (goes && image_store_remove(store, &hash, false, &failure) != PPN_OK)
            ppn_log(PPN_LOG_WARN, "image-left", "%s", failure.text);
        i = goes && failure.code == PPN_OK ? 0 : i + 1;
    }
}
