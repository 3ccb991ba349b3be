// SPDX-License-Identifier: ISC
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "cli/admin/cli_encryption.h"
#include "cli/admin/cli_revoked.h"
#include "cli/common/cli_print.h"
#include "cli/sign/cli_admin.h"
#include "cli/sign/cli_effects.h"

enum {
    TARGET_MAX = 512,
    OPTION_RENTED = CLI_LONG,
    OPTION_RELAY,
    OPTION_ROLE,
    OPTION_REPLACES,
    OPTION_LABEL,
    OPTION_USES,
    OPTION_TTL,
    OPTION_REASON,
    OPTION_KEY,
    OPTION_VMS,
    OPTION_PORTS,
    OPTION_INVITE,
    OPTION_LEASE,
    OPTION_YES
};

static const struct option plain_options[] = {CLI_COMMON_OPTIONS};

static bool holds_key(struct cli *cli)
{
    int code = CLI_OK;
    json_t *status = cli_call(cli, API_GET, "/v1/status", NULL, NULL, &code);
    bool holds = status == NULL || cli_flag(status, "admin");
    json_decref(status);
    return holds;
}

/* The commands use the fingerprint, because another machine may have the name by the time they are
 * typed. An admin key file must never be copied to a rented machine. */
static void print_commands(struct cli *cli, const json_t *joins)
{
    json_t *join;
    size_t index;
    bool keyless = cli->node == NULL && !holds_key(cli), away = false;
    if (keyless)
        (void)cli_on_rented(cli, &away);
    const char *host = away ? "HOST" : cli->node, *key = away ? "FILE" : cli->node_key;
    (void)fprintf(stderr,
                  "Compare the words with those that machine shows, then run its command%s (or the "
                  "same with deny):\n",
                  keyless ? " where the file of an admin key is" : "");
    json_array_foreach(joins, index, join)(void)
        fprintf(stderr, "  ppn%s%s%s%s admit %s%s   # %s\n", host != NULL ? " --node " : "",
                host != NULL ? host : "", host != NULL ? " --key " : "", host != NULL ? key : "",
                cli_text(join, "fingerprint"), keyless && !away ? " --key FILE" : "",
                cli_text(join, "name"));
    (void)fprintf(stderr, "A machine that you rent: add --rented.\n");
}

int cmd_joins(struct cli *cli, int argc, char **argv)
{
    static const char *const heads[] = {"NAME",  "FINGERPRINT", "WORDS", "FROM", ">WAITS",
                                        ">CPUS", ">MEMORY",     "KVM",   "NOTE"};
    struct cli_table table;
    json_t *answer, *join;
    size_t index;
    while (cli_getopt(cli, argc, argv, "h", plain_options) != -1)
        ;
    if (!cli_arguments(cli, argc, 0, 0))
        return cli->exit;
    int code = cli_simple(cli, API_GET, "/v1/joins", NULL, &answer);
    if (answer == NULL)
        return code;
    const json_t *joins = json_object_get(answer, "joins");
    cli_table_init(&table, heads, sizeof(heads) / sizeof(heads[0]));
    json_array_foreach(joins, index, join)
    {
        char age[CLI_TEXT_MAX], memory[CLI_TEXT_MAX];
        cli_age_text(cli_now_ms() - cli_number(join, "asked_unix_ms", 0), age);
        cli_size_text((uint64_t)cli_number(join, "memory_total_bytes", 0), memory);
        cli_cell(&table, CLI_BOLD, "%s", cli_text(join, "name"));
        cli_cell(&table, CLI_CYAN, "%s", cli_text(join, "fingerprint"));
        cli_cell(&table, CLI_PLAIN, "%s", cli_text(join, "words"));
        cli_cell(&table, CLI_PLAIN, "%s", cli_text(join, "address"));
        cli_cell(&table, CLI_PLAIN, "%s", age);
        cli_cell(&table, CLI_PLAIN, "%lld", (long long)cli_number(join, "cpus", 0));
        cli_cell(&table, CLI_PLAIN, "%s", memory);
        cli_cell(&table, CLI_PLAIN, "%s", cli_text(join, "kvm"));
        cli_cell(&table, CLI_YELLOW, "%s",
                 cli_flag(join, "lease_ended") ? "a member whose lease ended" : "");
    }
    if (!cli->json && json_array_size(joins) > 0) {
        cli_table_print(cli, &table, stdout);
        print_commands(cli, joins);
    } else {
        free(table.cells);
    }
    if (!cli->json && json_array_size(joins) == 0)
        (void)fprintf(stderr,
                      "Nobody is waiting yet; a machine asks again within a minute. It asks "
                      "with \"sudo ppn setup seed=HOST\".\n");
    json_decref(answer);
    return cli_finish(CLI_OK);
}

