// SPDX-License-Identifier: ISC
#include "cli/image/image_add.h"

#include <strings.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <unistd.h>

#include "cli/common/cli_advice.h"
#include "cli/image/disk_convert.h"
#include "cli/image/disk_folder.h"
#include "cli/image/disk_snapshots.h"
#include "cli/image/disk_unpack.h"
#include "cli/image/download.h"
#include "cli/image/image_stream.h"
#include "cli/image/import_plan.h"
#include "lib/base/step.h"
#include "lib/image/image_format.h"

enum { QUICK_BYTES = 1024 * 1024 }; /* the node refuses a file this small without delay */

/* Checks first that the node answers, so that no conversion is wasted. Returns the exit code. */
static int node_answers(struct cli *cli)
{
    int code = CLI_OK;
    json_t *answer = cli_call(cli, API_GET, "/v1/status", NULL, NULL, &code);
    json_decref(answer);
    return answer != NULL ? CLI_OK : code;
}

static void add_parameter(char *query, size_t capacity, const char *key, const char *value)
{
    size_t size = strlen(query);
    if (value != NULL)
        (void)snprintf(query + size, capacity - size, "%c%s=%.64s", size == 0 ? '?' : '&', key,
                       value);
}

static int upload(struct cli *cli, struct disk_work *work, const struct disk_file *file,
                  const struct cli_image_request *request)
{
    char target[CLI_IMAGE_TARGET_MAX], query[CLI_IMAGE_TARGET_MAX / 2] = "";
    add_parameter(query, sizeof(query), "sha256", request->sha256);
    add_parameter(query, sizeof(query), "firmware", request->firmware);
    add_parameter(query, sizeof(query), "boot", request->unchecked ? "unchecked" : NULL);
    if (!cli_target(target, sizeof(target), "images", request->name, query))
        return cli_usage(cli, "the name is too long");
    (void)lseek(file->fd, (off_t)file->start, SEEK_SET);
    struct ppn_failure why = {0};
    json_auto_t *ovf = import_plan_ovf_fields(&work->ovf);
    int code = cli_image_stream(cli, API_PUT, target, file->fd, file->size, ovf, &why);
    work->curable = why.code != PPN_ERROR_INVALID || why.advice.cause == PPN_CAUSE_CANNOT_BOOT;
    return code;
}

static bool examine(struct disk_work *work, enum disk_kind *kind)
{
    struct disk_probe probe;
    struct ppn_failure failure;
    if (!disk_probe(work, &work->file, &probe))
        return false;
    *kind = probe.kind;
    if (!(work->unchecked && probe.kind != DISK_FOREIGN) && !disk_is_no_companion(work, &probe))
        return false;
    /* A flat extent is uploaded as a raw disk, so the check before a conversion would miss it. */
    if (probe.kind == DISK_RAW &&
        disk_name_ends(work->path != NULL ? work->path : work->file.name, "-flat.vmdk") &&
        !disk_check_no_snapshots(work))
        return false;
    if (disk_kind_check(&probe.sample, &failure) != PPN_OK)
        return DISK_FAIL(work, "%s", failure.text);
    if (probe.kind == DISK_RAW && work->file.size % DISK_SECTOR != 0 &&
        work->file.size > QUICK_BYTES)
        return DISK_FAIL(
            work, "%s",
            disk_has_boot_signature(&probe.sample)
                ? DISK_CUT_OFF
                : "it is not a qcow2, VMDK, VHD, VHDX, VDI or OVA file, or a raw disk (whose size "
                  "is a multiple of 512 bytes); it may be cut off or encrypted");
    if (work->choice == NULL || disk_kind_is_packed(probe.kind))
        return true;
    work->curable = true;
    return DISK_FAIL(work, "it holds no disk \"%s\" to choose; leave out %s", work->choice,
                     disk_choice_option(work));
}

static bool has_checksum(struct disk_work *work, const char *wanted)
{
    char found[DISK_DIGEST_HEX_MAX + 1];
    return wanted == NULL || (disk_digest(work, &work->file, 64, found) &&
                              (strcasecmp(found, wanted) == 0 ||
                               DISK_FAIL(work,
                                         "its SHA-256 is %s, which is not the expected one; check "
                                         "the checksum, or download or copy the file again",
                                         found)));
}

