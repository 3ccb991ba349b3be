// SPDX-License-Identifier: ISC
#include <criterion/criterion.h>
#include <jansson.h>
#include <stdio.h>
#include <string.h>

#include "lib/base/random.h"
#include "vm/disk/vm_snapshot_plan.h"

/* Tests the plan against a model of the disk, the list and the guest, with a possible fault around
 * every action. A state of the disk is a number. TORN is a state that was only partly applied. */

enum { TORN = -1, FETCHED = -2, ACTIONS_MAX = 2000, WORLDS = 300, OPERATIONS = 12 };
enum fault { NONE, DAEMON, POWER, QEMU, FULL, FAULTS };

struct stored {
    char tag[VM_SNAPSHOT_TAG];
    int content;
    uint64_t bytes;
    bool frozen;
};

static struct {
    struct ppn_random random;
    struct vm_snapshots file;
    struct stored inside[VM_SNAPSHOTS_MAX];
    uint32_t count;
    int content, before_revert;
    uint64_t bytes, wanted_bytes;
    bool runs, frozen, cut, steady;
    struct vm_snapshot_plan plan;
} world;

static bool one_in(uint64_t count)
{
    return ppn_random_below(&world.random, count) == 0;
}

static struct stored *inside(const struct vm_snapshot *snapshot)
{
    char tag[VM_SNAPSHOT_TAG];
    vm_snapshot_tag(snapshot, tag);
    for (uint32_t i = 0; i < world.count; i++)
        if (strcmp(world.inside[i].tag, tag) == 0)
            return &world.inside[i];
    return NULL;
}

static void inspect_disk(void)
{
    json_t *all = json_array();
    for (uint32_t i = 0; i < world.count; i++)
        json_array_append_new(all, json_pack("{s:s}", "name", world.inside[i].tag));
    json_t *image =
        json_pack("{s:I, s:o}", "virtual-size", (json_int_t)world.bytes, "snapshots", all);
    vm_snapshot_plan_queried(&world.plan, image);
    json_decref(image);
}

