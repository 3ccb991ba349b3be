// SPDX-License-Identifier: ISC
#include "cli/admin/cli_release_feed.h"

#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "cli/common/cli_advice.h"
#include "cli/common/cli_print.h"
#include "lib/base/host.h"
#include "lib/input/text.h"
#include "pool/admission/releases.h"
#include "services/upgrade/core/feed_signature.h"

enum { WAIT_MS = 120000, POLL_MS = 250 };

static void print_news(const struct cli *cli, const json_t *release)
{
    static const char *const heads[] = {"PACKAGE", "FROM", "TO"}, *const keys[] = {"name", "from",
                                                                                   "to"};
    const json_t *changes = json_object_get(release, "changes");
    struct cli_table table;
    for (struct ppn_slice notes = input_string(cli_text(release, "notes")); notes.size > 0;) {
        struct ppn_slice line = input_trim(input_line(&notes));
        cli_fact(cli, "", CLI_PLAIN, "%.*s", (int)line.size, (const char *)line.data);
    }
    if (json_array_size(changes) == 0)
        return;
    cli_table_init(&table, heads, 3);
    for (size_t i = 0; i < 3 * json_array_size(changes); i++)
        cli_cell(&table, CLI_PLAIN, "%s", cli_text(json_array_get(changes, i / 3), keys[i % 3]));
    (void)printf("\nCompared with %s:\n", cli_text(release, "compared_with"));
    cli_table_print(cli, &table, stdout);
}

void cli_release_feed_print(const struct cli *cli, const json_t *release_feed)
{
    const json_t *release = json_object_get(release_feed, "release");
    const char *state = cli_text(release_feed, "state"), *node = cli_text(release_feed, "node");
    const char *error = cli_text(json_object_get(release_feed, "error"), "message");
    char age[CLI_TEXT_MAX];
    cli_age_text(cli_now_ms() - cli_number(release_feed, "checked_unix_ms", 0) + 1000, age);
    cli_fact(cli, "Feed", CLI_PLAIN, "%s", cli_text(release_feed, "url"));
    cli_fact(cli, "Key", CLI_PLAIN, "%s", cli_text(release_feed, "key"));
    if (node[0] != '\0')
        cli_fact(cli, "Checked", CLI_PLAIN, "%s ago, by %s", age, node);
    if (error[0] != '\0')
        cli_fact(cli, "Problem", CLI_RED, "%s", error);
    if (release != NULL)
        cli_fact(cli, "Release", CLI_PLAIN, "%s: %s", cli_text(release, "version"),
                 strcmp(state, "unused") == 0    ? "no machine runs PPN OS; on Debian, use apt"
                 : strcmp(state, "current") == 0 ? "no machine needs it"
                                                 : state);
    if (strcmp(state, "ready") != 0 && strcmp(state, "withdrawn") != 0)
        return;
    print_news(cli, release);
    (void)printf("\nTo install it: ppn upgrade --approve --sha256 %s\n",
                 cli_text(release, "sha256"));
}

/* Requests a check and waits for its result, but not for the download of a release. */
static int ask(struct cli *cli, const char *target, json_t *body)
{
    int code = CLI_OK;
    json_decref(cli_call(cli, API_POST, target, body, NULL, &code));
    for (int waited_ms = 0; code == CLI_OK; waited_ms += POLL_MS) {
        (void)usleep(POLL_MS * 1000);
        json_auto_t *answer = cli_call(cli, API_GET, "/v1/upgrade", NULL, NULL, &code);
        const json_t *release_feed = json_object_get(answer, "feed");
        if (waited_ms > WAIT_MS)
            return cli_fail(cli, PPN_ERROR_TIMEOUT, PPN_NEXT(UPGRADE),
                            "the release feed has not been checked yet; check again later: {next}");
        if (answer == NULL || cli_flag(release_feed, "checking"))
            continue;
        if (cli->json)
            cli_print_json(json_incref(answer));
        else
            cli_release_feed_print(cli, release_feed);
        return json_object_get(release_feed, "error") != NULL ? CLI_FAILED : CLI_OK;
    }
    return code;
}

int cli_release_feed_check(struct cli *cli)
{
    return ask(cli, "/v1/upgrade/check", json_object());
}

int cli_release_feed_follow(struct cli *cli, const char *url, struct cli_keys keys)
{
    char text[INPUT_TEXT_GROWTH * FEED_KEY_FILE_MAX], *file = NULL;
    struct ppn_writer writer = ppn_writer(text, sizeof(text));
    struct ppn_failure failure;
    struct feed_key key;
    size_t size = 0;
    if (keys.count == 0)
        return cli_usage(cli, "--follow needs --key with the publisher's public key");
    if ((access(keys.paths[0], F_OK) == 0 || strstr(keys.paths[0], ".pub") != NULL) &&
        !cli_read_file(keys.paths[0], FEED_KEY_FILE_MAX, &file, &size))
        return CLI_FAILED;
    enum ppn_error error = input_text(
        file != NULL ? ppn_slice(file, size) : input_string(keys.paths[0]), &writer, &failure);
    free(file);
    if (error != PPN_OK)
        return cli_usage(cli, "the key's file %s", failure.text);
    if (ppn_host_check(url, &failure) != PPN_OK ||
        feed_setting_read(url, ppn_written(&writer), &key, &failure) != PPN_OK)
        return cli_usage(cli, "%s", failure.text);
    keys.paths[0] = keys.paths[--keys.count];
    struct admission_entry entry = {.kind = ADMISSION_RIGHTS,
                                    .as.rights.node =
                                        admission_feed_key_mark(feed_setting_hash(url, &key))};
    struct cli_admin admin;
    bool here = cli_signs_here(cli, &keys);
    int code = here ? cli_admin_open(cli, &keys, &admin) : cli_own_key(cli);
    if (here && code == CLI_OK)
        code = cli_admin_sign(cli, &admin, &entry);
    if (here)
        cli_admin_close(&admin);
    if (code != CLI_OK)
        return code;
    return ask(cli, "/v1/upgrade/feed",
               json_pack("{ss ss}", "url", url, "key", feed_key_text(&key, text)));
}

int cli_release_feed_offer(struct cli *cli, bool named, struct ppn_hash *hash)
{
    int code = CLI_OK;
    json_auto_t *answer = cli_call(cli, API_GET, "/v1/upgrade", NULL, NULL, &code);
    const json_t *release_feed = json_object_get(answer, "feed"),
                 *release = json_object_get(release_feed, "release");
    if (answer == NULL)
        return code;
    const char *state = cli_text(release_feed, "state");
    if ((strcmp(state, "ready") != 0 && !(named && strcmp(state, "withdrawn") == 0)) ||
        ppn_unhex(cli_text(release, "sha256"), hash->bytes, PPN_HASH_SIZE) != PPN_OK)
        return cli_fail(cli, PPN_ERROR_NOT_FOUND, PPN_NEXT(UPGRADE),
                        "no release of a feed is waiting for approval; see {next}");
    (void)fprintf(stderr, "PPN OS %s, SHA-256 %s\n", cli_text(release, "version"),
                  cli_text(release, "sha256"));
    return CLI_OK;
}
