// SPDX-License-Identifier: ISC
/* Three members in one process, on addresses of the loopback interface. Only the list of members is
 * a stand-in: connections, proofs, threads and files are real. */

#include <criterion/criterion.h>
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <sodium.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "lib/os/os_file.h"
#include "lib/os/os_tcp.h"
#include "lib/transfer/transfer_chunk.h"
#include "node/peers/peers.h"
#include "node/pool/pool.h"
#include "node/transfer/tunnel.h"

enum { SENDER, RECEIVER, THIRD, MEMBERS };
enum { SIZE = 8 * TRANSFER_CHUNK_SIZE + 1000 };

static struct member {
    struct node_pool pool;
    struct node_peers *peers;
    struct node_transfers *transfers;
} members[MEMBERS];
static struct os_loop *loop;
static char folder[] = "/tmp/ppn-transfer-test.XXXXXX";
static uint8_t content[SIZE];
static const struct ppn_hash key = {{7}};
static struct ppn_failure failure;
static struct node_pull_progress progress;
static bool ended;
static void (*_Atomic at_next_chunk)(uint8_t *bytes);

static const struct ppn_node_id *id(int member)
{
    return &members[member].pool.identity.id;
}

// NOLINTBEGIN(readability-identifier-naming)
bool __wrap_node_member_address(const struct node_pool *, const struct ppn_node_id *, uint8_t *);
bool __wrap_node_member_by_address(const struct node_pool *, const uint8_t *, struct ppn_node_id *);
const char *__wrap_node_member_name(const struct node_pool *, const struct ppn_node_id *, char *);
enum ppn_error __real_os_tcp_read(struct os_tcp *, void *, size_t);
enum ppn_error __wrap_os_tcp_read(struct os_tcp *, void *, size_t);
// NOLINTEND(readability-identifier-naming)

bool __wrap_node_member_address(const struct node_pool *pool, const struct ppn_node_id *wanted,
                                uint8_t *address)
{
    (void)pool;
    for (int i = 0; i < MEMBERS; i++) {
        if (ppn_node_id_equal(wanted, id(i)))
            return memcpy(address, members[i].pool.mesh_address, 16) != NULL;
    }
    return false;
}

bool __wrap_node_member_by_address(const struct node_pool *pool, const uint8_t *address,
                                   struct ppn_node_id *found)
{
    (void)pool;
    *found = *id(address[15] % MEMBERS);
    return true;
}

const char *__wrap_node_member_name(const struct node_pool *pool, const struct ppn_node_id *member,
                                    char *scratch)
{
    (void)pool;
    ppn_fingerprint(member, scratch);
    return scratch;
}

enum ppn_error __wrap_os_tcp_read(struct os_tcp *tcp, void *bytes, size_t size)
{
    enum ppn_error error = __real_os_tcp_read(tcp, bytes, size);
    if (size == TRANSFER_CHUNK_SIZE && at_next_chunk != NULL)
        atomic_exchange(&at_next_chunk, NULL)(bytes);
    return error;
}

static enum ppn_error on_frame(void *context, struct node_link *link,
                               const struct wire_peer_frame *frame)
{
    node_transfers_frame(((struct member *)context)->transfers, link, frame);
    return PPN_OK;
}

static void begin(void)
{
    cr_assert(sodium_init() >= 0 && mkdtemp(folder) != NULL && chdir(folder) == 0);
    cr_assert_eq(os_loop_open(&loop, &failure), PPN_OK);
    uint8_t address[16] = {[10] = 0xff, 0xff, 127};
    randombytes_buf(address + 13, 2); /* the port is fixed, and tests run side by side */
    for (int i = 0; i < MEMBERS; i++) {
        struct member *member = &members[i];
        address[15] = (uint8_t)(MEMBERS + i);
        member->pool.loop = loop;
        memcpy(member->pool.mesh_address, address, sizeof(address));
        crypto_sign_keypair(member->pool.identity.id.bytes, member->pool.identity.secret_key);
        member->peers =
            node_peers_new(&member->pool, &(struct node_peers_hooks){member, .frame = on_frame});
        member->transfers = node_transfers_new(&member->pool);
        cr_assert_eq(node_peers_listen(member->peers, &failure), PPN_OK, "%s", failure.text);
    }
    randombytes_buf(content, sizeof(content));
    cr_assert_eq(os_file_replace("./offered", ppn_slice(content, SIZE), 0600, &failure), PPN_OK);
}

