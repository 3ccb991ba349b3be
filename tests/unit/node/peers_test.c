// SPDX-License-Identifier: ISC
/* One node that connects to `ant`. The test plays ant; the linker puts the functions below in the place
 * of the real ones. */
#include "node/peers/peers.h"

#include <criterion/criterion.h>

#include "node/peers/peer_proof.h"
#include "node/pool/pool.h"
#include "lib/os/os_frames.h"

static const struct ppn_node_id ant = {{2}};
static struct ppn_instant now = {1000000000};
static struct os_timer *sweep;

/* The connections, oldest first. */
static struct {
    struct os_frames_config config;
    uint32_t sent;
    enum wire_peer_kind last;
    bool closed;
} dialled[4];
static uint32_t dials;
static struct os_listener_config listening;

struct ppn_instant __wrap_os_now(const struct os_loop *loop);
void __wrap_os_timer_after(struct os_timer *timer, struct ppn_duration delay);
enum ppn_error __wrap_os_listener_open(struct os_loop *loop,
                                       const struct os_listener_config *config,
                                       struct os_listener **listener, struct ppn_failure *failure);
enum ppn_error __wrap_os_frames_connect(struct os_loop *loop, const struct os_stream_target *target,
                                        const struct os_frames_config *config,
                                        struct os_frames **frames, struct ppn_failure *failure);
void __wrap_os_listener_release(struct os_listener *listener);
bool __wrap_node_member_by_address(const struct node_pool *pool, const uint8_t address[static 16],
                                   struct ppn_node_id *id);
enum ppn_error __wrap_os_frames_adopt(struct os_loop *loop, int fd,
                                      const struct os_frames_config *config,
                                      struct os_frames **frames, struct ppn_failure *failure);
enum ppn_error __wrap_os_frames_send(struct os_frames *frames, struct ppn_slice payload);
bool __wrap_os_frames_congested(const struct os_frames *frames);
void __wrap_os_frames_close(struct os_frames *frames);
bool __wrap_node_member_address(const struct node_pool *pool, const struct ppn_node_id *id,
                                uint8_t address[static 16]);
bool __wrap_node_proof_check(const struct ppn_hash *network, const struct node_proof_side *signer,
                             const struct node_proof_side *other, const uint8_t *proof);

struct ppn_instant __wrap_os_now(const struct os_loop *loop)
{
    (void)loop;
    return now;
}

void __wrap_os_timer_after(struct os_timer *timer, struct ppn_duration delay)
{
    (void)delay;
    sweep = timer;
}

enum ppn_error __wrap_os_listener_open(struct os_loop *loop,
                                       const struct os_listener_config *config,
                                       struct os_listener **listener, struct ppn_failure *failure)
{
    (void)loop;
    (void)failure;
    listening = *config;
    *listener = NULL;
    return PPN_OK;
}

void __wrap_os_listener_release(struct os_listener *listener)
{
    (void)listener;
}

bool __wrap_node_member_by_address(const struct node_pool *pool, const uint8_t address[static 16],
                                   struct ppn_node_id *id)
{
    (void)pool;
    *id = (struct ppn_node_id){{address[0]}};
    return true;
}

enum ppn_error __wrap_os_frames_adopt(struct os_loop *loop, int fd,
                                      const struct os_frames_config *config,
                                      struct os_frames **frames, struct ppn_failure *failure)
{
    (void)fd;
    return __wrap_os_frames_connect(loop, NULL, config, frames, failure);
}

enum ppn_error __wrap_os_frames_connect(struct os_loop *loop, const struct os_stream_target *target,
                                        const struct os_frames_config *config,
                                        struct os_frames **frames, struct ppn_failure *failure)
{
    (void)loop;
    (void)target;
    (void)failure;
    cr_assert(dials < sizeof(dialled) / sizeof(*dialled));
    dialled[dials].config = *config;
    *frames = (struct os_frames *)(void *)&dialled[dials++];
    return PPN_OK;
}

static uint32_t place_of(const struct os_frames *frames)
{
    uint32_t i = 0;
    while ((const void *)&dialled[i] != (const void *)frames)
        i++;
    return i;
}

enum ppn_error __wrap_os_frames_send(struct os_frames *frames, struct ppn_slice payload)
{
    struct wire_peer_frame frame;
    uint32_t i = place_of(frames);
    cr_assert(wire_peer_decode(payload, &frame) == PPN_OK && !dialled[i].closed);
    dialled[i].last = frame.kind;
    dialled[i].sent++;
    return PPN_OK;
}

bool __wrap_os_frames_congested(const struct os_frames *frames)
{
    (void)frames;
    return false;
}

void __wrap_os_frames_close(struct os_frames *frames)
{
    dialled[place_of(frames)].closed = true;
}

bool __wrap_node_member_address(const struct node_pool *pool, const struct ppn_node_id *id,
                                uint8_t address[static 16])
{
    (void)pool;
    (void)id;
    address[0] = 0xfd;
    return true;
}

bool __wrap_node_proof_check(const struct ppn_hash *network, const struct node_proof_side *signer,
                             const struct node_proof_side *other, const uint8_t *proof)
{
    (void)network;
    (void)signer;
    (void)other;
    (void)proof;
    return true;
}

