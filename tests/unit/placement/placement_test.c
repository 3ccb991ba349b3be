// SPDX-License-Identifier: ISC
#include <criterion/criterion.h>
#include <string.h>
#include <time.h>

#include "lib/base/name.h"
#include "placement/failover.h"
#include "pool.h"

static struct pool pool;
static struct placement_row rows[POOL_MAX];

static void setup(void)
{
    pool.count = 0;
    (void)pool_add(&pool, 16 * GIB, 8);
}

/* Together, these two change a good machine and a good request so that `reason` applies. */
static void spoil_machine(enum placement_reason reason)
{
    struct ppn_profile *profile = &pool.profiles[0];
    struct ppn_load *load = &pool.loads[0];
    if (reason == PLACEMENT_LEFT)
        pool.nodes[0].state = PLACEMENT_STATE_LEFT;
    if (reason == PLACEMENT_DEAD)
        pool.nodes[0].state = PLACEMENT_STATE_DEAD;
    if (reason == PLACEMENT_UNREACHABLE)
        pool.nodes[0].state = PLACEMENT_STATE_UNREACHABLE;
    if (reason == PLACEMENT_SUSPECT)
        pool.nodes[0].state = PLACEMENT_STATE_SUSPECT;
    if (reason == PLACEMENT_UNKNOWN)
        pool.nodes[0].load = NULL;
    if (reason == PLACEMENT_TOO_OLD)
        profile->features = PPN_FEATURE(56) - 1;
    if (reason == PLACEMENT_NO_HOST)
        pool.nodes[0].rights = PPN_RIGHT_OPERATE;
    if (reason == PLACEMENT_RENTED || reason == PLACEMENT_NO_CONSENT)
        pool.nodes[0].rights = PPN_RIGHTS_RENTED;
    if (reason == PLACEMENT_DISK_FAILED)
        load->disk_failed = true;
    load->vms_off = reason == PLACEMENT_VMS_OFF;
    load->battery_low = reason == PLACEMENT_BATTERY_LOW;
    if (reason == PLACEMENT_KVM)
        profile->kvm = PPN_KVM_RUNS;
    if (reason == PLACEMENT_CABLE)
        profile->link = PPN_LINK_UNKNOWN;
    if (reason == PLACEMENT_SWAP)
        load->clear_swap = true;
    if (reason == PLACEMENT_AWAY)
        pool.nodes[0].away = true;
    if (reason == PLACEMENT_CORDONED)
        profile->cordoned = true;
    if (reason == PLACEMENT_BATTERY)
        load->power = PPN_POWER_BATTERY;
    if (reason == PLACEMENT_LID) {
        load->power = PPN_POWER_UNKNOWN;
        load->lid_closed = true;
    }
    if (reason == PLACEMENT_VCPUS)
        load->vcpus_reserved = 8 * PPN_VCPUS_PER_CPU;
    if (reason == PLACEMENT_MEMORY)
        load->memory_reserved_bytes = 15 * GIB;
    if (reason == PLACEMENT_MEMORY_AVAILABLE)
        load->memory_available_bytes = GIB;
    if (reason == PLACEMENT_DISK)
        load->disk_free_bytes = GIB / 2;
}

static void spoil_request(enum placement_reason reason, struct ppn_demand *demand,
                          struct placement_request *request)
{
    if (reason == PLACEMENT_NOT_NAMED)
        (void)ppn_text_copy(demand->node, sizeof(demand->node), "other");
    if (reason == PLACEMENT_RENTED)
        demand->private_only = true;
    request->own_only = reason == PLACEMENT_NO_CONSENT;
    if (reason == PLACEMENT_OWN)
        request->asker_rights = PPN_RIGHTS_RENTED;
    if (reason == PLACEMENT_ARCH)
        strcpy(pool.profiles[0].arch, "aarch64");
    if (reason == PLACEMENT_ISOLATION)
        demand->isolation_min = PPN_ISOLATION_SEV_SNP;
    if (reason == PLACEMENT_LABEL)
        demand->labels[demand->label_count++] = (struct ppn_label){"gpu", "yes"};
    if (reason == PLACEMENT_CABLE)
        demand->lan = true;
    if (reason == PLACEMENT_VLAN) {
        pool.profiles[0].features = PPN_FEATURES_ALL;
        request->running_vlan = 20;
    }
    if (reason == PLACEMENT_OVMF)
        demand->firmware = PPN_FIRMWARE_UEFI;
    if (reason == PLACEMENT_SWTPM)
        demand->tpm = true;
    if (reason == PLACEMENT_SWAP || reason == PLACEMENT_AWAY)
        demand->encrypted = true;
    if (reason == PLACEMENT_UNSEALED)
        demand->encrypted = demand->sealed = true;
    if (reason == PLACEMENT_CPUS)
        demand->vcpus = 9;
    if (reason == PLACEMENT_MEMORY_TOTAL)
        demand->memory_bytes = 900 * GIB;
    if (reason == PLACEMENT_DISK_TOTAL)
        demand->disk_bytes = 900 * GIB;
}

