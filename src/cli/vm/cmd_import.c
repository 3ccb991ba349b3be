// SPDX-License-Identifier: ISC
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "cli/common/cli_request.h"
#include "cli/image/disk_snapshots.h"
#include "cli/image/disk_unpack.h"
#include "cli/image/http.h"
#include "cli/image/image_add.h"
#include "cli/image/image_stream.h"
#include "cli/vm/cli_data_disks.h"
#include "cli/vm/cli_fields.h"
#include "cli/vm/import_disk.h"
#include "cli/vm/import_file.h"
#include "cli/vm/import_review.h"
#include "cli/vm/import_stdin.h"
#include "lib/base/advice_json.h"
#include "lib/base/number.h"
#include "lib/os/os_file.h"
#include "vm/core/vm.h"

struct import {
    struct cli *cli;
    struct cli_task task;
    struct import_file file;
    struct import_disks *disk;                       /* NULL if the source is an export */
    json_t *body, *disk_options;                     /* the request, and the options for a disk */
    struct disk_file data_disks[PPN_DATA_DISKS_MAX]; /* the files of --data-disk-from */
    size_t data_disk_count;
    struct clone_link link;
    enum vm_manifest_file sending;
    uint64_t offset;
    bool dry_run, preview;
};

static void on_upload(void *context, uint64_t sent)
{
    struct import *import = context;
    if (import->sending == VM_MANIFEST_DISK && !import->cli->json)
        cli_progress_bytes(&import->file.work.progress, import->offset + sent,
                           import->file.manifest.sizes[VM_MANIFEST_DISK], "Sending the disk");
}

static void on_tick(void *context)
{
    struct import *import = context;
    cli_progress_tick(&import->file.work.progress);
}

/* Sends from import->offset on. */
static bool send_rest(struct import *import, struct api_client_failure *failure)
{
    char target[API_TARGET_MAX];
    int fd = import->file.work.file.fd;
    struct api_client_call call = {.method = API_PUT,
                                   .target = target,
                                   .upload = true,
                                   .upload_fd = fd,
                                   .upload_bytes = import->file.manifest.sizes[import->sending] -
                                                   import->offset,
                                   .context = import,
                                   .on_upload = on_upload,
                                   .on_tick = on_tick};
    clone_link_target(&import->link, import->sending, import->offset, target);
    (void)lseek(fd, (off_t)(import->file.starts[import->sending] + import->offset), SEEK_SET);
    api_client_timeout(cli_api(import->cli), 0);
    return api_client_do(cli_api(import->cli), &call, NULL, failure) == PPN_OK;
}

/* Before each file, asks the node how many bytes it has, because a restart of the node may lose
 * some. The node answers NOT_FOUND once it has everything, or when its task has failed. */
static bool send_files(struct import *import, struct api_client_failure *failure)
{
    uint64_t last = 0;
    enum ppn_error error = PPN_OK;
    for (import->sending = 0;; import->sending = (import->sending + 1) % VM_MANIFEST_FILES) {
        if (import->file.manifest.sizes[import->sending] == 0)
            continue;
        error = clone_link_size(&import->link, import->sending, &import->file.work.progress,
                                &import->offset, failure);
        if (error != PPN_OK)
            break;
        if (import->sending == VM_MANIFEST_DISK && import->offset != last) {
            last = import->offset;
            import->link.moved_ms = cli_now_ms();
        }
        if (import->offset < import->file.manifest.sizes[import->sending] &&
            send_rest(import, failure))
            continue;
        if (!clone_link_retry(&import->link))
            break;
    }
    cli_progress_clear(&import->file.work.progress);
    if (error == PPN_OK)
        (void)ppn_fail(&failure->failure, PPN_ERROR_TIMEOUT,
                       "the machine accepted no data for too long; import it again");
    return error == PPN_ERROR_NOT_FOUND;
}

static int begin(struct import *import, json_t *body)
{
    struct api_client_failure failure = {0};
    struct cli_task beginning = {.detach = true, .quiet = true};
    json_auto_t *begun = NULL, *finished = NULL;
    clone_link_open(&import->link, import->cli, body);
    int code = cli_task_run(import->cli, &beginning, "/v1/imports", json_incref(body), &begun);
    clone_link_bind(&import->link, begun);
    import->link.raw = import->disk != NULL;
    if (code == CLI_OK &&
        !(import->link.raw ? import_disk_send(import->disk, &import->link, &failure)
                           : send_files(import, &failure)))
        code = failure.failure.code != PPN_OK ? cli_failed(import->cli, &failure) : CLI_FAILED;
    clone_link_release(&import->link, code != CLI_OK && begun != NULL);
    if (code == CLI_OK)
        code = cli_task_follow(import->cli, &import->task, begun, &finished);
    clone_wait_listed(import->cli, finished);
    return code;
}

