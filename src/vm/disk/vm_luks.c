// SPDX-License-Identifier: ISC
#include "vm/disk/vm_luks.h"

#include <endian.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include "lib/base/assert.h"
#include "lib/os/os_file.h"
#include "pool/keys/vm_key.h"
#include "vm/job/vm_img_bitmaps.h"

/* A write that allocates in both qcow2 images costs one more fdatasync than usual. To make that
 * rare, the outer clusters are 16 times as large as the inner ones, which are allocated in order.
 * Even larger outer clusters would waste more disk space after a snapshot. */
#define OUTER_LAYOUT "-ocompat=1.1,cluster_size=512k"
#define INNER_LAYOUT "-ocompat=1.1,cluster_size=32k"
enum { INNER_CLUSTER = 32 * 1024, SECTOR = 512 };

/* The passphrase has 256 random bits, so more rounds of PBKDF2 would add nothing but delay. */
#define HEAD_OPTIONS ("-okey-secret=" VM_IMG_SECRET ",iter-time=1")
enum { HEAD_BYTES = 2 * 1024 * 1024, HEAD_TRIES = 64, STEP_TIMEOUT_S = 600 };

struct vm_luks {
    struct vm_script script;
    struct vm_luks_config config; /* this struct owns the copies of the path and the layers */
    struct vm_key key;
    uint32_t tries;
    int container, scratch; /* `scratch` is a file in memory */
    char disk_size[24], file_size[24];
};

void vm_luks_cancel(struct vm_luks *job)
{
    if (!job)
        return;
    vm_script_close(&job->script);
    os_close(&job->container);
    os_close(&job->scratch);
    for (uint32_t i = 0; i < job->config.layer_count; i++)
        free((void *)job->config.layers[i].path);
    free((void *)job->config.path);
    sodium_memzero(&job->key, sizeof(job->key));
    free(job);
}

#define NO_MEMORY_FILE "cannot create a file in memory: %s"

/* Runs a qemu-img whose output is `fd`. Its input, if it has one, is the scratch file. */
static void write_to(struct vm_script *script, int fd, bool from_scratch,
                     const char *const *arguments)
{
    struct vm_luks *job = script->owner;
    struct vm_img_config config = {
        .arguments = arguments,
        .layers = {{.path = "a header", .format = IMAGE_RAW, .fd = job->scratch}},
        .layer_count = from_scratch ? 1 : 0,
        .output_fd = fd,
        .timeout = ppn_seconds(STEP_TIMEOUT_S),
        .key = &job->key};
    vm_script_img_now(script, &config);
}

/* ---- creating ---- */

static void create_head(struct vm_script *script)
{
    const struct vm_luks *job = script->owner;
    write_to(script, job->scratch, false,
             VM_IMG_ARGUMENTS("create", "-qfluks", HEAD_OPTIONS, VM_IMG_OUTPUT, "0"));
}

static void try_head(struct vm_script *script)
{
    static vm_script_step *const steps[] = {create_head, NULL};
    vm_script_attempt(script, steps);
}

/* QEMU fails if its first PBKDF2 benchmark takes less than one tick of the kernel's clock. That
 * often happens on a fast CPU, and a retry costs only milliseconds. */
static void retry_head(struct vm_script *script)
{
    struct vm_luks *job = script->owner;
    if (strstr(script->caught.text, "accurate CPU usage") && ++job->tries < HEAD_TRIES)
        vm_script_go_to(script, try_head);
    else if (script->caught.code)
        vm_script_abort(script, &script->caught);
}

/* Moves the start of the LUKS payload to a cluster boundary. QEMU puts it right after the key
 * slots, in the middle of a cluster. LUKS allows any later start, and cryptsetup uses this one. */
