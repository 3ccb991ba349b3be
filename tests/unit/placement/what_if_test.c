// SPDX-License-Identifier: ISC
#include <criterion/criterion.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/step.h"
#include "lib/model/indirect.h"
#include "lib/model/priority.h"
#include "placement/failover.h"
#include "placement/what_if.h"
#include "pool.h"

enum { NODES = 3, VMS = 4, EFFECTS = 16, NOW_MS = 1000000000 };

static struct pool machines;
static struct what_if_duties duties[NODES];
static struct ppn_vm_info infos[VMS];
static struct what_if_vm vms[VMS];
static struct what_if_pool view;
static struct what_if_effect effects[EFFECTS];

static void three_machines(void)
{
    for (int i = 0; i < NODES; i++)
        (void)pool_add(&machines, 4 * GIB, 2);
    view = (struct what_if_pool){machines.nodes, duties, NODES,          vms, 0,
                                 false,          NOW_MS, .vpn_on = false};
}

TestSuite(what_if, .init = three_machines);

/* A VM of n1. Its replica is 20 s old. */
static struct ppn_protection_status *add_vm(uint64_t memory_bytes, uint32_t replica_node)
{
    struct ppn_vm_info *info = &infos[view.vm_count];
    (void)snprintf(info->config.name, sizeof(info->config.name), "vm%u", view.vm_count);
    info->config.demand = demand_of(memory_bytes, 1);
    info->status.state = PPN_VM_RUNNING;
    if (replica_node != WHAT_IF_NOWHERE)
        info->status.protection = (struct ppn_protection_status){
            .replica_state = PPN_REPLICA_CURRENT, .replica_unix_ms = NOW_MS - 20000};
    vms[view.vm_count++] = (struct what_if_vm){info, 0, replica_node, WHAT_IF_NOWHERE,
                                               .requester_rights = PPN_RIGHTS_OWN};
    return &info->status.protection;
}

static const struct what_if_effect *expect(uint32_t index, enum what_if_kind kind, bool blocks)
{
    cr_assert_gt(what_if(&view, 0, effects, EFFECTS), index);
    const struct what_if_effect *effect = &effects[index];
    cr_assert_eq(effect->kind, kind, "%s", effect->text);
    cr_assert_eq(effect->blocks, blocks, "%s", effect->text);
    cr_assert(!blocks || effect->fix[0] != '\0', "no next step for: %s", effect->text);
    return effect;
}

Test(what_if, a_current_copy_starts_and_its_age_is_rounded_up)
{
    struct ppn_protection_status *status = add_vm(GIB, 1);
    cr_assert_str_eq(expect(0, WHAT_IF_TAKEOVER, false)->text,
                     "vm0 would start on n2 after ppn takeover n1, with data 21 s old");
    cr_assert_eq(effects[0].data_age_ms, 20000);
    status->automatic = true;
    expect(0, WHAT_IF_RESTARTS, false);
    status->replica_state = PPN_REPLICA_BEHIND;
    expect(0, WHAT_IF_RESTARTS, true);

    (void)ppn_text_copy(status->replica_note, sizeof(status->replica_note), "n2 is full");
    status->replica_advice = ppn_advice_pack(PPN_NEXT(SHOW_SPACE, "n2"));
    cr_assert_str_eq(expect(0, WHAT_IF_RESTARTS, true)->fix,
                     "its replica is not up to date (n2 is full); start with ppn df n2");
}

Test(what_if, a_machine_that_is_too_old_protects_nothing)
{
    add_vm(GIB, 1)->automatic = true;
    add_vm(GIB, WHAT_IF_NOWHERE);
    machines.profiles[0].features = PPN_FEATURE(56) - 1;
    cr_assert_str_eq(expect(0, WHAT_IF_TAKEOVER, true)->fix,
                     "upgrade n1: sudo ppn enroll USER@HOST");
    cr_assert_eq(expect(1, WHAT_IF_LOST, true)->advice.next.action, PPN_ACTION_ENROLL);
    machines.nodes[0].state = PLACEMENT_STATE_SUSPECT + 1;
    cr_assert_eq(expect(0, WHAT_IF_TAKEOVER, true)->advice.next.action, PPN_ACTION_TAKEOVER);

    machines.profiles[0].features = PPN_FEATURES_ALL;
    machines.profiles[1].features = PPN_FEATURE(56) - 1;
    machines.profiles[1].os_packages_day = 1;
    cr_assert_str_eq(expect(0, WHAT_IF_NO_CAPACITY, true)->fix, "upgrade n2: ppn upgrade FILE");
}

