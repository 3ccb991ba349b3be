// SPDX-License-Identifier: ISC
/* qemu-img can neither compare snapshots nor write only the differences between two. Views and a
 * diff image make it do both. They are files in memory that contain only qcow2 tables.
 *
 * A view presents one state as a separate disk. It is an overlay on the raw bytes of the original
 * file, so `snapshot -a` writes to the overlay and leaves the original unchanged. If the original
 * is a container, its LUKS volume is opened on top of the view, so the overlay receives only
 * ciphertext.
 *
 * The diff image is an empty qcow2 whose external data file is the disk in the new container.
 * Rebasing it from one view to another therefore writes their differences into the container.
 * `rebase` also compares unallocated ranges, so it runs once for each of the VM's disks, and never
 * sees the large gaps between them. */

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

#include "lib/base/assert.h"
#include "lib/base/number.h"
#include "lib/model/vm_fields.h"
#include "lib/os/os_file.h"
#include "pool/keys/vm_key.h"
#include "vm/core/vm.h"
#include "vm/disk/vm_snapshots.h"
#include "vm/job/vm_img_bitmaps.h"

/* Each qemu-img that reads a view gets these as its layers. */
enum file { SPARE, DIFF, VIEW, OTHER_VIEW, ORIGINAL, BASE };
#define IN_MEMORY ORIGINAL /* the files before ORIGINAL are in memory */
enum { VIEW_SPARE_BYTES = 1 << 30 /* for tables beyond the end of the original file */ };
enum { EXIT_DIFFERENT = 1 };

struct vm_luks_copy {
    struct vm_script script;
    struct vm_luks_copy_config config; /* its pointers are stale: use the copies below */
    struct vm_key key, old_key;
    bool encrypted; /* the original is a container */
    struct vm_image base;
    char original[VM_PATH_MAX + 1], path[VM_PATH_MAX + 1];
    /* Arguments for qemu-img. `file_view` is the outermost qcow2, which has the snapshots.
     * `bare_view` has no base image, because `info` refuses the options for one. */
    char *file_view, *bare_view, *view, *diff_layout;
    char disk_size[24];
    json_t *snapshots;
    uint32_t state, disk;
    uint64_t state_bytes, disk_bytes; /* the sizes of this state and of the disk in the container */
    uint64_t other_view_bytes;
    bool comparing;
    int memory[IN_MEMORY], container;
    struct vm_luks *luks;
};

void vm_luks_copy_cancel(struct vm_luks_copy *copy)
{
    if (!copy)
        return;
    vm_script_close(&copy->script);
    for (enum file file = 0; file < IN_MEMORY; file++)
        os_close(&copy->memory[file]);
    os_close(&copy->container);
    free(copy->file_view);
    free(copy->bare_view);
    free(copy->view);
    free(copy->diff_layout);
    json_decref(copy->snapshots);
    sodium_memzero(copy, sizeof(*copy));
    free(copy);
}

static uint32_t snapshot_count(const struct vm_luks_copy *copy)
{
    return (uint32_t)json_array_size(copy->snapshots);
}

/* Returns a field of the snapshot that is being copied, or NULL for the current state. */
static const char *snapshot_text(const struct vm_luks_copy *copy, const char *key)
{
    return json_string_value(json_object_get(json_array_get(copy->snapshots, copy->state), key));
}

/* ---- the views and the diff image ---- */

static json_t *base_node(const struct vm_luks_copy *copy)
{
    if (!copy->base.path[0])
        return json_null();
    return json_pack("{s:s, s:o, s:o*}", "driver", image_format_name(copy->base.format), "file",
                     vm_img_layer_file(BASE), "backing",
                     copy->base.format == IMAGE_QCOW2 ? json_null() : NULL);
}

static json_t *file_view_node(enum file view, json_t *base)
{
    return json_pack("{s:s, s:{s:s, s:o, s:{s:s, s:o}}, s:o}", "driver", "qcow2", "file", "driver",
                     "qcow2", "file", vm_img_layer_file(view), "backing", "driver", "raw", "file",
                     vm_img_layer_file(ORIGINAL), "backing", base);
}

