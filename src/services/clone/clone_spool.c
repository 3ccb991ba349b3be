// SPDX-License-Identifier: ISC
#include "services/clone/clone_spool.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

#include "lib/os/os_delete.h"
#include "lib/os/os_sparse.h"
#include "node/transfer/tunnel.h"
#include "services/clone/clone_disk.h"
#include "services/clone/clone_job.h"
#include "vm/host/damage/vm_flatten.h"

enum {
    VERSION = 1,
    CHUNK_BYTES = 1024 * 1024,
    WINDOW_BYTES = 32 * CHUNK_BYTES,
    /* After a power cut this much of a file's end may be garbage, so it is received again. */
    DOUBTFUL_BYTES = 4 * OS_SPARSE_FLUSH_BYTES,
    EXPECT_AGAIN_MS = 1000
};

/* One connection's file and buffer. */
struct chunk {
    struct node_job job;
    struct node_spool *spool;
    struct os_sparse file;
    enum vm_manifest_file which;
    uint64_t offset;
    uint64_t start; /* the offset of the file's first byte; 0 unless it is the window of a disk */
    size_t size, sent;
    bool writes, cut_back;
    uint8_t bytes[CHUNK_BYTES];
};

/* The state of the current connection. It returns to NO_CONNECTION when the connection is closed,
 * and a new connection restarts it at REQUEST. */
enum phase {
    NO_CONNECTION,
    REQUEST,    /* the client's request is being read, which selects one of the next phases */
    RECEIVING,  /* an import: each full chunk is written by a worker */
    LAST_CHUNK, /* the client has stopped sending; the rest is written, and the size is reported */
    SENDING,    /* an export: each chunk is read by a worker, and then sent */
    FLATTENING  /* an export: ppn-flatten writes the disk directly to the connection */
};

struct node_spool {
    struct node_spool_config config;
    char directory[OS_PATH_MAX];
    uint64_t have[VM_MANIFEST_FILES];
    struct os_timer idle, expect;
    struct node_tunnel *expected, *tunnel;
    enum phase phase;
    int fd;
    struct os_io io;
    uint8_t request[NODE_SPOOL_REQUEST_BYTES];
    size_t request_size;
    struct chunk *chunk;
    /* a thread is using the chunk; the next connection waits, to keep writes in order */
    bool working;
};

struct ppn_hash node_spool_key(const struct ppn_request_id *task)
{
    return node_transfer_key("task-files", task, 0);
}

void node_spool_request(bool writes, enum vm_manifest_file file, uint64_t offset,
                        uint8_t bytes[static NODE_SPOOL_REQUEST_BYTES])
{
    struct ppn_writer writer = ppn_writer(bytes, NODE_SPOOL_REQUEST_BYTES);
    ppn_write_u8(&writer, VERSION);
    ppn_write_u8(&writer, writes);
    ppn_write_u8(&writer, (uint8_t)file);
    ppn_write_u64(&writer, offset);
}

const struct ppn_node_id *node_spool_asker(const struct node_spool *spool)
{
    return &spool->config.asker;
}

bool node_spool_receives(const struct node_spool *spool)
{
    return spool->config.receives;
}

const char *node_spool_file_name(const struct node_spool *spool, enum vm_manifest_file file)
{
    return spool->config.disk != NULL && file == VM_MANIFEST_DISK ? VM_MANIFEST_RAW_DISK
                                                                  : vm_manifest_file_name(file);
}

uint64_t node_spool_size(const struct node_spool *spool, enum vm_manifest_file file)
{
    return spool->have[file];
}

static void hang_up(struct node_spool *spool)
{
    if (spool->phase == NO_CONNECTION)
        return;
    vm_flatten_stop(spool->config.flat);
    os_io_stop(&spool->io);
    if (spool->tunnel == NULL)
        (void)close(spool->fd);
    node_tunnel_close(spool->tunnel);
    spool->tunnel = NULL;
    spool->phase = NO_CONNECTION;
}

/* ---- the file ---- */

/* Reads or writes the chunk in a worker thread. The first write of a connection truncates the file
 * at its offset, because later bytes are skipped if they are zeros. */
