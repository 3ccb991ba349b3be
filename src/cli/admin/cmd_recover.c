// SPDX-License-Identifier: ISC
#include <stdlib.h>
#include <string.h>

#include "pool/admission/admin/admin_key.h"
#include "pool/admission/paper.h"
#include "cli/admin/cli_encryption.h"
#include "cli/admin/recover_join.h"
#include "cli/common/cli_advice.h"
#include "cli/common/cli_print.h"
#include "cli/sign/cli_admin.h"
#include "cli/sign/cli_effects.h"
#include "cli/sign/cli_phrase.h"
#include "cli/sign/cli_tunnel.h"

/* Recovery after a root key was lost or stolen. The recovery keys are kept offline, and the genesis
 * holds their hashes. They name new root keys. The old root keys become void, and so do their
 * entries that nobody had seen. No check is ever switched off. */

struct recovering {
    struct cli_keys drawer;
    struct admission_recover recover;
    struct admission_key next[ADMISSION_RECOVERY_MAX];
    uint32_t next_count;
    bool here;
    struct recover_join join; /* only for --here with --node and without --key */
};

static int compare_keys(const void *a, const void *b)
{
    return admission_key_compare(a, b);
}

static int compare_hashes(const void *a, const void *b)
{
    return memcmp(a, b, sizeof(struct ppn_hash));
}

static int compare_trust_until(const void *a, const void *b)
{
    return admission_key_compare(&((const struct admission_trust_until *)a)->key,
                                 &((const struct admission_trust_until *)b)->key);
}

static struct recovering given;

static int take_trust_until(const struct cli_arg *arg)
{
    struct admission_recover *recover = &given.recover;
    char *text = arg->value, *colon = strchr(text, ':'), *end = NULL;
    struct admission_trust_until *trust = &recover->trust_until[recover->trust_until_count];
    if (recover->trust_until_count == ADMISSION_TRUST_UNTIL_MAX)
        return cli_usage(arg->cli, "--trust-until: at most %d keys", ADMISSION_TRUST_UNTIL_MAX);
    if (colon != NULL) {
        *colon = '\0';
        trust->seq = strtoull(colon + 1, &end, 10);
    }
    if (colon == NULL || end == colon + 1 || *end != '\0' || !cli_parse_key(text, &trust->key))
        return cli_usage(arg->cli, "--trust-until: give the 64 digits of a root key, a colon, and "
                                   "the number of its last trusted entry");
    recover->trust_until_count++;
    return CLI_OK;
}

static int take_public_key(const struct cli_arg *arg)
{
    bool root = strcmp(arg->name, "root") == 0;
    uint32_t *count = root ? &given.recover.root_count : &given.next_count;
    uint32_t max = root ? ADMISSION_ROOTS_MAX : ADMISSION_RECOVERY_MAX;
    struct admission_key *key = root ? &given.recover.roots[*count] : &given.next[*count];
    if (*count == max)
        return cli_usage(arg->cli, "at most %u keys", max);
    if (!cli_parse_key(arg->value, key))
        return cli_usage(arg->cli,
                         "KEY must be the line of 64 digits that \"ppn key show FILE\" prints");
    (*count)++;
    return CLI_OK;
}

/* Reads the words from one line, or from two lines as on the paper. */
static enum ppn_error ask_paper(struct admission_keypair *pair, struct ppn_failure *why)
{
    char typed[2 * ADMISSION_PASSPHRASE_MAX + 2] = "", line[ADMISSION_PASSPHRASE_MAX + 1];
    const char *prompt = "The twelve words of the recovery phrase: ";
    enum ppn_error error = PPN_OK;
    while (error == PPN_OK && admission_paper_count(typed) < ADMISSION_PAPER_WORDS) {
        size_t used = strlen(typed);
        if (!cli_ask(prompt, false, line))
            error = ppn_fail(
                why, PPN_ERROR_UNAUTHORIZED,
                "the recovery phrase must be entered at a terminal; run this command in one");
        else if (snprintf(typed + used, sizeof(typed) - used, " %s", line) >=
                 (int)(sizeof(typed) - used))
            error = ppn_fail(why, PPN_ERROR_INVALID, "that is longer than twelve words");
        prompt = "The remaining words: ";
    }
    if (error == PPN_OK)
        error = admission_paper_key(typed, pair, why);
    explicit_bzero(typed, sizeof(typed));
    explicit_bzero(line, sizeof(line));
    return error;
}

/* The provider of a rented machine could read a key that is typed or stored there. Asking such a
 * machine from elsewhere is safe, because it sees only a signature. With --node, this computer need
 * not run a daemon. */
