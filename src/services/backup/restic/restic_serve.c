// SPDX-License-Identifier: ISC
/* Serves the disk of a backup by NBD, and fetches only the pieces that are read. Its progress is the
 * amount of distinct data that it has verified.
 *
 * If the repository is remote, each cache miss costs a run of restic. So this code reads ahead
 * while the reads are sequential, and a restore test first downloads the pieces that the VM's
 * previous test needed. */

#include <fcntl.h>
#include <poll.h>
#include <stdio.h>
#include <unistd.h>

#include "lib/base/json.h"
#include "lib/base/number.h"
#include "lib/os/os_file.h"
#include "services/backup/restic/restic_child.h"
#include "services/backup/restic/restic_source.h"
#include "vm/stream/vm_nbd_server.h"

enum { CACHED = 96, READ_AHEAD_MAX = 32 };

struct server {
    uint32_t next, ahead; /* the piece after the last download, and the size of that download */
    uint32_t oldest;      /* the slot that is filled next */
    struct slot {
        bool filled;
        uint32_t number;
        uint8_t bytes[RESTIC_PIECE_BYTES + 1];
    } slots[CACHED];

    int profile; /* a file with the numbers of the pieces in the order of their first use, or -1 */
    uint32_t verified_count;
    bool verified[RESTIC_PIECES_MAX];
    struct restic_source source;
};

static const struct slot *cached(const struct server *server, uint32_t number)
{
    for (const struct slot *slot = server->slots; slot < server->slots + CACHED; slot++) {
        if (slot->filled && slot->number == number)
            return slot;
    }
    return NULL;
}

static bool exists(const struct server *server, uint32_t number)
{
    return number < server->source.pieces.end &&
           !vm_checksum_is_zero(&server->source.pieces.checksums[number]);
}

/* Failures are ignored, because damage in a piece that nobody reads must not end the job. */
static void prefetch(struct server *server, uint32_t *numbers, uint32_t count)
{
    struct restic_source *source = &server->source;
    uint32_t most = restic_source_batch_max(source), wanted = 0;

    for (uint32_t i = 0; i < count && wanted < most; i++)
        if (exists(server, numbers[i]) && cached(server, numbers[i]) == NULL &&
            !restic_source_is_ready(source, numbers[i]))
            numbers[wanted++] = numbers[i];

    if (wanted > 1 && restic_source_prefetch(source, numbers, wanted) != PPN_OK)
        source->job->failure = (struct ppn_failure){0};
}

static void read_ahead(struct server *server, uint32_t first)
{
    uint32_t numbers[READ_AHEAD_MAX];

    if (first != server->next || server->ahead == 0)
        server->ahead = 1;
    else if (server->ahead < READ_AHEAD_MAX)
        server->ahead *= 2;
    server->next = first + server->ahead;

    for (uint32_t i = 0; i < server->ahead; i++)
        numbers[i] = first + i;
    prefetch(server, numbers, server->ahead);
}

static void open_profile(struct server *server)
{
    const char *vm = restic_job_text(server->source.job, "boots");
    uint32_t numbers[RESTIC_BATCH_PIECES];
    char path[RESTIC_PIECE_PATH];
    if (vm[0] == '\0' || server->source.direct)
        return;

    (void)snprintf(path, sizeof(path), "tmp/boot-%s", vm);
    server->profile = open(path, O_RDWR | O_CREAT | O_CLOEXEC, 0600);
    ssize_t size = server->profile >= 0 ? pread(server->profile, numbers, sizeof(numbers), 0) : 0;
    if (size > 0)
        prefetch(server, numbers, (uint32_t)((size_t)size / sizeof(*numbers)));
}

static void count_verified(struct server *server, uint32_t number)
{
    if (server->verified[number])
        return;

    server->verified[number] = true;
    if (server->verified_count++ < RESTIC_BATCH_PIECES && server->profile >= 0)
        (void)!os_write_all(server->profile, &number, sizeof(number));
    restic_progress((uint64_t)server->verified_count << RESTIC_PIECE_BITS,
                    (uint64_t)server->source.count << RESTIC_PIECE_BITS);
}

