// SPDX-License-Identifier: ISC
#include "lib/store/store_env.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "lib/base/assert.h"
#include "lib/base/step.h"
#include "lib/os/os_erase.h"
#include "lib/os/os_file.h"
#include "lib/store/store_check.h"
#include "lib/store/store_value.h"

enum { READERS_MAX = 16 };
_Static_assert((int)READERS_MAX > (int)STORE_READS_MAX, "nested reads have slots");

static enum ppn_error from_lmdb(int code)
{
    switch (code) {
    case MDB_SUCCESS:
        return PPN_OK;
    case MDB_NOTFOUND:
        return PPN_ERROR_NOT_FOUND;
    case MDB_MAP_FULL:
    case MDB_TXN_FULL:
    case ENOSPC:
    case EDQUOT:
        return PPN_ERROR_NO_SPACE;
    case ENOMEM:
        return PPN_ERROR_NO_MEMORY;
    case MDB_CORRUPTED:
    case MDB_PAGE_NOTFOUND:
    case MDB_INVALID:
    case MDB_INCOMPATIBLE:
        return PPN_ERROR_CORRUPT;
    case MDB_VERSION_MISMATCH:
        return PPN_ERROR_VERSION;
    case MDB_READERS_FULL:
        return PPN_ERROR_BUSY;
    case EACCES:
    case EPERM:
        return PPN_ERROR_PERMISSION;
    case EROFS:
        return PPN_ERROR_READ_ONLY;
    default:
        return PPN_ERROR_IO;
    }
}

static MDB_val to_val(struct ppn_slice slice)
{
    return (MDB_val){slice.size, (void *)(uintptr_t)slice.data};
}

static struct ppn_slice from_val(const MDB_val *val)
{
    return ppn_slice(val->mv_data, val->mv_size);
}

static int open_tables(struct store_env *env)
{
    MDB_txn *txn;
    int code = mdb_txn_begin(env->env, NULL, 0, &txn);
    if (code != MDB_SUCCESS)
        return code;
    for (int table = 0; table < STORE_TABLE_COUNT && code == MDB_SUCCESS; table++)
        if (store_table_durable((enum store_table)table) == env->durable)
            code = mdb_dbi_open(txn, store_table_name((enum store_table)table), MDB_CREATE,
                                &env->tables[table]);
    if (code == MDB_SUCCESS)
        return mdb_txn_commit(txn);
    mdb_txn_abort(txn);
    return code;
}

static enum ppn_error open_failure(const char *path, int code, struct ppn_failure *failure)
{
    enum ppn_error error = from_lmdb(code);
    if (error == PPN_ERROR_CORRUPT)
        return ppn_fail_with(failure, error, PPN_NEXT(REJOIN),
                             "%s is damaged. Give the machine a new identity: {next}. The VMs and "
                             "their disks are kept",
                             path);
    return ppn_fail(failure, error, "cannot open the store in %s: %s", path, mdb_strerror(code));
}

/* Makes a new database atomically. A file that ends within its first two pages would look damaged,
 * and the user would have to remove it by hand. */
static enum ppn_error make_file(const char *directory, const char *path,
                                struct ppn_failure *failure)
{
    char fresh[OS_PATH_MAX];
    struct stat info;
    MDB_env *env;
    if (lstat(path, &info) == 0 || errno != ENOENT)
        return PPN_OK;
    enum ppn_error error = os_path_join(fresh, sizeof fresh, directory, "data.mdb.new");
    if (error != PPN_OK)
        return ppn_fail(failure, error, "the path of the state directory is too long");
    if (unlink(fresh) != 0 && errno != ENOENT)
        return open_failure(fresh, errno, failure);
    int code = mdb_env_create(&env);
    if (code != MDB_SUCCESS)
        return ppn_fail(failure, PPN_ERROR_NO_MEMORY, "no memory for the store");
    /* Nobody else knows this name, so there is nothing to lock. */
    code = mdb_env_open(env, fresh, MDB_NOSUBDIR | MDB_NOLOCK, 0600);
    if (code == MDB_SUCCESS)
        code = mdb_env_sync(env, 1);
    mdb_env_close(env);
    if (code == MDB_SUCCESS && rename(fresh, path) != 0)
        code = errno;
    return code == MDB_SUCCESS ? os_directory_sync(directory, failure)
                               : open_failure(path, code, failure);
}

