// SPDX-License-Identifier: ISC
#include <errno.h>
#include <fcntl.h>
#include <sodium.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "lib/base/name.h"
#include "cli/common/cli_advice.h"
#include "cli/common/cli_print.h"
#include "cli/sign/cli_admin.h"
#include "cli/sign/cli_effects.h"
#include "cli/sign/cli_phrase.h"

enum { POWERS_TEXT = 64 };

static const struct {
    const char *name;
    uint32_t power;
} powers[] = {{"admit", ADMISSION_POWER_ADMIT},
              {"revoke", ADMISSION_POWER_REVOKE},
              {"admin", ADMISSION_POWER_ADMIN},
              {"seal", ADMISSION_POWER_SEAL},
              {"root", ADMISSION_POWER_ROOT}};

enum { POWERS = sizeof(powers) / sizeof(powers[0]) };

static void powers_text(uint32_t set, char text[static POWERS_TEXT])
{
    size_t used = 0;
    text[0] = '\0';
    for (size_t i = 0; i < POWERS; i++) {
        if ((set & powers[i].power) != 0)
            used += (size_t)snprintf(text + used, POWERS_TEXT - used, "%s%s", used > 0 ? "," : "",
                                     powers[i].name);
    }
}

static bool parse_powers(const char *text, uint32_t *set)
{
    *set = 0;
    while (*text != '\0') {
        size_t size = strcspn(text, ",");
        uint32_t before = *set;
        for (size_t i = 0; i < POWERS; i++) {
            if (strlen(powers[i].name) == size && memcmp(text, powers[i].name, size) == 0)
                *set |= powers[i].power;
        }
        if (*set == before)
            return false;
        text += size + (text[size] == ',');
    }
    return *set != 0;
}

static void fingerprint(const struct admission_key *key, char text[static PPN_FINGERPRINT_TEXT])
{
    struct ppn_node_id id = admission_key_node(key);
    ppn_fingerprint(&id, text);
}

/* ---- keys ---- */

static bool ask_new(char passphrase[static ADMISSION_PASSPHRASE_MAX + 1])
{
    char again[ADMISSION_PASSPHRASE_MAX + 1] = "";
    bool same = cli_ask("New passphrase (empty for none): ", true, passphrase) &&
                (passphrase[0] == '\0' ||
                 (cli_ask("The same again: ", true, again) && strcmp(passphrase, again) == 0));
    explicit_bzero(again, sizeof(again));
    return same;
}

/* recovery: receives the recovery key of a new network; may be NULL. That key is shown before the
 * file is made, so a person who cancels leaves no unused key file. */
static int make_key(const char *path, bool plain, struct admission_key *recovery,
                    struct admission_key *key)
{
    char passphrase[ADMISSION_PASSPHRASE_MAX + 1] = "";
    struct ppn_failure why = {0};
    if (!plain && !ask_new(passphrase)) {
        (void)fprintf(stderr,
                      "ppn key: no key was created, because the two passphrases differ or there is "
                      "no terminal to ask for them. Try again, or add --no-passphrase\n");
        return CLI_FAILED;
    }
    int code = recovery != NULL ? cli_phrase_found(recovery, NULL) : CLI_OK;
    if (code != CLI_OK) {
        explicit_bzero(passphrase, sizeof(passphrase));
        return code;
    }
    enum ppn_error error =
        admin_key_create(path, passphrase[0] != '\0' ? passphrase : NULL, key, &why);
    explicit_bzero(passphrase, sizeof(passphrase));
    if (error != PPN_OK)
        (void)fprintf(stderr, "ppn key: %s\n", why.text);
    return cli_exit_code(error);
}

static void print_key(const char *before, const struct admission_key *key, const char *after)
{
    (void)fputs(before, stdout);
    for (size_t i = 0; i < sizeof(key->bytes); i++)
        (void)printf("%02x", key->bytes[i]);
    (void)fputs(after, stdout);
}

static int key_new(const char *path, bool plain)
{
    char print[PPN_FINGERPRINT_TEXT];
    struct admission_key key;
    int code = make_key(path, plain, NULL, &key);
    if (code != CLI_OK)
        return code;
    fingerprint(&key, print);
    print_key("", &key, "\n");
    (void)fprintf(stderr,
                  "The key %s is in %s; keep a backup of it elsewhere. To make it an admin key, "
                  "run this on a machine that has an admin key, with the line above as KEY: sudo "
                  "ppn admin add NAME KEY\n",
                  print, path);
    return CLI_OK;
}

