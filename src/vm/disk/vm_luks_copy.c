// SPDX-License-Identifier: ISC
/* qemu-img cannot compare snapshots, nor write only the differences between two. Two arrangements
 * of files in memory, which hold only qcow2 tables, make it do both.
 *
 * A view shows one state as a disk of its own. It is the plain file with an overlay on its raw
 * bytes, and the overlay takes the writes of `snapshot -a`.
 *
 * The diff image is an empty qcow2 whose external data file is the disk in the container. Its
 * `rebase` from one view to another writes what differs between them, and so into the container. */

#include "vm/disk/vm_luks_copy.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <jansson.h>
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/assert.h"
#include "base/vm_fields.h"
#include "keys/vm_key.h"
#include "vm/core/vm.h"

/* Each qemu-img that reads a view gets these as its layers. */
enum file { SPARE, DIFF, VIEW, OTHER_VIEW, PLAIN, BASE };
#define IN_MEMORY PLAIN /* the files before this one */
enum { VIEW_SPARE_BYTES = 1 << 30 /* for tables beyond the end of the plain file */ };
enum { EXIT_DIFFERENT = 1 };

enum step {
    LIST,
    DROP_BITMAPS,
    /* For each state. */
    MAKE_VIEW,
    APPLY,
    MEASURE,
    WIDEN, /* grows the view: past its end, `rebase` would only mark zeros in the diff image */
    FIT,   /* makes the container, or grows it to the size of this state */
    COPY_ALL,
    MAKE_DIFF,
    COPY_DIFFERENCES,
    COMPARE,
    KEEP,
    /* At the end. */
    CHECK,
    DONE
};

struct vm_luks_copy {
    struct vm_luks_copy_config config; /* its pointers are stale: use the copies below */
    struct vm_key key;
    struct vm_image base;
    char directory[VM_PATH_MAX + 1], plain[VM_PATH_MAX + 1], path[VM_PATH_MAX + 1];
    enum step step;
    json_t *snapshots;
    uint32_t state;
    uint64_t state_bytes, disk_bytes; /* of this state, and of the disk in the container */
    int memory[IN_MEMORY], container;
    struct vm_img *img;
    struct vm_luks *luks;
};

void vm_luks_copy_cancel(struct vm_luks_copy *copy)
{
    if (!copy)
        return;
    vm_img_cancel(copy->img);
    vm_luks_cancel(copy->luks);
    for (enum file file = 0; file < IN_MEMORY; file++)
        if (copy->memory[file] >= 0)
            close(copy->memory[file]);
    if (copy->container >= 0)
        close(copy->container);
    json_decref(copy->snapshots);
    sodium_memzero(&copy->key, sizeof(copy->key));
    free(copy);
}

static uint32_t snapshot_count(const struct vm_luks_copy *copy)
{
    return (uint32_t)json_array_size(copy->snapshots);
}

/* NULL for the present state. */
static const char *snapshot_text(const struct vm_luks_copy *copy, const char *key)
{
    return json_string_value(json_object_get(json_array_get(copy->snapshots, copy->state), key));
}

/* ---- the arrangements ---- */

static json_t *base_node(const struct vm_luks_copy *copy)
{
    if (!copy->base.path[0] || copy->step < COPY_ALL) /* `info` refuses options for a backing */
        return json_null();
    return json_pack("{s:s, s:o, s:o*}", "driver", image_format_name(copy->base.format), "file",
                     vm_img_layer_file(BASE), "backing",
                     copy->base.format == IMAGE_QCOW2 ? json_null() : NULL);
}

static json_t *view_node(const struct vm_luks_copy *copy, enum file view)
{
    return json_pack("{s:s, s:{s:s, s:o, s:{s:s, s:o}}, s:o}", "driver", "qcow2", "file", "driver",
                     "qcow2", "file", vm_img_layer_file(view), "backing", "driver", "raw", "file",
                     vm_img_layer_file(PLAIN), "backing", base_node(copy));
}