static json_t *view_node(const struct vm_luks_copy *copy, enum file view, json_t *base)
{
    json_t *file = file_view_node(view, base);
    return copy->encrypted ? vm_img_clear(file, VM_IMG_OLD_SECRET) : file;
}

/* The current disk's part of an image of this size. The last disk extends to the end. */
static struct ppn_disk_range disk_range(const struct vm_luks_copy *copy, uint64_t image_bytes)
{
    const struct ppn_disk_layout *layout = &copy->config.layout;
    struct ppn_disk_range disk = layout->disks[copy->disk];
    uint64_t offset = ppn_min(disk.offset, image_bytes), rest = image_bytes - offset;

    return (struct ppn_disk_range){
        offset, copy->disk + 1 < layout->count ? ppn_min(disk.bytes, rest) : rest};
}

static json_t *disk_node(const struct vm_luks_copy *copy, enum file view)
{
    struct ppn_disk_range range =
        disk_range(copy, view == VIEW ? copy->disk_bytes : copy->other_view_bytes);

    return json_pack("{s:s, s:I, s:I, s:o}", "driver", "raw", "offset", (json_int_t)range.offset,
                     "size", (json_int_t)range.bytes, "file",
                     view_node(copy, view, base_node(copy)));
}

/* The data file has no size, because qcow2 fills a disk's last cluster with zeros. */
static json_t *diff_node(const struct vm_luks_copy *copy)
{
    return json_pack("{s:s, s:o, s:{s:s, s:I, s:o}, s:o}", "driver", "qcow2", "file",
                     vm_img_layer_file(DIFF), "data-file", "driver", "raw", "offset",
                     (json_int_t)disk_range(copy, copy->disk_bytes).offset, "file",
                     vm_img_output_clear(), "backing", disk_node(copy, VIEW));
}

/* `create` empties the data file that it is given, so it gets a spare file instead of the real
 * disk. */
static char *diff_layout(void)
{
    json_auto_t *spare = vm_img_layer_file(SPARE);
    char *text = NULL;
    if (!spare || asprintf(&text, "-ocluster_size=32k,data_file=%s",
                           json_string_value(json_object_get(spare, "filename"))) < 0)
        text = NULL;
    return text;
}

/* Runs qemu-img with the views, the diff image and the original as its layers. */
static void run_on_views(struct vm_script *script, int output_fd, const struct vm_key *key,
                         const char *const *arguments)
{
    const struct vm_luks_copy *copy = script->owner;
    struct vm_img_config config = {
        .arguments = arguments,
        .layers = {[ORIGINAL] = {.path = copy->original, .format = IMAGE_QCOW2},
                   [BASE] = {.path = copy->base.path, .format = copy->base.format}},
        .layer_count = copy->base.path[0] ? BASE + 1 : BASE,
        .output_fd = output_fd,
        .key = key,
        .old_key = copy->encrypted ? &copy->old_key : NULL};
    for (enum file file = 0; file < IN_MEMORY; file++)
        config.layers[file] = (struct vm_img_layer){
            .path = "a file in memory", .format = IMAGE_RAW, .fd = copy->memory[file]};
    vm_script_img_now(script, &config);
}

static void run_on_file(struct vm_script *script, const char *path, bool writable,
                        const char *const *arguments)
{
    struct vm_img_config config = {
        .arguments = arguments,
        .layers = {{.path = path, .format = IMAGE_QCOW2, .writable = writable}},
        .layer_count = 1};
    vm_script_img_now(script, &config);
}

/* ---- the original ---- */

static void list(struct vm_script *script)
{
    const struct vm_luks_copy *copy = script->owner;
    run_on_file(script, copy->original, false,
                VM_IMG_ARGUMENTS("info", "--output=json", VM_IMG_DISK));
}

static void fail_unusable(struct vm_script *script)
{
    const struct vm_luks_copy *copy = script->owner;
    vm_script_fail(script, PPN_ERROR_INVALID,
                   "the disk has a size or snapshots that PPN cannot use; see qemu-img info %s",
                   copy->original);
}

static void read_size(struct vm_script *script)
{
    struct vm_luks_copy *copy = script->owner;
    json_int_t bytes = json_integer_value(json_object_get(script->result, "virtual-size"));
    copy->state_bytes = (uint64_t)bytes;
    if (bytes <= 0 || (uint64_t)bytes > VM_DISK_MAX)
        fail_unusable(script);
}

