// SPDX-License-Identifier: ISC
#include "machines.h"
#include "node/vms/ownership_internal.h"
#include "pool/ownership/record.h"

TestSuite(records, .init = machines_open, .fini = machines_close);

static const struct ppn_request_id task = {{9}};
static struct ppn_failure failure;
static struct ppn_ownership_record written;

static void on_done(void *context, const struct ppn_ownership_record *record,
                    const struct ppn_failure *why)
{
    (void)context;
    cr_assert_null(why);
    written = *record;
}

static bool may_run(uint32_t machine, const struct node_vm *vm)
{
    struct ppn_failure why = {0};
    return node_ownership_may_run(machines[machine].ownership, &vm->info.id, &vm->info.config,
                                  &vm->info.ownership, &why);
}

static uint64_t epoch_at(uint32_t machine, const struct node_vm *vm)
{
    const struct ppn_ownership_record *record =
        node_owner_of(&machines[machine].pool, &vm->info.id);
    return record != NULL ? record->epoch : 1;
}

static struct ppn_vm_grant grant_by(uint32_t asker, const struct node_vm *vm, uint32_t to)
{
    struct ppn_vm_grant grant;
    struct ppn_node_id target = id_of(to);
    cr_assert_eq(node_ownership_grant(&machines[asker].pool, vm, &target, &task, &grant, &failure),
                 PPN_OK, "%s", failure.text);
    return grant;
}

static enum ppn_error release(uint32_t from, const struct node_vm *vm,
                              const struct ppn_vm_grant *grant)
{
    return node_ownership_release(machines[from].ownership, grant, &vm->info, on_done, NULL,
                                  &failure);
}

struct node_vm move(uint32_t asker, const struct node_vm *vm, uint32_t from, uint32_t to)
{
    struct ppn_vm_grant grant = grant_by(asker, vm, to), offer = node_ownership_offer(&grant);
    struct node_vm arrived = {vm->info, id_of(to)};
    cr_assert_eq(
        node_ownership_check_grant(&machines[to].pool, &offer, &vm->info.config, NULL, &failure),
        PPN_OK, "%s", failure.text);
    cr_assert_eq(release(from, vm, &grant), PPN_OK, "%s", failure.text);
    quiesce();
    cr_assert_eq(
        node_ownership_accept(machines[to].ownership, &offer, &written, on_done, NULL, &failure),
        PPN_OK, "%s", failure.text);
    quiesce();
    arrived.info.ownership = node_ownership_of_grant(&machines[to].pool, &offer);
    return arrived;
}

Test(records, a_release_stops_the_source_before_anybody_sees_it)
{
    struct node_vm vm = new_vm(2, ANT, BEE);
    struct ppn_vm_grant grant = grant_by(ANT, &vm, CAT);
    cr_expect(may_run(BEE, &vm));
    cr_assert_eq(release(BEE, &vm, &grant), PPN_OK, "%s", failure.text);
    cr_expect_not(may_run(BEE, &vm));
    cr_expect(frames_sent == 0 && epoch_at(BEE, &vm) == 1, "it is not on the disk yet");
    quiesce();
    for (uint32_t i = 0; i < MACHINES; i++) {
        restart(i);
        cr_expect_eq(epoch_at(i, &vm), 2, "machine %u", i);
    }
    cr_expect_not(may_run(BEE, &vm));
    cr_expect_neq(release(BEE, &vm, &grant), PPN_OK);
}

Test(records, a_rented_machine_gives_and_receives)
{
    struct node_vm first = new_vm(2, ANT, BEE), second = move(CAT, &first, BEE, RENTED);
    const struct node_pool *pool = &machines[ANT].pool;
    cr_expect(may_run(RENTED, &second) && node_vm_trusted(pool, &second));
    cr_expect(node_vm_assigned(pool, &second), "0.2.0 would drop it from the list");
    cr_expect(node_vm_disowned(pool, &first) && !node_vm_disowned(pool, &second));
    struct node_vm third = move(ANT, &second, RENTED, BEE);
    cr_expect(may_run(BEE, &third) && !may_run(BEE, &first) && !may_run(RENTED, &second));
    cr_expect_eq(node_owner_of(pool, &first.info.id)->number, 2, "it has lost its address");
    second.info.ownership.epoch = 99;
    cr_expect_not(node_vm_trusted(pool, &second), "a former holder lists it again");
}

