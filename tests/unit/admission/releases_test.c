// SPDX-License-Identifier: ISC
#include "admission/releases.h"
#include "fixture.h"

static struct admission_made approval(struct fixture *f, struct admission_keypair *by, uint8_t name)
{
    struct ppn_node_id mark = admission_release_mark(&(struct ppn_hash){{name}});
    return make_by(f, &by, 1,
                   (struct admission_entry){.kind = ADMISSION_RIGHTS, .as.rights.node = mark});
}

static uint64_t approve(struct fixture *f, struct admission_keypair *by, uint8_t name)
{
    struct admission_made made = approval(f, by, name);
    cr_assert_eq(ingest(f, &made), ADMISSION_ACCEPTED, "%s", f->why.text);
    return admission_release_approved(f->log).approval;
}

static bool is_approved(const struct fixture *f, uint8_t name)
{
    struct admission_release release = admission_release_approved(f->log);
    return admission_release_is(&release, &(struct ppn_hash){{name}});
}

Test(releases, the_last_approval_counts_and_each_has_its_own_name)
{
    struct fixture f = fixture_new();
    cr_assert(!is_approved(&f, 0));
    uint64_t first = approve(&f, &f.founder, 1);
    cr_assert(is_approved(&f, 1) && !is_approved(&f, 2));
    cr_assert_neq(approve(&f, &f.founder, 1), first);
    approve(&f, &f.founder, 2);
    cr_assert(!is_approved(&f, 1) && is_approved(&f, 2));
    cr_assert_eq(approve(&f, &f.founder, 0), 0);
    fixture_free(&f);
}

Test(releases, a_void_approval_neither_counts_nor_revives_an_earlier_one)
{
    struct fixture f = fixture_new();
    struct admission_keypair admin = pair(60);
    add_admin(&f, &f.founder, 60, ADMISSION_POWERS_ADMIN);
    approve(&f, &f.founder, 1);
    struct admission_made late = approval(&f, &admin, 2);
    remove_admin(&f, &f.founder, 60, -1);
    cr_assert(is_approved(&f, 1));
    cr_assert_eq(ingest(&f, &late), ADMISSION_ACCEPTED, "%s", f.why.text);
    cr_assert_eq(admission_release_approved(f.log).approval, 0);
    fixture_free(&f);
}
