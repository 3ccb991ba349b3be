// SPDX-License-Identifier: ISC
/* Makes a disk from a backup. restic restores the pieces; each is checked, written into the qcow2
 * file and deleted, so the two together need little more room than one. */

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "backup/restic/restic_child.h"
#include "backup/restic/restic_pieces.h"
#include "os/os_file.h"

enum { BATCH = 64, COMMAND_MAX = 128, QEMU_ARGUMENTS = 8, QEMU_S = 3600, FD_DISK = 3 };

#define DISK    "/proc/self/fd/3"
#define RESTORE "restore the backup"

struct fetch {
    struct restic_job *job;
    uint64_t disk_bytes;
    uint32_t count, written, batch_count;
    char paths[BATCH][RESTIC_PIECE_PATH], commands[BATCH][COMMAND_MAX];
    uint8_t bytes[RESTIC_PIECE_BYTES + 1];
    struct restic_pieces pieces;
};

static enum ppn_error damaged(struct restic_job *job, const char *why)
{
    return ppn_fail(&job->failure, PPN_ERROR_CORRUPT,
                    "the backup %.8s in %s is damaged: %s. Try another one; see ppn backups",
                    restic_job_text(job, "snapshot"), job->repo.location.text, why);
}

enum ppn_error restic_job_describe(struct restic_job *job)
{
    const char *id = restic_job_text(job, "snapshot");
    static const char path[] = "/" RESTIC_MANIFEST;
    const char *const arguments[] = {"dump", "--no-lock", id, path, NULL};
    struct os_child_result result;
    struct ppn_hash hash;
    if (ppn_unhex(id, hash.bytes, sizeof(hash.bytes)) != PPN_OK)
        return ppn_fail(&job->failure, PPN_ERROR_INVALID, "that is no id of a backup");
    enum ppn_error error =
        restic_child_run(job, &(struct restic_call){.arguments = arguments}, &result);
    if (error != PPN_OK)
        return error == PPN_ERROR_CORRUPT ? damaged(job, job->words) : error;
    json_t *manifest = json_loadb((const char *)result.out.data, result.out.size, 0, NULL);
    os_child_result_free(&result);
    if (json_object_set_new(job->answer, "manifest", manifest) != 0)
        return damaged(job, "its manifest is no JSON");
    json_int_t version = json_integer_value(json_object_get(manifest, "version"));
    json_int_t size = json_integer_value(json_object_get(manifest, "disk_bytes"));
    json_int_t count = json_integer_value(json_object_get(manifest, "pieces"));
    if (version > RESTIC_FORMAT)
        return ppn_fail(&job->failure, PPN_ERROR_VERSION,
                        "a newer PPN made this backup: upgrade %s", job->node);
    if (version < 1 || size <= 0 || size > (json_int_t)RESTIC_PIECES_MAX * RESTIC_PIECE_BYTES ||
        count < 0 || count > RESTIC_PIECES_END)
        return damaged(job, "its manifest makes no sense");
    return PPN_OK;
}

static enum ppn_error run_qemu(struct restic_job *job, const char *const *argv)
{
    struct os_child_config child = {.argv = argv,
                                    .directory = ".",
                                    .fds = {{job->files[RESTIC_DISK], FD_DISK}},
                                    .fd_count = 1,
                                    .ends_with_us = true,
                                    .timeout = ppn_seconds(QEMU_S)};
    struct os_child_result result;
    enum ppn_error error = os_child_run_sync(&child, &result, &job->failure);
    if (error != PPN_OK)
        return job->failure.code = PPN_ERROR_IO;
    if (!os_child_ok(&result)) {
        struct ppn_slice words = result.err.size > 0 ? result.err : result.out;
        const char *text = words.size > 0 ? (const char *)words.data : result.text;
        errno = ENOSPC;
        error = strstr(text, strerror(ENOSPC)) != NULL
                    ? restic_local_failure(job, RESTORE)
                    : ppn_fail(&job->failure, PPN_ERROR_IO, "%s failed: %.*s", argv[0],
                               (int)strcspn(text, "\n"), text);
    }
    os_child_result_free(&result);
    return error;
}

static enum ppn_error write_batch(struct fetch *fetch)
{
    const char *argv[QEMU_ARGUMENTS + 2 * BATCH] = {"qemu-io", "-f", "qcow2", "-t", "writeback"};
    size_t used = 5;
    if (fetch->batch_count == 0)
        return PPN_OK;
    for (uint32_t i = 0; i < fetch->batch_count; i++) {
        argv[used++] = "-c";
        argv[used++] = fetch->commands[i];
    }
    argv[used] = DISK;
    if (run_qemu(fetch->job, argv) != PPN_OK)
        return fetch->job->failure.code;
    for (; fetch->batch_count > 0; fetch->written++)
        (void)unlink(fetch->paths[--fetch->batch_count]);
    restic_progress((uint64_t)fetch->written << RESTIC_PIECE_BITS,
                    (uint64_t)fetch->count << RESTIC_PIECE_BITS);
    return PPN_OK;
}

/* The chmod is needed because restic may restore a piece with a placeholder's unreadable mode. */
static bool read_piece(struct fetch *fetch, uint32_t number, const char *path)
{
    size_t size = restic_piece_size(number);
    int fd =
        chmod(path, 0400) == 0 ? open(path, O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC) : -1;
    if (fd < 0)
        return false;
    bool whole = read(fd, fetch->bytes, size + 1) == (ssize_t)size;
    close(fd);
    struct vm_checksum sum = vm_checksum_of(ppn_slice(fetch->bytes, size));
    return whole && vm_checksum_matches(&sum, &fetch->pieces.checksums[number]);
}

