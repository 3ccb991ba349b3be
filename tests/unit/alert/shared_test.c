// SPDX-License-Identifier: ISC
/* Shared settings among members of one real log, with real keys and stores. */

#include <stdio.h>

#include "../admission/fixture.h"
#include "daemon/shared_kinds.h"
#include "lib/base/random.h"
#include "lib/os/os_file.h"
#include "node/membership/shared_sync.h"
#include "node/pool/pool.h"
#include "node/pool/shared_settings.h"
#include "pool/wire/peer.h"

#define REPLACES(type, name, ...)                                                                  \
    type __wrap_##name(__VA_ARGS__);                                                               \
    type __wrap_##name(__VA_ARGS__)

enum { ANT, BEE, CAT, RENTED, MACHINES };
enum { FIRST_KEY = 10, QUEUE_MAX = 2048 };

static struct machine {
    struct node_pool pool;
    struct node_shared *shared;
    struct node_shared_sync *sync;
    bool off, saw_secret;
    char directory[64];
} machines[MACHINES];

static struct {
    struct machine *from, *to;
    struct wire_peer_frame frame;
} queue[QUEUE_MAX];

static uint32_t queued;
static struct fixture fixture;
static struct os_loop *loop;

static struct machine *machine_of(const struct ppn_node_id *id)
{
    struct machine *machine = machines;
    while (!ppn_node_id_equal(id, &machine->pool.identity.id))
        cr_assert_lt(++machine, machines + MACHINES);
    return machine;
}

static bool is_machine(const struct ppn_node_id *id)
{
    bool found = false;
    for (uint32_t i = 0; i < MACHINES; i++)
        found = found || ppn_node_id_equal(id, &machines[i].pool.identity.id);
    return found;
}

REPLACES(enum ppn_error, node_peers_send, struct machine *from, const struct ppn_node_id *id,
         const struct wire_peer_frame *frame)
{
    struct machine *to = machine_of(id);
    struct ppn_slice bytes = frame->shared;
    if (from->off || to->off)
        return PPN_ERROR_UNREACHABLE;
    cr_assert_lt(queued, QUEUE_MAX);
    to->saw_secret = to->saw_secret || memmem(bytes.data, bytes.size, "hush", 4) != NULL;
    queue[queued].from = from;
    queue[queued].to = to;
    queue[queued].frame = *frame;
    queue[queued++].frame.shared.data = memcpy(malloc(bytes.size), bytes.data, bytes.size);
    return PPN_OK;
}

REPLACES(bool, node_member_alive, const struct node_pool *pool, const struct ppn_node_id *id)
{
    (void)pool;
    return is_machine(id) && !machine_of(id)->off;
}

REPLACES(bool, node_member_may_hear, const struct node_pool *pool, const struct ppn_node_id *id)
{
    return __wrap_node_member_alive(pool, id);
}

static void on_flushed(void *context, enum ppn_error error)
{
    cr_assert_eq(error, PPN_OK);
    *(bool *)context = true;
}

static void quiesce(void)
{
    for (uint32_t calm = 0; calm < 3; calm++) {
        for (uint32_t i = 0; i < queued; i++, calm = 0) {
            cr_assert_eq(node_shared_sync_frame(queue[i].to->sync, &queue[i].from->pool.identity.id,
                                                &queue[i].frame),
                         PPN_OK);
            free((void *)queue[i].frame.shared.data);
        }
        queued = 0;
        for (uint32_t i = 0; i < MACHINES; i++) {
            struct store_batch batch;
            bool flushed = false;
            store_batch_init(&batch);
            store_commit(machines[i].pool.store, &batch, on_flushed, &flushed);
            while (!flushed)
                os_loop_turn(loop);
        }
        calm = queued > 0 ? 0 : calm;
    }
}

static void start(struct machine *machine)
{
    struct store_config store = {.directory = machine->directory};
    cr_assert_eq(store_open(loop, &store, &machine->pool.store, NULL), PPN_OK);
    cr_assert_eq(node_shared_open(&machine->pool, node_shared_kinds, &machine->shared, NULL),
                 PPN_OK);
    machine->sync = node_shared_sync_open(&machine->pool, (void *)machine, machine->shared);
}

static void stop(struct machine *machine)
{
    store_close(machine->pool.store);
    node_shared_sync_close(machine->sync);
    node_shared_close(machine->shared);
}