Test(records, a_rented_machine_takes_nothing)
{
    struct node_vm vm = new_vm(2, ANT, BEE), listed = {vm.info, id_of(RENTED)};
    const struct node_pool *liar = &machines[RENTED].pool;
    struct ppn_vm_grant grant = grant_by(ANT, &vm, RENTED), offer = node_ownership_offer(&grant);
    listed.info.ownership = node_ownership_of_grant(liar, &offer);
    cr_expect_not(node_vm_assigned(&machines[CAT].pool, &listed), "listed by a grant alone");
    struct ppn_ownership_record forged = offer.record;
    ownership_sign(&liar->network, &forged, OWNERSHIP_RELEASE, liar->identity.secret_key);
    push_to(CAT, RENTED, &forged);
    forged = node_ownership_begin(liar, &vm.info, PPN_OWNERSHIP_CLAIM);
    forged.node = id_of(RENTED);
    ownership_sign(&liar->network, &forged, OWNERSHIP_GRANT, liar->identity.secret_key);
    push_to(CAT, RENTED, &forged);
    cr_expect_eq(epoch_at(CAT, &vm), 1);
    cr_expect_eq(node_ownership_lose(machines[RENTED].ownership, &vm, on_done, NULL, &failure),
                 PPN_ERROR_UNAUTHORIZED);
    (void)move(ANT, &vm, BEE, CAT);
    forged = written;
    forged.ended_unix_ms = forged.granted_unix_ms;
    ownership_sign(&liar->network, &forged, OWNERSHIP_END, liar->identity.secret_key);
    push_to(ANT, RENTED, &forged);
    cr_expect_eq(node_owner_of(&machines[ANT].pool, &vm.info.id)->ended_unix_ms, 0);
}

Test(records, a_requester_without_operate_needs_a_source_that_has_it)
{
    struct ppn_vm_grant grant;
    set_rights(ANT, PPN_RIGHT_HOST);
    struct node_vm own = new_vm(2, ANT, BEE), other = new_vm(3, CAT, BEE);
    struct ppn_node_id cat = id_of(CAT);
    cr_expect_eq(node_ownership_grant(&machines[ANT].pool, &other, &cat, &task, &grant, &failure),
                 PPN_ERROR_UNAUTHORIZED);
    own = move(ANT, &own, BEE, RENTED);
    cr_expect_eq(node_ownership_grant(&machines[ANT].pool, &own, &cat, &task, &grant, &failure),
                 PPN_ERROR_UNAUTHORIZED);
    own = move(CAT, &own, RENTED, CAT);
    cr_expect(node_vm_allows(&machines[CAT].pool, &own.info, &machines[ANT].pool.identity.id));
    cr_expect_not(node_vm_trusted(&machines[CAT].pool, &own),
                  "a move has given it a reserved name");
}

Test(records, a_grant_is_for_the_vm_as_it_was)
{
    struct node_vm vm = new_vm(2, ANT, BEE), renamed = vm, lying = vm;
    struct ppn_vm_grant grant = grant_by(ANT, &vm, CAT);
    struct ppn_vm_assignment assignment;
    node_ownership_sign_naming(&machines[RENTED].pool, &vm, "web", "office", &assignment);
    cr_expect_eq(node_ownership_check_naming(&machines[BEE].pool, &vm.info, "web", "office",
                                             &assignment, &renamed.info.ownership, &failure),
                 PPN_ERROR_UNAUTHORIZED);
    node_ownership_sign_naming(&machines[CAT].pool, &vm, "web", "office", &assignment);
    cr_assert_eq(node_ownership_check_naming(&machines[BEE].pool, &vm.info, "web", "office",
                                             &assignment, &renamed.info.ownership, &failure),
                 PPN_OK);
    strcpy(renamed.info.config.group, "office");
    cr_expect(node_vm_assigned(&machines[ANT].pool, &renamed));
    cr_expect(ppn_node_id_equal(ppn_vm_requester(&renamed.info.ownership),
                                &machines[ANT].pool.identity.id));
    cr_expect_eq(release(BEE, &renamed, &grant), PPN_ERROR_CONFLICT);
    cr_expect_eq(node_ownership_check_grant(&machines[CAT].pool, &grant, &renamed.info.config, NULL,
                                            &failure),
                 PPN_ERROR_CONFLICT, "the source chooses the group");
    lying.info.status.address.ipv6[15] = 3;
    grant = grant_by(ANT, &lying, CAT);
    cr_expect_eq(release(BEE, &vm, &grant), PPN_ERROR_CONFLICT, "it takes another VM's address");
}

Test(records, a_machine_that_was_off_catches_up_also_with_revoked_signers)
{
    enum { COUNT = 70 }; /* more than two batches */
    machines[CAT].state = GOSSIP_DEAD;
    struct node_vm vm;
    for (uint32_t number = 2; number < 2 + COUNT; number++) {
        vm = new_vm((uint8_t)number, ANT, ANT);
        vm = move(ANT, &vm, ANT, BEE);
    }
    struct admission_key ant = admission_node_key(&machines[ANT].pool.identity.id);
    revoke(&fixture, &fixture.founder, &ant);
    machines[CAT].state = GOSSIP_ALIVE;
    node_ownership_meet(machines[CAT].ownership, &machines[RENTED].pool.identity.id);
    quiesce();
    cr_expect(machines[CAT].pool.owners->count == 0 &&
                  !node_ownership_synced(machines[CAT].ownership),
              "a stolen key and a rented machine can make up records");
    node_ownership_meet(machines[BEE].ownership, &machines[CAT].pool.identity.id);
    quiesce();
    cr_expect(node_ownership_synced(machines[CAT].ownership));
    restart(CAT);
    cr_expect_eq(machines[CAT].pool.owners->count, COUNT);
    cr_expect(node_vm_trusted(&machines[CAT].pool, &vm),
              "it loses its name with the retired machine");
}

