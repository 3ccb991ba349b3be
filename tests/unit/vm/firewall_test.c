// SPDX-License-Identifier: ISC
#include <stdlib.h>
#include <string.h>

#include "core_rig.h"
#include "lib/model/vm_fields.h"
#include "vm/arrival/vm_verify.h"
#include "vm/host/state/vm_file.h"
#include "vm/json/vm_manifest.h"
#include "vm/net/vm_nic_rules.h"
#include "vm/secret/vm_firewall_tag.h"
#include "vm/secret/vm_seed_crypt.h"

/* The firewall settings of a VM: in its record, in its machine's rules, and under its key. */

#define OFFICE "192.168.1.1@02:00:00:00:00:01"
#define HOTEL  "192.168.1.1@02:00:00:00:00:02"

static const struct ppn_firewall printer = {
    .no_internet = true, .outbound = "192.168.1.50:9100", .router = OFFICE};
static const struct vm_key key = {{1}};

static struct ppn_firewall settings[PPN_VMS_MAX];
static struct vm_filter filters[PPN_VMS_MAX];
static struct vm_pool_addresses addresses;

/* ---- settings and formats ---- */

Test(firewall, it_makes_a_vm_private_and_excludes_a_lan_interface)
{
    struct ppn_vm_config config = {.demand.isolation_min = PPN_ISOLATION_KVM};
    struct ppn_vm_change offline = {.fields = ppn_vm_field_bit("no_internet"),
                                    .to.demand.firewall.no_internet = true};
    struct ppn_vm_change lan = {.fields = ppn_vm_field_bit("lan"), .to.demand.lan = true};
    struct ppn_vm_change rented = {.fields = ppn_vm_field_bit("private")};

    cr_assert_eq(ppn_vm_config_change(&config, &offline, NULL), PPN_OK);
    cr_expect(config.demand.private_only);
    cr_expect_eq(ppn_vm_config_change(&config, &lan, NULL), PPN_ERROR_INVALID);
    cr_expect_eq(ppn_vm_config_change(&config, &rented, NULL), PPN_ERROR_INVALID);
}

Test(firewall, a_restriction_that_this_release_does_not_know_is_refused)
{
    struct vm_record record = new_record(), back;
    record.config.demand.firewall.no_internet = true;
    cr_expect_eq(vm_file_version(&record), VM_FILE_NETWORK_VERSION);
    cr_expect_eq(vm_manifest_version(&record.config), VM_MANIFEST_PLAIN_NETWORK_VERSION);
    cr_expect_null(vm_manifest_contradiction(VM_MANIFEST_PLAIN_NETWORK_VERSION, &record.config));

    char *text = vm_file_text(&record);
    *strstr(text, "no_internet") = 'x';
    cr_expect_eq(vm_file_parse(ppn_slice(text, strlen(text)), &back, NULL), PPN_ERROR_VERSION);
    cr_expect_not_null(vm_manifest_contradiction(VM_MANIFEST_PLAIN_NETWORK_VERSION, &back.config));
    free(text);
}

Test(firewall, rules_come_neither_from_a_rented_machine_nor_from_an_import)
{
    struct vm_record record = {.config.demand.firewall = printer};

    cr_expect_eq(vm_verify_record(&(struct vm_granted){0}, &record, NULL), PPN_OK);
    cr_expect_eq(vm_verify_record(&(struct vm_granted){.from_rented = true}, &record, NULL),
                 PPN_ERROR_REFUSED);

    vm_config_of_import(&record.config);
    cr_expect(ppn_firewall_equal(&record.config.demand.firewall,
                                 &(struct ppn_firewall){.no_internet = true}));
}

Test(firewall, a_rented_machine_cannot_lift_the_restriction)
{
    struct vm_granted grant = {.from_rented = true, .no_internet = true};
    struct vm_record record = {0};
    cr_expect_eq(vm_verify_record(&grant, &record, NULL), PPN_ERROR_REFUSED);

    record.config.demand.lan = true;
    record.config.demand.firewall = (struct ppn_firewall){.outbound = "10.0.0.1", .router = OFFICE};
    vm_config_restrict(&record.config, &(struct ppn_firewall){.no_internet = true});
    cr_expect_eq(vm_verify_record(&grant, &record, NULL), PPN_OK);
    cr_expect(record.config.demand.private_only);
}

/* ---- sealed VMs ---- */

