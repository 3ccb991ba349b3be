// SPDX-License-Identifier: ISC
#include <stdlib.h>
#include <string.h>

#include "lib/model/arch.h"
#include "lib/base/name.h"
#include "lib/model/rights.h"
#include "cli/common/cli_advice.h"
#include "cli/common/cli_print.h"
#include "cli/sign/cli_admin.h"

enum { TARGET_MAX = 512, NOTE_MAX = 160 };

static void note(char text[static NOTE_MAX], const char *words)
{
    size_t size = strlen(text);
    (void)snprintf(text + size, NOTE_MAX - size, "%s%s", size > 0 ? ", " : "", words);
}

/* Notes how the rights differ from the default for an own or a rented machine. */
static void note_rights(char text[static NOTE_MAX], uint32_t rights)
{
    bool rented = (rights & PPN_RIGHT_RENTED) != 0, operates = (rights & PPN_RIGHT_OPERATE) != 0;
    if (rented)
        note(text, "rented");
    if ((rights & PPN_RIGHT_RELAY) != 0)
        note(text, "relay");
    if ((rights & PPN_RIGHT_HOST) == 0)
        note(text, "no host");
    if (operates == rented)
        note(text, operates ? "operates" : "no operator");
}

static bool is_sealed(const json_t *node)
{
    return strcmp(cli_text(json_object_get(node, "sealing"), "state"), "sealed") == 0;
}

static void gather_notes(const json_t *node, char text[static NOTE_MAX])
{
    char words[64], label[2 * PPN_NAME_MAX + 2];
    const char *key;
    json_t *value;
    text[0] = '\0';
    if (cli_flag(node, "self"))
        note(text, "this node");
    if (!ppn_arch_runs_vms(cli_text(node, "arch")))
        note(text, "runs no VMs");
    if (cli_flag(node, "cordoned"))
        note(text, "cordoned");
    if (json_object_get(node, "os") != NULL)
        note(text, "PPN OS");
    if (is_sealed(node))
        note(text, "sealed");
    note_rights(text, cli_take_rights(node));
    if (strcmp(cli_text(node, "power"), "battery") == 0) {
        (void)snprintf(words, sizeof(words), "battery %lld%%",
                       (long long)cli_number(node, "battery_percent", 0));
        note(text, words);
    }
    if (cli_flag(node, "throttled"))
        note(text, "throttled");
    if (cli_flag(node, "disk_failed"))
        note(text, "disk failed");
    if (cli_number(node, "lease_until_unix_ms", 0) > 0) {
        char left[CLI_TEXT_MAX];
        cli_age_text(cli_number(node, "lease_until_unix_ms", 0) - cli_now_ms(), left);
        (void)snprintf(words, sizeof(words), "lease %s", left);
        note(text, words);
    }
    json_object_foreach(json_object_get(node, "labels"), key, value)
    {
        (void)snprintf(label, sizeof(label), "%s=%s", key, json_string_value(value));
        note(text, label);
    }
    if (cli_text(node, "state_detail")[0] != '\0')
        note(text, cli_text(node, "state_detail"));
}

/* The levels "device" and "runs" sound good, but such a node can only emulate VMs. */
static const char *kvm_fault(const char *level)
{
    if (strcmp(level, "none") == 0)
        return "no";
    if (strcmp(level, "device") == 0)
        return "unproven";
    return strcmp(level, "runs") == 0 ? "too slow" : level;
}