/* The caller closes the environment, also after an error. */
static int open_env(struct store_env *env, const char *path, unsigned flags, uint64_t max_bytes)
{
    int dead;
    int code = mdb_env_create(&env->env);
    if (code != MDB_SUCCESS)
        return code;
    mdb_env_set_maxdbs(env->env, STORE_TABLE_COUNT);
    mdb_env_set_maxreaders(env->env, READERS_MAX);
    code = mdb_env_set_mapsize(env->env, max_bytes);
    /* No thread-local readers: a read belongs to its transaction. No read-ahead: it would only pull
     * a large file into a small daemon's memory. */
    flags |= MDB_NOTLS | MDB_NORDAHEAD;
    /* A power cut may then undo the last commit, but leaves the file intact. MDB_NOSYNC could lose
     * the whole view, and with it the endpoints of the members and the VMs of dead ones. */
    if (!env->durable)
        flags |= MDB_NOMETASYNC;
    if (code == MDB_SUCCESS)
        code = mdb_env_open(env->env, path, flags, 0600);
    if (code == MDB_SUCCESS)
        code = mdb_reader_check(env->env, &dead); /* frees the reader slots of a killed daemon */
    return code == MDB_SUCCESS ? open_tables(env) : code;
}

enum ppn_error store_env_open(struct store_env *env, const char *directory, bool durable,
                              uint64_t max_bytes, struct ppn_failure *failure)
{
    char path[OS_PATH_MAX];
    *env =
        (struct store_env){.durable = durable, .reading = PTHREAD_RECURSIVE_MUTEX_INITIALIZER_NP};
    enum ppn_error error = os_directory_make(directory, 0700, failure);
    if (error == PPN_OK)
        error = os_path_join(path, sizeof path, directory, "data.mdb");
    if (error == PPN_OK)
        error = make_file(directory, path, failure);
    if (error == PPN_OK)
        error = store_check(directory, durable, max_bytes, failure);
    if (error != PPN_OK)
        return error;
    int code = open_env(env, directory, 0, max_bytes);
    if (code == MDB_SUCCESS)
        return PPN_OK;
    store_env_close(env);
    return open_failure(path, code, failure);
}

void store_env_close(struct store_env *env)
{
    if (env->env)
        mdb_env_close(env->env);
    env->env = NULL;
}

static int apply(struct store_env *env, MDB_txn *txn, const struct store_operation *operation)
{
    MDB_val key = to_val(operation->key);
    MDB_dbi table = env->tables[operation->table];
    PPN_ASSERT(store_table_durable(operation->table) == env->durable);
    if (!operation->put) {
        int code = mdb_del(txn, table, &key, NULL);
        return code == MDB_NOTFOUND ? MDB_SUCCESS : code;
    }
    MDB_val value = {STORE_VALUE_HEADER + operation->value.size, NULL};
    int code = mdb_put(txn, table, &key, &value, MDB_RESERVE);
    if (code == MDB_SUCCESS)
        store_value_seal(operation->table, operation->key, operation->value, value.mv_data);
    return code;
}

enum ppn_error store_env_commit(struct store_env *env, const struct store_batch *const *batches,
                                uint32_t count)
{
    MDB_txn *txn;
    struct store_operation operation;
    int code = mdb_txn_begin(env->env, NULL, 0, &txn);
    if (code != MDB_SUCCESS)
        return from_lmdb(code);
    for (uint32_t i = 0; i < count && code == MDB_SUCCESS; i++)
        for (size_t at = 0; code == MDB_SUCCESS && store_batch_next(batches[i], &at, &operation);)
            code = apply(env, txn, &operation);
    if (code == MDB_SUCCESS)
        return from_lmdb(mdb_txn_commit(txn));
    mdb_txn_abort(txn);
    return from_lmdb(code);
}