static void end(void)
{
    for (int i = 0; i < MEMBERS; i++) {
        node_transfers_free(members[i].transfers);
        node_peers_free(members[i].peers);
    }
    os_loop_close(loop);
    (void)!os_delete(folder, NULL);
}

TestSuite(members, .init = begin, .fini = end);

static void on_progress(void *context, const struct node_pull_progress *now)
{
    (void)context;
    progress = *now;
}

static void on_done(void *context, const struct ppn_failure *why)
{
    (void)context;
    ended = true;
    failure = why != NULL ? *why : (struct ppn_failure){0};
}

static void offer(void)
{
    cr_assert_eq(
        node_transfer_offer(members[SENDER].transfers, &key, id(RECEIVER), "offered", NULL),
        PPN_OK);
}

static struct node_pull *pull(int member, int64_t timeout_ms)
{
    struct node_pull_config config = {.key = key,
                                      .from = *id(SENDER),
                                      .path = "part",
                                      .timeout = ppn_ms(timeout_ms),
                                      .progress = on_progress,
                                      .done = on_done};
    struct node_pull *started = NULL;
    cr_assert_eq(node_pull_start(members[member].transfers, &config, &started, NULL), PPN_OK);
    return started;
}

static enum ppn_error outcome(void)
{
    while (!ended)
        os_loop_turn(loop);
    ended = false;
    return failure.code;
}

static void expect_complete(uint64_t received_bytes)
{
    uint8_t *bytes = NULL;
    size_t size = 0;
    cr_assert_eq(outcome(), PPN_OK, "%s", failure.text);
    cr_assert_eq(os_file_read("part", (size_t)2 * SIZE, &bytes, &size, NULL), PPN_OK);
    cr_expect(size == SIZE && memcmp(bytes, content, SIZE) == 0);
    cr_expect_eq(progress.received_bytes, received_bytes);
    free(bytes);
}

static void flip_a_bit(uint8_t *bytes)
{
    bytes[12345] ^= 1;
}

Test(members, only_a_chunk_that_was_damaged_on_its_way_comes_again)
{
    at_next_chunk = flip_a_bit;
    pull(RECEIVER, 0);
    offer();
    expect_complete(9 * TRANSFER_CHUNK_SIZE + TRANSFER_BLOCK_SIZE);
}

Test(members, no_more_than_the_limit_is_written)
{
    struct node_pull *limited = NULL;
    struct node_pull_config config = {.key = key,
                                      .from = *id(SENDER),
                                      .path = "./part",
                                      .max_bytes = UINT64_C(2) * TRANSFER_CHUNK_SIZE,
                                      .progress = on_progress,
                                      .done = on_done};
    offer();
    cr_assert_eq(node_pull_start(members[RECEIVER].transfers, &config, &limited, &failure), PPN_OK);
    cr_expect_eq(outcome(), PPN_ERROR_TOO_BIG, "%s", failure.text);
    cr_expect_leq(progress.done_bytes, config.max_bytes);
}

Test(members, another_file_at_the_path_is_made_equal)
{
    static uint8_t other[2 * SIZE];
    memcpy(other, content, SIZE);
    other[SIZE] = 1; /* beyond the end */
    memset(content, 0, TRANSFER_CHUNK_SIZE + TRANSFER_BLOCK_SIZE);
    cr_assert_eq(os_file_replace("./offered", ppn_slice(content, SIZE), 0600, NULL), PPN_OK);
    cr_assert_eq(os_file_replace("./part", ppn_slice(other, sizeof(other)), 0600, NULL), PPN_OK);
    offer();
    node_pull_forget(pull(THIRD, 0));
    pull(RECEIVER, 0);
    expect_complete(TRANSFER_CHUNK_SIZE - TRANSFER_BLOCK_SIZE);
}

