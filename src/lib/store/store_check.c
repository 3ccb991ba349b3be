// SPDX-License-Identifier: ISC
#include "lib/store/store_check.h"

#include <errno.h>
#include <fcntl.h>
#include <lmdb.h>
#include <signal.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "lib/base/assert.h"
#include "lib/base/step.h"
#include "lib/os/os_child.h"
#include "lib/os/os_file.h"
#include "ppn_version.h"
#include "lib/store/store_legacy.h"
#include "lib/store/store_value.h"

/* The meta page of LMDB 0.9 (mdb.c, struct MDB_page and struct MDB_meta) on a 64-bit machine.
 * Fields are in the byte order of the machine. */
enum {
    PAGE_FLAGS = 10,
    PAGE_IS_META = 0x08,
    META_MAGIC = 16,
    META_VERSION = 20,
    META_PAGE_SIZE = 40, /* the first field of the free-list table */
    META_LAST_PAGE = 136,
    META_TRANSACTION = 144,
    META_SIZE = 152,
    VERSION_1 = 1,
    PAGE_SIZE_MIN = 512,
    PAGE_SIZE_MAX = 65536,
    RECORD_SIZE_MIN = 11, /* index, header, one byte of key */
    VISIT_CPU_S = 10
};
#define MAGIC 0xBEEFC0DEU

struct meta {
    uint32_t page_size;
    uint64_t last_page, transaction;
};

static bool read_meta(int fd, uint64_t offset, struct meta *meta)
{
    uint8_t bytes[META_SIZE];
    uint16_t flags;
    uint32_t magic, version;
    if (pread(fd, bytes, sizeof bytes, (off_t)offset) != (ssize_t)sizeof bytes)
        return false;
    memcpy(&flags, bytes + PAGE_FLAGS, sizeof flags);
    memcpy(&magic, bytes + META_MAGIC, sizeof magic);
    memcpy(&version, bytes + META_VERSION, sizeof version);
    memcpy(&meta->page_size, bytes + META_PAGE_SIZE, sizeof meta->page_size);
    memcpy(&meta->last_page, bytes + META_LAST_PAGE, sizeof meta->last_page);
    memcpy(&meta->transaction, bytes + META_TRANSACTION, sizeof meta->transaction);
    bool power_of_two = (meta->page_size & (meta->page_size - 1)) == 0;
    return (flags & PAGE_IS_META) && magic == MAGIC && version == VERSION_1 && power_of_two &&
           meta->page_size >= PAGE_SIZE_MIN && meta->page_size <= PAGE_SIZE_MAX &&
           meta->last_page < (UINT64_C(1) << 40);
}

static enum ppn_error damaged(const char *path, const char *why, struct ppn_failure *failure)
{
    return ppn_fail_with(failure, PPN_ERROR_CORRUPT, PPN_NEXT(REJOIN),
                         "%s is damaged: %s. Give the machine a new identity: {next}. The VMs and "
                         "their disks are kept",
                         path, why);
}

/* *filled: the file is not empty. */
static enum ppn_error check_metas(int fd, const char *path, uint64_t max_bytes, bool *filled,
                                  struct ppn_failure *failure)
{
    struct stat info;
    struct meta first, second;
    if (fstat(fd, &info) != 0)
        return ppn_fail(failure, PPN_ERROR_IO, "cannot examine %s: %s", path, strerror(errno));
    uint64_t size = (uint64_t)info.st_size;
    *filled = size > 0;
    if (size == 0)
        return PPN_OK;
    if (!read_meta(fd, 0, &first) || !read_meta(fd, first.page_size, &second) ||
        second.page_size != first.page_size)
        return damaged(path, "it has no valid database header", failure);
    const struct meta *newest = second.transaction > first.transaction ? &second : &first;
    uint64_t wanted = (newest->last_page + 1) * newest->page_size;
    if (wanted > size && wanted > max_bytes)
        return damaged(path, "its header gives a size over the limit", failure);
    if (wanted > size && ftruncate(fd, (off_t)wanted) != 0)
        return os_fail(failure, "cannot extend %s", path);
    return PPN_OK;
}

/* A record of the free list: a count, then so many page numbers in falling order. */
static bool free_list_record_sound(const MDB_val *value, uint64_t last_page)
{
    const uint8_t *bytes = value->mv_data;
    uint64_t count, page, before = last_page + 1;
    if (value->mv_size < sizeof count || value->mv_size % sizeof page != 0)
        return false;
    memcpy(&count, bytes, sizeof count);
    if (count > value->mv_size / sizeof page - 1)
        return false;
    for (uint64_t i = 1; i <= count; i++) {
        memcpy(&page, bytes + i * sizeof page, sizeof page);
        if (page < 2 || page >= before)
            return false;
        before = page;
    }
    return true;
}

