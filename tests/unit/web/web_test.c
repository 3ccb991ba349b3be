// SPDX-License-Identifier: ISC
#include <criterion/criterion.h>
#include <stdio.h>

#include "api/api_route.h"
#include "lib/base/id.h"
#include "lib/model/endpoint.h"
#include "web/core/web_gate.h"
#include "web/core/web_reply.h"
#include "web/web_arguments.h"

/* ---- routes ---- */

Test(route, has_one_spelling)
{
    static const char *const refused[] = {"",
                                          "v1/vms",
                                          "http://pool.ppn/v1/vms",
                                          "//v1/vms",
                                          "/v1//vms",
                                          "/v1/vms/",
                                          "/v1/vms/?a",
                                          "/v1/vms/../invites",
                                          "/v1/./vms",
                                          "/.git",
                                          "/v1/vms/%2e%2e",
                                          "/v1/vms/a%2Fssh",
                                          "/v1/vms/a%5cb",
                                          "/v1/vms/a%3Fb",
                                          "/v1/vms/a%252F",
                                          "/v1/%76ms",
                                          "/v1/vms/a%00",
                                          "/v1/vms/a%0d%0a",
                                          "/v1/vms/%",
                                          "/v1/vms/%2",
                                          "/v1/vms/a\\b",
                                          "/v1/vms;a",
                                          "/v1/vms#a",
                                          "/v1/vms?a b",
                                          "/v1/vms?a\r\nb",
                                          "/v1/vms?\xc3\xa4"};
    char longest[WEB_TARGET_MAX + 2] = "/";
    for (size_t i = 0; i < sizeof(refused) / sizeof(refused[0]); i++)
        cr_expect(!web_target_valid(refused[i]), "%s", refused[i]);
    cr_expect(web_target_valid("/") && web_target_valid("/v1/alerts/My%20ph%C3%B6ne?a=%2F"));
    memset(longest + 1, 'a', WEB_TARGET_MAX - 1);
    cr_expect(web_target_valid(longest));
    longest[WEB_TARGET_MAX] = 'a';
    cr_expect(!web_target_valid(longest));
}

Test(route, what_is_not_listed_is_the_owners)
{
    static const struct {
        const char *method, *target;
        enum web_right right;
    } cases[] = {{"GET", "/v1/vms?x=/ssh", WEB_RIGHT_LOOK},
                 {"GET", "/v1/events?all=1", WEB_RIGHT_LOOK},
                 {"GET", "/v1/events?all=1&brief=1", WEB_RIGHT_LOOK},
                 {"GET", "/v1/events?brief=1", WEB_RIGHT_OWNER},
                 {"GET", "/v1/events?all=1&all=0", WEB_RIGHT_OWNER},
                 {"GET", "/v1/vms/a/logs?tail=1", WEB_RIGHT_OPERATE},
                 {"POST", "/v1/vms", WEB_RIGHT_OPERATE},
                 {"GET", "/v1/tasks/a/files", WEB_RIGHT_OWNER},
                 {"GET", "/v1/log/export", WEB_RIGHT_OWNER},
                 {"GET", "/v1/logs", WEB_RIGHT_OWNER},
                 {"POST", "/v1/vms/a/b/stop", WEB_RIGHT_OWNER},
                 {"POST", "/v1/backup-places/a/page", WEB_RIGHT_OWNER},
                 {"POST", "/web/commands/device-right", WEB_RIGHT_OWNER},
                 {"POST", "/web/commands/image-download", WEB_RIGHT_OWNER}};
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++)
        cr_expect_eq(web_route_find(cases[i].method, cases[i].target).right, cases[i].right, "%s",
                     cases[i].target);
    cr_expect_eq(web_route_find("POST", "/web/commands/upload").handler, WEB_HANDLER_NONE);
    cr_expect_eq(web_route_find("POST", "/web/commands/import").handler, WEB_HANDLER_NONE);
    cr_expect_eq(web_route_find("PUT", "/web/imports/a").right, WEB_RIGHT_OWNER);
    cr_expect_eq(web_route_find("OPTIONS", "/v1/vms").handler, WEB_HANDLER_NONE);
    cr_expect_eq(web_route_find("PUT", "/index.html").handler, WEB_HANDLER_NONE);
}

