// SPDX-License-Identifier: ISC
#include <sodium.h>
#include <string.h>

#include "cli/common/cli_print.h"
#include "cli/sign/cli_ask.h"
#include "services/monitor/send/channel.h"

enum { TARGET_MAX = 512, TEST_S = 60 };

static struct {
    const char *name, *silent, *ca, *secret, *token, *server, *user, *from, *on;
    bool private_only, allow_rented, tls;
} given;

/* ---- the list ---- */

static void add_row(struct cli_table *table, const json_t *channel)
{
    const json_t *last = json_object_get(channel, "last_try");
    bool failed = cli_text(last, "error")[0] != '\0';
    char age[CLI_TEXT_MAX];
    cli_cell(table, CLI_BOLD, "%s", cli_text(channel, "name"));
    cli_cell(table, CLI_PLAIN, "%s", cli_text(channel, "type"));
    cli_cell(table, CLI_PLAIN, "%s", cli_text(channel, "where"));
    cli_cell(table, CLI_PLAIN, "%s", cli_flag(channel, "private") ? "your own" : "all");
    cli_age_text(cli_now_ms() - cli_number(last, "unix_ms", 0), age);
    if (last == NULL)
        cli_cell(table, CLI_DIM, "%s", "");
    else
        cli_cell(table, failed ? CLI_RED : CLI_GREEN, "%s on %s, %s%s", failed ? "failed" : "sent",
                 cli_text(last, "node"), age, strcmp(age, "now") != 0 ? " ago" : "");
}

static void print_details(const struct cli *cli, const json_t *channels)
{
    json_auto_t *seen = json_object();
    for (size_t i = 0; i < json_array_size(channels); i++) {
        const json_t *channel = json_array_get(channels, i);
        const json_t *open = json_object_get(channel, "open");
        const char *error = cli_text(json_object_get(channel, "last_try"), "error");
        if (error[0] != '\0')
            cli_fact(cli, "failed", CLI_RED, "%s: %s", cli_text(channel, "name"), error);
        for (size_t k = 0; k < json_array_size(open); k++) {
            const char *text = cli_text(json_array_get(open, k), "text");
            if (json_object_get(seen, text) == NULL)
                cli_fact(cli, "told", CLI_YELLOW, "%s", text);
            (void)json_object_set_new(seen, text, json_true());
        }
    }
}

static int list(struct cli *cli)
{
    static const char *const heads[] = {"NAME", "TYPE", "TO", "MACHINES", "LAST MESSAGE"};
    struct cli_table table;
    json_auto_t *answer = NULL;
    int code = cli_simple(cli, API_GET, "/v1/alerts", NULL, &answer);
    const json_t *channels = json_object_get(answer, "alerts");
    if (code == CLI_OK && !cli->json && json_array_size(channels) == 0) {
        (void)fputs("No alert channel is set up, so nobody is notified when something fails. To "
                    "add one, see: ppn alerts --help\n",
                    stderr);
    } else if (code == CLI_OK && !cli->json) {
        cli_table_init(&table, heads, sizeof(heads) / sizeof(heads[0]));
        for (size_t i = 0; i < json_array_size(channels); i++)
            add_row(&table, json_array_get(channels, i));
        cli_table_print(cli, &table, stdout);
        print_details(cli, channels);
    }
    return code;
}

/* ---- adding ---- */

static int put_text(struct cli *cli, json_t *channel, const char *key, const char *text)
{
    if (text != NULL && json_object_set_new(channel, key, json_string(text)) != 0)
        return cli_usage(cli, "the channel's \"%s\" is not UTF-8 text", key);
    return CLI_OK;
}

static int put_secret(struct cli *cli, json_t *channel, const char *key, const char *path)
{
    char secret[INPUT_SECRET_MAX + 1];
    if (path == NULL)
        return CLI_OK;
    int code =
        cli_read_secret(path, secret) == CLI_OK ? put_text(cli, channel, key, secret) : CLI_USAGE;
    sodium_memzero(secret, sizeof(secret));
    return code;
}

