// SPDX-License-Identifier: ISC
#include "web/web_devices.h"

#include <stdio.h>
#include <string.h>

#include "lib/base/json.h"
#include "lib/base/log.h"
#include "lib/os/os_address.h"
#include "lib/os/os_stream.h"
#include "web/web_server.h"

struct devices {
    struct web_server *server;
    bool failed;
    struct ppn_failure *failure;
};

static bool read_device(const json_t *row, struct web_visitor *device)
{
    const json_t *addresses = json_object_get(row, "addresses");
    *device = (struct web_visitor){.needs_tls = ppn_json_flag(row, "needs_tls")};
    for (enum web_right right = WEB_RIGHT_PERSON; right <= WEB_RIGHT_OWNER; right++) {
        if (ppn_json_is(row, "right", web_right_name(right)))
            device->right = right;
    }
    for (size_t i = 0; i < json_array_size(addresses); i++) {
        struct ppn_endpoint endpoint;
        const char *text = json_string_value(json_array_get(addresses, i));
        if (i == WEB_ADDRESSES_MAX || text == NULL ||
            os_endpoint_parse(text, 1, &endpoint) != PPN_OK)
            return false;
        memcpy(device->addresses[i], endpoint.address, sizeof(endpoint.address));
    }
    return device->right != WEB_RIGHT_NONE && ppn_name_valid(ppn_json_text(row, "name")) &&
           ppn_text_copy(device->name, sizeof(device->name), ppn_json_text(row, "name")) &&
           ppn_text_copy(device->id, sizeof(device->id), ppn_json_text(row, "id"));
}

/* Replaces the table of devices. A row that cannot be parsed grants no permission. */
static void take_table(struct web_server *server, struct ppn_slice line)
{
    struct web_visitor devices[WEB_DEVICES_MAX];
    uint32_t count = 0;
    json_t *table = json_loadb((const char *)line.data, line.size, 0, NULL);
    const json_t *rows = json_object_get(table, "devices");
    for (size_t i = 0; i < json_array_size(rows) && count < WEB_DEVICES_MAX; i++)
        count += read_device(json_array_get(rows, i), &devices[count]);
    if (rows == NULL || count < json_array_size(rows))
        ppn_log(PPN_LOG_WARN, "web-table-not-understood", "devices=%u", count);
    (void)ppn_text_copy(server->node, sizeof(server->node), ppn_json_text(table, "node"));
    web_server_set_https(server, json_object_get(table, "https"),
                         json_is_false(json_object_get(table, "http")));
    json_decref(table);
    web_server_set_devices(server, devices, count);
}

static size_t on_read(void *context, struct ppn_slice bytes)
{
    struct devices *devices = context;
    size_t used = 0;
    for (const uint8_t *end; (end = memchr(bytes.data + used, '\n', bytes.size - used)) != NULL;) {
        size_t size = (size_t)(end - bytes.data) - used;
        take_table(devices->server, ppn_slice(bytes.data + used, size));
        used += size + 1;
    }
    /* Accept only after the first table, so that an early device waits and is not refused. */
    if (used > 0 && devices->server->daemon == NULL && !devices->failed)
        devices->failed =
            web_server_open(devices->server, WEB_DEVICES_LISTEN_FD, devices->failure) != PPN_OK;
    if (devices->failed)
        os_loop_stop(devices->server->loop);
    return used;
}

static void on_close(void *context, enum ppn_error, const char *)
{
    struct devices *devices = context;
    devices->server->table = NULL;
    os_loop_stop(devices->server->loop);
}

enum ppn_error web_devices_serve(struct web_server *server, const char *address, bool tls,
                                 struct ppn_failure *failure)
{
    static const struct os_stream_handler handler = {.on_read = on_read, .on_close = on_close};
    struct devices devices = {.server = server, .failure = failure};
    const struct os_stream_config config = {.handler = &handler, .context = &devices};
    const char *const names[] = {"pool.ppn", address};
    for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++) {
        char host[WEB_HOST_MAX + 1];
        if (snprintf(host, sizeof(host), "%s:443", names[i]) >= (int)sizeof(host))
            return ppn_fail(failure, PPN_ERROR_INVALID, "--address is too long");
        web_gate_add_host(&server->gate, names[i]);
        web_gate_add_host(&server->gate, host);
        (void)snprintf(host, sizeof(host), "%s:80", names[i]);
        web_gate_add_host(&server->gate, host);
    }
    enum ppn_error error = tls ? web_server_open_tls(server, WEB_DEVICES_TLS_FD, failure) : PPN_OK;
    if (error == PPN_OK)
        error =
            os_stream_adopt(server->loop, WEB_DEVICES_TABLE_FD, &config, &server->table, failure);
    if (error != PPN_OK)
        return error;
    os_loop_run(server->loop);
    os_stream_close(server->table);
    server->table = NULL;
    return devices.failed ? failure->code : PPN_OK;
}
