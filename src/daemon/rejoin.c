// SPDX-License-Identifier: ISC
#include "daemon/rejoin.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "lib/base/log.h"
#include "daemon/migrate.h"
#include "daemon/rejoin_internal.h"
#include "node/pool/old_identity.h"
#include "node/pool/settings.h"
#include "lib/os/os_file.h"
#include "lib/store/store.h"
#include "lib/store/store_reserve.h"

enum { MARK_BYTES = 64 * 1024, OLD_MAX = 1000 };

static enum ppn_error join(char path[static OS_PATH_MAX], const char *directory, const char *name,
                           struct ppn_failure *failure)
{
    enum ppn_error error = os_path_join(path, OS_PATH_MAX, directory, name);
    return error == PPN_OK
               ? PPN_OK
               : ppn_fail(failure, error, "the path of the state directory is too long");
}

enum ppn_error node_rejoin_begin(const char *state_dir, struct ppn_failure *failure)
{
    char mark[OS_PATH_MAX];
    enum ppn_error error = join(mark, state_dir, "rejoin", failure);
    if (error == PPN_OK)
        error = os_directory_make_all(state_dir, 0700, failure);
    if (error == PPN_OK)
        error = store_reserve_room(state_dir, MARK_BYTES, failure);
    if (error == PPN_OK)
        error = os_directory_make(mark, 0700, failure);
    return error == PPN_OK ? os_directory_sync(state_dir, failure) : error;
}

/* If the file is in the directory `mark` already, an earlier run moved it. */
static enum ppn_error set_aside(const char *state_dir, const char *mark, const char *name,
                                struct ppn_failure *failure)
{
    char from[OS_PATH_MAX], to[OS_PATH_MAX];
    enum ppn_error error = join(from, state_dir, name, failure);
    if (error == PPN_OK)
        error = join(to, mark, name, failure);
    if (error != PPN_OK || os_file_exists(to) || !os_file_exists(from))
        return error;
    if (rename(from, to) != 0)
        return os_fail(failure, "cannot move %s to %s", from, to);
    return PPN_OK;
}

static enum ppn_error set_all_aside(const char *state_dir, const char *mark,
                                    struct ppn_failure *failure)
{
    static const char *const names[] = {"keys", "view", "durable", "format"};
    char path[OS_PATH_MAX];
    int lock = -1;
    enum ppn_error error = join(path, state_dir, "lock", failure);
    if (error == PPN_OK)
        error = os_file_lock(path, &lock, failure);
    for (size_t i = 0; error == PPN_OK && i < sizeof(names) / sizeof(names[0]); i++)
        error = set_aside(state_dir, mark, names[i], failure);
    /* The move of the old store must be durable before a new store is created. */
    if (error == PPN_OK)
        error = os_directory_sync(mark, failure);
    if (error == PPN_OK)
        error = os_directory_sync(state_dir, failure);
    os_close(&lock);
    return error;
}

/* Reads the machine's name, labels and cordon from the old store. A damaged store, or one of a
 * newer version, is a common reason to rejoin and no error. The owner then sets the labels
 * again. */
static enum ppn_error read_old(struct os_loop *loop, const char *mark,
                               struct wire_settings *settings, struct ppn_failure *failure)
{
    char path[OS_PATH_MAX];
    struct store_config config = {.directory = mark};
    struct store *store = NULL;
    struct wire_settings old = {0};
    *settings = (struct wire_settings){0};
    enum ppn_error error = join(path, mark, "durable/data.mdb", failure);
    if (error != PPN_OK || !os_file_exists(path))
        return error;
    error = store_open(loop, &config, &store, failure);
    if (error == PPN_OK)
        error = node_settings_read(store, &old, failure);
    else if (error == PPN_ERROR_UNSUPPORTED)
        error = node_migrate_read_settings(mark, &old, failure);
    store_close(store);
    if (error == PPN_ERROR_NOT_FOUND)
        return PPN_OK;
    if (error == PPN_ERROR_CORRUPT || error == PPN_ERROR_VERSION || error == PPN_ERROR_IO) {
        ppn_log(PPN_LOG_WARN, "rejoin", "text=\"labels and cordon are lost\" cause=\"%s\"",
                failure->text);
        return PPN_OK;
    }
    memcpy(settings->name, old.name, sizeof(old.name));
    memcpy(settings->labels, old.labels, sizeof(old.labels));
    settings->label_count = old.label_count;
    settings->cordoned = old.cordoned;
    return error;
}

static enum ppn_error write_new(struct os_loop *loop, const char *state_dir,
                                const struct wire_settings *settings, struct ppn_failure *failure)
{
    struct store_config config = {.directory = state_dir};
    struct store *store = NULL;
    enum ppn_error error = store_open(loop, &config, &store, failure);
    if (error == PPN_OK)
        error = node_settings_write(store, settings, failure);
    store_close(store);
    return error;
}

enum ppn_error node_rejoin_old(const char *state_dir, char path[static OS_PATH_MAX],
                               struct ppn_failure *failure)
{
    for (int number = 1; number <= OLD_MAX; number++) {
        char name[32];
        (void)snprintf(name, sizeof(name), NODE_OLD_IDENTITY "%d", number);
        enum ppn_error error = join(path, state_dir, name, failure);
        if (error != PPN_OK || !os_file_exists(path))
            return error;
    }
    return ppn_fail(failure, PPN_ERROR_FULL,
                    "%s contains %d old identities: move some of them elsewhere", state_dir,
                    OLD_MAX);
}

static enum ppn_error change_identity(struct os_loop *loop, const char *state_dir,
                                      struct ppn_failure *failure)
{
    char mark[OS_PATH_MAX], old[OS_PATH_MAX];
    struct wire_settings settings;
    enum ppn_error error = join(mark, state_dir, "rejoin", failure);
    if (error != PPN_OK || !os_file_exists(mark))
        return error;
    error = set_all_aside(state_dir, mark, failure);
    if (error != PPN_OK)
        return error;
    error = read_old(loop, mark, &settings, failure);
    if (error == PPN_OK)
        error = write_new(loop, state_dir, &settings, failure);
    if (error == PPN_OK)
        error = node_rejoin_old(state_dir, old, failure);
    if (error != PPN_OK)
        return error;
    if (rmdir(mark) == 0) /* there was no identity */
        return os_directory_sync(state_dir, failure);
    if (rename(mark, old) != 0)
        return os_fail(failure, "cannot move %s to %s", mark, old);
    ppn_log(PPN_LOG_INFO, "rejoin", "text=\"new identity\" old=%s", old);
    return os_directory_sync(state_dir, failure);
}

enum ppn_error node_rejoin_finish(struct os_loop *loop, const char *state_dir,
                                  struct ppn_failure *failure)
{
    enum ppn_error error = change_identity(loop, state_dir, failure);
    return error == PPN_OK ? node_migrate_vms(state_dir, failure) : error;
}