static void align_head(struct vm_script *script)
{
    enum { PAYLOAD_AT = 104 };
    const struct vm_luks *job = script->owner;
    uint8_t sectors[4];
    uint32_t start = htobe32(HEAD_BYTES / SECTOR);
    if (pread(job->scratch, sectors, sizeof(sectors), PAYLOAD_AT) != sizeof(sectors) ||
        ppn_read_u32(sectors) > HEAD_BYTES / SECTOR)
        vm_script_fail(script, PPN_ERROR_UNSUPPORTED,
                       "this qemu-img creates a LUKS header that PPN does not support");
    else if (pwrite(job->scratch, &start, sizeof(start), PAYLOAD_AT) != sizeof(start) ||
             ftruncate(job->scratch, HEAD_BYTES) != 0)
        vm_script_fail(script, PPN_ERROR_NO_MEMORY, NO_MEMORY_FILE, strerror(errno));
}

static void create_outer(struct vm_script *script)
{
    const struct vm_luks *job = script->owner;
    write_to(script, job->container, false,
             VM_IMG_ARGUMENTS("create", "-qfqcow2", OUTER_LAYOUT, VM_IMG_OUTPUT, job->file_size));
}

static void write_head(struct vm_script *script)
{
    const struct vm_luks *job = script->owner;
    write_to(script, job->container, true,
             VM_IMG_ARGUMENTS("convert", "-n", "--target-is-zero", "-Oqcow2", VM_IMG_DISK,
                              VM_IMG_OUTPUT));
}

static void create_inner(struct vm_script *script)
{
    const struct vm_luks *job = script->owner;
    write_to(script, job->scratch, false,
             VM_IMG_ARGUMENTS("create", "-qfqcow2", INNER_LAYOUT, VM_IMG_OUTPUT, job->disk_size));
}

/* Pads the inner qcow2 to a whole cluster, since unwritten parts of a LUKS volume read as noise. */
static void pad_inner(struct vm_script *script)
{
    const struct vm_luks *job = script->owner;
    struct stat file;
    if (fstat(job->scratch, &file) != 0 ||
        ftruncate(job->scratch,
                  (file.st_size + INNER_CLUSTER - 1) / INNER_CLUSTER * INNER_CLUSTER) != 0)
        vm_script_fail(script, PPN_ERROR_NO_MEMORY, NO_MEMORY_FILE, strerror(errno));
}

/* Without -t, `convert` would never flush. */
static void write_inner(struct vm_script *script)
{
    const struct vm_luks *job = script->owner;
    write_to(script, job->container, true,
             VM_IMG_ARGUMENTS("convert", "-n", "-S0", "-twriteback", "-Oluks", VM_IMG_DISK,
                              VM_IMG_OUTPUT_VOLUME));
}

static void fill(struct vm_script *script)
{
    static const char *const arguments[] = {"convert",           "-n",      "--target-is-zero",
                                            "-twriteback",       "-Oqcow2", VM_IMG_DISK,
                                            VM_IMG_OUTPUT_CLEAR, NULL};
    struct vm_luks *job = script->owner;
    struct vm_img_config config = {.arguments = arguments,
                                   .layer_count = job->config.layer_count,
                                   .output_fd = job->container,
                                   .key = &job->key};
    memcpy(config.layers, job->config.layers, sizeof(config.layers));
    if (config.layer_count > 0)
        vm_script_img_now(script, &config);
}

/* ---- growing ---- */

static void resize(struct vm_script *script, const char *what, const char *size,
                   const struct vm_key *key)
{
    const struct vm_luks *job = script->owner;
    struct vm_img_config config = {
        .arguments = VM_IMG_ARGUMENTS("resize", "-q", what, size),
        .layers = {{.path = job->config.path, .format = IMAGE_QCOW2, .writable = true}},
        .layer_count = 1,
        .timeout = ppn_seconds(STEP_TIMEOUT_S),
        .key = key};
    vm_script_img_now(script, &config);
}

static void drop_bitmaps(struct vm_script *script)
{
    const struct vm_luks *job = script->owner;
    vm_img_drop_bitmaps(script, job->config.path, VM_IMG_DROP_BROKEN, ppn_seconds(STEP_TIMEOUT_S));
}

