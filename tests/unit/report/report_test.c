// SPDX-License-Identifier: ISC
#include "services/report/report.h"

#include <criterion/criterion.h>

/* The texts use ' for ". */
static json_t *parse(const char *text)
{
    char *copy = strdup(text);
    for (char *quote = copy; (quote = strchr(quote, '\'')) != NULL;)
        *quote = '"';
    json_t *json = json_loads(copy, 0, NULL);
    cr_assert_not_null(json, "%s", copy);
    free(copy);
    return json;
}

static void expect_part(const struct report_sources *sources, const char *key, const char *wanted)
{
    json_auto_t *report = report_make(sources);
    json_auto_t *expected = parse(wanted);
    char *text = json_dumps(report, 0);
    cr_expect(json_equal(json_object_get(report, key), expected), "%s", text);
    free(text);
}

Test(report, copies_only_listed_fields_of_the_right_type)
{
    json_auto_t *vms =
        parse("[{'name':'files','vcpus':2,'data_disks':[5],'user':'root','tags':['disk'],"
              "'state':'not a code','thin':{'a':1},'sync':[[1]],'reason':7,'later':1},3]");
    expect_part(&(struct report_sources){.vms = vms}, "vms",
                "[{'name':'vm-1','vcpus':2,'data_disks':[5]},{}]");
}

Test(report, leaves_out_what_a_guest_says)
{
    json_auto_t *people = parse("[{'name':'mark'}]");
    json_auto_t *status = parse(
        "{'problems':[{'code':'app-problem','text':'the file is open','values':{'cause':'x'}}],"
        "'implied_problems':[{'code':'names','text':'ask mark','subject':{'type':'pool'}}]}");
    expect_part(&(struct report_sources){.status = status, .people = people}, "problems",
                "[{'code':'app-problem','subject':{}},"
                "{'code':'names','text':'ask person-1','subject':{'type':'pool'}}]");
}

Test(report, a_machine_has_only_its_own_problems)
{
    json_auto_t *nodes =
        parse("[{'name':'server','lines':['node=server',5],'findings':["
              "{'code':'a','severity':'hint','subject':{'type':'node','name':'server'}},"
              "{'code':'b','severity':'ok','subject':{'type':'node','name':'server'}},"
              "{'code':'c','severity':'problem','subject':{'type':'vm','name':'server'}}]}]");
    expect_part(&(struct report_sources){.nodes = nodes}, "machines",
                "[{'name':'node-1','missing':[],'log':['node=node-1'],'problems':["
                "{'code':'a','severity':'hint','subject':{'type':'node','name':'node-1'}}]}]");
}

Test(report, a_self_test_keeps_its_causes_and_says_what_it_did_not_measure)
{
    static const char text[] = "{'steps':[{'result':'failed','cause_code':'mtu'}],'machines':["
                               "{'large_packets':false,'large_packets_tested':false}]}";
    json_auto_t *result = parse(text);
    expect_part(&(struct report_sources){.selftest = result}, "selftest", text);
}

Test(report, a_self_test_may_name_a_machine_that_has_left)
{
    json_auto_t *result =
        parse("{'passed':false,'steps':[{'step':'boot','node':'server','text':'server "
              "failed'}],'machines':[{'node':'server','flush_ms':1.5}]}");
    expect_part(&(struct report_sources){.selftest = result}, "selftest",
                "{'passed':false,'steps':[{'step':'boot','node':'node-1','text':'node-1 failed'}],"
                "'machines':[{'node':'node-1','flush_ms':1.5}]}");
}