/* LMDB's own numbers of its free list and of its table of tables. */
enum { FREE_LIST = 0, TABLES = 1 };

/* Reads a whole table. The number of records must match the table's own count. */
static bool visit(MDB_txn *txn, MDB_dbi table, uint64_t last_page)
{
    MDB_cursor *cursor;
    MDB_val key, value;
    MDB_stat stat;
    volatile uint8_t touched = 0;
    int code;
    uint64_t count = 0;
    if (mdb_stat(txn, table, &stat) != MDB_SUCCESS ||
        mdb_cursor_open(txn, table, &cursor) != MDB_SUCCESS)
        return false;
    /* If there are more records than the file can hold, the pages form a cycle. */
    uint64_t most = (last_page + 1) * stat.ms_psize / RECORD_SIZE_MIN;
    while ((code = mdb_cursor_get(cursor, &key, &value, MDB_NEXT)) == MDB_SUCCESS) {
        const uint8_t *bytes = value.mv_data;
        if (++count > stat.ms_entries || count > most ||
            (table == FREE_LIST && !free_list_record_sound(&value, last_page)))
            return false;
        if (value.mv_size > 0)
            touched = (uint8_t)(touched ^ bytes[0] ^ bytes[value.mv_size - 1]);
    }
    mdb_cursor_close(cursor);
    return code == MDB_NOTFOUND && count == stat.ms_entries;
}

/* The exit status of the child. An errno is added to NOT_CHECKED. */
enum { SOUND, DAMAGED, LEGACY, MORE_TABLES, NOT_CHECKED = 64 };

/* False: damaged. *found counts the table if it exists. */
static bool visit_named(MDB_txn *txn, const char *name, uint64_t last_page, size_t *found)
{
    MDB_dbi handle;
    int code = mdb_dbi_open(txn, name, 0, &handle);
    *found += code == MDB_SUCCESS;
    return code == MDB_SUCCESS ? visit(txn, handle, last_page) : code == MDB_NOTFOUND;
}

static int visit_tables(MDB_txn *txn, uint64_t last_page, bool durable)
{
    MDB_stat tables;
    size_t expected = 0, found = 0, legacy = 0;
    if (!visit(txn, FREE_LIST, last_page) || !visit(txn, TABLES, last_page) ||
        mdb_stat(txn, TABLES, &tables) != MDB_SUCCESS)
        return DAMAGED;
    for (int table = 0; table < STORE_TABLE_COUNT; table++) {
        if (store_table_durable((enum store_table)table) != durable)
            continue;
        expected++;
        if (!visit_named(txn, store_table_name((enum store_table)table), last_page, &found))
            return DAMAGED;
    }
    if (found == tables.ms_entries)
        return SOUND;
    /* An unknown table in the place of a known one is a damaged name. */
    if (found < expected || (durable && !visit_named(txn, STORE_LEGACY_VMS, last_page, &legacy)))
        return DAMAGED;
    return legacy > 0 ? LEGACY : MORE_TABLES;
}

/* Runs in the child process, and returns its exit status. */
static int visit_all(const char *directory, bool durable, uint64_t max_bytes)
{
    MDB_env *env;
    MDB_txn *txn;
    MDB_envinfo info;
    int code;
    if ((code = mdb_env_create(&env)) == MDB_SUCCESS &&
        (code = mdb_env_set_maxdbs(env, STORE_TABLE_COUNT)) == MDB_SUCCESS &&
        (code = mdb_env_set_mapsize(env, max_bytes)) == MDB_SUCCESS &&
        (code = mdb_env_open(env, directory, MDB_RDONLY | MDB_NOLOCK, 0600)) == MDB_SUCCESS &&
        (code = mdb_env_info(env, &info)) == MDB_SUCCESS &&
        (code = mdb_txn_begin(env, NULL, MDB_RDONLY, &txn)) == MDB_SUCCESS)
        return visit_tables(txn, info.me_last_pgno, durable);
    bool of_machine = code == ENOMEM || code == EAGAIN || code == EMFILE || code == ENFILE ||
                      code == EACCES || code == EPERM || code == ENODEV;
    return of_machine ? NOT_CHECKED + code : DAMAGED;
}

