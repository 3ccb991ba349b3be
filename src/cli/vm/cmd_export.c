// SPDX-License-Identifier: ISC
#include <errno.h>
#include <openssl/evp.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "cli/common/cli_print.h"
#include "cli/vm/clone_link.h"
#include "cli/vm/export_file.h"
#include "lib/os/os_file.h"

enum { BLOCK = EXPORT_BLOCK, FLUSH_BYTES = 32 * 1024 * 1024, HEADERS_BYTES = VM_MANIFEST_TEXT_MAX };

struct export {
    struct cli *cli;
    struct export_file out;
    uint64_t size, flushed; /* bytes of the tar that were written, and flushed */
    struct api_client_failure failure;
    struct clone_link link;
    struct cli_progress progress;
    struct vm_manifest manifest;
    enum vm_manifest_file file;
    uint64_t got; /* bytes of that file so far */
    EVP_MD_CTX *sha;
};

static bool cannot_write(struct export *export, int number)
{
    (void)ppn_fail(&export->failure.failure, os_errno(number), "cannot write %.200s: %s",
                   export->out.path, strerror(number));
    return false;
}

static bool written(struct export *export, int number)
{
    return number == 0 || cannot_write(export, number);
}

static bool append(struct export *export, struct ppn_slice bytes)
{
    if (!os_write_all(export->out.fd, bytes.data, bytes.size))
        return cannot_write(export, errno);
    export->size += bytes.size;
    if (export->size - export->flushed < FLUSH_BYTES)
        return true;
    export->flushed = export->size; /* many dirty pages would stall this machine's guests */
    return fdatasync(export->out.fd) == 0 || cannot_write(export, errno);
}

/* ---- tar ---- */

static bool pad(struct export *export, size_t more_blocks)
{
    static const uint8_t zeros[3 * BLOCK];
    return append(export,
                  ppn_slice(zeros, (BLOCK - export->size % BLOCK) % BLOCK + more_blocks * BLOCK));
}

static bool append_header(struct export *export, const char *name, uint64_t size)
{
    char header[BLOCK];
    (void)export_tar_header(name, 0600, size, header);
    return append(export, ppn_slice(header, BLOCK));
}

/* ---- fetching ---- */

static void show(void *context)
{
    struct export *export = context;
    if (export->file == VM_MANIFEST_DISK && !export->cli->json)
        cli_progress_bytes(&export->progress, export->got, export->manifest.sizes[export->file],
                           "Writing the file");
}

static bool on_bytes(void *context, struct ppn_slice bytes)
{
    struct export *export = context;
    if (bytes.size > export->manifest.sizes[export->file] - export->got) {
        (void)ppn_fail(&export->failure.failure, PPN_ERROR_CORRUPT,
                       "the node sends too many bytes");
        return false;
    }
    export->got += bytes.size;
    export->link.moved_ms = cli_now_ms();
    (void)EVP_DigestUpdate(export->sha, bytes.data, bytes.size);
    show(export);
    return append(export, bytes);
}

static bool fetch_rest(struct export *export)
{
    char target[API_TARGET_MAX];
    struct api_client_call call = {.method = API_GET,
                                   .target = target,
                                   .context = export,
                                   .on_tick = show,
                                   .on_bytes = on_bytes};
    struct api_client_failure failure = {0};
    uint64_t there = 0;
    while (clone_link_size(&export->link, export->file, &export->progress, &there, &failure) ==
           PPN_OK) {
        clone_link_target(&export->link, export->file, export->got, target);
        api_client_timeout(cli_api(export->cli), 0);
        (void)!api_client_do(cli_api(export->cli), &call, NULL, &failure);
        if (export->failure.failure.code != PPN_OK)
            return false;
        if (export->got == export->manifest.sizes[export->file])
            return true;
        if (!clone_link_retry(&export->link))
            break;
    }
    (void)ppn_fail(&export->failure.failure,
                   failure.failure.code != PPN_OK ? failure.failure.code : PPN_ERROR_TIMEOUT,
                   "the VM's data did not arrive, so no file was written: %.160s",
                   failure.failure.text);
    return false;
}

static bool fetch(struct export *export, enum vm_manifest_file file)
{
    struct ppn_hash hash = {0};
    export->file = file;
    export->got = 0;
    if (export->manifest.sizes[file] == 0)
        return true;
    if (EVP_DigestInit_ex(export->sha, EVP_sha256(), NULL) != 1)
        return cannot_write(export, ENOMEM);
    if (!append_header(export, vm_manifest_file_name(file), export->manifest.sizes[file]) ||
        !fetch_rest(export))
        return false;
    (void)EVP_DigestFinal_ex(export->sha, hash.bytes, NULL);
    if (ppn_hash_equal(&hash, &export->manifest.hashes[file]))
        return pad(export, 0);
    (void)ppn_fail(&export->failure.failure, PPN_ERROR_CORRUPT,
                   "%s was damaged in transit, so no file was written; export it again",
                   vm_manifest_file_name(file));
    return false;
}