/* --role relay is the spelling of 0.1.0. */
static bool asks_relay(int letter)
{
    return letter == OPTION_RELAY || (letter == OPTION_ROLE && strcmp(optarg, "relay") == 0);
}

/* A body with optional "rights", "lease_seconds" and "labels". */
static int add_option(struct cli *cli, json_t *body, int letter)
{
    char *key, *value;
    uint32_t seconds;
    if (letter == OPTION_LEASE) {
        if (!cli_parse_seconds(optarg, &seconds) || seconds == 0 || seconds > API_LEASE_SECONDS_MAX)
            return cli_usage(cli, "--lease: a time from 1s to 3650d, for example 90d");
        (void)json_object_set_new(body, "lease_seconds", json_integer(seconds));
        return CLI_OK;
    }
    if (letter == OPTION_RENTED || asks_relay(letter)) {
        cli_add_right(body, letter == OPTION_RENTED ? PPN_RIGHT_RENTED : PPN_RIGHT_RELAY);
        return CLI_OK;
    }
    if (letter == OPTION_ROLE)
        return strcmp(optarg, "node") == 0 ? CLI_OK : cli_usage(cli, "--role: node or relay");
    if (!cli_split_pair(optarg, &key, &value))
        return cli_usage(cli, "--label: write KEY=VALUE");
    json_t *labels = json_object_get(body, "labels");
    if (labels == NULL) {
        labels = json_object();
        (void)json_object_set_new(body, "labels", labels);
    }
    return json_object_set_new(labels, key, json_string(value)) == 0 ? CLI_OK : CLI_USAGE;
}

static int decide(struct cli *cli, const char *who, const char *folder, const char *rest,
                  json_t *body, const char *done)
{
    char target[TARGET_MAX];
    json_t *answer;
    if (!cli_target(target, sizeof(target), folder, who, rest)) {
        json_decref(body);
        return cli_usage(cli, "the name is too long");
    }
    int code = cli_own_key(cli);
    if (code != CLI_OK) {
        json_decref(body);
        return code;
    }
    code = cli_simple(cli, API_POST, target, body, &answer);
    const json_t *node = json_object_get(answer, "node");
    if (answer != NULL && !cli->json) {
        const char *name = cli_text(node, "name");
        (void)printf("%s %s", name[0] != '\0' ? name : who, done);
        if (cli_text(node, "fingerprint")[0] != '\0')
            (void)printf(" (%s)", cli_text(node, "fingerprint"));
        (void)printf("\n");
    }
    json_decref(answer);
    return cli_finish(code);
}

/* Shows a living member and asks for confirmation, because a name may be mistyped or may now belong
 * to another machine. The node itself refuses an unknown name. */