static struct vm_record sealed_record(const struct ppn_firewall *firewall)
{
    struct vm_record record = {.config.demand = {.sealed = true, .firewall = *firewall},
                               .login_secret = {7}};

    vm_login_encrypt(&record, &key);
    cr_assert_eq(vm_firewall_tag_check(&record, &key, NULL), PPN_OK);
    return record;
}

Test(firewall, only_the_key_changes_it_for_a_sealed_vm)
{
    const struct ppn_firewall all[] = {
        printer,
        {0},
        {.no_internet = true},
        {.outbound = "192.168.1.50:9100", .router = OFFICE},
        {.no_internet = true, .outbound = "192.168.1.50", .router = OFFICE},
        {.no_internet = true, .outbound = "192.168.1.50:9100", .router = HOTEL}};
    const size_t count = sizeof(all) / sizeof(all[0]);

    for (size_t i = 0; i < count * count; i++) {
        struct vm_record record = sealed_record(&all[i / count]);
        uint8_t secret[sizeof(record.login_secret)];
        cr_expect(vm_login_decrypt(&record, &key, secret, NULL) == PPN_OK && secret[0] == 7);

        record.config.demand.firewall = all[i % count];
        if (!ppn_firewall_any(&all[i % count]))
            memset(record.firewall_tag, 0, sizeof(record.firewall_tag));
        cr_expect_eq(vm_firewall_tag_check(&record, &key, NULL),
                     i / count == i % count ? PPN_OK : PPN_ERROR_CORRUPT, "%zu", i);
    }
}

Test(firewall, a_damaged_login_secret_is_named_as_the_cause)
{
    struct vm_record record = sealed_record(&(struct ppn_firewall){0});
    struct ppn_failure failure;

    record.login_sealed[0] ^= 1;
    cr_assert_eq(vm_firewall_tag_check(&record, &key, &failure), PPN_ERROR_CORRUPT);
    cr_expect(strstr(failure.text, "its login secret is damaged"), "%s", failure.text);
    cr_expect_eq(failure.advice.next.action, PPN_ACTION_CHANGE);

    record = sealed_record(&printer);
    record.config.demand.firewall = (struct ppn_firewall){0};
    cr_assert_eq(vm_firewall_tag_check(&record, &key, &failure), PPN_ERROR_CORRUPT);
    cr_expect(strstr(failure.text, "firewall settings were changed"), "%s", failure.text);
}

Test(firewall, the_mark_of_an_offline_lock_cannot_be_removed)
{
    const struct keys_pool_secret secret = {{7}};
    struct keys_pool_public pool = keys_pool_public(&secret);
    struct ppn_vm_lock online, offline;
    struct vm_key opened;

    cr_assert_eq(vm_key_lock(&key, &pool, true, &online), PPN_OK);
    cr_assert_eq(vm_key_lock_offline(&key, &pool, &offline), PPN_OK);
    cr_assert_eq(vm_key_unlock(&offline, &secret, &opened, NULL), PPN_OK);
    cr_expect_arr_eq(&opened, &key, sizeof(key));
    cr_expect_arr_eq(offline.key_id, online.key_id, PPN_KEY_ID_SIZE);
    cr_expect(vm_key_is_locked_offline(&key, &offline) && !vm_key_is_locked_offline(&key, &online));

    for (uint32_t bit = 0; bit < 8 * KEYS_SIZE; bit++) {
        struct ppn_vm_lock changed = offline;
        changed.sealed_key[bit / 8] ^= (uint8_t)(1U << bit % 8);
        cr_expect_eq(vm_key_unlock(&changed, &secret, &opened, NULL), PPN_ERROR_CORRUPT);
    }
}

/* ---- filters ---- */

Test(firewall, rules_apply_only_on_their_lan)
{
    settings[3] = printer;
    vm_filters_decide(settings, OFFICE, &addresses, filters);
    struct vm_filter active = filters[3], unfiltered = filters[0];
    cr_expect(active.state == PPN_OUTBOUND_ACTIVE && active.rules.count == 1);

    vm_filters_decide(settings, "", &addresses, filters);
    cr_expect(filters[3].state == PPN_OUTBOUND_NO_ROUTER && filters[3].rules.count == 0);
    vm_filters_decide(settings, HOTEL, &addresses, filters);
    cr_expect(filters[3].state == PPN_OUTBOUND_OTHER_LAN && filters[3].rules.count == 0);
    cr_expect(filters[3].no_internet);

    cr_expect(vm_filter_exceeds(&active, &filters[3]));
    cr_expect(vm_filter_exceeds(&unfiltered, &filters[3]));
    cr_expect_not(vm_filter_exceeds(&filters[3], &active));
}

