// SPDX-License-Identifier: ISC
#include "cli/backup/cli_repository.h"

#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "cli/admin/cli_backup_key.h"
#include "cli/backup/cli_sftp.h"
#include "cli/common/cli_print.h"
#include "cli/common/cli_task.h"
#include "cli/setup/program.h"
#include "cli/sign/cli_ask.h"
#include "cli/sign/cli_phrase.h"
#include "lib/base/json.h"
#include "lib/base/step.h"
#include "lib/os/os_time_text.h"

enum { KNOWN_TRIES = 150, KNOWN_PAUSE_MS = 200, PASSWORD_TRIES = 3 };

#define REPOSITORIES "/v1/backup-places"

/* The secret is sent untrimmed, because the daemon tries it both with and without surrounding white
 * space. */
static bool set_secret(json_t *body, const char *key, char line[static INPUT_SECRET_MAX + 1])
{
    bool set = line[0] != '\0' && json_object_set_new(body, key, json_string(line)) == 0;
    explicit_bzero(line, INPUT_SECRET_MAX + 1);
    return set;
}

/* Prompts for a secret and adds it to `body`. Returns false on failure, or if there is no
 * terminal. */
static bool ask_secret(const char *question, const char *key, json_t *body)
{
    char line[INPUT_SECRET_MAX + 1];
    return isatty(STDIN_FILENO) && cli_ask_exact(question, line) && set_secret(body, key, line);
}

static bool add_variable(const char *name, const char *key, json_t *body)
{
    const char *value = getenv(name);
    return value != NULL && value[0] != '\0' &&
           json_object_set_new(body, key, json_string(value)) == 0;
}

static int add_files(const struct cli_repository *repo, json_t *body)
{
    char line[INPUT_SECRET_MAX + 1], pem[INPUT_CERTIFICATE_MAX + 1];
    if (repo->password_file != NULL) {
        int code = cli_read_secret_exact(repo->password_file, line);
        if (code != CLI_OK || !set_secret(body, "password", line))
            return code != CLI_OK ? code : CLI_FAILED;
    }
    if (repo->ca == NULL)
        return CLI_OK;
    int code = cli_read_certificate(repo->ca, pem);
    if (code == CLI_OK && json_object_set_new(body, "ca", json_string(pem)) != 0)
        return CLI_FAILED;
    return code;
}

static int add_login(struct cli *cli, json_t *body)
{
    char user[ADMISSION_PASSPHRASE_MAX + 1], typed[INPUT_SECRET_MAX + 1];
    bool named =
        add_variable("PPN_SMB_USER", "smb_user", body) ||
        (isatty(STDIN_FILENO) && cli_ask("User name for the share, or guest: ", false, user) &&
         json_object_set_new(body, "smb_user", json_string(user)) == 0);
    const char *password = getenv("PPN_SMB_PASSWORD");
    if (named && password == NULL && isatty(STDIN_FILENO) &&
        cli_ask_exact("Password of that user (none for a guest): ", typed))
        password = typed;
    bool complete = named && password != NULL &&
                    (password[0] == '\0' ||
                     json_object_set_new(body, "smb_password", json_string(password)) == 0);
    explicit_bzero(typed, sizeof(typed));
    if (complete)
        return CLI_OK;
    return cli_usage(
        cli, "a share needs a user and a password: set PPN_SMB_USER and PPN_SMB_PASSWORD, or run "
             "this on a terminal. For a guest share, use the user guest and an empty password");
}

bool cli_repository_s3_key(json_t *body)
{
    return (add_variable("AWS_ACCESS_KEY_ID", "s3_key_id", body) ||
            ask_secret("Key ID for S3: ", "s3_key_id", body)) &&
           (add_variable("AWS_SECRET_ACCESS_KEY", "s3_secret", body) ||
            ask_secret("Secret key for S3: ", "s3_secret", body));
}

