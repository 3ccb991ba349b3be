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

#include "base/assert.h"
#include "keys/vm_key.h"
#include "os/os_file.h"

/* A write that allocates in both layers costs one more fdatasync than in a single qcow2. So the outer
 * clusters are 16 times the inner ones, which are handed out in order. Larger outer clusters would
 * waste more room after a snapshot. */
#define OUTER_LAYOUT "-ocompat=1.1,cluster_size=512k"
#define INNER_LAYOUT "-ocompat=1.1,cluster_size=32k"
enum { INNER_CLUSTER = 32 * 1024, SECTOR = 512 };

/* The passphrase has 256 random bits, so more rounds of PBKDF2 would add nothing but delay. */
#define HEAD_OPTIONS ("-okey-secret=" VM_IMG_SECRET ",iter-time=1")
enum { HEAD_BYTES = 2 * 1024 * 1024, HEAD_TRIES = 8, STEP_TIMEOUT_S = 600 };

enum step {
    MAKE_HEAD,   /* the LUKS header, in memory */
    MAKE_OUTER,  /* the container's file */
    PLACE_HEAD,  /* the header into the container */
    MAKE_INNER,  /* an empty qcow2, in memory */
    PLACE_INNER, /* that qcow2 into the LUKS volume */
    FILL,
    MADE,
    GROW_OUTER,
    GROW_INNER,
    GROWN
};

struct vm_luks {
    struct vm_luks_config config; /* its texts are copies that we own */
    struct vm_key key;
    enum step step;
    uint32_t tries;
    int container, scratch;
    char disk_size[24], file_size[24];
    struct vm_img *img;
};

void vm_luks_cancel(struct vm_luks *job)
{
    if (!job)
        return;
    vm_img_cancel(job->img);
    if (job->container >= 0)
        close(job->container);
    if (job->scratch >= 0)
        close(job->scratch);
    for (uint32_t i = 0; i < job->config.layer_count; i++)
        free((void *)job->config.layers[i].path);
    free((void *)job->config.path);
    free((void *)job->config.directory);
    sodium_memzero(&job->key, sizeof(job->key));
    free(job);
}

static enum ppn_error fail_in_memory(struct ppn_failure *failure)
{
    return ppn_fail(failure, PPN_ERROR_NO_MEMORY, "no file can be made in memory: %s",
                    strerror(errno));
}

/* Moves the start of the LUKS payload to a cluster boundary. QEMU puts it right after the key
 * slots, in the middle of a cluster. LUKS allows any later start, and this one is cryptsetup's. */
static enum ppn_error align_head(int fd, struct ppn_failure *failure)
{
    enum { PAYLOAD_AT = 104 };
    uint8_t sectors[4];
    if (pread(fd, sectors, sizeof(sectors), PAYLOAD_AT) != sizeof(sectors) ||
        ppn_read_u32(sectors) > HEAD_BYTES / SECTOR)
        return ppn_fail(failure, PPN_ERROR_UNSUPPORTED,
                        "this qemu-img makes a LUKS header that PPN does not know");
    uint32_t start = htobe32(HEAD_BYTES / SECTOR);
    if (pwrite(fd, &start, sizeof(start), PAYLOAD_AT) != sizeof(start) ||
        ftruncate(fd, HEAD_BYTES) != 0)
        return fail_in_memory(failure);
    return PPN_OK;
}

/* Pads the inner qcow2 to a whole cluster, since unwritten parts of a LUKS volume read as noise. */
static enum ppn_error pad_inner(int fd, struct ppn_failure *failure)
{
    struct stat file;
    if (fstat(fd, &file) != 0 ||
        ftruncate(fd, (file.st_size + INNER_CLUSTER - 1) / INNER_CLUSTER * INNER_CLUSTER) != 0)
        return fail_in_memory(failure);
    return PPN_OK;
}

static void on_step(void *context, int exit_code, struct ppn_slice out,
                    const struct ppn_failure *failure);

/* Without -t, `convert` would never flush. */
static enum ppn_error run_step(struct vm_luks *job, struct ppn_failure *failure)
{
    const char *const steps[][VM_IMG_ARGUMENTS_MAX] = {
        [MAKE_HEAD] = {"create", "-qfluks", HEAD_OPTIONS, VM_IMG_OUTPUT, "0"},
        [MAKE_OUTER] = {"create", "-qfqcow2", OUTER_LAYOUT, VM_IMG_OUTPUT, job->file_size},
        [PLACE_HEAD] = {"convert", "-n", "--target-is-zero", "-Oqcow2", VM_IMG_DISK, VM_IMG_OUTPUT},
        [MAKE_INNER] = {"create", "-qfqcow2", INNER_LAYOUT, VM_IMG_OUTPUT, job->disk_size},
        [PLACE_INNER] = {"convert", "-n", "-S0", "-twriteback", "-Oluks", VM_IMG_DISK,
                         VM_IMG_OUTPUT_VOLUME},
        [FILL] = {"convert", "-n", "--target-is-zero", "-twriteback", "-Oqcow2", VM_IMG_DISK,
                  VM_IMG_OUTPUT_CLEAR},
        [GROW_OUTER] = {"resize", "-q", VM_IMG_DISK, job->file_size},
        [GROW_INNER] = {"resize", "-q", VM_IMG_CLEAR, job->disk_size},
    };
    enum step step = job->step;
    struct vm_img_config config = {
        .loop = job->config.loop,
        .arguments = steps[step],
        .directory = job->config.directory,
        .drop = step == GROW_OUTER ? VM_IMG_DROP_BROKEN : VM_IMG_DROP_NONE,
        .output_fd = step == MAKE_HEAD || step == MAKE_INNER ? job->scratch : job->container,
        .timeout = ppn_seconds(step == FILL ? 0 : STEP_TIMEOUT_S),
        .key = step == GROW_OUTER ? NULL : &job->key,
        .done = on_step,
        .context = job,
    };
    if (step == FILL) {
        memcpy(config.layers, job->config.layers, sizeof(config.layers));
        config.layer_count = job->config.layer_count;
    } else if (step == PLACE_HEAD || step == PLACE_INNER) {
        config.layers[config.layer_count++] =
            (struct vm_img_layer){.path = "a header", .format = IMAGE_RAW, .fd = job->scratch};
    } else if (step >= GROW_OUTER) {
        config.layers[config.layer_count++] = (struct vm_img_layer){
            .path = job->config.path, .format = IMAGE_QCOW2, .writable = true};
    }
    return vm_img_run(&config, &job->img, failure);
}

