// SPDX-License-Identifier: ISC
#include <sodium.h>
#include <stdlib.h>
#include <string.h>

#include "cli/admin/cli_backup_key.h"
#include "cli/admin/cli_encryption.h"
#include "cli/admin/cli_encryption_offer.h"
#include "cli/admin/device_unlock.h"
#include "cli/common/cli_advice.h"
#include "cli/common/cli_print.h"
#include "cli/sign/cli_admin.h"
#include "cli/sign/cli_phrase.h"
#include "lib/base/json.h"
#include "lib/host/os_release.h"
#include "pool/keys/keys_view.h"

enum { SECONDS_A_MINUTE = 60 };

enum new_vms { NEW_VMS_PLAIN, NEW_VMS_ENCRYPTED, NEW_VMS_AWAIT_SWAP };

static const json_t *find_node(const json_t *state, const char *who)
{
    return cli_node_find(json_object_get(state, "nodes"), who);
}

static bool key_status_is_known(const json_t *state, const char *who)
{
    const json_t *node = find_node(state, who);
    const char *opens = cli_text(node, "opens");
    return !cli_flag(state, "on") || cli_flag(node, "away") ||
           json_array_size(json_object_get(node, "helped_by")) > 0 ||
           (strcmp(opens, "rented") == 0 && cli_flag(node, "helper"));
}

void cli_encryption_joined(struct cli *cli, const char *who)
{
    json_auto_t *state =
        cli_encryption_await(cli, cli_fetch(cli, "/v1/encryption"), key_status_is_known, who);
    if (cli_flag(state, "on") && cli_flag(find_node(state, who), "known"))
        cli_encryption_warn_of(cli, state, find_node(state, who), stderr);
}

static int check_not_rented(struct cli *cli, const json_t *state)
{
    if (ppn_json_is(cli_encryption_self(state), "opens", "rented"))
        return cli_fail(cli, PPN_ERROR_REFUSED, CLI_NO_ADVICE,
                        "this machine is rented, so its provider could read the recovery phrase "
                        "and decrypt every VM. Enter the phrase on one of your own machines");
    return CLI_OK;
}

/* ---- ppn encryption ---- */

/* Prefers the pool's existing recovery phrase, so that the owner has only one phrase to keep. */
static int take_phrase(struct cli *cli, bool new_phrase, struct cli_phrase *phrase)
{
    struct ppn_hash hashes[ADMISSION_RECOVERY_MAX];
    uint32_t count = 0;
    int code = cli_encryption_recovery_hashes(cli, hashes, &count);
    if (code != CLI_OK)
        return code;
    if (new_phrase || count == 0)
        return cli_phrase_new(cli, phrase);
    cli_advise(cli, stderr, PPN_NEXT(ENCRYPTION_NEW_PHRASE),
               "The recovery phrase that was shown when this pool was created will also unlock its "
               "disks.\n"
               "If you do not have that phrase, run: {next}");
    code = cli_phrase_ask(cli, phrase);
    if (code != CLI_OK)
        return code;
    struct ppn_hash hash = admission_recovery_hash(admission_crypto_sodium(), &phrase->key);
    for (uint32_t i = 0; i < count; i++)
        if (memcmp(&hash, &hashes[i], sizeof(hash)) == 0)
            return CLI_OK;
    return cli_fail(cli, PPN_ERROR_REFUSED, PPN_NEXT(ENCRYPTION_NEW_PHRASE),
                    "this is not the pool's recovery phrase; nothing was changed. If the phrase is "
                    "lost, run: {next}");
}

static int create_pool_key(struct cli *cli, const json_t *state, enum new_vms new_vms,
                           bool new_phrase, json_t **answer)
{
    static const char *const targets[] = {[NEW_VMS_PLAIN] = "/v1/encryption/key?default=0",
                                          [NEW_VMS_ENCRYPTED] = "/v1/encryption/key?default=1",
                                          [NEW_VMS_AWAIT_SWAP] =
                                              "/v1/encryption/key?default=1&await_swap=1"};
    struct cli_phrase phrase = {0};
    if (cli_encryption_self(state) == NULL)
        return cli_fail(cli, PPN_ERROR_REFUSED, PPN_NEXT(STATUS),
                        "this machine is not in a pool yet; see {next}");
    int code = check_not_rented(cli, state);
    /* A second key would split the pool, and would open none of its disks. */
    if (code == CLI_OK && !new_phrase && cli_encryption_other_key(state) != NULL)
        return cli_fail(
            cli, PPN_ERROR_REFUSED,
            PPN_NEXT_OR(PPN_STEP(UNLOCK_PHRASE), PPN_STEP(ENCRYPTION_NEW_PHRASE)),
            "another member reports that this pool already has a key. Enter its recovery phrase "
            "here: {next}. Only if the pool never had a key, run: {other}");
    (void)sodium_mlock(&phrase, sizeof(phrase));
    if (code == CLI_OK)
        code = take_phrase(cli, new_phrase, &phrase);
    if (code == CLI_OK)
        code = cli_phrase_send(cli, &phrase, targets[new_vms], answer);
    if (code == CLI_OK)
        (void)cli_phrase_enrol(cli, &phrase.certificate);
    (void)sodium_munlock(&phrase, sizeof(phrase));
    if (*answer != NULL && cli->json)
        cli_print_json(json_incref(*answer));
    return code;
}

