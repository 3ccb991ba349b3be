// SPDX-License-Identifier: ISC
#include <stdlib.h>
#include <unistd.h>

#include "cli/image/image_stream.h"
#include "cli/vm/clone_link.h"
#include "cli/vm/import_file.h"

struct import {
    struct cli *cli;
    struct cli_task task;
    struct import_file file;
    struct clone_link link;
    enum vm_manifest_file sending;
    uint64_t offset;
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

/* Asks the node before each file how much it has, because a restart there may lose some. The node
 * answers NOT_FOUND once it has everything, or when its task has failed. */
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
                       "the node took no data for too long; import it again");
    return error == PPN_ERROR_NOT_FOUND;
}

static void tell_left_out(const struct ppn_vm_config *config, const json_t *body)
{
    if (config->group[0] != '\0' && json_object_get(body, "group") == NULL)
        (void)fprintf(stderr,
                      "It was in the group %s. Without --group it joins the default group.\n",
                      config->group);
    if (config->demand.lan)
        (void)fputs("It had a card on the LAN; an imported VM gets none.\n", stderr);
}

static int begin(struct import *import, json_t *body)
{
    struct api_client_failure failure = {0};
    struct cli_task beginning = {.detach = true, .quiet = true};
    json_t *begun = NULL, *finished = NULL;
    clone_link_open(&import->link, import->cli, body);
    int code = cli_task_run(import->cli, &beginning, "/v1/imports", json_incref(body), &begun);
    clone_link_bind(&import->link, begun);
    if (code == CLI_OK && !send_files(import, &failure))
        code = cli_failed(import->cli, &failure);
    clone_link_release(&import->link, code != CLI_OK && begun != NULL);
    if (code == CLI_OK)
        code = cli_task_follow(import->cli, &import->task, begun, &finished);
    clone_wait_listed(import->cli, finished);
    json_decref(begun);
    json_decref(finished);
    return code;
}

static int refuse_file(const struct import *import)
{
    cli_image_error_line(import->cli, PPN_ERROR_INVALID, import->file.work.said);
    return CLI_FAILED;
}

/* Asks for a dry run first, because the checksum of a large file takes minutes. */
static int ask_first(struct cli *cli, const json_t *body)
{
    struct ppn_request_id id;
    char text[PPN_UUID_TEXT];
    int code = CLI_OK;
    json_t *question = json_deep_copy(body);
    cli_new_request_id(&id);
    ppn_request_id_text(&id, text);
    (void)json_object_set_new(question, "id", json_string(text));
    (void)json_object_set_new(question, "dry_run", json_true());
    json_decref(cli_call(cli, API_POST, "/v1/imports", question, NULL, &code));
    return code;
}

static int import_file(struct import *import, json_t *body)
{
    if (!import_file_open(&import->file))
        return refuse_file(import);
    (void)json_object_set_new(body, "manifest", vm_manifest_to_json(&import->file.manifest));
    int code = ask_first(import->cli, body);
    if (code != CLI_OK)
        return code;
    tell_left_out(&import->file.manifest.config, body);
    return import_file_verify_checksums(&import->file) ? begin(import, body) : refuse_file(import);
}

static int run(struct cli *cli, int argc, char **argv)
{
    static struct import import;
    json_t *body = json_object();
    import = (struct import){.cli = cli, .file.work = {.progress.cli = cli, .file.fd = -1}};
    bool read = clone_read_options(cli, &import.task, argc, argv, body);
    import.file.work.source = read ? argv[optind] : NULL;
    int code = read ? import_file(&import, body) : cli->exit;
    if (import.file.work.file.fd >= 0)
        (void)close(import.file.work.file.fd);
    json_decref(body);
    return cli_finish(code);
}

const struct cli_command cli_import = {
    .name = "import",
    .synopsis = "FILE [--name NAME] [--node NODE] [--stopped] [OPTION...]",
    .summary = "Makes a VM from a file of ppn export",
    .options = "  --name NAME      its name; without it, the name that it had\n"
               "  --node NODE, --label KEY=VALUE\n"
               "                   where it may run\n" CLONE_OPTIONS_HELP
               "  --detach         do not wait once the file is sent\n",
    .run = run,
    .group = CLI_GROUP_VMS,
    .examples = "ppn import web.ppnvm --name web\n",
    .complete = ":files"};
