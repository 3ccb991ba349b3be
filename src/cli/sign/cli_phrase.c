// SPDX-License-Identifier: ISC
#include "cli/sign/cli_phrase.h"

#include <sodium.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <unistd.h>

#include "cli/common/cli_device.h"
#include "cli/common/cli_print.h"
#include "cli/sign/cli_ask.h"
#include "lib/base/json.h"
#include "lib/host/os_release.h"
#include "pool/admission/paper.h"

enum { STACK_WIPE_BYTES = 64 * 1024, PROMPT_MAX = 1024 };

#define BACKUP_PHRASE "/v1/backup-phrase"
#define CLEAR_SCREEN  "\033[H\033[2J\033[3J"

struct scratch {
    char typed[(2 * ADMISSION_PASSPHRASE_MAX) + 2], line[ADMISSION_PASSPHRASE_MAX + 1];
    char prompt[PROMPT_MAX];
    uint8_t bits[ADMISSION_PAPER_BITS / 8];
    struct admission_keypair pair;
};

/* Only root may lock as much memory as Argon2id uses. For other users, sodium_malloc at least locks
 * the phrase. */
static struct scratch *open_scratch(void)
{
    const struct rlimit all = {RLIM_INFINITY, RLIM_INFINITY};
    (void)prctl(PR_SET_DUMPABLE, 0);
    if (setrlimit(RLIMIT_MEMLOCK, &all) == 0)
        (void)mlockall(MCL_CURRENT | MCL_FUTURE | MCL_ONFAULT);
    struct scratch *scratch = sodium_init() >= 0 ? sodium_malloc(sizeof(*scratch)) : NULL;
    if (scratch == NULL) {
        (void)fputs("ppn: out of memory\n", stderr);
        _exit(CLI_FAILED);
    }
    return scratch;
}

static void close_scratch(struct scratch *scratch)
{
    sodium_free(scratch);
    sodium_stackzero(STACK_WIPE_BYTES);
}

static enum ppn_error no_terminal(struct ppn_failure *why)
{
    return ppn_fail(why, PPN_ERROR_UNAUTHORIZED,
                    "the recovery phrase must be entered at a terminal; nothing was changed");
}

static enum ppn_error derive(struct scratch *scratch, struct cli_phrase *phrase,
                             struct ppn_failure *why)
{
    enum ppn_error error = admission_paper_key(scratch->typed, &scratch->pair, why);
    if (error != PPN_OK)
        return error;
    phrase->key = scratch->pair.key;
    keys_pool_from_phrase(scratch->pair.secret, &phrase->secret);
    keys_sealing_from_phrase(scratch->pair.secret, &phrase->sealing);
    backup_secret_from_phrase(scratch->pair.secret, &phrase->backup);
    phrase->certificate = backup_certificate_from_phrase(scratch->pair.secret);
    return PPN_OK;
}

/* Reads the phrase from one line or several, until it has all its words or a line is empty. */
static enum ppn_error read_words(struct scratch *scratch, const char *prompt,
                                 struct ppn_failure *why)
{
    scratch->typed[0] = '\0';
    do {
        size_t used = strlen(scratch->typed);
        size_t remaining = sizeof(scratch->typed) - used;
        if (!cli_ask(prompt, true, scratch->line))
            return no_terminal(why);
        if ((size_t)snprintf(scratch->typed + used, remaining, " %s", scratch->line) >= remaining)
            return ppn_fail(why, PPN_ERROR_INVALID, "that is longer than twelve words");
        prompt = "The remaining words: ";
    } while (scratch->line[0] != '\0' &&
             admission_paper_count(scratch->typed) < ADMISSION_PAPER_WORDS);
    return PPN_OK;
}

