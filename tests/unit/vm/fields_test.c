// SPDX-License-Identifier: ISC
#include <criterion/criterion.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/random.h"
#include "lib/model/disk_layout.h"
#include "lib/model/mac.h"
#include "lib/model/tags.h"
#include "lib/model/vm_fields.h"
#include "pool/wire/scan.h"
#include "pool/wire/vm.h"
#include "vm/core/vm.h"
#include "vm/host/state/vm_file.h"
#include "vm/json/vm_json.h"

/* The table of a VM's fields. The values are drawn by the table, so a new row is tested too. */

enum { SEEDS = 300 };

static struct ppn_random dice;

static void draw_text(char *text, size_t capacity)
{
    size_t size = ppn_random_below(&dice, 2) ? capacity - 1 : 1 + ppn_random_below(&dice, 8);
    memset(text, 0, capacity);
    for (size_t i = 0; i < size; i++)
        text[i] = (char)('a' + ppn_random_below(&dice, 26));
}

static void draw_rules(char *rules)
{
    memset(rules, 0, PPN_OUTBOUND_TEXT);
    for (uint64_t i = 1 + ppn_random_below(&dice, PPN_OUTBOUND_RULES_MAX); i > 0; i--) {
        char rule[PPN_OUTBOUND_RULE_TEXT];
        uint16_t port = (uint16_t)ppn_random_below(&dice, UINT16_MAX);
        ppn_outbound_text((struct ppn_outbound_rule){0xc0a8c8c8, port, 31}, rule);
        cr_assert_eq(ppn_outbound_add(rules, rule, strlen(rule), NULL), PPN_OK);
    }
}

static void draw_field(const struct ppn_field *field, void *owner)
{
    uint8_t *bytes = ppn_field_at(field, owner);
    struct ppn_label *labels = ppn_field_at(field, owner);
    uint64_t span = field->type == PPN_FIELD_BOOL ? 2 : field->max - field->min + 1;
    if (field->valid == ppn_mac_valid) {
        ppn_mac_text((uint8_t[PPN_MAC_SIZE]){2, (uint8_t)ppn_random_below(&dice, 256)},
                     (char *)bytes);
    } else if (field->valid == ppn_outbound_valid) {
        draw_rules((char *)bytes);
    } else if (field->valid == ppn_router_valid) {
        ppn_router_text(1 + (uint32_t)ppn_random_below(&dice, 256), (uint8_t[6]){2}, (char *)bytes);
    } else if (field->type == PPN_FIELD_TEXT) {
        memset(bytes, 0, field->size);
        draw_text((char *)bytes, field->valid == ppn_tags_valid ? PPN_TAG_MAX + 1 : field->size);
    } else if (field->type == PPN_FIELD_BYTES) {
        for (uint32_t i = 0; i < field->size; i++)
            bytes[i] = (uint8_t)(1 + ppn_random_below(&dice, 255));
    } else if (field->type == PPN_FIELD_SIZES) {
        uint64_t *sizes = ppn_field_at(field, owner);
        memset(sizes, 0, field->size);
        for (uint64_t i = ppn_random_below(&dice, field->size / sizeof(*sizes) + 1); i-- > 0;)
            sizes[i] = field->min + ppn_random_below(&dice, span / 16);
    } else if (field->type == PPN_FIELD_LABELS) {
        uint32_t count = (uint32_t)ppn_random_below(&dice, PPN_LABELS_MAX + 1);
        memset(labels, 0, field->size);
        *ppn_field_label_count(field, owner) = count;
        for (uint32_t i = 0; i < count; i++) {
            draw_text(labels[i].key, sizeof(labels[i].key));
            draw_text(labels[i].value, sizeof(labels[i].value));
            labels[i].key[0] = (char)('a' + i);
        }
    } else {
        ppn_field_set_number(field, owner, field->min + ppn_random_below(&dice, span));
    }
}

