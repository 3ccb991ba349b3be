// SPDX-License-Identifier: ISC
#include "fake_daemon.h"

#include <criterion/criterion.h>
#include <ctype.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "api/api_backend.h"
#include "api/api_fields.h"
#include "api/api_json.h"
#include "api/api_server.h"
#include "lib/base/step.h"
#include "lib/os/os_loop.h"

static struct os_loop *loop;
static uint32_t gone_count;

static const struct ppn_profile profile = {
    .cloud = "hetzner",
    .arch = "x86_64",
    .version = "0.1.0",
    .cpus = 4,
    .memory_total_bytes = 8ULL << 30,
    .disk_total_bytes = 100ULL << 30,
    .kvm = PPN_KVM_BOOTS,
    .isolation_max = PPN_ISOLATION_KVM_SANDBOX,
    .link = PPN_LINK_CABLE,
    .label_count = 1,
    .labels = {{"room", "attic"}},
};

static const struct ppn_load load = {.memory_available_bytes = 6ULL << 30,
                                     .memory_reserved_bytes = 1ULL << 30,
                                     .disk_free_bytes = 50ULL << 30,
                                     .vcpus_reserved = 1,
                                     .load_per_mille = 250,
                                     .vm_count = 1,
                                     .power = PPN_POWER_MAINS,
                                     .battery_percent = 255};

static const uint8_t address[16] = {0xfd, 1, 2, 3, 4, 5, [15] = 1};

void fake_nodes(struct api_request *request)
{
    struct api_node_view n1 = {.id = {{1}},
                               .name = "n1",
                               .mesh_address = address,
                               .state = API_NODE_ALIVE,
                               .incarnation = 7,
                               .rights = PPN_RIGHTS_OWN | PPN_RIGHT_RELAY,
                               .self = true,
                               .profile = &profile,
                               .load = &load,
                               .memory_free_bytes = 5ULL << 30,
                               .seen_ms_ago = -1,
                               .round_trip_us = -1};
    struct api_node_view n2 = {.id = {{2}},
                               .name = "n2",
                               .state = API_NODE_SUSPECT,
                               .state_detail = "daemon gone, machine reachable",
                               .incarnation = 3,
                               .rights = PPN_RIGHTS_RENTED,
                               .seen_ms_ago = 2500,
                               .round_trip_us = 900,
                               .path = "direct"};
    api_list_begin(request, API_LIST_NODES);
    api_list_add_node(request, &n1);
    api_list_add_node(request, &n2);
    api_list_end(request);
}

const struct api_vm_view *fake_vm(void)
{
    static const struct api_vm_view vm = {
        .info = {.id = {{0x01, 0x90, 0, 0, 0, 0, 0x70, 0, 0x80, [15] = 9}},
                 .config.name = "web",
                 .status.state = PPN_VM_RUNNING,
                 .status.ready = true,
                 .config.demand.image = "debian-12",
                 .config.demand.memory_bytes = 1ULL << 30,
                 .config.demand.disk_bytes = 2ULL << 30,
                 .config.demand.vcpus = 1,
                 .status.isolation = PPN_ISOLATION_KVM_SANDBOX,
                 .status.created_unix_ms = 1700000000000},
        .node_id = {{1}},
        .node = "n1"};
    return &vm;
}

void fake_vms(struct api_request *request)
{
    api_list_begin(request, API_LIST_VMS);
    api_list_add_vm(request, fake_vm());
    api_list_end(request);
}

static void status(void *context, struct api_request *request)
{
    (void)context;
    struct api_status view = {.network = "office",
                              .network_id = {{9}},
                              .id = {{1}},
                              .name = "n1",
                              .version = "0.1.0",
                              .mesh_address = address,
                              .phase = "member",
                              .mesh = API_MESH_KERNEL,
                              .mesh_interface = "ppn0",
                              .listen_port = 51820,
                              .nodes_alive = 1,
                              .nodes_suspect = 1,
                              .vms_here = gone_count,
                              .log_entries = 2,
                              .log_head = {{5}},
                              .uptime_ms = 61000};
    json_t *json = api_json_status(&view);
    (void)json_object_set_new(json, "problems",
                              json_pack("[{ss ss ss ss}]", "code", "seal-conflict", "severity", "error", "text",
                                        "two seals carry the number 7", "fix", "stop one of them"));
    api_reply_json(request, json);
}

static void nodes(void *context, struct api_request *request)
{
    (void)context;
    fake_nodes(request);
}

static void vms(void *context, struct api_request *request)
{
    (void)context;
    fake_vms(request);
}