static const char *reason_name(enum placement_reason reason)
{
    static const char *const names[] = {
#define X(name) [PLACEMENT_##name] = #name,
        PLACEMENT_REASONS(X)
#undef X
    };
    return (unsigned)reason < PLACEMENT_REASON_COUNT ? names[reason] : "unknown";
}

Test(placement_fit, each_reason_is_given_and_told)
{
    for (int reason = 0; reason < PLACEMENT_REASON_COUNT; reason++) {
        struct ppn_demand demand = demand_of(GIB, 1);
        struct placement_request request = {.demand = &demand};
        struct placement_verdict verdict;
        char text[PPN_FAILURE_TEXT_MAX];
        setup();
        spoil_machine((enum placement_reason)reason);
        spoil_request((enum placement_reason)reason, &demand, &request);
        bool of_failover = reason == PLACEMENT_VMS_OFF || reason == PLACEMENT_BATTERY_LOW;
        cr_assert_eq((of_failover ? placement_failover : placement_fit)(&pool.nodes[0], &request,
                                                                        &verdict),
                     (enum placement_reason)reason, "%s, not %s",
                     reason_name((enum placement_reason)reason), reason_name(verdict.reason));
        placement_verdict_text(&pool.nodes[0], &request, &verdict, text, sizeof(text));
        cr_assert(strlen(text) >= 4 && strlen(text) < sizeof(text) - 1);
    }
}

Test(placement_fit, an_encrypted_vm_goes_to_no_node_that_would_show_it)
{
    struct ppn_demand demand = demand_of(GIB, 1);
    struct placement_request request = {.demand = &demand};
    struct placement_verdict verdict;
    setup();
    pool.loads[0].clear_swap = true;
    cr_assert_eq(placement_fit(&pool.nodes[0], &request, &verdict), PLACEMENT_FITS);
    demand.encrypted = true;
    cr_assert_eq(placement_start(&pool.nodes[0], &request, &verdict), PLACEMENT_SWAP);
    pool.loads[0].clear_swap = false;
    cr_assert_eq(placement_fit(&pool.nodes[0], &request, &verdict), PLACEMENT_FITS);
    pool.nodes[0].rights = PPN_RIGHTS_RENTED | PPN_RIGHT_OPERATE;
    cr_assert_eq(placement_fit(&pool.nodes[0], &request, &verdict), PLACEMENT_RENTED);
    cr_assert_eq(placement_start(&pool.nodes[0], &request, &verdict), PLACEMENT_RENTED);
}

Test(placement_fit, uefi_needs_ovmf)
{
    static struct ppn_vm_spec spec = {.config.user = "ppn"};
    struct placement_request request = {.demand = &spec.config.demand};
    char text[PPN_FAILURE_TEXT_MAX];
    setup();
    spec.config.demand = demand_of(GIB, 1);
    cr_assert_eq(placement_rank(pool.nodes, 1, &request, rows), 1, "a BIOS VM needs no OVMF");

    spec.config.demand.firmware = PPN_FIRMWARE_UEFI;
    cr_assert_eq(placement_rank(pool.nodes, 1, &request, rows), 0);
    placement_none_text(rows, 1, &request, text, sizeof(text));
    cr_assert(strstr(text, "apt install ovmf") != NULL, "%s", text);

    pool.loads[0].ovmf = true;
    cr_assert_eq(placement_rank(pool.nodes, 1, &request, rows), 1);
}