/* ---- the gate ---- */

static struct web_gate gate;
static struct ppn_instant now;
static uint8_t source[16];

static struct web_secret secret(int number)
{
    return (struct web_secret){{1, (uint8_t)number}};
}

static const char *text(const char *before, int number)
{
    static char joined[256];
    char hex[WEB_SECRET_TEXT];
    ppn_hex(secret(number).bytes, WEB_SECRET_SIZE, hex);
    snprintf(joined, sizeof(joined), "%s%s", before, hex);
    return joined;
}

static bool sign_in(int code, bool same_user, int token)
{
    struct web_sign_in asked = {code != 0 ? text("", code) : NULL, same_user, secret(token)};
    return web_gate_sign_in(&gate, web_gate_account(&gate, source), &asked, now, NULL) == PPN_OK;
}

static unsigned ask_as(const char *host, const char *origin, const char *method, const char *target,
                       int token)
{
    struct web_request request = {
        method, target, host,  origin, token != 0 ? text("Bearer ", token) : NULL,
        {0},    false,  false, false};
    memcpy(request.source, source, sizeof(source));
    return web_gate_decide(&gate, &request, now).status;
}

static unsigned ask(const char *method, const char *target, int token)
{
    return ask_as("here:1", "http://here:1", method, target, token);
}

static unsigned open_console(int ticket)
{
    return ask("GET", text("/web/vms/a/screen?ticket=", ticket), 0);
}

static void be_owner(void)
{
    ppn_address_from_ipv4(0x7f000001, source);
    web_gate_set_owner(&gate, "anna");
    web_gate_add_host(&gate, "here:1");
    web_gate_add_link(&gate, secret(1), secret(2), now);
}

Test(gate, a_link_works_once_and_not_late, .init = be_owner)
{
    cr_assert(!sign_in(0, true, 10) && !sign_in(3, true, 10));
    cr_assert(!sign_in(2, false, 10), "another user read the browser's command line");
    cr_assert_eq(ask("GET", "/v1/vms", 10), 401);
    cr_assert_eq(ask("GET", "/v1/vms", 1), 401, "a code is no token");
    cr_assert(sign_in(2, true, 10));
    cr_assert(!sign_in(2, true, 11) && !sign_in(1, true, 11));
    cr_assert_eq(ask("POST", "/v1/invites", 10), 200);
    web_gate_add_link(&gate, secret(4), secret(5), now);
    web_gate_add_link(&gate, secret(6), secret(7), now);
    now = ppn_after(now, ppn_seconds(WEB_LINK_SECONDS - 1));
    cr_assert(sign_in(4, false, 12));
    now = ppn_after(now, ppn_seconds(1));
    cr_assert(!sign_in(6, false, 13));
    now = ppn_after(now, ppn_seconds(30L * 86400));
    cr_assert_eq(ask("GET", "/v1/vms", 10), 200, "a page stays open");
}

Test(gate, host_and_origin_are_exact, .init = be_owner)
{
    static const char *const hosts[] = {NULL, "", "here", "here:10", "here:1.example", "HERE:1"};
    static const char *const origins[] = {
        "", "null", "here:1", "https://here:1", "http://here:1/", "http://here:10", "http://here"};
    cr_assert(sign_in(1, false, 10));
    for (size_t i = 0; i < sizeof(hosts) / sizeof(hosts[0]); i++)
        cr_expect_eq(ask_as(hosts[i], NULL, "GET", "/", 10), 403, "%zu", i);
    for (size_t i = 0; i < sizeof(origins) / sizeof(origins[0]); i++)
        cr_expect_eq(ask_as("here:1", origins[i], "GET", "/v1/vms", 10), 403, "%s", origins[i]);
    cr_expect_eq(ask_as("here:1", NULL, "GET", "/v1/vms", 10), 200);
    cr_expect_eq(ask_as("here:1", NULL, "POST", "/v1/vms", 10), 403);
    cr_expect_eq(ask_as("here:1", NULL, "POST", "/web/session", 0), 403);
    web_gate_add_ticket(web_gate_account(&gate, source), secret(20), now);
    cr_expect_eq(ask_as("here:1", NULL, "GET", text("/web/vms/a/console?ticket=", 20), 0), 403);
}