static int put_ca(struct cli *cli, json_t *channel, const char *path)
{
    char pem[INPUT_CERTIFICATE_MAX + 1];
    if (path == NULL)
        return CLI_OK;
    return cli_read_certificate(path, pem) == CLI_OK ? put_text(cli, channel, "ca", pem)
                                                     : CLI_USAGE;
}

static int put_server(struct cli *cli, json_t *channel)
{
    char url[ALERT_URL_MAX + 2];
    const char *colon = strrchr(given.server, ':');
    bool has_port = colon != NULL && strchr(colon, ']') == NULL;
    bool tls = given.tls || (has_port && strcmp(colon, ":465") == 0);
    (void)snprintf(url, sizeof(url), "%s://%s%s", tls ? "smtps" : "smtp", given.server,
                   has_port ? ""
                   : tls    ? ":465"
                            : ":587");
    return put_text(cli, channel, "url", url);
}

static int put_mail(struct cli *cli, json_t *channel, const char *to)
{
    char password[ADMISSION_PASSPHRASE_MAX + 1];
    bool user_is_address = given.user != NULL && strchr(given.user, '@') != NULL;
    if (given.server == NULL)
        return cli_usage(cli, "mail needs --server HOST[:PORT], and usually --user");
    int code = put_server(cli, channel);
    if (code == CLI_OK)
        code = put_text(cli, channel, "to", to);
    if (code == CLI_OK)
        code = put_text(cli, channel, "user", given.user);
    if (code == CLI_OK)
        code = put_text(cli, channel, "from",
                        given.from != NULL ? given.from : (user_is_address ? given.user : to));
    if (code != CLI_OK || given.user == NULL || given.secret != NULL)
        return code == CLI_OK ? put_secret(cli, channel, "secret", given.secret) : code;
    if (!cli_ask("Password at the mail server: ", true, password))
        return cli_usage(cli, "there is no terminal to ask for the password; use --password-file");
    code = put_text(cli, channel, "secret", password);
    sodium_memzero(password, sizeof(password));
    return code;
}

static int put_channel(struct cli *cli, json_t *channel, const char *type, const char *where)
{
    bool mail = strcmp(type, "mail") == 0;
    uint32_t seconds = 0;
    if (!mail && strcmp(type, "ntfy") != 0 && strcmp(type, "webhook") != 0)
        return cli_usage(cli, "the channel's type must be mail, ntfy or webhook");
    if (mail ? given.token != NULL
             : given.server || given.tls || given.user || given.from || given.secret)
        return cli_usage(cli, "--token-file is for ntfy and webhook; --server, --tls, --user, "
                              "--password-file and --from are for mail");
    if (given.silent != NULL && !cli_parse_seconds(given.silent, &seconds))
        return cli_usage(cli, "--silent-after needs a time, such as 10m or 12h");
    if (given.silent != NULL)
        (void)json_object_set_new(channel, "silent_after_s", json_integer(seconds));
    (void)json_object_set_new(channel, "type", json_string(type));
    int code = put_ca(cli, channel, given.ca);
    if (code != CLI_OK || mail)
        return code == CLI_OK ? put_mail(cli, channel, where) : code;
    code = strcmp(where, "-") == 0 ? put_secret(cli, channel, "url", "-")
                                   : put_text(cli, channel, "url", where);
    return code == CLI_OK ? put_secret(cli, channel, "secret", given.token) : code;
}

/* Prints which machines will get the secret before it is entered or sent, so that the user can
 * still cancel. */
