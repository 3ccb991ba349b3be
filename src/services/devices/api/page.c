// SPDX-License-Identifier: ISC
#include "services/devices/api/page.h"

#include <fcntl.h>
#include <inttypes.h>
#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "api/api_server.h"
#include "lib/base/log.h"
#include "lib/model/endpoint.h"
#include "lib/os/os_address.h"
#include "lib/os/os_process.h"
#include "lib/os/os_supervisor.h"
#include "node/api/sealed.h"
#include "node/mesh/mesh.h"
#include "node/pool/flows.h"
#include "node/pool/shared_settings.h"
#include "pool/admission/admission.h"
#include "services/devices/api/action_me.h"
#include "services/devices/api/device_locks.h"
#include "services/devices/passkey/passkey.h"
#include "services/devices/people/access.h"
#include "services/https/authority.h"
#include "services/https/devices.h"
#include "services/https/https.h"
#include "vm/host/vm_host.h"
#include "vm/net/vm_nic.h"

enum {
    PAGE_UID = VM_UID_BASE - 4, /* used only by ppn-web, as user and as group */
    LISTEN_FD = 3,
    TABLE_FD = 4,
    TLS_FD = 5,
    TABLES_MAX = 256 * 1024, /* limit on the bytes that ppn-web has not read yet */
    RESTART_FIRST_MS = 200,
    RESTART_MAX_S = 30,
    SETTLED_MS = 1000,
    UNLOCKS_AGAIN_S = 5
};

struct node_page {
    const struct node_flows *flows;
    struct api_backend backend;
    struct api_server *server;
    char socket[NODE_PATH_MAX + 8];
    struct os_supervisor web;
    struct node_shared_watch people;
    struct os_timer unlocks;
    json_t *devices;     /* the table of devices; ppn-web does not run while it is empty */
    uint8_t address[16]; /* where ppn-web listens */
    char problem[PPN_FAILURE_TEXT_MAX];
};

/* Returns the device's permission for the table, or NULL if it has none. ppn-web closes a device's
 * connections when its row changes, so the `id` of a person's device also includes the version of
 * that person's grants. */
static const char *right_of(const struct node_flows *flows, const struct node_device *device,
                            char id[static PPN_HEX_MAX])
{
    enum { VERSION_AT = 2 * PPN_ID_SIZE - 16 };
    static_assert((int)VERSION_AT >= (int)HTTPS_DEVICE_KEY_DIGITS);
    bool locked = node_device_locked(flows, device);
    struct person person;
    ppn_hex(device->id.bytes, sizeof(device->id.bytes), id);
    if (device->person == 0)
        return admission_may_name(locked ? ADMISSION_MAY_LOOK : device->may);
    if (!people_find(flows->shared, device->person, &person))
        return NULL;
    (void)snprintf(id + VERSION_AT, PPN_HEX_MAX - VERSION_AT, "%016" PRIx64,
                   2 * people_access_revision(flows->shared, &person) + locked);
    return "person";
}

static json_t *read_devices(const struct node_flows *flows, uint8_t address[static 16])
{
    const struct node_pool *pool = flows->pool;
    json_t *devices = json_array();
    struct node_device device;
    struct node_member self;
    if (!node_member_by_id(pool, &pool->identity.id, &self) || !ppn_address_is_ipv4(self.guests4))
        return devices;
    if (pool->phase != NODE_MEMBER || pool->options.mesh == NODE_MESH_PLAIN ||
        !node_mesh_started(flows->mesh) || node_mesh_backend(flows->mesh) == WG_BACKEND_NONE)
        return devices;
    for (uint32_t cursor = 0; node_device_next(pool, &cursor, &device);) {
        char id[PPN_HEX_MAX], ipv4[OS_ENDPOINT_TEXT];
        const char *right =
            node_device_sees_page(pool, &device) ? right_of(flows, &device, id) : NULL;
        if (right == NULL || node_sealed_name_taken(flows, &device))
            continue;
        os_address_text(device.guests4, ipv4);
        (void)json_array_append_new(devices,
                                    json_pack("{ss ss ss s[s] sb}", "name", device.name, "id", id,
                                              "right", right, "addresses", ipv4, "needs_tls",
                                              node_https_required(flows->https, &device)));
        memcpy(address, self.guests4, sizeof(self.guests4));
        address[15] = 1;
    }
    return devices;
}

/* A ppn-web that did not receive the table is restarted, so that it cannot serve devices that have
 * lost their permission. */