static int confirm(struct cli *cli, const char *who, const char *question)
{
    json_t *node;
    size_t index;
    int code = CLI_OK;
    json_t *answer = cli_call(cli, API_GET, "/v1/nodes", NULL, NULL, &code);
    json_array_foreach(json_object_get(answer, "nodes"), index, node)
    {
        char seen[CLI_TEXT_MAX] = "now", typed[16] = "";
        const char *state = cli_text(node, "state");
        if (!cli_node_meant(node, who) ||
            (strcmp(state, "alive") != 0 && strcmp(state, "suspect") != 0))
            continue;
        if (!cli_flag(node, "self"))
            cli_age_text(cli_number(node, "seen_ms_ago", 0), seen);
        (void)fprintf(stderr, "%s (%s)%s is %s, last seen %s%s. %s", cli_text(node, "name"),
                      cli_text(node, "fingerprint"),
                      cli_flag(node, "self") && cli->tunnel == NULL ? ", this machine," : "", state,
                      seen, strcmp(seen, "now") == 0 ? "" : " ago", question);
        if (cli->json || isatty(STDIN_FILENO) != 1)
            (void)fprintf(stderr, "\nAdd --yes to do it anyway.\n");
        else if (fgets(typed, sizeof(typed), stdin) != NULL && (typed[0] == 'y' || typed[0] == 'Y'))
            break;
        code = CLI_REFUSED;
        break;
    }
    json_decref(answer);
    return code;
}

static int admit(struct cli *cli, const struct cli_keys *keys, const char *who, json_t *body)
{
    if (cli_signs_here(cli, keys))
        return cli_finish(cli_sign_admit(cli, keys, who, body));
    return decide(cli, who, "joins", "/admit", body, "is admitted");
}

/* The old machine is looked up first, because the new one may take its name. */
static int admit_instead(struct cli *cli, const struct cli_keys *keys, const char *who,
                         const char *replaces, json_t *body)
{
    struct cli_admin admin;
    struct ppn_node_id old;
    int code = cli_admin_open_log(cli, &admin);
    bool known = code == CLI_OK && admission_node_find(admin.log, replaces, &old);
    uint32_t rights = known ? admission_rights_last(admin.log, &old) : 0;
    cli_admin_close(&admin);
    if (code != CLI_OK) {
        json_decref(body);
        return code;
    }
    json_t *ports = cli_ports_before(cli);
    code = admit(cli, keys, who, body);
    cli_ports_name(cli, ports);
    if (code == CLI_OK)
        cli_warn_unseen_ports(cli, replaces);
    if (code == CLI_OK && known)
        cli_compare_replacement(cli, who, rights);
    return code;
}

int cmd_admit(struct cli *cli, int argc, char **argv)
{
    static const struct option options[] = {{"rented", no_argument, NULL, OPTION_RENTED},
                                            {"relay", no_argument, NULL, OPTION_RELAY},
                                            {"role", required_argument, NULL, OPTION_ROLE},
                                            {"label", required_argument, NULL, OPTION_LABEL},
                                            {"lease", required_argument, NULL, OPTION_LEASE},
                                            {"replaces", required_argument, NULL, OPTION_REPLACES},
                                            {"key", required_argument, NULL, OPTION_KEY},
                                            {"yes", no_argument, NULL, OPTION_YES},
                                            CLI_SIGNING_OPTIONS};
    const char *replaces = NULL;
    bool yes = false;
    struct cli_keys keys = {0};
    json_t *body = json_object();
    int letter, code = CLI_OK;
    while (code == CLI_OK && (letter = cli_getopt(cli, argc, argv, "h", options)) != -1) {
        if (letter == OPTION_KEY)
            code = cli_keys_add(cli, &keys, optarg) ? CLI_OK : CLI_USAGE;
        else if (letter == OPTION_REPLACES)
            (void)json_object_set_new(body, "replaces", json_string(replaces = optarg));
        else if (letter == OPTION_YES)
            yes = true;
        else if (asks_relay(letter)) /* separate, so a readmitted node keeps its other rights */
            (void)json_object_set_new(body, "relay", json_true());
        else
            code = add_option(cli, body, letter);
    }
    if (code != CLI_OK || !cli_arguments(cli, argc, 1, 1)) {
        json_decref(body);
        return code != CLI_OK ? code : cli->exit;
    }
    if (replaces != NULL && !yes)
        code = confirm(cli, replaces, "It loses the VMs that it asked for. Go on? [y/N] ");
    if (code != CLI_OK) {
        json_decref(body);
        return code;
    }
    const char *who = argv[optind];
    code = replaces != NULL ? admit_instead(cli, &keys, who, replaces, body)
                            : admit(cli, &keys, who, body);
    /* Only a person is worth the wait. */
    if (code == CLI_OK && !cli->json && isatty(STDERR_FILENO) == 1)
        cli_encryption_joined(cli, who);
    return code;
}