static enum ppn_error take_firmware(struct restic_job *job, enum vm_firmware_state which,
                                    struct ppn_slice piece)
{
    int fd = job->files[RESTIC_FIRMWARE + which];
    size_t size = vm_firmware_state_size(which, piece);
    if (size == 0)
        return damaged(job, "its TPM state is cut off");
    errno = ENOSPC;
    if (write(fd, piece.data, size) != (ssize_t)size || fsync(fd) != 0)
        return restic_local_failure(job, RESTORE);
    (void)json_object_set_new(job->answer, vm_firmware_state_kind(which)->name, json_true());
    return PPN_OK;
}

static enum ppn_error take_piece(struct fetch *fetch, uint32_t number)
{
    struct restic_job *job = fetch->job;
    char path[RESTIC_PIECE_PATH];
    uint64_t offset = (uint64_t)number << RESTIC_PIECE_BITS;
    size_t size = restic_piece_size(number);
    restic_piece_path(number, &fetch->pieces.checksums[number], path);
    if (!read_piece(fetch, number, path) ||
        (number < RESTIC_FIRMWARE_PIECE && offset >= fetch->disk_bytes))
        return damaged(job, "a piece does not match its checksum");
    if (number >= RESTIC_FIRMWARE_PIECE)
        return take_firmware(job, (enum vm_firmware_state)(number - RESTIC_FIRMWARE_PIECE),
                             ppn_slice(fetch->bytes, size));
    memcpy(fetch->paths[fetch->batch_count], path, sizeof(path));
    (void)snprintf(fetch->commands[fetch->batch_count++], COMMAND_MAX,
                   "write -q -s %s %" PRIu64 " %" PRIu64, path, offset,
                   fetch->disk_bytes - offset < size ? fetch->disk_bytes - offset : size);
    return fetch->batch_count == BATCH ? write_batch(fetch) : PPN_OK;
}

static enum ppn_error make_disk(struct fetch *fetch)
{
    char size[sizeof("18446744073709551615")];
    const char *const argv[] = {"qemu-img", "create", "-q", "-f", "qcow2", DISK, size, NULL};
    (void)snprintf(size, sizeof(size), "%" PRIu64, fetch->disk_bytes);
    enum ppn_error error = run_qemu(fetch->job, argv);
    for (uint32_t number = 0; error == PPN_OK && restic_pieces_next(&fetch->pieces, &number);
         number++)
        error = take_piece(fetch, number);
    if (error == PPN_OK)
        error = write_batch(fetch);
    if (error == PPN_OK && fsync(fetch->job->files[RESTIC_DISK]) != 0)
        return restic_local_failure(fetch->job, RESTORE);
    return error;
}

/* A folder needs no restic lock, since only this machine uses it, one job at a time. A server that
 * is full or read-only cannot store a lock, so the restore is then repeated without one. */
static enum ppn_error restore_pieces(struct restic_job *job)
{
    static const char target[] = "--target=" RESTIC_WORK "/scratch";
    const char *id = restic_job_text(job, "snapshot");
    const char *const locked[] = {"restore", id, "--quiet", target, NULL};
    const char *const unlocked[] = {"restore", id, "--quiet", target, "--no-lock", NULL};
    enum ppn_error error = PPN_OK;
    if (job->folder < 0)
        error = restic_child_run(job, &(struct restic_call){locked, RESTIC_LONG, false}, NULL);
    if (job->folder >= 0 || error == PPN_ERROR_NO_SPACE || error == PPN_ERROR_REFUSED ||
        error == PPN_ERROR_UNAUTHORIZED)
        error = restic_child_run(job, &(struct restic_call){unlocked, RESTIC_LONG, false}, NULL);
    errno = ENOSPC;
    if (error == PPN_ERROR_NO_SPACE)
        return restic_local_failure(job, RESTORE);
    if (error == PPN_ERROR_CORRUPT)
        return damaged(job, job->words);
    if (error == PPN_OK && chdir("scratch") != 0)
        return restic_local_failure(job, RESTORE);
    return error;
}

static enum ppn_error fetch_all(struct fetch *fetch)
{
    struct restic_job *job = fetch->job;
    const json_t *manifest = json_object_get(job->answer, "manifest");
    const char *expected = json_string_value(json_object_get(manifest, "sums"));
    char checksums[PPN_HEX_MAX];
    fetch->disk_bytes = (uint64_t)json_integer_value(json_object_get(manifest, "disk_bytes"));
    fetch->count = (uint32_t)json_integer_value(json_object_get(manifest, "pieces"));
    errno = ENOSPC;
    if (restic_spare_bytes(job->work) >> RESTIC_PIECE_BITS < (uint64_t)fetch->count + BATCH)
        return restic_local_failure(job, RESTORE);
    if (restore_pieces(job) != PPN_OK)
        return job->failure.code;
    errno = restic_tree_read(&fetch->pieces);
    if (errno != 0)
        return restic_local_failure(job, RESTORE);
    struct ppn_hash digest = restic_pieces_digest(&fetch->pieces, NULL);
    ppn_hex(digest.bytes, sizeof(digest.bytes), checksums);
    if (expected == NULL || strcmp(checksums, expected) != 0)
        return damaged(job, "pieces are missing");
    return make_disk(fetch);
}

enum ppn_error restic_job_fetch(struct restic_job *job)
{
    if (restic_job_describe(job) != PPN_OK)
        return job->failure.code;
    struct fetch *fetch = calloc(1, sizeof(*fetch));
    if (fetch == NULL)
        return ppn_fail(&job->failure, PPN_ERROR_NO_MEMORY, "out of memory");
    fetch->job = job;
    enum ppn_error error = fetch_all(fetch);
    free(fetch);
    restic_job_tidy(job);
    return error;
}
