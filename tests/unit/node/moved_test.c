// SPDX-License-Identifier: ISC
/* When a node says that a VM from another machine is its own now. The linker puts the functions below in
 * the place of the real ones. */
#include "node/vms/moved.h"

#include <criterion/criterion.h>

#include "admission/admission.h"
#include "node/pool/pool.h"
#include "node/vms/directory.h"
#include "node/vms/own_vms.h"

static const struct ppn_node_id ANT = {{1}}, BEE = {{2}}, CAT = {{3}}; /* ANT is this node */
static const uint8_t ADDRESS[16] = {0xfc, [11] = 2, [15] = 5};         /* of BEE's guests */

static struct node_pool pool = {.identity.id = {{1}}};
static struct ppn_vm_info own;       /* the copy here */
static struct node_vm listed;        /* what another machine lists */
static enum gossip_state bee;        /* whether BEE is there */
static struct admission_vm log_says; /* id zero: nothing */
static struct admission_vm last;     /* that this node signed */
static uint32_t count;               /* how often */
static bool can_sign = true, settled = true;
static struct os_timer *timer;

#define REPLACES(type, name, ...)                                                                  \
    type __wrap_##name(__VA_ARGS__);                                                               \
    type __wrap_##name(__VA_ARGS__)

REPLACES(void, os_timer_after, struct os_timer *armed, struct ppn_duration delay)
{
    (void)delay;
    timer = armed;
}

REPLACES(struct vm_host *, node_own_vms_host, const struct node_own_vms *vms)
{
    (void)vms;
    return NULL;
}

REPLACES(uint32_t, vm_host_list, const struct vm_host *host, struct ppn_vm_info *infos,
         uint32_t max)
{
    (void)host;
    (void)max;
    infos[0] = own;
    return 1;
}

REPLACES(bool, node_member_by_id, const struct node_pool *of, const struct ppn_node_id *id,
         struct node_member *member)
{
    (void)of;
    *member = (struct node_member){.id = *id, .rights = PPN_RIGHTS_OWN};
    return true;
}

REPLACES(bool, node_member_now, const struct node_pool *of, const struct ppn_node_id *id,
         struct node_member *member)
{
    return __wrap_node_member_by_id(of, id, member);
}

REPLACES(bool, node_member_was, const struct node_pool *of, const struct ppn_node_id *member,
         const struct ppn_node_id *id)
{
    (void)of;
    return ppn_node_id_equal(member, id);
}

REPLACES(enum ppn_error, node_gossip_member, const struct node_pool *of,
         const struct ppn_node_id *id, struct gossip_member *member)
{
    (void)of;
    *member = (struct gossip_member){.state = ppn_node_id_equal(id, &BEE) ? bee : GOSSIP_ALIVE};
    return PPN_OK;
}

REPLACES(bool, node_member_alive, const struct node_pool *of, const struct ppn_node_id *id)
{
    struct gossip_member member;
    return __wrap_node_gossip_member(of, id, &member) == PPN_OK && member.state == GOSSIP_ALIVE;
}

REPLACES(bool, node_settled, const struct node_pool *of)
{
    (void)of;
    return settled;
}

REPLACES(bool, node_vm_trusted, const struct node_pool *of, const struct node_vm *vm)
{
    (void)of;
    (void)vm;
    return true;
}

REPLACES(bool, node_directory_lacks, const struct node_directory *directory,
         const struct ppn_node_id *id, const struct ppn_request_id *vm)
{
    (void)directory;
    return !ppn_node_id_equal(id, &listed.node) || !ppn_request_id_equal(vm, &listed.info.id);
}

REPLACES(void, node_vm_each, const struct node_directory *directory, node_vm_fn *fn, void *context)
{
    (void)directory;
    if (!ppn_node_id_is_zero(&listed.node))
        fn(context, &listed);
}

REPLACES(void, node_vm_own_addresses, const struct node_pool *of, const struct node_member *member,
         struct ppn_vm_info *info)
{
    (void)of;
    (void)member;
    memset(info->status.address.ipv6, 0, sizeof(info->status.address.ipv6));
}

REPLACES(bool, admission_vm_find, const struct admission *log, const struct ppn_request_id *id,
         struct admission_vm *vm)
{
    (void)log;
    if (!ppn_request_id_equal(id, &log_says.id))
        return false;
    *vm = log_says;
    return true;
}

REPLACES(bool, admission_guest_home, const struct admission *log, const uint8_t ipv6[static 16],
         struct ppn_node_id *home)
{
    (void)log;
    *home = BEE;
    return ipv6[11] == 2;
}