Test(what_if, the_replica_of_a_corrupt_disk_cannot_be_lost)
{
    (void)add_vm(GIB, 0);
    vms[0].node = 1;
    expect(0, WHAT_IF_REPLICAS, false);

    infos[0].status.damage.metadata = true;
    cr_assert_eq(expect(0, WHAT_IF_LOST, true)->advice.next.action, PPN_ACTION_START_FROM_REPLICA);
}

Test(what_if, a_copy_on_arm64_starts_on_an_own_pc_or_nowhere)
{
    add_vm(GIB, 1)->automatic = true;
    strcpy(machines.profiles[1].arch, "aarch64");
    cr_assert(strstr(expect(0, WHAT_IF_TAKEOVER, false)->text, "would start on n3 after"));
    machines.nodes[2].rights = PPN_RIGHTS_RENTED;
    cr_assert(strstr(expect(0, WHAT_IF_NO_CAPACITY, true)->fix, "n2 runs no VMs"));
    cr_assert_not(effects[0].needs_recovery_phrase);
    machines.nodes[2].rights = PPN_RIGHTS_OWN;
    strcpy(machines.profiles[2].arch, "aarch64");
    infos[0].status.state = PPN_VM_STOPPED;
    expect(0, WHAT_IF_NO_CAPACITY, true);
}

Test(what_if, a_copy_is_in_step_only_while_its_machine_says_so)
{
    struct ppn_protection_status *status = add_vm(GIB, 1);
    infos[0].config.protection.sync = true;
    status->sync_state = PPN_SYNC_DEGRADED;
    cr_assert(
        strstr(expect(0, WHAT_IF_TAKEOVER, false)->text, "21 s old (its replica is not in sync)"));
    status->sync_state = PPN_SYNC_IN_STEP;
    cr_assert(strstr(expect(0, WHAT_IF_TAKEOVER, false)->text, "in sync, but no witness"));
    cr_assert_not(effects[0].in_step);
    status->sync_witnessed = true;
    cr_assert(expect(0, WHAT_IF_TAKEOVER, false)->in_step);
    infos[0].config.demand.windows = infos[0].config.demand.encrypted = true;
    cr_assert_gt(what_if(&view, 0, effects, EFFECTS), 0);
    cr_assert(!effects[0].in_step && strstr(effects[0].text, "in sync") == NULL);
    infos[0].config.demand.windows = infos[0].config.demand.encrypted = false;
    machines.nodes[0].state = PLACEMENT_STATE_SUSPECT;
    cr_assert_not(expect(0, WHAT_IF_TAKEOVER, false)->in_step);
    cr_assert_null(strstr(effects[0].text, "in sync"));
}

Test(what_if, a_lan_nic_needs_a_target_on_the_same_lan)
{
    (void)add_vm(GIB, 1);
    infos[0].config.demand.lan = true;
    machines.profiles[1].link = PPN_LINK_WIFI;
    machines.loads[0].lan_network = 0x0a000000;
    expect(0, WHAT_IF_TAKEOVER, false);
    machines.loads[1].lan_network = 0x0a000100;
    expect(0, WHAT_IF_NO_LAN, true);
    machines.loads[1].lan_network = 0x0a000000;
    expect(0, WHAT_IF_TAKEOVER, false);
    for (uint8_t i = 0; i < 2; i++) {
        machines.profiles[i].candidate_count = 1;
        machines.profiles[i].candidates[0] = (struct ppn_candidate){
            {.address = {[10] = 0xff, 0xff, 192, 0, 2, i}}, PPN_ENDPOINT_OBSERVED};
    }
    expect(0, WHAT_IF_NO_LAN, true);
}

Test(what_if, outbound_rules_would_be_off_on_another_lan)
{
    (void)add_vm(GIB, 1);
    machines.loads[0].lan_network = 0x0a000000;
    machines.loads[1].lan_network = 0x0a000100;
    cr_expect_not(expect(0, WHAT_IF_TAKEOVER, false)->loses_outbound);

    infos[0].config.demand.firewall = (struct ppn_firewall){.outbound = "10.0.0.8"};
    cr_expect(expect(0, WHAT_IF_TAKEOVER, false)->loses_outbound);
    cr_expect(strstr(effects[0].text, "Its outbound rules would be off"));

    machines.loads[1].lan_network = 0x0a000000;
    cr_expect_not(expect(0, WHAT_IF_TAKEOVER, false)->loses_outbound);
}