int cmd_deny(struct cli *cli, int argc, char **argv)
{
    static const struct option options[] = {{"key", required_argument, NULL, OPTION_KEY},
                                            CLI_SIGNING_OPTIONS};
    struct cli_keys keys = {0};
    while (cli_getopt(cli, argc, argv, "h", options) == OPTION_KEY) {
        if (!cli_keys_add(cli, &keys, optarg))
            return CLI_USAGE;
    }
    if (!cli_arguments(cli, argc, 1, 1))
        return cli->exit;
    int code = cli_signs_here(cli, &keys)
                   ? cli_finish(cli_sign_deny(cli, &keys, argv[optind]))
                   : decide(cli, argv[optind], "joins", "/deny", NULL, "is denied");
    if (code == CLI_OK && !cli->json)
        (void)fprintf(stderr, "That is permanent. If it was a mistake: \"sudo ppn-node --rejoin\" "
                              "there gives it a new identity, with which it asks again.\n");
    return code;
}

/* Revokes with the key of this node. A dry run comes first, so that no VM is ended if the
 * revocation would be refused. */
static int revoke_by_node(struct cli *cli, const char *who, const char *vms, const char *reason)
{
    char target[TARGET_MAX];
    if (!cli_target(target, sizeof(target), "nodes", who, "/revoke"))
        return cli_usage(cli, "the name is too long");
    int code = cli_own_key(cli);
    if (code == CLI_OK)
        json_decref(
            cli_call(cli, API_POST, target, json_pack("{s:b}", "dry_run", true), NULL, &code));
    if (code == CLI_OK)
        code = cli_settle_vms(cli, who, vms);
    if (code != CLI_OK)
        return code;
    json_t *body = json_object();
    if (reason[0] != '\0')
        (void)json_object_set_new(body, "reason", json_string(reason));
    return decide(cli, who, "nodes", "/revoke", body, "is revoked; its identity cannot join again");
}

int cmd_revoke(struct cli *cli, int argc, char **argv)
{
    static const struct option options[] = {{"reason", required_argument, NULL, OPTION_REASON},
                                            {"key", required_argument, NULL, OPTION_KEY},
                                            {"vms", required_argument, NULL, OPTION_VMS},
                                            {"ports", required_argument, NULL, OPTION_PORTS},
                                            {"invite", required_argument, NULL, OPTION_INVITE},
                                            {"yes", no_argument, NULL, OPTION_YES},
                                            CLI_SIGNING_OPTIONS};
    const char *reason = "", *vms = NULL, *invite = NULL, *ports = NULL;
    bool yes = isatty(STDIN_FILENO) != 1;
    struct cli_keys keys = {0};
    int letter;
    while ((letter = cli_getopt(cli, argc, argv, "h", options)) != -1) {
        reason = letter == OPTION_REASON ? optarg : reason;
        vms = letter == OPTION_VMS ? optarg : vms;
        ports = letter == OPTION_PORTS ? optarg : ports;
        invite = letter == OPTION_INVITE ? optarg : invite;
        yes = yes || letter == OPTION_YES;
        if (letter == OPTION_KEY && !cli_keys_add(cli, &keys, optarg))
            return CLI_USAGE;
    }
    if (!cli_arguments(cli, argc, invite == NULL, invite == NULL))
        return cli->exit;
    if (invite != NULL && vms != NULL)
        return cli_usage(cli, "--vms is for members, not for an invite");
    if (invite != NULL)
        return cli_finish(cli_close_invite(cli, &keys, invite, reason));
    if (vms != NULL && strcmp(vms, "keep") != 0 && strcmp(vms, "stop") != 0 &&
        strcmp(vms, "kill") != 0)
        return cli_usage(cli, "--vms: keep, stop or kill, not \"%s\"", vms);
    if (ports != NULL && strcmp(ports, "keep") != 0 && strcmp(ports, "close") != 0)
        return cli_usage(cli, "--ports: keep or close");
    if (vms == NULL)
        cli_warn_unseen(cli, argv[optind]);
    int code =
        yes || cli->json ? CLI_OK : confirm(cli, argv[optind], "Remove it permanently? [y/N] ");
    if (code != CLI_OK)
        return code;
    struct cli_revoked revoked = cli_revoked_before(cli, argv[optind]);
    code = cli_signs_here(cli, &keys) ? cli_sign_revoke(cli, &keys, argv[optind], vms, reason)
                                      : revoke_by_node(cli, argv[optind], vms, reason);
    return cli_finish(cli_revoked_after(cli, &revoked, code, ports, !yes));
}

