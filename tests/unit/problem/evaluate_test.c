// SPDX-License-Identifier: ISC
#include <stdio.h>
#include <string.h>

#include "lib/model/features.h"
#include "lib/model/rights.h"
#include "raised.h"
#include "services/problem/core/conditions.h"
#include "services/problem/core/judge.h"

enum { HOUR_MS = 3600 * 1000, DAY = 20000 };
#define NOW_MS ((int64_t)DAY * 24 * HOUR_MS)

/* A healthy pool of two machines, in which attic has the VM web. A test changes one fact after the
 * other. */
static struct problem_pool pool;
static struct problem_node node;
static struct problem_vm vm;
static struct problem_host host;
static struct ppn_vm_info info;
static struct ppn_profile profile;
static struct ppn_load load;
static struct ppn_protection_status *const protection = &info.status.protection;
static bool has_vm;

static void repair(void)
{
    pool = (struct problem_pool){.now_unix_ms = NOW_MS,
                                 .version = "2",
                                 .interface = "ppn0",
                                 .operates = true,
                                 .trusted = true,
                                 .machines = 2,
                                 .channels = 1};
    profile =
        (struct ppn_profile){.kvm = PPN_KVM_BOOTS, .version = "2", .features = PPN_FEATURES_ALL};
    load = (struct ppn_load){.vm_count = 1, .disk_free_bytes = 1};
    node = (struct problem_node){.subject = {.id = {1}, .name = "attic"},
                                 .state = "dead",
                                 .profile = &profile,
                                 .load = &load,
                                 .health = {.full = ALERT_GOOD, .failing = ALERT_GOOD}};
    info = (struct ppn_vm_info){.id = {{2}},
                                .status.state = PPN_VM_RUNNING,
                                .config = {.name = "web", .protection.copy = PPN_REPLICA_OWN}};
    *protection = (struct ppn_protection_status){.replica_state = PPN_REPLICA_CURRENT,
                                                 .replica_node = "cellar",
                                                 .replica_unix_ms = NOW_MS - 3 * (int64_t)HOUR_MS,
                                                 .backup_unix_ms = 1};
    vm = (struct problem_vm){.info = &info, .current = true};
    host = (struct problem_host){.subject = node.subject};
    has_vm = true;
}

static void evaluate(void)
{
    struct problem_pool counted_pool = pool;
    struct problem_node counted_node = node;
    forget_problems();
    problem_evaluate_host(&list, &host);
    if (has_vm)
        problem_evaluate_vm(&list, &counted_pool, &counted_node, &vm);
    problem_evaluate_node(&list, &counted_pool, &counted_node);
    problem_evaluate_pool(&list, &counted_pool);
    problem_sort(&list);
}

/* Changes some facts, and evaluates them again. */
#define WITH(...)        ((void)(__VA_ARGS__), evaluate())
#define SET(text, value) ppn_text_copy(text, sizeof(text), value)

static struct alert_condition condition;

/* What the notifier learns of this kind of alert about the VM, or else about the machine. */
static enum alert_verdict alert(enum alert_kind kind, bool of_vm)
{
    struct alert_condition all[8];
    struct alert_key key = {.kind = (uint8_t)kind, .subject = {of_vm ? 2 : 1}};
    for (uint32_t i = problem_conditions(&list, pool.operates, PPN_READER_SHELL, all, 8);
         i-- > 0;) {
        condition = all[i];
        if (memcmp(&condition.key, &key, sizeof(key)) == 0) {
            cr_expect_not(problem_is_over(&list, &key));
            return ALERT_BAD;
        }
    }
    return problem_is_over(&list, &key) ? ALERT_GOOD : ALERT_UNKNOWN;
}

TestSuite(evaluate, .init = repair, .fini = forget_problems);

Test(evaluate, a_sound_pool_has_no_problem)
{
    evaluate();
    cr_assert_eq(list.count, 1);
    cr_expect_eq(list.items[0].row, PROBLEM_ALERTS_WORK);
    cr_expect(alert(ALERT_SILENT, false) == ALERT_GOOD && alert(ALERT_REPLICA, true) == ALERT_GOOD);
}

Test(evaluate, a_dead_machine_is_one_thing_to_do)
{
    WITH(node.liveness = PROBLEM_SUSPECT);
    cr_expect_not(RAISED("node-not-alive")->implied);
    cr_expect_eq(alert(ALERT_SILENT, false), ALERT_UNKNOWN);
    WITH(node.liveness = PROBLEM_DOWN, node.orphans = 1, node.first_orphan = "web");
    cr_expect_eq(RAISED("takeover"), &list.items[0]);
    cr_expect_str_eq(problem_value(RAISED("takeover"), "age"), "3 hours");
    cr_expect(RAISED("node-not-alive")->implied && RAISED("vm-lost")->implied);
    cr_expect_eq(alert(ALERT_SILENT, false), ALERT_BAD);
    cr_expect_not_null(strstr(condition.text, "ppn takeover attic"), "%s", condition.text);
    WITH(node.disk_key.words = "six secret words");
    cr_expect_str_eq(problem_value(RAISED("disk-locked"), "words"), "six secret words");
    for (uint32_t i = 0; i < list.count; i++)
        cr_expect_neq(list.items[i].advice.next.action, PPN_ACTION_TAKEOVER, "its VMs are whole");
    cr_expect_eq(alert(ALERT_DISK_LOCKED, false), ALERT_BAD);
    cr_expect_null(strstr(condition.text, "secret"));
    WITH(node.disk_key.words = NULL, node.orphans = 0);
    cr_expect_eq(RAISED("vms-stranded")->advice.next.action, PPN_ACTION_TAKEOVER);
    WITH(protection->replica_state = PPN_REPLICA_NONE);
    cr_expect_eq(RAISED("vms-stranded")->advice.other.action, PPN_ACTION_LIST_BACKUPS);
    WITH(has_vm = false, node.revocation_pending = true);
    cr_expect(!RAISED("node-not-alive")->implied && RAISED("revocation-pending"));
    WITH(node.liveness = PROBLEM_LEFT);
    cr_expect_eq(RAISED("node-left")->advice.next.action, PPN_ACTION_REVOKE);
    cr_expect(!RAISED("node-left")->implied);
    cr_expect_eq(alert(ALERT_SILENT, false), ALERT_GOOD);
}

Test(evaluate, a_missing_disk_comes_before_the_takeover)
{
    WITH(node.missing_disk = "Seagate, 500 GB");
    cr_expect_null(problem_find(&list, "disk-missing", NULL), "the machine is back");
    WITH(node.liveness = PROBLEM_DOWN, node.orphans = 1, node.first_orphan = "web");
    cr_expect_eq(RAISED("disk-missing"), &list.items[0]);
    cr_expect_not(RAISED("takeover")->implied);
    cr_expect_eq(alert(ALERT_DISK_FAILING, false), ALERT_BAD);
    cr_expect_not_null(strstr(condition.text, "Seagate, 500 GB"), "%s", condition.text);
    WITH(node.orphans = 0);
    cr_expect(RAISED("vms-stranded")->implied && RAISED("node-not-alive")->implied);
}

