// SPDX-License-Identifier: ISC

/* The commands that the scripts of PPN OS call. Only `wrap` needs a daemon. */

#include <poll.h>
#include <sodium.h>
#include <stdlib.h>
#include <string.h>

#include "cli/sign/cli_ask.h"
#include "cli/sign/cli_phrase.h"
#include "cli/sign/cli_tunnel.h"
#include "lib/host/boot.h"
#include "lib/host/os_release.h"
#include "lib/os/os_address.h"
#include "lib/os/os_child.h"
#include "lib/os/os_clock.h"
#include "pool/admission/admin/admin_key.h"
#include "pool/admission/words.h"
#include "services/encryption/state_key/wrap/wrap.h"

enum {
    ASK_S = 30 * 60,
    AFTER_ANSWER_MS = 3000, /* a member allows 30 handshakes a minute */
    AFTER_SILENCE_MS = 250,
    SILENCE_S = 30,
    PORT_TEXT = 6
};

static int failed(struct cli *cli, enum ppn_error error, const char *text)
{
    struct ppn_failure why;
    return cli_admin_failed(cli, ppn_fail(&why, error, "%s", text), &why);
}

static int print_key(struct state_key *key)
{
    char text[PPN_HEX_MAX];
    ppn_hex(key->bytes, sizeof(key->bytes), text);
    (void)puts(text);
    sodium_memzero(text, sizeof(text));
    sodium_memzero(key, sizeof(*key));
    return CLI_OK;
}

static int wrap(struct cli *cli)
{
    struct state_key key;
    char *text = NULL;
    size_t size;
    int code = CLI_OK;
    if (!cli_read_file("-", PPN_HEX_MAX, &text, &size))
        return CLI_FAILED;
    text[strcspn(text, "\n")] = '\0';
    json_t *answer = NULL;
    if (ppn_unhex(text, key.bytes, sizeof(key.bytes)) == PPN_OK)
        answer =
            cli_call(cli, API_POST, "/v1/state-key", json_pack("{ss}", "key", text), NULL, &code);
    else
        code = cli_usage(cli, "standard input must contain the key, as 64 hexadecimal digits");
    if (answer != NULL)
        cli_print_json(answer);
    sodium_memzero(text, size);
    sodium_memzero(&key, sizeof(key));
    free(text);
    return code;
}

static bool opens(const struct state_key_file *file, const struct state_key_box *box,
                  const struct admission_keypair *pair, struct state_key *key)
{
    return state_key_open(box, &file->wrapped.machine, pair, key) &&
           state_key_fits(&file->wrapped, key);
}

static int read_recovery_key(struct cli *cli, const char *path, struct admission_keypair *pair)
{
    struct ppn_failure why = {0};
    if (path == NULL)
        return cli_phrase_ask_pair(cli, pair);
    enum ppn_error error = admin_key_read(path, cli_ask_passphrase, NULL, pair, &why);
    if (error == PPN_ERROR_NOT_FOUND || error == PPN_ERROR_CORRUPT)
        return failed(cli, error, "the recovery key is missing or damaged; copy its file again");
    return error == PPN_OK ? CLI_OK : cli_admin_failed(cli, error, &why);
}

/* Three keys are derived from the recovery phrase: the log's recovery key, the pool key and the
 * sealing key. */
static int open_with_phrase(struct cli *cli, const struct state_key_file *file,
                            const char *key_path)
{
    struct admission_keypair recovery, pool, sealing;
    struct keys_pool_secret secret;
    struct state_key key;
    uint8_t seed[KEYS_SIZE];
    bool opened = false;
    if (file->phrase_count == 0)
        return failed(cli, PPN_ERROR_REFUSED,
                      "this machine did not know of any recovery phrase when it stored its key");
    int code = read_recovery_key(cli, key_path, &recovery);
    if (code != CLI_OK)
        return code;
    keys_pool_from_phrase(recovery.secret, &secret);
    keys_pool_sign_seed(&secret, seed);
    admission_keypair_from_seed(seed, &pool);
    keys_sealing_from_phrase(recovery.secret, &secret);
    keys_pool_sign_seed(&secret, seed);
    admission_keypair_from_seed(seed, &sealing);
    for (uint32_t i = 0; !opened && i < file->phrase_count; i++)
        opened = opens(file, &file->phrases[i], &recovery, &key) ||
                 opens(file, &file->phrases[i], &pool, &key) ||
                 opens(file, &file->phrases[i], &sealing, &key);
    admission_keypair_wipe(&recovery);
    admission_keypair_wipe(&pool);
    admission_keypair_wipe(&sealing);
    sodium_memzero(&secret, sizeof(secret));
    sodium_memzero(seed, sizeof(seed));
    return opened ? print_key(&key)
                  : failed(cli, PPN_ERROR_REFUSED,
                           "that is not the right recovery phrase or key; if the pool has had "
                           "several, try the others");
}