static void say(uint32_t connection, struct wire_peer_frame frame)
{
    static uint8_t bytes[PPN_FRAME_MAX + WIRE_FRAME_PREFIX];
    struct ppn_writer writer = ppn_writer(bytes, sizeof(bytes));
    cr_assert(wire_peer_encode(&frame, &writer) == PPN_OK);
    const struct os_frames_config *config = &dialled[connection].config;
    config->handler->on_frame(
        config->context, ppn_slice(bytes + WIRE_FRAME_PREFIX, writer.size - WIRE_FRAME_PREFIX));
}

static void greet(uint32_t connection)
{
    struct wire_peer_frame hello = {.kind = WIRE_PEER_HELLO};
    hello.hello.major_min = hello.hello.major_max = WIRE_PEER_MAJOR;
    (void)ppn_text_copy(hello.hello.name, sizeof(hello.hello.name), "ant");
    (void)ppn_text_copy(hello.hello.software, sizeof(hello.hello.software), "1");
    say(connection, hello);
    say(connection, (struct wire_peer_frame){.kind = WIRE_PEER_PROOF});
}

static void pass(int64_t seconds)
{
    now = ppn_after(now, ppn_seconds(seconds));
    sweep->fn(sweep->context);
}

static void on_frame(void *context, const struct wire_peer_frame *frame)
{
    (void)context;
    (void)frame;
}

static void on_end(void *context, enum ppn_error reason, const char *text)
{
    (void)reason;
    (void)text;
    ++*(uint32_t *)context;
}

static enum ppn_error hook(void *context, struct node_link *link,
                           const struct wire_peer_frame *frame)
{
    (void)context;
    (void)link;
    (void)frame;
    return PPN_OK;
}

static void ask(struct node_peers *peers, struct node_exchange *exchange)
{
    struct wire_peer_frame want = {.kind = WIRE_PEER_VM_LIST_WANT};
    exchange->on_frame = on_frame;
    exchange->on_end = on_end;
    cr_assert(node_exchange_open(peers, &ant, exchange, ppn_seconds(0), &want) == PPN_OK);
}

/* TCP waits up to two minutes before it sends again to a machine that was off. */
Test(peers, a_connection_to_a_former_start_is_not_used)
{
    static struct node_pool pool;
    struct node_peers_hooks hooks = {.frame = hook};
    struct ppn_failure failure;
    cr_assert(os_loop_open(&pool.loop, &failure) == PPN_OK);
    struct node_peers *peers = node_peers_new(&pool, &hooks);
    uint32_t ended = 0;
    struct node_exchange first = {.context = &ended}, second = {.context = &ended};
    cr_assert(peers != NULL && node_peers_listen(peers, &failure) == PPN_OK);
    ask(peers, &first);
    greet(0);
    node_peers_epoch(peers, &ant, 1);
    cr_assert(dialled[0].last == WIRE_PEER_PING);
    say(0, (struct wire_peer_frame){.kind = WIRE_PEER_PONG});
    pass(10);
    cr_assert(ended == 0 && !dialled[0].closed, "it answered");
    node_peers_epoch(peers, &ant, 2);
    ask(peers, &second);
    cr_assert(dials == 2, "what is new goes to the new start");
    greet(1);
    pass(10);
    cr_assert(ended == 1 && dialled[0].closed && !dialled[1].closed);
    cr_assert(!node_exchange_is_open(&first) && node_exchange_is_open(&second));
    node_peers_free(peers);
    os_loop_close(pool.loop);
}

static enum ppn_error note_order(void *context, struct node_link *link,
                                 const struct wire_peer_frame *frame)
{
    (void)frame;
    *(bool *)context = node_link_in_order(link);
    return PPN_OK;
}

static void accept_from(uint8_t member)
{
    listening.on_accept(listening.context, -1, &(struct ppn_endpoint){.address = {member}});
    greet(dials - 1);
}

Test(peers, a_connection_that_was_replaced_is_out_of_order)
{
    static struct node_pool pool;
    const struct wire_peer_frame order = {.kind = WIRE_PEER_REPLICA, .replica = ppn_slice("x", 1)};
    bool in_order = false;
    struct node_peers_hooks hooks = {.context = &in_order, .frame = note_order};
    struct ppn_failure failure;
    cr_assert(os_loop_open(&pool.loop, &failure) == PPN_OK);
    struct node_peers *peers = node_peers_new(&pool, &hooks);
    cr_assert(peers != NULL && node_peers_listen(peers, &failure) == PPN_OK);

    accept_from(2);
    accept_from(2);
    accept_from(3);
    say(2, order);
    say(0, order);
    cr_assert(in_order, "neither a silent connection nor another member's replaces it");

    say(1, order);
    cr_assert(in_order);
    say(0, order);
    cr_assert(!in_order);

    say(1, (struct wire_peer_frame){.kind = WIRE_PEER_CLOSE});
    say(0, order);
    cr_assert(in_order, "the sender returns to it when the newer one has ended");

    node_peers_free(peers);
    os_loop_close(pool.loop);
}
