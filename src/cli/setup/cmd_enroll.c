// SPDX-License-Identifier: ISC
#include <sodium.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "cli/admin/cli_encryption.h"
#include "cli/admin/cli_encryption_offer.h"
#include "cli/node/cmd_address.h"
#include "cli/setup/enroll.h"
#include "cli/setup/invite.h"
#include "cli/setup/offer_encryption.h"
#include "cli/setup/ports.h"
#include "cli/setup/rented.h"
#include "cli/setup/validate.h"
#include "lib/base/host.h"
#include "lib/input/address.h"
#include "lib/input/text.h"
#include "lib/os/os_address.h"
#include "lib/os/os_public.h"
#include "pool/admission/token.h"

/* Each run inspects the other machine and performs only the missing steps: the package, the invite,
 * the settings and the first contact. The same command therefore finishes an interrupted enrolment,
 * and also upgrades a member. */

enum { INSTALL_S = 2 * 3600, CONSENT_LINES = 7, SHA256_TEXT = 2 * crypto_hash_sha256_BYTES + 1 };

struct plan {
    bool invites, installs;
    char version[ENROLL_FACT_MAX + 1]; /* its previous version of PPN, or "" if it had none */
    char system[ENROLL_FACT_MAX + 1];
};

static bool is_rented(const struct enroll *enroll)
{
    return (enroll->rights & PPN_RIGHT_RENTED) != 0;
}

/* ---- arguments ---- */

/* Allows only safe characters, because ssh hands user and host to a shell in a ProxyCommand. */
static int take_destination(struct enroll *enroll, const char *text)
{
    const char *at = strrchr(text, '@');
    struct ppn_failure failure;

    enroll->ssh.destination = text;
    enroll->host = at != NULL ? at + 1 : text;
    const char *colon = strchr(enroll->host, ':');
    if (text[0] == '-' || at == text || enroll->host[0] == '-' || enroll->host[0] == '\0' ||
        strlen(text) > INPUT_HOST_MAX ||
        !input_only(input_string(text), INPUT_LETTERS INPUT_DIGITS "@.:%_+-"))
        return cli_usage(enroll->cli, "name the machine as for ssh: USER@HOST, or HOST");
    if (colon != NULL && colon == strrchr(enroll->host, ':'))
        return cli_usage(enroll->cli, "give the port of its SSH server with -p");
    if (ppn_host_check(enroll->host, &failure) != PPN_OK)
        return cli_usage(enroll->cli, "%s", failure.text);

    return CLI_OK;
}

static int take_setting(struct enroll *enroll, const char *pair)
{
    struct ppn_failure failure;
    size_t size = strcspn(pair, "=");
    if (pair[size] == '\0')
        return cli_usage(enroll->cli, "name only one machine, followed by settings as KEY=VALUE");
    if (setup_add(&enroll->settings, ppn_slice(pair, size), input_string(pair + size + 1),
                  &failure) != PPN_OK)
        return cli_usage(enroll->cli, "%s", failure.text);
    if (setup_gives_pool(&enroll->settings))
        return cli_usage(enroll->cli,
                         "leave out found, seed and token, because the machine joins this pool");
    return CLI_OK;
}

/* Checks the settings here, so that a typing error shows before the installation. */
static int check_settings(struct enroll *enroll)
{
    static uint8_t text[SETUP_SETTINGS_MAX * (sizeof(struct setup_setting) + 8)];
    struct ppn_writer out = ppn_writer(text, sizeof(text));
    struct ppn_failure failure;
    const char *folder = setup_given(&enroll->settings, "state-dir");
    if (folder != NULL && setup_check_state_dir(folder, &failure) != PPN_OK)
        return cli_usage(enroll->cli, "%s", failure.text);
    setup_merge(ppn_slice("", 0), &enroll->settings, &out);
    return out.size > 0 ? setup_validate("enroll", ppn_slice("", 0), ppn_written(&out)) : CLI_OK;
}

/* ---- the plan ---- */

