// SPDX-License-Identifier: ISC
#include <criterion/criterion.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/random.h"
#include "node/reach/caa.h"
#include "node/reach/domains_text.h"
#include "node/vms/publication.h"
#include "vm/core/vm_internal.h"
#include "vm/core/vm_report.h"
#include "vm/json/vm_json.h"

#define ACCOUNT "https://ca.test/acct/1"

static const struct ppn_publication public_domain = {
    .vm = {{1}}, .node = {{1}}, .port = 443, .vm_port = 443, .domain = "a.test"};
static const struct ppn_publication internal_domain = {
    .vm = {{1}}, .node = {{1}}, .port = 80, .vm_port = PPN_PORT_ACME, .domain = "a.test"};

static void add(struct node_caa *caa, const char *tag, const char *value)
{
    char data[512] = {0, (char)strlen(tag)};
    int size = snprintf(data + 2, sizeof(data) - 2, "%s%s", tag, value);
    node_caa_add(caa, ppn_slice(data, 2 + (size_t)size));
}

static bool protects(const char *tag, const char *value, const char *second_value)
{
    struct node_caa caa = {};
    add(&caa, tag, value);
    if (second_value != NULL)
        add(&caa, "issue", second_value);
    return node_caa_protects(&caa, ACCOUNT);
}

Test(internal_domain, caa_records_must_allow_this_account_and_no_unnamed_one)
{
    cr_expect(protects("issue", "ca.test; accounturi=" ACCOUNT, NULL));
    cr_expect(protects("ISSUE", " ca.test ;a=b;\taccounturi = " ACCOUNT " ; c=d", ";"));
    cr_expect(protects("issue", "ca.test; accounturi=" ACCOUNT, "ca.test; accounturi=other"));
    cr_expect_not(protects("issue", "ca.test; accounturi=" ACCOUNT, "other.test"));
    cr_expect_not(protects("issue", "ca.test; accounturi=" ACCOUNT "0", NULL));
    cr_expect_not(protects("issue", "ca.test; noaccounturi=" ACCOUNT, NULL));
    cr_expect_not(protects("issue", "; accounturi=" ACCOUNT, NULL));
    cr_expect_not(protects("issuewild", "ca.test; accounturi=" ACCOUNT, NULL));
    cr_expect_not(node_caa_protects(&(struct node_caa){}, ""));
}

Test(internal_domain, the_printed_record_protects_exactly_its_account)
{
    static const char letters[] = "abzAZ09-._:/";
    struct ppn_random dice;
    ppn_random_init(&dice, 108);
    for (int round = 0; round < 1000; round++) {
        char account[PPN_ACME_ACCOUNT_MAX + 1] = "https://", record[NODE_CAA_RECORD_TEXT];
        size_t size = 9 + ppn_random_below(&dice, PPN_ACME_ACCOUNT_MAX - 8);
        struct node_caa caa = {};
        for (size_t i = 8; i < size; i++)
            account[i] = letters[ppn_random_below(&dice, sizeof(letters) - 1)];
        cr_assert(ppn_acme_account_valid(account));

        node_caa_record(account, record);
        *strrchr(record, '"') = '\0';
        add(&caa, "issue", strchr(record, '"') + 1);
        cr_assert(node_caa_protects(&caa, account), "%s", record);
        account[size - 1] = '\0';
        cr_assert_not(node_caa_protects(&caa, account));
    }
}

Test(internal_domain, a_guest_cannot_add_to_the_record)
{
    struct vm_report_reader reader = {};
    struct vm_app_report report;
    cr_assert(
        vm_report_read(&reader, "internal\nhttps runner\nacme " ACCOUNT "\napp ok\n", &report));
    cr_expect(report.https.internal && report.https.server == PPN_HTTPS_RUNNER);
    cr_expect_str_eq(report.https.account, ACCOUNT);
    cr_assert(vm_report_read(&reader, "acme " ACCOUNT "\"; a=b\napp ok\n", &report));
    cr_expect(!report.https.internal && report.https.server == PPN_HTTPS_UNKNOWN);
    cr_expect_str_empty(report.https.account);
}