static void set_rights(uint32_t machine, uint32_t rights)
{
    struct admission_keypair *founder = &fixture.founder;
    struct admission_entry entry = {.kind = ADMISSION_RIGHTS,
                                    .as.rights = {machines[machine].pool.identity.id, rights}};
    struct admission_made made = make_by(&fixture, &founder, 1, entry);
    cr_assert_eq(ingest(&fixture, &made), ADMISSION_ACCEPTED, "%s", fixture.why.text);
}

static void open_all(void)
{
    static const char *const names[] = {"ant", "bee", "cat", "rented"};
    fixture = fixture_new();
    cr_assert_eq(os_loop_open(&loop, NULL), PPN_OK);
    for (uint32_t i = 0; i < MACHINES; i++) {
        struct machine *machine = &machines[i];
        uint8_t key = (uint8_t)(FIRST_KEY + i);
        *machine = (struct machine){
            .pool = {.loop = loop, .log = fixture.log, .identity.id = node_id(key)},
            .directory = "/dev/shm/ppn-shared-XXXXXX"};
        memcpy(machine->pool.identity.secret_key, pair(key).secret, NODE_SECRET_SIZE);
        cr_assert_not_null(mkdtemp(machine->directory));
        admit(&fixture, &fixture.founder, key, names[i]);
        set_rights(i, i == RENTED ? PPN_RIGHTS_RENTED : PPN_RIGHTS_OWN);
        start(machine);
    }
}

static void close_all(void)
{
    quiesce();
    for (uint32_t i = 0; i < MACHINES; i++) {
        stop(&machines[i]);
        cr_expect_eq(os_delete(machines[i].directory, NULL), PPN_OK);
    }
    os_loop_close(loop);
    fixture_free(&fixture);
}

TestSuite(shared, .init = open_all, .fini = close_all);

static enum ppn_error set(uint32_t machine, const char *name, const char *word,
                          enum node_shared_audience audience)
{
    json_t *value = word != NULL ? json_pack("[s]", word) : NULL;
    enum ppn_error error =
        node_shared_set(machines[machine].shared, name, value, audience, NULL, NULL, NULL);
    json_decref(value);
    quiesce();
    return error;
}

static const char *get(uint32_t machine, const char *name)
{
    const json_t *value = node_shared_get(machines[machine].shared, name);
    return value != NULL ? json_string_value(json_array_get(value, 0)) : "none";
}

static void meet(uint32_t a, uint32_t b)
{
    node_shared_sync_meet(machines[a].sync, &machines[b].pool.identity.id);
    quiesce();
}

Test(shared, a_private_value_never_reaches_a_rented_machine_and_ends_the_older_one)
{
    cr_assert_eq(set(ANT, "a", "open", NODE_SHARED_ALL), PPN_OK);
    cr_expect_str_eq(get(RENTED, "a"), "open");
    machines[CAT].off = true;
    cr_assert_eq(set(BEE, "a", "hush", NODE_SHARED_PRIVATE), PPN_OK);
    cr_expect_str_eq(get(ANT, "a"), "hush");
    cr_expect_str_eq(get(RENTED, "a"), "none");
    machines[CAT].off = false;
    meet(CAT, RENTED);
    cr_expect_str_neq(get(CAT, "a"), "none", "a record without its value takes none away");
    meet(CAT, ANT);
    cr_expect_str_eq(get(CAT, "a"), "hush");
    cr_expect_not(machines[RENTED].saw_secret);
    set_rights(RENTED, PPN_RIGHTS_OWN);
    meet(RENTED, ANT);
    cr_expect_str_eq(get(RENTED, "a"), "hush");
    set_rights(CAT, PPN_RIGHTS_RENTED);
    node_shared_sync_members(machines[CAT].sync);
    quiesce();
    stop(&machines[CAT]);
    start(&machines[CAT]);
    cr_expect_str_eq(get(CAT, "a"), "none");
}

static const char *offer(uint32_t sender, uint32_t signer, uint64_t revision, const char *sent)
{
    struct wire_shared record = {.name = "a",
                                 .revision = revision,
                                 .for_all = true,
                                 .signer = machines[signer].pool.identity.id,
                                 .body = ppn_slice("0123456789abcdef[\"x\"]", 21)};
    wire_shared_sign(&machines[signer].pool.network, &record,
                     machines[signer].pool.identity.secret_key);
    if (sent != NULL)
        record.body.data = (const uint8_t *)sent;
    return node_shared_take(machines[ANT].shared, &machines[sender].pool.identity.id, &record);
}