static void print_recipients(const json_t *pool, bool private)
{
    const json_t *others = json_object_get(pool, "untrusted");
    const char *first = json_string_value(json_array_get(others, 0));
    if (private && cli_number(pool, "trusted_count", 0) < 2)
        (void)fputs(
            "Only this machine stores the channel, so no alert is sent if this machine fails.\n",
            stderr);
    if (private && first != NULL)
        (void)fputs("Rented machines do not get this channel, so they cannot report an outage of "
                    "the whole office through it.\n",
                    stderr);
    if (private)
        return;
    (void)fprintf(stderr,
                  "Every machine gets the channel's address and secret, so that any of them can "
                  "notify you if the others fail.\n"
                  "This includes rented ones%s%s%s%s, whose provider could read them.%s\n",
                  first != NULL ? " (now " : "", first != NULL ? first : "",
                  json_array_size(others) > 1 ? " and more" : "", first != NULL ? ")" : "",
                  given.allow_rented ? "" : " To prevent that, use --private");
}

static int add(struct cli *cli, const char *type, const char *where)
{
    const char *name = given.name != NULL ? given.name : type;
    char target[TARGET_MAX];
    int code = CLI_OK;
    json_t *pool = cli_call(cli, API_GET, "/v1/alerts", NULL, NULL, &code);
    if (pool == NULL)
        return code;
    /* The daemon applies this default too, but one that runs 0.6.0 does not. */
    bool private = given.private_only || (given.user != NULL && !given.allow_rented);
    print_recipients(pool, private);
    json_decref(pool);
    if (name[0] == '\0' || !cli_target(target, sizeof(target), "alerts", name, ""))
        return cli_usage(cli,
                         "a channel's name must have 1 to 63 lowercase letters, digits and dashes");
    json_t *channel = json_object();
    code = put_channel(cli, channel, type, where);
    bool plain = strncmp(cli_text(channel, "url"), "http:", 5) == 0;
    if (code == CLI_OK)
        code = cli_simple(cli, API_PUT, target,
                          json_pack("{s:O,s:b,s:o*}", "channel", channel, "private", private,
                                    "allow_rented", given.allow_rented ? json_true() : NULL),
                          NULL);
    json_decref(channel);
    if (code == CLI_OK && plain)
        (void)fputs(
            "With http, anybody on the network path can read the messages and the secret.\n",
            stderr);
    if (code == CLI_OK && !cli->json)
        (void)printf("Added the channel %s. Try it now: ppn alerts test\n", name);
    return code;
}

/* ---- removing and testing ---- */

static int remove_channel(struct cli *cli, const char *name)
{
    char target[TARGET_MAX];
    if (name[0] == '\0' || !cli_target(target, sizeof(target), "alerts", name, ""))
        return cli_usage(cli, "that is not the name of a channel; see ppn alerts");
    int code = cli_simple(cli, API_DELETE, target, NULL, NULL);
    if (code == CLI_OK && !cli->json)
        (void)printf("Removed the channel %s. A machine that had its secret may have kept it.\n",
                     name);
    return code;
}

static int test_one(struct cli *cli, const char *name, const char *node)
{
    char target[TARGET_MAX], rest[TARGET_MAX / 2];
    if (node != NULL && !ppn_name_valid(node))
        return cli_usage(cli, "--on needs the name of a node; see ppn nodes");
    (void)snprintf(rest, sizeof(rest), "/test%s%s", node != NULL ? "?node=" : "",
                   node != NULL ? node : "");
    if (name[0] == '\0' || !cli_target(target, sizeof(target), "alerts", name, rest))
        return cli_usage(cli, "that is not the name of a channel; see ppn alerts");
    api_client_timeout(cli_api(cli), TEST_S);
    int code = cli_simple(cli, API_POST, target, NULL, NULL);
    if (code == CLI_OK && !cli->json)
        (void)printf("%s: the server accepted a test message\n", name);
    return code;
}

