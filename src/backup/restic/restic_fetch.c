// SPDX-License-Identifier: ISC
/* Makes a disk from a backup. Each piece is checked, and goes straight into the qcow2 file.
 * From a folder the pieces come as a tar archive, which may cross the network. `restic dump` waits
 * for each piece in turn, which is slow with a server. So from there restic restores them into
 * files, and each is deleted as the disk grows. */

#include <endian.h>
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

#include "backup/restic/restic_child.h"
#include "backup/restic/restic_pieces.h"
#include "backup/restic/restic_salvage.h"
#include "base/step.h"
#include "os/os_file.h"
#include "vm/stream/vm_stream_file.h"

enum { TABLES_MIB = 32 }; /* room for the tables of the qcow2 file */

#define RESTORE "restore the backup"

struct fetch {
    struct restic_job *job;
    uint64_t disk_bytes;
    uint32_t count, taken;
    struct vm_stream_file disk;
    uint8_t bytes[RESTIC_PIECE_BYTES + 1];
    struct restic_pieces pieces;
    struct restic_gaps gaps;
};

static bool accepts_damage(const struct restic_job *job)
{
    return json_is_true(json_object_get(job->order, "accept_damage"));
}

static enum ppn_error damaged(struct restic_job *job, const char *why)
{
    struct ppn_advice advice = PPN_NEXT(VERIFY_BACKUPS);
    bool has_rest = !accepts_damage(job) && json_object_get(job->answer, "manifest") != NULL;
    if (has_rest)
        advice.other = PPN_NEXT(RESTORE_READABLE).next;
    return ppn_fail_with(&job->failure, PPN_ERROR_CORRUPT, advice,
                         has_rest
                             ? "the backup %.8s in %.60s is damaged: %.60s. Find an intact one "
                               "with {next}, or use {other}"
                             : "the backup %.8s in %.60s is damaged: %.90s. Find an intact one "
                               "with {next}",
                         restic_job_text(job, "snapshot"), job->repo.location.text, why);
}

static enum ppn_error cut_off(struct restic_job *job)
{
    return ppn_fail(&job->failure, PPN_ERROR_CLOSED, "the backup from %s broke off; try again",
                    job->repo.location.text);
}

static enum ppn_error take_manifest(struct restic_job *job, struct ppn_slice text)
{
    json_t *manifest = json_loadb((const char *)text.data, text.size, 0, NULL);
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
    error = take_manifest(job, result.out);
    os_child_result_free(&result);
    return error;
}

/* ---- the disk ---- */