Test(gate, a_ticket_opens_one_console_soon, .init = be_owner)
{
    cr_assert(sign_in(1, false, 10));
    web_gate_add_ticket(web_gate_account(&gate, source), secret(20), now);
    web_gate_add_ticket(web_gate_account(&gate, source), secret(21), now);
    cr_expect_eq(ask("GET", "/v1/vms", 20), 401, "a ticket is no token");
    cr_expect_eq(open_console(10), 403, "a token is no ticket");
    cr_expect_eq(open_console(20), 200);
    cr_expect_eq(open_console(20), 403);
    now = ppn_after(now, ppn_seconds(WEB_TICKET_SECONDS));
    cr_expect_eq(open_console(21), 403);
}

Test(gate, the_session_that_was_idle_longest_gives_way, .init = be_owner)
{
    for (int i = 0; i <= WEB_SESSIONS_MAX; i++) {
        now.ns++;
        web_gate_add_link(&gate, secret(1), secret(2), now);
        cr_assert(sign_in(1, false, 100 + i));
        cr_assert_eq(ask("GET", "/v1/vms", 100), 200);
    }
    cr_expect_eq(ask("GET", "/v1/vms", 101), 401);
    cr_expect_eq(ask("GET", "/v1/vms", 102), 200);
}

Test(gate, a_device_has_its_right_only_at_its_address_and_until_it_changes)
{
    struct web_visitor devices[] = {{"phone", "1", WEB_RIGHT_LOOK, {{1}}, false},
                                    {"pc", "2", WEB_RIGHT_OPERATE, {{2}}, false}};
    web_gate_add_host(&gate, "here:1");
    web_gate_set_devices(&gate, devices, 2);
    cr_expect_eq(ask("GET", "/", 0), 403, "the unused address is nobody's");
    source[0] = 2;
    cr_assert(sign_in(0, false, 12));
    web_gate_add_ticket(web_gate_account(&gate, source), secret(20), now);
    cr_expect_eq(ask("POST", "/v1/vms/a/stop", 12), 200);
    cr_expect_eq(ask("POST", "/v1/joins/a/admit", 12), 403);
    source[0] = 1;
    cr_expect_eq(ask("GET", "/v1/vms", 12), 401);
    cr_expect_eq(open_console(20), 403);
    cr_assert(sign_in(0, false, 11));
    cr_expect_eq(ask("POST", "/v1/vms/a/stop", 11), 403);
    cr_expect_eq(ask("POST", "/web/tickets", 11), 403);

    devices[1].right = WEB_RIGHT_LOOK;
    web_gate_set_devices(&gate, devices, 2);
    devices[1].right = WEB_RIGHT_OPERATE;
    web_gate_set_devices(&gate, devices, 2);
    cr_expect_eq(ask("GET", "/v1/vms", 11), 200);
    source[0] = 2;
    cr_expect_eq(ask("GET", "/v1/vms", 12), 401);
    cr_expect_eq(open_console(20), 403);
    web_gate_set_devices(&gate, devices, 1);
    cr_expect_eq(ask("GET", "/", 0), 403);
}

Test(gate, the_owners_device_needs_tls_and_runs_no_command_of_the_owner_here)
{
    const struct web_visitor phone = {"phone", "1", WEB_RIGHT_OWNER, {{1}}, false};
    char header[64] = "Bearer ";
    struct web_request request = {"POST", "/v1/invites", "here:1", "https://here:1", header, {1},
                                  true,   false,         false};
    web_gate_add_host(&gate, "here:1");
    web_gate_set_devices(&gate, &phone, 1);
    source[0] = 1;
    cr_assert(sign_in(0, false, 11));
    ppn_hex(secret(11).bytes, WEB_SECRET_SIZE, header + strlen(header));
    cr_expect_eq(ask("POST", "/v1/vms/a/stop", 11), 200);
    cr_expect_eq(ask("POST", "/v1/invites", 11), 403);
    cr_expect(web_gate_decide(&gate, &request, now).as_owner);
    request.target = "/v1/vms/a/snapshots/b/revert";
    cr_expect(web_gate_decide(&gate, &request, now).as_owner);
    request.target = "/web/commands/image-download";
    cr_expect_eq(web_gate_decide(&gate, &request, now).failure.code, PPN_ERROR_SIGNATURE);
}

