// SPDX-License-Identifier: ISC
#include "node/reach/domains_text.h"

#include <criterion/criterion.h>
#include <stdlib.h>
#include <string.h>

#include "lib/model/publication.h"

static const struct node_domain domains[] = {
    {"shop.example.com", {[10] = 0xff, 0xff, 198, 18, 1, 2}, false},
    {"www.test", {0xfd, [15] = 3}, false}};

static char *text;
static size_t size;

static bool has(const char *words)
{
    return strstr(text, words) != NULL;
}

Test(domains, each_leads_to_its_vm)
{
    text = node_domains_text(domains, 2, "/run/ppn/bridge.sock", &size);
    cr_assert_not_null(text);
    cr_expect_eq(size, strlen(text));
    cr_expect(has("  use_backend https-shop.example.com if { req.ssl_sni -i shop.example.com }\n"));
    cr_expect(has("backend https-shop.example.com\n  mode tcp\n  server vm 198.18.1.2:443\n"));
    cr_expect(has("backend http-www.test\n  mode http\n  server vm [fd00::3]:80\n"));
    cr_expect(has("  server bridge unix@/run/ppn/bridge.sock send-proxy-v2\n"));
    free(text);
}

Test(domains, without_a_relay_other_names_lead_nowhere)
{
    text = node_domains_text(domains, 1, NULL, &size);
    cr_assert_not_null(text);
    cr_expect_not(has("bridge"));
    free(text);
}

Test(domains, a_client_has_no_more_than_its_share)
{
    text = node_domains_text(domains, 1, NULL, &size);
    cr_assert_not_null(text);
    cr_expect(has("track-sc0 src,ipmask(32,64) table clients\n"), "a /64 of IPv6 is one client");
    cr_expect(has("  option disable-h2-upgrade\n"), "one connection has one request");
    cr_expect(has("  timeout http-request 10s\n"), "whoever sends a byte a minute is cut off");
    free(text);
}

Test(domains, names)
{
    char longest[PPN_DOMAIN_MAX + 2];
    static const char *const good[] = {"a.b", "shop.example.com", "xn--bcher-kva.example", "1.2.a"};
    static const char *const bad[] = {"",      "shop",  "a..b", ".a.b",  "a.b.",        "A.b",
                                      "a b.c", "a.b\n", "-a.b", "a_b.c", "192.168.1.1", "a.b }"};
    for (size_t i = 0; i < sizeof(good) / sizeof(good[0]); i++)
        cr_expect(ppn_domain_valid(good[i]), "%s", good[i]);
    for (size_t i = 0; i < sizeof(bad) / sizeof(bad[0]); i++)
        cr_expect_not(ppn_domain_valid(bad[i]), "%s", bad[i]);
    for (size_t i = 0; i <= PPN_DOMAIN_MAX; i++)
        longest[i] = i % 2 == 0 ? 'a' : '.';
    longest[PPN_DOMAIN_MAX] = '\0';
    cr_expect(ppn_domain_valid(longest));
    memcpy(longest + PPN_DOMAIN_MAX, "a", 2);
    cr_expect_not(ppn_domain_valid(longest));
}

Test(domains, what_excludes_what)
{
    struct ppn_publication shop = {
        .vm = {{1}}, .node = {{7}}, .port = 443, .vm_port = 443, .domain = "shop.test"};
    struct ppn_publication other = shop, port = {.vm = {{1}}, .node = {{7}}, .port = 80};
    other.vm.bytes[0] = 2;
    cr_expect_not(ppn_publication_contradicts(&shop, &shop), "the same again");
    cr_expect(ppn_publication_contradicts(&shop, &other), "another VM");
    other.node.bytes[0] = 8;
    cr_expect(ppn_publication_contradicts(&shop, &other), "another VM at another machine");
    (void)ppn_text_copy(other.domain, sizeof(other.domain), "www.test");
    other.node.bytes[0] = 7;
    cr_expect_not(ppn_publication_contradicts(&shop, &other), "another domain");
    cr_expect(ppn_publication_contradicts(&port, &shop), "domains need port 80");
    port.udp = true;
    cr_expect_not(ppn_publication_contradicts(&port, &shop));
    port.udp = false;
    port.port = 8080;
    cr_expect_not(ppn_publication_contradicts(&port, &shop));
}