Test(placement_fit, what_a_rented_machine_asks_for)
{
    struct ppn_demand demand = demand_of(GIB, 1);
    struct placement_request request = {
        .demand = &demand, .asker_rights = PPN_RIGHTS_RENTED};
    struct placement_verdict verdict;
    setup();
    pool.nodes[0].rights = PPN_RIGHTS_RENTED;
    cr_assert_eq(placement_fit(&pool.nodes[0], &request, &verdict), PLACEMENT_FITS);
    pool.nodes[0].rights = PPN_RIGHTS_OWN;
    cr_assert_eq(placement_fit(&pool.nodes[0], &request, &verdict), PLACEMENT_OWN);
    request.asker_rights |= PPN_RIGHT_OPERATE;
    cr_assert_eq(placement_fit(&pool.nodes[0], &request, &verdict), PLACEMENT_FITS);
}

Test(placement_rank, own_machines_come_before_rented_ones)
{
    struct ppn_demand demand = demand_of(GIB, 1);
    struct ppn_random random;
    ppn_random_init(&random, 3);
    pool.count = 0;
    (void)pool_add(&pool, 256 * GIB, 64);
    (void)pool_add(&pool, 4 * GIB, 2);
    (void)pool_add(&pool, 256 * GIB, 64);
    pool.nodes[0].rights = pool.nodes[2].rights = PPN_RIGHTS_RENTED;
    for (int i = 0; i < 100; i++) {
        struct placement_request request = request_of(&demand, &random);
        cr_assert_eq(placement_rank(pool.nodes, 3, &request, rows), 3);
        cr_assert_str_eq(rows[0].node->name, "n2");
        char text[PPN_FAILURE_TEXT_MAX];
        placement_verdict_text(rows[1].node, &request, &rows[1].verdict, text, sizeof(text));
        cr_assert(strstr(text, "its provider could read") != NULL, "%s", text);
    }
}

static size_t fitting_without_consent(struct placement_request *request)
{
    placement_require_consent(request, pool.nodes, 2);
    return placement_rank(pool.nodes, 2, request, rows);
}

Test(placement_rank, a_rented_machine_needs_consent)
{
    struct ppn_demand demand = demand_of(GIB, 1);
    struct placement_request request = {.demand = &demand, .asker_rights = PPN_RIGHTS_OWN};
    char text[PPN_REASON_MAX + 1];
    pool.count = 0;
    (void)pool_add(&pool, 8 * GIB, 4);
    (void)pool_add(&pool, 8 * GIB, 4);
    pool.nodes[1].rights = PPN_RIGHTS_RENTED;
    cr_assert_eq(fitting_without_consent(&request), 1);

    for (enum placement_state state = PLACEMENT_STATE_SUSPECT; state <= PLACEMENT_STATE_LEFT;
         state++) {
        pool.nodes[0].state = state;
        cr_assert_eq(fitting_without_consent(&request), 0);
        struct ppn_advice advice = placement_none_text(rows, 2, &request, text, sizeof(text));
        cr_assert(strstr(text, "--allow-rented; n1: ") != NULL, "%s", text);
        cr_assert(advice.next.action == PPN_ACTION_USE_RENTED ||
                  advice.other.action == PPN_ACTION_USE_RENTED);
    }

    demand.private_only = true; /* the option would not help */
    cr_assert_eq(fitting_without_consent(&request), 0);
    (void)placement_none_text(rows, 2, &request, text, sizeof(text));
    cr_assert_null(strstr(text, "--allow-rented"), "%s", text);
    demand.private_only = false;

    request.asker_rights = PPN_RIGHTS_RENTED | PPN_RIGHT_OPERATE;
    cr_assert_eq(fitting_without_consent(&request), 0);
    request.asker_rights = PPN_RIGHTS_RENTED;
    cr_assert_eq(fitting_without_consent(&request), 1, "it may use no other machine");
    request.asker_rights = PPN_RIGHTS_OWN;
    strcpy(demand.node, "n2");
    cr_assert_eq(fitting_without_consent(&request), 1, "it is named");
    demand.node[0] = '\0';
    pool.nodes[0].rights = PPN_RIGHTS_RENTED;
    cr_assert_eq(fitting_without_consent(&request), 1, "the pool has no other machine");
}