Test(what_if, a_vlan_needs_a_wired_target_that_carries_it)
{
    (void)add_vm(GIB, 1);
    infos[0].config.demand.lan = true;
    infos[0].config.demand.vlan = 20;
    machines.profiles[1].link = PPN_LINK_CABLE;
    machines.profiles[1].features = PPN_FEATURES_ALL;
    cr_assert(strstr(expect(0, WHAT_IF_NO_LAN, true)->text, "does not carry its VLAN"));

    machines.profiles[1].labels[machines.profiles[1].label_count++] =
        (struct ppn_label){"vlans", "20"};
    expect(0, WHAT_IF_TAKEOVER, false);

    machines.profiles[1].link = PPN_LINK_WIFI;
    cr_assert(strstr(expect(0, WHAT_IF_NO_LAN, true)->text, "no cable"));
}

Test(what_if, a_published_address_needs_any_machine_in_its_lan)
{
    (void)add_vm(GIB, 1);
    machines.nodes[1].rights |= PPN_RIGHT_RENTED;
    vms[0].published = true;
    machines.loads[0].lan_network = machines.loads[2].lan_network = 0x0a000000;
    expect(0, WHAT_IF_TAKEOVER, false);
    machines.loads[2].lan_network = 0x0a000100;
    expect(0, WHAT_IF_NO_LAN, true);
}

Test(what_if, nobody_is_told_to_wait_for_a_first_copy_that_is_held_up)
{
    struct ppn_protection_status *status = add_vm(GIB, 1);
    status->replica_state = PPN_REPLICA_FIRST;
    cr_assert_str_eq(expect(0, WHAT_IF_LOST, true)->fix,
                     "wait for its first replica: ppn protect vm0");
    (void)snprintf(status->replica_note, sizeof(status->replica_note), "its node needs 9 MiB more");
    cr_assert_str_eq(expect(0, WHAT_IF_LOST, true)->fix,
                     "its first replica is delayed: its node needs 9 MiB more");
}

Test(what_if, the_sentence_says_what_happens_and_names_all_else_that_is_at_risk)
{
    char text[WHAT_IF_SENTENCE];
    (void)add_vm(GIB, WHAT_IF_NOWHERE);
    what_if_sentence("n1", effects, what_if(&view, 0, effects, EFFECTS), effects, text);
    cr_assert_str_eq(text, "If n1 fails, vm0 would be gone.");
    (void)add_vm(GIB, 1);
    (void)add_vm(GIB, WHAT_IF_NOWHERE);
    duties[0].tunnels = 1;
    what_if_sentence("n1", effects, what_if(&view, 0, effects, EFFECTS), effects, text);
    cr_assert_str_eq(text, "If n1 fails, vm0 would be gone. Also at risk: vm2, the tunnels of "
                           "phones and laptops.");
    for (int i = 1; i < 8; i++)
        effects[i] = effects[0];
    what_if_sentence("n1", effects, 8, effects, text);
    cr_assert_str_eq(strchr(text, ':'), ": vm0, vm0, vm0, vm0 and 3 more VMs.");
}

Test(what_if, only_a_complete_replica_on_a_live_machine_counts)
{
    struct ppn_protection_status *status = add_vm(GIB, 1);
    status->replica_state = PPN_REPLICA_FIRST;
    expect(0, WHAT_IF_LOST, true);
    status->replica_state = PPN_REPLICA_DAMAGED;
    expect(0, WHAT_IF_LOST, true);
    status->replica_state = PPN_REPLICA_CURRENT;
    machines.nodes[1].state = PLACEMENT_STATE_DEAD;
    expect(0, WHAT_IF_LOST, true);
}

Test(what_if, the_target_of_a_dead_machines_replica_cannot_be_lost)
{
    (void)add_vm(GIB, 0);
    vms[0].node = 1;
    expect(0, WHAT_IF_REPLICAS, false);
    machines.nodes[1].state = PLACEMENT_STATE_DEAD;
    cr_assert_not_null(strstr(expect(0, WHAT_IF_LOST, true)->fix, "ppn takeover n2"));
    cr_assert_eq(what_if(&view, 0, effects, EFFECTS), 1);
}