Test(shared, only_trusted_members_make_records_and_a_thief_cannot_block_a_name)
{
    uint64_t highest = (uint64_t)admission_entry_count(fixture.log) << 44;
    cr_expect_eq(set(RENTED, "a", "x", NODE_SHARED_ALL), PPN_ERROR_UNAUTHORIZED);
    cr_expect_str_eq(offer(RENTED, RENTED, 1, NULL), "its signer may not change settings");
    cr_expect_str_eq(offer(RENTED, BEE, 1, "0123456789abcdef[\"y\"]"), "its signature is wrong");
    cr_expect_str_eq(offer(BEE, BEE, highest + 1, NULL), "its revision is too high");
    cr_expect_str_eq(get(ANT, "a"), "none");
    cr_expect_null(offer(RENTED, BEE, highest, NULL));
    cr_expect_eq(set(ANT, "a", "mine", NODE_SHARED_ALL), PPN_ERROR_CONFLICT);
    set_rights(BEE, PPN_RIGHTS_RENTED);
    cr_expect_eq(set(ANT, "a", "mine", NODE_SHARED_ALL), PPN_OK);
    cr_expect_str_eq(get(CAT, "a"), "mine");
}

Test(shared, the_largest_values_arrive_and_larger_ones_are_refused)
{
    static char word[NODE_SHARED_VALUE_MAX];
    memset(word, 'x', NODE_SHARED_VALUE_MAX - 4);
    machines[BEE].off = true;
    cr_assert_eq(set(ANT, "a", word, NODE_SHARED_ALL), PPN_OK);
    cr_assert_eq(set(ANT, "b", word, NODE_SHARED_ALL), PPN_OK);
    machines[BEE].off = false;
    meet(BEE, ANT);
    meet(BEE, ANT);
    cr_expect_eq(strcmp(get(BEE, "b"), word), 0);
    meet(BEE, ANT);
    cr_expect(node_shared_synced(machines[BEE].shared));
    strcat(word, "x");
    cr_expect_eq(set(ANT, "c", word, NODE_SHARED_ALL), PPN_ERROR_TOO_BIG);
}

Test(shared, members_agree_after_any_history_and_after_a_restart)
{
    static const char *const names[] = {"a", "b", "c/d"};
    struct ppn_random random;
    ppn_random_init(&random, 1);
    for (uint32_t round = 0; round < 10; round++) {
        for (uint32_t i = 0; i < 8; i++) {
            char word[16];
            uint32_t bits = (uint32_t)ppn_random_u64(&random);
            sprintf(word, "%u-%u", round, i);
            machines[bits & 3].off = bits & 4;
            cr_assert_eq(set((bits >> 8) % 3, names[(bits >> 20) % 3], bits & 24 ? word : NULL,
                             bits & 32 ? NODE_SHARED_ALL : NODE_SHARED_PRIVATE),
                         PPN_OK);
        }
        for (uint32_t i = 0; i < MACHINES; i++)
            machines[i].off = false;
        for (uint32_t i = 0; i < 6; i++)
            meet(ANT, 1 + i % 3);
        stop(&machines[round % MACHINES]);
        start(&machines[round % MACHINES]);
        for (uint32_t i = 0; i < 3; i++) {
            const char *rented = get(RENTED, names[i]), *value = get(ANT, names[i]);
            cr_assert_str_eq(get(BEE, names[i]), value);
            cr_assert_str_eq(get(CAT, names[i]), value);
            cr_assert(strcmp(rented, value) == 0 || strcmp(rented, "none") == 0);
        }
    }
}

/* Adds removed settings on ANT until it refuses one, and returns its count. */
static uint32_t fill(const char *prefix)
{
    struct node_shared *shared = machines[ANT].shared;
    enum ppn_error error = PPN_OK;
    for (uint32_t i = node_shared_count(shared); error == PPN_OK; i++) {
        char name[NODE_SHARED_NAME_MAX];
        sprintf(name, "%s%u", prefix, i);
        error = node_shared_set(shared, name, NULL, NODE_SHARED_ALL, NULL, NULL, NULL);
        if (i % 64 == 63)
            quiesce();
    }
    cr_assert(error == PPN_OK || error == PPN_ERROR_FULL);
    return node_shared_count(shared);
}

