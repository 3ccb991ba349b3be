// SPDX-License-Identifier: ISC
#pragma once

/* Tests which of a member's ports this machine can reach at one address. A UDP port gets a path
 * PING, which only the member can answer. A TCP port gets an empty connection.
 *
 * A member chooses its own address and ports, and could use that to scan this machine's network. So
 * a private or on-link address gets a TCP connection only after the member has answered a PING
 * there. */

#include "node/mesh/mesh.h"
#include "node/pool/flows.h"
#include "services/address/core/ports.h"

/* Returns a member's profile, with a relay port only if it has permission to relay. All zero if the
 * profile is unknown. */
struct ppn_profile address_profile(const struct node_pool *pool, const struct ppn_node_id *id);

/* The caller embeds this struct, zeroed, and sets the fields of the first group. */
struct port_test {
    const struct node_flows *flows;
    struct ppn_node_id member;
    void *context;
    void (*done)(void *context); /* called from the loop; it may free the test */

    struct ppn_endpoint at;
    struct address_ports ports;
    uint32_t tested, open; /* sets of ports; UDP needs raw sockets */
    bool running;

    uint32_t rounds;
    uint64_t nonce; /* the first port's nonce; each further port adds 1 */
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
/* Stops the test without a callback. Does nothing if the test is not running. */
void port_test_stop(struct port_test *test);