Test(what_if, a_backup_counts_unless_it_goes_with_the_machine)
{
    add_vm(GIB, WHAT_IF_NOWHERE)->backup_unix_ms = NOW_MS - 5 * 3600 * 1000;
    cr_assert_eq(expect(0, WHAT_IF_BACKUP, true)->data_age_ms, 5LL * 3600 * 1000);
    vms[0].backup_node = 0;
    expect(0, WHAT_IF_LOST, true);
    expect(1, WHAT_IF_BACKUPS, false);
}

Test(what_if, vms_compete_for_the_memory_at_their_copies)
{
    (void)add_vm(2 * GIB, 1);
    (void)add_vm(2 * GIB, 2);
    (void)add_vm(2 * GIB, 1);
    expect(0, WHAT_IF_TAKEOVER, false);
    expect(1, WHAT_IF_TAKEOVER, false);
    expect(2, WHAT_IF_NO_CAPACITY, true);
    infos[0].status.state = PPN_VM_STOPPED;
    expect(2, WHAT_IF_TAKEOVER, false);
}

/* The note of the replica says "could not start it" whenever placement_standby refuses. */
static void expect_agreement(bool starts)
{
    struct placement_request request = {.demand = &infos[0].config.demand};
    struct placement_verdict verdict;
    cr_assert_eq(placement_standby(&machines.nodes[1], &request, &verdict) == PLACEMENT_FITS,
                 starts);
    expect(0, starts ? WHAT_IF_TAKEOVER : WHAT_IF_NO_CAPACITY, !starts);
}

Test(what_if, it_agrees_with_the_note_of_the_copy)
{
    struct ppn_demand *demand = &infos[0].config.demand;
    (void)add_vm(GIB, 1);
    demand->vcpus = 4; /* a takeover starts it on two CPUs */
    expect_agreement(true);
    demand->lan = true;
    machines.profiles[1].link = PPN_LINK_WIFI;
    expect_agreement(true);
    machines.profiles[1].link = PPN_LINK_CABLE;
    expect_agreement(true);
    machines.loads[1].disk_failed = true;
    expect_agreement(false);
    machines.loads[1].disk_failed = false;
    machines.loads[1].vms_off = true;
    expect_agreement(false);
    cr_assert_eq(effects[0].advice.next.action, PPN_ACTION_RESTART_DAEMON);
    machines.loads[1].vms_off = false;
    machines.loads[1].battery_low = true;
    expect_agreement(false);
    machines.loads[1].battery_low = false;
    demand->isolation_min = PPN_ISOLATION_SEV_SNP;
    expect_agreement(false);
    demand->isolation_min = PPN_ISOLATION_TCG;
    infos[0].status.state = PPN_VM_STOPPED;
    demand->memory_bytes = 8 * GIB;
    expect_agreement(false);
    cr_assert_eq(effects[0].advice.next.action, PPN_ACTION_PROTECT_ON);
}

Test(what_if, a_program_tells_the_fixes_apart_without_their_words)
{
    struct ppn_protection_status *status = add_vm(GIB, WHAT_IF_NOWHERE);
    const struct ppn_advice *advice = &expect(0, WHAT_IF_LOST, true)->advice;
    cr_assert(advice->next.action == PPN_ACTION_PROTECT && advice->cause == PPN_CAUSE_NONE);
    cr_assert_str_eq(advice->next.arguments[0], "vm0");
    infos[0].config.protection.copy = PPN_REPLICA_OWN;
    cr_assert_eq(expect(0, WHAT_IF_LOST, true)->advice.cause, PPN_CAUSE_FIRST_COPY);
    *status = (struct ppn_protection_status){.replica_state = PPN_REPLICA_FIRST,
                                             .replica_note = "x",
                                             .replica_advice = {"|uncordon n2"}};
    cr_assert_eq(expect(0, WHAT_IF_LOST, true)->advice.next.action, PPN_ACTION_UNCORDON);
    *status =
        (struct ppn_protection_status){.replica_state = PPN_REPLICA_CURRENT, .replica_node = "n2"};
    vms[0].replica_node = 1;
    cr_assert_null(strstr(expect(0, WHAT_IF_TAKEOVER, false)->plain, "ppn"));
    machines.nodes[1].state = PLACEMENT_STATE_DEAD;
    cr_assert_eq(expect(0, WHAT_IF_LOST, true)->advice.next.action, PPN_ACTION_SWITCH_ON);
    cr_assert_str_eq(advice->next.arguments[0], "n2");
}