/* An enrolled machine keeps its invite in its settings, and the invite names the pool. */
static bool was_invited_here(const struct enroll *enroll)
{
    char text[ADMISSION_TOKEN_TEXT_MAX], network[2 * PPN_HASH_SIZE + 1] = "";
    struct admission_token token;
    if (input_copy(text, sizeof(text), enroll_fact(enroll_ssh_report(&enroll->ssh), "token")) &&
        admission_token_parse(text, &token, NULL) == PPN_OK)
        (void)sodium_bin2hex(network, sizeof(network), token.network.bytes, PPN_HASH_SIZE);
    sodium_memzero(&token, sizeof(token));
    sodium_memzero(text, sizeof(text));
    return ppn_json_is(enroll->here, "network_id", network);
}

/* Checks our own log, because a machine that was off does not know that it was revoked. */
static bool is_revoked(struct enroll *enroll)
{
    const char *text = cli_text(enroll->there, "id");
    struct ppn_node_id id = {0};
    struct cli_admin admin;
    (void)sodium_hex2bin(id.bytes, sizeof(id.bytes), text, strlen(text), NULL, NULL, NULL);
    bool revoked = cli_admin_open_log(enroll->cli, &admin) == CLI_OK &&
                   admission_membership(admin.log, &id) == ADMISSION_REVOKED;
    cli_admin_close(&admin);
    return revoked;
}

static int check_pool(struct enroll *enroll)
{
    static const char advice[] = "see \"A new identity\" in /usr/share/doc/ppn/manual/lost.md";
    const char *network = cli_text(enroll->there, "network_id");
    const char *name = cli_text(enroll->there, "network");
    if (network[0] != '\0' && !ppn_json_is(enroll->here, "network_id", network))
        return enroll_fail(enroll, CLI_REFUSED,
                           "%s is in another pool%s%.64s. To move it with its VMs, %s",
                           enroll->host, name[0] != '\0' ? ", " : "", name, advice);
    if (is_revoked(enroll))
        return enroll_fail(enroll, CLI_REFUSED, "%s was revoked. To let it join again, %s",
                           enroll->host, advice);
    return CLI_OK;
}

/* A rented machine stays rented until the user passes --own, whatever it reports. */
static int recall_rented(struct enroll *enroll)
{
    const struct enroll_ssh *ssh = &enroll->ssh;
    char name[ENROLL_MACHINE_MAX];
    struct ppn_failure failure;
    (void)snprintf(name, sizeof(name), "[%s]:%s", ssh->hostname, ssh->port);
    (void)snprintf(enroll->machine, sizeof(enroll->machine), "[%s]:%s",
                   ssh->address[0] != '\0' ? ssh->address : ssh->hostname, ssh->port);
    const char *const names[] = {name, strcmp(name, enroll->machine) != 0 ? enroll->machine : NULL,
                                 NULL};
    if ((enroll->own || is_rented(enroll)) &&
        enroll_remember(names, !enroll->own, &failure) != PPN_OK)
        return enroll_fail(enroll, CLI_FAILED, "%s", failure.text);
    enroll->recalled = !enroll->own && !is_rented(enroll) && enroll_was_rented(names);
    if (enroll->recalled)
        enroll->rights = (enroll->rights & PPN_RIGHT_RELAY) | PPN_RIGHTS_RENTED;
    return CLI_OK;
}

static int plan_package(struct enroll *enroll, struct plan *plan)
{
    struct ppn_slice report = enroll_ssh_report(&enroll->ssh);
    const char *ours = enroll->package.version;
    bool packaged, installed = enroll_fact_is(report, "package-state", "installed");
    if (!enroll_version(report, plan->version, &packaged))
        return enroll_fail(enroll, CLI_FAILED, "%s has PPN in an unknown version, %s", enroll->host,
                           plan->version);
    bool newer =
        plan->version[0] != '\0' && ours[0] != '\0' && enroll_is_later(plan->version, ours);
    if (newer && packaged && !installed)
        return enroll_fail(enroll, CLI_REFUSED,
                           "%s had PPN %s, which is newer than %s. Name that package or a later "
                           "one with --package",
                           enroll->host, plan->version, ours);
    plan->installs =
        !newer && (!installed || (ours[0] != '\0' && strcmp(plan->version, ours) != 0));
    char theirs[ENROLL_FACT_MAX + 1];
    if (plan->installs && ours[0] != '\0' &&
        strcmp(enroll_fact_text(report, "architecture", theirs), enroll->package.architecture) != 0)
        return enroll_fail(
            enroll, CLI_REFUSED,
            "%s is an %s machine, and the package is for %s. Name one for %s with --package; each "
            "release includes it, and \"tools/package --arch %s\" builds it",
            enroll->host, theirs, enroll->package.architecture, theirs, theirs);
    cli_progress_clear(&enroll->progress);
    if (newer)
        (void)fprintf(stderr, "%s keeps PPN %s, which is newer than %s.\n", enroll->host,
                      plan->version, ours);
    return CLI_OK;
}