/* path: of an admin key that the founding machine shall not have, or NULL. */
static int key_found(const char *path, bool plain)
{
    struct admission_key admin, recovery;
    /* Check that the file can be made before the person writes down twelve words. */
    int fd = path != NULL ? open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600) : -1;
    if (path != NULL && (fd < 0 || close(fd) != 0 || unlink(path) != 0)) {
        (void)fprintf(stderr, "ppn key: cannot create %s: %s\n", path, strerror(errno));
        return CLI_FAILED;
    }
    int code =
        path != NULL ? make_key(path, plain, &recovery, &admin) : cli_phrase_found(&recovery, NULL);
    if (code != CLI_OK)
        return code;
    if (path != NULL)
        print_key("admin-key=", &admin, " ");
    print_key("recovery-key=", &recovery, "\n");
    if (path != NULL)
        (void)fprintf(stderr,
                      "The admin key is in %s; keep a backup of it elsewhere. On the pool's first "
                      "machine, run this command, followed by the line above: sudo ppn setup "
                      "found=NAME advertise=ADDRESS\n",
                      path);
    return CLI_OK;
}

static int key_show(const char *path)
{
    struct ppn_failure why = {0};
    struct admission_key key;
    bool locked = false;
    enum ppn_error error = admin_key_public(path, &key, &locked, &why);
    if (error != PPN_OK) {
        (void)fprintf(stderr, "ppn key: %s\n", why.text);
        return cli_exit_code(error);
    }
    print_key("", &key, "\n");
    (void)fprintf(stderr, "%s a passphrase\n", locked ? "under" : "without");
    return CLI_OK;
}

static bool plain;

static int cmd_key(struct cli *cli)
{
    if (strcmp(cli->args[0], "found") == 0)
        return cli_finish(key_found(cli->args[1], plain));
    if (!cli_arguments(cli, 2, 2))
        return cli->exit;
    if (strcmp(cli->args[0], "new") == 0)
        return cli_finish(key_new(cli->args[1], plain));
    if (strcmp(cli->args[0], "show") == 0)
        return cli_finish(key_show(cli->args[1]));
    return cli_usage(cli, "the subcommand must be new, found or show, not \"%s\"", cli->args[0]);
}

static const struct cli_option key_options[] = {
    {"new FILE", "create an admin key in FILE and print its public key", .complete = ":files"},
    {"found [FILE]",
     "prepare the keys for a new pool: show a recovery phrase to write down, create the admin key "
     "in FILE, and print the settings for ppn setup",
     .complete = ":files"},
    {"show FILE", "print the public key of the admin key in FILE", .complete = ":files"},
    {"--no-passphrase", "do not set a passphrase; anyone who has the file can use the key",
     .flag = &plain},
    {0}};

CLI_COMMAND(cli_key, "key", "new FILE [--no-passphrase] | found [FILE] | show FILE",
            "Creates an admin key, or shows its public key", .run = cmd_key, .options = key_options,
            .arguments = {1, 2, "new found show"}, .examples = "ppn key new admin.key\n");

/* ---- admins ---- */

/* The keys of the genesis have no name. */
static const char *admin_name(const struct admission_admin *admin)
{
    return admin->name[0] != '\0' ? admin->name : "founder";
}

static void print_admins(struct cli *cli, const struct admission *log)
{
    static const char *const heads[] = {"NAME", "KEY", "MAY", "STATE"};
    struct cli_table table;
    cli_table_init(&table, heads, 4);
    for (uint32_t i = 0; i < admission_admin_count(log); i++) {
        const struct admission_admin *admin = admission_admin_at(log, i);
        char print[PPN_FINGERPRINT_TEXT], may[POWERS_TEXT];
        fingerprint(&admin->key, print);
        powers_text(admin->powers, may);
        cli_cell(&table, CLI_BOLD, "%s", admin_name(admin));
        cli_cell(&table, CLI_CYAN, "%s", print);
        cli_cell(&table, CLI_PLAIN, "%s", may);
        cli_cell(&table, admin->live ? CLI_GREEN : CLI_DIM, "%s",
                 admin->live ? "in force" : "removed");
    }
    cli_table_print(cli, &table, stdout);
}

static void print_admins_json(const struct admission *log)
{
    json_t *list = json_array();
    for (uint32_t i = 0; i < admission_admin_count(log); i++) {
        const struct admission_admin *admin = admission_admin_at(log, i);
        char print[PPN_FINGERPRINT_TEXT], may[POWERS_TEXT], key[65];
        fingerprint(&admin->key, print);
        powers_text(admin->powers, may);
        for (size_t k = 0; k < 32; k++)
            (void)snprintf(key + 2 * k, 3, "%02x", admin->key.bytes[k]);
        (void)json_array_append_new(list, json_pack("{s:s, s:s, s:s, s:s, s:b}", "name",
                                                    admin->name, "key", key, "fingerprint", print,
                                                    "powers", may, "live", admin->live));
    }
    cli_print_json(json_pack("{s:i, s:o}", "schema", 1, "admins", list));
}

