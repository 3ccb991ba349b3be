// SPDX-License-Identifier: ISC
#include "services/upgrade/release_file.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "lib/base/log.h"
#include "lib/model/disk.h"
#include "lib/os/os_sha256.h"
#include "lib/os/os_space.h"
#include "node/transfer/transfer.h"

enum { BLOCK_BYTES = 64 * 1024, UPLOAD_KEPT_S = 7 * 86400, TIMEOUT_S = 60, RETRY_S = 60 };

enum ppn_error release_file_check_space(const struct release_file *file, uint64_t bytes,
                                        struct ppn_failure *failure)
{
    if (os_directory_make(file->folder, 0700, failure) != PPN_OK)
        return failure->code;
    uint64_t lacking = ppn_disk_shortage_mib(PPN_WORK_UPLOAD, os_space_at(file->folder), bytes);
    if (lacking == 0)
        return PPN_OK;
    return ppn_fail(failure, PPN_ERROR_NO_SPACE,
                    "the disk does not have enough space for the release; free at least %llu MiB",
                    (unsigned long long)lacking);
}

enum ppn_error release_file_read(const struct release_file *file, const char *path,
                                 struct release_facts *facts, struct ppn_failure *failure)
{
    uint8_t block[BLOCK_BYTES];
    struct os_sha256 sha = {0};
    int fd = open(path, O_RDONLY | O_CLOEXEC);
    ssize_t got = fd >= 0 ? read(fd, block, sizeof(block)) : -1;
    enum ppn_error error =
        host_os_release_head(ppn_slice(block, got > 0 ? (size_t)got : 0), &facts->release, failure);
    os_sha256_begin(&sha);
    while (error == PPN_OK && got > 0 && !os_worker_stopping(file->worker)) {
        os_sha256_add(&sha, ppn_slice(block, (size_t)got));
        got = read(fd, block, sizeof(block));
    }
    if (got < 0 || (error == PPN_OK && got > 0))
        error = ppn_fail(failure, PPN_ERROR_IO, "%s cannot be read: %s", path, strerror(errno));
    facts->bytes = sha.size_bytes;
    os_sha256_end(&sha, &facts->release.hash);
    if (fd >= 0)
        (void)close(fd);
    return error;
}

void release_file_feed_path(const struct release_file *file,
                            const uint8_t hash[static ADMISSION_RELEASE_SIZE],
                            char path[static OS_PATH_MAX])
{
    char name[PPN_HEX_MAX];
    ppn_hex(hash, ADMISSION_RELEASE_SIZE, name);
    (void)snprintf(path, OS_PATH_MAX, "%s/%s", file->feed, name);
}

/* ---- the check ---- */

static bool is_approved(struct release_file *file, const char *path)
{
    struct ppn_failure failure;
    return file->checked.approval != 0 &&
           release_file_read(file, path, &file->found, &failure) == PPN_OK &&
           admission_release_is(&file->checked, &file->found.release.hash);
}

static void check(void *context)
{
    struct release_file *file = context;
    struct stat upload;
    char offered[OS_PATH_MAX];
    release_file_feed_path(file, file->checked.hash, offered);
    (void)rename(offered, file->path); /* it may not exist; it is hashed below */
    if (is_approved(file, file->upload) && rename(file->upload, file->path) == 0)
        return;
    if (stat(file->upload, &upload) == 0 && upload.st_mtime + UPLOAD_KEPT_S < time(NULL))
        (void)!os_file_remove(file->upload, NULL);
    if (is_approved(file, file->path) || os_worker_stopping(file->worker))
        return;
    file->found.bytes = 0;
    if (file->checked.approval == 0 || file->pulled)
        (void)!os_file_remove(file->path, NULL);
}

static void give_up(struct release_file *file, const struct ppn_failure *failure)
{
    file->failure = *failure;
    file->retry_at = ppn_after(os_now(file->flows->pool->loop), ppn_seconds(RETRY_S));
    ppn_log(PPN_LOG_WARN, "upgrade-fetch", "cause=\"%s\"", failure->text);
}

static void on_checked(void *context, bool cancelled)
{
    static const struct ppn_failure differs = {
        .code = PPN_ERROR_CORRUPT,
        .text = "the received file differs from the approved hash; upload it again"};
    struct release_file *file = context;
    file->checking = false;
    file->facts = file->found;
    if (file->pulled && file->facts.bytes == 0 && !cancelled)
        give_up(file, &differs);
    file->pulled = false;
}

/* ---- members ---- */

