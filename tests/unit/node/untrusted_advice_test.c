// SPDX-License-Identifier: ISC
#include <criterion/criterion.h>

#include "../admission/fixture.h"
#include "lib/base/step.h"
#include "lib/model/field.h"
#include "lib/model/vm_fields.h"
#include "node/pool/pool.h"
#include "node/pool/untrusted_advice.h"

static void expect_reason(struct ppn_packed_advice sent, const char *kept)
{
    struct ppn_vm_info info = {.config.name = "shop", .status.reason_advice = sent};
    node_untrusted_vm(&info);
    cr_assert_str_eq(info.status.reason_advice.text, kept, "%s", sent.text);
}

Test(untrusted_advice, steps_that_cost_data_secrets_or_trust_are_dropped)
{
    static const struct ppn_packed_advice sent[] = {
        {"|revoke attic"},        {"|rights cloud host,operate"}, {"|takeover attic"},
        {"|remove shop"},         {"|empty-trash attic"},         {"|allow-rented shop"},
        {"|unlock-paper cloud"},  {"|install ppn- attic"},        {"|rejoin"},
        {"|protect-rented shop"}, {"||remove-lost shop"}};
    for (size_t i = 0; i < sizeof(sent) / sizeof(sent[0]); i++)
        expect_reason(sent[i], "");
}

Test(untrusted_advice, only_steps_for_the_same_vm_stay)
{
    expect_reason((struct ppn_packed_advice){"frozen|thaw shop"}, "frozen|thaw shop");
    expect_reason((struct ppn_packed_advice){"frozen|thaw wages"}, "frozen");
    expect_reason((struct ppn_packed_advice){"|revoke attic|logs shop"}, "|logs shop");
    expect_reason((struct ppn_packed_advice){"|list-nodes|restart wages"}, "|list-nodes");
    expect_reason((struct ppn_packed_advice){"|move shop"}, "|move shop");
    expect_reason((struct ppn_packed_advice){"|move shop cloud"}, "");
}

static void admit_with_rights(struct fixture *f, uint8_t node, const char *name, uint32_t rights)
{
    struct admission_keypair *founder = &f->founder;
    struct admission_entry entry = {.kind = ADMISSION_RIGHTS, .as.rights = {node_id(node), rights}};

    admit(f, founder, node, name);
    struct admission_made made = make_by(f, &founder, 1, entry);
    cr_assert_eq(ingest(f, &made), ADMISSION_ACCEPTED, "%s", f->why.text);
}

static enum ppn_action kept_step(const struct fixture *f, uint8_t receiver, uint8_t sender)
{
    static struct node_pool pool;
    struct ppn_node_id from = node_id(sender);

    pool.log = f->log;
    pool.identity.id = node_id(receiver);
    return node_advice_from(&pool, &from, PPN_NEXT(REVOKE, "attic"), "shop").next.action;
}

Test(untrusted_advice, only_a_trusted_member_or_this_machine_may_advise_any_step)
{
    enum { OWN = 10, OTHER, RENTED, STRANGER };
    struct fixture f = fixture_new();
    admit_with_rights(&f, OWN, "attic", PPN_RIGHTS_OWN);
    admit_with_rights(&f, OTHER, "cellar", PPN_RIGHTS_OWN);
    admit_with_rights(&f, RENTED, "cloud", PPN_RIGHTS_RENTED);

    cr_expect_eq(kept_step(&f, OWN, OTHER), PPN_ACTION_REVOKE);
    cr_expect_eq(kept_step(&f, RENTED, RENTED), PPN_ACTION_REVOKE);
    cr_expect_eq(kept_step(&f, OWN, RENTED), PPN_ACTION_NONE);
    cr_expect_eq(kept_step(&f, OWN, STRANGER), PPN_ACTION_NONE);
    fixture_free(&f);
}

Test(untrusted_advice, no_note_of_a_vm_is_left_out)
{
    size_t notes = 0;
    for (size_t i = 0; i < ppn_vm_status_fields.count; i++) {
        const struct ppn_field *field = &ppn_vm_status_fields.rows[i];
        struct ppn_vm_info info = {.config.name = "shop"};
        if ((field->flags & PPN_FIELD_ADVICE) == 0)
            continue;
        struct ppn_packed_advice *note = ppn_field_at(field, &info.status);
        *note = ppn_advice_pack(PPN_NEXT(REVOKE, "attic"));
        node_untrusted_vm(&info);
        cr_assert_str_empty(note->text, "%s", field->key);
        notes++;
    }
    cr_assert_gt(notes, 0);
}