static void on_gone(void *context, struct api_request *request)
{
    (void)context;
    (void)request;
    gone_count++;
}

static void events(void *context, struct api_request *request)
{
    (void)context;
    struct api_watch watch = {.gone = on_gone};
    struct api_event event = {
        .type = API_EVENT_VM_UPDATED, .time_monotonic_ns = 5, .time_unix_ms = 6, .vm = fake_vm()};
    struct api_event synced = {.type = API_EVENT_SYNCED, .time_monotonic_ns = 7, .time_unix_ms = 8};
    api_request_watch(request, &watch);
    cr_assert_eq(api_stream_event(request, &event), PPN_OK);
    cr_assert_eq(api_stream_event(request, &synced), PPN_OK);
}

/* ---- a run: an answer in three parts, over time ---- */

struct step {
    struct os_timer timer;
    struct api_request *request;
    unsigned count;
};

static void next_step(void *context)
{
    struct step *step = context;
    struct api_progress progress = {
        .stage = "preparing", .node = "n1", .text = "Preparing on n1", .percent = 50};
    if (step->count++ < 2) {
        api_stream_progress(step->request, &progress);
        os_timer_after(&step->timer, ppn_ms(1));
        return;
    }
    api_stream_vm(step->request, fake_vm());
    free(step);
}

const struct api_run *fake_read_run(struct api_request *request)
{
    static struct api_run run;
    struct ppn_failure failure;
    struct api_fields fields = api_fields_open(api_request_body_bytes(request), &failure);
    memset(&run, 0, sizeof(run));
    if (strcmp(api_request_route(request)->pattern, "placement") == 0)
        api_read_placement(&fields, &run);
    else
        api_read_run(&fields, &run);
    if (api_fields_close(&fields) == PPN_OK)
        return &run;
    api_reply_failure(request, &failure);
    return NULL;
}

static void run(void *context, struct api_request *request)
{
    const struct api_run *asked = fake_read_run(request);
    (void)context;
    if (asked == NULL)
        return;
    if (strcmp(asked->spec.config.name, "stuck") == 0) {
        struct api_progress progress = {
            .stage = "placing", .text = "Choosing a node", .percent = -1};
        api_stream_progress(request, &progress);
        api_reply_error(request, PPN_ERROR_NO_CANDIDATE, "no node has 1G free");
        return;
    }
    struct step *step = calloc(1, sizeof(*step));
    step->request = request;
    os_timer_init(&step->timer, loop, next_step, step);
    os_timer_after(&step->timer, ppn_ms(1));
}

static void placement(void *context, struct api_request *request)
{
    const struct api_run *asked = fake_read_run(request);
    (void)context;
    if (asked == NULL)
        return;
    struct api_placement_row good = {
        .id = {{1}}, .node = "n1", .fits = true, .rank = 1, .reason = "fits"};
    struct api_placement_row bad = {.id = {{2}}, .node = "n2", .reason = "suspect since 3s"};
    api_list_begin(request, API_LIST_PLACEMENT);
    if (strcmp(asked->spec.config.name, "stuck") != 0)
        api_list_add_row(request, &good);
    api_list_add_row(request, &bad);
    api_list_end(request);
}

static bool known(struct api_request *request)
{
    static unsigned asked;
    struct ppn_failure failure;
    struct api_vm_ref ref, *vm = &ref;
    if (api_vm_ref_parse(api_request_segment(request, 0), vm, &failure) != PPN_OK) {
        api_reply_failure(request, &failure);
        return false;
    }
    if (strcmp(vm->text, "encrypted") == 0 && asked++ == 0) {
        (void)ppn_fail_with(&failure, PPN_ERROR_UNAUTHORIZED, PPN_CAUSE(NOT_HOME_YET), "try again soon");
        api_reply_failure(request, &failure);
        return false;
    }
    if (strcmp(vm->text, "cut") == 0) {
        api_reply_error(request, PPN_ERROR_CLOSED, "node n2: the connection ended");
        return false;
    }
    if (strcmp(vm->text, "none") != 0)
        return true;
    api_reply_error(request, PPN_ERROR_NOT_FOUND, "there is no VM \"none\"");
    return false;
}

static void action(void *context, struct api_request *request)
{
    (void)context;
    if (!known(request))
        return;
    if (api_request_method(request) == API_POST)
        api_reply_json(request, json_pack("{so}", "vm", api_json_vm(fake_vm())));
    else
        api_reply_done(request, NULL);
}

/* ---- logs: more than any queue holds ---- */