Test(gate, only_a_sign_in_over_tls_moves_a_browser_to_https)
{
    const struct web_visitor laptop = {"laptop", "1", WEB_RIGHT_LOOK, {{1}}, false};
    struct web_request request = {
        .method = "GET", .target = "/v1/metrics", .host = "here:1", .source = {1}, .tls = true};
    web_gate_add_host(&gate, "here:1");
    web_gate_set_devices(&gate, &laptop, 1);

    struct web_verdict program = web_gate_decide(&gate, &request, now);
    cr_expect(program.status == 200 && !program.reports_tls);

    request.method = "POST";
    request.target = "/web/session";
    request.origin = "https://here:1";
    cr_expect(web_gate_decide(&gate, &request, now).reports_tls);

    request.tls = false;
    request.origin = "http://here:1";
    struct web_verdict plain = web_gate_decide(&gate, &request, now);
    cr_expect(plain.status == 200 && !plain.reports_tls);
}

Test(gate, a_person_needs_no_passkey_for_a_row_that_is_also_the_owners)
{
    const struct web_visitor hers = {"hers", "1", WEB_RIGHT_PERSON, {{1}}, false};
    web_gate_add_host(&gate, "here:1");
    web_gate_set_devices(&gate, &hers, 1);
    source[0] = 1;
    cr_assert(sign_in(0, false, 11));
    cr_expect_eq(ask("GET", "/v1/me", 11), 200);
    cr_expect_eq(ask("POST", "/v1/passkey", 11), 403);
}

static void compare_with_browser(const char *method, const char *target)
{
    struct web_request request = {
        .method = method, .target = target, .host = "here:1", .source = {1}, .tls = true};
    bool metrics = strcmp(target, "/v1/metrics") == 0;
    cr_expect(metrics || web_gate_decide(&gate, &request, now).status != 200, "%s", target);

    struct web_request browser = request;
    browser.origin = "https://here:1";
    browser.authorization = text("Bearer ", 11);
    request.names_client = true;
    struct web_verdict expected = web_gate_decide(&gate, &browser, now),
                       got = web_gate_decide(&gate, &request, now);
    cr_expect(got.status == expected.status && got.as_owner == expected.as_owner, "%s", target);

    request.origin = "https://elsewhere";
    cr_expect_eq(web_gate_decide(&gate, &request, now).status, 403, "%s", target);

    request.origin = NULL;
    request.host = "elsewhere";
    cr_expect_eq(web_gate_decide(&gate, &request, now).status, 403, "%s", target);
}

Test(gate, a_program_has_exactly_the_rights_of_its_devices_browser)
{
    char target[WEB_TARGET_MAX];
    size_t count;
    const struct api_route *routes = api_routes(&count);
    web_gate_add_host(&gate, "here:1");
    source[0] = 1;

    for (enum web_right right = WEB_RIGHT_PERSON; right <= WEB_RIGHT_OWNER; right++) {
        web_gate_set_devices(&gate, &(struct web_visitor){"pc", "1", right, {{1}}, false}, 1);
        cr_assert(sign_in(0, false, 11));
        for (size_t i = 0; i < count; i++) {
            (void)snprintf(target, sizeof(target), "/v1/%s", routes[i].pattern);
            compare_with_browser(api_method_name(routes[i].method), target);
        }

        web_gate_add_ticket(web_gate_account(&gate, source), secret(20), now);
        (void)ppn_text_copy(target, sizeof(target), text("/web/vms/a/console?ticket=", 20));
        compare_with_browser("GET", target);
    }
}

/* Any local user can connect to `ppn web`, so an address proves nothing there. */
Test(gate, a_program_on_the_loopback_needs_a_session, .init = be_owner)
{
    struct web_request request = {
        .method = "GET", .target = "/v1/metrics", .host = "here:1", .names_client = true};
    memcpy(request.source, source, sizeof(source));
    cr_expect_eq(web_gate_decide(&gate, &request, now).status, 401);
}