Test(evaluate, keys_and_trust)
{
    WITH(info.status.locked = true, info.status.state = PPN_VM_STOPPED);
    cr_expect_eq(alert(ALERT_LOCKED, true), ALERT_GOOD);
    WITH(info.status.state = PPN_VM_WAITING);
    cr_expect(!RAISED("vm-locked")->implied && alert(ALERT_LOCKED, true) == ALERT_BAD);
    WITH(node.away = true);
    cr_expect_str_eq(problem_value(RAISED("away"), "vms"), "web");
    cr_expect(RAISED("vm-locked")->implied && alert(ALERT_AWAY, false) == ALERT_BAD);
    WITH(node.sealing_unknown = true);
    cr_expect_eq(alert(ALERT_UNSEALED, false), ALERT_UNKNOWN);
    WITH(node.unsealed = (struct problem_report){"other firmware", "accept it", {0}});
    cr_expect(RAISED("unsealed") && alert(ALERT_UNSEALED, false) == ALERT_BAD);
    WITH(node.doubted_vm = "shop", node.lease_until_unix_ms = NOW_MS + HOUR_MS);
    cr_expect(RAISED("vm-doubted") && RAISED("lease-ends"));
    WITH(SET(profile.cloud, "hetzner"), node.rights = PPN_RIGHT_HOST | PPN_RIGHT_OPERATE);
    cr_expect_str_eq(
        WORDS(RAISED("looks-rented"), FIX),
        "restrict its permissions: ppn rights attic host,rented. Its provider may have "
        "read the pool's secrets, so then replace the backup and mail passwords, the "
        "root certificate and the VPN's key");
    WITH(node.rights = PPN_RIGHT_HOST | PPN_RIGHT_RENTED);
    NOT_RAISED("looks-rented");
}

Test(evaluate, a_job_without_space_names_what_uses_it)
{
    load.space.bytes[PPN_SPACE_VMS] = UINT64_C(500) << 30;
    load.space.bytes[PPN_SPACE_SUPERSEDED] = 7 << 20;
    WITH(SET(protection->backup_note, "it failed"));
    cr_expect_null(strstr(WORDS(RAISED("backup-failed"), FIX), "GiB"));
    WITH(protection->backup_advice = ppn_advice_pack(ppn_space_advice("cellar")));
    cr_expect_null(strstr(WORDS(RAISED("backup-failed"), FIX), "GiB"));

    WITH(protection->backup_advice = ppn_advice_pack(ppn_space_advice(NULL)));
    cr_expect_not_null(
        strstr(WORDS(RAISED("backup-failed"), FIX),
               "attic: 500.0 GiB for VM disks, 7 MiB for disks kept after a failover. None"));

    load.space.bytes[PPN_SPACE_TRASH] = 9 << 20;
    info.status.last_update =
        (struct ppn_last_update){.result = PPN_UPDATE_FAILED, .advice = protection->backup_advice};
    WITH(info.status.state = PPN_VM_PAUSED);
    cr_expect_not_null(strstr(WORDS(RAISED("update-failed"), FIX), "need them: 9 MiB of removed"));
    cr_expect_not_null(strstr(WORDS(RAISED("vm-paused"), FIX), "need them: 9 MiB of removed"));
    cr_expect_eq(alert(ALERT_UPDATE, true), ALERT_BAD);
}

Test(evaluate, a_damaged_image)
{
    WITH(load.damaged_image = 0x0badcafe);
    cr_expect(RAISED("image-damaged"));
    WITH(node.liveness = PROBLEM_DOWN);
    NOT_RAISED("image-damaged");
    cr_expect_eq(alert(ALERT_IMAGE, false), ALERT_UNKNOWN);
}

Test(evaluate, disks_power_and_software_of_a_member)
{
    WITH(node.health.full = node.health.failing = ALERT_BAD, load.disk_free_bytes = 0);
    cr_expect(RAISED("disk-full") && RAISED("disk-failing") && RAISED("disk-promised"));
    WITH(load.disk_failed = true);
    cr_expect(RAISED("disk-failed") && RAISED("disk-failing")->implied);
    cr_expect_eq(
        problem_conditions(&list, true, PPN_READER_SHELL, (struct alert_condition[4]){0}, 4), 2);
    WITH(repair(), node.liveness = PROBLEM_DOWN);
    cr_expect_eq(alert(ALERT_DISK_FULL, false), ALERT_UNKNOWN);
    WITH(repair(), load.power = PPN_POWER_BATTERY, node.refuses_peers = true);
    cr_expect(RAISED("vms-on-battery") && RAISED("peer-refuses"));
    WITH(node.version_order = 1, node.has_newer_list = true, node.security_updates = 3);
    cr_expect(RAISED("newer-version") && RAISED("version-skew") && RAISED("security-updates"));
    WITH(profile.os_packages_day = DAY - 30);
    NOT_RAISED("old-release");
    WITH(profile.os_packages_day--, profile.kvm = PPN_KVM_RUNS);
    cr_expect(RAISED("old-release") && RAISED("pool-without-kvm"));
}

Test(evaluate, the_states_of_a_vm)
{
    struct ppn_ownership_record owner = {
        .kind = PPN_OWNERSHIP_FAILOVER, .epoch = 4, .granted_unix_ms = NOW_MS};
    WITH(SET(info.status.reason, "it is private"));
    RAISED("vm-note");
    WITH(info.status.problem = PPN_PROBLEM_PANIC, vm.owner = &owner);
    cr_expect(RAISED("vm-guest") && RAISED("vm-restarted")->level == 4);
    NOT_RAISED("vm-note");
    WITH(info.status.state = PPN_VM_FAILED, vm.owner = NULL);
    cr_expect(RAISED("vm-failed") && alert(ALERT_RESTARTED, true) == ALERT_UNKNOWN);
    WITH(info.status.oversized_bytes = 200 << 20);
    cr_expect_str_eq(RAISED("disk-mismatch")->advice.next.arguments[1], "200M");
    WITH(info.status.oversized_bytes = (UINT64_C(129) << 30) + (1237 * UINT64_C(512)));
    cr_expect_eq(RAISED("disk-mismatch")->row, PROBLEM_DISK_UNLISTED);
    WITH(info.status.state = PPN_VM_DAMAGED);
    RAISED("vm-damaged");
    WITH(info.status.state = PPN_VM_WAITING);
    RAISED("vm-waiting");
    WITH(info.status.state = PPN_VM_UNKNOWN);
    RAISED("vm-unknown");
    WITH(info.status.state = PPN_VM_PAUSED);
    RAISED("vm-paused");
    WITH(info.status.reason_advice = ppn_advice_pack(PPN_CAUSE(PAUSED_MEMORY)));
    cr_expect_not_null(strstr(WORDS(RAISED("vm-paused"), FIX), "stop another VM"));
    WITH(info.status.reason_advice = ppn_advice_pack(PPN_CAUSE(FROZEN)));
    cr_expect_eq(RAISED("vm-frozen")->advice.next.action, PPN_ACTION_THAW);
    NOT_RAISED("vm-paused");
}

Test(evaluate, a_corrupt_disk_advises_the_best_remaining_copy)
{
    WITH(info.status.damage.metadata = true, info.status.protection.backup_unix_ms = 1,
         info.status.protection.replica_state = PPN_REPLICA_BEHIND);
    cr_expect_eq(RAISED("disk-corrupt")->advice.next.action, PPN_ACTION_START_FROM_REPLICA);
    WITH(info.status.protection.replica_state = PPN_REPLICA_DAMAGED);
    cr_expect_eq(RAISED("disk-corrupt")->advice.next.action, PPN_ACTION_RESTORE);
    WITH(info.status.protection.backup_unix_ms = 0);
    cr_expect_eq(RAISED("disk-corrupt")->advice.next.action, PPN_ACTION_START_ANYWAY);
    cr_expect_eq(alert(ALERT_DAMAGE, true), ALERT_BAD);
    WITH(info.status.damage.metadata = false);
    NOT_RAISED("disk-corrupt");
}