/* ---- rebuilding ---- */

/* Values are copied one by one. mdb_env_copy copies whole pages, whose unused parts keep old
 * values. */
static int copy_table(MDB_txn *from, MDB_dbi source, MDB_txn *to, MDB_dbi target)
{
    MDB_cursor *cursor;
    MDB_val key, value;
    int code = mdb_cursor_open(from, source, &cursor);
    if (code != MDB_SUCCESS)
        return code;

    while (code == MDB_SUCCESS &&
           (code = mdb_cursor_get(cursor, &key, &value, MDB_NEXT)) == MDB_SUCCESS)
        code = mdb_put(to, target, &key, &value, MDB_APPEND);
    mdb_cursor_close(cursor);
    return code == MDB_NOTFOUND ? MDB_SUCCESS : code;
}

static int copy_tables(const struct store_env *env, const struct store_env *fresh)
{
    MDB_txn *from, *to = NULL;
    int code = mdb_txn_begin(env->env, NULL, MDB_RDONLY, &from);
    if (code != MDB_SUCCESS)
        return code;

    code = mdb_txn_begin(fresh->env, NULL, 0, &to);
    for (int table = 0; table < STORE_TABLE_COUNT && code == MDB_SUCCESS; table++)
        if (store_table_durable((enum store_table)table) == env->durable)
            code = copy_table(from, env->tables[table], to, fresh->tables[table]);
    if (code == MDB_SUCCESS)
        code = mdb_txn_commit(to);
    else if (to != NULL)
        mdb_txn_abort(to);
    mdb_txn_abort(from);
    return code;
}

struct rebuild_paths {
    char current[OS_PATH_MAX], fresh[OS_PATH_MAX], lock[OS_PATH_MAX], old[OS_PATH_MAX];
};

/* The new file stays open while it is renamed, so nothing can fail after that. The old file gets a
 * second name first, so that the next rebuild still finds it after a crash. */
static enum ppn_error replace_file(struct store_env *env, const struct rebuild_paths *paths)
{
    struct store_env fresh = {.durable = env->durable};
    MDB_envinfo info;
    int code = mdb_env_info(env->env, &info);
    if (code == MDB_SUCCESS)
        code = open_env(&fresh, paths->fresh, MDB_NOSUBDIR, info.me_mapsize);
    (void)unlink(paths->lock);
    if (code == MDB_SUCCESS)
        code = copy_tables(env, &fresh);
    if (code == MDB_SUCCESS &&
        (link(paths->current, paths->old) != 0 || rename(paths->fresh, paths->current) != 0))
        code = errno;

    if (code == MDB_SUCCESS) {
        MDB_env *old = env->env;
        pthread_mutex_lock(&env->reading);
        env->env = fresh.env;
        memcpy(env->tables, fresh.tables, sizeof(env->tables));
        pthread_mutex_unlock(&env->reading);
        fresh.env = old;
    }
    store_env_close(&fresh);
    return from_lmdb(code);
}

/* If the rename has not happened, `old` is another link to the current file, and is only deleted. */
static enum ppn_error erase_others(const struct rebuild_paths *paths)
{
    enum ppn_error error = os_erase_file(paths->fresh, NULL);
    return error == PPN_OK ? os_erase_file(paths->old, NULL) : error;
}

enum ppn_error store_env_rebuild(struct store_env *env, const char *directory, bool *uncertain)
{
    struct rebuild_paths paths;
    if (os_path_join(paths.current, OS_PATH_MAX, directory, "data.mdb") != PPN_OK ||
        os_path_join(paths.fresh, OS_PATH_MAX, directory, "data.mdb.new") != PPN_OK ||
        os_path_join(paths.lock, OS_PATH_MAX, directory, "data.mdb.new-lock") != PPN_OK ||
        os_path_join(paths.old, OS_PATH_MAX, directory, "data.mdb.old") != PPN_OK)
        return PPN_ERROR_TOO_BIG;

