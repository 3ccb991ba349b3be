// SPDX-License-Identifier: ISC
#include "services/upgrade/feed_check.h"

#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#include "lib/base/log.h"
#include "lib/base/number.h"
#include "lib/input/file_name.h"
#include "lib/os/os_child.h"
#include "lib/os/os_process.h"
#include "lib/os/os_time_text.h"
#include "services/upgrade/release_check.h"
#include "services/upgrade/upgrade_state.h"

enum { FETCH_S = 90, CAUSE_MAX = 600, RECORD_FIELDS_MAX = 4096 };

/* ---- what this member shares ---- */

static void on_shared(void *context, const struct ppn_failure *failure)
{
    struct node_upgrade *upgrade = context;
    upgrade->check.storing = false;
    if (failure == NULL)
        return;
    upgrade->check.download_next = false;
    upgrade->check.share_at =
        ppn_after(os_now(upgrade->flows->pool->loop), ppn_seconds(FEED_PAUSE_S));
    ppn_log(PPN_LOG_WARN, "feed-record", "cause=\"%s\"", failure->text);
}

/* Takes ownership of the fields, and merges them into this member's setting. */
static void share(struct node_upgrade *upgrade, const char *kind, json_t *fields)
{
    char name[NODE_SHARED_NAME_MAX];
    struct node_shared *shared = upgrade->flows->shared;
    struct ppn_failure failure = {.text = "out of memory"};
    (void)feed_setting_name(kind, &upgrade->flows->pool->identity.id, name);
    json_auto_t *before = json_deep_copy(node_shared_get(shared, name));
    (void)json_object_update_missing(fields, before);
    upgrade->check.storing = true;
    if (fields == NULL || node_shared_set(shared, name, fields, NODE_SHARED_ALL, on_shared, upgrade,
                                          &failure) != PPN_OK)
        on_shared(upgrade, &failure);
    json_decref(fields);
}

static void share_packages(struct node_upgrade *upgrade)
{
    char name[NODE_SHARED_NAME_MAX], hash[PPN_HEX_MAX], path[OS_PATH_MAX];
    uint8_t *lines = NULL;
    size_t size = 0;
    (void)feed_setting_name("runs", &upgrade->flows->pool->identity.id, name);
    ppn_hex(upgrade->running.hash.bytes, PPN_HASH_SIZE, hash);
    if (upgrade->running.format == 0 ||
        ppn_json_is(node_shared_get(upgrade->flows->shared, name), "release", hash))
        return;
    /* only a lab has this file */
    (void)snprintf(path, sizeof(path), "%s/packages", upgrade->folder);
    (void)!os_file_read(os_file_exists(path) ? path : "/usr/lib/ppn-os/packages", FEED_MAX, &lines,
                        &size, NULL);
    share(upgrade, "runs",
          json_pack("{ss sI so}", "release", hash, "built",
                    (json_int_t)upgrade->running.built_unix_s, "packages",
                    feed_packages(ppn_slice(lines, size))));
    free(lines);
}

static uint64_t part_bytes(const struct feed_check *check)
{
    struct stat part;
    return stat(check->part, &part) == 0 ? (uint64_t)part.st_size : 0;
}

/* Each change is written on all members, so a download reports its progress only a few times. That
 * also holds when two members download at once, as after a partition. */
static void share_progress(struct node_upgrade *upgrade, const struct feed_view *view)
{
    enum { STEPS = 25 };
    struct node_shared *shared = upgrade->flows->shared;
    uint64_t step = ppn_json_count(view->feed->release, "bytes") / STEPS + 1;
    uint64_t bytes = part_bytes(&upgrade->check) / step * step;
    json_auto_t *value = json_pack("{sI}", view->hash, (json_int_t)bytes);
    bool changed = bytes != upgrade->check.shared_bytes;
    upgrade->check.shared_bytes = bytes;
    if (changed && bytes != ppn_json_count(node_shared_get(shared, FEED_BYTES_SETTING), view->hash))
        (void)!node_shared_set(shared, FEED_BYTES_SETTING, value, NODE_SHARED_ALL, NULL, NULL,
                               NULL);
}