Test(placement_fit, a_named_node_may_run_on_battery_with_its_lid_closed)
{
    struct ppn_demand demand = demand_of(GIB, 1);
    struct placement_request request = {.demand = &demand};
    struct placement_verdict verdict;
    setup();
    pool.loads[0].power = PPN_POWER_BATTERY;
    pool.loads[0].lid_closed = true;
    cr_assert_eq(placement_fit(&pool.nodes[0], &request, &verdict), PLACEMENT_BATTERY);
    (void)ppn_text_copy(demand.node, sizeof(demand.node), "n1");
    cr_assert_eq(placement_fit(&pool.nodes[0], &request, &verdict), PLACEMENT_FITS);
    pool.profiles[0].cordoned = true;
    cr_assert_eq(placement_fit(&pool.nodes[0], &request, &verdict), PLACEMENT_CORDONED);
}

Test(placement_fit, a_dead_battery_on_mains_and_a_closed_lid_on_mains_are_fine)
{
    struct ppn_demand demand = demand_of(GIB, 1);
    struct placement_request request = {.demand = &demand};
    struct placement_verdict verdict;
    setup();
    pool.loads[0].battery_percent = 0;
    pool.loads[0].lid_closed = true;
    cr_assert_eq(placement_fit(&pool.nodes[0], &request, &verdict), PLACEMENT_FITS);
}

Test(placement_fit, emulation_only_when_said_and_never_with_isolation)
{
    struct ppn_demand demand = demand_of(GIB, 1);
    struct placement_request request = {.demand = &demand};
    struct placement_verdict verdict;
    setup();
    pool.profiles[0].kvm = PPN_KVM_RUNS;
    demand.kvm_required = false;
    cr_assert_eq(placement_fit(&pool.nodes[0], &request, &verdict), PLACEMENT_KVM);
    demand.allow_emulation = true;
    cr_assert_eq(placement_fit(&pool.nodes[0], &request, &verdict), PLACEMENT_FITS);
    cr_assert(verdict.emulated);
    demand.isolation_min = PPN_ISOLATION_KVM;
    cr_assert_eq(placement_fit(&pool.nodes[0], &request, &verdict), PLACEMENT_ISOLATION);
}

Test(placement_fit, memory_boundary_is_exact_and_huge_demands_do_not_wrap)
{
    struct ppn_demand demand = demand_of(GIB, 1);
    struct placement_request request = {.demand = &demand};
    struct placement_verdict verdict;
    setup();
    uint64_t need = placement_memory_need_bytes(&demand, false);
    uint64_t promised = 16 * GIB - PLACEMENT_HOST_RESERVE_BYTES;
    pool.loads[0].memory_reserved_bytes = promised - need;
    cr_assert_eq(placement_fit(&pool.nodes[0], &request, &verdict), PLACEMENT_FITS);
    pool.loads[0].memory_reserved_bytes++;
    cr_assert_eq(placement_fit(&pool.nodes[0], &request, &verdict), PLACEMENT_MEMORY);
    demand.memory_bytes = UINT64_MAX;
    cr_assert_eq(placement_fit(&pool.nodes[0], &request, &verdict), PLACEMENT_MEMORY_TOTAL);
    pool.loads[0].memory_reserved_bytes = UINT64_MAX;
    demand.memory_bytes = 1;
    cr_assert_eq(placement_fit(&pool.nodes[0], &request, &verdict), PLACEMENT_MEMORY);
}

Test(placement_fit, a_large_disk_needs_memory_for_its_tables)
{
    struct ppn_demand demand = demand_of(GIB, 1);
    struct placement_request request = {.demand = &demand, .whole_disk_bytes = 512 * GIB};
    struct placement_verdict verdict;
    uint64_t usual = placement_memory_need_bytes(&demand, false);
    setup();

    pool.loads[0].memory_reserved_bytes = 16 * GIB - PLACEMENT_HOST_RESERVE_BYTES - usual;
    cr_assert_eq(placement_fit(&pool.nodes[0], &request, &verdict), PLACEMENT_MEMORY);
    cr_assert_eq(verdict.memory_need_bytes - usual, 48 * PLACEMENT_MIB);

    demand.disk_bytes = UINT64_MAX;
    cr_assert_eq(placement_memory_need_bytes(&demand, false) - usual, 544 * PLACEMENT_MIB);
}