/* The signals that damaged pages can cause. Any other comes from outside. */
static const int damage_signals[] = {SIGSEGV, SIGBUS, SIGABRT, SIGFPE, SIGILL, SIGXCPU};
enum { DAMAGE_SIGNAL_COUNT = sizeof damage_signals / sizeof damage_signals[0] };

_Noreturn static void visit_in_child(const char *directory, bool durable, uint64_t max_bytes)
{
    /* Damaged pages can form a cycle. The CPU limit ends such an endless loop. */
    struct rlimit cpu = {VISIT_CPU_S, VISIT_CPU_S + 1}, core = {0, 0};
    for (size_t i = 0; i < DAMAGE_SIGNAL_COUNT; i++)
        signal(damage_signals[i], SIG_DFL);
    signal(SIGTERM, SIG_DFL);
    setrlimit(RLIMIT_CPU, &cpu);
    setrlimit(RLIMIT_CORE, &core);
    _exit(visit_all(directory, durable, max_bytes));
}

static bool killed_from_outside(int status)
{
    for (size_t i = 0; WIFSIGNALED(status) && i < DAMAGE_SIGNAL_COUNT; i++)
        if (WTERMSIG(status) == damage_signals[i])
            return false;
    return WIFSIGNALED(status);
}

static enum ppn_error explain(int status, const char *path, struct ppn_failure *failure)
{
    int result = WIFEXITED(status) ? WEXITSTATUS(status) : DAMAGED;
    if (killed_from_outside(status))
        return ppn_fail_with(failure, PPN_ERROR_CANCELLED, PPN_NEXT(KERNEL_LOG),
                             "the check of %s was ended by signal %d, possibly because memory ran "
                             "out (see {next}); start ppn-node again",
                             path, WTERMSIG(status));
    if (result > NOT_CHECKED)
        return ppn_fail(failure, PPN_ERROR_CANCELLED,
                        "cannot map %s into memory: %s. Check the limits of ppn-node (ulimit -a) "
                        "and the file system, then start it again",
                        path, strerror(result - NOT_CHECKED));
    if (result == LEGACY)
        return ppn_fail_with(
            failure, PPN_ERROR_UNSUPPORTED, PPN_NEXT(REJOIN),
            "%s is from PPN 0.1.0, whose machines must join again. To keep its VMs and images, "
            "run: {next} (see /usr/share/doc/ppn/reference/versions.md)",
            path);
    if (result == MORE_TABLES)
        return ppn_fail(failure, PPN_ERROR_VERSION,
                        "%s has tables that this ppn-node (" PPN_VERSION
                        ") does not know: upgrade ppn-node on this machine. Nothing was changed",
                        path);
    return result == SOUND ? PPN_OK : damaged(path, "its pages are inconsistent", failure);
}

static enum ppn_error check_pages(const char *directory, const char *path, bool durable,
                                  uint64_t max_bytes, struct ppn_failure *failure)
{
    /* Its standard error would show the messages of LMDB's assertions. */
    struct os_child_config config = {
        .fds = {{OS_CHILD_DEV_NULL, STDERR_FILENO}}, .fd_count = 1, .foreground = true};
    pid_t pid = os_child_fork(&config, NULL);
    if (pid == 0)
        visit_in_child(directory, durable, max_bytes);
    if (pid < 0)
        return os_fail(failure, "cannot check %s", path);
    return explain(os_child_wait(pid), path, failure);
}

enum ppn_error store_check(const char *directory, bool durable, uint64_t max_bytes,
                           struct ppn_failure *failure)
{
    _Static_assert(sizeof(void *) == 8, "the offsets are those of a 64-bit machine");
    char path[OS_PATH_MAX];
    bool filled = false;
    enum ppn_error error = os_path_join(path, sizeof path, directory, "data.mdb");
    if (error != PPN_OK)
        return ppn_fail(failure, error, "the path of the state directory is too long");
    /* Closed before LMDB opens the file: closing a second descriptor later would drop its locks. */
    int fd = open(path, O_RDWR | O_CLOEXEC | O_NOFOLLOW);
    if (fd < 0 && errno == ENOENT)
        return PPN_OK;
    if (fd < 0)
        return os_fail(failure, "cannot open %s", path);
    error = check_metas(fd, path, max_bytes, &filled, failure);
    close(fd);
    if (error == PPN_OK && filled)
        error = check_pages(directory, path, durable, max_bytes, failure);
    return error;
}
