// SPDX-License-Identifier: ISC
/* What the tables of the daemon's actions accept, with which meaning, and what they refuse. */

#include <criterion/criterion.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "api/api_internal.h"
#include "daemon/action_table.h"
#include "vm/json/vm_json.h"

enum { TEXT_MAX = 1024 };

#define HASH "0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef"
#define ID   "'id':'01900000-0000-7000-8000-000000000009'"

static void replace(char *text, char from, char to)
{
    for (char *at = text; (at = strchr(at, from)) != NULL;)
        *at = to;
}

static void add_rows(json_t *values, const struct api_field *table, const void *arguments)
{
    for (const struct api_field *row = table; row != NULL && row->value.key != NULL; row++) {
        if (!ppn_field_is_zero(&row->value, arguments))
            (void)json_object_set_new(values, row->value.key,
                                      vm_json_value(&row->value, arguments));
    }
}

/* Notes the code of the refusal, or those values of the action's tables that are not zero. */
static void read_only(void *text, struct api_request *request)
{
    const struct node_action *action = node_action_of(api_request_route(request));
    struct node_call call = {.request = request,
                             .arguments = calloc(1, action->arguments_size + 1)};
    struct ppn_failure failure;
    json_auto_t *values = json_object();
    if (node_call_read(&call, action, &failure) == PPN_OK) {
        add_rows(values, action->parameters, call.arguments);
        add_rows(values, action->fields, call.arguments);
        cr_assert_lt(json_dumpb(values, text, TEXT_MAX, JSON_COMPACT), TEXT_MAX);
        replace(text, '"', '\'');
    } else {
        (void)snprintf(text, TEXT_MAX, "%s", ppn_error_name(failure.code));
    }
    json_decref(call.body);
    free(call.arguments);
    api_reply_done(request, NULL);
}

/* Bodies and results are written with single quotes. */
static void expect(enum api_method method, const char *target, const char *quoted,
                   const char *wanted)
{
    char body[TEXT_MAX], text[TEXT_MAX] = "";
    const struct api_backend backend = {.context = text, .serve = read_only};
    const struct api_question question = {
        .method = method, .target = target, .upgrade = true, .asker.local = true};
    struct api_request *request;
    cr_assert(ppn_text_copy(body, sizeof(body), quoted));
    replace(body, '\'', '"');
    cr_assert_eq(api_request_open(&request, &backend, &(struct api_transport){0}, &question),
                 PPN_OK);
    (void)api_request_feed(request, ppn_slice(body, strlen(body)));
    api_request_feed_end(request);
    api_request_release(request);
    cr_expect_str_eq(text, wanted, "%s %s gives %s", target, quoted, text);
}

Test(requests, admissions_and_invites)
{
    static const char *const targets[] = {"/v1/joins/n9/admit", "/v1/invites"};
    static const char *const wrong[] = {
        "{'rights':'root'}", "{'rights':''}",       "{'role':'admin'}",
        "{'labels':[]}",     "{'lease_seconds':0}", "{'lease_seconds':315360001}",
        "{'who':'n9'}",      "{'labels':{'A':''}}", "[]"};
    for (size_t i = 0; i < sizeof(wrong) / sizeof(wrong[0]); i++) {
        expect(API_POST, targets[0], wrong[i], "invalid");
        expect(API_POST, targets[1], wrong[i], "invalid");
    }
    expect(API_POST, targets[0], "", "{}");
    expect(API_POST, targets[0], "{'relay':true,'replaces':''}", "{'relay':true}");
    expect(API_POST, targets[0],
           "{'rights':'host,relay','lease_seconds':2592000,'labels':{'room':'attic','a':''}}",
           "{'rights':'host,relay','lease_seconds':2592000,'labels':{'a':'','room':'attic'}}");
    expect(API_POST, targets[0], "{'uses':1}", "invalid");
    expect(API_POST, targets[1], "", "{'uses':1,'ttl_seconds':3600}");
    expect(API_POST, targets[1], "{'rights':'host,relay','uses':1024,'ttl_seconds':1}",
           "{'rights':'host,relay','uses':1024,'ttl_seconds':1}");
    expect(API_POST, targets[1], "{'uses':1025}", "invalid");
    expect(API_POST, targets[1], "{'ttl_seconds':0}", "invalid");
    expect(API_POST, targets[1], "{'relay':true}", "invalid");
}

