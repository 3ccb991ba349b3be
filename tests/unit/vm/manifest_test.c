// SPDX-License-Identifier: ISC
#include <criterion/criterion.h>
#include <stdlib.h>
#include <string.h>

#include "vm/disk/vm_pack.h"
#include "vm/json/vm_manifest.h"

#define SUM "00112233445566778899aabbccddeeff00112233445566778899aabbccddeeff"

/* Format 1, which every later release must read. */
static const char first[] =
    "{\"format\":\"ppn-vm\",\"version\":1,\"later\":1,\"no_cloud_init\":true,\"config\":{"
    "\"name\":\"web\",\"group\":\"shop\",\"image\":\"debian-12\",\"image_hash\":\"" SUM "\","
    "\"memory_bytes\":1073741824,\"disk_bytes\":21474836480,\"vcpus\":2,\"firmware\":\"uefi\","
    "\"required_node\":\"attic\",\"labels\":{\"room\":\"a\"},\"private\":true,"
    "\"allow_emulation\":true,\"isolation_min\":\"tcg\",\"lan\":true,\"no_network\":false,"
    "\"user\":\"ppn\",\"restart\":\"never\",\"published\":[]},\"files\":{"
    "\"disk.qcow2\":{\"size_bytes\":9000000000,\"sha256\":\"" SUM "\"},"
    "\"uefi-vars.fd\":{\"size_bytes\":540672,\"sha256\":\"" SUM "\"}}}";

static struct vm_manifest manifest, again;

static enum ppn_error parse(const char *text, size_t size)
{
    return vm_manifest_parse(ppn_slice(text, size), &manifest, NULL);
}

Test(manifest, an_import_takes_the_sizes_but_not_the_placement)
{
    const struct ppn_demand *demand = &manifest.config.demand;
    cr_assert_eq(parse(first, strlen(first)), PPN_OK);
    cr_assert(manifest.no_cloud_init && manifest.sizes[VM_MANIFEST_DISK] == 9000000000);
    vm_config_of_import(&manifest.config);
    cr_assert(demand->vcpus == 2 && demand->private_only && demand->firmware == PPN_FIRMWARE_UEFI);
    cr_assert(!demand->allow_emulation && demand->isolation_min == PPN_ISOLATION_KVM);
    cr_assert(!demand->lan && demand->label_count == 0 && demand->node[0] == '\0');
    cr_assert(manifest.config.group[0] == '\0' && ppn_hash_is_zero(&demand->image_hash));
}

Test(manifest, the_id_of_the_original_is_optional_and_needs_no_new_version)
{
    cr_assert_eq(parse(first, strlen(first)), PPN_OK);
    json_auto_t *without = vm_manifest_to_json(&manifest);
    cr_assert_null(json_object_get(without, "original_id"));

    manifest.original_id.bytes[3] = 7;
    json_auto_t *with = vm_manifest_to_json(&manifest);
    cr_assert_eq(json_integer_value(json_object_get(with, "version")), 1);
    cr_assert_eq(vm_manifest_from_json(with, &again, NULL), PPN_OK);
    cr_assert(ppn_request_id_equal(&again.original_id, &manifest.original_id));

    json_object_set_new(with, "original_id", json_string("web"));
    cr_assert_eq(vm_manifest_from_json(with, &again, NULL), PPN_ERROR_INVALID);
}

Test(manifest, a_cut_one_is_refused)
{
    for (size_t size = 0; size < strlen(first); size++)
        cr_assert_eq(parse(first, size), PPN_ERROR_INVALID, "%zu bytes", size);
}

Test(manifest, a_changed_one_is_refused_or_is_written_as_it_was_read)
{
    static const char letters[] = "0129af\",:{}-e ";
    unsigned seed = 1, taken = 0;
    for (int round = 0; round < 3000; round++) {
        char text[sizeof(first)];
        memcpy(text, first, sizeof(first));
        size_t at = (size_t)rand_r(&seed) % strlen(first);
        text[at] = letters[(size_t)rand_r(&seed) % strlen(letters)];
        if (parse(text, strlen(first)) != PPN_OK)
            continue;
        json_t *object = vm_manifest_to_json(&manifest);
        cr_assert_eq(vm_manifest_from_json(object, &again, NULL), PPN_OK, "%s", text);
        json_t *twice = vm_manifest_to_json(&again);
        cr_assert(json_equal(object, twice), "%s", text);
        json_decref(object);
        json_decref(twice);
        taken++;
    }
    cr_assert(taken > 100);
}

Test(manifest, a_tpm_and_its_state_come_together)
{
    for (unsigned both = 0; both < 4; both++) {
        bool has_tpm = (both & 1) != 0, has_state = (both & 2) != 0;
        cr_assert_eq(parse(first, strlen(first)), PPN_OK);
        manifest.config.demand.tpm = has_tpm;
        manifest.sizes[VM_MANIFEST_FIRMWARE + VM_FIRMWARE_STATE_TPM] = has_state ? 1315 : 0;
        json_t *object = vm_manifest_to_json(&manifest);
        cr_assert_eq(vm_manifest_from_json(object, &again, NULL),
                     has_tpm == has_state ? PPN_OK : PPN_ERROR_INVALID);
        json_decref(object);
    }
}

