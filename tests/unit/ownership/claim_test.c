// SPDX-License-Identifier: ISC
/* When ANT claims a VM whose folder was copied from BEE. */
#include "machines.h"
#include "node/vms/directory.h"
#include "node/vms/moved.h"
#include "node/vms/own_vms.h"
#include "node/vms/reconcile.h"
#include "vm/host/control/vm_hold.h"

static struct ppn_vm_info own; /* the copy here */
static struct node_vm listed;  /* what another machine lists */
static bool can_own = true, here = true, answered = true;
static struct node_moved *moved;

REPLACES(struct vm_host *, node_own_vms_host, const struct node_own_vms *vms)
{
    (void)vms;
    return NULL;
}

REPLACES(void, node_own_vms_add_describer, struct node_own_vms *vms,
         node_own_vms_describe_fn *describe, void *context)
{
    (void)vms, (void)describe, (void)context;
}

REPLACES(void, node_own_vms_remove_describer, struct node_own_vms *vms, const void *context)
{
    (void)vms, (void)context;
}

REPLACES(void, node_own_vms_described, struct node_own_vms *vms, bool only_time)
{
    (void)vms, (void)only_time;
}

REPLACES(uint32_t, vm_host_list, const struct vm_host *host, struct ppn_vm_info *infos,
         uint32_t max)
{
    (void)host, (void)max;
    infos[0] = own;
    return here;
}

REPLACES(bool, vm_host_find, const struct vm_host *host, const struct ppn_request_id *id,
         struct ppn_vm_info *info)
{
    (void)id;
    return __wrap_vm_host_list(host, info, 1);
}

REPLACES(enum ppn_error, vm_host_own, struct vm_host *host, const struct ppn_request_id *id,
         const struct ppn_vm_ownership *ownership)
{
    (void)host, (void)id;
    if (!can_own)
        return PPN_ERROR_BUSY;
    own.ownership = *ownership;
    return PPN_OK;
}

REPLACES(enum ppn_error, vm_host_untrash, struct vm_host *host, const struct ppn_request_id *id,
         const char *name)
{
    (void)host, (void)id;
    own.status.state = PPN_VM_STOPPED;
    strcpy(own.config.name, name);
    return PPN_OK;
}

REPLACES(enum ppn_error, vm_host_kill, struct vm_host *host, const struct ppn_request_id *id)
{
    (void)host, (void)id;
    own.status.state = PPN_VM_STOPPED;
    return PPN_OK;
}

REPLACES(const char *, vm_host_held, const struct vm_host *host, const struct ppn_request_id *id)
{
    (void)host, (void)id;
    return NULL;
}

REPLACES(bool, node_directory_lacks, const struct node_directory *directory,
         const struct ppn_node_id *id, const struct ppn_request_id *vm)
{
    (void)directory;
    return !ppn_node_id_equal(id, &listed.node) || !ppn_request_id_equal(vm, &listed.info.id) ||
           listed.info.status.state == PPN_VM_TRASHED;
}

REPLACES(bool, node_directory_confirm, const struct node_directory *directory,
         const struct ppn_node_id *id)
{
    (void)directory, (void)id;
    return answered;
}

REPLACES(void, node_vm_each, const struct node_directory *directory, node_vm_fn *fn, void *context)
{
    (void)directory;
    if (listed.info.status.state == PPN_VM_TRASHED ||
        !node_vm_disowned(&machines[ANT].pool, &listed))
        fn(context, &listed);
}

static void start(void)
{
    struct ppn_failure failure;
    machines_open();
    listed = new_vm(5, CAT, BEE);
    own = listed.info;
    own.status.state = PPN_VM_WAITING;
    machines[BEE].state = GOSSIP_DEAD;
    struct node_moved_config config = {.pool = &machines[ANT].pool,
                                       .ownership = machines[ANT].ownership};
    cr_assert_eq(node_moved_open(&config, &moved, &failure), PPN_OK);
}

static void end(void)
{
    node_moved_close(moved);
    machines_close();
}

TestSuite(claim, .init = start, .fini = end);

static bool may_run(void)
{
    return node_ownership_judge(machines[ANT].ownership, &own.id, &own.config, &own.ownership) ==
           OWNERSHIP_MAY_RUN;
}

