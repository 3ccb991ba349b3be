// SPDX-License-Identifier: ISC
/* Receives the archive of a backup (restic_archive.h), from a thread or from another machine. Each
 * piece is verified. A restore writes it straight into the qcow2 file; a restore test discards it. */

#include <endian.h>
#include <errno.h>
#include <inttypes.h>
#include <pthread.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/socket.h>
#include <unistd.h>

#include "lib/base/json.h"
#include "lib/base/step.h"
#include "lib/model/space.h"
#include "lib/os/os_file.h"
#include "services/backup/restic/restic_archive.h"
#include "services/backup/restic/restic_checkpoint.h"
#include "services/backup/restic/restic_child.h"
#include "services/backup/restic/restic_gaps.h"
#include "services/backup/restic/restic_pieces.h"
#include "vm/stream/vm_stream_file.h"

enum { TABLES_MIB = 32 }; /* space for the tables of the qcow2 file */

#define RESTORE "restore the backup"

struct fetch {
    struct restic_job *job;
    uint64_t disk_bytes;
    uint32_t count, taken;
    uint32_t first; /* the pieces with lower numbers are not needed */
    bool stores;    /* the disk's pieces are written */
    struct vm_stream_file disk;
    uint8_t bytes[RESTIC_PIECE_BYTES + 1];
    struct restic_pieces pieces;
    struct restic_gaps gaps;
};

static enum ppn_error take_manifest(struct restic_job *job, struct ppn_slice text)
{
    json_t *manifest = json_loadb((const char *)text.data, text.size, 0, NULL);
    if (json_object_set_new(job->answer, "manifest", manifest) != 0)
        return restic_job_damaged(job, "its manifest is not valid JSON");
    json_int_t version = json_integer_value(json_object_get(manifest, "version"));
    json_int_t size = json_integer_value(json_object_get(manifest, "disk_bytes"));
    json_int_t count = json_integer_value(json_object_get(manifest, "pieces"));
    if (version > RESTIC_FORMAT)
        return ppn_fail(&job->failure, PPN_ERROR_VERSION,
                        "a newer PPN made this backup: upgrade %s", job->node);
    if (version < 1 || size <= 0 || size > (json_int_t)RESTIC_PIECES_MAX * RESTIC_PIECE_BYTES ||
        count < 0 || count > RESTIC_PIECES_END)
        return restic_job_damaged(job, "its manifest is invalid");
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
        return ppn_fail(&job->failure, PPN_ERROR_INVALID, "that is not the ID of a backup");
    enum ppn_error error =
        restic_child_run(job, &(struct restic_call){.arguments = arguments}, &result);
    if (error == PPN_ERROR_CORRUPT) /* a prune may have moved the manifest's pack */
        error = restic_child_run(job, &(struct restic_call){.arguments = arguments}, &result);
    if (error != PPN_OK)
        return error == PPN_ERROR_CORRUPT ? restic_job_damaged(job, job->words) : error;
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
        return restic_job_damaged(job, "its TPM state is truncated");
    if (fd < 0)
        return PPN_OK;
    errno = ENOSPC;
    if (write(fd, piece.data, size) != (ssize_t)size || fsync(fd) != 0)
        return restic_local_failure(job, RESTORE);
    (void)json_object_set_new(job->answer, vm_firmware_state_kind(which)->name, json_true());
    return PPN_OK;
}

static void report_progress(const struct fetch *fetch)
{
    restic_progress((uint64_t)fetch->taken << RESTIC_PIECE_BITS,
                    (uint64_t)fetch->count << RESTIC_PIECE_BITS);
}

