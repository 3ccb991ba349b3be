// SPDX-License-Identifier: ISC
#include <criterion/criterion.h>
#include <string.h>

#include "api/api_internal.h"
#include "fake_daemon.h"

/* A transport that only gathers. */
struct fake_transport {
    unsigned wakes, resumes;
};

static void on_wake(void *context, struct api_request *request)
{
    (void)request;
    ((struct fake_transport *)context)->wakes++;
}

static void on_resume(void *context, struct api_request *request)
{
    (void)request;
    ((struct fake_transport *)context)->resumes++;
}

static struct fake_transport fake;
static const struct api_transport transport = {&fake, on_wake, on_resume};

/* What the backend was asked last. */
static struct {
    struct api_request *request;
    struct api_run run;
    struct api_who who;
    struct api_vm_ref vm;
    unsigned calls, gone, writable;
} seen;

static void take_request(void *context, struct api_request *request)
{
    (void)context;
    seen.request = request;
    seen.calls++;
}

static void take_run(void *context, struct api_request *request)
{
    const struct api_run *run = fake_read_run(request);
    if (run == NULL)
        return;
    seen.run = *run;
    take_request(context, request);
}

static void take_who(void *context, struct api_request *request)
{
    cr_assert_eq(api_who_parse(api_request_segment(request, 0), &seen.who, NULL), PPN_OK);
    take_request(context, request);
}

static void take_action(void *context, struct api_request *request)
{
    struct ppn_failure failure;
    if (api_vm_ref_parse(api_request_segment(request, 0), &seen.vm, &failure) == PPN_OK)
        take_request(context, request);
    else
        api_reply_failure(request, &failure);
}

static void handler(void *context, struct api_request *request)
{
    static const struct fake_route routes[] = {{API_GET, "nodes", take_request},
                                               {API_GET, "vms", take_request},
                                               {API_POST, "vms", take_run},
                                               {API_GET, "events", take_request},
                                               {API_GET, "log/export", take_request},
                                               {API_POST, "vms/*/kill", take_action},
                                               {API_GET, "tasks/*/files/*", take_action},
                                               {API_GET, "vms/*/console", take_action},
                                               {API_POST, "joins/*/deny", take_who},
                                               {API_GET, "nodes/*/path", take_who},
                                               {.pattern = NULL}};
    (void)context;
    fake_serve(routes, request);
}

static const struct api_backend backend = {.serve = handler};

static struct api_request *open_as(enum api_method method, const char *target, const char *body,
                                   bool local)
{
    struct api_request *request;
    struct api_question question = {.method = method,
                                    .target = target,
                                    .body_size = UINT64_MAX,
                                    .upgrade = true,
                                    .asker = {.local = local}};
    memset(&seen, 0, sizeof(seen));
    memset(&fake, 0, sizeof(fake));
    cr_assert_eq(api_request_open(&request, &backend, &transport, &question), PPN_OK);
    if (body != NULL)
        cr_assert_eq(api_request_feed(request, ppn_slice(body, strlen(body))), strlen(body));
    api_request_feed_end(request);
    return request;
}

/* The whole answer as text. */
static const char *answer_text(struct api_request *request, unsigned *status)
{
    static char text[64 * 1024];
    size_t used = 0, size;
    const struct api_answer *answer = api_request_answer(request);
    cr_assert_not_null(answer);
    *status = answer->status;
    while (api_request_pull(request, (uint8_t *)text + used, sizeof(text) - 1 - used, &size) ==
           API_PULL_BYTES)
        used += size;
    text[used] = '\0';
    return text;
}

static void expect_refusal(enum api_method method, const char *target, const char *body, bool local,
                           unsigned wanted, const char *words)
{
    unsigned status;
    struct api_request *request = open_as(method, target, body, local);
    const char *text = answer_text(request, &status);
    cr_expect_eq(status, wanted, "%s %s: %u %s", target, body ? body : "", status, text);
    cr_expect_not_null(strstr(text, words), "%s %s: %s", target, body ? body : "", text);
    cr_expect_eq(seen.calls, 0, "%s reached the backend", target);
    api_request_release(request);
}