/* Behind its provider's NAT a server does not know its public address, so this passes it on. */
static void plan_advertise(struct enroll *enroll)
{
    char address[OS_ENDPOINT_TEXT];
    os_address_text(enroll->ssh.endpoint.address, address);
    if ((enroll->rights & (PPN_RIGHT_RENTED | PPN_RIGHT_RELAY)) != 0 &&
        os_address_is_public(enroll->ssh.endpoint.address) &&
        setup_given(&enroll->settings, "advertise") == NULL && !enroll->advertises)
        (void)!setup_add(&enroll->settings, input_string("advertise"), input_string(address), NULL);
}

static int survey(struct enroll *enroll, struct plan *plan)
{
    struct ppn_failure failure;
    char state[ENROLL_FACT_MAX + 1];
    int64_t from_s = cli_now_ms() / 1000;
    cli_progress_show(&enroll->progress, -1, "Checking %s", enroll->host);
    int code = enroll_step(enroll, "the check", "survey", ppn_slice("", 0));
    if (code != CLI_OK)
        return code;
    struct ppn_slice report = enroll_ssh_report(&enroll->ssh);
    if (enroll_check_machine(report, from_s, cli_now_ms() / 1000, &failure) != PPN_OK)
        return enroll_fail(enroll, CLI_REFUSED, "%s %s", enroll->host, failure.text);
    (void)enroll_fact_text(report, "system", plan->system);
    if (!enroll_is_tested_system(report)) {
        cli_progress_clear(&enroll->progress);
        (void)fprintf(
            stderr,
            "Warning: %s runs %s. PPN should work there, but is tested only on Debian 12 and 13.\n",
            enroll->host, plan->system);
    }
    enroll_take_status(enroll);
    bool stopped = enroll_fact_text(report, "state", state)[0] != '\0' && enroll->there == NULL;
    if (stopped && !was_invited_here(enroll))
        return enroll_fail(
            enroll, CLI_REFUSED,
            "%s has the keys of a node in %s, but ppn-node is not running there, and may belong to "
            "another pool. Start it (sudo systemctl start ppn-node; or install the package and run "
            "sudo ppn setup seed=HOST), and repeat this command",
            enroll->host, state);
    code = check_pool(enroll);
    if (code != CLI_OK)
        return code;
    /* Whether a stopped node has used its invite is known only after it has started. */
    plan->invites = !stopped && !enroll_is_member(enroll);
    enroll->advertises = enroll_fact(report, "advertise").size > 0;
    if (plan->invites)
        plan_advertise(enroll);
    code = plan_package(enroll, plan);
    if (code == CLI_OK && plan->invites && enroll_fact_is(report, "architecture", "arm64"))
        (void)fprintf(stderr, "%s is an arm64 machine, so it will run no VMs.\n", enroll->host);
    else if (code == CLI_OK && plan->invites && !enroll_fact_is(report, "kvm", "yes"))
        (void)fprintf(stderr,
                      "Warning: %s has no KVM, so it runs VMs only with --allow-emulation. "
                      "\"sudo ppn doctor\" there says why.\n",
                      enroll->host);
    return code;
}

/* ---- carrying it out ---- */

static void on_tick(void *context, struct ppn_slice report)
{
    struct enroll *enroll = context;
    struct ppn_slice waits = enroll_fact(report, "waits");
    if (ppn_slice_equal(waits, input_string("lock")))
        cli_progress_show(&enroll->progress, -1, "Waiting for another apt or dpkg on %s",
                          enroll->host);
    else if (waits.size > 0)
        cli_progress_show(&enroll->progress, -1, "Installing PPN %s on %s", enroll->package.version,
                          enroll->host);
    cli_progress_tick(&enroll->progress);
}