/* Verifies and stores the piece in fetch->bytes. */
static enum ppn_error take_piece(struct fetch *fetch, const char *path, uint32_t number,
                                 size_t size)
{
    struct restic_job *job = fetch->job;
    uint64_t offset = (uint64_t)number << RESTIC_PIECE_BITS;
    struct vm_checksum sum = vm_checksum_of(ppn_slice(fetch->bytes, size));
    if (size != restic_piece_size(number) ||
        !vm_checksum_matches(&sum, &fetch->pieces.checksums[number]) ||
        (number < RESTIC_FIRMWARE_PIECE && offset >= fetch->disk_bytes)) {
        restic_add_suspects(job, path);
        return restic_job_damaged(job, "a piece does not match its checksum");
    }

    fetch->taken++;
    report_progress(fetch);
    if (number >= RESTIC_FIRMWARE_PIECE)
        return take_firmware(job, (enum vm_firmware_state)(number - RESTIC_FIRMWARE_PIECE),
                             ppn_slice(fetch->bytes, size));
    if (!fetch->stores)
        return PPN_OK;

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
    if (job->files[RESTIC_DISK] < 0) {
        fetch->taken = (uint32_t)ppn_json_count(job->order, "skip_pieces");
        return PPN_OK;
    }

    /* The process of an earlier attempt may not have ended yet. */
    struct restic_checkpoint checkpoint;
    if (flock(job->files[RESTIC_DISK], LOCK_EX) != 0)
        return restic_local_failure(job, RESTORE);
    int error =
        restic_checkpoint_resume(&fetch->disk, job->files[RESTIC_DISK],
                                 restic_job_text(job, "snapshot"), fetch->disk_bytes, &checkpoint);

    fetch->disk.out.use = restic_fetch_use(job);
    fetch->stores = !restic_job_flag(job, "overlay");
    fetch->first = fetch->stores ? checkpoint.next : RESTIC_FIRMWARE_PIECE;
    fetch->taken = checkpoint.taken;
    if (error != 0 || !fetch->stores)
        return local_result(job, error);

    report_progress(fetch);
    struct os_space_use use = fetch->disk.out.use;
    uint64_t spare = ppn_disk_allowance(use.work, os_space_for(job->files[RESTIC_DISK], use));
    uint64_t fitting = (spare >> RESTIC_PIECE_BITS) + fetch->taken;
    uint64_t needed = (uint64_t)fetch->count + TABLES_MIB;
    if (fitting >= needed)
        return PPN_OK;
    return ppn_fail_with(&job->failure, PPN_ERROR_NO_SPACE, ppn_space_advice(job->node),
                         "the disk of %s is too full to " RESTORE ": it needs at least %" PRIu64
                         " MiB more; see {next}",
                         job->node, needed - fitting);
}

/* The sender has compared the names of the pieces with the manifest itself. */
static bool is_complete(const struct fetch *fetch)
{
    const struct restic_job *job = fetch->job;

    if (!job->accept_damage)
        return fetch->taken == fetch->count || restic_job_flag(job, "overlay");
    return fetch->gaps.unnamed ||
           restic_pieces_match(&fetch->pieces,
                               ppn_json_text(json_object_get(job->answer, "manifest"), "sums"),
                               NULL);
}

static enum ppn_error finish_disk(struct fetch *fetch)
{
    struct restic_job *job = fetch->job;
    if (!is_complete(fetch))
        return restic_job_damaged(job, "pieces are missing");

    if (fetch->gaps.any && json_object_set_new(job->answer, "damage",
                                               restic_gaps_json(&fetch->gaps, fetch->disk_bytes)))
        return local_result(job, ENOMEM);
    if (!fetch->stores &&
        !ppn_json_put(job->answer, "verified_bytes",
                      json_integer((json_int_t)fetch->taken << RESTIC_PIECE_BITS)))
        return local_result(job, ENOMEM);

    return local_result(job,
                        job->files[RESTIC_DISK] >= 0 ? vm_stream_file_finish(&fetch->disk) : 0);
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

/* ---- the archive ---- */

/* No checkpoint covers the firmware state, because each attempt creates those files again. */
static enum ppn_error take_checkpoint(struct fetch *fetch, uint32_t next)
{
    const struct restic_checkpoint checkpoint = {next, fetch->taken};
    if (!fetch->stores || next <= fetch->first || next >= RESTIC_FIRMWARE_PIECE)
        return PPN_OK;

    return local_result(
        fetch->job,
        restic_checkpoint_save(&fetch->disk, restic_job_text(fetch->job, "snapshot"), &checkpoint));
}

/* A piece before the checkpoint is either in the disk already, or was found to be lost. */
static enum ppn_error take_earlier_piece(struct fetch *fetch, const char *path, uint32_t number)
{
    bool has;
    int error = vm_stream_file_has(&fetch->disk, (uint64_t)number << RESTIC_PIECE_BITS, &has);

    if (!has)
        restic_gaps_add(&fetch->gaps, path);
    return local_result(fetch->job, error);
}

static enum ppn_error take_file(struct fetch *fetch, const char *path, size_t size)
{
    struct vm_checksum sum;
    uint32_t number;
    if (restic_path_number(path, RESTIC_CHECKPOINT_PREFIX, &number))
        return take_checkpoint(fetch, number);

    bool is_piece = restic_piece_parse(path, &number, &sum);
    if (is_piece) {
        if (!vm_checksum_is_zero(&fetch->pieces.checksums[number]))
            return restic_job_damaged(fetch->job, "it contains the same piece twice");
        restic_pieces_set(&fetch->pieces, number, &sum);
        if (fetch->stores && number < fetch->first)
            return take_earlier_piece(fetch, path, number);
    }

