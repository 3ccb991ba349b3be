// SPDX-License-Identifier: ISC
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "lib/model/rights.h"
#include "cli/admin/cli_encryption.h"
#include "cli/admin/cli_encryption_offer.h"
#include "cli/admin/cli_revoked.h"
#include "cli/common/cli_advice.h"
#include "cli/common/cli_only_copies.h"
#include "cli/common/cli_print.h"
#include "cli/common/cli_task.h"
#include "cli/sign/cli_admin.h"
#include "cli/sign/cli_effects.h"

enum { TARGET_MAX = 512 };

static bool holds_key(struct cli *cli)
{
    int code = CLI_OK;
    json_auto_t *status = cli_call(cli, API_GET, "/v1/status", NULL, NULL, &code);
    return status == NULL || cli_flag(status, "admin");
}

/* The commands use the fingerprint, because another machine may have the name by the time they are
 * typed. An admin key file must never be copied to a rented machine. */
static void print_commands(struct cli *cli, const json_t *joins)
{
    static const struct {
        const char *option, *when;
    } choices[] = {{"", ""},
                   {" --rented", ", if somebody else provides it"},
                   {" --own", ", if it is your own machine"}};
    json_t *join;
    size_t index;
    bool keyless = cli->node == NULL && !holds_key(cli), away = false, any_inside = false;
    if (keyless)
        (void)cli_on_rented(cli, &away);
    const char *host = away ? "HOST" : cli->node, *key = away ? "FILE" : cli->node_key;
    (void)fprintf(stderr,
                  "Check that the new machine shows the same words, then run the command for it%s "
                  "(to reject it, replace admit with deny):\n",
                  keyless ? " on a computer that has an admin key file" : "");
    json_array_foreach(joins, index, join)
    {
        bool outside = cli_flag(join, "outside");
        any_inside |= !outside;
        for (size_t i = outside ? 1 : 0; i < (outside ? 3 : 1); i++)
            (void)fprintf(
                stderr, "  ppn%s%s%s%s admit %s%s%s   # %s%s\n", host != NULL ? " --node " : "",
                host != NULL ? host : "", host != NULL ? " --key " : "", host != NULL ? key : "",
                cli_text(join, "fingerprint"), choices[i].option,
                keyless && !away ? " --key FILE" : "", cli_text(join, "name"), choices[i].when);
    }
    if (any_inside)
        (void)fprintf(stderr, "For a rented machine, add --rented.\n");
}

static int cmd_joins(struct cli *cli)
{
    static const char *const heads[] = {"NAME",  "FINGERPRINT", "WORDS", "FROM", ">WAITS",
                                        ">CPUS", ">MEMORY",     "KVM",   "NOTE"};
    struct cli_table table;
    json_t *answer, *join;
    size_t index;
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
                 cli_flag(join, "lease_ended") ? "a member whose lease ended"
                 : cli_flag(join, "outside")   ? "outside your office"
                                               : "");
    }
    if (!cli->json && json_array_size(joins) > 0) {
        cli_table_print(cli, &table, stdout);
        print_commands(cli, joins);
    } else {
        free(table.cells);
    }
    if (!cli->json && json_array_size(joins) == 0)
        (void)fprintf(stderr,
                      "No machine is waiting yet; a machine repeats its request within a minute. "
                      "To send a request, run \"sudo ppn setup seed=HOST\" on the new machine.\n");
    json_decref(answer);
    return cli_finish(CLI_OK);
}

CLI_COMMAND(cli_joins, "joins", "", "Lists the machines that are waiting to join the pool",
            .run = cmd_joins, .examples = "ppn joins\n");

#define LEASE                                                                                      \
    CLI_TIME(1, API_LEASE_SECONDS_MAX), .key = "lease_seconds",                                    \
        .error = "--lease: a time from 1s to 3650d, for example 90d"

static int decide(struct cli *cli, const char *who, const char *folder, const char *rest,
                  json_t *body, const char *done)
{
    char target[TARGET_MAX];
    json_auto_t *answer = NULL;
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
    return cli_finish(code);
}

static bool is_online(const json_t *node)
{
    const char *state = cli_text(node, "state");
    return strcmp(state, "alive") == 0 || strcmp(state, "suspect") == 0;
}

