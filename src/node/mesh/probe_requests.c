// SPDX-License-Identifier: ISC
#include "node/mesh/probe_requests.h"

#include <stdlib.h>
#include <string.h>

#include "lib/base/assert.h"
#include "lib/base/limits.h"
#include "node/pool/pool.h"
#include "lib/os/os_udp.h"
#include "pool/wire/path.h"

struct node_probe_requests {
    const struct node_pool *pool;
    struct node_probe_requests_config config;
    struct os_udp *udp;
};

/* A VM's address is in its node's /96, but it is not the node. */
static void on_receive(void *context, const struct ppn_endpoint *from, struct ppn_slice datagram)
{
    struct node_probe_requests *requests = context;
    struct ppn_node_id by;
    uint8_t address[16];
    bool moved;
    if (from->port == PPN_PORT_PROBE_REQUEST && /* other users of that machine have other ports */
        node_member_by_address(requests->pool, from->address, &by) &&
        node_member_address(requests->pool, &by, address) &&
        memcmp(address, from->address, sizeof(address)) == 0 &&
        wire_path_probe_request_decode(datagram, &moved) == PPN_OK)
        requests->config.received(requests->config.context, &by, moved);
}

void node_probe_requests_send(struct node_probe_requests *requests, const struct ppn_node_id *to,
                              bool moved)
{
    uint8_t bytes[WIRE_PATH_PROBE_REQUEST_SIZE];
    struct ppn_endpoint endpoint = {.port = PPN_PORT_PROBE_REQUEST};
    if (requests == NULL || !node_member_address(requests->pool, to, endpoint.address))
        return;
    wire_path_probe_request_encode(moved, bytes);
    (void)os_udp_send(requests->udp, &endpoint, ppn_slice(bytes, sizeof(bytes)));
}

enum ppn_error node_probe_requests_open(const struct node_pool *pool,
                                        const struct node_probe_requests_config *config,
                                        struct node_probe_requests **out,
                                        struct ppn_failure *failure)
{
    PPN_ASSERT(config->received != NULL);
    struct node_probe_requests *requests = calloc(1, sizeof(*requests));
    if (requests == NULL)
        return ppn_fail(failure, PPN_ERROR_NO_MEMORY, "out of memory");
    struct os_udp_config udp = {.bind.port = PPN_PORT_PROBE_REQUEST,
                                .interface = pool->options.interface,
                                .freebind = true,
                                .on_receive = on_receive,
                                .context = requests};
    memcpy(udp.bind.address, pool->mesh_address, sizeof(udp.bind.address));
    requests->pool = pool;
    requests->config = *config;
    enum ppn_error error = os_udp_open(pool->loop, &udp, &requests->udp, failure);
    if (error != PPN_OK) {
        free(requests);
        return error;
    }
    *out = requests;
    return PPN_OK;
}

void node_probe_requests_close(struct node_probe_requests *requests)
{
    if (requests == NULL)
        return;
    os_udp_close(requests->udp);
    free(requests);
}