/* Format 2, which every later release must read. Its file is larger than a plain VM's could be. */
static const char second[] =
    "{\"format\":\"ppn-vm\",\"version\":2,\"config\":{"
    "\"name\":\"web\",\"group\":\"\",\"image\":\"debian-12\",\"image_hash\":\"" SUM "\","
    "\"memory_bytes\":1073741824,\"disk_bytes\":1073741824,\"vcpus\":2,\"firmware\":\"bios\","
    "\"required_node\":\"\",\"labels\":{},\"private\":false,\"allow_emulation\":false,"
    "\"isolation_min\":\"kvm\",\"lan\":false,\"no_network\":false,\"user\":\"ppn\","
    "\"restart\":\"never\",\"published\":[],\"encrypted\":true,"
    "\"pool_key_id\":\"0102030405060708\",\"key_id\":\"1112131415161718191a1b1c1d1e1f20\","
    "\"sealed_key\":\"" SUM SUM "2122232425262728292a2b2c2d2e2f30\"},\"files\":{"
    "\"disk.qcow2\":{\"size_bytes\":1200000000,\"sha256\":\"" SUM "\"}}}";

Test(manifest, an_encrypted_vm_keeps_its_lock_and_a_plain_one_its_version)
{
    cr_assert_eq(parse(second, strlen(second)), PPN_OK);
    vm_config_of_import(&manifest.config);
    json_t *object = vm_manifest_to_json(&manifest);
    cr_assert_eq(json_integer_value(json_object_get(object, "version")), 2);
    cr_assert_eq(vm_manifest_from_json(object, &again, NULL), PPN_OK);
    const struct ppn_vm_lock *lock = &again.config.lock;
    cr_assert(again.config.demand.encrypted && lock->pool_key_id[7] == 8);
    cr_assert(lock->key_id[15] == 0x20 && lock->sealed_key[79] == 0x30);
    json_object_set_new(object, "version", json_integer(VM_MANIFEST_NEWEST_VERSION + 1));
    cr_assert_eq(vm_manifest_from_json(object, &again, NULL), PPN_ERROR_VERSION);
    json_decref(object);

    cr_assert_eq(parse(first, strlen(first)), PPN_OK);
    object = vm_manifest_to_json(&manifest);
    cr_assert_eq(json_integer_value(json_object_get(object, "version")), 1);
    cr_assert_null(json_object_get(json_object_get(object, "config"), "sealed_key"));
    json_decref(object);
}

/* With all five edits the manifest describes a plain VM, and only the disk shows that it is
 * encrypted. */
Test(manifest, no_edit_of_version_flag_or_lock_is_taken)
{
    static const char *const keys[] = {"encrypted", "pool_key_id", "key_id", "sealed_key"};
    for (unsigned edits = 1; edits < 31; edits++) {
        struct ppn_failure failure;
        json_t *object = json_loads(second, 0, NULL);
        for (unsigned key = 0; key < 4; key++)
            if ((edits >> key & 1) != 0)
                json_object_del(json_object_get(object, "config"), keys[key]);
        if ((edits & 16) != 0)
            json_object_set_new(object, "version", json_integer(1));
        cr_assert_eq(vm_manifest_from_json(object, &again, &failure), PPN_ERROR_INVALID);
        cr_assert(strstr(failure.text, "encrypted") || strstr(failure.text, "key"), "%s",
                  failure.text);
        json_decref(object);
    }
}

static uint8_t disk[2048];

static bool read_disk(void *context, uint64_t offset, uint8_t *bytes, size_t size)
{
    (void)context;
    memcpy(bytes, disk + offset, size);
    return true;
}

static bool fits(bool encrypted)
{
    struct image_reader reader = {.read = read_disk, .size_bytes = sizeof(disk)};
    manifest.config.demand.encrypted = encrypted;
    return vm_manifest_check_disk(&manifest.config, &reader, NULL) == PPN_OK;
}

Test(manifest, the_first_cluster_says_whether_the_disk_is_encrypted)
{
    enum { L1 = 512, L2 = 1024, DATA = 1536 };
    static const uint8_t luks[] = {'L', 'U', 'K', 'S', 0xba, 0xbe, 0, 1};
    disk[46] = L1 >> 8;
    cr_assert(fits(false) && !fits(true), "an empty disk");
    disk[L1 + 6] = L2 >> 8;
    disk[L2 + 6] = DATA >> 8;
    cr_assert(fits(false) && !fits(true));
    memcpy(disk + DATA, luks, sizeof(luks));
    cr_assert(fits(true) && !fits(false));
    disk[L2 + 2] = 1;
    cr_assert(!fits(true), "a cluster beyond the file");
}

Test(pack, an_entry_is_found_only_in_a_complete_pack)
{
    enum { MAGIC = 11, SEED = MAGIC + VM_PACK_ENTRY + 2, END = SEED + VM_PACK_ENTRY + 3 };
    uint8_t pack[END + VM_PACK_ENTRY] = "ppn-pack-1\nrecord.json";
    struct ppn_slice content;
    pack[MAGIC + VM_PACK_ENTRY - 1] = 2;
    memcpy(pack + SEED, "seed.img", sizeof("seed.img"));
    pack[SEED + VM_PACK_ENTRY - 1] = 3;
    cr_assert(vm_pack_find(ppn_slice(pack, sizeof(pack)), "seed.img", &content));
    cr_assert(content.data == pack + END - 3 && content.size == 3);
    cr_assert(!vm_pack_find(ppn_slice(pack, sizeof(pack)), "tpm.state", &content));
    for (size_t size = 0; size < sizeof(pack); size++)
        cr_assert(!vm_pack_find(ppn_slice(pack, size), "record.json", &content));
}
