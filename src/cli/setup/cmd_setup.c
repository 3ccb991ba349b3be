// SPDX-License-Identifier: ISC
#include <errno.h>
#include <jansson.h>
#include <limits.h>
#include <sodium.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "cli/common/cli_print.h"
#include "cli/setup/ask.h"
#include "cli/setup/consent.h"
#include "cli/setup/next_steps.h"
#include "cli/setup/offer_encryption.h"
#include "cli/setup/program.h"
#include "cli/setup/rented_first.h"
#include "cli/setup/service.h"
#include "cli/setup/settings.h"
#include "cli/setup/validate.h"
#include "cli/sign/cli_phrase.h"
#include "lib/input/text.h"
#include "lib/os/os_file.h"
#include "lib/store/store.h"
#include "node/pool/options_file.h"
#include "node/pool/settings.h"
#include "pool/admission/member_name.h"
#include "pool/admission/newcomer.h"
#include "pool/admission/token.h"
#include "pool/wire/stored.h"

/* Everything is checked before anything changes. The settings are then written atomically, and the
 * service is started. Each step can be repeated, so running the command again finishes an
 * interrupted run. */

#define FOUNDED       SETUP_CONFIG ".founded"
#define RECOVERY_PAIR "recovery-key="

enum { LOCK_WAIT_MS = 180000 };

struct setup {
    struct cli *cli;
    bool check, terminal, own;
    struct setup_settings given;
    struct setup_encryption encryption;
    enum setup_consent consent;
    struct ppn_slice old, merged; /* the text of the settings file */
    json_t *status;               /* the status before the change, or NULL if there is no node */
    char socket[PATH_MAX];
    struct setup_result result;
    bool has_phrase; /* this run has shown a new recovery phrase */
    char recovery_pair[sizeof(RECOVERY_PAIR) + PPN_HEX_MAX];
    struct backup_certificate certificate;
    uint8_t old_bytes[INPUT_SETTINGS_FILE_MAX], merged_bytes[INPUT_SETTINGS_FILE_MAX];
};

static int failed(struct ppn_failure *failure)
{
    cli_clean(failure->text);
    (void)fprintf(stderr, "ppn setup: %s\n", failure->text);
    return CLI_FAILED;
}

/* ---- arguments ---- */

static enum ppn_error read_invite(const char *value, char *invite, struct ppn_failure *failure)
{
    if (strcmp(value, "@-") != 0)
        return node_options_invite(value, invite, failure);
    return isatty(STDIN_FILENO) == 1 ? setup_ask_invite(invite, failure)
                                     : node_options_invite_piped(invite, failure);
}

/* Stores the invite itself and not the name of its file, which may be deleted later. */
static int take_setting(struct setup *setup, struct ppn_slice key, const char *value)
{
    char invite[INPUT_INVITE_MAX + 1];
    struct ppn_failure failure;
    if (ppn_slice_equal(key, input_string("token")) && value[0] != '\0') {
        if (read_invite(value, invite, &failure) != PPN_OK) {
            (void)failed(&failure);
            return value[0] == '@' ? CLI_FAILED : CLI_USAGE;
        }
        value = invite;
    }
    if (setup_add(&setup->given, key, input_string(value), &failure) != PPN_OK)
        return cli_usage(setup->cli, "%s", failure.text);
    return CLI_OK;
}

static int take_pair(struct setup *setup, const char *pair)
{
    size_t size = strcspn(pair, "=");
    if (pair[size] == '\0') /* do not print it: it may be an invite */
        return cli_usage(setup->cli, "write each setting as KEY=VALUE: found=NAME starts a pool, "
                                     "seed=HOST or token=@FILE joins one");
    return take_setting(setup, ppn_slice(pair, size), pair + size + 1);
}

/* ---- what is there ---- */

static void read_path(struct ppn_slice file, const char *key, const char *usual,
                      char path[static PATH_MAX])
{
    struct input_setting setting;
    if (!setup_find(file, key, &setting))
        (void)ppn_text_copy(path, PATH_MAX, usual);
    else
        (void)input_copy(path, PATH_MAX,
                         node_options_path_as_written(&setting) ? setting.written : setting.value);
}

static void use_socket(struct setup *setup, struct ppn_slice file)
{
    read_path(file, "socket", setup->cli->own_socket, setup->socket);
    api_client_close(setup->cli->api);
    setup->cli->api = NULL;
    setup->cli->socket = setup->socket;
}