static json_t *diff_node(const struct vm_luks_copy *copy)
{
    return json_pack("{s:s, s:o, s:o, s:o}", "driver", "qcow2", "file", vm_img_layer_file(DIFF),
                     "data-file", vm_img_output_clear(), "backing", view_node(copy, VIEW));
}

/* `create` empties the data file that it is given, so it gets a spare one, not the real disk. */
static char *diff_layout(void)
{
    json_t *spare = vm_img_layer_file(SPARE);
    char *text = NULL;
    if (!spare || asprintf(&text, "-ocluster_size=32k,data_file=%s",
                           json_string_value(json_object_get(spare, "filename"))) < 0)
        text = NULL;
    json_decref(spare);
    return text;
}

static void add_files(const struct vm_luks_copy *copy, struct vm_img_config *config)
{
    for (enum file file = 0; file < IN_MEMORY; file++)
        config->layers[file] = (struct vm_img_layer){
            .path = "a file in memory", .format = IMAGE_RAW, .fd = copy->memory[file]};
    config->layers[PLAIN] = (struct vm_img_layer){.path = copy->plain, .format = IMAGE_QCOW2};
    config->layers[BASE] =
        (struct vm_img_layer){.path = copy->base.path, .format = copy->base.format};
    config->layer_count = copy->base.path[0] ? BASE + 1 : BASE;
    config->output_fd = copy->step == MAKE_VIEW   ? copy->memory[VIEW]
                        : copy->step == MAKE_DIFF ? copy->memory[DIFF]
                                                  : copy->container;
}

/* ---- the steps ---- */

static void on_img(void *context, int exit_code, struct ppn_slice out,
                   const struct ppn_failure *failure);
static void on_fitted(void *context, const struct ppn_failure *failure);

struct words {
    char *view, *other_view, *diff, *layout;
    char view_size[24], disk_size[24];
};

static enum ppn_error run_with(struct vm_luks_copy *copy, const struct words *words,
                               struct ppn_failure *failure)
{
    const char *const steps[][VM_IMG_ARGUMENTS_MAX] = {
        [LIST] = {"info", "--output=json", VM_IMG_DISK},
        [DROP_BITMAPS] = {"info", VM_IMG_DISK},
        [MAKE_VIEW] = {"create", "-qfqcow2", VM_IMG_OUTPUT, words->view_size},
        [APPLY] = {"snapshot", "-a", snapshot_text(copy, "id"), words->view},
        [MEASURE] = {"info", "--output=json", words->view},
        [WIDEN] = {"resize", "-q", words->view, words->disk_size},
        [COPY_ALL] = {"convert", "-n", "--target-is-zero", "-twriteback", "-Oqcow2", words->view,
                      VM_IMG_OUTPUT_CLEAR},
        [MAKE_DIFF] = {"create", "-qfqcow2", words->layout, VM_IMG_OUTPUT, words->disk_size},
        [COPY_DIFFERENCES] = {"rebase", "-Fqcow2", "-b", words->other_view, words->diff},
        [COMPARE] = {"compare", "-q", words->view, VM_IMG_OUTPUT_CLEAR},
        [KEEP] = {"snapshot", "-c", snapshot_text(copy, "name"), VM_IMG_DISK},
        [CHECK] = {"check", "-q", VM_IMG_DISK},
    };
    enum step step = copy->step;
    struct vm_img_config config = {.loop = copy->config.loop,
                                   .arguments = steps[step],
                                   .layers = {{.path = step >= KEEP ? copy->path : copy->plain,
                                               .format = IMAGE_QCOW2,
                                               .writable = step == KEEP || step == DROP_BITMAPS}},
                                   .layer_count = 1,
                                   .directory = copy->directory,
                                   .drop =
                                       step == DROP_BITMAPS ? VM_IMG_DROP_ALL : VM_IMG_DROP_NONE,
                                   .key = step > FIT && step < KEEP ? &copy->key : NULL,
                                   .done = on_img,
                                   .context = copy};
    if (step >= MAKE_VIEW && step < KEEP)
        add_files(copy, &config);
    return vm_img_run(&config, &copy->img, failure);
}

