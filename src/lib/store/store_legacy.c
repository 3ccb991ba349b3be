// SPDX-License-Identifier: ISC
#include "lib/store/store_legacy.h"

#include <lmdb.h>

#include "lib/os/os_file.h"
#include "lib/store/store_check.h"
#include "lib/store/store_value.h"

#define LEGACY_MAX_BYTES (UINT64_C(1) << 30)

/* Returns an LMDB error code. */
static int copy_row(MDB_env *env, const char *table, struct ppn_slice key, struct ppn_writer *to)
{
    MDB_txn *txn;
    MDB_dbi handle;
    MDB_val name = {key.size, (void *)key.data}, sealed;
    struct ppn_slice value;
    int code = mdb_txn_begin(env, NULL, MDB_RDONLY, &txn);
    if (code != MDB_SUCCESS)
        return code;
    code = mdb_dbi_open(txn, table, 0, &handle);
    if (code == MDB_SUCCESS)
        code = mdb_get(txn, handle, &name, &sealed);
    if (code == MDB_SUCCESS &&
        store_value_open(table, key, ppn_slice(sealed.mv_data, sealed.mv_size), &value) != PPN_OK)
        code = MDB_CORRUPTED;
    if (code == MDB_SUCCESS)
        ppn_write(to, value);
    mdb_txn_abort(txn);
    return to->overflow ? MDB_CORRUPTED : code;
}

static int read_row(const char *path, const char *table, struct ppn_slice key,
                    struct ppn_writer *to)
{
    MDB_env *env;
    int code = mdb_env_create(&env);
    if (code != MDB_SUCCESS)
        return code;
    code = mdb_env_set_maxdbs(env, 1);
    if (code == MDB_SUCCESS)
        code = mdb_env_set_mapsize(env, LEGACY_MAX_BYTES);
    if (code == MDB_SUCCESS)
        code = mdb_env_open(env, path, MDB_RDONLY | MDB_NOLOCK, 0600);
    if (code == MDB_SUCCESS)
        code = copy_row(env, table, key, to);
    mdb_env_close(env);
    return code;
}

enum ppn_error store_legacy_get(const char *directory, const char *table, struct ppn_slice key,
                                struct ppn_writer *value, struct ppn_failure *failure)
{
    char path[OS_PATH_MAX];
    enum ppn_error error = os_path_join(path, sizeof path, directory, "durable");
    if (error != PPN_OK)
        return ppn_fail(failure, error, "the path of the state directory is too long");
    error = store_check(path, true, LEGACY_MAX_BYTES, failure);
    if (error == PPN_OK || error == PPN_ERROR_VERSION)
        return ppn_fail(failure, PPN_ERROR_NOT_FOUND, "%s is not a store of PPN 0.1.0", path);
    if (error != PPN_ERROR_UNSUPPORTED)
        return error;
    int code = read_row(path, table, key, value);
    if (code == MDB_SUCCESS)
        return PPN_OK;
    error = code > 0 ? os_errno(code) : PPN_ERROR_CORRUPT;
    return ppn_fail(failure, code == MDB_NOTFOUND ? PPN_ERROR_NOT_FOUND : error,
                    "cannot read the table %s in %s: %s", table, path, mdb_strerror(code));
}
