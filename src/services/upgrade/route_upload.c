// SPDX-License-Identifier: ISC
/* PUT /v1/upgrade/release. An upload changes nothing until its hash is approved. */

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "lib/os/os_file.h"
#include "node/api/action.h"
#include "services/upgrade/release_check.h"
#include "services/upgrade/upgrade_state.h"

enum { BLOCK_BYTES = 1024 * 1024 };

/* While `working`, the loop touches only `request` and `ended`. */
struct upload {
    struct release_file *file;
    struct api_request *request; /* NULL if the client has disconnected */
    bool working, ended, last;
    char path[OS_PATH_MAX];
    uint64_t announced_bytes; /* 0 if unknown */
    FILE *out;
    struct release_facts facts;
    struct ppn_failure failure;
    size_t size;
    uint8_t block[BLOCK_BYTES];
};

static enum ppn_error check_size(uint64_t bytes, struct ppn_failure *failure)
{
    if (bytes <= HOST_RELEASE_MAX_BYTES)
        return PPN_OK;
    return ppn_fail(failure, PPN_ERROR_TOO_BIG,
                    "a release of PPN OS is at most 2 GiB; give the file ppn-os.release");
}

static enum ppn_error write_block(struct upload *upload, struct ppn_failure *failure)
{
    struct ppn_slice block = ppn_slice(upload->block, upload->size);
    if ((upload->out == NULL &&
         (host_os_release_head(block, &upload->facts.release, failure) != PPN_OK ||
          release_file_check_space(upload->file, upload->announced_bytes, failure) != PPN_OK)) ||
        release_file_check_space(upload->file, block.size, failure) != PPN_OK)
        return failure->code;
    upload->facts.bytes += block.size;
    if (check_size(upload->facts.bytes, failure) != PPN_OK)
        return failure->code;
    if (upload->facts.release.format != 1)
        return ppn_fail(failure, PPN_ERROR_INVALID,
                        "this PPN is too old to check that release; install an earlier one first");
    if (upload->out == NULL)
        upload->out = fopen(upload->path, "w+e");
    if (upload->out == NULL || fwrite(block.data, 1, block.size, upload->out) != block.size ||
        (upload->last && (fflush(upload->out) != 0 || fsync(fileno(upload->out)) != 0)))
        return os_fail(failure, "the release cannot be stored");
    return PPN_OK;
}

static void work(void *context)
{
    struct upload *upload = context;
    struct release_file *file = upload->file;
    struct ppn_failure *failure = &upload->failure;
    if (write_block(upload, failure) != PPN_OK || !upload->last ||
        release_check(fileno(upload->out), failure) != PPN_OK ||
        release_file_read(file, upload->path, &upload->facts, failure) != PPN_OK)
        return;
    if (rename(upload->path, file->upload) != 0)
        (void)ppn_fail(failure, PPN_ERROR_IO, "the release cannot be stored: %s", strerror(errno));
    else
        (void)!os_directory_sync(file->folder, failure);
}

static void finish(struct upload *upload)
{
    const struct host_os_release *release = &upload->facts.release;
    char hash[PPN_HEX_MAX];
    ppn_hex(release->hash.bytes, PPN_HASH_SIZE, hash);
    if (upload->out != NULL)
        (void)fclose(upload->out);
    (void)!os_file_remove(upload->path, NULL);
    upload->file->uploading = false;
    upload->file->stale = true;
    if (upload->request != NULL && upload->failure.code != PPN_OK)
        api_reply_failure(upload->request, &upload->failure);
    else if (upload->request != NULL)
        api_reply_json(upload->request,
                       json_pack("{ss ss sI sI}", "sha256", hash, "version", release->version,
                                 "built_unix_ms", (json_int_t)release->built_unix_s * 1000,
                                 "packages_unix_ms", (json_int_t)release->packages_unix_s * 1000));
    free(upload);
}

static void on_worked(void *context, bool cancelled);

static void submit(struct upload *upload)
{
    upload->last = upload->ended;
    upload->working = true;
    if (os_worker_submit(upload->file->worker, work, on_worked, upload) != PPN_OK)
        on_worked(upload, true);
}

static void on_worked(void *context, bool cancelled)
{
    struct upload *upload = context;
    upload->working = false;
    upload->size = 0;
    if (cancelled || os_worker_stopping(upload->file->worker))
        (void)ppn_fail(&upload->failure, PPN_ERROR_CLOSED, "ppn-node is stopping; upload it again");
    if (upload->request == NULL || upload->last || upload->failure.code != PPN_OK)
        finish(upload);
    else if (upload->ended)
        submit(upload);
    else
        api_request_resume(upload->request);
}

static size_t on_body(void *context, struct api_request *, struct ppn_slice bytes)
{
    struct upload *upload = context;
    if (upload->working)
        return 0;
    size_t taken =
        bytes.size < BLOCK_BYTES - upload->size ? bytes.size : BLOCK_BYTES - upload->size;
    memcpy(upload->block + upload->size, bytes.data, taken);
    upload->size += taken;
    if (upload->size == BLOCK_BYTES)
        submit(upload);
    return taken;
}

static void on_body_end(void *context, struct api_request *)
{
    struct upload *upload = context;
    upload->ended = true;
    if (!upload->working)
        submit(upload);
}

static void on_gone(void *context, struct api_request *)
{
    struct upload *upload = context;
    upload->request = NULL;
    if (!upload->working)
        finish(upload);
}

static void receive(const struct node_call *call)
{
    const struct node_flows *flows = call->flows;
    struct api_request *request = call->request;
    struct release_file *file = &flows->upgrade->file;
    struct ppn_failure failure;
    if (check_size(api_request_announced_bytes(request), &failure) != PPN_OK) {
        api_reply_failure(request, &failure);
        return;
    }
    struct upload *upload = file->uploading ? NULL : calloc(1, sizeof(*upload));
    if (upload == NULL) {
        api_reply_error(
            request, PPN_ERROR_BUSY,
            "another release is being uploaded to this machine; wait until that has finished");
        return;
    }
    file->uploading = true;
    upload->file = file;
    upload->announced_bytes = api_request_announced_bytes(request);
    upload->request = request;
    (void)snprintf(upload->path, sizeof(upload->path), "%s/incoming", file->folder);
    api_request_watch(
        request, &(struct api_watch){
                     .context = upload, .body = on_body, .body_end = on_body_end, .gone = on_gone});
}

const struct node_action node_action_release_put = {.no_vm = true, .run = receive};