Test(shared, a_full_pool_has_space_for_its_own_settings_and_then_for_blocks)
{
    machines[BEE].off = machines[CAT].off = machines[RENTED].off = true;
    cr_assert_eq(fill("person/"), 3072);
    cr_assert_eq(fill("team/"), 3072);
    cr_assert_eq(fill("backup-report/"), 3584);
    cr_assert_eq(set(ANT, "blocked-device/a", "lost", NODE_SHARED_ALL), PPN_OK);
    cr_assert_eq(set(ANT, "person/3000", "changed", NODE_SHARED_ALL), PPN_OK);
    stop(&machines[ANT]);
    start(&machines[ANT]);
    machines[BEE].off = false;
    for (int i = 0; i < 16; i++)
        meet(BEE, ANT);
    cr_expect_eq(node_shared_count(machines[BEE].shared), 3585);
    cr_expect_str_eq(get(BEE, "blocked-device/a"), "lost");
    cr_expect_str_eq(get(BEE, "person/3000"), "changed");
}

Test(shared, a_record_under_its_earlier_key_is_read_and_then_replaced)
{
    const struct ppn_slice key = ppn_slice("shared:a", 8), earlier = ppn_slice("shared:~a", 9);
    struct machine *ant = &machines[ANT];
    struct store_batch batch;
    uint8_t record[1024];
    size_t size = 0;

    machines[BEE].off = machines[CAT].off = machines[RENTED].off = true;
    cr_assert_eq(set(ANT, "a", "first", NODE_SHARED_ALL), PPN_OK);
    cr_assert_eq(store_get_copy(ant->pool.store, STORE_META, key, record, sizeof(record), &size),
                 PPN_OK);
    store_batch_init(&batch);
    store_batch_delete(&batch, STORE_META, key);
    store_batch_put(&batch, STORE_META, earlier, ppn_slice(record, size));
    cr_assert_eq(store_commit_sync(ant->pool.store, &batch), PPN_OK);
    stop(ant);
    start(ant);
    cr_expect_str_eq(get(ANT, "a"), "first");

    cr_assert_eq(set(ANT, "a", "second", NODE_SHARED_ALL), PPN_OK);
    cr_expect_eq(
        store_get_copy(ant->pool.store, STORE_META, earlier, record, sizeof(record), &size),
        PPN_ERROR_NOT_FOUND);
}

Test(shared, a_summary_without_its_last_field_is_accepted)
{
    const struct wire_peer_frame summary = {.kind = WIRE_PEER_SHARED_SUMMARY,
                                            .shared = ppn_slice("\x93\x01\xc4\x00\xc3", 5)};
    cr_expect_eq(
        node_shared_sync_frame(machines[ANT].sync, &machines[BEE].pool.identity.id, &summary),
        PPN_OK);
}

/* ---- concurrent changes ---- */

static void begin_edit(uint32_t machine, const char *key, const char *text)
{
    const json_t *read = node_shared_get(machines[machine].shared, "person/1");
    json_auto_t *value =
        read != NULL ? json_deep_copy(read) : json_pack("{s[] s[]}", "vms", "operate");
    json_object_set_new(value, key, json_loads(text, JSON_DECODE_ANY, NULL));
    cr_assert_eq(node_shared_set(machines[machine].shared, "person/1", value, NODE_SHARED_ALL, NULL,
                                 NULL, NULL),
                 PPN_OK);
}

static void edit(uint32_t machine, const char *key, const char *text)
{
    begin_edit(machine, key, text);
    quiesce();
}

static bool has_person(uint32_t machine, const char *text)
{
    json_auto_t *expected = json_loads(text, 0, NULL);
    return json_equal(node_shared_get(machines[machine].shared, "person/1"), expected);
}

static size_t conflicts(uint32_t machine)
{
    return json_object_size(node_shared_get(machines[machine].shared, "conflicts"));
}

static void only_on(uint32_t a, uint32_t b)
{
    for (uint32_t i = 0; i < MACHINES; i++)
        machines[i].off = i != a && i != b;
}

#define MERGED "{\"name\":\"Anna\",\"vms\":[],\"operate\":[],\"pcs\":[],\"teams\":[]}"

Test(shared, a_rented_machine_carries_a_change_between_machines_that_are_never_on_together)
{
    edit(ANT, "vms", "[\"payroll\"]");
    only_on(ANT, RENTED);
    edit(ANT, "vms", "[]");
    only_on(BEE, BEE);
    edit(BEE, "name", "\"Ann\"");
    edit(BEE, "name", "\"Anna\"");
    only_on(BEE, RENTED);
    meet(BEE, RENTED);
    cr_expect(has_person(BEE, MERGED) && has_person(RENTED, MERGED));
    only_on(ANT, RENTED);
    meet(ANT, RENTED);
    cr_expect(has_person(ANT, MERGED));
    cr_expect_eq(conflicts(ANT) + conflicts(BEE), 0);
}

