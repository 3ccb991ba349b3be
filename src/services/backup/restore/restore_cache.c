// SPDX-License-Identifier: ISC
#include "services/backup/restore/restore_cache.h"

#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "lib/base/json.h"
#include "lib/model/disk.h"
#include "lib/os/os_clock.h"
#include "lib/os/os_file.h"
#include "lib/os/os_space.h"
#include "node/pool/shared_settings.h"
#include "services/backup/core/backup_verify.h"
#include "services/backup/destination/restic.h"
#include "services/backup/state/flow.h"

#define PREFIX "backup-unfinished/"

enum { SWEEP_S = 10, FILES_MAX = 256, FILE_MIN_BYTES = 32 * 1024 * 1024 };

struct node_restore_cache {
    const struct node_backups *backups;
    char folder[NODE_PATH_MAX + 32];
    char setting[sizeof(PREFIX) + PPN_HEX_MAX];
    struct os_timer timer; /* it runs only while there are files */
};

struct sweep {
    const char *folder;
    bool deletes_all, deleted;
    json_t *kept; /* the size of each backup's cached disk */
};

static bool sweep_file(void *context, const char *name)
{
    struct sweep *sweep = context;
    char path[OS_PATH_MAX];
    struct stat about;
    if (os_path_join(path, sizeof(path), sweep->folder, name) != PPN_OK || lstat(path, &about) != 0)
        return true;

    if (sweep->deletes_all || json_object_size(sweep->kept) == FILES_MAX ||
        backup_has_passed(os_clock_wall().unix_ms, about.st_mtime * 1000, NODE_RESTORE_CACHE_S))
        sweep->deleted |= os_delete(path, NULL) == PPN_OK;
    else
        (void)ppn_json_put(sweep->kept, name, json_integer(about.st_blocks * S_BLKSIZE));
    return true;
}

/* Deletes files as needed, and publishes the remaining ones. Returns whether it deleted any. */
static bool sweep_folder(struct node_restore_cache *cache, bool deletes_all)
{
    struct node_shared *shared = cache->backups->shared;
    json_auto_t *kept = json_object();
    struct sweep sweep = {cache->folder, deletes_all, false, kept};
    struct ppn_failure failure = {0};
    (void)!os_directory_each(cache->folder, sweep_file, &sweep, NULL);

    const json_t *published = node_shared_get(shared, cache->setting);
    if (json_object_size(kept) + json_object_size(published) > 0 && !json_equal(kept, published))
        (void)!node_shared_set(shared, cache->setting, kept, NODE_SHARED_PRIVATE, NULL, NULL,
                               &failure);

    if (json_object_size(kept) > 0 || failure.code != PPN_OK)
        os_timer_after(&cache->timer, ppn_seconds(SWEEP_S));
    return sweep.deleted;
}

static void on_timer(void *context)
{
    struct node_restore_cache *cache = context;
    bool lacks_space = ppn_disk_allowance(PPN_WORK_UPLOAD, os_space_at(cache->folder)) == 0;

    (void)sweep_folder(cache, lacks_space);
}

bool node_restore_cache_clear(struct node_restore_cache *cache)
{
    return sweep_folder(cache, true);
}

struct paths {
    char cached[OS_PATH_MAX], disk[OS_PATH_MAX];
};

static bool find_paths(const struct node_restore_cache *cache, const char *backup,
                       const char *folder, struct paths *paths)
{
    return restic_id_valid(backup) &&
           os_path_join(paths->cached, OS_PATH_MAX, cache->folder, backup) == PPN_OK &&
           os_path_join(paths->disk, OS_PATH_MAX, folder,
                        vm_manifest_file_name(VM_MANIFEST_DISK)) == PPN_OK;
}

static bool move(struct node_restore_cache *cache, const char *from, const char *to)
{
    if (renameat2(AT_FDCWD, from, AT_FDCWD, to, RENAME_NOREPLACE) != 0)
        return false;

    (void)sweep_folder(cache, false);
    return true;
}

bool node_restore_cache_put(struct node_restore_cache *cache, const char *backup,
                            const char *folder)
{
    struct paths paths;
    struct stat about;

    return find_paths(cache, backup, folder, &paths) && lstat(paths.disk, &about) == 0 &&
           about.st_size >= FILE_MIN_BYTES &&
           os_directory_make_all(cache->folder, 0700, NULL) == PPN_OK &&
           move(cache, paths.disk, paths.cached);
}

bool node_restore_cache_take(struct node_restore_cache *cache, const char *backup,
                             const char *folder)
{
    struct paths paths;
    return find_paths(cache, backup, folder, &paths) && move(cache, paths.cached, paths.disk);
}

uint64_t node_restore_cache_bytes(const struct node_backups *backups,
                                  const struct ppn_node_id *node, const char *backup)
{
    struct node_shared_entry entry;
    uint64_t bytes = 0;

    for (uint32_t cursor = 0; node_shared_next(backups->shared, PREFIX, &cursor, &entry);) {
        if ((node != NULL && !ppn_node_id_equal(node, &entry.signer)) ||
            !node_shared_trusted(backups->flows->pool, &entry.signer))
            continue;

        json_auto_t *files = json_deep_copy(entry.value); /* jansson cannot iterate over a const */
        for (void *at = json_object_iter(files); at != NULL; at = json_object_iter_next(files, at))
            if (backup == NULL || strcmp(backup, json_object_iter_key(at)) == 0)
                bytes += ppn_json_count(files, json_object_iter_key(at));
    }
    return bytes;
}

struct node_restore_cache *node_restore_cache_open(const struct node_backups *backups)
{
    const struct node_pool *pool = backups->flows->pool;
    struct node_restore_cache *cache = calloc(1, sizeof(*cache));
    char id[PPN_HEX_MAX];
    if (cache == NULL)
        return NULL;

    cache->backups = backups;
    ppn_hex(pool->identity.id.bytes, PPN_ID_SIZE, id);
    (void)snprintf(cache->setting, sizeof(cache->setting), PREFIX "%.16s", id);
    (void)snprintf(cache->folder, sizeof(cache->folder), "%s/backup/unfinished",
                   pool->options.state_dir);

    os_timer_init(&cache->timer, pool->loop, on_timer, cache);
    os_timer_after(&cache->timer, ppn_seconds(SWEEP_S));
    return cache;
}

void node_restore_cache_close(struct node_restore_cache *cache)
{
    if (cache != NULL)
        os_timer_stop(&cache->timer);
    free(cache);
}