static void draw(const struct ppn_fields *fields, void *owner)
{
    for (uint32_t i = 0; i < fields->count; i++)
        draw_field(&fields->rows[i], owner);
}

static void drop_data_disks(struct ppn_demand *demand)
{
    memset(demand->data_disks, 0, sizeof(demand->data_disks));
    memset(demand->data_disk_offsets, 0, sizeof(demand->data_disk_offsets));
}

static void drop_windows_devices(struct vm_record *record)
{
    record->config.demand.devices = record->status.devices = (struct ppn_windows_devices){0};
}

static struct vm_record draw_record(void)
{
    struct vm_record record = {.id.bytes = {7}};
    struct ppn_demand *demand = &record.config.demand;
    draw(&ppn_vm_config_fields, &record.config);
    draw(&ppn_vm_status_fields, &record.status);
    demand->memory_bytes = VM_MEMORY_MIN + demand->memory_bytes % (VM_MEMORY_MAX - VM_MEMORY_MIN);
    demand->min_memory_bytes %= demand->memory_bytes;
    demand->disk_bytes = 1 + demand->disk_bytes % VM_DISK_MAX;
    memset(demand->data_disk_offsets, 0, sizeof(demand->data_disk_offsets));
    if (ppn_disks_place(demand, NULL) != PPN_OK)
        drop_data_disks(demand);
    demand->vcpus = 1 + demand->vcpus % VM_VCPUS_MAX;
    if (!demand->windows)
        drop_windows_devices(&record);
    if (demand->lan || ppn_random_below(&dice, 2))
        demand->firewall = (struct ppn_firewall){0};
    if (!demand->lan)
        demand->vlan = 0;
    record.status.state %= PPN_VM_TRASHED + 1;
    memcpy(record.status.hardware.machine_type, "pc-q35-", 7);
    if (demand->encrypted)
        demand->image_hash = (struct ppn_hash){0};
    else
        record.config.lock = (struct ppn_vm_lock){0};
    demand->sealed &= demand->encrypted;
    if (demand->sealed)
        memcpy(record.config.lock.key_id, PPN_SEALED_MARK, strlen(PPN_SEALED_MARK));
    ppn_vm_config_resolved(&record.config);
    return record;
}

static void expect_same(const struct ppn_fields *fields, const void *a, const void *b)
{
    for (uint32_t i = 0; i < fields->count; i++)
        cr_assert(ppn_field_equal(&fields->rows[i], a, b), "%s is lost", fields->rows[i].key);
}

Test(vm_fields, keys_and_tags_are_unique)
{
    const struct ppn_fields *tables[] = {&ppn_vm_config_fields, &ppn_vm_status_fields};
    for (size_t t = 0; t < 2; t++) {
        for (uint32_t i = 0; i < tables[t]->count; i++) {
            const struct ppn_field *field = &tables[t]->rows[i];
            cr_expect_eq(ppn_field_by_key(tables[t], field->key), field);
            cr_expect_null(ppn_field_by_key(tables[1 - t], field->key), "%s", field->key);
            for (uint32_t k = 0; k < i && field->tag != 0; k++)
                cr_expect_neq(tables[t]->rows[k].tag, field->tag, "%s", field->key);
        }
    }
}

Test(vm_fields, the_record_keeps_every_field)
{
    for (uint64_t seed = 0; seed < SEEDS; seed++) {
        ppn_random_init(&dice, seed);
        struct vm_record record = draw_record(), back;
        struct ppn_failure failure = {0};
        record.config.publication_count = PPN_PUBLICATIONS_OF_VM_MAX;
        char *text = vm_file_text(&record);
        cr_assert_lt(strlen(text) + (size_t)PPN_PUBLICATIONS_OF_VM_MAX * PPN_DOMAIN_MAX,
                     VM_FILE_MAX);
        cr_assert_eq(vm_file_parse(ppn_slice(text, strlen(text)), &back, &failure), PPN_OK, "%s",
                     failure.text);
        expect_same(&ppn_vm_config_fields, &record.config, &back.config);
        for (uint32_t i = 0; i < ppn_vm_status_fields.count; i++) {
            const struct ppn_field *field = &ppn_vm_status_fields.rows[i];
            cr_assert(!(field->flags & PPN_FIELD_STORED) ||
                          ppn_field_equal(field, &record.status, &back.status),
                      "%s", field->key);
        }
        free(text);
    }
}