/* Unless `shown` is NULL, the typed phrase must give that key. */
static int ask(struct cli *cli, struct scratch *scratch, const struct admission_key *shown,
               struct cli_phrase *phrase)
{
    static const char prompt[] =
        "The twelve words of the recovery phrase (not shown as you type): ";
    struct ppn_failure why = {0};
    if (cli_device_check_phrase(cli) != CLI_OK)
        return CLI_REFUSED;
    for (int tries = 1;; tries++) {
        enum ppn_error error = read_words(scratch, prompt, &why);
        if (error == PPN_OK)
            error = derive(scratch, phrase, &why);
        if (error == PPN_OK && shown != NULL && admission_key_compare(shown, &phrase->key) != 0)
            error = ppn_fail(&why, PPN_ERROR_INVALID, "these are not the words that were shown");
        if (error == PPN_OK)
            return CLI_OK;
        int code = cli_admin_failed(cli, error, &why);
        if (error != PPN_ERROR_INVALID || tries == CLI_PHRASE_TRIES) {
            sodium_memzero(phrase, sizeof(*phrase));
            return code;
        }
    }
}

void cli_phrase_warn(struct cli *cli)
{
    json_auto_t *state = cli_fetch(cli, "/v1/encryption");
    if (cli_flag(state, "was_sealed") && !cli_flag(state, "self_sealed"))
        (void)fputs("Warning: the recovery phrase also unlocks your sealed VMs, and this machine "
                    "is not sealed. If you enter it here, whoever controls this machine could read "
                    "them. Press Ctrl-C to stop.\n",
                    stderr);
}

int cli_phrase_ask(struct cli *cli, struct cli_phrase *phrase)
{
    cli_phrase_warn(cli);
    return cli_phrase_ask_to_seal(cli, phrase);
}

int cli_phrase_ask_to_seal(struct cli *cli, struct cli_phrase *phrase)
{
    struct scratch *scratch = open_scratch();
    int code = ask(cli, scratch, NULL, phrase);
    close_scratch(scratch);
    return code;
}

int cli_phrase_ask_pair(struct cli *cli, struct admission_keypair *pair)
{
    cli_phrase_warn(cli);
    struct scratch *scratch = open_scratch();
    struct cli_phrase phrase;
    int code = ask(cli, scratch, NULL, &phrase);
    if (code == CLI_OK)
        *pair = scratch->pair;
    sodium_memzero(&phrase, sizeof(phrase));
    close_scratch(scratch);
    return code;
}

/* The screen is cleared afterwards, so that the user types the phrase from the written copy. */
static enum ppn_error show_words(struct scratch *scratch, struct ppn_failure *why)
{
    (void)snprintf(scratch->prompt, sizeof(scratch->prompt),
                   "\nThis is the recovery phrase for your encrypted VMs. Write it down now, "
                   "because it is shown only once:\n\n"
                   "%.*s\n\n"
                   "It unlocks their disks when no other machine is left. Without it, they would "
                   "then be lost.\n"
                   "Keep it in a different building from the machines.\n\n"
                   "Press Enter when you have written it down: ",
                   ADMISSION_PAPER_TEXT, scratch->typed);
    if (!cli_ask(scratch->prompt, true, scratch->line))
        return no_terminal(why);
    if (isatty(STDERR_FILENO) == 1)
        (void)fputs(CLEAR_SCREEN, stderr);
    return PPN_OK;
}

int cli_phrase_new(struct cli *cli, struct cli_phrase *phrase)
{
    if (cli_device_check_phrase(cli) != CLI_OK)
        return CLI_REFUSED;
    struct scratch *scratch = open_scratch();
    struct ppn_failure why = {0};
    randombytes_buf(scratch->bits, sizeof(scratch->bits));
    admission_paper_text(scratch->bits, scratch->typed);
    enum ppn_error error = derive(scratch, phrase, &why);
    struct admission_key shown = phrase->key;
    sodium_memzero(phrase, sizeof(*phrase));
    if (error == PPN_OK)
        error = show_words(scratch, &why);
    int code =
        error == PPN_OK ? ask(cli, scratch, &shown, phrase) : cli_admin_failed(cli, error, &why);
    close_scratch(scratch);
    return code;
}