Test(internal_domain, haproxy_forwards_only_challenges)
{
    const struct node_domain domain = {"a.test", {[10] = 0xff, 0xff, 198, 18, 1, 2}, true};
    size_t size;
    char *text = node_domains_text(&domain, 1, NULL, &size);
    cr_expect_null(strstr(text, "https-a.test"));
    cr_expect_not_null(strstr(text, "-i a.test } { method GET } { path_reg ^/[.]well-known/"));
    cr_expect_not_null(strstr(text, "server vm 198.18.1.2:402\n"));
    free(text);
}

Test(internal_domain, it_conflicts_with_any_other_public_way_to_its_web_server)
{
    struct ppn_publication other = public_domain;
    cr_expect_not(ppn_publication_contradicts(&other, &internal_domain), "it replaces that one");
    other.domain[0] = 'b';
    cr_expect(ppn_publication_contradicts(&other, &internal_domain));
    other = (struct ppn_publication){.vm = {{1}}, .node = {{2}}, .port = 8443, .vm_port = 443};
    cr_expect(ppn_publication_contradicts(&internal_domain, &other));
    other.vm.bytes[0]++;
    cr_expect_not(ppn_publication_contradicts(&internal_domain, &other), "another VM");
    other = (struct ppn_publication){.vm = {{1}}, .port = 443, .vm_port = 443};
    cr_expect_not(ppn_publication_contradicts(&internal_domain, &other), "the office");
}

Test(internal_domain, it_replaces_the_public_domain_on_all_machines)
{
    static struct vm_record record;
    struct ppn_publication elsewhere = public_domain;
    elsewhere.node.bytes[0]++;
    cr_assert(vm_publish(&record, &public_domain) == PPN_OK &&
              vm_publish(&record, &elsewhere) == PPN_OK);
    cr_assert_eq(record.config.publication_count, 2);
    cr_assert_eq(vm_publish(&record, &internal_domain), PPN_OK);
    cr_assert_eq(record.config.publication_count, 1);
    cr_expect(ppn_publication_is_internal(&record.config.publications[0]));
    cr_expect_eq(vm_unpublish(&record, &public_domain), PPN_OK, "its name is enough");
}

Test(internal_domain, an_older_config_does_not_make_it_public_again)
{
    static struct ppn_vm_config config = {.publication_count = 4};
    for (uint32_t i = 0; i < config.publication_count; i++)
        config.publications[i] = public_domain;
    config.publications[1].node.bytes[0]++;
    config.publications[2].domain[0] = 'b';
    config.publications[3] = (struct ppn_publication){.vm = {{1}}, .port = 22, .vm_port = 22};

    node_publication_keep_internal(&config, &public_domain);
    cr_assert_eq(config.publication_count, 4);
    for (int round = 0; round < 2; round++) {
        node_publication_keep_internal(&config, &internal_domain);
        cr_assert_eq(config.publication_count, 2);
        cr_expect_eq(config.publications[0].port, 22);
        cr_expect(ppn_publication_is_internal(&config.publications[1]));
    }
}

Test(internal_domain, a_backup_does_not_list_it_among_the_public_ones)
{
    static struct ppn_vm_config config = {.publication_count = 1}, read;
    char text[PPN_PUBLICATION_TEXT], domain[PPN_DOMAIN_MAX + 1];
    config.publications[0] = internal_domain;
    json_auto_t *record = vm_config_to_json(&config), *backup = vm_config_to_backup_json(&config);
    cr_expect_eq(json_array_size(json_object_get(record, "published")), 1);
    cr_expect_eq(json_array_size(json_object_get(backup, "published")), 0);

    (void)!vm_config_from_json(backup, &read, NULL); /* its other fields are empty */
    cr_assert_eq(read.publication_count, 1);
    ppn_publication_text(&read.publications[0], text);
    cr_assert(ppn_internal_domain_parse(text, domain));
    cr_expect_str_eq(domain, "a.test");
    cr_expect_not(ppn_domain_valid(text) || ppn_internal_domain_parse("a.test", domain));
}