static void add_node(struct cli_table *table, const json_t *node)
{
    char free_text[CLI_TEXT_MAX], total[CLI_TEXT_MAX], seen[CLI_TEXT_MAX] = "", notes[NOTE_MAX];
    const char *state = cli_text(node, "state"), *kvm = cli_text(node, "kvm");
    bool kvm_good = strcmp(kvm, "fast") == 0 || strcmp(kvm, "boots") == 0;
    cli_size_text((uint64_t)cli_number(node, "memory_free_bytes", 0), free_text);
    cli_size_text((uint64_t)cli_number(node, "memory_total_bytes", 0), total);
    if (cli_number(node, "seen_ms_ago", -1) >= 0)
        cli_age_text(cli_number(node, "seen_ms_ago", 0), seen);
    gather_notes(node, notes);
    cli_cell(table, CLI_BOLD, "%s", cli_text(node, "name"));
    cli_cell(table, cli_state_colour(state), "%s", state);
    if (!ppn_arch_runs_vms(cli_text(node, "arch")))
        cli_cell(table, CLI_PLAIN, "-");
    else
        cli_cell(table, kvm_good ? CLI_GREEN : CLI_YELLOW, "%s", kvm_good ? "yes" : kvm_fault(kvm));
    cli_cell(table, CLI_PLAIN, "%lld", (long long)cli_number(node, "cpus", 0));
    cli_cell(table, CLI_PLAIN, "%s/%s", free_text, total);
    cli_cell(table, CLI_PLAIN, "%lld", (long long)cli_number(node, "vm_count", 0));
    cli_cell(table, CLI_PLAIN, "%s", cli_text(node, "path"));
    cli_cell(table, CLI_PLAIN, "%s", seen);
    cli_cell(table, CLI_PLAIN, "%s", cli_text(node, "address"));
    cli_cell(table, CLI_DIM, "%s", notes);
}

/* Empty for a sealed machine. */
static const char *why_unsealed(const json_t *nodes, size_t index)
{
    const json_t *node = json_array_get(nodes, index);
    return is_sealed(node) ? "" : cli_text(json_object_get(node, "sealing"), "cause");
}

/* The first index from `from` on with that cause, or the size of the list. */
static size_t next_with_cause(const json_t *nodes, size_t from, const char *cause)
{
    while (from < json_array_size(nodes) && strcmp(why_unsealed(nodes, from), cause) != 0)
        from++;
    return from;
}

/* A script that reads the table gets no further lines until the owner has sealed a machine. */
static void print_unsealed(const struct cli *cli, const json_t *nodes)
{
    const char *gap = "\n";
    bool wanted = cli->terminal;
    json_t *node;
    size_t index;
    json_array_foreach(nodes, index, node)
    {
        wanted |= cli_flag(json_object_get(node, "sealing"), "pinned");
    }
    json_array_foreach(nodes, index, node)
    {
        const char *cause = why_unsealed(nodes, index), *joint = " The same applies to ";
        if (!wanted || cause[0] == '\0' || next_with_cause(nodes, 0, cause) != index)
            continue;
        (void)printf("%s%s is not sealed: %s. Next: %s.", gap, cli_text(node, "name"), cause,
                     cli_text(json_object_get(node, "sealing"), "fix"));
        for (size_t other = index;
             (other = next_with_cause(nodes, other + 1, cause)) < json_array_size(nodes);
             joint = ", ")
            (void)printf("%s%s", joint, cli_text(json_array_get(nodes, other), "name"));
        (void)puts(joint[0] == ',' ? "." : "");
        gap = "";
    }
}

static int cmd_nodes(struct cli *cli)
{
    static const char *const heads[] = {"NAME", "STATE", "KVM",   ">CPUS",   ">MEMORY FREE",
                                        ">VMS", "PATH",  ">SEEN", "ADDRESS", "NOTE"};
    struct cli_table table;
    json_t *answer, *node;
    size_t index;
    int code = cli_simple(cli, API_GET, "/v1/nodes", NULL, &answer);
    if (answer == NULL)
        return code;
    const json_t *nodes = json_object_get(answer, "nodes");
    cli_table_init(&table, heads, sizeof(heads) / sizeof(heads[0]));
    json_array_foreach(nodes, index, node)
    {
        add_node(&table, node);
    }
    if (!cli->json && json_array_size(nodes) > 0)
        cli_table_print(cli, &table, stdout);
    else
        free(table.cells);
    if (!cli->json)
        print_unsealed(cli, nodes);
    if (!cli->json && json_array_size(nodes) == 0)
        (void)fprintf(stderr, "This machine is not in a pool yet; \"ppn status\" shows why.\n");
    if (!cli->json && cli->terminal && json_array_size(nodes) == 1)
        cli_advise(cli, stderr, PPN_NEXT(ENROLL),
                   "This is the only machine so far. To add another: {next}");
    json_decref(answer);
    return cli_finish(CLI_OK);
}

CLI_COMMAND(cli_nodes, "nodes", "", "Lists the machines (nodes) in the pool", .run = cmd_nodes,
            .examples = "ppn nodes\n");