Test(records, an_operator_signs_anew_for_a_revoked_requester)
{
    struct node_vm vms[] = {new_vm(2, ANT, RENTED), new_vm(3, ANT, ANT)};
    struct admission_key ant = admission_node_key(&machines[ANT].pool.identity.id);
    vms[1] = move(ANT, &vms[1], ANT, RENTED);
    revoke(&fixture, &fixture.founder, &ant);
    for (uint32_t i = 0; i < 2; i++) {
        const struct ppn_vm_config *config = &vms[i].info.config;
        struct ppn_vm_assignment naming;
        struct ppn_vm_ownership next;
        cr_expect_not(node_vm_trusted(&machines[CAT].pool, &vms[i]), "VM %u", i);
        node_ownership_sign_naming(&machines[BEE].pool, &vms[i], config->name, config->group,
                                   &naming);
        cr_assert_eq(node_ownership_check_naming(&machines[RENTED].pool, &vms[i].info, config->name,
                                                 config->group, &naming, &next, &failure),
                     PPN_OK, "%s", failure.text);
        vms[i].info.ownership = next;
        cr_expect(node_vm_trusted(&machines[CAT].pool, &vms[i]), "VM %u", i);
    }
}

Test(records, a_deleted_vm_frees_its_address)
{
    struct node_vm vm = new_vm(2, ANT, ANT);
    vm = move(ANT, &vm, ANT, RENTED);
    cr_expect_eq(machines[ANT].pool.loan_count, 1);
    struct ppn_ownership_record living = written;
    node_ownership_end(machines[RENTED].ownership, &vm.info.id);
    quiesce();
    push_to(ANT, RENTED, &living);
    quiesce();
    cr_expect_eq(machines[ANT].pool.loan_count, 0);
    cr_expect_not(may_run(RENTED, &vm));
}

/* The higher record is still on its way to the disk when a lower one arrives. */
Test(records, the_disk_never_goes_back)
{
    struct node_vm vm = new_vm(2, ANT, ANT);
    machines[CAT].state = GOSSIP_DEAD;
    vm = move(ANT, &vm, ANT, BEE);
    struct ppn_ownership_record lower = written;
    cr_assert_eq(node_ownership_lose(machines[CAT].ownership, &vm, on_done, NULL, &failure),
                 PPN_OK);
    push_to(CAT, BEE, &lower);
    quiesce();
    restart(CAT);
    cr_expect_eq(epoch_at(CAT, &vm), 3);
}

static void count_move(struct node_ownership *ownership, const struct ppn_ownership_record *record)
{
    (void)ownership;
    written = *record;
}

/* This omits the signatures, which would take half a minute and need no extra space. */
Test(records, ten_moves_a_night_for_ten_years_fit)
{
    struct machine *ant = &machines[ANT];
    struct node_vm vm = new_vm(2, ANT, ANT);
    uint32_t entries = admission_entry_count(fixture.log);
    for (uint32_t i = 0; i < 36500; i++) {
        struct ppn_ownership_record record =
            node_ownership_begin(&ant->pool, &vm.info, PPN_OWNERSHIP_MOVE);
        record.from = id_of(i % 2);
        record.node = id_of(1 - i % 2);
        record.attempt =
            ownership_move_attempt(&vm.info.ownership, node_owner_highest(&ant->pool, &vm.info.id));
        if (node_ownership_check(&ant->pool, &record, false) != OWNERSHIP_SOUND ||
            node_ownership_write(ant->ownership, &record, count_move, NULL, NULL, &failure) !=
                PPN_OK)
            cr_assert_fail("move %u", i);
        while (written.epoch != record.epoch)
            os_loop_turn(ant->pool.loop);
        vm.info.ownership = ownership_of_record(&record);
    }
    restart(ANT);
    cr_expect_eq(epoch_at(ANT, &vm), 36501);
    cr_expect_eq(vm.info.ownership.assignment.attempt, 1);
    cr_expect_eq(ant->pool.owners->count, 1);
    cr_expect_eq(admission_entry_count(fixture.log), entries);
    cr_expect_lt(store_stats(ant->pool.store).durable_bytes, 128 << 10);
}