static bool is_claimed(void)
{
    for (uint32_t i = 0; i < 3; i++) {
        node_moved_touch(moved);
        quiesce();
    }
    return may_run();
}

static const struct ppn_ownership_record *record_at_cat(void)
{
    return node_owner_of(&machines[CAT].pool, &own.id);
}

Test(claim, the_vm_of_a_dead_machine_is_claimed_once)
{
    cr_expect_not(may_run());
    cr_assert(is_claimed(), "two machines, of which one is off");
    cr_expect(record_at_cat()->epoch == 2 && record_at_cat()->number == 5);
    cr_expect(is_claimed() && is_claimed());
    cr_expect_eq(record_at_cat()->epoch, 2);
}

Test(claim, a_copy_that_cannot_take_its_claim_uses_one_epoch)
{
    can_own = false;
    cr_expect_not(is_claimed());
    can_own = true;
    cr_expect(is_claimed());
    cr_expect_eq(record_at_cat()->epoch, 2);
}

static bool has_ended(struct node_missing_vms *missed)
{
    (void)node_reconcile(&machines[ANT].pool, machines[ANT].ownership, NULL, missed);
    quiesce();
    return node_owner_highest(&machines[CAT].pool, &own.id)->ended_unix_ms != 0;
}

Test(claim, a_disk_that_is_not_mounted_ends_no_vm)
{
    static struct node_missing_vms missed;
    cr_assert(is_claimed());
    strcpy(machines[ANT].pool.options.state_dir, machines[ANT].directory);
    here = false;
    node_reconcile_note_missing(&machines[ANT].pool, NULL, &missed);
    cr_expect_not(has_ended(&missed));
    here = true;
    cr_expect_not(has_ended(&missed));
    here = false;
    cr_expect(has_ended(&missed), "it was deleted");
}

Test(claim, a_removed_copy_is_superseded_by_the_claim_of_another)
{
    static struct node_missing_vms missed;
    struct ppn_failure failure;
    own = new_vm(6, CAT, ANT).info;
    own.status.state = PPN_VM_TRASHED;
    struct ppn_vm_ownership next = {.epoch = 2, .node = id_of(CAT), .assignment.attempt = 2};
    next.assignment.owner = next.node;
    cr_assert_eq(node_ownership_claim(machines[CAT].ownership, &own, &next, NULL, NULL, &failure),
                 PPN_OK, "%s", failure.text);
    quiesce();
    cr_expect_not(has_ended(&missed));
    cr_expect_eq(own.ownership.standing, PPN_STANDING_SUPERSEDED);
}

static struct ppn_failure why;

static bool person_starts(void)
{
    if (node_moved_start(moved, &own, &why) != NODE_MOVED_WAITS)
        return false;
    own.status.state = PPN_VM_WAITING;
    return true;
}

static void restart_daemon(void)
{
    struct ppn_failure failure;
    struct node_moved_config config = {.pool = &machines[ANT].pool,
                                       .ownership = machines[ANT].ownership};
    node_moved_close(moved);
    cr_assert_eq(node_moved_open(&config, &moved, &failure), PPN_OK);
}

Test(claim, a_forgotten_copy_waits_for_a_person)
{
    machines[BEE].state = GOSSIP_ALIVE;
    cr_expect_not(is_claimed());
    restart_daemon();
    machines[BEE].state = GOSSIP_LEFT;
    cr_expect_not(is_claimed(), "BEE's VM would be put into the trash");
    struct ppn_vm_status shown;
    node_vm_explain_addresses(&machines[ANT].pool, &own, &shown);
    cr_expect(strstr(shown.reason, "ppn rm") && strstr(shown.reason, "ppn start") &&
                  !strstr(shown.reason, "revoke"),
              "%s", shown.reason);
    cr_expect_str_eq(shown.reason_advice.text, "|start-here|remove-here");
    cr_expect(person_starts() && is_claimed());
}