Test(route, every_route_is_found_by_its_own_pattern)
{
    size_t count;
    const struct api_route *routes = api_routes(&count);
    for (size_t i = 0; i < count; i++) {
        char target[128] = "/v1/", stars[API_STARS_MAX][API_SEGMENT_MAX + 1];
        struct api_query query;
        struct ppn_failure failure;
        for (const char *c = routes[i].pattern; *c != '\0'; c++)
            strcat(target, *c == '*' ? "some-name" : (char[]){*c, '\0'});
        struct api_question question = {.method = routes[i].method, .target = target};
        cr_assert_eq(api_route_find(&question, stars, &query, &failure), &routes[i], "%s", target);
    }
}

Test(route, an_action_gets_both_names_of_its_path_and_its_query)
{
    struct api_request *request =
        open_as(API_GET, "/v1/tasks/web/files/a%20b?node=old", NULL, true);
    cr_assert_eq(seen.calls, 1);
    cr_assert_str_eq(api_request_segment(request, 0), "web");
    cr_assert_str_eq(api_request_segment(request, 1), "a b");
    cr_assert_str_eq(api_request_parameter(request, "node"), "old");
    api_reply_done(request, NULL);
    api_request_release(request);
    expect_refusal(API_GET, "/v1/tasks/web/files/a", NULL, false, 403, "own socket");
    expect_refusal(API_GET, "/v1/tasks/web/files/a?how=1", NULL, true, 400, "not known");
    expect_refusal(API_GET, "/v1/tasks/web/files/a", "{}", true, 400, "not have a body");
    expect_refusal(API_POST, "/v1/tasks/web/files/a", NULL, true, 400, "does not take POST");
}

Test(route, refuses_odd_paths)
{
    static const char *const odd[] = {
        "",          "/",          "/v1",         "/v1/",
        "/v2/nodes", "/v1/nodes/", "/v1//nodes",  "/v1/nodes/a/b/c/d/e",
        "nodes",     "/v1/node",   "/v1/vms/a/b/"};
    for (size_t i = 0; i < sizeof(odd) / sizeof(odd[0]); i++)
        expect_refusal(API_GET, odd[i], NULL, true, 404, "not_found");
    expect_refusal(API_POST, "/v1/vms/%zz/kill", NULL, true, 400, "malformed");
    expect_refusal(API_POST, "/v1/vms/a%0/kill", NULL, true, 400, "malformed");
    expect_refusal(API_POST, "/v1/vms/a%00/kill", NULL, true, 400, "malformed");
    expect_refusal(API_POST, "/v1/vms/..%2f..%2fetc/kill", NULL, true, 400, "not the name");
    expect_refusal(API_GET, "/v1/nodes?x=1", NULL, true, 400, "not known");
    /* Whoever wants the log checked does it with what the log's export gives. */
    expect_refusal(API_GET, "/v1/log?verify=1", NULL, true, 400, "not known");
    expect_refusal(API_POST, "/v1/vms/web.example/kill", NULL, true, 400, "not the name");
    expect_refusal(API_GET, "/v1/nodes", "{}", true, 400, "must not have a body");
}

Test(route, a_long_path_is_refused)
{
    char target[2 * API_TARGET_MAX];
    memset(target, 'a', sizeof(target));
    memcpy(target, "/v1/vms/", 8);
    target[sizeof(target) - 1] = '\0';
    expect_refusal(API_GET, target, NULL, true, 413, "over");
}

Test(route, members_get_no_say_in_admission)
{
    expect_refusal(API_POST, "/v1/joins/n9/deny", NULL, false, 403, "own socket");
    expect_refusal(API_POST, "/v1/joins/n9/admit", "{}", false, 403, "own socket");
    expect_refusal(API_POST, "/v1/nodes/n9/rights", "{\"rights\":\"host\"}", false, 403,
                   "own socket");
    expect_refusal(API_PATCH, "/v1/labels", "{\"a\":\"b\"}", false, 403, "own socket");
    expect_refusal(API_GET, "/v1/nodes", NULL, false, 403, "own socket");
    expect_refusal(API_POST, "/v1/log/latest?force=1", NULL, false, 403, "own socket");
    struct api_request *request = open_as(API_POST, "/v1/vms/web/kill", NULL, false);
    cr_assert_eq(seen.calls, 1);
    api_reply_done(request, NULL);
    api_request_release(request);
}

#define ID "\"id\":\"01900000-0000-7000-8000-000000000009\""

