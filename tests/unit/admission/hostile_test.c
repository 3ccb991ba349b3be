// SPDX-License-Identifier: ISC
#include "pool/admission/state.h"
#include "lib/model/rights.h"
#include "fixture.h"

/* What a rented machine in wrong hands can do to the log with its own node key. */

enum { CLOUD = 10, DESK = 11, SERVER = 12, SHELF = 13, NEW = 20, INVITE = 50 };

static struct admission_made by(struct fixture *f, uint8_t who, struct admission_entry entry)
{
    struct admission_keypair key = pair(who), *keys = &key;
    return make_by(f, &keys, 1, entry);
}

static enum admission_verdict from(struct fixture *f, uint8_t who, struct admission_made made)
{
    struct ppn_node_id sender = node_id(who);
    admission_update_reset(&f->update);
    return admission_ingest(f->log, f->now, &sender, admission_made_slice(&made), &f->update,
                            &f->why);
}

static void takes(struct fixture *f, uint8_t who, struct admission_made made)
{
    cr_assert_eq(from(f, who, made), ADMISSION_ACCEPTED, "%s", f->why.text);
}

/* The cloud and the server are rented. */
static struct fixture pool(void)
{
    struct fixture f = fixture_new();
    struct admission_entry rights = {.kind = ADMISSION_RIGHTS,
                                     .as.rights.rights = PPN_RIGHTS_RENTED};
    admit(&f, &f.founder, CLOUD, "cloud");
    admit(&f, &f.founder, DESK, "desk");
    admit(&f, &f.founder, SERVER, "server");
    admit(&f, &f.founder, SHELF, "shelf");
    rights.as.rights.node = node_id(CLOUD);
    takes(&f, DESK, by(&f, 1, rights));
    rights.as.rights.node = node_id(SERVER);
    takes(&f, DESK, by(&f, 1, rights));
    invite(&f, &f.founder, INVITE, 1, 0);
    return f;
}

static struct fixture copy(const struct fixture *f)
{
    struct fixture other = fixture_empty(f);
    copy_all(f, &other);
    return other;
}

/* A new entry that follows what `f` holds. */
static struct admission_made junk(struct fixture *f, uint8_t author)
{
    static uint16_t count;
    count++;
    return by(f, author,
              (struct admission_entry){.kind = ADMISSION_VM,
                                       .as.vm = {.id = {{7, (uint8_t)count, (uint8_t)(count >> 8)}},
                                                 .home = node_id(DESK),
                                                 .attempt = 1}});
}

static struct admission_made redemption(struct fixture *f, uint8_t node)
{
    struct admission_keypair key = pair(CLOUD);
    struct admission_signer signer = admission_keypair_signer(&key);
    struct admission_request asked = request(f, node, "new", INVITE);
    struct admission_made made;
    cr_assert_eq(admission_make_redeem(f->log, &signer, f->now, &asked, &made, &f->why), PPN_OK);
    return made;
}

/* Forks until the log refuses one. */
static void flood(struct fixture *f, struct fixture *old, uint8_t sender, uint32_t limit)
{
    for (uint32_t i = 0; i <= limit; i++)
        takes(f, sender, junk(old, CLOUD));
    cr_assert_eq(from(f, sender, junk(old, CLOUD)), ADMISSION_REFUSED);
    cr_assert_eq(f->why.code, PPN_ERROR_FULL);
}

static void pass_on(const struct fixture *f, const struct ppn_node_id *sender, struct fixture *to)
{
    for (uint32_t i = 0; i < admission_entry_count(f->log); i++)
        cr_assert_neq(admission_ingest(to->log, to->now, sender,
                                       admission_record_at(f->log, i).envelope, &to->update,
                                       &to->why),
                      ADMISSION_REFUSED, "%s", to->why.text);
}

/* Two nodes get different forks from `flooder`. The node `honest` revokes the cloud after that. */
static void revocation_arrives(uint8_t flooder, uint32_t limit, uint8_t honest)
{
    struct fixture a = pool(), b = copy(&a), old = copy(&a), restarted = fixture_empty(&a);
    struct admission_key cloud = pair(CLOUD).key;
    struct ppn_node_id sender = node_id(honest);
    flood(&a, &old, flooder, limit);
    flood(&b, &old, flooder, limit);
    takes(&a, flooder, junk(&a, CLOUD));
    revoke(&a, &a.founder, &cloud);
    pass_on(&a, &sender, &b);
    cr_assert_not(is_member(&b, CLOUD));
    pass_on(&b, NULL, &restarted);
    expect_same(&b, &restarted);
    fixture_free(&a);
    fixture_free(&b);
    fixture_free(&old);
    fixture_free(&restarted);
}