static int add_keys(struct cli *cli, const struct cli_repository *repo,
                    const struct restic_location *location, json_t *body)
{
    if (location->kind == RESTIC_SFTP)
        return cli_sftp_keys(cli, location, repo->yes, body);
    if (location->kind == RESTIC_SMB)
        return add_login(cli, body);
    if (location->kind != RESTIC_S3)
        return CLI_OK;
    (void)add_variable("AWS_DEFAULT_REGION", "s3_region", body);
    if (cli_repository_s3_key(body))
        return CLI_OK;
    return cli_usage(cli, "S3 needs its keys: set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or "
                          "run this on a terminal");
}

/* The key that the pool knows may have been revoked after an attack, or may not have permission to
 * read versions. */
static bool add_other_key(struct cli *cli, const struct cli_repository *repo,
                          const struct restic_location *location, const struct ppn_failure *refusal,
                          json_t *body)
{
    char text[sizeof(refusal->text)];
    if (!restic_location_is_view(location) || refusal->code != PPN_ERROR_UNAUTHORIZED ||
        refusal->advice.cause != PPN_CAUSE_NONE || json_object_get(body, "s3_key_id") != NULL ||
        (getenv("AWS_ACCESS_KEY_ID") == NULL && !isatty(STDIN_FILENO)))
        return false;

    (void)ppn_text_copy(text, sizeof(text), refusal->text);
    cli_clean(text);
    (void)fprintf(stderr, "The pool's key does not work (%s). Trying another key.\n", text);
    return add_keys(cli, repo, location, body) == CLI_OK;
}

static int confirm_bucket(struct cli *cli, const struct cli_repository *repo,
                          const struct ppn_failure *refusal, json_t *body)
{
    char text[sizeof(refusal->text)];

    (void)ppn_text_copy(text, sizeof(text), refusal->text);
    cli_clean(text);
    (void)fprintf(stderr, "Warning: %s.\n", text);
    int code = cli_confirm(cli, repo->yes, "Create the bucket?");
    if (code != CLI_OK)
        return code;

    (void)fputs("Creating the bucket.\n", stderr);
    return ppn_json_put(body, "create_bucket", json_true()) ? CLI_OK : CLI_FAILED;
}

/* Tries again after each refusal that the user can fix: an unknown SSH key, a missing bucket, a wrong
 * password. */
static int add_repository(struct cli *cli, const struct cli_repository *repo,
                          const struct restic_location *location, json_t *body, bool *created)
{
    struct api_client_call call = {.method = API_POST, .target = REPOSITORIES, .body = body};
    struct api_client_failure failure;
    bool installed = false;
    for (int passwords = 0;;) {
        char *text = NULL;
        api_client_timeout(cli_api(cli), CLI_REPOSITORY_TIMEOUT_S);
        enum ppn_error error = api_client_do(cli_api(cli), &call, &text, &failure);
        api_client_timeout(cli_api(cli), API_CLIENT_TIMEOUT_S);
        json_t *answer = error == PPN_OK ? json_loads(text, 0, NULL) : NULL;
        *created = cli_flag(answer, "created");
        json_decref(answer);
        free(text);
        if (error == PPN_OK)
            return CLI_OK;
        enum ppn_cause cause = failure.failure.advice.cause;
        if (!installed && error == PPN_ERROR_UNAUTHORIZED && cause == PPN_CAUSE_SSH_KEY_REFUSED) {
            int code = cli_sftp_install(cli, location, repo->yes, cli_text(body, "host_key"));
            if (code != CLI_OK)
                return code;
            installed = true;
            continue;
        }
        if (cause == PPN_CAUSE_NO_BUCKET && !cli_flag(body, "create_bucket")) {
            int code = confirm_bucket(cli, repo, &failure.failure, body);
            if (code != CLI_OK)
                return code;
            continue;
        }
        if (add_other_key(cli, repo, location, &failure.failure, body))
            continue;
        bool needs_password =
            cause == PPN_CAUSE_PASSWORD_NEEDED || cause == PPN_CAUSE_PASSWORD_WRONG;
        const char *question =
            passwords == 0 ? "Password from the recovery sheet: " : "Wrong password. Try again: ";
        if (!needs_password || repo->phrase || repo->password_file != NULL ||
            passwords == PASSWORD_TRIES || !ask_secret(question, "password", body))
            return cli_failed(cli, &failure);
        passwords++;
    }
}

