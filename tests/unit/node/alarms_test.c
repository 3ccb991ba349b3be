// SPDX-License-Identifier: ISC
/* The alarms about keys alone: the mesh, gossip, clocks and encryption have none to tell. */
#include "daemon/api/alarms.h"

#include <stdio.h>
#include <string.h>

#include "../admission/fixture.h"
#include "encryption/api/encryption_view.h"
#include "node/pool/flows.h"
#include "encryption/keys/keys.h"
#include "node/membership/time.h"
#include "node/mesh/filter.h"
#include "node/pool/pool.h"

uint32_t __wrap_node_gossip_clones(const struct node_gossip *gossip, struct ppn_node_id *nodes);
const char *__wrap_node_filter_problem(const struct node_filter *filter);
uint32_t __wrap_node_time_off(const struct node_time *time, struct node_clock_off *off);
bool __wrap_node_keys_away(const struct node_keys *keys, const struct ppn_node_id *member);
uint32_t __wrap_node_vms_waiting_for_keys(const struct node_flows *flows, struct node_vm *vms,
                                          uint32_t capacity);

uint32_t __wrap_node_gossip_clones(const struct node_gossip *gossip, struct ppn_node_id *nodes)
{
    (void)gossip;
    (void)nodes;
    return 0;
}

const char *__wrap_node_filter_problem(const struct node_filter *filter)
{
    (void)filter;
    return NULL;
}

uint32_t __wrap_node_time_off(const struct node_time *time, struct node_clock_off *off)
{
    (void)time;
    (void)off;
    return 0;
}

bool __wrap_node_keys_away(const struct node_keys *keys, const struct ppn_node_id *member)
{
    (void)keys;
    (void)member;
    return false;
}

uint32_t __wrap_node_vms_waiting_for_keys(const struct node_flows *flows, struct node_vm *vms,
                                          uint32_t capacity)
{
    (void)flows;
    (void)vms;
    (void)capacity;
    return 0;
}

/* `by` signs two different entries with one number; returns what a person is told to do. */
static void contradict(struct fixture *f, struct admission_keypair *by, struct node_alarms *alarms)
{
    struct fixture other = fixture_empty(f);
    struct node_pool pool = {.log = f->log};
    struct node_flows flows = {.pool = &pool};
    copy_all(f, &other);
    add_admin(f, by, 5, ADMISSION_POWERS_ADMIN);
    add_admin(&other, by, 6, ADMISSION_POWERS_ADMIN);
    copy_all(&other, f);
    node_alarms_read(&flows, alarms);
    cr_assert_eq(alarms->count, 1);
    cr_expect_str_eq(alarms->list[0].code, "contradiction");
    fixture_free(&other);
}

/* No admin key removes one with the power root: see docs/reference/recovery.md. */
Test(alarms, a_stolen_root_key_is_put_out_by_the_paper)
{
    static struct node_alarms alarms;
    struct fixture f = fixture_new();
    contradict(&f, &f.founder, &alarms);
    cr_expect_not_null(strstr(alarms.list[0].fix, "ppn recover --root"), "%s", alarms.list[0].fix);
    cr_expect_null(strstr(alarms.list[0].fix, "ppn admin remove"));
    fixture_free(&f);
}

Test(alarms, another_stolen_key_is_put_out_by_an_admin)
{
    static struct node_alarms alarms;
    struct fixture f = fixture_new();
    struct admission_keypair second = pair(2);
    char print[PPN_FINGERPRINT_TEXT], command[128];
    struct ppn_node_id id = admission_key_node(&second.key);
    add_admin(&f, &f.founder, 2, ADMISSION_POWERS_ADMIN);
    contradict(&f, &second, &alarms);
    ppn_fingerprint(&id, print);
    (void)snprintf(command, sizeof(command), "ppn admin remove %s --trust-until ENTRY", print);
    cr_expect_not_null(strstr(alarms.list[0].fix, command), "%s", alarms.list[0].fix);
    remove_admin(&f, &f.founder, 2, 0);
    fixture_free(&f);
}