Test(requests, the_feed)
{
    expect(API_POST, "/v1/upgrade/feed", "{'url':'u','key':'k'}", "{'url':'u','key':'k'}");
    expect(API_POST, "/v1/upgrade/feed", "{'url':'u'}", "invalid");
}

Test(requests, the_time_zone)
{
    expect(API_POST, "/v1/nodes/web/address", "{'address':'a.test'}", "{'address':'a.test'}");
    expect(API_POST, "/v1/nodes/web/address", "{'force':true}", "invalid");
    expect(API_POST, "/v1/time-zone", "{'zone':'Asia/Kolkata'}", "{'zone':'Asia/Kolkata'}");
    expect(API_POST, "/v1/time-zone", "{'zone':''}", "{}");
    expect(API_POST, "/v1/time-zone", "{}", "invalid");
    expect(API_POST, "/v1/time-zone", "{'zone':'" HASH "'}", "invalid");
}

Test(requests, rights_revocations_and_the_log)
{
    expect(API_POST, "/v1/nodes/n9/rights", "{'rights':'none'}", "{'rights':'none'}");
    expect(API_POST, "/v1/nodes/n9/rights", "{}", "invalid");
    expect(API_POST, "/v1/nodes/n9/rights", "{'rights':'host','role':'node'}", "invalid");
    expect(API_POST, "/v1/nodes/n9/revoke", "{'dry_run':true,'reason':''}", "{'dry_run':true}");
    expect(API_POST, "/v1/nodes/n9/revoke", "{'reason':'a\\nb'}", "invalid");
    expect(API_POST, "/v1/log/latest?force", "", "{'force':true}");
    expect(API_POST, "/v1/log/latest?force=false", "", "{}");
    expect(API_POST, "/v1/log/latest?force=yes", "", "invalid");
    expect(API_POST, "/v1/log/entries", "[[[[[[[[[[ no JSON", "{}");
}

Test(requests, labels)
{
    expect(API_PATCH, "/v1/labels", "{'room':'attic','old':null}", "{}");
    expect(API_PATCH, "/v1/labels", "{}", "invalid");
    expect(API_PATCH, "/v1/labels", "{'Room':'attic'}", "invalid");
    expect(API_PATCH, "/v1/labels", "{'room':'the attic'}", "invalid");
    expect(API_PATCH, "/v1/labels", "{'room':7}", "invalid");
}

Test(requests, previews)
{
    static const char vm[] = "/v1/vms/web/preview", port[] = "/v1/ports/preview";
    expect(API_POST, vm, "{'restart':true,'change':{'vcpus':2},'planned':{'n1':{'vcpus':-1}}}",
           "{'restart':true}");
    expect(API_POST, vm, "{'change':{'name':'db'}}", "invalid");
    expect(API_POST, vm, "{'change':[]}", "invalid");
    expect(API_POST, vm, "{'protect':{'vcpus':2}}", "invalid");
    expect(API_POST, vm, "{'planned':{'n1':{'vcpus':'1'}}}", "invalid");
    expect(API_POST, vm, "{'planned':{'n1':{'disk_bytes':-9223372036854775808}}}", "invalid");

    expect(API_POST, port, "{'port':80,'vm_node':'n1','closing':[]}", "{'vm_node':'n1'}");
    expect(API_POST, port, "{'port':80,'vm_id':'web'}", "invalid");
    expect(API_POST, port, "{'port':80,'closing':{}}", "invalid");
}