static bool is_listed(const json_t *answer, const char *location)
{
    return ppn_json_item(json_object_get(answer, "places"), "location", location) != NULL ||
           ppn_json_item(json_object_get(answer, "views"), "location", location) != NULL;
}

/* The destinations whose credentials the pool has for a view: its own, and those of open views. */
static json_t *viewable_repositories(const json_t *answer)
{
    const json_t *views = json_object_get(answer, "views");
    json_t *repos = json_deep_copy(json_object_get(answer, "places"));

    for (size_t i = 0; i < json_array_size(views); i++) {
        char text[RESTIC_LOCATION_MAX + 1];
        (void)ppn_text_copy(text, sizeof(text), cli_text(json_array_get(views, i), "location"));
        text[strcspn(text, "@")] = '\0';
        if (ppn_json_item(repos, "location", text) == NULL)
            (void)json_array_append_new(repos, json_pack("{ss}", "location", text));
    }
    return repos;
}

/* A folder is registered on its own machine, so this node learns of it a moment later. */
static void wait_until_known(struct cli *cli, const char *location, bool writable)
{
    bool known = false;
    int code;
    for (int tries = 0; !known && tries < KNOWN_TRIES; tries++) {
        if (tries > 0)
            setup_pause_ms(KNOWN_PAUSE_MS);
        json_t *answer = cli_call(cli, API_GET, REPOSITORIES, NULL, NULL, &code);
        const json_t *listed =
            ppn_json_item(json_object_get(answer, "places"), "location", location);
        known = answer == NULL ||
                (is_listed(answer, location) && !(writable && cli_flag(listed, "restore_only")));
        json_decref(answer);
    }
}

/* Asks for confirmation of a path that looks absolute but is not, unless run by a script. */
static int check_new(struct cli *cli, const struct cli_repository *repo,
                     const struct restic_location *location)
{
    struct ppn_failure failure;
    if (restic_location_check_new(repo->text, location, &failure) != PPN_OK)
        return cli_usage(cli, "%s", failure.text);
    if (!restic_location_seems_absolute(repo->text, location))
        return CLI_OK;
    (void)fprintf(stderr,
                  "This is the folder %s in the home folder of %s. For /%s, put two slashes "
                  "before the path.\n",
                  location->path, location->user, location->path);
    return cli_confirm(cli, repo->yes || !isatty(STDIN_FILENO), "Back up into the home folder?");
}

static int register_repository(struct cli *cli, const struct cli_repository *repo,
                               const struct restic_location *location, bool known)
{
    /* New keys must be able to store backups. A known repository is never created again. */
    bool writes = repo->create || (known && repo->new_keys && !restic_location_is_view(location));
    json_t *body = json_pack("{s:s, s:b, s:b}", "place", location->text, "create", writes,
                             "system_disk", repo->system_disk);
    bool created = false;
    struct ppn_failure failure;
    int code = !known && repo->create ? check_new(cli, repo, location) : CLI_OK;
    if (code == CLI_OK &&
        restic_location_check_host(location, !known && repo->create, &failure) != PPN_OK)
        code = cli_usage(cli, "%s", failure.text);
    if (code == CLI_OK)
        code = add_files(repo, body);
    if (code == CLI_OK && (!known || repo->new_keys))
        code = add_keys(cli, repo, location, body);
    if (code == CLI_OK)
        code = add_repository(cli, repo, location, body, &created);
    if (code == CLI_OK && restic_location_is_view(location) && !cli->json &&
        json_object_get(body, "s3_key_id") != NULL)
        (void)fprintf(stderr,
                      "The pool keeps this key for %d days. If it can delete backups, revoke it "
                      "when you have finished.\n",
                      RESTIC_VIEW_DAYS);
    json_decref(body);
    if (code == CLI_OK)
        wait_until_known(cli, location->text, repo->system_disk);
    if (code != CLI_OK || !created)
        return code;
    /* Standard output is for the command's own result. */
    return cli_repository_print_sheet(cli, location->text, stderr);
}

