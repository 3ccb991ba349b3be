// SPDX-License-Identifier: ISC
#include <criterion/criterion.h>
#include <string.h>

#include "cli/app/up_needs.h"

Test(up_needs, a_server_is_open_only_if_the_firewall_lets_the_vm_reach_it)
{
    static const struct {
        struct app_compose_server server;
        const char *vm;
        enum up_reach reach;
        const char *words;
    } cases[] = {
#define SHARE(...) {__VA_ARGS__, .is_share = true}
#define RULE(text) "{\"outbound\": [\"192.168.9.9\", \"" text "\"]}"
        {SHARE("10.0.0.2", 445), "{}", UP_REACH_CLOSED, "(--outbound 10.0.0.2:445) or a LAN"},
        {SHARE("10.0.0.2", 445), RULE("10.0.0.2:445"), UP_REACH_OPEN, ""},
        {SHARE("10.0.0.2", 445), RULE("10.0.0.0/24"), UP_REACH_OPEN, ""},
        {SHARE("10.0.0.2", 445), RULE("10.0.0.2:80"), UP_REACH_CLOSED, "10.0.0.2:445"},
        {SHARE("10.0.0.2", 0), RULE("10.0.0.2:2049"), UP_REACH_CLOSED, "(--outbound 10.0.0.2)"},
        {SHARE("10.0.0.2", 445), "{\"lan\": true}", UP_REACH_OPEN, ""},
        {SHARE("10.0.0.2", 445), "{\"vlan\": 20}", UP_REACH_OPEN, ""},
        {SHARE("203.0.113.2", 445), "{}", UP_REACH_OPEN, ""},
        {SHARE("203.0.113.2", 445), "{\"no_internet\": true}", UP_REACH_CLOSED, "203.0.113.2:445"},
        {SHARE("127.0.0.1", 2049), "{}", UP_REACH_OPEN, ""},
        {SHARE("files.ppn", 445), "{}", UP_REACH_OPEN, ""},
        {SHARE("nas", 445), "{}", UP_REACH_CLOSED, "write its IPv4 address"},
        {SHARE("nas.lan", 445), "{\"outbound\": [\"10.0.0.2:445\"]}", UP_REACH_OPEN, ""},
        {SHARE("nas.lan", 445), "{\"outbound\": [\"10.0.0.2:80\"]}", UP_REACH_CLOSED, ":445"},
        {SHARE("nas.example.org", 445), "{}", UP_REACH_UNKNOWN, "if nas.example.org is on"},
        {{.host = "registry.example.org", .port = 443}, "{}", UP_REACH_OPEN, ""},
        {{.host = "0.0.0.0", .port = 24224}, "{}", UP_REACH_OPEN, ""},
        {{.host = "172.17.0.1", .port = 24224}, "{}", UP_REACH_OPEN, ""},
        {{.host = "[::1]:514", .port = 514}, "{}", UP_REACH_OPEN, ""},
        {{.host = "localhost", .port = 5000}, "{}", UP_REACH_OPEN, ""}};
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        json_auto_t *vm = json_loads(cases[i].vm, 0, NULL);
        struct ppn_failure why = {};
        cr_assert_not_null(vm);
        cr_expect(up_needs_reach(&cases[i].server, vm, &why) == cases[i].reach &&
                      strstr(why.text, cases[i].words) != NULL,
                  "%s with %s: %s", cases[i].server.host, cases[i].vm, why.text);
    }
}
