// SPDX-License-Identifier: ISC
#include <criterion/criterion.h>
#include <stdlib.h>
#include <string.h>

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

Test(manifest, an_import_takes_the_sizes_and_no_place_in_the_pool)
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
        json_t *second = vm_manifest_to_json(&again);
        cr_assert(json_equal(object, second), "%s", text);
        json_decref(object);
        json_decref(second);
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
        manifest.sizes[VM_MANIFEST_SMALL + VM_SMALL_TPM] = has_state ? 1315 : 0;
        json_t *object = vm_manifest_to_json(&manifest);
        cr_assert_eq(vm_manifest_from_json(object, &again, NULL),
                     has_tpm == has_state ? PPN_OK : PPN_ERROR_INVALID);
        json_decref(object);
    }
}
