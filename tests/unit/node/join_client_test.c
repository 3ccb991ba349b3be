// SPDX-License-Identifier: ISC
#include "../admission/fixture.h"
#include "lib/model/rights.h"
#include "node/membership/join_client.h"
#include "node/membership/log.h"
#include "node/pool/pool.h"
#include "lib/os/os_address.h"
#include "lib/os/os_stream.h"
#include "pool/wire/channel.h"
#include "pool/wire/join.h"
#include "pool/wire/log.h"

/* A real join client with a real log. The test plays the seed and the store. */

#pragma GCC diagnostic ignored "-Wmissing-prototypes"
#pragma GCC diagnostic ignored "-Wunused-parameter"

enum { SELF = 10, DESK = 11, CLOUD = 12 }; /* only the desk has the right `operate` */

static struct fixture f;
static struct node_pool pool;
static struct node_log *own_log;
static struct node_join_client *client;
static struct os_stream_config stream;
static struct wire_channel_event event;
static struct ppn_duration last_delay;
static size_t failing_size;
static os_resolve_fn *resolved;
static uint32_t joins;
static uint16_t asked_port;

void *__real_realloc(void *old, size_t size);
void __real_os_timer_after(struct os_timer *timer, struct ppn_duration delay);

void *__wrap_realloc(void *old, size_t size)
{
    return size == failing_size ? NULL : __real_realloc(old, size);
}

void __wrap_os_timer_after(struct os_timer *timer, struct ppn_duration delay)
{
    last_delay = delay;
    __real_os_timer_after(timer, ppn_ms(0));
}

enum ppn_error __wrap_os_resolve(struct os_worker *worker, const char *host, uint16_t port,
                                 os_resolve_fn *done, void *context)
{
    resolved = done;
    asked_port = port;
    return PPN_OK;
}

enum ppn_error __wrap_os_stream_connect(struct os_loop *loop, const struct os_stream_target *target,
                                        const struct os_stream_config *config,
                                        struct os_stream **out, struct ppn_failure *failure)
{
    stream = *config;
    *out = (void *)&stream;
    return PPN_OK;
}

enum ppn_error __wrap_wire_channel_receive(struct wire_channel *channel, struct ppn_slice *bytes,
                                           struct ppn_writer *out, struct wire_channel_event *next)
{
    bytes->size = 0;
    *next = event;
    return PPN_OK;
}

void __wrap_store_commit(struct store *store, struct store_batch *batch, store_done_fn *done,
                         void *context)
{
    store_batch_free(batch);
    done(context, PPN_OK);
}

struct ppn_wall __wrap_node_time_now(void)
{
    return f.now;
}

#define SUCCEEDS(name)                                                                             \
    enum ppn_error __wrap_##name(void)                                                             \
    {                                                                                              \
        return PPN_OK;                                                                             \
    }
SUCCEEDS(store_scan)
SUCCEEDS(os_stream_write)
SUCCEEDS(os_stream_close)
SUCCEEDS(wire_channel_send)
SUCCEEDS(node_settings_save)

static void on_members(void *context, const struct ppn_node_id *added, uint32_t added_count,
                       const struct ppn_node_id *removed, uint32_t removed_count)
{
}

static void on_committed(void *context, uint32_t first, uint32_t end, bool made_here)
{
}

static void on_self(void *context, bool member)
{
    pool.phase = NODE_MEMBER;
}

static void on_reached(void *context, const struct ppn_node_id *id,
                       const struct ppn_endpoint *endpoints, uint32_t count)
{
}

static void on_joined(void *context)
{
    joins++;
}

static void start(void)
{
    f = fixture_new();
    for (uint8_t node = SELF; node <= CLOUD; node++)
        admit(&f, &f.founder, node, "node");
    struct admission_keypair *founder = &f.founder;
    struct admission_entry rights = {
        .kind = ADMISSION_RIGHTS, .as.rights = {.node = node_id(DESK), .rights = PPN_RIGHTS_OWN}};
    struct admission_made made = make_by(&f, &founder, 1, rights);
    cr_assert_eq(ingest(&f, &made), ADMISSION_ACCEPTED);
    pool = (struct node_pool){.name = "self",
                              .identity.id = node_id(SELF),
                              .phase = NODE_JOINING,
                              .options.seed_count = PPN_SEEDS_MAX};
    cr_assert_eq(os_loop_open(&pool.loop, NULL), PPN_OK);
    struct node_log_config config = {
        .pool = &pool,
        .hooks = {.members = on_members, .committed = on_committed, .self = on_self}};
    cr_assert_eq(node_log_open(&config, &own_log, NULL), PPN_OK);
    client = node_join_client_new(&(struct node_join_client_config){
        &pool, own_log, {.reached = on_reached, .joined = on_joined}});
}

