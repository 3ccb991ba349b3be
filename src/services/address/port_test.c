// SPDX-License-Identifier: ISC
#include "services/address/port_test.h"

#include <string.h>

#include "lib/os/os_public.h"
#include "lib/os/os_random.h"
#include "lib/os/os_stream.h"

/* The test counts rounds instead of time, so that a busy machine does not miss the answers. */
enum { ROUNDS = 8, ROUND_MS = 500 };

struct ppn_profile address_profile(const struct node_pool *pool, const struct ppn_node_id *id)
{
    struct node_member member;
    struct ppn_profile profile;
    if (!node_member_by_id(pool, id, &member) || !node_profile_by_id(pool, id, &profile))
        return (struct ppn_profile){0};

    if ((member.rights & PPN_RIGHT_RELAY) == 0)
        profile.relay_port = 0;
    return profile;
}

static void note_open(struct port_test *test, uint32_t port)
{
    test->open |= (1U << port) & test->tested;
    if (test->open == test->tested)
        os_timer_after(&test->timer, ppn_ms(0));
}

static void on_answer(void *context, const struct ppn_node_id *from, uint64_t nonce)
{
    struct port_test *test = context;
    if (ppn_node_id_equal(from, &test->member) && nonce - test->nonce < ADDRESS_JOIN)
        note_open(test, (uint32_t)(nonce - test->nonce));
}

static void hang_up(struct port_dial *dial)
{
    os_stream_close(dial->stream);
    dial->stream = NULL;
}

static void on_connect(void *context)
{
    struct port_dial *dial = context;
    hang_up(dial);
    note_open(dial->test, (uint32_t)(dial - dial->test->dials));
}

static size_t on_read(void *, struct ppn_slice bytes)
{
    return bytes.size;
}

static void on_close(void *context, enum ppn_error, const char *)
{
    ((struct port_dial *)context)->stream = NULL;
}

static bool may_dial(const struct port_test *test)
{
    const struct node_mesh *mesh = test->flows->mesh;
    const uint8_t *address = test->at.address;
    if ((test->open & ADDRESS_UDP) != 0 ||
        (os_address_is_public(address) && !node_mesh_on_link(mesh, address)))
        return true;

    /* An answer through the TCP fallback counts too. */
    const struct path_candidate *path = node_mesh_proven_path(mesh, &test->member);
    struct ppn_endpoint bridge;
    return path != NULL && path->class == PATH_TCP &&
           node_mesh_tcp_endpoint(mesh, &path->endpoint, &bridge) &&
           memcmp(bridge.address, address, sizeof(bridge.address)) == 0;
}

/* Returns false if this machine cannot test the port. */
static bool probe(struct port_test *test, uint32_t port)
{
    static const struct os_stream_handler handler = {
        .on_connect = on_connect, .on_read = on_read, .on_close = on_close};
    struct os_stream_target target = {.to = test->at};
    target.to.port = test->ports.ranges[port].probe;
    if (!node_mesh_dialable(test->flows->mesh, &target.to))
        return false;
    if (address_has(ADDRESS_UDP, port))
        return node_mesh_ping(test->flows->mesh, &test->member, &target.to, port != ADDRESS_MESH,
                              test->nonce + port);
    if (!may_dial(test))
        return false;

    struct port_dial *dial = &test->dials[port];
    const struct os_stream_config config = {.handler = &handler, .context = dial};
    dial->test = test;
    if (!address_has(test->tested, port) &&
        os_stream_connect(test->flows->pool->loop, &target, &config, &dial->stream, NULL) != PPN_OK)
        dial->stream = NULL;
    return true;
}

static void on_round(void *context)
{
    struct port_test *test = context;
    for (uint32_t port = 0; test->rounds < ROUNDS && port < ADDRESS_PORTS; port++) {
        if (address_has(test->ports.used & ~test->open, port) && probe(test, port))
            test->tested |= 1U << port;
    }

    if (test->rounds == ROUNDS || test->open == test->tested) {
        port_test_stop(test);
        test->done(test->context);
        return;
    }

    test->rounds++;
    os_timer_after(&test->timer, ppn_ms(ROUND_MS));
}

void port_test_start(struct port_test *test, const struct ppn_endpoint *at)
{
    struct ppn_profile profile = address_profile(test->flows->pool, &test->member);

    test->at = *at;
    test->ports = address_ports_of(&profile, at->port);
    test->tested = test->open = test->rounds = 0;
    test->nonce = os_random_u64();
    test->running = true;

    test->listener = (struct node_mesh_listener){.answered = on_answer, .context = test};
    node_mesh_listen(test->flows->mesh, &test->listener);
    os_timer_init(&test->timer, test->flows->pool->loop, on_round, test);
    os_timer_after(&test->timer, ppn_ms(0));
}

void port_test_stop(struct port_test *test)
{
    if (!test->running)
        return;

    test->running = false;
    os_timer_stop(&test->timer);
    node_mesh_unlisten(test->flows->mesh, &test->listener);
    for (uint32_t port = 0; port < ADDRESS_PORTS; port++)
        hang_up(&test->dials[port]);
}