static int refuse(const struct disk_work *work)
{
    cli_image_error_line(work->progress.cli, PPN_ERROR_INVALID, work->said);
    return CLI_FAILED;
}

/* Asks the pool to check the request. *answer is set only if the pool accepts it. */
static bool pool_accepts(struct cli *cli, const json_t *body, json_t **answer,
                         struct api_client_failure *failure)
{
    struct ppn_request_id id;
    char text[PPN_UUID_TEXT];
    json_auto_t *question = json_deep_copy(body);
    struct api_client_call call = {.method = API_POST, .target = "/v1/imports", .body = question};
    char *reply = NULL;

    cli_new_request_id(&id);
    ppn_request_id_text(&id, text);
    (void)json_object_set_new(question, "id", json_string(text));
    (void)json_object_set_new(question, "dry_run", json_true());
    if (cli_request(cli, &call, &reply, failure) != PPN_OK)
        return false;

    *answer = json_loads(reply, 0, NULL);
    free(reply);
    return true;
}

/* The same, but prints a refusal and returns the exit code. */
static int ask_pool(struct cli *cli, const json_t *body, json_t **answer,
                    struct api_client_failure *failure)
{
    return pool_accepts(cli, body, answer, failure) ? CLI_OK : cli_failed(cli, failure);
}

/* The plan is printed even if no machine can take the VM, because it shows what to reduce. */
static int finish_dry_run(struct import *import, json_t *plan)
{
    struct api_client_failure failure = {0};
    json_auto_t *answer = NULL;

    if (!import->cli->json)
        import_review_print(import->cli, plan, stdout);

    int code = import->preview ? CLI_OK : ask_pool(import->cli, import->body, &answer, &failure);
    if (import->cli->json)
        cli_print_json(json_pack("{s:i, s:b, s:O, s:O?, s:o*}", "schema", API_SCHEMA, "dry_run",
                                 true, "plan", plan, "node", json_object_get(answer, "node"),
                                 "error",
                                 code != CLI_OK ? ppn_failure_json(&failure.failure) : NULL));
    else if (answer != NULL)
        (void)printf("Dry run: the VM would be created on %s.\n", cli_text(answer, "node"));
    return code;
}

static bool make_plan(struct disk_work *work, const struct import_source *source,
                      const struct import_options *options, struct import_plan *plan)
{
    struct ppn_failure failure;
    if (import_plan_make(source, options, plan, &failure) == PPN_OK)
        return true;

    /* The failure concerns the whole VM, so the message names no entry of the archive. */
    struct disk_file file = work->file;
    work->file.name[0] = '\0';
    disk_report(work, "%s", failure.text);
    work->file = file;
    return false;
}

static int import_file(struct import *import, json_t *body)
{
    static struct ovf_vm original;
    struct api_client_failure failure;
    struct import_plan plan;
    json_auto_t *answer = NULL;
    bool no_encrypt = json_is_false(json_object_get(import->disk_options, "encrypted"));

    if (json_object_size(import->disk_options) > (no_encrypt ? 1 : 0) ||
        import->data_disk_count > 0)
        return cli_usage(
            import->cli,
            "this file was written by ppn export, so the options for disk images do not apply");
    if (!import->preview && !import_file_open(&import->file))
        return refuse(&import->file.work);

    bool encrypted = import->file.manifest.config.demand.encrypted;
    if (no_encrypt && encrypted)
        return cli_usage(import->cli, "this export is encrypted, and stays so; leave out "
                                      "--no-encrypt, or convert the file with ppn decrypt first");
    if (no_encrypt)
        (void)json_object_set_new(body, "allow_unencrypted", json_true());

    struct import_source source = import_review_export(&import->file.manifest.config, &original);
    struct import_options options = import_review_options(body, NULL);
    if (!make_plan(&import->file.work, &source, &options, &plan))
        return refuse(&import->file.work);

    json_auto_t *described = import_plan_json(&plan);
    (void)json_object_set_new(described, "export_encrypted", json_boolean(encrypted));
    (void)json_object_set_new(body, "manifest", vm_manifest_to_json(&import->file.manifest));
    if (import->dry_run || import->preview)
        return finish_dry_run(import, described);
    import_review_print(import->cli, described, stderr);

    /* The pool is asked first, because the checksum of a large file takes minutes. */
    int code = ask_pool(import->cli, body, &answer, &failure);
    if (code != CLI_OK)
        return code;
    return import_file_verify_checksums(&import->file) ? begin(import, body)
                                                       : refuse(&import->file.work);
}

