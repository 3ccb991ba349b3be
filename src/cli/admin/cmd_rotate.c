// SPDX-License-Identifier: ISC

/* ppn encryption rotate creates a new recovery phrase, and explains what the old one can still
 * unlock. */

#include <sodium.h>
#include <string.h>

#include "cli/admin/cli_encryption.h"
#include "cli/common/cli_advice.h"
#include "cli/common/cli_print.h"
#include "cli/common/cli_task.h"
#include "cli/sign/cli_admin.h"
#include "cli/sign/cli_ask.h"
#include "cli/sign/cli_phrase.h"
#include "lib/base/advice_json.h"
#include "lib/host/os_release.h"

struct rotation {
    struct cli_phrase next, present;
    bool has_present;
};

static bool has_key_id(const struct cli_phrase *phrase, const char *text)
{
    struct keys_pool_public key = keys_pool_public(&phrase->secret);
    uint8_t id[PPN_POOL_KEY_ID_SIZE];
    char hex[PPN_HEX_MAX];
    keys_pool_id(&key, id);
    ppn_hex(id, sizeof(id), hex);
    return strcmp(hex, text) == 0;
}

static int confirm(struct cli *cli, const json_t *state, bool yes)
{
    const json_t *nodes = json_object_get(state, "nodes");
    (void)fputs("These machines will get the new key:\n", stderr);
    for (size_t i = 0; i < json_array_size(nodes); i++) {
        const json_t *node = json_array_get(nodes, i);
        const char *when = cli_flag(node, "alive") ? "" : ", when it is back";
        if (!ppn_json_is(node, "opens", "rented"))
            (void)fprintf(stderr, "  %s%s\n", cli_text(node, "name"),
                          cli_flag(node, "away") ? ", when it is on its usual network" : when);
    }
    (void)fputs("If one of them was stolen, stop here and revoke it first. VMs keep running.\n",
                stderr);
    return cli_confirm(cli, yes, "Create a new recovery phrase?");
}

/* The node also checks the current phrase. Checking it here first saves the owner from writing down
 * a new phrase that would then be refused. */
static int ask_present(struct cli *cli, const json_t *state, struct rotation *rotation)
{
    (void)fputs("First enter the current recovery phrase. If it is lost, press Ctrl-C, and allow a "
                "new recovery phrase for this machine in the web UI.\n",
                stderr);
    int code = cli_phrase_ask(cli, &rotation->present);
    rotation->has_present = code == CLI_OK;
    struct cli_phrase first = rotation->present;
    const char *sealing_id = cli_text(state, "sealing_key_id");
    if (sealing_id[0] != '\0')
        first.secret = first.sealing;
    bool fits = has_key_id(&first, sealing_id[0] != '\0' ? sealing_id : cli_text(state, "key_id"));
    sodium_memzero(&first, sizeof(first));
    if (code != CLI_OK || fits)
        return code;
    (void)fputs("ppn encryption: that is not the recovery phrase for this pool's encrypted VMs; "
                "use the newest one. Nothing was changed\n",
                stderr);
    return CLI_REFUSED;
}

static int read_phrases(struct cli *cli, const json_t *state, bool yes, struct rotation *rotation)
{
    int code = confirm(cli, state, yes);
    if (code == CLI_OK && cli_flag(state, "rotate_needs_paper"))
        code = ask_present(cli, state, rotation);
    if (code != CLI_OK)
        return code;
    if (!rotation->has_present || !has_key_id(&rotation->present, cli_text(state, "next_key_id")))
        return cli_phrase_new(cli, &rotation->next);
    (void)fputs(
        "The last rotation was not finished. It will be finished now, with this recovery phrase.\n",
        stderr);
    rotation->next = rotation->present;
    return CLI_OK;
}

static int send_phrases(struct cli *cli, const struct rotation *rotation, json_t **answer)
{
    struct keys_pool_secret body[] = {rotation->next.secret, rotation->next.sealing,
                                      rotation->present.secret, rotation->present.sealing};
    if (!host_runs_os())
        body[1] = body[3] = (struct keys_pool_secret){0};
    int code = cli_phrase_send_keys(cli, body, rotation->has_present ? 4 : 2,
                                    "/v1/encryption/new-key", answer);
    sodium_memzero(body, sizeof(body));
    if (code != CLI_OK)
        (void)fputs(
            "Keep both recovery phrases, because the new one may already be in force. Run this "
            "command again; if it asks for the current phrase, try the new one first.\n",
            stderr);
    return code;
}