    if (size == 0 && fetch->job->accept_damage) {
        restic_gaps_add(&fetch->gaps, path);
        return PPN_OK;
    }
    return is_piece ? take_piece(fetch, path, number, size) : PPN_OK;
}

static enum ppn_error read_archive(struct fetch *fetch, int fd)
{
    uint8_t header[RESTIC_TAR_BLOCK];
    while (os_read_all(fd, header, sizeof(header))) {
        char path[RESTIC_PIECE_PATH];
        size_t size;
        /* Two blocks of zeros end an archive. */
        if (header[0] == '\0')
            return os_read_all(fd, header, sizeof(header)) ? PPN_OK
                                                           : restic_job_cut_off(fetch->job);
        if (!restic_tar_parse(header, path, &size))
            return restic_job_damaged(fetch->job, "it contains an unexpected file");
        if (!os_read_all(fd, fetch->bytes, size + -size % RESTIC_TAR_BLOCK))
            break;
        if (take_file(fetch, path, size) != PPN_OK)
            return fetch->job->failure.code;
    }
    return restic_job_cut_off(fetch->job);
}

/* ---- from this machine ---- */

struct dumping {
    struct restic_job job;
    int fd;
    uint32_t first;
};

static void *dump_and_shut(void *context)
{
    struct dumping *dumping = context;
    (void)!restic_archive_send(&dumping->job, dumping->fd, dumping->first);
    (void)shutdown(dumping->fd, SHUT_WR);
    return NULL;
}

static enum ppn_error fill_from_thread(struct fetch *fetch)
{
    struct restic_job *job = fetch->job;
    pthread_t thread;
    int pair[2];
    if (begin_disk(fetch) != PPN_OK)
        return job->failure.code;
    if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, pair) != 0)
        return restic_local_failure(job, RESTORE);
    struct dumping dumping = {*job, pair[1], fetch->first};
    json_auto_t *answer = json_copy(job->answer); /* the threads must not share it */
    dumping.job.answer = answer;
    errno = pthread_create(&thread, NULL, dump_and_shut, &dumping);
    bool runs = errno == 0;
    enum ppn_error error = runs ? read_archive(fetch, pair[0]) : restic_local_failure(job, RESTORE);
    close(pair[0]);
    if (runs)
        (void)pthread_join(thread, NULL);
    close(pair[1]);
    (void)json_object_set(job->answer, "suspects", json_object_get(answer, "suspects"));
    if (error == PPN_ERROR_CLOSED && dumping.job.failure.code != PPN_OK)
        job->failure = dumping.job.failure;
    return job->failure.code;
}

enum ppn_error restic_job_fetch(struct restic_job *job)
{
    if (restic_job_describe(job) != PPN_OK)
        return job->failure.code;
    return make_disk(job, fill_from_thread);
}

/* ---- from the folder of another machine ---- */

/* The receiver needs the disk's size first, so the stream has the manifest's length, the manifest,
 * and then the archive. The receiver replies to the manifest with the number of the first piece
 * that it needs. */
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

    uint32_t first = 0;
    if (!sent || !os_read_all(RESTIC_STREAM_FD, &first, sizeof(first)))
        return restic_job_cut_off(job);
    return restic_archive_send(job, RESTIC_STREAM_FD, be32toh(first));
}

static enum ppn_error fill_from_stream(struct fetch *fetch)
{
    uint32_t prefix;
    if (!os_read_all(RESTIC_STREAM_FD, &prefix, sizeof(prefix)))
        return restic_job_cut_off(fetch->job);
    size_t size = be32toh(prefix);
    if (size > sizeof(fetch->bytes))
        return restic_job_damaged(fetch->job, "its manifest is invalid");
    if (!os_read_all(RESTIC_STREAM_FD, fetch->bytes, size))
        return restic_job_cut_off(fetch->job);
    if (take_manifest(fetch->job, ppn_slice(fetch->bytes, size)) != PPN_OK ||
        begin_disk(fetch) != PPN_OK)
        return fetch->job->failure.code;

    uint32_t first = htobe32(fetch->first);
    if (!os_send_all(RESTIC_STREAM_FD, &first, sizeof(first)))
        return restic_job_cut_off(fetch->job);
    return read_archive(fetch, RESTIC_STREAM_FD);
}

enum ppn_error restic_job_unpack(struct restic_job *job)
{
    return make_disk(job, fill_from_stream);
}