static bool unpack_all(struct disk_work *work, enum disk_kind *kind)
{
    for (int layers = 0; disk_kind_is_packed(*kind); layers++) {
        if (layers == CLI_IMAGE_LAYERS_MAX)
            return DISK_FAIL(
                work,
                "it is packed more than %d times, which is the limit; unpack it, and add the disk",
                CLI_IMAGE_LAYERS_MAX);
        if (!disk_unpack(work, *kind) || !examine(work, kind))
            return false;
    }
    return true;
}

static bool needs_conversion(struct disk_work *work, enum disk_kind kind)
{
    return kind == DISK_RAW ? disk_is_mostly_empty(work) : kind != DISK_QCOW2 && kind != DISK_ISO;
}

/* Each file of an archive, and each extent, is an open file. */
static void allow_many_files(void)
{
    struct rlimit files;
    if (getrlimit(RLIMIT_NOFILE, &files) == 0) {
        files.rlim_cur = files.rlim_max;
        (void)setrlimit(RLIMIT_NOFILE, &files);
    }
}

static int refuse(const struct cli *cli, const struct disk_work *work, enum ppn_error code)
{
    cli_image_error_line(cli, work->full ? PPN_ERROR_NO_SPACE : code, work->said);
    return CLI_FAILED;
}

static bool add_data_disks(struct disk_work *work, const struct cli_image_request *request)
{
    if (work->data_disk_count + request->data_disk_count > PPN_DATA_DISKS_MAX)
        return DISK_FAIL(work, "a VM can have at most %d data disks", PPN_DATA_DISKS_MAX);

    for (size_t i = 0; i < request->data_disk_count; i++) {
        const struct disk_file *file = &request->data_disks[i];
        struct disk_work *disk = malloc(sizeof(*disk));
        if (disk == NULL)
            return DISK_FAIL(work, "out of memory");

        *disk = (struct disk_work){.progress.cli = work->progress.cli,
                                   .source = file->name,
                                   .path = file->name,
                                   .file = {.fd = file->fd, .size = file->size},
                                   .streams = true,
                                   .unchecked = true};
        work->data_disks[work->data_disk_count++] = disk;
    }
    return true;
}

static int prepare_and_upload(struct cli *cli, struct disk_work *work, enum disk_kind kind,
                              struct cli_image_request request)
{
    struct disk_file qcow2 = {.fd = -1};
    allow_many_files();
    if (!has_checksum(work, request.sha256))
        return refuse(cli, work, PPN_ERROR_CORRUPT);
    if (!unpack_all(work, &kind) || !add_data_disks(work, &request))
        return refuse(cli, work, PPN_ERROR_INVALID);
    for (size_t i = 0; i < work->data_disk_count; i++) {
        struct disk_work *disk = work->data_disks[i];
        bool unpacked =
            examine(disk, &disk->kind) && unpack_all(disk, &disk->kind) &&
            (disk->data_disk_count == 0 || DISK_FAIL(disk, "it is another OVA, not a disk"));
        work->curable |= disk->curable;
        if (!unpacked)
            return refuse(cli, disk, PPN_ERROR_INVALID);
    }
    if (request.take != NULL)
        return request.take(request.context, work, kind);
    if (needs_conversion(work, kind)) {
        if (!disk_check_no_snapshots(work) || !disk_convert(work, kind, &qcow2))
            return refuse(cli, work, PPN_ERROR_INVALID);
        disk_files_free(work->archive); /* the node may need that disk space */
        work->archive = NULL;
    }
    if (kind == DISK_QCOW2_SNAPSHOTS)
        disk_report(work, "the image will contain the disk's current state, without its snapshots");
    cli_progress_clear(&work->progress);
    request.sha256 = NULL;
    if (request.firmware == NULL && work->ovf.uefi)
        request.firmware = "uefi";
    int code = upload(cli, work, qcow2.fd >= 0 ? &qcow2 : &work->file, &request);
    if (qcow2.fd >= 0)
        (void)close(qcow2.fd);
    if (code == CLI_OK && work->ovf.windows)
        cli_advise(cli, stderr, PPN_NEXT(RUN_WINDOWS, request.name),
                   "It contains Windows, which needs different virtual hardware: {next}");
    return code;
}

