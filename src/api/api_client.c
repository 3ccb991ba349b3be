// SPDX-License-Identifier: ISC
#include "api/api_client.h"

#include <curl/curl.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "api/api_internal.h"
#include "api/api_remote.h"
#include "lib/base/advice_json.h"
#include "lib/base/assert.h"
#include "lib/base/host.h"
#include "lib/base/step.h"
#include "ppn_version.h"
#include "lib/unpack/scratch_file.h"

enum { LINE_MAX_BYTES = 1024 * 1024, HEAD_MAX = 8192, URL_MAX = 2048, ACTOR_MAX = 128 };

struct api_client {
    char *socket_path;
    bool remote;
    char origin[API_ORIGIN_MAX]; /* if remote; "": the URL is not valid */
    unsigned timeout_seconds;
    CURL *idle; /* of the last call, with its connection; NULL: none, or a call uses it */
};

/* One call in progress. */
struct transfer {
    const struct api_client_call *call;
    CURL *curl;
    struct api_queue text; /* the answer, or an unfinished line of it */
    uint64_t sent;
    enum ppn_error error; /* that a callback found */
    bool is_error;        /* the status is over 299: gather the text */
};

struct api_client *api_client_open(const char *socket_path)
{
    struct api_client *client = calloc(1, sizeof(*client));
    char *path = strdup(socket_path);
    if (client == NULL || path == NULL || curl_global_init(CURL_GLOBAL_DEFAULT) != CURLE_OK) {
        free(client);
        free(path);
        return NULL;
    }
    client->socket_path = path;
    client->remote = api_client_is_remote(path);
    if (client->remote)
        (void)api_remote_origin(path, client->origin);
    client->timeout_seconds = API_CLIENT_TIMEOUT_S;
    return client;
}

void api_client_close(struct api_client *client)
{
    if (client == NULL)
        return;
    curl_easy_cleanup(client->idle);
    free(client->socket_path);
    free(client);
    curl_global_cleanup();
}

void api_client_timeout(struct api_client *client, unsigned seconds)
{
    client->timeout_seconds = seconds;
}

enum ppn_error api_error_parse(const char *name)
{
    for (unsigned i = 0; name != NULL && i < PPN_ERROR_COUNT; i++) {
        if (strcmp(name, ppn_error_name((enum ppn_error)i)) == 0)
            return (enum ppn_error)i;
    }
    return PPN_ERROR_IO;
}

static bool give_lines(struct transfer *transfer)
{
    for (;;) {
        const uint8_t *start = transfer->text.data + transfer->text.head;
        const uint8_t *end =
            transfer->text.size > 0 ? memchr(start, '\n', transfer->text.size) : NULL;
        if (end == NULL)
            return transfer->text.size <= LINE_MAX_BYTES;
        size_t size = (size_t)(end - start);
        json_error_t why;
        json_t *line = json_loadb((const char *)start, size, 0, &why);
        if (line == NULL) {
            transfer->error = PPN_ERROR_INVALID;
            return false;
        }
        bool more = transfer->call->on_line(transfer->call->context, line, ppn_slice(start, size));
        json_decref(line);
        transfer->text.head += size + 1;
        transfer->text.size -= size + 1;
        if (!more) {
            transfer->error = PPN_ERROR_CANCELLED;
            return false;
        }
    }
}

static size_t on_data(char *bytes, size_t one, size_t count, void *context)
{
    struct transfer *transfer = context;
    long status = 0;
    size_t size = one * count;
    (void)curl_easy_getinfo(transfer->curl, CURLINFO_RESPONSE_CODE, &status);
    transfer->is_error = status > 299;
    if (!transfer->is_error && transfer->call->on_bytes != NULL) {
        bool more = transfer->call->on_bytes(transfer->call->context, ppn_slice(bytes, size));
        if (!more)
            transfer->error = PPN_ERROR_CANCELLED;
        return more ? size : 0;
    }
    if (size > API_REPLY_MAX - transfer->text.size ||
        !api_queue_add(&transfer->text, bytes, size)) {
        transfer->error = PPN_ERROR_TOO_BIG;
        return 0;
    }
    if (!transfer->is_error && transfer->call->on_line != NULL && !give_lines(transfer))
        return 0;
    return size;
}