/* Returns NULL after a failure. */
static const struct slot *load(struct server *server, uint32_t number)
{
    struct restic_source *source = &server->source;
    struct slot *slot = &server->slots[server->oldest++ % CACHED];

    restic_report_waiting(true);
    if (!restic_source_is_ready(source, number))
        read_ahead(server, number);
    if (restic_source_read(source, number, slot->bytes) != PPN_OK)
        return NULL;

    struct vm_checksum sum = vm_checksum_of(ppn_slice(slot->bytes, RESTIC_PIECE_BYTES));
    if (!vm_checksum_matches(&sum, &source->pieces.checksums[number])) {
        char path[RESTIC_PIECE_PATH];
        restic_piece_path(number, &source->pieces.checksums[number], path);
        restic_add_suspects(source->job, path);
        (void)restic_job_damaged(source->job, "a piece does not match its checksum");
        return NULL;
    }

    slot->number = number;
    slot->filled = true;
    count_verified(server, number);
    restic_report_waiting(false);
    return slot;
}

static bool read_disk(void *context, uint64_t offset, uint8_t *bytes, size_t size)
{
    struct server *server = context;

    for (size_t done = 0, part; done < size; done += part) {
        uint32_t number = (uint32_t)((offset + done) >> RESTIC_PIECE_BITS);
        size_t within = (offset + done) % RESTIC_PIECE_BYTES;
        part = ppn_min(RESTIC_PIECE_BYTES - within, size - done);
        if (!exists(server, number)) {
            memset(bytes + done, 0, part);
            continue;
        }

        const struct slot *slot = cached(server, number);
        if (slot == NULL)
            slot = load(server, number);
        if (slot == NULL)
            return false;
        memcpy(bytes + done, slot->bytes + within, part);
    }
    return true;
}

enum ppn_error restic_job_serve(struct restic_job *job)
{
    if (restic_job_describe(job) != PPN_OK)
        return job->failure.code;

    const json_t *manifest = json_object_get(job->answer, "manifest");
    struct server *server = calloc(1, sizeof(*server));
    if (server == NULL)
        return ppn_fail(&job->failure, PPN_ERROR_NO_MEMORY, "out of memory");
    server->profile = -1;

    if (restic_source_open(&server->source, job) == PPN_OK) {
        open_profile(server);
        restic_report_waiting(false);
        vm_nbd_serve(RESTIC_STREAM_FD, ppn_json_count(manifest, "disk_bytes"), read_disk, server);
    }

    restic_source_close(&server->source);
    os_close(&server->profile);
    free(server);
    return job->failure.code;
}

/* This function and the next track in *owed how many bytes the NBD server has yet to send. They
 * return false at the end of the stream. */
static bool forward_request(int64_t *owed)
{
    uint8_t bytes[VM_NBD_REQUEST_BYTES];
    struct vm_nbd_request request;
    if (!os_read_all(RESTIC_READER_FD, bytes, sizeof(bytes)) ||
        !vm_nbd_request_read(bytes, &request))
        return false;

    *owed += VM_NBD_REPLY_BYTES + (int64_t)request.size;
    return os_send_all(RESTIC_STREAM_FD, bytes, sizeof(bytes));
}

static bool forward_reply(int64_t *owed)
{
    static uint8_t bytes[RESTIC_PIECE_BYTES];
    ssize_t size = read(RESTIC_STREAM_FD, bytes, sizeof(bytes));

    *owed = *owed > size ? *owed - size : 0; /* the greeting was not requested */
    return size > 0 && os_send_all(RESTIC_READER_FD, bytes, (size_t)size);
}

/* The reader must not get the tunnel itself, because it could reconnect that TCP socket to another
 * address. One thread is enough, because read requests are too few and too small to fill a
 * socket. */
enum ppn_error restic_job_forward(struct restic_job *job)
{
    struct pollfd ends[] = {{RESTIC_READER_FD, POLLIN, 0}, {RESTIC_STREAM_FD, POLLIN, 0}};
    int64_t owed = 0;

    while (poll(ends, 2, -1) > 0 &&
           (ends[0].revents != 0 ? forward_request(&owed) : forward_reply(&owed)))
        restic_report_waiting(owed > 0);
    return ppn_fail(&job->failure, PPN_ERROR_CLOSED, "the connection has ended");
}
