// SPDX-License-Identifier: ISC
#include "cli/image/image_stream.h"

#include <unistd.h>

#include "cli/common/cli_print.h"
#include "lib/base/advice_json.h"

enum { RESTART_WAIT_MS = 60000, RESTART_POLL_US = 500000 };

struct upload {
    struct cli *cli;
    struct cli_progress progress;
    uint64_t size;
    json_t *image, *ovf;
    struct ppn_failure failure;
    bool error_line; /* the node sent an error line */
    bool begun;      /* the node sent a progress line */
};

static void on_upload(void *context, uint64_t sent)
{
    struct upload *upload = context;
    if (sent < upload->size)
        cli_progress_bytes(&upload->progress, sent, upload->size, "Sending the image");
    else
        cli_progress_show(&upload->progress, -1, "Checking the image");
}

static void on_tick(void *context)
{
    struct upload *upload = context;
    cli_progress_tick(&upload->progress);
}

static bool on_line(void *context, json_t *line, struct ppn_slice text)
{
    struct upload *upload = context;
    const json_t *progress = json_object_get(line, "progress");
    const json_t *error = json_object_get(line, "error");
    json_t *image = json_object_get(line, "image");
    if (upload->cli->json && image != NULL && upload->ovf != NULL) {
        (void)json_object_set(line, "ovf", upload->ovf);
        cli_print_json(json_incref(line));
    } else if (upload->cli->json) {
        (void)fwrite(text.data, 1, text.size, stdout);
        (void)fputc('\n', stdout);
        (void)fflush(stdout);
    }
    upload->begun = upload->begun || progress != NULL;
    if (progress != NULL)
        cli_progress_show(&upload->progress, (int)cli_number(progress, "percent", -1), "%s",
                          cli_text(progress, "text")[0] != '\0' ? cli_text(progress, "text")
                                                                : cli_text(progress, "stage"));
    if (image != NULL && upload->image == NULL)
        upload->image = json_incref(image);
    if (error != NULL) {
        upload->error_line = true;
        enum ppn_error code = api_error_parse(cli_text(error, "code"));
        (void)ppn_fail_with(&upload->failure, code != PPN_OK ? code : PPN_ERROR_IO,
                            ppn_advice_read(error), "%s", cli_text(error, "message"));
    }
    return true;
}

void cli_image_error_line(const struct cli *cli, enum ppn_error code, const char *message)
{
    if (!cli->json)
        return;
    json_t *text = json_string(message); /* fails for a file name that is not UTF-8 */
    cli_print_json(json_pack("{s:i, s:{s:s, s:o}}", "schema", API_SCHEMA, "error", "code",
                             ppn_error_name(code), "message",
                             text != NULL ? text : json_string(ppn_error_text(code))));
}

static enum ppn_error ask(struct upload *upload, const struct api_client_call *call,
                          struct api_client_failure *failure)
{
    upload->failure = (struct ppn_failure){0};
    upload->begun = upload->error_line = false;
    enum ppn_error error = api_client_do(cli_api(upload->cli), call, NULL, failure);
    if (error != PPN_OK || upload->image != NULL)
        return error;
    if (upload->failure.code == PPN_OK)
        (void)ppn_fail(&upload->failure, PPN_ERROR_CLOSED,
                       "the connection to ppn-node ended before the image was stored; it is "
                       "safe to repeat the command");
    failure->failure = upload->failure;
    return upload->failure.code;
}

/* A daemon that restarts during a fetch is first unreachable, and then does not see the other nodes
 * for a while. The request is repeated through both phases. */
static enum ppn_error ask_through_restarts(struct upload *upload,
                                           const struct api_client_call *call,
                                           struct api_client_failure *failure)
{
    for (int64_t until_ms = 0;; (void)usleep(RESTART_POLL_US)) {
        enum ppn_error error = ask(upload, call, failure);
        if (upload->begun)
            until_ms = error == PPN_ERROR_CLOSED ? cli_now_ms() + RESTART_WAIT_MS : 0;
        if (error == PPN_OK || cli_now_ms() >= until_ms)
            return error;
        cli_progress_show(&upload->progress, -1, "Waiting for ppn-node; the fetch will continue");
    }
}

int cli_image_stream(struct cli *cli, enum api_method method, const char *target, int fd,
                     uint64_t size, json_t *ovf, struct ppn_failure *why)
{
    struct upload upload = {.cli = cli, .progress = {.cli = cli}, .size = size, .ovf = ovf};
    struct api_client_failure failure;
    struct api_client_call call = {.method = method,
                                   .target = target,
                                   .upload = fd >= 0,
                                   .upload_fd = fd,
                                   .upload_bytes = size,
                                   .context = &upload,
                                   .on_upload = on_upload,
                                   .on_tick = on_tick,
                                   .on_line = on_line};
    api_client_timeout(cli_api(cli), 0);
    enum ppn_error error = call.upload || cli->json
                               ? ask(&upload, &call, &failure)
                               : ask_through_restarts(&upload, &call, &failure);
    cli_progress_clear(&upload.progress);
    if (error != PPN_OK) {
        json_decref(upload.image);
        if (why != NULL)
            *why = failure.failure;
        if (!upload.error_line)
            cli_image_error_line(cli, error, failure.failure.text);
        return cli_failed(cli, &failure);
    }
    if (!cli->json) {
        char text[CLI_TEXT_MAX];
        cli_size_text((uint64_t)cli_number(upload.image, "size_bytes", 0), text);
        (void)printf("%s is here, %s, %ssha256 %.16s...\n", cli_text(upload.image, "name"), text,
                     ppn_json_is(upload.image, "firmware", "uefi") ? "UEFI, " : "",
                     cli_text(upload.image, "sha256"));
    }
    json_decref(upload.image);
    return cli_finish(CLI_OK);
}