Test(evaluate, the_alert_spares_an_app_that_starts_updates_or_was_stopped)
{
    static const struct {
        enum ppn_vm_state state;
        enum ppn_health health;
        const char *task;
        enum alert_verdict verdict;
    } cases[] = {{PPN_VM_RUNNING, PPN_HEALTH_OK, "", ALERT_GOOD},
                 {PPN_VM_RUNNING, PPN_HEALTH_STARTING, "", ALERT_UNKNOWN},
                 {PPN_VM_RUNNING, PPN_HEALTH_FAILED, "", ALERT_BAD},
                 {PPN_VM_RUNNING, PPN_HEALTH_FAILED, "backup", ALERT_BAD},
                 {PPN_VM_RUNNING, PPN_HEALTH_FAILED, "update", ALERT_UNKNOWN},
                 {PPN_VM_STOPPING, PPN_HEALTH_NONE, "", ALERT_UNKNOWN},
                 {PPN_VM_STOPPED, PPN_HEALTH_NONE, "", ALERT_GOOD},
                 {PPN_VM_WAITING, PPN_HEALTH_NONE, "revert", ALERT_UNKNOWN},
                 {PPN_VM_WAITING, PPN_HEALTH_NONE, "", ALERT_BAD},
                 {PPN_VM_PAUSED, PPN_HEALTH_NONE, "", ALERT_BAD}};
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        WITH(repair(), info.status.state = cases[i].state, info.status.health = cases[i].health,
             SET(info.status.task, cases[i].task));
        cr_expect_eq(alert(ALERT_APP, true), ALERT_GOOD);
        WITH(SET(info.config.demand.app.name, "wiki"));
        cr_expect_eq(alert(ALERT_APP, true), cases[i].verdict, "case %zu", i);
    }
    cr_expect(RAISED("app-down")->implied, "that the VM is paused says more");
    WITH(info.status.last_update = (struct ppn_last_update){.result = PPN_UPDATE_REVERTED});
    cr_expect(RAISED("update-failed") && alert(ALERT_UPDATE, true) == ALERT_BAD);
    WITH(info.status.last_update.result = PPN_UPDATE_DONE);
    cr_expect_eq(alert(ALERT_UPDATE, true), ALERT_GOOD);
    WITH(info.partial = true);
    cr_expect_eq(alert(ALERT_UPDATE, true), ALERT_UNKNOWN);
}

Test(evaluate, a_full_guest_gets_a_size_that_fits_its_machine_and_its_copy)
{
    const uint64_t gib = (uint64_t)1 << 30;
    struct ppn_disk_usage *usage = &info.status.report.usage;
    struct ppn_load other = {.disk_free_bytes = 5 * gib};
    struct problem_node cellar = {.subject.name = "cellar", .profile = &profile, .load = &other};
    WITH(info.config.demand.disk_bytes = 20 * gib, load.disk_free_bytes = 100 * gib);
    cr_expect_eq(alert(ALERT_GUEST_DISK, true), ALERT_UNKNOWN);
    WITH(usage->total_bytes = 20 * gib, usage->used_bytes = 16 * gib - 1);
    cr_expect_eq(alert(ALERT_GUEST_DISK, true), ALERT_GOOD);
    WITH(usage->used_bytes++, info.config.demand.windows = true);
    cr_expect_eq(RAISED("guest-disk-full")->row, PROBLEM_GUEST_DISK_LOW);
    cr_expect_eq(alert(ALERT_GUEST_DISK, true), ALERT_BAD);
    cr_expect(strstr(condition.text, "ppn resize web --disk 30G. Then extend"), "%s",
              condition.text);
    WITH(usage->used_bytes = 20 * gib - 4096, vm.replica_node = &cellar);
    cr_expect_eq(RAISED("guest-disk-full")->row, PROBLEM_GUEST_DISK_FULL);
    cr_expect_str_eq(RAISED("guest-disk-full")->advice.next.arguments[1], "23G");
    WITH(other.disk_free_bytes = gib);
    cr_expect_str_eq(problem_value(RAISED("guest-disk-full"), "node"), "cellar");
    cr_expect_eq(RAISED("guest-disk-full")->advice.other.action, PPN_ACTION_PROTECT_ON);
    WITH(cellar.liveness = PROBLEM_DOWN);
    cr_expect_str_eq(problem_value(RAISED("guest-disk-full"), "size"), "30G");
    WITH(load.disk_free_bytes = 0, usage->used_bytes = 17 * gib);
    cr_expect_str_eq(problem_value(RAISED("guest-disk-full"), "node"), "attic");
}

Test(evaluate, thin_disks_warn_before_the_space_runs_out)
{
    const uint64_t gib = UINT64_C(1) << 30;
    node.profile = &(struct ppn_profile){.disk_total_bytes = 100 * gib};

    WITH(load.space.bytes[PPN_SPACE_THIN] = 500 * gib, load.disk_free_bytes = 30 * gib);
    NOT_RAISED("thin-space-low");
    WITH(load.disk_free_bytes = 14 * gib);
    cr_expect(RAISED("thin-space-low"));
    cr_expect_eq(alert(ALERT_DISK_FULL, false), ALERT_BAD);
    WITH(load.space.bytes[PPN_SPACE_THIN] = gib);
    NOT_RAISED("thin-space-low");
}

Test(evaluate, an_old_disk_in_reserved_space_is_a_warning)
{
    WITH(load.space.bytes[PPN_SPACE_SUPERSEDED] = 9 << 20);
    cr_expect_null(problem_find(&list, "disk-promised", NULL));

    WITH(load.disk_free_bytes = 0);
    cr_expect_eq(RAISED("disk-promised")->advice.next.action, PPN_ACTION_LIST_TRASH);
    cr_expect_eq(RAISED("disk-promised")->space.bytes[PPN_SPACE_SUPERSEDED], 9 << 20);
}

Test(evaluate, nobody_is_asked_to_free_space_on_a_dead_machine)
{
    WITH(node.liveness = PROBLEM_DOWN, load.disk_free_bytes = 0, node.health.full = ALERT_BAD);
    cr_expect(RAISED("disk-full")->implied);
    cr_expect_null(problem_find(&list, "disk-promised", NULL));
}

Test(evaluate, a_further_problem_of_an_app_is_told_too)
{
    struct ppn_app_problem *problems = info.status.report.problems;
    WITH(info.status.report.usage.total_bytes = 1);
    cr_expect_eq(alert(ALERT_APP_PROBLEM, true), ALERT_GOOD);
    WITH(SET(problems[0].code, "one"), SET(problems[0].text, "It has {next} [in it]."));
    uint64_t level = RAISED("app-problem")->level;
    WITH(SET(problems[1].code, "two"));
    cr_expect(alert(ALERT_APP_PROBLEM, true) == ALERT_BAD && condition.level > level);
    cr_expect(strstr(condition.text, "It has {next} [in it]. two."), "%s", condition.text);
    cr_expect_eq(RAISED("app-problem")->row, PROBLEM_APP_WARNING);
    WITH(problems[1].error = true);
    cr_expect_eq(RAISED("app-problem")->row, PROBLEM_APP_ERROR);
}

Test(evaluate, a_file_server_that_ignores_sync)
{
    WITH(info.status.report.ignores_sync = true, SET(info.config.demand.app.address, "smb"));
    cr_expect_null(problem_find(&list, "sync-unflushed", NULL));
    WITH(info.config.protection.sync = true);
    cr_expect_not(RAISED("sync-unflushed")->implied);
    WITH(SET(info.config.demand.app.address, "https"));
    cr_expect_null(problem_find(&list, "sync-unflushed", NULL));
}

Test(evaluate, a_vm_that_the_office_does_not_reach)
{
    WITH(info.config.demand.lan = true);
    cr_expect_eq(alert(ALERT_LAN, true), ALERT_UNKNOWN);
    for (enum ppn_lan_state state = PPN_LAN_OK; state <= PPN_LAN_UNREACHABLE; state++) {
        WITH(info.status.report.lan = (struct ppn_lan_status){state, {192, 168, 1, 9}});
        cr_expect_eq(alert(ALERT_LAN, true), state == PPN_LAN_OK ? ALERT_GOOD : ALERT_BAD);
    }
    cr_expect_str_eq(problem_value(RAISED("lan-unreachable"), "address"), "192.168.1.9");
}

