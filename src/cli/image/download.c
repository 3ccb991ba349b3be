// SPDX-License-Identifier: ISC
#include "cli/image/download.h"

#include <errno.h>
#include <inttypes.h>
#include <sodium.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "cli/common/cli_print.h"
#include "cli/image/big_file.h"
#include "cli/image/disk_kind.h"
#include "cli/image/disk_work.h"
#include "cli/image/download_cache.h"
#include "cli/image/image_add.h"
#include "cli/image/published.h"
#include "lib/base/assert.h"
#include "lib/base/name.h"
#include "lib/base/number.h"
#include "lib/unpack/scratch_file.h"

enum { VALIDATOR_MAX = 256, BLOCK_BYTES = 256 * 1024, PAGE_START_BYTES = 512, KEY_BYTES = 16 };

#define SOURCE_SUFFIX ".source"

/* Why we stopped a transfer. */
enum stop {
    STOP_NONE,
    STOP_CHANGED,
    STOP_WEB_PAGE,
    STOP_NO_DISK,
    STOP_NO_SPACE,
    STOP_WRITE,
    STOP_OTHER_FILE
};

/* `part` is the partial download: the first `size` bytes of the file that `validator` and `total`
 * describe. Those two change only while the part is empty, and are stored beside it unless it is a
 * scratch file. */
struct transfer {
    struct cli *cli;
    struct cli_download *part;
    struct cli_http http;
    struct cli_progress progress;
    char name[CLI_CELL_MAX];
    char source_path[OS_PATH_MAX + sizeof(SOURCE_SUFFIX)];
    const char *checksum;
    uint64_t known_size; /* only for cli_download_known, which needs no validator */
    bool must_boot;
    char validator[VALIDATOR_MAX]; /* ETag or Last-Modified, or "" if the server sent neither */
    uint64_t total;                /* 0 if unknown */
    bool resumed;                  /* the part was written by more than one request */
    /* The state of the current request. */
    uint64_t offset;
    bool receiving;
    enum stop stop;
    int write_errno;
    uint64_t allowed;           /* for cli_file_write */
    struct ppn_failure refusal; /* the reason for STOP_NO_DISK */
};

static bool write_failed(struct transfer *transfer, int number)
{
    transfer->stop = STOP_WRITE;
    transfer->write_errno = number;
    return false;
}

static bool empty_part(struct transfer *transfer)
{
    transfer->part->size = transfer->offset = 0;
    transfer->resumed = false;
    if (ftruncate(transfer->part->fd, 0) != 0 || fsync(transfer->part->fd) != 0)
        return write_failed(transfer, errno);

    /* Other bytes at the same offsets need another key. */
    int error = transfer->part->scratch ? scratch_encrypt(transfer->part->fd) : 0;
    return error == 0 || write_failed(transfer, error);
}

static void load_source(struct transfer *transfer)
{
    char text[VALIDATOR_MAX + CLI_TEXT_MAX], *rest = NULL;
    struct stat about;
    if (os_file_read_text(transfer->source_path, text, sizeof(text)) != PPN_OK ||
        fstat(transfer->part->fd, &about) != 0)
        return;
    transfer->total = strtoull(text, &rest, 10);
    if (rest[0] == ' ' && ppn_text_copy(transfer->validator, VALIDATOR_MAX, rest + 1))
        transfer->part->size = (uint64_t)about.st_size;
}

static bool save_source(struct transfer *transfer)
{
    char text[VALIDATOR_MAX + CLI_TEXT_MAX];
    (void)snprintf(text, sizeof(text), "%" PRIu64 " %s\n", transfer->total, transfer->validator);
    enum ppn_error error =
        os_file_replace(transfer->source_path, ppn_slice(text, strlen(text)), 0600, NULL);
    return error == PPN_OK || write_failed(transfer, error == PPN_ERROR_NO_SPACE ? ENOSPC : EIO);
}

/* Returns a header of the response, or "". The next call overwrites it. */
static const char *header(const struct transfer *transfer, const char *name)
{
    struct curl_header *found = NULL;
    CURLHcode code = curl_easy_header(transfer->http.curl, name, 0, CURLH_HEADER, -1, &found);
    return code == CURLHE_OK ? found->value : "";
}