Test(body, hostile_runs)
{
    static const char *const bodies[][2] = {
        {"", "\\\"id\\\" is missing"},
        {"{", "not valid JSON"},
        {"[]", "JSON object"},
        {"{" ID ",\"image\":\"a\",\"image\":\"b\"}", "not valid JSON"},
        {"{\"image\":\"a\"}", "\\\"id\\\" is missing"},
        {"{\"id\":\"zz\",\"image\":\"a\"}", "UUID"},
        {"{\"id\":\"00000000-0000-0000-0000-000000000000\",\"image\":\"a\"}", "UUID"},
        {"{" ID "}", "\\\"image\\\""},
        {"{" ID ",\"image\":\"../a\"}", "\\\"image\\\""},
        {"{" ID ",\"image\":7}", "must be a text"},
        {"{" ID ",\"image\":\"a\",\"name\":\"A b\"}", "\\\"name\\\""},
        {"{" ID ",\"image\":\"a\",\"memory_bytes\":-1}", "memory_bytes"},
        {"{" ID ",\"image\":\"a\",\"memory_bytes\":1e9}", "memory_bytes"},
        {"{" ID ",\"image\":\"a\",\"memory_bytes\":99999999999999999999}", "not valid JSON"},
        {"{" ID ",\"image\":\"a\",\"vcpus\":0}", "vcpus"},
        {"{" ID ",\"image\":\"a\",\"disk_bytes\":5}", "disk_bytes"},
        {"{" ID ",\"image\":\"a\",\"user\":\"Root\"}", "\\\"user\\\""},
        {"{" ID ",\"image\":\"a\",\"user\":\"a:b\"}", "\\\"user\\\""},
        {"{" ID ",\"image\":\"a\",\"ssh_keys\":[\"x\"]}", "ssh_keys"},
        {"{" ID ",\"image\":\"a\",\"ssh_keys\":[\"ssh-rsa AAAAAAAAAAAAAAAAAAAAAAA\\nx\"]}",
         "ssh_keys"},
        {"{" ID ",\"image\":\"a\",\"ssh_keys\":[1,2,3,4,5,6,7,8,9]}", "ssh_keys"},
        {"{" ID ",\"image\":\"a\",\"labels\":{\"a\":\"b c\"}}", "label"},
        {"{" ID ",\"image\":\"a\",\"labels\":[]}", "labels"},
        {"{" ID ",\"image\":\"a\",\"isolation_min\":\"high\"}", "isolation_min"},
        {"{" ID ",\"image\":\"a\",\"isolation_min\":\"sealed\",\"sealed\":false}", "contradicts"},
        {"{" ID ",\"image\":\"a\",\"sealed\":true,\"encrypted\":false}", "always encrypted"},
        {"{" ID ",\"image\":\"a\",\"firmware\":\"efi\"}", "bios or uefi"},
        {"{" ID ",\"image\":\"a\",\"group\":\"the web\"}", "group"},
        {"{" ID ",\"image\":\"a\",\"lan\":true,\"network\":false}", "needs a network"},
        {"{" ID ",\"image\":\"a\",\"allow_emulation\":true,\"isolation_min\":\"kvm\"}",
         "contradict"},
        {"{" ID ",\"image\":\"a\",\"user_data\":\"x\",\"user_data_base64\":\"eA==\"}", "not both"},
        {"{" ID ",\"image\":\"a\",\"user_data_base64\":\"*\"}", "base64"},
        {"{" ID ",\"image\":\"a\",\"colour\":\"red\"}", "\\\"colour\\\" is not known"},
        {"{" ID ",\"image\":\"a\",\"name\":\"a\\u0000b\"}", "not valid JSON"},
        {"{\"a\":[[[[[[[[[[]]]]]]]]]]}", "nested"},
    };
    for (size_t i = 0; i < sizeof(bodies) / sizeof(bodies[0]); i++) {
        bool big = strcmp(bodies[i][1], "nested") == 0;
        expect_refusal(API_POST, "/v1/vms", bodies[i][0], true, big ? 413 : 400, bodies[i][1]);
    }
}

Test(body, a_body_over_the_limit_is_refused_before_it_is_kept)
{
    static char body[API_BODY_MAX + 2];
    memset(body, ' ', sizeof(body) - 1);
    expect_refusal(API_POST, "/v1/vms", body, true, 413, "256 KiB");
}

