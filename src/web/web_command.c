// SPDX-License-Identifier: ISC
#include "web/web_command.h"

#include <crypt.h>
#include <errno.h>
#include <fcntl.h>
#include <microhttpd.h>
#include <qrencode.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include "lib/base/advice_json.h"
#include "lib/base/name.h"
#include "lib/base/text.h"
#include "lib/input/secret.h"
#include "lib/os/os_child.h"
#include "lib/os/os_file.h"
#include "lib/os/os_space.h"
#include "lib/unpack/scratch_file.h"
#include "web/web_ppn.h"

enum { BLOCK_SIZE = 128 * 1024, PASSWORD_MAX = 256, REQUEST_HEAD_MAX = 256, MIB = 1024 * 1024 };

#define UPLOADS     "/web/uploads/"
#define ANSWER_HEAD "HTTP/1.1 200 OK\r\nContent-Type: application/x-ndjson\r\n\r\n"

static json_t *failed(const struct ppn_failure *failure)
{
    json_t *answer = web_ppn_error(ppn_error_name(failure->code), failure->text);
    (void)ppn_advice_add(json_object_get(answer, "error"), &failure->advice);
    return answer;
}

static void begin_answer(void)
{
    (void)dprintf(WEB_COMMAND_FD, ANSWER_HEAD);
}

/* ---- uploads ---- */

/* Uploads go where the downloads of `ppn` go, since /tmp is often in memory. */
static const char *upload_folder(void)
{
    const char *chosen = getenv("TMPDIR");
    return chosen != NULL && chosen[0] != '\0' ? chosen : "/var/tmp";
}

static uint64_t upload_capacity(void)
{
    return ppn_disk_allowance(PPN_WORK_UPLOAD, os_space_at(upload_folder()));
}

static enum ppn_error cannot_store(struct ppn_failure *failure, int number)
{
    return ppn_fail_with(failure, number == ENOSPC ? PPN_ERROR_NO_SPACE : PPN_ERROR_IO,
                         PPN_NEXT(ADD_IMAGE_THERE),
                         "The upload cannot be stored in %s: %s. Free up space there, or add the "
                         "file on that machine: {next}",
                         upload_folder(), strerror(number));
}

/* The file has no name, so a crash leaves nothing behind, and a VMDK cannot refer to files next to
 * it. The free space is checked before each block, because other programs write to the disk too.
 * An import's upload is encrypted, because the VM may be. */
static enum ppn_error store_upload(uint64_t size, bool imports, struct ppn_failure *failure)
{
    static char block[BLOCK_SIZE];
    int fd = open(upload_folder(), O_TMPFILE | O_RDWR, 0600);
    if (fd < 0 || dup2(fd, WEB_UPLOAD_FD) < 0)
        return cannot_store(failure, errno);
    int error = imports ? scratch_encrypt(WEB_UPLOAD_FD) : 0;
    for (uint64_t left = size; error == 0 && left > 0;) {
        size_t part = left < sizeof(block) ? (size_t)left : sizeof(block);
        if (left > upload_capacity())
            return cannot_store(failure, ENOSPC);
        if (!os_read_all(WEB_COMMAND_FD, block, part))
            return ppn_fail(failure, PPN_ERROR_CLOSED, "The upload was interrupted. Try again.");
        error = scratch_write(WEB_UPLOAD_FD, size - left, block, part);
        left -= part;
    }
    return error == 0 ? PPN_OK : cannot_store(failure, error);
}

/* The first field is the last part of the path, and the others are in the query. */
static json_t *upload_fields(const struct web_command *row, const char *name)
{
    char text[WEB_TARGET_MAX + 1];
    json_t *fields = json_pack("{s:s%}", "name", name, strcspn(name, "?"));

    for (size_t i = 1; i < WEB_FIELDS_MAX && row->fields[i].name != NULL; i++) {
        const struct web_field *field = &row->fields[i];
        if (!web_target_parameter(name, field->name, text, sizeof(text)))
            continue;

        (void)MHD_http_unescape(text);
        json_t *flag = field->kind == WEB_FLAG ? json_loads(text, JSON_DECODE_ANY, NULL) : NULL;
        (void)json_object_set_new(fields, field->name,
                                  flag != NULL ? flag : json_string_nocheck(text));
    }
    return fields;
}

