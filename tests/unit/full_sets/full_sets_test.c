// SPDX-License-Identifier: ISC
/* Features and configuration rows beyond the first 64. CMakeLists.txt fills the tables. */

#include <criterion/criterion.h>
#include <string.h>

#include "../placement/pool.h"
#include "api/api_fields.h"
#include "api/api_json.h"
#include "lib/model/vm_fields.h"
#include "pool/wire/facts.h"

Test(full_sets, a_profile_carries_each_feature)
{
    for (uint32_t bit = 0; bit < PPN_FEATURES_MAX; bit++) {
        uint8_t bytes[WIRE_PROFILE_MAX];
        struct ppn_writer writer = ppn_writer(bytes, sizeof(bytes));
        struct ppn_profile sent = {.features = PPN_FEATURE(bit)};
        struct ppn_profile read;

        cr_assert_eq(wire_profile_encode(&sent, &writer), PPN_OK);
        cr_assert_eq(wire_profile_decode(ppn_written(&writer), &read), PPN_OK);
        cr_assert(read.features == sent.features, "bit %u", bit);
    }
}

Test(full_sets, json_names_the_features)
{
    const struct ppn_profile profile = {.features =
                                            PPN_FEATURE(4) | PPN_FEATURE(100) | PPN_FEATURE(126)};
    const struct api_node_view view = {.name = "n1", .profile = &profile, .path = "lan"};
    json_auto_t *node = api_json_node(&view);
    json_auto_t *names = json_pack("[sss]", "uefi", "bit-100", "bit-126");

    cr_assert(json_equal(json_object_get(node, "features"), names));
}

Test(full_sets, placement_prefers_a_node_with_the_highest_feature)
{
    static struct pool pool;
    const struct ppn_demand demand = demand_of(GIB, 1);
    const struct placement_request request = {.demand = &demand,
                                              .features_preferred = PPN_FEATURES_ALL};
    struct placement_row row;

    (void)pool_add(&pool, 8 * GIB, 4);
    cr_assert_eq(placement_rank(pool.nodes, 1, &request, &row), 1);
    cr_assert_neq(row.verdict.class & PLACEMENT_UPGRADED, 0);

    pool.profiles[0].features &= ~PPN_FEATURE(126);
    cr_assert_eq(placement_rank(pool.nodes, 1, &request, &row), 1);
    cr_assert_eq(row.verdict.class & PLACEMENT_UPGRADED, 0);
    cr_assert_str_eq(ppn_feature_text(PPN_FEATURE(126)), "use bit 126");
}

Test(full_sets, a_request_changes_only_its_own_rows)
{
    struct ppn_vm_config config = {.name = "web", .demand.isolation_min = PPN_ISOLATION_KVM};
    struct ppn_vm_change change = {0};
    struct ppn_failure why;
    struct api_fields fields = {.object = json_pack("{sb s[s]}", "thin", true, "tags", "lab"),
                                .failure = &why};

    api_field_vm_change(&fields, &change);
    cr_assert_eq(api_fields_close(&fields), PPN_OK, "%s", why.text);
    cr_assert(change.fields == (ppn_vm_field_bit("thin") | ppn_vm_field_bit("tags")));
    cr_assert(change.fields != 0 && (uint64_t)change.fields == 0);

    cr_assert_eq(ppn_vm_config_change(&config, &change, &why), PPN_OK, "%s", why.text);
    cr_assert(config.demand.thin);
    cr_assert_str_eq(config.demand.tags, "lab");
    cr_assert_str_eq(config.name, "web");
}