static int warn_of_skipped_packages(struct enroll *enroll)
{
    char names[ENROLL_FACT_MAX + 1];

    if (enroll_fact_text(enroll_ssh_report(&enroll->ssh), "skipped", names)[0] != '\0') {
        cli_progress_clear(&enroll->progress);
        (void)fprintf(stderr,
                      "Warning: these recommended packages could not be installed on %s: %s\n",
                      enroll->host, names);
    }
    return CLI_OK;
}

static int install(struct enroll *enroll, const struct plan *plan)
{
    struct enroll_package *package = &enroll->package;
    uint8_t hash[crypto_hash_sha256_BYTES];
    char hex[SHA256_TEXT], words[SHA256_TEXT + 16];
    if (!enroll_package_load(package))
        return CLI_FAILED;
    (void)crypto_hash_sha256(hash, package->bytes, package->size);
    (void)snprintf(words, sizeof(words), "install %s",
                   sodium_bin2hex(hex, sizeof(hex), hash, sizeof(hash)));
    cli_progress_show(&enroll->progress, -1, "Installing PPN %s on %s", package->version,
                      enroll->host);
    int code =
        enroll_ssh_step(&enroll->ssh, words, ppn_slice(package->bytes, package->size), INSTALL_S);
    if (code == 0)
        return warn_of_skipped_packages(enroll);
    cli_progress_clear(&enroll->progress);
    enroll_ssh_explain(&enroll->ssh, "the installation", code);
    bool unmet = enroll_fact_is(enroll_ssh_report(&enroll->ssh), "unmet", "yes");
    if (unmet && !input_begins(input_string(plan->system), "debian "))
        (void)fprintf(stderr,
                      "apt cannot find the package's dependencies there. On Ubuntu, run \"sudo "
                      "add-apt-repository universe\". If that does not help, run \"sudo "
                      "tools/package\" on %s, and pass the result with --package.\n",
                      plan->system);
    else if (unmet)
        (void)fprintf(
            stderr,
            "Its apt sources do not have what this package needs. If the sources are correct, "
            "build a package with \"sudo tools/package --suite %s\", and pass it with --package.\n",
            strcmp(plan->system, "debian 12") == 0 ? "bookworm" : "trixie");
    return code == SETUP_TIMED_OUT ? CLI_TIMEOUT : CLI_FAILED;
}

static int check_invite(struct enroll *enroll)
{
    if (enroll->ssh.far && !enroll->own && !is_rented(enroll))
        return enroll_fail(enroll, CLI_REFUSED,
                           "%s is not in your local network. Add --rented if somebody else "
                           "provides it, or --own, which lets it control all VMs in the pool",
                           enroll->host);
    if (cli_signs_here(enroll->cli, &enroll->keys) || cli_flag(enroll->here, "admin"))
        return CLI_OK;
    return enroll_fail(enroll, CLI_REFUSED,
                       "this machine holds no admin key, so it cannot invite %s. Run this on the "
                       "one that has it, usually the first; or add --key FILE",
                       enroll->host);
}

/* Starts a node that was invited earlier and is stopped, to find out whether it has joined. */
static int wake(struct enroll *enroll, struct plan *plan)
{
    cli_progress_show(&enroll->progress, -1, "Starting the node on %s", enroll->host);
    int code = enroll_step(enroll, "the start of ppn-node", "start", ppn_slice("", 0));
    enroll_take_status(enroll);
    plan->invites = !enroll_is_member(enroll);
    if (code == CLI_OK)
        code = check_pool(enroll);
    return code == CLI_OK && plan->invites ? check_invite(enroll) : code;
}