Test(vm_fields, the_lock_alone_makes_a_record_sealed)
{
    struct vm_record record, back;
    ppn_random_init(&dice, 1);
    do
        record = draw_record();
    while (!record.config.demand.sealed);
    record.config.demand.sealed = false;
    record.config.demand.app = (struct ppn_app){0};
    drop_data_disks(&record.config.demand);
    drop_windows_devices(&record);
    record.config.demand.cpu_profile = PPN_CPU_PROFILE_DEFAULT;
    record.config.demand.firewall = (struct ppn_firewall){0};
    record.config.demand.vlan = record.status.address.lan_vlan = 0;
    cr_expect_eq(vm_file_version(&record), VM_FILE_SEALED_VERSION);
    char *text = vm_file_text(&record);
    cr_assert_eq(vm_file_parse(ppn_slice(text, strlen(text)), &back, NULL), PPN_OK);
    cr_expect(back.config.demand.sealed);
    back.config.lock.key_id[0] ^= 1;
    cr_expect_eq(vm_record_check(&back), PPN_ERROR_INVALID);
    free(text);
}

Test(vm_fields, a_config_in_json_names_what_is_wrong)
{
    ppn_random_init(&dice, 1);
    struct ppn_vm_config config = draw_record().config, back;
    for (uint32_t i = 0; i < ppn_vm_config_fields.count; i++) {
        const char *key = ppn_vm_config_fields.rows[i].key;
        struct ppn_failure failure = {0};
        if ((ppn_vm_config_fields.rows[i].flags & PPN_FIELD_STORED) == 0)
            continue;
        json_t *object = vm_config_to_json(&config);
        cr_assert_eq(vm_config_from_json(object, &back, NULL), PPN_OK);
        expect_same(&ppn_vm_config_fields, &config, &back);
        json_object_set_new(object, key, json_integer(-1));
        cr_expect_eq(vm_config_from_json(object, &back, &failure), PPN_ERROR_INVALID);
        cr_expect(strstr(failure.text, key), "%s", failure.text);
        json_decref(object);
    }
}

Test(vm_fields, a_request_keeps_every_field)
{
    static struct ppn_vm_spec spec, back;
    static uint8_t bytes[WIRE_SPEC_MAX];
    for (uint64_t seed = 0; seed < SEEDS; seed++) {
        struct ppn_writer writer = ppn_writer(bytes, sizeof(bytes));
        ppn_random_init(&dice, seed);
        spec.config = draw_record().config;
        cr_assert_eq(wire_spec_encode(&spec, &writer), PPN_OK);
        cr_assert_eq(wire_spec_decode(ppn_written(&writer), &back), PPN_OK);
        expect_same(&ppn_vm_config_fields, &spec.config, &back.config);
    }
}