static void line(const struct cli *cli, const char *name, const char *value)
{
    char clean[CLI_ADVISED_MAX];
    if (value[0] == '\0')
        return;
    (void)snprintf(clean, sizeof(clean), "%s", value);
    cli_clean(clean);
    (void)printf("%s%-10s%s %s\n", cli_colour(cli, CLI_DIM), name, cli_colour(cli, CLI_PLAIN),
                 clean);
}

static void milliseconds(int64_t us, char text[static CLI_TEXT_MAX])
{
    text[0] = '\0';
    if (us >= 0)
        (void)snprintf(text, CLI_TEXT_MAX, "%lld.%lld ms", (long long)(us / 1000),
                       (long long)(us % 1000 / 100));
}

static void percent(int64_t per_mille, char text[static CLI_TEXT_MAX])
{
    text[0] = '\0';
    if (per_mille >= 0)
        (void)snprintf(text, CLI_TEXT_MAX, "%lld.%lld %%", (long long)(per_mille / 10),
                       (long long)(per_mille % 10));
}

static void age_line(const struct cli *cli, const json_t *answer, const char *key, const char *name)
{
    char age[CLI_TEXT_MAX], text[CLI_TEXT_MAX + 8];
    int64_t ms = cli_number(answer, key, -1);
    if (ms < 0)
        return;
    cli_age_text(ms, age);
    (void)snprintf(text, sizeof(text), "%s%s", age, strcmp(age, "now") == 0 ? "" : " ago");
    line(cli, name, text);
}

/* Prints all candidate paths. */
static void print_candidates(const struct cli *cli, const json_t *candidates)
{
    static const char *const heads[] = {"TRIED",       "VIA",   "ENDPOINT",
                                        ">ROUND TRIP", ">LOSS", "RESULT"};
    struct cli_table table;
    size_t index;
    json_t *candidate;
    if (json_array_size(candidates) == 0)
        return;
    cli_table_init(&table, heads, sizeof(heads) / sizeof(heads[0]));
    json_array_foreach(candidates, index, candidate)
    {
        char rtt[CLI_TEXT_MAX], loss[CLI_TEXT_MAX];
        bool used = strcmp(cli_text(candidate, "state"), "used") == 0;
        milliseconds(cli_number(candidate, "round_trip_us", -1), rtt);
        percent(cli_number(candidate, "loss_per_mille", -1), loss);
        cli_cell(&table, used ? CLI_GREEN : CLI_PLAIN, "%s", cli_text(candidate, "path"));
        cli_cell(&table, CLI_PLAIN, "%s", cli_text(candidate, "relay"));
        cli_cell(&table, CLI_PLAIN, "%s", cli_text(candidate, "endpoint"));
        cli_cell(&table, CLI_PLAIN, "%s", rtt);
        cli_cell(&table, CLI_PLAIN, "%s", loss);
        cli_cell(&table, used ? CLI_GREEN : CLI_DIM, "%s", cli_text(candidate, "reason"));
    }
    (void)printf("\n");
    cli_table_print(cli, &table, stdout);
}

static int cmd_why(struct cli *cli)
{
    char target[TARGET_MAX], text[CLI_TEXT_MAX];
    json_t *answer;
    if (!cli_target(target, sizeof(target), "nodes", cli->args[0], "/path"))
        return cli_usage(cli, "the name is too long");
    int code = cli_simple(cli, API_GET, target, NULL, &answer);
    if (answer == NULL || cli->json)
        goto out;
    line(cli, "node", cli_text(answer, "node"));
    line(cli, "path", cli_text(answer, "path"));
    line(cli, "relay", cli_text(answer, "relay"));
    line(cli, "endpoint", cli_text(answer, "endpoint"));
    age_line(cli, answer, "since_ms_ago", "since");
    age_line(cli, answer, "handshake_ms_ago", "handshake");
    milliseconds(cli_number(answer, "round_trip_us", -1), text);
    line(cli, "round trip", text);
    percent(cli_number(answer, "loss_per_mille", -1), text);
    line(cli, "loss", text);
    if (cli_number(answer, "mtu", 0) > 0) {
        (void)snprintf(text, sizeof(text), "%lld bytes", (long long)cli_number(answer, "mtu", 0));
        line(cli, "mtu", text);
    }
    line(cli, "why", cli_text(answer, "reason"));
    line(cli, "to do", CLI_ADVISED(cli, answer, "advice"));
    print_candidates(cli, json_object_get(answer, "candidates"));
out:
    json_decref(answer);
    return cli_finish(code);
}