Test(placement_fit, running_guests_keep_the_last_of_the_disk)
{
    struct ppn_demand demand = demand_of(GIB, 1);
    struct placement_request request = {.demand = &demand};
    struct placement_verdict verdict;
    setup();
    demand.disk_bytes = 3 * GIB;
    demand.image_bytes = 0;
    pool.profiles[0].disk_total_bytes = 10 * GIB;
    pool.loads[0].disk_free_bytes = 4 * GIB;
    cr_assert_eq(placement_fit(&pool.nodes[0], &request, &verdict), PLACEMENT_FITS);
    pool.loads[0].disk_free_bytes--;
    cr_assert_eq(placement_fit(&pool.nodes[0], &request, &verdict), PLACEMENT_DISK);
}

/* The first machine has 100 GiB, of which optional work leaves 5 GiB. */
static const char *judge_disk(enum ppn_work work, uint64_t need_bytes, uint64_t free_bytes)
{
    static char text[PPN_FAILURE_TEXT_MAX];
    struct ppn_demand demand = demand_of(GIB, 1);
    struct placement_request request = {.demand = &demand, .work = work};
    struct placement_verdict verdict;
    demand.disk_bytes = need_bytes;
    demand.image_bytes = 0;
    pool.profiles[0].disk_total_bytes = 100 * GIB;
    pool.loads[0].disk_free_bytes = free_bytes;

    if (placement_fit(&pool.nodes[0], &request, &verdict) == PLACEMENT_FITS)
        return "fits";
    placement_verdict_text(&pool.nodes[0], &request, &verdict, text, sizeof(text));
    return text;
}

Test(placement_fit, the_kind_of_work_decides_how_much_must_stay_free, .init = setup)
{
    pool.loads[0].space.bytes[PPN_SPACE_RESERVED] = GIB;
    cr_expect_str_eq(judge_disk(PPN_WORK_NEW_REPLICA, GIB, 3 * GIB), "fits");
    cr_expect_str_neq(judge_disk(PPN_WORK_NEW_REPLICA, GIB + 1, 3 * GIB), "fits");
    cr_expect_str_neq(judge_disk(PPN_WORK_RESERVATION, GIB, 3 * GIB), "fits");

    cr_expect_str_eq(judge_disk(PPN_WORK_ARRIVAL, 1, GIB / 2), "fits", "it borrows");
    cr_expect_str_neq(judge_disk(PPN_WORK_ARRIVAL, 1, GIB / 4), "fits");
}

Test(placement_fit, a_refusal_states_the_shortage_and_the_free_space_that_df_shows, .init = setup)
{
    cr_expect_str_eq(judge_disk(PPN_WORK_RESERVATION, GIB / 8, 4 * GIB),
                     "it needs 1.2 GiB more disk space: 4.0 GiB is free, this takes 128 MiB, and "
                     "5.0 GiB must stay free");
    cr_expect_str_eq(judge_disk(PPN_WORK_ARRIVAL, 1, GIB),
                     "it needs 257 MiB more disk space: 1.0 GiB is free, and 1.2 GiB must stay free");
    cr_expect_str_eq(judge_disk(PPN_WORK_RESERVATION, 95 * GIB + GIB / 2, 4 * GIB),
                     "its disk is 512 MiB too small: it has 95.0 GiB for VMs, and 95.5 GiB is needed");
}

Test(placement_rank, a_replica_prefers_a_disk_with_room_to_spare, .init = setup)
{
    struct ppn_demand demand = demand_of(GIB, 1);
    struct placement_request request = {.demand = &demand, .work = PPN_WORK_NEW_REPLICA};
    (void)pool_add(&pool, 16 * GIB, 8);
    demand.disk_bytes = GIB;
    pool.profiles[0].disk_total_bytes = 100 * GIB;
    pool.loads[0].disk_free_bytes = 5 * GIB;
    pool.profiles[1].link = PPN_LINK_WIFI;

    cr_assert_eq(placement_rank(pool.nodes, 2, &request, rows), 2);
    cr_expect(rows[0].node == &pool.nodes[1]);
}