Test(body, a_run_is_read_whole)
{
    struct api_request *request =
        open_as(API_POST, "/v1/vms",
                "{" ID ",\"image\":\"debian-12.1\",\"memory_bytes\":536870912,\"vcpus\":2,"
                "\"labels\":{\"room\":\"attic\"},\"node\":\"n2\",\"fresh\":true,"
                "\"ssh_keys\":[\"ssh-ed25519 "
                "AAAAC3NzaC1lZDI1NTE5AAAAIG9uZSBvZiBubyB1c2UgYXQgYWxsIGhlcmUgaW4gYWxs "
                "me\"],\"user_data_base64\":\"eA==\"}",
                true);
    const struct ppn_vm_spec *spec = &seen.run.spec;
    cr_assert_eq(seen.calls, 1);
    cr_assert_eq(spec->id.bytes[15], 9);
    cr_assert_str_eq(spec->config.demand.image, "debian-12.1");
    cr_assert_eq(strncmp(spec->config.name, "debian-12-1-", 12), 0, "%s", spec->config.name);
    cr_assert_eq(spec->config.demand.memory_bytes, 536870912);
    cr_assert_eq(spec->config.demand.vcpus, 2);
    cr_assert_str_eq(spec->config.demand.node, "n2");
    cr_assert_str_eq(spec->config.demand.labels[0].value, "attic");
    cr_assert_eq(spec->ssh_key_count, 1);
    cr_assert_str_eq(spec->config.user, "ppn");
    cr_assert_eq(spec->user_data_size, 1);
    cr_assert_eq(spec->user_data[0], 'x');
    cr_assert(spec->config.demand.kvm_required && seen.run.fresh && !seen.run.wait_ready);
    cr_assert_eq(spec->config.demand.isolation_min, PPN_ISOLATION_KVM);
    api_stream_vm(request, fake_vm());
    api_request_release(request);
}

/* VMs that were given no group are in the default one: asking for it by name is the same. */
Test(body, the_default_group_has_a_name)
{
    struct api_request *request =
        open_as(API_POST, "/v1/vms", "{" ID ",\"image\":\"a\",\"group\":\"default\"}", true);
    cr_assert_eq(seen.calls, 1);
    cr_expect_str_eq(seen.run.spec.config.group, "");
    api_stream_vm(request, fake_vm());
    api_request_release(request);
}

Test(body, who_is_name_fingerprint_or_id)
{
    char id[2 * PPN_ID_SIZE + 1], target[160];
    memset(id, 'b', sizeof(id) - 1);
    id[sizeof(id) - 1] = '\0';
    (void)snprintf(target, sizeof(target), "/v1/nodes/%s/path", id);
    const struct {
        const char *target;
        enum api_who_kind kind;
    } cases[] = {{"/v1/nodes/n1/path", API_WHO_NAME},
                 {"/v1/nodes/0a1b-2c3d-4e5f-6789/path", API_WHO_FINGERPRINT},
                 {"/v1/nodes/0A1B-2C3D-4E5F-6789/path", API_WHO_FINGERPRINT},
                 {"/v1/nodes/N1.ppn/path", API_WHO_NAME},
                 {target, API_WHO_ID}};
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        struct api_request *request = open_as(API_GET, cases[i].target, NULL, true);
        cr_assert_eq(seen.who.kind, cases[i].kind);
        api_reply_done(request, NULL);
        api_request_release(request);
    }
    cr_assert_eq(seen.who.id.bytes[31], 0xbb);
}

static void on_writable(void *context, struct api_request *request)
{
    (void)context;
    (void)request;
    seen.writable++;
}

static void on_gone(void *context, struct api_request *request)
{
    (void)context;
    (void)request;
    seen.gone++;
}