json_t *cli_repository_scheduled(struct cli *cli)
{
    json_auto_t *answer = cli_fetch(cli, "/v1/backup-schedule");
    json_t *repos = json_array();
    const json_t *schedule = json_object_get(answer, "schedule");
    const json_t *obstacle =
        ppn_json_item(json_object_get(schedule, "obstacles"), "place", cli_text(schedule, "place"));
    if (ppn_json_is(obstacle, "reason", "unknown"))
        return repos;

    (void)json_array_append(repos, json_object_get(schedule, "place"));
    if (cli_text(schedule, "other_place")[0] != '\0')
        (void)json_array_append(repos, json_object_get(schedule, "other_place"));
    (void)json_array_extend(repos, json_object_get(schedule, "spare_places"));
    return repos;
}

enum ppn_error cli_repository_list(struct cli *cli, const char *location, char **text,
                                   struct api_client_failure *failure)
{
    char key[RESTIC_REPOSITORY_KEY_TEXT], target[128];
    restic_repository_key(location, key);
    (void)snprintf(target, sizeof(target), "/v1/backups?place=%s", key);
    api_client_timeout(cli_api(cli), CLI_REPOSITORY_TIMEOUT_S);
    enum ppn_error error =
        api_client_do(cli_api(cli), &(struct api_client_call){.method = API_GET, .target = target},
                      text, failure);
    api_client_timeout(cli_api(cli), API_CLIENT_TIMEOUT_S);
    return error;
}

static bool is_unreachable(struct cli *cli, const char *location)
{
    struct api_client_failure failure;
    char *text = NULL;
    enum ppn_error error = cli_repository_list(cli, location, &text, &failure);
    free(text);
    return error != PPN_OK && failure.failure.code == PPN_ERROR_UNREACHABLE;
}

/* Picks the first scheduled repository that is reachable. If none is reachable, it picks the first
 * repository, so that its error explains why. */
static bool scheduled_repository(struct cli *cli, char location[static RESTIC_LOCATION_MAX + 1])
{
    json_auto_t *repos = cli_repository_scheduled(cli);
    size_t count = json_array_size(repos), i = 0;
    while (count > 1 && i < count &&
           is_unreachable(cli, json_string_value(json_array_get(repos, i))))
        i++;
    if (count > 0)
        (void)ppn_text_copy(location, RESTIC_LOCATION_MAX + 1,
                            json_string_value(json_array_get(repos, i < count ? i : 0)));
    return count > 0;
}

/* A restore never guesses among repositories: the disk that is attached may have old backups. */
static int default_repository(struct cli *cli, const json_t *repos, bool writes,
                              char location[static RESTIC_LOCATION_MAX + 1])
{
    if (json_array_size(repos) > 1 && writes && scheduled_repository(cli, location))
        return CLI_OK;
    if (json_array_size(repos) == 0)
        return cli_usage(cli, "the pool has no backup destination yet: name one, such as "
                              "/media/usb/ppn, sftp:USER@HOST:PATH or s3:https://HOST/BUCKET");
    if (json_array_size(repos) > 1)
        return cli_usage(cli,
                         "the pool has several backup destinations: name one; see ppn backups");
    (void)ppn_text_copy(location, RESTIC_LOCATION_MAX + 1,
                        cli_text(json_array_get(repos, 0), "location"));
    return CLI_OK;
}

void cli_repository_unalias(const json_t *answer, struct restic_location *location)
{
    const json_t *repos = json_object_get(answer, "places");
    const json_t *known = ppn_json_item(repos, "alias", location->text);
    struct restic_location listed;

    if (known != NULL && ppn_json_item(repos, "location", location->text) == NULL &&
        restic_location_parse(cli_text(known, "location"), "", &listed, NULL) == PPN_OK)
        *location = listed;
}