Test(placement_rank, order_of_the_view_does_not_matter)
{
    struct ppn_random random;
    ppn_random_init(&random, 11);
    for (int round = 0; round < 200; round++) {
        struct ppn_demand demand = demand_of((1 + ppn_random_below(&random, 8)) * GIB, 2);
        struct placement_request request = request_of(&demand, &random);
        static struct placement_node shuffled[64];
        static struct placement_row again[64];
        pool_office(&pool, 40, &random);
        for (uint32_t i = 0; i < pool.count; i++)
            pool.nodes[i].state = (enum placement_state)(ppn_random_below(&random, 8) / 4);
        memcpy(shuffled, pool.nodes, pool.count * sizeof(*shuffled));
        for (uint32_t i = pool.count; i > 1; i--) {
            uint32_t j = (uint32_t)ppn_random_below(&random, i);
            struct placement_node swap = shuffled[i - 1];
            shuffled[i - 1] = shuffled[j];
            shuffled[j] = swap;
        }
        size_t fits = placement_rank(pool.nodes, pool.count, &request, rows);
        cr_assert_eq(fits, placement_rank(shuffled, pool.count, &request, again));
        for (uint32_t i = 0; i < pool.count; i++) {
            cr_assert(ppn_node_id_equal(&rows[i].node->id, &again[i].node->id));
            cr_assert_eq(rows[i].verdict.reason == PLACEMENT_FITS, i < fits);
            cr_assert_eq(rows[i].draw, again[i].draw);
        }
    }
}

/* A draw computed once and kept: another platform, compiler or year must give the same. */
Test(placement_rank, known_draws_stay)
{
    struct ppn_demand demand = demand_of(GIB, 1);
    struct placement_request request = {.demand = &demand};
    setup();
    (void)pool_add(&pool, 32 * GIB, 8);
    cr_assert_eq(placement_rank(pool.nodes, 2, &request, rows), 2);
    cr_assert_str_eq(rows[0].node->name, "n2");
    cr_assert_eq(rows[0].draw, 18644147196, "%llu", (unsigned long long)rows[0].draw);
}

Test(placement_rank, chances_follow_the_weights)
{
    struct ppn_random random;
    uint32_t wins = 0, rounds = 40000;
    ppn_random_init(&random, 5);
    setup();
    (void)pool_add(&pool, 16 * GIB, 8);
    pool.profiles[1].images[0] = (struct ppn_image_tag){{7, 7, 7, 7, 7, 7, 7, 7}};
    pool.profiles[1].image_count = 1;
    struct ppn_demand demand = demand_of(GIB, 1);
    for (uint32_t i = 0; i < rounds; i++) {
        struct placement_request request = request_of(&demand, &random);
        (void)placement_rank(pool.nodes, 2, &request, rows);
        wins += rows[0].node == &pool.nodes[1];
    }
    /* The image triples the weight: three of four. */
    cr_assert(wins > rounds * 74 / 100 && wins < rounds * 76 / 100, "%u of %u", wins, rounds);
}

/* Takes one merit from a node. */
static void spoil_merit(enum placement_merit merit, uint32_t node)
{
    switch (merit) {
    case PLACEMENT_SPACIOUS: /* optional work never fits without it */
        break;
    case PLACEMENT_OWNED:
        pool.nodes[node].rights = PPN_RIGHTS_RENTED;
        break;
    case PLACEMENT_REAL:
        pool.profiles[node].kvm = PPN_KVM_NONE;
        break;
    case PLACEMENT_UPGRADED:
        pool.profiles[node].features &= ~PPN_FEATURE_ROUTERS;
        break;
    case PLACEMENT_WHOLE_DISK:
        pool.loads[node].disk_free_bytes = 50 * GIB;
        break;
    case PLACEMENT_ROOMY:
        pool.loads[node].memory_reserved_bytes = pool.profiles[node].memory_total_bytes * 8 / 10;
        break;
    case PLACEMENT_LAN_CABLE:
    case PLACEMENT_CABLED:
        pool.profiles[node].link = PPN_LINK_WIFI;
        break;
    case PLACEMENT_DIRECT:
        pool.nodes[node].path_degraded = true;
        break;
    case PLACEMENT_RESTED:
        pool.loads[node].load_per_mille = PLACEMENT_BUSY_PER_MILLE;
        break;
    }
}

/* The first node is large, has the image, and lacks one merit. The second one lacks all that weigh
 * less, and is chosen always. */