/* If-Range does not accept a weak ETag (RFC 9110, 13.1.5). */
static void read_validator(const struct transfer *transfer, char validator[static VALIDATOR_MAX])
{
    const char *value = header(transfer, "ETag");
    if (value[0] != '"')
        value = header(transfer, "Last-Modified");
    if (transfer->known_size != 0 || !ppn_text_copy(validator, VALIDATOR_MAX, value))
        validator[0] = '\0';
}

/* Some servers ignore If-Range, so the answer must itself show that it continues our part. */
static bool continues_part(struct transfer *transfer)
{
    char validator[VALIDATOR_MAX], start[2 * CLI_TEXT_MAX];
    read_validator(transfer, validator);
    const char *range = header(transfer, "Content-Range"), *slash = strchr(range, '/');
    uint64_t total = slash != NULL ? strtoull(slash + 1, NULL, 10) : 0;
    (void)snprintf(start, sizeof(start), "bytes %" PRIu64 "-", transfer->offset);
    if (transfer->offset == 0 || strncmp(range, start, strlen(start)) != 0 || total == 0 ||
        (transfer->total != 0 && total != transfer->total) ||
        (validator[0] != '\0' && strcmp(validator, transfer->validator) != 0)) {
        transfer->stop = STOP_CHANGED;
        return false;
    }
    transfer->total = total;
    transfer->resumed = true;
    return true;
}

static bool begin_part(struct transfer *transfer)
{
    curl_off_t length = -1;
    (void)curl_easy_getinfo(transfer->http.curl, CURLINFO_CONTENT_LENGTH_DOWNLOAD_T, &length);
    if (transfer->known_size != 0) {
        if (length > 0 && (uint64_t)length != transfer->known_size)
            transfer->stop = STOP_OTHER_FILE;
        return transfer->stop == STOP_NONE && empty_part(transfer);
    }
    transfer->total = length > 0 ? (uint64_t)length : 0;
    read_validator(transfer, transfer->validator);
    return empty_part(transfer) && (transfer->part->scratch || save_source(transfer));
}

static bool has_room(struct transfer *transfer)
{
    if (transfer->total <= transfer->part->size + cli_file_free_space(transfer->part->fd))
        return true;
    transfer->stop = STOP_NO_SPACE;
    return false;
}

static bool holds_web_page(const struct cli_download *part)
{
    char start[PAGE_START_BYTES];
    ssize_t size = scratch_pread(part->fd, start, sizeof(start), 0);
    return size > 0 && cli_is_web_page(ppn_slice(start, (size_t)size));
}

static bool may_be_disk(struct transfer *transfer)
{
    uint8_t head[DISK_HEAD_MAX] = {0};
    struct disk_sample sample = {ppn_slice(head, sizeof(head)), ppn_slice("", 0), sizeof(head)};
    if (scratch_pread(transfer->part->fd, head, sizeof(head), 0) != sizeof(head))
        return true; /* the next reader reports the error */
    if (disk_kind_check_head(sample.head, &transfer->refusal) != PPN_OK)
        return false;
    if (!transfer->must_boot || disk_kind_of(&sample) != DISK_RAW ||
        disk_has_boot_signature(&sample))
        return true;
    (void)ppn_fail(&transfer->refusal, PPN_ERROR_INVALID,
                   "it has no known format and no boot sector; check the URL. \"ppn image add URL "
                   "--no-boot-check\" adds it as a raw disk");
    return false;
}

/* Writes the bytes that the part does not have yet, because a scratch file can only be appended to.
 * Zeros at the end may be a hole, and count only once the file is resized. That fills the last block
 * of a scratch file, so such a file is resized only while its head arrives, and when it is complete. */