static bool move_chunk(struct node_job *job)
{
    struct chunk *chunk = (struct chunk *)job;
    int fd = chunk->file.fd, number = 0;
    uint64_t at = chunk->offset - chunk->start;
    if (!chunk->writes)
        number = os_sparse_read(fd, at, chunk->bytes, chunk->size);
    else if (!chunk->cut_back)
        number = os_truncate_gently(fd, at);
    chunk->cut_back = true;
    if (chunk->writes && number == 0)
        number = os_sparse_write(&chunk->file, at, ppn_slice(chunk->bytes, chunk->size));
    if (chunk->writes && number == 0 && ftruncate(fd, (off_t)(at + chunk->size)) != 0)
        number = errno;
    if (number != 0)
        (void)ppn_fail(&job->failure, os_errno(number), "cannot copy %s: %s",
                       vm_manifest_file_name(chunk->which), strerror(number));
    return false;
}

static void release_chunk(struct node_job *job)
{
    os_close_gently(((struct chunk *)job)->file.fd);
}

static void work(struct node_spool *spool)
{
    os_io_want(&spool->io, 0);
    spool->working = true;
    node_job_start(&spool->chunk->job, spool->config.pool);
}

static bool announce(struct node_spool *spool, uint64_t size)
{
    uint8_t bytes[NODE_SPOOL_ANSWER_BYTES];
    struct ppn_writer writer = ppn_writer(bytes, sizeof(bytes));
    ppn_write_u64(&writer, size);
    return send(spool->fd, bytes, sizeof(bytes), MSG_NOSIGNAL) == (ssize_t)sizeof(bytes);
}

static void on_written(struct node_spool *spool)
{
    const struct node_spool_config *config = &spool->config;
    struct chunk *chunk = spool->chunk;
    chunk->offset += chunk->size;
    chunk->size = 0;
    spool->have[chunk->which] =
        config->disk != NULL ? node_clone_disk_filled(config->disk) : chunk->offset;
    config->progress(config->context, spool->have[VM_MANIFEST_DISK],
                     config->sizes[VM_MANIFEST_DISK]);
    if (spool->phase == LAST_CHUNK) {
        (void)announce(spool, spool->have[chunk->which]); /* the buffer is empty */
        hang_up(spool);
    }
    if ((spool->phase == NO_CONNECTION || config->disk != NULL) &&
        memcmp(spool->have, config->sizes, sizeof(spool->have)) == 0)
        config->done(config->context, NULL);
}

/* Resumes the connection after the work on a chunk has ended. */
static void advance(struct node_spool *spool, struct ppn_failure failure)
{
    spool->working = false;
    os_timer_after(&spool->idle, ppn_seconds(NODE_SPOOL_IDLE_S));
    if (spool->phase != NO_CONNECTION)
        os_io_want(&spool->io, spool->phase == SENDING ? OS_WRITABLE : OS_READABLE);
    if (failure.code != PPN_OK)
        spool->config.done(spool->config.context, &failure);
    else if (spool->chunk->writes)
        on_written(spool);
}

static void on_window(void *context, const struct ppn_failure *failure)
{
    struct node_spool *spool = context;
    spool->chunk->start = spool->chunk->offset + spool->chunk->size;
    spool->chunk->cut_back = false;
    advance(spool, failure != NULL ? *failure : (struct ppn_failure){0});
}

/* For a raw disk, chunks collect in a window, which is written when it is full or the client has
 * stopped sending. */
static void on_chunk(struct node_job *job)
{
    struct chunk *chunk = (struct chunk *)job;
    struct node_spool *spool = chunk->spool;
    if (job->failure.code == PPN_OK && spool->config.disk != NULL &&
        (spool->phase == LAST_CHUNK || chunk->offset + chunk->size - chunk->start >= WINDOW_BYTES))
        node_clone_disk_write(spool->config.disk, chunk->file.fd, chunk->start, on_window, spool);
    else
        advance(spool, job->failure);
}

/* ---- the connection ---- */

static bool would_block(ssize_t result)
{
    return result < 0 && (errno == EAGAIN || errno == EINTR);
}

static bool open_file(const struct node_spool *spool, enum vm_manifest_file file, int *fd,
                      struct ppn_failure *failure)
{
    bool writes = spool->config.receives;
    if (spool->config.disk == NULL)
        return os_file_open_beneath(spool->directory, vm_manifest_file_name(file),
                                    writes ? O_RDWR | O_CREAT : O_RDONLY, writes ? 0600 : 0, fd,
                                    failure) == PPN_OK;
    *fd = memfd_create("window", MFD_CLOEXEC);
    return *fd >= 0;
}

