// SPDX-License-Identifier: ISC
#include <criterion/criterion.h>
#include <string.h>

#include "lib/base/random.h"
#include "lib/model/mac.h"
#include "vm/guest/vm_fat.h"
#include "vm/guest/vm_login.h"
#include "vm/guest/vm_seed.h"
#include "vm/guest/vm_seed_lan.h"

static uint8_t seed[VM_FAT_BYTES], next[VM_FAT_BYTES];
static struct vm_seed_lan lan = {.address.ipv6 = {0xfd, [15] = 2}, .sealed = true};

static void build(void)
{
    static uint8_t user_data[] = "#!/bin/sh\nonly once", secret[VM_LOGIN_SECRET] = {1};
    static struct ppn_vm_spec spec = {
        .config.name = "web", .user_data = user_data, .user_data_size = sizeof(user_data)};
    cr_assert_eq(
        vm_seed_build(
            &(struct vm_seed){.spec = &spec, .login_secret = secret, .address = lan.address}, seed),
        PPN_OK);
}

/* Returns whether the seed changes. "" is no interface, and NULL no request. */
static bool update(const char *has, const char *approved)
{
    (void)ppn_mac_parse(has, lan.address.lan_mac);
    lan.has_approved = approved != NULL;
    if (approved != NULL)
        (void)ppn_mac_parse(approved, lan.approved);
    cr_assert_eq(vm_seed_update_lan(ppn_slice(seed, sizeof(seed)), &lan, next), PPN_OK);

    bool changed = memcmp(seed, next, sizeof(seed)) != 0;
    memcpy(seed, next, sizeof(seed));
    return changed;
}

static bool names(const char *text)
{
    return memmem(seed, sizeof(seed), text, strlen(text)) != NULL;
}

Test(seed_lan, a_sealed_seed_names_only_approved_addresses, .init = build)
{
    static const char one[] = "02:00:00:00:00:01", two[] = "02:00:00:00:00:02";
    cr_expect(!update("", NULL) && !update("", "") && !update(one, NULL));

    cr_expect(update("", one) && !names("nic1"), "a running guest keeps its settings");
    cr_expect(!update(two, NULL));
    cr_expect(update(one, NULL) && names("nic1") && !update(one, NULL));

    cr_expect(update(one, two) && update(one, one) && !names(two), "an approval is withdrawn");
    cr_expect(update(two, two) && !names(one));
    cr_expect(update("", NULL) && !names(two) && !names("nic1") && names("only once"));
}

Test(seed_lan, the_pool_interface_does_not_approve_a_lan_interface, .init = build)
{
    const struct ppn_slice image = ppn_slice(seed, sizeof(seed));
    char mac[PPN_MAC_TEXT];
    vm_address_mac(&lan.address, lan.address.lan_mac);
    ppn_mac_text(lan.address.lan_mac, mac);

    cr_expect(names(mac) && !update(mac, NULL) && !vm_seed_allows_lan(image, &lan.address));
    cr_expect(update(mac, mac) && names("nic1") && vm_seed_allows_lan(image, &lan.address));
}

static bool allows_vlan(uint16_t vlan)
{
    return vm_seed_allows_vlan(ppn_slice(seed, sizeof(seed)), vlan);
}

Test(seed_lan, only_an_approval_changes_the_vlan)
{
    static const char one[] = "02:00:00:00:00:01";
    lan.address.lan_vlan = 20;
    build();
    cr_expect(allows_vlan(20) && !allows_vlan(0) && !allows_vlan(2));

    lan.address.lan_vlan = 0;
    cr_expect(update(one, one) && allows_vlan(20), "a MAC address approves no VLAN");

    lan.sets_vlan = true;
    lan.vlan = 30;
    cr_expect(update(one, NULL) && allows_vlan(30) && !allows_vlan(20) && !update(one, NULL));
    lan.vlan = 0;
    cr_expect(update(one, NULL) && allows_vlan(0) && !allows_vlan(30));
}

static bool drops_tags(void)
{
    return vm_seed_drops_tags(ppn_slice(seed, sizeof(seed)));
}

Test(seed_lan, only_an_approval_changes_the_rule_for_tags, .init = build)
{
    static const char one[] = "02:00:00:00:00:01", two[] = "02:00:00:00:00:02";
    lan.sets_tags = lan.drops_tags = lan.sets_vlan = true;
    lan.vlan = 20;
    cr_expect(!drops_tags() && update(one, one) && drops_tags() && !update(one, NULL));

    lan.sets_tags = lan.drops_tags = false;
    cr_expect(update(one, two) && drops_tags() && allows_vlan(20), "all approvals fit");
    cr_expect(update(two, NULL) && drops_tags());

    lan.sets_tags = true;
    cr_expect(update(two, NULL) && !drops_tags() && allows_vlan(20));
}

Test(seed_lan, the_seed_depends_only_on_the_last_change, .init = build)
{
    static uint8_t first[VM_FAT_BYTES];
    struct ppn_random dice;
    ppn_random_init(&dice, 1);
    lan.sealed = false;
    cr_assert(update("02:ff:00:00:00:01", NULL));
    memcpy(first, seed, sizeof(seed));

    for (int round = 0; round < 100; round++) {
        char mac[PPN_MAC_TEXT];
        ppn_mac_text((uint8_t[PPN_MAC_SIZE]){0, (uint8_t)ppn_random_below(&dice, 3)}, mac);
        (void)update(mac, ppn_random_below(&dice, 2) ? "02:00:00:00:00:09" : NULL);
        cr_assert_eq(names("nic1"), mac[0] != '\0');
    }
    cr_assert(update("02:ff:00:00:00:01", NULL));
    cr_expect_arr_eq(seed, first, sizeof(seed));
}

Test(seed_loader, it_is_replaced_in_place_and_leaves_the_files_alone, .init = build)
{
    static uint8_t large[VM_FAT_LOADER_MAX] = "an earlier loader";
    const struct ppn_slice loader = ppn_slice("this loader", 11);
    struct vm_fat_listing listing;
    memcpy(next, seed, sizeof(seed));

    cr_assert_eq(vm_fat_set_loader(seed, ppn_slice(large, sizeof(large))), PPN_OK);
    cr_assert_eq(vm_fat_set_loader(seed, loader), PPN_OK);
    cr_assert_eq(vm_fat_set_loader(next, loader), PPN_OK);
    cr_expect_arr_eq(seed, next, sizeof(seed));
    cr_expect(names("this loader") && names("only once") && !names("an earlier loader"));

    cr_assert_eq(vm_fat_list(ppn_slice(seed, sizeof(seed)), &listing), PPN_OK);
    cr_expect_eq(listing.count, 4);
    cr_expect_not(update("", NULL));
}

Test(seed_loader, it_overwrites_no_file)
{
    const struct vm_fat_file file = {"user-data",
                                     ppn_slice(next, VM_FAT_BYTES - VM_FAT_LOADER_MAX)};

    cr_assert_eq(vm_fat_build(seed, "CIDATA", &file, 1), PPN_OK);
    cr_expect_eq(vm_fat_set_loader(seed, ppn_slice("loader", 6)), PPN_ERROR_TOO_BIG);
}