static void read_snapshots(struct vm_script *script)
{
    struct vm_luks_copy *copy = script->owner;
    copy->snapshots = json_incref(json_object_get(script->result, "snapshots"));
    bool usable = json_array_size(copy->snapshots) <= VM_LUKS_SNAPSHOTS_MAX;
    for (size_t i = 0; usable && i < json_array_size(copy->snapshots); i++) {
        const char *id = NULL, *name = NULL;
        /* vm_img would mistake a string that begins with @ for one of its placeholders. */
        usable = json_unpack(json_array_get(copy->snapshots, i), "{s:s, s:s}", "id", &id, "name",
                             &name) == 0 &&
                 name[0] != '@' && id[0] != '@';
    }
    if (!usable)
        fail_unusable(script);
}

static void drop_bitmaps(struct vm_script *script)
{
    const struct vm_luks_copy *copy = script->owner;
    if (snapshot_count(copy) > 0)
        vm_img_drop_bitmaps(script, copy->original, VM_IMG_DROP_ALL, ppn_seconds(0));
}

/* ---- one state ---- */

static void report_step(const struct vm_luks_copy *copy, const char *step)
{
    if (copy->config.on_step)
        copy->config.on_step(copy->config.context, step, copy->state, snapshot_count(copy) + 1);
}

static void make_view(struct vm_script *script)
{
    const struct vm_luks_copy *copy = script->owner;
    struct stat about;
    char size[24];
    report_step(copy, "copying");
    if (stat(copy->original, &about) != 0) {
        vm_script_fail(script, PPN_ERROR_IO, "%s: %s", copy->original, strerror(errno));
        return;
    }
    (void)snprintf(size, sizeof(size), "%" PRIu64, (uint64_t)about.st_size + VIEW_SPARE_BYTES);
    run_on_views(script, copy->memory[VIEW], NULL,
                 VM_IMG_ARGUMENTS("create", "-qfqcow2", VM_IMG_OUTPUT, size));
}

static void apply(struct vm_script *script)
{
    const struct vm_luks_copy *copy = script->owner;
    if (copy->state < snapshot_count(copy))
        run_on_views(
            script, -1, NULL,
            VM_IMG_ARGUMENTS("snapshot", "-a", snapshot_text(copy, "id"), copy->file_view));
}

static void measure(struct vm_script *script)
{
    const struct vm_luks_copy *copy = script->owner;
    run_on_views(script, -1, NULL, VM_IMG_ARGUMENTS("info", "--output=json", copy->bare_view));
}

static void check_size(struct vm_script *script)
{
    const struct vm_luks_copy *copy = script->owner;
    uint64_t max_bytes = copy->config.snapshot_max_bytes;
    if (copy->state < snapshot_count(copy) && max_bytes > 0 && copy->state_bytes > max_bytes)
        vm_script_fail(script, PPN_ERROR_CONFLICT,
                       "it has more or larger disks than the VM; first give the VM those disks");
}

/* Grows the view to the size of the container's disk. Beyond the view's end, `rebase` would only
 * mark zeros in the diff image, without writing them to the container. */
static void widen(struct vm_script *script)
{
    const struct vm_luks_copy *copy = script->owner;
    if (copy->state_bytes < copy->disk_bytes)
        run_on_views(script, -1, NULL,
                     VM_IMG_ARGUMENTS("resize", "-q", copy->bare_view, copy->disk_size));
}

static void stop_fitting(struct vm_script *script)
{
    const struct vm_luks_copy *copy = script->owner;
    vm_luks_cancel(copy->luks);
}

/* Creates the container, or grows it to the size of this state. */
static void fit(struct vm_script *script)
{
    static const struct ppn_vm_config encrypted = {.demand.encrypted = true};
    struct vm_luks_copy *copy = script->owner;
    struct ppn_failure failure;
    if (copy->state_bytes <= copy->disk_bytes)
        return;
    struct vm_luks_config config = {.loop = script->loop,
                                    .key = &copy->key,
                                    .disk_bytes = copy->state_bytes,
                                    .file_bytes = ppn_vm_file_bytes(&encrypted, copy->state_bytes),
                                    .path = copy->path,
                                    .directory = script->directory,
                                    .done = vm_script_resume,
                                    .context = script};
    copy->disk_bytes = copy->state_bytes;
    (void)snprintf(copy->disk_size, sizeof(copy->disk_size), "%" PRIu64, copy->disk_bytes);
    if ((copy->state == 0 ? vm_luks_make : vm_luks_grow)(&config, &copy->luks, &failure))
        vm_script_abort(script, &failure);
    else
        vm_script_suspend(script, stop_fitting);
}