Test(evaluate, a_machine_that_is_too_old_has_one_problem)
{
    WITH(profile.features = PPN_FEATURE(57) - 1, node.version_order = -1);
    NOT_RAISED("version-too-old");

    WITH(profile.features = PPN_FEATURE(56) - 1, protection->replica_state = PPN_REPLICA_BEHIND,
         SET(protection->backup_note, "refused"));
    cr_expect_eq(RAISED("version-too-old")->advice.next.action, PPN_ACTION_ENROLL);
    cr_expect_str_eq(problem_value(RAISED("version-too-old"), "vms"), "web");
    for (uint32_t i = 0; i < list.count; i++)
        cr_expect(list.items[i].implied || list.items[i].row == PROBLEM_TOO_OLD ||
                  list.items[i].row == PROBLEM_ALERTS_WORK);
    cr_expect_eq(alert(ALERT_REPLICA, true), ALERT_BAD);

    WITH(profile.os_packages_day = DAY);
    cr_expect_eq(RAISED("version-too-old")->advice.next.action, PPN_ACTION_UPGRADE_TO);
    WITH(node.liveness = PROBLEM_DOWN);
    cr_expect(RAISED("version-too-old")->implied);
    WITH(node.profile = NULL);
    NOT_RAISED("version-too-old");
}

Test(evaluate, an_unreachable_vm_names_its_vlan)
{
    profile.features = PPN_FEATURES_ALL;
    profile.link = PPN_LINK_CABLE;
    profile.labels[profile.label_count++] = (struct ppn_label){"vlans", "20"};
    info.status.address.lan_vlan = 20;

    for (enum ppn_lan_state state = PPN_LAN_DISCONNECTED; state <= PPN_LAN_UNREACHABLE; state++) {
        WITH(info.status.report.lan.state = state);
        cr_expect_str_eq(problem_value(RAISED("lan-unreachable"), "vlan"), "20");
        cr_expect_eq(alert(ALERT_LAN, true), ALERT_BAD);
    }
}

Test(evaluate, a_machine_without_the_vlan_of_its_vm)
{
    profile.features = PPN_FEATURES_ALL;
    info.status.report.lan.state = PPN_LAN_DISCONNECTED;
    WITH(profile.link = PPN_LINK_CABLE, info.status.address.lan_vlan = 20);
    cr_expect_str_eq(problem_value(RAISED("vlan-missing"), "vlan"), "20");
    cr_expect_eq(alert(ALERT_LAN, true), ALERT_BAD);
    NOT_RAISED("lan-unreachable");

    WITH(profile.labels[profile.label_count++] = (struct ppn_label){"vlans", "20"});
    NOT_RAISED("vlan-missing");

    WITH(profile.link = PPN_LINK_WIFI);
    RAISED("vlan-missing");
}

Test(evaluate, a_machine_behind_an_unknown_router)
{
    WITH(load.router = PPN_ROUTER_UNKNOWN, load.lan_network = 1);
    cr_expect_eq(RAISED("unknown-router")->row, PROBLEM_ROUTER_UNKNOWN);

    WITH(info.status.report.lan.state = PPN_LAN_DISCONNECTED, load.router = PPN_ROUTER_WAITING);
    cr_expect_not_null(
        strstr(WORDS(RAISED("unknown-router"), FIX), "address attic --accept-router"));
    cr_expect_eq(alert(ALERT_LAN, true), ALERT_BAD);
    NOT_RAISED("lan-unreachable");

    uint32_t count = list.count;
    struct problem_port port = {{.name = "web"}, "closed", "", 80, 80, .withheld_by = "attic"};
    problem_judge_port(&list, &port);
    cr_expect_eq(list.count, count, "a VM has this problem once");
    forget_problems();
    problem_judge_port(&list, &port);
    RAISED("unknown-router");
}

Test(evaluate, an_older_lan_interface_passes_tags)
{
    WITH(info.config.demand.lan = true, profile.features &= ~PPN_FEATURE_VLAN_TAGS);
    cr_expect_eq(RAISED("vlan-tags")->row, PROBLEM_VLAN_TAGS_OLD_NODE);
    WITH(profile.features = PPN_FEATURES_ALL);
    cr_expect_not_null(strstr(WORDS(RAISED("vlan-tags"), FIX), "ppn change web --no-vlan"));

    WITH(info.config.demand.vlan_tags = PPN_VLAN_TAGS_PASS);
    NOT_RAISED("vlan-tags");
    WITH(info.config.demand.vlan_tags = PPN_VLAN_TAGS_UNSET, info.config.demand.vlan = 20);
    NOT_RAISED("vlan-tags");
}

Test(evaluate, outbound_rules_that_do_not_apply)
{
    WITH(info.config.demand.firewall = (struct ppn_firewall){.outbound = "192.168.1.50"});
    cr_expect_eq(alert(ALERT_OUTBOUND, true), ALERT_UNKNOWN);
    WITH(info.status.report.outbound = PPN_OUTBOUND_ACTIVE);
    cr_expect_eq(alert(ALERT_OUTBOUND, true), ALERT_GOOD);
    cr_expect_null(problem_find(&list, "outbound-inactive", NULL));
    for (enum ppn_outbound_state state = PPN_OUTBOUND_OTHER_LAN; state <= PPN_OUTBOUND_NO_ROUTER;
         state++) {
        WITH(info.status.report.outbound = state);
        cr_expect_eq(alert(ALERT_OUTBOUND, true), ALERT_BAD);
        cr_expect_str_eq(problem_value(RAISED("outbound-inactive"), "state"),
                         ppn_outbound_state_words[state]);
    }
}

Test(evaluate, a_copy_that_is_not_in_step)
{
    static const enum alert_verdict verdicts[][2] = {
        [PPN_SYNC_IDLE] = {ALERT_GOOD, ALERT_GOOD},
        [PPN_SYNC_CATCHING_UP] = {ALERT_UNKNOWN, ALERT_BAD},
        [PPN_SYNC_IN_STEP] = {ALERT_GOOD, ALERT_GOOD},
        [PPN_SYNC_PAUSED] = {ALERT_UNKNOWN, ALERT_BAD},
        [PPN_SYNC_DEGRADED] = {ALERT_BAD, ALERT_BAD},
        [PPN_SYNC_WAITING] = {ALERT_BAD, ALERT_BAD},
        [PPN_SYNC_UNKNOWN] = {ALERT_UNKNOWN, ALERT_UNKNOWN}};
    info.config.protection.sync = true;
    for (enum ppn_sync_state state = PPN_SYNC_IDLE; state <= PPN_SYNC_UNKNOWN; state++) {
        for (int overdue = 0; overdue < 2; overdue++) {
            WITH(protection->sync_state = state, protection->sync_overdue = overdue);
            cr_expect_eq(alert(ALERT_SYNC, true), verdicts[state][overdue], "state %d", state);
            if (verdicts[state][overdue] == ALERT_BAD)
                cr_expect_eq(condition.level >= ALERT_SYNC_WAITING, state == PPN_SYNC_WAITING);
        }
    }
    for (enum ppn_cause cause = PPN_CAUSE_SYNC_SILENT; cause <= PPN_CAUSE_SYNC_FAILED; cause++) {
        WITH(protection->sync_state = PPN_SYNC_DEGRADED, protection->sync_cause = cause);
        cr_expect(RAISED("sync-degraded")->advice.cause == cause && !list.items[0].implied);
        cr_expect_eq(alert(ALERT_SYNC, true), ALERT_BAD);
        cr_expect_not_null(strstr(condition.text, ppn_sync_cause_text(cause)));
        cr_expect_not_null(strstr(condition.text, ppn_sync_cause_fix(cause)));
    }
    WITH(info.config.protection.sync = false, protection->sync_state = PPN_SYNC_WAITING);
    cr_expect_eq(RAISED("sync-waiting")->advice.next.action, PPN_ACTION_THAW);
    WITH(protection->sync_state = PPN_SYNC_OFF);
    cr_expect_eq(alert(ALERT_SYNC, true), ALERT_GOOD);
}

