// SPDX-License-Identifier: ISC
#include "machines.h"

#include <ftw.h>
#include <stdio.h>

#include "node/peers/peers.h"
#include "node/pool/loans.h"
#include "node/vms/ownership_internal.h"
#include "pool/wire/ownership.h"

enum { FIRST_KEY = 10, QUEUE_MAX = 256 };

struct machine machines[MACHINES];
struct fixture fixture;
bool settled = true;
uint32_t frames_sent;

/* A frame on its way, and the link that it comes over. */
struct node_link {
    struct machine *from, *to;
    struct node_exchange *exchange;
    struct wire_peer_frame frame;
};

static struct node_link queue[QUEUE_MAX];
static uint32_t queued;
static struct os_loop *loop;

struct ppn_node_id id_of(uint32_t machine)
{
    return machines[machine].pool.identity.id;
}

static struct machine *machine_of(const struct ppn_node_id *id)
{
    for (uint32_t i = 0; i < MACHINES; i++) {
        if (ppn_node_id_equal(id, &machines[i].pool.identity.id))
            return &machines[i];
    }
    cr_assert_fail("no such machine");
    return NULL;
}

static enum ppn_error post(struct machine *from, struct machine *to, struct node_exchange *exchange,
                           const struct wire_peer_frame *frame)
{
    if (from->state != GOSSIP_ALIVE || to->state != GOSSIP_ALIVE)
        return PPN_ERROR_UNREACHABLE;
    cr_assert_lt(queued, QUEUE_MAX);
    queue[queued] = (struct node_link){from, to, exchange, *frame};
    queue[queued++].frame.owners.data =
        memcpy(malloc(frame->owners.size), frame->owners.data, frame->owners.size);
    frames_sent++;
    return PPN_OK;
}

REPLACES(enum ppn_error, node_peers_send, struct node_peers *peers, const struct ppn_node_id *to,
         const struct wire_peer_frame *frame)
{
    return post((struct machine *)peers, machine_of(to), NULL, frame);
}

REPLACES(enum ppn_error, node_exchange_open, struct node_peers *peers, const struct ppn_node_id *to,
         struct node_exchange *exchange, struct ppn_duration timeout, struct wire_peer_frame *first)
{
    (void)timeout;
    enum ppn_error error = post((struct machine *)peers, machine_of(to), exchange, first);
    exchange->stream = error == PPN_OK;
    return error;
}

REPLACES(enum ppn_error, node_link_send, struct node_link *link,
         const struct wire_peer_frame *frame)
{
    return post(link->to, link->from, link->exchange, frame);
}

REPLACES(const struct ppn_node_id *, node_link_peer, const struct node_link *link)
{
    return &link->from->pool.identity.id;
}

REPLACES(bool, node_exchange_is_open, const struct node_exchange *exchange)
{
    return exchange->stream != 0;
}

REPLACES(void, node_exchange_close, struct node_exchange *exchange, bool tell,
         enum ppn_error reason, const char *text)
{
    (void)tell, (void)reason, (void)text;
    exchange->stream = 0;
}

REPLACES(enum ppn_error, node_gossip_member, const struct node_pool *pool,
         const struct ppn_node_id *id, struct gossip_member *member)
{
    (void)pool;
    *member = (struct gossip_member){.state = machine_of(id)->state};
    return PPN_OK;
}

REPLACES(bool, node_member_alive, const struct node_pool *pool, const struct ppn_node_id *id)
{
    (void)pool;
    return machine_of(id)->state == GOSSIP_ALIVE;
}

REPLACES(bool, node_member_may_hear, const struct node_pool *pool, const struct ppn_node_id *id)
{
    return __wrap_node_member_alive(pool, id);
}

REPLACES(bool, node_settled, const struct node_pool *pool)
{
    (void)pool;
    return settled;
}

static void on_flushed(void *context, enum ppn_error error)
{
    cr_assert_eq(error, PPN_OK);
    *(bool *)context = true;
}

static void flush(struct machine *machine)
{
    struct store_batch batch;
    bool flushed = false;
    store_batch_init(&batch);
    store_commit(machine->pool.store, &batch, on_flushed, &flushed);
    while (!flushed)
        os_loop_turn(loop);
}

static void deliver(void)
{
    struct node_link link = queue[0];
    memmove(queue, queue + 1, --queued * sizeof(queue[0]));
    if (link.frame.kind == WIRE_PEER_OWNERS)
        link.exchange->on_frame(link.exchange->context, &link.frame);
    else
        cr_assert_eq(node_ownership_frame(link.to->ownership, &link, &link.frame), PPN_OK);
    free((void *)link.frame.owners.data);
}

