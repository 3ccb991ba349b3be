// SPDX-License-Identifier: ISC

/* Shows the daemon's problems, and the checks that have passed. By itself it checks only what the
 * daemon cannot: the DNS, whose lookups block, the clock, which its sandbox hides, and the
 * prerequisites of a daemon that does not answer. */

#include <arpa/inet.h>
#include <netdb.h>
#include <netinet/in.h>
#include <stdlib.h>
#include <string.h>

#include "lib/model/rights.h"
#include "cli/common/cli_advice.h"
#include "cli/common/cli_device.h"
#include "cli/common/cli_print.h"
#include "cli/node/doctor_dns.h"
#include "cli/node/doctor_hardware.h"
#include "cli/node/problem_words.h"
#include "cli/sign/cli_admin.h"
#include "lib/host/os_release.h"
#include "ppn_version.h"
#include "services/problem/core/judge.h"
#include "services/problem/json/problem_json.h"

struct doctor {
    struct cli *cli;
    struct problem_subject self;
    struct problem_list own; /* what this program has found */
    json_t *findings;
    int64_t left_out;
};

/* ---- the checks of this program ---- */

/* NetworkManager names itself in the first line. */
static bool network_manager_writes_resolv_conf(void)
{
    char line[256];
    FILE *file = fopen("/etc/resolv.conf", "re");
    if (file == NULL)
        return false;
    bool named = fgets(line, sizeof(line), file) != NULL && strstr(line, "NetworkManager") != NULL;
    (void)fclose(file);
    return named;
}

/* Tests DNS with the name of this machine, which PPN's DNS server knows. */
static void check_names(struct doctor *doctor, const json_t *self)
{
    char name[PPN_NAME_MAX + 8];
    const char *address = cli_text(self, "address");
    const struct addrinfo hints = {.ai_family = AF_INET6, .ai_socktype = SOCK_DGRAM};
    struct addrinfo *found = NULL;
    uint8_t wanted[16];
    if ((cli_take_rights(self) & PPN_RIGHT_RENTED) != 0 ||
        inet_pton(AF_INET6, address, wanted) != 1)
        return;
    (void)snprintf(name, sizeof(name), "%s.ppn", cli_text(self, "name"));
    (void)setenv("RES_OPTIONS", "timeout:1 attempts:1", 1);
    bool right = getaddrinfo(name, NULL, &hints, &found) == 0 &&
                 memcmp(&((const struct sockaddr_in6 *)(const void *)found->ai_addr)->sin6_addr,
                        wanted, sizeof(wanted)) == 0;
    if (found != NULL)
        freeaddrinfo(found);
    struct problem_lookups lookups = {
        .address = address,
        .finds_own_name = right,
        .has_network_manager = network_manager_writes_resolv_conf(),
        .caught_name = cli_range_catches_public_names(address) ? CLI_PUBLIC_NAME : NULL};
    problem_judge_lookups(&doctor->own, &doctor->self, &lookups);
}

static void check_domain(struct doctor *doctor, const json_t *port)
{
    const char *domain = cli_text(port, "domain"), *node = cli_text(port, "node");
    struct ppn_request_id id = {0};
    if (domain[0] == '\0' || cli_text(port, "vm")[0] == '\0' || node[0] == '\0')
        return; /* where no machine answers, the daemon says so */
    if (cli_flag(port, "internal"))
        return; /* the daemon checks its records */
    bool has_id = ppn_request_id_parse(cli_text(port, "vm_id"), &id) == PPN_OK;
    struct problem_domain facts = {
        .vm = problem_subject(has_id ? &id : NULL, sizeof(id), cli_text(port, "vm")),
        .name = domain,
        .node = node,
        .leads_there = cli_domain_leads_to(domain, json_object_get(port, "addresses"))};
    facts.names_account = facts.leads_there && cli_domain_names_account(domain);
    problem_judge_domain(&doctor->own, &facts);
}

static void check_dns(struct doctor *doctor)
{
    json_auto_t *nodes = cli_fetch_list(doctor->cli, "/v1/nodes");
    json_auto_t *ports = cli_fetch_list(doctor->cli, "/v1/ports");
    /* On PPN OS nobody logs in to use the names. */
    for (size_t i = 0; !host_runs_os() && i < json_array_size(nodes); i++) {
        if (cli_flag(json_array_get(nodes, i), "self"))
            check_names(doctor, json_array_get(nodes, i));
    }
    for (size_t i = 0; i < json_array_size(ports); i++)
        check_domain(doctor, json_array_get(ports, i));
}

static void check_daemon(struct doctor *doctor, const json_t *status)
{
    const char *version = cli_text(status, "version");
    doctor->self = problem_subject(NULL, 0, cli_text(status, "name"));
    PROBLEM_ADD(&doctor->own, DAEMON_ANSWERS, &doctor->self, version);
    if (strcmp(version, PPN_VERSION) != 0)
        PROBLEM_ADD(&doctor->own, OTHER_DAEMON, &doctor->self, version, PPN_VERSION);
    if (strcmp(cli_text(status, "phase"), "member") == 0)
        PROBLEM_ADD(&doctor->own, MEMBER, &doctor->self, cli_text(status, "network"));
}

/* ---- the findings ---- */

static void take_problems(struct doctor *doctor, const json_t *problems)
{
    for (size_t i = 0; i < json_array_size(problems); i++)
        (void)json_array_append_new(doctor->findings,
                                    problem_json_finding(json_array_get(problems, i)));
}

