// SPDX-License-Identifier: ISC
/* An intact store must never be reported as damaged, because that advice costs the machine its
 * identity. */
#include <criterion/criterion.h>
#include <lmdb.h>
#include <pthread.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>

#include "lib/os/os_file.h"
#include "lib/store/store_check.h"
#include "lib/store/store_env.h"

enum { MAP_BYTES = 1 << 20 };

static char directory[] = "/tmp/ppn-store-check-XXXXXX";

/* further_table may be NULL. */
static void make_store(const char *further_table)
{
    struct store_env env;
    MDB_txn *txn;
    MDB_dbi table;
    cr_assert(mkdtemp(directory) != NULL);
    cr_assert_eq(store_env_open(&env, directory, true, MAP_BYTES, NULL), PPN_OK);
    cr_assert_eq(mdb_txn_begin(env.env, NULL, 0, &txn), MDB_SUCCESS);
    cr_assert_eq(mdb_dbi_open(txn, further_table, MDB_CREATE, &table), MDB_SUCCESS);
    cr_assert_eq(mdb_txn_commit(txn), MDB_SUCCESS);
    store_env_close(&env);
}

static void remove_store(void)
{
    cr_assert_eq(os_directory_remove("/tmp", directory + strlen("/tmp/"), NULL), PPN_OK);
}

TestSuite(store_check, .fini = remove_store);

static void expect(uint64_t map_bytes, enum ppn_error error, const char *words)
{
    struct ppn_failure failure = {0};
    cr_assert_eq(store_check(directory, true, map_bytes, &failure), error, "%s", failure.text);
    cr_assert(strstr(failure.text, words) && !strstr(failure.text, "damaged"), "%s", failure.text);
}

Test(store_check, a_store_of_the_first_release)
{
    make_store("vms");
    expect(MAP_BYTES, PPN_ERROR_UNSUPPORTED, "PPN 0.1.0");
}

Test(store_check, an_unknown_table)
{
    make_store("later");
    expect(MAP_BYTES, PPN_ERROR_VERSION, "upgrade");
}

Test(store_check, no_address_space_for_the_map)
{
    make_store(NULL);
    expect(UINT64_C(1) << 62, PPN_ERROR_CANCELLED, "cannot map");
}

static void die(void)
{
    (void)raise(SIGKILL);
}

Test(store_check, the_checking_process_is_killed)
{
    make_store(NULL);
    cr_assert_eq(pthread_atfork(NULL, NULL, die), 0);
    expect(MAP_BYTES, PPN_ERROR_CANCELLED, "signal 9");
}