static enum ppn_error run_img(struct vm_luks_copy *copy, struct ppn_failure *failure)
{
    struct stat plain;
    if (stat(copy->plain, &plain) != 0)
        return ppn_fail(failure, PPN_ERROR_IO, "%s: %s", copy->plain, strerror(errno));
    struct words words = {.view = vm_img_name(view_node(copy, VIEW)),
                          .other_view = vm_img_name(view_node(copy, OTHER_VIEW)),
                          .diff = vm_img_name(diff_node(copy)),
                          .layout = diff_layout()};
    (void)snprintf(words.view_size, sizeof(words.view_size), "%" PRIu64,
                   (uint64_t)plain.st_size + VIEW_SPARE_BYTES);
    (void)snprintf(words.disk_size, sizeof(words.disk_size), "%" PRIu64, copy->disk_bytes);
    enum ppn_error error = words.view && words.other_view && words.diff && words.layout
                               ? run_with(copy, &words, failure)
                               : ppn_fail(failure, PPN_ERROR_NO_MEMORY, "out of memory");
    free(words.view);
    free(words.other_view);
    free(words.diff);
    free(words.layout);
    return error;
}

static enum ppn_error fit(struct vm_luks_copy *copy, struct ppn_failure *failure)
{
    static const struct ppn_vm_config encrypted = {.demand.encrypted = true};
    struct vm_luks_config config = {.loop = copy->config.loop,
                                    .key = &copy->key,
                                    .disk_bytes = copy->state_bytes,
                                    .file_bytes = ppn_vm_file_bytes(&encrypted, copy->state_bytes),
                                    .path = copy->path,
                                    .directory = copy->directory,
                                    .done = on_fitted,
                                    .context = copy};
    copy->disk_bytes = copy->state_bytes;
    return (copy->state == 0 ? vm_luks_make : vm_luks_grow)(&config, &copy->luks, failure);
}

static bool is_needed(const struct vm_luks_copy *copy)
{
    enum step step = copy->step;
    if (step == DROP_BITMAPS || step == APPLY || step == KEEP)
        return copy->state < snapshot_count(copy);
    if (step == WIDEN)
        return copy->state_bytes < copy->disk_bytes;
    if (step == FIT)
        return copy->state_bytes > copy->disk_bytes;
    if (step == MAKE_DIFF || step == COPY_DIFFERENCES)
        return copy->state > 0;
    return step != COPY_ALL || copy->state == 0;
}

static void next_step(struct vm_luks_copy *copy)
{
    if (copy->step == KEEP) {
        int view = copy->memory[VIEW];
        copy->memory[VIEW] = copy->memory[OTHER_VIEW];
        copy->memory[OTHER_VIEW] = view;
        copy->state++;
        copy->step = MAKE_VIEW;
        return;
    }
    do
        copy->step++;
    while (!is_needed(copy));
}

static void finish(struct vm_luks_copy *copy, const struct ppn_failure *failure)
{
    struct vm_luks_copy_config config = copy->config;
    vm_luks_copy_cancel(copy);
    config.done(config.context, failure);
}

static void go_on(struct vm_luks_copy *copy)
{
    struct ppn_failure failure;
    next_step(copy);
    if (copy->config.on_step && (copy->step == MAKE_VIEW || copy->step == COMPARE))
        copy->config.on_step(copy->config.context, copy->step == COMPARE ? "comparing" : "copying",
                             copy->state, snapshot_count(copy) + 1);
    if (copy->step == DONE)
        finish(copy, NULL);
    else if (copy->step == FIT ? fit(copy, &failure) : run_img(copy, &failure))
        finish(copy, &failure);
}

static void on_fitted(void *context, const struct ppn_failure *failure)
{
    struct vm_luks_copy *copy = context;
    struct ppn_failure why;
    copy->luks = NULL;
    if (!failure && copy->container < 0)
        copy->container = open(copy->path, O_RDWR | O_NOFOLLOW | O_CLOEXEC);
    if (!failure && copy->container < 0) {
        (void)ppn_fail(&why, PPN_ERROR_IO, "%s: %s", copy->path, strerror(errno));
        failure = &why;
    }
    if (failure)
        finish(copy, failure);
    else
        go_on(copy);
}