static void send_table(struct node_page *page)
{
    const struct node_flows *flows = page->flows;
    json_t *table =
        json_pack("{ss sO sO* sb}", "node", flows->pool->name, "devices", page->devices, "https",
                  node_https_page(flows->https), "http", https_allows_http(flows));
    char *text = json_dumps(table, JSON_COMPACT);
    size_t size = text != NULL ? strlen(text) : 0;
    json_decref(table);
    if (text != NULL)
        text[size++] = '\n';
    if (text == NULL || page->web.stream == NULL ||
        os_stream_write(page->web.stream, ppn_slice(text, size)) != PPN_OK)
        os_supervisor_restart(&page->web, "it does not read the list of devices");
    free(text);
}

static enum ppn_error open_sockets(struct node_page *page, int *listener, int *tls_listener,
                                   struct ppn_failure *failure)
{
    const struct node_pool *pool = page->flows->pool;
    const struct api_server_config api = {
        .path = page->socket, .backend = &page->backend, .devices_group = PAGE_UID};
    struct ppn_endpoint bind = {.port = VM_NIC_PAGE_PORT};
    memcpy(bind.address, page->address, sizeof(bind.address));
    if (page->server == NULL && api_server_open(pool->loop, &api, &page->server, failure) != PPN_OK)
        return failure->code;
    if (os_listen_tcp(&bind, pool->options.interface, true, listener, failure) != PPN_OK)
        return failure->code;
    bind.port = VM_NIC_PAGE_TLS_PORT;
    enum ppn_error error =
        os_listen_tcp(&bind, pool->options.interface, true, tls_listener, failure);
    if (error != PPN_OK)
        (void)close(*listener);
    return error;
}

static void start(void *context)
{
    static const char *const environment[] = {"PATH=/usr/local/bin:/usr/bin:/bin", "LANG=C.UTF-8",
                                              "HOME=/", "TMPDIR=/var/tmp", NULL};
    struct node_page *page = context;
    struct ppn_failure failure = {.code = PPN_ERROR_NOT_FOUND,
                                  .text = "ppn-web is missing; install PPN again"};
    char program[OS_PROGRAM_MAX], above[OS_PROGRAM_MAX], text[OS_ENDPOINT_TEXT];
    uint8_t address[16];
    int listener = -1, tls_listener = -1;
    os_process_helper("ppn-web", PPN_HELPERS_FROM_SBIN, program);
    page->web.since = os_now(page->flows->pool->loop);
    if (access(program, X_OK) != 0 ||
        open_sockets(page, &listener, &tls_listener, &failure) != PPN_OK) {
        os_supervisor_restart(&page->web, failure.text);
        return;
    }
    int prefix = os_process_own_file("..", above) ? open(above, O_PATH | O_CLOEXEC) : -1;
    node_page_address(page->flows->pool, address);
    os_address_text(address, text);
    const char *const argv[] = {program,     "--devices", "--socket", page->socket,
                                "--address", text,        "--tls",    NULL};
    const struct os_child_config config = {
        .argv = argv,
        .environment = environment,
        .output_max = 4096,
        .fds = {{listener, LISTEN_FD}, {tls_listener, TLS_FD}, {prefix, OS_PREFIX_FD}},
        .fd_count = prefix >= 0 ? 3 : 2,
        .set_user = true,
        .uid = PAGE_UID,
        .gid = PAGE_UID,
        .no_new_privileges = true,
        .drop_bounding_set = true,
        .ends_with_us = true};
    bool runs = os_supervisor_run(&page->web, &config);
    (void)close(listener);
    (void)close(tls_listener);
    if (prefix >= 0)
        (void)close(prefix);
    if (runs)
        send_table(page);
}

static void on_end(void *context, const char *cause, struct ppn_duration wait)
{
    struct node_page *page = context;
    if (strcmp(cause, page->problem) == 0)
        return;
    ppn_log(PPN_LOG_WARN, "page-ended", "again_ms=%d cause=\"%s\"", (int)ppn_to_ms(wait), cause);
    (void)ppn_text_copy(page->problem, sizeof(page->problem), cause);
}

const char *node_page_problem(const struct node_page *page)
{
    if (page == NULL || page->problem[0] == '\0')
        return NULL;
    struct ppn_duration ran = ppn_between(page->web.since, os_now(page->flows->pool->loop));
    return page->web.child != NULL && ppn_to_ms(ran) >= SETTLED_MS ? NULL : page->problem;
}