/* Only a member knows for sure whether this machine is sealed, so every machine that can produce a
 * TPM quote adds one. */
static void add_quote(const struct cli *cli, const struct ppn_hash *nonce,
                      struct state_key_question *question)
{
    char folder[HOST_PATH_MAX];
    struct host_boot boot;
    struct host_quote_command command;
    struct os_child_result result = {0};
    struct ppn_failure why;
    host_os_folder(cli->socket, folder);
    host_boot_read(folder, &boot);
    if (boot.sealable != PPN_SEALABLE_YES)
        return;
    host_quote_command(&boot, nonce, &command);
    question->has_evidence = os_child_run_sync(&(struct os_child_config){.argv = command.argv},
                                               &result, &why) == PPN_OK &&
                             os_child_ok(&result) && result.out.size > 0 &&
                             result.out.size <= ATTEST_QUOTE_MAX;
    if (question->has_evidence) {
        question->evidence =
            (struct attest_evidence){boot.measured, (uint32_t)result.out.size, {0}};
        memcpy(question->evidence.quote, result.out.data, result.out.size);
    }
    os_child_result_free(&result);
}

enum reply { SILENT, WAIT, OPENED, REFUSED };

/* Anybody could answer at an address. A returned key is therefore verified, and only a member for
 * which the key was wrapped can end the request. Otherwise a rented machine could make the six
 * words change constantly. */
static enum reply ask_at(const struct state_key_file *file, struct ppn_slice bytes, uint32_t index,
                         const struct admission_keypair *pair, struct state_key *key,
                         struct ppn_failure *why)
{
    char host[OS_ENDPOINT_TEXT], port[PORT_TEXT];
    struct state_key_box box;
    os_address_text(file->endpoints[index].address, host);
    (void)snprintf(port, sizeof(port), "%u", file->endpoints[index].port);
    const struct cli_tunnel_target target = {
        .host = host, .port = port, .pair = pair, .network = file->wrapped.network};
    const struct wire_join_message question = {.kind = WIRE_JOIN_STATE_KEY, .data = bytes};
    struct cli_tunnel_answer answer = {.data = ppn_writer(&box, sizeof(box))};
    cli_tunnel_ask(&target, &question, &answer);
    if (!answer.came)
        return SILENT;
    if (answer.data.size == sizeof(box) && opens(file, &box, pair, key))
        return OPENED;
    *why = answer.denial;
    return why->code == PPN_ERROR_REFUSED &&
                   state_key_box_of(&file->wrapped, &answer.seen.server, &box)
               ? REFUSED
               : WAIT;
}

/* Tries the endpoints in turn. After each attempt, it also retries the endpoint that answered most
 * recently. */
static enum reply keep_asking(const struct state_key_file *file, struct ppn_slice question,
                              const struct admission_keypair *pair, struct state_key *key,
                              struct ppn_failure *why)
{
    struct ppn_instant start = os_clock_boottime();
    uint32_t next = 0, last = 0;
    bool heard = false, told = false;
    for (bool again = false; !ppn_due(ppn_after(start, ppn_seconds(ASK_S)), os_clock_boottime());
         again = heard && !again) {
        uint32_t index = again ? last : next++ % file->endpoint_count;
        enum reply reply = ask_at(file, question, index, pair, key, why);
        if (reply == OPENED || reply == REFUSED)
            return reply;
        if (reply == WAIT) {
            heard = true;
            last = index;
        }
        if (!heard && !told &&
            ppn_due(ppn_after(start, ppn_seconds(SILENCE_S)), os_clock_boottime())) {
            told = true;
            (void)fputs("No other machine has answered yet. Is one switched on and connected to "
                        "this network?\n",
                        stderr);
        }
        (void)poll(NULL, 0, reply == WAIT ? AFTER_ANSWER_MS : AFTER_SILENCE_MS);
    }
    (void)ppn_fail(why, PPN_ERROR_TIMEOUT, "nobody approved the request within %d minutes",
                   ASK_S / 60);
    return SILENT;
}

