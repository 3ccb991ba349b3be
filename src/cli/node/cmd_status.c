// SPDX-License-Identifier: ISC
#include <string.h>

#include "cli/common/cli.h"
#include "cli/common/cli_print.h"
#include "cli/node/cmd_what_if.h"
#include "cli/node/problem_words.h"

/* Such as "ppn joins", or on PPN OS what stands for that. It lasts to the end of the caller's block. */
#define STEP_WORDS(cli, ...) step_words(cli, PPN_NEXT(__VA_ARGS__), (char[CLI_ADVISED_MAX]){0})

static const char *step_words(struct cli *cli, struct ppn_advice advice, char *out)
{
    char command[PPN_STEP_TEXT];
    (void)ppn_step_text(&advice.next, PPN_READER_SHELL, command);
    return cli_advised(cli, command, &advice, out);
}

static void print_problem(struct cli *cli, const char *label, enum cli_colour colour,
                          const json_t *problem)
{
    char text[CLI_ADVISED_MAX], fix[CLI_ADVISED_MAX];
    cli_problem_words(cli, problem, text, fix);
    cli_fact(cli, label, colour, "%s", text);
    if (fix[0] != '\0')
        cli_fact(cli, "", CLI_PLAIN, "%s", fix);
}

static void print_repeated(struct cli *cli, unsigned count)
{
    if (count > 0)
        cli_fact(cli, "warning", CLI_YELLOW, "%u more of the same kind; see %s", count,
                 STEP_WORDS(cli, DOCTOR));
}

/* The screen of PPN OS has few lines, and the errors come first. So that they stay on it, hints are
 * only counted, and so are warnings that repeat a code. Each stopped destination is shown, because
 * there are at most two, and each needs its own fix. */
static void print_problems(struct cli *cli, const json_t *problems)
{
    unsigned hints = 0, repeated = 0;
    const char *last_warning = "";
    for (size_t i = 0; i < json_array_size(problems); i++) {
        const json_t *problem = json_array_get(problems, i);
        const char *code = cli_text(problem, "code"), *severity = cli_text(problem, "severity");
        /* These have lines of their own. */
        if (strcmp(code, "node-problem") == 0 || strcmp(code, "not-a-member") == 0 ||
            strcmp(code, "what-if") == 0)
            continue;
        if (strcmp(severity, "error") == 0) {
            print_problem(cli, "ALARM", CLI_RED, problem);
        } else if (strcmp(severity, "warning") != 0) {
            hints++;
        } else if (strcmp(code, last_warning) == 0 && strcmp(code, "backups-stopped") != 0) {
            repeated++;
        } else {
            print_repeated(cli, repeated);
            repeated = 0;
            print_problem(cli, "warning", CLI_YELLOW, problem);
            last_warning = code;
        }
    }
    print_repeated(cli, repeated);
    if (hints > 0)
        cli_fact(cli, "hints", CLI_PLAIN, "%u; see %s", hints, STEP_WORDS(cli, DOCTOR));
}