/* A passed check costs Criterion a message between processes. */
#define HOLDS(condition)                                                                           \
    if (!(condition))                                                                              \
    cr_assert_fail("%s", #condition)

static void change(enum vm_snapshot_action action)
{
    struct stored *stored = inside(&world.plan.subject);
    HOLDS(!world.cut || action < VM_SNAPSHOT_DO_CREATE);
    if (action == VM_SNAPSHOT_DO_CREATE) {
        HOLDS(!stored && world.content != TORN);
        stored = &world.inside[world.count++];
        *stored =
            (struct stored){.content = world.content, .bytes = world.bytes, .frozen = world.frozen};
        vm_snapshot_tag(&world.plan.subject, stored->tag);
    } else if (action == VM_SNAPSHOT_DO_DELETE) {
        HOLDS(stored);
        *stored = world.inside[--world.count];
    } else if (action == VM_SNAPSHOT_DO_APPLY) {
        const struct vm_snapshot *kept = vm_snapshots_by_id(&world.file, &world.plan.id);
        HOLDS(!world.runs && stored && kept && inside(kept)->content == world.before_revert);
        HOLDS(ppn_request_id_equal(&world.file.reverting, &world.plan.id));
        world.content = stored->content;
        world.bytes = stored->bytes;
    } else if (action == VM_SNAPSHOT_DO_APPLY_FETCHED) {
        HOLDS(!world.runs && stored && stored->content == world.before_revert);
        HOLDS(ppn_request_id_equal(&world.file.reverting, &world.plan.id));
        world.content = FETCHED;
    } else if (action == VM_SNAPSHOT_DO_GROW) {
        world.bytes = world.wanted_bytes;
    }
}

static void perform(enum vm_snapshot_action action)
{
    if (action == VM_SNAPSHOT_DO_WRITE)
        world.file = world.plan.list;
    else if (action == VM_SNAPSHOT_DO_FREEZE)
        /* otherwise the freeze expired before the snapshot */
        world.frozen = world.steady || !one_in(4);
    else if (action == VM_SNAPSHOT_DO_THAW || action == VM_SNAPSHOT_DO_RECOVER)
        world.frozen = false;
    else if (action == VM_SNAPSHOT_DO_REPAIR)
        world.cut = false;
    else
        change(action);
}

static void begin(enum vm_snapshot_verb verb, uint8_t id, const char *name)
{
    world.plan = (struct vm_snapshot_plan){.verb = verb, .id = {{id}}, .list = world.file};
    (void)ppn_text_copy(world.plan.name, sizeof(world.plan.name), name);
    vm_snapshot_plan_begin(&world.plan);
}

/* Returns false if the daemon has died. */
static bool act(enum vm_snapshot_action action, enum fault fault)
{
    static const struct ppn_failure full = {.code = PPN_ERROR_NO_SPACE, .text = "full"},
                                    closed = {.code = PPN_ERROR_CLOSED, .text = ""};
    bool changes = action >= VM_SNAPSHOT_DO_CREATE, was_frozen = world.frozen;
    if (fault == FULL && !changes && action != VM_SNAPSHOT_DO_WRITE)
        fault = NONE;
    if (fault == QEMU && action == VM_SNAPSHOT_DO_WRITE)
        fault = NONE;
    if (fault == NONE || (fault != FULL && one_in(2)))
        perform(action);
    else if (action == VM_SNAPSHOT_DO_APPLY || action == VM_SNAPSHOT_DO_APPLY_FETCHED)
        world.content = TORN;
    if (fault == POWER || fault == QEMU) {
        world.runs = world.frozen = false;
        world.cut |= changes;
    }
    if (fault == DAEMON || fault == POWER)
        return false;
    if (action == VM_SNAPSHOT_DO_QUERY && fault == NONE)
        inspect_disk();
    else if (fault == QEMU || (action == VM_SNAPSHOT_DO_THAW && !was_frozen))
        vm_snapshot_plan_done(&world.plan, &closed);
    else
        vm_snapshot_plan_done(&world.plan, fault == FULL ? &full : NULL);
    return true;
}

static enum ppn_error operate(enum vm_snapshot_verb verb, uint8_t id, const char *name, int faults)
{
    world.before_revert = world.content;
    begin(verb, id, name);
    for (int i = 0; i < ACTIONS_MAX; i++) {
        struct vm_snapshot_facts facts = {
            .runs = world.runs, .has_space = true, .file_bytes = world.wanted_bytes};
        enum vm_snapshot_action action = vm_snapshot_plan_next(&world.plan, &facts);
        enum fault fault = NONE;
        if (faults > 0 && one_in(5)) {
            fault = (enum fault)ppn_random_below(&world.random, FAULTS);
            faults--;
        }
        if (action == VM_SNAPSHOT_DO_END && fault != DAEMON)
            return world.plan.outcome.code;
        if (action == VM_SNAPSHOT_DO_STOP)
            world.runs = world.frozen = false;
        else if (action == VM_SNAPSHOT_DO_END ||
                 (action != VM_SNAPSHOT_DO_WAIT && !act(action, fault)))
            begin(verb, id, name);
    }
    cr_assert_fail("it does not end");
    return PPN_ERROR_TIMEOUT;
}

static void check_list(void)
{
    HOLDS(world.file.count == world.count && !vm_snapshots_unfinished(&world.file));
    for (uint32_t i = 0; i < world.file.count; i++) {
        const struct vm_snapshot *snapshot = &world.file.all[i];
        HOLDS(inside(snapshot));
        HOLDS(snapshot->guest != VM_SNAPSHOT_FROZEN || inside(snapshot)->frozen);
    }
}

static void one_operation(uint8_t id)
{
    char name[] = {(char)('a' + ppn_random_below(&world.random, 3)), 0};
    enum vm_snapshot_verb verb =
        (enum vm_snapshot_verb)ppn_random_below(&world.random, VM_SNAPSHOT_TIDY);
    if (verb == VM_SNAPSHOT_REVERT && one_in(2))
        name[0] = 0; /* a restore */
    const struct vm_snapshot *named = vm_snapshots_by_name(&world.file, name);
    int content = ++world.content + 1000 * id, wanted = named ? inside(named)->content : FETCHED;
    world.content = content;
    world.runs = one_in(2);
    world.bytes = world.wanted_bytes += one_in(3);
    enum ppn_error error = operate(verb, id, name, 3);
    HOLDS(!world.frozen && (!world.cut || world.file.unchecked || error));
    HOLDS(world.bytes == world.wanted_bytes);
    HOLDS(world.content == (verb == VM_SNAPSHOT_REVERT && !error ? wanted : content));
    named = vm_snapshots_by_name(&world.file, name);
    if (!error && verb == VM_SNAPSHOT_TAKE)
        HOLDS(named && named->state == VM_SNAPSHOT_READY && inside(named)->content == content);
    if (!error && verb == VM_SNAPSHOT_REMOVE)
        HOLDS(!named);
    if (!error)
        check_list();
    HOLDS(operate(VM_SNAPSHOT_TIDY, id + 100, "", 0) == PPN_OK);
    check_list();
    for (uint32_t i = 0; i < world.file.count; i++)
        HOLDS(world.file.all[i].name[0]);
}

static void new_world(uint64_t seed)
{
    memset(&world, 0, sizeof(world));
    ppn_random_init(&world.random, seed);
}

Test(snapshot_plan, no_fault_loses_a_state_or_leaves_the_list_wrong)
{
    for (uint64_t seed = 0; seed < WORLDS; seed++) {
        new_world(seed);
        for (uint8_t id = 1; id <= (uint8_t)OPERATIONS; id++)
            one_operation(id);
    }
}

Test(snapshot_plan, reverts_go_on_when_people_can_take_no_more)
{
    char name[8];
    uint8_t id = 1;
    new_world(0);
    for (; id <= (uint8_t)VM_SNAPSHOTS_TAKEN_MAX; id++) {
        (void)snprintf(name, sizeof(name), "s%u", id);
        cr_assert_eq(operate(VM_SNAPSHOT_TAKE, id, name, 0), PPN_OK);
    }
    cr_expect_eq(operate(VM_SNAPSHOT_TAKE, 200, "more", 0), PPN_ERROR_FULL);
    for (; id <= (uint8_t)VM_SNAPSHOTS_KEPT_MAX; id++)
        cr_assert_eq(operate(VM_SNAPSHOT_REVERT, id, "s1", 0), PPN_OK);
    world.runs = world.steady = true;
    cr_expect_eq(operate(VM_SNAPSHOT_REVERT, 201, "s1", 0), PPN_ERROR_FULL);
    cr_expect(world.runs);
    cr_expect_eq(operate(VM_SNAPSHOT_TAKE_TEMPORARY, 202, "", 0), PPN_OK);
    cr_expect_eq(world.file.all[VM_SNAPSHOTS_KEPT_MAX].guest, VM_SNAPSHOT_FROZEN);
}

/* Runs a revert to "a" until the action comes for the first time. */
static void revert_until(enum vm_snapshot_action wanted)
{
    static const struct vm_snapshot_facts facts = {.has_space = true};
    new_world(0);
    cr_assert_eq(operate(VM_SNAPSHOT_TAKE, 1, "a", 0), PPN_OK);
    world.content = world.before_revert = 7;
    begin(VM_SNAPSHOT_REVERT, 2, "a");
    while (vm_snapshot_plan_next(&world.plan, &facts) != wanted)
        cr_assert(act(world.plan.action, NONE));
}

static enum ppn_error go_on(void)
{
    static const struct vm_snapshot_facts facts = {.has_space = true};
    while (vm_snapshot_plan_next(&world.plan, &facts) != VM_SNAPSHOT_DO_END)
        cr_assert(act(world.plan.action, NONE));
    check_list();
    return vm_snapshot_plan_outcome(&world.plan).code;
}

Test(snapshot_plan, a_snapshot_that_does_not_apply_is_undone)
{
    revert_until(VM_SNAPSHOT_DO_APPLY);
    world.content = TORN;
    vm_snapshot_plan_done(&world.plan, &PPN_FAILURE(PPN_ERROR_IO, "bad table"));
    cr_expect_eq(go_on(), PPN_ERROR_IO);
    cr_expect_eq(world.content, 7);
}

Test(snapshot_plan, a_disk_that_is_left_half_reverted_is_called_corrupt)
{
    static const struct vm_snapshot_facts facts = {.has_space = true};
    revert_until(VM_SNAPSHOT_DO_APPLY);
    do {
        if (world.plan.action == VM_SNAPSHOT_DO_APPLY)
            vm_snapshot_plan_done(&world.plan, &PPN_FAILURE(PPN_ERROR_IO, "bad sector"));
        else
            cr_assert(act(world.plan.action, NONE));
    } while (vm_snapshot_plan_next(&world.plan, &facts) != VM_SNAPSHOT_DO_END);
    cr_expect_eq(vm_snapshot_plan_outcome(&world.plan).code, PPN_ERROR_CORRUPT);
}

Test(snapshot_plan, a_cancellation_counts_until_the_disk_goes_back)
{
    revert_until(VM_SNAPSHOT_DO_CREATE);
    world.plan.cancelled = true;
    cr_expect_eq(go_on(), PPN_ERROR_CANCELLED);
    cr_expect_eq(world.content, 7);
    revert_until(VM_SNAPSHOT_DO_APPLY);
    world.plan.cancelled = true;
    cr_expect_eq(go_on(), PPN_OK);
    cr_expect_eq(world.content, 0);
}