static int ask_pool(struct cli *cli, const struct state_key_file *file)
{
    struct admission_keypair pair;
    struct state_key key;
    struct ppn_failure why = {0};
    struct state_key_question question = {.wrapped = ppn_slice(file->bytes, file->size)};
    uint8_t bytes[STATE_KEY_QUESTION_MAX];
    struct ppn_writer writer = ppn_writer(bytes, sizeof(bytes));
    char words[ADMISSION_WORDS_TEXT];
    if (file->wrapped.boxes.size == 0 || file->endpoint_count == 0)
        return failed(cli, PPN_ERROR_REFUSED,
                      "no other machine can unlock this disk; use the recovery phrase");
    (void)crypto_sign_keypair(pair.key.bytes, pair.secret);
    struct ppn_node_id asker = admission_key_node(&pair.key);
    struct ppn_hash nonce = state_key_nonce(&file->wrapped, &asker);
    add_quote(cli, &nonce, &question);
    state_key_question_encode(&question, &writer);
    admission_words(admission_crypto_sodium(), &file->wrapped.network, &file->wrapped.machine,
                    pair.key.bytes, words);
    (void)fprintf(stderr,
                  "This machine is asking the pool to unlock its disk, with these words:\n\n"
                  "    %s\n\n"
                  "On the Home page of the web UI, choose \"Compare the words\". Or run this on "
                  "another machine:\n"
                  "ppn unlock %s --words \"THE SIX WORDS\"\n",
                  words, file->name);
    enum reply reply = keep_asking(file, ppn_written(&writer), &pair, &key, &why);
    admission_keypair_wipe(&pair);
    return reply == OPENED ? print_key(&key) : cli_admin_failed(cli, why.code, &why);
}

/* Members do not answer this report, so it ends only after ASK_S, or when the machine is
 * revoked. */
static int report_missing(struct cli *cli, const struct state_key_file *file, const char *disk)
{
    struct admission_keypair pair;
    struct state_key key;
    struct ppn_failure why = {0};
    struct state_key_question question = {.wrapped = ppn_slice(file->bytes, file->size)};
    uint8_t bytes[STATE_KEY_QUESTION_MAX];
    struct ppn_writer writer = ppn_writer(bytes, sizeof(bytes));
    if (file->endpoint_count == 0)
        return failed(cli, PPN_ERROR_REFUSED, "this machine does not know of any other machine");
    (void)snprintf(question.missing_disk, sizeof(question.missing_disk), "%s", disk);
    (void)crypto_sign_keypair(pair.key.bytes, pair.secret);
    state_key_question_encode(&question, &writer);
    enum reply reply = keep_asking(file, ppn_written(&writer), &pair, &key, &why);
    return reply == REFUSED ? cli_admin_failed(cli, why.code, &why) : CLI_OK;
}

static const char *key_path, *missing_disk;

static int run(struct cli *cli)
{
    static struct state_key_file file;
    char *text = NULL;
    size_t size;
    const char *verb = cli->args[0], *path = cli->args[1];
    if (strcmp(verb, "wrap") == 0 && path == NULL)
        return cli_finish(wrap(cli));
    bool tells = strcmp(verb, "tell") == 0 && missing_disk != NULL && missing_disk[0] != '\0';
    bool uses_phrase = strcmp(verb, "phrase") == 0;
    if ((!uses_phrase && strcmp(verb, "ask") != 0 && !tells) || path == NULL)
        return cli_usage(cli, "say wrap, phrase FILE, ask FILE or tell FILE --missing DISK");
    if (sodium_init() < 0 || !cli_read_file(path, STATE_KEY_FILE_MAX, &text, &size))
        return CLI_FAILED;
    bool valid = state_key_file_read(ppn_slice(text, size), &file);
    free(text);
    if (!valid)
        return failed(cli, PPN_ERROR_CORRUPT,
                      "the wrapped key is damaged, or was written by a later version of PPN");
    if (tells)
        return cli_finish(report_missing(cli, &file, missing_disk));
    return cli_finish(strcmp(verb, "ask") == 0 ? ask_pool(cli, &file)
                                               : open_with_phrase(cli, &file, key_path));
}

static const struct cli_option options[] = {
    {"wrap", .help = "read the disk key from standard input, and print it in encrypted form"},
    {"phrase FILE", .help = "ask for the recovery phrase, then print the key"},
    {"ask FILE",
     .help = "print the key once the owner has approved the request on another machine"},
    {"tell FILE",
     .help = "report to the pool, for 30 minutes, that the disk that stores the VMs is missing"},
    {"--missing DISK", "with tell: a description that helps the owner identify the missing disk",
     .text = &missing_disk},
    {"--recovery KEY",
     "with phrase: read the recovery key from the file KEY instead of prompting for the recovery "
     "phrase",
     .text = &key_path, .complete = ":files"},
    {0}};

CLI_COMMAND(cli_state_key, "state-key",
            "wrap | phrase FILE [--recovery KEY] | ask FILE | tell FILE --missing DISK",
            "Protects or recovers a machine's disk key (used by PPN OS)", .run = run,
            .options = options, .arguments = {1, 2, "wrap phrase ask tell|:files"},
            .examples = "ppn state-key phrase wrapped.json\n");
