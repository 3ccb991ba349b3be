// SPDX-License-Identifier: ISC
/* What a sealed machine compares where the log could choose a key, a device or a release. The
 * linker substitutes the functions below for the daemon's state. */
#include <criterion/criterion.h>
#include <string.h>

#include "node/api/sealed.h"
#include "node/keys/sealing.h"
#include "node/vms/directory.h"
#include "pool/admission/admission.h"
#include "services/upgrade/upgrade_state.h"

static struct node_pool pool;
static const struct node_flows flows = {.pool = &pool};
static struct ppn_vm_info listed;
static bool pinned, key_fits;
static struct attest_policy trusted = {.device_count = 1, .devices = {{{1}}}};
static struct admission_device_state entries[2] = {
    {.id = {{1}}, .device = {.name = "phone", .number = 254}},
    {.id = {{2}}, .device = {.name = "tablet", .number = 253}}};

#pragma GCC diagnostic push
#pragma GCC diagnostic ignored "-Wunused-parameter"
// NOLINTBEGIN(*-reserved-identifier,cert-dcl*,readability-*,misc-unused-parameters)
#define REPLACE(type, name, ...)                                                                   \
    type __wrap_##name(__VA_ARGS__);                                                               \
    type __wrap_##name(__VA_ARGS__)

REPLACE(bool, node_member_next, const struct node_pool *of, uint32_t *cursor,
        struct node_member *member)
{
    *member = (struct node_member){.name = "attic"};
    return (*cursor)++ == 0;
}

REPLACE(bool, node_directory_listed, const struct node_directory *directory,
        const struct ppn_node_id *id, const struct ppn_request_id *vm, struct ppn_vm_info *info)
{
    *info = listed;
    return true;
}

REPLACE(struct node_sealing_state, node_sealing_state, const struct node_keys *keys,
        const struct ppn_node_id *member)
{
    return (struct node_sealing_state){.pinned = pinned};
}

REPLACE(const struct attest_policy *, node_sealing_policy, const struct node_keys *keys)
{
    return &trusted;
}

REPLACE(bool, node_sealing_confirmed, const struct node_keys *keys)
{
    return true;
}

REPLACE(bool, node_keys_sealed, const struct node_keys *keys, const struct ppn_node_id *member)
{
    return true;
}

REPLACE(bool, node_keys_fit, const struct node_keys *keys, const struct ppn_vm_lock *lock)
{
    return key_fits;
}

REPLACE(bool, node_device_sees_page, const struct node_pool *of, const struct node_device *device)
{
    return true;
}

REPLACE(bool, admission_device_at, const struct admission *log, uint32_t index,
        struct admission_device_state *state)
{
    *state = entries[index % 2];
    return index < 2;
}

REPLACE(void, admission_device_addresses, const struct admission *log,
        const struct admission_device *device, uint8_t ipv4[static 16], uint8_t ipv6[static 16])
{
    memset(ipv4, (int)device->number, 16);
}

REPLACE(const struct api_route *, api_request_route, const struct api_request *request)
{
    static const struct api_route console = {.sealed = API_SEALED_VM};
    return &console;
}

REPLACE(struct api_asker, api_request_asker, const struct api_request *request)
{
    return (struct api_asker){.claims_authority = true};
}

REPLACE(void, api_request_guard, struct api_request *request, api_guard_fn *guard)
{
}
// NOLINTEND(*-reserved-identifier,cert-dcl*,readability-*,misc-unused-parameters)
#pragma GCC diagnostic pop

Test(sealed, a_device_has_no_authority_if_another_entry_has_its_address)
{
    struct node_device phone = {.id = {{1}}, .may = ADMISSION_MAY_OWNER};
    memset(phone.guests4, 254, sizeof(phone.guests4));
    cr_expect_null(node_sealed_device_obstacle(&flows, &phone));
    entries[1].device.number = 254;
    cr_expect_not_null(node_sealed_device_obstacle(&flows, &phone));
}

Test(sealed, no_other_device_gets_the_page_under_the_name_of_a_trusted_one)
{
    cr_expect_not(
        node_sealed_name_taken(&flows, &(struct node_device){.id = {{1}}, .name = "phone"}));
    cr_expect_not(
        node_sealed_name_taken(&flows, &(struct node_device){.id = {{3}}, .name = "tablet"}));
    cr_expect(node_sealed_name_taken(&flows, &(struct node_device){.id = {{3}}, .name = "phone"}));
}

Test(sealed, a_vm_under_another_sealing_key_opens_to_nobody)
{
    struct ppn_failure failure;
    memcpy(listed.config.lock.key_id, "sealed-1", sizeof("sealed-1"));
    cr_expect_eq(node_sealed_check_vm(&flows, NULL, &listed.config, &failure),
                 PPN_ERROR_UNAUTHORIZED);
    key_fits = true;
    cr_expect_eq(node_sealed_check_vm(&flows, NULL, &listed.config, &failure), PPN_OK);
}

Test(sealed, a_vm_arrives_only_with_the_key_that_a_pinned_machine_has_listed)
{
    struct ppn_failure failure;
    memcpy(listed.config.lock.key_id, "sealed-1", sizeof("sealed-1"));
    struct ppn_vm_config config = listed.config;
    pinned = true;
    cr_expect_eq(node_sealed_check_key(&flows, &listed.id, &config, &failure), PPN_OK);
    config.lock.key_id[PPN_KEY_ID_SIZE - 1] ^= 1;
    cr_expect_eq(node_sealed_check_key(&flows, &listed.id, &config, &failure), PPN_ERROR_REFUSED);
    config.lock = (struct ppn_vm_lock){0};
    cr_expect_eq(node_sealed_check_key(&flows, &listed.id, &config, &failure), PPN_ERROR_REFUSED);
    pinned = false;
    cr_expect_eq(node_sealed_check_key(&flows, &listed.id, &config, &failure), PPN_OK);
}

Test(sealed, a_release_is_listed_only_from_a_file_with_its_hash)
{
    static struct node_upgrade upgrade = {
        .flows = &flows,
        .approved = {.approval = 1, .hash = {7}},
        .file = {.checked.approval = 1,
                 .facts = {.bytes = 1, .release = {.hash = {{8}}, .uki = {{1}}, .kernel = {{2}}}}}};
    static struct attest_policy policy;
    const struct ppn_hash hash = {{7}};
    struct ppn_failure failure;
    cr_expect_eq(upgrade_policy_add(&upgrade, &policy, &hash, &failure), PPN_ERROR_BUSY);
    cr_expect_eq(policy.release_count, 0);
    upgrade.file.facts.release.hash = hash;
    cr_expect_eq(upgrade_policy_add(&upgrade, &policy, &hash, &failure), PPN_OK);
    cr_expect_eq(policy.release_count, 1);
}