Test(shared, a_removal_is_reported_only_if_it_missed_a_change_and_survives_a_restart)
{
    edit(ANT, "name", "\"Bob\"");
    only_on(ANT, ANT);
    edit(ANT, "vms", "[\"wiki\"]");
    cr_assert_eq(set(ANT, "person/1", NULL, NODE_SHARED_ALL), PPN_OK);
    stop(&machines[ANT]);
    start(&machines[ANT]);
    only_on(BEE, BEE);
    edit(BEE, "vms", "[\"payroll\"]");
    only_on(ANT, CAT);
    meet(ANT, CAT);
    cr_expect_eq(conflicts(ANT) + conflicts(CAT), 0);

    only_on(BEE, CAT);
    meet(BEE, CAT);
    stop(&machines[BEE]);
    start(&machines[BEE]);
    cr_expect_null(node_shared_get(machines[BEE].shared, "person/1"));
    cr_expect(conflicts(BEE) == 1 && conflicts(CAT) == 1);
}

Test(shared, changes_that_wait_for_the_disk_lose_nothing)
{
    edit(ANT, "vms", "[\"payroll\"]");
    begin_edit(ANT, "vms", "[]");
    begin_edit(ANT, "name", "\"Anna\"");
    begin_edit(BEE, "operate", "[]");
    quiesce();
    meet(ANT, BEE);
    cr_expect(has_person(ANT, MERGED) && has_person(BEE, MERGED));

    json_auto_t *read = json_deep_copy(node_shared_get(machines[ANT].shared, "person/1"));
    struct node_shared *shared = machines[ANT].shared;
    cr_assert_eq(node_shared_set(shared, "person/1", NULL, NODE_SHARED_ALL, NULL, NULL, NULL),
                 PPN_OK);
    cr_expect_eq(node_shared_set(shared, "person/1", read, NODE_SHARED_ALL, NULL, NULL, NULL),
                 PPN_ERROR_CONFLICT);
}

Test(shared, a_merge_never_publishes_a_private_value)
{
    only_on(ANT, ANT);
    cr_assert_eq(set(ANT, "alerts/mail", "open", NODE_SHARED_ALL), PPN_OK);
    only_on(BEE, BEE);
    cr_assert_eq(set(BEE, "alerts/mail", "hush", NODE_SHARED_PRIVATE), PPN_OK);
    cr_assert_eq(set(BEE, "alerts/mail", "hush", NODE_SHARED_PRIVATE), PPN_OK);
    machines[ANT].off = machines[RENTED].off = false;
    meet(ANT, BEE);
    cr_expect_str_eq(get(ANT, "alerts/mail"), "hush");
    cr_expect_eq(conflicts(BEE), 1);
    cr_expect_not(machines[RENTED].saw_secret);
}

Test(shared, a_new_form_of_a_value_yields_to_a_change_without_a_conflict)
{
    json_auto_t *encrypted = json_pack("[s]", "encrypted");
    cr_assert_eq(set(ANT, "backup-place/1", "clear", NODE_SHARED_PRIVATE), PPN_OK);
    only_on(BEE, BEE);
    cr_assert_eq(set(BEE, "backup-place/1", NULL, NODE_SHARED_PRIVATE), PPN_OK);
    only_on(ANT, CAT);
    cr_assert(node_shared_reencode(machines[ANT].shared, "backup-place/1", encrypted));
    cr_expect_not(node_shared_is_written(machines[ANT].shared, "backup-place/1"));
    quiesce();
    cr_expect_str_eq(get(CAT, "backup-place/1"), "encrypted");

    only_on(BEE, CAT);
    meet(BEE, CAT);
    cr_expect_str_eq(get(CAT, "backup-place/1"), "none");
    cr_expect_eq(conflicts(BEE) + conflicts(CAT), 0);
}

Test(shared, the_history_of_a_removal_cannot_be_forged)
{
    struct wire_shared record;
    cr_assert_eq(set(ANT, "person/1", NULL, NODE_SHARED_ALL), PPN_OK);
    cr_assert(
        node_shared_record(machines[ANT].shared, 0, &machines[BEE].pool.identity.id, &record));
    cr_expect(wire_shared_signed(&machines[ANT].pool.network, &record));
    record.removal_history.size--;
    cr_expect_not(wire_shared_signed(&machines[ANT].pool.network, &record));
}
