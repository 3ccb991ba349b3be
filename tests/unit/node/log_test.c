// SPDX-License-Identifier: ISC
#include <stdlib.h>

#include "../admission/fixture.h"
#include "node/membership/log.h"
#include "node/membership/time.h"
#include "node/pool/pool.h"
#include "lib/os/os_file.h"

Test(log, a_rented_machine_founds_without_a_key_that_decides)
{
    static struct node_pool node;
    struct node_log_config config = {.pool = &node, .time = node_time_new(&node, NULL)};
    struct node_log *log;
    char directory[] = "/tmp/ppn-log-test.XXXXXX";
    struct ppn_failure failure = {0};
    cr_assert_not_null(mkdtemp(directory));
    struct store_config store = {.directory = directory};
    cr_assert_eq(os_loop_open(&node.loop, &failure), PPN_OK);
    cr_assert_eq(store_open(node.loop, &store, &node.store, &failure), PPN_OK, "%s", failure.text);
    cr_assert_eq(node_log_open(&config, &log, &failure), PPN_OK, "%s", failure.text);
    node.identity.id = node_id(3);
    memset(node.identity.wg_public, 5, sizeof(node.identity.wg_public));
    (void)ppn_text_copy(node.name, sizeof(node.name), "rented");
    node.options.admin_elsewhere = true;
    memset(node.options.admin_key, 7, sizeof(node.options.admin_key));
    cr_assert_eq(node_log_found(log, "office", &failure), PPN_OK, "%s", failure.text);

    const struct admission *core = node.log;
    const struct admission_member *self = admission_member_by_id(core, &node.identity.id);
    cr_assert_not_null(self);
    cr_expect_eq(self->rights, PPN_RIGHTS_RENTED | PPN_RIGHT_RELAY);
    cr_assert_eq(admission_admin_count(core), 2);
    for (uint32_t i = 0; i < 2; i++) {
        const struct admission_admin *admin = admission_admin_at(core, i);
        bool owner = memcmp(admin->key.bytes, node.options.admin_key, ADMISSION_KEY_SIZE) == 0;
        cr_expect_eq(admin->live, owner, "only the key that is elsewhere decides");
    }

    node.stopping = true;
    store_close(node.store);
    node_log_close(log);
    node_time_free(config.time);
    os_loop_close(node.loop);
    (void)!os_directory_remove("/tmp", directory + 5, NULL);
}

Test(log, only_who_never_had_company_is_told_to_join_elsewhere)
{
    static struct node_pool node;
    struct fixture f = fixture_new();
    struct admission_key front = pair(4).key;
    node.log = f.log;
    node.phase = NODE_MEMBER;
    node.identity.id = node_id(3);
    node.options.seed_count = 1;
    admit(&f, &f.founder, 3, "attic");
    cr_expect(node_alone(&node), "it founded, and was told to join");

    admit(&f, &f.founder, 4, "front");
    cr_expect_not(node_alone(&node));
    revoke(&f, &f.founder, &front);
    cr_assert_eq(admission_member_count(f.log), 1);
    cr_expect_not(node_alone(&node), "it is what is left of its pool");
    fixture_free(&f);
}