Test(evaluate, only_a_takeover_in_step_has_lost_nothing)
{
    vm.owner =
        &(struct ppn_ownership_record){.kind = PPN_OWNERSHIP_FAILOVER, .granted_unix_ms = NOW_MS};
    WITH(info.config.protection.sync = true, protection->sync_state = PPN_SYNC_IN_STEP);
    cr_expect(alert(ALERT_RESTARTED, true) == ALERT_BAD && !strstr(condition.text, "was lost"));
    WITH(protection->taken_in_step = true);
    cr_expect(alert(ALERT_RESTARTED, true) == ALERT_BAD && strstr(condition.text, "was lost"));
    cr_expect_str_eq(problem_value(RAISED("vm-restarted"), "in_sync"), "1");
}

Test(evaluate, a_diverged_disk_in_the_trash_raises_an_alert)
{
    struct ppn_vm_info old = info;
    evaluate();
    old.status.protection.divergence = PPN_DIVERGENCE_POSSIBLE;
    problem_evaluate_trashed(&list, &node, &old);
    cr_expect_eq(alert(ALERT_DIVERGED, true), ALERT_GOOD);

    old.status.protection.divergence = PPN_DIVERGENCE_CONFIRMED;
    problem_evaluate_trashed(&list, &node, &old);
    cr_expect(RAISED("vm-diverged") && alert(ALERT_DIVERGED, true) == ALERT_BAD);
    cr_expect_not_null(strstr(condition.text, "ppn trash restore web --node attic --name"));
}

Test(evaluate, a_vm_that_reappeared_is_not_blamed_on_a_failover)
{
    struct ppn_vm_info old = info;
    evaluate();
    old.status.reason_advice = ppn_advice_pack(PPN_CAUSE(REAPPEARED));
    old.status.protection.divergence = PPN_DIVERGENCE_CONFIRMED;
    problem_evaluate_trashed(&list, &node, &old);
    cr_expect(RAISED("vm-reappeared") && alert(ALERT_DIVERGED, true) == ALERT_GOOD);
}

Test(evaluate, damage_is_reported_with_the_owners_options)
{
    struct ppn_damage_status *damage = &info.status.damage;

    WITH(damage->scrub_overdue = true);
    cr_expect(RAISED("scrub-overdue") && alert(ALERT_DAMAGE, true) == ALERT_GOOD);
    WITH(damage->scrub_overdue = false, SET(damage->snapshot, "monday"));
    cr_expect(RAISED("snapshot-damaged") && alert(ALERT_DAMAGE, true) == ALERT_BAD);

    WITH(damage->pending_bytes = 65536);
    cr_expect_eq(RAISED("disk-damaged")->advice.other.action, PPN_ACTION_NONE);
    WITH(damage->undecided_bytes = 65536);
    cr_expect(alert(ALERT_DAMAGE, true) == ALERT_BAD && strstr(condition.text, "cannot tell"));
    cr_expect_eq(RAISED("disk-damaged")->advice.other.action, PPN_ACTION_START_FROM_REPLICA);

    WITH(damage->lost_bytes = 65536, protection->replica_state = PPN_REPLICA_CURRENT);
    cr_expect_eq(RAISED("disk-damaged")->advice.next.action, PPN_ACTION_START_FROM_REPLICA);
    WITH(protection->replica_state = PPN_REPLICA_FIRST);
    cr_expect_eq(RAISED("disk-damaged")->advice.next.action, PPN_ACTION_RESTORE);
}

Test(evaluate, a_read_error_is_a_problem_before_its_location_is_known)
{
    WITH(info.status.damage.read_error = true);
    cr_expect(RAISED("read-error"));
}

Test(evaluate, a_usb_device_that_the_guest_lacks)
{
    WITH(SET(info.config.usb[1].text, "0529:0001|attic|||Sentinel HL|"));
    for (enum ppn_usb_state state = PPN_USB_WAITING; state <= PPN_USB_FAILED; state++) {
        WITH(info.status.usb[0] = PPN_USB_FAILED, info.status.usb[1] = state);
        if (state <= PPN_USB_ATTACHED)
            cr_expect_null(problem_find(&list, "usb-missing", info.config.name));
        else
            cr_expect(RAISED("usb-missing"));
        enum alert_verdict harmless = state == PPN_USB_WAITING ? ALERT_UNKNOWN : ALERT_GOOD;
        cr_expect_eq(alert(ALERT_USB, true), state <= PPN_USB_ATTACHED ? harmless : ALERT_BAD);
    }
}

Test(evaluate, a_member_gets_no_command_into_the_step_for_a_usb_device)
{
    WITH(SET(info.config.usb[0].text, "0529:0001|attic; reboot|||Sentinel HL|"));
    WITH(info.status.usb[0] = PPN_USB_ELSEWHERE);
    cr_expect_str_empty(RAISED("usb-missing")->advice.next.arguments[1]);
}

Test(evaluate, replicas_and_backups)
{
    WITH(protection->replica_state = PPN_REPLICA_FIRST);
    cr_expect_eq(alert(ALERT_REPLICA, true), ALERT_UNKNOWN);
    WITH(SET(protection->replica_note, "bee has no room"));
    cr_expect(RAISED("copy-missing") && alert(ALERT_REPLICA, true) == ALERT_BAD);
    cr_expect_eq(condition.level, ALERT_REPLICA_MISSING);
    WITH(protection->replica_state = PPN_REPLICA_BEHIND);
    cr_expect(RAISED("copy-old") && alert(ALERT_REPLICA, true) == ALERT_BAD);
    cr_expect_str_eq(condition.text,
                     "the replica of web is out of date: bee has no room. It was last updated "
                     "3 hours ago. Next: check the details (ppn show web)");
    WITH(protection->replica_state = PPN_REPLICA_DAMAGED, vm.current = false);
    cr_expect(RAISED("copy-damaged") && alert(ALERT_REPLICA, true) == ALERT_UNKNOWN);
    WITH(vm.current = true, info.config.protection.copy = PPN_REPLICA_OFF);
    cr_expect(RAISED("no-copy") && alert(ALERT_REPLICA, true) == ALERT_GOOD);
    WITH(SET(protection->restore_test_note, "it did not boot"));
    cr_expect(RAISED("proof-failed") && alert(ALERT_BACKUP, true) == ALERT_GOOD);
    WITH(SET(protection->backup_note, "no place"), protection->backup_unix_ms = 0);
    cr_expect(RAISED("backup-failed") && RAISED("no-backups"));
    WITH(vm.retention = (struct problem_retention){{"some go", "keep them", {0}}, 77});
    cr_expect(RAISED("retention-shorter") && alert(ALERT_RETENTION, true) == ALERT_BAD);
    cr_expect_eq(condition.level, 77);
    WITH(has_vm = false);
    cr_expect_eq(alert(ALERT_BACKUP, true), ALERT_UNKNOWN, "a list may be missing");
    list.has_all_vms = true;
    cr_expect_eq(alert(ALERT_BACKUP, true), ALERT_GOOD);
}