static enum ppn_error local_result(struct restic_job *job, int error)
{
    errno = error;
    return error == 0 ? PPN_OK : restic_local_failure(job, RESTORE);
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

/* Takes the piece that is in fetch->bytes. */
static enum ppn_error take_piece(struct fetch *fetch, uint32_t number, size_t size)
{
    struct restic_job *job = fetch->job;
    uint64_t offset = (uint64_t)number << RESTIC_PIECE_BITS;
    struct vm_checksum sum = vm_checksum_of(ppn_slice(fetch->bytes, size));
    if (size != restic_piece_size(number) ||
        !vm_checksum_matches(&sum, &fetch->pieces.checksums[number]) ||
        (number < RESTIC_FIRMWARE_PIECE && offset >= fetch->disk_bytes))
        return damaged(job, "a piece does not match its checksum");
    restic_progress((uint64_t)++fetch->taken << RESTIC_PIECE_BITS,
                    (uint64_t)fetch->count << RESTIC_PIECE_BITS);
    if (number >= RESTIC_FIRMWARE_PIECE)
        return take_firmware(job, (enum vm_firmware_state)(number - RESTIC_FIRMWARE_PIECE),
                             ppn_slice(fetch->bytes, size));
    size = fetch->disk_bytes - offset < size ? fetch->disk_bytes - offset : size;
    struct vm_extent extent = {VM_EXTENT_DATA, offset, size, fetch->bytes};
    return local_result(job, vm_stream_file_add(&fetch->disk, &extent));
}

static enum ppn_error begin_disk(struct fetch *fetch)
{
    struct restic_job *job = fetch->job;
    const json_t *manifest = json_object_get(job->answer, "manifest");
    fetch->disk_bytes = (uint64_t)json_integer_value(json_object_get(manifest, "disk_bytes"));
    fetch->count = (uint32_t)json_integer_value(json_object_get(manifest, "pieces"));
    if (restic_spare_bytes(job->work) >> RESTIC_PIECE_BITS < (uint64_t)fetch->count + TABLES_MIB)
        return local_result(job, ENOSPC);
    struct vm_stream_progress empty = {.disk_bytes = fetch->disk_bytes};
    return local_result(job, vm_stream_file_open(&fetch->disk, job->files[RESTIC_DISK], &empty));
}

static enum ppn_error finish_disk(struct fetch *fetch)
{
    struct restic_job *job = fetch->job;
    const char *expected =
        json_string_value(json_object_get(json_object_get(job->answer, "manifest"), "sums"));
    struct ppn_hash digest = restic_pieces_digest(&fetch->pieces, NULL);
    char checksums[PPN_HEX_MAX];
    ppn_hex(digest.bytes, sizeof(digest.bytes), checksums);
    if (!fetch->gaps.unnamed && (expected == NULL || strcmp(checksums, expected) != 0))
        return damaged(job, "pieces are missing");
    if (fetch->gaps.any && json_object_set_new(job->answer, "damage",
                                               restic_gaps_json(&fetch->gaps, fetch->disk_bytes)))
        return local_result(job, ENOMEM);
    return local_result(job, vm_stream_file_finish(&fetch->disk));
}

static enum ppn_error make_disk(struct restic_job *job, enum ppn_error (*fill)(struct fetch *fetch))
{
    struct fetch *fetch = calloc(1, sizeof(*fetch));
    if (fetch == NULL)
        return ppn_fail(&job->failure, PPN_ERROR_NO_MEMORY, "out of memory");
    fetch->job = job;
    enum ppn_error error = fill(fetch);
    if (error == PPN_OK)
        error = finish_disk(fetch);
    free(fetch);
    return error;
}

/* ---- from a server ---- */

/* A server that is full or read-only cannot store a lock, so the restore is then repeated without. */
static enum ppn_error restore_pieces(struct restic_job *job)
{
    static const char target[] = "--target=" RESTIC_WORK "/scratch";
    const char *id = restic_job_text(job, "snapshot");
    const char *const locked[] = {"restore", id, "--quiet", target, NULL};
    const char *const unlocked[] = {"restore", id, "--quiet", target, "--no-lock", NULL};
    enum ppn_error error =
        restic_child_run(job, &(struct restic_call){locked, RESTIC_LONG, false, 0}, NULL);
    if (error == PPN_ERROR_NO_SPACE || error == PPN_ERROR_REFUSED ||
        error == PPN_ERROR_UNAUTHORIZED)
        error = restic_child_run(job, &(struct restic_call){unlocked, RESTIC_LONG, false, 0}, NULL);
    errno = ENOSPC;
    if (error == PPN_ERROR_NO_SPACE)
        return restic_local_failure(job, RESTORE);
    if (error == PPN_ERROR_CORRUPT)
        return damaged(job, job->words);
    if (error == PPN_OK && chdir("scratch") != 0)
        return restic_local_failure(job, RESTORE);
    return error;
}

static size_t read_and_delete(struct fetch *fetch, uint32_t number)
{
    char path[RESTIC_PIECE_PATH];
    restic_piece_path(number, &fetch->pieces.checksums[number], path);
    return restic_piece_take(path, fetch->bytes);
}

static enum ppn_error fill_from_server(struct fetch *fetch)
{
    if (begin_disk(fetch) != PPN_OK || restore_pieces(fetch->job) != PPN_OK)
        return fetch->job->failure.code;
    errno = restic_tree_read(&fetch->pieces);
    enum ppn_error error = errno != 0 ? restic_local_failure(fetch->job, RESTORE) : PPN_OK;
    for (uint32_t number = 0; error == PPN_OK && restic_pieces_next(&fetch->pieces, &number);
         number++)
        error = take_piece(fetch, number, read_and_delete(fetch, number));
    return error;
}

/* ---- from a folder ---- */

static enum ppn_error read_archive(struct fetch *fetch, int fd)
{
    uint8_t header[RESTIC_TAR_BLOCK];
    while (os_read_all(fd, header, sizeof(header))) {
        char path[RESTIC_PIECE_PATH];
        struct vm_checksum sum;
        uint32_t number;
        size_t size;
        /* Two blocks of zeros end an archive. restic fails if it cannot write the second. */
        if (header[0] == '\0')
            return os_read_all(fd, header, sizeof(header)) ? PPN_OK : cut_off(fetch->job);
        if (!restic_tar_parse(header, path, &size))
            return damaged(fetch->job, "it has a file that is no piece");
        if (!os_read_all(fd, fetch->bytes, size + -size % RESTIC_TAR_BLOCK))
            break;
        bool is_gap = size == 0 && accepts_damage(fetch->job);
        if (is_gap)
            restic_gaps_add(&fetch->gaps, path);
        if (!restic_piece_parse(path, &number, &sum))
            continue;
        if (!vm_checksum_is_zero(&fetch->pieces.checksums[number]))
            return damaged(fetch->job, "it has a piece twice");
        restic_pieces_set(&fetch->pieces, number, &sum);
        if (!is_gap && take_piece(fetch, number, size) != PPN_OK)
            return fetch->job->failure.code;
    }
    return cut_off(fetch->job);
}

/* A folder needs no restic lock, since only this machine uses it, one job at a time. */
static enum ppn_error write_archive(struct restic_job *job, int fd)
{
    const char *const arguments[] = {"dump", "--no-lock", restic_job_text(job, "snapshot"), "/",
                                     NULL};
    enum ppn_error error =
        accepts_damage(job)
            ? restic_salvage_write(job, fd)
            : restic_child_run(job, &(struct restic_call){arguments, RESTIC_LONG, false, fd}, NULL);
    if (error != PPN_OK && poll(&(struct pollfd){fd, POLLRDHUP, 0}, 1, 0) > 0)
        return cut_off(job);
    return error == PPN_ERROR_CORRUPT ? damaged(job, job->words) : error;
}

struct dumping {
    struct restic_job job;
    int fd;
};

static void *dump_and_shut(void *context)
{
    struct dumping *dumping = context;
    (void)write_archive(&dumping->job, dumping->fd);
    (void)shutdown(dumping->fd, SHUT_WR);
    return NULL;
}

static enum ppn_error fill_from_folder(struct fetch *fetch)
{
    struct restic_job *job = fetch->job;
    pthread_t thread;
    int pair[2];
    if (begin_disk(fetch) != PPN_OK)
        return job->failure.code;
    if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, pair) != 0)
        return restic_local_failure(job, RESTORE);
    struct dumping dumping = {*job, pair[1]};
    json_auto_t *answer = json_copy(job->answer); /* the threads must not share it */
    dumping.job.answer = answer;
    errno = pthread_create(&thread, NULL, dump_and_shut, &dumping);
    bool runs = errno == 0;
    enum ppn_error error = runs ? read_archive(fetch, pair[0]) : restic_local_failure(job, RESTORE);
    close(pair[0]);
    if (runs)
        (void)pthread_join(thread, NULL);
    close(pair[1]);
    if (error == PPN_ERROR_CLOSED && dumping.job.failure.code != PPN_OK)
        job->failure = dumping.job.failure;
    return job->failure.code;
}