static int cmd_admins(struct cli *cli)
{
    struct cli_admin admin;
    int code = cli_admin_open_log(cli, &admin);
    if (code == CLI_OK && cli->json)
        print_admins_json(admin.log);
    else if (code == CLI_OK)
        print_admins(cli, admin.log);
    cli_admin_close(&admin);
    return cli_finish(code);
}

CLI_COMMAND(cli_admins, "admins", "", "Lists the admin keys, which control membership of the pool",
            .run = cmd_admins, .examples = "ppn admins\n");

/* By name, 64 digits, or fingerprint; NULL: an error was printed. */
static const struct admission_admin *find_admin(struct cli *cli, const struct admission *log,
                                                const char *who)
{
    const struct admission_admin *found = NULL;
    struct admission_key key;
    bool is_key = cli_parse_key(who, &key);
    for (uint32_t i = 0; i < admission_admin_count(log); i++) {
        const struct admission_admin *admin = admission_admin_at(log, i);
        char print[PPN_FINGERPRINT_TEXT];
        fingerprint(&admin->key, print);
        bool same = is_key ? admission_key_equal(&admin->key, &key)
                           : strcmp(admin_name(admin), who) == 0 || strcmp(print, who) == 0;
        if (same && found != NULL && found->live && admin->live) {
            (void)cli_fail(cli, PPN_ERROR_CONFLICT, PPN_NEXT(LIST_ADMINS),
                           "several admins are called %s; specify one by its fingerprint: {next}",
                           who);
            return NULL;
        }
        if (same && (found == NULL || admin->live))
            found = admin;
    }
    if (found == NULL)
        (void)cli_fail(cli, PPN_ERROR_NOT_FOUND, PPN_NEXT(LIST_ADMINS),
                       "no admin is called %s; see {next}", who);
    return found;
}

struct admin_options {
    struct cli_keys keys;
    uint32_t powers;
    bool has_trust_until;
    uint64_t trust_until;
    const char *trust_until_entry, *reason;
};

static int add(struct cli *cli, const struct admin_options *asked, char **arguments)
{
    struct admission_entry entry = {.kind = ADMISSION_ADMIN_ADD};
    struct cli_admin admin;
    char print[PPN_FINGERPRINT_TEXT];
    if (!ppn_name_valid(arguments[0]) ||
        !ppn_text_copy(entry.as.admin_add.name, sizeof(entry.as.admin_add.name), arguments[0]))
        return cli_usage(cli, "a name must have 1 to %d characters from a-z, 0-9 and '-'",
                         PPN_NAME_MAX);
    if (!cli_parse_key(arguments[1], &entry.as.admin_add.key))
        return cli_usage(cli,
                         "KEY must be the line of 64 digits that \"ppn key show FILE\" prints");
    entry.as.admin_add.powers = asked->powers;
    int code = cli_admin_open(cli, &asked->keys, &admin);
    const struct admission_admin *known =
        code == CLI_OK ? admission_admin_by_key(admin.log, &entry.as.admin_add.key) : NULL;
    if (known != NULL && known->live && known->powers == asked->powers) {
        (void)fprintf(stderr, "ppn admin: that key is already an admin; see ppn admins\n");
        code = CLI_REFUSED;
    }
    if (code == CLI_OK)
        code = cli_admin_sign(cli, &admin, &entry);
    fingerprint(&entry.as.admin_add.key, print);
    if (code == CLI_OK && !cli->json)
        (void)printf("%s (%s) is now an admin\n", arguments[0], print);
    cli_admin_close(&admin);
    return code;
}

/* --trust-until names the last entry of that admin that is still trusted: its number, or its id. */
static bool resolve_trust_until(const struct admin_options *asked, const struct admission *log,
                                const struct admission_key *key,
                                struct admission_admin_remove *remove)
{
    uint32_t index;
    remove->has_trust_until = asked->has_trust_until || asked->trust_until_entry != NULL;
    remove->trust_until = asked->trust_until;
    if (asked->trust_until_entry == NULL)
        return true;
    if (admission_record_find_text(log, asked->trust_until_entry, &index) != PPN_OK)
        return false;
    struct admission_record record = admission_record_at(log, index);
    remove->trust_until = record.seq;
    return admission_key_equal(&record.author, key);
}