struct logs {
    size_t sent;
};

static void pour(void *context, struct api_request *request)
{
    struct logs *logs = context;
    char line[FAKE_LOG_LINE];
    memset(line, 'x', sizeof(line) - 1);
    line[sizeof(line) - 1] = '\n';
    while (logs->sent < FAKE_LOG_BYTES) {
        if (api_stream_bytes(request, ppn_slice(line, sizeof(line))) != PPN_OK)
            return;
        logs->sent += sizeof(line);
    }
    api_stream_end(request);
    free(logs);
}

static void logs_gone(void *context, struct api_request *request)
{
    (void)request;
    gone_count++;
    free(context);
}

static void logs(void *context, struct api_request *request)
{
    (void)context;
    if (!known(request))
        return;
    struct logs *state = calloc(1, sizeof(*state));
    struct api_watch watch = {.context = state, .writable = pour, .gone = logs_gone};
    api_request_watch(request, &watch);
    api_stream_begin(request, API_STREAM_BYTES);
    pour(state, request);
}

/* ---- console ---- */

static size_t echo(void *context, struct api_request *request, struct ppn_slice bytes)
{
    (void)context;
    for (size_t i = 0; i < bytes.size; i++) {
        char c = (char)toupper(bytes.data[i]);
        if (api_stream_bytes(request, ppn_slice(&c, 1)) != PPN_OK)
            return i;
        if (bytes.data[i] == 'q') {
            api_stream_end(request);
            return bytes.size;
        }
    }
    return bytes.size;
}

static void console(void *context, struct api_request *request)
{
    (void)context;
    struct api_watch watch = {.body = echo, .gone = on_gone};
    if (!known(request))
        return;
    api_request_watch(request, &watch);
    api_upgrade(request);
}

/* ---- upload: takes at most 5000 bytes at a time, then waits a moment ---- */

struct put {
    struct os_timer timer;
    struct api_request *request;
    uint64_t size;
    char name[PPN_NAME_MAX + 1];
};

static void put_more(void *context)
{
    struct put *put = context;
    api_request_resume(put->request);
}

static size_t put_body(void *context, struct api_request *request, struct ppn_slice bytes)
{
    struct put *put = context;
    (void)request;
    size_t taken = bytes.size < 5000 ? bytes.size : 5000;
    put->size += taken;
    if (taken < bytes.size)
        os_timer_after(&put->timer, ppn_ms(0));
    return taken;
}

static void put_end(void *context, struct api_request *request)
{
    struct put *put = context;
    struct api_image_view image = {
        .name = put->name, .sha256 = {{3}}, .size_bytes = put->size, .format = "raw", .here = true};
    os_timer_stop(&put->timer);
    if (put->size == 3)
        api_reply_error(request, PPN_ERROR_INVALID, "three bytes are no image");
    else
        api_stream_image(request, &image);
    free(put);
}

static void put_gone(void *context, struct api_request *request)
{
    struct put *put = context;
    (void)request;
    gone_count++;
    os_timer_stop(&put->timer);
    free(put);
}

static void image_put(void *context, struct api_request *request)
{
    const char *name = api_request_segment(request, 0);
    (void)context;
    if (!ppn_image_name_valid(name)) {
        api_reply_error(request, PPN_ERROR_INVALID, "that is not the name of an image");
        return;
    }
    if (strcmp(name, "taken") == 0) {
        api_reply_error(request, PPN_ERROR_EXISTS, "there is an image \"taken\" already");
        return;
    }
    struct put *put = calloc(1, sizeof(*put));
    struct api_watch watch = {put, put_body, put_end, NULL, put_gone};
    put->request = request;
    (void)strcpy(put->name, name);
    os_timer_init(&put->timer, loop, put_more, put);
    api_request_watch(request, &watch);
}

static void images(void *context, struct api_request *request)
{
    (void)context;
    api_list_begin(request, API_LIST_IMAGES);
    api_list_end(request);
}

static void decide(void *context, struct api_request *request)
{
    struct api_who who = {0};
    struct ppn_failure failure;
    (void)context;
    if (api_who_parse(api_request_segment(request, 0), &who, &failure) == PPN_OK)
        api_reply_node(request, &who.id, who.text);
    else
        api_reply_failure(request, &failure);
}

static void joins(void *context, struct api_request *request)
{
    static const struct api_join_view n9 = {
        .id = {{0x12, 0x34, 0x56, 0x78, 0x9a, 0xbc, 0xde, 0xf0}},
        .name = "n9",
        .address = "192.0.2.9",
        .words = "one two three four five six"};
    (void)context;
    api_list_begin(request, API_LIST_JOINS);
    api_list_add_json(request, api_json_join(&n9));
    api_list_end(request);
}