static int append(struct transfer *transfer, struct ppn_slice bytes)
{
    const struct cli_download *part = transfer->part;
    uint64_t start = transfer->offset;
    size_t repeated = ppn_min(part->size - start, bytes.size);
    if (repeated == bytes.size)
        return 0;

    int error =
        cli_file_write(part->fd, part->size,
                       ppn_slice(bytes.data + repeated, bytes.size - repeated), &transfer->allowed);
    bool resizes = bytes.data[bytes.size - 1] == 0 && (!part->scratch || start < DISK_HEAD_MAX);
    return error == 0 && resizes ? scratch_resize(part->fd, start + bytes.size) : error;
}

static bool store(struct transfer *transfer, struct ppn_slice bytes)
{
    struct cli_download *part = transfer->part;
    uint64_t start = transfer->offset, end = start + bytes.size;
    if (transfer->known_size != 0 && end > transfer->known_size) {
        transfer->stop = STOP_OTHER_FILE;
        return false;
    }
    int error = append(transfer, bytes);
    if (error != 0)
        return write_failed(transfer, error);
    transfer->offset = end;
    part->size = ppn_max(part->size, end);
    if (start < PAGE_START_BYTES && holds_web_page(part))
        transfer->stop = STOP_WEB_PAGE;
    else if (transfer->known_size == 0 && start < DISK_HEAD_MAX && end >= DISK_HEAD_MAX &&
             !may_be_disk(transfer))
        transfer->stop = STOP_NO_DISK;
    return transfer->stop == STOP_NONE;
}

/* A captive portal may answer instead of the server. Its page must not replace the partial
 * download. */
static bool begin_answer(struct transfer *transfer, struct ppn_slice start)
{
    if (cli_http_status(&transfer->http) == 206)
        return continues_part(transfer) && has_room(transfer);
    if (cli_is_web_page(start)) {
        transfer->stop = STOP_WEB_PAGE;
        return false;
    }
    return begin_part(transfer) && has_room(transfer);
}

static size_t on_bytes(char *bytes, size_t one, size_t count, void *context)
{
    struct transfer *transfer = context;
    size_t size = one * count;
    if (!transfer->receiving && !begin_answer(transfer, ppn_slice(bytes, size)))
        return 0;
    transfer->receiving = true;
    if (!store(transfer, ppn_slice(bytes, size)))
        return 0;
    char what[sizeof(transfer->name) + CLI_TEXT_MAX];
    (void)snprintf(what, sizeof(what), "Downloading %s", transfer->name);
    cli_progress_bytes(&transfer->progress, transfer->offset, transfer->total, what);
    return size;
}

static int on_tick(void *context, curl_off_t, curl_off_t, curl_off_t, curl_off_t)
{
    struct transfer *transfer = context;
    cli_progress_tick(&transfer->progress);
    return 0;
}

/* Without a validator only a checksum can show that the two pieces belong together. */
static bool can_resume(const struct transfer *transfer)
{
    return transfer->part->size > 1 &&
           (transfer->validator[0] != '\0' || transfer->checksum != NULL);
}

/* Requests the part's last byte again, so that a complete part needs no special case. */
static CURLcode request(struct transfer *transfer)
{
    char range[CLI_TEXT_MAX], condition[VALIDATOR_MAX + CLI_TEXT_MAX];
    CURL *curl = transfer->http.curl;
    struct curl_slist *headers = NULL;
    transfer->offset = can_resume(transfer) ? transfer->part->size - 1 : 0;
    transfer->receiving = false;
    transfer->stop = STOP_NONE;
    (void)snprintf(range, sizeof(range), "%" PRIu64 "-", transfer->offset);
    (void)snprintf(condition, sizeof(condition), "If-Range: %s", transfer->validator);
    if (transfer->offset > 0 && transfer->validator[0] != '\0')
        headers = curl_slist_append(NULL, condition);
    curl_easy_setopt(curl, CURLOPT_RANGE, transfer->offset > 0 ? range : NULL);
    curl_easy_setopt(curl, CURLOPT_HTTPHEADER, headers);
    curl_easy_setopt(curl, CURLOPT_BUFFERSIZE, (long)BLOCK_BYTES);
    curl_easy_setopt(curl, CURLOPT_WRITEFUNCTION, on_bytes);
    curl_easy_setopt(curl, CURLOPT_WRITEDATA, transfer);
    curl_easy_setopt(curl, CURLOPT_NOPROGRESS, 0L);
    curl_easy_setopt(curl, CURLOPT_XFERINFOFUNCTION, on_tick);
    curl_easy_setopt(curl, CURLOPT_XFERINFODATA, transfer);
    CURLcode result = curl_easy_perform(curl);
    curl_easy_setopt(curl, CURLOPT_HTTPHEADER, NULL);
    curl_slist_free_all(headers);
    cli_progress_clear(&transfer->progress);
    if (cli_http_status(&transfer->http) == 416)
        transfer->stop = STOP_CHANGED;
    if (result == CURLE_OK && transfer->receiving && transfer->part->size < transfer->total)
        return CURLE_PARTIAL_FILE; /* a server may send a smaller range than we asked for */
    return result;
}

