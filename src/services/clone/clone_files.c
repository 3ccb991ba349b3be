// SPDX-License-Identifier: ISC
#include "services/clone/clone_files.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "lib/image/image_format.h"
#include "lib/image/image_qcow2.h"
#include "lib/os/os_delete.h"
#include "lib/os/os_sha256.h"
#include "lib/os/os_sparse.h"
#include "vm/disk/vm_snapshots.h"
#include "vm/qemu/vm_firmware_file.h"

enum { TURN_BYTES = 1024 * 1024 };

struct files {
    struct node_job job;
    node_clone_files_fn *done;
    void *context;
    char directory[OS_PATH_MAX];
    struct node_clone_files_source source;
    bool checks;
    struct vm_manifest expected, found;
    enum vm_manifest_file file;
    int fd;
    struct os_sha256 sha;
    uint8_t bytes[TURN_BYTES];
};

static void close_file(struct files *files)
{
    if (files->fd >= 0)
        os_close_gently(files->fd);
    files->fd = -1;
}

static void release(struct node_job *job)
{
    struct files *files = (struct files *)job;
    close_file(files);
    os_sha256_end(&files->sha, NULL);
}

static void on_done(struct node_job *job)
{
    struct files *files = (struct files *)job;
    files->done(files->context, &files->found, job->failure.code != PPN_OK ? &job->failure : NULL);
    node_job_drop(job);
}

static struct files *make(const struct node_clone_files_request *request,
                          bool (*run)(struct node_job *job))
{
    struct files *files = calloc(1, sizeof(*files));
    if (files == NULL)
        return NULL;
    files->job = (struct node_job){.run = run, .done = on_done, .release = release};
    files->done = request->done;
    files->context = request->context;
    files->fd = -1;
    (void)ppn_text_copy(files->directory, sizeof(files->directory), request->directory);
    return files;
}

static struct node_job *start(const struct node_clone_files_request *request, struct files *files)
{
    if (files == NULL)
        return NULL;
    node_job_start(&files->job, request->pool);
    return &files->job;
}

static bool failed(struct files *files, int number)
{
    (void)ppn_fail(&files->job.failure, os_errno(number), "cannot copy %s: %s",
                   vm_manifest_file_name(files->file), strerror(number));
    return false;
}

static enum ppn_error open_file(struct files *files, struct ppn_failure *failure)
{
    return os_file_open_beneath(files->directory, vm_manifest_file_name(files->file), O_RDONLY, 0,
                                &files->fd, failure);
}

static bool flush(struct node_job *job)
{
    struct files *files = (struct files *)job;
    if (open_file(files, &job->failure) == PPN_OK && fsync(files->fd) != 0)
        return failed(files, errno);
    return false;
}

struct node_job *node_clone_files_flush(const struct node_clone_files_request *request)
{
    return start(request, make(request, flush));
}

static enum ppn_error copy_firmware(struct files *files, enum vm_firmware_state which,
                                    struct ppn_failure *failure)
{
    char path[OS_PATH_MAX], kept[VM_SNAPSHOT_TAG];
    uint8_t *bytes = NULL;
    size_t size = 0;
    vm_snapshot_firmware_file(&files->source.snapshot, which, kept);
    enum ppn_error error =
        os_path_join(path, sizeof(path), files->directory, vm_firmware_state_kind(which)->name);
    if (error == PPN_OK)
        error = vm_firmware_state_read_copy(files->source.directory, which, kept, &bytes, &size,
                                            failure);
    if (error == PPN_OK)
        error = os_file_replace(path, ppn_slice(bytes, size), 0600, failure);
    free(bytes);
    return error;
}

static bool finish(struct node_job *job)
{
    struct files *files = (struct files *)job;
    if (!files->source.no_disk)
        (void)flush(job);
    for (enum vm_firmware_state which = 0;
         job->failure.code == PPN_OK && which < VM_FIRMWARE_STATES; which++)
        if (vm_firmware_state_wanted(which, &files->source.demand))
            job->failure.code = copy_firmware(files, which, &job->failure);
    if (job->failure.code == PPN_OK)
        job->failure.code = os_directory_sync(files->directory, &job->failure);
    return false;
}