static bool is_large_and_sparse(const struct disk_work *work)
{
    struct stat about;
    return work->path != NULL && work->file.size > DISK_RAW_SMALL_BYTES &&
           fstat(work->file.fd, &about) == 0 &&
           (uint64_t)about.st_blocks * 512 < work->file.size / 2;
}

/* A raw file is normally not converted, because scripts identify the image by its SHA-256. It is
 * converted only if it is too large for a node, or if it is sparse and was added manually, since
 * each node would have to read all its holes. */
static bool stays_as_it_is(const struct cli *cli, const struct disk_work *work, enum disk_kind kind,
                           const struct cli_image_request *request)
{
    bool person = cli->terminal && !cli->json && request->sha256 == NULL;
    if (kind == DISK_RAW)
        return work->file.size <= IMAGE_FILE_MAX && !(person && is_large_and_sparse(work));
    return kind == DISK_QCOW2 || kind == DISK_ISO;
}

static int add(struct cli *cli, int fd, uint64_t size, const struct cli_image_request *request,
               bool *curable)
{
    struct disk_work work = {.progress = {.cli = cli},
                             .source = request->source,
                             .path = request->path,
                             .choice = request->disk,
                             .unchecked = request->unchecked,
                             .streams = request->take != NULL,
                             .dry_run = request->dry_run,
                             .left_out = request->take != NULL ? json_array() : NULL,
                             .file = {.fd = fd, .size = size}};
    enum disk_kind kind;
    bool is_ovf = work.streams && work.path != NULL && disk_name_ends(work.path, ".ovf");
    int code = (!is_ovf || disk_open_ovf(&work)) && examine(&work, &kind)
                   ? CLI_OK
                   : refuse(cli, &work, PPN_ERROR_INVALID);
    if (code == CLI_OK && request->take == NULL && stays_as_it_is(cli, &work, kind, request)) {
        if (kind == DISK_RAW && is_large_and_sparse(&work))
            disk_report(
                &work,
                "its holes use no disk space, but each machine that receives it must read them "
                "all. A qcow2 file is faster: qemu-img convert -O qcow2 FILE NEW.qcow2");
        code = upload(cli, &work, &work.file, request);
    } else if (code == CLI_OK) {
        code = node_answers(cli);
        work.curable = code != CLI_OK;
        if (code == CLI_OK)
            code = prepare_and_upload(cli, &work, kind, *request);
    }
    for (size_t i = 0; i < work.data_disk_count; i++) {
        disk_files_free(work.data_disks[i]->archive);
        free(work.data_disks[i]);
    }
    disk_files_free(work.archive);
    json_decref(work.left_out);
    *curable = work.curable;
    return code;
}

int cli_image_add_file(struct cli *cli, int fd, uint64_t size,
                       const struct cli_image_request *request)
{
    bool curable;
    return add(cli, fd, size, request, &curable);
}

bool cli_image_choose_in_folder(struct cli *cli, struct cli_image_request *request,
                                char path[static PATH_MAX])
{
    struct disk_work work = {
        .progress = {.cli = cli}, .source = request->source, .choice = request->disk};
    if (!disk_folder_choose(&work, request->source, path)) {
        (void)refuse(cli, &work, PPN_ERROR_INVALID);
        return false;
    }
    request->source = path;
    request->disk = NULL;
    return true;
}

int cli_image_add_url(struct cli *cli, const char *url, struct cli_image_request request,
                      bool *server_failed)
{
    struct cli_download download = {.fd = -1};
    bool curable;
    int code = node_answers(cli);
    if (code == CLI_OK)
        code = cli_download(cli, url, &request, &download);
    if (server_failed != NULL)
        *server_failed = download.server_failed;
    if (code != CLI_OK)
        return code;
    request.sha256 = NULL;
    code = add(cli, download.fd, download.size, &request, &curable);
    cli_download_close(&download, (code != CLI_OK || request.dry_run) && curable);
    return code;
}