static size_t on_upload(char *bytes, size_t one, size_t count, void *context)
{
    struct transfer *transfer = context;
    uint64_t left = transfer->call->upload_bytes - transfer->sent; /* the file may go on */
    ssize_t got;
    do
        got =
            scratch_read(transfer->call->upload_fd, bytes, left < one * count ? left : one * count);
    while (got < 0 && errno == EINTR);
    if (got < 0)
        return CURL_READFUNC_ABORT;
    transfer->sent += (uint64_t)got;
    if (transfer->call->on_upload != NULL)
        transfer->call->on_upload(transfer->call->context, transfer->sent);
    return (size_t)got;
}

static int on_tick(void *context, curl_off_t total, curl_off_t now, curl_off_t up_total,
                   curl_off_t up)
{
    const struct api_client_call *call = context;
    (void)total;
    (void)now;
    (void)up_total;
    (void)up;
    call->on_tick(call->context);
    return 0;
}

static enum ppn_error no_daemon(const struct api_client *client, long number,
                                struct api_client_failure *failure)
{
    const char *path = client->socket_path;
    failure->no_daemon = true;
    if (number == EACCES || number == EPERM)
        return ppn_fail_with(&failure->failure, PPN_ERROR_PERMISSION, PPN_NEXT(JOIN_GROUP),
                             "not allowed to open %s: run this with sudo, or join the group once "
                             "with \"{next}\" and log in again",
                             path);
    if (number == ENOENT)
        return ppn_fail_with(
            &failure->failure, PPN_ERROR_UNREACHABLE,
            PPN_NEXT_OR(PPN_STEP(FIRST_SETUP), PPN_STEP(START_DAEMON)),
            "ppn-node is not running (no socket %s): on a new machine, use {next}; otherwise try "
            "{other}; on a device, set PPN_SOCKET=http://pool.ppn",
            path);
    return ppn_fail_with(&failure->failure, PPN_ERROR_UNREACHABLE,
                         PPN_NEXT_OR(PPN_STEP(DAEMON_STATUS), PPN_STEP(START_DAEMON)),
                         "ppn-node does not answer on %s: see {next}, and try {other}", path);
}

/* Reads the error from the daemon's answer, or makes a general one. */
static enum ppn_error told(struct ppn_slice text, long status, struct api_client_failure *failure)
{
    json_error_t why;
    json_t *json = json_loadb((const char *)text.data, text.size, 0, &why);
    json_t *error = json_object_get(json, "error");
    const char *message = json_string_value(json_object_get(error, "message"));
    enum ppn_error code = api_error_parse(json_string_value(json_object_get(error, "code")));
    failure->status = (unsigned)status;
    if (code == PPN_OK)
        code = PPN_ERROR_IO;
    (void)ppn_fail_with(&failure->failure, code, ppn_advice_read(error), "%s",
                        message != NULL ? message : "ppn-node answered with an error and no reason");
    json_decref(json);
    return code;
}

static enum ppn_error conclude(const struct api_client *client, struct transfer *transfer,
                               CURLcode result, struct api_client_failure *failure)
{
    long status = 0, number = 0, sent = 0;
    (void)curl_easy_getinfo(transfer->curl, CURLINFO_RESPONSE_CODE, &status);
    (void)curl_easy_getinfo(transfer->curl, CURLINFO_OS_ERRNO, &number);
    if (status > 299)
        return told(ppn_slice(transfer->text.data + transfer->text.head, transfer->text.size),
                    status, failure);
    if (result == CURLE_OK)
        return PPN_OK;
    failure->status = (unsigned)status;
    if (transfer->error == PPN_ERROR_CANCELLED)
        return ppn_fail(&failure->failure, PPN_ERROR_CANCELLED, "cancelled");
    if (transfer->error != PPN_OK)
        return ppn_fail(
            &failure->failure, transfer->error,
            "ppn-node's answer cannot be read: do ppn and ppn-node have the same version?");
    /* When a kept connection dies, libcurl dials again. The request may have arrived before. */
    (void)curl_easy_getinfo(transfer->curl, CURLINFO_REQUEST_SIZE, &sent);
    if (client->remote && status == 0 && (sent == 0 || result != CURLE_OPERATION_TIMEDOUT))
        return api_remote_unanswered(client->origin, result, sent > 0, failure);
    if (result == CURLE_COULDNT_CONNECT && sent == 0)
        return no_daemon(client, number, failure);
    if (result == CURLE_OPERATION_TIMEDOUT)
        return ppn_fail_with(&failure->failure, PPN_ERROR_TIMEOUT, PPN_NEXT(STATUS),
                             "no answer from ppn-node in %u seconds; see {next}",
                             client->timeout_seconds);
    return ppn_fail(&failure->failure, PPN_ERROR_CLOSED,
                    "the connection to ppn-node ended early: %s; is it being restarted?",
                    curl_easy_strerror(result));
}