static int invite_option(struct cli *cli, json_t *body, int letter)
{
    uint32_t number;
    if (letter == OPTION_USES) {
        if (!cli_parse_count(optarg, 1, API_INVITE_USES_MAX, &number))
            return cli_usage(cli, "--uses: a number from 1 to %d", API_INVITE_USES_MAX);
        (void)json_object_set_new(body, "uses", json_integer(number));
        return CLI_OK;
    }
    if (letter == OPTION_TTL) {
        if (!cli_parse_seconds(optarg, &number) || number == 0 || number > API_TTL_SECONDS_MAX)
            return cli_usage(cli, "--ttl: a time from 1s to 30d, for example 1h");
        (void)json_object_set_new(body, "ttl_seconds", json_integer(number));
        return CLI_OK;
    }
    return add_option(cli, body, letter);
}

int cmd_invite(struct cli *cli, int argc, char **argv)
{
    static const struct option options[] = {{"uses", required_argument, NULL, OPTION_USES},
                                            {"ttl", required_argument, NULL, OPTION_TTL},
                                            {"rented", no_argument, NULL, OPTION_RENTED},
                                            {"relay", no_argument, NULL, OPTION_RELAY},
                                            {"role", required_argument, NULL, OPTION_ROLE},
                                            {"label", required_argument, NULL, OPTION_LABEL},
                                            {"lease", required_argument, NULL, OPTION_LEASE},
                                            {"key", required_argument, NULL, OPTION_KEY},
                                            CLI_SIGNING_OPTIONS};
    json_t *answer = NULL, *body = json_object();
    struct cli_keys keys = {0};
    int letter, code = CLI_OK;
    while (code == CLI_OK && (letter = cli_getopt(cli, argc, argv, "h", options)) != -1) {
        if (letter == OPTION_KEY)
            code = cli_keys_add(cli, &keys, optarg) ? CLI_OK : CLI_USAGE;
        else
            code = invite_option(cli, body, letter);
    }
    if (code != CLI_OK || !cli_arguments(cli, argc, 0, 0)) {
        json_decref(body);
        return code != CLI_OK ? code : cli->exit;
    }
    if (cli_signs_here(cli, &keys)) {
        code = cli_sign_invite(cli, &keys, body, &answer);
    } else if ((code = cli_own_key(cli)) == CLI_OK) {
        code = cli_simple(cli, API_POST, "/v1/invites", body, &answer);
    } else {
        json_decref(body);
    }
    if (answer != NULL && !cli->json) {
        char left[CLI_TEXT_MAX];
        cli_age_text(cli_number(answer, "expires_unix_ms", 0) - cli_now_ms(), left);
        (void)printf("%s\n", cli_text(answer, "token"));
        (void)fflush(stdout);
        (void)fprintf(stderr,
                      "Invite %s, valid for %lld use%s and %s. Anyone who has it can join: send it "
                      "privately. On the other machine save it in a file that only root can read, "
                      "then: sudo ppn setup token=@FILE, or by hand: ppn-node --token @FILE\n",
                      cli_text(answer, "id"), (long long)cli_number(answer, "uses", 1),
                      cli_number(answer, "uses", 1) == 1 ? "" : "s", left);
    }
    json_decref(answer);
    return cli_finish(code);
}