static void grow_outer(struct vm_script *script)
{
    const struct vm_luks *job = script->owner;
    resize(script, VM_IMG_DISK, job->file_size, NULL);
}

static void grow_inner(struct vm_script *script)
{
    const struct vm_luks *job = script->owner;
    resize(script, VM_IMG_CLEAR, job->disk_size, &job->key);
}

/* ---- starting and finishing a job ---- */

static void on_done(void *context, const struct ppn_failure *failure)
{
    struct vm_luks *job = context;
    vm_done_fn *done = job->config.done;
    void *caller = job->config.context;
    vm_luks_cancel(job);
    done(caller, failure);
}

static enum ppn_error begin(const struct vm_luks_config *config, vm_script_step *const *steps,
                            struct vm_luks **out, struct ppn_failure *failure)
{
    PPN_ASSERT(config->layer_count <= VM_IMG_LAYERS_MAX && config->done);
    PPN_ASSERT(config->file_bytes > config->disk_bytes + HEAD_BYTES);
    struct vm_luks *job = malloc(sizeof(*job));
    if (!job)
        return ppn_fail(failure, PPN_ERROR_NO_MEMORY, "out of memory");
    *job = (struct vm_luks){.config = *config, .key = *config->key, .container = -1, .scratch = -1};
    vm_script_init(&job->script, config->loop, config->directory, job);
    (void)snprintf(job->disk_size, sizeof(job->disk_size), "%" PRIu64,
                   (config->disk_bytes + SECTOR - 1) / SECTOR * SECTOR);
    (void)snprintf(job->file_size, sizeof(job->file_size), "%" PRIu64, config->file_bytes);
    job->config.path = strdup(config->path);
    bool ok = job->config.path != NULL;
    for (uint32_t i = 0; i < config->layer_count; i++) {
        job->config.layers[i].path = strdup(config->layers[i].path);
        ok = ok && job->config.layers[i].path;
    }
    if (!ok) {
        vm_luks_cancel(job);
        return ppn_fail(failure, PPN_ERROR_NO_MEMORY, "out of memory");
    }
    vm_script_begin(&job->script,
                    &(struct vm_plan){.steps = steps, .done = on_done, .context = job});
    *out = job;
    return PPN_OK;
}

static enum ppn_error open_files(struct vm_luks *job, struct ppn_failure *failure)
{
    const char *path = job->config.path;
    job->scratch = memfd_create("header", MFD_CLOEXEC);
    if (job->scratch < 0)
        return ppn_fail(failure, PPN_ERROR_NO_MEMORY, NO_MEMORY_FILE, strerror(errno));
    /* Use a new file, because the qemu-img of a killed daemon may still be writing to the old
     * one. */
    enum ppn_error error = os_file_exists(path) ? os_delete(path, failure) : PPN_OK;
    if (error)
        return error;
    job->container = open(path, O_RDWR | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    if (job->container < 0)
        return os_fail(failure, "%s", path);
    return PPN_OK;
}

/* The LUKS header and the empty inner qcow2 are created in the scratch file, and then copied in. */
enum ppn_error vm_luks_make(const struct vm_luks_config *config, struct vm_luks **job,
                            struct ppn_failure *failure)
{
    static vm_script_step *const steps[] = {try_head,   retry_head,   align_head, create_outer,
                                            write_head, create_inner, pad_inner,  write_inner,
                                            fill,       NULL};
    enum ppn_error error = begin(config, steps, job, failure);
    if (error)
        return error;
    error = open_files(*job, failure);
    if (error) {
        vm_luks_cancel(*job);
        *job = NULL;
    }
    return error;
}

enum ppn_error vm_luks_grow(const struct vm_luks_config *config, struct vm_luks **job,
                            struct ppn_failure *failure)
{
    static vm_script_step *const steps[] = {drop_bitmaps, grow_outer, grow_inner, NULL};
    PPN_ASSERT(config->directory);
    return begin(config, steps, job, failure);
}
