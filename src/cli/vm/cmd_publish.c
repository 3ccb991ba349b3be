// SPDX-License-Identifier: ISC
#include <ctype.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "lib/base/json.h"
#include "lib/base/name.h"
#include "cli/common/cli.h"
#include "cli/common/cli_print.h"
#include "cli/common/cli_request.h"
#include "cli/common/cli_task.h"
#include "cli/sign/cli_effects.h"
#include "cli/vm/cli_publish.h"

enum { TARGET_MAX = 512, ACCOUNT_WAIT_S = 90 };

/* "http://" or "https://" for the usual web ports, else "". */
static const char *scheme(const json_t *port)
{
    int64_t inside = cli_number(port, "vm_port", 0);
    if (strcmp(cli_text(port, "protocol"), "tcp") != 0)
        return "";
    if (inside == 443 || inside == 8443)
        return "https://";
    return inside == 80 || inside == 8000 || inside == 8080 ? "http://" : "";
}

/* "http://192.168.1.5:8080", of the first address or of all. */
static void where(const json_t *port, bool all, char *text, size_t capacity)
{
    const json_t *address;
    size_t index, size = 0;
    text[0] = '\0';
    if (cli_text(port, "domain")[0] != '\0') {
        (void)snprintf(text, capacity, "https://%s%s", cli_text(port, "domain"),
                       cli_flag(port, "internal") ? " (internal)" : "");
        return;
    }
    json_array_foreach(json_object_get(port, "addresses"), index, address)
    {
        const char *ip = json_string_value(address);
        bool ipv6 = ip != NULL && strchr(ip, ':') != NULL;
        if (ip == NULL || (index > 0 && !all) || size + 1 >= capacity)
            return;
        int length = snprintf(text + size, capacity - size, "%s%s%s%s%s:%lld", index > 0 ? " " : "",
                              scheme(port), ipv6 ? "[" : "", ip, ipv6 ? "]" : "",
                              (long long)cli_number(port, "port", 0));
        size += length > 0 ? (size_t)length : 0;
    }
}

bool cli_publish_set(const struct input_port *port, json_t *body)
{
    return json_object_update_new(body,
                                  json_pack("{s:i, s:i, s:s}", "port", port->port, "vm_port",
                                            port->vm_port, "protocol", port->udp ? "udp" : "tcp")) == 0;
}

bool cli_publish_parse(const char *text, json_t *body)
{
    struct input_port port;
    return input_published_port(ppn_slice(text, strlen(text)), &port) && cli_publish_set(&port, body);
}

int cli_publish_check_scope(struct cli *cli, const char *domain, bool internal, bool is_public)
{
    if (internal && is_public)
        return cli_usage(cli, "give either --internal or --public");
    if ((internal || is_public) && domain == NULL)
        return cli_usage(cli, "--internal and --public need --domain");
    return CLI_OK;
}

json_t *cli_publish_domain(const char *domain, bool internal, bool is_public)
{
    return json_pack("{s:s, s:o*}", "domain", domain, "internal",
                     internal || is_public ? json_boolean(internal) : NULL);
}

static void print_address_records(const json_t *port)
{
    const char *domain = cli_text(port, "domain");
    const json_t *address;
    size_t index;
    json_array_foreach(json_object_get(port, "addresses"), index, address)
    {
        const char *ip = json_string_value(address);
        (void)printf("  %s.  %s  %s\n", domain, strchr(ip, ':') != NULL ? "AAAA" : "A", ip);
    }
}

/* An app creates its account at the certificate authority once it has learnt of the domain. Returns
 * the domain's "setup" with that account, or without it if it does not come. */
static json_t *await_account(struct cli *cli, const json_t *port)
{
    struct cli_progress progress = {.cli = cli};
    json_t *setup = json_incref(json_object_get(port, "setup"));
    for (int i = 0; i < ACCOUNT_WAIT_S && cli_flag(setup, "awaits_account"); i++) {
        cli_progress_show(&progress, -1, "Waiting for the app's account at Let's Encrypt");
        (void)sleep(1);
        json_auto_t *ports = cli_fetch_list(cli, "/v1/ports");
        json_t *newer =
            json_object_get(ppn_json_item(ports, "domain", cli_text(port, "domain")), "setup");
        if (newer != NULL) {
            json_decref(setup);
            setup = json_incref(newer);
        }
    }
    cli_progress_clear(&progress);
    return setup;
}