static int refuse_rented(struct cli *cli)
{
    bool rented;
    if (strcmp(cli->socket, cli->own_socket) != 0)
        return CLI_OK;
    json_auto_t *status = cli_fetch(cli, "/v1/status");
    if (status == NULL && cli->node != NULL)
        return CLI_OK;
    int code = cli_on_rented(cli, &rented);
    if (code != CLI_OK || !rented)
        return code;
    (void)fprintf(stderr,
                  "ppn %s: this machine is rented, so its provider could read the recovery key and "
                  "take control of the pool. Run the command on one of your own machines. If none "
                  "of them is a member, see \"Only a rented machine is left\" in the manual\n",
                  cli->command->name);
    return CLI_REFUSED;
}

/* Opens the recovery keys. They are not admin keys, and the log knows only their hashes. For the
 * name "paper", the person types the words. Refused on a rented machine. */
static int open_drawer(struct cli *cli, const struct cli_keys *keys, struct cli_admin *admin)
{
    struct ppn_failure why = {0};
    int code = refuse_rented(cli);
    if (code != CLI_OK)
        return code;
    for (uint32_t i = 0; i < keys->count; i++) {
        bool typed = strcmp(keys->paths[i], "paper") == 0;
        if (typed)
            cli_phrase_warn(cli);
        enum ppn_error error =
            typed
                ? ask_paper(&admin->pairs[i], &why)
                : admin_key_read(keys->paths[i], cli_ask_passphrase, NULL, &admin->pairs[i], &why);
        if (error != PPN_OK)
            return cli_admin_failed(cli, error, &why);
        admin->signers[i] = admission_keypair_signer(&admin->pairs[i]);
        admin->count = i + 1;
    }
    return CLI_OK;
}

/* Makes the node's own admin key a root key. The owner's devices can use no other. */
static int add_own_key(struct cli *cli, const struct admission *log, struct recovering *asked)
{
    struct admission_recover *recover = &asked->recover;
    if (recover->root_count == ADMISSION_ROOTS_MAX)
        return cli_usage(cli, "at most %d keys", ADMISSION_ROOTS_MAX);
    int code = CLI_OK;
    struct admission_key *key = &recover->roots[recover->root_count++];
    json_t *answer = cli_call(cli, API_POST, "/v1/admin-key", json_object(), NULL, &code);
    if (answer == NULL)
        return code;
    bool parsed = cli_parse_key(cli_text(answer, "key"), key) &&
                  (!asked->join.waits ||
                   cli_parse_hex(cli_text(answer, "wg_key"), asked->join.admit.wg_key));
    json_decref(answer);
    const struct admission_admin *known = admission_admin_by_key(log, key);
    if (parsed && (known == NULL || known->live))
        return CLI_OK;
    (void)fputs("ppn recover: the admin key of this machine was removed, and can never be used "
                "again. Use another machine, or --root\n",
                stderr);
    return CLI_REFUSED;
}

/* The next recovery keys: those named, or the same again, which the log knows by hash alone. */
static void fill(struct recovering *asked, const struct cli_admin *admin)
{
    struct admission_recover *recover = &asked->recover;
    if (asked->next_count == 0) {
        asked->next_count = admin->count;
        for (uint32_t i = 0; i < admin->count; i++)
            asked->next[i] = admin->pairs[i].key;
    }
    for (uint32_t i = 0; i < asked->next_count; i++)
        recover->recovery[i] = admission_recovery_hash(admission_crypto_sodium(), &asked->next[i]);
    recover->recovery_count = asked->next_count;
    recover->recovery_needed = 1;
    recover->root_needed = 1;
    recover->base = admission_roots_by(admin->log);
    qsort(recover->roots, recover->root_count, sizeof(recover->roots[0]), compare_keys);
    qsort(recover->trust_until, recover->trust_until_count, sizeof(recover->trust_until[0]),
          compare_trust_until);
    qsort(recover->recovery, recover->recovery_count, sizeof(recover->recovery[0]), compare_hashes);
}

/* The log has only their hashes. */
static void share_next(struct cli *cli, const struct recovering *asked)
{
    for (uint32_t i = 0; i < asked->next_count; i++) {
        char text[PPN_HEX_MAX];
        struct api_client_failure failure = {0};
        ppn_hex(asked->next[i].bytes, sizeof(asked->next[i].bytes), text);
        const struct api_client_call call = {.method = API_POST,
                                             .target = "/v1/recovery-keys",
                                             .body = json_pack("{ss}", "key", text)};
        if (api_client_do(cli_api(cli), &call, NULL, &failure) != PPN_OK)
            (void)fprintf(stderr,
                          "To let the recovery phrase unlock PPN OS disks, run this on a member "
                          "with PPN 0.4 or later: sudo ppn setup recovery-key=%s\n",
                          text);
        json_decref(call.body);
    }
}

static void keep_paper(struct cli *cli)
{
    json_auto_t *state = cli_fetch(cli, "/v1/encryption");
    if (state == NULL || cli_flag(state, "on"))
        cli_advise(cli, stderr, PPN_NEXT(ROTATE_KEY),
                   "Keep the old recovery phrase if you have encrypted VMs: only {next} changes "
                   "their key, and earlier backups still need the old phrase.");
}