static void copy_all(struct vm_script *script)
{
    struct vm_luks_copy *copy = script->owner;
    copy->container = open(copy->path, O_RDWR | O_NOFOLLOW | O_CLOEXEC);
    if (copy->container < 0)
        vm_script_fail(script, PPN_ERROR_IO, "%s: %s", copy->path, strerror(errno));
    else
        run_on_views(script, copy->container, &copy->key,
                     VM_IMG_ARGUMENTS("convert", "-n", "--target-is-zero", "-twriteback", "-Oqcow2",
                                      copy->view, VM_IMG_OUTPUT_CLEAR));
}

static void make_diff(struct vm_script *script)
{
    const struct vm_luks_copy *copy = script->owner;
    char size[24];

    (void)snprintf(size, sizeof(size), "%" PRIu64, disk_range(copy, copy->disk_bytes).bytes);
    run_on_views(script, copy->memory[DIFF], &copy->key,
                 VM_IMG_ARGUMENTS("create", "-qfqcow2", copy->diff_layout, VM_IMG_OUTPUT, size));
}

static void copy_differences(struct vm_script *script)
{
    const struct vm_luks_copy *copy = script->owner;
    char *previous = vm_img_name(disk_node(copy, OTHER_VIEW));
    char *diff = vm_img_name(diff_node(copy));

    if (previous && diff)
        run_on_views(script, copy->container, &copy->key,
                     VM_IMG_ARGUMENTS("rebase", "-Fraw", "-b", previous, diff));
    else
        vm_script_fail(script, PPN_ERROR_NO_MEMORY, "out of memory");
    free(previous);
    free(diff);
}

static void next_disk(struct vm_script *script)
{
    struct vm_luks_copy *copy = script->owner;

    if (++copy->disk < copy->config.layout.count && disk_range(copy, copy->disk_bytes).bytes > 0)
        vm_script_go_to(script, make_diff);
}

static void copy_state(struct vm_script *script)
{
    static vm_script_step *const first[] = {copy_all, NULL};
    static vm_script_step *const later[] = {make_diff, copy_differences, next_disk, NULL};
    struct vm_luks_copy *copy = script->owner;

    copy->disk = 0;
    vm_script_call(script, copy->state == 0 ? first : later);
}

static void compare(struct vm_script *script)
{
    struct vm_luks_copy *copy = script->owner;
    report_step(copy, "comparing");
    copy->comparing = true;
    run_on_views(script, copy->container, &copy->key,
                 VM_IMG_ARGUMENTS("compare", "-q", copy->view, VM_IMG_OUTPUT_CLEAR));
}

static void keep_snapshot(struct vm_script *script)
{
    struct vm_luks_copy *copy = script->owner;
    copy->comparing = false;
    if (copy->state < snapshot_count(copy))
        run_on_file(script, copy->path, true,
                    VM_IMG_ARGUMENTS("snapshot", "-c", snapshot_text(copy, "name"), VM_IMG_DISK));
}

static void next_state(struct vm_script *script)
{
    struct vm_luks_copy *copy = script->owner;
    if (copy->state++ == snapshot_count(copy))
        return;
    int view = copy->memory[VIEW];
    copy->memory[VIEW] = copy->memory[OTHER_VIEW];
    copy->memory[OTHER_VIEW] = view;
    copy->other_view_bytes = copy->disk_bytes;
    vm_script_go_to(script, make_view);
}

/* ---- the complete job ---- */

static void copy_states(struct vm_script *script)
{
    static vm_script_step *const steps[] = {make_view,  apply,         measure,    read_size,
                                            check_size, widen,         fit,        copy_state,
                                            compare,    keep_snapshot, next_state, NULL};
    vm_script_call(script, steps);
}

