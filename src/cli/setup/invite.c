// SPDX-License-Identifier: ISC
#include "cli/setup/invite.h"

#include <fcntl.h>
#include <signal.h>
#include <sodium.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "cli/common/cli_print.h"
#include "lib/input/text.h"
#include "lib/os/os_file.h"
#include "pool/admission/newcomer.h"

enum { NAME_BYTES = 16, USABLE_MS = 60000 }; /* an invite that expires sooner is not reused */

/* Where the invite is saved. Both folders are in memory, and only their owner can write there. */
static bool kept_path(const char *machine, char path[static OS_PATH_MAX])
{
    const char *folder = geteuid() == 0 ? "/run" : getenv("XDG_RUNTIME_DIR");
    uint8_t hash[NAME_BYTES];
    char hex[2 * NAME_BYTES + 1];
    (void)crypto_generichash(hash, sizeof(hash), (const uint8_t *)machine, strlen(machine), NULL,
                             0);
    (void)sodium_bin2hex(hex, sizeof(hex), hash, sizeof(hash));
    return folder != NULL &&
           snprintf(path, OS_PATH_MAX, "%s/ppn-enroll-%s", folder, hex) < OS_PATH_MAX;
}

/* Reads the saved invite for `machine`. Returns false if there is none, or if it is no longer
 * open. */
static bool find_kept(const struct admission *log, const char *machine,
                      struct admission_token *token, struct admission_invite *invite)
{
    static struct admission_entry entry;
    char path[OS_PATH_MAX], text[ADMISSION_TOKEN_TEXT_MAX + 1];
    struct admission_keypair once;
    struct admission_invite_state state;
    uint32_t index;
    bool read = kept_path(machine, path) && os_file_read_text(path, text, sizeof(text)) == PPN_OK &&
                admission_token_parse(text, token, NULL) == PPN_OK;
    sodium_memzero(text, sizeof(text));
    if (!read)
        return false;
    admission_keypair_from_seed(token->seed, &once);
    bool open = admission_invite_by_key(log, &once.key, &state) && state.open &&
                state.expires_unix_ms > cli_now_ms() &&
                admission_record_find(log, &state.id, &index);
    admission_keypair_wipe(&once);
    if (open) {
        admission_record_entry(log, index, &entry);
        *invite = entry.as.invite;
    }
    return open;
}

static int make_invite(struct cli *cli, const struct cli_keys *keys, const char *machine,
                       uint32_t rights, bool own, struct admission_token *token)
{
    char words[PPN_RIGHTS_TEXT], path[OS_PATH_MAX];
    json_t *answer = NULL;
    sigset_t all, before;
    bool here = cli_signs_here(cli, keys);
    int code = here ? CLI_OK : cli_own_key(cli);
    if (code != CLI_OK)
        return code;
    json_t *body = json_pack("{s:i, s:i, s:s}", "uses", 1, "ttl_seconds", ENROLL_INVITE_TTL_S,
                             "rights", ppn_rights_text(rights, words));
    if (own)
        (void)json_object_set_new(body, "own", json_true());
    /* Ctrl-C is blocked until the invite is saved, except where a passphrase may be asked for. */
    (void)sigfillset(&all);
    (void)sigprocmask(SIG_BLOCK, here ? NULL : &all, &before);
    code = here ? cli_sign_invite(cli, keys, body, &answer)
                : cli_simple(cli, API_POST, "/v1/invites", body, &answer);
    const char *text = cli_text(answer, "token");
    if (code == CLI_OK && admission_token_parse(text, token, NULL) != PPN_OK) {
        (void)fputs("ppn enroll: the answer from ppn-node does not contain an invite\n", stderr);
        code = CLI_FAILED;
    }
    /* If saving fails, the only harm is that the invite stays open until it expires. */
    if (code == CLI_OK && kept_path(machine, path))
        (void)!os_file_replace(path, input_string(text), 0600, NULL);
    (void)sigprocmask(SIG_SETMASK, &before, NULL);
    json_decref(answer);
    return code;
}

/* Closes the saved invite. Its message is only progress here, so it goes to standard error. */
static int close_kept(struct cli *cli, const struct cli_keys *keys,
                      const struct admission_invite *kept)
{
    char id[PPN_FINGERPRINT_TEXT];
    struct ppn_node_id key = admission_key_node(&kept->key);
    ppn_fingerprint(&key, id);
    int out = fcntl(STDOUT_FILENO, F_DUPFD_CLOEXEC, 3);
    if (out >= 0)
        (void)dup2(STDERR_FILENO, STDOUT_FILENO);
    int code = cli_close_invite(cli, keys, id, "ppn enroll no longer needs it");
    (void)fflush(stdout);
    if (out >= 0) {
        (void)dup2(out, STDOUT_FILENO);
        (void)close(out);
    }
    return code;
}

int enroll_invite(struct cli *cli, const struct cli_keys *keys, const char *machine,
                  uint32_t rights, bool own, struct admission_token *token)
{
    static struct admission_invite kept;
    struct cli_admin admin;
    int code = cli_admin_open_log(cli, &admin);
    bool open = code == CLI_OK && find_kept(admin.log, machine, token, &kept);
    cli_admin_close(&admin);
    bool same = open && kept.rights == rights && admission_invite_is_marked_own(&kept) == own;
    if (same && kept.expires_unix_ms > cli_now_ms() + USABLE_MS)
        return CLI_OK;
    if (open && !same)
        code = close_kept(cli, keys, &kept);
    return code == CLI_OK ? make_invite(cli, keys, machine, rights, own, token) : code;
}

int enroll_invite_end(struct cli *cli, const struct cli_keys *keys, const char *machine)
{
    static struct admission_invite kept;
    struct admission_token token;
    struct cli_admin admin;
    char path[OS_PATH_MAX];
    if (!kept_path(machine, path) || !os_file_exists(path))
        return CLI_OK;
    int code = cli_admin_open_log(cli, &admin);
    bool open = code == CLI_OK && find_kept(admin.log, machine, &token, &kept);
    cli_admin_close(&admin);
    sodium_memzero(&token, sizeof(token));
    if (open)
        code = close_kept(cli, keys, &kept);
    if (code == CLI_OK)
        (void)unlink(path);
    return code;
}