Test(members, an_offer_is_for_one_member_with_its_key_until_it_is_withdrawn)
{
    offer();
    pull(THIRD, 200);
    cr_expect_eq(outcome(), PPN_ERROR_TIMEOUT);
    members[RECEIVER].pool.identity.secret_key[0] ^= 1;
    pull(RECEIVER, 200);
    cr_expect_eq(outcome(), PPN_ERROR_TIMEOUT);
    members[RECEIVER].pool.identity.secret_key[0] ^= 1;
    node_transfer_withdraw(members[SENDER].transfers, &key);
    pull(RECEIVER, 200);
    cr_expect_eq(outcome(), PPN_ERROR_TIMEOUT);
    cr_expect_not_null(strstr(failure.text, "does not offer"), "%s", failure.text);
    cr_expect_eq(progress.received_bytes, 0);
}

Test(members, a_pull_ends_when_it_cannot_succeed)
{
    node_pull_cancel(pull(RECEIVER, 0));
    cr_expect_eq(outcome(), PPN_ERROR_CANCELLED);
    pull(RECEIVER, 0);
    node_transfers_drop(members[RECEIVER].transfers, id(SENDER));
    cr_expect_eq(outcome(), PPN_ERROR_UNAUTHORIZED);
    offer();
    cr_assert_eq(unlink("offered"), 0);
    pull(RECEIVER, 0);
    cr_expect_eq(outcome(), PPN_ERROR_NOT_FOUND);
}

/* The damaged chunk is asked for after the change, however far the sender had come. */
static void change_the_offer(uint8_t *bytes)
{
    flip_a_bit(bytes);
    cr_assert_eq(truncate("offered", SIZE + 1), 0);
}

Test(members, a_file_that_changes_meanwhile_is_an_error)
{
    at_next_chunk = change_the_offer;
    offer();
    pull(RECEIVER, 0);
    cr_expect_eq(outcome(), PPN_ERROR_CONFLICT);
}

struct side {
    struct node_tunnel *tunnel;
    int fd;
    bool told;
};

static void on_ready(void *context, int fd, const struct ppn_failure *why)
{
    struct side *side = context;
    side->told = true;
    side->fd = fd >= 0 ? dup(fd) : -1;
    if (why != NULL)
        failure = *why;
    else
        cr_assert_eq(write(fd, "hello", 5), 5);
}

static void open_tunnel(struct side sides[2], int dialler, int64_t timeout_ms)
{
    struct node_tunnel_config dials = {key, *id(SENDER), ppn_ms(timeout_ms), &sides[0], on_ready};
    struct node_tunnel_config waits = {key, *id(RECEIVER), ppn_ms(timeout_ms), &sides[1], on_ready};
    cr_assert_eq(node_tunnel_dial(members[dialler].transfers, &dials, &sides[0].tunnel, NULL), 0);
    cr_assert_eq(node_tunnel_expect(members[SENDER].transfers, &waits, &sides[1].tunnel, NULL), 0);
    while (!sides[0].told || !sides[1].told)
        os_loop_turn(loop);
}

static ssize_t hear(int fd)
{
    char bytes[64];
    cr_assert_eq(poll(&(struct pollfd){.fd = fd, .events = POLLIN}, 1, -1), 1);
    return read(fd, bytes, sizeof(bytes));
}

Test(members, a_tunnel_carries_only_its_own_bytes_and_closes_for_all_users)
{
    struct side sides[2] = {0};
    open_tunnel(sides, RECEIVER, 0);
    node_tunnel_close(sides[0].tunnel);
    cr_expect_eq(hear(sides[1].fd), 5);
    cr_expect_eq(hear(sides[1].fd), 0);
}

Test(members, a_revocation_breaks_a_tunnel_that_another_holds)
{
    struct side sides[2] = {0};
    open_tunnel(sides, RECEIVER, 0);
    cr_expect(hear(sides[0].fd) == 5 && hear(sides[1].fd) == 5);
    node_transfers_drop(members[SENDER].transfers, id(THIRD));
    cr_expect(write(sides[0].fd, "on", 2) == 2 && hear(sides[1].fd) == 2);
    node_transfers_drop(members[SENDER].transfers, id(RECEIVER));
    cr_expect(hear(sides[0].fd) < 0 && errno == ECONNRESET);
    cr_expect_lt(write(sides[1].fd, "more", 4), 0);
}

Test(members, a_tunnel_is_for_one_member)
{
    struct side sides[2] = {0};
    open_tunnel(sides, THIRD, 200);
    cr_expect(sides[0].fd < 0 && sides[1].fd < 0);
    cr_expect_eq(failure.code, PPN_ERROR_TIMEOUT);
}