static void on_fatal(void *context, const char *)
{
    (void)context; /* nothing is written here, and the daemon reports a broken disk */
}

static bool on_entry(void *context, struct ppn_slice, struct ppn_slice, enum ppn_error)
{
    *(bool *)context = true;
    return false;
}

/* Reads the pool's details from the state folder of a node that is not running. The result has
 * "phase", "network" and "network_id" as in the node's status, and "last_name", the name that the
 * node was last started with. The phase is "member", or "unknown" if the state cannot be read.
 * Returns NULL if the node is not in a pool. The caller releases the result. */
static json_t *stored_status(const char *folder)
{
    static struct wire_settings settings;
    struct store_config config = {.directory = folder, .on_fatal = on_fatal};
    struct ppn_failure failure = {0};
    struct os_loop *loop = NULL;
    struct store *store = NULL;
    char id[2 * PPN_HASH_SIZE + 1];
    bool has_log = false;
    if (!node_options_has_node(folder))
        return NULL;
    bool read = os_loop_open(&loop, &failure) == PPN_OK &&
                store_open(loop, &config, &store, &failure) == PPN_OK &&
                node_settings_read(store, &settings, &failure) == PPN_OK &&
                store_scan(store, STORE_LOG, ppn_slice(NULL, 0), on_entry, &has_log) == PPN_OK;
    if (store != NULL)
        store_close(store);
    if (loop != NULL)
        os_loop_close(loop);
    if (!read)
        return json_pack("{s:s}", "phase", "unknown");
    if (!has_log)
        return NULL;
    return json_pack("{s:s, s:s, s:s, s:s}", "phase", "member", "network", settings.network_name,
                     "last_name", settings.name, "network_id",
                     sodium_bin2hex(id, sizeof(id), settings.network.bytes, PPN_HASH_SIZE));
}

static int read_present(struct setup *setup)
{
    struct node_options_file file;
    struct ppn_failure failure;
    char folder[PATH_MAX];
    enum ppn_error error =
        node_options_file_read(SETUP_CONFIG, sizeof(setup->old_bytes), &file, &failure);
    if (error != PPN_OK && (error != PPN_ERROR_NOT_FOUND || errno != ENOENT))
        return failed(&failure);
    if (file.size > 0)
        memcpy(setup->old_bytes, file.bytes, file.size);
    setup->old = ppn_slice(setup->old_bytes, file.size);
    free(file.bytes);
    use_socket(setup, setup->old);
    json_decref(setup->status);
    setup->status = cli_fetch(setup->cli, "/v1/status");
    /* A purge deletes the settings but keeps the pool. --check must not open the store. */
    const char *given = setup_given(&setup->given, "state-dir");
    read_path(setup->old, "state-dir", SETUP_STATE_DIR, folder);
    if (setup->status == NULL && !setup->check)
        setup->status = stored_status(given != NULL ? given : folder);
    return CLI_OK;
}

static bool has_keys(struct ppn_slice file)
{
    char folder[PATH_MAX];
    read_path(file, "state-dir", SETUP_STATE_DIR, folder);
    return node_options_has_node(folder);
}

static bool is_member(const struct setup *setup)
{
    return ppn_json_is(setup->status, "phase", "member");
}

static bool has_pool(const struct setup *setup, struct ppn_slice file)
{
    return setup_file_has_pool(file) || setup->status != NULL;
}

/* ---- checks ---- */

static int check_ipv6(void)
{
    if (os_file_exists("/proc/sys/net/ipv6/conf"))
        return CLI_OK;
    (void)fputs(
        "ppn setup: this kernel runs without IPv6, which the mesh uses inside its tunnels.\n"
        "  Take ipv6.disable=1 out of /etc/default/grub, run \"sudo update-grub\", and "
        "restart the machine.\n",
        stderr);
    return CLI_FAILED;
}

static bool on_name(void *context, const char *name)
{
    *(bool *)context = strcmp(name, "lost+found") == 0;
    return *(bool *)context;
}

/* The state folder must be empty, because ppn-node makes it private and may overwrite anything in
 * it. */
static bool is_free(const char *folder)
{
    bool empty = true;
    return os_directory_each(folder, on_name, &empty, NULL) != PPN_OK || empty;
}

/* Refuses a new state folder that does not contain this machine's keys, which must stay with its
 * VMs. */