/* Shows a living member and asks for confirmation, because a name may be mistyped or may now belong
 * to another machine. The node itself refuses an unknown name. */
static int confirm(struct cli *cli, const char *who, const char *question)
{
    json_t *node;
    size_t index;
    int code = CLI_OK;
    json_auto_t *answer = cli_call(cli, API_GET, "/v1/nodes", NULL, NULL, &code);
    json_array_foreach(json_object_get(answer, "nodes"), index, node)
    {
        char seen[CLI_TEXT_MAX] = "now", typed[16] = "";
        const char *state = cli_text(node, "state");
        if (!cli_node_meant(node, who) || !is_online(node))
            continue;
        if (!cli_flag(node, "self"))
            cli_age_text(cli_number(node, "seen_ms_ago", 0), seen);
        (void)fprintf(stderr, "%s (%s)%s is %s, last seen %s%s. %s", cli_text(node, "name"),
                      cli_text(node, "fingerprint"),
                      cli_flag(node, "self") && cli->tunnel == NULL ? ", this machine," : "", state,
                      seen, strcmp(seen, "now") == 0 ? "" : " ago", question);
        if (cli->json || isatty(STDIN_FILENO) != 1)
            (void)fputs(cli_needs_yes(cli) ? "\n" : "\nAdd --yes to do it anyway.\n", stderr);
        else if (fgets(typed, sizeof(typed), stdin) != NULL && (typed[0] == 'y' || typed[0] == 'Y'))
            break;
        code = CLI_REFUSED;
        break;
    }
    return code;
}

/* Names what exists only on a member that is about to leave. Unless `yes` is set, it then asks if the
 * member is online. For one that is offline, it asks only a person, so that no script fails to lock
 * out a stolen machine. If that person typed "revoke", it asks only if something would be lost. */
static int confirm_loss(struct cli *cli, const char *who, bool yes, bool typed_revoke,
                        const char *online_question)
{
    json_auto_t *nodes = cli_fetch_list(cli, "/v1/nodes");
    const json_t *node = cli_node_find(nodes, who);
    bool loses = node != NULL && cli_warn_of_only_copies(cli, cli_text(node, "id"));
    if (yes)
        return CLI_OK;
    if (node == NULL || is_online(node))
        return confirm(cli, who, online_question);
    return cli_confirm(cli, (typed_revoke && !loses) || cli->json || isatty(STDIN_FILENO) != 1,
                       "Revoke %s permanently?", cli_text(node, "name"));
}

/* What the log says about a machine that may no longer be a member. */
struct former {
    bool known, revoked, replaced;
    struct ppn_node_id id;
    char hex[(2 * PPN_ID_SIZE) + 1];
    uint32_t rights;
};

static int look_up(struct cli *cli, const char *who, struct former *old)
{
    struct cli_admin admin;
    const struct admission_member *member;
    *old = (struct former){};
    int code = cli_admin_open_log(cli, &admin);
    old->known = code == CLI_OK && admission_node_find(admin.log, who, &old->id);
    if (old->known) {
        ppn_hex(old->id.bytes, sizeof(old->id.bytes), old->hex);
        old->rights = admission_rights_last(admin.log, &old->id);
        old->revoked = admission_membership(admin.log, &old->id) == ADMISSION_REVOKED;
    }
    for (uint32_t i = 0; old->known && (member = admission_member_at(admin.log, i)) != NULL; i++) {
        struct ppn_node_id before = admission_replaced(admin.log, &member->id);
        old->replaced |=
            ppn_node_id_equal(&before, &old->id) && !ppn_node_id_equal(&member->id, &old->id);
    }
    cli_admin_close(&admin);
    return code;
}

static int admit(struct cli *cli, const struct cli_keys *keys, const char *who, json_t *body)
{
    if (cli_signs_here(cli, keys))
        return cli_finish(cli_sign_admit(cli, keys, who, body));
    return decide(cli, who, "joins", "/admit", body, "is admitted");
}

/* The node revokes an offline machine when it signs its replacement. A key file has to do that
 * here. `keys_before` is the answer of GET /v1/encryption from before the admission. */