static void check(struct vm_script *script)
{
    const struct vm_luks_copy *copy = script->owner;
    run_on_file(script, copy->path, false, VM_IMG_ARGUMENTS("check", "-q", VM_IMG_DISK));
}

/* A recovery point of a damaged replica may be unreadable, and the owner must know which one it is. */
static void name_snapshot(const struct vm_luks_copy *copy, struct ppn_failure *failure)
{
    const char *failed = snapshot_text(copy, "name");
    const struct ppn_failure cause = *failure;
    struct vm_snapshots list;
    if (!failed || (cause.code != PPN_ERROR_IO && cause.code != PPN_ERROR_CONFLICT) ||
        vm_snapshots_read(copy->script.directory, &list, NULL))
        return;

    for (const struct vm_snapshot *one = list.all; one < list.all + list.count; one++) {
        char tag[VM_SNAPSHOT_TAG];
        vm_snapshot_tag(one, tag);
        if (strcmp(tag, failed) == 0)
            (void)ppn_fail(failure, cause.code, "its snapshot %s cannot be copied: %s", one->name,
                           cause.text);
    }
}

static void on_done(void *context, const struct ppn_failure *failure)
{
    static const struct ppn_failure differs = {
        .code = PPN_ERROR_CORRUPT,
        .text = "the encrypted disk differs from the original; the disk or the memory "
                "of this machine may be failing"};
    struct vm_luks_copy *copy = context;
    struct vm_luks_copy_config config = copy->config;
    if (failure && copy->comparing && copy->script.exit_code == EXIT_DIFFERENT)
        failure = &differs;

    struct ppn_failure named = failure ? *failure : (struct ppn_failure){0};
    name_snapshot(copy, &named);
    vm_luks_copy_cancel(copy);
    config.done(config.context, failure ? &named : NULL);
}

static enum ppn_error prepare(struct vm_luks_copy *copy, struct ppn_failure *failure)
{
    enum ppn_error error = PPN_OK;
    for (enum file file = 0; file < IN_MEMORY; file++) {
        copy->memory[file] = memfd_create("tables", MFD_CLOEXEC);
        if (copy->memory[file] < 0)
            error = ppn_fail(failure, PPN_ERROR_NO_MEMORY, "cannot create a file in memory: %s",
                             strerror(errno));
    }
    if (!ppn_text_copy(copy->original, sizeof(copy->original), copy->config.original) ||
        !ppn_text_copy(copy->path, sizeof(copy->path), copy->config.path))
        return ppn_fail(failure, PPN_ERROR_TOO_BIG, "the path of the VM's folder is too long");
    copy->file_view = vm_img_name(file_view_node(VIEW, json_null()));
    copy->bare_view = vm_img_name(view_node(copy, VIEW, json_null()));
    copy->view = vm_img_name(view_node(copy, VIEW, base_node(copy)));
    copy->diff_layout = diff_layout();
    if (!copy->file_view || !copy->bare_view || !copy->view || !copy->diff_layout)
        return ppn_fail(failure, PPN_ERROR_NO_MEMORY, "out of memory");
    return error;
}

enum ppn_error vm_luks_copy(const struct vm_luks_copy_config *config, struct vm_luks_copy **out,
                            struct ppn_failure *failure)
{
    static vm_script_step *const steps[] = {
        list, read_size, read_snapshots, drop_bitmaps, copy_states, check, NULL};
    PPN_ASSERT(config->done);
    struct vm_luks_copy *copy = malloc(sizeof(*copy));
    if (!copy)
        return ppn_fail(failure, PPN_ERROR_NO_MEMORY, "out of memory");
    *copy = (struct vm_luks_copy){
        .config = *config, .key = *config->key, .base = *config->base, .container = -1};
    copy->encrypted = config->old_key != NULL;
    if (copy->encrypted)
        copy->old_key = *config->old_key;
    vm_script_init(&copy->script, config->loop, config->directory, copy);
    enum ppn_error error = prepare(copy, failure);
    if (error) {
        vm_luks_copy_cancel(copy);
        return error;
    }
    vm_script_begin(&copy->script,
                    &(struct vm_plan){.steps = steps, .done = on_done, .context = copy});
    *out = copy;
    return PPN_OK;
}