    /* A rename must be durable before the file that it has replaced is overwritten. */
    enum ppn_error error = os_directory_sync(directory, NULL);
    if (error == PPN_OK)
        error = erase_others(&paths);
    if (error != PPN_OK)
        return error;

    error = replace_file(env, &paths);
    *uncertain = error == PPN_OK && os_directory_sync(directory, NULL) != PPN_OK;
    if (*uncertain)
        return PPN_ERROR_IO;
    enum ppn_error erased = erase_others(&paths);
    return error != PPN_OK ? error : erased;
}

/* ---- reading ---- */

static int begin_read(struct store_env *env, MDB_txn **txn)
{
    pthread_mutex_lock(&env->reading);
    int code = mdb_txn_begin(env->env, NULL, MDB_RDONLY, txn);
    if (code != MDB_SUCCESS)
        pthread_mutex_unlock(&env->reading);
    return code;
}

static void end_read(struct store_env *env, MDB_txn *txn)
{
    mdb_txn_abort(txn);
    pthread_mutex_unlock(&env->reading);
}

enum ppn_error store_env_get(struct store_env *env, enum store_table table, struct ppn_slice key,
                             store_value_fn *fn, void *context)
{
    MDB_txn *txn;
    MDB_val name = to_val(key), sealed;
    struct ppn_slice value;
    int code = begin_read(env, &txn);
    if (code != MDB_SUCCESS)
        return from_lmdb(code);
    code = mdb_get(txn, env->tables[table], &name, &sealed);
    enum ppn_error error = from_lmdb(code);
    if (error == PPN_OK)
        error = store_value_open(store_table_name(table), key, from_val(&sealed), &value);
    if (error == PPN_OK)
        fn(context, value);
    end_read(env, txn);
    return error;
}

static bool starts_with(struct ppn_slice key, struct ppn_slice prefix)
{
    return key.size >= prefix.size &&
           (prefix.size == 0 || memcmp(key.data, prefix.data, prefix.size) == 0);
}

enum ppn_error store_env_scan(struct store_env *env, enum store_table table,
                              struct ppn_slice prefix, store_scan_fn *fn, void *context,
                              uint64_t *damaged)
{
    MDB_txn *txn;
    MDB_cursor *cursor;
    MDB_val key = to_val(prefix), sealed;
    int code = begin_read(env, &txn);
    if (code != MDB_SUCCESS)
        return from_lmdb(code);
    code = mdb_cursor_open(txn, env->tables[table], &cursor);
    if (code != MDB_SUCCESS) {
        end_read(env, txn);
        return from_lmdb(code);
    }
    code = mdb_cursor_get(cursor, &key, &sealed, prefix.size > 0 ? MDB_SET_RANGE : MDB_FIRST);
    while (code == MDB_SUCCESS && starts_with(from_val(&key), prefix)) {
        struct ppn_slice value;
        enum ppn_error error =
            store_value_open(store_table_name(table), from_val(&key), from_val(&sealed), &value);
        *damaged += error != PPN_OK;
        if (!fn(context, from_val(&key), value, error))
            break;
        code = mdb_cursor_get(cursor, &key, &sealed, MDB_NEXT);
    }
    mdb_cursor_close(cursor);
    end_read(env, txn);
    return code == MDB_NOTFOUND ? PPN_OK : from_lmdb(code);
}

uint64_t store_env_bytes(struct store_env *env)
{
    MDB_envinfo info;
    MDB_stat stat;
    pthread_mutex_lock(&env->reading);
    bool known = mdb_env_info(env->env, &info) == 0 && mdb_env_stat(env->env, &stat) == 0;
    pthread_mutex_unlock(&env->reading);
    return known ? ((uint64_t)info.me_last_pgno + 1) * stat.ms_psize : 0;
}