Test(stream, a_full_queue_pushes_back)
{
    static uint8_t block[API_STREAM_QUEUE_MAX / 4];
    uint8_t out[API_STREAM_QUEUE_MAX];
    size_t size;
    struct api_watch watch = {.writable = on_writable, .gone = on_gone};
    struct api_request *request = open_as(API_GET, "/v1/log/export", NULL, true);
    api_request_watch(request, &watch);
    api_stream_begin(request, API_STREAM_BYTES);
    for (int i = 0; i < 4; i++)
        cr_assert_eq(api_stream_bytes(request, ppn_slice(block, sizeof(block))), PPN_OK);
    cr_assert_eq(api_stream_bytes(request, ppn_slice(block, 1)), PPN_ERROR_FULL);
    cr_assert_eq(api_stream_room(request), 0);
    cr_assert_eq(api_request_pull(request, out, sizeof(block), &size), API_PULL_BYTES);
    cr_assert_eq(seen.writable, 0, "not before half of it is free");
    cr_assert_eq(api_request_pull(request, out, sizeof(block), &size), API_PULL_BYTES);
    cr_assert_eq(seen.writable, 1);
    api_stream_end(request);
    cr_assert_eq(api_request_pull(request, out, sizeof(out), &size), API_PULL_BYTES);
    cr_assert_eq(size, 2 * sizeof(block));
    cr_assert_eq(api_request_pull(request, out, sizeof(out), &size), API_PULL_END);
    api_request_release(request);
    cr_assert_eq(seen.gone, 0);
}

Test(stream, an_asker_who_leaves_is_told_of)
{
    struct api_watch watch = {.gone = on_gone};
    struct api_request *request = open_as(API_GET, "/v1/events", NULL, true);
    api_request_watch(request, &watch);
    api_request_release(request);
    cr_assert_eq(seen.gone, 1);
}

Test(stream, an_unwatched_request_outlives_its_asker)
{
    struct api_request *request = open_as(API_GET, "/v1/nodes", NULL, true);
    api_request_release(request);
    fake_nodes(request); /* to nobody; frees it (the address sanitizer looks) */
}

Test(stream, a_listener_far_behind_is_let_go)
{
    struct api_watch watch = {.gone = on_gone};
    struct api_event event = {.type = API_EVENT_VM_UPDATED, .vm = fake_vm()};
    struct api_request *request = open_as(API_GET, "/v1/events", NULL, true);
    static const char last[] = "{\"type\":\"overrun\"}\n";
    size_t sent = 0, size = 0, total = 0;
    static uint8_t out[API_EVENT_QUEUE_MAX + 1024];
    api_request_watch(request, &watch);
    while (api_stream_event(request, &event) == PPN_OK)
        sent++;
    cr_assert_gt(sent, 1000);
    while (api_request_pull(request, out + total, sizeof(out) - total, &size) == API_PULL_BYTES)
        total += size;
    cr_assert_gt(total, sizeof(last));
    cr_assert_arr_eq(out + total - (sizeof(last) - 1), last, sizeof(last) - 1);
    api_request_release(request);
    cr_assert_eq(seen.gone, 0);
}

Test(stream, a_failure_within_a_stream_is_its_last_line)
{
    unsigned status;
    struct api_progress progress = {.stage = "placing", .percent = -1};
    struct api_request *request =
        open_as(API_POST, "/v1/vms", "{" ID ",\"image\":\"debian-12\"}", true);
    api_stream_progress(request, &progress);
    api_reply_error(request, PPN_ERROR_NO_SPACE, "full");
    cr_assert_str_eq(answer_text(request, &status),
                     "{\"progress\":{\"stage\":\"placing\"}}\n"
                     "{\"error\":{\"code\":\"no_space\",\"message\":\"full\"}}\n");
    cr_assert_eq(status, 200);
    api_request_release(request);
}

Test(stream, another_nodes_answer_is_passed_on)
{
    unsigned status;
    struct api_request *request = open_as(API_POST, "/v1/vms/web/kill", NULL, true);
    cr_assert_str_eq(api_request_target(request), "/v1/vms/web/kill");
    api_forward_head(request, 409, "application/json");
    cr_assert_eq(api_stream_bytes(request, ppn_slice("{}", 2)), PPN_OK);
    api_stream_end(request);
    cr_assert_str_eq(answer_text(request, &status), "{}");
    cr_assert_eq(status, 409);
    api_request_release(request);
}

Test(stream, another_nodes_nonsense_is_no_bug_of_ours)
{
    unsigned status;
    struct api_request *request = open_as(API_POST, "/v1/vms/web/kill", NULL, true);
    api_forward_head(request, 101, NULL);
    api_forward_head(request, 200, "text/html");
    api_reply_error(request, PPN_ERROR_CLOSED, "gone");
    cr_assert_str_eq(answer_text(request, &status), "");
    cr_assert_eq(status, 502);
    cr_assert(api_request_failed(request));
    api_request_release(request);
    request = open_as(API_POST, "/v1/vms/web/kill", NULL, true);
    api_stream_end(request);
    cr_assert_not_null(strstr(answer_text(request, &status), "\"closed\""));
    api_request_release(request);
}