static enum ppn_error upload_arguments(const char *target, struct web_arguments *arguments,
                                       struct ppn_failure *failure)
{
    bool imports = ppn_begins(target, WEB_IMPORTS_PATH);
    const char *row = imports ? "import" : "upload";

    json_auto_t *fields = upload_fields(web_command_find(row, strlen(row)),
                                        target + strlen(imports ? WEB_IMPORTS_PATH : UPLOADS));
    /* A preview that succeeds would count as a finished import, and free the upload. */
    if (web_target_keeps_upload(target) && json_is_true(json_object_get(fields, "preview")))
        return ppn_fail(failure, PPN_ERROR_INVALID,
                        "\"preview\" cannot be combined with \"keep\". Leave out one of them.");

    return web_arguments_make(row, fields, arguments, failure);
}

static json_t *use_upload(const char *target)
{
    static struct web_arguments arguments;
    char text[WEB_TARGET_MAX + 1];
    struct ppn_failure failure;
    if (upload_arguments(target, &arguments, &failure) != PPN_OK)
        return failed(&failure);

    bool named = web_target_parameter(target, "file", text, sizeof(text));
    (void)MHD_http_unescape(text);
    return web_ppn_run(&arguments, named ? text : "the file");
}

/* An attempt that fails before it contacts the pool has not used the device's approval. It is ended
 * here, so that every retry needs a new one. A ppn-node that cannot be reached has lost it anyway. */
static void end_approval(const struct web_command_call *call, const char *target)
{
    const char *name = target + strlen(WEB_IMPORTS_PATH);
    struct sockaddr_un address = {.sun_family = AF_UNIX};
    char text[WEB_TARGET_MAX + REQUEST_HEAD_MAX];
    if (!ppn_begins(call->actor, "owner:") ||
        !ppn_text_copy(address.sun_path, sizeof(address.sun_path), call->socket_path))
        return;

    (void)snprintf(text, sizeof(text),
                   "DELETE /v1/passkey/imports/%.*s HTTP/1.1\r\nHost: localhost\r\n"
                   "Connection: close\r\nPPN-Actor: %s\r\n\r\n",
                   (int)strcspn(name, "?"), name, call->actor);
    int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
    if (fd >= 0 && connect(fd, (struct sockaddr *)&address, sizeof(address)) == 0 &&
        send(fd, text, strlen(text), MSG_NOSIGNAL) > 0)
        (void)os_read_all(fd, text, 1); /* wait for the answer */
    os_close(&fd);
}

static bool read_target(char target[static WEB_TARGET_MAX + 1])
{
    for (size_t i = 0; i <= WEB_TARGET_MAX && os_read_all(WEB_COMMAND_FD, &target[i], 1); i++) {
        if (target[i] == '\n') {
            target[i] = '\0';
            return true;
        }
    }
    return false;
}

/* Runs the import, and each retry that ppn-web passes on. Returns the last line, or NULL if it has
 * already been sent. */
static json_t *keep_upload(const struct web_command_call *call)
{
    static const char stored[] = ANSWER_HEAD "{\"schema\":1,\"stored\":true}\n";
    char target[WEB_TARGET_MAX + 1];

    /* The import continues even if the browser is no longer there to read this. */
    (void)dprintf(WEB_IMPORT_FD, "{}\n");
    (void)send(WEB_COMMAND_FD, stored, strlen(stored), MSG_NOSIGNAL);
    if (dup3(WEB_IMPORT_FD, WEB_COMMAND_FD, O_CLOEXEC) < 0 || close(WEB_IMPORT_FD) != 0 ||
        fcntl(WEB_COMMAND_FD, F_SETFL, 0) != 0)
        return NULL;

    (void)ppn_text_copy(target, sizeof(target), call->target);
    do {
        json_t *answer = use_upload(target);
        if (json_object_get(answer, "error") == NULL)
            return answer;
        end_approval(call, target);
        web_ppn_tell(answer);
    } while (read_target(target));
    return NULL;
}