Test(what_if, a_vm_with_voters_takes_its_memory_before_a_person_acts)
{
    (void)add_vm(2 * GIB - GIB / 4, 1);
    add_vm(2 * GIB, 1)->automatic = true;
    qsort(vms, view.vm_count, sizeof(*vms), what_if_order);
    expect(0, WHAT_IF_RESTARTS, false);
    expect(1, WHAT_IF_NO_CAPACITY, true);
}

Test(what_if, a_higher_priority_beats_a_smaller_size_and_voters)
{
    add_vm(2 * GIB - GIB / 4, 1)->automatic = true;
    (void)add_vm(2 * GIB, 1);
    infos[1].config.demand.priority = 1;
    qsort(vms, view.vm_count, sizeof(*vms), what_if_order);
    cr_assert_eq(expect(0, WHAT_IF_TAKEOVER, false)->vm, &infos[1]);
    expect(1, WHAT_IF_NO_CAPACITY, true);
}

Test(priority, a_claim_that_does_not_fit_takes_nothing)
{
    struct ppn_claim claims[] = {{.priority = 0, .memory_bytes = 1, .need_bytes = 2},
                                 {.priority = 0, .memory_bytes = 2, .need_bytes = 3},
                                 {.priority = 9, .memory_bytes = 20, .need_bytes = 21},
                                 {.priority = 5, .memory_bytes = 6, .need_bytes = 7}};

    cr_expect_eq(ppn_claims_grant(claims, 4, 10), 7 + 2);
    cr_expect_eq(ppn_claims_grant(claims, 4, 21), 21);
    cr_expect_eq(ppn_claims_grant(claims, 4, 1), 0);
}

Test(what_if, rented_machines_cannot_take_over)
{
    (void)add_vm(GIB, 1);
    machines.nodes[1].rights = PPN_RIGHTS_RENTED;
    expect(0, WHAT_IF_TAKEOVER, false);
    machines.nodes[2].rights = PPN_RIGHTS_RENTED | PPN_RIGHT_OPERATE;
    expect(0, WHAT_IF_NO_OPERATOR, true);
}

Test(what_if, the_only_admin_key_blocks_without_a_recovery_phrase)
{
    machines.loads[0].admin_key = true;
    expect(0, WHAT_IF_ADMIN_KEY, false);
    view.no_recovery = true;
    expect(0, WHAT_IF_ADMIN_KEY, true);
    cr_assert_eq(what_if(&view, 1, effects, EFFECTS), 0);
}

static void behind_router(uint32_t node, uint8_t router)
{
    machines.profiles[node].candidate_count = 1;
    machines.profiles[node].candidates[0] =
        (struct ppn_candidate){{.address = {router}}, PPN_ENDPOINT_OBSERVED};
}

Test(what_if, the_only_relay_blocks_where_two_routers_need_it)
{
    machines.nodes[0].rights |= PPN_RIGHT_RELAY;
    machines.profiles[0].relay_port = 51821;
    behind_router(1, 1);
    behind_router(2, 1);
    cr_assert_eq(what_if(&view, 0, effects, EFFECTS), 0);
    behind_router(2, 2);
    expect(0, WHAT_IF_RELAY, true);
}

static void make_relay(uint32_t node)
{
    machines.nodes[node].rights |= PPN_RIGHT_RELAY;
    machines.profiles[node].relay_port = 51821;
}

static void cut(uint32_t a, uint32_t b)
{
    ppn_indirect_add(&machines.loads[a].indirect, &machines.nodes[b].id);
    ppn_indirect_add(&machines.loads[b].indirect, &machines.nodes[a].id);
}

