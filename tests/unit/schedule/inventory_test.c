// SPDX-License-Identifier: ISC
#include <criterion/criterion.h>

#include "lib/base/hash.h"
#include "services/backup/core/backup_inventory.h"

static struct backup_inventory inventory;
static uint32_t expired;
static uint64_t away;

static bool is_expired(const void *context, uint32_t id)
{
    (void)context;
    return id == expired;
}

/* The backups 1 to 9 are of one VM, 11 to 19 of the next, and so on. */
static struct backup_entry backup(uint32_t number)
{
    return (struct backup_entry){
        .id = number, .vm = (uint16_t)(number / 10), .time = (uint16_t)number};
}

static void list(int64_t now_ms, const struct backup_entry *entries, size_t count)
{
    backup_inventory_listed(
        &inventory, &(struct backup_listing){entries, count, now_ms, is_expired, NULL, away});
}

#define LIST(now_ms, ...)                                                                          \
    list(now_ms, (struct backup_entry[]){__VA_ARGS__},                                             \
         sizeof((struct backup_entry[]){__VA_ARGS__}) / sizeof(struct backup_entry))

Test(inventory, expired_and_repaired_backups_are_not_lost)
{
    struct backup_entry repaired = backup(2);
    repaired.id = 77;
    LIST(10, backup(1), backup(2));

    expired = 1;
    LIST(20, repaired, backup(3));
    cr_expect_eq(inventory.found_ms, 0);
    cr_expect_eq(inventory.intact_ms, 20);
    cr_expect_eq(inventory.count, 2);
}

Test(inventory, a_loss_keeps_its_time_until_it_is_dismissed)
{
    LIST(10, backup(1), backup(2), backup(3));
    LIST(20, backup(2), backup(3));
    backup_inventory_stored(&inventory, backup(4), 25);
    LIST(30, backup(2), backup(3), backup(4));
    cr_expect_eq(inventory.found_ms, 20);

    LIST(40, backup(4));
    cr_expect_eq(inventory.found_ms, 40);
    cr_expect_eq(inventory.intact_ms, 10);
    cr_expect_eq(backup_inventory_lost(&inventory), 3);

    backup_inventory_dismiss(&inventory);
    LIST(50, backup(4));
    cr_expect_eq(inventory.found_ms, 0);
}

Test(inventory, the_suggested_time_includes_a_backup_that_was_never_listed)
{
    LIST(10, backup(1));
    backup_inventory_stored(&inventory, backup(2), 15);
    LIST(20, backup(1));
    cr_expect_eq(inventory.found_ms, 20);
    cr_expect_eq(inventory.intact_ms, 15);
}

Test(inventory, a_repository_vanishes_once_and_may_return)
{
    LIST(10, backup(1));
    backup_inventory_stored(&inventory, backup(2), 15);
    backup_inventory_vanished(&inventory, 20);
    backup_inventory_vanished(&inventory, 30);
    cr_expect_eq(inventory.found_ms, 20);
    cr_expect_eq(inventory.intact_ms, 15);

    LIST(40, backup(1), backup(2));
    cr_expect_eq(inventory.found_ms, 0);

    backup_inventory_vanished(&inventory, 50);
    backup_inventory_dismiss(&inventory);
    backup_inventory_vanished(&inventory, 60);
    cr_expect_eq(inventory.found_ms, 0);
}

Test(inventory, an_absent_member_explains_only_what_retention_may_take)
{
    LIST(10, backup(1), backup(2), backup(11));
    away = 1;
    LIST(20, backup(2), backup(11));
    cr_expect_eq(inventory.found_ms, 0);

    LIST(30, backup(2));
    cr_expect_eq(backup_inventory_lost(&inventory), 1);

    away = 0;
    LIST(40, backup(2));
    cr_expect_eq(backup_inventory_lost(&inventory), 2);
    cr_expect_eq(inventory.intact_ms, 10);
}

Test(inventory, the_newest_entries_are_kept_and_read_back)
{
    static struct backup_entry many[BACKUP_INVENTORY_MAX + 100];
    static struct backup_inventory again;
    static char text[BACKUP_INVENTORY_TEXT];
    for (uint64_t i = 0; i < sizeof(many) / sizeof(many[0]); i++)
        many[i] =
            backup((uint32_t)ppn_hash64((struct ppn_hash_key){1, 2}, ppn_slice(&i, sizeof(i))));

    list(10, many, sizeof(many) / sizeof(many[0]));
    cr_assert_eq(inventory.count, BACKUP_INVENTORY_MAX);
    cr_expect_eq(inventory.entries[0].id, many[100].id);

    backup_inventory_write(&inventory, text);
    backup_inventory_read(&again, text);
    cr_expect_arr_eq(again.entries, inventory.entries, sizeof(again.entries));

    text[2 * BACKUP_ENTRY_TEXT + 3] = '?';
    backup_inventory_read(&again, text);
    cr_expect_eq(again.count, 2);
}