static int check_state_dir(const struct setup *setup)
{
    const char *wanted = setup_given(&setup->given, "state-dir");
    char old[PATH_MAX], quoted[4 * PATH_MAX];
    struct ppn_writer word = ppn_writer(quoted, sizeof(quoted));
    struct ppn_failure failure;
    if (wanted == NULL)
        return CLI_OK;
    if (setup_check_state_dir(wanted, &failure) != PPN_OK)
        return failed(&failure);
    read_path(setup->old, "state-dir", SETUP_STATE_DIR, old);
    if (strcmp(old, wanted) != 0 && !node_options_has_node(wanted) && !is_free(wanted)) {
        (void)fprintf(stderr,
                      "ppn setup: state-dir: %s contains other files, and would become accessible "
                      "only to root; give a new folder, such as %s/ppn\n",
                      wanted, wanted);
        return CLI_FAILED;
    }
    if (!node_options_has_node(old) || node_options_has_node(wanted))
        return CLI_OK;
    setup_quote(&word, old);
    (void)fprintf(stderr,
                  "ppn setup: this machine's keys and VMs are in %s. First shut its VMs down and "
                  "copy all of it:\n"
                  "  ppn vms-off && systemctl stop ppn-node && mkdir -p %s && cp -a %.*s/. %s/\n"
                  "and run this again.\n",
                  old, wanted, (int)word.size, quoted, wanted);
    return CLI_FAILED;
}

static bool invites_elsewhere(const struct setup *setup)
{
    const char *invite = setup_given(&setup->given, "token");
    struct admission_token token;
    char network[2 * PPN_HASH_SIZE + 1];
    if (invite == NULL || admission_token_parse(invite, &token, NULL) != PPN_OK)
        return false;
    (void)sodium_bin2hex(network, sizeof(network), token.network.bytes, PPN_HASH_SIZE);
    sodium_memzero(&token, sizeof(token));
    return !ppn_json_is(setup->status, "network_id", network);
}

/* A member ignores settings that name another pool, so they would only seem to work. */
static int check_pool(const struct setup *setup)
{
    const char *found = setup_given(&setup->given, "found");
    const char *network = cli_text(setup->status, "network");
    struct input_setting old;
    bool stopped = setup->status == NULL && os_file_exists(FOUNDED) && has_keys(setup->old);
    if (found == NULL && setup_gives_pool(&setup->given) && setup_find(setup->old, "found", &old) &&
        (is_member(setup) || stopped))
        (void)fprintf(stderr, "ppn setup: this machine created the pool %.*s.", (int)old.value.size,
                      (const char *)old.value.data);
    else if (is_member(setup) &&
             ((found != NULL && strcmp(found, network) != 0) || invites_elsewhere(setup)))
        (void)fprintf(stderr, "ppn setup: this machine is a member of another pool, %s.", network);
    else
        return CLI_OK;
    (void)fputs(" To move it with its VMs, see \"A new identity\" in "
                "/usr/share/doc/ppn/manual/lost.md.\n",
                stderr);
    if (setup_given(&setup->given, "seed") != NULL)
        (void)fputs("If a member has a new address, use: ppn address NAME ADDRESS\n", stderr);
    return CLI_FAILED;
}

/* Only a running node knows the name in its admission, so this only warns if the node is stopped.
 * The node reports a problem when it starts. */
static int check_name(const struct setup *setup)
{
    const char *asked = setup_given(&setup->given, "name"), *name = cli_text(setup->status, "name");
    struct ppn_failure why;
    if (asked != NULL && !is_member(setup) && admission_check_new_name(asked, &why) != PPN_OK) {
        (void)fprintf(stderr, "ppn setup: %s\n", why.text);
        return CLI_FAILED;
    }
    if (asked == NULL || !is_member(setup) ||
        admission_name_matches(name, asked, cli_text(setup->status, "id")))
        return CLI_OK;

    if (name[0] != '\0') {
        (void)fprintf(stderr,
                      "ppn setup: this machine cannot be renamed, because the name %s is part of "
                      "its signed admission to the pool. Nothing was changed.\n%s\n",
                      name, ADMISSION_RENAME_ADVICE);
        return CLI_FAILED;
    }
    if (!ppn_json_is(setup->status, "last_name", asked))
        (void)fprintf(stderr,
                      "Warning: this machine keeps the name under which it joined the pool.\n%s\n",
                      ADMISSION_RENAME_ADVICE);
    return CLI_OK;
}