Test(requests, ports_and_domains)
{
    static const char ports[] = "/v1/vms/web/ports";
    expect(API_POST, ports, "{'port':80,'protocol':'udp'}", "{'port':80,'vm_port':80}");
    expect(API_POST, ports, "{'port':65535,'vm_port':1,'node':'n1'}",
           "{'port':65535,'vm_port':1,'node':'n1'}");
    expect(API_POST, ports, "{'domain':'Shop.example.com','vm_port':1,'protocol':'http'}",
           "{'domain':'shop.example.com','port':443,'vm_port':443}");
    expect(API_POST, ports, "{}", "invalid");
    expect(API_POST, ports, "{'port':80,'domain':'a.example'}", "invalid");
    expect(API_POST, ports, "{'port':80,'domain':''}", "invalid");
    expect(API_POST, ports, "{'port':65536}", "invalid");
    expect(API_POST, ports, "{'port':80,'protocol':''}", "invalid");
    expect(API_POST, ports, "{'domain':'a b.example'}", "invalid");
    expect(API_DELETE, "/v1/vms/web/ports?port=053&protocol=udp", "",
           "{'port':53,'protocol':'udp'}");
    expect(API_DELETE, "/v1/vms/web/ports?domain=A.example", "",
           "{'port':443,'domain':'a.example'}");
    expect(API_DELETE, "/v1/vms/web/ports?domain=", "", "invalid");
    expect(API_DELETE, "/v1/vms/web/ports?protocol=icmp", "", "invalid");
}

Test(requests, a_number_in_a_query_is_only_digits)
{
    static const char *const wrong[] = {"", "+1", "-1", "1x", "100001", "18446744073709551617"};
    char target[TEXT_MAX];
    for (size_t i = 0; i < sizeof(wrong) / sizeof(wrong[0]); i++) {
        (void)snprintf(target, sizeof(target), "/v1/vms/web/logs?tail=%s", wrong[i]);
        expect(API_GET, target, "", "invalid");
    }
    expect(API_GET, "/v1/vms/web/logs?tail=100000&follow=1&tail=x", "",
           "{'follow':true,'tail':100000}");
    expect(API_GET, "/v1/report", "", "{}");
    expect(API_GET, "/v1/nodes/n1/journal", "", "{'lines':200}");
    expect(API_GET, "/v1/nodes/n1/journal?lines=0", "", "invalid");
}