struct node_job *node_clone_files_finish(const struct node_clone_files_request *request,
                                         const struct node_clone_files_source *source)
{
    struct files *files = make(request, finish);
    if (files != NULL)
        files->source = *source;
    return start(request, files);
}

static bool read_disk(void *context, uint64_t offset, uint8_t *bytes, size_t size)
{
    const struct files *files = context;
    return os_sparse_read(files->fd, offset, bytes, size) == 0;
}

static enum ppn_error check_disk(struct files *files, struct ppn_failure *failure)
{
    uint64_t size = files->found.sizes[VM_MANIFEST_DISK];
    struct ppn_slice head =
        ppn_slice(files->bytes, size < IMAGE_HEADER_MAX ? (size_t)size : IMAGE_HEADER_MAX);
    struct image_reader reader = {.read = read_disk, .context = files, .size_bytes = size};
    struct image_qcow2_cluster last;
    struct image_facts facts;
    if (!read_disk(files, 0, files->bytes, head.size))
        return ppn_fail(failure, PPN_ERROR_IO, "the copied disk cannot be read");
    enum ppn_error error = image_inspect(head, size, &facts, failure);
    if (error == PPN_OK && facts.format != IMAGE_QCOW2)
        return ppn_fail(failure, PPN_ERROR_INVALID, "the disk is not a qcow2 file");
    if (error == PPN_OK)
        error = image_qcow2_check(&reader, &last, failure);
    return error != PPN_OK ? error
                           : vm_manifest_check_disk(&files->expected.config, &reader, failure);
}

static enum ppn_error check_file(struct files *files, struct ppn_failure *failure)
{
    enum vm_manifest_file file = files->file;
    if (!ppn_hash_equal(&files->found.hashes[file], &files->expected.hashes[file]))
        return ppn_fail(failure, PPN_ERROR_CORRUPT,
                        "%s does not match the checksum in its manifest; import it again",
                        vm_manifest_file_name(file));
    return file == VM_MANIFEST_DISK ? check_disk(files, failure) : PPN_OK;
}

/* Opens the next file to hash. Returns false on failure, or if an optional firmware file is
 * absent. */
static bool begin_sum(struct files *files)
{
    struct ppn_failure failure;
    struct stat about;
    if (files->checks && files->expected.sizes[files->file] == 0)
        return false;
    if (open_file(files, &failure) != PPN_OK) {
        if (files->checks || failure.code != PPN_ERROR_NOT_FOUND)
            files->job.failure = failure;
        return false;
    }
    if (files->fd < 0 || fstat(files->fd, &about) != 0 || fsync(files->fd) != 0)
        return failed(files, errno);
    files->found.sizes[files->file] = (uint64_t)about.st_size;
    os_sha256_begin(&files->sha);
    return true;
}

static bool sum(struct node_job *job)
{
    struct files *files = (struct files *)job;
    if (files->fd < 0 && !begin_sum(files))
        return job->failure.code == PPN_OK && ++files->file < VM_MANIFEST_FILES;
    uint64_t at = files->sha.size_bytes, left = files->found.sizes[files->file] - at;
    size_t size = left < TURN_BYTES ? (size_t)left : TURN_BYTES;
    int number = os_sparse_read(files->fd, at, files->bytes, size);
    if (number != 0)
        return failed(files, number);
    os_sha256_add(&files->sha, ppn_slice(files->bytes, size));
    if (size < left)
        return true;
    os_sha256_end(&files->sha, &files->found.hashes[files->file]);
    if (files->checks)
        job->failure.code = check_file(files, &job->failure);
    close_file(files);
    return ++files->file < VM_MANIFEST_FILES;
}

struct node_job *node_clone_files_hash(const struct node_clone_files_request *request,
                                       const struct vm_manifest *expected)
{
    struct files *files = make(request, sum);
    if (files != NULL && expected != NULL) {
        files->checks = true;
        files->expected = *expected;
    } else if (files != NULL) {
        files->file = VM_MANIFEST_FIRMWARE;
    }
    return start(request, files);
}