enum ppn_error restic_job_fetch(struct restic_job *job)
{
    if (restic_job_describe(job) != PPN_OK)
        return job->failure.code;
    bool as_archive = job->folder >= 0 || accepts_damage(job);
    enum ppn_error error = make_disk(job, as_archive ? fill_from_folder : fill_from_server);
    restic_job_tidy(job);
    return error;
}

/* ---- from the folder of another machine ---- */

/* The disk's size is needed first, so the manifest goes before the archive, after its own size. */
enum ppn_error restic_job_dump(struct restic_job *job)
{
    if (restic_job_describe(job) != PPN_OK)
        return job->failure.code;
    char *text = json_dumps(json_object_get(job->answer, "manifest"), JSON_COMPACT);
    size_t size = text != NULL ? strlen(text) : 0;
    uint32_t prefix = htobe32((uint32_t)size);
    bool sent = size > 0 && send(RESTIC_STREAM_FD, &prefix, sizeof(prefix), MSG_NOSIGNAL) > 0 &&
                send(RESTIC_STREAM_FD, text, size, MSG_NOSIGNAL) == (ssize_t)size;
    free(text);
    return sent ? write_archive(job, RESTIC_STREAM_FD) : cut_off(job);
}

static enum ppn_error fill_from_stream(struct fetch *fetch)
{
    uint32_t prefix;
    if (!os_read_all(RESTIC_STREAM_FD, &prefix, sizeof(prefix)))
        return cut_off(fetch->job);
    size_t size = be32toh(prefix);
    if (size > sizeof(fetch->bytes))
        return damaged(fetch->job, "its manifest makes no sense");
    if (!os_read_all(RESTIC_STREAM_FD, fetch->bytes, size))
        return cut_off(fetch->job);
    if (take_manifest(fetch->job, ppn_slice(fetch->bytes, size)) != PPN_OK ||
        begin_disk(fetch) != PPN_OK)
        return fetch->job->failure.code;
    return read_archive(fetch, RESTIC_STREAM_FD);
}

enum ppn_error restic_job_unpack(struct restic_job *job)
{
    return make_disk(job, fill_from_stream);
}