static int stopped(const struct transfer *transfer)
{
    char needed[CLI_TEXT_MAX], left[CLI_TEXT_MAX];
    const char *path = transfer->part->path, *url = transfer->http.shown;
    if (transfer->known_size != 0 && transfer->stop == STOP_WRITE)
        return cli_http_fail(transfer->cli, "cannot write the download: %s",
                             strerror(transfer->write_errno));
    if (transfer->known_size != 0 && transfer->stop != STOP_NO_SPACE)
        return cli_http_fail(transfer->cli, "%s is not the expected file; try again later", url);
    int folder = (int)(strrchr(path, '/') - path);
    if (transfer->stop == STOP_WEB_PAGE)
        return cli_http_fail(transfer->cli,
                             "%s is a web page, not a disk. Open it in a browser and copy the link "
                             "to the file itself. This network may also require a login first",
                             url);
    if (transfer->stop == STOP_NO_DISK)
        return cli_http_fail(transfer->cli, "%s: %s", url, transfer->refusal.text);
    if (transfer->stop == STOP_CHANGED)
        return cli_http_fail(
            transfer->cli,
            "the server of %s sent a different range of bytes than was requested; use a mirror",
            url);
    if (transfer->stop == STOP_WRITE)
        return cli_http_fail(transfer->cli,
                             "cannot write the download to %.*s: %s. Free some space there, or set "
                             "TMPDIR to a folder on another disk",
                             folder, path,
                             transfer->write_errno == ENOSPC
                                 ? "No space left, apart from what PPN reserves for running VMs"
                                 : strerror(transfer->write_errno));
    cli_size_text(transfer->total - transfer->part->size, needed);
    cli_size_text(cli_file_free_space(transfer->part->fd), left);
    return cli_http_fail(
        transfer->cli,
        "not enough space for %s: it needs %s in %.*s, and %s is free apart from PPN's reserve for "
        "running VMs. Free some space there, or set TMPDIR to a folder on another disk",
        transfer->name, needed, folder, path, left);
}

static int give_up(struct transfer *transfer, CURLcode result)
{
    int code = transfer->stop != STOP_NONE
                   ? stopped(transfer)
                   : cli_http_failed(transfer->cli, &transfer->http, result);
    transfer->part->server_failed = transfer->stop != STOP_WRITE && transfer->stop != STOP_NO_SPACE;
    /* Deletes the partial download if the disk is full. A full disk does more harm than a repeated
     * download, because VMs may be stored on it. */
    if (transfer->stop == STOP_WRITE || transfer->stop == STOP_NO_DISK ||
        holds_web_page(transfer->part))
        (void)empty_part(transfer);
    return code;
}

static int complete_part(struct transfer *transfer)
{
    const struct cli_download *part = transfer->part;
    int error = part->scratch ? scratch_resize(part->fd, part->size) : 0;
    if (error == 0)
        return CLI_OK;

    (void)write_failed(transfer, error);
    return give_up(transfer, CURLE_WRITE_ERROR);
}

/* Giving up discards a scratch file, so one that can be resumed outlasts an outage. During an outage,
 * a router may answer with a page of its own. */