/* A route that is added here must neither destroy nor show what is in a VM. */
Test(route, only_these_changes_need_no_passkey)
{
    static const char expected[] =
        "backups backup-places/*/verify "
        "proofs vms/*/stop vms/*/start vms/*/restart vms/*/snapshots vms/*/encrypt "
        "vms/*/notes nodes/*/notes vms/*/keyboard "
        "passkey passkey passkey/nonces passkey/approvals passkey/imports/* "
        "vpn/on nodes/*/takeover https/on images/* images/*/fetch nodes/*/cordon nodes/*/uncordon "
        "alerts/*/test vms/*/move vms/*/copy upgrade/release vms vm-creations ";
    char target[WEB_TARGET_MAX], free[WEB_TARGET_MAX] = "";
    size_t count;
    const struct api_route *routes = api_routes(&count);
    for (const struct api_route *row = routes; row < routes + count; row++) {
        (void)snprintf(target, sizeof(target), "/v1/%s", row->pattern);
        struct web_route route = web_route_find(api_method_name(row->method), target);
        if (route.right > WEB_RIGHT_LOOK && !route.passkey)
            (void)snprintf(free + strlen(free), sizeof(free) - strlen(free), "%s ", row->pattern);
    }
    cr_expect_str_eq(free, expected);
    cr_expect(web_route_find("GET", "/web/vms/a/screen").passkey);
    cr_expect_eq(web_route_find("POST", "/v1/vms/a/password").right, WEB_RIGHT_OWNER);
}

/* ---- answers ---- */

static enum web_reply_state read_reply(const char *answer, size_t size, size_t piece, char *body)
{
    struct web_reply reply = {0};
    body[0] = '\0';
    for (size_t at = 0; at < size; at += piece) {
        struct ppn_slice input = ppn_slice(answer + at, size - at < piece ? size - at : piece);
        while (input.size > 0) {
            struct ppn_slice part = web_reply_read(&reply, &input);
            strncat(body, (const char *)part.data, part.size);
        }
    }
    web_reply_end(&reply);
    return reply.state;
}

Test(reply, is_the_same_in_any_pieces_and_is_incomplete_when_cut)
{
    static const char *const answers[] = {
        "HTTP/1.1 200 OK\r\ncontent-LENGTH: 12\r\n\r\nhello\r\nworld",
        "HTTP/1.1 404 No\r\nTransfer-Encoding: "
        "chunked\r\n\r\n2\r\nhe\r\nA\r\nllo\r\nworld\r\n0\r\n"};
    char body[64];
    for (size_t i = 0; i < 2; i++) {
        size_t size = strlen(answers[i]);
        for (size_t piece = 1; piece <= size; piece++) {
            cr_assert_eq(read_reply(answers[i], size, piece, body), WEB_REPLY_DONE);
            cr_assert_str_eq(body, "hello\r\nworld");
            cr_assert_eq(read_reply(answers[i], piece - 1, 7, body), WEB_REPLY_BROKEN);
        }
    }
}

/* ---- commands ---- */

/* Add nothing here. A new feature of the web UI should be a route of the API: see
 * docs/internals/web.md. */
Test(commands, the_list_does_not_grow_and_each_keeps_its_right)
{
    static const char expected[] =
        "catalog:look doctor:look recipes:look image-pull:operate login:operate "
        "upload-room:operate image-download:owner up:owner up-compose:owner device-add:owner+key "
        "device-right:owner+key device-remove:owner+key person-remove:owner+key? revoke:owner+key "
        "invites:owner invite-close:owner+key admins:owner admin-remove:owner+key sftp-open:owner "
        "backup-sftp:owner ";
    static const char *const keys[] = {"", "+key?", "+key"};
    char target[WEB_TARGET_MAX], found[2 * sizeof(expected)] = "";
    size_t count;
    const struct web_command *commands = web_commands(&count);
    for (const struct web_command *row = commands; row < commands + count; row++) {
        (void)snprintf(target, sizeof(target), WEB_COMMANDS_PATH "%s?a=/b", row->name);
        struct web_route route = web_route_find("POST", target);
        cr_expect_eq(web_route_find("GET", target).handler, WEB_HANDLER_NONE);
        cr_expect_eq(route.passkey, route.right == WEB_RIGHT_OWNER, "%s", row->name);
        if (route.handler == WEB_HANDLER_COMMAND)
            (void)snprintf(found + strlen(found), sizeof(found) - strlen(found), "%s:%s%s ",
                           row->name, web_right_name(route.right), keys[row->admin_key]);
    }
    cr_expect_str_eq(found, expected);
    cr_expect_eq(web_route_find("POST", "/web/commands/doctor/a").handler, WEB_HANDLER_NONE);
    cr_expect_eq(web_route_find("POST", "/web/commands/doc").handler, WEB_HANDLER_NONE);
}