/* The limits are those of the reader in 0.2.0. */
Test(vm_fields, a_full_list_keeps_every_vm_within_the_old_limits)
{
    static const struct wire_scan_limits old = {
        .bytes_max = 245760, .items_max = 10240, .depth_max = 8, .minimal = true};
    static struct ppn_vm_info vms[PPN_VMS_MAX], back[PPN_VMS_MAX];
    static struct ppn_publications ports = {.count = PPN_PUBLICATIONS_MAX}, ports_back;
    static uint8_t bytes[2 * WIRE_VM_LIST_MAX];
    struct ppn_writer writer = ppn_writer(bytes, sizeof(bytes));
    uint64_t digest = 0;
    uint32_t count = 0, complete = 0;
    ppn_random_init(&dice, 2);
    for (uint32_t i = 0; i < PPN_VMS_MAX; i++) {
        struct vm_record record = draw_record();
        vms[i] = (struct ppn_vm_info){.config = record.config, .status = record.status};
    }
    cr_assert_eq(wire_vm_list_encode(1, vms, PPN_VMS_MAX, &ports, &writer), PPN_OK);
    cr_assert_eq(wire_scan_all(ppn_written(&writer), &old), PPN_OK);
    cr_assert_eq(
        wire_vm_list_decode(ppn_written(&writer), &digest, back, PPN_VMS_MAX, &count, &ports_back),
        PPN_OK);
    cr_assert_eq(count, PPN_VMS_MAX);
    for (uint32_t i = 0; i < count; i++) {
        cr_assert_str_eq(back[i].config.name, vms[i].config.name);
        if (back[i].partial)
            continue;
        complete++;
        expect_same(&ppn_vm_config_fields, &vms[i].config, &back[i].config);
        expect_same(&ppn_vm_status_fields, &vms[i].status, &back[i].status);
    }
    cr_expect(complete > 20 && complete < PPN_VMS_MAX, "%u", complete);
}

Test(vm_fields, a_record_of_the_last_release_never_asks_for_less_than_it_has)
{
    for (uint64_t seed = 0; seed < 30; seed++) {
        ppn_random_init(&dice, seed);
        struct vm_record record = draw_record(), back;
        record.config.demand.firmware = PPN_FIRMWARE_BIOS;
        record.config.demand.from_iso = record.config.demand.windows = false;
        record.config.demand.tpm = record.config.demand.encrypted = false;
        record.config.demand.sealed = false;
        record.config.demand.cpu_profile = PPN_CPU_PROFILE_DEFAULT;
        drop_data_disks(&record.config.demand);
        drop_windows_devices(&record);
        record.config.demand.app = (struct ppn_app){0};
        record.config.lock = (struct ppn_vm_lock){0};
        record.config.demand.firewall = (struct ppn_firewall){0};
        record.config.demand.vlan = record.status.address.lan_vlan = 0;
        record.config.demand.image_hash.bytes[0] = 1;
        record.status.address.lan_mac[0] = seed & 2;
        char *text = vm_file_text(&record);
        json_t *root = json_loads(text, 0, NULL);
        for (uint32_t i = 0; i < ppn_vm_config_fields.count; i++)
            if (ppn_vm_config_fields.rows[i].flags & PPN_FIELD_OPTIONAL)
                json_object_del(root, ppn_vm_config_fields.rows[i].key);
        free(text);
        text = json_dumps(root, 0);
        cr_assert_eq(vm_file_parse(ppn_slice(text, strlen(text)), &back, NULL), PPN_OK);
        const struct ppn_demand *demand = &back.config.demand;
        cr_expect_eq(demand->isolation_min, record.status.isolation);
        cr_expect_eq(demand->allow_emulation, record.status.isolation == PPN_ISOLATION_TCG);
        cr_expect_eq(demand->kvm_required, !demand->allow_emulation);
        cr_expect_eq(demand->lan, (seed & 2) != 0);
        cr_expect_eq(demand->private_only, record.config.demand.private_only);
        free(text);
        json_decref(root);
    }
}

/* The hash and size of a CD change with its name. */
static bool follows_cd(const struct ppn_field *field, ppn_field_set changed)
{
    return (strncmp(field->key, "iso_", 4) == 0 && (changed & ppn_vm_field_bit("iso"))) ||
           (strncmp(field->key, "iso2_", 5) == 0 && (changed & ppn_vm_field_bit("iso2")));
}