static int remove_admin(struct cli *cli, const struct admin_options *asked, char **arguments)
{
    struct admission_entry entry = {.kind = ADMISSION_ADMIN_REMOVE};
    struct admission_admin_remove *remove = &entry.as.admin_remove;
    struct cli_admin admin;
    if (asked->reason != NULL &&
        !ppn_text_copy(remove->reason, sizeof(remove->reason), asked->reason))
        return cli_usage(cli, "--reason: at most %d bytes", ADMISSION_REASON_MAX);
    int code = cli_admin_open(cli, &asked->keys, &admin);
    const struct admission_admin *who =
        code == CLI_OK ? find_admin(cli, admin.log, arguments[0]) : NULL;
    if (code == CLI_OK && who == NULL) {
        code = CLI_NOT_FOUND;
    } else if (code == CLI_OK && !resolve_trust_until(asked, admin.log, &who->key, remove)) {
        (void)fprintf(stderr, "ppn admin: %s is not an entry of %s; see ppn log\n",
                      asked->trust_until_entry, arguments[0]);
        code = CLI_NOT_FOUND;
    } else if (code == CLI_OK) {
        remove->key = who->key;
        /* A key that removes itself can close nothing afterwards. */
        bool itself = admin.count == 1 && admin.away_count == 0 && !remove->has_trust_until &&
                      admission_key_equal(&admin.pairs[0].key, &remove->key);
        if (itself)
            (void)cli_close_invites_of(cli, &admin, &remove->key, true);
        uint32_t before = admission_member_count(admin.log);
        json_t *ports = cli_ports_before(cli);
        code = cli_admin_sign(cli, &admin, &entry);
        cli_ports_name(cli, ports);
        uint32_t after = admission_member_count(admin.log);
        if (code == CLI_OK && !cli->json)
            (void)printf("%s is no longer an admin%s\n", arguments[0],
                         remove->has_trust_until ? "; the entries that it signed later are invalid"
                                                 : "");
        if (code == CLI_OK && !cli->json && after < before)
            (void)printf("%u member%s removed with it\n", before - after,
                         before - after == 1 ? " is" : "s are");
        if (!itself && (code == CLI_OK || code == CLI_TIMEOUT)) {
            int closed = cli_close_invites_of(cli, &admin, &remove->key, code == CLI_OK);
            code = code == CLI_OK ? closed : code;
        }
    }
    cli_admin_close(&admin);
    return code;
}

static struct admin_options asked = {.powers = ADMISSION_POWERS_ADMIN};

static int take_powers(const struct cli_arg *arg)
{
    if (!parse_powers(arg->value, &asked.powers))
        return cli_usage(arg->cli, "--may: expected one or more of admit,revoke,admin,seal,root");
    return CLI_OK;
}

static int take_trust_until(const struct cli_arg *arg)
{
    char *end;
    asked.trust_until = strtoull(arg->value, &end, 10);
    asked.has_trust_until = *end == '\0' && end != arg->value && strlen(arg->value) < 8;
    asked.trust_until_entry = asked.has_trust_until ? NULL : arg->value;
    return CLI_OK;
}

static int cmd_admin(struct cli *cli)
{
    int left = cli->arg_count;
    if (strcmp(cli->args[0], "add") == 0 && left == 3)
        return cli_finish(add(cli, &asked, cli->args + 1));
    if (strcmp(cli->args[0], "remove") == 0 && left == 2)
        return cli_finish(remove_admin(cli, &asked, cli->args + 1));
    return cli_usage(cli, "expected add NAME KEY, or remove NAME");
}

static const struct cli_option admin_options[] = {
    {"--may LIST",
     "with add: the key's powers, any of admit,revoke,admin,seal,root (default: "
     "admit,revoke,admin)",
     .take = take_powers, .complete = "admit revoke admin seal root"},
    {"--trust-until ENTRY",
     "with remove: the ID or number of the key's last trusted log entry; its later entries become "
     "invalid (0 invalidates them all)",
     .take = take_trust_until},
    {"--reason TEXT", "record this reason in the admission log", .text = &asked.reason},
    CLI_SIGNING_OPTIONS(&asked.keys),
    {0}};

CLI_COMMAND(cli_admin, "admin",
            "add NAME KEY [--may LIST] | remove NAME [--trust-until ENTRY] [--key FILE]...",
            "Adds or removes an admin key", .run = cmd_admin, .options = admin_options,
            .arguments = {2, 3, "add remove"}, .examples = "ppn admin remove anna\n");