Test(stream, tables_of_requests_are_bounded)
{
    static struct api_request *all[API_REQUESTS_MAX];
    struct api_request *more;
    struct api_question question = {.method = API_GET, .target = "/v1/events"};
    question.asker.local = true;
    for (size_t i = 0; i < API_REQUESTS_MAX; i++)
        cr_assert_eq(api_request_open(&all[i], &backend, &transport, &question), PPN_OK);
    cr_assert_eq(api_request_open(&more, &backend, &transport, &question), PPN_ERROR_FULL);
    for (size_t i = 0; i < API_REQUESTS_MAX; i++)
        api_request_release(all[i]);
}

static void *begin_note(void *context, const struct api_request *request)
{
    (void)request;
    return context;
}

static void end_note(void *note, const struct api_outcome *outcome)
{
    *(unsigned *)note = outcome->status;
}

/* A daemon that stops frees its backend first, and then ends the download of a put-back. */
Test(stream, a_request_can_end_after_its_backend)
{
    unsigned status = 0;
    struct api_backend closing = {
        .context = &status, .serve = take_request, .began = begin_note, .ended = end_note};
    struct api_question question = {.method = API_GET, .target = "/v1/events", .asker.local = true};
    struct api_request *request;
    cr_assert_eq(api_request_open(&request, &closing, &transport, &question), PPN_OK);
    api_request_feed_end(request);
    closing = (struct api_backend){0};
    api_reply_error(request, PPN_ERROR_CONFLICT, "ppn-node stops");
    cr_assert_eq(status, 409);
    api_request_release(request);
}

/* The shapes that other programs rely on, to the byte. */
Test(golden, nodes)
{
    unsigned status;
    struct api_request *request = open_as(API_GET, "/v1/nodes", NULL, true);
    fake_nodes(request);
    cr_assert_str_eq(
        answer_text(request, &status),
        "{\"schema\":1,\"nodes\":[{\"id\":"
        "\"0100000000000000000000000000000000000000000000000000000000000000\",\"name\":\"n1\","
        "\"fingerprint\":\"0100-0000-0000-0000\",\"address\":\"fd01:203:405::1\",\"state\":"
        "\"alive\",\"epoch\":0,\"incarnation\":7,\"self\":true,\"rights\":\"host,operate,relay\","
        "\"arch\":\"x86_64\",\"runs_vms\":true,"
        "\"version\":\"0.1.0\",\"cpus\":4,\"vcpus_per_cpu\":4,"
        "\"memory_total_"
        "bytes\":8589934592,\"disk_total_bytes\":107374182400,\"kvm\":\"boots\",\"isolation_max\":"
        "\"kvm+sandbox\",\"link\":\"cable\",\"cloud\":\"hetzner\",\"cordoned\":false,\"features\":["
        "],\"memory_free_bytes\":5368709120,\"memory_available_bytes\":6442450944,\"memory_"
        "reserved_bytes\":1073741824,\"disk_free_bytes\":53687091200,\"vcpus_reserved\":1,\"load_"
        "per_mille\":250,\"vm_count\":1,\"power\":\"mains\",\"lid_closed\":false,\"throttled\":"
        "false,\"disk_failed\":false,\"ovmf\":false,\"swtpm\":false,\"clear_swap\":false,"
        "\"labels\":{\"room\":\"attic\"},\"vlans\":[]},\n{\"id\":"
        "\"0200000000000000000000000000000000000000000000000000000000000000\",\"name\":\"n2\","
        "\"fingerprint\":\"0200-0000-0000-0000\",\"state\":\"suspect\",\"state_detail\":\"daemon "
        "gone, machine "
        "reachable\",\"epoch\":0,\"incarnation\":3,\"self\":false,\"rights\":\"host,rented\","
        "\"runs_vms\":true,"
        "\"cpus\":0,\"vcpus_per_cpu\":4,\"memory_total_bytes\":0,\"disk_total_"
        "bytes\":0,\"kvm\":"
        "\"none\",\"isolation_max\":\"tcg\",\"link\":\"unknown\",\"cordoned\":false,\"features\":[]"
        ",\"memory_free_bytes\":0,\"labels\":{},\"vlans\":[],\"seen_ms_ago\":2500,"
        "\"round_trip_us\":900,\"path\":\"direct\"}]}\n");
    api_request_release(request);
}