static void retire(struct cli *cli, const struct cli_keys *keys, const char *name, const char *id,
                   const json_t *keys_before)
{
    struct former old;
    json_auto_t *nodes = cli_fetch_list(cli, "/v1/nodes");
    const json_t *node = cli_node_find(nodes, id);
    if (look_up(cli, id, &old) != CLI_OK || !old.replaced)
        return;
    if (!old.revoked && cli_signs_here(cli, keys) && nodes != NULL && !is_online(node))
        old.revoked = cli_sign_revoke_replaced(cli, keys, &old.id) == CLI_OK;

    if (!old.revoked) {
        cli_advise(cli, stderr, PPN_NEXT_OR(PPN_STEP(DRAIN, name), PPN_STEP(REVOKE, name)),
                   "%s is still a member, which is a problem until you revoke it. Move any VMs "
                   "that it runs ({next}), and then: {other}",
                   name);
        return;
    }
    (void)fprintf(stderr, "%s is revoked; its identity cannot join again.\n", name);
    cli_encryption_revoked(cli, keys_before, name, stderr);
    cli_name_unconfirmed(cli);
}

/* The old machine is looked up first, because the new one may take its name. */
static int admit_instead(struct cli *cli, const struct cli_keys *keys, const char *who,
                         const char *replaces, json_t *body)
{
    struct former old;
    int code = look_up(cli, replaces, &old);
    if (code != CLI_OK) {
        json_decref(body);
        return code;
    }
    json_t *ports = cli_ports_before(cli);
    json_auto_t *keys_before = cli_fetch(cli, "/v1/encryption");
    code = admit(cli, keys, who, body);
    if (code == CLI_OK && old.known && !old.revoked)
        retire(cli, keys, replaces, old.hex, keys_before);
    cli_ports_name(cli, ports);
    if (code == CLI_OK)
        cli_warn_unseen_ports(cli, replaces);
    if (code == CLI_OK && old.known)
        cli_compare_replacement(cli, who, old.rights);
    return code;
}

static struct {
    struct cli_keys keys;
    const char *replaces, *reason, *vms, *ports, *invite;
    bool yes, own;
} given = {.reason = ""};

static int cmd_admit(struct cli *cli)
{
    char rights[PPN_RIGHTS_TEXT];
    int code = CLI_OK;
    if (given.own && json_object_get(cli->body, "rights") != NULL)
        return cli_usage(cli, "give --rented or --own, not both");
    if (given.own)
        (void)json_object_set_new(cli->body, "rights",
                                  json_string(ppn_rights_text(PPN_RIGHTS_OWN, rights)));
    if (given.replaces != NULL)
        code = confirm_loss(
            cli, given.replaces, given.yes, false,
            "It will no longer own the VMs that were created from it. Continue? [y/N] ");
    if (code != CLI_OK)
        return code;
    json_t *body = json_incref(cli->body);
    const char *who = cli->args[0];
    json_auto_t *before = given.yes ? NULL : cli_encryption_before_join(cli);
    code = given.replaces != NULL ? admit_instead(cli, &given.keys, who, given.replaces, body)
                                  : admit(cli, &given.keys, who, body);
    /* Only a person is worth the wait. */
    if (code == CLI_OK && !cli->json && isatty(STDERR_FILENO) == 1)
        cli_encryption_joined(cli, who);
    if (code == CLI_OK && cli_encryption_ask_after_join(cli, before))
        code = cli_encryption_accept(cli, false);
    return code;
}

static const struct cli_option admit_options[] = {
    {"--rented", "mark the machine as rented: it can run VMs, but cannot control other machines",
     .take = cli_add_right},
    {"--own",
     "mark the machine as your own; a machine outside your office requires either --own or "
     "--rented",
     .flag = &given.own},
    /* This has its own field, so that a readmitted node keeps its other rights. */
    {"--relay", "allow the machine to relay traffic for other machines", .key = "relay",
     .json = "true"},
    {"--replaces NODE",
     "let the machine replace NODE and inherit its VMs; revoke NODE if it is offline",
     .text = &given.replaces, .key = "replaces"},
    {"--yes", "do not ask for confirmation, even if NODE is online", .flag = &given.yes},
    {"--lease TIME", "end the membership after TIME, unless ppn seal --renew extends it", LEASE},
    {"--label K=V", "set a label that the machine cannot change (repeatable)",
     .take = cli_take_label},
    CLI_SIGNING_OPTIONS(&given.keys),
    {0}};