Test(requests, images_the_trash_logins_and_restores)
{
    expect(API_PUT, "/v1/images/a.1?sha256=" HASH "&firmware=uefi&boot=unchecked", "",
           "{'sha256':'" HASH "','firmware':'uefi'}");
    expect(API_PUT, "/v1/images/a?sha256=01", "", "invalid");
    expect(API_PUT, "/v1/images/a?firmware=efi", "", "invalid");
    expect(API_PUT, "/v1/images/a?boot=checked", "", "invalid");
    expect(API_POST, "/v1/trash/web/restore?node=n1", "{'name':''}", "{'node':'n1'}");
    expect(API_POST, "/v1/trash/web/restore", "{'name':'A'}", "invalid");
    expect(API_POST, "/v1/trash/web/restore", "[[[[[[[[[[]]]]]]]]]]", "too_big");
    expect(API_DELETE, "/v1/trash/web?node=", "", "invalid");
    expect(API_POST, "/v1/vms/web/login", "{'public_key':'k'}", "{'public_key':'k'}");
    expect(API_POST, "/v1/vms/web/password", "{'password_hash':'$6$a'}",
           "{'password_hash':'$6$a'}");
    expect(API_POST, "/v1/vms/web/password", "{'password_hash':'$6$a:b'}", "invalid");
    expect(API_POST, "/v1/vms/web/password", "{}", "invalid");
    expect(API_POST, "/v1/backup-places/k/verify", "{" ID ",'share':true}", "{'share':true}");
    expect(API_POST, "/v1/backup-places/k/verify", "{" ID ",'share':1}", "invalid");
    expect(API_POST, "/v1/backup-places/k/extend-locks", "{" ID "}", "invalid");
    expect(API_POST, "/v1/backup-places/k/extend-locks", "{" ID ",'seconds':400000000}", "invalid");
    expect(API_POST, "/v1/backup-places/k/expire", "{" ID ",'s3_key_id':'a','s3_secret':'b'}",
           "invalid");
    expect(API_POST, "/v1/backup-places/k/repair", "{" ID ",'s3_key_id':'a','s3_secret':'b'}",
           "{'s3_key_id':'a','s3_secret':'b'}");
    expect(API_POST, "/v1/backup-places/k/verify-limit", "{'limit_bytes':-1}", "invalid");
    expect(API_POST, "/v1/restores", "{" ID ",'backup':'" HASH "'}", "{'backup':'" HASH "'}");
    expect(API_POST, "/v1/vms/web/recovery-points/x/restore", "{" ID ",'node':'n2'}",
           "{'node':'n2'}");
    expect(API_POST, "/v1/vms/web/recovery-points/x/restore", "{" ID "}", "invalid");
    expect(API_POST, "/v1/copies/web/recovery-points/x", "{" ID ",'step':'open'}",
           "{'step':'open'}");
    expect(API_POST, "/v1/copies/web/recovery-points/x", "{" ID ",'step':'write'}", "invalid");
    expect(API_POST, "/v1/vms/web/scrub", "{" ID ",'accept_damage':true}",
           "{'accept_damage':true}");
    expect(API_POST, "/v1/vms/web/scrub", "{" ID ",'accept_damage':1}", "invalid");
    expect(API_POST, "/v1/selftest/replica-boots", "{" ID ",'vm':'x','stamp':7}",
           "{'vm':'x','stamp':7}");
    expect(API_POST, "/v1/selftest/replica-boots", "{" ID ",'vm':'x','stamp':268435456}",
           "invalid");
    expect(API_POST, "/v1/copies/web/read", "{'first':7,'blocks':[1,2]}", "{'first':7}");
    expect(API_POST, "/v1/copies/web/read", "{'blocks':[-1]}", "invalid");
    expect(API_POST, "/v1/copies/web/read", "{'blocks':[0,1,2,3,4,5,6,7,8,9,0,1,2,3,4,5,6]}",
           "invalid");
    expect(API_POST, "/v1/copies/web/scrub", "{'age_ms':-1}", "invalid");
    expect(API_POST, "/v1/restores", "{" ID ",'backup':'0123'}", "invalid");
    expect(API_POST, "/v1/pool-restores", "{" ID ",'settings':'all','skip':['vpn']}",
           "{'settings':'all'}");
    expect(API_POST, "/v1/pool-restores", "{" ID ",'settings':'yes'}", "invalid");
    expect(API_POST, "/v1/pool-restores/preview", "{'skip':'vpn'}", "invalid");
    expect(API_POST, "/v1/vms/web/restore", "{" ID "}", "invalid");
}

Test(requests, a_malformed_name_in_the_path_is_refused_before_anything_is_looked_up)
{
    expect(API_POST, "/v1/nodes/N1.ppn/cordon", "{}", "{}");
    expect(API_POST, "/v1/nodes/n1/cordon", "{'force':true}", "invalid");
    expect(API_PUT, "/v1/nodes/n1/vlans", "{'vlans':[20,4094,20]}", "{}");
    expect(API_PUT, "/v1/nodes/n1/vlans", "{'vlans':[20,0]}", "invalid");
    expect(API_PUT, "/v1/nodes/n1/vlans", "{'vlans':['20']}", "invalid");
    expect(API_PUT, "/v1/nodes/n1/vlans", "{}", "invalid");
    expect(API_POST, "/v1/joins/a%20b/deny", "", "invalid");
    expect(API_GET, "/v1/vms/a%20b/console", "", "invalid");
    expect(API_DELETE, "/v1/trash/a%20b", "", "invalid");
    expect(API_DELETE, "/v1/images/UPPER", "", "invalid");
}

/* The router refuses a parameter that its row does not list, so the table would never see it. */
Test(requests, each_parameter_is_in_its_route_and_can_be_explained)
{
    size_t count;
    const struct api_route *routes = api_routes(&count);
    for (const struct api_route *route = routes; route < routes + count; route++) {
        for (const struct api_field *row = node_action_of(route)->parameters;
             row != NULL && row->value.key != NULL; row++) {
            cr_expect(route->query != NULL && strstr(route->query, row->value.key) != NULL);
            cr_expect(row->value.type <= PPN_FIELD_NUMBER || row->value.rule != NULL, "%s",
                      row->value.key);
        }
    }
}