/* Sets the download's paths for this release, and returns how much of it is on this machine. */
static enum feed_held locate(struct node_upgrade *upgrade, const struct ppn_hash *hash)
{
    const struct release_file *file = &upgrade->file;
    struct feed_check *check = &upgrade->check;
    release_file_feed_path(file, hash->bytes, check->path);
    (void)snprintf(check->part, sizeof(check->part), "%s.part", check->path);
    if (os_file_exists(check->path) ||
        (admission_release_is(&file->checked, hash) && (file->checking || file->facts.bytes > 0)))
        return FEED_HELD_COMPLETE;
    return part_bytes(check) > 0 ? FEED_HELD_PART : FEED_HELD_NOT;
}

/* Writes this member's record. `taken` is the feed that has just been accepted, or NULL. The count
 * of failures is not reset until the download is complete. */
static void record(struct node_upgrade *upgrade, const struct feed *taken, enum feed_fault fault,
                   const char *why)
{
    struct feed_view view;
    char cause[CAUSE_MAX];
    feed_view(upgrade, &view);
    /* the owner has changed the feed, or asked for a new check */
    if (view.request != upgrade->check.request)
        return;
    const struct feed *feed = taken != NULL ? taken : view.feed;
    uint64_t number = view.duty.last.number + 1;
    uint32_t failures = fault != FEED_GOOD ? view.own.failures + 1 : 0;
    if (taken != NULL && view.duty.lacks_file && ppn_hash_equal(&taken->hash, &view.feed->hash))
        failures = view.own.failures;
    (void)snprintf(cause, sizeof(cause), "%.*s", (int)strcspn(why, "\n"), why);
    input_clean(cause);
    ppn_log(fault != FEED_GOOD ? PPN_LOG_WARN : PPN_LOG_INFO, "feed-check",
            "sequence=%llu cause=\"%s\"", (unsigned long long)feed->head.sequence, cause);
    upgrade->check.download_next = taken != NULL;
    share(upgrade, "record",
          json_pack("{sI sI sI sI sI si ss so si sO*}", "number", (json_int_t)number, "request",
                    (json_int_t)view.request, "time", (json_int_t)view.now_unix_s, "heard",
                    (json_int_t)(taken != NULL ? view.now_unix_s : view.heard_unix_s), "failures",
                    (json_int_t)failures, "fault", (int)fault, "cause", cause, "release",
                    ppn_json_hex(&feed->hash, PPN_HASH_SIZE), "held",
                    (int)locate(upgrade, &feed->hash), "feed", feed->file));
}

/* ---- ppn download ---- */

/* Downloads the release into `fd`, or the feed if `fd` is -1. The environment may name a proxy. */
static enum ppn_error spawn(struct node_upgrade *upgrade, const struct feed_view *view, int fd,
                            os_child_exit_fn *on_exit, struct ppn_failure *failure)
{
    char program[OS_PROGRAM_MAX], bytes[sizeof("18446744073709551615")];
    const json_t *release = view->feed->release;
    os_process_program("ppn", program);
    (void)snprintf(bytes, sizeof(bytes), "%llu",
                   (unsigned long long)ppn_json_count(release, "bytes"));
    const char *url = ppn_json_text(view->setting, "url");
    const char *link = fd >= 0 ? ppn_json_text(release, "url") : NULL;
    const char *const argv[] = {program, "download", "--", url, link, view->hash, bytes, NULL};
    struct os_child_config config = {.argv = argv,
                                     .environment = (const char *const *)environ,
                                     .fds = {{fd, STDOUT_FILENO}},
                                     .fd_count = fd >= 0,
                                     .keeps_end = true,
                                     .ends_with_us = true,
                                     .death_signal = SIGKILL,
                                     .timeout = ppn_seconds(fd >= 0 ? 0 : FETCH_S),
                                     .stall = ppn_seconds(fd >= 0 ? OS_STALL_WINDOW_S : 0)};
    os_child_as_nobody(&config);
    return os_child_spawn(upgrade->flows->pool->loop, &config, on_exit, upgrade,
                          &upgrade->check.child, failure);
}