Test(golden, vms)
{
    unsigned status;
    struct api_request *request = open_as(API_GET, "/v1/vms", NULL, true);
    fake_vms(request);
    cr_assert_str_eq(
        answer_text(request, &status),
        "{\"schema\":1,\"vms\":[{\"id\":\"01900000-0000-7000-8000-000000000009\",\"name\":\"web\","
        "\"revision\":0,\"image\":\"debian-12\",\"memory_bytes\":1073741824,\"disk_bytes\":"
        "2147483648,\"data_disks\":[],\"data_disk_offsets\":[],"
        "\"vcpus\":1,\"firmware\":\"bios\",\"labels\":{},\"private\":false,\"allow_"
        "emulation\":false,\"isolation_min\":\"tcg\",\"lan\":false,\"restart\":\"always\","
        "\"copy\":\"off\",\"copy_every_s\":0,\"restart_elsewhere\":false,\"no_backup\":false,"
        "\"tpm\":false,\"from_iso\":false,\"windows\":false,"
        "\"virtio\":\"off\",\"vmgenid\":false,\"ssd\":false,\"encrypted\":false,"
        "\"cpu_type\":\"default\",\"cpu_profile\":\"default\","
        "\"sealed\":false,\"update\":\"off\",\"sync\":false,"
        "\"rescue\":false,\"thin\":false,\"tags\":[],\"priority\":0,"
        "\"io_limit_bytes_per_s\":0,\"iops_limit\":0,\"min_memory_bytes\":0,"
        "\"outbound\":[],\"no_internet\":false,\"vlan\":0,\"vlan_tags\":\"unset\",\"node\":"
        "\"n1\",\"node_id\":\"0100000000000000000000000000000000000000000000000000000000000000\","
        "\"asked_by\":\"\",\"request_id\":\"01900000-0000-7000-8000-000000000009\",\"state\":"
        "\"running\",\"ready\":true,\"isolation\":\"kvm+sandbox\",\"created_unix_ms\":"
        "1700000000000,\"no_cloud_init\":false,\"lan_vlan\":0,\"saw_virtio\":false,"
        "\"balloon_state\":\"off\",\"memory_share_bytes\":0,\"boot_memory_bytes\":0,\"data_bytes\":"
        "0,"
        "\"copy_state\":\"none\",\"copy_unix_ms\":0,"
        "\"copy_left_s\":0,\"has_keepers\":false,\"backup_unix_ms\":0,\"proof_unix_ms\":0,\"proof_"
        "boot_s\":0,"
        "\"locked\":false,\"health\":\"none\",\"proof_app\":false,\"update_unix_ms\":0,"
        "\"update_result\":\"none\",\"sync_state\":\"off\",\"sync_flush_us\":0,"
        "\"sync_bytes_per_s\":0,\"sync_witnessed\":false,\"sync_overdue\":false,"
        "\"taken_in_step\":false,\"divergence\":\"none\","
        "\"outbound_state\":\"none\",\"disk_corrupt\":false,"
        "\"damage_pending_bytes\":0,"
        "\"damage_lost_bytes\":0,"
        "\"damage_undecided_bytes\":0,"
        "\"repairs\":0,"
        "\"repaired_unix_ms\":0,"
        "\"scrubbed_unix_ms\":0,"
        "\"scrubbing\":false,"
        "\"scrub_overdue\":false,"
        "\"keepers_overdue\":false,"
        "\"read_error\":false,"
        "\"smbios_uuid\":\"01900000-0000-7000-8000-000000000009\"}]}\n");
    api_request_release(request);
}

Test(golden, events)
{
    unsigned status;
    struct api_watch watch = {.gone = on_gone};
    struct api_event event = {.type = API_EVENT_SYNCED, .time_monotonic_ns = 5, .time_unix_ms = 6};
    struct api_request *request = open_as(API_GET, "/v1/events", NULL, true);
    api_request_watch(request, &watch);
    cr_assert_eq(api_stream_event(request, &event), PPN_OK);
    api_stream_end(request);
    cr_assert_str_eq(answer_text(request, &status),
                     "{\"type\":\"synced\",\"time_monotonic_ns\":5,\"time_unix_ms\":6}\n");
    api_request_release(request);
}