Test(vm_fields, sync_is_stored_only_when_set_and_ends_with_the_copy)
{
    struct ppn_vm_config config = {.protection = {.copy = PPN_REPLICA_OWN, .sync = true}};
    struct ppn_vm_change off = {.fields = ppn_vm_field_bit("copy")};
    struct ppn_vm_change on = {.fields = ppn_vm_field_bit("sync"), .to.protection.sync = true};
    json_auto_t *with = vm_config_to_json(&config);
    cr_assert(json_is_true(json_object_get(with, "sync")));
    cr_assert_eq(ppn_vm_config_change(&config, &off, NULL), PPN_OK);
    cr_assert_eq(ppn_vm_config_change(&config, &on, NULL), PPN_ERROR_INVALID);
    json_auto_t *without = vm_config_to_json(&config);
    cr_assert_null(json_object_get(without, "sync"));
}

/* Skips the rows without flags that tests/unit/full_sets adds. */
static uint32_t draw_row(void)
{
    uint32_t row;
    do
        row = (uint32_t)ppn_random_below(&dice, ppn_vm_config_fields.count);
    while (ppn_vm_config_fields.rows[row].flags == 0);
    return row;
}

Test(vm_fields, a_change_is_atomic)
{
    uint32_t applied = 0;
    for (uint64_t seed = 0; seed < 10ULL * SEEDS; seed++) {
        ppn_random_init(&dice, seed);
        struct ppn_vm_config before = draw_record().config;
        struct ppn_vm_change change = {.to = draw_record().config};
        before.revision = 5;
        if (ppn_vm_config_settle(&before, 0, NULL) != PPN_OK)
            continue;
        for (int i = 0; i < 2; i++)
            change.fields |= ppn_field_bit(draw_row());
        struct ppn_vm_config after = before;
        if (ppn_vm_config_change(&after, &change, NULL) != PPN_OK) {
            expect_same(&ppn_vm_config_fields, &before, &after);
            continue;
        }
        applied += after.revision - before.revision;
        cr_assert_geq(after.demand.disk_bytes, before.demand.disk_bytes);
        cr_assert(after.demand.private_only || !after.demand.lan);
        cr_assert_eq(after.demand.allow_emulation, after.demand.isolation_min == PPN_ISOLATION_TCG);
        struct ppn_vm_config again = after;
        cr_assert_eq(ppn_vm_config_change(&again, &change, NULL), PPN_OK);
        cr_assert_eq(again.revision, after.revision, "a repeated change is none");
        after.revision = before.revision;
        for (uint32_t i = 0; i < ppn_vm_config_fields.count; i++) {
            const struct ppn_field *field = &ppn_vm_config_fields.rows[i];
            if (strcmp(field->key, "data_disk_offsets") == 0) {
                cr_assert(ppn_disks_contain(&after.demand, &before.demand));
                continue;
            }
            if (field->valid == ppn_router_valid && after.demand.firewall.outbound[0] == '\0')
                cr_assert(ppn_field_is_zero(field, &after));
            else if (strcmp(field->key, "vlan_tags") == 0 &&
                     change.to.demand.vlan_tags != PPN_VLAN_TAGS_PASS)
                cr_assert(!(change.fields >> i & 1) || !ppn_demand_passes_tags(&after.demand));
            else if (change.fields >> i & 1)
                cr_assert(ppn_field_equal(field, &after, &change.to), "%s", field->key);
            if (field->change == PPN_CHANGE_NEVER && !follows_cd(field, change.fields))
                cr_assert(ppn_field_equal(field, &after, &before), "%s", field->key);
        }
    }
    cr_expect_gt(applied, SEEDS);
}

Test(vm_fields, a_new_lan_interface_ignores_an_address_that_was_planted_in_the_record)
{
    struct ppn_vm_config config = {
        .demand = {.mac = "02:00:00:00:00:66", .isolation_min = PPN_ISOLATION_KVM}};
    struct ppn_vm_change change = {.fields = ppn_vm_field_bit("lan"), .to.demand.lan = true};

    cr_assert_eq(ppn_vm_config_change(&config, &change, NULL), PPN_OK);
    cr_expect(config.demand.lan);
    cr_expect_str_empty(config.demand.mac);
}