Test(firewall, a_change_narrows_the_settings_if_it_takes_any_access_away)
{
    const struct ppn_firewall open = {0}, offline = {.no_internet = true};
    struct ppn_firewall elsewhere = printer;
    memcpy(elsewhere.router, HOTEL, sizeof(HOTEL));

    cr_expect(vm_firewall_narrows(&open, &offline) && vm_firewall_narrows(&printer, &offline));
    cr_expect(vm_firewall_narrows(&printer, &elsewhere));
    cr_expect_not(vm_firewall_narrows(&offline, &printer) || vm_firewall_narrows(&offline, &open));
    cr_expect_not(vm_firewall_narrows(&printer, &printer));
}

static void fill_machine(void)
{
    for (uint32_t slot = 0; slot < PPN_VMS_MAX; slot++) {
        settings[slot] = (struct ppn_firewall){.no_internet = true, .router = OFFICE};
        for (uint32_t i = 0; i < VM_FILTER_RULES_MAX / PPN_VMS_MAX; i++) {
            char rule[PPN_OUTBOUND_RULE_TEXT];
            ppn_outbound_text((struct ppn_outbound_rule){0xc0a8c8c8 + 2 * i, UINT16_MAX, 31}, rule);
            cr_assert_eq(ppn_outbound_add(settings[slot].outbound, rule, strlen(rule), NULL),
                         PPN_OK);
        }
    }
    for (uint32_t i = 0; i < 2 * VM_POOL_ADDRESSES_MAX; i++)
        vm_pool_addresses_add(&addresses, 0xc0a8c8c8 + (i / 64 << 8) + i % 32);
}

Test(firewall, the_largest_rules_fit_and_more_are_left_out)
{
    static char text[VM_FILTER_RULES_TEXT];
    struct ppn_writer writer = ppn_writer(text, sizeof(text));
    struct vm_rules rules = {.filters = filters, .lan = "eth0", .pool_addresses = &addresses};

    fill_machine();
    vm_filters_decide(settings, OFFICE, &addresses, filters);
    cr_assert_eq(addresses.count, VM_POOL_ADDRESSES_MAX);
    cr_assert_eq(filters[PPN_VMS_MAX - 1].state, PPN_OUTBOUND_ACTIVE);

    vm_filter_chains(&rules, &writer);
    vm_filter_input(&rules, &writer);
    vm_filter_outwards(&rules, &writer);
    vm_filter_guard(&rules, &writer);
    cr_expect_not(writer.overflow);

    cr_assert_eq(ppn_outbound_add(settings[0].outbound, "10.0.0.1", 8, NULL), PPN_OK);
    vm_filters_decide(settings, OFFICE, &addresses, filters);
    cr_expect_eq(filters[PPN_VMS_MAX - 1].state, PPN_OUTBOUND_TOO_MANY);

    vm_pool_addresses_add(&addresses, 1);
    vm_filters_decide(settings, OFFICE, &addresses, filters);
    cr_expect(filters[0].state == PPN_OUTBOUND_TOO_MANY && filters[0].rules.count == 0);
}

Test(firewall, the_widest_rule_comes_after_the_exclusions)
{
    static char text[VM_FILTER_RULES_TEXT];
    struct ppn_writer writer = ppn_writer(text, sizeof(text) - 1);
    static const struct vm_pool pool = {.range4 = {[10] = 0xff, 0xff, 10, 20}, .range4_bits = 15};
    struct vm_rules rules = {
        .filters = filters, .lan = "eth0", .pool_addresses = &addresses, .pool = &pool};

    settings[2] = (struct ppn_firewall){.outbound = "0.0.0.0/0", .router = OFFICE};
    vm_pool_addresses_add(&addresses, 0xc0a80107);
    vm_filters_decide(settings, OFFICE, &addresses, filters);
    vm_filter_chains(&rules, &writer);

    cr_expect(strstr(text, "168.63.129.16, 169.254.0.0/16, 192.0.0.0/24, 224.0.0.0/3 } return\n"
                           "    ip daddr { 192.168.1.7 } return\n"
                           "    ip daddr { 10.20.0.0/15 } return\n"
                           "    iifname \"ppnvm2\" jump outbound2\n"),
              "%s", text);
    cr_expect(strstr(text, "elements = { \"eth0\" timeout 300s }"), "%s", text);
}