static const char *cause_of(const struct os_child_result *result)
{
    static const char prefix[] = "ppn download: ";
    const char *line = NULL, *rest = result->err.size > 0 ? (const char *)result->err.data : "";
    while ((rest = strstr(rest, prefix)) != NULL) /* after two attempts, the last one counts */
        line = rest++;
    if (result->error == PPN_ERROR_TIMEOUT)
        return "the server is too slow, or does not answer";
    return line != NULL ? line + strlen(prefix) : result->text;
}

/* ---- the feed ---- */

/* People often enter the address of the download site, which serves a web page or an error. */
static void record_no_feed(struct node_upgrade *upgrade, enum feed_fault fault, const char *why)
{
    char cause[CAUSE_MAX];
    struct feed_view view;
    feed_view(upgrade, &view);

    bool may_be_site =
        view.feed->head.sequence == 0 && strstr(ppn_json_text(view.setting, "url"), ".txt") == NULL;
    (void)snprintf(cause, sizeof(cause), "%.*s%s", (int)strcspn(why, "\n"), why,
                   may_be_site ? ". If this is the address of a download site, add /feed.txt" : "");
    record(upgrade, NULL, fault, cause);
}

static void evaluate(struct node_upgrade *upgrade, struct ppn_slice bytes)
{
    static const char *const causes[FEED_FAULTS] = {
        [FEED_GOOD] = "",
        [FEED_MALFORMED] = "the server sends no feed, or only a part of one; check the address",
        [FEED_FORGED] = "it was changed, or is not signed with the key that the pool follows",
        [FEED_EXPIRED] = "it has expired, if today is ",
        [FEED_OLDER] = "it is older than one that the pool has seen",
        [FEED_CLOCK] = "it was signed in the future, so a clock is wrong; the pool's says ",
        [FEED_FORMAT] = "its format is too new; upgrade once with the release's file"};
    char cause[CAUSE_MAX];
    struct feed_view view;
    struct feed feed;
    feed_view(upgrade, &view);
    json_auto_t *file = json_stringn((const char *)bytes.data, bytes.size);
    bool fits =
        json_dumpb(file, NULL, 0, JSON_ENCODE_ANY) < NODE_SHARED_VALUE_MAX - RECORD_FIELDS_MAX;
    enum feed_fault fault = feed_read(fits ? file : NULL, &upgrade->feed.key, &feed);
    if (fault == FEED_GOOD)
        fault = feed_evaluate(bytes, &feed.head, &view.feed->head, view.now_unix_s);
    bool dated = fault == FEED_EXPIRED || fault == FEED_CLOCK;
    (void)snprintf(cause, sizeof(cause), "%s%s", causes[fault],
                   dated ? os_time_text((int64_t)view.now_unix_s * 1000, OS_TIME_DAY).text : "");
    if (bytes.size > FEED_MAX || !fits)
        (void)snprintf(
            cause, sizeof(cause),
            "it is too large, because the limit for a feed is %d KiB; check the address, "
            "or ask its publisher to shorten the release notes",
            FEED_MAX >> 10);
    if (feed.mistake[0] != '\0')
        (void)snprintf(cause, sizeof(cause), "it is correctly signed, but %s; tell its publisher",
                       feed.mistake);

    if (fault == FEED_MALFORMED && feed.mistake[0] == '\0')
        record_no_feed(upgrade, fault, cause);
    else
        record(upgrade, fault == FEED_GOOD ? &feed : NULL, fault, cause);
    feed_clear(&feed);
}

static void on_fetched(void *context, const struct os_child_result *result)
{
    struct node_upgrade *upgrade = context;
    upgrade->check.child = NULL;
    if (os_child_ok(result))
        evaluate(upgrade, result->out);
    else
        record_no_feed(upgrade, FEED_UNREACHABLE, cause_of(result));
}