static int turn_on(struct cli *cli, enum new_vms new_vms, bool new_phrase)
{
    json_auto_t *answer = NULL;
    int code = CLI_OK;
    json_auto_t *state = cli_call(cli, API_GET, "/v1/encryption", NULL, NULL, &code);
    if (state == NULL)
        return code;
    if (!cli_flag(state, "on"))
        code = create_pool_key(cli, state, new_vms, new_phrase, &answer);
    else if (new_phrase)
        code = cli_fail(cli, PPN_ERROR_REFUSED, PPN_NEXT(ROTATE_KEY),
                        "this pool already has a key. To get a new recovery phrase, run: {next}");
    else if (new_vms == NEW_VMS_AWAIT_SWAP) /* someone was faster, and their default stays */
        answer = json_incref(state);
    else
        code = cli_simple(cli, API_POST, "/v1/encryption",
                          json_pack("{sb}", "default", new_vms == NEW_VMS_ENCRYPTED), &answer);
    if (answer != NULL && !cli_flag(state, "on"))
        cli_devices_unlock_or_warn(cli);
    cli_backup_key_erase(cli);
    if (answer != NULL && !cli->json) {
        if (cli_flag(answer, "awaits_swap"))
            (void)puts("Encryption is on. New VMs stay unencrypted for now, so that every machine "
                       "can run them.\n"
                       "They are encrypted as soon as no machine has unencrypted swap.");
        else if (!cli_flag(answer, "default"))
            cli_advise(cli, stdout, PPN_NEXT(RUN_ENCRYPTED),
                       "Encryption is on. To encrypt a new VM, use: {next}");
        else
            (void)printf("Encryption is on. New VMs are encrypted, unless you %s.\n",
                         host_runs_os() ? "choose otherwise" : "use --no-encrypt");
        if (cli_number(answer, "plain_vms", 0) > 0)
            cli_advise(cli, stdout, PPN_NEXT(ENCRYPT),
                       "Existing VMs stay unencrypted until you run: {next}");
        cli_encryption_warn(cli, answer, stdout);
    }
    return code;
}

int cli_encryption_on(struct cli *cli, bool by_default, bool new_phrase)
{
    return turn_on(cli, by_default ? NEW_VMS_ENCRYPTED : NEW_VMS_PLAIN, new_phrase);
}

static bool all_are_alive(const json_t *state, const char *)
{
    const json_t *nodes = json_object_get(state, "nodes");

    for (size_t i = 0; i < json_array_size(nodes); i++)
        if (!cli_flag(json_array_get(nodes, i), "alive"))
            return false;
    return true;
}

/* A machine that has just joined may not have reported its swap yet. */
int cli_encryption_accept(struct cli *cli, bool new_phrase)
{
    json_auto_t *state = cli_fetch(cli, "/v1/encryption");
    if (cli_encryption_may_offer(state))
        state = cli_encryption_await(cli, state, all_are_alive, NULL);

    bool has_swap = ppn_json_item(json_object_get(state, "nodes"), "opens", "swap") != NULL;
    return turn_on(cli, has_swap ? NEW_VMS_AWAIT_SWAP : NEW_VMS_ENCRYPTED, new_phrase);
}

/* Posts `body` unless it is NULL, and prints the state of encryption. */
static int show(struct cli *cli, json_t *body)
{
    json_auto_t *answer = NULL;
    int code = cli_simple(cli, body != NULL ? API_POST : API_GET, "/v1/encryption", body, &answer);
    if (answer != NULL && !cli->json)
        cli_encryption_print(cli, answer);
    return code;
}