static void stop(void)
{
    node_join_client_free(client);
    node_log_close(own_log);
    os_loop_close(pool.loop);
    fixture_free(&f);
}

TestSuite(join_client, .init = start, .fini = stop);

static struct wire_join_message whole_log(void)
{
    static uint8_t bytes[4096];
    struct ppn_writer writer = ppn_writer(bytes, sizeof(bytes));
    struct wire_log_batch batch;
    wire_log_batch_start(&batch, &writer);
    for (uint32_t i = 0; i < admission_entry_count(f.log); i++)
        cr_assert(wire_log_batch_add(&batch, admission_record_at(f.log, i).envelope));
    cr_assert_eq(wire_log_batch_finish(&batch, false), PPN_OK);
    return (struct wire_join_message){.kind = WIRE_JOIN_LOG_BATCH, .batch = ppn_written(&writer)};
}

static const struct wire_join_message refusal = {.kind = WIRE_JOIN_STATUS,
                                                 .status = {.state = WIRE_JOIN_DENIED,
                                                            .error = PPN_ERROR_REFUSED,
                                                            .reason = {(const uint8_t *)"no", 2}}};

static void restore(void)
{
    bool more;
    cr_assert_eq(node_log_batch(own_log, NULL, whole_log().batch, &more, &f.why), PPN_OK);
}

static void receive(struct wire_channel_event next)
{
    event = next;
    stream.handler->on_read(client, ppn_slice("x", 1));
}

static void seed_answers(uint8_t seed, struct wire_join_message message)
{
    uint8_t bytes[8192];
    struct ppn_writer writer = ppn_writer(bytes, sizeof(bytes));
    cr_assert_eq(wire_join_encode(&message, &writer), PPN_OK);
    node_log_start(own_log);
    cr_assert_eq(node_join_client_start(client, false, NULL), PPN_OK);
    for (resolved = NULL; resolved == NULL;)
        os_loop_turn(pool.loop);
    resolved(client, PPN_OK, &(struct ppn_endpoint){0}, 1);
    receive((struct wire_channel_event){
        .kind = WIRE_CHANNEL_READY, .peer = node_id(seed), .network = admission_network(f.log)});
    receive(
        (struct wire_channel_event){.kind = WIRE_CHANNEL_ENDED, .message = ppn_written(&writer)});
}

Test(join_client, a_rented_seed_does_not_confirm_a_restored_log)
{
    restore();
    seed_answers(CLOUD, whole_log());
    cr_assert(joins == 1 && !node_log_latest(own_log));
    seed_answers(DESK, whole_log());
    cr_assert(node_log_latest(own_log));
}

Test(join_client, a_member_that_sees_nobody_asks_the_next_seed_and_keeps_the_refusal)
{
    pool.options.seeds[1].port = 1234;
    restore();
    seed_answers(DESK, refusal);
    node_join_client_ask(client);
    for (resolved = NULL; resolved == NULL;)
        os_loop_turn(pool.loop);
    cr_assert_eq(asked_port, 1234);
    cr_assert_str_not_empty(node_join_client_refusal(client));
}

Test(join_client, a_refusal_does_not_confirm_a_restored_log)
{
    restore();
    seed_answers(DESK, refusal);
    cr_assert(joins == 1 && !node_log_latest(own_log));
}

Test(join_client, a_new_machine_may_sign_after_it_joined_through_a_rented_seed)
{
    seed_answers(CLOUD, whole_log());
    cr_assert(joins == 1 && node_log_latest(own_log));
}

Test(join_client, a_refused_machine_with_many_seeds_waits_long)
{
    seed_answers(DESK, refusal);
    cr_assert_geq(ppn_to_ms(last_delay), NODE_JOIN_RETRY_MAX_MS);
}

Test(join_client, the_daemon_stops_if_it_cannot_report_a_removed_member)
{
    restore();
    struct admission_key cloud = pair(CLOUD).key;
    revoke(&f, &f.founder, &cloud);
    failing_size = sizeof(struct ppn_node_id);
    seed_answers(DESK, whole_log());
    cr_assert_eq(pool.exit_code, 1);
}