static void stop(struct node_page *page)
{
    os_supervisor_stop(&page->web);
    api_server_close(page->server);
    page->server = NULL;
    page->problem[0] = '\0';
    json_decref(page->devices);
    page->devices = NULL;
}

void node_page_devices(struct node_page *page)
{
    uint8_t address[16] = {0};
    if (page == NULL)
        return;
    json_t *devices = read_devices(page->flows, address);
    bool same = json_equal(devices, page->devices);
    if (memcmp(address, page->address, sizeof(address)) != 0)
        stop(page);
    memcpy(page->address, address, sizeof(address));
    json_decref(page->devices);
    page->devices = devices;
    if (json_array_size(devices) > 0 && !os_supervisor_active(&page->web))
        start(page);
    else if (!same && page->web.child != NULL)
        send_table(page);
}

void node_page_mesh(struct node_page *page)
{
    if (page != NULL)
        stop(page);
    node_page_devices(page);
}

static void on_settings(void *context)
{
    struct node_page *page = context;
    if (node_device_unlocks_adopt(page->flows))
        os_timer_after(&page->unlocks, ppn_seconds(UNLOCKS_AGAIN_S));
    node_page_devices(page);
    node_tell_alarms(page->flows->pool); /* a lock matters once the person may operate a VM */
}

static void on_https(void *context)
{
    struct node_page *page = context;
    node_page_devices(page);
    if (page->web.child != NULL)
        send_table(page);
}

/* Each line from ppn-web is the id of a device that has used HTTPS. */
static size_t on_web_lines(void *context, struct ppn_slice bytes)
{
    const struct node_page *page = context;
    size_t used = 0;
    for (const uint8_t *end; (end = memchr(bytes.data + used, '\n', bytes.size - used)) != NULL;) {
        size_t size = (size_t)(end - bytes.data) - used;
        https_device_used_tls(page->flows, ppn_slice(bytes.data + used, size));
        used += size + 1;
    }
    return used;
}

/* If this refuses a request with SIGNATURE, the web UI sends it again as an approval. */
static enum ppn_error check_owner(void *context, const struct api_request *request,
                                  struct ppn_failure *failure)
{
    const struct node_flows *flows = context;
    const struct api_route *route = api_request_route(request);
    struct node_device device;
    if (!passkey_asker(flows, request, &device) || node_device_locked(flows, &device) ||
        (route->shape == API_SHAPE_CONSOLE && route->no_devices))
        return ppn_fail(failure, PPN_ERROR_UNAUTHORIZED, "this device may not do that");
    if (route->no_passkey || (route->method == API_GET && passkey_may_read(flows, &device)) ||
        passkey_may_import(flows, &device, request))
        return PPN_OK;
    return ppn_fail(failure, PPN_ERROR_SIGNATURE, "this needs the passkey of this device");
}

struct node_page *node_page_open(const struct node_flows *flows)
{
    struct node_page *page = calloc(1, sizeof(*page));
    if (page == NULL)
        return NULL;
    const struct os_supervisor_config web = {.context = page,
                                             .first = ppn_ms(RESTART_FIRST_MS),
                                             .most = ppn_seconds(RESTART_MAX_S),
                                             .start = start,
                                             .ended = on_end,
                                             .control_fd = TABLE_FD,
                                             .write_max = TABLES_MAX,
                                             .read = on_web_lines};
    page->flows = flows;
    page->backend = *flows->backend;
    page->backend.socket = API_SOCKET_DEVICES;
    page->backend.allows_person = node_allows_person;
    page->backend.check_owner = check_owner;
    page->people = (struct node_shared_watch){.changed = on_settings, .context = page};
    node_shared_watch(flows->shared, &page->people);
    os_timer_init(&page->unlocks, flows->pool->loop, on_settings, page);
    os_timer_after(&page->unlocks, ppn_seconds(UNLOCKS_AGAIN_S));
    (void)snprintf(page->socket, sizeof(page->socket), "%s.web", flows->pool->options.socket);
    node_https_watch(flows->https, on_https, page);
    os_supervisor_init(&page->web, flows->pool->loop, &web);
    return page;
}

void node_page_close(struct node_page *page)
{
    if (page == NULL)
        return;
    node_shared_unwatch(page->flows->shared, &page->people);
    os_timer_stop(&page->unlocks);
    node_https_watch(page->flows->https, NULL, NULL);
    stop(page);
    free(page);
}