static int name_helpers(struct cli *cli, bool any, int count, char **names)
{
    if (any == (count > 0) || count > KEYS_NAMED_MAX)
        return cli_usage(cli, "name 1 to %d machines, or use --any", KEYS_NAMED_MAX);
    json_t *list = json_array();
    for (int i = 0; i < count; i++) {
        if (json_array_append_new(list, json_string(names[i])) != 0) {
            json_decref(list);
            return cli_usage(cli, "that is not the name of a machine; see ppn nodes");
        }
    }
    return show(cli, json_pack("{so}", "helpers", list));
}

static struct {
    bool by_default, not_by_default, new_phrase, any, yes, phrase, refuse;
    const char *words;
} given;

/* Without an option, a pool that has a key keeps its default. A script always gets encrypted VMs,
 * because it would not notice the message that they stay unencrypted. */
static int switch_on(struct cli *cli)
{
    if (given.by_default || given.not_by_default)
        return cli_encryption_on(cli, given.by_default, given.new_phrase);

    json_auto_t *state = cli_fetch(cli, "/v1/encryption");
    if (cli_flag(state, "on") && !given.new_phrase)
        return show(cli, NULL);
    return cli_encryption_is_interactive(cli) ? cli_encryption_accept(cli, given.new_phrase)
                                              : cli_encryption_on(cli, true, given.new_phrase);
}

static int run_encryption(struct cli *cli)
{
    int count = cli->arg_count;
    const char *word = count > 0 ? cli->args[0] : "";
    bool for_on = given.by_default || given.not_by_default || given.new_phrase;
    if (given.by_default && given.not_by_default)
        return cli_usage(cli, "give --default or --no-default, not both");
    if (count == 0 && !given.any && !for_on)
        return cli_finish(show(cli, NULL));
    if (count == 1 && strcmp(word, "on") == 0 && !given.any)
        return cli_finish(switch_on(cli));
    if (strcmp(word, "helpers") == 0 && !for_on)
        return cli_finish(name_helpers(cli, given.any, count - 1, cli->args + 1));
    if (count == 1 && strcmp(word, "rotate") == 0 && !given.any && !for_on)
        return cli_finish(cli_encryption_rotate(cli, given.yes));
    if (strcmp(word, "off") == 0)
        return cli_usage(cli, "encrypted VMs cannot be switched back; to stop encrypting new VMs, "
                              "run ppn encryption on --no-default");
    return cli_usage(cli, "write on [--no-default] [--new-recovery-phrase], rotate, helpers "
                          "NODE..., or helpers --any");
}

static const struct cli_option encryption_options[] = {
    {"on", .help = "create the pool's encryption key from the recovery phrase; this is needed only "
                   "once for the pool"},
    {"rotate", .help = "replace the pool's key and recovery phrase, after the phrase was lost or a "
                       "machine was stolen"},
    {"helpers NODE...", .help = "let only these machines help the others to unlock their disks; "
                                "choose machines in another building"},
    {"--default", "encrypt new VMs by default, even if a machine has unencrypted swap",
     .flag = &given.by_default},
    {"--no-default", "encrypt only the VMs created with ppn run --encrypt",
     .flag = &given.not_by_default},
    {"--new-recovery-phrase",
     "create a separate recovery phrase for disks instead of using the pool's existing phrase",
     .flag = &given.new_phrase},
    {"--yes", "with rotate: do not ask for confirmation", .flag = &given.yes},
    {"--any", "with helpers: let any machine help the others to unlock their disks",
     .flag = &given.any},
    {0}};

CLI_COMMAND(cli_encryption, "encryption",
            "[on [--default | --no-default] [--new-recovery-phrase] | rotate | helpers NODE... | "
            "helpers --any]",
            "Shows or changes the pool's disk encryption settings", .run = run_encryption,
            .options = encryption_options,
            .arguments = {0, CLI_MANY, "on rotate helpers|/v1/nodes|..."},
            .examples = "ppn encryption on\nppn encryption helpers server\nppn encryption\n");

/* ---- ppn unlock ---- */

static bool has_one_key(const json_t *state, const char *)
{
    return cli_encryption_other_key(state) == NULL;
}

/* If all of the owner's machines were lost, only a rented machine knows the pool's public key. If
 * the recovery phrase matches that key, this machine adopts it from the rented machine's next
 * message. */
static bool takes_key(struct cli *cli, json_t *answer)
{
    if (has_one_key(answer, NULL))
        return false;
    json_auto_t *state = cli_encryption_await(cli, json_incref(answer), has_one_key, NULL);
    return cli_flag(state, "on") && has_one_key(state, NULL);
}