Test(what_if, a_path_that_is_relayed_now_needs_its_relay)
{
    add_vm(GIB, 1)->automatic = true;
    make_relay(0);
    machines.loads[1].indirect.all = true; /* the other end still has a direct path */
    expect(0, WHAT_IF_RESTARTS, false);
    cr_assert_eq(what_if(&view, 0, effects, EFFECTS), 1);

    cut(1, 2);
    expect(0, WHAT_IF_TAKEOVER, false);
    cr_assert(strstr(expect(1, WHAT_IF_RELAY, true)->text, "n2 and n3 would lose contact"));
    make_relay(2); /* a relay does not help those who cannot reach it */
    expect(1, WHAT_IF_RELAY, true);
}

Test(what_if, the_upgraded_end_of_a_path_is_believed)
{
    add_vm(GIB, 1)->automatic = true;
    make_relay(0);
    ppn_indirect_add(&machines.loads[2].indirect, &machines.nodes[1].id);
    expect(0, WHAT_IF_RESTARTS, false);

    machines.profiles[1].features &= ~PPN_FEATURE_FAILOVER_REPORTS;
    expect(0, WHAT_IF_TAKEOVER, false);
    expect(1, WHAT_IF_RELAY, true);
}

Test(what_if, a_takeover_needs_a_permitted_signer_and_free_ports)
{
    for (int i = 0; i < 3; i++)
        (void)add_vm(GIB / 4, 1);
    vms[0].ports = vms[1].ports = 5;
    vms[2].node = 1;
    vms[2].replica_node = 2;
    vms[2].ports = PPN_PUBLICATIONS_MAX - 5;
    expect(0, WHAT_IF_TAKEOVER, false);
    cr_assert(strstr(expect(1, WHAT_IF_NO_CAPACITY, true)->text, "published ports"));

    vms[0].bad_signer = true;
    cr_assert(strstr(expect(0, WHAT_IF_NO_CAPACITY, true)->text, "signed its name"));
}

Test(what_if, a_second_relay_counts_if_both_machines_reach_it)
{
    static struct what_if_duties four[NODES + 1];
    (void)pool_add(&machines, 4 * GIB, 2);
    view.duties = four;
    view.node_count = NODES + 1;
    make_relay(0);
    make_relay(3);
    cut(1, 2);
    cr_assert_eq(what_if(&view, 0, effects, EFFECTS), 0);

    machines.nodes[3].state = PLACEMENT_STATE_DEAD;
    expect(0, WHAT_IF_RELAY, true);
    machines.nodes[3].state = PLACEMENT_STATE_ALIVE;
    cut(2, 3);
    expect(0, WHAT_IF_RELAY, true);
}

Test(what_if, only_a_witness_that_can_vote_makes_a_failover_automatic)
{
    add_vm(GIB, 1)->automatic = true;
    machines.loads[2].disk_failed = true;
    expect(0, WHAT_IF_TAKEOVER, false);
    machines.loads[2].disk_failed = false;
    cut(1, 2); /* and the pool has no relay */
    expect(0, WHAT_IF_TAKEOVER, false);
}

Test(what_if, a_vm_on_a_failed_disk_needs_its_replica)
{
    (void)add_vm(GIB, 0);
    vms[0].node = 1;
    machines.loads[1].disk_failed = true;
    cr_assert(strstr(expect(0, WHAT_IF_NO_CAPACITY, true)->text, "left only on n2"));
    cr_assert_eq(what_if(&view, 0, effects, EFFECTS), 1);
}

Test(what_if, a_missing_label_is_named_but_does_not_prevent_a_failover)
{
    struct ppn_demand *demand = &infos[0].config.demand;
    add_vm(GIB, 1)->automatic = true;
    demand->labels[demand->label_count++] = (struct ppn_label){"dc", "ok"};
    cr_assert(strstr(expect(0, WHAT_IF_RESTARTS, false)->text, "dc=ok, which n2 does not have"));

    machines.profiles[1].labels[machines.profiles[1].label_count++] = demand->labels[0];
    cr_assert_null(expect(0, WHAT_IF_RESTARTS, false)->unmet_label);
}

Test(what_if, a_vm_that_must_move_on_follows_the_rules_of_a_move)
{
    (void)add_vm(GIB, 1);
    strcpy(machines.profiles[1].arch, "aarch64");
    machines.profiles[2].cordoned = true;
    cr_assert(strstr(expect(0, WHAT_IF_NO_CAPACITY, true)->text, "cordoned"));
    machines.profiles[2].cordoned = false;
    infos[0].config.demand.disk_bytes = GIB;
    machines.loads[2].disk_free_bytes = 0;
    cr_assert(strstr(expect(0, WHAT_IF_NO_CAPACITY, true)->text, "disk space"));
    machines.loads[2].disk_free_bytes = 400 * GIB;
    expect(0, WHAT_IF_TAKEOVER, false);
    machines.loads[1].disk_failed = true;
    expect(0, WHAT_IF_NO_CAPACITY, true);
}