CLI_COMMAND(cli_why, "why", "NODE", "Shows the network path to a machine and why it was chosen",
            .run = cmd_why, .arguments = {1, 1, "/v1/nodes"}, .examples = "ppn why attic\n");

static int cordon(struct cli *cli, const char *rest, const char *done)
{
    char target[TARGET_MAX];
    json_auto_t *answer = NULL;
    if (!cli_target(target, sizeof(target), "nodes", cli->args[0], rest))
        return cli_usage(cli, "the name is too long");
    int code = cli_simple(cli, API_POST, target, NULL, &answer);
    if (answer != NULL && !cli->json)
        (void)printf("%s %s\n", cli->args[0], done);
    return cli_finish(code);
}

static int cmd_cordon(struct cli *cli)
{
    return cordon(cli, "/cordon", "accepts no new VMs");
}

CLI_COMMAND(cli_cordon, "cordon", "NODE", "Prevents new VMs from being placed on a machine",
            .run = cmd_cordon, .arguments = {1, 1, "/v1/nodes"}, .examples = "ppn cordon attic\n");

static int cmd_uncordon(struct cli *cli)
{
    return cordon(cli, "/uncordon", "takes new VMs again");
}

CLI_COMMAND(cli_uncordon, "uncordon", "NODE", "Allows new VMs to be placed on a machine again",
            .run = cmd_uncordon, .arguments = {1, 1, "/v1/nodes"},
            .examples = "ppn uncordon attic\n");

static int cmd_set(struct cli *cli)
{
    char *key, *value;
    json_auto_t *answer = NULL;
    for (int i = 0; i < cli->arg_count; i++) {
        if (!cli_split_pair(cli->args[i], &key, &value))
            return cli_usage(cli, "write KEY=VALUE, or KEY= to remove a label; to label another "
                                  "machine, run this command on it");
        (void)json_object_set_new(cli->body, key, value[0] ? json_string(value) : json_null());
    }
    int code = cli_simple(cli, API_PATCH, "/v1/labels", json_incref(cli->body), &answer);
    if (answer != NULL && !cli->json)
        (void)printf("labels of this machine changed\n");
    return cli_finish(code);
}

CLI_COMMAND(cli_label, "label", "KEY=VALUE...",
            "Sets labels on this machine; an empty value removes a label", .run = cmd_set,
            .arguments = {1, PPN_LABELS_MAX, NULL}, .examples = "ppn label disk=ssd\n");

CLI_COMMAND(cli_set, "set", "KEY=VALUE...", "Sets labels on this machine (an alias for label)",
            .run = cmd_set, .arguments = {1, PPN_LABELS_MAX, NULL}, .examples = "ppn set disk=\n");

static int cmd_rekey(struct cli *cli)
{
    json_auto_t *answer = NULL;
    int code = cli_simple(cli, API_POST, "/v1/rekey", NULL, &answer);
    if (answer != NULL && !cli->json)
        (void)printf("%s\n", cli_text(answer, "message"));
    return cli_finish(code);
}

CLI_COMMAND(cli_rekey, "rekey", "", "Replaces this machine's WireGuard key", .run = cmd_rekey,
            .examples = "ppn rekey\n");

static bool yes;

static int cmd_leave(struct cli *cli)
{
    json_auto_t *answer = NULL;
    if (!yes) {
        (void)fprintf(stderr, "ppn leave: this machine would leave the pool until ppn-node starts "
                              "again. Add --yes to do it.\n");
        return CLI_USAGE;
    }
    int code = cli_simple(cli, API_POST, "/v1/leave", NULL, &answer);
    if (answer != NULL && !cli->json)
        (void)printf("left\n");
    return cli_finish(code);
}

static const struct cli_option leave_options[] = {
    {"--yes", "confirm that you want to disconnect (required)", .flag = &yes}, {0}};

CLI_COMMAND(cli_leave, "leave", "--yes",
            "Disconnects this machine from the pool until ppn-node restarts", .run = cmd_leave,
            .options = leave_options, .examples = "ppn leave --yes\n");