/* Finds the location that --from and --as-of refer to. --from may be the key of a known
 * destination. */
static int choose_location(struct cli *cli, const struct cli_repository *repo, const json_t *answer,
                           struct restic_location *location)
{
    char text[RESTIC_LOCATION_MAX + 1] = "";
    struct ppn_failure failure;
    struct os_time_span span = {};
    if (repo->as_of != NULL && !os_time_parse(repo->as_of, &span))
        return cli_usage(cli, "--as-of takes 2026-01-31, \"2026-01-31 14:00\" or "
                              "2026-01-31T14:00:00Z");

    int64_t as_of_ms = span.whole_day ? span.last_unix_ms : span.first_unix_ms;
    json_auto_t *repos = repo->as_of != NULL ? viewable_repositories(answer)
                                             : json_incref(json_object_get(answer, "places"));
    int code = repo->text == NULL ? default_repository(cli, repos, repo->create, text) : CLI_OK;
    if (code != CLI_OK)
        return code;

    const char *named = repo->text != NULL ? repo->text : text;
    const json_t *by_key = named[0] != '\0' ? ppn_json_item(repos, "key", named) : NULL;
    if (restic_location_parse(by_key != NULL ? cli_text(by_key, "location") : named,
                              cli_text(answer, "node"), location, &failure) != PPN_OK ||
        (repo->as_of != NULL && restic_location_make_view(location, as_of_ms, &failure) != PPN_OK))
        return cli_usage(cli, "%s", failure.text);

    const json_t *listed = ppn_json_item(repos, "location", location->text);
    if (repo->create && repo->text != NULL && by_key == NULL && cli_flag(listed, "ambiguous"))
        return cli_usage(cli,
                         "%s is a folder on the machine that used to have this name. To back up "
                         "there, write %s. For the new %s, choose another folder",
                         location->text, cli_text(listed, "alias"), location->host);
    cli_repository_unalias(answer, location);
    if (repo->create && restic_location_is_view(location))
        return cli_usage(cli, RESTIC_VIEW_READ_ONLY, location->text);
    return CLI_OK;
}

/* Whether the pool has the credentials for this location. */
static bool is_known(const json_t *answer, const struct restic_location *location)
{
    char destination[RESTIC_LOCATION_MAX + 1];
    if (!restic_location_is_view(location))
        return is_listed(answer, location->text);

    json_auto_t *repos = viewable_repositories(answer);
    restic_location_destination(location, destination);
    return ppn_json_item(repos, "location", destination) != NULL;
}

int cli_repository_resolve(struct cli *cli, const struct cli_repository *repo,
                           char location[static RESTIC_LOCATION_MAX + 1])
{
    struct restic_location parsed = {0};
    int code = CLI_OK;
    json_auto_t *answer = cli_call(cli, API_GET, REPOSITORIES, NULL, NULL, &code);
    if (answer == NULL)
        return code;
    code = choose_location(cli, repo, answer, &parsed);
    /* A rented machine has already refused the list above, so nobody enters the phrase there. */
    json_auto_t *held = NULL;
    if (code == CLI_OK && repo->phrase)
        code = cli_phrase_enter(cli, &held);
    const json_t *listed =
        ppn_json_item(json_object_get(answer, "places"), "location", parsed.text);
    /* The recovery sheet opens a destination on a locked machine, as it does in a new pool. */
    bool known = code == CLI_OK && is_known(answer, &parsed) &&
                 !(cli_flag(listed, "locked") && repo->password_file != NULL);
    bool is_download = cli_flag(listed, "restore_only");
    if (code == CLI_OK && (!known || repo->new_keys || repo->ca != NULL ||
                           restic_location_is_view(&parsed) || (is_download && repo->system_disk)))
        code = register_repository(cli, repo, &parsed, known);
    if (code == CLI_OK)
        (void)ppn_text_copy(location, RESTIC_LOCATION_MAX + 1, parsed.text);
    cli_backup_key_erase(cli);
    return code;
}
