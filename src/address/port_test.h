// SPDX-License-Identifier: ISC
#pragma once

/* Tests which of a member's ports this machine can reach at one address. A UDP port gets a path
 * PING, which only the member can answer. A TCP port gets an empty connection.
 *
 * A member chooses its own address and ports. So that it cannot scan this machine's network, a private
 * or on-link address gets a connection only after the member has answered there. */

#include "address/core/ports.h"
#include "node/mesh/mesh.h"
#include "node/pool/flows.h"

/* A member's profile, with a relay port only if it has the right to relay. All zero if unknown. */
struct ppn_profile address_profile(const struct node_pool *pool, const struct ppn_node_id *id);

/* The caller embeds this struct, zeroed, and sets the fields of the first group. */
struct port_test {
    const struct node_flows *flows;
    struct ppn_node_id member;
    void *context;
    void (*done)(void *context); /* called from the loop; it may free the test */

    struct ppn_endpoint at;
    struct address_ports ports;
    uint32_t tested, open; /* sets of ports. UDP is not tested without raw sockets */
    bool running;

    uint32_t rounds;
    uint64_t nonce; /* of the first port; the others follow */
    struct os_timer timer;
    struct node_mesh_listener listener;
    struct port_dial {
        struct port_test *test;
        struct os_stream *stream;
    } dials[ADDRESS_PORTS];
};

/* `at` is the member's mesh port. The test ends as soon as all ports have answered, or after about
 * four seconds. */
void port_test_start(struct port_test *test, const struct ppn_endpoint *at);
/* No callback follows. Does nothing unless it is running. */
void port_test_stop(struct port_test *test);