/* Prints the result. It fails if --rented was given, but the member keeps its full permissions. */
static int report(struct enroll *enroll, const struct plan *plan, const json_t *node, bool json)
{
    const char *name = cli_text(node, "name");
    uint32_t has = cli_take_rights(node), asked = enroll->rights;
    char words[PPN_RIGHTS_TEXT];
    json_auto_t *ports = enroll_test_ports(enroll, node);
    cli_progress_clear(&enroll->progress);
    if (ports != NULL)
        cli_address_print(enroll->cli, ports, stderr);

    if (json)
        cli_print_json(json_pack("{s:i, s:O, s:b, s:b, s:O*}", "schema", 1, "node", node,
                                 "installed", plan->installs, "invited", plan->invites, "address",
                                 ports));
    else if (plan->invites)
        (void)printf("%s is a member of %s (%s). Next: sudo ppn nodes\n", name,
                     cli_text(enroll->here, "network"), cli_text(node, "fingerprint"));
    else if (plan->installs)
        (void)printf("%s is upgraded from %s to %s\n", name, plan->version,
                     enroll->package.version);
    else
        (void)printf("%s is already a member, with PPN %s; %s\n", name, plan->version,
                     enroll->settings.count > 0 ? "it has the settings now" : "nothing to install");
    (void)fflush(stdout);
    if (enroll->recalled)
        asked &= ~(uint32_t)PPN_RIGHT_RENTED;
    if (enroll->own && (has & PPN_RIGHT_RENTED) != 0)
        (void)fprintf(stderr,
                      "--own changes nothing for a member. To change its permissions: sudo ppn "
                      "rights %s host,operate --own\n",
                      name);
    if ((asked & ~has & (PPN_RIGHT_RENTED | PPN_RIGHT_RELAY)) == 0)
        return CLI_OK;
    (void)fprintf(
        stderr,
        "--rented and --relay change nothing for a member: its permissions remain %s. To change "
        "them: sudo ppn rights %s %s\n",
        cli_text(node, "rights"), name,
        ppn_rights_text((asked & PPN_RIGHT_RENTED) != 0 ? asked | (has & PPN_RIGHT_RELAY)
                                                        : has | PPN_RIGHT_RELAY,
                        words));
    return (asked & ~has & PPN_RIGHT_RENTED) != 0 ? CLI_REFUSED : CLI_OK;
}

static int settle_consent(struct enroll *enroll, bool asks)
{
    if (enroll->consent == SETUP_CONSENT_UNSAID && asks &&
        enroll_step(enroll, "the check", "laptop", ppn_slice("", 0)) == CLI_OK &&
        enroll_fact_is(enroll_ssh_report(&enroll->ssh), "undecided", "yes"))
        enroll->consent = setup_consent_ask(enroll->host);
    if (enroll->consent == SETUP_CONSENT_UNSAID)
        return CLI_OK;
    bool manage = enroll->consent == SETUP_CONSENT_MANAGE;
    int code = enroll_step(enroll, "ppn setup",
                           manage ? "setup --hardware manage" : "setup --hardware leave",
                           ppn_slice("", 0));
    if (code == CLI_OK)
        setup_show(&enroll->ssh.result.out, CONSENT_LINES);
    return code;
}

static int run(struct enroll *enroll, bool json)
{
    struct plan plan = {0};
    json_auto_t *node = NULL;
    json_auto_t *before = json ? NULL : cli_encryption_before_join(enroll->cli);
    int code = recall_rented(enroll);
    if (code == CLI_OK)
        code = survey(enroll, &plan);
    if (code == CLI_OK && plan.invites)
        code = check_invite(enroll);
    if (code == CLI_OK && plan.installs)
        code = install(enroll, &plan);
    if (code == CLI_OK && !plan.invites && enroll->there == NULL)
        code = wake(enroll, &plan);
    if (code == CLI_OK && (plan.invites || plan.installs || enroll->settings.count > 0))
        code = enroll_join(enroll, plan.invites);
    if (code == CLI_OK)
        code = check_pool(enroll);
    if (code == CLI_OK)
        code = enroll_invite_end(enroll->cli, &enroll->keys, enroll->machine);
    if (code == CLI_OK)
        code = enroll_wait_in_mesh(enroll, &node);
    if (code == CLI_OK)
        code = report(enroll, &plan, node, json);
    if (code == CLI_OK)
        cli_encryption_joined(enroll->cli, cli_text(node, "id"));
    if (code == CLI_OK)
        code = settle_consent(enroll, !json && enroll->cli->terminal && isatty(STDIN_FILENO) == 1);
    if (code == CLI_OK && cli_encryption_ask_after_join(enroll->cli, before))
        code =
            setup_encryption_apply(enroll->cli, &(struct setup_encryption){.accepted = true}, true);
    return code;
}