CLI_COMMAND(cli_admit, "admit",
            "NAME|FINGERPRINT [--rented|--own] [--relay] [--replaces NODE [--yes]] [--lease TIME] "
            "[--label K=V]... [--key FILE]...",
            "Approves a machine's request to join the pool", .run = cmd_admit,
            .options = admit_options, .arguments = {1, 1, "/v1/joins"},
            .examples = "ppn admit attic\n");

static int cmd_deny(struct cli *cli)
{
    int code = cli_signs_here(cli, &given.keys)
                   ? cli_finish(cli_sign_deny(cli, &given.keys, cli->args[0]))
                   : decide(cli, cli->args[0], "joins", "/deny", NULL, "is denied");
    if (code == CLI_OK && !cli->json)
        (void)fprintf(stderr,
                      "This is permanent. If it was a mistake, run \"sudo ppn-node --rejoin\" on "
                      "that machine, so that it asks again with a new identity.\n");
    return code;
}

static const struct cli_option deny_options[] = {CLI_SIGNING_OPTIONS(&given.keys), {0}};

CLI_COMMAND(cli_deny, "deny", "NAME|FINGERPRINT [--key FILE]...",
            "Rejects a machine's request to join the pool", .run = cmd_deny,
            .options = deny_options, .arguments = {1, 1, "/v1/joins"},
            .examples = "ppn deny 1234-5678-9abc-def0\n");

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

/* A replacement revokes the old machine, but leaves its ports open. Revoking it afterwards succeeds,
 * and settles them. */
static bool is_retired(struct cli *cli, const char *who)
{
    struct former old;
    json_auto_t *nodes = cli_fetch_list(cli, "/v1/nodes");
    return nodes != NULL && cli_node_find(nodes, who) == NULL &&
           look_up(cli, who, &old) == CLI_OK && old.revoked && old.replaced;
}

static int revoke_again(struct cli *cli, const char *who)
{
    struct cli_revoked revoked = {.who = who, .ports = cli_ports_before(cli)};
    if (cli->json)
        cli_print_json(json_pack("{si}", "schema", API_SCHEMA));
    else
        (void)printf("%s is already revoked, and has been replaced\n", who);
    return cli_revoked_after(cli, &revoked, CLI_OK, given.ports, !given.yes);
}

static int cmd_revoke(struct cli *cli)
{
    given.yes = given.yes || isatty(STDIN_FILENO) != 1;
    if (!cli_arguments(cli, given.invite == NULL, given.invite == NULL))
        return cli->exit;
    if (given.invite != NULL && given.vms != NULL)
        return cli_usage(cli, "--vms applies to members, not to invites");
    if (given.invite != NULL)
        return cli_finish(cli_close_invite(cli, &given.keys, given.invite, given.reason));
    if (given.vms != NULL && strcmp(given.vms, "keep") != 0 && strcmp(given.vms, "stop") != 0 &&
        strcmp(given.vms, "kill") != 0)
        return cli_usage(cli, "--vms: keep, stop or kill, not \"%s\"", given.vms);
    if (given.ports != NULL && strcmp(given.ports, "keep") != 0 &&
        strcmp(given.ports, "close") != 0)
        return cli_usage(cli, "--ports: keep or close");
    if (is_retired(cli, cli->args[0]))
        return cli_finish(revoke_again(cli, cli->args[0]));
    if (given.vms == NULL)
        cli_warn_unseen(cli, cli->args[0]);
    int code = confirm_loss(cli, cli->args[0], given.yes || cli->json, true,
                            "Remove it permanently? [y/N] ");
    if (code != CLI_OK)
        return code;
    struct cli_revoked revoked = cli_revoked_before(cli, cli->args[0]);
    code = cli_signs_here(cli, &given.keys)
               ? cli_sign_revoke(cli, &given.keys, cli->args[0], given.vms, given.reason)
               : revoke_by_node(cli, cli->args[0], given.vms, given.reason);
    return cli_finish(cli_revoked_after(cli, &revoked, code, given.ports, !given.yes));
}