Test(what_if, every_node_knows_who_holds_the_copy_of_a_revoked_machines_vm)
{
    cr_assert_eq(what_if(&view, 0, effects, EFFECTS), 0);
    ((struct ppn_load *)machines.nodes[0].load)->orphans = true;
    cr_assert(strstr(expect(0, WHAT_IF_ORPHANS, true)->fix, "ppn copies --node n1"));
    duties[0] = (struct what_if_duties){.orphan = "web", .revoked = "attic"};
    cr_assert_str_eq(expect(0, WHAT_IF_ORPHANS, true)->fix, "ppn takeover attic");
}

Test(what_if, a_machine_cannot_be_lost_while_it_has_what_a_restore_has_undone)
{
    duties[0] = (struct what_if_duties){.lost_by = "attic", .missing_vm = "web"};
    cr_assert(strstr(expect(0, WHAT_IF_MISSING, true)->fix, "ppn takeover attic"));
    duties[0] = (struct what_if_duties){.pin = "web-recovery-1"};
    cr_assert(strstr(expect(0, WHAT_IF_PIN, true)->text, "web-recovery-1"));
    cr_assert_eq(what_if(&view, 1, effects, EFFECTS), 0);
}

Test(what_if, tunnels_block_if_no_other_machine_has_one)
{
    duties[0] = (struct what_if_duties){.tunnels = 2, .ports = 1};
    expect(0, WHAT_IF_TUNNELS, true);
    expect(1, WHAT_IF_PORTS, false);
    duties[2].tunnels = 1;
    expect(0, WHAT_IF_TUNNELS, false);
}

Test(what_if, the_vpn_needs_a_second_machine_and_the_router)
{
    view.vpn_on = duties[0].vpn = true;
    view.vpn_devices = 1;
    cr_assert(strstr(expect(0, WHAT_IF_VPN, true)->fix, "second machine"));
    duties[1].vpn = true;
    view.vpn_router = "forward a port";
    cr_assert(strstr(expect(0, WHAT_IF_VPN, true)->fix, "in your router, forward a port"));
    view.vpn_router = NULL;
    duties[0].tunnels = 1;
    cr_assert(strstr(expect(0, WHAT_IF_TUNNELS, false)->fix, "then remove the old one"));
}

Test(what_if, devices_depend_on_the_relay_of_the_vpn)
{
    view.vpn_on = duties[0].vpn_relay = duties[1].vpn = true;
    view.vpn_devices = 1;
    cr_assert(strstr(expect(0, WHAT_IF_VPN, false)->fix, "another relay"));
}

Test(what_if, office_pcs_depend_on_the_only_machine_on_their_network)
{
    view.vpn_on = duties[0].vpn = duties[0].pcs = duties[1].vpn = true;
    view.vpn_devices = 1;
    cr_assert(strstr(expect(0, WHAT_IF_VPN, true)->text, "office PCs"));

    duties[1].pcs = true;
    cr_assert_eq(what_if(&view, 0, effects, 1), 0);
}

Test(what_if, a_members_note_stays_plain_text)
{
    struct ppn_protection_status *status = add_vm(GIB, WHAT_IF_NOWHERE);
    infos[0].config.protection.copy = PPN_REPLICA_OWN;
    (void)snprintf(status->replica_note, sizeof(status->replica_note), "a\033[2J\xc3");
    cr_assert_str_eq(expect(0, WHAT_IF_LOST, true)->fix, "a?[2J?; start with ppn show vm0");
}

Test(what_if, counts_what_does_not_fit_into_the_list)
{
    (void)add_vm(GIB, 1);
    (void)add_vm(GIB, 1);
    cr_assert_eq(what_if(&view, 0, effects, 1), 2);
    cr_assert_null(effects[1].vm);
}

static void helps(uint32_t helper, uint32_t node)
{
    duties[helper].as_helper = UINT64_C(1) << helper;
    duties[node].helpers |= duties[helper].as_helper;
}

