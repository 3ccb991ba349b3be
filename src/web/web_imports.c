// SPDX-License-Identifier: ISC
#include "web/web_imports.h"

#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "lib/os/os_stream.h"
#include "web/core/web_import_table.h"
#include "web/web_command.h"
#include "web/web_ppn.h"

struct import {
    struct web_server *server;
    struct web_import_row *row;
    char target[WEB_TARGET_MAX + 1]; /* of the latest attempt */
    uint64_t size;
    json_t *line; /* the child's latest progress or result, or NULL */
    struct os_child *child;
    struct os_stream *stream;
    struct os_timer expiry;
};

struct web_imports {
    struct web_server *server;
    struct web_import_table table;
    struct import all[WEB_IMPORTS_MAX]; /* one for each row */
};

static struct import *import_of(struct web_imports *imports, const struct web_import_row *row)
{
    return &imports->all[row - imports->table.rows];
}

static void set_line(struct import *import, json_t *line)
{
    json_decref(import->line);
    import->line = line;
}

/* Ends the child, which cancels a running attempt and frees the upload. */
static void release(void *context)
{
    struct import *import = context;

    if (import->child != NULL) {
        os_child_signal(import->child, SIGTERM);
        os_child_abandon(import->child);
    }
    os_stream_close(import->stream);
    os_timer_stop(&import->expiry);
    import->child = NULL;
    import->stream = NULL;
    web_import_released(import->row);
}

static void remove_import(struct import *import)
{
    release(import);
    set_line(import, NULL);
    import->row->state = WEB_IMPORT_FREE;
}

/* ---- the child ---- */

static void take_line(struct import *import, json_t *line)
{
    const bool succeeded = json_is_true(json_object_get(line, "done"));

    web_import_stored(import->row); /* the child is silent until it has the whole upload */
    set_line(import, line);
    if (!succeeded && json_object_get(line, "error") == NULL)
        return;

    web_import_ended(import->row, succeeded, os_now(import->server->loop));
    if (import->row->state == WEB_IMPORT_KEPT)
        os_timer_at(&import->expiry, import->row->kept_until);
    else
        release(import);
}

static size_t on_read(void *context, struct ppn_slice bytes)
{
    struct import *import = context;
    const uint8_t *at = bytes.data, *end = bytes.data + bytes.size, *newline;

    while (import->stream != NULL && (newline = memchr(at, '\n', (size_t)(end - at))) != NULL) {
        take_line(import, json_loadb((const char *)at, (size_t)(newline - at), 0, NULL));
        at = newline + 1;
    }
    return (size_t)(at - bytes.data);
}

static void on_close(void *context, enum ppn_error, const char *)
{
    struct import *import = context;

    import->stream = NULL;
    if (import->row->state == WEB_IMPORT_RUNNING)
        set_line(import, web_ppn_error(ppn_error_name(PPN_ERROR_IO),
                                       "The import stopped without a result. Check that this "
                                       "machine has free memory, and import the file again."));
    release(import);
}

static void on_child_exit(void *context, const struct os_child_result *)
{
    struct import *import = context;
    import->child = NULL;
}

static enum ppn_error start(struct import *import, struct os_child_config *child,
                            struct ppn_failure *failure)
{
    static const struct os_stream_handler handler = {.on_read = on_read, .on_close = on_close};
    const struct os_stream_config config = {.handler = &handler, .context = import};
    struct os_loop *loop = import->server->loop;
    int fds[2];
    if (os_stream_pair(fds, failure) != PPN_OK)
        return failure->code;

    child->fds[child->fd_count++] = (struct os_child_fd){fds[1], WEB_IMPORT_FD};
    enum ppn_error error = os_stream_adopt(loop, fds[0], &config, &import->stream, failure);
    if (error == PPN_OK)
        error = os_child_spawn(loop, child, on_child_exit, import, &import->child, failure);
    (void)close(fds[1]);
    return error;
}

enum ppn_error web_imports_spawn(const struct web_exchange *exchange, struct os_child_config child,
                                 struct ppn_failure *failure)
{
    struct web_server *server = exchange->server;
    char id[PPN_UUID_TEXT];

    (void)web_target_parameter(exchange->target, WEB_KEEP_PARAMETER, id, sizeof(id));
    struct web_import_row *row = web_import_add(
        &server->imports->table, exchange->connection->serial, id, os_now(server->loop), failure);
    if (row == NULL)
        return failure->code;

    struct import *import = import_of(server->imports, row);
    set_line(import, NULL);
    import->size = exchange->body_size;
    (void)ppn_text_copy(import->target, sizeof(import->target), exchange->target);

    enum ppn_error error = start(import, &child, failure);
    if (error != PPN_OK)
        remove_import(import);
    return error;
}

/* ---- requests ---- */