static bool is_bare_disk(struct disk_work *work, enum disk_kind kind)
{
    const struct disk_files *archive = work->archive;
    if (kind == DISK_ISO)
        return DISK_FAIL(work, "it is an ISO; install from it with ppn run --iso");
    if (archive != NULL && disk_files_find(archive, work->file.name, VM_MANIFEST_NAME) != NULL &&
        disk_files_find(archive, work->file.name, vm_manifest_file_name(VM_MANIFEST_DISK)) != NULL)
        return DISK_FAIL(work, "it is an export that was compressed or is on a server; import the "
                               "uncompressed tar from a local folder");
    if (kind == DISK_QCOW2_SNAPSHOTS)
        disk_report(work, "the VM gets its present state, without its snapshots");
    return kind == DISK_RAW || kind == DISK_QCOW2 || disk_check_no_snapshots(work);
}

static void name_after_file(json_t *body, const char *path)
{
    char name[PPN_NAME_MAX + 1];
    if (json_object_get(body, "name") != NULL || !disk_default_name(path, name))
        return;
    if (disk_name_ends(name, ".ovf"))
        name[strlen(name) - strlen(".ovf")] = '\0';
    for (char *dot = name; (dot = strchr(dot, '.')) != NULL;)
        *dot = '-';
    (void)json_object_set_new(body, "name", json_string(name));
}

static int send_disks(struct import *import, struct import_disks *disks)
{
    json_auto_t *disk =
        import->disk_options != NULL ? json_deep_copy(import->disk_options) : json_object();
    struct import_options options = import_review_options(import->body, import->disk_options);
    struct import_source source;
    struct import_plan plan;

    if (!import_disks_describe(disks, import->data_disk_count, &source) ||
        !make_plan(disks->work, &source, &options, &plan) || !import_disks_arrange(disks, &plan) ||
        !import_disks_lay_out(disks, &plan, disk))
        return refuse(disks->work);

    json_auto_t *described = import_plan_json(&plan);
    cli_progress_clear(&disks->work->progress);
    import_review_apply(&plan, import->body, disk);
    if (import->dry_run)
        return finish_dry_run(import, described);

    import_review_print(import->cli, described, stderr);
    if (!import->task.yes && import_review_confirm_lan(import->cli, &plan))
        (void)json_object_set_new(import->body, "lan", json_true());
    import->disk = disks;
    return begin(import, import->body);
}

static int take_disk(void *context, struct disk_work *work, enum disk_kind kind)
{
    static struct import_disks disks;
    struct import *import = context;
    if (!is_bare_disk(work, kind))
        return refuse(work);

    name_after_file(import->body, work->source);
    work->curable = import_disks_open(&disks, work, kind); /* a download is kept for another try */
    int code = work->curable ? send_disks(import, &disks) : refuse(work);
    import_disks_close(&disks);
    return code;
}

/* The plan for the part of an OVA or an export that the web UI sends before the upload. This does not
 * ask the pool, because a device would need its passkey for each request. */
static int preview(struct import *import, const char *path)
{
    static struct disk_ovf ovf;
    struct disk_work *work = &import->file.work;
    struct import_options options = import_review_options(import->body, import->disk_options);
    struct import_source source = {.vm = &work->ovf};
    struct import_plan plan;

    work->source = path;
    if (import_file_peek(&import->file))
        return import_file(import, import->body);

    work->streams = true;
    work->file.fd = open(path, O_RDONLY | O_NONBLOCK | O_CLOEXEC);
    if (work->file.fd < 0)
        return cli_usage(import->cli, "cannot read %s: %s", path, strerror(errno));

    enum ppn_error error = disk_preview_ovf(work, &ovf);
    if (error != PPN_OK) {
        cli_image_error_line(import->cli, error, work->said);
        return CLI_FAILED;
    }

    source.disk_count = ppn_min(ovf.count, PPN_DISKS_MAX);
    for (size_t i = 0; i < source.disk_count; i++)
        source.disks[i] =
            (struct import_source_disk){.file = ovf.disks[i], .bytes = ovf.capacities[i]};
    if (!make_plan(work, &source, &options, &plan))
        return refuse(work);

    json_auto_t *described = import_plan_json(&plan);
    return finish_dry_run(import, described);
}