static bool say(void *context, const struct admission_vm *vm)
{
    (void)context;
    last = *vm;
    count += can_sign;
    return can_sign;
}

/* ANT has a copy of a VM that BEE had, and BEE is dead. */
static struct node_moved *start(void)
{
    const struct node_moved_config config = {.pool = &pool, .say = say};
    struct node_moved *moved;
    struct ppn_failure failure;
    own = (struct ppn_vm_info){.id = {{7}},
                               .status.state = PPN_VM_RUNNING,
                               .ownership.assignment = {.owner = ANT, .attempt = 1}};
    memcpy(own.status.address.ipv6, ADDRESS, sizeof(own.status.address.ipv6));
    listed = (struct node_vm){own, BEE};
    bee = GOSSIP_DEAD;
    cr_assert_eq(os_loop_open(&pool.loop, &failure), PPN_OK);
    cr_assert_eq(node_moved_open(&config, &moved, &failure), PPN_OK);
    node_moved_touch(moved);
    return moved;
}

static void end(struct node_moved *moved)
{
    node_moved_close(moved);
    os_loop_close(pool.loop);
}

static void wait(uint32_t rounds)
{
    for (uint32_t i = 0; i < rounds; i++)
        timer->fn(timer->context);
}

Test(moved, a_vm_of_a_dead_machine_is_said_once)
{
    struct node_moved *moved = start();
    can_sign = false;
    wait(3);
    cr_expect_eq(count, 0);
    can_sign = true;
    wait(100);
    cr_expect_eq(count, 1, "%u entries, and the log never gets shorter", count);
    cr_expect(ppn_node_id_equal(&last.to, &ANT) && ppn_node_id_equal(&last.home, &BEE));
    cr_expect(last.number == 5 && last.attempt == 1);
    end(moved);
}

Test(moved, a_forgotten_copy_does_not_take_a_vm_whose_machine_restarts)
{
    struct node_moved *moved = start();
    bee = GOSSIP_ALIVE;
    wait(1);
    bee = GOSSIP_LEFT;
    wait(100);
    cr_expect_eq(count, 0, "BEE's VM would be put into the trash");
    listed.info.status.state = PPN_VM_TRASHED; /* a person removed it there */
    wait(1);
    cr_expect_eq(count, 1);
    end(moved);
}

Test(moved, a_copy_that_is_off_takes_nothing)
{
    struct node_moved *moved = start();
    own.status.state = PPN_VM_STOPPED;
    wait(1);
    cr_expect_eq(count, 0);
    own.status.state = PPN_VM_STARTING;
    wait(1);
    cr_expect_eq(count, 1);
    end(moved);
}

Test(moved, a_third_machine_keeps_the_vm)
{
    struct node_moved *moved = start();
    listed.node = CAT;
    wait(1);
    cr_expect_eq(count, 0);
    end(moved);
}

/* The folder is from a backup, or somebody wrote the address into it. */
Test(moved, the_address_of_another_vm_stays_with_it)
{
    struct node_moved *moved = start();
    listed.info.id.bytes[0]++;
    wait(1);
    cr_expect_eq(count, 0);
    own.status.address.ipv6[15] = 200;
    wait(1);
    cr_expect_eq(count, 0, "no VM has this number");
    end(moved);
}

Test(moved, what_the_log_gave_to_another_machine_is_not_taken_back)
{
    struct node_moved *moved = start();
    log_says = (struct admission_vm){.id = own.id, .home = CAT, .attempt = 1};
    wait(100);
    cr_expect_eq(count, 0, "the copy here is on its way into the trash");
    own.ownership.assignment.attempt = 2; /* a person restored it */
    wait(1);
    cr_expect_eq(count, 1);
    cr_expect(ppn_node_id_equal(&last.home, &BEE), "else it takes an address of CAT's VMs");
    end(moved);
}

Test(moved, only_a_machine_that_is_gone_gives_its_vm_away)
{
    static const struct {
        enum gossip_state state;
        bool settled, gives;
    } cases[] = {{GOSSIP_DEAD, true, true},         {GOSSIP_LEFT, true, true},
                 {GOSSIP_UNKNOWN, true, true},      {GOSSIP_UNKNOWN, false, false},
                 {GOSSIP_UNREACHABLE, true, false}, {GOSSIP_SUSPECT, true, false},
                 {GOSSIP_ALIVE, true, false}};
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        struct node_moved *moved = start();
        count = 0;
        bee = cases[i].state;
        settled = cases[i].settled;
        wait(1);
        cr_expect_eq(count, cases[i].gives, "case %zu", i);
        end(moved);
    }
}
