// SPDX-License-Identifier: ISC
#include "node/reach/domains_text.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/model/publication.h"
#include "lib/os/os_address.h"

/* A connection takes 32 KiB: 64 MiB for all of them. One client may have a quarter of the
 * connections. With IPv6, a whole /64 counts as one client. Without client-fin, a client that
 * vanished would keep its place for the hour of a tunnel after the VM has closed. */
static const char head[] = "global\n"
                           "  maxconn 2000\n"
                           "  hard-stop-after 24h\n"
                           "defaults\n"
                           "  timeout connect 5s\n"
                           "  timeout client 1m\n"
                           "  timeout client-fin 30s\n"
                           "  timeout http-request 10s\n"
                           "  timeout server 15m\n"
                           "  timeout tunnel 1h\n"
                           "backend clients\n"
                           "  stick-table type ipv6 size 10k expire 2h store conn_cur\n";

static const char only_challenges[] =
    " { method GET } { path_reg ^/[.]well-known/acme-challenge/[A-Za-z0-9_-]+$ }";

static void begin(FILE *out, const char *name, const char *mode, int fd)
{
    (void)fprintf(out,
                  "frontend %s\n"
                  "  mode %s\n"
                  "  bind fd@%d\n"
                  "  tcp-request connection track-sc0 src,ipmask(32,64) table clients\n"
                  "  tcp-request connection reject if { sc0_conn_cur gt 500 }\n",
                  name, mode, fd);
}

static void add_servers(FILE *out, const struct node_domain *domains, uint32_t count)
{
    for (uint32_t i = 0; i < count; i++) {
        struct ppn_endpoint vm = {.port = PPN_PORT_HTTPS};
        char https[OS_ENDPOINT_TEXT], http[OS_ENDPOINT_TEXT];
        memcpy(vm.address, domains[i].address, sizeof(vm.address));
        os_endpoint_text(&vm, https);
        vm.port = domains[i].internal ? PPN_PORT_ACME : PPN_PORT_HTTP;
        os_endpoint_text(&vm, http);
        if (!domains[i].internal)
            (void)fprintf(out, "backend https-%s\n  mode tcp\n  server vm %s\n", domains[i].name,
                          https);
        (void)fprintf(out, "backend http-%s\n  mode http\n  server vm %s\n", domains[i].name, http);
    }
}

char *node_domains_text(const struct node_domain *domains, uint32_t count, const char *bridge,
                        size_t *size)
{
    char *text = NULL;
    FILE *out = open_memstream(&text, size);
    if (out == NULL)
        return NULL;
    (void)fputs(head, out);
    begin(out, "https", "tcp", NODE_DOMAINS_HTTPS_FD);
    (void)fputs("  tcp-request inspect-delay 5s\n"
                "  tcp-request content accept if { req.ssl_hello_type 1 }\n",
                out);
    for (uint32_t i = 0; i < count; i++) {
        if (!domains[i].internal)
            (void)fprintf(out, "  use_backend https-%s if { req.ssl_sni -i %s }\n", domains[i].name,
                          domains[i].name);
    }
    if (bridge != NULL)
        (void)fputs("  default_backend bridge\n", out);
    begin(out, "http", "http", NODE_DOMAINS_HTTP_FD);
    /* With HTTP/2, one connection could carry a hundred streams, each with its own memory. */
    (void)fputs("  option disable-h2-upgrade\n", out);
    for (uint32_t i = 0; i < count; i++)
        (void)fprintf(out, "  use_backend http-%s if { req.hdr(host),field(1,:) -i %s }%s\n",
                      domains[i].name, domains[i].name, domains[i].internal ? only_challenges : "");
    (void)fputs("  default_backend unknown\n"
                "backend unknown\n  mode http\n  http-request deny deny_status 404\n",
                out);
    if (bridge != NULL)
        (void)fprintf(out, "backend bridge\n  mode tcp\n  server bridge unix@%s send-proxy-v2\n",
                      bridge);
    add_servers(out, domains, count);
    if (fclose(out) == 0)
        return text;
    free(text);
    return NULL;
}