static bool take_snapshots(struct vm_luks_copy *copy, const json_t *image)
{
    copy->snapshots = json_incref(json_object_get(image, "snapshots"));
    for (size_t i = 0; i < json_array_size(copy->snapshots); i++) {
        const char *id = NULL, *name = NULL;
        if (json_unpack(json_array_get(copy->snapshots, i), "{s:s, s:s}", "id", &id, "name", &name))
            return false;
        /* vm_img would take such a name for one of its placeholders. */
        if (name[0] == '@' || id[0] == '@')
            return false;
    }
    return json_array_size(copy->snapshots) <= VM_LUKS_SNAPSHOTS_MAX;
}

static enum ppn_error take_info(struct vm_luks_copy *copy, struct ppn_slice out,
                                struct ppn_failure *failure)
{
    json_t *image = json_loadb((const char *)out.data, out.size, 0, NULL);
    json_int_t bytes = json_integer_value(json_object_get(image, "virtual-size"));
    bool usable = bytes > 0 && (uint64_t)bytes <= VM_DISK_MAX &&
                  (copy->step != LIST || take_snapshots(copy, image));
    json_decref(image);
    copy->state_bytes = (uint64_t)bytes;
    return usable ? PPN_OK
                  : ppn_fail(failure, PPN_ERROR_INVALID,
                             "the disk has a size or snapshots that PPN cannot use; see qemu-img "
                             "info %s",
                             copy->plain);
}

static void on_img(void *context, int exit_code, struct ppn_slice out,
                   const struct ppn_failure *failure)
{
    static const struct ppn_failure differs = {
        PPN_ERROR_CORRUPT, "the encrypted disk differs from the original; the disk or the memory "
                           "of this machine may be failing"};
    struct vm_luks_copy *copy = context;
    struct ppn_failure why;
    copy->img = NULL;
    if (failure)
        finish(copy, copy->step == COMPARE && exit_code == EXIT_DIFFERENT ? &differs : failure);
    else if ((copy->step == LIST || copy->step == MEASURE) && take_info(copy, out, &why))
        finish(copy, &why);
    else
        go_on(copy);
}

static enum ppn_error prepare(struct vm_luks_copy *copy, struct ppn_failure *failure)
{
    const struct vm_luks_copy_config *config = &copy->config;
    enum ppn_error error = PPN_OK;
    for (enum file file = 0; file < IN_MEMORY; file++) {
        copy->memory[file] = memfd_create("tables", MFD_CLOEXEC);
        if (copy->memory[file] < 0)
            error = ppn_fail(failure, PPN_ERROR_NO_MEMORY, "no file can be made in memory: %s",
                             strerror(errno));
    }
    if (!ppn_text_copy(copy->directory, sizeof(copy->directory), config->directory) ||
        !ppn_text_copy(copy->plain, sizeof(copy->plain), config->plain) ||
        !ppn_text_copy(copy->path, sizeof(copy->path), config->path))
        return ppn_fail(failure, PPN_ERROR_TOO_BIG, "the path of the VM's folder is too long");
    return error;
}

enum ppn_error vm_luks_copy(const struct vm_luks_copy_config *config, struct vm_luks_copy **out,
                            struct ppn_failure *failure)
{
    PPN_ASSERT(config->done);
    struct vm_luks_copy *copy = malloc(sizeof(*copy));
    if (!copy)
        return ppn_fail(failure, PPN_ERROR_NO_MEMORY, "out of memory");
    *copy = (struct vm_luks_copy){
        .config = *config, .key = *config->key, .base = *config->base, .container = -1};
    enum ppn_error error = prepare(copy, failure);
    if (!error)
        error = run_img(copy, failure);
    if (error)
        vm_luks_copy_cancel(copy);
    else
        *out = copy;
    return error;
}