static json_t *import_json(const struct import *import)
{
    static const char *const states[] = {[WEB_IMPORT_UPLOADING] = "uploading",
                                         [WEB_IMPORT_RUNNING] = "running",
                                         [WEB_IMPORT_KEPT] = "failed",
                                         [WEB_IMPORT_FAILED] = "failed",
                                         [WEB_IMPORT_DONE] = "done"};
    const struct web_import_row *row = import->row;
    const char *name = import->target + strlen(WEB_IMPORTS_PATH);
    const size_t name_size = strcspn(name, "?");
    const int64_t kept_ms = ppn_to_ms(ppn_between(os_now(import->server->loop), row->kept_until));

    return json_pack(
        "{ss ss% ss sI ss so* sO* sO* sO* sO*}", "id", row->id, "name", name, name_size, "query",
        name + name_size, "size_bytes", (json_int_t)import->size, "state", states[row->state],
        "kept_ms", row->state == WEB_IMPORT_KEPT ? json_integer(kept_ms) : NULL, "progress",
        json_object_get(import->line, "progress"), "percent",
        json_object_get(import->line, "percent"), "error", json_object_get(import->line, "error"),
        "notes", json_object_get(import->line, "notes"));
}

static json_t *list_json(const struct web_imports *imports, uint64_t account)
{
    json_t *list = json_array();

    for (uint32_t i = 0; i < WEB_IMPORTS_MAX; i++) {
        const struct web_import_row *row = &imports->table.rows[i];
        if (row->state != WEB_IMPORT_FREE && row->account == account)
            (void)json_array_append_new(list, import_json(&imports->all[i]));
    }
    return json_pack("{si so sb}", "schema", 1, "imports", list, "may_add",
                     web_import_may_add(&imports->table, account));
}

static enum ppn_error retry(struct import *import, const char *target, struct ppn_failure *failure)
{
    char line[WEB_TARGET_MAX + 2];
    if (web_import_retry(import->row, os_now(import->server->loop), failure) != PPN_OK)
        return failure->code;

    os_timer_stop(&import->expiry);
    (void)snprintf(line, sizeof(line), "%.*s\n", WEB_TARGET_MAX, target);
    if (os_stream_write(import->stream, ppn_slice(line, strlen(line))) != PPN_OK) {
        release(import);
        return ppn_fail(failure, PPN_ERROR_NOT_FOUND, WEB_UPLOAD_GONE);
    }

    set_line(import, NULL);
    (void)ppn_text_copy(import->target, sizeof(import->target), target);
    return PPN_OK;
}

static enum ppn_error change(const struct web_exchange *exchange, struct ppn_failure *failure)
{
    struct web_imports *imports = exchange->server->imports;
    const bool removes = strcmp(exchange->method, "DELETE") == 0;
    char id[PPN_UUID_TEXT] = "";

    if (removes)
        (void)ppn_text_copy(id, sizeof(id), exchange->target + strlen(WEB_IMPORTS_PATH));
    else
        (void)web_target_parameter(exchange->target, WEB_KEEP_PARAMETER, id, sizeof(id));
    const struct web_import_row *row =
        web_import_find(&imports->table, exchange->connection->serial, id);
    if (row == NULL)
        return ppn_fail(failure, PPN_ERROR_NOT_FOUND, WEB_UPLOAD_GONE);

    if (!removes)
        return retry(import_of(imports, row), exchange->target, failure);
    remove_import(import_of(imports, row));
    return PPN_OK;
}

enum MHD_Result web_imports_answer(struct web_exchange *exchange)
{
    struct ppn_failure failure;

    if (strcmp(exchange->method, "GET") == 0 || change(exchange, &failure) == PPN_OK)
        return web_answer_json(exchange, MHD_HTTP_OK,
                               list_json(exchange->server->imports, exchange->connection->serial));

    web_refuse(exchange,
               failure.code == PPN_ERROR_NOT_FOUND ? MHD_HTTP_NOT_FOUND : MHD_HTTP_CONFLICT,
               failure.code, failure.text);
    return web_answer_refusal(exchange);
}

/* ---- open and close ---- */

void web_imports_prune(struct web_imports *imports)
{
    for (uint32_t i = 0; imports != NULL && i < WEB_IMPORTS_MAX; i++) {
        bool exists = false;
        for (uint32_t at = 0; at < WEB_DEVICES_MAX; at++)
            exists |= imports->server->gate.accounts[at].serial == imports->table.rows[i].account;
        if (!exists)
            remove_import(&imports->all[i]);
    }
}

struct web_imports *web_imports_open(struct web_server *server)
{
    struct web_imports *imports = calloc(1, sizeof(*imports));
    if (imports == NULL)
        return NULL;

    imports->server = server;
    for (uint32_t i = 0; i < WEB_IMPORTS_MAX; i++) {
        struct import *import = &imports->all[i];
        import->server = server;
        import->row = &imports->table.rows[i];
        os_timer_init(&import->expiry, server->loop, release, import);
    }
    return imports;
}

void web_imports_close(struct web_imports *imports)
{
    for (uint32_t i = 0; imports != NULL && i < WEB_IMPORTS_MAX; i++)
        remove_import(&imports->all[i]);
    free(imports);
}