static CURL *prepare(struct api_client *client, const char *target)
{
    char url[URL_MAX];
    CURL *curl = client->idle != NULL ? client->idle : curl_easy_init();
    int size = snprintf(url, sizeof(url), "%s%s",
                        client->remote ? client->origin : "http://localhost", target);
    if (curl == NULL || size < 0 || (size_t)size >= sizeof(url)) {
        if (curl != client->idle)
            curl_easy_cleanup(curl);
        return NULL;
    }
    client->idle = NULL;
    curl_easy_reset(curl);
    curl_easy_setopt(curl, CURLOPT_URL, url);
    curl_easy_setopt(curl, CURLOPT_PROTOCOLS_STR, "http");
    if (client->remote)
        api_remote_configure(curl);
    else
        curl_easy_setopt(curl, CURLOPT_UNIX_SOCKET_PATH, client->socket_path);
    curl_easy_setopt(curl, CURLOPT_NOSIGNAL, 1L);
    curl_easy_setopt(curl, CURLOPT_PROXY, "");
    curl_easy_setopt(curl, CURLOPT_TIMEOUT, (long)client->timeout_seconds);
    curl_easy_setopt(curl, CURLOPT_USERAGENT, "ppn/" PPN_VERSION);
    return curl;
}

static enum ppn_error out_of_memory(struct api_client_failure *failure)
{
    return ppn_fail(&failure->failure, PPN_ERROR_NO_MEMORY, "out of memory");
}

/* ppn-web says for whom it runs ppn. ppn-node decides by the socket how far it believes that. */
static struct curl_slist *actor_header(void)
{
    char header[ACTOR_MAX];
    const char *actor = getenv("PPN_ACTOR");
    if (actor == NULL || strpbrk(actor, "\r\n") != NULL ||
        snprintf(header, sizeof(header), "PPN-Actor: %s", actor) >= (int)sizeof(header))
        return NULL;
    return curl_slist_append(NULL, header);
}

static enum ppn_error check_url(const struct api_client *client, struct api_client_failure *failure)
{
    *failure = (struct api_client_failure){0};
    if (!client->remote)
        return PPN_OK;
    if (client->origin[0] != '\0')
        return ppn_host_check_stored(client->origin, &failure->failure);

    return ppn_fail(&failure->failure, PPN_ERROR_INVALID,
                    "--socket or PPN_SOCKET is not a valid URL for a pool. Use http://pool.ppn or "
                    "https://pool.ppn");
}