static void take_status(struct doctor *doctor, const json_t *status)
{
    const json_t *findings = json_object_get(status, "findings");
    for (size_t i = 0; i < json_array_size(findings); i++) {
        if (strcmp(cli_text(json_array_get(findings, i), "severity"), "ok") == 0)
            (void)json_array_append(doctor->findings, json_array_get(findings, i));
    }
    take_problems(doctor, json_object_get(status, "problems"));
    take_problems(doctor, json_object_get(status, "implied_problems"));
    doctor->left_out = cli_number(status, "problems_left_out", 0);
}

static void check_here(struct doctor *doctor)
{
    struct api_client_failure failure;
    struct api_client_call call = {.method = API_GET, .target = "/v1/status"};
    char *text = NULL;
    bool answers = api_client_do(cli_api(doctor->cli), &call, &text, &failure) == PPN_OK;
    json_auto_t *status = answers ? json_loads(text, 0, NULL) : NULL;
    free(text);
    if (answers) {
        check_daemon(doctor, status);
        check_dns(doctor);
    } else {
        PROBLEM_ADD(&doctor->own, DAEMON_UNREACHABLE, &doctor->self, failure.failure.text)->advice =
            failure.failure.advice;
    }
    if (json_object_get(status, "problems") != NULL) {
        take_status(doctor, status);
    } else {
        struct host_prerequisites found = host_prerequisites(host_runs_os());
        problem_judge_prerequisites(&doctor->own, &doctor->self, &found);
    }
    problem_judge_clock(&doctor->own, &doctor->self, host_clock());
    for (uint32_t i = 0; i < doctor->own.count; i++) {
        json_auto_t *problem = problem_json(&doctor->own.items[i]);
        (void)json_array_append_new(doctor->findings, problem_json_finding(problem));
    }
}

static int check_there(struct doctor *doctor, const char *node)
{
    char target[API_TARGET_MAX];
    int code = CLI_OK;
    if (!cli_target(target, sizeof(target), "nodes", node, "/checks"))
        return cli_usage(doctor->cli, "give the name of a machine");
    json_auto_t *answer = cli_call(doctor->cli, API_GET, target, NULL, NULL, &code);
    (void)json_array_extend(doctor->findings, json_object_get(answer, "findings"));
    return code;
}

/* Prints the findings of one severity, unless JSON is wanted, and returns their number. */
static size_t show(const struct doctor *doctor, const char *severity, const char *mark,
                   enum cli_colour colour)
{
    struct cli *cli = doctor->cli;
    size_t count = 0;
    for (size_t i = 0; i < json_array_size(doctor->findings); i++) {
        const json_t *finding = json_array_get(doctor->findings, i);
        char text[CLI_ADVISED_MAX], fix[CLI_ADVISED_MAX];
        if (strcmp(cli_text(finding, "severity"), severity) != 0)
            continue;
        count++;
        if (cli->json)
            continue;
        cli_problem_words(cli, finding, text, fix);
        (void)printf("%s%s%s %s\n", cli_colour(cli, colour), mark, cli_colour(cli, CLI_PLAIN), text);
        if (fix[0] != '\0')
            (void)printf("    %s\n", fix);
    }
    return count;
}

/* The worst comes last, where a terminal or a small screen still shows it. Returns its number. */
static size_t show_all(const struct doctor *doctor)
{
    (void)show(doctor, "ok", "✓", CLI_GREEN);
    (void)show(doctor, "hint", "!", CLI_YELLOW);
    return show(doctor, "problem", "✗", CLI_RED);
}

/* The report is what was asked for, so it succeeds whatever it says. */
static int report_hardware(struct cli *cli)
{
    char target[API_TARGET_MAX];
    int code = CLI_OK;
    if (cli->arg_count > 0 && !cli_target(target, sizeof(target), "nodes", cli->args[0], "/hardware"))
        return cli_usage(cli, "give the name of a machine");
    json_auto_t *report = cli->arg_count > 0 ? cli_call(cli, API_GET, target, NULL, NULL, &code)
                                             : cli_hardware_report(cli);
    if (report != NULL && cli->json) {
        cli_print_json(json_incref(report));
    } else if (report != NULL) {
        cli_hardware_print(json_object_get(report, "hardware"));
        (void)putchar('\n');
        (void)show_all(&(struct doctor){.cli = cli, .findings = json_object_get(report, "findings")});
    }
    return cli_finish(code);
}

static bool hardware;

static int cmd_doctor(struct cli *cli)
{
    if (cli_on_device(cli) && cli->arg_count == 0)
        return cli_usage(cli, "this computer is a device, so name the machine to check");
    if (hardware)
        return report_hardware(cli);
    int code = CLI_OK;
    json_auto_t *findings = json_array();
    struct doctor doctor = {.cli = cli, .findings = findings};
    if (cli->arg_count > 0)
        code = check_there(&doctor, cli->args[0]);
    else
        check_here(&doctor);
    problem_list_free(&doctor.own);
    size_t problems = show_all(&doctor);
    if (cli->json && code == CLI_OK)
        cli_print_json(json_pack("{si sO}", "schema", API_SCHEMA, "findings", findings));
    else if (doctor.left_out > 0)
        (void)printf("%lld more are not shown.\n", (long long)doctor.left_out);
    return cli_finish(problems > 0 ? CLI_PROBLEMS : code);
}

static const struct cli_option options[] = {
    {"--hardware", "print a hardware compatibility report, without serial numbers or addresses",
     .flag = &hardware},
    {0}};

CLI_COMMAND(cli_doctor, "doctor", "[NODE] [--hardware]",
            "Checks a machine for problems and explains how to fix them", .run = cmd_doctor,
            .options = options, .arguments = {0, 1, "/v1/nodes"},
            .examples = "ppn doctor\nppn doctor attic\nppn doctor --hardware >report.txt\n");