/* ---- the release ---- */

/* The hash is computed again, because the program that talked to the server is not trusted. */
static void verify(void *context)
{
    struct node_upgrade *upgrade = context;
    struct feed_check *check = &upgrade->check;
    struct ppn_failure *failure = &check->failure;
    struct release_facts facts;
    const struct host_os_release *is = &facts.release, *expected = &check->expected;
    if (release_file_read(&upgrade->file, check->part, &facts, failure) != PPN_OK)
        return;
    int fd = open(check->part, O_RDONLY | O_CLOEXEC);
    if (fd < 0 || is->format != 1 || !ppn_hash_equal(&is->hash, &expected->hash) ||
        strcmp(is->version, expected->version) != 0 || is->built_unix_s != expected->built_unix_s ||
        is->packages_unix_s != expected->packages_unix_s || release_check(fd, failure) != PPN_OK)
        (void)ppn_fail(
            failure, PPN_ERROR_INVALID,
            "the file is damaged, or not the release that the feed describes; tell its publisher");
    else if (fsync(fd) != 0 || rename(check->part, check->path) != 0)
        (void)os_fail(failure, "the release cannot be stored");
    os_close(&fd);
}

static void end_download(void *context, bool cancelled)
{
    struct node_upgrade *upgrade = context;
    const struct ppn_failure *failure = &upgrade->check.failure;
    enum feed_fault fault = failure->code == PPN_ERROR_NO_SPACE ? FEED_NO_SPACE : FEED_DOWNLOAD;
    upgrade->check.verifying = false;
    upgrade->file.stale |= failure->code == PPN_OK; /* it may have been approved already */
    if (!cancelled && !os_worker_stopping(upgrade->file.worker))
        record(upgrade, NULL, failure->code == PPN_OK ? FEED_GOOD : fault, failure->text);
}

static enum ppn_error check_free_space(struct node_upgrade *upgrade)
{
    struct feed_check *check = &upgrade->check;
    uint64_t bytes = ppn_json_count(upgrade->feed.newest.release, "bytes");
    return release_file_check_space(&upgrade->file, bytes - ppn_min(bytes, part_bytes(check)),
                                    &check->failure);
}

static void on_downloaded(void *context, const struct os_child_result *result)
{
    struct node_upgrade *upgrade = context;
    upgrade->check.child = NULL;
    if (os_child_ok(result))
        upgrade->check.verifying =
            os_worker_submit(upgrade->file.worker, verify, end_download, upgrade) == PPN_OK;
    else if (check_free_space(upgrade) != PPN_OK)
        end_download(upgrade, false);
    else
        record(upgrade, NULL, FEED_DOWNLOAD, cause_of(result));
}

static void download(struct node_upgrade *upgrade, const struct feed_view *view)
{
    struct feed_check *check = &upgrade->check;
    struct ppn_failure *failure = &check->failure;
    const json_t *release = view->feed->release;
    int fd = -1;
    *failure = (struct ppn_failure){0};
    check->expected =
        (struct host_os_release){.hash = view->feed->hash,
                                 .built_unix_s = ppn_json_count(release, "built"),
                                 .packages_unix_s = ppn_json_count(release, "packages_date")};
    (void)ppn_text_copy(check->expected.version, HOST_OS_VERSION_MAX + 1,
                        ppn_json_text(release, "version"));
    if (locate(upgrade, &view->feed->hash) == FEED_HELD_COMPLETE ||
        check_free_space(upgrade) != PPN_OK ||
        os_directory_make(upgrade->file.feed, 0700, failure) != PPN_OK ||
        os_file_open_beneath(upgrade->file.feed, strrchr(check->part, '/') + 1, O_RDWR | O_CREAT,
                             0600, &fd, failure) != PPN_OK ||
        spawn(upgrade, view, fd, on_downloaded, failure) != PPN_OK)
        end_download(upgrade, false);
    os_close(&fd);
}