Test(evaluate, a_restored_pool_is_not_told_that_it_has_no_backups)
{
    WITH(protection->backup_unix_ms = 0);
    cr_expect_not_null(strstr(WORDS(RAISED("no-backups"), TEXT), "no VM has a backup"));

    WITH(pool.has_destination = true);
    cr_expect_not_null(strstr(WORDS(RAISED("no-backups"), TEXT), "a backup of its own"));
    cr_expect_str_eq(problem_value(RAISED("no-backups"), "has_destination"), "1");
}

static const int64_t week_ms = INT64_C(7) * 24 * 3600 * 1000;

static enum problem_severity severity_of(const struct problem *problem)
{
    return problem_type(problem->row)->severity;
}

Test(evaluate, a_manual_backup_does_not_replace_a_schedule)
{
    WITH(pool.unscheduled = true, pool.age_ms = week_ms - 1);
    cr_expect_eq(severity_of(RAISED("no-backups")), PROBLEM_SEVERITY_INFO);
    cr_expect_str_eq(problem_value(RAISED("no-backups"), "vms"), "web");
    WITH(pool.age_ms = week_ms);
    cr_expect_eq(severity_of(RAISED("no-backups")), PROBLEM_SEVERITY_WARNING);
    WITH(pool.age_ms = 0, pool.schedule_ended = true);
    cr_expect_eq(severity_of(RAISED("no-backups")), PROBLEM_SEVERITY_WARNING);
    WITH(info.config.protection.no_backup = true);
    NOT_RAISED("no-backups");
}

Test(evaluate, a_new_pool_has_a_week_to_set_up_backups_and_alerts)
{
    WITH(pool.unscheduled = true, protection->backup_unix_ms = 0, pool.channels = 0);
    cr_expect_eq(severity_of(RAISED("no-backups")), PROBLEM_SEVERITY_INFO);
    cr_expect_eq(severity_of(RAISED("no-alerts")), PROBLEM_SEVERITY_INFO);
    WITH(pool.age_ms = week_ms);
    cr_expect_eq(severity_of(RAISED("no-backups")), PROBLEM_SEVERITY_WARNING);
    cr_expect_eq(severity_of(RAISED("no-alerts")), PROBLEM_SEVERITY_WARNING);
}

Test(evaluate, a_failed_backup_offers_the_step_of_its_cause)
{
    WITH(SET(protection->backup_note, "refused; run ppn backup --new-keys"),
         protection->backup_advice = ppn_advice_pack(PPN_NEXT(BACKUP_NEW_KEYS)));
    const struct ppn_advice *advice = &RAISED("backup-failed")->advice;
    cr_expect(advice->next.action == PPN_ACTION_BACKUP_NEW_KEYS &&
              advice->other.action == PPN_ACTION_BACKUP);
    cr_assert_eq(problem_conditions(&list, true, PPN_READER_NO_SHELL, &condition, 1), 1);
    cr_expect_null(strstr(condition.text, "ppn "), "%s", condition.text);

    WITH(SET(protection->restore_test_note, "it gets no key; see ppn encryption"),
         protection->restore_test_advice = ppn_advice_pack(PPN_NEXT(SHOW_ENCRYPTION)));
    cr_expect_eq(RAISED("proof-failed")->advice.next.action, PPN_ACTION_SHOW_ENCRYPTION);
    cr_expect_eq(alert(ALERT_RESTORE_TEST, true), ALERT_BAD);

    WITH(protection->backup_advice = ppn_advice_pack(PPN_NEXT(BACKUP, "web")));
    cr_expect_eq(RAISED("backup-failed")->advice.next.action, PPN_ACTION_LIST_BACKUPS,
                 "no step is offered twice");
}

Test(evaluate, the_time_zone)
{
    WITH(pool.zone.name = NULL);
    NOT_RAISED("no-time-zone");
    WITH(profile.os_release.bytes[0] = 1);
    cr_expect_eq(RAISED("no-time-zone")->advice.next.action, PPN_ACTION_SET_TIME_ZONE);
    WITH(pool.zone.name = "Europe/Kyiv", profile.features &= ~PPN_FEATURE_TIME_ZONE);
    NOT_RAISED("no-time-zone");
    cr_expect(RAISED("time-zone-ignored"));
    WITH(profile.features |= PPN_FEATURE_TIME_ZONE);
    NOT_RAISED("time-zone-ignored");
}

Test(evaluate, the_pool)
{
    WITH(has_vm = false, pool.machines = 1, pool.channels = 0, pool.no_recovery = true);
    cr_expect(RAISED("no-vms") && RAISED("one-machine") && RAISED("no-alerts") &&
              RAISED("no-recovery"));
    NOT_RAISED("backup-phrase");
    WITH(pool.phrase.enter_on = "attic");
    cr_expect(RAISED("backup-phrase")->advice.next.action == PPN_ACTION_UNLOCK_PHRASE);
    WITH(pool.phrase.enter_on = NULL, pool.phrase.destination = "nas:/b",
         pool.phrase.cause = "full");
    cr_expect(RAISED("backup-phrase")->advice.next.action == PPN_ACTION_LIST_BACKUPS);
    WITH(pool.operates = false);
    NOT_RAISED("no-vms");
    WITH(pool.joins = 9, pool.joiner = node.subject, pool.failed_alert.error = "refused");
    cr_expect(RAISED("joins-waiting")->advice.next.action == PPN_ACTION_ADMIT &&
              RAISED("alerts-failing"));
    NOT_RAISED("alerts-office-only");
    NOT_RAISED("mail-password-exposed");
    WITH(pool.alerts_office_only = true, pool.exposed_channel = "mail");
    cr_expect(RAISED("alerts-office-only") && RAISED("mail-password-exposed"));
    WITH(pool.settings.limit = 8, pool.settings.count = 7, pool.upgrade.cause = "no boot");
    cr_expect(RAISED("settings-limit") && RAISED("upgrade-failed"));
}

Test(evaluate, a_machine_sends_only_the_alerts_that_its_rights_let_it_know)
{
    WITH(SET(protection->backup_note, "no place"), pool.trusted = false);
    cr_expect_eq(alert(ALERT_BACKUP, true), ALERT_UNKNOWN);
    WITH(pool.operates = false, node.away = true, node.liveness = PROBLEM_DOWN, has_vm = false);
    cr_expect_eq(alert(ALERT_AWAY, false), ALERT_UNKNOWN);
    cr_expect_eq(alert(ALERT_SILENT, false), ALERT_BAD);
    cr_expect_not_null(strstr(condition.text, "ppn takeover attic"), "%s", condition.text);
}

Test(evaluate, a_locked_disk_that_gets_no_key_is_an_alert)
{
    WITH(node.disk_key.words = "six secret words", node.disk_key.refused = true,
         node.disk_key.unsealed = (struct problem_report){"other loader", "repair it", {0}});
    cr_expect_null(problem_value(RAISED("disk-locked"), "words"), "nobody may agree to it");
    cr_expect_eq(alert(ALERT_DISK_LOCKED, false), ALERT_BAD);
}

Test(evaluate, the_alerts_of_the_pool_have_zeros_as_their_subject)
{
    const struct alert_key retention = {.kind = ALERT_RETENTION}, upgrade = {.kind = ALERT_UPGRADE};
    evaluate();
    cr_expect(problem_is_over(&list, &retention) && problem_is_over(&list, &upgrade));
    WITH(pool.retention.report.cause = "some go");
    cr_assert_eq(problem_conditions(&list, true, PPN_READER_SHELL, &condition, 1), 1);
    cr_expect_arr_eq(&condition.key, &retention, sizeof(retention));
    WITH(repair(), pool.upgrade.cause = "no boot", pool.upgrade.node = node.subject);
    cr_assert_eq(problem_conditions(&list, true, PPN_READER_SHELL, &condition, 1), 1);
    cr_expect_arr_eq(&condition.key, &upgrade, sizeof(upgrade));
}