static const struct cli_option revoke_options[] = {
    {"--invite ID",
     "close this invite so that no more machines can use it; ppn invites lists the IDs",
     .text = &given.invite, .complete = "!invites"},
    {"--vms WHAT",
     "what to do with the VMs on the machine: keep, stop or kill (default: ask if necessary)",
     .text = &given.vms, .complete = "keep stop kill"},
    {"--ports WHAT",
     "what to do with ports that the machine published for VMs on other machines: keep or close "
     "(default: ask)",
     .text = &given.ports, .complete = "keep close"},
    {"--yes", "do not ask for confirmation, even if the machine is online", .flag = &given.yes},
    {"--reason TEXT", "record this reason in the admission log", .text = &given.reason},
    CLI_SIGNING_OPTIONS(&given.keys),
    {0}};

CLI_COMMAND(cli_revoke, "revoke",
            "NAME|FINGERPRINT|ID [--vms keep|stop|kill] [--ports keep|close] [--reason TEXT] "
            "[--yes] [--key FILE]... | --invite ID",
            "Permanently removes a machine from the pool, or closes an invite", .run = cmd_revoke,
            .options = revoke_options, .arguments = {0, 1, "/v1/nodes"},
            .examples = "ppn revoke attic --reason stolen\n");

static int cmd_invite(struct cli *cli)
{
    json_auto_t *answer = NULL;
    int code;
    if (cli_signs_here(cli, &given.keys))
        code = cli_sign_invite(cli, &given.keys, json_incref(cli->body), &answer);
    else if ((code = cli_own_key(cli)) == CLI_OK)
        code = cli_simple(cli, API_POST, "/v1/invites", json_incref(cli->body), &answer);
    if (answer != NULL && !cli->json) {
        char left[CLI_TEXT_MAX];
        cli_age_text(cli_number(answer, "expires_unix_ms", 0) - cli_now_ms(), left);
        (void)printf("%s\n", cli_text(answer, "token"));
        (void)fflush(stdout);
        (void)fprintf(stderr,
                      "Invite %s, valid for %lld use%s and %s. Anyone who has it can join, so send "
                      "it privately. On the new machine, save it in a file that only root can "
                      "read, then run: sudo ppn setup token=@FILE. Without the service, run "
                      "instead: ppn-node --token @FILE\n",
                      cli_text(answer, "id"), (long long)cli_number(answer, "uses", 1),
                      cli_number(answer, "uses", 1) == 1 ? "" : "s", left);
        if (!cli_flag(cli->body, "own") && (cli_take_rights(cli->body) & PPN_RIGHT_RENTED) == 0)
            (void)fputs(
                "A machine outside your office still needs your approval, unless you create "
                "the invite with --rented or --own.\n",
                stderr);
    }
    return cli_finish(code);
}

static const struct cli_option invite_options[] = {
    {"--uses N", "number of machines that can use the invite (default: 1)",
     CLI_NUMBER(1, API_INVITE_USES_MAX), .key = "uses"},
    {"--ttl TIME", "how long the invite is valid (default: 1h)", CLI_TIME(1, API_TTL_SECONDS_MAX),
     .key = "ttl_seconds", .error = "--ttl: a time from 1s to 30d, for example 1h"},
    {"--rented",
     "mark the invited machines as rented: they can run VMs, but cannot control other machines",
     .take = cli_add_right},
    {"--own",
     "mark the invited machines as your own, so that they can also join from outside the office",
     .key = "own", .json = "true"},
    {"--relay", "allow the invited machines to relay traffic for other machines",
     .take = cli_add_right},
    {"--lease TIME", "end each membership after TIME, unless ppn seal --renew extends it", LEASE},
    {"--label K=V", "set a label on the invited machines (repeatable)", .take = cli_take_label},
    CLI_SIGNING_OPTIONS(&given.keys),
    {0}};

CLI_COMMAND(cli_invite, "invite",
            "[--uses N] [--ttl TIME] [--rented|--own] [--relay] [--lease TIME] [--label K=V]... "
            "[--key FILE]...",
            "Creates a token that lets machines join without further approval", .run = cmd_invite,
            .options = invite_options, .examples = "ppn invite --uses 2 --ttl 1d\n");