Test(placement_rank, each_merit_outweighs_all_below_it_and_every_draw)
{
    struct ppn_random random;
    ppn_random_init(&random, 6);
    for (uint32_t merit = PLACEMENT_OWNED; merit > 0; merit /= 2) {
        struct ppn_demand demand = demand_of(GIB, 1);
        demand.kvm_required = false;
        demand.allow_emulation = true;
        demand.disk_default = true;
        pool.count = 0;
        (void)pool_add(&pool, 256 * GIB, 64);
        (void)pool_add(&pool, 16 * GIB, 8);
        pool.profiles[0].images[0] = (struct ppn_image_tag){{7, 7, 7, 7, 7, 7, 7, 7}};
        pool.profiles[0].image_count = 1;
        spoil_merit((enum placement_merit)merit, 0);
        for (uint32_t less = merit / 2; less > 0; less /= 2)
            spoil_merit((enum placement_merit)less, 1);
        for (int i = 0; i < 200; i++) {
            struct placement_request request = request_of(&demand, &random);
            request.features_preferred = PPN_FEATURES_ALL;
            cr_assert_eq(placement_rank(pool.nodes, 2, &request, rows), 2);
            cr_assert(rows[0].node == &pool.nodes[1], "merit %u", merit);
            cr_assert_eq(rows[1].verdict.class, PLACEMENT_SPACIOUS + 2 * PLACEMENT_OWNED - 1 - merit);
        }
    }
}

/* A server with a cable fills first, then the laptop on Wi-Fi, and the rest of both at last. */
Test(placement_rank, a_nearly_full_server_leaves_the_next_vm_to_an_empty_laptop)
{
    struct ppn_demand demand = demand_of(4 * GIB, 1);
    struct placement_request request = {.demand = &demand};
    char order[16] = "";
    pool.count = 0;
    (void)pool_add(&pool, 32 * GIB, 16);
    (void)pool_add(&pool, 16 * GIB, 8);
    pool.profiles[1].link = PPN_LINK_WIFI;
    while (placement_rank(pool.nodes, 2, &request, rows) > 0) {
        order[strlen(order)] = rows[0].node == &pool.nodes[0] ? 'S' : 'L';
        pool_take(rows[0].node, &pool, &demand);
        request.seed++;
    }
    cr_assert_str_eq(order, "SSSSSSLLLS");
}

Test(placement_text, what_fits_says_what_speaks_against_it)
{
    struct ppn_demand demand = demand_of(GIB, 1);
    struct placement_request request = {.demand = &demand};
    char text[PPN_FAILURE_TEXT_MAX];
    setup();
    (void)placement_rank(pool.nodes, 1, &request, rows);
    placement_verdict_text(rows[0].node, &request, &rows[0].verdict, text, sizeof(text));
    cr_assert_str_eq(text, "fits");
    spoil_merit(PLACEMENT_CABLED, 0);
    spoil_merit(PLACEMENT_RESTED, 0);
    (void)placement_rank(pool.nodes, 1, &request, rows);
    placement_verdict_text(rows[0].node, &request, &rows[0].verdict, text, sizeof(text));
    cr_assert_str_eq(text, "fits, but is on Wi-Fi and is under heavy load or running hot");
    placement_verdict_text(rows[0].node, &request, &rows[0].verdict, text, 8);
    cr_assert_str_eq(text, "fits, b");
}

/* What is wrong with machines of 8, 16 and 32 GB, what is asked for, and how the refusal begins. */
Test(placement_text, a_refusal_begins_with_what_matters)
{
    enum wrong { NOTHING, KVM, DEAD, CORDONED, FULL };
    static const struct {
        enum wrong wrong[3];
        uint32_t memory_gib, label_count;
        const char *says;
    } cases[] = {
        {{KVM, KVM, KVM}, 900, 0, "n3 and 2 more: it has 31.7 GiB of memory for VMs"},
        {{DEAD, CORDONED, NOTHING}, 900, 0, "n3 and 2 more: it has 31.7 GiB of memory for VMs"},
        {{KVM, KVM, KVM}, 1, 0, "n3 and 2 more: it cannot use hardware virtualisation"},
        {{NOTHING, NOTHING, KVM}, 20, 0, "n3: it cannot use hardware virtualisation"},
        {{NOTHING, NOTHING, CORDONED}, 20, 0, "n3: it is cordoned"},
        {{KVM, DEAD, NOTHING}, 1, 1, "n3 and 2 more: it does not have the label room=attic"},
        {{KVM, FULL, DEAD}, 1, 0, "n2: it needs 1.1 GiB of memory"},
    };
    static const char start[] = "none of 3 machines can take it; ";
    for (size_t i = 0; i < sizeof(cases) / sizeof(*cases); i++) {
        struct ppn_demand demand = demand_of(cases[i].memory_gib * GIB, 1);
        struct placement_request request = {.demand = &demand};
        char text[PPN_FAILURE_TEXT_MAX];
        demand.labels[0] = (struct ppn_label){"room", "attic"};
        demand.label_count = cases[i].label_count;
        pool.count = 0;
        for (uint32_t node = 0; node < 3; node++) {
            enum wrong wrong = cases[i].wrong[node];
            (void)pool_add(&pool, (8 << node) * GIB, 8);
            if (wrong == KVM)
                pool.profiles[node].kvm = PPN_KVM_NONE;
            if (wrong == DEAD)
                pool.nodes[node].state = PLACEMENT_STATE_DEAD;
            if (wrong == FULL)
                pool.loads[node].memory_reserved_bytes = pool.profiles[node].memory_total_bytes;
            pool.profiles[node].cordoned = wrong == CORDONED;
        }
        cr_assert_eq(placement_rank(pool.nodes, 3, &request, rows), 0);
        placement_none_text(rows, 3, &request, text, sizeof(text));
        cr_assert_eq(strncmp(text, start, strlen(start)), 0, "%s", text);
        cr_expect_eq(strncmp(text + strlen(start), cases[i].says, strlen(cases[i].says)), 0,
                     "case %zu: %s", i, text);
    }
}