Test(evaluate, the_feed)
{
    const struct alert_key feed = {.kind = ALERT_FEED}, release = {.kind = ALERT_RELEASE};
    WITH(pool.feed.fault = FEED_UNREACHABLE, pool.feed.cause = "why", pool.feed.silent_days = 2);
    cr_expect(problem_is_over(&list, &feed) && problem_is_over(&list, &release));
    WITH(pool.feed.has_none = true);
    RAISED("feed-silent");
    WITH(pool.feed.has_none = false, pool.feed.silent_days = 3);
    cr_expect_str_eq(problem_value(RAISED("feed-silent"), "days"), "3");
    WITH(pool.feed.fault = FEED_OLDER);
    cr_expect_eq(RAISED("feed-refused")->advice.next.action, PPN_ACTION_CHECK_RELEASE_FEED);
    WITH(pool.feed.fault = FEED_UNCONFIRMED);
    cr_expect_eq(RAISED("feed-refused")->advice.next.action, PPN_ACTION_FOLLOW_RELEASE_FEED);
    WITH(pool.feed.fault = FEED_NO_SPACE, pool.feed.node = node.subject);
    RAISED("feed-download");
    WITH(repair(), pool.feed.downloading = true);
    cr_expect(!problem_is_over(&list, &feed) && !problem_is_over(&list, &release));
    WITH(repair(), pool.feed.version = "3", pool.feed.release = "ab", pool.feed.built_unix_s = 7);
    cr_expect_eq(RAISED("release-ready")->level, 7, "a later release is told again");
}

Test(evaluate, what_if_is_not_told_twice)
{
    struct problem_what_if unsafe = {
        node.subject, {"web is lost", "protect it", PPN_NEXT(PROTECT, "web")}, "lost"};
    WITH(info.config.protection.copy = PPN_REPLICA_OFF);
    problem_evaluate_what_if(&list, &unsafe);
    cr_expect(RAISED("what-if")->implied);
    WITH(repair());
    problem_evaluate_what_if(&list, &unsafe);
    cr_expect(!RAISED("what-if")->implied &&
              RAISED("what-if")->advice.next.action == PPN_ACTION_PROTECT);
    unsafe.report.advice.cause = PPN_CAUSE_FIRST_COPY;
    problem_evaluate_what_if(&list, &unsafe);
    RAISED("first-copy");
}

static struct ppn_advice advice_for_taken_address(struct ppn_step release)
{
    struct ppn_advice advice = {.cause = PPN_CAUSE_ADDRESS_TAKEN, .next = release};
    WITH(ppn_vm_explain(&info.status, advice, "another VM has its addresses"));
    cr_expect_null(problem_find(&list, "vm-note", NULL));
    return RAISED("address-taken")->advice;
}

Test(evaluate, a_vm_without_its_addresses_gets_a_step_that_frees_them)
{
    static const char id[] = "07000000-0000-0000-0000-000000000000";
    struct ppn_advice advice = advice_for_taken_address(PPN_STEP(REMOVE, "trial"));
    cr_expect_str_eq(advice.next.arguments[0], "trial");
    cr_expect_str_eq(advice.other.arguments[0], info.config.name);

    advice = advice_for_taken_address(PPN_STEP(REMOVE, id));
    cr_expect_eq(strlen(advice.other.arguments[0]), strlen(id), "the name would be ambiguous");

    advice = advice_for_taken_address(PPN_STEP(DELETE_FROM_TRASH, id, "attic"));
    cr_expect_eq(advice.next.action, PPN_ACTION_DELETE_FROM_TRASH);
    cr_expect_eq(advice_for_taken_address((struct ppn_step){0}).next.action, PPN_ACTION_CLONE);
}

Test(evaluate, the_newer_of_two_vms_with_one_mac_is_reported)
{
    struct problem_vm_name vms[] = {
        {{{5}}, "new", "a", {2, 1}, ""},   {{{2}}, "off", "a", {0}, ""},
        {{{3}}, "off2", "b", {0}, ""},     {{{1}}, "old", "b", {2, 1}, ""},
        {{{4}}, "moves", "a", {2, 2}, ""}, {{{4}}, "moves", "b", {2, 2}, ""}};
    problem_evaluate_macs(&list, vms, 6);
    cr_expect_eq(list.count, 1);
    cr_expect_str_eq(RAISED("duplicate-mac")->subject.name, "new");
}

Test(evaluate, a_clone_in_the_group_of_an_isolated_vm_is_reported)
{
#define SHOP "09000000-0000-0000-0000-000000000000"
#define WIKI "04000000-0000-0000-0000-000000000000"
    struct problem_vm_name vms[] = {
        {{{1}}, "clone", "a", {}, SHOP}, {{{2}}, "web", "a", {}, "sales"},
        {{{3}}, "db", "a", {}, "sales"}, {{{4}}, "moves", "a", {}, WIKI},
        {{{4}}, "moves", "b", {}, WIKI}, {{{9}}, "shop", "b", {}, SHOP}};
    problem_evaluate_groups(&list, vms, 6);
    cr_expect_eq(list.count, 1);
    cr_expect_str_eq(RAISED("isolation-shared")->subject.name, "clone");
    cr_expect_str_eq(problem_value(RAISED("isolation-shared"), "other_vm"), "shop");
}

Test(evaluate, a_replaced_machine_is_to_be_revoked_and_not_switched_on)
{
    WITH(node.successor = "cellar");
    cr_expect_eq(RAISED("node-replaced")->advice.next.action, PPN_ACTION_DRAIN);
    WITH(node.liveness = PROBLEM_DOWN, node.orphans = 1, node.first_orphan = "web");
    cr_expect_eq(RAISED("node-replaced")->advice.next.action, PPN_ACTION_TAKEOVER);
    WITH(node.orphans = 0, protection->replica_state = PPN_REPLICA_FIRST);
    cr_expect_eq(RAISED("node-replaced")->advice.next.action, PPN_ACTION_REVOKE);
    for (uint32_t i = 0; i < list.count; i++)
        cr_expect(list.items[i].advice.next.action != PPN_ACTION_SWITCH_ON &&
                  list.items[i].advice.other.action != PPN_ACTION_SWITCH_ON);
    cr_expect(alert(ALERT_SILENT, false) == ALERT_BAD && strstr(condition.text, "ppn revoke attic"),
              "%s", condition.text);
}

Test(evaluate, names_and_ports)
{
    struct problem_vm_name vms[] = {
        {{{1}}, "web", "a", {0}, ""}, {{{2}}, "db", "a", {0}, ""}, {{{3}}, "web", "b", {0}, ""}};
    struct problem_port port = {{.name = "web"}, "nobody", "", 8080, 80, .lan_only = true};
    problem_evaluate_vm_names(&list, vms, 3);
    cr_expect(list.count == 1 && RAISED("vm-name")->row == PROBLEM_VM_NAME);
    problem_judge_port(&list, &port);
    cr_expect_str_eq(WORDS(RAISED("port"), FIX),
                     "publish the port again: ppn unpublish web 8080; ppn publish web 8080:80");
}

Test(evaluate, many_vms_are_counted_and_the_first_named)
{
    info.config.protection.copy = PPN_REPLICA_OFF;
    for (unsigned i = 0; i < 256; i++) {
        (void)snprintf(info.config.name, sizeof(info.config.name), "vm%u", i);
        problem_evaluate_vm(&list, &pool, &node, &vm);
    }
    problem_evaluate_pool(&list, &pool);
    cr_expect_str_eq(problem_value(RAISED("no-copy"), "count"), "256");
    cr_expect_str_eq(strrchr(problem_value(RAISED("no-copy"), "vms"), ','), ", ...");
}