static enum ppn_error leave_step(struct vm_luks *job, struct ppn_failure *failure)
{
    enum step left = job->step++;
    if (job->step == FILL && job->config.layer_count == 0)
        job->step = MADE;
    if (left == MAKE_HEAD)
        return align_head(job->scratch, failure);
    return left == MAKE_INNER ? pad_inner(job->scratch, failure) : PPN_OK;
}

static void on_step(void *context, int exit_code, struct ppn_slice out,
                    const struct ppn_failure *failure)
{
    struct vm_luks *job = context;
    struct ppn_failure why = failure ? *failure : (struct ppn_failure){0};
    (void)exit_code;
    (void)out;
    job->img = NULL;
    /* QEMU fails if its first PBKDF2 benchmark takes less than a tick of the kernel's clock. */
    bool again = failure && job->step == MAKE_HEAD && strstr(why.text, "accurate CPU usage") &&
                 ++job->tries < HEAD_TRIES;
    enum ppn_error error = failure ? failure->code : leave_step(job, &why);
    if (again || (!error && job->step != MADE && job->step != GROWN)) {
        error = run_step(job, &why);
        if (!error)
            return;
    }
    vm_luks_done_fn *done = job->config.done;
    void *caller = job->config.context;
    vm_luks_cancel(job);
    done(caller, error ? &why : NULL);
}

/* NULL: out of memory. */
static struct vm_luks *new_job(const struct vm_luks_config *config, enum step step)
{
    PPN_ASSERT(config->layer_count <= VM_IMG_LAYERS_MAX && config->done);
    PPN_ASSERT(config->file_bytes > config->disk_bytes + HEAD_BYTES);
    struct vm_luks *job = malloc(sizeof(*job));
    if (!job)
        return NULL;
    *job = (struct vm_luks){
        .config = *config, .key = *config->key, .step = step, .container = -1, .scratch = -1};
    (void)snprintf(job->disk_size, sizeof(job->disk_size), "%" PRIu64,
                   (config->disk_bytes + SECTOR - 1) / SECTOR * SECTOR);
    (void)snprintf(job->file_size, sizeof(job->file_size), "%" PRIu64, config->file_bytes);
    job->config.path = strdup(config->path);
    job->config.directory = config->directory ? strdup(config->directory) : NULL;
    bool whole = job->config.path && (job->config.directory || !config->directory);
    for (uint32_t i = 0; i < config->layer_count; i++) {
        job->config.layers[i].path = strdup(config->layers[i].path);
        whole = whole && job->config.layers[i].path;
    }
    if (whole)
        return job;
    vm_luks_cancel(job);
    return NULL;
}

static enum ppn_error open_files(struct vm_luks *job, struct ppn_failure *failure)
{
    const char *path = job->config.path;
    job->scratch = memfd_create("header", MFD_CLOEXEC);
    if (job->scratch < 0)
        return fail_in_memory(failure);
    /* A new file, because the qemu-img of a daemon that was killed may still write to the old. */
    enum ppn_error error = os_file_exists(path) ? os_delete(path, failure) : PPN_OK;
    if (error)
        return error;
    job->container = open(path, O_RDWR | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    if (job->container < 0)
        return ppn_fail(failure, os_errno(errno), "%s: %s", path, strerror(errno));
    return PPN_OK;
}

static enum ppn_error begin(const struct vm_luks_config *config, enum step step,
                            struct vm_luks **out, struct ppn_failure *failure)
{
    struct vm_luks *job = new_job(config, step);
    if (!job)
        return ppn_fail(failure, PPN_ERROR_NO_MEMORY, "out of memory");
    enum ppn_error error = step == MAKE_HEAD ? open_files(job, failure) : PPN_OK;
    if (!error)
        error = run_step(job, failure);
    if (error)
        vm_luks_cancel(job);
    else
        *out = job;
    return error;
}

enum ppn_error vm_luks_make(const struct vm_luks_config *config, struct vm_luks **job,
                            struct ppn_failure *failure)
{
    return begin(config, MAKE_HEAD, job, failure);
}

enum ppn_error vm_luks_grow(const struct vm_luks_config *config, struct vm_luks **job,
                            struct ppn_failure *failure)
{
    PPN_ASSERT(config->directory);
    return begin(config, GROW_OUTER, job, failure);
}