static bool awaits_server(const struct transfer *transfer, CURLcode result)
{
    bool started_over = transfer->receiving && !transfer->resumed;
    if (!transfer->part->scratch || !can_resume(transfer) || started_over)
        return false;
    if (transfer->stop != STOP_NONE)
        return transfer->stop == STOP_WEB_PAGE && !transfer->receiving;
    return cli_http_status(&transfer->http) == 0 || cli_http_is_transient(&transfer->http, result);
}

/* `retry` counts from 1. */
static void delay_retry(struct transfer *transfer, unsigned retry)
{
    unsigned delay_s = (unsigned)ppn_min((1U << ppn_min(retry, 16)) - 1, CLI_DOWNLOAD_DELAY_MAX_S);
    cli_progress_show(&transfer->progress, -1,
                      "The download was interrupted; trying again in %u s (retry %u of %d)",
                      delay_s, retry, CLI_DOWNLOAD_RETRIES);
    (void)sleep(delay_s);
}

/* Each round gets further than all earlier rounds, counts as a failure, or awaits the server. The
 * last kind never empties the part, and is limited unless it adds bytes. So the loop ends. */
static int fetch(struct transfer *transfer)
{
    uint64_t furthest = transfer->part->size;
    bool reached = false;
    for (unsigned failures = 0, retries = 0;;) {
        uint64_t before = transfer->part->size;
        CURLcode result = request(transfer);
        if (result == CURLE_OK && transfer->receiving)
            return complete_part(transfer);
        transfer->part->server_failed = result == CURLE_OK;
        if (result == CURLE_OK)
            return cli_http_fail(transfer->cli,
                                 "%s returned an empty file (status %ld); check the URL",
                                 transfer->http.shown, cli_http_status(&transfer->http));
        reached = reached || transfer->receiving;
        bool awaits = awaits_server(transfer, result);
        failures = transfer->part->size > furthest ? 0 : failures + !awaits;
        retries = (transfer->part->size > before ? 0 : retries) + awaits;
        furthest = transfer->part->size > furthest ? transfer->part->size : furthest;
        if (failures == CLI_DOWNLOAD_ATTEMPTS || retries > CLI_DOWNLOAD_RETRIES)
            return give_up(transfer, result);
        if (awaits) {
            delay_retry(transfer, retries);
            continue;
        }
        if (transfer->stop == STOP_CHANGED && empty_part(transfer))
            continue;
        /* Once data has arrived, an unreachable server means a network outage, so wait for it. */
        bool away = reached && cli_http_status(&transfer->http) == 0;
        bool waits =
            transfer->stop == STOP_NONE && (away || cli_http_is_transient(&transfer->http, result));
        bool mirror = (transfer->stop == STOP_NONE || transfer->stop == STOP_WEB_PAGE) &&
                      cli_http_was_redirected(&transfer->http, result);
        if (!waits && !mirror)
            return give_up(transfer, result);
        if (!waits) {
            cli_progress_show(&transfer->progress, -1, "A mirror failed; trying another");
            continue;
        }
        cli_progress_show(&transfer->progress, -1, "The download was interrupted; trying again");
        (void)sleep((1U << failures) - 1);
    }
}

static int fetch_and_check(struct transfer *transfer)
{
    char found[CLI_DIGEST_HEX_MAX + 1];
    for (bool first = true;; first = false) {
        int code = fetch(transfer);
        if (code != CLI_OK || transfer->checksum == NULL)
            return code;
        bool readable =
            cli_file_digest(transfer->part->fd, 0, transfer->part->size, strlen(transfer->checksum),
                            &transfer->progress, found) == 0;
        bool resumed = transfer->resumed;
        cli_progress_clear(&transfer->progress);
        if (readable && strcasecmp(found, transfer->checksum) == 0)
            return CLI_OK;
        (void)empty_part(transfer);
        if (!readable)
            return cli_http_fail(transfer->cli, "cannot read %s back; check that disk",
                                 transfer->part->path);
        transfer->part->server_failed = !first || !resumed;
        if (transfer->part->server_failed)
            return cli_http_fail(
                transfer->cli,
                "%s has the checksum %s, not %s. It is damaged, or another "
                "version, and was not added. Check the checksum, or try again later",
                transfer->http.shown, found, transfer->checksum);
        cli_progress_show(&transfer->progress, -1,
                          "The downloaded parts do not match; starting over");
    }
}