static int open_data_disk(struct cli *cli, struct disk_file *file)
{
    struct stat about;

    file->fd = open(file->name, O_RDONLY | O_NONBLOCK | O_CLOEXEC);
    if (file->fd < 0 || fstat(file->fd, &about) != 0 || !S_ISREG(about.st_mode))
        return cli_usage(cli, "--data-disk-from: cannot read %s: %s", file->name,
                         file->fd < 0 ? strerror(errno) : "it is not a regular file");

    file->size = (uint64_t)about.st_size;
    return CLI_OK;
}

/* Returns true if the pool does not answer, because an encrypted download is never wrong. */
static bool may_encrypt(const struct import *import)
{
    const json_t *asked = json_object_get(import->disk_options, "encrypted");
    struct api_client_call call = {.method = API_GET, .target = "/v1/encryption"};
    struct api_client_failure failure = {};
    char *reply = NULL;

    if (asked != NULL)
        return json_is_true(asked);
    if (cli_request(import->cli, &call, &reply, &failure) != PPN_OK)
        return true;

    json_auto_t *state = json_loads(reply, 0, NULL);
    free(reply);
    return !json_is_false(json_object_get(state, "default"));
}

/* Asks the pool about the smallest VM that the options allow, so that a taken name or an unsuitable
 * machine wastes no download. INVALID does not count, because an option may need what only the file
 * can tell, such as that it contains Windows. */
static int check_before_download(const struct import *import, const char *url)
{
    char file[DISK_FILE_NAME_MAX + 1];
    struct api_client_failure failure = {};
    json_auto_t *answer = nullptr;
    json_auto_t *body = json_pack("{s:i, s:I, s:{s:i, s:O*}}", "vcpus", 1, "memory_bytes",
                                  (json_int_t)VM_MEMORY_MIN, "disk", "size_bytes", DISK_SECTOR,
                                  "encrypted", json_object_get(import->disk_options, "encrypted"));

    (void)json_object_update(body, import->body);
    cli_url_file_name(url, file, sizeof(file));
    name_after_file(body, file);
    if (pool_accepts(import->cli, body, &answer, &failure) ||
        failure.failure.code == PPN_ERROR_INVALID)
        return CLI_OK;
    return cli_failed(import->cli, &failure);
}

static int import_disk(struct import *import, const char *argument)
{
    json_auto_t *entry = json_incref(json_object_get(import->disk_options, "entry"));
    struct cli_image_request request = {
        .name = json_string_value(json_object_get(import->body, "name")),
        .disk = json_string_value(entry),
        .unchecked = cli_flag(import->disk_options, "unchecked"),
        .dry_run = import->dry_run,
        .encrypts = cli_is_url(argument) && may_encrypt(import),
        .data_disks = import->data_disks,
        .data_disk_count = import->data_disk_count,
        .take = take_disk,
        .context = import};
    size_t opened = 0;
    int code = CLI_OK;

    while (code == CLI_OK && opened < import->data_disk_count)
        code = open_data_disk(import->cli, &import->data_disks[opened++]);
    if (code == CLI_OK && cli_is_url(argument) && !import->dry_run)
        code = check_before_download(import, argument);
    if (code == CLI_OK)
        code = cli_image_add(import->cli, argument, request);

    while (opened > 0)
        os_close(&import->data_disks[--opened].fd);
    return code;
}

static int import_argument(struct import *import, const char *argument)
{
    bool piped = strcmp(argument, "-") == 0 && access(argument, F_OK) != 0;
    if (piped && json_object_get(import->body, "name") == NULL)
        return cli_usage(import->cli, "give the VM a --name when you import from standard input");

    int code = piped ? import_stdin(import->cli) : CLI_OK;
    if (code != CLI_OK)
        return code;

    import->file.work.source = piped ? IMPORT_STDIN_PATH : argument;
    return import_file_is_export(&import->file) ? import_file(import, import->body)
                                                : import_disk(import, import->file.work.source);
}

static struct import import = {.file.work.file.fd = -1};