static json_t *upload(const struct web_command_call *call)
{
    static struct web_arguments arguments;
    struct ppn_failure failure;

    enum ppn_error error = upload_arguments(call->target, &arguments, &failure);
    if (error == PPN_OK)
        error = store_upload(call->size, ppn_begins(call->target, WEB_IMPORTS_PATH), &failure);
    if (error == PPN_OK && web_target_keeps_upload(call->target))
        return keep_upload(call);

    begin_answer();
    return error == PPN_OK ? use_upload(call->target) : failed(&failure);
}

/* ---- commands ---- */

/* Returns the password hash and SSH keys for a new VM. `ppn web` has already found the user's
 * keys. */
static json_t *login(const json_t *fields)
{
    char salt[CRYPT_GENSALT_OUTPUT_SIZE], secret[PASSWORD_MAX + 1] = "";
    const json_t *value = json_object_get(fields, "password");
    const char *password = json_string_length(value) > 0 ? json_string_value(value) : NULL;
    const char *hash = NULL, *keys = getenv("PPN_WEB_SSH_KEYS");
    if (password != NULL && ppn_text_copy(secret, sizeof(secret), password)) {
        (void)input_secret_trim(secret);
        if (secret[0] != '\0' && crypt_gensalt_rn("$6$", 0, NULL, 0, salt, sizeof(salt)) != NULL)
            hash = crypt(secret, salt);
    }
    explicit_bzero(secret, sizeof(secret));
    bool wrong_type = value != NULL && !json_is_null(value) && !json_is_string(value);
    if (!json_is_object(fields) || json_object_size(fields) > (value != NULL) || wrong_type ||
        (password != NULL && (hash == NULL || hash[0] != '$')))
        return web_ppn_error("invalid", "The password must be a string of at most 256 bytes.");
    return web_ppn_done(json_pack("{s:s*, s:o}", "password_hash", hash, "ssh_keys",
                                  json_loads(keys != NULL ? keys : "[]", 0, NULL)),
                        "");
}

/* The dark modules as the path of an SVG, one rectangle for each run of them. */
static json_t *qr_json(const char *text)
{
    char *path = NULL;
    size_t size = 0;
    QRcode *code = QRcode_encodeString8bit(text, 0, QR_ECLEVEL_L);
    FILE *out = code != NULL ? open_memstream(&path, &size) : NULL;
    for (int y = 0; out != NULL && y < code->width; y++) {
        for (int x = 0, run = 0; x <= code->width; x++) {
            bool dark = x < code->width && (code->data[y * code->width + x] & 1) != 0;
            if (!dark && run > 0)
                (void)fprintf(out, "M%d %dh%dv1h-%dz", x - run, y, run, run);
            run = dark ? run + 1 : 0;
        }
    }
    json_t *qr = out != NULL && fclose(out) == 0
                     ? json_pack("{s:i, s:s}", "size", code->width, "path", path)
                     : NULL;
    free(path);
    QRcode_free(code);
    return qr;
}

/* Puts the text into an in-memory file with this descriptor number. NULL means that there is no
 * text. */
static bool offer(const char *text, const char *end, int number)
{
    if (text == NULL)
        return true;
    int fd = memfd_create("ppn-secret", 0);
    return fd >= 0 && dup2(fd, number) >= 0 && dprintf(fd, "%s%s", text, end) > 0 &&
           lseek(fd, 0, SEEK_SET) == 0;
}