/* Keeps the feed's release and the approved one. A partial download is kept as long as no member
 * has the complete file. */
static bool sweep(void *context, const char *name)
{
    struct node_upgrade *upgrade = context;
    struct feed_view view;
    char approved[PPN_HEX_MAX];
    feed_view(upgrade, &view);
    ppn_hex(upgrade->approved.hash, ADMISSION_RELEASE_SIZE, approved);
    bool wanted = strncmp(name, view.hash, strlen(approved)) == 0 &&
                  (strchr(name, '.') == NULL || view.state != FEED_READY);
    if (!wanted && strcmp(name, approved) != 0 && (view.setting == NULL || view.state != FEED_NONE))
        (void)!os_directory_remove(upgrade->file.feed, name, NULL);
    return true;
}

/* ---- when ---- */

static void work(struct node_upgrade *upgrade, const struct feed_view *view, struct ppn_instant now)
{
    struct feed_check *check = &upgrade->check;
    bool resumes = check->request == 0 && view->own.number == view->duty.last.number;
    bool urgent = resumes || (view->duty.asked && check->request != view->request);
    bool downloads = check->download_next && view->duty.lacks_file;
    int64_t wait_s = feed_wait_s(&view->duty, urgent, view->now_unix_s);
    /* If the owner approves a withdrawn release after all, they need not wait for the next
     * check. */
    check->download_next = view->state == FEED_WITHDRAWN && view->duty.rank == 0;
    if (!check->was_due || check->rank != view->duty.rank ||
        check->number != view->duty.last.number)
        check->due_since = now;
    check->was_due = wait_s >= 0;
    check->rank = view->duty.rank;
    check->number = view->duty.last.number;
    if (downloads) {
        download(upgrade, view);
    } else if (wait_s >= 0 && ppn_due(ppn_after(check->due_since, ppn_seconds(wait_s)), now)) {
        check->request = view->request;
        check->due_since = now;
        if (spawn(upgrade, view, -1, on_fetched, &check->failure) != PPN_OK)
            record(upgrade, NULL, FEED_UNREACHABLE, check->failure.text);
    }
}

void feed_check_step(struct node_upgrade *upgrade)
{
    const struct node_pool *pool = upgrade->flows->pool;
    struct feed_check *check = &upgrade->check;
    struct ppn_instant now = os_now(pool->loop);
    struct feed_view view;
    feed_view(upgrade, &view);
    if (view.request != check->request) {
        os_child_kill(check->child);
        check->child = NULL;
        check->download_next = false;
    }
    if (check->child != NULL && view.state == FEED_DOWNLOADING)
        share_progress(upgrade, &view);
    else
        check->shared_bytes = UINT64_MAX;
    if (check->child != NULL || check->storing || check->verifying || upgrade->file.checking)
        return;
    (void)!os_directory_each(upgrade->file.feed, sweep, upgrade, NULL);
    if (view.request == 0 || !node_shared_trusted(pool, &pool->identity.id) ||
        !(node_shared_synced(upgrade->flows->shared) || node_settled(pool))) {
        check->was_due = false;
        return;
    }
    bool lost = view.own.held == FEED_HELD_COMPLETE &&
                locate(upgrade, &view.feed->hash) != FEED_HELD_COMPLETE;
    if (lost && ppn_due(check->share_at, now))
        share(upgrade, "record", json_pack("{si}", "held", FEED_HELD_NOT));
    else if (upgrade->feed.erased && ppn_due(check->share_at, now))
        share(upgrade, "record", json_pack("{sO}", "feed", view.feed->file));
    else if (ppn_due(check->share_at, now))
        share_packages(upgrade);
    if (!check->storing)
        work(upgrade, &view, now);
}

void feed_check_close(struct node_upgrade *upgrade)
{
    os_child_kill(upgrade->check.child);
    node_shared_forget(upgrade->flows->shared, upgrade);
    feed_clear(&upgrade->feed.newest);
}