static void latest(void *context, struct api_request *request)
{
    (void)context;
    api_reply_done(request, NULL);
}

static void invite(void *context, struct api_request *request)
{
    static const struct api_invite_view view = {
        .id = "0123-4567-89ab-cdef", .token = "ppn1-secret", .uses = 1};
    (void)context;
    api_reply_invite(request, &view);
}

static void ports(void *context, struct api_request *request)
{
    const struct api_port_view port = {.vm = "web",
                                       .vm_id = fake_vm()->info.id,
                                       .port = 8080,
                                       .vm_port = 80,
                                       .lan_only = true,
                                       .address_count = 1,
                                       .addresses = {{[10] = 0xff, 0xff, 192, 168, 1, 240}},
                                       .problem = "no machine of yours is in that network"};
    (void)context;
    api_list_begin(request, API_LIST_PORTS);
    api_list_add_port(request, &port);
    api_list_end(request);
}

void fake_serve(const struct fake_route *routes, struct api_request *request)
{
    const struct api_route *route = api_request_route(request);
    for (; routes->pattern != NULL; routes++) {
        if (routes->method == route->method && strcmp(routes->pattern, route->pattern) == 0) {
            routes->serve(NULL, request);
            return;
        }
    }
    api_reply_error(request, PPN_ERROR_UNSUPPORTED, "not supported by this version of ppn-node");
}

static void handler(void *context, struct api_request *request)
{
    static const struct fake_route routes[] = {
        {API_GET, "status", status},
        {API_GET, "nodes", nodes},
        {API_GET, "vms", vms},
        {API_GET, "ports", ports},
        {API_GET, "trash", vms},
        {API_GET, "events", events},
        {API_POST, "vms", run},
        {API_POST, "placement", placement},
        {API_POST, "vms/*/stop", action},
        {API_DELETE, "vms/*", action},
        {API_GET, "vms/*/logs", logs},
        {API_GET, "vms/*/console", console},
        {API_GET, "images", images},
        {API_GET, "joins", joins},
        {API_POST, "invites", invite},
        {API_POST, "log/latest", latest},
        {API_PUT, "images/*", image_put},
        {API_POST, "joins/*/admit", decide},
        {API_POST, "nodes/*/rights", decide},
        {.pattern = NULL}};
    (void)context;
    fake_serve(routes, request);
}

static const struct api_backend backend = {.serve = handler};

static void on_signal(void *context, int number)
{
    (void)context;
    (void)number;
    os_loop_stop(loop);
}

static void serve(const char *path, int ready)
{
    struct api_server *server;
    struct api_server_config config = {.path = path, .backend = &backend};
    struct ppn_failure failure = {0};
    if (os_loop_open(&loop, &failure) != PPN_OK)
        _exit(3);
    os_loop_on_signal(loop, on_signal, NULL);
    if (api_server_open(loop, &config, &server, &failure) != PPN_OK) {
        (void)fprintf(stderr, "%s\n", failure.text);
        _exit(4);
    }
    if (write(ready, "r", 1) != 1)
        _exit(5);
    os_loop_run(loop);
    api_server_close(server);
    os_loop_close(loop);
}

void fake_daemon_start(struct fake_daemon *daemon)
{
    int ready[2];
    char byte;
    (void)strcpy(daemon->directory, "/tmp/ppn-fake-XXXXXX");
    cr_assert_not_null(mkdtemp(daemon->directory));
    (void)snprintf(daemon->socket, sizeof(daemon->socket), "%s/ppn.sock", daemon->directory);
    cr_assert_eq(pipe(ready), 0);
    daemon->pid = fork();
    cr_assert_geq(daemon->pid, 0);
    if (daemon->pid == 0) {
        (void)close(ready[0]);
        serve(daemon->socket, ready[1]);
        exit(0);
    }
    (void)close(ready[1]);
    cr_assert_eq(read(ready[0], &byte, 1), 1, "the fake daemon did not start");
    (void)close(ready[0]);
}

int fake_daemon_stop(struct fake_daemon *daemon)
{
    int result = -1;
    (void)kill(daemon->pid, SIGTERM);
    cr_assert_eq(waitpid(daemon->pid, &result, 0), daemon->pid);
    (void)unlink(daemon->socket);
    (void)rmdir(daemon->directory);
    return result;
}