Test(what_if, an_encrypted_replica_without_a_helper_needs_the_phrase_and_is_not_lost)
{
    add_vm(GIB, 1)->automatic = true;
    infos[0].config.demand.encrypted = true;
    machines.profiles[1].features = PPN_FEATURES_ALL;
    helps(0, 1);
    cr_assert(expect(0, WHAT_IF_TAKEOVER, false)->needs_recovery_phrase);
    cr_assert_not_null(strstr(effects[0].text, "ppn unlock --recovery-phrase"));
    helps(2, 1);
    cr_assert_not(expect(0, WHAT_IF_RESTARTS, false)->needs_recovery_phrase);
    machines.nodes[2].state = PLACEMENT_STATE_DEAD;
    cr_assert(expect(0, WHAT_IF_TAKEOVER, false)->needs_recovery_phrase);
}

Test(what_if, the_loss_of_the_last_helper_is_said_for_the_vms_of_other_machines)
{
    (void)add_vm(GIB, 2);
    vms[0].node = 1;
    helps(0, 1);
    cr_assert_eq(what_if(&view, 0, effects, EFFECTS), 0);
    infos[0].config.demand.encrypted = true;
    cr_assert(expect(0, WHAT_IF_KEYS, false)->needs_recovery_phrase);
    helps(2, 1);
    cr_assert_eq(what_if(&view, 0, effects, EFFECTS), 0);
}

Test(what_if, a_sealed_vm_needs_a_sealed_machine_and_a_helper_for_its_own_key)
{
    add_vm(GIB, 1)->automatic = true;
    infos[0].config.demand.encrypted = infos[0].config.demand.sealed = true;
    helps(2, 1);
    helps(1, 2);
    cr_assert_not_null(strstr(expect(0, WHAT_IF_NO_KEY, true)->text, "no sealed machine"));
    machines.nodes[2].sealed = true;
    cr_assert(expect(0, WHAT_IF_TAKEOVER, false)->needs_recovery_phrase);
    cr_assert_not_null(strstr(effects[0].text, "would start on n3 after ppn takeover"));
    duties[2].sealing_helpers = duties[1].as_sealing_helper = 2;
    cr_assert_not(expect(0, WHAT_IF_TAKEOVER, false)->needs_recovery_phrase);
}

Test(what_if, a_rented_target_cannot_run_an_encrypted_vm)
{
    (void)add_vm(GIB, 1);
    infos[0].config.demand.encrypted = true;
    machines.nodes[1].rights |= PPN_RIGHT_RENTED;
    machines.profiles[2].features = PPN_FEATURES_ALL;
    helps(1, 2);
    cr_assert_not(expect(0, WHAT_IF_TAKEOVER, false)->needs_recovery_phrase);
    cr_assert_not_null(strstr(effects[0].text, "would start on n3"));
    infos[0].config.demand.memory_bytes = 8 * GIB;
    cr_assert_not_null(strstr(expect(0, WHAT_IF_NO_CAPACITY, true)->text, "could not start on n3"));
    machines.nodes[2].state = PLACEMENT_STATE_DEAD;
    cr_assert(expect(0, WHAT_IF_NO_KEY, true)->needs_recovery_phrase);
}

Test(what_if, a_minimum_counts_only_if_the_guest_has_shown_it_and_the_machine_knows_it)
{
    for (uint32_t i = 0; i < 2; i++) {
        (void)add_vm(3 * GIB, i == 0 ? 1 : 2);
        infos[i].config.demand.min_memory_bytes = GIB;
        infos[i].status.balloon =
            (struct ppn_balloon_status){.state = PPN_BALLOON_READY, .boot_bytes = GIB / 2};
    }
    vms[1].node = 1;
    machines.profiles[1].features = PPN_FEATURES_ALL;
    machines.loads[1].memory_reserved_bytes = 3 * GIB;
    cr_assert(expect(0, WHAT_IF_TAKEOVER, false)->shrinks);

    infos[1].status.balloon.state = PPN_BALLOON_NO_DRIVER;
    cr_assert(strstr(expect(0, WHAT_IF_NO_CAPACITY, true)->fix, "vm1 cannot shrink"));
    infos[1].status.balloon.state = PPN_BALLOON_READY;

    infos[0].status.balloon.boot_bytes = 3 * GIB;
    expect(0, WHAT_IF_NO_CAPACITY, true);
}
