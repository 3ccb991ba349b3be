// SPDX-License-Identifier: ISC
#include <criterion/criterion.h>
#include <inttypes.h>

#include "lib/base/json.h"
#include "services/backup/state/loss_expired.h"

static void forget(json_t *expired, uint32_t first, uint32_t count, const json_t *inventories)
{
    json_auto_t *words = json_pack("[s]", "forget");

    for (uint32_t id = first; id < first + count; id++)
        cr_assert_eq(json_array_append_new(words, json_sprintf("%08" PRIx32 "ffff", id)), 0);
    loss_expired_add(expired, words, inventories);
}

Test(expired, a_large_expiry_keeps_the_ids_that_are_watched)
{
    static struct backup_inventory inventory;
    static char text[BACKUP_INVENTORY_TEXT];
    backup_inventory_stored(&inventory, (struct backup_entry){.id = 1}, 10);
    backup_inventory_stored(&inventory, (struct backup_entry){.id = 3}, 20);
    backup_inventory_write(&inventory, text);
    json_auto_t *expired = json_array(), *inventories = json_pack("[ss]", "", text);

    forget(expired, 1, 3, inventories);
    cr_expect_eq(json_array_size(expired), 3);

    forget(expired, 0x10000, LOSS_EXPIRED_MAX, inventories);
    cr_expect_eq(json_array_size(expired), LOSS_EXPIRED_MAX);
    cr_expect(ppn_json_has(expired, "00000001") && ppn_json_has(expired, "00000003"));
    cr_expect_not(ppn_json_has(expired, "00000002"));
    cr_expect(ppn_json_has(expired, "00010fff"));
}