static bool open_chunk(struct node_spool *spool, enum vm_manifest_file file, uint64_t offset)
{
    struct chunk *chunk = calloc(1, sizeof(*chunk));
    struct ppn_failure failure = {.code = PPN_ERROR_NO_MEMORY, .text = "out of memory"};
    if (chunk == NULL || !open_file(spool, file, &chunk->file.fd, &failure)) {
        free(chunk);
        spool->config.done(spool->config.context, &failure);
        return false;
    }
    chunk->job = (struct node_job){.run = move_chunk, .done = on_chunk, .release = release_chunk};
    chunk->spool = spool;
    chunk->file.use = spool->config.use;
    chunk->which = file;
    chunk->offset = offset;
    chunk->start = spool->config.disk != NULL ? offset : 0;
    chunk->writes = spool->config.receives;
    node_job_drop(spool->chunk != NULL ? &spool->chunk->job : NULL);
    spool->chunk = chunk;
    return true;
}

static bool may_begin_at(const struct node_spool *spool, enum vm_manifest_file file,
                         uint64_t offset)
{
    if (spool->config.disk == NULL)
        return offset <= spool->have[file];
    return offset >= spool->have[file] && offset <= spool->config.sizes[file] &&
           offset % IMAGE_SECTOR == 0;
}

static void on_flattened(void *context, const struct vm_flatten_result *,
                         const struct ppn_failure *failure)
{
    struct node_spool *spool = context;
    hang_up(spool);
    os_timer_after(&spool->idle, ppn_seconds(NODE_SPOOL_IDLE_S));
    if (failure != NULL && failure->code != PPN_ERROR_CLOSED)
        spool->config.done(spool->config.context, failure);
}

static void flatten(struct node_spool *spool, uint64_t offset)
{
    struct ppn_failure failure;
    spool->phase = FLATTENING;
    os_io_want(&spool->io, 0);
    if (!announce(spool, spool->have[VM_MANIFEST_DISK] - offset) ||
        vm_flatten_send(spool->config.flat, spool->fd, offset, on_flattened, spool, &failure))
        hang_up(spool);
}

static void take_request(struct node_spool *spool)
{
    const uint8_t *request = spool->request;
    enum vm_manifest_file file = request[2];
    uint64_t offset = ppn_read_u64(request + 3);
    if (request[0] != VERSION || request[1] != spool->config.receives ||
        file >= VM_MANIFEST_FILES || spool->config.sizes[file] == 0 ||
        !may_begin_at(spool, file, offset)) {
        hang_up(spool);
        return;
    }
    if (file == VM_MANIFEST_DISK && spool->config.flat != NULL) {
        flatten(spool, offset);
        return;
    }
    if (!open_chunk(spool, file, offset))
        return;
    spool->phase = spool->config.receives ? RECEIVING : SENDING;
    if (spool->config.receives)
        return;
    if (announce(spool, spool->have[file] - offset))
        os_io_want(&spool->io, OS_WRITABLE);
    else
        hang_up(spool);
}

static void read_request(struct node_spool *spool)
{
    ssize_t got = read(spool->fd, spool->request + spool->request_size,
                       sizeof(spool->request) - spool->request_size);
    if (got > 0)
        spool->request_size += (size_t)got;
    else if (!would_block(got))
        hang_up(spool);
    if (spool->request_size == sizeof(spool->request))
        take_request(spool);
}

static void receive(struct node_spool *spool)
{
    struct chunk *chunk = spool->chunk;
    ssize_t got = read(spool->fd, chunk->bytes + chunk->size, CHUNK_BYTES - chunk->size);
    if (would_block(got))
        return;
    chunk->size += got > 0 ? (size_t)got : 0;
    if (chunk->size > spool->config.sizes[chunk->which] - chunk->offset) {
        hang_up(spool);
        return;
    }
    if (got <= 0)
        spool->phase = LAST_CHUNK;
    if (got <= 0 || chunk->size == CHUNK_BYTES)
        work(spool);
}

static void send_more(struct node_spool *spool)
{
    struct chunk *chunk = spool->chunk;
    if (chunk->sent < chunk->size) {
        ssize_t sent =
            send(spool->fd, chunk->bytes + chunk->sent, chunk->size - chunk->sent, MSG_NOSIGNAL);
        if (sent > 0)
            chunk->sent += (size_t)sent;
        else if (!would_block(sent))
            hang_up(spool);
        return;
    }
    chunk->offset += chunk->size;
    uint64_t left = spool->have[chunk->which] - chunk->offset;
    chunk->size = left < CHUNK_BYTES ? (size_t)left : CHUNK_BYTES;
    chunk->sent = 0;
    if (left > 0)
        work(spool);
    else
        hang_up(spool);
}