static bool has_room(struct export *export)
{
    struct statvfs about;
    char needed[CLI_TEXT_MAX], left[CLI_TEXT_MAX];
    uint64_t size = HEADERS_BYTES;
    for (enum vm_manifest_file file = 0; file < VM_MANIFEST_FILES; file++)
        size += export->manifest.sizes[file];
    if (fstatvfs(export->out.fd, &about) != 0 || about.f_blocks == 0 ||
        about.f_bavail * about.f_frsize >= size)
        return true;
    cli_size_text(size, needed);
    cli_size_text(about.f_bavail * about.f_frsize, left);
    (void)ppn_fail(&export->failure.failure, PPN_ERROR_NO_SPACE,
                   "%.200s needs %s, and its disk has only %s free; choose another folder",
                   export->out.path, needed, left);
    return false;
}

static bool write_file(struct export *export, const json_t *task)
{
    const json_t *manifest = json_object_get(json_object_get(task, "result"), "manifest");
    if (vm_manifest_from_json(manifest, &export->manifest, &export->failure.failure) != PPN_OK ||
        !has_room(export))
        return false;
    char *text = json_dumps(manifest, JSON_INDENT(2));
    size_t size = text != NULL ? strlen(text) : 0;
    clone_link_bind(&export->link, task);
    export->sha = EVP_MD_CTX_new();
    bool ok = (text != NULL && export->sha != NULL) || cannot_write(export, ENOMEM);
    ok = ok && append_header(export, VM_MANIFEST_NAME, size + 1) &&
         append(export, ppn_slice(text, size)) && append(export, ppn_slice("\n", 1)) &&
         pad(export, 0);
    for (enum vm_manifest_file file = VM_MANIFEST_FIRMWARE; ok && file < VM_MANIFEST_FILES; file++)
        ok = fetch(export, file);
    ok = ok && fetch(export, VM_MANIFEST_DISK) && pad(export, 2) &&
         written(export, export_file_finish(&export->out));
    EVP_MD_CTX_free(export->sha);
    free(text);
    cli_progress_clear(&export->progress);
    return ok;
}

/* ---- the command ---- */

static void report(const struct export *export, const json_t *task)
{
    char size[CLI_TEXT_MAX];
    cli_size_text(export->size, size);
    if (export->cli->json)
        cli_print_json(json_pack("{s:i, s:O, s:I}", "schema", API_SCHEMA, "task", task,
                                 "size_bytes", (json_int_t)export->size));
    else if (export->manifest.config.demand.sealed)
        (void)printf("%s is in %s (%s). It stays sealed: only a sealed machine of this pool or the "
                     "recovery phrase can open it.\n",
                     export->manifest.config.name, export->out.path, size);
    else if (export->manifest.config.demand.encrypted)
        (void)printf("%s is in %s (%s). Its disk stays encrypted: only this pool or its recovery "
                     "phrase can open it. To get an unencrypted file: ppn decrypt\n",
                     export->manifest.config.name, export->out.path, size);
    else
        (void)printf("%s is in %s (%s). The file is not encrypted: it contains everything on the "
                     "VM's disk.\n",
                     export->manifest.config.name, export->out.path, size);
}

static int ask_to_replace(struct export *export, bool yes)
{
    struct stat about;
    size_t length = strlen(export->out.path);
    if (length == 0 || strcmp(export->out.path, "-") == 0 || export->out.path[length - 1] == '/')
        return cli_usage(export->cli, "give the name of a file, such as web.ppnvm");
    if (lstat(export->out.path, &about) != 0)
        return CLI_OK;
    if (!S_ISREG(about.st_mode))
        return cli_usage(export->cli, "%s exists and is not a regular file; give a new name",
                         export->out.path);
    export->out.replaces = true;
    return cli_confirm(export->cli, yes, "%s exists. Replace it?", export->out.path);
}

static int export_vm(struct export *export, const char *vm, const char *snapshot)
{
    struct cli_task task = {.quiet = true, .attended = true};
    json_auto_t *body = json_pack("{s:s*}", "snapshot", snapshot), *finished = NULL;
    if (body == NULL)
        return cli_usage(export->cli, "--snapshot: that is not a valid name");
    (void)json_object_update(body, export->cli->body);
    clone_link_open(&export->link, export->cli, body);
    int code = CLI_OK;
    if (written(export, export_file_create(&export->out)))
        code = cli_task_run_on(export->cli, &task, vm, "export", json_incref(body), &finished);
    if (code == CLI_OK && export->out.fd >= 0 && write_file(export, finished))
        report(export, finished);
    else if (code == CLI_OK)
        code = cli_failed(export->cli, &export->failure);
    export_file_close(&export->out);
    clone_link_release(&export->link, finished != NULL);
    return cli_finish(code);
}

static const char *snapshot;
static bool yes;

static int run(struct cli *cli)
{
    static struct export export;
    export = (struct export){.cli = cli, .out.path = cli->args[1], .progress.cli = cli};
    int code = ask_to_replace(&export, yes);
    return code != CLI_OK ? code : export_vm(&export, cli->args[0], snapshot);
}

static const struct cli_option options[] = {
    {"--snapshot NAME", "export this snapshot instead of the current state", .text = &snapshot},
    {"--accept-damage",
     "continue even if some data is unreadable and cannot be repaired; that data is left out",
     .key = "accept_damage", .json = "true"},
    {"--yes", "overwrite FILE without asking", .flag = &yes},
    {0}};

CLI_COMMAND(cli_export, "export", "VM FILE [--snapshot NAME] [--yes]",
            "Exports a running or stopped VM to a file for use in any pool", .run = run,
            .options = options, .arguments = {2, 2, "/v1/vms|:files"},
            .examples = "ppn export web web.ppnvm\n");