Test(placement_text, nothing_fits_names_every_reason)
{
    struct ppn_demand demand = demand_of(GIB, 1);
    struct placement_request request = {.demand = &demand};
    char text[PPN_FAILURE_TEXT_MAX];
    setup();
    (void)pool_add(&pool, 16 * GIB, 8);
    (void)pool_add(&pool, 16 * GIB, 8);
    pool.nodes[0].state = PLACEMENT_STATE_DEAD;
    pool.profiles[1].cordoned = pool.profiles[2].cordoned = true;
    cr_assert_eq(placement_rank(pool.nodes, 3, &request, rows), 0);
    placement_none_text(rows, 3, &request, text, sizeof(text));
    cr_assert(strstr(text, " and 1 more: it is cordoned") != NULL, "%s", text);
    cr_assert(strstr(text, ": it is dead") > strstr(text, "cordoned"), "%s", text);
    /* Two are cordoned on purpose; the third lacks only disk. */
    pool.nodes[0].state = PLACEMENT_STATE_ALIVE;
    pool.loads[0].disk_free_bytes = 0;
    cr_assert_eq(placement_rank(pool.nodes, 3, &request, rows), 0);
    placement_none_text(rows, 3, &request, text, sizeof(text));
    cr_assert(strstr(text, "disk space") && strstr(text, "disk space") < strstr(text, "cordoned"),
              "%s", text);
    placement_none_text(rows, 3, &request, text, 50);
    cr_assert(strlen(text) == 49 && strstr(text, "; n1: it needs ") != NULL, "%s", text);
    (void)ppn_text_copy(demand.node, sizeof(demand.node), "nowhere");
    cr_assert_eq(placement_rank(pool.nodes, 3, &request, rows), 0);
    placement_none_text(rows, 3, &request, text, sizeof(text));
    cr_assert(strstr(text, "no machine is named nowhere") != NULL, "%s", text);
    placement_none_text(rows, 0, &request, text, sizeof(text));
    cr_assert(text[0] != '\0');
    demand.node[0] = '\0';
    cr_assert_eq(placement_rank(pool.nodes, 1, &request, rows), 0);
    placement_none_text(rows, 1, &request, text, sizeof(text));
    cr_assert_eq(strncmp(text, "no machine can take it; ", 24), 0, "%s", text);
}

Test(placement_rank, ten_thousand_nodes_take_milliseconds)
{
    struct ppn_random random;
    struct timespec from, to;
    ppn_random_init(&random, 9);
    pool_office(&pool, POOL_MAX, &random);
    struct ppn_demand demand = demand_of(GIB, 1);
    struct placement_request request = request_of(&demand, &random);
    clock_gettime(CLOCK_MONOTONIC, &from);
    cr_assert_eq(placement_rank(pool.nodes, pool.count, &request, rows), POOL_MAX);
    clock_gettime(CLOCK_MONOTONIC, &to);
    double ms = (double)(to.tv_sec - from.tv_sec) * 1e3 + (double)(to.tv_nsec - from.tv_nsec) / 1e6;
    printf("placement: %d nodes ranked in %.1f ms\n", POOL_MAX, ms);
    cr_assert(ms < 500);
}