/* The name of a file in an archive need not be UTF-8. */
static int take_entry(const struct cli_arg *arg)
{
    return cli_put(arg, json_string_nocheck(arg->value));
}

static int take_data_disk(const struct cli_arg *arg)
{
    if (import.data_disk_count == PPN_DATA_DISKS_MAX)
        return cli_usage(arg->cli, "a VM can have at most %d data disks", PPN_DATA_DISKS_MAX);

    struct disk_file *file = &import.data_disks[import.data_disk_count++];
    return ppn_text_copy(file->name, sizeof(file->name), arg->value)
               ? CLI_OK
               : cli_usage(arg->cli, "--%s: the path is too long", arg->name);
}

#define OF_DISK(name) .object = &import.disk_options, .key = (name)

static int run(struct cli *cli)
{
    import.cli = cli;
    import.body = cli->body;
    import.file.work.progress.cli = cli;
    int code = (import.preview ? preview : import_argument)(&import, cli->args[0]);
    if (import.file.work.file.fd >= 0)
        (void)close(import.file.work.file.fd);
    json_decref(import.disk_options);
    return cli_finish(code);
}

static const struct cli_option options[] = {
    {"--name NAME", "name of the new VM (default: the original name, or the file name)",
     CLI_FIELD("name")},
    {"--node NODE", "run the VM only on NODE", CLI_FIELD("required_node")},
    {"--label K=V", "run the VM only on machines with this label (repeatable)",
     CLI_FIELD("labels")},
    {"--allow-rented", "allow the new VM on a rented machine, where the provider can read it",
     .key = "allow_rented", .json = "true"},
    {.include = cli_clone_options},
    {"--detach", "return as soon as the file has been sent", .flag = &import.task.detach},
    {"--dry-run", "show the plan and check that a machine can take the VM, without importing it",
     .flag = &import.dry_run},
    {"--preview", .flag = &import.preview},
    {"--yes", .flag = &import.task.yes},
    {"--from-ovf",
     "for an OVA or OVF: use its CPUs, memory and MAC address, unless other options set them",
     OF_DISK("from_ovf"), .json = "true"},
    {"--uefi", "for a disk image: boot with UEFI", OF_DISK("firmware"), .json = "\"uefi\""},
    {"--bios", "for a disk image: boot with BIOS", OF_DISK("firmware"), .json = "\"bios\""},
    {"--windows",
     "for a disk image: use virtual hardware and sizes suited to Windows, including a TPM",
     OF_DISK("windows"), .json = "true"},
    {"--tpm", "for a disk image: add a new, empty TPM 2.0", OF_DISK("tpm"), .json = "true"},
    {"--no-tpm", "for a disk image: do not add a TPM, even if the original had one or runs Windows",
     OF_DISK("tpm"), .json = "false"},
    {"--encrypt", "for a disk image: encrypt the VM's disk", OF_DISK("encrypted"), .json = "true"},
    {"--no-encrypt",
     "do not encrypt the VM's disk. An unencrypted export needs this if the pool encrypts new VMs",
     OF_DISK("encrypted"), .json = "false"},
    {"--data-disk SIZE", "for a disk image: add an empty data disk (repeatable)",
     OF_DISK("data_disks"), .take = cli_data_disk_take},
    {"--data-disk-from FILE", "for a disk image: import FILE as a data disk (repeatable)",
     .take = take_data_disk},
    {"--system-disk NAME",
     "boot from this disk of an OVA or OVF, and keep the others as data disks",
     OF_DISK("system_disk"), .take = take_entry},
    {"--entry NAME", "import only this disk of the archive or folder", OF_DISK("entry"),
     .take = take_entry},
    {"--no-boot-check", "accept a disk that does not appear to be bootable", OF_DISK("unchecked"),
     .json = "true"},
    {0}};

CLI_COMMAND(cli_import, "import", "FILE [--name NAME] [--node NODE] [--stopped] [OPTION...]",
            "Creates a VM from an exported VM or a disk image", .run = run, .options = options,
            .arguments = {1, 1, ":files"},
            .note = "If FILE is -, it is read from standard input. A pipe is stored in a "
                    "temporary, encrypted file first.",
            .examples =
                "ppn import web.ppnvm --name web\nppn import shop.vmdk --memory 4G\n"
                "ppn import shop.ova --from-ovf --dry-run\nppn import shop.ova --from-ovf\n");