Test(hostile, its_forks_do_not_hold_back_its_revocation)
{
    revocation_arrives(CLOUD, ADMISSION_FORKS_FROM_AUTHOR, SERVER);
}

Test(hostile, nor_do_they_with_the_help_of_another_rented_machine)
{
    revocation_arrives(SERVER, ADMISSION_FORKS_FROM_RENTED, DESK);
}

Test(hostile, who_joined_through_it_stays_a_member)
{
    struct fixture f = pool(), old = copy(&f);
    takes(&f, CLOUD, redemption(&f, NEW));
    takes(&f, CLOUD, junk(&old, CLOUD));
    cr_assert(is_member(&f, NEW));
    for (uint32_t i = 0; i < 200; i++) /* more heads than a revocation can name */
        takes(&f, DESK, junk(&old, CLOUD));
    struct admission_key cloud = pair(CLOUD).key;
    revoke(&f, &f.founder, &cloud);
    cr_assert(is_member(&f, NEW));
    fixture_free(&f);
    fixture_free(&old);
}

Test(hostile, a_parent_that_it_withholds_is_not_missed_from_others)
{
    struct fixture f = pool(), own = copy(&f);
    struct ppn_node_id cloud = node_id(CLOUD), desk = node_id(DESK);
    struct ppn_hash id;
    takes(&own, CLOUD, junk(&own, CLOUD));
    cr_assert_eq(from(&f, CLOUD, junk(&own, CLOUD)), ADMISSION_PENDING);
    cr_assert_eq(admission_missing(f.log, &cloud, &id, 1), 1);
    cr_assert_eq(admission_missing(f.log, &desk, &id, 1), 0);
    fixture_free(&f);
    fixture_free(&own);
}

Test(hostile, keys_from_a_used_invite_do_not_fill_the_log)
{
    struct fixture f = pool(), old = copy(&f);
    takes(&f, CLOUD, redemption(&old, NEW));
    takes(&f, CLOUD, redemption(&old, NEW + 1));
    uint8_t extra = is_member(&f, NEW) ? NEW + 1 : NEW;
    for (uint32_t i = 0; i < ADMISSION_FORKS_FROM_RENTED; i++)
        takes(&f, CLOUD, junk(&f, extra));
    cr_assert_eq(from(&f, CLOUD, junk(&f, extra)), ADMISSION_REFUSED);
    cr_assert_eq(f.why.code, PPN_ERROR_FULL);
    fixture_free(&f);
    fixture_free(&old);
}

Test(hostile, each_fork_takes_one_record_and_any_two_contradict)
{
    struct fixture f = pool(), old = copy(&f);
    uint32_t first = f.log->count;
    flood(&f, &old, CLOUD, ADMISSION_FORKS_FROM_AUTHOR);
    cr_assert_eq(f.log->contradiction_count, ADMISSION_FORKS_FROM_AUTHOR);
    for (uint32_t one = first; one < f.log->count; one++) {
        for (uint32_t two = one; two < f.log->count; two++) {
            struct admission_ancestors both;
            admission_ancestors_of(f.log, (uint32_t[]){one, two}, 2, &both);
            cr_assert_eq(admission_fork_in(f.log, &both, f.log->items[one].author),
                         one == two ? UINT64_MAX : f.log->items[one].seq);
            admission_ancestors_free(&both);
        }
    }
    fixture_free(&f);
    fixture_free(&old);
}

Test(hostile, many_heads_do_not_hide_the_power_of_a_new_admin)
{
    struct fixture f = pool(), old = copy(&f);
    struct admission_keypair admin = pair(2);
    struct admission_key cloud = pair(CLOUD).key;
    add_admin(&f, &f.founder, 2, ADMISSION_POWER_REVOKE);
    for (uint32_t i = 0; i < 200; i++)
        takes(&f, DESK, junk(&old, CLOUD));
    revoke(&f, &admin, &cloud);
    cr_assert_not(is_member(&f, CLOUD));
    fixture_free(&f);
    fixture_free(&old);
}