static struct ppn_hash key_for(const struct release_file *file, const struct ppn_node_id *puller)
{
    struct ppn_request_id id;
    memcpy(id.bytes, puller->bytes, sizeof(id.bytes));
    return node_transfer_key("os-release", &id, (uint32_t)file->checked.approval);
}

void release_file_offer(struct release_file *file, const struct ppn_node_id *member)
{
    struct ppn_hash key = key_for(file, member);
    struct ppn_failure failure;
    if (file->facts.bytes > 0)
        (void)!node_transfer_offer(file->flows->transfers, &key, member, file->path, &failure);
}

static void withdraw_offers(struct release_file *file)
{
    struct node_member member;
    for (uint32_t cursor = 0; node_member_next(file->flows->pool, &cursor, &member);) {
        struct ppn_hash key = key_for(file, &member.id);
        node_transfer_withdraw(file->flows->transfers, &key);
    }
}

static void on_progress(void *context, const struct node_pull_progress *progress)
{
    struct release_file *file = context;
    if (progress->total_bytes > 0)
        file->percent = (unsigned)(progress->done_bytes * 100 / progress->total_bytes);
}

static void on_pulled(void *context, const struct ppn_failure *failure)
{
    struct release_file *file = context;
    file->pull = NULL;
    file->pulled = failure == NULL;
    file->stale |= failure == NULL;
    if (failure != NULL && failure->code != PPN_ERROR_CANCELLED)
        give_up(file, failure);
}

bool release_file_may_pull(const struct release_file *file)
{
    return file->facts.bytes == 0 && file->pull == NULL && !file->checking && !file->stale &&
           ppn_due(file->retry_at, os_now(file->flows->pool->loop));
}

void release_file_pull(struct release_file *file, const struct ppn_node_id *from, uint64_t bytes)
{
    struct ppn_failure failure;
    struct stat part;
    uint64_t here = stat(file->path, &part) == 0 ? (uint64_t)part.st_size : 0;
    struct node_pull_config config = {.key = key_for(file, &file->flows->pool->identity.id),
                                      .from = *from,
                                      .path = file->path,
                                      .timeout = ppn_seconds(TIMEOUT_S),
                                      .max_bytes = HOST_RELEASE_MAX_BYTES,
                                      .size_bytes = bytes,
                                      .context = file,
                                      .progress = on_progress,
                                      .done = on_pulled};
    file->percent = 0;
    file->failure.code = PPN_OK;
    if (release_file_check_space(file, bytes > here ? bytes - here : 0, &failure) != PPN_OK ||
        node_pull_start(file->flows->transfers, &config, &file->pull, &failure) != PPN_OK)
        give_up(file, &failure);
}

/* ---- the owner ---- */

void release_file_follow(struct release_file *file, const struct admission_release *approved)
{
    bool other = approved->approval != file->checked.approval ||
                 memcmp(approved->hash, file->checked.hash, sizeof(approved->hash)) != 0;
    if (file->checking || !(other || (file->stale && file->facts.bytes == 0)))
        return;
    if (file->pull != NULL) {
        node_pull_cancel(file->pull);
        return;
    }
    withdraw_offers(file);
    file->checked = *approved;
    file->facts = file->found = (struct release_facts){0};
    file->retry_at = (struct ppn_instant){0};
    file->failure.code = PPN_OK;
    file->pulled &= !other;
    file->checking = os_worker_submit(file->worker, check, on_checked, file) == PPN_OK;
    file->stale = !file->checking;
}

const struct release_facts *release_file_of(const struct release_file *file, uint64_t approval)
{
    return file->facts.bytes > 0 && file->checked.approval == approval ? &file->facts : NULL;
}

enum ppn_error release_file_open(struct release_file *file, const struct node_flows *flows,
                                 struct ppn_failure *failure)
{
    file->flows = flows;
    file->stale = true;
    if (os_path_join(file->folder, sizeof(file->folder), flows->pool->options.state_dir,
                     "upgrade") != PPN_OK)
        return ppn_fail(failure, PPN_ERROR_TOO_BIG, "the path of the state directory is too long");
    (void)snprintf(file->path, sizeof(file->path), "%s/incoming", file->folder);
    (void)!os_file_remove(file->path, NULL);
    (void)snprintf(file->path, sizeof(file->path), "%s/release", file->folder);
    (void)snprintf(file->upload, sizeof(file->upload), "%s/upload", file->folder);
    (void)snprintf(file->feed, sizeof(file->feed), "%s/feed", file->folder);
    return os_worker_open(flows->pool->loop, 1, &file->worker, failure);
}

void release_file_close(struct release_file *file)
{
    node_pull_forget(file->pull);
    if (file->worker != NULL)
        os_worker_close(file->worker);
}