static int merge(struct setup *setup)
{
    struct ppn_writer out = ppn_writer(setup->merged_bytes, sizeof(setup->merged_bytes));
    setup_merge(setup->old, &setup->given, &out);
    setup->merged = ppn_written(&out);
    if (out.overflow)
        (void)fprintf(stderr, "ppn setup: " SETUP_CONFIG " would exceed the limit of %d KiB\n",
                      INPUT_SETTINGS_FILE_MAX / 1024);
    return out.overflow ? CLI_FAILED : CLI_OK;
}

/* Whether these settings ask for a new pool whose admin key is on this machine. */
static bool creates_admin_key(const struct setup *setup)
{
    struct input_setting setting;
    /* --check does not open the store of a stopped node, which may have a pool. */
    bool unread = ppn_json_is(setup->status, "phase", "unknown") ||
                  (setup->check && setup->status == NULL && has_keys(setup->merged));
    return setup_given(&setup->given, "found") != NULL && !is_member(setup) && !unread &&
           !setup_find(setup->old, "found", &setting) &&
           !setup_find(setup->merged, "admin-key", &setting);
}

static int check(struct setup *setup)
{
    int code = check_state_dir(setup);
    if (code == CLI_OK)
        code = check_pool(setup);
    if (code == CLI_OK)
        code = check_name(setup);
    if (code == CLI_OK)
        code = merge(setup);
    return code == CLI_OK ? setup_validate("setup", setup->old, setup->merged) : code;
}

/* ---- changes ---- */

/* Shows a new recovery phrase, with which the owner regains control if the admin key is lost. */
static int add_recovery_key(struct setup *setup)
{
    struct input_setting key;
    if (!setup->terminal || setup_given(&setup->given, "found") == NULL || is_member(setup) ||
        ppn_json_is(setup->status, "phase", "unknown") || os_file_exists(FOUNDED) ||
        setup_find(setup->merged, "recovery-key", &key) ||
        setup_find(setup->merged, "admin-key", &key))
        return CLI_OK;

    struct admission_key recovery;
    if (sodium_init() < 0 || cli_phrase_found(&recovery, &setup->certificate) != CLI_OK)
        return CLI_FAILED;
    setup->has_phrase = true;

    ppn_hex(recovery.bytes, sizeof(recovery), stpcpy(setup->recovery_pair, RECOVERY_PAIR));
    int code = take_pair(setup, setup->recovery_pair);
    return code == CLI_OK ? merge(setup) : code;
}

/* A symbolic link is kept. Only root may read the file, because it may hold an invite. */
static enum ppn_error write_settings(const struct setup *setup, struct ppn_failure *failure)
{
    enum ppn_error error =
        os_file_exists("/etc/ppn") ? PPN_OK : os_directory_make("/etc/ppn", 0755, failure);
    char *target = realpath(SETUP_CONFIG, NULL);
    if (error == PPN_OK)
        error =
            os_file_replace(target != NULL ? target : SETUP_CONFIG, setup->merged, 0600, failure);
    free(target);
    return error;
}

static int apply(struct setup *setup)
{
    char folder[PATH_MAX];
    struct ppn_failure failure;
    if (setup->given.count > 0 && write_settings(setup, &failure) != PPN_OK)
        return failed(&failure);
    if (!has_pool(setup, setup->merged)) {
        setup_first_steps(setup->cli);
        return CLI_OK;
    }
    if (!setup_has_systemd()) {
        (void)fputs("This machine does not use systemd. Start the daemon with: ppn-node\n",
                    setup_out(setup->cli));
        return CLI_OK;
    }
    if (setup->given.count == 0)
        (void)fputs("This machine is already set up. ppn-node restarts, and VMs keep running.\n"
                    "To change a setting: sudo ppn setup KEY=VALUE\n",
                    setup_out(setup->cli));
    read_path(setup->merged, "state-dir", SETUP_STATE_DIR, folder);
    if (setup_allow_state_dir(folder, &failure) != PPN_OK ||
        setup_start_service(&failure) != PPN_OK)
        return failed(&failure);
    use_socket(setup, setup->merged);
    setup_next_steps(setup->cli, setup->merged);
    return CLI_OK;
}