static bool has_all_keys(const json_t *state, const char *)
{
    const json_t *vms = json_object_get(state, "old_key_vms");
    for (size_t i = 0; i < json_array_size(vms); i++) {
        const char *name = cli_text(json_array_get(vms, i), "node");
        const json_t *node = cli_node_find(json_object_get(state, "nodes"), name);
        if (cli_flag(node, "alive") && !cli_flag(node, "behind"))
            return false;
    }
    return true;
}

static void report(const struct cli *cli, const json_t *state)
{
    const json_t *nodes = json_object_get(state, "nodes");
    (void)fputs("The new recovery phrase is in force. These machines have its key:", stdout);
    for (size_t i = 0; i < json_array_size(nodes); i++) {
        const json_t *node = json_array_get(nodes, i);
        if (!cli_flag(node, "behind") && !ppn_json_is(node, "opens", "rented"))
            (void)printf(" %s", cli_text(node, "name"));
    }
    (void)putchar('\n');
    cli_encryption_print_rotation(cli, state);
    (void)puts("The old recovery phrase can still unlock the disk of a PPN OS machine until that "
               "machine has run for ten minutes with the new key.");
}

/* The log's recovery key can only be replaced together with its root keys, so this asks the owner
 * first. */
static int offer_recovery(struct cli *cli, const struct rotation *rotation)
{
    struct ppn_hash hashes[ADMISSION_RECOVERY_MAX];
    char key[PPN_HEX_MAX], answer[ADMISSION_PASSPHRASE_MAX + 1];
    uint32_t count = 0;
    if (cli_encryption_recovery_hashes(cli, hashes, &count) != CLI_OK || count == 0)
        return CLI_OK;
    ppn_hex(rotation->next.key.bytes, sizeof(rotation->next.key.bytes), key);
    (void)fprintf(
        stderr, "\nThe pool's recovery key has not changed. If it belongs to the old recovery "
                "phrase, anyone who has that phrase can still replace your admin keys, admit their "
                "own machines, and open your backups and locked PPN OS disks. To prevent this, you "
                "need the old phrase, and this machine's admin key becomes the only root key.\n");
    if (!host_runs_os())
        (void)fprintf(stderr, "  sudo ppn recover --here --next %s\n", key);
    if (cli->json || count > 1 || !cli_ask("Do that now? [y/N] ", false, answer) ||
        (answer[0] != 'y' && answer[0] != 'Y'))
        return CLI_OK;
    char *arguments[] = {(char[]){"recover"}, (char[]){"--here"}, (char[]){"--next"}, key, NULL};
    (void)fputs("Enter the old recovery phrase.\n", stderr);
    int code = cli_execute(cli, &cli_recover, (int)(sizeof(arguments) / sizeof(*arguments)) - 1,
                           arguments);
    if (code != CLI_OK)
        (void)fputs("The new recovery phrase is still in force for the VMs. Keep both phrases.\n",
                    stderr);
    return code;
}

int cli_encryption_rotate(struct cli *cli, bool yes)
{
    struct rotation rotation = {0};
    json_auto_t *answer = NULL;
    int code = CLI_OK;
    json_auto_t *state = cli_call(cli, API_GET, "/v1/encryption", NULL, NULL, &code);
    if (state == NULL)
        return code;
    if (cli_text(state, "rotate_refusal")[0] != '\0')
        code = cli_fail(cli, PPN_ERROR_REFUSED,
                        ppn_advice_read(json_object_get(state, "rotate_refusal_advice")), "%s",
                        cli_text(state, "rotate_refusal"));
    (void)sodium_mlock(&rotation, sizeof(rotation));
    if (code == CLI_OK)
        code = read_phrases(cli, state, yes, &rotation);
    if (code == CLI_OK)
        code = send_phrases(cli, &rotation, &answer);
    if (code == CLI_OK) {
        (void)cli_phrase_enrol(cli, &rotation.next.certificate);
        json_t *later = cli_encryption_await(cli, json_incref(answer), has_all_keys, NULL);
        if (cli->json)
            cli_print_json(json_incref(later != NULL ? later : answer));
        else
            report(cli, later != NULL ? later : answer);
        json_decref(later);
        (void)fflush(stdout);
        code = offer_recovery(cli, &rotation);
    }
    (void)sodium_munlock(&rotation, sizeof(rotation));
    return code;
}