static struct enroll enroll;
static const char *package;
static bool rented, relay;

static int take_ssh_option(const struct cli_arg *arg)
{
    struct enroll_ssh *ssh = &enroll.ssh;
    char letter = arg->option->usage[1];
    uint16_t port;
    if (letter == 'p' && !input_port(arg->value, &port))
        return cli_usage(arg->cli, "-p: a port from 1 to 65535");
    if (ssh->option_count + 2 > ENROLL_SSH_OPTIONS_MAX)
        return cli_usage(arg->cli, "at most %d options for ssh", ENROLL_SSH_OPTIONS_MAX / 2);
    ssh->options[ssh->option_count++] = letter == 'p' ? "-p" : letter == 'i' ? "-i" : "-o";
    ssh->options[ssh->option_count++] = arg->value;
    return CLI_OK;
}

static int take_hardware(const struct cli_arg *arg)
{
    return setup_consent_parse(arg, &enroll.consent);
}

static int read_arguments(struct cli *cli)
{
    if (enroll.own && rented)
        return cli_usage(cli, "give --rented or --own, not both");
    enroll.rights = rented ? PPN_RIGHTS_RENTED : PPN_RIGHTS_OWN;
    if (relay)
        enroll.rights |= PPN_RIGHT_RELAY;
    int code = take_destination(&enroll, cli->args[0]);
    for (int i = 1; code == CLI_OK && i < cli->arg_count; i++)
        code = take_setting(&enroll, cli->args[i]);
    return code == CLI_OK ? check_settings(&enroll) : code;
}

static int cmd_enroll(struct cli *cli)
{
    enroll.cli = cli;
    enroll.progress.cli = cli;
    int code = read_arguments(cli);
    if (code != CLI_OK)
        return code;
    bool json = cli->json;
    cli->json = false; /* the calls below would print their answers, including the invite */
    enroll.here = cli_call(cli, API_GET, "/v1/status", NULL, NULL, &code);
    if (code == CLI_OK && !ppn_json_is(enroll.here, "phase", "member"))
        code = enroll_fail(&enroll, CLI_REFUSED,
                           "this machine is not in a pool; \"sudo ppn status\" shows why");
    if (code == CLI_OK &&
        (!enroll_package_open(package, &enroll.package) || !enroll_ssh_open(&enroll.ssh)))
        code = CLI_FAILED;
    enroll.ssh.on_tick = on_tick;
    enroll.ssh.context = &enroll;
    if (code == CLI_OK)
        code = run(&enroll, json);
    enroll_ssh_close(&enroll.ssh);
    free(enroll.package.bytes);
    json_decref(enroll.here);
    json_decref(enroll.there);
    return cli_finish(code);
}

static const struct cli_option options[] = {
    {"KEY=VALUE", .help = "a setting for that machine, as for ppn setup"},
    {"--rented", "mark the machine as rented: it can run VMs, but cannot control other machines",
     .flag = &rented},
    {"--own",
     "mark the machine as your own; a machine outside your LAN requires either --own or --rented",
     .flag = &enroll.own},
    {"--relay", "allow the machine to relay traffic for other machines", .flag = &relay},
    {"--hardware HOW",
     "whether PPN may change the machine's power, clock and network interface settings: manage or "
     "leave",
     .take = take_hardware, .complete = "manage leave"},
    {"--package FILE", "install this .deb (default: the package installed on this machine)",
     .text = &package},
    {"-p PORT", "connect to this SSH port", .take = take_ssh_option},
    {"-i FILE", "log in with this SSH private key", .take = take_ssh_option},
    {"-o OPTION", "pass this option to ssh", .take = take_ssh_option},
    CLI_SIGNING_OPTIONS(&enroll.keys),
    {0}};

CLI_COMMAND(cli_enroll, "enroll",
            "[USER@]HOST [--rented|--own] [--relay] [OPTION]... [KEY=VALUE]...",
            "Adds another machine to the pool over SSH, or upgrades it", .run = cmd_enroll,
            .options = options, .arguments = {1, CLI_MANY, NULL},
            .examples = "ppn enroll anna@attic\n"
                        "ppn enroll anna@203.0.113.7 --rented --relay name=cloud\n");