static int test_all(struct cli *cli, const char *node)
{
    struct api_client_failure none = {0};
    int code = CLI_OK;
    json_auto_t *answer = cli_call(cli, API_GET, "/v1/alerts", NULL, NULL, &code);
    const json_t *channels = json_object_get(answer, "alerts");
    (void)ppn_fail(&none.failure, PPN_ERROR_NOT_FOUND,
                   "the pool has no channel; ppn alerts --help shows how to add one");
    if (answer != NULL && json_array_size(channels) == 0)
        code = cli_failed(cli, &none);
    for (size_t i = 0; i < json_array_size(channels); i++) {
        int one = test_one(cli, cli_text(json_array_get(channels, i), "name"), node);
        code = code != CLI_OK ? code : one;
    }
    return code;
}

static int run_alerts(struct cli *cli)
{
    bool for_add = given.name || given.silent || given.ca || given.secret || given.token ||
                   given.server || given.user || given.from || given.private_only ||
                   given.allow_rented || given.tls;
    int count = cli->arg_count;
    const char *word = count > 0 ? cli->args[0] : "";
    if ((for_add && strcmp(word, "add") != 0) || (given.on != NULL && strcmp(word, "test") != 0))
        return cli_usage(cli, "--on applies only to test, and the other options only to add");
    if (count == 0)
        return cli_finish(list(cli));
    if (count == 3 && strcmp(word, "add") == 0)
        return cli_finish(add(cli, cli->args[1], cli->args[2]));
    if (count == 2 && (strcmp(word, "remove") == 0 || strcmp(word, "rm") == 0))
        return cli_finish(remove_channel(cli, cli->args[1]));
    if (count < 3 && strcmp(word, "test") == 0)
        return cli_finish(count == 1 ? test_all(cli, given.on)
                                     : test_one(cli, cli->args[1], given.on));
    return cli_usage(
        cli,
        "expected add mail ADDRESS, add ntfy URL, add webhook URL, remove NAME or test [NAME]");
}

static const struct cli_option options[] = {
    {"add TYPE TO", .help = "add an alert channel: mail ADDRESS, ntfy URL or webhook URL; use - to "
                            "read the URL from standard input"},
    {"--name NAME", "name of the alert channel (default: its type)", .text = &given.name},
    {"--private",
     "keep the channel's credentials off rented machines, which then cannot send alerts through it "
     "(default for mail with a login)",
     .flag = &given.private_only},
    {"--allow-rented", "give the mail password to rented machines too, whose providers can read it",
     .flag = &given.allow_rented},
    {"--silent-after TIME",
     "send an alert when a machine has been unreachable for this long (default: 10m)",
     .text = &given.silent},
    {"--ca FILE", "trust only this certificate authority, for a self-hosted server",
     .text = &given.ca},
    {"--server HOST[:PORT]", "the mail server (default port: 587, with STARTTLS)",
     .text = &given.server},
    {"--tls", "use implicit TLS (port 465) instead of STARTTLS", .flag = &given.tls},
    {"--user NAME", "log in to the mail server as NAME; prompts for the password",
     .text = &given.user},
    {"--password-file FILE", "read the password from FILE", .text = &given.secret},
    {"--from ADDRESS",
     "the sender's address (default: the user name if it is an address, otherwise the recipient)",
     .text = &given.from},
    {"--token-file FILE", "for ntfy and webhooks: send the bearer token in FILE",
     .text = &given.token},
    {"--on NODE", "with test: send the message from NODE", .text = &given.on},
    {0}};

CLI_COMMAND(cli_alerts, "alerts",
            "[add TYPE TO [OPTION]... | remove NAME | test [NAME] [--on NODE]]",
            "Sets up notifications about failures by email, ntfy or webhook", .run = run_alerts,
            .options = options, .arguments = {0, 3, "add remove test|mail ntfy webhook /v1/alerts"},
            .examples = "ppn alerts add mail me@example.org --server smtp.example.org --user ppn\n"
                        "ppn alerts add ntfy https://ntfy.example.org/my-secret-topic\n"
                        "ppn alerts test\n");
