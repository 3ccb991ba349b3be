// SPDX-License-Identifier: ISC
#include "daemon/serve.h"

#include <stdio.h>
#include <stdlib.h>

#include "api/api_server.h"
#include "lib/os/os_space.h"
#include "lib/os/os_stream.h"
#include "node/api/sealed.h"
#include "node/pool/flows.h"
#include "node/pool/pool.h"
#include "services/history/history_requests.h"

struct node_serve {
    const struct node_flows *flows;
    struct api_backend backend, admin_backend;
    struct api_server *server, *admin_server;
    char admin_socket[OS_UNIX_PATH_MAX + 1];
};

const char *node_serve_admin_socket(const struct node_serve *serve)
{
    return serve->admin_socket;
}

enum ppn_error node_serve_open(struct node_flows *flows,
                               void (*handler)(void *flows, struct api_request *request),
                               struct node_serve **out, struct ppn_failure *failure)
{
    struct node_serve *serve = calloc(1, sizeof(*serve));
    if (serve == NULL)
        return ppn_fail(failure, PPN_ERROR_NO_MEMORY, "out of memory");
    struct api_server_config config = {
        .path = flows->pool->options.socket, .group = "ppn", .backend = &serve->backend};
    serve->flows = flows;
    flows->backend = &serve->backend;
    serve->backend = (struct api_backend){.context = flows,
                                          .serve = handler,
                                          .check_sealed = node_sealed_check_route,
                                          .began = node_requests_began,
                                          .ended = node_requests_ended};
    serve->admin_backend = (struct api_backend){.context = flows,
                                                .socket = API_SOCKET_ADMINS,
                                                .serve = handler,
                                                .check_sealed = node_sealed_check_route};
    *out = serve;
    enum ppn_error error = api_server_open(flows->pool->loop, &config, &serve->server, failure);
    if (error != PPN_OK)
        return error;
    os_space_share(flows->pool->options.socket);
    int size = snprintf(serve->admin_socket, sizeof(serve->admin_socket), "%s%s",
                        flows->pool->options.socket, ".admin");
    if (size < 0 || (size_t)size >= sizeof(serve->admin_socket))
        return ppn_fail(failure, PPN_ERROR_TOO_BIG,
                        "the path of the socket is too long: %s.admin does not fit",
                        flows->pool->options.socket);
    config =
        (struct api_server_config){.path = serve->admin_socket, .backend = &serve->admin_backend};
    return api_server_open(flows->pool->loop, &config, &serve->admin_server, failure);
}

void node_serve_close(struct node_serve *serve)
{
    if (serve == NULL)
        return;
    api_server_close(serve->server);
    api_server_close(serve->admin_server);
    free(serve);
}
