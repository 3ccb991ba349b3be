// SPDX-License-Identifier: ISC
#include "node/images/chunk_server.h"

#include <fcntl.h>
#include <stdlib.h>
#include <sys/queue.h>

#include "lib/os/os_delete.h"
#include "lib/os/os_sparse.h"
#include "lib/os/os_worker.h"

struct request {
    struct node_chunk_server *server;
    TAILQ_ENTRY(request) link;
    struct node_exchange exchange;
    struct wire_image_want want;
    bool allowed;
};

/* The chunk that the thread reads. */
struct reading {
    struct request *request; /* NULL if the request ended during the read */
    char path[IMAGE_PATH_MAX + 1];
    struct wire_image_data data;
    bool failed;
    uint8_t bytes[WIRE_IMAGE_CHUNK_MAX];
};

struct node_chunk_server {
    struct os_loop *loop;
    struct image_store *store;
    struct image_shares *shares;
    struct os_worker *worker; /* created for the first request */
    struct os_closure next;
    TAILQ_HEAD(, request) requests; /* the oldest first */
    struct reading *reading;
};

static void forget(struct request *request)
{
    struct node_chunk_server *server = request->server;
    TAILQ_REMOVE(&server->requests, request, link);
    if (server->reading != NULL && server->reading->request == request)
        server->reading->request = NULL;
    node_exchange_close(&request->exchange, false, PPN_OK, NULL);
    free(request);
}

/* Sends IMAGE_NONE if `data` is NULL. A peer that gets no answer asks another member. */
static void answer(struct request *request, const struct wire_image_data *data)
{
    struct wire_peer_frame frame = {.kind = WIRE_PEER_IMAGE_NONE,
                                    .image_none = {request->want.hash, PPN_ERROR_NOT_FOUND}};
    if (data != NULL)
        frame = (struct wire_peer_frame){.kind = WIRE_PEER_IMAGE_DATA, .image_data = *data};
    (void)!node_exchange_send(&request->exchange, &frame);
    forget(request);
}

static void read_chunk(void *context)
{
    struct reading *reading = ((struct node_chunk_server *)context)->reading;
    int fd = open(reading->path, O_RDONLY | O_NOFOLLOW | O_CLOEXEC);
    reading->failed = fd < 0 || os_sparse_read(fd, reading->data.offset, reading->bytes,
                                               reading->data.bytes.size) != 0;
    if (fd >= 0)
        os_close_gently(fd);
}

static void on_read(void *context, bool cancelled)
{
    struct node_chunk_server *server = context;
    struct reading *reading = server->reading;
    if (reading->request != NULL)
        answer(reading->request, cancelled || reading->failed ? NULL : &reading->data);
    free(reading);
    server->reading = NULL;
    os_defer(server->loop, &server->next);
}

static bool start_reading(struct node_chunk_server *server, struct request *request)
{
    const struct wire_image_want *want = &request->want;
    const struct image *image = image_store_intact(server->store, &want->hash);
    if (!request->allowed || image == NULL || want->offset >= image->facts.file_bytes ||
        (server->worker == NULL &&
         os_worker_open(server->loop, 1, &server->worker, NULL) != PPN_OK))
        return false;
    struct reading *reading = malloc(sizeof(*reading));
    if (reading == NULL)
        return false;
    uint64_t left = image->facts.file_bytes - want->offset;
    reading->request = request;
    reading->data = (struct wire_image_data){
        want->hash, want->offset, image->facts.file_bytes,
        ppn_slice(reading->bytes, left < want->length ? (size_t)left : want->length)};
    image_store_path(server->store, image, reading->path);
    server->reading = reading;
    if (os_worker_submit(server->worker, read_chunk, on_read, server) != PPN_OK)
        on_read(server, true);
    return true;
}

static void serve_next(void *context)
{
    struct node_chunk_server *server = context;
    for (struct request *request = TAILQ_FIRST(&server->requests), *next = NULL;
         request != NULL && server->reading == NULL; request = next) {
        next = TAILQ_NEXT(request, link);
        if (!node_exchange_congested(&request->exchange) && !start_reading(server, request))
            answer(request, NULL);
    }
}

static void on_drain(void *context)
{
    struct request *request = context;
    os_defer(request->server->loop, &request->server->next);
}

static void on_frame(void *context, const struct wire_peer_frame *)
{
    forget(context);
}

static void on_end(void *context, enum ppn_error, const char *)
{
    forget(context);
}

void node_chunk_server_frame(struct node_chunk_server *server, struct node_link *link,
                             const struct wire_peer_frame *frame)
{
    struct request *request = calloc(1, sizeof(*request));
    if (request == NULL)
        return;
    request->server = server;
    request->want = frame->image_want;
    request->allowed =
        image_shares_allow(server->shares, node_link_peer(link), &request->want.hash);
    request->exchange = (struct node_exchange){
        .context = request, .on_frame = on_frame, .on_end = on_end, .on_drain = on_drain};
    if (node_exchange_accept(link, frame, &request->exchange, ppn_ns(0)) != PPN_OK) {
        free(request);
        return;
    }
    TAILQ_INSERT_TAIL(&server->requests, request, link);
    os_defer(server->loop, &server->next);
}

struct node_chunk_server *node_chunk_server_new(struct os_loop *loop, struct image_store *store,
                                                struct image_shares *shares)
{
    struct node_chunk_server *server = calloc(1, sizeof(*server));
    if (server == NULL)
        return NULL;
    server->loop = loop;
    server->store = store;
    server->shares = shares;
    TAILQ_INIT(&server->requests);
    os_closure_init(&server->next, serve_next, server);
    return server;
}

void node_chunk_server_free(struct node_chunk_server *server)
{
    if (server == NULL)
        return;
    for (struct request *request = TAILQ_FIRST(&server->requests), *next = NULL; request != NULL;
         request = next) {
        next = TAILQ_NEXT(request, link);
        forget(request);
    }
    os_worker_close(server->worker);
    os_defer_cancel(server->loop, &server->next);
    free(server);
}