/* Opens the log of the node that `cli` is connected to, and then the recovery keys. */
static int open_directly(struct cli *cli, struct cli_admin *admin)
{
    json_auto_t *status = cli_fetch(cli, "/v1/status");
    if (cli_in_phase(status, "waiting"))
        return cli_fail(cli, PPN_ERROR_CONFLICT, CLI_NO_ADVICE,
                        "this machine is not a member yet. If all your own machines are lost, name "
                        "the server that is left: sudo ppn --node HOST recover --here");
    int code = cli_admin_open_log(cli, admin);
    return code == CLI_OK ? open_drawer(cli, &given.drawer, admin) : code;
}

/* Opens the recovery keys, connects `remote` to the node of --node with the first of them, and
 * opens that node's log. */
static int open_remotely(struct cli *cli, struct cli *remote, struct cli_admin *admin)
{
    struct cli_admin fetched = {};
    /* The node would end the connection as soon as it had the entry. */
    if (given.next_count > 0)
        return cli_usage(cli, "--node without --key cannot replace the recovery key; use --next "
                              "afterwards, on a member or with the new root key as --key");
    int code = given.here ? recover_join_prepare(cli, &given.join) : CLI_OK;
    if (code == CLI_OK)
        code = open_drawer(cli, &given.drawer, admin);
    if (code == CLI_OK)
        code = cli_tunnel_open_recovery(remote, &admin->pairs[0], &given.join.network);
    if (code == CLI_OK)
        code = cli_admin_open_log(remote, &fetched);
    admin->log = fetched.log;
    return code == CLI_OK && given.here ? recover_join_check(cli, &given.join, admin->log) : code;
}

static int cmd_recover(struct cli *cli)
{
    struct cli_admin admin = {};
    struct cli remote = *cli;
    remote.api = NULL;
    struct cli *pool = cli->node != NULL && cli->tunnel == NULL ? &remote : cli;
    if (given.recover.root_count == 0 && !given.here)
        return cli_usage(cli, "specify the new root key: --here creates it on this machine, and "
                              "ppn key new FILE prints one for --root");
    bool replaces_paper = given.next_count > 0;
    if (given.drawer.count == 0)
        given.drawer = (struct cli_keys){.count = 1, .paths = {"paper"}};
    int code = pool == cli ? open_directly(cli, &admin) : open_remotely(cli, pool, &admin);
    if (code == CLI_OK && given.here)
        code = add_own_key(cli, admin.log, &given);
    if (code == CLI_OK) {
        fill(&given, &admin);
        struct admission_entry entry = {.kind = ADMISSION_RECOVER, .as.recover = given.recover};
        json_t *ports = cli_ports_before(pool);
        code = cli_admin_sign(pool, &admin, &entry);
        cli_ports_name(pool, ports);
    }
    if (code == CLI_OK && !cli->json)
        cli_advise(cli, stdout, PPN_NEXT(LIST_ADMINS),
                   "The root key%s of this pool %s new; the old keys are removed, and their "
                   "entries that this machine had not seen are invalid. See {next}",
                   given.recover.root_count == 1 ? "" : "s",
                   given.recover.root_count == 1 ? "is" : "are");
    if (code == CLI_OK)
        cli_name_open_invites(&admin);
    if (code == CLI_OK && given.join.waits)
        code = recover_join_admit(cli, pool, &given.join);
    if (code == CLI_OK)
        share_next(given.here ? cli : pool, &given);
    if (code == CLI_OK && replaces_paper)
        keep_paper(cli);
    cli_admin_close(&admin);
    if (pool != cli) {
        api_client_close(pool->api);
        cli_tunnel_close(pool->tunnel);
    }
    return cli_finish(code);
}

static const struct cli_option options[] = {
    {"--recovery FILE",
     "read the pool's recovery key from FILE; by default, or if FILE is \"paper\", the command "
     "prompts for the recovery phrase",
     CLI_KEYS(&given.drawer)},
    {"--here", "create the new root key on this machine", .flag = &given.here},
    {"--root KEY", "make this public key a new root key", .take = take_public_key},
    {"--next KEY",
     "make this public key a new recovery key (default: keep the current recovery keys)",
     .take = take_public_key},
    {"--trust-until KEY:NUMBER",
     "invalidate the entries that the root key KEY signed after entry NUMBER",
     .take = take_trust_until},
    {0}};

CLI_COMMAND(
    cli_recover, "recover",
    "[--here] [--root KEY]... [--recovery FILE]... [--next KEY]... [--trust-until KEY:NUMBER]...",
    "Replaces root admin keys that were lost or stolen", .run = cmd_recover, .options = options,
    .examples = "ppn recover --here\nppn recover --root \"$(ppn key show new.key)\"\n");