enum ppn_error api_client_do(struct api_client *client, const struct api_client_call *call,
                             char **text, struct api_client_failure *failure)
{
    enum ppn_error error = check_url(client, failure);
    if (error != PPN_OK)
        return error;
    struct transfer transfer = {.call = call, .curl = prepare(client, call->target)};
    struct curl_slist *headers = NULL;
    char *body = NULL;
    if (transfer.curl == NULL)
        return out_of_memory(failure);
    headers = client->remote ? curl_slist_append(NULL, API_CLIENT_HEADER) : actor_header();
    curl_easy_setopt(transfer.curl, CURLOPT_CUSTOMREQUEST, api_method_name(call->method));
    curl_easy_setopt(transfer.curl, CURLOPT_WRITEFUNCTION, on_data);
    curl_easy_setopt(transfer.curl, CURLOPT_WRITEDATA, &transfer);
    if (call->on_tick != NULL) {
        curl_easy_setopt(transfer.curl, CURLOPT_NOPROGRESS, 0L);
        curl_easy_setopt(transfer.curl, CURLOPT_XFERINFOFUNCTION, on_tick);
        curl_easy_setopt(transfer.curl, CURLOPT_XFERINFODATA, call);
    }
    if (call->upload) {
        curl_easy_setopt(transfer.curl, CURLOPT_UPLOAD, 1L);
        curl_easy_setopt(transfer.curl, CURLOPT_READFUNCTION, on_upload);
        curl_easy_setopt(transfer.curl, CURLOPT_READDATA, &transfer);
        curl_easy_setopt(transfer.curl, CURLOPT_INFILESIZE_LARGE, (curl_off_t)call->upload_bytes);
        headers = curl_slist_append(headers, "Content-Type: application/octet-stream");
    } else if (call->body != NULL) {
        body = json_dumps(call->body, JSON_COMPACT);
        headers = curl_slist_append(headers, "Content-Type: application/json");
        curl_easy_setopt(transfer.curl, CURLOPT_POSTFIELDS, body != NULL ? body : "");
    } else if (call->method == API_POST) {
        curl_easy_setopt(transfer.curl, CURLOPT_POSTFIELDS, "");
    }
    curl_easy_setopt(transfer.curl, CURLOPT_HTTPHEADER, headers);
    error = conclude(client, &transfer, curl_easy_perform(transfer.curl), failure);
    if (error != PPN_OK && client->remote) {
        api_remote_reword(failure);
        error = failure->failure.code;
    }
    if (error == PPN_OK && text != NULL) {
        *text = api_queue_add(&transfer.text, "", 1)
                    ? strdup((const char *)transfer.text.data + transfer.text.head)
                    : NULL;
        if (*text == NULL)
            error = out_of_memory(failure);
    }
    curl_easy_setopt(transfer.curl, CURLOPT_HTTPHEADER, NULL);
    if (client->idle == NULL)
        client->idle = transfer.curl;
    else
        curl_easy_cleanup(transfer.curl);
    curl_slist_free_all(headers);
    free(body);
    api_queue_free(&transfer.text);
    return error;
}

/* ---- upgrade: curl connects, the few header lines are ours ---- */

static bool send_all(int fd, const char *bytes, size_t size)
{
    while (size > 0) {
        ssize_t sent = send(fd, bytes, size, MSG_NOSIGNAL);
        if (sent < 0 && errno == EINTR)
            continue;
        if (sent <= 0)
            return false;
        bytes += sent;
        size -= (size_t)sent;
    }
    return true;
}

/* Reads byte by byte up to the empty line, so that it consumes nothing after the head. */
static bool receive_head(int fd, char head[static HEAD_MAX])
{
    size_t size = 0;
    while (size < HEAD_MAX - 1) {
        ssize_t got = read(fd, head + size, 1);
        if (got < 0 && errno == EINTR)
            continue;
        if (got <= 0)
            return false;
        size += (size_t)got;
        head[size] = '\0';
        if (size >= 4 && memcmp(head + size - 4, "\r\n\r\n", 4) == 0)
            return true;
    }
    return false;
}

/* Joins the chunks of a body (RFC 9112, 7.1) in place. */
static size_t join_chunks(char *text, size_t size)
{
    size_t at = 0, used = 0;
    while (at < size) {
        size_t chunk = strtoul(text + at, NULL, 16);
        const char *line = memchr(text + at, '\n', size - at);
        at = line != NULL ? (size_t)(line - text) + 1 : size;
        if (chunk == 0 || chunk > size - at)
            break;
        memmove(text + used, text + at, chunk);
        used += chunk;
        at += chunk + 2;
    }
    return used;
}