/* A flush may start the next write, or send the next frame. */
void quiesce(void)
{
    for (uint32_t calm = 0; calm < 3; calm++) {
        for (; queued > 0; calm = 0)
            deliver();
        for (uint32_t i = 0; i < MACHINES; i++)
            flush(&machines[i]);
        calm = queued > 0 ? 0 : calm;
    }
}

void push_to(uint32_t to, uint32_t from, const struct ppn_ownership_record *record)
{
    uint8_t bytes[2 * WIRE_OWNERSHIP_RECORD_MAX];
    struct ppn_writer writer = ppn_writer(bytes, sizeof(bytes));
    cr_assert_eq(wire_owners_encode(&(struct wire_owners){1, {*record}, false}, &writer), PPN_OK);
    struct wire_peer_frame frame = {.kind = WIRE_PEER_OWNERS_PUSH, .owners = ppn_written(&writer)};
    struct node_link link = {.from = &machines[from], .to = &machines[to]};
    cr_assert_eq(node_ownership_frame(machines[to].ownership, &link, &frame), PPN_OK);
}

static void on_changed(void *context)
{
    node_loans_read(context);
}

static void start(struct machine *machine)
{
    struct node_pool *pool = &machine->pool;
    struct ppn_failure failure = {0};
    struct store_config store = {.directory = machine->directory};
    struct node_ownership_config config = {pool, (struct node_peers *)machine, pool, on_changed};
    cr_assert_eq(store_open(loop, &store, &pool->store, &failure), PPN_OK, "%s", failure.text);
    cr_assert_eq(node_ownership_open(&config, &machine->ownership, &failure), PPN_OK);
    os_timer_stop(&machine->ownership->compare); /* the tests say when tables are compared */
    node_loans_read(pool);
}

static void stop(struct machine *machine)
{
    node_ownership_close(machine->ownership);
    store_close(machine->pool.store);
    node_loans_free(&machine->pool);
}

void restart(uint32_t machine)
{
    stop(&machines[machine]);
    start(&machines[machine]);
}

void set_rights(uint32_t machine, uint32_t rights)
{
    struct admission_keypair *founder = &fixture.founder;
    struct admission_entry entry = {.kind = ADMISSION_RIGHTS,
                                    .as.rights = {id_of(machine), rights}};
    struct admission_made made = make_by(&fixture, &founder, 1, entry);
    cr_assert_eq(ingest(&fixture, &made), ADMISSION_ACCEPTED, "%s", fixture.why.text);
}

void machines_open(void)
{
    static const char *const names[] = {"ant", "bee", "cat", "rented"};
    struct ppn_failure failure = {0};
    fixture = fixture_new();
    cr_assert_eq(os_loop_open(&loop, &failure), PPN_OK);
    for (uint32_t i = 0; i < MACHINES; i++) {
        struct machine *machine = &machines[i];
        uint8_t key = (uint8_t)(FIRST_KEY + i);
        *machine = (struct machine){.pool = {.loop = loop,
                                             .log = fixture.log,
                                             .phase = NODE_MEMBER,
                                             .identity.id = node_id(key),
                                             .network = {{1}}},
                                    .state = GOSSIP_ALIVE,
                                    .directory = "/dev/shm/ppn-owners-XXXXXX"};
        memcpy(machine->pool.identity.secret_key, pair(key).secret, NODE_SECRET_SIZE);
        cr_assert_not_null(mkdtemp(machine->directory));
        admit(&fixture, &fixture.founder, key, names[i]);
        set_rights(i, i == RENTED ? PPN_RIGHTS_RENTED : PPN_RIGHTS_OWN);
        start(machine);
    }
}

static int remove_one(const char *path, const struct stat *about, int type, struct FTW *where)
{
    (void)about, (void)type, (void)where;
    return remove(path);
}

void machines_close(void)
{
    quiesce();
    for (uint32_t i = 0; i < MACHINES; i++) {
        stop(&machines[i]);
        nftw(machines[i].directory, remove_one, 8, FTW_DEPTH | FTW_PHYS);
    }
    os_loop_close(loop);
    fixture_free(&fixture);
}

struct node_vm new_vm(uint8_t number, uint32_t requester, uint32_t host)
{
    struct node_vm vm = {.info = {.id = {{number * 2, number}},
                                  .config.name = "web",
                                  .status.state = PPN_VM_RUNNING},
                         .node = id_of(host)};
    struct node_member member;
    cr_assert(node_member_by_id(&machines[host].pool, &vm.node, &member));
    memcpy(vm.info.status.address.ipv6, member.guests6, sizeof(member.guests6));
    vm.info.status.address.ipv6[15] = number;
    node_ownership_first(&machines[requester].pool, &vm.info.id, "web", "", &vm.node,
                         &vm.info.ownership);
    return vm;
}