/* Takes the lock that keeps a second ppn setup from running, and holds it until this process
 * ends. */
static int lock(void)
{
    struct ppn_failure failure;
    int fd;
    int64_t end_ms = setup_clock_ms() + LOCK_WAIT_MS;
    enum ppn_error error =
        os_file_exists("/run/ppn") ? PPN_OK : os_directory_make("/run/ppn", 0755, &failure);
    for (bool told = false; error == PPN_OK || error == PPN_ERROR_BUSY; told = true) {
        error = os_file_lock("/run/ppn/setup.lock", &fd, &failure);
        if (error != PPN_ERROR_BUSY || setup_clock_ms() > end_ms)
            break;
        if (!told)
            (void)fputs("Waiting for another ppn setup to end\n", stderr);
        setup_pause_ms(200);
    }
    return error == PPN_OK ? CLI_OK : failed(&failure);
}

/* A router blocks packets from a new address, so the machines behind it must make contact first. */
static void explain_new_address(const struct setup *setup)
{
    const char *address = setup_given(&setup->given, "advertise");
    struct input_setting old;
    if (address != NULL && address[0] != '\0' && is_member(setup) &&
        setup_find(setup->old, "advertise", &old) &&
        !ppn_slice_equal(old.value, input_string(address)))
        (void)fprintf(stderr,
                      "Machines that have lost contact with this one cannot learn its new address. "
                      "On one of them, run:\n  ppn address %s %s\n",
                      cli_text(setup->status, "name"), address);
}

static int run(struct setup *setup)
{
    if (!setup->check && geteuid() != 0) {
        (void)fputs("ppn setup: this command needs root; run it with sudo\n", stderr);
        return CLI_FAILED;
    }
    int code = check_ipv6();
    if (code == CLI_OK)
        code = setup_consent_check(setup->consent);
    if (code == CLI_OK && !setup->check)
        code = lock();
    if (code == CLI_OK)
        code = read_present(setup);
    if (code != CLI_OK)
        return code;
    const struct setup_encryption *encryption = &setup->encryption;
    code =
        setup_encryption_check(setup->cli, encryption, setup_given(&setup->given, "found") != NULL);
    if (code != CLI_OK)
        return code;
    /* If no settings are given, these options change neither the settings file nor the service. */
    if (!setup->check && setup->given.count == 0 &&
        (encryption->sets_default
             ? is_member(setup)
             : encryption->swap != SETUP_SWAP_ASK || setup->consent != SETUP_CONSENT_UNSAID)) {
        code = setup_consent_apply(setup->cli, setup->consent, false);
        return code == CLI_OK ? setup_encryption_apply(setup->cli, encryption,
                                                       setup->terminal && encryption->by_default)
                              : code;
    }
    if (setup->terminal && !setup->check && setup->given.count == 0 &&
        !has_pool(setup, setup->old) && !setup_ask(&setup->given)) {
        (void)fputs("ppn setup: no answer; nothing was changed\n", stderr);
        return CLI_FAILED;
    }
    code = check(setup);
    if (code == CLI_OK && !setup->own && creates_admin_key(setup))
        code = setup_rented_first(setup->terminal && !setup->check);
    if (code == CLI_OK && setup->check)
        (void)fputs("The settings can be used.\n", setup_out(setup->cli));
    if (code != CLI_OK || setup->check)
        return code;
    bool asks = setup->terminal && (setup->given.count == 0 || setup_gives_pool(&setup->given));
    code = add_recovery_key(setup);
    if (code == CLI_OK)
        code = apply(setup);
    if (code == CLI_OK)
        explain_new_address(setup);
    if (code == CLI_OK && setup->has_phrase)
        (void)cli_phrase_enrol(setup->cli, &setup->certificate);
    if (code == CLI_OK)
        code = setup_consent_apply(setup->cli, setup->consent, asks);
    return code == CLI_OK ? setup_encryption_apply(setup->cli, encryption, asks) : code;
}

static struct setup setup;
static bool no_encrypt;

static int take_swap(const struct cli_arg *arg)
{
    if (!setup_swap_choice_parse(arg->value, &setup.encryption.swap))
        return cli_usage(arg->cli, "--swap: encrypt, off or keep");
    return CLI_OK;
}

static int take_hardware(const struct cli_arg *arg)
{
    return setup_consent_parse(arg, &setup.consent);
}