Test(evaluate, nothing_is_over_while_the_list_is_incomplete)
{
    evaluate();
    for (unsigned i = 0; i < PROBLEMS_MAX; i++)
        PROBLEM_ADD(&list, LAB, &node.subject);
    cr_expect(list.count == PROBLEMS_MAX && alert(ALERT_SILENT, false) == ALERT_UNKNOWN);
}

Test(evaluate, the_services_of_this_machine)
{
    WITH(host.daemon.cause = host.guests.cause = host.names.cause = host.phase.cause = "it broke");
    cr_expect(RAISED("node-problem") && RAISED("guests-ipv6") && RAISED("no-names") &&
              RAISED("not-a-member"));
    WITH(host.filter = host.page = host.https = host.vpn = host.domains = host.full_folder = "x");
    cr_expect(RAISED("mesh-unfiltered") && RAISED("no-page") && RAISED("no-certificates"));
    cr_expect(RAISED("no-vpn") && RAISED("no-domains") && RAISED("disk-low"));
    WITH((host.vpn_relay = host.subject, host.vpn_relay_failure = host.vpn_relay_moved_to = "x"));
    cr_expect(RAISED("no-vpn-relay") && RAISED("vpn-relay-moved"));
    WITH(host.mesh_plain = host.udp_blocked = host.clear_swap = host.no_helper = true);
    cr_expect(RAISED("mesh-plain") && RAISED("udp-blocked") && RAISED("clear-swap") &&
              RAISED("no-helper"));
    NOT_RAISED("new-vms-unencrypted");
    problem_evaluate_new_vms(&list, &host.subject);
    cr_expect_eq(RAISED("new-vms-unencrypted")->advice.next.action, PPN_ACTION_ENCRYPT_SWAP);
    WITH(host.lacks_smartctl = host.lab = true);
    cr_expect(RAISED("no-smartctl") && RAISED("lab"));
}

Test(evaluate, a_power_cut_is_told_apart_from_a_death)
{
    WITH(load.power = PPN_POWER_BATTERY, load.battery_minutes = 42);
    cr_expect(strstr(WORDS(RAISED("mains-failed"), TEXT), "42 minutes"));
    cr_expect(alert(ALERT_MAINS, false) == ALERT_BAD && condition.level < ALERT_MAINS_LOW);
    WITH(load.battery_low = true);
    cr_expect(alert(ALERT_MAINS, false) == ALERT_BAD && condition.level == ALERT_MAINS_LOW);
    WITH(node.liveness = PROBLEM_DOWN);
    NOT_RAISED("out-of-power");
    cr_expect_eq(alert(ALERT_MAINS, false), ALERT_UNKNOWN);
    WITH(profile.wake.shutdown = PPN_SHUTDOWN_POWER);
    cr_expect(!RAISED("out-of-power")->implied && RAISED("vms-stranded")->implied);
    cr_expect(alert(ALERT_SILENT, false) == ALERT_BAD && strstr(condition.text, "battery"));
    WITH(has_vm = false);
    cr_expect(RAISED("out-of-power") && RAISED("node-not-alive")->implied);
    WITH(repair());
    cr_expect_eq(alert(ALERT_MAINS, false), ALERT_GOOD);
}

Test(evaluate, a_laptop_that_vanished_in_a_cut_gets_time_before_a_takeover)
{
    WITH(node.liveness = PROBLEM_DOWN, node.silent_since_cut = true, node.orphans = 1,
         node.first_orphan = "web");
    cr_expect(!RAISED("silent-since-cut")->implied && RAISED("takeover")->implied);
    cr_expect(alert(ALERT_SILENT, false) == ALERT_BAD && strstr(condition.text, "five minutes"));
    cr_expect_eq(alert(ALERT_MAINS, false), ALERT_UNKNOWN, "only this machine may be unplugged");
    cr_expect(problem_is_over(&list, &(struct alert_key){.kind = ALERT_MAINS, .subject = {9}}),
              "that machine is no member any more");
}

Test(evaluate, kvm_and_power_of_this_machine)
{
    struct problem_kvm kvm = {.probed = true, .remedy.module = "kvm_amd"};
    struct problem_power power = {.on_battery = true};
    WITH(host.kvm = &kvm, host.power = &power);
    cr_expect(strstr(WORDS(RAISED("no-kvm"), FIX), "modprobe kvm_amd") && RAISED("on-battery"));
    WITH(kvm.report.level = PPN_KVM_RUNS, power.cause = "no logind");
    cr_expect(RAISED("kvm-slow") && RAISED("may-sleep"));
    WITH(kvm.report.level = PPN_KVM_FAST, power.battery_low = true);
    cr_expect(RAISED("kvm-not-proven") && RAISED("battery-low"));
    WITH(kvm.report.level = PPN_KVM_BOOTS);
    RAISED("kvm");
    WITH(kvm.old_microcode = true);
    cr_expect(strstr(WORDS(RAISED("old-microcode"), FIX), "apt install intel-microcode"));
    WITH(kvm.report.basic_cpu = true);
    RAISED("kvm-basic-cpu");
    WITH(kvm.testing = true);
    RAISED("kvm-testing");
}

Test(evaluate, an_internal_domain_names_what_is_missing)
{
    struct problem_internal_domain domain = {.name = "a.test",
                                             .node = "cloud",
                                             .public_address = "192.0.2.1",
                                             .office_address = "10.0.0.200",
                                             .caa = "0 issue \"x\""};
    problem_judge_internal_domain(&list, &domain);
    cr_expect_eq(list.count, 0);

    domain.wrong_public = domain.wrong_office = domain.wrong_caa = true;
    domain.renewal = "it is off";
    problem_judge_internal_domain(&list, &domain);
    cr_expect_not_null(strstr(WORDS(RAISED("domain-address"), FIX), "192.0.2.1"));
    cr_expect_not_null(strstr(WORDS(RAISED("domain-office"), FIX), "a.test to 10.0.0.200"));
    cr_expect_not_null(strstr(WORDS(RAISED("domain-caa"), FIX), domain.caa));
    cr_expect_not_null(strstr(WORDS(RAISED("domain-renewal"), TEXT), domain.renewal));
}

Test(evaluate, what_ppn_doctor_checks_too)
{
    struct host_prerequisites found = {
        1, {{"wg", "wireguard-tools", "build the mesh"}}, true, true, true, true, true, "ppn0"};
    struct problem_lookups lookups = {.address = "fd00::1", .caught_name = "www.debian.org"};
    problem_judge_prerequisites(&list, &node.subject, &found);
    cr_expect_str_eq(WORDS(RAISED("program-missing"), FIX), "sudo apt install wireguard-tools");
    cr_expect(RAISED("no-ovmf") && RAISED("no-swtpm") && RAISED("wireguard-kernel"));
    cr_expect(RAISED("no-tun") && RAISED("no-ipv6") && RAISED("interface-taken"));
    problem_judge_lookups(&list, &node.subject, &lookups);
    cr_expect(RAISED("names")->row == PROBLEM_NAMES_UNRESOLVED && RAISED("range-taken"));
    problem_judge_domain(&list, &(struct problem_domain){.name = "shop.test"});
    problem_judge_domain(&list, &(struct problem_domain){.name = "shop.test", .leads_there = true});
    cr_expect(RAISED("domain-address") && RAISED("domain-caa"));
    problem_judge_clock(&list, &node.subject, (struct host_clock){.unsynced = true});
    cr_expect_eq(RAISED("clock-unsynced")->advice.next.action, PPN_ACTION_INSTALL_TIME_SERVICE);
}