static const char *command(const char *name, const char *quoted)
{
    static struct web_arguments arguments;
    static struct ppn_failure failure;
    static char line[1024];
    strcpy(line, quoted);
    for (char *at = line; (at = strchr(at, '\'')) != NULL;)
        *at = '"';
    json_t *fields = json_loads(line, JSON_ALLOW_NUL, NULL);
    enum ppn_error error = web_arguments_make(name, fields, &arguments, &failure);
    json_decref(fields);
    line[0] = '\0';
    for (size_t i = 0; error == PPN_OK && arguments.list[i] != NULL; i++)
        strcat(strcat(line, i > 0 ? "|" : ""), arguments.list[i]);
    return error == PPN_OK ? line : ppn_error_name(error);
}

#define ID "0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef"

Test(arguments, a_field_stays_a_value)
{
    static const char *const cases[][3] = {
        {"revoke", "{'node':'a','reason':'--key /k $(x)','yes':true,'vms':''}",
         "ppn|revoke|--json|--reason=--key /k $(x)|--yes|--|a"},
        {"device-right", "{'name':'a','right':'none'}", "ppn|device|--json|--|may|a|nothing"},
        {"device-remove", "{'name':'" ID "'}", "ppn|device|--json|--|rm|" ID},
        {"upload", "{'name':'a','firmware':'uefi'}",
         "ppn|image|--json|--name=a|--uefi|--|add|" WEB_UPLOAD_PATH},
        {"upload", "{'name':'a','firmware':'socket=/s'}", "invalid"},
        {"image-pull", "{'name':'--socket=/s'}", "invalid"},
        {"image-pull", "{'name':'a\\u0000b'}", "invalid"},
        {"image-pull", "{}", "invalid"},
        {"up", "{'recipe':'website','name':'a','settings':{'TITLE':'--yes $(x)','B':''}}",
         "ppn|up|--json|--set=TITLE=--yes $(x)|--set=B=|--name=a|--|website"},
        {"up", "{'recipe':'website','name':'a','settings':{'A=b':'c'}}", "invalid"},
        {"up", "{'recipe':'compose.yaml','name':'a'}", "invalid"},
        {"up-compose", "{'compose':'a\\nb','env':'KEY=secret','name':'a'}",
         "ppn|up|--json|--env-file=-|--name=a|--|" WEB_UPLOAD_PATH},
        {"up-compose", "{'compose':'a','outbound':'10.0.0.2:445','name':'a'}",
         "ppn|up|--json|--outbound=10.0.0.2:445|--name=a|--|" WEB_UPLOAD_PATH},
        {"image-download", "{'url':'/etc/shadow'}", "invalid"},
        {"image-download", "{'url':'file:///etc/shadow'}", "invalid"},
        {"device-add", "{'name':'a','file':'/f'}", "invalid"},
        {"device-add", "{'name':'a','endpoint':'h\\nMTU = 9'}", "invalid"},
        {"device-add", "{'name':'a','via':7}", "invalid"},
        {"backup-sftp", "{'second':'/etc'}", "invalid"},
        {"backup-sftp", "{'second':'sftp:a@b:c'}", "ppn|backup|--json|--also=sftp:a@b:c|--"},
        {"backup-sftp", "{'place':'/etc','every':'day'}", "invalid"},
        {"sftp-open", "{'place':'sftp:a@b:c','password':'my words'}",
         "ppn|backups|--json|--from=sftp:a@b:c|--password-file=" WEB_UPLOAD_PATH "|--"},
        {"sftp-open", "{'place':'sftp:a@b:c','new_keys':true}",
         "ppn|backups|--json|--from=sftp:a@b:c|--new-keys|--"},
        {"invite-close", "{'id':'--key=/k'}", "invalid"},
        {"doctor", "[]", "invalid"},
        {"setup", "{}", "not_found"}};
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++)
        cr_expect_str_eq(command(cases[i][0], cases[i][1]), cases[i][2], "%s", cases[i][1]);
}