static void print_status(struct cli *cli, const json_t *status)
{
    char up[CLI_TEXT_MAX];
    const char *network = cli_text(status, "network"), *phase = cli_text(status, "phase");
    cli_age_text(cli_number(status, "uptime_ms", 0), up);
    cli_fact(cli, "pool", CLI_BOLD, "%s", network[0] != '\0' ? network : "none yet");
    cli_fact(cli, "node", CLI_PLAIN, "%s (%s)%s", cli_text(status, "name"),
             cli_text(status, "fingerprint"),
             cli_flag(status, "admin") ? ", holds the admin key" : "");
    cli_fact(cli, "phase", strcmp(phase, "member") == 0 ? CLI_GREEN : CLI_YELLOW, "%s",
             CLI_ADVISED(cli, status, "phase"));
    if (cli_text(status, "words")[0] != '\0')
        cli_fact(cli, "words", CLI_BOLD, "%s  (on a member, %s must show the same)",
                 cli_text(status, "words"), STEP_WORDS(cli, LIST_JOINS));
    cli_fact(cli, "mesh", strcmp(cli_text(status, "mesh"), "plain") == 0 ? CLI_RED : CLI_PLAIN,
             "%s%s%s %s", cli_text(status, "mesh"),
             strcmp(cli_text(status, "mesh"), "plain") == 0 ? " (NOT ENCRYPTED)" : "",
             cli_text(status, "interface")[0] != '\0' ? "," : "", cli_text(status, "interface"));
    if (cli_text(status, "address")[0] != '\0')
        cli_fact(cli, "address", CLI_PLAIN, "%s, port %lld", cli_text(status, "address"),
                 (long long)cli_number(status, "listen_port", 0));
    cli_fact(cli, "nodes", CLI_PLAIN, "%lld alive, %lld suspect, %lld dead",
             (long long)cli_number(status, "nodes_alive", 0),
             (long long)cli_number(status, "nodes_suspect", 0),
             (long long)cli_number(status, "nodes_dead", 0));
    cli_fact(cli, "VMs here", CLI_PLAIN, "%lld, %lld running",
             (long long)cli_number(status, "vms_here", 0),
             (long long)cli_number(status, "vms_running_here", 0));
    cli_fact(cli, "log", CLI_PLAIN, "%lld entries, head %.16s",
             (long long)cli_number(status, "log_entries", 0), cli_text(status, "log_head"));
    const json_t *relay = json_object_get(status, "relay");
    if (relay != NULL) {
        cli_fact(cli, "relay", CLI_PLAIN,
                 "%lld of %lld nodes use it, %lld MiB forwarded, port %lld",
                 (long long)cli_number(relay, "mailboxes", 0),
                 (long long)cli_number(relay, "members", 0),
                 (long long)cli_number(relay, "forwarded_bytes", 0) / (1 << 20),
                 (long long)cli_number(relay, "port", 0));
        if (cli_number(relay, "tcp_port", 0) > 0)
            cli_fact(cli, "", CLI_PLAIN, "%lld connections over TCP %lld",
                     (long long)cli_number(relay, "tcp_connections", 0),
                     (long long)cli_number(relay, "tcp_port", 0));
        else
            cli_fact(cli, "", CLI_YELLOW,
                     "no TCP port, so machines without UDP cannot use it (see the log)");
    }
    if (cli_flag(status, "udp_blocked"))
        cli_fact(cli, "UDP", CLI_YELLOW, "blocked by this network: relays are reached over TCP");
    if (cli_flag(status, "no_recovery"))
        cli_fact(cli, "recovery", CLI_YELLOW,
                 "none: if you lose the only admin key, you cannot add or remove machines; see %s",
                 STEP_WORDS(cli, DOCTOR));
    cli_fact(cli, "version", CLI_PLAIN, "%s, up %s", cli_text(status, "version"), up);
    if (cli_flag(status, "cordoned"))
        cli_fact(cli, "cordoned", CLI_YELLOW, "accepts no new VMs until you run: %s",
                 STEP_WORDS(cli, UNCORDON, cli_text(status, "name")));
    print_problems(cli, json_object_get(status, "problems"));
    if (cli_text(status, "problem")[0] != '\0')
        cli_fact(cli, "problem", CLI_RED, "%s", CLI_ADVISED(cli, status, "problem"));
}

static const char *conflict;

static int dismiss_conflict(struct cli *cli)
{
    char target[API_TARGET_MAX];
    json_auto_t *answer = NULL;
    if (conflict[0] == '\0' || !cli_target(target, sizeof(target), "conflicts", conflict, ""))
        return cli_usage(cli, "--dismiss needs the ID that the problem shows");

    int code = cli_simple(cli, API_DELETE, target, NULL, &answer);
    if (code == CLI_OK && !cli->json)
        (void)puts("The conflict is dismissed.");
    return cli_finish(code);
}

static int cmd_status(struct cli *cli)
{
    if (conflict != NULL)
        return dismiss_conflict(cli);

    json_auto_t *answer = NULL;
    int code = cli_simple(cli, API_GET, "/v1/status", NULL, &answer);
    if (answer != NULL && !cli->json)
        print_status(cli, answer);
    if (!cli->json && strcmp(cli_text(answer, "phase"), "member") == 0)
        cli_what_if_sentence(cli);
    return cli_finish(code);
}

static const struct cli_option status_options[] = {
    {"--dismiss ID", "stop reporting a conflict between two changes of a setting",
     .text = &conflict},
    {}};

CLI_COMMAND(cli_status, "status", "[--dismiss ID]", "Shows this machine's status and any problems",
            .run = cmd_status, .options = status_options, .examples = "ppn status\n");