Test(claim, a_forgotten_copy_does_not_replace_a_removed_vm)
{
    struct ppn_failure failure;
    listed = move(CAT, &listed, BEE, CAT);
    cr_expect_not(is_claimed());
    cr_expect_not(person_starts());
    cr_expect(strstr(why.text, "on cat") && !strstr(why.text, "revoke"), "%s", why.text);
    listed.info.status.state = PPN_VM_TRASHED;
    restart_daemon();
    cr_expect(!is_claimed() && own.status.state == PPN_VM_STOPPED);
    cr_expect_eq(node_moved_check_claimed(moved, &own, &failure), PPN_ERROR_CONFLICT);
    cr_expect(person_starts() && is_claimed());
    cr_expect_eq(node_moved_check_claimed(moved, &own, &failure), PPN_OK);
}

Test(claim, an_older_instance_stops_also_if_the_owner_does_not_list_the_vm)
{
    listed = move(CAT, &listed, BEE, CAT);
    listed.info.id.bytes[0]++;
    cr_expect(!is_claimed() && own.status.state == PPN_VM_STOPPED);
}

Test(claim, a_copy_that_comes_after_the_removal_starts_by_itself)
{
    listed.info.status.state = PPN_VM_TRASHED;
    cr_expect(is_claimed() && own.status.state == PPN_VM_WAITING);
}

Test(claim, a_stopped_copy_takes_nothing)
{
    own.status.state = PPN_VM_STOPPED;
    cr_expect_not(is_claimed());
    own.status.state = PPN_VM_WAITING;
    cr_expect(is_claimed());
}

Test(claim, only_a_machine_that_is_gone_loses_its_vm)
{
    static const enum gossip_state states[] = {GOSSIP_UNKNOWN, GOSSIP_UNREACHABLE, GOSSIP_SUSPECT,
                                               GOSSIP_ALIVE};
    settled = answered = false; /* so ALIVE is hearsay */
    for (size_t i = 0; i < sizeof(states) / sizeof(states[0]); i++) {
        machines[BEE].state = states[i];
        cr_expect_not(is_claimed(), "case %zu", i);
    }
    settled = true;
    machines[BEE].state = GOSSIP_UNKNOWN;
    cr_expect(is_claimed());
}

Test(claim, a_third_machine_keeps_the_vm)
{
    listed.node = id_of(CAT);
    cr_expect_not(is_claimed());
}

Test(claim, the_address_of_another_vm_stays_with_it)
{
    listed.info.id.bytes[0]++;
    cr_assert(is_claimed());
    cr_expect(record_at_cat()->number == 0 && record_at_cat()->epoch == 2);
    listed.info.status.address.ipv6[15]++;
    cr_assert(is_claimed());
    cr_expect_eq(record_at_cat()->number, 5, "the address is free now");
}

Test(claim, an_address_on_loan_stays_with_its_vm_also_if_no_list_shows_that)
{
    cr_assert(is_claimed());
    own = new_vm(5, CAT, BEE).info;
    own.id.bytes[0]++;
    own.status.state = PPN_VM_WAITING;
    listed.info.status.state = PPN_VM_TRASHED;
    cr_assert(is_claimed() && is_claimed());
    cr_expect(record_at_cat()->number == 0 && record_at_cat()->epoch == 2);
}

Test(claim, without_operate_a_copy_runs_and_takes_nothing)
{
    set_rights(ANT, PPN_RIGHT_HOST);
    cr_expect(is_claimed());
    cr_expect(record_at_cat() == NULL);
}

static void on_restored(void *context, enum ppn_error error, const struct ppn_failure *failure)
{
    (void)failure;
    *(enum ppn_error *)context = error;
}

Test(claim, a_lost_vm_comes_out_of_the_trash_with_a_higher_epoch)
{
    struct ppn_failure failure;
    enum ppn_error error = PPN_ERROR_BUSY;
    struct node_vm vm = new_vm(6, CAT, ANT);
    cr_assert_eq(node_ownership_lose(machines[CAT].ownership, &vm, NULL, NULL, &failure), PPN_OK);
    quiesce();
    own = vm.info;
    own.status.state = PPN_VM_TRASHED;
    cr_expect(!may_run() && node_moved_needs_claim(moved, &own));
    node_moved_restore(moved, &own, "old", on_restored, &error);
    cr_expect_eq(own.status.state, PPN_VM_TRASHED, "the claim is not on the disk yet");
    quiesce();
    vm.info = own;
    cr_expect(error == PPN_OK && may_run() && record_at_cat()->epoch == 3);
    cr_expect(node_vm_assigned(&machines[CAT].pool, &vm));
}