static json_t *run_ppn(const char *name, json_t *fields)
{
    static struct web_arguments arguments;
    struct ppn_failure failure;
    if (web_arguments_make(name, fields, &arguments, &failure) != PPN_OK)
        return failed(&failure);
    bool compose = strcmp(name, "up-compose") == 0;
    if (!offer(arguments.secret, compose ? "" : "\n", WEB_UPLOAD_FD) ||
        !offer(arguments.input, "", STDIN_FILENO))
        return web_ppn_error("no_memory", "This machine is out of memory. Try again.");
    json_t *answer = web_ppn_run(&arguments, compose ? "The Compose file" : "the password");
    json_t *result = json_object_get(answer, "result");
    const char *config = json_string_value(json_object_get(result, "config"));
    if (config != NULL)
        (void)json_object_set_new(result, "qr", qr_json(config));
    return answer;
}

/* Ignores a signal. An empty handler is used because ppn would inherit SIG_IGN. */
static void ignore_signal(int)
{
}

/* An app's setup takes many minutes, during which a phone may go to sleep or a tab may be closed.
 * So it runs in a session of its own, and is not stopped when the request ends. */
static void outlast_request(void)
{
    pid_t child =
        os_child_fork(&(struct os_child_config){.foreground = true, .new_session = true}, NULL);
    if (child > 0)
        _exit(os_child_exit_code(os_child_wait(child)));
    if (child == 0)
        (void)signal(SIGPIPE, ignore_signal);
}

static json_t *command(const struct web_command_call *call)
{
    char body[WEB_COMMAND_BODY_MAX], name[WEB_TARGET_MAX + 1];
    const char *rest = call->target + strlen(WEB_COMMANDS_PATH);
    json_t *fields = NULL, *answer;
    (void)snprintf(name, sizeof(name), "%.*s", (int)strcspn(rest, "?"), rest);
    if (call->size == 0)
        fields = json_object();
    else if (call->size <= sizeof(body) && os_read_all(WEB_COMMAND_FD, body, call->size))
        fields = json_loadb(body, call->size, JSON_REJECT_DUPLICATES, NULL);
    begin_answer();
    const struct web_command *row = web_command_find(name, strlen(name));
    if (row != NULL && row->outlasts_request)
        outlast_request();
    if (strcmp(name, "login") == 0)
        answer = login(fields);
    else if (strcmp(name, "upload-room") == 0)
        answer = web_ppn_done(json_pack("{s:I}", "free_bytes", (json_int_t)upload_capacity()), "");
    else
        answer = run_ppn(name, fields);
    json_decref(fields);
    return answer;
}

/* If ppn-web dies, only this process gets a signal. It therefore ends the rest of its process
 * group. */
static void end_group(int)
{
    (void)signal(SIGTERM, SIG_DFL);
    (void)kill(-getpid(), SIGTERM);
    _exit(EXIT_FAILURE);
}

int web_command_run(const struct web_command_call *call)
{
    bool is_upload =
        ppn_begins(call->target, UPLOADS) || ppn_begins(call->target, WEB_IMPORTS_PATH);
    (void)signal(SIGTERM, end_group);
    (void)signal(SIGPIPE, end_group);
    if ((!is_upload && !ppn_begins(call->target, WEB_COMMANDS_PATH)) ||
        fcntl(WEB_COMMAND_FD, F_SETFL, 0) != 0 || fcntl(WEB_COMMAND_FD, F_SETFD, FD_CLOEXEC) != 0 ||
        setenv("PPN_SOCKET", call->socket_path, 1) != 0 ||
        setenv("PPN_ACTOR", call->actor, 1) != 0 || setenv("PPN_PROGRESS", "json", 1) != 0 ||
        setenv("PPN_FAILURES", "json", 1) != 0)
        return EXIT_FAILURE;
    os_space_follow(call->socket_path);
    web_ppn_tell(is_upload ? upload(call) : command(call));
    return EXIT_SUCCESS;
}