void cli_download_close(struct cli_download *download, bool keep)
{
    char source_path[OS_PATH_MAX + sizeof(SOURCE_SUFFIX)], size[CLI_TEXT_MAX];
    (void)snprintf(source_path, sizeof(source_path), "%s" SOURCE_SUFFIX, download->path);
    if (keep && download->reusable) {
        cli_size_text(download->size, size);
        (void)fprintf(stderr,
                      "The downloaded %s are kept, and the next try continues from there. If you "
                      "give up, delete %s\n",
                      size, download->path);
    } else if (!download->scratch) {
        (void)unlink(source_path);
        (void)unlink(download->path);
    }
    (void)close(download->fd);
    download->fd = -1;
}

static void open_cached(struct transfer *transfer, const char *url)
{
    struct cli_download *part = transfer->part;
    unsigned char key[KEY_BYTES];
    char file[2 * KEY_BYTES + 1];

    (void)crypto_generichash(key, sizeof(key), (const unsigned char *)url, strlen(url), NULL, 0);
    (void)sodium_bin2hex(file, sizeof(file), key, sizeof(key));
    part->fd = cli_cache_open(transfer->cli, file, part->path);
    if (part->fd < 0)
        return;

    (void)snprintf(transfer->source_path, sizeof(transfer->source_path), "%s" SOURCE_SUFFIX,
                   part->path);
    load_source(transfer);
}

/* The file has no name, so its path only tells messages the folder. */
static void open_scratch(struct transfer *transfer)
{
    struct cli_download *part = transfer->part;
    struct disk_work work = {.progress.cli = transfer->cli, .source = transfer->name};

    part->fd = disk_temporary(&work);
    PPN_ASSERT(part->fd < 0 || scratch_is_encrypted(part->fd));
    (void)snprintf(part->path, sizeof(part->path), "%.*s/download",
                   (int)(sizeof(part->path) - sizeof("/download")), work.folder);
}

int cli_download(struct cli *cli, const char *url, const struct cli_image_request *request,
                 struct cli_download *download)
{
    const char *checksum = request->sha256;
    struct transfer transfer = {.cli = cli,
                                .part = download,
                                .progress = {.cli = cli},
                                .checksum = checksum,
                                .must_boot = !request->unchecked};
    *download = (struct cli_download){.fd = -1, .scratch = request->encrypts};
    if (checksum != NULL && !cli_is_checksum(ppn_slice(checksum, strlen(checksum))))
        return cli_usage(cli, "a SHA-256 has 64 hexadecimal digits");
    int code = cli_http_open(cli, url, &transfer.http);
    if (code != CLI_OK)
        return code;
    cli_url_file_name(url, transfer.name, sizeof(transfer.name));
    if (download->scratch)
        open_scratch(&transfer);
    else
        open_cached(&transfer, url);
    code = CLI_FAILED;
    if (download->fd >= 0) {
        code = fetch_and_check(&transfer);
        download->reusable = !download->scratch && can_resume(&transfer);
        if (code != CLI_OK)
            cli_download_close(download, true);
    }
    curl_easy_cleanup(transfer.http.curl);
    return code;
}

int cli_download_known(struct cli *cli, const char *url, const char *checksum, uint64_t size,
                       int fd, long *status)
{
    off_t here = lseek(fd, 0, SEEK_END);
    struct cli_download part = {
        .fd = fd, .size = here > 0 ? (uint64_t)here : 0, .path = "./download"};
    struct transfer transfer = {.cli = cli,
                                .part = &part,
                                .progress = {.cli = cli},
                                .checksum = checksum,
                                .known_size = size,
                                .total = size};
    int code = cli_http_open(cli, url, &transfer.http);
    if (code == CLI_OK)
        code = fetch_and_check(&transfer);
    *status = transfer.http.curl != NULL ? cli_http_status(&transfer.http) : 0;
    curl_easy_cleanup(transfer.http.curl);
    return code;
}