int cli_phrase_found(struct admission_key *key, struct backup_certificate *certificate)
{
    uint8_t bits[ADMISSION_PAPER_BITS / 8];
    char words[ADMISSION_PAPER_TEXT], prompt[1024], typed[ADMISSION_PASSPHRASE_MAX + 1];
    struct admission_keypair pair = {0};
    struct ppn_failure why = {0};
    randombytes_buf(bits, sizeof(bits));
    admission_paper_text(bits, words);
    enum ppn_error error = admission_paper_key(words, &pair, &why);
    (void)snprintf(prompt, sizeof(prompt),
                   ADMISSION_PAPER_NOTE "Press Enter when you have written it down: ", words);
    if (error == PPN_OK && !cli_ask(prompt, false, typed))
        error = ppn_fail(&why, PPN_ERROR_UNSUPPORTED,
                         "a recovery phrase is shown only on a terminal; run this command in one");
    *key = pair.key;
    if (certificate != NULL)
        *certificate = backup_certificate_from_phrase(pair.secret);
    admission_keypair_wipe(&pair);
    explicit_bzero(bits, sizeof(bits));
    explicit_bzero(words, sizeof(words));
    explicit_bzero(prompt, sizeof(prompt));
    if (error != PPN_OK)
        (void)fprintf(stderr, "ppn: %s\n", why.text);
    return cli_exit_code(error);
}

int cli_phrase_send_keys(struct cli *cli, const struct keys_pool_secret *keys, size_t count,
                         const char *target, json_t **answer)
{
    struct api_client_failure failure = {0};
    char *text = NULL;
    int ends[2];
    *answer = NULL;
    if (pipe(ends) != 0)
        return cli_admin_failed(cli,
                                ppn_fail(&failure.failure, PPN_ERROR_IO, "cannot create a pipe"),
                                &failure.failure);
    ssize_t written = write(ends[1], keys, count * sizeof(*keys));
    (void)close(ends[1]);
    struct api_client_call call = {.method = API_PUT,
                                   .target = target,
                                   .upload = true,
                                   .upload_fd = ends[0],
                                   .upload_bytes = written > 0 ? (uint64_t)written : 0};
    enum ppn_error error = api_client_do(cli_api(cli), &call, &text, &failure);
    (void)close(ends[0]);
    if (error != PPN_OK)
        return cli_failed(cli, &failure);
    *answer = json_loads(text, 0, NULL);
    free(text);
    return CLI_OK;
}

int cli_phrase_send(struct cli *cli, const struct cli_phrase *phrase, const char *target,
                    json_t **answer)
{
    struct keys_pool_secret keys[] = {phrase->secret, phrase->sealing};
    int code = cli_phrase_send_keys(cli, keys, host_runs_os() ? 2 : 1, target, answer);
    sodium_memzero(keys, sizeof(keys));
    return code;
}

bool cli_phrase_enrol(struct cli *cli, const struct backup_certificate *certificate)
{
    json_auto_t *body =
        json_pack("{s:o}", "certificate", ppn_json_hex(certificate, sizeof(*certificate)));
    const struct api_client_call call = {.method = API_POST, .target = BACKUP_PHRASE, .body = body};
    struct api_client_failure failure;

    return api_client_do(cli_api(cli), &call, NULL, &failure) == PPN_OK;
}

static int send_backup_key(struct cli *cli, const struct cli_phrase *phrase)
{
    struct keys_pool_secret body;
    json_auto_t *answer = NULL;
    memcpy(&body, &phrase->backup, sizeof(body));

    int code = cli_phrase_send_keys(cli, &body, 1, BACKUP_PHRASE, &answer);
    sodium_memzero(&body, sizeof(body));
    return code;
}

int cli_phrase_enter(struct cli *cli, json_t **answer)
{
    struct cli_phrase phrase = {0};
    *answer = NULL;
    (void)sodium_mlock(&phrase, sizeof(phrase));

    int code = cli_phrase_ask(cli, &phrase);
    if (code == CLI_OK)
        code = cli_phrase_send(cli, &phrase, "/v1/encryption/paper", answer);

    if (code == CLI_OK) {
        code = send_backup_key(cli, &phrase);
        (void)ppn_json_put(*answer, "opens_backups",
                           json_boolean(cli_phrase_enrol(cli, &phrase.certificate)));
    }

    (void)sodium_munlock(&phrase, sizeof(phrase));
    return code;
}