static void on_io(void *context, unsigned)
{
    struct node_spool *spool = context;
    if (spool->phase == REQUEST)
        read_request(spool);
    else if (spool->phase == RECEIVING)
        receive(spool);
    else if (spool->phase == SENDING)
        send_more(spool);
}

static void adopt(struct node_spool *spool, int fd, struct node_tunnel *tunnel)
{
    hang_up(spool);
    spool->fd = fd;
    spool->tunnel = tunnel;
    spool->phase = REQUEST;
    spool->request_size = 0;
    os_io_init(&spool->io, spool->config.pool->loop, fd, on_io, spool);
    if (!spool->working)
        os_io_want(&spool->io, OS_READABLE);
}

int node_spool_connect(struct node_spool *spool)
{
    int pair[2];
    if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0, pair) != 0)
        return -1;
    adopt(spool, pair[0], NULL);
    return pair[1];
}

static void on_tunnel(void *context, int fd, const struct ppn_failure *failure)
{
    struct node_spool *spool = context;
    struct node_tunnel *tunnel = spool->expected;
    spool->expected = NULL;
    os_timer_after(&spool->expect, ppn_ms(failure != NULL ? EXPECT_AGAIN_MS : 0));
    if (failure != NULL)
        node_tunnel_close(tunnel);
    else
        adopt(spool, fd, tunnel);
}

/* Waits for the next tunnel from the requesting member, which may reconnect at any time. */
static void expect(void *context)
{
    struct node_spool *spool = context;
    struct node_tunnel_config config = {.key = node_spool_key(&spool->config.task),
                                        .peer = spool->config.asker,
                                        .timeout = ppn_seconds(NODE_SPOOL_IDLE_S),
                                        .context = spool,
                                        .ready = on_tunnel};
    struct ppn_failure failure;
    if (node_tunnel_expect(spool->config.transfers, &config, &spool->expected, &failure) != PPN_OK)
        os_timer_after(&spool->expect, ppn_ms(EXPECT_AGAIN_MS));
}

static void on_idle(void *context)
{
    struct node_spool *spool = context;
    struct ppn_failure failure;
    if (spool->phase == FLATTENING) { /* ppn-flatten exits on its own if no data moves */
        os_timer_after(&spool->idle, ppn_seconds(NODE_SPOOL_IDLE_S));
        return;
    }
    (void)ppn_fail(&failure, PPN_ERROR_TIMEOUT, "no data arrived for %d minutes",
                   NODE_SPOOL_IDLE_S / 60);
    spool->config.done(spool->config.context, &failure);
}

static uint64_t trusted_size(const struct node_spool *spool, enum vm_manifest_file file)
{
    char path[OS_PATH_MAX];
    struct stat about;
    if (os_path_join(path, sizeof(path), spool->directory, vm_manifest_file_name(file)) != PPN_OK ||
        stat(path, &about) != 0 || about.st_size < DOUBTFUL_BYTES ||
        (uint64_t)about.st_size > spool->config.sizes[file])
        return 0;
    return (uint64_t)about.st_size - DOUBTFUL_BYTES;
}

struct node_spool *node_spool_open(const struct node_spool_config *config)
{
    struct node_spool *spool = calloc(1, sizeof(*spool));
    if (spool == NULL)
        return NULL;
    spool->config = *config;
    (void)ppn_text_copy(spool->directory, sizeof(spool->directory), config->directory);
    for (enum vm_manifest_file file = 0; file < VM_MANIFEST_FILES; file++)
        spool->have[file] = config->receives ? trusted_size(spool, file) : config->sizes[file];
    if (config->disk != NULL)
        spool->have[VM_MANIFEST_DISK] = node_clone_disk_filled(config->disk);
    os_timer_init(&spool->idle, config->pool->loop, on_idle, spool);
    os_timer_init(&spool->expect, config->pool->loop, expect, spool);
    os_timer_after(&spool->idle, ppn_seconds(NODE_SPOOL_IDLE_S));
    if (!ppn_node_id_equal(&config->asker, &config->pool->identity.id))
        os_timer_after(&spool->expect, ppn_ms(0));
    return spool;
}

void node_spool_close(struct node_spool *spool)
{
    if (spool == NULL)
        return;
    hang_up(spool);
    node_tunnel_close(spool->expected);
    node_job_drop(spool->chunk != NULL ? &spool->chunk->job : NULL);
    os_timer_stop(&spool->idle);
    os_timer_stop(&spool->expect);
    free(spool);
}