static void explain_internal_domain(struct cli *cli, const char *vm, const json_t *port)
{
    const char *domain = cli_text(port, "domain"), *node = cli_text(port, "node");
    json_auto_t *setup = await_account(cli, port);
    const char *caa = cli_text(setup, "caa"), *office = cli_text(setup, "office_address");
    (void)printf("https://%s leads to %s, from the office and permitted devices only\n"
                 "%s forwards only the challenges for its certificate.\n\n"
                 "Where you manage the domain, set:\n",
                 domain, vm, node);
    print_address_records(port);
    (void)printf("  %s.  CAA  %s\n", domain,
                 caa[0] != '\0' ? caa : "0 issue \"letsencrypt.org; accounturi=ACCOUNT\"");
    (void)printf("The CAA record keeps the provider of %s from getting a certificate.\n", node);

    if (cli_flag(setup, "awaits_account"))
        (void)printf("The app has no ACCOUNT yet. Check that it can reach the internet, and repeat "
                     "this command.\n");
    else if (caa[0] == '\0')
        (void)printf("ACCOUNT is the URL of the ACME account of the web server in %s, which must "
                     "answer HTTP challenges on port %d.\n",
                     vm, PPN_PORT_ACME);
    (void)printf("\nFor office PCs, add this entry to your router or the office's DNS server:\n"
                 "  %s  A  %s\n",
                 domain, office[0] != '\0' ? office : "(the VM's address on the LAN)");
    if (cli_text(setup, "renewal_problem")[0] != '\0')
        (void)fprintf(stderr, "It cannot get a certificate yet, because %s\n",
                      cli_text(setup, "renewal_problem"));
}

/* Prints the steps for the owner of the domain. */
static void explain_domain(const char *vm, const json_t *port)
{
    const char *domain = cli_text(port, "domain");
    (void)printf("https://%s leads to %s, through %s\n\nWhere you manage the domain, set:\n",
                 domain, vm, cli_text(port, "node"));
    print_address_records(port);
    (void)printf("\nThen the web server in %s can get a certificate. Once it has one, also set "
                 "this record, so that nobody\n"
                 "else can get one, not even the provider of %s:\n"
                 "  %s.  CAA  0 issue \"letsencrypt.org; accounturi=ACCOUNT\"\n\n"
                 "ACCOUNT is the URL that one of these prints in the VM:\n"
                 "  sudo grep -r '\"location\"' /var/lib/caddy --include=*.json "
                 "--exclude-dir='*staging*'   # Caddy\n"
                 "  sudo certbot show_account   # certbot\n",
                 vm, cli_text(port, "node"), domain);
}

void cli_publish_report(struct cli *cli, const char *vm, const json_t *port)
{
    char at[512];
    where(port, false, at, sizeof(at));
    if (cli_flag(port, "internal"))
        explain_internal_domain(cli, vm, port);
    else if (cli_text(port, "domain")[0] != '\0')
        explain_domain(vm, port);
    else
        (void)printf("%s answers at %s%s\n", vm, at,
                     cli_flag(port, "lan_only") ? " in this network" : "");
    if (cli_text(port, "problem")[0] != '\0')
        (void)fprintf(stderr, "It does not answer yet: %s\n", cli_text(port, "problem"));
    cli_warn_leased_signer(cli);
}

/* "replace" is sent only after a refusal, because 0.6.0 does not know the field. */
int cli_publish(struct cli *cli, const char *vm, json_t *body, bool yes)
{
    char target[TARGET_MAX], *text = NULL;
    json_auto_t *request = body;
    struct api_client_call call = {.method = API_POST, .target = target, .body = request};
    struct api_client_failure failure = {};
    if (!cli_target(target, sizeof(target), "vms", vm, "/ports"))
        return cli_usage(cli, "the name is too long");

    enum ppn_error error = cli_request(cli, &call, &text, &failure);
    if (error != PPN_OK && failure.failure.advice.cause == PPN_CAUSE_PORT_PUBLISHED) {
        int code = cli_confirm(cli, yes, "%s. Replace it?", failure.failure.text);
        if (code != CLI_OK)
            return code;
        (void)json_object_set_new(request, "replace", json_true());
        error = cli_request(cli, &call, &text, &failure);
    }
    if (error != PPN_OK)
        return cli_request_failed(cli, &call, &failure);

    json_auto_t *answer = json_loads(text, 0, NULL);
    if (cli->json) {
        (void)fputs(text, stdout);
    } else {
        cli_copy_warning(answer);
        cli_publish_report(cli, vm, json_object_get(answer, "port"));
    }
    free(text);
    return CLI_OK;
}

void cli_publish_show(const struct cli *cli, const json_t *ports, const json_t *vm)
{
    const json_t *port;
    size_t index;
    json_array_foreach(ports, index, port)
    {
        char at[512];
        if (strcmp(cli_text(port, "vm_id"), cli_text(vm, "id")) != 0)
            continue;
        where(port, true, at, sizeof(at));
        if (cli_text(port, "problem")[0] != '\0')
            cli_fact(cli, "published", CLI_YELLOW, "%s (%s)", at, cli_text(port, "problem"));
        else
            cli_fact(cli, "published", CLI_PLAIN, "%s", at);
    }
}