static int unlock_with_phrase(struct cli *cli, const json_t *state, const char *who)
{
    json_auto_t *answer = NULL;
    if (who != NULL && !ppn_json_is(cli_encryption_self(state), "name", who))
        return cli_usage(cli, "the recovery phrase unlocks only the machine on which you enter it");
    int code = check_not_rented(cli, state);
    if (code == CLI_OK)
        code = cli_phrase_enter(cli, &answer);
    int64_t held_s = cli_number(answer, "paper_seconds", 0);
    bool own = cli_flag(answer, "own_paper") || takes_key(cli, answer);
    (void)json_object_set_new(answer, "own_paper", json_boolean(own));
    if (answer != NULL && cli->json)
        cli_print_json(json_incref(answer));
    else if (answer != NULL)
        (void)printf(
            "%s\n"
            "The machine discards the recovery phrase in %lld min, or that long after a restore "
            "ends.\n",
            own ? "This machine is unlocked. VMs that were waiting for their key are starting."
            : cli_flag(answer, "opens_backups")
                ? "This recovery phrase opens the pool's backups. It is not the key of "
                  "any encrypted VM here."
                : "This is not the pool's current recovery phrase. It unlocks only the VMs, "
                  "exports and backups\n"
                  "that were encrypted with it, in another pool or before a key rotation.",
            (long long)((held_s + SECONDS_A_MINUTE - 1) / SECONDS_A_MINUTE));
    return code;
}

static int unlock_node(struct cli *cli, const char *who)
{
    char target[API_TARGET_MAX];
    if (!cli_target(target, sizeof(target), "nodes", who, "/unlock"))
        return cli_usage(cli, "give the name of a machine");
    int code = cli_simple(cli, API_POST, target, NULL, NULL);
    if (code == CLI_OK && !cli->json)
        cli_advise(cli, stdout, PPN_NEXT(LIST_VMS),
                   "%s is now trusted on its current network. Its VMs that were waiting for their "
                   "key are starting; see {next}.",
                   who);
    return code;
}

/* Approves the machine's request for its disk key, or rejects it if `words` is NULL. */
static int unlock_disk(struct cli *cli, const char *who, const char *words)
{
    char target[API_TARGET_MAX];
    if (who == NULL || !cli_target(target, sizeof(target), "nodes", who, "/state-key"))
        return cli_usage(cli, "name the machine whose disk is locked; see ppn status");
    json_t *body = words != NULL ? json_pack("{ss}", "words", words) : NULL;
    int code = cli_simple(cli, words != NULL ? API_POST : API_DELETE, target, body, NULL);
    if (code == CLI_OK && !cli->json && words != NULL)
        (void)printf("%s will get its disk key in a few seconds, and then restart.\n", who);
    else if (code == CLI_OK && !cli->json)
        cli_advise(cli, stdout, PPN_NEXT(REVOKE, who),
                   "Refused. The machine can ask again; if it was stolen, run: {next}");
    return code;
}

static int run_unlock(struct cli *cli)
{
    int code = CLI_OK;
    const char *who = cli->args[0];
    if (given.phrase + given.refuse + (given.words != NULL) > 1)
        return cli_usage(cli, "give only one of --recovery-phrase, --words and --refuse");
    if (given.refuse || given.words != NULL)
        return cli_finish(unlock_disk(cli, who, given.words));
    if (who != NULL && !given.phrase)
        return cli_finish(unlock_node(cli, who));
    json_auto_t *state = cli_call(cli, API_GET, "/v1/encryption", NULL, NULL, &code);
    if (state != NULL && given.phrase) {
        code = unlock_with_phrase(cli, state, who);
    } else if (state != NULL) {
        cli_encryption_warn(cli, state, stderr);
        code =
            cli_usage(cli, "name the machine that is away, or say --recovery-phrase for this one");
    }
    return cli_finish(code);
}

static const struct cli_option unlock_options[] = {
    {"NODE", .help = "let NODE receive keys again after you have moved it to another network; run "
                     "this on another of your machines"},
    {"--words WORDS",
     "unlock NODE's disk using the six words on its screen; do this only if you have the machine "
     "and know why it is locked",
     .text = &given.words},
    {"--refuse", "reject NODE's request, leaving its disk locked", .flag = &given.refuse},
    {"--recovery-phrase", "enter a recovery phrase, to unlock this machine or to open backups",
     .alias = "paper", .flag = &given.phrase},
    {0}};

CLI_COMMAND(cli_unlock, "unlock", "NODE [--words WORDS | --refuse] | --recovery-phrase",
            "Unlocks a machine's encrypted VMs or its disk", .run = run_unlock,
            .options = unlock_options, .arguments = {0, 1, "/v1/nodes"},
            .examples = "ppn unlock attic\nppn unlock --recovery-phrase\n");