static int take_node_option(const struct cli_arg *arg)
{
    const char *key = arg->option->alias != NULL ? arg->option->alias : arg->name;

    setup.cli = arg->cli;
    return take_setting(&setup, input_string(key), arg->value);
}

/* Settings that can also be given as options (--KEY VALUE), as for ppn-node. */
#define KEY(name) {"--" name " VALUE", .take = take_node_option}
/* An option that is named differently from its setting. The setting's key is its alias. */
#define NAMED_KEY(name, key) {"--" name " VALUE", .take = take_node_option, .alias = (key)}
// clang-format off
static const struct cli_option setting_options[] = {
    KEY("admin-key"), KEY("recovery-key"), KEY("guest-range"), KEY("seed"),
    KEY("token"), KEY("name"), KEY("state-dir"), KEY("listen"), KEY("advertise"), KEY("interface"),
    KEY("mesh"), KEY("open"), KEY("label"), KEY("relay-ports"), KEY("relay-tcp"), KEY("relay-rate"),
    KEY("memory-reserve"), KEY("log-level"), KEY("vcpus-per-cpu"), KEY("transfer-rate"),
    KEY("sync-timeout"), KEY("runtime-dir"), NAMED_KEY("create-pool", "found"),
    NAMED_KEY("replicas", "copies"), NAMED_KEY("replica-grace", "copy-grace"), {0}};
// clang-format on

static int cmd_setup(struct cli *cli)
{
    setup.cli = cli;
    setup.terminal = cli->terminal && isatty(STDIN_FILENO) == 1;
    setup.encryption.sets_default = setup.encryption.by_default || no_encrypt;
    if (setup.encryption.by_default && no_encrypt)
        return cli_usage(cli, "give --encrypt or --no-encrypt, not both");
    int code = CLI_OK;
    for (int i = 0; code == CLI_OK && i < cli->arg_count; i++)
        code = take_pair(&setup, cli->args[i]);
    if (code != CLI_OK)
        return code;
    if (setup.own && setup_gives_pool(&setup.given) && setup_given(&setup.given, "found") == NULL)
        return cli_usage(cli, "--own applies only when you create a pool; for a machine that "
                              "joins, give it to ppn admit or ppn invite");
    if (cli->node != NULL)
        return cli_usage(cli, "this command sets up the local machine; for another machine, use "
                              "ppn enroll USER@HOST");
    /* As for ppn-node, --socket says where the node listens. */
    if (cli->socket_given)
        code = take_setting(&setup, input_string("socket"), cli->socket);
    if (code == CLI_OK)
        code = run(&setup);
    json_decref(setup.status);
    sodium_memzero(&setup, sizeof(setup));
    return cli_finish(code);
}

static const struct cli_option options[] = {
    {"found=NAME", .help = "create a pool, with this as its first machine"},
    {"seed=HOST", .help = "join through a member, and wait to be admitted"},
    {"token=@FILE", .help = "join with the invite in FILE (@- for standard input)"},
    {"advertise=HOST", .help = "the public address of this machine, if it has one"},
    {"KEY=VALUE", .help = "set any other option of ppn-node, replacing its current value"},
    {"--encrypt", "encrypt the pool's new VMs by default; see ppn encryption",
     .flag = &setup.encryption.by_default},
    {"--no-encrypt", "do not encrypt the pool's new VMs by default", .flag = &no_encrypt},
    {"--swap HOW",
     "what to do with swap: encrypt, off or keep; encrypted VMs require swap to be encrypted or "
     "off",
     .take = take_swap, .complete = "encrypt off keep"},
    {"--hardware HOW",
     "whether PPN may change the machine's power, clock and network interface settings: manage or "
     "leave",
     .take = take_hardware, .complete = "manage leave"},
    {"--own", "create the pool with its admin key here, even if this machine appears to be rented",
     .flag = &setup.own},
    {"--check", "check the settings without changing anything", .flag = &setup.check},
    {.include = setting_options},
    {0}};

CLI_COMMAND(cli_setup, "setup",
            "[--check] [--own] [--encrypt | --no-encrypt] [--swap HOW] [--hardware HOW] "
            "[KEY=VALUE]...",
            "Creates or joins a pool, or changes this machine's settings", .run = cmd_setup,
            .options = options, .arguments = {0, CLI_MANY, NULL},
            .examples = "ppn setup found=office\nppn setup token=@invite.txt\n");