static int list(struct cli *cli)
{
    static const char *const heads[] = {"VM", ">PORT", ">VM PORT", "BY", "ADDRESS", "NOTE"};
    struct cli_table table;
    json_t *answer, *port;
    size_t index;
    int code = cli_simple(cli, API_GET, "/v1/ports", NULL, &answer);
    if (answer == NULL)
        return code;
    const json_t *ports = json_object_get(answer, "ports");
    cli_table_init(&table, heads, sizeof(heads) / sizeof(heads[0]));
    json_array_foreach(ports, index, port)
    {
        char at[512];
        const char *vm = cli_text(port, "vm");
        where(port, true, at, sizeof(at));
        cli_cell(&table, CLI_BOLD, "%s", vm[0] != '\0' ? vm : cli_text(port, "vm_id"));
        cli_cell(&table, CLI_PLAIN, "%lld%s", (long long)cli_number(port, "port", 0),
                 strcmp(cli_text(port, "protocol"), "udp") == 0 ? "/udp" : "");
        cli_cell(&table, CLI_PLAIN, "%lld", (long long)cli_number(port, "vm_port", 0));
        cli_cell(&table, CLI_PLAIN, "%s", cli_text(port, "node"));
        cli_cell(&table, CLI_PLAIN, "%s", at);
        cli_cell(&table, CLI_YELLOW, "%s", cli_text(port, "problem"));
    }
    if (!cli->json && json_array_size(ports) > 0)
        cli_table_print(cli, &table, stdout);
    else
        free(table.cells);
    if (!cli->json && json_array_size(ports) == 0)
        (void)fprintf(stderr, "No port is published. To publish one: ppn publish VM 8080:80\n");
    json_decref(answer);
    return cli_finish(CLI_OK);
}

static const char *on, *domain;
static bool replaces, internal, is_public;

static int cmd_publish(struct cli *cli)
{
    int code = cli_publish_check_scope(cli, domain, internal, is_public);
    if (code != CLI_OK)
        return code;
    if (cli->arg_count == 0 && on == NULL && domain == NULL)
        return list(cli);
    if (!cli_arguments(cli, domain != NULL ? 1 : 2, domain != NULL ? 1 : INT16_MAX))
        return cli->exit;
    if (domain != NULL) {
        json_t *body = cli_publish_domain(domain, internal, is_public);
        if (on != NULL)
            (void)json_object_set_new(body, "node", json_string(on));
        return cli_finish(cli_publish(cli, cli->args[0], body, replaces));
    }
    for (int i = 1; i < cli->arg_count && code == CLI_OK; i++) {
        json_t *body = json_object();
        if (!cli_publish_parse(cli->args[i], body)) {
            json_decref(body);
            return cli_usage(cli, CLI_PUBLISH_USAGE);
        }
        if (on != NULL)
            (void)json_object_set_new(body, "node", json_string(on));
        code = cli_publish(cli, cli->args[0], body, replaces);
    }
    return cli_finish(code);
}

static const struct cli_option publish_options[] = {
    {"--on NODE",
     "open the port on all of NODE's addresses (default: give the VM an address on its machine's "
     "LAN)",
     .text = &on},
    {"--domain DOMAIN", "publish the VM's web server on the internet under this domain name",
     .text = &domain},
    {"--internal", "let only the office and permitted devices open the domain", .flag = &internal},
    {"--public", "make an internal domain public", .flag = &is_public},
    {"--yes", "do not ask if PORT already leads to another port of the VM", .flag = &replaces},
    {0}};

CLI_COMMAND(cli_publish_command, "publish",
            "[VM (PORT[:VMPORT][/udp]... | --domain DOMAIN) [OPTION]...]",
            "Makes a VM's port reachable, or lists the published ports", .run = cmd_publish,
            .options = publish_options, .arguments = {0, CLI_MANY, "/v1/vms"},
            .examples = "ppn publish web 8080:80\nppn publish web --domain shop.example.com\n"
                        "ppn publish vault --domain vault.example.com --internal\n");

static int cmd_unpublish(struct cli *cli)
{
    char target[TARGET_MAX], rest[PPN_DOMAIN_MAX + 64];
    json_t *answer = NULL, *body = json_object();
    char *what = cli->args[1];
    for (char *c = what; *c != '\0'; c++)
        *c = (char)tolower((unsigned char)*c); /* domains are not case-sensitive */
    bool is_domain = ppn_domain_valid(what);
    bool parsed = is_domain || cli_publish_parse(what, body);
    if (is_domain)
        (void)snprintf(rest, sizeof(rest), "/ports?domain=%s", what);
    else
        (void)snprintf(rest, sizeof(rest), "/ports?port=%lld&protocol=%s",
                       (long long)cli_number(body, "port", 0), cli_text(body, "protocol"));
    json_decref(body);
    if (!parsed || !cli_target(target, sizeof(target), "vms", cli->args[0], rest))
        return cli_usage(cli, "write ppn unpublish VM PORT, PORT/udp or DOMAIN");
    int code = cli_simple(cli, API_DELETE, target, NULL, &answer);
    if (code == CLI_OK && !cli->json)
        (void)printf("%s %s of %s is closed\n", is_domain ? "domain" : "port", what, cli->args[0]);
    json_decref(answer);
    return cli_finish(code);
}

CLI_COMMAND(cli_unpublish, "unpublish", "VM PORT[/udp] | VM DOMAIN",
            "Stops publishing a port or a domain", .run = cmd_unpublish,
            .arguments = {2, 2, "/v1/vms"}, .examples = "ppn unpublish web 8080\n");