/* The answer of another node comes in chunks, this node's own has a length. */
static enum ppn_error refused_upgrade(int fd, const char *head, struct api_client_failure *failure)
{
    static const char last[] = "\r\n0\r\n\r\n";
    char text[4096];
    size_t size = 0;
    const char *length = strcasestr(head, "\r\nContent-Length:");
    size_t wanted = length != NULL ? strtoul(length + 17, NULL, 10) : sizeof(text) - 1;
    while (size < wanted && size < sizeof(text) - 1) {
        size_t room = sizeof(text) - 1 - size;
        ssize_t got = read(fd, text + size, wanted - size < room ? wanted - size : room);
        if (got <= 0)
            break;
        size += (size_t)got;
        text[size] = '\0';
        if (length == NULL && strstr(text, last) != NULL)
            break;
    }
    if (length == NULL)
        size = join_chunks(text, size);
    return told(ppn_slice(text, size), strtol(head + 9, NULL, 10), failure);
}

static enum ppn_error dial(struct api_client *client, const char *target, int *fd,
                           struct api_client_failure *failure)
{
    curl_socket_t active = CURL_SOCKET_BAD;
    long number = 0;
    CURL *curl = prepare(client, target);
    if (curl == NULL)
        return out_of_memory(failure);

    curl_easy_setopt(curl, CURLOPT_CONNECT_ONLY, 1L);
    CURLcode result = curl_easy_perform(curl);
    if (result != CURLE_OK || curl_easy_getinfo(curl, CURLINFO_ACTIVESOCKET, &active) != CURLE_OK) {
        (void)curl_easy_getinfo(curl, CURLINFO_OS_ERRNO, &number);
        curl_easy_cleanup(curl);
        return client->remote ? api_remote_unanswered(client->origin, result, false, failure)
                              : no_daemon(client, number, failure);
    }

    if (client->remote) {
        *fd = api_remote_detach(curl, active);
    } else {
        *fd = fcntl(active, F_DUPFD_CLOEXEC, 3);
        curl_easy_cleanup(curl);
    }
    if (*fd < 0)
        return out_of_memory(failure);

    (void)fcntl(*fd, F_SETFL, fcntl(*fd, F_GETFL) & ~O_NONBLOCK);
    return PPN_OK;
}

static enum ppn_error await_upgrade(int fd, struct api_client_failure *failure)
{
    char head[HEAD_MAX] = "";
    if (!receive_head(fd, head) || strncmp(head, "HTTP/1.1 ", 9) != 0)
        return ppn_fail(&failure->failure, PPN_ERROR_CLOSED,
                        "the connection to ppn-node ended early; is it being restarted?");
    return strncmp(head + 9, "101", 3) == 0 ? PPN_OK : refused_upgrade(fd, head, failure);
}

enum ppn_error api_client_upgrade(struct api_client *client, const char *target, int *fd,
                                  struct api_client_failure *failure)
{
    char head[HEAD_MAX];
    if (check_url(client, failure) != PPN_OK || dial(client, target, fd, failure) != PPN_OK)
        return failure->failure.code;

    if (client->remote)
        (void)snprintf(head, sizeof(head),
                       "GET /web%s HTTP/1.1\r\nHost: %s\r\nConnection: Upgrade\r\n"
                       "Upgrade: ppn-tunnel\r\n" API_CLIENT_HEADER "\r\n\r\n",
                       target + strlen("/v1"), strrchr(client->origin, '/') + 1);
    else
        (void)snprintf(head, sizeof(head),
                       "GET %s HTTP/1.1\r\nHost: localhost\r\nConnection: Upgrade\r\n"
                       "Upgrade: ppn-console\r\n\r\n",
                       target);
    (void)send_all(*fd, head, strlen(head)); /* if it fails, so does the read */

    /* A device gets ppn-web's answer first, and then ppn-node's through the tunnel. */
    enum ppn_error error = await_upgrade(*fd, failure);
    if (error == PPN_OK && client->remote)
        error = await_upgrade(*fd, failure);
    if (error == PPN_OK)
        return PPN_OK;

    if (client->remote)
        api_remote_reword(failure);
    (void)close(*fd);
    *fd = -1;
    return failure->failure.code;
}
